//! The circumstances under which any recipe can run.
//!
//! A condition is the host of a run. It has a small program of its own, which shows whether work
//! goes on. The workloads of the recipes run beside that, on the same coordinators.

pub(super) mod cas;
pub(super) mod crashes;
pub(super) mod fleet;
pub(super) mod load;
pub(super) mod moving;
pub(super) mod pair;
pub(super) mod service;
pub(super) mod sick;
pub(super) mod steering;
