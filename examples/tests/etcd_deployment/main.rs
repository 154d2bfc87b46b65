//! The reference deployment of `docs/deployment.md`, from the files in `deploy/three-boxes`.
//!
//! The test starts itself again in a network namespace, where it is the switch, the client, the
//! database and the chat. Each host has a namespace and a folder of its own.
#![expect(clippy::unwrap_used, reason = "a test that cannot go on has failed")]

mod site;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::http::Request;
use ha::election::Observation;
use ha_conformance::Missing;
use ha_conformance::servers::{Folder, Process, Program, need, run_trials, trial};
use ha_examples::daemons::ROLES;
use ha_examples::daemons::http::Client;
use ha_examples::service::database::Database;
use ha_examples::sql;
use serde_json::{Value, json};
use site::postgres::{Postgres, run};
use site::{BOXES, LONG, Outside, assert_complete, index_of, program, until};

const TEST: &str = "the_client_is_served_while_a_host_dies_a_cable_is_cut_and_a_box_is_upgraded";
/// Set in the process that has a network namespace of its own.
const INSIDE: &str = "HA_TEST_INSIDE";
const VIP: &str = "192.0.2.100";
const STORE: &str = "etcd://192.0.2.1,192.0.2.2,192.0.2.3";
const SINGLETONS: [&str; 3] = ["front", "bot", "datasource"];

/// The client fails at most twice a second. A failover takes up to two ttls of 6 s, because a new
/// leader of etcd extends all leases. The rest allows for a busy machine.
const FAILURES_AT_A_LOSS: u64 = 40;
/// A drain only moves the address.
const FAILURES_AT_A_DRAIN: u64 = 6;

fn main() -> ExitCode {
    if std::env::var_os(INSIDE).is_some() {
        tokio::runtime::Runtime::new().unwrap().block_on(Box::pin(play()));
        return ExitCode::SUCCESS;
    }
    run_trials(1, vec![trial(TEST, &["etcd", "ip", "nginx", "postgres-15", "python3"], start_inside)])
}

fn start_inside() {
    if !rustix::process::geteuid().is_root() {
        return need(Err(Missing::new("network namespaces need root")));
    }
    if !hactl_path().is_file() {
        run(&[env!("CARGO"), "build", "--locked", "--profile", "test", "--package", "hactl"]);
    }
    let mut inside = Command::new("unshare");
    inside.arg("--net").arg(std::env::current_exe().unwrap());
    // No process in the namespace may use an HTTP proxy.
    assert!(inside.env(INSIDE, "1").env("no_proxy", "*").status().unwrap().success());
}

async fn play() {
    let mut all = Deployment::start().await;
    let (load, witness) = (Load::start(), Witness::start(&all));
    all.serves(&load).await;
    let (placed, victim) = (affinity().await, all.leader("front").await);

    all.gather_on(victim).await;
    let before = load.failed();
    all.hosts[victim].die();
    all.goes_on_without(victim, &load).await;
    let death = load.failed() - before;
    for (before, now) in placed.iter().zip(affinity().await) {
        assert_eq!(now == *before, *before != victim, "only the clients of the dead box move");
    }
    all.hosts[victim].boot();
    all.is_complete().await;

    let victim = all.leader("front").await;
    all.gather_on(victim).await;
    let before = load.failed();
    all.hosts[victim].cable("down");
    all.goes_on_without(victim, &load).await;
    all.hosts[victim].cable("up");
    all.is_complete().await;
    let cut = load.failed() - before;

    let victim = all.leader("front").await;
    all.gather_on(victim).await;
    let before = load.failed();
    hactl(&["drain", BOXES[victim], "--wait", "60s"]).await;
    all.goes_on_without(victim, &load).await;
    all.hosts[victim].upgrade();
    hactl(&["undrain", BOXES[victim]]).await;
    all.is_complete().await;
    all.serves(&load).await;
    let drain = load.failed() - before;
    hactl(&["store", "put", "settings", "public", "platform.example"]).await;
    for host in &all.hosts {
        let is_told =
            |cluster: &Value| cluster["settings_agree"] == false && cluster["public"] == "platform.example";
        until("the file shows the change", async || host.cluster().filter(is_told)).await;
    }

    let accepted = load.stop().await;
    eprintln!("{accepted} requests; failed: {death} at the death, {cut} at the cut, {drain} at the upgrade");
    assert!(death.max(cut) <= FAILURES_AT_A_LOSS && drain <= FAILURES_AT_A_DRAIN);
    all.has_lost_nothing(accepted).await;
    witness.finish();
}

struct Deployment {
    hosts: [Host; 3],
    console: ha::Coordinator,
    database: Database,
    outside: Outside,
    _postgres: Postgres,
    _folder: Folder,
}

