//! The session of the contract.

use std::sync::Arc;

use ha_core::Error;
use ha_core::backend::{SessionContext, SessionProtocol, commit};
use ha_core::spi::{
    Capabilities, Collection, CollectionNames, CollectionPage, Listing, Outcome, Page, Renewal, SessionId,
    Txn, WatchStream, WatchTarget,
};

use crate::commit::RedisSession;
use crate::read;
use crate::watch::Watch;

impl SessionProtocol for RedisSession {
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
        commit(self, txn).await
    }

    async fn list(self: &Arc<Self>, collection: &Collection, page: Page) -> Result<Listing, Error> {
        self.inner.retry("list", || read::page(&self.inner, "list", collection, &page, None)).await
    }

    async fn collections(self: &Arc<Self>, page: CollectionPage) -> Result<CollectionNames, Error> {
        let operation = "list collections";
        self.inner.retry(operation, || read::collections(&self.inner, operation, &page)).await
    }

    fn watch(self: &Arc<Self>, target: WatchTarget) -> WatchStream {
        WatchStream::new(Watch::open(Arc::clone(&self.inner), target))
    }

    async fn end_other(self: &Arc<Self>, other: &SessionId) -> Result<(), Error> {
        self.inner.end_other(other).await
    }

    async fn close(self: &Arc<Self>) -> Result<(), Error> {
        self.inner.close().await
    }

    fn dropped(self: &Arc<Self>) {
        self.inner.abandon();
    }
}
