//! The simulated world: everything that the code under test runs on.
//!
//! The `executor` owns time, tasks and randomness. `node` gives each node a clock and a runtime,
//! and `processes` says which processes it can prove dead. Requests cross the `network` to the
//! `store`. The `cluster` puts these parts together for one run, and the `nemesis` injects faults
//! into them. With `threads`, a workload can block a part of a process. `objects` is a second
//! store, for the compare-and-swap backend.

pub(super) mod cluster;
pub(super) mod executor;
mod nemesis;
pub(super) mod network;
pub(super) mod node;
pub(super) mod objects;
pub(super) mod processes;
pub(super) mod store;
pub(super) mod threads;
