//! Planted defects: tests of the tests. The simulator has to catch each of them.
//!
//! The product has a one-line hook for each defect, `if planted(Bug::…)`. A defect that needs more
//! code has it in the `defects.rs` of its recipe. Only `ha-conformance` turns on the feature `defects`.
//! Without it `planted` is the constant `false`, and the compiler removes all of this.

/// Defines [`Bug`] and the list of its variants.
macro_rules! defects {
    ($($(#[$doc:meta])* $name:ident,)*) => {
        /// A defect of the core. N1 to X4 name those of partitions.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        #[non_exhaustive]
        pub enum Bug {
            $($(#[$doc])* $name,)*
        }

        impl Bug {
            /// All defects.
            #[cfg(feature = "defects")]
            pub const ALL: &'static [Self] = &[$(Self::$name,)*];
        }
    };
}

defects! {
    // The mutex.
    /// The queue forgets an entry whose waiter leaves while its creation is under way.
    CreationForgotten,
    /// A waiter takes the lock when the entry ahead of it vanishes, without reading the queue.
    VanishedMeansTurn,
    /// A waiter that gives up writes a release notice, as if it had held the lock.
    WaiterSaysReleased,
    /// A waiter that a release notice admits does not check that its own entry exists.
    LetInUnseen,
    /// Any write to the entry ahead counts as a release notice, also a downgrade.
    AnyTouchIsTheWord,
    /// An entry that was queued ahead for a returning caller stays when the caller does not come.
    KeptForNobody,
    /// A released entry serves the next waiter of the process, with the same token.
    PlaceServedTwice,
    /// An entry that is created together with a release is granted at once.
    HandOverIsGrant,
    /// The oldest entry stays although no caller waits for it.
    OldestPlaceKept,
    /// A listing decides about an entry that it does not show.
    ForeignViewDecides,
    /// A waiter ignores the first snapshot of its watch.
    FirstSnapshotIgnored,
    /// Queue entries that a rollback restored stay.
    ResurrectedPlacesKept,
    /// A dropped guard does not release its lock.
    DropKeepsLock,

    // Read-write locks and semaphores.
    /// Every share of a semaphore counts as one permit.
    WeightsIgnored,
    /// A reader passes writers.
    ReadersPassWriters,

    // Crash detection.
    /// A neighbour that cannot be seen alive counts as crashed.
    MissingPidProvesCrash,
    /// A report ends the session that has the name of the crashed node by then.
    CrashEndsNewSession,
    /// The oldest neighbour counts as the reporter, also after it has exited.
    DeadReporterAwaited,

    // The election.
    /// A candidate withdraws while its bid is under way, and forgets the bid.
    WithdrawnWhileGranted,
    /// A process leads because the leader's entry belongs to its session.
    SessionsRecordIsMine,
    /// A process leads because the leader's entry has the name of its node.
    NodesRecordIsMine,
    /// After a hand-over only the named successor tries to lead.
    HintObeyed,
    /// A resignation deletes the leader's entry that the watch shows, also that of another node.
    ResignsWhatItSees,
    /// A process keeps leadership that arrives after its caller has left.
    UnwantedLeadershipKept,
    /// Entries of an election that a rollback restored stay.
    StraysKept,
    /// The term comes from the tenure record, which outlives a leader.
    TermOfTenure,
    /// `Leading` reports a term until the machine has ended it, even after its deadline.
    LeadsUntilTold,

    // The group.
    /// A member does not join again in a new session.
    RejoinForgotten,
    /// A member does not notice that its entry was deleted.
    DeletedMemberStaysOut,
    /// A finished update counts for all later changes of the profile too.
    UpdateOvertaken,
    /// A join continues after its caller has left.
    DroppedJoinStays,
    /// Entries of members that a rollback restored stay.
    MemberStraysKept,

    // The name of the node.
    /// A process ends the session that has its node name, without proof of a death.
    NameProvesDeath,

    // Partitions.
    /// A partition counts as released if its owner has not confirmed that it runs it (N1).
    SilenceIsRelease,
    /// The assignor takes a slow step for lost, and its next step does not guard the plan (N4).
    LateStepAssumedLost,
    /// An assignor that is elected again keeps its old table, and does not guard the plan (X1).
    OldTableKept,
    /// Steps guard neither the leader nor the plan, and a deposed assignor keeps working (X2).
    LeaderNotCompared,
    /// The partitions of an evicted member move at once (X3).
    EvictedAtOnce,
    /// A member without an acknowledgement is evicted, so no entry shows that it may still work.
    EvictedUnheard,
    /// An acknowledgement also counts for partitions that are revoked later (X4).
    BareAck,
    /// Each plan ignores the present owners.
    OwnersForgotten,
    /// A member does not notice that its acknowledgement was deleted.
    DeletedAckUnseen,
    /// A deletion of partitions does not guard against a member that joins meanwhile.
    DeletedUnguarded,

    // Work-sets.
    /// A completion guards neither the claim nor the state of the item.
    CompletedUntokened,
    /// The number of the attempt is the token of a claim.
    AttemptAsToken,
    /// A rescue takes a claim back without the guard that its worker is gone.
    TakenFromTheLiving,
    /// Retention deletes the items of a list of done items without reading their state.
    SweptUnseen,
    /// A delayed item is claimed before it is due.
    ClaimedBeforeItsTime,
    /// An old list lets an item be claimed that was added again and is on another list.
    NamedMeansOpen,
    /// An item is forgotten when it is completed.
    ForgottenAtCompletion,
    /// Adding an item that is done makes it ready again.
    DoneBegunAnew,
    /// An overdue claim is given back, and its grant stays valid.
    OverdueUntold,
    /// A dropped claim is not given back.
    DroppedClaimKept,
    /// No worker rescues the claims of dead workers.
    DeadWorkersKept,
    /// The settlement of a stale claim is reported as applied.
    StaleIsApplied,
    /// A worker keeps a claim that a rollback lost.
    ForgottenClaimsKept,
    /// A postponed item is on no list of delayed items.
    PutOffUnlisted,
    /// A delayed item that is due waits behind all ready items, also younger ones.
    DueItemsLast,
    /// The runner lets a handler keep running after its claim was lost.
    HandlerOutlivesClaim,
    /// A worker ignores that its item was cancelled.
    CancellationUntold,
    /// An item is replaced while it is claimed.
    RunningItemReplaced,
    /// Claims under a limit do not write the ledger, so two workers take the same room.
    LimitedClaimsRace,
    /// A worker hands out items although its claim has read a limit that it did not know.
    NewLimitMissed,
    /// The death of a worker counts against the items that it had prefetched.
    PrefetchCounted,
    /// A call that deletes dead letters also deletes an item that was redriven since it was chosen.
    RedrivenItemRemoved,
    /// If one of the items that a completion adds exists, the completion adds none of them.
    SuccessorsDroppedAtConflict,
    /// The deletion of a work-set deletes the lists of items that were added meanwhile.
    DeletedBesideItems,
    /// A worker claims more items however many results wait to be stored.
    ClaimsOutrunResults,
    /// A worker counts the outage that ended its own session as a death.
    OutageCounted,
    /// A result that waits for the store is dropped with the session.
    ResultEndsWithSession,
    /// The verdict of a former session is stored although another worker has claimed the item.
    TakenItemSettled,
    /// The verdict of a former session is stored although a later attempt has ended.
    LateResultStored,
    /// The items of a vanished worker are rescued although its claims outlast its session.
    ToleranceNotAwaited,
    /// After a rollback, workers claim although a lost claim may still outlast its session.
    LostClaimNotAwaited,
    /// A claim follows the next session of its process, which the store does not know as its holder.
    HeirUnrecorded,
    /// A claim ends with its session although its work-set has a tolerance.
    ToleranceIgnored,

    // The keys of work-sets.
    /// A key has more turns than its limit.
    KeyLimitExceeded,
    /// An item gets a turn before the earlier items of its key are claimed.
    TurnBeforeStart,
    /// An item starts although its key was paused, or its limit lowered, after it got its turn.
    LowerKeyLimitMissed,
    /// An item that is added to a key with room waits until another one ends.
    RoomUnnoticed,
    /// An item with a key goes into a list although an earlier item of its key is open.
    QueueJumped,
    /// A retry gives the turn of its key to the next item.
    RetryPassesTurn,
    /// A dead letter lets the next item of its key run, even if the settings say to block it.
    DeadLetterPassesTurn,
    /// The next item of a key may run as soon as the running one is cancelled.
    CancellationPassesTurn,
    /// A queue is deleted at its end without the guard that no item was added meanwhile.
    QueueEndedUnguarded,
    /// No worker takes over the turns that a dead worker has not passed on.
    TurnsOfTheDeadKept,

    // Rate limits.
    /// Uses begin although the answer to their write came after the grace.
    LateUseHandedOut,
    /// The stored times of uses are compared with another clock of the store.
    OtherClockBelieved,
    /// A use gets the time of the last reading of the store's clock, which is before it began.
    UseDatedByItsReading,

    // Slots.
    /// A process keeps a slot whose entry was lost or deleted.
    ForgottenSlotsKept,
    /// A dropped slot is not given back.
    DroppedSlotKept,

    // Locks and elections.
    /// A process keeps a lock or leadership that a rollback lost.
    ForgottenGrantsKept,
    /// A grant that ran out before its caller woke is handed out.
    ExpiredGrantHandedOut,

    // The session and the engine.
    /// Validity counts from the answer to a renewal, not from its sending.
    DeadlineFromReply,
    /// The session ignores that the store has shortened its ttl.
    ShorterTtlIgnored,
    /// Grants have no local deadline.
    NoLocalDeadline,
    /// Validity has no margin for clock drift.
    NoMargin,
    /// A renewal after a rollback extends grants before the recipes have checked them.
    RenewalBeforeReconciled,
    /// Answers from before a rollback count.
    OldHistoryBelieved,
    /// The holders of grants do not learn that their session has ended.
    LossNotAnnounced,
    /// A lost session is not replaced.
    SessionNotReplaced,
    /// The end of a watch does not end the session.
    WatchEndIgnored,

    // Operator commands.
    /// A new session grants before it knows whether its node is drained.
    OrdersNotAwaited,
    /// A drain or a pause is reported as done before the nodes have confirmed it.
    DrainUnconfirmed,
    /// A holder obeys a command that it has failed to accept.
    WithdrawnWishObeyed,
    /// A command releases a lock while its holder still works.
    WishReleasesAtOnce,
    /// A command stays in the store after its caller has left.
    DroppedWishStays,

    // Jobs.
    /// A node whose clock is behind runs a time that is older than the last run.
    SlowClockRepeatsRun,
    /// A pause is reported as done while a run that was recorded before it is still running.
    JobPauseSkipsRun,
    /// A run leaves the request that it serves in the store.
    JobRequestKept,
    /// A job is deleted although a node has taken it since the operator looked.
    JobDeletionUnguarded,

    // Code of the service that blocks or panics, and shutdowns.
    /// Only the I/O thread ends the grants at the deadline of their session.
    DeadlineNeedsIoThread,
    /// Guarded work is polled until its loss is reported, even after its deadline.
    WorkPolledAfterDeadline,
    /// The planner runs on the I/O thread.
    PlannerOnIoThread,
    /// An assignor whose planner has panicked keeps its office, and never plans again.
    PlannerPanicSticks,
    /// A panic while a payload is read unwinds through the runner.
    PayloadPanicUnwinds,
    /// A shutdown refuses all calls at once, also those of the work that it waits for.
    ShutdownInOnePhase,

    // The assertions of the state machines.
    /// A machine keeps waiting for the answers of a session that has ended.
    PendingOutlivesSession,

    // The compare-and-swap backend.
    /// A session expires because its lease looks unchanged, without a swap of that version.
    ExpiredWithoutMark,
    /// A session whose lease was deleted expires at once.
    MissingLeaseIsExpired,
    /// A renewal does not read the state.
    RenewalSkipsState,
    /// A new history has no hold.
    NewHistoryGrantsAtOnce,
    /// A write without an answer counts as not applied once the state has moved on.
    LostAnswerMeansNotApplied,
    /// A write without an answer counts as not applied, although a copy may still arrive.
    LateSwapIgnored,
    /// A state from a watch replaces a newer one.
    StaleStateAdopted,
    /// A denied request is not repeated.
    DenialIsFinal,
    /// The timeout of a request does not grow with the ttl.
    TimeoutIgnoresTtl,
    /// A session that loses races tries again at once.
    LosersHurry,
    /// Nodes take turns as on a fast store, and check any number of leases at once.
    LoadIgnored,
    /// New sessions all join at once, however slow that makes the store.
    NewcomersInLockstep,
    /// The entries of sessions may fill the room that is reserved for new processes.
    NoRoomForNewcomers,
    /// A short program does not wait for dead sessions to expire.
    DeadSessionsNotAwaited,
    /// A node forgets the base of the tokens when the store does.
    TokenBaseForgotten,

    // Stalls.
    /// A step of the assignor does not count the guards on dead members.
    DeadMembersUncounted,
    /// The plan may give the partitions of others to a node that is away.
    AbsentNodeFilled,
    /// A member that shuts down acknowledges nothing until all its partitions have stopped.
    SlowPartitionHoldsAll,
    /// A view drops its members at once when an outage has ended their sessions.
    ViewEmptiesAfterOutage,
    /// Requests that keep failing are retried in silence.
    StallUnreported,
    /// A work-set deletes expired items only after a successful write.
    FullStoreKeepsExpired,
    /// A kept item goes into an ordinary claim list, so the death of its worker counts against it.
    KeptItemCharged,
    /// A worker keeps items beyond its limit.
    KeepsTooMany,
    /// A worker keeps its items during a drain or a pause.
    KeptWhileStopped,
    /// A worker never gives kept items to one that has too few.
    KeptItemsNotShared,
    /// A worker ignores the request to give a kept item back.
    RecallIgnored,
    /// A kept item is polled again although the deadline of its last poll has given it back.
    OverdueItemKept,
    /// An edit overwrites a kept item without asking its worker for it.
    KeptItemOverwritten,

    // Named partitions.
    /// A removed name loses its number while its owner still has it.
    NumberFreedEarly,
    /// A new assignor does not read the numbers that its predecessor gave.
    NumbersForgotten,
    /// The assignor does not notice that a name was removed if it was added again meanwhile.
    RemovalMissed,
    /// A removed name keeps its number for ever.
    NumberKept,
    /// The writes of a list do not require that its version is still the latest.
    OldListApplied,
    /// A member at its limit gets a partition before it has stopped another.
    LimitExceededInMove,

    // Moves to another store.
    /// A move waits only for the nodes that have registered their names.
    MoveTrustsNames,
    /// A move does not wait for the hold of its source.
    MoveIgnoresHold,
    /// The tokens of the target are above the source's revisions, but not above its token base.
    MoveDropsTokenBase,
    /// A copy does not keep the order in which entries were created.
    MoveForgetsAges,
    /// A retired source is moved to any target, although its own may be open already.
    AnyTargetContinues,
    /// A call-off opens the source before the target has decided.
    SourceReopenedFirst,
    /// A call-off opens the source although the move is done.
    CallOffIgnoresDecision,
    /// A call-off opens the target, where the nodes with the new URL wait.
    CalledOffTargetOpens,
    /// A move gives up when its target has lost its data, and leaves it open.
    EmptiedTargetStaysOpen,
    /// A source is reopened without a token base, although its target has granted.
    ReopenLowersTokens,
    /// A call-off fails unless it can write to the target.
    CallOffNeedsTarget,
    /// A call-off overlooks the move of a source that has lost its data.
    CallOffNeedsOrigin,
    /// A retired source refuses the child processes of its running nodes.
    RetirementRefusesChildren,
    /// A move waits for the nodes of its source, but not for the child processes that it has admitted.
    MoveIgnoresChildren,

    // Locks under load.
    /// An entry leaves with its caller, unless the next one has the same share and note.
    PlaceLostWithItsCaller,
    /// An entry serves a caller that wants more than its stored share.
    ShareGrowsInPlace,
    /// Each try creates an entry, also after a refusal.
    TriesNeverLook,
    /// An entry with another number of permits fails the callers behind it.
    RefusedEntryFailsOthers,
    /// A process keeps the number of permits that it has read first.
    OldPermitsBelieved,
    /// A blocked process does not watch the number of permits.
    RaisedPermitsUnwatched,
    /// The mirror of a queue judges an entry that it does not show yet.
    MirrorDecidesEarly,
    /// Each timeout says that the lock is held.
    TimeoutBlamesHolder,

    // Heartbeats.
    /// A heartbeat for terms counts on a standby too.
    StandbyMustFeed,
    /// A node whose work hangs campaigns again as soon as it has resigned.
    HungNodeCampaigns,
    /// Only the heartbeat that was attached last counts.
    LastHeartbeatDecides,
    /// A dropped heartbeat counts for ever, even after another has replaced it.
    DroppedHeartbeatStays,
    /// A node that withholds its candidacy leaves no mark in the election.
    WithheldInSilence,

    // Sick nodes.
    /// A worker that fails everything claims as fast as it can.
    SickWorkerTakesAll,
    /// A node whose workers crash takes suspects beside a node whose workers do not.
    CrashesForgotten,
    /// A worker that fails everything is held back even if all others fail too.
    AllWorkersHeldBack,
    /// A worker that is held back never claims again.
    WorkerNeverTried,
    /// A worker that has failed an item races the others for its retry.
    SickWorkerWinsRetries,
    /// A member on which all work fails keeps its share of the partitions.
    SickMemberKeepsShare,
    /// Such a member loses its partitions even if no other member can run them.
    AllMembersHeldBack,
    /// A member that is held back never gets a partition again.
    MemberNeverTried,
    /// A member that is held back gets its share again by restarting.
    RestartClearsMember,
    /// A partition that fails everywhere counts against the member that has it alone.
    BadPartitionBlamesMember,
    /// A node whose runs of a job fail gets as many as the others.
    SickNodeKeepsItsRuns,
    /// Work that outlives its grant keeps any name with the same number from starting.
    HungWorkBarsItsNumber,
    /// The planner counts on the place of a partition that does not stop.
    HungWorkHasRoom,
    /// An evicted node joins again only after its work has ended.
    EvictedNodeStaysOut,
    /// The work of a removed name is told that it moves.
    RemovalUntold,

    // Records that wear out.
    /// A record keeps a set for each token.
    TokensPileUp,
    /// A member takes a paged token for a new grant.
    PagedTokenForgotten,
    /// A step enlarges a record beyond the store's limit.
    FullRecordStopsAll,

    // Problems.
    /// A partition that is idle at one instant is a problem.
    OneLookSuffices,
    /// A revocation that never ends is no problem.
    OverdueRevocationIsWell,
    /// An election whose leaders all fail at once is well between two of them.
    FailingLeadersAreWell,
    /// Work that fails on one node is no problem.
    FailingWorkIsWell,

    // The write budget.
    /// A step of an assignor waits for the budget like any commit.
    PartitionsWaitForBudget,
    /// The first writes of new sessions keep all other commits waiting.
    NewcomersStarveOthers,

    // An election on two stores.
    /// A term ends with the first half that is lost.
    TermNeedsBothHalves,
    /// A term continues when a half is regained after both were lost.
    TermSurvivesGap,
    /// A standby begins a term with the first half alone.
    TermBeginsWithOneHalf,
    /// A leader does not take a lost half again.
    HalfNotRegained,
    /// The halves are released when an operator asks, while the work still runs.
    HalfReleasedBeforeWorkEnds,
    /// A standby takes the first half whoever holds the second, and keeps it.
    StandbyKeepsHalf,
    /// A term begins once the first store has its token.
    TokenInOneStore,
    /// The token of a term ignores those that the stores have recorded.
    TokenOfHalves,
    /// A new term leaves the fence of its predecessor.
    OldFenceKept,
    /// A leader does not restore a lost marker.
    MarkerNotRestored,
    /// A process campaigns although its second store is not the partner of the first.
    AnyStoreIsPartner,
    /// A leader gives way to a higher priority while a store is away.
    PreemptedInOutage,
    /// No stall says that a store is away.
    NoFailoverUnreported,
    /// An observer shows the holder of a half as the leader.
    HalfShownAsLeader,
    /// The fence entry is persistent, so a rollback revives it for good.
    FenceOutlivesSession,
    /// A process keeps the fence entry of its earlier term, which a rollback has revived.
    RevivedFenceStays,
    /// A command takes a leader that has vanished from one store for stopped.
    AbsenceEndsTerm,
    /// A command ends a term although no standby has both stores.
    AnyStandbyWillDo,
    /// A report on both stores shows only the first.
    SecondStoreUnread,

    // The registry.
    /// A node forgets its entries when it loses its session.
    EntriesNotRepublished,
    /// A node does not publish its entries again after a rollback.
    RegistryIgnoresRollback,
    /// A node does not notice that one of its pages was deleted.
    DeletedPageUnnoticed,
    /// A finished write of a page counts for all later changes of that page too.
    PageWriteOvertaken,
    /// A node deletes its old pages before the new ones are complete.
    SweepOvertakesPublication,
    /// The pages of an abandoned publication stay.
    OldPagesKept,
    /// A reader shows a publication that lacks some of its initial pages.
    PartialPublicationShown,
    /// A watcher keeps showing a publication that has lost a page.
    EntriesVanishByPage,

    // One overlap for each recipe: the grant stays valid beside those of its successors.
    /// The grant of a lock stays valid.
    LocksOverlap,
    /// The grant of a term stays valid.
    TermsOverlap,
    /// The grant of a job's run stays valid.
    RunsOverlap,
    /// The grant of a slot stays valid.
    SlotsOverlap,
    /// The grant of a partition stays valid.
    PartitionsOverlap,
    /// The grant of a claim stays valid.
    ClaimsOverlap,
}

/// Whether the planted defect keeps each grant of this kind valid.
pub(crate) fn overlaps(kind: &str) -> bool {
    planted(match kind {
        "mutex" | "read lock" | "write lock" | "semaphore" => Bug::LocksOverlap,
        "election" => Bug::TermsOverlap,
        "job" => Bug::RunsOverlap,
        "slot" => Bug::SlotsOverlap,
        "partition" => Bug::PartitionsOverlap,
        "claim" => Bug::ClaimsOverlap,
        _ => return false,
    })
}

/// What a grant covers of the thing with its name. The simulator judges grants by it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Part {
    /// All of it.
    #[default]
    Whole,
    /// The slot, the partition or the item with this name.
    Named(String),
    /// A read lock.
    Read,
    /// Permits of a semaphore.
    Permits {
        /// How many the grant has.
        weight: u32,
        /// The number that its caller has passed for the semaphore.
        of: u32,
    },
}

#[cfg(feature = "defects")]
impl Bug {
    /// The defects of the compare-and-swap backend that its scenarios catch on each adapter.
    pub const OF_CAS: [Self; 5] = [
        Self::ExpiredWithoutMark,
        Self::MissingLeaseIsExpired,
        Self::RenewalSkipsState,
        Self::NewHistoryGrantsAtOnce,
        Self::LostAnswerMeansNotApplied,
    ];
}

#[cfg(not(feature = "defects"))]
pub(crate) use absent::{is_simulated, planted, record_broken, show_grant};
#[cfg(feature = "defects")]
pub use present::{Judge, begin_run, end_run, plant, set_judge};
#[cfg(feature = "defects")]
pub(crate) use present::{is_simulated, planted, record_broken, show_grant};

/// A simulated run has a thread to itself, so its state is local to the thread.
#[cfg(feature = "defects")]
mod present {
    use std::any::Any;
    use std::cell::{Cell, RefCell};

    use crate::defects::Bug;

    /// Is called with the kind of each grant, and the `Grant`, before any caller has it. This layer
    /// cannot name that type.
    pub type Judge = Box<dyn Fn(&'static str, &dyn Any)>;

    thread_local! {
        static PLANTED: Cell<Option<Bug>> = const { Cell::new(None) };
        static IS_SIMULATED: Cell<bool> = const { Cell::new(false) };
        static FIRST_BROKEN: Cell<Option<&'static str>> = const { Cell::new(None) };
        static JUDGE: RefCell<Option<Judge>> = const { RefCell::new(None) };
    }

    /// Shows each grant that this thread makes to `judge`.
    pub fn set_judge(judge: Option<Judge>) {
        JUDGE.set(judge);
    }

    pub(crate) fn show_grant(kind: &'static str, grant: &dyn Any) {
        JUDGE.with_borrow(|judge| judge.iter().for_each(|judge| judge(kind, grant)));
    }

    /// Plants a defect in all code that this thread runs, or removes it.
    pub fn plant(bug: Option<Bug>) {
        PLANTED.set(bug);
    }

    /// Makes the state machines of this thread check their invariants, also in a release build.
    /// They record a broken one and continue, so that the history can be judged too.
    pub fn begin_run() {
        IS_SIMULATED.set(true);
        FIRST_BROKEN.set(None);
    }

    /// Ends what [`begin_run`] began. Returns the first invariant that a machine has broken.
    pub fn end_run() -> Option<&'static str> {
        IS_SIMULATED.set(false);
        FIRST_BROKEN.take()
    }

    pub(crate) fn planted(bug: Bug) -> bool {
        PLANTED.get() == Some(bug)
    }

    pub(crate) fn is_simulated() -> bool {
        IS_SIMULATED.get()
    }

    /// Records a broken invariant. Returns false outside a simulated run.
    pub(crate) fn record_broken(statement: &'static str) -> bool {
        FIRST_BROKEN.set(FIRST_BROKEN.get().or(Some(statement)));
        is_simulated()
    }
}

#[cfg(not(feature = "defects"))]
mod absent {
    pub(crate) const fn show_grant(_: &'static str, _: &dyn std::any::Any) {}

    pub(crate) const fn planted(_: crate::defects::Bug) -> bool {
        false
    }

    pub(crate) const fn is_simulated() -> bool {
        false
    }

    pub(crate) const fn record_broken(_: &'static str) -> bool {
        false
    }
}
