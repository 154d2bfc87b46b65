//! An index of a history, built in one pass and shared by all checkers.
//!
//! A history is a flat list of events, but a checker asks about spans: when a grant was valid, or
//! when a node was healthy. Each file here turns one family of events into such tables. The tables
//! refer to each other by position, and to records by [`Mark`]. A record that does not fit, such as
//! the end of an unknown grant, becomes a flaw that H1 reports.

mod groups;
mod holding;
mod items;
mod log;
mod numbers;
mod observations;
mod processes;
mod requests;

use std::cell::OnceCell;

use crate::history::{Event, History, Record};

pub(crate) use groups::{Group, Groups, Membership, View, Watcher};
pub(crate) use holding::{Call, Grant, Holding, Object};
pub(crate) use items::{Attempt, Item, ItemState, Items, Settling};
pub(crate) use log::{KeyStates, Leftover, Log, Opening, Owned, Session};
pub(crate) use numbers::{FastHasher, Numbers};
pub(crate) use observations::{Observations, Observer, Step, Write};
pub(crate) use processes::Cluster;
pub(crate) use requests::{Request, Requests, Watch};

/// The time and the position of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Mark {
    /// The instant.
    pub(crate) at: u64,
    /// The position of the record in the history.
    pub(crate) record: usize,
}

/// A history, indexed.
#[derive(Debug)]
pub(crate) struct Index<'a> {
    pub(crate) records: &'a [Record],
    pub(crate) cluster: Cluster<'a>,
    pub(crate) holding: Holding<'a>,
    pub(crate) observations: Observations<'a>,
    pub(crate) groups: Groups<'a>,
    pub(crate) items: Items<'a>,
    pub(crate) log: Log<'a>,
    pub(crate) requests: Requests<'a>,
    /// The records that contradict earlier ones in form. Each shows a bug of the recorder.
    pub(crate) flaws: Vec<(Mark, &'static str)>,
    /// The findings of the replay of all watches, which V1 and V3 share.
    pub(crate) replay: OnceCell<super::watch::Findings>,
}

impl<'a> Index<'a> {
    /// Indexes a history.
    pub(crate) fn new(history: &'a History) -> Self {
        let mut index = Self {
            records: history.records(),
            cluster: Cluster::default(),
            holding: Holding::default(),
            observations: Observations::default(),
            groups: Groups::default(),
            items: Items::default(),
            log: Log::default(),
            requests: Requests::default(),
            flaws: Vec::new(),
            replay: OnceCell::new(),
        };
        for (position, record) in index.records.iter().enumerate() {
            let mark = Mark { at: record.at, record: position };
            if let Err(flaw) = index.add(mark, record) {
                index.flaws.push((mark, flaw));
            }
        }
        index.holding.settle(&index.cluster);
        index
    }

    fn add(&mut self, mark: Mark, record: &'a Record) -> Result<(), &'static str> {
        match &record.event {
            Event::Started | Event::Stopped | Event::Crashed | Event::Frozen | Event::Thawed => {
                self.cluster.life(mark, record)
            }
            Event::Fault { .. } | Event::Healed { .. } | Event::Phase { .. } => {
                self.cluster.disturbance(mark, &record.event)
            }
            Event::Judged { .. } => Ok(()),
            _ => {
                let process = self.cluster.process(record);
                self.add_of(mark, process, &record.event)
            }
        }
    }

    /// Adds an event that belongs to a process.
    fn add_of(&mut self, mark: Mark, process: usize, event: &'a Event) -> Result<(), &'static str> {
        match event {
            Event::Asked { .. }
            | Event::Granted { .. }
            | Event::Shares { .. }
            | Event::GaveUp { .. }
            | Event::Withdrawn { .. }
            | Event::ValidUntil { .. }
            | Event::Ended { .. }
            | Event::LossNoticed { .. }
            | Event::Released { .. } => self.holding.add(mark, process, event),
            Event::Wrote { .. }
            | Event::Incremented { .. }
            | Event::Stepped { .. }
            | Event::Observed { .. }
            | Event::ObserverEnded { .. } => self.observations.add(mark, process, event),
            Event::Joining { .. }
            | Event::Joined { .. }
            | Event::Updated { .. }
            | Event::Leaving { .. }
            | Event::Left { .. }
            | Event::Viewed { .. } => self.groups.add(mark, process, event),
            Event::Added { .. }
            | Event::Removing { .. }
            | Event::Attempt { .. }
            | Event::Settling { .. }
            | Event::Settled { .. }
            | Event::Filed { .. } => self.items.add(mark, process, event, &self.holding),
            Event::SessionOpened { .. }
            | Event::Renewed { .. }
            | Event::SessionEnded { .. }
            | Event::Committed { .. }
            | Event::Discontinuity { .. }
            | Event::Leftover { .. } => self.log.add(mark, process, event),
            _ => self.requests.add(mark, process, event),
        }
    }

    /// The grants of `object`, oldest first.
    pub(crate) fn grants_of<'i>(&'i self, object: &'i Object<'_>) -> impl Iterator<Item = &'i Grant> {
        object.grants.iter().map(|number| &self.holding.grants[*number])
    }

    /// The calls for `object`, oldest first.
    pub(crate) fn calls_of<'i>(&'i self, object: &'i Object<'_>) -> impl Iterator<Item = &'i Call> {
        object.calls.iter().map(|number| &self.holding.calls[*number])
    }

    /// The instant of the last record.
    pub(crate) fn end(&self) -> u64 {
        self.records.last().map_or(0, |record| record.at)
    }

    /// The name of a process in messages: its node and its incarnation.
    pub(crate) fn process_name(&self, process: usize) -> String {
        let process = &self.cluster.processes[process];
        format!("{}/{}", process.node_name, process.incarnation)
    }
}
