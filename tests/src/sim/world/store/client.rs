//! The client of the simulated store: a backend whose requests cross the simulated network.
//!
//! A commit is applied exactly once, by the fence, check and retry steps of `CommitProtocol`.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use ha_core::memory::Snapshot;
use ha_core::runtime::{BoxFuture, Runtime};
use ha_core::spi::{
    Backend, Capabilities, ClockReading, Collection, CollectionNames, CollectionPage, Committed, Conflict,
    Listing, MoveHooks, OpenSession, Outcome, Page, Renewal, Revision, Risk, Scope, Session, SessionId,
    SessionRequest, StoreCondition, Txn, WatchStream, WatchTarget,
};
use ha_core::{Error, ErrorKind};
use tokio::sync::oneshot;

use super::limits::{Service, TINY_OPERATIONS, TINY_VALUE};
use super::server::{Reply, Server, ServerSession};
use super::{clock, watch};
use crate::sim::counters::Counter;
use crate::sim::defects::StoreBug;
use crate::sim::plan::Plan;
use crate::sim::recorder::requests::is_too_large_on_purpose;
use crate::sim::world::cluster::nanos;
use crate::sim::world::network::{Channel, Link, Network};

/// How long a client waits for one reply.
pub(crate) const REPLY_TIMEOUT: Duration = Duration::from_millis(400);
/// The core times out a renewal, so the client waits much longer than any ttl.
const RENEWAL_TIMEOUT: Duration = Duration::from_secs(60);

/// The backend through which one node reaches the store.
#[derive(Clone)]
pub(crate) struct SimBackend {
    pub(crate) wire: Wire,
    capabilities: Arc<Capabilities>,
    /// Called for each session that is opened.
    opened: OnSession,
    /// Called when the store applies a request to end a session.
    pub(crate) ending: Option<OnSession>,
}

type OnSession = Arc<dyn Fn(&SessionId) + Send + Sync>;

/// The parts that a request passes through.
#[derive(Clone)]
pub(crate) struct Wire {
    pub(crate) server: Arc<Server>,
    pub(crate) network: Arc<Network>,
    pub(crate) link: Arc<Link>,
}

impl fmt::Debug for SimBackend {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("SimBackend")
    }
}

impl SimBackend {
    /// Creates a client of `server` over `link`, with the capabilities that `plan` chose. It calls
    /// `opened` for each new session.
    #[must_use]
    pub(crate) fn new(
        server: &Arc<Server>,
        network: &Arc<Network>,
        link: &Arc<Link>,
        plan: &Plan,
        opened: OnSession,
    ) -> Self {
        let mut capabilities = Capabilities::new("sim", Scope::Hosts);
        capabilities.ttl_min = Duration::from_millis(100);
        capabilities.lists_collections = true;
        capabilities.has_clock = true;
        capabilities.takes = plan.takes();
        capabilities.settles_with_takes = plan.callers > 1;
        capabilities.watches_tell_values = plan.watches_tell_values();
        capabilities.watches_tell_touches = plan.watches_tell_touches();
        capabilities.watches_keep_order = plan.watches_keep_order();
        if plan.has_tiny_transactions {
            capabilities.operations_max = TINY_OPERATIONS;
        }
        if plan.declares_tiny_values {
            capabilities.value_bytes_max = TINY_VALUE;
        }
        let wire = Wire { server: Arc::clone(server), network: Arc::clone(network), link: Arc::clone(link) };
        Self { wire, capabilities: Arc::new(capabilities), opened, ending: None }
    }
}

impl Channel {
    /// How long a client waits for a reply.
    fn timeout(self) -> Duration {
        match self {
            Self::Data => REPLY_TIMEOUT,
            Self::Renewals => RENEWAL_TIMEOUT,
        }
    }
}

impl Wire {
    /// Sends `request` to the server, runs it there, and returns its result.
    ///
    /// Returns `None` if no reply came in time. The request may then have happened, or may still
    /// happen.
    pub(crate) async fn call<T, F>(&self, runtime: &dyn Runtime, request: F) -> Option<T>
    where
        T: Send + 'static,
        F: Future<Output = T> + Send + 'static,
    {
        self.call_over(runtime, Channel::Data, request).await
    }

