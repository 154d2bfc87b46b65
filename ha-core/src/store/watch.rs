//! Follows entries through losses of the session.

use std::fmt;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{self, Poll, Waker};

use futures_core::{FusedStream, Stream};

use super::buffer::Buffer;
use crate::engine::{Context, Driver, Engine, Input, Machine, Output};
use crate::names::Name;
use crate::session::{Lifetime, Shared};
use crate::spi::{WatchEvent, WatchTarget};
use crate::stored::Kind;
use crate::sync::lock;
use crate::time::Instant;

/// Yields the changes of an entry or a collection of the [store](super). Get one from
/// [`Entries::watch`](super::Entries::watch).
///
/// # Guarantees
/// * The first item is a `Snapshot`, perhaps after `Interrupted`.
/// * The watch continues through outages and losses of the session. It then yields `Interrupted`,
///   and a new `Snapshot` once it knows the state again.
/// * `Discontinuity` reports a rollback. A `Snapshot` of the new generation follows.
/// * Every committed state is delivered, or a later state of the same entry is. An entry that was
///   deleted and created again has a greater [`created`](super::Entry::created).
/// * The watch never goes back, unless the store is rolled back.
/// * A slow or idle reader costs memory for the collection and a thousand changes. It then gets a
///   `Snapshot` instead of the changes.
///
/// # Not promised
/// Intermediate states may be skipped, and a watch does not show why an entry vanished. An event
/// gives no right to act, so guard a write that depends on it with the entry's stamp.
pub struct Watch {
    engine: Arc<Engine<State>>,
    has_ended: bool,
}

impl Watch {
    pub(crate) fn open(shared: &Arc<Shared>, target: WatchTarget) -> Self {
        Self {
            engine: Engine::start(
                shared,
                Kind::Collection,
                Name::internal("store"),
                State(target),
                Mutex::default(),
            ),
            has_ended: false,
        }
    }

    /// Waits for the next item. Returns `None` after a shutdown.
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub async fn next(&mut self) -> Option<WatchEvent> {
        poll_fn(|cx| Pin::new(&mut *self).poll_next(cx)).await
    }

    fn poll(&self, cx: &task::Context<'_>) -> Poll<Option<WatchEvent>> {
        if self.engine.shared().is_forked() {
            return Poll::Ready(None);
        }
        let mut reader = lock(&self.engine.callers);
        if let Some(event) = reader.buffer.pop() {
            return Poll::Ready(Some(event));
        }
        if reader.has_ended {
            return Poll::Ready(None);
        }
        let replaced = reader.waker.replace(cx.waker().clone());
        drop(reader);
        // Dropping a waker can run code of its executor.
        drop(replaced);
        Poll::Pending
    }
}

impl Stream for Watch {
    type Item = WatchEvent;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut task::Context<'_>) -> Poll<Option<WatchEvent>> {
        let polled = self.poll(cx);
        self.has_ended = matches!(polled, Poll::Ready(None));
        polled
    }
}

impl FusedStream for Watch {
    fn is_terminated(&self) -> bool {
        self.has_ended
    }
}

impl fmt::Debug for Watch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Watch").finish_non_exhaustive()
    }
}

enum Delivery {
    Event(WatchEvent),
    Interrupted,
    Ended,
}

/// Opens a watch on one target in each session. It has no other state: the [`Buffer`] has the rest.
struct State(WatchTarget);

impl Machine for State {
    type Request = ();
    type Delivery = Delivery;

    const SERVES_WORK: bool = true;

    fn on_input(&mut self, input: Input<()>, _: &Context<'_>, out: &mut Vec<Output<Delivery>>) {
        match input {
            Input::SessionUp { .. } => out.push(Output::Watch { watch_id: 0, target: self.0.clone() }),
            Input::SessionDown => out.push(Output::Deliver(Delivery::Interrupted)),
            Input::Watched { event, .. } => out.push(Output::Deliver(Delivery::Event(event))),
            Input::Rollback { .. } => {
                // Another answer has revealed the rollback. The view may be wrong until the watch
                // reports it too.
                out.extend([Output::Deliver(Delivery::Interrupted), Output::Reconciled]);
            }
            Input::Closing => out.push(Output::Deliver(Delivery::Ended)),
            Input::Committed { .. }
            | Input::Listed { .. }
            | Input::Stale { .. }
            | Input::Tick
            | Input::Request(()) => {}
        }
    }

    fn next_wake(&self) -> Option<Instant> {
        None
    }

    fn is_idle(&self) -> bool {
        true
    }
}

/// The only reader of a watch. It consumes events and is polled as a `Stream`, so it keeps a waker
/// instead of using [`Latest`](crate::engine::Latest).
#[derive(Default)]
struct Reader {
    buffer: Buffer,
    has_ended: bool,
    waker: Option<Waker>,
}

impl Driver for State {
    type Callers = Mutex<Reader>;

    fn deliver(engine: &Arc<Engine<Self>>, delivery: Delivery, _: Option<&Arc<Lifetime>>) {
        let waker = {
            let mut reader = lock(&engine.callers);
            match delivery {
                Delivery::Event(event) => reader.buffer.push(event),
                Delivery::Interrupted => reader.buffer.interrupt(),
                Delivery::Ended => reader.has_ended = true,
            }
            reader.waker.take()
        };
        if let Some(waker) = waker {
            waker.wake();
        }
    }
}
