//! A healthy store stays usable in bad surroundings. `docs/operating/outages.md` has the outcomes.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;
use std::thread::sleep;
use std::time::Duration;

use ha_conformance::servers::Proxy;
use ha_conformance::timed_out;
use rustix::process::{Pid, Resource, Rlimit, prlimit};

use crate::site::{Running, Site, Store, is_running, is_soak, rounds};

crate::scenarios! {
    a_leader_connects_and_stays_while_look_ups_are_slow on SERVERS needs ["cc"],
    a_leader_reconnects_while_look_ups_fail on SERVERS needs ["cc"],
    an_error_names_the_look_up_that_has_failed on SERVERS needs ["cc"],
    a_leader_stays_while_new_connections_are_refused on SERVERS needs ["cc"],
    a_leader_stays_without_a_free_file_descriptor on SERVERS needs ["cc"],
    a_leader_stays_while_redis_has_no_room_for_a_client on REDIS needs ["cc"],
    a_name_that_cannot_be_checked_ends_the_term on REDIS needs ["cc"],
    a_late_look_up_keeps_no_term_on_a_server_that_was_replaced on REDIS needs ["cc"],
    the_former_leader_leads_again_after_an_outage on SERVERS,
    doctor_prints_the_outage_that_the_settings_survive on BOTH,
}

const TTL: Duration = Duration::from_secs(10);

/// The store behind a proxy, and behind a name whose look-ups the scenario controls.
struct Named<'a> {
    site: &'a Site,
    proxy: Proxy,
    url: String,
}

impl<'a> Named<'a> {
    fn new(site: &'a Site) -> Self {
        site.write("name_server.c", include_str!("name_server.c"));
        let mut compiler = Command::new("cc");
        compiler.args(["-shared", "-fPIC", "-o", "name_server.so", "name_server.c", "-ldl"]);
        assert!(compiler.current_dir(site.path("")).status().unwrap().success());
        let (proxy, url) = site.proxy();
        let url = url.replace(&proxy.address().ip().to_string(), "store.test");
        let named = Self { site, proxy, url };
        named.answer_after(Duration::ZERO);
        named
    }

    /// On Redis, declares that no other server takes over the name.
    fn never_replaced(mut self) -> Self {
        if self.site.store == Store::Redis {
            self.url += "&failover=none";
        }
        self
    }

    fn answer_after(&self, delay: Duration) {
        self.site.write("dns", &format!("{} {}", self.proxy.address().ip(), delay.as_millis()));
    }

    fn fail_after(&self, delay: Duration) {
        self.site.write("dns", &format!("- {}", delay.as_millis()));
    }

    fn hactl(&self, line: &str) -> String {
        let library = self.site.path("name_server.so");
        format!("LD_PRELOAD={} hactl --url {} --ttl {}s {line}", library.display(), self.url, TTL.as_secs())
    }

    fn leader(&self) -> Running {
        let leader = self.site.start("a", &self.hactl("run --lead e -- sh service a"));
        self.site.wait_for_start(0);
        leader
    }

    /// Expects the first term to outlast its ttl from now.
    #[track_caller]
    fn expect_term_to_last(&self) {
        sleep(TTL * 3 / 2);
        let starts = self.site.starts();
        if starts.len() > 1 || !is_running(starts[0].pid) {
            timed_out(format!("the term has ended:\n{}", self.site.read("a.log")));
        }
    }
}

fn a_leader_connects_and_stays_while_look_ups_are_slow(site: &Site) {
    let store = Named::new(site);
    // The default timeout of the system's resolver, while its first name server is down.
    store.answer_after(Duration::from_secs(5));
    let _leader = store.leader();
    store.proxy.reset();
    store.expect_term_to_last();
}

fn a_leader_reconnects_while_look_ups_fail(site: &Site) {
    let store = Named::new(site).never_replaced();
    let _leader = store.leader();
    store.fail_after(Duration::ZERO);
    store.proxy.reset();
    store.expect_term_to_last();
    assert!(
        site.read("a.log").contains("connections use the last known addresses"),
        "{}",
        site.read("a.log")
    );
}

fn an_error_names_the_look_up_that_has_failed(site: &Site) {
    let store = Named::new(site);
    let status = store.hactl("--connect-timeout 8s status");
    for (delay, reason) in [(0, "Temporary failure"), (60, "no name server has answered")] {
        store.fail_after(Duration::from_secs(delay));
        let said = crate::site::text(&site.run(&status).stderr);
        assert!(said.contains(&format!("cannot look up the name store.test: {reason}")), "{said}");
    }
}

