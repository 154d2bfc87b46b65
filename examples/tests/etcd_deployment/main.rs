//! The reference deployment of `docs/deployment.md`, from the files in `deploy/three-boxes`.
//!
//! The test re-executes itself in its own network, PID and mount namespaces. So it can reach and
//! signal only what it has started. There it acts as the network switch, the users and the chat. A
//! failed test keeps its logs.
#![expect(clippy::unwrap_used, reason = "a panic fails the test")]

mod hosts;
#[path = "../site/mod.rs"]
mod site;
mod witness;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::sync::Arc;
use std::time::Duration;

use ha::election::Observation;
use ha_conformance::servers::{Authority, Folder, Process, need, run_trials, trial};
use ha_conformance::{Missing, timed_out};
use ha_examples::service::database::Database;
use ha_examples::service::now;
use ha_examples::sql;
use hosts::{Host, SUPERUSER_PASSWORD};
use libtest_mimic::Trial;
use rustix::process::Signal;
use serde_json::{Value, json};
use site::postgres::run;
use site::users::{Front, Kind, Users};
use site::{BOXES, LONG, Outside, assert_complete, index_of, program, until};
use tokio_rustls::rustls::crypto::aws_lc_rs;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::pki_types::pem::PemObject as _;
use tokio_rustls::rustls::{ClientConfig, RootCertStore};
use witness::Witness;

const TOOLS: &[&str] = &["etcd", "ip", "nginx", "openssl", "pg_dump-15", "postgres-15", "python3", "rsync"];
/// The environment variable that sets the number of rounds of a soak test.
const ROUNDS: &str = "HA_SOAK_ROUNDS";
const VIP: &str = "192.0.2.100";
const STORE: &str = "etcd://192.0.2.1,192.0.2.2,192.0.2.3";
const SINGLETONS: [&str; 3] = ["front", "bot", "datasource"];

/// The recovery times from `docs/deployment.md`, within which each user must be served again.
const AFTER_A_LOSS: Duration = Duration::from_secs(45);
const DURING_AN_UPGRADE: Duration = Duration::from_secs(20);

fn main() -> ExitCode {
    if let [flag, scenario, logs] = &Vec::from_iter(std::env::args().skip(1))[..]
        && flag == "--inside"
    {
        tokio::runtime::Runtime::new().unwrap().block_on(Box::pin(play(scenario, Path::new(logs))));
        return ExitCode::SUCCESS;
    }
    let name = "nothing_is_lost_when_a_box_is_killed_frozen_or_cut_off";
    if std::env::var_os(ROUNDS).is_some() {
        // A `trial` would time out after five minutes.
        let soak = || {
            start_inside("faults");
            Ok(())
        };
        return run_trials(1, vec![Trial::test(name, soak)]);
    }
    let upgrades = "users_are_served_during_a_drain_and_during_roll_outs";
    run_trials(
        1,
        vec![
            trial(name, TOOLS, || start_inside("faults")),
            trial(upgrades, TOOLS, || start_inside("upgrades")),
        ],
    )
}

fn start_inside(scenario: &str) {
    if !rustix::process::geteuid().is_root() {
        return need(Err(Missing::new("network namespaces need root")));
    }
    for package in ["hactl", "ha-postgres"].into_iter().filter(|name| !beside_daemons(name).is_file()) {
        run(&[env!("CARGO"), "build", "--locked", "--profile", "test", "--package", package]);
    }
    let (logs, mut inside) = (Folder::new("deployment"), Command::new("setpriv"));
    inside.args(["--pdeathsig=KILL", "unshare", "--net", "--pid", "--mount-proc", "--kill-child"]);
    // The shell is PID 1, and reaps the servers. PostgreSQL mistakes a zombie for a live server.
    inside.args(["sh", "-c", "\"$@\"; exit $?", "sh"]).arg(std::env::current_exe().unwrap());
    // No process in the namespace may use an HTTP proxy.
    inside.args(["--inside", scenario]).arg(logs.path()).env("no_proxy", "*");
    assert!(inside.status().unwrap().success());
}

