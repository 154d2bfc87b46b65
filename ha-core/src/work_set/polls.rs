//! How a runner or a stream gets the polls of [kept](WorkSet::keep) items, which the machine holds.
//!
//! It asks for them with a call of their own. So its call for new items stays waiting, and causes no
//! request. It makes both calls whenever it has room, so neither starves the other.

use std::sync::Arc;
use std::task::{Context, Poll, ready};

use super::WorkSet;
use super::claim::Ticket;
use super::options::Policy;
use super::state::{Request, State, Want};
use crate::engine::Engine;
use crate::error::{Error, ErrorKind};
use crate::runtime::BoxFuture;

/// Lets the machine keep items until it is dropped.
pub(super) struct Polls {
    engine: Arc<Engine<State>>,
    policy: Policy,
    call: Option<BoxFuture<'static, Result<Vec<Ticket>, Error>>>,
}

impl Polls {
    /// Returns `None` if `work` keeps no items.
    pub(super) fn begin<T>(work: &WorkSet<T>) -> Result<Option<Self>, Error> {
        let policy = work.policy;
        if policy.keep == 0 {
            return Ok(None);
        }
        if policy.retry.max_abandons <= 1 {
            let reason = "a `max_abandons` of 1 forbids an attempt after a crash, but a crash does not count \
                          against a kept item; raise `max_abandons`, or do without `keep`";
            return Err(work.error(ErrorKind::InvalidInput, "keep the items of", reason));
        }
        work.engine.request(Request::KeepMore(policy.keep));
        Ok(Some(Self { engine: Arc::clone(&work.engine), policy, call: None }))
    }

    pub(super) fn is_asking(&self) -> bool {
        self.call.is_some()
    }

    /// Asks for polls for `room` free handlers and the prefetch, unless an earlier call still waits.
    pub(super) fn ask(&mut self, room: usize) {
        let limit = room.saturating_add(self.policy.prefetch());
        self.call.get_or_insert_with(|| {
            let engine = Arc::clone(&self.engine);
            let policy = self.policy;
            let request = move |caller| Request::Poll(Want { caller, limit, waits: true, policy });
            let cancel = |caller| Request::Cancel { caller };
            Box::pin(async move {
                engine.call_or_cancel("poll items", &engine.callers.claims, request, cancel).await
            })
        });
    }

    /// Polls the answer to [`ask`](Self::ask). It is pending if nothing was asked.
    pub(super) fn poll_due(&mut self, cx: &mut Context<'_>) -> Poll<Result<Vec<Ticket>, Error>> {
        let Some(call) = &mut self.call else { return Poll::Pending };
        let due = ready!(call.as_mut().poll(cx));
        self.call = None;
        Poll::Ready(due)
    }

    pub(super) fn stop_asking(&mut self) {
        self.call = None;
    }
}

impl Drop for Polls {
    fn drop(&mut self) {
        self.stop_asking();
        self.engine.request(Request::KeepFewer(self.policy.keep));
    }
}
