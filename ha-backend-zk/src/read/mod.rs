//! Reading pages, nodes and the names of collections.

pub(crate) mod index;
pub(crate) mod page;

use std::collections::VecDeque;
use std::sync::Arc;

use ha_core::Error;
use ha_core::backend::{Retry, lock};
use ha_core::spi::{CollectionNames, CollectionPage, Listing, Name, Revision};

use crate::client::{Children, Connection, Node, Reading, pipeline};
use crate::error::{Failure, FailureKind};
use crate::keys;
use crate::session::SessionInner;
use crate::session::cache::CachedChildren;
use page::{PageRead, Wanted};

/// How many bytes of paths one request may have. A server takes a megabyte.
const REQUEST_BYTES_MAX: usize = 512 * 1024;
/// How many nodes one request may read. A value has up to 64 KiB, and later requests wait for all.
const REQUEST_NODES_MAX: usize = 1_000;
/// The bytes of a request for each path, beside the path itself.
const OVERHEAD: usize = 24;
/// How often a page is read that keeps changing.
const ROUNDS_MAX: usize = 100;

impl SessionInner {
    /// Repeats `read` while its failure is transient, until the deadline of a call.
    pub(crate) async fn retry_read<T, F: Future<Output = Result<T, Failure>>>(
        self: &Arc<Self>,
        operation: &'static str,
        read: impl Fn() -> F,
    ) -> Result<T, Error> {
        let mut retry = Retry::new(&self.context, operation);
        loop {
            let failure = match read().await {
                Ok(found) => return Ok(found),
                Err(failure) => failure,
            };
            if !failure.is_transient() {
                return Err(self.error_for(failure, operation).await);
            }
            retry.after(failure.into_error(operation)).await?;
        }
    }

    /// Finds collections. The server sends the names of all of them each time.
    pub(crate) async fn read_collections(
        self: &Arc<Self>,
        page: &CollectionPage,
    ) -> Result<CollectionNames, Failure> {
        let connection = self.verified().await?;
        let baseline = self.seen();
        let path = self.schema.collections();
        let children = self.fresh(&connection, false, connection.children(&path)).await?.unwrap_or_default();
        connection.confirm()?;
        let found = children.names.iter().filter_map(|node| page.following(&keys::segments(node)?).cloned());
        let revision = Revision::new(baseline.max(children.changed));
        Ok(CollectionNames::choose(page, found, revision, self.current_lineage()))
    }

    /// Reads a page at one instant. That instant is not before this call, unless the page is
    /// relaxed.
    pub(crate) async fn read_page(self: &Arc<Self>, page: &PageRead) -> Result<Listing, Failure> {
        let connection = self.verified().await?;
        let path = self.schema.collection(page.collection());
        let listing = if let Some(name) = page.only() {
            let baseline = self.seen();
            let path = keys::below(&path, name);
            let node = self.fresh(&connection, page.is_relaxed(), connection.get(&path)).await?;
            node.iter().for_each(|node| self.saw(node.stat.modified));
            page.single_listing(node.as_ref(), baseline, self.current_lineage())
        } else if let Some(listing) = self.cached_page(&connection, page, &path).await? {
            listing
        } else if !page.is_by_age() && self.indexes.get(&path).is_some() {
            self.fresh(&connection, page.is_relaxed(), Box::pin(self.unlisted_page(&connection, page)))
                .await?
        } else {
            let children = self.fresh(&connection, page.is_relaxed(), connection.children(&path)).await?;
            self.page(&connection, page, children).await?
        };
        connection.confirm().map(|()| listing)
    }

    /// Sends `read` behind a barrier, so that it is not older than this call. A relaxed read needs
    /// none, since no server shows a session less than it has seen.
    pub(crate) async fn fresh<T>(
        self: &Arc<Self>,
        connection: &Connection,
        is_relaxed: bool,
        read: impl Future<Output = Result<T, Failure>>,
    ) -> Result<T, Failure> {
        if is_relaxed {
            return read.await;
        }
        let (has_marker, read) = tokio::join!(biased; self.barrier(connection), read);
        if has_marker? { read } else { Err(self.lose_marker()) }
    }

