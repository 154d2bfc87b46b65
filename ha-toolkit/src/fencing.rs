//! What a [`FencingGate`](crate::FencingGate) answers to a holder that shows its
//! [`Token`](crate::Token).
//!
//! A frozen holder can act after it has lost its grant. Only the resource can refuse that:
//! [`docs/guides/fencing.md`](crate::manual) shows how.

pub use ha_core::{Entered, StaleToken};