fn a_leader_stays_while_new_connections_are_refused(site: &Site) {
    let store = Named::new(site).never_replaced();
    let _leader = store.leader();
    // The first renewal opens a connection of its own.
    sleep(TTL / 2);
    store.proxy.refuse();
    store.expect_term_to_last();
}

fn a_leader_stays_without_a_free_file_descriptor(site: &Site) {
    let store = Named::new(site);
    let leader = store.leader();
    sleep(TTL / 2);
    let keeper = leader.keeper();
    let process = leader.0.id();
    let is_free = |number: &u64| std::fs::read_link(format!("/proc/{process}/fd/{number}")).is_err();
    let limit = (0..1_024).find(is_free);
    let pid = Pid::from_raw(process.try_into().unwrap());
    prlimit(pid, Resource::Nofile, Rlimit { current: limit, maximum: limit }).unwrap();
    store.expect_term_to_last();
    assert!(is_running(keeper));
}

fn a_leader_stays_while_redis_has_no_room_for_a_client(site: &Site) {
    let store = Named::new(site);
    let _leader = store.leader();
    sleep(TTL / 2);
    let mut administrator = TcpStream::connect(site.server.unwrap()).unwrap();
    let mut ask = |command: &str| {
        administrator.write_all(format!("{command}\r\n").as_bytes()).unwrap();
        let mut answer = vec![0; 1 << 16];
        let length = administrator.read(&mut answer).unwrap();
        crate::site::text(&answer[..length])
    };
    let clients = ask("CLIENT LIST").matches(" fd=").count();
    assert_eq!(ask(&format!("CONFIG SET maxclients {clients}")), "+OK\r\n");
    store.expect_term_to_last();
    assert!(!ask("INFO stats").contains("rejected_connections:0"));
}

fn a_name_that_cannot_be_checked_ends_the_term(site: &Site) {
    let store = Named::new(site);
    let _leader = store.leader();
    store.fail_after(Duration::ZERO);
    site.assert_soon("the end of the term", || !is_running(site.starts()[0].pid));
    let log = site.read("a.log");
    assert!(log.contains("cannot look up the name store.test") && log.contains("failover=none"), "{log}");
    store.answer_after(Duration::ZERO);
    site.wait_for_start(1);
}

fn a_late_look_up_keeps_no_term_on_a_server_that_was_replaced(site: &Site) {
    let store = Named::new(site);
    let _leader = store.leader();
    store.answer_after(Duration::from_secs(5));
    sleep(TTL);
    // The look-ups under way still answer with the old server, which stays up.
    let successor = Site::new(Store::Redis);
    let address = std::net::SocketAddr::from(([127, 0, 0, 2], store.proxy.address().port()));
    let _moved = Proxy::start_at(address, successor.server.unwrap());
    site.write("dns", "127.0.0.2 5000");
    let url = format!("redis://{address}");
    let _standby =
        site.start("b", &format!("hactl --url {url} --ttl {}s run --lead e -- sh service b", TTL.as_secs()));
    // This fails if the two services have overlapped.
    site.wait("the next term", || site.starts().len() > 1);
}

fn the_former_leader_leads_again_after_an_outage(site: &Site) {
    let (proxy, url) = site.proxy();
    let candidate = |node| site.start(node, &format!("hactl --url {url} run --lead e -- sh service {node}"));
    let mut nodes = vec![candidate("a")];
    site.wait_for_start(0);
    nodes.extend(["b", "c"].map(candidate));
    let outages = rounds(2, 20);
    for outage in 1..=outages {
        let leader = site.starts().pop().unwrap().node;
        ["a", "b", "c"]
            .into_iter()
            .filter(|node| *node != leader)
            .for_each(|node| site.wait_until_standing(node));
        proxy.cut();
        sleep(site.ttl() + Duration::from_millis(1_700) * u32::try_from(outage % 5).unwrap());
        proxy.heal();
        site.wait_for_start(outage);
    }
    let changes = site.starts().windows(2).filter(|pair| pair[0].node != pair[1].node).count();
    if is_soak() {
        println!(
            "\nfigure: the former leader leads again on {}: {} of {outages}",
            site.store,
            outages - changes
        );
    }
    if changes > outages / 20 {
        timed_out(format!("{changes} of {outages} outages have changed the leader"));
    }
}

fn doctor_prints_the_outage_that_the_settings_survive(site: &Site) {
    let doctor = |flags: &str| site.ok(&format!("hactl --ttl 10s {flags} doctor"));
    let survived = if site.store == Store::ZooKeeper { ["2.2s", "2.8s"] } else { ["5.5s", "7.8s"] };
    for (flags, survived) in ["", "--renew-every 1s"].into_iter().zip(survived) {
        let report = doctor(flags);
        assert!(report.contains(&format!("grants survive an outage of {survived}; a failover")), "{report}");
    }
}
