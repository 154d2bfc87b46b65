//! Templates, and the functions by which they read the store.
//!
//! A template runs without waiting. A function whose source has not been read yet notes that and
//! fails. The caller reads the source, and runs the template again. So what a template calls is what
//! is read and watched.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use minijinja::syntax::SyntaxConfig;
use minijinja::value::{Serde, Value};
use minijinja::{AutoEscape, Environment, Error, ErrorKind, UndefinedBehavior};

use crate::failure::{Cause, Failure, Result};
use crate::source::Source;

/// Ends an endless loop within seconds, and is enough for tens of thousands of members.
const FUEL: u64 = 20_000_000;

const KNOWN: &str = "a template knows members, available, leader, get, list, env and node";

/// What has been read in one pass. All templates of the pass see the same.
pub(super) type Values = BTreeMap<Source, serde_json::Value>;

#[derive(Debug)]
pub(super) struct Template {
    path: PathBuf,
    text: String,
}

/// What came of running a template.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Step {
    Text(String),
    Needs(Source),
}

/// What the functions of one run share.
#[derive(Debug, Default)]
struct Run {
    values: Arc<Values>,
    minimums: Vec<(String, u32)>,
    missing: Option<Source>,
    /// Why a group is too small.
    too_few: Option<String>,
}

#[derive(Clone, Debug, Default)]
struct Functions(Arc<Mutex<Run>>);

impl Template {
    /// Reads it, and refuses wrong syntax and names that can never have a value.
    pub(super) fn load(path: &Path) -> Result<Self> {
        let text = std::fs::read_to_string(path).map_err(|error| {
            Failure::usage(format_args!("cannot read the template {}: {error}", path.display()))
        })?;
        Self::new(path, text.trim_start_matches('\u{feff}'))
    }

    fn new(path: &Path, text: &str) -> Result<Self> {
        let template = Self { path: path.to_owned(), text: text.to_owned() };
        let environment = Functions::default().environment("");
        let parsed = environment.template_from_str(text).map_err(|error| template.failure(&error))?;
        let mut unknown: BTreeSet<String> = parsed.undeclared_variables(false).into_iter().collect();
        unknown.retain(|name| environment.globals().all(|(global, _)| global != name));
        // A macro is declared only behind its own body, and a name can be set in a branch.
        unknown.retain(|name| ["macro", "set"].iter().all(|word| !text.contains(&format!("{word} {name}"))));
        match unknown.first() {
            Some(name) => {
                Err(Failure::usage(format_args!("{}: `{name}` is undefined; {KNOWN}", path.display())))
            }
            None => Ok(template),
        }
    }

    pub(super) fn run(
        &self,
        machine: &str,
        values: &Arc<Values>,
        minimums: &[(String, u32)],
    ) -> Result<Step> {
        let run = Run { values: Arc::clone(values), minimums: minimums.to_vec(), ..Run::default() };
        let functions = Functions(Arc::new(Mutex::new(run)));
        let rendered = functions.environment(machine).render_str(&self.text, ());
        let mut run = functions.lock();
        match (run.missing.take(), run.too_few.take(), rendered) {
            (Some(source), _, _) => Ok(Step::Needs(source)),
            (_, Some(reason), _) => Err(Failure::new(Cause::No, reason)),
            (_, _, rendered) => rendered.map(Step::Text).map_err(|error| self.failure(&error)),
        }
    }

    fn failure(&self, error: &Error) -> Failure {
        let (path, line, kind) = (self.path.display(), error.line().unwrap_or(1), error.kind());
        let detail = error.detail().map(|detail| format!(": {detail}")).unwrap_or_default();
        let code = error.range().and_then(|range| self.text.get(range)).map(|code| format!(" in {code:?}"));
        let advice = match kind {
            ErrorKind::UndefinedError => "; test it with `is defined`, or add `| default(…)`",
            _ => "",
        };
        Failure::usage(format_args!(
            "{path}, line {line}: {kind}{detail}{}{advice}",
            code.unwrap_or_default()
        ))
    }
}

