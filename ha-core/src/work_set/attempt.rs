//! An item as the runner gives it to a handler.

use std::fmt;
use std::ops::Deref;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde::Serialize;
use tracing::Span;

use super::claim::{Claimed, Settled};
use super::headers::{self, Headers};
use super::item::Item;
use super::state::Successors;
use crate::error::{Error, ErrorKind};
use crate::session::Grant;
use crate::sync::lock;
use crate::visible::Visible;

/// One attempt at an item, for a handler of [`WorkSet::run`](super::WorkSet::run).
///
/// It derefs to the [`Grant`] of the claim: pass the [`token`](Grant::token) on, or
/// [`fence`](Grant::fence) a write. The runner ends the claim, so dropping this changes nothing.
#[derive(Clone)]
pub struct Attempt<T> {
    claimed: Claimed,
    item: T,
    span: Span,
    /// The runner takes these when the handler has ended.
    pub(super) successors: Arc<Mutex<Option<Successors>>>,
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
        Self { claimed, item, span, successors: Arc::new(Mutex::new(Some(Successors::default()))) }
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

    /// Decodes the [headers](super::Item::header) of the item.
    #[must_use]
    pub fn headers(&self) -> Headers {
        headers::of(&self.claimed.payload)
    }

    /// How often the item was claimed, this attempt included.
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
    /// called, so the handler can still [give it a parent](crate::guide::workers).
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
    /// the guarantee, and the guide for [an example](crate::guide::work_sets).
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
        let records: Vec<_> = next.into_iter().map(|item| item.to_record(shared)).collect();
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
        self.claimed.extend(span)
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
