//! Decides when a session may next try to swap the state.
//!
//! Of all swaps on one version, one wins. The others only load the store, which makes the next race
//! longer and more crowded. So contenders space their swaps out in slots of one round trip:
//!
//! * A session that keeps losing waits for a random part of a window with a slot for each contender.
//!   All sessions count the same contenders, so a long-time loser is at no disadvantage.
//! * Sessions that wait to join see each other's leases, so they can take turns. They go first, because
//!   `connect` has a timeout.
//! * A new session that finds the store overloaded by such a crowd waits before it joins them.

use std::collections::{BTreeMap, VecDeque};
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

/// The limits of a slot. In a window, a longer round trip counts if reads are as slow, which shows an
/// overloaded store. Otherwise it comes from a webhook, and a longer pause would leave the store idle.
const SLOT_MIN: Duration = Duration::from_millis(1);
const SLOT_MAX: Duration = Duration::from_millis(50);

const WINDOW_MAX: Duration = Duration::from_secs(15);

/// The pauses end once a session has lost no race for this time and one window.
const CALM: Duration = Duration::from_secs(1);

/// Short programs run in a loop, if so many sessions have begun and ended within [`TURNOVER_TIME`].
const TURNOVER: usize = 3;
const TURNOVER_TIME: Duration = Duration::from_secs(60);

/// A read that takes longer has probably waited behind those of dozens of others.
pub(super) const SLOW_READ: Duration = Duration::from_millis(500);

/// The least time for which a new session stands back, if so many are `joining` already and a read
/// has taken `latency`. Each of those that were ahead of that read needs about ten requests.
pub(super) fn time_to_stand_back(joining: usize, latency: Duration) -> Option<Duration> {
    (joining >= CROWD && latency > SLOW_READ).then(|| (latency * 10).min(WINDOW_MAX))
}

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
    /// When each young session was seen to begin.
    arrivals: BTreeMap<SessionId, Instant>,
    /// The same for the latest of them that have ended.
    short_lives: VecDeque<Instant>,
    /// The latest revision, and when it was seen.
    latest: Option<(u64, Instant)>,
    /// How many races this session has lost in a row.
    losses: u32,
    contended_until: Option<Instant>,
    /// When the last swap was answered, if the next one has to wait.
    paused_at: Option<Instant>,
    round_trip: Option<Duration>,
    /// How long a read takes at present.
    latency: Duration,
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
        self.note_turnover(before, after, now);
        self.latest = Some((after.revision, now));
    }

    fn note_turnover(&mut self, before: &State, after: &State, now: Instant) {
        let new = after.sessions.keys().filter(|id| !before.sessions.contains_key(*id));
        self.arrivals.extend(new.map(|id| (id.clone(), now)));
        for (_, began) in self.arrivals.iter().filter(|(id, _)| !after.sessions.contains_key(*id)) {
            self.short_lives.push_front(*began);
        }
        self.short_lives.truncate(TURNOVER);
        self.arrivals.retain(|id, began| after.sessions.contains_key(id) && now < *began + TURNOVER_TIME);
    }

    /// Whether sessions keep coming and going.
    pub(super) fn has_turnover(&self, now: Instant) -> bool {
        self.short_lives.iter().filter(|began| now < **began + TURNOVER_TIME).count() == TURNOVER
    }

    pub(super) fn set_joining(&mut self, sessions: Vec<SessionId>) {
        self.joining = sessions;
    }

    /// Counts the turns from `now`. This session's first read may be long ago.
    pub(super) fn line_up(&mut self, joining: Vec<SessionId>, now: Instant) {
        self.joining = joining;
        self.latest = self.latest.map(|(revision, _)| (revision, now));
    }

    pub(super) fn set_latency(&mut self, latency: Duration) {
        self.latency = latency;
    }

    /// Notes the answer to a swap that was `sent` then.
    pub(super) fn raced(&mut self, has_won: bool, sent: Instant, now: Instant, random: u64) {
        self.losses = if has_won { 0 } else { self.losses + 1 };
        self.round_trip = Some(now.saturating_since(sent));
        self.share = (random % 1_000) as u32;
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
        if planted(Bug::LosersHurry) {
            return Duration::ZERO;
        }
        turn.map_or(Duration::ZERO, |turn| turn.saturating_since(now))
    }

    /// Each revision shuffles the order, so a dead process in it delays few others. The first turns are
    /// short for the same reason. Later ones are ever further apart, which suits a store of any speed.
    fn turn_to_join(&self, session: &SessionId) -> Option<Instant> {
        let (revision, seen_at) = self.latest?;
        let lot = |id: &SessionId| BuildHasherDefault::<DefaultHasher>::default().hash_one((id, revision));
        let ahead = self.joining.iter().filter(|other| lot(other) < lot(session)).count();
        Some(seen_at + self.slots(ahead + ahead * ahead / 8, SLOT_MAX))
    }

    fn turn(&self, urgency: Urgency) -> Option<Instant> {
        // The winner knows the new version first. Without a pause it would win every later race too.
        let has_to_wait = self.losses > 0 || urgency == Urgency::Ordinary || self.is_crowded();
        if !has_to_wait {
            return None;
        }
        Some(self.paused_at? + self.window(urgency) * self.share / 1_000)
    }

    pub(super) fn is_crowded(&self) -> bool {
        self.joining.len() >= CROWD
    }

    pub(super) fn window(&self, urgency: Urgency) -> Duration {
        let contenders = self.writers.len().max(4) + 6 * self.joining.len();
        let count = if urgency == Urgency::Urgent { contenders } else { 2 * contenders };
        self.slots(count, SLOT_MAX.max(self.latency))
    }

    fn slots(&self, count: usize, longest: Duration) -> Duration {
        let slot = self.round_trip.unwrap_or(longest).clamp(SLOT_MIN, longest);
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
    fn a_new_session_stands_back_only_from_a_crowd_on_a_slow_store() {
        let slow = SLOW_READ * 2;
        assert_eq!(time_to_stand_back(CROWD, slow), Some(slow * 10));
        assert_eq!(time_to_stand_back(CROWD - 1, slow), None);
        assert_eq!(time_to_stand_back(100, SLOW_READ), None);
    }

    #[test]
    fn the_wait_grows_with_the_contenders_and_never_shrinks_with_the_losses() {
        assert_eq!(wait_after(1, 0, 0), Duration::ZERO);
        assert_eq!(wait_after(2, 0, 0), wait_after(20, 0, 0));
        assert!(wait_after(2, 0, 0) > ROUND_TRIP && wait_after(1, 50, 0) > ROUND_TRIP * 50);
    }

    #[test]
    fn sessions_that_join_take_turns_that_are_ever_further_apart() {
        let mut waits: Vec<Duration> = (1..=50).map(|session| wait_after(1, 50, session)).collect();
        waits.sort();
        assert_eq!(waits[..3], [Duration::ZERO, ROUND_TRIP, ROUND_TRIP * 2]);
        assert!(waits.is_sorted_by(|a, b| a < b) && waits[49] - waits[48] > ROUND_TRIP * 10, "{waits:?}");
    }

    #[test]
    fn a_slow_swap_lengthens_the_pause_only_if_reads_are_slow_too() {
        let (mut contention, slow) = (Contention::default(), Duration::from_secs(1));
        contention.raced(false, Instant::from_start(Duration::ZERO), Instant::from_start(slow), 0);
        assert_eq!(contention.window(Urgency::Urgent), SLOT_MAX * 4);
        contention.set_latency(slow);
        assert_eq!(contention.window(Urgency::Urgent), slow * 4);
    }
}
