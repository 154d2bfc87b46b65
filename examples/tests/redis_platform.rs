//! The platform on real Redis servers. Their primaries are killed while it runs, and a sentinel
//! promotes replicas.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

mod on_servers;

use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::{Folder, Process, need, run_trials, testbed, trial};
use ha_conformance::{InTime, timed_out};

/// With a shorter time, a sentinel also declares the new primary dead while it is still connecting
/// to it.
const DOWN_AFTER: Duration = Duration::from_secs(2);

/// Sessions must outlive a failover of about four seconds. After a failover the store grants
/// nothing and ends no session for the longest ttl.
const PACE: on_servers::Pace = on_servers::Pace { ttl: 10, together: 22, patience: 20 };

fn main() -> ExitCode {
    let name = "redis::the_platform_passes_its_verification_while_primaries_of_its_store_are_replaced";
    let failovers = trial(name, &[], failovers);
    let name = "redis::a_namespace_is_upgraded_once_7cf2303_has_left_it_and_refuses_that_release";
    let upgrade = trial(name, &[], || testbed::run_on_one_thread(upgrade()))
        .with_ignored_flag(true)
        .with_kind("needs the platform of 7cf2303, which `cargo xtask soak upgrade redis` builds");
    run_trials(1, vec![failovers, upgrade])
}

fn failovers() {
    // Use one sentinel. Three sometimes fail to agree on which of them acts, and retry after six
    // seconds. That delay ends sessions, which is not the subject of this test.
    let redis = need(Redis::builder().replicas(2).sentinels(1).down_after(DOWN_AFTER).start());
    let sentinels = redis.sentinel_addresses().join(",");
    // These servers are new, so they can grant at once.
    let url = format!("redis+sentinel://{sentinels}/{}?first_use=grant", Redis::MASTER);
    on_servers::passes_its_verification(
        &url,
        PACE,
        |server| {
            redis.server(server).kill();
            // If it was the primary, it stays down until a replica is promoted.
            assert_ne!(redis.primary(), server);
        },
        |server| redis.server(server).start(),
    );
}

async fn upgrade() {
    let released = std::env::var(on_servers::BESIDE).unwrap();
    let redis = need(Redis::builder().start());
    let (server, folder) = (redis.server(0), Folder::new("upgrade"));
    let url = format!("redis://{}?first_use=grant", server.address());
    let log = |name: &str| folder.path().join(format!("{name}.log"));
    let said = |name| std::fs::read_to_string(log(name)).unwrap();
    let start = |name: &str, program: &str, more: &[&str]| {
        let output = folder.path().join(name);
        let arguments = ["--json", "--url", &url, "--output", output.to_str().unwrap()];
        Process::start(name, Path::new(program), arguments.iter().chain(more), log(name))
    };

    let mut old = start("old", &released, &[]);
    let deadlines = || server.tell(&["KEYS", "ha:{platform-*}:deadlines"]).pop();
    until("sessions", || deadlines().is_some_and(|key| server.tell(&["ZRANGE", &key, "0", "-1"]).len() > 2));
    let key = deadlines().unwrap();
    let builder = || ha::builder().namespace(key.split(['{', '}']).nth(1).unwrap()).node("new");
    let error = builder().connect_timeout(Duration::from_secs(2)).connect(&url).await.unwrap_err();
    assert!(error.to_string().contains("processes of an earlier release"), "{error}");
    // The new process keeps retrying, without disturbing the old processes.
    let node = builder().connect_timeout(LONG).connect(&url).await.unwrap();
    node.mutex("m").unwrap().acquire_timeout(LONG).await.in_time().release().await.unwrap();
    until("the end of the old platform", || !old.is_running());
    assert!(said("old").contains(r#""verdict":"passed""#), "{}", old.log_tail());

    // The new rig's observer is the first in its namespace, so the old nodes find the new format.
    let _mixed = start("mixed", env!("CARGO_BIN_EXE_platform"), &["--beside", &released]);
    until("the refusal of an old node", || said("mixed").contains("upgrade this process"));
}

/// Longer than the platform takes on one server.
const LONG: Duration = Duration::from_secs(120);

fn until(what: &str, mut is_so: impl FnMut() -> bool) {
    const STEPS: u32 = 2_400;
    let has_come = (0..STEPS).any(|_| {
        std::thread::sleep(LONG / STEPS);
        is_so()
    });
    if !has_come {
        timed_out(format!("not within {LONG:?}: {what}"));
    }
}
