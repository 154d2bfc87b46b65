//! The latest crashes of workers, so that a restarted process knows those of its node.
//!
//! The name of a claim list has the [`Origin`] of its process. The rescue of a dead worker's items
//! copies that into the entry `control/crashes`, which all workers watch. A process counts the
//! crashes of those that had its node name before it, apart from the process id. So the other
//! workers of a host are not blamed for one that keeps restarting. [`fitness`](super::fitness) acts
//! on the count.
//!
//! No safety rests on this. A rescue that meets a conflict on the entry goes ahead without it.

use std::time::Duration;

use bytes::Bytes;

use super::txn::millis;
use crate::codec::{Reader, Writer};
use crate::names::Name;
use crate::session::failures::without_pid;
use crate::spi::Entry;
use crate::work_set::lists::{Origin, read_name};
use crate::work_set::options::hash;
use crate::work_set::record::FORMAT;

/// The entry has at most this many crashes.
const CRASHES: usize = 48;
/// A crash counts for this long.
pub(crate) const REMEMBERED: Duration = Duration::from_secs(24 * 60 * 60);

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Crash {
    pub(crate) origin: Origin,
    pub(crate) session: Name,
    /// A hash of the id of an item that the worker had.
    pub(crate) item: u32,
    /// When that item was rescued, in milliseconds since 1970.
    pub(crate) at: u64,
}

impl Crash {
    /// The crashes in the entry, the latest first.
    pub(crate) fn all_in(entry: Option<&Entry>) -> Vec<Self> {
        let mut reader = Reader::new(entry.map_or(&[], |entry| entry.value()));
        if reader.number() != Some(u64::from(FORMAT)) {
            return Vec::new();
        }
        std::iter::from_fn(|| Self::read(&mut reader)).collect()
    }

    fn read(reader: &mut Reader<'_>) -> Option<Self> {
        let origin = Origin { node: reader.small()?, since: reader.number()? };
        Some(Self { origin, session: read_name(reader)?, item: reader.small()?, at: reader.number()? })
    }

    /// The next value of `entry`, which may have `value_bytes`. Returns `None` if it has this crash.
    pub(crate) fn added_to(self, entry: Option<&Entry>, value_bytes: usize) -> Option<Bytes> {
        /// The most bytes of one crash.
        const BYTES: usize = 100;
        let mut crashes = Self::all_in(entry);
        if crashes.iter().any(|crash| crash.session == self.session) {
            return None;
        }
        crashes.retain(|crash| crash.age(self.at) < REMEMBERED);
        crashes.insert(0, self);
        crashes.truncate(CRASHES.min(value_bytes / BYTES));
        let mut writer = Writer::default();
        writer.number(u64::from(FORMAT));
        for Self { origin, session, item, at } in crashes {
            writer.number(origin.node.into());
            writer.number(origin.since);
            writer.bytes(session.as_str().as_bytes());
            writer.number(item.into());
            writer.number(at);
        }
        Some(writer.finish().into())
    }

    /// Whether the process `own` may be a restart of the one that has crashed.
    pub(crate) fn precedes(&self, own: Origin) -> bool {
        self.origin.node == own.node && self.origin.since < own.since
    }

    pub(crate) fn age(&self, now: u64) -> Duration {
        Duration::from_millis(now.saturating_sub(self.at))
    }
}

/// The origin of the process `pid` with the name `node`, which begins to work at `wall`.
pub(crate) fn origin(node: &str, pid: u32, wall: Duration) -> Origin {
    Origin { node: short_hash(without_pid(node, pid)).max(1), since: millis(wall) }
}

pub(crate) fn short_hash(text: &str) -> u32 {
    u32::try_from(hash(text.as_bytes(), 0) >> 32).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_session_is_recorded_once_and_the_latest_crashes_stay() {
        let crash = |at: u64| Crash {
            origin: origin("a", 1, Duration::ZERO),
            session: Name::internal(at.to_string()),
            item: 7,
            at,
        };
        let add =
            |entry: Option<Entry>, at| crash(at).added_to(entry.as_ref(), 4_096).map(crate::fuzz::entry);
        let entry = (1..=60).fold(None, add);
        assert_eq!(Crash::all_in(entry.as_ref()), Vec::from_iter((21..=60).rev().map(crash)));
        assert!(add(entry, 50).is_none());
    }
}
