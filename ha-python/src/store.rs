//! The store of the service.

use std::sync::Mutex;

use futures_util::stream;
use ha::Fence;
use ha::spi::{Change, Name, WatchEvent};
use ha::store::{Entries, Outcome, Page, Stamp, Store, Txn};
use pyo3::prelude::*;

use crate::home::{Home, lock};
use crate::node::Node;
use crate::operation::Operation;
use crate::value::Result;

#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Collection(Home<Entries>);

#[pymethods]
impl Collection {
    #[new]
    fn new(node: &Node, name: &str, is_restorable: bool) -> Result<Self> {
        Ok(Self(Home::new(store_of(node, is_restorable)?.collection(name)?)))
    }

    /// Answers as [`Transaction::commit`] does.
    fn put(&self, name: String, value: &[u8], fence: Option<&str>) -> Result<Operation> {
        let entries = self.0.get()?.clone();
        let value = value.to_vec();
        let fenced = guarded(Txn::new(), fence)?;
        Ok(Operation::of(async move {
            let outcome = entries.put_with(fenced.clone(), &name, value).await?;
            Ok(conflict(outcome, &fenced))
        }))
    }

    fn get(&self, name: String) -> Result<Operation> {
        let entries = self.0.get()?.clone();
        Ok(Operation::of(async move { Ok(entries.get(&name).await?.map(Entry::from)) }))
    }

    /// The entries behind the name `after`, and whether more follow.
    fn page(&self, after: Option<&str>) -> Result<Operation> {
        let page = match after {
            Some(name) => Page::after(Name::parse(name)?, Page::MAX_LIMIT),
            None => Page::by_name(Page::MAX_LIMIT),
        };
        let entries = self.0.get()?.clone();
        Ok(Operation::of(async move {
            let listing = entries.list(page).await?;
            let has_more = listing.has_more();
            Ok((Vec::from_iter(listing.into_entries().into_iter().map(Entry::from)), has_more))
        }))
    }

    /// Follows one entry or all. Each item says whether it is a snapshot, and has the entries that
    /// were written and the names that were deleted.
    fn watch(&self, name: Option<&str>) -> Result<Operation> {
        let entries = self.0.get()?;
        let watch = name.map_or_else(|| Ok(entries.watch()), |name| entries.watch_entry(name))?;
        Ok(Operation::of_stream(stream::unfold(watch, |mut watch| async {
            loop {
                if let Some(news) = news(watch.next().await?) {
                    return Some((Ok(news), watch));
                }
            }
        })))
    }
}

/// `None` for an outage or a rollback, which a snapshot follows.
fn news(event: WatchEvent) -> Option<(bool, Vec<Entry>, Vec<String>)> {
    match event {
        WatchEvent::Snapshot { entries, .. } => {
            Some((true, entries.into_iter().map(Entry::from).collect(), Vec::new()))
        }
        WatchEvent::Changed { changes, .. } => {
            let mut written = Vec::new();
            let mut deleted = Vec::new();
            for change in changes {
                match change {
                    Change::Put(entry) => written.push(entry.into()),
                    Change::Removed(stamp) => deleted.push(stamp.key().name().as_str().to_owned()),
                    _ => {}
                }
            }
            Some((false, written, deleted))
        }
        _ => None,
    }
}

/// One state of an entry.
#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Entry {
    stamp: Stamp,
    value: Vec<u8>,
}

#[pymethods]
impl Entry {
    fn name(&self) -> &str {
        self.stamp.key().name().as_str()
    }

    fn value(&self) -> &[u8] {
        &self.value
    }

    fn revision(&self) -> u64 {
        self.stamp.modified().as_u64()
    }
}

impl From<ha::store::Entry> for Entry {
    fn from(entry: ha::store::Entry) -> Self {
        Self { stamp: entry.stamp().clone(), value: entry.value().to_vec() }
    }
}

/// Collects guards and writes.
#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Transaction(Mutex<Txn>);

#[pymethods]
impl Transaction {
    #[new]
    fn new() -> Self {
        Self(Mutex::new(Txn::new()))
    }

    fn create(&self, collection: &Collection, name: &str, value: &[u8]) -> Result<()> {
        let key = collection.0.get()?.key(name)?;
        self.add(|txn| txn.create(key, value.to_vec()));
        Ok(())
    }

    fn update(&self, entry: &Entry, value: &[u8]) {
        self.add(|txn| txn.update(entry.stamp.clone(), value.to_vec()));
    }

    /// Deletes the entry only in this state.
    fn delete(&self, entry: &Entry) {
        self.add(|txn| txn.unchanged(entry.stamp.clone()).delete(entry.stamp.clone()));
    }

    fn unchanged(&self, entry: &Entry) {
        self.add(|txn| txn.unchanged(entry.stamp.clone()));
    }

    fn absent(&self, collection: &Collection, name: &str) -> Result<()> {
        let key = collection.0.get()?.key(name)?;
        self.add(|txn| txn.absent(key));
        Ok(())
    }

    /// Answers the keys that were in conflict, and whether the fence was among them; or `None`.
    fn commit(&self, node: &Node, fence: Option<&str>, is_restorable: bool) -> Result<Operation> {
        let store = store_of(node, is_restorable)?;
        let txn = guarded(lock(&self.0).clone(), fence)?;
        let fenced = guarded(Txn::new(), fence)?;
        Ok(Operation::of(async move { Ok(conflict(store.commit(txn).await?, &fenced)) }))
    }
}

impl Transaction {
    fn add(&self, step: impl FnOnce(Txn) -> Txn) {
        let mut txn = lock(&self.0);
        *txn = step(std::mem::replace(&mut *txn, Txn::new()));
    }
}

fn store_of(node: &Node, is_restorable: bool) -> Result<Store> {
    let store = node.get()?.store();
    Ok(if is_restorable { store.restorable() } else { store })
}

fn guarded(txn: Txn, fence: Option<&str>) -> Result<Txn> {
    let Some(text) = fence else { return Ok(txn) };
    Ok(text.parse::<Fence>()?.guard(txn))
}

/// The names that were in conflict, and whether a guard of `fenced` was among them.
fn conflict(outcome: Outcome, fenced: &Txn) -> Option<(Vec<String>, bool)> {
    let Outcome::Conflict(conflict) = outcome else { return None };
    let is_fenced = fenced.guards().iter().any(|guard| conflict.keys.contains(guard.key()));
    let names = conflict.keys.iter().map(|key| key.name().as_str().to_owned()).collect();
    Some((names, is_fenced))
}
