//! Keeps the claims of all workers within the stored limits.
//!
//! Under a limit, each claim also writes the work-set's [ledger](crate::rate::ledger), and requires
//! it to be unchanged. That gives the rate limit, and puts all claims in a row.
//!
//! The sum of the tallies is the number of claimed items. A worker reads it *after* it has learned
//! the state of the ledger that its claim requires. Only a claim raises the sum, and any claim
//! changes the ledger. So at the commit the sum is no larger than the worker has read.
//!
//! Each process that has written has a tally, and one read shows at most a thousand. Beyond that a
//! worker counts the ids in the claim lists instead. They include every claimed item, and some that
//! have ended.
//!
//! A worker that finds items but no room does not poll. It watches the tallies, or waits for the
//! time that the ledger names. During a long wait it saves the ledger's ages. Before it
//! claims or waits, it reads the store's clock if the ledger asks for that.

use std::time::Duration;

use super::affinity::Affinity;
use crate::defects::{Bug, planted};
use crate::engine::Output;
use crate::log;
use crate::names::Key;
use crate::rate::ledger::{Charge, Ledger};
use crate::spi::{ClockReading, Committed, Listing, Page, Txn, WatchEvent, WatchTarget};
use crate::time::Instant;
use crate::view::View;
use crate::visible::Visible;
use crate::work_set::lists::Bundle;
use crate::work_set::record::Tally;
use crate::work_set::state::{Core, Delivery, Outputs, Reset, TALLY_WATCH};

/// The least time for the answer to a claim under a rate limit. A later one gives the items back.
/// The worker that claims knows when its items have begun, so the length costs no throughput.
const GRACE: Duration = Duration::from_millis(250);
/// A claim list can vanish without a change of any tally, so a worker that counts those looks again.
const RECOUNT_AFTER: Duration = Duration::from_secs(5);

#[derive(Debug)]
pub(crate) struct Throttle {
    ledger: Ledger,
    /// No more items than this are claimed, while the ledger is unchanged. `None` until a search
    /// has shown that.
    claimed: Option<usize>,
    wait: Wait,
    /// `Some` while the tallies are watched.
    tallies: Option<View>,
    /// Whether the tallies have changed since the last search was sent.
    has_news: bool,
    /// Whether the next request saves the ages of the ledger.
    must_save: bool,
    /// Whether there are too many tallies for one read.
    counts_lists: bool,
}

/// Why the worker claims nothing, although there are items.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Wait {
    /// No limit holds it back.
    No,
    /// The rate has room again at this instant, or its ages are to be saved.
    ForRate(Instant),
    /// Too many items are claimed. Once the watch shows room, `search_at` is when to search again.
    ForRoom { search_at: Option<Instant> },
}

/// The write of the ledger in a claim that is under way, and the index of its first operation.
#[derive(Debug)]
pub(crate) struct Toll {
    charge: Charge,
    at: usize,
    items: usize,
}

impl Throttle {
    pub(crate) fn new(ledger: Key) -> Self {
        Self {
            ledger: Ledger::new(ledger, GRACE),
            claimed: None,
            wait: Wait::No,
            tallies: None,
            has_news: false,
            must_save: false,
            counts_lists: false,
        }
    }

    /// Has the next search read the counts again.
    pub(crate) fn restart(&mut self) {
        self.claimed = None;
        self.wait = Wait::No;
        self.must_save = false;
    }

    pub(crate) fn reset(&mut self, cause: Reset, out: &mut Outputs) {
        // `restart` resets three of the others, and each search resets `has_news`.
        let Self { ledger, tallies, counts_lists, claimed: _, wait: _, must_save: _, has_news: _ } = self;
        match cause {
            // Both sets of collections share the ledger and the tallies.
            Reset::Collections => return,
            Reset::Rollback => {
                ledger.forget();
                self.unwatch(out);
            }
            Reset::SessionDown => {
                *tallies = None;
                *counts_lists = false;
            }
        }
        self.restart();
    }

