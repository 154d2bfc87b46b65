//! Limits how many cases run at once, so that the machine and the store keep up.
//!
//! A case mostly waits, so the runner starts many at a time. A busy or stalled machine then cannot
//! serve them within the ttl of their sessions. So a probe thread keeps reading from the store. A
//! late read halves the limit, and a timely read raises it by one.

use std::fmt;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use ha_core::runtime::TokioRuntime;
use ha_core::spi::{Collection, Name, Page, Session, SessionRequest};

use crate::fixtures::Stopwatch;
use crate::harness::Store;

/// The pause between two reads of the probe.
const PAUSE: Duration = Duration::from_millis(25);

/// A read is late if it takes longer than this, including the pause before it.
const LATE: Duration = Duration::from_millis(150);

/// The timeout of a read.
const READ_WITHIN: Duration = Duration::from_secs(2);

/// The initial limit. It grows while the store keeps up.
const INITIAL_LIMIT: usize = 2;

/// Counts the running cases, and blocks new ones at the limit.
pub(crate) struct Pace {
    store: Arc<dyn Store>,
    counts: Mutex<Counts>,
    changed: Condvar,
}

impl fmt::Debug for Pace {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pace").field("counts", &*self.lock()).finish_non_exhaustive()
    }
}

#[derive(Debug)]
struct Counts {
    has_probe: bool,
    running: usize,
    /// Whether the running case keeps all others waiting.
    is_exclusive: bool,
    /// How many cases may run at once.
    limit: usize,
    limit_max: usize,
    limit_min: usize,
    reads: usize,
    late: usize,
}

/// The permit of one running case.
#[derive(Debug)]
pub(crate) struct Turn(Arc<Pace>);

impl Drop for Turn {
    fn drop(&mut self) {
        let mut counts = self.0.lock();
        counts.running -= 1;
        counts.is_exclusive = false;
        self.0.changed.notify_all();
    }
}

impl Pace {
    /// Creates a limiter that allows between 1 and `limit_max` cases at a time on `store`.
    pub(crate) fn of(store: Arc<dyn Store>, limit_max: usize) -> Arc<Self> {
        let limit = INITIAL_LIMIT.min(limit_max).max(1);
        let counts = Counts {
            has_probe: false,
            running: 0,
            is_exclusive: false,
            limit,
            limit_max,
            limit_min: limit,
            reads: 0,
            late: 0,
        };
        Arc::new(Self { store, counts: Mutex::new(counts), changed: Condvar::new() })
    }

    /// Waits until one more case may run.
    pub(crate) fn begin(self: &Arc<Self>) -> Turn {
        let mut counts = self.lock();
        if !counts.has_probe {
            counts.has_probe = true;
            self.start_probe();
        }
        while counts.is_exclusive || counts.running >= counts.limit {
            counts = self.changed.wait(counts).unwrap_or_else(PoisonError::into_inner);
        }
        counts.running += 1;
        Turn(Arc::clone(self))
    }

    /// Waits until no case runs, usually at the end of the suite. No other case begins in this turn.
    pub(crate) fn begin_alone(self: &Arc<Self>) -> Turn {
        let idle = self.changed.wait_while(self.lock(), |counts| counts.running > 0);
        let mut counts = idle.unwrap_or_else(PoisonError::into_inner);
        counts.running = 1;
        counts.is_exclusive = true;
        Turn(Arc::clone(self))
    }

    /// A line for the report of a failed case, if any read was late.
    pub(crate) fn summary(&self) -> Option<String> {
        let Counts { late, reads, limit_min, limit_max, .. } = *self.lock();
        let text = || {
            format!(
                "the store was late at {late} of {reads} reads: \
                 as few as {limit_min} of {limit_max} cases ran at a time"
            )
        };
        (late > 0).then(text)
    }

