//! Keeps a PostgreSQL database available on three hosts. Each host runs three processes:
//!
//! | module | purpose | toolkit features used |
//! |---|---|---|
//! | [`sentinel`] | chooses the primary, and writes the [`plan`] | an election, a fenced write |
//! | [`keeper`] | runs the local server as the plan says, and reports | a group |
//! | [`proxy`] | routes clients to the primary, or disconnects them | a read lock and its grant |
//!
//! Read [`plan`] first: it describes the protocol and why it is safe. [`server`] runs PostgreSQL's
//! programs, `session` queries the server, and [`operator`] has the operator commands.
#![expect(clippy::exhaustive_enums, clippy::exhaustive_structs, reason = "a program, not a library")]
#![expect(clippy::missing_errors_doc, reason = "each error is a sentence for the operator")]

pub mod keeper;
pub mod operator;
pub mod plan;
pub mod proxy;
pub mod sentinel;
pub mod server;
mod session;

use std::time::Duration;

/// The delay before a failed call is retried, and the maximum time between two checks.
pub const INTERVAL: Duration = Duration::from_secs(1);
