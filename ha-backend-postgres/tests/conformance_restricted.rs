//! The suite for a role that may create nothing, has hostile defaults, and polls.
#![expect(clippy::unwrap_used, reason = "a case fails by panicking")]

mod support;

use std::process::ExitCode;

use support::deployment::{self, Access};

fn main() -> ExitCode {
    deployment::run(Access::Restricted)
}
