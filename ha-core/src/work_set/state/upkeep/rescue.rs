//! Takes back the items of dead workers.
//!
//! A *round* begins with each session, and whenever a worker may have left. It pages through the
//! claim lists, whose names begin with that of their worker. So it skips all lists of a living
//! worker at once. For a list of a dead worker it reads the items, and opens them in a new list.
//!
//! That commit requires the worker's entry to be absent, and the list and its items to be
//! unchanged. A worker's name is never used again, so a living worker never loses a claim this way.
//! The round ends by adding the tallies of dead workers to the own one, under the same guard.
//!
//! A rescue counts as a death, unless the worker is known to have
//! [outlived](super::super::shared::outlived) its session. It also records the
//! [crash](super::super::shared::crashes). A list with an outage tolerance has to [wait](super::vigil) first.
//! Meanwhile the rescuer reports its claims to the [keys](super::super::keyed), because its worker may not
//! have done so.
//!
//! The rescuer also reads the own claim lists that are [in doubt](super::super::shared::held). It
//! gives back the items in them that this process does not use, without counting an abandoned claim.

use std::collections::{BTreeSet, VecDeque};

use super::vigil::{Advice, Vigil};
use crate::defects::{Bug, planted};
use crate::engine::Context;
use crate::names::Name;
use crate::session::LossReason;
use crate::spi::{Committed, Conflict, Entry, Listing, Order, Page, Stamp, Txn};
use crate::time::Instant;
use crate::work_set::history::{AttemptEnd, OUTAGE, Occasion};
use crate::work_set::lists::{
    Bundle, Terms, behind, is_prefetched, max_abandons_of, origin_of, tolerance_of, worker_of,
};
use crate::work_set::record::{Counted, Record, Stage, Tally};
use crate::work_set::state::claim::affinity::Affinity;
use crate::work_set::state::claim::claimer::Claimer;
use crate::work_set::state::shared::crashes::{Crash, short_hash};
use crate::work_set::state::shared::held::{ClaimList, Holdings};
use crate::work_set::state::shared::txn::{Draft, Items, Position, found_items, millis, read_items};
use crate::work_set::state::shared::workers::{OwnWrites, session_of};
use crate::work_set::state::{Core, Outputs, Reply};

/// The number of claim lists in a page.
const LISTS: usize = 8;
/// The number of tallies in a page.
const TALLIES: usize = 16;
/// The stored reason of an item that has lost too many workers.
const DIED: &str = "the workers that had it died";

#[derive(Debug, Default)]
pub(crate) struct Rescuer {
    pub(super) vigil: Vigil,
    /// Whether the record of a crash has kept the last rescue from being applied.
    skips_crash: bool,
    /// The number of the round. A page from an earlier round must not move the cursor.
    round: u64,
    phase: Phase,
    /// The last name that this phase has read.
    cursor: Option<Name>,
    /// The lists that are to be taken back.
    found: VecDeque<Found>,
    /// Whether this phase has left a list to another worker, or could not finish one.
    is_incomplete: bool,
    /// Whether the round includes the own claim lists.
    includes_own: bool,
    /// The kept list in doubt, if the round reads only that one.
    only: Option<Name>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    /// No worker has left since the last round.
    #[default]
    Rest,
    /// Takes back the preferred lists, so that the survivors do not all want the same list.
    Preferred,
    /// Takes back all lists that are still there. It repeats until it is complete.
    All,
    /// Takes over the tallies.
    Tallies,
}

/// A claim list of a dead worker, or an own one that is in doubt.
#[derive(Debug)]
struct Found {
    stamp: Stamp,
    /// The worker that holds its claims.
    worker: Name,
    bundle: Bundle,
    /// How many of its claims this round has reported to their keys.
    reported: usize,
}

#[derive(Debug)]
pub(crate) struct Step {
    round: u64,
    action: Action,
}

