//! Promotions by hand: what the next primary makes of a history that it may have forgotten a part
//! of.

use std::time::Duration;

use ha_backend_redis::RedisBackend;
use ha_conformance::servers::redis::{Member, Redis};
use ha_conformance::servers::{Proxy, Test, need, testbed};
use ha_core::ErrorKind;

use super::{config, lineage, open, own, same_data, until};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("topology::lineage", testbed::run_on_one_thread:
    a_replica_that_takes_over_begins_another_history_and_holds_grants_back,
    one_that_was_replaced_for_a_while_begins_another_history_even_if_nobody_used_the_other_one,
    a_process_that_has_seen_the_later_history_is_not_talked_back_by_the_earlier_one,
);

const TTL: Duration = Duration::from_secs(2);

/// Lets `one` follow `other`, or no server.
fn follow(one: &Member, other: Option<&Member>) {
    let (ip, port) = match other {
        Some(other) => (other.address().ip().to_string(), other.address().port().to_string()),
        None => ("NO".to_owned(), "ONE".to_owned()),
    };
    one.tell(&["REPLICAOF", &ip, &port]);
}

async fn a_replica_that_takes_over_begins_another_history_and_holds_grants_back() {
    let redis = need(Redis::builder().replicas(1).start());
    let (first, second) = (redis.server(0), redis.server(1));
    // It outlives the patience with which a replica is asked.
    let old = open(&RedisBackend::new(config(first).trust_first_use()), TTL * 10).await.unwrap();
    own(&old, "a").await.unwrap();
    let before = lineage(&old).await;
    same_data(first, second).await;
    let refused = open(&RedisBackend::new(config(second)), TTL).await.unwrap_err();
    assert_eq!(refused.kind(), ErrorKind::Unavailable, "a replica serves no session: {refused}");

    follow(second, None);
    let new = open(&RedisBackend::new(config(second).trust_first_use()), TTL).await.unwrap();
    let after = lineage(&new).await;
    assert!(after.generation() > before.generation() && after.hold_until().is_some(), "{before:?} {after:?}");
    assert_eq!(own(&new, "b").await.unwrap_err().kind(), ErrorKind::Recovering);
    assert_eq!(lineage(&old).await.generation(), before.generation(), "the old one knows nothing of it");
}

async fn one_that_was_replaced_for_a_while_begins_another_history_even_if_nobody_used_the_other_one() {
    let redis = need(Redis::builder().replicas(1).start());
    let (first, second) = (redis.server(0), redis.server(1));
    let backend = RedisBackend::new(config(first).trust_first_use());
    let session = open(&backend, TTL).await.unwrap();
    let before = lineage(&session).await;
    same_data(first, second).await;
    follow(second, None);
    follow(first, Some(second));
    redis.wait_until_ready();
    follow(first, None);
    let session = open(&backend, TTL).await.unwrap();
    let after = lineage(&session).await;
    assert!(after.generation() > before.generation() && after.hold_until().is_some(), "{before:?} {after:?}");
}

async fn a_process_that_has_seen_the_later_history_is_not_talked_back_by_the_earlier_one() {
    let redis = need(Redis::builder().replicas(1).start());
    let (first, second) = (redis.server(0), redis.server(1));
    let way = Proxy::start(first.address());
    let address = way.address();
    let through = ha_backend_redis::RedisConfig::new(address.ip().to_string(), address.port());
    let backend = RedisBackend::new(through.trust_first_use());
    let session = open(&backend, TTL).await.unwrap();
    own(&session, "a").await.unwrap();
    same_data(first, second).await;
    // Both believe to be the primary, and what is written now is forgotten by the second one.
    follow(second, None);
    let forgotten = own(&session, "b").await.unwrap();
    let mut seen = forgotten.lineage;

    for (server, name) in [(second, "the next primary"), (first, "the earlier one"), (second, "and back")] {
        way.lead_to(server.address());
        let session = open(&backend, TTL).await.unwrap();
        let now = lineage(&session).await;
        assert!(now.generation() > seen.generation(), "{name}: {seen:?} {now:?}");
        assert!(now.hold_until().is_some(), "{name}: {now:?}");
        assert_eq!(own(&session, "c").await.unwrap_err().kind(), ErrorKind::Recovering, "{name}");
        seen = now;
    }
    let session = open(&backend, TTL).await.unwrap();
    until("the hold to end", async || {
        session.renew().await.unwrap();
        own(&session, "d").await.is_ok_and(|later| later.revision > forgotten.revision)
    })
    .await;
}
