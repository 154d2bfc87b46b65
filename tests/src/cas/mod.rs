//! Tests an adapter of [`ha_core::cas`], the backend for stores that compare and swap.
//!
//! Implement [`CasSetup`]. [`run`] then runs the suite, with faults between the backend and the
//! adapter. [`scenarios`] adds what only such a store meets: frozen watches, deleted objects, the write
//! budget and a full state.

mod faults;
mod memory;
mod scenarios;

use std::fmt;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ha_core::cas::{CasSettings, CasStore};
use ha_core::spi::{Backend, Name};

use crate::case::Case;
use crate::faults::{Fault, FaultInjector, FaultKind, Faults};
use crate::harness::{Harness, Missing, Store};
use crate::servers::administrator;
use faults::Network;
pub use memory::MemorySetup;
pub use scenarios::scenarios;

/// A running store, and the adapter under test.
#[async_trait]
pub trait CasSetup: fmt::Debug + Send + Sync + 'static {
    /// Builds the adapter, as a process would.
    fn store(&self) -> Arc<dyn CasStore>;

    /// The settings that the adapter gives its backend.
    fn settings(&self) -> CasSettings;

    /// Deletes the state of `namespace`, as an administrator would.
    async fn delete_state(&self, namespace: &Name);

    /// The ttl of sessions that a case lets expire.
    fn ttl(&self) -> Duration {
        Duration::from_secs(3)
    }
}

/// The cases that no adapter can pass with the default settings, and the limit that each exceeds.
const BEYOND_LIMITS: &[(&str, &str)] = &[
    ("coordinator::ten_thousand_locks_cost_the_renewals_of_one", "its entries exceed the size of the state"),
    (
        "partitions_in_trouble::more_members_than_fit_into_one_step_are_served",
        "its 110 nodes exceed the write budget, and the limit of 50 nodes",
    ),
];

/// These cases need a state of [`LARGE_BYTES`], which Kubernetes has and Consul lacks.
const LARGE: &[&str] = &[
    "backlog::a_long_backlog_costs_few_requests_and_says_what_is_uncounted",
    "work_set_in_trouble::thousands_of_claims_of_a_dead_worker_are_taken_back",
    "work_set_keys::turns_of_many_long_keys_all_move_on",
    "work_set_successors::the_most_items_fit_and_more_are_refused",
];
const LARGE_BYTES: usize = 1_000_000;

/// The other ignored cases need a clock, touches, or sessions that outlive a rollback.
const IGNORED: usize = BEYOND_LIMITS.len() + 56;

/// Runs the suite on `setup`, as [`run_short`](crate::run_short) does.
#[must_use]
pub fn run(setup: Result<impl CasSetup, Missing>) -> ExitCode {
    let harness = CasHarness(setup.map(|setup| Arc::new(setup) as _));
    let ignored = IGNORED + harness.too_large().len();
    crate::run_short(harness, ignored)
}

#[derive(Debug)]
struct CasHarness(Result<Arc<dyn CasSetup>, Missing>);

impl CasHarness {
    /// The further cases that this store's objects are too small for.
    fn too_large(&self) -> &'static [&'static str] {
        if self.0.as_ref().is_ok_and(|setup| setup.settings().bytes_max < LARGE_BYTES) { LARGE } else { &[] }
    }
}

impl Harness for CasHarness {
    fn name(&self) -> &str {
        self.0.as_ref().map_or("compare-and-swap", |setup| setup.settings().backend)
    }

    fn store(&self) -> Result<Arc<dyn Store>, Missing> {
        let (network, injector) = (Network::new(&self.0.clone()?), FaultInjector::new(self.ttl()));
        Ok(Arc::new(CaseStore { network, injector }))
    }

    fn ttl(&self) -> Duration {
        self.0.as_ref().map_or(Duration::ZERO, |setup| setup.ttl())
    }

    fn margin(&self) -> Duration {
        Duration::from_secs(4)
    }

    fn exceeded_limit(&self, case: &Case) -> Option<String> {
        if self.too_large().contains(&case.name) {
            return Some("its items exceed the size of the state on this store".to_owned());
        }
        BEYOND_LIMITS.iter().find(|(name, _)| *name == case.name).map(|(_, limit)| (*limit).to_owned())
    }
}

#[derive(Clone, Debug)]
struct CaseStore {
    network: Network,
    /// For the faults that are defined on the calls of the contract.
    injector: FaultInjector,
}

impl Store for CaseStore {
    fn connect(&self, node: &Name) -> Arc<dyn Backend> {
        self.injector.lead(node, self.network.backend(node))
    }

    fn connect_straight(&self, node: &Name) -> Arc<dyn Backend> {
        self.network.backend(node)
    }

    fn faults(&self) -> Option<Arc<dyn Faults>> {
        Some(Arc::new(self.clone()))
    }
}

#[async_trait]
impl Faults for CaseStore {
    fn offers(&self, kind: FaultKind) -> bool {
        kind != FaultKind::Forget
    }

    async fn inject(&self, fault: Fault) {
        let backend = self.network.backend(&crate::fixtures::name("administrator"));
        match fault {
            Fault::Commits(node, each) => self.network.node(&node).script(each.into_iter().map(Into::into)),
            Fault::Cut(node) => self.network.node(&node).link.change(|state| state.cut()),
            Fault::CutReplies(node) => {
                self.network.node(&node).link.change(|state| state.replies_stop = true)
            }
            Fault::Slow(node, delay) => self.network.node(&node).link.change(|state| state.delay = delay),
            Fault::Heal(node) => {
                self.network.node(&node).link.change(|state| state.heal());
                self.injector.inject(Fault::Heal(node)).await;
            }
            Fault::Expire(session) => {
                for namespace in self.network.namespaces() {
                    let administrator = administrator::session(&*backend, &namespace).await;
                    administrator.end(&session).await.unwrap();
                    administrator.close().await.unwrap();
                }
            }
            Fault::Delete(namespace, key) => administrator::delete(&*backend, &namespace, &key).await,
            other => self.injector.inject(other).await,
        }
    }
}