    /// Reads a page in one round trip, if the cache knows all entries that can be on it.
    async fn cached_page(
        self: &Arc<Self>,
        connection: &Connection,
        page: &PageRead,
        path: &str,
    ) -> Result<Option<Listing>, Failure> {
        let Some(cached) = page.up_to().and_then(|up_to| self.children_cache.up_to(path, up_to)) else {
            return Ok(None);
        };
        let names: Vec<Name> = cached.aged.iter().map(|(name, _)| name.clone()).collect();
        let baseline = self.seen();
        let reading =
            self.fresh(connection, page.is_relaxed(), connection.read(paths(path, &names), None)).await?;
        reading.nodes.iter().flatten().for_each(|node| self.saw(node.stat.modified));
        let gone = cached.aged.into_iter().zip(&reading.nodes).filter(|(_, node)| node.is_none());
        self.children_cache.forget(path, gone.map(|(aged, _)| aged));
        let before = Children { names: Vec::new(), changed: cached.changed };
        Ok(page.listing(&before, &Wanted::all(names), &reading, baseline, self.current_lineage()))
    }

    /// Reads a page by name of a collection that had an index a moment ago.
    pub(crate) async fn unlisted_page(
        &self,
        connection: &Connection,
        page: &PageRead,
    ) -> Result<Listing, Failure> {
        let path = self.schema.collection(page.collection());
        match self.indexed_page(connection, page, &path).await? {
            Some(listing) => Ok(listing),
            None => self.page(connection, page, connection.children(&path).await?).await,
        }
    }

    /// Reads a page by name without listing its collection. Returns `None` without a current index.
    async fn indexed_page(
        &self,
        connection: &Connection,
        page: &PageRead,
        path: &str,
    ) -> Result<Option<Listing>, Failure> {
        let Some(index) = self.indexes.get(path) else { return Ok(None) };
        for _ in 0..ROUNDS_MAX {
            let (mut wanted, creations) = {
                let mut index = lock(&index);
                if !index.catch_up() {
                    break;
                }
                (page.wanted_in(&mut index), index.creations())
            };
            while !fits(path, &wanted.names) {
                wanted.shorten();
            }
            // The collection's own node has the transaction of the last deletion.
            let baseline = self.seen();
            let mut paths = paths(path, &wanted.names);
            paths.push(path.to_owned());
            let mut reading = connection.read(paths, None).await?;
            let changed = reading.nodes.pop().flatten().map_or(0, |node| node.stat.children_changed);
            reading.nodes.iter().flatten().for_each(|node| self.saw(node.stat.modified));
            let Some(created) = lock(&index).created_since(creations) else { break };
            reading.children = created;
            let before = Children { names: Vec::new(), changed };
            if let Some(listing) = page.listing(&before, &wanted, &reading, baseline, self.current_lineage())
            {
                return Ok(Some(listing));
            }
        }
        Ok(None)
    }

    /// Reads a page of the collection that had these `children`.
    pub(crate) async fn page(
        &self,
        connection: &Connection,
        page: &PageRead,
        children: Option<Children>,
    ) -> Result<Listing, Failure> {
        let path = self.schema.collection(page.collection());
        let mut children = children.unwrap_or_default();
        if !page.is_by_age() && children.names.len() >= index::LARGE {
            if self.indexes.note_listing(&path) {
                Box::pin(self.begin_index(connection, &path)).await?;
            }
            if let Some(listing) = Box::pin(self.indexed_page(connection, page, &path)).await? {
                return Ok(listing);
            }
        }
        for _ in 0..ROUNDS_MAX {
            let baseline = self.seen();
            let wanted = choose(connection, page, &path, &children).await?;
            let reading = if children.names.is_empty() {
                // The empty list of names is the state of one instant already.
                Reading::default()
            } else {
                let directory = (!page.is_settled(&children)).then_some(path.as_str());
                connection.read(paths(&path, &wanted.names), directory).await?
            };
            reading.nodes.iter().flatten().for_each(|node| self.saw(node.stat.modified));
            if let Some(listing) =
                page.listing(&children, &wanted, &reading, baseline, self.current_lineage())
            {
                self.remember(page, &path, &children, &wanted, &reading);
                return Ok(listing);
            }
            children = connection.children(&path).await?.unwrap_or_default();
        }
        Err(Failure::new(FailureKind::Refused, "the collection changes faster than it can be read"))
    }

