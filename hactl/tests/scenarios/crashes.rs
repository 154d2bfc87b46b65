//! Crash detection with real processes. No session expires during these scenarios, so only a report
//! can end one.

use std::fs;
use std::path::PathBuf;
use std::thread::sleep;
use std::time::Duration;

use rustix::process::Signal;
use serde_json::json;

use crate::containers::{CONTAINER, first_process};
use crate::site::{Running, Site, is_running, rounds, send};

crate::scenarios! {
    the_guard_of_a_killed_hactl_has_its_session_ended_once_the_commands_are_dead on ETCD,
    a_hactl_that_dies_with_its_helpers_waits_for_an_empty_control_group on ETCD needs ["root"],
    a_watcher_sees_its_own_pid_namespace_and_no_other on ETCD needs ["root"],
    a_crash_among_many_costs_two_reports_at_most_and_one_survivor_is_enough on ETCD,
    a_watcher_that_is_short_of_descriptors_says_so on ETCD needs ["prlimit"],
    doctor_says_whether_it_works_and_no_command_inherits_it on ETCD,
}

const DETECTS: &str = "HA_CRASH_DETECTION=true HA_TTL=5m";

/// How long to wait to be sure that no report arrives.
const QUIET: Duration = Duration::from_secs(1);

fn candidate(site: &Site, node: &str, before: &str) -> Running {
    site.start(node, &format!("{DETECTS} {before} hactl run --lead e -- sh service {node}"))
}

/// Starts a watcher, and waits until it is active.
fn watcher(site: &Site, node: &str, before: &str) -> Running {
    let watcher = site.start(node, &format!("{DETECTS} {before} hactl --verbose crashes watch"));
    site.wait_for_text(&format!("{node}.log"), "crash detection is on");
    watcher
}

/// Waits until the process `watcher` has a pidfd for the process `watched`.
fn wait_until_watched(site: &Site, watcher: u32, watched: u32) {
    let is_pidfd = |file: fs::DirEntry| {
        fs::read_to_string(file.path()).is_ok_and(|it| it.contains(&format!("\nPid:\t{watched}\n")))
    };
    site.wait("the watch", || {
        fs::read_dir(format!("/proc/{watcher}/fdinfo")).unwrap().flatten().any(is_pidfd)
    });
}

/// The nodes whose crashes are recorded.
fn crashed(site: &Site) -> Vec<String> {
    let list = site.json("crashes list");
    list["crashes"].as_array().unwrap().iter().map(|it| it["node"].as_str().unwrap().to_owned()).collect()
}

fn the_guard_of_a_killed_hactl_has_its_session_ended_once_the_commands_are_dead(site: &Site) {
    let mut a = candidate(site, "a", "");
    site.wait_for_start(0);
    let mut b = candidate(site, "b", "");
    site.wait_until_standing("b");
    site.write("hactl.toml", "an edit that is half done");
    a.0.kill();
    assert_eq!(site.wait_for_start(1).predecessor, "vanished a/e");
    site.write("hactl.toml", "");
    let term = &site.json("status elections e")["elections"][0]["terms"][1];
    assert_eq!((&term["end"], &term["crash"]["node"]), (&json!("vanished"), &json!("a/e")));
    assert!(site.ok("hactl status elections e").contains("reported by a/hactl/"));
    site.wait_for_text("a.log", "has crashed");
    b.signal(Signal::TERM);
    b.code(site);
    assert_eq!(crashed(site), ["a/e"]);
}

/// A cgroup that simulates a systemd unit.
struct Unit(PathBuf);

impl Unit {
    fn new() -> Self {
        let mounts = ["/sys/fs/cgroup", "/sys/fs/cgroup/unified"].map(PathBuf::from);
        let mount = mounts.iter().find(|mount| mount.join("cgroup.controllers").exists()).unwrap();
        let own = fs::read_to_string("/proc/self/cgroup").unwrap();
        let own = own.lines().find_map(|line| line.strip_prefix("0::/")).unwrap();
        let unit = Self(mount.join(own).join(format!("hactl-unit-{}", std::process::id())));
        fs::create_dir_all(unit.0.join(".control")).unwrap();
        unit
    }

    /// The command prefix that runs a program in `subgroup`.
    fn enter(&self, subgroup: &str) -> String {
        let group = self.0.join(subgroup);
        format!("sh -c 'echo 0 >$0/cgroup.procs && exec env INVOCATION_ID=this \"$@\"' {}", group.display())
    }

    fn kill(&self) {
        for pid in fs::read_to_string(self.0.join("cgroup.procs")).unwrap().lines() {
            send(pid.parse().unwrap(), Signal::KILL);
        }
    }
}

impl Drop for Unit {
    fn drop(&mut self) {
        fs::write(self.0.join("cgroup.kill"), "1").ok();
        fs::remove_dir(self.0.join(".control")).and_then(|()| fs::remove_dir(&self.0)).ok();
    }
}

