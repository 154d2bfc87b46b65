//! Keeps the transaction of a step within the limits of the store, in entries and in bytes.

use std::collections::BTreeSet;

use crate::partition::table::{Table, stored_size};

/// Each step names the plan entry and the leader's entry.
pub(super) const OWN_ENTRIES: usize = 2;
/// A step takes nothing more once its records have this size. With the two records of its last
/// action, that is still far below the megabyte that each server accepts.
const BYTES_MAX: usize = 400 * 1024;
/// The most by which one action enlarges its two records, apart from a name.
const ACTION_BYTES: usize = 16;

/// The space that is left in one step.
pub(super) struct Room {
    entries_max: usize,
    /// The holders whose records `bytes` includes.
    counted: BTreeSet<usize>,
    /// An upper bound. Encoding the records after each action would take quadratic time.
    bytes: usize,
    is_full: bool,
}

impl Room {
    pub(super) fn new(entries_max: usize) -> Self {
        Self { entries_max, counted: BTreeSet::new(), bytes: 0, is_full: false }
    }

    /// Whether the step can name this many `entries` besides the records that `table` has touched.
    ///
    /// An empty step takes any action. A store that cannot commit even one then refuses the step,
    /// which is reported as a stall.
    pub(super) fn has_space(&self, entries: usize, table: &Table) -> bool {
        let records = table.touched().len();
        records == 0 || (!self.is_full && OWN_ENTRIES + records + entries <= self.entries_max)
    }

    /// Counts an action that was applied to `table`.
    pub(super) fn count_action(&mut self, partition: u32, table: &Table) {
        if self.counted.len() < table.touched().len() {
            let new = table.touched().iter().filter(|holder| self.counted.insert(**holder));
            self.bytes += new.map(|holder| table.record_bytes(*holder)).sum::<usize>();
        }
        self.add(ACTION_BYTES + table.numbering.name_of(partition).map_or(0, stored_size), table);
    }

    /// Counts a record that may have changed in any way.
    pub(super) fn count_record(&mut self, holder: usize, table: &Table) {
        self.counted.insert(holder);
        self.add(table.record_bytes(holder), table);
    }

    fn add(&mut self, bytes: usize, table: &Table) {
        self.bytes += bytes;
        if self.bytes > BYTES_MAX {
            self.bytes = table.touched().iter().map(|holder| table.record_bytes(*holder)).sum();
            // Closer to the limit, the records would be encoded ever more often.
            self.is_full = self.bytes > BYTES_MAX / 4 * 3;
        }
    }
}
