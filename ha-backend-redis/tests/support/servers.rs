//! The deployments that are tested, and the ways of one node to each.

use std::net::SocketAddr;
use std::sync::Arc;

use ha_backend_redis::{RedisBackend, RedisConfig};
use ha_conformance::Missing;
use ha_conformance::servers::redis::{Member, Redis, RedisBuilder, RedisCluster};
use ha_conformance::servers::{Address, Proxy};
use ha_core::StoreUrl;
use ha_core::spi::Backend;

use super::gateway::{Fate, Gateway, Kind, Renames};

/// How the servers are set up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Topology {
    One,
    /// A primary with two replicas and three sentinels.
    Sentinels,
    /// Three primaries with a replica each.
    Cluster,
}

/// The servers of a deployment.
#[derive(Debug)]
pub(crate) enum Servers {
    Watched(Redis),
    Cluster(RedisCluster),
}

impl Servers {
    pub(crate) fn start(topology: Topology, builder: RedisBuilder) -> Result<Self, Missing> {
        Ok(match topology {
            Topology::One => Self::Watched(builder.start()?),
            Topology::Sentinels => Self::Watched(builder.replicas(2).sentinels(3).start()?),
            Topology::Cluster => Self::Cluster(builder.replicas(1).start_cluster(3)?),
        })
    }

    /// The server that serves a namespace.
    pub(crate) fn primary_of(&self, namespace: &str) -> &Member {
        match self {
            Self::Watched(redis) => redis.server(redis.primary()),
            Self::Cluster(cluster) => cluster.server(cluster.primary_of(&format!("{{{namespace}}}"))),
        }
    }

    /// What a user writes who has just set them up.
    pub(crate) fn url(&self) -> String {
        let (kind, members) = self.told_by();
        url(kind, members.iter().map(Member::address))
    }

    /// Those that a node finds a way to: where sentinels say who serves, the first one is enough
    /// until a test injects a fault.
    fn reached(&self) -> &[Member] {
        match self {
            Self::Watched(redis) => &redis.servers()[..1],
            Self::Cluster(cluster) => cluster.servers(),
        }
    }

    /// The kind of their URL, and whom it names.
    fn told_by(&self) -> (&'static str, &[Member]) {
        match self {
            Self::Watched(redis) if redis.sentinels().is_empty() => ("redis", redis.servers()),
            Self::Watched(redis) => ("redis+sentinel", redis.sentinels()),
            Self::Cluster(cluster) => ("redis+cluster", &cluster.servers()[..3]),
        }
    }
}

/// The ways of one node: to servers, and to the sentinels or nodes that name the primary.
#[derive(Debug)]
pub(crate) struct Ways {
    /// What the node connects to, in front of the gateways.
    pub(crate) servers: Vec<Proxy>,
    /// Likewise, to the sentinels.
    pub(crate) sentinels: Vec<Proxy>,
    kind: &'static str,
    _gateways: Vec<Gateway>,
}

impl Ways {
    /// Ways on which `decide` decides about commands. They lead also to a server that is cut off.
    pub(crate) fn to(
        servers: &Servers,
        decide: impl Fn(Kind) -> Fate + Clone + Send + Sync + 'static,
    ) -> Self {
        let (kind, tellers) = servers.told_by();
        let reached = servers.reached();
        let places: Vec<SocketAddr> = reached.iter().map(place_of).collect();
        // Who tells of a server tells of the way to it.
        let rename = |(server, place): (&Member, &SocketAddr)| {
            (server.address().ip().to_string(), place.ip().to_string())
        };
        let renames: Renames = reached.iter().zip(&places).map(rename).collect();
        let gateway = |server: &Member| Gateway::start(server.back_address(), &renames, decide.clone());
        let mut gateways: Vec<Gateway> = reached.iter().map(gateway).collect();
        let lead = |(gateway, place): (&Gateway, &SocketAddr)| Proxy::start_at(*place, gateway.address());
        let to_servers = gateways.iter().zip(&places).map(lead).collect();
        let sentinels = if kind == "redis+sentinel" { tellers } else { &[] };
        let asked: Vec<Gateway> =
            sentinels.iter().map(|one| Gateway::start(one.address(), &renames, |_| Fate::Pass)).collect();
        let to_sentinels = asked.iter().map(|gateway| Proxy::start(gateway.address())).collect();
        gateways.extend(asked);
        Self { servers: to_servers, sentinels: to_sentinels, kind, _gateways: gateways }
    }

    /// What leads through them.
    pub(crate) fn url(&self) -> String {
        let named = if self.sentinels.is_empty() { &self.servers } else { &self.sentinels };
        url(self.kind, named.iter().map(Proxy::address))
    }
}

/// A backend, as a process builds it from its URL.
pub(crate) fn connect(url: &str) -> Arc<dyn Backend> {
    Arc::new(RedisBackend::new(RedisConfig::from_url(&StoreUrl::parse(url).unwrap()).unwrap()))
}

/// Each test has an unused namespace of its own.
fn url(kind: &str, hosts: impl Iterator<Item = SocketAddr>) -> String {
    let hosts: Vec<String> = hosts.map(|host| host.to_string()).collect();
    let primary = if kind == "redis+sentinel" { Redis::MASTER } else { "" };
    format!("{kind}://{}/{primary}?first_use=grant", hosts.join(","))
}

/// Where the way to a server begins: at the same port of an address that is as long.
fn place_of(server: &Member) -> SocketAddr {
    let port = server.address().port();
    Address::as_long_as(&server.address().ip(), &[port]).port(port)
}
