//! The session of the contract.

use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures_core::Stream;
use ha_core::backend::{EndReason, Polled, SessionContext, SessionProtocol};
use ha_core::runtime::within;
use ha_core::spi::{
    Capabilities, Collection, CollectionNames, CollectionPage, Lineage, Listing, Name, Operation, Outcome,
    Page, Renewal, Revision, SessionId, Stamp, Txn, WatchEvent, WatchStream, WatchTarget,
};
use ha_core::{Error, ErrorKind};
use rusqlite::Connection;
use tokio::sync::oneshot;

use crate::clock::Moment;
use crate::error::{Failure, is_busy};
use crate::keys::{self, Number, Place};
use crate::liveness::deadline::{Life, Renewed};
use crate::queue::Unwanted;
use crate::read::{self, ReadConnection};
use crate::shared::{Shared, Site};
use crate::txn::{Step, is_alive, lost};
use crate::watch::{Holder, WatchId};

const RENEW: &str = "renew the session";
const COMMIT: &str = "commit";
const LIST: &str = "list";
const END: &str = "end another session";
const CLOSE: &str = "close the session";

/// A session or observer on a local store.
#[derive(Debug)]
pub(crate) struct LocalSession {
    site: Arc<Site>,
    capabilities: &'static Capabilities,
    context: Arc<SessionContext>,
    namespace: Name,
    holder: Holder,
    lease: Option<Lease>,
}

/// What a session has and an observer has not.
#[derive(Clone, Debug)]
pub(crate) struct Lease {
    pub(crate) number: Number,
    pub(crate) life: Arc<Life>,
}

impl LocalSession {
    /// Registers a session that the store has opened, or an observer if there is no `lease`.
    pub(crate) fn new(
        site: Arc<Site>,
        capabilities: &'static Capabilities,
        context: SessionContext,
        namespace: Name,
        lease: Option<Lease>,
    ) -> Self {
        let context = Arc::new(context);
        let holder = site.shared.add_holder(lease.as_ref().map(|lease| lease.number), &context);
        Self { site, capabilities, context, namespace, holder, lease }
    }

    fn lease(&self) -> &Lease {
        self.lease.as_ref().expect("`CheckedSession` lets no observer renew, commit or end a session")
    }

    /// Whether the session has ended, or belongs to the parent of this process.
    fn is_over(&self) -> bool {
        self.site.shared.is_inherited() || self.context.end().reason().is_some()
    }

    /// The error of an `operation` that found the session or its store over.
    fn gone(&self, operation: &'static str) -> Error {
        self.site.shared.explain_end(match &self.lease {
            Some(lease) if self.context.end().reason() != Some(EndReason::Closed) => {
                lost(lease.number, operation)
            }
            _ => EndReason::Closed.error(operation),
        })
    }

    /// Does a step on the database, or nothing.
    async fn write<T: Send + 'static>(
        &self,
        operation: &'static str,
        run: impl FnMut(&mut Step<'_>) -> Result<T, Failure> + Send + 'static,
        unwanted: Option<Unwanted<T>>,
    ) -> Result<T, Error> {
        let shared = &self.site.shared;
        let answer = shared.queue.submit(operation, run, unwanted);
        let explain = || shared.explain_waiting(operation);
        let result = match answer {
            Ok(answer) => answer.within(&**self.context.runtime(), shared.config.timeout, explain).await,
            Err(error) => Err(error),
        };
        self.note(operation, result)
    }

    /// Asks the reader.
    async fn read<T: Send + 'static>(
        &self,
        operation: &'static str,
        read: impl FnOnce(&mut ReadConnection) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Error> {
        let shared = &self.site.shared;
        let (answer, receiver) = oneshot::channel();
        // Whoever asked may have stopped waiting.
        let question = Box::new(move |reader: &mut ReadConnection| drop(answer.send(read(reader))));
        if !shared.inbox.ask(question) {
            return Err(self.gone(operation));
        }
        let waited = within(&**self.context.runtime(), shared.config.timeout, receiver).await;
        let result = match waited {
            Some(Ok(result)) => result.map_err(|failure| failure.into_error(operation, &shared.config.path)),
            Some(Err(_gone)) => Err(self.gone(operation)),
            None => Err(shared.explain_waiting(operation)),
        };
        self.note(operation, result)
    }

