//! The stored format of a job. Below `job/<name>` it has an election and these persistent entries:
//!
//! | key | written by | value |
//! |---|---|---|
//! | `runs/last` | the holder, in every release | [`Record`]: the latest time that has begun |
//! | `history/recent` | the holder | [`History`] |
//! | `control/pause` | an operator | [`JobCommand`] |
//! | `control/request` | an operator; the run that it asks for deletes it | [`JobCommand`] |
//!
//! An old release rewrites `runs/last` without the fields that it does not know, and never reads
//! the other entries. So they hold all that has to outlast its runs. A run that is only requested
//! is not in `runs/last`, and therefore uses up no time of the schedule in any release.

use serde::{Deserialize, Serialize};

use crate::defects::{Bug, planted};
use crate::election;
use crate::error::{Error, ErrorKind};
use crate::names::{Collection, Key, Name};
use crate::report::Reading;
use crate::session::Kind;
use crate::spi::Entry;
use crate::stored::{Content, Declaration, Rule, collections};
use crate::time::Timestamp;
use crate::token::Token;

const KIND: &str = Kind::Job.segment();
const LAST: &str = "last";
const RECENT: &str = "recent";
const PAUSE: &str = "pause";
const REQUEST: &str = "request";

collections! {
    pub(crate) STORED:
    ELECTION = election::RECORD.inside(KIND);
    RUNS = Declaration::new(KIND, "runs", Rule::PORTABLE.only(&[LAST]));
    HISTORY = Declaration::new(KIND, "history", Rule::new(Content::JobHistory).only(&[RECENT]));
    CONTROL = Declaration::new(KIND, "control", Rule::PORTABLE.only(&[PAUSE, REQUEST]));
}

/// How many runs the history keeps.
const RUNS_KEPT: usize = 10;

/// The record of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct LastRun {
    /// The time of the schedule that it was for. For a run that was only requested, when it began.
    pub due: Timestamp,
    /// The node that began it.
    pub node: String,
    /// Its token.
    pub token: Token,
    /// When it began.
    pub began: Timestamp,
    /// When it finished or failed. `None` while it runs, and if it was cut short.
    pub finished: Option<Timestamp>,
    /// Why it [failed](super::Run::fail), if it did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// Whether it failed because it exceeded its [deadline](super::Job::with_deadline).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub timed_out: bool,
    /// The node that [asked for it](crate::steer::Steering::run_job), if one did.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub requested_by: Option<String>,
}

/// An operator's pause of a job, or request for a run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct JobCommand {
    /// The node that gave the command.
    pub by: String,
    /// When it did.
    pub since: Timestamp,
}

impl JobCommand {
    pub(crate) fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// The entry alone is the command, so one with a value that cannot be read still counts.
    pub(super) fn decode(entry: &Entry) -> Self {
        serde_json::from_slice(entry.value()).unwrap_or_default()
    }
}

/// The value of `runs/last`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Record {
    #[serde(flatten)]
    pub(super) run: LastRun,
    /// `None` in a record of a release that does not store the schedule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) schedule: Option<InForce>,
}

/// The schedule of the node that had the job last.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct InForce {
    pub(super) text: String,
    /// When it replaced another schedule, or 1970 if it did not.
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
                .because("its value is not a record of a job; call `forget_last_run`, or `hactl job forget`")
                .with_source(error)
        })
    }
}

/// The value of `history/recent`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct History {
    /// The latest runs, the newest first.
    pub(super) runs: Vec<LastRun>,
    pub(super) last_success: Option<Timestamp>,
    /// The token in `runs/last` when this was written. Another one shows a run of an old release.
    pub(super) scheduled: Option<Token>,
    /// The creation revision of the latest request for which a run has begun.
    pub(crate) served: u64,
    pub(super) upcoming: Option<Upcoming>,
}

/// What the holder waits for. A reader may know neither the schedule nor its time zone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Upcoming {
    pub(super) schedule: String,
    pub(super) due: Option<Timestamp>,
    /// The time after `due`, if a crontab starts the job. That may come at any time in between.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) begin_by: Option<Timestamp>,
}

