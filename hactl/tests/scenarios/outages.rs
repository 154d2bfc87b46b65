//! The commands of a work-set in an outage of the store.

use std::thread::sleep;
use std::time::Duration;

use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::need;
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::redis::Redis;

use crate::problems::wait_for_problem;
use crate::site::{Site, is_soak, now};

crate::scenarios! {
    an_outage_keeps_a_result_and_counts_against_no_item on ETCD,
    a_command_outlasts_an_outage_within_the_tolerance on ETCD,
    fifty_commands_outlast_a_restart_of_etcd on FILE,
    fifty_commands_outlast_a_restart_of_postgres on FILE,
    fifty_commands_outlast_a_restart_of_redis on FILE,
}

fn an_outage_keeps_a_result_and_counts_against_no_item(site: &Site) {
    let (proxy, url) = site.proxy();
    site.ok("hactl work-set add w quick 1");
    site.ok("hactl work-set add w slow 2");
    site.write("command", "echo $HA_ITEM >>begun; until [ -e $HA_ITEM ]; do sleep 0.05; done; cat");
    let _worker = site.start("a", &format!("hactl --url {url} work-set run w --parallel 2 -- sh command"));
    site.wait("both commands run", || site.lines("begun").len() == 2);
    proxy.cut();
    site.write("quick", "");
    site.wait("the session has ended", || !site.ok("hactl --json work-set list w").contains("session"));
    proxy.heal();
    assert_eq!(site.ok("hactl work-set wait w quick"), "1\n");
    site.wait("the other command runs again", || site.lines("begun").len() == 3);
    assert_eq!(site.lines("begun")[2], "slow");
    assert_eq!(site.json("work-set show w slow")["history"][0]["end"], "outage");
}

fn a_command_outlasts_an_outage_within_the_tolerance(site: &Site) {
    let (proxy, url) = site.proxy();
    site.ok("hactl work-set add w slow 2");
    assert!(site.ok("hactl work-set configure w --outage-tolerance 5m").contains("OUTAGE TOLERANCE"));
    site.write("command", "echo $HA_ITEM >>begun; until [ -e go ]; do sleep 0.05; done; cat");
    let _worker = site.start("a", &format!("hactl --url {url} work-set run w -- sh command"));
    site.wait_for_text("begun", "slow");
    let _other = site.start("b", "hactl work-set run w -- sh command");
    proxy.cut();
    wait_for_problem(site, "worker-away", "300s");
    proxy.heal();
    site.write("go", "");
    assert_eq!(site.ok("hactl work-set wait w slow"), "2\n");
    assert_eq!(site.lines("begun"), ["slow"]);
}

fn fifty_commands_outlast_a_restart_of_etcd(site: &Site) {
    let etcd = need(Etcd::builder().start());
    let server = etcd.member(0);
    let url = format!("etcd://{}", server.client_address());
    outlast_a_restart(site, &url, || server.kill(), || server.start());
}

fn fifty_commands_outlast_a_restart_of_postgres(site: &Site) {
    let server = need(Postgres::start(Postgres::OLDEST, &[]));
    let url = format!("postgres://app@{}/app", server.address());
    outlast_a_restart(site, &url, || server.crash(), || server.launch());
}

fn fifty_commands_outlast_a_restart_of_redis(site: &Site) {
    let redis = need(Redis::builder().start());
    let server = redis.server(0);
    let url = format!("redis://{}", server.address());
    outlast_a_restart(site, &url, || server.kill(), || server.start());
}

/// Two workers run 50 commands through an outage of three ttls. In a soak, each takes a minute.
fn outlast_a_restart(site: &Site, url: &str, kill: impl Fn(), start: impl Fn()) {
    let work_set = format!("hactl --url {url} work-set");
    site.ok(&format!("{work_set} configure w --outage-tolerance 2m"));
    site.write("lines", &String::from_iter((0..50).map(|id| format!("{{\"id\":{id}}}\n"))));
    site.ok(&format!("sh -c '{work_set} add w <lines'"));
    site.write("command", "echo $HA_ITEM >>begun; until [ -e go ]; do sleep 1; done; echo $HA_ITEM >>ended");
    let worker = |node, most| site.start(node, &format!("{work_set} run w --parallel {most} -- sh command"));
    let _workers = [worker("a", 25), worker("b", 30)];
    site.wait("all commands run", || site.lines("begun").len() == 50);
    let began = now();
    kill();
    sleep(site.ttl() * 3);
    start();
    // An idle worker has the time to take what it should not.
    let _idle = worker("c", 50);
    sleep(if is_soak() { Duration::from_secs(60).saturating_sub(began.elapsed()) } else { site.ttl() * 2 });
    site.write("go", "");
    assert_eq!(site.ok(&format!("{work_set} wait w --timeout 80s")), "50 done, 0 dead\n");
    assert_eq!([site.lines("begun").len(), site.lines("ended").len()], [50, 50]);
}
