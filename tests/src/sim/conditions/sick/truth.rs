//! What really runs and waits, as the nodes report it in true time.

use super::{EQUALS_ARE_NOT_THROTTLED, RESTARTS_WEAR_NOTHING, SICK_NODES_GET_LITTLE, WORK_GOES_ON};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use ha_core::Grant;

use super::WORKERS;
use super::scene::{Hang, Recipe, Scene, Sickness};
use crate::sim::world::cluster::{Cluster, Process};

/// A poll is in time until this long after it is due.
const IN_TIME: Duration = Duration::from_millis(400);

pub(super) struct Truth {
    scene: Scene,
    /// The work that should get done: items, partitions, or the turn at a lock.
    wanted: BTreeMap<String, Wanted>,
    /// The latest grant of each partition, and of the leader or holder.
    runs: BTreeMap<String, Run>,
    /// The work that should have ended.
    hung: BTreeMap<String, Hung>,
    /// When each node has begun an attempt, or was seen to have a partition.
    work: Vec<(Duration, usize)>,
    /// How many polls were in time, and how many were not.
    polls: (usize, usize),
    /// How often failing work has made the sick node exit.
    exits: usize,
    violations: BTreeSet<String>,
}

struct Wanted {
    /// Since when it could run. That may be in the future.
    since: Duration,
    /// The last time at which safety or a rule of the user kept it from running.
    excused_at: Duration,
}

#[derive(Clone)]
pub(super) struct Run {
    pub(super) process: Process,
    pub(super) grant: Grant,
    /// Whether it does the work.
    pub(super) is_useful: bool,
}

pub(super) struct Hung {
    pub(super) grant: Grant,
    /// Whether no other node may run it.
    pub(super) is_pinned: bool,
}

/// Work that waits.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Waiting {
    pub(super) name: String,
    since: Duration,
    /// Whether the sick node has it.
    pub(super) is_on_sick_node: bool,
}

impl Truth {
    pub(super) fn new(scene: Scene) -> Self {
        Self {
            scene,
            wanted: BTreeMap::new(),
            runs: BTreeMap::new(),
            hung: BTreeMap::new(),
            work: Vec::new(),
            polls: (0, 0),
            exits: 0,
            violations: BTreeSet::new(),
        }
    }

    /// Keeps the first violation of each invariant.
    pub(super) fn violation(&mut self, text: String) {
        let id = text.split(':').next().unwrap_or_default();
        let holds = !self.scene.has_faults() || id.starts_with(RESTARTS_WEAR_NOTHING.id);
        if holds && !self.violations.iter().any(|other| other.starts_with(id)) {
            self.violations.insert(text);
        }
    }

    pub(super) fn has_violation(&self) -> bool {
        !self.violations.is_empty()
    }

    // What the nodes report -----------------------------------------------------------------------

    /// `name` could run from this time on.
    pub(super) fn want(&mut self, name: &str, since: Duration) {
        self.wanted.insert(name.to_owned(), Wanted { since, excused_at: Duration::ZERO });
    }

    pub(super) fn unwant(&mut self, name: &str) {
        self.wanted.remove(name);
    }

    pub(super) fn is_wanted(&self, name: &str) -> bool {
        self.wanted.contains_key(name)
    }

    pub(super) fn wanted(&self) -> usize {
        self.wanted.len()
    }

    pub(super) fn attempted(&mut self, process: &Process, now: Duration) {
        self.work.push((now, process.index));
    }

    pub(super) fn exited(&mut self) {
        self.exits += 1;
    }

    /// `name` was polled, and is due again at `next`.
    pub(super) fn polled(&mut self, name: &str, now: Duration, next: Duration) {
        let is_late = self.wanted.get(name).is_some_and(|wanted| now > wanted.since + IN_TIME);
        *(if is_late { &mut self.polls.1 } else { &mut self.polls.0 }) += 1;
        self.want(name, next);
    }

    pub(super) fn start(&mut self, cluster: &Cluster, name: &str, run: Run) {
        if is_valid(cluster, &run) {
            self.runs.insert(name.to_owned(), run);
        }
    }

    pub(super) fn set_useful(&mut self, name: &str, grant: &Grant, is_useful: bool) {
        if let Some(run) = self.runs.get_mut(name).filter(|run| run.grant.token() == grant.token()) {
            run.is_useful = is_useful;
        }
    }

    pub(super) fn hang(&mut self, name: &str, hung: Hung) {
        self.set_useful(name, &hung.grant, false);
        self.hung.insert(name.to_owned(), hung);
    }

    pub(super) fn end_hanging(&mut self, name: &str) {
        self.hung.remove(name);
    }

