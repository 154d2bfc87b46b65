//! Nodes of two releases take turns, so that each continues from the state that the other stored.
//!
//! Node `a` runs one release and node `b` the other. `upgrade.rs` creates the trials.

use std::thread::sleep;
use std::time::Duration;

use rustix::process::Signal;

use crate::site::{Running, Site};

/// How long to watch for a worker exceeding a limit.
const CHANCE: Duration = Duration::from_secs(1);

/// `a` is the first process in the store, so its release writes the format that `b` finds.
pub(crate) fn a_leader_stays_while_the_other_release_arrives(site: &Site) {
    let mut a = site.candidate("a", "");
    site.wait_for_start(0);
    let mut b = site.candidate("b", "");
    site.wait_until_standing("b");
    // During this time `a` must renew its session, on the format that `b` has left.
    sleep(site.ttl());
    assert_eq!(site.lines("journal").len(), 1, "the leader was disturbed:\n{}", site.read("a.log"));
    a.signal(Signal::TERM);
    assert_eq!(site.wait_for_start(1).node, "b");
    let _a = site.candidate("a", "");
    site.wait_until_standing("a");
    b.signal(Signal::KILL);
    assert_eq!(site.wait_for_start(2).node, "a");
}

pub(crate) fn both_releases_report_and_write_histories(site: &Site) {
    site.ok("hactl run --lead e -- true");
    let mut a = site.candidate("a", "");
    site.wait_for_start(0);
    let _b = site.candidate("b", "");
    site.wait_until_standing("b");
    site.wait("the report of a", || {
        site.json("status node a")["nodes"][0]["processes"][0]["tasks"][0]["state"] == "running"
    });
    assert!(!site.json("status").to_string().contains("not-reporting"));
    a.signal(Signal::TERM);
    site.wait_for_start(1);
    let terms = site.json("status elections e")["elections"][0]["terms"].clone();
    let nodes = terms.as_array().unwrap().iter().map(|term| &term["node"].as_str().unwrap()[..1]);
    assert_eq!(Vec::from_iter(nodes), ["b", "a", "o"]);

    // `a` takes over an item that has a history, and dead-letters it.
    site.ok("hactl work-set add w item");
    let line = "hactl work-set run w --max-failures 2 --backoff 3s -- sh -c 'echo $0 >&2; exit 75'";
    let mut worker = site.start("b", &format!("{line} first"));
    site.wait("a failure", || site.json("work-set show w item")["history"][0]["number"] == 1);
    worker.signal(Signal::TERM);
    worker.code(site);
    let _worker = site.start("a", &format!("{line} second"));
    site.fails("hactl work-set wait w --timeout 80s", 1, "dead letters");
    assert_eq!(site.json("work-set dead-letters w --newer-than 1h")["matching"], 1);
    assert_eq!(site.json("work-set redrive w --reason '* (exit code 75)'")["redriven"], 1);
}

pub(crate) fn both_releases_obey_a_number_of_permits_that_was_set(site: &Site) {
    let hold = |node: &str| {
        site.start(node, &format!("hactl run --permit runs=1 -- sh -c 'echo {node} >>ran; exec sleep 600'"))
    };
    let _first = hold("a");
    site.wait_for_text("ran", "a");
    site.ok("hactl permits runs 2");
    let _second = hold("b");
    site.wait_for_text("ran", "b");
    let try_on = |node: &str| site.start(node, "hactl run --permit runs=1 --try -- true").code(site);
    assert!(["a", "b"].into_iter().all(|node| try_on(node) != 0), "unsafe: a third holder");
}

pub(crate) fn each_release_succeeds_the_other_on_two_stores(site: &Site) {
    let second = format!("--second-url local://{}", site.path("second.db").display());
    let mut a = site.candidate("a", &second);
    let first = site.wait_for_start(0);
    let mut b = site.candidate("b", &second);
    site.wait_until_standing("b");
    a.signal(Signal::TERM);
    let second_term = site.wait_for_start(1);
    a.code(site);
    let _a = site.candidate("a", &second);
    site.wait_until_standing("a");
    b.signal(Signal::KILL);
    let third = site.wait_for_start(2);
    assert_eq!([&*second_term.node, &*third.node], ["b", "a"]);
    assert!(first.token < second_term.token && second_term.token < third.token);
}

