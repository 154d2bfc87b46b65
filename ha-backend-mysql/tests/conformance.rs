//! The suite on one server: MariaDB, or MySQL with `HA_TEST_MYSQL=mysql`.
#![expect(clippy::unwrap_used, reason = "a case fails by panicking")]

mod support;

use std::process::ExitCode;
use std::time::Duration;

use ha_conformance::Need;
use ha_conformance::servers::setup::Setup;
use support::deployment::Database;

fn main() -> ExitCode {
    Setup::named("MySQL", Duration::from_secs(2)).without(&[Need::Touches]).run(Database::start)
}
