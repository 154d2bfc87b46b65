//! Claims items for the callers of this process.
//!
//! A claim takes two requests. The *search* reads the first lists of `ready` and `later`. The
//! *claim* moves ids from some of them into a new claim list, and reads their items. It requires
//! the lists to be unchanged, so only one worker gets each id. The loser of a conflict tries the
//! other lists of its search. A store that can choose does both in one request: see [`take`].
//!
//! If the search finds nothing, the claimer sends no more requests. It searches again when the
//! watch shows a list in `ready`, when a worker announces a delayed item, or when such an item is
//! due. Under a limit, [`throttle`](super::throttle) decides how many items a claim may take.

use std::collections::VecDeque;
use std::iter::repeat_n;
use std::time::Duration;

use super::affinity::{Affinity, HEAD_START, Sightings};
use super::candidate::{Candidate, Demand, Plan, admits, choose, plan};
use super::sort::{self, Sorter, is_backlog};
use super::take;
use super::take::Settling;
use super::throttle::{Throttle, Toll};
use super::window::Window;
use crate::defects::{Bug, planted};
use crate::engine::{Context, Output, SAMPLE, invariant};
use crate::error::{Effect, Error, ErrorKind};
use crate::names::Name;
use crate::session::LossReason;
use crate::session::commands::Restraint;
use crate::spi::{
    Capabilities, Committed, Conflict, Entry, Listing, Page, Stamp, Txn, Wanted, WatchEvent, WatchTarget,
};
use crate::time::Instant;
use crate::view::View;
use crate::work_set::collections::Collections;
use crate::work_set::lists::{Bundle, Terms, has_suspects, is_prefetched, time_of, tolerance_of};
use crate::work_set::record::Record;
use crate::work_set::state::finish::settle::{self, Settler};
use crate::work_set::state::shared::control::may_limit;
use crate::work_set::state::shared::held::{ClaimList, Held};
use crate::work_set::state::shared::txn::{millis, read_items, read_settings};
use crate::work_set::state::{
    Core, Delivery, NewClaim, Outputs, READY_WATCH, Reply, Reset, Want, pop_if, wrap,
};

/// A search reads lists of about this many items at most. Each search reads them again, while other
/// workers take them.
const WINDOW_ITEMS: usize = 12_800;
/// Beside other workers, a new caller uses the lists of the last search for this long. That saves a
/// busy worker a request. The trade-off: an urgent item can be overtaken for this long.
const SEARCH_LASTS: Duration = Duration::from_millis(50);

#[derive(Debug)]
pub(crate) struct Claimer {
    /// The callers, in the order in which they get items.
    wants: VecDeque<Want>,
    /// Whether the store has the capability `takes`.
    store_chooses: bool,
    /// Whether it also has `settles_with_takes`.
    store_combines: bool,
    /// Whether the store has the capability `remembers_names`.
    store_remembers: bool,
    search: Search,
    sorter: Sorter,
    pub(super) throttle: Throttle,
    /// The state of the settings when the last request was built. Equal values would prove nothing:
    /// while a limit is lifted for a moment, claims do not write the ledger.
    planned_with: Option<Stamp>,
    /// Whether a runner has ended since the last caller came.
    is_retired: bool,
    /// Whether the last claim had [survivors](super::super::shared::held). The next one does not prefetch.
    has_survivors: bool,
    /// Whether the process has left suspects to other nodes at the last tick.
    has_left_suspects: bool,
    is_watching_ready: bool,
    ready: View,
}

#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "only one exists at a time; a box would cost each claim")]
pub(crate) enum Step {
    /// Reads the first lists.
    Search,
    /// Takes ids from the `chosen` lists.
    Claim { plan: Plan, chosen: Vec<Candidate>, toll: Option<Toll> },
    /// Saves the ages of a rate limit that has no room.
    Save(Toll),
    /// Lets the store choose and take.
    Take,
    /// Sorts a backlog in `later`.
    Sort(sort::Step),
}

impl Step {
    /// Whether the request may create a claim list.
    pub(crate) fn is_claim(&self) -> bool {
        matches!(self, Self::Claim { .. } | Self::Take)
    }
}

/// What the claimer needs from other parts to handle a reply.
pub(crate) struct Peers<'a> {
    /// It gives back the claims that no caller gets.
    pub(crate) settler: &'a mut Settler,
    /// Whether another part is about to make items ready: those of dead workers, or the next of a key.
    pub(crate) expects_items: bool,
}

