//! Backends with one planted defect each. They show that the tests on real servers can fail.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use async_trait::async_trait;
use futures_core::Stream;
use ha_core::Error;
use ha_core::spi::{
    Backend, Capabilities, ClockReading, Collection, CollectionNames, CollectionPage, Lineage, Listing,
    MoveHooks, Outcome, Page, Renewal, Risk, Session, SessionId, SessionRequest, StoreCondition, Txn,
    WatchEvent, WatchStream, WatchTarget,
};

/// The node that [renews blindly](Defect::RenewsBlindly). All other nodes renew correctly.
pub const BLIND: &str = "blind";

/// A defect of a backend.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Defect {
    /// Each commit is sent once more, a second later.
    Repeats,
    /// A watch never reports the changes that it missed during an interruption.
    PassesOverGaps,
    /// The node [`BLIND`] reports renewals as successful without sending them, and never notices
    /// the end of its session.
    RenewsBlindly,
}

/// Wraps `backend` so that it has `defect`.
#[must_use]
pub fn with(defect: Defect, backend: Arc<dyn Backend>) -> Arc<dyn Backend> {
    Arc::new(Broken { backend, defect })
}

/// Runs a test that must fail, and returns its panic message.
///
/// # Panics
/// If the test passes.
#[track_caller]
pub fn failure_of(what: impl FnOnce()) -> String {
    let failure: Box<dyn Any + Send> = match catch_unwind(AssertUnwindSafe(what)) {
        Ok(()) => panic!("the test passes in spite of the defect"),
        Err(failure) => failure,
    };
    match failure.downcast::<String>() {
        Ok(message) => *message,
        Err(other) => other.downcast::<&str>().map(|message| (*message).to_owned()).unwrap_or_default(),
    }
}

/// Runs a test that must fail with `words` in its message.
///
/// # Panics
/// If the test passes. Any other failure is passed on, so a timeout stays a timeout.
#[track_caller]
pub fn fails_with(words: &str, what: impl FnOnce()) {
    let failure = failure_of(what);
    if !failure.contains(words) {
        resume_unwind(Box::new(failure));
    }
}

#[derive(Debug)]
struct Broken {
    backend: Arc<dyn Backend>,
    defect: Defect,
}

#[async_trait]
impl Backend for Broken {
    fn capabilities(&self) -> &Capabilities {
        self.backend.capabilities()
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        let is_sound = self.defect == Defect::RenewsBlindly && request.node.as_str() != BLIND;
        let session = self.backend.open_session(request).await?;
        Ok(if is_sound { session } else { Arc::new(BrokenSession { session, defect: self.defect }) })
    }
}

#[derive(Debug)]
struct BrokenSession {
    session: Arc<dyn Session>,
    defect: Defect,
}

#[async_trait]
impl Session for BrokenSession {
    fn id(&self) -> &SessionId {
        self.session.id()
    }

    fn ttl(&self) -> Option<Duration> {
        self.session.ttl()
    }

    async fn renew(&self) -> Result<Renewal, Error> {
        if self.defect == Defect::RenewsBlindly {
            return Ok(Renewal::new(Lineage::default()));
        }
        self.session.renew().await
    }

    async fn commit(&self, txn: Txn) -> Result<Outcome, Error> {
        let outcome = self.session.commit(txn.clone()).await;
        if self.defect == Defect::Repeats {
            let session = Arc::clone(&self.session);
            tokio::spawn(async move {
                tokio::time::sleep(Duration::from_secs(1)).await;
                drop(session.commit(txn).await);
            });
        }
        outcome
    }

    async fn list(&self, collection: &Collection, page: Page) -> Result<Listing, Error> {
        self.session.list(collection, page).await
    }

    async fn collections(&self, page: CollectionPage) -> Result<CollectionNames, Error> {
        self.session.collections(page).await
    }

    async fn clock(&self) -> Result<ClockReading, Error> {
        self.session.clock().await
    }

    fn watch(&self, target: WatchTarget) -> WatchStream {
        WatchStream::new(BrokenWatch {
            stream: self.session.watch(target),
            defect: self.defect,
            has_begun: false,
        })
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

struct BrokenWatch {
    stream: WatchStream,
    defect: Defect,
    has_begun: bool,
}

impl Stream for BrokenWatch {
    type Item = WatchEvent;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<WatchEvent>> {
        loop {
            let item = ready!(Pin::new(&mut self.stream).poll_next(cx));
            let is_gap = matches!(item, Some(WatchEvent::Interrupted | WatchEvent::Snapshot { .. }));
            match (self.defect, &item) {
                (Defect::PassesOverGaps, _) if is_gap && self.has_begun => {}
                (Defect::RenewsBlindly, None) => return Poll::Pending,
                _ => {
                    self.has_begun = true;
                    return Poll::Ready(item);
                }
            }
        }
    }
}
