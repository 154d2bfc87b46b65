//! What a backend can add to make a [move](crate::moving) to or from its store safer.

use std::fmt;
use std::sync::Arc;

use async_trait::async_trait;

use crate::error::Error;
use crate::names::Collection;
use crate::spi::{CollectionNames, CollectionPage, Listing, Page, SessionId, Stamp};

/// A session with a ttl, as another session sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct OpenSession {
    /// Its id.
    pub id: SessionId,
    /// The name of its node. It is empty if the store does not show it.
    pub node: String,
}

impl OpenSession {
    /// A session, as a backend reports it.
    #[must_use]
    pub fn new(id: SessionId, node: impl Into<String>) -> Self {
        Self { id, node: node.into() }
    }
}

/// The parts of a namespace that its entries do not show: its sessions, and its *producers*.
///
/// A producer writes without a session, as `ha.add` does on PostgreSQL. A store without producers
/// implements only [`sessions`](Self::sessions), and [`snapshot`](Self::snapshot) if it can.
#[async_trait]
pub trait MoveHooks: Send + Sync + fmt::Debug + 'static {
    /// Lists the sessions of the namespace that have a ttl.
    ///
    /// # Guarantees
    /// * It includes each session that has not ended, and was opened before the newest state that
    ///   the caller's session has seen. That holds for the sessions of earlier releases too.
    /// * A session that has ended, or is in another namespace, is listed only for a short time.
    ///
    /// # Errors
    /// As [`Session::list`](super::Session::list).
    ///
    /// # Cancel safety
    /// The call only reads, so dropping it has no effect.
    async fn sessions(&self) -> Result<Vec<OpenSession>, Error>;

    /// Checks that this session may refuse and admit producers.
    ///
    /// # Guarantees
    /// It changes nothing.
    ///
    /// # Errors
    /// `Denied`, or those of [`Session::list`](super::Session::list).
    ///
    /// # Cancel safety
    /// The call only reads, so dropping it has no effect.
    async fn check_rights(&self) -> Result<(), Error> {
        Ok(())
    }

    /// Does all that refusing and admitting producers could otherwise wait for. A move calls it before
    /// it closes a namespace.
    ///
    /// # Guarantees
    /// It changes nothing that a producer or a node notices. After `Ok`, those two calls wait only for
    /// the producers of this namespace.
    ///
    /// # Errors
    /// `Unavailable` with what it waits for; try again. `Denied`.
    ///
    /// # Cancel safety
    /// The next call continues.
    async fn prepare(&self) -> Result<(), Error> {
        Ok(())
    }

    /// Refuses all producers from now on, if the entry of `record` is unchanged.
    ///
    /// # Guarantees
    /// * The check of `record` and the change are atomic. So a late call cannot undo a newer one.
    /// * After `Ok` with an unchanged `record`, each write of a producer is committed or will fail.
    ///
    /// # Errors
    /// `Unavailable` while the transaction of a producer is open; try again. `Denied`.
    ///
    /// # Cancel safety
    /// Producers may or may not be refused.
    async fn refuse_producers(&self, record: &Stamp) -> Result<(), Error> {
        let _ = record;
        Ok(())
    }

    /// Undoes [`refuse_producers`](Self::refuse_producers), if the entry of `record` is unchanged.
    ///
    /// # Guarantees
    /// The check of `record` and the change are atomic.
    ///
    /// # Errors
    /// `Unavailable` or `Denied`.
    ///
    /// # Cancel safety
    /// Producers may or may not be admitted.
    async fn admit_producers(&self, record: &Stamp) -> Result<(), Error> {
        let _ = record;
        Ok(())
    }

    /// Turns what producers have committed into entries.
    ///
    /// # Guarantees
    /// After `Ok`, the entries show all that producers had committed before the call.
    ///
    /// # Errors
    /// As [`Session::list`](super::Session::list).
    ///
    /// # Cancel safety
    /// Nothing is lost, and the next call continues.
    async fn flush(&self) -> Result<(), Error> {
        Ok(())
    }

    /// Describes the data of the namespace that no entry can show, and that a move would therefore lose.
    ///
    /// # Guarantees
    /// Each sentence says what to do. It leaves out what a running node is about to remove.
    ///
    /// # Errors
    /// As [`Session::list`](super::Session::list).
    ///
    /// # Cancel safety
    /// The call only reads, so dropping it has no effect.
    async fn obstacles(&self) -> Result<Vec<String>, Error> {
        Ok(Vec::new())
    }

    /// Returns the present state of the namespace, for a backup. It is `None` if the store cannot keep
    /// one. The backup then reads the changing entries, and [guarantees less](crate::moving::Mover::export).
    ///
    /// # Guarantees
    /// The state is as fresh as the answer of [`Session::list`](super::Session::list). Keeping it holds
    /// up no commit.
    ///
    /// # Errors
    /// As [`Session::list`](super::Session::list).
    ///
    /// # Cancel safety
    /// The call changes no entry, so dropping it has no effect.
    async fn snapshot(&self) -> Result<Option<Arc<dyn StoreSnapshot>>, Error> {
        Ok(None)
    }

    /// Follows the entries that are created in `collection` from now on. A store without snapshots
    /// implements it if [`Page::newest`] is too slow for a large and busy collection.
    ///
    /// # Guarantees
    /// It misses no entry that is created after it has returned.
    ///
    /// # Errors
    /// As [`Session::list`](super::Session::list).
    ///
    /// # Cancel safety
    /// The call only reads, so dropping it has no effect.
    async fn creations(&self, collection: &Collection) -> Result<Option<Arc<dyn Creations>>, Error> {
        let _ = collection;
        Ok(None)
    }
}

/// The entries of a namespace at one revision. The store keeps that state until this is dropped.
#[async_trait]
pub trait StoreSnapshot: Send + Sync + fmt::Debug + 'static {
    /// Reads a page by name, or one entry.
    ///
    /// # Guarantees
    /// All listings show the same state, and have its revision.
    ///
    /// # Errors
    /// As [`Session::list`](super::Session::list). `SessionLost` once the store has given up the state.
    ///
    /// # Cancel safety
    /// The call only reads, so dropping it has no effect.
    async fn list(&self, collection: &Collection, page: Page) -> Result<Listing, Error>;

    /// Lists collections, as [`Session::collections`](super::Session::collections) does.
    ///
    /// # Guarantees
    /// It shows the same state as [`list`](Self::list).
    ///
    /// # Errors
    /// As [`list`](Self::list).
    ///
    /// # Cancel safety
    /// The call only reads, so dropping it has no effect.
    async fn collections(&self, page: CollectionPage) -> Result<CollectionNames, Error>;
}

/// The new entries of one collection.
#[async_trait]
pub trait Creations: Send + Sync + fmt::Debug + 'static {
    /// Reads at most `limit` of the new entries that no call has returned yet, in any order.
    ///
    /// # Guarantees
    /// If the listing has no more, the calls so far have returned each new entry that exists at its
    /// revision. No answer of the session so far has shown a later state than that.
    ///
    /// # Errors
    /// As [`Session::list`](super::Session::list). `SessionLost` if it may have missed an entry.
    ///
    /// # Cancel safety
    /// If the future is dropped, later calls may miss entries.
    async fn next(&self, limit: usize) -> Result<Listing, Error>;
}
