//! The members of the cluster: which one to ask, and how long to avoid one that failed.
//!
//! The client stays with one member as long as that answers. The balancer of `tonic` does not fit:
//! it picks any member that accepts connections, and keeps sending to a silent one.

use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_core::backend::lock;
use ha_core::runtime::Instant;

use super::connection::{Connection, Endpoint};
use crate::error::Failure;

/// How long a member is avoided after its first failure. Each further failure doubles it.
const AVOIDED_FIRST: Duration = Duration::from_millis(200);
const AVOIDED_MOST: Duration = Duration::from_secs(5);
/// The longest latency that is remembered, so that one freeze is soon forgotten.
const LATENCY_MOST: Duration = Duration::from_millis(1_500);

/// What a connection is for. Renewals have their own, so they never wait behind other requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lane {
    Requests,
    Renewals,
}

/// One member.
#[derive(Debug)]
pub(crate) struct Member {
    endpoint: Endpoint,
    requests: Mutex<LaneState>,
    renewals: Mutex<LaneState>,
    health: Mutex<Health>,
    pace: Mutex<Pace>,
}

#[derive(Debug)]
struct LaneState {
    /// The number of the latest connection. It starts at random, so that processes spread over the
    /// addresses of a name.
    number: u64,
    connection: Option<Arc<Connection>>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Health {
    failures: u32,
    avoided_until: Option<Instant>,
}

/// How slow a member has been. Fixed timeouts would keep an overloaded member overloaded: each
/// request that is given up comes again, on a new connection.
#[derive(Clone, Copy, Debug, Default)]
struct Pace {
    /// How long its answers take. It rises at once, and falls by a quarter with each quick answer.
    latency: Duration,
    /// The longest timeout that has run out since its last answer.
    timed_out: Duration,
}

impl Member {
    fn new(endpoint: Endpoint, turn: u64) -> Self {
        let state = || Mutex::new(LaneState { number: turn, connection: None });
        Self {
            endpoint,
            requests: state(),
            renewals: state(),
            health: Mutex::default(),
            pace: Mutex::default(),
        }
    }

    pub(crate) fn endpoint(&self) -> &Endpoint {
        &self.endpoint
    }

    /// Its address, for people.
    pub(crate) fn address(&self) -> &str {
        &self.endpoint.address
    }

    /// Whether the member uses TLS. A failed connection is then replaced, because the client's
    /// certificate may have been renewed.
    pub(crate) fn has_tls(&self) -> bool {
        self.endpoint.tls.is_some()
    }

    /// Returns the connection for `lane`, with its number. Making one sends nothing.
    pub(crate) fn connection(&self, lane: Lane) -> Result<(u64, Arc<Connection>), Failure> {
        let mut state = lock(self.lane(lane));
        if let Some(connection) = &state.connection {
            return Ok((state.number, Arc::clone(connection)));
        }
        state.number = state.number.wrapping_add(1);
        let connection = Arc::new(Connection::open(&self.endpoint, state.number)?);
        state.connection = Some(Arc::clone(&connection));
        Ok((state.number, connection))
    }

    /// Stops using the connection with this number. Requests in flight continue.
    pub(crate) fn leave(&self, lane: Lane, number: u64) {
        let mut state = lock(self.lane(lane));
        if state.number == number {
            state.connection = None;
        }
    }

    /// Stops using all connections, because another server answers on them than before.
    pub(crate) fn leave_all(&self) {
        for lane in [Lane::Requests, Lane::Renewals] {
            lock(self.lane(lane)).connection = None;
        }
    }

    pub(crate) fn answered_after(&self, latency: Duration) {
        let mut pace = lock(&self.pace);
        let latency = latency.min(LATENCY_MOST).max(pace.latency * 3 / 4);
        *pace = Pace { latency, timed_out: Duration::ZERO };
    }

    /// The member turns connections away. All its clients return at once, so it will be slow then.
    pub(crate) fn note_down(&self) {
        lock(&self.pace).latency = LATENCY_MOST;
    }

    pub(crate) fn timed_out_after(&self, limit: Duration) {
        let mut pace = lock(&self.pace);
        pace.timed_out = pace.timed_out.max(limit);
    }

    /// The time within which its next answer is expected.
    pub(crate) fn usual_wait(&self) -> Duration {
        lock(&self.pace).latency * 3
    }

    /// The usual wait, or twice the last timeout if that is longer.
    pub(crate) fn patience(&self) -> Duration {
        let timed_out = lock(&self.pace).timed_out;
        self.usual_wait().max(timed_out * 2)
    }

