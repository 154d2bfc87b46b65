//! Whether this node can serve: checks, probes, and the links of its addresses.

use std::cell::Cell;
use std::ffi::OsString;
use std::time::Duration;

use futures_util::future::join_all;
use ha::spi::Visible;
use tokio::io::AsyncReadExt;
use tokio::net::unix::pipe;

use super::Unit;
use super::supervision::Supervision;
use crate::capture;
use crate::clock::{self, Instant};
use crate::command_line::CommandLine;
use crate::failure::Failure;
use crate::guard::{Deadlines, Start};
use crate::systemd;
use crate::vip::Address;

/// The probe interval during startup. It is short, so that readiness is detected quickly.
const WHILE_STARTING: Duration = Duration::from_millis(250);

/// How many trailing bytes of a check's output are kept.
const OUTPUT_BYTES: usize = 2 * 1024;

/// How many trailing lines of that output are logged when a failure counts.
const LOGGED_LINES: usize = 10;

/// A check or a probe.
struct Check<'a> {
    unit: &'a Unit<'a>,
    line: &'a CommandLine,
    /// Its environment variables, in addition to those of its task.
    told: &'a [(String, OsString)],
}

/// Why one run of a check has failed.
struct Complaint {
    /// The check's exit status and last line of output.
    summary: String,
    output: String,
}

/// Keeps the unit healthy while its check succeeds and each of its addresses has a link.
pub(super) async fn follow(unit: &Unit<'_>) {
    let options = unit.options;
    let check_succeeds = Cell::new(options.check.is_none());
    let links = vec![Cell::new(false); unit.addresses.len()];
    let note = |condition: &Cell<bool>, holds| {
        condition.set(holds);
        let has_links = links.iter().all(Cell::get);
        let is_healthy = check_succeeds.get() && has_links;
        unit.is_healthy.send_replace(is_healthy);
        unit.record
            .entry
            .update(|task| (task.is_healthy, task.troubles.lacks_link) = (is_healthy, !has_links));
    };
    let check = options.check.iter().map(|line| Check { unit, line, told: &[] });
    let check = check.map(|check| check.follow(|it| note(&check_succeeds, it)));
    // A link may be down for as long as a check may fail, so a brief flap stops no command.
    let patience = options.check_every.saturating_mul(options.check_failures.get());
    let addresses = unit.addresses.iter().zip(&links);
    let addresses = addresses.map(|(address, link)| address.follow_link(patience, |it| note(link, it)));
    tokio::join!(join_all(check), join_all(addresses));
}