impl Deployment {
    async fn start() -> Self {
        for step in ["link set lo up", "link add br0 type bridge", "link set br0 up"] {
            ip(&[], step);
        }
        for own in [10, 20] {
            ip(&[], &format!("address add 192.0.2.{own}/24 dev br0"));
        }
        let (folder, postgres) = (Folder::new("deployment"), Postgres::start("192.0.2.10"));
        let (outside, _) = Outside::start_at("192.0.2.20:8065").await;
        outside.with(|traffic| traffic.is_open = true);
        let mut hosts = [0, 1, 2].map(|index| Host::new(index, folder.path()));
        hosts.iter_mut().for_each(Host::boot);
        let console = ha::builder().namespace("platform").observer().connect_timeout(LONG).connect(STORE);
        let (console, database) = (console.await.unwrap(), Database::open(&postgres.url).unwrap());
        let all = Self { hosts, console, database, outside, _postgres: postgres, _folder: folder };
        all.is_complete().await;
        assert_eq!(all.hosts[0].cluster().unwrap()["settings_agree"], true);
        all
    }

    async fn leader(&self, election: &str) -> usize {
        let observer = self.console.election(election).unwrap().observe();
        until(election, async || match observer.current() {
            Observation::Leader(leader) => Some(index_of(&leader.node)),
            _ => None,
        })
        .await
    }

    /// Moves all singletons to one host, so that a fault there hits them all.
    async fn gather_on(&self, index: usize) {
        for election in SINGLETONS {
            if self.leader(election).await != index {
                hactl(&["transfer", election, "--to", BOXES[index]]).await;
            }
        }
    }

    /// Waits until every host routes to all boxes, and is a candidate for the virtual address.
    async fn is_complete(&self) {
        for host in &self.hosts {
            let has_all = || host.text("upstreams.conf").matches("server ").count() == 6 && host.peers() == 3;
            until("all upstreams", async || has_all().then_some(())).await;
        }
        let stands = async || {
            let status = hactl(&["status", "elections", "front"]).await;
            BOXES.iter().all(|host| status.contains(host)).then_some(())
        };
        until("all hosts are candidates", stands).await;
    }

    async fn goes_on_without(&self, index: usize, load: &Load) {
        for election in SINGLETONS {
            until(election, async || (self.leader(election).await != index).then_some(())).await;
        }
        for host in self.hosts.iter().filter(|host| host.index != index) {
            let lost = &self.hosts[index].ip;
            until("new upstreams", async || (!host.text("upstreams.conf").contains(lost)).then_some(()))
                .await;
        }
        until("the other hosts have both slots", async || {
            let slots = self.console.inspect().slots("replica").await.ok()?.found?;
            let holders = json!(slots).to_string();
            (0..3).all(|host| holders.contains(BOXES[host]) != (host == index)).then_some(())
        })
        .await;
        self.serves(load).await;
    }

    /// Waits until the client is served, and the present datasource has reported.
    async fn serves(&self, load: &Load) {
        let accepted = load.0.accepted.load(SeqCst);
        until("the client is served", async || (load.0.accepted.load(SeqCst) > accepted + 3).then_some(()))
            .await;
        let observer = self.console.election("datasource").unwrap().observe();
        let last = "SELECT payload FROM triggers WHERE kind = 'webhook.datasource' ORDER BY seq DESC LIMIT 1";
        until("the datasource reports", async || {
            let Observation::Leader(leader) = observer.current() else { return None };
            self.database
                .first(sql!(last))
                .await
                .ok()?
                .filter(|row| row.json(0)["token"] == leader.term.as_u64())
        })
        .await;
    }

    async fn has_lost_nothing(&self, accepted: u64) {
        let told = |by: &str| {
            self.outside.with(|traffic| {
                traffic.posts.iter().filter(|key| key.starts_with(by)).collect::<BTreeSet<_>>().len()
            })
        };
        for by in ["request-", "chat-"] {
            until(by, async || (told(by) as u64 == accepted).then_some(())).await;
        }
        for query in [
            "SELECT count(*) FROM executions WHERE state = 'succeeded'",
            "SELECT count(*) FROM events WHERE kind = 'execution'",
            "SELECT count(*) FROM notifications",
        ] {
            assert_eq!(self.database.read(sql!(query)).await.unwrap()[0].number(0), accepted, "{query}");
        }
        let ticks = sql!("SELECT id, token FROM triggers WHERE kind = 'timer.second' ORDER BY seq");
        assert_complete(&self.database.read(ticks).await.unwrap(), 1_000);
    }
}

struct Host {
    index: usize,
    ip: String,
    folder: PathBuf,
    daemons: Vec<Process>,
    /// etcd and hactl.
    others: Vec<Process>,
    namespace: Process,
}

