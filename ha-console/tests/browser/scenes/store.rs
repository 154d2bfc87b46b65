//! The store of a scene.

use std::any::Any;
use std::process::Command;
use std::sync::Arc;

use anyhow::{Context, anyhow, bail, ensure};
use ha::memory::{Faults, MemoryBackend};
use ha::spi::Backend;
use ha_conformance::Missing;
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::kubernetes::Kubernetes;
use ha_conformance::servers::mysql::{Flavor, Mysql};
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::zookeeper::ZooKeeper;
use ha_conformance::servers::{Folder, Proxy};
use serde::Deserialize;

pub(crate) enum Store {
    Memory(MemoryBackend),
    /// The servers or the directory exist until this is dropped. The first one has the URL.
    Shared {
        url: String,
        servers: Vec<Box<dyn Any + Send + Sync>>,
    },
}

/// What an administrator does to a server.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Intervention {
    /// Kills Redis.
    Kill,
    /// Starts Redis again.
    Restart,
    /// Sends a command to Redis.
    Command(Vec<String>),
    /// Runs a statement on PostgreSQL.
    Sql(String),
    /// Gives PostgreSQL an asynchronous standby.
    AddStandby,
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
            "kubernetes" => {
                let cluster = Kubernetes::start().map_err(missing)?;
                (format!("kubernetes://?kubeconfig={}", cluster.administrator().display()), Box::new(cluster))
            }
            "mysql" => {
                let mysql = Mysql::start(Flavor::under_test(), &[]).map_err(missing)?;
                (mysql.url(), Box::new(mysql))
            }
            "postgres" => {
                // Each of two hundred nodes has up to three connections.
                let postgres =
                    Postgres::start(Postgres::OLDEST, &["max_connections=700"]).map_err(missing)?;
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
                "unknown store {backend:?}; there are memory, local, etcd, kubernetes, mysql, postgres, redis and zk"
            ),
        };
        Ok(Self::Shared { url, servers: vec![server] })
    }

    pub(crate) fn backend(&self) -> anyhow::Result<Arc<dyn Backend>> {
        match self {
            Self::Memory(memory) => Ok(Arc::new(memory.clone())),
            Self::Shared { url, .. } => open(url),
        }
    }

    /// Returns a backend that reaches etcd through a new proxy.
    pub(crate) fn behind_proxy(&self) -> anyhow::Result<(Arc<dyn Backend>, Proxy)> {
        let proxy = Proxy::start(self.server::<Etcd>()?.member(0).client_address());
        Ok((open(&format!("etcd://{}", proxy.address()))?, proxy))
    }

    pub(crate) fn faults(&self) -> anyhow::Result<Faults> {
        let Self::Memory(memory) = self else { bail!("only the store in memory has faults") };
        Ok(memory.faults())
    }

    /// Blocks until the intervention has taken effect.
    pub(crate) fn intervene(&mut self, intervention: Intervention) -> anyhow::Result<()> {
        match intervention {
            Intervention::Kill => self.server::<Redis>()?.server(0).kill(),
            Intervention::Restart => self.server::<Redis>()?.server(0).start(),
            Intervention::Command(words) => {
                let words: Vec<&str> = words.iter().map(String::as_str).collect();
                self.server::<Redis>()?.server(0).tell(&words);
            }
            Intervention::Sql(statement) => self.sql(&statement)?,
            Intervention::AddStandby => {
                let standby = self.server::<Postgres>()?.standby();
                self.sql(
                    "set statement_timeout = '60s'; do $$ begin while not exists (select from \
                     pg_stat_replication) loop perform pg_stat_clear_snapshot(), pg_sleep(0.05); end loop; end $$",
                )?;
                if let Self::Shared { servers, .. } = self {
                    servers.push(Box::new(standby));
                }
            }
        }
        Ok(())
    }

    fn sql(&self, statement: &str) -> anyhow::Result<()> {
        let psql = Postgres::psql(Postgres::OLDEST).map_err(|missing| anyhow!("{missing}"))?;
        let url = format!("postgres://postgres@{}/app", self.server::<Postgres>()?.address());
        let output = Command::new(psql).args([&url, "--command", statement]).output()?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        Ok(())
    }

    fn server<T: Any>(&self) -> anyhow::Result<&T> {
        let Self::Shared { servers, .. } = self else { bail!("the store in memory has no server") };
        servers[0].downcast_ref().context("this step needs another store")
    }
}

fn open(url: &str) -> anyhow::Result<Arc<dyn Backend>> {
    Ok(ha::config::open(&ha::StoreUrl::parse(url)?)?)
}