    /// Reads entries at one instant at which the session is alive, and is told the revision and history of that instant.
    async fn look<T: Send + 'static>(
        &self,
        look: impl FnOnce(&Connection, Revision, Lineage) -> Result<T, Failure> + Send + 'static,
    ) -> Result<T, Error> {
        let number = self.lease.as_ref().map(|lease| lease.number);
        let clock = self.site.shared.clock;
        let read = move |reader: &mut ReadConnection| {
            reader.read(|connection, state| {
                if let Some(number) = number
                    && !is_alive(connection, number)?
                {
                    return Err(lost(number, LIST).into());
                }
                look(connection, keys::revision(state.revision), state.lineage(clock))
            })
        };
        self.read(LIST, read).await
    }

    /// Remembers that the session is over, and says so instead of everything else.
    fn note<T>(&self, operation: &'static str, result: Result<T, Error>) -> Result<T, Error> {
        if let Err(error) = &result {
            if error.kind() == ErrorKind::SessionLost {
                self.site.shared.end_holder(self.holder, EndReason::Lost);
            } else if self.is_over() {
                return Err(self.gone(operation));
            }
        }
        result
    }

    /// What becomes of a commit that nobody waited for: the session-owned entries that it created are deleted.
    fn undo(&self, txn: &Txn) -> Unwanted<Outcome> {
        let (site, namespace) = (Arc::clone(&self.site), self.namespace.clone());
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
            let namespace = namespace.clone();
            let undo = move |step: &mut Step<'_>| step.undo(&namespace, &created);
            // Nobody waits for this either; if the store is over, so is the session.
            drop(site.shared.queue.submit("undo a commit that nobody waited for", undo, None));
        })
    }

    /// Under the write lock, where nobody can be ending the session: it is alive, and what was written to its file counts.
    async fn confirm(&self, number: Number) -> Result<(), Error> {
        self.write(RENEW, move |step| step.require_alive(number, RENEW), None).await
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
        if self.is_over() { Err(self.gone(operation)) } else { Ok(()) }
    }

    async fn renew(self: &Arc<Self>) -> Result<Renewal, Error> {
        let Lease { number, life } = self.lease().clone();
        let deadline = self.site.shared.clock.now() + self.context.require_ttl(RENEW)?;
        let shared = Arc::clone(&self.site.shared);
        let (renewed, lineage) =
            self.read(RENEW, move |reader| renew(reader, &shared, &life, number, deadline)).await?;
        if renewed == Renewed::Late {
            self.confirm(number).await?;
        }
        Ok(Renewal::new(lineage))
    }

    async fn commit(self: &Arc<Self>, txn: Txn) -> Result<Outcome, Error> {
        let number = self.lease().number;
        let (namespace, undo) = (self.namespace.clone(), self.undo(&txn));
        let run = move |step: &mut Step<'_>| step.commit(number, &namespace, &txn);
        self.write(COMMIT, run, Some(undo)).await
    }

    async fn list(self: &Arc<Self>, collection: &Collection, page: Page) -> Result<Listing, Error> {
        let (place, collection) = (Place::of(&self.namespace, collection), collection.clone());
        self.look(move |connection, revision, lineage| {
            let (entries, more) = read::page(connection, &place, &collection, &page)?;
            Ok(Listing::new(entries, more, revision, lineage))
        })
        .await
    }

    async fn collections(self: &Arc<Self>, page: CollectionPage) -> Result<CollectionNames, Error> {
        let namespace = self.namespace.clone();
        self.look(move |connection, revision, lineage| {
            let (names, next) = read::segments(connection, &namespace, &page)?;
            Ok(CollectionNames::new(names, next, revision, lineage))
        })
        .await
    }

    fn watch(self: &Arc<Self>, target: WatchTarget) -> WatchStream {
        WatchStream::new(Watch::open(Arc::clone(&self.site), self, target))
    }

    async fn end_other(self: &Arc<Self>, other: &SessionId) -> Result<(), Error> {
        let own = self.lease().number;
        let number = Number::parse(other).ok_or_else(|| {
            Error::new(ErrorKind::InvalidInput, END)
                .on(other)
                .because("no session of this store has such an id")
        })?;
        let run = move |step: &mut Step<'_>| {
            step.require_alive(own, END)?;
            step.end_session(number)
        };
        self.write(END, run, None).await
    }

    async fn close(self: &Arc<Self>) -> Result<(), Error> {
        let shared = &self.site.shared;
        let was_over = self.is_over();
        shared.end_holder(self.holder, EndReason::Closed);
        let Some(Lease { number, .. }) = self.lease.clone().filter(|_| !was_over) else { return Ok(()) };
        let answer = shared.queue.submit(CLOSE, move |step| step.end_session(number), None);
        // A store that is over has no sessions.
        let Ok(answer) = answer else { return Ok(()) };
        answer
            .or_later(&**self.context.runtime(), shared.config.timeout, || shared.explain_waiting(CLOSE))
            .await
    }

    /// An observer leaves nothing; a session ends by its ttl.
    fn dropped(self: &Arc<Self>) {
        self.site.shared.end_holder(self.holder, EndReason::Closed);
    }
}

