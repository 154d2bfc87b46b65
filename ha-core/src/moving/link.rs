//! One session of a mover on one store. It renews itself, and retries its requests.
//!
//! All its answers are of one generation of the store. After a rollback every request fails, so the
//! [run](super::run) begins again and decides from what the store has now.

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::oneshot;
use tokio_util::sync::{CancellationToken, DropGuard};

use super::pages::{PageSize, Pages};
use super::{Endpoint, Mover, Progress};
use crate::error::{Error, ErrorKind};
use crate::names::{Collection, Key, Name};
use crate::runtime::{Backoff, Runtime, within};
use crate::spi::{
    Capabilities, ClockReading, CollectionPage, Committed, Creations, Entry, Lineage, Listing, MoveHooks,
    OpenSession, Order, Outcome, Page, Risk, Session, SessionId, SessionRequest, StoreCondition,
    StoreSnapshot, Txn,
};
use crate::sync::lock;

/// The names of a mover's sessions begin like this. No node of a service can have such a name.
pub(super) const NODE_PREFIX: &str = "_ha-move-";
/// A request that takes longer is given up with its session. A throttled commit can take seconds.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(60);
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Whether a session can write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Access {
    Read,
    Write,
}

pub(super) struct Link {
    /// The name of the store.
    pub(super) name: String,
    /// The name of the session's node.
    pub(super) node: Name,
    pub(super) capabilities: Capabilities,
    pub(super) page_size: PageSize,
    session: Arc<dyn Session>,
    hooks: Option<Arc<dyn MoveHooks>>,
    /// The state that all reads show, if they do not show the present one.
    snapshot: Mutex<Option<Arc<dyn StoreSnapshot>>>,
    mover: Mover,
    runtime: Arc<dyn Runtime>,
    /// That of the latest answer.
    lineage: Mutex<Option<Lineage>>,
    revision: AtomicU64,
    _keeps_open: DropGuard,
}

impl Link {
    pub(super) async fn open(
        mover: &Mover,
        runtime: &Arc<dyn Runtime>,
        endpoint: &Endpoint,
        access: Access,
    ) -> Result<Self, Error> {
        let backend = Arc::clone(&endpoint.backend);
        let capabilities = backend.capabilities().clone();
        if !capabilities.lists_collections {
            return Err(Error::new(ErrorKind::Unsupported, "move the namespace of")
                .on(&endpoint.name_before_login)
                .because("its backend cannot list collections"));
        }
        let node = Name::internal(format!("{NODE_PREFIX}{:08x}", runtime.random() >> 32));
        let mut request =
            SessionRequest::observer(mover.namespace.clone(), node.clone(), Arc::clone(runtime));
        if access == Access::Write {
            request = request.with_ttl(mover.ttl.max(capabilities.ttl_min).min(capabilities.ttl_max));
        }
        let attempts = request.clone();
        let dropped = CancellationToken::new();
        let keeps_open = dropped.clone().drop_guard();
        let own_runtime = Arc::clone(runtime);
        let open = async move {
            let session = backend.open_session(request).await?;
            own_runtime
                .spawn("mover", Box::pin(keep(Arc::clone(&session), Arc::clone(&own_runtime), dropped)));
            Ok(session)
        };
        let opened = on_runtime(&**runtime, mover.connect_timeout, open).await;
        let opened = opened.unwrap_or_else(|| Err(attempts.take_failure().unwrap_or_else(no_answer)));
        let session = opened.map_err(|error| at(&endpoint.name_before_login, error))?;
        Ok(Self {
            name: endpoint.name.clone(),
            node,
            page_size: PageSize::new(capabilities.value_bytes_max),
            capabilities,
            hooks: session.move_hooks(),
            session,
            snapshot: Mutex::default(),
            mover: mover.clone(),
            runtime: Arc::clone(runtime),
            lineage: Mutex::default(),
            revision: AtomicU64::new(0),
            _keeps_open: keeps_open,
        })
    }

    /// Closes the session now. A dropped link closes it in the background.
    pub(super) async fn close(&self) {
        lock(&self.snapshot).take();
        let session = Arc::clone(&self.session);
        drop(on_runtime(&*self.runtime, CLOSE_TIMEOUT, async move { session.close_last().await }).await);
    }

    // Entries -------------------------------------------------------------------------------------

    /// Lets all further reads show the present state. Returns false if the store cannot keep one.
    pub(super) async fn freeze(&self) -> Result<bool, Error> {
        let snapshot = self.hook(|hooks| async move { hooks.snapshot().await }).await?;
        let is_frozen = snapshot.is_some();
        *lock(&self.snapshot) = snapshot;
        Ok(is_frozen)
    }

    /// Reads at most `limit` entries. Each retry asks for fewer, because the answer may have been too large.
    pub(super) async fn list(
        &self,
        collection: &Collection,
        order: Order,
        limit: usize,
    ) -> Result<Listing, Error> {
        let failures = AtomicUsize::new(0);
        let listing = self.request(|session| {
            let limit = self.page_size.after_failures(limit, failures.fetch_add(1, Ordering::Relaxed));
            let page = Page::new(order.clone(), limit);
            let collection = collection.clone();
            let snapshot = lock(&self.snapshot).clone();
            async move {
                match snapshot {
                    Some(snapshot) => snapshot.list(&collection, page).await,
                    None => session.list(&collection, page).await,
                }
            }
        });
        self.observe_listing(listing.await?)
    }

