//! The state that all tasks of one session share, and the end of that session.

use std::fmt;
use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_core::Error;
use ha_core::backend::{EndReason, OpSlots, SessionContext, WatchSender, fence_off, lock};
use ha_core::log;
use ha_core::runtime::{Backoff, Instant, Runtime};
use ha_core::spi::{Capabilities, Lineage, SessionId, WatchTarget};
use tokio::sync::mpsc;

use crate::batch::Batcher;
use crate::client::{Client, Found, Kv, Lane, Read};
use crate::error::{Failure, FailureKind};
use crate::keys::{Keyspace, session_text};
use crate::rollback::Header;

/// The longest read-back that is cached, in entries.
const LATEST_MAX: usize = 4;

/// The state that all tasks of a session, or of an observer, share.
pub(crate) struct SessionInner {
    /// Its epoch is the revision at which the record was last modified.
    pub(crate) context: SessionContext,
    pub(crate) capabilities: &'static Capabilities,
    pub(crate) client: Client,
    pub(crate) keyspace: Keyspace,
    /// `None` for an observer.
    pub(crate) grant: Option<GrantedLease>,
    /// The key of the session's record. An observer never writes it.
    pub(crate) record: Vec<u8>,
    /// The value of the record.
    pub(crate) label: Vec<u8>,
    pub(crate) op_slots: OpSlots,
    pub(crate) batcher: Batcher,
    /// When the latest renewal began, while it is under way.
    pub(crate) renewing_since: Mutex<Option<Instant>>,
    /// The way to the watch dispatcher, from the first watch until the session is dropped.
    pub(crate) watch_commands: Mutex<Option<mpsc::UnboundedSender<WatchCommand>>>,
    pub(crate) next_watch: AtomicI64,
    pub(crate) stale_filter: StaleFilter,
    /// On a cluster that needs [witnesses](crate::witness), the revision up to which they are checked.
    pub(crate) witnessed: Option<tokio::sync::Mutex<u64>>,
    /// The history that the session belongs to. The session ends with it.
    pub(crate) generation: u64,
    /// The latest revision at which the session is known to have been alive.
    alive_at: AtomicU64,
    /// The latest revision that a watch or a serializable read has shown. Linearizable reads are
    /// never older anyway.
    latest_shown: AtomicU64,
    /// The latest short read-back of a commit, and its revision.
    latest: Mutex<(u64, Vec<Kv>)>,
}

/// The lease of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct GrantedLease {
    pub(crate) lease: i64,
    pub(crate) ttl: Duration,
    /// Whether the session has a [witness](crate::witness).
    pub(crate) has_witness: bool,
}

/// What the consumer of a watch asks of the dispatcher.
#[derive(Debug)]
pub(crate) enum WatchCommand {
    Watch { id: i64, target: WatchTarget, buffer: WatchSender },
    Refresh(i64),
    Drop(i64),
}

impl SessionInner {
    pub(crate) fn new(
        id: SessionId,
        capabilities: &'static Capabilities,
        client: Client,
        keyspace: Keyspace,
        grant: Option<GrantedLease>,
        label: Vec<u8>,
    ) -> Self {
        let record = keyspace.session(id.as_str());
        let witnessed = grant.is_some_and(|grant| grant.has_witness).then(tokio::sync::Mutex::default);
        let context = SessionContext::new(id, grant.map(|grant| grant.ttl), Arc::clone(&client.runtime));
        Self {
            context: context.with_attempt_timeout(client.timeout()),
            generation: client.rollback.generation(),
            capabilities,
            client,
            keyspace,
            grant,
            record,
            label,
            op_slots: OpSlots::new(0..=u32::MAX),
            batcher: Batcher::default(),
            renewing_since: Mutex::default(),
            watch_commands: Mutex::default(),
            next_watch: AtomicI64::new(0),
            stale_filter: StaleFilter::default(),
            witnessed,
            alive_at: AtomicU64::new(0),
            latest_shown: AtomicU64::new(0),
            latest: Mutex::default(),
        }
    }

    pub(crate) fn id(&self) -> &SessionId {
        self.context.id()
    }

    pub(crate) fn runtime(&self) -> &Arc<dyn Runtime> {
        self.context.runtime()
    }

