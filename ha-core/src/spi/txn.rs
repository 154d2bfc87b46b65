//! Transactions: guards and operations in one atomic step, their checks, and their outcomes.

#![expect(clippy::disallowed_types, reason = "the keys are only counted, in no order")]

use std::collections::HashSet;
use std::fmt;

use bytes::Bytes;

use crate::error::{Error, ErrorKind};
use crate::lineage::Lineage;
use crate::names::{Collection, Key};
use crate::spi::{Capabilities, Listing, Naming, Page, Revision, Stamp, Take};

/// A condition of a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Guard {
    /// No entry exists at the key.
    Absent(Key),
    /// Some entry exists at the key.
    Present(Key),
    /// The entry is in exactly the state of the stamp: the same incarnation, not modified since.
    Unchanged(Stamp),
    /// The entry is the incarnation of the stamp, with any value.
    Held(Stamp),
}

impl Guard {
    /// The key that the guard checks.
    #[must_use]
    pub fn key(&self) -> &Key {
        match self {
            Self::Absent(key) | Self::Present(key) => key,
            Self::Unchanged(stamp) | Self::Held(stamp) => stamp.key(),
        }
    }
}

/// A change that a transaction makes.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Operation {
    /// Creates an entry. The key must be absent.
    Create {
        /// The key of the new entry.
        key: Key,
        /// Its value.
        value: Bytes,
        /// Whether it vanishes with the session that commits it. Otherwise it is persistent.
        owned: bool,
        /// Whether its name can ever be used again.
        naming: Naming,
    },
    /// Replaces the value of an entry, under the guard `unchanged(stamp)`. The owner does not
    /// change.
    Update {
        /// The state to replace.
        stamp: Stamp,
        /// The new value.
        value: Bytes,
    },
    /// Deletes an entry, under the guard `held(stamp)`.
    Delete {
        /// The incarnation to delete.
        stamp: Stamp,
    },
}

impl Operation {
    /// The key that the operation changes.
    #[must_use]
    pub fn key(&self) -> &Key {
        match self {
            Self::Create { key, .. } => key,
            Self::Update { stamp, .. } | Self::Delete { stamp } => stamp.key(),
        }
    }
}

/// A read in the same step as a commit, after its operations.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReadBack {
    /// The collection to read.
    pub collection: Collection,
    /// Which of its entries.
    pub page: Page,
}

/// Guards and operations that a session commits in one atomic step, and pages to read back.
///
/// Every transaction also requires that its own session is alive. Each key appears in at most one
/// operation. A transaction creates at most one session-owned entry in each collection. Entries
/// created together share a revision, so their age could not order them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[must_use = "a transaction does nothing until a session commits it"]
pub struct Txn {
    guards: Vec<Guard>,
    operations: Vec<Operation>,
    reads: Vec<ReadBack>,
    /// `None` if the operations decide.
    granting: Option<bool>,
    lasting: bool,
    history: Option<u64>,
    take: Option<Take>,
}

impl Txn {
    /// A transaction with no guard and no operation.
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a guard.
    pub fn guard(mut self, guard: Guard) -> Self {
        self.guards.push(guard);
        self
    }

    /// Requires that no entry exists at `key`.
    pub fn absent(self, key: Key) -> Self {
        self.guard(Guard::Absent(key))
    }

    /// Requires that an entry exists at `key`.
    pub fn present(self, key: Key) -> Self {
        self.guard(Guard::Present(key))
    }

    /// Requires that the entry is in exactly the state of `stamp`.
    pub fn unchanged(self, stamp: Stamp) -> Self {
        self.guard(Guard::Unchanged(stamp))
    }

    /// Requires that the incarnation of `stamp` still exists.
    pub fn held(self, stamp: Stamp) -> Self {
        self.guard(Guard::Held(stamp))
    }

    /// Adds an operation.
    pub fn operation(mut self, operation: Operation) -> Self {
        self.operations.push(operation);
        self
    }

    /// Creates an entry that vanishes with the session.
    pub fn create_owned(self, key: Key, value: impl Into<Bytes>, naming: Naming) -> Self {
        self.operation(Operation::Create { key, value: value.into(), owned: true, naming })
    }

