//! The suite on one server of Valkey.
#![expect(clippy::unwrap_used, reason = "a case fails by panicking")]

mod support;

use std::process::ExitCode;

use support::servers::Topology;

fn main() -> ExitCode {
    support::deployment::run("Valkey, one server", "valkey-server", Topology::One)
}
