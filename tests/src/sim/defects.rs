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
        use Subject::{Election, Group, Mutex, Partitions, Shared, Store, Work};
        let Self::Core(bug) = self else {
            return [Mutex, Election, Shared, Group, Partitions, Work, Store].contains(&subject);
        };
        let section = SECTIONS.iter().rfind(|(first, _)| *first <= bug);
        section.is_some_and(|(_, subjects)| subjects.contains(&subject))
    }

    /// A workload and a seed that catch this defect, if few seeds do.
    ///
    /// A search found these seeds. After a change of a recipe or of the simulator, a seed may no
    /// longer catch its defect. The search then runs again.
    pub(super) fn caught_before(self) -> Option<(Subject, u64)> {
        let Self::Core(bug) = self else { return None };
        match bug {
            Bug::DenialIsFinal => Some((Subject::Cas, 18)),
            Bug::LosersHurry => Some((Subject::Cas, 19)),
            Bug::TimeoutIgnoresTtl => Some((Subject::Cas, 37)),
            Bug::LoadIgnored | Bug::NewcomersInLockstep => Some((Subject::Cas, 39)),
            Bug::MissingLeaseIsExpired => Some((Subject::Cas, 106)),
            Bug::RenewalSkipsState => Some((Subject::Cas, 831)),
            Bug::CrashEndsNewSession => Some((Subject::Crashes, 48)),
            Bug::DeadReporterAwaited => Some((Subject::Crashes, 127)),
            Bug::ResignsWhatItSees => Some((Subject::Election, 29)),
            Bug::RenewalBeforeReconciled => Some((Subject::Election, 49)),
            Bug::DeadlineFromReply => Some((Subject::Election, 60)),
            Bug::WithdrawnWhileGranted | Bug::UnwantedLeadershipKept => Some((Subject::Election, 546)),
            Bug::WatchEndIgnored => Some((Subject::Election, 1_569)),
            Bug::UpdateOvertaken => Some((Subject::Group, 48)),
            Bug::DeletedMemberStaysOut => Some((Subject::Group, 82)),
            Bug::MoveIgnoresHold => Some((Subject::Move, 20)),
            Bug::ReopenLowersTokens => Some((Subject::Move, 28)),
            Bug::MoveIgnoresChildren => Some((Subject::Move, 31)),
            Bug::EmptiedTargetStaysOpen => Some((Subject::Move, 108)),
            Bug::ForgottenGrantsKept => Some((Subject::Mutex, 30)),
            Bug::ExpiredGrantHandedOut => Some((Subject::Mutex, 69)),
            Bug::LetInUnseen => Some((Subject::Mutex, 70)),
            Bug::DeletedUnguarded => Some((Subject::Partitions, 620)),
            Bug::DeletedAckUnseen => Some((Subject::Partitions, 175)),
            Bug::EvictedUnheard => Some((Subject::Partitions, 158)),
            Bug::RegistryIgnoresRollback => Some((Subject::Registry, 56)),
            Bug::ForeignViewDecides => Some((Subject::Shared, 25)),
            Bug::OneLookSuffices => Some((Subject::Sick, 16)),
            Bug::RemovalUntold | Bug::OverdueRevocationIsWell => Some((Subject::Sick, 37)),
            Bug::HungWorkHasRoom => Some((Subject::Sick, 45)),
            Bug::EvictedNodeStaysOut => Some((Subject::Sick, 46)),
            Bug::FullRecordStopsAll => Some((Subject::Sick, 48)),
            Bug::TokensPileUp | Bug::PagedTokenForgotten => Some((Subject::Sick, 49)),
            Bug::PartitionsWaitForBudget | Bug::NewcomersStarveOthers => Some((Subject::Sick, 55)),
            Bug::SickWorkerWinsRetries => Some((Subject::Sick, 56)),
            Bug::CrashesForgotten => Some((Subject::Sick, 177)),
            Bug::RestartClearsMember => Some((Subject::Sick, 58)),
            Bug::BadPartitionBlamesMember => Some((Subject::Sick, 59)),
            Bug::HungWorkBarsItsNumber => Some((Subject::Sick, 47)),
            Bug::FailingLeadersAreWell => Some((Subject::Sick, 432)),
            Bug::WithdrawnWishObeyed => Some((Subject::Steering, 44)),
            Bug::SlowClockRepeatsRun => Some((Subject::Steering, 65)),
            Bug::OrdersNotAwaited => Some((Subject::Steering, 101)),
            Bug::DrainUnconfirmed => Some((Subject::Steering, 258)),
            Bug::OverdueItemKept => Some((Subject::Trackers, 70)),
            Bug::TakenFromTheLiving => Some((Subject::Work, 26)),
            Bug::DroppedClaimKept | Bug::DeadWorkersKept => Some((Subject::Work, 30)),
            Bug::NamedMeansOpen => Some((Subject::Work, 49)),
            Bug::ForgottenClaimsKept => Some((Subject::Work, 104)),
            Bug::LateResultStored => Some((Subject::Work, 94)),
            Bug::OutageCounted => Some((Subject::Workers, 10)),
            Bug::LostClaimNotAwaited => Some((Subject::Workers, 53)),
            _ => None,
        }
    }

    pub(super) fn of_store(self) -> Option<StoreBug> {
        if let Self::Store(bug) = self { Some(bug) } else { None }
    }
}

/// The core lists its defects in sections. This has the first defect of each, in that order, with
/// the presets that reveal those of the section.
const SECTIONS: &[(Bug, &[Subject])] = &[
    (Bug::CreationForgotten, &[Subject::Mutex, Subject::Shared]),
    (Bug::MissingPidProvesCrash, &[Subject::Crashes]),
    (Bug::WithdrawnWhileGranted, &[Subject::Election]),
    (Bug::RejoinForgotten, &[Subject::Group]),
    (Bug::NameProvesDeath, &[Subject::Shared]),
    (Bug::SilenceIsRelease, &[Subject::Partitions]),
    (Bug::CompletedUntokened, &[Subject::Work]),
    (Bug::HandlerOutlivesClaim, &[Subject::Workers, Subject::Work, Subject::Keys]),
    (Bug::ForgottenGrantsKept, &[Subject::Mutex, Subject::Shared, Subject::Election]),
    (Bug::OrdersNotAwaited, &[Subject::Steering]),
    (Bug::DeadlineNeedsIoThread, &[Subject::Service]),
    (Bug::PendingOutlivesSession, &[Subject::Lock]),
    (Bug::ExpiredWithoutMark, &[Subject::Cas]),
    (Bug::DeadMembersUncounted, &[Subject::Fleet]),
    (Bug::KeptItemCharged, &[Subject::Trackers]),
    (Bug::NumberFreedEarly, &[Subject::Names]),
    (Bug::MoveTrustsNames, &[Subject::Move]),
    (Bug::PlaceLostWithItsCaller, &[Subject::Load]),
    (Bug::SickWorkerTakesAll, &[Subject::Sick]),
    (Bug::TermNeedsBothHalves, &[Subject::Pair]),
    (Bug::EntriesNotRepublished, &[Subject::Registry]),
    (Bug::LocksOverlap, Subject::ALL),
];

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
