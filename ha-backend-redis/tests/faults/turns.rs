//! Primaries that are replaced again and again while processes take turns.

use std::time::Duration;

use ha_conformance::history::Recipe;
use ha_conformance::servers::holder::Holder;
use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::testbed::{turns, wait_for_more_grants};

use crate::servers::{Servers, Topology};
use crate::site::{self, TESTBED, Test};

pub(crate) const TESTS: &[Test] = &[
    ("turns::nobody_overlaps_while_sentinels_replace_primaries", sentinels),
    ("turns::nobody_overlaps_while_a_cluster_replaces_primaries", cluster),
];

/// How often a test asks for a planned failover, and how often it checks before it asks again. That
/// is after six seconds, when the servers have given up any earlier plan.
const ASKED: usize = 10;
const LOOKED: usize = 300;

fn sentinels() {
    replaced(Topology::Sentinels);
}

fn cluster() {
    replaced(Topology::Cluster);
}

/// Kills the primary, then freezes the next one, which resumes once it was replaced, and has the
/// third one replaced as planned.
fn replaced(topology: Topology) {
    let servers = site::start(topology, Redis::builder());
    let scene = TESTBED.scene_at(servers.url());
    let mut holders = [
        scene.start("a", 1, turns(Recipe::Mutex)),
        scene.start("b", 1, turns(Recipe::Mutex)),
        scene.start("c", 1, turns(Recipe::Election)),
    ];
    wait_for_more_grants(&mut holders, 2);
    for kind in ["kill the primary", "freeze the primary", "replace the primary"] {
        let primary = servers.primary_of(site::NAMESPACE);
        let fault = scene.fault(kind, None);
        match kind {
            "kill the primary" => {
                primary.kill();
                servers.primary_of(site::NAMESPACE);
                primary.start();
            }
            "freeze the primary" => {
                primary.stop();
                servers.primary_of(site::NAMESPACE);
                primary.resume();
            }
            _ => fail_over(&servers),
        }
        // Behind the time for which grants are held back.
        wait_for_more_grants(&mut holders, 2);
        match &servers {
            Servers::Watched(redis) => redis.wait_until_ready(),
            Servers::Cluster(cluster) => cluster.wait_until_ready(),
        }
        scene.healed(fault);
    }
    scene.calm();
    wait_for_more_grants(&mut holders, 2);
    holders.iter_mut().for_each(Holder::end);
    scene.judge(&TESTBED.bounds());
}

/// Has a replica take the place of the primary that serves the namespace, and waits until it has.
/// Servers that are too slow for their plan give it up without a word, so they are asked again.
pub(crate) fn fail_over(servers: &Servers) {
    let before = servers.primary_of(site::NAMESPACE).address();
    let is_replaced = || {
        std::thread::sleep(Duration::from_millis(20));
        servers.primary_of(site::NAMESPACE).address() != before
    };
    // A refusal says that there is such a plan, or that it has just come true.
    let ask = || match servers {
        Servers::Watched(redis) => redis.sentinels()[0].ask(&["SENTINEL", "FAILOVER", Redis::MASTER]),
        Servers::Cluster(cluster) => {
            let primary = cluster.servers().iter().position(|server| server.address() == before).unwrap();
            let replica = cluster.replicas_of(primary).first().copied()?;
            cluster.server(replica).ask(&["CLUSTER", "FAILOVER"])
        }
    };
    let is_done = (0..ASKED).any(|_| {
        drop(ask());
        (0..LOOKED).any(|_| is_replaced())
    });
    assert!(is_done, "the primary was to be replaced, and was not");
}
