//! Services that use the toolkit.
//!
//! * **To copy** (`src/to_copy`): [`service`] is the skeleton of a daemon, and [`daemons`] has eleven
//!   daemons built on it.
//! * **A first look** (`src/first_look`): short programs that show one recipe each. They use
//!   [`fencing`], [`garbage`], [`policy`], [`rules`] and [`stand_in`].

// The rig is a test, so its sources are with the tests. This package compiles it because its
// program, `platform`, contains the daemons.
#[path = "../../tests/chaos_rig/mod.rs"]
mod chaos_rig;
mod first_look;
mod to_copy;

pub use first_look::{fencing, garbage, policy, rules, stand_in};
pub use to_copy::{daemons, service};

/// The chaos rig behind the program `platform`.
///
/// [`run`](platform::run) starts three boxes of the [`daemons`], and kills, freezes and cuts off
/// their leader. [`verify`](platform::verify) then judges the run by its output files alone.
pub mod platform {
    pub use crate::chaos_rig::{
        Check, Command, Failure, HELP, Options, Sabotage, TakeOver, Verdict, act, live, parse, run, show,
        track, verify,
    };
}