    /// The lineage of an answer that is given now.
    pub(crate) fn lineage(&self) -> Lineage {
        self.client.rollback.lineage(self.client.now())
    }

    /// The lease, for an `operation` that an observer cannot do.
    pub(crate) fn require_lease(&self, operation: &'static str) -> Result<GrantedLease, Error> {
        let ttl = self.context.require_ttl(operation)?;
        Ok(GrantedLease {
            lease: self.grant.map_or(0, |grant| grant.lease),
            ttl,
            has_witness: self.witnessed.is_some(),
        })
    }

    pub(crate) fn is_over(&self) -> bool {
        self.context.end().reason().is_some()
    }

    /// Refuses `operation` once the session is over, or its history is.
    pub(crate) fn check_open(self: &Arc<Self>, operation: &'static str) -> Result<(), Error> {
        self.check_history();
        self.context.end().check(operation)
    }

    /// Ends the session if the store has rolled back. Another session may have found that out.
    pub(crate) fn check_history(self: &Arc<Self>) {
        if self.generation != self.client.rollback.generation() {
            self.end(EndReason::RolledBack);
        }
    }

    /// Answers do not continue the history. A session finds out by a write whether the store has
    /// rolled back. An observer has nothing to lose, and ends.
    pub(crate) async fn check_for_rollback(self: &Arc<Self>) {
        if self.grant.is_none() {
            self.end(EndReason::RolledBack);
        } else if let Ok(epoch) = Box::pin(fence_off(self, self.context.epoch())).await {
            log::debug!(session = %self.id(), epoch, "the history continues");
        }
    }

    /// Ends the session, and revokes its lease in the background. Returns the first reason given.
    pub(crate) fn end(self: &Arc<Self>, reason: EndReason) -> EndReason {
        if self.context.end().set(reason) && reason != EndReason::Closed && self.grant.is_some() {
            let session = Arc::clone(self);
            self.context.spawn("etcd-revoke", async move { session.revoke_own_lease().await });
        }
        self.context.end().reason().unwrap_or(reason)
    }

    /// Revokes the session's lease, however long that takes. Without renewals the lease runs out,
    /// which ends the loop too.
    pub(crate) async fn revoke_own_lease(self: &Arc<Self>) {
        let Some(grant) = self.grant else { return };
        let mut backoff = Backoff::patient();
        while let Err(failure) = self.revoke(grant.lease).await {
            log::debug!(session = %self.id(), %failure, "cannot end the session yet");
            backoff.wait(&**self.runtime()).await;
        }
    }

    /// Tries once to revoke `lease`. A missing lease counts as revoked, because its id is never
    /// used again.
    pub(crate) async fn revoke(&self, lease: i64) -> Result<(), Failure> {
        let member = self.client.endpoints.pick(self.client.now());
        let revoked =
            self.client.attempt(&member, Lane::Requests, self.client.timeout(), |connection| async move {
                connection.revoke(lease).await
            });
        match revoked.await {
            Err(failure) if failure.kind == FailureKind::LeaseNotFound => self.expect_gone(lease).await,
            result => result,
        }
    }

    /// Checks that the record of `lease` is gone. A member of another cluster does not know the
    /// lease either, but a read is verified to come from ours.
    async fn expect_gone(&self, lease: i64) -> Result<(), Failure> {
        let record = self.keyspace.session(&session_text(lease));
        match self.client.read_once(&Read::revisions(record)).await {
            Ok((_, found)) if found.kvs.is_empty() => Ok(()),
            Ok(_) => Err(Failure::new(
                FailureKind::Unknown,
                "a member does not know the lease, but its record exists",
            )),
            Err(failure) if failure.is_transient() => Err(failure),
            // A user that may not read the record cannot find out more.
            Err(_) => Ok(()),
        }
    }

    /// Notes that the session's record existed at `revision`.
    pub(crate) fn note_alive(&self, revision: u64) {
        self.alive_at.fetch_max(revision, Ordering::AcqRel);
        self.stale_filter.note(revision, self.client.now());
    }