async fn play(scenario: &str, logs: &Path) {
    let mut all = Deployment::start(logs).await;
    let folders = all.hosts.each_ref().map(|host| host.folder.join("files"));
    let mut users = Users::start(&all.front, &[Kind::Row, Kind::Workflow, Kind::Upload], &folders);
    all.serves(&users).await;
    if scenario == "faults" {
        let witness = Witness::start(&all.hosts);
        for round in 0..std::env::var(ROUNDS).map_or(3, |rounds| rounds.parse().unwrap()) {
            Box::pin(break_a_box(round, &mut all, &users, &witness)).await;
        }
        witness.finish();
    } else {
        Box::pin(drain_a_box(&all, &users)).await;
        Box::pin(roll_out(&all, &users, &logs.join("new.toml"))).await;
    }
    assert_eq!(users.judge(&all.console, &all.database).await, [""; 0]);
    all.has_told_everything(users.count(Kind::Row)).await;
    let [rows, runs, uploads] = [Kind::Row, Kind::Workflow, Kind::Upload].map(|kind| users.count(kind));
    eprintln!("none is lost or doubled of {rows} rows, {runs} workflows and {uploads} uploads");
}

async fn break_a_box(round: usize, all: &mut Deployment, users: &Users, witness: &Witness) {
    let (fault, role) = (
        ["killed", "frozen", "cut off"][round % 3],
        ["everything", "front", "primary", "files"][round / 3 % 4],
    );
    let victim = match role {
        "everything" => all.gather().await,
        "primary" => all.primary().await,
        election => all.leader(election).await,
    };
    users.are_served().await;
    let since = now();
    match fault {
        "killed" => all.hosts[victim].die(),
        "frozen" => {
            witness.excuse(Some(victim));
            all.hosts[victim].signal(Signal::STOP);
        }
        _ => all.hosts[victim].cable("down"),
    }
    all.goes_on_without(victim, users).await;
    match fault {
        "killed" => all.hosts[victim].boot(),
        "frozen" => all.hosts[victim].signal(Signal::CONT),
        _ => all.hosts[victim].cable("up"),
    }
    all.is_complete().await;
    witness.excuse(None);
    assert_served(
        users,
        since,
        AFTER_A_LOSS,
        &format!("round {}, the box with {role} is {fault}", round + 1),
    )
    .await;
}

async fn drain_a_box(all: &Deployment, users: &Users) {
    let (victim, placed) = (all.gather().await, all.affinity().await);
    users.are_served().await;
    let since = now();
    hactl(&["drain", BOXES[victim], "--wait", "60s"]).await;
    all.goes_on_without(victim, users).await;
    for (before, now) in placed.iter().zip(all.affinity().await) {
        assert_eq!(now == *before, *before != victim, "only the clients of the drained box move");
    }
    let host = &all.hosts[victim];
    fs::write(host.folder.join("platform.toml"), host.text("platform.toml") + "\n[actions.early]\n").unwrap();
    tokio::task::block_in_place(|| host.restart_daemons());
    hactl(&["undrain", BOXES[victim]]).await;
    all.is_complete().await;
    assert_served(users, since, DURING_AN_UPGRADE, "a drain").await;
    hactl(&["store", "put", "settings", "public", "platform.example"]).await;
    all.shows(|cluster| cluster["settings_agree"] == false && cluster["public"] == "platform.example").await;
}

async fn roll_out(all: &Deployment, users: &Users, file: &Path) {
    let publish =
        ["rollout", "publish", "settings", "--one-at-a-time", "--min", "3", "--file", file.to_str().unwrap()];
    let (since, good) = (now(), all.hosts[0].text("platform.toml") + "\n[actions.new]\n");
    fs::write(file, &good).unwrap();
    hactl(&publish).await;
    all.is_complete().await;
    all.shows(|cluster| cluster["settings_agree"] == true).await;
    assert_served(users, since, DURING_AN_UPGRADE, "a roll-out").await;

    let since = now();
    fs::write(file, good.clone() + "typo = 1\n").unwrap();
    assert_eq!(operate("hactl", &publish).await.0, Some(1), "the first box stops a bad version");
    let is_back = || all.hosts.iter().all(|host| host.text("platform.toml") == good);
    until("all boxes have the good version", async || is_back().then_some(())).await;
    all.is_complete().await;
    assert_served(users, since, DURING_AN_UPGRADE, "a roll-out that fails").await;
}

