//! The planted defects that the simulation has to catch.
//!
//! `ha-core` lists the defects of the recipes and the coordinator. This file adds those of the
//! store, its client and the clock, and says where to search for each defect.

use std::fmt;

use ha_core::defects::{Bug, plant};

use super::presets::Subject;

/// A defect of the store or of its client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum StoreBug {
    /// The client retries a commit with an unknown outcome without fencing off its first copy.
    NoKill,
    /// The client reports a commit with an unknown outcome as not applied if a read does not show
    /// it, without fencing it off.
    ReadConcludes,
    /// The client retries a commit with an unknown outcome without checking if it was applied.
    RepeatWithoutLook,
    /// The client reports a lost reply as a failure, though the commit may be applied.
    LostReplyIsAnError,
    /// The client acknowledges a renewal by itself while it cannot reach the store.
    RenewalFromCache,
    /// A primary that has been replaced acknowledges a renewal.
    OldPrimaryRenews,
    /// No response reports a rollback.
    LineageHidden,
    /// The store loses entries and does not notice it.
    LossUnnoticed,
    /// A creation replaces an existing entry.
    CreateReplaces,
    /// Read-backs show the state before the commit.
    ReadBackBefore,
    /// A watch omits some removals.
    WatchLosesRemovals,
    /// A watch resumes after a gap without a snapshot.
    NoSnapshotAfterGap,
    /// The client does not undo a commit whose caller was dropped, so its entries remain.
    DroppedCommitLeavesGhost,
    /// A relaxed page may be older than the commits of its own session.
    RelaxedPageForgets,
}

impl StoreBug {
    /// All defects of the store and its client.
    pub const ALL: &'static [Self] = &[
        Self::NoKill,
        Self::ReadConcludes,
        Self::RepeatWithoutLook,
        Self::LostReplyIsAnError,
        Self::RenewalFromCache,
        Self::OldPrimaryRenews,
        Self::LineageHidden,
        Self::LossUnnoticed,
        Self::CreateReplaces,
        Self::ReadBackBefore,
        Self::WatchLosesRemovals,
        Self::NoSnapshotAfterGap,
        Self::DroppedCommitLeavesGhost,
        Self::RelaxedPageForgets,
    ];
}

/// A planted defect in any part of the system.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum Defect {
    /// A defect of a recipe or of the coordinator.
    Core(Bug),
    /// A defect of the store or of its client.
    Store(StoreBug),
    /// The clock of a node stops while the node is suspended.
    ClockStopsInSuspend,
}

impl Defect {
    /// An overlap for each recipe that a [report](super::Report::recipes) names.
    pub const OVERLAPS: [(&'static str, Self); 6] = [
        ("lock", Self::Core(Bug::LocksOverlap)),
        ("election", Self::Core(Bug::TermsOverlap)),
        ("job", Self::Core(Bug::RunsOverlap)),
        ("slot", Self::Core(Bug::SlotsOverlap)),
        ("partition", Self::Core(Bug::PartitionsOverlap)),
        ("claim", Self::Core(Bug::ClaimsOverlap)),
    ];

    /// All defects.
    pub fn all() -> impl Iterator<Item = Self> {
        let core = Bug::ALL.iter().copied().map(Self::Core);
        let store = StoreBug::ALL.iter().copied().map(Self::Store);
        core.chain(store).chain([Self::ClockStopsInSuspend])
    }

    /// Returns the defect with this name.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::all().find(|defect| defect.to_string() == name)
    }

