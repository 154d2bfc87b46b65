use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use async_trait::async_trait;
use tokio::sync::oneshot;

use crate::coordinator::Coordinator;
use crate::error::{Error, ErrorKind};
use crate::memory::MemoryBackend;
use crate::runtime::Runtime;
use crate::session::{Control, Event, Standing};
use crate::spi::{Backend, Capabilities, Collection, Name, Page, Session, SessionRequest};
use crate::testing::model_test::{Manual, Unreliable};

struct Client {
    runtime: Manual,
    backend: Unreliable,
    node: Coordinator,
}

impl Client {
    fn new() -> Self {
        let (runtime, backend) = (Manual::default(), Unreliable::default());
        let connect = Coordinator::builder(Arc::new(backend.clone()))
            .node("a")
            .runtime(Arc::new(runtime.clone()))
            .connect();
        let node = runtime.block_on(connect).unwrap();
        Self { runtime, backend, node }
    }

    /// How many entries others see in the collection.
    fn count(&self, collection: &[&str]) -> usize {
        let name = |text| Name::parse(text).unwrap();
        let request = SessionRequest::observer(name("default"), name("b"), Arc::new(self.runtime.clone()));
        let session = self.runtime.block_on(self.backend.open_session(request)).unwrap();
        let collection = Collection::parse(collection).unwrap();
        let listing = self.runtime.block_on(session.list(&collection, Page::by_name(10))).unwrap();
        listing.entries().iter().filter(|entry| entry.owner().is_some()).count()
    }

    fn refuse(&self, commits: usize) {
        self.backend.connection.refused.store(commits, Ordering::SeqCst);
    }
}

#[test]
fn a_lock_is_released_though_the_release_is_refused_at_first_and_nobody_has_a_handle_any_more() {
    let client = Client::new();
    let guard = client.runtime.block_on(client.node.mutex("m").unwrap().acquire()).unwrap();
    assert_eq!(client.count(&["lock", "m"]), 1);
    client.refuse(3);
    drop(guard);
    assert_eq!(client.count(&["lock", "m"]), 1);
    client.runtime.advance(Duration::from_secs(1));
    assert_eq!(client.count(&["lock", "m"]), 0);
}

#[test]
fn leadership_is_resigned_though_that_is_refused_at_first_and_nobody_has_a_handle_any_more() {
    let client = Client::new();
    let leadership = client.runtime.block_on(client.node.election("e").unwrap().campaign()).unwrap();
    assert_eq!(client.count(&["election", "e", "record"]), 1);
    client.refuse(3);
    drop(leadership);
    client.runtime.advance(Duration::from_secs(1));
    assert_eq!(client.count(&["election", "e", "record"]), 0);
}

#[test]
fn a_session_that_was_opened_for_a_service_that_is_no_longer_healthy_grants_nothing() {
    let client = Client::new();
    client.backend.connection.shut.store(true, Ordering::SeqCst);
    client.node.shared().control(Control::SessionLost { epoch: 1 });
    client.runtime.run();
    client.node.shared().control(Control::Health(false));
    client.runtime.run();
    client.backend.connection.shut.store(false, Ordering::SeqCst);
    client.runtime.run();
    assert_eq!(client.node.health().session, None);
    client.node.shared().control(Control::Health(true));
    client.runtime.run();
    assert_eq!(client.node.health().session, Some(Standing::Healthy));
}

#[test]
fn a_shutdown_releases_what_is_released_and_answers_those_who_wait() {
    let client = Client::new();
    let mutex = client.node.mutex("m").unwrap();
    let guard = client.runtime.block_on(mutex.acquire()).unwrap();
    let mut waiting = Box::pin(mutex.acquire());
    let mut shutdown = Box::pin(client.node.shutdown(Duration::from_secs(5)));
    let poll = |future: &mut dyn FnMut(&mut std::task::Context<'_>) -> bool| {
        future(&mut std::task::Context::from_waker(std::task::Waker::noop()))
    };
    assert!(!poll(&mut |cx| waiting.as_mut().poll(cx).is_ready()));
    assert!(!poll(&mut |cx| shutdown.as_mut().poll(cx).is_ready()));
    let refused = client.runtime.block_on(waiting).unwrap_err();
    assert_eq!(refused.kind(), ErrorKind::Closed);
    assert!(!guard.is_valid());
    assert!(!poll(&mut |cx| shutdown.as_mut().poll(cx).is_ready()), "a guard is still held");
    drop(guard);
    client.runtime.block_on(shutdown).unwrap();
    assert_eq!(client.count(&["lock", "m"]), 0);
}

#[test]
fn a_shutdown_ends_at_its_deadline_though_a_guard_is_kept() {
    let client = Client::new();
    let guard = client.runtime.block_on(client.node.mutex("m").unwrap().acquire()).unwrap();
    let mut shutdown = Box::pin(client.node.shutdown(Duration::from_secs(5)));
    let mut context = std::task::Context::from_waker(std::task::Waker::noop());
    assert!(shutdown.as_mut().poll(&mut context).is_pending());
    client.runtime.advance(Duration::from_millis(5_100));
    assert_eq!(client.runtime.block_on(shutdown).unwrap_err().kind(), ErrorKind::Timeout);
    assert_eq!(client.count(&["lock", "m"]), 0);
    client.runtime.block_on(guard.release()).unwrap();
}

