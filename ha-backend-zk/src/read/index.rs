//! The names of a large collection, kept current by a watch. This exists only for speed.
//!
//! A server lists all children or none, so each page would download all names, twice. Instead the
//! session follows the creations and deletions in a large collection that it reads often.
//!
//! A page from the index still shows one instant. The server sends each event before any reply that
//! has seen the change. So once the nodes of a page are read, the index knows every name that was
//! created until then. If one belongs on the page, the page is read again.
//!
//! The index ends with its connection, and when the collection has shrunk or is no longer read. It
//! also ends once the events since the last read have cost more than a listing.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Bound;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use ha_core::backend::lock;
use ha_core::spi::Name;
use tokio::time::Instant;

use crate::client::{Connection, EventKind, TreeWatcher};
use crate::error::Failure;
use crate::keys;
use crate::session::SessionInner;

/// A collection with this many entries gets an index, and loses it below a quarter of that.
pub(super) const LARGE: usize = 200;
/// That takes this many listings within [`OFTEN_WITHIN`].
const OFTEN: usize = 3;
const OFTEN_WITHIN: Duration = Duration::from_secs(10);
/// How often the events are applied without a reader. Their queue has no bound.
const UPKEEP: Duration = Duration::from_secs(1);
/// An index ends after this many such intervals without a reader. Retention reads once a minute.
const IDLE_UPKEEPS: u32 = 90;
/// How many of the latest creations are remembered for the reads that are under way.
const CREATIONS_MAX: usize = 4_096;

/// The indexes of a session, by the paths of their collections. Each belongs to its task.
#[derive(Debug, Default)]
pub(crate) struct Indexes {
    all: Mutex<BTreeMap<String, Weak<Mutex<Index>>>>,
    /// The recent listings of large collections.
    listings: Mutex<Vec<(String, Instant)>>,
}

impl Indexes {
    pub(crate) fn get(&self, path: &str) -> Option<Arc<Mutex<Index>>> {
        lock(&self.all).get(path)?.upgrade()
    }

    /// Counts a listing of a large collection. Returns whether that should get an index now.
    pub(super) fn note_listing(&self, path: &str) -> bool {
        let now = Instant::now();
        let mut listings = lock(&self.listings);
        listings.retain(|(_, at)| now < *at + OFTEN_WITHIN);
        listings.push((path.to_owned(), now));
        listings.iter().filter(|(other, _)| other == path).count().is_multiple_of(OFTEN)
            && self.get(path).is_none()
    }
}

#[derive(Debug)]
pub(crate) struct Index {
    path: String,
    watcher: TreeWatcher,
    names: BTreeSet<Name>,
    /// The nodes that were created last, and how many have dropped out of that queue.
    created: VecDeque<String>,
    forgotten: usize,
    /// What has happened since the last read.
    idle_upkeeps: u32,
    events: usize,
}

impl SessionInner {
    pub(super) async fn begin_index(&self, connection: &Connection, path: &str) -> Result<(), Failure> {
        let (watcher, children) =
            tokio::join!(biased; connection.watch_tree(path), connection.children(path));
        // Events from before the listing do no harm, because the last event of a name decides.
        let names = children?.unwrap_or_default().names.iter().filter_map(|node| keys::name(node)).collect();
        let index = Index {
            path: path.to_owned(),
            watcher: watcher?,
            names,
            created: VecDeque::new(),
            forgotten: 0,
            idle_upkeeps: 0,
            events: 0,
        };
        let index = Arc::new(Mutex::new(index));
        let mut all = lock(&self.indexes.all);
        all.retain(|_, index| index.strong_count() > 0);
        all.insert(path.to_owned(), Arc::downgrade(&index));
        drop(all);
        self.context.spawn("zk-index", async move {
            while lock(&index).upkeep() {
                tokio::time::sleep(UPKEEP).await;
            }
        });
        Ok(())
    }
}

impl Index {
    /// Applies the events that have arrived. Returns false once the connection has broken.
    pub(super) fn catch_up(&mut self) -> bool {
        while let Some((kind, path)) = self.watcher.arrived() {
            self.events += 1;
            let node = path.strip_prefix(&self.path).and_then(|rest| rest.strip_prefix('/'));
            let Some(node) = node.filter(|node| !node.contains('/')) else { continue };
            match (kind, keys::name(node)) {
                (EventKind::Created, Some(name)) => {
                    self.names.insert(name);
                    self.created.push_back(node.to_owned());
                }
                (EventKind::Deleted, Some(name)) => drop(self.names.remove(&name)),
                _ => {}
            }
        }
        self.forgotten += self.created.drain(..self.created.len().saturating_sub(CREATIONS_MAX)).count();
        !self.watcher.is_broken()
    }

    /// The names behind `after`, in order.
    pub(super) fn names(&mut self, after: Option<&Name>) -> impl Iterator<Item = &Name> {
        self.idle_upkeeps = 0;
        self.events = 0;
        self.names.range::<Name, _>((after.map_or(Bound::Unbounded, Bound::Excluded), Bound::Unbounded))
    }

    /// How many creations the index has seen.
    pub(super) fn creations(&self) -> usize {
        self.forgotten + self.created.len()
    }

    /// The nodes that were created after that many [creations](Self::creations); `None` if the
    /// index cannot tell.
    pub(super) fn created_since(&mut self, creations: usize) -> Option<Vec<String>> {
        let is_current = self.catch_up();
        if !is_current {
            return None;
        }
        let known = creations.checked_sub(self.forgotten)?;
        Some(self.created.range(known..).cloned().collect())
    }

    /// Returns whether the index is still of use.
    fn upkeep(&mut self) -> bool {
        self.idle_upkeeps += 1;
        self.catch_up() && self.idle_upkeeps <= IDLE_UPKEEPS && self.names.len() >= self.events.max(LARGE / 4)
    }
}
