//! Wakes only as many idle workers as the ready items need. This exists only for speed.
//!
//! With it, one item costs 14 requests among 200 idle workers on etcd (`bench fleet items`). The same
//! fleet without it was not measured.
//!
//! In a small fleet, each waiting worker watches `ready`. In a larger one, a few workers volunteer
//! as *dispatchers*, and say so in their worker entries. Any other worker that finds nothing then
//! *sleeps*: it creates an entry in `idle`, and watches that instead of `ready`. A dispatcher wakes
//! it by deleting the entry. A dispatcher does that also while it is busy with its own items.
//!
//! No wake-up is lost, because dispatchers act on a state and not on an event. While a list and an
//! idle worker both exist, they wake workers one after the other, twice as many in each round. So a
//! frozen dispatcher or idle worker delays an item by one [`CLAIM_TIME`].
//!
//! Nothing here decides which worker gets an item. If a rollback restores an entry in `idle`, that
//! wastes one wake-up.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use super::candidate::Candidate;
use super::claimer::Claimer;
use crate::engine::{Context, Output, invariant};
use crate::names::Name;
use crate::session::commands::Restraint;
use crate::spi::{Change, Committed, Entry, Listing, Naming, Page, Stamp, Txn, WatchEvent, WatchTarget};
use crate::time::Instant;
use crate::view::View;
use crate::work_set::options::hash;
use crate::work_set::record::{IdleWorker, Worker};
use crate::work_set::state::shared::txn::millis;
use crate::work_set::state::shared::workers::unique_name;
use crate::work_set::state::{Core, IDLE_WATCH, OWN_IDLE_WATCH, Outputs, Reply, Reset};

/// A fleet of up to this many workers has no dispatchers. Waking all of them costs less than sleep.
const SMALL_FLEET: usize = 4;
/// A larger fleet has this many dispatchers. It gets one more at 16 workers, and at each doubling.
const DISPATCHERS_MIN: usize = 3;
/// A worker sleeps only beside this many dispatchers. So the loss of one wakes no worker.
const DISPATCHERS_TO_SLEEP: usize = DISPATCHERS_MIN - 1;
/// The mean time between two volunteers, so that one vacancy gets one volunteer.
const VOLUNTEER_GAP: Duration = Duration::from_millis(20);
/// How long a woken worker has for its claim, before the next dispatcher wakes another one.
const CLAIM_TIME: Duration = Duration::from_millis(100);
/// A dispatcher resigns after this long without a caller or a claim. Its handles may be gone.
const RESIGN_AFTER: Duration = Duration::from_secs(30);
/// A worker that could not sleep or volunteer watches `ready` by itself for this long.
const AFTER_REFUSAL: Duration = Duration::from_secs(10);
/// How many lists of `later` a dispatcher reads at once.
const LATER_LISTS: usize = 16;

/// The role of this process: dispatcher, idle worker, or neither.
#[derive(Debug, Default)]
pub(crate) struct Dispatch {
    /// The workers whose entries say that they are dispatchers, in the order of their ranks.
    dispatchers: BTreeSet<Name>,
    /// The entries of earlier names of this process, as they were when it resigned in them.
    resigned: Vec<Stamp>,
    is_large_fleet: bool,
    volunteer: Timer,
    resign: Timer,
    /// Runs after the store has refused one of these writes.
    refused: Timer,
    sleep: Sleep,
    /// `Some` while this process is a dispatcher.
    duty: Option<Duty>,
}

/// Whether this process has an entry in `idle`.
#[derive(Debug, Default)]
enum Sleep {
    /// It has none.
    #[default]
    Awake,
    /// It has this entry, and watches it.
    Asleep(Stamp),
    /// A rollback may have lost this entry. No dispatcher would wake the process, so it deletes it.
    InDoubt(Stamp),
}

