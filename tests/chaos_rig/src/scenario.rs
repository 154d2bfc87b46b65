//! The scenario of a run: which faults the rig injects, and in which order.

use std::collections::BTreeSet;
use std::time::Duration;

use ha_core::Coordinator;
use ha_core::election::{LeaderObserver, Observation};
use ha_core::group::{Change, Group, View};

use super::boxes::{Boxes, Host};
use super::failure::Failure;
use super::records::TIMERS;
use super::site::{BOXES, CONSOLE, Site};
use super::timeline::{Event, Fault, Timeline};

/// How often the scenario checks a condition that it waits for.
const POLL_INTERVAL: Duration = Duration::from_millis(1);
/// How much longer than a ttl the scenario waits for anything. The verification has stricter
/// bounds, but it allows for stalls of the machine.
pub(super) const PATIENCE: Duration = Duration::from_secs(10);
/// How long the last writes need to arrive.
const LAST_WRITES: Duration = Duration::from_millis(200);

/// A running scenario. It acts as the operator of the platform.
struct Scenario {
    site: Site,
    cluster: Boxes,
    nodes: Vec<Host>,
    /// The rig's view of the store. An observer holds no grants and does not count as a node.
    console: Coordinator,
    timers: LeaderObserver,
    members: Group,
}

/// Starts the nodes, injects each fault into the current leader, and stops the remaining nodes.
pub(super) async fn run(cluster: Boxes, site: Site) -> Result<(), Failure> {
    let runtime = site.runtime.clone();
    let console = site.connect(CONSOLE, |builder| builder.observer().runtime(runtime)).await?;
    let timers = console.election(TIMERS)?.observe();
    let members = console.group(TIMERS)?;
    let mut scenario = Scenario { site, cluster, nodes: Vec::new(), console, timers, members };
    let watching = watch(scenario.members.clone(), scenario.site.timeline.clone());
    scenario.site.runtime.spawn("members", Box::pin(watching));
    for name in BOXES {
        scenario.nodes.push(scenario.cluster.start(name)?);
    }
    scenario.wait_for_all_members().await;
    scenario.cluster.begin_work();
    scenario.rest(1.0).await;
    let killed = scenario.kill_the_leader().await;
    scenario.freeze_the_leader().await;
    scenario.cut_off_the_leader().await;
    scenario.hand_over().await;
    scenario.restart(killed).await?;
    scenario.shut_the_leader_down().await;
    scenario.cluster.end_work().await?;
    scenario.end().await
}

/// Returns the host part of a daemon's node name. Any other name is returned unchanged.
pub(super) fn box_of(node: &str) -> &str {
    node.split_once('/').map_or(node, |(name, _)| name)
}

/// Calls `probe` after each `pause` until it returns a value. Returns `None` after a timeout.
pub(super) async fn wait_for<T>(
    site: &Site,
    pause: Duration,
    probe: impl AsyncFn() -> Option<T>,
) -> Option<T> {
    let give_up = site.clock.now() + site.ttl + site.patience + PATIENCE;
    while site.clock.now() < give_up {
        if let Some(found) = probe().await {
            return Some(found);
        }
        site.clock.sleep(pause).await;
    }
    None
}

/// Records each node that joins or leaves the group, as the rig's observer sees it.
async fn watch(members: Group, timeline: Timeline) {
    let (mut changes, mut here) = (members.changes(), BTreeSet::new());
    while let Some(change) = changes.next().await {
        match change {
            Change::Joined(member) | Change::Restarted { member, .. } => {
                here.insert(box_of(&member.node).to_owned());
                timeline.record(Event::Here { node: box_of(&member.node).to_owned() });
            }
            Change::Left(member) => {
                here.remove(box_of(&member.node));
                timeline.record(Event::Gone { node: box_of(&member.node).to_owned() });
            }
            Change::Resynced(view) => {
                let now: BTreeSet<String> =
                    view.members().map(|member| box_of(&member.node).to_owned()).collect();
                now.difference(&here).for_each(|node| timeline.record(Event::Here { node: node.clone() }));
                here.difference(&now).for_each(|node| timeline.record(Event::Gone { node: node.clone() }));
                here = now;
            }
            _ => {}
        }
    }
}

