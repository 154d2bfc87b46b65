//! Makes a service that hangs give up its grants.

use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::Duration;

use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use super::grant::Grant;
use super::lifetime::LossReason;
use crate::contain::contain;
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::runtime::{Instant, Runtime};
use crate::sync::lock;

/// A liveness signal that a service must send regularly to keep its grants.
///
/// Renewals run on a thread of their own, so a service that hangs would stay leader forever. To
/// prevent that, attach a heartbeat. Call [`feed`](Self::feed) from the work that matters, more
/// often than the limit.
///
/// | attached with | counts | when it is missed |
/// |---|---|---|
/// | [`Election::term_heartbeat`](crate::election::Election::term_heartbeat) | while the node leads | the node resigns, and campaigns again once it is fed or the work has ended |
/// | [`Election::campaign_while`](crate::election::Election::campaign_while) | always | the node resigns, and does not campaign until it is fed |
/// | [`CoordinatorBuilder::heartbeat`](crate::CoordinatorBuilder::heartbeat) | always | the node has no session until it is fed |
///
/// If several are attached to the same thing, all of them count. One whose clones are all dropped
/// still expires, because a panic drops it too. Each new heartbeat replaces one dropped heartbeat, so
/// drop the old one before you attach its successor. A [`checked`](Self::checked) one is never replaced,
/// because its thread still feeds it.
#[derive(Clone)]
pub struct Heartbeat {
    beat: Arc<Beat>,
    /// Only those that can feed the heartbeat have this.
    feeder: Arc<()>,
}

struct Beat {
    limit: Duration,
    last: AtomicU64,
    runtime: OnceLock<Arc<dyn Runtime>>,
    fed: Notify,
    feeders: Weak<()>,
}

impl Heartbeat {
    /// A heartbeat that has to be fed at least every `limit`. The timer starts when the heartbeat
    /// is attached, or with the term that it counts in.
    ///
    /// # Errors
    /// `InvalidInput` for a limit below a millisecond or above a day.
    pub fn new(limit: Duration) -> Result<Self, Error> {
        if limit < Duration::from_millis(1) || limit > Duration::from_secs(24 * 60 * 60) {
            return Err(Error::new(ErrorKind::InvalidInput, "make a heartbeat")
                .on(format_args!("{limit:?}"))
                .because("the limit is between a millisecond and a day"));
        }
        let feeder = Arc::new(());
        let feeders = Arc::downgrade(&feeder);
        let beat =
            Beat { limit, last: AtomicU64::new(0), runtime: OnceLock::new(), fed: Notify::new(), feeders };
        Ok(Self { beat: Arc::new(beat), feeder })
    }

    /// A heartbeat that is fed whenever `check` returns true. A thread of its own calls it every
    /// third of the limit; a check that hangs or keeps returning false lets the heartbeat expire. A
    /// panic counts as false. The thread ends when the heartbeat is no longer used.
    ///
    /// # Errors
    /// As [`new`](Self::new); `Unavailable` when the operating system cannot start a thread.
    pub fn checked(limit: Duration, mut check: impl FnMut() -> bool + Send + 'static) -> Result<Self, Error> {
        let heartbeat = Self::new(limit)?;
        let beat = Arc::downgrade(&heartbeat.beat);
        let feeder = Arc::clone(&heartbeat.feeder);
        let pause = limit / 3;
        std::thread::Builder::new()
            .name("ha-health".into())
            .spawn(move || {
                let _feeder = feeder;
                while let Some(beat) = beat.upgrade() {
                    if contain(&mut check).unwrap_or(false) {
                        beat.feed();
                    }
                    drop(beat);
                    std::thread::park_timeout(pause);
                }
            })
            .map_err(|error| {
                Error::new(ErrorKind::Unavailable, "start the health check thread").with_source(error)
            })?;
        Ok(heartbeat)
    }

    /// Signals that the service is alive. This is cheap, and any thread may call it.
    pub fn feed(&self) {
        self.beat.feed();
    }
}

impl fmt::Debug for Heartbeat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Heartbeat").field("limit", &self.beat.limit).finish_non_exhaustive()
    }
}

