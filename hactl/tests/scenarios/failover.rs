//! Two commands of one grant never run at once, whatever happens to `hactl` or to its store.

use std::thread::sleep;
use std::time::Duration;

use ha_conformance::servers::Direction;
use rustix::process::Signal;

use crate::site::{Running, Site, Store, child_named, figure, is_running, is_soak, now, rounds, send};

crate::scenarios! {
    a_leader_that_is_cut_off_is_dead_before_the_next_one_starts on ETCD,
    a_short_outage_changes_nothing on BOTH,
    no_descendant_survives_a_killed_or_frozen_supervisor on BOTH,
    a_frozen_hactl_loses_its_command_and_stands_again on BOTH,
    a_restart_waits_for_the_commands_of_its_predecessor on BOTH,
    a_command_that_forks_without_end_is_killed on FILE,
    the_judge_sees_two_services_when_a_frozen_node_is_declared_dead on ETCD,
    a_lost_lock_ends_hactl_with_120 on ETCD,
    a_late_write_changes_nothing on BOTH_AND_POSTGRES,
    a_standby_only_renews_its_session on ETCD,
}

const NODES: [&str; 2] = ["a", "b"];

fn a_leader_that_is_cut_off_is_dead_before_the_next_one_starts(site: &Site) {
    let ways = [site.proxy(), site.proxy()];
    let _nodes = [0, 1].map(|at| site.candidate(NODES[at], &format!("--url {}", ways[at].1)));
    let mut times = Vec::new();
    for round in 0..rounds(2, 100) {
        let leader = usize::from(site.wait_for_start(round).node == "b");
        site.wait_until_standing(NODES[1 - leader]);
        let (proxy, began) = (&ways[leader].0, now());
        // A refused connection is noticed immediately; a silent one never is.
        if round % 2 == 0 {
            proxy.cut()
        } else {
            proxy.hold(Direction::ToServer)
        }
        let next = site.wait_for_start(round + 1);
        times.push(began.elapsed());
        assert_eq!(next.predecessor, format!("vanished {}/e", NODES[leader]));
        proxy.heal();
    }
    assert!(site.read("journal").contains("stopping"), "the stop signal comes before SIGKILL");
    figure(format_args!("from a cut to the next start, ttl {:?}", site.ttl()), times);
}

fn a_short_outage_changes_nothing(site: &Site) {
    let way = (site.store != Store::File).then(|| site.proxy());
    let url = way.as_ref().map_or(&site.url, |(_, url)| url);
    let hook = |event| format!("--on '{event}=sh -c \"echo $HA_EVENT >>hooks\"'");
    let hooks = ["granted", "suspect", "recovered", "lost", "released"].map(hook).join(" ");
    let ttl = site.ttl() * 5 / 2;
    let _node = site.candidate("a", &format!("--url {url} --ttl {ttl:?} {hooks}"));
    let start = site.wait_for_start(0);
    if let Some((proxy, _)) = &way {
        proxy.cut();
        site.wait_for_text("hooks", "suspect");
        proxy.heal();
        site.wait_for_text("hooks", "recovered");
    } else {
        let other_program = rusqlite::Connection::open(site.path("store.db")).unwrap();
        other_program.execute_batch("BEGIN EXCLUSIVE").unwrap();
        sleep(Duration::from_secs(3));
    }
    // By then every deadline from before the outage has passed.
    sleep(Duration::from_secs(10));
    assert!(is_running(start.pid) && site.lines("journal").len() == 1, "{}", site.read("journal"));
    let hooks = site.lines("hooks");
    assert!(
        hooks[0] == "granted" && hooks[1..].iter().all(|it| it == "suspect" || it == "recovered"),
        "{hooks:?}"
    );
}

/// The fault that each round injects. Each one ends the leader's command.
const BLOWS: [fn(&mut Running); 6] = [
    |hactl| hactl.signal(Signal::KILL),
    |hactl| send(hactl.guard(), Signal::KILL),
    |hactl| send(hactl.keeper(), Signal::KILL),
    |hactl| {
        send(hactl.guard(), Signal::STOP);
        sleep(Duration::from_millis(300));
        hactl.signal(Signal::KILL);
    },
    |hactl| {
        send(hactl.keeper(), Signal::STOP);
        hactl.signal(Signal::KILL);
    },
    |hactl| {
        let (guard, keeper) = (hactl.guard(), hactl.keeper());
        hactl.0.stop();
        send(keeper, Signal::KILL);
        send(guard, Signal::KILL);
        hactl.0.resume();
    },
];

