//! The scenes of the workload, and what a sick node may cost in each.

use std::time::Duration;

/// What the nodes share.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Recipe {
    /// A work-set with a backlog.
    Items,
    /// A work-set whose items are kept and polled.
    Trackers,
    /// Partitions whose names come and go.
    Names,
    Numbers,
    Job,
    Election,
    Slot,
    Lock,
}

/// What is wrong with the first node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sickness {
    /// Nothing. It restarts cleanly every few seconds.
    None,
    /// Its work fails at once.
    Fails,
    /// The same, and it has too few items to be held back.
    FailsFew,
    /// Its process exits when its work fails, and is restarted.
    Exits,
    /// Each node has one partition, and one of those fails everywhere.
    BadPartition,
    /// The work fails on all nodes.
    AllFail,
    /// Its work does not return.
    Hangs(Hang),
    /// Its work takes a hundred times as long.
    Slow,
    OtherSettings,
    /// It crashes every few seconds.
    Flaps,
    /// It crashes in each attempt.
    Crashes,
    /// Its profile nearly fills its record.
    LongProfile,
    /// The partitions of all nodes keep restarting, on a store with small values.
    Restarts {
        with_faults: bool,
    },
    /// Short programs use up the write budget, and then it is killed.
    UsesUpBudget,
}

/// The circumstances of work that hangs. Only partitions tell them apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Hang {
    Plain,
    /// Each member has a limit.
    AtLimit,
    /// The assignor evicts the node.
    Evicted,
    /// The node loses its session, and the work goes on hanging. Some names can run only there.
    BeyondSession,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Scene {
    pub(super) recipe: Recipe,
    pub(super) sickness: Sickness,
}

impl Recipe {
    /// After how long the manual promises a problem for work that does not run.
    pub(super) fn stated_time(self) -> Option<Duration> {
        let seconds = match self {
            Self::Names | Self::Numbers | Self::Election => 10,
            Self::Trackers => 30,
            Self::Job => 70,
            Self::Items | Self::Lock => 310,
            Self::Slot => return None,
        };
        Some(Duration::from_secs(seconds))
    }

    /// The least work that three nodes which all fail get in ten seconds, if none is throttled.
    pub(super) fn least_work(self) -> Option<u64> {
        match self {
            Self::Items | Self::Trackers | Self::Names | Self::Numbers => Some(90),
            Self::Job => Some(4),
            Self::Election | Self::Slot | Self::Lock => None,
        }
    }
}

impl Sickness {
    pub(super) fn fails(self) -> bool {
        matches!(self, Self::Fails | Self::FailsFew | Self::Exits | Self::AllFail)
    }
}

impl Scene {
    pub(super) const SICK_AT: Duration = Duration::from_secs(10);
    /// By this time the others have noticed.
    pub(super) const NOTICED_AT: Duration = Duration::from_secs(25);

    pub(super) fn of(seed: u64) -> Self {
        use Recipe::{Election, Items, Job, Lock, Names, Numbers, Slot, Trackers};
        use Sickness::{
            AllFail, Fails, FailsFew, Flaps, Hangs, LongProfile, OtherSettings, Restarts, Slow, UsesUpBudget,
        };
        let common = [Fails, AllFail, Sickness::None, Flaps, OtherSettings];
        let mut scenes = Vec::new();
        let mut add = |recipes: &[Recipe], sicknesses: &[Sickness]| {
            for &sickness in sicknesses {
                scenes.extend(recipes.iter().map(|&recipe| Self { recipe, sickness }));
            }
        };
        add(&[Items, Trackers, Names, Numbers, Job, Election, Slot], &common);
        add(&[Items, Trackers, Names, Job, Lock], &[Hangs(Hang::Plain), Slow]);
        add(&[Names], &[Hangs(Hang::AtLimit), Hangs(Hang::Evicted), Hangs(Hang::BeyondSession), LongProfile]);
        add(&[Names, Numbers], &[Restarts { with_faults: false }, Restarts { with_faults: true }]);
        add(&[Lock], &[Sickness::None, Flaps]);
        add(&[Numbers], &[UsesUpBudget]);
        add(&[Trackers], &[FailsFew]);
        add(&[Items], &[Sickness::Crashes]);
        add(&[Numbers], &[Sickness::Exits, Sickness::BadPartition]);
        scenes[(seed % scenes.len() as u64) as usize]
    }

    /// Whether the node with this index is sick at this time of the run.
    pub(super) fn is_sick(self, index: usize, now: Duration) -> bool {
        (index == 0 || matches!(self.sickness, Sickness::AllFail | Sickness::BadPartition))
            && (Self::SICK_AT..self.recovers_at()).contains(&now)
    }

    pub(super) fn has_faults(self) -> bool {
        self.sickness == Sickness::Restarts { with_faults: true }
    }

    pub(super) fn recovers_at(self) -> Duration {
        Duration::from_secs(match (self.recipe, self.sickness) {
            (Recipe::Lock, Sickness::Hangs(_)) => 350,
            (_, Sickness::Restarts { .. }) => 30,
            _ => 80,
        })
    }

    /// From this time on, no trace of the sickness is left. By then a pause before a restart can last
    /// 75 s with its jitter, and the work then needs 5 s to prove itself.
    pub(super) fn is_well_at(self) -> Duration {
        let leaves_traces =
            self.sickness.fails() || matches!(self.sickness, Sickness::Hangs(_) | Sickness::BadPartition);
        self.recovers_at() + Duration::from_secs(if leaves_traces { 82 } else { 35 })
    }

    pub(super) fn ends_at(self) -> Duration {
        self.is_well_at() + Duration::from_secs(15)
    }

    /// How long the sick node may keep work from the healthy ones; `None` if there are none.
    pub(super) fn patience(self) -> Option<Duration> {
        let seconds = match (self.recipe, self.sickness) {
            (_, Sickness::AllFail | Sickness::BadPartition | Sickness::Restarts { .. }) => return None,
            // Five ttls.
            (_, Sickness::UsesUpBudget) => 20,
            // An attempt takes until its deadline, or until its session has expired. The retry may meet
            // the same node.
            (Recipe::Items | Recipe::Trackers | Recipe::Job, Sickness::Hangs(_) | Sickness::Slow) => 30,
            (_, Sickness::Flaps | Sickness::Crashes) => 30,
            _ => 15,
        };
        Some(Duration::from_secs(seconds))
    }

    /// The most work, in percent, that the sick node may get once the others have noticed.
    pub(super) fn share_max(self) -> Option<usize> {
        match (self.recipe, self.sickness) {
            (Recipe::Items | Recipe::Trackers | Recipe::Names | Recipe::Numbers, Sickness::Fails) => Some(10),
            (Recipe::Job, Sickness::Fails | Sickness::Hangs(_)) => Some(20),
            _ => None,
        }
    }
}