impl Beat {
    fn feed(&self) {
        if let Some(runtime) = self.runtime.get() {
            self.last.fetch_max(runtime.now().nanos(), Ordering::AcqRel);
            self.fed.notify_waiters();
        }
    }

    /// The time until it has to be fed again, by the clock of the runtime that it was first attached to.
    fn remaining(&self) -> Duration {
        let deadline = Instant::from_nanos(self.last.load(Ordering::Acquire)) + self.limit;
        self.runtime.get().map_or(self.limit, |runtime| deadline.saturating_since(runtime.now()))
    }

    async fn until_fed(&self) {
        loop {
            let fed = self.fed.notified();
            tokio::pin!(fed);
            fed.as_mut().enable();
            if !self.remaining().is_zero() {
                return;
            }
            fed.await;
        }
    }
}

/// The heartbeats that are attached to one thing.
#[derive(Clone, Default)]
pub(crate) struct Heartbeats(Vec<Arc<Beat>>);

impl Heartbeats {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    fn contains(&self, beat: &Arc<Beat>) -> bool {
        self.0.iter().any(|other| Arc::ptr_eq(other, beat))
    }

    /// Adds `heartbeat`, unless it is there. It replaces the youngest one that was dropped.
    pub(crate) fn attach(&mut self, heartbeat: &Heartbeat, runtime: &Arc<dyn Runtime>) {
        let beat = &heartbeat.beat;
        beat.runtime.get_or_init(|| Arc::clone(runtime));
        if self.contains(beat) {
            return;
        }
        if planted(Bug::LastHeartbeatDecides) {
            self.0.clear();
        }
        if let Some(dropped) = self.0.iter().rposition(|other| other.feeders.strong_count() == 0)
            && !planted(Bug::DroppedHeartbeatStays)
        {
            self.0.remove(dropped);
        }
        self.0.push(Arc::clone(beat));
    }
}

impl PartialEq for Heartbeats {
    fn eq(&self, other: &Self) -> bool {
        self.0.iter().map(Arc::as_ptr).eq(other.0.iter().map(Arc::as_ptr))
    }
}

impl Eq for Heartbeats {}

impl fmt::Debug for Heartbeats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.0.iter().map(|beat| beat.limit)).finish()
    }
}

/// Decides whether a service is healthy, from all heartbeats of one session, election or member.
#[derive(Default)]
pub(crate) struct Monitor {
    watched: Mutex<Watched>,
    changed: Notify,
}

#[derive(Default)]
struct Watched {
    always: Heartbeats,
    /// The latest term whose work has not ended.
    term: Option<Term>,
    is_running: bool,
    missed: Option<Arc<Beat>>,
}

struct Term {
    grant: Grant,
    began: Instant,
    heartbeats: Heartbeats,
    /// Whether a heartbeat has ended the term. The term's heartbeats then count until the work ends.
    is_hung: bool,
}

/// A heartbeat that is not fed.
pub(crate) struct Missed {
    pub(crate) limit: Duration,
    /// Whether it counts only during a term.
    pub(crate) is_of_term: bool,
    /// Whether it has ended a term whose work still runs.
    pub(crate) is_work_hung: bool,
}

/// What a monitor waits for.
enum Next {
    Feeding(Arc<Beat>),
    /// The time until a heartbeat is due, if any counts.
    Deadline(Option<Duration>),
}

impl Monitor {
    /// Adds a heartbeat that always counts, and starts its timer.
    pub(crate) fn attach(&self, heartbeat: &Heartbeat, runtime: &Arc<dyn Runtime>) {
        lock(&self.watched).always.attach(heartbeat, runtime);
        heartbeat.feed();
        self.changed.notify_one();
    }

    /// Adds heartbeats that always count, and that another monitor has started.
    pub(crate) fn follow(&self, heartbeats: &Heartbeats) {
        let always = &mut lock(&self.watched).always;
        let new = Vec::from_iter(heartbeats.0.iter().filter(|beat| !always.contains(beat)).cloned());
        always.0.extend(new);
        self.changed.notify_one();
    }

