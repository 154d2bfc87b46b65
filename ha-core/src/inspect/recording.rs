//! Keeps gauges that come from the store current in the recorder of the service.
//!
//! A recorder cannot forget a gauge. So a gauge without a known value is set to NaN, which is
//! neither above nor below any threshold.

use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use super::gauges::{self, Gauges, Series, Values};
use super::problems::{self, Problems};
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::report::Reading;
use crate::runtime::{Instant, within};
use crate::session::Shared;

/// For how many intervals the values outlast their reading. A single failed reading must not clear
/// them, because that would restart the timers of pending alerts.
const INTERVALS_KEPT: u32 = 4;

/// Which gauges are recorded.
#[derive(Clone, Copy, Debug)]
pub(super) enum Source {
    WorkSetsAndJobs,
    Problems,
}

impl Source {
    /// The gauge with the time of the last reading.
    fn read_at(self) -> &'static str {
        match self {
            Self::WorkSetsAndJobs => gauges::READ_AT,
            Self::Problems => problems::READ_AT,
        }
    }

    async fn read(self, reading: &Reading) -> Result<Values, Error> {
        Ok(match self {
            Self::WorkSetsAndJobs => Gauges::read(reading).await?.values(),
            Self::Problems => Problems::read(reading).await?.values(),
        })
    }
}

pub(super) async fn run(shared: &Arc<Shared>, source: Source, interval: Duration) -> Result<(), Error> {
    if interval < Duration::from_millis(1) {
        return Err(Error::new(ErrorKind::InvalidInput, "record gauges every")
            .on(format_args!("{interval:?}"))
            .because("the interval must be at least one millisecond; 15 s suits most scrapers"));
    }
    tokio::select! {
        biased;
        () = shared.until_closed() => Ok(()),
        Err(error) = keep_current(shared, source, interval) => {
            if error.kind() == ErrorKind::Closed { Ok(()) } else { Err(error) }
        }
    }
}

async fn keep_current(shared: &Arc<Shared>, source: Source, interval: Duration) -> Result<Infallible, Error> {
    let runtime = &**shared.runtime();
    let mut recorded = Recorded::new(shared, source.read_at());
    loop {
        let reading = Reading::begin(shared);
        let mut read = pin!(source.read(&reading));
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
                recorded.replace(gauges);
                recorded.expires = runtime.now() + interval.saturating_mul(INTERVALS_KEPT);
            }
            Err(error) if matches!(error.kind(), ErrorKind::Closed | ErrorKind::Unsupported) => {
                return Err(error);
            }
            Err(error) => {
                log::warn!(%error, ?source, "cannot read gauges from the store");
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
    read_at: &'static str,
    values: Values,
    expires: Instant,
}

impl<'a> Recorded<'a> {
    fn new(shared: &'a Shared, read_at: &'static str) -> Self {
        // A reader that never reaches the store shows as stale, instead of not at all.
        shared.meters().read_from_store(read_at, &[], 0.0);
        Self { shared, read_at, values: Values::new(), expires: shared.runtime().now() }
    }

    /// Records `values`, and clears all other gauges except the time of the last reading.
    fn replace(&mut self, values: Values) {
        let gone =
            self.values.keys().filter(|series| series.name != self.read_at && !values.contains_key(series));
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
