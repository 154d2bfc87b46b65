//! Runs one seed, and reports its violations.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use ha_core::spi::Collection;

use super::counters::{Counter, Counters};
use super::defects::{Defect, Planted};
use super::focus::Focus;
use super::plan::{FaultKind, Plan};
use super::recorder::{items, steps};
use super::workloads::{
    cas, crashes, election, fleet, group, keys, load, moving, mutex, names, pair, partitions, registry,
    service, shared, sick, slots, steering, store, trackers, work, workers,
};
use super::world::cluster::{Cluster, NAMESPACE, Program};
use crate::history::{History, Key};
use crate::random::Random;

/// The workload that the nodes of a run execute.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Subject {
    /// The nodes contend for a mutex.
    Mutex,
    /// The nodes campaign in an election.
    Election,
    /// The nodes contend for a read-write lock and for the permits of a semaphore.
    Shared,
    /// The nodes join a group, leave it, and watch its members.
    Group,
    /// The nodes share partitions.
    Partitions,
    /// The nodes add items to a work-set, claim them and work on them. They also contend for slots.
    Work,
    /// The nodes run handlers within limits, change items, and share a rate limit.
    Workers,
    /// The nodes use the backend API directly, without a recipe.
    Store,
    /// The nodes use several recipes and a job, while an operator issues commands.
    Steering,
    /// The nodes use several recipes, while their own code blocks and panics.
    Service,
    /// The nodes run items with keys, and process a burst of items.
    Keys,
    /// The nodes share a host and have crash detection, in an election or with a mutex.
    Crashes,
    /// The nodes run on the compare-and-swap backend, whose store loses data, fills up and is slow.
    Cas,
    /// The nodes use all core recipes, and have to recover from faults that hit all of them.
    Fleet,
    /// The nodes poll items that they keep, and change them.
    Trackers,
    /// The nodes own named partitions, and change the list of names.
    Names,
    /// The nodes come and go, while an operator moves their namespace to another store.
    Move,
    /// The nodes use a lock or an election with backlogs, timeouts, polling and heartbeats.
    Load,
    /// One node fails, hangs, is slow or flaps, while another compares the reported problems with the truth.
    Sick,
    /// The nodes campaign on two stores, each of which is cut off, rolled back and emptied by itself.
    Pair,
    /// The nodes publish entries in a registry, change them, and watch those of all nodes.
    Registry,
}

