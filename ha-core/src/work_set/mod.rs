//! Work queues with retries, dead letters and order by key.
//!
//! A [`WorkSet`] holds items that are each completed once, by the worker that claims them first.
//! The manual explains them in [`docs/guides/work-sets.md`](crate::manual).

// This file has the handle. Its calls that write become requests to the machine in `state`, and
// `driver` brings the answers back. Its calls that only read go to the store directly.
//
// `state/mod.rs`          the protocol, beginning with the life of an item
// `runner.rs`             `run_with`, with `attempt.rs`, and `service.rs` for tower
// `options.rs`            `Retry` with the back-off of a failed item, and `Retention`
// `settings.rs`           what is stored with the work-set: its limits, and whether it has keys
// `key_limits.rs`         how many items of each key run at once
// `claim.rs`, `stream.rs` a claimed item; a stream of them. `unstarted.rs` has those that wait
// `polls.rs`              how a runner or a stream gets the polls of kept items
// `item.rs`               an item that is added or read
// `changes.rs`            replacing, postponing, cancelling, redriving and removing items
// `dead_letters.rs`       finding, redriving and deleting dead letters by a filter
// `delete.rs`             deleting the work-set
// `collections.rs`        the collections
// `record.rs`, `lists.rs` the stored format, with `queues.rs`, `window.rs`, `fields.rs`, `headers.rs`
//                         and `history.rs`
// `report.rs`             the view of operators, with `key_report.rs`
// `backlog.rs`            how many items wait, and since when; `samples.rs` says why

mod attempt;
pub(crate) mod backlog;
pub(crate) mod backup;
mod changes;
mod claim;
pub(crate) mod collections;
pub(crate) mod dead_letters;
mod delete;
mod driver;
mod fields;
#[cfg(test)]
mod fuzz_test;
mod headers;
mod history;
mod idle;
mod item;
mod key_limits;
pub(crate) mod key_report;
mod lists;
pub(crate) mod moving;
mod options;
mod polls;
mod queues;
mod record;
pub(crate) mod report;
mod runner;
pub(crate) mod samples;
#[cfg(feature = "tower")]
mod service;
mod settings;
mod state;
mod stream;
#[cfg(test)]
mod tests;
mod unstarted;
mod window;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use serde::Serialize;
use serde::de::DeserializeOwned;

pub use crate::failure::Failure;
pub use attempt::{Attempt, KeyGuard};
pub use changes::{Cancelled, Postponed, Replaced};
pub use claim::{Claim, Recorded, Settled};
pub use dead_letters::DeadLetterFilter;
pub use headers::Headers;
pub use history::{AttemptEnd, PastAttempt};
pub use item::{Added, Item, Seen, Stats, Status};
pub use options::{Retention, Retry};
pub use settings::{OnDeadLetter, Settings};
pub use stream::{Claims, InFlight};

use crate::engine::Engine;
use crate::error::{Effect, Error, ErrorKind};
use crate::json;
use crate::names::{Collection, Key, Name};
use crate::runtime::{Backoff, BoxFuture};
use crate::session::{Client, Shared, admit_data, closed, unless_stopping};
use crate::spi::{Entry, Listing, Order, Outcome, Page, Txn, WatchEvent, WatchTarget};
use crate::store::Watch;
use crate::stored::Kind;
use crate::view::View;
use claim::Ticket;
use collections::Collections;
use driver::WorkSetCallers;
use lists::List;
use options::Policy;
use record::{Record, Stage};
use state::{Ending, Limits, Process, Request, State, Successors, Want};

