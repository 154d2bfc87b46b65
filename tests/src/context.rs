//! The [`Context`] of a case: its own namespace, sessions and coordinators in it, and bounded
//! waits.

use std::fmt;
use std::future::Future;
use std::hash::{BuildHasher, Hasher};
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use ha_core::runtime::{Runtime, TokioRuntime};
use ha_core::spi::{Backend, Collection, Key, Name, Session, SessionRequest};

use crate::clock::Stopwatch;
use crate::faults::{Fault, FaultKind, Faults};
use crate::harness::{Harness, Store};

/// The first segment of the collections that contract cases write to.
const COLLECTION: &str = "conformance";

/// A session that must not expire during a case has this many times the short ttl.
const CALM: u32 = 100;

/// A value counts as settled once it has not changed for this long.
const SETTLED_AFTER: Duration = Duration::from_millis(50);

/// The argument of every case: a store, a namespace in it, and helpers that connect and wait.
#[derive(Debug)]
pub struct Context {
    store: Arc<dyn Store>,
    has_link_faults: bool,
    namespace: Name,
    ttl: Duration,
    margin: Duration,
    runtime: Arc<dyn Runtime>,
    nodes: AtomicU32,
    opened: Opened,
}

/// The sessions that a case has opened. The runner closes them even if the case fails.
#[derive(Clone, Debug, Default)]
pub(crate) struct Opened(Arc<Mutex<Vec<Arc<dyn Session>>>>);

impl Opened {
    fn add(&self, session: Arc<dyn Session>) {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(session);
    }

    /// Closes all sessions. Errors are ignored, because the case does not test closing.
    pub(crate) async fn close(&self) {
        let sessions = std::mem::take(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner));
        for session in sessions {
            drop(session.close().await);
        }
    }
}

impl Context {
    /// Creates a context with a random namespace on `store`. Call it on the tokio runtime of the
    /// case.
    ///
    /// With `has_link_faults`, nodes connect through the fault injection of the store.
    pub(crate) fn new(
        harness: &dyn Harness,
        store: Arc<dyn Store>,
        has_link_faults: bool,
        opened: Opened,
    ) -> Self {
        Self {
            store,
            has_link_faults,
            namespace: name(&format!("case-{:016x}", random())),
            ttl: harness.ttl(),
            margin: harness.margin(),
            runtime: Arc::new(TokioRuntime::current().unwrap()),
            nodes: AtomicU32::new(0),
            opened,
        }
    }

    /// The short ttl, for sessions that a case lets expire.
    #[must_use]
    pub fn ttl(&self) -> Duration {
        self.ttl
    }

    /// The extra time that a case allows beyond a promised deadline.
    #[must_use]
    pub fn margin(&self) -> Duration {
        self.margin
    }

    /// The namespace of the case.
    #[must_use]
    pub fn namespace(&self) -> &Name {
        &self.namespace
    }

    /// Builds the backend of a new process, and returns it with a fresh node name.
    #[must_use]
    pub fn connect(&self) -> (Name, Arc<dyn Backend>) {
        let node = name(&format!("node-{}", self.nodes.fetch_add(1, Ordering::Relaxed)));
        let backend = self.connect_as(node.as_str());
        (node, backend)
    }

    /// Builds a backend for the process of `node`.
    #[must_use]
    pub fn connect_as(&self, node: &str) -> Arc<dyn Backend> {
        let node = name(node);
        if self.has_link_faults { self.store.connect(&node) } else { self.store.connect_straight(&node) }
    }

    /// The request that opens an observer of `node`. Add a ttl to open a session.
    #[must_use]
    pub fn request(&self, node: &str) -> SessionRequest {
        SessionRequest::observer(self.namespace.clone(), name(node), Arc::clone(&self.runtime))
    }

    /// Opens a session of a new process. It does not expire during the case.
    pub async fn session(&self) -> Arc<dyn Session> {
        let (node, _) = self.connect();
        self.session_of(node.as_str()).await
    }

    /// Opens such a session for `node`, so that a fault can name it.
    pub async fn session_of(&self, node: &str) -> Arc<dyn Session> {
        let backend = self.connect_as(node);
        self.open(&*backend, self.request(node).with_ttl(self.calm_ttl(&*backend))).await
    }

