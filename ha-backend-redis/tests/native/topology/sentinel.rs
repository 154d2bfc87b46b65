//! A primary that sentinels watch over.

use std::time::Duration;

use ha_backend_redis::{Acks, RedisBackend, RedisConfig};
use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::{Proxy, Test, need, testbed};
use ha_core::ErrorKind;

use super::{config, lineage, names, open, own, renewed_after, until};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("topology::sentinel", testbed::run_on_one_thread:
    a_session_survives_the_primary_that_is_killed_and_the_one_that_stands_still,
    a_renewal_counts_when_replicas_have_it_or_the_sentinels_vouch_for_the_primary,
    sentinels_behind_one_name_vouch_and_none_counts_twice,
    a_sentinel_that_hides_its_id_is_no_majority_even_after_a_reset,
    a_removed_replica_is_no_longer_awaited_after_a_reset,
    who_cannot_be_asked_for_the_primary_is_named,
    a_session_ends_for_its_deadline_at_a_primary_with_its_replicas_or_one_that_is_vouched_for,
);

/// Longer than a failover takes.
const TTL: Duration = Duration::from_secs(15);

fn site(redis: &Redis) -> RedisConfig {
    let sentinels =
        redis.sentinels().iter().map(|one| (one.address().ip().to_string(), one.address().port()));
    RedisConfig::sentinel(sentinels, Redis::MASTER).unwrap().trust_first_use()
}

async fn a_session_survives_the_primary_that_is_killed_and_the_one_that_stands_still() {
    let redis = need(Redis::builder().replicas(2).sentinels(3).start());
    let session = open(&RedisBackend::new(site(&redis)), TTL).await.unwrap();
    own(&session, "a").await.unwrap();
    let before = lineage(&session).await;
    redis.server(0).kill();
    renewed_after(&session, before.generation()).await;
    assert_eq!(names(&session).await, ["a"]);
    let held = own(&session, "b").await.unwrap_err();
    assert_eq!(held.kind(), ErrorKind::Recovering, "{held}");

    redis.server(0).start();
    redis.wait_until_ready();
    let before = lineage(&session).await;
    let frozen = redis.primary();
    redis.server(frozen).stop();
    renewed_after(&session, before.generation()).await;
    redis.server(frozen).resume();
    // It still believes to be the primary. No process goes back to it.
    let after = lineage(&session).await;
    for _ in 0..20 {
        assert_eq!(lineage(&session).await.generation(), after.generation());
    }
    assert_eq!(names(&session).await, ["a"]);
}

async fn a_renewal_counts_when_replicas_have_it_or_the_sentinels_vouch_for_the_primary() {
    let redis = need(Redis::builder().replicas(2).sentinels(3).start());
    let one = Acks::AtLeast(1.try_into().unwrap());
    let all = open(&RedisBackend::new(site(&redis)), TTL).await.unwrap();
    let some = open(&RedisBackend::new(site(&redis).acks(one).unwrap()), TTL).await.unwrap();
    redis.server(1).stop();
    all.renew().await.unwrap();
    some.renew().await.unwrap();

    redis.server(2).stop();
    all.renew().await.unwrap();
    let error = some.renew().await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unavailable);
    assert!(error.to_string().contains("0 of the 1 replicas"), "{error}");

    // Most of those who could replace the primary are silent: it may have been replaced.
    redis.sentinels()[0].stop();
    redis.sentinels()[1].stop();
    let error = all.renew().await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::Unavailable);
    assert!(error.to_string().contains("0 of the 2 replicas"), "{error}");
    redis.server(1).resume();
    redis.server(2).resume();
    until("the replicas to follow again", async || all.renew().await.is_ok()).await;
}

async fn sentinels_behind_one_name_vouch_and_none_counts_twice() {
    let redis = need(Redis::builder().replicas(2).sentinels(3).start());
    crate::access::make_user("watch", redis.sentinels());
    let name = Proxy::start(redis.sentinels()[0].address());
    let url =
        format!("redis+sentinel://{}/main?sentinel_user=watch&sentinel_password=password", name.address());
    let config = RedisConfig::from_url(&ha_core::StoreUrl::parse(&url).unwrap()).unwrap();
    let session = open(&RedisBackend::new(config), TTL * 4).await.unwrap();
    redis.server(1).kill();
    until("the sentinels to vouch", async || session.renew().await.is_ok()).await;
    // The first one now answers by the name and by its own address, and knows no other.
    redis.sentinels()[1].stop();
    redis.sentinels()[2].stop();
    for _ in 0..2 {
        let error = session.renew().await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
        redis.sentinels()[0].tell(&["SENTINEL", "RESET", "main"]);
    }
    redis.sentinels()[1].resume();
    until("two sentinels to vouch", async || session.renew().await.is_ok()).await;
}