impl Claimer {
    pub(crate) fn new(collections: &Collections, capabilities: &Capabilities) -> Self {
        Self {
            wants: VecDeque::new(),
            store_chooses: capabilities.takes,
            store_combines: capabilities.takes && capabilities.settles_with_takes,
            store_remembers: capabilities.remembers_names,
            search: Search::default(),
            sorter: Sorter::default(),
            throttle: Throttle::new(collections.ledger.clone()),
            planned_with: None,
            is_retired: false,
            has_survivors: false,
            has_left_suspects: false,
            is_watching_ready: false,
            ready: View::default(),
        }
    }

    pub(crate) fn reset(&mut self, cause: Reset, core: &Core, out: &mut Outputs) {
        let Self {
            search,
            sorter,
            throttle,
            is_watching_ready,
            ready,
            // The callers keep waiting.
            wants: _,
            is_retired: _,
            // The next claim sets these.
            planned_with: _,
            has_survivors: _,
            // Each tick sets it.
            has_left_suspects: _,
            // These describe the store.
            store_chooses: _,
            store_combines: _,
            store_remembers: _,
        } = self;
        *sorter = Sorter::default();
        throttle.reset(cause, out);
        match cause {
            Reset::Collections => {
                search.discard();
                self.watch_ready(false, core, out);
            }
            Reset::Rollback => search.discard(),
            Reset::SessionDown => {
                *search = Search::default();

                *is_watching_ready = false;
                ready.reset();
            }
        }
    }

    pub(crate) fn on_settings_changed(&mut self, core: &Core, out: &mut Outputs) {
        self.search.discard();
        self.throttle.restart();
        self.throttle.unwatch(out);
        if core.control.settings().has_limit() {
            // Polls of kept items may have taken the room that these callers have asked for. An item
            // would then start later than its claim, and exceed the rate. So they ask again.
            self.answer_where(|want| want.waits && want.policy.keep > 0, nothing, out);
        }
    }

    pub(crate) fn check_invariants(&self, core: &Core) {
        invariant(!core.is_shutting_down() || self.is_empty(), "no caller waits for items during a shutdown");
        let session = &core.session;
        let is_barred = session.is_down() || session.is_on_hold() || core.restraint == Restraint::Stopped;
        invariant(
            !is_barred || self.wants.iter().take(SAMPLE).all(|want| want.waits),
            "a non-blocking claim is answered at once while the worker may claim nothing",
        );
    }

    // Callers -------------------------------------------------------------------------------------

    pub(crate) fn push(&mut self, want: Want, core: &Core, now: Instant) {
        self.wants.push_back(want);
        self.is_retired = false;
        self.throttle.restart();
        let has_company = core.workers.claimers().nth(1).is_some();
        if has_company && self.search.answered_at.is_some_and(|at| now < at + SEARCH_LASTS) {
            self.search_again();
        } else {
            self.search.discard();
        }
    }

    /// Puts a caller back whose claims did not reach it.
    pub(crate) fn push_front(&mut self, want: Want) {
        self.wants.push_front(want);
        self.throttle.restart();
        self.search_again();
    }

    pub(crate) fn cancel(&mut self, caller: u64) {
        self.wants.retain(|want| want.caller != caller);
    }

    /// Whether no caller wants items.
    pub(crate) fn is_empty(&self) -> bool {
        self.wants.is_empty()
    }

    /// Whether a caller wants items, and the search has found none.
    pub(crate) fn is_waiting(&self) -> bool {
        self.search.supply == Supply::Exhausted && !self.is_empty()
    }

    /// Notes that a runner has ended.
    pub(crate) fn retire(&mut self) {
        self.is_retired = true;
    }

    /// Whether the worker entry should say that this process claims; `None` if it may stay as it
    /// is. A claim writes the entry by itself.
    pub(crate) fn is_worker(&self, core: &Core) -> Option<bool> {
        if self.is_empty() {
            return (self.is_retired && core.held.is_empty()).then_some(false);
        }
        (self.is_waiting() || self.throttle.is_waiting()).then_some(true)
    }

    pub(crate) fn has_non_blocking(&self) -> bool {
        self.wants.iter().any(|want| !want.waits)
    }

    /// Whether a caller is non-blocking, and does not just refill.
    pub(crate) fn has_caller_that_polls(&self) -> bool {
        self.wants.iter().any(|want| !want.waits && !want.is_refill())
    }

