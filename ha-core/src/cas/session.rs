//! A session: opening it, the calls of the contract, and closing it.

use std::collections::BTreeMap;
use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use tokio_util::sync::CancellationToken;

use super::budget::{Purpose, Rank};
use super::client::Client;
use super::expiry::{Expiry, delete_lease};
use super::format::{LeaseRecord, millis, wall_ms};
use super::lease::Lease;
use super::replica::Replica;
use super::state::{Row, State};
use super::writer::Queue;
use super::{CasBackend, Object, ObjectId, contention, watch};
use crate::backend::{CheckedSession, EndReason, Retry, SessionContext, SessionProtocol};
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::runtime::{Backoff, Instant, within};
use crate::spi::{
    Capabilities, Collection, CollectionNames, CollectionPage, Listing, MoveHooks, OpenSession, Outcome,
    Page, Renewal, Session, SessionId, SessionRequest, StoreCondition, StoreSnapshot, Txn, WatchStream,
    WatchTarget,
};

const OPEN: &str = "open a session";
const END: &str = "end the session";

#[derive(Debug)]
struct CasSession {
    replica: Arc<Replica>,
    capabilities: Capabilities,
    lease: Lease,
    expiry: Arc<Expiry>,
    queue: Queue,
    /// Whether the caller has got the session. If not, nothing else would delete its lease soon.
    is_open: AtomicBool,
    dropped: CancellationToken,
}

pub(super) async fn open(backend: &CasBackend, request: &SessionRequest) -> Result<Arc<dyn Session>, Error> {
    let runtime = &request.runtime;
    let settings = backend.settings.of_session(request.ttl);
    let id =
        SessionId::parse(&format!("{:016x}{:08x}", runtime.random(), runtime.wall_clock().subsec_nanos()))?;
    let ttl = request.ttl.map(|ttl| Duration::from_millis(millis(ttl)));
    let context = SessionContext::new(id, ttl, Arc::clone(runtime)).with_attempt_timeout(settings.timeout);
    let objects = backend.store.connect(request).await?;
    let client = Client::new(objects, Arc::clone(runtime), settings.timeout);
    let history = backend.histories.of(&request.namespace);
    let read = || retried(&context, request, || history.open(&client, &settings, ttl));
    let began = runtime.now();
    let mut first = read().await?;
    if ttl.is_some() && let_crowd_pass(&client, request, &first.0.state, began).await {
        first = read().await?;
    }
    settings.credit_idle_time(&mut first.0.state, wall_ms(&**runtime));

    let replica = Arc::new(Replica::new(context, client, settings, history, first));
    let expiry = Arc::new(Expiry::default());
    let dropped = CancellationToken::new();
    let session = Arc::new(CasSession {
        capabilities: backend.capabilities.clone(),
        lease: Lease::new(&replica, &request.node),
        queue: Queue::start(&replica, &expiry, dropped.clone()),
        expiry: Arc::clone(&expiry),
        is_open: AtomicBool::new(false),
        dropped,
        replica,
    });
    let checked = CheckedSession::new(Arc::clone(&session));
    session.spawn("follow-state", |replica| async move { replica.follow().await });
    if let Some(ttl) = ttl {
        // It starts before the join, which needs to know its contenders, and may need room.
        session.spawn("expire-sessions", |replica| async move {
            tokio::join!(biased; expiry.follow(&replica), expiry.run(&replica));
        });
        if let Err(error) = session.join(request, ttl).await {
            // The runtime may stop before `dropped` has deleted it.
            drop(session.replica.client.delete_lease(session.context().id()).await);
            return Err(error);
        }
    }
    session.replica.client.outlast_denials(ttl.unwrap_or(session.replica.settings.timeout));
    session.is_open.store(true, Ordering::Release);
    Ok(Arc::new(checked))
}

/// Waits if many processes connect to an overloaded store, and returns whether it has. `state` was
/// asked for at `began`.
///
/// Processes that take each step together all time out together, and are then restarted together.
/// Those that came first have found the store quick, so they get through while the others wait.
async fn let_crowd_pass(client: &Client, request: &SessionRequest, state: &State, began: Instant) -> bool {
    let asked = client.runtime.now();
    if asked.saturating_since(began) <= contention::SLOW_READ || planted(Bug::NewcomersInLockstep) {
        return false;
    }
    let Ok(leases) = client.leases().await else { return false };
    let is_joining = |id: &ObjectId| matches!(id, ObjectId::Lease(id) if !state.sessions.contains_key(id));
    let joining = leases.iter().filter(|lease| is_joining(&lease.id)).count();
    let latency = client.runtime.now().saturating_since(asked);
    let Some(pause) = contention::time_to_stand_back(joining, latency) else { return false };
    request.attempt_failed(crowded());
    client.sleep(pause + client.jitter(pause)).await;
    true
}

fn crowded() -> Error {
    Error::new(ErrorKind::Unavailable, OPEN)
        .because("many processes are connecting at once; start again, or set a longer connect timeout")
}

