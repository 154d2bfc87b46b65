//! Refuses a URL whose servers belong to different ensembles.
//!
//! No server refuses a client of another ensemble, and each would grant the same locks. So a process
//! looks for the marker of its session on every address. It asks a silent one until that answers.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use ha_core::backend::EndReason;
use ha_core::runtime::{Backoff, within};
use ha_core::{Error, ErrorKind, log};

use crate::client::{Connection, Server, Settings, pipeline};
use crate::session::SessionInner;

/// The ttl of a session that only looks for the marker.
const VISIT_TTL: Duration = Duration::from_secs(10);

const MIXED: EndReason = EndReason::Other(
    "the servers of the URL belong to several ensembles, which do not know of each other's locks",
);

/// What a process has found out about the servers of its URL.
#[derive(Debug, Default)]
pub(crate) struct Strangers {
    /// All addresses have shown the marker of one session.
    are_ruled_out: AtomicBool,
    /// An opening has waited for the silent ones, and the next need not.
    has_waited: AtomicBool,
}

impl Strangers {
    /// Checks a new session with a ttl, and goes on in the background if a server is silent.
    ///
    /// # Errors
    /// `InvalidInput` if a server does not know the session.
    pub(crate) async fn refuse(
        self: &Arc<Self>,
        session: &Arc<SessionInner>,
        settings: &Arc<Settings>,
    ) -> Result<(), Error> {
        let Some(ttl) = session.context.ttl() else { return Ok(()) };
        if self.are_ruled_out.load(Ordering::Relaxed) {
            return Ok(());
        }
        let mut visits = Visits {
            settings: Arc::clone(settings),
            patience: settings.silence.min(ttl / 8),
            seen: Vec::new(),
        };
        if !self.has_waited.load(Ordering::Relaxed) {
            let is_complete = visits.make(session).await?;
            self.has_waited.store(true, Ordering::Relaxed);
            if is_complete {
                self.are_ruled_out.store(true, Ordering::Relaxed);
                return Ok(());
            }
        }
        visits.patience = settings.silence;
        session
            .context
            .spawn("zk-servers", Arc::clone(self).ask_until_answered(Arc::downgrade(session), visits));
        Ok(())
    }

    async fn ask_until_answered(self: Arc<Self>, session: Weak<SessionInner>, mut visits: Visits) {
        let mut backoff = Backoff::patient();
        while let Some(session) = session.upgrade().filter(|it| it.context.end().reason().is_none()) {
            match visits.make(&session).await {
                Ok(true) => return self.are_ruled_out.store(true, Ordering::Relaxed),
                Ok(false) => {}
                Err(error) => {
                    log::error!(session = %session.context.id(), %error, "the session ends");
                    self.has_waited.store(false, Ordering::Relaxed);
                    return session.end(MIXED);
                }
            }
            // This task must not keep a dropped session alive.
            let runtime = Arc::clone(session.context.runtime());
            drop(session);
            backoff.wait(&*runtime).await;
        }
    }
}

/// The search for the marker of one session.
struct Visits {
    settings: Arc<Settings>,
    patience: Duration,
    /// The addresses that have shown it.
    seen: Vec<String>,
}

impl Visits {
    /// Asks the addresses that have not shown the marker. Returns whether all have now.
    async fn make(&mut self, session: &SessionInner) -> Result<bool, Error> {
        let resolving =
            Vec::from_iter(self.settings.servers.iter().map(|it| self.settings.resolve(it, self.patience)));
        let resolved = pipeline(resolving).await;
        let mut is_complete = resolved.iter().all(Result::is_ok);
        let mut servers = Vec::from_iter(resolved.into_iter().flatten().flatten());
        if is_complete && servers.len() == 1 {
            return Ok(true);
        }
        servers.retain(|server| !self.seen.contains(&server.to_string()));
        let visits = Vec::from_iter(servers.iter().map(|server| Box::pin(self.has_marker(session, server))));
        for (server, has_marker) in servers.iter().zip(pipeline(visits).await) {
            match has_marker {
                Some(true) => self.seen.push(server.to_string()),
                Some(false) if is_alive(session).await => return Err(stranger(server)),
                _ => is_complete = false,
            }
        }
        Ok(is_complete)
    }

    /// Opening a session is a write, so the server has applied the marker if it belongs to its ensemble.
    async fn has_marker(&self, session: &SessionInner, server: &Server) -> Option<bool> {
        let settings = Arc::new(self.settings.only(server));
        let visit =
            async { Connection::open(&settings, VISIT_TTL, self.patience).await?.get(&session.marker).await };
        Some(within(&**session.context.runtime(), self.patience, visit).await?.ok()?.is_some())
    }
}

/// A marker also vanishes with its session.
async fn is_alive(session: &SessionInner) -> bool {
    let Some(connection) = session.connection() else { return false };
    connection.sync(&session.marker).await.is_ok()
        && matches!(connection.get(&session.marker).await, Ok(Some(_)))
}

fn stranger(server: &Server) -> Error {
    Error::new(ErrorKind::InvalidInput, "open a session").because(format_args!(
        "{server} and another server of the URL belong to different ensembles, which do not know of each \
         other's locks; name the servers of one ensemble only"
    ))
}
