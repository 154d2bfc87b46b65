//! Drops futures at random points on a real server, and checks that they block no other node.

use std::future::Future;
use std::ops::RangeInclusive;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use ha_core::Coordinator;
use ha_core::runtime::{Runtime as _, TokioRuntime};
use ha_core::spi::Backend;

use crate::timed_out;
use crate::timeout::is_stall;

/// How long a dropped future may block the other node.
const FREE_WITHIN: Duration = Duration::from_secs(15);

/// The point at which an unfinished future is dropped.
#[derive(Clone, Copy, Debug)]
struct DropPoint {
    /// The number of polls before the drop.
    polls: u64,
    /// The pause after each poll. It ranges from a fraction of a commit to several commits.
    pause: Duration,
}

impl DropPoint {
    /// Draws a point with at most `polls_max` polls.
    fn draw(runtime: &TokioRuntime, polls_max: u64) -> Self {
        let draw =
            |range: RangeInclusive<u64>| range.start() + runtime.random() % (range.end() - range.start() + 1);
        // Most pauses are short, so that the requests are still in flight.
        let pause_max = 1 << draw(0..=12);
        Self { polls: draw(1..=polls_max), pause: Duration::from_micros(draw(1..=pause_max)) }
    }
}

/// Returns `true` if the future was dropped, and `false` if it completed first.
async fn drop_after<T>(DropPoint { polls, pause }: DropPoint, future: impl Future<Output = T>) -> bool {
    let mut future = pin!(future);
    for _ in 0..polls {
        let ended = std::future::poll_fn(|cx| Poll::Ready(future.as_mut().poll(cx).is_ready())).await;
        if ended {
            return false;
        }
        // A timer of the runtime would be too coarse. Blocking is safe, because coordinators have
        // their own threads.
        std::thread::sleep(pause);
    }
    true
}

/// Connects two nodes: one that drops futures, and one that must not be blocked by that.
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

/// Drops `times` unfinished calls of `acquire`, each at a random poll.
///
/// # Panics
/// If another node cannot get the lock afterwards.
pub async fn acquires(connect: impl Fn() -> Arc<dyn Backend>, times: usize) {
    let nodes = nodes(connect).await;
    let [mutex, others] = nodes.each_ref().map(|node| node.mutex("m").unwrap());
    let runtime = TokioRuntime::current().unwrap();
    let (mut round, mut dropped) = (0, 0);
    while dropped < times {
        round += 1;
        let point = DropPoint::draw(&runtime, 7);
        // In every fourth round the call waits in the queue. Otherwise the lock is free.
        let held = if round % 4 == 0 { Some(others.acquire().await.unwrap()) } else { None };
        dropped += usize::from(drop_after(point, mutex.acquire()).await);
        drop(held);
        let guard = others.acquire_timeout(FREE_WITHIN).await;
        let guard = match guard {
            Err(error) if is_stall(&error) => {
                timed_out(format!("round {round}, {point:?}: the lock is blocked: {error}"))
            }
            other => other.unwrap(),
        };
        guard.release().await.unwrap();
    }
    end(nodes).await;
}

/// Drops `times` unfinished campaigns, each at a random poll.
///
/// # Panics
/// If another node cannot lead afterwards.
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
        let leading = leading
            .unwrap_or_else(|_| timed_out(format!("round {round}, {point:?}: the election is blocked")));
        leading.unwrap().resign().await.unwrap();
    }
    end(nodes).await;
}
