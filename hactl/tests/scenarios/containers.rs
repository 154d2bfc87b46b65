//! `hactl` as PID 1 of a PID namespace, and its restart in a new namespace.

use std::process::ExitCode;
use std::time::Duration;

use rustix::process::Signal;

use crate::site::{Running, Site, child_named, send};

crate::scenarios! {
    a_service_that_is_process_1_loses_no_sigterm_while_it_connects on ETCD needs ["root"],
    a_restarted_container_takes_its_name_over_only_if_it_is_told_to on ETCD needs ["root"],
    in_a_shared_pid_namespace_a_restart_needs_no_flag on ETCD needs ["root"],
    the_assertion_reaches_neither_a_command_nor_doctor on FILE,
}

pub(crate) const CONTAINER: &str = "unshare --pid --fork --kill-child --mount-proc";

/// If this variable is set, the test program acts as a service that uses the library. The value
/// names the file that the service waits for after each connection attempt.
const SERVICE: &str = "HA_TEST_SERVICE";

pub(crate) fn play_service() -> Option<ExitCode> {
    let gate = std::env::var(SERVICE).ok()?;
    let service = async {
        loop {
            let connected = ha::Config::from_env()?.connect().await;
            eprintln!("connected: {}", connected.is_ok());
            while !std::fs::exists(&gate).unwrap() {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            match connected {
                Err(error) if error.is_transient() || error.kind() == ha::ErrorKind::Timeout => {}
                connected => return connected?.terminated().await,
            }
        }
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let ended = runtime.block_on(Box::pin(service)).inspect_err(|error| eprintln!("{error}"));
    Some(ExitCode::from(u8::from(ended.is_err())))
}

pub(crate) fn first_process(container: &Running) -> u32 {
    let id = container.0.id();
    std::fs::read_to_string(format!("/proc/{id}/task/{id}/children")).unwrap().trim().parse().unwrap()
}

fn a_service_that_is_process_1_loses_no_sigterm_while_it_connects(site: &Site) {
    let program = std::env::current_exe().unwrap();
    let start = |name: &str, variables: &str| {
        site.start(name, &format!("{SERVICE}={name} {variables} {CONTAINER} {}", program.display()))
    };
    let end = |name: &str, mut service: Running| {
        send(first_process(&service), Signal::TERM);
        site.write(name, "");
        (service.code(site), site.read(&format!("{name}.log")).contains("has received SIGTERM"))
    };
    let (proxy, url) = site.proxy();
    proxy.hold(ha_conformance::servers::Direction::ToServer);
    let during = start("during", &format!("HA_URL={url} HA_CONNECT_TIMEOUT=1h"));
    site.wait("the attempt", || proxy.connections() > 0);
    assert_eq!(end("during", during), (1, true));

    let between = start("between", &format!("HA_URL={url} HA_CONNECT_TIMEOUT=200ms"));
    let after = start("after", "");
    site.wait_for_text("between.log", "connected: false");
    site.wait_for_text("after.log", "connected: true");
    assert_eq!([end("between", between), end("after", after)], [(1, true), (0, false)]);
}

fn a_restarted_container_takes_its_name_over_only_if_it_is_told_to(site: &Site) {
    // No session expires during this scenario.
    let start = |before: &str, flag: &str| {
        site.start("a", &format!("{before} {CONTAINER} hactl --ttl 5m {flag} run --lead e -- sh service a"))
    };
    // Keep each namespace open, because reuse of its id would prove the process dead.
    let mut namespaces = Vec::new();
    let mut kill = |mut container: Running| {
        namespaces.push(std::fs::File::open(format!("/proc/{}/ns/pid", first_process(&container))).unwrap());
        send(first_process(&container), Signal::KILL);
        container.code(site);
    };
    let wait_for_starts = |count| site.wait("the start", || site.starts().len() == count);
    let first = start("", "");
    wait_for_starts(1);
    kill(first);
    let patient = start("", "");
    site.wait_for_text("a.log", "waiting for its session to end");
    kill(patient);
    assert_eq!(site.starts().len(), 1);
    for (count, before, flag) in [(2, "", "--exclusive-identity"), (3, "HA_EXCLUSIVE_IDENTITY=true", "")] {
        let restart = start(before, flag);
        wait_for_starts(count);
        kill(restart);
    }
    assert!(site.ok("hactl run --help").contains("both run their commands"));
}

/// As with `shareProcessNamespace`: PID 1 only reaps, and each container has its own `/proc`.
fn in_a_shared_pid_namespace_a_restart_needs_no_flag(site: &Site) {
    let pod = site.start("pod", &format!("{CONTAINER} sh -c 'echo >paused; sleep 3600 & wait'"));
    site.wait_for_text("paused", "\n");
    let enter = format!("nsenter --target {} --pid unshare --mount-proc", first_process(&pod));
    for count in [1, 2] {
        let mut container = site.start("a", &format!("{enter} hactl --ttl 5m run --lead e -- sh service a"));
        site.wait("the start", || site.starts().len() == count);
        let hactl = first_process(&container);
        let guard = child_named(hactl, "ha-guard");
        send(hactl, Signal::KILL);
        container.code(site);
        site.wait("the end of the guard", || !std::fs::exists(format!("/proc/{guard}")).unwrap());
    }
}

fn the_assertion_reaches_neither_a_command_nor_doctor(site: &Site) {
    site.write("hactl.toml", "[store]\nexclusive_identity = true\n");
    assert_eq!(site.ok("hactl run --lock l -- printenv HA_EXCLUSIVE_IDENTITY"), "false\n");
    let _a = site.candidate("a", "");
    site.wait_for_start(0);
    site.fails("hactl --ttl 1m --node a doctor --lead e", 4, "its own --node");
}
