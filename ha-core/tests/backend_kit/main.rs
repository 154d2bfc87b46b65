//! The kit for backends, as a backend of another crate uses it.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod commit;
mod schemes;
mod watch;
