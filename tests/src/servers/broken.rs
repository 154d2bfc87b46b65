//! Backends with one planted defect each. They show that the tests on real servers can fail.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use async_trait::async_trait;
use futures_core::Stream;
use ha_core::Error;
use ha_core::spi::{
    Backend, Lineage, Outcome, Renewal, Session, SessionRequest, Txn, WatchEvent, WatchStream, WatchTarget,
};

use crate::wrap::{self, Hooks};

/// The node that [renews blindly](Defect::RenewsBlindly). All other nodes renew correctly.
pub const BLIND: &str = "blind";

/// A defect of a backend.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Defect {
    /// Each commit is sent once more, a second later.
    Repeats,
    /// A watch never reports the changes that it missed during an interruption.
    PassesOverGaps,
    /// The node [`BLIND`] reports renewals as successful without sending them, and never notices
    /// the end of its session.
    RenewsBlindly,
}

/// Wraps `backend` so that it has `defect`.
#[must_use]
pub fn with(defect: Defect, backend: Arc<dyn Backend>) -> Arc<dyn Backend> {
    wrap::with_hooks(backend, Arc::new(Broken { defect }))
}

/// Runs a test that must fail, and returns its panic message.
///
/// # Panics
/// If the test passes.
#[track_caller]
pub fn failure_of(what: impl FnOnce()) -> String {
    let failure: Box<dyn Any + Send> = match catch_unwind(AssertUnwindSafe(what)) {
        Ok(()) => panic!("the test passes in spite of the defect"),
        Err(failure) => failure,
    };
    match failure.downcast::<String>() {
        Ok(message) => *message,
        Err(other) => other.downcast::<&str>().map(|message| (*message).to_owned()).unwrap_or_default(),
    }
}

/// Runs a test that must fail with `words` in its message.
///
/// # Panics
/// If the test passes. Any other failure is passed on, so a timeout stays a timeout.
#[track_caller]
pub fn fails_with(words: &str, what: impl FnOnce()) {
    let failure = failure_of(what);
    if !failure.contains(words) {
        resume_unwind(Box::new(failure));
    }
}

/// The hooks of a session without a defect.
#[derive(Debug)]
struct Sound;

impl Hooks for Sound {}

#[derive(Debug)]
struct Broken {
    defect: Defect,
}

#[async_trait]
impl Hooks for Broken {
    fn for_session(&self, request: &SessionRequest) -> Option<Arc<dyn Hooks>> {
        let is_sound = self.defect == Defect::RenewsBlindly && request.node.as_str() != BLIND;
        if is_sound { Some(Arc::new(Sound)) } else { None }
    }

    async fn on_renew(&self, session: &Arc<dyn Session>) -> Result<Renewal, Error> {
        if self.defect == Defect::RenewsBlindly {
            return Ok(Renewal::new(Lineage::default()));
        }
        session.renew().await
    }

    async fn on_commit(&self, session: &Arc<dyn Session>, txn: Txn) -> Result<Outcome, Error> {
        let outcome = session.commit(txn.clone()).await;
        if self.defect == Defect::Repeats {
            let session = Arc::clone(session);
            tokio::spawn(async move {
                tokio::time::sleep(Duration::from_secs(1)).await;
                drop(session.commit(txn).await);
            });
        }
        outcome
    }

    fn on_watch(&self, session: &Arc<dyn Session>, target: WatchTarget) -> WatchStream {
        WatchStream::new(BrokenWatch { stream: session.watch(target), defect: self.defect, has_begun: false })
    }
}

struct BrokenWatch {
    stream: WatchStream,
    defect: Defect,
    has_begun: bool,
}

impl Stream for BrokenWatch {
    type Item = WatchEvent;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<WatchEvent>> {
        loop {
            let item = ready!(Pin::new(&mut self.stream).poll_next(cx));
            let is_gap = matches!(item, Some(WatchEvent::Interrupted | WatchEvent::Snapshot { .. }));
            match (self.defect, &item) {
                (Defect::PassesOverGaps, _) if is_gap && self.has_begun => {}
                (Defect::RenewsBlindly, None) => return Poll::Pending,
                _ => {
                    self.has_begun = true;
                    return Poll::Ready(item);
                }
            }
        }
    }
}