    /// Creates an entry that stays until it is deleted.
    pub fn create_persistent(self, key: Key, value: impl Into<Bytes>, naming: Naming) -> Self {
        self.operation(Operation::Create { key, value: value.into(), owned: false, naming })
    }

    /// Creates a persistent entry with a reusable name. This is the usual choice for users of the
    /// [store](crate::store).
    pub fn create(self, key: Key, value: impl Into<Bytes>) -> Self {
        self.create_persistent(key, value, Naming::Reusable)
    }

    /// Replaces the value of the entry, if it is in exactly the state of `stamp`.
    pub fn update(self, stamp: Stamp, value: impl Into<Bytes>) -> Self {
        self.operation(Operation::Update { stamp, value: value.into() })
    }

    /// Deletes the incarnation of `stamp`.
    pub fn delete(self, stamp: Stamp) -> Self {
        self.operation(Operation::Delete { stamp })
    }

    /// Reads a page of `collection` in the same step, after the operations.
    pub fn read_back(mut self, collection: Collection, page: Page) -> Self {
        self.reads.push(ReadBack { collection, page });
        self
    }

    /// Marks a transaction that grants something through an update, such as the claim of a work
    /// item. The store rejects it during a hold. A transaction that creates a session-owned entry
    /// is rejected then even without this mark.
    pub fn granting(mut self) -> Self {
        self.granting = Some(true);
        self
    }

    /// Marks a transaction whose session-owned entries grant nothing, so the store accepts it during
    /// a hold.
    pub(crate) fn granting_nothing(mut self) -> Self {
        self.granting = Some(false);
        self
    }

    /// Marks a transaction whose data no process can restore, such as an item. The store answers only once
    /// the data is as durable as it can make it. A lease needs no such wait.
    pub fn lasting(mut self) -> Self {
        self.lasting = true;
        self
    }

    /// Whether it is marked as [`lasting`](Self::lasting), and changes something.
    #[must_use]
    pub fn is_lasting(&self) -> bool {
        self.lasting && !self.operations.is_empty()
    }

    /// Binds the transaction to the generation of `lineage`, in which the caller made its decision.
    /// The store rejects it once a later generation has begun. An unbound transaction is accepted
    /// in any generation.
    pub fn asked_in(mut self, lineage: Lineage) -> Self {
        self.history = Some(lineage.generation());
        self
    }

    /// The generation that it was [asked in](Self::asked_in), if it is bound to one.
    #[must_use]
    pub fn history(&self) -> Option<u64> {
        self.history
    }

    /// Lets the store choose further operations, if the
    /// [capabilities](crate::spi::Capabilities::takes) allow that. The transaction then counts as
    /// granting.
    pub fn take(mut self, take: Take) -> Self {
        self.take = Some(take);
        self
    }

    /// The explicit guards.
    #[must_use]
    pub fn guards(&self) -> &[Guard] {
        &self.guards
    }

    /// The operations, in the order in which they were added.
    #[must_use]
    pub fn operations(&self) -> &[Operation] {
        &self.operations
    }

    /// Reserves room for this many more operations.
    pub(crate) fn reserve(&mut self, operations: usize) {
        self.operations.reserve(operations);
    }

    /// Adds an operation in place, for building a large transaction.
    pub(crate) fn push(&mut self, operation: Operation) {
        self.operations.push(operation);
    }

    /// The operations, without the rest.
    pub(crate) fn into_operations(self) -> Vec<Operation> {
        self.operations
    }

    /// Takes the operations out.
    pub(crate) fn take_operations(&mut self) -> Vec<Operation> {
        std::mem::take(&mut self.operations)
    }

    /// The pages to read back.
    #[must_use]
    pub fn reads(&self) -> &[ReadBack] {
        &self.reads
    }

    /// The take, if the transaction has one.
    #[must_use]
    pub fn choice(&self) -> Option<&Take> {
        self.take.as_ref()
    }

