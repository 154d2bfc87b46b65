//! Backups of the store under test, and restores into it.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Cursor;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_core::backend::lock;
use ha_core::memory::MemoryBackend;
use ha_core::moving::{Endpoint, ImportOptions, Mover, Progress};
use ha_core::spi::Backend;
use ha_core::work_set::{DeadLetterFilter, Item, OnDeadLetter, Retention, Status, WorkSet};
use ha_core::{Coordinator, ErrorKind};
use tokio::sync::watch;
use tokio::time::sleep;

use crate::cases::common::COLLECTIONS;
use crate::fixtures::{Context, Counting, HOUR};
use crate::verbs::refused;

crate::case::cases! {
    "backups";
    a_busy_namespace_is_backed_up { guarantee: "G384", needs: [COLLECTIONS] }
    twenty_backups_of_a_busy_namespace_all_succeed { guarantee: "G384", needs: [COLLECTIONS] }
    a_backup_without_a_snapshot_follows_items_that_overtake_it { guarantee: "G384", needs: [COLLECTIONS] }
    a_backup_without_a_snapshot_keeps_the_order_of_keys_under_a_short_retention { guarantee: "G384", needs: [COLLECTIONS] }
    a_backup_without_a_snapshot_forks_no_chain_under_a_short_retention { guarantee: "G384", needs: [COLLECTIONS] }
    a_backup_without_a_snapshot_keeps_each_state_of_an_item { guarantee: "G384", needs: [COLLECTIONS] }
    a_backup_replaces_its_namespace_once_the_nodes_have_stopped { guarantee: "G385", needs: [COLLECTIONS] }
    a_second_restore_is_refused_and_another_namespace_is_not { guarantee: "G385", needs: [COLLECTIONS] }
}

const KEYS: u32 = 7;
/// The producer stays this far ahead of the workers.
const BACKLOG: usize = 12;
/// A store of at most this size gets only few orders, because it may write its whole state each time.
const SMALL_BYTES: u64 = 16 << 20;
const FEW_ORDERS: u32 = 24;
/// The time that a handler takes, and that a slow backup takes for each page.
const MOMENT: Duration = Duration::from_millis(2);
/// It is above the revisions of every store.
const TOKEN_BASE: u64 = 1 << 60;

/// The id of an order. Ids do not sort by age, so new items appear on both sides of a reader.
fn order(number: u32) -> String {
    format!("{:02x}-{number}", number.wrapping_mul(151) % 256)
}

/// The id of the item that the completion of an order adds.
fn receipt(number: u32) -> String {
    format!("{:02x}-receipt-{number}", number.wrapping_mul(89) % 256)
}

/// The payload of an item: the number of an order, and whether the item is its receipt.
type Job = (u32, bool);

fn jobs(node: &Coordinator) -> WorkSet<Job> {
    node.work_set("jobs").unwrap()
}

/// The handler of an order adds to this work-set, whose name sorts first.
fn mails(node: &Coordinator) -> WorkSet<()> {
    node.work_set("a-mails").unwrap()
}

fn mover(cx: &Context) -> Mover {
    let mover = Mover::new(cx.namespace().as_str()).unwrap().runtime(cx.request("mover").runtime);
    mover.ttl(cx.ttl()).connect_timeout(cx.ttl() * 10)
}

fn without_snapshots(cx: &Context) -> Arc<dyn Backend> {
    Counting::slow_and_without_hooks(cx.connect_as("mover"), MOMENT)
}

async fn back_up(cx: &Context, backend: Arc<dyn Backend>) -> Vec<u8> {
    let mut file = Vec::new();
    mover(cx).export(&Endpoint::new(backend), &mut file).await.unwrap();
    file
}

/// Restores `file` into a new store in memory, and connects to that.
async fn restore(cx: &Context, file: Vec<u8>) -> Coordinator {
    let store = Arc::new(MemoryBackend::new());
    mover(cx).import(Cursor::new(file), &Endpoint::new(store.clone()), Some(TOKEN_BASE)).await.unwrap();
    cx.builder_on(store, "heir").connect().await.unwrap()
}

/// What the store has acknowledged.
#[derive(Clone, Debug, Default)]
struct Acknowledged {
    /// The orders below this number.
    added: u32,
    done: BTreeSet<u32>,
}

/// A producer and three workers.
struct Service {
    acknowledged: Mutex<Acknowledged>,
    /// The producer stops at this number, so that a slow backup does not face more and more items.
    orders: AtomicU32,
    /// `None` keeps each done item.
    retention: Option<Retention>,
}

