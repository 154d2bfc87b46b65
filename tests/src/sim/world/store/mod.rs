//! The simulated store.

pub(crate) mod client;
pub(crate) mod server;
mod watch;
