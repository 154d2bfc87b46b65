//! A read-write lock for the nodes of a platform.

use std::fmt;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use super::handle::{Handle, Held};
use super::record::{Kind, Share};
use crate::error::Error;
use crate::names::Name;
use crate::note::Note;
use crate::session::{Grant, Shared};

/// A lock that allows many readers or one writer at a time, across all nodes. First come, first
/// served.
///
/// Cheap to clone. Get one from [`Coordinator::rw_lock`](crate::Coordinator::rw_lock).
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("node-1").connect().await?;
/// let config = node.rw_lock("config")?;
/// let writing = config.write().await?;
/// assert!(config.try_read().await?.is_none(), "it is being changed");
///
/// // Check what was written, while no other node can write.
/// let reading = writing.downgrade().await?;
/// let beside = config.read().await?;
/// # drop((reading, beside));
/// # Ok(())
/// # }
/// ```
///
/// # Guarantees
/// * While a writer is valid, no other reader or writer is. Its token is larger than those of all
///   readers and writers before it.
/// * Readers and writers are served in the order in which they queued. A reader that comes after a
///   waiting writer waits behind it, so readers do not starve writers, nor writers readers. Calls
///   of one process are served in their order.
/// * A reader's token is larger than those of all writers before it. Readers that hold at the same
///   time have different tokens in no particular order, so they are not fenced from each other.
/// * An uncontended lock takes one round trip to acquire, and one to release.
///
/// # Not promised
/// The lock is not re-entrant, and a reader cannot become a writer. A task that tries either
/// deadlocks, so release the lock and acquire it again. A writer can become a reader with
/// [`WriteGuard::downgrade`]. The holder does not notice if an operator deletes its queue entry,
/// but its [`fence`](Grant::fence) rejects writes from then on.
#[derive(Clone)]
pub struct RwLock(Handle);

impl RwLock {
    pub(crate) fn new(shared: &Arc<Shared>, name: Name) -> Self {
        Self(Handle::new(shared, name, Kind::RwLock))
    }

    /// Stores `text` with each grant of this handle. Operators can [inspect](crate::inspect) it.
    ///
    /// # Errors
    /// `TooLarge` if `text` has more than 1,024 bytes.
    pub fn note(mut self, text: &str) -> Result<Self, Error> {
        self.0.note = Note::parse(text)?;
        Ok(self)
    }

    /// The name of the lock.
    #[must_use]
    pub fn name(&self) -> &str {
        self.0.name()
    }

    /// Waits for the read lock without a time limit. The wait continues through outages of the
    /// backend and losses of the session.
    ///
    /// # Errors
    /// `TypeMismatch` if the name is used as another kind of lock. `Closed` after a shutdown.
    /// `Denied`, `TooLarge` or `Corrupt` from the backend.
    ///
    /// # Cancel safety
    /// Dropping the future takes this call out of the queue. No lock stays held, and no abandoned
    /// entry blocks other callers.
    pub async fn read(&self) -> Result<ReadGuard, Error> {
        self.0.acquire(Share::Read).await.map(ReadGuard)
    }

    /// Waits for the read lock, at most for `timeout`.
    ///
    /// # Errors
    /// `Timeout` if the timeout elapses. The call then holds nothing and leaves nothing in the
    /// queue. Otherwise as [`read`](Self::read).
    ///
    /// # Cancel safety
    /// As [`read`](Self::read).
    pub async fn read_timeout(&self, timeout: Duration) -> Result<ReadGuard, Error> {
        self.0.acquire_timeout(Share::Read, timeout).await.map(ReadGuard)
    }

    /// Takes the read lock if no writer holds the lock or waits for it. Otherwise returns `None` at
    /// once.
    ///
    /// If this process is still releasing the lock, the call waits for that release.
    ///
    /// # Errors
    /// `Unavailable` while the backend cannot be reached, `Recovering` while it holds back grants.
    /// Otherwise as [`read`](Self::read).
    ///
    /// # Cancel safety
    /// As [`read`](Self::read).
    pub async fn try_read(&self) -> Result<Option<ReadGuard>, Error> {
        Ok(self.0.try_acquire(Share::Read).await?.map(ReadGuard))
    }

    /// Waits for the write lock without a time limit.
    ///
    /// # Errors
    /// As [`read`](Self::read).
    ///
    /// # Cancel safety
    /// As [`read`](Self::read).
    pub async fn write(&self) -> Result<WriteGuard, Error> {
        self.0.acquire(Share::Whole).await.map(WriteGuard)
    }

