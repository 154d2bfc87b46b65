//! Commits whose answer is lost, and copies of them that arrive late.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_conformance::kinds::{self, KINDS, key};
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::{Call, Fate, Gate, Gateway};
use ha_conformance::verbs::Verbs as _;
use ha_core::Coordinator;
use ha_core::spi::Session;
use tokio::task::JoinSet;

use super::site::{self, Wrap};
use super::{Test, wire};

pub(crate) const TESTS: &[Test] = &[
    ("late::a_reply_that_is_lost_after_each_kind_of_commit_changes_nothing", lost_replies),
    ("late::a_commit_that_a_proxy_sends_twice_is_done_once_and_says_so", repeated),
    ("late::a_copy_that_arrives_when_its_guard_is_true_again_is_not_applied", late_copies),
    ("late::locks_whose_requests_went_together_lose_nothing_with_an_answer", lost_together),
    ("late::a_deletion_that_arrives_just_before_it_is_repeated_is_done", overtaken),
];

/// What the next commit of the node meets; later ones pass.
type Next = Arc<Mutex<Option<Fate>>>;

/// A session whose ways to all members obey `next`.
async fn session(etcd: &Etcd, next: &Next, wrap: Wrap<'_>) -> (Arc<dyn Session>, Vec<Gateway>) {
    let way = |member: &ha_conformance::servers::etcd::Member| {
        let next = Arc::clone(next);
        Gateway::start(member.client_address(), move |call: &Call<'_>| {
            let is_commit = call.path == wire::TXN && wire::is_commit(call.message);
            let fate = is_commit.then(|| next.lock().unwrap().take()).flatten();
            fate.unwrap_or(Fate::Pass)
        })
    };
    let ways: Vec<Gateway> = etcd.members().iter().map(way).collect();
    let hosts: Vec<String> = ways.iter().map(|way| way.address().to_string()).collect();
    let backend = wrap(site::connect(&format!("etcd://{}", hosts.join(","))));
    (site::session(&*backend, "node").await, ways)
}

fn lost_replies() {
    let etcd = site::cluster();
    site::runtime().block_on(async {
        let next = Next::default();
        let (session, _ways) = session(&etcd, &next, &|backend| backend).await;
        let lose = || *next.lock().unwrap() = Some(Fate::LoseReply);
        kinds::survive_lost_replies(&*session, lose, || next.lock().unwrap().is_none()).await;
        session.close().await.unwrap();
    });
}

fn repeated() {
    let etcd = site::cluster();
    site::runtime().block_on(async {
        let next = Next::default();
        let (session, _ways) = session(&etcd, &next, &|backend| backend).await;
        for kind in KINDS {
            let txn = kinds::prepare(&*session, kind, kind).await;
            *next.lock().unwrap() = Some(Fate::Twice);
            if kind == "delete unique" {
                // The owner cannot tell whether this commit or an earlier one deleted it, and need
                // not know.
                drop(session.commit(txn).await.unwrap());
                assert!(session.read(&key(kind)).await.is_none(), "it is still there");
            } else {
                let committed = kinds::commit(&*session, kind, txn).await;
                for (name, stamp) in kinds::names(kind).iter().zip(committed.stamps) {
                    let entry = session.read(&key(name)).await;
                    assert_eq!(entry.map(|entry| entry.stamp().clone()), stamp, "{kind}: {name}");
                }
            }
            assert!(next.lock().unwrap().is_none(), "{kind}: it was not sent twice");
        }
        session.close().await.unwrap();
    });
}

fn late_copies() {
    late_copies_on(&site::cluster(), &|backend| backend);
}

/// The test, on a cluster and with a backend that is wrapped.
pub(crate) fn late_copies_on(etcd: &Etcd, wrap: Wrap<'_>) {
    site::runtime().block_on(async {
        let next = Next::default();
        let (session, _ways) = session(etcd, &next, wrap).await;
        let judge = site::session(&*site::connect(&site::url(etcd)), "judge").await;
        let gate = Gate::new();
        // Also behind the answers of its members: each copy is the same bytes.
        let hold = || *next.lock().unwrap() = Some(Fate::Hold(gate.clone()));
        let arrive = async {
            assert_eq!(gate.waiting(), 2 * KINDS.len(), "each of them has a copy that is still under way");
            gate.open();
            tokio::time::sleep(Duration::from_secs(2)).await;
        };
        kinds::survive_late_copies(&*session, &*judge, hold, arrive).await;
        session.close().await.unwrap();
        judge.close().await.unwrap();
    });
}

