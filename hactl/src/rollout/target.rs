//! Applies one version on this node, and checks it.

use std::time::Duration;

use ha::Grant;
use tokio::sync::{mpsc, oneshot, watch};

use super::Following;
use super::state::Release;
use crate::capture::{self, open_pipe, relay};
use crate::clock;
use crate::command_line::CommandLine;
use crate::daemon::{Control, Daemon};
use crate::failure::{Cause, Failure, Result};
use crate::guard::{self, Reason, Start};
use crate::run::{PARENT_SESSION, Supervision, Timing};
use crate::setup::Setup;

/// The pause between attempts of a check.
const CHECK_PAUSE: Duration = Duration::from_secs(1);

/// What versions are applied to.
///
/// A failure with [`Cause::Lost`] is an interruption, and does not count against the version.
#[derive(Debug)]
pub(crate) struct Target<'a> {
    pub(crate) daemon: &'a Daemon,
    pub(crate) control: &'a Control,
    pub(crate) name: &'a str,
    pub(crate) following: &'a Following,
    pub(crate) means: Means,
    pub(crate) setup: &'a Setup,
    pub(crate) timing: Timing,
    /// The timeout of each command.
    pub(crate) timeout: Duration,
    /// Whether a failed version stays in place.
    pub(crate) keeps: bool,
}

#[derive(Debug)]
pub(crate) enum Means {
    Command(CommandLine),
    Renderer(mpsc::UnboundedSender<Order>),
}

/// Asks a renderer to render with `value` from now on.
#[derive(Debug)]
pub(crate) struct Order {
    pub(crate) value: String,
    /// `None` for a value that needs no turn, because it is known to be good.
    pub(crate) turn: Option<Grant>,
    /// Dropping it counts as an interruption.
    pub(crate) done: oneshot::Sender<Result<()>>,
}

impl Target<'_> {
    /// Passes a renderer the version that the node had before it started.
    pub(super) async fn resume(&self, release: &Release) {
        if matches!(self.means, Means::Renderer(_)) {
            // The renderer reports a failure and retries on its own.
            self.apply(release, None).await.ok();
        }
    }

    pub(super) async fn apply(&self, release: &Release, turn: Option<&Grant>) -> Result<()> {
        match &self.means {
            Means::Command(line) => self.execute("the command", line, release, turn).await,
            Means::Renderer(orders) => {
                let (done, answer) = oneshot::channel();
                orders.send(Order { value: release.value.clone(), turn: turn.cloned(), done }).ok();
                answer.await.unwrap_or_else(|_dropped| Err(interrupted("hactl stops")))
            }
        }
    }

    /// Repeats the check until it succeeds, because a service needs time after a reload.
    pub(super) async fn check(&self, release: &Release, turn: Option<&Grant>) -> Result<()> {
        let Some(check) = &self.following.check else { return Ok(()) };
        let last_try = clock::now() + self.following.check_within;
        loop {
            match self.execute("the check", check, release, turn).await {
                Err(failure) if failure.cause == Cause::No && clock::now() < last_try => {
                    self.control.unless_stopped(tokio::time::sleep(CHECK_PAUSE)).await;
                }
                checked => return checked,
            }
        }
    }

    async fn execute(
        &self,
        what: &str,
        line: &CommandLine,
        release: &Release,
        turn: Option<&Grant>,
    ) -> Result<()> {
        let mut supervision = Supervision::new("rollout", turn.into_iter().cloned().collect(), self.timing);
        self.control.unless_stopped(supervision.renewed_or_lost()).await;
        if self.control.stop_signal().is_some() {
            return Err(interrupted("hactl stops"));
        }
        // Not every run has a turn, so for consistency none gets the grant variables.
        supervision.environment.retain(|(variable, _)| variable == PARENT_SESSION);
        supervision.set_env("HA_ROLLOUT", self.name);
        supervision.set_env("HA_ROLLOUT_VERSION", release.number);
        supervision.set_env("HA_ROLLOUT_VALUE", release.value.trim());
        let (output, theirs) = open_pipe()?;
        let errors = theirs.try_clone().map_err(Failure::own("open a pipe"))?;
        let start =
            Start::new(line, [guard::input(release.value.as_bytes())?, theirs, errors]).with(self.setup);
        let has_ended = watch::Sender::new(false);
        let command = async {
            let stop = async {
                self.control.unless_stopped(tokio::time::sleep(self.timeout)).await;
            };
            let ended = supervision.run(&self.daemon.guard, start, self.control, stop).await;
            has_ended.send_replace(true);
            ended
        };
        let (ended, output) = tokio::join!(command, relay(output, &has_ended));
        let ended = ended?;
        // A command that was asked to stop may exit with 0 without finishing its work.
        let reason = match ended.reason {
            Reason::Itself if ended.is_success() => return Ok(()),
            // systemd may send its stop signal to the command too.
            _ if self.control.stop_signal().is_some() => return Err(interrupted("hactl stops")),
            Reason::Itself => capture::reason(&output, ended),
            Reason::Asked if turn.is_none_or(Grant::is_valid) => {
                format!("no end after {:?}; see --timeout", self.timeout)
            }
            _ => return Err(interrupted("the node has lost the store, or was frozen")),
        };
        Err(Failure::new(Cause::No, format_args!("{what} has failed: {reason}")))
    }
}

fn interrupted(reason: &str) -> Failure {
    Failure::new(Cause::Lost, reason)
}
