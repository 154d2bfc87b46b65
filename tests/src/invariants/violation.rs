//! The findings of the checkers.

use std::fmt;

use super::index::Mark;
use crate::history::Record;

/// An invariant does not hold, or could not be decided. Both count as a failure.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Violation {
    /// The id of the invariant, such as `"L3"`.
    pub id: &'static str,
    /// The problem, in one sentence.
    pub message: String,
    /// The search for a linearization ran out of steps. The history is too long or too concurrent
    /// to be judged.
    pub undecided: bool,
    /// The records that show the problem, with their positions in the history.
    pub records: Vec<(usize, Record)>,
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.id, self.message)?;
        for (position, Record { at, node, incarnation, event }) in &self.records {
            write!(f, "\n  #{position} {at} ns {node}/{incarnation} {event:?}")?;
        }
        Ok(())
    }
}

impl std::error::Error for Violation {}

/// A violation as a checker reports it. The registry adds the id and copies the records.
#[derive(Clone, Debug)]
pub(crate) struct Finding {
    message: String,
    undecided: bool,
    records: Vec<usize>,
}

impl Finding {
    /// A violation that these records show.
    pub(crate) fn new(message: impl Into<String>, records: impl IntoIterator<Item = Mark>) -> Self {
        let mut records: Vec<usize> = records.into_iter().map(|mark| mark.record).collect();
        records.sort_unstable();
        records.dedup();
        Self { message: message.into(), undecided: false, records }
    }

    /// The checker could not decide whether the invariant holds.
    pub(crate) fn undecided(message: impl Into<String>) -> Self {
        Self { message: message.into(), undecided: true, records: Vec::new() }
    }

    pub(super) fn named(self, id: &'static str, records: &[Record]) -> Violation {
        let records =
            self.records.into_iter().map(|position| (position, records[position].clone())).collect();
        Violation { id, message: self.message, undecided: self.undecided, records }
    }
}
