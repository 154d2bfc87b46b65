//! One session: its shared state, its renewals, its connection and its end.
//!
//! # The proof of life
//!
//! A server that is cut off from the others still answers reads, and even `sync`, although they may
//! have ended the session long ago. Only a write proves that the session lives, since a majority
//! has to agree to it. That write also [detects a rollback](crate::rollback). A store can roll back
//! only while no client is connected, so each new connection begins with a proof too.

pub(crate) mod cache;
mod clock;
pub(crate) mod history;
pub(crate) mod owned;

use std::collections::BTreeSet;
use std::fmt;
use std::ops::Deref;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use ha_core::backend::{EndReason, OpSlots, Retry, SessionContext, lock};
use ha_core::log;
use ha_core::runtime::{Instant, within};
use ha_core::spi::{Lineage, Renewal, SessionId};
use ha_core::{Error, ErrorKind};
use tokio::sync::watch;

use crate::batch::Batcher;
use crate::client::{
    Connection, CreateMode, Queue, RemoteClose, Settings, Stat, State, StateChanges, Status, Step,
    TreeWatcher, close_remote_session,
};
use crate::error::{Failure, FailureKind, MultiFailure};
use crate::keys::{Schema, session_of};
use crate::read::index::Indexes;
use crate::rollback::RollbackDetector;
use cache::{ChildrenCache, KnownPaths};
use history::{History, Sweeps};
use owned::OwnedBytes;

/// The highest number of a slot. More commits at once would only queue at the server, and each slot
/// is an ephemeral node.
const LAST_OP_SLOT: u32 = 255;

/// How often a proof of life creates its node if another program keeps deleting it.
const PROOF_ATTEMPTS: usize = 4;

/// The part of the ttl after which an unanswered proof of life is checked on a second connection.
/// It is so short that a grant is still valid then.
const SECOND_OPINION_AFTER: u32 = 8;

const TTL_SHORTENED: EndReason =
    EndReason::Other("the servers now grant a shorter ttl; raise maxSessionTimeout on all of them again");

/// What the tasks of a session or an observer share.
pub(crate) struct SessionInner {
    pub(crate) context: SessionContext,
    pub(crate) schema: Schema,
    /// The id as the server has it.
    pub(crate) number: i64,
    /// The path of the marker, whose version is the epoch of commits. An observer creates none.
    pub(crate) marker: String,
    /// The data of the marker.
    pub(crate) record: Vec<u8>,
    pub(crate) op_slots: OpSlots,
    pub(crate) batcher: Batcher,
    /// The slots whose nodes are known to exist.
    pub(crate) created_op_slots: Mutex<BTreeSet<u32>>,
    pub(crate) owned: Arc<OwnedBytes>,
    pub(crate) collections: KnownPaths,
    pub(crate) children_cache: ChildrenCache,
    pub(crate) indexes: Indexes,
    pub(crate) rollback: Arc<RollbackDetector>,
    pub(crate) readiness: watch::Sender<Readiness>,
    pub(crate) settings: Arc<Settings>,
    pub(crate) accepts_any_release: bool,
    history: History,
    /// The generation of the store that the session belongs to. It is over in any other one.
    generation: u64,
    /// Until when the session lives without another renewal.
    deadline: Mutex<Instant>,
    seen: AtomicU64,
    /// `None` once the session ends. The last user of the connection then closes it.
    connection: Mutex<Option<Arc<Connection>>>,
}

/// A session that the servers have just opened.
pub(crate) struct Opened {
    pub(crate) context: SessionContext,
    pub(crate) connection: Connection,
    pub(crate) settings: Arc<Settings>,
    pub(crate) accepts_any_release: bool,
    pub(crate) schema: Schema,
    pub(crate) history: History,
    /// `None` for an observer.
    pub(crate) sweeps: Option<Sweeps>,
    pub(crate) record: Vec<u8>,
    pub(crate) rollback: Arc<RollbackDetector>,
    pub(crate) generation: u64,
    pub(crate) deadline: Instant,
    /// Watches the marker.
    pub(crate) watcher: TreeWatcher,
}

/// Whether the connection may be used.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Readiness {
    /// There is a connection, and a proof of life has succeeded on it.
    pub(crate) is_verified: bool,
    /// The [epoch of the connection](State::epoch). Watches do not outlive it.
    pub(crate) epoch: u64,
}

