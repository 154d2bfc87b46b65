//! The server of the simulated store: the in-memory backend, with the epochs that fence off late
//! requests.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use ha_core::backend::lock;
use ha_core::memory::MemoryBackend;
use ha_core::runtime::{Instant, Runtime};
use ha_core::spi::{
    Backend, Collection, Committed, Entry, Key, Lineage, Listing, Name, Operation, Outcome, Page, Revision,
    Session, SessionId, SessionRequest, Txn,
};
use ha_core::{Error, moving};

use super::client::Wire;
use super::limits::Limits;
use crate::sim::counters::Counter;
use crate::sim::defects::StoreBug;
use crate::sim::recorder::Recorder;
use crate::sim::recorder::requests::to_history;
use crate::sim::world::cluster::NAMESPACE;
use crate::sim::world::executor::{NodeId, World};
use crate::sim::world::node::{Clock, SimRuntime};

/// How many revisions a server may be behind.
const BEHIND: u64 = 8;

/// The store, on a node that never fails. Rollbacks and lost entries are faults of their own.
#[derive(Debug)]
pub(crate) struct Server {
    pub(crate) world: Arc<World>,
    pub(crate) node: NodeId,
    pub(crate) memory: MemoryBackend,
    pub(crate) bug: Option<StoreBug>,
    pub(crate) limits: Limits,
    /// The error of the first transaction that exceeded the capabilities.
    pub(crate) oversized: OnceLock<String>,
    /// The first persistent entry that a move would refuse.
    pub(crate) unmovable: OnceLock<Key>,
    runtime: Arc<SimRuntime>,
    /// The recorder that logs every commit, if the workload needs that.
    pub(crate) log: OnceLock<Arc<Recorder>>,
    observers: Mutex<Vec<Arc<dyn CommitObserver>>>,
}

/// Sees each commit and its session before any client does.
pub(crate) trait CommitObserver: fmt::Debug + Send + Sync {
    /// `session` has committed `operations` at `revision`. No client knows that yet.
    fn committed(&self, session: &SessionId, operations: &[Operation], revision: Revision);

    /// The store has rolled back its latest commits.
    fn rolled_back(&self) {}
}

impl Server {
    /// A store on a node of its own.
    #[must_use]
    pub(crate) fn new(world: &Arc<World>, bug: Option<StoreBug>, limits: Limits) -> Arc<Self> {
        let node = world.add_node(Clock::default());
        let memory = MemoryBackend::new();
        let runtime = world.runtime(node);
        Arc::new(Self {
            world: Arc::clone(world),
            node,
            memory,
            bug,
            limits,
            oversized: OnceLock::new(),
            unmovable: OnceLock::new(),
            runtime,
            log: OnceLock::new(),
            observers: Mutex::default(),
        })
    }

    /// Shows each commit to `observer` from now on.
    pub(crate) fn watch_commits(&self, observer: impl CommitObserver + 'static) {
        lock(&self.observers).push(Arc::new(observer));
    }

    pub(crate) fn forget_observers(&self) {
        let _observers = std::mem::take(&mut *lock(&self.observers));
    }

    /// The entries of a collection, as the store has them now.
    pub(crate) fn entries(&self, segments: &[&str]) -> Vec<Entry> {
        Collection::parse(segments).map_or_else(|_| Vec::new(), |it| self.memory.entries(NAMESPACE, &it))
    }

    /// Loses all entries and sessions, and holds grants back for `hold`.
    pub(crate) async fn empty(&self, hold: Duration) -> Result<(), Error> {
        self.memory.faults().lose(NAMESPACE, hold, |_| true);
        if let Some(hooks) = self.memory.open_session(self.request()?).await?.move_hooks() {
            hooks.sessions().await?.iter().for_each(|open| self.memory.faults().expire_session(&open.id));
        }
        Ok(())
    }

    /// Asks for a session beside the store, which no network separates from it.
    pub(crate) fn request(&self) -> Result<SessionRequest, Error> {
        Ok(SessionRequest::observer(Name::parse(NAMESPACE)?, Name::parse("fault")?, self.runtime.clone()))
    }

