//! The suite on a cluster of three primaries, each with a replica.
#![expect(clippy::unwrap_used, reason = "a case fails by panicking")]

mod support;

use std::process::ExitCode;

use support::servers::Topology;

fn main() -> ExitCode {
    support::deployment::run("Redis, cluster", "redis-server", Topology::Cluster)
}
