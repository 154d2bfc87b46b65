//! The programs that the simulated nodes run, one for each recipe.
//!
//! A workload uses the public API as a service would, including its mistakes: it drops futures,
//! overruns deadlines and writes after a loss. It reports each call and grant to the recorder.
//! Every random choice comes from the world, so adding or reordering a draw changes the run of
//! every seed.
//!
//! `--recipe` selects a workload by the name of its module. `slots` and `backlog` run as parts of
//! `work`, and `cancel` drops futures for all of them.

mod backlog;
mod cancel;
pub(super) mod cas;
pub(super) mod crashes;
pub(super) mod election;
pub(super) mod fleet;
pub(super) mod group;
pub(super) mod keys;
pub(super) mod load;
pub(super) mod moving;
pub(super) mod mutex;
pub(super) mod names;
pub(super) mod pair;
pub(super) mod partitions;
pub(super) mod registry;
pub(super) mod service;
pub(super) mod shared;
pub(super) mod sick;
pub(super) mod slots;
pub(super) mod steering;
pub(super) mod store;
pub(super) mod trackers;
pub(super) mod work;
pub(super) mod workers;
