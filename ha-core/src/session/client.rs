//! Sends single requests on the current session, for callers that need no state machine: the store,
//! reports and operator commands.
//!
//! A commit runs on the coordinator's runtime, so it continues when its caller is dropped (R5).
//! Each answer also informs the coordinator of a rollback or of the loss of the session.

use std::future::Future;
use std::pin::pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Weak};
use std::task::{Context, Poll, Waker};

use tokio::sync::oneshot;

use crate::error::{Effect, Error, ErrorKind};
use crate::names::{Collection, Name};
use crate::runtime::BoxFuture;
use crate::session::{Lifetime, Listener, Shared, Signal, closed};
use crate::spi::{
    CollectionNames, CollectionPage, Listing, Outcome, Page, Risk, SessionId, StoreCondition, Txn,
};

/// How often a read is repeated because its answer was from before a rollback.
const ROUNDS: usize = 8;

/// The client of one coordinator. All handles share it.
pub(crate) struct Client {
    shared: Arc<Shared>,
    id: u64,
    under_way: AtomicUsize,
}

impl Client {
    pub(crate) fn of(shared: &Arc<Shared>) -> Arc<Self> {
        shared.recipe("commits to", &Name::internal("store"), || Self::open(shared))
    }

    fn open(shared: &Arc<Shared>) -> Arc<Self> {
        let id = shared.next_listener();
        let client = Arc::new(Self { shared: Arc::clone(shared), id, under_way: AtomicUsize::new(0) });
        let weak: Weak<Self> = Arc::downgrade(&client);
        // It needs no missed signal, because it asks for the session with each request.
        drop(shared.register(id, weak));
        client
    }

    pub(crate) fn shared(&self) -> &Arc<Shared> {
        &self.shared
    }

