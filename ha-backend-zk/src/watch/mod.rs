//! Watches of an entry or a collection.
//!
//! A stream reads when its consumer polls it. Until then it keeps only the names of the entries
//! that have changed, so a slow consumer costs little memory. After each change of the connection
//! it starts again, since the server does not report what happened in between.

mod tree;
mod view;

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use futures_core::Stream;
use ha_core::backend::EndReason;
use ha_core::log;
use ha_core::runtime::{Backoff, BoxFuture};
use ha_core::spi::{Change, Key, Revision, WatchEvent, WatchStream, WatchTarget};

use crate::client::{Connection, Node, NodeEvent, NodeWatcher};
use crate::error::Failure;
use crate::keys::entry;
use crate::session::SessionInner;
use tree::TreeWatch;
use view::View;

/// Watches `target` until the stream is dropped or the session is over.
pub(crate) fn start(session: &Arc<SessionInner>, target: WatchTarget) -> WatchStream {
    let watch = Watch {
        session: Arc::clone(session),
        target,
        stage: Stage::Idle,
        view: View::default(),
        backoff: Backoff::urgent(),
    };
    WatchStream::new(Events(Some(Box::pin(watch.next()))))
}

struct Watch {
    session: Arc<SessionInner>,
    target: WatchTarget,
    stage: Stage,
    view: View,
    backoff: Backoff,
}

enum Stage {
    /// The server watches nothing.
    Idle,
    /// The view is complete as long as the connection is in this epoch.
    Live {
        source: Source,
        epoch: u64,
    },
    Ended,
}

/// What the server watches.
enum Source {
    Entry(EntryWatch),
    Tree(TreeWatch),
}

impl Watch {
    /// Returns the next event, and the watch for the event after it.
    async fn next(mut self) -> Option<(WatchEvent, Self)> {
        let session = Arc::clone(&self.session);
        let end = session.context.end();
        while !matches!(self.stage, Stage::Ended) {
            if let Some(reason) = end.reason() {
                self.stage = Stage::Ended;
                let last = WatchEvent::Discontinuity(session.current_lineage());
                return (reason == EndReason::RolledBack).then_some((last, self));
            }
            let event = tokio::select! {
                biased;
                () = end.begun() => None,
                event = self.step() => event,
            };
            if let Some(event) = event {
                return Some((event, self));
            }
        }
        None
    }

    async fn step(&mut self) -> Option<WatchEvent> {
        let Stage::Live { mut source, epoch } = std::mem::replace(&mut self.stage, Stage::Idle) else {
            return self.begin().await;
        };
        let mut readiness = self.session.readiness.subscribe();
        let changed = tokio::select! {
            biased;
            _ = readiness.wait_for(|readiness| readiness.epoch != epoch) => return Some(WatchEvent::Interrupted),
            changed = self.next_change(&mut source) => changed,
        };
        match changed {
            Ok(event) if self.is_current(epoch) => {
                self.stage = Stage::Live { source, epoch };
                event
            }
            // A read on the next connection may be older than an earlier event.
            Ok(_) => Some(WatchEvent::Interrupted),
            Err(failure) => {
                log::debug!(session = %self.session.context.id(), %failure, "a watch starts again");
                Some(WatchEvent::Interrupted)
            }
        }
    }

    /// Whether the connection is still in this epoch.
    fn is_current(&self, epoch: u64) -> bool {
        self.session.connection().is_some_and(|connection| connection.state().epoch == epoch)
    }

    /// Watches and reads the target, once there is a verified connection.
    async fn begin(&mut self) -> Option<WatchEvent> {
        let mut readiness = self.session.readiness.subscribe();
        let epoch = readiness.wait_for(|readiness| readiness.is_verified).await.ok()?.epoch;
        match self.open().await {
            Ok(None) => self.stage = Stage::Ended,
            Ok(Some(source)) if self.is_current(epoch) => {
                self.stage = Stage::Live { source, epoch };
                self.backoff = Backoff::urgent();
                return Some(self.snapshot());
            }
            Ok(Some(_outdated)) => {}
            Err(failure) => {
                log::debug!(session = %self.session.context.id(), %failure, "cannot watch yet");
                self.backoff.wait(&**self.session.context.runtime()).await;
            }
        }
        None
    }

