//! A session as the kit sees it: it renews, closes, and ends other sessions.

use std::sync::Arc;

use ha_core::backend::{self, EndReason, Retry, SessionContext, SessionProtocol, lock};
use ha_core::spi::{
    Capabilities, Collection, CollectionNames, CollectionPage, Listing, Outcome, Page, Renewal, SessionId,
    Txn, WatchStream, WatchTarget,
};
use ha_core::{Error, ErrorKind};

use crate::hub;
use crate::link::SessionInner;

const END: &str = "end the session";

impl SessionProtocol for SessionInner {
    fn context(&self) -> &SessionContext {
        &self.context
    }

    fn capabilities(&self) -> &Capabilities {
        self.capabilities
    }

    fn check(self: &Arc<Self>, operation: &'static str) -> Result<(), Error> {
        self.check_open(operation)
    }

    async fn renew(self: &Arc<Self>) -> Result<Renewal, Error> {
        self.renew_lease().await
    }

    async fn commit(self: &Arc<Self>, txn: Txn) -> Result<Outcome, Error> {
        backend::commit(self, txn).await
    }

    async fn list(self: &Arc<Self>, collection: &Collection, page: Page) -> Result<Listing, Error> {
        self.list_page(collection, page).await.map_err(|failure| failure.into_error("list"))
    }

    async fn collections(self: &Arc<Self>, page: CollectionPage) -> Result<CollectionNames, Error> {
        self.list_collections(&page).await.map_err(|failure| failure.into_error("list collections"))
    }

    fn watch(self: &Arc<Self>, target: WatchTarget) -> WatchStream {
        hub::watch(self, target)
    }

    async fn end_other(self: &Arc<Self>, other: &SessionId) -> Result<(), Error> {
        let lease = i64::from_str_radix(other.as_str(), 16).map_err(|error| {
            Error::new(ErrorKind::InvalidInput, END)
                .on(other)
                .because("no session of this store has such an id")
                .with_source(error)
        })?;
        let mut retry = Retry::new(&self.context, END);
        while let Err(failure) = self.revoke(lease).await {
            self.check_open(END)?;
            if !failure.is_transient() {
                return Err(failure.into_error(END));
            }
            retry.after(failure.into_error(END)).await?;
        }
        Ok(())
    }

    async fn close(self: &Arc<Self>) -> Result<(), Error> {
        if self.grant.is_none() || self.context.end().reason() == Some(EndReason::Closed) {
            self.end(EndReason::Closed);
            return Ok(());
        }
        let session = Arc::clone(self);
        let closing = async move {
            session.revoke_own_lease().await;
            session.end(EndReason::Closed);
            true
        };
        self.context.close_with(closing).await
    }

    /// The watch dispatcher goes on until the last stream is dropped too.
    fn dropped(self: &Arc<Self>) {
        lock(&self.watch_commands).take();
    }
}
