//! Benchmarks of the recipes on a backend, compared with its bare client library on the same server
//! in the same run.
//!
//! The benchmark of a backend implements [`Subject`] to connect, implements [`Raw`] for the
//! baseline, and calls [`main`]. Each line `figure <name> <value> <unit> target <op> <target>` is
//! one figure. The server and the clients have a [`Core`] each. The two sides run in alternating
//! rounds, so that other load affects both. A ratio compares their medians.
//!
//! | part | what it measures |
//! |---|---|
//! | `uncontended` | an uncontended mutex |
//! | `many` | 64 mutexes at once, on one session |
//! | `hand_over` | a leader resigns and its successor leads; a mutex goes from holder to holder |
//! | `contended` | 16 processes want the same mutex |
//! | `work_set` | eight workers claim a hundred items at a time and complete them |
//! | `failover` | the process of a leader is killed, and its successor leads |
//! | `expiry` | a session is never renewed, and an idle client notices its end |
//! | `rescue` | a worker with ten thousand claims is killed, and another one claims the items |
//!
//! [`peers`] compares with other libraries instead.

#![expect(clippy::print_stdout, reason = "figures are printed")]

mod cores;
mod expiry;
mod failover;
mod hand_over;
mod items;
mod locks;
pub mod peers;
mod processes;
mod rescue;

pub use cores::Core;
pub use items::items_per_second;

use std::process::ExitCode;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ha_core::spi::Backend;
use ha_core::{Coordinator, Error, ErrorKind};

use crate::harness::Missing;

/// The error of any part of a benchmark.
pub type Failure = Box<dyn std::error::Error + Send + Sync>;

/// The backend under measurement.
pub trait Subject: 'static {
    /// The prefix of the names of its figures.
    const NAME: &'static str;
    /// The targets of its figures.
    const TARGETS: Targets;
    /// The baseline: the bare client library.
    type Raw: Raw;

    /// Builds the backend for the server at `address`.
    ///
    /// # Errors
    /// If the address is invalid.
    fn backend(address: &str) -> Result<Arc<dyn Backend>, Error>;
}

/// The targets of the figures, each an operator and a number. A figure without a target is printed
/// only for information.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct Targets {
    /// An uncontended mutex: its time relative to the client library.
    pub uncontended: Option<&'static str>,
    /// 64 mutexes at once: their rate relative to the client library.
    pub many: Option<&'static str>,
    /// A planned hand-over of leadership, in round trips.
    pub hand_over: Option<&'static str>,
    /// Hand-overs of a mutex per second, among 16 processes.
    pub contended: Option<&'static str>,
    /// From one holder of a contended mutex to the next, in round trips.
    pub passed_on: Option<&'static str>,
    /// Items claimed and completed per second.
    pub work_set: Option<&'static str>,
    /// Seconds beyond the ttl until a successor leads, or until the items of a dead worker can be
    /// claimed.
    pub failover: Option<&'static str>,
    /// Seconds beyond the ttl until an idle client notices that a session has expired.
    pub expiry: Option<&'static str>,
    /// Seconds to claim ten thousand items of a dead worker.
    pub rescue: Option<&'static str>,
}

impl Targets {
    /// No targets.
    pub const NONE: Self = Self {
        uncontended: None,
        many: None,
        hand_over: None,
        contended: None,
        passed_on: None,
        work_set: None,
        failover: None,
        expiry: None,
        rescue: None,
    };
}

