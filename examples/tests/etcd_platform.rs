//! The platform on a real cluster of etcd, whose members are killed while it runs.

mod on_servers;

use std::process::ExitCode;

use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::{Test, need, run_trials, trials};

fn main() -> ExitCode {
    let tests: &[Test] = ha_conformance::tests!("etcd":
        the_platform_passes_its_verification_while_members_of_its_store_are_killed,
    );
    run_trials(1, trials(&[], &[tests]))
}

fn the_platform_passes_its_verification_while_members_of_its_store_are_killed() {
    let etcd = need(Etcd::builder().members(3).start());
    let hosts: Vec<String> =
        etcd.members().iter().map(|member| member.client_address().to_string()).collect();
    let url = format!("etcd://{}", hosts.join(","));
    on_servers::passes_its_verification(
        &url,
        on_servers::Pace::default(),
        |member| etcd.member(member).kill(),
        |member| etcd.member(member).start(),
    );
}
