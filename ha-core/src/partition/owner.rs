//! The protocol by which one process starts and stops the partitions that are assigned to it.
//!
//! The owner watches one *record*, in which the assignor grants and revokes its partitions. It
//! answers in one session-owned entry, its *acknowledgement*. After each input it compares the
//! record with the partitions that run, and then writes what has changed (R9).
//!
//! Three rules keep a partition from running twice:
//!
//! * The owner starts a partition only by the newest record that it has seen for its present member
//!   entry. It stops each partition that this record does not grant with the same token.
//! * An acknowledgement carries the step number of the record that it answers. So it cannot release
//!   a partition that a later step revokes.
//! * The owner deletes its acknowledgement only when no partition runs. The assignor takes
//!   partitions without asking only when that entry and the member entry are both gone.
//!
//! A rollback can restore a grant although another member has had a larger token since. So the
//! owner starts no restored grant. It declares the grant *void*, and the assignor issues a new one.
//! A partition that the service restarts gets its new grant in the same way.
//!
//! | file | its job |
//! |---|---|
//! | this one | the member, its acknowledgement, and the requests for both |
//! | [`own_record`] | the record, and the grants that must not start |
//! | [`runs`] | the work that has started and not stopped |
//! | [`failures`] | whether that work fails so often that other members should go first |

mod failures;
mod own_record;
mod runs;
#[cfg(test)]
mod tests;

use std::time::Duration;

use super::record::{Ack, Assigned, Keys, Scheme, Stage, millis};
use super::tokens::PAGED;
use crate::defects::{Bug, planted};
use crate::engine::{
    Context, Input, Machine, Output, Pending, Reconciler, SAMPLE, SessionState, invariant, scan_page,
};
use crate::error::Error;
use crate::log;
use crate::names::Name;
use crate::session::LossReason;
use crate::spi::{Listing, Naming, Outcome, Page, SessionId, Stamp, Txn, WatchTarget};
use crate::streak::Memo;
use crate::time::Instant;
use crate::view::View;
use failures::Failures;
use own_record::{KnownGrant, OwnRecord};
use runs::{Identity, Phase, Runs};

/// The back-off after a failed request.
const BACK_OFF: Duration = Duration::from_millis(50);
/// The id of the watch on the own record.
const RECORD: u8 = 0;
/// The id of the watch on the own acknowledgement.
const ACK: u8 = 1;
/// The page size of a scan. A process rarely has more acknowledgements, restored ones included. A
/// full page causes another scan.
const SCAN_LIMIT: usize = 16;
/// The owner acknowledges grants from this many steps, so that their tokens can be paged.
const UNACKNOWLEDGED_MAX: usize = 32;

/// The options of one member. [`Partitions`](super::Partitions) explains each.
#[derive(Clone, Debug, Default)]
pub(super) struct Options {
    pub(super) scheme: Scheme,
    pub(super) count: u32,
    pub(super) shrinks: bool,
    pub(super) replaces: String,
    pub(super) rebalance_after: Duration,
    pub(super) winds_down_at_shutdown: bool,
    pub(super) min_members: u32,
    /// The failures of the earlier processes of this node.
    pub(super) earlier: Option<Memo>,
}

#[derive(Clone, Debug)]
pub(super) enum Request {
    /// The service has joined with these options, and takes partitions from now on.
    Begin(Options),
    /// A shutdown has begun. The group may notice that before this machine does.
    Shutdown,
    /// The process has become a member by this entry.
    Entered(Stamp),
    /// This member entry is gone, or about to be deleted.
    Gone(Stamp),
    /// The service has stopped its work under this grant.
    Stopped { partition: u32, token: u64 },
    /// The same, and the service wants the partition again under a new grant.
    Restart { partition: u32, token: u64 },
    /// The work under this grant has failed, after it `ran` for so long. After a fatal failure the
    /// process leaves.
    Failed { partition: u32, token: u64, ran: Duration, reason: String, is_fatal: bool },
    /// Revoke all partitions, and answer `caller` when they have stopped.
    Leave { caller: u64 },
    /// Ask the assignor to keep the partitions for so long while the node restarts.
    Announce { caller: u64, within: Duration },
    /// Raise the number of partitions for all members.
    Grow { count: u32 },
}

