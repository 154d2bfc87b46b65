//! The times of a job.

use std::time::Duration;

use crate::error::{Error, ErrorKind};
use crate::timestamp::Timestamp;

/// When a [`Job`](super::Job) is due. Use the same schedule on every node.
#[derive(Clone, Debug)]
pub struct Schedule(Times);

#[derive(Clone, Debug)]
enum Times {
    Every {
        millis: u64,
    },
    #[cfg(feature = "cron")]
    Cron(Box<croner::Cron>, jiff::tz::TimeZone),
}

impl Schedule {
    /// Once in each `interval`. Intervals count from 1970 in UTC, so an hour begins on the hour.
    ///
    /// # Errors
    /// `InvalidInput` for less than a millisecond.
    pub fn every(interval: Duration) -> Result<Self, Error> {
        match Timestamp::of(interval).as_millis() {
            0 => Err(Error::new(ErrorKind::InvalidInput, "schedule a job every")
                .on(format_args!("{interval:?}"))
                .because("an interval has a millisecond at least")),
            millis => Ok(Self(Times::Every { millis })),
        }
    }

    /// At the times of a cron expression, in a time zone such as `UTC` or `Europe/Berlin`. Needs the
    /// feature `cron`.
    ///
    /// It takes the five fields of a crontab (`30 2 * * mon-fri`), six with seconds in front, and
    /// names such as `@daily`.
    ///
    /// # Errors
    /// `InvalidInput` for a malformed expression, one that never fires, or an unknown zone.
    #[cfg(feature = "cron")]
    pub fn cron(expression: &str, zone: &str) -> Result<Self, Error> {
        use crate::setting::trimmed;

        let refuse = |why: String| {
            Error::new(ErrorKind::InvalidInput, "read cron expression")
                .on(format_args!("{expression:?}"))
                .because(why)
        };
        // A space after a comma would shift all later fields.
        let fields: Vec<&str> = trimmed(expression).split(',').map(str::trim).collect();
        let cron = fields
            .join(",")
            .parse()
            .map_err(|error| refuse(format!("{error}; write it like \"30 2 * * mon-fri\"")))?;
        let zone = time_zone(jiff::tz::db(), trimmed(zone))
            .map_err(|error| refuse(format!("{error}; name a zone like \"UTC\" or \"Europe/Berlin\"")))?;
        let schedule = Self(Times::Cron(Box::new(cron), zone));
        match schedule.next_after(Timestamp::default()) {
            Some(_) => Ok(schedule),
            None => Err(refuse("it never fires; does that day exist in that month?".into())),
        }
    }

    /// The first time after `time`; `None` if there is no further one.
    #[must_use]
    pub fn next_after(&self, time: Timestamp) -> Option<Timestamp> {
        match &self.0 {
            Times::Every { millis } => {
                self.latest(time)?.as_millis().checked_add(*millis).map(Timestamp::from_millis)
            }
            #[cfg(feature = "cron")]
            Times::Cron(cron, zone) => {
                in_zone(time, zone, |time| cron.find_next_occurrence(time, false).ok())
            }
        }
    }

    /// The last time at or before `time`.
    pub(super) fn latest(&self, time: Timestamp) -> Option<Timestamp> {
        match &self.0 {
            Times::Every { millis } => Some(Timestamp::from_millis(time.as_millis() / millis * millis)),
            #[cfg(feature = "cron")]
            Times::Cron(cron, zone) => {
                // A backward search can miss a time that a change of the clocks has moved.
                let before = in_zone(time, zone, |time| cron.find_previous_occurrence(time, true).ok())?;
                let from = Timestamp::from_millis(before.min(time).as_millis().saturating_sub(1));
                std::iter::successors(self.next_after(from), |at| {
                    self.next_after(*at).filter(|next| next > at)
                })
                .take_while(|at| *at <= time)
                .last()
            }
        }
    }

    /// How late the very first run may begin.
    pub(super) fn first_lateness(&self) -> Duration {
        match self.0 {
            Times::Every { .. } => Duration::MAX,
            // A nightly job must not run at noon because it was deployed then.
            #[cfg(feature = "cron")]
            Times::Cron(..) => Duration::from_secs(60),
        }
    }
}

