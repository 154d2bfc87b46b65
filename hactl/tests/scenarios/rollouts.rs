//! Rollouts of content that a command installs, and of a value that is rendered.

use std::fs;

use rustix::process::Signal;
use serde_json::{Value, json};

use crate::site::{Running, Site, is_running, text};

crate::scenarios! {
    a_publisher_waits_for_all_live_nodes_or_for_a_quorum on BOTH,
    the_judge_catches_a_publisher_that_does_not_wait on FILE,
    a_failed_check_stops_all_later_nodes_though_the_node_and_the_publisher_die on BOTH,
    a_node_that_dies_or_freezes_in_its_turn_holds_back_the_others on FILE,
    a_node_that_is_cut_off_in_its_turn_repeats_it on ETCD,
    a_rendered_value_is_checked_on_each_node_and_taken_back on FILE,
    a_command_starts_with_the_first_version_and_is_signalled_for_the_next on FILE,
    of_two_publishers_the_later_one_wins_and_the_earlier_one_is_told on FILE,
    an_operator_stops_drains_and_resumes on FILE,
    a_value_is_forced_fenced_and_chosen_from_the_history on FILE,
    a_check_is_repeated_and_a_failed_version_can_stay on FILE,
    a_node_that_never_reports_and_bad_input_are_said_clearly on FILE,
}

/// Waits while the file `NODE.hold` exists. A kernel lock detects two concurrent installs.
const INSTALL: &str = r#"
exec 9>>flock
flock -n 9 || echo "$1 $HA_ROLLOUT_VALUE" >>overlaps
echo $$ >"$1.pid"
echo "begin $1 $HA_ROLLOUT_VALUE" >>journal
while [ -e "$1.hold" ]; do sleep 0.05; done
cat >"$1.content"
echo "has $1 $HA_ROLLOUT_VALUE" >>journal
"#;

/// Fails for the value that the file `NODE.refuses` names.
const CHECK: &str = r#"
if grep -qsx "$HA_ROLLOUT_VALUE" "$1.refuses"; then echo "cannot load $HA_ROLLOUT_VALUE"; exit 3; fi
"#;

const NODES: [&str; 3] = ["a", "b", "c"];

fn start(site: &Site, node: &str, flags: &str) -> Running {
    site.write("install.sh", INSTALL);
    site.write("check.sh", CHECK);
    let check = format!("--check 'sh check.sh {node}' --check-within 0s");
    site.start(
        node,
        &format!(
            "hactl {flags} install --rollout packs --state {node}.state {check} -- sh install.sh {node}"
        ),
    )
}

/// Starts three nodes at version 1, with an empty journal. They update one at a time.
fn three_nodes(site: &Site) -> [Running; 3] {
    let nodes = NODES.map(|node| start(site, node, ""));
    site.ok("hactl rollout publish packs v1 --one-at-a-time --min 3 --timeout 80s");
    site.wait("the end of the first version", || site.json("rollout status packs")["state"] == "complete");
    site.write("journal", "");
    site.write("overlaps", "");
    nodes
}

/// The installs that have started, in order, such as `a v2, b v2`.
fn begun(site: &Site) -> String {
    site.lines("journal").iter().filter_map(|line| line.strip_prefix("begin ")).collect::<Vec<_>>().join(", ")
}

/// Each node of a report with its state and version, such as `a current 2`.
fn states(report: &Value) -> String {
    let state = |it: &Value| {
        let machine = it["node"].as_str().unwrap().split('/').next().unwrap();
        format!("{machine} {} {}", it["state"].as_str().unwrap(), it["version"])
    };
    report["nodes"].as_array().unwrap().iter().map(state).collect::<Vec<_>>().join(", ")
}

#[track_caller]
fn wait_for_states(site: &Site, name: &str, wanted: &str) {
    site.wait(wanted, || {
        let report = serde_json::from_slice(&site.run(&format!("hactl --json rollout status {name}")).stdout);
        report.is_ok_and(|report| states(&report) == wanted)
    });
}

/// The JSON of a `rollout` command that must exit with `code` and print `words`.
#[track_caller]
fn failure(site: &Site, line: &str, code: i32, words: &str) -> Value {
    let output = site.run(&format!("hactl --json rollout {line}"));
    let said = text(&output.stderr);
    assert!(output.status.code() == Some(code) && said.contains(words), "{line}: {}: {said}", output.status);
    serde_json::from_slice(&output.stdout).unwrap()
}

