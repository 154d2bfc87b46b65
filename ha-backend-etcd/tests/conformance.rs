//! The suite on one member.
#![expect(clippy::unwrap_used, reason = "a case fails by panicking")]

mod support;

use std::process::ExitCode;

use ha_conformance::servers::etcd::Etcd;

fn main() -> ExitCode {
    support::deployment::run("etcd, one member", Etcd::builder())
}
