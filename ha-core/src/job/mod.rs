//! Jobs that run once in the whole platform for each interval or cron time.
//!
//! The nodes elect one of them. It waits for the next time, records the run under its fence, and
//! only then begins. Recorded times only grow, so no fail-over and no wrong clock repeats one.

pub(crate) mod record;
mod schedule;

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

pub use record::LastRun;
pub use schedule::Schedule;

use crate::coordinator::{Grant, Hub};
use crate::election::{Election, Leadership, guarded};
use crate::error::{Error, ErrorKind};
use crate::inspect::{Kind, Reading};
use crate::names::{Key, Name};
use crate::runtime::{Backoff, within};
use crate::spi::{Stamp, Txn, WatchTarget};
use crate::store::Watch;
use crate::store::desk::Desk;
use crate::timestamp::Timestamp;
use crate::view::View;
use crate::zoo::{Bug, planted};

/// A waiting node looks at the wall clock and the record this often, because both can be reset.
const LOOK_EVERY: Duration = Duration::from_secs(30);

/// Runs something once in the whole platform for each time of a [`Schedule`].
///
/// Cheap to clone. Get one from [`Coordinator::job`](crate::Coordinator::job), on every node that
/// can do the work.
///
/// ```
/// # use std::sync::Arc;
/// # use ha_core::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha_core::Error> {
/// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("box-1").connect().await?;
/// use std::time::Duration;
/// use ha_core::job::Schedule;
///
/// let cleanup = node.job("cleanup", Schedule::every(Duration::from_secs(3_600))?)?;
///
/// // `cleanup.run(..)` does this in a loop.
/// let run = cleanup.next().await?;
/// println!("deletes old records with token {}", run.token());
/// run.finish().await?;
/// # Ok(())
/// # }
/// ```
///
/// # Guarantees
/// * Each time is begun at most once, and two valid runs never overlap.
/// * Of the times that were missed, the latest one is run as soon as a node can. A cron job that
///   has never run makes up for no time that is over a minute ago.
/// * A run that was cut short is not repeated. The next one learns of it by [`Run::previous`].
///
/// # Not promised
/// A store that forgets commits can forget a run, which then happens again. For work that must be
/// retried until it is done, let the run add an item to a work-set.
#[derive(Clone, Debug)]
#[must_use = "a job does nothing until it is run"]
pub struct Job {
    hub: Arc<Hub>,
    election: Election,
    key: Key,
    schedule: Schedule,
    lateness: Duration,
}

/// What a node found when it tried to begin a run.
enum Attempt {
    Begun(Box<Begun>),
    NotDue,
}

/// A run that is recorded.
#[derive(Debug)]
struct Begun {
    stamp: Stamp,
    record: LastRun,
    previous: Option<LastRun>,
}

impl Job {
    pub(crate) fn new(hub: &Arc<Hub>, name: Name, schedule: Schedule) -> Self {
        let key = record::key(&name);
        let election = Election::of(Kind::Job.segment(), "job", hub, name);
        Self { hub: Arc::clone(hub), election, key, schedule, lateness: Duration::MAX }
    }

    /// Leaves out a time that cannot be begun within `lateness`. Default: it is begun however late.
    ///
    /// The node decides before it records the run. A slow answer of the store adds to the lateness.
    pub fn skip_if_late(self, lateness: Duration) -> Self {
        Self { lateness, ..self }
    }

    /// The name.
    #[must_use]
    pub fn name(&self) -> &str {
        self.election.name()
    }

    /// Calls `work` for each run that falls to this node, and drops it if the grant is lost.
    /// Returns after a shutdown.
    ///
    /// # Errors
    /// `Denied` or `Corrupt` from the backend.
    ///
    /// # Cancel safety
    /// Dropping the future drops the work. That run counts as cut short.
    pub async fn run<F, Fut>(&self, mut work: F) -> Result<(), Error>
    where
        F: FnMut(&Run) -> Fut + Send,
        Fut: Future<Output = ()> + Send,
    {
        loop {
            let run = match self.next().await {
                Err(error) if error.kind() == ErrorKind::Closed && !self.hub.is_forked() => return Ok(()),
                run => run?,
            };
            if guarded(&run, work(&run)).await.is_some()
                && let Err(error) = run.finish().await
            {
                tracing::warn!(%error, "the end of a run is not recorded");
            }
        }
    }