#[derive(Debug)]
enum Action {
    /// Reads a page of claim lists.
    ReadLists,
    /// Confirms that the worker of this list is absent, so that the wait for it can begin.
    Probe(Found),
    /// Reads further items of this list, which has to wait, to report their claims.
    ReadWaiting(Found),
    /// Reads as many items of this list as fit into a request.
    ReadItems(Found),
    /// Opens the items in a new list, and shortens or deletes the claim list of `worker`.
    TakeBack {
        own: OwnWrites,
        worker: Name,
        /// An own list that is then no longer in doubt, and the index of its operation.
        cleared: Option<(Name, usize)>,
    },
    /// Reads a page of tallies.
    ReadTallies,
    /// Adds tallies to the own one, and deletes them.
    InheritTallies(OwnWrites),
}

impl Rescuer {
    // Rounds --------------------------------------------------------------------------------------

    /// Begins a new round.
    pub(crate) fn restart(&mut self) {
        self.round += 1;
        self.begin_phase(Phase::Preferred, self.includes_own);
    }

    fn begin_phase(&mut self, phase: Phase, includes_own: bool) {
        let vigil = std::mem::take(&mut self.vigil);
        *self = Self {
            vigil,
            skips_crash: self.skips_crash,
            round: self.round,
            phase,
            includes_own,
            ..Self::default()
        };
    }

    /// Drops the round. The workers that it has found absent stay so.
    pub(crate) fn stop(&mut self) {
        *self = Self { vigil: std::mem::take(&mut self.vigil), ..Self::default() };
    }

    /// Begins a new round if an own claim list has come into doubt.
    pub(crate) fn notice_doubts(&mut self, held: &mut Holdings) {
        if held.take_new_doubts() {
            self.includes_own = true;
            self.restart();
        }
    }

    /// Begins a new round, because a worker has left or may have.
    pub(crate) fn on_departure(&mut self) {
        if !planted(Bug::DeadWorkersKept) {
            self.restart();
        }
    }

    /// Begins a round that reads only this own list.
    fn restart_for(&mut self, list: Name) {
        self.round += 1;
        self.begin_phase(Phase::All, true);
        self.only = Some(list);
    }

    /// Whether the round may still give back items of this process.
    pub(crate) fn includes_own(&self) -> bool {
        self.includes_own
    }

    /// Whether the round may still make items ready.
    pub(crate) fn may_find_claims(&self) -> bool {
        matches!(self.phase, Phase::Preferred | Phase::All)
    }

    fn next_phase(&mut self, claimer: &mut Claimer) {
        if let Some(list) = self.only.take() {
            if self.is_incomplete {
                self.restart_for(list);
            } else {
                self.begin_phase(Phase::Rest, false);
            }
            // Non-blocking callers have waited for this.
            return claimer.search_again();
        }
        let phase = match self.phase {
            Phase::Preferred | Phase::All if self.is_incomplete => Phase::All,
            Phase::Preferred | Phase::All => {
                // Non-blocking callers have waited for this.
                claimer.search_again();
                self.vigil.prune();
                self.skips_crash = false;
                Phase::Tallies
            }
            Phase::Rest | Phase::Tallies => Phase::Rest,
        };
        self.begin_phase(phase, self.includes_own && phase == Phase::All);
    }

    // Requests and replies ------------------------------------------------------------------------

