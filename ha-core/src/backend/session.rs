//! The checks that the contract demands around each call of a session.

use std::fmt;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;

use super::SessionContext;
use crate::error::{Error, ErrorKind};
use crate::names::Collection;
use crate::spi::{
    Capabilities, ClockReading, CollectionNames, CollectionPage, Listing, MoveHooks, Outcome, Page, Renewal,
    Risk, Session, SessionId, StoreCondition, Txn, WatchStream, WatchTarget,
};

/// What a session does on its store. [`CheckedSession`] makes a [`Session`] of it.
///
/// The methods have the guarantees and errors of their namesakes in [`Session`]. They can rely on
/// the checks that `CheckedSession` lists.
pub trait SessionProtocol: Send + Sync + fmt::Debug + Sized + 'static {
    /// What the tasks of the session share.
    fn context(&self) -> &SessionContext;

    /// The capabilities of its backend.
    fn capabilities(&self) -> &Capabilities;

    /// Refuses `operation` once the session is over.
    ///
    /// A backend overrides it if it has to look first, as for a rollback that another session
    /// found.
    ///
    /// # Errors
    /// `Closed` or `SessionLost`.
    fn check(self: &Arc<Self>, operation: &'static str) -> Result<(), Error> {
        self.context().end().check(operation)
    }

    /// See [`Session::renew`].
    fn renew(self: &Arc<Self>) -> impl Future<Output = Result<Renewal, Error>> + Send;

    /// See [`Session::commit`]. Where a reply can be lost, this is a call of
    /// [`commit`](super::commit()).
    fn commit(self: &Arc<Self>, txn: Txn) -> impl Future<Output = Result<Outcome, Error>> + Send;

    /// See [`Session::list`].
    fn list(
        self: &Arc<Self>,
        collection: &Collection,
        page: Page,
    ) -> impl Future<Output = Result<Listing, Error>> + Send;

    /// See [`Session::collections`]. By default it is `Unsupported`.
    fn collections(
        self: &Arc<Self>,
        page: CollectionPage,
    ) -> impl Future<Output = Result<CollectionNames, Error>> + Send {
        std::future::ready(Err(page.unsupported()))
    }

    /// See [`Session::clock`]. By default it is `Unsupported`.
    fn clock(self: &Arc<Self>) -> impl Future<Output = Result<ClockReading, Error>> + Send {
        std::future::ready(Err(ClockReading::unsupported()))
    }

    /// See [`Session::condition`]. By default there is none.
    fn condition(self: &Arc<Self>) -> impl Future<Output = Result<Option<StoreCondition>, Error>> + Send {
        std::future::ready(Ok(None))
    }

    /// See [`Session::risks`]. By default there are none.
    fn risks(self: &Arc<Self>) -> impl Future<Output = Result<Vec<Risk>, Error>> + Send {
        std::future::ready(Ok(Vec::new()))
    }

    /// See [`Session::catch_up`]. By default it returns at once.
    fn catch_up(self: &Arc<Self>) -> impl Future<Output = Result<(), Error>> + Send {
        std::future::ready(Ok(()))
    }

    /// See [`Session::move_hooks`]. By default there are none.
    fn move_hooks(self: &Arc<Self>) -> Option<Arc<dyn MoveHooks>> {
        None
    }

    /// See [`Session::watch`].
    fn watch(self: &Arc<Self>, target: WatchTarget) -> WatchStream;

    /// See [`Session::end`].
    fn end_other(self: &Arc<Self>, other: &SessionId) -> impl Future<Output = Result<(), Error>> + Send;

    /// See [`Session::close`], and [`SessionContext::close_with`].
    fn close(self: &Arc<Self>) -> impl Future<Output = Result<(), Error>> + Send;

    /// See [`Session::close_last`].
    fn close_last(self: &Arc<Self>) -> impl Future<Output = Result<(), Error>> + Send {
        self.close()
    }

    /// The [`Session`] was dropped, closed or not. A backend stops its tasks here.
    fn dropped(self: &Arc<Self>) {}
}

