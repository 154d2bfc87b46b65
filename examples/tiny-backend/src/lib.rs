//! The backend that `docs/writing-a-backend.md` builds.
//!
//! Its store is Tiny, a server in `tests/store` that keeps rows in memory and loses replies.

mod client;
mod commit;
mod session;
mod txn;
mod watch;
pub mod wire;

use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use ha_core::backend::{self, CheckedSession, CustomScheme, RollbackState, UrlOptions};
use ha_core::spi::{Backend, Capabilities, Scope, Session, SessionRequest};
use ha_core::{Error, StoreUrl};

use client::TinySession;

/// Registers the URL scheme `tiny:` in this process.
///
/// # Errors
/// `InvalidInput` if it has already been called.
pub fn register() -> Result<(), Error> {
    let scheme = CustomScheme::file("tiny", "tiny:///run/tiny.sock");
    backend::register(scheme, |url| Ok(Arc::new(TinyBackend::from_url(url)?)))
}

/// The state that all sessions of one process share.
#[derive(Clone, Debug)]
struct TinyBackend {
    socket: PathBuf,
    timeout: Duration,
    capabilities: Capabilities,
    rollback: Arc<Mutex<RollbackState>>,
}

impl TinyBackend {
    fn from_url(url: &StoreUrl) -> Result<Self, Error> {
        let options = UrlOptions::new(url, &["timeout"])?;
        let timeout = options.duration("timeout")?.unwrap_or(Duration::from_secs(2));
        let mut capabilities = Capabilities::new("tiny", Scope::Processes);
        // A restart forgets everything, the sessions too.
        capabilities.survives_failover = false;
        capabilities.sessions_outlive_discontinuity = false;
        Ok(Self { socket: url.path().into(), timeout, capabilities, rollback: Arc::default() })
    }
}

#[async_trait]
impl Backend for TinyBackend {
    fn capabilities(&self) -> &Capabilities {
        &self.capabilities
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        backend::check_ttl(&self.capabilities, request.ttl)?;
        let session = TinySession::open(self.clone(), request).await?;
        Ok(Arc::new(CheckedSession::new(Arc::new(session))))
    }
}