    /// A worker that `waits` leaves the lists of others alone, unless it has to read its own.
    pub(crate) fn next_request(&mut self, core: &mut Core, waits: bool, now: Instant) -> Option<(Step, Txn)> {
        let has_joined = core.workers.has_joined() && core.workers.is_known();
        if self.phase == Phase::Rest
            && let Some(list) = core.held.pop_doubted()
        {
            self.restart_for(list);
        }
        let has_own = self.includes_own || !core.held.doubted().is_empty();
        if self.phase == Phase::Rest || !has_joined || (waits && !has_own) {
            return None;
        }
        while let Some(found) = self.found.pop_front() {
            match found.advice(&mut self.vigil, core, now) {
                Advice::Wait if found.has_unreported(core) => {
                    let ids = found.unreported(core).map(|(_, id)| id);
                    let txn = read_items(Txn::new(), &core.collections, ids);
                    return Some((self.step(Action::ReadWaiting(found)), txn));
                }
                Advice::Wait => {}
                Advice::Probe => {
                    let txn = Vigil::probe(&found.worker, core);
                    return Some((self.step(Action::Probe(found)), txn));
                }
                Advice::Rescue => {
                    let txn = found.read_items(core);
                    return Some((self.step(Action::ReadItems(found)), txn));
                }
            }
        }
        let collections = &core.collections;
        let page = |limit| Page::new(Order::Name { after: self.cursor.clone() }, limit);
        let (action, txn) = if self.phase == Phase::Tallies {
            (Action::ReadTallies, Txn::new().read_back(collections.tallies.clone(), page(TALLIES)))
        } else {
            let page = self.only.clone().map_or_else(|| page(LISTS), Page::only);
            (Action::ReadLists, Txn::new().read_back(collections.claims.clone(), page))
        };
        Some((self.step(action), txn))
    }

    fn step(&self, action: Action) -> Step {
        Step { round: self.round, action }
    }

    pub(crate) fn on_reply(
        &mut self,
        step: Step,
        reply: Reply,
        core: &mut Core,
        claimer: &mut Claimer,
        context: &Context<'_>,
        out: &mut Outputs,
    ) -> Option<(Step, Txn)> {
        match reply {
            Reply::Committed(committed) => {
                return self.on_committed(step, committed, core, claimer, context, out);
            }
            Reply::Conflict(conflict) if step.round == self.round => {
                self.on_conflict(step.action, &conflict, core, claimer);
            }
            Reply::Failed(error) => {
                self.skips_crash |= error.is_store_full();
                self.restart();
                claimer.on_supplier_failed(&error, out);
            }
            Reply::Conflict(_) | Reply::Stale | Reply::SessionLost => {}
        }
        None
    }

    fn on_committed(
        &mut self,
        Step { round, action }: Step,
        committed: Committed,
        core: &mut Core,
        claimer: &mut Claimer,
        context: &Context<'_>,
        out: &mut Outputs,
    ) -> Option<(Step, Txn)> {
        match action {
            Action::ReadLists | Action::ReadWaiting(_) | Action::ReadTallies if round != self.round => {}
            Action::ReadLists => {
                if let Some(lists) = committed.reads.first() {
                    self.on_lists_read(lists, core, claimer);
                }
            }
            Action::Probe(found) => {
                self.vigil.on_probed(found.worker.clone(), &committed, core, context.now);
                if round == self.round {
                    self.found.push_front(found);
                }
            }
            Action::ReadWaiting(mut found) => {
                found.report(&found_items(committed), core);
                self.found.push_front(found);
            }
            Action::ReadItems(found) => {
                let items = found_items(committed);
                // Without their list, these claims would end as removed.
                core.held.lose_cancelled(&items, out);
                return self.take_back(found, &items, round, core, context);
            }
            Action::TakeBack { own, cleared, .. } => {
                core.on_written(&own, &committed);
                if let Some((list, at)) = cleared {
                    match committed.stamps.get(at).cloned().flatten() {
                        Some(stamp) => self.clear_doubt(round, list, stamp, &mut core.held),
                        // The list was deleted, because other processes have ended all of its
                        // claims.
                        None => core.held.lose_list(&list, LossReason::Removed, out),
                    }
                }
                // An interrupted turn may have waited for that.
                core.turns.request_sweep();
                claimer.search_again();
            }
            Action::ReadTallies => {
                return self.inherit_tallies(committed.reads.first()?, core, claimer, context);
            }
            Action::InheritTallies(own) => core.on_written(&own, &committed),
        }
        None
    }

