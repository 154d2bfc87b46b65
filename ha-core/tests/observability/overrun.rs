//! What becomes of a process whose guarded work blocks after its grant was lost.
//!
//! Each test starts this program again, and the child runs the same test as the service.

use std::os::unix::process::ExitStatusExt as _;
use std::process::{Command, Output};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_core::memory::MemoryBackend;
use ha_core::{Coordinator, Event, OverrunPolicy};
use tracing::span::{Attributes, Id, Record};
use tracing::{Metadata, Subscriber};

use crate::Telling;

const IS_CHILD: &str = "HA_TEST_OVERRUN_CHILD";
const SIGABRT: i32 = 6;
/// How long the work blocks if nothing ends it.
const BLOCKS_FOR: Duration = Duration::from_secs(30);

/// Whether [`Stuck`] blocks its caller.
static IS_STUCK: AtomicBool = AtomicBool::new(false);

#[test]
fn by_default_an_overrun_is_reported_and_the_process_lives() {
    let child = in_a_child(|| {
        lead(OverrunPolicy::Report, |events| {
            let mut events = std::iter::from_fn(|| events.recv_timeout(BLOCKS_FOR).ok());
            assert!(events.any(|event| matches!(event, Event::Overrun { .. })));
        });
    });
    assert!(child.status.success(), "{child:?}");
}

#[test]
fn the_policy_abort_ends_the_process() {
    let child = in_a_child(|| lead(OverrunPolicy::Abort, |_| block_for(BLOCKS_FOR)));
    assert_eq!(child.status.signal(), Some(SIGABRT), "{child:?}");
}

#[test]
fn it_does_so_while_a_subscriber_blocks_the_io_thread() {
    let child = in_a_child(|| {
        tracing::subscriber::set_global_default(Stuck).unwrap();
        lead(OverrunPolicy::Abort, |_| {
            IS_STUCK.store(true, Ordering::SeqCst);
            block_for(BLOCKS_FOR);
        });
    });
    assert_eq!(child.status.signal(), Some(SIGABRT), "{child:?}");
    assert!(String::from_utf8_lossy(&child.stderr).contains("stuck: ha-io"), "{child:?}");
}

#[expect(clippy::disallowed_methods, reason = "a thread that blocks is the fault under test")]
fn block_for(time: Duration) {
    std::thread::sleep(time);
}

/// Runs `service` in a process of its own.
fn in_a_child(service: impl FnOnce()) -> Output {
    if std::env::var_os(IS_CHILD).is_some() {
        service();
        std::process::exit(0);
    }
    let mut child = Command::new("sh");
    child.args(["-c", r#"ulimit -c 0 && exec "$@""#, "sh"]).arg(std::env::current_exe().unwrap());
    child.args(["--exact", "--nocapture", std::thread::current().name().unwrap()]);
    child.env(IS_CHILD, "1").output().unwrap()
}

/// Wins an election, loses the connection to the store, and calls `block` as the guarded work.
#[tokio::main]
async fn lead(policy: OverrunPolicy, block: impl Fn(&Receiver<Event>) + Sync) {
    let (backend, (sender, events)) = (Arc::new(MemoryBackend::new()), channel());
    let builder = Coordinator::builder(backend.clone()).namespace("platform").node("a").overrun(policy);
    let builder = builder.ttl(Duration::from_secs(1)).report_to(Telling(Mutex::new(sender)));
    let (node, events) = (builder.connect().await.unwrap(), Mutex::new(events));
    let work = |_| async {
        backend.faults().cut("a");
        block(&events.lock().unwrap());
        std::process::exit(0)
    };
    node.election("e").unwrap().run(work).await.unwrap()
}

/// A subscriber whose output has stopped accepting lines.
struct Stuck;

impl Subscriber for Stuck {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }

    fn event(&self, _: &tracing::Event<'_>) {
        if IS_STUCK.load(Ordering::SeqCst) {
            eprintln!("stuck: {}", std::thread::current().name().unwrap_or_default());
            block_for(BLOCKS_FOR * 2);
        }
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}