async fn assert_served(users: &Users, since: u64, within: Duration, what: &str) {
    users.are_served().await;
    let waits = users.longest_waits(since);
    eprintln!("{what}: the longest waits are {waits:.1?}");
    if waits.values().any(|wait| *wait > within) {
        timed_out(format!("the bound is {within:?}"));
    }
}

struct Deployment {
    hosts: [Host; 3],
    console: ha::Coordinator,
    database: Database,
    front: Front,
    outside: Outside,
    /// Connects the checker to the database.
    _proxy: Process,
}

impl Deployment {
    async fn start(logs: &Path) -> Self {
        let (root, authority) = (hosts::prepare(logs), Authority::new().unwrap());
        let certificate = authority.certify("platform", &format!("IP:{VIP}"));
        let (outside, _) = Outside::start_at("192.0.2.20:8065").await;
        outside.with(|traffic| traffic.is_open = true);
        let mut hosts = [0, 1, 2].map(|index| Host::new(index, &root, &certificate));
        hosts.iter_mut().for_each(Host::boot);
        let flags = ["proxy", "--url", STORE, "--namespace", "platform", "--ttl", "6s", "--node", "judge"];
        let proxy = Process::start("proxy", &root.join("ha-postgres"), flags, logs.join("proxy.log"));
        succeed("ha-postgres", &["init", BOXES[0]]).await;
        succeed("ha-postgres", &["check"]).await;
        until("the role and its database", async || {
            tokio::task::spawn_blocking(create_database).await.unwrap().ok()
        })
        .await;

        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_file(authority.certificate()).unwrap()).unwrap();
        aws_lc_rs::default_provider().install_default().unwrap();
        let tls = ClientConfig::builder().with_root_certificates(roots).with_no_client_auth();
        let console = ha::builder().namespace("platform").observer().connect_timeout(LONG).connect(STORE);
        let database = Database::open("postgres://platform:change-me@127.0.0.1:6432/platform").unwrap();
        let (console, front) = (console.await.unwrap(), Front::Tls(Arc::new(tls).into(), VIP));
        let all = Self { hosts, console, database, front, outside, _proxy: proxy };
        all.is_complete().await;
        all.shows(|cluster| cluster["settings_agree"] == true).await;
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

    async fn primary(&self) -> usize {
        let plan: Value = serde_json::from_str(&hactl(&["store", "get", "postgres", "plan"]).await).unwrap();
        index_of(plan["primary"].as_str().unwrap())
    }

    /// Moves all singletons to the primary's host, so that a fault there affects them all.
    async fn gather(&self) -> usize {
        let index = self.primary().await;
        for election in SINGLETONS.into_iter().chain(["files"]) {
            let node = format!("{}{}", BOXES[index], if election == "files" { "/files" } else { "" });
            if self.leader(election).await != index {
                hactl(&["transfer", election, "--to", &node]).await;
            }
        }
        index
    }

    async fn shows(&self, is_wanted: impl Fn(&Value) -> bool) {
        for host in &self.hosts {
            until("cluster.json shows the change", async || host.cluster().filter(&is_wanted)).await;
        }
    }

    /// Waits until the deployment can again survive the loss of any host.
    async fn is_complete(&self) {
        succeed("ha-postgres", &["check"]).await;
        for host in &self.hosts {
            // Three upstreams list all hosts, and the files upstream lists its leader.
            let has_all = || host.text("upstreams.conf").matches("server 192.").count() == 10;
            until("all upstreams", async || has_all().then_some(())).await;
        }
        self.shows(|cluster| cluster["peers"].as_array().is_some_and(|peers| peers.len() == 3)).await;
        for election in SINGLETONS.into_iter().chain(["files"]) {
            until(&format!("all boxes are candidates for {election}"), async || {
                let found = self.console.inspect().election(election).await.ok()?.found?;
                (found.leader.is_some() && found.candidates.len() == 2).then_some(())
            })
            .await;
        }
        let blobs = until("the files", async || {
            self.database.read(sql!("SELECT blob FROM files WHERE replaced = 0")).await.ok()
        })
        .await;
        for host in &self.hosts {
            let has_all = || blobs.iter().all(|row| host.folder.join("files").join(row.text(0)).exists());
            until("each box has each file", async || has_all().then_some(())).await;
        }
    }

