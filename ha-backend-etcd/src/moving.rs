//! The hooks of a move: the records of the sessions of a namespace, and reads at one revision.

use std::sync::Arc;

use async_trait::async_trait;
use ha_core::backend::node_of_session_record;
use ha_core::spi::{
    Collection, CollectionNames, CollectionPage, Listing, MoveHooks, OpenSession, Page, SessionId,
    StoreSnapshot,
};
use ha_core::{Error, ErrorKind};

use crate::client::{Kv, Read};
use crate::error::{Failure, FailureKind};
use crate::inner::SessionInner;
use crate::keys::session_text;
use crate::read::PageRead;

const READ: &str = "read the snapshot";

#[derive(Debug)]
pub(crate) struct Hooks(pub(crate) Arc<SessionInner>);

#[async_trait]
impl MoveHooks for Hooks {
    async fn sessions(&self) -> Result<Vec<OpenSession>, Error> {
        let read = Read { range: self.0.keyspace.session_records(), ..Read::default() };
        let (_, found) =
            self.0.read(read).await.map_err(|failure| failure.into_error("list the sessions"))?;
        let describe = |record: &Kv| {
            let id = SessionId::parse(&session_text(record.lease))?;
            Ok(OpenSession::new(id, node_of_session_record(&record.value)))
        };
        found.kvs.iter().map(describe).collect()
    }

    async fn snapshot(&self) -> Result<Option<Arc<dyn StoreSnapshot>>, Error> {
        let (header, _) = self.0.read(Read::revisions(self.0.record.clone())).await.map_err(failed)?;
        Ok(Some(Arc::new(Snapshot { session: Arc::clone(&self.0), revision: header.revision })))
    }
}

/// etcd keeps each revision until it compacts its history.
#[derive(Debug)]
struct Snapshot {
    session: Arc<SessionInner>,
    revision: u64,
}

#[async_trait]
impl StoreSnapshot for Snapshot {
    async fn list(&self, collection: &Collection, page: Page) -> Result<Listing, Error> {
        let Self { session, revision } = self;
        let page = PageRead::new(collection.clone(), page);
        let Some(read) = page.read(&session.keyspace) else {
            return Ok(page.nothing(*revision, session.lineage()));
        };
        let (_, found) = session.read(Read { revision: *revision, ..read }).await.map_err(failed)?;
        session.shown(&page, found, *revision).await.map_err(failed)
    }

    async fn collections(&self, page: CollectionPage) -> Result<CollectionNames, Error> {
        self.session.list_collections(&page, self.revision).await.map_err(failed)
    }
}

fn failed(failure: Failure) -> Error {
    if failure.kind != FailureKind::Compacted {
        return failure.into_error(READ);
    }
    Error::new(ErrorKind::SessionLost, READ).because(
        "etcd has compacted its revision meanwhile; try again, or set an --auto-compaction-retention that is \
         longer than the export takes",
    )
}