/// A work queue with retries and dead letters. Each item is completed once, by the worker that
/// claims it first.
///
/// A worker calls [`run_with`](Self::run_with) with its handler, or [claims](Self::claim) manually.
///
/// Get one from [`Coordinator::work_set`](crate::Coordinator::work_set). It is cheap to clone, and
/// each handle has its own options. An item follows the options of the handle that claims it, so a
/// handle that only adds items needs no options.
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use std::time::Duration;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// use ha::Failure;
/// use ha::work_set::{Attempt, WorkSet};
///
/// async fn confirm(mails: WorkSet<String>, order: Attempt<u32>) -> Result<(), Failure> {
///     mails.add(order.id(), &format!("order {} is confirmed", order.item())).await?;
///     Ok(())
/// }
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("a").connect().await?;
/// let (orders, mails) = (node.work_set("orders")?, node.work_set("mails")?);
/// # orders.add("o-1", &1).await?;
/// let worker = orders.run_with(10, mails.clone(), confirm);
/// # let stop = async { orders.wait_drained().await?; assert_eq!(mails.stats().await?.ready, 1); node.shutdown(Duration::from_secs(5)).await };
/// # let worker = async { tokio::try_join!(worker, stop) };
/// worker.await?;
/// # Ok(())
/// # }
/// ```
///
/// # Guarantees
/// * An item is completed once: of all attempts, one is [`Applied`](Settled::Applied). The item
///   stays done for the [`Retention`], even when it is added again, unless it is
///   [replaced](Self::replace).
/// * An item has at most one valid claim, unless it was removed or cancelled, and then added again.
///   Each claim has a larger token than all earlier claims of the item.
/// * Only the latest claim of an item can change it. On an earlier claim, `complete`, `fail`,
///   `release` and `extend` report that, and change nothing.
/// * The items of a worker that dies can be claimed again within the granted ttl plus the backend's
///   expiry slack, and the [outage tolerance](Self::set_outage_tolerance) if there is one.
/// * Items that are due are claimed by priority, then by how long they have been due. That holds
///   for new, delayed and retried items alike. Items with the same [key](Self::enable_keys) start in
///   the order of their additions, and run one at a time or up to a [limit](Self::set_key_limit).
/// * Every item that is added ends: as done, as cancelled, or as a dead letter with its reason.
///
/// # Not promised
/// * That an item is *worked on* once. A worker can die after its work and before the completion.
///   Let the effects of the work check the [token](crate::Grant::token), or guard them with
///   [`fence`](crate::Grant::fence).
/// * The exact order of age. Each worker begins with a different subset of the oldest items, and
///   ages come from the clocks of the processes that add them.
pub struct WorkSet<T> {
    engine: Arc<Engine<State>>,
    policy: Policy,
    payload: PhantomData<fn() -> T>,
}

// Options.
impl<T> WorkSet<T> {
    /// The largest size of a payload, and of a result, in bytes of JSON.
    pub const PAYLOAD_BYTES: usize = 32 * 1024;

    /// The largest size of the headers of an item, in bytes of JSON.
    pub const HEADER_BYTES: usize = headers::HEADER_BYTES;

    /// The maximum number of items that [one completion adds](Claim::complete_and_add). An item with
    /// a key counts twice.
    pub const NEXT_ITEMS: usize = Successors::ITEMS_MAX;

    /// The largest size of the payloads and headers of those items together, in bytes of JSON. Headers
    /// count four times, because they are stored in a longer form.
    pub const NEXT_BYTES: usize = Successors::BYTES_MAX;

    /// The maximum number of finished items that a process holds beyond its concurrency and its
    /// prefetch, while their results wait to be stored.
    pub const UNSTORED_RESULTS: usize = state::UNSTORED_MAX;

    pub(crate) fn new(shared: &Arc<Shared>, name: Name) -> Self {
        let state = || State::new(name.clone(), Process::of(shared), shared.capabilities());
        let make = || (state(), WorkSetCallers::default());
        let engine = Engine::of(shared, Kind::WorkSet, "work-set", &name, make);
        Self { engine, policy: Policy::default(), payload: PhantomData }
    }

    /// Sets how often an item is tried, and its back-off. Default: [`Retry::default`].
    #[must_use]
    pub fn retry(mut self, retry: Retry) -> Self {
        self.policy.retry = retry;
        self
    }

    /// Sets how long a done item is remembered. Default: [`Retention::default`].
    ///
    /// The retention is stored with each item that this handle claims and completes, so no other
    /// handle shortens it. Processes that add or complete items delete the expired ones, about a
    /// minute late. An idle work-set deletes nothing.
    #[must_use]
    pub fn retention(mut self, retention: Retention) -> Self {
        self.policy.retention = retention;
        self
    }

