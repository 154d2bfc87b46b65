//! A claimed item, and the ways to end its claim.

use std::fmt;
use std::ops::Deref;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::headers::{self, Headers};
use super::item::{Item, Start};
use super::options::Policy;
use super::record::Record;
use super::settings::has_no_keys;
use super::state::{Attempts, Completion, Ending, Request, State, Successors, Verdict};
use super::{driver, encode};
use crate::contain::contain;
use crate::defects::{Bug, planted};
use crate::engine::Engine;
use crate::error::{Error, ErrorKind};
use crate::failure::{Failure, Next, shorten};
use crate::log;
use crate::names::Name;
use crate::session::{Grant, LossReason, closed};
use crate::sync::lock;
use crate::visible::Visible;

/// An item that this process has claimed.
///
/// It derefs to [`Grant`]: watch [`lost`](Grant::lost), and pass the [`token`](Grant::token) on.
/// The token is the revision of the commit that made the claim, so it is larger than that of every
/// earlier claim of the item. [`attempt`](Self::attempt) is a statistic, not a token.
///
/// Dropping a claim gives its item back. If a panic drops it after a call of [`item`](Self::item),
/// the item [fails](Self::fail).
#[must_use = "dropping a claim gives the item back; `complete`, `fail` or `release` it"]
pub struct Claim<T> {
    ticket: Ticket,
    item: T,
}

impl<T> Claim<T> {
    pub(super) fn decode(ticket: Ticket) -> Option<Self>
    where
        T: DeserializeOwned,
    {
        Some(Self { item: ticket.decode()?, ticket })
    }

    pub(super) fn ticket(&self) -> &Ticket {
        &self.ticket
    }

    /// The id of the item.
    #[must_use]
    pub fn id(&self) -> &str {
        self.ticket.id.as_str()
    }

    /// The payload of the item.
    #[must_use]
    pub fn item(&self) -> &T {
        self.ticket.is_begun.store(true, Ordering::Relaxed);
        &self.item
    }

    /// The [key](super::Item::key) of the item.
    #[must_use]
    pub fn key(&self) -> Option<&str> {
        self.ticket.key.as_ref().map(Name::as_str)
    }

    /// Decodes the [headers](super::Item::header) of the item.
    #[must_use]
    pub fn headers(&self) -> Headers {
        headers::of(&self.ticket.payload)
    }

    /// How often the item was claimed, this claim included. A redrive or a release does not reset
    /// it. A claim that never reached a caller or a handler does not count.
    #[must_use]
    pub fn attempt(&self) -> u32 {
        self.ticket.attempts.claims
    }

    /// How often the item has [failed](Self::fail) so far.
    #[must_use]
    pub fn failures(&self) -> u32 {
        self.ticket.attempts.failures
    }

    /// How often a worker has died with the item, or has missed its deadline.
    #[must_use]
    pub fn abandonments(&self) -> u32 {
        self.ticket.attempts.abandons
    }

    /// A clone of the grant, for a spawned task.
    #[must_use]
    pub fn grant(&self) -> Grant {
        self.ticket.grant.clone()
    }

    /// Marks the item as done, and keeps the result for the [retention](super::Retention).
    ///
    /// # Guarantees
    /// Of all attempts to complete an item, at most one is `Applied`. Only the latest claim can
    /// change the item.
    ///
    /// After a broken connection the request is retried until it is applied or the session ends. The
    /// process then keeps the result, and stores it in its next session. It drops the result if the
    /// item has changed by then, or another attempt has begun.
    ///
    /// # Errors
    /// * An error with effect [`Unknown`](crate::Effect::Unknown), after a lost session or a
    ///   rollback of the store: the completion may have been applied, or may be later.
    ///   [`wait_for`](super::WorkSet::wait_for) shows it.
    /// * `Unavailable` if the store [is full](crate::Error::is_store_full): nothing was done, and the
    ///   claim is still held. Try again.
    /// * `TooLarge` or `InvalidInput` for a result that cannot be stored. Nothing was done.
    ///
    /// After a shutdown the claim is [`Stale`](Settled::Stale), which is not an error.
    ///
    /// # Cancel safety
    /// The completion continues in the background.
    pub async fn complete<R: Serialize + ?Sized>(&self, result: &R) -> Result<Settled, Error> {
        self.finish(result, Successors::default()).await
    }

