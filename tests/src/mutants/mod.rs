//! Backends with one planted defect each. They show that the cases can fail.
//!
//! A [`Mutant`] wraps the backends of a harness and overrides one or two calls of the contract. It
//! names the case that must catch the defect. Each file of this folder holds the mutants for one
//! subject. The program `tests/mutants.rs` runs each named case with and without the defect.

mod collections;
mod commits;
mod doubts;
mod guards;
mod names;
mod reads;
mod relabel;
mod sessions;
mod shared;
mod stores;
mod takes;
mod watches;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ha_core::Error;
use ha_core::spi::{
    Backend, Capabilities, ClockReading, Collection, CollectionNames, CollectionPage, Listing, MoveHooks,
    Name, Outcome, Page, Renewal, Risk, Session, SessionId, SessionRequest, StoreCondition, Txn, WatchStream,
    WatchTarget,
};

use crate::case::Case;
use crate::faults::Faults;
use crate::harness::{Harness, Missing, Store};

/// A defect, and the case that must catch it.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct Mutant {
    /// A sentence that describes the defect.
    pub name: &'static str,
    /// The name of the case that fails on this mutant.
    pub caught_by: &'static str,
    defect: fn() -> Arc<dyn Defect>,
}

impl fmt::Debug for Mutant {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.name)
    }
}

/// The mutants of each file.
const REGISTRY: &[&[Mutant]] = &[
    guards::MUTANTS,
    commits::MUTANTS,
    doubts::MUTANTS,
    reads::MUTANTS,
    names::MUTANTS,
    collections::MUTANTS,
    sessions::MUTANTS,
    shared::MUTANTS,
    stores::MUTANTS,
    takes::MUTANTS,
    watches::MUTANTS,
];

/// All mutants.
pub fn all() -> impl Iterator<Item = &'static Mutant> {
    REGISTRY.iter().copied().flatten()
}

impl Mutant {
    const fn new(name: &'static str, caught_by: &'static str, defect: fn() -> Arc<dyn Defect>) -> Self {
        Self { name, caught_by, defect }
    }

    /// Wraps `harness` so that its backends have the defect.
    pub fn of(&self, harness: impl Harness) -> impl Harness {
        MutantHarness { harness, defect: self.defect }
    }
}

/// The calls that a mutant overrides. The default of each method forwards to the sound backend.
///
/// All sessions of a store share one value.
#[async_trait]
trait Defect: fmt::Debug + Send + Sync + 'static {
    async fn open(&self, backend: &dyn Backend, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        backend.open_session(request).await
    }

    fn id<'a>(&'a self, session: &'a dyn Session) -> &'a SessionId {
        session.id()
    }

    fn ttl(&self, session: &dyn Session) -> Option<Duration> {
        session.ttl()
    }

    async fn renew(&self, session: &Arc<dyn Session>) -> Result<Renewal, Error> {
        session.renew().await
    }

    async fn commit(&self, session: &Arc<dyn Session>, txn: Txn) -> Result<Outcome, Error> {
        session.commit(txn).await
    }

    async fn list(
        &self,
        session: &Arc<dyn Session>,
        collection: &Collection,
        page: Page,
    ) -> Result<Listing, Error> {
        session.list(collection, page).await
    }

    async fn collections(
        &self,
        session: &Arc<dyn Session>,
        page: CollectionPage,
    ) -> Result<CollectionNames, Error> {
        session.collections(page).await
    }

    fn watch(&self, session: &Arc<dyn Session>, target: WatchTarget) -> WatchStream {
        session.watch(target)
    }

    async fn end(&self, session: &Arc<dyn Session>, other: &SessionId) -> Result<(), Error> {
        session.end(other).await
    }

    async fn close(&self, session: &Arc<dyn Session>) -> Result<(), Error> {
        session.close().await
    }
}

#[derive(Debug)]
struct MutantHarness<H> {
    harness: H,
    defect: fn() -> Arc<dyn Defect>,
}

impl<H: Harness> Harness for MutantHarness<H> {
    fn name(&self) -> &str {
        self.harness.name()
    }

    fn store(&self) -> Result<Arc<dyn Store>, Missing> {
        Ok(Arc::new(MutantStore { store: self.harness.store()?, defect: (self.defect)() }))
    }

    fn ttl(&self) -> Duration {
        self.harness.ttl()
    }

    fn margin(&self) -> Duration {
        self.harness.margin()
    }

    fn bound(&self) -> Duration {
        self.harness.bound()
    }

    fn has_virtual_time(&self) -> bool {
        self.harness.has_virtual_time()
    }

    fn exceeded_limit(&self, case: &Case) -> Option<String> {
        self.harness.exceeded_limit(case)
    }
}

#[derive(Debug)]
struct MutantStore {
    store: Arc<dyn Store>,
    defect: Arc<dyn Defect>,
}