impl Scenario {
    async fn kill_the_leader(&mut self) -> Option<&'static str> {
        self.announce(if !self.site.store.sees_deaths() {
            "The leader of the timers is killed. Its machine is up, so crash detection saves the ttl."
        } else {
            "The leader of the timers is killed."
        });
        let leader = self.leader().await?;
        let name = leader.name();
        // Record the fault first: a store that detects the death of a process grants a successor at
        // once.
        self.fault(name, Fault::Killed);
        leader.kill();
        self.nodes.retain(|node| node.name() != name);
        self.wait_for_successor(name).await;
        self.rest(1.0).await;
        Some(name)
    }

    async fn freeze_the_leader(&self) {
        self.announce(
            "The next leader is stopped while it is emitting a tick, until another one has led for a ttl.",
        );
        let Some(leader) = self.leader().await else { return };
        if !leader.freeze_while_it_emits().await {
            leader.resume();
            return;
        }
        // A store that loses its own servers ends sessions late. The frozen write is stale only
        // once there is a successor.
        self.wait_for_successor(leader.name()).await;
        self.rest(1.0).await;
        // Record the fault first: the pending write arrives as soon as the node resumes.
        self.fault(leader.name(), Fault::Resumed);
        leader.resume();
        self.rest(1.0).await;
    }

    async fn cut_off_the_leader(&self) {
        if !self.site.store.can_be_cut_off() {
            self.announce("No node is cut off: the nodes connect directly to the servers of this store.");
            return;
        }
        self.announce(
            "The next leader can no longer reach the store. That takes the ttl, as a lost host does.",
        );
        let Some(leader) = self.leader().await else { return };
        leader.set_cut(&self.site.store, true);
        self.fault(leader.name(), Fault::CutOff);
        self.wait_for_successor(leader.name()).await;
        self.rest(0.5).await;
        leader.set_cut(&self.site.store, false);
        self.fault(leader.name(), Fault::Healed);
        self.rest(1.0).await;
    }

    async fn hand_over(&self) {
        self.announce("The leader is asked to hand over: planned changes are quick.");
        let Some(leader) = self.leader().await else { return };
        let Some(successor) = self.choose_successor(leader.name()).await else { return };
        self.fault(leader.name(), Fault::HandsOver);
        leader.hand_over(successor).await;
        self.wait_for_successor(leader.name()).await;
        self.rest(0.5).await;
    }

    /// Waits for an available member other than `leader`, and returns its name.
    async fn choose_successor(&self, leader: &str) -> Option<&'static str> {
        let can_lead = |view: &View| view.available().any(|member| box_of(&member.node) != leader);
        let view = self.members.wait_until(can_lead).await.ok()?;
        let is_available = |name: &str| view.available().any(|member| box_of(&member.node) == name);
        BOXES.into_iter().find(|name| *name != leader && is_available(name))
    }

    async fn restart(&mut self, killed: Option<&'static str>) -> Result<(), Failure> {
        self.announce("The node that was killed comes back, and gets its share of the sensors.");
        let Some(name) = killed else { return Ok(()) };
        self.fault(name, Fault::Restarted);
        self.nodes.push(self.cluster.start(name)?);
        self.wait_for_all_members().await;
        self.rest(1.0).await;
        Ok(())
    }

    async fn shut_the_leader_down(&mut self) {
        self.announce("The leader is shut down for good.");
        let Some(name) = self.leader().await.map(|leader| leader.name()) else { return };
        self.fault(name, Fault::ShutsDown);
        if let Some(leader) = self.nodes.iter_mut().find(|node| node.name() == name) {
            leader.shut_down().await;
        }
        self.wait_for_successor(name).await;
        self.rest(1.0).await;
        self.nodes.retain(|node| node.name() != name);
    }

    /// Stops changing the sensors' targets, lets each sensor read the final state, and stops the
    /// nodes.
    async fn end(mut self) -> Result<(), Failure> {
        self.site.world.stop();
        let since = self.site.clock.now();
        for sensor in &self.site.inputs.sensors {
            // After a timeout, the verification reports the sensor.
            let is_seen = async || self.cluster.was_polled(&sensor.name, since).await.then_some(());
            if wait_for(&self.site, POLL_INTERVAL * 10, is_seen).await.is_none() {
                break;
            }
        }
        self.site.clock.sleep(LAST_WRITES).await;
        self.site.timeline.record(Event::Stopping);
        self.cluster.finish(&mut self.nodes).await?;
        self.site.clock.sleep(LAST_WRITES).await;
        Ok(self.console.shutdown(LAST_WRITES).await?)
    }

    fn announce(&self, text: &str) {
        self.site.timeline.record(Event::Act { text: text.into() });
    }

    fn fault(&self, node: &str, fault: Fault) {
        self.site.timeline.record(Event::Fault { node: node.into(), fault });
    }

    /// Lets the platform work undisturbed for this many ttls.
    async fn rest(&self, ttls: f64) {
        self.site.clock.sleep(self.site.ttl.mul_f64(ttls)).await;
    }

    /// Waits until the rig's observer sees every node as a member.
    async fn wait_for_all_members(&self) {
        let is_complete = |view: &View| {
            self.nodes.iter().all(|node| view.members().any(|member| box_of(&member.node) == node.name()))
        };
        let arrival = tokio::time::timeout(self.site.ttl + PATIENCE, self.members.wait_until(is_complete));
        if arrival.await.is_err() {
            let message = "not every node has become a member".into();
            self.site.timeline.record(Event::Trouble { node: None, message });
        }
    }

    /// Waits until a node leads the timers, and returns it.
    async fn leader(&self) -> Option<&Host> {
        wait_for(&self.site, POLL_INTERVAL, async || self.current_leader()).await
    }

    /// Returns the leader of the timers, as the rig's observer sees it.
    fn current_leader(&self) -> Option<&Host> {
        let Observation::Leader(leader) = self.timers.current() else { return None };
        self.nodes.iter().find(|node| node.name() == box_of(&leader.node))
    }

    /// Waits until a node other than `predecessor` leads the timers.
    async fn wait_for_successor(&self, predecessor: &str) {
        let other = async || self.current_leader().filter(|leader| leader.name() != predecessor);
        if wait_for(&self.site, POLL_INTERVAL, other).await.is_none() {
            let message = format!("no node took the timers over from {predecessor}");
            self.site.timeline.record(Event::Trouble { node: None, message });
        }
    }
}
