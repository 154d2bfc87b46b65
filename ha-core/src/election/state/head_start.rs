//! The head start of the former leader after an outage of the store.
//!
//! An outage ends the term of a healthy leader, and the nodes reconnect in any order. A change of the
//! leader can be expensive, such as the switchover of a database. So a candidate that has had the outage
//! too waits a little for the leader that has vanished. Like a rank, this decides only who tries first.

use std::time::Duration;

use crate::election::record::{Predecessor, predecessor};
use crate::names::Name;
use crate::session::Outage;
use crate::spi::Entry;
use crate::time::Instant;

/// The head start is as long as the outage, within these limits. Nodes retry less often the longer an
/// outage lasts. The longest pause of 2 s can follow an attempt that has hung for as long.
const SHORTEST: Duration = Duration::from_secs(1);
const LONGEST: Duration = Duration::from_secs(4);

#[derive(Clone, Debug, Default)]
pub(super) struct HeadStart {
    outage: Option<Outage>,
    /// The end of the latest hold. No node can use its head start before that.
    hold_until: Option<Instant>,
    /// The latest tenure that was seen. A store that comes back empty has none.
    tenure: Option<Entry>,
}

/// Who has the head start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Favourite {
    ThisNode,
    Another { until: Instant },
}

impl HeadStart {
    pub(super) fn note_outage(&mut self, outage: Outage) {
        self.outage = Some(outage);
    }

    pub(super) fn note_hold(&mut self, until: Option<Instant>) {
        self.hold_until = self.hold_until.max(until);
    }

    pub(super) fn note_tenure(&mut self, tenure: &Entry) {
        if self.tenure.as_ref().is_none_or(|known| known.stamp() != tenure.stamp()) {
            self.tenure = Some(tenure.clone());
        }
    }

    /// Who has a head start in the vacancy that `node` has seen since `vacant_since`.
    pub(super) fn favourite(&self, node: &Name, vacant_since: Instant) -> Option<Favourite> {
        let Outage { began, ended } = self.outage?;
        let mut until = ended + ended.saturating_since(began).clamp(SHORTEST, LONGEST);
        if let Some(hold_until) = self.hold_until.filter(|hold_until| *hold_until > began) {
            until = until.max(hold_until + SHORTEST);
        }
        if vacant_since >= until {
            return None;
        }
        let Predecessor::Vanished { node: former } = predecessor(self.tenure.as_ref()?) else { return None };
        Some(if former == node.as_str() { Favourite::ThisNode } else { Favourite::Another { until } })
    }
}
