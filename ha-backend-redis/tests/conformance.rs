//! The suite on one server.
#![expect(clippy::unwrap_used, reason = "a case fails by panicking")]

mod support;

use std::process::ExitCode;

use support::servers::Topology;

fn main() -> ExitCode {
    support::deployment::run("Redis, one server", "redis-server", Topology::One)
}
