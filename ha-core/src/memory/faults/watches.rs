//! Faults of watches: delays, interruptions, cuts and the notice of a rollback.

use std::pin::Pin;
use std::task::{Context, Poll, ready};

use futures_core::Stream;

use crate::memory::namespace::Namespace;
use crate::memory::store::Wakes;
use crate::memory::watch::{Watch, Watcher, WatcherId};
use crate::runtime::BoxFuture;
use crate::spi::{Lineage, Name, WatchEvent, WatchStream};

/// Puts a new watch under the faults of its node. It starts cut off if the node is.
pub(in crate::memory) fn watch(watch: Watch) -> WatchStream {
    let session = &watch.session;
    session.counters().watches_opened.add();
    session.store().with(|state, _| {
        let node = state.faults.nodes.get(session.faults.node.as_str());
        if let Some(id) = watch.id
            && node.is_some_and(|node| node.cut(session.namespace()).is_some())
        {
            state.namespace_mut(session.namespace()).cut_watch(id);
        }
    });
    WatchStream::new(DelayedWatch { watch, in_transit: None })
}

/// A watch whose items arrive after the reply delay of its node.
struct DelayedWatch {
    watch: Watch,
    /// An item on its way, and the sleep until it arrives.
    in_transit: Option<(WatchEvent, BoxFuture<'static, ()>)>,
}

impl DelayedWatch {
    fn poll_delayed(&mut self, cx: &mut Context<'_>) -> Poll<Option<WatchEvent>> {
        loop {
            if let Some((_, arrival)) = &mut self.in_transit {
                ready!(arrival.as_mut().poll(cx));
                return Poll::Ready(self.in_transit.take().map(|(item, _)| item));
            }
            let Some(item) = ready!(Pin::new(&mut self.watch).poll_next(cx)) else {
                return Poll::Ready(None);
            };
            let delay = self.watch.session.reply_delay();
            // An interruption arrives at once, because it is not a message from the store.
            if delay.is_zero() || matches!(item, WatchEvent::Interrupted) {
                return Poll::Ready(Some(item));
            }
            let runtime = self.watch.session.runtime();
            self.in_transit = Some((item, runtime.sleep_until(runtime.now() + delay)));
        }
    }
}

impl Stream for DelayedWatch {
    type Item = WatchEvent;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<WatchEvent>> {
        let item = self.poll_delayed(cx);
        if matches!(item, Poll::Ready(Some(_))) {
            self.watch.session.counters().watch_items.add();
        }
        item
    }
}

/// The faults that a watcher must pass before its next snapshot or change.
#[derive(Debug)]
pub(in crate::memory) struct Disturbance {
    node: Name,
    /// An `Interrupted` event is due.
    interrupted: bool,
    /// Its node is cut off, so no event reaches it.
    cut: bool,
    /// A `Discontinuity` event for this rollback is due.
    rollback: Option<Lineage>,
}

impl Disturbance {
    pub(in crate::memory) fn new(node: &Name) -> Self {
        Self { node: node.clone(), interrupted: false, cut: false, rollback: None }
    }

    /// Returns the event that precedes the next snapshot or change; `Ready(None)` if there is none.
    pub(in crate::memory) fn poll(&mut self) -> Poll<Option<WatchEvent>> {
        if std::mem::take(&mut self.interrupted) {
            return Poll::Ready(Some(WatchEvent::Interrupted));
        }
        if self.cut {
            return Poll::Pending;
        }
        Poll::Ready(self.rollback.take().map(WatchEvent::Discontinuity))
    }
}

impl Namespace {
    /// Cuts the watches of `node`.
    pub(super) fn cut_watches(&mut self, node: &str, wakes: &mut Wakes) {
        self.disturb(node, wakes, |disturbance| {
            disturbance.interrupted |= !disturbance.cut;
            disturbance.cut = true;
        });
    }

    /// Cuts a watch that is opened while its node is cut off.
    fn cut_watch(&mut self, id: WatcherId) {
        if let Some(watcher) = self.watchers.get_mut(&id) {
            let node = watcher.disturbance.node.clone();
            watcher.disturbance = Disturbance { node, interrupted: true, cut: true, rollback: None };
        }
    }

    /// Resumes the watches of `node`.
    pub(super) fn heal_watches(&mut self, node: &str, wakes: &mut Wakes) {
        let is_cut =
            |watcher: &&mut Watcher| watcher.disturbance.node.as_str() == node && watcher.disturbance.cut;
        for watcher in self.watchers.values_mut().filter(is_cut) {
            watcher.disturbance.cut = false;
            watcher.resynchronize(wakes);
        }
    }

    /// Interrupts the watches of `node` for a moment.
    pub(super) fn interrupt_watches(&mut self, node: &str, wakes: &mut Wakes) {
        self.disturb(node, wakes, |disturbance| disturbance.interrupted |= !disturbance.cut);
    }

    /// Reports a rollback to all watches.
    pub(super) fn report_rollback(&mut self, lineage: Lineage, wakes: &mut Wakes) {
        for watcher in self.watchers.values_mut() {
            watcher.disturbance.rollback = Some(lineage);
            watcher.resynchronize(wakes);
        }
    }

    fn disturb(&mut self, node: &str, wakes: &mut Wakes, change: impl Fn(&mut Disturbance)) {
        let of_node = |watcher: &&mut Watcher| watcher.disturbance.node.as_str() == node;
        for watcher in self.watchers.values_mut().filter(of_node) {
            change(&mut watcher.disturbance);
            watcher.resynchronize(wakes);
        }
    }
}