    /// Whether the session is known to have been alive at `revision`.
    pub(crate) fn was_alive(&self, revision: u64) -> bool {
        self.alive_at.load(Ordering::Acquire) >= revision
    }

    /// Caches what a commit at `revision` has read back.
    pub(crate) fn cache_read_back(&self, revision: u64, found: &[Found]) {
        if let [Found { kvs, .. }] = found
            && kvs.len() <= LATEST_MAX
        {
            *lock(&self.latest) = (revision, kvs.clone());
        }
    }

    /// The cached entry at `key`, unless the session has seen a later revision. A waiter's commit
    /// has just read back the queue entry that it watches next.
    ///
    /// Gain: 1.1 to 1.2 times the hand-overs of a mutex among six nodes (test profile).
    pub(crate) fn latest_of(&self, key: &[u8]) -> Option<(u64, Kv)> {
        let seen = self.seen().revision;
        let latest = lock(&self.latest);
        if latest.0 < seen {
            return None;
        }
        let kv = latest.1.iter().find(|kv| kv.key == key)?;
        Some((latest.0, kv.clone()))
    }

    /// The known state of the store, raised to the latest revision that the session has shown.
    pub(crate) fn seen(&self) -> Header {
        let mut seen = self.client.rollback.known();
        seen.revision = seen.revision.max(self.latest_shown.load(Ordering::Acquire));
        seen
    }

    /// Notes that a caller is about to see the state at `revision`.
    pub(crate) fn show(&self, revision: u64) {
        self.latest_shown.fetch_max(revision, Ordering::AcqRel);
    }
}

impl fmt::Debug for SessionInner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EtcdSession")
            .field("id", self.id())
            .field("grant", &self.grant)
            .finish_non_exhaustive()
    }
}

// The filter for stale events.
//
// A frozen member resumes where it was, and sends its watches one old event after the other. The
// release of a lock may then be seconds old, and the waiter's session may have ended since. So each
// event is compared with what the session knew a while ago from other requests.

/// How far a member may be behind.
const LATE: Duration = Duration::from_millis(500);

/// Revisions that the store had reached, and when that was known.
#[derive(Debug, Default)]
pub(crate) struct StaleFilter(Mutex<Seen>);

#[derive(Debug, Default)]
struct Seen {
    /// The latest revision that has been known for at least `LATE`.
    settled: u64,
    /// The first revision that was noted after `settled`, and the latest one.
    next: Option<(u64, Instant)>,
    latest: Option<(u64, Instant)>,
}

impl StaleFilter {
    /// Notes that the store has reached `revision` by now.
    pub(crate) fn note(&self, revision: u64, now: Instant) {
        let mut seen = lock(&self.0);
        seen.settle(now);
        if seen.next.is_none() {
            seen.next = Some((revision, now));
        } else {
            let latest = seen.latest.map_or(0, |(latest, _)| latest);
            seen.latest = Some((latest.max(revision), now));
        }
    }

    /// Whether the store had left this revision behind a while ago.
    pub(crate) fn is_stale(&self, revision: u64, now: Instant) -> bool {
        let mut seen = lock(&self.0);
        seen.settle(now);
        revision < seen.settled
    }
}

impl Seen {
    fn settle(&mut self, now: Instant) {
        while let Some((revision, _)) = self.next.take_if(|(_, since)| *since + LATE <= now) {
            self.settled = self.settled.max(revision);
            self.next = self.latest.take();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use ha_core::runtime::Instant;

    use super::StaleFilter;

    #[test]
    fn what_was_known_a_while_ago_makes_older_news_the_past() {
        let filter = StaleFilter::default();
        let at = |millis| Instant::from_start(Duration::from_millis(millis));
        assert!(!filter.is_stale(1, at(0)), "nothing is known");
        filter.note(10, at(0));
        filter.note(20, at(400));
        assert!(!filter.is_stale(9, at(499)), "it may just have been on its way");
        assert!(filter.is_stale(9, at(500)) && !filter.is_stale(10, at(500)));
        assert!(filter.is_stale(19, at(900)) && !filter.is_stale(20, at(5_000)));
        filter.note(30, at(5_000));
        assert!(filter.is_stale(29, at(5_500)) && !filter.is_stale(30, at(9_000)));
    }
}
