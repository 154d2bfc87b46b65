//! The platform on a real MariaDB or MySQL, which crashes again and again while it runs.

mod on_servers;

use std::process::ExitCode;

use ha_conformance::servers::mysql::{Flavor, Mysql};
use ha_conformance::servers::{Test, need, run_trials, trials};

/// Sessions must outlive a restart of several seconds. After it the store grants nothing and ends no
/// session for the longest ttl.
const PACE: on_servers::Pace = on_servers::Pace { ttl: 10, together: 22, patience: 20 };

fn main() -> ExitCode {
    let tests: &[Test] = ha_conformance::tests!("mysql":
        the_platform_passes_its_verification_while_its_store_crashes,
    );
    run_trials(1, trials(&[], &[tests]))
}

fn the_platform_passes_its_verification_while_its_store_crashes() {
    let server = need(Mysql::start(Flavor::under_test(), &[]));
    on_servers::passes_its_verification(&server.url(), PACE, |_| server.kill(), |_| server.restart());
}
