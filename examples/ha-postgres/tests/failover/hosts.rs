//! Three hosts, each a network namespace with etcd, a keeper, a sentinel and a proxy.
//!
//! The test runs in its own network, PID and mount namespaces. So it can reach and signal only what
//! it has started, and nothing outlives it.

use std::collections::BTreeMap;
use std::fs::{self, File, Permissions};
use std::os::unix::fs::{PermissionsExt as _, chown, symlink};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::Duration;

use ha_conformance::servers::{Process, Program};
use ha_conformance::timed_out;
use ha_postgres::plan::{self, PLAN, Phase, Plan};
use rustix::process::{Pid, Signal, kill_process};
use tokio::time::sleep;
use tokio_postgres::Client;

use crate::clients::connect;

pub(crate) const NAMES: [&str; 3] = ["db-1", "db-2", "db-3"];
const PARTS: [&str; 3] = ["keeper", "sentinel", "proxy"];
pub(crate) const PASSWORD: &str = r"it's a \ secret";
pub(crate) const TTL: &str = "3s";
const STORE: &str = "etcd://192.0.2.1,192.0.2.2,192.0.2.3";
/// The id of `nobody`. PostgreSQL refuses to run as root.
const NOBODY: u32 = 65_534;
const AS_NOBODY: &str = "setpriv --reuid=65534 --regid=65534 --clear-groups";
/// The timeout of every wait: many times the longest wait on an idle machine.
const LONG: Duration = Duration::from_secs(120);

/// Polls `probe` until it returns a value.
pub(crate) async fn until<T>(what: &str, mut probe: impl AsyncFnMut() -> Option<T>) -> T {
    let looking = async {
        loop {
            match probe().await {
                Some(found) => return found,
                None => sleep(Duration::from_millis(50)).await,
            }
        }
    };
    tokio::time::timeout(LONG, looking)
        .await
        .unwrap_or_else(|_| timed_out(format!("not within {LONG:?}: {what}")))
}

