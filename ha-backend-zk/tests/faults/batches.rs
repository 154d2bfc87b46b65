//! Commits that share a request, of which the reply is lost or a step is refused.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use futures_util::future::join_all;
use ha_conformance::servers::zookeeper::{Fate, Gateway};
use ha_conformance::verbs::Verbs;
use ha_core::spi::{Collection, Key, Name, Naming, Outcome, Session, Stamp, Txn};

use super::{Test, site, wire};

pub(crate) const TESTS: &[Test] = &[
    ("batches::each_commit_happens_once_though_the_reply_is_lost", lost_replies),
    ("batches::a_conflict_of_one_commit_fails_no_other", one_conflict),
];

const QUEUES: usize = 12;
const ROUNDS: usize = 3;

/// Runs `test` with a session whose batches meet the fate that `fate` returns.
fn with_batches(fate: fn() -> Fate, test: impl AsyncFnOnce(&dyn Session)) {
    let (zookeeper, batches) = (site::servers(1), Arc::new(AtomicUsize::new(0)));
    let counter = Arc::clone(&batches);
    let way = Gateway::start(zookeeper.member(0).client_address(), move |request| {
        // The commits of a batch that failed go in a batch again, and must get through some time.
        let is_chosen = wire::is_commit(request)
            && request.windows(3).filter(|part| part == b"/o/").count() > 1
            && counter.fetch_add(1, Ordering::Relaxed).is_multiple_of(3);
        if is_chosen { fate() } else { Fate::Pass }
    });
    site::runtime().block_on(async {
        let session = site::session(&*site::connect(&format!("zk://{}/faults", way.address())), "node").await;
        // A commit goes alone while it has to create its slot or its collection.
        create_all(&*session, "first").await;
        test(&*session).await;
        session.close().await.unwrap();
    });
    assert!(batches.load(Ordering::Relaxed) > 0, "no commits shared a request");
}

fn key(queue: usize, name: &str) -> Key {
    Collection::parse(&[&format!("queue-{queue}")]).unwrap().key(Name::parse(name).unwrap())
}

/// Creates an entry in each queue at the same time.
async fn create_all(session: &dyn Session, name: &str) -> Vec<Stamp> {
    let create = |queue| session.commit(Txn::new().create_owned(key(queue, name), "", Naming::Unique));
    let stamp = |outcome| match outcome {
        Ok(Outcome::Committed(committed)) => committed.stamps[0].clone().unwrap(),
        other => panic!("a creation was answered with {other:?}"),
    };
    join_all((0..QUEUES).map(create)).await.into_iter().map(stamp).collect()
}

/// Deletes the entries at the same time, and returns which deletions were committed.
async fn delete_all(session: &dyn Session, stamps: &[Stamp]) -> Vec<bool> {
    let outcomes =
        join_all(stamps.iter().map(|stamp| session.commit(Txn::new().delete(stamp.clone())))).await;
    for stamp in stamps {
        assert!(session.read(stamp.key()).await.is_none(), "{} is left", stamp.key());
    }
    outcomes.into_iter().map(|outcome| outcome.unwrap().is_committed()).collect()
}

/// A second copy of a creation or a deletion would be a conflict.
fn lost_replies() {
    let test = async |session: &dyn Session| {
        for round in 0..ROUNDS {
            let stamps = create_all(session, &format!("entry-{round}")).await;
            for stamp in &stamps {
                assert_eq!(session.read(stamp.key()).await.unwrap().created(), stamp.created());
            }
            assert_eq!(delete_all(session, &stamps).await, [true; QUEUES]);
        }
        assert!(session.doubts() > 0, "no reply was lost");
    };
    with_batches(|| Fate::LoseReply, test);
}

fn one_conflict() {
    let test = async |session: &dyn Session| {
        for gone in 1..=ROUNDS {
            let stamps = create_all(session, &format!("entry-{gone}")).await;
            delete_all(session, &stamps[gone..=gone]).await;
            let expected: Vec<bool> = (0..QUEUES).map(|queue| queue != gone).collect();
            assert_eq!(delete_all(session, &stamps).await, expected);
        }
    };
    with_batches(|| Fate::Pass, test);
}
