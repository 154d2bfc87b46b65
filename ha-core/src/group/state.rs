//! The protocol that keeps one process in one group.
//!
//! A process joins with one transaction of two session-owned entries. The *member entry* has a
//! unique name and carries the profile. The *id entry* has the name of the node, so its creation
//! fails while another process is a member under that name.
//!
//! The machine is level-triggered (R9). It compares the caller's [`Intent`] with its [`Own`]
//! entries after each input, and sends what is missing. So it joins again in each new session and
//! after a deletion by an operator, and it writes the profile until the store has the latest one.
//!
//! A node is never a member twice, because the process counts as a member only through its own
//! resolved commit (C2), and that commit needs the id entry to be absent. Each deletion names an
//! incarnation (C3), so a late one cannot remove a successor.

mod defects;
#[cfg(test)]
mod tests;

use std::time::Duration;

use bytes::Bytes;

use super::profile::Profile;
use super::record::{IdRecord, Keys, MemberRecord, decode, encode};
use crate::defects::{Bug, planted};
use crate::engine::{
    Context, Input, Machine, Orphans, Output, Pending, Reconciler, SAMPLE, SessionState, invariant, scan_page,
};
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::names::{Key, Name};
use crate::session::commands::{Commands, Restraint};
use crate::session::{LossReason, Validity};
use crate::spi::{
    Committed, Conflict, Entry, Listing, Naming, Outcome, Page, Revision, Stamp, Txn, WatchTarget,
};
use crate::time::Instant;
use crate::view::View;

/// The back-off after a transient failure.
const BACK_OFF: Duration = Duration::from_millis(50);
/// The back-off after a failure that is likely to last.
const LONG_BACK_OFF: Duration = Duration::from_secs(1);
/// The id of the only watch: on the own member entry, or on the id entry of a duplicate.
const WATCH: u8 = 0;
/// The page size of a scan. A process rarely has more entries in a group, restored ones included.
const SCAN_LIMIT: usize = 16;

#[derive(Debug)]
pub(super) enum Request {
    /// Join and stay. The number of the caller is also that of the membership.
    Join { caller: u64, profile: Box<Profile> },
    /// The caller of `Join` has stopped waiting. The answer may already be on its way to it.
    Cancel { membership: u64 },
    /// Change the profile, and answer `caller` when it is stored. Versions grow.
    Update { membership: u64, caller: u64, version: u64, profile: Box<Profile> },
    /// Leave, and answer `caller` when the entries are gone.
    Leave { membership: u64, caller: Option<u64> },
    /// The recipe on top of the group has stopped all work as the member of this entry.
    Ceased(Stamp),
    /// Whether a shutdown keeps the member entry until that work has stopped. Its fences need it.
    Linger(bool),
    /// The health check of the membership has begun or ceased to fail.
    Health { membership: u64, healthy: bool },
}

#[derive(Debug)]
pub(super) enum Delivery {
    /// `caller` cannot join.
    Rejected { caller: u64, error: Error },
    /// The membership is in the group as this incarnation. Only its first entry has a caller.
    Entered { membership: u64, stamp: Stamp, caller: Option<(u64, Box<Profile>)> },
    /// The membership is no longer in the group.
    Gone { membership: u64, reason: LossReason },
    /// The profile of `caller` is stored, or will never be.
    Updated { caller: u64, result: Result<(), Error> },
    /// The entries of the membership that `caller` left are gone.
    Left { caller: u64 },
}

type Outputs = Vec<Output<Delivery>>;

#[derive(Debug)]
pub(super) struct State {
    keys: Keys,
    node: Name,
    /// How much later than its ttl the backend may end a session.
    slack: Duration,
    session: SessionState,
    restraint: Restraint,
    pending: Pending<Purpose>,
    reconciler: Reconciler,
    orphans: Orphans,
    intent: Option<Intent>,
    own: Own,
    duplicate: Duplicate,
    /// The callers of `Update`, each with the version that it waits for.
    updaters: Vec<(u64, u64)>,
    /// The callers of `Leave`.
    leavers: Vec<u64>,
    /// Own member entries as which the recipe on top of the group may still work.
    acting: Vec<Stamp>,
    lingers: bool,
    watched: Option<Key>,
    view: View,
}

