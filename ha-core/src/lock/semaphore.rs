//! A counting semaphore for the nodes of a platform.

use std::fmt;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use super::handle::{Handle, Held};
use super::permits;
use super::record::{self, Kind, Share};
use crate::error::{Error, ErrorKind};
use crate::names::Name;
use crate::note::Note;
use crate::session::{Grant, Shared};

/// Limits how many tasks do something at once, across all nodes of the namespace. First come, first
/// served.
///
/// Cheap to clone. Get one from [`Coordinator::semaphore`](crate::Coordinator::semaphore).
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("node-1").connect().await?;
/// // At most three executions at once. A large one counts twice.
/// let executions = node.semaphore("executions", 3)?;
/// let large = executions.acquire_many(2).await?;
/// let small = executions.acquire().await?;
/// assert!(executions.try_acquire().await?.is_none(), "there is no room");
///
/// drop(small);
/// let next = executions.acquire().await?;
/// # drop((large, next));
/// # Ok(())
/// # }
/// ```
///
/// # Guarantees
/// * No caller is admitted beyond the number of permits. A permit of a holder that died is free
///   again within its ttl.
/// * [`set_permits`](crate::steer::Steering::set_permits) changes that number while the semaphore
///   is in use. Unless it was set, all users of a name have to pass the same one. A node that passes
///   another fails, and the others continue.
/// * While it [is paused](crate::steer::Steering::pause_semaphore), new callers wait.
/// * Callers are served in the order in which they queued, and none overtakes another. A caller
///   that wants many permits is not starved by those that want few. Calls of one process are served
///   in their order.
/// * Every grant has its own token. The token is larger than those of earlier holders that would
///   have left no room for this grant. Holders that could hold at the same time are not fenced from
///   each other.
/// * An uncontended semaphore takes one round trip to acquire any number of permits, and one to
///   release.
///
/// # Not promised
/// The semaphore is not re-entrant: a task that holds permits and asks for more can deadlock. Ask
/// for all permits in one call.
#[derive(Clone)]
pub struct Semaphore {
    handle: Handle,
    permits: u32,
}

impl Semaphore {
    /// The maximum number of permits of a semaphore: 1,000,000.
    pub const MAX_PERMITS: u32 = record::MAX_PERMITS;

    pub(crate) fn new(shared: &Arc<Shared>, name: Name, permits: u32) -> Result<Self, Error> {
        permits::check("use semaphore", &name, permits)?;
        Ok(Self { handle: Handle::new(shared, name, Kind::Semaphore { permits }), permits })
    }

    /// Stores `text` with each grant of this handle. Operators can [inspect](crate::inspect) it.
    ///
    /// # Errors
    /// `TooLarge` if `text` has more than 1,024 bytes.
    pub fn note(mut self, text: &str) -> Result<Self, Error> {
        self.handle.note = Note::parse(text)?;
        Ok(self)
    }

    /// The name of the semaphore.
    #[must_use]
    pub fn name(&self) -> &str {
        self.handle.name()
    }

    /// The number of permits that this handle was made with. [`inspect`](crate::inspect) shows the
    /// number in force, which differs if one [was set](crate::steer::Steering::set_permits).
    #[must_use]
    pub fn permits(&self) -> u32 {
        self.permits
    }

    /// Waits for one permit without a time limit. The wait continues through outages of the backend
    /// and losses of the session.
    ///
    /// # Errors
    /// `TypeMismatch` if the name is in use as another kind of lock, or with another number of permits
    /// while none is set. `Closed` after a shutdown. `Denied`, `TooLarge` or `Corrupt` from the backend.
    ///
    /// # Cancel safety
    /// Dropping the future takes this call out of the queue. No permit stays held, and no abandoned
    /// entry blocks other callers.
    pub async fn acquire(&self) -> Result<SemaphoreGuard, Error> {
        self.acquire_many(1).await
    }

    /// Waits for `weight` permits, all at once.
    ///
    /// # Errors
    /// `InvalidInput` if `weight` is 0 or exceeds the number of permits in force, also if that is
    /// lowered during the wait. Otherwise as [`acquire`](Self::acquire).
    ///
    /// # Cancel safety
    /// As [`acquire`](Self::acquire).
    pub async fn acquire_many(&self, weight: u32) -> Result<SemaphoreGuard, Error> {
        let share = self.share(weight)?;
        self.handle.acquire(share).await.map(SemaphoreGuard)
    }

