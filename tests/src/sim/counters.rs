//! Counts the faults and other rare events of a batch. A run proves nothing about a fault that
//! never happened.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};

macro_rules! counters {
    ($($name:ident = $text:literal,)*) => {
        /// An event that should happen in some runs.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[non_exhaustive]
        pub enum Counter { $(#[doc = $text] $name,)* }

        impl Counter {
            /// All counters.
            pub const ALL: &'static [Self] = &[$(Self::$name,)*];

            /// A description of the counted event.
            #[must_use]
            pub fn text(self) -> &'static str {
                match self { $(Self::$name => $text,)* }
            }
        }
    };
}

counters! {
    LostRequest = "requests lost before their effect",
    LostReply = "replies lost after the effect",
    Duplicate = "late second copies of a request",
    LateCopyKilled = "late copies fenced off",
    ResolvedApplied = "commits in doubt found applied",
    ResolvedAbsent = "commits in doubt found absent and retried",
    SlowMessage = "slow messages",
    CutBoth = "nodes cut off",
    CutRequests = "nodes whose requests were cut",
    CutReplies = "nodes whose replies were cut",
    CutData = "nodes cut off but for their renewals",
    Outage = "outages of the store",
    Frozen = "nodes frozen",
    FrozenLong = "nodes frozen beyond the ttl",
    Suspended = "machines suspended",
    ShutDown = "nodes shut down cleanly",
    Deleted = "entries deleted by an administrator",
    Crashed = "nodes crashed",
    Restarted = "nodes restarted",
    Replaced = "processes started beside a living one of their node",
    Joined = "members that joined",
    Rejoined = "members that joined again by themselves",
    Resynced = "whole views received after a gap",
    Expired = "sessions ended by an administrator",
    WatchGap = "watches interrupted",
    Older = "listings of an older state",
    Forgotten = "rollbacks",
    Lost = "entries or collections lost by the store",
    Shortened = "ttls shortened",
    Misled = "nodes led to an old primary",
    Dropped = "futures dropped",
    DroppedAtPoll = "futures dropped at a chosen poll",
    Granted = "grants",
    LostWhileHeld = "grants lost while held",
    MovedNode = "grants that moved to another node",
    StaleWrite = "stale writes refused",
    Reopened = "sessions replaced",
    Transferred = "leaderships handed over",
    Downgraded = "write locks downgraded",
    Vanished = "leaders told that their predecessor vanished",
    Revoked = "partitions revoked",
    MemberLeft = "members that left",
    LastActFirst = "assignors that crashed right after their first step",
    LastAct = "assignors that crashed right after a later step",
    Announced = "restarts announced",
    PartitionRestarted = "partitions restarted",
    PartitionsDeleted = "deletions of all partitions",
    Completed = "items completed",
    DeadLetter = "dead letters",
    SleeperWoken = "idle workers woken",
    ForgottenItem = "completed items deleted or added again",
    GivenBack = "claimed items that became ready again",
    StaleClaim = "settlements of stale claims",
    ChosenByStore = "claims chosen by the store",
    BacklogCompared = "backlogs compared with their items",
    ChosenByWorker = "claims chosen by the worker",
    CancelledWhileRunning = "items cancelled while they ran",
    FinishedInShutdown = "handlers that finished during a shutdown",
    LimitReached = "limits on running items reached",
    RateReached = "rates reached",
    DeadLetterExpired = "dead letters deleted after their retention",
    SetDeleted = "work-sets deleted",
    SlotTaken = "slots taken",
    Failed = "calls that failed",
    LetGo = "holders that let go when asked",
    Drained = "nodes drained",
    Paused = "work-sets paused",
    WishRefused = "operator commands refused",
    WishUnknown = "operator commands with an unknown outcome",
    JobRun = "runs of a job",
    JobRequested = "runs of a job on request",
    JobPaused = "jobs paused",
    JobDeleted = "jobs deleted",
    IoBlocked = "I/O threads blocked",
    ServicePanicked = "panics of the service's code",
    Succeeded = "completions with successors",
    TurnPassed = "items that ran after an earlier one of their key",
    PageRead = "items that ran behind the first page of their key",
    KeyLimitReached = "handlers that took the last of several places of their key",
    SessionOutlasted = "handlers that were valid after the session of their claim",
    OutageExcused = "attempts that their own worker noted as outages",
    RescueReplaced = "results that were stored after the rescue of their item",
    ResultsWaited = "handlers that began beside many unstored results",
    WatchStale = "watches that were silent, late or stale",
    LeaseDeleted = "leases deleted",
    StateDeleted = "states deleted",
    StateImported = "states imported from a copy",
    StateOverwritten = "states overwritten with a copy",
    StateFilled = "states filled by one node",
    CrashReported = "crashes reported by a neighbour",
    CrashReportedLate = "crashes reported after the restart",
    StallReported = "stalls reported",
    KeptItemRescued = "kept items rescued",
    KeptItemMerged = "kept items merged",
    Moved = "moves completed",
    MoveCalledOff = "moves called off",
    MoveInterrupted = "moves interrupted",
    MoveAwaited = "moves awaited by a node",
    MoveTroubled = "troubles of a store during a move",
    AdviceFollowed = "pieces of advice followed",
    ChildAdmitted = "children admitted by a retired source",
    OutageOutlasted = "outages of one of two stores that a term outlasted",
    StoreEmptied = "stores of a pair that were emptied",
    Unpaired = "pairs that an operator had to dissolve",
}

impl Counter {
    /// The events that must occur in every workload.
    pub(super) const COMMON: &'static [Self] = &[
        Self::LostRequest,
        Self::LostReply,
        Self::Duplicate,
        Self::LateCopyKilled,
        Self::ResolvedApplied,
        Self::ResolvedAbsent,
        Self::SlowMessage,
        Self::CutBoth,
        Self::CutRequests,
        Self::CutReplies,
        Self::CutData,
        Self::Outage,
        Self::Frozen,
        Self::FrozenLong,
        Self::Suspended,
        Self::Crashed,
        Self::Restarted,
        Self::Expired,
        Self::WatchGap,
    ];

    /// All events of the workload of a move.
    pub(super) const OF_MOVES: &'static [Self] = &[
        Self::LostRequest,
        Self::LostReply,
        Self::FrozenLong,
        Self::Crashed,
        Self::Forgotten,
        Self::Granted,
        Self::Moved,
        Self::MoveCalledOff,
        Self::MoveInterrupted,
        Self::MoveAwaited,
        Self::MoveTroubled,
        Self::AdviceFollowed,
        Self::ChildAdmitted,
    ];

    /// All events of the compare-and-swap workload, which has its own store.
    pub(super) const OF_CAS: &'static [Self] = &[
        Self::LostRequest,
        Self::LostReply,
        Self::Duplicate,
        Self::SlowMessage,
        Self::CutBoth,
        Self::FrozenLong,
        Self::Crashed,
        Self::ShutDown,
        Self::LostWhileHeld,
        Self::WatchStale,
        Self::LeaseDeleted,
        Self::StateDeleted,
        Self::StateImported,
        Self::StateOverwritten,
        Self::StateFilled,
    ];

    /// The events of workloads that drop futures.
    pub(super) const OF_DROPS: &'static [Self] = &[Self::Dropped, Self::DroppedAtPoll];

    /// The events of the misbehaving-service workload.
    pub(super) const OF_SERVICE: &'static [Self] =
        &[Self::IoBlocked, Self::ServicePanicked, Self::FinishedInShutdown, Self::ShutDown];

    /// The events of the partitions workload.
    pub(super) const OF_PARTITIONS: &'static [Self] = &[
        Self::ShutDown,
        Self::Forgotten,
        Self::Replaced,
        Self::Granted,
        Self::LostWhileHeld,
        Self::MovedNode,
        Self::Revoked,
        Self::MemberLeft,
        Self::Announced,
        Self::PartitionRestarted,
        Self::PartitionsDeleted,
        Self::LastActFirst,
        Self::LastAct,
        Self::Deleted,
        Self::Reopened,
    ];

    /// The events of the work-set workload.
    pub(super) const OF_WORK: &'static [Self] = &[
        Self::Completed,
        Self::DeadLetter,
        Self::SleeperWoken,
        Self::ForgottenItem,
        Self::GivenBack,
        Self::StaleClaim,
        Self::ChosenByStore,
        Self::BacklogCompared,
        Self::ChosenByWorker,
        Self::SlotTaken,
        Self::ShutDown,
        Self::Deleted,
        Self::Replaced,
        Self::Forgotten,
        Self::Shortened,
        Self::Misled,
        Self::Reopened,
    ];

    /// The events of the workers workload.
    pub(super) const OF_WORKERS: &'static [Self] = &[
        Self::Completed,
        Self::DeadLetter,
        Self::LostWhileHeld,
        Self::CancelledWhileRunning,
        Self::FinishedInShutdown,
        Self::LimitReached,
        Self::RateReached,
        Self::DeadLetterExpired,
        Self::SetDeleted,
        Self::OutageExcused,
        Self::RescueReplaced,
        Self::SessionOutlasted,
        Self::ShutDown,
        Self::Replaced,
        Self::Forgotten,
        Self::Shortened,
        Self::Misled,
        Self::Reopened,
    ];

    /// The events of the workload with two stores.
    pub(super) const OF_PAIRS: &'static [Self] = &[
        Self::Granted,
        Self::LostWhileHeld,
        Self::Transferred,
        Self::Crashed,
        Self::ShutDown,
        Self::Forgotten,
        Self::OutageOutlasted,
        Self::StoreEmptied,
    ];

    /// The events of the keys workload.
    pub(super) const OF_KEYS: &'static [Self] = &[
        Self::TurnPassed,
        Self::KeyLimitReached,
        Self::PageRead,
        Self::ResultsWaited,
        Self::DeadLetter,
        Self::CancelledWhileRunning,
        Self::ShutDown,
        Self::Replaced,
        Self::Forgotten,
        Self::Reopened,
    ];

    /// The events of workloads with grants.
    pub(super) const OF_RECIPES: &'static [Self] =
        &[Self::Granted, Self::LostWhileHeld, Self::MovedNode, Self::StaleWrite];

    pub(super) const OF_ELECTIONS: &'static [Self] = &[Self::Transferred, Self::Vanished];
    pub(super) const OF_SHARES: &'static [Self] = &[Self::Downgraded];
    pub(super) const OF_GROUPS: &'static [Self] = &[Self::Joined, Self::Rejoined, Self::Resynced];
    pub(super) const OF_NAMES: &'static [Self] = &[Self::LastAct, Self::Revoked, Self::ShutDown];
    pub(super) const OF_KEPT_ITEMS: &'static [Self] = &[Self::KeptItemRescued, Self::KeptItemMerged];
    pub(super) const OF_CRASHES: &'static [Self] = &[Self::CrashReported, Self::CrashReportedLate];
    pub(super) const OF_FLEETS: &'static [Self] = &[Self::Crashed, Self::Restarted, Self::StallReported];

    /// The events of workloads that wait in a queue.
    pub(super) const OF_QUEUES: &'static [Self] = &[Self::Older];

    /// The events of the workload with an operator.
    pub(super) const OF_STEERING: &'static [Self] = &[
        Self::Transferred,
        Self::LetGo,
        Self::Drained,
        Self::Paused,
        Self::WishRefused,
        Self::WishUnknown,
        Self::JobRun,
        Self::JobRequested,
        Self::JobPaused,
        Self::JobDeleted,
    ];

    /// The events of workloads that use the session of a coordinator.
    pub(super) const OF_SESSIONS: &'static [Self] = &[
        Self::ShutDown,
        Self::Replaced,
        Self::Deleted,
        Self::Forgotten,
        Self::Lost,
        Self::Shortened,
        Self::Misled,
        Self::Reopened,
    ];
}

