//! The steps of a commit. The kit knows their order.
//!
//! The mark of a commit is its row in `receipt`, and the epoch is a column of its session. A
//! rollback can bring an earlier epoch back. So the server also rejects each copy that was sent in
//! an earlier generation.

use std::sync::Arc;

use ha_core::Error;
use ha_core::backend::{self, Attempt, CommitProtocol, lock};
use ha_core::runtime::Instant;
use ha_core::spi::{
    Capabilities, Committed, Entry, Key, Lineage, Listing, Order, Page, Revision, Stamp, Txn,
};

use crate::batch::{Commits, Part};
use crate::keys::bigint;
use crate::read::Listings;
use crate::session::SessionInner;
use crate::txn::Request;
use crate::watch::Watches;

/// An open session, with the tasks that serve it.
#[derive(Debug)]
pub(crate) struct PostgresSession {
    pub(crate) inner: Arc<SessionInner>,
    pub(crate) commits: Commits,
    pub(crate) listings: Listings,
    pub(crate) watches: Watches,
    pub(crate) capabilities: Arc<Capabilities>,
}

/// A transaction whose receipt the server keeps until this is dropped.
pub(crate) struct Plan {
    request: Arc<Request>,
    session: Arc<SessionInner>,
}

impl AsRef<Txn> for Plan {
    fn as_ref(&self) -> &Txn {
        &self.request.txn
    }
}

impl Drop for Plan {
    fn drop(&mut self) {
        if let Some(receipt) = self.request.receipt {
            lock(&self.session.receipts).resolve(receipt);
        }
    }
}

impl CommitProtocol for PostgresSession {
    type Plan = Plan;

    fn lineage(&self) -> Lineage {
        self.inner.lineage()
    }

    fn stepped_until(&self) -> Option<Instant> {
        self.inner.stepped_until()
    }

    async fn plan(self: &Arc<Self>, txn: Txn) -> Result<Plan, Error> {
        let mut request = Request::new(&self.inner.places, txn)?;
        request.receipt = request.may_write().then(|| lock(&self.inner.receipts).begin());
        Ok(Plan { request: Arc::new(request), session: Arc::clone(&self.inner) })
    }

    async fn send(self: &Arc<Self>, plan: &mut Plan, epoch: u64) -> Result<Attempt, Error> {
        // Another task can have learnt of a rollback since the kit has looked.
        let lineage = self.inner.lineage();
        lineage.admit(&plan.request.txn)?;
        let part = Part { request: Arc::clone(&plan.request), epoch, generation: lineage.generation() };
        self.commits.send(&self.inner, part).await
    }

    async fn fence(self: &Arc<Self>, epoch: u64) -> Result<u64, Error> {
        let call = self.inner.call("fence off a lost commit", "leave_epoch").with("stale", bigint(epoch));
        Ok(self.inner.request::<()>(call).await?.status.epoch)
    }

    async fn find(self: &Arc<Self>, plan: &Plan, _epoch: u64) -> Result<Option<Revision>, Error> {
        let call = self.inner.call("look for a commit", "find_receipt").with("receipt", plan.request.receipt);
        // The lost call may not have passed its barrier.
        Ok(self.inner.request(call.durable()).await?.body)
    }

    async fn read_back(self: &Arc<Self>, plan: &Plan, revision: Revision) -> Result<Committed, Error> {
        let reads = plan.request.txn.reads().iter().fold(Txn::new(), |txn, read| {
            let page = match read.page.order() {
                Order::Newest { up_to: None } => Page::newest_up_to(revision, read.page.limit()),
                _ => read.page.clone(),
            };
            txn.read_back(read.collection.clone(), page)
        });
        let mut reads = self.listings.pages(&self.inner, reads).await?;
        let txn = &plan.request.txn;
        let (taken, items) = backend::recall_take(txn, revision, |keys| self.entries(keys)).await?;
        let lineage = self.inner.lineage();
        reads.extend(items.map(|items| Listing::new(items, false, revision, lineage)));
        Ok(backend::committed(txn, revision, taken, reads, lineage))
    }

    async fn undo(self: &Arc<Self>, created: &Stamp) -> Result<(), Error> {
        backend::commit(self, Txn::new().delete(created.clone())).await.map(drop)
    }
}

impl PostgresSession {
    /// The entries that exist at these keys, in their order.
    async fn entries(&self, keys: Vec<Key>) -> Result<Vec<Entry>, Error> {
        let read =
            |txn: Txn, key: &Key| txn.read_back(key.collection().clone(), Page::only(key.name().clone()));
        let pages = self.listings.pages(&self.inner, keys.iter().fold(Txn::new(), read)).await?;
        Ok(pages.into_iter().flat_map(Listing::into_entries).collect())
    }
}
