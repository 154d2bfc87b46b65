//! The suite on one member of a newer release.
#![expect(clippy::unwrap_used, reason = "a case fails by panicking")]

mod support;

use std::process::ExitCode;

use ha_conformance::servers::etcd::Etcd;

fn main() -> ExitCode {
    support::deployment::run("etcd 3.5, one member", Etcd::builder().program("etcd-3.5"))
}
