//! The life of one term on two stores: recorded, begun, ended, and resigned.

use std::cmp::Reverse;
use std::time::Duration;

use super::{Delivery, Half, Outputs, State, Store, Waiter};
use crate::defects::{Bug, planted};
use crate::election::pair::Side;
use crate::election::pair::recorder::{Rival, Sight};
use crate::election::record::{Ending, Lacking, PairedTerm, Predecessor, TenureRecord, TermEnd};
use crate::election::state::{Candidacy, Elected, PREEMPT_AFTER, TRANSFER, Vacancy};
use crate::engine::{Context, Output};
use crate::error::{Error, ErrorKind};
use crate::names::Name;
use crate::session::commands::Successor;
use crate::session::{Grant, LossReason};
use crate::time::{Instant, Timestamp};
use crate::token::Token;

/// How long a release waits for the end of the term to be stored. Without it the successor learns only that
/// its predecessor has vanished.
const LAST_WRITE: Duration = Duration::from_secs(2);

pub(super) enum Phase {
    Standby,
    /// This process holds both halves, and stores the token.
    Recording(Term),
    Leading(Term),
    /// The grant has ended. The halves stay until the holder has ended its work (R4).
    Ending(Term),
    Resigning(Resignation),
}

pub(super) struct Term {
    leadership: u64,
    pub(super) candidacy: Candidacy,
    pub(super) tenure: TenureRecord,
    handover: Option<Handover>,
    /// Since when this leader has seen a candidate of higher priority in both stores.
    outranked_since: Option<Instant>,
}

struct Handover {
    node: String,
    /// The caller of `Transfer`. Preemption and operator commands have none.
    caller: Option<u64>,
    /// The reason that the history shows.
    reason: &'static str,
}

pub(super) struct Resignation {
    /// Its tenure has an `ending`.
    pub(super) term: Term,
    caller: Option<u64>,
    /// `None` once that time has come.
    release_at: Option<Instant>,
}

impl Phase {
    pub(super) fn next_wake(&self) -> Option<Instant> {
        match self {
            Self::Leading(term) => term.outranked_since.map(|since| since + PREEMPT_AFTER),
            Self::Resigning(resignation) => resignation.release_at,
            Self::Standby | Self::Recording(_) | Self::Ending(_) => None,
        }
    }

    fn take_term(&mut self) -> Option<Term> {
        match std::mem::replace(self, Self::Standby) {
            Self::Recording(term) | Self::Leading(term) | Self::Ending(term) => Some(term),
            other => {
                *self = other;
                None
            }
        }
    }
}

impl Term {
    /// Whether `sight` shows another term whose token is not smaller.
    fn is_overtaken_in(&self, sight: &Sight) -> bool {
        let stored = sight.tenure.as_ref().and_then(|tenure| tenure.paired.as_ref());
        let terms = stored.zip(self.tenure.paired.as_ref());
        terms.is_some_and(|(stored, own)| stored.fence != own.fence && stored.token >= own.token)
    }
}

fn token_of(tenure: &TenureRecord) -> Option<Token> {
    tenure.paired.as_ref().map(|term| term.token)
}

impl State {
    // The beginning -------------------------------------------------------------------------------

    /// Chooses a token while this process holds both halves, and begins the term once both stores have it.
    pub(super) fn record_term(&mut self, context: &Context<'_>, out: &mut Outputs) {
        let Some(sights) = self.sights() else { return };
        let Some(waiter) = self.waiters.front() else { return };
        let term = match &self.phase {
            Phase::Recording(term) if term.candidacy != waiter.candidacy => {
                return self.abandon_term(context, out);
            }
            Phase::Recording(term) if !sights.iter().any(|sight| term.is_overtaken_in(sight)) => term,
            _ => {
                self.phase = Phase::Recording(self.new_term(sights, &waiter.candidacy, context));
                self.last_leadership += 1;
                return;
            }
        };
        let is_stored = sights.map(|sight| sight.stored.as_ref() == Some(&term.tenure));
        if is_stored[0] && (is_stored[1] || planted(Bug::TokenInOneStore)) {
            self.begin_term(out);
        }
    }

