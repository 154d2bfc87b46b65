//! One workload for each recipe, and one for the contract of backends.
//!
//! A workload uses the public API as a service would, including its mistakes: it drops futures,
//! overruns deadlines and writes after a loss.

pub(super) mod election;
pub(super) mod group;
pub(super) mod lock;
pub(super) mod partitions;
pub(super) mod registry;
pub(super) mod slots;
pub(super) mod store;
pub(super) mod work_set;