    fn start_probe(self: &Arc<Self>) {
        let pace = Arc::downgrade(self);
        let store = Arc::clone(&self.store);
        // If the thread does not start, the limit keeps its initial value.
        drop(std::thread::Builder::new().name("pace".into()).spawn(move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            if let Ok(runtime) = runtime {
                runtime.block_on(probe(&*store, &pace));
            }
        }));
    }

    fn record_read(&self, took: Duration) {
        let mut counts = self.lock();
        counts.reads += 1;
        if took > LATE {
            counts.late += 1;
            counts.limit = (counts.limit / 2).max(1);
            counts.limit_min = counts.limit_min.min(counts.limit);
        } else if counts.limit < counts.limit_max {
            counts.limit += 1;
            self.changed.notify_all();
        }
    }

    fn lock(&self) -> MutexGuard<'_, Counts> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn probe(store: &dyn Store, pace: &Weak<Pace>) {
    let mut session = None;
    loop {
        let since = Stopwatch::start();
        tokio::time::sleep(PAUSE).await;
        // A read that fails or times out counts as late.
        let is_read = tokio::time::timeout(READ_WITHIN, read(store, &mut session)).await;
        let took = if matches!(is_read, Ok(Some(()))) { since.elapsed() } else { READ_WITHIN };
        let Some(pace) = pace.upgrade() else { return };
        pace.record_read(took);
    }
}

/// Lists an empty collection. Opens the session first if there is none.
async fn read(store: &dyn Store, session: &mut Option<Arc<dyn Session>>) -> Option<()> {
    if session.is_none() {
        let (namespace, node) = (Name::parse("pace").ok()?, Name::parse("pace").ok()?);
        let request =
            SessionRequest::observer(namespace, node.clone(), Arc::new(TokioRuntime::current().ok()?));
        *session = Some(store.connect_straight(&node).open_session(request).await.ok()?);
    }
    let nothing = Collection::parse(&["nothing"]).ok()?;
    let listed = session.as_ref()?.list(&nothing, Page::by_name(1)).await;
    if listed.is_err() {
        // The next read tries a new session.
        *session = None;
    }
    listed.ok().map(drop)
}

#[cfg(test)]
mod tests {
    use super::{LATE, Pace, Turn};
    use crate::harness::{Harness, MemoryHarness};
    use std::sync::Arc;
    use std::time::Duration;

    fn limit(pace: &Pace) -> usize {
        pace.lock().limit
    }

    #[test]
    fn fewer_cases_begin_while_the_store_is_late() {
        let pace = Pace::of(MemoryHarness::new().store().unwrap(), 8);
        for _ in 0..10 {
            pace.record_read(Duration::ZERO);
        }
        assert_eq!((limit(&pace), pace.summary()), (8, None));
        for expected in [4, 2, 1, 1] {
            pace.record_read(LATE * 2);
            assert_eq!(limit(&pace), expected);
        }
        pace.record_read(Duration::ZERO);
        assert_eq!(limit(&pace), 2);
        let summary = pace.summary().unwrap();
        assert!(summary.contains("4 of 15 reads: as few as 1 of 8"), "{summary}");
    }

    #[test]
    fn no_more_cases_run_than_may() {
        assert_second_waits(1, Pace::begin, Pace::begin);
    }

    #[test]
    fn a_case_that_runs_alone_overlaps_with_no_other() {
        assert_second_waits(8, Pace::begin, Pace::begin_alone);
        assert_second_waits(8, Pace::begin_alone, Pace::begin);
    }

    fn assert_second_waits(limit: usize, first: fn(&Arc<Pace>) -> Turn, second: fn(&Arc<Pace>) -> Turn) {
        let pace = Pace::of(MemoryHarness::new().store().unwrap(), limit);
        let turn = first(&pace);
        std::thread::scope(|scope| {
            let next = scope.spawn(|| drop(second(&pace)));
            std::thread::sleep(Duration::from_millis(50));
            assert!(!next.is_finished());
            drop(turn);
        });
        assert_eq!(pace.lock().running, 0);
    }
}
