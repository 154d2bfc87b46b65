//! The client's side of a session: it checks each call, and runs it on the namespace.
//!
//! Each call passes through a function of `faults`, which runs it at once unless a test has
//! injected a fault.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;

use crate::error::{Error, ErrorKind};
use crate::memory::capabilities;
use crate::memory::faults::{self, SessionFaults};
use crate::memory::namespace::Namespace;
use crate::memory::store::{NamespaceId, Store, Wakes};
use crate::memory::watch::Watch;
use crate::runtime::Runtime;
use crate::spi::{
    ClockReading, Collection, CollectionNames, CollectionPage, Listing, MoveHooks, OpenSession, Outcome,
    Page, Renewal, Session, SessionId, SessionRequest, StoreSnapshot, Txn, WatchStream, WatchTarget,
};

/// A session on a memory store.
#[derive(Debug)]
pub(super) struct MemorySession {
    inner: Arc<SessionInner>,
}

impl MemorySession {
    pub(super) fn new(inner: Arc<SessionInner>) -> Self {
        Self { inner }
    }
}

#[async_trait]
impl Session for MemorySession {
    fn id(&self) -> &SessionId {
        self.inner.id()
    }

    fn ttl(&self) -> Option<Duration> {
        self.inner.ttl()
    }

    async fn renew(&self) -> Result<Renewal, Error> {
        self.inner.refuse_observer(Request::Renew)?;
        faults::request(&self.inner, Request::Renew, SessionInner::renew).await
    }

    async fn commit(&self, txn: Txn) -> Result<Outcome, Error> {
        self.inner.refuse_observer(Request::Commit)?;
        txn.check(capabilities())?;
        faults::commit(&self.inner, txn).await
    }

    async fn list(&self, collection: &Collection, page: Page) -> Result<Listing, Error> {
        faults::request(&self.inner, Request::List, |inner| inner.list(collection, &page)).await
    }

    async fn collections(&self, page: CollectionPage) -> Result<CollectionNames, Error> {
        faults::request(&self.inner, Request::List, |inner| inner.collections(&page)).await
    }

    async fn clock(&self) -> Result<ClockReading, Error> {
        self.inner.refuse_observer(Request::Clock)?;
        faults::request(&self.inner, Request::Clock, SessionInner::clock).await
    }

    fn move_hooks(&self) -> Option<Arc<dyn MoveHooks>> {
        Some(Arc::new(Self::new(Arc::clone(&self.inner))))
    }

    fn watch(&self, target: WatchTarget) -> WatchStream {
        faults::watch(Watch::open(Arc::clone(&self.inner), target))
    }

    async fn end(&self, other: &SessionId) -> Result<(), Error> {
        self.inner.refuse_observer(Request::End)?;
        faults::request(&self.inner, Request::End, |inner| inner.end(other)).await
    }

    async fn close(&self) -> Result<(), Error> {
        faults::close(&self.inner).await
    }
}

#[async_trait]
impl MoveHooks for MemorySession {
    async fn sessions(&self) -> Result<Vec<OpenSession>, Error> {
        faults::request(&self.inner, Request::List, SessionInner::sessions).await
    }

    async fn snapshot(&self) -> Result<Option<Arc<dyn StoreSnapshot>>, Error> {
        faults::request(&self.inner, Request::List, SessionInner::snapshot).await.map(Some)
    }
}

/// The client's side of a session, which the session and its watches share.
pub(super) struct SessionInner {
    store: Arc<Store>,
    namespace: NamespaceId,
    id: SessionId,
    ttl: Option<Duration>,
    runtime: Arc<dyn Runtime>,
    /// The client has seen that the session is over. This is final, even if a rollback restores the
    /// session.
    over: AtomicBool,
    pub(super) faults: SessionFaults,
}

impl SessionInner {
    pub(super) fn open(store: Arc<Store>, request: SessionRequest) -> Result<Self, Error> {
        let SessionRequest { namespace, node, ttl, runtime, .. } = request;
        let now = runtime.now();
        let (namespace, id) = store.with(|state, wakes| {
            state.faults.add_clock(&runtime);
            let id = state.next_session_id()?;
            let number = state.namespace(&namespace);
            let namespace = state.namespace_mut(number);
            namespace.reap(now, wakes);
            namespace.open_session(id.clone(), node.clone(), ttl, now, wakes);
            Ok::<_, Error>((number, id))
        })?;
        Ok(Self {
            store,
            namespace,
            id,
            ttl,
            runtime,
            over: AtomicBool::new(false),
            faults: SessionFaults::new(node),
        })
    }

    pub(super) fn id(&self) -> &SessionId {
        &self.id
    }

    /// The granted ttl; `None` for an observer.
    pub(super) fn ttl(&self) -> Option<Duration> {
        self.ttl.map(|ttl| self.faults.limit_ttl(ttl))
    }