    /// Whether the store must reject it during a hold. That is so if it has a take, is marked as
    /// granting, or creates a session-owned entry. The toolkit exempts a few entries that grant
    /// nothing, so call this instead of examining the operations.
    #[must_use]
    pub fn is_granting(&self) -> bool {
        let creates_owned =
            || self.operations.iter().any(|op| matches!(op, Operation::Create { owned: true, .. }));
        self.take.is_some() || self.granting.unwrap_or_else(creates_owned)
    }

    /// Whether it may change a persistent entry, so that its effect can outlive a lost session.
    #[must_use]
    pub fn writes_persistent(&self) -> bool {
        self.take.is_some()
            || self.operations.iter().any(|op| !matches!(op, Operation::Create { owned: true, .. }))
    }

    /// Whether it asks for a grant and releases nothing. A release can also be granting, because it
    /// may create the next queue entry.
    pub(crate) fn only_asks(&self) -> bool {
        self.is_granting() && self.operations.iter().all(|op| matches!(op, Operation::Create { .. }))
    }

    /// Rejects a transaction that is invalid on every backend, or that exceeds `capabilities`. This
    /// is the first step of every [`commit`](super::Session::commit).
    ///
    /// # Errors
    /// * `TooLarge` for too many guards or operations, or for a value that is too long.
    /// * `InvalidInput` for two operations on one key, or for two session-owned creations in one
    ///   collection.
    /// * `Unsupported` for a take if the capabilities do not include takes.
    pub fn check(&self, capabilities: &Capabilities) -> Result<(), Error> {
        let guards = self.guards().iter().map(Guard::key);
        let operations = self.operations().iter().map(Operation::key);
        if guards.len() + operations.len() > capabilities.operations_max {
            let count = guards.chain(operations).collect::<HashSet<&Key>>().len();
            if count > capabilities.operations_max {
                return Err(Error::new(ErrorKind::TooLarge, "commit").because(format_args!(
                    "the guards and operations of one transaction name {count} entries, at most {} fit; \
                     split it",
                    capabilities.operations_max
                )));
            }
        }
        if self.choice().is_some() && !capabilities.takes {
            return Err(Error::new(ErrorKind::Unsupported, "commit").because(format_args!(
                "a {} store does not choose what is taken; read the ready items, then claim them",
                capabilities.backend
            )));
        }
        for operation in self.operations() {
            let (Operation::Create { value, .. } | Operation::Update { value, .. }) = operation else {
                continue;
            };
            if value.len() > capabilities.value_bytes_max {
                return Err(Error::new(ErrorKind::TooLarge, "commit").on(operation.key()).because(
                    format_args!(
                        "a value of {} bytes, at most {} fit",
                        value.len(),
                        capabilities.value_bytes_max
                    ),
                ));
            }
        }
        if self.operations().len() > 1 {
            refuse_ambiguity(self.operations())?;
        }
        Ok(())
    }
}

fn refuse_ambiguity(operations: &[Operation]) -> Result<(), Error> {
    let refuse = |subject: &dyn fmt::Display, reason: &str| {
        Err(Error::new(ErrorKind::InvalidInput, "commit").on(subject).because(reason))
    };
    let mut keys: HashSet<&Key> = HashSet::with_capacity(operations.len());
    if let Some(twice) = operations.iter().map(Operation::key).find(|key| !keys.insert(key)) {
        return refuse(twice, "two operations of one transaction change it; use two transactions");
    }
    let is_owned = |operation: &&Operation| matches!(operation, Operation::Create { owned: true, .. });
    let mut collections: Vec<_> =
        operations.iter().filter(is_owned).map(|operation| operation.key().collection()).collect();
    collections.sort_unstable();
    if let Some(pair) = collections.windows(2).find(|pair| pair[0] == pair[1]) {
        return refuse(
            pair[0],
            "one transaction creates two session-owned entries in it, which would be of the same age; \
             use two transactions",
        );
    }
    Ok(())
}

