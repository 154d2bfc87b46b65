//! Every node publishes entries, changes them, and watches those of all nodes.
//!
//! A process first publishes the keys `first/…` in one call, and later adds the keys `later/…`. It
//! updates both kinds, but never withdraws them. The keys `brief/…` come and go. Some values are so
//! large that the node has to repack its pages.

use crate::sim::node::Node;
use crate::sim::options::Options;
use crate::sim::workload::{Collections, Workload};
use async_trait::async_trait;
use ha_core::{Coordinator, Error};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::FutureExt;
use futures_util::future::join;
use ha_core::registry::{Change, Entry, Registry};

use crate::sim::plan::{FaultKind, Plan};
use crate::sim::rules::rules;
use crate::sim::world::cluster::{NAMESPACE, Process, nanos};

rules! {
    /// A watcher has all `first/` entries of a process or none, and loses a lasting entry only with
    /// all others (G410, G411).
    I1 PUBLICATIONS_ARE_WHOLE: OneStore,
    /// A watcher never gets an older value, unless the store has lost commits (G409).
    I2 VALUES_DO_NOT_GO_BACK: OneStore,
    /// Once a call has returned, a listing shows its change, except in a shutdown (G408, G410).
    I3 LISTINGS_SHOW_CALLS: OneStore,
    /// At the end, each view is current and has the latest entries of the living nodes (G409,
    /// G411).
    I4 VIEWS_END_CURRENT: Alone,
    /// At the end, the store has one publication of each node (G411).
    I5 OLD_PAGES_GO: Alone,
    /// Without faults, a watcher never loses a lasting entry (G409).
    I6 ENTRIES_LAST: Alone,
}

const NAME: &str = "services";
/// The collection of the registry.
const PAGES: &[&str] = &["registry", NAME];
/// How many keys of each kind a process has.
const KEYS: u64 = 6;
/// The usual size of a value. Three fit on a page.
const VALUE_BYTES: usize = 1_200;

/// The publisher and the version that a value names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Version {
    publisher: u64,
    number: u64,
}

impl Version {
    fn of(entry: &Entry) -> Self {
        let mut numbers = entry.text().unwrap_or_default().splitn(3, ' ').map(str::parse);
        let mut next = || numbers.next().and_then(Result::ok).unwrap_or(u64::MAX);
        Self { publisher: next(), number: next() }
    }

    fn value(self, bytes: usize) -> String {
        format!("{} {} {}", self.publisher, self.number, "x".repeat(bytes))
    }
}

/// Versions by key.
type Entries = BTreeMap<String, Version>;

/// What each process has last asked for, by the index of its node and its number.
#[derive(Default)]
struct Truth(Mutex<BTreeMap<(usize, u64), Entries>>);

impl Truth {
    fn lock(&self) -> MutexGuard<'_, BTreeMap<(usize, u64), Entries>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn of(&self, process: &Process) -> Entries {
        self.lock().get(&(process.index, process.incarnation)).cloned().unwrap_or_default()
    }

    fn change(&self, process: &Process, change: impl FnOnce(&mut Entries)) {
        change(self.lock().entry((process.index, process.incarnation)).or_default());
    }
}

pub(crate) fn new(_: &Options) -> Arc<dyn Workload> {
    Arc::new(Truth::default())
}

#[async_trait]
impl Workload for Truth {
    fn shape(&self, plan: &mut Plan) {
        plan.maybe_without_faults();
    }

    fn collections(&self) -> Collections {
        &[PAGES]
    }

    async fn serve(self: Arc<Self>, node: Node, coordinator: Coordinator) -> Result<(), Error> {
        self.change(&node.process, Entries::clear);
        let registry = coordinator.registry(NAME)?;
        let node =
            node.with(Publisher { truth: self, number: node.recorder.number(), registry, coordinator });
        node.spawn(node.clone().watch());
        node.spawn(node.clone().check_the_end());
        node.publish().await;
        Ok(())
    }
}

/// One coordinator of a process. A host may replace it with another.
#[derive(Clone)]
struct Publisher {
    truth: Arc<Truth>,
    number: u64,
    registry: Registry,
    coordinator: Coordinator,
}

impl Node<Publisher> {
    async fn publish(&self) {
        let first = self.version(0);
        let keys = || (0..KEYS).map(|n| format!("first/{n}"));
        self.own.truth.change(&self.process, |entries| entries.extend(keys().map(|key| (key, first))));
        if self.own.registry.publish_all(keys().map(|key| (key, first.value(VALUE_BYTES)))).await.is_err() {
            return;
        }
        // A node that stops early has to keep its entries right without the help of a later write.
        let steps = if self.chance(500) { self.below(30) } else { 150 };
        for step in 1..=steps {
            if !self.goes_on() {
                return;
            }
            self.sleep(self.pause()).await;
            let key = format!("{}/{}", self.one_of(&["first", "later", "brief"]), self.below(KEYS));
            if self.change(&key, step * 2).await {
                self.check_listing(&key).await;
            }
        }
    }

    /// Changes `key` twice at once, or withdraws it. Returns whether the calls have succeeded.
    async fn change(&self, key: &str, number: u64) -> bool {
        let withdraws = key.starts_with("brief/") && self.chance(600);
        let is_large = self.chance(400);
        let bytes = if is_large { 16_000 } else { VALUE_BYTES };
        // A future that is dropped before its first poll changes neither the truth nor the registry.
        let calls = async {
            if withdraws {
                self.own.truth.change(&self.process, |entries| _ = entries.remove(key));
                return self.own.registry.withdraw(key).await;
            }
            self.own
                .truth
                .change(&self.process, |entries| _ = entries.insert(key.into(), self.version(number)));
            let publish = |number| self.own.registry.publish(key, self.version(number).value(bytes));
            let (earlier, later) = join(publish(number - 1), publish(number)).await;
            earlier.and(later)
        };
        matches!(self.maybe_drop(Duration::from_millis(500), calls).await, Some(Ok(())))
    }

