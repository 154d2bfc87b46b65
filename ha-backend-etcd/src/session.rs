//! A session as the kit sees it: it renews, closes, and ends other sessions.

use std::sync::Arc;
use std::time::Duration;

use ha_core::backend::{self, EndReason, Retry, SessionContext, SessionProtocol, lock};
use ha_core::log;
use ha_core::runtime::{Instant, within};
use ha_core::spi::{
    Capabilities, ClockReading, Collection, CollectionNames, CollectionPage, Listing, MoveHooks, Outcome,
    Page, Renewal, SessionId, StoreCondition, Txn, WatchStream, WatchTarget,
};
use ha_core::{Error, ErrorKind};
use tokio::sync::mpsc;

use crate::client::{Connection, Lane, Member, Read};
use crate::error::{Failure, FailureKind};
use crate::inner::{GrantedLease, SessionInner};
use crate::moving::Hooks;
use crate::{watch, witness};

const END: &str = "end the session";

impl SessionProtocol for SessionInner {
    fn context(&self) -> &SessionContext {
        &self.context
    }

    fn capabilities(&self) -> &Capabilities {
        self.capabilities
    }

    fn check(self: &Arc<Self>, operation: &'static str) -> Result<(), Error> {
        self.check_open(operation)
    }

    async fn renew(self: &Arc<Self>) -> Result<Renewal, Error> {
        self.renew_lease().await
    }

    async fn commit(self: &Arc<Self>, txn: Txn) -> Result<Outcome, Error> {
        backend::commit(self, txn).await
    }

    async fn list(self: &Arc<Self>, collection: &Collection, page: Page) -> Result<Listing, Error> {
        let listing = self.list_page(collection, page).await.map_err(|failure| failure.into_error("list"))?;
        self.outlast_revoked().await;
        Ok(listing)
    }

    async fn collections(self: &Arc<Self>, page: CollectionPage) -> Result<CollectionNames, Error> {
        self.list_collections(&page, 0).await.map_err(|failure| failure.into_error("list collections"))
    }

    async fn clock(self: &Arc<Self>) -> Result<ClockReading, Error> {
        self.read_clock().await.map_err(|failure| failure.into_error("read the store's clock"))
    }

    async fn condition(self: &Arc<Self>) -> Result<Option<StoreCondition>, Error> {
        self.read_condition().await.map_err(|failure| failure.into_error("examine the store"))
    }

    fn move_hooks(self: &Arc<Self>) -> Option<Arc<dyn MoveHooks>> {
        Some(Arc::new(Hooks(Arc::clone(self))))
    }

    fn watch(self: &Arc<Self>, target: WatchTarget) -> WatchStream {
        self.witnessed_watch(watch::watch(self, target))
    }

    async fn end_other(self: &Arc<Self>, other: &SessionId) -> Result<(), Error> {
        let lease = i64::from_str_radix(other.as_str(), 16).map_err(|error| {
            Error::new(ErrorKind::InvalidInput, END)
                .on(other)
                .because("no session of this store has such an id")
                .with_source(error)
        })?;
        self.dismiss_witness(lease).await;
        let mut retry = Retry::new(&self.context, END);
        while let Err(failure) = self.revoke(lease).await {
            self.check_open(END)?;
            if !failure.is_transient() {
                return Err(failure.into_error(END));
            }
            retry.after(failure.into_error(END)).await?;
        }
        Ok(())
    }

    async fn close(self: &Arc<Self>) -> Result<(), Error> {
        if self.grant.is_none() || self.context.end().reason() == Some(EndReason::Closed) {
            self.end(EndReason::Closed);
            return Ok(());
        }
        let session = Arc::clone(self);
        let closing = async move {
            session.dismiss_witness(session.grant.map_or(0, |grant| grant.lease)).await;
            session.revoke_own_lease().await;
            session.end(EndReason::Closed);
            true
        };
        self.context.close_with(closing).await
    }

    /// The watch dispatcher keeps running until the last stream is dropped too.
    fn dropped(self: &Arc<Self>) {
        lock(&self.watch_commands).take();
    }
}

const RENEW: &str = "renew the session";

/// After this time another member is asked as well. A renewal can hang for seven seconds behind a
/// frozen leader.
fn patience(ttl: Duration) -> Duration {
    (ttl / 6).min(Duration::from_secs(1))
}

impl SessionInner {
    /// Renews the lease once, through as many members as it takes.
    ///
    /// The next member is asked when one is late, and the first answer counts. Every request is
    /// sent after this call began, so any answer proves life from then on.
    pub(crate) async fn renew_lease(self: &Arc<Self>) -> Result<Renewal, Error> {
        let grant = self.require_lease(RENEW)?;
        let _renewing = Renewing::begin(self, grant.ttl)?;
        let (answers, mut answered) = mpsc::unbounded_channel();
        let mut asked = 0;
        let mut open = 0;
        let mut busy: Option<Contacted> = None;
        loop {
            if asked <= self.client.endpoints.len() {
                let next = self.ask(grant, busy.take(), answers.clone()).await;
                busy = Some(next.map_err(|failure| failure.into_error(RENEW))?);
                asked += 1;
                open += 1;
            }
            let is_last = asked > self.client.endpoints.len();
            let usual = busy.as_ref().map_or(Duration::ZERO, |asked| asked.member.usual_wait());
            let wait = if is_last { grant.ttl } else { self.client.prolong(patience(grant.ttl), usual) };
            let late = self.runtime().sleep_until(self.client.now() + wait);
            let answer = tokio::select! {
                biased;
                answer = answered.recv() => answer,
                () = late => None,
            };
            let is_late = answer.is_none();
            let failure = match answer {
                Some(Ok(())) => {
                    self.check_open(RENEW)?;
                    return Ok(Renewal::new(self.lineage()));
                }
                Some(Err(failure)) => {
                    open -= 1;
                    failure
                }
                None => Failure::new(FailureKind::Unknown, format_args!("no answer in {wait:?}")),
            };
            if failure.kind == FailureKind::LeaseNotFound {
                return Err(self.end(EndReason::Lost).error(RENEW));
            }
            if self.client.suspects_rollback() {
                self.check_for_rollback().await;
            }
            self.check_open(RENEW)?;
            // The members that were asked before may still answer.
            if !failure.is_transient() || is_last && (open == 0 || is_late) {
                return Err(failure.into_error(RENEW));
            }
            log::debug!(session = %self.id(), %failure, "another member is asked to renew");
        }
    }