    /// Sets how long a claim may last, unless it is [extended](Claim::extend). Default: as long as
    /// the session.
    ///
    /// This is for handlers that hang while their process lives. At the deadline the grant is lost,
    /// and the process itself gives the item back. In [`run_with`](Self::run_with) that is a failure, so the
    /// item is retried after its [back-off](Retry). A claim that was taken manually counts as
    /// abandoned instead, and its item is ready at once.
    #[must_use]
    pub fn deadline(mut self, span: Duration) -> Self {
        self.policy.deadline = Some(span);
        self
    }

    /// Lets [`run_with`](Self::run_with) and a [stream](Self::stream) claim up to `items` more items than they
    /// have room for. Default: 0.
    ///
    /// Use it for handlers that take less time than a request to the store. It weakens ordering and
    /// fairness: see Prefetching ([`docs/guides/work-sets/throughput.md`](crate::manual)).
    #[must_use]
    pub fn prefetch(mut self, items: usize) -> Self {
        self.policy.prefetch = items;
        self
    }

    /// Lets [`run_with`](Self::run_with) and a [stream](Self::stream) keep up to `items` postponed items
    /// in this process, so that polling them sends no request to the store. Default: 0.
    ///
    /// The handler still returns [`Failure::retry_after`]. A kept item stays claimed, but takes no
    /// handler until it is due. Further items, and those with a delay above ten minutes, go back to
    /// the store. See Tracking results ([`docs/guides/tracking.md`](crate::manual)).
    ///
    /// # Guarantees
    /// * The death of a worker counts against none of the items that it keeps. It does count
    ///   against an item whose first poll on that worker is not yet stored.
    /// * A shutdown, a drain, a pause and a [limit](Self::set_max_running) give the kept items back,
    ///   with their due times. They can be cancelled, removed, replaced and postponed.
    /// * Workers share the kept items in proportion to `items`, to within a tenth.
    ///
    /// # Not promised
    /// The polls of a kept item can have the same token. The store knows neither their number nor
    /// the due time, so after a crash the item is due at once, and its attempt number falls back.
    #[must_use]
    pub fn keep(mut self, items: usize) -> Self {
        self.policy.keep = u32::try_from(items).unwrap_or(u32::MAX);
        self
    }

    /// The name of the work-set.
    #[must_use]
    pub fn name(&self) -> &str {
        self.engine.name().as_str()
    }

    fn refuse_observer(&self, operation: &'static str) -> Result<(), Error> {
        if !self.engine.shared().identity().observer {
            return Ok(());
        }
        let reason = "this coordinator is an observer and can change nothing; connect without `observer()`";
        Err(self.error(ErrorKind::Unsupported, operation, reason))
    }

    fn error(&self, kind: ErrorKind, operation: &'static str, reason: &str) -> Error {
        Error::new(kind, operation).on(format_args!("\"{}\"", self.engine.name())).because(reason)
    }
}

// Adding.
impl<T: Serialize> WorkSet<T> {
    /// Adds an item, unless its id exists: see [`add_all`](Self::add_all).
    ///
    /// # Errors
    /// As [`add_all`](Self::add_all).
    ///
    /// # Cancel safety
    /// As [`add_all`](Self::add_all).
    pub async fn add(&self, id: &str, payload: &T) -> Result<Added, Error> {
        let added = self.add_records(vec![Item::new(id, payload).to_record(self.engine.shared())?]).await?;
        added.into_iter().next().ok_or_else(|| closed("add items", self.name()))
    }

    /// Adds items in as few requests as possible, and returns for each whether it is new. Of
    /// several items with one id, the first is added.
    ///
    /// # Guarantees
    /// An item is not added again if its id exists in any state, or was done within the
    /// [`Retention`]. If the store fails over during the call, an item that this call has added may
    /// be reported as known.
    ///
    /// # Errors
    /// * `TooLarge` for a payload above [`PAYLOAD_BYTES`](Self::PAYLOAD_BYTES) or headers above
    ///   [`HEADER_BYTES`](Self::HEADER_BYTES), and `InvalidInput` for an invalid id or key, a
    ///   payload without a JSON form, or a key in a work-set without keys. Nothing was added.
    /// * `Unavailable`, `Recovering`, `SessionLost`: add the items again, which creates no
    ///   duplicates. With effect [`Unknown`](crate::Effect::Unknown), some may have been added.
    /// * `Unsupported` on an observer, and on a store that would lose the items in a crash.
    /// * `Closed` after a shutdown.
    ///
    /// Without a session, the call waits for the next one.
    ///
    /// # Cancel safety
    /// The addition continues in the background.
    pub async fn add_all(&self, items: impl IntoIterator<Item = Item<T>>) -> Result<Vec<Added>, Error> {
        let records = items.into_iter().map(|item| item.to_record(self.engine.shared()));
        let records = records.collect::<Result<Vec<_>, _>>()?;
        self.add_records(records).await
    }