    /// Waits until a run falls to this node, also through outages.
    ///
    /// # Errors
    /// `Closed` after a shutdown; `Denied` or `Corrupt` from the backend.
    ///
    /// # Cancel safety
    /// A run that is being recorded when the future is dropped counts as cut short.
    pub async fn next(&self) -> Result<Run, Error> {
        loop {
            let leadership = self.election.campaign().await?;
            while leadership.is_valid() {
                // Read before the attempt: a time that comes during it must not be slept over.
                let next = self.schedule.next_after(self.hub.timestamp());
                if let Some(Attempt::Begun(begun)) = self.attempt(&leadership).await? {
                    return Ok(Run { hub: Arc::clone(&self.hub), leadership, begun });
                }
                let pause = next.map_or(LOOK_EVERY, |next| next.saturating_since(self.hub.timestamp()));
                within(&**self.hub.runtime(), pause.min(LOOK_EVERY), leadership.lost()).await;
            }
        }
    }

    /// Begins the run that is due now; `None` if none is, or another node begins it. For programs
    /// that a crontab starts on several machines. It waits while an earlier run goes on. A drained
    /// node begins none.
    ///
    /// # Errors
    /// As [`next`](Self::next).
    ///
    /// # Cancel safety
    /// As [`next`](Self::next).
    pub async fn begin_if_due(&self) -> Result<Option<Run>, Error> {
        loop {
            let leadership = tokio::select! {
                biased;
                leadership = self.election.campaign() => leadership?,
                true = self.becomes_needless() => return Ok(None),
            };
            match self.attempt(&leadership).await? {
                Some(Attempt::Begun(begun)) => {
                    return Ok(Some(Run { hub: Arc::clone(&self.hub), leadership, begun }));
                }
                Some(Attempt::NotDue) => return leadership.resign().await.map(|()| None),
                None => {}
            }
        }
    }

    /// Forgets the last run, as if the job were new. Needed after a node with a clock far ahead has
    /// recorded a run, because no earlier time is begun after that.
    ///
    /// # Errors
    /// As [`Store::commit`](crate::store::Store::commit).
    ///
    /// # Cancel safety
    /// It may or may not be forgotten.
    pub async fn forget_last_run(&self) -> Result<(), Error> {
        let Some(entry) = Reading::begin(&self.hub).one(&self.key).await? else { return Ok(()) };
        Desk::of(&self.hub).commit(Txn::new().delete(entry.stamp().clone())).await.map(drop)
    }

    /// Waits until nothing is due, or this node is drained. False if that cannot be known.
    async fn becomes_needless(&self) -> bool {
        let (mut watch, mut view) =
            (Watch::open(&self.hub, WatchTarget::Entry(self.key.clone())), View::default());
        while !self.hub.orders().is_drained {
            // A drain, or a time that becomes too late, changes no record.
            match within(&**self.hub.runtime(), Duration::from_millis(250), watch.next()).await {
                Some(Some(event)) => view.apply(event),
                Some(None) => break,
                None => {}
            }
            let Ok(last) = view.get(&self.key).map(LastRun::decode).transpose() else { break };
            if view.is_known() && self.due(last.as_ref()).is_none() {
                return true;
            }
        }
        self.hub.orders().is_drained
    }

    /// Records a run if one is due. `None` if the grant was lost first.
    async fn attempt(&self, grant: &Grant) -> Result<Option<Attempt>, Error> {
        let mut backoff = Backoff::urgent();
        while grant.is_valid() {
            match self.attempt_once(grant).await {
                Ok(Some(attempt)) => return Ok(grant.is_valid().then_some(attempt)),
                Err(error) if !error.is_transient() && error.kind() != ErrorKind::SessionLost => {
                    return Err(error);
                }
                Ok(None) | Err(_) => self.hub.pause(&mut backoff).await,
            }
        }
        Ok(None)
    }

