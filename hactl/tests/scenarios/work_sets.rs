//! Work-sets in daily operation: changing and awaiting items, setting limits, and cleaning up.

use std::thread::sleep;
use std::time::Duration;

use rustix::process::Signal;
use serde_json::{Value, json};

use crate::answers::warning;
use crate::site::{Site, text};

crate::scenarios! {
    a_waiting_item_is_replaced_postponed_and_cancelled on FILE,
    a_cancellation_stops_the_command_and_the_worker_goes_on on FILE,
    a_removal_ends_the_command_and_the_worker_goes_on on FILE,
    a_command_finishes_and_calls_hactl_in_a_stop_and_in_a_drain on FILE,
    a_command_gets_the_headers_of_its_own_item on FILE,
    a_command_says_never_again_or_again_later on FILE,
    limits_are_set_shown_and_lifted_while_workers_run on FILE,
    a_work_set_is_deleted_only_when_nothing_is_lost on FILE,
    scripts_share_a_rate_until_it_is_reset on FILE,
}

/// A command that logs its start, and waits for the file `go`.
const WAITING: &str = "echo $HA_ITEM >>begun; until [ -e go ]; do sleep 0.05; done; cat";

/// The JSON that `line` prints before it exits with 1.
#[track_caller]
fn refusal(site: &Site, line: &str) -> Value {
    let output = site.run(&format!("hactl --json {line}"));
    assert_eq!(output.status.code(), Some(1), "{line}: {}", text(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

fn a_waiting_item_is_replaced_postponed_and_cancelled(site: &Site) {
    assert_eq!(site.ok("hactl work-set add w a 1 --replace --after 1h"), "1 new, 0 replaced, 0 running\n");
    site.write("lines", "{\"id\":\"a\",\"payload\":2}\n{\"id\":\"b\"}\n{\"id\":\"a\",\"payload\":19.90}\n");
    assert_eq!(site.ok("sh -c 'hactl work-set add w --replace <lines'"), "1 new, 2 replaced, 0 running\n");
    assert_eq!(site.ok("hactl work-set postpone w b --after 1h30m"), "1 postponed\n");
    assert_eq!(site.json("work-set show w b")["state"], "delayed");
    site.fails("hactl work-set wait w b --timeout 100ms", 1, "\"b\" has not ended after 100ms");

    let _worker = site.start("a", "hactl work-set run w -- cat");
    assert_eq!(site.ok("hactl work-set wait w a"), "19.90\n");
    site.fails("hactl work-set postpone w a --after 1s", 1, "\"a\" is already done");
    let unchanged = json!([{ "id": "a", "state": "done" }, { "id": "c", "state": null }]);
    let answer = refusal(site, "work-set cancel w a b c");
    assert_eq!((&answer["cancelled"], &answer["unchanged"]), (&json!(1), &unchanged));
    assert_eq!(site.json("work-set wait w a --timeout 0s")["result"], 19.9);
    assert_eq!(refusal(site, "work-set wait w b")["state"], "cancelled");
    assert_eq!(site.json("work-set list w --state Cancelled")["id"], "b");
    assert!(site.ok("hactl work-set show w b").contains("not kept once an item is cancelled"));
    site.fails("hactl work-set wait w c", 1, "\"c\" is not in \"w\"");

    site.ok("hactl work-set add w b 3 --replace --after 1h");
    site.ok("hactl work-set postpone w b --after 0s");
    assert_eq!(site.ok("hactl work-set wait w b"), "3\n");
}

fn a_cancellation_stops_the_command_and_the_worker_goes_on(site: &Site) {
    let clean_up = "hactl store put c k v --fence \"$HA_FENCE\"; echo $? >cleaned; exit 0";
    site.write("work", &format!("trap '{clean_up}' TERM; [ $HA_ITEM = next ] || {{ {WAITING}; }}"));
    site.ok("hactl work-set add w long 1");
    // The cleanup time is limited by the claim's remaining validity.
    let _worker = site.start("a", "hactl --verbose --ttl 60s work-set run w --stop 30s -- sh work");
    site.wait_for_text("begun", "long");
    site.fails("hactl work-set add w long 2 --replace", 1, "an item that runs is not replaced");
    site.fails("hactl work-set postpone w long --after 1h", 1, "is already claimed");
    assert_eq!(site.ok("hactl work-set cancel w long"), "1 cancelled\n");
    site.ok("hactl work-set add w next");
    assert_eq!(site.ok("hactl work-set wait w next"), "null\n");
    assert_eq!(site.read("cleaned"), "5\n", "the command gets SIGTERM, and its fence fails");
    site.fails("hactl work-set wait w long", 1, "\"long\" is cancelled");
    site.wait_for_text("a.log", "\"long\" was cancelled, and its command has ended");
}

fn a_removal_ends_the_command_and_the_worker_goes_on(site: &Site) {
    site.write("work", &format!("[ $HA_ITEM = next ] || {{ {WAITING}; }}"));
    site.ok("hactl work-set add w long");
    let _worker = site.start("a", "hactl work-set run w -- sh work");
    site.wait_for_text("begun", "long");
    site.ok("hactl work-set remove w long");
    site.ok("hactl work-set add w next");
    assert_eq!(site.ok("hactl work-set wait w next --timeout 1m"), "null\n");
}

fn a_command_finishes_and_calls_hactl_in_a_stop_and_in_a_drain(site: &Site) {
    let calls = "hactl run --lock account -- true; hactl rate acquire provider 9/1h; hactl work-set add mails $HA_ITEM; \
                 hactl store put notes $HA_ITEM v --fence \"$HA_FENCE\"";
    site.write("work", &format!("set -e; {WAITING}; {{ {calls}; }} >&2"));
    for (node, item) in [("a", "stopped"), ("b", "drained")] {
        site.ok(&format!("hactl work-set add {item} {item} 1"));
        site.ok(&format!("hactl work-set add {item} later 2"));
        let mut worker = site.start(
            node,
            &format!("hactl --verbose work-set run {item} --max-failures 1 --finish 1h -- sh work"),
        );
        site.wait_for_text("begun", item);
        if item == "stopped" {
            worker.signal(Signal::TERM);
            site.wait_for_text("a.log", "to finish");
        } else {
            site.run("hactl drain b --wait 1s");
            site.wait_for_text("b.log", "drained");
        }
        site.write("go", "");
        assert_eq!(site.ok(&format!("hactl work-set wait {item} {item}")), "1\n");
        if item == "stopped" {
            assert_eq!(worker.code(site), 0);
        }
        assert_eq!(site.json(&format!("work-set show {item} later"))["state"], "ready");
        std::fs::remove_file(site.path("go")).unwrap();
    }
    assert_eq!(site.json("work-set stats mails")["ready"], 2);
}

fn a_command_gets_the_headers_of_its_own_item(site: &Site) {
    let large = format!("--header big={}", "x".repeat(4_096));
    site.fails(&format!("hactl work-set add w a {large}"), 2, "at most 4096");
    site.fails("hactl work-set add w a --header trace", 2, "NAME=VALUE");
    site.write("lines", r#"{"id":"a","headers":{"n":1}}"#);
    site.fails("sh -c 'hactl work-set add w <lines'", 2, "line 1");

    let headers = json!({ "Trace-Id": "a=b $(c)", "tenant": "line", "zero": "\0", "a b": "ü" });
    site.write("lines", r#"{"id":"a","headers":{"tenant":"line","zero":"\u0000","a b":"ü"}}"#);
    site.ok(r#"sh -c 'hactl work-set add w --header "Trace-Id=a=b \$(c)" --header tenant=flag <lines'"#);
    site.fails(&format!("hactl work-set add w a --replace {large}"), 2, "at most 4096");
    assert_eq!(site.json("work-set show w a")["headers"], headers);
    site.ok("hactl work-set add w b");

    site.write("work", "env | grep ^HA_HEADER_ | sort >$HA_ITEM; printenv HA_HEADERS");
    site.ok("HA_HEADER_OUTER=1 hactl work-set run w --until-drained -- sh work");
    assert_eq!(site.lines("a"), ["HA_HEADER_TENANT=line", "HA_HEADER_TRACE_ID=a=b $(c)"]);
    assert_eq!(site.json("work-set wait w a")["result"], headers);
    assert_eq!((site.read("b"), site.ok("hactl work-set wait w b")), (String::new(), "{}\n".into()));
}

fn a_command_says_never_again_or_again_later(site: &Site) {
    site.fails("hactl work-set run w --bury-code 3 --postpone-code 3 -- true", 2, "choose one");
    site.write(
        "work",
        "case $HA_ITEM$HA_ATTEMPT in\nnever1) echo 'no such user' >&2; exit 3;;\n\
         soon[12]) echo 10ms; exit 75;;\nlater1) echo 'not yet' >&2; exit 75;;\nesac\n",
    );
    site.write("lines", "{\"id\":\"never\"}\n{\"id\":\"soon\"}\n{\"id\":\"later\"}\n");
    site.ok("sh -c 'hactl work-set add w <lines'");
    let flags = "--max-failures 1 --bury-code 3 --postpone-code 75 --postpone-for 1h";
    let _worker = site.start("a", &format!("hactl work-set run w {flags} -- sh work"));
    site.fails("hactl work-set wait w never", 1, "is a dead letter: \"no such user (exit code 3)\"");
    site.ok("hactl work-set wait w soon");
    assert_eq!(site.json("work-set show w soon")["attempts"], 3);
    site.wait("the delay", || site.json("work-set show w later")["state"] == "delayed");
    let later = site.json("work-set show w later");
    assert_eq!((&later["failures"], &later["reason"]), (&json!(0), &json!("not yet (exit code 75)")));
}

fn limits_are_set_shown_and_lifted_while_workers_run(site: &Site) {
    for flag in ["--max-running 0", "--rate-limit 0/s", "--max-running 2 --dead-retention 0s"] {
        site.fails(&format!("hactl work-set configure w {flag}"), 2, "at least 1");
    }
    site.fails("hactl work-set configure w", 1, "is not there");
    warning(site, "hactl work-set configure w --max-running 1 --rate-limit 3/h --dead-retention 7d");
    let set =
        json!({ "format": 1, "max_running": 1, "rate_limit": "3/1h", "dead_retention_ms": 604_800_000 });
    assert_eq!(site.json("work-set configure w"), set);

    site.write("work", WAITING);
    site.write("lines", &(1..=4).map(|number| format!("{{\"id\":\"{number}\"}}\n")).collect::<String>());
    site.ok("sh -c 'hactl work-set add w <lines'");
    let _workers = ["a", "b"].map(|node| site.start(node, "hactl work-set run w --parallel 4 -- sh work"));
    let begin = |count: usize| {
        site.wait("the commands", || site.lines("begun").len() >= count);
        sleep(Duration::from_millis(300));
        assert_eq!(site.lines("begun").len(), count);
    };
    begin(1);
    let shown = site.ok("hactl work-set configure w --max-running OFF");
    assert_eq!(shown, "MAX RUNNING  RATE LIMIT  DEAD RETENTION\noff          3/1h        7d 0h\n");
    begin(3);
    let lifted = json!({ "format": 1, "max_running": null, "rate_limit": null, "dead_retention_ms": null });
    assert_eq!(site.json("work-set configure w --rate-limit off --dead-retention off"), lifted);
    site.write("go", "");
    assert_eq!(site.ok("hactl work-set wait w"), "4 done, 0 dead\n");
}

fn a_work_set_is_deleted_only_when_nothing_is_lost(site: &Site) {
    site.fails("hactl work-set delete w", 1, "is not there");
    site.ok("hactl work-set add w done");
    site.ok("hactl work-set add w waits 1 --after 1h");
    let mut worker = site.start("a", "hactl work-set run w -- true");
    site.ok("hactl work-set wait w done");
    site.fails("hactl work-set delete w --with-items", 1, "it has workers on a/w/");
    worker.signal(Signal::TERM);
    assert_eq!(worker.code(site), 0);
    assert!(site.fails("hactl work-set delete w", 1, "1 waiting").contains("--with-items"));
    assert_eq!(site.ok("hactl work-set list w").lines().count(), 3, "a refusal has removed an item");

    assert_eq!(site.json("work-set delete w --with-items")["deleted"], true);
    site.fails("hactl work-set stats w", 1, "is not there");
    assert_eq!(site.ok("hactl work-set add w done"), "1 new, 0 known\n");
    site.ok("hactl work-set cancel w done");
    assert_eq!(site.ok("hactl work-set delete w"), "deleted\n");
}

fn scripts_share_a_rate_until_it_is_reset(site: &Site) {
    assert_eq!(site.ok("hactl rate acquire mails 3/1h --uses 2"), "");
    assert_eq!(site.json("rate acquire mails 3/H")["uses"], 1);
    site.fails("hactl rate acquire mails 3/1h --timeout 300ms", 1, "\"mails\" has no room after 300ms");
    site.fails("hactl rate acquire mails 3/1h --timeout 1s", 1, "after 1s: the rate has room again in");
    site.fails("hactl rate acquire mails 3/1h --uses 4", 2, "ask for 1 to 3");
    site.fails("hactl rate acquire mails 0/s", 2, "use at least 1");
    site.ok("hactl rate reset mails");
    site.ok("hactl rate acquire mails 3/1h --uses 3 --timeout 0s");
    site.fails("hactl rate acquire mails 3/1h --timeout 0s", 1, "has room again in");
    // The second call waits for the next window.
    site.ok("hactl rate acquire quick 1/200ms");
    site.ok("hactl rate acquire quick 1/200ms");
}
