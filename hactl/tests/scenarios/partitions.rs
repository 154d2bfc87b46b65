//! `hactl run --partitions`: each partition runs once, and moves only when its command is dead.

use std::collections::BTreeMap;
use std::fs;
use std::time::Duration;

use ha_conformance::servers::{Direction, Program};
use rustix::process::Signal;

use crate::address::Host;
use crate::site::{Running, Site, figure, is_running, is_soak, now, rounds};

crate::scenarios! {
    no_partition_runs_twice_on_three_hosts on ETCD needs ["root", "ip"],
    no_partition_runs_twice_behind_three_proxies on ETCD,
    a_partition_moves_only_when_its_command_is_dead on ETCD,
    weights_checks_and_drains_apply on BOTH,
    a_partition_that_keeps_failing_moves_alone on FILE,
    a_partition_that_fails_everywhere_stops_no_other on FILE,
    nodes_with_different_counts_never_run_together on BOTH,
    a_node_that_joins_again_waits_for_the_other_count on ETCD,
    serve_follows_an_edited_count on FILE,
    a_command_runs_for_each_name_of_a_file on BOTH,
    a_name_that_keeps_failing_moves_to_a_node_that_can_run_it on FILE,
    a_service_converts_to_names_host_by_host on BOTH,
    partitions_wait_for_the_minimum_and_for_a_restart on FILE,
    the_judge_sees_a_partition_that_runs_twice on FILE,
}

/// A partition's process tree shares one `flock`, which reveals whether an earlier tree still runs.
/// A file `crash-NODE-PARTITION` makes it fail. `$2` is the time that it takes to stop.
const PART: &str = r#"
exec 9>>"$SITE/flock-$HA_PARTITION"
flock -n 9 || echo "overlap $1 $HA_PARTITION" >>"$SITE/journal"
[ -e "$SITE/crash-$1-$HA_PARTITION" ] && { echo "crash $1 $HA_PARTITION" >>"$SITE/journal"; exit 1; }
setsid sleep 3600 &
trap 'sleep "${2:-0}"; echo "stopped $1 $HA_PARTITION" >>"$SITE/journal"; exit 0' TERM
echo "runs $1 $HA_PARTITION $HA_PARTITIONS $HA_TOKEN $$" >>"$SITE/journal"
while :; do sleep 3600 & wait $!; done
"#;

const NODES: [&str; 3] = ["a", "b", "c"];

/// The time a move may take beyond the ttl: the store's expiry delay, planning and startup.
const MARGIN: Duration = Duration::from_secs(4);

#[derive(Debug)]
struct Run {
    node: String,
    count: u32,
    pid: u32,
}

/// The running commands, keyed by partition.
fn running(site: &Site) -> BTreeMap<u32, Run> {
    let journal = site.read("journal");
    assert!(!journal.contains("overlap"), "unsafe: a partition ran twice:\n{journal}");
    let (mut runs, mut tokens) = (BTreeMap::new(), BTreeMap::new());
    for line in journal.lines().filter_map(|line| line.strip_prefix("runs ")) {
        let [node, partition, count, token, pid] = line.split(' ').collect::<Vec<_>>()[..] else { continue };
        let (partition, token): (u32, u64) = (partition.parse().unwrap(), token.parse().unwrap());
        // A command that restarts on the same node may keep its token.
        if let Some((before, its_token)) = tokens.insert(partition, (node, token)) {
            assert!(its_token < token || (before, its_token) == (node, token), "unsafe: tokens:\n{journal}");
        }
        let (count, pid) = (count.parse().unwrap(), pid.parse().unwrap());
        runs.insert(partition, Run { node: node.to_owned(), count, pid });
    }
    runs.retain(|_, run| is_running(run.pid));
    runs
}

/// Waits until `a`, `b` and `c` run the given numbers of partitions.
#[track_caller]
fn wait_for_shares(site: &Site, shares: [usize; 3]) {
    site.wait(&format!("the shares {shares:?}"), || {
        let runs = running(site);
        NODES.map(|node| runs.values().filter(|run| run.node == node).count()) == shares
    });
}

