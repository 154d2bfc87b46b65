//! Timeouts and pauses between attempts, for backends.

use std::future::Future;
use std::time::Duration;

use super::Runtime;

/// Waits for `future` for at most `limit`, and returns `None` after that. It uses the clock of
/// `runtime`, which advances while the machine is suspended.
///
/// # Cancel safety
/// It is as cancel safe as `future`, which is dropped at the limit.
pub async fn within<T>(runtime: &dyn Runtime, limit: Duration, future: impl Future<Output = T>) -> Option<T> {
    let late = runtime.sleep_until(runtime.now() + limit);
    tokio::select! {
        biased;
        value = future => Some(value),
        () = late => None,
    }
}

/// Exponential back-off with jitter, so that processes do not retry in step.
///
/// ```
/// # use std::time::Duration;
/// # use ha_core::runtime::Backoff;
/// let mut backoff = Backoff::new(Duration::from_millis(100), Duration::from_secs(2));
/// let (first, second) = (backoff.pause(17), backoff.pause(4));
/// assert!(first >= Duration::from_millis(75) && second >= Duration::from_millis(150));
/// ```
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    next: Duration,
    longest: Duration,
}

impl Backoff {
    /// The first pause is about `shortest`; each is about twice the one before, up to `longest`.
    #[must_use]
    pub fn new(shortest: Duration, longest: Duration) -> Self {
        Self { next: shortest, longest }
    }

    /// For attempts that a caller waits for: from 20 ms up to half a second.
    #[must_use]
    pub fn urgent() -> Self {
        Self::new(Duration::from_millis(20), Duration::from_millis(500))
    }

    /// For attempts in the background: from 50 ms up to five seconds.
    #[must_use]
    pub fn patient() -> Self {
        Self::new(Duration::from_millis(50), Duration::from_secs(5))
    }

    /// Returns the next pause. `random` places it between three and five quarters of its nominal
    /// length.
    pub fn pause(&mut self, random: u64) -> Duration {
        let base = self.next;
        self.next = (base * 2).min(self.longest);
        jittered(base, random)
    }

    /// Waits for the next pause.
    ///
    /// # Cancel safety
    /// A cancelled pause still counts, so the next one is longer.
    pub async fn wait(&mut self, runtime: &dyn Runtime) {
        let pause = self.pause(runtime.random());
        runtime.sleep_until(runtime.now() + pause).await;
    }
}

/// Places a pause between three and five quarters of its `nominal` length.
pub(crate) fn jittered(nominal: Duration, random: u64) -> Duration {
    let half = u64::try_from(nominal.as_micros() / 2).unwrap_or(0).max(1);
    nominal * 3 / 4 + Duration::from_micros(random % half)
}

#[cfg(test)]
mod tests {
    use super::Backoff;
    use std::time::Duration;

    #[test]
    fn pauses_double_up_to_the_longest_and_vary_by_half() {
        let mut backoff = Backoff::new(Duration::from_millis(100), Duration::from_millis(400));
        for (random, expected) in [(0, 75), (49_999, 199), (0, 300), (0, 300)] {
            assert_eq!(backoff.pause(random).as_millis(), expected);
        }
    }
}
