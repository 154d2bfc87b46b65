//! The core of HA Toolkit: leader election, locks, membership and shared work, with early notice
//! when a lock is lost.
//!
//! Several nodes share a store. A [`Coordinator`] is one node's connection to it. It keeps one
//! session, renews it on a thread of its own, opens a new one after a loss, and provides the recipes.
//! Everything that a recipe grants derefs to a [`Grant`], which has a fencing token and reports its
//! loss.
//!
//! ```
//! use std::sync::Arc;
//! use std::time::Duration;
//! use ha_core::{Coordinator, memory::MemoryBackend};
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), ha_core::Error> {
//! let store = Arc::new(MemoryBackend::new());
//! let node_1 = Coordinator::builder(store.clone()).namespace("platform").node("node-1").connect().await?;
//! let node_2 = Coordinator::builder(store).namespace("platform").node("node-2").connect().await?;
//!
//! let held = node_1.mutex("deploy")?.acquire().await?;
//! assert!(node_2.mutex("deploy")?.try_acquire().await?.is_none());
//!
//! node_1.shutdown(Duration::ZERO).await.ok();      // does not wait for the guard
//! assert!(!held.is_valid());
//! let next = node_2.mutex("deploy")?.acquire_timeout(Duration::from_secs(5)).await?;
//! assert!(next.token() > held.token());
//! # Ok(())
//! # }
//! ```
//!
//! Services use the crate `ha-toolkit`, which chooses the backend by URL:
//! `ha::builder().connect("memory:")`. The [`manual`] has a guide for each task.
//!
//! A backend implements the traits [`spi::Backend`] and [`spi::Session`]. Each recipe is a struct
//! that is written once on top of them.
//!
//! # What is where
//!
//! | | |
//! |---|---|
//! | [`Coordinator`], [`CoordinatorBuilder`] | connecting, health, [events](Event), shutdown |
//! | [`Grant`], [`LossReason`], [`Standing`], [`Token`] | what a holder has |
//! | [`election`], [`group`], [`job`], [`lock`], [`partition`], [`rate`], [`slots`], [`work_set`] | the recipes |
//! | [`registry`] | entries that live as long as their node, for service discovery |
//! | [`inspect`], [`steer`] | for operators: see who holds what; hand over, drain, pause |
//! | [`moving`] | moves a namespace to another store; exports and imports it |
//! | [`store`] | a small store for the service itself, guarded by what it holds |
//! | [`FencingGate`] | refuses replaced holders, for resources outside the store |
//! | [`probe`] | answers for `/health` and `/leader` |
//! | [`Error`], [`ErrorKind`], [`Effect`] | what went wrong, and whether it changed anything |
//! | [`Failure`], [`FailureError`], [`with_causes`] | the error of a handler |
//! | [`memory`] | the store in the memory of one process |
//! | [`PasswordSource`] | a password that changes while the node runs |
//! | [`setting`] | how settings are read that people write |
//! | [`cas`], [`backend`], [`spi`], [`runtime`], [`StoreUrl`] | for authors of backends |
//!
//! # Features
//!
//! * `axum`: the answers of [`probe`] are responses of axum.
//! * `cron`: cron expressions for [`job`]s.
//! * `metrics`: metrics for a recorder of the `metrics` crate, listed in the module `metrics`.
//! * `test-util`: helpers for the tests of the backends in this repository.
//! * `tls`, `tls-ring`, `tls-own-provider`: the [TLS client](tls) of the backends, with `aws-lc-rs`,
//!   with `ring`, or with the default provider that the service installs in `rustls`.
//! * `tower`: a service of `tower` as the handler of a work-set.
#![cfg_attr(docsrs, feature(doc_cfg))]

// The modules by layer, from the bottom up. A module imports only lower layers: see `docs/architecture.md`.

// Ground: errors, names, time, logging and the runtime.
mod codec;
mod contain;
#[doc(hidden)]
pub mod defects;
mod error;
mod failure;
mod gate;
mod json;
mod lineage;
#[doc(hidden)]
pub mod log;
mod names;
mod note;
pub mod runtime;
pub mod setting;
mod streak;
mod sync;
mod time;
pub mod tls;
mod token;
mod url;
mod visible;

// Contract: what a store has to provide, and how recipes declare what they store.
mod fence;
pub mod spi;
mod stored;
mod view;

// Backend: the kit for backends, and the two that need no client.
pub mod backend;
pub mod cas;
pub mod memory;

// Session: opened, renewed and replaced, with its grants and events.
pub mod metrics;
mod session;

// Engine: runs the state machine of a recipe.
mod engine;
mod report;
#[doc(hidden)]
pub mod supervisor;

// Recipes, and the traits that they share.
pub mod acquire;
pub mod election;
pub mod group;
pub mod job;
pub mod lock;
pub mod partition;
pub mod rate;
pub mod registry;
pub mod slots;
pub mod store;
pub mod work_set;

// Operators: see, steer and move what the recipes store.
pub mod inspect;
pub mod moving;
pub mod steer;

// Coordinator: the handle that creates all recipes.
mod coordinator;
pub mod manual;
pub mod probe;

// Tests.
#[cfg(any(test, feature = "test-util"))]
mod testing;

pub use coordinator::{Coordinator, CoordinatorBuilder, Health};
pub use error::{Effect, Error, ErrorKind};
pub use failure::{Failure, FailureError, with_causes};
pub use fence::Fence;
pub use gate::{Entered, FencingGate, StaleToken};
pub use session::{
    Death, Event, EventObserver, Events, Grant, Heartbeat, LossReason, OverrunPolicy, Stall, Standing, Timing,
};
#[cfg(any(test, feature = "test-util"))]
#[doc(hidden)]
pub use testing::fuzz;
pub use time::Timestamp;
pub use token::{Token, Ttl};
pub use url::{Host, PasswordSource, Scheme, Secret, StoreUrl};

#[cfg(test)]
mod fuzz_test;
