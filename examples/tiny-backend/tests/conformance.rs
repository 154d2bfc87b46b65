//! Runs the conformance suite on Tiny, with commit faults injected at its socket.
#![expect(clippy::unwrap_used, reason = "a case fails by panicking")]

mod store;

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ha_conformance::servers::{Folder, administrator};
use ha_conformance::{Fault, FaultInjector, FaultKind, Faults, Harness, Missing, Need, Store, Suite};
use ha_core::StoreUrl;
use ha_core::spi::{Backend, Name};

use store::Server;

/// Tiny has none of the optional parts, and a restart ends its sessions.
const LACKS: &[Need] = &[Need::Clock, Need::Collections, Need::Touches, Need::Fault(FaultKind::Forget)];

fn main() -> ExitCode {
    ha_backend_tiny::register().unwrap();
    Suite::new(TinyHarness).without(LACKS).run_short()
}

#[derive(Debug)]
struct TinyHarness;

impl Harness for TinyHarness {
    fn name(&self) -> &str {
        "tiny"
    }

    fn store(&self) -> Result<Arc<dyn Store>, Missing> {
        let folder = Folder::new("tiny");
        let server = Server::start(&folder.path().join("socket"));
        Ok(Arc::new(TinyStore {
            running: Arc::new((server, folder)),
            ways: FaultInjector::new(Duration::from_secs(2)),
        }))
    }

    fn ttl(&self) -> Duration {
        Duration::from_secs(2)
    }
}

/// Each case gets its own server.
#[derive(Clone, Debug)]
struct TinyStore {
    running: Arc<(Server, Folder)>,
    ways: FaultInjector,
}

impl TinyStore {
    fn backend(&self) -> Arc<dyn Backend> {
        // After a short timeout, retries would keep the server of a busy machine overloaded.
        let url = format!("tiny://{}/socket?timeout=60s", self.running.1.path().display());
        ha_core::backend::open_registered(&StoreUrl::parse(&url).unwrap()).unwrap()
    }
}

impl Store for TinyStore {
    fn connect(&self, node: &Name) -> Arc<dyn Backend> {
        self.ways.lead(node, self.backend())
    }

    fn faults(&self) -> Option<Arc<dyn Faults>> {
        Some(Arc::new(self.clone()))
    }
}

#[async_trait]
impl Faults for TinyStore {
    fn offers(&self, kind: FaultKind) -> bool {
        matches!(kind, FaultKind::Delete | FaultKind::Expire) || self.ways.offers(kind)
    }

    async fn inject(&self, fault: Fault) {
        match fault {
            // These happen on the socket, so that the backend has to resolve them.
            Fault::Commits(node, faults) => self.running.0.script(node.as_str(), faults),
            Fault::Expire(session) => administrator::end(&*self.backend(), &session).await,
            Fault::Delete(namespace, key) => administrator::delete(&*self.backend(), &namespace, &key).await,
            other => self.ways.inject(other).await,
        }
    }
}