fn member(site: &Site, node: &str, flags: &str) -> Running {
    site.write("part", PART);
    site.start(node, &format!("hactl run {flags} -- sh part {node}"))
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Blow {
    Kill,
    Cut,
    Freeze,
    /// The node leaves gracefully, and rejoins.
    Leave,
}

/// Injects each fault into each node. `connect` connects or disconnects a node.
fn strike(site: &Site, count: usize, line: impl Fn(usize) -> String, connect: impl Fn(usize, bool)) {
    site.write("part", PART);
    let start =
        |at: usize| site.start(NODES[at], &format!("{} --partitions p/6 -- sh part {}", line(at), NODES[at]));
    let (mut nodes, mut times) = ([0, 1, 2].map(start), Vec::new());
    for (round, blow) in
        (0..count).zip([Blow::Cut, Blow::Kill, Blow::Freeze, Blow::Leave].into_iter().cycle())
    {
        wait_for_shares(site, [2; 3]);
        let (victim, began) = (round % 3, now());
        match blow {
            Blow::Kill => nodes[victim].signal(Signal::KILL),
            Blow::Cut => connect(victim, false),
            Blow::Freeze => nodes[victim].0.stop(),
            Blow::Leave => nodes[victim].signal(Signal::TERM),
        }
        wait_for_shares(site, [0, 1, 2].map(|at| if at == victim { 0 } else { 3 }));
        times.push(began.elapsed());
        // Check timing only in a soak run, which has the machine to itself.
        assert!(!is_soak() || times[round] < site.ttl() + MARGIN, "{blow:?} in round {round}: {times:.1?}");
        match blow {
            Blow::Cut => connect(victim, true),
            Blow::Freeze => nodes[victim].0.resume(),
            Blow::Kill | Blow::Leave => {
                assert_eq!(nodes[victim].code(site), if blow == Blow::Kill { 137 } else { 0 });
                nodes[victim] = start(victim);
            }
        }
    }
    wait_for_shares(site, [2; 3]);
    figure(format_args!("until all partitions run again, ttl {:?}, on {}", site.ttl(), site.store), times);
}

fn no_partition_runs_twice_on_three_hosts(site: &Site) {
    let switch = Host::new(site, "switch");
    switch
        .set_up(site, &["link add br0 type bridge", "address add 192.0.2.254/24 dev br0", "link set br0 up"]);
    let hosts = [0, 1, 2].map(|at| {
        let host = Host::new(site, NODES[at]);
        let cable = format!("link add port{at} type veth peer name eth0 netns {}", host.id());
        switch.set_up(site, &[&cable, &format!("link set port{at} master br0 up")]);
        host.set_up(site, &[&format!("address add 192.0.2.{}/24 dev eth0", at + 1), "link set eth0 up"]);
        host
    });
    let (etcd, url) = (Program::find("etcd").unwrap(), "http://192.0.2.254:2379");
    let flags = "--heartbeat-interval 50 --election-timeout 500";
    let etcd = format!("{etcd} --listen-client-urls {url} --advertise-client-urls {url} {flags}");
    let _etcd = site.start("etcd", &switch.line(&etcd));
    let connect = |at, is_in| {
        switch
            .set_up(site, &[&format!("link set port{at} {}", if is_in { "master br0" } else { "nomaster" })]);
    };
    strike(site, rounds(4, 100), |at| hosts[at].line("hactl --url etcd://192.0.2.254 run"), connect);
}

/// It needs no root, and runs on each kind of server.
fn no_partition_runs_twice_behind_three_proxies(site: &Site) {
    let ways = NODES.map(|_| site.proxy());
    let connect =
        |at: usize, is_in| if is_in { ways[at].0.heal() } else { ways[at].0.hold(Direction::ToServer) };
    strike(site, rounds(4, 24), |at| format!("hactl --url {} run", ways[at].1), connect);
}

fn a_partition_moves_only_when_its_command_is_dead(site: &Site) {
    site.write("part", PART);
    // The command takes longer to stop than a grant is valid.
    let slow = site.ttl().as_secs() + 1;
    let hook = "--on 'released=sh -c \"hactl store put c $HA_PARTITION v --fence $HA_FENCE\"'";
    let mut a = site.start("a", &format!("hactl run --partitions p/2 --stop 60s {hook} -- sh part a {slow}"));
    wait_for_shares(site, [2, 0, 0]);
    let _b = member(site, "b", "--partitions p/2");
    wait_for_shares(site, [1, 1, 0]);
    a.signal(Signal::TERM);
    wait_for_shares(site, [0, 2, 0]);
    assert_eq!(a.code(site), 0);
    let heads: Vec<String> = site.lines("journal").iter().map(|it| it.split(' ').take(2).collect()).collect();
    assert_eq!(heads[2..], ["stoppeda", "runsb", "stoppeda", "runsb"]);
    assert_eq!(
        site.json("store list c")["entries"].as_array().unwrap().len(),
        2,
        "the fence holds to the end"
    );
}

pub(crate) fn weights_checks_and_drains_apply(site: &Site) {
    site.write("fit", "");
    let _a = member(site, "a", "--partitions p/4 --weight 3 --check 'test -e fit' --check-every 200ms");
    let _b = member(site, "b", "--partitions p/4");
    let _c = member(site, "c", "--partitions p/4 --weight 0");
    wait_for_shares(site, [3, 1, 0]);
    fs::remove_file(site.path("fit")).unwrap();
    wait_for_shares(site, [0, 4, 0]);
    site.write("fit", "");
    wait_for_shares(site, [3, 1, 0]);
    site.ok("hactl drain a --wait 1m");
    assert!(running(site).values().all(|run| run.node != "a"), "a drain waits for the commands");
    wait_for_shares(site, [0, 4, 0]);
    site.ok("hactl undrain a");
    wait_for_shares(site, [3, 1, 0]);
    assert!(site.ok("hactl status partitions").contains("a/p"));
}

fn a_partition_that_keeps_failing_moves_alone(site: &Site) {
    // With this weight, `a` would keep every partition. One crashes, and one fails the probe.
    site.write("crash-a-0", "");
    site.write("probe", "[ $HA_PARTITION != 1 ] || [ ! -e crash-a-0 ]\n");
    let flags = "--weight 100 --give-way-after 2 --hold-back 8s --probe 'sh probe' --probe-start 2s";
    let _a = member(site, "a", &format!("--partitions p/3 {flags}"));
    site.wait_for_text("a.log", "partition 0 keeps failing");
    site.wait_for_text("a.log", "partition 1 keeps failing");
    let _b = member(site, "b", "--partitions p/3");
    site.wait("the moves", || running(site).values().map(|run| &run.node).eq(["b", "b", "a"]));
    fs::remove_file(site.path("crash-a-0")).unwrap();
    // `b` has a nonzero share, so it may keep one partition.
    wait_for_shares(site, [2, 1, 0]);
}

fn a_partition_that_fails_everywhere_stops_no_other(site: &Site) {
    site.write("crash-a-0", "");
    site.write("crash-b-0", "");
    let _nodes = ["a", "b"].map(|node| member(site, node, "--partitions p/4 --give-way-after 1"));
    let crashes = |node: &str| site.read("journal").matches(&format!("crash {node} ")).count();
    site.wait("that both have tried, and one tries on", || {
        crashes("a").min(crashes("b")) > 0 && crashes("a") + crashes("b") > 3 && running(site).len() == 3
    });
    ["crash-a-0", "crash-b-0"].iter().for_each(|name| fs::remove_file(site.path(name)).unwrap());
    wait_for_shares(site, [2, 2, 0]);
}

fn nodes_with_different_counts_never_run_together(site: &Site) {
    let mut a = member(site, "a", "--partitions p/2");
    wait_for_shares(site, [2, 0, 0]);
    let mut b = member(site, "b", "--partitions p/3");
    site.wait_for_text("b.log", "has 2 partitions on \"a/p\", and 3 here");
    let _c = member(site, "c", "--partitions p/1");
    site.wait_for_text("c.log", "and 1 here");
    a.signal(Signal::TERM);
    wait_for_shares(site, [0, 3, 0]);
    b.signal(Signal::TERM);
    wait_for_shares(site, [0, 0, 1]);
    let nodes: String = site.lines("journal").iter().map(|line| line.split(' ').nth(1).unwrap()).collect();
    assert_eq!(nodes, "aaaabbbbbbc");
}

fn a_node_that_joins_again_waits_for_the_other_count(site: &Site) {
    let mut a = member(site, "a", "--partitions p/2");
    wait_for_shares(site, [2, 0, 0]);
    let mut b = member(site, "b", "--partitions p/3");
    site.wait_for_text("b.log", "and 3 here");
    a.0.stop();
    wait_for_shares(site, [0, 3, 0]);
    a.0.resume();
    site.wait_for_text("a.log", "and 2 here");
    b.signal(Signal::TERM);
    wait_for_shares(site, [2, 0, 0]);
    let starts = site.lines("journal").into_iter().filter_map(|it| it.strip_prefix("runs ")?.chars().next());
    assert_eq!(starts.collect::<String>(), "aabbbaa");
}

fn serve_follows_an_edited_count(site: &Site) {
    site.write("part", PART);
    let file = |count| format!("[[run]]\npartitions = 'p/{count}'\ncommand = 'sh part a'\n");
    site.write("hactl.toml", &file(3));
    let mut serve = site.start("a", "hactl serve");
    wait_for_shares(site, [3, 0, 0]);
    site.write("hactl.toml", &file(2));
    serve.signal(Signal::HUP);
    site.wait("the new count", || running(site).values().map(|run| run.count).eq([2, 2]));
    serve.signal(Signal::TERM);
    assert_eq!((serve.code(site), running(site).len()), (0, 0));
}

/// Runs [`PART`] for the names `s0`, `s1` and so on, which stand for the same work as those numbers.
fn named_member(site: &Site, node: &str, flags: &str) -> Running {
    site.write("named", &format!("HA_PARTITION=${{HA_PARTITION_NAME#s}} HA_PARTITIONS=0\n{PART}"));
    site.start(node, &format!("hactl run --named-partitions p {flags} -- sh named {node}"))
}

pub(crate) fn a_command_runs_for_each_name_of_a_file(site: &Site) {
    site.write("list", "\u{feff}disk\r\n\r\n  $(touch x); 'ü' \r\ndisk\r\n");
    site.write("echo", "echo \"$HA_PARTITION_NAME$HA_PARTITION\" >>journal; exec sleep 3600");
    assert_eq!(site.json("partitions set p --from list --version 2")["added"], 2);
    assert_eq!(site.json("partitions set p other --version 1")["newer_version"], 2);
    assert!(!site.run("hactl partitions set p --from /dev/null --version 3").status.success());
    let _a = site.start("a", "hactl run --named-partitions p --at-most 2 -- sh echo");
    site.wait("two commands", || site.lines("journal").len() == 2);
    site.ok("hactl partitions add p mail");
    assert!(site.ok("hactl status partitions p").contains("no member has taken mail"));
    site.ok("hactl partitions remove p disk");
    site.wait_for_text("journal", "mail");
    let mut started = site.lines("journal");
    started.sort();
    assert_eq!(started, ["$(touch x); 'ü'", "disk", "mail"]);
    assert_eq!(
        site.json("partitions list p")["names"][1],
        serde_json::json!({ "name": "mail", "node": "a/p" })
    );
}

pub(crate) fn a_name_that_keeps_failing_moves_to_a_node_that_can_run_it(site: &Site) {
    site.ok("hactl partitions add p s0 s1 s2");
    site.write("crash-a-0", "");
    let _a = named_member(site, "a", "--can-run s0 --give-way-after 1");
    site.wait_for_text("journal", "crash a 0");
    let _others = [named_member(site, "b", "--can-run s1"), named_member(site, "c", "--can-run 's*'")];
    wait_for_shares(site, [0, 1, 2]);
}

/// `upgrade.rs` also runs this with a release as node `a`.
pub(crate) fn a_service_converts_to_names_host_by_host(site: &Site) {
    let mut a = member(site, "a", "--partitions p/2");
    wait_for_shares(site, [2, 0, 0]);
    site.ok("hactl partitions add p s0 s1");
    let _b = named_member(site, "b", "");
    site.wait("that b waits", || site.ok("hactl status partitions p").contains("1 idle member"));
    a.signal(Signal::TERM);
    wait_for_shares(site, [0, 2, 0]);
    a.code(site);
    assert_ne!(member(site, "a", "--partitions p/2").code(site), 0);
    let nodes: String = site.lines("journal").iter().map(|line| line.split(' ').nth(1).unwrap()).collect();
    assert_eq!(nodes, "aaaabb");
}

fn partitions_wait_for_the_minimum_and_for_a_restart(site: &Site) {
    let start = |node| member(site, node, "--partitions p/4 --min-members 2 --keep-for 1h");
    let (_a, mut b) = (start("a"), start("b"));
    wait_for_shares(site, [2, 2, 0]);
    b.signal(Signal::TERM);
    b.code(site);
    let _b = start("b");
    wait_for_shares(site, [2, 2, 0]);
    assert_eq!(site.read("journal").matches("runs a").count(), 2);
}

/// Negative control: two nodes that do not share a store.
fn the_judge_sees_a_partition_that_runs_twice(site: &Site) {
    let _nodes = ["a", "b"].map(|node| member(site, node, &format!("--namespace {node} --partitions p/1")));
    site.wait_for_text("journal", "overlap");
}
