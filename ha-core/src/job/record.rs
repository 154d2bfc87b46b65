//! The stored format of a job. Below `job/<name>` it has an election and the persistent entry
//! `runs/last`.

use serde::{Deserialize, Serialize};

use crate::error::{Error, ErrorKind};
use crate::names::{Collection, Key, Name};
use crate::session::Kind;
use crate::spi::Entry;
use crate::time::Timestamp;
use crate::token::Token;

/// The record of a run.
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
    /// When it finished or failed. `None` while it runs, and if it was cut short.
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

pub(super) fn key(name: &Name) -> Key {
    Collection::of(Kind::Job.segment(), &[name, &Name::internal("runs")]).key(Name::internal("last"))
}
