//! Claims items.

pub(super) mod affinity;
pub(super) mod candidate;
pub(super) mod claimer;
pub(super) mod dispatch;
pub(super) mod sort;
pub(super) mod take;
pub(super) mod throttle;
pub(super) mod window;
