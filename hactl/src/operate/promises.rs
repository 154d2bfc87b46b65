//! Checks whether a store's configuration meets the promises that depend on it.
//!
//! `docs/promises.md` lists the same rules under "What the toolkit checks".

use std::sync::Arc;

use ha::StoreUrl;
use ha::config::Scheme;
use ha::runtime::Runtime;
use ha::spi::Capabilities;
use serde::Serialize;

const STOP_FIRST: &str = "two can hold a lock if a server is promoted while the old primary still accepts \
                          writes; stop that one first, or remove failover=async from the URL";
const CONFIRM: &str = "one holder; a promoted server grants nothing until the old primary is read-only and \
                       named in the URL, or is stopped and you run `hactl confirm-primary`";

/// One promise, as `doctor` prints it.
#[derive(Debug, Serialize)]
#[expect(clippy::struct_field_names, reason = "the fields are the keys of the JSON")]
pub(super) struct Promise {
    pub(super) promise: &'static str,
    /// `None` if `hactl` cannot determine it.
    pub(super) met: Option<bool>,
    pub(super) finding: &'static str,
}

/// Facts that only the backend or its servers can report. `None` means unknown.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Servers {
    /// ZooKeeper only.
    has_unsafe_release: Option<bool>,
    /// PostgreSQL, and MySQL if it is a node of a cluster.
    is_replicated: Option<bool>,
    /// PostgreSQL only: whether a standby can take over without an operator.
    fails_over: bool,
    /// PostgreSQL only.
    allows_spare_standby: Option<bool>,
    /// PostgreSQL only.
    checks_revocation: bool,
    /// PostgreSQL, MySQL and Kubernetes only.
    pub(super) is_verified: Option<bool>,
}

pub(super) async fn ask_servers(url: &StoreUrl, runtime: Arc<dyn Runtime>) -> Servers {
    #[cfg(feature = "zk")]
    if let Ok(config) = ha_backend_zk::ZkConfig::from_url(url) {
        let has_unsafe_release = ha_backend_zk::ZkBackend::new(config).can_lose_data().await;
        return Servers { has_unsafe_release, ..Servers::default() };
    }
    #[cfg(feature = "postgres")]
    if let Ok(config) = ha_backend_postgres::PostgresConfig::from_url(url) {
        let backend = ha_backend_postgres::PostgresBackend::new(config);
        match backend.examine(Arc::clone(&runtime)).await {
            Ok(found) => {
                use ha_backend_postgres::Standing::{Majority, Synchronous};
                return Servers {
                    has_unsafe_release: None,
                    fails_over: matches!(found.standing, Some(Majority | Synchronous)),
                    is_replicated: Some(found.is_replicated),
                    allows_spare_standby: Some(found.allows_spare_standby),
                    checks_revocation: found.checks_revocation,
                    is_verified: Some(found.is_verified),
                };
            }
            Err(error) => tracing::warn!(%error, "the server does not say how it is set up"),
        }
    }
    #[cfg(feature = "mysql")]
    if let Ok(config) = ha_backend_mysql::MysqlConfig::from_url(url) {
        match ha_backend_mysql::MysqlBackend::new(config).examine(Arc::clone(&runtime)).await {
            Ok(found) => {
                let is_replicated = Some(found.is_cluster);
                return Servers { is_replicated, is_verified: Some(found.is_verified), ..Servers::default() };
            }
            Err(error) => tracing::warn!(%error, "the server does not say how it is set up"),
        }
    }
    // A build without those backends uses neither.
    _ = (url, runtime);
    Servers::default()
}

