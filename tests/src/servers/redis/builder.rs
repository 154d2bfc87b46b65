//! Configures and starts Redis servers.

use std::fs;
use std::time::Duration;

use super::clock::Clocks;
use super::{Folder, Member, Missing, Program, Redis, RedisCluster};
use crate::servers::{Address, Host, Proxy};

/// The ports. Each server and sentinel has its own address.
const SERVER: u16 = 6379;
const SENTINEL: u16 = 26379;
/// The port of the cluster bus, and the port that a server announces for it. A proxy listens on the
/// second.
const BUS: u16 = SERVER + 10_000;
const ANNOUNCED_BUS: u16 = BUS + 1;

/// The settings of the servers.
#[derive(Clone, Debug)]
#[must_use = "call `start` or `start_cluster`"]
pub struct RedisBuilder {
    program: String,
    replicas: usize,
    sentinels: usize,
    down_after: Duration,
    persists: bool,
    has_own_clocks: bool,
    settings: Vec<String>,
}

impl RedisBuilder {
    pub(super) fn new() -> Self {
        Self {
            program: "redis-server".to_owned(),
            replicas: 0,
            sentinels: 0,
            // With a shorter time, healthy primaries get replaced on a busy machine.
            down_after: Duration::from_secs(1),
            persists: true,
            has_own_clocks: false,
            settings: Vec::new(),
        }
    }

    /// Sets the program of the servers and sentinels, such as `valkey-server`.
    pub fn program(mut self, name: impl Into<String>) -> Self {
        self.program = name.into();
        self
    }

    /// Sets the number of replicas of each primary.
    pub fn replicas(mut self, replicas: usize) -> Self {
        self.replicas = replicas;
        self
    }

    /// Sets the number of sentinels. Their quorum is a majority.
    pub fn sentinels(mut self, sentinels: usize) -> Self {
        self.sentinels = sentinels;
        self
    }

    /// Sets the time after which a silent primary is replaced.
    pub fn down_after(mut self, down_after: Duration) -> Self {
        self.down_after = down_after;
        self
    }

    /// Turns persistence off, so that a restarted server is empty.
    pub fn without_persistence(mut self) -> Self {
        self.persists = false;
        self
    }

    /// Gives each server its own wall clock, which a test can [step](Member::set_clock_ahead). This
    /// needs a C compiler.
    pub fn own_clocks(mut self) -> Self {
        self.has_own_clocks = true;
        self
    }

    /// Adds a line to the settings of every server, such as `maxmemory 10mb`. It overrides the
    /// defaults of this builder.
    pub fn setting(mut self, line: impl Into<String>) -> Self {
        self.settings.push(line.into());
        self
    }

    /// Starts one primary with its replicas and sentinels, and waits until all serve and know each
    /// other.
    ///
    /// # Errors
    /// [`Missing`], if the program is not on this machine.
    ///
    /// # Panics
    /// If a server does not start, or they are not ready within 60 s. The message ends with their
    /// logs.
    pub fn start(self) -> Result<Redis, Missing> {
        let launcher = Launcher::new(&self)?;
        let addresses: Vec<Address> = (0..=self.replicas).map(|_| Address::free(&[SERVER])).collect();
        let primary = addresses[0];
        let server = |(index, address): (usize, &Address)| {
            let follow = (index > 0).then(|| format!("replicaof {} {SERVER}", primary.ip()));
            launcher.server(index, *address, self.server_settings(), follow, None)
        };
        let servers = addresses.iter().enumerate().map(server).collect();
        let sentinels = (0..self.sentinels).map(|index| {
            let address = Address::free(&[SENTINEL]);
            launcher.sentinel(index, address, self.sentinel_settings(address, &addresses))
        });
        let redis = Redis { servers, sentinels: sentinels.collect(), folder: launcher.folder };
        redis.all().for_each(|member| member.launch());
        redis.wait_until_ready();
        Ok(redis)
    }

    /// Starts a cluster of `primaries` primaries with their replicas, and waits until all serve and
    /// know each other. A cluster has no sentinels.
    ///
    /// # Errors
    /// [`Missing`], if the program is not on this machine.
    ///
    /// # Panics
    /// If a server does not start, or they are not ready within 60 s. The message ends with their
    /// logs.
    pub fn start_cluster(self, primaries: usize) -> Result<RedisCluster, Missing> {
        let launcher = Launcher::new(&self)?;
        let server = |index| {
            let address = Address::free(&[SERVER, BUS, ANNOUNCED_BUS]);
            let bus = Proxy::start_at(address.port(ANNOUNCED_BUS), address.port(BUS));
            let mut settings = self.server_settings();
            settings.extend([
                "cluster-enabled yes".to_owned(),
                // Otherwise the other servers would use the source address of the proxy.
                format!("cluster-announce-ip {}", address.ip()),
                // Fixes the port even for a bus with TLS, whose default port differs.
                format!("cluster-port {BUS}"),
                format!("cluster-announce-bus-port {ANNOUNCED_BUS}"),
                format!("cluster-node-timeout {}", self.down_after.as_millis()),
            ]);
            launcher.server(index, address, settings, None, Some(bus))
        };
        let servers = (0..primaries * (1 + self.replicas)).map(server).collect();
        let cluster = RedisCluster { servers, folder: launcher.folder };
        cluster.form(primaries);
        Ok(cluster)
    }

