//! One session with the store: opened, renewed and replaced.

mod client;
pub(crate) mod commands;
mod events;
pub(crate) mod format;
mod grant;
mod health;
pub(crate) mod identity;
mod keepalive;
mod kind;
mod lifetime;
mod meters;
mod overrun;
mod registration;
mod renewal;
mod reporting;
mod shared;
mod supervisor;
mod throttle;

pub use events::{Event, Events};
pub use grant::Grant;
pub use health::Heartbeat;
pub use identity::Death;
pub use kind::Kind;
pub use lifetime::{LossReason, Standing};
pub use overrun::OverrunPolicy;
pub use reporting::Observer;

pub(crate) use client::{Client, Work};
pub(crate) use lifetime::Lifetime;
pub(crate) use renewal::Validity;
pub(crate) use reporting::{ObservedBy, Reporter};
pub(crate) use shared::{Control, Identity, Listener, Shared, Signal, closed};
pub(crate) use supervisor::{Settings, Supervisor};
