//! The record of a run, in one format for simulated and for real runs.
//!
//! A [`History`] is a list of [`Record`]s, ordered by a clock that all parties share. The simulator
//! uses virtual time. A real run stays on one machine and uses its boot-time clock. The
//! [`invariants`](crate::invariants) judge a run by its history alone.
//!
//! As a file, a history has one JSON object per line. Each process can write a file of its own, and
//! [`History::merge`] combines them.
//!
//! A recorder follows these rules:
//! * `at` is the instant at which the event took effect for the party concerned, even if the
//!   recorder writes it later.
//! * A process is a node and an incarnation. Each process numbers its `call`, `grant`, `observer`,
//!   `watcher` and `watch`, and never reuses a number. `op` and `fault` are unique in the whole
//!   history.
//! * A resource or the store records [`Event::Wrote`], [`Event::Incremented`], [`Event::Committed`]
//!   and [`Event::SessionEnded`] under its own name. `at` is the instant of its decision, not of
//!   the reply.

mod event;
mod group;
mod json;
mod store;
mod words;
mod work;

pub use event::Event;
pub use group::Shown;
pub use json::{Malformed, MalformedKind};
pub use store::{Action, Change, Item, Key, Outcome, Version};
pub use words::{Answer, EndReason, Phase, Recipe, SessionEnd, Sight, Target, Tenure};
pub use work::{Addition, Settlement, Stage, Verdict};

use serde::{Deserialize, Serialize};

/// An event, with its time and its process.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Record {
    /// The time, in nanoseconds on the clock that all parties share.
    pub at: u64,
    /// The stable id of the node. The store and each resource have a name of their own.
    pub node: String,
    /// The process of the node. Each restart has a new number.
    pub incarnation: u64,
    /// The event.
    pub event: Event,
}

impl Record {
    /// Records that `event` happened to `node` at the instant `at`.
    #[must_use]
    pub fn new(at: u64, node: impl Into<String>, incarnation: u64, event: Event) -> Self {
        Self { at, node: node.into(), incarnation, event }
    }
}

/// Records in the order of time. Records of the same instant stay in the order of recording.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct History(Vec<Record>);

impl History {
    /// Creates an empty history.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds a record at the position that its time demands, so a recorder may report an event late.
    pub fn push(&mut self, record: Record) {
        let behind = self.0.last().is_none_or(|last| last.at <= record.at);
        let place = if behind { self.0.len() } else { self.0.partition_point(|other| other.at <= record.at) };
        self.0.insert(place, record);
    }

    /// The records, oldest first.
    #[must_use]
    pub fn records(&self) -> &[Record] {
        &self.0
    }

    /// Combines the histories that several processes recorded on the same clock.
    #[must_use]
    pub fn merge(parts: impl IntoIterator<Item = Self>) -> Self {
        parts.into_iter().flat_map(|part| part.0).collect()
    }
}

impl FromIterator<Record> for History {
    fn from_iter<I: IntoIterator<Item = Record>>(records: I) -> Self {
        let mut records: Vec<Record> = records.into_iter().collect();
        // The sort is stable, so records of the same instant keep their order.
        records.sort_by_key(|record| record.at);
        Self(records)
    }
}
