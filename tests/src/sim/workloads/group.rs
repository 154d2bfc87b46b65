//! The group workload: every node joins, updates its profile, leaves, joins again, and watches the
//! members.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use ha_core::ErrorKind;
use ha_core::group::{Change, Group, Member, Membership, Profile};

use super::cancel::{Cancel, run_or_drop};
use crate::history::{Event, Shown};
use crate::sim::counters::Counter;
use crate::sim::recorder::events;
use crate::sim::world::cluster::{Cluster, Process, Program, nanos};

/// The name of the group.
pub(crate) const NAME: &str = "fleet";
/// How often a member checks whether its incarnation has changed.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The program of every node.
#[must_use]
pub(crate) fn program() -> Program {
    Arc::new(|cluster, process| Box::pin(run(cluster, process)))
}

async fn run(cluster: Arc<Cluster>, process: Process) {
    let start = cluster.recorder.start();
    let coordinator = cluster.connect(&process).await;
    let group = match coordinator.group(NAME) {
        Ok(group) => group,
        Err(error) => {
            cluster.recorder.violation(error.to_string());
            return;
        }
    };
    events::follow(&cluster, &process, coordinator.events());
    cluster.spawn(&process, follow_changes(Arc::clone(&cluster), process.clone(), group.clone()));
    cluster.spawn(&process, follow_views(Arc::clone(&cluster), process.clone(), group.clone()));
    let mut version = 0;
    loop {
        // Members stay at the end of the run, so that the views can be compared. Some stay from
        // much earlier.
        let forever = !cluster.goes_on(start) || cluster.world.draw(|random| random.chance(100));
        stay(&cluster, &process, &group, &mut version, forever).await;
    }
}

/// Builds a view from the stream of changes, and records it after each change.
async fn follow_changes(cluster: Arc<Cluster>, process: Process, group: Group) {
    let watcher = cluster.recorder.observer();
    let mut changes = group.changes();
    let mut members: BTreeMap<String, Shown> = BTreeMap::new();
    let mut number = 0;
    while let Some(change) = changes.next().await {
        let whole = matches!(change, Change::Resynced(_));
        number += 1;
        match change {
            Change::Joined(member) | Change::Updated(member) | Change::Restarted { member, .. } => {
                members.insert(member.node.clone(), shown(&member));
            }
            Change::Left(member) => {
                if members.remove(&member.node).is_none() {
                    cluster
                        .recorder
                        .violation(format!("{} left the group, but was not in the view", member.node));
                }
            }
            Change::Resynced(view) => {
                if number > 1 {
                    cluster.counters.add(Counter::Resynced);
                }
                number = view.number();
                members = view.members().map(|member| (member.node.clone(), shown(member))).collect();
            }
            other => cluster.recorder.violation(format!("an unknown change: {other:?}")),
        }
        viewed(&cluster, &process, watcher, number, whole, members.values().cloned().collect());
    }
}

/// Records each newer view in full. Some waits are cancelled and started again.
async fn follow_views(cluster: Arc<Cluster>, process: Process, group: Group) {
    let watcher = cluster.recorder.observer();
    let mut last = 0;
    loop {
        let cancel = cluster.world.draw(|random| Cancel::draw(random, 300, Duration::from_secs(2)));
        match run_or_drop(&cluster, cancel, group.wait_until(move |view| view.number() > last)).await {
            None => {}
            Some(Err(_closed)) => return,
            Some(Ok(view)) => {
                last = view.number();
                viewed(&cluster, &process, watcher, last, true, view.members().map(shown).collect());
            }
        }
    }
}

fn viewed(cluster: &Cluster, process: &Process, watcher: u64, number: u64, whole: bool, members: Vec<Shown>) {
    for shown in &members {
        cluster.world.note(shown.incarnation ^ shown.version << 32);
    }
    cluster.recorder.event(process, Event::Viewed { watcher, group: NAME.into(), number, whole, members });
}