    async fn add_records(&self, items: Vec<(Name, Record)>) -> Result<Vec<Added>, Error> {
        self.refuse_observer("add items")?;
        admit_data(self.engine.shared(), "add items to", self.name()).await?;
        let request = |caller| Request::Add { caller, items, policy: self.policy };
        let existing = self.engine.call("add items", &self.engine.callers.adds, request).await?;
        let known: Vec<_> = existing.iter().flatten().map(|item| (&item.id, &item.record)).collect();
        let Some(first) = existing.iter().flatten().next() else {
            return Ok(vec![Added::New; existing.len()]);
        };
        let collections = Collections::of(self.engine.name(), first.has_keys);
        // This call may have added even the known items, if the answer to a request was stale.
        let statuses =
            self.statuses(&collections, &known).await.map_err(|error| error.with_effect(Effect::Unknown))?;
        let mut statuses = statuses.into_iter();
        let added = |existing: &Option<_>| match existing {
            Some(_) => statuses.next().map_or(Added::New, Added::Known),
            None => Added::New,
        };
        Ok(existing.iter().map(added).collect())
    }
}

// Claiming.
impl<T: DeserializeOwned> WorkSet<T> {
    /// Claims up to `limit` items, without waiting for any. The most urgent ones come first, and
    /// among those roughly the oldest.
    ///
    /// # Guarantees
    /// Those of [`next`](Self::next). The result is empty if nothing was ready, or if other workers
    /// have just taken it.
    ///
    /// The result can be shorter than `limit` though more items are ready; then ask again. That
    /// happens if the rest does not fit into the request, or if another worker is about to take it.
    /// A call takes one suspect ([`docs/guides/work-sets/dead-letters.md`](crate::manual)) at most.
    ///
    /// # Errors
    /// * `Unavailable`, or `Recovering` while the store holds back grants. Nothing was claimed.
    /// * `Unsupported` on an observer, and `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Dropping the future leaves no claim behind. A claim that was already made is given back in
    /// the background.
    pub async fn claim(&self, limit: usize) -> Result<Vec<Claim<T>>, Error> {
        self.claims(limit, false).await
    }

    /// Claims up to `limit` items, and waits until there is at least one. Waiting sends no
    /// requests.
    ///
    /// # Guarantees
    /// At most one claim of an item is valid, and each has a larger [`Token`](crate::Token) than
    /// the earlier ones. An item whose payload is not a `T` becomes a dead letter with that reason,
    /// and is not claimed again.
    ///
    /// # Errors
    /// `Unsupported` on an observer, and `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// As [`claim`](Self::claim).
    pub async fn next(&self, limit: usize) -> Result<Vec<Claim<T>>, Error> {
        self.claims(limit, true).await
    }

    /// Returns a stream that hands out at most `max_in_flight` claims at once; 0 counts as 1.
    ///
    /// The next claim comes when an earlier one is dropped or lost. The [deadline](Self::deadline)
    /// of a claim begins when the stream hands it out.
    pub fn stream(&self, max_in_flight: usize) -> Claims<T> {
        Claims::new(self.clone(), max_in_flight)
    }

