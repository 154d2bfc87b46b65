//! Unit tests of the memory backend, in virtual time.

mod expiry;
mod faults;
mod rollback;
mod txn;
mod watch;
