//! Nodes come and go with the URL of any store, while an operator moves their
//! namespace, calls the move off, and is interrupted at any step. In other runs, [a store fails](troubles).
//!
//! A store that loses data excuses U3 and U4. The source does not forget its retirement after the
//! hand-over, because no protocol survives that.

mod operator;
mod referee;
mod troubles;

use crate::sim::options::Options;
use crate::sim::rules::Scope;
use crate::sim::workload::Workload;
use async_trait::async_trait;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use ha_core::backend::lock;
use ha_core::runtime::within;
use ha_core::spi::{Backend, Collection, Entry, Name, Naming, Page, SessionRequest, Txn};
use ha_core::{Coordinator, Error, Grant};

use crate::sim::counters::Counter;
use crate::sim::plan::{FaultKind, Plan};
use crate::sim::rules::rules;
use crate::sim::world::cluster::{Cluster, NAMESPACE, Process};
use crate::sim::world::store::client::SimBackend;
use crate::sim::world::store::limits::Service;
use crate::sim::world::store::server::Server;
use referee::Referee;

rules! {
    /// Nothing is held during the copy.
    U1 COPIES_ARE_QUIET: Always,
    /// The last store has each acknowledged item and value, and the values keep their order.
    U3 DATA_ARRIVES: Always,
    /// No item is claimed after its completion was acknowledged.
    U4 DONE_STAYS_DONE: Always,
    /// After the faults the last command ends, one store admits nodes, and its items get done.
    U5 MOVES_END: Always,
    /// Then no node still waits for a move.
    U6 NO_NODE_WAITS: Alone,
    /// After the trouble of a store, the advice of the errors opens one store, and leaves none
    /// waiting.
    U8 ADVICE_HELPS: Always,
    /// A move that has not handed over can be called off while its target is full.
    U9 CALL_OFFS_NEED_NO_ROOM: Always,
    /// A retired source admits the child of a node that still runs.
    U10 CHILDREN_ARE_ADMITTED: Always,
}

const NAME: &str = "orders";
/// The node of the sessions that register no name.
const NAMELESS: &str = "released";
/// The index of the store at which the namespace begins.
const SOURCE: usize = 0;

/// The state that the processes of one run share.
#[derive(Debug, Default)]
struct Stores {
    /// The source, the target, and a second target.
    servers: OnceLock<[Arc<Server>; 3]>,
    referee: Mutex<Referee>,
}

type Node = crate::sim::node::Node<Arc<Stores>>;

pub(crate) fn new(_: &Options) -> Arc<dyn Workload> {
    Arc::new(Stores::default())
}

#[async_trait]
impl Workload for Stores {
    fn shape(&self, plan: &mut Plan) {
        // The nodes restart by themselves, and the operator breaks the source.
        plan.without(FaultKind::BY_OTHERS);
        plan.without(&[FaultKind::Expire]);
        // With few nodes, a move often finds all but one of them gone.
        plan.nodes = plan.callers + 1;
        plan.has_tiny_entries = plan.options.one_in(3, "tiny entries");
    }

    async fn boot(self: Arc<Self>, node: crate::sim::node::Node) {
        node.with(self).run().await;
    }

    fn direct(self: Arc<Self>, cluster: &Arc<Cluster>) {
        self.run(cluster);
    }

    fn scope(&self) -> Scope {
        Scope::Always
    }
}

impl Stores {
    fn servers(&self) -> &[Arc<Server>] {
        self.servers.get().map_or(&[], |servers| servers)
    }

    fn backend(&self, cluster: &Cluster, store: usize, process: &Process) -> Arc<dyn Backend> {
        let server = &self.servers()[store];
        Arc::new(SimBackend::new(server, &cluster.network, &process.link, &cluster.plan, Arc::new(|_| {})))
    }

    fn entries(&self, store: usize, collection: &[&str]) -> Vec<Entry> {
        self.servers()[store].entries(collection)
    }

