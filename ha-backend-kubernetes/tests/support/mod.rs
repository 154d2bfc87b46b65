//! The adapter on a real API server.

use std::net::SocketAddr;
use std::sync::Arc;

use async_trait::async_trait;
use ha_backend_kubernetes::{KubernetesBackend, KubernetesConfig};
use ha_conformance::cas::CasSetup;
use ha_conformance::servers::kubernetes::Kubernetes;
use ha_core::cas::{CasSettings, CasStore};
use ha_core::spi::Name;

#[derive(Debug)]
pub(crate) struct Setup(pub(crate) Arc<Kubernetes>);

impl Setup {
    fn config(&self) -> KubernetesConfig {
        KubernetesConfig::new().kubeconfig(self.0.administrator())
    }
}

#[async_trait]
impl CasSetup for Setup {
    fn store(&self) -> Arc<dyn CasStore> {
        Arc::new(self.config())
    }

    fn settings(&self) -> CasSettings {
        self.config().settings()
    }

    async fn delete_state(&self, namespace: &Name) {
        let name = KubernetesBackend::new(self.config()).examine(namespace).await.unwrap().config_map;
        let cluster = Arc::clone(&self.0);
        tokio::task::spawn_blocking(move || cluster.kubectl(&format!("delete configmap {name}")))
            .await
            .unwrap();
    }

    fn server_address(&self) -> Option<SocketAddr> {
        Some(self.0.address())
    }

    fn store_via(&self, proxy: SocketAddr) -> Arc<dyn CasStore> {
        Arc::new(KubernetesConfig::new().kubeconfig(self.0.administrator_via(proxy)))
    }
}
