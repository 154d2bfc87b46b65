//! A backend that counts its requests.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use ha_core::Error;
use ha_core::spi::{
    Backend, Capabilities, Collection, CollectionNames, CollectionPage, Listing, Outcome, Page, Renewal,
    Session, SessionId, SessionRequest, Txn, WatchStream, WatchTarget,
};

/// The numbers of requests of all sessions of one [`Counting`] backend.
#[derive(Debug, Default)]
pub(crate) struct Counts {
    renewals: AtomicU64,
    commits: AtomicU64,
    listings: AtomicU64,
    watches: AtomicU64,
}

impl Counts {
    pub(crate) fn renewals(&self) -> u64 {
        self.renewals.load(Ordering::SeqCst)
    }

    pub(crate) fn commits(&self) -> u64 {
        self.commits.load(Ordering::SeqCst)
    }

    /// Pages of entries and pages of collection names.
    pub(crate) fn listings(&self) -> u64 {
        self.listings.load(Ordering::SeqCst)
    }

    pub(crate) fn watches(&self) -> u64 {
        self.watches.load(Ordering::SeqCst)
    }

    /// All requests except renewals.
    pub(crate) fn others(&self) -> u64 {
        self.commits() + self.listings() + self.watches()
    }
}

/// Counts requests and forwards them to another backend.
#[derive(Debug)]
pub(crate) struct Counting {
    backend: Arc<dyn Backend>,
    capabilities: Capabilities,
    counts: Arc<Counts>,
}

impl Counting {
    /// Wraps `backend`, and returns the wrapper with its counters.
    pub(crate) fn wrap(backend: Arc<dyn Backend>) -> (Arc<dyn Backend>, Arc<Counts>) {
        Self::with_less(backend, |_| {})
    }

    /// Like [`wrap`](Self::wrap), but the wrapper reports the capabilities that `reduce` leaves.
    pub(crate) fn with_less(
        backend: Arc<dyn Backend>,
        reduce: fn(&mut Capabilities),
    ) -> (Arc<dyn Backend>, Arc<Counts>) {
        let (counts, mut capabilities) = (Arc::new(Counts::default()), backend.capabilities().clone());
        reduce(&mut capabilities);
        (Arc::new(Self { backend, capabilities, counts: Arc::clone(&counts) }), counts)
    }
}

#[async_trait]
impl Backend for Counting {
    fn capabilities(&self) -> &Capabilities {
        &self.capabilities
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        let session = self.backend.open_session(request).await?;
        Ok(Arc::new(CountingSession { session, counts: Arc::clone(&self.counts) }))
    }
}

#[derive(Debug)]
struct CountingSession {
    session: Arc<dyn Session>,
    counts: Arc<Counts>,
}

#[async_trait]
impl Session for CountingSession {
    fn id(&self) -> &SessionId {
        self.session.id()
    }

    fn ttl(&self) -> Option<Duration> {
        self.session.ttl()
    }

    async fn renew(&self) -> Result<Renewal, Error> {
        self.counts.renewals.fetch_add(1, Ordering::SeqCst);
        self.session.renew().await
    }

    async fn commit(&self, txn: Txn) -> Result<Outcome, Error> {
        self.counts.commits.fetch_add(1, Ordering::SeqCst);
        self.session.commit(txn).await
    }

    async fn list(&self, collection: &Collection, page: Page) -> Result<Listing, Error> {
        self.counts.listings.fetch_add(1, Ordering::SeqCst);
        self.session.list(collection, page).await
    }

    async fn collections(&self, page: CollectionPage) -> Result<CollectionNames, Error> {
        self.counts.listings.fetch_add(1, Ordering::SeqCst);
        self.session.collections(page).await
    }

    fn watch(&self, target: WatchTarget) -> WatchStream {
        self.counts.watches.fetch_add(1, Ordering::SeqCst);
        self.session.watch(target)
    }

    async fn end(&self, other: &SessionId) -> Result<(), Error> {
        self.session.end(other).await
    }

    async fn close(&self) -> Result<(), Error> {
        self.session.close().await
    }
}