/// Repeats a step of the opening while the store is unavailable.
async fn retried<T, F: Future<Output = Result<T, Error>>>(
    context: &SessionContext,
    request: &SessionRequest,
    step: impl Fn() -> F,
) -> Result<T, Error> {
    let mut retry = Retry::new(context, OPEN);
    loop {
        match step().await {
            Ok(done) => return Ok(done),
            Err(error) => {
                let error = of_opening(&error);
                request.attempt_failed(error.duplicate());
                retry.if_unavailable(error).await?;
            }
        }
    }
}

/// Names the opening as the operation that failed, and keeps the request in the reason.
fn of_opening(error: &Error) -> Error {
    let error = error.duplicate();
    if error.operation() == OPEN {
        return error;
    }
    let request = format!("{} {}", error.operation(), error.subject());
    Error::new(error.kind(), OPEN).because(format_args!("cannot {}: {}", request.trim_end(), error.reason()))
}

impl CasSession {
    /// Creates the lease, and then adds the session to the state. In that order, a session without a
    /// lease has lost it for good.
    async fn join(&self, request: &SessionRequest, ttl: Duration) -> Result<(), Error> {
        let Replica { context, client, settings, .. } = &*self.replica;
        self.wait_for_room(request).await?;
        // Processes that restart in a loop keep to the write rate too.
        client.sleep(settings.wait(Rank::Ordinary, &self.replica.latest(), context.now())).await;
        let add = |state: &mut State| {
            let is_new = state.writes_of(context.id()).is_none();
            is_new && state.sessions.insert(context.id().clone(), Row { ttl, writes: 0 }).is_none()
        };
        let joined = async {
            let sent = context.now();
            retried(context, request, || self.lease.write(&self.replica)).await?;
            // An earlier copy may have expired meanwhile, which other nodes take as final for this id.
            if context.now() >= sent + ttl {
                return Err(Error::new(ErrorKind::Unavailable, OPEN)
                    .because("creating its lease took longer than the ttl; is the ttl long enough?"));
            }
            let round_trip = context.now().saturating_since(sent);
            self.expiry.line_up(&self.replica, settings.timeout.min(round_trip * 8)).await;
            if self.replica.contention().is_crowded() {
                request.attempt_failed(crowded());
            }
            retried(context, request, || self.replica.edit(OPEN, add)).await?;
            let is_member = self.replica.latest().state.sessions.contains_key(context.id());
            if is_member { context.end().check(OPEN) } else { Err(EndReason::Lost.error(OPEN)) }
        };
        // Another attempt gets another id, and can succeed.
        joined.await.map_err(|error| match error.kind() {
            ErrorKind::SessionLost => Error::new(ErrorKind::Unavailable, OPEN).because(error.reason()),
            _ => error,
        })
    }

    /// If the sessions of dead processes fill even the last reserve, ends them without having joined.
    async fn wait_for_room(&self, request: &SessionRequest) -> Result<(), Error> {
        let admit = || self.replica.settings.admit(OPEN, Purpose::Session, self.replica.latest().bytes);
        if admit().is_ok() {
            return Ok(());
        }
        request.attempt_failed(Error::new(ErrorKind::Unavailable, OPEN).because(
            "the namespace is full of the sessions of dead processes; set a connect timeout above their ttl",
        ));
        self.expiry.catch_up(&self.replica).await?;
        admit()
    }

    /// The nodes in `state` whose leases are long overdue.
    async fn silent_nodes(&self, state: &State) -> Result<Vec<String>, Error> {
        let client = &self.replica.client;
        let mut nodes = Vec::new();
        let leases = self.leases().await?;
        let wall_ms = wall_ms(&*client.runtime);
        for lease in leases {
            let record = LeaseRecord::of(&lease);
            let is_listed = matches!(&lease.id, ObjectId::Lease(id) if state.sessions.contains_key(id));
            let is_past = record.renewed_ms < Some(wall_ms);
            if is_listed && is_past && record.age(wall_ms) > Some(record.ttl() * 2) {
                nodes.push(record.node);
            }
        }
        nodes.sort();
        nodes.dedup();
        Ok(nodes)
    }

    async fn leases(&self) -> Result<Vec<Object>, Error> {
        match self.replica.client.leases().await {
            // An observer needs no right on leases.
            Err(error) if error.kind() == ErrorKind::Denied => Ok(Vec::new()),
            leases => leases,
        }
    }

    /// Runs a task until the session ends or is dropped.
    fn spawn<F: Future<Output = ()> + Send + 'static>(
        &self,
        name: &'static str,
        task: impl FnOnce(Arc<Replica>) -> F,
    ) {
        let replica = Arc::clone(&self.replica);
        let dropped = self.dropped.clone();
        let task = task(Arc::clone(&replica));
        self.replica.context.spawn(name, async move {
            tokio::select! {
                biased;
                () = dropped.cancelled() => {}
                () = replica.context.end().begun() => {}
                () = task => {}
            }
        });
    }
}

