//! What all parts share.

pub(super) mod control;
pub(super) mod held;
pub(super) mod txn;
pub(super) mod workers;