/// Searches from the whole second of `time`.
#[cfg(feature = "cron")]
fn in_zone(
    time: Timestamp,
    zone: &jiff::tz::TimeZone,
    search: impl FnOnce(&jiff::ZonedDateTime) -> Option<jiff::ZonedDateTime>,
) -> Option<Timestamp> {
    let second = jiff::Timestamp::from_second((time.as_millis() / 1_000).try_into().ok()?).ok()?;
    let found = search(&second.to_zoned_datetime(zone.clone()))?;
    found.timestamp().as_millisecond().try_into().ok().map(Timestamp::from_millis)
}

/// Small images have no zone files, and UTC needs none.
#[cfg(feature = "cron")]
fn time_zone(zones: &jiff::tz::TimeZoneDatabase, name: &str) -> Result<jiff::tz::TimeZone, jiff::Error> {
    if name.eq_ignore_ascii_case("UTC") { Ok(jiff::tz::TimeZone::UTC) } else { zones.get(name) }
}

#[cfg(test)]
#[cfg(feature = "cron")]
mod tests {
    use super::*;

    fn at(text: &str) -> Timestamp {
        Timestamp::from_millis(text.parse::<jiff::Timestamp>().unwrap().as_millisecond().try_into().unwrap())
    }

    #[test]
    fn an_hour_begins_on_the_hour() {
        let hourly = Schedule::every(Duration::from_secs(3_600)).unwrap();
        assert_eq!(hourly.latest(at("2026-05-04T10:59:59Z")), Some(at("2026-05-04T10:00Z")));
        assert_eq!(hourly.next_after(at("2026-05-04T10:00Z")), Some(at("2026-05-04T11:00Z")));
        assert!(Schedule::every(Duration::ZERO).is_err());
    }

    #[test]
    fn expressions_are_read_as_people_write_them() {
        for text in ["0 0 * * *", "@daily", "\u{feff}0  0 * * *\r\n", "0 0 * * Mon, TUE", "0 0 0 * * *"] {
            let schedule = Schedule::cron(text, "utc\n").unwrap();
            assert_eq!(
                schedule.latest(at("2026-05-04T00:00:00.5Z")),
                Some(at("2026-05-04T00:00Z")),
                "{text}"
            );
            assert_eq!(schedule.next_after(at("2026-05-04T00:00Z")), Some(at("2026-05-05T00:00Z")), "{text}");
        }
    }

    #[test]
    fn utc_needs_no_zone_files() {
        let none = jiff::tz::TimeZoneDatabase::none();
        assert_eq!(time_zone(&none, "utc").unwrap(), jiff::tz::TimeZone::UTC);
        assert!(time_zone(&none, "Europe/Berlin").is_err());
    }

    #[test]
    fn a_refusal_names_its_cause() {
        let refusal = |text, zone| Schedule::cron(text, zone).unwrap_err().to_string();
        assert!(refusal("0 0 30 2 *", "UTC").contains("never fires"));
        assert!(refusal("61 * * * *", "UTC").contains("write it like"));
        assert!(refusal("* * * * *", "Mars/Base").contains("name a zone"));
    }

    #[test]
    fn a_nightly_time_comes_once_in_the_nights_in_which_the_clocks_change() {
        let zone = jiff::tz::TimeZone::posix("CET-1CEST,M3.5.0,M10.5.0/3").unwrap();
        let nightly = Schedule(Times::Cron(Box::new("30 2 * * *".parse().unwrap()), zone));
        for evening in [at("2026-03-28T20:00Z"), at("2026-10-24T20:00Z")] {
            let minutes =
                (0..600).map(|minute| Timestamp::from_millis(evening.as_millis() + minute * 60_000));
            let mut due: Vec<_> =
                minutes.filter_map(|now| nightly.latest(now)).filter(|due| *due > evening).collect();
            due.dedup();
            assert_eq!(due, [nightly.next_after(evening).unwrap()]);
        }
    }
}
