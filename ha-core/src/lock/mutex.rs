//! A mutex for the nodes of a platform.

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

/// Lets one holder at a time into a critical section, among all nodes of the namespace. First come,
/// first served.
///
/// Cheap to clone. Get one from [`Coordinator::mutex`](crate::Coordinator::mutex).
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("node-1").connect().await?;
/// use std::time::Duration;
///
/// let deploy = node.mutex("deploy")?;
/// let guard = deploy.acquire_timeout(Duration::from_secs(5)).await?;
/// assert!(deploy.try_acquire().await?.is_none(), "it is held");
///
/// // This waits for the release. Dropping the guard would release the lock in the background.
/// guard.release().await?;
/// # Ok(())
/// # }
/// ```
///
/// # Guarantees
/// * At most one holder is valid at any instant, each with a larger token than all before it.
/// * Waiters are served in the order in which their processes queued. All waiters of one process
///   share one queue entry, and one more while the process holds the lock. They take turns in the
///   order of their calls. The process keeps its place when one of them gives up.
/// * A process that wants a contended lock again within 30 ms of its release may have queued
///   together with that release. So workers that take turns keep their order.
/// * An uncontended lock takes one round trip to acquire, and one to release.
///
/// # Not promised
/// The mutex is not re-entrant: a task that acquires a mutex that it already holds deadlocks. The
/// holder does not notice if an operator deletes its queue entry, but its [`fence`](Grant::fence)
/// rejects writes from then on.
#[derive(Clone)]
pub struct Mutex(Handle);

impl Mutex {
    pub(crate) fn new(shared: &Arc<Shared>, name: Name) -> Self {
        Self(Handle::new(shared, name, Kind::Mutex))
    }

    /// Stores `text` with each grant of this handle. Operators can [inspect](crate::inspect) it.
    ///
    /// # Errors
    /// `TooLarge` if `text` has more than 1,024 bytes.
    pub fn note(mut self, text: &str) -> Result<Self, Error> {
        self.0.note = Note::parse(text)?;
        Ok(self)
    }

    /// The name of the mutex.
    #[must_use]
    pub fn name(&self) -> &str {
        self.0.name()
    }

    /// Waits for the lock without a time limit. The wait continues through outages of the backend
    /// and losses of the session.
    ///
    /// # Errors
    /// `TypeMismatch` if the name is used as another kind of lock. `Closed` after a shutdown.
    /// `Denied`, `TooLarge` or `Corrupt` from the backend.
    ///
    /// # Cancel safety
    /// Dropping the future takes this call out of the queue. No lock stays held, and no abandoned
    /// entry blocks other callers.
    pub async fn acquire(&self) -> Result<MutexGuard, Error> {
        self.0.acquire(Share::Whole).await.map(MutexGuard)
    }

    /// Waits for the lock, at most for `timeout`.
    ///
    /// # Errors
    /// `Timeout` if the timeout elapses. Its message names the cause: a holder, a hold of the store,
    /// or a store that does not answer. The call then holds nothing and leaves nothing in the queue.
    /// Otherwise as [`acquire`](Self::acquire).
    ///
    /// # Cancel safety
    /// As [`acquire`](Self::acquire).
    pub async fn acquire_timeout(&self, timeout: Duration) -> Result<MutexGuard, Error> {
        self.0.acquire_timeout(Share::Whole, timeout).await.map(MutexGuard)
    }

    /// Takes the lock if it is free and has no waiters. Otherwise returns `None` at once.
    ///
    /// A failed attempt is briefly in the queue, where it can fail that of another node. So after a
    /// failure, the next attempts of this process read the queue first. Nodes can therefore poll: once
    /// the lock is free, one of them gets it within a few round trips.
    ///
    /// If this process is still releasing the lock, the call waits for that release. In an outage it
    /// waits until the backend gives up on the request. Use a timeout to bound that.
    ///
    /// # Errors
    /// `Unavailable` while the backend cannot be reached, `Recovering` while it holds back grants.
    /// Otherwise as [`acquire`](Self::acquire).
    ///
    /// # Cancel safety
    /// As [`acquire`](Self::acquire).
    pub async fn try_acquire(&self) -> Result<Option<MutexGuard>, Error> {
        Ok(self.0.try_acquire(Share::Whole).await?.map(MutexGuard))
    }
}

impl fmt::Debug for Mutex {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Mutex").field("name", &self.name()).finish_non_exhaustive()
    }
}

/// A held mutex. It derefs to [`Grant`]: watch [`lost`](Grant::lost), and pass the
/// [`token`](Grant::token) to the resources that the mutex protects.
///
/// Any task can own and release the guard. Dropping it releases the lock in the background, so the
/// release may still be under way when the next line runs.
#[must_use = "dropping the guard releases the mutex"]
pub struct MutexGuard(pub(super) Held);

impl MutexGuard {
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

impl Deref for MutexGuard {
    type Target = Grant;

    fn deref(&self) -> &Grant {
        self.0.grant()
    }
}

impl fmt::Debug for MutexGuard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("MutexGuard").field(self.0.grant()).finish()
    }
}
