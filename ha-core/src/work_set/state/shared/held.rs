//! The claims that this process holds: their claim lists, their deadlines, and the one suspect.
//!
//! The last claim of a claim list deletes the list when it ends. That is safe only if the process
//! knows every claim that the list names. A rollback can restore a claim that had ended, and its
//! item would be lost with the list. So a list is *in doubt* after any surprise, and stays in the
//! store until [`rescue`](super::super::upkeep) has read its items.
//!
//! # Suspects
//!
//! An item can kill its worker. All claims of that worker come back together, and would be claimed
//! and abandoned together until all are dead letters. So after half of their `max_abandons` they
//! are *suspects*, and go into lists whose names say so. A process holds one suspect of a work-set
//! at a time, beside any number of other items. The next death then counts against no other
//! suspect.
//!
//! The store does not know which prefetched items have begun. A death therefore counts against none
//! of them, and makes them *survivors*. A survivor is claimed only for a free handler, so the next
//! death counts against it.
//!
//! # Handlers that are stopping
//!
//! A claim ends at once when its item is cancelled, but its handler takes a while to stop. If the
//! item has a key, its id stays in the claim list until then, which keeps the key's next item waiting.
//! The deadline of the claim ends that wait, as it would have without the cancellation.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::txn::Items;
use super::workers::Workers;
use crate::engine::{Output, SAMPLE, invariant};
use crate::names::{Collection, Key, Name};
use crate::session::LossReason;
use crate::spi::{Conflict, Stamp};
use crate::time::Instant;
use crate::work_set::lists::{has_kept, tolerance_of, worker_of};
use crate::work_set::options::Policy;
use crate::work_set::record::{Record, Stage};
use crate::work_set::state::{Attempts, Delivery, NewClaim, Outputs};

/// A suspect keeps other suspects out for at most this long. Otherwise an item that hangs, or is
/// held for hours, would starve them.
const TRIAL: Duration = Duration::from_secs(60);
/// The same limit for a suspect on its last attempt.
const LAST_TRIAL: Duration = Duration::from_secs(10 * 60);

/// The claims of kept items have numbers from here on, so that a scan of the others skips them.
const FIRST_KEPT: u64 = 1 << 63;

#[derive(Debug, Default)]
pub(crate) struct Holdings {
    /// The claims by their numbers. They are boxed, because a map moves its values as it changes.
    claims: BTreeMap<u64, Box<Held>>,
    last_number: u64,
    /// Those of [kept](super::super::finish) items, by id.
    kept: BTreeMap<Name, u64>,
    /// Those that rest, by the time of their next poll.
    resting: BTreeSet<(Instant, u64)>,
    /// Those that were recalled since the keeper last asked.
    recalled: Vec<u64>,
    /// The claims that have ended while they are [in use](Held::is_in_use).
    stopping: BTreeMap<u64, Box<Held>>,
    lists: BTreeMap<Name, ClaimList>,
    /// No claim has an earlier deadline. It may be that of a claim that has ended.
    first_deadline: Option<Instant>,
    trial: Option<Trial>,
    /// Whether a list has come into doubt since the rescuer last asked.
    has_new_doubts: bool,
    /// The kept lists that have. The rescuer reads just these, because a worker has hundreds.
    doubted: BTreeSet<Name>,
}