    /// Completes the item and adds `next` to its work-set, in one transaction.
    ///
    /// A handler of [`run_with`](super::WorkSet::run_with) has
    /// [`add_on_completion`](super::Attempt::add_on_completion) for this. The guide shows
    /// chains, forks and joins ([`docs/guides/work-sets/workflows.md`](crate::manual)).
    ///
    /// # Guarantees
    /// The items are added if and only if this completion is applied, regardless of crashes. As in
    /// [`add_all`](super::WorkSet::add_all), an item whose id exists is skipped.
    ///
    /// # Errors
    /// Those of [`complete`](Self::complete). After one of the following, nothing was done and the
    /// claim is still held:
    /// * `TooLarge` above [`NEXT_ITEMS`](super::WorkSet::NEXT_ITEMS) or
    ///   [`NEXT_BYTES`](super::WorkSet::NEXT_BYTES).
    /// * `InvalidInput` for an item with the id of this one.
    /// * Either kind for an item that `add_all` would refuse.
    ///
    /// # Cancel safety
    /// The completion continues in the background, with the additions.
    pub async fn complete_and_add<R: Serialize + ?Sized>(
        &self,
        result: &R,
        next: impl IntoIterator<Item = Item<T>>,
    ) -> Result<Settled, Error>
    where
        T: Serialize,
    {
        let mut successors = Successors::default();
        let records = next.into_iter().map(|item| self.ticket.successor(&item));
        successors.extend(&self.ticket.id, records, self.ticket.engine.shared().capabilities())?;
        self.finish(result, successors).await
    }

    /// Records a failed attempt. The item is retried after its [back-off](super::Retry), or becomes
    /// a dead letter after too many failures.
    ///
    /// `reason` is stored in its alternate form (`{:#}`), so an error of `anyhow` keeps its causes.
    ///
    /// The grant ends at once. After a broken connection the request is retried until it is applied
    /// or the session ends. The failure is then kept, like the result of [`complete`](Self::complete).
    ///
    /// # Errors
    /// `SessionLost` or `Recovering` with effect [`Unknown`](crate::Effect::Unknown): the failure
    /// may have been recorded, or may be later. The item is retried in any case.
    ///
    /// After a shutdown the claim is [`Stale`](Settled::Stale), which is not an error.
    ///
    /// # Cancel safety
    /// The request continues in the background.
    pub async fn fail(self, reason: impl fmt::Display) -> Result<Settled, Error> {
        self.give_up("fail item", Verdict::Fail(shorten(&format!("{reason:#}")))).await
    }

    /// Makes the item a dead letter at once, with this reason. Use it if no retry can succeed.
    ///
    /// # Errors
    /// As [`fail`](Self::fail).
    ///
    /// # Cancel safety
    /// As [`fail`](Self::fail).
    pub async fn bury(self, reason: impl fmt::Display) -> Result<Settled, Error> {
        self.give_up("bury item", Verdict::Bury(shorten(&format!("{reason:#}")))).await
    }

    /// Schedules the item for a retry after `delay`, with this reason, without counting a failure.
    ///
    /// # Errors
    /// As [`fail`](Self::fail).
    ///
    /// # Cancel safety
    /// As [`fail`](Self::fail).
    pub async fn retry_after(self, delay: Duration, reason: impl fmt::Display) -> Result<Settled, Error> {
        let verdict = self.ticket.verdict_on(Failure::retry_after(delay, reason));
        self.give_up("postpone item", verdict).await
    }

    /// Gives the item back at once, without counting a failure.
    ///
    /// # Errors
    /// As [`fail`](Self::fail).
    ///
    /// # Cancel safety
    /// As [`fail`](Self::fail).
    pub async fn release(self) -> Result<Settled, Error> {
        self.give_up("release item", Verdict::Release).await
    }

    /// Checks that the claim is still valid, and sets its [deadline](super::WorkSet::deadline) to
    /// `span` from now. With an [outage tolerance](super::WorkSet::set_outage_tolerance) it does not ask the
    /// store, so it works in an outage too.
    ///
    /// # Errors
    /// `Unavailable`: the deadline is unchanged.
    ///
    /// # Cancel safety
    /// The deadline may or may not be moved.
    pub async fn extend(&self, span: Duration) -> Result<Settled, Error> {
        self.ticket.extend(span).await
    }

