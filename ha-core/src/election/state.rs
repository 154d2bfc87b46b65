//! The protocol of one process in one election (P2).
//!
//! A process campaigns by creating a session-owned *candidate entry*. It then watches all
//! candidates and the *record*, which has the leader entry and the tenure. When the leader entry is
//! absent, the candidates try to create it in the order of their ranks. The same transaction writes
//! the tenure, so the winner learns how the previous term ended. A resignation deletes the leader
//! entry and the candidate, and may name a successor in the tenure.
//!
//! Two processes never lead at once, because a process leads only through its own resolved commit
//! (C2), and that commit needs the leader entry to be absent. An entry that merely has this node's
//! name or session proves nothing. Ranks decide only which candidate tries first, so a stale view
//! costs a conflict or a delay. The machine deletes nothing while a grant is unresolved (C1). Each
//! deletion names an incarnation (C3), so a late one cannot end a later term.
//!
//! `docs/adr/0003-an-election-has-a-record-and-a-tenure.md` gives the reasons for this design.

mod admission;
mod defects;
mod incumbent;
#[cfg(test)]
mod tests;
mod withheld;

use std::collections::VecDeque;
use std::time::Duration;

use super::history;
use super::record::{
    CandidateRecord, Ending, Keys, LeaderRecord, Marker, Predecessor, TenureRecord, TermEnd, decode, encode,
    handover, predecessor, priority_of, rank,
};
use crate::defects::{Bug, planted};
use crate::engine::{
    Context, Input, Machine, Orphans, Output, Pending, Reconciler, SessionState, invariant, scan_page,
};
use crate::error::{Effect, Error, ErrorKind};
use crate::log;
use crate::names::{Key, Name};
use crate::note::Note;
use crate::session::commands::{Commands, Restraint, Successor};
use crate::session::{Heartbeats, LossReason, Outage};
use crate::spi::{Committed, Entry, Listing, Naming, Outcome, Page, Revision, Stamp, Txn, WatchTarget};
use crate::time::{Instant, Timestamp};
use crate::view::View;
pub(super) use admission::Admission;
use incumbent::{Favourite, IncumbentPreference};
use withheld::Mark;

/// How much later each rank tries than the rank before it. The better candidates may be dead.
const RANK_DELAY: Duration = Duration::from_millis(100);
/// Candidates in [random order](Order::Random) spread their attempts over this time. Most of them
/// see the winner before their turn.
const SPREAD: Duration = Duration::from_millis(50);
/// How much longer the others wait if the last leader has named a successor. An operator chose that
/// node, so a short pause of it must not hand the lead to another.
const SUCCESSOR_DELAY: Duration = Duration::from_secs(1);
/// How long a better candidate has to campaign before the leader hands over. A candidate that comes
/// and goes therefore ends no term.
pub(super) const PREEMPT_AFTER: Duration = Duration::from_millis(500);
/// The back-off after a failed request or a lost race.
const BACK_OFF: Duration = Duration::from_millis(50);
/// The page size of a scan. A process rarely has more candidates, restored ones included.
const SCAN_LIMIT: usize = 16;
/// The id of the watch on the record.
const RECORD: u8 = 0;
/// The id of the watch on the candidates.
const CANDIDATES: u8 = 1;

/// The operation that errors of a transfer name.
pub(super) const TRANSFER: &str = "transfer leadership";

/// The options with which a caller campaigns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Candidacy {
    pub(super) priority: i32,
    /// It campaigns with the lowest priority. As a leader it gives way only to one above its own.
    pub(super) is_held_back: bool,
    pub(super) address: Option<String>,
    pub(super) preempt: bool,
    pub(super) note: Note,
    pub(super) winds_down_at_shutdown: bool,
    /// The heartbeats that count during the term.
    pub(super) heartbeats: Heartbeats,
}

impl Default for Candidacy {
    fn default() -> Self {
        Self {
            priority: 0,
            is_held_back: false,
            address: None,
            preempt: true,
            note: Note::default(),
            winds_down_at_shutdown: false,
            heartbeats: Heartbeats::default(),
        }
    }
}

/// How the candidates decide which of them tries first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Order {
    /// By priority and age. Each candidate watches all others.
    Ranked,
    /// By chance. A candidate watches only the record, so its cost does not grow with their number.
    Random,
}

/// How an election treats a drain of this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OnDrain {
    /// The node steps down and does not campaign.
    StepDown,
    /// The node continues as before.
    Ignore,
}

#[derive(Clone, Debug)]
pub(super) enum Request {
    /// Campaign until `caller` is elected.
    Campaign { caller: u64, candidacy: Candidacy },
    /// The caller of `Campaign` has stopped waiting.
    Cancel { caller: u64 },
    /// The holder has ended its work. Resign, and answer `caller` when that is done.
    Resign { leadership: u64, caller: Option<u64>, ending: Ending },
    /// Hand leadership over to the node `target`.
    Transfer { target: Name, caller: u64 },
    /// An operator wants `leadership` to end, and may have named a successor.
    StepDown { leadership: u64, successor: Option<Successor> },
    /// The session ran out before the grant reached `caller`, which keeps campaigning.
    Undelivered { leadership: u64, caller: u64, candidacy: Candidacy },
    /// The holder has left its shelter, so a drain can now end its grant.
    Exposed,
    /// The service has stopped feeding its heartbeat, or feeds it again.
    Health(bool),
    /// The election on two stores decides when the candidate for its half may try.
    Admit(Admission),
}

#[derive(Debug)]
pub(super) enum Delivery {
    Elected(Box<Elected>),
    /// `caller` cannot campaign.
    Rejected {
        caller: u64,
        error: Error,
    },
    /// The grant of `leadership` ends now, and its holder has to resign.
    Ended {
        leadership: u64,
        reason: LossReason,
    },
    /// The leadership that `caller` resigned is over.
    Resigned {
        caller: u64,
    },
    /// The transfer that `caller` asked for is done, or has failed.
    Transferred {
        caller: u64,
        result: Result<(), Error>,
    },
}

/// `caller` leads.
#[derive(Debug)]
pub(super) struct Elected {
    pub(super) caller: u64,
    pub(super) candidacy: Candidacy,
    pub(super) leadership: u64,
    pub(super) stamp: Stamp,
    pub(super) vacancy: Vacancy,
}

impl Elected {
    /// The request that gives the leadership back, because its grant has run out on the way.
    pub(super) fn undelivered(self) -> Request {
        Request::Undelivered { leadership: self.leadership, caller: self.caller, candidacy: self.candidacy }
    }
}

