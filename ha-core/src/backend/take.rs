//! What a backend needs whose store [chooses the items](Take) of a claim by a script of its own.

use bytes::Bytes;

use crate::error::Error;
use crate::spi::{
    Committed, Entry, Guard, Key, Lineage, Listing, Naming, Operation, Revision, Stamp, Take, Txn, Wanted,
};

/// The conditions of the entries that `take` writes besides the lists. The store checks them with the guards
/// of its transaction, before it chooses.
#[must_use]
pub fn take_guards(take: &Take, wanted: &Wanted) -> Vec<Guard> {
    let Wanted { entry, announcement, tally, tally_stamp, .. } = wanted;
    let tally = tally_stamp.clone().map_or_else(|| Guard::Absent(tally.clone()), Guard::Unchanged);
    let entry = announcement.is_some().then(|| Guard::Unchanged(entry.clone()));
    [Guard::Absent(take.record().clone()), tally].into_iter().chain(entry).collect()
}

/// The answer to `txn` once it is applied at `revision`. `taken` are the operations of its take, if
/// it has one.
#[must_use]
pub fn committed(
    txn: &Txn,
    revision: Revision,
    taken: Vec<Operation>,
    reads: Vec<Listing>,
    lineage: Lineage,
) -> Committed {
    let stamp = |key: &Key, created| Some(Stamp::new(key.clone(), created, revision, Bytes::new()));
    let stamps = txn.operations().iter().chain(&taken).map(|operation| match operation {
        Operation::Create { key, .. } => stamp(key, revision),
        Operation::Update { stamp: before, .. } => stamp(before.key(), before.created()),
        Operation::Delete { .. } => None,
    });
    Committed::new(revision, stamps.collect(), reads, lineage).with_taken(taken)
}

/// Rebuilds what the take of `txn` has written at `revision`, after its answer was lost. Also returns its
/// items, if it has claimed any. `read` returns the entries that exist at some keys, in their order.
///
/// # Errors
/// Those of `read`.
///
/// # Cancel safety
/// It only reads.
pub async fn recall_take<F: Future<Output = Result<Vec<Entry>, Error>>>(
    txn: &Txn,
    revision: Revision,
    read: impl Fn(Vec<Key>) -> F,
) -> Result<(Vec<Operation>, Option<Vec<Entry>>), Error> {
    let Some(take) = txn.choice() else { return Ok((Vec::new(), None)) };
    let Wanted { tally, entry, .. } = take.wanted();
    let mut written = read(vec![take.record().clone(), tally, entry.key().clone()]).await?;
    let is_own_operation = |key: &Key| txn.operations().iter().any(|it| it.key() == key);
    written.retain(|entry| entry.stamp().modified() == revision && !is_own_operation(entry.key()));
    let items = match written.iter().find(|entry| entry.key() == take.record()) {
        Some(record) => Some(read(take.named(record.value())).await?),
        None => None,
    };
    Ok((written.iter().map(last_write).collect(), items))
}

/// The operation that has left `entry` as it is.
fn last_write(entry: &Entry) -> Operation {
    let value = entry.value().clone();
    if entry.created() == entry.stamp().modified() {
        return Operation::Create { key: entry.key().clone(), value, owned: false, naming: Naming::Unique };
    }
    Operation::Update { stamp: entry.stamp().clone(), value }
}
