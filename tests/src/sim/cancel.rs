//! Cancels calls by dropping their futures: at a random instant, or right after the n-th poll. The
//! latter reaches every await point.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use crate::random::Random;
use crate::sim::counters::Counter;
use crate::sim::world::cluster::Cluster;

/// The maximum number of polls before a future is dropped.
const POLLS: u64 = 6;

/// When a future is dropped.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Cancel {
    /// The future runs until it ends.
    Never,
    /// The future is dropped after this time, unless it has ended.
    After(Duration),
    /// The future is dropped after this many polls, unless it has ended.
    AtPoll(u64),
}

impl Cancel {
    /// Cancels in `per_mille` of all draws: half of them within `longest`, and half at one of the
    /// first polls.
    pub(crate) fn draw(random: &mut Random, per_mille: u64, longest: Duration) -> Self {
        if !random.chance(per_mille) {
            return Self::Never;
        }
        if random.chance(500) {
            return Self::AtPoll(random.between(1, POLLS));
        }
        let longest = u64::try_from(longest.as_micros()).unwrap_or(u64::MAX);
        Self::After(Duration::from_micros(random.between(1, longest.max(1))))
    }
}

/// Runs `future` until it ends or `cancel` drops it. Returns `None` if it was dropped.
pub(crate) async fn run_or_drop<T>(
    cluster: &Arc<Cluster>,
    cancel: Cancel,
    future: impl Future<Output = T>,
) -> Option<T> {
    match cancel {
        Cancel::Never => Some(future.await),
        Cancel::After(span) => {
            tokio::select! {
                biased;
                value = future => Some(value),
                () = cluster.world.sleep(span) => {
                    cluster.counters.add(Counter::Dropped);
                    None
                }
            }
        }
        Cancel::AtPoll(polls) => {
            let mut future = pin!(future);
            let mut left = polls;
            let value = poll_fn(|cx| {
                if let Poll::Ready(value) = future.as_mut().poll(cx) {
                    return Poll::Ready(Some(value));
                }
                left -= 1;
                if left == 0 { Poll::Ready(None) } else { Poll::Pending }
            })
            .await;
            if value.is_none() {
                cluster.counters.add(Counter::DroppedAtPoll);
            }
            value
        }
    }
}