#[derive(Debug)]
pub(super) enum Delivery {
    Start(Start),
    /// The service has to stop the partition within `wind_down`. The grant stays valid.
    Revoke {
        partition: u32,
        token: u64,
        wind_down: Duration,
    },
    /// The name of the partition is no longer in the list. This comes before its `Revoke`, or after it.
    Removed {
        partition: u32,
        token: u64,
    },
    /// The grant ends now.
    End {
        partition: u32,
        token: u64,
        reason: LossReason,
    },
    /// The process is the standby for these partitions.
    Standby(Vec<u32>),
    /// The assignor has stored the restart that `caller` announced.
    Announced {
        caller: u64,
    },
    /// All partitions have stopped, and the acknowledgement is gone.
    Left {
        caller: u64,
    },
    /// No partition runs as this member any more, so the group may delete its entry.
    Ceased(Stamp),
    /// The next process of this node should continue this streak, or none.
    Remember(Option<Memo>),
    /// The record cannot be decoded.
    Corrupt(Error),
}

/// A partition that may run under `token`.
#[derive(Clone, Debug)]
pub(super) struct Start {
    pub(super) partition: u32,
    pub(super) name: Option<Name>,
    pub(super) token: u64,
    /// The member entry, which the fence of the grant checks too.
    pub(super) member: Stamp,
    pub(super) winds_down_at_shutdown: bool,
}

type Outputs = Vec<Output<Delivery>>;

#[derive(Clone, Debug)]
pub(super) struct OwnerState {
    keys: Keys,
    session: SessionState,
    pending: Pending<Purpose>,
    reconciler: Reconciler,
    intent: Intent,
    /// The fields of the acknowledgement that answer no record. The others have their defaults.
    settings: Ack,
    at_shutdown: AtShutdown,
    /// When this member stops being [new](Stage::New).
    settles_at: Option<Instant>,
    /// The callers of `Leave`.
    leavers: Vec<u64>,
    announcement: Option<Announcement>,
    /// The latest member entry of this process, until the group reports it as gone.
    entered: Option<Stamp>,
    /// The member entry as which the owner acts. It follows `entered` once its partitions have
    /// stopped and its acknowledgement is gone.
    member: Option<Stamp>,
    /// Member entries that are gone, and for which the group waits for [`Delivery::Ceased`].
    gone: Vec<Stamp>,
    /// The name of the member whose record and acknowledgement are watched.
    watched: Option<Name>,
    record_view: View,
    ack_view: View,
    record: OwnRecord,
    ack: OwnAck,
    runs: Runs,
    failures: Failures,
}

/// What the service wants.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Intent {
    /// It has not joined, or the coordinator shuts down.
    None,
    /// It takes the partitions that it is granted.
    Own,
    /// It has left. Its partitions are revoked, and may wind down although the member entry is gone.
    Leave,
    /// The same, because of a shutdown. The acknowledgement announces that, and the grants outlast the
    /// closing of the session.
    WindDown,
}

impl Intent {
    fn is_leaving(self) -> bool {
        matches!(self, Self::Leave | Self::WindDown)
    }
}

/// What a shutdown does with the partitions that run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum AtShutdown {
    /// It ends their grants at once.
    Stop,
    /// It revokes them, and gives them their wind-down time.
    WindDown,
}

/// A restart that the assignor has yet to store.
#[derive(Clone, Debug)]
struct Announcement {
    caller: u64,
    within_ms: u64,
}

/// The entry of the acknowledgement.
#[derive(Clone, Debug, PartialEq, Eq)]
enum OwnAck {
    Absent,
    Stored {
        ack: Box<Ack>,
        stamp: Stamp,
    },
    /// A write or the deletion is under way.
    Changing,
}

/// Why a request was sent.
#[derive(Clone, Debug)]
enum Purpose {
    /// Updates the acknowledgement `before`, or creates one if that is `None`.
    WriteAck {
        ack: Box<Ack>,
        before: Option<Stamp>,
    },
    DeleteAck(Stamp),
    /// Deletes a restored acknowledgement of an earlier member entry of this session.
    DeleteOrphan,
    ScanAcks,
    ScanRecord,
}

impl Purpose {
    fn is_scan(&self) -> bool {
        matches!(self, Self::ScanAcks | Self::ScanRecord)
    }

    fn changes_ack(&self) -> bool {
        matches!(self, Self::WriteAck { .. } | Self::DeleteAck(_))
    }
}

impl Machine for OwnerState {
    type Request = Request;
    type Delivery = Delivery;

