//! Claiming: looks what is ready, and takes it. Or leaves the choice to the store, where that can choose.
//!
//! Several workers look at the same lists. Each begins with its own share of them, by a hash of their names, so that they seldom want the same; which one gets an item is
//! decided by the store.

use std::collections::VecDeque;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::candidate::{Candidate, Choosing, Demand, Picked, admits, choose, pick};
use super::sort::{Backlog, is_backlog};
use super::txn::{Draft, Sent, millis};
use super::{Asked, Attempts, Delivery, Held, Outputs, State, Taken, Want, answered};
use crate::engine::{Context, Output};
use crate::error::{Error, ErrorKind};
use crate::names::Name;
use crate::runtime::Instant;
use crate::session::commands::Restraint;
use crate::spi::{
    Change, Committed, Conflict, Entry, Key, Listing, Operation, Page, Take, Txn, Wanted, WatchEvent,
};
use crate::view::View;
use crate::work_set::lists::{Bundle, time_of};
use crate::work_set::options::Policy;
use crate::work_set::record::{Record, Tally, Worker};
use crate::work_set::state::settle::OwnList;
use crate::work_set::state::shares::{Shares, Sightings};

/// How many items the lists have that are looked at together, at most, about: they are read again and again while others take them.
const WINDOW_ITEMS: usize = 12_800;
/// Beside other workers, a new claim goes on with what a look has shown for so long. That saves
/// busy workers a request. The trade-off: an urgent item can be overtaken for so long.
const LOOK_LASTS: Duration = Duration::from_millis(50);

/// What this process knows of what is ready.
#[derive(Debug)]
pub(super) struct Hunt {
    candidates: VecDeque<Candidate>,
    /// When the look was answered that showed them.
    looked_at: Option<Instant>,
    sightings: Sightings,
    /// How many lists of suspects the last look passed over: the next one reads so many more.
    skipped: usize,
    pub(super) backlog: Option<Backlog>,
    /// How many items a list has, about.
    density: usize,
    /// There was nothing when it looked last, and nothing has changed since.
    pub(super) idle: bool,
    stirred: bool,
    pub(super) watching: bool,
    pub(super) seen: View,
    /// When something is due that was put off.
    wake_at: Option<Instant>,
    /// When others have had the time to take what is in their shares.
    courtesy: Option<Instant>,
    /// The latest caller that there was when it was looked last.
    asked_for: u64,
}

impl Default for Hunt {
    fn default() -> Self {
        Self {
            candidates: VecDeque::new(),
            looked_at: None,
            sightings: Sightings::default(),
            skipped: 0,
            backlog: None,
            density: 1,
            idle: false,
            stirred: false,
            watching: false,
            seen: View::default(),
            wake_at: None,
            courtesy: None,
            asked_for: 0,
        }
    }
}

impl Hunt {
    /// Something may have become ready.
    pub(super) fn stir(&mut self) {
        self.idle = false;
        self.stirred = true;
    }

    /// A caller wants items.
    pub(super) fn begin(&mut self, has_company: bool, now: Instant) {
        if has_company && self.looked_at.is_some_and(|at| now < at + LOOK_LASTS) {
            self.stir();
        } else {
            self.forget();
        }
    }

    /// Whether a look has shown lists that are still to be tried.
    pub(super) fn has_candidates(&self) -> bool {
        !self.candidates.is_empty()
    }

    pub(super) fn forget(&mut self) {
        self.candidates.clear();
        self.stir();
    }

    pub(super) fn next_wake(&self) -> Option<Instant> {
        [self.wake_at, self.courtesy].into_iter().flatten().min()
    }

    /// Looks at the time that has come.
    pub(super) fn tick(&mut self, now: Instant) {
        let has_come = |at: &mut Option<Instant>| at.take_if(|at| *at <= now).is_some();
        if has_come(&mut self.wake_at) | has_come(&mut self.courtesy) {
            self.stir();
        }
    }

