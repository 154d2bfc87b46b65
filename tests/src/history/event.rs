//! The kinds of events.

use serde::{Deserialize, Serialize};

use super::group::Shown;
use super::store::{Action, Change, Item, Key, Outcome};
use super::words::{Answer, EndReason, Phase, Recipe, SessionEnd, Sight, Target, Tenure};
use super::work::{Addition, Settlement, Stage, Verdict};

/// One event of a run. Its [`Record`](super::Record) names the process and the time.
///
/// Instants and durations are in nanoseconds. Instants are on the clock of the records.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[non_exhaustive]
pub enum Event {
    /// The process started. A restarted node starts with another incarnation.
    Started,
    /// The process shut down cleanly, after it released everything.
    Stopped,
    /// The process was killed. This ends all of its grants, calls and observers.
    Crashed,
    /// The process was paused, or its machine was suspended. The process is not aware of that.
    Frozen,
    /// The process runs again.
    Thawed,

    /// A caller began to wait.
    Asked {
        /// The kind of grant that the caller wants.
        recipe: Recipe,
        /// The name of the lock or election.
        name: String,
        /// The number of the call.
        call: u64,
    },
    /// The caller received its grant, and considers itself the holder from now on.
    Granted {
        /// The kind of grant.
        recipe: Recipe,
        /// The name of the lock or election.
        name: String,
        /// The call that is answered.
        call: u64,
        /// The number of the grant.
        grant: u64,
        /// The fencing token, or the term in an election.
        token: u64,
    },
    /// The simulator's judge has seen a grant begin or end. It judges during the run, and covers the
    /// grants that no caller records.
    Judged {
        /// The recipe and the name of what is granted.
        object: String,
        /// The fencing token.
        token: u64,
        /// What it has seen.
        tenure: Tenure,
    },
    /// The grant is a share of a lock that several callers can hold at once.
    ///
    /// This has the same instant as its [`Event::Granted`]. A grant without this event takes the
    /// whole lock.
    Shares {
        /// The grant.
        grant: u64,
        /// The permits that the grant takes. In a read-write lock, a reader takes 1 and a writer
        /// takes all.
        weight: u64,
        /// The total number of permits. In a read-write lock, this is the largest number of
        /// readers.
        permits: u64,
    },
    /// The caller stopped waiting: it was cancelled, timed out or got an error.
    GaveUp {
        /// The call that ended.
        call: u64,
        /// The reason, as free text.
        reason: String,
    },
    /// A candidate withdrew, and the withdrawal was answered.
    Withdrawn {
        /// The campaign that ended.
        call: u64,
    },
    /// The instant at which the grant expires unless another renewal succeeds.
    ///
    /// A recorder writes this whenever the deadline changes, or at least once before the grant
    /// ends.
    ValidUntil {
        /// The grant.
        grant: u64,
        /// The local deadline.
        until: u64,
    },
    /// The holder no longer considers the grant valid.
    ///
    /// The holder called release, saw the loss, or passed its local deadline, whichever came first.
    /// A deadline also passes while the process is frozen.
    Ended {
        /// The grant.
        grant: u64,
        /// The cause that came first.
        reason: EndReason,
    },
    /// `lost()` or the cancellation fired in the process.
    LossNoticed {
        /// The grant.
        grant: u64,
    },
    /// The release or resignation was answered. The store has no entry of the grant any more.
    Released {
        /// The grant.
        grant: u64,
    },
    /// An observer of an election received an observation.
    Observed {
        /// The number of the observer.
        observer: u64,
        /// The name of the election.
        name: String,
        /// The observation.
        sight: Sight,
    },
    /// The observer was closed.
    ObserverEnded {
        /// The number of the observer.
        observer: u64,
    },

    /// The process wants to be a member of a group from now on.
    Joining {
        /// The group.
        group: String,
    },
    /// The process is a member. Its join succeeded, or it rejoined with a new session or a new
    /// entry.
    Joined {
        /// The group.
        group: String,
        /// The incarnation that the group gave the member.
        incarnation: u64,
    },
    /// The member's profile update is stored.
    Updated {
        /// The group.
        group: String,
        /// The version of the profile. A process counts in each group, from 0 for the profile that
        /// it joined with.
        version: u64,
    },
    /// The process no longer wants to be a member. It called leave, or dropped the membership or
    /// the call to join.
    Leaving {
        /// The group.
        group: String,
    },
    /// The member's call to leave was answered.
    Left {
        /// The group.
        group: String,
    },
    /// A watcher of a group received a new view.
    Viewed {
        /// The number of the watcher.
        watcher: u64,
        /// The group.
        group: String,
        /// The number of the view.
        number: u64,
        /// Whether the watcher received the whole view, rather than one change.
        whole: bool,
        /// The members.
        members: Vec<Shown>,
    },

    /// The store applied a step of an assignor: a commit that changes the assignments of a group,
    /// or the number of its plan.
    Stepped {
        /// The group.
        name: String,
        /// The session that committed it.
        session: String,
        /// The session that was the elected assignor when the store applied the step, if any was.
        leader: Option<String>,
        /// The new number of the plan, or `None` if the step did not write the plan.
        number: Option<u64>,
    },

