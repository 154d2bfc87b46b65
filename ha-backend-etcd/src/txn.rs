//! A transaction of the contract as one of etcd's, and what etcd's answer means for it.

use std::collections::{BTreeMap, BTreeSet};

use ha_core::spi::{Collection, Guard, Key, Naming, Operation, Revision, Stamp, Txn};
use ha_core::{Error, ErrorKind};

use crate::client::{Compare, Found, Is, Kv, Lease, Read, Step, TxnAnswer, TxnRequest};
use crate::keys::{Detail, Layout, seal, session_text, unseal};
use crate::read::PageRead;

/// What a server with the default limit takes in one request, less what its envelope may need.
const REQUEST_BYTES_MAX: usize = 1_572_864 - 8 * 1024;
/// What a condition, a step or a key costs beside its own bytes.
const OVERHEAD_BYTES: usize = 32;
/// What a server with the default limit takes as steps of one transaction.
pub(crate) const STEPS_MAX: usize = 128;
/// What a transaction may have of conditions, of steps and of bytes that goes together with others: 64 of them fit into a request.
const BATCHED_STEPS_MAX: usize = 16;
const BATCHED_BYTES_MAX: usize = 8 * 1024;
/// How many conditions are looked at by the request itself if one of them fails. The server reads and keeps that part of a request whether it is needed or not: for a
/// hundred items it costs more than to ask once more in the rare case.
const EXPLAINED_MAX: usize = 8;

/// What shows, after every copy of the request is dead, whether one was done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Evidence {
    /// Nothing has to: it changes nothing.
    None,
    /// The operation stands in a slot of the session, which nobody else writes to.
    Slot,
    /// Nothing was changed but entries that nobody else has a reason to touch: own ones with unique names. What was created or deleted of them shows it.
    Entries,
}

/// A transaction on its way.
#[derive(Debug)]
pub(crate) struct Plan {
    txn: Txn,
    operation: String,
    lease: i64,
    pub(crate) evidence: Evidence,
    guards: Vec<(Key, Compare)>,
    pub(crate) reads: Vec<PageRead>,
}

/// What an answer decided.
#[derive(Debug)]
pub(crate) enum Decided {
    Applied {
        revision: u64,
        found: Vec<Found>,
    },
    /// An earlier copy was done, at this revision: something on the way has sent it twice.
    AppliedBefore(u64),
    /// These guards were not satisfied.
    Refused(Vec<Key>),
    /// Some guard was not satisfied, and nobody has looked which.
    Unexplained,
    /// Nothing was done: the fence was another one.
    Fenced(u64),
    /// Nothing was done: the session has no record any more.
    SessionOver,
}

impl Plan {
    /// Plans `txn` for the session with `lease`, as the operation with this name.
    ///
    /// # Errors
    /// `TooLarge` if a server with the default limits would not take it, `Unsupported` for a guard or an operation that this release
    /// does not know.
    pub(crate) fn new(txn: Txn, operation: String, lease: i64, layout: &Layout) -> Result<Self, Error> {
        refuse_unknown(&txn)?;
        let evidence = if txn.operations().is_empty() {
            Evidence::None
        } else if leaves_entries(&txn, lease) {
            Evidence::Entries
        } else {
            Evidence::Slot
        };
        let reads = txn.reads().iter().map(|read| PageRead::new(read.collection.clone(), read.page.clone()));
        let plan =
            Self { guards: guards(&txn, layout), reads: reads.collect(), evidence, operation, lease, txn };
        plan.check()?;
        Ok(plan)
    }

    fn check(&self) -> Result<(), Error> {
        let refuse = |reason: String| Err(Error::new(ErrorKind::TooLarge, "commit").because(reason));
        let steps = self.steps();
        if steps.max(self.guards.len() + 1) > STEPS_MAX {
            return refuse(format!("{steps} operations and read-backs, at most {STEPS_MAX} fit; split it"));
        }
        let bytes = self.bytes();
        if bytes > REQUEST_BYTES_MAX {
            return refuse(format!(
                "{bytes} bytes in one request, at most {REQUEST_BYTES_MAX} fit; split it"
            ));
        }
        Ok(())
    }

