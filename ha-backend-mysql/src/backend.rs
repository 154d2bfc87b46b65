//! The backend: its capabilities, opening a session, and the calls of the contract.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use ha_core::Error;
use ha_core::backend::{
    self, CheckedSession, EndReason, RollbackState, SessionContext, SessionProtocol, lock,
};
use ha_core::runtime::{Backoff, Runtime};
use ha_core::spi::{
    Backend, Capabilities, ClockReading, Collection, CollectionNames, CollectionPage, Listing, MoveHooks,
    Name, Outcome, Page, Renewal, Risk, Scope, Session, SessionId, SessionRequest, Txn, WatchStream,
    WatchTarget,
};

use crate::client::{Dialer, Purpose, Servers};
use crate::commit::Commits;
use crate::config::{Failover, MysqlConfig};
use crate::examine::{self, Examination};
use crate::pool::Pool;
use crate::read::{self, Hooks, Listings};
use crate::session::SessionInner;
use crate::watch::Watches;

/// MySQL or MariaDB as a store: one server, a primary with replicas, or a Galera cluster.
///
/// All sessions of one value share their knowledge of the store's history and of its server. Create
/// one value per store in each process.
#[derive(Clone, Debug)]
pub struct MysqlBackend {
    servers: Arc<Servers>,
    capabilities: Arc<Capabilities>,
    histories: Arc<Mutex<BTreeMap<Name, Arc<Mutex<RollbackState>>>>>,
}

/// An open session, with the tasks that serve it.
#[derive(Debug)]
pub(crate) struct MysqlSession {
    pub(crate) inner: Arc<SessionInner>,
    pub(crate) commits: Commits,
    pub(crate) watches: Arc<Watches>,
    listings: Listings,
    capabilities: Arc<Capabilities>,
}

impl MysqlBackend {
    /// Creates the backend for the store that `config` names. Does not connect.
    #[must_use]
    pub fn new(config: MysqlConfig) -> Self {
        let mut capabilities = Capabilities::new("mysql", Scope::Hosts);
        capabilities.uses_connections = true;
        capabilities.lists_collections = true;
        capabilities.has_clock = true;
        capabilities.watches_tell_values = true;
        capabilities.watches_keep_order = true;
        capabilities.takes = true;
        capabilities.settles_with_takes = true;
        capabilities.hold_advice = "the server has restarted, taken over or been restored; the hold lasts for the \
                                    longest ttl that any process has used in this namespace";
        // A promoted replica may lack commits, and the old primary may keep answering.
        capabilities.linearizable_reads = config.failover == Failover::None;
        capabilities.may_be_volatile = !config.accepts_loss;
        capabilities.survives_failover = config.failover == Failover::None;
        capabilities.exclusive_in_failover = config.failover != Failover::Async;
        Self {
            servers: Arc::new(Servers::new(config)),
            capabilities: Arc::new(capabilities),
            histories: Arc::default(),
        }
    }

    /// Reads the settings that the guarantees depend on. It installs and changes nothing.
    ///
    /// # Errors
    /// `Unavailable` if no writable server answers, and `Denied` if it refuses the user.
    ///
    /// # Cancel safety
    /// The call only reads, so dropping it has no effect.
    pub async fn examine(&self, runtime: Arc<dyn Runtime>) -> Result<Examination, Error> {
        let dialer = self.dialer(runtime, Purpose::Observe);
        let examination = examine::server(&dialer).await;
        dialer.connector.finish().await;
        examination
    }

    /// Tells a promoted or restored server that no other one is a primary. It grants again after the hold.
    /// Returns false if it has needed no confirmation.
    ///
    /// If another primary does run, a grant can have two holders.
    ///
    /// # Errors
    /// `InUse` if another server of the URL accepts writes. Those of [`examine`](Self::examine).
    ///
    /// # Cancel safety
    /// The server may or may not have been confirmed.
    pub async fn confirm_primary(&self, runtime: Arc<dyn Runtime>) -> Result<bool, Error> {
        let dialer = self.dialer(runtime, Purpose::Observe);
        let has_confirmed = dialer.confirm("confirm the primary").await;
        dialer.connector.finish().await;
        has_confirmed
    }

