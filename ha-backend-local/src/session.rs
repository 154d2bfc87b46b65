//! Sessions and their watch streams.

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::pin::Pin;
use std::sync::{Arc, Mutex, Weak};
use std::task::{Context, Poll};
use std::time::Duration;
use std::{fs, io};

use futures_core::Stream;
use ha_core::backend::{EndReason, Polled, SessionContext, SessionProtocol, lock};
use ha_core::runtime::within;
use ha_core::spi::{
    Capabilities, ClockReading, Collection, CollectionNames, CollectionPage, Lineage, Listing, MoveHooks,
    Name, Operation, Outcome, Page, Renewal, Revision, SessionId, Stamp, Txn, WatchEvent, WatchStream,
    WatchTarget,
};
use ha_core::{Error, ErrorKind};
use rusqlite::Connection;
use tokio::sync::oneshot;

use crate::clock::Moment;
use crate::error::{Failure, is_busy};
use crate::keys::{self, Place, SessionNumber};
use crate::liveness::deadline::{DeadlineFile, Renewed};
use crate::moving::Hooks;
use crate::queue::OnAbandoned;
use crate::read::{self, ReadConnection};
use crate::shared::{Shared, Store};
use crate::txn::{WriteTxn, is_alive, lost};
use crate::watch::{SessionKey, WatchId};

const RENEW: &str = "renew the session";
const COMMIT: &str = "commit";
const LIST: &str = "list";
const END: &str = "end another session";
const CLOSE: &str = "close the session";

/// A session or observer on a local store.
#[derive(Debug)]
pub(crate) struct LocalSession {
    /// `None` once the session is closed. Grants refer to a session for as long as the service keeps
    /// them, and that must not keep the files open.
    store: Mutex<Option<Arc<Store>>>,
    shared: Weak<Shared>,
    capabilities: &'static Capabilities,
    context: Arc<SessionContext>,
    pub(crate) namespace: Name,
    session_key: SessionKey,
    lease: Option<Lease>,
}

/// What a session has and an observer has not.
#[derive(Clone, Debug)]
pub(crate) struct Lease {
    pub(crate) number: SessionNumber,
    pub(crate) file: Arc<DeadlineFile>,
    /// The path of the store as the user gave it, with its symbolic links.
    pub(crate) path: Arc<Path>,
}

impl LocalSession {
    /// Registers a session that the store has opened, or an observer if there is no `lease`.
    pub(crate) fn new(
        store: Arc<Store>,
        capabilities: &'static Capabilities,
        context: SessionContext,
        namespace: Name,
        lease: Option<Lease>,
    ) -> Self {
        let context = Arc::new(context);
        let session_key = store.shared.register(lease.as_ref().map(|lease| lease.number), &context);
        let shared = Arc::downgrade(&store.shared);
        let store = Mutex::new(Some(store));
        Self { store, shared, capabilities, context, namespace, session_key, lease }
    }

    pub(crate) fn shared(&self, operation: &'static str) -> Result<Arc<Shared>, Error> {
        self.shared.upgrade().ok_or_else(|| self.end_error(operation))
    }

    fn unregister(&self, reason: EndReason) {
        if let Some(shared) = self.shared.upgrade() {
            shared.unregister(self.session_key, reason);
        }
    }

    fn lease(&self) -> &Lease {
        self.lease.as_ref().expect("`CheckedSession` lets no observer renew, commit or end a session")
    }

    /// Whether the session has ended, or belongs to the parent of this process.
    fn is_over(&self) -> bool {
        self.shared.upgrade().is_none_or(|shared| shared.is_inherited())
            || self.context.end().reason().is_some()
    }

    /// The error of an `operation` that found the session or its store over.
    fn end_error(&self, operation: &'static str) -> Error {
        let error = match &self.lease {
            Some(lease) if self.context.end().reason() != Some(EndReason::Closed) => {
                lost(lease.number, operation)
            }
            _ => EndReason::Closed.error(operation),
        };
        match self.shared.upgrade() {
            Some(shared) => shared.explain_end(error),
            None => error,
        }
    }

