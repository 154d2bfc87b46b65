//! What all guards of locks have inside: a place that is held.

use std::future::Future;
use std::sync::Arc;

use super::record::Share;
use super::state::{Patience, Request, State};
use crate::defects::{Bug, planted};
use crate::engine::Engine;
use crate::error::{Error, ErrorKind};
use crate::session::{Grant, LossReason, closed};

/// A place that is held. Dropping it releases it in the background.
pub(super) struct Held {
    engine: Arc<Engine<State>>,
    entry: u64,
    share: Share,
    grant: Grant,
    released: bool,
}

impl Held {
    pub(super) fn new(engine: Arc<Engine<State>>, entry: u64, share: Share, grant: Grant) -> Self {
        Self { engine, entry, share, grant, released: false }
    }

    pub(super) fn entry(&self) -> u64 {
        self.entry
    }

    pub(super) fn grant(&self) -> &Grant {
        &self.grant
    }

    /// The permits that it has of a semaphore.
    pub(super) fn weight(&self) -> u32 {
        if let Share::Permits(weight) = self.share { weight } else { 0 }
    }

    /// Releases it at once; the future returns when others can have it.
    pub(super) fn release(mut self) -> impl Future<Output = ()> {
        let release = (!self.engine.shared().is_forked()).then(|| {
            let caller = self.engine.callers.call(None);
            self.let_go(Some(caller));
            Releasing { engine: Arc::clone(&self.engine), caller }
        });
        async move {
            if let Some(release) = release {
                // An answer that cannot come any more means that the session is over.
                drop(release.engine.callers.answer_to(release.caller).await);
            }
        }
    }

    /// What ends the grant without giving the place back: that is left to the guard.
    pub(super) fn ending(&self) -> Ending {
        Ending { engine: Arc::clone(&self.engine), entry: self.entry }
    }

    fn end(&self, reason: LossReason) {
        end(&self.engine, self.entry, reason);
    }

    /// Goes on as a reader.
    pub(super) async fn downgrade(mut self) -> Result<Self, Error> {
        self.engine.shared().refuse_fork("downgrade write lock", self.engine.callers.name().as_str())?;
        if self.grant.loss() == Some(LossReason::Requested) {
            return Err(Error::new(ErrorKind::SessionLost, "downgrade write lock")
                .on(format_args!("{:?}", self.grant.name()))
                .because("an operator asked to let go; nothing is held, acquire it again"));
        }
        // From here on the answer has the place, not this guard.
        self.released = true;
        self.end(LossReason::Downgraded);
        let caller = self.engine.callers.call(None);
        let mut abandoned = Abandoned { engine: &self.engine, entry: self.entry, caller: Some(caller) };
        self.engine.request(Request::Downgrade { entry: self.entry, caller });
        let answer = self.engine.callers.answer_to(caller).await;
        abandoned.caller = None;
        let gone = || closed("downgrade write lock", self.engine.callers.name().as_str());
        match answer {
            Some(Ok(held)) => held.ok_or_else(gone),
            Some(Err(error)) => Err(error),
            None => Err(gone()),
        }
    }

    /// Its grant ran out before anybody had it: `waiter`, for whom it was, goes on waiting, before those who asked later.
    pub(super) fn give_back(mut self, waiter: u64, patience: Patience) {
        self.released = true;
        self.end(LossReason::Released);
        let (entry, share) = (self.entry, self.share);
        if self.grant.loss() == Some(LossReason::Requested) {
            // The session is well, so the waiter must not wait for the next one.
            self.engine.request(Request::Release { entry, caller: None });
            return self.engine.request(Request::Acquire { waiter, share, patience });
        }
        self.engine.request(Request::Undelivered { entry, waiter, share, patience });
    }

    fn let_go(&mut self, caller: Option<u64>) {
        self.released = true;
        self.end(LossReason::Released);
        self.engine.request(Request::Release { entry: self.entry, caller });
    }
}

impl Drop for Held {
    fn drop(&mut self) {
        if !self.released && !self.engine.shared().is_forked() && !planted(Bug::DropKeepsLock) {
            self.let_go(None);
        }
    }
}

/// Ends a grant whose guard is somewhere else.
pub(super) struct Ending {
    engine: Arc<Engine<State>>,
    entry: u64,
}

impl Ending {
    pub(super) fn end(&self, reason: LossReason) {
        end(&self.engine, self.entry, reason);
    }
}

fn end(engine: &Engine<State>, entry: u64, reason: LossReason) {
    if engine.shared().is_forked() {
        return;
    }
    if let Some(grant) = engine.callers.end(entry, reason) {
        engine.shared().ended(grant.kind(), &grant);
    }
}

/// Whoever waits until others can have it. Not waiting any more changes nothing.
struct Releasing {
    engine: Arc<Engine<State>>,
    caller: u64,
}

impl Drop for Releasing {
    fn drop(&mut self) {
        if !self.engine.shared().is_forked() {
            self.engine.callers.cancel(self.caller);
        }
    }
}

/// Releases the place when the future of a downgrade is dropped.
struct Abandoned<'a> {
    engine: &'a Arc<Engine<State>>,
    entry: u64,
    caller: Option<u64>,
}

impl Drop for Abandoned<'_> {
    fn drop(&mut self) {
        if let Some(caller) = self.caller.filter(|_| !self.engine.shared().is_forked()) {
            self.engine.callers.cancel(caller);
            self.engine.request(Request::Release { entry: self.entry, caller: None });
        }
    }
}