impl Sleep {
    fn entry(&self) -> Option<&Stamp> {
        match self {
            Self::Awake => None,
            Self::Asleep(entry) | Self::InDoubt(entry) => Some(entry),
        }
    }
}

#[derive(Debug)]
pub(crate) enum Step {
    /// Writes this worker entry, to volunteer, to resign, or to say what the process claims and keeps, and how it fares.
    Announce(Worker),
    /// Resigns in this entry, which has an earlier name of this process.
    ResignEarlierName(Stamp),
    /// Creates the own entry in `idle`.
    FallAsleep,
    /// Deletes that entry.
    GetUp,
    /// Deletes the entries of idle workers, for this many items.
    Wake { workers: Vec<Stamp>, items: usize },
    /// Reads the first lists of `later`.
    ReadLater,
}

impl Dispatch {
    // Questions of the state ----------------------------------------------------------------------

    /// Whether this process may leave the watch on `ready` to the dispatchers.
    pub(crate) fn relies_on_dispatchers(&self, core: &Core, claimer: &Claimer) -> bool {
        let has_dispatchers = core.workers.is_known() && self.dispatchers.len() >= DISPATCHERS_TO_SLEEP;
        has_dispatchers
            && core.may_claim()
            && core.workers.me().is_some_and(|me| !me.record.is_dispatcher)
            && !matches!(self.sleep, Sleep::InDoubt(_))
            // Dispatchers would wake it again and again for suspects that it may not take.
            && core.admits_suspect()
            && !core.workers.lacks_items()
            && !core.fitness.is_held_back()
            && !self.refused.is_running()
            && !claimer.is_empty()
            && !claimer.has_non_blocking()
    }

    /// Whether this process claims nothing until a dispatcher wakes it.
    pub(crate) fn is_asleep(&self, core: &Core, claimer: &Claimer) -> bool {
        self.sleep.entry().is_some() && self.relies_on_dispatchers(core, claimer)
    }

    /// Whether this process is a dispatcher or an idle worker, so that other workers rely on it.
    pub(crate) fn has_role(&self) -> bool {
        self.duty.is_some() || self.sleep.entry().is_some()
    }

    /// Whether this process is a dispatcher, and knows of idle workers.
    pub(crate) fn has_idle_workers(&self) -> bool {
        self.duty.as_ref().is_some_and(|duty| duty.idle.len() > 0)
    }

    pub(crate) fn next_wake(&self) -> Option<Instant> {
        let of_duty = self
            .duty
            .iter()
            .flat_map(|duty| duty.lists.values().map(|wake_up| wake_up.at).chain(duty.later.at()));
        of_duty.chain([self.volunteer, self.resign, self.refused].into_iter().filter_map(Timer::at)).min()
    }

    pub(crate) fn check_invariants(&self, core: &Core) {
        invariant(
            self.duty.is_none() || is_dispatcher(core),
            "a worker dispatches only while its entry says so",
        );
    }

    // The fleet -----------------------------------------------------------------------------------

    /// Updates the set of dispatchers from an event of the watch on the workers.
    pub(crate) fn note_dispatchers(&mut self, event: &WatchEvent, core: &Core) {
        match event {
            WatchEvent::Snapshot { entries, .. } => {
                self.dispatchers.clear();
                self.resigned.clear();
                entries.iter().for_each(|entry| self.note_worker(entry, core));
            }
            WatchEvent::Changed { changes, .. } => changes.iter().for_each(|change| match change {
                Change::Put(entry) => self.note_worker(entry, core),
                Change::Removed(stamp) => drop(self.dispatchers.remove(stamp.key().name())),
                Change::Touched(_) => {}
            }),
            WatchEvent::Interrupted | WatchEvent::Discontinuity(_) => {}
        }
    }

    fn note_worker(&mut self, entry: &Entry, core: &Core) {
        let serves =
            |worker: Worker| worker.is_dispatcher && worker.dispatches_keys == core.collections.has_keys();
        if Worker::decode(entry.value()).is_some_and(serves) {
            self.dispatchers.insert(entry.key().name().clone());
        } else {
            self.dispatchers.remove(entry.key().name());
        }
    }

