//! Translates a transaction of the contract into one of etcd's, and interprets the answer.

use std::collections::{BTreeMap, BTreeSet};

use ha_core::spi::{Collection, Guard, Key, Naming, Operation, Revision, Stamp, Txn};
use ha_core::{Error, ErrorKind};

use crate::client::{Compare, Found, Is, Kv, Lease, Read, Step, TxnAnswer, TxnRequest};
use crate::keys::{Detail, Keyspace, seal, session_text, unseal};
use crate::read::PageRead;

/// The longest request of a server with default limits, less room for the envelope.
const REQUEST_BYTES_MAX: usize = 1_572_864 - 8 * 1024;
/// What a condition, a step or a key costs beside its own bytes.
const OVERHEAD_BYTES: usize = 32;
/// The most steps in a transaction of a server with default limits.
pub(crate) const STEPS_MAX: usize = 128;
/// The most conditions, steps and bytes of a transaction in a batch. A whole batch fits into a request.
const BATCHED_STEPS_MAX: usize = 16;
const BATCHED_BYTES_MAX: usize = 8 * 1024;
/// Up to this many guards, a refused request reads their keys itself. The server parses and logs
/// those reads even if it does not run them. So a larger transaction asks again in the rare case of
/// a refusal.
///
/// Gain: 1.1 times the rate of commits with 100 updates (test profile).
const EXPLAINED_MAX: usize = 8;

/// What shows whether a transaction was applied, once all its copies are fenced off.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Evidence {
    /// The transaction changes nothing, so it needs no evidence.
    None,
    /// The transaction writes its operation into a slot, which only this session writes.
    OpSlot,
    /// The transaction changes only own entries with unique names, which no other session touches.
    /// Their presence or absence is the evidence.
    Entries,
}

/// A transaction in the form of etcd.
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
    /// An earlier copy was applied at this revision, because a proxy sent it twice.
    AppliedBefore(u64),
    /// These guards were not satisfied.
    Refused(Vec<Key>),
    /// A guard failed, and the answer does not say which.
    Unexplained,
    /// Nothing was applied, because the session is in this other epoch.
    Fenced(u64),
    /// Nothing was applied, because the session's record is gone.
    SessionOver,
}

impl Plan {
    /// Plans `txn` for the session with `lease`. `operation` is its unique name.
    ///
    /// # Errors
    /// `TooLarge` if a server with default limits would refuse it. `Unsupported` for a guard or an
    /// operation that this release does not know.
    pub(crate) fn new(txn: Txn, operation: String, lease: i64, keyspace: &Keyspace) -> Result<Self, Error> {
        refuse_unknown(&txn)?;
        let evidence = if txn.operations().is_empty() {
            Evidence::None
        } else if leaves_entries(&txn, lease) {
            Evidence::Entries
        } else {
            Evidence::OpSlot
        };
        let reads = txn.reads().iter().map(|read| PageRead::new(read.collection.clone(), read.page.clone()));
        let plan =
            Self { guards: guards(&txn, keyspace), reads: reads.collect(), evidence, operation, lease, txn };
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

    /// Whether it may share a request and a revision with transactions on other collections.
    pub(crate) fn is_batchable(&self) -> bool {
        self.evidence == Evidence::Entries
            && self.steps().max(self.guards.len() + 1) <= BATCHED_STEPS_MAX
            && self.bytes() <= BATCHED_BYTES_MAX
    }

    /// The collections that it reads, compares or changes, each once.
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
        // A key stands in a condition, in a step, and in the read that explains a refusal.
        let keys = self.guards.iter().map(|(_, compare)| 3 * (compare.key.len() + OVERHEAD_BYTES));
        values.sum::<usize>() + keys.sum::<usize>()
    }

    pub(crate) fn txn(&self) -> &Txn {
        &self.txn
    }

    /// Builds the request, which marks `op_slot`. Its first condition requires that `record` was
    /// last modified at `epoch`.
    pub(crate) fn request(
        &self,
        keyspace: &Keyspace,
        record: &[u8],
        epoch: u64,
        op_slot: Option<u32>,
    ) -> TxnRequest {
        let epoch = Compare { key: record.to_vec(), is: Is::ModifiedAt(epoch) };
        let when = std::iter::once(epoch).chain(self.guards.iter().map(|(_, compare)| compare.clone()));
        let mut then: Vec<Step> =
            self.txn.operations().iter().filter_map(|operation| self.step(operation, keyspace)).collect();
        let mut otherwise = vec![Step::Read(Read::revisions(record.to_vec()))];
        if self.evidence == Evidence::OpSlot {
            let session = session_text(self.lease);
            let key = keyspace.op_slot(&session, op_slot.unwrap_or(0));
            let value = self.operation.clone().into_bytes();
            otherwise.push(Step::Read(Read::key(key.clone())));
            then.push(Step::Put { key, value, lease: Lease::Of(self.lease) });
        }
        then.extend(self.reads.iter().filter_map(|read| Some(Step::Read(read.read(keyspace)?))));
        if self.explains() {
            otherwise.extend(self.guard_reads());
        }
        TxnRequest { when: when.collect(), then, otherwise }
    }