impl Service {
    /// Runs until it is dropped.
    async fn run(&self, cx: &Context) {
        let producer = cx.node("producer").await;
        jobs(&producer).enable_keys(OnDeadLetter::Block).await.unwrap();
        let workers = ["a", "b", "c"].map(|name| Box::pin(self.work(cx, name)));
        tokio::join!(biased; self.produce(&producer), futures_util::future::join_all(workers));
    }

    async fn produce(&self, node: &Coordinator) {
        for number in 0.. {
            while number >= self.orders.load(Ordering::Relaxed)
                || number as usize >= lock(&self.acknowledged).done.len() + BACKLOG
            {
                sleep(MOMENT).await;
            }
            let item = Item::new(order(number), (number, false)).key(format!("key-{}", number % KEYS));
            jobs(node).add_all([item]).await.unwrap();
            lock(&self.acknowledged).added = number + 1;
        }
    }

    async fn work(&self, cx: &Context, name: &str) {
        let node = cx.node(name).await;
        let jobs = jobs(&node).retention(self.retention.unwrap_or_default());
        loop {
            let claim = jobs.next(1).await.unwrap().remove(0);
            let (number, is_receipt) = *claim.item();
            sleep(MOMENT).await;
            if !is_receipt {
                _ = mails(&node).add(&order(number), &()).await.unwrap();
            }
            let next = (!is_receipt).then(|| Item::new(receipt(number), (number, true)));
            if claim.complete_and_add(&(), next).await.unwrap().is_applied() && !is_receipt {
                lock(&self.acknowledged).done.insert(number);
            }
        }
    }

    /// Waits until more than `count` orders are done.
    async fn done_beyond(&self, count: usize) {
        while lock(&self.acknowledged).done.len() == count {
            sleep(MOMENT).await;
        }
    }

    /// Makes `count` backups while the service handles `orders`, and then restores each.
    async fn back_up(&self, cx: &Context, count: u32, orders: u32, backend: impl Fn() -> Arc<dyn Backend>) {
        let condition = cx.observer().await.condition().await.unwrap();
        let is_small = condition.is_some_and(|it| it.bytes_max <= SMALL_BYTES);
        let share = if is_small { orders.min(FEW_ORDERS) } else { orders } / count;
        let backups = async {
            let mut backups = Vec::new();
            for _ in 0..count {
                let done = lock(&self.acknowledged).done.len();
                self.orders.fetch_add(share, Ordering::Relaxed);
                cx.within("an order is done", 30, self.done_beyond(done)).await;
                let before = lock(&self.acknowledged).clone();
                let file = back_up(cx, backend()).await;
                backups.push((file, before, lock(&self.acknowledged).added + 1));
            }
            backups
        };
        let backups = tokio::select! {
            biased;
            backups = Box::pin(backups) => backups,
            () = Box::pin(self.run(cx)) => unreachable!("the service has no end"),
        };
        for (file, before, added) in backups {
            let heir = restore(cx, file).await;
            self.judge(&heir, &before, added).await;
            heir.shutdown(HOUR).await.unwrap();
        }
    }

    /// Checks a restored work-set. Its backup began after `before`, and has no order from `added` on.
    async fn judge(&self, heir: &Coordinator, before: &Acknowledged, added: u32) {
        let jobs = jobs(heir);
        let is_done =
            async |id: String| Some(matches!(jobs.get(&id).await.unwrap()?.status(), Status::Done(_)));
        let mut states = Vec::new();
        for number in 0..added {
            states.push((is_done(order(number)).await, is_done(receipt(number)).await));
        }
        let keeps_all = self.retention.is_none();
        for (number, (state, receipt)) in (0..).zip(&states) {
            assert!(state.is_some() || number >= before.added || !keeps_all, "the order {number} is missing");
            assert!(*state != Some(false) || !before.done.contains(&number), "the order {number} runs again");
            if *state == Some(true) {
                assert!(
                    mails(heir).get(&order(number)).await.unwrap().is_some(),
                    "{number} is done without its mail"
                );
                assert!(receipt.is_some() || !keeps_all, "the order {number} is done without its receipt");
                let mut earlier =
                    (number % KEYS..number).step_by(KEYS as usize).map(|it| states[it as usize].0);
                assert!(
                    earlier.all(|it| it == Some(true) || (it.is_none() && !keeps_all)),
                    "{number} has overtaken"
                );
            }
        }
        let count =
            |is_done| states.iter().flat_map(|(a, b)| [a, b]).filter(|it| **it == Some(is_done)).count();
        let stats = jobs.stats().await.unwrap();
        assert_eq!((stats.ready + stats.claimed, stats.done), (count(false) as u64, count(true) as u64));

        let mut latest = BTreeMap::new();
        for _ in 0..count(false) {
            let claim = jobs.next(1).await.unwrap().remove(0);
            let (number, is_receipt) = *claim.item();
            assert!(
                is_receipt || latest.insert(number % KEYS, number) < Some(number),
                "{number} is out of order"
            );
            assert!(claim.complete(&()).await.unwrap().is_applied());
        }
        assert!(jobs.stats().await.unwrap().is_drained());
    }
}

