//! Faults of requests: the path of a request to the store, and of its answer back.
//!
//! On each of the two ways a request yields, then sleeps, and then waits while its node is cut off.
//! As long as no node has faults, the hooks here only count the request and run it.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Poll, Waker};
use std::time::Duration;

use crate::error::{Effect, Error, ErrorKind};
use crate::memory::expiry::Sessions;
use crate::memory::faults::RequestFault;
use crate::memory::faults::stats::Counters;
use crate::memory::session::{Request, SessionInner};
use crate::memory::store::{NamespaceId, State, Store, Wakes};
use crate::runtime::Runtime;
use crate::spi::{Name, Operation, Outcome, SessionId, SessionRequest, Stamp, Txn};

/// Opens a session through the faults of its node.
pub(in crate::memory) async fn open(
    store: Arc<Store>,
    request: SessionRequest,
) -> Result<SessionInner, Error> {
    let node = request.node.clone();
    let runtime = Arc::clone(&request.runtime);
    let namespace = store.with(|state, _| state.namespace(&request.namespace));
    let client = Client { store: &store, namespace, node: &node, runtime: &*runtime, session: None };
    let route = client.route(Node::route);
    client.send(&route).await;
    let session = SessionInner::open(Arc::clone(&store), request)?;
    session.counters().sessions_opened.add();
    client.receive(&route).await;
    Ok(session)
}

/// Runs `effect` on the store, through the faults of the session's node.
pub(in crate::memory) async fn request<T>(
    session: &SessionInner,
    request: Request,
    effect: impl FnOnce(&SessionInner) -> Result<T, Error>,
) -> Result<T, Error> {
    if session.has_faults() {
        return Box::pin(session.through_faults(request, effect)).await;
    }
    session.counters().count_request(request);
    effect(session)
}

/// Commits through the faults of the session's node.
pub(in crate::memory) async fn commit(session: &SessionInner, txn: Txn) -> Result<Outcome, Error> {
    if session.has_faults() {
        return Box::pin(session.commit_through_faults(&txn)).await;
    }
    session.commit_and_count(txn)
}

/// Closes the session through the faults of its node. It finishes even if the future is dropped.
pub(in crate::memory) async fn close(session: &Arc<SessionInner>) -> Result<(), Error> {
    let effect = |session: &SessionInner| {
        session.close();
        Ok(())
    };
    if !session.has_faults() {
        session.counters().count_request(Request::Close);
        return effect(session);
    }
    let (done, closed) = tokio::sync::oneshot::channel();
    let closing = Arc::clone(session);
    let close = async move {
        let result = match closing.through_faults(Request::Close, effect).await {
            Err(error) if error.kind() == ErrorKind::SessionLost => Ok(()),
            result => result,
        };
        // The caller may have stopped waiting.
        done.send(result).ok();
    };
    session.runtime().spawn("memory-close", Box::pin(close));
    closed.await.unwrap_or_else(|_| Err(unavailable(Request::Close)))
}

/// The part of the fault injection that belongs to the client's side of a session.
pub(in crate::memory) struct SessionFaults {
    pub(super) node: Name,
    /// The ttl that the store granted in the latest renewal, in nanoseconds.
    ttl_limit: AtomicU64,
}

impl SessionFaults {
    pub(in crate::memory) fn new(node: Name) -> Self {
        Self { node, ttl_limit: AtomicU64::new(u64::MAX) }
    }

    /// Learns the ttl of the session `id`, which a fault may have shortened.
    pub(in crate::memory) fn on_renewal(&self, sessions: &Sessions, id: &SessionId) {
        if let Some(limit) = sessions.ttl(id) {
            self.ttl_limit.store(u64::try_from(limit.as_nanos()).unwrap_or(u64::MAX), Ordering::Release);
        }
    }

    pub(in crate::memory) fn limit_ttl(&self, ttl: Duration) -> Duration {
        ttl.min(Duration::from_nanos(self.ttl_limit.load(Ordering::Acquire)))
    }
}

impl SessionInner {
    pub(super) fn counters(&self) -> &Counters {
        &self.store().faults.counters
    }

    /// The delay of watch items.
    pub(super) fn reply_delay(&self) -> Duration {
        if self.has_faults() { self.client().route(Node::route).delays.after } else { Duration::ZERO }
    }

