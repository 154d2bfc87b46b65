//! The servers as one case sees them: a route for each node, and the faults on it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use ha_core::Error;
use ha_core::spi::{Backend, Name, Session, SessionRequest};

use super::{Deployment, RequestFaults, Route};
use crate::faults::{Fault, FaultInjector, FaultKind, Faults};
use crate::harness::Store;
use crate::servers::{Direction, Proxy, administrator};
use crate::wrap::{self, Hooks};

/// The timeout of a request that the fault injector blocks.
const PATIENCE: Duration = Duration::from_secs(2);

#[derive(Clone, Debug)]
pub(super) struct CaseStore {
    servers: Arc<dyn Deployment>,
    nodes: Arc<Mutex<BTreeMap<Name, Arc<Node>>>>,
    /// The namespaces that the case has used.
    namespaces: Arc<Mutex<BTreeSet<Name>>>,
    /// Fails the renewals that no gateway can recognise.
    injector: FaultInjector,
}

#[derive(Debug)]
struct Node {
    route: Route,
    faults: RequestFaults,
}

impl CaseStore {
    pub(super) fn new(servers: Arc<dyn Deployment>) -> Self {
        Self {
            servers,
            nodes: Arc::default(),
            namespaces: Arc::default(),
            injector: FaultInjector::new(PATIENCE),
        }
    }

    fn node(&self, name: &Name) -> Arc<Node> {
        let new = || {
            let faults = RequestFaults::default();
            Arc::new(Node { route: self.servers.route(&faults), faults })
        };
        Arc::clone(lock(&self.nodes).entry(name.clone()).or_insert_with(new))
    }

    fn backend(&self, url: &str) -> Arc<dyn Backend> {
        let recorder = NamespaceRecorder(Arc::clone(&self.namespaces));
        wrap::with_hooks(self.servers.connect(url), Arc::new(recorder))
    }

    fn namespaces(&self) -> Vec<Name> {
        lock(&self.namespaces).iter().cloned().collect()
    }

    fn each_proxy(&self, node: &Name, break_it: impl Fn(&Proxy)) {
        self.node(node).route.proxies().iter().for_each(break_it);
    }
}

impl Store for CaseStore {
    fn connect(&self, node: &Name) -> Arc<dyn Backend> {
        let backend = self.backend(self.node(node).route.url());
        if self.servers.sees_renewals() { backend } else { self.injector.lead(node, backend) }
    }

    fn connect_straight(&self, _: &Name) -> Arc<dyn Backend> {
        self.backend(&self.servers.url())
    }

    fn faults(&self) -> Option<Arc<dyn Faults>> {
        Some(Arc::new(self.clone()))
    }
}

#[async_trait]
impl Faults for CaseStore {
    fn offers(&self, kind: FaultKind) -> bool {
        self.servers.offers(kind)
    }

    async fn inject(&self, fault: Fault) {
        let servers = &self.servers;
        match fault {
            Fault::Commits(node, each) => self.node(&node).faults.wanted().commits = each.into(),
            Fault::Cut(node) => self.each_proxy(&node, |proxy| {
                proxy.hold(Direction::ToServer);
                proxy.hold(Direction::ToClient);
            }),
            Fault::CutReplies(node) => self.each_proxy(&node, |proxy| proxy.hold(Direction::ToClient)),
            Fault::Heal(node) => {
                self.node(&node).faults.wanted().renewals_fail = false;
                self.each_proxy(&node, Proxy::heal);
                self.injector.inject(Fault::Heal(node)).await;
            }
            Fault::Slow(node, delay) => self.each_proxy(&node, |proxy| proxy.delay(delay, Duration::ZERO)),
            Fault::FailRenewals(_) if !servers.sees_renewals() => self.injector.inject(fault).await,
            Fault::FailRenewals(node) => self.node(&node).faults.wanted().renewals_fail = true,
            Fault::YieldAlways(node) => self.node(&node).faults.wanted().always_yields = true,
            Fault::InterruptWatches(node) => servers.interrupt_watches(&self.node(&node).route).await,
            Fault::Expire(session) => servers.expire(&session, &self.namespaces()).await,
            Fault::Delete(namespace, key) => {
                administrator::delete(&*servers.connect(&servers.url()), &namespace, &key).await;
            }
            Fault::Record => self.namespaces().iter().for_each(|namespace| servers.record(namespace)),
            Fault::Forget(hold) => {
                self.namespaces().iter().for_each(|namespace| servers.forget(namespace, hold));
            }
        }
    }
}

/// Records the namespaces of the sessions of a backend.
#[derive(Debug)]
struct NamespaceRecorder(Arc<Mutex<BTreeSet<Name>>>);

#[async_trait]
impl Hooks for NamespaceRecorder {
    async fn on_open_session(
        &self,
        backend: &dyn Backend,
        request: SessionRequest,
    ) -> Result<Arc<dyn Session>, Error> {
        lock(&self.0).insert(request.namespace.clone());
        backend.open_session(request).await
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
