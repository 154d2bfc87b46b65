//! Work-sets: items that are to be done, each once, by the worker that takes it first. And slots: one of *n* configurations for each process.
//!
//! See [`WorkSet`] and [`Slots`], and the guide: [`work_sets`](crate::guide::work_sets), which also names services that use them.

mod batch;
mod claim;
mod driver;
#[cfg(test)]
mod fuzz_test;
mod inspect;
mod item;
mod lists;
mod options;
mod record;
pub(crate) mod report;
mod state;
mod stream;
#[cfg(test)]
mod tests;

use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use serde::Serialize;
use serde::de::DeserializeOwned;

pub use crate::slots::{Slot, Slots};
pub use claim::{Claim, Recorded, Settled};
pub use item::{Added, Item, Seen, Stats, Status};
pub use options::{Retention, Retry};
pub use stream::{Claims, InFlight};

use crate::engine::Engine;
use crate::error::{Effect, Error, ErrorKind};
use crate::json;
use crate::names::Name;
use crate::session::{Shared, closed};
use crate::visible::Visible;
use claim::{Ticket, shorten};
use driver::{Ports, ask};
use item::Start;
use options::Policy;
use record::Record;
use state::{Answer, Request, State, Verdict, Want};

/// Completes each job once, by the worker that claims it first, with retries and dead letters.
///
/// Cheap to clone; the options belong to the handle. Get one from
/// [`Coordinator::work_set`](crate::Coordinator::work_set). For each item, the options of the handle
/// that claims it count. A handle that only adds needs none.
///
/// ```
/// # use std::sync::Arc;
/// # use ha_core::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha_core::Error> {
/// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("box-1").connect().await?;
/// let work = node.work_set::<String>("executions")?;
/// assert!(work.add("e-1", &"hash the file".to_string()).await?.is_new());
/// // Adding it once more changes nothing.
/// assert!(!work.add("e-1", &"hash the file".to_string()).await?.is_new());
///
/// for claim in work.claim(100).await? {
///     claim.complete(&claim.item().len()).await?;
/// }
/// assert!(work.stats().await?.is_drained());
/// # Ok(())
/// # }
/// ```
///
/// # Guarantees
/// * An item is completed once: of all attempts one is [`Applied`](Settled::Applied). It stays that way for
///   the [`Retention`], also when it is added again.
/// * An item has at most one claim that is valid, unless it was [removed](Self::remove) and added again.
///   Each claim has a larger token than all earlier ones of the item.
/// * Only the latest claim of an item can change it. `complete`, `fail`, `release` and `extend` of an
///   earlier one say so, and change nothing.
/// * The claims of a worker that dies can be claimed again within the granted ttl and the backend's expiry
///   slack.
/// * Items that are due are claimed by priority, then by how long they have been due: new, delayed and
///   retried ones alike.
/// * Every item that is added ends: done, or as a dead letter with its reason.
///
/// # Not promised
/// That an item is *worked on* once: a worker can die after its work and before its completion. Let the
/// work's effects check the [token](crate::Grant::token), or guard them with
/// [`fence`](crate::Grant::fence). That items are claimed in exactly the order of their age: workers take
/// from different ends of what is oldest.
pub struct WorkSet<T> {
    shared: Arc<Shared>,
    name: Name,
    engine: Arc<Engine<State>>,
    policy: Policy,
    payload: PhantomData<fn() -> T>,
}

impl<T> WorkSet<T> {
    /// The most bytes of a payload, and of a result, as JSON.
    pub const PAYLOAD_BYTES: usize = 32 * 1024;

    pub(crate) fn new(shared: &Arc<Shared>, name: Name) -> Self {
        let engine = shared.recipe("work-set", &name, || {
            Engine::start(
                shared,
                name.clone(),
                State::new(name.clone(), shared.capabilities()),
                Ports::new(name.clone()),
            )
        });
        Self { shared: Arc::clone(shared), name, engine, policy: Policy::default(), payload: PhantomData }
    }

