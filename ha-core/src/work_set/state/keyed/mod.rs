//! Runs the items of each key in order.

pub(super) mod reserve;
pub(super) mod sequence;
pub(super) mod strays;
pub(super) mod sweep;
pub(super) mod writes;
