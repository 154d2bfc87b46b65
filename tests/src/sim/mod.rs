//! Deterministic simulation: many nodes on one thread, in virtual time, with a seed that decides
//! everything.
//!
//! The real coordinator and the real recipes run unchanged in a [`World`]. [`run()`] runs one seed,
//! and [`batch`] runs many. `docs/contributing/simulation.md` explains the parts.
//!
//! `cargo xtask sim --recipe <recipe> --seed <seed>` replays a seed that failed.

pub mod batch;
mod cancel;
mod conditions;
mod counters;
mod defects;
mod exceptions;
mod focus;
mod grants;
mod node;
mod options;
mod plan;
mod presets;
mod recorder;
mod rules;
mod run;
mod workload;
mod workloads;
mod world;

pub use crate::random::Random;
pub use counters::{Counter, Counters};
pub use defects::{Defect, StoreBug};
pub use presets::Subject;
pub use rules::{Rule, Scope};
pub use run::{Report, Settings, run};
pub use world::executor::{NodeId, Sleep, World};
pub use world::node::{Clock, SimRuntime};
