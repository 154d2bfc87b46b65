//! The memory backend behind a connection that a test can disturb.

use std::future::poll_fn;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::task::Poll;
use std::time::Duration;

use async_trait::async_trait;

use crate::error::{Error, ErrorKind};
use crate::memory::MemoryBackend;
use crate::names::Collection;
use crate::spi::{
    Backend, Capabilities, ClockReading, CollectionNames, CollectionPage, Listing, MoveHooks, Outcome, Page,
    Renewal, Risk, Session, SessionId, SessionRequest, StoreCondition, Txn, WatchStream, WatchTarget,
};

/// The faults of the connection.
#[derive(Debug, Default)]
pub(crate) struct Connection {
    /// How many of the next commits are refused.
    pub(crate) refused: AtomicUsize,
    /// Whether opening a session waits.
    pub(crate) shut: AtomicBool,
    /// The ttl of the session, once it has shrunk.
    pub(crate) shorter_ttl: OnceLock<Duration>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Unreliable {
    pub(crate) memory: MemoryBackend,
    pub(crate) connection: Arc<Connection>,
}

#[derive(Debug)]
struct UnreliableSession {
    session: Arc<dyn Session>,
    connection: Arc<Connection>,
}

#[async_trait]
impl Backend for Unreliable {
    // Not forwarded: `on_token_base`, which a store in memory does not use.

    fn capabilities(&self) -> &Capabilities {
        self.memory.capabilities()
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        let shut = || self.connection.shut.load(Ordering::SeqCst);
        poll_fn(|_| if shut() { Poll::Pending } else { Poll::Ready(()) }).await;
        let session = self.memory.open_session(request).await?;
        Ok(Arc::new(UnreliableSession { session, connection: Arc::clone(&self.connection) }))
    }
}

#[async_trait]
impl Session for UnreliableSession {
    fn id(&self) -> &SessionId {
        self.session.id()
    }

    fn ttl(&self) -> Option<Duration> {
        self.connection.shorter_ttl.get().copied().or_else(|| self.session.ttl())
    }

    async fn renew(&self) -> Result<Renewal, Error> {
        self.session.renew().await
    }

    async fn commit(&self, txn: Txn) -> Result<Outcome, Error> {
        let less = |left: usize| left.checked_sub(1);
        if self.connection.refused.fetch_update(Ordering::SeqCst, Ordering::SeqCst, less).is_ok() {
            return Err(Error::new(ErrorKind::Unavailable, "commit"));
        }
        self.session.commit(txn).await
    }

    async fn list(&self, collection: &Collection, page: Page) -> Result<Listing, Error> {
        self.session.list(collection, page).await
    }

    async fn collections(&self, page: CollectionPage) -> Result<CollectionNames, Error> {
        self.session.collections(page).await
    }

    fn watch(&self, target: WatchTarget) -> WatchStream {
        self.session.watch(target)
    }

    async fn end(&self, other: &SessionId) -> Result<(), Error> {
        self.session.end(other).await
    }

    async fn close(&self) -> Result<(), Error> {
        self.session.close().await
    }

    async fn close_last(&self) -> Result<(), Error> {
        self.session.close_last().await
    }

    fn doubts(&self) -> u64 {
        self.session.doubts()
    }

    async fn clock(&self) -> Result<ClockReading, Error> {
        self.session.clock().await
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
        self.session.move_hooks()
    }
}
