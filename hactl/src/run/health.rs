//! Whether this node can serve: checks, probes, and the links of its addresses.

use std::cell::Cell;
use std::time::Duration;

use futures_util::future::join_all;
use ha::spi::Visible;
use tokio::io::AsyncReadExt;
use tokio::net::unix::pipe;

use super::Unit;
use crate::clock::{self, Instant};
use crate::command_line::CommandLine;
use crate::failure::{Cause, Failure, Result};
use crate::guard::{Deadlines, Start};
use crate::systemd;
use crate::vip::Address;

/// A starting command is probed this often, so that it is ready soon after it can serve.
const WHILE_STARTING: Duration = Duration::from_millis(250);

/// How much of the end of a check's output is kept.
const OUTPUT_BYTES: usize = 2 * 1024;

/// Keeps the unit healthy while its check succeeds and each of its addresses has a link.
pub(super) async fn follow(unit: &Unit<'_>) {
    let options = unit.options;
    let check_succeeds = Cell::new(options.check.is_none());
    let links = vec![Cell::new(false); unit.addresses.len()];
    let note = |condition: &Cell<bool>, holds| {
        condition.set(holds);
        unit.is_healthy.send_replace(check_succeeds.get() && links.iter().all(Cell::get));
    };
    let check = options.check.iter().map(|check| follow_check(unit, check, |it| note(&check_succeeds, it)));
    // A link may be away for as long as a check may fail, so a short gap ends no command.
    let patience = options.check_every.saturating_mul(options.check_failures.get());
    let addresses = unit.addresses.iter().zip(&links);
    let addresses = addresses.map(|(address, link)| address.follow_link(patience, |it| note(link, it)));
    tokio::join!(join_all(check), join_all(addresses));
}

/// Why the unit is not healthy.
pub(super) fn complaint(unit: &Unit<'_>) -> &'static str {
    if unit.addresses.iter().all(Address::has_link) { "the check fails" } else { "an address has no link" }
}

async fn follow_check(unit: &Unit<'_>, check: &CommandLine, succeeds: impl Fn(bool)) {
    let mut failure = once(unit, check).await.err();
    loop {
        if let Some(failure) = failure {
            tracing::warn!("the check `{}` fails ({failure}), so this node does not serve", Visible(check));
            systemd::status(format_args!("the check fails: {failure}"));
            succeeds(false);
            until_success(unit, check, unit.options.check_every, drop).await;
            tracing::info!("the check succeeds");
        }
        succeeds(true);
        failure = Some(until_failure(unit, check).await);
    }
}

/// Calls `passed` when the command passes its first probe, which it has to `by` then. Returns why it has failed.
pub(super) async fn probe(
    unit: &Unit<'_>,
    probe: &CommandLine,
    by: Instant,
    passed: impl FnOnce(),
) -> String {
    let (limit, pause) = (unit.options.probe_start, WHILE_STARTING.min(unit.options.check_every));
    let mut last = String::new();
    let success = until_success(unit, probe, pause, |failure| last = format!(" ({failure})"));
    if tokio::time::timeout(by.saturating_since(clock::now()), success).await.is_err() {
        return format!("the command has passed no probe in {limit:?}{last}; see --probe-start");
    }
    passed();
    format!("the probe fails ({})", until_failure(unit, probe).await)
}

async fn until_success(
    unit: &Unit<'_>,
    check: &CommandLine,
    pause: Duration,
    mut failed: impl FnMut(String),
) {
    loop {
        tokio::time::sleep(pause).await;
        match once(unit, check).await {
            Ok(()) => return,
            Err(failure) => failed(failure),
        }
    }
}

async fn until_failure(unit: &Unit<'_>, check: &CommandLine) -> String {
    let mut failures = 0;
    loop {
        tokio::time::sleep(unit.options.check_every).await;
        match once(unit, check).await {
            Ok(()) => failures = 0,
            Err(failure) if failures + 1 >= unit.options.check_failures.get() => return failure,
            Err(_) => failures += 1,
        }
    }
}

/// A failure says how the check has ended, and quotes its last line.
async fn once(unit: &Unit<'_>, check: &CommandLine) -> std::result::Result<(), String> {
    run(unit, check).await.map_err(|failure| failure.to_string())
}

async fn run(unit: &Unit<'_>, check: &CommandLine) -> Result<()> {
    let open = || pipe::pipe().and_then(|(sender, receiver)| Ok((receiver, sender.into_blocking_fd()?)));
    let (output, theirs) = open().map_err(Failure::own("open a pipe"))?;
    // In a task of its own, a check that prints without end starves no deadline.
    let output = tokio::spawn(tail(output));
    let deadlines = Deadlines::kill_at(clock::now() + unit.options.check_timeout);
    let ended = unit.daemon.guard.spawn(Start::captured(check, theirs)?, deadlines)?.wait().await;
    if ended.is_success() {
        return Ok(());
    }
    // The check may have passed the pipe to a process that lives on, as ssh does to its master.
    let output = tokio::time::timeout(Duration::from_millis(250), output).await;
    let output = output.ok().and_then(std::result::Result::ok).unwrap_or_default();
    let lines = || output.lines().map(str::trim).filter(|line| !line.is_empty());
    for line in lines() {
        tracing::debug!("`{}` says: {}", Visible(check), Visible(line));
    }
    let said = lines().next_back().map(|line| format!(": {}", Visible(format!("{line:.200}"))));
    Err(Failure::new(Cause::No, format_args!("{ended}{}", said.unwrap_or_default())))
}

async fn tail(mut pipe: pipe::Receiver) -> String {
    let (mut kept, mut buffer) = (Vec::new(), vec![0; 8 * 1024]);
    while let Ok(length @ 1..) = pipe.read(&mut buffer).await {
        kept.extend(&buffer[..length]);
        kept.drain(..kept.len().saturating_sub(OUTPUT_BYTES));
    }
    String::from_utf8_lossy(&kept).into_owned()
}
