//! The operations of a session.

use std::sync::Arc;

use ha_core::Error;
use ha_core::backend::{self, EndReason, SessionContext, SessionProtocol};
use ha_core::spi::{
    Capabilities, Collection, Listing, Outcome, Page, Renewal, Revision, SessionId, Txn, WatchStream,
    WatchTarget,
};

use crate::client::{TinySession, unexpected};
use crate::wire::{Command, Reply};
use crate::{txn, watch};

impl SessionProtocol for TinySession {
    fn context(&self) -> &SessionContext {
        &self.context
    }

    fn capabilities(&self) -> &Capabilities {
        &self.backend.capabilities
    }

    async fn renew(self: &Arc<Self>) -> Result<Renewal, Error> {
        self.call("renew the session", Command::Renew).await?;
        Ok(Renewal::new(self.history()))
    }

    async fn commit(self: &Arc<Self>, txn: Txn) -> Result<Outcome, Error> {
        backend::commit(self, txn).await
    }

    async fn list(self: &Arc<Self>, collection: &Collection, page: Page) -> Result<Listing, Error> {
        self.read(collection, &page, Revision::new(u64::MAX)).await
    }

    fn watch(self: &Arc<Self>, target: WatchTarget) -> WatchStream {
        watch::open(self, target)
    }

    async fn end_other(self: &Arc<Self>, other: &SessionId) -> Result<(), Error> {
        self.ask("end the session", Command::End { id: other.to_string() }).await.map(drop)
    }

    async fn close(self: &Arc<Self>) -> Result<(), Error> {
        if self.context.ttl().is_none() {
            self.context.end().set(EndReason::Closed);
            return Ok(());
        }
        // The session starts closing now, and is closed once the store has confirmed it.
        self.context.end().begin(EndReason::Closed);
        self.context.close_with(Arc::clone(self).end_own()).await
    }
}

impl TinySession {
    /// Reads a page. A page of the newest entries ends at `latest`, unless it has its own bound.
    pub(crate) async fn read(
        &self,
        collection: &Collection,
        page: &Page,
        latest: Revision,
    ) -> Result<Listing, Error> {
        let (table, range) = (txn::table(&self.namespace, collection), txn::range(page.order(), latest)?);
        let answer = self.ask("list", Command::Read { table, range, limit: page.limit() }).await?;
        let Reply::Rows { rows, has_more } = answer.reply else { return Err(unexpected("list")) };
        let entries = rows.into_iter().map(|row| txn::entry(collection, row)).collect::<Result<_, _>>()?;
        Ok(Listing::new(entries, has_more, Revision::new(answer.revision), self.history()))
    }

    async fn end_own(self: Arc<Self>) -> bool {
        let end = Command::End { id: self.context.id().to_string() };
        let mut backoff = ha_core::runtime::Backoff::patient();
        // Any response is enough: if the store does not know the session, it has already ended.
        while self.call("close the session", end.clone()).await.is_err_and(|error| error.is_transient()) {
            backoff.wait(&**self.context.runtime()).await;
        }
        self.context.end().complete();
        true
    }
}
