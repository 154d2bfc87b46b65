//! The test fixture: a store, a directory, and the `hactl` processes that use them.

use std::any::Any;
use std::fmt;
use std::fs;
use std::net::SocketAddr;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitStatus, Output, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::mysql::{Flavor, Mysql};
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::zookeeper::ZooKeeper;
use ha_conformance::servers::{Folder, Process, Proxy, need};
use ha_conformance::timed_out;
use rustix::process::{Pid, Signal};
use serde_json::Value;

pub(crate) const HACTL: &str = env!("CARGO_BIN_EXE_hactl");
const TTL: Duration = Duration::from_secs(4);

/// The timeout of every wait. Scenarios check order and outcome, not speed.
const PATIENCE: Duration = Duration::from_secs(90);

pub(crate) const FILE: &[Store] = &[Store::File];
pub(crate) const ETCD: &[Store] = &[Store::Etcd];
pub(crate) const REDIS: &[Store] = &[Store::Redis];
pub(crate) const MYSQL: &[Store] = &[Store::Mysql];
pub(crate) const ZOOKEEPER: &[Store] = &[Store::ZooKeeper];
pub(crate) const SERVERS: &[Store] =
    &[Store::Etcd, Store::ZooKeeper, Store::Redis, Store::Postgres, Store::Mysql];
pub(crate) const BOTH: &[Store] = &[Store::File, Store::Etcd];
pub(crate) const BOTH_AND_POSTGRES: &[Store] = &[Store::File, Store::Etcd, Store::Postgres];
pub(crate) const ALL: &[Store] = &[Store::File, Store::Etcd, Store::ZooKeeper, Store::Redis];
pub(crate) const EACH_STORE: &[Store] =
    &[Store::File, Store::Etcd, Store::ZooKeeper, Store::Redis, Store::Postgres, Store::Mysql];

/// A service with a grandchild that has left its session. The whole tree shares one `flock`, so the
/// next service can ask the kernel whether any part of it is still running.
const SERVICE: &str = r#"
exec 9>>"$SITE/flock"
flock -n 9 || echo "overlap $1" >>"$SITE/journal"
setsid sleep 3600 &
trap 'echo "stopping $1" >>"$SITE/journal"; sleep "${2:-0}"; echo "stopped $1" >>"$SITE/journal"; exit 0' TERM
echo "start $1 ${HA_TOKEN:-0} $$ $! ${HA_FENCE:-none} ${HA_PREDECESSOR:-none}" >>"$SITE/journal"
while :; do sleep 3600 & wait $!; done
"#;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Store {
    File,
    Etcd,
    ZooKeeper,
    Redis,
    Postgres,
    Mysql,
}

impl Store {
    fn url(self, server: SocketAddr) -> String {
        match self {
            Self::Redis => format!("redis://{server}?first_use=grant"),
            Self::Postgres | Self::Mysql => format!("{self}://app@{server}/app"),
            _ => format!("{self}://{server}"),
        }
    }
}

impl fmt::Display for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::File => "file",
            Self::Etcd => "etcd",
            Self::ZooKeeper => "zk",
            Self::Redis => "redis",
            Self::Postgres => "postgres",
            Self::Mysql => "mysql",
        })
    }
}

/// Half of the nodes, by the last byte of their names: `a` and `n1` are odd, `b` and `operator`
/// even.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Half {
    Even,
    Odd,
}

impl Half {
    fn of(node: &str) -> Self {
        if node.bytes().last().is_some_and(|last| last % 2 == 1) { Self::Odd } else { Self::Even }
    }
}

pub(crate) struct Site {
    pub(crate) store: Store,
    pub(crate) etcd: Option<Etcd>,
    pub(crate) mysql: Option<Mysql>,
    pub(crate) url: String,
    /// Where the server of the store listens.
    pub(crate) server: Option<SocketAddr>,
    /// The `hactl` of a release, and the nodes that run it.
    release: Option<(PathBuf, Half)>,
    /// For each half, whether any of its nodes has run a command.
    has_run: [AtomicBool; 2],
    _other_server: Option<Box<dyn Any + Send + Sync>>,
    folder: Folder,
}