    fn new_term(&self, sights: [&Sight; 2], candidacy: &Candidacy, context: &Context<'_>) -> Term {
        let leadership = self.last_leadership + 1;
        let stored = sights.iter().filter_map(|sight| sight.tenure.as_ref());
        let last = stored.max_by_key(|tenure| (token_of(tenure), tenure.ending.is_some(), tenure.since));
        let recorded = if planted(Bug::TokenOfHalves) { None } else { last.and_then(token_of) };
        // The token of a half exceeds those of the terms that its store has had alone.
        let halves = self.stores.iter().filter_map(Store::grant).map(Grant::token);
        let token = halves.chain(recorded.map(|token| Token::new(token.as_u64().saturating_add(1)))).max();
        let token = token.unwrap_or(Token::new(1));
        let paired = PairedTerm {
            token,
            fence: format!("{token}-{:016x}-{leadership}", self.random),
            after: last.map_or(Predecessor::First, TenureRecord::predecessor),
            address: candidacy.address.clone(),
            note: candidacy.note.to_text(),
            half: None,
            has_both: true,
            lacks_other: false,
            lacking: Lacking::default(),
        };
        let tenure = TenureRecord {
            node: self.node.to_string(),
            released: false,
            handover: None,
            since: Some(Timestamp::of(context.wall)),
            ended: None,
            ending: None,
            paired: Some(paired),
        };
        Term { leadership, candidacy: candidacy.clone(), tenure, handover: None, outranked_since: None }
    }

    fn begin_term(&mut self, out: &mut Outputs) {
        let Some(stamp) = self.stores[0].sight().and_then(|sight| sight.fence.clone()) else { return };
        let sides = if planted(Bug::TermBeginsWithOneHalf) { [self.pairing.first(); 2] } else { [0, 1] };
        let [Some(first), Some(second)] = sides.map(|side| self.stores[side].grant().cloned()) else {
            return;
        };
        let Some(term) = self.phase.take_term() else { return };
        let Some(PairedTerm { token, after, .. }) = term.tenure.paired.clone() else { return };
        let Some(Waiter { caller, candidacy }) = self.waiters.pop_front() else { return };
        let until = term.tenure.since.unwrap_or_default();
        let vacancy = Vacancy { predecessor: after, since: self.vacant_since.take(), until };
        let elected = Box::new(Elected { caller, candidacy, leadership: term.leadership, stamp, vacancy });
        self.phase = Phase::Leading(term);
        self.give_up_at = None;
        out.push(Output::Deliver(Delivery::Begun { elected, token, halves: [first, second] }));
    }

    /// The tenure of an ongoing `term` for the store `side`.
    pub(super) fn announced(&self, term: &Term, side: Side) -> TenureRecord {
        let paired = term.tenure.paired.clone().map(|paired| PairedTerm {
            half: self.stores[side].grant().and_then(Grant::stamp).map(|stamp| stamp.created().as_u64()),
            has_both: self.stores.iter().all(Store::is_held_firmly),
            lacks_other: self.stores[1 - side].grant().is_none(),
            lacking: self.standbys.lacking.clone(),
            ..paired
        });
        TenureRecord { paired, ..term.tenure.clone() }
    }

    /// Gives up a term that has reached no caller.
    pub(super) fn abandon_term(&mut self, context: &Context<'_>, out: &mut Outputs) {
        let Some(term) = self.phase.take_term() else { return };
        // The next leader must still learn of work that may be half done.
        let after = term.tenure.paired.as_ref().map(|term| &term.after);
        let is_clean = !matches!(after, Some(Predecessor::Vanished { .. }));
        let ending = Ending::new(TermEnd::Resigned, "it gave up before its term began");
        self.begin_resigning(term, ending, is_clean, context, out);
    }

    // The end -------------------------------------------------------------------------------------

    /// Ends the grant for a drain, a shutdown, another leader or a better candidate.
    pub(super) fn check_term(&mut self, now: Instant, out: &mut Outputs) {
        let Phase::Leading(term) = &self.phase else { return };
        let is_replaced = |(side, store): (Side, &Store)| {
            store
                .sight()
                .is_some_and(|it| self.pairing.is_taken_over(side, &it.occupant) || term.is_overtaken_in(it))
        };
        if self.stores.iter().enumerate().any(is_replaced) {
            self.end_grant(LossReason::Removed, None, out);
        } else if self.is_closing() && !term.candidacy.winds_down_at_shutdown {
            self.end_grant(LossReason::Shutdown, None, out);
        } else if self.is_drained() {
            self.end_grant(LossReason::Drained, None, out);
        } else {
            self.yield_to_higher_priority(now, out);
        }
    }

