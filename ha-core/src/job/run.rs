//! One run of a job, from its recorded beginning to its recorded end.

use std::fmt;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use super::Job;
use super::record::{History, InForce, LastRun, Record};
use crate::contain::Contained;
use crate::election::Leadership;
use crate::error::{Error, ErrorKind};
use crate::failure::shorten;
use crate::names::Name;
use crate::runtime::Backoff;
use crate::session::stalls::Retries;
use crate::session::{Client, Grant, Shared};
use crate::spi::{Stamp, Txn};
use crate::stored::Kind;
use crate::time::Timestamp;
use crate::token::Token;

/// One run of a [`Job`](super::Job). Derefs to [`Grant`]. If it is dropped without
/// [`finish`](Self::finish), it counts as cut short.
///
/// Its grant stays valid during a drain, and in a shutdown until shortly before the deadline.
#[derive(Debug)]
#[must_use = "a run that is dropped counts as cut short"]
pub struct Run {
    shared: Arc<Shared>,
    leadership: Leadership,
    begun: Box<Begun>,
}

impl Run {
    pub(super) fn new(shared: &Arc<Shared>, leadership: Leadership, begun: Box<Begun>) -> Self {
        Self { shared: Arc::clone(shared), leadership, begun }
    }

    pub(super) fn occurrence(&self) -> Occurrence {
        let Begun { run, previous, grant, .. } = &*self.begun;
        Occurrence { run: run.clone(), previous: previous.clone(), grant: grant.clone() }
    }

    /// The time of the schedule that this run is for. For a run that was only
    /// [requested](Self::requested_by), when it began.
    #[must_use]
    pub fn due(&self) -> Timestamp {
        self.begun.run.due
    }

    /// The node that [asked for this run](crate::steer::Steering::run_job), if one did.
    #[must_use]
    pub fn requested_by(&self) -> Option<&str> {
        self.begun.run.requested_by.as_deref()
    }

    /// The previous run, on any node.
    #[must_use]
    pub fn previous(&self) -> Option<&LastRun> {
        self.begun.previous.as_ref()
    }

    /// A clone of the grant, for spawned tasks.
    #[must_use]
    pub fn grant(&self) -> Grant {
        self.begun.grant.clone()
    }

    /// Records that the run is finished, and leaves the next one to any node.
    ///
    /// # Errors
    /// `SessionLost` if another node may have the job by now. Once the grant is lost, also the
    /// errors of a commit. The run then counts as cut short.
    ///
    /// # Cancel safety
    /// The end may or may not be recorded.
    pub async fn finish(self) -> Result<(), Error> {
        self.end(None).await
    }

    /// Records that the run has failed, with `reason` as `{:#}` shows it. It is not repeated.
    ///
    /// # Errors
    /// As [`finish`](Self::finish).
    ///
    /// # Cancel safety
    /// As [`finish`](Self::finish).
    pub async fn fail(self, reason: impl fmt::Display) -> Result<(), Error> {
        self.end(Some(Failure::of(reason))).await
    }

    /// Records that the run has failed because it took longer than `limit`. End the work first.
    ///
    /// [`Job::with_deadline`](super::Job::with_deadline) does both for a job that has no loop of its own.
    ///
    /// # Errors
    /// As [`finish`](Self::finish).
    ///
    /// # Cancel safety
    /// As [`finish`](Self::finish).
    pub async fn time_out(self, limit: Duration) -> Result<(), Error> {
        self.end(Some(Failure::timeout(limit))).await
    }