    pub(super) async fn next_creations(
        &self,
        of: &Arc<dyn Creations>,
        limit: usize,
    ) -> Result<Listing, Error> {
        let listing = self.request(|_| {
            let creations = Arc::clone(of);
            async move { creations.next(limit).await }
        });
        self.observe_listing(listing.await?)
    }

    pub(super) async fn get(&self, key: &Key) -> Result<Option<Entry>, Error> {
        let only = Order::Only { name: key.name().clone() };
        Ok(self.list(key.collection(), only, 1).await?.into_entries().pop())
    }

    pub(super) async fn all(&self, collection: &Collection) -> Result<Vec<Entry>, Error> {
        let mut entries = Vec::new();
        let mut pages = Pages::new(self, collection);
        while let Some(page) = pages.next().await? {
            entries.extend(page);
        }
        Ok(entries)
    }

    /// The segments that follow `prefix` in the names of collections, in order.
    pub(super) async fn segments(&self, prefix: &[&str]) -> Result<Vec<Name>, Error> {
        let mut names = Vec::new();
        let mut page = CollectionPage::below(prefix, CollectionPage::MAX_LIMIT)?;
        loop {
            let found = self.request(|session| {
                let page = page.clone();
                let snapshot = lock(&self.snapshot).clone();
                async move {
                    match snapshot {
                        Some(snapshot) => snapshot.collections(page).await,
                        None => session.collections(page).await,
                    }
                }
            });
            let found = found.await?;
            self.observe(found.lineage())?;
            let next = found.next().cloned();
            names.extend(found.into_names());
            let Some(next) = next else { break };
            page = page.from(next);
        }
        names.sort_unstable();
        names.dedup();
        Ok(names)
    }

    /// Commits `txn`. A conflict is an error that makes the run begin again.
    pub(super) async fn commit(&self, txn: Txn) -> Result<Committed, Error> {
        self.try_commit(txn).await?.committed().ok_or_else(|| self.changed())
    }

    pub(super) async fn try_commit(&self, txn: Txn) -> Result<Outcome, Error> {
        let txn = lock(&self.lineage).into_iter().fold(txn.lasting(), Txn::asked_in);
        let outcome = self.request(|session| {
            let txn = txn.clone();
            async move { session.commit(txn).await }
        });
        let outcome = outcome.await?;
        if let Outcome::Committed(committed) = &outcome {
            self.revision.fetch_max(committed.revision.as_u64(), Ordering::Relaxed);
        }
        self.observe(outcome.lineage()).map(|()| outcome)
    }

    // The store itself ----------------------------------------------------------------------------

    /// Proves that the server is still the authority. A store that acknowledges renewals on its
    /// replicas then has the earlier commits there too.
    pub(super) async fn confirm(&self) -> Result<(), Error> {
        self.observe(self.request(|session| async move { session.renew().await }).await?.lineage)
    }

    /// The newest revision that a listing or a commit has shown. A listing may lag behind the store.
    pub(super) fn revision(&self) -> u64 {
        self.revision.load(Ordering::Relaxed)
    }

    /// How long the store still holds back grants, as of the latest answer.
    pub(super) fn hold(&self) -> Duration {
        let until = lock(&self.lineage).and_then(|lineage| lineage.hold_until());
        until.map_or(Duration::ZERO, |until| until.saturating_since(self.runtime.now()))
    }

    /// Returns `None` if this session cannot read the clock.
    pub(super) async fn clock(&self) -> Result<Option<ClockReading>, Error> {
        if !self.capabilities.has_clock {
            return Ok(None);
        }
        match self.request(|session| async move { session.clock().await }).await {
            Err(error) if error.kind() == ErrorKind::Unsupported => Ok(None),
            reading => reading.map(Some),
        }
    }

    pub(super) async fn condition(&self) -> Result<Option<StoreCondition>, Error> {
        self.request(|session| async move { session.condition().await }).await
    }

    pub(super) async fn risks(&self) -> Result<Vec<Risk>, Error> {
        self.request(|session| async move { session.risks().await }).await
    }

    pub(super) async fn catch_up(&self) -> Result<(), Error> {
        self.request(|session| async move { session.catch_up().await }).await
    }

    /// Ends the session `other`, if the store can do that.
    pub(super) async fn end(&self, other: &SessionId) -> Result<(), Error> {
        if !self.capabilities.ends_sessions {
            return Ok(());
        }
        let ending = self.request(|session| {
            let other = other.clone();
            async move { session.end(&other).await }
        });
        ending.await
    }

    pub(super) fn has_hooks(&self) -> bool {
        self.hooks.is_some()
    }

    pub(super) async fn sessions(&self) -> Result<Vec<OpenSession>, Error> {
        self.hook(|hooks| async move { hooks.sessions().await }).await
    }

