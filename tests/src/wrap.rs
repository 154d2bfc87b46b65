//! Wraps a backend, so that a test can change some of its calls.
//!
//! Implement the [`Hooks`] for those calls, and pass them to [`with_hooks`]. The wrapper forwards
//! all other calls. [`with_capabilities`] changes only what a backend declares.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ha_core::Error;
use ha_core::spi::{
    Backend, Capabilities, ClockReading, Collection, CollectionNames, CollectionPage, Listing, MoveHooks,
    Outcome, Page, Renewal, Risk, Session, SessionId, SessionRequest, StoreCondition, TokenBase, Txn,
    WatchStream, WatchTarget,
};

/// Wraps `backend` so that its calls, and those of its sessions, go through `hooks`.
#[must_use]
pub fn with_hooks(backend: Arc<dyn Backend>, hooks: Arc<dyn Hooks>) -> Arc<dyn Backend> {
    Arc::new(WrappedBackend { backend, hooks })
}

/// Wraps `backend` so that it declares its capabilities as `change` leaves them.
#[must_use]
pub fn with_capabilities(
    backend: Arc<dyn Backend>,
    change: impl FnOnce(&mut Capabilities),
) -> Arc<dyn Backend> {
    let mut capabilities = backend.capabilities().clone();
    change(&mut capabilities);
    with_hooks(backend, Arc::new(Declared(capabilities)))
}

/// The calls of [`Backend`] and [`Session`] that a wrapper can change.
///
/// Each `on_` method replaces the call of that name. Its default forwards the call to the wrapped
/// backend or session.
#[async_trait]
pub trait Hooks: fmt::Debug + Send + Sync + 'static {
    /// Returns separate hooks for the session that `request` opens. With `None`, the session shares
    /// these hooks and their state.
    fn for_session(&self, _request: &SessionRequest) -> Option<Arc<dyn Hooks>> {
        None
    }

    fn on_capabilities<'a>(&'a self, backend: &'a dyn Backend) -> &'a Capabilities {
        backend.capabilities()
    }

    async fn on_open_session(
        &self,
        backend: &dyn Backend,
        request: SessionRequest,
    ) -> Result<Arc<dyn Session>, Error> {
        backend.open_session(request).await
    }

    fn on_id<'a>(&'a self, session: &'a dyn Session) -> &'a SessionId {
        session.id()
    }

    fn on_ttl(&self, session: &dyn Session) -> Option<Duration> {
        session.ttl()
    }

    async fn on_renew(&self, session: &Arc<dyn Session>) -> Result<Renewal, Error> {
        session.renew().await
    }

    async fn on_commit(&self, session: &Arc<dyn Session>, txn: Txn) -> Result<Outcome, Error> {
        session.commit(txn).await
    }

    fn on_doubts(&self, session: &dyn Session) -> u64 {
        session.doubts()
    }

    async fn on_list(
        &self,
        session: &Arc<dyn Session>,
        collection: &Collection,
        page: Page,
    ) -> Result<Listing, Error> {
        session.list(collection, page).await
    }

    async fn on_collections(
        &self,
        session: &Arc<dyn Session>,
        page: CollectionPage,
    ) -> Result<CollectionNames, Error> {
        session.collections(page).await
    }

    async fn on_clock(&self, session: &Arc<dyn Session>) -> Result<ClockReading, Error> {
        session.clock().await
    }

    fn on_move_hooks(&self, session: &dyn Session) -> Option<Arc<dyn MoveHooks>> {
        session.move_hooks()
    }

    fn on_watch(&self, session: &Arc<dyn Session>, target: WatchTarget) -> WatchStream {
        session.watch(target)
    }

    async fn on_end(&self, session: &Arc<dyn Session>, other: &SessionId) -> Result<(), Error> {
        session.end(other).await
    }

    async fn on_close(&self, session: &Arc<dyn Session>) -> Result<(), Error> {
        session.close().await
    }

    /// The default bypasses [`on_close`](Self::on_close). Override both to change every close.
    async fn on_close_last(&self, session: &Arc<dyn Session>) -> Result<(), Error> {
        session.close_last().await
    }
}

/// Replaces the capabilities of a backend.
#[derive(Debug)]
struct Declared(Capabilities);

impl Hooks for Declared {
    fn on_capabilities<'a>(&'a self, _: &'a dyn Backend) -> &'a Capabilities {
        &self.0
    }
}

#[derive(Debug)]
struct WrappedBackend {
    backend: Arc<dyn Backend>,
    hooks: Arc<dyn Hooks>,
}

#[async_trait]
#[warn(clippy::missing_trait_methods)]
impl Backend for WrappedBackend {
    fn capabilities(&self) -> &Capabilities {
        self.hooks.on_capabilities(&*self.backend)
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        let hooks = self.hooks.for_session(&request).unwrap_or_else(|| Arc::clone(&self.hooks));
        let session = self.hooks.on_open_session(&*self.backend, request).await?;
        Ok(Arc::new(WrappedSession { session, hooks }))
    }

    fn on_token_base(&self, read: &TokenBase) {
        self.backend.on_token_base(read);
    }
}

#[derive(Debug)]
struct WrappedSession {
    session: Arc<dyn Session>,
    hooks: Arc<dyn Hooks>,
}

// An inherited default would hide the method of the wrapped session. `tidy` does not recognise this
// wrapper, because the hooks have other names than the calls.
#[async_trait]
#[warn(clippy::missing_trait_methods)]
impl Session for WrappedSession {
    fn id(&self) -> &SessionId {
        self.hooks.on_id(&*self.session)
    }

    fn ttl(&self) -> Option<Duration> {
        self.hooks.on_ttl(&*self.session)
    }

    async fn renew(&self) -> Result<Renewal, Error> {
        self.hooks.on_renew(&self.session).await
    }

    async fn commit(&self, txn: Txn) -> Result<Outcome, Error> {
        self.hooks.on_commit(&self.session, txn).await
    }

    fn doubts(&self) -> u64 {
        self.hooks.on_doubts(&*self.session)
    }

    async fn list(&self, collection: &Collection, page: Page) -> Result<Listing, Error> {
        self.hooks.on_list(&self.session, collection, page).await
    }

    async fn collections(&self, page: CollectionPage) -> Result<CollectionNames, Error> {
        self.hooks.on_collections(&self.session, page).await
    }

    async fn clock(&self) -> Result<ClockReading, Error> {
        self.hooks.on_clock(&self.session).await
    }

    async fn condition(&self) -> Result<Option<StoreCondition>, Error> {
        self.session.condition().await
    }

    async fn risks(&self) -> Result<Vec<Risk>, Error> {
        self.session.risks().await
    }

    async fn catch_up(&self) -> Result<(), Error> {
        self.session.catch_up().await
    }

    fn move_hooks(&self) -> Option<Arc<dyn MoveHooks>> {
        self.hooks.on_move_hooks(&*self.session)
    }

    fn watch(&self, target: WatchTarget) -> WatchStream {
        self.hooks.on_watch(&self.session, target)
    }

    async fn end(&self, other: &SessionId) -> Result<(), Error> {
        self.hooks.on_end(&self.session, other).await
    }

    async fn close(&self) -> Result<(), Error> {
        self.hooks.on_close(&self.session).await
    }

    async fn close_last(&self) -> Result<(), Error> {
        self.hooks.on_close_last(&self.session).await
    }
}
