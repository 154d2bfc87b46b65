//! Checks that no item starves: workers must not repeatedly skip a due item in favour of later
//! items.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::sim::world::cluster::nanos;
use crate::sim::world::node::{EPOCH, WALL_CLOCKS};

/// How often one session may skip an item when the store selects the items to claim (the `takes`
/// capability). One request may have been sent before the item was due.
const WHERE_THE_STORE_CHOOSES: u32 = 1;
/// How often one session may skip an item when workers select the items to claim. Each worker
/// prefers its own share of the items for its first few reads.
const WHERE_WORKERS_CHOOSE: u32 = 24;

/// A worker whose attempts have failed leaves delayed items to the others for so long.
const DELAY_AFTER_FAILURES: Duration = Duration::from_secs(1);

/// A list of ready items.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Waiting<'a> {
    pub(crate) list: &'a str,
    pub(crate) is_delayed: bool,
}

/// How often each session has skipped each list.
#[derive(Debug, Default)]
pub(crate) struct Overtaking(BTreeMap<(String, String), u32>);

impl Overtaking {
    /// Counts a claim of `session` from the lists `taken`, while the lists `waiting` are ready.
    /// Returns a starving list, if any.
    pub(crate) fn count<'a>(
        &mut self,
        session: &str,
        by_store: bool,
        now: u64,
        taken: impl Iterator<Item = &'a str>,
        waiting: impl Iterator<Item = Waiting<'a>>,
    ) -> Option<&'a str> {
        let last = taken.filter_map(rank).max()?;
        let is_passed = |waiting: &Waiting<'_>| {
            let margin =
                2 * WALL_CLOCKS + if waiting.is_delayed { DELAY_AFTER_FAILURES } else { Duration::ZERO };
            let is_due = |time: u64| (time * 1_000_000).saturating_sub(nanos(EPOCH)) + nanos(margin) < now;
            rank(waiting.list).is_some_and(|rank| rank < last && is_due(rank.1))
        };
        let allowed = if by_store { WHERE_THE_STORE_CHOOSES } else { WHERE_WORKERS_CHOOSE };
        // A process claims one suspect item at a time, so it may skip lists of suspects.
        waiting.filter(is_passed).map(|it| it.list).filter(|list| !list.ends_with("-s")).find(|list| {
            let times = self.0.entry((session.to_owned(), (*list).to_owned())).or_default();
            *times += 1;
            *times > allowed
        })
    }
}

/// The sort key of a list, from its name: 127 minus its priority, and its due time.
fn rank(list: &str) -> Option<(u8, u64)> {
    let mut fields = list.split('-');
    let (first, second) = (fields.next()?, fields.next()?);
    let (priority, time) = if first.len() == 3 { (first, second) } else { (second, first) };
    Some((priority.parse().ok()?, u64::from_str_radix(time, 16).ok()?))
}