    /// Sends a request like [`call`](Self::call), over the given connection.
    async fn call_over<T, F>(&self, runtime: &dyn Runtime, channel: Channel, request: F) -> Option<T>
    where
        T: Send + 'static,
        F: Future<Output = T> + Send + 'static,
    {
        let (reply, answer) = oneshot::channel();
        let wire = self.clone();
        let lost = self.network.happens(self.network.conditions().lose_request, Counter::LostRequest);
        if !lost && self.link.requests_pass(channel) {
            let mut there = self.network.delay();
            if self.server.limits.service() == Service::Slow {
                there +=
                    Duration::from_nanos(self.server.world.draw(|it| it.below(nanos(REPLY_TIMEOUT * 5 / 4))));
            }
            let carried = async move {
                wire.server.world.sleep(there).await;
                if !wire.link.requests_pass(channel) {
                    return;
                }
                let result = request.await;
                let lost = wire.network.happens(wire.network.conditions().lose_reply, Counter::LostReply);
                wire.server.world.sleep(wire.network.delay()).await;
                if !lost && wire.link.replies_pass(channel) {
                    // The send fails if the client has timed out.
                    drop(reply.send(result));
                }
            };
            self.server.world.spawn(self.server.node, Box::pin(carried));
        }
        let mut late = runtime.sleep_until(runtime.now() + channel.timeout());
        tokio::select! {
            biased;
            Ok(answer) = answer => Some(answer),
            // A client cannot detect a lost message, so it waits until its timeout.
            () = &mut late => None,
        }
    }
}

fn unavailable(operation: &'static str) -> Error {
    Error::new(ErrorKind::Unavailable, operation).because("no reply in time")
}

#[async_trait]
impl Backend for SimBackend {
    fn capabilities(&self) -> &Capabilities {
        &self.capabilities
    }

    async fn open_session(&self, request: SessionRequest) -> Result<Arc<dyn Session>, Error> {
        let runtime = Arc::clone(&request.runtime);
        let server = Arc::clone(&self.wire.server);
        let opened = self.wire.call(&*runtime, async move { server.open(request).await }).await;
        let at_server = opened.ok_or_else(|| unavailable("open a session"))??;
        (self.opened)(at_server.inner.id());
        let ttl = at_server.inner.ttl().map_or(u64::MAX, nanos);
        Ok(Arc::new(SimSession(Arc::new(Client {
            wire: self.wire.clone(),
            runtime,
            at_server,
            capabilities: Arc::clone(&self.capabilities),
            ending: self.ending.clone(),
            epoch: AtomicU64::new(0),
            next_op: AtomicU64::new(1),
            seen: AtomicU64::new(0),
            ttl: AtomicU64::new(ttl),
        }))))
    }
}

#[derive(Debug)]
struct SimSession(Arc<Client>);

pub(crate) struct Client {
    capabilities: Arc<Capabilities>,
    ending: Option<OnSession>,
    pub(crate) wire: Wire,
    pub(crate) runtime: Arc<dyn Runtime>,
    pub(crate) at_server: Arc<ServerSession>,
    epoch: AtomicU64,
    next_op: AtomicU64,
    /// The latest revision that the session has committed or read.
    seen: AtomicU64,
    /// The shortest ttl that an answer has reported, in nanoseconds.
    ttl: AtomicU64,
}

impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").field("session", self.at_server.inner.id()).finish_non_exhaustive()
    }
}

impl Client {
    fn bug(&self) -> Option<StoreBug> {
        self.wire.server.bug
    }

    /// Notes that the session is about to see the state at `revision`.
    pub(crate) fn saw(&self, revision: Revision) {
        self.seen.fetch_max(revision.as_u64(), Ordering::Relaxed);
    }