    /// Returns `None` for a kind of target that a later release of the contract has added.
    async fn open(&mut self) -> Result<Option<Source>, Failure> {
        let Self { session, target, view, .. } = self;
        let reports_touches = matches!(target, WatchTarget::Touches(_));
        let connection = connection_of(session)?;
        Ok(match target {
            WatchTarget::Entry(key) | WatchTarget::Touches(key) => {
                let mut watch = EntryWatch { key: key.clone(), watcher: None, reports_touches };
                let node = watch.read(session, &connection, view).await?;
                view.replace(node.map(|node| entry(key.clone(), &node)));
                Some(Source::Entry(watch))
            }
            WatchTarget::Collection(collection) => {
                Some(Source::Tree(TreeWatch::open(session, &connection, collection, view).await?))
            }
            _ => None,
        })
    }

    /// Waits for an event of the server, and reads what has changed. Returns `None` if the consumer
    /// knows that state already.
    async fn next_change(&mut self, source: &mut Source) -> Result<Option<WatchEvent>, Failure> {
        let changes = match source {
            Source::Entry(watch) => watch.changed(&self.session, &mut self.view).await?.into_iter().collect(),
            Source::Tree(watch) => match watch.changed(&self.session, &mut self.view).await? {
                Some(changes) => changes,
                None => return Ok(Some(self.snapshot())),
            },
        };
        let revision = Revision::new(self.view.revision());
        let lineage = self.session.current_lineage();
        Ok((!changes.is_empty()).then_some(WatchEvent::Changed { changes, revision, lineage }))
    }

    fn snapshot(&self) -> WatchEvent {
        let revision = Revision::new(self.view.revision());
        let lineage = self.session.current_lineage();
        WatchEvent::Snapshot { entries: self.view.entries(), revision, lineage }
    }
}

/// The watch of one entry. The server reports one change, and the next read sets the next watch.
struct EntryWatch {
    key: Key,
    /// `None` once it has reported its change.
    watcher: Option<NodeWatcher>,
    /// Whether the consumer hears of a write before its value is read.
    reports_touches: bool,
}

impl EntryWatch {
    /// Watches and reads the entry. It needs no barrier: the contract promises only that the read
    /// is not older than what the session has seen.
    async fn read(
        &mut self,
        session: &SessionInner,
        connection: &Connection,
        view: &mut View,
    ) -> Result<Option<Node>, Failure> {
        let baseline = session.seen();
        let (node, watcher) = Box::pin(connection.watch_node(&session.schema.entry(&self.key))).await?;
        self.watcher = Some(watcher);
        let modified = node.as_ref().map(|node| node.stat.modified);
        modified.into_iter().for_each(|modified| session.saw(modified));
        view.advance(baseline, modified);
        Ok(node)
    }

    /// Waits for a change of the entry.
    async fn changed(&mut self, session: &SessionInner, view: &mut View) -> Result<Option<Change>, Failure> {
        if let Some(watcher) = self.watcher.take() {
            // The consumer hears of these before the entry is read, which the next call does. With
            // the early deletion, six writers hand a read-write lock over 1.75 times as often (1 ms
            // of delay each way, test profile).
            let early = match watcher.changed().await {
                NodeEvent::Deleted(created) => view.forget(self.key.name(), created, session.context.id()),
                NodeEvent::Written(created) if self.reports_touches => view.touch(self.key.name(), created),
                _ => None,
            };
            if early.is_some() {
                return Ok(early);
            }
        }
        let node = self.read(session, &*connection_of(session)?, view).await?;
        Ok(view.change(self.key.name().clone(), node.map(|node| entry(self.key.clone(), &node))))
    }
}

fn connection_of(session: &SessionInner) -> Result<Arc<Connection>, Failure> {
    session.connection().ok_or_else(Failure::ended)
}

/// The stream of a watch.
struct Events(Option<BoxFuture<'static, Option<(WatchEvent, Watch)>>>);

impl Stream for Events {
    type Item = WatchEvent;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<WatchEvent>> {
        let Some(next) = &mut self.0 else { return Poll::Ready(None) };
        let (event, watch) = ready!(next.as_mut().poll(cx)).unzip();
        self.0 = watch.map(|watch| Box::pin(watch.next()) as BoxFuture<'static, _>);
        Poll::Ready(event)
    }
}
