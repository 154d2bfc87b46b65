//! Fills a namespace for a dump: nodes use every recipe and keep what they hold.

use std::any::Any;
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ha_core::group::{Profile, Status};
use ha_core::partition::{OwnedPartition, Ownership, Partitions};
use ha_core::spi::{Backend, Collection, Page, Session};
use ha_core::work_set::{Claim, Item, Retention, Retry, WorkSet};
use ha_core::{Coordinator, Error};
use serde_json::{Value, json};
use tokio::task::JoinHandle;

use super::{
    LONG, Stored, administrator, attempts, connect, crashes, fields, history, kept, keys, limits, names,
    operations, pairs, permits, registries, rollouts, tasks, terms, times, token_pages, until,
};

/// The retention of done items and the back-off of failed ones. Dumps are read years later.
pub(super) const CENTURY: Duration = Duration::from_secs(100 * 365 * 86_400);

/// Four nodes that use every recipe. `box-0` is gone, `box-1` holds and leads, and `box-2` and
/// `box-3` wait behind it in this order.
#[derive(Debug)]
pub struct Scene {
    judge: Arc<dyn Session>,
    nodes: Vec<Coordinator>,
    held: Vec<Box<dyn Any + Send>>,
    waiting: Vec<JoinHandle<()>>,
}

impl Scene {
    /// Sets the scene up in an empty store.
    pub async fn play(backend: impl Fn() -> Arc<dyn Backend>) -> Self {
        leave_traces(&connect(backend(), "box-0").await).await;
        let mut scene = Self::connect(&backend, &["box-1", "box-2", "box-3"]).await;
        scene.lock().await;
        scene.elect().await;
        scene.gather().await;
        scene.work().await;
        scene.store().await;
        let report = operations::play(&scene.nodes[0], &scene.nodes[1]).await;
        scene.hold(report);
        let running = Box::pin(limits::play(&scene.nodes[0], &scene.nodes[1])).await;
        scene.hold(running);
        Box::pin(history::play(&scene.nodes[0], &scene.nodes[1])).await;
        let followers = rollouts::play(&scene.nodes).await;
        scene.hold(followers);
        let [one, two] = [0, 1].map(|node| scene.nodes[node].clone());
        scene.hold(Box::pin(terms::play(&one, &two, connect(backend(), "box-5").await)).await);
        scene.waiting.push(Box::pin(attempts::play(&one, &two, connect(backend(), "box-6").await)).await);
        Box::pin(times::play(&two, backend())).await;
        scene.waiting.push(tasks::play(&one).await);
        scene.hold(Box::pin(keys::play(&one, backend())).await);
        scene.hold(Box::pin(crashes::play(&one, [backend(), backend()])).await);
        scene.hold(Box::pin(names::play(&one, &two, connect(backend(), "assignor").await)).await);
        scene.hold(Box::pin(fields::play(&one, [backend(), backend()])).await);
        scene.waiting.push(Box::pin(kept::play(&one)).await);
        Box::pin(scene.add_newest(backend)).await;
        scene
    }

    /// Sets up only what the newest release stores beyond the one before it, in an empty store.
    /// That is enough for a backend that has a dump of the earlier release.
    pub async fn play_newest(backend: impl Fn() -> Arc<dyn Backend>) -> Self {
        let mut scene = Self::connect(&backend, &["box-1", "box-2"]).await;
        scene.nodes[0].raise_token_base(1_000).await.unwrap();
        Box::pin(scene.add_newest(backend)).await;
        scene
    }

    /// The current content of the store, in the format of `<backend>.entries`.
    pub async fn entries(&self) -> String {
        let entries = Stored::read(&*self.judge).await;
        entries.iter().map(|entry| entry.line() + "\n").collect()
    }

    /// Closes the session that reads the entries, so that a dump holds only the sessions of
    /// services.
    pub async fn leave_alone(&self) {
        self.judge.close().await.unwrap();
    }

    async fn connect(backend: &impl Fn() -> Arc<dyn Backend>, names: &[&str]) -> Self {
        let mut nodes = Vec::new();
        for name in names {
            nodes.push(connect(backend(), name).await);
        }
        Self { judge: administrator(&*backend()).await, nodes, held: Vec::new(), waiting: Vec::new() }
    }

