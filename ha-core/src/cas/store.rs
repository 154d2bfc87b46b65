//! What an adapter implements.

use std::collections::BTreeMap;
use std::fmt;
use std::pin::Pin;
use std::sync::Arc;

use async_trait::async_trait;
use bytes::Bytes;
use futures_core::Stream;

use crate::error::Error;
use crate::spi::{SessionId, SessionRequest};

/// A store of objects, which a [`CasBackend`](super::CasBackend) runs on.
#[async_trait]
pub trait CasStore: Send + Sync + fmt::Debug + 'static {
    /// Returns the objects of the request's namespace, for one session. Build the client here,
    /// because this call runs on the runtime of the session.
    ///
    /// A namespace is any text of up to 200 bytes. Two namespaces must never share an object.
    ///
    /// # Errors
    /// `Unavailable` is retried. Every other error reaches the caller.
    async fn connect(&self, request: &SessionRequest) -> Result<Arc<dyn Objects>, Error>;
}

/// The objects of one namespace.
///
/// Each method sends one request. The backend adds timeouts and retries, may drop any call, and
/// makes several calls at once. A slow request must not delay the others, since one is a renewal.
///
/// # Errors
/// Return `Unavailable` whenever the store is unreachable, may have executed the request, or may
/// still do so. Every other kind, such as `Denied`, tells the backend that the store has refused it.
/// If the store asks for a pause, as with `Retry-After`, add `Error::with_until`. The session then
/// sends nothing until then, or for one timeout if that is shorter.
#[async_trait]
pub trait Objects: Send + Sync + fmt::Debug + 'static {
    /// Reads an object, or returns `None` if it does not exist.
    ///
    /// The read must be linearizable: it shows every write that had completed when it began. Never
    /// answer from a cache, or from a server that may be cut off from the others.
    async fn read(&self, id: &ObjectId) -> Result<Option<Object>, Error>;

    /// Like [`read`](Self::read), but returns only the version. Override it if that is cheaper.
    async fn version(&self, id: &ObjectId) -> Result<Option<Version>, Error> {
        Ok(self.read(id).await?.map(|object| object.version))
    }

    /// Replaces the content if the object has the version `expected`, in one atomic step. With
    /// `None` it creates the object if it does not exist.
    ///
    /// Returns the new version, or `None` if the condition was false. A swap with a version must never
    /// create the object, nor replace a later incarnation of it.
    async fn swap(
        &self,
        id: &ObjectId,
        expected: Option<&Version>,
        content: Bytes,
    ) -> Result<Option<Version>, Error>;

    /// Like [`swap`](Self::swap), for a state that exists. Override it to show `leaders` in the tools
    /// of the store. It maps the first hundred elections to the nodes that lead them in `content`.
    async fn swap_state(
        &self,
        expected: &Version,
        content: Bytes,
        leaders: &BTreeMap<String, String>,
    ) -> Result<Option<Version>, Error> {
        _ = leaders;
        self.swap(&ObjectId::State, Some(expected), content).await
    }

    /// Deletes the lease of `session`. It is no error if there is none.
    async fn delete_lease(&self, session: &SessionId) -> Result<(), Error>;

    /// Reads all leases of the namespace, as fresh as [`read`](Self::read).
    async fn leases(&self) -> Result<Vec<Object>, Error>;

    /// Reports the objects that exist, and then their changes. A store without watches polls here.
    ///
    /// Safety does not depend on this stream. It may be late, skip or repeat versions, fall silent or
    /// end. That only delays hand-overs, and the backend opens another one.
    async fn watch(&self, watched: Watched) -> Result<Updates, Error>;
}

/// Names an object within its namespace.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[expect(clippy::exhaustive_enums, reason = "an adapter has to store each of them")]
pub enum ObjectId {
    /// All entries and sessions. The content is binary, and may be empty.
    State,
    /// The proof of life of one session. The content is a short JSON text, and the id consists of
    /// lowercase hexadecimal digits.
    Lease(SessionId),
}

/// What [`Objects::watch`] reports on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::exhaustive_enums, reason = "an adapter has to watch each of them")]
pub enum Watched {
    /// The state.
    State,
    /// All leases.
    Leases,
}

/// One version of an object.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Object {
    /// Which object it is.
    pub id: ObjectId,
    /// Its version.
    pub version: Version,
    /// Its content.
    pub content: Bytes,
}

impl Object {
    /// An object, as an adapter has read it.
    #[must_use]
    pub fn new(id: ObjectId, version: Version, content: impl Into<Bytes>) -> Self {
        Self { id, version, content: content.into() }
    }
}

/// Identifies one write of an object. The backend only compares versions for equality.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Version {
    /// Stays the same from the creation of the object to its deletion, and is never used again.
    pub incarnation: String,
    /// Differs after each write of other content.
    pub change: String,
}

impl Version {
    /// A version, such as the uid and the resource version of an object in Kubernetes.
    #[must_use]
    pub fn new(incarnation: impl fmt::Display, change: impl fmt::Display) -> Self {
        Self { incarnation: incarnation.to_string(), change: change.to_string() }
    }
}

/// What a watch reports.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Update {
    /// The object had this version.
    Written(Object),
    /// The object was deleted.
    Deleted(ObjectId),
}

/// The stream of a watch. The backend drops it after the first error.
pub type Updates = Pin<Box<dyn Stream<Item = Result<Update, Error>> + Send>>;
