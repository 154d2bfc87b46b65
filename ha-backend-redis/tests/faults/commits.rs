//! Commits whose answers are lost, and copies that arrive late.

use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use futures_util::FutureExt;
use ha_conformance::kinds;
use ha_core::spi::{Collection, Name, Session, Txn};
use ha_core::work_set::{Added, Item};
use ha_core::{Coordinator, ErrorKind};

use crate::gateway::{Fate, Kind};
use crate::servers::{Servers, Topology, Ways, connect};
use crate::site::{self, Test};
use ha_conformance::servers::redis::Redis;

pub(crate) const TESTS: &[Test] = &[
    ("commits::a_request_or_reply_that_is_lost_with_each_kind_of_commit_changes_nothing", lost),
    ("commits::a_copy_that_arrives_when_its_guard_is_true_again_is_not_applied", late_copies),
    ("commits::one_whose_script_is_lost_is_applied_once", || lost_scripts(Fate::LoseRequest)),
    ("commits::one_whose_script_is_not_answered_is_applied_once", || lost_scripts(Fate::LoseReply)),
    ("commits::one_whose_script_is_late_is_applied_once", late_scripts),
    ("commits::none_is_sent_once_the_session_is_being_closed", closing),
    ("commits::a_worker_has_what_it_took_though_nobody_told_it", takes),
    ("commits::a_take_that_arrives_when_there_is_something_again_takes_nothing", late_takes),
];

/// Longer than it takes to send a commit again, and to undo it.
const LATE: Duration = Duration::from_secs(5);

/// What the next commit of the node meets; later ones pass.
type Next = Arc<Mutex<Option<Fate>>>;

/// Ways to the servers on which the next request of the kind `which` meets its fate.
fn ways(servers: &Servers, which: Kind, next: &Next) -> Ways {
    let next = Arc::clone(next);
    Ways::to(servers, move |kind| {
        let fate = (kind == which).then(|| next.lock().unwrap().take()).flatten();
        fate.unwrap_or(Fate::Pass)
    })
}

/// A session whose ways to the servers obey `next`.
async fn session(servers: &Servers, next: &Next) -> (Arc<dyn Session>, Ways) {
    let ways = ways(servers, Kind::Commit, next);
    (site::session(&format!("{}&timeout=300ms", ways.url()), "node").await, ways)
}

fn lost() {
    for (deployment, fate) in [
        (Topology::One, Fate::LoseReply),
        (Topology::One, Fate::LoseRequest),
        (Topology::Sentinels, Fate::LoseReply),
    ] {
        let servers = site::start(deployment, Redis::builder());
        site::runtime().block_on(async {
            let next = Next::default();
            let (session, _ways) = session(&servers, &next).await;
            let lose = || *next.lock().unwrap() = Some(fate);
            kinds::survive_lost_replies(&*session, lose, || next.lock().unwrap().is_none()).await;
            session.close().await.unwrap();
        });
    }
}

fn closing() {
    let servers = site::one();
    site::runtime().block_on(async {
        let (session, _ways) = session(&servers, &Next::default()).await;
        drop(session.close().now_or_never());
        let key = Collection::parse(&["c"]).unwrap().key(Name::parse("a").unwrap());
        let refusal = session.commit(Txn::new().create(key, "")).now_or_never().expect("a request was sent");
        assert_eq!(refusal.unwrap_err().kind(), ErrorKind::Closed);
        session.close().await.unwrap();
    });
}

fn late_copies() {
    let servers = site::one();
    site::runtime().block_on(async {
        let next = Next::default();
        let (session, _ways) = session(&servers, &next).await;
        let judge = site::session(&servers.url(), "judge").await;
        let hold = || *next.lock().unwrap() = Some(Fate::Delay(LATE));
        // The last one was sent before this begins.
        kinds::survive_late_copies(&*session, &*judge, hold, tokio::time::sleep(LATE * 3 / 2)).await;
        session.close().await.unwrap();
        judge.close().await.unwrap();
    });
}

/// The server forgets its scripts, and the one that the next commit sends meets `fate`.
fn miss_script(servers: &Servers, next: &Next, fate: Fate) {
    assert!(next.lock().unwrap().replace(fate).is_none(), "the last commit sent no script");
    servers.primary_of(site::NAMESPACE).tell(&["SCRIPT", "FLUSH"]);
}

