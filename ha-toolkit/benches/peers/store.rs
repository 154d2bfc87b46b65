//! The stores, the libraries that lock on each, and their servers.

use std::net::SocketAddr;
use std::path::Path;

use ha_conformance::Missing;
use ha_conformance::figures::{Failure, failed};
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::kubernetes::Kubernetes;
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
    Kubernetes,
}

impl Store {
    pub(crate) const ALL: [Self; 5] =
        [Self::Etcd, Self::ZooKeeper, Self::Redis, Self::Kubernetes, Self::Postgres];

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Etcd => "etcd",
            Self::ZooKeeper => "zk",
            Self::Redis => "redis",
            Self::Postgres => "postgres",
            Self::Kubernetes => "kubernetes",
        }
    }

    /// Ours comes first, and then the fastest peer.
    pub(crate) fn lock_libraries(self) -> &'static [Library] {
        match self {
            Self::Etcd => &[Library::Ours, Library::Go, Library::Tooz],
            Self::ZooKeeper => &[Library::Ours, Library::Curator, Library::Tooz],
            Self::Redis => &[Library::Ours, Library::Rslock, Library::RedisPy, Library::Tooz],
            Self::Postgres => &[],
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
}

/// One server, which runs until this is dropped. Only PostgreSQL has its data on a disk.
pub(crate) enum Server {
    Etcd(Etcd),
    ZooKeeper(ZooKeeper),
    Redis(Redis),
    Postgres(Postgres),
    Kubernetes(Box<Kubernetes>),
}

impl Server {
    pub(crate) fn start(store: Store) -> Result<Self, Failure> {
        let started: Result<Self, Missing> = match store {
            Store::Etcd => Etcd::builder().program("etcd-3.5").start().map(Self::Etcd),
            Store::ZooKeeper => ZooKeeper::builder().start().map(Self::ZooKeeper),
            Store::Redis => Redis::builder().without_persistence().start().map(Self::Redis),
            Store::Postgres => Postgres::start_on_disk(Postgres::OLDEST).map(Self::Postgres),
            Store::Kubernetes => Kubernetes::start().map(Box::new).map(Self::Kubernetes),
        };
        started.map_err(|missing| missing.to_string().into())
    }

    pub(crate) fn endpoint(&self) -> Endpoint<'_> {
        let (store, address) = match self {
            Self::Etcd(etcd) => (Store::Etcd, etcd.member(0).client_address()),
            Self::ZooKeeper(zookeeper) => (Store::ZooKeeper, zookeeper.member(0).client_address()),
            Self::Redis(redis) => (Store::Redis, redis.server(0).address()),
            Self::Postgres(postgres) => (Store::Postgres, postgres.address()),
            Self::Kubernetes(cluster) => (Store::Kubernetes, cluster.address()),
        };
        let kubeconfig =
            if let Self::Kubernetes(cluster) = self { cluster.administrator() } else { Path::new("") };
        Endpoint { store, address, kubeconfig }
    }

    pub(crate) fn process_id(&self) -> Result<u32, Failure> {
        let id = match self {
            Self::Etcd(etcd) => etcd.member(0).process_id(),
            Self::ZooKeeper(zookeeper) => zookeeper.member(0).process_id(),
            Self::Redis(redis) => redis.server(0).process_id(),
            Self::Kubernetes(cluster) => cluster.server().process_id(),
            // It has a process for each connection.
            Self::Postgres(_) => None,
        };
        id.ok_or_else(|| failed("find the process of the server"))
    }
}
