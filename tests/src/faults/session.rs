//! The hooks of a session whose calls meet the faults of a link.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use ha_core::runtime::Runtime;
use ha_core::spi::{
    ClockReading, Collection, CollectionNames, CollectionPage, Listing, Outcome, Page, Renewal, Session,
    SessionId, Txn, WatchStream, WatchTarget,
};
use ha_core::{Error, ErrorKind};
use tokio::sync::oneshot;

use super::CommitFault;
use super::commit::{DelayedCommit, SentCommit};
use super::link::{Link, cut_off, within};
use super::watch::Watch;
use crate::wrap::Hooks;

const RENEW: &str = "renew session";
const COMMIT: &str = "commit";
const LIST: &str = "list";
const END: &str = "end another session";
const CLOSE: &str = "close session";

/// How long it takes to resolve a commit whose reply was lost.
const RESOLVED_AFTER: Duration = Duration::from_millis(5);

#[derive(Debug)]
pub(super) struct FaultySession {
    link: Arc<Link>,
    runtime: Arc<dyn Runtime>,
    doubts: AtomicU64,
}

impl FaultySession {
    pub(super) fn new(link: Arc<Link>, runtime: Arc<dyn Runtime>) -> Self {
        Self { link, runtime, doubts: AtomicU64::new(0) }
    }
}

#[async_trait]
impl Hooks for FaultySession {
    async fn on_renew(&self, session: &Arc<dyn Session>) -> Result<Renewal, Error> {
        if self.link.state().renewals_fail {
            return Err(Error::new(ErrorKind::Unavailable, RENEW).because("renewals of this node fail"));
        }
        self.link.call(&*self.runtime, RENEW, session.renew()).await
    }

    /// After sending, this waits for the reply without a timeout, because only the reply tells the
    /// outcome.
    async fn on_commit(&self, session: &Arc<dyn Session>, txn: Txn) -> Result<Outcome, Error> {
        let fault = self.link.next_commit();
        let txn = match fault {
            CommitFault::LoseRequest => {
                let lost = Error::new(ErrorKind::Unavailable, COMMIT);
                return Err(lost.because("an injected fault lost the request; it will never arrive"));
            }
            CommitFault::Delay(delay) => {
                let late = DelayedCommit::new(session, &self.runtime, txn, delay);
                late.arrive().await.ok_or_else(|| cut_off(COMMIT))?
            }
            CommitFault::Pass | CommitFault::LoseReply => txn,
        };
        self.link.pass_request(&*self.runtime, COMMIT).await?;
        self.link.yield_if_set().await;
        let mut sent = SentCommit::send(session, &self.runtime, txn).await;
        self.link.yield_if_set().await;
        if fault == CommitFault::LoseReply {
            self.runtime.sleep_until(self.runtime.now() + RESOLVED_AFTER).await;
            self.doubts.fetch_add(1, Ordering::Relaxed);
        }
        sent.poll_during(self.link.pass_reply(&*self.runtime)).await;
        sent.answer().await
    }

    fn on_doubts(&self, session: &dyn Session) -> u64 {
        session.doubts() + self.doubts.load(Ordering::Relaxed)
    }

    async fn on_list(
        &self,
        session: &Arc<dyn Session>,
        collection: &Collection,
        page: Page,
    ) -> Result<Listing, Error> {
        self.link.call(&*self.runtime, LIST, session.list(collection, page)).await
    }

    async fn on_collections(
        &self,
        session: &Arc<dyn Session>,
        page: CollectionPage,
    ) -> Result<CollectionNames, Error> {
        self.link.call(&*self.runtime, LIST, session.collections(page)).await
    }

    async fn on_clock(&self, session: &Arc<dyn Session>) -> Result<ClockReading, Error> {
        self.link.call(&*self.runtime, LIST, session.clock()).await
    }

    fn on_watch(&self, session: &Arc<dyn Session>, target: WatchTarget) -> WatchStream {
        let watch =
            Watch::open(Arc::clone(session), Arc::clone(&self.link), Arc::clone(&self.runtime), target);
        WatchStream::new(watch)
    }

    async fn on_end(&self, session: &Arc<dyn Session>, other: &SessionId) -> Result<(), Error> {
        self.link.call(&*self.runtime, END, session.end(other)).await
    }

    /// Keeps trying in the background until the request gets through, or until the ttl has passed
    /// and the session has expired anyway.
    async fn on_close(&self, session: &Arc<dyn Session>) -> Result<(), Error> {
        let session = Arc::clone(session);
        let link = Arc::clone(&self.link);
        let runtime = Arc::clone(&self.runtime);
        let (closed, answered) = oneshot::channel();
        let closing = async move {
            let open = link.until(|state| !state.requests_stop);
            let gets_through = within(&*runtime, session.ttl().unwrap_or_default(), open).await.is_some();
            let answer = if gets_through { session.close().await } else { Ok(()) };
            link.pass_reply(&*runtime).await;
            // The caller may have stopped waiting.
            closed.send(answer).ok();
        };
        self.runtime.spawn("close a session", Box::pin(closing));
        let waited = within(&*self.runtime, self.link.timeout(), answered).await;
        waited.and_then(Result::ok).unwrap_or_else(|| Err(cut_off(CLOSE)))
    }

    /// Goes through the faults of `close`.
    async fn on_close_last(&self, session: &Arc<dyn Session>) -> Result<(), Error> {
        self.on_close(session).await
    }
}
