//! The grants that a command runs under, and the deadlines derived from them.
//!
//! ```text
//! renewal sent          stop signal    SIGKILL   end of validity   others may hold
//!      |--------------------|-------------|------------|----------------|
//!      0                   7.8 s         9.3 s        9.8 s            10 s
//! ```

use std::ffi::OsString;
use std::fmt;
use std::time::Duration;

use ha::events::Standing;
use ha::{Coordinator, Fence, Grant, LossReason};
use rustix::process::Signal;

use super::options::Stopping;
use crate::clock::{self, Instant};
use crate::daemon::{Control, first};
use crate::failure::{Failure, Result};
use crate::guard::{Addressee, Child, Deadlines, Ended, Guard, Progress, Reason, Start};

/// When a command is stopped and killed, counted back from the end of validity.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Timing {
    /// The part of the ttl that a renewal guarantees.
    pub(crate) proven: Duration,
    pub(crate) stop_before: Duration,
    pub(crate) kill_before: Duration,
    grace: Duration,
    signal: Signal,
    stopped: Addressee,
}

impl Timing {
    pub(crate) fn of(node: &Coordinator, stopping: &Stopping) -> Result<Self> {
        let ttl = node.granted_ttl().unwrap_or(Duration::from_secs(10));
        Self::new(ttl * node.capabilities().validity_per_mille / 1_000, stopping)
    }

    pub(super) fn new(proven: Duration, stopping: &Stopping) -> Result<Self> {
        let kill_before = (proven / 20).min(Duration::from_millis(500));
        let stop_before = stopping.stop_lost.unwrap_or((proven / 5).min(Duration::from_secs(2)));
        // A renewal is sent after a third of the validity, and retried after another sixth.
        let most = proven * 9 / 20;
        if stop_before > most {
            return Err(Failure::usage(format_args!(
                "--stop-lost {stop_before:?} leaves no time to retry a renewal; use at most {most:?}, or raise --ttl"
            )));
        }
        let stop_before = stop_before.max(kill_before);
        let signal = stopping.stop_signal;
        let stopped = stopping.stop_signal_to;
        Ok(Self { proven, stop_before, kill_before, grace: stopping.stop, signal, stopped })
    }

    /// How often a holder checks whether a renewal has extended the validity.
    pub(crate) fn tick(&self) -> Duration {
        (self.proven / 50).min(Duration::from_millis(100))
    }
}

impl fmt::Display for Timing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [stop, kill] = [self.stop_before, self.kill_before].map(|it| self.proven.saturating_sub(it));
        write!(
            f,
            "if the store is silent, the command is stopped within {stop:.1?} and killed within {kill:.1?}"
        )
    }
}

/// The variable that lets the source of a move admit the `hactl` calls of a command.
pub(crate) const PARENT_SESSION: &str = "HA_PARENT_SESSION";

/// Supervises commands under a set of grants. Without grants, there is no deadline.
#[derive(Clone, Debug)]
pub(crate) struct Supervision {
    pub(crate) grants: Vec<Grant>,
    pub(crate) timing: Timing,
    /// The environment variables of commands.
    pub(crate) environment: Vec<(String, OsString)>,
}

impl Supervision {
    /// The first grant supplies the name and token.
    pub(crate) fn new(kind: &str, grants: Vec<Grant>, timing: Timing) -> Self {
        let mut supervision = Self { grants, timing, environment: Vec::new() };
        if let Some(grant) = supervision.grants.first().cloned()
            && let Some(fence) = supervision.fence()
        {
            supervision.set_env("HA_KIND", kind);
            supervision.set_env("HA_NAME", grant.name());
            supervision.set_env("HA_TOKEN", grant.token());
            supervision.set_env("HA_FENCE", fence);
            supervision.set_env(PARENT_SESSION, grant.session());
        }
        supervision
    }

    pub(crate) fn set_env(&mut self, variable: &str, value: impl ToString) {
        // A variable cannot contain a NUL byte, but a name in the store can.
        self.environment.push((variable.to_owned(), value.to_string().replace('\0', "\\0").into()));
    }

    pub(crate) fn fence(&self) -> Option<Fence> {
        self.grants.iter().map(Grant::to_fence).reduce(Fence::and)
    }

    /// Until when no other process can hold these grants. `None` if one may already hold them.
    pub(crate) fn reserved_until(&self) -> Option<Instant> {
        self.grants.iter().try_fold(clock::never(), |until, grant| Some(until.min(grant.reserved_until()?)))
    }

    pub(crate) async fn lost(&self) -> LossReason {
        first(self.grants.iter().map(Grant::lost)).await
    }

    /// Whether the grant is a claim on a cancelled item.
    pub(crate) fn is_cancelled(&self) -> bool {
        self.grants.iter().any(|grant| grant.standing() == Standing::Lost(LossReason::Cancelled))
    }

    /// Waits until the stop signal is due.
    pub(crate) async fn late(&self) {
        while let Some(stop) = self.reserved_until().map(|until| until - self.timing.stop_before) {
            if clock::now() >= stop {
                return;
            }
            clock::sleep_until(stop).await;
        }
    }