    /// Whether it may share a request, and with that a revision, with others that have no collection in common with it.
    pub(crate) fn is_batchable(&self) -> bool {
        self.evidence == Evidence::Entries
            && self.steps().max(self.guards.len() + 1) <= BATCHED_STEPS_MAX
            && self.bytes() <= BATCHED_BYTES_MAX
    }

    /// The collections that it reads, compares or changes something of, each once.
    pub(crate) fn touched(&self) -> Vec<Collection> {
        let mut touched: Vec<Collection> = Vec::with_capacity(1);
        let guarded = self.guards.iter().map(|(key, _)| key.collection());
        for collection in guarded.chain(self.txn.reads().iter().map(|read| &read.collection)) {
            if !touched.contains(collection) {
                touched.push(collection.clone());
            }
        }
        touched
    }

    fn steps(&self) -> usize {
        self.txn.operations().len() + 1 + self.reads.len()
    }

    fn bytes(&self) -> usize {
        let values = self.txn.operations().iter().map(|operation| {
            let (Operation::Create { value, .. } | Operation::Update { value, .. }) = operation else {
                return 0;
            };
            value.len()
        });
        // A key stands in a condition, in a step, and in what is read when a condition fails.
        let keys = self.guards.iter().map(|(_, compare)| 3 * (compare.key.len() + OVERHEAD_BYTES));
        values.sum::<usize>() + keys.sum::<usize>()
    }

    pub(crate) fn txn(&self) -> &Txn {
        &self.txn
    }

    /// The request: guarded by the record of the session having been modified at `fence`, and marked in `slot`.
    pub(crate) fn request(
        &self,
        layout: &Layout,
        record: &[u8],
        epoch: u64,
        slot: Option<u32>,
    ) -> TxnRequest {
        let epoch = Compare { key: record.to_vec(), is: Is::ModifiedAt(epoch) };
        let when = std::iter::once(epoch).chain(self.guards.iter().map(|(_, compare)| compare.clone()));
        let mut then: Vec<Step> =
            self.txn.operations().iter().filter_map(|operation| self.step(operation, layout)).collect();
        let mut otherwise = vec![Step::Read(Read::revisions(record.to_vec()))];
        if self.evidence == Evidence::Slot {
            let session = session_text(self.lease);
            let key = layout.slot(&session, slot.unwrap_or(0));
            let value = self.operation.clone().into_bytes();
            otherwise.push(Step::Read(Read::key(key.clone())));
            then.push(Step::Put { key, value, lease: Lease::Of(self.lease) });
        }
        then.extend(self.reads.iter().filter_map(|read| Some(Step::Read(read.read(layout)?))));
        if self.explains() {
            otherwise.extend(self.guard_reads());
        }
        TxnRequest { when: when.collect(), then, otherwise }
    }

    /// Whether the request itself looks at what its conditions are about. Nobody contradicts those about own entries with unique names.
    fn explains(&self) -> bool {
        self.evidence != Evidence::Entries && self.guards.len() <= EXPLAINED_MAX
    }

    /// Looks at what the conditions are about.
    pub(crate) fn guard_reads(&self) -> Vec<Step> {
        let keys: BTreeSet<&[u8]> = self.guards.iter().map(|(_, compare)| compare.key.as_slice()).collect();
        keys.into_iter().map(|key| Step::Read(Read::revisions(key.to_vec()))).collect()
    }

    fn step(&self, operation: &Operation, layout: &Layout) -> Option<Step> {
        let key = layout.entry(operation.key());
        Some(match operation {
            Operation::Create { value, owned, naming, .. } => Step::Put {
                key,
                value: seal(*naming, &self.operation, value),
                lease: if *owned { Lease::Of(self.lease) } else { Lease::None },
            },
            Operation::Update { stamp, value } => {
                let detail = Detail::of(stamp);
                // To keep a lease the server looks for the entry twice more. Mostly it is known: the entry is the very one of the stamp.
                let lease = match detail.lease {
                    0 => Lease::None,
                    own if own == self.lease => Lease::Of(own),
                    _ => Lease::Keep,
                };
                Step::Put { key, value: seal(detail.naming, &self.operation, value), lease }
            }
            Operation::Delete { .. } => Step::Delete(key),
            // Refused before.
            _ => return None,
        })
    }