    fn on_input(&mut self, input: Input<Request>, context: &Context<'_>, out: &mut Outputs) {
        let now = context.now;
        let must_compare = self.needs_comparison(&input);
        self.session.apply(&input);
        match input {
            Input::Request(request) => self.on_request(request, now, out),
            Input::Committed { tag, outcome } => self.on_committed(tag, outcome, now, out),
            Input::Listed { tag, listing } => self.on_listed(tag, listing, now, out),
            Input::Stale { tag } => self.on_stale(tag),
            Input::Watched { watch_id: RECORD, event } => {
                self.record_view.apply(event);
                self.read_record_view(out);
            }
            Input::Watched { event, .. } => {
                self.ack_view.apply(event);
                self.notice_deleted_ack();
            }
            Input::Rollback { .. } => self.on_rollback(out),
            Input::SessionDown => self.on_session_down(out),
            Input::Closing => self.on_shutdown(),
            Input::SessionUp { .. } | Input::Tick => {}
        }
        self.advance(now, must_compare, out);
    }

    fn check_invariants(&self) {
        self.session.check_invariants(&self.pending);
        invariant(
            !self.session.is_down() || (self.member.is_none() && self.ack == OwnAck::Absent),
            "an owner is a member and has an acknowledgement only while it has a session",
        );
        invariant(
            self.pending.iter().filter(|purpose| purpose.changes_ack()).count()
                == usize::from(self.ack == OwnAck::Changing),
            "an acknowledgement is changing exactly while one commit of it is under way",
        );
        invariant(
            self.member.is_some() || self.record.latest.is_none(),
            "an owner keeps no record of a member that it no longer acts as",
        );
        invariant(
            !self.session.is_closing() || self.intent != Intent::Own,
            "an owner wants no partitions during a shutdown",
        );
        let may_work = self.member.is_some() && !self.must_stop();
        for (partition, run) in self.runs.iter().take(SAMPLE) {
            invariant(
                may_work || run.phase == Phase::Ended,
                "an owner holds no grant after an eviction, a shutdown or the loss of its membership",
            );
            invariant(
                run.phase != Phase::Granted || self.record.token_of(partition) == Some(run.token),
                "a partition is revoked or ended unless the newest record grants it with its token",
            );
            invariant(
                !self.record.released.contains_key(&partition),
                "a partition that the service has released does not run under that grant again",
            );
        }
    }

    fn next_wake(&self) -> Option<Instant> {
        let hold_until = if self.member.is_some() { self.session.hold_until() } else { None };
        let own = self.session.retry_at().or(hold_until).or(self.settles_at);
        own.into_iter().chain(self.failures.next_wake()).min()
    }

    fn is_idle(&self) -> bool {
        self.intent != Intent::Own
            && self.runs.is_empty()
            && !self.runs.has_lingering()
            && self.ack == OwnAck::Absent
            && self.leavers.is_empty()
            && self.reconciler.is_settled()
    }
}

impl OwnerState {
    pub(super) fn new(keys: Keys) -> Self {
        Self {
            keys,
            session: SessionState::default(),
            pending: Pending::default(),
            reconciler: Reconciler::default(),
            intent: Intent::None,
            settings: Ack::default(),
            at_shutdown: AtShutdown::Stop,
            settles_at: None,
            leavers: Vec::new(),
            announcement: None,
            entered: None,
            member: None,
            gone: Vec::new(),
            watched: None,
            record_view: View::default(),
            ack_view: View::default(),
            record: OwnRecord::default(),
            ack: OwnAck::Absent,
            runs: Runs::default(),
            failures: Failures::default(),
        }
    }

    /// The state of the record that the watch has shown last.
    pub(super) fn record_stamp(&self) -> Option<&Stamp> {
        let key = self.keys.assigned.key(self.member.as_ref()?.key().name().clone());
        Some(self.record_view.get(&key)?.stamp())
    }

    /// Whether `input` can start or stop a partition.
    ///
    /// This exists for speed. A comparison visits all partitions of the member. Each of them causes
    /// a `Stopped` and often a commit, so a comparison after those would take quadratic time.
    fn needs_comparison(&self, input: &Input<Request>) -> bool {
        match *input {
            Input::Committed { .. } | Input::Request(Request::Failed { .. }) => false,
            Input::Request(Request::Stopped { partition, token } | Request::Restart { partition, token }) => {
                self.runs.is_awaited(partition, token, &self.record)
            }
            _ => true,
        }
    }

    // Requests of the service and of the group ----------------------------------------------------

