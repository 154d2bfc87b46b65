//! Keeps the records of an election on two stores up to date in one of them.
//!
//! The machine watches them, and commits whatever differs from its [`Goal`]. So one path records a term,
//! announces it, ends it, and restores it after a rollback. Each write replaces the tenure by its stamp, and
//! never one with a token that is as large. So a late write cannot undo that of a successor.
//!
//! The fence entry belongs to the session. So one that a rollback has revived ends with that session, or is
//! deleted by its process.

use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use bytes::Bytes;

use super::{Side, state};
use crate::defects::{Bug, planted};
use crate::election::history;
use crate::election::record::{
    CandidateRecord, FENCES, Keys, LeaderRecord, Marker, PairedTerm, TenureRecord, decode, encode,
};
use crate::engine::{Context, Driver, Engine, Input, Machine, Output, Pending, SessionState};
use crate::error::Error;
use crate::names::{Collection, Key, Name};
use crate::session::Lifetime;
use crate::session::commands::{Commands, Restraint, Successor};
use crate::spi::{Entry, Naming, Outcome, Revision, Stamp, Txn, WatchEvent, WatchTarget};
use crate::time::Instant;
use crate::view::View;

/// The pause after a conflict, in which the watches catch up.
const AFTER_CONFLICT: Duration = Duration::from_millis(50);
const AFTER_ERROR: Duration = Duration::from_millis(500);

/// The ids of the watches.
const RECORD: usize = 0;
const CANDIDATES: usize = 1;
const FENCE: usize = 2;

/// What the store should contain.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(in crate::election) struct Goal {
    pub(super) marker: Option<Marker>,
    /// A term, which has a fence entry until it has an `ending`.
    pub(super) tenure: Option<TenureRecord>,
    /// The half that this process must hold, to record a term that has not begun.
    pub(super) half: Option<Stamp>,
}

/// What this process knows of the store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(in crate::election) struct Report {
    /// `None` while the store is away.
    pub(super) sight: Option<Sight>,
    pub(super) restraint: Restraint,
    pub(super) is_drained: bool,
    pub(super) is_closing: bool,
}

impl Default for Report {
    fn default() -> Self {
        Self { sight: None, restraint: Restraint::Unknown, is_drained: false, is_closing: false }
    }
}

/// The entries of the election, as the watches show them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Sight {
    pub(super) occupant: Occupant,
    pub(super) tenure: Option<TenureRecord>,
    /// Whether another process holds the half.
    pub(super) is_half_taken: bool,
    /// Whether this process is a candidate.
    pub(super) stands: bool,
    /// The other candidates, the oldest first.
    pub(super) rivals: Vec<Rival>,
    /// The latest tenure that a commit of this process has stored (C2).
    pub(super) stored: Option<TenureRecord>,
    /// The fence entry of that tenure.
    pub(super) fence: Option<Stamp>,
    /// Whether the store has refused the latest commit.
    pub(super) is_refusing: bool,
}

/// What the leader entry is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Occupant {
    None,
    Marker(Marker),
    /// This node leads the election on this store alone.
    Leader(String),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Rival {
    pub(super) node: String,
    pub(super) priority: i32,
    pub(super) entry: Successor,
}

pub(in crate::election) struct Recorder {
    keys: Keys,
    half_keys: Keys,
    fences: Collection,
    session: SessionState,
    commands: Commands,
    /// `None` while this process takes no part in the election.
    goal: Option<Goal>,
    watches: Option<[Watch; 3]>,
    /// Each commit, with the tenure that it stores.
    pending: Pending<Option<TenureRecord>>,
    stored: Option<TenureRecord>,
    /// The revision of the latest commit. An older view does not show it yet.
    written: Revision,
    is_refusing: bool,
    /// Whether a rollback may have revived a fence entry of this session.
    may_have_revived: bool,
    reported: Option<Report>,
}

#[derive(Default)]
struct Watch {
    view: View,
    is_interrupted: bool,
}

type Outputs = Vec<Output<Delivery>>;

pub(in crate::election) enum Delivery {
    Report(Box<Report>),
    /// The store has refused a commit, and a retry is unlikely to help.
    Refused(Error),
}