    /// What `answer` means for the request that was guarded by `fence`.
    pub(crate) fn decided(&self, record: &[u8], epoch: u64, answer: TxnAnswer) -> Decided {
        if answer.succeeded {
            return Decided::Applied { revision: answer.header.revision, found: answer.found };
        }
        let record = answer.found.iter().flat_map(|found| &found.kvs).find(|kv| kv.key == record);
        match record {
            None => Decided::SessionOver,
            Some(kv) if kv.modified != epoch => Decided::Fenced(kv.modified),
            Some(_) => match self.mark(&answer.found) {
                Some(revision) => Decided::AppliedBefore(revision),
                None if self.explains() => Decided::Refused(self.contradicted(&answer.found)),
                None => Decided::Unexplained,
            },
        }
    }

    /// The keys whose conditions do not hold for what was found.
    pub(crate) fn contradicted(&self, found: &[Found]) -> Vec<Key> {
        let kvs: BTreeMap<&[u8], &Kv> =
            found.iter().flat_map(|found| &found.kvs).map(|kv| (kv.key.as_slice(), kv)).collect();
        let failed = self
            .guards
            .iter()
            .filter(|(_, compare)| !compare.is.holds(kvs.get(compare.key.as_slice()).copied()));
        let mut keys: Vec<Key> = failed.map(|(key, _)| key.clone()).collect();
        keys.sort_unstable();
        keys.dedup();
        keys
    }

    /// Whether it leaves something that tells it from all others.
    pub(crate) fn is_marked(&self) -> bool {
        let is_creation = |each: &Operation| matches!(each, Operation::Create { .. });
        match self.evidence {
            Evidence::None => false,
            Evidence::Slot => true,
            Evidence::Entries => self.txn.operations().iter().any(is_creation),
        }
    }

    /// At which revision it was done, if what was found has its mark.
    pub(crate) fn mark(&self, found: &[Found]) -> Option<u64> {
        let mut kvs = found.iter().flat_map(|found| &found.kvs);
        match self.evidence {
            Evidence::None => None,
            Evidence::Slot => kvs.find(|kv| kv.value == self.operation).map(|kv| kv.modified),
            Evidence::Entries => {
                kvs.find(|kv| unseal(&kv.value).operation == self.operation).map(|kv| kv.created)
            }
        }
    }

    /// The keys that show whether it was done.
    pub(crate) fn mark_keys(&self, layout: &Layout, slot: Option<u32>) -> Vec<Vec<u8>> {
        if let Some(slot) = slot {
            return vec![layout.slot(&session_text(self.lease), slot)];
        }
        let creation = self.txn.operations().iter().find(|each| matches!(each, Operation::Create { .. }));
        match creation {
            Some(creation) => vec![layout.entry(creation.key())],
            None => self.txn.operations().iter().map(|each| layout.entry(each.key())).collect(),
        }
    }

    /// At which revision it was done, from what was found at the traces; every copy was dead at the revision `killed`.
    pub(crate) fn applied_at(&self, found: &[Found], fenced_at: u64) -> Option<u64> {
        if self.is_marked() {
            return self.mark(found);
        }
        // Deletions of own entries: they are gone, which nobody else had a reason to do.
        let incarnations: Vec<u64> = found.iter().flat_map(|found| &found.kvs).map(|kv| kv.created).collect();
        let is_there = |each: &Operation| match each {
            Operation::Delete { stamp } => incarnations.contains(&stamp.created().as_u64()),
            _ => false,
        };
        (!self.txn.operations().iter().any(is_there)).then_some(fenced_at)
    }

