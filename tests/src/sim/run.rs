//! Runs one seed, and reports its violations.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use ha_core::defects::{begin_run, end_run, set_judge};

use super::counters::Counters;
use super::defects::{Defect, Planted};
use super::options::Options;
use super::plan::Plan;
use super::presets::Subject;
use super::rules::{ASSERTIONS_HOLD, ENTRIES_CAN_MOVE, Rule, TRANSACTIONS_FIT};
use super::world::cluster::{Cluster, nanos};
use super::world::node::WALL_CLOCKS;
use crate::history::History;
use crate::invariants::{self, Bounds};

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
    /// One of [`Subject::CONDITIONS`], under which the workload runs.
    pub condition: Option<Subject>,
}

impl Default for Settings {
    fn default() -> Self {
        Self { nodes: 5, span: Duration::from_secs(60), defect: None, condition: None }
    }
}

/// The result of a run.
#[derive(Debug)]
#[non_exhaustive]
pub struct Report {
    /// The seed.
    pub seed: u64,
    /// The options by name. A flag is 0 or 1, and a choice is its position.
    pub options: BTreeMap<&'static str, u64>,
    /// A digest of everything that happened.
    pub trace: u64,
    /// How often each counted event happened.
    pub counters: Arc<Counters>,
    /// The recipes that have granted anything, such as `lock` or `claim`.
    pub recipes: BTreeSet<&'static str>,
    /// The history of the run.
    pub history: History,
    /// The first violation of each rule that is broken. The run passed if this is empty.
    pub violations: Vec<String>,
    /// How many times a task was polled.
    pub polls: u64,
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "seed {} trace {:016x} polls {}", self.seed, self.trace, self.polls)?;
        writeln!(f, "  options {:?}", self.options)?;
        self.violations.iter().try_for_each(|violation| writeln!(f, "  {violation}"))
    }
}

/// Runs `seed`.
#[must_use]
pub fn run(subject: Subject, seed: u64, settings: Settings) -> Report {
    let preset = subject.preset();
    let options = Options::new(seed, preset.fixed);
    let condition = settings.condition.map(|condition| &condition.preset().workloads[0]);
    let workloads = Vec::from_iter(condition.into_iter().chain(preset.workloads).map(|make| make(&options)));
    let mut plan = Plan::draw(options, settings.nodes, settings.span);
    plan.has_guests = workloads.len() > 1;
    workloads.iter().rev().for_each(|workload| workload.shape(&mut plan));

    let _planted = Planted::new(settings.defect);
    let cluster = Cluster::new(seed, plan, settings.defect, workloads.clone());
    let judged = Arc::clone(&cluster);
    set_judge(Some(Box::new(move |kind, grant| {
        judged.judge(kind, grant.downcast_ref().expect("it is a grant"))
    })));
    begin_run();
    workloads.iter().for_each(|workload| Arc::clone(workload).begin(&cluster));
    Arc::clone(&workloads[0]).direct(&cluster);
    workloads.iter().for_each(|workload| Arc::clone(workload).finish(&cluster));
    set_judge(None);

    let (history, mut violations) = cluster.recorder.finish();
    violations.extend(check_history(&history, &cluster.plan));
    let server = &cluster.server;
    // The contract forbids a store to declare tiny values, so only the condition's own recipes fit them.
    if !(cluster.plan.declares_tiny_values && cluster.has_guests()) {
        let oversized = server.oversized.get();
        violations.extend(oversized.map(|error| format!("{TRANSACTIONS_FIT}: a recipe {error}")));
    }
    let unmovable = server.unmovable.get().filter(|_| cluster.plan.uses_recipes);
    violations.extend(unmovable.map(|key| format!("{ENTRIES_CAN_MOVE}: add {key} to the rules of moves")));
    violations.extend(end_run().map(|statement| format!("{ASSERTIONS_HOLD}: {statement}")));
    let report = Report {
        seed,
        options: cluster.plan.options.values(),
        trace: cluster.world.trace(),
        counters: Arc::clone(&cluster.counters),
        recipes: cluster.grants.recipes(),
        history,
        violations: Vec::new(),
        polls: cluster.world.polls(),
    };
    let scope = cluster.scope();

    // This drops all callers, which can break an assertion under a planted defect.
    begin_run();
    cluster.dissolve();
    drop(workloads);
    violations.extend(end_run().map(|statement| format!("{ASSERTIONS_HOLD}: {statement}, at the end")));
    let mut broken = BTreeSet::new();
    violations.retain(|text| {
        // A rule that is not listed has no scope, even if it has taken the id of another.
        let listed = Rule::all().find(|rule| text.starts_with(&format!("{rule}:")));
        listed.is_none_or(|rule| rule.scope >= scope && broken.insert(rule.id))
    });
    Report { violations, ..report }
}

fn check_history(history: &History, plan: &Plan) -> Vec<String> {
    let mut bounds = Bounds::new(plan.ttl);
    // A waiter may have to wait for all callers of all nodes, and each of them may need a hold and
    // a new session.
    bounds.recovery = bounds.recovery.saturating_mul(2);
    bounds.retention = nanos(plan.retention);
    bounds.wall_clocks = nanos(WALL_CLOCKS);
    // Few histories need more than a thousandth of these steps. An inconclusive search would fail
    // the run without proving anything.
    bounds.search_steps = 100_000_000;
    let violations = invariants::check_all(history, &bounds).err().unwrap_or_default();
    let with_name = |text: String| match Rule::of(&text) {
        Some(rule) => text.replacen(rule.id, &rule.to_string(), 1),
        None => text,
    };
    violations.iter().map(ToString::to_string).map(with_name).collect()
}