    /// Notes the ttl that an answer reports.
    fn note_ttl(&self, ttl: Option<Duration>) {
        if let Some(ttl) = ttl {
            self.ttl.fetch_min(nanos(ttl), Ordering::Relaxed);
        }
    }

    fn send(&self, epoch: u64, op: u64, txn: &Txn) -> BoxFuture<'static, Reply> {
        let (session, server, txn) =
            (Arc::clone(&self.at_server), Arc::clone(&self.wire.server), txn.clone());
        Box::pin(async move { session.commit(&server, epoch, op, txn).await })
    }

    /// Commits exactly once: after a timeout it fences off the copies in flight, checks, and
    /// retries.
    async fn resolve(&self, txn: Txn) -> Result<Outcome, Error> {
        let op = self.next_op.fetch_add(1, Ordering::Relaxed);
        loop {
            let epoch = self.epoch.load(Ordering::Relaxed);
            match self.wire.call(&*self.runtime, self.send(epoch, op, &txn)).await {
                Some(Reply::Decided(outcome)) => return Ok(self.received(outcome)),
                Some(Reply::Refused(error)) => return Err(self.received_error(error)),
                Some(Reply::Fenced) => {}
                None => {
                    self.epoch.fetch_max(epoch + 1, Ordering::Relaxed);
                    self.late_copy(epoch, op, &txn);
                }
            }
            match self.bug() {
                Some(StoreBug::LostReplyIsAnError) => return Err(unavailable("commit")),
                Some(StoreBug::RepeatWithoutLook) => continue,
                _ => {}
            }
            if let Some(outcome) = self.check(op).await {
                self.wire.network.counters().add(Counter::ResolvedApplied);
                return Ok(self.received(outcome));
            }
            self.wire.network.counters().add(Counter::ResolvedAbsent);
            if self.bug() == Some(StoreBug::ReadConcludes) {
                return Err(unavailable("commit"));
            }
        }
    }

    /// Fences off the earlier epochs and checks whether `op` was applied. Retries until it has an
    /// answer.
    async fn check(&self, op: u64) -> Option<Outcome> {
        loop {
            let (session, epoch) = (Arc::clone(&self.at_server), self.epoch.load(Ordering::Relaxed));
            let fences = !matches!(self.bug(), Some(StoreBug::NoKill | StoreBug::ReadConcludes));
            let check = async move { session.fence_and_check(if fences { epoch } else { 0 }, op) };
            if let Some(found) = self.wire.call(&*self.runtime, check).await {
                return found;
            }
        }
    }

    /// Sometimes the network keeps a copy of a request that timed out, and delivers it much later.
    fn late_copy(&self, epoch: u64, op: u64, txn: &Txn) {
        if !self.wire.network.happens(self.wire.network.conditions().duplicate, Counter::Duplicate) {
            return;
        }
        let (wire, copy) = (self.wire.clone(), self.send(epoch, op, txn));
        let late = wire.network.delay() + wire.network.delay() + REPLY_TIMEOUT;
        let world = Arc::clone(&wire.server.world);
        let node = wire.server.node;
        let arrive = async move {
            wire.server.world.sleep(late).await;
            if let Reply::Fenced = copy.await {
                wire.network.counters().add(Counter::LateCopyKilled);
            }
        };
        world.spawn(node, Box::pin(arrive));
    }

    fn received(&self, outcome: Outcome) -> Outcome {
        let lineage = self.wire.server.lineage_for(outcome.lineage(), &*self.runtime);
        match outcome {
            Outcome::Committed(committed) => {
                self.saw(committed.revision);
                let reads = committed.reads.into_iter().map(|listing| self.listed(listing)).collect();
                let heard = Committed::new(committed.revision, committed.stamps, reads, lineage);
                Outcome::Committed(heard.with_taken(committed.taken))
            }
            Outcome::Conflict(conflict) => Outcome::Conflict(Conflict::new(conflict.keys, lineage)),
            other => other,
        }
    }

    fn received_error(&self, error: Error) -> Error {
        match (error.lineage(), error.until()) {
            (Some(lineage), _) => error.with_lineage(self.wire.server.lineage_for(lineage, &*self.runtime)),
            (None, None) => error,
            (None, Some(until)) => {
                let remaining = until.saturating_since(self.wire.server.now());
                error.with_until(self.runtime.now() + remaining)
            }
        }
    }

    fn listed(&self, listing: Listing) -> Listing {
        let lineage = self.wire.server.lineage_for(listing.lineage(), &*self.runtime);
        let (more, revision) = (listing.has_more(), listing.revision());
        self.saw(revision);
        Listing::new(listing.into_entries(), more, revision, lineage)
    }

    /// Reads from an old primary, which does not know that it has been replaced.
    async fn ask(
        &self,
        old_primary: &Snapshot,
        collection: &Collection,
        page: &Page,
    ) -> Result<Listing, Error> {
        let network = &self.wire.network;
        self.wire.server.world.sleep(network.delay() + network.delay()).await;
        if old_primary.revision().as_u64() < self.seen.load(Ordering::Relaxed) {
            return Err(unavailable("list"));
        }
        Ok(self.listed(old_primary.list(collection, page)))
    }

    /// Deletes the session-owned entries of a commit whose caller was dropped.
    async fn undo(&self, txn: &Txn, committed: &Committed) {
        use ha_core::spi::Operation;
        let mut undo = Txn::new();
        let mut any = false;
        for (operation, stamp) in txn.operations().iter().zip(&committed.stamps) {
            if let (Operation::Create { owned: true, .. }, Some(stamp)) = (operation, stamp) {
                undo = undo.delete(stamp.clone());
                any = true;
            }
        }
        if any {
            // A conflict or a lost session means that the entries are gone.
            drop(self.resolve(undo).await);
        }
    }
}