impl Host {
    fn new(index: usize, above: &Path) -> Self {
        let (name, folder) = (BOXES[index], above.join(BOXES[index]));
        run(&[
            "cp",
            "-r",
            concat!(env!("CARGO_MANIFEST_DIR"), "/deploy/three-boxes"),
            folder.to_str().unwrap(),
        ]);
        let namespace =
            Process::start(name, Path::new("unshare"), ["--net", "sleep", "3600"], folder.join("log"));
        let (own, its) =
            (fs::read_link("/proc/self/ns/net").unwrap(), format!("/proc/{}/ns/net", namespace.id()));
        while fs::read_link(&its).unwrap() == own {
            std::thread::sleep(Duration::from_millis(5));
        }
        ip(&[], &format!("link add to-{name} type veth peer name eth0 netns {}", namespace.id()));
        ip(&[], &format!("link set to-{name} master br0"));
        let address = format!("192.0.2.{}", index + 1);
        for step in ["link set lo up", &format!("address add {address}/24 dev eth0"), "link set eth0 up"] {
            ip(&["nsenter", &format!("--net={its}")], step);
        }
        Self { index, ip: address, folder, daemons: Vec::new(), others: Vec::new(), namespace }
    }

    fn cable(&self, state: &str) {
        ip(&[], &format!("link set to-{} {state}", BOXES[self.index]));
    }

    fn start(&self, program: &Path, arguments: &str) -> Process {
        let (name, nginx) = (program.file_name().unwrap().to_str().unwrap(), Program::find("nginx").unwrap());
        let line = [
            format!("--net=/proc/{}/ns/net", self.namespace.id()),
            format!("--wd={}", self.folder.display()),
            "env".into(),
            format!("PATH={}:{}", nginx.path().parent().unwrap().display(), std::env::var("PATH").unwrap()),
            format!("HA_NODE={}", BOXES[self.index]),
            format!("HA_ADVERTISE={}", self.ip),
            program.display().to_string(),
        ];
        let line = line.iter().map(String::as_str).chain(arguments.split(' '));
        Process::start(name, Path::new("nsenter"), line, self.folder.join(format!("{name}.log")))
    }

    fn boot(&mut self) {
        self.cable("up");
        let (name, ip) = (BOXES[self.index], &self.ip);
        let etcd = format!(
            "--name {name} --listen-client-urls http://{ip}:2379 --advertise-client-urls http://{ip}:2379 \
             --listen-peer-urls http://{ip}:2380 --initial-advertise-peer-urls http://{ip}:2380 --pre-vote \
             --initial-cluster box-1=http://192.0.2.1:2380,box-2=http://192.0.2.2:2380,\
             box-3=http://192.0.2.3:2380"
        );
        let etcd = self.start(Program::find("etcd").unwrap().path(), &etcd);
        self.others =
            vec![etcd, self.start(&hactl_path(), "serve --config hactl.toml --connect-timeout 90s")];
        self.start_daemons();
    }

    fn start_daemons(&mut self) {
        self.daemons = ROLES.map(|role| self.start(&program(role), "--config platform.toml")).into();
    }

    /// A dead machine closes no connection, so pull the cable first.
    fn die(&mut self) {
        self.cable("down");
        self.daemons.clear();
        self.others.clear();
    }

    fn upgrade(&mut self) {
        for daemon in &mut self.daemons {
            assert_eq!(daemon.terminate(LONG).unwrap().code(), Some(0));
        }
        fs::write(self.folder.join("platform.toml"), self.text("platform.toml") + "\n[actions.new]\n")
            .unwrap();
        self.start_daemons();
    }

    fn text(&self, name: &str) -> String {
        fs::read_to_string(self.folder.join(name)).unwrap_or_default()
    }

    fn cluster(&self) -> Option<Value> {
        serde_json::from_str(&self.text("cluster.json")).ok()
    }

    fn peers(&self) -> usize {
        self.cluster().and_then(|cluster| cluster["peers"].as_array().map(Vec::len)).unwrap_or(0)
    }
}

/// The client. It knows only the virtual address, and repeats each request until it is accepted.
struct Load(Arc<Counts>, tokio::task::JoinHandle<()>);

#[derive(Default)]
struct Counts {
    accepted: AtomicU64,
    failed: AtomicU64,
    is_over: AtomicBool,
}

impl Load {
    fn start() -> Self {
        let counts = Arc::new(Counts::default());
        Self(Arc::clone(&counts), tokio::spawn(async move { Self::send_all(&counts).await }))
    }

