//! Claims that outlast their sessions: the caller that sets the tolerance, and its rule.
//!
//! The judge of all grants sees to it that such a claim ends before the next one begins.

use std::time::Duration;

use ha_core::{Grant, LossReason, Standing};

use super::Worker;
use super::referee::{DRIFT, Referee};
use crate::sim::counters::Counter;
use crate::sim::node::Node;
use crate::sim::rules::rules;
use crate::sim::world::cluster::nanos;

rules! {
    /// No outage ends a claim before its tolerance has passed (G420).
    Q22 HANDLERS_OUTLAST: OneStore,
}

impl Node<Worker> {
    /// Sets the tolerance at the start, as a service does.
    pub(super) async fn set_tolerance(self, tolerance: Duration) {
        while self.own.work.set_outage_tolerance(Some(tolerance)).await.is_err() && self.goes_on() {
            self.rest(100, 500).await;
        }
    }
}

impl Referee {
    /// Checks the end of a handler whose claim `began` with this tolerance.
    pub(super) fn check_outlasting(&self, grant: &Grant, began: u64, tolerance: Duration) {
        let workers = self.choices().set.entries(self, "worker");
        let has_outlasted = workers.iter().all(|worker| worker.owner() != Some(grant.session()));
        self.count_if(has_outlasted && grant.is_valid(), Counter::SessionOutlasted);
        let is_expired = grant.standing() == Standing::Lost(LossReason::Expired);
        self.require(
            !is_expired || began + nanos(tolerance) <= self.world.now() + 4 * DRIFT,
            format_args!("{HANDLERS_OUTLAST}: {grant:?} began at {began}, with a tolerance of {tolerance:?}"),
        );
    }
}