    /// `None` after a conflict.
    async fn attempt_once(&self, grant: &Grant) -> Result<Option<Attempt>, Error> {
        let entry = Reading::begin(&self.hub).one(&self.key).await?;
        let previous = entry.as_ref().map(LastRun::decode).transpose()?;
        let Some(due) = self.due(previous.as_ref()) else { return Ok(Some(Attempt::NotDue)) };
        let node = self.hub.identity().node.to_string();
        let record = LastRun { due, node, token: grant.token(), began: self.hub.timestamp(), finished: None };
        let txn = match entry {
            Some(entry) => Txn::new().update(entry.stamp().clone(), record.encode()),
            None => Txn::new().create(self.key.clone(), record.encode()),
        };
        let committed = Desk::of(&self.hub).commit(grant.fence(txn)).await?.committed();
        let stamp = committed.and_then(|mut committed| committed.stamps.pop().flatten());
        Ok(stamp.map(|stamp| Attempt::Begun(Box::new(Begun { stamp, record, previous }))))
    }

    /// The time for which a run is to begin now.
    fn due(&self, last: Option<&LastRun>) -> Option<Timestamp> {
        let now = self.hub.timestamp();
        let due = self.schedule.latest(now)?;
        let late = now.saturating_since(due);
        let is_new = match last {
            Some(last) if last.due.saturating_since(now) > LOOK_EVERY => {
                tracing::warn!(job = ?self.name(), ?last, "the last run is in the future; is a clock wrong?");
                false
            }
            Some(last) if planted(Bug::SlowClockRepeatsRun) => due != last.due,
            Some(last) => due > last.due,
            None => late <= self.schedule.first_lateness(),
        };
        (is_new && late <= self.lateness).then_some(due)
    }
}

/// One run of a [`Job`]. Derefs to [`Grant`]. Dropped without [`finish`](Self::finish), it counts as
/// cut short.
#[derive(Debug)]
#[must_use = "a run that is dropped counts as cut short"]
pub struct Run {
    hub: Arc<Hub>,
    leadership: Leadership,
    begun: Box<Begun>,
}

impl Run {
    /// The time of the schedule that it is for.
    #[must_use]
    pub fn due(&self) -> Timestamp {
        self.begun.record.due
    }

    /// The run before, on any node.
    #[must_use]
    pub fn previous(&self) -> Option<&LastRun> {
        self.begun.previous.as_ref()
    }

    /// A clone of the grant, for work that is spawned.
    #[must_use]
    pub fn grant(&self) -> Grant {
        self.leadership.grant()
    }

    /// Records that the run is finished, and leaves the next one to any node.
    ///
    /// # Errors
    /// `SessionLost` if another node may have the job by now; the errors of a commit once the grant
    /// is lost. The run then counts as cut short.
    ///
    /// # Cancel safety
    /// The end may or may not be recorded.
    pub async fn finish(self) -> Result<(), Error> {
        let record = LastRun { finished: Some(self.hub.timestamp()), ..self.begun.record.clone() };
        let txn = self.fence(Txn::new().update(self.begun.stamp.clone(), record.encode()));
        let mut backoff = Backoff::urgent();
        let outcome = loop {
            match Desk::of(&self.hub).commit(txn.clone()).await {
                Err(error) if error.is_transient() && self.is_valid() => self.hub.pause(&mut backoff).await,
                outcome => break outcome?,
            }
        };
        if !outcome.is_committed() {
            return Err(Error::new(ErrorKind::SessionLost, "finish the run of job")
                .on(format_args!("{:?}", self.name()))
                .because("its grant or its record is gone; it counts as cut short"));
        }
        self.leadership.resign().await
    }
}

impl Deref for Run {
    type Target = Grant;

    fn deref(&self) -> &Grant {
        &self.leadership
    }
}
