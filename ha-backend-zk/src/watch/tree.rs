//! The watch of a collection: the server reports the paths that change, and the watch reads them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use ha_core::backend::lock;
use ha_core::spi::{Change, Collection, Entry, Name};
use tokio::sync::Notify;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::connection_of;
use super::view::View;
use crate::client::{Children, Connection, Node, TreeWatcher};
use crate::error::{Failure, FailureKind};
use crate::keys;
use crate::read::read_entries;
use crate::session::SessionInner;

/// How often a read is repeated because more entries have changed. The server reports the entries
/// of one transaction one by one.
const ROUNDS_MAX: usize = 8;

/// How many names of changed entries are kept. Beyond that the whole collection is read.
const NAMES_MAX: usize = 1_024;

/// The watch of a collection. Dropping it removes the server's watch.
pub(super) struct TreeWatch {
    collection: Collection,
    path: String,
    dirty: Arc<Dirty>,
    _listening: DropGuard,
}

impl TreeWatch {
    /// Watches the collection, and reads it into `view`.
    pub(super) async fn open(
        session: &Arc<SessionInner>,
        connection: &Connection,
        collection: &Collection,
        view: &mut View,
    ) -> Result<Self, Failure> {
        let path = session.schema.collection(collection);
        let baseline = session.rollback.revision();
        let (has_marker, watcher, children) = tokio::join!(
            biased;
            session.barrier(connection),
            Box::pin(connection.watch_tree(&path)),
            Box::pin(connection.children(&path)),
        );
        let watcher = watcher?;
        if !has_marker? {
            return Err(session.lose_marker());
        }
        let dirty = Arc::new(Dirty::default());
        let done = CancellationToken::new();
        let listening =
            done.clone().run_until_cancelled_owned(listen(watcher, path.clone(), Arc::clone(&dirty)));
        session.context.spawn("zk-watch", async move { _ = listening.await });
        let watch = Self { collection: collection.clone(), path, dirty, _listening: done.drop_guard() };
        watch.load(session, connection, view, baseline, children?).await?;
        Ok(watch)
    }

    /// Waits for changes and reads them. Returns `None` if it had to read the whole view again.
    pub(super) async fn changed(
        &mut self,
        session: &SessionInner,
        view: &mut View,
    ) -> Result<Option<Vec<Change>>, Failure> {
        self.dirty.wait().await;
        let connection = connection_of(session)?;
        let baseline = session.rollback.revision();
        let mut names = BTreeSet::new();
        let mut found = Vec::new();
        for round in 1..=ROUNDS_MAX {
            match self.dirty.take() {
                Some(Changed::Anything) => {
                    let baseline = session.rollback.revision();
                    let children = connection.children(&self.path).await?;
                    self.load(session, &connection, view, baseline, children).await?;
                    return Ok(None);
                }
                Some(Changed::These(more)) => names.extend(more),
                None => break,
            }
            let all: Vec<Name> = names.iter().cloned().collect();
            tokio::select! {
                biased;
                read = Box::pin(read_entries(&connection, &self.path, &all)) => found = read?,
                // The rest of a transaction's entries is read at once, not a round trip later.
                () = self.dirty.wait(), if round < ROUNDS_MAX => continue,
            }
            if round < ROUNDS_MAX {
                // The server reported all that the read can have seen before it answered. This lets
                // the listening task note it.
                tokio::task::yield_now().await;
            }
        }
        let latest = found.iter().filter_map(|(_, node)| Some(node.as_ref()?.stat.modified)).max();
        latest.into_iter().for_each(|latest| session.saw(latest));
        view.advance(baseline, latest);
        let change = |(name, node): (Name, Option<Node>)| {
            let entry = node.map(|node| self.entry(&name, &node));
            view.change(name, entry)
        };
        Ok(Some(found.into_iter().filter_map(change).collect()))
    }

