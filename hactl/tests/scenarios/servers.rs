//! Servers that are silent, too few, or behind a proxy that breaks some requests.

use std::net::TcpListener;

use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::zookeeper::ZooKeeper;
use ha_conformance::servers::{Call, Fate, Gateway, need};

use crate::site::{Site, Store, text};

crate::scenarios! {
    each_request_passes_over_a_silent_first_server on EACH_STORE,
    doctor_finds_each_request_that_a_proxy_breaks on ETCD,
    doctor_names_a_set_up_that_cannot_lose_a_server on ETCD,
    doctor_needs_no_longer_ttl_than_the_service on ETCD,
    a_node_whose_renewals_fail_starts_its_command_once_in_each_session on ETCD,
}

/// Runs `doctor`. The returned function gives the result and the finding of a check.
fn doctor(site: &Site, flags: &str) -> impl Fn(&str) -> String + use<> {
    let rows = text(&site.run(&format!("hactl --ttl 30s {flags} doctor")).stdout);
    move |check| rows.lines().find_map(|row| row.strip_prefix(check)).unwrap_or(&rows).trim().to_owned()
}

fn refusing(site: &Site, method: &'static str) -> Gateway {
    let rule = move |call: &Call<'_>| {
        if call.path.ends_with(method) { Fate::Refuse(14, "no route") } else { Fate::Pass }
    };
    Gateway::start(site.server.unwrap(), rule)
}

fn each_request_passes_over_a_silent_first_server(site: &Site) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let silent = listener.local_addr().unwrap();
    let redis = (site.store == Store::Redis).then(|| need(Redis::builder().replicas(1).sentinels(2).start()));
    let url = match (&redis, site.server) {
        (Some(redis), _) => {
            format!("redis+sentinel://{silent},{}/main", redis.sentinel_addresses().join(","))
        }
        (None, Some(server)) => site.url.replace(&server.to_string(), &format!("{silent},{server}")),
        (None, None) => site.url.clone(),
    };
    let found = doctor(site, &format!("--url {url}"));
    for check in ["renewal", "watch", "takeover"] {
        assert!(found(check).starts_with("ok"), "{check}: {}", found(check));
    }
}

fn doctor_finds_each_request_that_a_proxy_breaks(site: &Site) {
    for (method, check, result) in [
        ("/LeaseKeepAlive", "renewal", "FAILED"),
        ("/Watch", "watch", "FAILED"),
        ("/LeaseRevoke", "takeover", "warning"),
    ] {
        let proxy = refusing(site, method);
        let found = doctor(site, &format!("--connect-timeout 5s --url etcd://{}", proxy.address()))(check);
        assert!(found.starts_with(result), "{check}: {found}");
    }
}

fn doctor_names_a_set_up_that_cannot_lose_a_server(site: &Site) {
    let expect = |url: &str, words: &str| {
        site.wait(words, || doctor(site, &format!("--url {url}"))("redundancy").contains(words));
    };
    let of_three = |scheme: &str, hosts: &[String], path: &str, kill_one: &dyn Fn()| {
        let all = format!("{scheme}://{}{path}", hosts.join(","));
        expect(&all, "can lose one server");
        expect(&format!("{scheme}://{}{path}", hosts[0]), "one address for 3 servers");
        kill_one();
        expect(&all, "can stop all work");
    };
    expect(&site.url, "can stop all work");
    match site.store {
        Store::Etcd => {
            let etcd = need(Etcd::builder().members(3).start());
            let hosts = Vec::from_iter(etcd.members().iter().map(|it| it.client_address().to_string()));
            of_three("etcd", &hosts, "", &|| etcd.member(0).kill());
        }
        Store::ZooKeeper => {
            let zookeeper = need(ZooKeeper::builder().members(3).start());
            of_three("zk", &zookeeper.addresses(), "", &|| zookeeper.member(0).kill());
        }
        Store::Redis => {
            let redis = need(Redis::builder().replicas(1).sentinels(3).start());
            let hosts = redis.sentinel_addresses();
            expect(&format!("redis+sentinel://{}/main?acks=1", hosts.join(",")), "needs every replica");
            with_failovers_that_cannot_work(&redis, &expect);
            of_three("redis+sentinel", &hosts, "/main", &|| redis.sentinels()[0].kill());
        }
        Store::File | Store::Postgres | Store::Mysql => {}
    }
}

/// Breaks the failover of `redis` in several ways, and repairs each.
fn with_failovers_that_cannot_work(redis: &Redis, expect: &dyn Fn(&str, &str)) {
    let url = format!("redis+sentinel://{}/main", redis.sentinel_addresses().join(","));
    let (replica, sentinel) = (redis.server(1 - redis.primary()), &redis.sentinels()[0]);
    for (server, setting, [bad, good], words) in [
        (replica, "CONFIG SET replica-priority", ["0", "100"], "none can take over"),
        (replica, "ACL SETUSER default", ["-info", "+info"], "refuses the user"),
        (sentinel, "SENTINEL SET main quorum", ["3", "2"], "needs every sentinel"),
    ] {
        let set = |value| server.tell(&Vec::from_iter(setting.split(' ').chain([value])));
        set(bad);
        expect(&url, words);
        set(good);
    }
}

fn doctor_needs_no_longer_ttl_than_the_service(site: &Site) {
    let limited = || need(ZooKeeper::builder().setting("maxSessionTimeout", "20000").start());
    let zookeeper = (site.store == Store::ZooKeeper).then(limited);
    let url = zookeeper.as_ref().map_or(site.url.clone(), |it| format!("zk://{}", it.addresses()[0]));
    let output = site.run(&format!("hactl --ttl 20s --url {url} doctor"));
    assert!(output.status.success(), "{}", text(&output.stdout));
}

fn a_node_whose_renewals_fail_starts_its_command_once_in_each_session(site: &Site) {
    let proxy = refusing(site, "/LeaseKeepAlive");
    let _a = site.start("a", &format!("hactl --url etcd://{} run --lead e -- sleep 3600", proxy.address()));
    site.wait("three sessions", || site.read("a.log").matches("session lost").count() >= 3);
    let log = site.read("a.log");
    // The second term of each session waits for a renewal.
    let most = 2 * log.matches("session lost").count() + 2;
    assert!((1..=most).contains(&log.matches("WARN lost").count()), "{log}");
}
