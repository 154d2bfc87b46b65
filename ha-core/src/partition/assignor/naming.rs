//! Prepares a named set for the steps that move its partitions.
//!
//! A set that had a count waits until its last numbered member has left. Then each name gets a
//! [number](crate::partition::numbering), in steps of their own.

use super::members::Watches;
use super::room::OWN_ENTRIES;
use crate::log;
use crate::partition::numbering::Wanted;
use crate::partition::record::Scheme;
use crate::partition::table::Table;

/// The most steps in a row that only number names. A long list then needs few plans, and a failover
/// does not wait for all of it.
const NUMBERING_STEPS: u32 = 100;

#[derive(Clone, Debug, Default)]
pub(super) struct Naming {
    /// How many of the latest steps have only numbered names.
    steps: u32,
    has_logged_conversion: bool,
}

/// What the assignor of a named set does next.
pub(super) enum Next {
    /// Nothing, because a numbered member may still run partitions.
    Convert,
    /// It writes the numbers that the table has got.
    Number,
    /// It moves the partitions of these names. All names that can have a number have one.
    Move(Wanted),
    /// The same, but further names may wait for their numbers.
    MoveAndResume(Wanted),
}

impl Naming {
    /// A fresh plan refers to the present numbers, so it gets its step first.
    pub(super) fn next(
        &mut self,
        table: &mut Table,
        watches: &Watches,
        has_fresh_plan: bool,
        operations_max: usize,
    ) -> Next {
        if table.plan.scheme == Scheme::Numbered && watches.has_numbered_member(table) {
            if !self.has_logged_conversion {
                self.has_logged_conversion = true;
                log::warn!("no name runs until the last member with a count of partitions has left");
            }
            return Next::Convert;
        }
        table.use_names();
        let found = table.numbering.compare(&watches.names);
        if has_fresh_plan || self.steps >= NUMBERING_STEPS {
            self.steps = 0;
            return Next::MoveAndResume(found.wanted);
        }
        let room = operations_max.saturating_sub(OWN_ENTRIES).max(1);
        if table.renumber(&found, room) {
            self.steps += 1;
            return Next::Number;
        }
        self.steps = 0;
        Next::Move(found.wanted)
    }
}
