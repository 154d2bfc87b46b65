//! What all handles of locks have inside: where to wait for a share.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use tracing::Instrument;

use super::driver::Ports;
use super::held::Held;
use super::record::{Kind, Share};
use super::state::{Patience, Request, State};
use crate::defects::{Bug, planted};
use crate::engine::Engine;
use crate::error::Error;
use crate::names::Name;
use crate::note::Note;
use crate::runtime::Instant;
use crate::session::{Shared, closed};
use crate::visible::Visible;

/// One lock in this process; cheap to clone.
#[derive(Clone)]
pub(super) struct Handle {
    engine: Arc<Engine<State>>,
    pub(super) note: Note,
}

impl Handle {
    pub(super) fn new(shared: &Arc<Shared>, name: Name, kind: Kind) -> Self {
        // Of one name there is an engine for each kind: which of them the queue belongs to is decided there.
        let id: Cow<'static, str> = match kind {
            Kind::Mutex => "mutex".into(),
            Kind::RwLock => "read-write lock".into(),
            Kind::Semaphore { permits } => format!("semaphore of {permits}").into(),
        };
        let engine = shared.recipe(id, &name, || {
            let state = State::new(&name, kind, shared.identity().node.clone(), shared.capabilities());
            Engine::start(shared, name.clone(), state, Ports::new(name.clone(), kind))
        });
        Self { engine, note: Note::default() }
    }

    pub(super) fn name(&self) -> &str {
        self.engine.callers.name().as_str()
    }

    /// Waits as long as it takes.
    pub(super) async fn acquire(&self, share: Share) -> Result<Held, Error> {
        self.acquire_by(share, None).await
    }

    /// Waits at most for `timeout`.
    pub(super) async fn acquire_timeout(&self, share: Share, timeout: Duration) -> Result<Held, Error> {
        self.acquire_by(share, Some(self.engine.shared().runtime().now() + timeout)).await
    }

    /// Waits at most until `deadline`, if there is one.
    pub(super) async fn acquire_by(&self, share: Share, deadline: Option<Instant>) -> Result<Held, Error> {
        let patience = deadline.map_or(Patience::Forever, Patience::Until);
        match self.wait(share, patience).await? {
            Some(held) => Ok(held),
            // Whoever waits is never told that others were first.
            None => Err(closed(self.operation(), self.name())),
        }
    }

    /// Does not wait.
    pub(super) async fn try_acquire(&self, share: Share) -> Result<Option<Held>, Error> {
        self.wait(share, Patience::None).await
    }

    fn operation(&self) -> &'static str {
        self.engine.callers.kind().acquire()
    }

    /// Waits for a guard that is valid when it is handed to the caller: a process that was frozen in between goes on waiting.
    async fn wait(&self, share: Share, patience: Patience) -> Result<Option<Held>, Error> {
        let shared = self.engine.shared();
        shared.refuse_fork(self.operation(), self.name())?;
        let span = tracing::debug_span!(
            "acquire",
            lock = %Visible(self.name()),
            node = %Visible(&shared.identity().node),
            ?share
        );
        let since = shared.runtime().now();
        let answer = self.take_turn(share, patience).instrument(span).await;
        if let Ok(Some(held)) = &answer {
            shared.meters().waited(held.grant().kind(), shared.runtime().now().saturating_since(since));
        }
        answer
    }

    async fn take_turn(&self, share: Share, patience: Patience) -> Result<Option<Held>, Error> {
        let callers = &self.engine.callers;
        let waiter = callers.call(Some(patience));
        let _noted = (!self.note.is_empty()).then(|| Noted::new(self, waiter));
        let cancel = CancelOnDrop { engine: &self.engine, waiter: Some(waiter) };
        let held_here = share.is_whole() && callers.is_held();
        self.engine.request(Request::Acquire { waiter, share, patience });
        loop {
            let answer = callers.answer_to(waiter);
            let answer = if held_here && patience != Patience::None {
                // For whoever looks for a task that waits for itself.
                let lock = Visible(self.name());
                let span = tracing::warn_span!("waiting for a lock that this process holds", %lock);
                answer.instrument(span).await
            } else {
                answer.await
            };
            match answer {
                Some(Ok(Some(held))) if !held.grant().is_valid() && !planted(Bug::ExpiredGrantHandedOut) => {
                    // In its turn: those of this process that asked later are served later.
                    callers.wait_again(waiter, patience);
                    held.give_back(waiter, patience);
                }
                answer => {
                    cancel.disarm();
                    return answer.unwrap_or_else(|| Err(closed(self.operation(), self.name())));
                }
            }
        }
    }
}

/// Lets the queue know the note of a waiter for as long as its call lasts.
struct Noted<'a> {
    engine: &'a Arc<Engine<State>>,
    waiter: u64,
}

impl<'a> Noted<'a> {
    fn new(handle: &'a Handle, waiter: u64) -> Self {
        handle.engine.request(Request::Note { waiter, note: handle.note.clone() });
        Self { engine: &handle.engine, waiter }
    }
}

impl Drop for Noted<'_> {
    fn drop(&mut self) {
        self.engine.request(Request::Note { waiter: self.waiter, note: Note::default() });
    }
}

/// Takes a waiter out of the queue when its future is dropped.
struct CancelOnDrop<'a> {
    engine: &'a Arc<Engine<State>>,
    waiter: Option<u64>,
}

impl CancelOnDrop<'_> {
    fn disarm(mut self) {
        self.waiter = None;
    }
}

impl Drop for CancelOnDrop<'_> {
    fn drop(&mut self) {
        if let Some(waiter) = self.waiter.filter(|_| !self.engine.shared().is_forked()) {
            self.engine.callers.cancel(waiter);
            self.engine.request(Request::Cancel { waiter });
        }
    }
}
