//! Runs work under any lock, and the traits of everything that can be acquired.
//!
//! [`hold`](AcquireExt::hold) takes a lock, runs work until that ends or the lock is lost, and releases the
//! lock. The traits also serve code that works with any lock, or that a test runs with a mock.
//!
//! | to acquire | use |
//! |---|---|
//! | a mutex; several | [`Mutex`]; [`LockAll`] |
//! | one side of a read-write lock | [`Read`], [`Write`] |
//! | one permit; several | [`Semaphore`]; [`Permits`] |
//! | a leadership | [`Election`] |
//! | a slot | [`Slots`] |
//!
//! ```
//! # use ha_core as ha;
//! # use std::sync::Arc;
//! # use ha::{Coordinator, memory::MemoryBackend};
//! use ha::acquire::{Acquire, AcquireExt, Write};
//!
//! async fn compact(lock: &dyn Acquire) -> Result<(), ha::Error> {
//!     lock.hold(|grant| async move { println!("compacts with token {}", grant.token()) }).await
//! }
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), ha::Error> {
//! # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("a").connect().await?;
//! compact(&node.mutex("log")?).await?;
//! compact(&Write::of(node.rw_lock("index")?)).await?;
//! # Ok(())
//! # }
//! ```

use std::fmt::Debug;
use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;

#[doc(no_inline)]
pub use async_trait::async_trait;

#[doc(no_inline)]
pub use crate::spi::Txn;

use crate::election::{Election, Leadership};
use crate::error::{Effect, Error, ErrorKind};
use crate::lock::{
    LockAll, LockAllGuard, Mutex, MutexGuard, ReadGuard, RwLock, Semaphore, SemaphoreGuard, WriteGuard,
};
use crate::session::{Grant, LossReason, closed, guarded, unless_stopping};
use crate::slots::{Slot, Slots};

const HOLD: &str = "finish the work under";

/// Something that a node can hold until it releases or loses it.
///
/// The errors and guarantees are those of the recipe. An implementation must give up its request when
/// a future is dropped. Write it with [`macro@async_trait`].
#[async_trait]
pub trait Acquire: Debug + Send + Sync {
    /// Waits until this node holds it.
    async fn acquire(&self) -> Result<Box<dyn Guard>, Error>;

    /// Acquires it if that needs no wait for another holder. Otherwise returns `None`.
    async fn try_acquire(&self) -> Result<Option<Box<dyn Guard>>, Error>;
}

/// Runs work under anything that implements [`Acquire`], also under a `dyn Acquire`.
pub trait AcquireExt: Acquire {
    /// Waits for the lock, runs `work` under it, releases the lock, and returns the output of the work.
    ///
    /// ```
    /// # use ha_core as ha;
    /// # use std::sync::Arc;
    /// # use ha::{Coordinator, memory::MemoryBackend};
    /// use ha::acquire::AcquireExt;
    ///
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> anyhow::Result<()> {
    /// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("a").connect().await?;
    /// async fn migrate(grant: ha::Grant) -> anyhow::Result<u32> {
    ///     println!("migrates with token {}", grant.token());
    ///     Ok(7)
    /// }
    ///
    /// // The first `?` is for the lock, and the second for the work.
    /// let version = node.mutex("schema")?.hold(migrate).await??;
    /// # assert_eq!(version, 7);
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Guarantees
    /// The work is polled only while the lock is valid, and is dropped before the lock is released. It is
    /// called once. Tasks that it spawns must watch [`Grant::cancellation`].
    ///
    /// # Errors
    /// Those of [`acquire`](Acquire::acquire). If the lock is lost, the work may be half done, so the effect
    /// is [`Unknown`](Effect::Unknown). The kind is then `Closed` in a shutdown, and otherwise `SessionLost`.
    ///
    /// # Cancel safety
    /// Dropping the future drops the work, then releases the lock in the background.
    fn hold<F, Fut>(&self, work: F) -> impl Future<Output = Result<Fut::Output, Error>> + Send
    where
        F: FnOnce(Grant) -> Fut + Send,
        Fut: Future<Output: Send> + Send,
    {
        async move {
            let guard = self.acquire().await?;
            let ended = while_held(&*guard, work(guard.grant().clone())).await;
            let ended = ended.map_err(|reason| lost(guard.grant(), reason));
            guard.release().await?;
            unless_stopping(ended).await
        }
    }
}

impl<T: Acquire + ?Sized> AcquireExt for T {}

/// Runs `work` until it ends or any part of `guard` is lost. It is dropped before this returns.
async fn while_held<T>(guard: &dyn Guard, work: impl Future<Output = T>) -> Result<T, LossReason> {
    let mut work = pin!(work);
    let mut lost = guard.lost();
    let while_valid = poll_fn(|cx| match lost.as_mut().poll(cx) {
        Poll::Ready(reason) => Poll::Ready(Err(reason)),
        Poll::Pending if guard.is_valid() => work.as_mut().poll(cx).map(Ok),
        Poll::Pending => Poll::Pending,
    });
    // This reports work that overruns the grant.
    match guarded(guard.grant(), while_valid).await {
        Some(ended) => ended,
        None => Err(guard.grant().lost().await),
    }
}

fn lost(grant: &Grant, reason: LossReason) -> Error {
    let error = if reason == LossReason::Shutdown {
        closed(HOLD, grant.name())
    } else {
        Error::new(ErrorKind::SessionLost, HOLD)
            .on(format_args!("{:?}", grant.name()))
            .because(format_args!("the lock was lost, so its work was dropped: {reason}"))
    };
    error.with_effect(Effect::Unknown)
}

/// Holds what was [acquired](Acquire). Dropping it releases that in the background.
#[must_use = "dropping a guard releases what it holds"]
#[async_trait]
pub trait Guard: Debug + Send + Sync {
    /// The grant, which has the token. For several mutexes it is that of the first name.
    fn grant(&self) -> &Grant;

    /// Releases what it holds, and returns once another node can acquire that. Stop the protected work
    /// first.
    async fn release(self: Box<Self>) -> Result<(), Error>;

    /// Whether all of it is held at this instant, by the local clock alone.
    fn is_valid(&self) -> bool {
        self.grant().is_valid()
    }

    /// Waits until any of it is lost, and returns the reason.
    async fn lost(&self) -> LossReason {
        self.grant().lost().await
    }

    /// Makes `txn` require that all of it is still held. See [`Grant::fence`].
    fn fence(&self, txn: Txn) -> Txn {
        self.grant().fence(txn)
    }
}

/// The shared side of a read-write lock.
#[derive(Clone, Debug)]
pub struct Read(RwLock);

impl Read {
    /// Acquires `lock` to read.
    #[must_use]
    pub fn of(lock: RwLock) -> Self {
        Self(lock)
    }
}

/// The exclusive side of a read-write lock.
#[derive(Clone, Debug)]
pub struct Write(RwLock);

impl Write {
    /// Acquires `lock` to write.
    #[must_use]
    pub fn of(lock: RwLock) -> Self {
        Self(lock)
    }
}

/// Several permits of a semaphore.
#[derive(Clone, Debug)]
pub struct Permits {
    semaphore: Semaphore,
    weight: u32,
}

impl Permits {
    /// Acquires `weight` permits of `semaphore` together.
    #[must_use]
    pub fn of(semaphore: Semaphore, weight: u32) -> Self {
        Self { semaphore, weight }
    }
}

fn boxed(guard: impl Guard + 'static) -> Box<dyn Guard> {
    Box::new(guard)
}

/// Implements [`Acquire`] with the two calls of a recipe.
macro_rules! acquire {
    ($($recipe:ty: |$it:ident| $wait:expr, $try:expr;)*) => {$(
        #[async_trait]
        impl Acquire for $recipe {
            async fn acquire(&self) -> Result<Box<dyn Guard>, Error> {
                let $it = self;
                $wait.await.map(boxed)
            }

            async fn try_acquire(&self) -> Result<Option<Box<dyn Guard>>, Error> {
                let $it = self;
                Ok($try.await?.map(boxed))
            }
        }
    )*};
}

acquire! {
    Mutex: |it| it.acquire(), it.try_acquire();
    LockAll: |it| it.acquire(), it.try_acquire();
    Read: |it| it.0.read(), it.0.try_read();
    Write: |it| it.0.write(), it.0.try_write();
    Semaphore: |it| it.acquire(), it.try_acquire();
    Permits: |it| it.semaphore.acquire_many(it.weight), it.semaphore.try_acquire_many(it.weight);
    Election: |it| it.campaign(), it.try_campaign();
    Slots: |it| it.acquire(), it.try_acquire();
}

/// Implements [`Guard`] for a type that derefs to its grant.
macro_rules! guard {
    ($($guard:ty: $release:ident;)*) => {$(
        #[async_trait]
        impl Guard for $guard {
            fn grant(&self) -> &Grant {
                self
            }

            async fn release(self: Box<Self>) -> Result<(), Error> {
                (*self).$release().await
            }
        }
    )*};
}

guard! {
    MutexGuard: release;
    ReadGuard: release;
    WriteGuard: release;
    SemaphoreGuard: release;
    Leadership: resign;
    Slot: release;
}

#[async_trait]
impl Guard for LockAllGuard {
    fn grant(&self) -> &Grant {
        self.first_grant()
    }

    async fn release(self: Box<Self>) -> Result<(), Error> {
        (*self).release().await
    }

    fn is_valid(&self) -> bool {
        self.is_valid()
    }

    async fn lost(&self) -> LossReason {
        self.lost().await
    }

    fn fence(&self, txn: Txn) -> Txn {
        self.fence(txn)
    }
}
