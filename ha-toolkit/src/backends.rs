//! Which backend serves which scheme.

use std::sync::Arc;

use ha_core::memory::MemoryBackend;
use ha_core::spi::Backend;
use ha_core::{Error, ErrorKind, Scheme, StoreUrl};

/// The store of a `memory:` that names none.
const DEFAULT_MEMORY: &str = "default";

/// Returns the backend for `url`, to pass to [`Coordinator::builder`](crate::Coordinator::builder)
/// or to wrap. This does not connect.
///
/// ```
/// let backend = ha::config::open(&ha::config::StoreUrl::parse("memory:")?)?;
/// assert_eq!(backend.capabilities().backend, "memory");
/// # Ok::<(), ha::Error>(())
/// ```
///
/// # Errors
/// `InvalidInput` for an unknown or malformed option; `Unsupported` if this build lacks the backend.
pub fn open(url: &StoreUrl) -> Result<Arc<dyn Backend>, Error> {
    match url.scheme() {
        Scheme::Memory => {
            url.reject_unknown(&[])?;
            let name = if url.path().is_empty() { DEFAULT_MEMORY } else { url.path() };
            Ok(Arc::new(MemoryBackend::named(name)?))
        }
        #[cfg(feature = "etcd-lite")]
        Scheme::Etcd | Scheme::Etcds => {
            let config = ha_backend_etcd::EtcdConfig::from_url(url)?;
            Ok(Arc::new(ha_backend_etcd::EtcdBackend::new(config)))
        }
        #[cfg(feature = "kubernetes-lite")]
        Scheme::Kubernetes => {
            let config = ha_backend_kubernetes::KubernetesConfig::from_url(url)?;
            Ok(Arc::new(ha_backend_kubernetes::KubernetesBackend::new(config)))
        }
        #[cfg(all(feature = "local", target_os = "linux", not(ha_portable)))]
        Scheme::Local => {
            let config = ha_backend_local::LocalConfig::from_url(url)?;
            Ok(Arc::new(ha_backend_local::LocalBackend::new(config)))
        }
        #[cfg(feature = "mysql-lite")]
        Scheme::Mysql => {
            let config = ha_backend_mysql::MysqlConfig::from_url(url)?;
            Ok(Arc::new(ha_backend_mysql::MysqlBackend::new(config)))
        }
        #[cfg(feature = "postgres-lite")]
        Scheme::Postgres => {
            let config = ha_backend_postgres::PostgresConfig::from_url(url)?;
            Ok(Arc::new(ha_backend_postgres::PostgresBackend::new(config)))
        }
        #[cfg(feature = "redis-lite")]
        Scheme::Redis
        | Scheme::Rediss
        | Scheme::RedisSentinel
        | Scheme::RedissSentinel
        | Scheme::RedisCluster
        | Scheme::RedissCluster
        | Scheme::RedisUnix => {
            let config = ha_backend_redis::RedisConfig::from_url(url)?;
            Ok(Arc::new(ha_backend_redis::RedisBackend::new(config)))
        }
        #[cfg(feature = "zk-lite")]
        Scheme::Zk | Scheme::Zks => {
            let config = ha_backend_zk::ZkConfig::from_url(url)?;
            Ok(Arc::new(ha_backend_zk::ZkBackend::new(config)))
        }
        Scheme::Custom => ha_core::backend::open_registered(url),
        scheme => Err(Error::new(ErrorKind::Unsupported, "connect to").on(url).because(missing(scheme))),
    }
}

