//! One generic function on each implementation of `Acquire`, and on a mock.

use std::sync::Mutex;

use ha::acquire::{Acquire, AcquireExt, Guard, Permits, Read, Txn, Write, async_trait};
use ha::testing::{Cluster, MockGrant, member, view};
use ha::{Coordinator, Effect, Error, ErrorKind, LossReason};
use tokio::time::{sleep, timeout};

use crate::{SECOND, for_a_while};

/// `rival` wants what `lock` holds.
async fn excludes<A: Acquire + ?Sized>(lock: &A, rival: &A) {
    let guard = lock.acquire().await.unwrap();
    let grant = guard.grant().clone();
    assert!(guard.is_valid(), "{lock:?}");
    assert!(rival.try_acquire().await.unwrap().is_none(), "{lock:?}");
    for_a_while(SECOND, guard.lost()).await;
    guard.release().await.unwrap();
    assert_eq!(grant.lost().await, LossReason::Released, "{lock:?}");
    // Slots learn of a release by a watch.
    sleep(SECOND).await;
    let next = rival.try_acquire().await.unwrap().unwrap_or_else(|| panic!("{rival:?}"));
    assert!(next.grant().token() > grant.token(), "{lock:?}");
    next.release().await.unwrap();
}

/// Each implementation, with a rival.
fn pairs(node: &Coordinator) -> Result<Vec<[Box<dyn Acquire>; 2]>, Error> {
    let table = node.rw_lock("table")?;
    let disks = node.semaphore("disks", 3)?;
    Ok(vec![
        [Box::new(node.mutex("a")?), Box::new(node.mutex("a")?)],
        [Box::new(node.lock_all(["a", "b"])?), Box::new(node.mutex("b")?)],
        [Box::new(Read::of(table.clone())), Box::new(Write::of(table.clone()))],
        [Box::new(Write::of(table.clone())), Box::new(Read::of(table))],
        [Box::new(disks.clone()), Box::new(Permits::of(disks.clone(), 3))],
        [Box::new(Permits::of(disks.clone(), 2)), Box::new(Permits::of(disks, 2))],
        [Box::new(node.election("timers")?), Box::new(node.election("timers")?)],
        [Box::new(node.slots("shards", 1)?), Box::new(node.slots("shards", 1)?)],
    ])
}

#[tokio::test(start_paused = true)]
async fn each_recipe_excludes_its_rival() {
    let cluster = Cluster::new();
    let (a, b) = (cluster.connect("a").await.unwrap(), cluster.connect("b").await.unwrap());
    for ([lock, _], [_, rival]) in pairs(&a).unwrap().iter().zip(&pairs(&b).unwrap()) {
        excludes(&**lock, &**rival).await;
    }
}

#[tokio::test(start_paused = true)]
async fn each_guard_fences_writes_until_it_is_lost() {
    let cluster = Cluster::new();
    let (a, b) = (cluster.connect("a").await.unwrap(), cluster.connect("b").await.unwrap());
    for [lock, _] in pairs(&a).unwrap() {
        let guard = lock.acquire().await.unwrap();
        let holds = async || b.store().commit(guard.fence(Txn::new())).await.unwrap().is_committed();
        assert!(holds().await, "{lock:?}");
        cluster.expire("a");
        timeout(10 * SECOND, guard.lost()).await.unwrap();
        assert!(!guard.is_valid() && !holds().await, "{lock:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn each_recipe_is_held_for_as_long_as_its_work() {
    let cluster = Cluster::new();
    let a = cluster.connect("a").await.unwrap();
    let b = cluster.connect("b").await.unwrap();
    for ([lock, _], [_, rival]) in pairs(&a).unwrap().iter().zip(&pairs(&b).unwrap()) {
        let work = |_| async { rival.try_acquire().await.unwrap().is_none() };
        assert!(lock.hold(work).await.unwrap(), "{lock:?}");
        timeout(SECOND, rival.hold(|_| async {})).await.unwrap().unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn work_is_dropped_before_a_rival_gets_its_lost_lock() {
    let cluster = Cluster::new();
    let a = cluster.connect("a").await.unwrap();
    let b = cluster.connect("b").await.unwrap();
    let resource = tokio::sync::Mutex::new(());
    for ([lock, _], [_, rival]) in pairs(&a).unwrap().iter().zip(&pairs(&b).unwrap()) {
        let cut_off = lock.hold(|_| async {
            let _in_use = resource.lock().await;
            cluster.cut("a");
            std::future::pending::<()>().await;
        });
        let takes_over = async {
            sleep(SECOND).await;
            rival.hold(|_| async { resource.try_lock().is_ok() }).await
        };
        let (lost, is_alone) = tokio::join!(cut_off, takes_over);
        let error = lost.unwrap_err();
        assert_eq!((error.kind(), error.effect()), (ErrorKind::SessionLost, Effect::Unknown), "{lock:?}");
        assert!(is_alone.unwrap(), "{lock:?}");
        cluster.heal("a");
        sleep(30 * SECOND).await;
    }
}

#[derive(Debug, Default)]
struct Mock(Mutex<Vec<MockGrant>>);

#[async_trait]
impl Acquire for Mock {
    async fn acquire(&self) -> Result<Box<dyn Guard>, Error> {
        Ok(self.try_acquire().await?.unwrap())
    }

    async fn try_acquire(&self) -> Result<Option<Box<dyn Guard>>, Error> {
        let granted = self.0.lock().unwrap().clone();
        if granted.iter().any(Guard::is_valid) {
            return Ok(None);
        }
        let grant = MockGrant::new("mock", granted.len() as u64).await?;
        self.0.lock().unwrap().push(grant.clone());
        Ok(Some(Box::new(grant)))
    }
}

#[tokio::test(start_paused = true)]
async fn a_mock_passes_the_same_function() {
    let mock = Mock::default();
    excludes(&mock, &mock).await;
}

#[tokio::test(start_paused = true)]
async fn a_mock_grant_lasts_until_the_test_ends_it() {
    let mock = MockGrant::new("deploy", 7).await.unwrap();
    let grant = mock.grant();
    assert_eq!((grant.name(), grant.token().as_u64()), ("deploy", 7));
    for_a_while(60 * SECOND, grant.lost()).await;
    mock.end(LossReason::Drained);
    assert!(!grant.is_valid() && grant.cancellation().is_cancelled());
    assert_eq!(grant.lost().await, LossReason::Drained);
}

#[test]
fn a_view_has_the_members_of_the_test() {
    let mut starting = member("a");
    starting.ready = false;
    let view = view([member("b"), starting]);
    let members: Vec<_> = view.members().map(|it| (it.node.as_str(), it.is_available())).collect();
    assert_eq!(members, [("a", false), ("b", true)]);
    assert!(view.is_current());
}