/// The membership that the service wants.
#[derive(Debug)]
struct Intent {
    membership: u64,
    /// The caller of `Join`, until the first entry into the group.
    caller: Option<u64>,
    profile: Box<Profile>,
    version: u64,
    healthy: bool,
}

/// The entries of this process in the group.
#[derive(Debug, PartialEq, Eq)]
enum Own {
    Out,
    /// The join is under way.
    Joining {
        membership: u64,
        key: Key,
        record: Versioned,
        /// A scan found an id entry meanwhile. If the join fails, that entry may be an orphan.
        saw_id: bool,
    },
    In(Joined),
    /// The entries are to be deleted.
    Leaving {
        member: Stamp,
        id: Stamp,
        is_sent: bool,
    },
}

#[derive(Debug, PartialEq, Eq)]
struct Joined {
    membership: u64,
    member: Stamp,
    id: Stamp,
    /// The value of the member entry.
    stored: Versioned,
    /// The revision of the latest own write. An older view need not show the entry.
    revision: Revision,
    /// The update under way.
    writing: Option<Versioned>,
}

/// An encoded [`MemberRecord`], and the version of the profile in it.
#[derive(Debug, PartialEq, Eq)]
struct Versioned {
    bytes: Bytes,
    version: u64,
}

/// Whether another process is a member under the name of this node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Duplicate {
    None,
    /// A join had a conflict, and the watch has not yet shown the other id entry.
    Suspected,
    /// The id entry of this incarnation is in the way. If it lasts until `alive_at`, its process
    /// cannot be a dead predecessor.
    Seen {
        created: Revision,
        alive_at: Instant,
    },
}

/// Why a request was sent.
#[derive(Debug, PartialEq, Eq)]
enum Purpose {
    Join,
    /// Updates the member entry that was created at this revision.
    Update(Revision),
    Leave,
    DeleteOrphan(Stamp),
    ScanMembers,
    ScanId,
}

impl Machine for State {
    type Request = Request;
    type Delivery = Delivery;

    const OBEYS: bool = true;

    fn obey(&mut self, commands: &Commands) {
        self.restraint = commands.of_node();
    }

    fn on_input(&mut self, input: Input<Request>, context: &Context<'_>, out: &mut Outputs) {
        self.session.apply(&input);
        match input {
            Input::Request(request) => self.on_request(request, out),
            Input::Committed { tag, outcome } => self.on_committed(tag, outcome, context.now, out),
            Input::Listed { tag, listing } => self.on_listed(tag, listing, context.now, out),
            Input::Stale { tag } => self.on_stale(tag),
            Input::Watched { event, .. } => self.view.apply(event),
            Input::Rollback { .. } => {
                self.view.reset();
                self.reconciler.begin(self.session.id(), out);
            }
            Input::SessionDown => self.on_session_down(out),
            Input::Closing => self.abandon(shuts_down, out),
            Input::SessionUp { .. } | Input::Tick => {}
        }
        self.advance(context, out);
    }

    fn check_invariants(&self) {
        self.session.check_invariants(&self.pending);
        let is_sent = |purpose| self.pending.iter().any(|pending| *pending == purpose);
        invariant(
            !self.session.is_down() || (self.own == Own::Out && self.orphans.is_empty()),
            "a member has entries only while it has a session",
        );
        invariant(
            matches!(self.own, Own::Joining { .. }) == is_sent(Purpose::Join),
            "a member is joining exactly while its join is under way",
        );
        invariant(
            matches!(self.own, Own::Leaving { is_sent: true, .. }) == is_sent(Purpose::Leave),
            "a leave is marked as sent exactly while it is under way",
        );
        if let Own::In(joined) = &self.own {
            invariant(
                joined.writing.is_some() == is_sent(Purpose::Update(joined.member.created())),
                "a member is writing exactly while its update is under way",
            );
            let is_unstored = |(_, version): &(u64, u64)| *version > joined.stored.version;
            invariant(
                !self.is_wanted(joined.membership) || self.updaters.iter().take(SAMPLE).all(is_unstored),
                "no caller waits for a profile that is already stored",
            );
        }
        invariant(
            !self.session.is_closing() || self.intent.is_none(),
            "a member does not join during a shutdown",
        );
    }