/// The connection, as it was when a proof of life had succeeded on it.
pub(crate) struct Verified {
    connection: Arc<Connection>,
    epoch: u64,
}

impl Verified {
    /// The [epoch of the connection](State::epoch) at that time.
    pub(crate) fn epoch(&self) -> u64 {
        self.epoch
    }

    /// Fails if the connection has changed since. The replies so far may then come from a server
    /// that lags, or from a restored store.
    pub(crate) fn confirm(&self) -> Result<(), Failure> {
        if self.epoch == self.connection.state().epoch {
            return Ok(());
        }
        Err(Failure::new(FailureKind::Unknown, "the connection changed meanwhile"))
    }
}

impl Deref for Verified {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        &self.connection
    }
}

impl SessionInner {
    /// Starts the tasks of the session.
    pub(crate) fn start(opened: Opened) -> Arc<Self> {
        let changes = opened.connection.changes();
        let session = Arc::new(Self {
            marker: opened.schema.marker(opened.context.id().as_str()),
            number: opened.connection.session(),
            connection: Mutex::new(Some(Arc::new(opened.connection))),
            context: opened.context,
            settings: opened.settings,
            accepts_any_release: opened.accepts_any_release,
            schema: opened.schema,
            history: opened.history,
            record: opened.record,
            rollback: opened.rollback,
            generation: opened.generation,
            deadline: Mutex::new(opened.deadline),
            op_slots: OpSlots::new(0..=LAST_OP_SLOT),
            batcher: Batcher::default(),
            created_op_slots: Mutex::default(),
            owned: Arc::default(),
            collections: KnownPaths::default(),
            children_cache: ChildrenCache::default(),
            indexes: Indexes::default(),
            seen: AtomicU64::new(0),
            readiness: watch::Sender::new(Readiness { is_verified: true, epoch: 1 }),
        });
        session
            .context
            .spawn("zk-connection", Arc::clone(&session).follow_connection(changes, opened.watcher));
        if let Some(ttl) = session.context.ttl() {
            session.rollback.expect_ttl(ttl);
            session.context.spawn("zk-deadline", Arc::clone(&session).enforce_deadline());
        }
        if let Some(sweeps) = opened.sweeps {
            session.context.spawn("zk-sweeps", sweeps.run(Arc::clone(&session)));
        }
        session
    }

    /// The lineage of an answer that is given now.
    pub(crate) fn current_lineage(&self) -> Lineage {
        self.rollback.lineage(self.context.now())
    }

    /// Notes that the session has seen `transaction`.
    pub(crate) fn saw(&self, transaction: u64) {
        self.seen.fetch_max(transaction, Ordering::Relaxed);
        self.rollback.saw(self.generation, transaction);
    }

    /// The latest transaction that the session has seen. Its later reads are not older, on any
    /// server.
    pub(crate) fn seen(&self) -> u64 {
        self.seen.load(Ordering::Relaxed)
    }

    /// Refuses `operation` once the session is over, or another session has found a rollback.
    pub(crate) fn check_alive(self: &Arc<Self>, operation: &'static str) -> Result<(), Error> {
        if self.generation != self.rollback.generation() {
            self.end(EndReason::RolledBack);
        }
        self.context.end().check(operation)
    }

    /// The connection in any state; `None` once the session ends.
    pub(crate) fn connection(&self) -> Option<Arc<Connection>> {
        lock(&self.connection).clone()
    }

    /// Waits for a verified connection, as long as any call is retried.
    pub(crate) async fn verified(&self) -> Result<Verified, Failure> {
        self.verified_by(self.context.give_up_at()).await
    }

    /// Waits for a verified connection until `give_up`.
    pub(crate) async fn verified_by(&self, give_up: Instant) -> Result<Verified, Failure> {
        let mut readiness = self.readiness.subscribe();
        let waiting = async {
            let epoch = tokio::select! {
                biased;
                () = self.context.end().begun() => return None,
                ready = readiness.wait_for(|readiness| readiness.is_verified) => ready.ok()?.epoch,
            };
            Some(Verified { connection: self.connection()?, epoch })
        };
        let limit = give_up.saturating_since(self.context.now());
        let Some(verified) = within(&**self.context.runtime(), limit, waiting).await else {
            let failure = self.connection().and_then(|connection| connection.state().last_failure);
            return Err(
                failure.unwrap_or_else(|| Failure::new(FailureKind::NotSent, "no server is connected"))
            );
        };
        verified.ok_or_else(Failure::ended)
    }