    pub(super) async fn check_rights(&self) -> Result<(), Error> {
        self.hook(|hooks| async move { hooks.check_rights().await }).await
    }

    pub(super) async fn prepare(&self) -> Result<(), Error> {
        self.hook(|hooks| async move { hooks.prepare().await }).await
    }

    pub(super) async fn obstacles(&self) -> Result<Vec<String>, Error> {
        self.hook(|hooks| async move { hooks.obstacles().await }).await
    }

    pub(super) async fn creations(&self, of: &Collection) -> Result<Option<Arc<dyn Creations>>, Error> {
        let following = self.hook(|hooks| {
            let collection = of.clone();
            async move { hooks.creations(&collection).await }
        });
        following.await
    }

    pub(super) async fn flush(&self) -> Result<(), Error> {
        self.hook(|hooks| async move { hooks.flush().await }).await
    }

    /// Calls a hook. Without hooks, it returns the default of the result.
    pub(super) async fn hook<T, F>(&self, call: impl Fn(Arc<dyn MoveHooks>) -> F) -> Result<T, Error>
    where
        T: Default + Send + 'static,
        F: Future<Output = Result<T, Error>> + Send + 'static,
    {
        let Some(hooks) = &self.hooks else { return Ok(T::default()) };
        self.request(|_| call(Arc::clone(hooks))).await
    }

    // Requests ------------------------------------------------------------------------------------

    /// The error that makes the run begin again, because the store is not as it was read.
    pub(super) fn changed(&self) -> Error {
        self.refusal(ErrorKind::Unavailable, "continue on").because("it has changed meanwhile; try again")
    }

    pub(super) fn refusal(&self, kind: ErrorKind, operation: &'static str) -> Error {
        Error::new(kind, operation).on(&self.name)
    }

    /// Repeats a request that had no effect, for the connect timeout.
    async fn request<T, F>(&self, send: impl Fn(Arc<dyn Session>) -> F) -> Result<T, Error>
    where
        T: Send + 'static,
        F: Future<Output = Result<T, Error>> + Send + 'static,
    {
        let runtime = &*self.runtime;
        let mut backoff = Backoff::urgent();
        let give_up = runtime.now() + self.mover.connect_timeout;
        loop {
            let Some(answer) = on_runtime(runtime, REQUEST_TIMEOUT, send(Arc::clone(&self.session))).await
            else {
                return Err(at(&self.name, no_answer()));
            };
            let error = match answer {
                Ok(value) => return Ok(value),
                Err(error) => at(&self.name, error),
            };
            error.lineage().into_iter().try_for_each(|lineage| self.observe(lineage))?;
            if !error.is_transient() || error.is_store_full() || runtime.now() >= give_up {
                return Err(error);
            }
            (self.mover.on_progress)(&Progress::Retrying { cause: error.to_string() });
            backoff.wait(runtime).await;
        }
    }

    fn observe_listing(&self, listing: Listing) -> Result<Listing, Error> {
        self.revision.fetch_max(listing.revision().as_u64(), Ordering::Relaxed);
        self.observe(listing.lineage()).map(|()| listing)
    }

    fn observe(&self, lineage: Lineage) -> Result<(), Error> {
        let mut known = lock(&self.lineage);
        if known.is_some_and(|known| known.generation() != lineage.generation()) {
            return Err(self
                .refusal(ErrorKind::Recovering, "continue on")
                .because("it may have lost its latest commits"));
        }
        *known = Some(lineage);
        Ok(())
    }
}

/// Renews `session` until the link is dropped, and then closes it.
async fn keep(session: Arc<dyn Session>, runtime: Arc<dyn Runtime>, dropped: CancellationToken) {
    let renew = async {
        while let Some(ttl) = session.ttl() {
            let next = runtime.now() + ttl / 6;
            // The next request finds a lost session.
            drop(within(&*runtime, ttl / 3, session.renew()).await);
            runtime.sleep_until(next).await;
        }
    };
    dropped.run_until_cancelled(renew).await;
    dropped.cancelled().await;
    drop(within(&*runtime, CLOSE_TIMEOUT, session.close()).await);
}

/// Runs `request` where backends expect it. Returns `None` if it takes longer than `limit`.
async fn on_runtime<T: Send + 'static>(
    runtime: &dyn Runtime,
    limit: Duration,
    request: impl Future<Output = T> + Send + 'static,
) -> Option<T> {
    let (mut answer, result) = oneshot::channel();
    let task = async move {
        tokio::select! {
            biased;
            value = request => drop(answer.send(value)),
            () = answer.closed() => {}
        }
    };
    runtime.spawn("move", Box::pin(task));
    within(runtime, limit, result).await?.ok()
}

fn no_answer() -> Error {
    Error::new(ErrorKind::Unavailable, "reach the store").because("it does not answer in time")
}

/// Says which of the two stores has failed.
fn at(store: &str, error: Error) -> Error {
    let reason = format!("on {store}: {}", error.reason());
    error.because(reason.trim_end_matches(": "))
}