    fn next_wake(&self) -> Option<Instant> {
        // The machine sends nothing during a back-off, so no earlier timer matters.
        if self.session.is_backing_off() {
            return self.session.retry_at();
        }
        let refuse_at = match self.duplicate {
            Duplicate::Seen { alive_at, .. } if self.joiner().is_some() && self.view.is_known() => {
                Some(alive_at)
            }
            _ => None,
        };
        [refuse_at, self.session.hold_until()].into_iter().flatten().min()
    }

    fn is_idle(&self) -> bool {
        self.intent.is_none()
            && self.own == Own::Out
            && self.orphans.is_empty()
            && self.reconciler.is_settled()
    }
}

impl State {
    pub(super) fn new(keys: Keys, node: Name, slack: Duration) -> Self {
        Self {
            keys,
            node,
            slack,
            session: SessionState::default(),
            restraint: Restraint::Free,
            pending: Pending::default(),
            reconciler: Reconciler::default(),
            orphans: Orphans::default(),
            intent: None,
            own: Own::Out,
            duplicate: Duplicate::None,
            updaters: Vec::new(),
            leavers: Vec::new(),
            acting: Vec::new(),
            lingers: false,
            watched: None,
            view: View::default(),
        }
    }

    // Requests of callers -------------------------------------------------------------------------

    fn on_request(&mut self, request: Request, out: &mut Outputs) {
        match request {
            Request::Join { caller, profile } => self.on_join(caller, profile, out),
            Request::Cancel { .. } if planted(Bug::DroppedJoinStays) => {}
            Request::Cancel { membership } => self.end(membership),
            Request::Update { membership, caller, version, profile } => {
                let Some(intent) = self.intent_of(membership) else {
                    out.push(Output::Deliver(Delivery::Updated { caller, result: Err(has_ended()) }));
                    return;
                };
                if version > intent.version {
                    intent.version = version;
                    intent.profile = profile;
                }
                self.updaters.push((caller, version));
            }
            Request::Leave { membership, caller } => {
                self.end(membership);
                self.leavers.extend(caller);
            }
            Request::Ceased(member) => {
                self.acting.retain(|acting| !acting.is_same_incarnation(&member));
                // The deletion of that entry may have waited only for this.
                self.session.end_back_off();
            }
            Request::Linger(lingers) => self.lingers = lingers,
            Request::Health { membership, healthy } => {
                if let Some(intent) = self.intent_of(membership) {
                    intent.healthy = healthy;
                }
            }
        }
    }

    fn on_join(&mut self, caller: u64, profile: Box<Profile>, out: &mut Outputs) {
        let error = if self.session.is_closing() {
            shuts_down()
        } else if self.intent.is_some() {
            Error::new(ErrorKind::InvalidInput, "join group").because(
                "this node is already a member or is joining; update that membership, or leave it first",
            )
        } else {
            self.intent =
                Some(Intent { membership: caller, caller: Some(caller), profile, version: 0, healthy: true });
            return;
        };
        out.push(Output::Deliver(Delivery::Rejected { caller, error }));
    }

    fn intent_of(&mut self, membership: u64) -> Option<&mut Intent> {
        self.intent.as_mut().filter(|intent| intent.membership == membership)
    }

    fn is_wanted(&self, membership: u64) -> bool {
        self.intent.as_ref().is_some_and(|intent| intent.membership == membership)
    }

    /// The caller that waits in `Join`.
    fn joiner(&self) -> Option<u64> {
        self.intent.as_ref()?.caller
    }

    /// Drops the intent if it is that of `membership`. `advance` then deletes the entries.
    fn end(&mut self, membership: u64) {
        if self.is_wanted(membership) {
            self.intent = None;
            self.duplicate = Duplicate::None;
        }
    }

