//! Decides when a session may next try to swap the state.
//!
//! Of all swaps on one version, one wins. The others only load the store, which makes the next race
//! longer and more crowded. So contenders space their swaps out in slots of one round trip:
//!
//! * A session that keeps losing waits for a random part of a window with a slot for each contender.
//!   All sessions count the same contenders, so a long-time loser is at no disadvantage.
//! * Sessions that wait to join see each other's leases, so they can take turns. They go first, because
//!   `connect` has a timeout.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::time::Duration;

use super::state::State;
use crate::defects::{Bug, planted};
use crate::runtime::Instant;
use crate::spi::SessionId;

/// A session counts as a contender for so long after its last write.
const ACTIVE: Duration = Duration::from_secs(10);

/// So many sessions that wait to join are a crowd. Pauses then start without a lost race.
const CROWD: usize = 4;

/// The limits of a slot. A longer round trip comes from the crowd itself, or from a slow webhook, and
/// a longer pause would leave the store idle.
const SLOT_MIN: Duration = Duration::from_millis(1);
const SLOT_MAX: Duration = Duration::from_millis(50);

const WINDOW_MAX: Duration = Duration::from_secs(5);

/// The pauses end once a session has lost no race for this time and one window.
const CALM: Duration = Duration::from_secs(1);

/// Who waits for a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Urgency {
    /// A failover, or the beginning or end of a session.
    Urgent,
    Ordinary,
}

#[derive(Debug, Default)]
pub(super) struct Contention {
    /// When each session was last seen to join or to write.
    writers: BTreeMap<SessionId, Instant>,
    /// The sessions that have a lease, and are not in the state yet.
    joining: Vec<SessionId>,
    /// The latest revision, and when it was seen.
    latest: Option<(u64, Instant)>,
    /// How many races this session has lost in a row.
    losses: u32,
    contended_until: Option<Instant>,
    /// When the last swap was answered, if the next one has to wait.
    paused_at: Option<Instant>,
    round_trip: Option<Duration>,
    /// The part of the window that this session waits, in thousandths.
    share: u32,
}

impl Contention {
    /// Notes who has written between two states.
    pub(super) fn saw(&mut self, before: &State, after: &State, now: Instant) {
        self.writers.retain(|id, at| now < *at + ACTIVE && after.sessions.contains_key(id));
        let changed = after.sessions.iter().filter(|(id, row)| before.sessions.get(*id) != Some(row));
        self.writers.extend(changed.map(|(id, _)| (id.clone(), now)));
        self.joining.retain(|id| !after.sessions.contains_key(id));
        self.latest = Some((after.revision, now));
    }

    pub(super) fn set_joining(&mut self, sessions: Vec<SessionId>) {
        self.joining = sessions;
    }

    /// Notes the answer to a swap that was `sent` then.
    pub(super) fn raced(&mut self, has_won: bool, sent: Instant, now: Instant, random: u64) {
        self.losses = if has_won { 0 } else { self.losses + 1 };
        (self.round_trip, self.share) = (Some(now.saturating_since(sent)), (random % 1_000) as u32);
        let was_contended = self.contended_until.is_some_and(|until| sent < until) || self.is_crowded();
        // A single loss is common, and is best followed by another try at once.
        let is_contended = !has_won && (was_contended || self.losses > 1);
        if is_contended {
            self.contended_until = Some(now + CALM + self.window(Urgency::Ordinary));
        }
        self.paused_at = (is_contended || was_contended).then_some(now);
    }

    /// How long a write of `session` has to wait from `now` on.
    pub(super) fn wait(&self, session: &SessionId, urgency: Urgency, now: Instant) -> Duration {
        let turn =
            if self.joining.contains(session) { self.turn_to_join(session) } else { self.turn(urgency) };
        turn.filter(|_| !planted(Bug::LosersHurry)).map_or(Duration::ZERO, |turn| turn.saturating_since(now))
    }

    /// Each revision shuffles the order, so a dead process in it delays few others.
    fn turn_to_join(&self, session: &SessionId) -> Option<Instant> {
        let (revision, seen_at) = self.latest?;
        let lot = |id: &SessionId| BuildHasherDefault::<DefaultHasher>::default().hash_one((id, revision));
        let ahead = self.joining.iter().filter(|other| lot(other) < lot(session)).count();
        Some(seen_at + self.slots(ahead))
    }

    fn turn(&self, urgency: Urgency) -> Option<Instant> {
        // The winner knows the new version first. Without a pause it would win every later race too.
        let has_to_wait = self.losses > 0 || urgency == Urgency::Ordinary || self.is_crowded();
        self.paused_at.filter(|_| has_to_wait).map(|at| at + self.window(urgency) * self.share / 1_000)
    }

    fn is_crowded(&self) -> bool {
        self.joining.len() >= CROWD
    }

    fn window(&self, urgency: Urgency) -> Duration {
        let contenders = self.writers.len().max(4) + 3 * self.joining.len();
        self.slots(if urgency == Urgency::Urgent { contenders } else { 2 * contenders })
    }

    fn slots(&self, count: usize) -> Duration {
        let slot = self.round_trip.unwrap_or(SLOT_MAX).clamp(SLOT_MIN, SLOT_MAX);
        slot.saturating_mul(u32::try_from(count).unwrap_or(u32::MAX)).min(WINDOW_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ROUND_TRIP: Duration = Duration::from_millis(10);

    fn id(number: usize) -> SessionId {
        SessionId::parse(&number.to_string()).unwrap()
    }

    /// The longest wait of `session` after `losses` lost races, while sessions from 1 on wait to join.
    fn wait_after(losses: u32, joining: usize, session: usize) -> Duration {
        let (mut contention, now) = (Contention::default(), Instant::from_start(ROUND_TRIP));
        contention.saw(&State::default(), &State::default(), now);
        contention.set_joining((1..=joining).map(id).collect());
        (0..losses).for_each(|_| contention.raced(false, Instant::from_start(Duration::ZERO), now, 999));
        contention.wait(&id(session), Urgency::Ordinary, now)
    }

    #[test]
    fn the_wait_grows_with_the_contenders_and_never_shrinks_with_the_losses() {
        assert_eq!(wait_after(1, 0, 0), Duration::ZERO);
        assert_eq!(wait_after(2, 0, 0), wait_after(20, 0, 0));
        assert!(wait_after(2, 0, 0) > ROUND_TRIP && wait_after(1, 50, 0) > ROUND_TRIP * 50);
    }

    #[test]
    fn sessions_that_join_take_one_slot_each() {
        let mut waits: Vec<Duration> = (1..=50).map(|session| wait_after(1, 50, session)).collect();
        waits.sort();
        assert_eq!(waits, Vec::from_iter((0..50).map(|slots| ROUND_TRIP * slots)));
    }
}
