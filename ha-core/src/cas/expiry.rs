//! Ends the sessions whose leases are no longer renewed. Every session does this for all others.
//!
//! A renewal is sent, then stored, then seen here. Once a version has been seen for a ttl, this task
//! swaps *that version* for one that says "expired". The swap succeeds only if no renewal followed, so
//! the holder's deadline has passed. A stale watch can delay an expiry, but never cause one.
//!
//! If every node acted on every lease, a hundred nodes would overload the store, and lose their own
//! sessions. So each node waits for its turn, and skips what the watch shows as done by then. The slower
//! the store answers, the further apart the turns are.

use std::collections::BTreeMap;
use std::future::{pending, ready};
use std::sync::Mutex;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use tokio::sync::Notify;

use super::budget::Purpose;
use super::format::{LeaseRecord, wall_ms};
use super::replica::Replica;
use super::state::State;
use super::{Object, ObjectId, Update, Version, Watched};
use crate::defects::{Bug, planted};
use crate::error::Error;
use crate::log;
use crate::runtime::{Backoff, Instant, within};
use crate::spi::SessionId;
use crate::sync::lock;

const EXPIRE: &str = "end an expired session";

/// How long to wait for a watch, or for another node, before sending a request that is likely needless.
const GRACE: Duration = Duration::from_millis(250);

/// Spreads the nodes over this time for each session, so that few of them act on the same lease.
const SPREAD: Duration = Duration::from_millis(4);

/// About so many nodes have their turn within one round trip of a slow store.
const NODES_PER_ROUND_TRIP: u32 = 4;

/// The most leases that a node checks at once. Each check may need a connection of its own.
const CHECKS_MAX: usize = 4;

/// What is known about the leases of the namespace.
#[derive(Debug, Default)]
pub(super) struct Expiry {
    leases: Mutex<BTreeMap<SessionId, Sighting>>,
    changed: Notify,
}

/// A session whose lease is due, and since when that lease has been unchanged.
type Due = (SessionId, Instant);

#[derive(Clone, Debug)]
struct Sighting {
    lease: Status,
    since: Instant,
    /// Whether this session has seen a renewal, and so has timed the lease ever since its last one.
    was_renewed: bool,
}

impl Sighting {
    /// Whether the process was alive within its ttl, as far as this session can tell.
    fn seems_alive(&self, wall_ms: u64) -> bool {
        let Status::Live(_, record) = &self.lease else { return false };
        self.was_renewed || record.age(wall_ms).is_some_and(|age| age < record.ttl())
    }
}

#[derive(Clone, Debug)]
enum Status {
    /// The watch has not shown the lease, or has reported its deletion.
    Unread,
    Live(Version, LeaseRecord),
    /// A read found no lease. No renewal can succeed any more, but the last one may just have.
    Missing,
    Expired,
    /// It has expired, and was then deleted.
    Deleted,
}

impl Expiry {
    /// The sessions that any writer may remove.
    pub(super) fn expired(&self) -> Vec<SessionId> {
        let leases = lock(&self.leases);
        leases
            .iter()
            .filter(|(_, it)| matches!(it.lease, Status::Expired | Status::Deleted))
            .map(|(id, _)| id.clone())
            .collect()
    }

    /// Waits until the hold is over, and each session that seems dead has ended or has been renewed.
    pub(super) async fn catch_up(&self, replica: &Replica) -> Result<(), Error> {
        let mut suspects: Vec<SessionId> = replica.latest().state.sessions.keys().cloned().collect();
        suspects.retain(|id| id != replica.context.id() && !planted(Bug::DeadSessionsNotAwaited));
        loop {
            let state_changed = replica.changed();
            let lease_changed = self.changed.notified();
            replica.context.end().check("wait for dead sessions to expire")?;
            let latest = replica.latest();
            let wall_ms = wall_ms(&*replica.client.runtime);
            let seems_alive = |id: &_| lock(&self.leases).get(id).is_some_and(|it| it.seems_alive(wall_ms));
            suspects.retain(|id| latest.state.sessions.contains_key(id) && !seems_alive(id));
            if suspects.is_empty() && latest.state.hold.is_zero() {
                return Ok(());
            }
            tokio::select! {
                biased;
                () = replica.context.end().begun() => {}
                () = state_changed => {}
                () = lease_changed => {}
            }
        }
    }

