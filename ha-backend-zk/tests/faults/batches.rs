//! Commits that share a request: it is lost, late or refused, or its reply is lost.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::Duration;

use ha_conformance::batches;
use ha_conformance::servers::zookeeper::{Fate, Gate, Gateway, Member, ZooKeeper};
use ha_core::spi::Session;

use super::site::{self, Wrap};
use super::{Test, wire};

pub(crate) const TESTS: &[Test] = &[
    ("batches::each_commit_happens_once_though_the_reply_is_lost", || {
        with_batches(Fate::LoseReply, batches::commit_once)
    }),
    ("batches::a_conflict_of_one_commit_fails_no_other", || {
        with_batches(Fate::Pass, batches::survive_a_conflict)
    }),
    ("batches::a_slow_commit_finds_the_mark_after_later_commits", || {
        with_batches(Fate::LoseReply, batches::survive_slow_callers)
    }),
    ("batches::a_slow_commit_is_not_misled_by_the_retry_of_another", || {
        with_batches(Fate::LoseRequest, batches::survive_slow_callers)
    }),
    ("batches::dropped_commits_leave_no_entries_though_the_reply_is_lost", || {
        with_batches(Fate::LoseReply, batches::survive_dropped_commits)
    }),
    ("batches::a_late_copy_is_not_applied", || late_copy_on(&site::ensemble(), &|backend| backend)),
];

fn is_batch(request: &[u8]) -> bool {
    wire::is_commit(request) && batches::is_batch(request)
}

/// Runs `test` with a session whose batches meet `fate`.
fn with_batches(fate: Fate, test: impl AsyncFnOnce(&dyn Session)) {
    let (zookeeper, count) = (site::servers(1), Arc::new(AtomicUsize::new(0)));
    let (counter, is_fault) = (Arc::clone(&count), !matches!(fate, Fate::Pass));
    let way = Gateway::start(zookeeper.member(0).client_address(), move |request| {
        // The commits of a batch that failed go in a batch again, and must get through some time.
        let is_chosen = is_batch(request) && counter.fetch_add(1, Ordering::Relaxed).is_multiple_of(3);
        if is_chosen { fate.clone() } else { Fate::Pass }
    });
    site::runtime().block_on(async {
        let session = site::session(&*site::connect(&format!("zk://{}/faults", way.address())), "node").await;
        batches::prepare(&*session).await;
        test(&*session).await;
        assert!(count.load(Ordering::Relaxed) > 0, "no commits shared a request");
        assert!(!is_fault || session.doubts() > 0, "nothing was lost");
        session.close().await.unwrap();
    });
}

/// Runs the test on this ensemble, with a wrapped backend.
pub(crate) fn late_copy_on(zookeeper: &ZooKeeper, wrap: Wrap<'_>) {
    let (gate, has_held) = (Gate::default(), Arc::new(AtomicBool::new(false)));
    let way = |member: &Member| {
        let (gate, has_held) = (gate.clone(), Arc::clone(&has_held));
        Gateway::start(member.client_address(), move |request| {
            let is_first = is_batch(request) && !has_held.swap(true, Ordering::Relaxed);
            if is_first { Fate::Hold(gate.clone()) } else { Fate::Pass }
        })
    };
    let ways: Vec<Gateway> = zookeeper.members().iter().map(way).collect();
    let hosts: Vec<String> = ways.iter().map(|way| way.address().to_string()).collect();
    site::runtime().block_on(async {
        // Nothing gets through behind the held copy, so the client tries another server.
        let backend = wrap(site::connect(&format!("zk://{}/faults?timeout=1s", hosts.join(","))));
        let session = site::session(&*backend, "node").await;
        batches::prepare(&*session).await;
        let judge = site::session(&*site::connect(&site::url(zookeeper)), "judge").await;
        let arrive = async {
            assert_eq!(gate.waiting(), 1, "no batch was held back");
            gate.open();
            tokio::time::sleep(Duration::from_secs(2)).await;
        };
        batches::survive_a_late_copy(&*session, &*judge, arrive).await;
        session.close().await.unwrap();
        judge.close().await.unwrap();
    });
}
