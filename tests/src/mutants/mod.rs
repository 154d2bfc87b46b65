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
use ha_core::spi::{Backend, Name, Page, Session, Txn};

use crate::case::Case;
use crate::faults::Faults;
use crate::harness::{Harness, Missing, Store};
use crate::wrap::{self, Hooks};

/// A defect, and the case that must catch it.
#[derive(Clone, Copy)]
#[non_exhaustive]
pub struct Mutant {
    /// A sentence that describes the defect.
    pub name: &'static str,
    /// The name of the case that fails on this mutant.
    pub caught_by: &'static str,
    defect: fn() -> Arc<dyn Hooks>,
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
    const fn new(name: &'static str, caught_by: &'static str, defect: fn() -> Arc<dyn Hooks>) -> Self {
        Self { name, caught_by, defect }
    }

    /// Wraps `harness` so that its backends have the defect.
    pub fn of(&self, harness: impl Harness) -> impl Harness {
        MutantHarness { harness, defect: self.defect }
    }
}

#[derive(Debug)]
struct MutantHarness<H> {
    harness: H,
    defect: fn() -> Arc<dyn Hooks>,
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
    /// All sessions of the store share this value.
    defect: Arc<dyn Hooks>,
}

impl MutantStore {
    fn mutate(&self, backend: Arc<dyn Backend>) -> Arc<dyn Backend> {
        // A defect may await where the original backend does not.
        let backend = wrap::with_capabilities(backend, |able| able.commits_inline = false);
        let mutated = wrap::with_hooks(backend, Arc::clone(&self.defect));
        wrap::with_hooks(mutated, Arc::new(PlainClose))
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

/// Turns `close_last` into `close`, so that a defect of `close` affects both.
#[derive(Debug)]
struct PlainClose;

#[async_trait]
impl Hooks for PlainClose {
    async fn on_close_last(&self, session: &Arc<dyn Session>) -> Result<(), Error> {
        session.close().await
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
