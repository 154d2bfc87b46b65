//! The output files of a run, read back.

use std::path::Path;
use std::time::Duration;

use serde::de::DeserializeOwned;

use crate::clock::Moment;
use crate::failure::Failure;
use crate::records::{
    COUNTER, Change, EVENTS, POLLS, PollRecord, REFUSED, RUN, RefusedRecord, RunRecord, SECTIONS,
    SectionRecord, TICKS, TickRecord, WORK, WORLD, WorkRecord, Write, read_lines,
};
use crate::timeline::{Event, EventRecord, Fault};

/// The allowance for a busy machine, on top of the ttl, until a crashed node is replaced.
const SLACK: Duration = Duration::from_secs(1);

/// The contents of all output files.
#[derive(Clone, Debug)]
pub(super) struct Outputs {
    pub(super) run: RunRecord,
    pub(super) events: Vec<EventRecord>,
    pub(super) ticks: Vec<TickRecord>,
    pub(super) polls: Vec<PollRecord>,
    pub(super) sections: Vec<SectionRecord>,
    pub(super) refused: Vec<RefusedRecord>,
    pub(super) world: Vec<Change>,
    pub(super) work: WorkRecord,
    pub(super) counter: u64,
    /// When the final shutdown began.
    pub(super) stopping: Moment,
}

/// A fault that the scenario injected.
#[derive(Clone, Copy, Debug)]
pub(super) struct Injection<'a> {
    pub(super) at: Moment,
    pub(super) node: &'a str,
    pub(super) fault: Fault,
}

impl Outputs {
    /// Reads the files in `folder`.
    pub(super) fn read(folder: &Path) -> Result<Self, Failure> {
        let run = read_one(folder, RUN)?;
        let events: Vec<EventRecord> = read_lines(folder, EVENTS)?;
        let stopping = events.iter().find(|record| record.event == Event::Stopping).map(|record| record.at);
        let unfinished = || Failure::at("use", &folder.join(EVENTS), "the run did not finish");
        Ok(Self {
            run,
            stopping: stopping.ok_or_else(unfinished)?,
            events,
            ticks: read_lines(folder, TICKS)?,
            polls: read_lines(folder, POLLS)?,
            sections: read_lines(folder, SECTIONS)?,
            refused: read_lines(folder, REFUSED)?,
            world: read_lines(folder, WORLD)?,
            work: read_one(folder, WORK)?,
            counter: read_one(folder, COUNTER)?,
        })
    }

    /// Returns the time within which a successor must take over from a node that fails silently.
    pub(super) fn crash_bound(&self) -> Duration {
        self.run.ttl() + SLACK + self.run.patience()
    }

    /// Returns that bound for a killed process.
    pub(super) fn death_bound(&self) -> Duration {
        if self.run.sees_deaths { self.planned_bound() } else { self.crash_bound() }
    }

    /// Returns that bound for a planned change. Such a change needs only a few messages, and the
    /// rest allows for a busy machine. A change that waits for an expiry still exceeds it.
    pub(super) fn planned_bound(&self) -> Duration {
        self.run.ttl() / 2 + self.run.patience()
    }

    /// Returns how long the machine stalled between two instants. The time bounds exclude that
    /// time.
    pub(super) fn stalled(&self, from: Moment, until: Moment) -> Duration {
        let stalls = self.events.iter().filter_map(|record| match record.event {
            Event::Stalled { since } => Some(record.at.min(until).since(since.max(from))),
            _ => None,
        });
        stalls.sum()
    }

    /// Returns every poll, whether the resource accepted it or not.
    pub(super) fn all_polls(&self) -> Vec<PollRecord> {
        let refused = self.refused.iter().filter_map(|refused| match &refused.write {
            Write::Poll(poll) => {
                Some(PollRecord { poll: poll.clone(), node: refused.node.clone(), token: refused.token })
            }
            Write::Ticks(_) | Write::Section(_) => None,
        });
        self.polls.iter().cloned().chain(refused).collect()
    }

    /// Returns the faults that were injected into nodes, with their times.
    pub(super) fn faults(&self) -> impl Iterator<Item = Injection<'_>> {
        self.events.iter().filter_map(|record| match &record.event {
            Event::Fault { node, fault } => Some(Injection { at: record.at, node, fault: *fault }),
            _ => None,
        })
    }
}

/// Reads the only record of a file.
fn read_one<T: DeserializeOwned>(folder: &Path, name: &str) -> Result<T, Failure> {
    read_lines(folder, name)?.pop().ok_or_else(|| Failure::at("use", &folder.join(name), "it is empty"))
}