    /// Another worker was faster, or the worker that seemed dead exists.
    fn on_conflict(&mut self, action: Action, conflict: &Conflict, core: &Core, claimer: &mut Claimer) {
        match action {
            Action::TakeBack { worker, .. } | Action::Probe(Found { worker, .. })
                if conflict.keys.contains(&core.collections.workers.key(worker.clone())) =>
            {
                self.found.retain(|found| found.worker != worker);
                // The lists of an heir have the name of another worker.
                if self.cursor.as_ref().and_then(worker_of).is_some_and(|last| last == worker) {
                    self.cursor = Some(behind(&worker));
                }
            }
            Action::TakeBack { .. } => {
                self.is_incomplete = true;
                self.skips_crash |= conflict.keys.contains(&core.collections.crashes);
            }
            Action::InheritTallies(_) => self.next_phase(claimer),
            Action::Probe(_) => self.is_incomplete = true,
            Action::ReadLists | Action::ReadWaiting(_) | Action::ReadItems(_) | Action::ReadTallies => {}
        }
    }

    // Claim lists ---------------------------------------------------------------------------------

    /// Notes the lists of a page that are to be taken back.
    fn on_lists_read(&mut self, lists: &Listing, core: &Core, claimer: &mut Claimer) {
        if self.only.is_some() && self.cursor.is_some() {
            return self.next_phase(claimer);
        }
        for entry in lists.entries() {
            let name = entry.key().name();
            self.cursor = Some(name.clone());
            let Some(worker) = worker_of(name) else { continue };
            if self.is_skipped(&worker, core) {
                // The next page begins behind all lists of this worker.
                self.cursor = Some(behind(&worker));
                return;
            }
            self.consider(entry, worker, core);
        }
        if !lists.has_more() && self.found.is_empty() {
            self.next_phase(claimer);
        }
    }

    /// Notes a list that `worker` has created, unless it is in good hands.
    fn consider(&mut self, entry: &Entry, worker: Name, core: &Core) {
        let name = entry.key().name();
        if core.held.list(name).is_some_and(|list| list.open.is_some()) || core.former_lists.contains(name) {
            return;
        }
        let bundle = Bundle::decode(entry.value()).unwrap_or_default();
        let worker = bundle.heir.clone().unwrap_or(worker);
        let is_own = core.is_own_name(&worker);
        if self.is_skipped(&worker, core) {
            return;
        }
        if self.phase == Phase::Preferred && !is_own && !Affinity::among_all(&core.workers).contains(name) {
            self.is_incomplete = true;
            return;
        }
        self.found.push_back(Found { stamp: entry.stamp().clone(), worker, bundle, reported: 0 });
    }

    fn is_skipped(&self, worker: &Name, core: &Core) -> bool {
        if core.is_own_name(worker) { !self.includes_own } else { core.workers.contains(worker) }
    }

    /// Builds the write that takes back a list whose `items` were read in `round`.
    fn take_back(
        &mut self,
        found: Found,
        items: &Items,
        round: u64,
        core: &mut Core,
        context: &Context<'_>,
    ) -> Option<(Step, Txn)> {
        let mut draft = core.draft(context)?;
        let name = found.stamp.key().name().clone();
        let is_own = core.is_own_name(&found.worker);
        let (rest, is_whole) = found.reopen_items(items, &mut draft, core, millis(context.wall));
        let clears_doubt = is_own && is_whole;
        if rest.len() == found.bundle.len() && rest.len() > 0 {
            // The list stays as it is.
            if clears_doubt {
                self.clear_doubt(round, name, found.stamp, &mut core.held);
            }
            return None;
        }
        self.is_incomplete |= !is_whole;
        let at = draft.shorten(&found.stamp, rest.encode_unless_empty());
        if !is_own {
            require_dead(&mut draft, &found.worker, core);
            if !self.skips_crash {
                found.record_crash(items, &mut draft, core, millis(context.wall));
            }
        }
        let (txn, own) = draft.finish();
        let cleared = clears_doubt.then_some((name, at));
        // A later round may have begun, whose cursor a conflict must not move.
        Some((Step { round, action: Action::TakeBack { own, worker: found.worker, cleared } }, txn))
    }

