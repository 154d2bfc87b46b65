//! A transaction of the contract as one of ZooKeeper's, and what a refusal means for it.
//!
//! The first step is that the marker of the session is in the version that we know. Then come the
//! guards, each once, and then the operations: the steps of ZooKeeper are done one after the other,
//! and a guard must not see what an operation did. The last step writes the name of the operation
//! to a slot of the session: it shows whether the transaction was done, and its answer tells the
//! revision.

use std::collections::BTreeSet;

use ha_core::spi::{
    Collection, Entry, Guard, Key, Name, Naming, Operation, Order, Revision, SessionId, Stamp, Txn,
};
use ha_core::{Error, ErrorKind};

use crate::client::{CreateMode, Stat, Step};
use crate::error::{Failure, FailureKind, MultiFailure};
use crate::keys::{self, Detail, Layout, session_text};

/// What a server with the default limit takes in one request, less what its envelope may need. A
/// longer one is answered by hanging up.
const REQUEST_BYTES_MAX: usize = 1_048_575 - 16 * 1024;

/// A transaction on its way.
#[derive(Debug)]
pub(crate) struct Plan {
    txn: Txn,
    pub(crate) operation: String,
    session: i64,
    /// The steps of the guards and operations, each with the key that it is about.
    steps: Vec<(Key, Step)>,
    /// The collections that something is created in, be it only to see that it is absent.
    pub(crate) collections: BTreeSet<String>,
    /// What stands in the stamps, one for each operation.
    details: Vec<Option<Detail>>,
    /// How many bytes of paths it creates that go with the session.
    pub(crate) owned_bytes: usize,
    /// The same of what it deletes.
    pub(crate) released_bytes: usize,
}

/// A place in a queue that a transaction creates, and asks who else is there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Entered {
    /// The path of the collection.
    pub(crate) queue: String,
    /// The name of the new node in it.
    pub(crate) name: String,
}

/// What a refusal means.
#[derive(Debug)]
pub(crate) enum Refused {
    /// The session has no marker any more.
    NoMarker,
    /// The marker is in another version.
    Fenced,
    /// The slot is not there.
    NoSlot,
    /// A collection, or what all collections stand in, is not there yet.
    NoParent(Key),
    /// A guard was not satisfied.
    Conflict(Key),
    /// Something else.
    Failed(Failure),
}

impl Plan {
    /// Plans `txn` for the session, as the operation with this name.
    ///
    /// # Errors
    /// `TooLarge` if a server with the default limits would not take it, `Unsupported` for a guard
    /// or an operation that this release does not know.
    pub(crate) fn new(txn: Txn, operation: String, session: i64, layout: &Layout) -> Result<Self, Error> {
        let mut plan = Self {
            operation,
            session,
            steps: Vec::new(),
            collections: BTreeSet::new(),
            details: Vec::new(),
            owned_bytes: 0,
            released_bytes: 0,
            txn,
        };
        let txn = plan.txn.clone();
        plan.add_guards(&txn, layout)?;
        for (number, operation) in txn.operations().iter().enumerate() {
            plan.add_operation(number, operation, layout)?;
        }
        let bytes: usize = plan.steps.iter().map(|(_, step)| step.bytes()).sum();
        if bytes > REQUEST_BYTES_MAX {
            return Err(Error::new(ErrorKind::TooLarge, "commit").because(format_args!(
                "{bytes} bytes in one request, at most {REQUEST_BYTES_MAX} fit; split it"
            )));
        }
        Ok(plan)
    }

