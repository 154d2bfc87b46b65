//! Queues the records of the toolkit, which a thread of Python hands to `logging`.

use std::fmt::{Debug, Write};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};

use futures_util::stream;
use ha::runtime::ForkGuard;
use pyo3::prelude::*;
use tokio::sync::mpsc;
use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::Interest;
use tracing::{Event, Level, Metadata, Subscriber};

use crate::operation::Operation;

/// How many records wait for Python. Later ones are counted and dropped.
const WAITING_MAX: usize = 4_096;

/// The lowest of Python's levels that is queued.
static THRESHOLD: AtomicU8 = AtomicU8::new(30);

/// The queues of this process and of those that it was forked from. A fork appends its own and
/// takes no lock, because a thread of the parent may have held it.
static QUEUES: OnceLock<Box<Queue>> = OnceLock::new();

struct Queue {
    process: ForkGuard,
    /// Python's level, the module, and the message.
    sender: mpsc::Sender<(u8, &'static str, String)>,
    dropped: AtomicU64,
    next: OnceLock<Box<Self>>,
}

/// Starts a new queue, and returns the stream of its records.
#[pyfunction]
pub(crate) fn log_records() -> Operation {
    let (sender, mut receiver) = mpsc::channel(WAITING_MAX);
    let queue =
        Queue { process: ForkGuard::new(), sender, dropped: AtomicU64::new(0), next: OnceLock::new() };
    let latest = latest_queue();
    latest.map_or(&QUEUES, |latest| &latest.next).get_or_init(|| Box::new(queue));
    // A fork has inherited the subscriber. Offering another one would take a lock of `tracing`.
    if latest.is_none() {
        drop(tracing::subscriber::set_global_default(Queuer));
    }
    Operation::of_stream(stream::poll_fn(move |cx| receiver.poll_recv(cx).map(|record| record.map(Ok))))
}

#[pyfunction]
pub(crate) fn set_log_level(level: u8) {
    THRESHOLD.store(level, Ordering::Relaxed);
}

/// Reports that Python has freed something that was still held. After `if lock.try_acquire():` the
/// program believes that it has the lock.
pub(crate) fn warn_of_drop(what: &str, name: &str) {
    tracing::warn!(
        target: "ha_python",
        "the {what} of {name:?} ends because the program keeps no reference to it; \
         assign it to a variable, and use that in `with`"
    );
}

fn latest_queue() -> Option<&'static Queue> {
    std::iter::successors(QUEUES.get(), |queue| queue.next.get()).last().map(|queue| &**queue)
}

fn python_level(level: Level) -> u8 {
    match level {
        Level::ERROR => 40,
        Level::WARN => 30,
        Level::INFO => 20,
        Level::DEBUG => 10,
        _ => 5,
    }
}

/// Whether it is an event of the toolkit. Those of client libraries could show secrets.
fn is_ours(metadata: &Metadata<'_>) -> bool {
    metadata.is_event() && ["ha_", "ha::"].iter().any(|prefix| metadata.target().starts_with(prefix))
}

struct Queuer;

impl Subscriber for Queuer {
    fn register_callsite(&self, metadata: &'static Metadata<'static>) -> Interest {
        if is_ours(metadata) { Interest::sometimes() } else { Interest::never() }
    }

    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        // `tracing` also asks for a callsite that another thread is just registering.
        python_level(*metadata.level()) >= THRESHOLD.load(Ordering::Relaxed) && is_ours(metadata)
    }

    fn event(&self, event: &Event<'_>) {
        let Some(queue) = latest_queue().filter(|queue| !queue.process.is_forked()) else { return };
        let Ok(room) = queue.sender.try_reserve() else {
            queue.dropped.fetch_add(1, Ordering::Relaxed);
            return;
        };
        let mut line = Line::default();
        event.record(&mut line);
        let dropped = queue.dropped.swap(0, Ordering::Relaxed);
        if dropped > 0 {
            line.add("earlier_records_dropped", &dropped);
        }
        let metadata = event.metadata();
        room.send((python_level(*metadata.level()), metadata.target(), line.message + &line.fields));
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}

    fn record_follows_from(&self, _: &Id, _: &Id) {}

    fn enter(&self, _: &Id) {}

    fn exit(&self, _: &Id) {}
}

#[derive(Default)]
struct Line {
    message: String,
    fields: String,
}

impl Line {
    fn add(&mut self, name: &str, value: &dyn Debug) {
        // Writing to a string cannot fail.
        _ = match name {
            "message" => write!(self.message, "{value:?}"),
            _ => write!(self.fields, " {name}={value:?}"),
        };
    }
}

impl Visit for Line {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        self.add(field.name(), value);
    }
}
