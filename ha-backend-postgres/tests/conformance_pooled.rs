//! The suite through PgBouncer in transaction mode, which loses the bells.
#![expect(clippy::unwrap_used, reason = "a case fails by panicking")]

mod support;

use std::process::ExitCode;

use support::deployment::{self, Access};

fn main() -> ExitCode {
    deployment::run(Access::Pooled)
}
