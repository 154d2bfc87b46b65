//! Conversions between the types of the backend contract and those of Tiny.

use bytes::Bytes;
use ha_core::Error;
use ha_core::spi::{Collection, Entry, Guard, Key, Name, Operation, Order, Revision, SessionId, Stamp, Txn};

use crate::client::unexpected;
use crate::wire::{Expect, Range, Row, Step, Table, Write};

pub(crate) fn table(namespace: &Name, collection: &Collection) -> Table {
    std::iter::once(namespace).chain(collection.segments()).map(|name| name.as_str().to_owned()).collect()
}

pub(crate) fn step(namespace: &Name, key: &Key, expect: Expect, write: Option<Write>) -> Step {
    Step { table: table(namespace, key.collection()), name: key.name().as_str().to_owned(), expect, write }
}

/// One step for each guard, and then one for each operation.
pub(crate) fn steps(namespace: &Name, txn: &Txn) -> Result<Vec<Step>, Error> {
    let unchanged = |stamp: &Stamp| Expect::Modified(stamp.modified().as_u64());
    let held = |stamp: &Stamp| Expect::Created(stamp.created().as_u64());
    let put = |value: &Bytes, is_owned| Write::Put { value: value.clone(), is_owned };
    let guards = txn.guards().iter().map(|guard| {
        let expect = match guard {
            Guard::Absent(_) => Expect::Absent,
            Guard::Present(_) => Expect::Present,
            Guard::Unchanged(stamp) => unchanged(stamp),
            Guard::Held(stamp) => held(stamp),
            _ => return Err(unknown("guard")),
        };
        Ok(step(namespace, guard.key(), expect, None))
    });
    let operations = txn.operations().iter().map(|operation| {
        let (expect, write) = match operation {
            Operation::Create { value, owned, .. } => (Expect::Absent, put(value, *owned)),
            Operation::Update { stamp, value } => (unchanged(stamp), put(value, false)),
            Operation::Delete { stamp } => (held(stamp), Write::Delete),
            _ => return Err(unknown("operation")),
        };
        Ok(step(namespace, operation.key(), expect, Some(write)))
    });
    guards.chain(operations).collect()
}

/// The keys of the steps with these numbers.
pub(crate) fn keys(txn: &Txn, numbers: &[usize]) -> Vec<Key> {
    let all = txn.guards().iter().map(Guard::key).chain(txn.operations().iter().map(Operation::key));
    all.enumerate().filter(|(number, _)| numbers.contains(number)).map(|(_, key)| key.clone()).collect()
}

/// The stamp that `operation` produces when it is applied at `revision`.
pub(crate) fn stamp_after(operation: &Operation, revision: Revision) -> Option<Stamp> {
    let created = match operation {
        Operation::Create { .. } => revision,
        Operation::Update { stamp, .. } => stamp.created(),
        _ => return None,
    };
    Some(Stamp::new(operation.key().clone(), created, revision, Bytes::new()))
}

/// A page of the newest entries without a bound of its own ends at `latest`.
pub(crate) fn range(order: &Order, latest: Revision) -> Result<Range, Error> {
    let text = |name: &Name| name.as_str().to_owned();
    Ok(match order {
        Order::Name { after } => Range::ByName { after: after.as_ref().map(text) },
        Order::Only { name } => Range::Only(text(name)),
        Order::Oldest => Range::Oldest,
        Order::Newest { up_to } => Range::Newest { up_to: up_to.unwrap_or(latest).as_u64() },
        _ => return Err(unknown("order")),
    })
}

pub(crate) fn entry(collection: &Collection, row: Row) -> Result<Entry, Error> {
    let key = collection.key(Name::parse(&row.name).map_err(|error| unexpected("read").with_source(error))?);
    let stamp = Stamp::new(key, Revision::new(row.created), Revision::new(row.modified), Bytes::new());
    Ok(Entry::new(stamp, row.value, row.owner.as_deref().map(SessionId::parse).transpose()?))
}

/// The contract may be extended, so this backend rejects anything that it does not know.
fn unknown(what: &str) -> Error {
    Error::new(ha_core::ErrorKind::Unsupported, "use Tiny")
        .because(format_args!("this {what} is unknown to it"))
}
