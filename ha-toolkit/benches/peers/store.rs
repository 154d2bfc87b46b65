//! The stores, the libraries that lock on each, and their servers.

use std::net::SocketAddr;
use std::path::Path;

use ha_conformance::Missing;
use ha_conformance::figures::{Core, Failure, failed};
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::kubernetes::Kubernetes;
use ha_conformance::servers::mysql::{Flavor, Mysql};
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::zookeeper::ZooKeeper;

use crate::library::Library;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Store {
    Etcd,
    ZooKeeper,
    Redis,
    Postgres,
    MySql,
    Kubernetes,
}

impl Store {
    pub(crate) const ALL: [Self; 6] =
        [Self::Etcd, Self::ZooKeeper, Self::Redis, Self::Postgres, Self::MySql, Self::Kubernetes];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Etcd => "etcd",
            Self::ZooKeeper => "zk",
            Self::Redis => "redis",
            Self::Postgres => "postgres",
            Self::MySql => "mysql",
            Self::Kubernetes => "kubernetes",
        }
    }

    /// Ours comes first, and then the fastest peer.
    pub(crate) fn lock_libraries(self) -> &'static [Library] {
        match self {
            Self::Etcd => &[Library::Ours, Library::Go, Library::Tooz],
            Self::ZooKeeper => &[Library::Ours, Library::Curator, Library::Tooz],
            Self::Redis => &[Library::Ours, Library::Rslock, Library::RedisPy, Library::Tooz],
            Self::Postgres | Self::MySql => &[Library::Ours],
            Self::Kubernetes => &[Library::Ours, Library::KubeLeaderElection],
        }
    }
}

/// Where clients find a server.
#[derive(Clone, Copy)]
pub(crate) struct Endpoint<'a> {
    pub(crate) store: Store,
    pub(crate) address: SocketAddr,
    /// It is empty for the other stores.
    pub(crate) kubeconfig: &'a Path,
    /// Where its clients run.
    pub(crate) clients: Core,
}

impl Endpoint<'_> {
    /// The toolkit's URL. Without `first_use`, the first grants of a new namespace would wait for one ttl.
    pub(crate) fn url(self) -> String {
        let Self { store, address, kubeconfig, .. } = self;
        match store {
            Store::Etcd => format!("etcd://{address}"),
            Store::ZooKeeper => format!("zk://{address}"),
            Store::Redis => format!("redis://{address}?first_use=grant&durability=none"),
            Store::Postgres => format!("postgres://app@{address}/app"),
            Store::MySql => format!("mysql://app@{address}/app"),
            Store::Kubernetes => format!("kubernetes://?first_use=grant&kubeconfig={}", kubeconfig.display()),
        }
    }
}

/// One server, which runs until this is dropped.
pub(crate) struct Server {
    program: Program,
    clients: Core,
}

/// Only the SQL databases have their data on a disk.
enum Program {
    Etcd(Etcd),
    ZooKeeper(ZooKeeper),
    Redis(Redis),
    Postgres(Postgres),
    MySql(Mysql),
    Kubernetes(Box<Kubernetes>),
}

impl Server {
    /// Starts a server on its own core. Its clients get another one.
    pub(crate) fn start(store: Store) -> Result<Self, Failure> {
        Ok(Self { program: Core::Server.start(|| Program::start(store))?, clients: Core::Client })
    }

    pub(crate) fn start_unpinned(store: Store) -> Result<Self, Failure> {
        Ok(Self { program: Program::start(store)?, clients: Core::Any })
    }

    pub(crate) fn endpoint(&self) -> Endpoint<'_> {
        let (store, address) = match &self.program {
            Program::Etcd(etcd) => (Store::Etcd, etcd.member(0).client_address()),
            Program::ZooKeeper(zookeeper) => (Store::ZooKeeper, zookeeper.member(0).client_address()),
            Program::Redis(redis) => (Store::Redis, redis.server(0).address()),
            Program::Postgres(postgres) => (Store::Postgres, postgres.address()),
            Program::MySql(mysql) => (Store::MySql, mysql.address()),
            Program::Kubernetes(cluster) => (Store::Kubernetes, cluster.address()),
        };
        let kubeconfig = if let Program::Kubernetes(cluster) = &self.program {
            cluster.administrator()
        } else {
            Path::new("")
        };
        Endpoint { store, address, kubeconfig, clients: self.clients }
    }

    pub(crate) fn process_id(&self) -> Result<u32, Failure> {
        let id = match &self.program {
            Program::Etcd(etcd) => etcd.member(0).process_id(),
            Program::ZooKeeper(zookeeper) => zookeeper.member(0).process_id(),
            Program::Redis(redis) => redis.server(0).process_id(),
            Program::Postgres(_) | Program::MySql(_) | Program::Kubernetes(_) => None,
        };
        id.ok_or_else(|| failed("find the process of the server"))
    }
}

impl Program {
    fn start(store: Store) -> Result<Self, Failure> {
        let started: Result<Self, Missing> = match store {
            Store::Etcd => Etcd::builder().program("etcd-3.5").start().map(Self::Etcd),
            Store::ZooKeeper => ZooKeeper::builder().start().map(Self::ZooKeeper),
            Store::Redis => Redis::builder().without_persistence().start().map(Self::Redis),
            Store::Postgres => Postgres::start_on_disk(Postgres::OLDEST).map(Self::Postgres),
            Store::MySql => Mysql::start_on_disk(Flavor::under_test()).map(Self::MySql),
            Store::Kubernetes => Kubernetes::start().map(Box::new).map(Self::Kubernetes),
        };
        started.map_err(|missing| missing.to_string().into())
    }
}
