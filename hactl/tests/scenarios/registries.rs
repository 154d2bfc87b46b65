//! `hactl watch`, `render` and `status` on a registry.

use std::thread::sleep;
use std::time::Duration;

use ha::Coordinator;
use ha::inspect::Kind;
use serde_json::{Value, json};
use tokio::runtime::Runtime;

use crate::site::Site;

crate::scenarios! {
    a_watch_shows_the_entries_of_its_prefix on BOTH,
    a_file_follows_the_entries_and_outlives_the_last_one on BOTH,
    an_outage_takes_no_entry_out_of_a_file on ETCD,
    status_shows_registries_and_rate_limits on BOTH,
    status_knows_every_kind_of_recipe on BOTH,
}

const RENDER: &str = "render t:out --settle 50ms --reload-every 0s --reload 'sh -c \"echo >>reloads\"'";
const TEMPLATE: &str = "{% for it in published('services', 'api/') %}\n{{ it.key }} {{ it.node }} {{ it.value }}\n{% endfor %}\n";

/// A node of a service that links the library.
struct Publisher {
    node: Coordinator,
    runtime: Runtime,
}

impl Publisher {
    fn start(site: &Site, name: &str) -> Self {
        Self::start_at(site, &site.url, name)
    }

    fn start_at(site: &Site, url: &str, name: &str) -> Self {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let node = runtime.block_on(ha::builder().node(name).ttl(site.ttl()).connect(url)).unwrap();
        Self { node, runtime }
    }

    fn publish(&self, key: &str, value: &'static [u8]) {
        self.runtime.block_on(self.node.registry("services").unwrap().publish(key, value)).unwrap();
    }

    fn stop(self) {
        self.runtime.block_on(self.node.shutdown(Duration::from_secs(30))).unwrap();
    }
}

fn status_shows_registries_and_rate_limits(site: &Site) {
    let publisher = Publisher::start(site, "a");
    publisher.publish("models/small", b"10.0.0.1:8000");
    publisher.publish("models/large", b"\x1b[2J");
    site.ok("hactl rate acquire mails 10/1h --uses 3");
    let has_row = |command: &str, row: &str| {
        let shown = site.ok(command);
        let has = shown.lines().any(|line| Vec::from_iter(line.split_whitespace()).join(" ") == row);
        assert!(has && !shown.contains('\x1b'), "`{command}` must show {row:?}:\n{shown}");
    };
    has_row("hactl status", "services a 2");
    has_row("hactl status", "mails 1h 0m 3");
    has_row("hactl status registries", "services a 2");
    has_row("hactl status rate-limits", "mails 1h 0m 3");
    has_row("hactl status services", "models/small (a) 10.0.0.1:8000");
    has_row("hactl status node a", "a registry services publishes models/large models/small");
    let status = site.json("status");
    assert_eq!(status["registries"][0]["publishers"][0]["entries"][1]["text"], "10.0.0.1:8000");
    assert_eq!(status["rate_limits"][0]["window_ms"], 3_600_000);
    publisher.stop();
    site.fails("hactl status registry services", 1, "`hactl status registries` lists");
}

fn status_knows_every_kind_of_recipe(site: &Site) {
    // `hactl store` shows the collections.
    for kind in Kind::ALL.iter().filter(|kind| **kind != Kind::Collection) {
        site.fails(&format!("hactl status {kind} nothing"), 1, "is not there");
    }
}

fn a_watch_shows_the_entries_of_its_prefix(site: &Site) {
    let _text = site.start("text", "sh -c 'exec hactl watch registry services/api/ >text'");
    let _json = site.start("json", "sh -c 'exec hactl --json watch registry services >json'");
    site.wait_for_text("text", "none\n");
    let one = Publisher::start(site, "one");
    one.publish("db", b"caf\xe9");
    one.publish("api/a", b"10.0.0.1:80");
    site.wait_for_text("text", "none\n+ api/a (one) 10.0.0.1:80\n");
    site.wait_for_text("json", "api/a");
    let last: Value = serde_json::from_str(site.lines("json").last().unwrap()).unwrap();
    let expected = json!([
        { "key": "api/a", "node": "one", "value": "10.0.0.1:80" },
        { "key": "db", "node": "one", "value": { "base64": "Y2Fm6Q==" } },
    ]);
    assert_eq!(last["value"], expected);
    one.publish("api/b", b"2");
    site.wait_for_text("text", ":80\n+ api/b (one) 2\n");
    one.stop();
    site.wait_for_text("text", " 2\n- api/a (one)\n- api/b (one)\nnone\n");
}

fn a_file_follows_the_entries_and_outlives_the_last_one(site: &Site) {
    site.write("t", TEMPLATE);
    let one = Publisher::start(site, "one");
    one.publish("db", b"other");
    site.fails("hactl render t:out --once", 1, "prefix \"api/\" of registry \"services\" has 0 entries");
    site.ok("hactl render t:out --once --min services=0 --allow-empty");

    let _hactl = site.start("lb", &format!("hactl {RENDER}"));
    let two = Publisher::start(site, "two");
    two.publish("api/a", b"2");
    one.publish("api/a", b"{{ 1 }}");
    site.wait("both entries", || site.read("out") == "api/a one {{ 1 }}\napi/a two 2\n");
    one.stop();
    site.wait("one entry", || site.read("out") == "api/a two 2\n");
    std::fs::write(site.path("lb.log"), "").unwrap();
    two.stop();
    site.wait_for_text("lb.log", "has 0 entries");
    assert_eq!(site.read("out"), "api/a two 2\n");
}

fn an_outage_takes_no_entry_out_of_a_file(site: &Site) {
    site.write("t", TEMPLATE);
    let (proxy, url) = site.proxy();
    let one = Publisher::start(site, "one");
    let late = Publisher::start_at(site, &url, "late");
    late.publish("api/b", b"2");
    let _hactl = site.start("lb", &format!("hactl --ttl 60s --connect-timeout 3s {RENDER}"));
    site.wait_for_text("reloads", "\n");
    // The watch begins after the first render, and only a change shows that it runs.
    one.publish("api/a", b"1");
    site.wait_for_text("out", "api/a one 1");

    let etcd = site.etcd.as_ref().unwrap().member(0);
    etcd.kill();
    proxy.cut();
    site.wait_for_text("lb.log", "all files stay as they are");
    sleep(site.ttl());
    etcd.start();
    // The session of the late node ends, and only then can it return.
    one.publish("api/a", b"3");
    site.wait("the end of a session", || !site.ok("hactl status nodes").contains("late"));
    sleep(Duration::from_secs(1));
    assert!(site.read("out").contains("api/b late 2"), "{}", site.read("out"));
    proxy.heal();
    late.publish("api/b", b"4");
    site.wait("the new values", || site.read("out") == "api/a one 3\napi/b late 4\n");
}