    /// Commits `txn`. The commit continues if the future is dropped.
    pub(crate) async fn commit(self: &Arc<Self>, txn: Txn) -> Result<Outcome, Error> {
        if self.shared.identity().observer {
            return Err(Error::new(ErrorKind::Unsupported, "commit")
                .because("this coordinator is an observer and can only read; connect without `observer()`"));
        }
        let life = self.life("commit")?;
        let unresolved = if txn.writes_persistent() { Effect::Unknown } else { Effect::NotApplied };
        let work = Work::begin(self);
        let mut commit: BoxFuture<'static, _> = Box::pin(async move {
            let _permit = life.throttle().pass(txn.only_asks()).await.ok_or_else(|| no_session("commit"))?;
            let outcome = life.session().commit(txn).await.map_err(|error| work.client.for_caller(error));
            work.client.note(&life, outcome.as_ref().map(Outcome::lineage));
            outcome
        });
        if self.shared.capabilities().commits_inline
            && let Poll::Ready(outcome) = pin!(&mut commit).poll(&mut Context::from_waker(Waker::noop()))
        {
            return outcome;
        }
        let (answer, result) = oneshot::channel();
        // The caller may have stopped waiting.
        let task = async move { drop(answer.send(commit.await)) };
        self.shared.runtime().spawn("store commit", Box::pin(task));
        result.await.unwrap_or_else(|_gone| {
            Err(Error::new(ErrorKind::SessionLost, "commit")
                .because("the coordinator was shut down while the commit was under way")
                .with_effect(unresolved))
        })
    }

    /// Reads a page.
    pub(crate) async fn list(self: &Arc<Self>, collection: Collection, page: Page) -> Result<Listing, Error> {
        let (answer, result) = oneshot::channel();
        let life = self.life("list")?;
        let client = Arc::clone(self);
        let subject = collection.to_string();
        let task = async move { drop(answer.send(client.read(&life, &collection, page).await)) };
        self.shared.runtime().spawn("store list", Box::pin(task));
        result.await.unwrap_or_else(|_gone| Err(closed("list", &subject)))
    }

    /// Reads a page of the names of collections.
    pub(crate) async fn collections(&self, page: CollectionPage) -> Result<CollectionNames, Error> {
        let life = self.life("list collections")?;
        let session = Arc::clone(life.session());
        let names = self.on_runtime("list collections", async move { session.collections(page).await }).await;
        let names = names.map_err(|error| self.for_caller(error));
        self.note(&life, names.as_ref().map(CollectionNames::lineage));
        names.map_err(|error| match error.kind() {
            ErrorKind::SessionLost => no_session("list collections").with_source(error),
            _ => error,
        })
    }

    /// Ends the session of another process.
    pub(crate) async fn end(&self, other: SessionId) -> Result<(), Error> {
        let session = Arc::clone(self.life("end session")?.session());
        let ended = self.on_runtime("end session", async move { session.end(&other).await }).await;
        ended.map_err(|error| self.for_caller(error))
    }

    pub(crate) async fn condition(&self) -> Result<Option<StoreCondition>, Error> {
        let session = Arc::clone(self.life("examine the store")?.session());
        let found = self.on_runtime("examine the store", async move { session.condition().await }).await;
        found.map_err(|error| self.for_caller(error))
    }

    pub(crate) async fn risks(&self) -> Result<Vec<Risk>, Error> {
        let session = Arc::clone(self.life("examine the store")?.session());
        let found = self.on_runtime("examine the store", async move { session.risks().await }).await;
        found.map_err(|error| self.for_caller(error))
    }

    pub(crate) async fn catch_up(&self) -> Result<(), Error> {
        let session = Arc::clone(self.life("catch up")?.session());
        let done = self.on_runtime("catch up", async move { session.catch_up().await }).await;
        done.map_err(|error| self.for_caller(error))
    }

    /// Makes a request where the backend expects it: on the runtime of the coordinator.
    async fn on_runtime<T: Send + 'static>(
        &self,
        operation: &'static str,
        request: impl Future<Output = Result<T, Error>> + Send + 'static,
    ) -> Result<T, Error> {
        let (answer, result) = oneshot::channel();
        self.shared.runtime().spawn(operation, Box::pin(async move { drop(answer.send(request.await)) }));
        result.await.unwrap_or_else(|_gone| Err(closed(operation, "store")))
    }

    async fn read(&self, life: &Lifetime, collection: &Collection, page: Page) -> Result<Listing, Error> {
        let _permit = life.throttle().pass(false).await.ok_or_else(|| no_session("list"))?;
        for _ in 0..ROUNDS {
            let listing =
                life.session().list(collection, page.clone()).await.map_err(|error| self.for_caller(error));
            self.note(life, listing.as_ref().map(Listing::lineage));
            match listing {
                // The answer is from before a rollback, so read again.
                Ok(listing) if listing.lineage().generation() < self.shared.lineage().generation() => {}
                Err(error) if error.kind() == ErrorKind::SessionLost => {
                    return Err(Error::new(ErrorKind::Unavailable, "list")
                        .on(collection)
                        .because("the session was lost meanwhile; try again with the next one")
                        .with_source(error));
                }
                answer => return answer,
            }
        }
        Err(Error::new(ErrorKind::Unavailable, "list")
            .on(collection)
            .because("the server still answers with data from before a rollback; try again later"))
    }

    /// The coordinator closes a session that it has lost, and continues with the next one. A caller
    /// would take the `Closed` of that session for a shutdown, and stop.
    fn for_caller(&self, error: Error) -> Error {
        if error.kind() != ErrorKind::Closed || self.shared.is_closing() {
            return error;
        }
        Error::new(ErrorKind::SessionLost, error.operation().to_owned())
            .because("the session was lost meanwhile; try again with the next one")
            .with_effect(error.effect())
    }

    /// Passes on a rollback or a lost session that an answer reveals.
    fn note(&self, life: &Lifetime, lineage: Result<crate::spi::Lineage, &Error>) {
        match lineage {
            Ok(lineage) => self.shared.observe(lineage),
            Err(error) => self.shared.observe_error(life.epoch(), error),
        }
    }

    /// The present session.
    pub(crate) fn life(&self, operation: &'static str) -> Result<Arc<Lifetime>, Error> {
        self.shared.refuse_fork(operation, "store")?;
        match self.shared.life() {
            Some(life) => Ok(life),
            None if self.shared.is_closing() => Err(closed(operation, "store")),
            None => Err(no_session(operation)),
        }
    }
}

fn no_session(operation: &'static str) -> Error {
    Error::new(ErrorKind::Unavailable, operation).because("there is no session now; try again later")
}

impl Listener for Client {
    fn signal(self: Arc<Self>, signal: Signal) {
        // The client holds no grant, so it has nothing to reconcile.
        if let Signal::Rollback(lineage) = signal {
            self.shared.reconciled(self.id, lineage.generation());
        }
    }

    fn is_idle(&self) -> bool {
        self.under_way.load(Ordering::Acquire) == 0
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        self.shared.deregister(self.id);
    }
}

/// A commit under way: a shutdown waits for it.
pub(crate) struct Work {
    client: Arc<Client>,
}

impl Work {
    pub(crate) fn begin(client: &Arc<Client>) -> Self {
        client.under_way.fetch_add(1, Ordering::AcqRel);
        Self { client: Arc::clone(client) }
    }
}

impl Drop for Work {
    fn drop(&mut self) {
        let is_last = self.client.under_way.fetch_sub(1, Ordering::AcqRel) == 1;
        self.client.shared.on_work_done(is_last);
    }
}
