//! Tests that kill, freeze and restart the three servers of a quorum while holders run.

use std::thread::sleep;
use std::time::Duration;

use super::{LONG, Testbed, grants, turns, wait_for_more_grants};
use crate::history::{Event, Recipe};
use crate::servers::etcd::Etcd;
use crate::servers::holder::{Holder, Work};
use crate::servers::zookeeper::ZooKeeper;
use crate::servers::{Host, Scene};

const MEMBERS: usize = 3;

/// Three servers that work as long as a majority of them does.
pub trait Quorum {
    /// The process of a member, counted from 0.
    fn host(&self, member: usize) -> &Host;

    /// Waits until a running member leads, and returns its index.
    fn leader(&self) -> usize;

    /// Starts a member again, and waits until it serves.
    fn restart(&self, member: usize);

    /// Waits until each running member serves.
    fn wait_until_ready(&self);
}

impl Quorum for Etcd {
    fn host(&self, member: usize) -> &Host {
        self.member(member)
    }

    fn leader(&self) -> usize {
        self.leader()
    }

    fn restart(&self, member: usize) {
        self.member(member).start();
    }

    fn wait_until_ready(&self) {
        self.wait_until_ready();
    }
}

impl Quorum for ZooKeeper {
    fn host(&self, member: usize) -> &Host {
        self.member(member)
    }

    fn leader(&self) -> usize {
        self.leader()
    }

    fn restart(&self, member: usize) {
        self.member(member).start();
    }

    fn wait_until_ready(&self) {
        self.wait_until_ready();
    }
}

impl<S: Quorum> Testbed<S> {
    /// Tests that no two holders overlap while the leader and each other member is killed.
    pub fn kill_each_member(&self, servers: &S) {
        let scene = self.scene(servers);
        let mut holders =
            take_turns(&scene, &[Recipe::Mutex, Recipe::Mutex, Recipe::Election, Recipe::Election]);
        let first = servers.leader();
        for victim in [Some(first), Some((first + 1) % MEMBERS), Some((first + 2) % MEMBERS), None] {
            // The last victim is the member that leads by then.
            let victim = victim.unwrap_or_else(|| servers.leader());
            let fault = scene.fault("kill", None);
            servers.host(victim).kill();
            wait_for_more_grants(&mut holders, 2);
            servers.restart(victim);
            scene.healed(fault);
        }
        self.finish(&scene, &mut holders);
    }

    /// Tests that a rolling restart costs no grant.
    pub fn restart_each_member(&self, servers: &S) {
        self.no_grant_is_lost(servers, |_| {
            for member in 0..MEMBERS {
                servers.host(member).end();
                servers.restart(member);
                servers.wait_until_ready();
            }
            sleep(self.ttl);
        });
    }

    /// Tests that no grant is lost when the leader stays frozen for `pause` after it was replaced.
    pub fn freeze_the_leader(&self, servers: &S, pause: Duration) {
        self.no_grant_is_lost(servers, |scene| {
            let leader = servers.leader();
            let fault = scene.fault("freeze the leader", None);
            servers.host(leader).stop();
            assert_ne!(servers.leader(), leader);
            sleep(pause);
            servers.host(leader).resume();
            scene.healed(fault);
        });
    }

    /// Tests that no grant is lost when each member in turn is frozen for `pause`.
    pub fn freeze_each_member(&self, servers: &S, pause: Duration) {
        self.no_grant_is_lost(servers, |scene| {
            for member in 0..MEMBERS {
                let fault = scene.fault("freeze a member", None);
                servers.host(member).stop();
                sleep(pause);
                servers.host(member).resume();
                // At first it still reports its old role, although the others have dropped it. The next
                // freeze would then leave no majority.
                sleep(self.ttl / 5);
                servers.wait_until_ready();
                scene.healed(fault);
            }
        });
    }

    /// Tests that no two holders overlap while the leader is frozen and resumed three times.
    pub fn freeze_leaders_briefly(&self, servers: &S) {
        let scene = self.scene(servers);
        let mut holders = take_turns(&scene, &[Recipe::Mutex, Recipe::Mutex, Recipe::Election]);
        for pause in [300, 1_500, 4_000] {
            let fault = scene.fault("freeze the leader", None);
            let leader = servers.host(servers.leader());
            leader.stop();
            sleep(Duration::from_millis(pause));
            leader.resume();
            scene.healed(fault);
            wait_for_more_grants(&mut holders, 1);
        }
        self.finish(&scene, &mut holders);
    }

    /// Tests that a minority grants nothing.
    pub fn freeze_the_majority(&self, servers: &S) {
        let scene = self.scene(servers);
        let mut holders = take_turns(&scene, &[Recipe::Mutex, Recipe::Election]);
        let majority = [servers.host(0), servers.host(1)];
        let fault = scene.fault(Event::OUTAGE, None);
        majority.into_iter().for_each(Host::stop);
        sleep(self.ttl * 2);
        let so_far: Vec<usize> = holders.iter().map(grants).collect();
        sleep(self.ttl);
        let later: Vec<usize> = holders.iter().map(grants).collect();
        assert_eq!(so_far, later, "a minority of the servers gave out a grant");
        majority.into_iter().for_each(Host::resume);
        scene.healed(fault);
        self.finish(&scene, &mut holders);
    }

    /// Asserts that a lock and a leadership are still held after `trouble`.
    fn no_grant_is_lost(&self, servers: &S, trouble: impl FnOnce(&Scene)) {
        let scene = self.scene(servers);
        let mut holders = [("a", Recipe::Mutex), ("b", Recipe::Election)]
            .map(|(node, recipe)| scene.start(node, 1, Work::hold(recipe, "kept")));
        holders.iter_mut().for_each(|holder| holder.wait_for_grant(1, LONG));
        trouble(&scene);
        for holder in &holders {
            let ended = holder.count(|event| matches!(event, Event::Ended { .. }));
            assert_eq!(ended, 0, "{holder:?} lost its grant");
        }
        self.end(&scene, &mut holders);
    }
}

/// Starts a holder for each of `recipes`, and waits until all have had two turns.
fn take_turns(scene: &Scene, recipes: &[Recipe]) -> Vec<Holder> {
    let start = |(node, recipe): (&str, &Recipe)| scene.start(node, 1, turns(*recipe));
    let mut holders: Vec<Holder> = ["a", "b", "c", "d"].into_iter().zip(recipes).map(start).collect();
    holders.iter_mut().for_each(|holder| holder.wait_for_grant(2, LONG));
    holders
}