    fn observers(&self) -> Vec<Arc<dyn CommitObserver>> {
        lock(&self.observers).clone()
    }

    fn check_movable(&self, operations: &[Operation]) {
        for operation in operations {
            if let Operation::Create { key, owned: false, .. } = operation
                && !moving::is_known(key)
            {
                self.unmovable.get_or_init(|| key.clone());
            }
        }
    }

    /// Notifies the commit observers of a rollback.
    pub(crate) fn show_rollback(&self) {
        self.observers().iter().for_each(|observer| observer.rolled_back());
    }

    /// The in-memory backend, for injecting faults and reading entries directly.
    #[must_use]
    pub(crate) fn memory(&self) -> &MemoryBackend {
        &self.memory
    }

    pub(crate) fn now(&self) -> Instant {
        self.runtime.now()
    }

    pub(crate) async fn open(&self, request: SessionRequest) -> Result<Arc<ServerSession>, Error> {
        self.limits.admit_session(request.ttl.is_some())?;
        let runtime: Arc<dyn Runtime> = self.runtime.clone();
        let mut here = SessionRequest::observer(request.namespace, request.node, runtime);
        here.ttl = request.ttl;
        let inner = self.memory.open_session(here).await?;
        self.write_log(None);
        Ok(Arc::new(ServerSession { inner, connection: Mutex::default() }))
    }

    /// Records the commits since the last call. `by` names the session that committed one of their
    /// revisions.
    pub(crate) fn write_log(&self, by: Option<(Revision, &SessionId)>) {
        let Some(log) = self.log.get() else { return };
        let mut commits: BTreeMap<Revision, Vec<_>> = BTreeMap::new();
        for (revision, change) in self.memory.faults().changes(NAMESPACE) {
            commits.entry(revision).or_default().extend(to_history(&change));
        }
        for (revision, changes) in commits {
            let session = by.filter(|(other, _)| *other == revision).map(|(_, session)| session.to_string());
            log.committed(revision.as_u64(), session, changes);
        }
    }

    /// Converts the lineage of an answer, so that its hold is on the clock of the receiver.
    pub(crate) fn lineage_for(&self, lineage: Lineage, receiver: &dyn Runtime) -> Lineage {
        if self.bug == Some(StoreBug::LineageHidden) {
            return Lineage::new(0);
        }
        match lineage.hold_until() {
            None => lineage,
            Some(until) => {
                let remaining = until.saturating_since(self.now());
                Lineage::new(lineage.generation()).held_until(receiver.now() + remaining)
            }
        }
    }
}

/// The server's state for the connections of one session.
#[derive(Debug, Default)]
struct Connection {
    /// The server refuses requests from earlier epochs.
    epoch: u64,
    /// The requests that have arrived, by epoch and op id. Each is applied once: a late copy
    /// represents a request that seemed lost.
    arrived: BTreeSet<(u64, u64)>,
    /// The outcomes of applied commits, by op id. A real store keeps these in the entries and in a
    /// slot of the session.
    applied: BTreeMap<u64, Outcome>,
}

/// A session, as the server sees it.
#[derive(Debug)]
pub(crate) struct ServerSession {
    pub(crate) inner: Arc<dyn Session>,
    connection: Mutex<Connection>,
}

/// The server's reply to a commit.
#[derive(Debug)]
pub(crate) enum Reply {
    Decided(Outcome),
    Refused(Error),
    /// The request came from an epoch that is fenced off, or it has arrived before.
    Fenced,
}

