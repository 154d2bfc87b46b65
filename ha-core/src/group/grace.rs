//! The time after an outage in which a view waits for its members to rejoin.
//!
//! An outage of the store ends the sessions of healthy members. Their entries are missing when the
//! store returns, or vanish soon afterwards. A view that followed the store at once would leave
//! routers without a member.

use std::time::Duration;

use crate::defects::{Bug, planted};
use crate::engine::{Context, Input};
use crate::session::Shared;
use crate::time::Instant;

/// A shorter interruption of the watches is a reconnect, and no outage. A watch may notice an
/// outage late, so this is far below a usual ttl.
const OUTAGE_MIN: Duration = Duration::from_secs(1);
/// A view keeps a missing member through this many outages in a row. Without a limit, an unsteady
/// connection would keep a dead member for ever.
const OUTAGES_MAX: u32 = 3;

/// Follows the inputs of a machine that watches members.
#[derive(Debug, Default)]
pub(crate) struct Grace {
    /// How long the members have, once the store accepts them again.
    span: Duration,
    /// Whether the watches have ever run. Neither a slow start nor an earlier rollback is an outage.
    has_run: bool,
    /// Since when the watches are down.
    down_since: Option<Instant>,
    /// The session was lost or the store rolled back since the watches last ran.
    is_outage: bool,
    hold_until: Option<Instant>,
    until: Option<Instant>,
    /// How many grace periods have begun since the view was last current.
    outages: u32,
}

impl Grace {
    /// The ttls of the members are unknown, so this assumes the ttl of this node.
    pub(crate) fn new(shared: &Shared) -> Self {
        Self { span: shared.identity().ttl + shared.capabilities().expiry_slack, ..Self::default() }
    }

    /// Call it first for each input.
    pub(crate) fn apply(&mut self, input: &Input<()>) {
        self.is_outage |= matches!(input, Input::SessionDown | Input::Rollback { .. });
        if let Input::Watched { event, .. } = input {
            self.hold_until = self.hold_until.max(event.lineage().and_then(|lineage| lineage.hold_until()));
        }
    }

    /// Records whether the watches run. Returns true if a grace period begins.
    pub(crate) fn advance(&mut self, are_running: bool, context: &Context<'_>) -> bool {
        let now = context.now;
        self.until.take_if(|until| *until <= now);
        if !are_running {
            self.down_since.get_or_insert(now);
            return false;
        }
        let was_long = self.down_since.take().is_some_and(|since| since + OUTAGE_MIN <= now);
        let has_run = std::mem::replace(&mut self.has_run, true);
        let begins = (std::mem::take(&mut self.is_outage) || was_long)
            && has_run
            && !self.span.is_zero()
            && !planted(Bug::ViewEmptiesAfterOutage);
        if begins {
            self.until = Some(now.max(self.hold_until.unwrap_or(now)) + self.span);
            self.outages = self.outages.saturating_add(1);
        }
        begins
    }

    /// Whether the view keeps the members that have not rejoined.
    pub(crate) fn keeps_missing(&self) -> bool {
        self.until.is_some() && self.outages <= OUTAGES_MAX
    }

    /// Records that the view keeps no missing member.
    pub(crate) fn on_view_current(&mut self) {
        self.outages = 0;
    }

    /// The end of the grace period, while one runs.
    pub(crate) fn until(&self) -> Option<Instant> {
        self.until
    }
}
