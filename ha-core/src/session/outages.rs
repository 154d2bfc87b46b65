//! Notes when this node has had no contact with the store, long enough that a leader may have lost its term.

use std::sync::Mutex;
use std::time::Duration;

use super::keepalive::Validity;
use crate::sync::lock;
use crate::time::Instant;

/// A time without a successful renewal. It ends with the next one, or with the next session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Outage {
    pub(crate) began: Instant,
    pub(crate) ended: Instant,
}

impl Outage {
    /// When the other nodes that had this outage have probably reconnected too.
    ///
    /// That takes as long as the outage, within limits. Nodes retry less often the longer an outage
    /// lasts. The longest pause of 2 s can follow an attempt that has hung for as long.
    pub(crate) fn others_return_by(self) -> Instant {
        const SHORTEST: Duration = Duration::from_secs(1);
        const LONGEST: Duration = Duration::from_secs(4);
        self.ended + self.ended.saturating_since(self.began).clamp(SHORTEST, LONGEST)
    }
}

#[derive(Debug, Default)]
pub(crate) struct Outages(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// The latest contact, and the silence after it that is still no outage.
    contact: Option<(Instant, Duration)>,
    latest: Option<Outage>,
}

impl Outages {
    /// A session can be used, or a renewal has counted.
    pub(super) fn on_contact(&self, now: Instant, validity: Validity) {
        let mut state = lock(&self.0);
        state.latest = state.latest_at(now);
        state.contact = Some((now, validity.usable() / 2));
    }

    /// The store has lost the session. However quickly the next one follows, that was an outage.
    pub(super) fn on_session_lost(&self) {
        if let Some((_, tolerated)) = &mut lock(&self.0).contact {
            *tolerated = Duration::ZERO;
        }
    }

    /// The node gives up its session by choice.
    pub(super) fn on_withheld(&self) {
        lock(&self.0).contact = None;
    }

    /// The latest outage. One that still lasts ends `now`.
    pub(crate) fn latest(&self, now: Instant) -> Option<Outage> {
        lock(&self.0).latest_at(now)
    }
}

impl State {
    fn latest_at(&self, now: Instant) -> Option<Outage> {
        match self.contact {
            Some((began, tolerated)) if now >= began + tolerated => Some(Outage { began, ended: now }),
            _ => self.latest,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Instant {
        Instant::from_start(Duration::from_secs(seconds))
    }

    fn after_contacts(seconds: &[u64]) -> Outages {
        let outages = Outages::default();
        for second in seconds {
            outages.on_contact(at(*second), Validity::new(Duration::from_secs(10), 1_000));
        }
        outages
    }

    fn outage(began: u64, ended: u64) -> Option<Outage> {
        Some(Outage { began: at(began), ended: at(ended) })
    }

    #[test]
    fn only_a_silence_of_half_the_validity_is_an_outage() {
        assert_eq!(after_contacts(&[100, 103, 107]).latest(at(111)), None);
        assert_eq!(after_contacts(&[100, 103]).latest(at(109)), outage(103, 109));
        assert_eq!(after_contacts(&[100, 103, 109, 112]).latest(at(113)), outage(103, 109));
    }

    #[test]
    fn a_lost_session_is_an_outage_and_a_withheld_one_is_not() {
        let outages = after_contacts(&[100]);
        outages.on_session_lost();
        assert_eq!(outages.latest(at(101)), outage(100, 101));
        outages.on_withheld();
        assert_eq!(outages.latest(at(200)), None);
    }
}
