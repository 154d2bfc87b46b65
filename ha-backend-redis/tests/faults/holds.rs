//! The hold covers the ttls of other processes, and a step of the server's clock.

use std::time::Duration;

use ha_conformance::InTime;
use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::testbed::{problems, run};
use ha_core::Coordinator;
use ha_core::inspect::Cause;

use crate::gateway::Fate;
use crate::servers::{Topology, Ways, connect};
use crate::site::{self, LONG, NAMESPACE, TESTBED, Test};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("holds":
    a_new_process_is_refused_while_a_longer_ttl_is_in_use,
    a_running_process_reminds_an_emptied_server_of_a_longer_ttl,
    a_step_of_the_clock_gives_no_second_holder,
);

async fn node(url: &str, name: &str, ttl: u64) -> Coordinator {
    let builder = Coordinator::builder(connect(url)).namespace(NAMESPACE).node(name);
    builder.ttl(Duration::from_secs(ttl)).connect().await.in_time()
}

fn a_new_process_is_refused_while_a_longer_ttl_is_in_use() {
    let servers = site::one();
    let url = servers.url();
    run(async {
        let running = node(&url, "running", 10).await;
        let long = node(&url, "long", 60).await;
        let short = node(&url, "short", 10).await;
        let error = short.election("e").unwrap().campaign().await.unwrap_err();
        assert!(error.reason().contains("hold=60s"), "{error}");
        assert_eq!(problems(connect(&url)).await, [Cause::ShortHold]);
        short.work_set::<u8>("items").unwrap().add("one", &1).await.in_time();
        drop(running.mutex("running").unwrap().acquire().await.in_time());
        drop(
            node(&format!("{url}&hold=60s"), "told", 10)
                .await
                .mutex("told")
                .unwrap()
                .acquire()
                .await
                .in_time(),
        );
        long.shutdown(LONG).await.in_time();
        drop(short.election("e").unwrap().campaign().await.in_time());
    });
}

fn a_running_process_reminds_an_emptied_server_of_a_longer_ttl() {
    let servers = site::start(Topology::One, Redis::builder().without_persistence());
    let ways = Ways::to(&servers, |_| Fate::Pass);
    run(async {
        let short = node(&servers.url(), "short", 3).await;
        let long = node(&ways.url(), "long", 25).await;
        let guard = long.mutex("m").unwrap().acquire().await.in_time();
        // Its next renewal tells it of the longer ttl.
        tokio::time::sleep(Duration::from_secs(3)).await;
        ways.servers[0].cut();
        let server = servers.primary_of(NAMESPACE);
        server.kill();
        server.start();
        let _next = short.mutex("m").unwrap().acquire_timeout(LONG).await.in_time();
        assert!(!guard.is_valid(), "the lock has two holders");
    });
}

fn a_step_of_the_clock_gives_no_second_holder() {
    let servers = site::start(Topology::One, Redis::builder().own_clocks());
    let ways = Ways::to(&servers, |_| Fate::Pass);
    let server = servers.primary_of(NAMESPACE);
    let step = |ahead: Duration| server.set_clock_ahead(ahead.as_millis().try_into().unwrap());
    run(TESTBED.step_the_clock(&servers, &ways.url(), &ways.servers[0], step));
}
