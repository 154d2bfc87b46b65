//! The times of a job.

use std::fmt;
use std::time::Duration;

#[cfg(feature = "cron")]
use super::cron::Cron;
use crate::error::{Error, ErrorKind};
use crate::time::Timestamp;

/// When a [`Job`](super::Job) is due. Use the same schedule on every node.
///
/// [`docs/guides/jobs.md`](crate::manual) has the syntax, and explains what happens when the
/// clocks change.
#[derive(Clone, Debug)]
pub struct Schedule(Times);

#[derive(Clone, Debug)]
enum Times {
    Every {
        millis: u64,
    },
    #[cfg(feature = "cron")]
    Cron(Box<Cron>),
}

impl Schedule {
    /// Once in each `interval`. Intervals count from 1970 in UTC, so an hour begins on the hour,
    /// and seven days begin on a Thursday.
    ///
    /// # Errors
    /// `InvalidInput` for less than a millisecond.
    pub fn every(interval: Duration) -> Result<Self, Error> {
        match Timestamp::of(interval).as_millis() {
            0 => Err(Error::new(ErrorKind::InvalidInput, "schedule a job every")
                .on(format_args!("{interval:?}"))
                .because("the interval must be at least one millisecond")),
            millis => Ok(Self(Times::Every { millis })),
        }
    }

    /// At the times of a cron expression, in a time zone such as `UTC` or `Europe/Berlin`. Needs
    /// the feature `cron`.
    ///
    /// It takes the five fields of a crontab (`30 2 * * mon-fri`), six with seconds in front, and
    /// names such as `@daily`. They have the same meaning as in Vixie cron.
    ///
    /// # Errors
    /// `InvalidInput` for a malformed expression, one that never fires, or an unknown zone.
    #[cfg(feature = "cron")]
    pub fn cron(expression: &str, zone: &str) -> Result<Self, Error> {
        Ok(Self(Times::Cron(Box::new(Cron::parse(expression, zone)?))))
    }

    /// The first time after `time`; `None` if there is no further one.
    #[must_use]
    pub fn next_after(&self, time: Timestamp) -> Option<Timestamp> {
        match &self.0 {
            Times::Every { millis } => {
                self.latest(time)?.as_millis().checked_add(*millis).map(Timestamp::from_millis)
            }
            #[cfg(feature = "cron")]
            Times::Cron(cron) => cron.next_after(time),
        }
    }

    /// The last time at or before `time`.
    pub(super) fn latest(&self, time: Timestamp) -> Option<Timestamp> {
        match &self.0 {
            Times::Every { millis } => Some(Timestamp::from_millis(time.as_millis() / millis * millis)),
            #[cfg(feature = "cron")]
            Times::Cron(cron) => cron.latest(time),
        }
    }

    /// Whether a run may begin at any moment of its interval. A cron time stands for one moment.
    pub(super) fn is_interval(&self) -> bool {
        matches!(self.0, Times::Every { .. })
    }
}

impl fmt::Display for Schedule {
    /// Such as `every 3600s` or `30 2 * * * in Europe/Berlin`. Jobs store and compare this text.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.0 {
            Times::Every { millis } if millis.is_multiple_of(1_000) => write!(f, "every {}s", millis / 1_000),
            Times::Every { millis } => write!(f, "every {millis}ms"),
            #[cfg(feature = "cron")]
            Times::Cron(cron) => cron.fmt(f),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_hour_begins_on_the_hour() {
        let (hourly, at) = (Schedule::every(Duration::from_secs(3_600)).unwrap(), Timestamp::from_millis);
        assert_eq!(hourly.latest(at(7_199_999)), Some(at(3_600_000)));
        assert_eq!(hourly.next_after(at(3_600_000)), Some(at(7_200_000)));
        assert_eq!(hourly.to_string(), "every 3600s");
        assert!(Schedule::every(Duration::ZERO).is_err());
    }
}
