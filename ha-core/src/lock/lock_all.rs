//! Several mutexes, held together or not at all.

use std::collections::BTreeSet;
use std::fmt;
use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use super::handle::{GrantEnder, Handle, Held};
use super::record::{Kind, Share};
use crate::error::{Error, ErrorKind};
use crate::names::Name;
use crate::note::Note;
use crate::runtime::{BoxFuture, Instant};
use crate::session::{Grant, LossReason, Shared};
use crate::spi::Txn;

const ACQUIRE: &str = "lock all";

/// Several mutexes that are held together or not at all.
///
/// Get one from [`Coordinator::lock_all`](crate::Coordinator::lock_all). These are the same mutexes
/// that [`Coordinator::mutex`](crate::Coordinator::mutex) returns, so the holder of any one of them
/// blocks this call.
///
/// # Guarantees
/// * Every node takes the mutexes in the order of their names. So callers with overlapping names
///   never deadlock, however many there are.
/// * A call that fails, or whose future is dropped, releases the mutexes that it had. If one mutex
///   is lost, the others are lost with it.
/// * Without contention, acquiring takes one round trip for each name. Releasing takes one for all
///   names together.
///
/// # Not promised
/// A task can deadlock with others if it already holds any lock when it asks for several. Take all
/// that you need in one call. While a call waits for one name, it holds the earlier names and
/// blocks their other callers.
#[derive(Clone)]
pub struct LockAll {
    shared: Arc<Shared>,
    /// Ordered by name, without duplicates.
    handles: Vec<Handle>,
}

impl LockAll {
    /// The maximum number of names that one call can lock.
    pub const MAX_NAMES: usize = 64;

    pub(crate) fn new(shared: &Arc<Shared>, names: BTreeSet<Name>) -> Result<Self, Error> {
        if names.is_empty() || names.len() > Self::MAX_NAMES {
            let reason = format!("it takes 1 to {} different names, not {}", Self::MAX_NAMES, names.len());
            return Err(Error::new(ErrorKind::InvalidInput, ACQUIRE).because(reason));
        }
        let handles = names.into_iter().map(|name| Handle::new(shared, name, Kind::Mutex)).collect();
        Ok(Self { shared: Arc::clone(shared), handles })
    }

    /// Stores `text` with each grant of this handle. Operators can [inspect](crate::inspect) it.
    ///
    /// # Errors
    /// `TooLarge` if `text` has more than 1,024 bytes.
    pub fn note(mut self, text: &str) -> Result<Self, Error> {
        let note = Note::parse(text)?;
        for handle in &mut self.handles {
            handle.note = note.clone();
        }
        Ok(self)
    }

    /// The names, in the order in which they are locked.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.handles.iter().map(Handle::name)
    }

    /// Waits for all mutexes without a time limit. The wait continues through outages of the
    /// backend, and it starts over after a loss of the session.
    ///
    /// # Errors
    /// As [`Mutex::acquire`](super::Mutex::acquire), for any of the mutexes.
    ///
    /// # Cancel safety
    /// Dropping the future releases its mutexes in the background. No lock stays held, and no
    /// abandoned entry blocks other callers.
    pub async fn acquire(&self) -> Result<LockAllGuard, Error> {
        self.gather(None).await
    }

    /// Waits for all mutexes, at most for `timeout` in total.
    ///
    /// # Errors
    /// `Timeout`, which names the mutex that the call was waiting for. The mutexes that it had are
    /// released in the background. Otherwise as [`acquire`](Self::acquire).
    ///
    /// # Cancel safety
    /// As [`acquire`](Self::acquire).
    pub async fn acquire_timeout(&self, timeout: Duration) -> Result<LockAllGuard, Error> {
        self.gather(Some(self.shared.runtime().now() + timeout)).await
    }

    /// Takes all mutexes if all are free and have no waiters. Otherwise returns `None`, without
    /// waiting for other callers.
    ///
    /// A failed attempt briefly holds the earlier names, so two simultaneous attempts can both
    /// fail.
    ///
    /// # Errors
    /// As [`Mutex::try_acquire`](super::Mutex::try_acquire), for any of the mutexes.
    ///
    /// # Cancel safety
    /// As [`acquire`](Self::acquire).
    pub async fn try_acquire(&self) -> Result<Option<LockAllGuard>, Error> {
        let mut held = Vec::new();
        for handle in &self.handles {
            match handle.try_acquire(Share::Whole).await? {
                Some(next) => held.push(next),
                None => return Ok(None),
            }
        }
        // A mutex that was lost before the last one was taken may have another holder by now.
        Ok(all_valid(&held).then(|| LockAllGuard::new(&self.shared, held)))
    }

    async fn gather(&self, deadline: Option<Instant>) -> Result<LockAllGuard, Error> {
        loop {
            let mut held = Vec::new();
            for handle in &self.handles {
                let next = tokio::select! {
                    biased;
                    _ = first_lost(held.iter().map(Held::grant)) => break,
                    next = handle.acquire_by(Share::Whole, deadline) => next?,
                };
                held.push(next);
            }
            if held.len() == self.handles.len() && all_valid(&held) {
                return Ok(LockAllGuard::new(&self.shared, held));
            }
        }
    }
}

