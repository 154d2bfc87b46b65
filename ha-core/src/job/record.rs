//! What a job stores: an election below `job/<name>`, and the persistent entry `runs/last`.

use serde::{Deserialize, Serialize};

use crate::election;
use crate::error::{Error, ErrorKind};
use crate::inspect::Candidate;
use crate::names::{Collection, Key, Name};
use crate::report::{Holder, Reading};
use crate::session::Kind;
use crate::spi::Entry;
use crate::time::Timestamp;
use crate::token::Token;

/// What the store remembers of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LastRun {
    /// The time of the schedule that it was for.
    pub due: Timestamp,
    /// The node that began it.
    pub node: String,
    /// Its token.
    pub token: Token,
    /// When it began.
    pub began: Timestamp,
    /// When it ended, well or not; `None` while it runs, and if it was cut short.
    pub finished: Option<Timestamp>,
    /// Why it [failed](super::Run::fail), if it did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
}

/// The value of `runs/last`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Record {
    #[serde(flatten)]
    pub(super) run: LastRun,
    /// `None` if a release without it has written the record.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) schedule: Option<InForce>,
}

/// The schedule of the node that had the job last.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct InForce {
    pub(super) text: String,
    /// When it replaced another one; 1970 if it did not.
    pub(super) since: Timestamp,
}

impl Record {
    pub(super) fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }

    pub(super) fn decode(entry: &Entry) -> Result<Self, Error> {
        serde_json::from_slice(entry.value()).map_err(|error| {
            Error::new(ErrorKind::Corrupt, "read the last run of job")
                .on(entry.key())
                .because("it is not what a job stores there; call `forget_last_run`, or `hactl job forget`")
                .with_source(error)
        })
    }
}

/// A job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct JobInfo {
    /// The latest run that has begun.
    pub last_run: Option<LastRun>,
    /// The node that runs it now, or waits for its next time.
    pub holder: Option<Holder>,
    /// The nodes that would take over.
    pub candidates: Vec<Candidate>,
}

pub(super) fn key(name: &Name) -> Key {
    Collection::of(Kind::Job.segment(), &[name, &Name::internal("runs")]).key(Name::internal("last"))
}

pub(crate) async fn read(reading: &Reading, name: &Name) -> Result<Option<JobInfo>, Error> {
    let last_run = reading.one(&key(name)).await?.as_ref().map(Record::decode).transpose()?.map(|it| it.run);
    let election = election::report::read(reading, Kind::Job, name).await?;
    Ok(election.map(|it| JobInfo { last_run, holder: it.leader, candidates: it.candidates }))
}