/// Why there is no backend for `scheme` in this build.
fn missing(scheme: Scheme) -> String {
    match scheme {
        Scheme::Etcd | Scheme::Etcds => {
            format!("{scheme}: needs the feature `etcd` of ha-toolkit; build with it")
        }
        Scheme::Kubernetes => format!(
            "{scheme}: needs the feature `kubernetes` of hactl or hatk, or `kubernetes-standalone` of \
             ha-toolkit; build with it"
        ),
        Scheme::Local if cfg!(any(not(target_os = "linux"), ha_portable)) => format!(
            "{scheme}: needs Linux; use memory: for one process, or a server such as redis://localhost"
        ),
        Scheme::Local => {
            format!("{scheme}: needs the feature `local` of ha-toolkit; build with it")
        }
        Scheme::Mysql => format!("{scheme}: needs the feature `mysql` of ha-toolkit; build with it"),
        Scheme::Postgres => {
            format!("{scheme}: needs the feature `postgres` of ha-toolkit; build with it")
        }
        Scheme::Redis
        | Scheme::Rediss
        | Scheme::RedisSentinel
        | Scheme::RedissSentinel
        | Scheme::RedisCluster
        | Scheme::RedissCluster
        | Scheme::RedisUnix => {
            format!("{scheme}: needs the feature `redis` of ha-toolkit; build with it")
        }
        Scheme::Zk | Scheme::Zks => {
            format!("{scheme}: needs the feature `zk` of ha-toolkit; build with it")
        }
        scheme => format!(
            "this release has no backend for {scheme}:, only for memory:, which serves one process, local:, etcd:, zk:, redis:, postgres: and mysql:"
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::open;
    use ha_core::{ErrorKind, StoreUrl};

    #[cfg(not(feature = "etcd-lite"))]
    #[test]
    fn a_scheme_whose_feature_is_off_says_which_one_it_is() {
        for text in ["etcd://h", "etcds://user:trustno1@h"] {
            let error = open(&StoreUrl::parse(text).unwrap()).unwrap_err();
            assert_eq!(error.kind(), ErrorKind::Unsupported, "{text}");
            let message = error.to_string();
            assert!(message.contains("feature `etcd`") && !message.contains("trustno1"), "{message}");
        }
    }

    #[cfg(feature = "postgres")]
    #[test]
    fn postgres_is_opened_without_connecting_and_promises_what_its_url_says() {
        for (text, is_exclusive) in
            [("postgresql://u:trustno1@h/db", true), ("postgres://h?failover=async", false)]
        {
            let opened = open(&StoreUrl::parse(text).unwrap()).unwrap();
            assert_eq!(opened.capabilities().exclusive_in_failover, is_exclusive, "{text}");
            assert!(!format!("{opened:?}").contains("trustno1"), "{opened:?}");
        }
    }

    #[cfg(not(feature = "redis-lite"))]
    #[test]
    fn a_redis_server_without_the_feature_says_which_one_it_is() {
        for text in [
            "redis://:trustno1@h",
            "rediss://h",
            "redis+sentinel://:trustno1@h/main",
            "rediss+sentinel://h/main",
            "redis+cluster://h",
            "rediss+cluster://h",
            "redis+unix:///run/redis.sock",
        ] {
            let error = open(&StoreUrl::parse(text).unwrap()).unwrap_err();
            assert_eq!(error.kind(), ErrorKind::Unsupported, "{text}");
            let message = error.to_string();
            assert!(message.contains("feature `redis`") && !message.contains("trustno1"), "{message}");
        }
    }

    #[cfg(feature = "redis")]
    #[test]
    fn redis_is_opened_without_connecting_and_knows_its_options() {
        for (text, backend) in [
            ("redis://:trustno1@h/2", "redis"),
            ("redis://h?hold=30s&prefix=x", "redis"),
            ("redis+unix:///no/such.sock", "redis"),
            ("redis+sentinel://:trustno1@h,i/main?acks=all&sentinel_password=trustno1", "redis+sentinel"),
            ("redis+cluster://h,i:7000", "redis+cluster"),
        ] {
            let opened = open(&StoreUrl::parse(text).unwrap()).unwrap();
            assert_eq!(opened.capabilities().backend, backend);
            assert!(!format!("{opened:?}").contains("trustno1"), "{opened:?}");
        }
        for text in ["redis://h?pool=3", "redis://h?acks=all", "redis+cluster://h?db=1"] {
            let error = open(&StoreUrl::parse(text).unwrap()).unwrap_err();
            assert_eq!(error.kind(), ErrorKind::InvalidInput, "{text}");
        }
    }

    #[cfg(not(feature = "local"))]
    #[test]
    fn a_local_file_without_its_feature_says_which_one_it_is() {
        let error = open(&StoreUrl::parse("local:///var/lib/ha.db").unwrap()).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Unsupported);
        assert!(error.to_string().contains("feature `local`"), "{error}");
    }

    #[cfg(feature = "local")]
    #[test]
    fn a_local_file_is_not_touched_before_it_is_used_and_its_options_are_known() {
        let backend = open(&StoreUrl::parse("local:///does/not/exist/ha.db?timeout=1s").unwrap()).unwrap();
        assert_eq!(backend.capabilities().backend, "local");
        let error = open(&StoreUrl::parse("local:///ha.db?timout=1s").unwrap()).unwrap_err();
        assert!(
            error.kind() == ErrorKind::InvalidInput && error.to_string().contains("\"timout\""),
            "{error}"
        );
    }

    #[cfg(feature = "etcd")]
    #[test]
    fn etcd_is_opened_without_connecting_and_knows_its_options() {
        for text in ["etcd://h", "etcds://user:trustno1@h", "etcd://a,b:2380?prefix=/platform&timeout=250ms"]
        {
            let opened = open(&StoreUrl::parse(text).unwrap());
            assert!(!format!("{opened:?}").contains("trustno1"));
            match opened {
                Ok(backend) => assert_eq!(backend.capabilities().backend, "etcd"),
                // A small image has no certificates. Only the backend itself says that.
                Err(error) => {
                    assert!(error.to_string().contains("the system trusts no certificate"), "{error}")
                }
            }
        }
        let error = open(&StoreUrl::parse("etcd://u:trustno1@h?timout=1s").unwrap()).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::InvalidInput);
        assert!(
            error.to_string().contains("\"timout\"") && !error.to_string().contains("trustno1"),
            "{error}"
        );
    }

    #[cfg(not(feature = "zk-lite"))]
    #[test]
    fn zookeeper_without_its_feature_says_which_one_it_is() {
        for text in ["zk://h", "zks://user:trustno1@h"] {
            let error = open(&StoreUrl::parse(text).unwrap()).unwrap_err();
            assert_eq!(error.kind(), ErrorKind::Unsupported, "{text}");
            let message = error.to_string();
            assert!(message.contains("feature `zk`") && !message.contains("trustno1"), "{message}");
        }
    }

    #[cfg(feature = "zk")]
    #[test]
    fn zookeeper_is_opened_without_connecting_and_knows_its_options() {
        for text in ["zk://h", "zk://user:trustno1@a,b:2182/platform?timeout=250ms&acl=open"] {
            let backend = open(&StoreUrl::parse(text).unwrap()).unwrap();
            assert_eq!(backend.capabilities().backend, "zk");
            assert!(!format!("{backend:?}").contains("trustno1"));
        }
        let error = open(&StoreUrl::parse("zk://u:trustno1@h?timout=1s").unwrap()).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::InvalidInput);
        assert!(
            error.to_string().contains("\"timout\"") && !error.to_string().contains("trustno1"),
            "{error}"
        );
    }

    #[test]
    fn memory_takes_no_options() {
        let error = open(&StoreUrl::parse("memory:a?ttl=5s").unwrap()).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::InvalidInput);
        assert!(error.to_string().contains("\"ttl\""), "{error}");
    }
}