impl ServerSession {
    fn connection(&self) -> MutexGuard<'_, Connection> {
        self.connection.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Applies a transaction that was sent in `epoch`.
    pub(crate) async fn commit(&self, server: &Server, epoch: u64, op: u64, txn: Txn) -> Reply {
        let unchecked = matches!(server.bug, Some(StoreBug::NoKill | StoreBug::ReadConcludes));
        if epoch < self.connection().epoch && !unchecked {
            return Reply::Fenced;
        }
        if !self.connection().arrived.insert((epoch, op)) {
            return Reply::Fenced;
        }
        if let Err(error) = server.limits.admit(&txn) {
            return Reply::Refused(error);
        }
        server.check_movable(txn.operations());
        let pages: Vec<Page> = txn.reads().iter().map(|read| read.page.clone()).collect();
        let before = match server.bug {
            Some(StoreBug::ReadBackBefore) => Some(self.read(&txn).await),
            Some(StoreBug::CreateReplaces) => self.make_room(&txn).await,
            _ => None,
        };
        let mut operations = txn.operations().to_vec();
        match self.inner.commit(txn).await.map(|outcome| with_reads(outcome, before)) {
            Ok(mut outcome) => {
                server.limits.shorten_reads(&pages, &mut outcome);
                if let Outcome::Committed(committed) = &outcome {
                    server.check_movable(&committed.taken);
                    operations.extend_from_slice(&committed.taken);
                    for observer in server.observers() {
                        observer.committed(self.inner.id(), &operations, committed.revision);
                    }
                    server.write_log(Some((committed.revision, self.inner.id())));
                    self.connection().applied.insert(op, outcome.clone());
                }
                Reply::Decided(outcome)
            }
            Err(error) => Reply::Refused(error),
        }
    }

    /// Lists a page for a session that has seen the revision `seen`. A relaxed page may come from a
    /// server that is behind.
    pub(crate) async fn list(
        &self,
        wire: &Wire,
        collection: &Collection,
        page: Page,
        seen: Revision,
    ) -> Result<Listing, Error> {
        let mut listing = self.inner.list(collection, page.clone()).await?;
        wire.server.limits.shorten(&page, &mut listing);
        if !page.is_relaxed() {
            return Ok(listing);
        }
        let (server, latest) = (&wire.server, listing.revision().as_u64());
        let oldest = match server.bug {
            Some(StoreBug::RelaxedPageForgets) => latest.saturating_sub(BEHIND),
            _ => seen.as_u64().max(latest.saturating_sub(BEHIND)).min(latest),
        };
        let shown = Revision::new(server.world.draw(|random| random.between(oldest, latest)));
        let older = server.memory.faults().page_at(NAMESPACE, collection, &page, shown);
        Ok(older.filter(|_| shown.as_u64() < latest).map_or(listing, |older| {
            wire.network.counters().add(Counter::Older);
            older
        }))
    }

    /// Runs the read-backs of `txn` on the current state.
    async fn read(&self, txn: &Txn) -> Vec<Listing> {
        let mut reads = Vec::new();
        for read in txn.reads() {
            reads.extend(self.inner.list(&read.collection, read.page.clone()).await);
        }
        reads
    }

    /// Deletes the existing entries at the keys that `txn` creates.
    async fn make_room(&self, txn: &Txn) -> Option<Vec<Listing>> {
        for operation in txn.operations() {
            let Operation::Create { key, .. } = operation else { continue };
            let listing = self.inner.list(key.collection(), Page::by_name(Page::MAX_LIMIT)).await.ok()?;
            let old = listing.into_entries().into_iter().find(|entry| entry.key() == key);
            if let Some(old) = old {
                drop(self.inner.commit(Txn::new().delete(old.stamp().clone())).await);
            }
        }
        None
    }

    /// Fences off every epoch before `epoch`, then returns the outcome of `op` if it was applied.
    pub(crate) fn fence_and_check(&self, epoch: u64, op: u64) -> Option<Outcome> {
        let mut connection = self.connection();
        connection.epoch = connection.epoch.max(epoch);
        connection.applied.get(&op).cloned()
    }
}

/// Replaces the read-backs of the outcome with `reads`, if those are given.
fn with_reads(outcome: Outcome, reads: Option<Vec<Listing>>) -> Outcome {
    match (outcome, reads) {
        (Outcome::Committed(committed), Some(reads)) => {
            let changed = Committed::new(committed.revision, committed.stamps, reads, committed.lineage);
            Outcome::Committed(changed.with_taken(committed.taken))
        }
        (outcome, _) => outcome,
    }
}
