//! Thousands of calls in one instant, on a store that answers one request a millisecond, in order.
//! Renewals wait in the same queue.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use ha_conformance::sim::{Clock, NodeId, World};
use ha_conformance::wrap::{self, Hooks};
use ha_core::lock::MutexGuard;
use ha_core::memory::MemoryBackend;
use ha_core::runtime::{Instant, Runtime};
use ha_core::spi::{
    ClockReading, Collection, CollectionNames, CollectionPage, Listing, Outcome, Page, Renewal, Session, Txn,
};
use ha_core::{Coordinator, Error, Event};

const TTL: Duration = Duration::from_secs(2);
/// The requests for this many locks take longer than a session lives.
const LOCKS: usize = 5_000;
const LONG: Duration = Duration::from_secs(60);

/// Puts a backend behind a queue of requests.
#[derive(Debug)]
struct Busy {
    runtime: Arc<dyn Runtime>,
    /// When the latest request is answered.
    last: Mutex<Instant>,
}

impl Busy {
    async fn queue(&self) {
        let turn = {
            let mut last = self.last.lock().unwrap();
            *last = (*last).max(self.runtime.now()) + Duration::from_millis(1);
            *last
        };
        self.runtime.sleep_until(turn).await;
    }
}

#[async_trait]
impl Hooks for Busy {
    async fn on_renew(&self, session: &Arc<dyn Session>) -> Result<Renewal, Error> {
        self.queue().await;
        session.renew().await
    }

    async fn on_commit(&self, session: &Arc<dyn Session>, txn: Txn) -> Result<Outcome, Error> {
        self.queue().await;
        session.commit(txn).await
    }

    async fn on_list(
        &self,
        session: &Arc<dyn Session>,
        collection: &Collection,
        page: Page,
    ) -> Result<Listing, Error> {
        self.queue().await;
        session.list(collection, page).await
    }

    async fn on_collections(
        &self,
        session: &Arc<dyn Session>,
        page: CollectionPage,
    ) -> Result<CollectionNames, Error> {
        self.queue().await;
        session.collections(page).await
    }

    async fn on_clock(&self, session: &Arc<dyn Session>) -> Result<ClockReading, Error> {
        self.queue().await;
        session.clock().await
    }
}

/// A process that wants [`LOCKS`] free locks in one instant.
struct Burst {
    world: Arc<World>,
    process: NodeId,
    memory: MemoryBackend,
    held: Arc<Mutex<Vec<MutexGuard>>>,
    losses: Arc<AtomicUsize>,
}

impl Burst {
    fn begin() -> Self {
        let world = World::new(1);
        let process = world.add_node(Clock::default());
        let (memory, held, losses) = (MemoryBackend::new(), Arc::default(), Arc::default());
        let burst = Self { world, process, memory, held, losses };
        burst.world.spawn(process, Box::pin(burst.connect_and_ask()));
        burst
    }

    fn connect_and_ask(&self) -> impl Future<Output = ()> + Send + use<> {
        let (world, process, memory) = (Arc::clone(&self.world), self.process, self.memory.clone());
        let (held, losses) = (Arc::clone(&self.held), Arc::clone(&self.losses));
        async move {
            let runtime = world.runtime(process);
            let busy = Busy { runtime: world.runtime(process), last: Mutex::new(runtime.now()) };
            let backend = wrap::with_capabilities(Arc::new(memory), |able| able.commits_inline = false);
            let backend = wrap::with_hooks(backend, Arc::new(busy));
            let builder = Coordinator::builder(backend).node("busy").ttl(TTL).runtime(runtime);
            let node = builder.connect().await.unwrap();
            for number in 0..LOCKS {
                let (mutex, held) = (node.mutex(&format!("lock {number}")).unwrap(), Arc::clone(&held));
                let call = async move {
                    let guard = mutex.acquire().await.unwrap();
                    held.lock().unwrap().push(guard);
                };
                world.spawn(process, Box::pin(call));
            }
            let mut events = node.events();
            while let Some(event) = events.next().await {
                if matches!(event, Event::SessionLost(_)) {
                    losses.fetch_add(1, Ordering::Relaxed);
                }
            }
        }
    }

    fn run(&self, span: Duration) {
        self.world.run_until(self.world.now() + u64::try_from(span.as_nanos()).unwrap());
    }

    fn losses(&self) -> usize {
        self.losses.load(Ordering::Relaxed)
    }
}

#[test]
fn a_burst_of_calls_costs_no_session_when_locks_are_taken_and_when_they_are_dropped() {
    let burst = Burst::begin();
    burst.run(LONG);
    let held = std::mem::take(&mut *burst.held.lock().unwrap());
    assert_eq!((held.len(), burst.losses()), (LOCKS, 0));
    assert!(held.iter().all(|guard| guard.is_valid()));
    drop(held);
    burst.run(LONG);
    assert_eq!(burst.losses(), 0);
    let left = burst.memory.entries("default", &Collection::parse(&["lock", "lock 7"]).unwrap());
    assert_eq!(left, []);
    burst.world.end();
}

#[test]
fn all_calls_are_answered_though_a_session_is_lost_in_the_middle() {
    let burst = Burst::begin();
    burst.run(TTL);
    burst.memory.faults().expire("busy");
    burst.run(LONG);
    assert_eq!((burst.held.lock().unwrap().len(), burst.losses()), (LOCKS, 1));
    burst.world.end();
}
