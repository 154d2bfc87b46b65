//! A virtual address with two hosts and a client, each in its own network namespace.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, TcpListener, TcpStream};
use std::os::fd::{AsFd, OwnedFd};
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use ha_conformance::servers::Program;
use rustix::net::{AddressFamily, RecvFlags, SocketFlags, SocketType};
use rustix::process::Signal;
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

use crate::site::{Running, Site, Store, figure, now, rounds};

crate::scenarios! {
    an_address_is_never_on_two_hosts_and_the_client_follows on BOTH needs ["root", "ip"],
    an_address_outlasts_an_outage_of_one_of_two_stores on ETCD needs ["root", "ip"],
    an_address_that_was_removed_by_hand_is_put_back on FILE needs ["root", "ip"],
    an_address_that_2ca5d23_recorded_is_waited_for on FILE needs ["root", "ip"],
    what_would_harm_an_address_is_refused on FILE needs ["root", "ip", "setpriv"],
    a_host_whose_link_is_dead_gives_way_and_does_not_stand on FILE needs ["root", "ip"],
    a_link_that_returns_is_announced_again on FILE needs ["root", "ip"],
    the_host_keeps_its_own_address_also_if_that_comes_second on FILE needs ["root", "ip"],
    the_host_keeps_its_own_route_to_an_ipv6_network on FILE needs ["root", "ip"],
    a_length_leads_to_a_network_in_which_the_host_has_no_address on FILE needs ["root", "ip"],
    an_interface_is_announced_under_each_of_its_names on FILE needs ["root", "ip"],
    only_a_router_is_announced_as_one on FILE needs ["root", "ip"],
    a_refusal_and_doctor_name_a_dead_link on FILE needs ["root", "ip"],
}

const V4: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 100);
const V6: Ipv6Addr = Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 0x100);
const BOTH_FAMILIES: [IpAddr; 2] = [IpAddr::V4(V4), IpAddr::V6(V6)];
const HOSTS: [&str; 2] = ["a", "b"];

/// A namespace, which lives as long as its process.
pub(crate) struct Host(Running);

impl Host {
    pub(crate) fn new(site: &Site, name: &str) -> Self {
        let host = Self(site.start(&format!("net-{name}"), "unshare --net sleep 86400"));
        let own = fs::read_link("/proc/self/ns/net").unwrap();
        site.wait("a namespace", || fs::read_link(host.file("ns/net")).is_ok_and(|it| it != own));
        host.ip(site, "link set lo up");
        host
    }

    /// The argument that follows `netns` in an `ip` command.
    pub(crate) fn id(&self) -> u32 {
        self.0.0.id()
    }

    fn file(&self, name: &str) -> String {
        format!("/proc/{}/{name}", self.0.0.id())
    }

    pub(crate) fn line(&self, line: &str) -> String {
        format!("nsenter --net={} {line}", self.file("ns/net"))
    }

    fn ip(&self, site: &Site, arguments: &str) -> String {
        site.ok(&self.line(&format!("{} {arguments}", Program::find("ip").unwrap())))
    }

    /// Runs `steps` as arguments of `ip`.
    pub(crate) fn set_up(&self, site: &Site, steps: &[&str]) {
        site.write("steps", &(steps.join("\n") + "\n"));
        self.ip(site, "-batch steps");
    }

    /// A host whose `eth0` is connected to its own `port0`.
    fn alone(site: &Site) -> Self {
        let host = Self::new(site, "a");
        host.set_up(
            site,
            &["link add eth0 type veth peer name port0", "link set eth0 up", "link set port0 up"],
        );
        host
    }

    /// Starts a candidate of the election `e`.
    fn stand(&self, site: &Site, node: &str, flags: &str) -> Running {
        site.start(node, &self.line(&format!("hactl --require processes --ttl 10s run --lead e {flags}")))
    }

    fn set(&self, setting: &str, value: &str) {
        self.inside(|| fs::write(format!("/proc/sys/net/{setting}"), value).unwrap());
    }

    fn has(&self, ip: IpAddr) -> bool {
        match ip {
            IpAddr::V4(ip) => {
                fs::read_to_string(self.file("net/fib_trie")).unwrap().contains(&format!(" {ip}\n"))
            }
            IpAddr::V6(ip) => fs::read_to_string(self.file("net/if_inet6"))
                .unwrap()
                .contains(&format!("{:032x}", ip.to_bits())),
        }
    }