fn no_descendant_survives_a_killed_or_frozen_supervisor(site: &Site) {
    let mut nodes = NODES.map(|node| site.candidate(node, ""));
    let mut times = Vec::new();
    for round in 0..rounds(BLOWS.len(), 102) {
        let start = site.wait_for_start(round);
        let leader = usize::from(start.node == "b");
        site.wait_until_standing(NODES[1 - leader]);
        BLOWS[round % BLOWS.len()](&mut nodes[leader]);
        let began = now();
        let code = nodes[leader].code(site);
        assert!(code == 137 || code == 125, "round {round}: exit code {code}");
        // Restart as a supervisor would: immediately, and under the same name.
        nodes[leader] = site.candidate(NODES[leader], "");
        site.assert_soon("the end of the tree", || !is_running(start.pid) && !is_running(start.grandchild));
        times.push(began.elapsed());
    }
    site.wait_for_start(times.len());
    figure(format_args!("from a kill until the tree is gone, on {}", site.store), times);
}

fn a_frozen_hactl_loses_its_command_and_stands_again(site: &Site) {
    let mut nodes = NODES.map(|node| site.candidate(node, ""));
    let mut times = Vec::new();
    for round in 0..rounds(2, 100) {
        let leader = usize::from(site.wait_for_start(round).node == "b");
        site.wait_until_standing(NODES[1 - leader]);
        let (guard, began) = (nodes[leader].guard(), now());
        nodes[leader].0.stop();
        if round % 2 == 1 {
            send(guard, Signal::STOP);
        }
        assert_eq!(site.wait_for_start(round + 1).node, NODES[1 - leader]);
        times.push(began.elapsed());
        nodes[leader].0.resume();
    }
    figure(format_args!("from a freeze to the next start, ttl {:?}, on {}", site.ttl(), site.store), times);
}

/// The guard and the keeper are frozen, so the command outlives `hactl`.
fn a_restart_waits_for_the_commands_of_its_predecessor(site: &Site) {
    // The outer `hactl` adopts the stopped guard within the same Unix session. The kernel would send
    // SIGCONT to an orphaned process group.
    site.write("inner", "echo $$ >pid; exec hactl --ttl 60s run --lead e -- sh service a\n");
    let outer = site.start("outer", "hactl run --join g -- sh -c 'HA_NODE=a sh inner; sleep 3600'");
    let start = site.wait_for_start(0);
    let hactl = site.read("pid").trim().parse().unwrap();
    let guard = child_named(hactl, "ha-guard");
    for pid in [hactl, guard, child_named(guard, "ha-keeper")] {
        send(pid, Signal::STOP);
        site.wait("the stop", || {
            std::fs::read_to_string(format!("/proc/{pid}/stat")).unwrap().contains(") T ")
        });
    }
    send(hactl, Signal::KILL);
    let _restart = site.candidate("a", "--ttl 60s --connect-timeout 90s");
    sleep(Duration::from_secs(3));
    assert!(is_running(start.pid));
    assert_eq!(site.starts().len(), 1, "unsafe: the restart did not wait");
    send(guard, Signal::CONT);
    site.wait_for_start(1);
    drop(outer);
}

fn a_command_that_forks_without_end_is_killed(site: &Site) {
    // Each process starts the next in a new session and exits. The file ends a runaway chain.
    site.write("hop", "[ -e $SITE/hop ] && [ $1 -gt 0 ] && setsid sh $SITE/hop $(($1 - 1)) &\n");
    site.write(
        "chain",
        "exec 9>>flock; flock 9; sh hop 100000; sh hop 100000; echo >began; exec sleep 3600\n",
    );
    let mut hactl = site.start("a", "hactl run --lead e -- sh chain");
    site.wait_for_text("began", "\n");
    let _next = site.candidate("b", "");
    site.wait_until_standing("b");
    hactl.signal(Signal::KILL);
    site.wait_for_start(0);
}

