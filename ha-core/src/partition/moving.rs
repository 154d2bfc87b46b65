//! Frees the stored records of partitions from the revisions of their store, for a move.
//!
//! The numbers of steps follow revisions, so they restart at 0. The records of the dead members
//! stay, because they bring each partition back to its node. A corrupt entry is copied as it is.

use bytes::Bytes;

use super::record::{
    Assigned, Keys, Numbered, PlanRecord, decode_json, decode_plan, encode_json, encode_plan,
};
use crate::names::{Collection, Name};
use crate::spi::{Entry, Revision};

/// Stands for the revision that has added a name, until the target has one. No name has revision 0.
const STILL_LISTED: u64 = 1;

/// Converts the plan entry. Also returns the number of its latest step, which was a token.
pub(crate) fn plan(entry: &Entry) -> (Bytes, u64) {
    match decode_plan(entry) {
        Ok(plan) => (encode_plan(&PlanRecord { seq: 0, ..plan }), plan.seq),
        Err(_) => (entry.value().clone(), 0),
    }
}

/// Converts the record of a member.
pub(crate) fn assigned(entry: &Entry) -> Bytes {
    let Ok(mut record) = Assigned::decode(entry) else { return entry.value().clone() };
    record.seq = 0;
    record.granted.iter_mut().for_each(|granted| granted.token = 0);
    record.revoked.iter_mut().for_each(|revoked| revoked.step = 0);
    record.encode()
}

/// The collection of the names of `set`.
pub(crate) fn names(set: &Name) -> Collection {
    Keys::new(set).names
}

/// Converts the number of a name that the source has `added` at this revision.
pub(crate) fn number(entry: &Entry, added: Option<Revision>) -> Bytes {
    let Ok(numbered) = decode_json::<Numbered>(entry) else { return entry.value().clone() };
    let is_listed = added == Some(Revision::new(numbered.added));
    encode_json(&Numbered { added: if is_listed { STILL_LISTED } else { 0 }, ..numbered })
}

/// The number in an entry of a name.
pub(crate) fn number_in(entry: &Entry) -> Option<u32> {
    decode_json::<Numbered>(entry).ok().map(|numbered| numbered.number)
}

/// Ties a converted number to its name, which the target has `added` at this revision.
pub(crate) fn number_on_target(value: Bytes, added: Option<Revision>) -> Bytes {
    match (serde_json::from_slice(&value), added) {
        (Ok(Numbered { number, added: STILL_LISTED }), Some(added)) => {
            encode_json(&Numbered { number, added: added.as_u64() })
        }
        _ => value,
    }
}