    /// Whether the workload `subject` can reveal this defect. A search skips the others to save
    /// time.
    pub(super) fn concerns(self, subject: Subject) -> bool {
        let Self::Core(bug) = self else {
            use Subject::{Election, Group, Mutex, Partitions, Shared, Store, Work};
            return [Mutex, Election, Shared, Group, Partitions, Work, Store].contains(&subject);
        };
        if let Some(workload) = only_workload(bug) {
            return subject == workload;
        }
        match bug {
            Bug::RejoinForgotten
            | Bug::DeletedMemberStaysOut
            | Bug::UpdateOvertaken
            | Bug::DroppedJoinStays
            | Bug::MemberStraysKept => subject == Subject::Group,
            Bug::SilenceIsRelease
            | Bug::LateStepAssumedLost
            | Bug::OldTableKept
            | Bug::LeaderNotCompared
            | Bug::EvictedAtOnce
            | Bug::EvictedUnheard
            | Bug::BareAck
            | Bug::OwnersForgotten
            | Bug::DeletedUnguarded
            | Bug::DeletedAckUnseen => subject == Subject::Partitions,
            Bug::OrdersNotAwaited
            | Bug::DrainUnconfirmed
            | Bug::WithdrawnWishObeyed
            | Bug::WishReleasesAtOnce
            | Bug::DroppedWishStays
            | Bug::JobPauseSkipsRun
            | Bug::JobRequestKept
            | Bug::JobDeletionUnguarded
            | Bug::SlowClockRepeatsRun => subject == Subject::Steering,
            Bug::WeightsIgnored | Bug::ReadersPassWriters | Bug::AnyTouchIsTheWord => {
                subject == Subject::Shared
            }
            Bug::WithdrawnWhileGranted
            | Bug::SessionsRecordIsMine
            | Bug::NodesRecordIsMine
            | Bug::HintObeyed
            | Bug::ResignsWhatItSees
            | Bug::UnwantedLeadershipKept
            | Bug::StraysKept
            | Bug::LeadsUntilTold
            | Bug::TermOfTenure => subject == Subject::Election,
            Bug::DeadlineNeedsIoThread
            | Bug::WorkPolledAfterDeadline
            | Bug::PlannerOnIoThread
            | Bug::PlannerPanicSticks
            | Bug::PayloadPanicUnwinds
            | Bug::ShutdownInOnePhase => subject == Subject::Service,
            Bug::MissingPidProvesCrash | Bug::CrashEndsNewSession | Bug::DeadReporterAwaited => {
                subject == Subject::Crashes
            }
            _ if Self::OVERLAPS.iter().any(|(_, overlap)| *overlap == self) => true,
            Bug::PendingOutlivesSession => true,
            _ => [Subject::Mutex, Subject::Shared, Subject::Election].contains(&subject),
        }
    }

    /// A workload and a seed that catch this defect, if few seeds do.
    ///
    /// A search found these seeds. After a change of a recipe or of the simulator, a seed may no
    /// longer catch its defect. The search then runs again.
    pub(super) fn caught_before(self) -> Option<(Subject, u64)> {
        let bug = match self {
            Self::Core(bug) => bug,
            Self::Store(StoreBug::RenewalFromCache) => return Some((Subject::Partitions, 55)),
            Self::Store(StoreBug::OldPrimaryRenews) => return Some((Subject::Work, 52)),
            _ => return None,
        };
        match bug {
            Bug::LateSwapIgnored => Some((Subject::Cas, 9)),
            Bug::MissingLeaseIsExpired => Some((Subject::Cas, 311)),
            Bug::NewHistoryGrantsAtOnce => Some((Subject::Cas, 8)),
            Bug::TokenBaseForgotten => Some((Subject::Cas, 11)),
            Bug::RenewalSkipsState => Some((Subject::Cas, 145)),
            Bug::NoRoomForNewcomers => Some((Subject::Cas, 14)),
            Bug::TimeoutIgnoresTtl => Some((Subject::Cas, 37)),
            Bug::DenialIsFinal => Some((Subject::Cas, 18)),
            Bug::LosersHurry => Some((Subject::Cas, 19)),
            Bug::LoadIgnored => Some((Subject::Cas, 39)),
            Bug::RenewalBeforeReconciled => Some((Subject::Election, 10)),
            Bug::DeadlineFromReply => Some((Subject::Shared, 141)),
            Bug::WatchEndIgnored => Some((Subject::Election, 64)),
            Bug::ResignsWhatItSees => Some((Subject::Election, 99)),
            Bug::WithdrawnWhileGranted => Some((Subject::Election, 400)),
            Bug::UnwantedLeadershipKept => Some((Subject::Election, 579)),
            Bug::UpdateOvertaken => Some((Subject::Group, 9)),
            Bug::ExpiredGrantHandedOut => Some((Subject::Mutex, 31)),
            Bug::DeletedAckUnseen => Some((Subject::Partitions, 95)),
            Bug::DeletedUnguarded => Some((Subject::Partitions, 102)),
            Bug::EvictedUnheard => Some((Subject::Partitions, 118)),
            Bug::OwnersForgotten => Some((Subject::Partitions, 283)),
            Bug::ShorterTtlIgnored => Some((Subject::Shared, 37)),
            Bug::OldHistoryBelieved => Some((Subject::Shared, 234)),
            Bug::OrdersNotAwaited => Some((Subject::Steering, 0)),
            Bug::JobDeletionUnguarded => Some((Subject::Steering, 9)),
            Bug::SlowClockRepeatsRun => Some((Subject::Steering, 11)),
            Bug::WithdrawnWishObeyed => Some((Subject::Steering, 107)),
            Bug::DrainUnconfirmed => Some((Subject::Steering, 1242)),
            Bug::DeadWorkersKept => Some((Subject::Work, 2)),
            Bug::ForgottenSlotsKept => Some((Subject::Work, 6)),
            Bug::ForgottenClaimsKept => Some((Subject::Work, 7)),
            Bug::NamedMeansOpen | Bug::DueItemsLast | Bug::TakenFromTheLiving => Some((Subject::Work, 45)),
            Bug::HandlerOutlivesClaim
            | Bug::RunningItemReplaced
            | Bug::LimitedClaimsRace
            | Bug::CancellationUntold => Some((Subject::Workers, 0)),
            Bug::DeletedBesideItems | Bug::LateUseHandedOut => Some((Subject::Workers, 1)),
            Bug::NewLimitMissed => Some((Subject::Workers, 9)),
            Bug::OneLookSuffices => Some((Subject::Sick, 16)),
            Bug::RemovalUntold | Bug::OverdueRevocationIsWell => Some((Subject::Sick, 37)),
            Bug::HungWorkHasRoom => Some((Subject::Sick, 45)),
            Bug::EvictedNodeStaysOut => Some((Subject::Sick, 46)),
            Bug::TokensPileUp | Bug::PagedTokenForgotten => Some((Subject::Sick, 49)),
            Bug::PartitionsWaitForBudget | Bug::NewcomersStarveOthers => Some((Subject::Sick, 55)),
            Bug::SickWorkerWinsRetries => Some((Subject::Sick, 56)),
            Bug::HungWorkBarsItsNumber => Some((Subject::Sick, 104)),
            Bug::FullRecordStopsAll => Some((Subject::Sick, 105)),
            Bug::FailingLeadersAreWell => Some((Subject::Sick, 525)),
            _ => None,
        }
    }