    /// Drops any intent, and fails its `Join` if that still waits.
    fn abandon(&mut self, error: impl FnOnce() -> Error, out: &mut Outputs) {
        if let Some(caller) = self.joiner() {
            out.push(Output::Deliver(Delivery::Rejected { caller, error: error() }));
        }
        self.intent = None;
        self.duplicate = Duplicate::None;
    }

    // Decisions, after each input -----------------------------------------------------------------

    fn advance(&mut self, context: &Context<'_>, out: &mut Outputs) {
        self.session.expire_timers(context.now);
        self.answer_callers(out);
        if self.session.is_down() {
            return;
        }
        self.notice_removal(out);
        self.wait_out_duplicate(context.now, out);
        self.begin_leaving(out);
        self.watch(out);
        if self.session.is_backing_off() {
            return;
        }
        self.send_scan(out);
        for stamp in self.orphans.take_unsent() {
            let txn = self.begin_deletion(&stamp).delete(stamp.clone());
            self.pending.commit(Purpose::DeleteOrphan(stamp), txn, out);
        }
        self.send_leave(out);
        self.send_update(out);
        self.send_join(context, out);
    }

    /// Answers the updates and leaves that are done, or can no longer be done.
    fn answer_callers(&mut self, out: &mut Outputs) {
        let stored = match &self.own {
            Own::In(joined) if self.is_wanted(joined.membership) => joined.stored.version,
            _ => 0,
        };
        let has_intent = self.intent.is_some();
        for (caller, _) in self.updaters.extract_if(.., |(_, version)| !has_intent || *version <= stored) {
            let result = if has_intent { Ok(()) } else { Err(has_ended()) };
            out.push(Output::Deliver(Delivery::Updated { caller, result }));
        }
        let has_left = match &self.own {
            Own::Out => true,
            Own::Joining { membership, .. } | Own::In(Joined { membership, .. }) => {
                self.is_wanted(*membership)
            }
            Own::Leaving { .. } => false,
        };
        if has_left && self.orphans.is_empty() {
            out.extend(self.leavers.drain(..).map(|caller| Output::Deliver(Delivery::Left { caller })));
        }
    }

    /// Notices that an operator has deleted the member entry.
    fn notice_removal(&mut self, out: &mut Outputs) {
        let Own::In(Joined { member, revision, .. }) = &self.own else { return };
        let is_watched = self.watched.as_ref() == Some(member.key()) && self.view.is_known();
        if !is_watched || self.view.revision() < *revision || self.reconciler.is_reconciling() {
            return;
        }
        if planted(Bug::DeletedMemberStaysOut) {
            return;
        }
        if !self.view.get(member.key()).is_some_and(|entry| entry.stamp().is_same_incarnation(member)) {
            self.lose(LossReason::Removed, out);
        }
    }

    /// Ends the incarnation because one of its entries is gone, and deletes the other entry.
    fn lose(&mut self, reason: LossReason, out: &mut Outputs) {
        if let Own::In(Joined { membership, member, id, .. }) = std::mem::replace(&mut self.own, Own::Out) {
            out.push(Output::Deliver(Delivery::Gone { membership, reason }));
            self.add_orphan(member);
            self.add_orphan(id);
        }
    }

    fn add_orphan(&mut self, stamp: Stamp) {
        if planted(Bug::MemberStraysKept) {
            return;
        }
        self.orphans.add(stamp);
    }

    /// Waits until the id entry of another process is gone. Fails the join once that entry has
    /// lasted longer than the entry of a dead process can (R8).
    fn wait_out_duplicate(&mut self, now: Instant, out: &mut Outputs) {
        let is_watched = self.watched.as_ref() == Some(&self.keys.id) && self.view.is_known();
        if self.duplicate == Duplicate::None || !is_watched {
            return;
        }
        let Some(other) = self.view.get(&self.keys.id).cloned() else {
            self.duplicate = Duplicate::None;
            return;
        };
        if self.session.owns(&other) {
            // A join that was given up has left it behind.
            self.add_orphan(other.stamp().clone());
            self.duplicate = Duplicate::None;
            return;
        }
        let ttl = decode::<IdRecord>(&other).map(|record| record.ttl()).unwrap_or_default();
        let outlives_process_by = ttl + Validity::new(ttl, 1_000).margin() + self.slack;
        let mut alive_at = match self.duplicate {
            Duplicate::Seen { created, alive_at } if created == other.created() => alive_at,
            _ => now + outlives_process_by,
        };
        if let Some(hold) = self.session.hold_until() {
            // The store ends no session during a hold, so the wait begins again after it.
            alive_at = alive_at.max(hold + outlives_process_by);
        }
        self.duplicate = Duplicate::Seen { created: other.created(), alive_at };
        if self.joiner().is_some() && now >= alive_at {
            let error = duplicate_node(&self.node, &other);
            self.abandon(|| error, out);
        }
    }

