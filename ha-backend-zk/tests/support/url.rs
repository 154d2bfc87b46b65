//! How a process finds an ensemble.

use std::net::SocketAddr;
use std::sync::Arc;

use ha_backend_zk::{ZkBackend, ZkConfig};
use ha_conformance::servers::zookeeper::{Member, ZooKeeper};
use ha_core::StoreUrl;
use ha_core::spi::Backend;

/// The URL of all members, as a user writes it.
pub(crate) fn url(zookeeper: &ZooKeeper) -> String {
    url_of(zookeeper.members().iter().map(Member::client_address))
}

pub(crate) fn url_of(servers: impl Iterator<Item = SocketAddr>) -> String {
    let hosts: Vec<String> = servers.map(|server| server.to_string()).collect();
    format!("zk://{}/faults", hosts.join(","))
}

/// A backend, as a process builds it from its URL.
pub(crate) fn connect(url: &str) -> Arc<dyn Backend> {
    open(&StoreUrl::parse(&with_client(url)).unwrap())
}

pub(crate) fn open(url: &StoreUrl) -> Arc<dyn Backend> {
    Arc::new(ZkBackend::new(ZkConfig::from_url(url).unwrap()))
}

/// Adds the option `client`, if `HA_TEST_ZK_CLIENT` is set. It also accepts the release of Debian, unless
/// the URL has chosen.
pub(crate) fn with_client(url: &str) -> String {
    let mut url = url.to_owned();
    if !url.contains("release=") {
        url += if url.contains('?') { "&release=any" } else { "?release=any" };
    }
    if let Ok(client) = std::env::var("HA_TEST_ZK_CLIENT") {
        url += &format!("&client={client}");
    }
    url
}
