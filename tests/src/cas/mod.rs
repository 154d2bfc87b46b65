//! Tests an adapter of [`ha_core::cas`], the backend for stores that compare and swap.
//!
//! Implement [`CasSetup`]. [`run`] tests each rule of the adapter's methods directly, and then runs
//! the suite with faults between the backend and the adapter. [`scenarios`] adds what only such a
//! store meets: frozen watches, deleted objects, the write budget and a full state.

mod adapter;
mod faults;
mod memory;
mod scenarios;

use std::fmt;
use std::net::SocketAddr;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use ha_core::cas::{CasSettings, CasStore};
use ha_core::spi::{Backend, Name};

use crate::case::Need;
use crate::faults::{Fault, FaultInjector, FaultKind, Faults};
use crate::harness::{Harness, Missing, Store};
use crate::runner::Suite;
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

    /// The TCP address of the store's server. Implement it together with
    /// [`store_via`](Self::store_via), so that the suite can break the adapter's connection.
    ///
    /// Without it, the cases that test the adapter's errors show as ignored.
    fn server_address(&self) -> Option<SocketAddr> {
        None
    }

    /// Like [`store`](Self::store), but the adapter connects to `proxy`, which forwards to the
    /// server. The proxy has another IP address, so with TLS set the server's name explicitly.
    fn store_via(&self, proxy: SocketAddr) -> Arc<dyn CasStore> {
        panic!("cannot connect through {proxy}; implement `CasSetup::store_via` beside `server_address`");
    }
}

/// What the backend lacks on every adapter.
const LACKS: &[Need] = &[Need::Clock, Need::Touches, Need::Fault(FaultKind::Forget)];

/// The default write budget is made for these limits, even if the store takes larger objects.
const BYTES_MAX: usize = 1 << 20;
const NODES_MAX: usize = 50;

/// Runs the cases named `adapter::…` on `setup`, and then the suite as [`Suite::run_short`] does.
#[must_use]
pub fn run(setup: Result<impl CasSetup, Missing>) -> ExitCode {
    let setup = setup.map(|setup| Arc::new(setup) as Arc<dyn CasSetup>);
    let bytes = setup.as_ref().map_or(BYTES_MAX, |setup| setup.settings().bytes_max.min(BYTES_MAX));
    let suite = Suite::new(CasHarness(setup.clone())).without(LACKS).bytes_max(bytes).nodes_max(NODES_MAX);
    suite.with_racing_commits().after(|harness| adapter::trials(&setup, harness.ttl() * 20)).run_short()
}

#[derive(Debug)]
struct CasHarness(Result<Arc<dyn CasSetup>, Missing>);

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