    /// Makes a write that changes nothing, so that the reads behind it are not older than this
    /// call. Returns `false` if the session's marker is gone.
    pub(crate) async fn barrier(&self, connection: &Connection) -> Result<bool, Failure> {
        Ok(has_marker(connection, &self.marker).await? || self.context.ttl().is_none())
    }

    /// The error of an `operation` that was not applied. If `failure` says that the session is
    /// over, this ends it and waits for a server to confirm that.
    pub(crate) async fn error_for(self: &Arc<Self>, failure: Failure, operation: &'static str) -> Error {
        let context = &self.context;
        if failure.kind == FailureKind::Ended {
            self.end(EndReason::Lost);
            let patience = context.give_up_at().saturating_since(context.now());
            if within(&**context.runtime(), patience, context.end().completed()).await.is_none() {
                return Error::new(ErrorKind::Unavailable, operation)
                    .because("the session was given up, and no server has confirmed its end yet; try again");
            }
        }
        context.end().check(operation).err().unwrap_or_else(|| failure.into_error(operation))
    }

    /// Renews the session once.
    pub(crate) async fn renew_once(self: &Arc<Self>) -> Result<Renewal, Error> {
        const OPERATION: &str = "renew the session";
        let deadline = self.context.now() + self.context.require_ttl(OPERATION)?;
        // The connection is dropped before the end of the session is awaited, which waits for it.
        let proven = async { self.prove(&*self.verified_by(deadline).await?).await }.await;
        match proven {
            Ok(true) => {
                let mut known = lock(&self.deadline);
                *known = deadline.max(*known);
                Ok(Renewal::new(self.current_lineage()))
            }
            Ok(false) => Err(self.context.end().reason().unwrap_or(EndReason::Lost).error(OPERATION)),
            Err(failure) => Err(self.error_for(failure, OPERATION).await),
        }
    }

    /// Proves that the session lives and that the store has not rolled back. Otherwise it ends the
    /// session, and returns `false`.
    async fn prove(self: &Arc<Self>, connection: &Connection) -> Result<bool, Failure> {
        let baseline = self.rollback.version(&self.history.path);
        let written = tokio::select! {
            biased;
            written = write_proof(connection, &self.marker, &self.history.path, Queue::Urgent) => written?,
            () = self.marker_gone_elsewhere() => {
                // Without the marker no commit can be applied, whenever a server confirms the end.
                self.end(EndReason::Lost);
                self.context.end().complete();
                return Ok(false);
            }
        };
        let Some(written) = written else {
            self.end(EndReason::Lost);
            return Ok(false);
        };
        self.history.count_proof();
        // A write of an earlier generation says nothing about the present one.
        let is_current = self.generation == self.rollback.generation()
            && self.generation
                == self.rollback.observe(&self.history.path, baseline, written, self.context.now());
        if !is_current {
            self.end(EndReason::RolledBack);
        }
        Ok(is_current)
    }

    /// Returns once a second connection shows that the marker is gone.
    ///
    /// A server that ends a session during its handshake can keep the connection open and drop its
    /// requests (`ZooKeeperServer.submitRequestNow`). Silence proves nothing, and its timeout can
    /// be longer than a grant is valid.
    async fn marker_gone_elsewhere(&self) {
        let Some(ttl) = self.context.ttl() else { return std::future::pending().await };
        let runtime = &**self.context.runtime();
        let mut pause = ttl / SECOND_OPINION_AFTER;
        loop {
            runtime.sleep_until(runtime.now() + pause).await;
            let asking =
                async { has_marker(&Connection::open(&self.settings, ttl, ttl).await?, &self.marker).await };
            if within(runtime, ttl, asking).await == Some(Ok(false)) {
                return;
            }
            // Servers that are only slow have enough to do.
            pause *= 2;
        }
    }