/// A service that has started.
#[derive(Clone, Debug)]
pub(crate) struct Start {
    pub(crate) node: String,
    pub(crate) token: u64,
    pub(crate) pid: u32,
    pub(crate) grandchild: u32,
    pub(crate) fence: String,
    pub(crate) predecessor: String,
}

impl Site {
    pub(crate) fn new(store: Store) -> Self {
        let mut etcd = None;
        let mut mysql = None;
        let mut _other_server: Option<Box<dyn Any + Send + Sync>> = None;
        let server: Option<SocketAddr> = match store {
            Store::File => None,
            Store::Etcd => Some(etcd.insert(need(Etcd::builder().start())).member(0).client_address()),
            Store::ZooKeeper => {
                let zookeeper = need(ZooKeeper::builder().start());
                let address = zookeeper.addresses()[0].parse().unwrap();
                _other_server = Some(Box::new(zookeeper));
                Some(address)
            }
            Store::Redis => {
                let redis = need(Redis::builder().start());
                let address = redis.server(0).address();
                _other_server = Some(Box::new(redis));
                Some(address)
            }
            Store::Postgres => {
                let postgres = need(Postgres::start(Postgres::OLDEST, &[]));
                let address = postgres.address();
                _other_server = Some(Box::new(postgres));
                Some(address)
            }
            Store::Mysql => Some(mysql.insert(need(Mysql::start(Flavor::under_test(), &[]))).address()),
        };
        let folder = Folder::new("hactl");
        let file = || format!("local://{}/store.db", folder.path().display());
        let (url, has_run) = (server.map_or_else(file, |server| store.url(server)), Default::default());
        let site = Self { store, etcd, mysql, url, server, release: None, has_run, _other_server, folder };
        site.write("service", SERVICE);
        site.write("hactl.toml", "");
        site
    }

    /// A new site with the same kind of store and the same programs.
    pub(crate) fn another(&self) -> Self {
        Self { release: self.release.clone(), ..Self::new(self.store) }
    }

    /// Makes one `half` of the nodes run `program` instead of the current `hactl`.
    pub(crate) fn with_release(self, program: PathBuf, half: Half) -> Self {
        assert!(program.is_file() && program != Path::new(HACTL), "{} is no other hactl", program.display());
        Self { release: Some((program, half)), ..self }
    }

    pub(crate) fn has_release(&self) -> bool {
        self.release.is_some()
    }

    pub(crate) fn has_run_both_halves(&self) -> bool {
        self.has_run.iter().all(|has_run| has_run.load(Ordering::Relaxed))
    }

    fn program_of(&self, node: &str) -> &Path {
        self.has_run[Half::of(node) as usize].store(true, Ordering::Relaxed);
        match &self.release {
            Some((program, half)) if *half == Half::of(node) => program,
            _ => Path::new(HACTL),
        }
    }

