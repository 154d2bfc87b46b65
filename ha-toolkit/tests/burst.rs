//! One process asks for very many free locks in one instant. `cargo xtask soak burst` takes 50,000.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
#![expect(clippy::print_stdout, reason = "the soak shows how long it took")]

use std::process::ExitCode;
use std::time::Duration;

use ha::ErrorKind;
use ha::inspect::Kind;
use ha_conformance::InTime;
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::zookeeper::ZooKeeper;
use ha_conformance::servers::{Folder, Test, need, run_trials, testbed, trials};
use tokio::task::JoinSet;

fn main() -> ExitCode {
    let tests: &[Test] = ha_conformance::tests!("burst", testbed::run:
        all_calls_are_answered_and_no_session_is_lost_on_a_file,
        all_calls_are_answered_and_no_session_is_lost_on_redis,
        all_calls_are_answered_and_no_session_is_lost_on_etcd,
        all_calls_are_answered_and_no_session_is_lost_on_zookeeper,
    );
    run_trials(1, trials(&[], &[tests]))
}

const LONG: Duration = Duration::from_secs(240);

/// How many of these locks a session of ZooKeeper can own at least.
const ZOOKEEPER_BEARS: usize = 20_000;

async fn burst(url: String) {
    let count = std::env::var("HA_SOAK_LOCKS").map_or(5_000, |count| count.parse().unwrap());
    let node = ha::builder().node("clerk").connect(&url).await.unwrap();
    let first = node.mutex("first").unwrap().acquire().await.unwrap();
    let (backend, began) = (node.capabilities().backend, node.runtime().now());
    let took = || node.runtime().now().saturating_since(began);

    let mutexes: Vec<_> = (0..count).map(|at| node.mutex(&at.to_string()).unwrap()).collect();
    let calls: JoinSet<_> = mutexes.into_iter().map(|mutex| async move { mutex.acquire().await }).collect();
    let mut held = Vec::new();
    for answer in tokio::time::timeout(LONG, calls.join_all()).await.in_time() {
        match answer {
            Ok(guard) => held.push(guard),
            Err(error) => assert_eq!((backend, error.kind()), ("zk", ErrorKind::TooLarge), "{error}"),
        }
    }
    assert!(first.is_valid(), "{backend}: the session was lost");
    assert!(held.len() >= ZOOKEEPER_BEARS.min(count));
    println!("{backend}: {} of {count} are held after {:.1?}", held.len(), took());

    let (mut pages, mut listed) = (node.inspect().names(Kind::Lock), 0);
    while let Some(page) = pages.next().await.unwrap() {
        assert!(page.found.len() <= 1_000);
        listed += page.found.len();
    }
    assert!(listed > held.len(), "{backend}: {listed} are listed");

    let releases: JoinSet<_> = held.into_iter().map(|guard| guard.release()).collect();
    tokio::time::timeout(LONG, releases.join_all()).await.in_time();
    assert!(first.is_valid(), "{backend}: the session was lost while the locks were released");
    println!("{backend}: listed and released after {:.1?}", took());
    drop(first);
    node.shutdown(LONG).await.unwrap();
}

async fn all_calls_are_answered_and_no_session_is_lost_on_a_file() {
    let folder = Folder::new("burst");
    burst(format!("local://{}/ha.db", folder.path().display())).await;
}

async fn all_calls_are_answered_and_no_session_is_lost_on_redis() {
    let redis = need(Redis::builder().start());
    burst(format!("redis://{}?first_use=grant", redis.server(0).address())).await;
}

async fn all_calls_are_answered_and_no_session_is_lost_on_etcd() {
    let etcd = need(Etcd::builder().start());
    burst(format!("etcd://{}", etcd.member(0).client_address())).await;
}

async fn all_calls_are_answered_and_no_session_is_lost_on_zookeeper() {
    let zookeeper = need(ZooKeeper::builder().start());
    burst(format!("zk://{}", zookeeper.addresses().join(","))).await;
}
