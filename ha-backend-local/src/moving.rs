//! The hooks of a move: the sessions of a namespace, and a read transaction as its snapshot.

use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use ha_core::Error;
use ha_core::backend::lock;
use ha_core::spi::{
    Collection, CollectionNames, CollectionPage, Lineage, Listing, MoveHooks, OpenSession, Page, Revision,
    StoreSnapshot,
};
use rusqlite::{Connection, OpenFlags};

use crate::error::Failure;
use crate::keys::{self, Place};
use crate::session::LocalSession;
use crate::sqlite::schema::State;
use crate::{read, sqlite};

const READ: &str = "read the snapshot";

#[derive(Debug)]
pub(crate) struct Hooks(pub(crate) Arc<LocalSession>);

#[async_trait]
impl MoveHooks for Hooks {
    async fn sessions(&self) -> Result<Vec<OpenSession>, Error> {
        let namespace = self.0.namespace.clone();
        self.0.read_alive(move |connection, _, _| read::sessions(connection, &namespace)).await
    }

    async fn snapshot(&self) -> Result<Option<Arc<dyn StoreSnapshot>>, Error> {
        let shared = self.0.shared(READ)?;
        let session = Arc::clone(&self.0);
        let begin = self.0.read(READ, move |_| {
            let connection = sqlite::open(&shared.config.path, OpenFlags::empty())?;
            connection.execute_batch("BEGIN")?;
            // The first read of a transaction decides which state it shows.
            let state = State::load(&connection)?;
            Ok((connection, keys::revision(state.revision), state.lineage(shared.clock)))
        });
        let (connection, revision, lineage) = begin.await?;
        Ok(Some(Arc::new(Snapshot {
            session,
            connection: Arc::new(Mutex::new(connection)),
            revision,
            lineage,
        })))
    }
}

/// Writers continue meanwhile. The log grows until the transaction ends with its connection.
#[derive(Debug)]
struct Snapshot {
    session: Arc<LocalSession>,
    connection: Arc<Mutex<Connection>>,
    revision: Revision,
    lineage: Lineage,
}

#[async_trait]
impl StoreSnapshot for Snapshot {
    async fn list(&self, collection: &Collection, page: Page) -> Result<Listing, Error> {
        let place = Place::of(&self.session.namespace, collection);
        let collection = collection.clone();
        let (entries, more) = self.read(move |it| read::page(it, &place, &collection, &page)).await?;
        Ok(Listing::new(entries, more, self.revision, self.lineage))
    }

    async fn collections(&self, page: CollectionPage) -> Result<CollectionNames, Error> {
        let namespace = self.session.namespace.clone();
        let (names, next) = self.read(move |it| read::segments(it, &namespace, &page)).await?;
        Ok(CollectionNames::new(names, next, self.revision, self.lineage))
    }
}

impl Snapshot {
    /// Runs `query` on the reader thread.
    async fn read<T: Send + 'static>(
        &self,
        query: impl FnOnce(&Connection) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Error> {
        let connection = Arc::clone(&self.connection);
        self.session.read(READ, move |_| query(&lock(&connection))).await
    }
}
