//! A cluster, of which one primary serves the namespace.

use std::time::Duration;

use ha_backend_redis::{RedisBackend, RedisConfig};
use ha_conformance::InTime;
use ha_conformance::kinds::collection;
use ha_conformance::mirror::Mirror;
use ha_conformance::servers::redis::{Member, Redis, RedisCluster};
use ha_conformance::servers::{Authority, Test, need, testbed};
use ha_core::StoreUrl;
use ha_core::spi::WatchTarget;

use super::{lineage, names, open, own, renewed_after, until};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("topology::cluster", testbed::run_on_one_thread:
    a_session_follows_its_namespace_to_a_replica_and_to_another_node,
    the_only_session_is_renewed_while_its_slot_is_on_its_way_and_nothing_is_left_behind,
    a_mailbox_that_moves_ahead_of_its_namespace_fails_no_request_and_hides_nothing,
    nodes_are_reached_over_tls_at_the_ports_that_they_tell,
);

/// Longer than a failover takes.
const TTL: Duration = Duration::from_secs(20);
const KEY: &str = "ha:{many}:meta";

/// One node is named, and it need not be the one that serves the namespace.
fn site(cluster: &RedisCluster) -> RedisConfig {
    let address = cluster.server(0).address();
    RedisConfig::cluster([(address.ip().to_string(), address.port())]).unwrap().trust_first_use()
}

async fn a_session_follows_its_namespace_to_a_replica_and_to_another_node() {
    let cluster = need(Redis::builder().replicas(1).start_cluster(3));
    let backend = RedisBackend::new(site(&cluster));
    let session = open(&backend, TTL).await.unwrap();
    own(&session, "a").await.unwrap();
    let before = lineage(&session).await;
    let first = cluster.primary_of(KEY);
    cluster.server(first).kill();
    renewed_after(&session, before.generation()).await;
    assert_eq!(names(&session).await, ["a"]);
    cluster.server(first).start();
    cluster.wait_until_ready();

    let before = lineage(&session).await;
    let (from, servers) = (cluster.primary_of(KEY), 0..cluster.servers().len());
    let to = servers.into_iter().find(|index| *index != from && cluster.server(*index).is_primary()).unwrap();
    cluster.move_slot_of(KEY, to);
    renewed_after(&session, before.generation()).await;
    assert!(lineage(&session).await.hold_until().is_some(), "the other node answered until then");
    assert_eq!(names(&session).await, ["a"]);
    let opened = open(&backend, TTL).await.unwrap();
    until("the hold to end", async || {
        session.renew().await.unwrap();
        opened.renew().await.unwrap();
        own(&opened, "b").await.is_ok()
    })
    .await;
}

async fn the_only_session_is_renewed_while_its_slot_is_on_its_way_and_nothing_is_left_behind() {
    let cluster = need(Redis::builder().start_cluster(2));
    let backend = RedisBackend::new(site(&cluster));
    let session = open(&backend, TTL).await.unwrap();
    own(&session, "a").await.unwrap();
    let from = cluster.primary_of(KEY);
    let (from, to) = (cluster.server(from), cluster.server(1 - from));
    let slot = from.tell(&["CLUSTER", "KEYSLOT", KEY]).remove(0);
    let id = |server: &Member| server.tell(&["CLUSTER", "MYID"]).remove(0);
    to.tell(&["CLUSTER", "SETSLOT", &slot, "IMPORTING", &id(from)]);
    from.tell(&["CLUSTER", "SETSLOT", &slot, "MIGRATING", &id(to)]);
    // A key that is not there is looked for at the other node, in the middle of a script too.
    session.renew().await.unwrap();
    session.renew().await.unwrap();
    [from, to].iter().for_each(|server| drop(server.tell(&["CLUSTER", "SETSLOT", &slot, "STABLE"])));
    session.renew().await.unwrap();
    assert_eq!(names(&session).await, ["a"]);
    session.close().await.unwrap();
    assert!(names(&open(&backend, TTL).await.unwrap()).await.is_empty());
}

async fn a_mailbox_that_moves_ahead_of_its_namespace_fails_no_request_and_hides_nothing() {
    let cluster = need(Redis::builder().start_cluster(2));
    let session = open(&RedisBackend::new(site(&cluster)), TTL).await.unwrap();
    let mut view = Mirror::open(&*session, WatchTarget::Collection(collection())).await;
    let first = cluster.primary_of(KEY);
    let (from, to) = (cluster.server(first), cluster.server(1 - first));
    let slot = from.tell(&["CLUSTER", "KEYSLOT", KEY]).remove(0);
    let id = |server: &Member| server.tell(&["CLUSTER", "MYID"]).remove(0);
    to.tell(&["CLUSTER", "SETSLOT", &slot, "IMPORTING", &id(from)]);
    from.tell(&["CLUSTER", "SETSLOT", &slot, "MIGRATING", &id(to)]);
    let mailbox = from.tell(&["KEYS", "ha:{many}:to:*"]).remove(0);
    let (host, port) = (to.address().ip().to_string(), to.address().port().to_string());
    from.tell(&["MIGRATE", &host, &port, &mailbox, "0", "10000"]);
    own(&session, "a").await.unwrap();
    session.renew().await.unwrap();
    cluster.move_slot_of(KEY, 1 - first);
    tokio::time::timeout(TTL, view.until(|view| view.entries().len() == 1)).await.in_time();
}

async fn nodes_are_reached_over_tls_at_the_ports_that_they_tell() {
    let authority = need(Authority::new());
    let node = authority.certify("node", "DNS:redis");
    let ca = authority.certificate().display().to_string();
    let settings = [
        "tls-port 6380".to_owned(),
        "tls-cluster yes".to_owned(),
        "tls-auth-clients no".to_owned(),
        format!("tls-ca-cert-file {ca}"),
        format!("tls-cert-file {}", node.certificate.display()),
        format!("tls-key-file {}", node.key.display()),
    ];
    let builder = settings.into_iter().fold(Redis::builder(), |builder, line| builder.setting(line));
    let cluster = need(builder.start_cluster(1));
    let host = cluster.server(0).address().ip();
    let connect = async |options: &str| {
        let url = format!("rediss+cluster://{host}:6380?first_use=grant&timeout=2s{options}");
        open(&RedisBackend::new(RedisConfig::from_url(&StoreUrl::parse(&url)?)?), TTL).await
    };
    let session = connect(&format!("&ca={ca}&domain=redis")).await.unwrap();
    own(&session, "a").await.unwrap();
    let error = connect(&format!("&ca={ca}")).await.unwrap_err();
    assert!(error.to_string().contains("certificate"), "its name is another one: {error}");
}