    /// How often an item is tried, and when again. Default: [`Retry::default`].
    #[must_use]
    pub fn retry(mut self, retry: Retry) -> Self {
        self.policy.retry = retry;
        self
    }

    /// How long it is remembered that an item is done. Default: [`Retention::default`].
    ///
    /// It is stored with each item that this handle claims and completes, so no other handle shortens
    /// it. Processes that add and complete do the forgetting: about a minute late, and not while
    /// nothing happens.
    #[must_use]
    pub fn retention(mut self, retention: Retention) -> Self {
        self.policy.retention = retention;
        self
    }

    /// How long a claim may take, unless it is [extended](Claim::extend): for handlers that hang while their process lives. Then the grant is lost, and the item given back by the
    /// process itself. Default: as long as the session lives.
    #[must_use]
    pub fn deadline(mut self, span: Duration) -> Self {
        self.policy.deadline = Some(span);
        self
    }

    /// The name.
    #[must_use]
    pub fn name(&self) -> &str {
        self.name.as_str()
    }

    /// Gives dead letters another chance, as if they had never failed. Returns for each id whether it was one.
    ///
    /// # Errors
    /// `Unavailable`, `Recovering`, `SessionLost`: try again; with effect [`Unknown`](crate::Effect::Unknown) some may have been redriven. `InvalidInput` for a bad id. `Unsupported` on an observer. `Closed` after a
    /// shutdown. While there is no session it waits for the next one.
    ///
    /// # Cancel safety
    /// It goes on in the background.
    pub async fn redrive<'a>(&self, ids: impl IntoIterator<Item = &'a str>) -> Result<Vec<bool>, Error> {
        self.edit("redrive items", ids, state::Edit::Redrive).await
    }

    /// Forgets items in any state. Returns for each id whether there was one.
    ///
    /// If a worker has claimed one, the next call on that claim answers [`Stale`](Settled::Stale). Until
    /// then its grant stays valid, also if the id is added again and another worker claims it, with a
    /// larger token.
    ///
    /// # Errors
    /// As [`redrive`](Self::redrive).
    ///
    /// # Cancel safety
    /// It goes on in the background.
    pub async fn remove<'a>(&self, ids: impl IntoIterator<Item = &'a str>) -> Result<Vec<bool>, Error> {
        self.edit("remove items", ids, state::Edit::Remove).await
    }

    async fn edit<'a>(
        &self,
        operation: &'static str,
        ids: impl IntoIterator<Item = &'a str>,
        edit: state::Edit,
    ) -> Result<Vec<bool>, Error> {
        self.refuse_observer(operation)?;
        let ids = ids.into_iter().map(Name::parse).collect::<Result<Vec<_>, _>>()?;
        match ask(&self.engine, operation, |caller| Request::Edit { caller, ids, edit }).await? {
            Answer::Edited(changed) => Ok(changed),
            _ => Err(closed(operation, self.name())),
        }
    }

    fn refuse_observer(&self, operation: &'static str) -> Result<(), Error> {
        if self.shared.identity().observer {
            return Err(Error::new(ErrorKind::Unsupported, operation)
                .on(format_args!("\"{}\"", self.name))
                .because(
                    "this coordinator is an observer and can change nothing; connect without `observer()`",
                ));
        }
        Ok(())
    }
}

impl<T: Serialize> WorkSet<T> {
    /// Adds an item, unless there is one of this id: see [`add_all`](Self::add_all).
    ///
    /// # Errors
    /// As [`add_all`](Self::add_all).
    ///
    /// # Cancel safety
    /// As [`add_all`](Self::add_all).
    pub async fn add(&self, id: &str, payload: &T) -> Result<Added, Error> {
        let added = self.add_records(vec![self.record(id, payload, 0, Start::Now)?]).await?;
        added.into_iter().next().ok_or_else(|| closed("add items", self.name()))
    }

