//! A service is told to end, and ends in good order. A file of its own: the signal goes to the whole process.
#![cfg(target_os = "linux")]
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Waker};
use std::time::Duration;

use ha_core::Coordinator;
use ha_core::memory::MemoryBackend;
use ha_core::runtime::TokioRuntime;
use rustix::process::{Signal, getpid, kill_process};
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::timeout;

const LONG: Duration = Duration::from_secs(20);

fn waits(call: Pin<&mut impl Future>) -> bool {
    call.poll(&mut Context::from_waker(Waker::noop())).is_pending()
}

fn send(signal: Signal) {
    kill_process(getpid(), signal).unwrap();
}

/// The tasks of the coordinator share the thread of the test, so none of them runs before a signal is sent.
async fn a_signal_right_after_the_first_poll_is_caught() {
    let builder = Coordinator::builder(Arc::new(MemoryBackend::new())).node("box-1");
    let node = builder.runtime(Arc::new(TokioRuntime::current().unwrap())).connect().await.unwrap();
    let mut terminated = pin!(node.terminated());
    assert!(waits(terminated.as_mut()));
    send(Signal::TERM);
    timeout(LONG, terminated).await.unwrap().unwrap();
}

async fn a_signal_between_two_calls_ends_the_second(node: &Coordinator) {
    assert!(waits(pin!(node.terminated())));
    let mut witness = signal(SignalKind::terminate()).unwrap();
    send(Signal::TERM);
    witness.recv().await;
    timeout(LONG, node.terminated()).await.expect("the signal is lost").unwrap();
}

async fn the_next_signal_ends_all_calls_that_wait(node: &Coordinator) {
    let clone = node.clone();
    let (mut one, mut other) = (pin!(node.terminated()), pin!(clone.terminated()));
    assert!(waits(one.as_mut()) && waits(other.as_mut()), "a signal counts twice");
    send(Signal::INT);
    timeout(LONG, one).await.unwrap().unwrap();
    timeout(LONG, other).await.unwrap().unwrap();
}

async fn a_signal_ends_a_service_and_hands_over() {
    let connect = async |name| ha::builder().node(name).connect("memory:run").await.unwrap();
    let (node, other) = (connect("box-1").await, connect("box-2").await);
    let election = node.election("timers").unwrap();
    let lead = async |(), _| {
        send(Signal::TERM);
        std::future::pending().await
    };
    timeout(LONG, Box::pin(node.run(election.run_with((), lead)))).await.unwrap().unwrap();
    assert_eq!(other.election("timers").unwrap().leader().await.unwrap(), None);
}

// One test: a second one in this process would get the signals of the first.
#[tokio::test]
async fn a_service_misses_no_signal_and_shuts_down_by_itself() {
    a_signal_right_after_the_first_poll_is_caught().await;
    a_signal_ends_a_service_and_hands_over().await;

    let node = ha::builder().node("box-1").connect("memory:terminated").await.unwrap();
    let guard = node.mutex("deploy").unwrap().acquire().await.unwrap();
    a_signal_between_two_calls_ends_the_second(&node).await;
    the_next_signal_ends_all_calls_that_wait(&node).await;
    drop(guard);
    node.shutdown(Duration::from_secs(5)).await.unwrap();
}
