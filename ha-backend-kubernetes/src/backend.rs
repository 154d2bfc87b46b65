//! The backend: the compare-and-swap backend of the core, on the objects of the API server.

use std::sync::Arc;

use async_trait::async_trait;
use ha_core::Error;
use ha_core::cas::CasBackend;
use ha_core::spi::{Backend, Capabilities, Name, Session, SessionRequest};

use crate::{Examination, KubernetesConfig, rights};

/// The backend for Kubernetes.
#[derive(Debug)]
pub struct KubernetesBackend {
    config: Arc<KubernetesConfig>,
    backend: CasBackend,
}

impl KubernetesBackend {
    /// Creates the backend. This reads no file and does not connect.
    #[must_use]
    pub fn new(config: KubernetesConfig) -> Self {
        let config = Arc::new(config);
        Self { backend: CasBackend::new(config.clone(), config.settings()), config }
    }

    /// Asks the API server which rights this user lacks for the toolkit's `namespace`. It needs a tokio
    /// runtime, and changes nothing.
    ///
    /// # Errors
    /// * `InvalidInput` without a usable kubeconfig or service account.
    /// * `Unavailable`, or `Denied` if the server does not accept the credentials.
    ///
    /// # Cancel safety
    /// It only reads.
    pub async fn examine(&self, namespace: &Name) -> Result<Examination, Error> {
        rights::examine(&self.config, namespace).await
    }
}

#[async_trait]
impl Backend for KubernetesBackend {
    // Not forwarded: `on_token_base`, which the backend inside does not use.

    fn capabilities(&self) -> &Capabilities {
        self.backend.capabilities()
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        self.backend.open_session(request).await
    }
}
