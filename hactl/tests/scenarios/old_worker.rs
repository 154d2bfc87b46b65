//! A worker of an earlier release shares a work-set with current workers, and nothing is lost.
//!
//! The old worker does not support headers, cancellation or limits. Only the odd half of the nodes
//! runs it, so the operator uses the current build. `upgrade.rs` creates the trials.

use std::collections::BTreeSet;
use std::thread::sleep;
use std::time::Duration;

use rustix::process::Signal;
use serde_json::json;

use crate::site::{Running, Site};

const OLD: &str = "old1";
const NEW: &str = "new2";

/// Logs each attempt. On the old node, the item id determines the outcome.
const WORK: &str = r#"
echo "$1 $HA_ITEM $(cat) ${HA_HEADER_TRACE:-none}" >>journal
case $1:$HA_ITEM in
old1:fails) exit 1;;
old1:buried) exit 3;;
old1:held*) until [ -e "go-$HA_ITEM" ]; do sleep 0.05; done;;
esac
echo "\"$1\""
"#;

pub(crate) fn a_released_worker_beside_new_ones_loses_nothing(site: &Site) {
    site.write("work", WORK);
    site.ok("hactl work-set configure w --max-running 1 --rate-limit 1000/s --dead-retention 1d");
    let mut old = worker(site, OLD);
    it_gets_changed_items_and_keeps_their_headers(site);
    let mut new = its_items_count_as_running_and_can_be_cancelled(site);
    stop(site, &mut new);

    // A new worker rescues a dead worker's item, which counts against the limit until then.
    add(site, "held-3 3");
    site.wait_for_text("journal", "old1 held-3");
    old.signal(Signal::KILL);
    new = worker(site, NEW);
    assert_eq!(site.ok("hactl work-set wait w held-3 --timeout 90s"), "\"new2\"\n");
    site.ok("hactl work-set redrive w buried");
    assert_eq!(site.ok("hactl work-set wait w buried --timeout 90s"), "\"new2\"\n");
    assert_eq!(attempts(site, "held-3"), ["old1 held-3 3 none", "new2 held-3 3 t"]);
    assert_eq!(attempts(site, "buried"), ["old1 buried 2 none", "new2 buried 2 t"]);

    old = worker(site, OLD);
    both_do_each_item_once(site);
    stop(site, &mut new);
    site.fails("hactl work-set delete w", 1, "it has workers on old1/");
    stop(site, &mut old);
    site.ok("hactl work-set delete w");
}

fn it_gets_changed_items_and_keeps_their_headers(site: &Site) {
    add(site, "replaced 1 --after 1h");
    add(site, "dropped 1 --after 1h");
    site.ok("hactl work-set cancel w dropped");
    add(site, "replaced 2 --replace");
    assert_eq!(site.ok("hactl work-set wait w replaced --timeout 90s"), "\"old1\"\n");
    assert_eq!(attempts(site, "replaced"), ["old1 replaced 2 none"]);

    add(site, "fails 1");
    add(site, "buried 2");
    site.fails("hactl work-set wait w buried --timeout 90s", 1, "dead letter");
    site.wait("the failure", || site.json("work-set show w fails")["failures"] == 1);
    for id in ["fails", "buried"] {
        assert_eq!(site.json(&format!("work-set show w {id}"))["headers"], json!({ "trace": "t" }));
    }
}

/// Returns the new worker that it starts.
fn its_items_count_as_running_and_can_be_cancelled(site: &Site) -> Running {
    // The old worker ignores the limit, so it runs two items at once from here on.
    for id in ["held-1", "held-2"] {
        add(site, id);
        site.wait_for_text("journal", &format!("old1 {id}"));
    }
    site.fails("hactl work-set add w held-1 --replace", 1, "an item that runs");
    let new = worker(site, NEW);
    site.ok("hactl work-set postpone w fails --after 0s");
    site.ok("hactl work-set cancel w held-1");
    sleep(Duration::from_secs(1));
    assert!(!site.read("journal").contains(NEW), "the new worker has exceeded the limit");
    site.ok("hactl work-set cancel w held-2");
    assert_eq!(site.ok("hactl work-set wait w fails --timeout 90s"), "\"new2\"\n");
    assert_eq!(attempts(site, "fails"), ["old1 fails 1 none", "new2 fails 1 t"]);

    // Its late completions affect neither a cancelled item nor one that has been restarted.
    add(site, "held-2 2 --replace --after 1h");
    site.write("go-held-1", "");
    site.write("go-held-2", "");
    site.wait("its completions", || site.read("old1.log").matches("was lost").count() == 2);
    site.fails("hactl work-set wait w held-1", 1, "is cancelled");
    let again = site.json("work-set show w held-2");
    assert_eq!((&again["state"], &again["payload"]), (&json!("delayed"), &json!(2)));
    site.ok("hactl work-set cancel w held-2");
    new
}

fn both_do_each_item_once(site: &Site) {
    site.ok("hactl work-set configure w --max-running 3");
    let before = site.lines("journal").len();
    let mut count = 0;
    site.wait("that both workers have their share", || {
        let line = |number| format!("{}\n", json!({ "id": format!("i{number}"), "payload": number }));
        site.write("lines", &(count..count + 100).map(line).collect::<String>());
        site.ok("sh -c 'hactl work-set add w --header trace=t <lines'");
        site.ok("hactl work-set wait w --timeout 90s");
        count += 100;
        let journal = site.lines("journal");
        [OLD, NEW].iter().all(|node| journal[before..].iter().any(|line| line.starts_with(node)))
    });
    let journal = site.lines("journal").split_off(before);
    let ids: BTreeSet<&str> = journal.iter().filter_map(|line| line.split(' ').nth(1)).collect();
    assert_eq!((journal.len(), ids.len()), (count, count));
    assert!(attempts(site, "dropped").is_empty(), "a cancelled item has run");
    // Four items of the earlier steps are done, and three are cancelled.
    let stats = json!({ "format": 1, "ready": 0, "claimed": 0, "done": count + 7, "dead": 0 });
    let counted = site.json("work-set stats w");
    assert!(stats.as_object().unwrap().iter().all(|(name, it)| counted[name] == *it), "{counted}");
}

fn worker(site: &Site, node: &str) -> Running {
    let flags = "--parallel 2 --backoff 10m --bury-code 3";
    let worker = site.start(node, &format!("hactl work-set run w {flags} -- sh work {node}"));
    let name = format!("{node}/w/{}", worker.0.id());
    site.wait(&name, || site.json("status work-sets w").to_string().contains(&name));
    worker
}

fn stop(site: &Site, worker: &mut Running) {
    worker.signal(Signal::TERM);
    assert_eq!(worker.code(site), 0);
}

fn add(site: &Site, item: &str) {
    site.ok(&format!("hactl work-set add w {item} --header trace=t"));
}

/// The lines of the journal for the item `id`.
fn attempts(site: &Site, id: &str) -> Vec<String> {
    site.lines("journal").into_iter().filter(|line| line.split(' ').nth(1) == Some(id)).collect()
}
