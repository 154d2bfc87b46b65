//! Translates a transaction of the contract into one of ZooKeeper, and interprets its refusal.
//!
//! The first step checks the version of the session's marker. The guards follow, each once, and
//! then the operations. A server applies the steps in order, and a guard must not see the effect of
//! an operation. The last step writes the name of the operation to a slot of the session. That mark
//! shows whether the transaction was applied, and the step's result tells the revision.

use std::collections::BTreeSet;

use ha_core::spi::{
    Collection, Entry, Guard, Key, Name, Naming, Operation, Order, Revision, SessionId, Stamp, Txn,
};
use ha_core::{Error, ErrorKind};

use crate::client::{CreateMode, Stat, Step};
use crate::error::{Failure, FailureKind, MultiFailure};
use crate::keys::{self, Detail, Schema, session_text};

/// The longest request that a server takes by default, less room for the envelope. A server hangs
/// up on a longer one.
const REQUEST_BYTES_MAX: usize = 1_048_575 - 16 * 1024;
/// The longest step of a transaction in a batch.
const BATCHED_BYTES_MAX: usize = 2 * 1024;

/// A transaction, translated into steps.
#[derive(Debug)]
pub(crate) struct Plan {
    txn: Txn,
    operation: String,
    session: i64,
    /// The steps of the guards and operations, each with the key that it is about.
    steps: Vec<(Key, Step)>,
    /// The collections in which it creates a node, even if only to check an absence.
    pub(crate) collections: BTreeSet<String>,
    /// The details of the stamps, one for each operation.
    details: Vec<Option<Detail>>,
    /// How many bytes of paths it adds to what the session owns.
    pub(crate) owned_bytes: usize,
    /// How many such bytes it deletes.
    pub(crate) released_bytes: usize,
}

/// A queue entry that a transaction creates, together with a read of that queue.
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
    NoOpSlot,
    /// A collection, or one of its ancestors, does not exist.
    NoParent(Key),
    /// A guard was not satisfied.
    Conflict(Key),
    /// Any other refusal.
    Failed(Failure),
}

impl Plan {
    /// Plans `txn` for the session, as the operation with this name.
    ///
    /// # Errors
    /// `TooLarge` if a server with the default limits would not take it. `Unsupported` for a guard
    /// or an operation that this release does not know.
    pub(crate) fn new(txn: Txn, operation: String, session: i64, schema: &Schema) -> Result<Self, Error> {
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
        plan.add_guards(&txn, schema)?;
        for (number, operation) in txn.operations().iter().enumerate() {
            plan.add_operation(number, operation, schema)?;
        }
        let bytes: usize = plan.steps.iter().map(|(_, step)| step.bytes()).sum();
        if bytes > REQUEST_BYTES_MAX {
            return Err(Error::new(ErrorKind::TooLarge, "commit").because(format_args!(
                "{bytes} bytes in one request, at most {REQUEST_BYTES_MAX} fit; split it"
            )));
        }
        Ok(plan)
    }

