//! The nodes read, write and watch through the backend API, without a recipe.

use crate::sim::node::Node;
use crate::sim::options::Options;
use crate::sim::plan::{FaultKind, Plan};
use crate::sim::workload::{Collections, Workload};
use async_trait::async_trait;
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use ha_core::runtime::Runtime;
use ha_core::spi::{
    Backend, Collection, Key, Name, Naming, Page, Session, SessionRequest, Stamp, Txn, WatchTarget,
};
use ha_core::{Error, ErrorKind};
use tokio_util::sync::CancellationToken;

use crate::history::Action;
use crate::sim::recorder::requests::{Requests, too_large};
use crate::sim::world::cluster::{Cluster, NAMESPACE, nanos};

/// `SHARED` holds the entries that all nodes write, and `OWNED` those that belong to a session.
const SHARED: &[&str] = &["data"];
const OWNED: &[&str] = &["owned"];
const NAMES: u64 = 3;

/// How long a call that is dropped has run at most.
const PATIENCE: Duration = Duration::from_millis(500);

struct Contract;

pub(crate) fn new(_: &Options) -> Arc<dyn Workload> {
    Arc::new(Contract)
}

#[async_trait]
impl Workload for Contract {
    fn shape(&self, plan: &mut Plan) {
        // The invariants of requests assume that only the nodes write.
        plan.without(FaultKind::BY_OTHERS);
        plan.uses_recipes = false;
        plan.has_tiny_transactions = false;
    }

    fn collections(&self) -> Collections {
        &[OWNED]
    }

    fn begin(self: Arc<Self>, cluster: &Arc<Cluster>) {
        cluster.write_log();
    }

    async fn boot(self: Arc<Self>, node: Node) {
        while node.goes_on() {
            match open(&node).await {
                Ok(user) => user.work().await,
                Err(_unreachable) => node.sleep(Duration::from_millis(200)).await,
            }
        }
    }

    fn finish(self: Arc<Self>, cluster: &Arc<Cluster>) {
        cluster.find_leftovers(self.collections());
    }
}

async fn open(node: &Node) -> Result<Node<User>, Error> {
    let process = &node.process;
    let request = SessionRequest::observer(
        Name::parse(NAMESPACE)?,
        Name::parse(&process.name)?,
        process.runtime.clone(),
    );
    let session = node.backend(process).open_session(request.with_ttl(node.plan.ttl)).await?;
    node.recorder.session(process, session.id().as_str(), nanos(session.ttl().unwrap_or_default()));
    let lost = CancellationToken::new();
    let requests = Requests::new(node, process);
    let mut node = node.with(User { session, requests, lost: lost.clone(), owned: Arc::default() });
    node.process.stay = Some(lost);
    Ok(node)
}

/// One session of one node, shared by its callers.
#[derive(Clone)]
struct User {
    session: Arc<dyn Session>,
    requests: Requests,
    lost: CancellationToken,
    /// The entries that this session created and has not deleted.
    owned: Arc<Mutex<Vec<Stamp>>>,
}

impl Node<User> {
    /// Uses the session until it is lost or the run ends.
    async fn work(self) {
        self.spawn(self.clone().renew());
        self.spawn(self.clone().watch());
        (0..self.plan.callers).for_each(|caller| self.spawn(self.clone().call(caller)));
        self.own.lost.cancelled().await;
    }

    fn stop_if_session_lost<T>(&self, result: &Result<T, Error>) {
        if result.as_ref().is_err_and(|error| error.kind() == ErrorKind::SessionLost) {
            self.own.lost.cancel();
        }
    }

    async fn renew(self) {
        loop {
            let runtime = &self.process.runtime;
            runtime.sleep_until(runtime.now() + self.plan.ttl / 4).await;
            let sent = self.world.now();
            let renewed = self.own.session.renew().await;
            self.own.requests.renewed(self.own.session.id().as_str(), sent, renewed.is_ok());
            self.stop_if_session_lost(&renewed);
        }
    }

    async fn watch(self) {
        let Ok(collection) = Collection::parse(SHARED) else { return };
        let watch = self.own.requests.watch_opened(SHARED);
        let mut events = self.own.session.watch(WatchTarget::Collection(collection));
        while let Some(event) = events.next().await {
            watch.delivered(event);
        }
        self.own.lost.cancel();
    }

