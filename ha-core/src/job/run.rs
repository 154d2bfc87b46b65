//! One run of a job, from its recorded beginning to its recorded end.

use std::fmt;
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use super::record::{History, InForce, LastRun, Record};
use crate::contain::Contained;
use crate::election::Leadership;
use crate::error::{Error, ErrorKind};
use crate::runtime::Backoff;
use crate::session::{Client, Grant, Shared};
use crate::spi::{Stamp, Txn};
use crate::time::Timestamp;

/// How many characters of the reason of a failure are stored.
const REASON_CHARS: usize = 500;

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
    /// [`Job::deadline`](super::Job::deadline) does both for a job that has no loop of its own.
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
        let txn = self.fence(self.begun.ended(self.shared.timestamp(), failure));
        let mut backoff = Backoff::urgent();
        let outcome = loop {
            match Client::of(&self.shared).commit(txn.clone()).await {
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
/// The job records the end of the run, so dropping this changes nothing.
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
        Self { reason: format!("{error:#}").chars().take(REASON_CHARS).collect(), is_timeout: false }
    }

    pub(super) fn timeout(limit: Duration) -> Self {
        Self { reason: format!("timeout after {limit:?}"), is_timeout: true }
    }

    /// Runs `work`, and turns its panic into a failure.
    pub(super) async fn catch(work: impl Future<Output = Option<Self>>) -> Option<Self> {
        Contained::new(work).await.unwrap_or_else(|panic| Some(Self::of(format_args!("panicked: {panic}"))))
    }
}
