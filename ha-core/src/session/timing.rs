//! What a ttl and a period of renewals mean for outages and failovers.

use std::time::Duration;

use super::keepalive::Validity;
use crate::spi::Capabilities;

/// The outage that a node survives, and the time that others need to take over from it.
///
/// ```
/// # use ha_core as ha;
/// use std::time::Duration;
///
/// use ha::spi::{Capabilities, Scope};
///
/// let store = Capabilities::new("etcd", Scope::Hosts);
/// let timing = ha::Timing::of(&store, Duration::from_secs(10), Some(Duration::from_secs(1)));
/// assert_eq!(timing.outage_survived, Duration::from_millis(7_800));
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Timing {
    /// The time between two renewals.
    pub renewal_period: Duration,
    /// The longest outage of the store after which the node still has its grants. In this worst
    /// case, the outage begins just as a renewal is due.
    pub outage_survived: Duration,
    /// The earliest time after a crash at which the store ends the session.
    pub failover_min: Duration,
    /// The latest such time, including the [slack](Capabilities::expiry_slack) of the store.
    pub failover_max: Duration,
}

impl Timing {
    /// The timing of a session with this `ttl` on a store with these `capabilities`. `renew_every` is
    /// the setting of [that name](crate::CoordinatorBuilder::renew_every).
    #[must_use]
    pub fn of(capabilities: &Capabilities, ttl: Duration, renew_every: Option<Duration>) -> Self {
        let validity = Validity::on(capabilities, ttl).renewed_every(renew_every);
        let renewal_period = validity.period();
        Self {
            renewal_period,
            outage_survived: validity.usable().saturating_sub(renewal_period + validity.attempt()),
            failover_min: ttl - renewal_period,
            failover_max: ttl.saturating_add(capabilities.expiry_slack),
        }
    }
}
