//! Cron expressions, with the meaning that they have in Vixie cron.

use std::fmt;

use croner::errors::CronError;
use croner::parser::{CronParser, FixedTimeRule};
use jiff::tz::{TimeZone, TimeZoneDatabase};

use crate::error::{Error, ErrorKind};
use crate::log;
use crate::setting::trimmed;
use crate::time::Timestamp;

const EXAMPLE: &str = r#"write it like "30 2 * * mon-fri""#;

/// An expression in a time zone.
#[derive(Clone, Debug)]
pub(super) struct Cron {
    pattern: croner::Cron,
    zone: TimeZone,
    /// The expression, with single spaces between its fields.
    expression: String,
}

impl Cron {
    pub(super) fn parse(expression: &str, zone: &str) -> Result<Self, Error> {
        Self::in_zone(expression, time_zone(jiff::tz::db(), trimmed(zone))?)
    }

    fn in_zone(written: &str, zone: TimeZone) -> Result<Self, Error> {
        let refuse = |why: &dyn fmt::Display| {
            Error::new(ErrorKind::InvalidInput, "read cron expression")
                .on(format_args!("{written:?}"))
                .because(why)
        };
        if written.contains("TZ=") {
            return Err(refuse(&"give the zone separately, as the second argument or by --time-zone"));
        }
        // A space after a comma would shift all later fields.
        let joined = trimmed(written).split(',').map(str::trim).collect::<Vec<_>>().join(",");
        let fields: Vec<&str> = joined.split_whitespace().collect();
        let expression = fields.join(" ");
        let pattern = parser(&fields)
            .parse(&expression)
            .map_err(|error| refuse(&format_args!("{}; {EXAMPLE}", reason(&error))))?;
        if let Some(doubt) = doubt(&fields) {
            log::warn!(expression, "{doubt}");
        }
        let cron = Self { pattern, zone, expression };
        match cron.next_after(Timestamp::default()) {
            Some(_) => Ok(cron),
            None => Err(refuse(&"it never fires; does that day exist in that month?")),
        }
    }

    pub(super) fn next_after(&self, time: Timestamp) -> Option<Timestamp> {
        self.search(time, |time| self.pattern.find_next_occurrence(time, false).ok())
    }

    pub(super) fn latest(&self, time: Timestamp) -> Option<Timestamp> {
        // A backward search can miss a time that a change of the clocks has moved.
        let before = self.search(time, |time| self.pattern.find_previous_occurrence(time, true).ok())?;
        let from = Timestamp::from_millis(before.min(time).as_millis().saturating_sub(1));
        std::iter::successors(self.next_after(from), |at| self.next_after(*at).filter(|next| next > at))
            .take_while(|at| *at <= time)
            .last()
    }

    /// Searches from the whole second of `time`.
    fn search(
        &self,
        time: Timestamp,
        search: impl FnOnce(&jiff::ZonedDateTime) -> Option<jiff::ZonedDateTime>,
    ) -> Option<Timestamp> {
        let second = jiff::Timestamp::from_second((time.as_millis() / 1_000).try_into().ok()?).ok()?;
        let found = search(&second.to_zoned_datetime(self.zone.clone()))?;
        found.timestamp().as_millisecond().try_into().ok().map(Timestamp::from_millis)
    }
}

impl fmt::Display for Cron {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} in {}", self.expression, self.zone.iana_name().unwrap_or("a zone without a name"))
    }
}

/// The fields for the time of day, and those from the day of the month on.
fn split<'a>(fields: &'a [&'a str]) -> (&'a [&'a str], &'a [&'a str]) {
    fields.split_at(if fields.len() > 5 { 3 } else { fields.len().min(2) })
}

/// Vixie cron decides two things by whether a field begins with `*`: how a change of the clocks is
/// treated, and whether both day fields must match. croner checks the whole field instead, so this
/// sets both options for it.
fn parser(fields: &[&str]) -> CronParser {
    let (time, date) = split(fields);
    let is_fixed_time = !time.iter().any(|field| field.starts_with(['*', '@']));
    let needs_both_days = date.iter().step_by(2).take(2).any(|field| field.starts_with('*'));
    let rule = if is_fixed_time { FixedTimeRule::All } else { FixedTimeRule::NoWildcard };
    CronParser::builder().fixed_time_rule(rule).dom_and_dow(needs_both_days).build()
}

/// Turns an error of croner into a clause, without the names of croner's types.
fn reason(error: &CronError) -> String {
    let sentence = match error {
        CronError::EmptyPattern => return "it is empty".to_owned(),
        CronError::InvalidPattern(text)
        | CronError::IllegalCharacters(text)
        | CronError::ComponentError(text) => text.replace("CronPattern", "it"),
        other => other.to_string(),
    };
    sentence.trim_end_matches('.').to_owned()
}

/// Why a valid expression may not mean what its author thinks.
fn doubt(fields: &[&str]) -> Option<&'static str> {
    let (time, date) = split(fields);
    let step = |field: &str| field.strip_prefix("*/")?.parse::<u32>().ok();
    if time.iter().rev().zip([24, 60, 60]).any(|(field, span)| step(field) > Some(span)) {
        return Some("a step restarts in each minute, hour or day, so this one is too long; use an interval");
    }
    if let [day, _, weekday, ..] = date
        && [(day, weekday), (weekday, day)]
            .iter()
            .any(|(one, other)| one.starts_with("*/") && !["*", "?"].contains(other))
    {
        return Some(
            "a field that begins with * makes both the day and the weekday count; \
             write a range if one is enough",
        );
    }
    let has_numbered_weekday = date.get(2).is_some_and(|day| day.starts_with(|it: char| it.is_ascii_digit()));
    (date.first() == Some(&"?") && has_numbered_weekday)
        .then_some("weekday 1 is Monday here, but Sunday in Quartz; write the name of the day")
}

/// Finds a zone by name. UTC needs no zone files, which small container images lack.
fn time_zone(zones: &TimeZoneDatabase, name: &str) -> Result<TimeZone, Error> {
    if ["UTC", "Etc/UTC"].iter().any(|utc| name.eq_ignore_ascii_case(utc)) {
        return Ok(TimeZone::UTC);
    }
    zones.get(name).map_err(|error| {
        let advice = if zones.available().next().is_none() {
            "this machine has no zone files; install the package tzdata, or use \"UTC\""
        } else {
            "no zone has this name; name a zone like \"UTC\" or \"Europe/Berlin\""
        };
        Error::new(ErrorKind::InvalidInput, "find time zone")
            .on(format_args!("{name:?}"))
            .because(advice)
            .with_source(error)
    })
}

#[cfg(test)]
mod tests;
