//! The session of the contract.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use async_trait::async_trait;
use ha_core::Error;
use ha_core::spi::{
    Collection, CollectionNames, CollectionPage, Listing, Outcome, Page, Renewal, Session, SessionId, Txn,
    WatchStream, WatchTarget,
};

use crate::backend::capabilities;
use crate::hub::Hub;
use crate::link::SessionInner;

/// A session on etcd.
#[derive(Debug)]
pub(crate) struct EtcdSession {
    session: Arc<SessionInner>,
    hub: Hub,
}

impl EtcdSession {
    pub(crate) fn new(session: Arc<SessionInner>) -> Self {
        Self { hub: Hub::new(Arc::clone(&session)), session }
    }
}

#[async_trait]
impl Session for EtcdSession {
    fn id(&self) -> &SessionId {
        &self.session.id
    }

    fn ttl(&self) -> Option<Duration> {
        self.session.grant.map(|grant| grant.ttl)
    }

    async fn renew(&self) -> Result<Renewal, Error> {
        self.session.renew().await
    }

    async fn commit(&self, txn: Txn) -> Result<Outcome, Error> {
        self.session.require_lease("commit")?;
        txn.check(capabilities())?;
        self.session.commit(txn)?.await
    }

    fn doubts(&self) -> u64 {
        self.session.doubts.load(Ordering::Relaxed)
    }

    async fn list(&self, collection: &Collection, page: Page) -> Result<Listing, Error> {
        self.session.check("list")?;
        let listing = self.session.list(collection, page).await.map_err(|failure| failure.into_error("list"));
        self.session.check("list")?;
        listing
    }

    async fn collections(&self, page: CollectionPage) -> Result<CollectionNames, Error> {
        self.session.check("list collections")?;
        let names = self.session.collections(&page).await;
        self.session.check("list collections")?;
        names.map_err(|failure| failure.into_error("list collections"))
    }

    fn watch(&self, target: WatchTarget) -> WatchStream {
        self.hub.watch(target)
    }

    async fn end(&self, other: &SessionId) -> Result<(), Error> {
        self.session.end_other(other).await
    }

    async fn close(&self) -> Result<(), Error> {
        self.session.close().await
    }
}