/// The baseline: the fewest requests of the bare client library that do the job of a recipe.
pub trait Raw: Sized + Send + Sync + 'static {
    /// The handle on which a client waits for its turn, such as a watch.
    type Turn: Send;

    /// Connects a client as a process without the toolkit would.
    fn connect(address: &str) -> impl Future<Output = Result<Self, Failure>> + Send;

    /// Creates what the store needs before `queue` can be used.
    fn prepare(&self, queue: &str) -> impl Future<Output = Result<(), Failure>> + Send;

    /// Joins an empty queue, checks that the own entry is the first, and leaves.
    fn pair(&self, queue: &str) -> impl Future<Output = Result<(), Failure>> + Send;

    /// Joins a queue, waits for its turn, and leaves.
    fn contended_pair(&self, queue: &str) -> impl Future<Output = Result<(), Failure>> + Send;

    /// Makes one guarded write.
    fn round_trip(&self) -> impl Future<Output = Result<(), Failure>> + Send;

    /// Starts to wait for a hand-over.
    fn await_turn(&self) -> impl Future<Output = Result<Self::Turn, Failure>> + Send;

    /// Makes the minimal steps of a hand-over in sequence: a deletion, its event at `next`, and a
    /// creation by `next`.
    fn hand_over(&self, next: &Self, turn: Self::Turn) -> impl Future<Output = Result<(), Failure>> + Send;

    /// Creates items in one step.
    fn add(&self, names: &[String], value: &[u8]) -> impl Future<Output = Result<(), Failure>> + Send;

    /// Claims unclaimed items in one step, and completes them in a second one.
    fn claim_and_complete(
        &self,
        names: &[String],
        value: &[u8],
    ) -> impl Future<Output = Result<(), Failure>> + Send;
}

/// Measures the parts that the command line names, or all of them.
///
/// `start` starts the server and returns it with its address. If the server is missing, the program
/// prints no figures and succeeds.
pub fn main<S: Subject, T>(start: impl FnOnce() -> Result<(T, String), Missing>) -> ExitCode {
    if let Some(ended) = processes::run_child::<S>() {
        return ended;
    }
    let (_server, address) = match Core::Server.start(start) {
        Ok(started) => started,
        Err(missing) => {
            println!("no figures of {}: {missing}", S::NAME);
            return ExitCode::SUCCESS;
        }
    };
    Core::Client.enter();
    match measure::<S>(&address) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            println!("{failure}");
            ExitCode::FAILURE
        }
    }
}

fn measure<S: Subject>(address: &str) -> Result<(), Failure> {
    let named: Vec<String> = std::env::args().skip(1).filter(|argument| !argument.starts_with('-')).collect();
    let is_wanted = |part: &str| named.is_empty() || named.iter().any(|name| name == part);
    // This is the runtime of the service. The coordinator does its own work on a separate thread.
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    runtime.block_on(async {
        if is_wanted("uncontended") {
            locks::uncontended::<S>(address).await?;
        }
        if is_wanted("many") {
            locks::many_at_once::<S>(address).await?;
        }
        if is_wanted("hand_over") {
            Box::pin(hand_over::planned::<S>(address)).await?;
        }
        if is_wanted("contended") {
            processes::contended::<S>(address).await?;
        }
        if is_wanted("work_set") {
            items::claimed_and_completed::<S>(address).await?;
        }
        if is_wanted("failover") {
            failover::crash::<S>(address).await?;
        }
        if is_wanted("expiry") {
            expiry::noticed::<S>(address).await?;
        }
        if is_wanted("rescue") {
            rescue::claims_of_the_dead::<S>(address).await?;
        }
        Ok(())
    })
}

fn figure<S: Subject>(name: &str, value: f64, unit: &str, target: Option<&str>) {
    match target {
        Some(target) => println!("figure {}_{name} {value:.3} {unit} target {target}", S::NAME),
        None => println!("{}_{name}: {value:.3} {unit}", S::NAME),
    }
}

async fn node<S: Subject>(address: &str, name: &str) -> Result<Coordinator, Error> {
    Coordinator::builder(S::backend(address)?).namespace("bench").node(name).connect().await
}

async fn leave(node: Coordinator) {
    // The measurement is over, and a session that fails to close expires anyway.
    drop(node.shutdown(Duration::from_secs(5)).await);
}

#[expect(clippy::disallowed_methods, reason = "a benchmark measures real time")]
fn now() -> Instant {
    Instant::now()
}

fn median(mut values: Vec<f64>) -> f64 {
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or(f64::NAN)
}

/// The failure of the step `what`, which had to succeed.
#[must_use]
pub fn failed(what: &'static str) -> Failure {
    Error::new(ErrorKind::Unavailable, what).into()
}
