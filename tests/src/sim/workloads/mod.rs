//! The programs that the nodes run.

mod cancel;
pub(super) mod election;
pub(super) mod group;
pub(super) mod mutex;
pub(super) mod partitions;
pub(super) mod shared;
pub(super) mod slots;
pub(super) mod steering;
pub(super) mod store;
pub(super) mod work;
