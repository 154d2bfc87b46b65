//! An observer looks at 10,000 locks with 50 waiters each, and keeps none of them in memory.
//!
//! ZooKeeper is left out: the servers that tests start have too little memory for these entries.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
#![expect(clippy::print_stdout, reason = "it shows what the looks cost")]

use std::process::ExitCode;
use std::time::Duration;

use ha::Coordinator;
use ha::inspect::Kind;
use ha::spi::{Collection, Name, Naming, SessionRequest, Txn};
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::{Folder, Test, need, run_trials, testbed, trials};

fn main() -> ExitCode {
    let tests: &[Test] = ha_conformance::tests!("crowd", testbed::run:
        all_locks_are_looked_at_in_bounded_memory_on_a_file,
        all_locks_are_looked_at_in_bounded_memory_on_redis,
        all_locks_are_looked_at_in_bounded_memory_on_etcd,
    );
    run_trials(1, trials(&[], &[tests]))
}

const LOCKS: usize = 10_000;
const WAITERS: usize = 50;

/// Far less than the reports on all locks would take together.
const MOST_KIB: u64 = 16 * 1_024;

/// The memory of this process that no file backs.
fn resident_kib() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("RssAnon:")).unwrap();
    line.trim_end_matches("kB").trim().parse().unwrap()
}

/// Writes the places directly, as persistent entries: real waiters would take 51 processes.
async fn fill(url: &str, observer: &Coordinator) {
    let name = |text: &str| Name::parse(text).unwrap();
    let request = SessionRequest::observer(name(observer.namespace()), name("filler"), observer.runtime());
    let backend = ha::config::open(&ha::StoreUrl::parse(url).unwrap()).unwrap();
    let session = backend.open_session(request.with_ttl(Duration::from_secs(60))).await.unwrap();
    for lock in 0..LOCKS {
        let queue = Collection::parse(&["lock", &lock.to_string()]).unwrap();
        let txn = (0..=WAITERS).fold(Txn::new(), |txn, place| {
            let record = format!(r#"{{"kind":"mutex","node":"box-{place}"}}"#);
            txn.create_persistent(queue.key(name(&place.to_string())), record, Naming::Unique)
        });
        assert!(session.commit(txn).await.unwrap().is_committed());
        if lock % 100 == 0 {
            session.renew().await.unwrap();
        }
    }
    session.close().await.unwrap();
}

async fn look_at_all(url: String) {
    let observer = ha::builder().observer().connect(&url).await.unwrap();
    fill(&url, &observer).await;

    let (inspector, began, before) = (observer.inspect(), observer.runtime().now(), resident_kib());
    let (mut pages, mut seen, mut grown) = (inspector.names(Kind::Lock), 0, 0);
    while let Some(page) = pages.next().await.unwrap() {
        for name in page.found {
            let lock = inspector.lock(&name).await.unwrap().found.unwrap();
            assert_eq!((lock.holders.len(), lock.waiters.len()), (1, WAITERS));
            seen += 1;
        }
        grown = resident_kib().saturating_sub(before).max(grown);
    }
    let (backend, took) = (observer.capabilities().backend, observer.runtime().now().saturating_since(began));
    println!("{backend}: {seen} locks in {took:.1?}, with {grown} KiB more memory");
    assert_eq!(seen, LOCKS);
    assert!(grown < MOST_KIB);
}

async fn all_locks_are_looked_at_in_bounded_memory_on_a_file() {
    let folder = Folder::new("crowd");
    look_at_all(format!("local://{}/ha.db", folder.path().display())).await;
}

async fn all_locks_are_looked_at_in_bounded_memory_on_redis() {
    let redis = need(Redis::builder().start());
    look_at_all(format!("redis://{}?first_use=grant", redis.server(0).address())).await;
}

async fn all_locks_are_looked_at_in_bounded_memory_on_etcd() {
    let etcd = need(Etcd::builder().start());
    look_at_all(format!("etcd://{}", etcd.member(0).client_address())).await;
}
