//! What templates and `hactl watch` read from the store.
//!
//! A watch only reports *that* something changed. The value always comes from a new read, which
//! fails during a store outage. So a stale or partial view is never mistaken for the current one.
//! A registry is too large to read after each change. Its value is the view of the watch, and
//! reading it fails unless that is current.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Mutex, PoisonError};

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use ha::election::LeaderObserver;
use ha::group::Changes;
use ha::inspect::ElectionInfo;
use ha::spi::Page;
use ha::store::Watch;
use ha::{Coordinator, Error, ErrorKind, registry};
use serde_json::{Map, Value, json};

use crate::output;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Source {
    /// A list of members, sorted by node.
    Group(String),
    /// The leader, or null.
    Leader(String),
    /// The text of an entry, or null. Invalid UTF-8 is returned as `{"base64": "…"}`.
    Entry {
        collection: String,
        name: String,
    },
    /// The texts of all entries, by name.
    Collection(String),
    /// The entries with a prefix, sorted by key and node. Their values are as in `Entry`.
    Registry {
        name: String,
        prefix: String,
    },
    Lock(String),
    WorkSet(String),
    /// The value of the rollout that a renderer follows. Only that renderer knows it, so reading
    /// this source returns null.
    Rollout,
}

impl Source {
    pub(crate) async fn read(&self, node: &Coordinator) -> Result<Value, Error> {
        Ok(match self {
            Self::Group(name) => {
                let view = node.group(name)?.read().await?;
                let describe = |member: &ha::group::Member| {
                    let mut fields = output::json(member);
                    fields["available"] = member.is_available().into();
                    fields
                };
                view.members().map(describe).collect()
            }
            Self::Leader(name) => {
                let election = node.inspect().election(name).await?.found;
                if may_lead_elsewhere(name, election.as_ref()) {
                    let error =
                        Error::new(ErrorKind::Unavailable, "tell who leads").on(format_args!("{name:?}"));
                    return Err(error.because("its leader may hold only the other of its two stores"));
                }
                let leader = election.and_then(|election| Some((election.leader?, election.address)));
                leader
                    .map(|(it, address)| json!({ "node": it.node, "address": address, "token": it.token }))
                    .into()
            }
            Self::Entry { collection, name } => {
                node.store().collection(collection)?.get(name).await?.map(|entry| text(entry.value())).into()
            }
            Self::Collection(name) => collection(node, name).await?.into(),
            Self::Registry { name, prefix } => published(node, name, prefix).await?,
            Self::Lock(name) => output::json(&node.inspect().lock(name).await?.found),
            Self::WorkSet(name) => output::json(&node.inspect().work_set(name).await?.found),
            Self::Rollout => Value::Null,
        })
    }

    pub(crate) fn watch(&self, node: &Coordinator) -> Result<Alarm, Error> {
        Ok(match self {
            Self::Group(name) => {
                let outages = node.store().collection("hactl")?.watch_entry("never-written")?;
                Alarm::Group(node.group(name)?.changes(), outages)
            }
            Self::Leader(name) => Alarm::Leader(node.election(name)?.observe()),
            Self::Entry { collection, name } => {
                Alarm::Store(node.store().collection(collection)?.watch_entry(name)?)
            }
            Self::Collection(name) => Alarm::Store(node.store().collection(name)?.watch()),
            Self::Registry { name, prefix } => Alarm::Registry(node.registry(name)?.watch(prefix)),
            Self::Lock(_) | Self::WorkSet(_) | Self::Rollout => Alarm::None,
        })
    }
}

impl fmt::Display for Source {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Group(name) => write!(f, "group {name:?}"),
            Self::Leader(name) => write!(f, "leader {name:?}"),
            Self::Entry { collection, name } => write!(f, "entry {name:?} of {collection:?}"),
            Self::Collection(name) => write!(f, "collection {name:?}"),
            Self::Registry { name, prefix } if prefix.is_empty() => write!(f, "registry {name:?}"),
            Self::Registry { name, prefix } => write!(f, "prefix {prefix:?} of registry {name:?}"),
            Self::Lock(name) => write!(f, "lock {name:?}"),
            Self::WorkSet(name) => write!(f, "work-set {name:?}"),
            Self::Rollout => f.write_str("the value of a roll-out, which needs --rollout"),
        }
    }
}

