//! Compiles what users of a release have written against today's crates.
//!
//! `api.rs` uses each public item of every release. `COMMIT/settings.rs` names the features, URL
//! options, variables and metrics that a release added. No pin is edited to fit a change: the change
//! has to keep what is used. `cargo xtask ci released` also compiles the programs of each release.
#![allow(
    clippy::all,
    dead_code,
    deprecated,
    missing_debug_implementations,
    missing_docs,
    unnameable_types,
    unreachable_pub,
    unused_imports,
    unused_qualifications,
    reason = "what was released stays as it is"
)]
#![allow(clippy::unimplemented, clippy::unwrap_used, clippy::wildcard_imports, reason = "as above")]

#[rustfmt::skip]
mod api;
#[path = "2ca5d23/settings.rs"]
mod settings_of_2ca5d23;
#[path = "43b8afe9/settings.rs"]
mod settings_of_43b8afe9;
#[path = "7421d15f/settings.rs"]
mod settings_of_7421d15f;
#[path = "7cf2303/settings.rs"]
mod settings_of_7cf2303;
#[path = "9db3a6d2/settings.rs"]
mod settings_of_9db3a6d2;
#[path = "a4be32a/settings.rs"]
mod settings_of_a4be32a;

use std::process::ExitCode;

use ha_conformance::Missing;
use ha_conformance::servers::{need, run_trials, trial};
use ha_core::tls::TlsFiles;

fn main() -> ExitCode {
    let tests = [
        settings_of_7cf2303::TESTS,
        settings_of_2ca5d23::TESTS,
        settings_of_a4be32a::TESTS,
        settings_of_7421d15f::TESTS,
        settings_of_43b8afe9::TESTS,
        settings_of_9db3a6d2::TESTS,
    ]
    .concat();
    let trials = tests.into_iter().map(|(name, test)| {
        trial(name, &[], move || {
            // Some of the URLs use TLS, and name no certificate authority.
            if name.contains("url") {
                need(TlsFiles::new(None, None, None).load("test URLs with TLS").map_err(Missing::new));
            }
            test();
        })
    });
    run_trials(2, trials.collect())
}
