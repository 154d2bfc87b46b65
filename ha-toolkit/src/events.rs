//! What a coordinator reports about its session and its grants.
//!
//! Read [`Events`] from [`Coordinator::events`](crate::Coordinator::events), or give an
//! [`EventObserver`] to [`Builder::report_to`](crate::Builder::report_to). Both carry each
//! [`Event`](crate::Event).

pub use ha_core::{Death, EventObserver, Events, Standing};