/// A copy can arrive after the check for its mark, and before the retry.
fn overtaken() {
    let etcd = site::cluster();
    site::runtime().block_on(async {
        let (gate, commits) = (Gate::new(), Arc::new(AtomicUsize::new(2)));
        let way = |member: &ha_conformance::servers::etcd::Member| {
            let (gate, commits) = (gate.clone(), Arc::clone(&commits));
            Gateway::start(member.client_address(), move |call: &Call<'_>| {
                if call.path != wire::TXN || !wire::is_commit(call.message) {
                    return Fate::Pass;
                }
                match commits.fetch_add(1, Ordering::SeqCst) {
                    0 => Fate::Hold(gate.clone()),
                    1 => {
                        gate.open();
                        Fate::Delay(Duration::from_millis(500))
                    }
                    _ => Fate::Pass,
                }
            })
        };
        let ways: Vec<Gateway> = etcd.members().iter().map(way).collect();
        let hosts: Vec<String> = ways.iter().map(|way| way.address().to_string()).collect();
        let session = site::session(&*site::connect(&format!("etcd://{}", hosts.join(","))), "node").await;
        let txn = kinds::prepare(&*session, "delete unique", "place").await;
        commits.store(0, Ordering::SeqCst);
        kinds::commit(&*session, "delete unique", txn).await;
        assert!(commits.load(Ordering::SeqCst) > 1, "it was not repeated");
        session.close().await.unwrap();
    });
}

/// Many locks of one process go in few requests, and each answer that is lost is lost to several of
/// them.
fn lost_together() {
    const LOCKS: usize = 32;
    let etcd = site::cluster();
    site::runtime().block_on(async {
        let (commits, together) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicUsize::new(0)));
        let way = |member: &ha_conformance::servers::etcd::Member| {
            let (commits, together) = (Arc::clone(&commits), Arc::clone(&together));
            Gateway::start(member.client_address(), move |call: &Call<'_>| {
                if call.path != wire::TXN || !wire::is_commit(call.message) {
                    return Fate::Pass;
                }
                let is_lost = commits.fetch_add(1, Ordering::SeqCst) % 5 == 4;
                if is_lost && !wire::is_one_commit(call.message) {
                    together.fetch_add(1, Ordering::SeqCst);
                }
                if is_lost { Fate::LoseReply } else { Fate::Pass }
            })
        };
        let ways: Vec<Gateway> = etcd.members().iter().map(way).collect();
        let hosts: Vec<String> = ways.iter().map(|way| way.address().to_string()).collect();
        let node = async |url: &str, name: &str| {
            let builder = Coordinator::builder(site::connect(url)).namespace(site::NAMESPACE).node(name);
            builder.ttl(Duration::from_secs(30)).connect().await.unwrap()
        };
        let here = node(&format!("etcd://{}", hosts.join(",")), "here").await;
        let mut tokens = vec![None; LOCKS];
        while together.load(Ordering::SeqCst) < 3 {
            let mut tasks = JoinSet::new();
            for lock in 0..LOCKS {
                let mutex = here.mutex(&format!("lock-{lock}")).unwrap();
                tasks.spawn(async move {
                    let guard = mutex.acquire().await.unwrap();
                    let token = guard.token();
                    guard.release().await.unwrap();
                    (lock, token)
                });
            }
            for (lock, token) in tasks.join_all().await {
                assert!(
                    tokens[lock].replace(token) < Some(token),
                    "unsafe: the tokens of lock {lock} do not grow"
                );
            }
        }
        // A commit that was applied twice, or not undone, would be in the way.
        let there = node(&site::url(&etcd), "there").await;
        for lock in 0..LOCKS {
            let guard = there.mutex(&format!("lock-{lock}")).unwrap().try_acquire().await.unwrap();
            assert!(guard.is_some(), "something is left of lock {lock}");
        }
    });
}