    pub(super) fn of_store(self) -> Option<StoreBug> {
        if let Self::Store(bug) = self { Some(bug) } else { None }
    }
}

/// The workload that reveals `bug`, if only one does.
fn only_workload(bug: Bug) -> Option<Subject> {
    match bug {
        Bug::CompletedUntokened
        | Bug::AttemptAsToken
        | Bug::TakenFromTheLiving
        | Bug::SweptUnseen
        | Bug::ClaimedBeforeItsTime
        | Bug::NamedMeansOpen
        | Bug::ForgottenAtCompletion
        | Bug::DoneBegunAnew
        | Bug::OverdueUntold
        | Bug::DroppedClaimKept
        | Bug::DeadWorkersKept
        | Bug::StaleIsApplied
        | Bug::ForgottenClaimsKept
        | Bug::PutOffUnlisted
        | Bug::SuccessorsDroppedAtConflict
        | Bug::DueItemsLast
        | Bug::ForgottenSlotsKept
        | Bug::DroppedSlotKept => Some(Subject::Work),
        Bug::HandlerOutlivesClaim
        | Bug::CancellationUntold
        | Bug::RunningItemReplaced
        | Bug::LimitedClaimsRace
        | Bug::NewLimitMissed
        | Bug::PrefetchCounted
        | Bug::RedrivenItemRemoved
        | Bug::DeletedBesideItems
        | Bug::LateUseHandedOut
        | Bug::OtherClockBelieved
        | Bug::UseDatedByItsReading => Some(Subject::Workers),
        Bug::ClaimsOutrunResults
        | Bug::QueueJumped
        | Bug::RetryPassesTurn
        | Bug::DeadLetterPassesTurn
        | Bug::CancellationPassesTurn
        | Bug::QueueEndedUnguarded
        | Bug::TurnsOfTheDeadKept => Some(Subject::Keys),
        Bug::DeadMembersUncounted
        | Bug::AbsentNodeFilled
        | Bug::SlowPartitionHoldsAll
        | Bug::ViewEmptiesAfterOutage
        | Bug::StallUnreported
        | Bug::FullStoreKeepsExpired => Some(Subject::Fleet),
        Bug::KeptItemCharged
        | Bug::KeepsTooMany
        | Bug::KeptWhileStopped
        | Bug::KeptItemsNotShared
        | Bug::RecallIgnored
        | Bug::OverdueItemKept
        | Bug::KeptItemOverwritten => Some(Subject::Trackers),
        Bug::NumberFreedEarly
        | Bug::NumbersForgotten
        | Bug::RemovalMissed
        | Bug::NumberKept
        | Bug::OldListApplied
        | Bug::LimitExceededInMove => Some(Subject::Names),
        _ if is_of_cas(bug) => Some(Subject::Cas),
        _ => LISTED.iter().find(|(_, bugs)| bugs.contains(&bug)).map(|(workload, _)| *workload),
    }
}

const LISTED: [(Subject, &[Bug]); 5] = [
    (Subject::Load, OF_LOAD),
    (Subject::Sick, OF_SICK),
    (Subject::Move, OF_MOVES),
    (Subject::Pair, OF_PAIRS),
    (Subject::Registry, OF_REGISTRIES),
];

