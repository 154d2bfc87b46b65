//! Keeps a PostgreSQL database available on three hosts. Each host runs three processes:
//!
//! | module | its job | what it takes from the toolkit |
//! |---|---|---|
//! | [`sentinel`] | chooses the primary, and writes the [`plan`] | an election, a fenced write |
//! | [`keeper`] | runs the local server as the plan says, and reports | a group |
//! | [`proxy`] | leads clients to the primary, or cuts them | a read lock and its grant |
//!
//! Read [`plan`] first: it has the protocol, and says why it is safe. [`server`] runs the programs
//! of PostgreSQL, `session` asks it questions, and [`operator`] has the commands for people.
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

/// How long a process waits before it repeats a failed call, and at most between two checks.
pub const INTERVAL: Duration = Duration::from_secs(1);