/// A claim of this process.
#[derive(Debug)]
pub(crate) struct Held {
    pub(crate) id: Name,
    /// The item as it was claimed.
    pub(crate) stamp: Stamp,
    pub(crate) record: Record,
    /// The number of claims that the store has for the item. It lacks this one, and later polls.
    pub(crate) stored_claims: u32,
    /// The name of its claim list.
    pub(crate) list: Name,
    /// The worker entry that carries the claim, if its list is from an earlier session.
    pub(crate) heir: Option<Stamp>,
    /// The revision of the commit that made the claim.
    pub(crate) token: u64,
    pub(crate) deadline: Option<Instant>,
    /// The options of the handle that claimed it.
    pub(crate) policy: Policy,
    /// Whether the item has a key, and its holder may still work on it.
    pub(crate) is_in_use: bool,
    pub(crate) activity: Activity,
    /// Whether this process has to give the item back: for an editor, or for the limit of its key.
    pub(crate) is_recalled: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Activity {
    /// A caller has the claim.
    Running,
    /// The item is kept, and its next poll is due at this time. It has no grant.
    Resting(Instant),
    /// A verdict is on its way to the store, so the item must not rest.
    Ending,
}

impl Held {
    /// A claim that the commit of `list` has made, without a deadline.
    pub(crate) fn new(stamp: Stamp, record: Record, list: &Stamp, policy: Policy) -> Self {
        Self {
            id: stamp.key().name().clone(),
            stamp,
            stored_claims: record.claims.saturating_sub(u32::from(!record.is_kept())),
            list: list.key().name().clone(),
            heir: None,
            token: list.created().as_u64(),
            deadline: None,
            policy,
            is_in_use: record.key().is_some(),
            activity: Activity::Running,
            is_recalled: false,
            record,
        }
    }

    /// The worker that holds the claim.
    pub(crate) fn worker(&self) -> Option<Name> {
        self.heir.as_ref().map(|heir| heir.key().name().clone()).or_else(|| worker_of(&self.list))
    }

    /// Whether the claim outlasts its session.
    pub(crate) fn has_tolerance(&self) -> bool {
        tolerance_of(&self.list).is_some()
    }

    /// Notes that a verdict has arrived. Returns whether the claim was running.
    pub(crate) fn begin_ending(&mut self) -> bool {
        let was_running = self.activity == Activity::Running;
        self.activity = Activity::Ending;
        was_running
    }

    pub(crate) fn for_caller(&self, claim: u64, list: &Stamp, has_keys: bool) -> NewClaim {
        let Record { claims, failures, abandons, .. } = self.record;
        NewClaim {
            claim,
            id: self.id.clone(),
            item: self.stamp.clone(),
            list: list.clone(),
            key: self.record.key().cloned(),
            has_keys,
            payload: self.record.payload.clone(),
            attempts: Attempts { claims, failures, abandons },
        }
    }
}

/// A claim list of this process.
#[derive(Debug)]
pub(crate) struct ClaimList {
    pub(crate) stamp: Stamp,
    /// How many of its claims have not ended; `None` while the list is in doubt.
    pub(crate) open: Option<usize>,
}

/// The claim of a suspect, which keeps other suspects out of this process.
#[derive(Clone, Copy, Debug)]
struct Trial {
    claim: u64,
    until: Instant,
}

impl Holdings {
    pub(crate) fn is_empty(&self) -> bool {
        self.claims.is_empty()
    }

    pub(crate) fn has_stopping(&self) -> bool {
        !self.stopping.is_empty()
    }

    /// The ids of `list` that keep their keys, even if their items were cancelled or removed.
    pub(crate) fn in_use(&self, list: &Name) -> impl Iterator<Item = &Name> {
        let held = self.in_list(list).filter(|held| held.is_in_use).map(|held| &held.id);
        held.chain(self.stopping_in(list))
    }

    /// How many ids of `list` this process still needs.
    pub(crate) fn open_in(&self, list: &Name) -> usize {
        self.in_list(list).count() + self.stopping_in(list).count()
    }

    fn stopping_in(&self, list: &Name) -> impl Iterator<Item = &Name> {
        self.stopping.values().filter(move |held| held.list == *list).map(|held| &held.id)
    }

    pub(crate) fn contains(&self, claim: u64) -> bool {
        self.claims.contains_key(&claim)
    }

    pub(crate) fn get(&self, claim: u64) -> Option<&Held> {
        self.claims.get(&claim).map(Box::as_ref)
    }

    /// The claims with the number `first` or a higher one.
    pub(crate) fn iter_from(&self, first: u64) -> impl Iterator<Item = (u64, &Held)> {
        self.claims.range(first..).map(|(claim, held)| (*claim, &**held))
    }

