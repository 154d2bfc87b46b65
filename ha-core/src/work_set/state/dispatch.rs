//! Many idle workers: a few lookouts watch what is ready, and wake as many sleepers as it needs.
//!
//! In a small fleet each idle worker watches `ready`. In a larger one some workers volunteer as
//! lookouts, and say so in their entries among the workers. Another worker that finds nothing then
//! sleeps: it creates an entry in `idle`, and watches only that. A lookout wakes it by deleting the
//! entry. A lookout does its duty also while it is busy with items of its own.
//!
//! No wake-up is lost, because lookouts act on a state and not on an event: for as long as a list
//! and a sleeper are both there, they take turns at waking sleepers, twice as many in each round.
//! So a frozen lookout or sleeper delays an item by one turn. Nothing here decides who gets an
//! item. An entry that outlives its sleep, after a rollback of the store, wastes one wake-up.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::candidate::Candidate;
use super::txn::millis;
use super::{Asked, OWN_SLEEP, Outputs, SLEEPERS, State};
use crate::engine::{Context, Output};
use crate::names::Name;
use crate::runtime::Instant;
use crate::session::commands::Restraint;
use crate::spi::{Change, Committed, Conflict, Entry, Naming, Page, Stamp, Txn, WatchEvent, WatchTarget};
use crate::view::View;
use crate::work_set::options::hash;
use crate::work_set::record::{Sleeper, Worker};

/// Up to so many workers have no lookouts: waking all of them costs less than sleeping.
const SMALL_FLEET: usize = 4;
/// A fleet has so many lookouts at least, and one more each time that it doubles from 16 on.
const LOOKOUTS_MIN: usize = 3;
/// A worker sleeps only beside so many lookouts. One less than there are: the loss of one wakes no worker.
const LOOKOUTS_TO_SLEEP: usize = LOOKOUTS_MIN - 1;
/// The mean time between two volunteers, so that one vacancy gets one.
const VOLUNTEER_GAP: Duration = Duration::from_millis(20);
/// How long a woken worker has for its claim, before the next lookout wakes another one.
const TURN: Duration = Duration::from_millis(100);
/// A lookout resigns when it has had no caller and no claim for so long: its handles may be gone.
const RESIGN_AFTER: Duration = Duration::from_secs(30);
/// A worker that could not sleep or volunteer watches by itself for so long.
const AFTER_REFUSAL: Duration = Duration::from_secs(10);
/// How many lists of delayed items a lookout reads at once.
const LATER_LISTS: usize = 16;

/// What this process does about idle workers, itself included.
#[derive(Debug, Default)]
pub(super) struct Standby {
    /// By the entries of the workers, in the order of their ranks.
    lookouts: BTreeSet<Name>,
    is_large_fleet: bool,
    volunteer: Timer,
    resign: Timer,
    /// Pending after the store has refused a write.
    refused: Timer,
    /// The entry by which this process sleeps.
    sleep: Option<Stamp>,
    /// The store went back, and may have forgotten that entry.
    doubts_sleep: bool,
    duty: Option<Duty>,
}

/// What a lookout knows.
#[derive(Debug, Default)]
struct Duty {
    sleepers: View,
    /// The lists that are ready while there are sleepers.
    lists: BTreeMap<Name, Turn>,
    /// For how many items sleepers are to be woken.
    owed: usize,
    /// When to read the delayed items.
    later: Timer,
    /// How often in a row some of those were due.
    later_round: u32,
}

/// When this lookout acts on a list next.
#[derive(Debug)]
struct Turn {
    at: Instant,
    round: u32,
    items: usize,
    /// The list falls to this lookout as a worker, so that lookouts get their share of the items.
    is_own: bool,
}

/// An instant, and whether it has come.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Timer {
    #[default]
    Off,
    At(Instant),
    Due,
}

/// What is asked on the way.
#[derive(Debug)]
pub(super) enum Step {
    /// Becomes a lookout, or resigns.
    Announce(Worker),
    /// Resigns under a name that this process has given up.
    Disown(Stamp),
    Sleep,
    /// Deletes the own entry.
    Rise,
    /// Deletes the entries of sleepers that want so many items.
    Wake(Vec<Stamp>, usize),
    Later,
}