    /// What the first callers want. They share a claim if they agree on its [`Terms`].
    pub(crate) fn demand(&self, core: &Core) -> Demand {
        let may_prefetch = self.may_prefetch(core);
        let terms_of = |want: &Want| Terms {
            max_abandons: want.policy.retry.max_abandons,
            is_prefetched: may_prefetch && want.policy.prefetch() > 0 && want.limit < core.limits.batch,
            origin: core.process.origin,
            tolerance: core.control.settings().outage_tolerance,
        };
        let terms = self.wants.front().map(terms_of).unwrap_or_default();
        let sharing = self.wants.iter().take_while(|want| terms_of(want) == terms);
        let items = sharing.map(|want| want.most(terms.is_prefetched)).fold(0_usize, usize::saturating_add);
        let most = if terms.is_prefetched { core.limits.batch } else { core.limits.items };
        let is_held_back = core.fitness.is_held_back() && self.wants.front().is_some_and(|want| want.waits);
        let most = if is_held_back { 1 } else { most };
        // A suspect must not wait for a handler.
        let is_refill = self.wants.front().is_some_and(Want::is_refill);
        Demand { items: items.min(most), terms, takes_suspect: core.admits_suspect() && !is_refill }
    }

    fn may_prefetch(&self, core: &Core) -> bool {
        // A limit counts claims, so an item that waits for a handler would distort it.
        !core.control.settings().has_limit() && !self.has_survivors && !core.fitness.is_held_back()
    }

    /// Answers the non-blocking callers while this process may claim nothing.
    pub(crate) fn answer_if_barred(&mut self, core: &Core, out: &mut Outputs) {
        if core.session.is_down() {
            let reason = "there is no session now; one is being opened, try again later";
            self.refuse_non_blocking(&core.error("claim items of", ErrorKind::Unavailable, reason), out);
        } else if let Some(until) = core.session.hold_until() {
            let reason = "the store may have lost grants and holds back new ones; try again later";
            let error = core.error("claim items of", ErrorKind::Recovering, reason).with_until(until);
            self.refuse_non_blocking(&error, out);
        } else if let Some(until) = core.lost_claims.until() {
            let reason =
                "the store may have lost claims, which last for the outage tolerance; try again later";
            let error = core.error("claim items of", ErrorKind::Recovering, reason).with_until(until);
            self.refuse_non_blocking(&error, out);
        } else if core.restraint == Restraint::Stopped {
            // The node is drained, or the work-set is paused.
            self.answer_where(|want| !want.waits, nothing, out);
        } else if !self.may_prefetch(core) {
            let refills = std::iter::from_fn(|| pop_if(&mut self.wants, Want::is_refill));
            out.extend(refills.map(|want| Output::Deliver(nothing(want))));
        }
    }

    pub(crate) fn refuse_non_blocking(&mut self, error: &Error, out: &mut Outputs) {
        self.answer_where(|want| !want.waits, |want| refusal(want, error), out);
    }

    /// Non-blocking callers wait for a part that may make items ready. Without other items, they fail with it.
    pub(crate) fn on_supplier_failed(&mut self, error: &Error, out: &mut Outputs) {
        if !self.has_candidates() {
            self.refuse_non_blocking(error, out);
        }
    }

    pub(crate) fn refuse_all(&mut self, error: &Error, out: &mut Outputs) {
        self.answer_where(|_| true, |want| refusal(want, error), out);
    }

    fn answer_where(
        &mut self,
        is_meant: impl Fn(&Want) -> bool,
        answer: impl Fn(Want) -> Delivery,
        out: &mut Outputs,
    ) {
        let meant = self.wants.iter().filter(|want| is_meant(want));
        out.extend(meant.map(|want| Output::Deliver(answer(*want))));
        self.wants.retain(|want| !is_meant(want));
    }

    // Requests ------------------------------------------------------------------------------------

    pub(crate) fn next_request(
        &mut self,
        core: &Core,
        context: &Context<'_>,
        out: &mut Outputs,
    ) -> Option<(Step, Txn)> {
        if let Some((toll, txn)) = self.throttle.save(context.now) {
            return Some((Step::Save(toll), txn));
        }
        if !self.is_ready_to_send(core) {
            return None;
        }
        if self.has_candidates() && self.throttle.waits_for_clock(core, context.now, out) {
            return None;
        }
        let (step, txn) = self.claim_or_search(core, context)?;
        // A handler that outlasts a crash of the store needs its claim afterwards.
        let is_lasting = step.is_claim() && core.control.settings().outage_tolerance.is_some();
        Some((step, if is_lasting { txn.lasting() } else { txn }))
    }