    /// Marks the entries of an unwanted membership for deletion, once no update is under way.
    fn begin_leaving(&mut self, out: &mut Outputs) {
        if let Own::In(Joined { membership, member, id, writing: None, .. }) = &self.own
            && !self.is_wanted(*membership)
        {
            out.push(Output::Deliver(Delivery::Gone {
                membership: *membership,
                reason: LossReason::Released,
            }));
            self.own = Own::Leaving { member: member.clone(), id: id.clone(), is_sent: false };
        }
    }

    fn watch(&mut self, out: &mut Outputs) {
        let wanted = match &self.own {
            Own::In(joined) => Some(joined.member.key()),
            Own::Out if self.duplicate != Duplicate::None => Some(&self.keys.id),
            _ => None,
        };
        if wanted == self.watched.as_ref() {
            return;
        }
        self.view.reset();
        self.watched = wanted.cloned();
        out.push(match &self.watched {
            Some(key) => Output::Watch { watch_id: WATCH, target: WatchTarget::Entry(key.clone()) },
            None => Output::Unwatch { watch_id: WATCH },
        });
    }

    /// Begins the transaction that deletes `member`. While the recipe on top may work as that
    /// member, its own entry has to exist. Otherwise other nodes would take its work at once.
    fn begin_deletion(&self, member: &Stamp) -> Txn {
        let is_acting = self.acting.iter().any(|acting| acting.is_same_incarnation(member));
        let acts = if is_acting { self.keys.acts.as_ref() } else { None };
        match acts {
            Some(acts) => Txn::new().present(acts.key(member.key().name().clone())),
            None => Txn::new(),
        }
    }

    fn send_leave(&mut self, out: &mut Outputs) {
        let Own::Leaving { member, id, is_sent: is_sent @ false } = &mut self.own else { return };
        if self.lingers && self.session.is_closing() && !self.acting.is_empty() {
            return;
        }
        *is_sent = true;
        let member = member.clone();
        let id = id.clone();
        let txn = self.begin_deletion(&member).delete(member).delete(id);
        self.pending.commit(Purpose::Leave, txn, out);
    }

    /// The value that the member entry should have.
    fn wanted_record(&self) -> Option<Versioned> {
        let intent = self.intent.as_ref()?;
        let drained = self.restraint == Restraint::Stopped;
        let record = MemberRecord {
            drained,
            ..MemberRecord::new(&self.node, &intent.profile, intent.healthy && !drained)
        };
        Some(Versioned { bytes: encode(&record), version: intent.version })
    }

    fn send_update(&mut self, out: &mut Outputs) {
        let Some(wanted) = self.wanted_record() else { return };
        // An update needs the entry's stamp, which a scan may replace.
        if !self.reconciler.is_settled() || self.is_scanning() {
            return;
        }
        let Own::In(joined @ Joined { writing: None, .. }) = &mut self.own else { return };
        if joined.stored.bytes == wanted.bytes {
            joined.stored.version = wanted.version;
            self.answer_callers(out);
            return;
        }
        let txn = Txn::new().update(joined.member.clone(), wanted.bytes.clone());
        joined.writing = Some(wanted);
        self.pending.commit(Purpose::Update(joined.member.created()), txn, out);
    }

    fn may_enter(&self) -> bool {
        !self.session.is_on_hold()
            && !self.reconciler.is_reconciling()
            && self.restraint != Restraint::Unknown
    }