    /// Whether any node of the store has, or ever had, faults.
    fn has_faults(&self) -> bool {
        self.store().faults.has_nodes.load(Ordering::Acquire)
    }

    async fn through_faults<T>(
        &self,
        request: Request,
        effect: impl FnOnce(&Self) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let route = self.client().route(|node| match request {
            Request::Renew => Route { loses_request: node.fail_renewals, ..node.route() },
            _ => node.route(),
        });
        self.send(&route, request).await?;
        self.counters().count_request(request);
        let answer = effect(self);
        self.receive(&route, request).await?;
        answer
    }

    async fn commit_through_faults(&self, txn: &Txn) -> Result<Outcome, Error> {
        let route = self.client().route(Node::route_of_commit);
        self.send(&route, Request::Commit).await?;
        let answer = self.commit_and_count(txn.clone());
        let unanswered = Unanswered::new(self, txn, &answer);
        let arrived = self.receive(&route, Request::Commit).await;
        unanswered.answered();
        // Only a live session can find out the outcome after a lost reply.
        let is_resolved =
            || !route.loses_reply || self.access(|namespace, _| namespace.sessions.is_alive(self.id()));
        if arrived.is_ok() && is_resolved() {
            return answer;
        }
        let effect = if txn.writes_persistent() { Effect::Unknown } else { Effect::NotApplied };
        Err(self.lost(Request::Commit).with_effect(effect))
    }

    fn commit_and_count(&self, txn: Txn) -> Result<Outcome, Error> {
        let answer = self.commit(txn);
        self.counters().count_commit(&answer);
        answer
    }

    async fn send(&self, route: &Route, request: Request) -> Result<(), Error> {
        if !self.client().send(route).await {
            return Err(self.lost(request));
        }
        if route.loses_request { Err(unavailable(request)) } else { Ok(()) }
    }

    async fn receive(&self, route: &Route, request: Request) -> Result<(), Error> {
        if self.client().receive(route).await { Ok(()) } else { Err(self.lost(request)) }
    }

    fn client(&self) -> Client<'_> {
        Client {
            store: self.store(),
            node: &self.faults.node,
            runtime: &**self.runtime(),
            namespace: self.namespace(),
            session: Some(self.id()),
        }
    }
}

/// The faults of one node.
#[derive(Debug, Default)]
pub(super) struct Node {
    /// The faults of its next commits, one for each.
    pub(super) script: VecDeque<RequestFault>,
    /// How often each of its commits yields.
    pub(super) yields: Phases<u32>,
    pub(super) delays: Phases<Duration>,
    pub(super) cut: Option<Cut>,
    /// The namespaces in which its requests are cut off, regardless of `cut`.
    pub(super) cut_in: Vec<NamespaceId>,
    pub(super) fail_renewals: bool,
    pub(super) blocked: Blocked,
}

impl Node {
    pub(super) fn cut(&self, namespace: NamespaceId) -> Option<Cut> {
        if self.cut_in.contains(&namespace) { Some(Cut::Requests) } else { self.cut }
    }

    /// The faults that every request of this node meets.
    fn route(&mut self) -> Route {
        Route { delays: self.delays, ..Route::default() }
    }

    fn route_of_commit(&mut self) -> Route {
        let mut route = Route { yields: self.yields, ..self.route() };
        match self.script.pop_front().unwrap_or(RequestFault::None) {
            RequestFault::None => {}
            RequestFault::LoseRequest => route.loses_request = true,
            RequestFault::LoseReply { answer_after } => {
                route.loses_reply = true;
                route.delays.after += answer_after;
            }
            RequestFault::DelayRequest(delay) => route.delays.before += delay,
            RequestFault::DelayReply(delay) => route.delays.after += delay,
            RequestFault::Yield { before, after } => {
                route.yields.before += before;
                route.yields.after += after;
            }
        }
        route
    }
}

/// One value for the time before a request takes effect, and one for the time after.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Phases<T> {
    pub(super) before: T,
    pub(super) after: T,
}

/// The direction in which a node is cut off.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Cut {
    /// No request arrives, so there is no answer either.
    Requests,
    /// No answer comes back.
    Replies,
}