impl Standby {
    pub(super) fn next_wake(&self) -> Option<Instant> {
        let of_duty = self.duty.iter().flat_map(|duty| {
            let turns = duty.lists.values().map(|turn| turn.at);
            turns.chain(duty.later.pending())
        });
        of_duty
            .chain([self.volunteer, self.resign, self.refused].into_iter().filter_map(Timer::pending))
            .min()
    }

    /// Whether this process has a part that other workers rely on.
    pub(super) fn has_part(&self) -> bool {
        self.duty.is_some() || self.sleep.is_some()
    }

    /// Whether this process is a lookout, and knows of sleepers.
    pub(super) fn guards_sleepers(&self) -> bool {
        self.duty.as_ref().is_some_and(|duty| duty.sleepers.len() > 0)
    }

    /// The store may have forgotten commits: a lookout watches anew, and a sleeper rises.
    pub(super) fn doubt(&mut self, out: &mut Outputs) {
        self.doubts_sleep = self.sleep.is_some();
        self.end_duty(out);
    }

    fn end_duty(&mut self, out: &mut Outputs) {
        if self.duty.take().is_some() {
            out.push(Output::Unwatch { slot: SLEEPERS });
        }
    }

    fn end_sleep(&mut self, out: &mut Outputs) {
        self.doubts_sleep = false;
        if self.sleep.take().is_some() {
            out.push(Output::Unwatch { slot: OWN_SLEEP });
        }
    }

    /// Takes what the watch of the workers tells.
    pub(super) fn note_lookouts(&mut self, event: &WatchEvent) {
        match event {
            WatchEvent::Snapshot { entries, .. } => {
                self.lookouts.clear();
                entries.iter().for_each(|entry| self.note_worker(entry));
            }
            WatchEvent::Changed { changes, .. } => changes.iter().for_each(|change| match change {
                Change::Put(entry) => self.note_worker(entry),
                Change::Removed(stamp) => drop(self.lookouts.remove(stamp.key().name())),
                Change::Touched(_) => {}
            }),
            WatchEvent::Interrupted | WatchEvent::Discontinuity(_) => {}
        }
    }

    fn note_worker(&mut self, entry: &Entry) {
        if Worker::decode(entry.value()).is_some_and(|worker| worker.is_lookout) {
            self.lookouts.insert(entry.key().name().clone());
        } else {
            self.lookouts.remove(entry.key().name());
        }
    }
}

impl State {
    /// Whether this process leaves it to the lookouts to watch what is ready.
    pub(super) fn relies_on_lookouts(&self) -> bool {
        let has_lookouts = self.workers.is_known() && self.standby.lookouts.len() >= LOOKOUTS_TO_SLEEP;
        let may_claim = self.restraint == Restraint::Free && self.hold_until.is_none();
        has_lookouts
            && may_claim
            && self.me.as_ref().is_some_and(|me| !me.record.is_lookout)
            && !self.standby.doubts_sleep
            // It would be woken again and again for suspects that it may not take.
            && self.trial.is_none()
            && self.standby.refused.pending().is_none()
            && !self.wants.is_empty()
            && self.wants.iter().all(|want| want.waits)
    }

    /// Whether it asks for nothing until a lookout wakes it.
    pub(super) fn is_asleep(&self) -> bool {
        self.standby.sleep.is_some() && self.relies_on_lookouts()
    }

    /// The workers have changed. One of them may have put something off.
    pub(super) fn fleet_changed(&mut self, is_put_off: bool, now: Instant) {
        let is_large_fleet = self.claimers().nth(SMALL_FLEET).is_some();
        self.standby.is_large_fleet = is_large_fleet;
        let own_turn = now + turns(self.rank());
        if let Some(duty) = self.standby.duty.as_mut().filter(|_| is_put_off) {
            duty.later.not_after(own_turn);
        }
    }

    /// Lets time pass, and begins or ends the duty of a lookout.
    pub(super) fn keep_standby(&mut self, now: Instant, out: &mut Outputs) {
        self.standby.refused.tick(now);
        if self.me.as_ref().is_some_and(|me| me.record.is_lookout) {
            self.standby.volunteer = Timer::Off;
            self.keep_duty(now, out);
            return;
        }
        self.standby.end_duty(out);
        self.standby.resign = Timer::Off;
        let has_vacancy = self.standby.is_large_fleet && self.standby.lookouts.len() < self.lookouts_wanted();
        let is_waiting = !self.wants.is_empty() && (self.hunt.idle || self.standby.sleep.is_some());
        match &self.me {
            Some(me) if has_vacancy && is_waiting => {
                let span = VOLUNTEER_GAP.as_micros() as u64 * self.workers.len().max(1) as u64;
                let delay = Duration::from_micros(hash(me.name.as_str().as_bytes(), 0) % span);
                self.standby.volunteer.not_after(now + delay);
            }
            Some(_) if has_vacancy => {}
            _ => self.standby.volunteer = Timer::Off,
        }
        self.standby.volunteer.tick(now);
    }