/// The time without a leader that a grant ends, as this process saw it when it sent that grant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Vacancy {
    pub(super) predecessor: Predecessor,
    pub(super) since: Option<Instant>,
    /// When the new term begins, on the wall clock.
    pub(super) until: Timestamp,
}

type Outputs = Vec<Output<Delivery>>;

#[derive(Clone, Debug)]
pub(super) struct State {
    keys: Keys,
    node: Name,
    on_drain: OnDrain,
    order: Order,
    session: SessionState,
    restraint: Restraint,
    is_healthy: bool,
    pending: Pending<Purpose>,
    reconciler: Reconciler,
    orphans: Orphans,
    /// The callers of `Campaign`. The candidate campaigns for the first one.
    waiters: VecDeque<Waiter>,
    candidate: Candidate,
    lead: Lead,
    mark: Mark,
    handover: Option<Handover>,
    watches: Watches,
    incumbent: IncumbentPreference,
    /// Only the election for a half has one.
    gate: Option<admission::Gate>,
    /// Since when this leader has seen a candidate of higher priority.
    outranked_since: Option<Instant>,
    /// The attempt to join and lead in one commit had a conflict, so the next commit only joins.
    joins_first: bool,
    last_leadership: u64,
}

#[derive(Clone, Debug)]
struct Waiter {
    caller: u64,
    candidacy: Candidacy,
}

/// The candidate entry of this process.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Candidate {
    None,
    /// Its creation is under way.
    Joining {
        key: Key,
        candidacy: Candidacy,
    },
    Standing {
        stamp: Stamp,
        candidacy: Candidacy,
    },
    /// It is to be deleted.
    Leaving {
        stamp: Stamp,
        is_sent: bool,
    },
}

/// The leader entry of this process.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Lead {
    None,
    /// Its creation is under way.
    Granting {
        /// A scan found a leader entry of this session meanwhile. If the grant fails, that entry
        /// may be an orphan.
        saw_own_entry: bool,
    },
    /// A caller holds the leadership, or has yet to resign it after its grant has ended.
    Leading {
        term: Term,
        /// The revision of the grant. An older view need not show the leader entry.
        revision: Revision,
        preempt: bool,
        priority: i32,
    },
    /// It is to be deleted.
    Resigning {
        term: Term,
        scope: Resignation,
        is_sent: bool,
        caller: Option<u64>,
        ending: Ending,
    },
}

/// The entries that a grant wrote, and the number by which callers know that leadership.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Term {
    leadership: u64,
    leader: Stamp,
    tenure: Stamp,
    since: Option<Timestamp>,
}

/// How much the commit of a resignation does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Resignation {
    /// It deletes the leader entry and the candidate, and marks the tenure as released.
    Whole,
    /// It deletes only the leader entry, because the whole resignation had a conflict.
    LeaderOnly,
}

/// The successor that the next resignation names.
#[derive(Clone, Debug)]
struct Handover {
    candidate: Key,
    created: Revision,
    /// The caller of `Transfer`. Preemption and operator commands have none.
    caller: Option<u64>,
    /// The resignation was sent, and its outcome is unknown.
    is_in_doubt: bool,
    /// The reason that the history shows.
    reason: &'static str,
}

impl Handover {
    fn to(candidate: &Entry, caller: Option<u64>, reason: &'static str) -> Self {
        let created = candidate.created();
        let candidate = candidate.key().clone();
        Self { candidate, created, caller, is_in_doubt: false, reason }
    }

    fn fail(self, kind: ErrorKind, reason: &str, out: &mut Outputs) {
        let Some(caller) = self.caller else { return };
        let effect = if self.is_in_doubt { Effect::Unknown } else { Effect::NotApplied };
        let error = Error::new(kind, TRANSFER).on(&self.candidate).because(reason).with_effect(effect);
        out.push(transfer_failed(caller, error));
    }
}

/// The two watches, and the latest state that they have shown.
#[derive(Clone, Debug, Default)]
struct Watches {
    are_open: bool,
    record: View,
    candidates: View,
    /// Since when the record has shown no leader.
    vacant_since: Option<Instant>,
}

impl Watches {
    fn set_open(&mut self, are_wanted: bool, keys: &Keys, order: Order, out: &mut Outputs) {
        if are_wanted == self.are_open {
            return;
        }
        *self = Self { are_open: are_wanted, ..Self::default() };
        let candidates = (order == Order::Ranked).then_some((CANDIDATES, &keys.candidates));
        for (watch_id, collection) in [(RECORD, &keys.record)].into_iter().chain(candidates) {
            out.push(if are_wanted {
                Output::Watch { watch_id, target: WatchTarget::Collection(collection.clone()) }
            } else {
                Output::Unwatch { watch_id }
            });
        }
    }

    /// Forgets the views after a rollback. An old view could show a restored entry of this process
    /// as gone, and the machine would then never delete it.
    fn forget(&mut self) {
        *self = Self { are_open: self.are_open, ..Self::default() };
    }
}

/// Why a request was sent.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Purpose {
    /// Creates the candidate entry.
    Join,
    /// Creates the candidate entry and the leader entry.
    JoinAndGrant(Vacancy),
    /// Creates the leader entry.
    Grant(Vacancy),
    Resign,
    Withdraw,
    /// Creates the mark of a withheld candidacy.
    Mark,
    DeleteOrphan(Stamp),
    FindSuccessor(Transfer),
    ScanRecord,
    ScanCandidates,
}

/// A transfer whose target has yet to be found among the candidates.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Transfer {
    /// The leadership that the caller wants to hand over. A later one is not affected.
    leadership: u64,
    target: Name,
    caller: u64,
}

impl Machine for State {
    type Request = Request;
    type Delivery = Delivery;

    const OBEYS: bool = true;
    const HEEDS_OUTAGES: bool = true;

    fn obey(&mut self, commands: &Commands) {
        if self.on_drain == OnDrain::StepDown {
            self.restraint = commands.of_node();
        }
    }

    fn note_outage(&mut self, outage: Outage) {
        // Any node will do for the election inside another recipe, and a delay would stop work.
        if self.keys.stands_alone() {
            self.incumbent.note_outage(outage);
        }
    }