    /// Adds items, in as few requests as they fit in. For each says whether it is new; of several with one id the first counts.
    ///
    /// # Guarantees
    /// An id that is there, in any state, or that was done within the [`Retention`], is not begun again. Where the store fails over meanwhile, an item may be called known that
    /// this very call has added.
    ///
    /// # Errors
    /// `TooLarge` for a payload of more than [`PAYLOAD_BYTES`](Self::PAYLOAD_BYTES), `InvalidInput` for a bad id or a payload that has no JSON form: nothing was added.
    /// `Unavailable`, `Recovering`: add them again, which adds none twice; with effect [`Unknown`](crate::Effect::Unknown) some may be there. `SessionLost` with that effect: the same.
    /// `Unsupported` on an observer. `Closed` after a shutdown. While there is no session it waits for the next one.
    ///
    /// # Cancel safety
    /// The adding goes on in the background.
    pub async fn add_all(&self, items: impl IntoIterator<Item = Item<T>>) -> Result<Vec<Added>, Error> {
        let record = |item: Item<T>| self.record(&item.id, &item.payload, item.priority, item.start);
        let records = items.into_iter().map(record).collect::<Result<Vec<_>, _>>()?;
        self.add_records(records).await
    }

    fn record(&self, id: &str, payload: &T, priority: i8, start: Start) -> Result<(Name, Record), Error> {
        let payload = encode("add item", id, payload)?;
        refuse_size("add item", id, &payload)?;
        let since_1970 = match start {
            Start::Now => Duration::ZERO,
            Start::After(delay) => self.shared.runtime().wall_clock().saturating_add(delay),
            Start::At(time) => time.duration_since(std::time::UNIX_EPOCH).unwrap_or_default(),
        };
        let due = u64::try_from(since_1970.as_millis()).unwrap_or(u64::MAX).min(Record::DUE_MAX);
        Ok((Name::parse(id)?, Record::ready(priority, due, payload)))
    }

    async fn add_records(&self, items: Vec<(Name, Record)>) -> Result<Vec<Added>, Error> {
        self.refuse_observer("add items")?;
        let policy = self.policy;
        match ask(&self.engine, "add items", |caller| Request::Add { caller, items, policy }).await? {
            Answer::Added(known) => {
                let there: Vec<_> = known.iter().flatten().map(|(id, record)| (id, record)).collect();
                // Also what is known may have been added by this very call, when an answer was void.
                let statuses = self.statuses(&there).await;
                let mut statuses = statuses.map_err(|error| error.with_effect(Effect::Unknown))?.into_iter();
                let added = |known: &Option<_>| match known {
                    Some(_) => statuses.next().map_or(Added::New, Added::Known),
                    None => Added::New,
                };
                Ok(known.iter().map(added).collect())
            }
            _ => Err(closed("add items", self.name())),
        }
    }
}

impl<T: DeserializeOwned> WorkSet<T> {
    /// Claims up to `limit` items for this process, without waiting for any: the most urgent first, and among those the oldest, about.
    ///
    /// # Guarantees
    /// Those of [`next`](Self::next). Empty if nothing was ready that others had not just taken. Fewer than `limit`, though more are ready, where the rest does not fit into the request, or
    /// would be taken out of what another worker is about to take: ask again. Of
    /// [suspects](crate::guide::work_sets#items-that-kill-their-worker)
    /// it takes one at a time.
    ///
    /// # Errors
    /// `Unavailable`, `Recovering` while the store holds back grants: nothing was claimed. `Unsupported` on an observer. `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// Dropping the future leaves no claim behind: one that was made is given back in the background.
    pub async fn claim(&self, limit: usize) -> Result<Vec<Claim<T>>, Error> {
        self.claims(limit, false).await
    }

