//! The adapter on a real Consul server.

use std::net::SocketAddr;
use std::sync::Arc;

use async_trait::async_trait;
use ha_backend_consul::ConsulStore;
use ha_conformance::cas::CasSetup;
use ha_conformance::servers::consul::Consul;
use ha_core::StoreUrl;
use ha_core::cas::{CasSettings, CasStore};
use ha_core::spi::Name;
use hyper_util::client::legacy::Client;
use hyper_util::rt::TokioExecutor;

#[derive(Debug)]
pub(crate) struct Setup(pub(crate) Consul);

fn adapter(address: SocketAddr) -> ConsulStore {
    ConsulStore::from_url(&StoreUrl::parse(&format!("consul://{address}")).unwrap()).unwrap()
}

#[async_trait]
impl CasSetup for Setup {
    fn store(&self) -> Arc<dyn CasStore> {
        Arc::new(adapter(self.0.address()))
    }

    fn settings(&self) -> CasSettings {
        adapter(self.0.address()).settings
    }

    async fn delete_state(&self, namespace: &Name) {
        let request =
            http::Request::delete(format!("http://{}/v1/kv/ha/{namespace}/state", self.0.address()));
        let client = Client::builder(TokioExecutor::new()).build_http();
        assert!(client.request(request.body(String::new()).unwrap()).await.unwrap().status().is_success());
    }

    fn server_address(&self) -> Option<SocketAddr> {
        Some(self.0.address())
    }

    fn store_via(&self, proxy: SocketAddr) -> Arc<dyn CasStore> {
        Arc::new(adapter(proxy))
    }
}