    /// Checks I3.
    async fn check_listing(&self, key: &str) {
        let Ok(mut listed) = self.own.registry.list("").await else { return };
        listed.retain(|it| it.node() == self.process.name && Version::of(it).publisher == self.own.number);
        let shown = listed.iter().find(|entry| entry.key() == key).map(Version::of);
        let wanted = self.own.truth.of(&self.process).get(key).copied();
        // The session may have ended since the call. In a shutdown, a call publishes nothing (G410).
        let is_shutting_down = self.own.coordinator.shutting_down().now_or_never().is_some();
        let may_lack_it = listed.is_empty() || is_shutting_down || self.has_lost_commits();
        if shown != wanted && !may_lack_it {
            self.report(&format!(
                "{LISTINGS_SHOW_CALLS}: a listing has {shown:?} of {key}, after a call for {wanted:?}"
            ));
        }
    }

    async fn watch(self) {
        let mut watch = self.own.registry.watch("");
        let mut nodes: BTreeMap<String, Entries> = BTreeMap::new();
        while let Some(change) = watch.next().await {
            self.check_change(&change, &mut nodes);
            if self.chance(50) {
                self.sleep(self.pause()).await;
            }
        }
    }

    /// Applies `change` to `nodes`, and checks I1, I2 and I6.
    fn check_change(&self, change: &Change, nodes: &mut BTreeMap<String, Entries>) {
        for entry in &change.published {
            let new = Version::of(entry);
            self.world.note(new.number);
            let old = nodes.entry(entry.node().into()).or_default().insert(entry.key().into(), new);
            if old.is_some_and(|old| old.publisher == new.publisher && old.number > new.number)
                && !self.has_lost_commits()
            {
                self.report(&format!(
                    "{VALUES_DO_NOT_GO_BACK}: {} of {} went from {old:?} to {new:?}",
                    entry.key(),
                    entry.node()
                ));
            }
        }
        for entry in &change.withdrawn {
            nodes.entry(entry.node().into()).or_default().remove(entry.key());
        }
        for lost in change.withdrawn.iter().filter(|entry| !entry.key().starts_with("brief/")) {
            let what = format!("{} of {}", lost.key(), lost.node());
            if self.plan.fault_free {
                self.report(&format!("{ENTRIES_LAST}: {what} has vanished without a fault"));
            }
            let is_alone =
                nodes[lost.node()].values().any(|other| other.publisher == Version::of(lost).publisher);
            if is_alone && !self.was_rolled_back() {
                self.report(&format!(
                    "{PUBLICATIONS_ARE_WHOLE}: {what} has vanished without the other entries"
                ));
            }
        }
        for (node, entries) in nodes {
            let first = entries.keys().filter(|key| key.starts_with("first/")).count();
            if !entries.is_empty() && first as u64 != KEYS {
                self.report(&format!(
                    "{PUBLICATIONS_ARE_WHOLE}: the view has {first} of the first entries of {node}"
                ));
            }
        }
    }

    /// Checks I4 and I5.
    async fn check_the_end(self) {
        let wait = (self.end() - nanos(Duration::from_secs(1))).saturating_sub(self.world.now());
        self.sleep(Duration::from_nanos(wait)).await;
        if self.is_broken(self.process.index) {
            return;
        }
        let Ok(view) = self.own.registry.view("").await else { return };
        let processes = self.processes().clone();
        for process in processes.iter().filter(|it| !self.is_broken(it.index) || self.has_crashed(it)) {
            let wanted = if self.has_crashed(process) { Entries::new() } else { self.own.truth.of(process) };
            let shown = view.entries().iter().filter(|entry| entry.node() == process.name);
            let shown: Entries = shown.map(|entry| (entry.key().into(), Version::of(entry))).collect();
            if shown != wanted || !view.is_current() {
                let name = &process.name;
                self.report(&format!(
                    "{VIEWS_END_CURRENT}: {name} has {wanted:?}, and the view {shown:?} (current: {})",
                    view.is_current()
                ));
            }
        }
        let pages = self.stored(PAGES);
        let names = pages.iter().filter_map(|page| page.key().name().as_str().rsplit_once('.'));
        let publications: BTreeSet<_> = names.map(|(publication, _)| publication).collect();
        let owners: BTreeSet<_> = pages.iter().map(ha_core::spi::Entry::owner).collect();
        if publications.len() > owners.len() {
            self.report(&format!(
                "{OLD_PAGES_GO}: {} sessions have the publications {publications:?}",
                owners.len()
            ));
        }
    }

    fn version(&self, number: u64) -> Version {
        Version { publisher: self.own.number, number }
    }

    fn was_rolled_back(&self) -> bool {
        self.server.memory().faults().generation(NAMESPACE) > 0
    }

    /// After the deletion of a page, a new reader shows the publication before it until the sweep.
    fn has_lost_commits(&self) -> bool {
        self.was_rolled_back() || self.plan.has(FaultKind::Delete)
    }

    fn report(&self, violation: &str) {
        self.violation(format_args!("{violation}, on {}", self.process.name));
    }
}
