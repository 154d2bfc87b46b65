//! Reads and writes the entries of one collection of the service.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};

use bytes::Bytes;

use super::watch::Watch;
use super::{ROUNDS, Store, VALUES};
use crate::error::{Error, ErrorKind};
use crate::names::{Collection, Key, Name};
use crate::spi::{Committed, Entry, Listing, Outcome, Page, Stamp, Txn, WatchTarget};
use crate::sync::lock;

/// The outcome of a write that the store has decided.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use = "a conflict has changed nothing"]
#[non_exhaustive]
pub enum Written<T = Stamp> {
    /// The write was applied, once.
    Done(T),
    /// The entry was not in the state that the write needs, so nothing was changed. Read it again.
    Conflict,
}

impl<T> Written<T> {
    /// The result of the write, or `None` after a conflict.
    #[must_use]
    pub fn done(self) -> Option<T> {
        match self {
            Self::Done(value) => Some(value),
            Self::Conflict => None,
        }
    }

    /// Whether the write was applied.
    #[must_use]
    pub fn is_done(&self) -> bool {
        matches!(self, Self::Done(_))
    }
}

/// The entries of one collection. Get them from [`Store::collection`].
///
/// Cheap to clone. Names are any text of 1 to 200 bytes, compared byte by byte.
#[derive(Clone)]
pub struct Entries {
    store: Store,
    collection: Collection,
    recent: Arc<Mutex<RecentPuts>>,
}

impl Entries {
    pub(super) fn new(store: Store, name: Name) -> Self {
        Self { store, collection: VALUES.of(&name), recent: Arc::default() }
    }

    /// The collection, for the read-backs of a transaction.
    #[must_use]
    pub fn collection(&self) -> &Collection {
        &self.collection
    }

    /// The store that it belongs to.
    #[must_use]
    pub fn store(&self) -> &Store {
        &self.store
    }

    /// The key of the entry `name`, for a transaction.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name.
    pub fn key(&self, name: &str) -> Result<Key, Error> {
        Ok(self.collection.key(Name::parse(name)?))
    }

