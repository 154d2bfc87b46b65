//! The preference for the former leader after an outage of the store.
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

/// The preference lasts for this long beyond a hold.
const AFTER_HOLD: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, Default)]
pub(super) struct IncumbentPreference {
    outage: Option<Outage>,
    /// The end of the latest hold. The preferred node cannot lead before that.
    hold_until: Option<Instant>,
    /// The latest tenure, and when it was first seen. A store that comes back empty has none.
    tenure: Option<(Entry, Instant)>,
}

/// Which node is preferred.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Favourite {
    ThisNode,
    Another { until: Instant },
}

impl IncumbentPreference {
    pub(super) fn note_outage(&mut self, outage: Outage) {
        self.outage = Some(outage);
    }

    pub(super) fn note_hold(&mut self, until: Option<Instant>) {
        self.hold_until = self.hold_until.max(until);
    }

    pub(super) fn note_tenure(&mut self, tenure: &Entry, now: Instant) {
        if self.tenure.as_ref().is_none_or(|(known, _)| known.value() != tenure.value()) {
            self.tenure = Some((tenure.clone(), now));
        }
    }

    /// Which node is preferred in the vacancy that `node` has seen since `vacant_since`.
    pub(super) fn favourite(&self, node: &Name, vacant_since: Instant) -> Option<Favourite> {
        let outage @ Outage { began, ended } = self.outage?;
        let length = ended.saturating_since(began);
        let mut until = outage.others_return_by();
        if let Some(hold_until) = self.hold_until.filter(|hold_until| *hold_until > began) {
            until = until.max(hold_until + AFTER_HOLD);
        }
        let (tenure, seen_at) = self.tenure.as_ref()?;
        // A term that has begun while this node was away shows that the store was not. The outage counts
        // from the last renewal, so at its very beginning this node may still have seen a new term.
        if vacant_since >= until || *seen_at > began + length / 2 {
            return None;
        }
        let Predecessor::Vanished { node: former } = predecessor(tenure) else { return None };
        Some(if former == node.as_str() { Favourite::ThisNode } else { Favourite::Another { until } })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Instant {
        Instant::from_start(Duration::from_secs(seconds))
    }

    /// After an outage from 100 to 120, with a term of `a` that was first seen then.
    fn after_outage(seen_at: u64, is_released: bool) -> IncumbentPreference {
        let mut incumbent = IncumbentPreference::default();
        let tenure = format!(r#"{{"node":"a","released":{is_released}}}"#);
        incumbent.note_tenure(&crate::fuzz::entry(tenure), at(seen_at));
        incumbent.note_outage(Outage { began: at(100), ended: at(120) });
        incumbent
    }

    fn favourite(incumbent: &IncumbentPreference, node: &str, vacant_since: u64) -> Option<Favourite> {
        incumbent.favourite(&Name::internal(node.to_owned()), at(vacant_since))
    }

    #[test]
    fn only_a_leader_that_has_vanished_in_the_outage_is_favoured() {
        let vanished = after_outage(50, false);
        assert_eq!(favourite(&vanished, "a", 120), Some(Favourite::ThisNode));
        assert_eq!(favourite(&vanished, "b", 120), Some(Favourite::Another { until: at(124) }));
        assert_eq!(favourite(&vanished, "b", 124), None, "it has vanished later");
        assert_eq!(favourite(&after_outage(50, true), "b", 120), None, "it has resigned");
        assert_eq!(favourite(&after_outage(119, false), "b", 120), None, "it was elected meanwhile");
    }

    #[test]
    fn the_preference_outlasts_a_hold() {
        let mut incumbent = after_outage(50, false);
        incumbent.note_hold(Some(at(130)));
        assert_eq!(favourite(&incumbent, "b", 120), Some(Favourite::Another { until: at(131) }));
    }
}