    fn dialer(&self, runtime: Arc<dyn Runtime>, purpose: Purpose) -> Dialer {
        Dialer::new(Arc::clone(&self.servers), runtime, purpose)
    }

    async fn open(&self, request: &SessionRequest) -> Result<SessionInner, Error> {
        let config = &self.servers.config;
        let runtime = &request.runtime;
        let history = Arc::clone(lock(&self.histories).entry(request.namespace.clone()).or_default());
        let hold =
            if config.failover == Failover::None { config.hold } else { backend::least_hold(config.hold) };
        lock(&history).expect_ttl(hold.max(request.ttl.unwrap_or_default()));
        let purpose = if request.ttl.is_some() { Purpose::Hold } else { Purpose::Observe };
        let pool = Pool::new(self.dialer(Arc::clone(runtime), purpose));
        let give_up = runtime.now() + Duration::from_secs(5).max(config.timeout * 2);
        let mut backoff = Backoff::urgent();
        loop {
            match SessionInner::open(Arc::clone(&pool), Arc::clone(&history), request).await {
                Err(error) if error.is_transient() && runtime.now() < give_up => {
                    request.attempt_failed(error)
                }
                outcome => return outcome,
            }
            backoff.wait(&**runtime).await;
        }
    }
}

#[async_trait]
impl Backend for MysqlBackend {
    fn capabilities(&self) -> &Capabilities {
        &self.capabilities
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        backend::check_ttl(&self.capabilities, request.ttl)?;
        let inner = Arc::new(self.open(&request).await?);
        let session = MysqlSession {
            commits: Commits::new(),
            listings: Listings::new(),
            watches: Watches::start(&inner),
            capabilities: Arc::clone(&self.capabilities),
            inner,
        };
        Ok(Arc::new(CheckedSession::new(Arc::new(session))))
    }
}

impl SessionProtocol for MysqlSession {
    fn context(&self) -> &SessionContext {
        &self.inner.context
    }

    fn capabilities(&self) -> &Capabilities {
        &self.capabilities
    }

    async fn renew(self: &Arc<Self>) -> Result<Renewal, Error> {
        self.inner.renew().await
    }

    async fn commit(self: &Arc<Self>, txn: Txn) -> Result<Outcome, Error> {
        backend::commit(self, txn).await
    }

    async fn list(self: &Arc<Self>, collection: &Collection, page: Page) -> Result<Listing, Error> {
        self.listings.list(&self.inner, collection, &page).await
    }

    async fn collections(self: &Arc<Self>, page: CollectionPage) -> Result<CollectionNames, Error> {
        read::collections(&self.inner, &page).await
    }

    async fn clock(self: &Arc<Self>) -> Result<ClockReading, Error> {
        read::clock(&self.inner).await
    }

    async fn risks(self: &Arc<Self>) -> Result<Vec<Risk>, Error> {
        self.inner.risks().await
    }

    fn move_hooks(self: &Arc<Self>) -> Option<Arc<dyn MoveHooks>> {
        Some(Arc::new(Hooks(Arc::clone(&self.inner))))
    }

    fn watch(self: &Arc<Self>, target: WatchTarget) -> WatchStream {
        self.watches.open(&self.inner, target)
    }

    async fn end_other(self: &Arc<Self>, other: &SessionId) -> Result<(), Error> {
        self.inner.end_other(other).await
    }

    async fn close(self: &Arc<Self>) -> Result<(), Error> {
        self.inner.close().await
    }

    fn dropped(self: &Arc<Self>) {
        // A session that was not closed ends by its ttl. No caller waits for that.
        let end = self.inner.context.end();
        if end.begin(EndReason::Closed) {
            end.complete();
        }
    }
}