    /// Builds a take together with the queued settlements, if both are due and the store allows it.
    pub(crate) fn take_with_settlements(
        &mut self,
        settler: &mut Settler,
        core: &Core,
        context: &Context<'_>,
    ) -> Option<(settle::Step, Txn)> {
        let is_take_next =
            !self.has_candidates() && !self.sorter.has_backlog() && !core.control.settings().has_limit();
        // The first take of a worker writes its entry, and a settlement may write that too.
        if !(self.store_combines && is_take_next && core.workers.is_claimer() && self.is_ready_to_send(core))
        {
            return None;
        }
        let (step, settling) = settler.write_beside_take(core, context)?;
        self.planned_with = core.control.stamp().cloned();
        self.begin_search();
        let txn = take::request(core, self.demand(core), false, settling, context);
        Some((step, txn.expect("a worker with settlements has joined")))
    }

    fn is_ready_to_send(&self, core: &Core) -> bool {
        let has_joined = core.workers.has_joined() && core.workers.is_known() && core.control.is_known();
        let has_nothing = self.search.supply == Supply::Exhausted || self.throttle.is_waiting();
        // A caller that does not wait must not get the idea that nothing is ready.
        let is_paused = core.fitness.is_paused() && !self.has_non_blocking();
        !self.is_empty() && !has_nothing && !is_paused && core.may_claim() && has_joined
    }

    fn begin_search(&mut self) {
        self.search.supply = Supply::Unchanged;
        self.search.last_caller = self.wants.iter().map(|want| want.caller).max().unwrap_or(0);
    }

    fn claim_or_search(&mut self, core: &Core, context: &Context<'_>) -> Option<(Step, Txn)> {
        self.planned_with = core.control.stamp().cloned();
        let demand = self.demand(core);
        let allowed =
            Demand { items: demand.items.min(self.throttle.allowance(core, context.now)), ..demand };
        let chosen = self.search.choose(allowed, core);
        if !chosen.is_empty() {
            let (mut txn, plan) = plan(core.draft(context)?, &chosen, allowed);
            let toll = self.throttle.charge(&mut txn, plan.bundle.len(), core, context.now);
            let txn = read_items(
                read_settings(txn, &core.collections),
                &core.collections,
                plan.bundle.items().map(|(_, id)| id),
            );
            return Some((Step::Claim { plan, chosen, toll }, txn));
        }
        if let Some((step, txn)) = self.sorter.next_request(core, &self.search.window, context) {
            return Some((Step::Sort(step), txn));
        }
        self.begin_search();
        let may_narrow = self.store_remembers && !self.has_non_blocking();
        let now = millis(context.wall);
        self.search.window.begin_search(may_narrow, context.now);
        if core.control.settings().has_limit() {
            return Some((Step::Search, self.throttle.read(self.search.request(demand, core, now), core)));
        }
        if self.store_chooses {
            let txn = take::request(core, demand, self.sorter.has_backlog(), Settling::default(), context)?;
            return Some((Step::Take, txn));
        }
        Some((Step::Search, self.search.request(demand, core, now)))
    }

    // Replies -------------------------------------------------------------------------------------

    pub(crate) fn on_reply(
        &mut self,
        step: Step,
        reply: Reply,
        core: &mut Core,
        peers: Peers<'_>,
        context: &Context<'_>,
        out: &mut Outputs,
    ) -> Option<(Step, Txn)> {
        match (step, reply) {
            (Step::Sort(step), reply) => {
                if let Reply::Failed(error) = &reply {
                    self.refuse_non_blocking(error, out);
                }
                return wrap(self.sorter.on_reply(step, reply, core, context), Step::Sort);
            }
            (Step::Save(toll), Reply::Committed(committed)) => {
                self.throttle.on_charged(toll, &committed, context.now);
            }
            // The next search reads the ledger anyway.
            (Step::Save(_), _) => {}
            (Step::Search, Reply::Committed(committed)) => {
                self.on_searched(&committed, core, peers.expects_items, context, out);
            }
            (Step::Claim { mut plan, toll, .. }, Reply::Committed(mut committed)) => {
                let is_in_time =
                    toll.is_none_or(|toll| self.throttle.on_charged(toll, &committed, context.now));
                plan.is_beyond_limit = self.misses_limit(&mut committed, core, out) || !is_in_time;
                self.on_claimed(plan, committed, core, peers.settler, context.now, out);
            }
            (Step::Take, Reply::Committed(mut committed)) => {
                let is_beyond_limit = self.misses_limit(&mut committed, core, out);
                let plan = Plan { is_beyond_limit, ..take::followed_plan(&committed, &core.collections) };
                if !take::into_plain_claim(&mut committed, &core.collections) {
                    core.on_written(&plan.own, &committed);
                    self.on_searched(&committed, core, peers.expects_items, context, out);
                    return None;
                }
                self.sorter.after_claim();
                self.on_claimed(plan, committed, core, peers.settler, context.now, out);
            }
            (Step::Search, Reply::Conflict(_)) => core.back_off(context.now),
            (Step::Claim { chosen, .. }, Reply::Conflict(conflict)) => {
                self.on_conflict(chosen, &conflict, core, out);
            }
            (Step::Take, Reply::Conflict(conflict)) => self.on_conflict(Vec::new(), &conflict, core, out),
            (step, Reply::Failed(error)) => {
                if step.is_claim() && error.effect() == Effect::Unknown {
                    core.held.doubt_lists();
                }
                self.search.discard();
                self.throttle.restart();
                self.refuse_non_blocking(&error, out);
            }
            // The rescuer finds a claim list that such a request may have created.
            (_, Reply::Stale | Reply::SessionLost) => {}
        }
        None
    }

