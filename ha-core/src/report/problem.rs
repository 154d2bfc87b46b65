//! A way in which a platform fails to do its work. `crate::inspect` has the rules that find them.

use std::fmt;

use serde::{Serialize, Serializer};

use crate::error::{Error, ErrorKind};
use crate::session::Kind;
use crate::time::Timestamp;
use crate::visible::Visible;

/// Something that an operator should know. [`docs/reference/problems.md`](crate::manual) lists all
/// causes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Problem {
    /// How bad it is. That follows from the cause.
    pub severity: Severity,
    /// What is wrong, for programs.
    pub cause: Cause,
    /// The kind of the thing that has the problem; `None` for the namespace as a whole.
    pub kind: Option<Kind>,
    /// The name of that thing, or of the namespace.
    pub name: String,
    /// What is wrong, for people. It continues a sentence that begins with the name, and may quote
    /// stored text.
    pub message: String,
    /// Since when it is so, if the store shows that.
    pub since: Option<Timestamp>,
}

impl Problem {
    pub(crate) fn new(kind: Option<Kind>, name: &str, cause: Cause, message: String) -> Self {
        Self { severity: cause.severity(), cause, kind, name: name.to_owned(), message, since: None }
    }

    /// Returns the problem behind a report that has failed with `error`. Returns `None` if the
    /// error says nothing about the thing, as in an outage.
    #[must_use]
    pub fn of_error(kind: Kind, name: &str, error: &Error) -> Option<Self> {
        matches!(error.kind(), ErrorKind::Corrupt | ErrorKind::TypeMismatch)
            .then(|| Self::new(Some(kind), name, Cause::Unreadable, format!("is unreadable: {error}")))
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = self.kind.map_or_else(|| "namespace".to_owned(), |kind| kind.to_string());
        write!(f, "{kind} {:?} {}", self.name, Visible(&self.message))
    }
}

/// How bad a [`Problem`] is. A greater one is worse.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Severity {
    /// It is probably meant so, and needs no attention.
    Notice,
    /// Work is late or at risk, or a part of it has failed.
    Warning,
    /// Work is not being done.
    Critical,
}

impl fmt::Display for Severity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Notice => "notice",
            Self::Warning => "warning",
            Self::Critical => "critical",
        })
    }
}

