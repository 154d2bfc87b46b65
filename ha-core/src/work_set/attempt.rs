//! An item as the runner gives it to a handler.

use std::fmt;
use std::ops::Deref;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use tracing::Span;

use super::WorkSet;
use super::claim::{Claimed, InUse, Settled};
use super::driver::GRANT_KIND;
use super::headers::{self, Headers};
use super::item::Item;
use super::record::Record;
use super::state::{Attempts, Successors};
use crate::error::{Error, ErrorKind};
use crate::names::Name;
use crate::session::{Grant, LossReason};
use crate::sync::lock;
use crate::visible::Visible;

/// One attempt at an item, for a handler of [`WorkSet::run_with`](super::WorkSet::run_with).
///
/// It derefs to the [`Grant`] of the claim: pass the [`token`](Grant::token) on, or
/// [`fence`](Grant::fence) a write. The runner ends the claim, so dropping this changes nothing.
///
/// A test builds one with [`for_test`](Self::for_test).
#[derive(Clone)]
pub struct Attempt<T> {
    claimed: Claimed,
    item: T,
    span: Span,
    /// The runner takes these when the handler has ended.
    pub(super) successors: Arc<Mutex<Option<Successors>>>,
    /// Whether the store knows nothing of it.
    is_for_test: bool,
}

impl<T> Attempt<T> {
    pub(super) fn new(claimed: Claimed, item: T) -> Self {
        let span = tracing::info_span!(
            "attempt",
            work_set = %Visible(claimed.engine.name()),
            id = %Visible(&claimed.id),
            attempt = claimed.attempts.claims,
            token = %claimed.grant.token(),
            outcome = tracing::field::Empty,
        );
        let successors = Arc::new(Mutex::new(Some(Successors::default())));
        Self { claimed, item, span, successors, is_for_test: false }
    }

    /// The id of the item.
    #[must_use]
    pub fn id(&self) -> &str {
        self.claimed.id.as_str()
    }

    /// The payload of the item.
    #[must_use]
    pub fn item(&self) -> &T {
        &self.item
    }

    /// The payload of the item, by value.
    #[must_use]
    pub fn into_item(self) -> T {
        self.item
    }

    /// The [key](Item::key) of the item.
    #[must_use]
    pub fn key(&self) -> Option<&str> {
        self.claimed.key.as_ref().map(Name::as_str)
    }

    /// Returns a guard for work that can outlive the handler, such as a call of `spawn_blocking`.
    ///
    /// If the item is cancelled or removed, the next item of its key waits until the handler and all
    /// of these guards are dropped. The guard has no other effect.
    pub fn key_guard(&self) -> KeyGuard {
        KeyGuard { _in_use: self.claimed.in_use.upgrade() }
    }

    /// Decodes the [headers](super::Item::header) of the item.
    #[must_use]
    pub fn headers(&self) -> Headers {
        headers::of(&self.claimed.payload)
    }

    /// How often the item was claimed, this attempt included. Each poll of a
    /// [kept](WorkSet::keep) item counts too, until its worker dies.
    #[must_use]
    pub fn number(&self) -> u32 {
        self.claimed.attempts.claims
    }

    /// How often the item has failed so far.
    #[must_use]
    pub fn failures(&self) -> u32 {
        self.claimed.attempts.failures
    }

    /// How often the item was [abandoned](super::Retry::max_abandons) so far.
    #[must_use]
    pub fn abandonments(&self) -> u32 {
        self.claimed.attempts.abandons
    }

    /// The span in which the handler's future runs. It is not yet entered when the handler is
    /// called, so the handler can still give it a parent
    /// ([`docs/guides/work-sets/tracing.md`](crate::manual)).
    #[must_use]
    pub fn span(&self) -> &Span {
        &self.span
    }

    /// A clone of the grant, for a spawned task.
    #[must_use]
    pub fn grant(&self) -> Grant {
        self.claimed.grant.clone()
    }

    /// Adds `next` to the work-set in the transaction that completes this item. If this attempt
    /// ends in any other way, nothing is added.
    ///
    /// Several calls add up, and a [delay](Item::after) counts from its call.
    /// See [`Claim::complete_and_add`](super::Claim::complete_and_add) for
    /// the guarantee, and the guide for an example
    /// ([`docs/guides/work-sets/workflows.md`](crate::manual)).
    ///
    /// # Errors
    /// `TooLarge` or `InvalidInput`, as in `complete_and_add`. `Closed` once the handler has ended.
    /// No item of this call is added then.
    pub fn add_on_completion(&self, next: impl IntoIterator<Item = Item<T>>) -> Result<(), Error>
    where
        T: Serialize,
    {
        let shared = self.claimed.engine.shared();
        // The iterator and `Serialize` are code of the service, which must not run under the lock.
        let records: Vec<_> = next.into_iter().map(|item| self.claimed.successor(&item)).collect();
        let mut successors = lock(&self.successors);
        let Some(successors) = successors.as_mut() else {
            return Err(Error::new(ErrorKind::Closed, "add items after")
                .on(format_args!("{:?}", self.id()))
                .because("its handler has already ended; add the items before the handler returns"));
        };
        successors.extend(&self.claimed.id, records, shared.capabilities())
    }

