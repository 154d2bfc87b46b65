//! Takes: the server chooses the items that a worker claims, in `sql/takes.sql`.

use bytes::Bytes;
use ha_core::backend::Places;
use ha_core::spi::{Key, Name, Naming, Operation, Revision, Stamp, Take, Wanted};

use crate::keys::bigint;
use crate::step::{Step, StepRow};
use crate::wire::{Mismatch, composite};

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
    pub(crate) fn new(places: &Places, take: &Take) -> Self {
        let wanted = take.wanted();
        let announce = |value| Step::put(places, wanted.entry.key(), Some(&wanted.entry), value);
        Self {
            ready: places.place(wanted.ready.segments()),
            later: places.place(wanted.later.segments()),
            items: places.place(wanted.items.segments()),
            claim: Step::put(places, take.record(), None, Bytes::new()),
            tally: Step::put(places, &wanted.tally, wanted.tally_stamp.as_ref(), Bytes::new()),
            announcement: wanted.announcement.clone().map(announce),
            wanted,
        }
    }

    /// The key of its record.
    pub(crate) fn record(&self) -> &Key {
        &self.claim.key
    }

    /// The take as that of the transaction with this number in its round.
    pub(crate) fn row(&self, txn: i32) -> TakeRow<'_> {
        let wanted = &self.wanted;
        let int = |number: usize| i32::try_from(number).unwrap_or(i32::MAX);
        TakeRow {
            ready: &self.ready,
            later: &self.later,
            items: &self.items,
            // In the name of a list a '-' follows the time, and '.' is the next character.
            first_not_due: format!("{:012x}.", wanted.now).into_bytes(),
            due_max: int(wanted.items_max.max(Wanted::LATER_LISTS)),
            is_sorted: wanted.is_sorted,
            items_max: int(wanted.items_max),
            lists_max: int(wanted.operations_max / 2),
            bytes_max: bigint(wanted.bytes_max),
            takes_suspect: wanted.takes_suspect,
            counts: &wanted.counts,
            is_tally_changed: wanted.is_tally_changed,
            claim: self.claim.row(txn),
            tally: self.tally.row(txn),
            announcement: self.announcement.as_ref().map(|step| step.row(txn)),
        }
    }

    /// The operation that the server reports.
    pub(crate) fn operation(&self, taken: &TakenStep) -> Result<Operation, Mismatch> {
        let Wanted { ready, later, .. } = &self.wanted;
        let own = [&self.claim, &self.tally].into_iter().chain(&self.announcement);
        let own = own.map(|step| (&step.place, step.key.collection()));
        let mut places = [(&self.ready, ready), (&self.later, later)].into_iter().chain(own);
        let Some((_, collection)) = places.find(|(place, _)| **place == taken.place) else {
            return Err(Mismatch::new("a take has written outside of its work-set"));
        };
        let key = collection.key(taken.name.clone());
        let value = taken.value.clone();
        let stamp = Stamp::new(key.clone(), taken.created, taken.modified, Bytes::new());
        match &*taken.kind {
            b"create" => Ok(Operation::Create { key, value, owned: false, naming: Naming::Unique }),
            b"update" => Ok(Operation::Update { stamp, value }),
            b"delete" => Ok(Operation::Delete { stamp }),
            kind => Err(Mismatch::new(format!("a take has a step of the kind {}", kind.escape_ascii()))),
        }
    }
}

composite! {
    pub(crate) struct TakeRow<'a>, sent as ha.take {
        ready: &'a [u8],
        later: &'a [u8],
        items: &'a [u8],
        first_not_due: Vec<u8>,
        due_max: i32,
        is_sorted: bool,
        items_max: i32,
        lists_max: i32,
        bytes_max: i64,
        takes_suspect: bool,
        counts: &'a [i64],
        is_tally_changed: bool,
        claim: StepRow<'a>,
        tally: StepRow<'a>,
        announcement: Option<StepRow<'a>>,
    }
}

composite! {
    /// A step that a take has chosen.
    #[derive(Debug)]
    pub(crate) struct TakenStep, received as ha.step {
        pub(crate) txn: i32,
        kind: Bytes,
        place: Bytes,
        name: Name,
        created: Revision,
        modified: Revision,
        value: Bytes,
    }
}