    /// Runs a job on the writer thread. A job that fails has changed nothing.
    async fn write<T: Send + 'static>(
        &self,
        operation: &'static str,
        is_lasting: bool,
        run: impl FnMut(&mut WriteTxn<'_>) -> Result<T, Failure> + Send + 'static,
        on_abandoned: Option<OnAbandoned<T>>,
    ) -> Result<T, Error> {
        let shared = self.shared(operation)?;
        let answer = shared.writes.submit_with(operation, is_lasting, run, on_abandoned);
        let explain = || shared.explain_waiting(operation);
        let result = match answer {
            Ok(answer) => answer.within(&**self.context.runtime(), shared.config.timeout, explain).await,
            Err(error) => Err(error),
        };
        self.note_end(operation, result)
    }

    /// Runs a request on the reader thread.
    pub(crate) async fn read<T: Send + 'static>(
        &self,
        operation: &'static str,
        read: impl FnOnce(&mut ReadConnection) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Error> {
        let shared = self.shared(operation)?;
        let (answer, receiver) = oneshot::channel();
        // The caller may have stopped waiting.
        let request = Box::new(move |reader: &mut ReadConnection| drop(answer.send(read(reader))));
        if !shared.reads.ask(request) {
            return Err(self.end_error(operation));
        }
        let waited = within(&**self.context.runtime(), shared.config.timeout, receiver).await;
        let result = match waited {
            Some(Ok(result)) => result.map_err(|failure| failure.into_error(operation, &shared.config.path)),
            Some(Err(_gone)) => Err(self.end_error(operation)),
            None => Err(shared.explain_waiting(operation)),
        };
        self.note_end(operation, result)
    }

    /// Runs `query` on a state in which the session is alive, with that state's revision and
    /// lineage.
    pub(crate) async fn read_alive<T: Send + 'static>(
        &self,
        query: impl FnOnce(&Connection, Revision, Lineage) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Error> {
        let number = self.lease.as_ref().map(|lease| lease.number);
        let shared = self.shared(LIST)?;
        let read = move |reader: &mut ReadConnection| {
            let recorded = shared.gate.recorded();
            reader.read(|connection, state| {
                if let Some(number) = number
                    && (state.revision < recorded || !is_alive(connection, number)?)
                {
                    return Err(lost(number, LIST).into());
                }
                query(connection, keys::revision(state.revision), state.lineage(shared.clock))
            })
        };
        self.read(LIST, read).await
    }

    /// Ends the session if `result` says that it is lost. Once it is over, that replaces any other
    /// error.
    fn note_end<T>(&self, operation: &'static str, result: Result<T, Error>) -> Result<T, Error> {
        if let Err(error) = &result {
            if error.kind() == ErrorKind::SessionLost {
                self.unregister(EndReason::Lost);
            } else if self.is_over() {
                return Err(self.end_error(operation));
            }
        }
        result
    }

    /// Handles a commit whose caller has stopped waiting: it deletes the session-owned entries that
    /// the commit created.
    fn undo(&self, txn: &Txn) -> OnAbandoned<Outcome> {
        let shared = Weak::clone(&self.shared);
        let namespace = self.namespace.clone();
        let is_owned = |operation: &Operation| matches!(operation, Operation::Create { owned: true, .. });
        let owned: Vec<bool> = txn.operations().iter().map(is_owned).collect();
        Arc::new(move |outcome: Outcome| {
            let stamps = outcome.committed().map(|committed| committed.stamps).unwrap_or_default();
            let created: Vec<Stamp> = stamps
                .into_iter()
                .zip(&owned)
                .filter(|(_, owned)| **owned)
                .filter_map(|(stamp, _)| stamp)
                .collect();
            if created.is_empty() {
                return;
            }
            let Some(shared) = shared.upgrade() else { return };
            let namespace = namespace.clone();
            let undo = move |transaction: &mut WriteTxn<'_>| transaction.undo(&namespace, &created);
            // A refusal does no harm: if the store is over, so is the session.
            drop(shared.writes.submit("undo an abandoned commit", undo, None));
        })
    }

    /// Ends the session in this process and in the database.
    async fn end(&self, shared: Arc<Shared>) -> Result<(), Error> {
        let was_over = self.is_over();
        shared.unregister(self.session_key, EndReason::Closed);
        if was_over {
            return Ok(());
        }
        let Some(Lease { number, .. }) = self.lease.clone() else { return Ok(()) };
        let answer = shared.writes.submit(CLOSE, move |transaction| transaction.end_session(number), None);
        // A store that is over has no sessions.
        let Ok(answer) = answer else { return Ok(()) };
        let explain = || shared.explain_waiting(CLOSE);
        answer.within_or_detach(&**self.context.runtime(), shared.config.timeout, explain).await
    }