    /// Sockets that `work` opens belong to this host.
    fn inside<T: Send>(&self, work: impl FnOnce() -> T + Send) -> T {
        let namespace = File::open(self.file("ns/net")).unwrap();
        let work = || {
            move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network)).unwrap();
            work()
        };
        thread::scope(|scope| scope.spawn(work).join().unwrap())
    }

    /// The name of the host that answers at `ip`.
    fn ask(&self, ip: IpAddr) -> String {
        let mut name = String::new();
        let timeout = Duration::from_millis(100);
        if let Ok(mut stream) = self.inside(|| TcpStream::connect_timeout(&(ip, 80).into(), timeout)) {
            stream.set_read_timeout(Some(timeout)).and_then(|()| stream.read_to_string(&mut name)).ok();
        }
        name
    }
}

/// Captures the frames that a host's interfaces send from now on.
struct Listener(OwnedFd);

impl Listener {
    fn new(host: &Host) -> Self {
        let (flags, all) = (SocketFlags::CLOEXEC | SocketFlags::NONBLOCK, Some(rustix::net::eth::ALL));
        Self(
            host.inside(|| rustix::net::socket_with(AddressFamily::PACKET, SocketType::RAW, flags, all))
                .unwrap(),
        )
    }

    /// The next frame that announces `ip`.
    fn announcement(&self, site: &Site, ip: IpAddr) -> [u8; 128] {
        let announces = |frame: &[u8]| match ip {
            IpAddr::V4(ip) => frame[12..14] == [8, 6] && frame[28..32] == ip.octets(),
            IpAddr::V6(ip) => {
                frame[12..14] == [0x86, 0xdd] && frame[54] == 136 && frame[62..78] == ip.octets()
            }
        };
        let mut frame = [0; 128];
        site.wait("an announcement", || {
            while rustix::net::recv(&self.0, &mut frame, RecvFlags::empty()).is_ok() {
                if announces(&frame) {
                    return true;
                }
            }
            false
        });
        frame
    }
}

struct Network {
    switch: Host,
    hosts: [Host; 2],
    client: Host,
    /// The flags for connecting to the store.
    store: String,
    etcd: Option<Running>,
}

impl Network {
    fn new(site: &Site) -> Self {
        let switch = Host::new(site, "switch");
        for step in ["link add br0 type bridge", "address add 192.0.2.254/24 dev br0", "link set br0 up"] {
            switch.ip(site, step);
        }
        let [a, b, client] = [("a", 1), ("b", 2), ("client", 3)].map(|(name, number)| {
            let host = Host::new(site, name);
            switch.ip(site, &format!("link add to-{name} type veth peer name eth0 netns {}", host.0.0.id()));
            switch.ip(site, &format!("link set to-{name} master br0 up"));
            host.ip(site, &format!("address add 192.0.2.{number}/24 dev eth0"));
            host.ip(site, &format!("address add 2001:db8::{number}/64 dev eth0 nodad"));
            host.ip(site, "link set eth0 up");
            let listener = host.inside(|| TcpListener::bind("[::]:80").unwrap());
            thread::spawn(move || {
                listener.incoming().flatten().for_each(|mut it| drop(it.write_all(name.as_bytes())))
            });
            host
        });
        // The client never refreshes its cache, so only an announcement can redirect it.
        for table in ["arp_cache", "ndisc_cache"] {
            client.ip(
                site,
                &format!("ntable change name {table} dev eth0 base_reachable 3600000 delay_probe 3600000"),
            );
        }
        let etcd = (site.store == Store::Etcd).then(|| {
            let urls = "--listen-client-urls http://192.0.2.254:2379 --advertise-client-urls http://192.0.2.254:2379";
            let timing = "--heartbeat-interval 50 --election-timeout 500";
            site.start("etcd", &switch.line(&format!("{} {urls} {timing}", Program::find("etcd").unwrap())))
        });
        let store =
            if etcd.is_some() { "--url etcd://192.0.2.254" } else { "--require processes" }.to_owned();
        Self { switch, hosts: [a, b], client, store, etcd }
    }

    fn start(&self, site: &Site, at: usize) -> Running {
        let line = format!("hactl {} --ttl 6s run --lead e --vip {V4}@eth0 --vip {V6}@eth0", self.store);
        // With crash detection a kill frees the grant at once, while the address is still there.
        site.start(HOSTS[at], &format!("HA_CRASH_DETECTION={} {}", at == 0, self.hosts[at].line(&line)))
    }

