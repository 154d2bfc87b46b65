//! What the conformance suite leaves out: unusual backends, large collections, and unusual callers.

use std::io::Cursor;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;

use super::{Endpoint, ImportOptions, Mover, Progress, check_export};
use crate::memory::MemoryBackend;
use crate::rate::Rate;
use crate::runtime::{Runtime, TokioRuntime, within};
use crate::spi::{
    Backend, Capabilities, Collection, CollectionNames, CollectionPage, Listing, Name, Naming, Outcome, Page,
    Renewal, Session, SessionId, SessionRequest, StoreCondition, Txn, WatchStream, WatchTarget,
};
use crate::work_set::{DeadLetterFilter, Item, OnDeadLetter};
use crate::{Coordinator, Error, ErrorKind};

const SECOND: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_secs(3_600);

/// A backend as a third party writes it: without hooks or a clock.
#[derive(Debug)]
struct Plain<T> {
    inner: T,
    limits: Arc<Limits>,
}

#[derive(Debug)]
struct Limits {
    bytes: AtomicU64,
    bytes_max: u64,
    /// A larger page takes too long.
    page_bytes_max: usize,
}

impl Limits {
    fn new(bytes_max: u64) -> Self {
        Self { bytes: AtomicU64::new(0), bytes_max, page_bytes_max: usize::MAX }
    }
}

#[async_trait]
impl Backend for Plain<MemoryBackend> {
    // Not forwarded: `on_token_base`, which a store in memory does not use.

    fn capabilities(&self) -> &Capabilities {
        self.inner.capabilities()
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        Ok(Arc::new(Plain {
            inner: self.inner.open_session(request).await?,
            limits: Arc::clone(&self.limits),
        }))
    }
}

