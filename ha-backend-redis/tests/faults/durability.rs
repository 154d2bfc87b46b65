//! Acknowledged items survive crashes and failovers, and a server that would lose them is refused.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use ha_conformance::InTime;
use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::testbed::{problems, run, runtime};
use ha_core::inspect::Cause;
use ha_core::job::Schedule;
use ha_core::moving::{Endpoint, Mover};
use ha_core::work_set::WorkSet;
use ha_core::{Coordinator, ErrorKind};

use crate::gateway::Fate;
use crate::servers::{Servers, Topology, Ways, connect};
use crate::site::{self, LONG, NAMESPACE, Test};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("durability":
    a_server_without_a_log_takes_no_data_but_serves_grants_and_existing_items,
    items_do_not_move_to_a_server_without_a_log,
    the_loss_of_the_last_replica_refuses_no_process_and_is_a_problem,
    an_item_is_not_acknowledged_by_a_primary_that_is_cut_off,
    items_go_on_beside_a_frozen_replica_and_beside_two,
    no_acknowledged_item_is_lost_when_the_server_is_killed,
    no_acknowledged_item_is_lost_in_a_failover,
);

/// Shorter than the default, because each failover is followed by a hold.
const TTL: Duration = Duration::from_secs(4);

/// How often the store is killed.
fn kills() -> u32 {
    std::env::var("HA_TEST_KILLS").map_or(3, |count| count.parse().unwrap())
}

async fn node(url: &str, name: &str) -> Coordinator {
    let builder = Coordinator::builder(connect(url)).namespace(NAMESPACE).node(name);
    builder.ttl(TTL).connect_timeout(LONG).connect().await.in_time()
}

fn items(node: &Coordinator) -> WorkSet<u32> {
    node.work_set("items").unwrap()
}

fn a_server_without_a_log_takes_no_data_but_serves_grants_and_existing_items() {
    let servers = site::start(Topology::One, Redis::builder().without_persistence());
    let url = servers.url();
    run(async {
        let plain = node(&url, "plain").await;
        let job = plain.job("weekly", Schedule::every(Duration::from_secs(60)).unwrap()).unwrap();
        for error in [
            items(&plain).add("new", &1).await.unwrap_err(),
            job.begin_if_due().await.unwrap_err(),
            plain.store().collection("values").unwrap().create("v", "").await.unwrap_err(),
        ] {
            let names_both = ["appendonly yes", "durability=none"].map(|it| error.reason().contains(it));
            assert!(error.kind() == ErrorKind::Unsupported && names_both == [true; 2], "{error}");
        }
        drop(plain.mutex("m").unwrap().acquire().await.in_time());
        assert!(
            plain.store().restorable().collection("c").unwrap().create("v", "").await.in_time().is_done()
        );
        assert_eq!(problems(connect(&url)).await, []);

        items(&node(&format!("{url}&durability=none"), "bold").await).add("old", &1).await.in_time();
        assert!(problems(connect(&url)).await.contains(&Cause::Volatile));
        let claims = items(&plain).next(1).await.in_time();
        assert!(claims[0].complete(&()).await.in_time().is_applied());

        servers.primary_of(NAMESPACE).tell(&["CONFIG", "SET", "appendonly", "yes"]);
        assert!(items(&plain).add("new", &1).await.in_time().is_new());
    });
}

fn items_do_not_move_to_a_server_without_a_log() {
    let [source, target] = [Redis::builder(), Redis::builder().without_persistence()]
        .map(|builder| site::start(Topology::One, builder));
    run(async {
        let producer = node(&source.url(), "producer").await;
        items(&producer).add("1", &1).await.in_time();
        producer.shutdown(LONG).await.in_time();
        let (mover, from) = (Mover::new(NAMESPACE).unwrap(), Endpoint::new(connect(&source.url())));
        let error = mover.move_namespace(&from, &Endpoint::new(connect(&target.url()))).await.unwrap_err();
        assert!(error.reason().contains("appendonly yes"), "{error}");
        let accepting = Endpoint::new(connect(&format!("{}&durability=none", target.url())));
        assert_eq!(mover.move_namespace(&from, &accepting).await.in_time().items, 1);
    });
}

