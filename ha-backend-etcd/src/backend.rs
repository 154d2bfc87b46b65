//! The backend of the contract.

use std::fmt;
use std::sync::{Arc, LazyLock, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use ha_core::Error;
use ha_core::backend::{CheckedSession, check_ttl};
use ha_core::spi::{Backend, Capabilities, Scope, Session, SessionRequest};

use crate::client::Login;
use crate::config::EtcdConfig;
use crate::continuity::RollbackDetector;
use crate::open::Opener;

/// An etcd cluster as a store.
///
/// All sessions of one value share what is known of the history of the store, and one login, so a process makes one value for a cluster.
#[derive(Clone)]
pub struct EtcdBackend {
    pub(crate) config: Arc<EtcdConfig>,
    pub(crate) rollback: Arc<RollbackDetector>,
    /// One for all sessions.
    pub(crate) login: Option<Arc<Login>>,
    /// How long the last attempt to open a session took, if it failed. The next one gets more time.
    pub(crate) failed_open_took: Arc<Mutex<Duration>>,
}

impl EtcdBackend {
    /// The cluster that `config` names. Connects to nothing.
    #[must_use]
    pub fn new(config: EtcdConfig) -> Self {
        let rollback = RollbackDetector::default();
        rollback.expect_ttl(config.recovery_hold.unwrap_or_default());
        let login = config.credentials.clone().map(|(user, password)| Arc::new(Login::new(user, password)));
        Self {
            config: Arc::new(config),
            rollback: Arc::new(rollback),
            login,
            failed_open_took: Arc::default(),
        }
    }
}

impl fmt::Debug for EtcdBackend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("EtcdBackend").field(&self.config).finish()
    }
}

#[async_trait]
impl Backend for EtcdBackend {
    fn capabilities(&self) -> &Capabilities {
        capabilities()
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        check_ttl(capabilities(), request.ttl)?;
        let session = Opener::new(self, request)?.open().await?;
        Ok(Arc::new(CheckedSession::new(session)))
    }
}

/// What every supported etcd can do, with the default limits of a server.
pub(crate) fn capabilities() -> &'static Capabilities {
    static CAPABILITIES: LazyLock<Capabilities> = LazyLock::new(|| {
        let mut capabilities = Capabilities::new("etcd", Scope::Hosts);
        capabilities.ttl_step = Duration::from_secs(1);
        // ADR 9: what a restored backup still knows of a session is not trusted.
        capabilities.sessions_outlive_discontinuity = false;
        // A read walks over all names of its range that the history still has: those of a busy lock are hundreds of thousands before the next compaction.
        capabilities.remembers_names = true;
        capabilities.lists_collections = true;
        capabilities.watches_tell_values = true;
        // The server takes 128 conditions, one for each entry and one for the session; and as many steps, of which the slot is one.
        capabilities.operations_max = 120;
        capabilities
    });
    &CAPABILITIES
}