    /// Replaces `view` by the `children`, which were listed after the transaction `baseline` was
    /// known.
    async fn load(
        &self,
        session: &SessionInner,
        connection: &Connection,
        view: &mut View,
        baseline: u64,
        children: Option<Children>,
    ) -> Result<(), Failure> {
        let children = children.unwrap_or_default();
        let names: Vec<Name> = children.names.iter().filter_map(|node| keys::name(node)).collect();
        let mut nodes = BTreeMap::from_iter(read_entries(connection, &self.path, &names).await?);
        // A transaction between the listing and the read may show in one entry, while another entry
        // that it created is missing. So the entries that changed meanwhile are read again.
        for _ in 0..ROUNDS_MAX {
            tokio::task::yield_now().await;
            let Some(changed) = self.dirty.take() else { break };
            let Changed::These(changed) = changed else {
                return Err(Failure::new(FailureKind::Refused, "too many entries changed during the read"));
            };
            nodes.extend(read_entries(connection, &self.path, &Vec::from_iter(changed)).await?);
        }
        let latest = nodes.values().flatten().map(|node| node.stat.modified).fold(children.changed, u64::max);
        session.saw(latest);
        view.replace(nodes.iter().filter_map(|(name, node)| Some(self.entry(name, node.as_ref()?))));
        view.advance(baseline, [latest]);
        Ok(())
    }

    fn entry(&self, name: &Name, node: &Node) -> Entry {
        keys::entry(self.collection.key(name.clone()), node)
    }
}

/// Notes each event at once, since the client's queue of events has no bound. It ends with the
/// connection, which the watch learns of from the session.
async fn listen(mut watcher: TreeWatcher, collection: String, dirty: Arc<Dirty>) {
    while let Some(path) = watcher.next().await {
        let node = path.strip_prefix(&collection).and_then(|rest| rest.strip_prefix('/'));
        node.and_then(keys::name).into_iter().for_each(|name| dirty.add(name));
    }
}

/// Which entries of a collection have changed.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Changed {
    These(BTreeSet<Name>),
    Anything,
}

/// The changes that were not read yet.
#[derive(Debug, Default)]
struct Dirty {
    changed: Mutex<Option<Changed>>,
    added: Notify,
}

impl Dirty {
    /// Notes that the entry was created, written or deleted.
    fn add(&self, name: Name) {
        let mut changed = lock(&self.changed);
        if let Changed::These(names) = changed.get_or_insert_with(|| Changed::These(BTreeSet::new())) {
            names.insert(name);
            if names.len() > NAMES_MAX {
                *changed = Some(Changed::Anything);
            }
        }
        self.added.notify_one();
    }

    /// Takes what has changed since the last call.
    fn take(&self) -> Option<Changed> {
        lock(&self.changed).take()
    }

    /// Waits until there is a change to take.
    async fn wait(&self) {
        while lock(&self.changed).is_none() {
            self.added.notified().await;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Changed, Dirty, NAMES_MAX};
    use ha_core::spi::Name;
    use std::collections::BTreeSet;

    fn name(number: usize) -> Name {
        Name::parse(&format!("{number}")).unwrap()
    }

    #[tokio::test]
    async fn what_has_changed_is_told_once_however_often_it_has() {
        let dirty = Dirty::default();
        assert_eq!(dirty.take(), None);
        [1, 2, 1].into_iter().for_each(|number| dirty.add(name(number)));
        dirty.wait().await;
        assert_eq!(dirty.take(), Some(Changed::These(BTreeSet::from([name(1), name(2)]))));
        assert_eq!(dirty.take(), None);
    }

    #[test]
    fn many_changes_cost_no_more_than_a_bound() {
        let dirty = Dirty::default();
        (0..NAMES_MAX + 1).for_each(|number| dirty.add(name(number)));
        dirty.add(name(0));
        let taken = dirty.take().unwrap();
        assert_eq!(taken, Changed::Anything);
        assert_eq!(dirty.take(), None);
    }
}