/// Renews on the thread of the reader: the proof first, then whether it counts.
fn renew(
    reader: &mut ReadConnection,
    shared: &Shared,
    life: &Life,
    number: Number,
    deadline: Moment,
) -> Result<(Renewed, Lineage), Failure> {
    let fail = |error: io::Error| {
        Error::new(ErrorKind::Unavailable, RENEW).because(format_args!("its file cannot be written: {error}"))
    };
    let renewed = life.renew(shared.clock, deadline);
    if shared.is_moved() {
        shared.end_moved();
        return Err(shared.explain_end(lost(number, RENEW)).into());
    }
    let renewed = renewed.map_err(fail)?;
    let checked = reader.read(|connection, state| {
        if is_alive(connection, number)? {
            Ok(state.lineage(shared.clock))
        } else {
            Err(lost(number, RENEW).into())
        }
    });
    match checked {
        Ok(lineage) => Ok((renewed, lineage)),
        // A process that was stopped while it repairs the log keeps everybody from reading, and nobody can have ended the session meanwhile.
        Err(Failure::Database(error)) if is_busy(&error) && renewed == Renewed::InTime => {
            Ok((renewed, reader.seen.map(|state| state.lineage(shared.clock)).unwrap_or_default()))
        }
        Err(failure) => Err(failure),
    }
}

/// A watch of one session.
#[derive(Debug)]
struct Watch {
    site: Arc<Site>,
    /// `None` if the session was over before the watch began.
    id: Option<WatchId>,
}

impl Watch {
    /// Watches `target` for `session`.
    fn open(site: Arc<Site>, session: &LocalSession, target: WatchTarget) -> Self {
        if session.is_over() {
            return Self { site, id: None };
        }
        let place = match &target {
            WatchTarget::Entry(key) => Place::of(&session.namespace, key.collection()),
            WatchTarget::Collection(collection) => Place::of(&session.namespace, collection),
            _ => Place::from_bytes(Vec::new()),
        };
        let id = site.shared.hub.open(session.holder, target, place);
        // The session may have ended since the first check, and missed this watch.
        if session.is_over() {
            site.shared.hub.close(id);
        }
        site.shared.inbox.want();
        Self { site, id: Some(id) }
    }

    /// The id of the watch, unless the dispatcher belongs to the parent of this process.
    fn id(&self) -> Option<WatchId> {
        self.id.filter(|_| !self.site.shared.is_inherited())
    }
}

impl Stream for Watch {
    type Item = WatchEvent;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<WatchEvent>> {
        let shared = &self.site.shared;
        match self.id().map_or(Polled::Ended, |id| shared.hub.poll(id, cx.waker())) {
            Polled::Event(event) => Poll::Ready(Some(event)),
            Polled::Ended => Poll::Ready(None),
            Polled::Pending => Poll::Pending,
            Polled::SnapshotNeeded => {
                shared.inbox.want();
                Poll::Pending
            }
        }
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        if let Some(id) = self.id() {
            self.site.shared.hub.close(id);
        }
    }
}
