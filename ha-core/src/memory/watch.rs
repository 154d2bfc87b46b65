//! Watches: the buffer of changes for each watcher, and the stream that delivers them.
//!
//! This buffer does not use the one of the backend kit, so that the specification stays independent
//! of it.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use futures_core::Stream;

use crate::memory::faults::Disturbance;
use crate::memory::namespace::Namespace;
use crate::memory::session::SessionInner;
use crate::memory::store::Wakes;
use crate::spi::{Change, Entry, Name, SessionId, Stamp, WatchEvent, WatchTarget};

/// How many changed entries a watcher buffers. Beyond that it gets a snapshot instead.
const PENDING_MAX: usize = 1_024;

/// The id of a watcher in its namespace. It is never reused.
pub(super) type WatcherId = u64;

/// One watch of one session.
#[derive(Debug)]
pub(super) struct Watcher {
    session: SessionId,
    target: WatchTarget,
    /// The next item must be a snapshot of the whole target.
    snapshot: bool,
    /// The latest undelivered change of each entry.
    pending: BTreeMap<Name, Change>,
    /// The last item was a touch, so the new value comes next.
    has_touched: bool,
    waker: Option<Waker>,
    pub(super) disturbance: Disturbance,
}

impl Watcher {
    /// Buffers a change, replacing an earlier one of the same entry. A removal is not lost that
    /// way: the `created` of a `Put` shows that the earlier incarnation vanished.
    pub(super) fn push(&mut self, change: Change, wakes: &mut Wakes) {
        if self.snapshot {
            return;
        }
        self.pending.insert(changed(&change).key().name().clone(), change);
        if self.pending.len() > PENDING_MAX {
            return self.resynchronize(wakes);
        }
        wakes.wake(&mut self.waker);
    }

    /// Takes the changes for the next item. A watch of [touches](WatchTarget::Touches) gets a touch
    /// first, and the new value in the item after it.
    fn take_changes(&mut self) -> Vec<Change> {
        let written = |change: &Change| match change {
            Change::Put(entry) if entry.stamp().modified() > entry.created() => Some(entry.stamp().clone()),
            _ => None,
        };
        let touched = match self.target {
            WatchTarget::Touches(_) if !self.has_touched => self.pending.values().find_map(written),
            _ => None,
        };
        self.has_touched = touched.is_some();
        match touched {
            Some(stamp) => vec![Change::Touched(stamp)],
            None => std::mem::take(&mut self.pending).into_values().collect(),
        }
    }

    /// Discards the buffered changes, and sends a snapshot instead.
    pub(super) fn resynchronize(&mut self, wakes: &mut Wakes) {
        self.snapshot = true;
        self.pending.clear();
        wakes.wake(&mut self.waker);
    }
}

fn changed(change: &Change) -> &Stamp {
    match change {
        Change::Put(entry) => entry.stamp(),
        Change::Removed(stamp) | Change::Touched(stamp) => stamp,
    }
}

impl Namespace {
    /// Opens a watch; `None` if the session is over.
    pub(super) fn open_watch(&mut self, session: &SessionId, target: WatchTarget) -> Option<WatcherId> {
        let row = self.sessions.row_mut(session)?;
        self.watchers_opened += 1;
        let id = self.watchers_opened;
        row.watchers.insert(id);
        self.tables.subscribe(&target, id);
        let watcher = Watcher {
            session: session.clone(),
            target,
            snapshot: true,
            pending: BTreeMap::new(),
            has_touched: false,
            waker: None,
            disturbance: Disturbance::new(&row.node),
        };
        self.watchers.insert(id, watcher);
        Some(id)
    }

    /// Ends a watch.
    pub(super) fn close_watch(&mut self, id: WatcherId, wakes: &mut Wakes) {
        let Some(mut watcher) = self.watchers.remove(&id) else { return };
        self.tables.unsubscribe(&watcher.target, id);
        if let Some(row) = self.sessions.row_mut(&watcher.session) {
            row.watchers.remove(&id);
        }
        wakes.wake(&mut watcher.waker);
    }

    /// The next item of a watch; `None` once it has ended.
    fn poll_watch(&mut self, id: WatcherId, waker: &Waker, wakes: &mut Wakes) -> Poll<Option<WatchEvent>> {
        let revision = self.revision();
        let lineage = self.lineage();
        let Some(watcher) = self.watchers.get_mut(&id) else { return Poll::Ready(None) };
        match watcher.disturbance.poll() {
            Poll::Ready(None) => {}
            Poll::Ready(event) => return Poll::Ready(event),
            Poll::Pending => {
                wakes.register(&mut watcher.waker, waker);
                return Poll::Pending;
            }
        }
        if watcher.snapshot {
            watcher.snapshot = false;
            let entries = self.matching(id);
            return Poll::Ready(Some(WatchEvent::Snapshot { entries, revision, lineage }));
        }
        if !watcher.pending.is_empty() {
            let changes = watcher.take_changes();
            return Poll::Ready(Some(WatchEvent::Changed { changes, revision, lineage }));
        }
        wakes.register(&mut watcher.waker, waker);
        Poll::Pending
    }

    fn matching(&self, id: WatcherId) -> Vec<Entry> {
        self.watchers.get(&id).map_or_else(Vec::new, |watcher| self.contents().matching(&watcher.target))
    }
}

/// The stream of one watch.
pub(super) struct Watch {
    pub(super) session: Arc<SessionInner>,
    /// It is `None` if the session was over when the watch was opened.
    pub(super) id: Option<WatcherId>,
}

impl Watch {
    pub(super) fn open(session: Arc<SessionInner>, target: WatchTarget) -> Self {
        let id = session.access(|namespace, _| namespace.open_watch(session.id(), target));
        Self { session, id }
    }
}

impl Stream for Watch {
    type Item = WatchEvent;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<WatchEvent>> {
        let Some(id) = self.id else { return Poll::Ready(None) };
        self.session.access(|namespace, wakes| namespace.poll_watch(id, cx.waker(), wakes))
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        if let Some(id) = self.id {
            self.session.access(|namespace, wakes| namespace.close_watch(id, wakes));
        }
    }
}
