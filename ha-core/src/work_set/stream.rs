//! A stream of claims, with a limit on how many are held at once.

use std::collections::VecDeque;
use std::fmt;
use std::ops::Deref;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, Stream, StreamExt};
use serde::de::DeserializeOwned;
use tokio::sync::oneshot;

use super::{Claim, Settled, WorkSet};
use crate::error::Error;
use crate::runtime::BoxFuture;
use crate::session::{Grant, LossReason};

/// Hands out claims one by one: see [`WorkSet::stream`].
#[must_use = "items are claimed by `next`"]
pub struct Claims<T> {
    work: WorkSet<T>,
    /// The handle's deadline. It begins when a claim is handed out, not while it waits in `ready`.
    deadline: Option<Duration>,
    max_in_flight: usize,
    /// One future for each claim in flight, which ends when the claim no longer counts. The mutex
    /// only makes the stream `Sync`, and is never locked.
    in_flight: Mutex<FuturesUnordered<BoxFuture<'static, ()>>>,
    ready: VecDeque<InFlight<T>>,
}

impl<T: DeserializeOwned> Claims<T> {
    pub(super) fn new(mut work: WorkSet<T>, max_in_flight: usize) -> Self {
        let max_in_flight = max_in_flight.max(1);
        let deadline = work.policy.deadline.take();
        Self { work, deadline, max_in_flight, in_flight: Mutex::default(), ready: VecDeque::new() }
    }

    /// Returns the next claim. Waits while the limit is reached, and while no item is ready.
    ///
    /// A lost claim does not count, so a handler that hangs beyond its deadline keeps no item out.
    ///
    /// # Errors
    /// As [`WorkSet::next`].
    ///
    /// # Cancel safety
    /// Dropping the future loses nothing. An item that was claimed for it comes with the next call,
    /// or is given back.
    pub async fn next(&mut self) -> Result<InFlight<T>, Error> {
        loop {
            // A claim that was lost while it waited here may belong to another worker by now.
            while let Some(claim) = self.ready.pop_front() {
                if claim.is_valid() {
                    return Ok(self.start_deadline(claim));
                }
            }
            let in_flight = self.in_flight.get_mut().unwrap_or_else(PoisonError::into_inner);
            if in_flight.len() >= self.max_in_flight {
                in_flight.next().await;
            }
            while let Some(Some(())) = in_flight.next().now_or_never() {}
            for claim in self.work.next(self.max_in_flight - in_flight.len()).await? {
                let (permit, dropped) = oneshot::channel();
                in_flight.push(Box::pin(until_free(claim.grant(), dropped)));
                self.ready.push_back(InFlight { claim, permit });
            }
        }
    }

    /// Turns this into a [`Stream`], for `try_for_each_concurrent` and similar. It ends after an
    /// error.
    pub fn into_stream(self) -> impl Stream<Item = Result<InFlight<T>, Error>> {
        futures_util::stream::try_unfold(self, async |mut claims| Ok(Some((claims.next().await?, claims))))
    }

    fn start_deadline(&self, claim: InFlight<T>) -> InFlight<T> {
        if let Some(span) = self.deadline {
            claim.ticket().start_deadline(span);
        }
        claim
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
    /// The request goes on in the background.
    pub async fn fail(self, reason: impl fmt::Display) -> Result<Settled, Error> {
        self.into_claim().fail(reason).await
    }

    /// Ends the claim by [`Claim::bury`].
    ///
    /// # Errors
    /// As [`Claim::fail`].
    ///
    /// # Cancel safety
    /// The request goes on in the background.
    pub async fn bury(self, reason: impl fmt::Display) -> Result<Settled, Error> {
        self.into_claim().bury(reason).await
    }

    /// Ends the claim by [`Claim::release`].
    ///
    /// # Errors
    /// As [`Claim::fail`].
    ///
    /// # Cancel safety
    /// The request goes on in the background.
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
