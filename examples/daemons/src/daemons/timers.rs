//! Records a trigger `timer.NAME` for each tick. Every node is a candidate, and the leader records.
//!
//! ```toml
//! [timers.nightly]
//! cron = "30 2 * * *"        # or every = "5m", or at = "2031-01-01T00:00:00Z"
//! zone = "Europe/Berlin"     # of `cron`; default UTC
//! start = "2030-06-01T00:00:00Z"   # no tick up to then, and `every` counts from it
//! missed = "latest"          # all (default), latest or skip
//! grace = "1m"               # a tick that is later counts as missed; default 1 m
//! ```
//!
//! The leader commits a timer's ticks and its cursor together, fenced by its token. The next leader
//! raises the fence before it reads the cursors, so no tick is lost or duplicated.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use axum::Router;
use ha::Grant;
use ha::inspect::Timestamp;
use ha::job::Schedule;
use serde::Deserialize;
use serde_json::json;

use super::records::{self, Trigger, Writer, check_name, commit};
use super::retry_forever;
use crate::service::{Service, Span, now};

/// The name of the election and of its fence.
const TIMERS: &str = "timers";
/// The maximum number of ticks of one timer in one transaction.
const BATCH: usize = 500;
/// The leader reads the wall clock at least this often (in ms), because the clock can be set.
const LONGEST_SLEEP: u64 = 1_000;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Options {
    cron: Option<String>,
    zone: Option<String>,
    every: Option<Span>,
    at: Option<String>,
    start: Option<String>,
    #[serde(default)]
    missed: Missed,
    grace: Option<Span>,
}

/// The policy for ticks that no leader recorded within their grace period.
#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Missed {
    #[default]
    All,
    /// Only the last one is recorded, and only if no later tick is due.
    Latest,
    Skip,
}

#[derive(Debug)]
struct Timer {
    kind: String,
    times: Times,
    start: Option<u64>,
    missed: Missed,
    grace: u64,
}

#[derive(Debug)]
enum Times {
    Cron(Schedule),
    Every(u64),
    At(u64),
}

/// Runs the daemon. A timer that cannot be read is logged and left out.
///
/// # Errors
/// When `[timers]` is not a table, or the store refuses this node.
pub async fn run(service: Service) -> Result<()> {
    let mut timers = Vec::new();
    for (name, table) in service.settings.table::<BTreeMap<String, toml::Value>>("timers")? {
        match Timer::read(&name, table) {
            Ok(timer) => timers.push(timer),
            Err(error) => tracing::error!("ignoring the timer {name:?}: {error:#}"),
        }
    }
    let election = service.election(TIMERS)?;
    let (service, timers) = (&service, &timers);
    let leading = election.run_with(service, |service, grant| async move {
        retry_forever(|| lead(service, timers, &grant)).await;
        Ok(())
    });
    service.serve(Router::new(), Some(&election), service.until_stopped(async { Ok(leading.await?) })).await
}

/// Records ticks until a write fails.
async fn lead(service: &Service, timers: &[Timer], grant: &Grant) -> Result<()> {
    let writer = Writer::of(service, grant);
    commit(service, writer.fenced(TIMERS, &[])).await?;
    let mut cursors = Vec::new();
    for timer in timers {
        let cursor = if let Some(cursor) = records::cursor(service, &timer.kind).await? {
            cursor.parse()?
        } else {
            // Store the cursor at once, so that the next leader sees missed ticks even if none was
            // recorded yet.
            let cursor = timer.beginning(now());
            commit(service, writer.fenced(TIMERS, &[]).then(writer.cursor(&timer.kind, &cursor.to_string())))
                .await?;
            cursor
        };
        cursors.push(cursor);
    }
    loop {
        for (timer, cursor) in timers.iter().zip(&mut cursors) {
            let now = now();
            let due = timer.due(*cursor, now);
            let Some(&last) = due.last() else { continue };
            let wanted = due.iter().filter(|due| timer.is_wanted(**due, now));
            let ticks: Vec<Trigger> = wanted.map(|due| timer.tick(*due)).collect();
            commit(
                service,
                writer.fenced(TIMERS, &ticks).then(writer.cursor(&timer.kind, &last.to_string())),
            )
            .await?;
            *cursor = last;
            let skipped = due.len() - ticks.len();
            if skipped > 0 {
                tracing::warn!("skipping {skipped} missed ticks of {}", timer.kind);
                metrics::counter!("service_ticks_skipped_total", "timer" => timer.kind.clone())
                    .increment(skipped as u64);
            }
        }
        let next = timers.iter().zip(&cursors).filter_map(|(timer, cursor)| timer.next_after(*cursor)).min();
        let pause = next.unwrap_or(u64::MAX).saturating_sub(now()).min(LONGEST_SLEEP);
        tokio::time::sleep(Duration::from_millis(pause)).await;
    }
}

