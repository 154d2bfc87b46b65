//! Keeps a step within the limits of the store: its entries, its bytes, and the bytes of each record.
//!
//! What does not fit is left to a later step. A record that is nearly full takes no grant, so that
//! its partitions can still be revoked, and the other members get theirs as usual.

use std::collections::BTreeMap;

use crate::partition::table::{Holder, Table, stored_size};

/// Each step names the plan entry and the leader's entry.
pub(super) const OWN_ENTRIES: usize = 2;
/// A step takes nothing more once its records have this size. With the two records of its last
/// action and its pages, that is still far below the megabyte that each server accepts.
const BYTES_MAX: usize = 400 * 1024;
/// The most by which one action enlarges a record, apart from a name and a profile.
const ACTION_BYTES: usize = 40;
/// The same with the longest name.
const GRANT_BYTES: usize = ACTION_BYTES + 205;

/// The size up to which a record takes grants and standbys.
pub(super) fn growth_limit(value_max: usize) -> usize {
    value_max.saturating_sub((value_max / 8).max(GRANT_BYTES))
}

/// Whether the record of `holder` has no room for a grant, even once its names are acknowledged.
pub(super) fn is_full(holder: &Holder, profile: &[u8], value_max: usize) -> bool {
    !holder.partitions.is_empty() && holder.lasting_bytes(profile) + ACTION_BYTES > growth_limit(value_max)
}

/// The space that is left in one step.
pub(super) struct Room {
    entries_max: usize,
    value_max: usize,
    /// The records that the step has changed, or has measured.
    sizes: BTreeMap<usize, Size>,
    /// An upper bound of the changed ones together.
    bytes: usize,
    is_full: bool,
}

/// Encoding a record after each action would take quadratic time, so most actions are estimated.
struct Size {
    measured: usize,
    /// An upper bound of its growth since.
    added: usize,
    is_counted: bool,
}

impl Room {
    pub(super) fn new(entries_max: usize, value_max: usize) -> Self {
        Self { entries_max, value_max, sizes: BTreeMap::new(), bytes: 0, is_full: false }
    }

    /// Whether the step can name this many `entries` besides those that `table` has changed.
    ///
    /// An empty step takes any action. A store that cannot commit even one then refuses the step,
    /// which is reported as a stall.
    pub(super) fn has_space(&self, entries: usize, table: &Table) -> bool {
        let changed = table.entries();
        changed == 0 || (!self.is_full && OWN_ENTRIES + changed + entries <= self.entries_max)
    }

    /// Whether the record of `holder` can take a grant, and the `profile` that comes with it.
    pub(super) fn takes_grant(&mut self, holder: usize, profile: &[u8], table: &Table) -> bool {
        let limit = growth_limit(self.value_max).saturating_sub(table.holders[holder].growth_by(profile));
        table.holders[holder].partitions.is_empty() || self.is_within(holder, limit, table)
    }

    /// Whether a partition can be revoked in the record of `holder`, or leave it. That may split a set.
    pub(super) fn takes_change(&mut self, holder: usize, table: &Table) -> bool {
        self.is_within(holder, self.value_max.saturating_sub(ACTION_BYTES), table)
    }

    fn is_within(&mut self, holder: usize, limit: usize, table: &Table) -> bool {
        let slack = self.value_max / 64;
        let size = self.size(holder, table);
        if size.measured + size.added > limit && size.added > slack {
            size.measured = table.record_bytes(holder);
            size.added = 0;
        }
        size.measured + size.added <= limit
    }

    fn size(&mut self, holder: usize, table: &Table) -> &mut Size {
        let measure = || Size { measured: table.record_bytes(holder), added: 0, is_counted: false };
        self.sizes.entry(holder).or_insert_with(measure)
    }

    /// Counts an action that has taken a partition from `holder`, or has revoked it.
    pub(super) fn count_change(&mut self, holder: usize, table: &Table) {
        self.add(holder, ACTION_BYTES, table);
    }

    /// Counts a grant to `holder`, which has enlarged its profile by `by_profile`.
    pub(super) fn count_grant(&mut self, holder: usize, partition: u32, by_profile: usize, table: &Table) {
        let by_name = table.numbering.name_of(partition).map_or(0, stored_size);
        self.add(holder, ACTION_BYTES + by_name + by_profile, table);
    }

    /// Counts a record that may have changed in any way.
    pub(super) fn count_record(&mut self, holder: usize, table: &Table) {
        self.sizes.remove(&holder);
        self.add(holder, 0, table);
    }

    fn add(&mut self, holder: usize, bytes: usize, table: &Table) {
        let size = self.size(holder, table);
        size.added += bytes;
        let new = if size.is_counted { bytes } else { size.measured + size.added };
        size.is_counted = true;
        self.bytes += new;
        if self.bytes > BYTES_MAX {
            self.bytes = table.touched().iter().map(|holder| table.record_bytes(*holder)).sum();
            // Closer to the limit, the records would be encoded ever more often.
            self.is_full = self.bytes > BYTES_MAX / 4 * 3;
        }
    }
}
