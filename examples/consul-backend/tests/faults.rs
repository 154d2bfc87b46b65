//! Runs the fault scenarios on Consul, and kills and freezes holders.
#![expect(clippy::unwrap_used, reason = "a trial fails by panicking")]

mod setup;

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use ha_conformance::cas::{self, CasSetup};
use ha_conformance::servers::consul::Consul;
use ha_conformance::servers::testbed::Testbed;
use ha_conformance::servers::{holder, need, run_trials, trial};
use ha_core::{StoreUrl, backend};

const TESTBED: Testbed<Consul> = Testbed::new(
    |consul| format!("consul://{}", consul.address()),
    |url| backend::open_registered(&StoreUrl::parse(url).unwrap()).unwrap(),
    Duration::from_secs(3),
);

fn main() -> ExitCode {
    ha_backend_consul::register().unwrap();
    if let Some(ended) = holder::main(|url| TESTBED.connect_holder(url)) {
        return ended;
    }
    let mut trials =
        cas::scenarios(&Consul::start().map(|it| Arc::new(setup::Setup(it)) as Arc<dyn CasSetup>));
    let holders = || TESTBED.kill_and_freeze_holders(&need(Consul::start()));
    trials.push(trial("holders::killed_and_frozen_ones_never_overlap", &[], holders));
    run_trials(4, trials)
}
