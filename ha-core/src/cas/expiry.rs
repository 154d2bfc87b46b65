//! Ends the sessions whose leases are no longer renewed. Every session does this for all others.
//!
//! A renewal is sent, then stored, then seen here. Once a version has been seen for a ttl, this task
//! swaps *that version* for one that says "expired". The swap succeeds only if no renewal followed, so
//! the holder's deadline has passed. A stale watch can delay an expiry, but never cause one.

use std::collections::BTreeMap;
use std::future::{pending, ready};
use std::sync::Mutex;
use std::time::Duration;

use futures_util::future::join_all;
use tokio::sync::Notify;

use super::format::{LeaseRecord, wall_ms};
use super::replica::Replica;
use super::state::State;
use super::{Object, ObjectId, Update, Version, Watched};
use crate::defects::{Bug, planted};
use crate::error::Error;
use crate::log;
use crate::runtime::{Backoff, Instant};
use crate::spi::SessionId;
use crate::sync::lock;

const EXPIRE: &str = "end an expired session";

/// How long to wait for a watch, or for another node, before sending a request that is likely needless.
const GRACE: Duration = Duration::from_millis(250);

/// Spreads the nodes over this time for each session, so that few of them act on the same lease.
const SPREAD: Duration = Duration::from_millis(4);

/// What is known about the leases of the namespace.
#[derive(Debug, Default)]
pub(super) struct Expiry {
    leases: Mutex<BTreeMap<SessionId, Sighting>>,
    changed: Notify,
}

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
}

impl Expiry {
    /// The sessions that any writer may remove.
    pub(super) fn expired(&self) -> Vec<SessionId> {
        let leases = lock(&self.leases);
        leases
            .iter()
            .filter(|(_, it)| matches!(it.lease, Status::Expired))
            .map(|(id, _)| id.clone())
            .collect()
    }

    /// Waits until the hold is over, and each session that seems dead has ended or has been renewed.
    pub(super) async fn catch_up(&self, replica: &Replica) -> Result<(), Error> {
        let mut suspects: Vec<SessionId> = replica.latest().state.sessions.keys().cloned().collect();
        suspects.retain(|id| id != replica.context.id() && !planted(Bug::DeadSessionsNotAwaited));
        loop {
            let (state_changed, lease_changed) = (replica.changed(), self.changed.notified());
            replica.context.end().check("wait for dead sessions to expire")?;
            let (latest, wall_ms) = (replica.latest(), wall_ms(&*replica.client.runtime));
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
        let (runtime, mut backoff) = (&**replica.context.runtime(), Backoff::urgent());
        let spread = replica.client.jitter(SPREAD);
        loop {
            let (state_changed, lease_changed) = (replica.changed(), self.changed.notified());
            let (state, hold) = (&replica.latest().state, replica.lineage().hold_until());
            let delay = spread * u32::try_from(state.sessions.len()).unwrap_or(0).min(100);
            let (due, next) = self.due(state, runtime.now(), delay);
            let joining = self.joining(state);
            replica.contention().set_joining(joining);
            if hold.is_none() && !(due.is_empty() && state.hold.is_zero()) {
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
            let next = hold.or(next);
            let timer = next.map_or_else(|| Box::pin(pending()) as _, |next| runtime.sleep_until(next));
            tokio::select! {
                biased;
                () = state_changed => {}
                () = lease_changed => {}
                () = timer => {}
            }
        }
    }

    /// The sessions that have a lease, and have yet to join `state`.
    fn joining(&self, state: &State) -> Vec<SessionId> {
        let is_new = |(id, it): &(&SessionId, &Sighting)| {
            matches!(it.lease, Status::Live(..)) && state.writes_of(id).is_none()
        };
        lock(&self.leases).iter().filter(is_new).map(|(id, _)| id.clone()).collect()
    }

    /// The leases to act on `now`, and when the next one is due. Expiries wait for `delay` more.
    fn due(
        &self,
        state: &State,
        now: Instant,
        delay: Duration,
    ) -> (Vec<(SessionId, Status)>, Option<Instant>) {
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
            state.sessions.contains_key(id) || !matches!(it.lease, Status::Unread | Status::Missing)
        });
        let due_at = |id, sighting: &Sighting| {
            let ttl = state.sessions.get(id).map(|row| row.ttl).unwrap_or_default();
            sighting.since
                + match &sighting.lease {
                    Status::Missing if planted(Bug::MissingLeaseIsExpired) => Duration::ZERO,
                    Status::Unread | Status::Expired => GRACE,
                    Status::Live(_, record) => ttl.max(record.ttl()) + delay,
                    Status::Missing => ttl + delay,
                }
        };
        let due = leases.iter().filter(|(id, it)| due_at(id, it) <= now);
        let next = leases.iter().map(|(id, it)| due_at(id, it)).min();
        (due.map(|(id, it)| (id.clone(), it.lease.clone())).collect(), next)
    }

    /// Checks the leases that are `due`. One write then removes the expired sessions, and ends the hold.
    async fn act(&self, replica: &Replica, due: Vec<(SessionId, Status)>) -> Result<(), Error> {
        let checks = join_all(due.into_iter().map(|(id, status)| self.check(replica, id, status))).await;
        let expired = self.expired();
        if !expired.is_empty() || !replica.latest().state.hold.is_zero() {
            let edit = |state: &mut State| {
                let ended = expired.iter().filter(|id| state.end_session(id)).count();
                !std::mem::take(&mut state.hold).is_zero() || ended > 0
            };
            replica.edit(EXPIRE, edit).await?;
        }
        expired.iter().for_each(|id| drop(lock(&self.leases).remove(id)));
        expired.into_iter().for_each(|id| delete_lease(replica, id));
        checks.into_iter().collect()
    }

    async fn check(&self, replica: &Replica, session: SessionId, status: Status) -> Result<(), Error> {
        let id = ObjectId::Lease(session);
        let is_expired = match status {
            Status::Unread => false,
            Status::Live(..) if planted(Bug::ExpiredWithoutMark) => true,
            Status::Live(version, record) => {
                let mark = LeaseRecord { expired: true, ..record }.encode();
                replica.client.swap(&id, Some(&version), mark).await?.is_some()
            }
            Status::Missing | Status::Expired => true,
        };
        if is_expired {
            self.note(id, Status::Expired, replica.context.now());
            return Ok(());
        }
        match replica.client.read(&id).await? {
            Some(lease) => self.saw(lease, replica.context.now()),
            None => self.note(id, Status::Missing, replica.context.now()),
        }
        Ok(())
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
        let known = leases.get(&session);
        let was_renewed = known.is_some_and(|known| match (&known.lease, &lease) {
            (Status::Live(_, before), Status::Live(_, after)) => {
                known.was_renewed || after.renewal > before.renewal
            }
            _ => false,
        });
        let is_news = match (known.map(|known| &known.lease), &lease) {
            (Some(Status::Expired), _) => false,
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
