//! The watch of one entry: the server tells one change, and reading it orders the next watch.

use std::sync::Arc;

use ha_core::spi::{Change, Key};

use crate::client::{Connection, Failure, FailureKind, Node, NodeEvent, NodeWatcher};
use crate::keys::entry;
use crate::session::SessionInner;

use super::view::View;

/// One entry that is watched.
pub(super) struct NodeWatch {
    path: String,
    /// Gone once it has told something.
    watcher: Option<NodeWatcher>,
    /// Whether a write is told before it is read.
    tells_touches: bool,
}

impl NodeWatch {
    /// Watches and reads the entry. No write goes in front: what a session reads is not older than
    /// what it has seen, and more is not promised here.
    pub(super) async fn open(
        session: &Arc<SessionInner>,
        connection: &Connection,
        key: &Key,
        tells_touches: bool,
        view: &mut View,
    ) -> Result<Self, Failure> {
        let path = session.layout.entry(key);
        let floor = session.seen();
        let (node, watcher) = Box::pin(connection.watch_node(&path)).await?;
        view.replace(node.as_ref().map(|node| entry(key.clone(), node)));
        advance(session, view, floor, node.as_ref());
        Ok(Self { path, watcher: Some(watcher), tells_touches })
    }

    /// Waits for a change and reads it.
    pub(super) async fn changed(
        &mut self,
        session: &Arc<SessionInner>,
        key: &Key,
        view: &mut View,
    ) -> Result<Vec<Change>, Failure> {
        if let Some(watcher) = self.watcher.take() {
            let news = match watcher.changed().await {
                // What is our own goes with the session, too: that it is over is to be told before,
                // and the reading finds out.
                NodeEvent::Deleted(created) => view.forget(key.name(), created, &session.id),
                NodeEvent::Written(created) if self.tells_touches => view.touch(key.name(), created),
                _ => None,
            };
            // The caller need not wait until it is read. The next call watches again, and reads
            // what has come since.
            if let Some(news) = news {
                return Ok(vec![news]);
            }
        }
        let connection = session.connection();
        let connection = connection.ok_or_else(|| Failure::new(FailureKind::Ended, "the session ends"))?;
        let floor = session.seen();
        let (node, watcher) = Box::pin(connection.watch_node(&self.path)).await?;
        self.watcher = Some(watcher);
        let change = view.change(key.name().clone(), node.as_ref().map(|node| entry(key.clone(), node)));
        advance(session, view, floor, node.as_ref());
        Ok(change.into_iter().collect())
    }
}

fn advance(session: &SessionInner, view: &mut View, floor: u64, node: Option<&Node>) {
    let modified = node.map(|node| node.stat.modified);
    modified.into_iter().for_each(|modified| session.saw(modified));
    view.advance(floor, modified);
}