    /// The view of the workers has changed. If a worker `announces_delay`, a dispatcher reads
    /// `later`.
    pub(crate) fn on_fleet_changed(&mut self, announces_delay: bool, core: &Core, now: Instant) {
        self.is_large_fleet = core.workers.claimers().nth(SMALL_FLEET).is_some();
        let own_time = now + claim_times(self.rota(core).rank);
        if announces_delay && let Some(duty) = &mut self.duty {
            duty.later.not_after(own_time);
        }
    }

    fn rota(&self, core: &Core) -> Rota {
        let rank = core.workers.own_name().map_or(0, |me| self.dispatchers.range::<Name, _>(..me).count());
        // The watch may not have shown the own entry yet.
        Rota { rank, of: self.dispatchers.len().max(rank + 1) }
    }

    // Roles ---------------------------------------------------------------------------------------

    /// Runs the timers, and begins or ends the duty of a dispatcher.
    pub(crate) fn tick(&mut self, core: &Core, claimer: &mut Claimer, now: Instant, out: &mut Outputs) {
        self.refused.tick(now);
        if is_dispatcher(core) {
            self.volunteer = Timer::Off;
            self.tick_as_dispatcher(core, claimer, now, out);
        } else {
            self.end_duty(out);
            self.resign = Timer::Off;
            self.tick_as_volunteer(core, claimer, now);
        }
    }

    /// A waiting worker volunteers for a vacancy, after a delay that depends on its name.
    fn tick_as_volunteer(&mut self, core: &Core, claimer: &Claimer, now: Instant) {
        let has_vacancy = self.is_large_fleet && self.dispatchers.len() < dispatchers_wanted(core);
        let volunteer = if has_vacancy { core.workers.own_name() } else { None };
        let Some(me) = volunteer else {
            self.volunteer = Timer::Off;
            return;
        };
        if claimer.is_waiting() || (!claimer.is_empty() && self.sleep.entry().is_some()) {
            let span = VOLUNTEER_GAP.as_micros() as u64 * core.workers.view().len().max(1) as u64;
            self.volunteer.not_after(now + Duration::from_micros(hash(me.as_str().as_bytes(), 0) % span));
        }
        self.volunteer.tick(now);
    }

    fn tick_as_dispatcher(&mut self, core: &Core, claimer: &mut Claimer, now: Instant, out: &mut Outputs) {
        if claimer.is_empty() && core.held.is_empty() {
            self.resign.not_after(now + RESIGN_AFTER);
            self.resign.tick(now);
        } else {
            self.resign = Timer::Off;
        }
        let may_claim =
            core.restraint == Restraint::Free && self.has_idle_workers() && !core.fitness.is_paused();
        let own_demand = if may_claim { claimer.demand(core).items } else { 0 };
        let rota = self.rota(core);
        let duty = self.duty.get_or_insert_with(|| {
            let target = WatchTarget::Collection(core.collections.idle.clone());
            out.push(Output::Watch { watch_id: IDLE_WATCH, target });
            Duty { later: Timer::Due, ..Duty::default() }
        });
        duty.later.tick(now);
        if duty.run_wake_ups(own_demand, rota, now) {
            claimer.search_again();
        }
    }

    /// The roles end with the session. Otherwise a dispatcher watches again, and an idle worker gets up.
    pub(crate) fn reset(&mut self, cause: Reset, out: &mut Outputs) {
        if cause == Reset::SessionDown {
            *self = Self::default();
            return;
        }
        let Self {
            sleep,
            duty: _,
            // The next snapshot of the workers replaces these.
            dispatchers: _,
            resigned: _,
            is_large_fleet: _,
            // Timers stay.
            volunteer: _,
            resign: _,
            refused: _,
        } = self;
        if let Sleep::Asleep(entry) = sleep {
            *sleep = Sleep::InDoubt(entry.clone());
        }
        self.end_duty(out);
    }

