//! Unit tests of the memory backend, in virtual time.

mod expiry;
#[cfg(feature = "test-util")]
mod faults;
#[cfg(feature = "test-util")]
mod rollback;
mod txn;
mod watch;