    fn on_input(&mut self, input: Input<Request>, context: &Context<'_>, out: &mut Outputs) {
        self.session.apply(&input);
        match input {
            Input::Request(request) => self.on_request(request, context.now, out),
            Input::Committed { tag, outcome } => self.on_committed(tag, outcome, context.now, out),
            Input::Listed { tag, listing } => self.on_listed(tag, listing, context.now, out),
            Input::Stale { tag } => self.on_stale(tag, out),
            Input::Watched { watch_id: RECORD, event } => self.watches.record.apply(event),
            Input::Watched { event, .. } => self.watches.candidates.apply(event),
            Input::Rollback { .. } => {
                self.watches.forget();
                self.reconciler.begin(self.session.id(), out);
            }
            Input::SessionDown => self.on_session_down(out),
            Input::Closing => self.reject_waiters(shuts_down, out),
            Input::SessionUp { .. } | Input::Tick => {}
        }
        self.advance(context, out);
    }

    fn check_invariants(&self) {
        self.session.check_invariants(&self.pending);
        let has_entries = self.has_entries();
        invariant(
            !self.session.is_down() || (!has_entries && self.orphans.is_empty()),
            "a candidate has entries only while it has a session",
        );
        invariant(!has_entries || self.watches.are_open, "a candidate with entries watches the election");
        invariant(
            matches!(self.candidate, Candidate::Joining { .. })
                == self.awaits(|it| matches!(it, Purpose::Join | Purpose::JoinAndGrant(_))),
            "a candidate is joining exactly while its join is under way",
        );
        invariant(
            matches!(self.lead, Lead::Granting { .. })
                || !self.awaits(|it| matches!(it, Purpose::Grant(_) | Purpose::JoinAndGrant(_))),
            "a candidate whose grant is under way neither leads nor resigns",
        );
        invariant(
            matches!(self.lead, Lead::Resigning { is_sent: true, .. })
                || !self.awaits(|it| *it == Purpose::Resign),
            "a resignation that is under way is marked as sent",
        );
        invariant(
            !matches!(self.candidate, Candidate::Leaving { .. }) || self.lead == Lead::None,
            "a candidate withdraws only once its grant is resolved and its term is over",
        );
        invariant(self.handover.is_none() || self.has_term(), "only a leader names a successor");
        invariant(self.is_healthy || self.leadership().is_none(), "an unhealthy service does not lead");
        invariant(
            !self.session.is_closing() || self.waiters.is_empty(),
            "no caller campaigns during a shutdown",
        );
    }

    fn next_wake(&self) -> Option<Instant> {
        // The machine sends nothing during a back-off, so no earlier timer matters.
        if self.session.is_backing_off() {
            return self.session.retry_at();
        }
        let preempt_at = self.outranked_since.map(|since| since + PREEMPT_AFTER);
        [self.turn(), preempt_at, self.session.hold_until()].into_iter().flatten().min()
    }

    fn is_idle(&self) -> bool {
        self.waiters.is_empty()
            && !self.has_entries()
            && self.orphans.is_empty()
            && self.reconciler.is_settled()
    }
}

impl State {
    pub(super) fn new(keys: Keys, node: Name, on_drain: OnDrain) -> Self {
        Self {
            keys,
            node,
            on_drain,
            order: Order::Ranked,
            session: SessionState::default(),
            restraint: Restraint::Free,
            is_healthy: true,
            pending: Pending::default(),
            reconciler: Reconciler::default(),
            orphans: Orphans::default(),
            waiters: VecDeque::new(),
            candidate: Candidate::None,
            lead: Lead::None,
            mark: Mark::None,
            handover: None,
            watches: Watches::default(),
            incumbent: IncumbentPreference::default(),
            gate: None,
            outranked_since: None,
            joins_first: false,
            last_leadership: 0,
        }
    }

    pub(super) fn in_order(self, order: Order) -> Self {
        Self { order, ..self }
    }

    /// The number of the leadership that a caller holds.
    fn leadership(&self) -> Option<u64> {
        match &self.lead {
            Lead::Leading { term, .. } => Some(term.leadership),
            _ => None,
        }
    }

    fn has_entries(&self) -> bool {
        self.candidate != Candidate::None || self.lead != Lead::None || self.mark != Mark::None
    }

    fn has_term(&self) -> bool {
        matches!(self.lead, Lead::Leading { .. } | Lead::Resigning { .. })
    }

    fn awaits(&self, is_meant: impl Fn(&Purpose) -> bool) -> bool {
        self.pending.iter().any(is_meant)
    }

    /// Whether a caller wants to lead, and this node may campaign.
    fn wants_to_lead(&self) -> bool {
        self.is_healthy && self.would_campaign()
    }

    /// Whether a caller wants to lead, and only a missed heartbeat could keep this node from campaigning.
    fn would_campaign(&self) -> bool {
        !self.waiters.is_empty()
            && !self.session.is_closing()
            && !self.session.is_expired()
            && self.restraint != Restraint::Stopped
    }

    fn may_lead(&self) -> bool {
        self.wants_to_lead()
            && self.restraint == Restraint::Free
            && !self.session.is_on_hold()
            && !self.reconciler.is_reconciling()
    }

    /// Whether the candidate campaigns with the options of the first waiter.
    fn stands_for_first_waiter(&self) -> bool {
        let Candidate::Standing { candidacy, .. } = &self.candidate else { return false };
        self.waiters.front().is_some_and(|waiter| waiter.candidacy == *candidacy)
    }

    // Requests of callers -------------------------------------------------------------------------

    fn on_request(&mut self, request: Request, now: Instant, out: &mut Outputs) {
        match request {
            Request::Campaign { caller, .. } if self.session.is_closing() => {
                out.push(Output::Deliver(Delivery::Rejected { caller, error: shuts_down() }));
            }
            Request::Campaign { caller, candidacy } => self.waiters.push_back(Waiter { caller, candidacy }),
            Request::Cancel { caller } => self.waiters.retain(|waiter| waiter.caller != caller),
            Request::Resign { leadership, caller, ending } => {
                if !self.begin_resigning(leadership, caller, ending) {
                    out.extend(caller.map(resigned));
                }
            }
            Request::Transfer { target, caller } => self.on_transfer(target, caller, out),
            Request::StepDown { leadership, successor } => self.on_step_down(leadership, successor, out),
            Request::Undelivered { leadership, caller, candidacy } => {
                // If that term is over, it belonged to an earlier session. The present one is good.
                if self.begin_resigning(leadership, None, Ending::after(LossReason::Expired)) {
                    self.session.mark_expired();
                }
                self.waiters.push_front(Waiter { caller, candidacy });
                if self.session.is_closing() {
                    self.reject_waiters(shuts_down, out);
                }
            }
            // `advance` ends the grant if the node is drained.
            Request::Exposed => {}
            Request::Admit(admission) => self.admit(admission, now),
            Request::Health(is_healthy) => {
                self.is_healthy = is_healthy;
                if !is_healthy && let Some(leadership) = self.leadership() {
                    // A hung service cannot resign, so the machine does not wait for the holder.
                    out.push(ended(leadership, LossReason::Unhealthy));
                    self.begin_resigning(leadership, None, Ending::after(LossReason::Unhealthy));
                }
            }
        }
    }