    /// Records that an own list names exactly the claims that this process holds. The proof is
    /// from `round`, and does not count once a new round has begun or is due.
    fn clear_doubt(&self, round: u64, list: Name, stamp: Stamp, held: &mut Holdings) {
        if round == self.round && !held.doubted().contains(&list) {
            let open = Some(held.open_in(&list));
            held.put_list(list, ClaimList { stamp, open });
        }
    }

    // Tallies -------------------------------------------------------------------------------------

    /// Takes over the tallies of dead workers, so that only living workers have one.
    fn inherit_tallies(
        &mut self,
        tallies: &Listing,
        core: &Core,
        claimer: &mut Claimer,
        context: &Context<'_>,
    ) -> Option<(Step, Txn)> {
        let mut draft = core.draft(context)?;
        for entry in tallies.entries() {
            let name = entry.key().name();
            let is_alive = core.workers.own_name() == Some(name)
                || core.workers.contains(name)
                || core.is_own_name(name);
            if is_alive || draft.steps_left() < 4 {
                continue;
            }
            draft.delete(entry.stamp());
            draft.require_absent(core.collections.workers.key(name.clone()));
            draft.inherit(Tally::decode(entry.value()).unwrap_or_default());
        }
        self.cursor = tallies.entries().last().map(|entry| entry.key().name().clone());
        if !tallies.has_more() {
            self.next_phase(claimer);
        }
        if draft.is_empty() {
            return None;
        }
        let (txn, own) = draft.finish();
        Some((self.step(Action::InheritTallies(own)), txn))
    }
}

impl Found {
    fn advice(&self, vigil: &mut Vigil, core: &Core, now: Instant) -> Advice {
        match tolerance_of(self.stamp.key().name()) {
            Some(tolerance) if !self.bundle.has_left && !core.is_own_name(&self.worker) => {
                vigil.advise(&self.worker, tolerance, core, now)
            }
            _ => Advice::Rescue,
        }
    }

    /// Only keys with limits wait for such reports.
    fn has_unreported(&self, core: &Core) -> bool {
        core.control.key_limits().are_used() && self.reported < self.bundle.len()
    }