#[async_trait]
impl Session for SimSession {
    // Not forwarded: `close_last`, whose default goes through the faults of `close`.

    fn id(&self) -> &SessionId {
        self.0.at_server.inner.id()
    }

    fn ttl(&self) -> Option<Duration> {
        let shortest = Duration::from_nanos(self.0.ttl.load(Ordering::Relaxed));
        self.0.at_server.inner.ttl().map(|_| shortest)
    }

    async fn renew(&self) -> Result<Renewal, Error> {
        let client = &self.0;
        if client.bug() == Some(StoreBug::RenewalFromCache)
            && !client.wire.link.requests_pass(Channel::Renewals)
        {
            return Ok(Renewal::new(ha_core::spi::Lineage::new(0)));
        }
        if client.bug() == Some(StoreBug::OldPrimaryRenews)
            && let Some(old_primary) = client.wire.link.old_primary()
        {
            return Ok(Renewal::new(client.wire.server.lineage_for(old_primary.lineage(), &*client.runtime)));
        }
        let session = Arc::clone(&client.at_server);
        let renewal = async move { (session.inner.renew().await, session.inner.ttl()) };
        let renewed = client.wire.call_over(&*client.runtime, Channel::Renewals, renewal).await;
        let (renewal, ttl) = renewed.ok_or_else(|| unavailable("renew"))?;
        let renewal = renewal?;
        client.note_ttl(ttl);
        Ok(Renewal::new(client.wire.server.lineage_for(renewal.lineage, &*client.runtime)))
    }

    async fn commit(&self, txn: Txn) -> Result<Outcome, Error> {
        // The server refuses a value that is too large on purpose, and that violates nothing.
        if let Err(error) = txn.check(&self.0.capabilities)
            && !is_too_large_on_purpose(&txn)
        {
            self.0.wire.server.oversized.get_or_init(|| error.to_string());
            return Err(error);
        }
        let (answer, result) = oneshot::channel();
        let client = Arc::clone(&self.0);
        let task = async move {
            let outcome = client.resolve(txn.clone()).await;
            if let Err(Ok(Outcome::Committed(committed))) = answer.send(outcome)
                && client.bug() != Some(StoreBug::DroppedCommitLeavesGhost)
            {
                client.undo(&txn, &committed).await;
            }
        };
        self.0.runtime.spawn("commit", Box::pin(task));
        result.await.unwrap_or_else(|_crashed| Err(unavailable("commit")))
    }

