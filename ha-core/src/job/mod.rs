//! Jobs that run once in the whole platform for each interval or cron time.
//!
//! The nodes elect one of them. That node waits for the next time, records the run under its fence,
//! and only then begins. Recorded times only grow, so neither a failover nor a wrong clock repeats
//! one.
//!
//! The [guide](crate::guide::jobs) explains schedules, and which missed times are made up for.

// A job has no machine of its own: `Job` is a loop on top of an election, and decides which time is
// due. `run` records the end of a run. `schedule` and `cron` compute the times. `record` is the
// stored format, and `report` reads it for operators.

#[cfg(feature = "cron")]
mod cron;
mod record;
pub(crate) mod report;
mod run;
mod schedule;

use std::convert::Infallible;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;

pub use record::LastRun;
pub use run::Run;
pub use schedule::Schedule;

use crate::defects::{Bug, planted};
use crate::election::{Election, Leadership, guarded};
use crate::error::{Error, ErrorKind};
use crate::names::{Key, Name};
use crate::report::Reading;
use crate::runtime::{Backoff, within};
use crate::session::{Client, Grant, Kind, Shared};
use crate::spi::{Txn, WatchTarget};
use crate::store::Watch;
use crate::time::Timestamp;
use crate::view::View;
use crate::visible::Visible;
use record::{InForce, Record};
use run::{Begun, reason_of};

/// A waiting node reads the wall clock and the record this often, because both can be reset.
const CHECK_EVERY: Duration = Duration::from_secs(30);
/// A schedule counts from this long before it comes into force, to cover the start of the node.
const STARTING: Duration = Duration::from_secs(60);
/// How long `begin_if_due` stands for the job only to record an edited schedule.
const RECORDING: Duration = Duration::from_secs(2);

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
/// # let backend = Arc::new(MemoryBackend::new());
/// # let node = Coordinator::builder(backend).node("box-1").connect().await?;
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
/// * If times were missed under the schedule in force, the latest one runs as soon as a node can
///   begin it. An edited schedule and a new cron job make up for no time that is over a minute ago.
/// * A drain and a shutdown wait for a run.
/// * A run that was cut short is not repeated. The next one learns of it through [`Run::previous`].
///
/// # Not promised
/// A rollback of the store can lose the record of a run, which then happens again. For work that
/// must be retried until it is done, let the run add an item to a work-set.
#[derive(Clone, Debug)]
#[must_use = "a job does nothing until it is run"]
pub struct Job {
    shared: Arc<Shared>,
    election: Election,
    key: Key,
    schedule: Schedule,
    lateness: Duration,
}

/// How a program asks for runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Caller {
    /// The program keeps running, and waits for the times.
    Service,
    /// A crontab has started the program for this time.
    Crontab,
}

/// The result of an attempt to begin a run.
enum Attempt {
    Begun(Box<Begun>),
    NotDue,
}

impl Job {
    pub(crate) fn new(shared: &Arc<Shared>, name: Name, schedule: Schedule) -> Self {
        if schedule.next_after(shared.timestamp()).is_none() {
            tracing::warn!(job = %Visible(&name), %schedule, "all times of this schedule are over");
        }
        let key = record::key(&name);
        let election = Election::of(Kind::Job.segment(), "job", shared, name);
        Self { shared: Arc::clone(shared), election, key, schedule, lateness: Duration::MAX }
    }

    /// Skips a time that cannot be begun within `lateness`. By default no time is too late.
    ///
    /// The node decides before it records the run. A slow answer of the store adds to the lateness.
    /// A node needs some milliseconds to begin, so with zero the job hardly ever runs.
    pub fn skip_if_late(self, lateness: Duration) -> Self {
        if lateness < Duration::from_millis(10) {
            let job = Visible(self.name());
            tracing::warn!(%job, ?lateness, "almost no run can begin within this time; allow some seconds");
        }
        Self { lateness, ..self }
    }

    /// The name.
    #[must_use]
    pub fn name(&self) -> &str {
        self.election.name()
    }