impl Functions {
    fn environment(&self, machine: &str) -> Environment<'static> {
        let mut environment = Environment::new();
        // As in Ansible, a line with a block tag alone leaves no empty line.
        let syntax = SyntaxConfig::builder().keep_trailing_newline(true).trim_blocks(true).build();
        environment.set_syntax(syntax.unwrap_or_default());
        environment.set_undefined_behavior(UndefinedBehavior::SemiStrict);
        environment.set_auto_escape_callback(|_| AutoEscape::None);
        environment.set_fuel(Some(FUEL));
        environment.set_debug(true);
        environment.add_global("node", machine.to_owned());
        environment
            .add_function("env", |name: &str| std::env::var(name).map_or(Value::UNDEFINED, Value::from));
        let it = self.clone();
        environment.add_function("members", move |group: String| it.members(group, false));
        let it = self.clone();
        environment.add_function("available", move |group: String| it.members(group, true));
        let it = self.clone();
        environment.add_function("leader", move |name: String| it.read(Source::Leader(name)).map(convert));
        let it = self.clone();
        environment.add_function("list", move |name: String| it.read(Source::Collection(name)).map(convert));
        let it = self.clone();
        environment.add_function("get", move |collection: String, name: String| {
            it.read(Source::Entry { collection, name }).map(convert)
        });
        environment
    }

    fn members(&self, group: String, only_available: bool) -> std::result::Result<Value, Error> {
        let all = self.read(Source::Group(group.clone()))?;
        let is_wanted = |member: &&serde_json::Value| !only_available || member["available"] == true;
        let members: Vec<_> = all.as_array().into_iter().flatten().filter(is_wanted).cloned().collect();
        let mut run = self.lock();
        let least = run.minimums.iter().rfind(|(name, _)| *name == group).map_or(1, |(_, least)| *least);
        if members.len() < least as usize {
            let (count, which) =
                (members.len(), if only_available { "available members" } else { "members" });
            run.too_few = Some(format!("group {group:?} has {count} {which} and needs {least}; see --min"));
            return Err(ErrorKind::InvalidOperation.into());
        }
        Ok(convert(members.into()))
    }

    fn read(&self, source: Source) -> std::result::Result<serde_json::Value, Error> {
        let mut run = self.lock();
        let value = run.values.get(&source).cloned();
        value.ok_or_else(|| {
            run.missing = Some(source);
            ErrorKind::InvalidOperation.into()
        })
    }

    fn lock(&self) -> MutexGuard<'_, Run> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// What is not there is undefined, so that the word "none" never ends up in a file.
fn convert(value: serde_json::Value) -> Value {
    match value {
        serde_json::Value::Null => Value::UNDEFINED,
        serde_json::Value::Array(items) => items.into_iter().map(convert).collect::<Vec<_>>().into(),
        serde_json::Value::Object(mut fields) => {
            fields.retain(|_, field| !field.is_null());
            Serde(fields).into()
        }
        other => Serde(other).into(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn run(text: &str, minimum: Option<u32>) -> Result<Step> {
        let members = json!([
            { "node": "a", "address": "{{ 1 + 1 }}<&>", "available": true },
            { "node": "b", "address": null, "available": false },
        ]);
        let values = [(Source::Group("g".into()), members), (Source::Leader("e".into()), json!(null))];
        let minimums: Vec<_> = minimum.map(|least| ("g".to_owned(), least)).into_iter().collect();
        Template::new(Path::new("t.j2"), text)?.run("box", &Arc::new(values.into()), &minimums)
    }

    #[test]
    fn stored_text_stays_text() {
        let text = "{% for it in available('g') %}\n{{ it.address }}\n{% endfor %}\n{{ node }}\n";
        assert_eq!(run(text, None).unwrap(), Step::Text("{{ 1 + 1 }}<&>\nbox\n".into()));
    }

    #[test]
    fn a_source_that_was_not_read_is_asked_for() {
        assert_eq!(run("{{ list('c') }}", None).unwrap(), Step::Needs(Source::Collection("c".into())));
    }

    #[test]
    fn what_is_not_there_can_be_tested_but_not_printed() {
        assert_eq!(run("{% if leader('e') %}x{% else %}y{% endif %}", None).unwrap(), Step::Text("y".into()));
        for text in ["{{ leader('e') }}", "{{ members('g')[1].address }}", "{{ env('HACTL_NOT_SET') }}"] {
            let failure = run(text, None).unwrap_err().to_string();
            assert!(
                failure.starts_with("t.j2, line 1: undefined value") && failure.contains("default"),
                "{failure}"
            );
        }
        assert!(run("{{ membres('g') }}", None).unwrap_err().to_string().contains("`membres` is undefined"));
    }

    #[test]
    fn the_minimum_counts_the_members_that_the_template_asks_for() {
        assert!(run("{{ members('g') | length }}", Some(2)).is_ok());
        assert_eq!(run("{{ available('g') | length }}", Some(2)).unwrap_err().cause, Cause::No);
    }
}