#[async_trait]
impl Session for Plain<Arc<dyn Session>> {
    // Not forwarded: `move_hooks`, `clock`, `condition`, `risks`, `catch_up`, `doubts` and
    // Not forwarded: `close_last`, all optional.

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
        let listing = self.inner.list(collection, page).await?;
        if listing.entries().iter().map(|it| it.value().len()).sum::<usize>() > self.limits.page_bytes_max {
            return Err(Error::new(ErrorKind::Unavailable, "list").because("no answer in time"));
        }
        Ok(listing)
    }

    async fn collections(&self, page: CollectionPage) -> Result<CollectionNames, Error> {
        self.inner.collections(page).await
    }

    async fn condition(&self) -> Result<Option<StoreCondition>, Error> {
        Ok(Some(StoreCondition::new(self.limits.bytes.load(Ordering::Relaxed), self.limits.bytes_max)))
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

/// A store that opens a session only at every `period`th attempt.
#[derive(Debug)]
struct Overloaded {
    inner: MemoryBackend,
    period: u64,
    attempts: AtomicU64,
}

#[async_trait]
impl Backend for Overloaded {
    // Not forwarded: `on_token_base`, which a store in memory does not use.

    fn capabilities(&self) -> &Capabilities {
        self.inner.capabilities()
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        if !(self.attempts.fetch_add(1, Ordering::Relaxed) + 1).is_multiple_of(self.period) {
            return Err(Error::new(ErrorKind::Unavailable, "open a session").because("too many connections"));
        }
        self.inner.open_session(request).await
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
    limited(store, &Arc::new(Limits::new(bytes_max)))
}

fn limited(store: &MemoryBackend, limits: &Arc<Limits>) -> Endpoint {
    Endpoint::new(Arc::new(Plain { inner: store.clone(), limits: Arc::clone(limits) }))
}

fn overloaded(store: &MemoryBackend, period: u64) -> Endpoint {
    Endpoint::new(Arc::new(Overloaded { inner: store.clone(), period, attempts: AtomicU64::new(0) }))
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

/// Stores an entry of a recipe that this release does not have.
async fn store_unknown(store: &MemoryBackend, recipe: &str) {
    let name = |text| Name::parse(text).unwrap();
    let request = SessionRequest::observer(name("default"), name("newer"), runtime()).with_ttl(HOUR);
    let session = store.open_session(request).await.unwrap();
    let key = Collection::parse(&[recipe, "a"]).unwrap().key(name("step"));
    assert!(
        session
            .commit(Txn::new().create_persistent(key, "", Naming::Reusable))
            .await
            .unwrap()
            .committed()
            .is_some()
    );
}

fn values() -> Collection {
    Collection::parse(&["store", "values"]).unwrap()
}

fn by_age(store: &MemoryBackend) -> Vec<Name> {
    let mut entries = store.entries("default", &values());
    entries.sort_by_key(|entry| (entry.created(), entry.key().name().clone()));
    entries.iter().map(|entry| entry.key().name().clone()).collect()
}

#[tokio::test]
async fn values_with_random_names_take_few_commits_and_none_comes_after_a_younger_one() {
    let (old, new) = (MemoryBackend::new(), MemoryBackend::new());
    // They also exceed the memory for sorting.
    store_values(&old, (0..401).map(|at| at * 137 % 401)).await;
    mover().move_namespace(&end(&old), &end(&new)).await.unwrap();
    let copies = new.entries("default", &values());
    let created = |name: &Name| copies.iter().find(|it| it.key().name() == name).unwrap().created();
    let mut ages = Vec::from_iter(by_age(&old).iter().map(created));
    assert!(ages.is_sorted());
    assert_eq!(by_age(&new)[..8], by_age(&old)[..8]);
    ages.dedup();
    assert!(ages.len() <= 8 + 401_usize.div_ceil(new.capabilities().operations_max - 1), "{}", ages.len());
}

#[tokio::test]
async fn a_target_that_is_too_small_is_refused_before_anything_changes() {
    let (old, new) = (MemoryBackend::new(), MemoryBackend::new());
    store_values(&old, 0..20).await;
    let error = mover().move_namespace(&end(&old), &plain(&new, 1_024)).await.unwrap_err();
    assert!(error.kind() == ErrorKind::TooLarge && error.to_string().contains("0 KiB are free"), "{error}");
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
    store_unknown(&old, "saga").await;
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
async fn a_backup_shows_the_state_of_its_beginning() {
    let store = MemoryBackend::new();
    store_values(&store, 0..100).await;
    let key = values().key(by_age(&store).remove(99));
    let faults = store.faults();
    let mover = mover().on_progress(move |_| _ = faults.delete("default", &key));
    assert_eq!(mover.export(&end(&store), Vec::new()).await.unwrap().entries, 100);
    assert_eq!(mover.export(&end(&store), Vec::new()).await.unwrap().entries, 99);
}

#[tokio::test]
async fn a_backup_waits_for_its_store_until_the_connect_timeout() {
    let store = MemoryBackend::new();
    store_values(&store, 0..3).await;
    assert_eq!(mover().export(&overloaded(&store, 3), Vec::new()).await.unwrap().entries, 3);
    let impatient = mover().connect_timeout(SECOND / 10);
    let error = impatient.export(&overloaded(&store, u64::MAX), Vec::new()).await.unwrap_err();
    assert!(error.to_string().contains("too many connections"), "{error}");
}

#[tokio::test]
async fn an_export_waits_for_the_store_that_it_has_retired() {
    let store = MemoryBackend::new();
    store_values(&store, 0..3).await;
    assert_eq!(mover().retire_and_export(&overloaded(&store, 3), Vec::new()).await.unwrap().entries, 3);
}

#[tokio::test]
async fn one_error_lists_all_obstacles() {
    let (old, new) = (MemoryBackend::new(), MemoryBackend::new());
    store_values(&old, 0..20).await;
    store_unknown(&old, "saga").await;
    store_unknown(&old, "tale").await;
    store_values(&new, 0..1).await;
    let running = node(&new).await;
    // Without hooks, two stores whose records have the same revisions look like one.
    running.raise_token_base(1).await.unwrap();
    let error = mover().dry_run(&end(&old), &plain(&new, 1_024)).await.unwrap_err().to_string();
    for words in ["5 obstacles", "has data", "has the nodes n", "saga/a/step", "tale/a/step", "KiB are free"]
    {
        assert!(error.contains(words), "{words}: {error}");
    }
}

#[tokio::test]
async fn a_dry_run_estimates_the_pause_and_leaves_no_entry() {
    let (old, new) = (MemoryBackend::new(), MemoryBackend::new());
    store_values(&old, 0..20).await;
    assert!(mover().dry_run(&end(&old), &end(&new)).await.unwrap().pause_ms.is_some());
    assert_eq!(new.entries("default", &Collection::parse(&["_ha", "probe"]).unwrap()), []);
    assert_eq!(mover().move_namespace(&end(&old), &end(&new)).await.unwrap().pause_ms, None);
}

/// The sizes are those that etcd 3.5 has shown for 6,000 items, with a tolerance of a twentieth.
#[test]
fn an_estimate_counts_whole_pages() {
    let etcd = StoreCondition::new(0, 0).with_entry_overhead(160).with_page_bytes(4_096);
    for (payload, percent) in [(1_000, 113), (1_400, 127), (2_100, 176), (4_200, 140)] {
        let entry = payload + 50;
        let estimate = 100 * etcd.size_of_entry(entry) / (entry + 160);
        assert!(estimate.abs_diff(percent) <= percent / 20, "{payload}: {estimate}");
    }
}

#[tokio::test]
async fn a_copy_stops_before_other_clients_and_it_have_filled_the_target() {
    let (old, new) = (MemoryBackend::new(), MemoryBackend::new());
    store_values(&old, 0..20).await;
    let limits = Arc::new(Limits::new(100_000));
    let (target, used) = (limited(&new, &limits), Arc::clone(&limits));
    let filling = mover().on_progress(move |step| {
        if *step == Progress::Retired {
            used.bytes.store(89_000, Ordering::Relaxed);
        }
    });
    let error = filling.move_namespace(&end(&old), &target).await.unwrap_err();
    assert!(
        error.kind() == ErrorKind::TooLarge && error.to_string().contains("call the move off"),
        "{error}"
    );
    assert_eq!(by_age(&new), []);
    limits.bytes.store(0, Ordering::Relaxed);
    assert_eq!(mover().move_namespace(&end(&old), &target).await.unwrap().entries, 20);
}

#[tokio::test]
async fn pages_shrink_until_the_network_delivers_them() {
    let (old, new) = (MemoryBackend::new(), MemoryBackend::new());
    let items =
        (0..500).map(|at| Item::new(format!("{at:03}"), "x".repeat(if at < 300 { 1 } else { 20_000 })));
    let founder = node(&old).await;
    founder.work_set("orders").unwrap().add_all(items).await.unwrap();
    founder.shutdown(HOUR).await.unwrap();
    let limits = Arc::new(Limits { page_bytes_max: 500_000, ..Limits::new(u64::MAX) });
    let moved =
        within(&*runtime(), SECOND * 60, mover().move_namespace(&end(&old), &limited(&new, &limits))).await;
    assert_eq!(moved.expect("the move ends").unwrap().items, 500);
}

#[tokio::test]
async fn dead_letters_of_one_key_are_redriven_in_order_after_a_move() {
    let (old, new) = (MemoryBackend::new(), MemoryBackend::new());
    let ids = Vec::from_iter((10..50).rev().map(|id: u32| id.to_string()));
    let founder = node(&old).await;
    let orders = founder.work_set::<u8>("orders").unwrap();
    orders.enable_keys(OnDeadLetter::Skip).await.unwrap();
    for id in &ids {
        orders.add_all([Item::new(id, 0).key("k")]).await.unwrap();
        assert!(orders.next(1).await.unwrap().remove(0).bury("no").await.unwrap().is_applied());
        sleep(SECOND / 500).await;
    }
    founder.shutdown(HOUR).await.unwrap();
    mover().move_namespace(&end(&old), &end(&new)).await.unwrap();

    let heir = node(&new).await;
    let orders = heir.work_set::<u8>("orders").unwrap();
    assert_eq!(orders.redrive_dead_letters(&DeadLetterFilter::default()).await.unwrap(), 40);
    for id in &ids {
        let claim = orders.next(1).await.unwrap().remove(0);
        assert!(claim.id() == id && claim.complete(&()).await.unwrap().is_applied(), "{}", claim.id());
    }
}

#[tokio::test]
async fn a_done_item_shows_its_token_after_each_move() {
    let stores = [(); 3].map(|()| MemoryBackend::new());
    let operator = node(&stores[0]).await;
    operator.raise_token_base(1 << 40).await.unwrap();
    operator.shutdown(HOUR).await.unwrap();
    let worker = node(&stores[0]).await;
    let orders = worker.work_set::<u8>("orders").unwrap();
    _ = orders.add("first", &0).await.unwrap();
    let claim = orders.next(1).await.unwrap().remove(0);
    assert!(claim.complete(&()).await.unwrap().is_applied());
    worker.shutdown(HOUR).await.unwrap();

    for pair in stores.windows(2) {
        mover().move_namespace(&end(&pair[0]), &end(&pair[1])).await.unwrap();
        let heir = node(&pair[1]).await;
        let item = heir.inspect().items("orders", None, None, 1).await.unwrap().found.items.remove(0);
        assert_eq!(item.token, Some(claim.grant().token()));
        heir.shutdown(HOUR).await.unwrap();
    }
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
async fn a_call_off_keeps_the_copy_of_a_source_that_has_lost_its_data() {
    let (old, new) = (MemoryBackend::new(), MemoryBackend::new());
    store_values(&old, 0..3).await;
    move_and_panic(&old, &new).await;
    let emptied = MemoryBackend::new();
    let error = mover().move_namespace(&end(&emptied), &end(&new)).await.unwrap_err();
    assert!(error.to_string().contains("call the move off"), "{error}");
    assert!(mover().call_off(&end(&emptied), &end(&new)).await.unwrap());
    assert_eq!(mover().export(&end(&new), Vec::new()).await.unwrap().entries, 3);
}

#[tokio::test]
async fn a_backup_replaces_a_namespace_that_has_lost_its_tokens_only_with_a_base() {
    let store = MemoryBackend::new();
    store_values(&store, 0..3).await;
    let mut file = Vec::new();
    mover().export(&end(&store), &mut file).await.unwrap();
    store.faults().lose("default", Duration::ZERO, |_| true);
    store_values(&store, 0..9).await;
    let mut options = ImportOptions { replace: true, ..ImportOptions::default() };
    let error = mover().import_with(Cursor::new(&file), &end(&store), &options).await.unwrap_err();
    assert!(error.to_string().contains("--token-base"), "{error}");
    options.token_base = Some(1_000);
    mover().import_with(Cursor::new(&file), &end(&store), &options).await.unwrap();
    assert_eq!(by_age(&store).len(), 3);
}

#[tokio::test]
async fn an_export_replaces_only_that_of_the_same_namespace_also_after_a_move_or_a_restore() {
    let [first, second, third, other] = [(); 4].map(|()| MemoryBackend::new());
    store_values(&first, 0..3).await;
    let mut file = Vec::new();
    mover().export(&end(&first), &mut file).await.unwrap();
    let nightly = mover().replacing(check_export(&file[..]).unwrap());
    let refusal = async |store| nightly.export(&end(store), Vec::new()).await.err().map(|error| error.kind());
    assert_eq!(refusal(&first).await, None);
    store_values(&other, 0..3).await;
    assert_eq!(refusal(&other).await, Some(ErrorKind::InUse));
    mover().move_namespace(&end(&first), &end(&second)).await.unwrap();
    assert_eq!(refusal(&second).await, None);
    second.faults().lose("default", Duration::ZERO, |_| true);
    store_values(&second, 0..1).await;
    assert_eq!(refusal(&second).await, Some(ErrorKind::InUse));
    mover().import(Cursor::new(&file), &end(&third), Some(1_000)).await.unwrap();
    assert_eq!(refusal(&third).await, None);
}

#[tokio::test]
#[expect(clippy::disallowed_methods, reason = "the handle of the task shows its panic")]
async fn a_replacement_that_has_deleted_data_is_called_off_only_on_request() {
    let store = MemoryBackend::new();
    store_values(&store, 0..3).await;
    let mut file = Vec::new();
    mover().export(&end(&store), &mut file).await.unwrap();
    let (panicking, target) =
        (mover().on_progress(|step| assert_ne!(*step, Progress::Verifying)), end(&store));
    let options = ImportOptions { replace: true, ..ImportOptions::default() };
    let import = async move { panicking.import_with(Cursor::new(file), &target, &options).await };
    assert!(tokio::spawn(import).await.unwrap_err().is_panic());
    let called_off = mover().call_off(&end(&MemoryBackend::new()), &end(&store)).await;
    for error in [mover().reopen(&end(&store)).await.unwrap_err(), called_off.unwrap_err()] {
        assert!(error.to_string().contains("would be empty"), "{error}");
    }
    assert!(mover().discarding_data().reopen(&end(&store)).await.unwrap());
    assert!(by_age(&store).is_empty());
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