    /// How many items the next claim may take.
    pub(crate) fn allowance(&self, core: &Core, now: Instant) -> usize {
        let settings = core.control.settings();
        if !settings.has_limit() {
            return usize::MAX;
        }
        let Some(claimed) = self.claimed else { return 0 };
        let room = settings.max_running.map_or(usize::MAX, |most| (most as usize).saturating_sub(claimed));
        settings.rate_limit.map_or(room, |rate| room.min(self.ledger.room(rate, now) as usize))
    }

    // Searches ------------------------------------------------------------------------------------

    /// Adds the reads of the ledger and the tallies to a search.
    pub(crate) fn read(&mut self, txn: Txn, core: &Core) -> Txn {
        let ledger = self.ledger.key();
        self.has_news = false;
        let counted = if self.counts_lists { &core.collections.claims } else { &core.collections.tallies };
        txn.read_back(ledger.collection().clone(), Ledger::page())
            .read_back(counted.clone(), Page::by_name(Page::MAX_LIMIT))
    }

    pub(crate) fn on_read(&mut self, ledger: &Listing, counted: &Listing, core: &Core, now: Instant) {
        let before = self.ledger.stamp().cloned();
        self.ledger.observe(ledger.entries(), now);
        // The two reads are not one instant. The tallies count only for a ledger that was known
        // before, so a changed one takes another search.
        let is_sound =
            self.ledger.stamp() == before.as_ref() || core.control.settings().max_running.is_none();
        let claimed = if self.counts_lists {
            let lists = counted.entries().iter().filter_map(|list| Bundle::decode(list.value()));
            if counted.has_more() { usize::MAX } else { lists.map(|bundle| bundle.len()).sum() }
        } else if counted.has_more() && core.control.settings().max_running.is_some() {
            self.counts_lists = true;
            self.claimed = None;
            return;
        } else {
            usize::try_from(Tally::sum(counted.entries()).claimed).unwrap_or(0)
        };
        self.claimed = is_sound.then_some(claimed);
    }

    /// Begins to wait if the last search has shown that there is no room. Returns whether it has.
    pub(crate) fn wait_if_full(&mut self, core: &Core, now: Instant, out: &mut Outputs) -> bool {
        if self.claimed.is_none() || self.allowance(core, now) > 0 {
            return false;
        }
        match core.control.settings().rate_limit.filter(|rate| self.ledger.room(*rate, now) == 0) {
            Some(_) if self.ledger.awaits_dating(now) => return false,
            Some(rate) => {
                self.must_save = self.ledger.take_save(now);
                if self.must_save && self.ledger.is_cautious(rate, 1) {
                    log::info!(
                        work_set = %Visible(&core.name),
                        wait = ?self.ledger.room_at(rate, 1).saturating_since(now),
                        "items wait for the rate, because the store's clock cannot prove the age of earlier claims"
                    );
                }
                self.wait = Wait::ForRate(self.ledger.room_at(rate, 1).min(self.ledger.save_at()));
            }
            None if self.tallies.is_some() => {
                self.wait = Wait::ForRoom { search_at: None };
                self.plan_search(core, now);
            }
            None => {
                self.wait = Wait::ForRoom { search_at: None };
                self.tallies = Some(View::default());
                let target = WatchTarget::Collection(core.collections.tallies.clone());
                out.push(Output::Watch { watch_id: TALLY_WATCH, target });
            }
        }
        true
    }

    // Claims --------------------------------------------------------------------------------------

    /// Has the store's clock read if the next claim needs it. Returns whether it has to wait.
    pub(crate) fn waits_for_clock(&mut self, core: &Core, now: Instant, out: &mut Outputs) -> bool {
        if core.control.settings().rate_limit.is_none() {
            return false;
        }
        if self.ledger.ask_clock(self.allowance(core, now) > 0, now) {
            out.push(Output::Deliver(Delivery::ReadClock));
        }
        self.ledger.is_asking_clock()
    }

