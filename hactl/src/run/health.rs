//! Checks and probes: commands that say whether this node can serve.

use std::time::Duration;

use ha::spi::Visible;
use tokio::sync::watch;

use super::Unit;
use crate::clock::{self, Instant};
use crate::command_line::CommandLine;
use crate::failure::Result;
use crate::guard::{Deadlines, Ended, Start};
use crate::systemd;

/// A starting command is probed this often, so that it is ready soon after it can serve.
const WHILE_STARTING: Duration = Duration::from_millis(250);

/// Keeps `is_healthy` true while `check` succeeds.
pub(super) async fn follow(unit: &Unit<'_>, check: &CommandLine, is_healthy: &watch::Sender<bool>) {
    let mut failure = once(unit, check).await.err();
    loop {
        if let Some(failure) = failure {
            tracing::warn!("the check `{}` fails ({failure}), so this node does not serve", Visible(check));
            systemd::status(format_args!("the check fails: {failure}"));
            is_healthy.send_replace(false);
            until_success(unit, check, unit.options.check_every).await;
            tracing::info!("the check succeeds");
        }
        is_healthy.send_replace(true);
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
    if tokio::time::timeout(by.saturating_since(clock::now()), until_success(unit, probe, pause))
        .await
        .is_err()
    {
        return format!("the command has passed no probe in {limit:?}; see --probe-start");
    }
    passed();
    format!("the probe fails ({})", until_failure(unit, probe).await)
}

async fn until_success(unit: &Unit<'_>, check: &CommandLine, pause: Duration) {
    loop {
        tokio::time::sleep(pause).await;
        if once(unit, check).await.is_ok() {
            return;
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

async fn once(unit: &Unit<'_>, check: &CommandLine) -> std::result::Result<(), String> {
    match run(unit, check).await {
        Ok(ended) if ended.is_success() => Ok(()),
        Ok(ended) => Err(ended.to_string()),
        Err(failure) => Err(failure.to_string()),
    }
}

async fn run(unit: &Unit<'_>, check: &CommandLine) -> Result<Ended> {
    let deadlines = Deadlines::kill_at(clock::now() + unit.options.check_timeout);
    Ok(unit.daemon.guard.spawn(Start::silent(check)?, deadlines)?.wait().await)
}
