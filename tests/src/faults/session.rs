//! A session whose calls meet the faults of a link.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use ha_core::runtime::Runtime;
use ha_core::spi::{
    ClockReading, Collection, CollectionNames, CollectionPage, Listing, MoveHooks, Outcome, Page, Renewal,
    Risk, Session, SessionId, StoreCondition, Txn, WatchStream, WatchTarget,
};
use ha_core::{Error, ErrorKind};
use tokio::sync::oneshot;

use super::CommitFault;
use super::commit::{DelayedCommit, SentCommit};
use super::link::{Link, cut_off, within};
use super::watch::Watch;

const RENEW: &str = "renew session";
const COMMIT: &str = "commit";
const LIST: &str = "list";
const END: &str = "end another session";
const CLOSE: &str = "close session";

/// How long it takes to resolve a commit whose reply was lost.
const RESOLVED_AFTER: Duration = Duration::from_millis(5);

#[derive(Debug)]
pub(super) struct FaultySession {
    session: Arc<dyn Session>,
    link: Arc<Link>,
    runtime: Arc<dyn Runtime>,
    doubts: AtomicU64,
}

impl FaultySession {
    pub(super) fn new(session: Arc<dyn Session>, link: Arc<Link>, runtime: Arc<dyn Runtime>) -> Self {
        Self { session, link, runtime, doubts: AtomicU64::new(0) }
    }
}

#[async_trait]
impl Session for FaultySession {
    // Not forwarded: `close_last`, whose default goes through the faults of `close`.

    fn id(&self) -> &SessionId {
        self.session.id()
    }

    fn ttl(&self) -> Option<Duration> {
        self.session.ttl()
    }

    async fn renew(&self) -> Result<Renewal, Error> {
        if self.link.state().renewals_fail {
            return Err(Error::new(ErrorKind::Unavailable, RENEW).because("renewals of this node fail"));
        }
        self.link.call(&*self.runtime, RENEW, self.session.renew()).await
    }

    /// After sending, this waits for the reply without a timeout, because only the reply tells the
    /// outcome.
    async fn commit(&self, txn: Txn) -> Result<Outcome, Error> {
        let fault = self.link.next_commit();
        let txn = match fault {
            CommitFault::LoseRequest => {
                let lost = Error::new(ErrorKind::Unavailable, COMMIT);
                return Err(lost.because("an injected fault lost the request; it will never arrive"));
            }
            CommitFault::Delay(delay) => {
                let late = DelayedCommit::new(&self.session, &self.runtime, txn, delay);
                late.arrive().await.ok_or_else(|| cut_off(COMMIT))?
            }
            CommitFault::Pass | CommitFault::LoseReply => txn,
        };
        self.link.pass_request(&*self.runtime, COMMIT).await?;
        self.link.yield_if_set().await;
        let mut sent = SentCommit::send(&self.session, &self.runtime, txn).await;
        self.link.yield_if_set().await;
        if fault == CommitFault::LoseReply {
            self.runtime.sleep_until(self.runtime.now() + RESOLVED_AFTER).await;
            self.doubts.fetch_add(1, Ordering::Relaxed);
        }
        sent.poll_during(self.link.pass_reply(&*self.runtime)).await;
        sent.answer().await
    }

    fn doubts(&self) -> u64 {
        self.session.doubts() + self.doubts.load(Ordering::Relaxed)
    }

    async fn list(&self, collection: &Collection, page: Page) -> Result<Listing, Error> {
        self.link.call(&*self.runtime, LIST, self.session.list(collection, page)).await
    }

    async fn collections(&self, page: CollectionPage) -> Result<CollectionNames, Error> {
        self.link.call(&*self.runtime, LIST, self.session.collections(page)).await
    }

    async fn clock(&self) -> Result<ClockReading, Error> {
        self.link.call(&*self.runtime, LIST, self.session.clock()).await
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

    fn watch(&self, target: WatchTarget) -> WatchStream {
        let (session, link) = (Arc::clone(&self.session), Arc::clone(&self.link));
        WatchStream::new(Watch::open(session, link, Arc::clone(&self.runtime), target))
    }

    async fn end(&self, other: &SessionId) -> Result<(), Error> {
        self.link.call(&*self.runtime, END, self.session.end(other)).await
    }

    /// Keeps trying in the background until the request gets through, or until the ttl has passed
    /// and the session has expired anyway.
    async fn close(&self) -> Result<(), Error> {
        let (session, link, runtime) =
            (Arc::clone(&self.session), Arc::clone(&self.link), Arc::clone(&self.runtime));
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
}
