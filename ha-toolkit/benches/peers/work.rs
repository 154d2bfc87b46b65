//! The parts `lock`, `many`, `contended` and `items`: how fast each library does one work.

use std::sync::atomic::{AtomicU32, Ordering};

use ha_conformance::figures::Failure;
use ha_conformance::figures::peers::{Contender, take_turns};

use crate::library::{Done, Library, Process};
use crate::results::Row;
use crate::store::Store;

const ITEMS: u32 = 20_000;
const CONCURRENCY: u32 = 100;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Work {
    /// One lock is taken and released in a loop.
    Lock,
    /// The same with 64 locks at once, on one client.
    Many,
    /// 16 clients want one lock.
    Contended,
    /// One worker empties a full queue.
    Items,
}

impl Work {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Lock => "lock",
            Self::Many => "many",
            Self::Contended => "contended",
            Self::Items => "items",
        }
    }

    /// The peer whose median ours is held against, and the target of that ratio.
    fn target(self, store: Store) -> Option<(Library, &'static str)> {
        match (self, store) {
            (Self::Lock, Store::Etcd) => Some((Library::Go, "<= 0.95")),
            (Self::Lock, Store::ZooKeeper) => Some((Library::Curator, "<= 0.7")),
            (Self::Lock, Store::Redis) => Some((Library::RedisPy, "<= 1.0")),
            (Self::Many, Store::Etcd) => Some((Library::Go, ">= 2")),
            (Self::Many, Store::ZooKeeper) => Some((Library::Curator, ">= 2.5")),
            (Self::Contended, Store::Etcd) => Some((Library::Go, ">= 12")),
            (Self::Contended, Store::ZooKeeper) => Some((Library::Curator, ">= 2")),
            (Self::Items, Store::Redis) => Some((Library::BullMq, ">= 5")),
            (Self::Many | Self::Contended, Store::Redis)
            | (Self::Items, _)
            | (_, Store::Postgres | Store::Kubernetes) => None,
        }
    }

    pub(crate) fn round(self, process: &mut Process) -> Result<Done, Failure> {
        self.round_within(process, Process::time)
    }

    /// Runs one round. `timed` runs the command that counts, without its preparation and check.
    pub(crate) fn round_within<T>(
        self,
        process: &mut Process,
        timed: impl FnOnce(&mut Process, &str) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        static QUEUES: AtomicU32 = AtomicU32::new(0);
        match self {
            Self::Lock => timed(process, "locks 1 500"),
            Self::Many => timed(process, "locks 64 600"),
            Self::Contended => timed(process, "contend 16 600"),
            Self::Items => {
                let queue = format!("items-{}", QUEUES.fetch_add(1, Ordering::Relaxed));
                process.order(&format!("fill {queue} {ITEMS}"))?;
                let measured = timed(process, &format!("drain {queue} {ITEMS} {CONCURRENCY}"))?;
                let [completed] = process.ask(&format!("completed {queue}"))?;
                if completed != f64::from(ITEMS) {
                    let library = process.library.name();
                    return Err(format!("{library} has completed {completed} of {ITEMS} items").into());
                }
                Ok(measured)
            }
        }
    }

    fn figure(self, Done { count, seconds }: Done) -> f64 {
        if self == Self::Lock { seconds / count * 1e6 } else { count / seconds }
    }
}

/// Takes locks before anything counts.
pub(crate) fn warm_up(process: &mut Process) -> Result<(), Failure> {
    if process.library == Library::Curator {
        // A JVM compiles a method fully after some 15,000 calls. This also warms the server.
        process.time("locks 64 8000")?;
        process.time("locks 1 2000")?;
    }
    process.time("locks 1 300").map(drop)
}

/// Lets the `processes` take turns at the `work`. Ours is the first.
pub(crate) fn compare(work: Work, store: Store, processes: &mut [Process]) -> Result<(), Failure> {
    let libraries: Vec<Library> = processes.iter().map(|process| process.library).collect();
    let mut contenders: Vec<_> = processes
        .iter_mut()
        .map(|process| Contender::new(process.library.name(), move |_| Ok(work.figure(work.round(process)?))))
        .collect();
    let figures = take_turns(work.name(), &mut contenders)?;
    let figures = libraries.into_iter().zip(figures).collect();
    let row = Row { part: work.name(), store, targets: Vec::from_iter(work.target(store)), figures };
    row.print(if work == Work::Lock { "µs" } else { "a second" });
    row.save()
}
