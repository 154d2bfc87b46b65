//! Servers that are cut off from the others and keep answering their clients.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use ha_backend_zk::raw::Client;
use ha_conformance::history::{Event, Recipe};
use ha_conformance::servers::Recorder;
use ha_conformance::servers::holder::{Holder, Work};
use ha_conformance::servers::zookeeper::ZooKeeper;
use ha_conformance::timed_out;

use super::Test;
use super::site::{self, LONG, TESTBED};

pub(crate) const TESTS: &[Test] = &[
    ("cut_off::a_holder_on_a_follower_without_its_leader_stops_before_the_next_one_begins", follower),
    ("cut_off::a_holder_on_a_leader_without_followers_stops_before_the_next_one_begins", leader),
];

/// The lock that is held, and the path of its queue.
const LOCK: &str = "kept";
const PLACES: &str = "/faults/faults/e/lock.kept";

/// How often the server that is cut off is asked.
const PAUSE: Duration = Duration::from_millis(50);

/// Three servers that keep their roles for much longer than a silent session lasts.
fn ensemble() -> ZooKeeper {
    let builder = ZooKeeper::builder().members(3).separable().setting("syncLimit", "600");
    builder.start().unwrap_or_else(|missing| panic!("{missing}"))
}

fn follower() {
    let zookeeper = ensemble();
    let alone = (zookeeper.leader() + 1) % 3;
    overlapped_by_none(&zookeeper, alone, false, || {});
}

fn leader() {
    let zookeeper = ensemble();
    let alone = zookeeper.leader();
    overlapped_by_none(&zookeeper, alone, true, || {
        // They would wait for their leader as long as it waits for them.
        let others: Vec<_> = (0..3).filter(|member| *member != alone).collect();
        others.iter().for_each(|member| zookeeper.member(*member).kill());
        others.iter().for_each(|member| zookeeper.member(*member).launch());
    });
}

/// Cuts the holder's server off. A second node gets the lock while that server still shows the
/// first one's entry. `sync` says whether the server keeps answering `sync` too.
fn overlapped_by_none(zookeeper: &ZooKeeper, alone: usize, sync: bool, others_go_on: impl FnOnce()) {
    let scene = TESTBED.scene(zookeeper);
    let addresses = zookeeper.addresses();
    let (cut_off, others): (Vec<_>, Vec<_>) =
        addresses.into_iter().enumerate().partition(|(member, _)| *member == alone);
    let url = |members: &[(usize, String)]| {
        let hosts: Vec<&str> = members.iter().map(|(_, address)| address.as_str()).collect();
        format!("zk://{}/faults", hosts.join(","))
    };
    let mut first = scene.start_at(&url(&cut_off), "first", Work::hold(Recipe::Mutex, LOCK));
    first.wait_for_grant(1, LONG);
    let runtime = site::runtime();
    let sight = runtime.block_on(Sight::of_the_only_place(&cut_off[0].1, sync));
    let mut second = scene.start_at(&url(&others), "second", Work::hold(Recipe::Mutex, LOCK));
    second.wait_for("waiting", 1, LONG, |event| matches!(event, Event::Asked { .. }));

    let fault = scene.fault("cut off a server", None);
    zookeeper.cut_off(alone);
    others_go_on();
    second.wait_for_grant(1, LONG);
    sight.wait_beyond(granted_at(&second));
    first.wait_for_loss(LONG);

    zookeeper.rejoin();
    zookeeper.wait_until_ready();
    scene.healed(fault);
    second.end();
    // The first node gets the lock again on a new session, after the second one.
    first.wait_for_grant(2, LONG);
    TESTBED.end(&scene, &mut [first]);
}

/// When the holder got its first grant, on the clock of the records.
fn granted_at(holder: &Holder) -> u64 {
    let history = holder.history();
    let granted = history.records().iter().find(|record| matches!(record.event, Event::Granted { .. }));
    granted.unwrap().at
}

/// What a client sees on one server, which it stays connected to.
struct Sight {
    /// When it last asked and was told that the place is still there.
    asked: Arc<AtomicU64>,
    _asking: tokio_util::sync::DropGuard,
}

impl Sight {
    /// Looks at the only place in the queue of the lock, again and again.
    async fn of_the_only_place(server: &str, sync: bool) -> Self {
        let client = Client::connect(&[server.to_owned()], LONG).await.unwrap();
        let mut names = client.children(PLACES).await.unwrap();
        let place = format!("{PLACES}/{}", names.pop().unwrap());
        assert!(names.is_empty(), "others are in the queue: {names:?}");
        let (asked, done) = (Arc::new(AtomicU64::new(0)), tokio_util::sync::CancellationToken::new());
        let last = Arc::clone(&asked);
        tokio::spawn(done.clone().run_until_cancelled_owned(async move {
            loop {
                let now = Recorder::now();
                let is_synced = if sync { client.sync(PLACES).await.is_ok() } else { true };
                if is_synced && client.exists(&place).await.is_ok_and(|exists| exists) {
                    last.store(now, Ordering::SeqCst);
                }
                tokio::time::sleep(PAUSE).await;
            }
        }));
        Self { asked, _asking: done.drop_guard() }
    }

    /// Waits until the server was asked after `at` and still said that the place is there.
    fn wait_beyond(&self, at: u64) {
        let deadline = Recorder::now() + u64::try_from(LONG.as_nanos()).unwrap();
        while self.asked.load(Ordering::SeqCst) <= at {
            if Recorder::now() >= deadline {
                timed_out(
                    "the server did not answer any more when the next one had the lock, so nothing is shown",
                );
            }
            std::thread::sleep(PAUSE);
        }
    }
}