    /// Leaves what there is to others until then; `None` once there is nothing.
    pub(super) fn leave_until(&mut self, until: Option<Instant>) {
        self.courtesy = until.map(|until| self.courtesy.map_or(until, |before| before.min(until)));
    }

    pub(super) fn wake_by(&mut self, at: Instant) {
        self.wake_at = Some(self.wake_at.map_or(at, |before| before.min(at)));
    }
}

/// Whether something was put off since `before`, or may have been: then it is looked when it is due.
///
/// A time that has passed by now says so like any other. So does another one in place of it, and a worker that is gone: what it said last may not have been seen.
pub(super) fn is_put_off(before: &View, event: &WatchEvent) -> bool {
    let due = |entry: &Entry| Worker::decode(entry.value()).map_or(0, |worker| worker.due);
    let says_more = |entry: &Entry| {
        let known = before.get(entry.key()).filter(|known| known.created() == entry.created());
        due(entry) != known.map_or(0, due)
    };
    match event {
        WatchEvent::Snapshot { entries, .. } => {
            let left = |known: &Entry| !entries.iter().any(|entry| entry.stamp().key() == known.key());
            entries.iter().any(says_more) || before.entries().any(left)
        }
        WatchEvent::Changed { changes, .. } => changes.iter().any(|change| match change {
            Change::Put(entry) => says_more(entry),
            Change::Removed(_) => true,
            Change::Touched(_) => false,
        }),
        WatchEvent::Interrupted | WatchEvent::Discontinuity(_) => false,
    }
}

/// Items that are being taken.
#[derive(Debug, Default)]
pub(super) struct Taking {
    sent: Sent,
    bundle: Bundle,
    /// The list that names them from then on, and which operation creates it.
    list: Option<(Name, usize)>,
    pub(super) chosen: Vec<Candidate>,
}

impl State {
    /// Does the next thing on the way to what callers want.
    pub(super) fn hunt(&mut self, context: &Context<'_>, out: &mut Outputs) -> bool {
        if self.wants.is_empty() || self.hunt.idle || self.hold_until.is_some() || !self.workers.is_known() {
            return false;
        }
        if self.me.is_none() || self.restraint != Restraint::Free || self.is_asleep() {
            return false;
        }
        let demand = self.demand();
        self.hunt.candidates.retain(|list| demand.takes_suspect || !list.has_suspects());
        let chosen = choose(&mut self.hunt.candidates, demand.items, self.limits);
        // By the next time somebody has taken what is in the share of others.
        self.hunt.candidates.retain(|candidate| candidate.mine);
        if chosen.is_empty() {
            if self.sort(context, out) {
                return true;
            }
            self.hunt.stirred = false;
            self.hunt.asked_for = self.wants.iter().map(|want| want.caller).max().unwrap_or(0);
            if self.takes {
                return self.leave_it_to_the_store(context, out);
            }
            let txn = Txn::new()
                .read_back(self.keys.ready.clone(), Page::by_name(self.window() + self.hunt.skipped))
                .read_back(self.keys.later.clone(), Page::by_name(self.window().max(Wanted::LATER_LISTS)));
            self.ask(Asked::Look, txn, out);
            return true;
        }
        let Some(me) = &self.me else { return false };
        let draft = Draft::new(&self.keys, me, self.limits, context);
        let Picked { txn, sent, bundle, list } = pick(draft, &chosen, demand);
        let txn = self.reading_items(txn, bundle.items().map(|(_, id)| id));
        self.ask(Asked::Take(Taking { sent, bundle, list, chosen }), txn, out);
        true
    }

