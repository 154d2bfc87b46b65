//! What the handles ask of the machine, and what it answers.

use std::time::Duration;

use bytes::Bytes;

use super::{Edit, Ending, Existing};
use crate::error::Error;
use crate::names::Name;
use crate::session::LossReason;
use crate::spi::{ClockReading, Stamp};
use crate::streak::Memo;
use crate::time::Instant;
use crate::work_set::claim::Settled;
use crate::work_set::item::Status;
use crate::work_set::options::Policy;
use crate::work_set::record::Record;

/// A call of a handle. The machine knows a claim by its number.
#[derive(Debug)]
pub(crate) enum Request {
    /// Add items.
    Add { caller: u64, items: Vec<(Name, Record)>, policy: Policy },
    /// Claim items.
    Claim(Want),
    /// Wait until kept items are due.
    Poll(Want),
    /// A runner or a stream has begun that may keep this many items.
    KeepMore(u32),
    /// It takes no more polls.
    KeepFewer(u32),
    /// The caller of `Claim` or `Poll` has stopped waiting.
    Cancel { caller: u64 },
    /// The session ran out before these claims reached their caller.
    Undelivered { want: Want, claims: Vec<(u64, Name)> },
    /// End claims. A claim that is dropped has no caller.
    Settle { caller: Option<u64>, policy: Policy, endings: Vec<Ending> },
    /// A runner ends claims, and wants the next ones. As one input they can share a request.
    SettleAndClaim { endings: Vec<Ending>, want: Want },
    /// The holder of a claim has stopped working on its item, which has a key.
    Unused { claim: u64 },
    /// A stream hands the claim out, so its deadline begins.
    StartDeadline { claim: u64, span: Duration },
    /// Set the deadlines of claims to `span` from now.
    Extend { caller: u64, claims: Vec<(u64, Name)>, span: Duration },
    /// Change items.
    Edit { caller: u64, ids: Vec<Name>, edit: Edit },
    /// Wait until no settlement is queued or under way. The answer is an empty `Settled`.
    Flush { caller: u64 },
    /// Like `Flush`, and move on all turns that are free.
    Sweep { caller: u64 },
    /// A runner has ended. Without other callers, the process is no worker from now on.
    Retire,
    /// An earlier worker of this node was held back.
    Recalled(Memo),
    /// The answer to [`Delivery::ReadClock`].
    Clock(Option<ClockReading>),
}

/// An answer to a call, with one element for each of its items, or the news of a lost claim.
#[derive(Debug)]
pub(crate) enum Delivery {
    /// An item that was new has `None`.
    Added { caller: u64, result: Result<Vec<Option<Existing>>, Error> },
    /// The list is empty if the caller does not wait and nothing is ready.
    Claimed { want: Want, claims: Vec<NewClaim> },
    /// The next polls of kept items.
    Due { want: Want, claims: Vec<NewClaim> },
    /// The caller of `Claim` gets nothing.
    Refused { caller: u64, error: Error },
    /// Each claim has its own result, because they may need several requests.
    Settled { caller: u64, results: Vec<Result<Settled, Error>> },
    /// A claim that has ended is `Stale`.
    Extended { caller: u64, result: Result<Vec<Settled>, Error> },
    /// Each item has the state that it was in, or `None` if it did not exist.
    Edited { caller: u64, result: Result<Vec<Option<Status>>, Error> },
    /// The deadline of a claim was set to `at`.
    Deadline { claim: u64, at: Instant },
    /// A claim has ended against the will of its holder.
    Lost { claim: u64, reason: LossReason },
    /// The store names the present session as the holder of these claims, which have outlasted another one.
    Resumed { claims: Vec<(u64, Name)> },
    /// The next worker of this node should continue this streak, or none.
    Remember(Option<Memo>),
    /// The driver has to read the store's clock for the rate limit.
    ReadClock,
}

/// A caller that wants items.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Want {
    pub(crate) caller: u64,
    /// How many items can begin at once. It is 0 for a *refill*, which only prefetches.
    pub(crate) limit: usize,
    /// Whether it waits for an item. Otherwise it is *non-blocking*.
    pub(crate) waits: bool,
    pub(crate) policy: Policy,
}

impl Want {
    pub(super) fn is_refill(&self) -> bool {
        self.limit == 0
    }

    /// The most items that it gets of one claim list.
    pub(super) fn most(&self, is_prefetched: bool) -> usize {
        self.limit.saturating_add(if is_prefetched { self.policy.prefetch() } else { 0 })
    }
}

/// A claim on its way to its caller.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NewClaim {
    pub(crate) claim: u64,
    pub(crate) id: Name,
    /// The item. It stays unchanged for as long as the claim lasts.
    pub(crate) item: Stamp,
    /// The claim list. The revision of its creation is the token.
    pub(crate) list: Stamp,
    pub(crate) key: Option<Name>,
    /// Whether the work-set has keys.
    pub(crate) has_keys: bool,
    pub(crate) payload: Bytes,
    pub(crate) attempts: Attempts,
}

/// The counters of an item. `claims` includes the present claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Attempts {
    pub(crate) claims: u32,
    pub(crate) failures: u32,
    pub(crate) abandons: u32,
}