    /// Waits for the write lock, at most for `timeout`.
    ///
    /// # Errors
    /// `Timeout` if the timeout elapses. The call then holds nothing and leaves nothing in the
    /// queue. Otherwise as [`read`](Self::read).
    ///
    /// # Cancel safety
    /// As [`read`](Self::read).
    pub async fn write_timeout(&self, timeout: Duration) -> Result<WriteGuard, Error> {
        self.0.acquire_timeout(Share::Whole, timeout).await.map(WriteGuard)
    }

    /// Takes the write lock if the lock is free and has no waiters. Otherwise returns `None` at
    /// once.
    ///
    /// A failed attempt is briefly in the queue, so two simultaneous attempts can both fail.
    ///
    /// # Errors
    /// As [`try_read`](Self::try_read).
    ///
    /// # Cancel safety
    /// As [`read`](Self::read).
    pub async fn try_write(&self) -> Result<Option<WriteGuard>, Error> {
        Ok(self.0.try_acquire(Share::Whole).await?.map(WriteGuard))
    }
}

impl fmt::Debug for RwLock {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RwLock").field("name", &self.name()).finish_non_exhaustive()
    }
}

/// A held read lock. It derefs to [`Grant`].
///
/// Any task can own and release the guard. Dropping it releases the lock in the background, so the
/// release may still be under way when the next line runs.
#[must_use = "dropping the guard releases the lock"]
pub struct ReadGuard(Held);

impl ReadGuard {
    /// Returns a clone of the grant, for a spawned task.
    #[must_use]
    pub fn grant(&self) -> Grant {
        self.0.grant().clone()
    }

    /// Releases the lock, and returns once other callers can acquire it. Stop the protected work
    /// first.
    ///
    /// The release survives a broken connection. The coordinator retries it until it succeeds or
    /// the session ends, which frees the lock too.
    ///
    /// # Errors
    /// Currently never fails.
    ///
    /// # Cancel safety
    /// If the future is dropped, the release continues in the background.
    pub async fn release(self) -> Result<(), Error> {
        self.0.release().await;
        Ok(())
    }
}

impl Deref for ReadGuard {
    type Target = Grant;

    fn deref(&self) -> &Grant {
        self.0.grant()
    }
}

impl fmt::Debug for ReadGuard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ReadGuard").field(self.0.grant()).finish()
    }
}

/// A held write lock. It derefs to [`Grant`], whose [`fence`](Grant::fence) lets a write through
/// only while the lock is held for writing.
///
/// Any task can own and release the guard. Dropping it releases the lock in the background, so the
/// release may still be under way when the next line runs.
#[must_use = "dropping the guard releases the lock"]
pub struct WriteGuard(Held);

impl WriteGuard {
    /// Returns a clone of the grant, for a spawned task.
    #[must_use]
    pub fn grant(&self) -> Grant {
        self.0.grant().clone()
    }

    /// Turns the write lock into a read lock, with no other writer in between. End the writing work
    /// first.
    ///
    /// The writer's grant ends with the reason [`Downgraded`](crate::LossReason::Downgraded) before
    /// anything is sent. Its [`fence`](Grant::fence) rejects writes from the instant at which other
    /// callers can read. The request survives a broken connection: the coordinator retries it until
    /// it succeeds or the session ends.
    ///
    /// # Guarantees
    /// There is no other writer between the two grants. Readers that were waiting right behind can
    /// read once this returns. Those behind a waiting writer still wait for it.
    ///
    /// # Not promised
    /// The token does not grow, because a new one could exceed the token of a writer that already
    /// waits. So a resource that knows only tokens cannot distinguish a late write of the writer
    /// from a write that the reader should not make.
    ///
    /// # Errors
    /// `SessionLost` if the lock was lost meanwhile. `Denied` or `TooLarge` from the backend.
    /// `Closed` after a shutdown. After any error the caller holds nothing.
    ///
    /// # Cancel safety
    /// Dropping the future releases the lock in the background.
    pub async fn downgrade(self) -> Result<ReadGuard, Error> {
        self.0.downgrade().await.map(ReadGuard)
    }

    /// Releases the lock, and returns once other callers can acquire it. Stop the protected work
    /// first.
    ///
    /// The release survives a broken connection. The coordinator retries it until it succeeds or
    /// the session ends, which frees the lock too.
    ///
    /// # Errors
    /// Currently never fails.
    ///
    /// # Cancel safety
    /// If the future is dropped, the release continues in the background.
    pub async fn release(self) -> Result<(), Error> {
        self.0.release().await;
        Ok(())
    }
}

impl Deref for WriteGuard {
    type Target = Grant;

    fn deref(&self) -> &Grant {
        self.0.grant()
    }
}

impl fmt::Debug for WriteGuard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("WriteGuard").field(self.0.grant()).finish()
    }
}
