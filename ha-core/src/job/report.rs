//! A job as operators see it.

use serde::Serialize;

use super::record::{LastRun, Record, key};
use crate::election;
use crate::election::report::Candidate;
use crate::error::Error;
use crate::names::Name;
use crate::report::{Holder, Reading};
use crate::session::Kind;

/// The last run of a job, and the nodes that stand for it.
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

/// Reads the job `name`. Returns `None` if no node has ever stood for it.
pub(crate) async fn read(reading: &Reading, name: &Name) -> Result<Option<JobInfo>, Error> {
    let last_run = reading.one(&key(name)).await?.as_ref().map(Record::decode).transpose()?.map(|it| it.run);
    let election = election::report::read(reading, Kind::Job, name).await?;
    Ok(election.map(|it| JobInfo { last_run, holder: it.leader, candidates: it.candidates }))
}
