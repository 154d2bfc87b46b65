//! Runs the conformance suite on Consul.
#![expect(clippy::unwrap_used, reason = "a case fails by panicking")]

mod setup;

use std::process::ExitCode;

use ha_conformance::servers::consul::Consul;

fn main() -> ExitCode {
    ha_backend_consul::register().unwrap();
    ha_conformance::cas::run(Consul::start().map(setup::Setup))
}
