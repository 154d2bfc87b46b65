//! Takes: the server chooses the items that a worker claims, in `sql/takes.sql`.

use bytes::{Bytes, BytesMut};
use ha_core::spi::{Entry, Guard, Key, Name, Naming, Operation, Revision, Stamp, Take, Wanted};
use tokio_postgres::types::IsNull;

use crate::keys::{Layout, bigint};
use crate::step::Step;
use crate::wire::{self, Decode, Encode, Fields};

/// A take, with the places and steps that the server needs for it.
#[derive(Debug)]
pub(crate) struct TakeRequest {
    pub(crate) wanted: Wanted,
    ready: Vec<u8>,
    later: Vec<u8>,
    items: Vec<u8>,
    claim: Step,
    tally: Step,
    announcement: Option<Step>,
}

impl TakeRequest {
    pub(crate) fn new(layout: &Layout, take: &Take) -> Self {
        let wanted = take.wanted();
        let announce = |value| Step::put(layout, wanted.entry.key(), Some(&wanted.entry), value);
        Self {
            ready: layout.place(wanted.ready.segments()),
            later: layout.place(wanted.later.segments()),
            items: layout.place(wanted.items.segments()),
            claim: Step::put(layout, take.record(), None, Bytes::new()),
            tally: Step::put(layout, &wanted.tally, wanted.tally_stamp.as_ref(), Bytes::new()),
            announcement: wanted.announcement.clone().map(announce),
            wanted,
        }
    }

    /// The conditions of the take's own writes. The server checks them before it chooses.
    pub(crate) fn guards(&self) -> Vec<Guard> {
        let Wanted { entry, announcement, tally, tally_stamp, .. } = &self.wanted;
        let tally = tally_stamp.clone().map_or_else(|| Guard::Absent(tally.clone()), Guard::Unchanged);
        let entry = announcement.is_some().then(|| Guard::Unchanged(entry.clone()));
        [Guard::Absent(self.claim.key.clone()), tally].into_iter().chain(entry).collect()
    }

    /// The entries that it writes besides the lists, beginning with its record.
    pub(crate) fn own_keys(&self) -> [&Key; 3] {
        [&self.claim.key, &self.tally.key, self.wanted.entry.key()]
    }

    /// The take as that of the transaction with this number in its round.
    pub(crate) fn row(&self, txn: i32) -> TakeRow<'_> {
        TakeRow { txn, take: self }
    }

    /// The operation that the server reports. Returns `None` if it is none of this take.
    pub(crate) fn operation(&self, taken: &TakenStep) -> Option<Operation> {
        let Wanted { ready, later, .. } = &self.wanted;
        let own = [&self.claim, &self.tally].into_iter().chain(&self.announcement);
        let own = own.map(|step| (&step.place, step.key.collection()));
        let mut places = [(&self.ready, ready), (&self.later, later)].into_iter().chain(own);
        let (_, collection) = places.find(|(place, _)| **place == taken.place)?;
        let (key, value) = (collection.key(taken.name.clone()), taken.value.clone());
        let stamp = Stamp::new(key.clone(), taken.created, taken.modified, Bytes::new());
        match &*taken.kind {
            b"create" => Some(creation(key, value)),
            b"update" => Some(Operation::Update { stamp, value }),
            b"delete" => Some(Operation::Delete { stamp }),
            _ => None,
        }
    }
}

/// The operation that has left `entry` as it is.
pub(crate) fn last_write(entry: &Entry) -> Operation {
    if entry.created() == entry.stamp().modified() {
        return creation(entry.key().clone(), entry.value().clone());
    }
    Operation::Update { stamp: entry.stamp().clone(), value: entry.value().clone() }
}

fn creation(key: Key, value: Bytes) -> Operation {
    Operation::Create { key, value, owned: false, naming: Naming::Unique }
}

/// A `ha.take`.
pub(crate) struct TakeRow<'a> {
    txn: i32,
    take: &'a TakeRequest,
}

impl Encode for TakeRow<'_> {
    fn encode(&self, out: &mut BytesMut) -> IsNull {
        let TakeRequest { wanted, ready, later, items, claim, tally, announcement } = self.take;
        let int = |number: usize| i32::try_from(number).unwrap_or(i32::MAX);
        // In the name of a list a '-' follows the time, and '.' is the next character.
        let first_not_due = format!("{:012x}.", wanted.now);
        let (due_max, lists_max) = (wanted.items_max.max(Wanted::LATER_LISTS), wanted.operations_max / 2);
        wire::row(
            out,
            &[
                ready,
                later,
                items,
                &first_not_due.as_str(),
                &int(due_max),
                &wanted.is_sorted,
                &int(wanted.items_max),
                &int(lists_max),
                &bigint(wanted.bytes_max),
                &wanted.takes_suspect,
                &wanted.counts.as_slice(),
                &wanted.is_tally_changed,
                &claim.row(self.txn),
                &tally.row(self.txn),
                &announcement.as_ref().map(|step| step.row(self.txn)),
            ],
        )
    }
}

/// A `ha.step` that a take has chosen.
#[derive(Debug)]
pub(crate) struct TakenStep {
    pub(crate) txn: i32,
    kind: Bytes,
    place: Bytes,
    name: Name,
    created: Revision,
    modified: Revision,
    value: Bytes,
}

impl Decode for TakenStep {
    fn decode(bytes: &[u8]) -> Option<Self> {
        let mut fields = Fields::of(bytes)?;
        Some(Self {
            txn: fields.read()?,
            kind: fields.read()?,
            place: fields.read()?,
            name: fields.read()?,
            created: fields.read()?,
            modified: fields.read()?,
            value: fields.read()?,
        })
    }
}
