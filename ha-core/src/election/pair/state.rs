//! The protocol of one process in an election on two stores (P9).
//!
//! A standby takes the first half only while it sees the second one vacant, and then the second. With both,
//! it records a token in each store, and the term begins. It gives back a half that leads to no term. A
//! leader takes a lost half again as soon as it is vacant.
//!
//! Two terms never overlap. A term begins at an instant at which its process holds both halves, and the
//! leader of any other term would hold one of them then. All else here concerns progress.

mod stall;
mod standbys;
mod term;

use std::collections::VecDeque;
use std::time::Duration;

use super::Side;
use super::pairing::{Pairing, Verdict};
use super::recorder::{Goal, Occupant, Report, Sight};
use crate::defects::{Bug, planted};
use crate::election::record::TenureRecord;
use crate::election::state::{self as one_store, Admission, Candidacy, Elected, shuts_down};
use crate::engine::{Context, Input, Machine, Output, invariant};
use crate::error::{Error, ErrorKind};
use crate::names::Name;
use crate::session::commands::{Restraint, Successor};
use crate::session::{Grant, Heartbeats, LossReason};
use crate::time::Instant;
use crate::token::Token;
use stall::Trouble;
use standbys::Standbys;
use term::Phase;

/// The least time that a standby has to get from one half to a term. It then pauses for as long.
const LEAST_PATIENCE: Duration = Duration::from_secs(2);
/// The pause after a store has refused a candidate for a lasting reason.
const AFTER_REFUSAL: Duration = Duration::from_secs(1);

pub(in crate::election) enum Request {
    Caller(one_store::Request),
    Report {
        side: Side,
        report: Box<Report>,
    },
    Half {
        side: Side,
        event: HalfEvent,
    },
    /// A store has refused a marker or a term for a lasting reason.
    Refused(Error),
    /// A half was regained after the other one had run out.
    Gap,
}

impl From<one_store::Request> for Request {
    fn from(request: one_store::Request) -> Self {
        Self::Caller(request)
    }
}

/// What happens to the task that holds a half.
pub(in crate::election) enum HalfEvent {
    Granted(Grant),
    Refused(Error),
    Suspect(bool),
    /// The grant has ended. The task keeps the half until it is told to release it.
    Lost {
        reason: LossReason,
        successor: Option<Successor>,
    },
    /// The task has ended, or its runtime has stopped and dropped it.
    Gone {
        is_stopped: bool,
    },
}

