//! A service that forks after it has connected: to become a daemon, or for a pool of worker processes.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::io::Write;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitCode;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Wake, Waker};
use std::thread::sleep;
use std::time::Duration;

use fork::Fork;
use ha::events::Standing;
use ha::{Coordinator, ErrorKind, LossReason};
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::zookeeper::ZooKeeper;
use ha_conformance::servers::{Folder, Test, need, run_trials, trials};
use ha_conformance::{InTime, timed_out};

fn main() -> ExitCode {
    let tests: &[Test] = ha_conformance::tests!("forks":
        a_child_leaves_its_parent_alone_in_memory,
        a_child_leaves_its_parent_alone_on_a_file,
        a_child_opens_a_file_that_its_parent_has_closed,
        a_child_stays_out_of_the_wakes_that_its_parent_has_begun,
        a_child_leaves_its_parent_alone_on_redis,
        a_child_leaves_its_parent_alone_on_etcd,
        a_child_leaves_its_parent_alone_on_zookeeper,
        a_child_of_a_user_of_zookeeper_client_learns_why_it_cannot_use_that,
    );
    // One at a time: a child can end only if no other thread had a lock of the C library at the
    // fork.
    run_trials(1, trials(&[], &[tests]))
}

/// Short enough to see that the parent still renews.
const TTL: Duration = Duration::from_secs(3);
const PATIENCE: Duration = Duration::from_secs(20);

fn wait<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(future)
}

fn connect(node: &str, url: &str) -> Coordinator {
    wait(ha::builder().node(node).ttl(TTL).connect(url)).unwrap()
}

/// Does `work` in a child of this process. Panics unless it succeeds.
fn in_child(work: impl FnOnce()) {
    match fork::fork().unwrap() {
        Fork::Parent(child) => {
            let status = fork::waitpid(child).unwrap();
            assert_eq!(status, 0, "the child has failed: its message stands above");
        }
        Fork::Child => {
            // What the harness captures in a child is lost.
            let say = |what: &dyn std::fmt::Display| drop(writeln!(std::io::stderr(), "child: {what}"));
            std::panic::set_hook(Box::new(move |panic| say(panic)));
            std::thread::spawn(move || {
                sleep(PATIENCE);
                say(&"a call has not returned");
                std::process::exit(2);
            });
            let result = catch_unwind(AssertUnwindSafe(work));
            std::process::exit(i32::from(result.is_err()));
        }
    }
}

/// Forks while a lock is held. The child loses it and cannot harm it; the parent keeps it.
fn a_child_leaves_its_parent_alone(url: &str, connects_anew: bool) {
    let parent = connect("parent", url);
    let (kept, free) = (parent.mutex("kept").unwrap(), parent.mutex("free").unwrap());
    let guard = wait(kept.acquire_timeout(PATIENCE)).in_time();
    let mut inherited = Some((parent, guard, connect("other", url)));
    in_child(|| {
        let (parent, guard, other) = inherited.take().unwrap();
        assert_eq!(guard.standing(), Standing::Lost(LossReason::Forked));
        assert!(!guard.is_valid());
        assert_eq!(wait(guard.lost()), LossReason::Forked);
        let refused = [
            wait(free.acquire()).map(drop),
            wait(parent.mutex("new").unwrap().try_acquire()).map(drop),
            wait(parent.election("timers").unwrap().campaign()).map(drop),
            wait(parent.group("workers").unwrap().view()).map(drop),
            wait(parent.terminated()),
            wait(parent.work_set::<u32>("items").unwrap().add("one", &1)).map(drop),
        ];
        for refused in refused {
            let error = refused.unwrap_err();
            assert_eq!(error.kind(), ErrorKind::Closed, "{error}");
            assert!(error.to_string().contains("forked"), "{error}");
        }
        assert_eq!(wait(parent.events().next()), None);
        wait(parent.shutdown(PATIENCE)).unwrap();
        wait(guard.release()).unwrap();
        drop((parent, other));
        if connects_anew {
            let child = connect("child", url);
            assert!(wait(child.mutex("kept").unwrap().try_acquire()).unwrap().is_none());
            let guard = wait(child.mutex("free").unwrap().acquire_timeout(PATIENCE)).in_time();
            assert!(guard.is_valid());
            wait(guard.release()).unwrap();
            wait(child.shutdown(PATIENCE)).unwrap();
        }
    });
    let (parent, guard, other) = inherited.take().unwrap();
    sleep(TTL * 3 / 2);
    assert!(guard.is_valid(), "the parent has lost its session");
    assert!(wait(other.mutex("kept").unwrap().try_acquire()).unwrap().is_none());
    wait(guard.release()).unwrap();
    drop(wait(other.mutex("kept").unwrap().acquire_timeout(PATIENCE)).in_time());
    wait(parent.shutdown(PATIENCE)).unwrap();
}