    /// A ttl that outlasts the case, within the limits of `backend`.
    #[must_use]
    pub fn calm_ttl(&self, backend: &dyn Backend) -> Duration {
        let capabilities = backend.capabilities();
        (self.ttl * CALM).clamp(capabilities.ttl_min, capabilities.ttl_max)
    }

    /// Opens a session of a new process with the short ttl. Only the case renews it.
    pub async fn mortal_session(&self) -> Arc<dyn Session> {
        let (node, backend) = self.connect();
        self.open(&*backend, self.request(node.as_str()).with_ttl(self.ttl)).await
    }

    /// Opens an observer: a session that only reads.
    pub async fn observer(&self) -> Arc<dyn Session> {
        let (node, backend) = self.connect();
        self.open(&*backend, self.request(node.as_str())).await
    }

    /// Opens a session that the runner closes at the end of the case.
    pub async fn open(&self, backend: &dyn Backend, request: SessionRequest) -> Arc<dyn Session> {
        let session = backend.open_session(request).await.unwrap();
        self.opened.add(Arc::clone(&session));
        session
    }

    /// The collection `segment` of the case.
    #[must_use]
    pub fn collection(&self, segment: &str) -> Collection {
        Collection::parse(&[COLLECTION, segment]).unwrap()
    }

    /// The key `entry` in the collection `segment`.
    #[must_use]
    pub fn key(&self, segment: &str, entry: &str) -> Key {
        self.collection(segment).key(name(entry))
    }

    /// The faults of the store. Only a case that lists a fault among its needs may call this.
    #[must_use]
    pub fn faults(&self) -> Arc<dyn Faults> {
        self.store.faults().unwrap()
    }

    /// Injects a fault that the case lists among its needs.
    pub async fn inject(&self, fault: Fault) {
        let faults = self.faults();
        let reaches = |kind: FaultKind| self.has_link_faults || !kind.is_on_the_way();
        let offered = fault.kind().is_none_or(|kind| faults.offers(kind) && reaches(kind));
        assert!(offered, "the case injects {fault:?}, but does not list it among its needs");
        faults.inject(fault).await;
    }

    /// Waits until `condition` is true. Fails after `ttls` times the ttl plus the margin.
    pub async fn until(&self, what: &str, ttls: u32, mut condition: impl AsyncFnMut() -> bool) {
        let limit = self.ttl * ttls + self.margin;
        let pause = (self.ttl / 50).clamp(Duration::from_millis(1), Duration::from_millis(100));
        let watch = Stopwatch::start();
        while !condition().await {
            assert!(watch.elapsed() < limit, "not within {limit:?}: {what}");
            tokio::time::sleep(pause).await;
        }
    }

    /// Returns the value of `read` once it has stopped changing.
    pub async fn settled<T: PartialEq>(&self, what: &str, mut read: impl FnMut() -> T) -> T {
        let mut last = read();
        self.until(what, 20, async || {
            tokio::time::sleep(SETTLED_AFTER).await;
            let now = read();
            let is_settled = now == last;
            last = now;
            is_settled
        })
        .await;
        last
    }

    /// Awaits `future`. Fails after `ttls` times the ttl plus the margin.
    pub async fn within<T>(&self, what: &str, ttls: u32, future: impl Future<Output = T>) -> T {
        let limit = self.ttl * ttls + self.margin;
        match tokio::time::timeout(limit, future).await {
            Ok(value) => value,
            Err(_) => panic!("not within {limit:?}: {what}"),
        }
    }

    /// Polls `future` for `time`, and fails if it completes. This shows that a waiter stays
    /// blocked.
    pub async fn not_within<T: fmt::Debug>(
        &self,
        what: &str,
        time: Duration,
        future: impl Future<Output = T>,
    ) {
        if let Ok(value) = tokio::time::timeout(time, future).await {
            panic!("{what}: the call must keep waiting, but returned {value:?}");
        }
    }
}

/// Parses a name that is known to be valid.
pub(crate) fn name(text: &str) -> Name {
    Name::parse(text).unwrap()
}

/// A random number, from the seed that the standard library draws for each `RandomState`.
fn random() -> u64 {
    std::collections::hash_map::RandomState::new().build_hasher().finish()
}