    /// The text of the record of the namespace, if the store has one.
    fn record(&self, store: usize) -> Option<String> {
        let entries = self.entries(store, &["_ha"]);
        let record = entries.iter().find(|entry| entry.key().name().as_str() == "format")?;
        Some(String::from_utf8_lossy(record.value()).into_owned())
    }

    /// The stores whose URLs the nodes have. That of a target is rolled out once a move to it has begun.
    fn rolled_out(&self) -> Vec<usize> {
        let mut referee = self.referee();
        let is_early = !referee.awaits_retirement;
        let has_begun = |record: String| self.is_retired() || (is_early && record.contains("closed"));
        referee
            .rolled_out
            .extend([SOURCE].into_iter().chain((1..3).filter(|it| self.record(*it).is_some_and(has_begun))));
        let works = |store: &usize| self.servers()[*store].limits.service() != Service::Gone;
        referee.rolled_out.iter().copied().filter(works).collect()
    }

    fn open_stores(&self) -> Vec<usize> {
        let is_open = |store: &usize| self.record(*store).is_none_or(|it| !it.contains("closed"));
        self.rolled_out().into_iter().filter(is_open).collect()
    }

    fn is_retired(&self) -> bool {
        self.record(SOURCE).is_some_and(|it| it.contains("retired"))
    }

    fn is_handed_over(&self) -> bool {
        self.record(SOURCE).is_some_and(|it| it.contains("handed-over"))
    }

    fn is_sealed(&self) -> bool {
        self.record(SOURCE).is_some_and(|it| it.contains(r#""is_sealed":true"#))
    }

    fn referee(&self) -> MutexGuard<'_, Referee> {
        lock(&self.referee)
    }
}

impl Node {
    async fn run(self) {
        let ttl = self.plan.ttl;
        while self.goes_on() {
            if self.chance(100) {
                drop(self.write_without_name().await);
            } else if let Some((store, node)) = self.connect_anywhere().await {
                let stay = self.up_to(if self.process.index == 0 { ttl * 2 } else { ttl / 4 });
                let _guests = self.start_guests(&node);
                within(&*self.process.runtime, stay, Box::pin(self.work(store, &node))).await;
                drop(node.shutdown(ttl).await);
            }
            self.sleep(self.up_to(ttl / 4)).await;
        }
    }

    /// Tries any store.
    async fn connect_anywhere(&self) -> Option<(usize, Coordinator)> {
        let store = self.one_of(&self.own.rolled_out());
        let must_wait = self.own.record(store).is_some_and(|it| it.contains("arriving"));
        let builder =
            self.cluster.builder(&self.process, self.own.backend(&self.cluster, store, &self.process));
        self.own.referee().connecting.insert(self.process.index, self.process.clone());
        let connecting = Box::pin(builder.connect_timeout(self.plan.ttl).connect());
        let node = tokio::select! {
            biased;
            node = connecting => node.ok(),
            () = self.until_gone(store) => None,
        };
        self.own.referee().connecting.remove(&self.process.index);
        if must_wait && node.is_some() {
            self.counters.add(Counter::MoveAwaited);
        }
        node.map(|node| (store, node))
    }

    /// The operator stops the processes that wait for a store that is gone for good.
    async fn until_gone(&self, store: usize) {
        while self.own.rolled_out().contains(&store) {
            self.sleep(self.plan.ttl).await;
        }
    }

    /// Runs a process that does a part of the work of the holder of `parent`, and may outlive it.
    async fn run_child(self, parent: Grant) {
        let ttl = self.plan.ttl;
        let name = self.own.referee().new_name();
        let builder =
            self.cluster.builder(&self.process, self.own.backend(&self.cluster, SOURCE, &self.process));
        let was_retired = self.own.is_retired();
        match builder.node(name).parent_session(parent.session().clone()).connect_timeout(ttl).connect().await
        {
            Ok(child) => {
                if was_retired {
                    self.counters.add(Counter::ChildAdmitted);
                }
                let work = async { while self.lock(&child).await.is_ok() {} };
                within(&*self.process.runtime, self.up_to(ttl * 2), Box::pin(work)).await;
                drop(child.shutdown(ttl).await);
            }
            Err(error) => self.own.referee().refused_child(&self.cluster, &parent, &error),
        }
    }