/// The faults that one request meets.
#[derive(Debug, Default)]
struct Route {
    yields: Phases<u32>,
    delays: Phases<Duration>,
    loses_request: bool,
    loses_reply: bool,
}

/// The requests and answers that wait while their node is cut off.
///
/// Each waits both at its node, for the end of the cut, and at its session, for the end of that.
#[derive(Debug, Default)]
pub(in crate::memory) struct Blocked(Vec<Waker>);

impl Blocked {
    pub(in crate::memory) fn wake(&mut self, wakes: &mut Wakes) {
        for waker in self.0.drain(..) {
            wakes.wake(&mut Some(waker));
        }
    }

    fn register(&mut self, waker: &Waker) {
        if !self.0.iter().any(|other| other.will_wake(waker)) {
            self.0.push(waker.clone());
        }
    }
}

/// The sender of a request.
struct Client<'a> {
    store: &'a Store,
    node: &'a Name,
    runtime: &'a dyn Runtime,
    namespace: NamespaceId,
    /// It is `None` while the session is being opened.
    session: Option<&'a SessionId>,
}

impl Client<'_> {
    /// The faults that the next request meets.
    fn route(&self, choose: impl FnOnce(&mut Node) -> Route) -> Route {
        self.store
            .with(|state, _| state.faults.nodes.get_mut(self.node.as_str()).map(choose).unwrap_or_default())
    }

    /// Carries a request to the store. Returns false if the session ended while it waited.
    async fn send(&self, route: &Route) -> bool {
        self.travel(Cut::Requests, route.yields.before, route.delays.before).await
    }

    /// Carries an answer back. Returns false if the session ended while it waited.
    async fn receive(&self, route: &Route) -> bool {
        self.travel(Cut::Replies, route.yields.after, route.delays.after).await
    }

    async fn travel(&self, way: Cut, yields: u32, delay: Duration) -> bool {
        yield_now(yields).await;
        if !delay.is_zero() {
            self.runtime.sleep_until(self.runtime.now() + delay).await;
        }
        poll_fn(|cx| self.store.with(|state, _| self.poll_cut(state, way, cx.waker()))).await
    }

    /// Waits until the direction `way` is open. It yields false if the session ends first.
    fn poll_cut(&self, state: &mut State, way: Cut, waker: &Waker) -> Poll<bool> {
        let Some(node) = state.faults.nodes.get_mut(self.node.as_str()) else { return Poll::Ready(true) };
        if !node.cut(self.namespace).is_some_and(|cut| cut == Cut::Requests || cut == way) {
            return Poll::Ready(true);
        }
        node.blocked.register(waker);
        let Some(id) = self.session else { return Poll::Pending };
        let Some(row) = state.namespace_mut(self.namespace).sessions.row_mut(id) else {
            return Poll::Ready(false);
        };
        row.blocked.register(waker);
        Poll::Pending
    }
}

async fn yield_now(mut times: u32) {
    poll_fn(|cx| {
        if times == 0 {
            return Poll::Ready(());
        }
        times -= 1;
        cx.waker().wake_by_ref();
        Poll::Pending
    })
    .await;
}

fn unavailable(request: Request) -> Error {
    Error::new(ErrorKind::Unavailable, request.operation())
        .because("the request was lost on the way; try again")
}

/// A commit between its effect and its answer. If the caller drops its future there, this deletes
/// the session-owned entries that the commit created.
struct Unanswered<'a> {
    session: &'a SessionInner,
    created: Vec<Stamp>,
}

impl<'a> Unanswered<'a> {
    fn new(session: &'a SessionInner, txn: &Txn, answer: &Result<Outcome, Error>) -> Self {
        let created = match answer {
            Ok(Outcome::Committed(committed)) => txn
                .operations()
                .iter()
                .zip(&committed.stamps)
                .filter(|(operation, _)| matches!(operation, Operation::Create { owned: true, .. }))
                .filter_map(|(_, stamp)| stamp.clone())
                .collect(),
            _ => Vec::new(),
        };
        Self { session, created }
    }

    fn answered(mut self) {
        self.created.clear();
    }
}

impl Drop for Unanswered<'_> {
    fn drop(&mut self) {
        if self.created.is_empty() {
            return;
        }
        self.session.access(|namespace, wakes| namespace.delete_incarnations(&self.created, wakes));
    }
}