    async fn send_all(counts: &Counts) {
        let client = Client::new(Duration::from_secs(2));
        while !counts.is_over.load(SeqCst) {
            let id = format!("request-{}", counts.accepted.load(SeqCst));
            let body = json!({ "id": id, "action": "echo", "notify": "operator" });
            let request = || Request::post(format!("http://{VIP}/executions")).header("connection", "close");
            while !client.send(request(), Some(&body)).await.is_ok_and(|(status, _)| status.is_success()) {
                counts.failed.fetch_add(1, SeqCst);
                tokio::time::sleep(Duration::from_millis(500)).await;
            }
            counts.accepted.fetch_add(1, SeqCst);
            tokio::time::sleep(Duration::from_millis(250)).await;
        }
    }

    fn failed(&self) -> u64 {
        self.0.failed.load(SeqCst)
    }

    async fn stop(self) -> u64 {
        self.0.is_over.store(true, SeqCst);
        tokio::time::timeout(LONG, self.1).await.unwrap().unwrap();
        self.0.accepted.load(SeqCst)
    }
}

/// Returns the box that serves each of twelve clients, once two rounds agree.
async fn affinity() -> Vec<usize> {
    let client = Client::new(Duration::from_secs(2));
    let round = async || {
        let mut indexes = Vec::new();
        for name in 0..12 {
            let request = Request::get(format!("http://{VIP}/health")).header("x-client", name);
            let (_, health) = client.send(request.header("connection", "close"), None).await.ok()?;
            indexes.push(index_of(health["store"]["node"].as_str()?));
        }
        Some(indexes)
    };
    until("clients stay with their boxes", async || round().await.zip(round().await).filter(|(a, b)| a == b))
        .await
        .0
}

/// Keeps checking that the address, the bot and the datasource never run on two hosts at once.
struct Witness(Arc<Mutex<Option<Seen>>>);

/// Each singleton, with the hosts on which it was seen at the same time.
type Seen = BTreeSet<(&'static str, Vec<usize>)>;

impl Witness {
    fn start(all: &Deployment) -> Self {
        let seen = Arc::new(Mutex::new(Some(Seen::new())));
        let (keep, hosts) =
            (Arc::clone(&seen), all.hosts.each_ref().map(|host| (host.namespace.id(), host.folder.clone())));
        std::thread::spawn(move || {
            for thing in SINGLETONS.into_iter().cycle() {
                // Sample twice, so that a move during one sample raises no false alarm.
                let (first, second) = (holders(thing, &hosts), holders(thing, &hosts));
                let both = first.into_iter().filter(|index| second.contains(index)).collect();
                let Some(_) = keep.lock().unwrap().as_mut().map(|seen| seen.insert((thing, both))) else {
                    return;
                };
                std::thread::sleep(Duration::from_millis(50));
            }
        });
        Self(seen)
    }

    fn finish(self) {
        let seen = self.0.lock().unwrap().take().unwrap();
        assert!(seen.iter().all(|(_, hosts)| hosts.len() <= 1), "unsafe: {seen:?}");
        for thing in SINGLETONS {
            assert!(
                seen.iter().filter(|(it, hosts)| *it == thing && hosts.len() == 1).count() >= 2,
                "{seen:?}"
            );
        }
    }
}

fn holders(thing: &str, hosts: &[(u32, PathBuf); 3]) -> Vec<usize> {
    let read = |path: PathBuf| fs::read_to_string(path).unwrap_or_default();
    if thing == "front" {
        return (0..3)
            .filter(|at| read(format!("/proc/{}/net/fib_trie", hosts[*at].0).into()).contains(VIP))
            .collect();
    }
    let script = format!("{thing}.py");
    let processes = fs::read_dir("/proc").unwrap().flatten().map(|entry| entry.path());
    let running =
        processes.filter(|process| read(process.join("cmdline")).split('\0').nth(1) == Some(&script));
    let folders: Vec<PathBuf> =
        running.filter_map(|process| fs::read_link(process.join("cwd")).ok()).collect();
    (0..3).filter(|at| folders.contains(&hosts[*at].1)).collect()
}

fn ip(prefix: &[&str], arguments: &str) {
    let ip = Program::find("ip").unwrap().to_string();
    run(&[prefix, &[&ip], &Vec::from_iter(arguments.split(' '))].concat());
}

fn hactl_path() -> PathBuf {
    program("api").with_file_name("hactl")
}

/// Runs `hactl` as an operator does, and retries until it succeeds.
async fn hactl(arguments: &[&str]) -> String {
    until(&arguments.join(" "), async || {
        let mut hactl = tokio::process::Command::new(hactl_path());
        let hactl =
            hactl.args(["--url", STORE, "--namespace", "platform"]).args(arguments).kill_on_drop(true);
        let output = hactl.output().await.unwrap();
        eprint!("{}", String::from_utf8_lossy(&output.stderr));
        output.status.success().then(|| String::from_utf8(output.stdout).unwrap())
    })
    .await
}