impl Subject {
    /// All workloads.
    pub const ALL: &'static [Self] = &[
        Self::Mutex,
        Self::Election,
        Self::Shared,
        Self::Group,
        Self::Partitions,
        Self::Work,
        Self::Workers,
        Self::Store,
        Self::Steering,
        Self::Service,
        Self::Keys,
        Self::Crashes,
        Self::Cas,
        Self::Fleet,
        Self::Trackers,
        Self::Names,
        Self::Move,
        Self::Load,
        Self::Sick,
        Self::Pair,
        Self::Registry,
    ];

    /// The events that must occur in a large batch of this workload.
    pub(super) fn counters(self) -> impl Iterator<Item = Counter> {
        let own: &[&[Counter]] = match self {
            Self::Mutex => &[Counter::OF_SESSIONS, Counter::OF_RECIPES, Counter::OF_QUEUES],
            Self::Election => {
                &[Counter::OF_SESSIONS, Counter::OF_RECIPES, &[Counter::Transferred, Counter::Vanished]]
            }
            Self::Shared => &[Counter::OF_SESSIONS, Counter::OF_RECIPES, &[Counter::Downgraded]],
            Self::Group => &[Counter::OF_SESSIONS, &[Counter::Joined, Counter::Rejoined, Counter::Resynced]],
            Self::Partitions => &[Counter::OF_PARTITIONS],
            Self::Work => &[Counter::OF_RECIPES, Counter::OF_WORK],
            Self::Workers => &[Counter::OF_WORKERS],
            Self::Store | Self::Load | Self::Sick | Self::Registry => &[],
            Self::Steering => &[Counter::OF_STEERING],
            Self::Service => &[Counter::OF_SERVICE],
            Self::Keys => &[Counter::OF_KEYS],
            Self::Crashes => &[Counter::OF_RECIPES, &[Counter::CrashReported, Counter::CrashReportedLate]],
            Self::Cas => &[Counter::OF_CAS],
            Self::Move => &[Counter::OF_MOVES],
            Self::Pair => &[Counter::OF_PAIRS],
            Self::Trackers => &[&[Counter::KeptItemRescued, Counter::KeptItemMerged]],
            Self::Names => &[&[Counter::LastAct, Counter::Revoked, Counter::ShutDown]],
            Self::Fleet => &[&[Counter::Crashed, Counter::Restarted, Counter::StallReported]],
        };
        let is_ordinary =
            ![Self::Cas, Self::Fleet, Self::Move, Self::Load, Self::Sick, Self::Pair].contains(&self);
        let common = is_ordinary.then_some(&Counter::COMMON);
        let drops = (is_ordinary && self != Self::Service).then_some(&Counter::OF_DROPS);
        common.into_iter().chain(drops).chain(own).flat_map(|counters| counters.iter().copied())
    }

    /// Whether the workload can be checked under this fault. The request checkers assume that only
    /// the nodes write.
    fn copes_with(self, fault: FaultKind) -> bool {
        let by_others = [
            FaultKind::Forget,
            FaultKind::Delete,
            FaultKind::Restart,
            FaultKind::Replace,
            FaultKind::Lose,
            FaultKind::Shorten,
        ];
        match self {
            Self::Store => !by_others.contains(&fault),
            // If the store loses the entry of a worker, others make its items ready during the
            // hold. No second claim follows, but W3 forbids it.
            Self::Work => fault != FaultKind::Lose,
            Self::Workers | Self::Steering | Self::Service | Self::Keys | Self::Trackers | Self::Names => {
                ![FaultKind::Lose, FaultKind::Delete].contains(&fault)
            }
            // This workload injects its own store faults.
            Self::Cas => {
                let of_nodes = [FaultKind::Restart, FaultKind::Replace].contains(&fault);
                of_nodes || !(by_others.contains(&fault) || fault == FaultKind::Expire)
            }
            // Its nodes restart by themselves, and its operator breaks the source.
            Self::Move => !by_others.contains(&fault) && fault != FaultKind::Expire,
            _ => true,
        }
    }

    fn program(self, scenes: &Scenes) -> Program {
        match self {
            Self::Mutex => mutex::program(),
            Self::Election => election::program(),
            Self::Shared => shared::program(),
            Self::Group => group::program(),
            Self::Partitions => partitions::program(),
            Self::Work => work::program(),
            Self::Workers => workers::program(),
            Self::Store => store::program(),
            Self::Steering => steering::program(),
            Self::Service => service::program(),
            Self::Keys => keys::program(),
            Self::Crashes => crashes::program(),
            Self::Cas => scenes.cas.program(),
            Self::Fleet => scenes.fleet.program(),
            Self::Trackers => trackers::program(),
            Self::Names => names::program(),
            Self::Move => scenes.stores.program(),
            Self::Load => scenes.load.program(),
            Self::Sick => scenes.sick.program(),
            Self::Pair => scenes.pair.program(),
            Self::Registry => registry::program(),
        }
    }

    /// The collections in which the workload keeps its entries.
    fn collections(self) -> Vec<Collection> {
        let segments: &[&[&str]] = match self {
            Self::Mutex => &[&["lock", "deploy"]],
            Self::Election => &[&["election", "timers", "candidates"], &["election", "timers", "record"]],
            Self::Shared => &[&["lock", "config"], &["lock", "jobs"]],
            Self::Group => &[&["group", group::NAME, "members"], &["group", group::NAME, "ids", "n0"]],
            Self::Partitions => &[
                steps::MEMBERS,
                steps::NAME_OF_ONE,
                steps::CANDIDATES,
                steps::LEADER,
                steps::PLAN,
                steps::ASSIGNED,
                steps::ACKS,
            ],
            Self::Work => {
                &[items::ITEMS, items::WORKERS, items::DONE, items::DEAD, items::TALLIES, slots::SLOTS]
            }
            Self::Workers
            | Self::Service
            | Self::Keys
            | Self::Cas
            | Self::Fleet
            | Self::Trackers
            | Self::Names
            | Self::Move
            | Self::Sick
            | Self::Pair => &[],
            Self::Store => &[store::OWNED],
            Self::Registry => &[registry::PAGES],
            Self::Load => {
                &[&["lock", load::NAME], &["lock", load::NAME, "record"], &["election", load::NAME, "record"]]
            }
            Self::Steering => steering::COLLECTIONS,
            Self::Crashes => {
                return [Self::Mutex, Self::Election].into_iter().flat_map(Self::collections).collect();
            }
        };
        segments.iter().filter_map(|segments| Collection::parse(segments).ok()).collect()
    }

    /// The name of the workload on the command line.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Mutex => "mutex",
            Self::Election => "election",
            Self::Shared => "shared",
            Self::Group => "group",
            Self::Partitions => "partitions",
            Self::Work => "work",
            Self::Workers => "workers",
            Self::Store => "store",
            Self::Steering => "steering",
            Self::Service => "service",
            Self::Keys => "keys",
            Self::Crashes => "crashes",
            Self::Cas => "cas",
            Self::Fleet => "fleet",
            Self::Trackers => "trackers",
            Self::Names => "names",
            Self::Move => "move",
            Self::Load => "load",
            Self::Sick => "sick",
            Self::Pair => "pair",
            Self::Registry => "registry",
        }
    }
}