fn release(site: &Site, node: &str) {
    fs::remove_file(site.path(&format!("{node}.hold"))).unwrap();
}

/// Publishes `v2` while `c` is slow, and returns the nodes that lacked it when the publisher
/// succeeded. It relies only on the journal, not on reports from `hactl`.
fn judge(site: &Site, flags: &str) -> Vec<&'static str> {
    site.write("c.hold", "");
    let line = format!("sh -c 'hactl rollout publish packs v2 {flags} && echo published >>journal'");
    let mut publisher = site.start("publisher", &line);
    site.wait("the publisher ends, or waits for c", || {
        !publisher.0.is_running()
            || site.read("publisher.log").contains("c/rollout/packs: it applies version 2")
    });
    // A second wait gives a publisher that returns too early the time to do so.
    failure(site, "wait packs --timeout 300ms", 6, "has not arrived");
    release(site, "c");
    assert_eq!(publisher.code(site), 0);
    let journal = site.read("journal");
    let (before, _) = journal.split_once("published").unwrap();
    NODES.into_iter().filter(|node| !before.contains(&format!("has {node} v2"))).collect()
}

pub(crate) fn a_publisher_waits_for_all_live_nodes_or_for_a_quorum(site: &Site) {
    let [_a, _b, mut c] = three_nodes(site);
    assert_eq!(judge(site, "--at-a-time all"), [""; 0], "unsafe: the publisher did not wait for these");

    site.write("c.hold", "");
    let report = site.json("rollout publish packs v3 --quorum 2");
    assert!(states(&report).starts_with("a current 3, b current 3, c "), "{report}");
    assert_eq!(NODES.map(|node| site.read(&format!("{node}.content"))), ["v3", "v3", "v2"]);
    site.wait_for_text("journal", "begin c v3");
    failure(site, "wait packs --quorum 3 --timeout 0s", 6, "only 2 of 3 nodes have it");
    release(site, "c");
    site.ok("hactl rollout wait packs");

    // A frozen node counts until its session has ended, and catches up when it runs again.
    c.signal(Signal::STOP);
    let report = site.json("rollout publish packs v4");
    assert!(
        !states(&report).contains("c current") && site.json("rollout status packs")["nodes"][2].is_null()
    );
    c.signal(Signal::CONT);
    site.ok("hactl rollout wait packs --expect c");
    assert_eq!(site.read("c.content"), "v4");
}

fn the_judge_catches_a_publisher_that_does_not_wait(site: &Site) {
    let _nodes = three_nodes(site);
    assert!(judge(site, "--no-wait").contains(&"c"));
}

pub(crate) fn a_failed_check_stops_all_later_nodes_though_the_node_and_the_publisher_die(site: &Site) {
    let [_a, mut b, mut c] = three_nodes(site);
    site.write("b.refuses", "v2");
    site.write("a.hold", "");
    let mut publisher = site.start("publisher", "hactl rollout publish packs v2");
    site.wait_for_text("journal", "begin a v2");
    publisher.signal(Signal::KILL);
    release(site, "a");
    let reason = "b/rollout/packs has failed: the check has failed: cannot load v2 (exit code 3)";
    assert_eq!(failure(site, "wait packs", 1, reason)["outcome"], "stopped");
    wait_for_states(site, "packs", "a current 2, b failed 1, c waiting 1");

    // The stop outlives the failed node and a restart of the next one. A new node gets version 1.
    b.signal(Signal::KILL);
    c.signal(Signal::KILL);
    let _others = ["c", "d"].map(|node| start(site, node, ""));
    wait_for_states(site, "packs", "a current 2, b failed null, c waiting 1, d waiting 1");
    failure(site, "publish packs v2", 1, reason);
    let _b = start(site, "b", "");
    wait_for_states(site, "packs", "a current 2, b failed 1, c waiting 1, d waiting 1");
    assert_eq!(begun(site), "a v2, b v2, b v1, d v1");

    // The failed node goes first, both for a newer version and for a rollback.
    site.write("journal", "");
    site.write("b.refuses", "v3");
    failure(site, "publish packs v3", 1, "cannot load v3");
    assert_eq!(site.json("rollout back packs")["version"], 4);
    assert!(
        begun(site).starts_with("b v3, b v1") && begun(site).ends_with("b v1, a v1, c v1, d v1"),
        "{}",
        begun(site)
    );
    assert_eq!((site.read("overlaps"), site.read("a.content")), (String::new(), "v1".to_owned()));
}

