//! How a process finds a cluster.

use std::net::SocketAddr;
use std::sync::Arc;

use ha_backend_etcd::{EtcdBackend, EtcdConfig};
use ha_conformance::servers::etcd::{Etcd, Member};
use ha_core::StoreUrl;
use ha_core::spi::Backend;

/// The URL of all members, as a user writes it.
pub(crate) fn url(etcd: &Etcd) -> String {
    url_of(etcd.members().iter().map(Member::client_address))
}

pub(crate) fn url_of(servers: impl Iterator<Item = SocketAddr>) -> String {
    let hosts: Vec<String> = servers.map(|server| server.to_string()).collect();
    format!("etcd://{}", hosts.join(","))
}

/// A backend, as a process builds it from its URL.
pub(crate) fn connect(url: &str) -> Arc<dyn Backend> {
    open(&StoreUrl::parse(&with_client(url)).unwrap())
}

pub(crate) fn open(url: &StoreUrl) -> Arc<dyn Backend> {
    Arc::new(EtcdBackend::new(EtcdConfig::from_url(url).unwrap()))
}

/// Adds the option `client`, if `HA_TEST_ETCD_CLIENT` is set.
pub(crate) fn with_client(url: &str) -> String {
    let Ok(client) = std::env::var("HA_TEST_ETCD_CLIENT") else { return url.to_owned() };
    let separator = if url.contains('?') { '&' } else { '?' };
    format!("{url}{separator}client={client}")
}
