//! Service code that the toolkit calls. While faults happen, each piece occasionally blocks or
//! panics.

use super::CODE_RUNS_ON_ITS_THREAD;
use std::fmt;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use futures_core::future::BoxFuture;
use ha_core::Error;
use ha_core::partition::planner::{Plan, Planner, Problem, Sticky};
use ha_core::runtime::{Process, Processes};
use metrics::{Gauge, Histogram, Key, KeyName, SharedString, Unit};
use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::Interest;
use tracing::{Dispatch, Metadata};

use crate::sim::counters::Counter;
use crate::sim::world::cluster::nanos;
use crate::sim::world::processes::ProcessTable;
use crate::sim::world::threads::{Role, Thread};

/// Unlike `panic!`, this prints nothing.
fn panic_quietly() -> ! {
    std::panic::resume_unwind(Box::new("on purpose"))
}

fn happens(thread: &Thread, per_mille: u64) -> bool {
    !thread.cluster.is_healed() && thread.cluster.chance(per_mille)
}

/// Code that must never run on a toolkit thread. It panics occasionally.
pub(super) fn on_own_thread(what: &str, per_mille: u64) {
    // Outside a task, the world is being torn down.
    let Some(thread) = Thread::current().filter(|_| !std::thread::panicking()) else { return };
    if thread.role != Role::Service {
        thread.cluster.violation(format_args!(
            "{CODE_RUNS_ON_ITS_THREAD}: {what} runs on the thread {:?}",
            thread.role
        ));
    }
    if happens(&thread, per_mille) {
        thread.cluster.counters.add(Counter::ServicePanicked);
        panic_quietly();
    }
}

/// Code that the I/O thread calls. It occasionally blocks that thread, or panics.
fn on_any_thread(what: &str, per_mille: u64) {
    let Some(thread) = Thread::current().filter(|_| !std::thread::panicking()) else { return };
    let cluster = &thread.cluster;
    if thread.role == Role::Watchdog {
        cluster.violation(format_args!("{CODE_RUNS_ON_ITS_THREAD}: {what} runs on the watchdog"));
    }
    if thread.role == Role::Io && happens(&thread, per_mille) && cluster.chance(50) {
        cluster.counters.add(Counter::IoBlocked);
        thread.block(Duration::from_nanos(
            cluster.world.draw(|random| random.below(nanos(cluster.plan.ttl * 2))),
        ));
    }
    if happens(&thread, per_mille) {
        cluster.counters.add(Counter::ServicePanicked);
        panic_quietly();
    }
}

/// Serves as a payload, a result, an error, and a value owned by the work.
#[derive(Debug, serde::Deserialize)]
#[serde(from = "()")]
pub(super) struct Value;

impl From<()> for Value {
    fn from((): ()) -> Self {
        on_own_thread("the conversion of a payload", 60);
        Self
    }
}

impl serde::Serialize for Value {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        on_own_thread("the conversion of a result", 60);
        serializer.serialize_unit()
    }
}

impl std::error::Error for Value {}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        on_own_thread("`Display` of an error", 300);
        f.write_str("not now")
    }
}

/// Panics when dropped. A future or a planner owns it.
pub(super) struct BadDrop;

impl Drop for BadDrop {
    fn drop(&mut self) {
        on_own_thread("a destructor", 60);
    }
}

pub(super) struct BadPlanner(pub(super) BadDrop);

impl Planner for BadPlanner {
    fn plan(&self, problem: &Problem) -> Plan {
        on_own_thread("the planner", 150);
        Sticky::new().plan(problem)
    }
}

#[derive(Debug)]
pub(super) struct BadProbe(pub(super) ProcessTable);

impl Processes for BadProbe {
    fn process(&self) -> Process {
        self.0.process()
    }

    fn is_gone(&self, process: &Process) -> bool {
        on_any_thread("the probe of a process", 400);
        self.0.is_gone(process)
    }

    fn find(&self, pid: u32) -> Option<Process> {
        self.0.find(pid)
    }

    fn watch(&self, process: &Process) -> Result<BoxFuture<'static, ()>, Error> {
        self.0.watch(process)
    }

    fn cgroup(&self) -> Option<String> {
        self.0.cgroup()
    }

    fn invocation(&self) -> Option<String> {
        self.0.invocation()
    }
}

/// Runs `run` with a misbehaving `tracing` subscriber and `metrics` recorder.
pub(super) fn with_bad_observers(run: impl FnOnce()) {
    // With only one subscriber in the process, `tracing` would let a thread without it disable a
    // call site for all threads. A run would then depend on concurrent runs.
    static OTHERS: LazyLock<[Dispatch; 2]> = LazyLock::new(|| [(); 2].map(|()| Dispatch::new(BadObserver)));
    LazyLock::force(&OTHERS);
    tracing::subscriber::with_default(Arc::new(BadObserver), || {
        metrics::with_local_recorder(&BadObserver, run)
    });
}

struct BadObserver;

impl BadObserver {
    /// A span of the service's own task panics in that task, like any other code of the service.
    fn on_span() {
        if Thread::current().is_some_and(|thread| thread.role != Role::Service) {
            on_any_thread("the subscriber", 10);
        }
    }
}

impl tracing::Subscriber for BadObserver {
    fn register_callsite(&self, _: &'static Metadata<'static>) -> Interest {
        Interest::sometimes()
    }

    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }

    fn event(&self, _: &tracing::Event<'_>) {
        on_any_thread("the subscriber", 40);
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Self::on_span();
        Id::from_u64(1)
    }

    fn enter(&self, _: &Id) {
        Self::on_span();
    }

    fn exit(&self, _: &Id) {
        Self::on_span();
    }

    fn try_close(&self, _: Id) -> bool {
        Self::on_span();
        false
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}
}

impl metrics::Recorder for BadObserver {
    fn register_counter(&self, _: &Key, _: &metrics::Metadata<'_>) -> metrics::Counter {
        on_any_thread("the recorder", 10);
        metrics::Counter::noop()
    }

    fn register_gauge(&self, _: &Key, _: &metrics::Metadata<'_>) -> Gauge {
        on_any_thread("the recorder", 10);
        Gauge::noop()
    }

    fn register_histogram(&self, _: &Key, _: &metrics::Metadata<'_>) -> Histogram {
        on_any_thread("the recorder", 10);
        Histogram::noop()
    }

    fn describe_counter(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn describe_gauge(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}

    fn describe_histogram(&self, _: KeyName, _: Option<Unit>, _: SharedString) {}
}