fn lost_scripts(fate: Fate) {
    let servers = site::one();
    site::runtime().block_on(async {
        let next = Next::default();
        let ways = ways(&servers, Kind::Load, &next);
        let session = site::session(&format!("{}&timeout=300ms", ways.url()), "node").await;
        let lose = || miss_script(&servers, &next, fate);
        kinds::survive_lost_replies(&*session, lose, || next.lock().unwrap().is_none()).await;
    });
}

/// The repeated commit follows its script on the same connection, and is as late.
///
/// All scripts are held until the last commit has ended. If one arrived just after a flush, the next
/// commit would find it on the server and send none.
fn late_scripts() {
    static RELEASED: OnceLock<()> = OnceLock::new();
    let servers = site::one();
    site::runtime().block_on(async {
        let next = Next::default();
        let ways = ways(&servers, Kind::Load, &next);
        let session = site::session(&format!("{}&timeout=300ms", ways.url()), "node").await;
        let judge = site::session(&servers.url(), "judge").await;
        let hold = || miss_script(&servers, &next, Fate::Hold(&RELEASED));
        let arrive = async {
            RELEASED.set(()).unwrap();
            tokio::time::sleep(LATE).await;
        };
        kinds::survive_late_copies(&*session, &*judge, hold, arrive).await;
    });
}

async fn node(url: &str, name: &str) -> Coordinator {
    let builder = Coordinator::builder(connect(url)).namespace(site::NAMESPACE).node(name);
    builder.ttl(Duration::from_secs(60)).connect().await.unwrap()
}

fn takes() {
    let servers = site::one();
    site::runtime().block_on(async {
        let next = Next::default();
        let ways = ways(&servers, Kind::Take, &next);
        let node = node(&format!("{}&timeout=300ms", ways.url()), "worker").await;
        let work = node.work_set::<u32>("told-late").unwrap();
        let added = work.add_all((0..30).map(|at| Item::new(format!("i-{at:02}"), at))).await.unwrap();
        assert!(added.iter().all(Added::is_new));
        for (fate, expected) in [(Fate::LoseReply, 0..10), (Fate::LoseRequest, 10..20), (Fate::Pass, 20..30)]
        {
            *next.lock().unwrap() = Some(fate);
            let claims = work.claim(10).await.unwrap();
            assert!(next.lock().unwrap().is_none(), "nothing was taken");
            let items: Vec<u32> = claims.iter().map(|claim| *claim.item()).collect();
            assert_eq!(items, expected.collect::<Vec<_>>(), "{fate:?}");
            for claim in claims {
                assert!(claim.complete(&()).await.unwrap().is_applied());
            }
        }
        assert!(work.claim(1).await.unwrap().is_empty());
        node.shutdown(Duration::from_secs(5)).await.unwrap();
    });
}

/// Nothing but the epoch keeps such a copy away: the worker has written nothing since.
fn late_takes() {
    let servers = site::one();
    site::runtime().block_on(async {
        let next = Next::default();
        let ways = ways(&servers, Kind::Take, &next);
        let worker = node(&format!("{}&timeout=300ms", ways.url()), "worker").await;
        let adder = node(&servers.url(), "adder").await;
        let work = worker.work_set::<u32>("late").unwrap();
        *next.lock().unwrap() = Some(Fate::Delay(LATE));
        assert!(work.claim(10).await.unwrap().is_empty());
        assert!(next.lock().unwrap().is_none(), "the store was not asked to choose");
        let items = (0..10).map(|at| Item::new(format!("i-{at:02}"), at));
        let added = adder.work_set::<u32>("late").unwrap().add_all(items).await.unwrap();
        assert!(added.iter().all(Added::is_new));
        // By then the copy has arrived.
        tokio::time::sleep(LATE * 3 / 2).await;
        let claims = work.claim(10).await.unwrap();
        assert_eq!(claims.len(), 10, "the rest was taken for no worker");
        for claim in claims {
            assert!(claim.complete(&()).await.unwrap().is_applied());
        }
        for node in [worker, adder] {
            node.shutdown(Duration::from_secs(5)).await.unwrap();
        }
    });
}