    /// The valid grants.
    pub(super) fn grants(&self, cluster: &Cluster) -> BTreeMap<String, Grant> {
        let valid = self.runs.iter().filter(|(_, run)| is_valid(cluster, run));
        valid.map(|(name, run)| (name.clone(), run.grant.clone())).collect()
    }

    // Judgements ----------------------------------------------------------------------------------

    pub(super) fn sample(&mut self, cluster: &Cluster, now: Duration) {
        let counts_grants =
            matches!(self.scene.recipe, Recipe::Names | Recipe::Numbers) && now.subsec_nanos() == 0;
        let mut longest = (Duration::ZERO, None);
        for (name, wanted) in &mut self.wanted {
            if let Some(run) = self.runs.get(name).filter(|run| is_valid(cluster, run)) {
                if run.is_useful {
                    wanted.since = now;
                }
                if counts_grants {
                    self.work.push((now, run.process.index));
                }
            }
            if self.hung.get(name).is_some_and(|hung| hung.is_pinned || hung.grant.is_valid()) {
                wanted.excused_at = now;
            }
            longest = longest.max((now.saturating_sub(wanted.since.max(wanted.excused_at)), Some(name)));
        }
        if let (waited, Some(name)) = longest
            && self.scene.patience().is_some_and(|patience| waited > patience)
        {
            let text = format!("{WORK_GOES_ON}: {name} has waited for {waited:?}, at {now:?}");
            self.violation(text);
        }
    }

    /// The work that has waited since this time or longer.
    pub(super) fn waiting_since(&self, time: Duration) -> Vec<Waiting> {
        let waiting = |(name, wanted): (&String, &Wanted)| {
            let is_failing =
                self.runs.get(name).is_some_and(|it| it.process.index == 0 && it.grant.is_valid());
            let is_hung = self.hung.get(name).is_some_and(|hung| hung.is_pinned || hung.grant.is_valid());
            Waiting { name: name.clone(), since: wanted.since, is_on_sick_node: is_failing || is_hung }
        };
        self.wanted.iter().filter(|(_, wanted)| wanted.since <= time).map(waiting).collect()
    }

    /// Returns the violations. A run ends at the first, so its shares would say nothing.
    pub(super) fn finish(&mut self) -> BTreeSet<String> {
        if !self.has_violation() {
            self.judge_shares();
        }
        std::mem::take(&mut self.violations)
    }

    fn judge_shares(&mut self) {
        let scene = self.scene;
        let while_sick = self.work_in(Scene::NOTICED_AT..scene.recovers_at());
        let all: usize = while_sick.iter().sum();
        let afterwards = self.work_in(scene.is_well_at()..scene.ends_at());
        let is_shared = afterwards[0] * 8 >= afterwards.iter().sum();
        if let Some(most) = scene.share_max()
            && (while_sick[0] == 0 || while_sick[0] * 100 > all * most || !is_shared)
        {
            self.violation(format!(
                "{SICK_NODES_GET_LITTLE}: the nodes get {while_sick:?} of the work, and then {afterwards:?}"
            ));
        }
        // Three exits hold it back, and a trial causes another.
        if scene.sickness == Sickness::Exits && (!(4..=5).contains(&self.exits) || !is_shared) {
            let exits = self.exits;
            self.violation(format!(
                "{SICK_NODES_GET_LITTLE}: the node exits {exits} times, and then the nodes get {afterwards:?}"
            ));
        }
        if scene.sickness == Sickness::Hangs(Hang::Evicted) && while_sick[0] < 30 {
            self.violation(format!(
                "{SICK_NODES_GET_LITTLE}: the evicted node stays out; the nodes get {while_sick:?} of the work"
            ));
        }
        let span = (scene.recovers_at() - Scene::NOTICED_AT).as_secs();
        // The tracker whose clock is ahead wins each race for a retry.
        let leaves_one_out = while_sick.contains(&0) && scene.recipe != Recipe::Trackers;
        if let Some(least) = scene.recipe.least_work()
            && scene.sickness == Sickness::AllFail
            && (all as u64 * 10 < least * span || leaves_one_out)
        {
            self.violation(format!(
                "{EQUALS_ARE_NOT_THROTTLED}: the nodes get only {while_sick:?} of the work"
            ));
        }
        let (in_time, late) = self.polls;
        if scene.sickness == Sickness::Fails && late * 20 > in_time + late {
            self.violation(format!("{WORK_GOES_ON}: {late} polls are late, and {in_time} in time"));
        }
    }

    fn work_in(&self, span: Range<Duration>) -> [usize; WORKERS] {
        std::array::from_fn(|node| {
            self.work.iter().filter(|(at, by)| span.contains(at) && *by == node).count()
        })
    }
}

fn is_valid(cluster: &Cluster, run: &Run) -> bool {
    run.grant.is_valid() && !cluster.has_crashed(&run.process)
}