    /// Whether a refused request reads the keys of its guards itself. Guards of own entries with
    /// unique names hardly ever fail.
    fn explains(&self) -> bool {
        self.evidence != Evidence::Entries && self.guards.len() <= EXPLAINED_MAX
    }

    /// Reads of the keys that the guards compare.
    pub(crate) fn guard_reads(&self) -> Vec<Step> {
        let keys: BTreeSet<&[u8]> = self.guards.iter().map(|(_, compare)| compare.key.as_slice()).collect();
        keys.into_iter().map(|key| Step::Read(Read::revisions(key.to_vec()))).collect()
    }

    fn step(&self, operation: &Operation, keyspace: &Keyspace) -> Option<Step> {
        let key = keyspace.entry(operation.key());
        Some(match operation {
            Operation::Create { value, owned, naming, .. } => Step::Put {
                key,
                value: seal(*naming, &self.operation, value),
                lease: if *owned { Lease::Of(self.lease) } else { Lease::None },
            },
            Operation::Update { stamp, value } => {
                let detail = Detail::of(stamp);
                // To keep a lease, the server looks the entry up twice more. The stamp usually
                // names the lease, and the guard proves that it is the same entry.
                // Gain: 1.2 times the rate of commits with 100 updates (test profile).
                let lease = match detail.lease {
                    0 => Lease::None,
                    own if own == self.lease => Lease::Of(own),
                    _ => Lease::Keep,
                };
                Step::Put { key, value: seal(detail.naming, &self.operation, value), lease }
            }
            Operation::Delete { .. } => Step::Delete(key),
            // `refuse_unknown` has refused it.
            _ => return None,
        })
    }

    /// What `answer` means for the request that was sent in `epoch`.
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

    /// Whether it writes its operation's name, which tells it from all other transactions.
    pub(crate) fn is_marked(&self) -> bool {
        let is_creation = |each: &Operation| matches!(each, Operation::Create { .. });
        match self.evidence {
            Evidence::None => false,
            Evidence::OpSlot => true,
            Evidence::Entries => self.txn.operations().iter().any(is_creation),
        }
    }

    /// The revision at which it was applied, if `found` has its mark.
    pub(crate) fn mark(&self, found: &[Found]) -> Option<u64> {
        let mut kvs = found.iter().flat_map(|found| &found.kvs);
        match self.evidence {
            Evidence::None => None,
            Evidence::OpSlot => kvs.find(|kv| kv.value == self.operation).map(|kv| kv.modified),
            Evidence::Entries => {
                kvs.find(|kv| unseal(&kv.value).operation == self.operation).map(|kv| kv.created)
            }
        }
    }

    /// The keys that show whether it was applied.
    pub(crate) fn mark_keys(&self, keyspace: &Keyspace, op_slot: Option<u32>) -> Vec<Vec<u8>> {
        if let Some(op_slot) = op_slot {
            return vec![keyspace.op_slot(&session_text(self.lease), op_slot)];
        }
        let creation = self.txn.operations().iter().find(|each| matches!(each, Operation::Create { .. }));
        match creation {
            Some(creation) => vec![keyspace.entry(creation.key())],
            None => self.txn.operations().iter().map(|each| keyspace.entry(each.key())).collect(),
        }
    }

    /// The revision at which it was applied, by what was `found` at its mark keys. No copy can be
    /// applied after `fenced_at`.
    pub(crate) fn applied_at(&self, found: &[Found], fenced_at: u64) -> Option<u64> {
        if self.is_marked() {
            return self.mark(found);
        }
        // It only deletes own entries. If they are gone, no other session had a reason to delete
        // them.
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

/// Whether its own entries show that `txn` was applied. Only the session with `lease` has a reason
/// to touch them, and their names never come again.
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
    // An entry that was only updated can be deleted before the check reads it.
    operations.iter().all(is_private)
        && (operations.iter().any(is_creation) || !operations.iter().any(is_update))
}

/// Refuses guards and operations that the contract gained after this release.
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

/// The conditions of the guards and the operations. An entry gets one if possible, because the
/// server limits their number.
fn guards(txn: &Txn, keyspace: &Keyspace) -> Vec<(Key, Compare)> {
    let mut guards: BTreeMap<Compare, Key> = BTreeMap::new();
    let mut add = |key: &Key, is: Is| {
        guards.insert(Compare { key: keyspace.entry(key), is }, key.clone());
    };
    let unchanged = |stamp: &Stamp| Is::ModifiedAt(stamp.modified().as_u64());
    // An unmodified entry is still the same incarnation, so one condition serves both guards.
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
            // `refuse_unknown` has refused it.
            _ => {}
        }
    }
    for operation in txn.operations() {
        match operation {
            Operation::Create { key, .. } => add(key, Is::CreatedAt(0)),
            Operation::Update { stamp, .. } => add(stamp.key(), unchanged(stamp)),
            Operation::Delete { stamp } => add(stamp.key(), held(stamp)),
            // `refuse_unknown` has refused it.
            _ => {}
        }
    }
    guards.into_iter().map(|(compare, key)| (key, compare)).collect()
}

/// The exact state that a guard requires of an entry.
fn state_of(guard: &Guard) -> Option<(&Key, &Stamp)> {
    if let Guard::Unchanged(stamp) = guard { Some((stamp.key(), stamp)) } else { None }
}

#[cfg(test)]
mod tests;