    fn yield_to_higher_priority(&mut self, now: Instant, out: &mut Outputs) {
        let best = self.successors().min_by_key(|rival| Reverse(rival.priority)).cloned();
        let Phase::Leading(term) = &mut self.phase else { return };
        let since = term.outranked_since.take().unwrap_or(now);
        let Some(best) =
            best.filter(|best| term.candidacy.preempt && best.priority > term.candidacy.priority)
        else {
            return;
        };
        if now < since + PREEMPT_AFTER {
            term.outranked_since = Some(since);
        } else {
            let handover =
                Handover { node: best.node, caller: None, reason: "a candidate had a higher priority" };
            self.end_grant(LossReason::Transferred, Some(handover), out);
        }
    }

    /// The candidates that could lead now: those in both stores, while neither is away.
    fn successors(&self) -> impl Iterator<Item = &Rival> {
        let [first, second] =
            self.stores.each_ref().map(|store| store.sight().map_or(&[][..], |it| &it.rivals));
        let has_both = self.stores.iter().all(Store::is_held_firmly);
        first.iter().filter(move |rival| {
            (has_both && second.iter().any(|it| it.node == rival.node)) || planted(Bug::PreemptedInOutage)
        })
    }

    pub(super) fn on_transfer(&mut self, target: &Name, caller: u64, out: &mut Outputs) {
        let (kind, reason) = match &self.phase {
            Phase::Ending(_) => (ErrorKind::InvalidInput, "leadership is being given up already"),
            Phase::Standby | Phase::Recording(_) | Phase::Resigning(_) => {
                (ErrorKind::InvalidInput, "this node does not lead")
            }
            Phase::Leading(_) if *target == self.node => (ErrorKind::InvalidInput, "this node leads already"),
            Phase::Leading(_) if !self.stores.iter().all(Store::is_held_firmly) => (
                ErrorKind::Unavailable,
                "one of its two stores is away, so no node could take over; to stop leading anyway, resign",
            ),
            Phase::Leading(_) if self.successors().any(|rival| rival.node == target.as_str()) => {
                let reason = "the service asked for a transfer";
                let handover = Handover { node: target.to_string(), caller: Some(caller), reason };
                return self.end_grant(LossReason::Transferred, Some(handover), out);
            }
            Phase::Leading(_) => {
                (ErrorKind::InvalidInput, "no such node is a candidate in both stores; nothing was changed")
            }
        };
        let error = Error::new(kind, TRANSFER).on(format_args!("to \"{target}\"")).because(reason);
        out.push(Output::Deliver(Delivery::Answered { caller, result: Err(error) }));
    }

    pub(super) fn on_half_lost(
        &mut self,
        side: Side,
        reason: LossReason,
        successor: Option<Successor>,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        let has_term = matches!(self.phase, Phase::Leading(_) | Phase::Ending(_));
        match reason {
            LossReason::Transferred | LossReason::Requested | LossReason::Shutdown if has_term => {
                if planted(Bug::HalfReleasedBeforeWorkEnds) {
                    (0..2).for_each(|side| self.release(side, None, out));
                }
                let rivals = self.stores[side].sight().into_iter().flat_map(|sight| &sight.rivals);
                let named = rivals.into_iter().find(|rival| Some(&rival.entry) == successor.as_ref());
                let reason_given = "an operator asked for a transfer";
                let handover =
                    named.map(|it| Handover { node: it.node.clone(), caller: None, reason: reason_given });
                self.end_grant(reason, handover, out);
            }
            _ => {
                self.release(side, None, out);
                out.push(Output::Deliver(Delivery::StandingChanged));
                let was_last = self.stores[1 - side].grant().is_none() && !planted(Bug::TermSurvivesGap);
                if was_last || reason == LossReason::Unhealthy {
                    self.lose_term(reason, context, out);
                }
            }
        }
    }