    /// Takes the settings out of the answer to a claim. Returns whether they have a limit that the
    /// claim was not planned with.
    fn misses_limit(&mut self, committed: &mut Committed, core: &mut Core, out: &mut Outputs) -> bool {
        if committed.reads.is_empty() {
            return false;
        }
        let settings = committed.reads.remove(0);
        let settings = settings.entries().first();
        if core.control.on_read(settings) {
            core.on_settings_changed();
            self.on_settings_changed(core, out);
        }
        if planted(Bug::NewLimitMissed) {
            return false;
        }
        settings.is_some_and(|entry| Some(entry.stamp()) != self.planned_with.as_ref() && may_limit(entry))
    }

    fn on_searched(
        &mut self,
        committed: &Committed,
        core: &Core,
        expects_items: bool,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        let [ready, later, of_throttle @ ..] = committed.reads.as_slice() else { return };
        if let [ledger, tallies] = of_throttle
            && core.control.stamp() == self.planned_with.as_ref()
        {
            self.throttle.on_read(ledger, tallies, core, context.now);
        }
        if let Some(at) = self.search.window.on_read(later, millis(context.wall)) {
            not_after(&mut self.search.next_due, at);
        }
        if self.sorter.must_sort_first(later, millis(context.wall)) {
            return;
        }
        let demand = self.demand(core);
        let skipped_before = self.search.skipped;
        self.search.on_answered(ready, later, demand, core, context);
        // Lists of suspects may have filled the page. The next search reads a longer one.
        let has_read_page = !self.store_chooses || !of_throttle.is_empty();
        let may_hide_lists = has_read_page && ready.has_more() && self.search.skipped > skipped_before;
        if self.has_candidates() {
            if !self.throttle.wait_if_full(core, context.now, out) {
                return;
            }
            self.search.discard();
        } else if may_hide_lists {
            return;
        } else if self.search.supply != Supply::Changed {
            self.search.exhaust(core, context);
            self.throttle.unwatch(out);
        }
        // The search proves nothing to a caller that came after it, or while items are expected.
        let last_caller = self.search.last_caller;
        self.answer_where(|want| !want.waits && want.caller <= last_caller && !expects_items, nothing, out);
        if self.throttle.is_waiting() && self.has_non_blocking() {
            self.throttle.restart();
        }
    }

    fn on_claimed(
        &mut self,
        plan: Plan,
        mut committed: Committed,
        core: &mut Core,
        settler: &mut Settler,
        now: Instant,
        out: &mut Outputs,
    ) {
        core.on_written(&plan.own, &committed);
        let Some((name, at)) = plan.list else { return };
        let Some(list) = committed.stamps.get_mut(at).and_then(Option::take) else { return };
        let mut items = claimed_items(&plan.bundle, committed.reads);
        self.has_survivors = items.iter().any(|(_, record)| record.is_survivor());
        core.fitness.on_claimed(&core.name, now);
        let mut usable = items.len();
        if is_prefetched(&name) {
            // A death counts against a suspect in any case, so it must not wait for a handler. It would
            // not count against a survivor, so those go back to be claimed without prefetching.
            items.sort_by_key(|(_, record)| (record.is_survivor(), !record.is_suspect()));
            usable = items.partition_point(|(_, record)| !record.is_survivor());
        }
        // If the list names an item that was removed, or belongs to another list, it is in doubt.
        let open = (items.len() == plan.bundle.len()).then_some(items.len());
        core.held.put_list(name.clone(), ClaimList { stamp: list.clone(), open });
        core.held.lose_older(items.iter().map(|(entry, _)| entry.key().name()), out);
        let mut claims = self.hold(items, &name, &list, core, now);
        let may_hand_out = !plan.is_beyond_limit && is_still_wanted(&name, core, now);
        let mut refused = claims.split_off(usable);
        if core.collections.has_keys() || core.fitness.leaves_suspects() {
            let (allowed, others): (VecDeque<_>, _) =
                claims.into_iter().partition(|new| may_start(new, core));
            claims = allowed;
            refused.extend(others);
        }
        if may_hand_out {
            self.hand_out(&mut claims, is_prefetched(&name), core, out);
        }
        settler.release(claims.into_iter().chain(refused).map(|new| (new.claim, new.id)), core, out);
        if may_hand_out && !core.workers.has_joined() {
            // The worker entry was deleted before this reply arrived.
            core.notice_deleted_entries(out);
        }
    }