    fn keep_duty(&mut self, now: Instant, out: &mut Outputs) {
        if self.wants.is_empty() && self.held.is_empty() {
            self.standby.resign.not_after(now + RESIGN_AFTER);
            self.standby.resign.tick(now);
        } else {
            self.standby.resign = Timer::Off;
        }
        let (round_trip, may_claim) = (turns(self.lookouts()), self.restraint == Restraint::Free);
        let mut own_room = if may_claim && self.standby.guards_sleepers() { self.wanted() } else { 0 };
        let duty = self.standby.duty.get_or_insert_with(|| {
            let target = WatchTarget::Collection(self.keys.idle.clone());
            out.push(Output::Watch { slot: SLEEPERS, target });
            Duty { later: Timer::Due, ..Duty::default() }
        });
        duty.later.tick(now);
        for turn in duty.lists.values_mut().filter(|turn| turn.at <= now) {
            let own = if std::mem::take(&mut turn.is_own) { turn.items.min(own_room) } else { 0 };
            if own > 0 {
                own_room -= own;
                self.hunt.stir();
            }
            duty.owed = duty.owed.saturating_add(doubled(turn.items - own, turn.round));
            (turn.at, turn.round) = (now + round_trip, turn.round.saturating_add(1));
        }
    }

    /// Gives each list that is ready a turn of this lookout, if there are sleepers. Returns whether there are.
    pub(super) fn plan_turns(&mut self, now: Instant) -> bool {
        let (rank, lookouts) = (self.rank() as u64, self.lookouts() as u64);
        let Some(duty) = &mut self.standby.duty else { return false };
        let mut before = std::mem::take(&mut duty.lists);
        let sleepers = duty.sleepers.len() as u64;
        if sleepers == 0 {
            duty.owed = 0;
            return false;
        }
        for entry in self.hunt.seen.entries() {
            let name = entry.key().name();
            let mut turn = before.remove(name).unwrap_or_else(|| {
                let drawn = hash(name.as_str().as_bytes(), 0);
                let ahead = (rank + drawn % lookouts) % lookouts;
                let is_own = ahead == 0 && drawn / lookouts % (lookouts + sleepers) < lookouts;
                Turn { at: now + turns(ahead as usize), round: 0, items: 0, is_own }
            });
            // A list that cannot be read needs a worker too, which removes it.
            turn.items = Candidate::of(entry, false, true).items.max(1);
            duty.lists.insert(name.clone(), turn);
        }
        true
    }

    pub(super) fn sleepers_changed(&mut self, event: WatchEvent, now: Instant) {
        if let Some(duty) = &mut self.standby.duty {
            duty.sleepers.apply(event);
            self.attend_to_ready(now);
        }
    }

    /// Wakes up if the own entry is gone.
    pub(super) fn own_sleep_changed(&mut self, event: &WatchEvent, out: &mut Outputs) {
        let Some(own) = &self.standby.sleep else { return };
        let is_gone = match event {
            WatchEvent::Snapshot { entries, revision, .. } => {
                entries.is_empty() && *revision >= own.created()
            }
            WatchEvent::Changed { changes, .. } => changes.iter().any(|it| matches!(it, Change::Removed(_))),
            WatchEvent::Interrupted | WatchEvent::Discontinuity(_) => false,
        };
        if is_gone {
            self.standby.end_sleep(out);
            self.hunt.stir();
        }
    }

    /// Sends the next request of a lookout or a sleeper.
    pub(super) fn stand_by(&mut self, context: &Context<'_>, out: &mut Outputs) -> bool {
        let next = self
            .announcement()
            .or_else(|| self.disown())
            .or_else(|| self.wake_sleepers())
            .or_else(|| self.read_later())
            .or_else(|| self.sleep_or_rise(context));
        let Some((step, txn)) = next else { return false };
        self.ask(Asked::Standby(step), txn, out);
        true
    }