    fn end_duty(&mut self, out: &mut Outputs) {
        if self.duty.take().is_some() {
            out.push(Output::Unwatch { watch_id: IDLE_WATCH });
        }
    }

    fn end_sleep(&mut self, out: &mut Outputs) {
        if std::mem::take(&mut self.sleep).entry().is_some() {
            out.push(Output::Unwatch { watch_id: OWN_IDLE_WATCH });
        }
    }

    // Watches -------------------------------------------------------------------------------------

    /// Makes sure that some worker takes the lists that the watch on `ready` shows. Without idle
    /// workers to wake, that is the job of the own claimer.
    pub(crate) fn assign_ready_lists(&mut self, core: &Core, claimer: &mut Claimer, now: Instant) {
        let rota = self.rota(core);
        if let Some(duty) = &mut self.duty {
            duty.plan_wake_ups(claimer.ready_lists(), rota, now);
        }
        if self.has_idle_workers() && !core.workers.lacks_items() {
            claimer.ignore_ready_lists();
        } else {
            claimer.pursue_ready_lists(core, now);
        }
    }

    pub(crate) fn on_idle_workers_changed(
        &mut self,
        event: WatchEvent,
        core: &Core,
        claimer: &mut Claimer,
        now: Instant,
    ) {
        if let Some(duty) = &mut self.duty {
            duty.idle.apply(event);
            self.assign_ready_lists(core, claimer, now);
        }
    }

    /// Wakes this process if its entry in `idle` is gone.
    pub(crate) fn on_own_entry_changed(
        &mut self,
        event: &WatchEvent,
        claimer: &mut Claimer,
        out: &mut Outputs,
    ) {
        let Some(own) = self.sleep.entry() else { return };
        let is_gone = match event {
            WatchEvent::Snapshot { entries, revision, .. } => {
                entries.is_empty() && *revision >= own.created()
            }
            WatchEvent::Changed { changes, .. } => changes.iter().any(|it| matches!(it, Change::Removed(_))),
            WatchEvent::Interrupted | WatchEvent::Discontinuity(_) => false,
        };
        if is_gone {
            self.end_sleep(out);
            claimer.search_again();
        }
    }

    // Requests ------------------------------------------------------------------------------------

    pub(crate) fn next_request(
        &mut self,
        core: &Core,
        claimer: &Claimer,
        context: &Context<'_>,
    ) -> Option<(Step, Txn)> {
        self.announce(core, claimer)
            .or_else(|| self.resign_earlier_name(core))
            .or_else(|| self.duty.as_mut()?.wake_workers(core))
            .or_else(|| self.duty.as_mut()?.read_later(core))
            .or_else(|| self.sleep_or_get_up(core, claimer, context))
    }

    fn announce(&self, core: &Core, claimer: &Claimer) -> Option<(Step, Txn)> {
        if self.refused.is_running() {
            return None;
        }
        let me = core.workers.me()?;
        let is_dispatcher = if me.record.is_dispatcher {
            // One dispatcher too many may stay, because the wanted number changes with the fleet.
            self.resign != Timer::Due && self.rota(core).rank <= dispatchers_wanted(core)
        } else {
            self.volunteer == Timer::Due
        };
        let is_open = !core.is_shutting_down();
        let is_worker = if is_open { claimer.is_worker(core) } else { None };
        let claims = is_worker.unwrap_or(me.record.claims);
        let is_dispatcher = is_dispatcher && is_open && claims;
        let dispatches_keys = is_dispatcher && core.collections.has_keys();
        let record = Worker {
            claims,
            is_dispatcher,
            dispatches_keys,
            keeping: core.workers.keeping(),
            condition: core.fitness.condition(),
            crashes: core.fitness.crashes(),
            ..me.record
        };
        (record != me.record)
            .then(|| (Step::Announce(record), Txn::new().update(me.stamp.clone(), record.encode())))
    }

