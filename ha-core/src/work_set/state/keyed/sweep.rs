//! Finds the turns that no process is moving on.
//!
//! Those are the lists of turns of dead workers, the interrupted turns whose handler has ended, and
//! the blocked turns if the settings say to skip dead letters. A sweep begins whenever there may be
//! a new one. Any process may move any turn, so a sweep that is too eager only causes conflicts.

use std::collections::BTreeSet;

use super::turns::TurnList;
use crate::defects::{Bug, planted};
use crate::engine::Context;
use crate::names::Name;
use crate::spi::{Committed, Listing, Order, Page, Stamp, Txn};
use crate::work_set::lists::{Bundle, worker_of};
use crate::work_set::queues::{Notice, Parked, Queues};
use crate::work_set::settings::OnDeadLetter;
use crate::work_set::state::shared::workers::OwnWrites;
use crate::work_set::state::{Core, Reply};

/// The number of lists in a page, of turns or of claims.
const LISTS: usize = 16;

#[derive(Debug, Default)]
pub(crate) struct Sweeper {
    /// Whether a worker has left since the last sweep began. An idle worker leaves that to the
    /// dispatchers, until it is woken.
    has_departure: bool,
    sweep: Option<Sweep>,
}

#[derive(Debug, Default)]
struct Sweep {
    /// The last list of turns that was read.
    last_list: Option<Name>,
    /// The last interrupted turn that was read.
    last_interrupted: Option<Name>,
    is_read: bool,
    /// The interrupted turns whose item no claim list has named so far.
    unchecked: Vec<(Stamp, Parked)>,
    /// The last claim list that was read for them.
    last_claim: Option<Name>,
    /// The turns that need not wait any longer.
    free: Vec<(Stamp, Parked)>,
}

#[derive(Debug)]
pub(crate) enum Step {
    /// Reads a page of lists and of interrupted turns, and the first blocked turns if they are free.
    Read,
    /// Reads a page of claim lists.
    ReadClaims,
    /// Moves parked turns into a list.
    Free(OwnWrites),
}

impl Sweeper {
    pub(crate) fn on_departure(&mut self) {
        self.has_departure = true;
    }

    /// Whether a sweep may still find turns. An idle worker does not count departures.
    pub(crate) fn has_work(&self, core: &Core, is_asleep: bool) -> bool {
        let is_due = core.turns.is_sweep_due() || (self.has_departure && !is_asleep);
        core.collections.has_keys() && (is_due || self.sweep.is_some())
    }

    pub(crate) fn next_request(
        &mut self,
        core: &mut Core,
        is_asleep: bool,
        context: &Context<'_>,
    ) -> Option<(Step, Txn)> {
        if !self.has_work(core, is_asleep) || !core.workers.has_joined() {
            return None;
        }
        if self.sweep.is_none() {
            core.turns.on_sweep_begun();
            self.has_departure = false;
        }
        self.sweep.get_or_insert_default().next_request(core, context)
    }

    pub(crate) fn on_reply(&mut self, step: Step, reply: Reply, core: &mut Core) {
        if let Step::Free(own) = &step
            && let Reply::Committed(committed) = &reply
        {
            core.on_written(own, committed);
        }
        let Reply::Committed(committed) = reply else {
            self.sweep = None;
            return core.turns.request_sweep();
        };
        let Some(mut sweep) = self.sweep.take() else { return core.turns.request_sweep() };
        match step {
            Step::Read => sweep.on_read(&committed, core),
            Step::ReadClaims => committed.reads.iter().for_each(|lists| sweep.on_claims_read(lists)),
            Step::Free(_) => sweep.free.clear(),
        }
        let is_over = sweep.is_read && sweep.unchecked.is_empty() && sweep.free.is_empty();
        self.sweep = (!is_over).then_some(sweep);
    }
}