pub(in crate::election) enum Delivery {
    /// A term begins, if both halves are still valid.
    Begun {
        elected: Box<Elected>,
        token: Token,
        halves: [Grant; 2],
    },
    Rejected {
        caller: u64,
        error: Error,
    },
    /// The grant of `leadership` ends now.
    Ended {
        leadership: u64,
        reason: LossReason,
    },
    /// The halves are about to be released, so they reserve the term no longer.
    Over,
    /// The resignation or the transfer of `caller` is done, or has failed.
    Answered {
        caller: u64,
        result: Result<(), Error>,
    },
    /// A half has become suspect, healthy or lost.
    StandingChanged,
    /// The cause and the message of the stall of this election.
    Stall(Option<(&'static str, String)>),
    Order {
        side: Side,
        order: Order,
    },
}

/// Work for the parts of one store.
pub(in crate::election) enum Order {
    Stand(Candidacy),
    Release(Option<Successor>),
    /// The term continues on this half too.
    Regain(Grant),
    Half(one_store::Request),
    Recorder(Option<Box<Goal>>),
}

type Outputs = Vec<Output<Delivery>>;

pub(in crate::election) struct State {
    name: Name,
    node: Name,
    /// Tells the terms of this process from those of others with the same token.
    random: u64,
    pairing: Pairing,
    /// What the markers said when both stores were seen last. It is not updated during a term.
    verdict: Option<Verdict>,
    stores: [Store; 2],
    waiters: VecDeque<Waiter>,
    is_healthy: bool,
    phase: Phase,
    /// The end of the latest term of this process, for a store that was away then.
    last_tenure: Option<TenureRecord>,
    last_leadership: u64,
    /// Since when this standby has seen both halves vacant.
    vacant_since: Option<Instant>,
    /// When this standby gives back the halves that it holds.
    give_up_at: Option<Instant>,
    /// Until when it lets other standbys try.
    paused_until: Option<Instant>,
    trouble: Trouble,
    standbys: Standbys,
}

struct Waiter {
    caller: u64,
    candidacy: Candidacy,
}

#[derive(Default)]
struct Store {
    report: Report,
    half: Half,
    refused_until: Option<Instant>,
    /// Whether its coordinator runs no more tasks.
    is_stopped: bool,
    /// The latest orders that were sent.
    admission: Admission,
    is_withheld: bool,
    goal: Option<Goal>,
}

#[derive(Default)]
enum Half {
    #[default]
    None,
    Standing(Candidacy),
    /// An operator or a shutdown may have ended the grant. Other processes still cannot get the half.
    Held {
        grant: Grant,
        is_suspect: bool,
    },
    /// Its task has been told to end.
    Leaving,
}

impl Store {
    fn sight(&self) -> Option<&Sight> {
        self.report.sight.as_ref()
    }

    fn grant(&self) -> Option<&Grant> {
        match &self.half {
            Half::Held { grant, .. } => Some(grant),
            Half::None | Half::Standing(_) | Half::Leaving => None,
        }
    }

    fn is_held_firmly(&self) -> bool {
        matches!(self.half, Half::Held { is_suspect: false, .. }) && self.sight().is_some()
    }
}

impl Machine for State {
    type Request = Request;
    type Delivery = Delivery;

    fn on_input(&mut self, input: Input<Request>, context: &Context<'_>, out: &mut Outputs) {
        match input {
            Input::Request(Request::Caller(request)) => self.on_caller(request, context, out),
            // A report may have been under way when its recorder was stopped.
            Input::Request(Request::Report { side, report }) if self.stores[side].goal.is_some() => {
                self.stores[side].report = *report;
            }
            Input::Request(Request::Half { side, event }) => self.on_half(side, event, context, out),
            Input::Request(Request::Refused(error)) => self.on_refused(&error, out),
            Input::Request(Request::Gap) => self.lose_term(LossReason::Expired, context, out),
            // The halves and the recorders deal with the sessions, the rollbacks and the shutdowns.
            Input::Rollback { .. } => out.push(Output::Reconciled),
            _ => {}
        }
        self.advance(context, out);
    }

    fn check_invariants(&self) {
        let holds_one = self.stores.iter().any(|store| store.grant().is_some());
        invariant(!matches!(self.phase, Phase::Leading(_)) || holds_one, "a leader holds a half");
        invariant(
            !matches!(self.phase, Phase::Leading(_)) || self.is_healthy,
            "an unhealthy service does not lead",
        );
        invariant(
            !matches!(self.phase, Phase::Recording(_)) || !self.waiters.is_empty(),
            "a term is recorded only for a caller",
        );
    }

    fn next_wake(&self) -> Option<Instant> {
        let refusals = self.stores.iter().map(|store| store.refused_until);
        let timers = [self.give_up_at, self.paused_until, self.phase.next_wake(), self.trouble.next_wake()];
        timers.into_iter().chain([self.standbys.next_wake()]).chain(refusals).flatten().min()
    }

    fn is_idle(&self) -> bool {
        self.waiters.is_empty()
            && matches!(self.phase, Phase::Standby)
            && self.stores.iter().all(|store| matches!(store.half, Half::None))
    }
}

impl State {
    pub(super) fn new(name: Name, node: Name, [random, first_id, second_id]: [u64; 3]) -> Self {
        Self {
            name,
            node,
            random,
            pairing: Pairing::new([first_id, second_id]),
            verdict: None,
            stores: Default::default(),
            waiters: VecDeque::new(),
            is_healthy: true,
            phase: Phase::Standby,
            last_tenure: None,
            last_leadership: 0,
            vacant_since: None,
            give_up_at: None,
            paused_until: None,
            trouble: Trouble::default(),
            standbys: Standbys::default(),
        }
    }

    /// What both stores show, unless one is away.
    fn sights(&self) -> Option<[&Sight; 2]> {
        Some([self.stores[0].sight()?, self.stores[1].sight()?])
    }

    fn is_closing(&self) -> bool {
        self.stores.iter().any(|store| store.report.is_closing || store.is_stopped)
    }

    fn is_drained(&self) -> bool {
        self.stores.iter().any(|store| store.report.is_drained)
    }

    // Inputs --------------------------------------------------------------------------------------

    fn on_caller(&mut self, request: one_store::Request, context: &Context<'_>, out: &mut Outputs) {
        use one_store::Request as Caller;
        match request {
            Caller::Campaign { caller, candidacy } => self.waiters.push_back(Waiter { caller, candidacy }),
            Caller::Cancel { caller } => self.waiters.retain(|waiter| waiter.caller != caller),
            Caller::Resign { leadership, caller, ending } => {
                self.on_resign(leadership, caller, ending, context, out)
            }
            Caller::Transfer { target, caller } => self.on_transfer(&target, caller, out),
            Caller::Undelivered { caller, candidacy, .. } => {
                self.waiters.push_front(Waiter { caller, candidacy });
                self.abandon_term(context, out);
            }
            Caller::Health(is_healthy) => {
                self.is_healthy = is_healthy;
                if !is_healthy {
                    self.lose_term(LossReason::Unhealthy, context, out);
                }
            }
            // Only the election of one store gets these.
            Caller::StepDown { .. } | Caller::Exposed | Caller::Admit(_) => {}
        }
    }

    fn on_half(&mut self, side: Side, event: HalfEvent, context: &Context<'_>, out: &mut Outputs) {
        let store = &mut self.stores[side];
        match (event, &mut store.half) {
            (HalfEvent::Granted(grant), Half::Standing(_)) => {
                store.half = Half::Held { grant: grant.clone(), is_suspect: false };
                match self.phase {
                    Phase::Leading(_) => order(side, Order::Regain(grant), out),
                    Phase::Standby | Phase::Recording(_) => {}
                    Phase::Ending(_) | Phase::Resigning(_) => self.release(side, None, out),
                }
            }
            (HalfEvent::Suspect(is_late), Half::Held { is_suspect, .. }) => {
                *is_suspect = is_late;
                out.push(Output::Deliver(Delivery::StandingChanged));
            }
            (HalfEvent::Lost { reason, successor }, Half::Held { .. }) => {
                self.on_half_lost(side, reason, successor, context, out);
            }
            (HalfEvent::Refused(error), _) => {
                store.refused_until = Some(context.now + AFTER_REFUSAL);
                self.on_refused(&error, out);
            }
            (HalfEvent::Gone { is_stopped }, half) => {
                store.is_stopped |= is_stopped;
                // Only the end of its coordinator ends a task that holds a half.
                let was_held = matches!(std::mem::take(half), Half::Held { .. });
                if was_held {
                    self.on_half_lost(side, LossReason::Shutdown, None, context, out);
                }
            }
            // The half is being released.
            (HalfEvent::Granted(_) | HalfEvent::Suspect(_) | HalfEvent::Lost { .. }, _) => {}
        }
    }

    /// A leader keeps trying, and the stalls of that store report it.
    fn on_refused(&mut self, error: &Error, out: &mut Outputs) {
        if matches!(self.phase, Phase::Standby | Phase::Recording(_)) {
            self.reject_waiters(|| error.duplicate(), out);
        }
    }

    fn reject_waiters(&mut self, error: impl Fn() -> Error, out: &mut Outputs) {
        for Waiter { caller, .. } in self.waiters.drain(..) {
            out.push(Output::Deliver(Delivery::Rejected { caller, error: error() }));
        }
    }

    // Decisions, after each input -----------------------------------------------------------------

    fn advance(&mut self, context: &Context<'_>, out: &mut Outputs) {
        let now = context.now;
        self.paused_until.take_if(|until| *until <= now);
        for store in &mut self.stores {
            store.refused_until.take_if(|until| *until <= now);
        }
        if self.is_closing() {
            self.reject_waiters(shuts_down, out);
        }
        self.check_term(now, out);
        self.check_markers(out);
        self.check_attempt(context, out);
        self.advance_resignation(now, out);
        self.review_standbys(now);
        for side in 0..2 {
            self.update_half(side, out);
            self.update_recorder(side, out);
        }
        self.check_trouble(now, out);
    }

    fn review_standbys(&mut self, now: Instant) {
        let [first, second] = &self.stores;
        match (&self.phase, first.sight(), second.sight()) {
            (Phase::Leading(_), Some(first), Some(second)) => self.standbys.review([first, second], now),
            _ => self.standbys = Standbys::default(),
        }
    }

    fn check_markers(&mut self, out: &mut Outputs) {
        if !matches!(self.phase, Phase::Standby | Phase::Recording(_)) {
            return;
        }
        let [first, second] = &self.stores;
        let Some((first, second)) = first.sight().zip(second.sight()) else { return };
        self.verdict = Some(self.pairing.judge([&first.occupant, &second.occupant]));
        if let Some(Verdict::Foreign(reason)) = self.verdict {
            let name = self.name.clone();
            let error = || {
                Error::new(ErrorKind::Incompatible, "campaign").on(format_args!("\"{name}\"")).because(format_args!(
                    "its two stores are no pair: {reason}; give all nodes the same two stores, or see `hactl unpair`"
                ))
            };
            self.reject_waiters(error, out);
        }
    }

    /// The options with which this process wants the halves, if it does.
    fn candidacy(&self) -> Option<&Candidacy> {
        match &self.phase {
            _ if self.is_closing() || self.is_drained() => None,
            Phase::Leading(term) => Some(&term.candidacy),
            Phase::Standby | Phase::Recording(_) if self.verdict == Some(Verdict::Paired) => {
                self.waiters.front().map(|waiter| &waiter.candidacy)
            }
            _ => None,
        }
    }

    /// Whether this standby may take halves: it reaches both stores, and no other process holds the second.
    fn may_begin(&self) -> bool {
        let Some(sights) = self.sights() else { return false };
        let is_second_vacant = !sights[1 - self.pairing.first()].is_half_taken;
        self.candidacy().is_some()
            && self.is_healthy
            && self.paused_until.is_none()
            && self.stores.iter().all(|store| store.report.restraint == Restraint::Free)
            && sights.iter().all(|sight| sight.stands)
            && (is_second_vacant || planted(Bug::StandbyKeepsHalf) || planted(Bug::TermBeginsWithOneHalf))
    }

    /// Takes a standby from its halves to a term, or gives them back.
    fn check_attempt(&mut self, context: &Context<'_>, out: &mut Outputs) {
        if !matches!(self.phase, Phase::Standby | Phase::Recording(_)) {
            self.vacant_since = None;
            self.give_up_at = None;
            return;
        }
        let now = context.now;
        let patience = LEAST_PATIENCE.max(context.ttl.unwrap_or_default() / 2);
        let is_vacant = self.sights().is_some_and(|sights| sights.iter().all(|sight| !sight.is_half_taken));
        self.vacant_since = is_vacant.then(|| self.vacant_since.unwrap_or(now));
        if self.give_up_at.is_some_and(|at| at <= now) && !planted(Bug::StandbyKeepsHalf) {
            self.paused_until = Some(now + patience);
        }
        let first = self.pairing.first();
        let holds = self.stores.each_ref().map(|store| store.grant().is_some());
        let may_keep = self.may_begin() && holds[first];
        self.give_up_at = may_keep.then(|| self.give_up_at.filter(|at| now < *at).unwrap_or(now + patience));
        if may_keep && (holds[1 - first] || planted(Bug::TermBeginsWithOneHalf)) {
            return self.record_term(context, out);
        }
        if matches!(self.phase, Phase::Recording(_)) {
            return self.abandon_term(context, out);
        }
        for side in (0..2).filter(|side| holds[*side] && !may_keep) {
            self.release(side, None, out);
        }
    }

    fn release(&mut self, side: Side, successor: Option<Successor>, out: &mut Outputs) {
        let half = &mut self.stores[side].half;
        if !matches!(half, Half::None | Half::Leaving) {
            *half = Half::Leaving;
            order(side, Order::Release(successor), out);
        }
    }

    /// Keeps the candidate for the half, and tells it when to try.
    fn update_half(&mut self, side: Side, out: &mut Outputs) {
        // This machine watches the heartbeats of a term.
        let wanted = self.candidacy().map(|it| Candidacy { heartbeats: Heartbeats::default(), ..it.clone() });
        let admission = self.admission(side);
        // A half marks the election as withheld. It must not resign by itself before the end is recorded.
        let is_withheld = !self.is_healthy && matches!(self.phase, Phase::Standby) && wanted.is_some();
        let store = &mut self.stores[side];
        if store.admission != admission {
            store.admission = admission;
            order(side, Order::Half(one_store::Request::Admit(admission)), out);
        }
        if store.is_withheld != is_withheld {
            store.is_withheld = is_withheld;
            order(side, Order::Half(one_store::Request::Health(!is_withheld)), out);
        }
        match (&store.half, wanted) {
            (Half::None, Some(candidacy)) if store.refused_until.is_none() => {
                store.half = Half::Standing(candidacy.clone());
                order(side, Order::Stand(candidacy), out);
            }
            (Half::Standing(candidacy), wanted) if Some(candidacy) != wanted.as_ref() => {
                self.release(side, None, out)
            }
            _ => {}
        }
    }

    fn admission(&self, side: Side) -> Admission {
        let first = self.pairing.first();
        match &self.phase {
            Phase::Leading(_) if planted(Bug::HalfNotRegained) => Admission::Closed,
            Phase::Leading(_) => Admission::AtOnce,
            Phase::Ending(_) | Phase::Resigning(_) => Admission::Closed,
            Phase::Standby | Phase::Recording(_) if !self.may_begin() => Admission::Closed,
            Phase::Standby | Phase::Recording(_) if side == first => Admission::ByRank,
            Phase::Standby | Phase::Recording(_) if self.stores[first].grant().is_some() => Admission::AtOnce,
            Phase::Standby | Phase::Recording(_) => Admission::Closed,
        }
    }

    fn update_recorder(&mut self, side: Side, out: &mut Outputs) {
        let goal = (!self.is_idle()).then(|| self.goal(side));
        let store = &mut self.stores[side];
        if store.goal == goal {
            return;
        }
        if goal.is_none() {
            store.report = Report::default();
            self.verdict = None;
        }
        store.goal.clone_from(&goal);
        order(side, Order::Recorder(goal.map(Box::new)), out);
    }

    fn goal(&self, side: Side) -> Goal {
        let marker = Some(self.pairing.marker(side));
        let store = &self.stores[side];
        match &self.phase {
            Phase::Standby => match &self.verdict {
                Some(Verdict::Paired) if self.sights().is_some() => {
                    Goal { marker, tenure: self.last_tenure.clone(), half: None }
                }
                // A marker in one store alone would keep a healthy election out for nothing.
                Some(Verdict::Write(markers)) if self.sights().is_some() => {
                    Goal { marker: Some(markers[side].clone()), ..Goal::default() }
                }
                _ => Goal::default(),
            },
            Phase::Recording(term) => {
                let half = store.grant().and_then(Grant::stamp).cloned();
                Goal { marker, tenure: Some(term.tenure.clone()), half }
            }
            Phase::Leading(_) if planted(Bug::MarkerNotRestored) && store.sight().is_none_or(is_unmarked) => {
                Goal::default()
            }
            Phase::Leading(term) | Phase::Ending(term) => {
                Goal { marker, tenure: Some(self.announced(term, side)), half: None }
            }
            Phase::Resigning(resignation) => {
                Goal { marker, tenure: Some(resignation.term.tenure.clone()), half: None }
            }
        }
    }
}

fn is_unmarked(sight: &Sight) -> bool {
    sight.occupant == Occupant::None
}

fn order(side: Side, order: Order, out: &mut Outputs) {
    out.push(Output::Deliver(Delivery::Order { side, order }));
}