async fn a_sentinel_that_hides_its_id_is_no_majority_even_after_a_reset() {
    let redis = need(Redis::builder().replicas(1).sentinels(3).start());
    let (named, others) = redis.sentinels().split_first().unwrap();
    named.tell(&["ACL", "SETUSER", "default", "-sentinel|myid"]);
    let host = (named.address().ip().to_string(), named.address().port());
    let backend = RedisBackend::new(RedisConfig::sentinel([host], Redis::MASTER).unwrap());
    let session = open(&backend, TTL * 4).await.unwrap();
    others.iter().chain([redis.server(1)]).for_each(|server| server.kill());
    named.tell(&["SENTINEL", "RESET", "main"]);
    for _ in 0..3 {
        assert_eq!(session.renew().await.unwrap_err().kind(), ErrorKind::Unavailable);
    }
}

async fn a_removed_replica_is_no_longer_awaited_after_a_reset() {
    let redis = need(Redis::builder().replicas(2).sentinels(3).start());
    let session = open(&RedisBackend::new(site(&redis)), TTL * 4).await.unwrap();
    redis.server(1).kill();
    redis.sentinels().iter().for_each(|sentinel| drop(sentinel.tell(&["SENTINEL", "RESET", "main"])));
    let needs_no_sentinel = async || {
        drop(session.renew().await);
        redis.sentinels().iter().for_each(|sentinel| sentinel.stop());
        let renewed = session.renew().await;
        redis.sentinels().iter().for_each(|sentinel| sentinel.resume());
        renewed.is_ok()
    };
    until("one replica to be enough", needs_no_sentinel).await;
}

async fn who_cannot_be_asked_for_the_primary_is_named() {
    // With a replica, a pause of the machine would let the sentinel replace the primary.
    let redis = need(Redis::builder().replicas(0).sentinels(1).start());
    let sentinel = redis.sentinels()[0].address();
    let unknown = RedisConfig::sentinel([(sentinel.ip().to_string(), sentinel.port())], "other").unwrap();
    let backend = RedisBackend::new(unknown);
    until("an answer of the sentinel", async || {
        // The error is that of the last attempt, whose answer may have been late.
        let error = open(&backend, TTL).await.unwrap_err().to_string();
        let is_late = error.contains("does not answer in");
        assert!(is_late || error.contains("No such master"), "{error}");
        !is_late
    })
    .await;
    let server = redis.server(0).address();
    let none = RedisConfig::sentinel([(server.ip().to_string(), server.port())], "main").unwrap();
    let error = open(&RedisBackend::new(none), TTL).await.unwrap_err();
    assert!(error.to_string().contains(&server.to_string()), "{error}");
    open(&RedisBackend::new(config(redis.server(0))), TTL).await.unwrap();
}

async fn a_session_ends_for_its_deadline_at_a_primary_with_its_replicas_or_one_that_is_vouched_for() {
    let redis = need(Redis::builder().replicas(1).sentinels(3).start());
    let backend = RedisBackend::new(site(&redis));
    let watching = open(&backend, TTL * 2).await.unwrap();
    // It dies without a word.
    let dies_with = async |name| {
        let dying = open(&backend, Duration::from_secs(3)).await.unwrap();
        own(&dying, name).await.unwrap();
        dying
    };
    drop(dies_with("a").await);
    assert_eq!(names(&watching).await, ["a"]);
    until("the session to end", async || names(&watching).await.is_empty()).await;

    redis.server(1).stop();
    drop(dies_with("b").await);
    assert_eq!(names(&watching).await, ["b"]);
    until("the session to end without a replica", async || names(&watching).await.is_empty()).await;

    let dying = dies_with("c").await;
    redis.sentinels()[0].stop();
    redis.sentinels()[1].stop();
    drop(dying);
    tokio::time::sleep(Duration::from_secs(6)).await;
    assert_eq!(names(&watching).await, ["c"], "it may live on at the next primary");
    redis.server(1).resume();
    until("the session to end with the replica", async || names(&watching).await.is_empty()).await;
}