    /// Records the new claims. Each gets the options of the caller that will receive it.
    fn hold(
        &self,
        items: Vec<(Entry, Record)>,
        list_name: &Name,
        list: &Stamp,
        core: &mut Core,
        now: Instant,
    ) -> VecDeque<NewClaim> {
        let is_prefetched = is_prefetched(list_name);
        let policies = self.wants.iter().flat_map(|want| repeat_n(want.policy, want.most(is_prefetched)));
        let policies = policies.chain(std::iter::repeat(core.policy));
        let mut claims = VecDeque::with_capacity(items.len());
        for ((entry, record), policy) in items.into_iter().zip(policies) {
            let held =
                Held::new(entry.stamp().named_in(&core.collections.items), core.excuse(record), list, policy);
            let new = held.for_caller(0, list, core.collections.has_keys());
            let claim = core.held.add(Held { deadline: policy.deadline.map(|span| now + span), ..held }, now);
            claims.push_back(NewClaim { claim, ..new });
        }
        claims
    }

    /// Gives claims to the callers, in their order. Some are left if a caller has stopped waiting.
    fn hand_out(
        &mut self,
        claims: &mut VecDeque<NewClaim>,
        is_prefetched: bool,
        core: &mut Core,
        out: &mut Outputs,
    ) {
        while !claims.is_empty()
            && let Some(want) = self.wants.pop_front()
        {
            let claims = Vec::from_iter(claims.drain(..want.most(is_prefetched).min(claims.len())));
            if core.control.key_limits().are_used() {
                claims.iter().for_each(|new| core.on_started(new.claim));
            }
            out.push(Output::Deliver(Delivery::Claimed { want, claims }));
        }
    }

    /// Another worker has changed some of the chosen lists, or the own worker entry is gone.
    fn on_conflict(
        &mut self,
        chosen: Vec<Candidate>,
        conflict: &Conflict,
        core: &mut Core,
        out: &mut Outputs,
    ) {
        self.throttle.restart();
        let has_changed = |stamp: &Stamp| conflict.keys.contains(stamp.key());
        for list in chosen.into_iter().rev().filter(|list| list.is_mine && !has_changed(&list.stamp)) {
            self.search.candidates.push_front(list);
        }
        if core.workers.me().is_some_and(|me| has_changed(&me.stamp)) {
            core.workers.rejoin();
            core.held.lose_all(LossReason::Removed, out);
            core.held.doubt_lists();
        }
    }

    // Waiting -------------------------------------------------------------------------------------

    /// Notes that an item may have become ready.
    pub(crate) fn search_again(&mut self) {
        self.search.supply = Supply::Changed;
    }

    /// Whether the last search has left lists to try.
    pub(crate) fn has_candidates(&self) -> bool {
        !self.search.candidates.is_empty()
    }

    pub(crate) fn next_wake(&self) -> Option<Instant> {
        if self.is_empty() {
            return None;
        }
        let timers = [self.search.next_due, self.search.head_start_ends, self.throttle.next_wake()];
        timers.into_iter().flatten().min()
    }

    /// Searches again if a timer has fired, or if the process may take the next suspect.
    pub(crate) fn tick(&mut self, core: &mut Core, now: Instant) {
        for timer in [&mut self.search.next_due, &mut self.search.head_start_ends] {
            if timer.take_if(|at| *at <= now).is_some() {
                self.search.supply = Supply::Changed;
            }
        }
        self.throttle.tick(now);
        let leaves_suspects = core.fitness.leaves_suspects();
        if core.held.end_trial(now) || (self.has_left_suspects && !leaves_suspects) {
            self.search.discard();
        }
        self.has_left_suspects = leaves_suspects;
    }