    pub(crate) fn on_clock(&mut self, reading: Option<&ClockReading>, now: Instant) {
        self.ledger.on_clock(reading, now);
    }

    /// Adds the write of the ledger to a claim of `items` items, if a limit applies.
    pub(crate) fn charge(&self, txn: &mut Txn, items: usize, core: &Core, now: Instant) -> Option<Toll> {
        let settings = core.control.settings();
        if !settings.has_limit() || items == 0 {
            return None;
        }
        if planted(Bug::LimitedClaimsRace) {
            return None;
        }
        let (operations, charge) = self.ledger.charge(settings.rate_limit, items as u32, now);
        let at = txn.operations().len();
        operations.into_iter().for_each(|operation| txn.push(operation));
        Some(Toll { charge, at, items })
    }

    /// Returns whether the answer has come in time for the items to begin.
    pub(crate) fn on_charged(&mut self, toll: Toll, committed: &Committed, now: Instant) -> bool {
        let stamps = committed.stamps.get(toll.at..).unwrap_or_default();
        self.claimed = self.claimed.map(|claimed| claimed.saturating_add(toll.items));
        let has_uses = toll.charge.has_uses();
        let is_in_time = self.ledger.on_charged(toll.charge, stamps, now);
        if is_in_time && has_uses {
            self.ledger.on_begun(now);
        }
        is_in_time
    }

    // Waiting -------------------------------------------------------------------------------------

    pub(crate) fn is_waiting(&self) -> bool {
        self.wait != Wait::No
    }

    /// Builds the request that saves the ages, if that is due. It is a claim of no items.
    pub(crate) fn save(&mut self, now: Instant) -> Option<(Toll, Txn)> {
        let (operations, charge) =
            std::mem::take(&mut self.must_save).then(|| self.ledger.charge(None, 0, now))?;
        Some((Toll { charge, at: 0, items: 0 }, operations.into_iter().fold(Txn::new(), Txn::operation)))
    }

    pub(crate) fn next_wake(&self) -> Option<Instant> {
        match self.wait {
            Wait::No => None,
            Wait::ForRate(at) => Some(at),
            Wait::ForRoom { search_at } => search_at,
        }
    }

    pub(crate) fn tick(&mut self, now: Instant) {
        if self.next_wake().is_some_and(|at| at <= now) {
            self.restart();
        }
    }

    /// This process has ended claims. It takes their room at once, ahead of the other workers.
    pub(crate) fn on_settled(&mut self) {
        if matches!(self.wait, Wait::ForRoom { .. }) {
            self.restart();
        }
    }

    pub(crate) fn on_tallies_changed(&mut self, event: WatchEvent, core: &Core, now: Instant) {
        if let Some(tallies) = &mut self.tallies {
            tallies.apply(event);
            self.has_news = true;
            self.plan_search(core, now);
        }
    }

    /// Each worker looks at free room after its own delay. Most see it taken by then, and send nothing.
    fn plan_search(&mut self, core: &Core, now: Instant) {
        let Wait::ForRoom { search_at } = &mut self.wait else { return };
        let Some(tallies) = &self.tallies else { return };
        let most = core.control.settings().max_running.map_or(i64::MAX, i64::from);
        let has_room = self.has_news && Tally::sum(tallies.entries()).claimed < most;
        if self.counts_lists && !has_room {
            search_at.get_or_insert(now + RECOUNT_AFTER);
            return;
        }
        *search_at = has_room.then(|| {
            let soon = now + Affinity::among_claimers(&core.workers).delay();
            search_at.map_or(soon, |at| at.min(soon))
        });
    }

    /// Stops the watch on the tallies, because no item waits for room.
    pub(crate) fn unwatch(&mut self, out: &mut Outputs) {
        if self.tallies.take().is_some() {
            out.push(Output::Unwatch { watch_id: TALLY_WATCH });
        }
    }
}