#[test]
fn a_runtime_that_is_torn_down_ends_what_is_held_and_leaves_nothing_behind() {
    let client = Client::new();
    let mutex = client.node.mutex("m").unwrap();
    let guard = client.runtime.block_on(mutex.acquire()).unwrap();
    let mut waiting = Box::pin(mutex.acquire());
    let mut context = std::task::Context::from_waker(std::task::Waker::noop());
    assert!(waiting.as_mut().poll(&mut context).is_pending());
    let shared = Arc::downgrade(client.node.shared());
    client.runtime.tear_down();
    assert!(!guard.is_valid());
    assert_eq!(client.runtime.block_on(waiting).unwrap_err().kind(), ErrorKind::Closed);
    client.runtime.block_on(guard.release()).unwrap();
    drop((mutex, client.node));
    // Tasks that were spawned meanwhile never ran.
    client.runtime.tear_down();
    assert!(shared.upgrade().is_none(), "an engine keeps itself and the coordinator alive");
}

/// A server that refuses connections, and a backend that keeps retrying for a time, or forever.
#[derive(Debug)]
struct Refusing {
    memory: MemoryBackend,
    tries_for: Option<Duration>,
}

#[async_trait]
impl Backend for Refusing {
    fn capabilities(&self) -> &Capabilities {
        self.memory.capabilities()
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        let refused = || Error::new(ErrorKind::Unavailable, "open a session").because("connection refused");
        request.attempt_failed(refused());
        match self.tries_for {
            Some(time) => request.runtime.sleep_until(request.runtime.now() + time).await,
            None => std::future::pending().await,
        }
        Err(refused())
    }
}

#[test]
fn connecting_ends_at_its_timeout_and_names_the_cause_that_the_backend_has_met() {
    for tries_for in [None, Some(Duration::from_millis(1_500)), Some(Duration::from_millis(10))] {
        let runtime = Manual::default();
        let connecting = Coordinator::builder(Arc::new(Refusing { memory: MemoryBackend::new(), tries_for }))
            .connect_timeout(Duration::from_secs(2))
            .runtime(Arc::new(runtime.clone()))
            .connect();
        let (done, mut answer) = oneshot::channel();
        runtime.spawn("test", Box::pin(async move { drop(done.send(connecting.await.map(drop))) }));
        runtime.advance(Duration::from_millis(2_010));
        let error = answer.try_recv().expect("an answer in time").unwrap_err();
        assert_eq!(error.kind(), ErrorKind::Unavailable);
        assert!(error.to_string().contains("connection refused"), "{tries_for:?}: {error}");
    }
}

#[test]
fn a_store_that_grants_nothing_yet_can_be_connected_to_and_a_lock_waits() {
    let client = Client::new();
    let hold = Duration::from_secs(10);
    client.backend.memory.faults().forget("default", 0, hold);
    let other = Coordinator::builder(Arc::new(client.backend.clone()))
        .node("b")
        .runtime(Arc::new(client.runtime.clone()))
        .connect();
    // The clock stands still here.
    let other = client.runtime.block_on(other).unwrap();
    let mutex = other.mutex("m").unwrap();
    let mut waiting = Box::pin(mutex.acquire());
    let mut context = std::task::Context::from_waker(std::task::Waker::noop());
    assert!(waiting.as_mut().poll(&mut context).is_pending());
    client.runtime.advance(hold - Duration::from_secs(1));
    assert!(waiting.as_mut().poll(&mut context).is_pending(), "a forgotten holder may believe in its lock");
    client.runtime.advance(Duration::from_secs(2));
    assert!(client.runtime.block_on(waiting).unwrap().is_valid());
    assert_eq!(client.count(&["_ha", "nodes", "b"]), 1, "the name was taken as soon as that was possible");
}

#[test]
fn of_two_processes_that_connect_under_one_name_during_a_hold_one_is_refused_after_it() {
    let client = Client::new();
    client.backend.memory.faults().forget("default", 0, Duration::from_secs(10));
    let twins = [(); 2].map(|()| {
        let builder = Coordinator::builder(Arc::new(client.backend.clone())).node("twin");
        client.runtime.block_on(builder.runtime(Arc::new(client.runtime.clone())).connect()).unwrap()
    });
    let mut events = twins.each_ref().map(Coordinator::events);
    client.runtime.advance(Duration::from_secs(60));
    let refused = twins.iter().position(|twin| twin.health().session.is_none()).expect("one has no session");
    assert_eq!(twins[1 - refused].health().session, Some(Standing::Healthy));
    let cause = loop {
        if let Event::OpenFailed { cause } = client.runtime.block_on(events[refused].next()).unwrap() {
            break cause;
        }
    };
    assert!(cause.contains("a live process has the same name"), "{cause}");
}

#[test]
fn a_session_that_ends_while_a_work_set_reconciles_does_not_cost_the_later_ones() {
    let client = Client::new();
    let (runtime, faults) = (&client.runtime, client.backend.memory.faults());
    let work = client.node.work_set::<u8>("w").unwrap();
    assert!(runtime.block_on(work.add("a", &1)).unwrap().is_new());
    let _claims = runtime.block_on(work.next(1)).unwrap();
    faults.slow("a", Duration::from_millis(300), Duration::from_millis(300));
    faults.forget("default", 0, Duration::from_secs(1));
    runtime.advance(Duration::from_millis(500));
    assert!(client.node.shared().is_reconciling());
    faults.expire("a");
    runtime.advance(Duration::from_secs(5));
    let next = faults.sessions("default", "a");
    runtime.advance(Duration::from_secs(60));
    assert_eq!(next.len(), 1);
    assert_eq!(faults.sessions("default", "a"), next, "renewals must keep the next session");
}

#[test]
fn a_hold_that_the_store_prolongs_still_shows() {
    let Client { runtime, node, .. } = Client::new();
    let lineage = node.shared().lineage();
    assert!(!node.health().recovering);
    node.shared().observe(lineage.held_until(runtime.now() + Duration::from_secs(1)));
    assert!(node.health().recovering, "a hold counts without a new generation");
}
