//! Items with keys, and workers that prefetch or keep items.

use rustix::process::Signal;
use serde_json::json;

use crate::problems::wait_for_problem;
use crate::site::{Site, rounds};

crate::scenarios! {
    the_commands_of_a_key_run_in_order_and_a_dead_letter_blocks_it on FILE,
    the_next_command_of_a_key_waits_for_a_cancelled_one on FILE,
    a_worker_prefetches_and_a_stop_counts_no_attempt on FILE,
    lines_of_an_open_pipe_are_added_as_they_come on FILE,
    a_worker_keeps_a_postponed_item_and_operators_see_it on FILE,
    a_worker_says_why_its_work_set_does_not_drain on FILE,
    a_key_runs_commands_up_to_its_limit on FILE,
    no_key_exceeds_its_limit_while_workers_are_killed on BOTH_AND_POSTGRES,
}

pub(crate) fn a_worker_keeps_a_postponed_item_and_operators_see_it(site: &Site) {
    site.fails("hactl work-set run w --keep 5 -- true", 2, "--postpone-code");
    site.ok("hactl work-set add w job 1");
    // Two attempts fail, but not in a row.
    site.write(
        "poll",
        "grep 2 && exit; case $HA_ATTEMPT in 1|3) exit 1;; 9) echo 9m; echo rests >journal;; esac; exit 75",
    );
    let failures = "--max-failures 2 --backoff 10ms --consecutive-failures";
    let run =
        format!("hactl work-set run w --keep 5 --postpone-code 75 --postpone-for 10ms {failures} -- sh poll");
    let _worker = site.start("a", &run);
    site.wait_for_text("journal", "rests");
    site.wait("the count shows", || site.ok("hactl status work-sets w").contains("keeps 1 of at most 5"));
    assert!(site.ok("hactl work-set list w").contains("kept"));
    assert_eq!(site.json("work-set show w job")["kept"], true);
    site.ok("hactl work-set add w job 2 --replace");
    assert_eq!(site.ok("hactl work-set wait w job").trim(), "2");
}

fn a_worker_says_why_its_work_set_does_not_drain(site: &Site) {
    site.ok("hactl work-set configure w --keys block");
    site.ok("hactl work-set add w first --key k");
    site.ok("hactl work-set run w --until-drained --max-failures 1 -- false");
    site.ok("hactl work-set add w second --key k");
    let mut worker = site.start("a", "sh -c 'exec hactl work-set run w --until-drained -- true 2>said'");
    site.wait_for_text("said", "the dead letter \"first\" blocks the key \"k\"");
    site.ok("hactl work-set remove w first");
    assert_eq!(worker.code(site), 0);
}

fn the_commands_of_a_key_run_in_order_and_a_dead_letter_blocks_it(site: &Site) {
    site.fails("hactl work-set add w a1 --key a", 2, "--keys block");
    site.ok("hactl work-set configure w --keys Block");
    site.write("lines", "{\"id\":\"a1\"}\n{\"id\":17,\"key\":7}\n{\"id\":\"a2\"}\n{\"id\":\"a3\"}\n");
    site.ok("sh -c 'hactl work-set add w --key a <lines'");
    site.write("work", "echo $HA_ITEM >>key-$HA_ITEM_KEY; [ $HA_ITEM != a2 ] || [ -e mended ]");
    let line = "hactl work-set run w --parallel 3 --max-failures 1 -- sh work";
    let _workers = ["a", "b"].map(|node| site.start(node, line));
    wait_for_problem(site, "blocked-keys", "a2");
    site.ok("hactl work-set wait w 17");
    assert_eq!([site.lines("key-a"), site.lines("key-7")], [vec!["a1", "a2"], vec!["17"]]);
    let status = &site.json("status work-sets w")["work_sets"][0];
    assert_eq!(
        (&status["blocked_keys"], &status["backlog"]["queued"]),
        (&json!([{ "key": "a", "id": "a2" }]), &json!(1))
    );
    assert!(site.ok("hactl metrics").contains("state=\"queued\"} 1"));
    assert_eq!(site.json("work-set list w --state queued")["id"], "a3");
    assert_eq!(site.json("work-set show w a3")["key"], "a");
    site.fails("hactl work-set wait w --timeout 100ms", 1, "the dead letter \"a2\" blocks the key \"a\"");

    site.write("mended", "");
    site.ok("hactl work-set redrive w a2");
    site.ok("hactl work-set wait w");
    assert_eq!(site.lines("key-a"), ["a1", "a2", "a2", "a3"]);
}

pub(crate) fn the_next_command_of_a_key_waits_for_a_cancelled_one(site: &Site) {
    let clean_up =
        "echo stopping >>journal; until [ -e go ]; do sleep 0.05; done; echo stopped >>journal; exit";
    site.write(
        "work",
        &format!("trap '{clean_up}' TERM; echo $HA_ITEM >>journal; [ $HA_ITEM = next ] || sleep 99"),
    );
    site.ok("hactl work-set configure w --keys block");
    site.ok("sh -c 'hactl work-set add w long --key k && hactl work-set add w next --key k'");
    let line = "hactl --ttl 60s work-set run w --parallel 2 --stop 30s -- sh work";
    let _workers = ["a", "b"].map(|node| site.start(node, line));
    site.wait_for_text("journal", "long");
    site.ok("hactl work-set cancel w long");
    site.wait_for_text("journal", "stopping");
    site.fails("hactl work-set wait w next --timeout 500ms", 1, "has not ended");
    site.write("go", "");
    site.ok("hactl work-set wait w next");
    assert_eq!(site.lines("journal"), ["long", "stopping", "stopped", "next"]);
}