    pub(super) fn store(&self) -> &Arc<Store> {
        &self.store
    }

    pub(super) fn namespace(&self) -> NamespaceId {
        self.namespace
    }

    pub(super) fn runtime(&self) -> &Arc<dyn Runtime> {
        &self.runtime
    }

    /// Runs `step` on the namespace, after ending the sessions that are due.
    pub(super) fn access<T>(&self, step: impl FnOnce(&mut Namespace, &mut Wakes) -> T) -> T {
        self.store.access(self.namespace, self.runtime.now(), step)
    }

    /// Starts a new ttl.
    pub(super) fn renew(&self) -> Result<Renewal, Error> {
        let now = self.runtime.now();
        self.alive(Request::Renew, |namespace, _| {
            namespace.renew(&self.id, now);
            self.faults.on_renewal(&namespace.sessions, &self.id);
            Ok(Renewal::new(namespace.lineage()))
        })
    }

    /// Commits a valid transaction.
    pub(super) fn commit(&self, txn: Txn) -> Result<Outcome, Error> {
        self.alive(Request::Commit, |namespace, wakes| namespace.commit(&self.id, txn, wakes))
    }

    pub(super) fn list(&self, collection: &Collection, page: &Page) -> Result<Listing, Error> {
        self.alive(Request::List, |namespace, _| Ok(namespace.contents().list(collection, page)))
    }

    pub(super) fn collections(&self, page: &CollectionPage) -> Result<CollectionNames, Error> {
        self.alive(Request::List, |namespace, _| Ok(namespace.contents().collections(page)))
    }

    fn sessions(&self) -> Result<Vec<OpenSession>, Error> {
        self.alive(Request::List, |namespace, _| {
            let leased = namespace.sessions.rows.iter().filter(|(_, row)| row.lease.is_some());
            Ok(leased.map(|(id, row)| OpenSession::new(id.clone(), row.node.as_str())).collect())
        })
    }

    fn snapshot(&self) -> Result<Arc<dyn StoreSnapshot>, Error> {
        self.alive(Request::List, |namespace, _| Ok(namespace.contents().snapshot()))
    }

    /// The sessions of a store share the clock of their runtimes.
    fn clock(&self) -> Result<ClockReading, Error> {
        let time = self.runtime.now().since_start();
        self.alive(Request::Clock, |_, _| Ok(ClockReading::new("memory", time, Duration::ZERO)))
    }

    pub(super) fn end(&self, other: &SessionId) -> Result<(), Error> {
        self.alive(Request::End, |namespace, wakes| {
            namespace.end_session(other, wakes);
            Ok(())
        })
    }

    /// Ends this session, if it is not over yet.
    pub(super) fn close(&self) {
        self.over.store(true, Ordering::Release);
        self.access(|namespace, wakes| namespace.end_session(&self.id, wakes));
    }

    /// Fails if this session is an observer.
    fn refuse_observer(&self, request: Request) -> Result<(), Error> {
        if self.ttl.is_some() {
            return Ok(());
        }
        Err(Error::new(ErrorKind::Unsupported, request.operation())
            .because("an observer reads and watches only; open a session with a ttl"))
    }

    /// Runs `step` on the namespace if the session is alive.
    fn alive<T>(
        &self,
        request: Request,
        step: impl FnOnce(&mut Namespace, &mut Wakes) -> Result<T, Error>,
    ) -> Result<T, Error> {
        if self.over.load(Ordering::Acquire) {
            return Err(self.lost(request));
        }
        let result = self
            .access(|namespace, wakes| namespace.sessions.is_alive(&self.id).then(|| step(namespace, wakes)));
        result.unwrap_or_else(|| Err(self.lost(request)))
    }

    /// Marks the session as over, and returns the error for `request`.
    pub(super) fn lost(&self, request: Request) -> Error {
        self.over.store(true, Ordering::Release);
        Error::new(ErrorKind::SessionLost, request.operation())
            .on(format_args!("of session {}", self.id))
            .because("its ttl has passed, or it was closed or ended; open a new one")
    }
}

impl Drop for SessionInner {
    /// Ends an observer, which has no ttl and would never expire.
    fn drop(&mut self) {
        if self.ttl.is_none() {
            self.access(|namespace, wakes| namespace.end_session(&self.id, wakes));
        }
    }
}

impl fmt::Debug for SessionInner {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SessionInner").field("id", &self.id).field("ttl", &self.ttl).finish_non_exhaustive()
    }
}

/// The kind of a request from a session to its store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Request {
    Renew,
    Commit,
    List,
    Clock,
    End,
    Close,
}

impl Request {
    /// The name of the operation, for errors.
    pub(super) fn operation(self) -> &'static str {
        match self {
            Self::Renew => "renew session",
            Self::Commit => "commit",
            Self::List => "list",
            Self::Clock => "read the store's clock",
            Self::End => "end another session",
            Self::Close => "close session",
        }
    }
}