    async fn finish<R: Serialize + ?Sized>(&self, result: &R, next: Successors) -> Result<Settled, Error> {
        let result = encode(&mut BytesMut::new(), "complete item", self.id(), result)?;
        let settled = self.settle("complete item", self.ticket.completion(result, next)).await?;
        self.ticket.end_grant();
        Ok(settled)
    }

    async fn give_up(self, operation: &'static str, verdict: Verdict) -> Result<Settled, Error> {
        self.ticket.end_grant();
        self.settle(operation, verdict).await
    }

    async fn settle(&self, operation: &'static str, verdict: Verdict) -> Result<Settled, Error> {
        let engine = &self.ticket.engine;
        let request = |caller| self.ticket.settle_request(Some(caller), verdict);
        let mut results = engine.call(operation, &engine.callers.settles, request).await?;
        results.pop().unwrap_or_else(|| Err(closed(operation, self.id())))
    }
}

impl<T> Deref for Claim<T> {
    type Target = Grant;

    fn deref(&self) -> &Grant {
        &self.ticket.grant
    }
}

impl<T> fmt::Debug for Claim<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Claim")
            .field("id", &self.id())
            .field("attempt", &self.attempt())
            .field("grant", &self.ticket.grant)
            .finish_non_exhaustive()
    }
}

/// The result of a call that ends or extends a claim.
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use = "a stale claim has changed nothing"]
#[non_exhaustive]
pub enum Settled {
    /// The call was applied, once.
    Applied,
    /// The claim had already ended, so nothing was changed. Its session was lost, its deadline has
    /// passed, or the item was cancelled or removed.
    ///
    /// Without a session this is returned immediately, even for an item that was completed.
    /// [`get`](super::WorkSet::get) shows the item later.
    Stale,
    /// The claim had already ended, and another claim has completed the item with this result.
    AlreadyDone(Recorded),
}

impl Settled {
    /// Whether the call was applied.
    #[must_use]
    pub fn is_applied(&self) -> bool {
        matches!(self, Self::Applied)
    }
}

/// The stored result of an item.
#[derive(Clone, PartialEq, Eq)]
pub struct Recorded(pub(super) Bytes);

impl Recorded {
    /// Decodes the result.
    ///
    /// # Errors
    /// `Corrupt` if it is not an `R`.
    pub fn decode<R: DeserializeOwned>(&self) -> Result<R, Error> {
        serde_json::from_slice(&self.0).map_err(|error| {
            Error::new(ErrorKind::Corrupt, "read result")
                .because("it is not of the expected type; was it written by another release?")
                .with_source(error)
        })
    }

    /// The result as JSON.
    #[must_use]
    pub fn json(&self) -> &Bytes {
        &self.0
    }
}

impl Serialize for Recorded {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.decode::<serde_json::Value>().map_err(serde::ser::Error::custom)?.serialize(serializer)
    }
}

impl fmt::Debug for Recorded {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Recorded({})", String::from_utf8_lossy(&self.0))
    }
}

/// The facts of a claim. They keep nothing alive, and give nothing back.
#[derive(Clone, Debug)]
pub(super) struct Claimed {
    pub(super) engine: Arc<Engine<State>>,
    /// The machine's number for the claim.
    pub(super) claim: u64,
    pub(super) id: Name,
    pub(super) key: Option<Name>,
    /// Whether the work-set has keys.
    pub(super) has_keys: bool,
    pub(super) payload: Bytes,
    pub(super) attempts: Attempts,
    pub(super) grant: Grant,
    pub(super) in_use: Weak<InUse>,
}

/// Tells the machine, when it is dropped, that no code works on a claimed item with a key any more.
#[derive(Debug)]
pub(super) struct InUse {
    engine: Arc<Engine<State>>,
    claim: u64,
}

impl Drop for InUse {
    fn drop(&mut self) {
        self.engine.request(Request::Unused { claim: self.claim });
    }
}

