//! Records the metrics that `crate::metrics` lists. Without the feature `metrics` the same calls do
//! nothing, so their callers need no conditions.

#[cfg(not(feature = "metrics"))]
mod absent;
#[cfg(feature = "metrics")]
mod attempts;
#[cfg(feature = "metrics")]
mod recording;
#[cfg(feature = "metrics")]
mod session;

#[cfg(not(feature = "metrics"))]
pub(crate) use absent::{AttemptMeters, Meters};
#[cfg(feature = "metrics")]
pub(crate) use attempts::AttemptMeters;
#[cfg(feature = "metrics")]
pub(crate) use recording::Meters;