    /// The stamps of a commit at `revision`.
    pub(crate) fn stamps(&self, revision: u64) -> Vec<Option<Stamp>> {
        let revision = Revision::new(revision);
        let stamp = |operation: &Operation| match operation {
            Operation::Create { key, owned, naming, .. } => {
                let lease = if *owned { self.lease } else { 0 };
                let detail = Detail { naming: *naming, lease }.encode();
                Some(Stamp::new(key.clone(), revision, revision, detail))
            }
            Operation::Update { stamp, .. } => {
                let detail = Detail::of(stamp).encode();
                Some(Stamp::new(stamp.key().clone(), stamp.created(), revision, detail))
            }
            _ => None,
        };
        self.txn.operations().iter().map(stamp).collect()
    }
}

/// Whether the entries that it creates or deletes show that it was done: only the session with `lease` has a reason to touch any of them, and their names never come again.
fn leaves_entries(txn: &Txn, lease: i64) -> bool {
    let is_own = |stamp: &Stamp| Detail::of(stamp) == Detail { naming: Naming::Unique, lease };
    let is_private = |operation: &Operation| match operation {
        Operation::Create { owned, naming, .. } => *owned && *naming == Naming::Unique,
        Operation::Update { stamp, .. } | Operation::Delete { stamp } => is_own(stamp),
        _ => false,
    };
    let is_creation = |operation: &Operation| matches!(operation, Operation::Create { .. });
    let is_update = |operation: &Operation| matches!(operation, Operation::Update { .. });
    let operations = txn.operations();
    // What was only updated can be deleted before anybody looks.
    operations.iter().all(is_private)
        && (operations.iter().any(is_creation) || !operations.iter().any(is_update))
}

/// The contract may grow; what is not understood must not be committed.
fn refuse_unknown(txn: &Txn) -> Result<(), Error> {
    let guards = txn.guards().iter().all(|guard| {
        matches!(guard, Guard::Absent(_) | Guard::Present(_) | Guard::Unchanged(_) | Guard::Held(_))
    });
    let operations = txn.operations().iter().all(|operation| {
        matches!(operation, Operation::Create { .. } | Operation::Update { .. } | Operation::Delete { .. })
    });
    if guards && operations {
        return Ok(());
    }
    Err(Error::new(ErrorKind::Unsupported, "commit").because(
        "it has a guard or an operation that the etcd backend does not know; update it with the core",
    ))
}

/// The conditions of a transaction, explicit and of its operations, one for each entry: the server takes so many.
fn guards(txn: &Txn, layout: &Layout) -> Vec<(Key, Compare)> {
    let mut guards: BTreeMap<Compare, Key> = BTreeMap::new();
    let mut add = |key: &Key, is: Is| {
        guards.insert(Compare { key: layout.entry(key), is }, key.clone());
    };
    let unchanged = |stamp: &Stamp| Is::ModifiedAt(stamp.modified().as_u64());
    // What has not been modified is what was created.
    let states: BTreeMap<&Key, &Stamp> = txn.guards().iter().filter_map(state_of).collect();
    let held = |stamp: &Stamp| match states.get(stamp.key()) {
        Some(state) if *state == stamp => unchanged(stamp),
        _ => Is::CreatedAt(stamp.created().as_u64()),
    };
    for guard in txn.guards() {
        match guard {
            Guard::Absent(key) => add(key, Is::CreatedAt(0)),
            Guard::Present(key) => add(key, Is::Present),
            Guard::Unchanged(stamp) => add(stamp.key(), unchanged(stamp)),
            Guard::Held(stamp) => add(stamp.key(), held(stamp)),
            // Refused before.
            _ => {}
        }
    }
    for operation in txn.operations() {
        match operation {
            Operation::Create { key, .. } => add(key, Is::CreatedAt(0)),
            Operation::Update { stamp, .. } => add(stamp.key(), unchanged(stamp)),
            Operation::Delete { stamp } => add(stamp.key(), held(stamp)),
            // Refused before.
            _ => {}
        }
    }
    guards.into_iter().map(|(compare, key)| (key, compare)).collect()
}

/// The very state that a guard requires an entry to be in.
fn state_of(guard: &Guard) -> Option<(&Key, &Stamp)> {
    if let Guard::Unchanged(stamp) = guard { Some((stamp.key(), stamp)) } else { None }
}

#[cfg(test)]
mod tests;
