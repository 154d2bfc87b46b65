//! What this process knows of the store's clock. Times are in microseconds.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;

use crate::defects::{Bug, planted};
use crate::engine::{Driver, Engine};
use crate::log;
use crate::runtime::within;
use crate::session::Lifetime;
use crate::spi::ClockReading;
use crate::time::Instant;

/// Writes use one reading for this long. After a failure, they go without one for this long.
const READING_LASTS: Duration = Duration::from_secs(5);
/// How long callers wait for a reading. They can be served without one.
const PATIENCE: Duration = Duration::from_secs(2);
/// Two clocks that are each off by a thousandth differ by one part in this many.
const DRIFT: i64 = 500;

/// The latest reading, and the request for the next one.
#[derive(Debug, Default)]
pub(super) struct StoreClock {
    latest: Option<Sample>,
    /// When the request that is under way was made.
    asked: Option<Instant>,
    /// When the last request failed.
    failed: Option<Instant>,
}

/// A reading of the store's clock, which was taken between two instants of this process's clock.
#[derive(Clone, Debug)]
pub(super) struct Sample {
    pub(super) clock: Bytes,
    time: i64,
    resolution: i64,
    asked: i64,
    answered: i64,
}

impl StoreClock {
    pub(super) fn is_asked(&self) -> bool {
        self.asked.is_some()
    }

    /// Whether a request may be made now.
    pub(super) fn may_ask(&self, now: Instant) -> bool {
        !self.is_asked() && self.failed.is_none_or(|failed| failed + READING_LASTS <= now)
    }

    pub(super) fn ask(&mut self, now: Instant) {
        self.asked = Some(now);
    }

    /// Takes in the answer. Returns whether it shows that the clock has jumped ahead.
    pub(super) fn on_answer(&mut self, reading: Option<&ClockReading>, now: Instant) -> bool {
        let Some((asked, reading)) = self.asked.take().zip(reading) else {
            self.failed = Some(now);
            return false;
        };
        let sample = Sample {
            clock: reading.clock().clone(),
            time: whole_micros(reading.time()),
            // `time` is rounded down once more.
            resolution: whole_micros(reading.resolution()).saturating_add(1),
            asked: micros(asked),
            answered: micros(now) + 1,
        };
        let has_jumped =
            |last: &Sample| last.clock == sample.clock && sample.time > last.store_time_by(sample.answered);
        let has_jumped = self.latest.as_ref().is_some_and(has_jumped);
        self.latest = Some(sample);
        has_jumped
    }

    pub(super) fn latest(&self) -> Option<&Sample> {
        self.latest.as_ref()
    }

    /// The latest reading, if a write may still use it.
    pub(super) fn fresh(&self, now: Instant) -> Option<&Sample> {
        self.latest().filter(|sample| micros(now) < sample.answered + whole_micros(READING_LASTS))
    }
}

impl Sample {
    /// The most that the store's clock can show at the time `own` of this process.
    fn store_time_by(&self, own: i64) -> i64 {
        let since = own.saturating_sub(self.asked);
        let margin = self.resolution.saturating_add(since.saturating_abs() / DRIFT + 1);
        self.time.saturating_add(since).saturating_add(margin)
    }

    /// The time to store for uses that have begun by the time `begun` of this process.
    pub(super) fn time_of_uses(&self, begun: i64) -> i64 {
        if planted(Bug::UseDatedByItsReading) {
            return self.store_time_by(begun.min(self.asked));
        }
        self.store_time_by(begun)
    }

    /// The time of this process by which the store's clock has shown `stored`.
    pub(super) fn own_time_by(&self, stored: i64) -> i64 {
        self.answered.saturating_sub(self.time.saturating_sub(stored))
    }

    /// How far two processes can differ in the store's time of one instant, if its clock is steady.
    pub(super) fn tolerance(&self) -> i64 {
        self.resolution.saturating_mul(2).saturating_add(whole_micros(PATIENCE))
    }
}

/// Reads the store's clock for the machine of `engine`, which gets exactly one `answer`.
pub(crate) fn read_clock<D: Driver>(
    engine: &Arc<Engine<D>>,
    life: Option<&Arc<Lifetime>>,
    answer: fn(Option<ClockReading>) -> D::Request,
) {
    let life = if engine.shared().capabilities().has_clock { life.cloned() } else { None };
    let Some(life) = life else {
        return engine.request(answer(None));
    };
    let reader = Arc::clone(engine);
    let task = async move {
        let reading = async {
            let _permit = life.throttle().pass(false).await?;
            let reading = life.session().clock().await;
            reading
                .inspect_err(|error| log::debug!(%error, "a rate limit continues without the store's clock"))
                .ok()
        };
        let reading = within(&**reader.shared().runtime(), PATIENCE, reading).await.flatten();
        reader.request(answer(reading));
    };
    engine.shared().runtime().spawn("clock", Box::pin(task));
}

pub(super) fn micros(at: Instant) -> i64 {
    (at.nanos() / 1_000).cast_signed()
}

pub(super) fn whole_micros(duration: Duration) -> i64 {
    i64::try_from(duration.as_micros()).unwrap_or(i64::MAX)
}