    /// Runs one caller, which reads, writes what it has read, and creates entries of its session.
    async fn call(self, caller: usize) {
        let mut known = BTreeMap::new();
        let mut number = 0;
        while self.goes_on() && !self.own.lost.is_cancelled() {
            self.rest(20, 1_000).await;
            number += 1;
            match self.below(10) {
                0..4 => self.read(&mut known).await,
                4..8 => self.change(&mut known, &format!("k{}", self.below(NAMES))).await,
                _ => self.own(&format!("{}-{caller}-{number}", self.own.session.id())).await,
            }
        }
        self.clean_up().await;
    }

    async fn read(&self, known: &mut BTreeMap<String, Stamp>) {
        let Ok(collection) = Collection::parse(SHARED) else { return };
        let asked: Vec<u64> = (0..NAMES)
            .map(|name| self.own.requests.invoked(&collection, &format!("k{name}"), Action::Get, 0))
            .collect();
        let listed = self.maybe_drop(PATIENCE, self.own.session.list(&collection, Page::by_name(100))).await;
        let Some(listed) = listed else { return };
        self.stop_if_session_lost(&listed);
        for (name, op) in (0..NAMES).zip(asked) {
            let name = format!("k{name}");
            let Ok(listing) = &listed else {
                self.own.requests.failed(op);
                continue;
            };
            let entry = listing.entries().iter().find(|entry| entry.key().name().as_str() == name);
            self.own.requests.seen_as(op, entry);
            match entry {
                Some(entry) => known.insert(name, entry.stamp().clone()),
                None => known.remove(&name),
            };
        }
    }

    /// Creates, updates or deletes a shared entry, depending on what the caller last saw of it.
    async fn change(&self, known: &mut BTreeMap<String, Stamp>, name: &str) {
        let Ok(collection) = Collection::parse(SHARED) else { return };
        let Ok(parsed) = Name::parse(name) else { return };
        let key = collection.key(parsed);
        let value = self.own.requests.next_value();
        let bytes = if self.chance(10) { too_large(value) } else { value.to_string().into() };
        let length = bytes.len() as u64;
        let stamp = known.remove(name);
        let (action, txn) = match &stamp {
            None => (Action::Create { value }, Txn::new().create_persistent(key, bytes, Naming::Reusable)),
            Some(stamp) if self.chance(300) => {
                let created = stamp.created().as_u64();
                (Action::Delete { created }, Txn::new().delete(stamp.clone()))
            }
            Some(stamp) => {
                let (created, modified) = (stamp.created().as_u64(), stamp.modified().as_u64());
                (Action::Update { created, modified, value }, Txn::new().update(stamp.clone(), bytes))
            }
        };
        let length = if matches!(action, Action::Delete { .. }) { 0 } else { length };
        let op = self.own.requests.invoked(&collection, name, action, length);
        let Some(outcome) = self.maybe_drop(PATIENCE, self.own.session.commit(txn)).await else {
            return;
        };
        self.stop_if_session_lost(&outcome);
        if let Some(stamp) = self.own.requests.decided(op, outcome) {
            known.insert(name.to_owned(), stamp);
        }
    }

    /// Creates an entry of the session. A creation whose future is dropped must leave none.
    async fn own(&self, name: &str) {
        let Some(key) = owned_key(name) else { return };
        let value = self.own.requests.next_value();
        let op = self.own.requests.invoked(key.collection(), name, Action::Create { value }, 1);
        let txn = Txn::new().create_owned(key, value.to_string(), Naming::Unique);
        let Some(outcome) = self.maybe_drop(PATIENCE, self.own.session.commit(txn)).await else {
            return;
        };
        self.stop_if_session_lost(&outcome);
        let stamp = self.own.requests.decided(op, outcome);
        self.own.owned.lock().unwrap_or_else(PoisonError::into_inner).extend(stamp);
    }

    /// Deletes the entries that the session still owns.
    async fn clean_up(&self) {
        loop {
            let stamp = self.own.owned.lock().unwrap_or_else(PoisonError::into_inner).pop();
            let Some(stamp) = stamp else { return };
            let deleted = self.own.session.commit(Txn::new().delete(stamp)).await;
            self.stop_if_session_lost(&deleted);
        }
    }
}

fn owned_key(name: &str) -> Option<Key> {
    Some(Collection::parse(OWNED).ok()?.key(Name::parse(name).ok()?))
}
