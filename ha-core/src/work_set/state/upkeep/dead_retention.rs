//! Deletes dead letters at the end of the retention that the settings name.
//!
//! Each worker reads the oldest dead letters and their items, deletes those that have expired, and
//! sets a timer for the next one. The deletion requires both entries to be unchanged, so it never
//! hits an item that was redriven meanwhile. It requires that of the settings too, because the
//! watch may not yet show that the retention was lifted. The dead letter's key is unblocked.

use std::time::Duration;

use crate::engine::Context;
use crate::spi::{Committed, Listing, Page, Stamp, Txn};
use crate::time::Instant;
use crate::work_set::queues::{Notice, Parked, Queues};
use crate::work_set::record::{Counted, Stage};
use crate::work_set::state::claim::affinity::Affinity;
use crate::work_set::state::shared::txn::{found_items, millis, read_items};
use crate::work_set::state::shared::workers::OwnWrites;
use crate::work_set::state::{Core, Reply};

/// The shortest time between two runs.
const REST_MIN: Duration = Duration::from_secs(1);
/// The longest one. A wall clock can be set meanwhile.
const REST_MAX: Duration = Duration::from_secs(60 * 60);

#[derive(Debug, Default)]
pub(crate) struct DeadRetention {
    /// `None` while a run is due.
    rests_until: Option<Instant>,
    /// The retention from which the rest was computed.
    retention: Option<Duration>,
}

#[derive(Debug)]
pub(crate) enum Step {
    /// Reads the oldest dead letters.
    ReadLetters,
    /// Reads the items of these dead letters, and the turns that they block.
    ReadItems(Vec<Stamp>),
    /// Deletes those that have expired.
    Delete(OwnWrites),
}

impl DeadRetention {
    pub(crate) fn next_wake(&self) -> Option<Instant> {
        self.rests_until
    }

    pub(crate) fn tick(&mut self, core: &Core, now: Instant) {
        let retention = core.control.settings().dead_retention;
        if retention != self.retention || self.rests_until.is_some_and(|until| until <= now) {
            self.rests_until = None;
        }
        self.retention = retention;
    }

    pub(crate) fn next_request(&self, core: &Core) -> Option<(Step, Txn)> {
        if self.rests_until.is_some() || retention(core).is_none() {
            return None;
        }
        // Each dead letter has two entries, and a third if it blocks a key.
        let letters = core.limits.items / if core.collections.has_keys() { 3 } else { 2 };
        let txn = Txn::new().read_back(core.collections.dead.clone(), Page::oldest(letters));
        Some((Step::ReadLetters, txn))
    }

    pub(crate) fn on_reply(
        &mut self,
        step: Step,
        reply: Reply,
        core: &mut Core,
        context: &Context<'_>,
    ) -> Option<(Step, Txn)> {
        match (step, reply) {
            (Step::ReadLetters, Reply::Committed(committed)) => {
                let letters = committed.reads.iter().flat_map(Listing::entries);
                let letters: Vec<Stamp> = letters.map(|letter| letter.stamp().clone()).collect();
                if letters.is_empty() {
                    self.rest(retention(core).unwrap_or_default(), core, context.now);
                    return None;
                }
                let ids = || letters.iter().map(|it| it.key().name());
                let mut txn = read_items(Txn::new(), &core.collections, ids());
                if let Some(Queues { blocked, .. }) = core.collections.queues() {
                    txn = ids().fold(txn, |txn, id| txn.read_back(blocked.clone(), Page::only(id.clone())));
                }
                return Some((Step::ReadItems(letters), txn));
            }
            (Step::ReadItems(letters), Reply::Committed(committed)) => {
                return self.delete_expired(&letters, committed, core, context);
            }
            (Step::Delete(own), Reply::Committed(committed)) => core.on_written(&own, &committed),
            // Other workers delete too.
            (_, Reply::Conflict(_) | Reply::Failed(_)) => self.rest(REST_MIN, core, context.now),
            (_, Reply::Stale | Reply::SessionLost) => {}
        }
        None
    }

    fn delete_expired(
        &mut self,
        letters: &[Stamp],
        mut committed: Committed,
        core: &Core,
        context: &Context<'_>,
    ) -> Option<(Step, Txn)> {
        let mut draft = core.draft(context)?;
        let retention = retention(core)?;
        let blocked = committed.reads.split_off(letters.len().min(committed.reads.len()));
        let items = found_items(committed);
        let now = millis(context.wall);
        let mut next = retention;
        for (at, letter) in letters.iter().enumerate() {
            let id = letter.key().name();
            match items.get(id).map(|(stamp, record)| (stamp, &record.stage)) {
                // A record of a later format looks dead since 1970, and is not for this release to
                // judge.
                Some((_, Stage::Dead { at: 0 })) => continue,
                Some((stamp, Stage::Dead { at })) => {
                    let left = retention.saturating_sub(Duration::from_millis(now.saturating_sub(*at)));
                    if !left.is_zero() {
                        next = next.min(left);
                        continue;
                    }
                    draft.delete_item(stamp, Counted::Dead);
                }
                // The dead letter is an orphan.
                item => draft.skip_item(id, item.map(|(stamp, _)| stamp)),
            }
            draft.delete(letter);
            if let Some(entry) = blocked.get(at).and_then(|listing| listing.entries().first()) {
                draft.delete(entry.stamp());
                Parked::decode(entry.value())
                    .into_iter()
                    .for_each(|parked| draft.notify(Notice::Ended(parked.turn)));
            }
        }
        if draft.is_empty() {
            self.rest(next, core, context.now);
            return None;
        }
        if let Some(settings) = core.control.stamp() {
            draft.require_unchanged(settings.clone());
        }
        let (txn, own) = draft.finish();
        Some((Step::Delete(own), txn))
    }

    /// The workers wake one after the other, so that the first does the work for all.
    fn rest(&mut self, span: Duration, core: &Core, now: Instant) {
        self.rests_until =
            Some(now + span.clamp(REST_MIN, REST_MAX) + Affinity::among_claimers(&core.workers).delay());
    }
}

/// The retention, if this process is to apply it now.
fn retention(core: &Core) -> Option<Duration> {
    let is_worker = core.workers.is_claimer() && core.control.is_known() && !core.is_shutting_down();
    if is_worker { core.control.settings().dead_retention } else { None }
}