    /// Has the store choose. What is there is read back: if nothing was taken, it says when something will be.
    fn leave_it_to_the_store(&mut self, context: &Context<'_>, out: &mut Outputs) -> bool {
        let Some(me) = &self.me else { return false };
        let (now, number) = (millis(context), context.numbers.fetch_add(1, Ordering::Relaxed));
        let is_sorted = self.hunt.backlog.is_some();
        let choosing = Choosing::new(&self.keys, me, self.limits, self.demand(), is_sorted, (now, number));
        let txn = Txn::new()
            .held(me.stamp.clone())
            .take(Take::new(choosing))
            .read_back(self.keys.ready.clone(), Page::by_name(1))
            .read_back(self.keys.later.clone(), Page::by_name(1));
        self.ask(Asked::Choose, txn, out);
        true
    }

    /// How many items are taken at once, at most.
    pub(super) fn wanted(&self) -> usize {
        self.demand().items
    }

    /// What the first callers want. They share a claim if they agree on what its list says.
    fn demand(&self) -> Demand {
        let most = |want: &Want| want.policy.retry.max_abandons;
        let max_abandons = self.wants.front().map_or(0, most);
        let limits = self.wants.iter().take_while(|want| most(want) == max_abandons).map(|want| want.limit);
        let items = limits.fold(0_usize, usize::saturating_add).min(self.limits.reads);
        Demand { items, max_abandons, takes_suspect: self.trial.is_none() }
    }

    /// How many lists are looked at: enough for each worker to find its share.
    fn window(&self) -> usize {
        let lists = self.wanted().div_ceil(self.hunt.density.max(1));
        let enough = 2 + lists.saturating_mul(match self.claimers().count() {
            0 | 1 => 2,
            several => 3 * several,
        });
        enough.min(WINDOW_ITEMS / self.hunt.density.max(1)).max(2)
    }

    pub(super) fn looked(&mut self, committed: &Committed, context: &Context<'_>, out: &mut Outputs) {
        let [ready, later] = committed.reads.as_slice() else { return };
        let now = millis(context);
        if self.meets_backlog(later, now) {
            return;
        }
        let due = later.entries().iter().filter_map(|entry| time_of(entry.key().name()));
        if let Some(due) = due.filter(|due| *due > now).min() {
            self.hunt.wake_by(context.now + Duration::from_millis(due - now));
        }
        let (shares, skipped_before) = (Shares::of(self), self.hunt.skipped);
        let mut candidates = self.candidates(&shares, ready, later, now);
        self.hunt.sightings.adopt(&mut candidates);
        self.hunt.candidates = shares.chosen(candidates, self.wanted()).into();
        self.hunt.looked_at = Some(context.now);
        let is_hidden = !self.takes && ready.has_more() && self.hunt.skipped > skipped_before;
        if self.hunt.candidates.is_empty() && !is_hidden {
            self.hunt.idle = !self.hunt.stirred;
            self.give_nothing(out);
        }
    }

    /// Whether the look has shown a backlog in `later` that has to be sorted first.
    fn meets_backlog(&mut self, later: &Listing, now: u64) -> bool {
        if let Some(backlog) = self.hunt.backlog.take() {
            self.hunt.backlog = backlog.passed();
            return false;
        }
        self.hunt.backlog = is_backlog(later, now).then(|| Backlog::new(now));
        self.hunt.backlog.is_some()
    }

    /// The lists of a look that this process may take, in their order.
    fn candidates(&mut self, shares: &Shares, ready: &Listing, later: &Listing, now: u64) -> Vec<Candidate> {
        let mut lists: Vec<_> = shares.candidates(ready, false).collect();
        let due: Vec<_> = shares.candidates(later, true).filter(|list| list.is_due(now)).collect();
        // Behind a page there may be lists that come before the rest of the other page.
        let ends = [lists.last().filter(|_| ready.has_more()), due.last().filter(|_| is_backlog(later, now))];
        let end = ends.into_iter().flatten().map(Candidate::rank).min();
        let (seen, mut takes_suspect) = (lists.len(), self.trial.is_none());
        lists.retain(|list| admits(list, &mut takes_suspect));
        self.hunt.skipped = (2 * (seen - lists.len())).min(Page::MAX_LIMIT);
        if !lists.is_empty() {
            self.hunt.density = (lists.iter().map(Candidate::offers).sum::<usize>() / lists.len()).max(1);
        }
        lists.extend(due);
        lists.retain(|list| end.is_none_or(|end| list.rank() <= end));
        lists
    }