    /// Waits for one permit, at most for `timeout`.
    ///
    /// # Errors
    /// `Timeout` if the timeout elapses. The call then holds nothing and leaves nothing in the
    /// queue. Otherwise as [`acquire`](Self::acquire).
    ///
    /// # Cancel safety
    /// As [`acquire`](Self::acquire).
    pub async fn acquire_timeout(&self, timeout: Duration) -> Result<SemaphoreGuard, Error> {
        self.acquire_many_timeout(1, timeout).await
    }

    /// Waits for `weight` permits, all at once, at most for `timeout`.
    ///
    /// # Errors
    /// `Timeout` if the timeout elapses. The call then holds nothing and leaves nothing in the
    /// queue. Otherwise as [`acquire_many`](Self::acquire_many).
    ///
    /// # Cancel safety
    /// As [`acquire`](Self::acquire).
    pub async fn acquire_many_timeout(
        &self,
        weight: u32,
        timeout: Duration,
    ) -> Result<SemaphoreGuard, Error> {
        let share = self.share(weight)?;
        self.handle.acquire_timeout(share, timeout).await.map(SemaphoreGuard)
    }

    /// Takes one permit if one is free and no caller waits. Otherwise returns `None` at once.
    ///
    /// It can be polled, as [`Mutex::try_acquire`](super::Mutex::try_acquire) describes. If this
    /// process is still releasing permits, the call waits for that release.
    ///
    /// # Errors
    /// `Unavailable` while the backend cannot be reached, `Recovering` while it holds back grants.
    /// Otherwise as [`acquire`](Self::acquire).
    ///
    /// # Cancel safety
    /// As [`acquire`](Self::acquire).
    pub async fn try_acquire(&self) -> Result<Option<SemaphoreGuard>, Error> {
        self.try_acquire_many(1).await
    }

    /// Takes `weight` permits if that many are free and no caller waits. Otherwise returns `None`
    /// at once.
    ///
    /// # Errors
    /// `InvalidInput` if `weight` is 0 or exceeds the number of permits. Otherwise as
    /// [`try_acquire`](Self::try_acquire).
    ///
    /// # Cancel safety
    /// As [`acquire`](Self::acquire).
    pub async fn try_acquire_many(&self, weight: u32) -> Result<Option<SemaphoreGuard>, Error> {
        let share = self.share(weight)?;
        Ok(self.handle.try_acquire(share).await?.map(SemaphoreGuard))
    }

    fn share(&self, weight: u32) -> Result<Share, Error> {
        // Only the store knows whether a number was set that allows more than that of this handle.
        if (1..=Self::MAX_PERMITS).contains(&weight) {
            return Ok(Share::Permits(weight));
        }
        let reason = format!("it has {} permits; ask for 1 to {}, not {weight}", self.permits, self.permits);
        Err(Error::new(ErrorKind::InvalidInput, "acquire semaphore")
            .on(format_args!("{:?}", self.name()))
            .because(reason))
    }
}

impl fmt::Debug for Semaphore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Semaphore")
            .field("name", &self.name())
            .field("permits", &self.permits)
            .finish_non_exhaustive()
    }
}

/// Held permits of a semaphore. The guard derefs to [`Grant`].
///
/// Any task can own and release the guard. Dropping it releases the permits in the background, so
/// the release may still be under way when the next line runs.
#[must_use = "dropping the guard gives the permits back"]
pub struct SemaphoreGuard(Held);

impl SemaphoreGuard {
    /// The number of permits that this guard holds.
    #[must_use]
    pub fn weight(&self) -> u32 {
        self.0.weight()
    }

    /// Returns a clone of the grant, for a spawned task.
    #[must_use]
    pub fn grant(&self) -> Grant {
        self.0.grant().clone()
    }

    /// Releases the permits, and returns once other callers can acquire them. Stop the protected
    /// work first.
    ///
    /// The release survives a broken connection. The coordinator retries it until it succeeds or
    /// the session ends, which frees the permits too.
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

impl Deref for SemaphoreGuard {
    type Target = Grant;

    fn deref(&self) -> &Grant {
        self.0.grant()
    }
}

impl fmt::Debug for SemaphoreGuard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("SemaphoreGuard").field(self.0.grant()).field(&self.weight()).finish()
    }
}
