//! Lets a retry loop outside an engine report its stall.

use std::sync::{Arc, Mutex};

use super::{Access, Progress, Stall, Subject};
use crate::error::Error;
use crate::session::{Listener, Shared, Signal};
use crate::stored::Kind;
use crate::sync::lock;
use crate::time::Instant;

/// The attempts of one loop. Its stall ends when this is dropped.
pub(crate) struct Retries {
    shared: Arc<Shared>,
    id: u64,
    recipe: &'static str,
    name: String,
    progress: Mutex<Progress>,
}

impl Retries {
    pub(crate) fn new(shared: &Arc<Shared>, kind: Kind, name: &str) -> Arc<Self> {
        let id = shared.next_listener();
        let name = name.to_owned();
        let progress = Mutex::default();
        let retries =
            Arc::new(Self { shared: Arc::clone(shared), id, recipe: kind.name_in_stalls(), name, progress });
        shared.register(id, Arc::<Self>::downgrade(&retries));
        retries
    }

    /// Notes the failure of an attempt that may rightly take long.
    pub(crate) fn failed(&self, error: &Error) {
        lock(&self.progress).note(error, Access::Change, self.shared.runtime().now());
    }

    /// Runs one attempt, and notes how it ends.
    pub(crate) async fn attempt<T>(
        &self,
        request: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, Error> {
        let subject = Subject::Request(0);
        lock(&self.progress).await_answer(subject, Access::Change);
        let result = request.await;
        match &result {
            Ok(_) => lock(&self.progress).on_success(subject),
            Err(error) => lock(&self.progress).on_failure(subject, error, self.shared.runtime().now()),
        }
        result
    }
}

impl Listener for Retries {
    /// The loop holds no grant, so it has nothing to reconcile.
    fn signal(self: Arc<Self>, signal: Signal) {
        if let Signal::Rollback(lineage) = signal {
            self.shared.reconciled(self.id, lineage.generation());
        }
    }

    fn is_idle(&self) -> bool {
        true
    }

    fn stall(&self, now: Instant) -> Option<Stall> {
        let trouble = lock(&self.progress).check(now, self.shared.identity().ttl, false)?;
        Some(trouble.into_stall(self.recipe, &self.name, &self.shared))
    }
}

impl Drop for Retries {
    fn drop(&mut self) {
        self.shared.deregister(self.id);
    }
}