impl Sweep {
    fn next_request(&mut self, core: &Core, context: &Context<'_>) -> Option<(Step, Txn)> {
        let page = |after: &Option<Name>, limit| Page::new(Order::Name { after: after.clone() }, limit);
        if !self.unchecked.is_empty() {
            let txn = Txn::new().read_back(core.collections.claims.clone(), page(&self.last_claim, LISTS));
            return Some((Step::ReadClaims, txn));
        }
        self.free.retain(|(_, parked)| parked.list.is_some() || skips_dead_letters(core));
        if !self.free.is_empty() {
            return self.write(core, context);
        }
        let Queues { turns, interrupted, blocked, .. } = core.collections.queues()?;
        let parked = core.limits.items / 2;
        let mut txn = Txn::new()
            .read_back(turns.clone(), page(&self.last_list, LISTS))
            .read_back(interrupted.clone(), page(&self.last_interrupted, parked));
        if skips_dead_letters(core) {
            txn = txn.read_back(blocked.clone(), Page::by_name(parked));
        }
        Some((Step::Read, txn))
    }

    fn write(&self, core: &Core, context: &Context<'_>) -> Option<(Step, Txn)> {
        let mut draft = core.draft(context)?;
        for (stamp, parked) in &self.free {
            draft.delete(stamp);
            draft.notify(Notice::Ended(parked.turn.clone()));
        }
        // The watch may not yet show that dead letters block their keys again.
        if skips_dead_letters(core)
            && let Some(settings) = core.control.stamp()
        {
            draft.require_unchanged(settings.clone());
        }
        let (txn, own) = draft.finish();
        Some((Step::Free(own), txn))
    }

    fn on_read(&mut self, committed: &Committed, core: &mut Core) {
        self.is_read = !committed.reads.iter().any(Listing::has_more);
        let [lists, interrupted, blocked @ ..] = committed.reads.as_slice() else { return };
        for entry in lists.entries() {
            let name = entry.key().name();
            self.last_list = Some(name.clone());
            let is_alive = |worker: &Name| core.workers.contains(worker) || planted(Bug::TurnsOfTheDeadKept);
            let is_tended = |worker: Name| is_alive(&worker) && !core.is_own_name(&worker);
            let is_known = core.turns.lists.iter().any(|list| list.stamp.key() == entry.key());
            if !is_known && !worker_of(name).is_some_and(is_tended) {
                let notices = Notice::decode_all(entry.value()).unwrap_or_default();
                core.turns.lists.push_back(TurnList { stamp: entry.stamp().clone(), notices });
            }
        }
        if let Some(last) = interrupted.entries().last() {
            self.last_interrupted = Some(last.key().name().clone());
        }
        self.unchecked = parked(interrupted).collect();
        self.last_claim = None;
        self.free = blocked.iter().flat_map(parked).collect();
        // The blocked turns have no cursor, because each page is deleted before the next read.
        self.is_read |= self.free.is_empty() && !lists.has_more() && !interrupted.has_more();
    }

    /// A claim list that names an interrupted item is older than the interruption, and never gains
    /// an id. So a scan that does not meet it proves that the claim is over.
    fn on_claims_read(&mut self, lists: &Listing) {
        let bundles: Vec<Bundle> =
            lists.entries().iter().filter_map(|it| Bundle::decode(it.value())).collect();
        let claimed: BTreeSet<(&Name, &Name)> = bundles.iter().flat_map(Bundle::items).collect();
        let is_claimed = |it: &Parked| it.list.as_ref().is_some_and(|list| claimed.contains(&(list, &it.id)));
        self.unchecked.retain(|(_, parked)| !is_claimed(parked));
        self.last_claim = lists.entries().last().map(|entry| entry.key().name().clone());
        if !lists.has_more() {
            self.free.append(&mut self.unchecked);
        }
    }
}

fn skips_dead_letters(core: &Core) -> bool {
    core.control.settings().keys == Some(OnDeadLetter::Skip)
}

fn parked(listing: &Listing) -> impl Iterator<Item = (Stamp, Parked)> {
    listing.entries().iter().filter_map(|entry| Some((entry.stamp().clone(), Parked::decode(entry.value())?)))
}