const OF_REGISTRIES: &[Bug] = &[
    Bug::EntriesNotRepublished,
    Bug::RegistryIgnoresRollback,
    Bug::DeletedPageUnnoticed,
    Bug::PageWriteOvertaken,
    Bug::SweepOvertakesPublication,
    Bug::OldPagesKept,
    Bug::PartialPublicationShown,
    Bug::EntriesVanishByPage,
];

const OF_PAIRS: &[Bug] = &[
    Bug::TermNeedsBothHalves,
    Bug::TermSurvivesGap,
    Bug::TermBeginsWithOneHalf,
    Bug::HalfNotRegained,
    Bug::HalfReleasedBeforeWorkEnds,
    Bug::StandbyKeepsHalf,
    Bug::TokenInOneStore,
    Bug::TokenOfHalves,
    Bug::OldFenceKept,
    Bug::MarkerNotRestored,
    Bug::AnyStoreIsPartner,
    Bug::PreemptedInOutage,
    Bug::NoFailoverUnreported,
    Bug::HalfShownAsLeader,
];

const OF_SICK: &[Bug] = &[
    Bug::SickWorkerTakesAll,
    Bug::AllWorkersHeldBack,
    Bug::WorkerNeverTried,
    Bug::SickWorkerWinsRetries,
    Bug::FailingLeadersAreWell,
    Bug::SickMemberKeepsShare,
    Bug::AllMembersHeldBack,
    Bug::MemberNeverTried,
    Bug::SickNodeKeepsItsRuns,
    Bug::HungWorkBarsItsNumber,
    Bug::HungWorkHasRoom,
    Bug::EvictedNodeStaysOut,
    Bug::RemovalUntold,
    Bug::TokensPileUp,
    Bug::PagedTokenForgotten,
    Bug::FullRecordStopsAll,
    Bug::OneLookSuffices,
    Bug::OverdueRevocationIsWell,
    Bug::FailingWorkIsWell,
    Bug::PartitionsWaitForBudget,
    Bug::NewcomersStarveOthers,
];

const OF_LOAD: &[Bug] = &[
    Bug::PlaceLostWithItsCaller,
    Bug::ShareGrowsInPlace,
    Bug::TriesNeverLook,
    Bug::RefusedEntryFailsOthers,
    Bug::OldPermitsBelieved,
    Bug::RaisedPermitsUnwatched,
    Bug::MirrorDecidesEarly,
    Bug::TimeoutBlamesHolder,
    Bug::StandbyMustFeed,
    Bug::HungNodeCampaigns,
    Bug::LastHeartbeatDecides,
    Bug::DroppedHeartbeatStays,
    Bug::WithheldInSilence,
];

const OF_MOVES: &[Bug] = &[
    Bug::MoveTrustsNames,
    Bug::MoveIgnoresHold,
    Bug::MoveDropsTokenBase,
    Bug::MoveForgetsAges,
    Bug::AnyTargetContinues,
    Bug::SourceReopenedFirst,
    Bug::CallOffIgnoresDecision,
    Bug::CalledOffTargetOpens,
    Bug::EmptiedTargetStaysOpen,
    Bug::ReopenLowersTokens,
    Bug::CallOffNeedsTarget,
    Bug::CallOffNeedsOrigin,
    Bug::RetirementRefusesChildren,
    Bug::MoveIgnoresChildren,
];

/// Whether only the workload on the compare-and-swap backend reveals `bug`.
fn is_of_cas(bug: Bug) -> bool {
    let further = [
        Bug::LateSwapIgnored,
        Bug::StaleStateAdopted,
        Bug::DenialIsFinal,
        Bug::TimeoutIgnoresTtl,
        Bug::LosersHurry,
        Bug::LoadIgnored,
        Bug::NewcomersInLockstep,
        Bug::NoRoomForNewcomers,
        Bug::DeadSessionsNotAwaited,
        Bug::TokenBaseForgotten,
    ];
    Bug::OF_CAS.contains(&bug) || further.contains(&bug)
}

impl fmt::Display for Defect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Core(bug) => write!(f, "{bug:?}"),
            Self::Store(bug) => write!(f, "{bug:?}"),
            Self::ClockStopsInSuspend => f.write_str("ClockStopsInSuspend"),
        }
    }
}

/// Plants a defect of the core in this thread, until this guard is dropped.
#[derive(Debug)]
pub(super) struct Planted;

impl Planted {
    pub(super) fn new(defect: Option<Defect>) -> Self {
        plant(if let Some(Defect::Core(bug)) = defect { Some(bug) } else { None });
        Self
    }
}

impl Drop for Planted {
    fn drop(&mut self) {
        plant(None);
    }
}