    fn send_join(&mut self, context: &Context<'_>, out: &mut Outputs) {
        let is_free = self.own == Own::Out && self.orphans.is_empty() && self.duplicate == Duplicate::None;
        if !is_free || !self.may_enter() {
            return;
        }
        let Some(session) = self.session.id() else {
            return;
        };
        let Some(intent) = &self.intent else {
            return;
        };
        let Some(record) = self.wanted_record() else {
            return;
        };
        let key = self.keys.members.key(context.unique_name(session));
        let id = encode(&IdRecord::new(key.name(), context.ttl.unwrap_or_default()));
        let txn = Txn::new().create_owned(key.clone(), record.bytes.clone(), Naming::Unique);
        let txn = txn.create_owned(self.keys.id.clone(), id, Naming::Reusable);
        self.own = Own::Joining { membership: intent.membership, key, record, saw_id: false };
        self.pending.commit(Purpose::Join, txn, out);
    }

    // Answers of the store ------------------------------------------------------------------------

    fn on_committed(&mut self, tag: u64, outcome: Result<Outcome, Error>, now: Instant, out: &mut Outputs) {
        let Some(purpose) = self.pending.take(tag) else { return };
        match (purpose, outcome) {
            (purpose, Err(error)) => self.on_refused(purpose, &error, now, out),
            (purpose, Ok(Outcome::Conflict(conflict))) => self.on_conflict(purpose, &conflict, now),
            (Purpose::Join, Ok(Outcome::Committed(committed))) => self.on_joined(committed, out),
            (Purpose::Update(created), Ok(Outcome::Committed(committed))) => {
                self.on_updated(created, committed)
            }
            (Purpose::Leave, Ok(_)) => self.own = Own::Out,
            (Purpose::DeleteOrphan(stamp), Ok(_)) => self.orphans.remove(&stamp),
            (Purpose::ScanMembers | Purpose::ScanId, Ok(_)) => {}
        }
    }

    fn on_joined(&mut self, committed: Committed, out: &mut Outputs) {
        let mut stamps = committed.stamps.into_iter().flatten();
        let Own::Joining { membership, record, .. } = std::mem::replace(&mut self.own, Own::Out) else {
            return;
        };
        let Some(member) = stamps.next() else { return };
        let Some(id) = stamps.next() else { return };
        // The caller may have left since the join was sent, or the store may have rolled back.
        let may_enter = self.may_enter();
        let intent = if may_enter { self.intent_of(membership) } else { None };
        let Some(intent) = intent else {
            self.own = Own::Leaving { member, id, is_sent: false };
            return;
        };
        let caller = intent.caller.take().map(|caller| (caller, intent.profile.clone()));
        out.push(Output::Deliver(Delivery::Entered { membership, stamp: member.clone(), caller }));
        if self.keys.acts.is_some() {
            self.acting.push(member.clone());
        }
        let revision = committed.revision;
        self.own = Own::In(Joined { membership, member, id, stored: record, revision, writing: None });
    }

    /// The own entries, if the member entry is the one that was created at `created`.
    fn joined_at(&mut self, created: Revision) -> Option<&mut Joined> {
        match &mut self.own {
            Own::In(joined) if joined.member.created() == created => Some(joined),
            _ => None,
        }
    }

    fn on_updated(&mut self, created: Revision, committed: Committed) {
        let Some(joined) = self.joined_at(created) else { return };
        let stamp = committed.stamps.into_iter().flatten().next();
        let Some(written) = joined.writing.take() else { return };
        let Some(stamp) = stamp else { return };
        joined.member = stamp;
        joined.stored = written;
        joined.revision = committed.revision;
        if planted(Bug::UpdateOvertaken) {
            defects::count_latest_as_stored(self);
        }
    }

