//! `--listen`: the responses to probes, load balancers and Prometheus.

use std::fs;
use std::io::{Read, Write};
use std::net::{TcpListener, TcpStream};

use ha_conformance::servers::Program;
use rustix::process::Signal;
use serde_json::Value;

use crate::site::Site;

crate::scenarios! {
    readiness_follows_check_and_probe_and_shows_their_output on FILE,
    a_standby_is_ready_and_names_the_leader on FILE,
    an_outage_of_the_store_shows_in_health_alone on ETCD,
    a_console_says_that_it_waits_for_the_store on ETCD,
    prometheus_accepts_the_metrics on FILE needs ["promtool"],
    idle_and_garbled_clients_keep_no_probe_out on FILE,
}

/// The port of a `hactl` that was started with `--listen 0`.
pub(crate) struct Port<'a> {
    site: &'a Site,
    address: String,
}

impl<'a> Port<'a> {
    pub(crate) fn of(site: &'a Site, node: &str) -> Self {
        let (log, words) = (format!("{node}.log"), "listening on http://");
        site.wait_for_text(&log, words);
        let address = site.read(&log).split_once(words).unwrap().1.lines().next().unwrap().to_owned();
        assert!(address.starts_with("127.0.0.1:"), "{address}");
        Self { site, address }
    }

    fn send(&self, request: &str) -> (u16, String) {
        let (mut stream, mut answer) = (TcpStream::connect(&self.address).unwrap(), String::new());
        stream.write_all(request.as_bytes()).unwrap();
        stream.read_to_string(&mut answer).unwrap();
        (answer[9..12].parse().unwrap(), answer.split_once("\r\n\r\n").unwrap().1.to_owned())
    }

    pub(crate) fn get(&self, path: &str) -> (u16, String) {
        self.send(&format!("GET {path} HTTP/1.1\r\nHost: hactl\r\n\r\n"))
    }

    /// Waits for a response that has this status and contains `words`.
    #[track_caller]
    pub(crate) fn wait_for(&self, path: &str, status: u16, words: &str) -> String {
        let mut answer = Default::default();
        self.site.wait(&format!("{status} with {words} at {path}"), || {
            answer = self.get(path);
            answer.0 == status && answer.1.contains(words)
        });
        answer.1
    }
}

