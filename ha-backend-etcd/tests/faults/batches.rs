//! Commits that share a request: one is refused or dropped, or the request comes twice or late.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use ha_conformance::batches;
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::{Call, Fate, Gate, Gateway};
use ha_core::spi::Session;

use super::site::{self, Wrap};
use super::{Test, wire};

pub(crate) const TESTS: &[Test] = &[
    ("batches::a_conflict_of_one_commit_fails_no_other", one_conflict),
    ("batches::each_creation_happens_once_though_a_proxy_sends_it_twice", repeated),
    ("batches::dropped_commits_leave_no_entries", dropped),
    ("batches::a_late_copy_is_not_applied", || late_copy_on(&server(), &|backend| backend)),
];

pub(crate) fn server() -> Etcd {
    site::start(Etcd::builder())
}

/// Runs `test` with a session whose batches meet the fate that `fate` returns for their number.
fn with_batches(
    etcd: &Etcd,
    wrap: Wrap<'_>,
    fate: impl Fn(usize) -> Fate + Send + Sync + 'static,
    test: impl AsyncFnOnce(&dyn Session),
) {
    let count = Arc::new(AtomicUsize::new(0));
    site::runtime().block_on(async {
        let counter = Arc::clone(&count);
        let way = Gateway::start(etcd.member(0).client_address(), move |call: &Call<'_>| {
            let is_batch = call.path == wire::TXN && batches::is_batch(call.message);
            if is_batch { fate(counter.fetch_add(1, Ordering::Relaxed)) } else { Fate::Pass }
        });
        let session =
            site::session(&*wrap(site::connect(&format!("etcd://{}", way.address()))), "node").await;
        test(&*session).await;
        session.close().await.unwrap();
    });
    assert!(count.load(Ordering::Relaxed) > 0, "no commits shared a request");
}

fn one_conflict() {
    with_batches(&server(), &|backend| backend, |_| Fate::Pass, batches::survive_a_conflict);
}

fn dropped() {
    with_batches(&server(), &|backend| backend, |_| Fate::Pass, batches::survive_dropped_commits);
}

fn repeated() {
    with_batches(&server(), &|backend| backend, |_| Fate::Twice, batches::create_once);
}

/// Runs the test on this server, with a wrapped backend.
pub(crate) fn late_copy_on(etcd: &Etcd, wrap: Wrap<'_>) {
    let gate = Gate::new();
    let first = Fate::Hold(gate.clone());
    let arrive = async {
        assert_eq!(gate.waiting(), 1, "no batch was held back");
        gate.open();
        tokio::time::sleep(Duration::from_secs(2)).await;
    };
    let fate = move |number| if number == 0 { first.clone() } else { Fate::Pass };
    with_batches(etcd, wrap, fate, async |session| {
        let judge = site::session(&*site::connect(&site::url(etcd)), "judge").await;
        batches::survive_a_late_copy(session, &*judge, arrive).await;
        judge.close().await.unwrap();
    });
}
