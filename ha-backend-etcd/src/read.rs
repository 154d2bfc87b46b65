//! Reads: pages of a collection, names of collections, and the reads that watches need.

use std::sync::Arc;

use ha_core::backend::EndReason;
use ha_core::spi::{
    Collection, CollectionNames, CollectionPage, Cursor, Lineage, Listing, Order, Page, Revision,
};

use crate::client::{Found, Kv, Read, Sort, Step, TxnAnswer, TxnRequest};
use crate::error::{Failure, FailureKind};
use crate::inner::SessionInner;
use crate::keys::{Keyspace, entry};
use crate::rollback::Header;

/// How many keys one request reads to find collections.
const KEYS_READ: usize = 1_000;

impl SessionInner {
    /// Reads a page at one instant. That is not before this call, unless the page is relaxed.
    pub(crate) async fn list_page(
        self: &Arc<Self>,
        collection: &Collection,
        page: Page,
    ) -> Result<Listing, Failure> {
        let read = PageRead::new(collection.clone(), page);
        loop {
            match self.page(&read).await {
                Err(failure) if failure.kind == FailureKind::Compacted => {}
                result => return result,
            }
        }
    }

    /// Finds collections. The server cannot skip the keys below a name. So a page takes the names
    /// among the keys of one answer, and the next page starts after them. The `revision` 0 is the latest.
    pub(crate) async fn list_collections(
        self: &Arc<Self>,
        page: &CollectionPage,
        revision: u64,
    ) -> Result<CollectionNames, Failure> {
        let range = self.keyspace.below(page);
        let read =
            Read { range, sort: Sort::Name, limit: KEYS_READ, keys_only: true, revision, ..Read::default() };
        let (header, found) = self.read(read).await?;
        let keys = found.kvs.iter().map(|kv| kv.key.as_slice());
        let (names, next) = self.keyspace.segments(page, keys, found.more);
        let next = next.and_then(|next| Cursor::new(next).ok());
        let revision = if revision == 0 { header.revision } else { revision };
        Ok(CollectionNames::new(names, next, Revision::new(revision), self.lineage()))
    }

    /// Reads a page.
    pub(crate) async fn page(self: &Arc<Self>, page: &PageRead) -> Result<Listing, Failure> {
        let Some(read) = page.read(&self.keyspace) else {
            let (header, _) = self.read(Read::revisions(self.record.clone())).await?;
            return Ok(page.nothing(header.revision, self.lineage()));
        };
        let read = if page.is_relaxed() { self.read_seen(read).await } else { self.read(read).await };
        let (header, found) = read?;
        self.shown(page, found, header.revision).await
    }

    /// Makes the listing from what was `found` at `revision`. That may take a second read there.
    pub(crate) async fn shown(
        self: &Arc<Self>,
        page: &PageRead,
        found: Found,
        revision: u64,
    ) -> Result<Listing, Failure> {
        match page.shown(&self.keyspace, found, revision, self.lineage()) {
            Shown::Whole(listing) => Ok(listing),
            Shown::Siblings { found, read } => {
                let (_, siblings) = self.read(read).await?;
                Ok(page.with_siblings(&self.keyspace, found, siblings, revision, self.lineage()))
            }
        }
    }

    /// Reads linearizably, and notices a rollback.
    pub(crate) async fn read(self: &Arc<Self>, read: Read) -> Result<(Header, Found), Failure> {
        let result = self.client.read(&self.context, read).await;
        if result.is_err() && self.client.suspects_rollback() {
            self.check_for_rollback().await;
        }
        // Another session may have found the rollback. An observer cannot, because it only reads.
        self.check_history();
        result
    }

    /// Reads a state that is not older than what the session has committed or shown. One member
    /// answers alone if it has that state.
    pub(crate) async fn read_seen(self: &Arc<Self>, read: Read) -> Result<(Header, Found), Failure> {
        match self.client.read_serializable(read.clone(), self.seen()).await {
            Some((header, found)) => {
                self.show(header.revision);
                Ok((header, found))
            }
            None => self.read(read).await,
        }
    }

    /// Reads at an instant at which the session was alive; `None` if it is over. The end of a
    /// session deletes its entries, which a watch must not report as changes.
    ///
    /// With `is_seen`, the result may be as old as [what the session has seen](Self::read_seen).
    pub(crate) async fn read_living(
        self: &Arc<Self>,
        read: Read,
        is_seen: bool,
    ) -> Result<Option<(Header, Found)>, Failure> {
        if self.grant.is_none() {
            return if is_seen { self.read_seen(read).await } else { self.read(read).await }.map(Some);
        }
        let reads = |serializable| {
            let record = Read::revisions(self.record.clone());
            let steps = [read.clone(), record].map(|read| Step::Read(Read { serializable, ..read }));
            TxnRequest { then: steps.into(), ..TxnRequest::default() }
        };
        if is_seen && let Some(answer) = self.client.read_txn_serializable(reads(true), self.seen()).await {
            self.show(answer.header.revision);
            return Ok(self.living(answer));
        }
        let answer = self.client.read_txn(&self.context, reads(false)).await;
        if answer.is_err() && self.client.suspects_rollback() {
            self.check_for_rollback().await;
        }
        Ok(self.living(answer?))
    }