/// Whether the settings give each grant one holder. The finding names what else that depends on.
pub(super) fn one_holder(url: &StoreUrl, capabilities: &Capabilities, servers: Servers) -> Promise {
    let (met, finding) = match url.scheme() {
        Scheme::Memory | Scheme::Local => (Some(true), "one holder among the processes of this machine"),
        Scheme::Etcd | Scheme::Etcds => (Some(true), "one holder, also while a member of etcd fails"),
        Scheme::Zk | Scheme::Zks => match servers.has_unsafe_release {
            Some(false) => (Some(true), "one holder, also while a server of ZooKeeper fails"),
            Some(true) => {
                (Some(false), "two can hold a lock after ZooKeeper changes its leader; run 3.9.4 or later")
            }
            None => {
                (None, "one holder needs ZooKeeper 3.9.4 or later, and not all servers tell their release")
            }
        },
        Scheme::Postgres => one_holder_on_postgres(url, servers),
        Scheme::Mysql => one_holder_on_mysql(url, servers),
        _ if choice(url, "first_use").as_deref() == Some("grant") => (
            Some(false),
            "two can hold a lock after the server comes back empty; remove first_use=grant from the URL",
        ),
        Scheme::Custom => (Some(capabilities.exclusive_in_failover), "as its backend declares"),
        _ if !capabilities.exclusive_in_failover => (
            Some(false),
            "two can hold a lock while a replaced primary still answers; remove acks from the URL",
        ),
        Scheme::Kubernetes => {
            (Some(true), "one holder, also while an API server fails or the state is deleted")
        }
        Scheme::RedisUnix => (Some(true), "one holder, also if the server comes back empty"),
        Scheme::Redis | Scheme::Rediss if choice(url, "failover").as_deref() == Some("none") => (
            Some(true),
            "one holder, also if the server comes back empty, provided that no other server ever takes over \
             its name",
        ),
        Scheme::Redis | Scheme::Rediss => (
            Some(true),
            "one holder, also if the server comes back empty or is replaced, provided that the name never \
             leads different nodes to different primaries",
        ),
        _ => (
            Some(true),
            "one holder, also if the primary comes back empty or is replaced, except briefly if it is replaced \
             while it looks healthy to a node that is partly cut off",
        ),
    };
    Promise { promise: "one-holder", met, finding }
}

fn one_holder_on_postgres(url: &StoreUrl, servers: Servers) -> (Option<bool>, &'static str) {
    match (choice(url, "failover").as_deref(), servers.is_replicated) {
        (Some("sync"), _) if servers.allows_spare_standby == Some(false) => {
            (Some(true), "one holder, if only a synchronous standby is ever promoted")
        }
        (Some("sync"), _) => (
            None,
            "synchronous_standby_names may let an old primary continue with a spare standby; one holder only \
             if a failover first stops the old primary, or detaches its other standbys",
        ),
        // A standby that is down, or was promoted, does not show either.
        (Some("none"), Some(false)) => {
            (Some(true), "one holder, if no standby is ever promoted; none is connected now")
        }
        (Some("none"), _) => (
            None,
            "the URL says failover=none, and the server may have a standby; one holder only if none is promoted",
        ),
        (Some("async"), _) => (Some(false), STOP_FIRST),
        _ if servers.fails_over => (Some(true), "one holder, also when a standby is promoted"),
        _ => (Some(true), CONFIRM),
    }
}

fn one_holder_on_mysql(url: &StoreUrl, servers: Servers) -> (Option<bool>, &'static str) {
    match (choice(url, "failover").as_deref(), servers.is_replicated) {
        (_, Some(true)) => (Some(true), "one holder, also while the node of the cluster that writes changes"),
        (Some("none"), _) => (Some(true), "one holder, if no replica is ever promoted"),
        (Some("async"), _) => (Some(false), STOP_FIRST),
        _ => (Some(true), CONFIRM),
    }
}

/// The value of an option that the backends read in any letter case.
pub(super) fn choice(url: &StoreUrl, option: &str) -> Option<String> {
    url.option(option).map(str::to_ascii_lowercase)
}