impl MutantStore {
    fn mutate(&self, backend: Arc<dyn Backend>) -> Arc<dyn Backend> {
        // A defect may await where the original backend does not.
        let mut capabilities = backend.capabilities().clone();
        capabilities.commits_inline = false;
        Arc::new(MutantBackend { backend, capabilities, defect: Arc::clone(&self.defect) })
    }
}

impl Store for MutantStore {
    fn connect(&self, node: &Name) -> Arc<dyn Backend> {
        self.mutate(self.store.connect(node))
    }

    fn connect_straight(&self, node: &Name) -> Arc<dyn Backend> {
        self.mutate(self.store.connect_straight(node))
    }

    fn faults(&self) -> Option<Arc<dyn Faults>> {
        self.store.faults()
    }
}

#[derive(Debug)]
struct MutantBackend {
    backend: Arc<dyn Backend>,
    capabilities: Capabilities,
    defect: Arc<dyn Defect>,
}

#[async_trait]
impl Backend for MutantBackend {
    fn capabilities(&self) -> &Capabilities {
        &self.capabilities
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        let session = self.defect.open(&*self.backend, request).await?;
        Ok(Arc::new(MutantSession { session, defect: Arc::clone(&self.defect) }))
    }
}

#[derive(Debug)]
struct MutantSession {
    session: Arc<dyn Session>,
    defect: Arc<dyn Defect>,
}

#[async_trait]
impl Session for MutantSession {
    // Not forwarded: `close_last`, whose default goes through the faults of `close`.

    fn id(&self) -> &SessionId {
        self.defect.id(&*self.session)
    }

    fn ttl(&self) -> Option<Duration> {
        self.defect.ttl(&*self.session)
    }

    async fn renew(&self) -> Result<Renewal, Error> {
        self.defect.renew(&self.session).await
    }

    async fn commit(&self, txn: Txn) -> Result<Outcome, Error> {
        self.defect.commit(&self.session, txn).await
    }

    async fn list(&self, collection: &Collection, page: Page) -> Result<Listing, Error> {
        self.defect.list(&self.session, collection, page).await
    }

    async fn collections(&self, page: CollectionPage) -> Result<CollectionNames, Error> {
        self.defect.collections(&self.session, page).await
    }

    async fn clock(&self) -> Result<ClockReading, Error> {
        self.session.clock().await
    }

    fn watch(&self, target: WatchTarget) -> WatchStream {
        self.defect.watch(&self.session, target)
    }

    async fn end(&self, other: &SessionId) -> Result<(), Error> {
        self.defect.end(&self.session, other).await
    }

    async fn close(&self) -> Result<(), Error> {
        self.defect.close(&self.session).await
    }

    fn doubts(&self) -> u64 {
        self.session.doubts()
    }

    async fn condition(&self) -> Result<Option<StoreCondition>, Error> {
        self.session.condition().await
    }

    async fn risks(&self) -> Result<Vec<Risk>, Error> {
        self.session.risks().await
    }

    async fn catch_up(&self) -> Result<(), Error> {
        self.session.catch_up().await
    }

    fn move_hooks(&self) -> Option<Arc<dyn MoveHooks>> {
        self.session.move_hooks()
    }
}

/// Copies `txn` with other guards and operations.
fn rebuild(txn: &Txn, guards: Vec<ha_core::spi::Guard>, operations: Vec<ha_core::spi::Operation>) -> Txn {
    let rebuilt = rebuild_without_take(txn, guards, operations);
    match txn.choice() {
        Some(take) => rebuilt.take(take.clone()),
        None => rebuilt,
    }
}

/// Like [`rebuild`], but drops the take, by which the store chooses items itself.
fn rebuild_without_take(
    txn: &Txn,
    guards: Vec<ha_core::spi::Guard>,
    operations: Vec<ha_core::spi::Operation>,
) -> Txn {
    let unbound = if txn.is_granting() { Txn::new().granting() } else { Txn::new() };
    let bound = |generation| unbound.clone().asked_in(ha_core::spi::Lineage::new(generation));
    let empty = txn.history().map_or_else(|| unbound.clone(), bound);
    let guarded = guards.into_iter().fold(empty, Txn::guard);
    let operating = operations.into_iter().fold(guarded, Txn::operation);
    txn.reads().iter().fold(operating, |txn, read| txn.read_back(read.collection.clone(), read.page.clone()))
}

/// Reads the current entry at `key`.
async fn now_at(session: &dyn Session, key: &ha_core::spi::Key) -> Option<ha_core::spi::Entry> {
    let listing = session.list(key.collection(), Page::by_name(Page::MAX_LIMIT)).await.ok()?;
    listing.into_entries().into_iter().find(|entry| entry.key() == key)
}