    /// On ZooKeeper a renewal is valid for half of the ttl.
    pub(crate) fn ttl(&self) -> Duration {
        if self.store == Store::ZooKeeper { 2 * TTL } else { TTL }
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Expands `$SITE`, and replaces the file atomically.
    pub(crate) fn write(&self, name: &str, text: &str) {
        fs::write(self.path(".part"), text.replace("$SITE", self.folder.path().to_str().unwrap())).unwrap();
        fs::rename(self.path(".part"), self.path(name)).unwrap();
    }

    pub(crate) fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    pub(crate) fn lines(&self, name: &str) -> Vec<String> {
        self.read(name).lines().map(str::to_owned).collect()
    }

    pub(crate) fn wait_for_text(&self, name: &str, text: &str) {
        self.wait(&format!("{text:?} in {name}"), || self.read(name).contains(text));
    }

    /// Returns a proxy to the server that can be cut off, and its URL.
    pub(crate) fn proxy(&self) -> (Proxy, String) {
        let proxy = Proxy::start(self.server.unwrap());
        let url = self.store.url(proxy.address());
        (proxy, url)
    }

    /// The `env` arguments that run `line` in the directory, with `hactl` resolved to the program.
    pub(crate) fn words(&self, node: &str, line: &str) -> Vec<String> {
        let (folder, programs) =
            (self.folder.path().display(), self.program_of(node).parent().unwrap().display());
        let mut words = vec![
            "--ignore-environment".to_owned(),
            "--default-signal".to_owned(),
            format!("--chdir={folder}"),
            format!("PATH={programs}:{}", std::env::var("PATH").unwrap()),
            format!("HA_CONFIG={folder}/hactl.toml"),
            format!("HA_URL={}", self.url),
            format!("HA_TTL={}s", self.ttl().as_secs()),
            "HA_CONNECT_TIMEOUT=30s".to_owned(),
            format!("HA_NODE={node}"),
        ];
        words.extend(shlex::split(line).unwrap());
        words
    }

    /// Starts `line` in the background. Its output goes to `<node>.log`.
    pub(crate) fn start(&self, node: &str, line: &str) -> Running {
        let log = self.path(&format!("{node}.log"));
        Running(Process::start(node, Path::new("/usr/bin/env"), self.words(node, line), log))
    }

    pub(crate) fn run(&self, line: &str) -> Output {
        let words = self.words("operator", line);
        Command::new("/usr/bin/env").args(words).stdin(Stdio::null()).output().unwrap()
    }

    /// Runs `line`, which must succeed, and returns its output.
    #[track_caller]
    pub(crate) fn ok(&self, line: &str) -> String {
        let output = self.run(line);
        assert!(output.status.success(), "{line}: {}: {}", output.status, text(&output.stderr));
        text(&output.stdout)
    }

    #[track_caller]
    pub(crate) fn json(&self, line: &str) -> Value {
        let document: Value = serde_json::from_str(&self.ok(&format!("hactl --json {line}"))).unwrap();
        assert_eq!(document["format"], 1);
        document
    }

    /// Runs `line`, which must exit with `code` and print `words`.
    #[track_caller]
    pub(crate) fn fails(&self, line: &str, code: i32, words: &str) -> String {
        let output = self.run(line);
        let said = text(&output.stderr);
        assert!(
            output.status.code() == Some(code) && said.contains(words),
            "{line}: {}: {said}",
            output.status
        );
        said
    }

    /// A candidate of the election `e` that runs the service.
    pub(crate) fn candidate(&self, node: &str, flags: &str) -> Running {
        self.start(node, &format!("hactl run --lead e {flags} -- sh service {node}"))
    }

    /// Waits until `node` is a candidate behind a leader.
    pub(crate) fn wait_until_standing(&self, node: &str) {
        self.wait(&format!("{node} stands"), || {
            self.json("status elections")["elections"][0]["candidates"]
                .to_string()
                .contains(&format!("\"{node}/"))
        });
    }

    fn journal_without_overlap(&self) -> String {
        let journal = self.read("journal");
        assert!(!journal.contains("overlap"), "unsafe: two services ran at once:\n{journal}{}", self.logs());
        journal
    }

    pub(crate) fn starts(&self) -> Vec<Start> {
        let journal = self.journal_without_overlap();
        let start = |line: &str| {
            let words: Vec<&str> = line.strip_prefix("start ")?.splitn(6, ' ').collect();
            let (token, pid, grandchild) =
                (words[1].parse().ok()?, words[2].parse().ok()?, words[3].parse().ok()?);
            let [node, fence, predecessor] = [words[0], words[4], words[5]].map(str::to_owned);
            Some(Start { node, token, pid, grandchild, fence, predecessor })
        };
        journal.lines().filter_map(start).collect()
    }

    /// Waits for the start with this zero-based index. All earlier services must be dead.
    pub(crate) fn wait_for_start(&self, number: usize) -> Start {
        self.wait(&format!("start {number}"), || self.starts().len() > number);
        let starts = self.starts();
        if let Some(before) = number.checked_sub(1).map(|before| &starts[before]) {
            assert!(!is_running(before.pid) && !is_running(before.grandchild), "unsafe: {before:?} survived");
            assert!(before.token < starts[number].token, "unsafe: the token did not grow: {starts:?}");
        }
        starts[number].clone()
    }

    #[track_caller]
    pub(crate) fn wait(&self, what: &str, has_happened: impl FnMut() -> bool) {
        if let Err(report) = self.poll(what, has_happened) {
            timed_out(report);
        }
    }

    /// Like `wait`, where the expiry shows a violation, such as a command that outlives its grant.
    #[track_caller]
    pub(crate) fn assert_soon(&self, what: &str, has_happened: impl FnMut() -> bool) {
        if let Err(report) = self.poll(what, has_happened) {
            panic!("{report}");
        }
    }

    fn poll(&self, what: &str, mut has_happened: impl FnMut() -> bool) -> Result<(), String> {
        let began = now();
        while !has_happened() {
            if began.elapsed() >= PATIENCE {
                let journal = self.journal_without_overlap();
                return Err(format!("waited in vain for: {what}\n{journal}{}", self.logs()));
            }
            std::thread::sleep(Duration::from_millis(20));
        }
        Ok(())
    }

    fn logs(&self) -> String {
        let names = fs::read_dir(self.folder.path())
            .unwrap()
            .map(|it| it.unwrap().file_name().into_string().unwrap());
        let tail = |name: String| {
            let lines = self.lines(&name);
            format!("--- {name}\n{}\n", lines[lines.len().saturating_sub(12)..].join("\n"))
        };
        names.filter(|name| name.ends_with(".log")).map(tail).collect()
    }
}

/// A process in the background, killed when it is dropped.
pub(crate) struct Running(pub(crate) Process);

impl Running {
    pub(crate) fn signal(&mut self, signal: Signal) {
        assert!(self.0.is_running(), "it has ended:\n{}", self.0.log_tail());
        send(self.0.id(), signal);
    }

