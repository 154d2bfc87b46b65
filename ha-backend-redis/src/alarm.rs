//! When the next session ends, unless it is renewed: whoever is first then ends it.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_core::backend::lock;
use ha_core::runtime::{Backoff, Instant};
use tokio::sync::Notify;

use crate::config::Acks;
use crate::failure::Failure;
use crate::link::Link;
use crate::scripts::{Call, Script};

/// So much later, by chance, so that not everybody comes at once; the first one does it for all.
const SPREAD_MIN: Duration = Duration::from_millis(8);
/// When a host dies, its sessions end one after the other, and every process would look for each.
const SPREAD_MAX: Duration = Duration::from_millis(256);
/// A look that follows another one within this time doubles the spread. The deadline of a session
/// that lives is further away than that, from a ttl of half a second on.
const SOON: Duration = Duration::from_millis(300);

/// When to look next.
#[derive(Debug, Default)]
pub(crate) struct Alarm {
    due: Mutex<Option<Instant>>,
    is_earlier: Notify,
}

impl Alarm {
    /// The server says when.
    pub(crate) fn set(&self, due: Option<Instant>) {
        let before = std::mem::replace(&mut *lock(&self.due), due);
        if due.is_some_and(|due| before.is_none_or(|before| due < before)) {
            self.is_earlier.notify_one();
        }
    }

    /// Somebody else may end as early as that.
    pub(crate) fn not_after(&self, due: Instant) {
        let earliest = lock(&self.due).map_or(due, |before| before.min(due));
        self.set(Some(earliest));
    }

    fn due(&self) -> Option<Instant> {
        *lock(&self.due)
    }
}

/// How long a look may be put off.
#[derive(Debug, Default)]
struct Spread {
    /// The last look, and the spread for one that follows soon.
    last: Option<(Instant, Duration)>,
}

impl Spread {
    fn at(&self, due: Instant) -> Duration {
        self.last.filter(|(at, _)| due < *at + SOON).map_or(SPREAD_MIN, |(_, spread)| spread)
    }

    fn looked(&mut self, now: Instant) {
        self.last = Some((now, (self.at(now) * 2).min(SPREAD_MAX)));
    }
}

/// Looks whenever a session may be over, until the own one is.
pub(crate) async fn watch(link: Arc<Link>) {
    let (mut backoff, mut spread) = (Backoff::patient(), Spread::default());
    loop {
        let runtime = Arc::clone(link.runtime());
        let due = link.alarm.due();
        let chance = (runtime.random() % 1_000) as u32;
        let asleep = async {
            match due {
                Some(due) => runtime.sleep_until(due + spread.at(due) * chance / 1_000).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            () = link.context.end().begun() => return,
            () = link.alarm.is_earlier.notified() => continue,
            () = asleep => {}
        }
        if link.alarm.due().is_none_or(|due| due > link.now()) {
            // It was renewed meanwhile.
            continue;
        }
        spread.looked(link.now());
        match look(&link, &mut backoff).await {
            Ok(true) => backoff = Backoff::patient(),
            Ok(false) => backoff.wait(&*runtime).await,
            Err(failure) => {
                tracing::debug!(session = %link.id(), %failure, "cannot look whether a session is over");
                backoff.wait(&*runtime).await;
            }
        }
    }
}

/// Lets the server end the sessions whose time is up. Whether it has.
///
/// A primary that misses a replica does not do it by itself: it may have been replaced, and they may live on elsewhere. Then those are asked who decide about that.
async fn look(link: &Link, backoff: &mut Backoff) -> Result<bool, Failure> {
    let is_done = || link.alarm.due().is_none_or(|due| due > link.now());
    let look = Call::new(Script::Look, None);
    link.call(&link.requests, &look).await?;
    if is_done() {
        return Ok(true);
    }
    // One who asks is enough; not all should do it at once.
    backoff.wait(&**link.runtime()).await;
    let live = link.requests.live(&link.server).await?;
    link.call_on(&live, &look, link.config().timeout).await?;
    if !is_done() && link.config().acks == Acks::All && link.server.vouch(live.place()).await {
        link.call_on(&live, &look.excusing_replicas(), link.config().timeout).await?;
    }
    Ok(is_done())
}

#[cfg(test)]
mod tests {
    use super::{Alarm, Spread};
    use ha_core::runtime::Instant;
    use std::time::Duration;

    #[test]
    fn looks_in_quick_succession_are_spread_wider_until_there_is_a_pause() {
        let mut spread = Spread::default();
        let spreads = [0, 100, 200, 300, 400, 500, 600, 1_200].map(|millis| {
            let now = Instant::from_start(Duration::from_millis(millis));
            let before = spread.at(now);
            spread.looked(now);
            before.as_millis()
        });
        assert_eq!(spreads, [8, 16, 32, 64, 128, 256, 256, 8]);
    }

    #[test]
    fn the_earliest_end_counts_until_the_server_says_otherwise() {
        let at = |seconds| Instant::from_start(Duration::from_secs(seconds));
        let alarm = Alarm::default();
        alarm.not_after(at(9));
        alarm.not_after(at(12));
        assert_eq!(alarm.due(), Some(at(9)));
        alarm.set(Some(at(20)));
        assert_eq!(alarm.due(), Some(at(20)));
        alarm.set(None);
        assert_eq!(alarm.due(), None);
    }
}
