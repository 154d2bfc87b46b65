//! The test suite that every backend of the toolkit must pass, in this repository or in another.
//!
//! A case tests one sentence that a backend can break, and names the guarantee of the manual that it
//! covers. All cases are in one registry, so a backend lists none and gets new
//! ones with each release. The cases of the recipes run on every backend too, because a recipe is
//! only as safe as the backend below it.
//!
//! # Testing a backend
//!
//! Implement [`Harness`] to provide a store, and [`Store`] to connect nodes to it. Then call
//! [`Suite::run`] from the `main` of a test target without the standard harness:
//!
//! ```toml
//! [dev-dependencies]
//! ha-conformance = "0.1"
//!
//! [[test]]
//! name = "conformance"
//! harness = false
//! ```
//!
//! ```no_run
//! // tests/conformance.rs
//! use std::process::ExitCode;
//! use std::sync::Arc;
//! use std::time::Duration;
//!
//! use ha_conformance::{Faults, Harness, Missing, Need, Store, Suite};
//! use ha_core::spi::{Backend, Name};
//! # mod my_backend {
//! #     use ha_core::memory::MemoryBackend;
//! #     pub fn connect(url: &str) -> MemoryBackend { MemoryBackend::named(url).unwrap() }
//! # }
//!
//! #[derive(Debug)]
//! struct MyHarness;
//!
//! impl Harness for MyHarness {
//!     fn name(&self) -> &str {
//!         "my server, one member"
//!     }
//!
//!     fn store(&self) -> Result<Arc<dyn Store>, Missing> {
//!         let url = std::env::var("MY_SERVER_URL")
//!             .map_err(|_| Missing::new("a server; start one and set MY_SERVER_URL"))?;
//!         Ok(Arc::new(MyStore { url }))
//!     }
//!
//!     fn ttl(&self) -> Duration {
//!         Duration::from_secs(2) // as short as the server grants
//!     }
//! }
//!
//! #[derive(Debug)]
//! struct MyStore {
//!     url: String,
//! }
//!
//! impl Store for MyStore {
//!     fn connect(&self, _node: &Name) -> Arc<dyn Backend> {
//!         Arc::new(my_backend::connect(&self.url))
//!     }
//!
//!     fn faults(&self) -> Option<Arc<dyn Faults>> {
//!         None // or a proxy in front of the server for each node
//!     }
//! }
//!
//! fn main() -> ExitCode {
//!     Suite::new(MyHarness).without(&[Need::Clock, Need::Touches]).without(Need::FAULTS).run()
//! }
//! ```
//!
//! A case whose needs the backend or its harness cannot meet shows as ignored, with the reason. The
//! caller declares what the store lacks, so it cannot lose a capability unnoticed. Without a store
//! all cases show as ignored. With `HA_TEST_REQUIRE=1` in the environment they fail instead.
//!
//! [`Suite::run_short`] runs one case for each guarantee, for a quick check on a slow store.
//!
//! [`FaultInjector`] injects faults between a node and the store. It needs only the contract, so it
//! works for any backend.
//!
//! Each case has its own namespace, runtime and time bound, so all cases can share one server. The
//! command line is that of libtest: a filter on names, `--exact`, `--list` and `--test-threads`.
//! Fewer cases run at a time while the store answers slowly. On a machine that stalls, set
//! `HA_TEST_PATIENCE=2` to double the ttl of sessions and all timeouts of the cases.
//!
//! # What is where
//!
//! | to | use |
//! |---|---|
//! | run the suite | [`Harness`], [`Store`], [`Suite`], [`Need`] |
//! | test an adapter of `ha_core::cas` | `cas`, with the feature `servers` |
//! | inject faults | [`Faults`], [`Fault`], [`FaultInjector`] |
//! | start your server, and break it | `servers`, with the same feature |
//! | fail a wait of your own as a timeout, which a runner may retry | [`timed_out`] |
//!
//! The hidden modules serve the toolkit's own tests: the cases, the simulator, the checkers of
//! histories, the benchmarks, the data of releases and the wrapper of backends.

#![expect(clippy::unwrap_used, clippy::missing_panics_doc, reason = "a case fails by panicking")]
#![cfg_attr(test, expect(dead_code, unused_imports, unused_macros, reason = "the cases are left out"))]

// Unit tests compile the crate a second time. They leave out the large modules, which the programs
// in `tests/` check.
#[cfg(all(feature = "servers", not(test)))]
pub mod cas;
mod case;
#[cfg_attr(test, path = "runner/sample_cases.rs")]
#[doc(hidden)]
pub mod cases;
mod faults;
#[cfg(all(feature = "servers", not(test)))]
#[doc(hidden)]
pub mod figures;
mod fixtures;
mod harness;
#[doc(hidden)]
pub mod history;
#[doc(hidden)]
pub mod invariants;
#[cfg(not(test))]
#[doc(hidden)]
pub mod mutants;
mod panics;
#[cfg_attr(any(test, not(feature = "sim")), expect(unreachable_pub, reason = "the simulator exports it"))]
#[cfg_attr(not(any(test, feature = "sim")), expect(dead_code, reason = "only the simulator uses all of it"))]
mod random;
#[cfg(feature = "servers")]
#[doc(hidden)]
pub mod released;
mod runner;
mod sample;
#[cfg(feature = "servers")]
pub mod servers;
#[cfg(all(feature = "sim", not(test)))]
#[doc(hidden)]
pub mod sim;
mod timeout;
#[doc(hidden)]
pub mod wrap;

pub use case::Need;
#[doc(hidden)]
pub use case::{Case, CaseFuture};
pub use faults::{CommitFault, Fault, FaultInjector, FaultKind, Faults};
#[doc(hidden)]
pub use fixtures::{Context, batches, kinds, mirror, verbs};
pub use harness::{Harness, MemoryHarness, Missing, Store};
pub use runner::Suite;
#[doc(hidden)]
pub use runner::{Verdict, is_short_run, judge};
#[doc(hidden)]
pub use sample::Sample;
#[doc(hidden)]
pub use timeout::InTime;
pub use timeout::timed_out;
