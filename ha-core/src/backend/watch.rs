//! The events that the consumer of a watch has not read yet.

use std::collections::BTreeMap;
use std::mem;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};

use futures_core::Stream;

use crate::names::Name;
use crate::spi::{Change, Entry, Lineage, Revision, WatchEvent, WatchStream};
use crate::sync::lock;

/// The unread events of one watch, in bounded memory.
///
/// It keeps the latest change of each entry. That hides no deletion, since a new incarnation has
/// another `created`. Beyond [`CHANGES_MAX`](Self::CHANGES_MAX) entries it discards them all, and
/// asks for a snapshot when the consumer reads again.
///
/// A backend that keeps all its watches under one lock embeds it, and wakes consumers by
/// [`take_waker`](Self::take_waker) after unlocking. Others use a [`watch_channel`].
#[derive(Debug, Default)]
pub struct WatchBuffer {
    view: View,
    is_interrupted: bool,
    discontinuity: Option<Lineage>,
    is_ended: bool,
    waker: Option<Waker>,
}

#[derive(Debug, Default)]
enum View {
    /// The backend has to read the target. Changes until then are part of that snapshot.
    #[default]
    Wanted,
    /// Changes were discarded. The backend reads the target once the consumer asks.
    Forgotten,
    /// An unread snapshot, with all later changes folded in.
    Snapshot(BTreeMap<Name, Entry>, Revision, Lineage),
    /// The unread changes; often none.
    Changes(BTreeMap<Name, Change>, Revision, Lineage),
}

/// What the consumer of a [`WatchBuffer`] finds.
#[derive(Clone, Debug, PartialEq, Eq)]
#[expect(clippy::exhaustive_enums, reason = "a stream has to handle each of them")]
pub enum Polled {
    /// The next event.
    Event(WatchEvent),
    /// The session is over.
    Ended,
    /// Nothing yet.
    Pending,
    /// Nothing until the backend has read a new snapshot. This is said once for each such snapshot.
    SnapshotNeeded,
}

impl WatchBuffer {
    /// How many entries with unread changes it remembers.
    pub const CHANGES_MAX: usize = 1_024;

    /// Puts the whole target in the place of all unread changes.
    pub fn snapshot(
        &mut self,
        entries: impl IntoIterator<Item = Entry>,
        revision: Revision,
        lineage: Lineage,
    ) {
        let entries = entries.into_iter().map(|entry| (entry.key().name().clone(), entry)).collect();
        self.view = View::Snapshot(entries, revision, lineage);
    }

    /// Notes what changed up to `revision`. Changes are ignored while a snapshot is outstanding.
    ///
    /// A [`Change::Touched`] has no value to keep, so it leads to a new snapshot.
    pub fn changed(
        &mut self,
        changes: impl IntoIterator<Item = Change>,
        revision: Revision,
        lineage: Lineage,
    ) {
        let (View::Snapshot(_, at, of) | View::Changes(_, at, of)) = &mut self.view else { return };
        *at = revision;
        *of = lineage;
        changes.into_iter().for_each(|change| self.note(change));
    }

    /// The backend cannot know what happens now. It owes a snapshot.
    pub fn interrupt(&mut self) {
        self.is_interrupted = true;
        self.want_snapshot();
    }

    /// The store is in another history. The backend owes a snapshot, unless the watch
    /// [ends](Self::end).
    pub fn discontinuity(&mut self, lineage: Lineage) {
        self.discontinuity = Some(lineage);
        self.want_snapshot();
    }

    /// Drops the unread changes. The backend owes a snapshot.
    pub fn want_snapshot(&mut self) {
        self.view = View::Wanted;
    }

    /// Drops the unread changes. The backend owes a snapshot once the consumer asks for it.
    pub fn forget(&mut self) {
        if !self.wants_snapshot() {
            self.view = View::Forgotten;
        }
    }

    /// The session is over. Of the unread events the consumer gets only a discontinuity.
    pub fn end(&mut self) {
        self.is_ended = true;
    }

    /// Whether the backend owes a snapshot now, as it does for a new buffer.
    #[must_use]
    pub fn wants_snapshot(&self) -> bool {
        matches!(self.view, View::Wanted)
    }

    /// Whether changes were discarded, and the consumer has not asked since.
    #[must_use]
    pub fn is_forgotten(&self) -> bool {
        matches!(self.view, View::Forgotten)
    }

    /// The waker of a consumer that waits. Wake it after each of the calls above.
    pub fn take_waker(&mut self) -> Option<Waker> {
        self.waker.take()
    }