    /// The heartbeats that always count.
    pub(super) fn heartbeats(&self) -> Heartbeats {
        lock(&self.watched).always.clone()
    }

    /// Makes `heartbeats` count from `now` on, for as long as `grant` keeps other nodes from leading.
    pub(crate) fn begin_term(&self, grant: &Grant, heartbeats: Heartbeats, now: Instant) {
        let term = Term { grant: grant.clone(), began: now, heartbeats, is_hung: false };
        lock(&self.watched).term = Some(term);
        self.changed.notify_one();
    }

    /// Records that the work under `grant` has ended.
    pub(crate) fn end_term(&self, grant: &Grant) {
        lock(&self.watched).term.take_if(|term| term.grant.token() == grant.token());
        self.changed.notify_one();
    }

    pub(crate) fn missed(&self) -> Option<Missed> {
        let watched = lock(&self.watched);
        let is_work_hung = watched.term.as_ref().is_some_and(|term| term.is_hung);
        let beat = watched.missed.as_ref()?;
        Some(Missed { limit: beat.limit, is_of_term: !watched.always.contains(beat), is_work_hung })
    }

    /// Calls `report` each time the service becomes unhealthy or healthy, until it returns false or
    /// `stop` fires. Only the first call does anything.
    pub(crate) fn start(
        self: &Arc<Self>,
        runtime: &Arc<dyn Runtime>,
        stop: &CancellationToken,
        report: impl FnMut(bool) -> bool + Send + 'static,
    ) {
        if std::mem::replace(&mut lock(&self.watched).is_running, true) {
            return;
        }
        let monitor = Arc::clone(self);
        let clock = Arc::clone(runtime);
        let stop = stop.clone();
        let task = async move {
            stop.run_until_cancelled(monitor.watch(&*clock, report)).await;
        };
        runtime.spawn("health", Box::pin(task));
    }

    async fn watch(&self, runtime: &dyn Runtime, mut report: impl FnMut(bool) -> bool) {
        let mut was_healthy = true;
        loop {
            let now = runtime.now();
            let next = lock(&self.watched).check(now);
            let is_healthy = matches!(next, Next::Deadline(_));
            if is_healthy != was_healthy && !report(is_healthy) {
                return;
            }
            was_healthy = is_healthy;
            if planted(Bug::HungNodeCampaigns) && !is_healthy && lock(&self.watched).term.take().is_some() {
                continue;
            }
            let due = async {
                match next {
                    Next::Feeding(beat) => beat.until_fed().await,
                    Next::Deadline(Some(remaining)) => runtime.sleep_until(now + remaining).await,
                    Next::Deadline(None) => std::future::pending().await,
                }
            };
            tokio::select! {
                biased;
                () = self.changed.notified() => {}
                () = due => {}
            }
        }
    }
}

impl Watched {
    fn check(&mut self, now: Instant) -> Next {
        let always = self.always.0.iter().map(|beat| (beat, beat.remaining()));
        let term = self.term.as_ref().filter(|term| term.counts());
        let of_term = term.into_iter().flat_map(|term| {
            term.heartbeats.0.iter().map(move |beat| {
                let first_limit = (term.began + beat.limit).saturating_since(now);
                (beat, beat.remaining().max(first_limit))
            })
        });
        let (next, missed) = match always.chain(of_term).min_by_key(|(_, remaining)| *remaining) {
            Some((beat, Duration::ZERO)) => (Next::Feeding(Arc::clone(beat)), Some(Arc::clone(beat))),
            soonest => (Next::Deadline(soonest.map(|(_, remaining)| remaining)), None),
        };
        if let Some(term) = &mut self.term {
            term.is_hung = missed.is_some() && term.counts();
        }
        self.missed = missed;
        next
    }
}

impl Term {
    fn counts(&self) -> bool {
        // After these, other nodes can lead only once the holder has resigned.
        let is_awaited = matches!(
            self.grant.loss(),
            Some(LossReason::Transferred | LossReason::Requested | LossReason::Drained)
        );
        self.is_hung || self.grant.is_valid() || is_awaited
    }
}