    fn on_conflict(&mut self, purpose: Purpose, conflict: &Conflict, now: Instant) {
        let is_gone = |stamp: &Stamp| conflict.keys.contains(stamp.key());
        match (&purpose, &self.own) {
            (Purpose::Join, _) => {
                self.undo(purpose);
                // The watch shows which process is in the way. Its view may lag, so do not spin.
                self.duplicate = Duplicate::Suspected;
                self.session.back_off_until(now + BACK_OFF);
            }
            (Purpose::Update(_), _) => {
                // An operator has changed or deleted the entry, or the stamp is from before a
                // rollback.
                self.undo(purpose);
                self.reconciler.request_scan();
            }
            (Purpose::Leave, Own::Leaving { member, id, .. }) if is_gone(member) || is_gone(id) => {
                // The other entry may still exist, so delete each by itself.
                let member = member.clone();
                let id = id.clone();
                self.own = Own::Out;
                self.add_orphan(member);
                self.add_orphan(id);
            }
            (Purpose::DeleteOrphan(stamp), _) if is_gone(stamp) => self.orphans.remove(stamp),
            (Purpose::Leave | Purpose::DeleteOrphan(_), _) => {
                // The precondition of `begin_deletion` failed. Retry at once if the work has ended.
                self.undo(purpose);
                if self.acting.is_empty() {
                    self.session.end_back_off();
                } else {
                    self.session.back_off_until(now + BACK_OFF);
                }
            }
            (Purpose::ScanMembers | Purpose::ScanId, _) => {}
        }
    }

    /// Retries a commit that failed. Its callers get the error only if it is likely to last.
    fn on_refused(&mut self, purpose: Purpose, error: &Error, now: Instant, out: &mut Outputs) {
        let is_join = purpose == Purpose::Join;
        let is_lasting = !(error.is_transient() || error.kind() == ErrorKind::SessionLost);
        if is_lasting && is_join && self.joiner().is_some() {
            self.abandon(|| error.duplicate(), out);
        }
        if is_lasting
            && let Purpose::Update(created) = purpose
            && let Some(failed) =
                self.joined_at(created).and_then(|joined| Some(joined.writing.as_ref()?.version))
        {
            for (caller, _) in self.updaters.extract_if(.., |(_, version)| *version <= failed) {
                out.push(Output::Deliver(Delivery::Updated { caller, result: Err(error.duplicate()) }));
            }
        }
        self.undo(purpose);
        let back_off = if is_lasting { LONG_BACK_OFF } else { BACK_OFF };
        if is_join {
            self.session.hold_or_back_off(error, now, back_off);
        } else {
            // A hold stops only the creation of entries. Updates and deletions proceed.
            self.session.back_off_until(now + back_off);
        }
    }

    fn on_stale(&mut self, tag: u64) {
        if let Some(purpose) = self.pending.take(tag) {
            self.undo(purpose);
        }
        // The rollback may have kept the effect of that request, or not.
        self.reconciler.request_scan();
    }

    /// Returns to the state before a request was sent, so that `advance` sends it again.
    fn undo(&mut self, purpose: Purpose) {
        match purpose {
            Purpose::Join => {
                if let Own::Joining { saw_id: true, .. } = std::mem::replace(&mut self.own, Own::Out) {
                    self.reconciler.request_scan();
                }
            }
            Purpose::Update(created) => {
                if let Some(joined) = self.joined_at(created) {
                    joined.writing = None;
                }
            }
            Purpose::Leave => {
                if let Own::Leaving { is_sent, .. } = &mut self.own {
                    *is_sent = false;
                }
            }
            Purpose::DeleteOrphan(stamp) => self.orphans.retry(&stamp),
            Purpose::ScanMembers | Purpose::ScanId => {}
        }
    }

    /// The entries have ended with the session. The intent stays, so the next session joins again.
    fn on_session_down(&mut self, out: &mut Outputs) {
        self.pending.clear();
        self.orphans.clear();
        self.acting.clear();
        self.view.reset();
        self.watched = None;
        self.duplicate = Duplicate::None;
        if let Own::In(Joined { membership, .. }) = std::mem::replace(&mut self.own, Own::Out) {
            out.push(Output::Deliver(Delivery::Gone { membership, reason: LossReason::SessionLost }));
            if planted(Bug::RejoinForgotten) {
                self.intent = None;
            }
        }
        self.reconciler.on_session_down(out);
    }

    // The scan: see `Reconciler` ------------------------------------------------------------------