    /// Learns who else waits to join. Once the watch shows the new lease of this session, it has shown
    /// all earlier ones. This waits for that for at most `limit`.
    pub(super) async fn line_up(&self, replica: &Replica, limit: Duration) {
        let shown = async {
            loop {
                let changed = self.changed.notified();
                if lock(&self.leases).contains_key(replica.context.id()) {
                    return;
                }
                changed.await;
            }
        };
        within(&*replica.client.runtime, limit, shown).await;
        let joining = self.joining(&replica.latest().state);
        replica.contention().line_up(joining, replica.context.now());
    }

    /// Follows the leases, for as long as it is polled.
    pub(super) async fn follow(&self, replica: &Replica) {
        let handle = |update| {
            match update {
                Update::Written(lease) => self.saw(lease, replica.context.now()),
                Update::Deleted(id) => self.note(id, Status::Unread, replica.context.now()),
            }
            true
        };
        // This session renews its own lease more often.
        let silence = replica.context.ttl().unwrap_or(Duration::MAX);
        replica.watch(Watched::Leases, silence, || ready(true), handle).await;
    }

    /// Acts on each lease when it is due, for as long as it is polled.
    pub(super) async fn run(&self, replica: &Replica) {
        let runtime = &**replica.context.runtime();
        let mut backoff = Backoff::urgent();
        let share = (runtime.random() % 1_000) as u32;
        loop {
            let state_changed = replica.changed();
            let lease_changed = self.changed.notified();
            let latest = replica.latest();
            let hold = replica.lineage().hold_until();
            let state = &latest.state;
            // A session that waits to join saves its requests for that, unless it has to make room.
            let is_in_charge = state.writes_of(replica.context.id()).is_some()
                || latest.bytes > replica.settings.limit(Purpose::Session);
            let delay = self.window(replica) * share / 1_000;
            let (due, next) = self.due(state, runtime.now(), delay);
            let joining = self.joining(state);
            replica.contention().set_joining(joining);
            let has_work = !(due.is_empty() && state.hold.is_zero());
            if hold.is_none() && has_work && is_in_charge {
                match self.act(replica, due).await {
                    Ok(()) => backoff = Backoff::urgent(),
                    Err(error) => {
                        log::debug!(%error, "cannot {EXPIRE} yet");
                        backoff.wait(runtime).await;
                    }
                }
                continue;
            }
            // No session expires during the hold.
            let next = if is_in_charge { hold.or(next) } else { None };
            let timer = next.map_or_else(|| Box::pin(pending()) as _, |next| runtime.sleep_until(next));
            tokio::select! {
                biased;
                () = state_changed => {}
                () = lease_changed => {}
                () = timer => {}
            }
        }
    }

    /// The time over which the turns of all nodes are spread.
    fn window(&self, replica: &Replica) -> Duration {
        let nodes = u32::try_from(lock(&self.leases).len()).unwrap_or(u32::MAX);
        let for_load = replica.client.latency().saturating_mul(nodes / NODES_PER_ROUND_TRIP);
        (SPREAD * nodes.min(100)).max(for_load.min(replica.context.ttl().unwrap_or_default()))
    }

    /// The sessions that have a lease, and have yet to join `state`.
    fn joining(&self, state: &State) -> Vec<SessionId> {
        let is_new = |(id, it): &(&SessionId, &Sighting)| {
            matches!(it.lease, Status::Live(..)) && state.writes_of(id).is_none()
        };
        lock(&self.leases).iter().filter(is_new).map(|(id, _)| id.clone()).collect()
    }

    /// The leases to act on `now`, and when the next one is due. This node's turn comes after `delay`.
    fn due(&self, state: &State, now: Instant, delay: Duration) -> (Vec<Due>, Option<Instant>) {
        let mut leases = lock(&self.leases);
        for id in state.sessions.keys() {
            leases.entry(id.clone()).or_insert(Sighting {
                lease: Status::Unread,
                since: now,
                was_renewed: false,
            });
        }
        // A lease without a session is left from an opening or a closing that was interrupted.
        leases.retain(|id, it| {
            state.sessions.contains_key(id) || matches!(it.lease, Status::Live(..) | Status::Expired)
        });
        let due_at = |id, sighting: &Sighting| {
            let ttl = state.sessions.get(id).map(|row| row.ttl).unwrap_or_default();
            sighting.since
                + delay
                + match &sighting.lease {
                    Status::Missing if planted(Bug::MissingLeaseIsExpired) => Duration::ZERO,
                    Status::Unread | Status::Expired | Status::Deleted => GRACE,
                    Status::Live(_, record) => ttl.max(record.ttl()),
                    Status::Missing => ttl,
                }
        };
        let due = leases.iter().filter(|(id, it)| due_at(id, it) <= now);
        let next = leases.iter().map(|(id, it)| due_at(id, it)).min();
        (due.map(|(id, it)| (id.clone(), it.since)).collect(), next)
    }