    async fn add_newest(&mut self, backend: impl Fn() -> Arc<dyn Backend>) {
        let [one, two] = [0, 1].map(|node| self.nodes[node].clone());
        self.hold(Box::pin(permits::play(&one, &two)).await);
        self.hold(Box::pin(registries::play(&one, &two)).await);
        self.hold(Box::pin(token_pages::play(&one)).await);
        self.hold(Box::pin(pairs::play(&one, backend())).await);
    }

    fn hold(&mut self, held: impl Any + Send) {
        self.held.push(Box::new(held));
    }

    /// Spawns `waiter`, and returns once `queue` has `count` entries. The task never releases what
    /// it gets.
    async fn queue<T: Send + 'static>(
        &mut self,
        queue: &[&str],
        count: usize,
        waiter: impl Future<Output = Result<T, Error>> + Send + 'static,
    ) {
        self.waiting.push(tokio::spawn(async move {
            let _granted = waiter.await;
            std::future::pending::<()>().await;
        }));
        let collection = Collection::parse(queue).unwrap();
        let is_there = async || {
            let listing = self.judge.list(&collection, Page::by_name(Page::MAX_LIMIT)).await.unwrap();
            listing.entries().len() == count
        };
        until(&format!("{collection} has {count} entries"), is_there).await;
    }

    async fn lock(&mut self) {
        let [one, two, three] = [0, 1, 2].map(|node| self.nodes[node].clone());
        let mutex = |node: &Coordinator| node.mutex("deploy").unwrap();
        self.hold(mutex(&one).note("release 17").unwrap().acquire().await.unwrap());
        for (node, count) in [(&two, 2), (&three, 3)] {
            let waiter = mutex(node);
            self.queue(&["lock", "deploy"], count, async move { waiter.acquire().await }).await;
        }

        let lock = |node: &Coordinator| node.rw_lock("config").unwrap();
        self.hold(lock(&one).read().await.unwrap());
        self.hold(lock(&two).read().await.unwrap());
        let writer = lock(&three);
        self.queue(&["lock", "config"], 3, async move { writer.write().await }).await;

        let semaphore = |node: &Coordinator| node.semaphore("runners", 3).unwrap();
        self.hold(semaphore(&one).acquire_many(2).await.unwrap());
        self.hold(semaphore(&two).acquire().await.unwrap());
        let waiter = semaphore(&three);
        self.queue(&["lock", "runners"], 3, async move { waiter.acquire_many(2).await }).await;

        self.hold(two.lock_all(["volume-a", "volume-b"]).unwrap().acquire().await.unwrap());
        self.hold(one.slots("ports", 4).unwrap().acquire().await.unwrap());
        self.hold(two.slots("ports", 4).unwrap().acquire().await.unwrap());
    }

    async fn elect(&mut self) {
        let [one, two, three] = [0, 1, 2].map(|node| self.nodes[node].clone());
        let leader = one.election("timers").unwrap().address("10.0.0.1:8080").priority(5);
        self.hold(leader.campaign().await.unwrap());
        for (node, count) in [(&two, 2), (&three, 3)] {
            let candidate = node.election("timers").unwrap();
            let campaign = async move { candidate.campaign().await };
            self.queue(&["election", "timers", "candidates"], count, campaign).await;
        }
    }

    async fn gather(&mut self) {
        let [one, two] = [0, 1].map(|node| self.nodes[node].clone());
        let crew = one.group("crew").unwrap();
        let profile = Profile::new().address("10.0.0.1:9000").zone("north").role("runner").role("web");
        self.hold(crew.join(profile.label("disk", "ssd").weight(3)).await.unwrap());
        let starting = Profile::new().ready(false).state("warming up");
        self.hold(two.group("crew").unwrap().join(starting).await.unwrap());
        crew.set_status("box-2", Status::Drained).await.unwrap();

        // Partitions are assigned only once both members have joined, so none of them moves.
        let sensors = |node: &Coordinator| node.partitions("sensors", 4).unwrap().min_members(2);
        let (of_one, of_two) = tokio::join!(own_two(sensors(&one)), own_two(sensors(&two)));
        self.hold(of_one);
        self.hold(of_two);
    }

    async fn work(&mut self) {
        let [one, two] = [0, 1].map(|node| jobs(&self.nodes[node]));
        // Each item is added as the most urgent one and claimed at once, so the order is fixed.
        let done = claim(&one, "done").await;
        assert!(done.complete(&json!({ "files": 3 })).await.unwrap().is_applied());
        let dead = claim(&one, "dead").await;
        assert!(dead.bury("no such file").await.unwrap().is_applied());
        let failed = claim(&two, "failed").await;
        assert!(failed.fail("no route to host").await.unwrap().is_applied());
        self.hold(claim(&one, "claimed-1").await);
        self.hold(claim(&two, "claimed-2").await);
        #[expect(clippy::disallowed_methods, reason = "work-sets take the time at which an item is due")]
        let next_century = SystemTime::now() + CENTURY;
        let items = [
            Item::new("ready", json!({ "file": "a.txt" })),
            Item::new("urgent", json!({ "file": "ä b.txt" })).priority(9),
            Item::new("due", json!(null)).not_before(UNIX_EPOCH + Duration::from_secs(1)).priority(-9),
            Item::new("later", json!([1, 2])).not_before(next_century),
        ];
        assert!(one.add_all(items).await.unwrap().iter().all(ha_core::work_set::Added::is_new));
    }

    async fn store(&self) {
        let store = self.nodes[0].store();
        let settings = store.documents::<Value>("settings").unwrap();
        assert!(
            settings.create("limits", &json!({ "cpu": 80, "hosts": ["a", "b"] })).await.unwrap().is_done()
        );
        let raise = |found: Option<Value>| json!({ "raised": found.is_some() });
        settings.modify("changed", raise).await.unwrap();
        settings.modify("changed", raise).await.unwrap();
        let cursors = store.collection("cursors").unwrap();
        assert!(cursors.create("timers/ä \"1\"", &b"\0\xff\n17"[..]).await.unwrap().is_done());
        assert!(cursors.create("empty", "").await.unwrap().is_done());
    }
}