    /// Marks the leader entry for deletion. Returns false if `leadership` is already over.
    fn begin_resigning(&mut self, leadership: u64, caller: Option<u64>, ending: Ending) -> bool {
        match &mut self.lead {
            Lead::Leading { term, .. } if term.leadership == leadership => {
                let term = term.clone();
                self.lead =
                    Lead::Resigning { term, scope: Resignation::Whole, is_sent: false, caller, ending };
                true
            }
            // The machine resigns for an unhealthy service, whose holder now waits for that.
            Lead::Resigning { term, caller: waiting, .. } if term.leadership == leadership => {
                *waiting = waiting.or(caller);
                true
            }
            _ => false,
        }
    }

    fn on_transfer(&mut self, target: Name, caller: u64, out: &mut Outputs) {
        let is_handing_over =
            self.handover.is_some() || self.awaits(|it| matches!(it, Purpose::FindSuccessor(_)));
        let reason = match self.leadership() {
            None => "this node does not lead",
            Some(_) if target == self.node => "this node leads already",
            Some(_) if is_handing_over => "leadership is being handed over already",
            Some(leadership) => return self.find_successor(Transfer { leadership, target, caller }, out),
        };
        out.push(transfer_refused(caller, &target, reason));
    }

    fn find_successor(&mut self, transfer: Transfer, out: &mut Outputs) {
        self.find_successor_in(Page::by_name(Page::MAX_LIMIT), transfer, out);
    }

    fn find_successor_in(&mut self, page: Page, transfer: Transfer, out: &mut Outputs) {
        self.pending.list(Purpose::FindSuccessor(transfer), &self.keys.candidates, page, out);
    }

    /// Ends the grant. The resignation follows when the holder has ended its work (R4).
    fn on_step_down(&mut self, leadership: u64, successor: Option<Successor>, out: &mut Outputs) {
        if self.leadership() != Some(leadership) {
            return;
        }
        let reason = if successor.is_some() { LossReason::Transferred } else { LossReason::Requested };
        if let Some(Successor { candidate, created }) = successor {
            let reason = "an operator asked for a transfer";
            self.handover.get_or_insert(Handover {
                candidate,
                created,
                caller: None,
                is_in_doubt: false,
                reason,
            });
        }
        out.push(ended(leadership, reason));
    }

    fn reject_waiters(&mut self, error: impl Fn() -> Error, out: &mut Outputs) {
        for Waiter { caller, .. } in self.waiters.drain(..) {
            out.push(Output::Deliver(Delivery::Rejected { caller, error: error() }));
        }
    }

    // Decisions, after each input -----------------------------------------------------------------

    fn advance(&mut self, context: &Context<'_>, out: &mut Outputs) {
        self.incumbent.note_hold(self.session.hold_until());
        self.session.expire_timers(context.now);
        if self.session.is_down() {
            return;
        }
        let takes_part = self.would_campaign() || self.has_entries();
        self.watches.set_open(takes_part, &self.keys, self.order, out);
        self.check_record(context.now, out);
        self.check_marker(out);
        if self.restraint == Restraint::Stopped {
            out.extend(self.leadership().map(|leadership| ended(leadership, LossReason::Drained)));
        }
        if planted(Bug::SessionsRecordIsMine) || planted(Bug::NodesRecordIsMine) {
            defects::adopt_leader_entry(self, out);
        }
        self.check_candidate(out);
        self.check_marks();
        if self.session.is_backing_off() {
            return;
        }
        self.send_scan(out);
        for stamp in self.orphans.take_unsent() {
            self.pending.commit(Purpose::DeleteOrphan(stamp.clone()), Txn::new().delete(stamp), out);
        }
        self.send_resignation(context, out);
        self.send_withdrawal(out);
        self.send_mark(out);
        self.send_join(context, out);
        self.send_grant(context, out);
        self.yield_to_higher_priority(context.now, out);
    }

    /// Notes when a vacancy begins, and notices that an operator has deleted the own leader entry.
    fn check_record(&mut self, now: Instant, out: &mut Outputs) {
        let Watches { record, vacant_since, .. } = &mut self.watches;
        if !record.is_known() {
            return;
        }
        if let Some(tenure) = record.get(&self.keys.tenure) {
            self.incumbent.note_tenure(tenure, now);
        }
        let leader = record.get(&self.keys.leader);
        *vacant_since = if leader.is_some() { None } else { vacant_since.or(Some(now)) };
        let Lead::Leading { term, revision, .. } = &self.lead else { return };
        let is_shown = leader.is_some_and(|leader| leader.stamp().is_same_incarnation(&term.leader));
        if !is_shown && record.revision() >= *revision && !self.reconciler.is_reconciling() {
            out.push(ended(term.leadership, LossReason::Removed));
            self.lead = Lead::None;
        }
    }

    /// Rejects the callers if the election uses two stores. The marker would keep them waiting for ever.
    fn check_marker(&mut self, out: &mut Outputs) {
        let record = &self.watches.record;
        if record.is_known() && record.get(&self.keys.leader).and_then(Marker::of).is_some() {
            let election = self.keys.election().map(Name::to_string).unwrap_or_default();
            self.reject_waiters(|| uses_two_stores(&election), out);
        }
    }

    /// Gives up a candidate that is deleted or unwanted, and a hand-over whose term is over.
    fn check_candidate(&mut self, out: &mut Outputs) {
        let view = &self.watches.candidates;
        if let Candidate::Standing { stamp, .. } = &self.candidate
            && self.lead == Lead::None
            && view.is_known()
            && view.revision() >= stamp.created()
            && view.get(stamp.key()).is_none()
        {
            // `send_join` creates another one.
            self.candidate = Candidate::None;
        }
        if planted(Bug::WithdrawnWhileGranted) {
            defects::forget_unwanted_grant(self);
        }
        if self.lead == Lead::None && !(self.wants_to_lead() && self.stands_for_first_waiter()) {
            self.begin_withdrawing();
        }
        if !self.has_term()
            && let Some(handover) = self.handover.take()
        {
            let reason = "leadership was lost meanwhile; the next candidate takes over";
            handover.fail(ErrorKind::SessionLost, reason, out);
        }
    }

