//! Being an owner: joining, taking partitions, announcing a restart, leaving.

use std::fmt;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};
use std::time::Duration;

use futures_core::Stream;
use tokio_util::sync::CancellationToken;

use super::owned::OwnedPartition;
use super::owner::{Owner, Request};
use super::record::{Budget, Keys, decode_plan};
use super::{Partitions, check_count, preside};
use crate::engine::Engine;
use crate::error::{Error, ErrorKind};
use crate::group::{Membership, Presence};
use crate::names::Name;
use crate::report::Reading;
use crate::runtime::BoxFuture;
use crate::session::closed;
use crate::visible::Visible;

impl Partitions {
    /// Joins the members, and takes partitions from the returned stream until it is left or dropped: in new sessions as well.
    ///
    /// [`run`](Self::run) and [`each`](Self::each) do that for most services. The same process joins once.
    ///
    /// # Errors
    /// `Unsupported` on an observer; `InvalidInput` for options that contradict each other, for
    /// fewer partitions than all members know (see [`shrinking`](Self::shrinking)), or when this
    /// coordinator has joined already;
    /// `DuplicateNode` when another process is a member as the same node; `TooLarge` for the profile; `Closed` after a shutdown; `Denied` from the backend.
    ///
    /// # Cancel safety
    /// Dropping the future leaves no member behind.
    pub async fn join(&self) -> Result<Ownership, Error> {
        self.check()?;
        self.shared.refuse_fork("join partitions", self.name())?;
        self.refuse_to_shrink().await?;
        // Before anybody can be told that a member is gone.
        self.engine.callers.when_ceased(self.group.tell_ceased());
        let (weak, ceased) = (Arc::downgrade(&self.engine), self.group.tell_ceased());
        self.group.follow(move |presence| match (weak.upgrade(), presence) {
            (Some(engine), Presence::Entered(stamp)) => engine.request(Request::Entered(stamp)),
            (Some(engine), Presence::Gone(stamp)) => engine.request(Request::Gone(stamp)),
            // The join was dropped, and nobody else wants partitions: nothing runs as that member, whose entry waits to hear that.
            (None, Presence::Gone(stamp)) => ceased(stamp),
            (None, Presence::Entered(_)) => {}
        });
        let membership = self.group.join(self.profile.clone()).await?;
        let (count, replaces) = (self.count, self.replaces.clone());
        self.engine.request(Request::Begin { count, shrinks: self.shrinks, replaces });
        let stop = CancellationToken::new();
        preside::start(&self.shared, &self.name, self.policy.clone(), stop.clone());
        let (engine, name) = (Arc::clone(&self.engine), self.name.clone());
        Ok(Ownership { engine, name, membership: Some(membership), stop, waiting: Mutex::default() })
    }

    /// Announces that this process is about to be restarted: what it has is kept for the next life of its node, for so long from when it is gone. Returns once that is written down; shut down
    /// after that. For services that own partitions by [`run`](Self::run) or [`each`](Self::each), as [`Ownership::announce_restart`] is for others.
    ///
    /// # Guarantees
    /// A node that is back in time has again what it had, and nothing has moved: so a rolling restart of all members, one after the other, moves nothing.
    ///
    /// # Errors
    /// `InvalidInput` for no time; `Closed` after a shutdown. While this process has not joined, or no member assigns, it waits.
    ///
    /// # Cancel safety
    /// The announcement stands.
    pub async fn announce_restart(&self, within: Duration) -> Result<(), Error> {
        announce(&self.engine, &self.name, within).await
    }

    /// Refuses a count below that of all members, which is more likely a slip than a wish. Where the
    /// store cannot be asked now, the member joins.
    async fn refuse_to_shrink(&self) -> Result<(), Error> {
        let (keys, reading) = (Keys::new(&self.name), Reading::begin(&self.shared));
        let Ok(Some(entry)) = reading.one(&keys.plan).await else { return Ok(()) };
        let plan = decode_plan(&entry)?;
        if self.shrinks || plan.count <= self.count {
            return Ok(());
        }
        let (acks, mut budget) = (reading.all(&keys.acks).await.unwrap_or_default(), Budget::default());
        let fewest = acks.iter().filter_map(|entry| budget.ack(entry)).map(|ack| ack.count).min();
        if self.count >= plan.known_to_all().max(fewest.unwrap_or(0)) {
            let (partitions, there, asked) = (Visible(&self.name), plan.count, self.count);
            tracing::warn!(%partitions, there, asked, "this member runs fewer partitions than there are");
            return Ok(());
        }
        Err(Error::new(ErrorKind::InvalidInput, "join partitions")
            .on(format_args!("\"{}\"", self.name))
            .because(format_args!(
                "there are {} partitions, and {} are asked for; if fewer are meant, join with `shrinking()`",
                plan.count, self.count
            )))
    }
}

