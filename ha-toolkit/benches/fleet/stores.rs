//! A store of its own for each measurement.

use std::net::SocketAddr;
use std::time::Duration;

use ha_conformance::Missing;
use ha_conformance::figures::{Failure, failed};
use ha_conformance::servers::Folder;
use ha_conformance::servers::etcd::Etcd;
use ha_conformance::servers::mysql::{Flavor, Mysql};
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::redis::Redis;
use ha_conformance::servers::zookeeper::ZooKeeper;

/// It runs until this is dropped.
pub(crate) enum Store {
    Local(Folder),
    Etcd(Etcd),
    ZooKeeper(ZooKeeper),
    Redis(Redis),
    Postgres(Postgres),
    Mysql(Mysql),
}

impl Store {
    /// Redis keeps what it has over a restart only if it `persists`.
    pub(crate) fn start(backend: &str, persists: bool) -> Result<Self, Failure> {
        Self::try_start(backend, persists).map_err(|missing| missing.to_string().into())
    }

    fn try_start(backend: &str, persists: bool) -> Result<Self, Missing> {
        Ok(match backend {
            "etcd" | "etcd-3.5" => Self::Etcd(Etcd::builder().program(backend).start()?),
            "zk" => Self::ZooKeeper(ZooKeeper::builder().start()?),
            "redis" if persists => Self::Redis(Redis::builder().start()?),
            "redis" => Self::Redis(Redis::builder().without_persistence().start()?),
            "postgres" => Self::Postgres(Postgres::start(15, &["max_connections = 1000"])?),
            "mysql" => Self::Mysql(Mysql::start(Flavor::under_test(), &[])?),
            _ => Self::Local(Folder::new("fleet")),
        })
    }

    pub(crate) fn address(&self) -> Option<SocketAddr> {
        match self {
            Self::Local(_) => None,
            Self::Etcd(etcd) => Some(etcd.member(0).client_address()),
            Self::ZooKeeper(zookeeper) => Some(zookeeper.member(0).client_address()),
            Self::Redis(redis) => Some(redis.server(0).address()),
            Self::Postgres(postgres) => Some(postgres.address()),
            Self::Mysql(mysql) => Some(mysql.address()),
        }
    }

    pub(crate) fn url(&self) -> String {
        let address = self.address().map(|address| address.to_string()).unwrap_or_default();
        match self {
            Self::Local(folder) => format!("local://{}/ha.db", folder.path().display()),
            Self::Etcd(_) => format!("etcd://{address}"),
            Self::ZooKeeper(_) => format!("zk://{address}"),
            Self::Redis(_) => format!("redis://{address}?first_use=grant&durability=none"),
            Self::Postgres(postgres) => postgres.url(),
            Self::Mysql(mysql) => mysql.url(),
        }
    }

    pub(crate) fn process_id(&self) -> Option<u32> {
        match self {
            Self::Local(_) | Self::Postgres(_) => None,
            Self::Etcd(etcd) => etcd.member(0).process_id(),
            Self::ZooKeeper(zookeeper) => zookeeper.member(0).process_id(),
            Self::Redis(redis) => redis.server(0).process_id(),
            Self::Mysql(mysql) => mysql.process_id(),
        }
    }

    /// Kills the server, and starts it again after `outage`. It may not be ready at once.
    pub(crate) async fn restart(&self, outage: Duration) {
        let host = match self {
            Self::Local(_) => return,
            Self::Postgres(postgres) => {
                postgres.crash();
                tokio::time::sleep(outage).await;
                return postgres.launch();
            }
            Self::Etcd(etcd) => &**etcd.member(0),
            Self::ZooKeeper(zookeeper) => &**zookeeper.member(0),
            Self::Redis(redis) => &**redis.server(0),
            Self::Mysql(mysql) => &**mysql,
        };
        host.kill();
        tokio::time::sleep(outage).await;
        host.launch();
    }

    /// The bytes in use, on etcd. They only grow, because it does not compact.
    pub(crate) fn history_bytes(&self) -> Option<f64> {
        let Self::Etcd(etcd) = self else { return None };
        Some(sum(&etcd.member(0).metrics()?, &["etcd_mvcc_db_total_size_in_use_in_bytes"], " "))
    }

    /// How many requests the server has received since its start, by its own count.
    pub(crate) fn requests(&self) -> Result<f64, Failure> {
        let count = match self {
            Self::Local(_) | Self::Postgres(_) | Self::Mysql(_) => None,
            Self::Etcd(etcd) => {
                etcd.member(0).metrics().map(|text| sum(&text, &["grpc_server_msg_received_total{"], "} "))
            }
            Self::ZooKeeper(zookeeper) => {
                zookeeper.member(0).ask("srvr").map(|it| sum(&it, &["Received"], ": "))
            }
            Self::Redis(redis) => redis.server(0).ask(&["INFO", "commandstats"]).map(|lines| {
                sum(&lines.join("\n"), &["cmdstat_evalsha", "cmdstat_script", "cmdstat_xread"], ":calls=")
            }),
        };
        count.ok_or_else(|| failed("ask the server for its number of requests"))
    }
}

/// The sum of the numbers behind `separator`, in the lines that begin with one of `names`.
fn sum(text: &str, names: &[&str], separator: &str) -> f64 {
    let lines = text.lines().filter(|line| names.iter().any(|name| line.starts_with(name)));
    let numbers =
        lines.filter_map(|line| line.split_once(separator)?.1.split(',').next()?.parse::<f64>().ok());
    numbers.sum()
}