    fn on_request(&mut self, request: Request, now: Instant, out: &mut Outputs) {
        match request {
            Request::Begin(options) => self.on_begin(options, now),
            Request::Shutdown => self.on_shutdown(),
            Request::Entered(stamp) => self.entered = Some(stamp),
            Request::Gone(stamp) => {
                self.entered.take_if(|entered| entered.is_same_incarnation(&stamp));
                self.gone.push(stamp);
            }
            Request::Stopped { partition, token } => {
                if let Some(phase) = self.runs.remove(partition, token)
                    && !self.intent.is_leaving()
                {
                    self.record.on_stopped(partition, token, phase);
                }
            }
            Request::Restart { partition, token } => {
                if self.runs.remove(partition, token).is_some() && !self.intent.is_leaving() {
                    // The record still has a grant that has ended, so the owner declares it void.
                    self.record.on_stopped(partition, token, Phase::Ended);
                }
            }
            Request::Failed { partition, token, ran, reason, is_fatal } => {
                if let Some(grant) = self.record.grants().get(&partition).filter(|it| it.token == token) {
                    let identity = Identity::of(partition, grant.name.as_ref());
                    self.failures.on_failed(partition, identity, ran, &reason, now);
                }
                if is_fatal {
                    self.failures.on_fatal_failure(partition, &reason, now, out);
                }
            }
            Request::Leave { caller } => {
                if !self.intent.is_leaving() {
                    self.intent = Intent::Leave;
                }
                self.leavers.push(caller);
            }
            Request::Announce { caller, within } => {
                let within_ms = millis(within).max(1);
                self.settings.restart_ms = within_ms;
                if let Some(replaced) = self.announcement.replace(Announcement { caller, within_ms }) {
                    out.push(Output::Deliver(Delivery::Announced { caller: replaced.caller }));
                }
            }
            Request::Grow { count } => {
                self.settings.count = self.settings.count.max(count);
                self.settings.grown = self.settings.grown.max(count);
            }
        }
    }

    fn on_begin(&mut self, options: Options, now: Instant) {
        let Options {
            scheme,
            count,
            shrinks,
            replaces,
            rebalance_after,
            winds_down_at_shutdown,
            min_members,
            earlier,
        } = options;
        // A join can finish after the shutdown has begun, and must not delay the shutdown.
        self.intent = if self.session.is_closing() { Intent::None } else { Intent::Own };
        self.settles_at = (!rebalance_after.is_zero()).then(|| now + rebalance_after);
        let stage = if self.settles_at.is_some() { Stage::New } else { Stage::Settled };
        self.settings = Ack {
            scheme,
            count,
            shrinks,
            replaces,
            stage,
            min_members,
            remembers_tokens: true,
            ..Ack::default()
        };
        self.failures = earlier.map_or_else(Failures::default, |memo| Failures::resumed(&memo, now));
        self.at_shutdown = if winds_down_at_shutdown { AtShutdown::WindDown } else { AtShutdown::Stop };
    }

    fn on_shutdown(&mut self) {
        self.settles_at = None;
        if self.at_shutdown == AtShutdown::WindDown && !self.runs.is_empty() {
            self.intent = Intent::WindDown;
        } else if self.intent == Intent::Own {
            self.intent = Intent::None;
        }
    }

    // Decisions, after each input -----------------------------------------------------------------

    fn advance(&mut self, now: Instant, must_compare: bool, out: &mut Outputs) {
        let was_on_hold = self.session.is_on_hold();
        self.session.expire_timers(now);
        let hold_has_ended = was_on_hold && !self.session.is_on_hold();
        if self.settles_at.take_if(|at| *at <= now).is_some() {
            self.settings.stage = Stage::Settled;
        }
        self.retire_member(out);
        self.adopt_member();
        if must_compare || hold_has_ended {
            self.runs.stop_ungranted(&self.record, self.intent.is_leaving(), out);
            self.start_granted(now, out);
            self.settings.health.blocked = self.runs.blocked().collect();
        }
        self.failures.review(&self.record, &mut self.settings.health, now, out);
        self.answer_announcement(out);
        if self.session.is_down() {
            return;
        }
        self.watch(out);
        if self.session.is_backing_off() {
            return;
        }
        self.send_scan(out);
        self.send_ack(out);
        self.send_ack_deletion(out);
    }

