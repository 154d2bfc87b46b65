//! One run of a job, from its recorded beginning to its recorded end.

use std::fmt;
use std::ops::Deref;
use std::sync::Arc;

use super::record::{LastRun, Record};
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

    /// The time of the schedule that this run is for.
    #[must_use]
    pub fn due(&self) -> Timestamp {
        self.begun.record.run.due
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
        self.end(Some(reason_of(reason))).await
    }

    pub(super) async fn end(self, failure: Option<String>) -> Result<(), Error> {
        let mut record = self.begun.record.clone();
        (record.run.finished, record.run.failure) = (Some(self.shared.timestamp()), failure);
        let txn = self.fence(Txn::new().update(self.begun.stamp.clone(), record.encode()));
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

/// A run whose beginning is recorded.
#[derive(Debug)]
pub(super) struct Begun {
    pub(super) stamp: Stamp,
    pub(super) record: Record,
    pub(super) previous: Option<LastRun>,
    /// The shelter of the leadership, which a drain and a shutdown do not end.
    pub(super) grant: Grant,
}

/// The text that is stored for an error.
pub(super) fn reason_of(error: impl fmt::Display) -> String {
    format!("{error:#}").chars().take(REASON_CHARS).collect()
}
