//! Faults between the backend and its adapter. The requests that pass reach the real store.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use ha_core::backend::lock;
use ha_core::cas::{CasBackend, CasSettings, CasStore, Object, ObjectId, Objects, Updates, Version, Watched};
use ha_core::runtime::Runtime;
use ha_core::spi::{Backend, Name, SessionId, SessionRequest};
use ha_core::{Error, ErrorKind};
use tokio::sync::oneshot;

use super::CasSetup;
use crate::faults::{CommitFault, Link};

const REQUEST: &str = "send a request";

/// What one swap of the state meets.
#[derive(Clone, Copy, Debug)]
pub(super) enum SwapFault {
    Commit(CommitFault),
    /// The sender hears of a failure at once, and the request arrives after this time.
    LateCopy(Duration),
    /// A proxy sends the request twice, and returns the second answer.
    Twice,
}

impl From<CommitFault> for SwapFault {
    fn from(fault: CommitFault) -> Self {
        Self::Commit(fault)
    }
}

/// The nodes of one test, and their links to the store. Clones share them.
#[derive(Clone, Debug)]
pub(super) struct Network {
    setup: Arc<dyn CasSetup>,
    pub(super) settings: CasSettings,
    nodes: Arc<Mutex<BTreeMap<Name, Arc<Node>>>>,
}

/// The faults of one node.
#[derive(Debug)]
pub(super) struct Node {
    pub(super) link: Link,
    /// Its new watches report nothing.
    pub(super) has_frozen_watches: AtomicBool,
    /// The store denies its requests.
    pub(super) is_denied: AtomicBool,
    /// The store answers its next request with this pause.
    pub(super) retry_after: Mutex<Option<Duration>>,
    /// How long each of its writes waits for a webhook.
    pub(super) write_delay: Mutex<Duration>,
    /// The leaders that its latest swap has shown.
    pub(super) leaders: Mutex<BTreeMap<String, String>>,
    swaps: Mutex<VecDeque<SwapFault>>,
    namespaces: Mutex<BTreeSet<Name>>,
    bytes_written: AtomicU64,
    bytes_sent: AtomicU64,
}

impl Network {
    pub(super) fn new(setup: &Arc<dyn CasSetup>) -> Self {
        let mut settings = setup.settings();
        // Each case has a new namespace.
        settings.trusts_first_use = true;
        // Cases give long ttls to sessions that must not expire, and still wait for their timeouts.
        settings.timeout_follows_ttl = false;
        Self { setup: Arc::clone(setup), settings, nodes: Arc::default() }
    }

    pub(super) fn node(&self, name: &Name) -> Arc<Node> {
        let new = || Node {
            link: Link::new(self.settings.timeout),
            has_frozen_watches: AtomicBool::new(false),
            is_denied: AtomicBool::new(false),
            retry_after: Mutex::default(),
            write_delay: Mutex::default(),
            leaders: Mutex::default(),
            swaps: Mutex::default(),
            namespaces: Mutex::default(),
            bytes_written: AtomicU64::new(0),
            bytes_sent: AtomicU64::new(0),
        };
        Arc::clone(lock(&self.nodes).entry(name.clone()).or_insert_with(|| Arc::new(new())))
    }

    /// Builds a backend, as a new process of the node would.
    pub(super) fn backend(&self, name: &Name) -> Arc<dyn Backend> {
        let store = FaultyStore { store: self.setup.store(), node: self.node(name) };
        Arc::new(CasBackend::new(Arc::new(store), self.settings.clone()))
    }

    pub(super) fn namespaces(&self) -> BTreeSet<Name> {
        lock(&self.nodes).values().flat_map(|node| lock(&node.namespaces).clone()).collect()
    }

    /// The bytes of all versions of the state that the store has confirmed.
    pub(super) fn bytes_written(&self) -> u64 {
        lock(&self.nodes).values().map(|node| node.bytes_written.load(Ordering::Relaxed)).sum()
    }

    /// The same with the versions that have lost a race.
    pub(super) fn bytes_sent(&self) -> u64 {
        lock(&self.nodes).values().map(|node| node.bytes_sent.load(Ordering::Relaxed)).sum()
    }
}

impl Node {
    /// Sets the faults of the next swaps of the state, one for each.
    pub(super) fn script(&self, swaps: impl Iterator<Item = SwapFault>) {
        *lock(&self.swaps) = swaps.collect();
    }
}

#[derive(Debug)]
struct FaultyStore {
    store: Arc<dyn CasStore>,
    node: Arc<Node>,
}

#[async_trait]
impl CasStore for FaultyStore {
    async fn connect(&self, request: &SessionRequest) -> Result<Arc<dyn Objects>, Error> {
        lock(&self.node.namespaces).insert(request.namespace.clone());
        let (objects, runtime) = (self.store.connect(request).await?, Arc::clone(&request.runtime));
        Ok(Arc::new(FaultyObjects { objects, node: Arc::clone(&self.node), runtime }))
    }
}

#[derive(Debug)]
struct FaultyObjects {
    objects: Arc<dyn Objects>,
    node: Arc<Node>,
    runtime: Arc<dyn Runtime>,
}

type Swapped = Result<Option<Version>, Error>;

