//! Distributed locks: queues of session-owned entries.

mod admission;
mod defects;
mod entry;
#[cfg(test)]
mod fuzz_test;
mod handle;
mod handover;
mod lock_all;
mod mutex;
mod record;
pub(crate) mod report;
mod rw_lock;
mod semaphore;
mod state;
#[cfg(test)]
mod tests;

pub use lock_all::{LockAll, LockAllGuard};
pub use mutex::{Mutex, MutexGuard};
pub use rw_lock::{ReadGuard, RwLock, WriteGuard};
pub use semaphore::{Semaphore, SemaphoreGuard};