    /// Moves the deadline, as [`Claim::extend`](super::Claim::extend) does.
    ///
    /// # Errors
    /// `Unavailable`: the deadline is unchanged.
    ///
    /// # Cancel safety
    /// The deadline may or may not be moved.
    pub fn extend(&self, span: Duration) -> impl Future<Output = Result<Settled, Error>> + Send {
        let claimed = &self.claimed;
        let is_for_test = self.is_for_test;
        async move {
            if is_for_test {
                return Ok(if claimed.grant.is_valid() { Settled::Applied } else { Settled::Stale });
            }
            if claimed.grant.loss() == Some(LossReason::Released) {
                // If the item is kept, its claim lives on for other attempts.
                return Ok(Settled::Stale);
            }
            claimed.extend(span).await
        }
    }
}

// For tests of handlers.
impl<T> Attempt<T> {
    /// Builds the first attempt at `item`, so that a test can call a handler directly.
    ///
    /// Nothing is stored in `work_set`. The grant is valid, and its fence holds, until the node shuts
    /// down.
    ///
    /// ```
    /// # use ha_core as ha;
    /// # use std::sync::Arc;
    /// # use ha::{Coordinator, memory::MemoryBackend};
    /// use ha::Failure;
    /// use ha::work_set::{Attempt, Item};
    ///
    /// async fn export(attempt: Attempt<u32>) -> Result<(), Failure> {
    ///     if attempt.failures() >= 3 {
    ///         return Err(Failure::permanent("the page cannot be exported"));
    ///     }
    ///     let next = attempt.item() + 1;
    ///     Ok(attempt.add_on_completion([Item::new(format!("page-{next}"), next)])?)
    /// }
    ///
    /// # #[tokio::main(flavor = "current_thread")]
    /// # async fn main() -> Result<(), ha::Error> {
    /// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("a").connect().await?;
    /// let attempt = Attempt::for_test(&node.work_set("export")?, Item::new("page-1", 1))?;
    /// export(attempt.clone()).await.unwrap();
    /// assert_eq!(attempt.added_on_completion(), [("page-2".to_owned(), 2)]);
    /// assert!(export(attempt.with_failures(3)).await.unwrap_err().is_permanent());
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// `InvalidInput` or `TooLarge` for an item that could not be added. `Unavailable` if the node
    /// has no session.
    pub fn for_test(work_set: &WorkSet<T>, item: Item<T>) -> Result<Self, Error>
    where
        T: Serialize,
    {
        let engine = Arc::clone(&work_set.engine);
        let (id, Record { queue, payload, .. }) = item.to_record(engine.shared())?;
        let grant = Grant::for_test(GRANT_KIND, engine.name().clone(), engine.shared())?;
        let key = queue.map(|queue| queue.key);
        let attempts = Attempts::after(0, 0);
        let in_use = Weak::new();
        let claimed = Claimed { engine, claim: 0, id, key, has_keys: true, payload, attempts, grant, in_use };
        Ok(Self { is_for_test: true, ..Self::new(claimed, item.payload) })
    }

    /// Makes a [test's attempt](Self::for_test) follow this many failed ones.
    #[must_use]
    pub fn with_failures(mut self, failures: u32) -> Self {
        self.claimed.attempts = Attempts::after(failures, self.abandonments());
        self
    }

    /// Makes a [test's attempt](Self::for_test) follow this many abandoned ones.
    #[must_use]
    pub fn with_abandonments(mut self, abandonments: u32) -> Self {
        self.claimed.attempts = Attempts::after(self.failures(), abandonments);
        self
    }

    /// The ids and payloads that were passed to [`add_on_completion`](Self::add_on_completion), on
    /// this attempt or a clone of it. A payload that cannot be read back as `T` is left out.
    #[must_use]
    pub fn added_on_completion(&self) -> Vec<(String, T)>
    where
        T: DeserializeOwned,
    {
        let successors = lock(&self.successors).clone().unwrap_or_default();
        let decode = |(id, record): (&Name, &Record)| {
            Some((id.to_string(), serde_json::from_slice(&record.payload).ok()?))
        };
        successors.records().filter_map(decode).collect()
    }
}

/// Keeps the next item of a key waiting after a cancellation: see [`Attempt::key_guard`].
#[derive(Clone, Debug)]
#[must_use = "move it into the work that the next item has to wait for"]
pub struct KeyGuard {
    _in_use: Option<Arc<InUse>>,
}

impl Attempts {
    fn after(failures: u32, abandons: u32) -> Self {
        Self { claims: failures.saturating_add(abandons).saturating_add(1), failures, abandons }
    }
}

impl<T> Deref for Attempt<T> {
    type Target = Grant;

    fn deref(&self) -> &Grant {
        &self.claimed.grant
    }
}

impl<T> fmt::Debug for Attempt<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Attempt")
            .field("id", &self.id())
            .field("number", &self.number())
            .field("grant", &self.claimed.grant)
            .finish_non_exhaustive()
    }
}
