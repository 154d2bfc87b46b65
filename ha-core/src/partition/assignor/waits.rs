//! The time that members get for a restart or to wind down.

use std::collections::BTreeMap;
use std::time::Duration;

use super::members::{Presence, Watches};
use crate::names::Name;
use crate::partition::table::{Holder, Table};
use crate::time::Instant;

/// How long the assignor waits beyond the wind-down time, so that an acknowledgement can arrive.
const WIND_DOWN_GRACE: Duration = Duration::from_millis(50);

/// Since when the assignor waits for restarts and wind-downs. Wall clocks decide nothing, so each
/// assignor counts from the moment at which it first sees a wait.
#[derive(Clone, Debug, Default)]
pub(super) struct Waits {
    /// Since when each member that has partitions is gone.
    gone: BTreeMap<Name, Instant>,
    /// Since when each member winds down the partitions that one step has revoked.
    winding_down: BTreeMap<(Name, u64), Instant>,
}

impl Waits {
    /// Begins the waits that are new, and drops those that are over.
    pub(super) fn update(&mut self, table: &Table, watches: &Watches, now: Instant) {
        let before = std::mem::take(self);
        for Holder { member, .. } in table.holders.iter().filter(|holder| !holder.partitions.is_empty()) {
            if watches.presence(member) == Presence::Gone {
                self.gone.insert(member.clone(), before.gone.get(member).copied().unwrap_or(now));
            }
        }
        for placement in table.placements().iter().flatten() {
            let Some(step) = placement.revoked_in else { continue };
            let key = (table.holders[placement.holder].member.clone(), step);
            let since = before.winding_down.get(&key).copied().unwrap_or(now);
            self.winding_down.entry(key).or_insert(since);
        }
    }

    /// When `holder` should have stopped the partitions that `step` has revoked.
    pub(super) fn overdue_at(&self, holder: &Holder, step: u64, now: Instant) -> Instant {
        let since = self.winding_down.get(&(holder.member.clone(), step)).copied().unwrap_or(now);
        since + Duration::from_millis(holder.wind_down_ms) + WIND_DOWN_GRACE
    }

    /// Whether a member may have missed its wind-down time.
    pub(super) fn has_wind_downs(&self) -> bool {
        !self.winding_down.is_empty()
    }

    /// Until when the partitions of a dead holder are kept for the restart of its node.
    fn kept_until(&self, holder: &Holder) -> Option<Instant> {
        let since = self.gone.get(&holder.member)?;
        (holder.keep_ms > 0).then(|| *since + Duration::from_millis(holder.keep_ms))
    }

    pub(super) fn is_kept(&self, holder: &Holder, now: Instant) -> bool {
        self.kept_until(holder).is_some_and(|until| now < until)
    }

    pub(super) fn next_end_of_keeping(&self, table: &Table, now: Instant) -> Option<Instant> {
        table.holders.iter().filter_map(|holder| self.kept_until(holder)).filter(|until| now < *until).min()
    }
}
