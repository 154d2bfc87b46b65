//! Traits for everything that can be acquired, and for its guards.
//!
//! Use them for code that works with any lock, or that a test runs with a mock. Otherwise call the
//! methods of the recipe, whose guards can do more.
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
//! use ha::acquire::{Acquire, Write};
//!
//! async fn compact(lock: &dyn Acquire) -> Result<(), ha::Error> {
//!     let guard = lock.acquire().await?;
//!     println!("compacts with token {}", guard.grant().token());
//!     guard.release().await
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

pub use crate::runtime::BoxFuture;
pub use crate::spi::Txn;

use crate::election::{Election, Leadership};
use crate::error::Error;
use crate::lock::{
    LockAll, LockAllGuard, Mutex, MutexGuard, ReadGuard, RwLock, Semaphore, SemaphoreGuard, WriteGuard,
};
use crate::session::{Grant, LossReason};
use crate::slots::{Slot, Slots};

/// Something that a node can hold until it releases or loses it.
///
/// The errors and guarantees are those of the recipe. An implementation must give up its request when
/// a future is dropped.
pub trait Acquire: Debug + Send + Sync {
    /// Waits until this node holds it.
    fn acquire(&self) -> BoxFuture<'_, Result<Box<dyn Guard>, Error>>;

    /// Acquires it if that needs no wait for another holder. Otherwise returns `None`.
    fn try_acquire(&self) -> BoxFuture<'_, Result<Option<Box<dyn Guard>>, Error>>;
}

/// Holds what was [acquired](Acquire). Dropping it releases that in the background.
#[must_use = "dropping a guard releases what it holds"]
pub trait Guard: Debug + Send + Sync {
    /// The grant, which has the token. For several mutexes it is that of the first name.
    fn grant(&self) -> &Grant;

    /// Releases what it holds, and returns once another node can acquire that. Stop the protected work
    /// first.
    fn release(self: Box<Self>) -> BoxFuture<'static, Result<(), Error>>;

    /// Whether all of it is held at this instant, by the local clock alone.
    fn is_valid(&self) -> bool {
        self.grant().is_valid()
    }

    /// Waits until any of it is lost, and returns the reason.
    fn lost(&self) -> BoxFuture<'_, LossReason> {
        Box::pin(self.grant().lost())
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
        impl Acquire for $recipe {
            fn acquire(&self) -> BoxFuture<'_, Result<Box<dyn Guard>, Error>> {
                let $it = self;
                Box::pin(async move { $wait.await.map(boxed) })
            }

            fn try_acquire(&self) -> BoxFuture<'_, Result<Option<Box<dyn Guard>>, Error>> {
                let $it = self;
                Box::pin(async move { Ok($try.await?.map(boxed)) })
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
        impl Guard for $guard {
            fn grant(&self) -> &Grant {
                self
            }

            fn release(self: Box<Self>) -> BoxFuture<'static, Result<(), Error>> {
                Box::pin((*self).$release())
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

impl Guard for LockAllGuard {
    fn grant(&self) -> &Grant {
        self.first_grant()
    }

    fn release(self: Box<Self>) -> BoxFuture<'static, Result<(), Error>> {
        Box::pin((*self).release())
    }

    fn is_valid(&self) -> bool {
        self.is_valid()
    }

    fn lost(&self) -> BoxFuture<'_, LossReason> {
        Box::pin(self.lost())
    }

    fn fence(&self, txn: Txn) -> Txn {
        self.fence(txn)
    }
}