    /// Calls `work` for each run that this node gets, and drops it if the grant is lost. Returns
    /// after a shutdown, which lets the work go on until shortly before its deadline.
    ///
    /// The future cannot borrow the run, so take what it needs first:
    ///
    /// ```no_run
    /// # async fn example(cleanup: ha_core::job::Job) -> Result<(), ha_core::Error> {
    /// cleanup
    ///     .run(|run| {
    ///         let (due, token) = (run.due(), run.token());
    ///         async move { println!("cleans up for {due} with token {token}") }
    ///     })
    ///     .await
    /// # }
    /// ```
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
        self.try_run(|run| work(run).map(Ok::<(), Infallible>)).await
    }

    /// Like [`run`](Self::run), for work that can fail. An error is [recorded](Run::fail), and the
    /// job goes on with its next time.
    ///
    /// # Errors
    /// As [`run`](Self::run).
    ///
    /// # Cancel safety
    /// As [`run`](Self::run).
    pub async fn try_run<F, Fut, E>(&self, mut work: F) -> Result<(), Error>
    where
        F: FnMut(&Run) -> Fut + Send,
        Fut: Future<Output = Result<(), E>> + Send,
        E: fmt::Display,
    {
        loop {
            let run = match self.next().await {
                Err(error) if error.kind() == ErrorKind::Closed && !self.shared.is_forked() => return Ok(()),
                run => run?,
            };
            let (job, due) = (Visible(self.name()), run.due());
            let failure = work(&run).map(|outcome| outcome.err().map(reason_of));
            let Some(failure) = guarded(&run, failure).await else {
                tracing::warn!(%job, %due, "a run is cut short, and is not repeated");
                continue;
            };
            if let Some(reason) = &failure {
                tracing::warn!(%job, %due, reason = %Visible(reason), "a run has failed");
            }
            if let Err(error) = run.end(failure).await {
                tracing::warn!(%error, "the end of a run is not recorded");
            }
        }
    }

    /// Waits until this node gets a run, also through outages.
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
                // Computed first, so that the node does not sleep through a time that comes during
                // the attempt.
                let next = self.schedule.next_after(self.shared.timestamp());
                match self.attempt(&leadership, Caller::Service).await? {
                    Some(Attempt::Begun(begun)) => {
                        return Ok(Run::new(&self.shared, leadership, begun));
                    }
                    Some(Attempt::NotDue) => {}
                    None => break,
                }
                let pause = next.map_or(CHECK_EVERY, |next| next.saturating_since(self.shared.timestamp()));
                within(&**self.shared.runtime(), pause.min(CHECK_EVERY), leadership.lost()).await;
            }
        }
    }

    /// Begins the run that is due now, for programs that a crontab starts on several machines.
    ///
    /// Returns `None` if no run is due, another node begins it, or this node is drained. It waits
    /// while an earlier run goes on.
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
            match self.attempt(&leadership, Caller::Crontab).await? {
                Some(Attempt::Begun(begun)) => {
                    return Ok(Some(Run::new(&self.shared, leadership, begun)));
                }
                Some(Attempt::NotDue) => return leadership.resign().await.map(|()| None),
                None => {}
            }
        }
    }

    /// Forgets the last run, as if the job were new. Call it after a node with a clock far ahead
    /// has recorded a run, because no earlier time is begun after that.
    ///
    /// # Errors
    /// As [`Store::commit`](crate::store::Store::commit).
    ///
    /// # Cancel safety
    /// The run may or may not be forgotten.
    pub async fn forget_last_run(&self) -> Result<(), Error> {
        while let Some(entry) = Reading::begin(&self.shared).one(&self.key).await? {
            let txn = Txn::new().delete(entry.stamp().clone());
            if Client::of(&self.shared).commit(txn).await?.is_committed() {
                break;
            }
        }
        Ok(())
    }

    /// Waits until no run is due, or this node is drained. Returns false if that stays unknown.
    async fn becomes_needless(&self) -> bool {
        let mut watch = Watch::open(&self.shared, WatchTarget::Entry(self.key.clone()));
        let mut view = View::default();
        // Only the leader records an edited schedule, and a service may lead until its next run.
        let records_edit_until = self.shared.runtime().now() + RECORDING;
        while !self.shared.commands().is_drained {
            // The loop also polls, because a drain or a time that becomes too late changes no
            // record.
            match within(&**self.shared.runtime(), Duration::from_millis(250), watch.next()).await {
                Some(Some(event)) => view.apply(event),
                Some(None) => break,
                None => {}
            }
            let Ok(last) = view.get(&self.key).map(Record::decode).transpose() else { break };
            let is_edited = self.shared.runtime().now() < records_edit_until
                && last.as_ref().is_some_and(|last| self.edit(last).is_some());
            if view.is_known() && !is_edited && self.due(last.as_ref(), Caller::Crontab).is_none() {
                return true;
            }
        }
        self.shared.commands().is_drained
    }

    /// Records a run if one is due. `None` if the grant was lost first, or the node is drained.
    async fn attempt(&self, leadership: &Leadership, caller: Caller) -> Result<Option<Attempt>, Error> {
        let mut backoff = Backoff::urgent();
        // The shelter comes first, so that no drain falls between the record and the work.
        while let Some(grant) = leadership.shelter() {
            let attempt = self.attempt_once(&grant, caller).await;
            if !matches!(attempt, Ok(Some(Attempt::Begun(_)))) {
                leadership.expose();
            }
            match attempt {
                Ok(Some(attempt)) => return Ok(grant.is_valid().then_some(attempt)),
                Err(error) if !error.is_transient() && error.kind() != ErrorKind::SessionLost => {
                    return Err(error);
                }
                Ok(None) | Err(_) => self.shared.pause(&mut backoff).await,
            }
        }
        Ok(None)
    }

    /// Records the run that is due, or else an edited schedule. Returns `None` after a conflict.
    async fn attempt_once(&self, grant: &Grant, caller: Caller) -> Result<Option<Attempt>, Error> {
        let entry = Reading::begin(&self.shared).one(&self.key).await?;
        let last = entry.as_ref().map(Record::decode).transpose()?;
        let write = async |record: &Record| {
            let txn = match &entry {
                Some(entry) => Txn::new().update(entry.stamp().clone(), record.encode()),
                None => Txn::new().create(self.key.clone(), record.encode()),
            };
            let committed = Client::of(&self.shared).commit(grant.fence(txn)).await?.committed();
            Ok::<_, Error>(committed.and_then(|mut committed| committed.stamps.pop().flatten()))
        };
        let Some(due) = self.due(last.as_ref(), caller) else {
            let edited = last.and_then(|last| Some(Record { schedule: Some(self.edit(&last)?), ..last }));
            let Some(edited) = edited else { return Ok(Some(Attempt::NotDue)) };
            return Ok(write(&edited).await?.map(|_| Attempt::NotDue));
        };
        let (node, began) = (self.shared.identity().node.to_string(), self.shared.timestamp());
        let run = LastRun { due, node, token: grant.token(), began, finished: None, failure: None };
        let record = Record { run, schedule: Some(self.in_force(last.as_ref())) };
        let Some(stamp) = write(&record).await? else { return Ok(None) };
        if let Some(last) = &last {
            self.warn_of_skipped(last, due);
        }
        let previous = last.map(|last| last.run);
        Ok(Some(Attempt::Begun(Box::new(Begun { stamp, record, previous, grant: grant.clone() }))))
    }

    /// The time for which a run is to begin now.
    fn due(&self, last: Option<&Record>, caller: Caller) -> Option<Timestamp> {
        let now = self.shared.timestamp();
        let due = self.schedule.latest(now)?;
        let late = now.saturating_since(due);
        let is_new = match last.map(|last| &last.run) {
            Some(last) if last.due.saturating_since(now) > CHECK_EVERY => {
                tracing::warn!(
                    job = %Visible(self.name()),
                    due = %last.due,
                    node = %Visible(&last.node),
                    "the last run is in the future, and no earlier time is begun; is a clock wrong? \
                     Once it is right, use `hactl job forget` or `Job::forget_last_run`"
                );
                false
            }
            Some(last) if planted(Bug::SlowClockRepeatsRun) => due != last.due,
            Some(last) => due > last.due,
            None => late <= STARTING || self.schedule.is_interval(),
        };
        // For a program that a crontab starts, an interval is always in force.
        let is_asked_for = caller == Caller::Crontab && self.schedule.is_interval();
        let is_in_force = is_asked_for || self.in_force(last).since.saturating_since(due) <= STARTING;
        (is_new && is_in_force && late <= self.lateness).then_some(due)
    }

    /// The schedule of this node, and since when it counts.
    fn in_force(&self, last: Option<&Record>) -> InForce {
        let known = last.and_then(|last| self.edit(last).or_else(|| last.schedule.clone()));
        known.unwrap_or_else(|| InForce { text: self.schedule.to_string(), since: Timestamp::default() })
    }

    /// The schedule to record from now on, if `last` was written under another one.
    fn edit(&self, last: &Record) -> Option<InForce> {
        let text = self.schedule.to_string();
        let is_same = match &last.schedule {
            // A wrong clock has written this date, which would exclude all times.
            Some(recorded) if recorded.since.saturating_since(self.shared.timestamp()) > STARTING => false,
            Some(recorded) => recorded.text.eq_ignore_ascii_case(&text),
            // An old record has no schedule. Its time is unlikely to fit another one.
            None => self.schedule.latest(last.run.due) == Some(last.run.due),
        };
        (!is_same).then(|| InForce { text, since: self.shared.timestamp() })
    }

    /// Warns if times of this schedule lie between the last run and the one that begins.
    fn warn_of_skipped(&self, last: &Record, due: Timestamp) {
        let from = last.run.due.max(self.in_force(Some(last)).since);
        if let Some(first) = self.schedule.next_after(from).filter(|first| *first < due) {
            tracing::warn!(
                job = %Visible(self.name()),
                "the times from {first} until {due} are left out: a run took too long, \
                 or no node could begin one"
            );
        }
    }
}
