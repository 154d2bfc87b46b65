//! Configures and starts an etcd cluster.

use std::path::Path;
use std::time::Duration;

use super::{Etcd, Folder, Member, Missing, Program};
use crate::servers::{Address, Host};

/// The ports of a member. Each member has its own address.
pub(super) const CLIENTS: u16 = 2379;
pub(super) const PEERS: u16 = 2380;
pub(super) const METRICS: u16 = 2381;

/// Makes Go collect garbage less often. With the default of 100, an almost empty server spends much
/// of its processor time on that. A server in real use has a larger heap and collects seldom
/// anyway.
const GARBAGE: &str = "GOGC=800";

/// The settings of a cluster.
#[derive(Clone, Debug)]
#[must_use = "call `start`"]
pub struct EtcdBuilder {
    program: String,
    members: usize,
    heartbeat: Duration,
    election: Duration,
    scheme: &'static str,
    arguments: Vec<String>,
}

impl EtcdBuilder {
    pub(super) fn new() -> Self {
        Self {
            program: "etcd".into(),
            members: 1,
            // An election timeout above 2/3 s raises the shortest ttl from one second to two. A
            // much shorter one causes repeated elections on a busy machine.
            heartbeat: Duration::from_millis(50),
            election: Duration::from_millis(500),
            scheme: "http",
            arguments: Vec::new(),
        }
    }

    /// Sets the program, such as `etcd-3.5`. The default is `etcd`, which is Debian 12's release
    /// 3.4.
    pub fn program(mut self, program: impl Into<String>) -> Self {
        self.program = program.into();
        self
    }

    /// Sets the number of members.
    pub fn members(mut self, members: usize) -> Self {
        self.members = members;
        self
    }

    /// Sets the heartbeat interval and the election timeout. The shortest ttl is 1.5 times
    /// `election`, in whole seconds.
    pub fn timing(mut self, heartbeat: Duration, election: Duration) -> Self {
        (self.heartbeat, self.election) = (heartbeat, election);
        self
    }

    /// Serves clients over TLS. Pass the certificates as [arguments](Self::argument).
    pub fn tls(mut self) -> Self {
        self.scheme = "https";
        self
    }

    /// Adds an argument for every member, such as `--quota-backend-bytes=16777216`.
    pub fn argument(mut self, argument: impl Into<String>) -> Self {
        self.arguments.push(argument.into());
        self
    }

    /// Starts the members and waits until all of them are ready.
    ///
    /// # Errors
    /// [`Missing`], if etcd is not on this machine.
    ///
    /// # Panics
    /// If a member does not start, or is not ready within 60 s. The message ends with its log.
    pub fn start(self) -> Result<Etcd, Missing> {
        let etcd = self.prepare()?;
        for member in etcd.members() {
            member.launch();
        }
        etcd.wait_until_ready();
        Ok(etcd)
    }

    /// Creates the cluster without starting it, so that a test can fill the data directories first.
    ///
    /// # Errors
    /// [`Missing`], if etcd is not on this machine.
    pub fn prepare(self) -> Result<Etcd, Missing> {
        let program = Program::find(&self.program)?;
        let folder = Folder::new("etcd");
        let addresses: Vec<Address> =
            (0..self.members).map(|_| Address::free(&[CLIENTS, PEERS, METRICS])).collect();
        let cluster = Cluster::of(&addresses);
        let members = addresses.iter().enumerate().map(|(index, address)| {
            let name = format!("member-{index}");
            let arguments = self.arguments_of(&name, *address, &Host::data_of(&folder, &name), &cluster);
            let command = [GARBAGE.to_owned(), program.to_string()].into_iter().chain(arguments);
            Member {
                host: Host::new(&folder, name, &Program::env(), command.collect()),
                url: format!("{}://{}", self.scheme, address.port(CLIENTS)),
                cluster: cluster.members.clone(),
                address: *address,
            }
        });
        Ok(Etcd { members: members.collect(), folder })
    }

    fn arguments_of(&self, name: &str, address: Address, data: &Path, cluster: &Cluster) -> Vec<String> {
        let clients = format!("{}://{}", self.scheme, address.port(CLIENTS));
        let peers = format!("http://{}", address.port(PEERS));
        let mut arguments = vec![
            format!("--name={name}"),
            format!("--data-dir={}", data.display()),
            format!("--listen-client-urls={clients}"),
            format!("--advertise-client-urls={clients}"),
            format!("--listen-peer-urls={peers}"),
            format!("--initial-advertise-peer-urls={peers}"),
            format!("--listen-metrics-urls=http://{}", address.port(METRICS)),
            format!("--initial-cluster={}", cluster.members),
            format!("--initial-cluster-token={}", cluster.token),
            format!("--heartbeat-interval={}", self.heartbeat.as_millis()),
            format!("--election-timeout={}", self.election.as_millis()),
            "--logger=zap".to_owned(),
            "--log-level=warn".to_owned(),
        ];
        arguments.extend(self.arguments.iter().cloned());
        arguments
    }
}

/// The settings that all members share.
struct Cluster {
    members: String,
    /// Distinguishes clusters whose members have the same names.
    token: String,
}

impl Cluster {
    fn of(addresses: &[Address]) -> Self {
        let member =
            |(index, address): (usize, &Address)| format!("member-{index}=http://{}", address.port(PEERS));
        let members: Vec<String> = addresses.iter().enumerate().map(member).collect();
        let token = addresses.first().map(Address::to_string).unwrap_or_default();
        Self { members: members.join(","), token }
    }
}