    /// An earlier name of this process keeps its entry, which must not pass for a dispatcher. Nor may
    /// it pass for a worker once this process is none, or the work-set could not be deleted.
    fn resign_earlier_name(&self, core: &Core) -> Option<(Step, Txn)> {
        let is_earlier = |name: &&Name| core.is_own_name(name) && core.workers.own_name() != Some(*name);
        let claimers = (!core.workers.is_claimer()).then(|| core.workers.claimers()).into_iter().flatten();
        let keepers = (core.keeps_most > 0).then(|| core.workers.keepers()).into_iter().flatten();
        let names = self.dispatchers.iter().chain(claimers).chain(keepers.map(|(name, _)| name));
        let names = names.chain(core.fitness.own_names()).filter(is_earlier);
        let entry =
            names.filter_map(|name| core.workers.get(name)).find(|it| !self.resigned.contains(it.stamp()))?;
        let record = Worker { due: Worker::decode(entry.value())?.due, ..Worker::default() };
        let txn = Txn::new().update(entry.stamp().clone(), record.encode());
        Some((Step::ResignEarlierName(entry.stamp().clone()), txn))
    }

    fn sleep_or_get_up(&self, core: &Core, claimer: &Claimer, context: &Context<'_>) -> Option<(Step, Txn)> {
        let may_sleep = || self.relies_on_dispatchers(core, claimer);
        if let Some(own) = self.sleep.entry() {
            return (!may_sleep()).then(|| (Step::GetUp, Txn::new().delete(own.clone())));
        }
        if !claimer.is_waiting() || !may_sleep() {
            return None;
        }
        let session = core.session.id()?;
        let key = core.collections.idle.key(unique_name(session, context));
        let value = IdleWorker { wanted: claimer.demand(core).items }.encode();
        Some((Step::FallAsleep, Txn::new().create_owned(key, value, Naming::Unique)))
    }

    // Replies -------------------------------------------------------------------------------------

    pub(crate) fn on_reply(
        &mut self,
        step: Step,
        reply: Reply,
        core: &mut Core,
        claimer: &mut Claimer,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        let now = context.now;
        let first_stamp = |committed: Committed| committed.stamps.into_iter().next().flatten();
        match (step, reply) {
            (Step::Announce(record), Reply::Committed(committed)) => {
                if let Some(stamp) = first_stamp(committed) {
                    core.workers.on_announced(record, stamp);
                }
            }
            (Step::FallAsleep, Reply::Committed(committed)) => {
                if let Some(entry) = first_stamp(committed) {
                    let target = WatchTarget::Entry(entry.key().clone());
                    out.push(Output::Watch { watch_id: OWN_IDLE_WATCH, target });
                    self.sleep = Sleep::Asleep(entry);
                }
            }
            // The store may be full. Waiting must not become polling then.
            (Step::Announce(_) | Step::FallAsleep, Reply::Failed(_)) => {
                self.refused = Timer::At(now + AFTER_REFUSAL);
            }
            (Step::ResignEarlierName(stamp), Reply::Committed(_) | Reply::Conflict(_)) => {
                self.on_resigned(&stamp, core);
            }
            // A conflict means that a dispatcher has deleted the entry first.
            (Step::GetUp, Reply::Committed(_) | Reply::Conflict(_)) => self.end_sleep(out),
            (Step::Wake { workers, .. }, Reply::Committed(_)) => {
                self.on_awake(&workers, 0, core, claimer, now)
            }
            (Step::Wake { mut workers, items }, Reply::Conflict(conflict)) => {
                workers.retain(|worker| conflict.keys.contains(worker.key()));
                self.on_awake(&workers, items, core, claimer, now);
            }
            (Step::ReadLater, reply) => {
                let rota = self.rota(core);
                match (&mut self.duty, reply) {
                    (Some(duty), Reply::Committed(committed)) => {
                        duty.on_later_read(&committed, rota, core, context)
                    }
                    (Some(duty), Reply::Failed(_)) => duty.later = Timer::Due,
                    _ => {}
                }
            }
            _ => {}
        }
    }

