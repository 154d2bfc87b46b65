//! The runs that have a name: the workloads of each, and the options that it does not draw.

use std::sync::Arc;

use super::conditions::{cas, crashes, fleet, load, moving, pair, service, sick, steering};
use super::counters::Counter;
use super::options::{Fixed, Options};
use super::workload::Workload;
use super::workloads::{election, group, lock, partitions, registry, slots, store, work_set};

/// Makes a workload from the options of a run.
type Maker = fn(&Options) -> Arc<dyn Workload>;

pub(super) struct Preset {
    name: &'static str,
    /// The host comes first.
    pub(super) workloads: &'static [Maker],
    pub(super) fixed: Fixed,
    /// The events that must occur in a large batch.
    pub(super) counters: &'static [&'static [Counter]],
}

macro_rules! presets {
    ($($(#[$doc:meta])* $subject:ident $name:literal: $($maker:path),+; $fixed:expr; $($counters:ident),*;)+) => {
        /// A kind of run.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        #[non_exhaustive]
        pub enum Subject {
            $($(#[$doc])* $subject,)+
        }

        impl Subject {
            /// All of them.
            pub const ALL: &'static [Self] = &[$(Self::$subject),+];

            pub(super) fn preset(self) -> Preset {
                match self {
                    $(Self::$subject => Preset {
                        name: $name,
                        workloads: &[$($maker),+],
                        fixed: $fixed,
                        counters: &[$(Counter::$counters),*],
                    },)+
                }
            }
        }
    };
}

presets! {
    /// Any kind of lock.
    Lock "lock": lock::new; &[]; COMMON, OF_DROPS, OF_SESSIONS, OF_RECIPES;
    /// Only a mutex.
    Mutex "mutex": lock::new; &[("locks", 0)]; COMMON, OF_DROPS, OF_SESSIONS, OF_RECIPES, OF_QUEUES;
    /// A read-write lock and a semaphore.
    Shared "shared": lock::new; &[("locks", 1)]; COMMON, OF_DROPS, OF_SESSIONS, OF_RECIPES, OF_SHARES;
    /// An election.
    Election "election": election::new; &[]; COMMON, OF_DROPS, OF_SESSIONS, OF_RECIPES, OF_ELECTIONS;
    /// Slots.
    Slots "slots": slots::new; &[]; COMMON, OF_DROPS, OF_RECIPES;
    /// A group.
    Group "group": group::new; &[]; COMMON, OF_DROPS, OF_SESSIONS, OF_GROUPS;
    /// Partitions, mostly with numbers.
    Partitions "partitions": partitions::new; &[]; COMMON, OF_DROPS, OF_PARTITIONS;
    /// Partitions with names.
    Names "names": partitions::new; &[("named", 1)]; COMMON, OF_DROPS, OF_NAMES;
    /// A work-set with any options.
    WorkSet "work-set": work_set::new; &[]; COMMON, OF_DROPS, OF_WORKERS, OF_KEYS, OF_KEPT_ITEMS;
    /// Claims that the callers settle themselves, beside slots.
    Work "work": work_set::new, slots::new; &[("by hand", 1)]; COMMON, OF_DROPS, OF_RECIPES, OF_WORK;
    /// Slow handlers within limits, a work-set that is deleted, and a rate limit.
    Workers "workers": work_set::new; work_set::WORKERS; COMMON, OF_DROPS, OF_WORKERS;
    /// Items with keys.
    Keys "keys": work_set::new; work_set::KEYS; COMMON, OF_DROPS, OF_KEYS;
    /// Items that are kept and polled.
    Trackers "trackers": work_set::new; work_set::TRACKERS; COMMON, OF_DROPS, OF_KEPT_ITEMS;
    /// A registry.
    Registry "registry": registry::new; &[]; COMMON, OF_DROPS;
    /// The contract of backends, without a recipe.
    Store "store": store::new; &[]; COMMON, OF_DROPS;

    /// Nodes share a host and detect crashes, with a mutex and an election.
    Crashes "crashes": crashes::new, lock::new, election::new; &[("locks", 0)]; COMMON, OF_RECIPES, OF_CRASHES;
    /// An operator issues commands.
    Steering "steering": steering::new; &[]; COMMON, OF_DROPS, OF_STEERING;
    /// The code of the service blocks and panics.
    Service "service": service::new; &[]; COMMON, OF_SERVICE;
    /// The backend compares and swaps, and its store loses data, fills up and is slow.
    Cas "cas": cas::new; &[]; OF_CAS;
    /// One fault hits all nodes.
    Fleet "fleet": fleet::new; &[]; OF_FLEETS;
    /// An operator moves the namespace to another store.
    Move "move": moving::new; &[]; OF_MOVES;
    /// Callers have backlogs, time out, poll and hang.
    Load "load": load::new; &[]; ;
    /// One node fails, hangs, is slow or flaps.
    Sick "sick": sick::new; &[]; ;
    /// Each of two stores is cut off, rolled back and emptied by itself.
    Pair "pair": pair::new; &[]; OF_PAIRS;
}

impl Subject {
    /// The workload of each recipe, with all its options.
    pub const RECIPES: &'static [Self] = &[
        Self::Lock,
        Self::Election,
        Self::Slots,
        Self::Group,
        Self::Partitions,
        Self::WorkSet,
        Self::Registry,
    ];

    /// Those that can be the [condition](super::Settings::condition) of a run.
    pub const CONDITIONS: &'static [Self] = &[
        Self::Crashes,
        Self::Steering,
        Self::Service,
        Self::Cas,
        Self::Fleet,
        Self::Move,
        Self::Load,
        Self::Sick,
        Self::Pair,
    ];

    /// Its name on the command line.
    #[must_use]
    pub fn name(self) -> &'static str {
        self.preset().name
    }

    /// Whether it can run under a condition.
    #[must_use]
    pub fn can_be_guest(self) -> bool {
        self != Self::Store && !Self::CONDITIONS.contains(&self)
    }
}
