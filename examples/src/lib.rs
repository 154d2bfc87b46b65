//! Services that use the toolkit.
//!
//! * **To copy** (the package `daemons`): [`service`] is the skeleton of a daemon, and [`daemons`]
//!   has eleven daemons that use it.
//! * **A first look** (`src/first_look`): short programs that show one recipe each. They use
//!   [`fencing`], [`garbage`], [`policy`], [`rules`] and [`stand_in`].

mod first_look;

pub use first_look::{fencing, garbage, policy, rules, stand_in};
pub use ha_chaos_rig as platform;
pub use ha_daemons::{daemons, service, sql};
