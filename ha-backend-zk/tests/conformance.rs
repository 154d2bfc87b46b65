//! The suite on one server.
#![expect(clippy::unwrap_used, reason = "a case fails by panicking")]

mod support;

use std::process::ExitCode;

fn main() -> ExitCode {
    support::deployment::run("ZooKeeper, one server", 1)
}