    /// The entry of an earlier name has changed since `stamp`. If the watch has not yet shown how,
    /// this drops the name from the dispatchers ahead of it.
    fn on_resigned(&mut self, stamp: &Stamp, core: &Core) {
        if core.workers.view().get(stamp.key()).is_none_or(|entry| entry.stamp() == stamp) {
            self.dispatchers.remove(stamp.key().name());
            self.resigned.push(stamp.clone());
        }
    }

    /// Drops idle workers whose entries are gone, ahead of the watch. `items` still need a worker.
    fn on_awake(
        &mut self,
        workers: &[Stamp],
        items: usize,
        core: &Core,
        claimer: &mut Claimer,
        now: Instant,
    ) {
        let Some(duty) = &mut self.duty else { return };
        for worker in workers {
            duty.idle.remove(worker);
        }
        duty.unassigned = duty.unassigned.saturating_add(items);
        self.assign_ready_lists(core, claimer, now);
    }
}

/// The state of a dispatcher.
#[derive(Debug, Default)]
struct Duty {
    /// The entries of the idle workers.
    idle: View,
    /// The lists in `ready`, while there are idle workers.
    lists: BTreeMap<Name, WakeUp>,
    /// For how many items workers are to be woken.
    unassigned: usize,
    /// When to read `later`.
    later: Timer,
    /// How many of those reads in a row have shown items that are due.
    later_round: u32,
}

/// When this dispatcher next wakes workers for one list.
#[derive(Debug)]
struct WakeUp {
    at: Instant,
    round: u32,
    items: usize,
    /// Whether the dispatcher first claims from the list itself, and so gets its share of the
    /// items.
    is_own: bool,
}

/// The position of this process among the dispatchers, which act one after the other.
#[derive(Clone, Copy)]
struct Rota {
    rank: usize,
    of: usize,
}

