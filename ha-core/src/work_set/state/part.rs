//! The interface of the parts, and the requests that they have the machine send.

use super::finish::settle;
use super::shared::workers::Joining;
use super::{Core, Outputs, claim, finish, keyed, produce, upkeep};
use crate::error::{Effect, Error, ErrorKind};
use crate::spi::{Committed, Conflict, Txn};
use crate::time::Instant;

/// What the machine asks of each part. No method has a default, so a new part has to answer them all.
///
/// A part also has the methods `tick`, `next_request` and `on_reply`. Their parameters name what it
/// borrows from other parts. It sends nothing itself: `next_request` returns a transaction with a *step*,
/// and `on_reply` gets that step back. `on_reply` may return a request that has to follow at once.
pub(crate) trait Part {
    /// When `tick` has something to do, unless an input comes first.
    fn next_wake(&self, core: &Core) -> Option<Instant>;

    /// Whether a shutdown need not wait for this part.
    fn is_idle(&self, core: &Core) -> bool;

    /// Whether the process has to join the workers for the sake of this part.
    fn has_to_write(&self, core: &Core) -> bool;

    /// Drops what `cause` has made invalid. Name each field in a pattern without `..`, so that a new
    /// field does not compile until its reset is decided.
    fn reset(&mut self, cause: Reset, core: &Core, out: &mut Outputs);

    fn check_invariants(&self, core: &Core);
}

/// Why the parts drop some of their state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reset {
    /// The work-set has got keys or lost them, so its items and lists are in other collections.
    Collections,
    /// The store has lost commits. Everything that was read from it may be wrong.
    Rollback,
    /// The session has ended, and with it the claims and the watches. No request is under way.
    SessionDown,
}

/// The part that has made the request under way, and what it needs to handle the reply.
#[derive(Debug)]
pub(crate) enum Purpose {
    Join(Joining),
    Produce(produce::Step),
    Claim(claim::Step),
    Finish(finish::Step),
    /// One request that ends claims and makes the next one.
    SettleAndTake(settle::Step),
    Upkeep(upkeep::Step),
    Keyed(keyed::Step),
}

impl Purpose {
    /// Whether the request may create a claim list.
    pub(super) fn claims(&self) -> bool {
        match self {
            Self::Claim(claim::Step::Claim(step)) => step.is_claim(),
            other => matches!(other, Self::SettleAndTake(_)),
        }
    }

    /// Whether the request has settlements.
    pub(super) fn settles(&self) -> bool {
        matches!(self, Self::Finish(finish::Step::Settle(_)) | Self::SettleAndTake(_))
    }

    /// Whether the request may create items, or append them to the queues of keys.
    pub(super) fn adds_items(&self) -> bool {
        matches!(
            self,
            Self::Produce(_)
                | Self::Finish(finish::Step::Settle(_) | finish::Step::EndFormer(_))
                | Self::Keyed(keyed::Step::Adopt(_))
        )
    }
}

/// How a request has ended.
#[derive(Debug)]
pub(crate) enum Reply {
    /// The store has applied it.
    Committed(Committed),
    /// A guard has failed, so the store has applied nothing.
    Conflict(Conflict),
    /// The store has refused it, or was not reached.
    Failed(Error),
    /// The answer is from before a rollback. The store may have kept its effect, or not.
    Stale,
    /// The session has ended before the answer. The store may have applied it, or not.
    SessionLost,
}

impl Reply {
    /// Splits the reply to [`Purpose::SettleAndTake`] into that of the settler and that of the claimer.
    pub(super) fn split(mut self) -> (Self, Self) {
        let of_settler = match &mut self {
            Self::Committed(committed) => {
                let own = committed.stamps.len().saturating_sub(committed.taken.len());
                let stamps = committed.stamps.drain(..own).collect();
                Self::Committed(Committed::new(committed.revision, stamps, Vec::new(), committed.lineage))
            }
            Self::Conflict(conflict) => Self::Conflict(conflict.clone()),
            Self::Failed(error) => Self::Failed(error.duplicate()),
            Self::Stale => Self::Stale,
            Self::SessionLost => Self::SessionLost,
        };
        (of_settler, self)
    }
}

/// Puts the step of `request` into the `variant` that routes its reply.
pub(crate) fn wrap<S, T>(request: Option<(S, Txn)>, variant: fn(S) -> T) -> Option<(T, Txn)> {
    request.map(|(step, txn)| (variant(step), txn))
}

/// The error for a write that got [`Reply::SessionLost`].
pub(crate) fn session_lost(operation: &'static str) -> Error {
    Error::new(ErrorKind::SessionLost, operation).with_effect(Effect::Unknown).because(
        "the session was lost before the answer arrived; read the item to learn whether it was changed",
    )
}