/// The state of those workloads that direct their own runs.
struct Scenes {
    cas: Arc<cas::Scene>,
    fleet: Arc<fleet::Fleet>,
    stores: Arc<moving::Stores>,
    load: Arc<load::Load>,
    sick: Arc<sick::Sick>,
    pair: Arc<pair::Pair>,
}

impl Scenes {
    fn new(seed: u64) -> Self {
        Self {
            cas: cas::Scene::new(cas::Trouble::of(seed)),
            fleet: fleet::Fleet::new(seed),
            stores: Arc::default(),
            load: load::Load::new(seed),
            sick: sick::Sick::new(seed),
            pair: Arc::default(),
        }
    }
}

/// The options of a run, besides its seed.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Settings {
    /// How many nodes take part.
    pub nodes: usize,
    /// How long both phases take, in virtual time.
    pub span: Duration,
    /// A planted defect.
    pub defect: Option<Defect>,
}

impl Default for Settings {
    fn default() -> Self {
        Self { nodes: 5, span: Duration::from_secs(60), defect: None }
    }
}

/// The result of a run.
#[derive(Debug)]
#[non_exhaustive]
pub struct Report {
    /// The seed.
    pub seed: u64,
    /// A digest of everything that happened.
    pub trace: u64,
    /// How often each counted event happened.
    pub counters: Arc<Counters>,
    /// The history of the run.
    pub history: History,
    /// The violations. The run passed if this is empty.
    pub violations: Vec<String>,
    /// How many times a task was polled.
    pub polls: u64,
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "seed {} trace {:016x} polls {}", self.seed, self.trace, self.polls)?;
        self.violations.iter().try_for_each(|violation| writeln!(f, "  {violation}"))
    }
}

/// The id of a violation that a state machine's own assertion reports.
pub(super) const ASSERTION: &str = "A1";

/// Draws the plan of `seed`, and fits it to the workload.
fn plan(subject: Subject, seed: u64, settings: Settings) -> Plan {
    let mut plan = Plan::draw(&mut Random::new(seed), settings.nodes, settings.span);
    plan.faults.retain(|(fault, _)| subject.copes_with(*fault));
    match subject {
        Subject::Partitions => {
            // P5 counts the moves after a join or a leave only if nothing else happens.
            plan = plan.without_faults_if_chosen();
            // These seeds include none that the tests keep for another defect.
            plan.deletes_partitions = seed.is_multiple_of(13);
        }
        // A rate limit tolerates clocks that run 0.1 % fast. The modulo keeps the lowest three
        // bits, from which other options are derived.
        Subject::Workers => plan.clock_rate %= 1_000,
        Subject::Crashes => plan = plan.with_crash_detection(seed.is_multiple_of(5)),
        Subject::Election => plan.cuts_leader_data = !plan.uses_old_primary && seed.is_multiple_of(2),
        Subject::Cas => cas::Trouble::of(seed).shape(&mut plan),
        Subject::Fleet => fleet::Trouble::shape(seed, &mut plan),
        Subject::Trackers => trackers::shape(seed, &mut plan),
        Subject::Names => names::shape(&mut plan),
        Subject::Move => moving::shape(&mut plan),
        Subject::Load => load::Load::new(seed).shape(&mut plan),
        Subject::Sick => sick::Sick::new(seed).shape(&mut plan),
        Subject::Pair => pair::shape(&mut plan),
        Subject::Registry => plan = plan.without_faults_if_chosen(),
        _ => {}
    }
    // These seeds include none that the tests keep for a defect.
    plan.has_tiny_transactions |=
        seed % 8 == 2 && ![Subject::Store, Subject::Cas, Subject::Fleet].contains(&subject);
    if let Some(focus) = Focus::of(subject, seed) {
        focus.shape(&mut plan);
    }
    plan
}

