//! The suite on a real API server.
#![expect(clippy::unwrap_used, reason = "a case fails by panicking")]

mod support;

use std::process::ExitCode;
use std::sync::Arc;

use ha_conformance::servers::kubernetes::Kubernetes;

fn main() -> ExitCode {
    ha_conformance::cas::run(Kubernetes::start().map(|cluster| support::Setup(Arc::new(cluster))))
}