    async fn claims(&self, limit: usize, waits: bool) -> Result<Vec<Claim<T>>, Error> {
        self.refuse_observer("claim items of")?;
        if limit == 0 {
            return Ok(Vec::new());
        }
        loop {
            let policy = Policy { prefetch: 0, keep: 0, ..self.policy };
            let tickets = claim_tickets(&self.engine, policy, limit, waits).await;
            let tickets = unless_stopping(tickets).await?;
            let is_nothing = tickets.is_empty();
            let mut claims = Vec::with_capacity(tickets.len());
            claims.extend(tickets.into_iter().filter_map(Claim::decode));
            // If all payloads were unreadable, readable items may stand behind them.
            if is_nothing || !claims.is_empty() {
                return Ok(claims);
            }
        }
    }

    /// Like [`next`](Self::next) without decoding, as a future that a stream or a runner can keep.
    fn next_tickets(&self, limit: usize) -> BoxFuture<'static, Result<Vec<Ticket>, Error>> {
        let engine = Arc::clone(&self.engine);
        let policy = self.policy;
        Box::pin(async move { claim_tickets(&engine, policy, limit, true).await })
    }

    /// Like `next_tickets`. Its first poll also hands over `endings`, so that both share a request.
    fn settle_for_tickets(
        &self,
        endings: Vec<Ending>,
        ask: Ask,
    ) -> BoxFuture<'static, Result<Vec<Ticket>, Error>> {
        let engine = Arc::clone(&self.engine);
        let policy = self.policy;
        let want = move |caller| match ask {
            Ask::Room(limit) => Want { caller, limit, waits: true, policy },
            Ask::Refill(prefetch) => {
                Want { caller, limit: 0, waits: false, policy: Policy { prefetch, ..policy } }
            }
        };
        let request = move |caller| Request::SettleAndClaim { endings, want: want(caller) };
        let cancel = |caller| Request::Cancel { caller };
        Box::pin(async move {
            engine.call_or_cancel("claim items of", &engine.callers.claims, request, cancel).await
        })
    }
}

// Many claims at once.
impl<T> WorkSet<T> {
    /// Completes many claims in as few requests as possible.
    ///
    /// Each claim gets the result of [`complete`](Claim::complete). A claim of another work-set or
    /// another coordinator gets `InvalidInput`.
    ///
    /// # Cancel safety
    /// The completions continue in the background.
    pub async fn complete_all<'a, R: Serialize + 'a>(
        &self,
        done: impl IntoIterator<Item = (&'a Claim<T>, R)>,
    ) -> Vec<Result<Settled, Error>>
    where
        T: 'a,
    {
        let mut buffer = BytesMut::with_capacity(4_096);
        let prepare = |(claim, result): (&'a Claim<T>, R)| {
            claim.ticket().refuse_foreign("complete item", &self.engine)?;
            let result = encode(&mut buffer, "complete item", claim.id(), &result)?;
            Ok((claim.ticket(), result))
        };
        let prepared: Vec<Result<_, Error>> = done.into_iter().map(prepare).collect();
        let mut tickets = Vec::with_capacity(prepared.len());
        let mut endings = Vec::with_capacity(prepared.len());
        let mut refusals = Vec::with_capacity(prepared.len());
        for one in prepared {
            match one {
                Ok((ticket, result)) => {
                    tickets.push(ticket);
                    endings.push(ticket.ending(ticket.completion(result, Successors::default())));
                    refusals.push(None);
                }
                Err(error) => refusals.push(Some(error)),
            }
        }
        let request = |caller| Request::Settle { caller: Some(caller), policy: self.policy, endings };
        let results = match self.engine.call("complete items", &self.engine.callers.settles, request).await {
            Ok(results) => results,
            Err(error) => tickets.iter().map(|_| Err(error.duplicate())).collect(),
        };
        for (ticket, _) in tickets.iter().zip(&results).filter(|(_, result)| result.is_ok()) {
            ticket.end_grant();
        }
        let mut results = results.into_iter();
        let mut next = || results.next().unwrap_or_else(|| Err(closed("complete items", self.name())));
        refusals.into_iter().map(|refusal| refusal.map_or_else(&mut next, Err)).collect()
    }

    /// Sets the [deadline](Self::deadline) of many claims to `span` from now. Each claim gets the
    /// result of [`extend`](Claim::extend).
    ///
    /// # Errors
    /// * The first error of [`extend`](Claim::extend).
    /// * `InvalidInput` if a claim belongs to another work-set or another coordinator. Nothing was
    ///   done.
    ///
    /// # Cancel safety
    /// The deadlines may or may not be moved.
    pub async fn extend_all<'a>(
        &self,
        claims: impl IntoIterator<Item = &'a Claim<T>>,
        span: Duration,
    ) -> Result<Vec<Settled>, Error>
    where
        T: 'a,
    {
        let identify = |claim: &'a Claim<T>| {
            let ticket = claim.ticket();
            ticket.refuse_foreign("extend claims", &self.engine).map(|()| ticket)
        };
        let tickets = claims.into_iter().map(identify).collect::<Result<Vec<_>, _>>()?;
        let mut settled = Vec::with_capacity(tickets.len());
        // Each claim may need two guards: one for its item, and one for its list.
        for chunk in tickets.chunks((self.engine.shared().capabilities().operations_max / 2).max(1)) {
            let claims = chunk.iter().map(|ticket| ticket.number_and_id()).collect();
            let request = |caller| Request::Extend { caller, claims, span };
            let results = self.engine.call("extend claims", &self.engine.callers.extends, request).await?;
            settled.extend(chunk.iter().zip(results).map(|(ticket, result)| ticket.unless_expired(result)));
        }
        Ok(settled)
    }
}