/// Runs a shell command, which must succeed.
pub(crate) fn shell(line: &str) -> String {
    let output = Command::new("sh").args(["-ec", line]).output().unwrap();
    assert!(output.status.success(), "{line}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

pub(crate) async fn connect_console() -> ha::Coordinator {
    ha::builder().connect_timeout(LONG).connect(STORE).await.unwrap()
}

pub(crate) fn index_of(name: &str) -> usize {
    NAMES.iter().position(|it| *it == name).unwrap()
}

pub(crate) struct Site {
    pub(crate) hosts: [Host; 3],
    pub(crate) console: ha::Coordinator,
    /// The folder of PostgreSQL's programs.
    pub(crate) programs: PathBuf,
}

impl Site {
    /// Starts all processes, with their logs in `logs`. The test binary runs a `broken` role.
    pub(crate) async fn start(logs: &Path, broken: Option<&'static str>) -> Self {
        let root = install(logs);
        let ip = Program::find("ip").unwrap();
        shell(&format!("{ip} link set lo up; {ip} link add br0 up type bridge"));
        shell(&format!("{ip} address add 192.0.2.10/24 dev br0"));
        let mut hosts = [0, 1, 2].map(|index| Host::new(index, &root, logs, broken));
        hosts.iter_mut().for_each(Host::boot);
        let console = connect_console().await;
        let site = Self { hosts, console, programs: root.join("usr/lib/postgresql/15/bin") };
        let count = async || plan::reports(&site.console).await.map_or(0, |reports| reports.len());
        until("all keepers report", async || (count().await == 3).then_some(())).await;
        site
    }

    /// Waits for a plan that matches `wanted`.
    pub(crate) async fn plan(&self, what: &str, wanted: impl Fn(&Plan) -> bool) -> Plan {
        let plans = plan::plans(&self.console).unwrap();
        until(what, async || Some(plans.get(PLAN).await.ok()??.into_value()).filter(&wanted)).await
    }

    /// Waits until the primary is open, with both other hosts as its standbys.
    pub(crate) async fn whole(&self) -> Plan {
        until("all three servers have their roles", async || {
            let reports = plan::reports(&self.console).await.ok()?;
            let plan = plan::plans(&self.console).ok()?.get(PLAN).await.ok()??.into_value();
            let streams = |host| reports.get(host).is_some_and(|it| it.state == plan::State::Streaming);
            let is_open = plan.phase == Phase::Open && reports.contains_key(&plan.primary);
            (is_open && plan.standbys.iter().filter(|host| streams(*host)).count() == 2).then_some(plan)
        })
        .await
    }

    /// Runs one statement on the primary of a healthy cluster.
    pub(crate) async fn on_primary(&self, statement: &str) {
        let host = &self.hosts[index_of(&self.whole().await.primary)];
        host.client().await.batch_execute(statement).await.unwrap();
    }

    /// Runs an operator command. Returns its output, or its error message if it fails.
    pub(crate) async fn command(&self, line: &str) -> Result<String, String> {
        let mut command = tokio::process::Command::new(env!("CARGO_BIN_EXE_ha-postgres"));
        let Output { status, stdout, stderr } =
            command.args(line.split(' ')).args(["--url", STORE]).output().await.unwrap();
        let text = String::from_utf8([stdout, stderr].concat()).unwrap();
        if status.success() { Ok(text) } else { Err(text) }
    }

    /// Repeats a command until it prints `text`.
    pub(crate) async fn says(&self, line: &str, text: &str) {
        until(&format!("`{line}` says {text:?}"), async || {
            let said = self.command(line).await.unwrap_or_else(|message| message);
            if !said.contains(text) {
                sleep(Duration::from_millis(200)).await;
            }
            said.contains(text).then_some(())
        })
        .await;
    }
}

/// Copies the programs into an in-memory file system, where another user can run them.
fn install(logs: &Path) -> PathBuf {
    let root = logs.join("hosts");
    let package = |tool| Program::find(tool).unwrap().path().with_file_name("../packages").join(tool);
    let (server, client) = (package("postgres-15"), package("pg_dump-15"));
    let (to, bin) = (root.display(), "usr/lib/postgresql/15/bin");
    shell(&format!(
        "mkdir {to}; mount -t tmpfs -o mode=755 hosts {to}; cp -r {server:?}/usr {daemon:?} {to}
         cp {client:?}/{bin}/pg_basebackup {to}/{bin}; chmod -R a+rX {to}/..",
        daemon = env!("CARGO_BIN_EXE_ha-postgres"),
    ));
    root
}

pub(crate) struct Host {
    pub(crate) name: &'static str,
    pub(crate) ip: String,
    /// The keeper's folder.
    pub(crate) folder: PathBuf,
    pub(crate) parts: BTreeMap<&'static str, Process>,
    broken: Option<&'static str>,
    logs: PathBuf,
    namespace: Process,
}

impl Host {
    fn new(index: usize, root: &Path, logs: &Path, broken: Option<&'static str>) -> Self {
        let (name, ip) = (NAMES[index], format!("192.0.2.{}", index + 1));
        let (folder, log) = (root.join(name), logs.join(format!("{name}-server.log")));
        fs::create_dir(&folder).unwrap();
        chown(&folder, Some(NOBODY), Some(NOBODY)).unwrap();
        File::create(&log).unwrap().set_permissions(Permissions::from_mode(0o666)).unwrap();
        symlink(&log, folder.join("server.log")).unwrap();
        fs::write(folder.join("secret"), format!("{PASSWORD}\n")).unwrap();
        // A replica that receives nothing stays a candidate for as long as a test needs it to lag.
        fs::write(folder.join("local.conf"), "shared_buffers = 8MB\nwal_receiver_timeout = 60s\n").unwrap();
        shell(&format!("chmod a+r {folder:?}/secret {folder:?}/local.conf"));

        let namespace = Process::start(name, Path::new("unshare"), ["--net", "sleep", "inf"], log);
        let host = Self { name, ip, folder, parts: BTreeMap::new(), broken, logs: logs.into(), namespace };
        while fs::read_link(host.network()).unwrap() == fs::read_link("/proc/self/ns/net").unwrap() {
            std::thread::sleep(Duration::from_millis(5));
        }
        let (tool, id) = (Program::find("ip").unwrap(), host.namespace.id());
        shell(&format!("{tool} link add to-{name} master br0 type veth peer name eth0 netns {id}"));
        for step in ["link set lo up", &format!("address add {}/24 dev eth0", host.ip), "link set eth0 up"] {
            host.ip(step);
        }
        host
    }

    /// Connects to its server, bypassing the proxies.
    pub(crate) async fn client(&self) -> Client {
        until("a connection", async || connect((&self.ip, 5432)).await).await
    }

    /// Adds a line to `local.conf`.
    pub(crate) fn set(&self, line: &str) {
        shell(&format!("echo \"{line}\" >> {:?}/local.conf", self.folder));
    }

    /// The path of its network namespace.
    pub(crate) fn network(&self) -> String {
        format!("/proc/{}/ns/net", self.namespace.id())
    }

    pub(crate) fn ip(&self, arguments: &str) {
        shell(&format!("nsenter --net={} {} {arguments}", self.network(), Program::find("ip").unwrap()));
    }

    pub(crate) fn cable(&self, state: &str) {
        shell(&format!("{} link set to-{} {state}", Program::find("ip").unwrap(), self.name));
    }

    /// The command prefix that runs a program as the owner of the data.
    pub(crate) fn as_owner(&self) -> String {
        let libraries = self.folder.with_file_name(format!("usr/lib/{}-linux-gnu", std::env::consts::ARCH));
        format!("env -C / LC_ALL=C LD_LIBRARY_PATH={} {AS_NOBODY}", libraries.display())
    }

    pub(crate) fn boot(&mut self) {
        self.cable("up");
        self.start_etcd();
        PARTS.into_iter().for_each(|part| self.start(part));
    }

    pub(crate) fn start_etcd(&mut self) {
        let (name, ip, etcd) = (self.name, &self.ip, Program::find("etcd").unwrap());
        let line = format!(
            "{etcd} --name {name} --data-dir {}.etcd --heartbeat-interval 50 --election-timeout 500 \
             --listen-client-urls http://{ip}:2379 --advertise-client-urls http://{ip}:2379 --pre-vote \
             --listen-peer-urls http://{ip}:2380 --initial-advertise-peer-urls http://{ip}:2380 \
             --initial-cluster db-1=http://192.0.2.1:2380,db-2=http://192.0.2.2:2380,\
             db-3=http://192.0.2.3:2380",
            self.folder.display()
        );
        self.launch("etcd", &line);
    }

    pub(crate) fn start(&mut self, part: &'static str) {
        let (name, ip, folder) = (self.name, &self.ip, self.folder.display());
        let root = self.folder.parent().unwrap().display();
        let common = format!("{part} --url etcd://{ip} --ttl {TTL} --node {name}");
        let line = match part {
            _ if self.broken == Some(part) => {
                format!("{} --broken {common}/{part}", std::env::current_exe().unwrap().display())
            }
            "keeper" => format!(
                "{} {root}/ha-postgres {common} --folder {folder} --listen {ip}:5432 --patience 4s \
                 --programs {root}/usr/lib/postgresql/15/bin --superuser-password-file {folder}/secret",
                self.as_owner()
            ),
            _ => format!("{root}/ha-postgres {common}"),
        };
        self.launch(part, &line);
    }

    fn launch(&mut self, part: &'static str, line: &str) {
        let line = format!("--net={} {line}", self.network());
        let log = self.logs.join(format!("{}-{part}.log", self.name));
        self.parts.insert(part, Process::start(part, Path::new("nsenter"), line.split(' '), log));
    }

    /// Stops the keeper as an operator would. The keeper shuts its server down.
    pub(crate) fn stop_keeper(&mut self) {
        assert_eq!(self.parts.remove("keeper").unwrap().terminate(LONG).unwrap().code(), Some(0));
    }

    pub(crate) fn log(&self, part: &str) -> String {
        fs::read_to_string(self.logs.join(format!("{}-{part}.log", self.name))).unwrap()
    }

    /// A dead machine closes no connections, so this disconnects the network first.
    pub(crate) fn die(&mut self) {
        self.cable("down");
        self.signal(Signal::STOP, "");
        self.signal(Signal::KILL, "");
        self.parts.clear();
    }

    /// Signals the processes of this host whose name begins with `program`, and those that they
    /// start meanwhile.
    pub(crate) fn signal(&self, signal: Signal, program: &str) {
        let (network, mut done) = (fs::read_link(self.network()).unwrap(), vec![self.namespace.id()]);
        let is_meant = |id: &u32| {
            fs::read_link(format!("/proc/{id}/ns/net")).is_ok_and(|its| its == network)
                && fs::read_to_string(format!("/proc/{id}/comm")).is_ok_and(|it| it.starts_with(program))
        };
        for _pass in 0..3 {
            let ids =
                fs::read_dir("/proc").unwrap().filter_map(|it| it.ok()?.file_name().to_str()?.parse().ok());
            for id in ids.filter(|id| !done.contains(id) && is_meant(id)).collect::<Vec<u32>>() {
                // The process may have ended by itself.
                kill_process(Pid::from_raw(id.cast_signed()).unwrap(), signal).ok();
                done.push(id);
            }
        }
    }
}