    /// Takes the next event. Without one it keeps `waker`.
    pub fn poll(&mut self, waker: &Waker) -> Polled {
        if let Some(event) = self.next_event() {
            return Polled::Event(event);
        }
        if self.is_ended {
            return Polled::Ended;
        }
        if !self.waker.as_ref().is_some_and(|kept| kept.will_wake(waker)) {
            self.waker = Some(waker.clone());
        }
        if self.is_forgotten() {
            self.want_snapshot();
            return Polled::SnapshotNeeded;
        }
        Polled::Pending
    }

    fn note(&mut self, change: Change) {
        match (&mut self.view, change) {
            (View::Wanted | View::Forgotten, _) => {}
            (_, Change::Touched(_)) => self.forget(),
            (View::Snapshot(entries, ..), Change::Put(entry)) => {
                entries.insert(entry.key().name().clone(), entry);
            }
            (View::Snapshot(entries, ..), Change::Removed(stamp)) => _ = entries.remove(stamp.key().name()),
            (View::Changes(changes, ..), change) => {
                changes.insert(name_of(&change).clone(), change);
                if changes.len() > Self::CHANGES_MAX {
                    self.forget();
                }
            }
        }
    }

    fn next_event(&mut self) -> Option<WatchEvent> {
        if self.is_ended {
            return self.discontinuity.take().map(WatchEvent::Discontinuity);
        }
        if mem::take(&mut self.is_interrupted) {
            return Some(WatchEvent::Interrupted);
        }
        if let Some(lineage) = self.discontinuity.take() {
            return Some(WatchEvent::Discontinuity(lineage));
        }
        match self.view {
            View::Snapshot(ref mut entries, revision, lineage) => {
                let entries = mem::take(entries).into_values().collect();
                self.view = View::Changes(BTreeMap::new(), revision, lineage);
                Some(WatchEvent::Snapshot { entries, revision, lineage })
            }
            View::Changes(ref mut changes, revision, lineage) if !changes.is_empty() => {
                let changes = mem::take(changes).into_values().collect();
                Some(WatchEvent::Changed { changes, revision, lineage })
            }
            _ => None,
        }
    }
}

fn name_of(change: &Change) -> &Name {
    match change {
        Change::Put(entry) => entry.key().name(),
        Change::Removed(stamp) | Change::Touched(stamp) => stamp.key().name(),
    }
}

/// What the stream of a [`watch_channel`] reports to the backend.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(clippy::exhaustive_enums, reason = "a backend has to handle each of them")]
pub enum WatchNotice {
    /// The consumer fell behind, and waits for a new snapshot.
    SnapshotNeeded,
    /// The consumer dropped the stream.
    Dropped,
}

/// The backend's end of a [`watch_channel`].
#[derive(Clone, Debug)]
pub struct WatchSender(Arc<Mutex<WatchBuffer>>);

impl WatchSender {
    /// Changes the buffer, and wakes the consumer.
    pub fn update<T>(&self, change: impl FnOnce(&mut WatchBuffer) -> T) -> T {
        let mut buffer = lock(&self.0);
        let result = change(&mut buffer);
        let waker = buffer.take_waker();
        drop(buffer);
        waker.into_iter().for_each(Waker::wake);
        result
    }
}

/// A [`WatchBuffer`] that the backend fills, and the stream that empties it.
///
/// The stream calls `notify` on the task of the consumer, with no lock held. It must not block.
pub fn watch_channel(notify: impl FnMut(WatchNotice) + Send + Unpin + 'static) -> (WatchSender, WatchStream) {
    let buffer = Arc::default();
    (WatchSender(Arc::clone(&buffer)), WatchStream::new(Receiver { buffer, notify }))
}

struct Receiver<N: FnMut(WatchNotice)> {
    buffer: Arc<Mutex<WatchBuffer>>,
    notify: N,
}

impl<N: FnMut(WatchNotice) + Unpin> Stream for Receiver<N> {
    type Item = WatchEvent;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<WatchEvent>> {
        let polled = lock(&self.buffer).poll(cx.waker());
        match polled {
            Polled::Event(event) => Poll::Ready(Some(event)),
            Polled::Ended => Poll::Ready(None),
            Polled::Pending => Poll::Pending,
            Polled::SnapshotNeeded => {
                (self.notify)(WatchNotice::SnapshotNeeded);
                Poll::Pending
            }
        }
    }
}

impl<N: FnMut(WatchNotice)> Drop for Receiver<N> {
    fn drop(&mut self) {
        (self.notify)(WatchNotice::Dropped);
    }
}