    fn announcement(&self) -> Option<(Step, Txn)> {
        let me = self.me.as_ref().filter(|_| self.standby.refused.pending().is_none())?;
        let is_lookout = if me.record.is_lookout {
            // One too many may stay: the wanted number changes with the fleet.
            self.standby.resign != Timer::Due && self.rank() <= self.lookouts_wanted()
        } else {
            self.standby.volunteer == Timer::Due
        };
        let record = Worker { is_lookout: is_lookout && !self.closing, ..me.record };
        (record != me.record)
            .then(|| (Step::Announce(record), Txn::new().update(me.stamp.clone(), record.encode())))
    }

    /// An earlier name of this process keeps its entry, and must not pass for a lookout.
    fn disown(&self) -> Option<(Step, Txn)> {
        let is_earlier =
            |name: &&Name| self.is_own(name) && self.me.as_ref().is_none_or(|me| me.name != **name);
        let name = self.standby.lookouts.iter().find(is_earlier)?;
        let entry = self.workers.get(&self.keys.workers.key(name.clone()))?;
        let record = Worker { is_lookout: false, ..Worker::decode(entry.value())? };
        Some((Step::Disown(entry.stamp().clone()), Txn::new().update(entry.stamp().clone(), record.encode())))
    }

    /// Deletes the entries of those that have slept longest.
    fn wake_sleepers(&mut self) -> Option<(Step, Txn)> {
        let duty = self.standby.duty.as_mut().filter(|duty| duty.owed > 0)?;
        let mut sleepers: Vec<&Entry> = duty.sleepers.entries().collect();
        sleepers.sort_by_key(|entry| entry.created());
        let (mut woken, mut items) = (Vec::new(), 0);
        for entry in sleepers.into_iter().take(self.limits.reads) {
            if items >= duty.owed {
                break;
            }
            items = items.saturating_add(Sleeper::decode(entry.value()).map_or(1, |it| it.wanted.max(1)));
            woken.push(entry.stamp().clone());
        }
        let items = items.min(duty.owed);
        duty.owed = if woken.is_empty() { 0 } else { duty.owed - items };
        let txn = woken.iter().cloned().fold(Txn::new(), Txn::delete);
        (!woken.is_empty()).then_some((Step::Wake(woken, items), txn))
    }

    fn read_later(&mut self) -> Option<(Step, Txn)> {
        let duty = self.standby.duty.as_mut()?;
        if duty.later != Timer::Due || duty.sleepers.len() == 0 {
            return None;
        }
        duty.later = Timer::Off;
        Some((Step::Later, Txn::new().read_back(self.keys.later.clone(), Page::by_name(LATER_LISTS))))
    }

    fn sleep_or_rise(&self, context: &Context<'_>) -> Option<(Step, Txn)> {
        if let Some(own) = &self.standby.sleep {
            return (!self.relies_on_lookouts()).then(|| (Step::Rise, Txn::new().delete(own.clone())));
        }
        let session = self.session.as_ref().filter(|_| self.hunt.idle && self.relies_on_lookouts())?;
        let number = context.numbers.fetch_add(1, Ordering::Relaxed);
        let key = self.keys.idle.key(Name::internal(format!("{session}-{number:x}")));
        let value = Sleeper { wanted: self.wanted() }.encode();
        Some((Step::Sleep, Txn::new().create_owned(key, value, Naming::Unique)))
    }

    pub(super) fn stood_by(
        &mut self,
        step: Step,
        committed: Committed,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        let stamp = committed.stamps.into_iter().next().flatten();
        match step {
            Step::Announce(record) => {
                if let (Some(me), Some(stamp)) = (&mut self.me, stamp) {
                    (me.record, me.stamp) = (record, stamp);
                }
            }
            Step::Disown(stamp) => self.forget_lookout(&stamp),
            Step::Sleep => {
                let target = stamp.as_ref().map(|stamp| WatchTarget::Entry(stamp.key().clone()));
                out.extend(target.map(|target| Output::Watch { slot: OWN_SLEEP, target }));
                self.standby.sleep = stamp;
            }
            Step::Rise => self.standby.end_sleep(out),
            Step::Wake(woken, _) => self.forget_sleepers(woken.iter(), 0, context.now),
            Step::Later => {
                let entries = committed.reads.iter().flat_map(|listing| listing.entries());
                self.later_read(entries.map(|entry| Candidate::of(entry, true, true)).collect(), context);
            }
        }
    }