fn a_child_leaves_its_parent_alone_in_memory() {
    a_child_leaves_its_parent_alone("memory:forks", true);
}

fn a_child_leaves_its_parent_alone_on_a_file() {
    let folder = Folder::new("forks");
    // SQLite cannot use in a child what its parent has open.
    a_child_leaves_its_parent_alone(&format!("local://{}/ha.db", folder.path().display()), false);
}

fn a_child_opens_a_file_that_its_parent_has_closed() {
    let folder = Folder::new("forks");
    let url = format!("local://{}/ha.db", folder.path().display());
    for _ in 0..10 {
        let parent = connect("parent", &url);
        let guard = wait(parent.mutex("migrate").unwrap().acquire()).unwrap();
        let grant = guard.grant();
        wait(guard.release()).unwrap();
        wait(parent.shutdown(PATIENCE)).unwrap();
        in_child(|| wait(connect("child", &url).shutdown(PATIENCE)).unwrap());
        // The coordinator and a grant outlive the shutdown, as they do in a service.
        drop((parent, grant));
    }
}

/// Blocks the first thread that wakes it, until the child has ended.
#[derive(Default)]
struct SlowWaker {
    woken_in: OnceLock<u32>,
    child_has_ended: OnceLock<()>,
}

impl Wake for SlowWaker {
    fn wake(self: Arc<Self>) {
        if *self.woken_in.get_or_init(std::process::id) != std::process::id() {
            std::process::exit(3);
        }
        self.child_has_ended.wait();
    }
}

/// The I/O thread wakes callers from a queue. A child must not use that queue: it may be locked, and
/// its wakers belong to the parent.
fn a_child_stays_out_of_the_wakes_that_its_parent_has_begun() {
    let (writer, readers) = (connect("writer", "memory:wakes"), connect("readers", "memory:wakes"));
    let guard = wait(writer.rw_lock("table").unwrap().write()).unwrap();
    let (lock, slow) = (readers.rw_lock("table").unwrap(), Arc::new(SlowWaker::default()));
    let (mut reads, waker) = ([Box::pin(lock.read()), Box::pin(lock.read())], Waker::from(Arc::clone(&slow)));
    for read in &mut reads {
        assert!(read.as_mut().poll(&mut Context::from_waker(&waker)).is_pending());
    }
    // Once the entry of their node is in the queue, one release answers both readers.
    let queued = async {
        while writer.inspect().lock("table").await.unwrap().found.unwrap().waiters.is_empty() {
            tokio::task::yield_now().await;
        }
    };
    wait(async { tokio::time::timeout(PATIENCE, queued).await })
        .unwrap_or_else(|_| timed_out("the readers are not queued"));
    drop(guard);
    slow.woken_in.wait();
    in_child(|| drop(wait(connect("child", "memory:child").mutex("free").unwrap().acquire()).unwrap()));
    slow.child_has_ended.set(()).unwrap();
}

fn a_child_leaves_its_parent_alone_on_redis() {
    let redis = need(Redis::builder().start());
    let address = redis.server(0).address();
    a_child_leaves_its_parent_alone(&format!("redis://{address}?first_use=grant"), true);
}

fn a_child_leaves_its_parent_alone_on_etcd() {
    let etcd = need(Etcd::builder().start());
    a_child_leaves_its_parent_alone(&format!("etcd://{}", etcd.member(0).client_address()), true);
}

fn a_child_leaves_its_parent_alone_on_zookeeper() {
    let zookeeper = need(ZooKeeper::builder().start());
    a_child_leaves_its_parent_alone(&format!("zk://{}/forks", zookeeper.addresses().join(",")), true);
}

fn a_child_of_a_user_of_zookeeper_client_learns_why_it_cannot_use_that() {
    let zookeeper = need(ZooKeeper::builder().start());
    let own = format!("zk://{}", zookeeper.addresses().join(","));
    let of_crate = format!("{own}?client=zookeeper-client");
    let use_once = |node, url| wait(connect(node, url).shutdown(PATIENCE)).unwrap();
    in_child(|| use_once("first", &of_crate));
    use_once("parent", &of_crate);
    in_child(|| {
        let error = wait(ha::builder().ttl(TTL).connect(&of_crate)).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Incompatible, "{error}");
        assert!(error.to_string().contains("forked"), "{error}");
        use_once("child", &own);
    });
    use_once("parent", &of_crate);
}