    /// Answers those who do not wait, unless they came after it was looked, or there may be claims of the dead to take back first.
    fn give_nothing(&mut self, out: &mut Outputs) {
        let (asked_for, is_all) = (self.hunt.asked_for, !self.rescue.is_taking());
        for want in std::mem::take(&mut self.wants) {
            match want.waits || want.caller > asked_for || !is_all {
                true => self.wants.push_back(want),
                false => out.push(Output::Deliver(Delivery::Claimed { want, claims: Vec::new() })),
            }
        }
    }

    /// The store has chosen.
    pub(super) fn chosen(&mut self, mut committed: Committed, context: &Context<'_>, out: &mut Outputs) {
        if committed.taken.is_empty() {
            return self.looked(&committed, context, out);
        }
        self.hunt.backlog = self.hunt.backlog.take().and_then(Backlog::passed);
        // Behind the two that were asked for comes what was taken.
        committed.reads.drain(..committed.reads.len().min(2));
        let mut taking = Taking::default();
        for (at, operation) in committed.taken.iter().enumerate() {
            let (Operation::Create { value, .. } | Operation::Update { value, .. }) = operation else {
                continue;
            };
            let (of, name) = (operation.key().collection(), operation.key().name());
            if *of == self.keys.claims {
                taking.bundle = Bundle::decode(value).unwrap_or_default();
                taking.list = Some((name.clone(), at));
            } else if *of == self.keys.tallies {
                taking.sent.tally = Tally::decode(value).map(|tally| (at, tally));
            } else if *of == self.keys.workers {
                taking.sent.worker = Worker::decode(value).map(|worker| (at, worker));
            }
        }
        self.took(taking, committed, context, out);
    }

    pub(super) fn took(
        &mut self,
        taking: Taking,
        mut committed: Committed,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        if let Some(me) = &mut self.me {
            me.sent(&taking.sent, &committed);
        }
        let Some((list, at)) = taking.list else { return };
        let Some(stamp) = committed.stamps.get_mut(at).and_then(Option::take) else { return };
        let items = claimed(&taking.bundle, committed.reads);
        // What it names and is not there was removed meanwhile, or is of an earlier life of the item. Nobody deletes such a list before it was looked at.
        let is_whole = items.len() == taking.bundle.len();
        let left = is_whole.then_some(items.len());
        self.lists.insert(list.clone(), OwnList { stamp: stamp.clone(), left });
        if !is_whole {
            self.rescue.begin_own();
        }
        self.end_older(&items, out);
        // In the order in which they will be handed out. What is left over goes back at once.
        let wants: Vec<(Policy, usize)> = self.wants.iter().map(|want| (want.policy, want.limit)).collect();
        let policies = wants.into_iter().flat_map(|(policy, limit)| std::iter::repeat_n(policy, limit));
        let policies = policies.chain(std::iter::repeat(self.policy));
        let mut claims = VecDeque::with_capacity(items.len());
        for ((entry, record), policy) in items.into_iter().zip(policies) {
            let deadline = policy.deadline.map(|span| context.now + span);
            self.due_by(deadline);
            let claim = self.number();
            let Record { claims: times, failures, abandons, .. } = record;
            let attempts = Attempts { claims: times, failures, abandons };
            let (id, item) = (entry.key().name().clone(), entry.stamp().named_in(&self.keys.items));
            claims.push_back(Taken {
                claim,
                id: id.clone(),
                item: item.clone(),
                list: stamp.clone(),
                payload: record.payload.clone(),
                attempts,
            });
            let token = stamp.created().as_u64();
            let held = Held { id, stamp: item, record, list: list.clone(), token, deadline, policy };
            self.held.insert(claim, Box::new(held));
            self.begin_trial(claim, context.now);
        }
        if self.hold_until.is_some_and(|until| context.now < until) || self.restraint == Restraint::Stopped {
            // In a hold, the worker that had them before may not know yet. Or an operator was faster.
            let release =
                claims.into_iter().map(|taken| (taken.claim, taken.id, super::Verdict::Release)).collect();
            return self.settle(None, self.policy, release, out);
        }
        self.hand_out(claims, out);
        if self.me.is_none() {
            // Somebody deleted the entry of the worker before the answer was here.
            self.look_for_names(out);
        }
    }

