//! Configures and starts a ZooKeeper ensemble.

use std::fs;
use std::path::Path;
use std::time::Duration;

use super::links::Links;
use super::{Folder, Member, Missing, Program, ZooKeeper};
use crate::servers::{Address, Host};

/// The ports of a member. Each member has its own address.
pub(super) const CLIENTS: u16 = 2181;
pub(super) const PEERS: u16 = 2888;
pub(super) const ELECTION: u16 = 3888;
/// The port for clients that use TLS.
pub(super) const SECURE: u16 = 2281;

/// The main class, both for a standalone server and for a member of an ensemble.
const MAIN: &str = "org.apache.zookeeper.server.quorum.QuorumPeerMain";

/// The settings of an ensemble.
#[derive(Clone, Debug)]
#[must_use = "call `start`"]
pub struct ZooKeeperBuilder {
    members: usize,
    tick: Duration,
    settings: Vec<(String, String)>,
    properties: Vec<String>,
    are_separable: bool,
    is_secure: bool,
}

impl ZooKeeperBuilder {
    pub(super) fn new() -> Self {
        Self {
            members: 1,
            // The shortest ttl is two ticks, and a session expires up to one tick late.
            tick: Duration::from_millis(200),
            settings: Vec::new(),
            properties: Vec::new(),
            are_separable: false,
            is_secure: false,
        }
    }

    /// Sets the number of members.
    pub fn members(mut self, members: usize) -> Self {
        self.members = members;
        self
    }

    /// Sets the server's unit of time. The shortest ttl is two ticks. A follower that has lost
    /// contact with its leader keeps serving for ten ticks.
    pub fn tick(mut self, tick: Duration) -> Self {
        self.tick = tick;
        self
    }

    /// Adds the line `key=value` to the settings of every member. It overrides the defaults of this
    /// builder.
    pub fn setting(mut self, key: impl Into<String>, value: impl Into<String>) -> Self {
        self.settings.push((key.into(), value.into()));
        self
    }

    /// Adds an argument of the Java runtime for every member, such as `-Djute.maxbuffer=4194304`.
    pub fn java(mut self, argument: impl Into<String>) -> Self {
        self.properties.push(argument.into());
        self
    }

    /// Also serves clients over TLS, at the [secure addresses](Member::secure_address).
    ///
    /// The PEM file `identity` holds the certificate and key of the servers. The PEM file
    /// `authorities` holds the authorities that sign the certificates of clients.
    pub fn tls(mut self, identity: &Path, authorities: &Path) -> Self {
        self.is_secure = true;
        self.setting("serverCnxnFactory", "org.apache.zookeeper.server.NettyServerCnxnFactory")
            .setting("ssl.keyStore.type", "PEM")
            .setting("ssl.keyStore.location", identity.display().to_string())
            .setting("ssl.trustStore.type", "PEM")
            .setting("ssl.trustStore.location", authorities.display().to_string())
    }

    /// Puts proxies between the members, so that a test can [cut one off](ZooKeeper::cut_off) from
    /// the others while clients still reach it.
    pub fn separable(mut self) -> Self {
        self.are_separable = true;
        self
    }

    /// Starts the members and waits until all of them serve.
    ///
    /// # Errors
    /// [`Missing`], if ZooKeeper is not on this machine.
    ///
    /// # Panics
    /// If a member does not start, or is not ready within 60 s. The message ends with its log.
    pub fn start(self) -> Result<ZooKeeper, Missing> {
        let zookeeper = self.prepare()?;
        zookeeper.members().iter().for_each(|member| member.launch());
        zookeeper.wait_until_ready();
        Ok(zookeeper)
    }

    /// Creates the ensemble without starting it, so that a test can issue certificates for its
    /// addresses first.
    ///
    /// # Errors
    /// [`Missing`], if ZooKeeper is not on this machine.
    ///
    /// # Panics
    /// If the files of a member cannot be written.
    pub fn prepare(self) -> Result<ZooKeeper, Missing> {
        let program = Program::find("zookeeper")?;
        let folder = Folder::new("zookeeper");
        let addresses: Vec<Address> =
            (0..self.members).map(|_| Address::free(&[CLIENTS, PEERS, ELECTION, SECURE])).collect();
        let links = if self.are_separable { Links::between(&addresses) } else { Links::default() };
        let members = addresses.iter().enumerate().map(|(index, address)| {
            let name = format!("member-{index}");
            let data = Host::data_of(&folder, &name);
            let settings = folder.path().join(format!("{name}.cfg"));
            write(
                &data,
                &settings,
                index,
                &self.settings_of(*address, &data, &links.seen_from(index, &addresses)),
            );
            let host = Host::new(&folder, name, &program, self.arguments(&settings));
            Member { host, address: *address }
        });
        Ok(ZooKeeper { members: members.collect(), links, folder })
    }

    fn arguments(&self, settings: &Path) -> Vec<String> {
        let mut arguments: Vec<String> = [
            // Keeps a server small and quick to start, because several run beside several tests.
            "-Xmx128m",
            "-XX:+UseSerialGC",
            "-XX:-UsePerfData",
            // A server does not live long enough to repay the optimising compiler, which would slow
            // down other tests.
            "-XX:TieredStopAtLevel=1",
            "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
            "-Dorg.slf4j.simpleLogger.showDateTime=true",
            "-Dorg.slf4j.simpleLogger.dateTimeFormat=HH:mm:ss.SSS",
        ]
        .map(str::to_owned)
        .into();
        arguments.extend(self.properties.iter().cloned());
        arguments.extend([MAIN.to_owned(), settings.display().to_string()]);
        arguments
    }

    fn settings_of(&self, address: Address, data: &Path, all: &[Address]) -> String {
        let mut lines = vec![
            format!("tickTime={}", self.tick.as_millis()),
            format!("dataDir={}", data.display()),
            format!("clientPortAddress={}", address.ip()),
            format!("clientPort={CLIENTS}"),
            "initLimit=50".to_owned(),
            "syncLimit=10".to_owned(),
            // The defaults are 60 connections per address and 20 ticks. Tests run more nodes on one
            // machine, and use longer ttls.
            "maxClientCnxns=0".to_owned(),
            "maxSessionTimeout=86400000".to_owned(),
            "admin.enableServer=false".to_owned(),
            "4lw.commands.whitelist=*".to_owned(),
        ];
        if self.is_secure {
            lines.extend([
                format!("secureClientPortAddress={}", address.ip()),
                format!("secureClientPort={SECURE}"),
            ]);
        }
        if all.len() > 1 {
            let server = |(index, address): (usize, &Address)| {
                format!("server.{}={}:{PEERS}:{ELECTION}", index + 1, address.ip())
            };
            lines.extend(all.iter().enumerate().map(server));
        }
        lines.extend(self.settings.iter().map(|(key, value)| format!("{key}={value}")));
        lines.join("\n") + "\n"
    }
}

/// Writes the `myid` and the configuration file of a member.
fn write(data: &Path, settings: &Path, index: usize, text: &str) {
    let written = fs::create_dir_all(data)
        .and_then(|()| fs::write(data.join("myid"), format!("{}\n", index + 1)))
        .and_then(|()| fs::write(settings, text));
    if let Err(error) = written {
        panic!("write the settings of a member to {}: {error}", settings.display());
    }
}