    /// Starts or stops the watch on `ready`.
    pub(crate) fn watch_ready(&mut self, is_wanted: bool, core: &Core, out: &mut Outputs) {
        if is_wanted == self.is_watching_ready {
            return;
        }
        self.is_watching_ready = is_wanted;
        self.ready.reset();
        out.push(if is_wanted {
            Output::Watch {
                watch_id: READY_WATCH,
                target: WatchTarget::Collection(core.collections.ready.clone()),
            }
        } else {
            Output::Unwatch { watch_id: READY_WATCH }
        });
    }

    pub(crate) fn is_watching_ready(&self) -> bool {
        self.is_watching_ready
    }

    pub(crate) fn on_ready_changed(&mut self, event: WatchEvent) {
        self.ready.apply(event);
    }

    /// The lists that the watch shows.
    pub(crate) fn ready_lists(&self) -> impl Iterator<Item = &Entry> {
        self.ready.entries()
    }

    /// Searches at once if the watch shows a preferred list, and soon if it shows another.
    pub(crate) fn pursue_ready_lists(&mut self, core: &Core, now: Instant) {
        let lists = self.ready.entries().map(|entry| entry.key().name());
        let mut lists = lists.filter(|list| core.admits_suspect() || !has_suspects(list)).peekable();
        if lists.peek().is_none() {
            self.search.head_start_ends = None;
            return;
        }
        let affinity = Affinity::among_claimers(&core.workers);
        if lists.any(|list| affinity.contains(list)) {
            self.search.supply = Supply::Changed;
        } else {
            not_after(&mut self.search.head_start_ends, now + HEAD_START);
        }
    }

    /// Stops waiting for the lists that others prefer, because dispatchers assign them.
    pub(crate) fn ignore_ready_lists(&mut self) {
        self.search.head_start_ends = None;
    }
}

/// The results of the last search, and the reasons for the next one.
#[derive(Debug)]
struct Search {
    supply: Supply,
    /// The lists that are still to be tried, in order.
    candidates: VecDeque<Candidate>,
    answered_at: Option<Instant>,
    /// The youngest caller at the time when the search was sent.
    last_caller: u64,
    sightings: Sightings,
    window: Window,
    /// How many lists the next search reads in addition, to get past lists of suspects.
    skipped: usize,
    /// The mean number of items in a list. At least 1.
    density: usize,
    /// When the first delayed item is due.
    next_due: Option<Instant>,
    /// When other workers have had the time to take their preferred lists.
    head_start_ends: Option<Instant>,
}

/// Whether a search may find items.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Supply {
    /// Nothing has happened since the last search was sent.
    Unchanged,
    /// An item may have become ready since then. An empty answer does not end the searching.
    Changed,
    /// The last search has found nothing, and nothing has happened since it was sent.
    Exhausted,
}

impl Default for Search {
    fn default() -> Self {
        Self {
            supply: Supply::Unchanged,
            candidates: VecDeque::new(),
            answered_at: None,
            last_caller: 0,
            sightings: Sightings::default(),
            window: Window::default(),
            skipped: 0,
            density: 1,
            next_due: None,
            head_start_ends: None,
        }
    }
}

impl Search {
    /// Drops the candidates, so that the next claim begins with a search.
    fn discard(&mut self) {
        self.candidates.clear();
        self.supply = Supply::Changed;
    }

    /// Ends the searching until something happens, or until the next time that was announced.
    fn exhaust(&mut self, core: &Core, context: &Context<'_>) {
        self.supply = Supply::Exhausted;
        let now = millis(context.wall);
        if let Some(due) = core.workers.next_announced(now) {
            not_after(&mut self.next_due, context.now + Duration::from_millis(due - now));
        }
    }

    /// Takes the lists for the next claim from the candidates.
    fn choose(&mut self, demand: Demand, core: &Core) -> Vec<Candidate> {
        self.candidates.retain(|list| demand.takes_suspect || !list.has_suspects());
        let chosen = choose(&mut self.candidates, demand.items, core.limits);
        // By the next claim, other workers will have taken their preferred lists.
        self.candidates.retain(|list| list.is_mine);
        chosen
    }

