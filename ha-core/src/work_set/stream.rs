//! A stream of claims, with a limit on how many are held at once.

use std::fmt;
use std::future::poll_fn;
use std::ops::Deref;
use std::pin::Pin;
use std::sync::{Mutex, PoisonError};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use futures_core::FusedStream;
use futures_util::stream::FuturesUnordered;
use futures_util::{Stream, StreamExt};
use serde::de::DeserializeOwned;
use tokio::sync::oneshot;

use super::claim::Ticket;
use super::polls::Polls;
use super::unstarted::Unstarted;
use super::{Claim, Settled, WorkSet};
use crate::error::Error;
use crate::runtime::BoxFuture;
use crate::session::{Grant, LossReason};

/// Hands out claims one by one: see [`WorkSet::stream`].
///
/// As a [`Stream`] it ends after an error. A stream that was polled keeps waiting for items, and
/// holds those that arrive until it is polled again or dropped.
#[must_use = "items are claimed by `next`"]
pub struct Claims<T> {
    work: WorkSet<T>,
    /// The handle's deadline. It begins when a claim is handed out, not while it waits here.
    deadline: Option<Duration>,
    max_in_flight: usize,
    /// The mutex only makes the stream `Sync`, and is never locked.
    futures: Mutex<Futures>,
    has_failed: bool,
}

#[derive(Default)]
struct Futures {
    /// One for each claim in flight, which ends when the claim no longer counts.
    in_flight: FuturesUnordered<BoxFuture<'static, ()>>,
    /// The call that waits for items.
    claiming: Option<BoxFuture<'static, Result<Vec<Ticket>, Error>>>,
    polls: Option<Polls>,
    waiting: Unstarted,
}

impl<T: DeserializeOwned> Claims<T> {
    pub(super) fn new(mut work: WorkSet<T>, max_in_flight: usize) -> Self {
        let max_in_flight = max_in_flight.max(1);
        let deadline = work.policy.deadline.take();
        Self { work, deadline, max_in_flight, futures: Mutex::default(), has_failed: false }
    }

    /// Returns the next claim. Waits while the limit is reached, and while no item is ready.
    ///
    /// A lost claim does not count, so a handler that hangs beyond its deadline does not block
    /// other items.
    ///
    /// # Errors
    /// As [`WorkSet::next`], and `InvalidInput` for [`keep`](WorkSet::keep) with a `max_abandons` of 1.
    ///
    /// # Cancel safety
    /// Dropping the future loses nothing. An item that was claimed for it comes with the next call,
    /// or is given back.
    pub async fn next(&mut self) -> Result<InFlight<T>, Error> {
        let waiting = StopOnDrop(self);
        let claim = poll_fn(|cx| waiting.0.poll_claim(cx)).await;
        // After the poll of a kept item, a new call for items would cost a request.
        std::mem::forget(waiting);
        claim
    }

    /// Converts this into a plain [`Stream`].
    pub fn into_stream(self) -> impl Stream<Item = Result<InFlight<T>, Error>> {
        self
    }

    fn poll_claim(&mut self, cx: &mut Context<'_>) -> Poll<Result<InFlight<T>, Error>> {
        self.work.refuse_observer("claim items of")?;
        let Futures { in_flight, claiming, polls, waiting } =
            self.futures.get_mut().unwrap_or_else(PoisonError::into_inner);
        if polls.is_none() {
            *polls = Polls::begin(&self.work)?;
        }
        loop {
            while in_flight.poll_next_unpin(cx) == Poll::Ready(Some(())) {}
            // Polls may have taken the room that these items were claimed for.
            if let Some(Poll::Ready(claimed)) = claiming.as_mut().map(|call| call.as_mut().poll(cx)) {
                *claiming = None;
                waiting.extend(claimed?);
            }
            if let Some(Poll::Ready(due)) = polls.as_mut().map(|polls| polls.poll_due(cx)) {
                waiting.extend(due?);
            }
            waiting.poll_patience(cx);
            if self.work.engine.shared().is_shutting_down() {
                waiting.give_back();
            }
            let room = self.max_in_flight - in_flight.len();
            if room == 0 {
                return Poll::Pending;
            }
            while waiting.may_begin() {
                let Some(claim) = waiting.pop().and_then(Claim::decode) else { continue };
                let (permit, dropped) = oneshot::channel();
                in_flight.push(Box::pin(until_free(claim.grant(), dropped)));
                self.deadline.inspect(|span| claim.ticket().start_deadline(*span));
                // The stream may not be polled again, and an answer would then be stuck.
                polls.iter_mut().for_each(Polls::stop_asking);
                return Poll::Ready(Ok(InFlight { claim, permit }));
            }
            if claiming.is_some() && polls.as_ref().is_none_or(Polls::is_asking) {
                return Poll::Pending;
            }
            claiming.get_or_insert_with(|| self.work.next_tickets(room));
            polls.iter_mut().for_each(|polls| polls.ask(room));
        }
    }
}