    /// Checks the leases that are `due`. One write then removes the expired sessions, and ends the hold.
    async fn act(&self, replica: &Replica, due: Vec<Due>) -> Result<(), Error> {
        let checks = stream::iter(due).map(|due| self.check(replica, due));
        let at_once = if planted(Bug::LoadIgnored) { usize::MAX } else { CHECKS_MAX };
        let checks: Vec<_> = checks.buffer_unordered(at_once).collect().await;
        let to_remove: Vec<&SessionId> = checks.iter().flatten().flatten().collect();
        if !to_remove.is_empty() || !replica.latest().state.hold.is_zero() {
            let expired = self.expired();
            let edit = |state: &mut State| {
                let ended = expired.iter().filter(|id| state.end_session(id)).count();
                !std::mem::take(&mut state.hold).is_zero() || ended > 0
            };
            replica.edit(EXPIRE, edit).await?;
        }
        for id in to_remove {
            let sighting = lock(&self.leases).remove(id);
            if sighting.is_some_and(|it| matches!(it.lease, Status::Expired)) {
                delete_lease(replica, id.clone());
            }
        }
        checks.into_iter().try_for_each(|check| check.map(drop))
    }

    /// Returns the session if it has expired, and this node is the one to remove it.
    async fn check(&self, replica: &Replica, (session, since): Due) -> Result<Option<SessionId>, Error> {
        let sighting = lock(&self.leases).get(&session).filter(|it| it.since == since).cloned();
        let Some(sighting) = sighting else { return Ok(None) };
        let id = ObjectId::Lease(session.clone());
        let is_expired = match sighting.lease {
            Status::Unread => false,
            Status::Live(..) if planted(Bug::ExpiredWithoutMark) => true,
            Status::Live(version, record) => {
                let mark = LeaseRecord { expired: true, ..record }.encode();
                replica.client.swap(&id, Some(&version), mark).await?.is_some()
            }
            Status::Missing | Status::Expired | Status::Deleted => true,
        };
        if is_expired {
            self.note(id, Status::Expired, replica.context.now());
            return Ok(Some(session));
        }
        match replica.client.read(&id).await? {
            Some(lease) => self.saw(lease, replica.context.now()),
            None => self.note(id, Status::Missing, replica.context.now()),
        }
        Ok(None)
    }

    fn saw(&self, lease: Object, now: Instant) {
        let record = LeaseRecord::of(&lease);
        self.note(
            lease.id,
            if record.expired { Status::Expired } else { Status::Live(lease.version, record) },
            now,
        );
    }

    fn note(&self, id: ObjectId, lease: Status, now: Instant) {
        let ObjectId::Lease(session) = id else { return };
        let mut leases = lock(&self.leases);
        if matches!(lease, Status::Unread)
            && let Some(known @ Sighting { lease: Status::Expired, .. }) = leases.get_mut(&session)
        {
            known.lease = Status::Deleted;
        }
        let known = leases.get(&session);
        let was_renewed = known.is_some_and(|known| match (&known.lease, &lease) {
            (Status::Live(_, before), Status::Live(_, after)) => {
                known.was_renewed || after.renewal > before.renewal
            }
            _ => false,
        });
        let is_news = match (known.map(|known| &known.lease), &lease) {
            (Some(Status::Expired | Status::Deleted), _) => false,
            (Some(Status::Missing), lease) => matches!(lease, Status::Expired),
            (Some(Status::Live(known, _)), Status::Live(version, _)) => known != version,
            _ => true,
        };
        if is_news {
            leases.insert(session, Sighting { lease, since: now, was_renewed });
            drop(leases);
            self.changed.notify_waiters();
        }
    }
}

/// Deletes a lease in the background. After a failure another watch shows it again.
pub(super) fn delete_lease(replica: &Replica, session: SessionId) {
    let client = replica.client.clone();
    replica.context.spawn("delete-lease", async move {
        if let Err(error) = client.delete_lease(&session).await
            && !error.is_transient()
        {
            log::warn!(%error, "the lease of an ended session stays in the store");
        }
    });
}