    /// Whether all grants of the member end at once. That follows a shutdown without a wind-down,
    /// an eviction, or a loss of the member entry that the service did not ask for.
    fn must_stop(&self) -> bool {
        let is_gone = |member: &Stamp| self.entered.as_ref().is_none_or(|it| !it.is_same_incarnation(member));
        let is_removed = self.member.as_ref().is_some_and(is_gone) && !self.intent.is_leaving();
        let is_closing = self.session.is_closing() && self.intent != Intent::WindDown;
        is_closing || self.record.is_evicted() || is_removed
    }

    /// Ends the grants of a member that has to stop. Once its partitions have stopped and its
    /// acknowledgement is gone, reports that to the group and to the callers of `Leave`.
    fn retire_member(&mut self, out: &mut Outputs) {
        if self.record.is_evicted() && self.ack == OwnAck::Absent && !planted(Bug::EvictedNodeStaysOut) {
            // The node joins again without waiting for the work that has caused the eviction.
            self.runs.let_linger(|_, _| true);
        }
        let is_done = self.ack == OwnAck::Absent && self.runs.is_empty();
        if self.member.is_some() {
            if self.must_stop() {
                let reason =
                    if self.session.is_closing() { LossReason::Shutdown } else { LossReason::Removed };
                self.runs.end_all(reason, out);
            }
            if is_done && (self.must_stop() || self.intent.is_leaving()) {
                self.member = None;
                self.settings.has_rejoined |= self.record.seq() > 0;
                self.record.forget(out);
            }
        }
        let member = self.member.as_ref();
        for gone in self.gone.extract_if(.., |gone| member.is_none_or(|it| !it.is_same_incarnation(gone))) {
            out.push(Output::Deliver(Delivery::Ceased(gone)));
        }
        if self.member.is_none() && is_done && !self.runs.has_lingering() {
            out.extend(self.leavers.drain(..).map(|caller| Output::Deliver(Delivery::Left { caller })));
        }
    }

    /// Begins to act as the latest member entry, if that belongs to the current session.
    fn adopt_member(&mut self) {
        if let Some(session) = self.session.id()
            && self.member.is_none()
            && self.intent == Intent::Own
        {
            self.member = self.entered.as_ref().filter(|it| is_named_by(session, it.key().name())).cloned();
        }
    }

    fn start_granted(&mut self, now: Instant, out: &mut Outputs) {
        let is_in_doubt =
            self.session.is_on_hold() || self.reconciler.is_reconciling() || self.record.predates_rollback;
        if self.intent != Intent::Own || self.must_stop() || is_in_doubt {
            return;
        }
        let Some(member) = &self.member else { return };
        for partition in self.runs.startable(&self.record) {
            let KnownGrant { token, name } = self.record.grants()[&partition].clone();
            if token == PAGED || name.is_some() != (self.settings.scheme == Scheme::Named) {
                // Only a new grant brings the token and the name again.
                self.record.void.insert(partition, token);
                continue;
            }
            let identity = Identity::of(partition, name.as_ref());
            self.failures.on_started(partition, &identity, now);
            self.runs.start(partition, token, identity);
            let member = member.clone();
            let winds_down_at_shutdown = self.at_shutdown == AtShutdown::WindDown;
            out.push(Output::Deliver(Delivery::Start(Start {
                partition,
                name,
                token,
                member,
                winds_down_at_shutdown,
            })));
        }
    }

    /// Answers an announced restart once the record shows it, or has no partition to keep.
    fn answer_announcement(&mut self, out: &mut Outputs) {
        let Some(record) = &self.record.latest else { return };
        let is_done = |it: &mut Announcement| record.granted.is_empty() || record.keep_ms >= it.within_ms;
        if let Some(Announcement { caller, .. }) = self.announcement.take_if(is_done) {
            out.push(Output::Deliver(Delivery::Announced { caller }));
        }
    }

    fn watch(&mut self, out: &mut Outputs) {
        let wanted = self.member.as_ref().map(|member| member.key().name());
        if wanted == self.watched.as_ref() {
            return;
        }
        for (watch_id, collection) in [(RECORD, &self.keys.assigned), (ACK, &self.keys.acks)] {
            out.push(match wanted {
                Some(name) => {
                    Output::Watch { watch_id, target: WatchTarget::Entry(collection.key(name.clone())) }
                }
                None => Output::Unwatch { watch_id },
            });
        }
        self.watched = wanted.cloned();
        self.reset_views();
    }

    fn reset_views(&mut self) {
        self.record_view.reset();
        self.ack_view.reset();
    }

