//! What a library does in one round of a [comparison](crate::comparisons).

use std::sync::atomic::{AtomicU32, Ordering};

use ha_conformance::figures::Failure;
use ha_conformance::figures::peers::ROUNDS;

use crate::library::{Done, Library, Process};
use crate::results::median;
use crate::store::Store;

const ITEMS: u32 = 20_000;
pub(crate) const DRAIN: Work = Work::Drain { items: ITEMS };
const KEYS: u32 = 1_000;
/// How many items a round of [`Work::Wake`] adds.
const WAKES: u32 = 21;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Work {
    /// One lock is taken and released in a loop.
    Lock,
    /// The same, wherever the scheduler puts the client and the server.
    UnpinnedLock,
    /// The same with 64 locks at once, on one client.
    Many,
    /// 16 clients want one lock.
    Contended,
    /// One worker with 100 handlers empties a full queue, from its start to its last completion.
    Drain { items: u32 },
    /// Workers empty a full queue, from their first handler to their last.
    Items { processes: usize, handlers: u32 },
    /// The same for one worker, and items that share keys.
    Keys { handlers: u32 },
    /// An item is added while its worker is idle.
    Wake,
}

impl Work {
    /// How many rounds count. Those of locks are short, so there are more.
    pub(crate) fn rounds(self) -> usize {
        match self {
            Self::Lock | Self::UnpinnedLock | Self::Many | Self::Contended => 31,
            Self::Drain { .. } | Self::Items { .. } | Self::Keys { .. } | Self::Wake => ROUNDS,
        }
    }

    /// How many processes each library has.
    pub(crate) fn processes(self) -> usize {
        if let Self::Items { processes, .. } = self { processes } else { 1 }
    }

    pub(crate) fn unit(self) -> &'static str {
        match self {
            Self::Lock | Self::UnpinnedLock => "µs",
            Self::Wake => "ms",
            _ => "a second",
        }
    }

    /// Runs one round, and returns its figure.
    pub(crate) fn round(self, processes: &mut [Process]) -> Result<f64, Failure> {
        let library = processes[0].library;
        match self {
            Self::Lock | Self::UnpinnedLock => {
                let Done { count, seconds } = self.round_within(&mut processes[0], Process::time)?;
                Ok(seconds / count * 1e6)
            }
            Self::Many | Self::Contended | Self::Drain { .. } => {
                let Done { count, seconds } = self.round_within(&mut processes[0], Process::time)?;
                Ok(count / seconds)
            }
            // The slow ones get fewer items, so that their rounds take about as long.
            Self::Items { handlers, .. } if library == Library::Apalis => {
                rate(processes, handlers, 4_000, None)
            }
            Self::Keys { handlers } if library == Library::Graphile => {
                rate(processes, handlers, 1_500, Some(KEYS))
            }
            Self::Keys { handlers } if library != Library::OursPlain => {
                rate(processes, handlers, ITEMS, Some(KEYS))
            }
            Self::Items { handlers, .. } | Self::Keys { handlers } => rate(processes, handlers, ITEMS, None),
            Self::Wake => {
                processes[0].send(&format!("wake {} {WAKES}", new_queue()))?;
                Ok(median(&processes[0].numbers()?) * 1e3)
            }
        }
    }

    /// Runs one round of a work that its process times. `timed` runs the command that counts, without
    /// its preparation and check.
    pub(crate) fn round_within<T>(
        self,
        process: &mut Process,
        timed: impl FnOnce(&mut Process, &str) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        match self {
            Self::Lock | Self::UnpinnedLock => timed(process, "locks 1 100"),
            Self::Many => timed(process, "locks 64 200"),
            Self::Contended => timed(process, "contend 16 200"),
            Self::Drain { items } => {
                let queue = new_queue();
                process.order(&format!("fill {queue} {items}"))?;
                let measured = timed(process, &format!("drain {queue} {items} 100"))?;
                let [completed] = process.ask(&format!("completed {queue}"))?;
                if completed != f64::from(items) {
                    let library = process.library.name();
                    return Err(format!("{library} has completed {completed} of {items} items").into());
                }
                Ok(measured)
            }
            Self::Items { .. } | Self::Keys { .. } | Self::Wake => Err("no process times this work".into()),
        }
    }
}

/// A JVM compiles a method fully after some 15,000 calls. This gives them to Curator and to ZooKeeper.
pub(crate) fn warm_up(store: Store, process: &mut Process) -> Result<(), Failure> {
    if store == Store::ZooKeeper && !process.library.is_python() {
        process.time(if process.library == Library::Curator { "locks 64 8000" } else { "locks 64 2000" })?;
        process.time("locks 1 1000")?;
    }
    Ok(())
}

fn new_queue() -> String {
    static QUEUES: AtomicU32 = AtomicU32::new(0);
    format!("items-{}", QUEUES.fetch_add(1, Ordering::Relaxed))
}

/// The items in a second, from the first handler of any worker to the last.
fn rate(workers: &mut [Process], handlers: u32, items: u32, keys: Option<u32>) -> Result<f64, Failure> {
    let (queue, library) = (new_queue(), workers[0].library.name());
    let keys = keys.map(|keys| format!(" {keys}")).unwrap_or_default();
    workers[0].order(&format!("fill {queue} {items}{keys}"))?;
    workers.iter_mut().try_for_each(|worker| worker.send(&format!("work {queue} {handlers}")))?;
    let (mut calls, mut first, mut last) = (0.0, f64::INFINITY, 0.0_f64);
    for worker in &mut *workers {
        if let [own, from, until] = worker.numbers()?[..]
            && own > 0.0
        {
            (calls, first, last) = (calls + own, first.min(from), last.max(until));
        }
    }
    let [left] = workers[0].ask(&format!("left {queue}"))?;
    if calls != f64::from(items) || left != 0.0 {
        return Err(format!("{library} has handled {calls} of {items} items, and left {left}").into());
    }
    Ok(calls / (last - first))
}
