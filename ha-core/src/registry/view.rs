//! What readers see of a registry.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use serde::de::DeserializeOwned;

use crate::error::{Error, ErrorKind};

/// A value that a node has published under a key.
///
/// Cheap to clone. The key and the node together identify it, because several nodes can publish
/// the same key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    id: Id,
    value: Bytes,
}

/// Identifies an entry. It sorts by key first, so that a prefix is a range.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Id {
    pub(super) key: Arc<str>,
    pub(super) node: Arc<str>,
}

impl Entry {
    /// Makes an entry for a test of code that reads a registry.
    #[must_use]
    pub fn new(key: &str, node: &str, value: impl Into<Bytes>) -> Self {
        Self::of(key.into(), node.into(), value.into())
    }

    pub(super) fn of(key: Arc<str>, node: Arc<str>, value: Bytes) -> Self {
        Self { id: Id { key, node }, value }
    }

    /// The whole key, including the prefix that the reader asked for.
    #[must_use]
    pub fn key(&self) -> &str {
        &self.id.key
    }

    /// The name of the node that has published it.
    #[must_use]
    pub fn node(&self) -> &str {
        &self.id.node
    }

    /// The value.
    #[must_use]
    pub fn value(&self) -> &Bytes {
        &self.value
    }

    /// The value as text.
    ///
    /// # Errors
    /// `Corrupt` if it is not UTF-8.
    pub fn text(&self) -> Result<&str, Error> {
        str::from_utf8(&self.value)
            .map_err(|error| self.unreadable("its value is not UTF-8; read its bytes").with_source(error))
    }

    /// Parses the value as JSON.
    ///
    /// # Errors
    /// `Corrupt` if it is not the JSON of a `T`.
    pub fn json<T: DeserializeOwned>(&self) -> Result<T, Error> {
        let reason = "its value is not JSON of the expected type; was it published by another release?";
        serde_json::from_slice(&self.value).map_err(|error| self.unreadable(reason).with_source(error))
    }

    pub(super) fn id(&self) -> &Id {
        &self.id
    }

    fn unreadable(&self, reason: impl fmt::Display) -> Error {
        Error::new(ErrorKind::Corrupt, "read entry")
            .on(format_args!("{:?} of node {:?}", self.key(), self.node()))
            .because(reason)
    }
}

/// The entries with one prefix, as this process knows them. Get one from
/// [`Registry::view`](super::Registry::view).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct View {
    pub(super) entries: Vec<Entry>,
    pub(super) is_current: bool,
}

impl View {
    /// The entries, sorted by key and then by node.
    #[must_use]
    pub fn entries(&self) -> &[Entry] {
        &self.entries
    }

    /// The entries, by value.
    #[must_use]
    pub fn into_entries(self) -> Vec<Entry> {
        self.entries
    }

    /// The number of entries.
    #[must_use]
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Whether it has no entry.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// Whether the view follows the store.
    ///
    /// During an outage it does not, and keeps its last entries. An outage also ends the sessions
    /// of healthy nodes. So afterwards the view keeps the entries of missing nodes for this node's
    /// ttl plus the expiry slack. It is not current while it keeps any, with whichever prefix.
    #[must_use]
    pub fn is_current(&self) -> bool {
        self.is_current
    }
}

/// The difference between two views, as a [`Watch`](super::Watch) reports it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Change {
    /// The entries that are new or have a new value, sorted by key and then by node.
    pub published: Vec<Entry>,
    /// The entries that are gone, with their last values, in the same order.
    pub withdrawn: Vec<Entry>,
    /// Whether the view [is current](View::is_current) after this change.
    pub is_current: bool,
}