fn readiness_follows_check_and_probe_and_shows_their_output(site: &Site) {
    site.write("check", "[ -e fit ] || { echo 'disk /data'; echo 'is full' >&2; exit 1; }\n");
    let health = "--check 'sh check' --probe 'test -e up' --probe-start 1h --check-every 100ms --stop 1h";
    let mut a = site.start("a", &format!("hactl run --lead e --listen 0 {health} -- sh service a 3600"));
    let port = Port::of(site, "a");
    let unfit: Value = serde_json::from_str(&port.wait_for("/ready", 503, "the check fails")).unwrap();
    assert_eq!(unfit["tasks"][0]["output"], "disk /data\nis full\n");
    assert!(site.read("a.log").contains("says: disk /data"));
    assert_eq!(port.get("/live").0, 200);
    site.write("fit", "");
    site.wait_for_start(0);
    port.wait_for("/ready", 503, r#""state":"starting""#);
    port.wait_for("/leader", 503, "not-serving");
    site.write("up", "");
    port.wait_for("/ready", 200, r#""state":"running""#);
    assert_eq!(port.get("/leader").0, 200);
    a.signal(Signal::TERM);
    port.wait_for("/ready", 503, r#""state":"stopping""#);
    assert_eq!(port.get("/leader").0, 503);
    assert_eq!(port.get("/live").0, 200);
}

fn a_standby_is_ready_and_names_the_leader(site: &Site) {
    let mut a = site.candidate("a", "--listen 0");
    site.wait_for_start(0);
    site.write("b.toml", "[serve]\nlisten = 0\n[[run]]\nlead = 'e'\n[[run]]\nlead = 'f g'\n");
    let _b = site.start("b", "hactl serve -c b.toml");
    let [of_a, of_b] = ["a", "b"].map(|node| Port::of(site, node));
    of_a.wait_for("/leader", 200, "leads");
    of_b.wait_for("/leader/e", 503, "a/e");
    of_b.wait_for("/leader/f%20g?any=1", 200, "leads");
    of_b.wait_for("/leader", 404, r#"["e","f g"]"#);
    of_b.wait_for("/ready", 200, "standby");
    a.signal(Signal::TERM);
    of_b.wait_for("/leader/e", 200, "leads");
}

fn an_outage_of_the_store_shows_in_health_alone(site: &Site) {
    let (proxy, url) = site.proxy();
    proxy.cut();
    let _a = site.candidate("a", &format!("--url {url} --restart --listen 0"));
    let port = Port::of(site, "a");
    let statuses = || ["/live", "/ready", "/health", "/leader"].map(|path| port.get(path).0);
    assert_eq!(statuses(), [200, 503, 503, 503]);
    proxy.heal();
    site.wait("the leader", || statuses() == [200; 4]);
    proxy.cut();
    site.wait("the outage", || statuses() == [200, 200, 503, 503]);
}

fn a_console_says_that_it_waits_for_the_store(site: &Site) {
    let (proxy, url) = site.proxy();
    proxy.cut();
    let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
    let _console = site.start("a", &format!("hactl --url {url} console --listen {address}"));
    site.wait("the port", || TcpStream::connect(&address).is_ok());
    let port = Port { site, address };
    let page = || port.send("GET / HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
    assert!(matches!(page(), (503, text) if text.contains("waits for the store")));
    proxy.heal();
    site.wait_for_text("a.log", "http://");
    site.wait("the page", || page().0 == 200);
}

fn prometheus_accepts_the_metrics(site: &Site) {
    site.write("broken", "");
    let tasks = [
        "lead = 'a \"b\"'\ncommand = \"sh -c 'test ! -e broken && exec sleep 3600'\"\ngive_way_after = 1",
        "partitions = 'p/2'\ncommand = 'sleep 3600'",
        "slot = 'p/2'",
    ];
    site.write("hactl.toml", &tasks.map(|task| format!("[[run]]\n{task}\n")).concat());
    let _serve = site.start("a", "hactl serve --listen 0");
    let port = Port::of(site, "a");
    port.wait_for("/ready", 503, "the command has ended (exit code 1)");
    fs::remove_file(site.path("broken")).unwrap();
    let labels = r#"{namespace="default",node="a/serve","#;
    for (metric, rest) in [
        ("hactl_task_serving", r#"task="p"} 2"#),
        ("hactl_task_serving", r#"task="p#2"} 1"#),
        ("hactl_task_held_back", r#"task="a \"b\""} 1"#),
        ("ha_leader", r#"election="a \"b\""} 1"#),
    ] {
        port.wait_for("/metrics", 200, &format!("\n{metric}{labels}{rest}\n"));
    }
    site.write("ha.prom", &port.wait_for("/metrics", 200, "ha_request_seconds_bucket"));
    site.ok(&format!("sh -c '{} check metrics <ha.prom'", Program::find("promtool").unwrap()));
}

fn idle_and_garbled_clients_keep_no_probe_out(site: &Site) {
    let hactl = site.start("a", "hactl run --lead e --listen 0");
    let port = Port::of(site, "a");
    let _idle: Vec<_> = (0..200).map(|_| TcpStream::connect(&port.address).unwrap()).collect();
    assert_eq!(port.get("/live").0, 200);
    assert!(fs::read_dir(format!("/proc/{}/fd", hactl.0.id())).unwrap().count() < 150);
    let requests = ["\0\0\r\n\r\n", "POST /live HTTP/1.0\r\n\r\n", "GET / HTTP/1.0\r\n\r\n"];
    assert_eq!(requests.map(|request| port.send(request).0), [400, 405, 404]);
    assert_eq!(port.send("HEAD /live/ HTTP/1.0\r\n\r\n"), (200, String::new()));
}
