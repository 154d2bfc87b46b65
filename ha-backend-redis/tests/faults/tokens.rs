//! Tokens of servers that have forgotten what they gave out, or whose clocks are behind.

use std::time::Duration;

use ha_conformance::servers::redis::Redis;
use ha_conformance::{InTime, timed_out};
use ha_core::{Coordinator, Event, LossReason, Token};

use crate::gateway::Fate;
use crate::servers::{Servers, Topology, Ways, connect};
use crate::site::{self, LONG, NAMESPACE, TTL, Test};

pub(crate) const TESTS: &[Test] = &[
    ("tokens::a_process_that_has_seen_a_larger_token_is_never_given_a_smaller_one", seen),
    ("tokens::a_next_primary_whose_clock_is_behind_goes_on_above_the_last_one", behind),
    ("tokens::a_lock_that_no_replica_has_heard_of_is_given_up_before_the_next_one_has_it", forgotten),
    ("tokens::processes_that_have_seen_nothing_are_given_tokens_again", unseen),
];

/// How far the clock is stepped back, in milliseconds.
const STEP: i64 = 3_600_000;

fn server() -> Servers {
    site::start(Topology::One, Redis::builder().without_persistence().own_clocks())
}

fn forget(servers: &Servers) {
    let server = servers.primary_of(NAMESPACE);
    server.kill();
    server.set_clock_ahead(-STEP);
    server.start();
}

async fn node(servers: &Servers, name: &str) -> Coordinator {
    let builder = Coordinator::builder(connect(&servers.url())).namespace(NAMESPACE).node(name);
    builder.ttl(TTL).connect().await.unwrap()
}

/// The token of the next grant, which is released at once.
async fn token(node: &Coordinator) -> Token {
    let guard = node.mutex("m").unwrap().acquire_timeout(LONG).await.in_time();
    let token = guard.token();
    guard.release().await.unwrap();
    token
}

fn seen() {
    let servers = server();
    site::runtime().block_on(async {
        let (node, other) = (node(&servers, "node").await, node(&servers, "other").await);
        let mut events = node.events();
        let held = node.mutex("held").unwrap().acquire().await.unwrap();
        let before = token(&node).await;
        forget(&servers);
        let lost = tokio::time::timeout(LONG, held.lost()).await.unwrap();
        assert_eq!(lost, LossReason::SessionLost);
        let told = async {
            loop {
                if let Event::Discontinuity { hold, .. } = events.next().await.unwrap() {
                    return hold;
                }
            }
        };
        let hold = tokio::time::timeout(LONG, told)
            .await
            .unwrap_or_else(|_| timed_out("no event says that the server has forgotten"));
        assert!(hold > Duration::ZERO, "the next grant does not wait");
        // The first process tells the server, and then all processes get larger tokens.
        let after = [token(&node).await, token(&other).await];
        assert!(after.iter().all(|after| *after > before), "{after:?} after {before:?}");
        for node in [node, other] {
            node.shutdown(Duration::from_secs(10)).await.unwrap();
        }
    });
}

fn behind() {
    let servers = site::start(Topology::Sentinels, Redis::builder().own_clocks());
    let primary = servers.primary_of(NAMESPACE);
    let Servers::Watched(redis) = &servers else { unreachable!("sentinels watch them") };
    redis
        .servers()
        .iter()
        .filter(|one| one.address() != primary.address())
        .for_each(|replica| replica.set_clock_ahead(-STEP));
    site::runtime().block_on(async {
        let node = node(&servers, "node").await;
        let before = token(&node).await;
        primary.kill();
        assert_ne!(servers.primary_of(NAMESPACE).address(), primary.address());
        let after = token(&node).await;
        assert!(after > before, "{after:?} after {before:?}");
        node.shutdown(Duration::from_secs(10)).await.unwrap();
    });
}

fn forgotten() {
    let servers = site::start(Topology::Sentinels, Redis::builder());
    let primary = servers.primary_of(NAMESPACE);
    // They lead to the primary also while no other process reaches it.
    let ways = Ways::to(&servers, |_| Fate::Pass);
    site::runtime().block_on(async {
        let node = |url: String, name| async move {
            let builder = Coordinator::builder(connect(&url)).namespace(NAMESPACE).node(name);
            builder.ttl(TTL).connect().await.unwrap()
        };
        let (node, other) = (node(ways.url(), "node").await, node(servers.url(), "other").await);
        token(&node).await;
        primary.cut_off();
        let held = node.mutex("forgotten").unwrap().acquire_timeout(TTL / 2).await.in_time();
        primary.kill();
        let next = other.mutex("forgotten").unwrap().acquire_timeout(LONG).await.in_time();
        assert!(!held.is_valid(), "unsafe: two hold it");
        assert!(next.token() > held.token(), "unsafe: {:?} after {:?}", next.token(), held.token());
        next.release().await.unwrap();
        drop(held);
        for node in [node, other] {
            node.shutdown(Duration::from_secs(20)).await.unwrap();
        }
    });
}

fn unseen() {
    let servers = server();
    site::runtime().block_on(async {
        let before = {
            let node = node(&servers, "node").await;
            let before = token(&node).await;
            node.shutdown(Duration::from_secs(10)).await.unwrap();
            before
        };
        forget(&servers);
        let node = node(&servers, "stranger").await;
        assert!(
            token(&node).await < before,
            "something has told the server, and the documentation may promise more"
        );
        node.shutdown(Duration::from_secs(10)).await.unwrap();
    });
}
