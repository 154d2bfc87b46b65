//! The watches of a session. After one read, each reports how the replica changes.

use std::collections::BTreeMap;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use futures_core::Stream;

use super::replica::Replica;
use crate::backend::{Polled, WatchBuffer};
use crate::memory::Contents;
use crate::runtime::Backoff;
use crate::spi::{Change, Key, Lineage, WatchEvent, WatchStream, WatchTarget};

#[derive(Debug, Default)]
pub(super) struct Watchers {
    buffers: BTreeMap<WatchTarget, BTreeMap<u64, WatchBuffer>>,
    opened: u64,
    is_interrupted: bool,
    is_ended: bool,
    wakers: Vec<Waker>,
}

impl Watchers {
    /// Reports the changes that led to `contents`.
    pub(super) fn report(&mut self, changes: impl Iterator<Item = Change>, contents: Contents<'_>) {
        if self.is_ended || self.buffers.is_empty() {
            return;
        }
        for change in changes {
            let key = key_of(&change);
            for target in [WatchTarget::Entry(key.clone()), WatchTarget::Collection(key.collection().clone())]
            {
                for buffer in self.buffers.get_mut(&target).into_iter().flat_map(BTreeMap::values_mut) {
                    buffer.changed([change.clone()], contents.revision, contents.lineage);
                    self.wakers.extend(buffer.take_waker());
                }
            }
        }
    }

    /// The store cannot be read.
    pub(super) fn interrupt(&mut self) {
        if !self.is_interrupted {
            self.is_interrupted = true;
            self.each(|_, buffer| buffer.interrupt());
        }
    }

    /// The store was read, and had these `contents`.
    pub(super) fn resume(&mut self, contents: Contents<'_>) {
        if std::mem::take(&mut self.is_interrupted) {
            self.each(|target, buffer| fill(buffer, target, contents));
        }
    }

    /// Ends all watches, after a discontinuity if the store is in the `next` generation.
    pub(super) fn end(&mut self, next: Option<Lineage>) {
        self.is_ended = true;
        self.each(|_, buffer| {
            next.into_iter().for_each(|next| buffer.discontinuity(next));
            buffer.end();
        });
    }

    pub(super) fn take_wakers(&mut self) -> Vec<Waker> {
        std::mem::take(&mut self.wakers)
    }

    fn each(&mut self, change: impl Fn(&WatchTarget, &mut WatchBuffer)) {
        for (target, buffers) in &mut self.buffers {
            for buffer in buffers.values_mut() {
                change(target, buffer);
                self.wakers.extend(buffer.take_waker());
            }
        }
    }

    fn open(&mut self, target: &WatchTarget) -> u64 {
        let mut buffer = WatchBuffer::default();
        if self.is_ended {
            buffer.end();
        } else if self.is_interrupted {
            buffer.interrupt();
        }
        self.opened += 1;
        self.buffers.entry(target.clone()).or_default().insert(self.opened, buffer);
        self.opened
    }

    /// Gives a new watch its snapshot if the store was read. Returns whether it still waits for one.
    fn start(&mut self, target: &WatchTarget, id: u64, read: Option<Contents<'_>>) -> bool {
        let buffer = self.buffers.get_mut(target).and_then(|buffers| buffers.get_mut(&id));
        let Some(buffer) = buffer.filter(|buffer| buffer.wants_snapshot() && !self.is_ended) else {
            return false;
        };
        match read {
            Some(contents) => {
                fill(buffer, target, contents);
                self.wakers.extend(buffer.take_waker());
            }
            None => self.interrupt(),
        }
        read.is_none()
    }

    /// Returns the buffer, whose waker must be dropped outside the lock.
    fn close(&mut self, target: &WatchTarget, id: u64) -> Option<WatchBuffer> {
        let buffers = self.buffers.get_mut(target)?;
        let closed = buffers.remove(&id);
        if buffers.is_empty() {
            self.buffers.remove(target);
        }
        closed
    }
}

fn key_of(change: &Change) -> &Key {
    match change {
        Change::Put(entry) => entry.key(),
        Change::Removed(stamp) | Change::Touched(stamp) => stamp.key(),
    }
}

fn fill(buffer: &mut WatchBuffer, target: &WatchTarget, contents: Contents<'_>) {
    buffer.snapshot(contents.matching(target), contents.revision, contents.lineage);
}

pub(super) fn open(replica: &Arc<Replica>, target: WatchTarget) -> WatchStream {
    let target = match target {
        WatchTarget::Touches(key) => WatchTarget::Entry(key),
        target => target,
    };
    let id = replica.with_view(|view, _| view.watchers.open(&target));
    replica.context.spawn("start-watch", start(Arc::clone(replica), target.clone(), id));
    WatchStream::new(Watch { replica: Arc::clone(replica), target, id })
}

/// The first snapshot is linearizable, so it follows a read. The replica alone may be stale.
async fn start(replica: Arc<Replica>, target: WatchTarget, id: u64) {
    let mut backoff = Backoff::patient();
    loop {
        let is_read = replica.fresh("watch").await.is_ok();
        let still_waits = replica.with_view(|view, lineage| {
            view.watchers.start(&target, id, is_read.then(|| view.latest.state.contents(lineage)))
        });
        if !still_waits {
            return;
        }
        backoff.wait(&**replica.context.runtime()).await;
    }
}

struct Watch {
    replica: Arc<Replica>,
    target: WatchTarget,
    id: u64,
}

impl Stream for Watch {
    type Item = WatchEvent;

    fn poll_next(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<WatchEvent>> {
        self.replica.with_view(|view, lineage| {
            let buffers = view.watchers.buffers.get_mut(&self.target);
            let Some(buffer) = buffers.and_then(|buffers| buffers.get_mut(&self.id)) else {
                return Poll::Ready(None);
            };
            loop {
                match buffer.poll(cx.waker()) {
                    Polled::Event(event) => return Poll::Ready(Some(event)),
                    Polled::Ended => return Poll::Ready(None),
                    Polled::Pending => return Poll::Pending,
                    Polled::SnapshotNeeded => fill(buffer, &self.target, view.latest.state.contents(lineage)),
                }
            }
        })
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        drop(self.replica.with_view(|view, _| view.watchers.close(&self.target, self.id)));
    }
}