impl<T: DeserializeOwned> Stream for Claims<T> {
    type Item = Result<InFlight<T>, Error>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        if self.has_failed {
            return Poll::Ready(None);
        }
        let claim = ready!(self.poll_claim(cx));
        self.has_failed = claim.is_err();
        Poll::Ready(Some(claim))
    }
}

impl<T: DeserializeOwned> FusedStream for Claims<T> {
    fn is_terminated(&self) -> bool {
        self.has_failed
    }
}

// No payload is ever pinned.
impl<T> Unpin for Claims<T> {}

/// Stops waiting for items when the future of [`Claims::next`] is dropped (R5).
struct StopOnDrop<'a, T>(&'a mut Claims<T>);

impl<T> Drop for StopOnDrop<'_, T> {
    fn drop(&mut self) {
        let Futures { claiming, polls, .. } =
            self.0.futures.get_mut().unwrap_or_else(PoisonError::into_inner);
        *claiming = None;
        polls.iter_mut().for_each(Polls::stop_asking);
    }
}

/// Waits until the `InFlight` is dropped, or its claim is lost. A completed claim still counts.
async fn until_free(grant: Grant, dropped: oneshot::Receiver<()>) {
    let lost = async {
        if grant.lost().await == LossReason::Released {
            std::future::pending::<()>().await;
        }
    };
    tokio::select! {
        biased;
        _ = dropped => {}
        () = lost => {}
    }
}

impl<T> fmt::Debug for Claims<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Claims").field("name", &self.work.name()).finish_non_exhaustive()
    }
}

/// A claim of a stream. It derefs to [`Claim`], and dropping it makes room for the next one.
#[derive(Debug)]
#[must_use = "dropping a claim gives the item back; complete it, or take the claim out"]
pub struct InFlight<T> {
    claim: Claim<T>,
    permit: oneshot::Sender<()>,
}

impl<T> InFlight<T> {
    /// Takes the claim out, which makes room for the next one at once.
    pub fn into_claim(self) -> Claim<T> {
        drop(self.permit);
        self.claim
    }

    /// Ends the claim by [`Claim::fail`].
    ///
    /// # Errors
    /// As [`Claim::fail`].
    ///
    /// # Cancel safety
    /// The request continues in the background.
    pub async fn fail(self, reason: impl fmt::Display) -> Result<Settled, Error> {
        self.into_claim().fail(reason).await
    }

    /// Ends the claim by [`Claim::bury`].
    ///
    /// # Errors
    /// As [`Claim::fail`].
    ///
    /// # Cancel safety
    /// The request continues in the background.
    pub async fn bury(self, reason: impl fmt::Display) -> Result<Settled, Error> {
        self.into_claim().bury(reason).await
    }

    /// Ends the claim by [`Claim::retry_after`].
    ///
    /// # Errors
    /// As [`Claim::fail`].
    ///
    /// # Cancel safety
    /// The request continues in the background.
    pub async fn retry_after(self, delay: Duration, reason: impl fmt::Display) -> Result<Settled, Error> {
        self.into_claim().retry_after(delay, reason).await
    }

    /// Ends the claim by [`Claim::release`].
    ///
    /// # Errors
    /// As [`Claim::fail`].
    ///
    /// # Cancel safety
    /// The request continues in the background.
    pub async fn release(self) -> Result<Settled, Error> {
        self.into_claim().release().await
    }
}

impl<T> Deref for InFlight<T> {
    type Target = Claim<T>;

    fn deref(&self) -> &Claim<T> {
        &self.claim
    }
}