fn a_worker_prefetches_and_a_stop_counts_no_attempt(site: &Site) {
    site.write("lines", &String::from_iter((1..=9).map(|id| format!("{{\"id\":{id}}}\n"))));
    site.ok("sh -c 'hactl work-set add w <lines'");
    site.write("work", "echo $HA_ATTEMPT >>attempts; until [ -e go ]; do sleep 0.05; done");
    let mut worker = site.start("a", "hactl work-set run w --prefetch 4 --finish 1h -- sh work");
    site.wait_for_text("attempts", "1");
    assert_eq!(site.json("work-set stats w")["claimed"], 5);
    worker.signal(Signal::TERM);
    site.wait("the waiting items are back", || site.json("work-set stats w")["claimed"] == 1);
    site.write("go", "");
    assert_eq!(worker.code(site), 0);
    site.ok("hactl work-set run w --prefetch 4 --until-drained -- sh work");
    assert_eq!(site.lines("attempts"), ["1"; 9]);
}

fn lines_of_an_open_pipe_are_added_as_they_come(site: &Site) {
    site.write("feed", r#"echo '{"id":"a"}'; until [ -e go ]; do sleep 0.05; done; echo '{"id":"b"}'"#);
    let mut adder = site.start("a", "sh -c 'sh feed | hactl work-set add w'");
    site.wait("the first item", || site.run("hactl work-set show w a").status.success());
    site.write("go", "");
    assert_eq!(adder.code(site), 0);
    assert_eq!(site.json("work-set stats w")["ready"], 2);
}

/// `a` and `b` run different releases. Both add to a queue of more than a page, and run a part of it.
pub(crate) fn each_release_continues_the_queue_of_the_other(site: &Site) {
    site.ok("hactl work-set configure w --keys block");
    for (node, ids) in [("a", 0..20), ("b", 20..40)] {
        site.write("lines", &String::from_iter(ids.map(|id| format!("{{\"id\":{id}}}\n"))));
        assert_eq!(site.start(node, "sh -c 'hactl work-set add w --key k <lines'").code(site), 0);
    }
    site.write("work", "[ $1$HA_ITEM != a25 ] && echo $HA_ITEM >>journal");
    let line = "hactl work-set run w --parallel 3 --max-failures 1 -- sh work";
    let mut a = site.start("a", &format!("{line} a"));
    wait_for_problem(site, "blocked-keys", "25");
    a.signal(Signal::TERM);
    a.code(site);
    let _b = site.start("b", &format!("{line} b"));
    site.ok("hactl work-set redrive w 25");
    site.ok("hactl work-set wait w");
    assert_eq!(site.lines("journal"), Vec::from_iter((0..40).map(|id| id.to_string())));
}

fn a_key_runs_commands_up_to_its_limit(site: &Site) {
    site.fails("hactl work-set configure w --key-limit a=2", 2, "--keys skip");
    for flag in ["--key-limit a", "--key-limit a=251", "--default-key-limit 0"] {
        site.fails(&format!("hactl work-set configure w {flag}"), 2, "write a");
    }
    let set = site.json("work-set configure w --keys skip --default-key-limit 2 --key-limit b=c=0");
    assert_eq!((&set["default_key_limit"], &set["key_limits"]), (&json!(2), &json!({ "b=c": 0 })));
    site.write("lines", "{\"id\":1}\n{\"id\":2}\n{\"id\":3}\n{\"id\":4,\"key\":\"b=c\"}\n");
    site.ok("sh -c 'hactl work-set add w --key a <lines'");
    site.write("work", "echo $HA_ITEM >>begun; until [ -e go ]; do sleep 0.05; done");
    let _worker = site.start("a", "hactl work-set run w --parallel 4 -- sh work");
    site.wait("two commands run", || site.lines("begun").len() == 2);
    let status = site.ok("hactl status work-sets w");
    for line in ["key \"a\" (limit 2): 2 running, 1 waiting", "key \"b=c\" (paused): 0 running, 1 waiting"] {
        assert!(status.contains(line), "{status}");
    }
    site.write("go", "");
    site.ok("hactl work-set wait w 3");
    site.fails("hactl work-set wait w --timeout 100ms", 1, "the key \"b=c\" is paused");
    site.ok("hactl work-set configure w --key-limit b=c=off");
    site.ok("hactl work-set wait w");
    let done = site.json("work-set show w 4");
    let times = ["added", "started", "ended"].map(|field| done[field].as_str().unwrap().parse().unwrap());
    assert!(<[jiff::Timestamp]>::is_sorted(&times), "{done}");
}

fn no_key_exceeds_its_limit_while_workers_are_killed(site: &Site) {
    let kills = rounds(2, 10);
    site.ok("hactl work-set configure w --keys skip --key-limit a=2");
    site.write("lines", &String::from_iter((0..kills * 10).map(|id| format!("{{\"id\":{id}}}\n"))));
    site.ok("sh -c 'hactl work-set add w --key a <lines'");
    // A command holds one of two locks for as long as any part of it runs.
    let take = "exec 8>>one 9>>other; flock -n 8 || flock -n 9 || echo $HA_ITEM >>excess";
    site.write("work", &format!("{take}; echo $HA_ITEM >>begun; sleep 0.2"));
    let start = |number| site.start(&format!("n{number}"), "hactl work-set run w --parallel 3 -- sh work");
    let mut workers = [start(0), start(1)];
    for kill in 0..kills {
        site.wait("some items have begun", || site.lines("begun").len() > kill * 8 + 2);
        workers[kill % 2].signal(Signal::KILL);
        workers[kill % 2] = start(kill + 2);
    }
    assert_eq!(site.ok("hactl work-set wait w --timeout 80s"), format!("{} done, 0 dead\n", kills * 10));
    assert_eq!(site.read("excess"), "", "unsafe: these items ran beside two others");
}