    fn add_guards(&mut self, txn: &Txn, layout: &Layout) -> Result<(), Error> {
        // What an operation checks anyway. An absence that a creation needs, too, would be checked
        // by creating the node twice.
        let created: BTreeSet<&Key> = txn
            .operations()
            .iter()
            .filter(|operation| matches!(operation, Operation::Create { .. }))
            .map(Operation::key)
            .collect();
        let mut absent = BTreeSet::new();
        for guard in txn.guards() {
            match guard {
                Guard::Absent(key) if created.contains(key) || !absent.insert(key) => {}
                Guard::Absent(key) => {
                    let path = layout.entry(key);
                    self.collections.insert(layout.collection(key.collection()));
                    // Nothing else checks for an absence: who watches sees nothing, because both
                    // are done at one instant.
                    let create =
                        Step::Create { path: path.clone(), data: Vec::new(), mode: CreateMode::Persistent };
                    self.add(key, create);
                    self.add(key, Step::Delete { path });
                }
                Guard::Present(key) => self.add(key, check(layout.entry(key), None)),
                Guard::Unchanged(stamp) => {
                    let detail = Detail::of(stamp);
                    self.add(stamp.key(), check(layout.entry(stamp.key()), Some(detail.version)));
                    self.add_companion(stamp.key(), &detail, layout);
                }
                Guard::Held(stamp) => {
                    self.add(stamp.key(), check(layout.entry(stamp.key()), None));
                    self.add_companion(stamp.key(), &Detail::of(stamp), layout);
                }
                _ => return Err(unknown()),
            }
        }
        Ok(())
    }

    fn add_operation(&mut self, number: usize, operation: &Operation, layout: &Layout) -> Result<(), Error> {
        let detail = match operation {
            Operation::Create { key, value, owned, naming } => {
                let mode = if *owned { CreateMode::Ephemeral } else { CreateMode::Persistent };
                let companion = match naming {
                    Naming::Unique => String::new(),
                    _ => format!("{}.{number}", self.operation),
                };
                let data = keys::seal(&companion, value);
                self.collections.insert(layout.collection(key.collection()));
                let path = layout.entry(key);
                self.owned_bytes += if *owned { owned_bytes(&path, &companion, layout) } else { 0 };
                self.add(key, Step::Create { path, data, mode });
                if !companion.is_empty() {
                    let path = layout.companion(&companion);
                    self.add(key, Step::Create { path, data: Vec::new(), mode });
                }
                Some(Detail { version: 0, owner: if *owned { self.session } else { 0 }, companion })
            }
            Operation::Update { stamp, value } => {
                let detail = Detail::of(stamp);
                self.add_companion(stamp.key(), &detail, layout);
                let data = keys::seal(&detail.companion, value);
                let path = layout.entry(stamp.key());
                self.add(stamp.key(), Step::Set { path, data, version: Some(detail.version) });
                Some(detail)
            }
            Operation::Delete { stamp } => {
                let Detail { companion, owner, .. } = Detail::of(stamp);
                let path = layout.entry(stamp.key());
                let is_own = owner == self.session;
                self.released_bytes += if is_own { owned_bytes(&path, &companion, layout) } else { 0 };
                if !companion.is_empty() {
                    self.add(stamp.key(), Step::Delete { path: layout.companion(&companion) });
                }
                self.add(stamp.key(), Step::Delete { path });
                None
            }
            _ => return Err(unknown()),
        };
        self.details.push(detail);
        Ok(())
    }

    /// The incarnation of the stamp is there as long as its companion is.
    fn add_companion(&mut self, key: &Key, detail: &Detail, layout: &Layout) {
        if !detail.companion.is_empty() {
            self.add(key, check(layout.companion(&detail.companion), None));
        }
    }

    fn add(&mut self, key: &Key, step: Step) {
        let is_check = matches!(step, Step::Check { .. });
        if !is_check || !self.steps.iter().any(|(_, other)| *other == step) {
            self.steps.push((key.clone(), step));
        }
    }

    pub(crate) fn txn(&self) -> &Txn {
        &self.txn
    }

    /// The queue that it enters, if all that it reads back is who else is in it.
    pub(crate) fn entered(&self, layout: &Layout) -> Option<Entered> {
        let [read] = self.txn.reads() else { return None };
        let is_own_entry = |operation: &&Operation| {
            matches!(operation, Operation::Create { owned: true, naming: Naming::Unique, .. })
                && operation.key().collection() == &read.collection
        };
        let path = layout.entry(self.txn.operations().iter().find(is_own_entry)?.key());
        let (queue, name) =
            path.rsplit_once('/').filter(|_| !matches!(read.page.order(), Order::Only { .. }))?;
        Some(Entered { queue: queue.to_owned(), name: name.to_owned() })
    }