// Reading. Observers may do this too.
impl<T> WorkSet<T> {
    /// Reads an item. Returns `None` if it was never added, was removed, or has expired.
    ///
    /// # Errors
    /// * `Unavailable` while the backend cannot be reached, or there is no session.
    /// * `InvalidInput` for an invalid id, and `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// It only reads.
    pub async fn get(&self, id: &str) -> Result<Option<Seen<T>>, Error> {
        let id = Name::parse(id)?;
        let (collections, mut entry) = self.find(&id).await?;
        while let Some(found) = entry {
            let record = Record::read(&found);
            let is_claimed = self.statuses(&collections, &[(&id, &record)]).await?.contains(&Status::Claimed);
            // A removal also takes an id out of its list. Only an unchanged item proves a claim.
            entry = if is_claimed { self.read(&collections.items, &id).await? } else { Some(found.clone()) };
            if entry.as_ref().is_some_and(|now| now.stamp() == found.stamp()) {
                return Ok(Some(Seen::new(id.as_str(), record, is_claimed)));
            }
        }
        Ok(None)
    }

    /// Counts the items in each state, with one request however many items there are.
    ///
    /// The counts are of one instant, unless more than a thousand processes have changed the
    /// work-set lately.
    ///
    /// # Errors
    /// As [`get`](Self::get).
    ///
    /// # Cancel safety
    /// It only reads.
    pub async fn stats(&self) -> Result<Stats, Error> {
        let collections = self.collections();
        let mut tallies = Vec::<Entry>::new();
        loop {
            let after = tallies.last().map(|entry| entry.key().name().clone());
            let listing =
                self.list(&collections.tallies, Page::new(Order::Name { after }, Page::MAX_LIMIT)).await?;
            let has_more = listing.has_more();
            tallies.extend(listing.into_entries());
            if !has_more {
                return Ok(Stats::of(&tallies));
            }
        }
    }

    /// Waits until an item has ended, and returns how: done with its result, cancelled, or a dead
    /// letter. Waiting sends no requests.
    ///
    /// Returns `None` if there is no such item: it was never added, was removed, or has expired.
    ///
    /// # Errors
    /// `Closed` after a shutdown, and the permanent errors of [`get`](Self::get). The call waits
    /// through transient ones.
    ///
    /// # Cancel safety
    /// It only reads.
    pub async fn wait_for(&self, id: &str) -> Result<Option<Status>, Error> {
        let name = Name::parse(id)?;
        let is_open = |entry: &Entry| matches!(Record::view(entry).stage, Stage::Open { .. });
        let collections = self.likely_collections();
        let key = collections.items.key(name.clone());
        let mut view = View::default();
        let mut watch = Watch::open(self.engine.shared(), WatchTarget::Entry(key.clone()));
        while let Some(event) = watch.next().await {
            let is_news = !matches!(event, WatchEvent::Interrupted);
            view.apply(event);
            if is_news && view.is_known() && !view.get(&key).is_some_and(is_open) {
                // A watch can lag behind the call that has added or replaced the item.
                let (now, entry) = self.with_retries(|| self.find(&name)).await?;
                if !entry.as_ref().is_some_and(is_open) {
                    return Ok(entry.map(|entry| Status::of(&Record::read(&entry), false)));
                }
                if now.items != collections.items {
                    // The item is in the other collection, or a worker has moved it there.
                    return Box::pin(self.wait_for(id)).await;
                }
            }
        }
        Err(closed("wait for item", id))
    }