/// A [`Session`] that makes these checks around the calls of a [`SessionProtocol`]:
///
/// * An observer does not renew, commit, read the clock or end other sessions.
/// * A transaction beyond the capabilities is refused before it is sent.
/// * A session that is over starts nothing.
/// * A read fails if the session ended meanwhile. The end deletes the session's entries, and the
///   reader must not take that for the work of another node.
#[derive(Debug)]
pub struct CheckedSession<P: SessionProtocol>(Arc<P>);

impl<P: SessionProtocol> CheckedSession<P> {
    /// Wraps an open session.
    #[must_use]
    pub fn new(protocol: Arc<P>) -> Self {
        Self(protocol)
    }

    fn check_owner(&self, operation: &'static str) -> Result<(), Error> {
        self.0.context().require_ttl(operation)?;
        self.0.check(operation)
    }
}

#[async_trait]
impl<P: SessionProtocol> Session for CheckedSession<P> {
    fn id(&self) -> &SessionId {
        self.0.context().id()
    }

    fn ttl(&self) -> Option<Duration> {
        self.0.context().ttl()
    }

    async fn renew(&self) -> Result<Renewal, Error> {
        self.check_owner("renew the session")?;
        self.0.renew().await
    }

    async fn commit(&self, txn: Txn) -> Result<Outcome, Error> {
        self.check_owner("commit")?;
        txn.check(self.0.capabilities())?;
        self.0.commit(txn).await
    }

    fn doubts(&self) -> u64 {
        self.0.context().doubts()
    }

    async fn list(&self, collection: &Collection, page: Page) -> Result<Listing, Error> {
        self.0.check("list")?;
        let listing = self.0.list(collection, page).await;
        self.0.check("list").and(listing)
    }

    async fn collections(&self, page: CollectionPage) -> Result<CollectionNames, Error> {
        self.0.check("list collections")?;
        let names = self.0.collections(page).await;
        self.0.check("list collections").and(names)
    }

    async fn clock(&self) -> Result<ClockReading, Error> {
        self.check_owner("read the store's clock")?;
        self.0.clock().await
    }

    async fn condition(&self) -> Result<Option<StoreCondition>, Error> {
        self.0.check("examine the store")?;
        self.0.condition().await
    }

    async fn risks(&self) -> Result<Vec<Risk>, Error> {
        self.0.check("examine the store")?;
        self.0.risks().await
    }

    async fn catch_up(&self) -> Result<(), Error> {
        self.0.catch_up().await
    }

    fn move_hooks(&self) -> Option<Arc<dyn MoveHooks>> {
        self.0.move_hooks()
    }

    fn watch(&self, target: WatchTarget) -> WatchStream {
        self.0.watch(target)
    }

    async fn end(&self, other: &SessionId) -> Result<(), Error> {
        self.check_owner("end the session")?;
        self.0.end_other(other).await
    }

    async fn close(&self) -> Result<(), Error> {
        self.0.close().await
    }

    async fn close_last(&self) -> Result<(), Error> {
        self.0.close_last().await
    }
}

impl<P: SessionProtocol> Drop for CheckedSession<P> {
    fn drop(&mut self) {
        self.0.dropped();
    }
}

/// Refuses the `ttl` of a request if it is beyond the `capabilities`.
///
/// # Errors
/// `InvalidInput`, with the range that the backend takes.
pub fn check_ttl(capabilities: &Capabilities, ttl: Option<Duration>) -> Result<(), Error> {
    let Capabilities { backend, ttl_min, ttl_max, .. } = capabilities;
    match ttl {
        Some(ttl) if ttl < *ttl_min || ttl > *ttl_max => {
            Err(Error::new(ErrorKind::InvalidInput, "open a session")
                .on(format_args!("with a ttl of {ttl:?}"))
                .because(format_args!("the {backend} backend takes a ttl of {ttl_min:?} to {ttl_max:?}")))
        }
        _ => Ok(()),
    }
}