/// Negative control: an operator frees the grant too early, and the checker must detect it.
fn the_judge_sees_two_services_when_a_frozen_node_is_declared_dead(site: &Site) {
    let mut frozen = site.candidate("a", "--ttl 60s");
    site.wait_for_start(0);
    let _next = site.candidate("b", "--ttl 60s");
    site.wait_until_standing("b");
    frozen.0.stop();
    site.fails("hactl end a", 2, "--dead");
    site.ok("hactl end a --dead");
    site.wait_for_text("journal", "overlap b");
    site.fails("hactl end nowhere --dead", 1, "has no session");
}

fn a_lost_lock_ends_hactl_with_120(site: &Site) {
    let (proxy, url) = site.proxy();
    let hook = "--on 'lost=sh -c \"echo $HA_EVENT $HA_NAME >hooks\"'";
    let mut hactl = site.start("a", &format!("hactl --url {url} run --lock l {hook} -- sh service a 3600"));
    let start = site.wait_for_start(0);
    proxy.cut();
    assert_eq!(hactl.code(site), 120);
    assert!(!is_running(start.pid) && !site.read("journal").contains("stopped"));
    assert_eq!(site.read("hooks"), "lost l\n");
}

fn a_late_write_changes_nothing(site: &Site) {
    let mut old = site.candidate("a", "");
    let first = site.wait_for_start(0);
    site.ok(&format!("hactl store put cursors c 1 --fence {}", first.fence));
    let _new = site.candidate("b", "");
    site.wait_until_standing("b");
    old.0.stop();
    let second = site.wait_for_start(1);
    site.ok(&format!("hactl store put cursors c 2 --fence {}", second.fence));
    site.fails(&format!("hactl store put cursors c late --fence {}", first.fence), 5, "nothing was changed");
    site.fails(&format!("hactl store delete cursors c --fence {}", first.fence), 5, "nothing was changed");
    assert_eq!(site.ok("hactl store get cursors c"), "2");

    let database = rusqlite::Connection::open_in_memory().unwrap();
    database.execute_batch("CREATE TABLE cursor (token); INSERT INTO cursor VALUES (0)").unwrap();
    let write = |token: u64| {
        database.execute("UPDATE cursor SET token = ?1 WHERE token <= ?1", [token.cast_signed()])
    };
    assert_eq!([first.token, second.token, first.token].map(|token| write(token).unwrap()), [1, 1, 0]);
}

fn a_standby_only_renews_its_session(site: &Site) {
    let _leader = site.candidate("a", "--ttl 5m");
    site.wait_for_start(0);
    let (proxy, url) = site.proxy();
    let standby = site.candidate("b", &format!("--url {url} --ttl 5m"));
    site.wait_until_standing("b");
    let status = |pid: u32, field: &str| -> u64 {
        let status = std::fs::read_to_string(format!("/proc/{pid}/status")).unwrap();
        let line = status.lines().find_map(|line| line.strip_prefix(field)).unwrap();
        line.split_whitespace().next().unwrap().parse().unwrap()
    };
    let processes = [standby.0.id(), standby.guard()];
    let activity =
        || (proxy.passed(Direction::ToServer), processes.map(|pid| status(pid, "voluntary_ctxt_switches:")));
    // The ZooKeeper client pings an idle server, and the watches of PostgreSQL and MySQL poll.
    if !matches!(site.store, Store::ZooKeeper | Store::Postgres | Store::Mysql) {
        // A Redis watch polls again after three seconds.
        let quiet = Duration::from_secs(if matches!(site.store, Store::Redis) { 2 } else { 3 });
        site.wait(&format!("{quiet:?} in which it neither sends nor wakes"), || {
            let before = activity();
            sleep(quiet);
            activity() == before
        });
    }
    let own_memory: u64 = processes.iter().map(|pid| status(*pid, "RssAnon:")).sum();
    assert!(own_memory < 15 * 1024, "{own_memory} KiB");
    if is_soak() {
        println!("\nfigure: a standby and its guard have {own_memory} KiB of their own");
    }
}