    /// Gives claims to those who want some, in the order in which they asked.
    fn hand_out(&mut self, mut claims: VecDeque<Taken>, out: &mut Outputs) {
        while !claims.is_empty() {
            let Some(want) = self.wants.pop_front() else { break };
            let claims: Vec<_> = claims.drain(..want.limit.min(claims.len())).collect();
            out.push(Output::Deliver(Delivery::Claimed { want, claims }));
        }
        // Those who wanted them are gone.
        let release =
            claims.into_iter().map(|taken| (taken.claim, taken.id, super::Verdict::Release)).collect();
        self.settle(None, self.policy, release, out);
    }

    /// Somebody else was faster with some of it: goes on with the rest.
    pub(super) fn take_conflicted(&mut self, chosen: Vec<Candidate>, conflict: &Conflict, out: &mut Outputs) {
        let is_named = |key: &Key| conflict.keys.contains(key);
        let is_left = |candidate: &Candidate| candidate.mine && !is_named(candidate.stamp.key());
        let rest: Vec<_> = chosen.into_iter().filter(is_left).collect();
        rest.into_iter().rev().for_each(|candidate| self.hunt.candidates.push_front(candidate));
        let gone = self.me.as_ref().is_some_and(|me| is_named(me.stamp.key()));
        if gone {
            self.me = None;
            self.lose_all(crate::session::LossReason::Removed, out);
            self.rescue.begin_own();
        }
    }

    /// Callers that do not wait are told why there is nothing.
    pub(super) fn refuse_impatient(&mut self, error: &Error, out: &mut Outputs) {
        let (refused, rest) = std::mem::take(&mut self.wants).into_iter().partition(|want| !want.waits);
        self.wants = rest;
        let refused: VecDeque<Want> = refused;
        for want in refused {
            out.push(answered(want.caller, Err(error.duplicate())));
        }
    }

    /// On a drained node and in a paused work-set there is nothing for callers that do not wait.
    pub(super) fn answer_while_stopped(&mut self, out: &mut Outputs) {
        if self.restraint == Restraint::Stopped {
            let impatient = self.wants.iter().filter(|want| !want.waits);
            out.extend(
                impatient.map(|&want| Output::Deliver(Delivery::Claimed { want, claims: Vec::new() })),
            );
            self.wants.retain(|want| want.waits);
        }
    }

    /// Nothing is granted while the store holds grants back.
    pub(super) fn refuse_in_hold(&mut self, out: &mut Outputs) {
        if let Some(until) = self.hold_until {
            let reason = "the store may have forgotten grants and holds back new ones; try again later";
            let error = self.reject("claim items", ErrorKind::Recovering, reason).with_until(until);
            self.refuse_impatient(&error, out);
        }
    }
}

/// What was claimed of what a list names, in its order, as it was read.
fn claimed(bundle: &Bundle, reads: Vec<Listing>) -> Vec<(Entry, Record)> {
    let mut read = reads.into_iter().flat_map(Listing::into_entries).peekable();
    let mut items = Vec::with_capacity(bundle.len());
    for (list, id) in bundle.items() {
        let entry = read.next_if(|entry| entry.key().name() == id);
        items.extend(entry.and_then(|entry| {
            let record = Record::of_list(list, &entry)?.claimed();
            Some((entry, record))
        }));
    }
    items
}