impl Claimed {
    /// The id and the stored form of an item that the completion of this claim adds.
    pub(super) fn successor<T: Serialize>(&self, item: &Item<T>) -> Result<(Name, Record), Error> {
        if item.key.is_some() && !self.has_keys {
            return Err(has_no_keys("add items to", self.engine.name()));
        }
        item.to_record(self.engine.shared())
    }

    pub(super) fn number_and_id(&self) -> (u64, Name) {
        (self.claim, self.id.clone())
    }

    /// Corrects the result of an extension. The machine does not know when a tolerance has run out.
    pub(super) fn unless_expired(&self, extended: Settled) -> Settled {
        if self.grant.loss() == Some(LossReason::Expired) { Settled::Stale } else { extended }
    }

    pub(super) async fn extend(&self, span: Duration) -> Result<Settled, Error> {
        let request = |caller| Request::Extend { caller, claims: vec![self.number_and_id()], span };
        let mut results = self.engine.call("extend claim", &self.engine.callers.extends, request).await?;
        results
            .pop()
            .map(|it| self.unless_expired(it))
            .ok_or_else(|| closed("extend claim", self.id.as_str()))
    }
}

/// A claim whose payload is not decoded. Dropping it gives the item back, unless the claim has
/// ended.
#[derive(Debug)]
pub(super) struct Ticket {
    claimed: Claimed,
    policy: Policy,
    /// Whether the payload was decoded for a handler or a caller.
    is_handed_out: AtomicBool,
    /// When that was, in milliseconds since 1970.
    started: AtomicU64,
    /// Whether the handler has read the payload.
    is_begun: AtomicBool,
    has_ended: AtomicBool,
    /// `Some` until the claim of an item with a key ends.
    in_use: Mutex<Option<Arc<InUse>>>,
}

impl Ticket {
    pub(super) fn new(mut claimed: Claimed, policy: Policy) -> Self {
        let in_use = || Arc::new(InUse { engine: Arc::clone(&claimed.engine), claim: claimed.claim });
        let in_use = claimed.key.is_some().then(in_use);
        claimed.in_use = in_use.as_ref().map_or_else(Weak::new, Arc::downgrade);
        Self {
            claimed,
            policy,
            is_handed_out: AtomicBool::default(),
            started: AtomicU64::default(),
            is_begun: AtomicBool::default(),
            has_ended: AtomicBool::default(),
            in_use: Mutex::new(in_use),
        }
    }

    pub(super) fn claimed(&self) -> Claimed {
        self.claimed.clone()
    }

    /// Decodes the payload. An unreadable item becomes a dead letter, so that it blocks no worker. A
    /// panic of the conversion is a failure of the item.
    pub(super) fn decode<T: DeserializeOwned>(&self) -> Option<T> {
        self.is_handed_out.store(true, Ordering::Relaxed);
        self.started.store(self.engine.shared().timestamp().as_millis(), Ordering::Relaxed);
        let error = match contain(|| serde_json::from_slice(&self.payload)) {
            Ok(Ok(item)) => return Some(item),
            Ok(Err(error)) => error,
            Err(panic) if planted(Bug::PayloadPanicUnwinds) => panic.resume(),
            Err(panic) => {
                let reason = shorten(&format!("reading its payload has panicked: {panic}"));
                let work_set = Visible(self.engine.name());
                let id = Visible(&self.id);
                log::warn!(%work_set, %id, reason = %Visible(&reason), "an attempt has failed");
                self.settle_in_background(Verdict::Fail(reason));
                return None;
            }
        };
        let reason = shorten(&format!("its payload cannot be read: {error}"));
        log::warn!(
            work_set = %Visible(self.engine.name()),
            id = %Visible(&self.id),
            reason = %Visible(&reason),
            "an item is put aside as a dead letter"
        );
        self.settle_in_background(Verdict::Bury(reason));
        None
    }

    /// The verdict on a claim whose work has succeeded.
    pub(super) fn completion(&self, result: Bytes, successors: Successors) -> Verdict {
        Verdict::Complete(Completion { result, successors, started: self.started.load(Ordering::Relaxed) })
    }

