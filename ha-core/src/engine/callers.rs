//! The callers of a recipe: those that wait for an answer, and the grants of those that hold one.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use tokio::sync::oneshot;

use super::{Driver, Engine};
use crate::error::Error;
use crate::session::{Grant, LossReason, Shared, admit, closed};
use crate::sync::lock;

/// Callers that wait for a `T`. A machine knows each by its number.
#[derive(Debug)]
pub(crate) struct Callers<T> {
    next: AtomicU64,
    waiting: Mutex<BTreeMap<u64, oneshot::Sender<Result<T, Error>>>>,
}

impl<T> Default for Callers<T> {
    fn default() -> Self {
        Self { next: AtomicU64::new(1), waiting: Mutex::default() }
    }
}

impl<T> Callers<T> {
    /// Adds a caller. Prefer [`Engine::call`], which also sends the request and waits.
    pub(crate) fn register(&self) -> (u64, oneshot::Receiver<Result<T, Error>>) {
        let caller = self.next.fetch_add(1, Ordering::Relaxed);
        let (sender, receiver) = oneshot::channel();
        lock(&self.waiting).insert(caller, sender);
        (caller, receiver)
    }

    pub(crate) fn is_empty(&self) -> bool {
        lock(&self.waiting).is_empty()
    }

    /// Answers `caller`. If it has stopped waiting, this drops the answer, and a guard in the
    /// answer releases itself (R5).
    pub(crate) fn answer(&self, caller: u64, answer: Result<T, Error>) {
        // A guard that is dropped sends a request, so the map must be unlocked by then.
        let sender = lock(&self.waiting).remove(&caller);
        if let Some(sender) = sender {
            drop(sender.send(answer));
        }
    }
}

impl<D: Driver> Engine<D> {
    /// Sends the request of a new caller, and waits for its answer. If the future is dropped, the
    /// machine still carries the request out.
    pub(crate) async fn call<T>(
        self: &Arc<Self>,
        operation: &'static str,
        callers: &Callers<T>,
        request: impl FnOnce(u64) -> D::Request,
    ) -> Result<T, Error> {
        self.shared().refuse_fork(operation, self.name().as_str())?;
        let (caller, answer) = callers.register();
        self.request(request(caller));
        self.or_closed(operation, answer.await.ok())
    }

    /// Like [`call`](Self::call), for a grant. It sends `cancel` if the future is dropped before the
    /// answer (R5).
    pub(crate) async fn call_or_cancel<T>(
        self: &Arc<Self>,
        operation: &'static str,
        callers: &Callers<T>,
        request: impl FnOnce(u64) -> D::Request,
        cancel: fn(u64) -> D::Request,
    ) -> Result<T, Error> {
        admit(self.shared(), operation, self.name().as_str()).await?;
        let (caller, answer) = callers.register();
        let mut guard = CancelOnDrop { engine: self, callers, caller: Some(caller), cancel };
        self.request(request(caller));
        let answer = answer.await;
        guard.caller = None;
        self.or_closed(operation, answer.ok())
    }

    fn or_closed<T>(&self, operation: &'static str, answer: Option<Result<T, Error>>) -> Result<T, Error> {
        let answer = answer.unwrap_or_else(|| Err(closed(operation, self.name().as_str())));
        answer.map_err(|error| self.shared().explain(error))
    }
}

struct CancelOnDrop<'a, D: Driver, T> {
    engine: &'a Arc<Engine<D>>,
    callers: &'a Callers<T>,
    /// `None` once the answer has arrived.
    caller: Option<u64>,
    cancel: fn(u64) -> D::Request,
}

impl<D: Driver, T> Drop for CancelOnDrop<'_, D, T> {
    fn drop(&mut self) {
        if let Some(caller) = self.caller
            && !self.engine.shared().is_forked()
        {
            lock(&self.callers.waiting).remove(&caller);
            self.engine.request((self.cancel)(caller));
        }
    }
}

/// The grants that callers hold, by the machine's number for each.
#[derive(Debug, Default)]
pub(crate) struct Grants(Mutex<BTreeMap<u64, Grant>>);

impl Grants {
    /// Adds a grant, and reports it in events and metrics.
    pub(crate) fn insert(&self, shared: &Shared, number: u64, grant: &Grant) {
        shared.granted(grant.kind(), grant);
        lock(&self.0).insert(number, grant.clone());
    }

    /// Like [`insert`](Self::insert) for each of `grants`, but takes the lock once.
    pub(crate) fn insert_all(&self, shared: &Shared, grants: Vec<(u64, Grant)>) {
        for (_, grant) in &grants {
            shared.granted(grant.kind(), grant);
        }
        lock(&self.0).extend(grants);
    }

    pub(crate) fn get(&self, number: u64) -> Option<Grant> {
        lock(&self.0).get(&number).cloned()
    }

    /// Ends a grant and reports that, unless it has ended before.
    pub(crate) fn end(&self, shared: &Shared, number: u64, reason: LossReason) {
        let grant = lock(&self.0).remove(&number);
        if let Some(grant) = grant {
            grant.end(reason);
            shared.ended(grant.kind(), &grant);
        }
    }

    pub(crate) fn is_empty(&self) -> bool {
        lock(&self.0).is_empty()
    }

    /// All grants, for [`Driver::grants`].
    pub(crate) fn all(&self) -> Vec<(u64, Grant)> {
        lock(&self.0).iter().map(|(number, grant)| (*number, grant.clone())).collect()
    }
}