impl Machine for Recorder {
    type Request = Option<Goal>;
    type Delivery = Delivery;

    const OBEYS: bool = true;

    fn obey(&mut self, commands: &Commands) {
        self.commands = commands.clone();
    }

    fn on_input(&mut self, input: Input<Option<Goal>>, context: &Context<'_>, out: &mut Outputs) {
        self.session.apply(&input);
        match input {
            Input::Request(goal) => self.goal = goal,
            Input::Watched { watch_id, event } => self.on_watched(usize::from(watch_id), event),
            Input::Committed { tag, outcome } => self.on_committed(tag, outcome, context.now, out),
            Input::Stale { tag } => drop(self.pending.take(tag)),
            Input::Rollback { .. } => {
                // The watches send snapshots of the new generation. This machine has no grant to check.
                self.watches.iter_mut().flatten().for_each(|watch| watch.view.reset());
                self.forget_commits();
                self.may_have_revived = !planted(Bug::RevivedFenceStays);
                out.push(Output::Reconciled);
            }
            Input::SessionDown => {
                self.watches = None;
                self.pending.clear();
                self.forget_commits();
            }
            Input::SessionUp { .. } | Input::Listed { .. } | Input::Tick | Input::Closing => {}
        }
        self.session.expire_timers(context.now);
        self.delete_revived_fences(out);
        self.update_watches(out);
        self.send_commit(out);
        self.report(out);
    }

    fn check_invariants(&self) {
        self.session.check_invariants(&self.pending);
    }

    fn next_wake(&self) -> Option<Instant> {
        self.session.retry_at()
    }

    fn is_idle(&self) -> bool {
        self.pending.is_empty()
    }
}

impl Recorder {
    pub(super) fn new(election: &Name) -> Self {
        Self {
            keys: Keys::new("election", election),
            half_keys: Keys::of_half(election),
            fences: FENCES.of(election),
            session: SessionState::default(),
            commands: Commands::default(),
            goal: None,
            watches: None,
            pending: Pending::default(),
            stored: None,
            written: Revision::default(),
            is_refusing: false,
            may_have_revived: false,
            reported: None,
        }
    }

    fn forget_commits(&mut self) {
        self.stored = None;
        self.written = Revision::default();
    }

    fn on_watched(&mut self, watch_id: usize, event: WatchEvent) {
        let Some(watch) = self.watches.as_mut().and_then(|watches| watches.get_mut(watch_id)) else { return };
        match event {
            WatchEvent::Interrupted => watch.is_interrupted = true,
            WatchEvent::Snapshot { .. } => watch.is_interrupted = false,
            WatchEvent::Changed { .. } | WatchEvent::Discontinuity(_) => {}
        }
        watch.view.apply(event);
    }

    fn on_committed(&mut self, tag: u64, outcome: Result<Outcome, Error>, now: Instant, out: &mut Outputs) {
        let Some(tenure) = self.pending.take(tag) else { return };
        self.is_refusing = outcome.is_err();
        match outcome {
            Ok(Outcome::Committed(committed)) => {
                self.written = committed.revision;
                self.stored = tenure.or(self.stored.take());
            }
            Ok(Outcome::Conflict(_)) => self.session.back_off_until(now + AFTER_CONFLICT),
            Err(error) => {
                self.session.back_off_until(now + AFTER_ERROR);
                if crate::election::state::is_lasting(&error) {
                    out.push(Output::Deliver(Delivery::Refused(error)));
                }
            }
        }
    }

    fn update_watches(&mut self, out: &mut Outputs) {
        let are_wanted = (self.goal.is_some() || self.may_have_revived) && !self.session.is_down();
        if are_wanted == self.watches.is_some() {
            return;
        }
        self.watches = are_wanted.then(Default::default);
        self.written = Revision::default();
        for (watch_id, collection) in (0..).zip([&self.keys.record, &self.half_keys.candidates, &self.fences])
        {
            out.push(if are_wanted {
                Output::Watch { watch_id, target: WatchTarget::Collection(collection.clone()) }
            } else {
                Output::Unwatch { watch_id }
            });
        }
    }

