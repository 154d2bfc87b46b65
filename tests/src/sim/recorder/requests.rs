//! Records the requests of the store workload, their outcomes, and its watches.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use ha_core::spi::{Change, Collection, Entry, Operation, Outcome, Stamp, Txn, WatchEvent};
use ha_core::{Effect, Error, ErrorKind};

use crate::history::{self, Action, Event, Item, Key, Version};
use crate::sim::world::cluster::{Cluster, Process};

/// The longest value that every backend stores, in bytes.
const LIMIT: usize = 64 * 1024;

/// A value that exceeds the limit of the contract.
pub(crate) fn too_large(value: u64) -> Bytes {
    let mut text = value.to_string().into_bytes();
    text.resize(LIMIT + 1, b' ');
    text.into()
}

/// Whether `txn` only writes a value of [`too_large`].
pub(crate) fn is_too_large_on_purpose(txn: &Txn) -> bool {
    let [Operation::Create { value, .. } | Operation::Update { value, .. }] = txn.operations() else {
        return false;
    };
    value.len() == LIMIT + 1 && value.ends_with(b" ")
}

/// Records the requests of one session.
#[derive(Clone)]
pub(crate) struct Requests {
    cluster: Arc<Cluster>,
    process: Process,
    /// The newest revision that this session has seen.
    seen: Arc<AtomicU64>,
}

impl Requests {
    pub(crate) fn new(cluster: &Arc<Cluster>, process: &Process) -> Self {
        Self { cluster: Arc::clone(cluster), process: process.clone(), seen: Arc::default() }
    }

    fn event(&self, event: Event) {
        self.cluster.recorder.event(&self.process, event);
    }

    fn saw(&self, revision: u64) {
        self.seen.fetch_max(revision, Ordering::Relaxed);
    }

    /// Returns a value that no other request writes.
    pub(crate) fn next_value(&self) -> u64 {
        self.cluster.recorder.number()
    }

    pub(crate) fn invoked(&self, collection: &Collection, name: &str, action: Action, bytes: u64) -> u64 {
        let op = self.cluster.recorder.number();
        let key = Key::new(collection.to_string(), name);
        self.event(Event::Invoked { op, key, action, bytes });
        op
    }

    fn answered(&self, op: u64, outcome: history::Outcome) {
        self.event(Event::Answered { op, outcome });
    }

    pub(crate) fn failed(&self, op: u64) {
        self.answered(op, history::Outcome::Failed);
    }

    /// Records that a read returned this entry, or none.
    pub(crate) fn seen_as(&self, op: u64, entry: Option<&Entry>) {
        let version = entry.map(|entry| {
            let value = std::str::from_utf8(entry.value()).ok().and_then(|text| text.trim().parse().ok());
            Version::new(
                entry.created().as_u64(),
                entry.stamp().modified().as_u64(),
                value.unwrap_or(u64::MAX),
            )
        });
        if let Some(version) = version {
            self.saw(version.modified);
        }
        self.answered(op, history::Outcome::Seen(version));
    }

    /// Records the outcome of a commit. Returns the stamp of the entry that it wrote, if any.
    pub(crate) fn decided(&self, op: u64, outcome: Result<Outcome, Error>) -> Option<Stamp> {
        let (answer, stamp) = match outcome {
            Ok(Outcome::Committed(committed)) => {
                let revision = committed.revision.as_u64();
                self.saw(revision);
                (history::Outcome::Applied { revision }, committed.stamps.into_iter().flatten().next())
            }
            Ok(_) => (history::Outcome::Conflict, None),
            Err(error) if error.effect() == Effect::Unknown => (history::Outcome::Unknown, None),
            Err(error) if error.kind() == ErrorKind::TooLarge => (history::Outcome::Refused, None),
            Err(_) => (history::Outcome::Failed, None),
        };
        self.answered(op, answer);
        stamp
    }

    pub(crate) fn renewed(&self, session: &str, sent: u64, acknowledged: bool) {
        self.event(Event::Renewed { session: session.to_owned(), sent, acknowledged });
    }

    pub(crate) fn watch_opened(&self, collection: &[&str]) -> Watched {
        let number = self.cluster.recorder.number();
        let (collection, seen) = (collection.join("/"), self.seen.load(Ordering::Relaxed));
        self.event(Event::WatchOpened { watch: number, collection, name: None, seen });
        Watched { requests: self.clone(), number }
    }
}

/// Records the items of a watch, and its end when it is dropped.
pub(crate) struct Watched {
    requests: Requests,
    number: u64,
}

impl Watched {
    pub(crate) fn delivered(&self, event: WatchEvent) {
        let item = match event {
            WatchEvent::Snapshot { entries, revision, .. } => {
                let entries =
                    entries.into_iter().map(Change::Put).filter_map(|change| to_history(&change)).collect();
                Item::Snapshot { revision: revision.as_u64(), entries }
            }
            WatchEvent::Changed { changes, revision, .. } => Item::Changed {
                revision: revision.as_u64(),
                changes: changes.iter().filter_map(to_history).collect(),
            },
            WatchEvent::Interrupted => Item::Interrupted,
            _ => return,
        };
        if let Item::Snapshot { revision, .. } | Item::Changed { revision, .. } = &item {
            self.requests.saw(*revision);
        }
        self.requests.event(Event::WatchDelivered { watch: self.number, item });
    }
}

impl Drop for Watched {
    fn drop(&mut self) {
        // A crashed process records nothing.
        if !self.requests.cluster.has_crashed(&self.requests.process) {
            self.requests.event(Event::WatchEnded { watch: self.number });
        }
    }
}

/// Converts a change for the history. Returns `None` for an unknown kind of change.
pub(crate) fn to_history(change: &Change) -> Option<history::Change> {
    let key = |stamp: &Stamp| Key::new(stamp.key().collection().to_string(), stamp.key().name().to_string());
    match change {
        Change::Put(entry) => Some(history::Change::Put {
            key: key(entry.stamp()),
            created: entry.created().as_u64(),
            modified: entry.stamp().modified().as_u64(),
            owner: entry.owner().map(ToString::to_string),
        }),
        Change::Removed(stamp) => {
            Some(history::Change::Removed { key: key(stamp), created: stamp.created().as_u64() })
        }
        _ => None,
    }
}