/// The arguments of a swap of the state. Only `swap_state` has leaders.
#[derive(Clone)]
struct StateSwap {
    expected: Option<Version>,
    content: Bytes,
    leaders: Option<BTreeMap<String, String>>,
}

impl FaultyObjects {
    async fn wait_for_webhook(&self) {
        let delay = *lock(&self.node.write_delay);
        if !delay.is_zero() {
            self.runtime.sleep_until(self.runtime.now() + delay).await;
        }
    }

    async fn call<T>(&self, request: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
        if self.node.is_denied.load(Ordering::Relaxed) {
            return Err(Error::new(ErrorKind::Denied, REQUEST).because("an injected fault"));
        }
        let retry_after = lock(&self.node.retry_after).take();
        if let Some(pause) = retry_after {
            return Err(Error::new(ErrorKind::Unavailable, REQUEST).with_until(self.runtime.now() + pause));
        }
        self.node.link.call(&*self.runtime, REQUEST, request).await
    }

    /// Swaps the state after `delay`, even if the sender has left.
    fn send(&self, swap: StateSwap, delay: Duration) -> oneshot::Receiver<Swapped> {
        let (objects, node) = (Arc::clone(&self.objects), Arc::clone(&self.node));
        let (arrival, (reply, answer)) =
            (self.runtime.sleep_until(self.runtime.now() + delay), oneshot::channel());
        let request = async move {
            if !delay.is_zero() {
                arrival.await;
            }
            let bytes = swap.content.len() as u64;
            node.bytes_sent.fetch_add(bytes, Ordering::Relaxed);
            let swapped = match (swap.expected, swap.leaders) {
                (Some(expected), Some(leaders)) => {
                    objects.swap_state(&expected, swap.content, &leaders).await
                }
                (expected, _) => objects.swap(&ObjectId::State, expected.as_ref(), swap.content).await,
            };
            node.bytes_written
                .fetch_add(bytes * u64::from(matches!(swapped, Ok(Some(_)))), Ordering::Relaxed);
            drop(reply.send(swapped));
        };
        self.runtime.spawn("swap", Box::pin(request));
        answer
    }

    async fn swap_as_scripted(&self, swap: StateSwap) -> Swapped {
        let lost = || Err(Error::new(ErrorKind::Unavailable, REQUEST).because("an injected fault"));
        let send = async |delay| self.send(swap.clone(), delay).await.unwrap_or_else(|_| lost());
        let fault = lock(&self.node.swaps).pop_front();
        match fault.unwrap_or(SwapFault::Commit(CommitFault::Pass)) {
            SwapFault::Commit(CommitFault::Pass) => send(Duration::ZERO).await,
            SwapFault::Commit(CommitFault::Delay(delay)) => send(delay).await,
            SwapFault::Commit(CommitFault::LoseRequest) => lost(),
            SwapFault::Commit(CommitFault::LoseReply) => send(Duration::ZERO).await.and(lost()),
            SwapFault::LateCopy(delay) => {
                drop(self.send(swap.clone(), delay));
                lost()
            }
            SwapFault::Twice => {
                send(Duration::ZERO).await?;
                send(Duration::ZERO).await
            }
        }
    }
}

#[async_trait]
impl Objects for FaultyObjects {
    async fn read(&self, id: &ObjectId) -> Result<Option<Object>, Error> {
        self.call(self.objects.read(id)).await
    }

    async fn version(&self, id: &ObjectId) -> Result<Option<Version>, Error> {
        self.call(self.objects.version(id)).await
    }

    async fn swap(&self, id: &ObjectId, expected: Option<&Version>, content: Bytes) -> Swapped {
        self.wait_for_webhook().await;
        match id {
            ObjectId::State => {
                let swap = StateSwap { expected: expected.cloned(), content, leaders: None };
                self.call(self.swap_as_scripted(swap)).await
            }
            ObjectId::Lease(_) => self.call(self.objects.swap(id, expected, content)).await,
        }
    }

    async fn swap_state(
        &self,
        expected: &Version,
        content: Bytes,
        leaders: &BTreeMap<String, String>,
    ) -> Swapped {
        lock(&self.node.leaders).clone_from(leaders);
        self.wait_for_webhook().await;
        let swap = StateSwap { expected: Some(expected.clone()), content, leaders: Some(leaders.clone()) };
        self.call(self.swap_as_scripted(swap)).await
    }

    async fn delete_lease(&self, session: &SessionId) -> Result<(), Error> {
        self.call(self.objects.delete_lease(session)).await
    }

    async fn leases(&self) -> Result<Vec<Object>, Error> {
        self.call(self.objects.leases()).await
    }

    async fn watch(&self, watched: Watched) -> Result<Updates, Error> {
        if self.node.has_frozen_watches.load(Ordering::Relaxed) {
            return Ok(Box::pin(stream::pending()));
        }
        let (node, runtime) = (Arc::clone(&self.node), Arc::clone(&self.runtime));
        Ok(Box::pin(self.call(self.objects.watch(watched)).await?.then(move |update| {
            let (node, runtime) = (Arc::clone(&node), Arc::clone(&runtime));
            async move {
                node.link.pass_reply(&*runtime).await;
                update
            }
        })))
    }
}
