//! Injects faults on the links between nodes and any store.
//!
//! The injector sits between the recipes and the backend, at the calls of the contract. So it needs
//! only the contract, and works for every store. Everything behind it is real. A delayed request
//! reaches the real store, which decides whether the session is still alive. The backend itself
//! finishes and undoes a commit whose caller is gone.
//!
//! The injector cannot test how a backend resolves a request that was sent and never answered. To
//! the backend, a reply that is lost here is only one that its caller has not polled yet. A backend
//! that talks to a server therefore also needs faults on its network. A backend without a network
//! cannot lose a reply in any other way.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use ha_core::Error;
use ha_core::spi::{Backend, Name, Session, SessionRequest};

use super::link::Link;
use super::session::FaultySession;
use super::{Fault, FaultKind, Faults};
use crate::wrap::{self, Hooks};

const OPEN: &str = "open a session";

/// Loses, delays and blocks the requests and replies of single nodes, in front of any backend.
///
/// ```
/// use std::sync::Arc;
/// use std::time::Duration;
///
/// use ha_conformance::{FaultInjector, Faults, Store};
/// use ha_core::memory::MemoryBackend;
/// use ha_core::spi::{Backend, Name};
///
/// #[derive(Debug)]
/// struct MyStore {
///     backend: MemoryBackend,
///     injector: FaultInjector,
/// }
///
/// impl Store for MyStore {
///     fn connect(&self, node: &Name) -> Arc<dyn Backend> {
///         self.injector.lead(node, Arc::new(self.backend.clone()))
///     }
///
///     fn faults(&self) -> Option<Arc<dyn Faults>> {
///         Some(Arc::new(self.injector.clone())) // or own faults that delegate to it
///     }
/// }
///
/// let injector = FaultInjector::new(Duration::from_secs(2));
/// let store = MyStore { backend: MemoryBackend::new(), injector };
/// let node = Name::parse("node").unwrap();
/// assert_eq!(store.connect(&node).capabilities().backend, "memory");
/// ```
///
/// Clones share their faults.
#[derive(Clone, Debug)]
pub struct FaultInjector {
    timeout: Duration,
    nodes: Arc<Mutex<BTreeMap<Name, Arc<Link>>>>,
}

impl FaultInjector {
    /// Creates an injector without faults.
    ///
    /// A blocked request fails as `Unavailable` after `timeout`. Pass the time for which the
    /// backend waits for its store.
    #[must_use]
    pub fn new(timeout: Duration) -> Self {
        Self { timeout, nodes: Arc::default() }
    }

    /// Wraps `backend` so that its calls meet the faults of `node`.
    #[must_use]
    pub fn lead(&self, node: &Name, backend: Arc<dyn Backend>) -> Arc<dyn Backend> {
        wrap::with_hooks(backend, Arc::new(FaultyBackend { link: self.link(node) }))
    }

    fn link(&self, node: &Name) -> Arc<Link> {
        let mut nodes = self.nodes.lock().unwrap_or_else(PoisonError::into_inner);
        let link = nodes.entry(node.clone()).or_insert_with(|| Arc::new(Link::new(self.timeout)));
        Arc::clone(link)
    }
}

#[async_trait]
impl Faults for FaultInjector {
    /// Offers all faults on the link of one node, and none inside the store.
    fn offers(&self, kind: FaultKind) -> bool {
        use FaultKind::{Commits, Cut, CutReplies, FailRenewals, InterruptWatches, Slow, YieldAlways};
        matches!(kind, Commits | Cut | CutReplies | FailRenewals | InterruptWatches | Slow | YieldAlways)
    }

    async fn inject(&self, fault: Fault) {
        match fault {
            Fault::Commits(node, each) => self.link(&node).script(each),
            Fault::Cut(node) => self.link(&node).change(|state| state.cut()),
            Fault::CutReplies(node) => self.link(&node).change(|state| state.replies_stop = true),
            Fault::Heal(node) => self.link(&node).change(|state| state.heal()),
            Fault::Slow(node, delay) => self.link(&node).change(|state| state.delay = delay),
            Fault::FailRenewals(node) => self.link(&node).change(|state| state.renewals_fail = true),
            Fault::YieldAlways(node) => self.link(&node).change(|state| state.always_yields = true),
            Fault::InterruptWatches(node) => self.link(&node).change(|state| state.interruptions += 1),
            other => panic!("the fault injector does not offer {other:?}"),
        }
    }
}

/// The hooks of a backend behind a link.
#[derive(Debug)]
struct FaultyBackend {
    link: Arc<Link>,
}

#[async_trait]
impl Hooks for FaultyBackend {
    fn for_session(&self, request: &SessionRequest) -> Option<Arc<dyn Hooks>> {
        Some(Arc::new(FaultySession::new(Arc::clone(&self.link), Arc::clone(&request.runtime))))
    }

    /// If the reply is lost, the new session owns nothing and expires after its ttl.
    async fn on_open_session(
        &self,
        backend: &dyn Backend,
        request: SessionRequest,
    ) -> Result<Arc<dyn Session>, Error> {
        let runtime = Arc::clone(&request.runtime);
        self.link.call(&*runtime, OPEN, backend.open_session(request)).await
    }
}