    /// The claims of one claim list.
    pub(crate) fn in_list(&self, list: &Name) -> impl Iterator<Item = &Held> {
        let end = if has_kept(list) && self.lists.contains_key(list) { u64::MAX } else { FIRST_KEPT };
        self.claims.range(..end).map(|(_, held)| &**held).filter(move |held| held.list == *list)
    }

    /// The claims of these items.
    pub(crate) fn numbers_of<'a>(&self, ids: impl Iterator<Item = &'a Name>) -> Vec<u64> {
        let ids: BTreeSet<&Name> = ids.collect();
        let others = self.claims.range(..FIRST_KEPT).filter(|(_, held)| ids.contains(&held.id));
        others
            .map(|(claim, _)| claim)
            .chain(ids.iter().filter_map(|id| self.kept.get(*id)))
            .copied()
            .collect()
    }

    pub(crate) fn numbers_where(&self, mut is_meant: impl FnMut(&Held) -> bool) -> Vec<u64> {
        self.claims.iter().filter(|(_, held)| is_meant(held)).map(|(claim, _)| *claim).collect()
    }

    pub(crate) fn next_wake(&self) -> Option<Instant> {
        [self.trial.map(|trial| trial.until), self.first_deadline].into_iter().flatten().min()
    }

    pub(crate) fn check_invariants(&self) {
        let mut deadlines = self.claims.values().take(SAMPLE).filter_map(|held| held.deadline);
        invariant(
            deadlines.all(|deadline| self.first_deadline.is_some_and(|first| first <= deadline)),
            "the timer of a work-set fires by the deadline of each claim",
        );
        invariant(
            self.trial.is_none_or(|trial| self.contains(trial.claim)),
            "a suspect keeps other suspects out only while it is held",
        );
        let rests =
            |(due, claim)| self.get(claim).is_some_and(|held| held.activity == Activity::Resting(due));
        invariant(self.resting().take(SAMPLE).all(rests), "only an item that is held and rests is polled");
    }

    // How claims begin and end --------------------------------------------------------------------

    /// Adds a new claim, and returns its number.
    pub(crate) fn add(&mut self, held: Held, now: Instant) -> u64 {
        self.last_number += 1;
        let claim = self.last_number + if held.record.is_kept() { FIRST_KEPT } else { 0 };
        self.put(claim, held, now);
        claim
    }

    /// Adds a claim that has its number.
    pub(crate) fn put(&mut self, claim: u64, held: Held, now: Instant) {
        if held.record.is_suspect() {
            let is_last = held.record.abandons.saturating_add(1) >= held.policy.retry.max_abandons;
            self.trial = Some(Trial { claim, until: now + if is_last { LAST_TRIAL } else { TRIAL } });
        }
        if let Some(deadline) = held.deadline {
            self.wake_by(deadline);
        }
        self.insert(claim, held);
    }

    pub(crate) fn insert(&mut self, claim: u64, held: Held) {
        if claim >= FIRST_KEPT {
            self.kept.insert(held.id.clone(), claim);
        }
        if let Activity::Resting(due) = held.activity {
            self.resting.insert((due, claim));
        }
        self.claims.insert(claim, Box::new(held));
    }

    fn remove(&mut self, claim: u64) -> Option<Box<Held>> {
        let held = self.claims.remove(&claim)?;
        if self.kept.get(&held.id) == Some(&claim) {
            self.kept.remove(&held.id);
        }
        if let Activity::Resting(due) = held.activity {
            self.resting.remove(&(due, claim));
        }
        Some(held)
    }

    /// Removes a claim that this process has settled.
    pub(crate) fn on_settled(&mut self, claim: u64) {
        let Some(held) = self.remove(claim) else { return };
        let Some(list) = self.lists.get_mut(&held.list) else { return };
        list.open = list.open.map(|open| open.saturating_sub(1));
        if list.open == Some(0) {
            self.lists.remove(&held.list);
        }
    }