    /// The next claims to report, as many as one request can read.
    fn unreported<'a>(&'a self, core: &Core) -> impl Iterator<Item = (&'a Name, &'a Name)> + use<'a> {
        self.bundle.items().skip(self.reported).take(core.limits.items)
    }

    /// Lets the next items of each key get their turns, as the worker would have done.
    fn report(&mut self, items: &Items, core: &mut Core) {
        for (list, id) in self.unreported(core) {
            if let Some((_, record)) = items.get(id)
                && record.is_open_in(list)
                && core.is_within_key_limit(record)
            {
                core.turns.on_started(id, record, self.stamp.created().as_u64(), core.control.key_limits());
            }
        }
        self.reported += core.limits.items;
    }

    fn read_items(&self, core: &Core) -> Txn {
        match self.bundle.len().min(core.limits.items) {
            // An empty list has no items to read, but the reply leads to its deletion.
            0 => Txn::new().read_back(core.collections.claims.clone(), Page::by_name(1)),
            count => {
                read_items(Txn::new(), &core.collections, self.bundle.items().take(count).map(|(_, id)| id))
            }
        }
    }

    /// Counts the death of the worker against its node, if it has died with some of the `items`.
    fn record_crash(&self, items: &Items, draft: &mut Draft<'_>, core: &Core, now: u64) {
        let mut ids = self.bundle.items();
        let claimed =
            ids.find(|(list, id)| items.get(*id).is_some_and(|(_, record)| record.is_open_in(list)));
        if let Some((_, id)) = claimed
            && let Some(origin) = origin_of(self.stamp.key().name())
            && let Some(session) = session_of(&self.worker)
            && core.control.is_known()
            && !self.bundle.has_left
            && !core.has_outlived(session)
        {
            let crash =
                Crash { origin, session: Name::internal(session), item: short_hash(id.as_str()), at: now };
            let entry = core.control.get(&core.collections.crashes);
            if let Some(value) = crash.added_to(entry, core.limits.value_bytes) {
                draft.put(&core.collections.crashes, entry.map(Entry::stamp), value);
            }
        }
    }

    /// Adds the list's items to `draft`, except those that this process holds.
    ///
    /// Returns the ids that stay in the list, and whether all items were read and have fitted.
    fn reopen_items(&self, items: &Items, draft: &mut Draft<'_>, core: &Core, now: u64) -> (Bundle, bool) {
        let name = self.stamp.key().name();
        let held: BTreeSet<&Name> = core.held.in_list(name).map(|held| &held.id).collect();
        let in_use: BTreeSet<&Name> = core.held.in_use(name).collect();
        // The dead worker's option applies. Earlier releases do not store it.
        let terms = (!core.is_own_name(&self.worker)).then(|| Terms {
            max_abandons: max_abandons_of(name).unwrap_or(core.policy.retry.max_abandons),
            is_prefetched: is_prefetched(name) && !planted(Bug::PrefetchCounted),
            ..Terms::default()
        });
        let occasion = Occasion { node: None, session: session_of(&self.worker).unwrap_or_default(), now };
        let is_outage = core.has_outlived(occasion.session);
        let reopen = |record: &Record| reopened(&core.excuse(record.clone()), terms, is_outage, occasion);
        let mut rest = self.bundle.emptied();
        let mut is_whole = true;
        for (at, (list, id)) in self.bundle.items().enumerate() {
            let item = items.get(id);
            let claimed = item.filter(|(_, record)| record.is_open_in(list));
            if (claimed.is_some() && held.contains(id)) || in_use.contains(id) {
                rest.add(list, id);
                continue;
            }
            let change = claimed.map(|(stamp, record)| (stamp, reopen(record)));
            let was_read = at < core.limits.items;
            match change {
                Some((stamp, (record, position))) if was_read && draft.fits(&record, position, 1) => {
                    draft.update_item(stamp.clone(), Counted::Claimed, &record, position);
                }
                None if was_read && draft.steps_left() > 1 => {
                    draft.skip_item(id, item.map(|(stamp, _)| stamp))
                }
                _ => {
                    rest.add(list, id);
                    is_whole = false;
                }
            }
        }
        (rest, is_whole)
    }
}

/// Returns a claimed item as it is after its rescue. `terms` is `None` if its session lives.
/// [`held`](super::super::shared::held) explains suspects.
fn reopened(
    record: &Record,
    terms: Option<Terms>,
    is_outage: bool,
    occasion: Occasion<'_>,
) -> (Record, Position) {
    let open = Record { stage: Stage::Open { due: 0 }, ..record.clone() };
    let Some(Terms { max_abandons, is_prefetched, .. }) = terms else {
        return (open.claimed(), Position::after_release(record, occasion.now));
    };
    if is_prefetched && !record.is_suspect() {
        // It may never have begun, so nothing counts. If it has killed the worker, it is counted
        // from its next attempt on. Only a worker of an earlier release holds a survivor ahead.
        return (
            open,
            if record.is_survivor() { Position::Suspect } else { Position::Survivor(occasion.now) },
        );
    }
    if is_outage {
        let noted = open.claimed().noting(occasion, AttemptEnd::Outage, OUTAGE);
        return (noted, Position::after_release(record, occasion.now));
    }
    let noted = open.claimed().noting(occasion, AttemptEnd::Abandoned, "the worker died");
    let abandoned = noted.abandoned(max_abandons, occasion.now, DIED);
    if abandoned.abandons >= max_abandons / 2 {
        return (abandoned, Position::Suspect);
    }
    (abandoned, Position::after_release(record, occasion.now))
}

/// The view of the workers may lag, so the store has to confirm that `worker` is dead.
fn require_dead(draft: &mut Draft<'_>, worker: &Name, core: &Core) {
    if planted(Bug::TakenFromTheLiving) {
        return;
    }
    draft.require_absent(core.collections.workers.key(worker.clone()));
}