    fn begin_withdrawing(&mut self) {
        if let Candidate::Standing { stamp, .. } = &self.candidate {
            self.candidate = Candidate::Leaving { stamp: stamp.clone(), is_sent: false };
        }
    }

    fn send_resignation(&mut self, context: &Context<'_>, out: &mut Outputs) {
        let Lead::Resigning { term, scope, is_sent: is_sent @ false, ending, .. } = &mut self.lead else {
            return;
        };
        *is_sent = true;
        let mut leader = term.leader.clone();
        if planted(Bug::ResignsWhatItSees) {
            leader = defects::shown_leader(&self.watches, &self.keys).unwrap_or(leader);
        }
        let mut txn = Txn::new().delete(leader);
        if *scope == Resignation::Whole {
            let handed_over = self.handover.as_ref().map(|it| Ending::new(TermEnd::HandedOver, it.reason));
            let tenure = TenureRecord {
                node: self.node.as_str().into(),
                released: true,
                handover: self.handover.as_ref().map(|handover| handover.created.as_u64()),
                since: term.since,
                ended: Some(Timestamp::of(context.wall)),
                ending: Some(handed_over.unwrap_or_else(|| ending.clone())),
                paired: None,
            };
            txn = txn.update(term.tenure.clone(), encode(&tenure));
            if let Candidate::Standing { stamp, .. } = &self.candidate {
                txn = txn.delete(stamp.clone());
            }
            if let Some(handover) = &self.handover {
                txn = txn.present(handover.candidate.clone());
            }
        }
        self.pending.commit(Purpose::Resign, txn, out);
    }

    fn send_withdrawal(&mut self, out: &mut Outputs) {
        if let Candidate::Leaving { stamp, is_sent: is_sent @ false } = &mut self.candidate {
            *is_sent = true;
            self.pending.commit(Purpose::Withdraw, Txn::new().delete(stamp.clone()), out);
        }
    }

    /// Creates the candidate entry. If no other process leads or campaigns, the same commit elects
    /// it.
    fn send_join(&mut self, context: &Context<'_>, out: &mut Outputs) {
        let Watches { record, candidates, .. } = &self.watches;
        let is_free = self.candidate == Candidate::None && self.lead == Lead::None;
        let is_known = record.is_known() && (candidates.is_known() || self.order == Order::Random);
        if !is_free || !is_known || !self.may_lead() {
            return;
        }
        let Some(session) = self.session.id() else { return };
        let Some(waiter) = self.waiters.front() else { return };
        let key = self.keys.candidates.key(context.unique_name(session));
        let candidacy = waiter.candidacy.clone();
        let value = encode(&CandidateRecord {
            node: self.node.as_str().into(),
            priority: if candidacy.is_held_back { i32::MIN } else { candidacy.priority },
            preempt: Some(candidacy.preempt),
            since: Some(Timestamp::of(context.wall)),
            job_commands: true,
        });
        let txn = Txn::new().create_owned(key.clone(), value, Naming::Unique);
        // A hint may name a successor that the view of the candidates does not show yet.
        let is_alone =
            self.open_since().is_some() && candidates.entries().next().is_none() && self.hint().is_none();
        let gives_way = matches!(self.favourite(), Some(Favourite::Another { until }) if context.now < until);
        if is_alone && !self.joins_first && !gives_way {
            let (txn, vacancy) = self.with_grant(txn, &candidacy, context);
            self.lead = Lead::Granting { saw_own_entry: false };
            self.pending.commit(Purpose::JoinAndGrant(vacancy), txn, out);
        } else {
            self.pending.commit(Purpose::Join, txn, out);
        }
        self.candidate = Candidate::Joining { key, candidacy };
    }

    fn send_grant(&mut self, context: &Context<'_>, out: &mut Outputs) {
        if self.turn().is_none_or(|turn| context.now < turn) {
            return;
        }
        let Candidate::Standing { stamp, candidacy } = &self.candidate else { return };
        let txn = match self.order {
            Order::Ranked => Txn::new().held(stamp.clone()),
            // No watch would show that the candidate entry was deleted, so it must not matter.
            Order::Random => Txn::new(),
        };
        let (txn, vacancy) = self.with_grant(txn, candidacy, context);
        self.lead = Lead::Granting { saw_own_entry: false };
        self.pending.commit(Purpose::Grant(vacancy), txn, out);
    }

    /// Adds the creation of the leader entry, the new tenure and the history to `txn`. The tenure is
    /// replaced by its stamp, so the predecessor is right if the commit succeeds.
    fn with_grant(&self, txn: Txn, candidacy: &Candidacy, context: &Context<'_>) -> (Txn, Vacancy) {
        let node = self.node.as_str();
        let now = Timestamp::of(context.wall);
        let old_tenure = self.watches.record.get(&self.keys.tenure);
        let predecessor = old_tenure.map_or(Predecessor::First, predecessor);
        let leader = encode(&LeaderRecord {
            node: node.to_owned(),
            address: candidacy.address.clone(),
            since: Some(now),
            note: candidacy.note.to_text(),
            after: Some(predecessor.clone()),
            pair: None,
        });
        let tenure = encode(&TenureRecord {
            node: node.to_owned(),
            released: false,
            handover: None,
            since: Some(now),
            ended: None,
            ending: None,
            paired: None,
        });
        let put = |txn: Txn, key: &Key, old: Option<&Entry>, value| match old {
            None => txn.create_persistent(key.clone(), value, Naming::Reusable),
            Some(entry) => txn.update(entry.stamp().clone(), value),
        };
        let txn = txn.create_owned(self.keys.leader.clone(), leader, Naming::Reusable);
        let mut txn = put(txn, &self.keys.tenure, old_tenure, tenure);
        if let Some(key) = &self.keys.history {
            let old = self.watches.record.get(key);
            txn = put(txn, key, old, history::with_new_term(old, old_tenure, node, now, None));
        }
        (txn, Vacancy { predecessor, since: self.watches.vacant_since, until: now })
    }

    /// The creation revision of the candidate that the last leader named as its successor.
    fn hint(&self) -> Option<Revision> {
        handover(self.watches.record.get(&self.keys.tenure)?)
    }