impl Duty {
    /// Plans a wake-up for each new list. A hash of its name decides which dispatcher is first.
    fn plan_wake_ups<'a>(&mut self, ready: impl Iterator<Item = &'a Entry>, rota: Rota, now: Instant) {
        let mut before = std::mem::take(&mut self.lists);
        let rank = rota.rank as u64;
        let dispatchers = rota.of as u64;
        let idle = self.idle.len() as u64;
        if idle == 0 {
            self.unassigned = 0;
            return;
        }
        for entry in ready {
            let name = entry.key().name();
            let mut wake_up = before.remove(name).unwrap_or_else(|| {
                let drawn = hash(name.as_str().as_bytes(), 0);
                let ahead = (rank + drawn % dispatchers) % dispatchers;
                let is_own = ahead == 0 && drawn / dispatchers % (dispatchers + idle) < dispatchers;
                WakeUp { at: now + claim_times(ahead as usize), round: 0, items: 0, is_own }
            });
            // An unreadable list needs a worker too, which deletes it.
            wake_up.items = Candidate::ready(entry).items.max(1);
            self.lists.insert(name.clone(), wake_up);
        }
    }

    /// Runs the wake-ups that are due. Returns whether this process keeps some items for its own
    /// callers, which want `own_demand` items.
    fn run_wake_ups(&mut self, own_demand: usize, rota: Rota, now: Instant) -> bool {
        let mut kept = 0;
        for wake_up in self.lists.values_mut().filter(|wake_up| wake_up.at <= now) {
            let own =
                if std::mem::take(&mut wake_up.is_own) { wake_up.items.min(own_demand - kept) } else { 0 };
            kept += own;
            self.unassigned = self.unassigned.saturating_add(doubled(wake_up.items - own, wake_up.round));
            wake_up.at = now + claim_times(rota.of);
            wake_up.round = wake_up.round.saturating_add(1);
        }
        kept > 0
    }

    /// Builds the request that wakes the workers which have slept longest.
    fn wake_workers(&mut self, core: &Core) -> Option<(Step, Txn)> {
        if self.unassigned == 0 {
            return None;
        }
        let mut idle: Vec<&Entry> = self.idle.entries().collect();
        idle.sort_by_key(|entry| entry.created());
        let mut workers = Vec::new();
        let mut items = 0;
        for entry in idle.into_iter().take(core.limits.items) {
            if items >= self.unassigned {
                break;
            }
            items = items.saturating_add(IdleWorker::decode(entry.value()).map_or(1, |it| it.wanted.max(1)));
            workers.push(entry.stamp().clone());
        }
        if workers.is_empty() {
            self.unassigned = 0;
            return None;
        }
        let items = items.min(self.unassigned);
        self.unassigned -= items;
        let txn = workers.iter().cloned().fold(Txn::new(), Txn::delete);
        Some((Step::Wake { workers, items }, txn))
    }

    fn read_later(&mut self, core: &Core) -> Option<(Step, Txn)> {
        if self.later != Timer::Due || self.idle.len() == 0 {
            return None;
        }
        self.later = Timer::Off;
        Some((
            Step::ReadLater,
            Txn::new().read_back(core.collections.later.clone(), Page::by_name(LATER_LISTS)),
        ))
    }

    /// Has workers woken for the delayed items that are due, and sets the timer for the next one.
    fn on_later_read(&mut self, committed: &Committed, rota: Rota, core: &Core, context: &Context<'_>) {
        let now = millis(context.wall);
        let lists = committed.reads.iter().flat_map(Listing::entries).map(Candidate::later);
        let (due, waiting): (Vec<_>, Vec<_>) = lists.partition(|list| list.due <= now);
        if due.is_empty() {
            self.later_round = 0;
        } else {
            let items = due.iter().map(|list| list.items.max(1)).sum();
            self.unassigned = self.unassigned.saturating_add(doubled(items, self.later_round));
            self.later_round = self.later_round.saturating_add(1);
            self.later.not_after(context.now + claim_times(rota.of));
        }
        let times = waiting.iter().map(|list| list.due).chain(core.workers.next_announced(now));
        // A name without a time is never due.
        if let Some(first) = times.min().filter(|due| *due != u64::MAX) {
            self.later.not_after(context.now + Duration::from_millis(first - now) + claim_times(rota.rank));
        }
    }
}

/// A timer that remembers that it has fired.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Timer {
    #[default]
    Off,
    At(Instant),
    Due,
}

impl Timer {
    /// Sets the timer to `at`, unless it fires earlier.
    fn not_after(&mut self, at: Instant) {
        *self = match *self {
            Self::Off => Self::At(at),
            Self::At(before) => Self::At(before.min(at)),
            Self::Due => Self::Due,
        };
    }

    fn tick(&mut self, now: Instant) {
        if self.at().is_some_and(|at| at <= now) {
            *self = Self::Due;
        }
    }

    fn at(self) -> Option<Instant> {
        match self {
            Self::At(at) => Some(at),
            Self::Off | Self::Due => None,
        }
    }

    fn is_running(self) -> bool {
        self.at().is_some()
    }
}

fn is_dispatcher(core: &Core) -> bool {
    core.workers.me().is_some_and(|me| me.record.is_dispatcher)
}

fn dispatchers_wanted(core: &Core) -> usize {
    (core.workers.view().len().max(1).ilog2() as usize).max(DISPATCHERS_MIN)
}

fn claim_times(count: usize) -> Duration {
    CLAIM_TIME.saturating_mul(u32::try_from(count).unwrap_or(u32::MAX))
}

fn doubled(items: usize, rounds: u32) -> usize {
    items.saturating_mul(2_usize.saturating_pow(rounds))
}