    /// Verifies each new connection and watches the marker, until the session ends.
    async fn follow_connection(self: Arc<Self>, mut changes: StateChanges, marker: TreeWatcher) {
        let mut marker = Some(marker);
        let mut unverified = None;
        loop {
            tokio::select! {
                biased;
                () = self.context.end().begun() => return,
                state = changes.next() => {
                    self.readiness.send_replace(Readiness { is_verified: false, epoch: state.epoch });
                    marker = None;
                    if let Some(reason) = self.reason_to_end(&state) {
                        return self.end(reason);
                    }
                    unverified = (state.status == Status::Connected).then_some(state.epoch);
                }
                watcher = self.verify_connection(), if unverified.is_some() => {
                    marker = watcher;
                    let epoch = unverified.take().unwrap_or_default();
                    self.readiness.send_replace(Readiness { is_verified: true, epoch });
                }
                () = next_event(&mut marker) => self.check_marker().await,
            }
        }
    }

    /// Why the session cannot continue in this `state`. Each connection negotiates the ttl again.
    /// With a shorter one, the servers would end the session before its grants run out.
    fn reason_to_end(&self, state: &State) -> Option<EndReason> {
        let ttl = self.context.ttl();
        match state.status {
            Status::Ended => Some(EndReason::Lost),
            Status::Connected if ttl.is_some_and(|ttl| state.granted < ttl) => {
                log::error!(
                    session = %self.context.id(), ?ttl, granted = ?state.granted,
                    "the servers grant a shorter ttl than before, so all grants are given up; \
                     was maxSessionTimeout lowered, or does it differ among the servers?"
                );
                Some(TTL_SHORTENED)
            }
            Status::Connected | Status::Disconnected => None,
        }
    }

    /// Makes a proof of life on a new connection, before the session sends any other request there.
    ///
    /// The proof is a write, so later reads are not older than an event that a watch has reported.
    /// An event carries no transaction number by which a lagging server could be refused. An
    /// observer holds no grants, so it only writes and detects no rollback.
    ///
    /// Returns a new watch of the marker if the server sets one. Without it, the next renewal
    /// notices a deleted marker.
    async fn verify_connection(self: &Arc<Self>) -> Option<TreeWatcher> {
        let attempt = || async {
            let Some(connection) = self.connection() else { return Ok(None) };
            let proven = match self.context.ttl() {
                Some(_) => self.prove(&connection).await,
                None => self.barrier(&connection).await,
            };
            match proven {
                // A proof that failed has begun the end of the session.
                Ok(_) => Ok(connection.watch_tree(&self.marker).await.ok()),
                // A server that ends a session during its handshake can keep the connection open,
                // and refuse every request.
                Err(failure) if failure.kind == FailureKind::Ended => {
                    self.end(EndReason::Lost);
                    Ok(None)
                }
                Err(failure) => Err(failure),
            }
        };
        self.context.persist("verify the connection", attempt).await.ok().flatten()
    }

    /// Ends the session if an operator has deleted its marker.
    async fn check_marker(self: &Arc<Self>) {
        let Some(connection) = self.connection() else { return };
        if connection.get(&self.marker).await == Ok(None) && self.context.ttl().is_some() {
            self.end(EndReason::Lost);
        }
    }

    /// Ends the session once it was not renewed for its ttl. The client's pings would otherwise
    /// keep it alive as long as the process.
    async fn enforce_deadline(self: Arc<Self>) {
        loop {
            let deadline = *lock(&self.deadline);
            if deadline <= self.context.now() {
                log::warn!(session = %self.context.id(), "the session was not renewed for its ttl");
                return self.end(EndReason::Lost);
            }
            tokio::select! {
                biased;
                () = self.context.end().begun() => return,
                () = self.context.runtime().sleep_until(deadline) => {}
            }
        }
    }

    /// Begins the end of the session, and closes it in the background, however long that takes.
    pub(crate) fn end(self: &Arc<Self>, reason: EndReason) {
        if !self.context.end().begin(reason) {
            return;
        }
        log::debug!(session = %self.context.id(), %reason, "the session ends");
        let session = Arc::clone(self);
        self.context.spawn("zk-end", async move {
            let changes = lock(&session.connection).take().map(|connection| connection.changes());
            if let Some(mut changes) = changes {
                // A request in flight can be applied until a server says that the session is over.
                changes.ended().await;
            }
            session.context.end().complete();
        });
    }

    /// Ends the session because its marker is gone, and returns the failure for that.
    pub(crate) fn lose_marker(self: &Arc<Self>) -> Failure {
        self.end(EndReason::Lost);
        Failure::new(FailureKind::Ended, "the marker of the session is gone")
    }

