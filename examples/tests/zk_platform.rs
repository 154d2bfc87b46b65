//! The platform on a real ensemble of ZooKeeper, whose servers are killed while it runs.

mod on_servers;

use std::process::ExitCode;

use ha_conformance::servers::zookeeper::ZooKeeper;
use ha_conformance::servers::{Test, need, run_trials, trials};

fn main() -> ExitCode {
    let tests: &[Test] = ha_conformance::tests!("zk":
        the_platform_passes_its_verification_while_servers_of_its_store_are_killed,
    );
    run_trials(1, trials(&[], &[tests]))
}

/// A grant is valid for half of the ttl here. On a busy machine, the loss of ZooKeeper's leader
/// takes one second of that.
const PACE: on_servers::Pace = on_servers::Pace { ttl: 4, together: 4, patience: 8 };

fn the_platform_passes_its_verification_while_servers_of_its_store_are_killed() {
    let zookeeper = need(ZooKeeper::builder().members(3).start());
    // The last release does not know this option, so its soak runs on the newest servers instead.
    let options = if std::env::var_os("HA_TEST_BESIDE").is_some() { "" } else { "?release=any" };
    let url = format!("zk://{}/platform{options}", zookeeper.addresses().join(","));
    on_servers::passes_its_verification(
        &url,
        PACE,
        |member| zookeeper.member(member).kill(),
        |member| zookeeper.member(member).start(),
    );
}