fn a_hactl_that_dies_with_its_helpers_waits_for_an_empty_control_group(site: &Site) {
    let (unit, neighbour) = (Unit::new(), watcher(site, "w", ""));
    let mut a = candidate(site, "a", &unit.enter(""));
    let first = site.wait_for_start(0);
    let _b = candidate(site, "b", "");
    site.wait_until_standing("b");
    wait_until_watched(site, neighbour.0.id(), a.0.id());
    // Freeze all three first: each would clean up after the others, and resume a stopped child.
    let (guard, keeper) = (a.guard(), a.keeper());
    a.0.stop();
    for pid in [guard, keeper] {
        send(pid, Signal::STOP);
        site.wait("the stop", || fs::read_to_string(format!("/proc/{pid}/stat")).unwrap().contains(") T "));
    }
    [keeper, guard].into_iter().for_each(|pid| send(pid, Signal::KILL));
    a.0.kill();
    site.assert_soon("the end of the command", || !is_running(first.pid));

    let report = format!("{} hactl crashes report", unit.enter(".control"));
    site.fails(&report, 1, "still runs");
    sleep(QUIET);
    assert!(is_running(first.grandchild) && site.starts().len() == 1 && crashed(site).is_empty());
    unit.kill();
    let on_a_clone = report.replace("=this", "=other");
    site.wait("the group is empty", || site.run(&on_a_clone).status.success());
    assert!(crashed(site).is_empty());
    site.wait("the report", || site.run(&report).status.success());
    assert_eq!(site.wait_for_start(1).node, "b");
    assert_eq!(crashed(site), ["a/e"]);
}

/// As in a pod with `shareProcessNamespace`, whose containers each have their own `/proc`.
fn a_watcher_sees_its_own_pid_namespace_and_no_other(site: &Site) {
    let _on_host = watcher(site, "host", "");
    let pod = site.start("pod", &format!("{CONTAINER} sh -c 'echo >paused; sleep 3600 & wait'"));
    site.wait_for_text("paused", "\n");
    let enter = format!("nsenter --target {} --pid unshare --mount-proc", first_process(&pod));
    let [sidecar, service] = ["sidecar", "service"].map(|node| watcher(site, node, &enter));
    let alone = watcher(site, "alone", CONTAINER);
    wait_until_watched(site, first_process(&sidecar), first_process(&service));
    for container in [&alone, &service] {
        send(first_process(container), Signal::KILL);
    }
    site.wait("the report", || !crashed(site).is_empty());
    send(first_process(&sidecar), Signal::KILL);
    sleep(QUIET);
    assert_eq!(crashed(site), ["service/crash-watcher"]);
    site.wait("one session has ended", || !site.ok("hactl status nodes").contains("service/"));
    let nodes = site.ok("hactl status nodes");
    assert!(nodes.contains("alone/") && nodes.contains("sidecar/"), "{nodes}");
}

fn a_crash_among_many_costs_two_reports_at_most_and_one_survivor_is_enough(site: &Site) {
    let nodes = Vec::from_iter((0..rounds(6, 200)).map(|number| format!("n{number}")));
    let mut processes = Vec::from_iter(nodes.iter().map(|node| watcher(site, node, "")));
    let pids = Vec::from_iter(processes.iter().map(|process| process.0.id()));
    // Each process discovers the others in the order in which they started.
    for watcher in [pids[0], pids[pids.len() / 2]] {
        wait_until_watched(site, watcher, *pids.last().unwrap());
    }
    drop(processes.pop());
    site.wait("the report", || crashed(site).len() == 1);
    sleep(QUIET);
    let reporters = nodes.iter().filter(|node| site.read(&format!("{node}.log")).contains("has crashed"));
    assert!(reporters.into_iter().all(|node| nodes[..2].contains(node)));

    let _survivor = processes.remove(nodes.len() / 2);
    processes.iter_mut().for_each(|process| process.signal(Signal::KILL));
    site.wait("one node is left", || site.ok("hactl status nodes").matches("/crash-watcher").count() == 1);
    assert!(crashed(site).len() > 1);
}

fn a_watcher_that_is_short_of_descriptors_says_so(site: &Site) {
    let short = watcher(site, "short", "");
    // A quarter of this limit would be enough, but all descriptors below it are in use.
    site.ok(&format!("prlimit --pid {} --nofile=8", short.0.id()));
    let _other = watcher(site, "other", "");
    site.wait_for_text("short.log", "some processes on this host are not watched");
}

fn doctor_says_whether_it_works_and_no_command_inherits_it(site: &Site) {
    assert!(site.ok("hactl doctor").contains("--crash-detection would work"));
    assert!(site.ok("hactl --crash-detection doctor").contains("detection is on, and works on this host"));
    let printed =
        site.ok("HA_CRASH_DETECTION=True hactl run --lock l -- sh -c 'echo ${HA_CRASH_DETECTION-unset}'");
    assert_eq!(printed, "unset\n");
    site.fails("HA_CRASH_DETECTION=maybe hactl status", 2, "true or false");
    site.fails("hactl crashes report", 1, "ExecStopPost");
    assert!(crashed(site).is_empty());
}

/// `a` runs one release. `b` and the operator run the other.
pub(crate) fn each_release_reports_a_crash_of_the_other(site: &Site) {
    let [a, mut b] = ["a", "b"].map(|node| watcher(site, node, ""));
    wait_until_watched(site, a.0.id(), b.0.id());
    b.0.kill();
    site.wait("the report", || crashed(site) == ["b/crash-watcher"]);
    site.wait("the end of the session", || !site.ok("hactl status nodes").contains("b/crash-watcher"));
}
