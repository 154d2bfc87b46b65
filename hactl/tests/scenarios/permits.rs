//! `hactl permits` changes a semaphore that is in use, and `--wait` names what has kept it waiting.

use serde_json::{Value, json};

use crate::site::Site;

crate::scenarios! {
    the_permits_of_a_semaphore_change_while_it_is_in_use on BOTH,
    permits_prints_the_number_in_force on BOTH,
    a_paused_semaphore_starts_no_command_until_it_is_resumed on BOTH,
    a_wait_that_ends_early_in_an_outage_blames_no_holder on ETCD,
}

fn the_permits_of_a_semaphore_change_while_it_is_in_use(site: &Site) {
    let _first = site.start("a", "hactl run --permit runs=1 -- sh -c 'echo a >> ran; sleep 600'");
    site.wait_for_text("ran", "a");
    let _second = site.start("b", "hactl run --permit runs=1 -- sh -c 'echo b >> ran; sleep 600'");
    site.wait("a waiter", || site.ok("hactl status locks").contains("waits"));
    site.fails("hactl run --permit runs=5 -- true", 125, "hactl permits");
    site.ok("hactl permits runs 3");
    site.wait_for_text("ran", "b");
    site.ok("hactl run --permit runs=5 -- true");
    site.ok("hactl permits runs 1");
    let status = site.ok("hactl status locks");
    assert!(status.contains("is set to 1") && status.matches("holds").count() == 2, "{status}");
    site.fails("hactl permits runs 0", 2, "1 to 1000000 permits");
    site.ok("hactl permits runs --reset");
    let status = site.ok("hactl status locks");
    assert!(!status.contains("is set to") && status.matches("holds").count() == 2, "{status}");
    site.fails("hactl permits rusn 2", 0, "no node holds or waits for \"rusn\"");
}

fn permits_prints_the_number_in_force(site: &Site) {
    site.fails("hactl permits runs", 1, "no number was set");
    let _first = site.start("a", "hactl run --permit runs=2 -- sh -c 'echo a >> ran; sleep 600'");
    site.wait_for_text("ran", "a");
    assert_eq!(site.ok("hactl permits runs").trim(), "2");
    site.ok("hactl permits runs 5");
    assert_eq!(site.ok("hactl permits runs").trim(), "5");
    let expected = json!({ "format": 1, "permits": 5, "permits_are_set": true, "paused": false, "held": 1 });
    assert_eq!(site.json("permits runs"), expected);
    site.fails("hactl permits runs 3 --pause", 2, "cannot be used with");
}

fn a_paused_semaphore_starts_no_command_until_it_is_resumed(site: &Site) {
    site.fails("hactl permits runs --pause", 0, "undo this with --resume");
    assert_eq!(site.json("permits runs")["permits"], Value::Null);
    let _waiter = site.start("a", "hactl run --permit runs=2 -- sh -c 'echo a >> ran; sleep 600'");
    site.wait("a waiter", || site.ok("hactl status locks").contains("waits"));
    assert!(site.ok("hactl status locks").contains("is paused, with 0 holders and 1 waiter"));
    site.fails("hactl run --permit runs=2 --wait 2s -- true", 121, "was not granted");
    site.fails("hactl permits runs 3", 0, "stays paused");
    assert!(!site.path("ran").exists(), "unsafe: a command has started in a pause");
    site.ok("hactl permits runs --resume");
    site.wait_for_text("ran", "a");
    assert_eq!(site.ok("hactl permits runs").trim(), "3");
}

fn a_wait_that_ends_early_in_an_outage_blames_no_holder(site: &Site) {
    let _holder = site.start("a", "hactl run --lock deploy -- sh -c 'echo a >> ran; sleep 600'");
    site.wait_for_text("ran", "a");
    let (proxy, url) = site.proxy();
    let mut waiter =
        site.start("b", &format!("hactl --url {url} --ttl 60s run --lock deploy --wait 5s -- true"));
    site.wait("a waiter", || site.ok("hactl status locks").contains("waits"));
    proxy.cut();
    assert_eq!(waiter.code(site), 122);
}