    /// Confirms a renewal that came after the deadline. Under the write lock no process can be
    /// ending the session, so the new deadline counts if the session is alive.
    async fn confirm(&self, number: SessionNumber) -> Result<(), Error> {
        self.write(RENEW, false, move |transaction| transaction.require_alive(number, RENEW), None).await
    }
}

impl SessionProtocol for LocalSession {
    fn context(&self) -> &SessionContext {
        &self.context
    }

    fn capabilities(&self) -> &Capabilities {
        self.capabilities
    }

    fn check(self: &Arc<Self>, operation: &'static str) -> Result<(), Error> {
        if self.is_over() { Err(self.end_error(operation)) } else { Ok(()) }
    }

    async fn renew(self: &Arc<Self>) -> Result<Renewal, Error> {
        let lease = self.lease().clone();
        let shared = self.shared(RENEW)?;
        let deadline = shared.clock.now() + self.context.require_ttl(RENEW)?;
        let (renewed, lineage) =
            self.read(RENEW, move |reader| renew(reader, &shared, &lease, deadline)).await?;
        if renewed == Renewed::AfterDeadline {
            self.confirm(self.lease().number).await?;
        }
        Ok(Renewal::new(lineage))
    }

    async fn commit(self: &Arc<Self>, txn: Txn) -> Result<Outcome, Error> {
        let number = self.lease().number;
        let namespace = self.namespace.clone();
        let undo = self.undo(&txn);
        let is_lasting = txn.is_lasting();
        let run = move |transaction: &mut WriteTxn<'_>| transaction.commit(number, &namespace, &txn);
        self.write(COMMIT, is_lasting, run, Some(undo)).await
    }

    async fn list(self: &Arc<Self>, collection: &Collection, page: Page) -> Result<Listing, Error> {
        let place = Place::of(&self.namespace, collection);
        let collection = collection.clone();
        self.read_alive(move |connection, revision, lineage| {
            let (entries, more) = read::page(connection, &place, &collection, &page)?;
            Ok(Listing::new(entries, more, revision, lineage))
        })
        .await
    }

    async fn collections(self: &Arc<Self>, page: CollectionPage) -> Result<CollectionNames, Error> {
        let namespace = self.namespace.clone();
        self.read_alive(move |connection, revision, lineage| {
            let (names, next) = read::segments(connection, &namespace, &page)?;
            Ok(CollectionNames::new(names, next, revision, lineage))
        })
        .await
    }

    async fn clock(self: &Arc<Self>) -> Result<ClockReading, Error> {
        let shared = self.shared("read the clock")?;
        let time = Moment::default().until(shared.clock.now());
        Ok(ClockReading::new(shared.boot.0.to_vec(), time, Duration::ZERO))
    }

    fn move_hooks(self: &Arc<Self>) -> Option<Arc<dyn MoveHooks>> {
        Some(Arc::new(Hooks(Arc::clone(self))))
    }

    fn watch(self: &Arc<Self>, target: WatchTarget) -> WatchStream {
        WatchStream::new(Watch::open(self, target))
    }

    async fn end_other(self: &Arc<Self>, other: &SessionId) -> Result<(), Error> {
        let own = self.lease().number;
        let number = SessionNumber::parse(other).ok_or_else(|| {
            Error::new(ErrorKind::InvalidInput, END)
                .on(other)
                .because("no session of this store has such an id")
        })?;
        let run = move |transaction: &mut WriteTxn<'_>| {
            transaction.require_alive(own, END)?;
            transaction.end_session(number)
        };
        self.write(END, false, run, None).await
    }

    async fn close(self: &Arc<Self>) -> Result<(), Error> {
        // A fork must not touch the queues and locks of its parent.
        let Some(shared) = self.shared.upgrade().filter(|shared| !shared.is_inherited()) else {
            return Ok(());
        };
        let timeout = shared.config.timeout;
        self.end(shared).await?;
        // The last session closes the files, so that the process can fork or copy them next.
        let store = lock(&self.store).take().and_then(Arc::into_inner);
        if let Some(store) = store {
            within(&**self.context.runtime(), timeout, store.close()).await;
        }
        Ok(())
    }

    /// The store keeps nothing of an observer, and ends a session by its ttl.
    fn dropped(self: &Arc<Self>) {
        self.unregister(EndReason::Closed);
    }
}