/// Defines [`Cause`] from one table of names and severities.
macro_rules! causes {
    ($($(#[$doc:meta])* $variant:ident = $name:literal, $severity:ident;)*) => {
        /// What is wrong. Its text, such as `no-leader`, appears in JSON and in the labels of
        /// metrics.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[non_exhaustive]
        pub enum Cause {
            $($(#[$doc])* $variant,)*
        }

        impl Cause {
            /// All of them.
            pub const ALL: &'static [Self] = &[$(Self::$variant,)*];

            /// The severity of each problem with this cause.
            #[must_use]
            pub fn severity(self) -> Severity {
                match self {
                    $(Self::$variant => Severity::$severity,)*
                }
            }
        }

        impl fmt::Display for Cause {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(match self {
                    $(Self::$variant => $name,)*
                })
            }
        }
    };
}

causes! {
    /// There is no candidate, and the leader has vanished, failed or been drained, or a node withholds its
    /// candidacy for a missed heartbeat.
    NoLeader = "no-leader", Critical;
    /// There are candidates, but no leader.
    Electing = "electing", Warning;
    /// The last three leaders have failed or vanished within ten minutes.
    Unstable = "unstable", Warning;
    /// The leader has resigned cleanly, and there is no candidate.
    Vacant = "vacant", Notice;
    /// The first waiter of a lock has waited for five minutes, or an item has for its key.
    LongWait = "long-wait", Warning;
    /// Partitions have no member.
    NoMember = "no-member", Critical;
    /// A partition has no live owner.
    Incomplete = "incomplete", Warning;
    /// No member of a group is ready.
    NotReady = "not-ready", Warning;
    /// A member of a group is not ready, but another one is.
    PartlyReady = "partly-ready", Notice;
    /// A work-set has open items and no worker.
    NoWorker = "no-worker", Critical;
    /// An item has been ready for five minutes.
    Behind = "behind", Warning;
    /// An item or the work of a partition has failed three times, and waits for its next attempt.
    Retrying = "retrying", Warning;
    /// A work-set has dead letters.
    DeadLetters = "dead-letters", Warning;
    /// An operator has paused a work-set, a key, a job or a semaphore.
    Paused = "paused", Notice;
    /// The time of a job has been over for a minute, and no node has begun the run.
    Overdue = "overdue", Critical;
    /// A run of a job is still in progress a minute after the next one was due.
    Overrunning = "overrunning", Warning;
    /// The last run of a job has failed.
    Failed = "failed", Critical;
    /// The last run of a job has no end, because its node died or stopped.
    CutShort = "cut-short", Warning;
    /// A task reports [`Failing`](super::TaskState::Failing).
    Failing = "failing", Critical;
    /// A task reports [`Restarted`](super::TaskState::Restarted).
    Restarted = "restarted", Warning;
    /// A task reports [`Unfit`](super::TaskState::Unfit).
    Unfit = "unfit", Warning;
    /// A worker or a member gets little work, because all of it fails or crashes there. Or a task reports
    /// [`HeldBack`](super::TaskState::HeldBack).
    HeldBack = "held-back", Warning;
    /// A task reports [`Stalled`](super::TaskState::Stalled).
    Stalled = "stalled", Warning;
    /// A node runs a release that is too old to run beside this one. It may ignore commands and limits.
    NotReporting = "not-reporting", Critical;
    /// A stored record cannot be read.
    Unreadable = "unreadable", Critical;
    /// The store holds back new grants, or a work-set waits for claims that the store may have lost.
    Recovering = "recovering", Warning;
    /// A dead letter keeps the later items of its key from running.
    BlockedKeys = "blocked-keys", Critical;
    /// Half of the room that the store has for items and values is used.
    Filling = "filling", Warning;
    /// The store refuses new items and values, or is about to.
    Full = "full", Critical;
    /// Commits wait, because the nodes write more than the store allows.
    Throttled = "throttled", Warning;
    /// The object that holds the namespace does not exist.
    Missing = "missing", Warning;
    /// Listed nodes no longer renew their sessions, and no node runs that would end them.
    Silent = "silent", Critical;
    /// An item has been due for half a minute, and an idle worker does not claim it.
    Unclaimed = "unclaimed", Warning;
    /// A work-set has more batches of items than its store reads quickly.
    Crowded = "crowded", Warning;
    /// A node has not stopped a revoked partition within its wind-down time.
    NotStopping = "not-stopping", Warning;
    /// Partitions have members, but each of them is idle or keeps failing.
    NoneRunning = "none-running", Critical;
    /// The store refuses all writes, although it has room.
    ReadOnly = "read-only", Critical;
    /// The leader of an election on two stores lacks one of them, so no other node could take over.
    NoFailover = "no-failover", Warning;
    /// The server has taken the place of another one, and waits for evidence or for an operator.
    Unconfirmed = "unconfirmed", Critical;
    /// Most members of the store do not follow its primary.
    NoMajority = "no-majority", Critical;
    /// The set-up of the store can give a grant two holders.
    UnsafeStore = "unsafe-store", Critical;
    /// The sessions have different ttls, and the hold does not cover the longest.
    ShortHold = "short-hold", Warning;
    /// The store has a standby, which would wait for an operator after its promotion.
    ManualFailover = "manual-failover", Warning;
    /// A crash or a failover of the store would lose items, the records of jobs, or shared values.
    Volatile = "volatile", Warning;
    /// A worker has vanished, and its items wait for it because their work-set has an outage tolerance.
    WorkerAway = "worker-away", Warning;
    /// The data is open to clients without a login, although this process has one.
    Exposed = "exposed", Critical;
}

impl Serialize for Cause {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}