    /// Waits for the process to exit, and returns the code as a shell shows it.
    #[track_caller]
    pub(crate) fn code(&mut self, site: &Site) -> i32 {
        let status = self.status(site);
        status.code().unwrap_or_else(|| 128 + status.signal().unwrap())
    }

    #[track_caller]
    pub(crate) fn status(&mut self, site: &Site) -> ExitStatus {
        site.wait(&format!("the end of {:?}", self.0), || !self.0.is_running());
        self.0.kill().unwrap()
    }

    pub(crate) fn guard(&self) -> u32 {
        child_named(self.0.id(), "ha-guard")
    }

    pub(crate) fn keeper(&self) -> u32 {
        child_named(self.guard(), "ha-keeper")
    }
}

pub(crate) fn child_named(parent: u32, name: &str) -> u32 {
    let children = fs::read_to_string(format!("/proc/{parent}/task/{parent}/children")).unwrap();
    let is_it =
        |pid: &&str| fs::read_to_string(format!("/proc/{pid}/comm")).is_ok_and(|it| it.trim() == name);
    children.split_whitespace().find(is_it).unwrap().parse().unwrap()
}

/// `pid` must be a process that this scenario started, directly or through `hactl`.
pub(crate) fn send(pid: u32, signal: Signal) {
    rustix::process::kill_process(Pid::from_raw(pid.try_into().unwrap()).unwrap(), signal).unwrap();
}

pub(crate) fn is_running(pid: u32) -> bool {
    fs::read_to_string(format!("/proc/{pid}/stat")).is_ok_and(|stat| !stat.contains(") Z "))
}

pub(crate) fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

pub(crate) fn is_soak() -> bool {
    std::env::var_os("HA_SOAK").is_some()
}

pub(crate) fn rounds(few: usize, full: usize) -> usize {
    if is_soak() { full } else { few }
}

/// In a soak run, prints the median and maximum of `times`.
pub(crate) fn figure(what: impl fmt::Display, mut times: Vec<Duration>) {
    times.sort();
    if let Some(longest) = times.last().filter(|_| is_soak()) {
        println!(
            "\nfigure: {what}: {} rounds, median {:.2?}, longest {longest:.2?}",
            times.len(),
            times[times.len() / 2]
        );
    }
}

#[expect(clippy::disallowed_methods, reason = "a scenario bounds its waits by a clock of its own")]
pub(crate) fn now() -> Instant {
    Instant::now()
}
