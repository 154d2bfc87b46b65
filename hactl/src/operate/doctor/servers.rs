//! The checks of how the servers are set up.

use ha::inspect::Cause;

use super::Passed;
use crate::failure::{self, Failure, Result};
use crate::operate::Operator;

/// What the backend has observed of the set-up, as `connect` and `status` see it.
pub(super) async fn risks(operator: &Operator) -> Vec<Result<Passed>> {
    let report = match operator.settings.read(operator.node.inspect().store_condition()).await {
        Ok(report) => report,
        Err(failure) => return vec![Ok(Passed::Warning(failure.to_string()))],
    };
    let findings = report.problems.into_iter().filter_map(|problem| match problem.cause {
        Cause::ManualFailover => Some(Ok(Passed::Warning(problem.to_string()))),
        Cause::UnsafeStore | Cause::ShortHold | Cause::Exposed => {
            Some(Err(Failure::new(failure::Cause::Denied, problem)))
        }
        _ => None,
    });
    findings.collect()
}

/// The visible settings under which the storage of a server grows until it is full, or refuses commits.
pub(super) async fn storage_warnings(operator: &Operator) -> Vec<String> {
    let Ok((_, url)) = operator.settings.config.clone().into_builder() else { return Vec::new() };
    #[cfg(feature = "etcd")]
    if let Ok(config) = ha_backend_etcd::EtcdConfig::from_url(&url) {
        return ha_backend_etcd::EtcdBackend::new(config).storage_warnings(operator.node.runtime()).await;
    }
    #[cfg(feature = "zk")]
    if let Ok(config) = ha_backend_zk::ZkConfig::from_url(&url) {
        return ha_backend_zk::ZkBackend::new(config).storage_warnings().await;
    }
    #[cfg(feature = "mysql")]
    if let Ok(config) = ha_backend_mysql::MysqlConfig::from_url(&url) {
        let found = ha_backend_mysql::MysqlBackend::new(config).examine(operator.node.runtime()).await;
        return found.map(|found| found.warnings).unwrap_or_default();
    }
    // A build without those backends does not use it.
    _ = url;
    Vec::new()
}

/// Whether the store survives the loss of one server. `None` for a store that does not show its servers.
pub(super) async fn redundancy(operator: &Operator) -> Option<Passed> {
    Some(match single_point_of_failure(operator).await? {
        Ok(None) => Passed::Fine("the store can lose one server".to_owned()),
        Ok(Some(reason)) => Passed::Warning(format!("the loss of one server can stop all work: {reason}")),
        Err(error) => Passed::Warning(error.to_string()),
    })
}

async fn single_point_of_failure(
    operator: &Operator,
) -> Option<std::result::Result<Option<String>, ha::Error>> {
    let (_, url) = operator.settings.config.clone().into_builder().ok()?;
    let runtime = operator.node.runtime();
    #[cfg(feature = "etcd")]
    if let Ok(config) = ha_backend_etcd::EtcdConfig::from_url(&url) {
        return Some(ha_backend_etcd::EtcdBackend::new(config).single_point_of_failure(runtime).await);
    }
    #[cfg(feature = "zk")]
    if let Ok(config) = ha_backend_zk::ZkConfig::from_url(&url) {
        return Some(ha_backend_zk::ZkBackend::new(config).single_point_of_failure(runtime).await);
    }
    #[cfg(feature = "redis")]
    if let Ok(config) = ha_backend_redis::RedisConfig::from_url(&url) {
        let namespace = ha::spi::Name::parse(operator.node.namespace()).ok()?;
        return Some(
            ha_backend_redis::RedisBackend::new(config).single_point_of_failure(&namespace, runtime).await,
        );
    }
    #[cfg(feature = "postgres")]
    if let Ok(config) = ha_backend_postgres::PostgresConfig::from_url(&url) {
        let found = ha_backend_postgres::PostgresBackend::new(config).examine(runtime).await;
        // PostgreSQL never fails over by itself.
        let reason = found.map(|found| match (found.is_replicated, found.needs_each_standby) {
            (false, _) => "the primary has no standby that could take over",
            (true, true) => "commits wait for each synchronous standby, until a failover manager replaces it",
            (true, false) => {
                "a standby helps only if a failover manager promotes it, and the URL leads to it"
            }
        });
        return Some(reason.map(|reason| Some(reason.to_owned())));
    }
    #[cfg(feature = "mysql")]
    if let Ok(config) = ha_backend_mysql::MysqlConfig::from_url(&url) {
        let found = ha_backend_mysql::MysqlBackend::new(config).examine(runtime).await;
        let reason = found.map(|found| match (found.is_galera, found.writable.len()) {
            (true, 3..) => None,
            (true, count) => {
                Some(format!("Galera needs three nodes, and the URL leads to {count} that answer"))
            }
            (false, _) => Some(
                "a replica helps only if a failover manager promotes it, and the URL leads to it".to_owned(),
            ),
        });
        return Some(reason);
    }
    // A build without those backends uses neither.
    _ = (url, runtime);
    None
}