    fn add_guards(&mut self, txn: &Txn, schema: &Schema) -> Result<(), Error> {
        // A creation checks the absence anyway. A further check would create the node twice.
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
                    let path = schema.entry(key);
                    self.collections.insert(schema.collection(key.collection()));
                    // ZooKeeper has no other check of an absence. A reader never sees the node,
                    // since both steps happen at one instant.
                    let create =
                        Step::Create { path: path.clone(), data: Vec::new(), mode: CreateMode::Persistent };
                    self.add(key, create);
                    self.add(key, Step::Delete { path });
                }
                Guard::Present(key) => self.add(key, check(schema.entry(key), None)),
                Guard::Unchanged(stamp) => {
                    let detail = Detail::of(stamp);
                    self.add(stamp.key(), check(schema.entry(stamp.key()), Some(detail.version)));
                    self.add_companion(stamp.key(), &detail, schema);
                }
                Guard::Held(stamp) => {
                    self.add(stamp.key(), check(schema.entry(stamp.key()), None));
                    self.add_companion(stamp.key(), &Detail::of(stamp), schema);
                }
                _ => return Err(unknown()),
            }
        }
        Ok(())
    }

    fn add_operation(&mut self, number: usize, operation: &Operation, schema: &Schema) -> Result<(), Error> {
        let detail = match operation {
            Operation::Create { key, value, owned, naming } => {
                let mode = if *owned { CreateMode::Ephemeral } else { CreateMode::Persistent };
                let companion = match naming {
                    Naming::Unique => String::new(),
                    _ => format!("{}.{number}", self.operation),
                };
                let data = keys::seal(&companion, value);
                self.collections.insert(schema.collection(key.collection()));
                let path = schema.entry(key);
                self.owned_bytes += if *owned { owned_bytes(&path, &companion, schema) } else { 0 };
                self.add(key, Step::Create { path, data, mode });
                if !companion.is_empty() {
                    let path = schema.companion(&companion);
                    self.add(key, Step::Create { path, data: Vec::new(), mode });
                }
                Some(Detail { version: 0, owner: if *owned { self.session } else { 0 }, companion })
            }
            Operation::Update { stamp, value } => {
                let detail = Detail::of(stamp);
                self.add_companion(stamp.key(), &detail, schema);
                let data = keys::seal(&detail.companion, value);
                let path = schema.entry(stamp.key());
                self.add(stamp.key(), Step::Set { path, data, version: Some(detail.version) });
                Some(detail)
            }
            Operation::Delete { stamp } => {
                let Detail { companion, owner, .. } = Detail::of(stamp);
                let path = schema.entry(stamp.key());
                let is_own = owner == self.session;
                self.released_bytes += if is_own { owned_bytes(&path, &companion, schema) } else { 0 };
                if !companion.is_empty() {
                    self.add(stamp.key(), Step::Delete { path: schema.companion(&companion) });
                }
                self.add(stamp.key(), Step::Delete { path });
                None
            }
            _ => return Err(unknown()),
        };
        self.details.push(detail);
        Ok(())
    }

    /// Checks the companion, which exists exactly as long as its incarnation.
    fn add_companion(&mut self, key: &Key, detail: &Detail, schema: &Schema) {
        if !detail.companion.is_empty() {
            self.add(key, check(schema.companion(&detail.companion), None));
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

    /// The queue that the transaction enters, if it reads back nothing but that queue.
    pub(crate) fn entered(&self, schema: &Schema) -> Option<Entered> {
        let [read] = self.txn.reads() else { return None };
        let is_own_entry = |operation: &&Operation| {
            matches!(operation, Operation::Create { owned: true, naming: Naming::Unique, .. })
                && operation.key().collection() == &read.collection
        };
        let path = schema.entry(self.txn.operations().iter().find(is_own_entry)?.key());
        if matches!(read.page.order(), Order::Only { .. }) {
            return None;
        }
        let (queue, name) = path.rsplit_once('/')?;
        Some(Entered { queue: queue.to_owned(), name: name.to_owned() })
    }

    /// The collection that it changes, if it may share a revision with transactions on other ones.
    ///
    /// That holds if it only creates or deletes one small entry that the session owns under a unique
    /// name, as a lock does. The tokens of one lock then still grow strictly.
    pub(crate) fn batchable_in(&self) -> Option<&Collection> {
        let [operation] = self.txn.operations() else { return None };
        let [(_, step)] = self.steps.as_slice() else { return None };
        // A guard would be a second step, and so would the companion of a reusable name.
        let is_own = self.owned_bytes > 0 || self.released_bytes > 0;
        (is_own && step.bytes() <= BATCHED_BYTES_MAX).then(|| operation.key().collection())
    }

    /// The steps to send, guarded by this `version` of the marker, with `mark` as the last one. A
    /// write to the collection `counted` returns its number of children.
    pub(crate) fn request(&self, marker: &str, version: i32, counted: Option<&str>, mark: Step) -> Vec<Step> {
        let guard = check(marker.to_owned(), Some(version));
        let count = counted.map(|path| Step::Set { path: path.to_owned(), data: Vec::new(), version: None });
        let steps = self.steps.iter().map(|(_, step)| step.clone());
        std::iter::once(guard).chain(steps).chain(count).chain([mark]).collect()
    }

    /// Interprets the refusal of a step.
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
            return if failure.kind == NoNode { Refused::NoOpSlot } else { Refused::Failed(failure) };
        };
        match (refused, failure.kind) {
            (Step::Create { .. }, NoNode) => Refused::NoParent(key.clone()),
            (_, NoNode | Exists | BadVersion) => Refused::Conflict(key.clone()),
            _ => Refused::Failed(failure),
        }
    }

    /// The revision of a commit, from the results of its steps.
    pub(crate) fn revision(results: &[Option<Stat>]) -> Option<u64> {
        results.last().copied().flatten().map(|stat| stat.modified)
    }

    /// The number of children of the counted collection, from the results of the steps.
    pub(crate) fn count(results: &[Option<Stat>]) -> Option<i32> {
        results.iter().rev().nth(1).copied().flatten().map(|stat| stat.children)
    }

    /// The entry that a commit at `revision` created under this name, if it is owned and unique. No
    /// other process has a reason to change such an entry.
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

/// How many bytes an entry and its companion add to what a session owns.
fn owned_bytes(path: &str, companion: &str, schema: &Schema) -> usize {
    let beside = if companion.is_empty() { 0 } else { bytes_of(&schema.companion(companion)) };
    bytes_of(path) + beside
}

fn check(path: String, version: Option<i32>) -> Step {
    Step::Check { path, version }
}

/// The contract may grow, and the backend must not commit what it does not understand.
fn unknown() -> Error {
    Error::new(ErrorKind::Unsupported, "commit").because(
        "it has a guard or an operation that the ZooKeeper backend does not know; update it with the core",
    )
}

#[cfg(test)]
mod tests;