/// Whether a connection verifies the server's identity.
pub(super) fn verified_server(url: &StoreUrl, servers: Servers) -> Promise {
    let names_its_servers = url.option("ca").or(url.option("domain")).is_some();
    let (met, finding) = match url.scheme() {
        Scheme::Memory | Scheme::Local | Scheme::RedisUnix => {
            (Some(true), "the store is reached without a network")
        }
        Scheme::Postgres => match servers.is_verified {
            Some(true) if servers.checks_revocation => {
                (Some(true), "sslmode=verify-full proves the server, and its certificate is not revoked")
            }
            Some(true) => (
                Some(true),
                "sslmode=verify-full, or a socket of this machine, proves the server; no revocation list is used",
            ),
            met => (met, "only sslmode=verify-full proves the server; add it to the URL, with sslrootcert"),
        },
        Scheme::Mysql => match servers.is_verified {
            Some(true) => (
                Some(true),
                "ssl_mode=verify_identity, ssl_fingerprint or a socket of this machine proves the server",
            ),
            met => (met, "only ssl_mode=verify_identity with ssl_ca, or ssl_fingerprint, proves the server"),
        },
        Scheme::Kubernetes => match servers.is_verified {
            Some(true) => (Some(true), "TLS verifies the certificate of the API server"),
            met => {
                (met, "only https without insecure-skip-tls-verify proves the server; check the kubeconfig")
            }
        },
        Scheme::RedissSentinel | Scheme::RedissCluster if !names_its_servers => (
            Some(true),
            "TLS verifies the certificate of each server, whose name has to be in the domain of the URL's hosts",
        ),
        _ if url.is_tls() => (Some(true), "TLS verifies the certificate and the name of the server"),
        _ => {
            (Some(false), "the server is not verified, and nothing is encrypted; use etcds:, zks: or rediss:")
        }
    };
    Promise { promise: "verified-server", met, finding }
}

#[cfg(test)]
mod tests {
    use ha::spi::Scope;

    use super::*;

    #[test]
    fn one_holder_depends_on_the_url_and_on_what_the_servers_say() {
        let (yes, no) = (Some(true), Some(false));
        for (url, said, met) in [
            ("etcd://h", None, yes),
            ("zk://h", no, yes),
            ("zk://h", yes, no),
            ("zks://h?ca=/ca", None, None),
            ("mysql://h", no, yes),
            ("mysql://h?failover=async", no, no),
            ("mysql://h?failover=async", yes, yes),
            ("mariadb://h?failover=None", no, yes),
            ("postgres://h", no, yes),
            ("postgres://h?failover=async", yes, no),
            ("postgres://h?failover=SYNC", no, yes),
            ("postgres://h?failover=sync", yes, None),
            ("postgres://h?failover=sync", None, None),
            ("redis://h", None, yes),
            ("redis://h?first_use=Grant", None, no),
            ("postgres://h?failover=none", no, yes),
            ("postgres://h?failover=none", yes, None),
        ] {
            let servers = Servers {
                has_unsafe_release: said,
                is_replicated: said,
                allows_spare_standby: said,
                ..Servers::default()
            };
            let found = one_holder(&url.parse().unwrap(), &Capabilities::new("any", Scope::Hosts), servers);
            assert_eq!(found.met, met, "{url} {said:?}");
        }
    }

    #[test]
    fn a_verified_postgresql_says_whether_revocation_is_checked() {
        for (checks_revocation, words) in [(true, "is not revoked"), (false, "no revocation list")] {
            let servers = Servers { is_verified: Some(true), checks_revocation, ..Servers::default() };
            assert!(verified_server(&"postgres://h".parse().unwrap(), servers).finding.contains(words));
        }
    }

    #[test]
    fn a_server_is_verified_only_by_tls_or_a_socket() {
        for (url, met) in [
            ("etcd://h", false),
            ("etcds://h", true),
            ("zks://h?ca=/ca", true),
            ("rediss://h", true),
            ("redis+unix:///socket", true),
            ("redis+cluster://h", false),
            ("rediss+cluster://h", true),
            ("rediss+cluster://h?domain=d", true),
            ("rediss+sentinel://h/main", true),
            ("rediss+sentinel://h/main?ca=/ca", true),
        ] {
            assert_eq!(verified_server(&url.parse().unwrap(), Servers::default()).met, Some(met), "{url}");
        }
    }
}
