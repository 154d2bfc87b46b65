//! A real RabbitMQ, active-passive on two nodes with the shipped settings, while clients publish
//! with confirms. `cargo xtask soak broker` fetches the broker and the client library.

use std::collections::BTreeSet;
use std::fs;
use std::net::TcpListener;

use ha_conformance::servers::{Address, Program, Proxy, need, trial};
use libtest_mimic::Trial;
use rustix::process::Signal;

use crate::site::{Running, Site, Store, child_named, figure, now, rounds, send};

/// The variable that names the directory containing `pika`.
const PIKA: &str = "HA_TEST_PIKA";

const NODES: [&str; 2] = ["a", "b"];
const CLIENTS: [&str; 2] = ["first", "second"];

/// The broker inherits a `flock`, so the next one can detect whether it is still running.
const BROKER: &str = r#"
exec 9>>"$SITE/flock"
flock -n 9 || echo "overlap $1" >>"$SITE/journal"
echo "start $1 $HA_TOKEN $$ $$ none none" >>"$SITE/journal"
exec "$2"
"#;

pub(crate) fn trials() -> Vec<Trial> {
    if std::env::var_os(PIKA).is_none() {
        let why = "needs RabbitMQ, which `cargo xtask soak broker` fetches";
        return vec![trial("broker::all", &[], || ()).with_ignored_flag(true).with_kind(why)];
    }
    // The rounds exceed the time limit of a `trial`. Each wait has its own timeout instead.
    let test = |name: &str, run: fn(&Site)| {
        Trial::test(format!("broker::{name}"), move || {
            run(&Site::new(Store::Etcd));
            Ok(())
        })
    };
    vec![
        test("no_confirmed_message_is_lost", no_confirmed_message_is_lost),
        test("the_judge_sees_the_loss_of_brokers_with_separate_disks", separate_disks_lose_messages),
    ]
}

#[derive(Clone, Copy, Debug)]
enum Fault {
    KillBroker,
    KillHactl,
    FreezeBroker,
    FreezeHactl,
    Cut,
    Transfer,
}

fn no_confirmed_message_is_lost(site: &Site) {
    use Fault::{Cut, FreezeBroker, FreezeHactl, KillBroker, KillHactl, Transfer};
    let faults = [KillBroker, KillHactl, FreezeBroker, FreezeHactl, Cut, Transfer].repeat(rounds(1, 3));
    assert_eq!(lost_messages(site, ["shared", "shared"], &faults), [""; 0]);
}

fn separate_disks_lose_messages(site: &Site) {
    assert_ne!(lost_messages(site, NODES, &[Fault::Transfer]), [""; 0]);
}

/// Publishes during `faults`, and returns the confirmed messages that the last broker lacks.
fn lost_messages(site: &Site, disks: [&str; 2], faults: &[Fault]) -> Vec<String> {
    site.write("broker", BROKER);
    site.write("client.py", include_str!("broker_client.py"));
    let mut nodes = [0, 1].map(|at| Node::install(site, NODES[at], disks[at]));
    let (pika, hosts) = (std::env::var(PIKA).unwrap(), format!("{} {}", nodes[0].host, nodes[1].host));
    let client = |verb, name| {
        site.start(name, &format!("'PYTHONPATH={pika}' python3 client.py {verb} {name} {hosts}"))
    };
    let publishers = CLIENTS.map(|name| client("publish", name));
    wait_for_confirms(site, 50);

    let mut times = Vec::new();
    for fault in faults {
        let starts = site.starts();
        let active = starts.last().unwrap();
        let [node, standby] = if active.node == "a" { [0, 1] } else { [1, 0] };
        site.wait_until_standing(NODES[standby]);
        let began = now();
        nodes[node].suffer(site, *fault, active.pid);
        site.wait_for_start(starts.len());
        nodes[node].recover(site, *fault);
        wait_for_confirms(site, 1);
        times.push(began.elapsed());
        wait_for_confirms(site, 50);
    }
    site.write("stop", "");
    for mut publisher in publishers {
        assert_eq!(publisher.code(site), 0, "{}", publisher.0.log_tail());
    }
    assert_eq!(client("drain", "reader").code(site), 0, "{}", site.read("reader.log"));

    let (confirmed, received) = (site.lines("confirmed"), site.lines("received"));
    let distinct = BTreeSet::from_iter(&received);
    let (starts, again) = (site.starts().len(), received.len() - distinct.len());
    println!("\n{starts} brokers, {} confirmed messages, {again} received again", confirmed.len());
    figure("from a fault until each client has a confirm", times);
    confirmed.into_iter().filter(|message| !distinct.contains(message)).collect()
}

