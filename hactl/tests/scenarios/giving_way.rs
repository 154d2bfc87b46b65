//! A command that keeps failing gives way, and one that stops lets its children finish.

use std::fs;

use rustix::process::Signal;

use crate::site::{Site, is_running};

crate::scenarios! {
    a_command_that_keeps_failing_gives_way_and_does_not_take_the_lead_back on BOTH,
    serve_remembers_the_failures_of_a_task_that_it_starts_again on FILE,
    a_node_stays_held_back_when_hactl_restarts on FILE,
    a_node_that_is_held_back_leads_alone_and_has_its_priority_again_later on FILE,
    a_failing_command_leaves_its_slot_to_a_waiter on FILE,
    the_stop_signal_can_go_to_the_command_alone on FILE,
}

/// Runs the service, unless the file `broken` exists.
const FRAGILE: &str = "[ -e broken ] && { echo >>crashes; exit 1; }\nexec sh service a\n";

fn break_a(site: &Site) {
    site.write("fragile", FRAGILE);
    site.write("broken", "");
}

/// Waits until `b` is the stable leader, and `a` is a candidate with the lowest priority.
fn wait_until_a_is_last(site: &Site) {
    site.wait("that a is held back", || {
        let election = site.json("status elections")["elections"][0].clone();
        election["leader"]["node"].as_str().is_some_and(|node| node.starts_with("b/"))
            && election["candidates"].to_string().contains(&i32::MIN.to_string())
            && site.starts().last().is_some_and(|start| is_running(start.pid))
    });
}

fn a_command_that_keeps_failing_gives_way_and_does_not_take_the_lead_back(site: &Site) {
    break_a(site);
    let _a = site.start("a", "hactl run --lead e --priority 9 --restart -- sh fragile");
    site.wait_for_text("crashes", "\n");
    let _b = site.candidate("b", "");
    assert_eq!(site.wait_for_start(0).predecessor, "released a/e");
    wait_until_a_is_last(site);
    assert!(site.lines("crashes").len() >= 3 && site.starts().len() == 1);
    assert!(site.read("a.log").contains("other nodes go first for 600s"));
}

fn serve_remembers_the_failures_of_a_task_that_it_starts_again(site: &Site) {
    break_a(site);
    let _b = site.candidate("b", "");
    site.wait_for_start(0);
    site.write("a.toml", "[[run]]\nlead = 'e'\npriority = 9\ngive_way_after = 2\ncommand = 'sh fragile'\n");
    let _a = site.start("a", "hactl serve -c a.toml");
    wait_until_a_is_last(site);
    assert_eq!(site.lines("crashes").len(), 2);
}

fn a_node_stays_held_back_when_hactl_restarts(site: &Site) {
    break_a(site);
    let _b = site.candidate("b", "");
    site.wait_for_start(0);
    let line = "hactl run --lead e --priority 9 --restart --give-way-after 1 -- sh fragile";
    let mut a = site.start("a", line);
    wait_until_a_is_last(site);
    a.signal(Signal::TERM);
    a.code(site);
    let _a = site.start("a", line);
    wait_until_a_is_last(site);
    assert_eq!(site.lines("crashes").len(), 1);
}

fn a_node_that_is_held_back_leads_alone_and_has_its_priority_again_later(site: &Site) {
    break_a(site);
    let flags = "--priority 9 --restart --give-way-after 1 --hold-back 6s";
    let _a = site.start("a", &format!("hactl run --lead e {flags} -- sh fragile"));
    site.wait("a second try", || site.lines("crashes").len() >= 2);
    let _b = site.candidate("b", "");
    site.wait_for_start(0);
    fs::remove_file(site.path("broken")).unwrap();
    assert_eq!(site.wait_for_start(1).node, "a");
}

fn a_failing_command_leaves_its_slot_to_a_waiter(site: &Site) {
    break_a(site);
    let _a = site.start("a", "hactl run --slot s/1 --restart --give-way-after 2 -- sh fragile");
    site.wait_for_text("crashes", "\n");
    let _b = site.start("b", "hactl run --slot s/1 -- sh service b");
    assert_eq!(site.wait_for_start(0).node, "b");
}

fn the_stop_signal_can_go_to_the_command_alone(site: &Site) {
    // The child exits once its parent is asked to stop. A second child is left behind.
    let child = "sh -c 'echo >began; until [ -e asked ]; do sleep 0.05; done' &";
    let daemon = "trap 'touch asked' TERM\nsleep 3600 & echo $! >left\n";
    let wait = "until [ -e asked ]; do sleep 0.05; done; wait $child; echo $? >result";
    site.write("daemon", &format!("{daemon}{child}\nchild=$!\n{wait}\n"));
    for (addressee, result) in [("group", "143\n"), ("' Command'", "0\n")] {
        let line = format!("hactl run --lock l --stop 60s --stop-signal-to {addressee} -- sh daemon");
        let mut hactl = site.start("a", &line);
        site.wait_for_text("began", "\n");
        hactl.signal(Signal::TERM);
        assert_eq!((hactl.code(site), site.read("result").as_str()), (0, result));
        assert!(!is_running(site.read("left").trim().parse().unwrap()));
        ["began", "asked"].iter().for_each(|name| fs::remove_file(site.path(name)).unwrap());
    }
}
