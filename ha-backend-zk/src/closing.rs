//! Ending sessions: our own, and that of a node proven dead.

use std::sync::Arc;
use std::time::Duration;

use ha_core::runtime::{Backoff, within};
use ha_core::spi::SessionId;
use ha_core::{Error, ErrorKind};

use crate::client::{RemoteClose, close_remote_session};
use crate::keys::session_of;
use crate::over::Why;
use crate::session::SessionInner;

const CLOSE: &str = "close the session";
const END: &str = "end the session";

/// How long a server may take to end a session that we ask it about.
const FAREWELL_WITHIN: Duration = Duration::from_secs(5);

impl SessionInner {
    /// The session is over, or is to be. It is ended in the background, however long that takes.
    pub(crate) fn end(self: &Arc<Self>, why: Why) {
        if !self.over.begin(why) {
            return;
        }
        tracing::debug!(session = %self.id, why = why.reason(), "the session ends");
        let link = Arc::clone(self);
        self.spawn("zk-end", async move {
            if let Some(connection) = link.take_connection() {
                let mut changes = connection.changes();
                drop(connection);
                // Only when a server has said so can nothing of the session be done any more.
                changes.ended().await;
            }
            link.over.complete();
        });
    }

    /// Closes the session: at once if a server can be reached.
    pub(crate) async fn close(self: &Arc<Self>) -> Result<(), Error> {
        self.end(Why::Closed);
        let patience = self.give_up_at().saturating_since(self.now());
        if within(&*self.runtime, patience, self.over.completed()).await.is_some() {
            return Ok(());
        }
        Err(Error::new(ErrorKind::Unavailable, CLOSE)
            .because("no server answered; it is tried further, and otherwise the session ends by its ttl"))
    }

    /// Ends the session once it was not renewed for its ttl, whether or not the server still hears
    /// of us: the client keeps it alive for as long as the process lives, also without renewals.
    pub(crate) async fn watch_deadline(self: Arc<Self>) {
        loop {
            let deadline = *crate::sync::lock(&self.deadline);
            if deadline <= self.now() {
                tracing::warn!(session = %self.id, "the session was not renewed for its ttl");
                self.end(Why::Lost);
                return;
            }
            tokio::select! {
                biased;
                () = self.over.begun() => return,
                () = self.runtime.sleep_until(deadline) => {}
            }
        }
    }

    /// Ends another session as a whole.
    pub(crate) async fn end_other(self: &Arc<Self>, other: &SessionId) -> Result<(), Error> {
        self.check(END)?;
        self.require_ttl(END)?;
        let session = session_of(other).ok_or_else(|| {
            Error::new(ErrorKind::InvalidInput, END)
                .on(other)
                .because("no session of this store has such an id")
        })?;
        let give_up = self.give_up_at();
        let mut backoff = Backoff::urgent();
        loop {
            let said = close_remote_session(&self.settings, session);
            let said = within(&*self.runtime, FAREWELL_WITHIN, said);
            let said = said.await.unwrap_or(RemoteClose::Unanswered);
            self.check(END)?;
            // A server refuses in the same way what is over and what it knows by another password.
            if said == RemoteClose::Sent && self.is_gone(other).await {
                return Ok(());
            }
            if said == RemoteClose::Refused {
                if self.is_gone(other).await {
                    return Ok(());
                }
                return Err(Error::new(ErrorKind::Unsupported, END)
                    .on(other)
                    .because("the server does not let us end it, though it is there; it ends by its ttl"));
            }
            if self.now() >= give_up {
                return Err(Error::new(ErrorKind::Unavailable, END)
                    .on(other)
                    .because("no server answered; try again"));
            }
            backoff.wait(&*self.runtime).await;
        }
    }

    /// Whether the marker of another session is gone, to the majority of the servers.
    async fn is_gone(self: &Arc<Self>, other: &SessionId) -> bool {
        let Ok(connection) = self.connected(self.give_up_at()).await else { return false };
        let path = self.layout.marker(other.as_str());
        let (barrier, marker) = tokio::join!(biased; self.barrier(&connection), connection.get(&path));
        matches!((barrier, marker), (Ok(true), Ok(None)))
    }
}
