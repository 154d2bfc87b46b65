//! Repairs and cleans.

pub(super) mod dead_letters;
pub(super) mod dead_retention;
pub(super) mod reconcile;
pub(super) mod rescue;
pub(super) mod retention;