/// Why the unit is not healthy.
pub(super) fn complaint(unit: &Unit<'_>) -> &'static str {
    if unit.addresses.iter().all(Address::has_link) { "the check fails" } else { "an address has no link" }
}

/// Probes until failure and returns the reason. Calls `passed` on the first success, due at `by`.
pub(super) async fn probe(
    unit: &Unit<'_>,
    line: &CommandLine,
    supervision: &Supervision,
    by: Instant,
    passed: impl FnOnce(),
) -> String {
    let probe = Check { unit, line, told: &supervision.environment };
    let limit = unit.options.probe_start;
    let pause = WHILE_STARTING.min(unit.options.check_every);
    let mut last = None;
    let success = probe.until_success(pause, |complaint| last = Some(complaint));
    if tokio::time::timeout(by.saturating_since(clock::now()), success).await.is_err() {
        let last = last.map(|complaint| format!(" ({})", probe.show(complaint))).unwrap_or_default();
        return format!("the command has passed no probe in {limit:?}{last}; see --probe-start");
    }
    passed();
    format!("the probe fails ({})", probe.show(probe.until_failure().await))
}

impl Check<'_> {
    async fn follow(self, succeeds: impl Fn(bool)) {
        let entry = &self.unit.record.entry;
        let fail = |summary: &str| {
            let failure = Some(format!("the check fails ({summary})"));
            entry.update(|task| (task.failure, task.troubles.check) = (failure.clone(), failure));
        };
        let note = |Complaint { summary, output }| {
            fail(&summary);
            entry.update(|task| task.output = Some(output));
        };
        let mut complaint = self.once().await.err();
        loop {
            if let Some(complaint) = complaint {
                let check = Visible(self.line.name());
                let failure = self.show(complaint);
                let name = self.unit.name();
                tracing::warn!(
                    "the check `{check}` of {name:?} fails ({failure}), so this node does not serve"
                );
                systemd::status(format_args!("the check fails: {failure}"));
                fail(&failure);
                succeeds(false);
                self.until_success(self.unit.options.check_every, note).await;
                tracing::info!("the check succeeds");
                entry.update(|task| (task.failure, task.output) = (None, None));
            }
            entry.update(|task| task.troubles.check = None);
            succeeds(true);
            complaint = Some(self.until_failure().await);
        }
    }

    /// Logs the output of a failure that counts, and returns its summary.
    fn show(&self, Complaint { summary, output }: Complaint) -> String {
        let lines: Vec<&str> = lines(&output).collect();
        // If there is only one line, the summary already shows it.
        if lines.len() > 1 {
            for line in lines.iter().skip(lines.len().saturating_sub(LOGGED_LINES)) {
                tracing::warn!("{:?} says: {}", self.line.program, Visible(line));
            }
        }
        self.unit.record.entry.update(|task| task.output = Some(output));
        summary
    }

    async fn until_success(&self, pause: Duration, mut failed: impl FnMut(Complaint)) {
        loop {
            tokio::time::sleep(pause).await;
            match self.once().await {
                Ok(()) => return,
                Err(complaint) => failed(complaint),
            }
        }
    }

    async fn until_failure(&self) -> Complaint {
        let options = self.unit.options;
        let mut failures = 0;
        loop {
            tokio::time::sleep(options.check_every).await;
            match self.once().await {
                Ok(()) => failures = 0,
                Err(complaint) if failures + 1 >= options.check_failures.get() => return complaint,
                Err(_) => failures += 1,
            }
        }
    }

    async fn once(&self) -> Result<(), Complaint> {
        let (output, theirs) = capture::open_pipe()?;
        // Read in a separate task, so that endless output cannot starve deadline extensions.
        let output = tokio::spawn(tail(output));
        let mut start = Start::captured(self.line, theirs)?.with(&self.unit.options.setup);
        start.environment.extend_from_slice(self.told);
        let deadlines = Deadlines::kill_at(clock::now() + self.unit.options.check_timeout);
        let ended = self.unit.daemon.guard.spawn(start, deadlines)?.wait().await;
        if ended.is_success() {
            return Ok(());
        }
        // A longer-lived process may have inherited the pipe, as ssh's control master does.
        let output = tokio::time::timeout(Duration::from_millis(250), output).await;
        let output = output.ok().and_then(Result::ok).unwrap_or_default();
        for line in lines(&output) {
            tracing::debug!("`{}` says: {}", Visible(self.line.name()), Visible(line));
        }
        let said = lines(&output).next_back().map(|line| format!(": {}", Visible(format!("{line:.200}"))));
        Err(Complaint { summary: format!("{ended}{}", said.unwrap_or_default()), output })
    }
}

impl From<Failure> for Complaint {
    fn from(failure: Failure) -> Self {
        Self { summary: failure.to_string(), output: String::new() }
    }
}

fn lines(output: &str) -> impl DoubleEndedIterator<Item = &str> {
    output.lines().map(str::trim).filter(|line| !line.is_empty())
}

async fn tail(mut pipe: pipe::Receiver) -> String {
    let mut kept = Vec::new();
    let mut buffer = vec![0; 8 * 1024];
    while let Ok(length @ 1..) = pipe.read(&mut buffer).await {
        kept.extend(&buffer[..length]);
        kept.drain(..kept.len().saturating_sub(OUTPUT_BYTES));
    }
    capture::without_colours(&String::from_utf8_lossy(&kept))
}
