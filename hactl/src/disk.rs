//! File I/O on a disk that may be slow or dead.

use std::time::Duration;

use ha::Coordinator;

use crate::daemon::Control;
use crate::failure::{Cause, Failure, Result};
use crate::log;

/// The minimum timeout of a step. Its `fsync` calls, up to three, are slow on a busy disk.
const SHORTEST_LIMIT: Duration = Duration::from_secs(5);

/// How long a step may continue after a kill. Other tasks release their grants meanwhile.
const AFTER_KILL: Duration = Duration::from_secs(1);

/// Runs work that blocks on the disk or is CPU-heavy.
///
/// The runtime has one thread, which also feeds the watchdog and extends deadlines and addresses.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    tokio::task::spawn_blocking(work).await.map_err(Failure::own("work on files"))?
}

/// Limits how long a task waits for one step of file I/O.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Disk<'a> {
    control: &'a Control,
    limit: Duration,
    /// Whether the timeout applies even before a stop.
    is_urgent: bool,
}

impl<'a> Disk<'a> {
    /// A step has no timeout until `control` is stopped, and gets two ttls from then on.
    pub(crate) fn new(node: &Coordinator, control: &'a Control) -> Self {
        let ttl = node.granted_ttl().unwrap_or(Duration::from_secs(10));
        Self { control, limit: ttl.saturating_mul(2).max(SHORTEST_LIMIT), is_urgent: false }
    }

    /// An urgent step times out two ttls after it starts, because other work waits for it.
    pub(crate) fn urgent(self, is_urgent: bool) -> Self {
        Self { is_urgent, ..self }
    }

    /// Like [`blocking`], but exits the process if `work` times out.
    ///
    /// Only exiting stops the thread, which could otherwise replace a file at any later time. The
    /// next start rolls back any partial change.
    pub(crate) async fn work<T: Send + 'static>(
        self,
        work: impl FnOnce() -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let killed = async {
            self.control.killed().await;
            tokio::time::sleep(AFTER_KILL).await;
        };
        tokio::select! {
            biased;
            done = blocking(work) => return done,
            () = self.overdue() => {}
            () = killed => {}
        }
        tracing::error!("a file operation hangs, so hactl exits; check the disk");
        log::finish();
        std::process::exit(Cause::Own.code_beside_child().into())
    }

    async fn overdue(self) {
        if !self.is_urgent {
            self.control.stopped().await;
        }
        // Sleep in slices, so that a freeze of the process uses up only one of them.
        for _ in 0..8 {
            tokio::time::sleep(self.limit / 8).await;
        }
    }
}