    /// Reads one entry. Returns `None` if there is none.
    ///
    /// # Guarantees
    /// Those of [`list`](Self::list).
    ///
    /// # Errors
    /// As [`list`](Self::list); `InvalidInput` for an invalid name.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn get(&self, name: &str) -> Result<Option<Entry>, Error> {
        let key = self.key(name)?;
        let listing = self.list(Page::only(key.name().clone())).await?;
        Ok(listing.into_entries().into_iter().next())
    }

    /// Reads a page of the collection.
    ///
    /// # Guarantees
    /// * The read is linearizable if the backend has that capability. It is never older than a
    ///   state that this session has committed or read.
    /// * A page shows one instant. Several pages may show different instants.
    /// * Paging [by name](Page::after) shows each entry that stays exactly once.
    ///
    /// # Errors
    /// * `Unavailable` while the backend cannot be reached or there is no session.
    /// * `Denied` from the backend.
    /// * `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn list(&self, page: Page) -> Result<Listing, Error> {
        self.store.client().list(self.collection.clone(), page).await
    }

    /// Creates the entry `name`. The result is a conflict if it already exists.
    ///
    /// # Errors
    /// As [`Store::commit`]; `InvalidInput` for an invalid name.
    ///
    /// # Cancel safety
    /// As [`Store::commit`]: the entry is created or not, and stays.
    pub async fn create(&self, name: &str, value: impl Into<Bytes>) -> Result<Written, Error> {
        let txn = Txn::new().create(self.key(name)?, value);
        self.write(txn).await
    }

    /// Replaces the value of the entry of `stamp`. The result is a conflict if the entry was
    /// changed or deleted since.
    ///
    /// # Errors
    /// As [`Store::commit`]; `InvalidInput` for a stamp of another collection.
    ///
    /// # Cancel safety
    /// As [`Store::commit`]: the value is replaced or not.
    pub async fn update(&self, stamp: &Stamp, value: impl Into<Bytes>) -> Result<Written, Error> {
        self.check(stamp, "update")?;
        self.write(Txn::new().update(stamp.clone(), value)).await
    }

    /// Creates the entry `name`, or replaces its value.
    ///
    /// # Errors
    /// As [`Store::commit`]; `InvalidInput` for an invalid name; `Unavailable` if other processes keep
    /// changing the entry.
    ///
    /// # Cancel safety
    /// As [`Store::commit`]: the value is stored or not.
    pub async fn put(&self, name: &str, value: impl Into<Bytes>) -> Result<(), Error> {
        if self.put_with(Txn::new(), name, value).await?.is_committed() {
            return Ok(());
        }
        Err(Error::new(ErrorKind::Unavailable, "put")
            .on(self.key(name)?)
            .because(format_args!("other processes changed it {ROUNDS} times meanwhile; try again")))
    }

    /// Like [`put`](Self::put), in one commit with `txn`, which can hold a [fence](crate::Fence::guard).
    /// The result is a conflict if a condition of `txn` fails, or if other processes keep changing the
    /// entry.
    ///
    /// # Errors
    /// As [`Store::commit`]; `InvalidInput` for an invalid name.
    ///
    /// # Cancel safety
    /// As [`Store::commit`]: all of it is applied or nothing.
    pub async fn put_with(&self, txn: Txn, name: &str, value: impl Into<Bytes>) -> Result<Outcome, Error> {
        let key = self.key(name)?;
        let value = value.into();
        let mut guess = lock(&self.recent).guess(key.name());
        let mut round = 1;
        loop {
            let before = match std::mem::take(&mut guess) {
                Guess::At(stamp) => Some(stamp),
                Guess::Absent => None,
                Guess::Unknown => self.get(name).await?.map(|entry| entry.stamp().clone()),
            };
            let write = match before {
                Some(stamp) => txn.clone().update(stamp, value.clone()),
                None => txn.clone().create(key.clone(), value.clone()),
            };
            let outcome = self.store.commit(write).await?;
            match &outcome {
                Outcome::Conflict(conflict)
                    if round < ROUNDS && conflict.keys.iter().all(|it| *it == key) =>
                {
                    round += 1;
                    continue;
                }
                Outcome::Conflict(_) => {}
                Outcome::Committed(Committed { stamps, .. }) => {
                    lock(&self.recent).note(stamps.last().cloned().flatten());
                }
            }
            return Ok(outcome);
        }
    }

    /// Deletes the incarnation of `stamp`, even if its value has changed. The result is a conflict
    /// if the entry was deleted since, even if it was created again.
    ///
    /// To delete only the state that you have read, commit a transaction with the precondition
    /// [`unchanged`](Txn::unchanged).
    ///
    /// # Errors
    /// As [`Store::commit`]; `InvalidInput` for a stamp of another collection.
    ///
    /// # Cancel safety
    /// As [`Store::commit`]: the entry is deleted or not.
    pub async fn delete(&self, stamp: &Stamp) -> Result<Written<()>, Error> {
        self.check(stamp, "delete")?;
        Ok(match self.store.commit(Txn::new().delete(stamp.clone())).await? {
            Outcome::Committed(_) => Written::Done(()),
            Outcome::Conflict(_) => Written::Conflict,
        })
    }

    /// Follows the whole collection, from now on until the coordinator is shut down.
    #[must_use]
    pub fn watch(&self) -> Watch {
        Watch::open(self.store.client().shared(), WatchTarget::Collection(self.collection.clone()))
    }

    /// Follows the entry `name`, which need not exist.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name.
    pub fn watch_entry(&self, name: &str) -> Result<Watch, Error> {
        Ok(Watch::open(self.store.client().shared(), WatchTarget::Entry(self.key(name)?)))
    }

    async fn write(&self, txn: Txn) -> Result<Written, Error> {
        match self.store.commit(txn).await? {
            Outcome::Committed(Committed { mut stamps, .. }) => match stamps.pop().flatten() {
                Some(stamp) => Ok(Written::Done(stamp)),
                None => Err(Error::new(ErrorKind::Corrupt, "commit")
                    .on(&self.collection)
                    .because("the backend returned no stamp for the write, which breaks its contract")),
            },
            Outcome::Conflict(_) => Ok(Written::Conflict),
        }
    }

    fn check(&self, stamp: &Stamp, operation: &'static str) -> Result<(), Error> {
        if *stamp.key().collection() == self.collection {
            return Ok(());
        }
        Err(Error::new(ErrorKind::InvalidInput, operation)
            .on(stamp.key())
            .because(format_args!("the stamp does not belong to an entry in {}", self.collection)))
    }
}

impl fmt::Debug for Entries {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Entries").field(&self.collection).finish()
    }
}

/// What the latest puts of a handle have written, so that the next ones need no read. A wrong guess is a
/// conflict, which costs one more request.
///
/// Gain: half the requests for a cursor, or for many new entries (`cargo xtask bench interfaces`).
#[derive(Debug, Default)]
struct RecentPuts {
    stamps: BTreeMap<Name, Stamp>,
    has_created: bool,
}

/// The likely state of an entry.
#[derive(Debug, Default)]
enum Guess {
    At(Stamp),
    Absent,
    #[default]
    Unknown,
}

impl RecentPuts {
    const STAMPS_MAX: usize = 256;

    fn guess(&mut self, name: &Name) -> Guess {
        match self.stamps.remove(name) {
            Some(stamp) => Guess::At(stamp),
            None if self.has_created => Guess::Absent,
            None => Guess::Unknown,
        }
    }

    fn note(&mut self, written: Option<Stamp>) {
        let Some(stamp) = written else { return };
        self.has_created = stamp.created() == stamp.modified();
        if self.stamps.len() == Self::STAMPS_MAX {
            self.stamps.pop_first();
        }
        self.stamps.insert(stamp.key().name().clone(), stamp);
    }
}
