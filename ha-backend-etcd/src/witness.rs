//! Makes up for the releases whose replaced leader can revoke a lease that was renewed.
//!
//! The holder of such a lease still believes in its grants. So each session also has a *witness*: a key
//! with a much longer lease, which each renewal renews too. A witness without its session shows a session
//! that was not closed, and the countdown of its lease shows the last renewal. No answer that can lead to
//! a grant is passed on until a ttl after that.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures_util::stream;
use ha_core::Error;
use ha_core::backend::EndReason;
use ha_core::log;
use ha_core::spi::{Txn, WatchEvent, WatchStream};
use tokio::sync::oneshot;

use crate::client::{Connection, Countdown, Kv, Lane, Read, Step, TxnRequest};
use crate::error::{Failure, FailureKind};
use crate::inner::SessionInner;

/// A witness outlives its session by so many seconds. A leader that freezes for longer can revoke both.
pub(crate) const OUTLIVES_BY: i64 = 3_600;
/// How often a waiting process looks whether the holder has closed its session.
const LOOK_AGAIN: Duration = Duration::from_millis(250);
const OPERATION: &str = "look for sessions that were ended early";

/// The lease of the witness of the session with `lease`, and the other way round.
pub(crate) fn partner(lease: i64) -> i64 {
    lease ^ (1 << 61)
}

impl SessionInner {
    /// Waits until no holder believes in a session whose end this one may have seen. It also returns if
    /// this session ends.
    pub(crate) async fn outlast_revoked(self: &Arc<Self>) {
        let seen = self.seen().revision;
        if self.witnessed.as_ref().is_none_or(|it| it.try_lock().is_ok_and(|checked| *checked >= seen)) {
            return;
        }
        // The checks take turns, so each runs as a task. An unread watch would keep its turn.
        let (mut done, is_done) = oneshot::channel();
        let session = Arc::clone(self);
        self.context.spawn("etcd-witnesses", async move {
            tokio::select! {
                biased;
                () = done.closed() => {}
                () = session.check_up_to(seen) => done.send(()).unwrap_or_default(),
            }
        });
        if is_done.await.is_err() {
            self.end(EndReason::Other("the runtime of the session has ended"));
        }
    }

    /// The same, if the answer to `txn` can lead to a grant.
    pub(crate) async fn outlast_before(self: &Arc<Self>, txn: &Txn) {
        if self.witnessed.is_some() && (txn.is_granting() || !txn.reads().is_empty()) {
            Box::pin(self.outlast_revoked()).await;
        }
    }

    /// Passes on each event of `events` after [`outlast_revoked`](Self::outlast_revoked).
    pub(crate) fn witnessed_watch(self: &Arc<Self>, events: WatchStream) -> WatchStream {
        if self.witnessed.is_none() {
            return events;
        }
        WatchStream::new(stream::unfold((Arc::clone(self), events), |(session, mut events)| async move {
            let event = events.next().await?;
            if event != WatchEvent::Interrupted {
                session.outlast_revoked().await;
            }
            (!session.is_over()).then_some((event, (session, events)))
        }))
    }

    /// Tries once to remove the witness of the session with `lease`, whose holder has given up.
    pub(crate) async fn dismiss_witness(&self, lease: i64) {
        if self.witnessed.is_some()
            && let Err(failure) = self.revoke(partner(lease)).await
        {
            log::debug!(session = %self.id(), %failure, "a witness is left to the other processes");
        }
    }

    async fn check_up_to(&self, seen: u64) {
        let Some(checked) = &self.witnessed else { return };
        let mut checked = checked.lock().await;
        while *checked < seen {
            match self.context.persist(OPERATION, || Box::pin(self.check_witnesses())).await {
                Ok(Some(revision)) => *checked = revision.max(seen),
                Ok(None) => self.runtime().sleep_until(self.client.now() + LOOK_AGAIN).await,
                Err(_ended) => return,
            }
        }
    }

    /// Returns the revision at which no holder believed in a session that is gone, or `None` if one may.
    async fn check_witnesses(&self) -> Result<Option<u64>, Error> {
        let failed = |failure: Failure| failure.into_error(OPERATION);
        let keys = |range| Step::Read(Read { range, keys_only: true, ..Read::default() });
        let then = vec![keys(self.keyspace.session_records()), keys(self.keyspace.witnesses())];
        let request = TxnRequest { when: Vec::new(), then, otherwise: Vec::new() };
        let answer = self.client.txn(request).await.map_err(failed)?;
        let [sessions, witnesses] = &answer.found[..] else {
            return Err(failed(Failure::new(FailureKind::Unknown, "the answer lacks a range")));
        };
        let alive = BTreeSet::from_iter(sessions.kvs.iter().map(|record| record.lease));
        // A key that was put back from a dump has no lease.
        for witness in witnesses.kvs.iter().filter(|it| it.lease != 0 && !alive.contains(&partner(it.lease)))
        {
            if self.may_be_believed(witness).await.map_err(failed)? {
                log::debug!(session = %self.id(), "waiting for the holder of a session that has ended");
                return Ok(None);
            }
            self.dismiss_witness(partner(witness.lease)).await;
        }
        Ok(Some(answer.header.revision))
    }

    async fn may_be_believed(&self, witness: &Kv) -> Result<bool, Failure> {
        let member = self.client.endpoints.pick(self.client.now());
        let ask = |connection: Arc<Connection>| async move {
            // A deposed leader would answer with the count of its own term.
            let (before, found) = connection.read(Read::revisions(witness.key.clone())).await?;
            let countdown = connection.time_to_live(witness.lease).await?;
            Ok(!found.kvs.is_empty() && (countdown.header.term != before.term || is_within_ttl(countdown)))
        };
        self.client.attempt(&member, Lane::Requests, self.client.timeout(), ask).await
    }
}

/// Whether less than the ttl of its session has passed since a witness was renewed. A new leader counts
/// from its election.
fn is_within_ttl(Countdown { remaining, .. }: Countdown) -> bool {
    remaining >= OUTLIVES_BY
}
