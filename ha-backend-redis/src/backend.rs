//! The backend of the contract.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use ha_core::Error;
use ha_core::backend::{CheckedSession, check_ttl, lock};
use ha_core::spi::{Backend, Capabilities, Name, Scope, Session, SessionRequest};

use crate::commit::RedisSession;
use crate::config::Acks;
use crate::config::RedisConfig;
use crate::history::History;
use crate::keys::Layout;
use crate::open;
use crate::site::{Address, Site};
use crate::topology::Topology;

/// Redis or Valkey as a store: one server, a primary that sentinels watch over, or a cluster.
///
/// All sessions of one value share what is known of the history of the store and of its primary, so a process makes one value for a store.
#[derive(Clone)]
pub struct RedisBackend {
    config: Arc<RedisConfig>,
    capabilities: Arc<Capabilities>,
    namespaces: Arc<Mutex<BTreeMap<Name, Known>>>,
}

/// What all sessions in a namespace know.
#[derive(Clone)]
struct Known {
    history: Arc<History>,
    topology: Arc<Topology>,
}

impl RedisBackend {
    /// The store that `config` names. Connects to nothing.
    #[must_use]
    pub fn new(config: RedisConfig) -> Self {
        let capabilities = Arc::new(capabilities_of(&config));
        Self { config: Arc::new(config), capabilities, namespaces: Arc::default() }
    }

    fn known(&self, namespace: &Name) -> Known {
        let begin = || {
            let layout = Layout::new(&self.config.prefix, namespace);
            let topology = Arc::new(Topology::new(&self.config, layout.state()));
            Known { history: Arc::default(), topology }
        };
        lock(&self.namespaces).entry(namespace.clone()).or_insert_with(begin).clone()
    }
}

impl fmt::Debug for RedisBackend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("RedisBackend").field(&self.config).finish()
    }
}

#[async_trait]
impl Backend for RedisBackend {
    fn capabilities(&self) -> &Capabilities {
        &self.capabilities
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        self.config.check()?;
        check_ttl(&self.capabilities, request.ttl)?;
        let Known { history, topology } = self.known(&request.namespace);
        history.expect_ttl(self.config.hold.max(request.ttl.unwrap_or_default()));
        let link = open::open(&self.config, history, topology, request).await?;
        let session = RedisSession::new(link, Arc::clone(&self.capabilities));
        Ok(Arc::new(CheckedSession::new(Arc::new(session))))
    }
}

fn capabilities_of(config: &RedisConfig) -> Capabilities {
    let mut capabilities = Capabilities::new("redis", Scope::Hosts);
    // The clock of the server counts microseconds.
    capabilities.ttl_step = Duration::from_micros(1);
    // A primary that was replaced, and does not know it yet, answers from its old state.
    capabilities.linearizable_reads = false;
    capabilities.survives_failover = false;
    capabilities.lists_collections = true;
    // A mailbox leaves out long values, but the release notice of a lock is short.
    capabilities.watches_tell_values = true;
    capabilities.takes = true;
    // The caller of a commit queues it for the connection.
    capabilities.commits_inline = true;
    capabilities.backend = match config.site {
        Site::One(_) => "redis",
        Site::Sentinel { .. } => "redis+sentinel",
        Site::Cluster(_) => "redis+cluster",
    };
    if !config.trusts_first_use {
        capabilities.hold_advice =
            "if this namespace is certainly new, `?first_use=grant` in the url avoids it";
    }
    // An old primary that is cut off answers as before. Only replicas that have to agree keep it from renewing what others are given meanwhile.
    capabilities.exclusive_in_failover = match config.site {
        // Nothing takes the place of a server that is reached by a socket of its machine.
        Site::One(Address::Socket(_)) => true,
        // Behind one name another server may.
        Site::One(_) => config.checks_name,
        Site::Sentinel { .. } | Site::Cluster(_) => config.acks == Acks::All,
    };
    capabilities
}

#[cfg(test)]
mod tests {
    use super::RedisBackend;
    use crate::config::RedisConfig;
    use ha_core::runtime::TokioRuntime;
    use ha_core::spi::{Backend, Name, SessionRequest};
    use ha_core::{ErrorKind, StoreUrl};
    use std::sync::Arc;

    #[tokio::test]
    async fn a_password_before_the_host_is_refused_and_not_shown() {
        let backend = RedisBackend::new(RedisConfig::new("app:trustno1@h", 6379));
        let runtime = Arc::new(TokioRuntime::current().unwrap());
        let name = |text| Name::parse(text).unwrap();
        let request = SessionRequest::observer(name("n"), name("node"), runtime);
        let error = backend.open_session(request).await.unwrap_err();
        assert_eq!(error.kind(), ErrorKind::InvalidInput);
        assert!(!format!("{backend:?} {error:?} {error}").contains("trustno1"));
    }

    #[test]
    fn capabilities_say_what_a_deployment_does_not_give() {
        for (url, backend, is_exclusive) in [
            ("redis://h", "redis", true),
            ("redis://h?acks=0", "redis", false),
            ("redis+unix:///run/r.sock?acks=0", "redis", true),
            ("redis+sentinel://h/main", "redis+sentinel", true),
            ("redis+sentinel://h/main?acks=1", "redis+sentinel", false),
            ("redis+cluster://h", "redis+cluster", true),
            ("redis+cluster://h?acks=0", "redis+cluster", false),
        ] {
            let config = RedisConfig::from_url(&StoreUrl::parse(url).unwrap()).unwrap();
            let backend_of = RedisBackend::new(config);
            let capabilities = backend_of.capabilities();
            assert_eq!(
                (capabilities.backend, capabilities.exclusive_in_failover),
                (backend, is_exclusive),
                "{url}"
            );
            assert!(!capabilities.survives_failover && !capabilities.linearizable_reads);
        }
    }
}
