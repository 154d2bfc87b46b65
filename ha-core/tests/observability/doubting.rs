//! A backend that counts every commit as in doubt, and whose watches can lag.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use async_trait::async_trait;
use futures_core::Stream;
use ha_core::memory::MemoryBackend;
use ha_core::spi::{
    Backend, Capabilities, ClockReading, Collection, CollectionNames, CollectionPage, Listing, MoveHooks,
    Outcome, Page, Renewal, Revision, Risk, Session, SessionId, SessionRequest, StoreCondition, Txn,
    WatchEvent, WatchStream, WatchTarget,
};
use ha_core::{Effect, Error, ErrorKind};

/// A write to this collection is applied, but reported with an unknown effect.
pub(crate) const LOST: &str = "lost";
/// A write to this collection is refused for lack of space.
pub(crate) const FULL: &str = "full";
/// Watches of this collection report revisions that lag by this much.
pub(crate) const LATE: (&str, u64) = ("late", 3);

#[derive(Clone, Debug, Default)]
pub(crate) struct Doubting(pub(crate) MemoryBackend);

#[derive(Debug)]
struct DoubtingSession {
    session: Arc<dyn Session>,
    commits: AtomicU64,
}

#[async_trait]
impl Backend for Doubting {
    // Not forwarded: `on_token_base`, which a store in memory does not use.

    fn capabilities(&self) -> &Capabilities {
        self.0.capabilities()
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        let session = self.0.open_session(request).await?;
        Ok(Arc::new(DoubtingSession { session, commits: AtomicU64::new(0) }))
    }
}

#[async_trait]
impl Session for DoubtingSession {
    fn id(&self) -> &SessionId {
        self.session.id()
    }

    fn ttl(&self) -> Option<Duration> {
        self.session.ttl()
    }

    async fn renew(&self) -> Result<Renewal, Error> {
        self.session.renew().await
    }

    async fn commit(&self, txn: Txn) -> Result<Outcome, Error> {
        if txn.operations().iter().any(|operation| operation.key().to_string().contains(FULL)) {
            return Err(Error::new(ErrorKind::Unavailable, "commit").with_store_full(true));
        }
        let lost = txn.operations().iter().any(|operation| operation.key().to_string().contains(LOST));
        let outcome = self.session.commit(txn).await;
        if lost {
            return Err(Error::new(ErrorKind::SessionLost, "commit").with_effect(Effect::Unknown));
        }
        self.commits.fetch_add(1, Ordering::SeqCst);
        outcome
    }

    fn doubts(&self) -> u64 {
        self.session.doubts() + self.commits.load(Ordering::SeqCst)
    }

    async fn list(&self, collection: &Collection, page: Page) -> Result<Listing, Error> {
        self.session.list(collection, page).await
    }

    async fn collections(&self, page: CollectionPage) -> Result<CollectionNames, Error> {
        self.session.collections(page).await
    }

    fn watch(&self, target: WatchTarget) -> WatchStream {
        let late = matches!(&target, WatchTarget::Collection(of) if of.to_string().contains(LATE.0));
        let stream = self.session.watch(target);
        if late { WatchStream::new(Late(stream)) } else { stream }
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

struct Late(WatchStream);

impl Stream for Late {
    type Item = WatchEvent;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<WatchEvent>> {
        let mut polled = Pin::new(&mut self.0).poll_next(cx);
        if let Poll::Ready(Some(
            WatchEvent::Snapshot { revision, .. } | WatchEvent::Changed { revision, .. },
        )) = &mut polled
        {
            *revision = Revision::new(revision.as_u64() - LATE.1);
        }
        polled
    }
}