    /// Waits until every item is done or a dead letter.
    ///
    /// # Errors
    /// `Closed` after a shutdown, and the permanent errors of [`stats`](Self::stats). The call
    /// waits through transient ones.
    ///
    /// # Cancel safety
    /// It only reads.
    pub async fn wait_drained(&self) -> Result<Stats, Error> {
        let target = WatchTarget::Collection(self.collections().tallies);
        let mut watch = Watch::open(self.engine.shared(), target);
        let mut view = View::default();
        while let Some(event) = watch.next().await {
            let is_news = !matches!(event, WatchEvent::Interrupted);
            view.apply(event);
            if is_news && view.is_known() && Stats::of(view.entries()).is_drained() {
                // A watch can show tallies of different instants, and so miss an addition.
                let stats = self.with_retries(|| self.stats()).await?;
                if stats.is_drained() {
                    return Ok(stats);
                }
            }
        }
        Err(closed("wait for work-set", self.name()))
    }

    /// Lists up to `limit` dead letters in the order of their ids, starting after the id `after`.
    /// [`Inspector::dead_letters`](crate::inspect::Inspector::dead_letters) filters them, and lists
    /// the newest first.
    ///
    /// # Errors
    /// As [`get`](Self::get).
    ///
    /// # Cancel safety
    /// It only reads.
    pub async fn dead_letters(&self, after: Option<&str>, limit: usize) -> Result<Vec<Seen<T>>, Error> {
        let page = Page::new(Order::Name { after: after.map(Name::parse).transpose()? }, limit);
        let mut letters = Vec::new();
        for entry in self.list(&self.read_collections().await?.dead, page).await?.into_entries() {
            letters.extend(self.get(entry.key().name().as_str()).await?);
        }
        Ok(letters)
    }

    /// Reads an item, and returns it with the collections of the work-set.
    async fn find(&self, id: &Name) -> Result<(Collections, Option<Entry>), Error> {
        let guess = self.likely_collections();
        if let Some(entry) = self.read(&guess.items, id).await? {
            return Ok((guess, Some(entry)));
        }
        let collections = self.read_collections().await?;
        let entry =
            if collections.items == guess.items { None } else { self.read(&collections.items, id).await? };
        Ok((collections, entry))
    }

    /// The collections of the work-set as a reader has last seen them.
    fn likely_collections(&self) -> Collections {
        Collections::of(self.engine.name(), self.engine.callers.had_keys.load(Ordering::Relaxed))
    }

    /// Reads whether the work-set has keys, and returns its collections.
    async fn read_collections(&self) -> Result<Collections, Error> {
        let key = self.collections().settings;
        let has_keys = settings::has_keys(self.read(key.collection(), key.name()).await?.as_ref());
        self.engine.callers.had_keys.store(has_keys, Ordering::Relaxed);
        Ok(Collections::of(self.engine.name(), has_keys))
    }

    /// Finds the status of items that were read. An open item is claimed if its list lacks its id.
    async fn statuses(
        &self,
        collections: &Collections,
        items: &[(&Name, &Record)],
    ) -> Result<Vec<Status>, Error> {
        let list_of = |record: &Record| match record.stage {
            Stage::Open { due } if !record.is_kept() => {
                Some(collections.lists(due).key(record.list.clone()?))
            }
            _ => None,
        };
        let wanted = BTreeSet::from_iter(items.iter().filter_map(|(_, record)| list_of(record)));
        let decode = |entry: Entry| Some((entry.key().name().clone(), List::decode(entry.value())?));
        let lists: BTreeMap<_, _> =
            self.read_all(Vec::from_iter(wanted)).await?.into_iter().filter_map(decode).collect();
        let status = |(id, record): &(&Name, &Record)| {
            let lacks_it = |name| lists.get(name).is_none_or(|list| !list.ids.contains(id));
            Status::of(record, record.list.as_ref().is_some_and(lacks_it))
        };
        Ok(items.iter().map(status).collect())
    }