    /// The views, while all watches run.
    fn views(&self) -> Option<[&View; 3]> {
        let watches = self.watches.as_ref()?;
        let are_live = watches.iter().all(|watch| watch.view.is_known() && !watch.is_interrupted);
        are_live.then(|| watches.each_ref().map(|watch| &watch.view))
    }

    /// Deletes the fence entries of this session whose terms have ended.
    fn delete_revived_fences(&mut self, out: &mut Outputs) {
        if !self.may_have_revived || !self.pending.is_empty() || self.session.is_backing_off() {
            return;
        }
        let Some(views) = self.views() else { return };
        let tenure = self.goal.as_ref().and_then(|goal| goal.tenure.as_ref());
        let ongoing = tenure.filter(|tenure| tenure.ending.is_none()).and_then(|it| it.paired.as_ref());
        let wanted = ongoing.map(|term| self.fence_key(term));
        let is_revived = |entry: &&Entry| self.session.owns(entry) && Some(entry.key()) != wanted.as_ref();
        let revived = views[FENCE].entries().find(is_revived).map(|entry| entry.stamp().clone());
        match revived {
            Some(revived) => self.pending.commit(None, Txn::new().delete(revived), out),
            None => self.may_have_revived = false,
        }
    }

    fn send_commit(&mut self, out: &mut Outputs) {
        let Some(goal) = &self.goal else { return };
        let Some(views) = self.views() else { return };
        if !self.pending.is_empty()
            || self.session.is_backing_off()
            || views[RECORD].revision() < self.written
        {
            return;
        }
        let Some(marker) = &goal.marker else { return };
        let leader = views[RECORD].get(&self.keys.leader);
        let found = leader.and_then(Marker::of);
        if found.as_ref() == Some(marker) {
            if let Some(txn) = self.tenure_txn(goal, views) {
                self.pending.commit(goal.tenure.clone(), txn, out);
            }
            return;
        }
        // A marker without a partner binds no store yet.
        let is_replaceable = marker.partner.is_some() && found.is_some_and(|found| found.partner.is_none());
        if leader.is_none() || is_replaceable {
            self.pending.commit(None, put(Txn::new(), &self.keys.leader, leader, marker.encode()), out);
        }
    }

    /// The commit that stores the tenure of `goal`, if one is due.
    fn tenure_txn(&self, goal: &Goal, views: [&View; 3]) -> Option<Txn> {
        let tenure = goal.tenure.as_ref()?;
        let term = tenure.paired.as_ref()?;
        let old_entry = views[RECORD].get(&self.keys.tenure);
        let old = old_entry.and_then(|entry| decode::<TenureRecord>(entry).ok());
        let old_term = old.as_ref().and_then(|old| old.paired.as_ref());
        let is_recorded = old_term.is_some_and(|old| old.fence == term.fence);
        let is_over = tenure.ending.is_some();
        if !is_recorded && (is_over || old_term.is_some_and(|old| old.token >= term.token)) {
            return None;
        }
        let has_fence = views[FENCE].get(&self.fence_key(term)).is_some();
        if old.as_ref() == Some(tenure) && self.stored.as_ref() == Some(tenure) && has_fence != is_over {
            return None;
        }
        let mut txn = put(Txn::new(), &self.keys.tenure, old_entry, encode(tenure));
        if !is_recorded && let Some(key) = &self.keys.history {
            let old = views[RECORD].get(key);
            let since = tenure.since.unwrap_or_default();
            txn = put(
                txn,
                key,
                old,
                history::with_new_term(old, old_entry, &tenure.node, since, Some(term.token)),
            );
        }
        if let Some(half) = &goal.half {
            txn = txn.held(half.clone());
        }
        Some(self.with_fences(txn, views[FENCE], old_term, (!is_over).then_some(term)))
    }

