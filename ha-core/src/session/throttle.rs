//! Bounds how much the recipes of a process ask of the store at the same time.
//!
//! A process may want tens of thousands of locks in one instant. If all of their requests were sent
//! together, the renewal of the session would wait behind them: for the I/O thread, for the
//! connection and in the store. So most of them wait here. Renewals bypass the throttle.
//!
//! Each session has its own throttle. Requests that hang in a lost session therefore take no room
//! in the next one, and those that still wait are never sent.

use tokio::sync::{Semaphore, SemaphorePermit};

/// How many requests of one kind are under way at the same time.
///
/// More would not make a store faster: backends put at most a few hundred requests into one batch.
/// At half a millisecond for each, which a slow store takes, a renewal waits for 130 ms.
const UNDER_WAY: usize = 256;

/// Lets requests pass in the order in which they come.
pub(crate) struct Throttle {
    grants: Semaphore,
    others: Semaphore,
}

impl Throttle {
    pub(super) fn new() -> Self {
        Self { grants: Semaphore::new(UNDER_WAY), others: Semaphore::new(UNDER_WAY) }
    }

    /// Waits until one more request may be under way; `None` once the session is over.
    ///
    /// Requests that [only ask](crate::spi::Txn::only_asks) have their own queue, so a release
    /// never waits behind them.
    pub(crate) async fn pass(&self, only_asks: bool) -> Option<SemaphorePermit<'_>> {
        let queue = if only_asks { &self.grants } else { &self.others };
        match queue.try_acquire() {
            Ok(permit) => Some(permit),
            Err(_full) => queue.acquire().await.ok(),
        }
    }

    /// Fails all waiting requests, and all later ones.
    pub(super) fn close(&self) {
        self.grants.close();
        self.others.close();
    }
}
