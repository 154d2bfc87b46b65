//! How the session follows its connection: what is told by whom, and when it may be used again.

use std::sync::Arc;

use ha_core::runtime::Backoff;

use crate::client::{Connection, FailureKind, State, StateChanges, Status, TreeWatcher};
use crate::over::Why;
use crate::session::SessionInner;

/// The connection of a session as it is now.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Pulse {
    /// And the servers have shown that they forgot nothing.
    pub(crate) is_connected: bool,
    /// That of the [connection](State::epoch): it grows with every change. What was watched before
    /// a change is not watched any more.
    pub(crate) epoch: u64,
}

impl Pulse {
    /// Whether `connection` is still the one that this was said of, so that an answer comes from
    /// servers that have proven that they forgot nothing.
    pub(crate) fn is_of(&self, connection: &Connection) -> bool {
        self.is_connected && self.epoch == connection.state().epoch
    }
}

impl SessionInner {
    /// Follows the connection until the session ends. `marker` watches the marker of the session.
    pub(crate) async fn follow_pulse(self: Arc<Self>, mut changes: StateChanges, marker: TreeWatcher) {
        let mut marker = Some(marker);
        let mut unproven = None;
        loop {
            tokio::select! {
                biased;
                () = self.over.begun() => return,
                state = changes.next() => {
                    self.pulse.send_replace(Pulse { is_connected: false, epoch: state.epoch });
                    marker = None;
                    if !self.accept(&state) {
                        return;
                    }
                    unproven = (state.status == Status::Connected).then_some(state.epoch);
                }
                watcher = self.wait_for_proof(), if unproven.is_some() => {
                    marker = watcher;
                    let epoch = unproven.take().unwrap_or_default();
                    self.pulse.send_replace(Pulse { is_connected: true, epoch });
                }
                is_told = told(&mut marker) => {
                    if is_told {
                        self.look_at_marker().await;
                    } else {
                        marker = None;
                    }
                }
            }
        }
    }

    /// Ends the session if it is over, or if the servers grant less than was promised: each new
    /// connection negotiates the ttl again, and from then on they would end the session before its
    /// grants run out.
    fn accept(self: &Arc<Self>, state: &State) -> bool {
        let is_short = self.ttl.is_some_and(|ttl| state.granted < ttl);
        if state.status == Status::Ended {
            self.end(Why::Lost);
        } else if state.status == Status::Connected && is_short {
            tracing::error!(
                session = %self.id, ttl = ?self.ttl, granted = ?state.granted,
                "the servers grant a shorter ttl than before: was maxSessionTimeout lowered, or is it another one on \
                 another server? all grants are given up"
            );
            self.end(Why::Shortened);
        } else {
            return true;
        }
        false
    }

    /// Waits until the servers that it is connected to again have shown that they forgot nothing:
    /// before that, nothing else is said to them. The proof is a write, so what is read behind it
    /// is not older than what a watch has told before: a notification leaves no trace of its age,
    /// by which a server that is behind would be told from the others. What is only read grants
    /// nothing, so an observer does no more than write.
    ///
    /// Returns a new watch of the marker, if the server takes one. Without it a renewal notices its
    /// end.
    async fn wait_for_proof(self: &Arc<Self>) -> Option<TreeWatcher> {
        let mut backoff = Backoff::urgent();
        while let Some(connection) = self.connection() {
            let proven = match self.ttl {
                Some(_) => self.prove(&connection).await.map(drop),
                None => self.barrier(&connection).await.map(drop),
            };
            match proven {
                // If it failed, the end of the session has begun.
                Ok(()) => return connection.watch_tree(&self.marker).await.ok(),
                // A server that learns of the end of a session while it takes over its connection
                // keeps that open, and refuses everything.
                Err(failure) if failure.kind == FailureKind::Ended => {
                    self.end(Why::Lost);
                    return None;
                }
                Err(failure) => tracing::debug!(session = %self.id, %failure, "cannot prove anything yet"),
            }
            drop(connection);
            backoff.wait(&*self.runtime).await;
        }
        None
    }

    /// Ends the session if its marker is gone: an operator has deleted it.
    async fn look_at_marker(self: &Arc<Self>) {
        let Some(connection) = self.connection() else { return };
        if let Ok(None) = connection.get(&self.marker).await
            && self.ttl.is_some()
        {
            self.end(Why::Lost);
        }
    }
}

/// Whether the watch has told something, and not only ended.
async fn told(watcher: &mut Option<TreeWatcher>) -> bool {
    match watcher {
        Some(watcher) => watcher.next().await.is_some(),
        None => std::future::pending().await,
    }
}
