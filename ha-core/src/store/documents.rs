//! Entries whose values are JSON.

use std::fmt;
use std::marker::PhantomData;

use bytes::{Bytes, BytesMut};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::ROUNDS;
use super::entries::{Entries, Written};
use super::follow::Follow;
use crate::error::{Error, ErrorKind};
use crate::spi::{Entry, Stamp};

/// The entries of one collection, with values of type `T` stored as JSON. Get them from
/// [`Store::documents`](super::Store::documents).
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), Box<dyn std::error::Error>> {
/// # let backend = Arc::new(MemoryBackend::new());
/// # let node = Coordinator::builder(backend).node("node-1").connect().await?;
/// #[derive(serde::Serialize, serde::Deserialize)]
/// struct Rule { limit: u32 }
///
/// let rules = node.store().documents::<Rule>("rules")?;
/// let raised = rules.modify("cpu", |rule| Rule { limit: rule.map_or(80, |rule| rule.limit + 5) });
/// assert_eq!(raised.await?.value().limit, 80);
/// assert_eq!(rules.get("cpu").await?.ok_or("it is missing")?.value().limit, 80);
/// # Ok(())
/// # }
/// ```
///
/// Give each new field a `#[serde(default)]`, so that old and new releases of the service can read
/// each other's documents.
pub struct Documents<T> {
    entries: Entries,
    values: PhantomData<fn() -> T>,
}

impl<T> Documents<T> {
    pub(super) fn new(entries: Entries) -> Self {
        Self { entries, values: PhantomData }
    }

    /// The underlying entries, for listings, watches, deletions and transactions.
    #[must_use]
    pub fn entries(&self) -> &Entries {
        &self.entries
    }
}

impl<T: DeserializeOwned> Documents<T> {
    /// Reads one document. Returns `None` if there is none.
    ///
    /// # Errors
    /// `Corrupt` if the value is not a `T`. Otherwise as [`Entries::get`].
    ///
    /// # Cancel safety
    /// Reads only.
    pub async fn get(&self, name: &str) -> Result<Option<Document<T>>, Error> {
        self.entries.get(name).await?.map(|entry| self.decode(&entry)).transpose()
    }

    /// Follows one document: its current value, and then each change.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name.
    pub fn follow(&self, name: &str) -> Result<Follow<T>, Error> {
        Ok(Follow::new(self.clone(), self.entries.watch_entry(name)?))
    }

    /// Reads the value of an entry that a listing or a watch has shown.
    ///
    /// # Errors
    /// `Corrupt` if the value is not a `T`.
    pub fn decode(&self, entry: &Entry) -> Result<Document<T>, Error> {
        match serde_json::from_slice(entry.value()) {
            Ok(value) => Ok(Document { stamp: entry.stamp().clone(), value }),
            Err(error) => Err(Error::new(ErrorKind::Corrupt, "read document")
                .on(entry.key())
                .because("its value is not of the expected type; was it written by another release?")
                .with_source(error)),
        }
    }
}

impl<T: Serialize> Documents<T> {
    /// Encodes a value as it is stored, for use in a transaction.
    ///
    /// # Errors
    /// `InvalidInput` for a value without a JSON form, such as NaN or a map whose keys are not
    /// text.
    pub fn encode(&self, value: &T) -> Result<Bytes, Error> {
        let mut json = BytesMut::new();
        match crate::json::write(&mut json, value) {
            Ok(()) => Ok(json.freeze()),
            Err(error) => Err(Error::new(ErrorKind::InvalidInput, "write document")
                .on(self.entries.collection())
                .because(format_args!("the value cannot be written as JSON: {error}"))
                .with_source(error)),
        }
    }

    /// Creates the document `name`. The result is a conflict if it already exists.
    ///
    /// # Errors
    /// As [`encode`](Self::encode) and [`Entries::create`].
    ///
    /// # Cancel safety
    /// As [`Entries::create`].
    pub async fn create(&self, name: &str, value: &T) -> Result<Written, Error> {
        self.entries.create(name, self.encode(value)?).await
    }

    /// Replaces the document of `stamp`. The result is a conflict if it was changed or deleted
    /// since.
    ///
    /// # Errors
    /// As [`encode`](Self::encode) and [`Entries::update`].
    ///
    /// # Cancel safety
    /// As [`Entries::update`].
    pub async fn update(&self, stamp: &Stamp, value: &T) -> Result<Written, Error> {
        self.entries.update(stamp, self.encode(value)?).await
    }

    /// Creates the document `name`, or replaces it.
    ///
    /// # Errors
    /// As [`Entries::put`] and [`encode`](Self::encode).
    ///
    /// # Cancel safety
    /// As [`Entries::put`].
    pub async fn put(&self, name: &str, value: &T) -> Result<(), Error> {
        self.entries.put(name, self.encode(value)?).await
    }
}

impl<T: Serialize + DeserializeOwned> Documents<T> {
    /// Replaces the document with the result of `change`, and returns the stored document.
    ///
    /// `change` gets `None` if there is no document yet. If another process writes first, `change`
    /// is called again with the new value.
    ///
    /// # Errors
    /// `Unavailable` if other processes keep changing the document. Otherwise as
    /// [`get`](Self::get), [`create`](Self::create) and [`update`](Self::update). With the effect
    /// `Unknown`, the last change may have been applied once.
    ///
    /// # Cancel safety
    /// The change under way may or may not be applied. No further change is started.
    pub async fn modify(
        &self,
        name: &str,
        mut change: impl FnMut(Option<T>) -> T,
    ) -> Result<Document<T>, Error> {
        for _ in 0..ROUNDS {
            let (stamp, before) = match self.get(name).await? {
                Some(Document { stamp, value }) => (Some(stamp), Some(value)),
                None => (None, None),
            };
            let value = change(before);
            let written = match stamp {
                Some(stamp) => self.update(&stamp, &value).await?,
                None => self.create(name, &value).await?,
            };
            if let Written::Done(stamp) = written {
                return Ok(Document { stamp, value });
            }
        }
        Err(Error::new(ErrorKind::Unavailable, "modify document")
            .on(format_args!("{}/{name}", self.entries.collection()))
            .because(format_args!("other processes changed it {ROUNDS} times meanwhile; try again")))
    }
}

impl<T> Clone for Documents<T> {
    fn clone(&self) -> Self {
        Self::new(self.entries.clone())
    }
}

impl<T> fmt::Debug for Documents<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Documents").field(self.entries.collection()).finish()
    }
}

/// One state of a document.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Document<T> {
    stamp: Stamp,
    value: T,
}

impl<T> Document<T> {
    /// The value.
    #[must_use]
    pub fn value(&self) -> &T {
        &self.value
    }

    /// Returns the value without the stamp.
    #[must_use]
    pub fn into_value(self) -> T {
        self.value
    }

    /// The stamp of this state, for the next update and for preconditions.
    #[must_use]
    pub fn stamp(&self) -> &Stamp {
        &self.stamp
    }
}