/// Converts a member for the history. Its state holds its process and the version of its profile.
fn shown(member: &Member) -> Shown {
    let (process, version) = member.state.split_once(':').unwrap_or_default();
    let number = |text: &str| text.parse().unwrap_or(u64::MAX);
    Shown::new(&member.node, number(process), member.incarnation.as_u64(), number(version))
}

fn state(process: &Process, version: u64) -> String {
    format!("{}:{version}", process.incarnation)
}

/// Joins once, stays for a while, and leaves. With `forever`, the member never leaves.
async fn stay(cluster: &Arc<Cluster>, process: &Process, group: &Group, version: &mut u64, forever: bool) {
    let group_name = || NAME.to_owned();
    let (think, cancel, updates) = cluster.world.draw(|random| {
        let per_mille = if forever { 0 } else { cluster.plan.drop_calls };
        let longest = Duration::from_secs(4);
        (random.between(1, 800), Cancel::draw(random, per_mille, longest), random.between(0, 10))
    });
    cluster.world.sleep(Duration::from_millis(think)).await;
    *version += 1;
    cluster.recorder.event(process, Event::Joining { group: group_name() });
    let profile = Profile::new().state(state(process, *version));
    let joined = run_or_drop(cluster, cancel, group.join(profile)).await;
    let Some(Ok(membership)) = joined else {
        if let Some(Err(error)) = joined {
            cluster.counters.add(Counter::Failed);
            if error.kind() == ErrorKind::InvalidInput {
                cluster
                    .recorder
                    .violation(format!("a membership that was given up blocks a new join: {error}"));
            }
        }
        cluster.recorder.event(process, Event::Leaving { group: group_name() });
        return;
    };
    cluster.counters.add(Counter::Joined);
    let mut member = Present { cluster, process, membership, known: None };
    member.notice();
    let acts = if forever { u64::MAX } else { updates };
    for act in 0..acts {
        // A permanent member stops updating at some point, so that watchers must see its last
        // version.
        if !forever || act < updates {
            // Several updates in a row, some of which are cancelled.
            for _ in 0..cluster.world.draw(|random| random.between(1, 3)) {
                member.update(version).await;
            }
        }
        member.spend(cluster.pause()).await;
    }
    member.leave().await;
}

/// A member that records each new incarnation of itself.
struct Present<'a> {
    cluster: &'a Arc<Cluster>,
    process: &'a Process,
    membership: Membership,
    known: Option<u64>,
}

impl Present<'_> {
    fn notice(&mut self) {
        let Some(incarnation) = self.membership.incarnation().map(|token| token.as_u64()) else { return };
        if let Some(known) = self.known.replace(incarnation) {
            if known == incarnation {
                return;
            }
            self.cluster.counters.add(Counter::Rejoined);
        }
        self.cluster.recorder.event(self.process, Event::Joined { group: NAME.into(), incarnation });
    }

    async fn spend(&mut self, span: Duration) {
        let end = self.cluster.world.now() + nanos(span);
        while self.cluster.world.now() < end {
            self.cluster.world.sleep(POLL_INTERVAL).await;
            self.notice();
        }
    }

    /// Updates the profile. The update takes effect even if the call is cancelled.
    async fn update(&mut self, version: &mut u64) {
        *version += 1;
        let cancel = self
            .cluster
            .world
            .draw(|random| Cancel::draw(random, self.cluster.plan.drop_calls, Duration::from_millis(500)));
        let state = state(self.process, *version);
        if let Some(Ok(())) = run_or_drop(self.cluster, cancel, self.membership.set_state(&state)).await {
            self.cluster
                .recorder
                .event(self.process, Event::Updated { group: NAME.into(), version: *version });
        }
        self.notice();
    }

    async fn leave(self) {
        let (polite, cancel) = self.cluster.world.draw(|random| {
            (
                random.chance(700),
                Cancel::draw(random, self.cluster.plan.drop_calls, Duration::from_millis(50)),
            )
        });
        self.cluster.recorder.event(self.process, Event::Leaving { group: NAME.into() });
        if polite && run_or_drop(self.cluster, cancel, self.membership.leave()).await.is_some() {
            self.cluster.recorder.event(self.process, Event::Left { group: NAME.into() });
        }
    }
}