/// How often each counted event happened.
#[derive(Debug)]
pub struct Counters([AtomicU64; Counter::ALL.len()]);

impl Default for Counters {
    fn default() -> Self {
        Self(std::array::from_fn(|_| AtomicU64::new(0)))
    }
}

impl Counters {
    /// Counts one event.
    pub fn add(&self, counter: Counter) {
        self.0[counter as usize].fetch_add(1, Ordering::Relaxed);
    }

    /// How often the event happened.
    #[must_use]
    pub fn get(&self, counter: Counter) -> u64 {
        self.0[counter as usize].load(Ordering::Relaxed)
    }

    /// Adds the counts of another run.
    pub fn merge(&self, other: &Self) {
        for counter in Counter::ALL {
            self.0[*counter as usize].fetch_add(other.get(*counter), Ordering::Relaxed);
        }
    }

    /// The events of `expected` that never happened.
    #[must_use]
    pub fn missing(&self, expected: impl IntoIterator<Item = Counter>) -> Vec<Counter> {
        expected.into_iter().filter(|counter| self.get(*counter) == 0).collect()
    }
}

impl fmt::Display for Counters {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for counter in Counter::ALL.iter().filter(|counter| self.get(**counter) > 0) {
            writeln!(f, "{:>12}  {}", self.get(*counter), counter.text())?;
        }
        Ok(())
    }
}
