//! `status --check` and the metrics agree on each kind of task failure, and on its cause.

use std::fs;

use rustix::process::Signal;
use serde_json::Value;

use crate::site::{Site, figure, now};

crate::scenarios! {
    a_command_that_crashes_on_every_node_is_critical on BOTH,
    a_failing_check_shows_with_its_output on FILE,
    a_failing_probe_and_a_failing_hook_show on FILE,
    partitions_and_workers_whose_commands_all_fail_are_critical on FILE,
    a_standby_is_no_problem_and_a_check_can_be_narrowed on FILE,
    a_file_that_cannot_be_rendered_shows on FILE,
    a_roll_out_that_has_failed_or_was_stopped_shows on FILE,
    a_frozen_candidate_shows on ETCD,
    an_election_whose_standby_fails_its_check_is_a_problem on FILE,
    a_failed_job_has_the_last_line_of_its_command on FILE,
    status_says_who_has_led_and_why_that_ended on FILE,
}

/// Waits for a problem with this cause and `words` in its name or message. The check must fail.
#[track_caller]
pub(crate) fn wait_for_problem(site: &Site, cause: &str, words: &str) {
    let began = now();
    site.wait(&format!("the problem {cause} with {words:?}"), || {
        let output = site.run("hactl --json status --check");
        let verdict: Value = serde_json::from_slice(&output.stdout).unwrap();
        let is_it =
            |it: &Value| it["cause"] == cause && format!("{} {}", it["name"], it["message"]).contains(words);
        let problem = verdict["problems"].as_array().unwrap().iter().find(|it| is_it(it));
        problem.inspect(|it| assert!(it["severity"] == "notice" || output.status.code() == Some(1))).is_some()
    });
    figure(format_args!("until {cause} shows, on {}", site.store), vec![began.elapsed()]);
}

#[track_caller]
fn wait_until_well(site: &Site) {
    site.wait("that all is well", || site.run("hactl status --check").stdout == b"all is well\n");
    site.ok("hactl status --check");
}

