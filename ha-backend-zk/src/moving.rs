//! The hooks of a move: the markers of the sessions of a namespace, and the new entries of a collection.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use ha_core::backend::{lock, node_of_session_record};
use ha_core::spi::{Collection, Creations, Listing, MoveHooks, Name, OpenSession, Revision, SessionId};
use ha_core::{Error, ErrorKind};

use crate::client::{EventKind, TreeWatcher};
use crate::error::Failure;
use crate::keys;
use crate::read::{read_entries, read_nodes};
use crate::session::SessionInner;

const FOLLOW: &str = "follow the new entries";

#[derive(Debug)]
pub(crate) struct Hooks(pub(crate) Arc<SessionInner>);

#[async_trait]
impl MoveHooks for Hooks {
    async fn sessions(&self) -> Result<Vec<OpenSession>, Error> {
        self.0.retry_read("list the sessions", || self.read_markers()).await
    }

    async fn creations(&self, collection: &Collection) -> Result<Option<Arc<dyn Creations>>, Error> {
        let path = self.0.schema.collection(collection);
        let watch = || async { self.0.verified().await?.watch_tree(&path).await };
        let watcher = self.0.retry_read(FOLLOW, watch).await?;
        let unread = Mutex::new(Unread { watcher, names: BTreeSet::new() });
        Ok(Some(Arc::new(NewEntries {
            session: Arc::clone(&self.0),
            collection: collection.clone(),
            path,
            unread,
        })))
    }
}

impl Hooks {
    async fn read_markers(&self) -> Result<Vec<OpenSession>, Failure> {
        let session = &self.0;
        let parent = self.0.schema.markers();
        let connection = session.verified().await?;
        let ids =
            session.fresh(&connection, false, connection.children(&parent)).await?.unwrap_or_default().names;
        let markers =
            read_nodes(&connection, ids.iter().map(|id| session.schema.marker(id)).collect()).await?;
        connection.confirm()?;
        let open = ids.iter().zip(markers).filter_map(|(id, marker)| {
            Some(OpenSession::new(SessionId::parse(id).ok()?, node_of_session_record(&marker?.data)))
        });
        Ok(open.collect())
    }
}

/// A page by age would read each node of the collection, and begin again after each creation.
///
/// The server sends each event before any reply that has seen the change. So if no creation has arrived by
/// the end of a read, that read was the last one needed.
#[derive(Debug)]
struct NewEntries {
    session: Arc<SessionInner>,
    collection: Collection,
    path: String,
    unread: Mutex<Unread>,
}

#[derive(Debug)]
struct Unread {
    watcher: TreeWatcher,
    names: BTreeSet<Name>,
}

#[async_trait]
impl Creations for NewEntries {
    async fn next(&self, limit: usize) -> Result<Listing, Error> {
        let names = self.first_unread(limit)?;
        let read = || async { read_entries(&*self.session.verified().await?, &self.path, &names).await };
        let nodes = self.session.retry_read(FOLLOW, read).await?;
        // A name that is created again during the read is among the events that follow.
        names.iter().for_each(|name| _ = lock(&self.unread).names.remove(name));
        let mut entries = Vec::with_capacity(nodes.len());
        for (name, node) in nodes {
            let Some(node) = node else { continue };
            self.session.saw(node.stat.modified);
            entries.push(keys::entry(self.collection.key(name), &node));
        }
        let revision = Revision::new(self.session.seen());
        let has_more = !self.first_unread(1)?.is_empty();
        Ok(Listing::new(entries, has_more, revision, self.session.current_lineage()))
    }
}

impl NewEntries {
    /// Applies the events that have arrived, and returns at most `limit` names.
    fn first_unread(&self, limit: usize) -> Result<Vec<Name>, Error> {
        let mut unread = lock(&self.unread);
        while let Some((kind, path)) = unread.watcher.arrived() {
            let node = path.strip_prefix(&self.path).and_then(|rest| rest.strip_prefix('/'));
            if kind == EventKind::Created {
                unread.names.extend(node.filter(|node| !node.contains('/')).and_then(keys::name));
            }
        }
        if unread.watcher.is_broken() {
            let error = Error::new(ErrorKind::SessionLost, FOLLOW);
            return Err(error.because("the connection has broken meanwhile; try again"));
        }
        Ok(unread.names.iter().take(limit).cloned().collect())
    }
}