    /// Reads the own entries after a rollback, or after an answer that contradicts the state.
    fn send_scan(&mut self, out: &mut Outputs) {
        let Some(session) = self.session.id() else { return };
        if !self.reconciler.is_scan_due() || self.pending.iter().any(Purpose::is_scan) {
            return;
        }
        self.reconciler.scan_sent();
        self.pending.list(Purpose::ScanAcks, &self.keys.acks, scan_page(session, SCAN_LIMIT), out);
        if let Some(member) = &self.member {
            let page = Page::only(member.key().name().clone());
            self.pending.list(Purpose::ScanRecord, &self.keys.assigned, page, out);
        }
    }

    /// Creates the acknowledgement, or updates it if it is out of date.
    fn send_ack(&mut self, out: &mut Outputs) {
        let Some(member) = &self.member else { return };
        if !self.reconciler.is_settled() || (self.must_stop() && !self.may_release_some()) {
            return;
        }
        let (purpose, txn) = match &self.ack {
            OwnAck::Absent => {
                // A leaving member that still holds a grant writes a deleted acknowledgement again.
                // The group deletes the member entry only while that one is there.
                let is_needed = self.intent == Intent::Own || self.runs.holds_a_grant();
                if !is_needed || self.session.is_on_hold() {
                    return;
                }
                let ack = self.next_ack(&Ack::default());
                let key = self.keys.acks.key(member.key().name().clone());
                let txn = Txn::new().held(member.clone()).create_owned(key, ack.encode(), Naming::Reusable);
                (Purpose::WriteAck { ack: Box::new(ack), before: None }, txn)
            }
            OwnAck::Stored { ack: stored, stamp } => {
                let ack = self.next_ack(stored);
                if ack == **stored {
                    return;
                }
                let txn = Txn::new().update(stamp.clone(), ack.encode());
                (Purpose::WriteAck { ack: Box::new(ack), before: Some(stamp.clone()) }, txn)
            }
            OwnAck::Changing => return,
        };
        self.ack = OwnAck::Changing;
        self.pending.commit(purpose, txn, out);
    }

    /// Whether a member that has to stop still waits for work, while the assignor asks for its
    /// partitions. Those that have stopped can then move ahead of the others.
    fn may_release_some(&self) -> bool {
        matches!(self.ack, OwnAck::Stored { .. })
            && !self.runs.is_empty()
            && self.record.in_force().is_some_and(|record| !record.revoked.is_empty())
            && !planted(Bug::SlowPartitionHoldsAll)
    }

    /// The acknowledgement that should follow `stored`. It answers the newest record only if the
    /// assignor waits for that, so the start of a numbered partition costs no write.
    fn next_ack(&self, stored: &Ack) -> Ack {
        let Ack { seq, except, void, .. } = self.answer_to_record(stored).unwrap_or_else(|| stored.clone());
        let stage = if self.intent == Intent::WindDown { Stage::Leaving } else { self.settings.stage };
        Ack { seq, except, void, stage, ..self.settings.clone() }
    }

    /// Lists the partitions that have yet to stop and the void grants. Returns `None` if the
    /// assignor would learn nothing that `stored` lacks.
    fn answer_to_record(&self, stored: &Ack) -> Option<Ack> {
        let record = self.record.latest.as_ref()?;
        let void = &self.record.void;
        let new_sets = record.granted.iter().filter(|it| it.token > stored.seq).count();
        let can_shrink = new_sets > UNACKNOWLEDGED_MAX || (new_sets > 0 && !record.names.is_empty());
        if record.revoked.is_empty() && void.is_empty() && !can_shrink {
            return None;
        }
        let except = self.runs.ungranted(&self.record);
        let has_stopped = |partition| stored.except.contains(partition) && !except.contains(partition);
        let has_news = record.revoked.iter().any(|it| it.step > stored.seq || it.set.iter().any(has_stopped));
        // `stored` may name the same partition as void, but for an older grant.
        let has_new_void = void.iter().any(|(partition, token)| !stored.refuses(*partition, *token));
        (has_news || has_new_void || can_shrink).then(|| Ack {
            seq: record.seq,
            except,
            void: void.keys().copied().collect(),
            ..Ack::default()
        })
    }