    /// Waits until a renewal has left time for a command, or the grants are lost. If commits work and
    /// renewals do not, a node would otherwise start, stop and release in a tight loop.
    pub(crate) async fn renewed_or_lost(&self) {
        let is_late = |until: Instant| (until - self.timing.stop_before..until).contains(&clock::now());
        while self.reserved_until().is_some_and(is_late) {
            tokio::time::sleep(self.timing.tick()).await;
        }
    }

    fn deadlines(&self) -> Option<Deadlines> {
        let Timing { signal, stop_before, kill_before, .. } = self.timing;
        self.reserved_until().map(|until| Deadlines::new(signal, until - stop_before, until - kill_before))
    }

    /// Runs a command until it exits, which is always before the grants expire.
    ///
    /// When `stop` completes, the command gets the stop signal and its grace period. Signals from
    /// `control` go to the command that has the terminal's streams, not to hooks.
    pub(crate) async fn run(
        &self,
        guard: &Guard,
        start: Start<'_>,
        control: &Control,
        stop: impl Future<Output = ()>,
    ) -> Result<Ended> {
        self.run_and_notify(guard, start, control, stop, || {}).await
    }

    /// Like [`run`](Self::run), but calls `finished` as soon as the command exits on its own, while
    /// the rest of its process group may still be running.
    pub(super) async fn run_and_notify(
        &self,
        guard: &Guard,
        mut start: Start<'_>,
        control: &Control,
        stop: impl Future<Output = ()>,
        finished: impl Fn(),
    ) -> Result<Ended> {
        let Some(deadlines) = self.deadlines() else {
            return Ok(Ended { status: None, reason: Reason::Deadline });
        };
        start.environment.extend(self.environment.iter().cloned());
        start.stopped = self.timing.stopped;
        let signals = start.interactive.then(|| control.signals());
        let child = guard.spawn(start, deadlines)?;
        Ok(self.supervise(child, control, signals, stop, finished).await)
    }

    async fn supervise(
        &self,
        mut child: Child,
        control: &Control,
        mut signals: Option<tokio::sync::broadcast::Receiver<Signal>>,
        stop: impl Future<Output = ()>,
        finished: impl Fn(),
    ) -> Ended {
        let mut stop = std::pin::pin!(stop);
        let mut is_lost = false;
        let mut is_stopping = false;
        // Check for a loss before a stop: after a sudden loss, there is no grace period.
        while let Some(deadlines) = self.deadlines() {
            child.extend(deadlines);
            tokio::select! {
                biased;
                progress = child.progress() => match progress {
                    Progress::Ended(ended) => return ended,
                    // The command exited in time, so there is nothing left to stop.
                    Progress::Finished => {
                        is_stopping = true;
                        finished();
                    }
                },
                () = control.killed() => break,
                _ = self.lost(), if !is_lost => is_lost = true,
                () = &mut stop, if !is_stopping => {
                    is_stopping = true;
                    let by_keyboard = control.stop_signal().filter(|signal| *signal == Signal::INT);
                    child.stop(by_keyboard.unwrap_or(self.timing.signal), self.timing.grace);
                }
                Some(signal) = async { signals.as_mut()?.recv().await.ok() } => child.signal(signal),
                () = tokio::time::sleep(self.timing.tick()), if !self.grants.is_empty() => {}
            }
        }
        // No other worker takes over a cancelled item, so its command may clean up. The last
        // deadlines still apply.
        if self.is_cancelled() {
            child.stop(self.timing.signal, self.timing.grace);
            tokio::select! {
                biased;
                () = control.killed() => {}
                ended = child.wait() => return ended,
            }
        }
        child.kill();
        child.wait().await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn timing(seconds: u64, stop_lost: Option<u64>) -> Result<Timing> {
        let stop_lost = stop_lost.map(Duration::from_millis);
        let (stop_signal, stop_signal_to) = (Signal::TERM, Addressee::Group);
        let stopping = Stopping { stop: Duration::ZERO, stop_lost, stop_signal, stop_signal_to };
        Timing::new(Duration::from_secs(seconds), &stopping)
    }

    #[test]
    fn the_deadlines_count_back_and_shrink_with_the_ttl() {
        let millis = |timing: Timing| (timing.stop_before.as_millis(), timing.kill_before.as_millis());
        assert_eq!(millis(timing(60, None).unwrap()), (2_000, 500));
        assert_eq!(millis(timing(10, None).unwrap()), (2_000, 500));
        assert_eq!(millis(timing(2, None).unwrap()), (400, 100));
        assert_eq!(millis(timing(10, Some(0)).unwrap()), (500, 500));
    }

    #[test]
    fn the_log_counts_the_deadlines_from_the_last_renewal() {
        assert!(timing(10, None).unwrap().to_string().ends_with("within 8.0s and killed within 9.5s"));
    }

    #[test]
    fn a_stop_that_leaves_no_room_for_a_second_renewal_is_refused() {
        assert!(timing(10, Some(4_500)).is_ok());
        assert!(timing(10, Some(4_501)).unwrap_err().to_string().contains("raise --ttl"));
    }
}