    fn favourite(&self) -> Option<Favourite> {
        self.incumbent.favourite(&self.node, self.open_since()?)
    }

    /// When this candidate may try, by its rank. `None` without a vacancy, or if it cannot lead.
    fn turn(&self) -> Option<Instant> {
        let Candidate::Standing { stamp, .. } = &self.candidate else { return None };
        if self.lead != Lead::None || !self.may_lead() {
            return None;
        }
        if self.order == Order::Random {
            return Some(self.watches.vacant_since? + scattered(stamp.created()));
        }
        if self.skips_ranks() {
            return self.open_since();
        }
        // The machine decides only from a view that shows its own candidate (R9).
        let candidates = &self.watches.candidates;
        let own = candidates.get(stamp.key()).filter(|entry| entry.stamp().is_same_incarnation(stamp))?;
        let hint = self.hint();
        if planted(Bug::HintObeyed) && defects::names_another(hint, own) {
            return None;
        }
        let own_rank = rank(own, hint);
        let better = candidates.entries().filter(|entry| rank(entry, hint) < own_rank).count();
        let mut delay = RANK_DELAY * u32::try_from(better).unwrap_or(u32::MAX);
        if hint != Some(own.created()) && candidates.entries().any(|entry| hint == Some(entry.created())) {
            delay += SUCCESSOR_DELAY;
        }
        let vacant_since = self.open_since()?;
        Some(match self.favourite() {
            None => vacant_since + delay,
            Some(Favourite::ThisNode) => vacant_since,
            Some(Favourite::Another { until }) => until + delay,
        })
    }

    /// Ends the grant in favour of a candidate of higher priority, after [`PREEMPT_AFTER`].
    fn yield_to_higher_priority(&mut self, now: Instant, out: &mut Outputs) {
        let since = self.outranked_since.take().unwrap_or(now);
        let Lead::Leading { term, preempt: true, priority, .. } = &self.lead else {
            return;
        };
        // An election on two stores decides that for both of its halves.
        if self.handover.is_some() || self.gate.is_some() {
            return;
        }
        let higher = self.watches.candidates.entries().filter(|entry| priority_of(entry) > *priority);
        let Some(best) = higher.min_by_key(|entry| rank(entry, None)) else { return };
        if now < since + PREEMPT_AFTER {
            self.outranked_since = Some(since);
        } else {
            self.handover = Some(Handover::to(best, None, "a candidate had a higher priority"));
            out.push(ended(term.leadership, LossReason::Transferred));
        }
    }

    // Answers of the store ------------------------------------------------------------------------

    fn on_committed(&mut self, tag: u64, outcome: Result<Outcome, Error>, now: Instant, out: &mut Outputs) {
        let Some(purpose) = self.pending.take(tag) else { return };
        match outcome {
            Ok(Outcome::Committed(committed)) => self.on_applied(purpose, committed, out),
            Ok(Outcome::Conflict(_)) => self.on_conflict(purpose, now, out),
            Err(error) => self.on_refused(&purpose, &error, now, out),
        }
    }

    fn on_applied(&mut self, purpose: Purpose, committed: Committed, out: &mut Outputs) {
        let mut stamps = committed.stamps.into_iter().flatten();
        if matches!(purpose, Purpose::Join | Purpose::JoinAndGrant(_)) {
            self.on_joined(stamps.next());
        }
        match purpose {
            Purpose::JoinAndGrant(vacancy) | Purpose::Grant(vacancy) => {
                if let Some(leader) = stamps.next()
                    && let Some(tenure) = stamps.next()
                {
                    let term = self.new_term(leader, tenure, Some(vacancy.until));
                    self.on_granted(term, committed.revision, vacancy, out);
                }
            }
            Purpose::Resign => self.on_resigned(out),
            Purpose::Mark => self.mark = stamps.next().map_or(Mark::None, Mark::Stored),
            Purpose::Withdraw => self.candidate = Candidate::None,
            Purpose::DeleteOrphan(stamp) => self.orphans.remove(&stamp),
            Purpose::Join | Purpose::FindSuccessor(_) | Purpose::ScanRecord | Purpose::ScanCandidates => {}
        }
    }

    fn on_joined(&mut self, stamp: Option<Stamp>) {
        let candidate = std::mem::replace(&mut self.candidate, Candidate::None);
        if let Candidate::Joining { candidacy, .. } = candidate
            && let Some(stamp) = stamp
        {
            self.candidate = Candidate::Standing { stamp, candidacy };
        }
    }

    fn new_term(&mut self, leader: Stamp, tenure: Stamp, since: Option<Timestamp>) -> Term {
        self.last_leadership += 1;
        Term { leadership: self.last_leadership, leader, tenure, since }
    }

    fn on_granted(&mut self, term: Term, revision: Revision, vacancy: Vacancy, out: &mut Outputs) {
        self.joins_first = false;
        self.handover = None;
        // The caller may have left since the grant was sent, or the store may have rolled back.
        if self.may_lead() && self.stands_for_first_waiter() {
            return self.elect_first_waiter(term, revision, vacancy, out);
        }
        if planted(Bug::UnwantedLeadershipKept) {
            return defects::never_resign(self, term);
        }
        let ending = Ending::new(TermEnd::Resigned, "it was no longer a candidate when it was elected");
        self.lead = Lead::Resigning { term, scope: Resignation::Whole, is_sent: false, caller: None, ending };
    }

    fn elect_first_waiter(
        &mut self,
        mut term: Term,
        revision: Revision,
        vacancy: Vacancy,
        out: &mut Outputs,
    ) {
        let Some(Waiter { caller, candidacy }) = self.waiters.pop_front() else { return };
        if planted(Bug::TermOfTenure) {
            term.leader = term.tenure.clone();
        }
        let leadership = term.leadership;
        let stamp = term.leader.clone();
        self.lead =
            Lead::Leading { term, revision, preempt: candidacy.preempt, priority: candidacy.priority };
        let elected = Elected { caller, candidacy, leadership, stamp, vacancy };
        out.push(Output::Deliver(Delivery::Elected(Box::new(elected))));
    }

    /// The leader entry is gone.
    fn on_resigned(&mut self, out: &mut Outputs) {
        let Lead::Resigning { scope, caller, .. } = self.lead else { return };
        self.lead = Lead::None;
        out.extend(caller.map(resigned));
        if scope == Resignation::LeaderOnly {
            return self.begin_withdrawing();
        }
        self.candidate = Candidate::None;
        if let Some(caller) = self.handover.take().and_then(|handover| handover.caller) {
            out.push(Output::Deliver(Delivery::Transferred { caller, result: Ok(()) }));
        }
    }