    /// Caches the ages of the collection's entries, if all of them were read.
    fn remember(&self, page: &PageRead, path: &str, children: &Children, wanted: &Wanted, reading: &Reading) {
        if !page.is_settled(children) || wanted.names.len() < children.names.len() {
            return;
        }
        let aged = wanted.names.iter().zip(&reading.nodes);
        let aged = aged.filter_map(|(name, node)| Some((name.clone(), node.as_ref()?.stat.created)));
        self.children_cache.note(path, CachedChildren { changed: children.changed, aged: aged.collect() });
    }
}

/// Chooses the nodes to read for `page`, so that they fit into one request.
async fn choose(
    connection: &Connection,
    page: &PageRead,
    path: &str,
    children: &Children,
) -> Result<Wanted, Failure> {
    let mut wanted = page.wanted(&children.names);
    if page.is_by_age() && !fits(path, &wanted.names) {
        let nodes = read_entries(connection, path, &wanted.names).await?.into_iter();
        wanted = page.chosen(nodes.filter_map(|(name, node)| Some((node?.stat.created, name))).collect());
    }
    while !fits(path, &wanted.names) {
        wanted.shorten();
    }
    Ok(wanted)
}

/// Reads entries of the collection at `path`, one request after the other. A renewal then waits for
/// one large answer at most.
pub(crate) async fn read_entries(
    connection: &Connection,
    path: &str,
    names: &[Name],
) -> Result<Vec<(Name, Option<Node>)>, Failure> {
    let mut nodes = Vec::with_capacity(names.len());
    for request in requests(paths(path, names)) {
        nodes.extend(connection.read(request, None).await?.nodes);
    }
    Ok(names.iter().cloned().zip(nodes).collect())
}

/// Reads nodes in one round trip. The nodes of each request are read at one instant.
pub(crate) async fn read_nodes(
    connection: &Connection,
    paths: Vec<String>,
) -> Result<VecDeque<Option<Node>>, Failure> {
    let mut nodes = VecDeque::with_capacity(paths.len());
    for reading in pipeline(requests(paths).into_iter().map(|paths| connection.read(paths, None))).await {
        nodes.extend(reading?.nodes);
    }
    Ok(nodes)
}

/// Splits `paths` into requests that a server takes.
fn requests(paths: Vec<String>) -> Vec<Vec<String>> {
    let mut requests = Vec::<Vec<String>>::new();
    let mut bytes = 0;
    for path in paths {
        let size = path.len() + OVERHEAD;
        match requests.last_mut() {
            Some(last) if last.len() < REQUEST_NODES_MAX && bytes + size <= REQUEST_BYTES_MAX => {
                last.push(path)
            }
            _ => {
                requests.push(vec![path]);
                bytes = 0;
            }
        }
        bytes += size;
    }
    requests
}

fn paths(collection: &str, names: &[Name]) -> Vec<String> {
    names.iter().map(|name| keys::below(collection, name)).collect()
}

/// Whether one request can read these entries, however their names are escaped.
fn fits(collection: &str, names: &[Name]) -> bool {
    let bytes = names.iter().map(|name| collection.len() + 3 * name.as_str().len() + OVERHEAD);
    names.len() <= REQUEST_NODES_MAX && bytes.sum::<usize>() <= REQUEST_BYTES_MAX
}