    /// The verdict on a claim whose work has failed.
    pub(super) fn verdict_on(&self, failure: Failure) -> Verdict {
        let next = failure.next();
        let reason = failure.into_reason();
        let start = match next {
            Next::BackOff => return Verdict::Fail(reason),
            Next::Never => return Verdict::Bury(reason),
            Next::After(delay) => Start::After(delay),
            Next::At(time) => Start::At(time),
        };
        Verdict::Postpone { due: start.due(self.engine.shared().runtime().wall_clock()), reason }
    }

    /// The verdict on a claim whose work was dropped before its end.
    pub(super) fn unfinished(&self) -> Verdict {
        // The watchdog may have ended the grant before the machine could.
        let is_overdue = self.grant.loss() == Some(LossReason::Overdue);
        if !self.is_handed_out.load(Ordering::Relaxed) {
            Verdict::Return
        } else if is_overdue {
            Verdict::at_deadline(&self.policy)
        } else {
            Verdict::Release
        }
    }

    pub(super) fn ending(&self, verdict: Verdict) -> Ending {
        // A runner polls a handler only while its claim is valid.
        let is_late = !self.policy.has_runner && verdict != Verdict::Return && self.has_run_out();
        Ending { is_late, ..Ending::new(self.claim, self.id.clone(), verdict) }
    }

    /// Whether the session or the deadline of the claim has ended.
    fn has_run_out(&self) -> bool {
        !self.grant.life().lasting().is_valid() || self.grant.loss() == Some(LossReason::Overdue)
    }

    /// Fails unless the claim belongs to `engine`. In another engine its number means another
    /// claim.
    pub(super) fn refuse_foreign(
        &self,
        operation: &'static str,
        engine: &Arc<Engine<State>>,
    ) -> Result<(), Error> {
        if Arc::ptr_eq(&self.engine, engine) {
            return Ok(());
        }
        Err(Error::new(ErrorKind::InvalidInput, operation)
            .on(format_args!("{:?}", self.id.as_str()))
            .because(
                "the claim was made in another work-set, or by another coordinator; call the method of the \
             claim itself, or use the handle that made it",
            ))
    }

    pub(super) fn start_deadline(&self, span: Duration) {
        self.engine.request(Request::StartDeadline { claim: self.claim, span });
    }

    /// Ends the grant. That has to happen before another worker can get the item.
    pub(super) fn end_grant(&self) {
        self.has_ended.store(true, Ordering::Release);
        driver::end_grant(&self.engine, self.claim, LossReason::Released);
        if self.key.is_some() {
            let in_use = lock(&self.in_use).take();
            drop(in_use);
        }
    }

    pub(super) fn settle_in_background(&self, verdict: Verdict) {
        self.end_grant();
        self.engine.request(self.settle_request(None, verdict));
    }

    /// Ends claims of one handle, in one request.
    pub(super) fn settle_all_in_background(ended: Vec<(Self, Verdict)>) {
        let Some((first, _)) = ended.first() else { return };
        let engine = Arc::clone(&first.engine);
        let policy = first.policy;
        engine.request(Request::Settle { caller: None, policy, endings: Self::end_all(ended) });
    }

    /// Ends the grants. The caller has to pass the endings to the machine.
    pub(super) fn end_all(ended: Vec<(Self, Verdict)>) -> Vec<Ending> {
        let end = |(ticket, verdict): (Self, Verdict)| {
            ticket.end_grant();
            ticket.ending(verdict)
        };
        ended.into_iter().map(end).collect()
    }

    fn settle_request(&self, caller: Option<u64>, verdict: Verdict) -> Request {
        Request::Settle { caller, policy: self.policy, endings: vec![self.ending(verdict)] }
    }
}

impl Deref for Ticket {
    type Target = Claimed;

    fn deref(&self) -> &Claimed {
        &self.claimed
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        if self.has_ended.load(Ordering::Acquire) {
            return;
        }
        if planted(Bug::DroppedClaimKept) {
            return self.end_grant();
        }
        // A panic counts as a failure. Otherwise all workers would retry such an item forever. The
        // other items of the batch are not to blame if the handler has not read them.
        if self.is_begun.load(Ordering::Relaxed) && std::thread::panicking() {
            self.settle_in_background(Verdict::Fail("its handler has panicked".to_owned()));
        } else {
            self.settle_in_background(self.unfinished());
        }
    }
}