/// Removes this session from the state, and deletes its lease.
async fn leave(replica: &Replica) {
    let context = &replica.context;
    let mut backoff = Backoff::urgent();
    let end = |state: &mut State| state.end_session(context.id());
    while !replica.is_over() && replica.edit(END, end).await.is_err() {
        backoff.wait(&**context.runtime()).await;
    }
    // A lease that stays is deleted by another session.
    drop(replica.client.delete_lease(context.id()).await);
}

impl SessionProtocol for CasSession {
    fn context(&self) -> &SessionContext {
        &self.replica.context
    }

    fn capabilities(&self) -> &Capabilities {
        &self.capabilities
    }

    async fn renew(self: &Arc<Self>) -> Result<Renewal, Error> {
        self.lease.renew(&self.replica).await
    }

    async fn commit(self: &Arc<Self>, txn: Txn) -> Result<Outcome, Error> {
        self.queue.commit(txn).await
    }

    async fn list(self: &Arc<Self>, collection: &Collection, page: Page) -> Result<Listing, Error> {
        let latest =
            if page.is_relaxed() { self.replica.latest() } else { self.replica.fresh("list").await? };
        Ok(latest.state.contents(self.replica.lineage()).list(collection, &page))
    }

    async fn collections(self: &Arc<Self>, page: CollectionPage) -> Result<CollectionNames, Error> {
        let latest = self.replica.fresh("list collections").await?;
        Ok(latest.state.contents(self.replica.lineage()).collections(&page))
    }

    async fn condition(self: &Arc<Self>) -> Result<Option<StoreCondition>, Error> {
        let latest = self.replica.fresh("examine the store").await?;
        let settings = &self.replica.settings;
        let mut condition =
            StoreCondition::new(latest.bytes as u64, settings.limit(Purpose::Addition) as u64);
        condition.is_throttled = settings.is_throttled(&latest, self.context().now());
        condition.entry_overhead = 24;
        condition.is_missing = latest.version.is_none();
        // A member ends dead sessions by itself, without comparing wall clocks.
        if self.context().ttl().is_none() {
            condition.silent_nodes = self.silent_nodes(&latest.state).await?;
        }
        Ok(Some(condition))
    }

    async fn catch_up(self: &Arc<Self>) -> Result<(), Error> {
        // An observer ends no session.
        if self.context().ttl().is_none() { Ok(()) } else { self.expiry.catch_up(&self.replica).await }
    }

    fn move_hooks(self: &Arc<Self>) -> Option<Arc<dyn MoveHooks>> {
        Some(Arc::<Self>::clone(self))
    }

    fn watch(self: &Arc<Self>, target: WatchTarget) -> WatchStream {
        watch::open(&self.replica, target)
    }

    async fn end_other(self: &Arc<Self>, other: &SessionId) -> Result<(), Error> {
        let own = self.context().id();
        let end = |state: &mut State| state.sessions.contains_key(own) && state.end_session(other);
        let mut retry = Retry::new(self.context(), END);
        while let Err(error) = self.replica.edit(END, end).await {
            retry.if_unavailable(error).await?;
        }
        if self.replica.latest().state.sessions.contains_key(other) {
            return self.check(END);
        }
        delete_lease(&self.replica, other.clone());
        if other == own { Ok(()) } else { self.check(END) }
    }

    async fn close(self: &Arc<Self>) -> Result<(), Error> {
        self.replica.begin_end(EndReason::Closed);
        let Some(ttl) = self.context().ttl() else { return Ok(()) };
        let replica = Arc::clone(&self.replica);
        let limit = ttl.max(replica.settings.timeout * 3);
        let closing = async move {
            within(&**replica.context.runtime(), limit, leave(&replica)).await;
            replica.is_over()
        };
        self.context().close_with(closing).await
    }

    fn dropped(self: &Arc<Self>) {
        self.dropped.cancel();
        // Nothing follows the store any more, so the watches would be silently stale.
        self.replica.with_view(|view, _| view.watchers.end(None));
        if self.context().ttl().is_some() && !self.is_open.load(Ordering::Acquire) {
            delete_lease(&self.replica, self.context().id().clone());
        }
    }
}

#[async_trait]
impl MoveHooks for CasSession {
    async fn sessions(&self) -> Result<Vec<OpenSession>, Error> {
        let latest = self.replica.fresh("list the sessions").await?;
        let mut nodes = BTreeMap::new();
        for lease in self.leases().await? {
            if let ObjectId::Lease(id) = &lease.id {
                nodes.insert(id.clone(), LeaseRecord::of(&lease).node);
            }
        }
        let describe = |id: &SessionId| OpenSession::new(id.clone(), nodes.remove(id).unwrap_or_default());
        Ok(latest.state.sessions.keys().map(describe).collect())
    }

    async fn snapshot(&self) -> Result<Option<Arc<dyn StoreSnapshot>>, Error> {
        let latest = self.replica.fresh("take a snapshot").await?;
        Ok(Some(latest.state.contents(self.replica.lineage()).snapshot()))
    }
}