    /// Reads enough lists for each worker to find some that it prefers.
    fn request(&self, demand: Demand, core: &Core, now: u64) -> Txn {
        let factor = match core.workers.claimers().count() {
            0 | 1 => 2,
            several => 3 * several,
        };
        let enough = 2 + demand.items.div_ceil(self.density).saturating_mul(factor);
        let lists = enough.min(WINDOW_ITEMS / self.density).max(2);
        Txn::new().read_back(core.collections.ready.clone(), Page::by_name(lists + self.skipped)).read_back(
            core.collections.later.clone(),
            self.window.page(None, lists.max(Wanted::LATER_LISTS), now),
        )
    }

    fn on_answered(
        &mut self,
        ready: &Listing,
        later: &Listing,
        demand: Demand,
        core: &Core,
        context: &Context<'_>,
    ) {
        let now = millis(context.wall);
        let times = later.entries().iter().filter_map(|entry| time_of(entry.key().name()));
        if let Some(due) = times.filter(|due| *due > now).min() {
            not_after(&mut self.next_due, context.now + Duration::from_millis(due - now));
        }
        let affinity = Affinity::among_claimers(&core.workers);
        let mut lists = self.merge(ready, later, &affinity, demand.takes_suspect, now);
        self.sightings.adopt(&mut lists);
        self.candidates = affinity.order(lists, demand.items).into();
        self.answered_at = Some(context.now);
    }

    /// Returns the lists of both pages that this process may take now.
    fn merge(
        &mut self,
        ready: &Listing,
        later: &Listing,
        affinity: &Affinity,
        mut takes_suspect: bool,
        now: u64,
    ) -> Vec<Candidate> {
        let mut lists: Vec<_> =
            ready.entries().iter().map(|entry| affinity.mark(Candidate::ready(entry))).collect();
        let due = later.entries().iter().map(|entry| affinity.mark(Candidate::later(entry)));
        let due: Vec<_> = due.filter(|list| list.is_due(now)).collect();
        // Unread lists behind one page may rank before the end of the other page.
        let end_of_ready = if ready.has_more() { lists.last() } else { None };
        let end_of_due = if is_backlog(later, now) { due.last() } else { None };
        let end = [end_of_ready, end_of_due].into_iter().flatten().map(Candidate::rank).min();
        lists.retain(|list| admits(list, &mut takes_suspect));
        self.skipped = (2 * (ready.entries().len() - lists.len())).min(Page::MAX_LIMIT);
        if !lists.is_empty() {
            self.density = (lists.iter().map(Candidate::offers).sum::<usize>() / lists.len()).max(1);
        }
        lists.extend(due);
        lists.retain(|list| end.is_none_or(|end| list.rank() <= end));
        lists
    }
}

/// Whether the claims of the new `list` may begin, after what the process has learned since its request.
fn is_still_wanted(list: &Name, core: &mut Core, now: Instant) -> bool {
    core.expire_timers(now);
    // After a rollback, an earlier holder may still work on the items.
    let is_on_hold = core.session.is_on_hold() || core.lost_claims.until().is_some();
    // The wait after a later rollback would follow the settings, and be too short for these claims.
    let is_too_tolerant = tolerance_of(list) > core.control.settings().outage_tolerance;
    // An operator may have drained the node, or paused the work-set.
    !is_on_hold && !is_too_tolerant && core.restraint != Restraint::Stopped
}

/// Whether this process may start the item of a new claim.
fn may_start(new: &NewClaim, core: &Core) -> bool {
    core.held.get(new.claim).is_some_and(|Held { record, .. }| {
        core.is_within_key_limit(record) && !(record.is_suspect() && core.fitness.leaves_suspects())
    })
}

/// The items of `bundle` that exist and still belong to the list that their id was taken from.
fn claimed_items(bundle: &Bundle, reads: Vec<Listing>) -> Vec<(Entry, Record)> {
    let mut entries = reads.into_iter().flat_map(Listing::into_entries).peekable();
    let mut items = Vec::with_capacity(bundle.len());
    for (list, id) in bundle.items() {
        if let Some(entry) = entries.next_if(|entry| entry.key().name() == id)
            && let Some(record) = Record::of_list(list, &entry)
        {
            items.push((entry, record.claimed()));
        }
    }
    items
}

/// Sets `timer` to `at`, unless it fires earlier.
fn not_after(timer: &mut Option<Instant>, at: Instant) {
    *timer = Some(timer.map_or(at, |before| before.min(at)));
}

fn nothing(want: Want) -> Delivery {
    Delivery::Claimed { want, claims: Vec::new() }
}

fn refusal(want: Want, error: &Error) -> Delivery {
    Delivery::Refused { caller: want.caller, error: error.duplicate() }
}