    /// Makes the fence of `new` the only one. The view may lag, so a guard covers that of `old`.
    fn with_fences(
        &self,
        mut txn: Txn,
        fences: &View,
        old: Option<&PairedTerm>,
        new: Option<&PairedTerm>,
    ) -> Txn {
        let new = new.map(|term| self.fence_key(term));
        if !planted(Bug::OldFenceKept) {
            for stale in fences.entries().filter(|entry| Some(entry.key()) != new.as_ref()) {
                txn = txn.delete(stale.stamp().clone());
            }
            let old = old.map(|term| self.fence_key(term));
            if let Some(old) = old.filter(|old| Some(old) != new.as_ref() && fences.get(old).is_none()) {
                txn = txn.absent(old);
            }
        }
        match new {
            Some(new) if fences.get(&new).is_some() => txn.present(new),
            Some(new) if planted(Bug::FenceOutlivesSession) => txn.create(new, Bytes::new()),
            Some(new) => txn.create_owned(new, Bytes::new(), Naming::Reusable),
            None => txn,
        }
    }

    fn fence_key(&self, term: &PairedTerm) -> Key {
        // The name may come from the store.
        self.fences.key(Name::parse(&term.fence).unwrap_or_else(|_| Name::internal("unreadable")))
    }

    fn report(&mut self, out: &mut Outputs) {
        if self.goal.is_none() {
            self.reported = None;
            return;
        }
        let report = Report {
            sight: self.views().map(|views| self.sight(views)),
            restraint: self.commands.of_node(),
            is_drained: self.commands.is_drained,
            is_closing: self.session.is_closing(),
        };
        if self.reported.as_ref() != Some(&report) {
            self.reported = Some(report.clone());
            out.push(Output::Deliver(Delivery::Report(Box::new(report))));
        }
    }

    fn sight(&self, views: [&View; 3]) -> Sight {
        let record = views[RECORD];
        let occupant = match record.get(&self.keys.leader) {
            None => Occupant::None,
            Some(entry) => Marker::of(entry).map_or_else(
                || Occupant::Leader(decode::<LeaderRecord>(entry).map(|it| it.node).unwrap_or_default()),
                Occupant::Marker,
            ),
        };
        let others = views[CANDIDATES].entries().filter(|entry| !self.session.owns(entry));
        let mut rivals: Vec<Rival> = others.filter_map(Rival::of).collect();
        rivals.sort_by_key(|rival| rival.entry.created);
        let term = self.stored.as_ref().and_then(|tenure| tenure.paired.as_ref());
        Sight {
            occupant,
            tenure: record.get(&self.keys.tenure).and_then(|entry| decode(entry).ok()),
            is_half_taken: record.get(&self.half_keys.leader).is_some_and(|half| !self.session.owns(half)),
            stands: views[CANDIDATES].entries().any(|entry| self.session.owns(entry)),
            rivals,
            stored: self.stored.clone(),
            fence: term.and_then(|term| views[FENCE].get(&self.fence_key(term))).map(|it| it.stamp().clone()),
            is_refusing: self.is_refusing,
        }
    }
}

impl Rival {
    fn of(candidate: &Entry) -> Option<Self> {
        let CandidateRecord { node, priority, .. } = decode(candidate).ok()?;
        let entry = Successor { candidate: candidate.key().clone(), created: candidate.created() };
        Some(Self { node, priority, entry })
    }
}

/// Replaces `old`, or creates the entry if there is none.
fn put(txn: Txn, key: &Key, old: Option<&Entry>, value: Bytes) -> Txn {
    match old {
        None => txn.create(key.clone(), value),
        Some(entry) => txn.update(entry.stamp().clone(), value),
    }
}

impl Driver for Recorder {
    /// The election that this recorder reports to. It is set before the first goal.
    type Callers = OnceLock<(Weak<Engine<state::State>>, Side)>;

    fn deliver(engine: &Arc<Engine<Self>>, delivery: Delivery, _: Option<&Arc<Lifetime>>) {
        let Some((pair, side)) = engine.callers.get() else { return };
        let Some(pair) = pair.upgrade() else { return };
        pair.request(match delivery {
            Delivery::Report(report) => state::Request::Report { side: *side, report },
            Delivery::Refused(error) => state::Request::Refused(error),
        });
    }
}