    fn on_conflict(&mut self, purpose: Purpose, now: Instant, out: &mut Outputs) {
        match &purpose {
            // Another writer has taken the unique name. The next join makes a new one.
            Purpose::Join => self.undo(&purpose),
            Purpose::JoinAndGrant(_) => {
                self.undo(&purpose);
                self.joins_first = true;
            }
            Purpose::Grant(_) => {
                // Another candidate was faster, or the view is old and will catch up.
                self.undo(&purpose);
                self.session.back_off_until(now + BACK_OFF);
            }
            Purpose::Mark => {
                // The mark that is there may be an own one, which a rollback has restored.
                self.undo(&purpose);
                self.reconciler.request_scan();
                self.session.back_off_until(now + BACK_OFF);
            }
            Purpose::Resign => self.on_resignation_conflict(out),
            // The entry is already gone.
            Purpose::Withdraw => self.candidate = Candidate::None,
            Purpose::DeleteOrphan(stamp) => self.orphans.remove(stamp),
            Purpose::FindSuccessor(_) | Purpose::ScanRecord | Purpose::ScanCandidates => {}
        }
    }

    /// An entry that the resignation needs is gone. Each retry needs less: first it drops the
    /// successor, then it deletes only the leader entry.
    fn on_resignation_conflict(&mut self, out: &mut Outputs) {
        let Lead::Resigning { scope: scope @ Resignation::Whole, is_sent, .. } = &mut self.lead else {
            return self.on_resigned(out);
        };
        *is_sent = false;
        match self.handover.take() {
            Some(handover) if handover.is_in_doubt => {
                let reason = "the store rolled back before its answer arrived; \
                              observe the election to see which node leads";
                handover.fail(ErrorKind::Recovering, reason, out);
            }
            Some(handover) => {
                let reason = "the candidate vanished meanwhile; \
                              leadership was resigned, and the next one takes over";
                handover.fail(ErrorKind::Unavailable, reason, out);
            }
            None => *scope = Resignation::LeaderOnly,
        }
    }

    /// Retries a commit that failed. The waiters get the error only if it is likely to last.
    fn on_refused(&mut self, purpose: &Purpose, error: &Error, now: Instant, out: &mut Outputs) {
        if *purpose == Purpose::Resign && error.effect() == Effect::Unknown {
            self.doubt_handover();
        }
        self.undo(purpose);
        // No caller has asked for the mark.
        if is_lasting(error) && *purpose != Purpose::Mark {
            self.reject_waiters(|| error.duplicate(), out);
        }
        let creates =
            matches!(purpose, Purpose::Join | Purpose::JoinAndGrant(_) | Purpose::Grant(_) | Purpose::Mark);
        if creates {
            self.session.hold_or_back_off(error, now, BACK_OFF);
        } else {
            // A hold stops only the creation of entries. Deletions proceed.
            self.session.back_off_until(now + BACK_OFF);
        }
    }

    fn on_stale(&mut self, tag: u64, out: &mut Outputs) {
        match self.pending.take(tag) {
            Some(Purpose::FindSuccessor(transfer)) => self.find_successor(transfer, out),
            Some(Purpose::Resign) => {
                self.doubt_handover();
                self.undo(&Purpose::Resign);
            }
            Some(purpose) => self.undo(&purpose),
            None => {}
        }
        // The rollback may have kept the effect of that request, or not.
        self.reconciler.request_scan();
    }

    /// Returns to the state before a request was sent, so that `advance` sends it again.
    fn undo(&mut self, purpose: &Purpose) {
        match purpose {
            Purpose::Join => self.candidate = Candidate::None,
            Purpose::JoinAndGrant(_) => {
                self.candidate = Candidate::None;
                self.undo_grant();
            }
            Purpose::Grant(_) => self.undo_grant(),
            Purpose::Mark => self.mark = Mark::None,
            Purpose::Resign => {
                if let Lead::Resigning { is_sent, .. } = &mut self.lead {
                    *is_sent = false;
                }
            }
            Purpose::Withdraw => {
                if let Candidate::Leaving { is_sent, .. } = &mut self.candidate {
                    *is_sent = false;
                }
            }
            Purpose::DeleteOrphan(stamp) => self.orphans.retry(stamp),
            Purpose::FindSuccessor(_) | Purpose::ScanRecord | Purpose::ScanCandidates => {}
        }
    }

    fn undo_grant(&mut self) {
        if let Lead::Granting { saw_own_entry: true } = std::mem::replace(&mut self.lead, Lead::None) {
            self.reconciler.request_scan();
        }
    }

    fn doubt_handover(&mut self) {
        if let Some(handover) = &mut self.handover {
            handover.is_in_doubt = true;
        }
    }

    fn on_listed(&mut self, tag: u64, listing: Result<Listing, Error>, now: Instant, out: &mut Outputs) {
        match (self.pending.take(tag), listing) {
            (Some(Purpose::FindSuccessor(transfer)), Ok(listing)) => {
                return self.on_successor_listed(&transfer, &listing, out);
            }
            (Some(Purpose::FindSuccessor(transfer)), Err(error)) => {
                return out.push(transfer_failed(transfer.caller, error));
            }
            (Some(Purpose::ScanRecord), Ok(listing)) => self.on_record_scanned(&listing, out),
            (Some(Purpose::ScanCandidates), Ok(listing)) => self.on_candidates_scanned(&listing),
            (Some(Purpose::ScanRecord | Purpose::ScanCandidates), Err(error)) => {
                log::debug!(%error, "cannot list the election; trying again");
                self.reconciler.request_scan();
                self.session.back_off_until(now + BACK_OFF);
            }
            _ => return,
        }
        if !self.is_scanning() && !self.reconciler.is_scan_due() {
            self.reconciler.finish(out);
        }
    }