impl fmt::Debug for LockAll {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("LockAll").field(&self.names().collect::<Vec<_>>()).finish()
    }
}

fn all_valid(held: &[Held]) -> bool {
    held.iter().all(|held| held.grant().is_valid())
}

/// Waits until one of the grants is lost, and returns the reason. Without grants it waits forever.
fn first_lost<'a>(grants: impl Iterator<Item = &'a Grant>) -> BoxFuture<'static, LossReason> {
    let lost =
        |grant: Grant| -> BoxFuture<'static, LossReason> { Box::pin(async move { grant.lost().await }) };
    let mut lost: Vec<_> = grants.cloned().map(lost).collect();
    Box::pin(poll_fn(move |cx| {
        for lost in &mut lost {
            if let Poll::Ready(reason) = lost.as_mut().poll(cx) {
                return Poll::Ready(reason);
            }
        }
        Poll::Pending
    }))
}

/// Several held mutexes. If one is lost, all are.
///
/// Any task can own and release the guard. Dropping it releases the mutexes in the background, so
/// the release may still be under way when the next line runs.
#[must_use = "dropping the guard releases the mutexes"]
pub struct LockAllGuard {
    held: Vec<Held>,
}

impl LockAllGuard {
    fn new(shared: &Arc<Shared>, held: Vec<Held>) -> Self {
        let lost = first_lost(held.iter().map(Held::grant));
        let enders: Vec<GrantEnder> = held.iter().map(Held::ender).collect();
        let task = async move {
            // A release wakes this task too. The other grants then end with the same reason.
            let reason = lost.await;
            for ender in &enders {
                ender.end(reason);
            }
        };
        shared.runtime().spawn("lock all", Box::pin(task));
        Self { held }
    }

    /// The grants, in the order of their names. Each has the token of its own mutex.
    pub fn grants(&self) -> impl Iterator<Item = &Grant> {
        self.held.iter().map(Held::grant)
    }

    pub(crate) fn first_grant(&self) -> &Grant {
        // `LockAll::new` refuses an empty list.
        self.held[0].grant()
    }

    /// The grant of the mutex `name`, if it is one of these.
    #[must_use]
    pub fn grant(&self, name: &str) -> Option<&Grant> {
        self.grants().find(|grant| grant.name() == name)
    }

    /// Whether all grants are valid at this instant, by the local clock alone.
    #[must_use]
    pub fn is_valid(&self) -> bool {
        all_valid(&self.held)
    }

    /// Waits until one of the mutexes is lost, and returns the reason. The others are lost with it.
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub async fn lost(&self) -> LossReason {
        first_lost(self.grants()).await
    }

    /// Makes `txn` require that all mutexes are still held. See [`Grant::fence`].
    pub fn fence(&self, txn: Txn) -> Txn {
        self.grants().fold(txn, |txn, grant| grant.fence(txn))
    }

    /// Releases all mutexes, and returns once other callers can acquire them. Stop the protected
    /// work first.
    ///
    /// The release survives a broken connection. The coordinator retries it until it succeeds or
    /// the session ends, which frees the locks too.
    ///
    /// # Errors
    /// Currently never fails.
    ///
    /// # Cancel safety
    /// If the future is dropped, the release continues in the background.
    pub async fn release(self) -> Result<(), Error> {
        let released: Vec<_> = self.held.into_iter().rev().map(Held::release).collect();
        for released in released {
            released.await;
        }
        Ok(())
    }
}

impl fmt::Debug for LockAllGuard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.grants()).finish()
    }
}