fn a_command_that_crashes_on_every_node_is_critical(site: &Site) {
    let line = "hactl run --lead bot --restart --give-way-after 1 -- sh -c 'exit 3'";
    let _nodes = ["a", "b"].map(|node| site.start(node, line));
    for node in ["a", "b"] {
        wait_for_problem(site, "held-back", &format!("{node}/bot"));
    }
    wait_for_problem(site, "no-leader", "exit code 3");
    site.wait("the same in the table", || site.ok("hactl status").contains("keeps failing at bot"));
    site.wait("the same in the metrics", || {
        site.ok("hactl metrics").contains(r#"cause="held-back",severity="warning"} 2"#)
    });
}

fn a_failing_check_shows_with_its_output(site: &Site) {
    site.write("check", "[ -e fit ] || { printf '\\033[31mdisk is full\\033[0m\\n'; exit 1; }\n");
    let _a = site.candidate("a", "--check 'sh check' --check-every 100ms");
    wait_for_problem(site, "unfit", "disk is full");
    assert!(!site.ok("hactl status").contains("[31m"));
    site.ok("hactl status --check=CRITICAL");
    site.write("fit", "");
    site.wait_for_start(0);
    wait_until_well(site);
    site.wait("the state of the task", || site.ok("hactl status nodes a/e").contains("running for"));
}

fn a_failing_probe_and_a_failing_hook_show(site: &Site) {
    let _a = site.candidate("a", "--restart --probe false --probe-start 100ms --check-every 100ms");
    let _b = site.start("b", "hactl run --lead f --restart --on granted=false -- sleep 3600");
    wait_for_problem(site, "no-leader", "probe");
    wait_for_problem(site, "no-leader", "hook");
    site.wait("a critical verdict", || site.run("hactl status --check=critical").status.code() == Some(1));
}

fn partitions_and_workers_whose_commands_all_fail_are_critical(site: &Site) {
    let _a = site.start("a", "hactl run --partitions p/1 --give-way-after 1 -- sh -c 'exit 3'");
    site.wait_for_text("a.log", "is paused for");
    wait_for_problem(site, "failing", "partition 0: the command has ended (exit code 3)");
    site.write("send", "[ $HA_ITEM = good ] || { echo no route >&2; exit 1; }\n");
    let _b = site.start("b", "hactl work-set run w --backoff 1h -- sh send");
    ["1", "2", "3"].iter().for_each(|id| drop(site.ok(&format!("hactl work-set add w {id}"))));
    wait_for_problem(site, "failing", "at w: no route");
    site.ok("hactl work-set add w good");
    site.wait("that the worker is well", || site.run("hactl status nodes b --check").status.success());
}

fn a_standby_is_no_problem_and_a_check_can_be_narrowed(site: &Site) {
    assert!(site.ok("hactl status --check").contains("no node is connected"));
    let _nodes = ["a", "b"].map(|node| site.candidate(node, "--join g"));
    wait_for_problem(site, "partly-ready", "1 of 2");
    site.ok("hactl status --check");
    site.ok("hactl work-set add w item");
    for (scope, code) in [("", 1), ("work-sets", 1), ("w", 1), ("elections", 0), ("e", 0), ("misspelt", 1)] {
        assert_eq!(site.run(&format!("hactl status {scope} --check")).status.code(), Some(code), "{scope}");
    }
}

fn a_file_that_cannot_be_rendered_shows(site: &Site) {
    site.write("t", "text");
    site.write("a.toml", "[[render]]\nsource = 't'\ndestination = 'out'\nverify = 'test -e sound'\n");
    let _a = site.start("a", "hactl serve -c a.toml");
    wait_for_problem(site, "failing", "out");
    site.write("sound", "");
    site.wait_for_text("out", "text");
    wait_until_well(site);
}

fn a_roll_out_that_has_failed_or_was_stopped_shows(site: &Site) {
    let script = "while [ -e hold ]; do sleep 0.05; done\n\
        [ $HA_ROLLOUT_VALUE != bad ] || { echo 'no such pack' >&2; exit 3; }\n";
    site.write("install.sh", script);
    let start = |node| {
        site.start(node, &format!("hactl install --rollout packs --state {node}.state -- sh install.sh"))
    };
    let _nodes = ["a", "b"].map(start);
    site.ok("hactl rollout publish packs v1 --one-at-a-time --min 2 --timeout 80s");
    wait_until_well(site);
    assert!(!site.run("hactl rollout publish packs bad --timeout 80s").status.success());
    wait_for_problem(site, "failing", "no such pack");

    site.write("hold", "");
    site.ok("hactl rollout publish packs v3 --no-wait");
    site.ok("hactl rollout stop packs");
    fs::remove_file(site.path("hold")).unwrap();
    wait_for_problem(site, "stalled", "the roll-out of version");
    site.ok("hactl rollout resume packs");
    wait_until_well(site);
}

fn a_frozen_candidate_shows(site: &Site) {
    let mut a = site.candidate("a", "");
    site.wait_for_start(0);
    let mut b = site.candidate("b", "--ttl 60s");
    site.wait_until_standing("b");
    b.signal(Signal::STOP);
    a.signal(Signal::TERM);
    wait_for_problem(site, "electing", "b/e is next");
    b.signal(Signal::CONT);
    wait_until_well(site);
}

fn a_failed_job_has_the_last_line_of_its_command(site: &Site) {
    let line =
        "hactl run --job nightly --once-per 3650d -- sh -c 'echo early >&2; echo no table >&2; exit 3'";
    site.fails(line, 3, "early\nno table\n");
    wait_for_problem(site, "failed", "no table (exit code 3)");
}

fn status_says_who_has_led_and_why_that_ended(site: &Site) {
    site.ok("hactl run --lead e -- true");
    site.run("hactl run --lead e -- sh -c 'exit 3'");
    for (number, signal) in [Signal::TERM, Signal::KILL].into_iter().enumerate() {
        let mut node = site.candidate("a", "");
        site.wait_for_start(number);
        node.signal(signal);
        node.code(site);
    }
    wait_for_problem(site, "no-leader", "a/e has vanished");
    let terms = site.json("status elections e")["elections"][0]["terms"].clone();
    let ends: Vec<_> = terms.as_array().unwrap().iter().map(|term| term["end"].as_str().unwrap()).collect();
    assert_eq!(ends, ["vanished", "resigned", "failed", "resigned"]);
    assert_eq!(terms[0]["token"], site.starts()[1].token);
    assert!(site.ok("hactl status elections e").contains("the command has ended: exit code 3"));
    // The fix that the guide recommends for an election that is no longer used.
    site.ok("hactl run --lead e -- true");
    site.ok("hactl status --check");
}

fn an_election_whose_standby_fails_its_check_is_a_problem(site: &Site) {
    site.ok("hactl run --lead bot -- true");
    let _standby = site.start("a", "hactl run --lead bot --check 'test -e fit' -- sleep 600");
    wait_for_problem(site, "unfit", "a/bot");
    site.write("fit", "");
    wait_until_well(site);
}