    /// Ends the grant if the target is a candidate. The resignation of the holder then names the
    /// target.
    fn on_successor_listed(&mut self, transfer: &Transfer, listing: &Listing, out: &mut Outputs) {
        let Transfer { leadership, ref target, caller } = *transfer;
        let is_target =
            |entry: &&Entry| decode::<CandidateRecord>(entry).is_ok_and(|it| it.node == target.as_str());
        let found = listing.entries().iter().find(is_target);
        if let Some(last) = listing.entries().last()
            && found.is_none()
            && listing.has_more()
        {
            let next = Page::after(last.key().name().clone(), Page::MAX_LIMIT);
            return self.find_successor_in(next, transfer.clone(), out);
        }
        let reason = match found {
            None => "no such node is a candidate; nothing was changed",
            Some(_) if self.leadership() != Some(leadership) => {
                "this node has lost that leadership meanwhile"
            }
            Some(candidate) => {
                self.handover =
                    Some(Handover::to(candidate, Some(caller), "the service asked for a transfer"));
                return out.push(ended(leadership, LossReason::Transferred));
            }
        };
        out.push(transfer_refused(caller, target, reason));
    }

    /// The entries have ended with the session. The waiters stay, and campaign in the next session.
    fn on_session_down(&mut self, out: &mut Outputs) {
        let reason = "the session was lost, and leadership with it; the next candidate takes over";
        if let Lead::Resigning { caller, .. } = std::mem::replace(&mut self.lead, Lead::None) {
            out.extend(caller.map(resigned));
        }
        for purpose in self.pending.iter() {
            if let Purpose::FindSuccessor(transfer) = purpose {
                let error = Error::new(ErrorKind::SessionLost, TRANSFER).because(reason);
                out.push(transfer_failed(transfer.caller, error));
            }
        }
        if let Some(mut handover) = self.handover.take() {
            handover.is_in_doubt |= self.awaits(|it| *it == Purpose::Resign);
            handover.fail(ErrorKind::SessionLost, reason, out);
        }
        self.pending.clear();
        self.orphans.clear();
        self.candidate = Candidate::None;
        self.mark = Mark::None;
        self.watches = Watches::default();
        self.outranked_since = None;
        self.joins_first = false;
        self.reconciler.on_session_down(out);
    }

    // The scan: see `Reconciler` ------------------------------------------------------------------

    fn is_scanning(&self) -> bool {
        self.awaits(|it| matches!(it, Purpose::ScanRecord | Purpose::ScanCandidates))
    }

    fn send_scan(&mut self, out: &mut Outputs) {
        let Some(session) = self.session.id() else { return };
        if self.reconciler.is_scan_due() && !self.is_scanning() {
            self.reconciler.scan_sent();
            self.pending.list(Purpose::ScanRecord, &self.keys.record, Page::by_name(SCAN_LIMIT), out);
            let page = scan_page(session, SCAN_LIMIT);
            self.pending.list(Purpose::ScanCandidates, &self.keys.candidates, page, out);
        }
    }

    fn on_record_scanned(&mut self, listing: &Listing, out: &mut Outputs) {
        self.reconcile_mark(listing);
        let found = listing.entries().iter().find(|entry| *entry.key() == self.keys.leader);
        let own = found.filter(|entry| self.session.owns(entry));
        // A listing need not show an entry that is younger than it.
        let survives = |leader: &Stamp| {
            leader.created() > listing.revision()
                || found.is_some_and(|entry| entry.stamp().is_same_incarnation(leader))
        };
        match &mut self.lead {
            // The entry may be that of the grant under way.
            Lead::Granting { saw_own_entry } => return *saw_own_entry |= own.is_some(),
            Lead::Leading { term, .. } | Lead::Resigning { term, .. } if survives(&term.leader) => return,
            Lead::Leading { .. } | Lead::Resigning { .. } if planted(Bug::ForgottenGrantsKept) => return,
            Lead::Leading { term, .. } => {
                out.push(ended(term.leadership, LossReason::Forgotten));
                self.lead = Lead::None;
            }
            Lead::Resigning { .. } | Lead::None => {}
        }
        if let Some(entry) = own {
            self.add_orphan(entry);
        }
    }

    fn on_candidates_scanned(&mut self, listing: &Listing) {
        let own: Vec<&Entry> =
            listing.entries().iter().take_while(|entry| self.session.owns(entry)).collect();
        if let Candidate::Standing { stamp, .. } = &self.candidate
            && stamp.created() <= listing.revision()
            && !own.iter().any(|entry| entry.stamp().is_same_incarnation(stamp))
        {
            self.candidate = Candidate::None;
        }
        for entry in &own {
            let known = match &self.candidate {
                Candidate::None => None,
                Candidate::Joining { key, .. } => Some(key),
                Candidate::Standing { stamp, .. } | Candidate::Leaving { stamp, .. } => Some(stamp.key()),
            };
            if known != Some(entry.key()) {
                self.add_orphan(entry);
            }
        }
        if own.len() == SCAN_LIMIT {
            self.reconciler.request_scan();
        }
    }

    fn add_orphan(&mut self, entry: &Entry) {
        if planted(Bug::StraysKept) {
            return;
        }
        self.orphans.add(entry.stamp().clone());
    }
}

/// Whether a retry of the commit that failed with `error` is unlikely to help.
pub(super) fn is_lasting(error: &Error) -> bool {
    use ErrorKind::{Recovering, SessionLost, Timeout, Unavailable};
    !matches!(error.kind(), Unavailable | Recovering | SessionLost | Timeout)
}

/// A delay below [`SPREAD`]. Multiples of the golden ratio scatter neighbouring revisions evenly.
fn scattered(created: Revision) -> Duration {
    let [high, low, ..] = created.as_u64().wrapping_mul(0x9E37_79B9_7F4A_7C15).to_be_bytes();
    SPREAD * u32::from(u16::from_be_bytes([high, low])) / (1 << 16)
}

fn ended(leadership: u64, reason: LossReason) -> Output<Delivery> {
    Output::Deliver(Delivery::Ended { leadership, reason })
}

fn resigned(caller: u64) -> Output<Delivery> {
    Output::Deliver(Delivery::Resigned { caller })
}

fn transfer_failed(caller: u64, error: Error) -> Output<Delivery> {
    Output::Deliver(Delivery::Transferred { caller, result: Err(error) })
}

fn transfer_refused(caller: u64, target: &Name, reason: &str) -> Output<Delivery> {
    let error = Error::new(ErrorKind::InvalidInput, TRANSFER).on(format_args!("to \"{target}\""));
    transfer_failed(caller, error.because(reason))
}

fn uses_two_stores(election: &str) -> Error {
    Error::new(ErrorKind::Incompatible, "campaign").on(format_args!("\"{election}\"")).because(
        "this election uses two stores, and this process names only one; give it the second store too",
    )
}

pub(super) fn shuts_down() -> Error {
    Error::new(ErrorKind::Closed, "campaign").because("the coordinator shuts down")
}