/// Renews on the reader thread. It writes the deadline first, and then checks that the session
/// lives.
fn renew(
    reader: &mut ReadConnection,
    shared: &Shared,
    lease: &Lease,
    deadline: Moment,
) -> Result<(Renewed, Lineage), Failure> {
    let number = lease.number;
    let fail = |error: io::Error| {
        Error::new(ErrorKind::Unavailable, RENEW).because(format_args!("its file cannot be written: {error}"))
    };
    let renewed = lease.file.renew(shared.clock, deadline);
    if shared.is_moved() {
        shared.end_moved();
        return Err(shared.explain_end(lost(number, RENEW)).into());
    }
    let renewed = renewed.map_err(fail)?;
    check_links(&lease.path, &shared.config.path)?;
    // It is read before the database, so only a restored one is behind it.
    let recorded = shared.gate.recorded();
    let checked = reader.read(|connection, state| {
        if state.revision >= recorded && is_alive(connection, number)? {
            Ok(state.lineage(shared.clock))
        } else {
            Err(lost(number, RENEW).into())
        }
    });
    match checked {
        Ok(lineage) => Ok((renewed, lineage)),
        // A process that is stopped while it repairs the log blocks all reads. No process can have
        // ended the session meanwhile.
        Err(Failure::Database(error)) if is_busy(&error) && renewed == Renewed::InTime => {
            Ok((renewed, reader.seen.map(|state| state.lineage(shared.clock)).unwrap_or_default()))
        }
        Err(failure) => Err(failure),
    }
}

/// Fails unless `given` still leads to the `open` store. New processes follow a changed link.
fn check_links(given: &Path, open: &Path) -> Result<(), Error> {
    let id = |path| fs::metadata(path).ok().map(|found| (found.dev(), found.ino()));
    if given == open || id(given).is_some_and(|given| Some(given) == id(open)) {
        return Ok(());
    }
    Err(Error::new(ErrorKind::Unavailable, RENEW).because(format_args!(
        "{} no longer leads to {}; a new session uses what is there now",
        given.display(),
        open.display()
    )))
}

/// The stream of one watch.
#[derive(Debug)]
struct Watch {
    shared: Weak<Shared>,
    /// `None` if the session was over before the watch began.
    id: Option<WatchId>,
}

impl Watch {
    /// Watches `target` for `session`.
    fn open(session: &LocalSession, target: WatchTarget) -> Self {
        let shared = match session.shared.upgrade() {
            Some(shared) if !session.is_over() => shared,
            _ => return Self { shared: Weak::new(), id: None },
        };
        let place = match &target {
            WatchTarget::Entry(key) => Place::of(&session.namespace, key.collection()),
            WatchTarget::Collection(collection) => Place::of(&session.namespace, collection),
            _ => Place::from_bytes(Vec::new()),
        };
        let id = shared.dispatcher.open(session.session_key, target, place);
        // The session may have ended since the first check, and missed this watch.
        if session.is_over() {
            shared.dispatcher.close(id);
        }
        shared.reads.want();
        Self { shared: Arc::downgrade(&shared), id: Some(id) }
    }

    /// The store and the id of the watch, unless the store is closed or belongs to the parent of
    /// this process.
    fn registration(&self) -> Option<(Arc<Shared>, WatchId)> {
        self.shared.upgrade().filter(|shared| !shared.is_inherited()).zip(self.id)
    }
}

impl Stream for Watch {
    type Item = WatchEvent;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<WatchEvent>> {
        let Some((shared, id)) = self.registration() else { return Poll::Ready(None) };
        match shared.dispatcher.poll(id, cx.waker()) {
            Polled::Event(event) => Poll::Ready(Some(event)),
            Polled::Ended => Poll::Ready(None),
            Polled::Pending => Poll::Pending,
            Polled::SnapshotNeeded => {
                shared.reads.want();
                Poll::Pending
            }
        }
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        if let Some((shared, id)) = self.registration() {
            shared.dispatcher.close(id);
        }
    }
}
