//! What the conformance suite leaves out: unusual backends, large collections, and unusual callers.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;

use super::{Endpoint, Mover, Progress};
use crate::memory::MemoryBackend;
use crate::rate::Rate;
use crate::runtime::{Runtime, TokioRuntime, within};
use crate::spi::{
    Backend, Capabilities, Collection, CollectionNames, CollectionPage, Listing, Name, Naming, Outcome, Page,
    Renewal, Session, SessionId, SessionRequest, StoreCondition, Txn, WatchStream, WatchTarget,
};
use crate::{Coordinator, Error, ErrorKind};

const SECOND: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_secs(3_600);

/// A backend as a third party writes it: without hooks or a clock, and with room for `bytes_max`.
#[derive(Debug)]
struct Plain<T> {
    inner: T,
    bytes_max: u64,
}

#[async_trait]
impl Backend for Plain<MemoryBackend> {
    fn capabilities(&self) -> &Capabilities {
        self.inner.capabilities()
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        Ok(Arc::new(Plain { inner: self.inner.open_session(request).await?, bytes_max: self.bytes_max }))
    }
}

#[async_trait]
impl Session for Plain<Arc<dyn Session>> {
    // Not forwarded: `move_hooks`, `clock`, `condition`, `catch_up`, `doubts` and `close_last`, all optional.

    fn id(&self) -> &SessionId {
        self.inner.id()
    }

    fn ttl(&self) -> Option<Duration> {
        self.inner.ttl()
    }

    async fn renew(&self) -> Result<Renewal, Error> {
        self.inner.renew().await
    }

    async fn commit(&self, txn: Txn) -> Result<Outcome, Error> {
        self.inner.commit(txn).await
    }

    async fn list(&self, collection: &Collection, page: Page) -> Result<Listing, Error> {
        self.inner.list(collection, page).await
    }

    async fn collections(&self, page: CollectionPage) -> Result<CollectionNames, Error> {
        self.inner.collections(page).await
    }

    async fn condition(&self) -> Result<Option<StoreCondition>, Error> {
        Ok(Some(StoreCondition::new(0, self.bytes_max)))
    }

    fn watch(&self, target: WatchTarget) -> WatchStream {
        self.inner.watch(target)
    }

    async fn end(&self, other: &SessionId) -> Result<(), Error> {
        self.inner.end(other).await
    }

    async fn close(&self) -> Result<(), Error> {
        self.inner.close().await
    }
}

fn runtime() -> Arc<dyn Runtime> {
    Arc::new(TokioRuntime::current().unwrap())
}

async fn sleep(span: Duration) {
    let runtime = runtime();
    runtime.sleep_until(runtime.now() + span).await;
}

fn mover() -> Mover {
    Mover::new("default").unwrap().runtime(runtime())
}

fn end(store: &MemoryBackend) -> Endpoint {
    Endpoint::new(Arc::new(store.clone()))
}

fn plain(store: &MemoryBackend, bytes_max: u64) -> Endpoint {
    Endpoint::new(Arc::new(Plain { inner: store.clone(), bytes_max }))
}

async fn node(store: &MemoryBackend) -> Coordinator {
    Coordinator::builder(Arc::new(store.clone())).node("n").runtime(runtime()).connect().await.unwrap()
}

async fn store_values(store: &MemoryBackend, names: impl IntoIterator<Item = u32>) {
    let node = node(store).await;
    for name in names {
        let values = node.store().documents("values").unwrap();
        assert!(values.create(&name.to_string(), &"x".repeat(100)).await.unwrap().is_done());
    }
    node.shutdown(HOUR).await.unwrap();
}

fn by_age(store: &MemoryBackend) -> Vec<Name> {
    let mut entries = store.entries("default", &Collection::parse(&["store", "values"]).unwrap());
    entries.sort_by_key(|entry| (entry.created(), entry.key().name().clone()));
    entries.iter().map(|entry| entry.key().name().clone()).collect()
}

#[tokio::test]
async fn values_keep_their_order_though_they_exceed_the_memory_for_sorting() {
    let (old, new) = (MemoryBackend::new(), MemoryBackend::new());
    store_values(&old, (0..101).map(|at| at * 37 % 101)).await;
    mover().move_namespace(&end(&old), &end(&new)).await.unwrap();
    assert_eq!((by_age(&new).len(), by_age(&new)), (101, by_age(&old)));
}

#[tokio::test]
async fn a_target_that_is_too_small_is_refused_before_anything_changes() {
    let (old, new) = (MemoryBackend::new(), MemoryBackend::new());
    store_values(&old, 0..20).await;
    let error = mover().move_namespace(&end(&old), &plain(&new, 1_024)).await.unwrap_err();
    assert!(error.kind() == ErrorKind::TooLarge && error.to_string().contains("1 KiB are free"), "{error}");
    for store in [&old, &new] {
        node(store).await;
    }
}