    /// The process added an item to a work-set, and received the answer.
    Added {
        /// The item, with its set: `jobs/7`.
        item: String,
        /// Whether the item was new.
        answer: Addition,
    },
    /// The process asked to remove an item, in any state. The item may be gone from now on.
    Removing {
        /// The item.
        item: String,
    },
    /// The attempt number of a claim, as its holder sees it. This has the same instant as its
    /// [`Event::Granted`].
    Attempt {
        /// The grant.
        grant: u64,
        /// How often the item was claimed, including this claim.
        attempt: u64,
    },
    /// The holder of a claim asked to settle it or to extend it.
    Settling {
        /// The grant.
        grant: u64,
        /// The number of the request, unique within the process.
        settlement: u64,
        /// The action that the holder asked for.
        verdict: Verdict,
    },
    /// The holder received the answer to an [`Event::Settling`].
    Settled {
        /// The number of the request.
        settlement: u64,
        /// The answer.
        answer: Settlement,
    },
    /// The store applied a commit that changes an item. A history has either all changes of an item
    /// or none.
    Filed {
        /// The item, with its set.
        item: String,
        /// The session that committed the change, or `None` if an administrator or a rollback
        /// caused it.
        session: Option<String>,
        /// The new state of the item.
        stage: Stage,
        /// The revision of the commit. For a claim, this is its token.
        revision: u64,
    },

    /// A fenced resource accepted or refused a write.
    Wrote {
        /// The resource.
        resource: String,
        /// The token that came with the write.
        token: u64,
        /// The decision of the resource.
        answer: Answer,
    },
    /// A fenced counter accepted or refused an increment. The holder reads the counter, adds one,
    /// and writes the result.
    Incremented {
        /// The resource.
        resource: String,
        /// The token that came with the write.
        token: u64,
        /// The value to write: the one that was read, plus one. The first is 1.
        value: u64,
        /// The decision of the counter.
        answer: Answer,
    },

    /// The process opened a session.
    SessionOpened {
        /// The id of the session.
        session: String,
        /// The ttl that was granted.
        ttl: u64,
    },
    /// The process tried to renew its session. `at` is the instant at which the answer came, or at
    /// which the process gave up.
    Renewed {
        /// The session.
        session: String,
        /// When the process sent the renewal.
        sent: u64,
        /// Whether the store acknowledged the renewal. If not, the renewal may still have counted.
        acknowledged: bool,
    },
    /// The store ended a session. The entries of the session vanish at this instant.
    SessionEnded {
        /// The session.
        session: String,
        /// Why the session ended.
        reason: SessionEnd,
    },

    /// A test of the contract sent a request.
    Invoked {
        /// The number of the request, unique in the history.
        op: u64,
        /// The key that the request reads or writes.
        key: Key,
        /// The operation.
        action: Action,
        /// The length of the value that it carries, in bytes.
        bytes: u64,
    },
    /// The caller received the answer to a request. A request without an answer has an unknown
    /// outcome.
    Answered {
        /// The number of the request.
        op: u64,
        /// The answer.
        outcome: Outcome,
    },
    /// The store applied a commit. A history has either all commits since the store was empty, or
    /// none.
    Committed {
        /// The revision of the commit.
        revision: u64,
        /// The session that committed, or `None` for an expiry or an administrator.
        session: Option<String>,
        /// The number of the request, if an [`Event::Invoked`] recorded it.
        op: Option<u64>,
        /// The changes, at most one per key.
        changes: Vec<Change>,
    },
    /// The store rolled back to an older state. An [`Event::Committed`] with the resulting changes
    /// follows.
    Discontinuity {
        /// The generation that begins.
        generation: u64,
    },
    /// A watch was opened.
    WatchOpened {
        /// The number of the watch.
        watch: u64,
        /// The collection that is watched.
        collection: String,
        /// The name of the one watched entry, or `None` for the whole collection.
        name: Option<String>,
        /// The latest revision that the session of the watch had committed or read.
        seen: u64,
    },
    /// A watch delivered an item.
    WatchDelivered {
        /// The number of the watch.
        watch: u64,
        /// The item.
        item: Item,
    },
    /// A watch ended or was dropped.
    WatchEnded {
        /// The number of the watch.
        watch: u64,
    },
    /// An entry was still in the store after all grants were released and the last ttl had passed.
    Leftover {
        /// The key of the entry.
        key: Key,
        /// The session that owns it.
        owner: Option<String>,
        /// Whether the store counts that session as alive.
        owner_alive: bool,
    },

    /// The test injected a fault. The fault lasts until its [`Event::Healed`].
    Fault {
        /// The number of the fault, unique in the history.
        fault: u64,
        /// The kind of fault, such as `"cut"`.
        kind: String,
        /// The part that the fault affects.
        target: Target,
    },
    /// A fault ended, and its target works again.
    Healed {
        /// The number of the fault.
        fault: u64,
    },
    /// A phase of the run began. A run without this event stays in the safety phase.
    Phase {
        /// The new phase.
        phase: Phase,
    },
}

impl Event {
    /// The kind of an [`Event::Fault`] in which the store has no quorum, and answers no request.
    pub const OUTAGE: &'static str = "outage";
}
