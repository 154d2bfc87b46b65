//! The simulated world.

pub(super) mod cluster;
pub(super) mod executor;
mod nemesis;
pub(super) mod network;
pub(super) mod node;
mod processes;
pub(super) mod store;