    /// Reads those of these entries that exist, in batches. An observer can read only one.
    async fn read_all(&self, wanted: Vec<Key>) -> Result<Vec<Entry>, Error> {
        if let [key] = wanted.as_slice() {
            return Ok(Vec::from_iter(self.read(key.collection(), key.name()).await?));
        }
        let shared = self.engine.shared();
        let mut entries = Vec::new();
        for batch in wanted.chunks(Limits::of(shared.capabilities()).items) {
            let read =
                |txn: Txn, key: &Key| txn.read_back(key.collection().clone(), Page::only(key.name().clone()));
            let outcome = Client::of(shared).commit(batch.iter().fold(Txn::new(), read)).await?;
            let Outcome::Committed(committed) = outcome else {
                return Err(self.error(
                    ErrorKind::Recovering,
                    "read the lists of",
                    "the store refused; try again",
                ));
            };
            entries.extend(committed.reads.into_iter().flat_map(Listing::into_entries));
        }
        Ok(entries)
    }

    async fn with_retries<V, F>(&self, read: impl Fn() -> F) -> Result<V, Error>
    where
        F: Future<Output = Result<V, Error>>,
    {
        let mut backoff = Backoff::urgent();
        loop {
            match read().await {
                Err(error) if error.is_transient() => backoff.wait(&**self.engine.shared().runtime()).await,
                result => return result,
            }
        }
    }

    /// The collections of a work-set without keys. Its settings and tallies are the same with keys.
    fn collections(&self) -> Collections {
        Collections::new(self.engine.name())
    }

    async fn read(&self, collection: &Collection, name: &Name) -> Result<Option<Entry>, Error> {
        Ok(self.list(collection, Page::only(name.clone())).await?.into_entries().pop())
    }

    async fn list(&self, collection: &Collection, page: Page) -> Result<Listing, Error> {
        Client::of(self.engine.shared()).list(collection.clone(), page).await
    }
}

impl<T> Clone for WorkSet<T> {
    fn clone(&self) -> Self {
        Self { engine: Arc::clone(&self.engine), policy: self.policy, payload: PhantomData }
    }
}

impl<T> fmt::Debug for WorkSet<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WorkSet").field("name", &self.name()).finish_non_exhaustive()
    }
}

/// How many items a runner asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Ask {
    /// One for each free handler, and its prefetch. The call waits until there is an item.
    Room(usize),
    /// What is missing of its prefetch. The call does not wait for items.
    Refill(usize),
}

async fn claim_tickets(
    engine: &Arc<Engine<State>>,
    policy: Policy,
    limit: usize,
    waits: bool,
) -> Result<Vec<Ticket>, Error> {
    let request = |caller| Request::Claim(Want { caller, limit, waits, policy });
    let cancel = |caller| Request::Cancel { caller };
    engine.call_or_cancel("claim items of", &engine.callers.claims, request, cancel).await
}

/// Writes a payload or a result as JSON, and checks its size. Values of one `buffer` share their
/// memory, so they should live for about the same time.
fn encode<V: Serialize + ?Sized>(
    buffer: &mut BytesMut,
    operation: &'static str,
    id: &str,
    value: &V,
) -> Result<Bytes, Error> {
    let written = json::write(buffer, value);
    let json = buffer.split().freeze();
    let most = WorkSet::<()>::PAYLOAD_BYTES;
    let error = |kind| Error::new(kind, operation).on(format_args!("{id:?}"));
    match written {
        Err(source) => Err(error(ErrorKind::InvalidInput)
            .because(format_args!("the value cannot be written as JSON: {source}"))
            .with_source(source)),
        Ok(()) if json.len() > most => Err(error(ErrorKind::TooLarge).because(format_args!(
            "{} bytes as JSON, at most {most} fit; store the data elsewhere, and a reference to it here",
            json.len()
        ))),
        Ok(()) => Ok(json),
    }
}