    fn living(self: &Arc<Self>, mut answer: TxnAnswer) -> Option<(Header, Found)> {
        let record = answer.found.pop()?;
        if record.kvs.is_empty() {
            self.end(EndReason::Lost);
            return None;
        }
        self.note_alive(answer.header.revision);
        Some((answer.header, answer.found.pop()?))
    }

    /// Lets an observer learn the current revision. A session learns it with each renewal.
    pub(crate) fn learn_revision(self: &Arc<Self>) {
        if self.grant.is_some() {
            return;
        }
        let session = Arc::clone(self);
        self.context.spawn("etcd-look", async move {
            drop(session.read(Read::revisions(session.record.clone())).await)
        });
    }
}

/// A page of a collection that is to be read.
#[derive(Clone, Debug)]
pub(crate) struct PageRead {
    collection: Collection,
    page: Page,
}

/// The result of the first read of a page.
#[derive(Debug)]
pub(crate) enum Shown {
    Whole(Listing),
    /// The last entry has siblings of the same age, which the server sorts arbitrarily. `read` gets
    /// all entries of that age, at the same revision.
    Siblings {
        found: Found,
        read: Read,
    },
}

impl PageRead {
    pub(crate) fn new(collection: Collection, page: Page) -> Self {
        Self { collection, page }
    }

    /// The same page, to be read after a commit at `revision`. It shows what the commit would have
    /// shown, or a later state.
    pub(crate) fn at_commit(&self, revision: u64) -> Self {
        let page = match self.page.order() {
            Order::Newest { up_to: None } => Page::newest_up_to(Revision::new(revision), self.page.limit()),
            _ => self.page.clone(),
        };
        Self { collection: self.collection.clone(), page }
    }

    /// Whether the page may be older than the call that asks for it.
    pub(crate) fn is_relaxed(&self) -> bool {
        self.page.is_relaxed()
    }

    /// Whether any entry can be on the page.
    pub(crate) fn is_possible(&self) -> bool {
        !matches!(self.page.order(), Order::Newest { up_to: Some(up_to) } if up_to.as_u64() == 0)
    }

    /// The read of the page; `None` if no entry can be on it.
    pub(crate) fn read(&self, keyspace: &Keyspace) -> Option<Read> {
        if !self.is_possible() {
            return None;
        }
        let range = match self.page.order() {
            Order::Only { name } => {
                return Some(Read::key(keyspace.entry(&self.collection.key(name.clone()))));
            }
            Order::Name { after } => {
                let mut range = keyspace.entries(&self.collection, after.as_ref());
                let end = self.page.end().map(|end| keyspace.entry(&self.collection.key(end.clone())));
                range.end = end.filter(|end| range.key < *end).unwrap_or(range.end);
                range
            }
            _ => keyspace.entries(&self.collection, None),
        };
        let (sort, created_to) = match self.page.order() {
            Order::Name { .. } => (Sort::Name, 0),
            Order::Newest { up_to: None } => (Sort::Newest, 0),
            Order::Newest { up_to: Some(up_to) } => (Sort::Newest, up_to.as_u64()),
            _ => (Sort::Oldest, 0),
        };
        Some(Read {
            range,
            sort,
            // One more entry shows whether the last one has siblings.
            limit: self.page.limit() + usize::from(sort != Sort::Name),
            created_to,
            ..Read::default()
        })
    }

    /// The listing, from what was read at `revision`.
    pub(crate) fn shown(&self, keyspace: &Keyspace, found: Found, revision: u64, lineage: Lineage) -> Shown {
        let by_age = !matches!(self.page.order(), Order::Name { .. } | Order::Only { .. });
        let limit = self.page.limit();
        let siblings_of = match found.kvs.get(limit.saturating_sub(1)..=limit) {
            Some([last, next]) if by_age && last.created == next.created => Some(last.created),
            _ => None,
        };
        if let Some(created) = siblings_of {
            let read = Read {
                range: keyspace.entries(&self.collection, None),
                created_from: created,
                created_to: created,
                revision,
                ..Read::default()
            };
            return Shown::Siblings { found, read };
        }
        Shown::Whole(self.sorted(keyspace, found.kvs, found.more, revision, lineage))
    }