    /// Ends the grant. The resignation follows when the holder has ended its work (R4).
    fn end_grant(&mut self, reason: LossReason, handover: Option<Handover>, out: &mut Outputs) {
        if matches!(self.phase, Phase::Leading(_))
            && let Some(term) = self.phase.take_term()
        {
            out.push(Output::Deliver(Delivery::Ended { leadership: term.leadership, reason }));
            self.phase = Phase::Ending(Term { handover, ..term });
        }
    }

    /// Ends the term without waiting for its holder, which hangs or holds no half any more.
    pub(super) fn lose_term(&mut self, reason: LossReason, context: &Context<'_>, out: &mut Outputs) {
        if !matches!(self.phase, Phase::Leading(_) | Phase::Ending(_)) {
            return;
        }
        let Some(mut term) = self.phase.take_term() else { return };
        out.push(Output::Deliver(Delivery::Ended { leadership: term.leadership, reason }));
        if let Some(caller) = term.handover.take().and_then(|handover| handover.caller) {
            let error = Error::new(ErrorKind::SessionLost, TRANSFER)
                .because("leadership was lost meanwhile; the next candidate takes over");
            out.push(Output::Deliver(Delivery::Answered { caller, result: Err(error) }));
        }
        if reason == LossReason::Unhealthy {
            self.begin_resigning(term, Ending::after(reason), true, context, out);
        } else {
            self.begin_resigning(term, Ending { end: TermEnd::Vanished, reason: None }, false, context, out);
        }
    }

    pub(super) fn on_resign(
        &mut self,
        leadership: u64,
        caller: Option<u64>,
        ending: Ending,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        let is_current = matches!(&self.phase, Phase::Leading(term) | Phase::Ending(term) if term.leadership == leadership);
        if is_current && let Some(term) = self.phase.take_term() {
            let handed_over = term.handover.as_ref().map(|it| Ending::new(TermEnd::HandedOver, it.reason));
            self.begin_resigning(term, handed_over.unwrap_or(ending), true, context, out);
        }
        match &mut self.phase {
            Phase::Resigning(it) if it.term.leadership == leadership => it.caller = it.caller.or(caller),
            _ => out.extend(caller.map(answered)),
        }
    }

    fn begin_resigning(
        &mut self,
        mut term: Term,
        ending: Ending,
        is_clean: bool,
        context: &Context<'_>,
        out: &mut Outputs,
    ) {
        term.tenure.released = is_clean;
        term.tenure.ended = Some(Timestamp::of(context.wall));
        term.tenure.ending = Some(ending);
        self.phase =
            Phase::Resigning(Resignation { term, caller: None, release_at: Some(context.now + LAST_WRITE) });
        out.push(Output::Deliver(Delivery::Over));
    }

    /// Releases each half once its store has the end of the term, and answers when both are gone.
    pub(super) fn advance_resignation(&mut self, now: Instant, out: &mut Outputs) {
        let Phase::Resigning(resignation) = &mut self.phase else { return };
        resignation.release_at.take_if(|at| *at <= now);
        let Resignation { term, release_at, .. } = &*resignation;
        let releases = self.stores.each_ref().map(|store| {
            let Some(sight) = store.sight() else { return Some(None) };
            let is_written = sight.stored.as_ref() == Some(&term.tenure) || sight.is_refusing;
            let is_due = is_written || store.grant().is_none() || release_at.is_none();
            let successor =
                term.handover.as_ref().and_then(|to| sight.rivals.iter().find(|it| it.node == to.node));
            is_due.then(|| successor.map(|rival| rival.entry.clone()))
        });
        for (side, release) in releases.into_iter().enumerate() {
            release.into_iter().for_each(|successor| self.release(side, successor, out));
        }
        if self.stores.iter().all(|store| matches!(store.half, Half::None))
            && let Phase::Resigning(Resignation { term, caller, .. }) =
                std::mem::replace(&mut self.phase, Phase::Standby)
        {
            out.extend(caller.into_iter().chain(term.handover.and_then(|it| it.caller)).map(answered));
            self.last_tenure = Some(term.tenure);
        }
    }
}

fn answered(caller: u64) -> Output<Delivery> {
    Output::Deliver(Delivery::Answered { caller, result: Ok(()) })
}
