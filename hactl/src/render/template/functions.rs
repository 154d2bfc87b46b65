//! The template functions that read the store.
//!
//! Templates run synchronously. If a function's source has not been read yet, the function records
//! the source and fails. The caller reads it and runs the template again. So exactly the sources
//! that a template uses are read and watched.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Display;
use std::os::unix::ffi::OsStringExt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use minijinja::value::{Enumerator, Object, Serde, Value, ValueKind};
use minijinja::{Environment, Error, ErrorKind};

use super::Values;
use super::filters::text_or_bytes;
use crate::source::{self, Source};

/// The maximum number of missing values listed in a message.
const NAMED: usize = 3;

/// The state shared by the functions during one run.
#[derive(Debug, Default)]
pub(super) struct Run {
    pub(super) values: Arc<Values>,
    pub(super) minimums: Vec<(String, u32)>,
    pub(super) unread: Option<Source>,
    /// Why a group or a registry is too small.
    pub(super) too_few: Option<String>,
    /// The missing values that the template requested, latest first.
    pub(super) missed: Vec<String>,
    /// The values that the template received and that are not valid UTF-8.
    pub(super) binary: BTreeSet<String>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Functions(Arc<Mutex<Run>>);

impl Functions {
    pub(super) fn add_to(&self, environment: &mut Environment<'static>) {
        let it = self.clone();
        environment.add_function("env", move |name: &str| {
            it.text(std::env::var_os(name).map(OsStringExt::into_vec), format_args!("the variable {name:?}"))
        });
        let it = self.clone();
        environment.add_function("members", move |group: String| it.members(group, false));
        let it = self.clone();
        environment.add_function("available", move |group: String| it.members(group, true));
        let it = self.clone();
        environment.add_function("published", move |name: String, prefix: Option<String>| {
            it.published(&name, prefix.unwrap_or_default())
        });
        let it = self.clone();
        environment.add_function("leader", move |name: String| it.leader(name));
        let it = self.clone();
        environment.add_function("list", move |name: String| it.list(name));
        let it = self.clone();
        environment.add_function("rollout", move || {
            it.read(&Source::Rollout).map(|value| it.text(source::bytes(&value), Source::Rollout))
        });
        let it = self.clone();
        environment.add_function("get", move |collection: String, name: String| {
            let entry = Source::Entry { collection, name };
            it.read(&entry).map(|value| it.text(source::bytes(&value), &entry))
        });
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, Run> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn members(&self, group: String, only_available: bool) -> Result<Value, Error> {
        let all = self.read(&Source::Group(group.clone()))?;
        let is_wanted = |member: &&serde_json::Value| !only_available || member["available"] == true;
        let convert =
            |it: &serde_json::Value| self.record(it, format!("member {} of group {group:?}", it["node"]));
        let members: Vec<_> = all.as_array().into_iter().flatten().filter(is_wanted).map(convert).collect();
        let which = if only_available { "available members" } else { "members" };
        self.check_minimum(&group, members.len(), format_args!("group {group:?}"), which)?;
        Ok(members.into())
    }

    fn published(&self, registry: &str, prefix: String) -> Result<Value, Error> {
        let source = Source::Registry { name: registry.to_owned(), prefix };
        let convert = |entry: &serde_json::Value| {
            let name = format!("entry {} of node {} in {source}", entry["key"], entry["node"]);
            let fields = BTreeMap::from([
                ("key".to_owned(), Serde(&entry["key"]).into()),
                ("node".to_owned(), Serde(&entry["node"]).into()),
                ("value".to_owned(), self.text(source::bytes(&entry["value"]), &name)),
            ]);
            Value::from_object(Record { fields, name, functions: self.clone() })
        };
        let entries: Vec<_> = self.read(&source)?.as_array().into_iter().flatten().map(convert).collect();
        self.check_minimum(registry, entries.len(), &source, "entries")?;
        Ok(entries.into())
    }

    /// Fails if `count` is below the `--min` of the group or registry `name`.
    fn check_minimum(
        &self,
        name: &str,
        count: usize,
        subject: impl Display,
        unit: &str,
    ) -> Result<(), Error> {
        let mut run = self.lock();
        let least = run.minimums.iter().rfind(|(other, _)| other == name).map_or(1, |(_, least)| *least);
        if count < least as usize {
            run.too_few = Some(format!("{subject} has {count} {unit} and needs {least}; see --min"));
            return Err(ErrorKind::InvalidOperation.into());
        }
        Ok(())
    }

    fn leader(&self, election: String) -> Result<Value, Error> {
        let source = Source::Leader(election);
        let leader = self.read(&source)?;
        Ok(if leader.is_null() {
            self.miss(source.to_string())
        } else {
            self.record(&leader, source.to_string())
        })
    }

    fn list(&self, collection: String) -> Result<Value, Error> {
        let source = Source::Collection(collection);
        let convert = |(name, value): (&String, _)| {
            (name.clone(), self.text(source::bytes(value), format_args!("{name:?} of {source}")))
        };
        let fields = self.read(&source)?.as_object().into_iter().flatten().map(convert).collect();
        Ok(Value::from_object(Record { fields, name: source.to_string(), functions: self.clone() }))
    }

    fn read(&self, source: &Source) -> Result<serde_json::Value, Error> {
        let mut run = self.lock();
        let value = run.values.get(source).cloned();
        value.ok_or_else(|| {
            run.unread = Some(source.clone());
            ErrorKind::InvalidOperation.into()
        })
    }

    fn text(&self, bytes: Option<Vec<u8>>, name: impl Display) -> Value {
        let value = bytes.map_or_else(|| self.miss(name.to_string()), text_or_bytes);
        if value.kind() == ValueKind::Bytes {
            self.lock().binary.insert(name.to_string());
        }
        value
    }

    /// Omits null fields, so that the word "None" never ends up in a file.
    fn record(&self, object: &serde_json::Value, name: String) -> Value {
        let convert = |(field, value): (&String, &serde_json::Value)| match value {
            serde_json::Value::Null => None,
            serde_json::Value::Object(_) => {
                Some((field.clone(), self.record(value, format!("the {field} of {name}"))))
            }
            _ => Some((field.clone(), Serde(value).into())),
        };
        let fields = object.as_object().into_iter().flatten().filter_map(convert).collect();
        Value::from_object(Record { fields, name, functions: self.clone() })
    }

    fn miss(&self, name: String) -> Value {
        let missed = &mut self.lock().missed;
        missed.retain(|earlier| *earlier != name);
        missed.insert(0, name);
        missed.truncate(NAMED);
        Value::UNDEFINED
    }
}

/// A map that records lookups of missing fields, so that an error can name the member.
#[derive(Debug)]
struct Record {
    fields: BTreeMap<String, Value>,
    name: String,
    functions: Functions,
}

impl Object for Record {
    fn get_value(self: &Arc<Self>, key: &Value) -> Option<Value> {
        let key = key.as_str()?;
        if !self.fields.contains_key(key) {
            self.functions.miss(format!("{key:?} of {}", self.name));
        }
        self.fields.get(key).cloned()
    }

    fn enumerate(self: &Arc<Self>) -> Enumerator {
        Enumerator::Values(self.fields.keys().map(|key| key.as_str().into()).collect())
    }

    fn enumerator_len(self: &Arc<Self>) -> Option<usize> {
        Some(self.fields.len())
    }
}