fn a_node_that_dies_or_freezes_in_its_turn_holds_back_the_others(site: &Site) {
    let [mut a, mut b, _c] = three_nodes(site);
    site.write("a.hold", "");
    site.write("b.hold", "");
    site.ok("hactl rollout publish packs v2 --no-wait");
    site.wait_for_text("journal", "begin a v2");
    a.signal(Signal::KILL);
    wait_for_states(site, "packs", "a gone null, b waiting 1, c waiting 1");
    failure(site, "wait packs --timeout 300ms", 6, "the others wait until a/rollout/packs is back");
    assert_eq!(site.json("rollout status")["rollouts"][0]["state"], "held");
    release(site, "a");
    let _a = start(site, "a", "");

    site.wait_for_text("journal", "begin b v2");
    b.signal(Signal::STOP);
    wait_for_states(site, "packs", "a current 2, b gone null, c waiting 1");
    assert!(!is_running(site.read("b.pid").trim().parse().unwrap()), "unsafe: the command outlives its turn");
    assert_eq!(begun(site), "a v2, a v2, b v2");
    assert_eq!(states(&site.json("rollout resume packs")), "a current 2, c current 2");
    release(site, "b");
    b.signal(Signal::CONT);
    site.ok("hactl rollout wait packs --min 3");
    assert_eq!(
        (begun(site), site.read("overlaps")),
        ("a v2, a v2, b v2, c v2, b v2".to_owned(), String::new())
    );
}

fn a_node_that_is_cut_off_in_its_turn_repeats_it(site: &Site) {
    let (proxy, url) = site.proxy();
    let _nodes = [start(site, "a", &format!("--url {url}")), start(site, "b", "")];
    wait_for_states(site, "packs", "a waiting null, b waiting null");
    site.write("a.hold", "");
    let mut publisher =
        site.start("publisher", &format!("hactl --url {url} rollout publish packs v1 --one-at-a-time"));
    site.wait_for_text("publisher.log", "it applies version 1");
    site.wait_for_text("journal", "begin a v1");
    proxy.cut();
    wait_for_states(site, "packs", "a gone null, b waiting null");
    release(site, "a");
    proxy.heal();
    assert_eq!(publisher.code(site), 0);
    assert_eq!((begun(site), site.read("overlaps")), ("a v1, a v1, b v1".to_owned(), String::new()));
}

