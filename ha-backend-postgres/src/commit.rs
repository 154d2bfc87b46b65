//! The steps of a commit. The kit knows their order.
//!
//! The mark of a commit is its row in `receipt`, and the epoch is a column of its session. A
//! rollback can bring an earlier epoch back. So the server also rejects each copy that was sent in
//! an earlier generation.

use std::sync::Arc;

use ha_core::Error;
use ha_core::backend::{self, Attempt, CommitProtocol, lock};
use ha_core::spi::{Capabilities, Committed, Lineage, Order, Page, Revision, Stamp, Txn};
use tokio_postgres::types::Type;

use crate::batch::{Batcher, COMMIT};
use crate::keys::{self, bigint};
use crate::read;
use crate::session::SessionInner;
use crate::txn::Request;
use crate::watch::Watches;

/// An open session, with the tasks that serve it.
#[derive(Debug)]
pub(crate) struct PostgresSession {
    pub(crate) inner: Arc<SessionInner>,
    pub(crate) batcher: Batcher,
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
        lock(&self.session.receipts).resolve(self.request.operation);
    }
}

impl CommitProtocol for PostgresSession {
    type Plan = Plan;

    fn lineage(&self) -> Lineage {
        self.inner.lineage()
    }

    async fn plan(self: &Arc<Self>, txn: Txn) -> Result<Plan, Error> {
        let mut request = Request::new(&self.inner.layout, txn)?;
        if !request.txn.operations().is_empty() {
            request.operation = lock(&self.inner.receipts).begin();
        }
        Ok(Plan { request: Arc::new(request), session: Arc::clone(&self.inner) })
    }

    async fn send(self: &Arc<Self>, plan: &mut Plan, epoch: u64) -> Result<Attempt, Error> {
        // Another task can have learnt of a rollback since the kit has looked.
        let lineage = self.inner.lineage();
        lineage.admit(&plan.request.txn)?;
        self.batcher.send(COMMIT, &plan.request, epoch, lineage.generation()).await
    }

    async fn fence(self: &Arc<Self>, epoch: u64) -> Result<u64, Error> {
        let call = self.inner.call("fence off a lost commit", "fence").with(bigint(epoch), Type::INT8);
        Ok(self.inner.request(call).await?.epoch)
    }

    async fn find(self: &Arc<Self>, plan: &Plan, _epoch: u64) -> Result<Option<Revision>, Error> {
        let mut call = self.inner.call("look for a commit", "find").with(plan.request.operation, Type::INT8);
        // The lost call may not have passed its barrier.
        call.writes = true;
        let answer = self.inner.request(call).await?;
        Ok(answer.numbers.first().copied().map(keys::revision))
    }

    async fn read_back(self: &Arc<Self>, plan: &Plan, revision: Revision) -> Result<Committed, Error> {
        let reads = plan.request.txn.reads().iter().fold(Txn::new(), |txn, read| {
            let page = match read.page.order() {
                Order::Newest { up_to: None } => Page::newest_up_to(revision, read.page.limit()),
                _ => read.page.clone(),
            };
            txn.read_back(read.collection.clone(), page)
        });
        let reads = if reads.reads().is_empty() {
            Vec::new()
        } else {
            read::pages(&self.inner, &self.batcher, reads).await?
        };
        Ok(plan.request.committed(revision, reads, self.inner.lineage()))
    }

    async fn undo(self: &Arc<Self>, created: &Stamp) -> Result<(), Error> {
        backend::commit(self, Txn::new().delete(created.clone())).await.map(drop)
    }
}
