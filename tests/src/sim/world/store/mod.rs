//! The simulated store: the in-memory backend on the far side of the network.
//!
//! The `server` applies requests on a node of its own. The `client` is the backend that a
//! coordinator receives, and handles timeouts as a real one does. `watch` carries watches between
//! the two, and `clock` is what the store's clock shows. The planted defects of the store have
//! their hooks in these files.

pub(crate) mod client;
mod clock;
pub(crate) mod limits;
pub(crate) mod server;
mod watch;
