//! Distributed locks: first come, first served, with a fencing token for each holder.
//!
//! | lock | who holds it at one time |
//! |---|---|
//! | [`Mutex`] | one holder |
//! | [`RwLock`] | many readers, or one writer |
//! | [`Semaphore`] | as many holders as its permits allow |
//! | [`LockAll`] | one holder of several mutexes |
//!
//! Each lock is a queue of entries in the store, and the oldest entries that fit together hold it.
//! An entry ends with the session of its process, so a process that dies keeps no lock. Each type
//! lists its guarantees.

// The folder, from the caller down to the store:
//
//   mutex, rw_lock, semaphore, lock_all   the public handles and guards
//   handle      what those share: waiting for an answer, and holding a grant
//   state       the protocol; begin here
//   waiters     the callers of this process that wait
//   entry       the queue entries of this process
//   admission   whether the entries ahead block an entry
//   watches     how a blocked entry learns of a change
//   lookout     keeps calls that are likely to fail out of the queue
//   permits     the number of permits that was set for a semaphore
//   holder_note the note of a holder whose entry was queued for another caller
//   obstacle    the causes of a timeout
//   handover, mirror   the mechanisms that exist only for speed
//   record      the stored format
//   report      a lock as operators see it
//   defects     the bodies of planted defects

mod admission;
mod defects;
mod entry;
#[cfg(test)]
mod fuzz_test;
mod handle;
mod handover;
mod holder_note;
mod lock_all;
mod lookout;
mod mirror;
mod mutex;
mod obstacle;
pub(crate) mod permits;
mod record;
pub(crate) mod report;
mod rw_lock;
mod semaphore;
mod state;
#[cfg(test)]
mod tests;
mod waiters;
mod watches;

pub(crate) use record::STORED;

pub use lock_all::{LockAll, LockAllGuard};
pub use mutex::{Mutex, MutexGuard};
pub use rw_lock::{ReadGuard, RwLock, WriteGuard};
pub use semaphore::{Semaphore, SemaphoreGuard};

pub use crate::spi::Txn;
