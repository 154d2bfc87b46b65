//! Deletes the znodes that proofs of life write to, once their nodes are gone.
//!
//! A running node takes a deleted znode for a [rollback](crate::rollback). That is safe, but costs
//! its grants and a hold. So there are only two deletions, each guarded by the znode's version:
//!
//! * A node deletes its own with its last session, unless another process has written to it,
//!   as a successor does that waits for the name.
//! * A *sweep* deletes those that have been idle for long. The sessions of a namespace take turns
//!   by a write to the parent znode. All times are those of the servers.

use std::sync::Arc;
use std::sync::atomic::{AtomicI32, Ordering};
use std::time::Duration;

use ha_core::runtime::within;
use ha_core::{Error, log};
use tokio::sync::Mutex;

use super::SessionInner;
use crate::client::{Node, Stat, Step, pipeline};
use crate::error::Failure;

/// The idle time divided by the time between two sweeps.
const SWEEPS: u32 = 24;
/// How many znodes a sweep reads at once. Other requests wait behind no more.
const BATCH: usize = 200;
/// How long the last session waits for its sweep. A namespace may have only short programs.
const PATIENCE: Duration = Duration::from_secs(2);

/// The znode of this node.
pub(crate) struct History {
    pub(super) path: String,
    /// The version that it has if only this process has written to it.
    version: AtomicI32,
    sweeping: Mutex<()>,
}

impl History {
    /// The session has made its first proof. An earlier session may have left the znode as `known`.
    pub(crate) fn new(path: String, known: Option<Stat>) -> Self {
        let version = known.map_or(1, |known| known.version.wrapping_add(1));
        Self { path, version: AtomicI32::new(version), sweeping: Mutex::default() }
    }

    pub(super) fn count_proof(&self) {
        self.version.fetch_add(1, Ordering::Relaxed);
    }
}

impl SessionInner {
    /// Deletes the znode of this node, and closes the session.
    pub(crate) async fn close_and_forget(self: &Arc<Self>) -> Result<(), Error> {
        let session = Arc::clone(self);
        let closing = async move {
            if session.context.ttl().is_some() {
                let runtime = &**session.context.runtime();
                drop(within(runtime, PATIENCE, session.history.sweeping.lock()).await);
                within(runtime, PATIENCE / 2, Box::pin(session.forget())).await;
            }
            session.close_own().await.is_ok()
        };
        self.context.close_with(closing).await
    }

    async fn forget(&self) {
        let History { path, version, .. } = &self.history;
        let Some(connection) = self.connection() else { return };
        self.rollback.forget(path);
        // After a failure, a sweep deletes it.
        drop(connection.multi(deletion(path.clone(), version.load(Ordering::Relaxed))).await);
        // A renewal may have been answered meanwhile.
        self.rollback.forget(path);
    }
}

/// The sweeps of one session.
pub(crate) struct Sweeps {
    idle: Duration,
    /// The parent znode, as last seen. The latest sweep has written to it.
    parent: Stat,
    /// The time since that sweep, when the session began.
    age: Duration,
}

impl Sweeps {
    pub(crate) fn new(idle: Duration, parent: Option<Node>, first_proof: Stat) -> Self {
        let parent = parent.map_or(Stat { version: 0, ..first_proof }, |node| node.stat);
        // If the clock has gone back far, a sweep is due too.
        Self {
            idle,
            parent,
            age: Duration::from_millis(first_proof.modified_at.abs_diff(parent.modified_at)),
        }
    }

    pub(super) async fn run(mut self, session: Arc<SessionInner>) {
        let context = &session.context;
        let sweeps = async {
            loop {
                let pause = (self.idle / SWEEPS).saturating_sub(std::mem::take(&mut self.age));
                context.runtime().sleep_until(context.now() + pause).await;
                let _sweeping = session.history.sweeping.lock().await;
                if let Err(failure) = Box::pin(self.sweep(&session)).await {
                    log::debug!(%failure, "cannot delete the znodes of departed nodes now");
                }
            }
        };
        tokio::select! {
            biased;
            () = context.end().begun() => {}
            () = sweeps => {}
        }
    }

    /// Sweeps, unless another session has done so since the last call.
    async fn sweep(&mut self, session: &SessionInner) -> Result<(), Failure> {
        let connection = session.verified().await?;
        let parent = session.schema.histories();
        let (turn, seen) =
            tokio::join!(biased; connection.set(&parent, b"", self.parent.version), connection.get(&parent));
        self.parent = seen?.map_or(self.parent, |node| node.stat);
        let Ok(turn) = turn else { return Ok(()) };
        let is_idle = |node: &Node| {
            u128::try_from(turn.modified_at.saturating_sub(node.stat.modified_at))
                .is_ok_and(|millis| millis > self.idle.as_millis())
        };
        for names in connection.children(&parent).await?.unwrap_or_default().names.chunks(BATCH) {
            let paths = Vec::from_iter(names.iter().map(|name| format!("{parent}/{name}")));
            let reads = Vec::from_iter(paths.iter().map(|path| connection.get(path)));
            let mut deletions = Vec::new();
            // The znodes of another user may be unreadable.
            for (node, path) in pipeline(reads).await.into_iter().zip(paths) {
                let idle = node.ok().flatten().filter(is_idle);
                deletions.extend(idle.map(|node| connection.multi(deletion(path, node.stat.version))));
            }
            pipeline(deletions).await;
            connection.confirm()?;
        }
        Ok(())
    }
}

fn deletion(path: String, version: i32) -> [Step; 2] {
    [Step::Check { path: path.clone(), version: Some(version) }, Step::Delete { path }]
}
