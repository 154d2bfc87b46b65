//! The suite on a primary with two replicas and three sentinels.
#![expect(clippy::unwrap_used, reason = "a case fails by panicking")]

mod support;

use std::process::ExitCode;

use support::servers::Topology;

fn main() -> ExitCode {
    support::deployment::run("Redis, sentinels", "redis-server", Topology::Sentinels)
}