    /// The request: guarded by the marker being in the version `version`, and written down in `slot`.
    /// Writing to the collection `counted` tells how many children it has then.
    pub(crate) fn request(&self, marker: &str, version: i32, slot: &str, counted: Option<&str>) -> Vec<Step> {
        let guard = check(marker.to_owned(), Some(version));
        let count = counted.map(|path| Step::Set { path: path.to_owned(), data: Vec::new(), version: None });
        let mark =
            Step::Set { path: slot.to_owned(), data: self.operation.clone().into_bytes(), version: None };
        let steps = self.steps.iter().map(|(_, step)| step.clone());
        std::iter::once(guard).chain(steps).chain(count).chain([mark]).collect()
    }

    /// What it means that a step was refused.
    pub(crate) fn refused(&self, failed: MultiFailure) -> Refused {
        use FailureKind::{BadVersion, Exists, NoNode};
        let MultiFailure { step: Some(step), failure } = failed else {
            return Refused::Failed(failed.failure);
        };
        if step == 0 {
            return match failure.kind {
                NoNode => Refused::NoMarker,
                BadVersion => Refused::Fenced,
                _ => Refused::Failed(failure),
            };
        }
        let Some((key, refused)) = self.steps.get(step - 1) else {
            return if failure.kind == NoNode { Refused::NoSlot } else { Refused::Failed(failure) };
        };
        match (refused, failure.kind) {
            (Step::Create { .. }, NoNode) => Refused::NoParent(key.clone()),
            (_, NoNode | Exists | BadVersion) => Refused::Conflict(key.clone()),
            _ => Refused::Failed(failure),
        }
    }

    /// The revision of a commit, from what its steps left.
    pub(crate) fn revision(results: &[Option<Stat>]) -> Option<u64> {
        results.last().copied().flatten().map(|stat| stat.modified)
    }

    /// How many children a collection has that was counted, from what the steps left.
    pub(crate) fn count(results: &[Option<Stat>]) -> Option<i32> {
        results.iter().rev().nth(1).copied().flatten().map(|stat| stat.children)
    }

    /// The entry that a commit at `revision` created there, if no other process has a reason to
    /// touch it: it is owned, and its name is used once.
    pub(crate) fn own_creation(&self, collection: &Collection, name: &Name, revision: u64) -> Option<Entry> {
        let is_it = |operation: &&Operation| {
            let key = operation.key();
            key.name() == name && key.collection() == collection
        };
        let Operation::Create { key, value, owned: true, naming: Naming::Unique } =
            self.txn.operations().iter().find(is_it)?
        else {
            return None;
        };
        let revision = Revision::new(revision);
        let detail = Detail { version: 0, owner: self.session, companion: String::new() };
        let stamp = Stamp::new(key.clone(), revision, revision, detail.encode());
        Some(Entry::new(stamp, value.clone(), SessionId::parse(&session_text(self.session)).ok()))
    }

    /// The stamps of a commit at `revision`.
    pub(crate) fn stamps(&self, revision: u64) -> Vec<Option<Stamp>> {
        let revision = Revision::new(revision);
        let operations = self.txn.operations().iter().zip(&self.details);
        operations
            .map(|(operation, detail)| {
                let mut detail = detail.clone()?;
                let created = match operation {
                    Operation::Update { stamp, .. } => {
                        detail.version = detail.version.wrapping_add(1);
                        stamp.created()
                    }
                    _ => revision,
                };
                Some(Stamp::new(operation.key().clone(), created, revision, detail.encode()))
            })
            .collect()
    }
}

/// How many bytes a path takes in the transaction that ends its session.
pub(crate) fn bytes_of(path: &str) -> usize {
    path.len() + 4
}

/// What an entry and its companion, if it has one, weigh among all that a session owns.
fn owned_bytes(path: &str, companion: &str, layout: &Layout) -> usize {
    let beside = if companion.is_empty() { 0 } else { bytes_of(&layout.companion(companion)) };
    bytes_of(path) + beside
}

fn check(path: String, version: Option<i32>) -> Step {
    Step::Check { path, version }
}

/// The contract may grow; what is not understood must not be committed.
fn unknown() -> Error {
    Error::new(ErrorKind::Unsupported, "commit").because(
        "it has a guard or an operation that the ZooKeeper backend does not know; update it with the core",
    )
}

#[cfg(test)]
mod tests;