/// Runs `seed`.
#[must_use]
pub fn run(subject: Subject, seed: u64, settings: Settings) -> Report {
    let plan = plan(subject, seed, settings);
    let scenes = Scenes::new(seed);
    let _planted = Planted::new(settings.defect);
    ha_core::defects::begin_run();
    let cluster = Cluster::new(seed, plan, settings.defect, subject.program(&scenes), subject.collections());
    if subject == Subject::Store {
        cluster.write_log();
    }
    if subject == Subject::Partitions {
        cluster.watch_steps();
    }
    if subject == Subject::Work {
        cluster.watch_items();
    }
    match subject {
        Subject::Service => service::with_bad_observers(|| cluster.run()),
        Subject::Cas => scenes.cas.run(&cluster),
        Subject::Fleet => scenes.fleet.run(&cluster),
        Subject::Move => scenes.stores.run(&cluster, seed),
        Subject::Load => scenes.load.run(&cluster),
        Subject::Sick => scenes.sick.run(&cluster),
        Subject::Pair => scenes.pair.run(&cluster),
        _ => cluster.run(),
    }
    if subject == Subject::Work {
        cluster.check_numbers();
    }
    // In these workloads, members, workers and publishers keep their entries until the end.
    if ![Subject::Group, Subject::Partitions, Subject::Work, Subject::Registry].contains(&subject) {
        find_leftovers(&cluster, subject);
    }
    let (history, mut violations) = cluster.recorder.finish();
    violations.extend(super::judge::judge(&history, &cluster.plan));
    violations.extend(cluster.server.oversized.get().map(|error| format!("Z4: a recipe {error}")));
    let unmovable = cluster.server.unmovable.get().filter(|_| subject != Subject::Store);
    violations.extend(unmovable.map(|key| format!("U7: a move does not know {key}; add it to its layout")));
    if let Some(statement) = ha_core::defects::end_run() {
        violations.push(format!("{ASSERTION}: a state machine has broken its invariant: {statement}"));
    }
    let (trace, polls) = (cluster.world.trace(), cluster.world.polls());
    let counters = Arc::clone(&cluster.counters);
    // This drops all callers, which can violate an invariant under a planted defect. Do not panic.
    ha_core::defects::begin_run();
    cluster.world.end();
    let late = ha_core::defects::end_run();
    violations
        .extend(late.map(|statement| format!("{ASSERTION}: the end has broken an invariant: {statement}")));
    Report { seed, trace, counters, history, violations, polls }
}

/// Reports the entries that sessions still own after all callers have finished.
fn find_leftovers(cluster: &Cluster, subject: Subject) {
    for collection in &cluster.collections {
        for entry in cluster.server.memory().entries(NAMESPACE, collection) {
            let Some(owner) = entry.owner() else { continue };
            if subject == Subject::Store || collection.segments()[0].as_str() == "_ha" {
                let what = format!(
                    "leftover: {} of {owner} is still in the store after all callers have finished",
                    entry.key()
                );
                cluster.recorder.violation(what);
                continue;
            }
            let key = Key::new(collection.to_string(), entry.key().name().to_string());
            cluster.recorder.leftover(key, Some(owner.to_string()));
        }
    }
}