    /// Acts as a process of an earlier release that is slow to register its name: it opens a session,
    /// checks the record, and writes later.
    async fn write_without_name(&self) -> Result<(), Error> {
        let (ttl, runtime) = (self.plan.ttl, self.process.runtime.clone());
        let request = SessionRequest::observer(Name::parse(NAMESPACE)?, Name::parse(NAMELESS)?, runtime);
        let backend = self.own.backend(&self.cluster, SOURCE, &self.process);
        let session = backend.open_session(request.with_ttl(ttl)).await?;
        let record = session.list(&Collection::parse(&["_ha"])?, Page::only(Name::parse("format")?)).await?;
        if record.entries().iter().all(|entry| entry.value().starts_with(br#"{"format":1"#)) {
            for _ in 0..1 + self.below(8) {
                self.sleep(ttl / 3).await;
                drop(within(&*self.process.runtime, ttl / 3, session.renew()).await);
            }
            let name = self.own.referee().new_name();
            let key = Collection::parse(&["store", NAME])?.key(Name::parse(&name)?);
            let txn = Txn::new().create_persistent(key, "0", Naming::Reusable);
            if session.commit(txn).await?.committed().is_some() {
                self.own.referee().values.insert(name);
            }
        }
        session.close().await
    }

    async fn work(&self, store: usize, node: &Coordinator) {
        loop {
            let done = match self.below(5) {
                0 => self.lock(node).await,
                1 => self.lead(store, node).await,
                2 => self.add_item(node).await,
                3 => self.add_value(node).await,
                _ => self.finish_item(node).await,
            };
            let pause = Duration::from_millis(if done.is_ok() { 100 } else { 400 });
            self.sleep(self.up_to(pause)).await;
        }
    }

    async fn lock(&self, node: &Coordinator) -> Result<(), Error> {
        let guard = node.mutex(NAME)?.acquire().await?;
        self.hold().await;
        guard.release().await
    }

    async fn lead(&self, store: usize, node: &Coordinator) -> Result<(), Error> {
        let leadership = node.election(NAME)?.campaign().await?;
        let per_mille = if self.own.is_retired() { 700 } else { 50 };
        if store == SOURCE && self.chance(per_mille) {
            self.spawn(self.clone().run_child(leadership.grant()));
        }
        self.hold().await;
        leadership.resign().await
    }

    async fn hold(&self) {
        self.sleep(self.pause()).await;
        let until = self.own.referee().forgotten_until;
        self.world.sleep_until(until).await;
    }

    async fn add_item(&self, node: &Coordinator) -> Result<(), Error> {
        let id = self.own.referee().new_name();
        _ = node.work_set::<u8>(NAME)?.add(&id, &0).await?;
        self.own.referee().items.insert(id);
        Ok(())
    }

    async fn add_value(&self, node: &Coordinator) -> Result<(), Error> {
        let name = self.own.referee().new_name();
        drop(node.store().documents(NAME)?.modify(&name, |_: Option<u8>| 0).await?);
        self.own.referee().values.insert(name);
        Ok(())
    }

    async fn finish_item(&self, node: &Coordinator) -> Result<(), Error> {
        for claim in node.work_set::<u8>(NAME)?.claim(1).await? {
            self.own.referee().claimed(&self.cluster, claim.id(), &claim.grant());
            self.sleep(self.pause()).await;
            if claim.complete(&()).await?.is_applied() {
                self.own.referee().completed.insert(claim.id().to_owned());
            }
        }
        Ok(())
    }
}
