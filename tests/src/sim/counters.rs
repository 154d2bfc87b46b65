//! Counts the faults and other rare events of a batch. A run proves nothing about a fault that
//! never happened.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};

macro_rules! counters {
    ($($(#[$doc:meta])* $name:ident = $text:literal,)*) => {
        /// An event that should happen in some runs.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[non_exhaustive]
        pub enum Counter { $($(#[$doc])* $name,)* }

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
    /// A request never arrived.
    LostRequest = "requests lost before their effect",
    /// A reply never arrived.
    LostReply = "replies lost after the effect",
    /// A second copy of a request arrived.
    Duplicate = "late second copies of a request",
    /// The store refused a late copy of a request, because the client had fenced it off.
    LateCopyKilled = "late copies fenced off",
    /// A commit with an unknown outcome turned out to be applied.
    ResolvedApplied = "commits in doubt found applied",
    /// A commit with an unknown outcome turned out not to be applied.
    ResolvedAbsent = "commits in doubt found absent and retried",
    /// A message took very long.
    SlowMessage = "slow messages",
    /// A node was cut off in both directions.
    CutBoth = "nodes cut off",
    /// Only the requests of a node were cut.
    CutRequests = "nodes whose requests were cut",
    /// Only the replies to a node were cut.
    CutReplies = "nodes whose replies were cut",
    /// All traffic of a node except its renewals was cut.
    CutData = "nodes cut off but for their renewals",
    /// No node reached the store.
    Outage = "outages of the store",
    /// A node was frozen.
    Frozen = "nodes frozen",
    /// A node was frozen for longer than the ttl.
    FrozenLong = "nodes frozen beyond the ttl",
    /// The machine of a node was suspended.
    Suspended = "machines suspended",
    /// A node shut down cleanly.
    ShutDown = "nodes shut down cleanly",
    /// An administrator deleted an entry.
    Deleted = "entries deleted by an administrator",
    /// A node crashed.
    Crashed = "nodes crashed",
    /// A crashed node came back under its name.
    Restarted = "nodes restarted",
    /// A process started under the name of a process that was alive.
    Replaced = "processes started beside a living one of their node",
    /// A member joined.
    Joined = "members that joined",
    /// A member joined again by itself.
    Rejoined = "members that joined again by themselves",
    /// A watcher that followed changes received a full view again.
    Resynced = "whole views received after a gap",
    /// An administrator ended a session.
    Expired = "sessions ended by an administrator",
    /// A watch broke and began again with a snapshot.
    WatchGap = "watches interrupted",
    /// A listing showed a state that was not the latest any more.
    Older = "listings of an older state",
    /// The store rolled back its latest commits.
    Forgotten = "rollbacks",
    /// The store lost entries.
    Lost = "entries or collections lost by the store",
    /// The servers shortened the ttl of a session.
    Shortened = "ttls shortened",
    /// A node read from a primary that had been replaced.
    Misled = "nodes led to an old primary",
    /// A future of the public API was dropped.
    Dropped = "futures dropped",
    /// A future of the public API was dropped right after one of its first polls.
    DroppedAtPoll = "futures dropped at a chosen poll",
    /// A caller received a grant.
    Granted = "grants",
    /// A holder lost its grant before it released it.
    LostWhileHeld = "grants lost while held",
    /// A grant went from one node to another.
    MovedNode = "grants that moved to another node",
    /// A write with an old token was refused at the resource.
    StaleWrite = "stale writes refused",
    /// A coordinator replaced a lost session.
    Reopened = "sessions replaced",
    /// Leadership was handed over on request.
    Transferred = "leaderships handed over",
    /// A writer downgraded to a reader.
    Downgraded = "write locks downgraded",
    /// A new leader learnt that its predecessor had vanished.
    Vanished = "leaders told that their predecessor vanished",
    /// A partition was revoked from a live owner.
    Revoked = "partitions revoked",
    /// A member left voluntarily.
    MemberLeft = "members that left",
    /// The assignor crashed right after its first step.
    LastActFirst = "assignors that crashed right after their first step",
    /// The assignor crashed right after another step.
    LastAct = "assignors that crashed right after a later step",
    /// A member announced its restart.
    Announced = "restarts announced",
    /// A member restarted a partition.
    PartitionRestarted = "partitions restarted",
    /// An operator deleted the partitions.
    PartitionsDeleted = "deletions of all partitions",
    /// An item was completed.
    Completed = "items completed",
    /// An item became a dead letter.
    DeadLetter = "dead letters",
    /// The dispatcher woke an idle worker by deleting its entry.
    SleeperWoken = "idle workers woken",
    /// A completed item was deleted or added again.
    ForgottenItem = "completed items deleted or added again",
    /// A claimed item became ready again.
    GivenBack = "claimed items that became ready again",
    /// A settlement was rejected as stale.
    StaleClaim = "settlements of stale claims",
    /// The store chose the items of a claim.
    ChosenByStore = "claims chosen by the store",
    /// The report of a backlog was compared with the items.
    BacklogCompared = "backlogs compared with their items",
    /// A worker chose the items of its claim.
    ChosenByWorker = "claims chosen by the worker",
    /// An item was cancelled while its handler had a valid claim.
    CancelledWhileRunning = "items cancelled while they ran",
    /// A handler returned during the shutdown of its process.
    FinishedInShutdown = "handlers that finished during a shutdown",
    /// As many handlers ran as the limit allows.
    LimitReached = "limits on running items reached",
    /// A window had as many uses as the rate allows.
    RateReached = "rates reached",
    /// A worker deleted a dead letter.
    DeadLetterExpired = "dead letters deleted after their retention",
    /// A work-set was deleted.
    SetDeleted = "work-sets deleted",
    /// A slot was taken.
    SlotTaken = "slots taken",
    /// A call returned an error.
    Failed = "calls that failed",
    /// A holder released its grant on an operator's command.
    LetGo = "holders that let go when asked",
    /// A drain finished.
    Drained = "nodes drained",
    /// A pause took effect.
    Paused = "work-sets paused",
    /// An operator's command was refused.
    WishRefused = "operator commands refused",
    /// An operator's command ended with an unknown outcome.
    WishUnknown = "operator commands with an unknown outcome",
    /// A run of a job started.
    JobRun = "runs of a job",
    /// A run that an operator requested started.
    JobRequested = "runs of a job on request",
    /// The pause of a job took effect.
    JobPaused = "jobs paused",
    /// A job was deleted.
    JobDeleted = "jobs deleted",
    /// Code of the service blocked the I/O thread.
    IoBlocked = "I/O threads blocked",
    /// Code of the service panicked when the toolkit called it.
    ServicePanicked = "panics of the service's code",
    /// A completion added its successor items, or found that they already existed.
    Succeeded = "completions with successors",
    /// An item was claimed after it had waited for an earlier item of its key.
    TurnPassed = "items that ran after an earlier one of their key",
    /// The queue of a key was longer than a page.
    PageRead = "items that ran behind the first page of their key",
    /// A handler started while its worker had more than `UNSTORED_RESULTS` results to store.
    ResultsWaited = "handlers that began beside many unstored results",
    /// A watch on a compare-and-swap store was silent, lagged, or repeated an old version.
    WatchStale = "watches that were silent, late or stale",
    /// An administrator deleted the lease of a session.
    LeaseDeleted = "leases deleted",
    /// An administrator deleted the state object of a compare-and-swap store.
    StateDeleted = "states deleted",
    /// The state object was created again from a backup.
    StateImported = "states imported from a copy",
    /// A backup was written over the state object.
    StateOverwritten = "states overwritten with a copy",
    /// The locks of one node filled the state object.
    StateFilled = "states filled by one node",
    /// A process on the same host ended the session of a process that had exited.
    CrashReported = "crashes reported by a neighbour",
    /// The request to end a crashed process's session arrived after the node had restarted.
    CrashReportedLate = "crashes reported after the restart",
    /// A node reported a stall while a recipe did no work.
    StallReported = "stalls reported",
    /// A kept item moved after the death of its worker.
    KeptItemRescued = "kept items rescued",
    /// A kept item moved to another claim list of its worker.
    KeptItemMerged = "kept items merged",
    /// A command completed a move.
    Moved = "moves completed",
    /// A command called a move off.
    MoveCalledOff = "moves called off",
    /// A command of a move was killed, was frozen, or had to run beside the next one.
    MoveInterrupted = "moves interrupted",
    /// A node connected to a target after it had waited for the move.
    MoveAwaited = "moves awaited by a node",
    /// A store filled up, lost data or became slow during a move.
    MoveTroubled = "troubles of a store during a move",
    /// The operator did what the error of a command had advised.
    AdviceFollowed = "pieces of advice followed",
    /// A retired source admitted the child of a running node.
    ChildAdmitted = "children admitted by a retired source",
    /// A leader kept its term while it lacked one of two stores for several ttls.
    OutageOutlasted = "outages of one of two stores that a term outlasted",
    /// One of two stores lost all its data.
    StoreEmptied = "stores of a pair that were emptied",
    /// No process could restore a marker, so the operator removed the other.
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