    fn server_settings(&self) -> Vec<String> {
        let mut lines = vec![
            "save \"\"".to_owned(),
            format!("appendonly {}", if self.persists { "yes" } else { "no" }),
            "repl-diskless-sync-delay 0".to_owned(),
        ];
        lines.extend(self.settings.iter().cloned());
        lines
    }

    fn sentinel_settings(&self, address: Address, servers: &[Address]) -> Vec<String> {
        let name = Redis::MASTER;
        let mut lines = vec![
            format!("sentinel announce-ip {}", address.ip()),
            format!("sentinel monitor {name} {} {SERVER} {}", servers[0].ip(), self.sentinels / 2 + 1),
            format!("sentinel down-after-milliseconds {name} {}", self.down_after.as_millis()),
            format!("sentinel failover-timeout {name} {}", self.down_after.as_millis() * 3),
            format!("sentinel parallel-syncs {name} {}", self.replicas.max(1)),
        ];
        // Without this, a sentinel takes up to ten seconds to discover the replicas.
        let known = |replica: &Address| format!("sentinel known-replica {name} {} {SERVER}", replica.ip());
        lines.extend(servers[1..].iter().map(known));
        lines
    }
}

/// The folder, the program and the clocks that the members of one deployment share.
struct Launcher {
    folder: Folder,
    program: Program,
    clocks: Option<Clocks>,
}

impl Launcher {
    fn new(builder: &RedisBuilder) -> Result<Self, Missing> {
        let program = Program::find(&builder.program)?;
        let folder = Folder::new("redis");
        let clocks = builder.has_own_clocks.then(|| Clocks::new(folder.path())).transpose()?;
        Ok(Self { folder, program, clocks })
    }

    fn server(
        &self,
        index: usize,
        address: Address,
        settings: Vec<String>,
        follow: Option<String>,
        bus: Option<Proxy>,
    ) -> Member {
        let (name, back) = (format!("server-{index}"), Address::as_long_as(&address, &[SERVER]));
        let mut lines = vec![
            format!("bind {} {}", address.ip(), back.ip()),
            format!("port {SERVER}"),
            // The server connects from its own address, so that its peers recognise it.
            format!("bind-source-addr {}", address.ip()),
            format!("replica-announce-ip {}", address.ip()),
        ];
        lines.extend(settings.into_iter().chain(follow));
        let file = self.write(&name, lines);
        let clock =
            self.clocks.as_ref().map(|clocks| clocks.clock(self.folder.path().join(format!("{name}.clock"))));
        let host = match &clock {
            None => Host::new(&self.folder, name, &self.program, vec![file]),
            Some(clock) => {
                let mut arguments: Vec<String> = clock.variables().into();
                arguments.extend([self.program.to_string(), file]);
                Host::new(&self.folder, name, &Program::env(), arguments)
            }
        };
        Member { host, address: address.port(SERVER), back: back.port(SERVER), bus, clock }
    }

    fn sentinel(&self, index: usize, address: Address, settings: Vec<String>) -> Member {
        let name = format!("sentinel-{index}");
        let mut lines = vec![format!("bind {}", address.ip()), format!("port {SENTINEL}")];
        lines.extend(settings);
        let file = self.write(&name, lines);
        let host = Host::new(&self.folder, name, &self.program, vec![file, "--sentinel".to_owned()]);
        let address = address.port(SENTINEL);
        Member { host, address, back: address, bus: None, clock: None }
    }

    /// Writes the configuration file of a member, and returns its path. Sentinels rewrite their own
    /// file, and so do the servers that they command.
    fn write(&self, name: &str, mut settings: Vec<String>) -> String {
        let data = Host::data_of(&self.folder, name);
        let file = self.folder.path().join(format!("{name}.conf"));
        settings.extend(["protected-mode no".to_owned(), format!("dir {}", data.display())]);
        let written = fs::create_dir_all(&data).and_then(|()| fs::write(&file, settings.join("\n") + "\n"));
        if let Err(error) = written {
            panic!("write the settings of {name} to {}: {error}", file.display());
        }
        file.display().to_string()
    }
}
