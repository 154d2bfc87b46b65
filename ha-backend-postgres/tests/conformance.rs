//! The suite on one server.
#![expect(clippy::unwrap_used, reason = "a case fails by panicking")]

mod support;

use std::process::ExitCode;

use support::deployment::{self, Access};

fn main() -> ExitCode {
    deployment::run(Access::Direct)
}
