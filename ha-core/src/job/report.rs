//! A job as operators see it.

use serde::Serialize;

use super::record::{JobCommand, Keys, LastRun, Stored};
use crate::election;
use crate::election::report::Candidate;
use crate::error::Error;
use crate::names::Name;
use crate::report::{Holder, Reading};
use crate::session::Kind;
use crate::time::Timestamp;

/// A report has to end, even if another run is cut short during each of its readings.
const READINGS_MAX: usize = 3;

/// The runs of a job, its next time, and the nodes that campaign for it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct JobInfo {
    /// The latest run that has begun.
    pub last_run: Option<LastRun>,
    /// The node that runs it now, or waits for its next time.
    pub holder: Option<Holder>,
    /// The nodes that would take over.
    pub candidates: Vec<Candidate>,
    /// Whether `last_run` is still in progress. If not, a run without an end was cut short.
    pub running: bool,
    /// The last ten runs, the newest first. The first one is `last_run`.
    pub history: Vec<LastRun>,
    /// When the latest successful run finished. Any number of failures leaves it as it is.
    pub last_success: Option<Timestamp>,
    /// The latest run for a time of the schedule. No run begins for its time or an earlier one.
    pub last_scheduled_run: Option<LastRun>,
    /// The schedule of the latest holder, if its release records that.
    pub schedule: Option<String>,
    /// The next time of that schedule. A time in the past is overdue: no node could begin it.
    ///
    /// `None` during a pause, after the last time, and if only an old release has planned it.
    pub next_due: Option<Timestamp>,
    /// Whether an operator has [paused](crate::steer::Steering::pause_job) it.
    pub paused: bool,
    /// Which node has paused it, and when.
    pub pause: Option<JobCommand>,
    /// The [request](crate::steer::Steering::run_job) for a run that has not begun yet.
    pub request: Option<JobCommand>,
    /// When the next run is late. That is after `next_due` if a crontab starts the job.
    #[serde(skip)]
    pub(crate) begin_by: Option<Timestamp>,
}

/// Reads the job `name`. Returns `None` if the store has nothing of it.
pub(crate) async fn read(reading: &Reading, name: &Name) -> Result<Option<JobInfo>, Error> {
    let mut earlier = None;
    for _ in 1..READINGS_MAX {
        let Some(info) = read_once(reading, name).await? else { return Ok(None) };
        // The runs are read before the holder, so a run that ends in between looks cut short. The
        // next reading shows its end.
        let cut_short = info.last_run.clone().filter(|run| run.finished.is_none() && !info.running);
        if cut_short.is_none() || cut_short == earlier {
            return Ok(Some(info));
        }
        earlier = cut_short;
    }
    read_once(reading, name).await
}

async fn read_once(reading: &Reading, name: &Name) -> Result<Option<JobInfo>, Error> {
    let stored = Stored::read(reading, &Keys::new(name)).await?;
    let (holder, candidates) = match election::report::read(reading, Kind::Job, name).await? {
        Some(election) => (election.leader, election.candidates),
        None if stored.is_empty() => return Ok(None),
        None => (None, Vec::new()),
    };
    let (last, history) = stored.decode()?;
    let (last_scheduled_run, in_force) = last.map(|last| (last.run, last.schedule)).unzip();
    let begin_by = history.upcoming.as_ref().and_then(|it| it.begin_by);
    let (schedule, next_due) = history.upcoming.map(|it| (it.schedule, it.due)).unzip();
    let last_run = history.runs.first().cloned();
    let paused = stored.pause.is_some();
    let is_held = |run: &LastRun| holder.as_ref().is_some_and(|holder| holder.token == run.token);
    // An old release begins a time, and leaves the next one as it is.
    let is_open = |due: &Timestamp| last_scheduled_run.as_ref().is_none_or(|run| run.due < *due);
    let next_due = next_due.flatten().filter(|due| !paused && is_open(due));
    Ok(Some(JobInfo {
        running: last_run.as_ref().is_some_and(|run| run.finished.is_none() && is_held(run)),
        next_due,
        begin_by: next_due.map(|due| begin_by.unwrap_or(due)),
        schedule: schedule.or(in_force.flatten().map(|it| it.text)),
        last_run,
        holder,
        candidates,
        history: history.runs,
        last_success: history.last_success,
        last_scheduled_run,
        paused,
        pause: stored.pause.as_ref().map(JobCommand::decode),
        request: stored.request.as_ref().map(JobCommand::decode),
    }))
}