impl History {
    /// The token of the latest run, if that has succeeded, and the last one of this node has not.
    ///
    /// The history forgets that failure after [`RUNS_KEPT`] runs, so the node gets another try.
    pub(super) fn better_run_than(&self, is_own: impl Fn(&str) -> bool) -> Option<Token> {
        let has_succeeded = |run: &LastRun| run.finished.is_some() && run.failure.is_none();
        let own = self.runs.iter().find(|run| is_own(&run.node))?;
        let latest = self.runs.first()?;
        (has_succeeded(latest) && !has_succeeded(own) && !planted(Bug::SickNodeKeepsItsRuns))
            .then_some(latest.token)
    }

    pub(super) fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).unwrap_or_default()
    }

    /// A history that cannot be read begins again, because no safety rests on it.
    pub(crate) fn decode(entry: Option<&Entry>) -> Self {
        entry.and_then(|entry| serde_json::from_slice(entry.value()).ok()).unwrap_or_default()
    }

    /// Returns the value of `entry` without a revision of its store, for a move.
    pub(crate) fn for_move(entry: &Entry) -> Vec<u8> {
        Self { served: 0, ..Self::decode(Some(entry)) }.encode()
    }

    /// Makes `run` the newest run, or records its end if it is that already.
    pub(super) fn note(&mut self, run: &LastRun) {
        self.runs.retain(|known| known.token != run.token);
        self.runs.insert(0, run.clone());
        self.runs.truncate(RUNS_KEPT);
        if run.finished.is_some() && run.failure.is_none() {
            self.last_success = run.finished;
        }
    }

    /// Adds the run in `runs/last` if an old release has written it.
    fn catch_up(&mut self, last: &LastRun) {
        if self.scheduled != Some(last.token) {
            self.scheduled = Some(last.token);
            self.note(last);
        }
    }
}

/// The keys of one job, besides those of its election.
#[derive(Clone, Debug)]
pub(crate) struct Keys {
    pub(crate) last: Key,
    pub(crate) history: Key,
    pub(crate) pause: Key,
    pub(crate) request: Key,
}

impl Keys {
    pub(crate) fn new(job: &Name) -> Self {
        let key =
            |collection: Declaration, entry: &'static str| collection.of(job).key(Name::internal(entry));
        Self {
            last: key(RUNS, LAST),
            history: key(HISTORY, RECENT),
            pause: key(CONTROL, PAUSE),
            request: key(CONTROL, REQUEST),
        }
    }

    /// The collection of the pause and the request.
    pub(super) fn control(&self) -> &Collection {
        self.pause.collection()
    }
}

/// The entries at the [`Keys`] of a job.
#[derive(Debug)]
pub(crate) struct Stored {
    pub(crate) last: Option<Entry>,
    pub(crate) history: Option<Entry>,
    pub(crate) pause: Option<Entry>,
    pub(crate) request: Option<Entry>,
}

impl Stored {
    pub(crate) async fn read(reading: &Reading, keys: &Keys) -> Result<Self, Error> {
        // The history comes first. An older `runs/last` would look like a run of an old release.
        let history = reading.one(&keys.history).await?;
        let last = reading.one(&keys.last).await?;
        let control = reading.all(keys.control()).await?;
        let find = |key: &Key| control.iter().find(|entry| entry.key() == key).cloned();
        Ok(Self { last, history, pause: find(&keys.pause), request: find(&keys.request) })
    }

    pub(crate) fn is_empty(&self) -> bool {
        [&self.last, &self.history, &self.pause, &self.request].into_iter().all(Option::is_none)
    }

    /// The value of `runs/last`, and the history that includes its run.
    pub(super) fn decode(&self) -> Result<(Option<Record>, History), Error> {
        let last = self.last.as_ref().map(Record::decode).transpose()?;
        let mut history = History::decode(self.history.as_ref());
        if let Some(last) = &last {
            history.catch_up(&last.run);
        }
        Ok((last, history))
    }
}
