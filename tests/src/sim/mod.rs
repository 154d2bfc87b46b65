//! Deterministic simulation: many nodes on one thread, in virtual time, with a seed that decides
//! everything.
//!
//! The real coordinator and the real recipes run unchanged in a [`World`]. [`run()`] runs one seed,
//! and [`batch`] runs many. A run has these parts:
//!
//! * `plan` draws the faults and options of the run from the seed. `focus` steers some runs towards
//!   a rare race.
//! * `world/` has the executor, the nodes, the network, the store, and the nemesis that injects the
//!   faults.
//! * `workloads/` has the programs that the nodes run, one for each recipe.
//! * `recorder/` writes the [`History`](crate::history::History), and `judge` checks it against the
//!   [invariants](crate::invariants).
//! * `defects` and `counters` test the simulation itself: it must catch each planted defect, and
//!   each kind of fault must happen.
//!
//! `cargo xtask sim --recipe <recipe> --seed <seed>` replays a seed that failed.

pub mod batch;
mod counters;
mod defects;
mod focus;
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
