//! Work on files, on a disk that may be slow or dead.

use std::time::Duration;

use ha::Coordinator;

use crate::daemon::Control;
use crate::failure::{Cause, Failure, Result};
use crate::log;

/// A step may take this long at any ttl. It has up to three `fsync`, which a busy disk makes slow.
const SHORTEST_LIMIT: Duration = Duration::from_secs(5);

/// How long a step may go on after a kill. Other tasks release their grants meanwhile.
const AFTER_KILL: Duration = Duration::from_secs(1);

/// Does work that waits for the disk or computes for long.
///
/// The runtime has one thread, which also feeds the watchdog and extends deadlines and addresses.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    tokio::task::spawn_blocking(work).await.map_err(Failure::own("work on files"))?
}

/// Says how long a task waits for one step of work on files.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Disk<'a> {
    control: &'a Control,
    limit: Duration,
    /// Whether the limit holds before a stop too.
    is_urgent: bool,
}

impl<'a> Disk<'a> {
    /// A step has any time until `control` is stopped, and two ttls from then on.
    pub(crate) fn new(node: &Coordinator, control: &'a Control) -> Self {
        let ttl = node.granted_ttl().unwrap_or(Duration::from_secs(10));
        Self { control, limit: ttl.saturating_mul(2).max(SHORTEST_LIMIT), is_urgent: false }
    }

    /// An urgent step has two ttls from its start, because it keeps others waiting.
    pub(crate) fn urgent(self, is_urgent: bool) -> Self {
        Self { is_urgent, ..self }
    }

    /// As [`blocking`], but ends the process if `work` takes too long.
    ///
    /// Only an exit stops the thread, which could otherwise replace a file at any later time. The
    /// next start takes back what is half done.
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
        // A freeze of the process uses up only one of these parts.
        for _ in 0..8 {
            tokio::time::sleep(self.limit / 8).await;
        }
    }
}
