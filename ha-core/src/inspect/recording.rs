//! Keeps the gauges of work-sets and jobs current in the recorder of the service.
//!
//! A recorder cannot forget a gauge. So a gauge without a known value is set to NaN, which is
//! neither above nor below any threshold.

use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use super::gauges::{Gauges, READ_AT, Series, Values};
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::report::Reading;
use crate::runtime::{Instant, within};
use crate::session::Shared;

/// For how many intervals the values outlast their reading. A single failed reading must not clear
/// them, because that would restart the timers of pending alerts.
const INTERVALS_KEPT: u32 = 4;

pub(super) async fn run(shared: &Arc<Shared>, interval: Duration) -> Result<(), Error> {
    if interval < Duration::from_millis(1) {
        return Err(Error::new(ErrorKind::InvalidInput, "record gauges every")
            .on(format_args!("{interval:?}"))
            .because("the interval must be at least one millisecond; 15 s suits most scrapers"));
    }
    tokio::select! {
        biased;
        () = shared.until_closed() => Ok(()),
        Err(error) = keep_current(shared, interval) => {
            if error.kind() == ErrorKind::Closed { Ok(()) } else { Err(error) }
        }
    }
}

async fn keep_current(shared: &Arc<Shared>, interval: Duration) -> Result<Infallible, Error> {
    let runtime = &**shared.runtime();
    let mut recorded = Recorded::new(shared);
    loop {
        let reading = Reading::begin(shared);
        let mut read = pin!(Gauges::read(&reading));
        // The values expire also during a reading that hangs. A slow reading still counts.
        let left = recorded.expires.saturating_since(runtime.now());
        let gauges = match within(runtime, left, &mut read).await {
            Some(gauges) => gauges,
            None => {
                recorded.replace(Values::new());
                read.await
            }
        };
        match gauges {
            Ok(gauges) => {
                recorded.replace(gauges.values());
                recorded.expires = runtime.now() + interval.saturating_mul(INTERVALS_KEPT);
            }
            Err(error) if matches!(error.kind(), ErrorKind::Closed | ErrorKind::Unsupported) => {
                return Err(error);
            }
            Err(error) => {
                log::warn!(%error, "cannot read the gauges of work-sets and jobs");
                if runtime.now() >= recorded.expires {
                    recorded.replace(Values::new());
                }
            }
        }
        runtime.sleep_until(runtime.now() + interval).await;
    }
}

/// The gauges that have a value in the recorder. Dropping it clears them.
struct Recorded<'a> {
    shared: &'a Shared,
    values: Values,
    expires: Instant,
}

impl<'a> Recorded<'a> {
    fn new(shared: &'a Shared) -> Self {
        // A reader that never reaches the store shows as stale, instead of not at all.
        shared.meters().read_from_store(READ_AT, &[], 0.0);
        Self { shared, values: Values::new(), expires: shared.runtime().now() }
    }

    /// Records `values`, and clears all other gauges except the time of the last reading.
    fn replace(&mut self, values: Values) {
        let gone = self.values.keys().filter(|series| series.name != READ_AT && !values.contains_key(series));
        for (Series { name, labels }, value) in gone.map(|series| (series, &f64::NAN)).chain(&values) {
            self.shared.meters().read_from_store(name, labels, *value);
        }
        self.values = values;
    }
}

impl Drop for Recorded<'_> {
    fn drop(&mut self) {
        self.replace(Values::new());
    }
}