    /// Asks the next member. That is another one than `busy`, whose connection may be dead.
    async fn ask(
        self: &Arc<Self>,
        grant: GrantedLease,
        busy: Option<Contacted>,
        answers: mpsc::UnboundedSender<Result<(), Failure>>,
    ) -> Result<Contacted, Failure> {
        let endpoints = &self.client.endpoints;
        let member = match &busy {
            None => endpoints.pick(self.client.now()),
            Some(busy) => {
                busy.member.leave(Lane::Renewals, busy.number);
                endpoints.failed(&busy.member, self.client.now());
                endpoints.pick_beside(&busy.member, self.client.now())
            }
        };
        let (number, connection) = member.connection(Lane::Renewals)?;
        let session = Arc::clone(self);
        let asked = Arc::clone(&member);
        self.context.spawn("etcd-renew", async move {
            let began = session.client.now();
            let answer = within(
                &**session.runtime(),
                grant.ttl,
                Box::pin(session.renew_at(&asked, connection, grant)),
            )
            .await;
            let late = || Err(Failure::new(FailureKind::Unknown, "no answer within the ttl"));
            let answer = answer.unwrap_or_else(late);
            if answer.is_ok() {
                asked.answered_after(session.client.now().saturating_since(began));
                session.client.endpoints.answered(&asked);
            }
            // Another member may have answered meanwhile.
            answers.send(answer).ok();
        });
        Ok(Contacted { member, number })
    }

    /// Renews the lease, and then reads the record.
    ///
    /// The renewal counts only if the record exists, because a server can answer for a lease that
    /// it has just revoked. It also counts only if no leader was elected meanwhile. A deposed
    /// leader that was paused still answers renewals, and its successor does not hear of them.
    async fn renew_at(
        &self,
        member: &Member,
        connection: Arc<Connection>,
        grant: GrantedLease,
    ) -> Result<(), Failure> {
        let baseline = self.client.rollback.known();
        let renewed = connection.keep_alive(grant.lease).await?;
        self.client.verify_cluster(member, baseline, renewed.header)?;
        let is_witnessed =
            !grant.has_witness || connection.keep_alive(witness::partner(grant.lease)).await?.is_known;
        let baseline = self.client.rollback.known();
        let (header, found) = connection.read(Read::key(self.record.clone())).await?;
        self.client.verify(member, baseline, header)?;
        self.stale_filter.note(header.revision, self.client.now());
        let unproven =
            |reason| Err(Failure::new(FailureKind::Unknown, format_args!("{}: {reason}", member.address())));
        if found.kvs.is_empty() {
            Err(Failure::new(FailureKind::LeaseNotFound, "the record of the session is gone"))
        } else if found.kvs.iter().any(|record| record.lease != grant.lease) {
            // The keys were put back from a dump, which may lack what the session holds.
            Err(Failure::new(FailureKind::LeaseNotFound, "the record of the session has lost its lease"))
        } else if !renewed.is_known || !is_witnessed {
            unproven("the member does not know the lease, but the session's record exists")
        } else if renewed.header.term != header.term {
            unproven("the cluster has elected a leader since the renewal was sent")
        } else {
            Ok(())
        }
    }
}

/// A renewal that is under way.
struct Renewing<'a> {
    session: &'a SessionInner,
    since: Instant,
}

impl<'a> Renewing<'a> {
    /// Refuses to repeat a renewal whose answer a slow member can still be expected to give. If all
    /// sessions did that, an overloaded server would get three times as many renewals as usual.
    fn begin(session: &'a SessionInner, ttl: Duration) -> Result<Self, Error> {
        let now = session.client.now();
        let member = session.client.endpoints.pick(now);
        let expected = session.client.prolong(patience(ttl), member.usual_wait());
        let mut since = lock(&session.renewing_since);
        let waited = since.map(|since| now.saturating_since(since));
        if let Some(waited) = waited.filter(|waited| expected > patience(ttl) && *waited < expected) {
            let address = member.address();
            let reason =
                format_args!("{address} is slow, and has not answered the last renewal in {waited:?}");
            return Err(Failure::new(FailureKind::Busy, reason).into_error(RENEW));
        }
        *since = Some(now);
        Ok(Self { session, since: now })
    }
}

impl Drop for Renewing<'_> {
    fn drop(&mut self) {
        lock(&self.session.renewing_since).take_if(|since| *since == self.since);
    }
}

/// A member that was asked, and the number of its connection.
struct Contacted {
    member: Arc<Member>,
    number: u64,
}
