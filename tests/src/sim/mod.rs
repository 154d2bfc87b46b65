//! Deterministic simulation: many nodes, one thread, virtual time, everything decided by a seed.
//!
//! The real recipes and the real coordinator run unchanged on a [`World`]; between them and the store lies a simulated network that
//! loses, delays and cuts, and a nemesis that freezes and crashes nodes and makes the store forget. What happens is written as a
//! [`History`](crate::history::History) and judged by the [invariants](crate::invariants). A seed that fails is replayed by
//! `cargo xtask sim --recipe <recipe> --seed <seed>`.

pub mod batch;
mod counters;
mod defects;
mod judge;
mod plan;
mod recorder;
mod run;
mod workloads;
mod world;

pub use crate::random::Random;
pub use counters::{Counter, Counters};
pub use defects::{Defect, StoreBug};
pub use run::{Report, Settings, Subject, run};
pub use world::executor::{NodeId, Sleep, World};
pub use world::node::{Clock, SimRuntime};