#[tokio::test]
async fn without_hooks_a_move_waits_for_the_names_of_nodes() {
    let (old, new) = (MemoryBackend::new(), MemoryBackend::new());
    store_values(&old, 0..3).await;
    let error = mover().move_namespace(&plain(&old, u64::MAX), &plain(&old, u64::MAX)).await.unwrap_err();
    assert!(error.to_string().contains("it is the source"), "{error}");

    let (running, (tell, mut told)) = (node(&old).await, tokio::sync::mpsc::unbounded_channel());
    let mover = mover().ttl(SECOND).on_progress(move |step| drop(tell.send(step.clone())));
    let stop = async {
        while told.recv().await != Some(Progress::WaitingForNodes { nodes: vec!["n".into()] }) {}
        sleep(SECOND * 2).await;
        assert!(by_age(&new).is_empty());
        running.shutdown(HOUR).await.unwrap();
    };
    let (from, to) = (plain(&old, u64::MAX), plain(&new, u64::MAX));
    tokio::join!(biased; mover.move_namespace(&from, &to), stop).0.unwrap();
    assert_eq!(by_age(&new), by_age(&old));
}

#[tokio::test]
async fn an_entry_of_an_unknown_recipe_is_refused_before_anything_changes() {
    let (old, new) = (MemoryBackend::new(), MemoryBackend::new());
    store_values(&old, 0..1).await;
    let name = |text| Name::parse(text).unwrap();
    let request = SessionRequest::observer(name("default"), name("newer"), runtime()).with_ttl(HOUR);
    let (session, key) =
        (old.open_session(request).await.unwrap(), Collection::parse(&["saga", "a"]).unwrap());
    let txn = Txn::new().create_persistent(key.key(name("step")), "", Naming::Reusable);
    assert!(session.commit(txn).await.unwrap().committed().is_some());

    let error = mover().move_namespace(&end(&old), &end(&new)).await.unwrap_err();
    assert!(error.kind() == ErrorKind::Incompatible && error.to_string().contains("saga/a/step"), "{error}");
    node(&old).await;
}

#[tokio::test]
async fn a_use_of_a_rate_keeps_its_age() {
    let (old, new) = (MemoryBackend::new(), MemoryBackend::new());
    // Returns whether the rates of one use in a second and of one in an hour allow a use.
    let try_both = async |store| {
        let (node, mut allowed) = (node(store).await, Vec::new());
        for (name, span) in [("short", SECOND), ("long", HOUR)] {
            let limit = node.rate_limit(name, Rate::new(1, span).unwrap()).unwrap();
            allowed.push(limit.try_acquire().await.unwrap());
        }
        node.shutdown(HOUR).await.unwrap();
        allowed
    };
    let began = runtime().now();
    assert_eq!(try_both(&old).await, [true, true]);
    // A slow use has a longer grace.
    sleep(SECOND * 3 + runtime().now().saturating_since(began) * 4).await;
    mover().move_namespace(&end(&old), &end(&new)).await.unwrap();
    assert_eq!(try_both(&new).await, [true, false]);
}

#[tokio::test]
async fn an_export_of_a_namespace_that_changes_is_refused() {
    let store = MemoryBackend::new();
    store_values(&store, 0..3).await;
    let (faults, key) =
        (store.faults(), Collection::parse(&["store", "values"]).unwrap().key(by_age(&store).remove(0)));
    let mover =
        mover().on_progress(move |step| _ = *step == Progress::Verifying && faults.delete("default", &key));
    assert_eq!(mover.export(&end(&store), Vec::new()).await.unwrap_err().kind(), ErrorKind::InUse);
    assert_eq!(mover.export(&end(&store), Vec::new()).await.unwrap().entries, 2);
}

/// Begins a move whose callback panics before the verification.
#[expect(clippy::disallowed_methods, reason = "the handle of the task shows its panic")]
async fn move_and_panic(old: &MemoryBackend, new: &MemoryBackend) {
    let mover = mover().on_progress(|step| assert_ne!(*step, Progress::Verifying));
    let (from, to) = (end(old), end(new));
    let moving = tokio::spawn(async move { mover.move_namespace(&from, &to).await });
    assert!(moving.await.unwrap_err().is_panic());
}

#[tokio::test]
async fn a_move_continues_after_its_callback_has_panicked() {
    let (old, new) = (MemoryBackend::new(), MemoryBackend::new());
    store_values(&old, 0..3).await;
    move_and_panic(&old, &new).await;
    assert!(!mover().move_namespace(&end(&old), &end(&new)).await.unwrap().was_done);
    assert_eq!((by_age(&new).len(), by_age(&new)), (3, by_age(&old)));
}

#[tokio::test]
async fn a_dropped_connect_stops_waiting_for_a_move() {
    let (old, new) = (MemoryBackend::new(), MemoryBackend::new());
    store_values(&old, 0..1).await;
    move_and_panic(&old, &new).await;

    let backend = Arc::new(new.clone());
    let connect = Coordinator::builder(backend.clone()).node("n").runtime(runtime()).connect();
    assert!(within(&*runtime(), SECOND, connect).await.is_none());
    let ended = async {
        while Arc::strong_count(&backend) > 1 {
            sleep(SECOND / 100).await;
        }
    };
    within(&*runtime(), SECOND * 60, ended).await.expect("the supervisor ends");
}
