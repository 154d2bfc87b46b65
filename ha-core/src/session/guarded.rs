//! Runs work for as long as its grant is valid. All recipes that run work use this.

use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;

use super::grant::Grant;
use super::lifetime::Lifetime;
use crate::defects::{Bug, planted};

/// Runs `work` until it ends or the grant is lost. In both cases it is dropped before this returns.
pub(crate) fn guarded<T>(grant: &Grant, work: impl Future<Output = T>) -> impl Future<Output = Option<T>> {
    guarded_as(format!("{} \"{}\"", grant.kind(), grant.name()), grant, work)
}

/// Like [`guarded`]. `what` names the work in the report of an overrun.
pub(crate) async fn guarded_as<T>(what: String, grant: &Grant, work: impl Future<Output = T>) -> Option<T> {
    // Declared first and so dropped last: the work counts as running until it is gone, also in a
    // panic.
    let _running = Running::start(grant.life(), what);
    let mut work = pin!(work);
    let mut lost = pin!(grant.lost());
    poll_fn(|cx| {
        if lost.as_mut().poll(cx).is_ready() {
            return Poll::Ready(None);
        }
        // After a freeze this task can run before the one that reports the loss.
        if !grant.is_valid() && !planted(Bug::WorkPolledAfterDeadline) {
            return Poll::Pending;
        }
        work.as_mut().poll(cx).map(Some)
    })
    .await
}

/// Registers guarded work while it runs, so that the session can detect an overrun.
struct Running {
    life: Arc<Lifetime>,
    id: u64,
}

impl Running {
    fn start(life: &Arc<Lifetime>, what: String) -> Self {
        Self { life: Arc::clone(life), id: life.work_started(what) }
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        if !self.life.is_forked() {
            self.life.work_ended(self.id);
        }
    }
}