    /// Removes a claim whose item another process has changed. A rollback can undo that change and
    /// restore the claim, so its list is in doubt.
    pub(crate) fn on_item_changed(&mut self, claim: u64) {
        let Some(held) = self.remove(claim) else { return };
        self.doubt_list(&held.list);
        if held.is_in_use {
            self.stopping.insert(claim, held);
        }
    }

    /// Notes that the holder of a claim has stopped working on its item.
    pub(crate) fn on_unused(&mut self, claim: u64) {
        if let Some(held) = self.claims.get_mut(&claim) {
            held.is_in_use = false;
        } else if let Some(held) = self.stopping.remove(&claim) {
            self.doubt_list(&held.list);
        }
    }

    fn doubt_list(&mut self, name: &Name) {
        let Some(list) = self.lists.get_mut(name) else { return };
        list.open = None;
        if has_kept(name) {
            self.doubted.insert(name.clone());
        } else {
            self.has_new_doubts = true;
        }
    }

    /// Like [`on_item_changed`](Self::on_item_changed), and ends the holder's grant.
    pub(crate) fn lose(&mut self, claim: u64, reason: LossReason, out: &mut Outputs) {
        self.on_item_changed(claim);
        out.push(lost(claim, reason));
    }

    /// Ends the claims of items that this process has just claimed again. Those items were removed
    /// and added again. A request can write an item only once, so one claim of it is kept.
    pub(crate) fn lose_older<'a>(&mut self, ids: impl Iterator<Item = &'a Name>, out: &mut Outputs) {
        if self.claims.is_empty() {
            return;
        }
        for claim in self.numbers_of(ids) {
            self.lose(claim, LossReason::Removed, out);
        }
    }

    /// Ends the claims whose items are cancelled in `items`, which were just read.
    pub(crate) fn lose_cancelled(&mut self, items: &Items, out: &mut Outputs) {
        let is_cancelled = |held: &Held| {
            items.get(&held.id).is_some_and(|(stamp, record)| {
                stamp.modified() > held.stamp.modified()
                    && matches!(record.stage, Stage::Done { token: Stage::CANCELLED, .. })
            })
        };
        for claim in self.numbers_of(items.keys()) {
            if self.get(claim).is_some_and(is_cancelled) {
                self.lose(claim, LossReason::Cancelled, out);
            }
        }
    }

    /// Ends the claims of a claim list that is gone.
    pub(crate) fn lose_list(&mut self, list: &Name, reason: LossReason, out: &mut Outputs) {
        self.lists.remove(list);
        for claim in self.numbers_where(|held| held.list == *list) {
            self.remove(claim);
            out.push(lost(claim, reason));
        }
    }

    /// Ends the claims whose worker entry is missing in a view that is younger than they are.
    pub(crate) fn lose_without_worker(&mut self, workers: &Workers, out: &mut Outputs) {
        let revision = workers.view().revision().as_u64();
        let mut exists: BTreeMap<Name, bool> = BTreeMap::new();
        let mut is_missing = |worker| !*exists.entry(worker).or_insert_with_key(|it| workers.contains(it));
        if !self.lists.keys().filter_map(worker_of).any(&mut is_missing) {
            return;
        }
        let is_lost = |held: &Held| {
            let since = held.heir.as_ref().map_or(held.token, |heir| heir.created().as_u64());
            revision >= since && held.worker().is_some_and(&mut is_missing)
        };
        for claim in self.numbers_where(is_lost) {
            if let Some(held) = self.remove(claim) {
                // There may be no other worker to rescue the item.
                self.lists.remove(&held.list);
                self.has_new_doubts = true;
            }
            out.push(lost(claim, LossReason::Removed));
        }
    }

    pub(crate) fn lose_all(&mut self, reason: LossReason, out: &mut Outputs) {
        out.extend(self.claims.keys().map(|claim| lost(*claim, reason)));
        self.clear();
    }

    /// Takes all claims out, because their session has ended. [`clear`](Self::clear) has to follow.
    pub(crate) fn take_all(&mut self) -> impl Iterator<Item = (u64, Held)> + use<> {
        std::mem::take(&mut self.claims).into_iter().map(|(claim, held)| (claim, *held))
    }

    /// Removes all claims without a delivery. The end of a session ends their grants by itself.
    pub(crate) fn clear(&mut self) {
        let Self {
            claims,
            kept,
            resting,
            recalled,
            stopping,
            lists,
            doubted,
            // A number is never used again, because a caller may still name it.
            last_number: _,
            // A tick ends these, and tells the parts that wait for that.
            first_deadline: _,
            trial: _,
            has_new_doubts: _,
        } = self;
        claims.clear();
        kept.clear();
        resting.clear();
        recalled.clear();
        stopping.clear();
        lists.clear();
        doubted.clear();
    }

    // Kept items ----------------------------------------------------------------------------------

    pub(crate) fn kept(&self) -> usize {
        self.kept.len()
    }

    pub(crate) fn get_kept_mut(&mut self, claim: u64) -> Option<&mut Held> {
        if claim < FIRST_KEPT {
            return None;
        }
        self.claims.get_mut(&claim).map(Box::as_mut)
    }

    /// The claims that rest, each with the time of its next poll, the earliest first.
    pub(crate) fn resting(&self) -> impl Iterator<Item = (Instant, u64)> {
        self.resting.iter().copied()
    }

    pub(crate) fn due_by(&self, time: Instant) -> impl Iterator<Item = u64> {
        self.resting().take_while(move |(due, _)| *due <= time).map(|(_, claim)| claim)
    }

    /// The kept lists that have at most this many claims left.
    pub(crate) fn kept_lists_up_to(&self, claims: usize) -> impl Iterator<Item = &Name> {
        let small = self.lists.iter().filter(move |(_, list)| list.open.is_some_and(|open| open <= claims));
        small.map(|(name, _)| name).filter(|name| has_kept(name))
    }

    /// Ends the rest of a claim for its next attempt, which has the options of its runner.
    pub(crate) fn begin_poll(&mut self, claim: u64, policy: Policy, has_keys: bool) -> Option<NewClaim> {
        self.end_rest(claim)?;
        let held = self.claims.get_mut(&claim)?;
        held.activity = Activity::Running;
        held.policy = policy;
        held.is_in_use = held.record.key().is_some();
        held.record.claims = held.record.claims.saturating_add(1);
        Some(held.for_caller(claim, &self.lists.get(&held.list)?.stamp, has_keys))
    }

    /// Lets a claim rest until `due`. The next write of its item stores what has changed.
    pub(crate) fn on_polled(&mut self, claim: u64, reason: String, due: Instant) {
        let Some(held) = self.claims.get_mut(&claim) else { return };
        held.record.note_postponement(reason, held.policy.retry);
        held.activity = Activity::Resting(due);
        held.deadline = None;
        self.resting.insert((due, claim));
    }

    /// Returns the id and the due time, or `None` if the claim does not rest. The caller settles it.
    pub(crate) fn end_rest(&mut self, claim: u64) -> Option<(Name, Instant)> {
        let held = self.claims.get_mut(&claim)?;
        let Activity::Resting(due) = held.activity else { return None };
        held.activity = Activity::Ending;
        self.resting.remove(&(due, claim));
        Some((held.id.clone(), due))
    }

    /// Has a kept item given back: at once, or at the end of the poll that runs. Another item is not kept.
    pub(crate) fn recall(&mut self, claim: u64) {
        let Some(held) = self.claims.get_mut(&claim) else { return };
        held.is_recalled = true;
        if claim >= FIRST_KEPT {
            self.recalled.push(claim);
        }
    }

    pub(crate) fn take_recalled(&mut self) -> Vec<u64> {
        std::mem::take(&mut self.recalled)
    }

    // Claim lists ---------------------------------------------------------------------------------

    pub(crate) fn list(&self, name: &Name) -> Option<&ClaimList> {
        self.lists.get(name)
    }

    pub(crate) fn list_names(&self) -> impl Iterator<Item = &Name> {
        self.lists.keys()
    }

    pub(crate) fn list_mut(&mut self, name: &Name) -> Option<&mut ClaimList> {
        self.lists.get_mut(name)
    }

    pub(crate) fn put_list(&mut self, name: Name, list: ClaimList) {
        self.has_new_doubts |= list.open.is_none();
        self.lists.insert(name, list);
    }

    /// Puts all claim lists of this session in doubt, also those that this process does not know.
    pub(crate) fn doubt_lists(&mut self) {
        for list in self.lists.values_mut() {
            list.open = None;
        }
        self.has_new_doubts = true;
    }

    /// Whether a list has come into doubt since the last call.
    pub(crate) fn take_new_doubts(&mut self) -> bool {
        std::mem::take(&mut self.has_new_doubts)
    }

    /// The kept lists in doubt that the rescuer has yet to read.
    pub(crate) fn doubted(&self) -> &BTreeSet<Name> {
        &self.doubted
    }

    pub(crate) fn pop_doubted(&mut self) -> Option<Name> {
        self.doubted.pop_first()
    }

    /// Handles the claim lists that `conflict` names. They are entries of `claims`.
    pub(crate) fn on_lists_conflict(&mut self, conflict: &Conflict, claims: &Collection, out: &mut Outputs) {
        for name in conflict.keys.iter().filter(|key| key.collection() == claims).map(Key::name) {
            if self.lists.get_mut(name).is_some_and(|list| list.open.take().is_some()) {
                // The list may only have changed. The next request requires no more than that it
                // exists, so a second conflict proves that it is gone.
                self.has_new_doubts = true;
            } else {
                self.lose_list(name, LossReason::Removed, out);
            }
        }
    }

    // Deadlines -----------------------------------------------------------------------------------

    /// Sets the deadline of a claim, if it is still held and does not rest.
    pub(crate) fn start_deadline(&mut self, claim: u64, deadline: Instant, out: &mut Outputs) {
        let held = self.claims.get_mut(&claim).or_else(|| self.stopping.get_mut(&claim));
        if let Some(held) = held.filter(|held| !matches!(held.activity, Activity::Resting(_))) {
            held.deadline = Some(deadline);
            self.wake_by(deadline);
            out.push(Output::Deliver(Delivery::Deadline { claim, at: deadline }));
        }
    }

    pub(crate) fn wake_by(&mut self, deadline: Instant) {
        self.first_deadline = Some(self.first_deadline.map_or(deadline, |first| first.min(deadline)));
    }

    /// Returns the claims whose deadline has passed, each only once. They stay until they are
    /// settled.
    pub(crate) fn take_overdue(&mut self, now: Instant) -> Vec<u64> {
        let mut overdue = Vec::new();
        if self.first_deadline.is_none_or(|first| now < first) {
            return overdue;
        }
        for (claim, held) in &mut self.claims {
            if held.deadline.take_if(|deadline| *deadline <= now).is_some() {
                held.activity = Activity::Ending;
                overdue.push(*claim);
            }
        }
        let hung = self.stopping.iter().filter(|(_, held)| held.deadline.is_some_and(|at| at <= now));
        for claim in Vec::from_iter(hung.map(|(claim, _)| *claim)) {
            self.on_unused(claim);
        }
        self.first_deadline =
            self.claims.values().chain(self.stopping.values()).filter_map(|held| held.deadline).min();
        overdue
    }

    // Suspects ------------------------------------------------------------------------------------

    /// Whether no suspect keeps others out.
    pub(crate) fn admits_suspect(&self) -> bool {
        self.trial.is_none()
    }

    /// Ends the trial if its claim has ended or its time is over. Returns whether it did.
    pub(crate) fn end_trial(&mut self, now: Instant) -> bool {
        self.trial.take_if(|trial| !self.claims.contains_key(&trial.claim) || trial.until <= now).is_some()
    }
}

pub(crate) fn lost(claim: u64, reason: LossReason) -> Output<Delivery> {
    Output::Deliver(Delivery::Lost { claim, reason })
}