    /// Deletes the acknowledgement of a member that ends, once its partitions have stopped.
    ///
    /// An evicted member deletes it as soon as its grants have ended, because an eviction exists
    /// for work that does not stop.
    fn send_ack_deletion(&mut self, out: &mut Outputs) {
        let OwnAck::Stored { stamp, .. } = &self.ack else { return };
        let is_ending = self.must_stop() || self.intent.is_leaving();
        let is_done = self.runs.is_empty() || (self.record.is_evicted() && !self.runs.holds_a_grant());
        if is_ending && is_done && !self.reconciler.is_reconciling() {
            self.pending.commit(Purpose::DeleteAck(stamp.clone()), Txn::new().delete(stamp.clone()), out);
            self.ack = OwnAck::Changing;
        }
    }

    // Answers to commits --------------------------------------------------------------------------

    fn on_committed(&mut self, tag: u64, outcome: Result<Outcome, Error>, now: Instant, out: &mut Outputs) {
        let Some(purpose) = self.pending.take(tag) else { return };
        if outcome.is_err() {
            self.session.back_off_until(now + BACK_OFF);
        }
        match (purpose, outcome) {
            (Purpose::WriteAck { ack, before }, Ok(Outcome::Committed(committed))) => {
                self.ack = match committed.stamps.into_iter().flatten().next() {
                    Some(stamp) => OwnAck::Stored { ack, stamp },
                    None => OwnAck::with_unknown_value(before),
                };
            }
            (Purpose::WriteAck { .. }, Ok(Outcome::Conflict(conflict))) => {
                // An operator has changed or deleted the entry, or the member entry is gone.
                self.ack = OwnAck::Absent;
                self.reconciler.request_scan();
                self.session.back_off_until(now + BACK_OFF);
                let is_member_gone = self.member.as_ref().is_some_and(|it| conflict.keys.contains(it.key()));
                if self.intent.is_leaving() && is_member_gone {
                    // Without either entry the assignor moves the partitions, so they cannot wind down.
                    self.runs.end_all(LossReason::Removed, out);
                }
            }
            (Purpose::WriteAck { before, .. }, Err(error)) => {
                if before.is_none() {
                    // A scan during this commit may have ignored a restored entry.
                    self.reconciler.request_scan();
                }
                self.ack = OwnAck::with_unknown_value(before);
                self.session.hold_for(&error, now);
            }
            (Purpose::DeleteAck(_), Ok(outcome)) => {
                self.ack = OwnAck::Absent;
                if matches!(outcome, Outcome::Conflict(_)) {
                    // An operator has changed the entry, or a rollback has restored an older one.
                    self.reconciler.request_scan();
                }
            }
            (Purpose::DeleteAck(stamp), Err(_)) => self.ack = OwnAck::with_unknown_value(Some(stamp)),
            // The entry may still be there, and would keep the partitions of its member from moving.
            (Purpose::DeleteOrphan, Ok(Outcome::Conflict(_)) | Err(_)) => self.reconciler.request_scan(),
            (Purpose::DeleteOrphan | Purpose::ScanAcks | Purpose::ScanRecord, _) => {}
        }
        // The watch may have shown a later state before this answer arrived.
        self.notice_deleted_ack();
    }

    fn on_stale(&mut self, tag: u64) {
        if self.pending.take(tag).is_some_and(|purpose| purpose.changes_ack()) {
            self.ack = OwnAck::Absent;
        }
        // The entry that the answer was about may exist or not.
        self.reconciler.request_scan();
    }

    // Watches -------------------------------------------------------------------------------------

    fn read_record_view(&mut self, out: &mut Outputs) {
        if !self.record_view.is_known() {
            return;
        }
        let Some(member) = &self.member else { return };
        let name = member.key().name();
        let entry = self.record_view.get(&self.keys.assigned.key(name.clone()));
        self.record.on_read(name, entry, self.record_view.revision(), &self.runs, out);
    }

    /// Scans if an operator has deleted the acknowledgement, which a member needs for new grants.
    fn notice_deleted_ack(&mut self) {
        if planted(Bug::DeletedAckUnseen) {
            return;
        }
        let OwnAck::Stored { stamp, .. } = &self.ack else { return };
        let view = &self.ack_view;
        let is_gone = view.get(stamp.key()).is_none_or(|entry| !entry.stamp().is_same_incarnation(stamp));
        if is_gone && view.is_known() && view.revision() >= stamp.modified() {
            self.reconciler.request_scan();
        }
    }

    // The end of a session, rollbacks and scans ---------------------------------------------------