/// Fires when a source may have changed.
#[derive(Debug)]
pub(crate) enum Alarm {
    /// A group's change stream does not report outages, but any store watch does.
    Group(Changes, Watch),
    Leader(LeaderObserver),
    Store(Watch),
    Registry(registry::Watch),
    /// The source has no watch, and must be polled.
    None,
}

impl Alarm {
    /// Waits for a possible change. This method is cancel safe.
    pub(crate) async fn rings(&mut self) {
        let has_rung = match self {
            Self::Group(changes, outages) => tokio::select! {
                change = changes.next() => change.is_some(),
                event = outages.next() => event.is_some(),
            },
            Self::Leader(observer) => observer.next().await.is_some(),
            Self::Store(watch) => watch.next().await.is_some(),
            Self::Registry(watch) => watch.next().await.is_some(),
            Self::None => false,
        };
        if !has_rung {
            std::future::pending::<()>().await;
        }
    }
}

/// Whether the election `name` could have a leader that this store does not show.
fn may_lead_elsewhere(name: &str, election: Option<&ElectionInfo>) -> bool {
    /// The elections that this process has seen on two stores. An emptied store no longer says so.
    static PAIRED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    let mut paired = PAIRED.lock().unwrap_or_else(PoisonError::into_inner);
    let Some(election) = election.filter(|election| !election.terms.is_empty()) else {
        return paired.contains(name);
    };
    let Some(pair) = &election.two_stores else {
        paired.remove(name);
        return false;
    };
    paired.insert(name.to_owned());
    pair.possible_leader.is_some()
}

async fn collection(node: &Coordinator, name: &str) -> Result<Map<String, Value>, Error> {
    let entries = node.store().collection(name)?;
    let mut page = Page::by_name(1_000);
    let mut all = Map::new();
    loop {
        let listing = entries.list(page).await?;
        all.extend(
            listing.entries().iter().map(|entry| (entry.key().name().to_string(), text(entry.value()))),
        );
        match listing.entries().last() {
            Some(last) if listing.has_more() => page = Page::after(last.key().name().clone(), 1_000),
            _ => return Ok(all),
        }
    }
}

async fn published(node: &Coordinator, name: &str, prefix: &str) -> Result<Value, Error> {
    let view = node.registry(name)?.view(prefix).await?;
    if !view.is_current() {
        return Err(Error::new(ErrorKind::Unavailable, "read registry")
            .on(format_args!("{name:?}"))
            .because("the store is away, or some nodes have not yet returned from its outage"));
    }
    let describe =
        |it: &registry::Entry| json!({ "key": it.key(), "node": it.node(), "value": text(it.value()) });
    Ok(view.entries().iter().map(describe).collect())
}

fn text(bytes: &[u8]) -> Value {
    str::from_utf8(bytes).map_or_else(|_| json!({ "base64": BASE64_STANDARD.encode(bytes) }), Value::from)
}

/// The stored bytes of an entry returned by [`Source::read`], or `None` for null.
pub(crate) fn bytes(entry: &Value) -> Option<Vec<u8>> {
    match entry {
        Value::String(text) => Some(text.clone().into_bytes()),
        other => BASE64_STANDARD.decode(other["base64"].as_str()?).ok(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_keeps_its_bytes() {
        assert_eq!((text("é".as_bytes()), text(b"caf\xe9")), (json!("é"), json!({ "base64": "Y2Fm6Q==" })));
        for stored in ["é".as_bytes(), b"caf\xe9", b""] {
            assert_eq!(bytes(&text(stored)).unwrap(), stored);
        }
    }
}