    /// The listing of a page that no entry can be on.
    pub(crate) fn nothing(&self, revision: u64, lineage: Lineage) -> Listing {
        Listing::new(Vec::new(), false, Revision::new(revision), lineage)
    }

    /// The listing, once the siblings of the last entry are read too.
    pub(crate) fn with_siblings(
        &self,
        keyspace: &Keyspace,
        found: Found,
        siblings: Found,
        revision: u64,
        lineage: Lineage,
    ) -> Listing {
        let age = siblings.kvs.first().map(|kv| kv.created);
        let mut kvs: Vec<Kv> = found.kvs.into_iter().filter(|kv| Some(kv.created) != age).collect();
        kvs.extend(siblings.kvs);
        self.sorted(keyspace, kvs, found.more, revision, lineage)
    }

    fn sorted(
        &self,
        keyspace: &Keyspace,
        mut kvs: Vec<Kv>,
        more: bool,
        revision: u64,
        lineage: Lineage,
    ) -> Listing {
        // The server's order among entries of the same age is arbitrary.
        match self.page.order() {
            Order::Name { .. } | Order::Only { .. } => {}
            Order::Newest { .. } => kvs.sort_by(|a, b| (b.created, &b.key).cmp(&(a.created, &a.key))),
            _ => kvs.sort_by(|a, b| (a.created, &a.key).cmp(&(b.created, &b.key))),
        }
        let more = more || kvs.len() > self.page.limit();
        kvs.truncate(self.page.limit());
        let entries = kvs.iter().filter_map(|kv| {
            let name = keyspace.name(&self.collection, &kv.key)?;
            Some(entry(self.collection.key(name), kv))
        });
        Listing::new(entries.collect(), more, Revision::new(revision), lineage)
    }
}

#[cfg(test)]
mod tests {
    use ha_core::spi::{Collection, Lineage, Name, Page, Revision};

    use super::{PageRead, Shown};
    use crate::client::{Found, Kv};
    use crate::keys::Keyspace;

    fn kv(keyspace: &Keyspace, collection: &Collection, name: &str, created: u64) -> Kv {
        let key = keyspace.entry(&collection.key(Name::parse(name).unwrap()));
        Kv { key, value: "v".into(), created, modified: created, lease: 0 }
    }

    fn shown(page: Page, entries: &[(&str, u64)], siblings: &[(&str, u64)]) -> (Vec<String>, bool) {
        let (keyspace, collection) =
            (Keyspace::new("/ha", &Name::parse("ns").unwrap()), Collection::parse(&["c"]).unwrap());
        let found = |entries: &[(&str, u64)]| Found {
            kvs: entries.iter().map(|(name, created)| kv(&keyspace, &collection, name, *created)).collect(),
            more: false,
        };
        let read = PageRead::new(collection.clone(), page);
        let listing = match read.shown(&keyspace, found(entries), 9, Lineage::default()) {
            Shown::Whole(listing) => listing,
            Shown::Siblings { found: first, read: asked } => {
                assert_eq!((asked.created_from, asked.created_to, asked.revision), (5, 5, 9));
                read.with_siblings(&keyspace, first, found(siblings), 9, Lineage::default())
            }
        };
        let names = listing.entries().iter().map(|entry| entry.key().name().as_str().to_owned());
        (names.collect(), listing.has_more())
    }

    #[test]
    fn entries_of_one_age_are_shown_by_name_also_across_the_end_of_a_page() {
        let siblings = [("a", 5), ("b", 5), ("c", 5)];
        let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect::<Vec<_>>();
        assert_eq!(
            shown(Page::oldest(2), &[("z", 4), ("c", 5), ("a", 5)], &siblings),
            (names(&["z", "a"]), true)
        );
        assert_eq!(
            shown(Page::newest(2), &[("b", 5), ("a", 5), ("c", 5)], &siblings),
            (names(&["c", "b"]), true)
        );
        assert_eq!(shown(Page::oldest(4), &[("b", 5), ("a", 5)], &[]), (names(&["a", "b"]), false));
        assert_eq!(shown(Page::oldest(1), &[("z", 4), ("c", 5)], &[]), (names(&["z"]), true));
    }

    #[test]
    fn nothing_is_older_than_the_first_revision() {
        let (keyspace, collection) =
            (Keyspace::new("/ha", &Name::parse("ns").unwrap()), Collection::parse(&["c"]).unwrap());
        let read =
            |revision| PageRead::new(collection.clone(), Page::newest_up_to(Revision::new(revision), 5));
        assert!(read(0).read(&keyspace).is_none());
        assert_eq!(read(7).read(&keyspace).unwrap().created_to, 7);
    }
}