/// Waits until each client has received `more` additional confirms.
fn wait_for_confirms(site: &Site, more: usize) {
    let counts = || CLIENTS.map(|name| site.read("confirmed").matches(name).count());
    let before = counts();
    site.wait("confirms", || counts().iter().zip(before).all(|(now, before)| *now >= before + more));
}

/// A host: its `hactl`, its address, and its connection to the store.
struct Node {
    name: &'static str,
    host: Address,
    way: Proxy,
    command: String,
    hactl: Running,
}

impl Node {
    fn install(site: &Site, name: &'static str, disk: &str) -> Self {
        let (host, (way, url)) = (Address::free(&[5_672]), site.proxy());
        let server = need(Program::find("rabbitmq-server"));
        fs::create_dir_all(site.path(&format!("{disk}/mnesia"))).unwrap();
        let shipped = include_str!("../../../examples/deploy/rabbitmq/rabbitmq.toml")
            .replace("user = \"rabbitmq\"", "")
            .replace("namespace = \"rabbitmq\"", "")
            .replace("/usr/lib/rabbitmq/bin/rabbitmq-server", &format!("sh broker {name} '{server}'"))
            .replace("/srv/rabbitmq", &format!("$SITE/{disk}"))
            .replace("127.0.0.1", &host.to_string());
        site.write(&format!("{name}.toml"), &(shipped + &own_variables(name, host)));
        let command = format!("hactl --config {name}.toml --url {url} --ttl 10s serve");
        Self { name, host, way, hactl: site.start(name, &command), command }
    }

    fn suffer(&mut self, site: &Site, fault: Fault, script: u32) {
        match fault {
            Fault::KillBroker => send(child_named(script, "beam.smp"), Signal::KILL),
            Fault::KillHactl => self.hactl.signal(Signal::KILL),
            Fault::FreezeBroker => send(child_named(script, "beam.smp"), Signal::STOP),
            Fault::FreezeHactl => self.hactl.0.stop(),
            Fault::Cut => self.way.cut(),
            Fault::Transfer => drop(site.ok("hactl transfer broker")),
        }
    }

    fn recover(&mut self, site: &Site, fault: Fault) {
        match fault {
            Fault::KillHactl => self.hactl = site.start(self.name, &self.command),
            Fault::FreezeHactl => self.hactl.0.resume(),
            Fault::Cut => self.way.heal(),
            Fault::KillBroker | Fault::FreezeBroker | Fault::Transfer => {}
        }
    }
}

/// Confines a node to loopback and the test directory. With its own `epmd` and ports, it cannot
/// detect the other node, so only `hactl` provides mutual exclusion.
fn own_variables(name: &str, host: Address) -> String {
    // `epmd` also listens on 127.0.0.1, where ports below 32768 are never used as source ports.
    let first = 10_000 + 2 * u16::from_be_bytes([host.ip().octets()[2] % 32, host.ip().octets()[3]]);
    let is_free = |port: &u16| TcpListener::bind(("127.0.0.1", *port)).is_ok();
    let mut ports = (first..32_768).filter(is_free);
    let (epmd, distribution) = (ports.next().unwrap(), ports.next().unwrap());
    format!(
        "HOME = '$SITE'
         ERL_EPMD_ADDRESS = '127.0.0.1'
         ERL_EPMD_PORT = {epmd}
         RABBITMQ_DIST_PORT = {distribution}
         RABBITMQ_NODE_IP_ADDRESS = '{host}'
         RABBITMQ_CONF_ENV_FILE = '$SITE/none.conf'
         RABBITMQ_CONFIG_FILE = '$SITE/none.conf'
         RABBITMQ_ENABLED_PLUGINS_FILE = '$SITE/plugins'
         RABBITMQ_LOG_BASE = '$SITE/logs-of-{name}'
         RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS = '+S 1:1 +stbt u -kernel inet_dist_use_interface {{127,0,0,1}}'"
    )
}
