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

/// Claims, one after the other: see [`WorkSet::stream`].
#[must_use = "items are claimed by `next`"]
pub struct Claims<T> {
    work: WorkSet<T>,
    /// It begins when a claim is handed out, not while it waits here.
    deadline: Option<Duration>,
    max_in_flight: usize,
    /// A future for each place that is taken, which ends when the place is free again. In a mutex, so
    /// that the stream can be shared; it is never locked.
    places: Mutex<FuturesUnordered<BoxFuture<'static, ()>>>,
    ready: VecDeque<InFlight<T>>,
}

impl<T: DeserializeOwned> Claims<T> {
    pub(super) fn new(mut work: WorkSet<T>, max_in_flight: usize) -> Self {
        let max_in_flight = max_in_flight.max(1);
        let deadline = work.policy.deadline.take();
        Self { work, deadline, max_in_flight, places: Mutex::default(), ready: VecDeque::new() }
    }

    /// The next item. Waits while as many are held as may be, and while there is none. A claim that
    /// is lost does not count, so a handler that hangs beyond its deadline keeps no item out.
    ///
    /// # Errors
    /// As [`WorkSet::next`].
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped: what was claimed for it comes next, or is given back.
    pub async fn next(&mut self) -> Result<InFlight<T>, Error> {
        loop {
            // One that was lost while it waited here is another's by now.
            while let Some(claim) = self.ready.pop_front() {
                if claim.is_valid() {
                    self.deadline.into_iter().for_each(|span| claim.ticket().begin(span));
                    return Ok(claim);
                }
            }
            let places = self.places.get_mut().unwrap_or_else(PoisonError::into_inner);
            if places.len() >= self.max_in_flight {
                places.next().await;
            }
            while let Some(Some(())) = places.next().now_or_never() {}
            for claim in self.work.next(self.max_in_flight - places.len()).await? {
                let (place, left) = oneshot::channel();
                places.push(Box::pin(until_free(claim.grant(), left)));
                self.ready.push_back(InFlight { claim, place });
            }
        }
    }

    /// The same as a [`Stream`], for `try_for_each_concurrent` and its like. It ends after an error.
    pub fn into_stream(self) -> impl Stream<Item = Result<InFlight<T>, Error>> {
        futures_util::stream::try_unfold(self, async |mut claims| Ok(Some((claims.next().await?, claims))))
    }
}

/// Waits until a claim has left its place, or is lost. A completed one keeps it until it is dropped.
async fn until_free(grant: Grant, left: oneshot::Receiver<()>) {
    let lost = async {
        if grant.lost().await == LossReason::Released {
            std::future::pending::<()>().await;
        }
    };
    tokio::select! {
        biased;
        _ = left => {}
        () = lost => {}
    }
}

impl<T> fmt::Debug for Claims<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Claims").field("name", &self.work.name()).finish_non_exhaustive()
    }
}

/// A claim of a stream. Derefs to [`Claim`]; dropping it makes room for the next one.
#[derive(Debug)]
#[must_use = "dropping a claim gives the item back; complete it, or take the claim out"]
pub struct InFlight<T> {
    claim: Claim<T>,
    place: oneshot::Sender<()>,
}

impl<T> InFlight<T> {
    /// The claim, which makes room for the next one at once.
    pub fn into_claim(self) -> Claim<T> {
        drop(self.place);
        self.claim
    }

    /// Ends it by [`Claim::fail`].
    ///
    /// # Errors
    /// As [`Claim::fail`].
    ///
    /// # Cancel safety
    /// It goes on in the background.
    pub async fn fail(self, reason: impl fmt::Display) -> Result<Settled, Error> {
        self.into_claim().fail(reason).await
    }

    /// Ends it by [`Claim::bury`].
    ///
    /// # Errors
    /// As [`Claim::fail`].
    ///
    /// # Cancel safety
    /// It goes on in the background.
    pub async fn bury(self, reason: impl fmt::Display) -> Result<Settled, Error> {
        self.into_claim().bury(reason).await
    }

    /// Ends it by [`Claim::release`].
    ///
    /// # Errors
    /// As [`Claim::fail`].
    ///
    /// # Cancel safety
    /// It goes on in the background.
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