    fn on_session_down(&mut self, out: &mut Outputs) {
        self.runs.end_all(LossReason::SessionLost, out);
        self.runs.let_linger(|_, _| true);
        self.member = None;
        self.watched = None;
        self.ack = OwnAck::Absent;
        self.reset_views();
        self.settings.has_rejoined |= self.record.seq() > 0;
        self.gone.clear();
        self.pending.clear();
        self.record.forget(out);
        self.record = OwnRecord::default();
        self.reconciler.on_session_down(out);
    }

    fn on_rollback(&mut self, out: &mut Outputs) {
        // The store may be back at an older record, which the owner has to accept.
        self.record.newest_read = None;
        self.record.predates_rollback = self.member.is_some();
        self.reset_views();
        // A scan that was sent before the rollback proves nothing.
        self.pending.retain(|purpose| !purpose.is_scan());
        self.reconciler.begin(self.session.id(), out);
    }

    fn on_listed(&mut self, tag: u64, listing: Result<Listing, Error>, now: Instant, out: &mut Outputs) {
        match (self.pending.take(tag), listing) {
            (Some(Purpose::ScanAcks), Ok(listing)) => self.on_acks_scanned(&listing, out),
            (Some(Purpose::ScanRecord), Ok(listing)) => self.on_record_scanned(&listing, out),
            (Some(_), Err(error)) => {
                log::debug!(%error, "cannot read the partitions of this member; retrying");
                self.pending.retain(|purpose| !purpose.is_scan());
                self.reconciler.request_scan();
                self.session.back_off_until(now + BACK_OFF);
                return;
            }
            _ => return,
        }
        if !self.pending.iter().any(Purpose::is_scan) && !self.reconciler.is_scan_due() {
            self.reconciler.finish(out);
        }
    }

    /// Finds the acknowledgement of the member, and deletes the other ones of this session.
    fn on_acks_scanned(&mut self, listing: &Listing, out: &mut Outputs) {
        let mut found = OwnAck::Absent;
        let mut count = 0;
        for entry in listing.entries().iter().take_while(|entry| self.session.owns(entry)) {
            count += 1;
            let stamp = entry.stamp().clone();
            if self.member.as_ref().is_some_and(|member| member.key().name() == entry.key().name()) {
                found = OwnAck::Stored { ack: Box::new(Ack::decode(entry).unwrap_or_default()), stamp };
            } else {
                self.pending.commit(Purpose::DeleteOrphan, Txn::new().delete(stamp), out);
            }
        }
        if count == SCAN_LIMIT {
            self.reconciler.request_scan();
        }
        // Only the acknowledgement keeps the partitions of a leaving member from moving. The owner
        // cannot write it again during the hold, and afterwards the assignor may be faster.
        let is_lost = found == OwnAck::Absent && count < SCAN_LIMIT && self.reconciler.is_reconciling();
        if is_lost && self.intent.is_leaving() {
            self.runs.end_all(LossReason::Forgotten, out);
        }
        match &self.ack {
            // During a commit, the answer of that commit shows the state of the entry.
            OwnAck::Changing => {}
            // A commit has overtaken the scan. Only a rollback can bring an older state back.
            OwnAck::Stored { stamp, .. }
                if listing.revision() < stamp.modified() && !self.reconciler.is_reconciling() =>
            {
                self.notice_deleted_ack();
            }
            _ => self.ack = found,
        }
    }

    fn on_record_scanned(&mut self, listing: &Listing, out: &mut Outputs) {
        let Some(name) = self.member.as_ref().map(|member| member.key().name()) else { return };
        let key = self.keys.assigned.key(name.clone());
        let entry = listing.entries().iter().find(|entry| *entry.key() == key);
        if self.reconciler.is_reconciling()
            && let Ok(record) = entry.map(Assigned::decode).transpose()
        {
            self.runs.end_forgotten(&record.unwrap_or_default(), out);
        }
        self.record.on_read(name, entry, listing.revision(), &self.runs, out);
        // The watch may have shown a later state before this answer arrived.
        self.read_record_view(out);
    }
}

impl OwnAck {
    /// The entry of `stamp`, if any. Its value counts as empty, so the owner writes it again.
    fn with_unknown_value(stamp: Option<Stamp>) -> Self {
        stamp.map_or(Self::Absent, |stamp| Self::Stored { ack: Box::default(), stamp })
    }
}

/// Whether `name` is one of the unique names of `session`.
fn is_named_by(session: &SessionId, name: &Name) -> bool {
    name.as_str().strip_prefix(session.as_str()).is_some_and(|rest| rest.starts_with('-'))
}
