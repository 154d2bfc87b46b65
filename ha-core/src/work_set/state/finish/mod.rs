//! Ends claims.

pub(super) mod balance;
pub(super) mod cancel;
pub(super) mod defects;
pub(super) mod extend;
pub(super) mod keep;
pub(super) mod settle;
pub(super) mod successors;