fn service(retention: Option<Retention>) -> Service {
    Service { acknowledged: Mutex::default(), orders: AtomicU32::new(0), retention }
}

async fn a_busy_namespace_is_backed_up(cx: Context) {
    service(None).back_up(&cx, 2, 24, || cx.connect_as("mover")).await;
}

async fn twenty_backups_of_a_busy_namespace_all_succeed(cx: Context) {
    service(None).back_up(&cx, 20, 160, || cx.connect_as("mover")).await;
}

async fn a_backup_without_a_snapshot_follows_items_that_overtake_it(cx: Context) {
    service(None).back_up(&cx, 3, 180, || without_snapshots(&cx)).await;
}

async fn a_backup_without_a_snapshot_keeps_the_order_of_keys_under_a_short_retention(cx: Context) {
    let mut retention = Retention::default();
    retention.count = 4;
    service(Some(retention)).back_up(&cx, 6, 240, || without_snapshots(&cx)).await;
}

async fn a_backup_without_a_snapshot_keeps_each_state_of_an_item(cx: Context) {
    let node = cx.node("founder").await;
    let items = node.work_set::<u8>("items").unwrap();
    items.enable_keys(OnDeadLetter::Block).await.unwrap();
    let queued = Vec::from_iter((0..40).map(|number| format!("queued-{}", 99 - number)));
    items.add_all([Item::new("dead", 0).key("k")]).await.unwrap();
    assert!(items.next(1).await.unwrap().remove(0).bury("it is broken").await.unwrap().is_applied());
    items.add_all(queued.iter().map(|id| Item::new(id, 0).key("k"))).await.unwrap();
    items.add_all(["z-claimed", "y", "x"].map(|id| Item::new(id, 0))).await.unwrap();
    let _claimed = items.next(1).await.unwrap();
    items.add_all([Item::new("delayed", 0).after(HOUR), Item::new("urgent", 0).priority(9)]).await.unwrap();

    let heir = restore(&cx, back_up(&cx, without_snapshots(&cx)).await).await;
    let items = heir.work_set::<u8>("items").unwrap();
    let finish = async |count| {
        let mut ids = Vec::new();
        for _ in 0..count {
            let claim = cx.within("an item is ready", 10, items.next(1)).await.unwrap().remove(0);
            assert!(claim.complete(&()).await.unwrap().is_applied());
            ids.push(claim.id().to_owned());
        }
        ids
    };
    assert_eq!(finish(4).await, ["urgent", "z-claimed", "y", "x"]);
    assert!(items.claim(1).await.unwrap().is_empty(), "the dead letter blocks its key");
    assert_eq!(items.dead_letters(None, 9).await.unwrap()[0].reason(), "it is broken");
    assert_eq!(items.redrive_dead_letters(&DeadLetterFilter::default()).await.unwrap(), 1);
    assert_eq!(finish(41).await, [vec!["dead".to_owned()], queued].concat());
    let stats = items.stats().await.unwrap();
    assert_eq!((stats.ready, stats.done, stats.dead), (1, 45, 0));
}

