//! The guards and operations of a transaction, as the server takes them.

use bytes::Bytes;
use ha_core::backend::Places;
use ha_core::spi::{Guard, Key, Operation, Stamp};

use crate::keys::bigint;
use crate::wire::composite;

/// A guard or an operation. `sql/types.sql` lists the kinds.
#[derive(Debug)]
pub(crate) struct Step {
    pub(crate) kind: &'static str,
    pub(crate) key: Key,
    pub(crate) place: Vec<u8>,
    created: i64,
    modified: i64,
    /// Only an operation has one. That of a deletion is empty.
    pub(crate) value: Option<Bytes>,
}

impl Step {
    fn new(
        places: &Places,
        kind: &'static str,
        key: &Key,
        stamp: Option<&Stamp>,
        value: Option<Bytes>,
    ) -> Self {
        Self {
            kind,
            key: key.clone(),
            place: places.place(key.collection().segments()),
            created: stamp.map_or(0, |stamp| bigint(stamp.created().as_u64())),
            modified: stamp.map_or(0, |stamp| bigint(stamp.modified().as_u64())),
            value,
        }
    }

    /// Returns `None` for a guard that this release does not know.
    pub(crate) fn of_guard(places: &Places, guard: &Guard) -> Option<Self> {
        let (kind, stamp) = match guard {
            Guard::Absent(_) => ("absent", None),
            Guard::Present(_) => ("present", None),
            Guard::Held(stamp) => ("held", Some(stamp)),
            Guard::Unchanged(stamp) => ("unchanged", Some(stamp)),
            _ => return None,
        };
        Some(Self::new(places, kind, guard.key(), stamp, None))
    }

    /// Returns `None` for an operation that this release does not know.
    pub(crate) fn of_operation(places: &Places, operation: &Operation) -> Option<Self> {
        let (kind, stamp, value) = match operation {
            Operation::Create { value, owned: true, .. } => ("create_owned", None, value.clone()),
            Operation::Create { value, owned: false, .. } => ("create", None, value.clone()),
            Operation::Update { stamp, value } => ("update", Some(stamp), value.clone()),
            Operation::Delete { stamp } => ("delete", Some(stamp), Bytes::new()),
            _ => return None,
        };
        Some(Self::new(places, kind, operation.key(), stamp, Some(value)))
    }

    /// Writes a persistent entry that is as `stamp` shows it, or absent.
    pub(crate) fn put(places: &Places, key: &Key, stamp: Option<&Stamp>, value: Bytes) -> Self {
        Self::new(places, if stamp.is_some() { "update" } else { "create" }, key, stamp, Some(value))
    }

    /// The step as one of the transaction with this number in its round.
    pub(crate) fn row(&self, txn: i32) -> StepRow<'_> {
        let Self { kind, ref key, ref place, created, modified, ref value } = *self;
        StepRow { txn, kind, place, name: key.name().as_str(), created, modified, value: value.as_deref() }
    }
}

composite! {
    pub(crate) struct StepRow<'a>, sent as ha.step {
        txn: i32,
        kind: &'a str,
        place: &'a [u8],
        name: &'a str,
        created: i64,
        modified: i64,
        value: Option<&'a [u8]>,
    }
}