    fn is_scanning(&self) -> bool {
        self.pending.iter().any(|purpose| matches!(purpose, Purpose::ScanMembers | Purpose::ScanId))
    }

    fn send_scan(&mut self, out: &mut Outputs) {
        let Some(session) = self.session.id() else { return };
        if self.reconciler.is_scan_due() && !self.is_scanning() {
            self.reconciler.scan_sent();
            self.pending.list(Purpose::ScanMembers, &self.keys.members, scan_page(session, SCAN_LIMIT), out);
            self.pending.list(Purpose::ScanId, &self.keys.ids, Page::by_name(1), out);
        }
    }

    fn on_listed(&mut self, tag: u64, listing: Result<Listing, Error>, now: Instant, out: &mut Outputs) {
        match (self.pending.take(tag), listing) {
            (Some(Purpose::ScanMembers), Ok(listing)) => self.on_members_scanned(&listing, out),
            (Some(Purpose::ScanId), Ok(listing)) => self.on_id_scanned(&listing, out),
            (Some(_), Err(error)) => {
                log::debug!(%error, "cannot list the group; trying again");
                self.reconciler.request_scan();
                self.session.back_off_until(now + BACK_OFF);
            }
            _ => return,
        }
        if !self.is_scanning() && !self.reconciler.is_scan_due() {
            self.reconciler.finish(out);
        }
    }

    fn on_members_scanned(&mut self, listing: &Listing, out: &mut Outputs) {
        let own: Vec<&Entry> =
            listing.entries().iter().take_while(|entry| self.session.owns(entry)).collect();
        if let Own::In(Joined { member, stored, writing, .. }) = &mut self.own {
            // A listing need not show a write that is younger than it. An update under way learns
            // from its own answer whether its stamp is right.
            match own.iter().find(|entry| entry.stamp().is_same_incarnation(member)) {
                Some(found) if writing.is_none() && member.modified() <= listing.revision() => {
                    if stored.bytes != *found.value() {
                        *stored = Versioned { bytes: found.value().clone(), version: 0 };
                    }
                    *member = found.stamp().clone();
                }
                None if member.created() <= listing.revision() => self.lose(LossReason::Forgotten, out),
                _ => {}
            }
        }
        for entry in &own {
            let is_known = match &self.own {
                Own::Out => false,
                Own::Joining { key, .. } => key == entry.key(),
                Own::In(Joined { member, .. }) | Own::Leaving { member, .. } => member.key() == entry.key(),
            };
            if !is_known {
                self.add_orphan(entry.stamp().clone());
            }
        }
        if own.len() == SCAN_LIMIT {
            self.reconciler.request_scan();
        }
    }

    fn on_id_scanned(&mut self, listing: &Listing, out: &mut Outputs) {
        let found = listing.entries().iter().find(|entry| *entry.key() == self.keys.id);
        let is_found = |id: &Stamp| found.is_some_and(|entry| entry.stamp().is_same_incarnation(id));
        match &mut self.own {
            Own::In(Joined { id, .. }) | Own::Leaving { id, .. } if is_found(id) => return,
            // The entry may be that of the join under way.
            Own::Joining { saw_id, .. } => return *saw_id |= found.is_some(),
            Own::In(Joined { id, .. }) if id.created() <= listing.revision() => {
                self.lose(LossReason::Forgotten, out)
            }
            _ => {}
        }
        if let Some(entry) = found.filter(|entry| self.session.owns(entry)) {
            self.add_orphan(entry.stamp().clone());
        }
    }
}

fn shuts_down() -> Error {
    Error::new(ErrorKind::Closed, "join group").because("the coordinator shuts down")
}

fn has_ended() -> Error {
    Error::new(ErrorKind::Closed, "update membership")
        .because("this membership is over: it was left, or the coordinator was shut down")
}

fn duplicate_node(node: &Name, other: &Entry) -> Error {
    Error::new(ErrorKind::DuplicateNode, "join group").on(format_args!("as node \"{node}\"")).because(
        format_args!(
            "{} has lasted longer than the entry of a dead process can: a live process has the same node \
         name, or the expiry of a dead one is late; give each process a name of its own, or try again",
            other.key()
        ),
    )
}