    pub(super) fn standby_conflicted(
        &mut self,
        step: Step,
        conflict: &Conflict,
        now: Instant,
        out: &mut Outputs,
    ) {
        match step {
            // A lookout was faster.
            Step::Rise => self.standby.end_sleep(out),
            Step::Wake(woken, items) => {
                let gone = woken.iter().filter(|stamp| conflict.keys.contains(stamp.key()));
                self.forget_sleepers(gone, items, now);
            }
            Step::Disown(stamp) => self.forget_lookout(&stamp),
            Step::Announce(_) | Step::Sleep | Step::Later => {}
        }
    }

    /// The entry is not as `stamp` says any more. Unless the watch has told how it is, that is to come.
    fn forget_lookout(&mut self, stamp: &Stamp) {
        if self.workers.get(stamp.key()).is_none_or(|entry| entry.stamp() == stamp) {
            self.standby.lookouts.remove(stamp.key().name());
        }
    }

    /// The request was not applied. The store may be full, and then waiting must not become polling.
    pub(super) fn standby_failed(&mut self, step: &Step, now: Instant) {
        match (step, &mut self.standby.duty) {
            (Step::Sleep | Step::Announce(_), _) => self.standby.refused = Timer::At(now + AFTER_REFUSAL),
            (Step::Later, Some(duty)) => duty.later = Timer::Due,
            _ => {}
        }
    }

    /// These entries are gone, before the watch says so. Sleepers are still owed for so many items.
    fn forget_sleepers<'a>(&mut self, gone: impl Iterator<Item = &'a Stamp>, owed: usize, now: Instant) {
        let Some(duty) = &mut self.standby.duty else { return };
        gone.for_each(|stamp| duty.sleepers.remove(stamp));
        duty.owed = duty.owed.saturating_add(owed);
        self.attend_to_ready(now);
    }

    /// Wakes sleepers for the delayed items that are due, or waits for the first one.
    fn later_read(&mut self, lists: Vec<Candidate>, context: &Context<'_>) {
        let (own_turn, round_trip, now) = (turns(self.rank()), turns(self.lookouts()), millis(context));
        let Some(duty) = &mut self.standby.duty else { return };
        let (due, waiting): (Vec<_>, Vec<_>) = lists.into_iter().partition(|list| list.due <= now);
        if due.is_empty() {
            duty.later_round = 0;
        } else {
            let items = due.iter().map(|list| list.items.max(1)).sum();
            duty.owed = duty.owed.saturating_add(doubled(items, duty.later_round));
            duty.later_round = duty.later_round.saturating_add(1);
            duty.later.not_after(context.now + round_trip);
        }
        // A name without a time is never due.
        if let Some(first) = waiting.iter().map(|list| list.due).min().filter(|due| *due != u64::MAX) {
            duty.later.not_after(context.now + Duration::from_millis(first - now) + own_turn);
        }
    }

    /// The place of this process among the lookouts.
    fn rank(&self) -> usize {
        self.me.as_ref().map_or(0, |me| self.standby.lookouts.range(..me.name.clone()).count())
    }

    /// How many lookouts take turns. The own entry may not have been seen yet.
    fn lookouts(&self) -> usize {
        self.standby.lookouts.len().max(self.rank() + 1)
    }

    fn lookouts_wanted(&self) -> usize {
        (self.workers.len().max(1).ilog2() as usize).max(LOOKOUTS_MIN)
    }
}

impl Timer {
    fn not_after(&mut self, at: Instant) {
        *self = match *self {
            Self::Off => Self::At(at),
            Self::At(before) => Self::At(before.min(at)),
            Self::Due => Self::Due,
        };
    }

    fn tick(&mut self, now: Instant) {
        if self.pending().is_some_and(|at| at <= now) {
            *self = Self::Due;
        }
    }

    fn pending(self) -> Option<Instant> {
        match self {
            Self::At(at) => Some(at),
            Self::Off | Self::Due => None,
        }
    }
}

fn turns(count: usize) -> Duration {
    TURN.saturating_mul(u32::try_from(count).unwrap_or(u32::MAX))
}

fn doubled(items: usize, rounds: u32) -> usize {
    items.saturating_mul(2_usize.saturating_pow(rounds))
}