    pub(super) async fn end(self, failure: Option<Failure>) -> Result<(), Error> {
        let txn = self.fence(self.begun.ended(self.shared.timestamp(), failure)).lasting();
        let mut backoff = Backoff::urgent();
        let retries = Retries::new(&self.shared, Kind::Job, self.name());
        let outcome = loop {
            match retries.attempt(Client::of(&self.shared).commit(txn.clone())).await {
                Err(error) if error.is_transient() && self.is_valid() => {
                    self.shared.pause(&mut backoff).await
                }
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
        &self.begun.grant
    }
}

/// A run, as a handler of [`Job::run_with`](super::Job::run_with) gets it. Derefs to [`Grant`].
///
/// The job records the end of the run, so dropping this changes nothing. A test builds one with
/// [`for_test`](Self::for_test).
#[derive(Clone, Debug)]
pub struct Occurrence {
    run: LastRun,
    previous: Option<LastRun>,
    grant: Grant,
}

impl Occurrence {
    /// The scheduled time of this run: see [`Run::due`].
    #[must_use]
    pub fn due(&self) -> Timestamp {
        self.run.due
    }

    /// The node that [requested this run](crate::steer::Steering::run_job), if one did.
    #[must_use]
    pub fn requested_by(&self) -> Option<&str> {
        self.run.requested_by.as_deref()
    }

    /// The previous run, on any node.
    #[must_use]
    pub fn previous(&self) -> Option<&LastRun> {
        self.previous.as_ref()
    }

    /// A clone of the grant, for spawned tasks.
    #[must_use]
    pub fn grant(&self) -> Grant {
        self.grant.clone()
    }
}

// For tests of handlers.
impl Occurrence {
    /// Builds the first run of `job` for the time `due`, so that a test can call a handler directly.
    ///
    /// Nothing is recorded. The grant is valid, and its fence holds, until the node shuts down.
    ///
    /// ```
    /// # use ha_core as ha;
    /// # use std::sync::Arc;
    /// # use std::time::Duration;
    /// # use ha::{Coordinator, Timestamp, memory::MemoryBackend};
    /// use ha::job::{Occurrence, Schedule};
    ///
    /// /// The start of the period that a report has to cover.
    /// fn since(run: &Occurrence) -> Timestamp {
    ///     run.previous().map_or(Timestamp::default(), |last| last.due)
    /// }
    ///
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), ha::Error> {
    /// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("a").connect().await?;
    /// let job = node.job("report", Schedule::every(Duration::from_secs(3_600))?)?;
    /// let (one, two) = (Timestamp::from_millis(3_600_000), Timestamp::from_millis(7_200_000));
    /// let run = Occurrence::for_test(&job, two)?.with_previous(one, |last| last.finished = None);
    /// assert_eq!(since(&run), one);
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// `Unavailable` if the node has no session.
    pub fn for_test(job: &Job, due: Timestamp) -> Result<Self, Error> {
        let grant = Grant::for_test("job", Name::parse(job.name())?, &job.shared)?;
        let run = LastRun {
            due,
            node: job.shared.identity().node.to_string(),
            token: grant.token(),
            began: due,
            finished: None,
            failure: None,
            timed_out: false,
            requested_by: None,
        };
        Ok(Self { run, previous: None, grant })
    }

    /// Gives a [test's run](Self::for_test) a [previous](Self::previous) one for the time `due`. That
    /// run has succeeded, unless `edit` changes it.
    #[must_use]
    pub fn with_previous(mut self, due: Timestamp, edit: impl FnOnce(&mut LastRun)) -> Self {
        let token = Token::new(self.run.token.as_u64().saturating_sub(1));
        let mut last =
            LastRun { due, token, began: due, finished: Some(due), requested_by: None, ..self.run.clone() };
        edit(&mut last);
        self.previous = Some(last);
        self
    }

    /// Makes a [test's run](Self::for_test) one that `node` has [requested](Self::requested_by).
    #[must_use]
    pub fn with_requested_by(mut self, node: impl Into<String>) -> Self {
        self.run.requested_by = Some(node.into());
        self
    }
}

impl Deref for Occurrence {
    type Target = Grant;

    fn deref(&self) -> &Grant {
        &self.grant
    }
}

/// A run whose beginning is recorded.
#[derive(Debug)]
pub(super) struct Begun {
    pub(super) run: LastRun,
    pub(super) history: (Stamp, History),
    /// `runs/last`, unless the run was only requested.
    pub(super) last: Option<(Stamp, InForce)>,
    pub(super) previous: Option<LastRun>,
    /// The shelter of the leadership, which a drain and a shutdown do not end.
    pub(super) grant: Grant,
}

impl Begun {
    /// The transaction that records the end.
    fn ended(&self, now: Timestamp, failure: Option<Failure>) -> Txn {
        let timed_out = failure.as_ref().is_some_and(|failure| failure.is_timeout);
        let failure = failure.map(|failure| failure.reason);
        let run = LastRun { finished: Some(now), failure, timed_out, ..self.run.clone() };
        let (stamp, mut history) = self.history.clone();
        history.note(&run);
        let txn = Txn::new().update(stamp, history.encode());
        match self.last.clone() {
            Some((stamp, schedule)) => txn.update(stamp, Record { run, schedule: Some(schedule) }.encode()),
            None => txn,
        }
    }
}

/// Why a run has failed.
#[derive(Debug)]
pub(super) struct Failure {
    pub(super) reason: String,
    is_timeout: bool,
}

impl Failure {
    pub(super) fn of(error: impl fmt::Display) -> Self {
        Self { reason: shorten(&format!("{error:#}")), is_timeout: false }
    }

    pub(super) fn timeout(limit: Duration) -> Self {
        Self { reason: format!("timeout after {limit:?}"), is_timeout: true }
    }

    /// Runs `work`, and turns its panic into a failure.
    pub(super) async fn catch(work: impl Future<Output = Option<Self>>) -> Option<Self> {
        Contained::new(work).await.unwrap_or_else(|panic| Some(Self::of(format_args!("panicked: {panic}"))))
    }
}
