//! Futures that are dropped wherever they are, at random, on a real server.

use std::future::Future;
use std::ops::RangeInclusive;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use ha_core::Coordinator;
use ha_core::runtime::{Runtime as _, TokioRuntime};
use ha_core::spi::Backend;

/// How long anybody may be in the way of the next one.
const FREE_WITHIN: Duration = Duration::from_secs(15);

/// When a future is dropped, if it has not ended by then.
#[derive(Clone, Copy, Debug)]
struct DropPoint {
    /// After so many polls.
    polls: u64,
    /// How long it is left alone after each of them: a part of what a commit takes, or several times that.
    pause: Duration,
}

impl DropPoint {
    /// After at most so many polls.
    fn draw(runtime: &TokioRuntime, polls_max: u64) -> Self {
        let draw =
            |range: RangeInclusive<u64>| range.start() + runtime.random() % (range.end() - range.start() + 1);
        // Most pauses are short: then the requests are still on their way.
        let pause_max = 1 << draw(0..=12);
        Self { polls: draw(1..=polls_max), pause: Duration::from_micros(draw(1..=pause_max)) }
    }
}

/// Whether it was dropped; false if it had ended before.
async fn drop_after<T>(DropPoint { polls, pause }: DropPoint, future: impl Future<Output = T>) -> bool {
    let mut future = pin!(future);
    for _ in 0..polls {
        let ended = std::future::poll_fn(|cx| Poll::Ready(future.as_mut().poll(cx).is_ready())).await;
        if ended {
            return false;
        }
        // Coordinators have threads of their own, and a timer of the runtime would be too slow.
        std::thread::sleep(pause);
    }
    true
}

/// Two processes: one that drops futures, and one that may not be hindered by that.
async fn nodes(connect: impl Fn() -> Arc<dyn Backend>) -> [Coordinator; 2] {
    let node = async |name: &str| {
        let builder = Coordinator::builder(connect()).namespace("dropped").node(name);
        builder.ttl(Duration::from_secs(60)).connect().await.unwrap()
    };
    [node("dropping").await, node("other").await]
}

async fn end(nodes: [Coordinator; 2]) {
    for node in nodes {
        node.shutdown(Duration::from_secs(10)).await.unwrap();
    }
}

/// Drops the acquiring of a lock so many times before it ends, each time at another poll.
///
/// # Panics
/// If another node does not get the lock after that.
pub async fn acquires(connect: impl Fn() -> Arc<dyn Backend>, times: usize) {
    let nodes = nodes(connect).await;
    let [mutex, others] = nodes.each_ref().map(|node| node.mutex("m").unwrap());
    let runtime = TokioRuntime::current().unwrap();
    let (mut round, mut dropped) = (0, 0);
    while dropped < times {
        round += 1;
        let point = DropPoint::draw(&runtime, 7);
        // Every fourth time it waits in the queue; otherwise the lock is free.
        let held = if round % 4 == 0 { Some(others.acquire().await.unwrap()) } else { None };
        dropped += usize::from(drop_after(point, mutex.acquire()).await);
        drop(held);
        let guard = others.acquire_timeout(FREE_WITHIN).await;
        let guard =
            guard.unwrap_or_else(|error| panic!("round {round}, {point:?}: somebody is in the way: {error}"));
        guard.release().await.unwrap();
    }
    end(nodes).await;
}

/// Drops a campaign so many times before it ends, each time at another poll.
///
/// # Panics
/// If no other node can lead after that.
pub async fn campaigns(connect: impl Fn() -> Arc<dyn Backend>, times: usize) {
    let nodes = nodes(connect).await;
    let [election, others] = nodes.each_ref().map(|node| node.election("e").unwrap());
    let runtime = TokioRuntime::current().unwrap();
    let (mut round, mut dropped) = (0, 0);
    while dropped < times {
        round += 1;
        let point = DropPoint::draw(&runtime, 5);
        dropped += usize::from(drop_after(point, election.campaign()).await);
        let leading = tokio::time::timeout(FREE_WITHIN, others.campaign()).await;
        let leading = leading.unwrap_or_else(|_| panic!("round {round}, {point:?}: somebody is in the way"));
        leading.unwrap().resign().await.unwrap();
    }
    end(nodes).await;
}