    fn lane(&self, lane: Lane) -> &Mutex<LaneState> {
        match lane {
            Lane::Requests => &self.requests,
            Lane::Renewals => &self.renewals,
        }
    }
}

/// All members.
#[derive(Debug)]
pub(crate) struct Endpoints {
    members: Vec<Arc<Member>>,
    current: AtomicUsize,
}

impl Endpoints {
    /// Starts with the member whose `turn` it is. A random turn spreads the processes of a site.
    /// `endpoints` is not empty.
    pub(crate) fn new(endpoints: Vec<Endpoint>, turn: u64) -> Self {
        let count = u64::try_from(endpoints.len().max(1)).unwrap_or(1);
        Self {
            current: AtomicUsize::new(usize::try_from(turn % count).unwrap_or(0)),
            members: endpoints.into_iter().map(|endpoint| Arc::new(Member::new(endpoint, turn))).collect(),
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.members.len()
    }

    pub(crate) fn members(&self) -> &[Arc<Member>] {
        &self.members
    }

    /// Returns the member to ask: the same as before, unless it failed lately and another one did
    /// not.
    pub(crate) fn pick(&self, now: Instant) -> Arc<Member> {
        let current = self.current.load(Ordering::Relaxed) % self.members.len();
        let best = (0..self.members.len())
            .map(|step| (current + step) % self.members.len())
            .min_by_key(|at| self.avoided_until(*at).filter(|until| *until > now))
            .unwrap_or(current);
        self.current.store(best, Ordering::Relaxed);
        Arc::clone(&self.members[best])
    }

    /// Returns the member to ask beside `busy`, or instead of it.
    pub(crate) fn pick_beside(&self, busy: &Member, now: Instant) -> Arc<Member> {
        let others = self.members.iter().enumerate().filter(|(_, member)| !std::ptr::eq(&***member, busy));
        others
            .min_by_key(|(at, _)| self.avoided_until(*at).filter(|until| *until > now))
            .map_or_else(|| self.pick(now), |(_, member)| Arc::clone(member))
    }

    /// Avoids `member` for a while.
    pub(crate) fn failed(&self, member: &Member, now: Instant) {
        let mut health = lock(&member.health);
        let avoided = AVOIDED_FIRST.saturating_mul(1 << health.failures.min(10)).min(AVOIDED_MOST);
        health.failures = health.failures.saturating_add(1);
        health.avoided_until = Some(now + avoided);
    }

    /// Forgets the failures of `member`.
    pub(crate) fn answered(&self, member: &Member) {
        let mut health = lock(&member.health);
        if health.failures > 0 {
            *health = Health::default();
        }
    }

    fn avoided_until(&self, at: usize) -> Option<Instant> {
        lock(&self.members[at].health).avoided_until
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use ha_core::runtime::Instant;

    use super::{AVOIDED_MOST, Endpoints};
    use crate::client::connection::Endpoint;
    use crate::config::EtcdTransport;

    fn endpoints(random: u64) -> Endpoints {
        let endpoint = |name: &str| Endpoint {
            address: name.into(),
            resolver: ha_core::backend::Resolver::default(),
            tls: None,
            login: None,
            transport: EtcdTransport::Own,
        };
        Endpoints::new(["a", "b", "c"].map(endpoint).into(), random)
    }

    fn at(millis: u64) -> Instant {
        Instant::from_start(Duration::from_millis(millis))
    }

    #[test]
    fn the_same_member_is_asked_as_long_as_it_answers() {
        for (random, name) in [(0, "a"), (1, "b"), (5, "c")] {
            let endpoints = endpoints(random);
            for now in 0..5 {
                assert_eq!(endpoints.pick(at(now)).address(), name);
            }
        }
    }

    #[test]
    fn a_member_that_was_down_gets_more_time_until_it_answers_quickly() {
        let (member, usual) = (endpoints(0).pick(at(0)), Duration::from_secs(1));
        assert!(member.patience() < usual);
        member.note_down();
        member.answered_after(Duration::from_millis(1));
        assert!(member.patience() > usual * 3, "one quick answer does not end the rush of its clients");
        (0..10).for_each(|_| member.answered_after(Duration::from_millis(1)));
        assert!(member.patience() < usual);
    }

    #[test]
    fn after_a_failure_another_one_is_asked_and_stays() {
        let endpoints = endpoints(0);
        endpoints.failed(&endpoints.pick(at(0)), at(0));
        assert_eq!(endpoints.pick(at(1)).address(), "b");
        assert_eq!(endpoints.pick(at(60_000)).address(), "b", "it answers, so there is no reason to go back");
    }

    #[test]
    fn when_all_failed_the_one_is_asked_whose_time_is_over_first() {
        let endpoints = endpoints(0);
        for now in [0, 10, 20] {
            endpoints.failed(&endpoints.pick(at(now)), at(now));
        }
        assert_eq!(endpoints.pick(at(30)).address(), "a");
    }

    #[test]
    fn a_member_that_goes_on_failing_is_avoided_longer_and_an_answer_forgives() {
        let endpoints = endpoints(0);
        let member = endpoints.pick(at(0));
        for _ in 0..20 {
            endpoints.failed(&member, at(0));
        }
        let until = endpoints.avoided_until(0).unwrap();
        assert_eq!(until, at(0) + AVOIDED_MOST);
        endpoints.answered(&member);
        assert_eq!(endpoints.avoided_until(0), None);
    }

    #[test]
    fn the_member_beside_a_busy_one_is_another_one() {
        let endpoints = endpoints(0);
        let busy = endpoints.pick(at(0));
        assert_ne!(endpoints.pick_beside(&busy, at(0)).address(), busy.address());
    }
}