async fn a_backup_replaces_its_namespace_once_the_nodes_have_stopped(cx: Context) {
    let connect = async |name| cx.builder(name).ttl(cx.ttl()).connect().await.unwrap();
    let (holder, store) = (connect("holder").await, Endpoint::new(cx.connect_as("mover")));
    _ = jobs(&holder).add("kept", &(1, false)).await.unwrap();
    let file = back_up(&cx, cx.connect_as("mover")).await;
    _ = jobs(&holder).add("later", &(2, false)).await.unwrap();
    let token = holder.election("books").unwrap().campaign().await.unwrap().token();

    let mut options = ImportOptions::default();
    options.replace = true;
    let interrupt = async || {
        let (tell, mut told) = watch::channel(Progress::Verifying);
        let mover = mover(&cx).on_progress(move |step| drop(tell.send_replace(step.clone())));
        tokio::select! {
            biased;
            _ = told.wait_for(|step| matches!(step, Progress::WaitingForNodes { .. })) => {}
            done = mover.import_with(Cursor::new(&file), &store, &options) => panic!("it has not waited: {done:?}"),
        }
    };
    Box::pin(interrupt()).await;
    if cx.observer().await.move_hooks().is_some() {
        cx.builder("operator").observer().operator().connect().await.unwrap().shutdown(HOUR).await.unwrap();
    }
    assert!(mover(&cx).reopen(&store).await.unwrap());
    assert!(jobs(&holder).get("later").await.unwrap().is_some(), "giving up has deleted the data");

    Box::pin(interrupt()).await;
    let mut newcomer = Box::pin(connect("newcomer"));
    cx.not_within("a node connects", cx.ttl() / 2, &mut newcomer).await;
    holder.shutdown(HOUR).await.unwrap();
    assert_eq!(mover(&cx).import_with(Cursor::new(&file), &store, &options).await.unwrap().items, 1);
    let newcomer = cx.within("the waiting node connects", 10, newcomer).await;
    assert!(jobs(&newcomer).get("later").await.unwrap().is_none());
    assert_eq!(jobs(&newcomer).next(9).await.unwrap()[0].id(), "kept");
    assert!(newcomer.election("books").unwrap().campaign().await.unwrap().token() > token);
}

async fn a_second_restore_is_refused_and_another_namespace_is_not(cx: Context) {
    let origin = Arc::new(MemoryBackend::new());
    let founder = cx.builder_on(origin.clone(), "founder").namespace("origin").connect().await.unwrap();
    _ = jobs(&founder).add("kept", &(1, false)).await.unwrap();
    let mut file = Vec::new();
    let exporter = Mover::new("origin").unwrap().runtime(cx.request("mover").runtime);
    exporter.export(&Endpoint::new(origin), &mut file).await.unwrap();

    let import = async |from_namespace: &str, token_base| {
        let mut options = ImportOptions::default();
        options.from_namespace = Some(from_namespace.to_owned());
        options.token_base = Some(token_base);
        mover(&cx).import_with(Cursor::new(&file), &Endpoint::new(cx.connect_as("mover")), &options).await
    };
    refused(import("other", 1_000).await, ErrorKind::InvalidInput);
    assert!(!import("origin", 1_000).await.unwrap().was_done);
    assert!(import("origin", 1_000).await.unwrap().was_done);
    refused(import("origin", 2_000).await, ErrorKind::InUse);
    let node = cx.node("heir").await;
    assert!(jobs(&node).next(1).await.unwrap()[0].complete(&()).await.unwrap().is_applied());
    refused(import("origin", 1_000).await, ErrorKind::InUse);
}

async fn a_backup_without_a_snapshot_forks_no_chain_under_a_short_retention(cx: Context) {
    const CHAINS: u32 = 20;
    let node = cx.node("worker").await;
    let links = node.work_set::<(u32, u32)>("links").unwrap().retention(Retention::default().count(0));
    let link = |chain: u32, step: u32| Item::new(format!("{}-{chain}", order(step)), (chain, step));
    links.add_all((0..CHAINS).map(|chain| link(chain, 0))).await.unwrap();
    let work = async {
        loop {
            for claim in links.next(CHAINS as usize).await.unwrap() {
                let (chain, step) = *claim.item();
                assert!(claim.complete_and_add(&(), [link(chain, step + 1)]).await.unwrap().is_applied());
            }
            sleep(MOMENT * 8).await;
        }
    };
    let check = async {
        for _ in 0..3 {
            let file =
                back_up(&cx, Counting::slow_and_without_hooks(cx.connect_as("mover"), MOMENT * 4)).await;
            let heir = restore(&cx, file).await;
            let restored = heir.work_set::<(u32, u32)>("links").unwrap();
            assert_eq!(
                restored.stats().await.unwrap().ready,
                u64::from(CHAINS),
                "each chain has one open item"
            );
        }
    };
    tokio::select! { biased; () = check => {}, () = work => {} }
}