    /// Closes the session, and waits for a server to confirm that.
    pub(crate) async fn close_own(self: &Arc<Self>) -> Result<(), Error> {
        self.end(EndReason::Closed);
        let session = Arc::clone(self);
        let confirmed = async move {
            session.context.end().completed().await;
            true
        };
        self.context.close_with(confirmed).await
    }

    /// Closes the session of another process.
    pub(crate) async fn close_other(self: &Arc<Self>, other: &SessionId) -> Result<(), Error> {
        const OPERATION: &str = "end the session";
        let error = |kind, reason| Error::new(kind, OPERATION).on(other).because(reason);
        let session = session_of(other)
            .ok_or_else(|| error(ErrorKind::InvalidInput, "no session of this store has such an id"))?;
        let mut retry = Retry::new(&self.context, OPERATION);
        loop {
            let known = self.connection().map(|connection| connection.state().server);
            let outcome = Box::pin(close_remote_session(&self.settings, known, session)).await;
            self.check_alive(OPERATION)?;
            // A server refuses a session that is over just like a wrong password.
            if outcome != RemoteClose::Unanswered && self.is_gone(other).await {
                return Ok(());
            }
            if outcome == RemoteClose::Refused {
                return Err(error(
                    ErrorKind::Unsupported,
                    "the server refuses to close it; it will expire after its ttl",
                ));
            }
            retry.after(error(ErrorKind::Unavailable, "no server answered; try again")).await?;
        }
    }

    /// Whether the marker of another session is gone on a majority of the servers.
    async fn is_gone(&self, other: &SessionId) -> bool {
        let Ok(connection) = self.verified().await else { return false };
        let path = self.schema.marker(other.as_str());
        let (barrier, marker) = tokio::join!(biased; self.barrier(&connection), connection.get(&path));
        matches!((barrier, marker), (Ok(true), Ok(None)))
    }
}

impl fmt::Debug for SessionInner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let context = &self.context;
        f.debug_struct("ZkSession")
            .field("id", context.id())
            .field("ttl", &context.ttl())
            .finish_non_exhaustive()
    }
}

/// Writes to the node at `history` if `marker` exists. Returns the node's new status; `None`
/// without the marker.
pub(crate) async fn write_proof(
    connection: &Connection,
    marker: &str,
    history: &str,
    queue: Queue,
) -> Result<Option<Stat>, Failure> {
    let steps = [
        Step::Check { path: marker.to_owned(), version: None },
        Step::Set { path: history.to_owned(), data: Vec::new(), version: None },
    ];
    for _ in 0..PROOF_ATTEMPTS {
        let MultiFailure { step, failure } = match connection.multi_in(queue, &steps).await {
            Ok(results) => {
                return results.last().copied().flatten().map(Some).ok_or_else(Failure::incomplete);
            }
            Err(failed) => failed,
        };
        match (step, failure.kind) {
            (Some(0), FailureKind::NoNode) => return Ok(None),
            (Some(1), FailureKind::NoNode) => {
                // A namespace that an earlier release has made lacks the parent too.
                let parent = history.rsplit_once('/').map_or("", |(parent, _)| parent);
                let nodes = [parent, history].map(|path| (path, &b""[..], CreateMode::Persistent));
                connection.create_missing(&nodes).await?;
            }
            _ => return Err(failure),
        }
    }
    Err(Failure::new(FailureKind::Refused, "another program keeps deleting the node that renewals write to"))
}

/// Whether `marker` exists on a majority of the servers. They agree on a refused transaction too.
async fn has_marker(connection: &Connection, marker: &str) -> Result<bool, Failure> {
    match connection.multi([Step::Check { path: marker.to_owned(), version: None }]).await {
        Ok(_) => Ok(true),
        Err(MultiFailure { step: Some(_), failure }) if failure.kind == FailureKind::NoNode => Ok(false),
        Err(failed) => Err(failed.failure),
    }
}

/// Waits for an event of `watcher`. Without a working watcher it waits for ever.
async fn next_event(watcher: &mut Option<TreeWatcher>) {
    if let Some(watcher) = watcher
        && watcher.next().await.is_some()
    {
        return;
    }
    std::future::pending().await
}