    async fn list(&self, collection: &Collection, page: Page) -> Result<Listing, Error> {
        if let Some(old_primary) = self.0.wire.link.old_primary() {
            return self.0.ask(&old_primary, collection, &page).await;
        }
        let (session, wire) = (Arc::clone(&self.0.at_server), self.0.wire.clone());
        let (collection, seen) = (collection.clone(), Revision::new(self.0.seen.load(Ordering::Relaxed)));
        let listed = async move { session.list(&wire, &collection, page, seen).await };
        let listing =
            self.0.wire.call(&*self.0.runtime, listed).await.ok_or_else(|| unavailable("list"))??;
        Ok(self.0.listed(listing))
    }

    async fn collections(&self, page: CollectionPage) -> Result<CollectionNames, Error> {
        let session = Arc::clone(&self.0.at_server);
        let listed = async move { session.inner.collections(page).await };
        let answer = self.0.wire.call(&*self.0.runtime, listed).await;
        let found = answer.ok_or_else(|| unavailable("list"))??;
        let lineage = self.0.wire.server.lineage_for(found.lineage(), &*self.0.runtime);
        let (next, revision) = (found.next().cloned(), found.revision());
        self.0.saw(revision);
        Ok(CollectionNames::new(found.into_names(), next, revision, lineage))
    }

    async fn clock(&self) -> Result<ClockReading, Error> {
        if clock::is_without(self.id()) {
            return Err(Error::new(ErrorKind::Unsupported, "read the clock").because("this session has none"));
        }
        let session = Arc::clone(&self.0.at_server);
        let read = async move { session.inner.clock().await.map(|exact| clock::distort(&exact)) };
        self.0.wire.call(&*self.0.runtime, read).await.ok_or_else(|| unavailable("read the clock"))?
    }

    fn watch(&self, target: WatchTarget) -> WatchStream {
        watch::open(&self.0, target)
    }

    async fn end(&self, other: &SessionId) -> Result<(), Error> {
        let (session, other) = (Arc::clone(&self.0.at_server), other.clone());
        let ending = self.0.ending.clone();
        let ended = async move {
            session.inner.end(&other).await.inspect(|()| ending.iter().for_each(|report| report(&other)))
        };
        self.0.wire.call(&*self.0.runtime, ended).await.ok_or_else(|| unavailable("end a session"))?
    }

    async fn close(&self) -> Result<(), Error> {
        let session = Arc::clone(&self.0.at_server);
        let closed = async move { session.inner.close().await };
        self.0.wire.call(&*self.0.runtime, closed).await.ok_or_else(|| unavailable("close"))?
    }

    fn doubts(&self) -> u64 {
        self.0.at_server.inner.doubts()
    }

    async fn condition(&self) -> Result<Option<StoreCondition>, Error> {
        self.0.at_server.inner.condition().await
    }

    async fn risks(&self) -> Result<Vec<Risk>, Error> {
        self.0.at_server.inner.risks().await
    }

    async fn catch_up(&self) -> Result<(), Error> {
        self.0.at_server.inner.catch_up().await
    }

    fn move_hooks(&self) -> Option<Arc<dyn MoveHooks>> {
        Some(Arc::new(Self(Arc::clone(&self.0))))
    }
}

#[async_trait]
impl MoveHooks for SimSession {
    // Not forwarded: `check_rights`, `prepare`, `refuse_producers`, `admit_producers`, `flush`, `obstacles`,
    // because the simulated store has no producers.
    // Not forwarded: `snapshot` and `creations`, which only a backup uses.

    async fn sessions(&self) -> Result<Vec<OpenSession>, Error> {
        let hooks = self.0.at_server.inner.move_hooks().ok_or_else(|| unavailable("list the sessions"))?;
        let listed = self.0.wire.call(&*self.0.runtime, async move { hooks.sessions().await }).await;
        listed.ok_or_else(|| unavailable("list the sessions"))?
    }
}