    /// Claims up to `limit` items for this process, and waits until there is one at least. Waiting asks for nothing: it is woken.
    ///
    /// # Guarantees
    /// At most one claim of an item is valid; each has a larger [`Token`](crate::Token) than those before. An item that is no `T` is made a dead letter that says so, and not claimed
    /// again.
    ///
    /// # Errors
    /// `Unsupported` on an observer. `Closed` after a shutdown.
    ///
    /// # Cancel safety
    /// As [`claim`](Self::claim).
    pub async fn next(&self, limit: usize) -> Result<Vec<Claim<T>>, Error> {
        self.claims(limit, true).await
    }

    /// A stream of claims of which at most `max_in_flight`, and at least 1, are held at once: the
    /// next one comes when an earlier one is dropped or lost. The [deadline](Self::deadline) of
    /// a claim begins when it is handed out.
    pub fn stream(&self, max_in_flight: usize) -> Claims<T> {
        Claims::new(self.clone(), max_in_flight)
    }

    async fn claims(&self, limit: usize, waits: bool) -> Result<Vec<Claim<T>>, Error> {
        self.refuse_observer("claim items")?;
        if limit == 0 {
            return Ok(Vec::new());
        }
        loop {
            let request = |caller| Request::Claim(Want { caller, limit, waits, policy: self.policy });
            let tickets = driver::claim(&self.engine, request).await?;
            let is_nothing = tickets.is_empty();
            let mut claims = Vec::with_capacity(tickets.len());
            claims.extend(tickets.into_iter().filter_map(|ticket| self.open(ticket)));
            // Behind what cannot be read there may be more.
            if is_nothing || !claims.is_empty() {
                return Ok(claims);
            }
        }
    }

    /// Reads what is to be done. What cannot be read is put aside, so that it is in no worker's way.
    fn open(&self, ticket: Ticket) -> Option<Claim<T>> {
        match serde_json::from_slice(ticket.payload()) {
            Ok(item) => Some(Claim::new(ticket, item)),
            Err(error) => {
                let (id, reason) =
                    (ticket.place().1, shorten(&format!("its payload cannot be read: {error}")));
                tracing::warn!(
                    work_set = %Visible(&self.name),
                    id = %Visible(&id),
                    reason = %Visible(&reason),
                    "an item is put aside as a dead letter"
                );
                ticket.end_by(Verdict::Bury(reason));
                None
            }
        }
    }
}

fn encode<V: Serialize + ?Sized>(operation: &'static str, id: &str, value: &V) -> Result<Bytes, Error> {
    encode_in(&mut BytesMut::new(), operation, id, value)
}

/// Writes one of several values that are of use for the same time only: they share their memory.
fn encode_in<V: Serialize + ?Sized>(
    buffer: &mut BytesMut,
    operation: &'static str,
    id: &str,
    value: &V,
) -> Result<Bytes, Error> {
    let written = json::write(buffer, value);
    let json = buffer.split().freeze();
    written.map(|()| json).map_err(|error| {
        Error::new(ErrorKind::InvalidInput, operation)
            .on(format_args!("{id:?}"))
            .because(format_args!("the value cannot be written as JSON: {error}"))
            .with_source(error)
    })
}

fn refuse_size(operation: &'static str, id: &str, json: &Bytes) -> Result<(), Error> {
    let most = WorkSet::<()>::PAYLOAD_BYTES;
    if json.len() > most {
        return Err(Error::new(ErrorKind::TooLarge, operation).on(format_args!("{id:?}")).because(
            format_args!(
                "{} bytes as JSON, at most {most} fit; store the rest elsewhere, and its place here",
                json.len()
            ),
        ));
    }
    Ok(())
}

impl<T> Clone for WorkSet<T> {
    fn clone(&self) -> Self {
        Self {
            shared: Arc::clone(&self.shared),
            name: self.name.clone(),
            engine: Arc::clone(&self.engine),
            policy: self.policy,
            payload: PhantomData,
        }
    }
}

impl<T> fmt::Debug for WorkSet<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("WorkSet").field("name", &self.name()).finish_non_exhaustive()
    }
}
