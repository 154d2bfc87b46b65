//! The suite on three servers.
#![expect(clippy::unwrap_used, reason = "a case fails by panicking")]

mod support;

use std::process::ExitCode;

fn main() -> ExitCode {
    support::deployment::run("ZooKeeper, three servers", 3)
}
