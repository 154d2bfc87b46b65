//! The backend: its capabilities, opening a session, and the calls of the contract.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use ha_core::Error;
use ha_core::backend::{self, CheckedSession, EndReason, SessionContext, SessionProtocol, lock};
use ha_core::runtime::{Backoff, Runtime};
use ha_core::spi::{
    Backend, Capabilities, ClockReading, Collection, CollectionNames, CollectionPage, Listing, MoveHooks,
    Name, Outcome, Page, Renewal, Risk, Scope, Session, SessionId, SessionRequest, Txn, WatchStream,
    WatchTarget,
};

use crate::batch::Commits;
use crate::client::{Dialer, Servers};
use crate::commit::PostgresSession;
use crate::config::{Failover, PostgresConfig};
use crate::error::malformed;
use crate::examine::{self, Examination};
use crate::moving::Hooks;
use crate::read::{self, LIST, Listings};
use crate::session::{Namespace, SessionInner};
use crate::survey;
use crate::watch::Watches;

/// PostgreSQL as a store: one server, or a primary with standbys.
///
/// All sessions of one value share their knowledge of the store's history and of its primary.
/// Create one value per store in each process.
#[derive(Clone, Debug)]
pub struct PostgresBackend {
    servers: Arc<Servers>,
    capabilities: Arc<Capabilities>,
    namespaces: Arc<Mutex<BTreeMap<Name, Arc<Namespace>>>>,
}

impl PostgresBackend {
    /// Creates the backend for the store that `config` names. Does not connect.
    #[must_use]
    pub fn new(config: PostgresConfig) -> Self {
        let mut capabilities = Capabilities::new("postgres", Scope::Hosts);
        capabilities.uses_connections = true;
        capabilities.lists_collections = true;
        capabilities.has_clock = true;
        capabilities.watches_tell_values = true;
        // Room for a runner's largest batch. Each entry that a commit changes costs an advisory lock.
        capabilities.operations_max = 220;
        capabilities.takes = true;
        capabilities.settles_with_takes = true;
        // A promoted standby may lack commits, and the old primary may keep answering.
        let is_lossless = matches!(config.failover, Failover::Sync | Failover::None);
        capabilities.linearizable_reads = is_lossless;
        capabilities.may_be_volatile = !config.accepts_loss;
        capabilities.survives_failover = is_lossless;
        capabilities.exclusive_in_failover = config.failover != Failover::Async;
        Self {
            servers: Arc::new(Servers::new(config)),
            capabilities: Arc::new(capabilities),
            namespaces: Arc::default(),
        }
    }

    /// Queries the primary for the conditions that the guarantees depend on. It installs
    /// nothing.
    ///
    /// # Errors
    /// `Unavailable` if no primary answers, and `Denied` if it refuses the role.
    ///
    /// # Cancel safety
    /// The call changes no entry, so dropping it has no effect.
    pub async fn examine(&self, runtime: Arc<dyn Runtime>) -> Result<Examination, Error> {
        examine::primary(&Dialer::new(Arc::clone(&self.servers), runtime)?).await
    }

    /// Tells a promoted or restored server that no other one is a primary. It forgets the other members,
    /// and grants again after the hold. Returns false if it has needed no confirmation.
    ///
    /// If another primary does run, a grant can have two holders.
    ///
    /// # Errors
    /// `InUse` if another server of the URL accepts writes. Those of [`examine`](Self::examine).
    ///
    /// # Cancel safety
    /// The server may or may not have been confirmed.
    pub async fn confirm_primary(&self, runtime: Arc<dyn Runtime>) -> Result<bool, Error> {
        survey::confirm_primary(&Dialer::new(Arc::clone(&self.servers), runtime)?).await
    }

    fn namespace(&self, request: &SessionRequest) -> Arc<Namespace> {
        let new = || {
            Arc::new(Namespace {
                history: Mutex::default(),
                first_lock: request.runtime.random().cast_signed(),
            })
        };
        let namespace =
            Arc::clone(lock(&self.namespaces).entry(request.namespace.clone()).or_insert_with(new));
        // With `auto`, the server adds the least hold when it takes over.
        let PostgresConfig { failover, hold, .. } = self.servers.config;
        let hold = if failover == Failover::Async { backend::least_hold(hold) } else { hold };
        lock(&namespace.history).expect_ttl(hold.max(request.ttl.unwrap_or_default()));
        namespace
    }

    async fn open(&self, request: &SessionRequest) -> Result<SessionInner, Error> {
        let runtime = &request.runtime;
        let namespace = self.namespace(request);
        let give_up = runtime.now() + Duration::from_secs(5).max(self.servers.config.timeout * 2);
        let mut backoff = Backoff::urgent();
        loop {
            let dialer = Dialer::new(Arc::clone(&self.servers), Arc::clone(runtime))?;
            match SessionInner::open(dialer, Arc::clone(&namespace), request).await {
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
impl Backend for PostgresBackend {
    fn capabilities(&self) -> &Capabilities {
        &self.capabilities
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        backend::check_ttl(&self.capabilities, request.ttl)?;
        let inner = Arc::new(self.open(&request).await?);
        inner.context.spawn("postgres-expiry", Arc::clone(&inner).expire_blocked_sessions());
        let session = PostgresSession {
            commits: Commits::new(),
            listings: Listings::new(),
            watches: Watches::start(&inner),
            capabilities: Arc::clone(&self.capabilities),
            inner,
        };
        Ok(Arc::new(CheckedSession::new(Arc::new(session))))
    }
}

impl SessionProtocol for PostgresSession {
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
        let reads = Txn::new().read_back(collection.clone(), page);
        let mut pages =
            self.inner.context.retry(LIST, || self.listings.pages(&self.inner, reads.clone())).await?;
        pages.pop().ok_or_else(|| malformed(LIST, "it has no page"))
    }

    async fn collections(self: &Arc<Self>, page: CollectionPage) -> Result<CollectionNames, Error> {
        read::collections(&self.inner, &page).await
    }

    async fn clock(self: &Arc<Self>) -> Result<ClockReading, Error> {
        crate::clock::read(&self.inner).await
    }

    async fn risks(self: &Arc<Self>) -> Result<Vec<Risk>, Error> {
        self.inner.risks().await
    }

    fn move_hooks(self: &Arc<Self>) -> Option<Arc<dyn MoveHooks>> {
        Some(Arc::new(Hooks::new(Arc::clone(self))))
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
