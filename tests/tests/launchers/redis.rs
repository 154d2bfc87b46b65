//! Tests the launcher of Redis.

use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::{Test, need};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("redis":
    one_server_keeps_its_data_across_a_restart,
    one_without_persistence_is_empty_after_a_restart,
    sentinels_replace_a_primary_that_is_killed_and_it_comes_back_as_a_replica,
    a_primary_that_is_frozen_is_replaced_and_hears_of_it_when_it_goes_on,
    a_cluster_replaces_a_primary_that_is_killed_and_it_comes_back_as_a_replica,
    a_slot_is_moved_with_its_keys,
    valkey_is_started_likewise,
    a_primary_that_is_cut_off_goes_on_for_those_on_its_side_while_another_one_takes_over,
    a_cluster_goes_on_without_a_primary_that_is_cut_off,
    the_clock_of_a_server_is_stepped_while_it_runs,
);

fn one_server_keeps_its_data_across_a_restart() {
    let redis = need(Redis::builder().start());
    let server = redis.server(0);
    server.tell(&["SET", "a", "1"]);
    server.end();
    assert!(!server.is_healthy());
    server.start();
    assert_eq!(server.tell(&["GET", "a"]), ["1"]);
    assert_eq!(redis.primary(), 0);
}

fn one_without_persistence_is_empty_after_a_restart() {
    let redis = need(Redis::builder().without_persistence().start());
    let server = redis.server(0);
    server.tell(&["SET", "a", "1"]);
    server.kill();
    server.start();
    assert_eq!(server.tell(&["DBSIZE"]), ["0"]);
}

fn sentinels_replace_a_primary_that_is_killed_and_it_comes_back_as_a_replica() {
    let redis = need(Redis::builder().replicas(2).sentinels(3).start());
    assert_eq!(redis.primary(), 0);
    redis.server(0).kill();
    let next = redis.primary();
    assert_ne!(next, 0);
    redis.server(next).tell(&["SET", "a", "1"]);
    redis.server(0).start();
    redis.wait_until_ready();
    assert!(!redis.server(0).is_primary());
    assert_eq!(redis.server(0).tell(&["GET", "a"]), ["1"]);
}

fn a_primary_that_is_frozen_is_replaced_and_hears_of_it_when_it_goes_on() {
    let redis = need(Redis::builder().replicas(2).sentinels(3).start());
    redis.server(0).stop();
    let next = redis.primary();
    assert_ne!(next, 0);
    redis.server(0).resume();
    assert!(redis.server(0).is_primary(), "the old primary learnt of its successor too early");
    redis.wait_until_ready();
    assert!(!redis.server(0).is_primary());
}

fn a_cluster_replaces_a_primary_that_is_killed_and_it_comes_back_as_a_replica() {
    let cluster = need(Redis::builder().replicas(1).start_cluster(3));
    let primary = cluster.primary_of("a");
    cluster.server(primary).tell(&["SET", "a", "1"]);
    let replicas = cluster.replicas_of(primary);
    assert_eq!((primary < 3, &*replicas), (true, &[primary + 3][..]));
    cluster.server(primary).kill();
    assert_eq!(cluster.primary_of("a"), primary + 3);
    assert_eq!(cluster.server(primary + 3).tell(&["GET", "a"]), ["1"]);
    cluster.server(primary).start();
    cluster.wait_until_ready();
    assert_eq!(cluster.replicas_of(primary + 3), [primary]);
}

fn a_slot_is_moved_with_its_keys() {
    let cluster = need(Redis::builder().start_cluster(2));
    let from = cluster.primary_of("{a}1");
    cluster.server(from).tell(&["MSET", "{a}1", "1", "{a}2", "2"]);
    cluster.move_slot_of("{a}1", 1 - from);
    assert_eq!(cluster.primary_of("{a}2"), 1 - from);
    assert_eq!(cluster.server(1 - from).tell(&["MGET", "{a}1", "{a}2"]), ["1", "2"]);
    assert!(cluster.server(from).ask(&["GET", "{a}1"]).is_none(), "the old primary still serves the key");
}

fn valkey_is_started_likewise() {
    let builder = Redis::builder().program("valkey-server").replicas(1).sentinels(1);
    let valkey = need(builder.start());
    let info = valkey.server(0).tell(&["INFO", "server"]).remove(0);
    assert!(info.contains("valkey_version:"), "{info}");
    assert_eq!(valkey.primary(), 0);
}

fn a_primary_that_is_cut_off_goes_on_for_those_on_its_side_while_another_one_takes_over() {
    let redis = need(Redis::builder().replicas(2).sentinels(3).start());
    redis.server(0).cut_off();
    assert_ne!(redis.primary(), 0);
    redis.server(0).tell(&["SET", "a", "1"]);
    redis.server(0).rejoin();
    redis.wait_until_ready();
    assert!(!redis.server(0).is_primary());
}

fn a_cluster_goes_on_without_a_primary_that_is_cut_off() {
    let cluster = need(Redis::builder().replicas(1).start_cluster(3));
    let primary = cluster.primary_of("a");
    cluster.cut_off(primary);
    let next = cluster.primary_of("a");
    assert_eq!(next, primary + 3);
    cluster.server(next).tell(&["SET", "a", "1"]);
    cluster.rejoin(primary);
    cluster.wait_until_ready();
    assert_eq!(cluster.replicas_of(next), [primary]);
}

fn the_clock_of_a_server_is_stepped_while_it_runs() {
    let redis = need(Redis::builder().own_clocks().start());
    let now = || redis.server(0).tell(&["TIME"])[0].parse::<i64>().unwrap();
    let right = now();
    for ahead in [3_600, -3_600, 0] {
        redis.server(0).set_clock_ahead(ahead * 1_000);
        assert!((now() - right - ahead).abs() < 60, "{ahead}");
    }
}