    /// The leader, and the number of waiting candidates.
    fn election(&self, site: &Site) -> (Option<usize>, usize) {
        let status = site.ok(&self.switch.line(&format!("hactl {} status elections", self.store)));
        let leader =
            status.lines().find(|line| line.contains(" leads ")).map(|it| usize::from(it.contains("b/e")));
        (leader, status.matches(" stands ").count())
    }

    /// Checks one host before and after the other, so that a move in between is not a false alarm.
    fn doubled(&self) -> Option<IpAddr> {
        let [a, b] = &self.hosts;
        BOTH_FAMILIES.into_iter().find(|ip| a.has(*ip) && b.has(*ip) && a.has(*ip))
    }

    fn wait_for_client(&self, site: &Site, at: usize) {
        site.wait("the client", || BOTH_FAMILIES.into_iter().all(|ip| self.client.ask(ip) == HOSTS[at]));
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Blow {
    Kill,
    Freeze,
    /// The restart frees the grant at once, while the address is still there.
    KillAndRestart,
    Transfer,
    CutCable,
}

pub(crate) fn an_address_is_never_on_two_hosts_and_the_client_follows(site: &Site) {
    let (network, is_over) = (Network::new(site), AtomicBool::new(false));
    let doubled = thread::scope(|scope| {
        let judge = scope.spawn(|| {
            while !is_over.load(Ordering::Relaxed) && network.doubled().is_none() {
                thread::sleep(Duration::from_millis(10));
            }
            !is_over.load(Ordering::Relaxed)
        });
        let moved = scope.spawn(|| fail_overs(site, &network)).join();
        is_over.store(true, Ordering::Relaxed);
        (judge.join().unwrap(), moved)
    });
    assert!(!doubled.0, "unsafe: an address was on two hosts");
    doubled.1.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
}

fn fail_overs(site: &Site, network: &Network) {
    let all = [Blow::Kill, Blow::Freeze, Blow::KillAndRestart, Blow::Transfer, Blow::CutCable];
    // A file store has no network link to cut.
    let blows = &all[..if site.store == Store::Etcd { 5 } else { 4 }];
    let (mut nodes, mut times) = ([0, 1].map(|at| network.start(site, at)), Vec::new());
    for blow in blows.iter().copied().cycle().take(rounds(blows.len(), 50)) {
        site.wait("a leader and a standby", || matches!(network.election(site), (Some(_), 1)));
        let old = network.election(site).0.unwrap();
        network.wait_for_client(site, old);
        let cable = |state| drop(network.switch.ip(site, &format!("link set to-{} {state}", HOSTS[old])));
        match blow {
            Blow::Kill => drop(nodes[old].0.kill()),
            Blow::Freeze => nodes[old].0.stop(),
            Blow::KillAndRestart => {
                nodes[old].0.kill();
                nodes[old] = network.start(site, old);
            }
            Blow::Transfer => {
                drop(site.ok(&network.switch.line(&format!("hactl {} transfer e", network.store))))
            }
            Blow::CutCable => cable("down"),
        }
        site.wait("the grant", || network.election(site).0 == Some(1 - old));
        let began = now();
        network.wait_for_client(site, 1 - old);
        times.push((blow, began.elapsed()));
        match blow {
            Blow::Kill => nodes[old] = network.start(site, old),
            Blow::Freeze => nodes[old].0.resume(),
            Blow::CutCable => cable("up"),
            Blow::KillAndRestart | Blow::Transfer => {}
        }
    }
    for blow in blows {
        let times = times.iter().filter(|(it, _)| it == blow).map(|(_, time)| *time).collect();
        figure(
            format_args!("from the grant to the client's answer after {blow:?}, on {}", site.store),
            times,
        );
    }
}

fn an_address_outlasts_an_outage_of_one_of_two_stores(site: &Site) {
    let mut network = Network::new(site);
    let flags =
        format!("--vip {V4}@eth0 --vip {V6}@eth0 --second-url local://{}", site.path("second.db").display());
    let line = format!("hactl {} --require processes --ttl 6s run --lead e {flags}", network.store);
    let mut leader = site.start("a", &network.hosts[0].line(&line));
    network.wait_for_client(site, 0);
    let _standby = site.start("b", &network.hosts[1].line(&line));
    site.wait("b stands", || network.election(site) == (Some(0), 1));
    network.etcd.as_mut().unwrap().signal(Signal::STOP);
    let began = now();
    while began.elapsed() < Duration::from_secs(15) {
        if !network.hosts[0].has(V4.into()) {
            ha_conformance::timed_out(format!("the address has gone:\n{}", site.read("a.log")));
        }
        thread::sleep(Duration::from_millis(50));
    }
    network.etcd.as_mut().unwrap().signal(Signal::CONT);
    leader.signal(Signal::KILL);
    site.wait("the address moves", || {
        assert_eq!(network.doubled(), None, "unsafe: an address was on two hosts");
        network.hosts[1].has(V4.into())
    });
    network.wait_for_client(site, 1);
}

fn an_address_that_was_removed_by_hand_is_put_back(site: &Site) {
    let network = Network::new(site);
    let (mut hactl, host) = (network.start(site, 0), &network.hosts[0]);
    network.wait_for_client(site, 0);
    for (ip, length) in BOTH_FAMILIES.into_iter().zip([32, 128]) {
        host.ip(site, &format!("address del {ip}/{length} dev eth0"));
        let began = now();
        site.wait("the address", || host.has(ip));
        figure(format_args!("until {ip} is back"), vec![began.elapsed()]);
    }
    hactl.signal(Signal::TERM);
    assert_eq!(hactl.code(site), 0);
    assert!(BOTH_FAMILIES.into_iter().all(|ip| !host.has(ip)));
    assert_eq!(site.json("store list hactl-addresses")["entries"], serde_json::json!([]));
}

fn an_address_that_2ca5d23_recorded_is_waited_for(site: &Site) {
    crate::released::load(site, "store.db", "2ca5d23");
    let network = Network::new(site);
    let (host, began) = (&network.hosts[0], now());
    let line =
        format!("hactl --namespace platform --require processes --ttl 6s run --lead e --vip {V4}@eth0");
    let _hactl = site.start("a", &host.line(&line));
    site.wait_for_text("a.log", "may still be on \"box-1/front\"");
    site.wait("the address", || host.has(V4.into()));
    assert!(began.elapsed() >= Duration::from_secs(7), "unsafe: its recorded lifetime was not over");
}

fn what_would_harm_an_address_is_refused(site: &Site) {
    let network = Network::new(site);
    let (host, hold) = (&network.hosts[0], format!("run --lead e --vip {V4}@eth0"));
    let without_rights = "setpriv --bounding-set -net_admin";
    site.fails(&host.line(&format!("{without_rights} hactl {hold}")), 123, "CAP_NET_ADMIN");
    site.fails(&host.line(&format!("{without_rights} hactl doctor --vip {V4}@eth0")), 4, "CAP_NET_ADMIN");
    site.fails(&host.line(&format!("hactl --ttl 6s {hold}")), 123, "several machines");
    site.fails(&host.line(&format!("hactl --require processes {hold}")), 125, "--ttl of 5s");
    site.fails(&host.line("hactl run --lead e --vip 192.0.2.1@eth0"), 123, "permanently");
    host.ip(site, "address add 192.0.2.7/24 dev eth0 valid_lft 3600 preferred_lft 3600");
    site.fails(&host.line("hactl run --lead e --vip 192.0.2.7@eth0"), 123, "DHCP");
    assert!(!host.has(V4.into()) && host.has(Ipv4Addr::new(192, 0, 2, 1).into()));
}

fn a_host_whose_link_is_dead_gives_way_and_does_not_stand(site: &Site) {
    let host = Host::alone(site);
    host.set_up(site, &["link add eth1 type veth peer name port1", "link set eth1 up"]);
    let is_on =
        |interface: &str| host.ip(site, &format!("-4 address show {interface}")).contains("192.0.2.100");
    let _b = host.stand(site, "b", &format!("--vip {V4}@eth1 --check-every 100ms --priority 9"));
    site.wait_for_text("b.log", "has no link");
    let _a = host.stand(site, "a", &format!("--vip {V4}@eth0 --check-every 100ms"));
    site.wait("the address on the link that works", || is_on("eth0"));
    assert!(!site.read("b.log").contains("granted"));
    host.ip(site, "link set port1 up");
    site.wait("the address on the link that has come", || is_on("eth1"));
    host.ip(site, "link set port1 down");
    site.wait("the address back", || is_on("eth0"));
    assert!(!is_on("eth1"));
}

fn a_link_that_returns_is_announced_again(site: &Site) {
    let host = Host::alone(site);
    let _a = host.stand(site, "a", &format!("--vip {V4}@eth0 --check-every 1h"));
    site.wait_for_text("a.log", "granted");
    host.ip(site, "link set port0 down");
    site.wait_for_text("a.log", "has no link");
    let listener = Listener::new(&host);
    host.ip(site, "link set port0 up");
    site.wait_for_text("a.log", "is announced again");
    listener.announcement(site, V4.into());
    assert!(!site.read("a.log").contains("released"), "a short gap moves nothing");
}

fn the_host_keeps_its_own_address_also_if_that_comes_second(site: &Site) {
    let host = Host::alone(site);
    for interface in ["all", "eth0"] {
        host.set(&format!("ipv4/conf/{interface}/promote_secondaries"), "0");
    }
    let mut hactl = host.stand(site, "a", &format!("--vip {V4}/24@eth0"));
    site.wait("the address", || host.has(V4.into()));
    host.set_up(site, &["address add 192.0.2.1/24 dev eth0", "route add default via 192.0.2.254"]);
    site.wait("its own source", || host.ip(site, "route get 192.0.2.2").contains("src 192.0.2.1 "));
    site.wait("the address", || host.has(V4.into()));
    hactl.signal(Signal::TERM);
    assert_eq!(hactl.code(site), 0);
    assert!(host.ip(site, "route get 198.51.100.1").contains("via 192.0.2.254 dev eth0 src 192.0.2.1 "));
}

fn the_host_keeps_its_own_route_to_an_ipv6_network(site: &Site) {
    let host = Host::alone(site);
    // As from a router advertisement or DHCPv6.
    host.ip(site, "address add 2001:db8::1/64 dev eth0 nodad valid_lft 3600 preferred_lft 3600");
    let mut hactl = host.stand(site, "a", &format!("--vip {V6}/64@eth0"));
    site.wait_for_text("a.log", "granted");
    hactl.signal(Signal::TERM);
    assert_eq!(hactl.code(site), 0);
    let route = host.ip(site, "-json -6 route show 2001:db8::/64 metric 256");
    let expires = serde_json::from_str::<serde_json::Value>(&route).unwrap()[0]["expires"].as_i64();
    assert!(expires > Some(3_000), "{route}");
}

fn a_length_leads_to_a_network_in_which_the_host_has_no_address(site: &Site) {
    let host = Host::alone(site);
    let _a = host.stand(site, "a", &format!("--vip {V4}/24@eth0 --vip {V6}/64@eth0"));
    site.wait_for_text("a.log", "granted");
    assert!(host.ip(site, "route get 192.0.2.2").contains("dev eth0"));
    let route = host.ip(site, "-6 route show 2001:db8::/64");
    assert!(route.contains("dev eth0") && route.contains("expires"), "{route}");
}

fn an_interface_is_announced_under_each_of_its_names(site: &Site) {
    let host = Host::alone(site);
    host.ip(site, "link property add dev eth0 altname enp0s3");
    let listeners = [Listener::new(&host), Listener::new(&host)];
    let _a = host.stand(site, "a", &format!("--vip {V4}@eth0:1 --vip {V6}@enp0s3"));
    for (listener, ip) in listeners.iter().zip(BOTH_FAMILIES) {
        listener.announcement(site, ip);
    }
}

fn only_a_router_is_announced_as_one(site: &Site) {
    let host = Host::alone(site);
    for (forwards, flags) in [("0", 0x20), ("1", 0xa0)] {
        host.set("ipv6/conf/eth0/forwarding", forwards);
        let listener = Listener::new(&host);
        let mut hactl = host.stand(site, "a", &format!("--vip {V6}@eth0"));
        assert_eq!(listener.announcement(site, V6.into())[58], flags);
        hactl.signal(Signal::TERM);
        hactl.code(site);
    }
}

fn a_refusal_and_doctor_name_a_dead_link(site: &Site) {
    let host = Host::new(site, "a");
    host.set_up(site, &["link add eth0 type veth peer name port0", "link set eth0 up"]);
    let hactl = host.line("hactl --require processes --ttl 30s");
    let run = format!("{hactl} run --lock k --vip {V4}@eth0 --wait 200ms -- true");
    site.fails(&run, 121, "not granted; an address has no link");
    let rows = site.ok(&format!("{hactl} doctor --vip {V4}@eth0"));
    assert!(rows.lines().any(|row| row.contains("warning") && row.contains("has no link")), "{rows}");
}
