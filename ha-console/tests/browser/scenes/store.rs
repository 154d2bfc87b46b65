//! The store of a scene.

use std::any::Any;
use std::sync::Arc;

use anyhow::{anyhow, bail};
use ha::memory::{Faults, MemoryBackend};
use ha::spi::Backend;
use ha_conformance::Missing;
use ha_conformance::servers::Folder;
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::mysql::{Flavor, Mysql};
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::zookeeper::ZooKeeper;

pub(crate) enum Store {
    Memory(MemoryBackend),
    /// The server or directory exists until this is dropped.
    Shared {
        url: String,
        _server: Box<dyn Any + Send + Sync>,
    },
}

impl Store {
    /// Blocks until the server of `backend` answers.
    pub(crate) fn start(backend: &str) -> anyhow::Result<Self> {
        let missing = |missing: Missing| anyhow!("{missing}");
        let (url, server): (_, Box<dyn Any + Send + Sync>) = match backend {
            "memory" => return Ok(Self::Memory(MemoryBackend::new())),
            "local" => {
                let folder = Folder::new("console");
                (format!("local://{}/ha.db", folder.path().display()), Box::new(folder))
            }
            "etcd" => {
                let etcd = Etcd::builder().start().map_err(missing)?;
                (format!("etcd://{}", etcd.member(0).client_address()), Box::new(etcd))
            }
            "mysql" => {
                let mysql = Mysql::start(Flavor::under_test(), &[]).map_err(missing)?;
                (mysql.url(), Box::new(mysql))
            }
            "postgres" => {
                // Each of two hundred nodes has up to three connections.
                let postgres = Postgres::start(15, &["max_connections=700"]).map_err(missing)?;
                (postgres.url(), Box::new(postgres))
            }
            "redis" => {
                let redis = Redis::builder().start().map_err(missing)?;
                (format!("redis://{}?first_use=grant", redis.server(0).address()), Box::new(redis))
            }
            "zk" => {
                let zookeeper = ZooKeeper::builder().start().map_err(missing)?;
                (format!("zk://{}", zookeeper.member(0).client_address()), Box::new(zookeeper))
            }
            _ => bail!(
                "unknown store {backend:?}; there are memory, local, etcd, mysql, postgres, redis and zk"
            ),
        };
        Ok(Self::Shared { url, _server: server })
    }

    pub(crate) fn backend(&self) -> anyhow::Result<Arc<dyn Backend>> {
        match self {
            Self::Memory(memory) => Ok(Arc::new(memory.clone())),
            Self::Shared { url, .. } => Ok(ha::config::open(&ha::StoreUrl::parse(url)?)?),
        }
    }

    pub(crate) fn faults(&self) -> anyhow::Result<Faults> {
        let Self::Memory(memory) = self else { bail!("only the store in memory has faults") };
        Ok(memory.faults())
    }
}