pub(crate) fn each_release_counts_the_uses_of_the_other(site: &Site) {
    let acquire = |node: &str, timeout: &str| {
        site.start(node, &format!("hactl rate acquire mails 4/1h --timeout {timeout}")).code(site)
    };
    assert_eq!(["a", "b", "a", "b"].map(|node| acquire(node, "60s")), [0; 4]);
    assert_eq!(["a", "b", "a"].map(|node| acquire(node, "1s")), [1; 3], "unsafe: the rate is exceeded");
}

pub(crate) fn workers_of_both_keep_the_limits_and_the_headers(site: &Site) {
    site.write(
        "work",
        "echo $1 $HA_ITEM $HA_HEADER_TRACE >>journal; until [ -e go-$1 ]; do sleep 0.05; done",
    );
    site.ok("hactl work-set configure w --max-running 1 --rate-limit 3/1h");
    let add = |id: &str| site.ok(&format!("hactl work-set add w {id} --header trace=t{id}"));
    add("1");
    let mut a = worker(site, "a");
    site.wait_for_text("journal", "a 1 t1");
    add("2");
    let mut b = worker(site, "b");
    sleep(CHANCE);
    assert_eq!(site.lines("journal"), ["a 1 t1"], "unsafe: two items run");

    // `b` rescues the item of `a`, and exhausts the rate limit.
    site.write("go-b", "");
    a.signal(Signal::KILL);
    site.ok("hactl work-set wait w --timeout 80s");
    b.signal(Signal::TERM);
    assert_eq!(b.code(site), 0);
    add("3");
    let _workers = ["a", "b"].map(|node| worker(site, node));
    sleep(CHANCE);
    let mut attempts = site.lines("journal");
    attempts.sort_unstable();
    assert_eq!(attempts, ["a 1 t1", "b 1 t1", "b 2 t2"]);
}

pub(crate) fn a_tolerance_and_a_key_limit_keep_the_release_out(site: &Site) {
    let configure =
        |node: &str, flag: &str| site.start(node, &format!("hactl work-set configure w {flag}")).code(site);
    let is_new = configure("a", "--outage-tolerance off") == 0;
    let [new, old] = if is_new { ["a", "b"] } else { ["b", "a"] };
    site.write("work", "echo $1 $HA_ITEM >>journal");
    assert_eq!(configure(old, "--keys skip"), 0);
    let mut of_old = worker(site, old);
    for flag in ["--outage-tolerance 1m", "--key-limit k=2"] {
        assert_eq!(configure(new, flag), 1);
        site.wait_for_text(&format!("{new}.log"), "an earlier release uses it");
    }
    of_old.signal(Signal::TERM);
    of_old.code(site);
    assert_eq!(configure(new, "--outage-tolerance 1m --key-limit k=2"), 0);
    assert_eq!(site.start(new, "hactl work-set add w item --key k").code(site), 0);
    let _of_old = site.start(old, &format!("hactl work-set run w -- sh work {old}"));
    site.wait_for_text(&format!("{old}.log"), "cannot read settings");
    sleep(CHANCE);
    let _of_new = site.start(new, &format!("hactl work-set run w -- sh work {new}"));
    site.wait_for_text("journal", "item");
    assert_eq!(site.lines("journal"), [format!("{new} item")]);
}

fn worker(site: &Site, node: &str) -> Running {
    let worker = site.start(node, &format!("hactl work-set run w --parallel 2 -- sh work {node}"));
    let name = format!("{node}/w/{}", worker.0.id());
    site.wait(&name, || site.json("status work-sets w").to_string().contains(&name));
    worker
}