/// The first node is a `hactl render`; the second is a `hactl serve` with both kinds of tables.
fn a_rendered_value_is_checked_on_each_node_and_taken_back(site: &Site) {
    site.write("conf.j2", "{{ (rollout() | from_json).mode }} {{ get('site', 'name') | default('-') }}");
    site.write("reload.sh", r#"cp "$1.conf" "$1.loaded"; echo "begin $1 $(cat "$1.conf")" >>journal"#);
    let file = "[[render]]\nsource = 'conf.j2'\ndestination = 'b.conf'\nrollout = 'conf'\nreload = 'sh reload.sh b'\n\
        check = ['grep', '-q', 'old\\|new', 'b.loaded']\ncheck_within = '0s'\nsettle = '0s'\nreload_every = '0s'\n\
        [[install]]\nrollout = 'packs'\nstate = 'b.state'\ncommand = ['cp', '/dev/stdin', 'b.content']\n";
    site.write("b.toml", file);
    let render = "hactl render conf.j2:a.conf --rollout conf --reload 'sh reload.sh a' --reload-every 1h";
    let (mut a, _b) = (site.start("a", render), site.start("b", "hactl -c b.toml serve"));
    wait_for_states(site, "conf", "a waiting null, b waiting null");
    site.ok("hactl rollout publish packs v1");
    assert_eq!((site.read("b.content"), site.path("b.conf").exists()), ("v1".to_owned(), false));
    site.ok(r#"hactl rollout publish conf '{"mode": "old"}' --one-at-a-time"#);
    assert_eq!(begun(site), "a old -, b old -");

    failure(site, "publish conf '{}'", 1, "conf.j2, line 1");
    wait_for_states(site, "conf", "a failed 1, b waiting 1");
    failure(site, r#"publish conf '{"mode": "bad"}'"#, 1, "b/serve has failed: the check has failed");
    wait_for_states(site, "conf", "a current 3, b failed 1");
    assert_eq!(begun(site), "a old -, b old -, a bad -, b bad -, b old -");
    assert!(site.ok("hactl render conf.j2:b.conf --rollout conf --dry-run").contains("+bad -"));

    // Other sources still reach the file, with the version that the node has.
    site.ok("hactl store put site name x");
    site.wait_for_text("b.loaded", "old x");
    a.signal(Signal::KILL);
    let _a = site.start("a", render);
    site.wait_for_text("a.loaded", "bad x");
    wait_for_states(site, "conf", "a current 3, b failed 1");
    site.write("journal", "");
    site.ok(r#"hactl rollout publish conf '{"mode": "new"}'"#);
    assert_eq!(begun(site), "b new x, a new x");
}

fn a_command_starts_with_the_first_version_and_is_signalled_for_the_next(site: &Site) {
    site.write("conf.j2", "{{ rollout() }}");
    let service = r#"load() { echo "$1 $(cat a.conf)" >>loaded; }
        trap 'load reload' HUP; load start; while :; do sleep 0.05; done"#;
    site.write("service.sh", service);
    let _a = site.start("a", "hactl render conf.j2:a.conf --rollout conf -- sh service.sh");
    wait_for_states(site, "conf", "a waiting null");
    assert!(!site.path("loaded").exists(), "the command has started without a version");
    site.ok("hactl rollout publish conf one");
    site.wait_for_text("loaded", "start one");
    site.ok("hactl rollout publish conf two");
    site.wait_for_text("loaded", "reload two");
    assert_eq!(site.lines("loaded"), ["start one", "reload two"]);
    wait_for_states(site, "conf", "a current 2");
}

fn of_two_publishers_the_later_one_wins_and_the_earlier_one_is_told(site: &Site) {
    let _nodes = three_nodes(site);
    site.write("a.hold", "");
    let mut first = site.start("first", "hactl rollout publish packs v2");
    site.wait_for_text("journal", "begin a v2");
    let mut patient = site.start("patient", "hactl rollout wait packs --for 2 --or-later");
    let line = |value| format!("hactl rollout publish packs {value} --if-version 2 --no-wait");
    let mut rivals = ["x", "y"].map(|value| site.start(value, &line(value)));
    let codes = rivals.each_mut().map(|rival| rival.code(site));
    assert!(codes == [0, 5] || codes == [5, 0], "{codes:?}");
    assert_eq!(first.code(site), 5);
    assert!(site.read("first.log").contains("was replaced by version 3"));
    release(site, "a");
    assert_eq!(patient.code(site), 0);
    site.ok("hactl rollout wait packs");
    let winner = if codes[0] == 0 { "x" } else { "y" };
    assert_eq!(site.ok("hactl rollout get packs"), winner);
    assert!(begun(site).starts_with("a v2, ") && begun(site).matches("v2").count() == 1, "{}", begun(site));
    assert_eq!(NODES.map(|node| site.read(&format!("{node}.content"))), [winner; 3]);
    assert_eq!(site.read("overlaps"), "");
}

fn an_operator_stops_drains_and_resumes(site: &Site) {
    let _nodes = three_nodes(site);
    site.write("a.hold", "");
    site.write("b.refuses", "v2");
    site.ok("hactl rollout publish packs v2 --no-wait");
    site.wait_for_text("journal", "begin a v2");
    assert_eq!(site.json("rollout stop packs")["state"], "stopped");
    release(site, "a");
    wait_for_states(site, "packs", "a current 2, b waiting 1, c waiting 1");
    failure(site, "wait packs", 1, "an operator on operator has stopped it");
    assert_eq!(begun(site), "a v2");

    failure(site, "resume packs", 1, "cannot load v2");
    wait_for_states(site, "packs", "a current 2, b failed 1, c waiting 1");
    site.ok("hactl drain b");
    assert_eq!(states(&site.json("rollout resume packs")), "a current 2, b drained 1, c current 2");
    site.write("b.refuses", "");
    site.ok("hactl undrain b");
    site.ok("hactl rollout wait packs --min 3");
    assert_eq!(begun(site), "a v2, b v2, b v1, c v2, b v2");
}

fn a_value_is_forced_fenced_and_chosen_from_the_history(site: &Site) {
    let _a = start(site, "a", "");
    let version = |line: &str| site.json(&format!("rollout {line}"))["version"].clone();
    assert_eq!([version("publish packs v1"), version("publish packs v1")], [1, 1]);
    assert_eq!(version("publish packs v1 --force"), 2);

    let under_lock = "echo $HA_FENCE >fence; hactl rollout publish packs v3 --fence $HA_FENCE";
    site.ok(&format!("hactl run --lock publisher -- sh -c '{under_lock}'"));
    let late = format!("hactl rollout publish packs late --fence {}", site.read("fence").trim());
    assert_eq!(site.run(&late).status.code(), Some(5), "unsafe: a former holder has published");
    assert_eq!(site.ok("hactl rollout get packs"), "v3");

    assert_eq!([version("publish packs v4"), version("back packs --to 1")], [4, 5]);
    assert_eq!(site.read("a.content"), "v1");
}

fn a_check_is_repeated_and_a_failed_version_can_stay(site: &Site) {
    site.write("install.sh", INSTALL);
    site.write("check.sh", CHECK);
    site.write("second.sh", "[ -e tried ] || { touch tried; exit 1; }");
    let node = |node: &str, flags: &str| {
        let install = format!("--state {node}.state {flags} -- sh install.sh {node}");
        site.start(node, &format!("hactl install --rollout packs {install}"))
    };
    let _a = node("a", "--check 'sh second.sh' --check-within 1m");
    let _b = node("b", "--check 'sh check.sh b' --check-within 0s --keep");
    site.ok("hactl rollout publish packs v1 --one-at-a-time --min 2");

    site.write("b.refuses", "v2");
    failure(site, "publish packs v2", 1, "cannot load v2");
    site.write("b.refuses", "");
    site.ok("hactl rollout publish packs v3");
    let of_b: Vec<_> = site.lines("journal").into_iter().filter(|line| line.starts_with("has b")).collect();
    assert_eq!(of_b, ["has b v1", "has b v2", "has b v3"]);
}

fn a_node_that_never_reports_and_bad_input_are_said_clearly(site: &Site) {
    site.fails("hactl rollout wait packs", 1, "has no version");
    site.write("saved", "\u{feff}v1\r\n");
    let report = failure(
        site,
        "publish ' packs' --file saved --at-a-time ALL --timeout 0s",
        6,
        "no live node follows",
    );
    assert_eq!((&report["outcome"], &report["nodes"]), (&json!("timeout"), &json!([])));
    let mut a = start(site, "a", "");
    site.ok("hactl rollout wait packs --timeout 1m20s");
    assert_eq!((begun(site), site.read("a.content")), ("a v1".to_owned(), "v1\r\n".to_owned()));
    let report =
        failure(site, "wait packs --expect 'a, box-9' --timeout 0s", 6, "box-9: it has never reported");
    assert_eq!(states(&report), "a current 1, box-9 absent null");

    fs::write(site.path("latin-1"), b"v\xe4").unwrap();
    site.write("twice.toml", "[[install]]\nrollout = 'x'\nstate = 'x'\ncommand = 'true'\n[[install]]\nrollout = 'x'\nstate = 'y'\ncommand = 'true'");
    for (line, code, words) in [
        ("rollout publish packs", 2, "the value is empty"),
        ("rollout publish packs --file latin-1", 2, "save it as UTF-8"),
        ("rollout publish packs --file /dev/zero", 2, "publish a reference"),
        ("rollout back packs", 1, "no version of \"packs\" before 1 was complete"),
        ("rollout delete packs", 1, "stop all its nodes first"),
        ("install --rollout packs -- true", 2, "give --state FILE"),
        ("install --rollout packs --state saved -- true", 2, "not the state file of a roll-out"),
        ("install --rollout other --state a.state -- true", 2, "belongs to roll-out \"packs\""),
        ("-c twice.toml serve --check", 2, "two tasks follow"),
    ] {
        site.fails(&format!("hactl {line}"), code, words);
    }

    // After a deletion the number 1 is reused, and the node must not mistake it for its version.
    a.signal(Signal::TERM);
    assert_eq!(a.code(site), 0);
    site.ok("hactl rollout delete packs");
    assert_eq!(site.json("store list hactl.rollout.packs")["entries"], json!([]));
    let _a = start(site, "a", "");
    assert_eq!(site.json("rollout publish packs other")["version"], 1);
    assert_eq!(site.read("a.content"), "other");
}
