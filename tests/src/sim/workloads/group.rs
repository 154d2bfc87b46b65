//! Every node joins a group, updates its profile, leaves, joins again, and watches the members.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ha_core::group::{Change, Group, Member, Membership, Profile};
use ha_core::{Coordinator, Error, ErrorKind};

use crate::history::{Event, Shown};
use crate::sim::cancel::{Cancel, run_or_drop};
use crate::sim::counters::Counter;
use crate::sim::focus::Focus;
use crate::sim::node::{BRIEFLY, Node};
use crate::sim::options::Options;
use crate::sim::plan::Plan;
use crate::sim::rules::rules;
use crate::sim::workload::{Collections, Workload};
use crate::sim::world::cluster::nanos;

rules! {
    /// Only a member of the view leaves it (G126).
    M8 CHANGES_FIT_THE_VIEW: Always,
    /// A membership that was given up does not block a new join (R4).
    M9 JOINS_START_OVER: Always,
}

const NAME: &str = "crew";
/// How often a member checks whether its incarnation has changed.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

struct Groups;

pub(crate) fn new(_: &Options) -> Arc<dyn Workload> {
    Arc::new(Groups)
}

#[async_trait]
impl Workload for Groups {
    fn shape(&self, plan: &mut Plan) {
        Focus::draw("focus of the group", &[Focus::OverlappingUpdates], plan);
    }

    fn collections(&self) -> Collections {
        &[&["group", NAME, "members"], &["group", NAME, "ids", "n0"]]
    }

    async fn serve(self: Arc<Self>, node: Node, coordinator: Coordinator) -> Result<(), Error> {
        let node = node.with(coordinator.group(NAME)?);
        node.spawn(node.clone().follow_changes());
        node.spawn(node.clone().follow_views());
        let mut presence = Presence { node, version: 0, incarnation: None };
        loop {
            presence.stay().await;
        }
    }
}

impl Node<Group> {
    fn record(&self, event: Event) {
        self.recorder.event(&self.process, event);
    }

    /// Builds a view from the stream of changes, and records it after each change.
    async fn follow_changes(self) {
        let watcher = self.recorder.number();
        let mut changes = self.own.changes();
        let mut members: BTreeMap<String, Shown> = BTreeMap::new();
        let mut number = 0;
        while let Some(change) = changes.next().await {
            let whole = matches!(change, Change::Resynced(_));
            number += 1;
            match change {
                Change::Joined(member) | Change::Updated(member) | Change::Restarted { member, .. } => {
                    members.insert(member.node.clone(), shown(&member));
                }
                Change::Left(member) if members.remove(&member.node).is_some() => {}
                Change::Resynced(view) => {
                    self.count_if(number > 1, Counter::Resynced);
                    number = view.number();
                    members = view.members().map(|member| (member.node.clone(), shown(member))).collect();
                }
                other => self.violation(format_args!("{CHANGES_FIT_THE_VIEW}: {other:?} does not")),
            }
            self.viewed(watcher, number, whole, members.values().cloned().collect());
        }
    }

    /// Records each newer view in full. Some waits are cancelled and started again.
    async fn follow_views(self) {
        let watcher = self.recorder.number();
        let mut last = 0;
        loop {
            let cancel = self.world.draw(|random| Cancel::draw(random, 300, Duration::from_secs(2)));
            match run_or_drop(&self, cancel, self.own.wait_until(move |view| view.number() > last)).await {
                None => {}
                Some(Err(_closed)) => return,
                Some(Ok(view)) => {
                    last = view.number();
                    self.viewed(watcher, last, true, view.members().map(shown).collect());
                }
            }
        }
    }

    fn viewed(&self, watcher: u64, number: u64, whole: bool, members: Vec<Shown>) {
        members.iter().for_each(|shown| self.world.note(shown.incarnation ^ shown.version << 32));
        self.record(Event::Viewed { watcher, group: NAME.into(), number, whole, members });
    }
}

/// Converts a member for the history. Its state holds its process and the version of its profile.
fn shown(member: &Member) -> Shown {
    let (process, version) = member.state.split_once(':').unwrap_or_default();
    let number = |text: &str| text.parse().unwrap_or(u64::MAX);
    Shown::new(&member.node, number(process), member.incarnation.as_u64(), number(version))
}

/// A process that comes and goes, and records each new incarnation of itself.
struct Presence {
    node: Node<Group>,
    version: u64,
    incarnation: Option<u64>,
}

impl Presence {
    fn next_state(&mut self) -> String {
        self.version += 1;
        format!("{}:{}", self.node.process.incarnation, self.version)
    }

    /// Joins once, stays for a while, and leaves.
    async fn stay(&mut self) {
        let node = self.node.clone();
        // Members stay at the end of the run, so that the views can be compared. Some stay from
        // much earlier.
        let forever = !node.goes_on_after(800).await || node.chance(100);
        let cancel = if forever { Cancel::Never } else { node.draw_cancel(Duration::from_secs(4)) };
        node.record(Event::Joining { group: NAME.into() });
        let joined = run_or_drop(&node, cancel, node.own.join(Profile::new().state(self.next_state()))).await;
        let Some(Ok(membership)) = joined else {
            if let Some(Err(error)) = joined {
                node.require(
                    error.kind() != ErrorKind::InvalidInput,
                    format_args!("{JOINS_START_OVER}: {error}"),
                );
            }
            return node.record(Event::Leaving { group: NAME.into() });
        };
        node.counters.add(Counter::Joined);
        self.incarnation = None;
        self.notice(&membership);
        for _ in 0..node.below(11) {
            // Several updates in a row, some of which are cancelled.
            for _ in 0..=node.below(3) {
                self.update(&membership).await;
            }
            self.spend(&membership, node.pause()).await;
        }
        if forever {
            // It stops updating, so that watchers must see its last version.
            self.spend(&membership, Duration::MAX).await;
        }
        node.record(Event::Leaving { group: NAME.into() });
        if node.chance(700) && node.maybe_drop(BRIEFLY, membership.leave()).await.is_some() {
            node.record(Event::Left { group: NAME.into() });
        }
    }

    fn notice(&mut self, membership: &Membership) {
        let Some(incarnation) = membership.incarnation().map(|token| token.as_u64()) else { return };
        let known = self.incarnation.replace(incarnation);
        if known != Some(incarnation) {
            self.node.count_if(known.is_some(), Counter::Rejoined);
            self.node.record(Event::Joined { group: NAME.into(), incarnation });
        }
    }

    async fn spend(&mut self, membership: &Membership, span: Duration) {
        let end = self.node.world.now() + nanos(span);
        while self.node.world.now() < end {
            self.node.sleep(POLL_INTERVAL).await;
            self.notice(membership);
        }
    }

    /// Updates the profile. The update takes effect even if the call is cancelled.
    async fn update(&mut self, membership: &Membership) {
        let state = self.next_state();
        if let Some(Ok(())) =
            self.node.maybe_drop(Duration::from_millis(500), membership.set_state(&state)).await
        {
            self.node.record(Event::Updated { group: NAME.into(), version: self.version });
        }
        self.notice(membership);
    }
}
