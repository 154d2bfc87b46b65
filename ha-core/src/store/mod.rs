//! A small key-value store for the service's own data, with writes that a lock or leadership can
//! fence.
//!
//! Use it for the few values that have to agree with the current leader or holder: a cursor, a
//! configuration, the name of the latest snapshot. It shares the store, the session and the
//! transactions with the recipes. It is not a database.
//!
//! ```
//! # use ha_core as ha;
//! use std::sync::Arc;
//! use ha::{Coordinator, memory::MemoryBackend, store::{Txn, Written}};
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), Box<dyn std::error::Error>> {
//! let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("node-1").connect().await?;
//! let cursors = node.store().collection("cursors")?;
//!
//! let stamp = cursors.create("timers", "0").await?.done().ok_or("it exists already")?;
//! assert!(cursors.update(&stamp, "17").await?.is_done());
//! assert_eq!(cursors.update(&stamp, "3").await?, Written::Conflict, "the stamp is outdated");
//!
//! // Written only if this node still leads.
//! let leadership = node.election("timers")?.campaign().await?;
//! let entry = cursors.get("timers").await?.ok_or("it is missing")?;
//! let txn = leadership.fence(Txn::new().update(entry.stamp().clone(), "18"));
//! assert!(node.store().commit(txn).await?.is_committed());
//! # Ok(())
//! # }
//! ```
//!
//! # Writing
//!
//! Every write has a condition. A creation needs the entry to be absent. An update needs the
//! [`Stamp`] of the state that it replaces. A deletion needs a stamp of the incarnation that it
//! deletes. If the condition fails, the result is a conflict, which changes nothing.
//!
//! [`Entries::put`] finds the condition itself, and overwrites any value.
//!
//! [`Store::commit`] applies several writes and preconditions atomically. Entries stay until they
//! are deleted: they outlive the session, the process and the lock that guarded them.
//!
//! # What a failed write has done
//!
//! | error | effect | what to do |
//! |---|---|---|
//! | `Unavailable`, `Recovering` | none, not even later | try again |
//! | `SessionLost` with [`Effect::NotApplied`](crate::Effect::NotApplied) | none | try again, in the next session |
//! | `SessionLost` with [`Effect::Unknown`](crate::Effect::Unknown) | applied once or never; the store has decided by now | read the entry again, and compare its stamp |
//! | any other | none | do not retry: it would fail again |
//!
//! `Unknown` is rare: the reply was lost, *and* the session ended before the backend could check. A
//! write by stamp can always be checked afterwards, because a stamp never matches twice. If other
//! processes may delete a created entry, put a unique marker into its value.
//!
//! # What is not here
//!
//! The store has no entries that vanish with the session. A [`registry`](crate::registry) has those,
//! and restores them. To learn of writes by other processes, use a [`Watch`] instead of polling.

// `Store` checks each transaction, and the session's `Client` commits it. `entries` and `documents`
// build transactions for one collection. `watch` is the only machine here: it opens a watch in each
// session, and `buffer` joins those into one stream. `follow` reads that stream for one document.

mod buffer;
mod documents;
mod entries;
mod follow;
mod watch;

use std::fmt;
use std::sync::Arc;

pub use documents::{Document, Documents};
pub use entries::{Entries, Written};
pub use follow::Follow;
pub use watch::Watch;

pub use crate::names::{Collection, Key};
#[doc(no_inline)]
pub use crate::spi::Txn;
pub use crate::spi::{Change, Entry, Listing, Outcome, Page, Stamp, WatchEvent};

use crate::error::{Error, ErrorKind};
use crate::names::Name;
use crate::session::{Client, Shared, admit_data};
use crate::spi::Operation;
use crate::stored::{Age, Declaration, Kind, Rule, collections};

/// How often `modify` and `put` try. Each conflict means that another process has succeeded, so only heavy
/// contention gets this far.
const ROUNDS: usize = 100;

collections! {
    pub(crate) STORED:
    VALUES = Declaration::sole(FIRST_SEGMENT, Rule::PORTABLE.by_age(Age::Rough));
}

/// The first segment of all collections of services. No recipe uses it.
pub(crate) const FIRST_SEGMENT: &str = Kind::Collection.segment();

/// Keeps small data of the service, such as a cursor or a setting. A write can require that a lock
/// or leadership is still held.
///
/// Cheap to clone. Get one from [`Coordinator::store`](crate::Coordinator::store). It does not keep
/// the coordinator alive: dropping the last clone of the coordinator ends the session.
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let backend = Arc::new(MemoryBackend::new());
/// # let node = Coordinator::builder(backend).node("node-1").connect().await?;
/// use ha::store::Txn;
///
/// let cursors = node.store().collection("cursors")?;
/// cursors.create("timers", "17").await?;
///
/// // Applied only if this node still leads at the instant of the write.
/// let leadership = node.election("timers")?.campaign().await?;
/// if let Some(entry) = cursors.get("timers").await? {
///     let next = leadership.fence(Txn::new().update(entry.stamp().clone(), "18"));
///     assert!(node.store().commit(next).await?.is_committed());
/// }
/// # Ok(())
/// # }
/// ```
///
/// # Guarantees
/// * The collections are separate from those of recipes and of other namespaces.
/// * A write is applied atomically, at most once, and the result shows which. See
///   [what a failed write has done](self#what-a-failed-write-has-done).
/// * A write with a [`fence`](crate::Grant::fence) is refused once another process may hold the
///   same thing.
///
/// # Not promised
/// The store is neither fast nor large. An entry has at most 64 KiB on every backend, and a write
/// costs a round trip to all replicas.
#[derive(Clone)]
pub struct Store {
    client: Arc<Client>,
    is_lasting: bool,
}

impl Store {
    pub(crate) fn new(shared: &Arc<Shared>) -> Self {
        Self { client: Client::of(shared), is_lasting: true }
    }

    /// The same store, for data that its writer restores after a loss, such as a cache.
    ///
    /// Its writes wait for neither a disk nor a replica, and a store that would lose them in a crash takes
    /// them.
    #[must_use]
    pub fn restorable(self) -> Self {
        Self { is_lasting: false, ..self }
    }

    /// The collection of this name. It need not exist: one that was never written is empty.
    ///
    /// # Errors
    /// `InvalidInput` for an invalid name.
    pub fn collection(&self, name: &str) -> Result<Entries, Error> {
        Ok(Entries::new(self.clone(), Name::parse_user("collection", name)?))
    }

    /// The collection of this name, with values of type `T` as JSON.
    ///
    /// # Errors
    /// As [`collection`](Self::collection).
    pub fn documents<T>(&self, name: &str) -> Result<Documents<T>, Error> {
        Ok(Documents::new(self.collection(name)?))
    }

    /// Commits a transaction on the service's collections. The store applies it atomically if all
    /// its preconditions hold, and otherwise applies nothing.
    ///
    /// Preconditions may name any key. [`fence`](crate::Grant::fence) adds a precondition on the
    /// entry behind a grant. A transaction without operations only checks its preconditions.
    ///
    /// # Guarantees
    /// The transaction is applied at most once, even if requests or responses are lost. A conflict
    /// names at least one key whose precondition did not hold.
    ///
    /// # Errors
    /// * `Unavailable` while the backend cannot be reached or there is no session.
    /// * `Recovering` for a [granting](Txn::granting) transaction while the store holds back
    ///   grants.
    /// * `SessionLost`. Only this error can have the effect [`Unknown`](crate::Effect::Unknown).
    /// * `InvalidInput` for a collection of a recipe.
    /// * `Unsupported` for an entry that would vanish with the session, on an observer, and on a store that
    ///   would lose the value in a crash.
    /// * `TooLarge` beyond the capabilities of the backend.
    /// * `Denied` from the backend.
    /// * `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Nothing is sent before the first poll. If the future is dropped after that, the commit
    /// continues. It is soon applied as a whole or not at all, and its writes stay. A shutdown
    /// waits for it.
    ///
    /// # Not promised
    /// The call may not return while the node is cut off. It waits until the backend knows the
    /// outcome of the commit, so put a timeout around it.
    pub async fn commit(&self, txn: Txn) -> Result<Outcome, Error> {
        check(&txn)?;
        if !self.is_lasting {
            return self.client.commit(txn).await;
        }
        if let Some(write) = txn.operations().iter().find(|it| !matches!(it, Operation::Delete { .. })) {
            admit_data(self.client.shared(), "store the value", write.key().name().as_str()).await?;
        }
        self.client.commit(txn.lasting()).await
    }

    fn client(&self) -> &Arc<Client> {
        &self.client
    }
}

impl fmt::Debug for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Store")
    }
}

/// Refuses a transaction that writes or reads the entries of a recipe, or creates a session-owned
/// entry.
fn check(txn: &Txn) -> Result<(), Error> {
    for operation in txn.operations() {
        check_collection(operation.key().collection(), operation.key())?;
        if matches!(operation, Operation::Create { owned: true, .. }) {
            return Err(Error::new(ErrorKind::Unsupported, "commit").on(operation.key()).because(
                "entries of the store outlive the session; use `create`, \
                 or `Coordinator::registry` for data that should vanish with this node",
            ));
        }
    }
    txn.reads().iter().try_for_each(|read| check_collection(&read.collection, &read.collection))
}

fn check_collection(collection: &Collection, subject: impl fmt::Display) -> Result<(), Error> {
    match collection.segments() {
        [first, _] if first.as_str() == FIRST_SEGMENT => Ok(()),
        _ => Err(Error::new(ErrorKind::InvalidInput, "commit")
            .on(subject)
            .because("it is not a collection of `store().collection(..)`; only guards may name other keys")),
    }
}