impl Lineage {
    /// Rejects a transaction that was [asked in](Txn::asked_in) an earlier generation than this
    /// one.
    ///
    /// Guards cannot catch this, because a rollback may have restored the entries that they
    /// compare. A frozen process or a delayed request would then proceed as if nothing had been
    /// lost. It would use numbers that are below the lost ones.
    ///
    /// # Errors
    /// `Recovering`, which carries this lineage. Nothing was applied.
    pub fn admit(&self, txn: &Txn) -> Result<(), Error> {
        match txn.history() {
            Some(history) if history < self.generation() => Err(Error::new(ErrorKind::Recovering, "commit")
                .because(
                    "the store has gone back to an older state since this was asked for; \
                     read again, then retry",
                )
                .with_lineage(*self)),
            _ => Ok(()),
        }
    }
}

/// The store's decision on a transaction.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use = "a conflict is an outcome too, and has changed nothing"]
#[non_exhaustive]
pub enum Outcome {
    /// Every guard was satisfied and every operation applied, once.
    Committed(Committed),
    /// A guard was not satisfied; nothing was applied.
    Conflict(Conflict),
}

impl Outcome {
    /// The generation of the store that gave the answer, and its hold.
    #[must_use]
    pub fn lineage(&self) -> Lineage {
        match self {
            Self::Committed(committed) => committed.lineage,
            Self::Conflict(conflict) => conflict.lineage,
        }
    }

    /// Whether every operation was applied.
    #[must_use]
    pub fn is_committed(&self) -> bool {
        matches!(self, Self::Committed(_))
    }

    /// The commit, if it was one.
    #[must_use]
    pub fn committed(self) -> Option<Committed> {
        match self {
            Self::Committed(committed) => Some(committed),
            Self::Conflict(_) => None,
        }
    }
}

/// The result of a transaction that was applied.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Committed {
    /// The revision of the commit. For a transaction without operations, the answer is at least as
    /// new as this revision.
    pub revision: Revision,
    /// The new stamp for each operation in order, followed by those of the [taken](Self::taken)
    /// operations. A deletion has `None`.
    pub stamps: Vec<Option<Stamp>>,
    /// One listing for each read-back, in order. Each shows the state at or after the commit,
    /// including its own writes.
    ///
    /// If a [`Take`] took items, one more listing follows. It contains those entries
    /// [named](Take::named) in the record that exist, in the order of the record.
    pub reads: Vec<Listing>,
    /// The operations of the [`Take`], if the transaction had one.
    pub taken: Vec<Operation>,
    /// The generation of the store that gave the answer, and its hold.
    pub lineage: Lineage,
}

impl Committed {
    /// A commit, as a backend reports it.
    #[must_use]
    pub fn new(
        revision: Revision,
        stamps: Vec<Option<Stamp>>,
        reads: Vec<Listing>,
        lineage: Lineage,
    ) -> Self {
        Self { revision, stamps, reads, taken: Vec::new(), lineage }
    }

    /// Adds the operations that the take of the transaction applied.
    #[must_use]
    pub fn with_taken(mut self, taken: Vec<Operation>) -> Self {
        self.taken = taken;
        self
    }
}

/// Why a transaction was not applied.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Conflict {
    /// Keys whose guards failed, including the implicit guards of operations. The list has at least
    /// one key, but need not have all. Those guards may hold again when the answer arrives.
    pub keys: Vec<Key>,
    /// The generation of the store that gave the answer, and its hold.
    pub lineage: Lineage,
}

impl Conflict {
    /// A conflict, as a backend reports it.
    #[must_use]
    pub fn new(keys: Vec<Key>, lineage: Lineage) -> Self {
        Self { keys, lineage }
    }
}

#[cfg(test)]
mod tests {
    use super::Lineage;
    use crate::error::{Effect, ErrorKind};
    use crate::spi::Txn;

    #[test]
    fn a_history_takes_what_was_asked_for_in_it_and_in_none() {
        let lineage = Lineage::new(7);
        lineage.admit(&Txn::new()).unwrap();
        lineage.admit(&Txn::new().asked_in(lineage)).unwrap();
        lineage.admit(&Txn::new().asked_in(Lineage::new(8))).unwrap();
        let error = lineage.admit(&Txn::new().asked_in(Lineage::new(6))).unwrap_err();
        assert_eq!((error.kind(), error.effect()), (ErrorKind::Recovering, Effect::NotApplied));
        assert_eq!(error.lineage(), Some(lineage));
    }
}