/// The partitions of this process, one after the other, as they are assigned.
///
/// A stream of [`OwnedPartition`]s. Dropping it leaves: every partition is revoked, and moves once its holder has dropped it.
#[must_use = "dropping an ownership leaves the group"]
pub struct Ownership {
    engine: Arc<Engine<Owner>>,
    name: Name,
    membership: Option<Membership>,
    stop: CancellationToken,
    /// In a mutex, so that the ownership can be shared; it is never locked.
    waiting: Mutex<Option<BoxFuture<'static, Option<OwnedPartition>>>>,
}

impl Ownership {
    /// The next partition that this process owns; `None` once the coordinator is shut down.
    ///
    /// # Cancel safety
    /// Nothing is lost when the future is dropped.
    pub async fn next(&mut self) -> Option<OwnedPartition> {
        std::future::poll_fn(|cx| Pin::new(&mut *self).poll_next(cx)).await
    }

    /// What this process is the standby for: it could take over at any time, and may warm up.
    #[must_use]
    pub fn standbys(&self) -> Vec<u32> {
        self.engine.callers.standby()
    }

    /// The membership that it stands on: what this member says of itself can be changed there. There is one until it is left.
    #[must_use]
    pub fn membership(&self) -> Option<&Membership> {
        self.membership.as_ref()
    }

    /// Announces that this process is about to be restarted: see [`Partitions::announce_restart`].
    ///
    /// # Errors
    /// `InvalidInput` for no time; `Closed` after a shutdown. While no member assigns, it waits.
    ///
    /// # Cancel safety
    /// The announcement stands.
    pub async fn announce_restart(&self, within: Duration) -> Result<(), Error> {
        announce(&self.engine, &self.name, within).await
    }

    /// Asks for more partitions, and says for all members that they can run them. They are there once the
    /// assignor has heard of it.
    ///
    /// # Errors
    /// `InvalidInput` beyond [`Partitions::MAX_COUNT`], or for none.
    pub fn grow(&self, count: u32) -> Result<(), Error> {
        check_count("grow partitions", &self.name, count)?;
        self.engine.request(Request::Grow { count });
        Ok(())
    }

    /// Leaves: every partition is revoked, and this returns once all have ended, which they have to by themselves.
    ///
    /// # Errors
    /// `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Leaving goes on in the background.
    pub async fn leave(mut self) -> Result<(), Error> {
        self.engine.shared().refuse_fork("leave partitions", self.name.as_str())?;
        let (caller, done) = self.engine.callers.wait();
        self.let_go(caller);
        answered(&self.engine, done, "leave partitions", &self.name).await
    }

    fn let_go(&mut self, caller: u64) {
        if self.engine.shared().is_forked() {
            return;
        }
        self.stop.cancel();
        let membership = self.membership.take();
        if membership.is_some() {
            // First, so that the end of the membership is known to be wanted.
            self.engine.request(Request::Leave { caller });
            self.engine.callers.discard();
        }
        drop(membership);
    }
}

/// Announces a restart, and waits until that is written down.
async fn announce(engine: &Arc<Engine<Owner>>, name: &Name, within: Duration) -> Result<(), Error> {
    if within.is_zero() {
        return Err(Error::new(ErrorKind::InvalidInput, "announce restart")
            .on(format_args!("\"{name}\""))
            .because("say how long the restart may take"));
    }
    engine.shared().refuse_fork("announce restart", name.as_str())?;
    let (caller, done) = engine.callers.wait();
    engine.request(Request::Announce { caller, within });
    answered(engine, done, "announce restart", name).await
}

/// Waits for the answer to a request, or for a shutdown.
async fn answered(
    engine: &Engine<Owner>,
    done: tokio::sync::oneshot::Receiver<()>,
    operation: &'static str,
    name: &Name,
) -> Result<(), Error> {
    tokio::select! {
        biased;
        answer = done => answer.map_err(|_gone| closed(operation, name.as_str())),
        () = engine.shared().until_closed() => Err(closed(operation, name.as_str())),
    }
}

impl Stream for Ownership {
    type Item = OwnedPartition;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<OwnedPartition>> {
        let engine = Arc::clone(&self.engine);
        let slot = self.waiting.get_mut().unwrap_or_else(PoisonError::into_inner);
        let waiting = slot.get_or_insert_with(|| Box::pin(taken(engine)));
        let taken = std::task::ready!(waiting.as_mut().poll(cx));
        *slot = None;
        Poll::Ready(taken)
    }
}

async fn taken(engine: Arc<Engine<Owner>>) -> Option<OwnedPartition> {
    while !engine.shared().is_forked() {
        let changed = engine.callers.changed.notified();
        tokio::pin!(changed);
        changed.as_mut().enable();
        if let Some(owned) = engine.callers.take() {
            return Some(owned);
        }
        tokio::select! {
            biased;
            () = changed => {}
            () = engine.shared().until_closed() => return None,
        }
    }
    None
}

impl Drop for Ownership {
    fn drop(&mut self) {
        // Nobody waits for this one's answer.
        self.let_go(0);
    }
}

impl fmt::Debug for Ownership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Ownership").field("name", &self.name).finish_non_exhaustive()
    }
}