fn the_loss_of_the_last_replica_refuses_no_process_and_is_a_problem() {
    let servers = site::start(Topology::One, Redis::builder().without_persistence().replicas(1));
    let url = format!("redis://{}?first_use=grant", watched(&servers).server(0).address());
    run(async {
        let first = node(&url, "first").await;
        items(&first).add("1", &1).await.in_time();
        first.shutdown(LONG).await.in_time();
        assert!(!problems(connect(&url)).await.contains(&Cause::Volatile));
        watched(&servers).server(1).kill();
        items(&node(&url, "second").await).add("2", &2).await.in_time();
        assert!(problems(connect(&url)).await.contains(&Cause::Volatile));
    });
}

/// The sentinels take longer to notice the cut than a commit waits for the replicas.
fn an_item_is_not_acknowledged_by_a_primary_that_is_cut_off() {
    let servers = site::start(Topology::Sentinels, Redis::builder().down_after(Duration::from_secs(3)));
    let redis = watched(&servers);
    // They lead to the back addresses, which a cut leaves open.
    let ways = Ways::to(&servers, |_| Fate::Pass);
    run(async {
        let producer = node(&ways.url(), "producer").await;
        items(&producer).add("before", &0).await.in_time();
        let old = redis.server(redis.primary());
        old.cut_off();
        while items(&producer).add("during", &1).await.is_err() {}
        old.kill();
        let successor = redis.server(redis.primary());
        assert!(successor.address() != old.address());
        assert!(items(&node(&servers.url(), "reader").await).get("during").await.in_time().is_some());
    });
}

fn items_go_on_beside_a_frozen_replica_and_beside_two() {
    let servers = site::start(Topology::Sentinels, Redis::builder().down_after(Duration::from_secs(15)));
    let (redis, url) = (watched(&servers), servers.url());
    let waits = || {
        let stats = redis.server(0).tell(&["INFO", "commandstats"]).join("\n");
        let calls = stats.split_once("cmdstat_wait:calls=").unwrap().1.split(',').next().unwrap();
        calls.parse::<u32>().unwrap()
    };
    run(async {
        let producer = node(&url, "producer").await;
        for replica in [1, 2] {
            redis.server(replica).stop();
            let before = waits();
            for number in 0..100 {
                assert!(
                    items(&producer).add(&format!("{replica}-{number}"), &number).await.in_time().is_new()
                );
            }
            assert_eq!(waits() - before >= 100, replica == 1, "each commit waits for a replica that lives");
        }
    });
}

fn no_acknowledged_item_is_lost_when_the_server_is_killed() {
    let servers = site::start(Topology::One, Redis::builder().setting("appendfsync always"));
    produce_during(&servers, |redis| {
        redis.server(0).kill();
        redis.server(0).start();
    });
}

fn no_acknowledged_item_is_lost_in_a_failover() {
    let servers = site::start(Topology::Sentinels, Redis::builder().setting("appendfsync always"));
    produce_during(&servers, |redis| {
        let old = redis.server(redis.primary());
        old.kill();
        assert!(redis.server(redis.primary()).address() != old.address());
        old.start();
        redis.wait_until_ready();
    });
}

/// Adds items without a pause while `blow` strikes again and again, and then looks for each.
#[expect(clippy::print_stdout, reason = "a run with the full count is quoted")]
fn produce_during(servers: &Servers, blow: impl Fn(&Redis)) {
    let (runtime, url) = (runtime(), servers.url());
    let acknowledged = Arc::new(AtomicU32::new(0));
    let producer = runtime.block_on(node(&url, "producer"));
    let count = Arc::clone(&acknowledged);
    let producing = runtime.spawn(async move {
        for number in 0.. {
            while items(&producer).add(&number.to_string(), &number).await.is_err() {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
            count.store(number + 1, Ordering::SeqCst);
        }
    });
    let make_progress = || {
        let enough = acknowledged.load(Ordering::SeqCst) + 200;
        let progress = async {
            while acknowledged.load(Ordering::SeqCst) < enough {
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        };
        runtime.block_on(async { tokio::time::timeout(LONG, progress).await.in_time() });
    };
    for _ in 0..kills() {
        make_progress();
        blow(watched(servers));
    }
    make_progress();
    producing.abort();
    let acknowledged = acknowledged.load(Ordering::SeqCst);
    runtime.block_on(async {
        let reader = node(&url, "reader").await;
        for number in 0..acknowledged {
            let found = items(&reader).get(&number.to_string()).await.in_time();
            assert!(found.is_some(), "item {number} of {acknowledged} is lost");
        }
    });
    println!("{acknowledged} items have survived {} kills", kills());
}

fn watched(servers: &Servers) -> &Redis {
    let Servers::Watched(redis) = servers else { unreachable!("no test here has a cluster") };
    redis
}
