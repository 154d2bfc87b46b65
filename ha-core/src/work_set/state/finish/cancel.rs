//! Ends the claims of items that a process has cancelled or removed.
//!
//! Either changes the item, so the claim can change nothing from then on. The same commit names the
//! item in the entry `control/cancelled`, which all workers watch. A worker that holds a
//! named item reads it, and ends the grant. Other workers send no request.
//!
//! The entry counts the commits, and names the items of the latest ones, because a watch may skip
//! states. A worker that has missed more commits than that reads all items that it holds.
//!
//! A [kept](super::keep) item that is named but unchanged is *recalled*: an editor waits for it.

use std::collections::{BTreeSet, VecDeque};

use crate::defects::{Bug, planted};
use crate::names::Name;
use crate::session::LossReason;
use crate::spi::{Entry, Stamp, Txn};
use crate::time::Instant;
use crate::work_set::lists::Cancellations;
use crate::work_set::state::shared::txn::{found_items, read_items};
use crate::work_set::state::{Core, Outputs, Reply, pop_if};

#[derive(Debug, Default)]
pub(crate) struct Canceller {
    /// The entry as it was last seen, with its count.
    seen: Option<(Stamp, u64)>,
    /// The items that were named since the last request.
    named: BTreeSet<Name>,
    has_missed: bool,
    /// The claims of named items. They are read first.
    urgent: BTreeSet<u64>,
    /// The claims whose items are still to be read after a missed commit.
    unchecked: VecDeque<u64>,
}

/// The claims whose items a request reads.
#[derive(Debug)]
pub(crate) struct Step(Vec<u64>);

impl Canceller {
    /// Notes the items that the watch on `control` shows as cancelled.
    pub(crate) fn on_control_changed(&mut self, core: &Core) {
        if planted(Bug::CancellationUntold) {
            return;
        }
        if let Some(entry) = core.control.get(&core.collections.cancellations) {
            self.on_entry(entry);
        }
    }

    /// Has all items read, because their claims were away while the watch was.
    pub(crate) fn check_all(&mut self) {
        self.has_missed = true;
    }

    fn on_entry(&mut self, entry: &Entry) {
        if self.seen.as_ref().is_some_and(|(stamp, _)| stamp == entry.stamp()) {
            return;
        }
        let Cancellations { count, ids, earlier } = Cancellations::decode(entry.value()).unwrap_or_default();
        let before = self.seen.take().filter(|(stamp, _)| stamp.is_same_incarnation(entry.stamp()));
        let skipped =
            before.and_then(|(_, before)| usize::try_from(count.checked_sub(before)?.checked_sub(1)?).ok());
        match skipped.and_then(|skipped| earlier.get(..skipped)) {
            Some(skipped) => self.named.extend(skipped.iter().flatten().cloned()),
            None => self.has_missed = true,
        }
        self.named.extend(ids);
        self.seen = Some((entry.stamp().clone(), count));
    }

    /// No claim is under way during this call. So it also finds one that was cancelled before its
    /// answer arrived.
    pub(crate) fn next_request(&mut self, core: &Core) -> Option<(Step, Txn)> {
        if !self.named.is_empty() {
            let named = std::mem::take(&mut self.named);
            self.urgent.extend(core.held.numbers_of(named.iter()));
        }
        self.urgent.retain(|claim| core.held.contains(*claim));
        while pop_if(&mut self.unchecked, |claim| !core.held.contains(*claim)).is_some() {}
        // One further pass covers all commits that are missed during a pass.
        if self.unchecked.is_empty() && std::mem::take(&mut self.has_missed) {
            self.unchecked.extend(core.held.numbers_where(|_| true));
        }
        let others = std::iter::from_fn(|| self.unchecked.pop_front())
            .filter(|claim| core.held.contains(*claim) && !self.urgent.contains(claim));
        let claims: Vec<u64> = self.urgent.iter().copied().chain(others).take(core.limits.items).collect();
        if claims.is_empty() {
            return None;
        }
        let ids = claims.iter().filter_map(|claim| core.held.get(*claim)).map(|held| &held.id);
        let txn = read_items(Txn::new(), &core.collections, ids);
        Some((Step(claims), txn))
    }

    pub(crate) fn on_reply(
        &mut self,
        Step(claims): Step,
        reply: Reply,
        core: &mut Core,
        now: Instant,
        out: &mut Outputs,
    ) {
        let items = match reply {
            Reply::Committed(committed) => found_items(committed),
            Reply::SessionLost => return,
            Reply::Conflict(_) | Reply::Failed(_) | Reply::Stale => {
                core.back_off(now);
                return self.unchecked.extend(claims.into_iter().filter(|it| !self.urgent.contains(it)));
            }
        };
        for claim in claims {
            let was_named = self.urgent.remove(&claim) && !planted(Bug::RecallIgnored);
            let Some(held) = core.held.get(claim) else { continue };
            let reason = match items.get(&held.id) {
                Some((stamp, _)) if *stamp == held.stamp => {
                    if was_named && held.record.is_kept() {
                        core.held.recall(claim);
                    }
                    continue;
                }
                // Only a cancellation lets another process write a claimed item. It may have been
                // replaced since.
                Some((stamp, _)) if stamp.is_same_incarnation(&held.stamp) => LossReason::Cancelled,
                _ => LossReason::Removed,
            };
            core.held.lose(claim, reason, out);
        }
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::spi::Revision;
    use crate::testing::model_test::key;

    /// The entry after `count` commits, each of which has named its own number.
    fn after(count: u64) -> Entry {
        let commit =
            |entry: Cancellations, id: u64| entry.followed_by(vec![Name::internal(id.to_string())], 30);
        let stamp = Stamp::new(key("cancelled"), Revision::new(1), Revision::new(count), Bytes::new());
        Entry::new(stamp, (1..=count).fold(Cancellations::default(), commit).encode(), None)
    }

    #[test]
    fn a_watch_that_skips_a_few_commits_causes_no_read_of_all_items() {
        let mut canceller = Canceller { seen: Some((after(1).stamp().clone(), 1)), ..Canceller::default() };
        canceller.on_entry(&after(4));
        assert_eq!(Vec::from_iter(canceller.named.iter().map(Name::as_str)), ["2", "3", "4"]);
        assert!(!canceller.has_missed);
        canceller.on_entry(&after(40));
        assert!(canceller.has_missed);
    }
}