    async fn goes_on_without(&self, index: usize, users: &Users) {
        for election in SINGLETONS {
            until(election, async || (self.leader(election).await != index).then_some(())).await;
        }
        let lost = &self.hosts[index].ip;
        for host in self.hosts.iter().filter(|host| host.ip != *lost) {
            until("new upstreams", async || (!host.text("upstreams.conf").contains(lost)).then_some(()))
                .await;
        }
        until("the other hosts have both slots", async || {
            let slots = self.console.inspect().slots("replica").await.ok()?.found?;
            let holders = json!(slots).to_string();
            (0..3).all(|host| holders.contains(BOXES[host]) != (host == index)).then_some(())
        })
        .await;
        self.serves(users).await;
    }

    /// Waits until the users are served, and the current datasource has reported.
    async fn serves(&self, users: &Users) {
        users.are_served().await;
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

    /// Returns the host that serves each of twelve clients, once two rounds agree.
    async fn affinity(&self) -> Vec<usize> {
        let round = async || {
            let mut indexes = Vec::new();
            for name in 0..12 {
                let (_, health) =
                    self.front.send("GET /health", &format!("x-client: {name}\r\n"), b"").await?;
                indexes.push(index_of(
                    serde_json::from_slice::<Value>(&health).ok()?["store"]["node"].as_str()?,
                ));
            }
            Some(indexes)
        };
        until("clients stay with their boxes", async || {
            round().await.zip(round().await).filter(|(a, b)| a == b)
        })
        .await
        .0
    }

    /// Checks the hook, the chat and the timer.
    async fn has_told_everything(&self, rows: usize) {
        let told = |by: &str| {
            self.outside.with(|traffic| {
                traffic.posts.iter().filter(|key| key.starts_with(by)).collect::<BTreeSet<_>>().len()
            })
        };
        let ends = self.database.read(sql!("SELECT seq FROM events WHERE kind = 'execution'")).await.unwrap();
        for (by, count) in [("request-", rows), ("chat-", ends.len())] {
            // The bot takes one event at a time, so it can be far behind after many faults.
            while told(by) < count {
                let seen = told(by).min(count - 1);
                let what = format!("more than {seen} of {count} posts {by}…");
                until(&what, async || (told(by) > seen).then_some(())).await;
            }
            assert_eq!(told(by), count, "{by}");
        }
        let ticks = sql!("SELECT id, token FROM triggers WHERE kind = 'timer.second' ORDER BY seq");
        assert_complete(&self.database.read(ticks).await.unwrap(), 1_000);
    }
}

fn create_database() -> Result<(), postgres::Error> {
    let url = format!("postgres://postgres:{SUPERUSER_PASSWORD}@127.0.0.1:6432/postgres");
    let mut client = postgres::Client::connect(&url, postgres::NoTls)?;
    client.batch_execute("CREATE ROLE platform LOGIN PASSWORD 'change-me'")?;
    client.batch_execute("CREATE DATABASE platform OWNER platform")
}

fn beside_daemons(name: &str) -> PathBuf {
    program("api").with_file_name(name)
}

/// Runs a command as an operator would. Returns its exit code, and its output or its message.
async fn operate(name: &str, arguments: &[&str]) -> (Option<i32>, String) {
    let mut command = tokio::process::Command::new(beside_daemons(name));
    command.args(arguments).args(["--url", STORE, "--namespace", "platform"]).kill_on_drop(true);
    let output = command.output().await.unwrap();
    let said = if output.status.success() { output.stdout } else { [output.stdout, output.stderr].concat() };
    (output.status.code(), String::from_utf8(said).unwrap())
}

/// Repeats a command until it succeeds, and returns its output.
async fn succeed(name: &str, arguments: &[&str]) -> String {
    let mut last = String::new();
    let repeat = async {
        loop {
            match operate(name, arguments).await {
                (Some(0), output) => return output,
                (_, message) => last = message,
            }
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
    };
    tokio::time::timeout(LONG, repeat)
        .await
        .unwrap_or_else(|_| timed_out(format!("{name} {arguments:?}: {last}")))
}

async fn hactl(arguments: &[&str]) -> String {
    succeed("hactl", arguments).await
}