impl Drop for Scene {
    fn drop(&mut self) {
        self.waiting.iter().for_each(JoinHandle::abort);
    }
}

/// Leaves the traces of a node that is gone: a raised token base, a finished term and an abandoned
/// claim.
async fn leave_traces(gone: &Coordinator) {
    gone.raise_token_base(1_000).await.unwrap();
    let leadership = gone.election("timers").unwrap().campaign().await.unwrap();
    leadership.resign().await.unwrap();
    // The item has the lowest priority, so the other nodes do not claim it instead of their own.
    let abandoned = claim_with(&jobs(gone), "abandoned", -100).await;
    // The claim is not released in time, as if the process were killed.
    gone.shutdown(Duration::ZERO).await.unwrap_err();
    drop(abandoned);
}

/// The work-set, with the options that every node uses.
pub(super) fn jobs(node: &Coordinator) -> WorkSet<Value> {
    let retry = Retry::default().backoff(CENTURY).backoff_max(CENTURY);
    node.work_set("jobs").unwrap().retry(retry).retention(Retention::default().time(CENTURY))
}

/// Adds an item that is more urgent than all others, and claims it.
async fn claim(jobs: &WorkSet<Value>, id: &str) -> Claim<Value> {
    claim_with(jobs, id, 100).await
}

async fn claim_with(jobs: &WorkSet<Value>, id: &str, priority: i8) -> Claim<Value> {
    let item = Item::new(id, json!({ "item": id })).priority(priority);
    assert!(jobs.add_all([item]).await.unwrap()[0].is_new());
    loop {
        let claim = jobs.next(1).await.unwrap().pop().unwrap();
        if claim.id() == id {
            return claim;
        }
        // The abandoned item may be claimed first.
        assert!(claim.release().await.unwrap().is_applied());
    }
}

async fn own_two(sensors: Partitions) -> (Ownership, Vec<OwnedPartition>) {
    let mut ownership = sensors.join().await.unwrap();
    let mut owned = Vec::new();
    while owned.len() < 2 {
        let next = tokio::time::timeout(LONG, ownership.next()).await;
        owned.push(next.unwrap().unwrap());
    }
    (ownership, owned)
}