impl Timer {
    fn read(name: &str, table: toml::Value) -> Result<Self> {
        check_name("its name", name)?;
        let Options { cron, zone, every, at, start, missed, grace } = table.try_into()?;
        ensure!(zone.is_none() || cron.is_some(), "`zone` goes with `cron` only");
        let times = match (cron, every, at) {
            (Some(cron), None, None) => Times::Cron(Schedule::cron(&cron, zone.as_deref().unwrap_or("UTC"))?),
            (None, Some(every), None) => Times::Every(every.millis()),
            (None, None, Some(at)) => Times::At(date(&at)?),
            _ => bail!("give one of `cron`, `every` and `at`"),
        };
        let (start, grace) =
            (start.as_deref().map(date).transpose()?, grace.unwrap_or(Span::seconds(60)).millis());
        Ok(Self { kind: format!("timer.{name}"), times, start, missed, grace })
    }

    /// Returns the cursor of a new timer. A date that has passed counts as missed.
    fn beginning(&self, now: u64) -> u64 {
        self.start.unwrap_or(if matches!(self.times, Times::At(_)) { 0 } else { now })
    }

    fn next_after(&self, time: u64) -> Option<u64> {
        let start = self.start.unwrap_or(0);
        let time = time.max(start);
        match &self.times {
            Times::Cron(cron) => cron.next_after(Timestamp::from_millis(time)).map(Timestamp::as_millis),
            Times::Every(every) => (time - (time - start) % every).checked_add(*every),
            Times::At(at) => Some(*at),
        }
        .filter(|next| *next > time)
    }

    fn due(&self, cursor: u64, now: u64) -> Vec<u64> {
        let times = std::iter::successors(self.next_after(cursor), |due| self.next_after(*due));
        times.take_while(|due| *due <= now).take(BATCH).collect()
    }

    fn is_wanted(&self, due: u64, now: u64) -> bool {
        now - due <= self.grace
            || match self.missed {
                Missed::All => true,
                Missed::Latest => self.next_after(due).is_none_or(|next| next > now),
                Missed::Skip => false,
            }
    }

    fn tick(&self, due: u64) -> Trigger {
        Trigger {
            id: format!("{}:{due}", self.kind),
            kind: self.kind.clone(),
            payload: json!({ "due": due }),
        }
    }
}

fn date(text: &str) -> Result<u64> {
    let time: jiff::Timestamp = text.parse().context("write a date like \"2031-01-01T00:00:00Z\"")?;
    time.as_millisecond().try_into().context("the date is before 1970")
}

#[cfg(test)]
mod tests {
    use super::Timer;

    fn timer(text: &str) -> anyhow::Result<Timer> {
        Timer::read("t", toml::Value::Table(text.parse().unwrap()))
    }

    fn ticks(text: &str, cursor: u64, now: u64) -> Vec<u64> {
        let timer = timer(text).unwrap();
        timer.due(cursor, now).into_iter().filter(|due| timer.is_wanted(*due, now)).collect()
    }

    #[test]
    fn the_policy_decides_which_missed_ticks_are_recorded() {
        let of =
            |missed, now| ticks(&format!("every = '10s'\ngrace = '1s'\nmissed = '{missed}'"), 10_000, now);
        assert_eq!(of("all", 45_000), [20_000, 30_000, 40_000]);
        assert_eq!(of("latest", 45_000), [40_000]);
        assert_eq!(of("skip", 45_000), [0; 0]);
        assert_eq!(of("skip", 40_500), [40_000]);
    }

    #[test]
    fn cron_expressions_dates_and_starts_give_their_times() {
        assert_eq!(ticks("cron = '*/2 * * * *'", 0, 300_000), [120_000, 240_000]);
        assert_eq!(ticks("every = '2s'\nstart = '1970-01-01T00:00:05Z'", 0, 10_000), [7_000, 9_000]);
        let once = "at = '1970-01-01T01:00:05+01:00'";
        assert_eq!((ticks(once, 0, 4_999), ticks(once, 0, 9_000)), (vec![], vec![5_000]));
        assert_eq!(ticks(once, 5_000, 9_000), [0; 0]);
    }

    #[test]
    fn a_refusal_names_its_cause() {
        for (text, cause) in [
            ("cron = '0 0 30 2 *'", "never fires"),
            ("every = '0s'", "too short"),
            ("at = 'tomorrow'", "write a date"),
            ("every = '1s'\ncron = '@daily'", "one of"),
            ("evry = '1s'", "unknown field"),
        ] {
            let refusal = format!("{:#}", timer(text).unwrap_err());
            assert!(refusal.contains(cause), "{refusal}");
        }
    }
}
