//! A take: what the server chooses for a worker, as the script is asked and as it answers. The choice itself is in `scripts/take.lua`.

use ha_core::Error;
use ha_core::spi::{
    Collection, Entry, Guard, Key, Lineage, Listing, Naming, Operation, Page, Revision, Take, Txn, Wanted,
};
use redis::Value;

use crate::answer::{digits, entry, name, strange};
use crate::failure::Failure;
use crate::keys;
use crate::link::Link;
use crate::read;
use crate::scripts::Call;

/// What is written about the worker has to be as it was left.
pub(crate) fn guards(take: &Take) -> Vec<Guard> {
    let Wanted { entry, announcement, tally, tally_stamp, .. } = take.wanted();
    let tally = tally_stamp.map_or(Guard::Absent(tally), Guard::Unchanged);
    std::iter::once(tally).chain(announcement.map(|_| Guard::Unchanged(entry))).collect()
}

/// Says what is wanted: the last arguments of a call.
pub(crate) fn add_to(call: &mut Call, take: &Take) {
    let wanted = take.wanted();
    let place = |of: &Collection| keys::place(of).len().to_string();
    let (record, entry) = (take.record(), wanted.entry.key());
    for collection in [&wanted.ready, &wanted.later, &wanted.items] {
        call.add(keys::place(collection));
    }
    call.add(keys::entry(record));
    call.add(place(record.collection()));
    call.add(keys::entry(entry));
    call.add(place(entry.collection()));
    call.add(wanted.announcement.unwrap_or_default());
    call.add(keys::entry(&wanted.tally));
    call.add(place(wanted.tally.collection()));
    call.add(wanted.counts.map(|count| count.to_string()).join(" "));
    for limit in [wanted.items_max, wanted.operations_max, wanted.bytes_max] {
        call.add(limit.to_string());
    }
    call.add(wanted.now.to_string());
    call.add(wanted.items_max.max(Wanted::LATER_LISTS).to_string());
    for flag in [wanted.is_sorted, wanted.takes_suspect] {
        call.add(u8::from(flag).to_string());
    }
}

/// What a take did.
#[derive(Clone, Debug, Default)]
pub(crate) struct Chosen {
    pub(crate) operations: Vec<Operation>,
    /// The items that were taken, as they are.
    pub(crate) items: Vec<Entry>,
}

impl Chosen {
    /// What is read back of it, as of `revision`.
    pub(crate) fn listing(items: Vec<Entry>, revision: Revision, lineage: Lineage) -> Option<Listing> {
        (!items.is_empty()).then(|| Listing::new(items, false, revision, lineage))
    }
}

/// What was done, from the answer: the items that the record names, and then every operation.
pub(crate) fn parse(chosen: &[Value], take: &Take) -> Result<Chosen, Failure> {
    let Some((items, operations)) = chosen.split_first() else { return Ok(Chosen::default()) };
    let wanted = take.wanted();
    // As the script numbers them.
    let collections = [
        &wanted.ready,
        &wanted.later,
        take.record().collection(),
        wanted.tally.collection(),
        wanted.entry.key().collection(),
    ];
    let operations =
        operations.chunks(4).map(|parts| operation(parts, &collections)).collect::<Option<Vec<_>>>();
    let taken = operations.and_then(|operations| {
        let items = items_in(items, &named(&operations, take))?;
        Some(Chosen { operations, items })
    });
    taken.ok_or_else(|| strange("it does not say what was taken"))
}

/// What the record names, which is one of the operations.
fn named(operations: &[Operation], take: &Take) -> Vec<Key> {
    let record = operations.iter().find_map(|operation| match operation {
        Operation::Create { key, value, .. } if key == take.record() => Some(take.named(value)),
        _ => None,
    });
    record.unwrap_or_default()
}

/// The entries at `keys`, of which some may not be there.
fn items_in(entries: &Value, keys: &[Key]) -> Option<Vec<Entry>> {
    let Value::Array(entries) = entries else { return None };
    let read = |(key, stored): (&Key, &Value)| match stored {
        Value::BulkString(stored) => {
            Some(entry(key.collection(), key.name().clone(), &stored.clone().into()))
        }
        _ => None,
    };
    (keys.len() == entries.len())
        .then(|| keys.iter().zip(entries).filter_map(read).collect::<Result<_, _>>().ok())?
}

/// An operation: of which collection, the key, the entry before, and the new value.
fn operation(parts: &[Value], collections: &[&Collection]) -> Option<Operation> {
    let [Value::BulkString(number), Value::BulkString(key), before, value] = parts else { return None };
    let collection = collections.get(usize::try_from(digits(number).ok()?).ok()?)?;
    let name = name(key.get(keys::place_bytes(key)?..)?).ok()?;
    let before = match before {
        Value::BulkString(before) => {
            Some(entry(collection, name.clone(), &before.clone().into()).ok()?.stamp().clone())
        }
        _ => None,
    };
    Some(match (before, value) {
        (Some(stamp), Value::BulkString(value)) => Operation::Update { stamp, value: value.clone().into() },
        (Some(stamp), _) => Operation::Delete { stamp },
        (None, Value::BulkString(value)) => created_at(collection.key(name), value.clone().into()),
        (None, _) => return None,
    })
}

fn created_at(key: Key, value: bytes::Bytes) -> Operation {
    Operation::Create { key, value, owned: false, naming: Naming::Unique }
}

/// Reconstructs what the take of `txn` did at `revision`, as far as it is still unchanged. This is
/// needed only after a lost answer, so it reads one entry at a time.
pub(crate) async fn recall(link: &Link, txn: &Txn, revision: u64) -> Result<Chosen, Error> {
    let mut taken = Chosen::default();
    let Some(take) = txn.choice() else { return Ok(taken) };
    let Wanted { entry, tally, .. } = take.wanted();
    for key in [take.record(), &tally, entry.key()] {
        let found = recall_one(link, key, revision).await?;
        let Some(found) = found.filter(|found| found.stamp().modified() == Revision::new(revision)) else {
            continue;
        };
        let value = found.value().clone();
        taken.operations.push(if found.created() == found.stamp().modified() {
            created_at(key.clone(), value)
        } else {
            Operation::Update { stamp: found.stamp().clone(), value }
        });
    }
    for key in named(&taken.operations, take) {
        taken.items.extend(recall_one(link, &key, revision).await?);
    }
    Ok(taken)
}

async fn recall_one(link: &Link, key: &Key, revision: u64) -> Result<Option<Entry>, Error> {
    let page = Page::only(key.name().clone());
    Ok(read::page(link, "commit", key.collection(), &page, Some(revision)).await?.into_entries().pop())
}
