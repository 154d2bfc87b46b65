//! Calls that change items which were added: replace, postpone, cancel, redrive and remove.

use std::sync::atomic::Ordering;
use std::time::Duration;

use serde::Serialize;

use super::item::Start;
use super::state::{Edit, Request};
use super::{Item, Status, WorkSet};
use crate::error::Error;
use crate::names::Name;
use crate::session::admit_data;

impl<T: Serialize> WorkSet<T> {
    /// Atomically replaces the item that has the same id with `item`. A running item is not
    /// changed. A [kept](Self::keep) item counts as running only if its worker does not give it back
    /// within about three seconds.
    ///
    /// The new item has its own payload, headers, priority and time, and has never failed. With
    /// [`after`](Item::after) this debounces: the item runs once the calls have paused for that
    /// long.
    ///
    /// If both have the same [key](Item::key), the new item takes the place of one that waits or that
    /// blocks its key. Otherwise it goes to the end of its key's queue. An item with a key cannot be
    /// replaced by one without, unless it is done.
    ///
    /// # Guarantees
    /// A worker gets the old item or the new one. After [`Replaced::Waiting`], no worker gets the
    /// old one. Unlike [`add`](Self::add), this restarts an item that has ended.
    ///
    /// # Errors
    /// As [`add_all`](Self::add_all). With effect [`Unknown`](crate::Effect::Unknown), the item may
    /// have been replaced, and may have run.
    ///
    /// # Cancel safety
    /// The change continues in the background.
    pub async fn replace(&self, item: Item<T>) -> Result<Replaced, Error> {
        let (id, record) = item.to_record(self.engine.shared())?;
        admit_data(self.engine.shared(), "replace an item of", self.name()).await?;
        Ok(match self.edit_one("replace item", id, Edit::Replace(record)).await? {
            None => Replaced::Added,
            Some(Status::Ready) => Replaced::Waiting,
            Some(Status::Claimed) => Replaced::Running,
            Some(ended) => Replaced::Ended(ended),
        })
    }
}

impl<T> WorkSet<T> {
    /// Makes a waiting item due `delay` from now, in one step. That can be earlier than before, so
    /// a delay of zero ends a back-off. It reaches a kept item as [`replace`](Self::replace) does.
    ///
    /// # Errors
    /// As [`redrive`](Self::redrive).
    ///
    /// # Cancel safety
    /// The change continues in the background.
    pub async fn postpone(&self, id: &str, delay: Duration) -> Result<Postponed, Error> {
        let start = if delay.is_zero() { Start::Now } else { Start::After(delay) };
        let edit = Edit::Postpone { due: start.due(self.engine.shared().runtime().wall_clock()) };
        Ok(match self.edit_one("postpone item", Name::parse(id)?, edit).await? {
            None => Postponed::NoSuchItem,
            Some(Status::Ready) => Postponed::Applied,
            Some(status) => Postponed::TooLate(status),
        })
    }

    /// Cancels a waiting or running item, on any node. It is remembered as
    /// [`Cancelled`](Status::Cancelled) for the [retention](Self::retention) of this handle.
    ///
    /// # Guarantees
    /// An item is cancelled or completed, never both. If it runs, the fence of its claim fails from
    /// this call on. Its grant is lost a moment later, and [`run_with`](Self::run_with) drops the handler.
    ///
    /// # Not promised
    /// The call does not wait for the handler, and undoes nothing that the handler has done.
    ///
    /// # Errors
    /// As [`redrive`](Self::redrive).
    ///
    /// # Cancel safety
    /// The change continues in the background.
    pub async fn cancel(&self, id: &str) -> Result<Cancelled, Error> {
        let edit = Edit::Cancel(self.policy.retention);
        Ok(match self.edit_one("cancel item", Name::parse(id)?, edit).await? {
            None => Cancelled::NoSuchItem,
            Some(Status::Ready) => Cancelled::WhileWaiting,
            Some(Status::Claimed) => Cancelled::WhileRunning,
            Some(ended) => Cancelled::TooLate(ended),
        })
    }

    /// Makes dead letters ready again, with no failures counted. They keep their
    /// [history](super::Seen::history). Returns for each id whether it was a dead letter.
    ///
    /// # Errors
    /// * `Unavailable`, `Recovering`, `SessionLost`: try again. With effect
    ///   [`Unknown`](crate::Effect::Unknown), some items may have been redriven.
    /// * `InvalidInput` for an invalid id, `Unsupported` on an observer, and `Closed` after a
    ///   shutdown.
    ///
    /// Without a session, the call waits for the next one.
    ///
    /// # Cancel safety
    /// The change continues in the background.
    pub async fn redrive<'a>(&self, ids: impl IntoIterator<Item = &'a str>) -> Result<Vec<bool>, Error> {
        let found = self.edit("redrive items", parse(ids)?, Edit::Redrive).await?;
        Ok(found.iter().map(|status| matches!(status, Some(Status::Dead(_)))).collect())
    }

    /// Deletes items in any state. Returns for each id whether it existed.
    ///
    /// The claim of such an item ends as after [`cancel`](Self::cancel), with the reason `Removed`.
    /// Its fence fails at once, and its handler is dropped when the worker is notified. This call
    /// does not wait for that.
    ///
    /// # Errors
    /// As [`redrive`](Self::redrive).
    ///
    /// # Cancel safety
    /// The change continues in the background.
    pub async fn remove<'a>(&self, ids: impl IntoIterator<Item = &'a str>) -> Result<Vec<bool>, Error> {
        Ok(self.edit("remove items", parse(ids)?, Edit::Remove).await?.iter().map(Option::is_some).collect())
    }

    async fn edit_one(&self, operation: &'static str, id: Name, edit: Edit) -> Result<Option<Status>, Error> {
        Ok(self.edit(operation, vec![id], edit).await?.pop().flatten())
    }

    /// Returns the state that each item was in.
    pub(super) async fn edit(
        &self,
        operation: &'static str,
        ids: Vec<Name>,
        edit: Edit,
    ) -> Result<Vec<Option<Status>>, Error> {
        self.refuse_observer(operation)?;
        let callers = &self.engine.callers;
        let is_changed = |status: &&Status| match edit {
            Edit::Redrive => matches!(status, Status::Dead(_)),
            Edit::RemoveDone => matches!(status, Status::Done(_) | Status::Cancelled),
            Edit::Replace(_) | Edit::Postpone { .. } | Edit::Cancel(_) => false,
            _ => true,
        };
        let request = |caller| Request::Edit { caller, ids, edit: edit.clone() };
        let found = self.engine.call(operation, &callers.edits, request).await?;
        let changed = found.iter().flatten().filter(is_changed).count();
        callers.redriven_or_removed.fetch_add(changed as u64, Ordering::Relaxed);
        Ok(found)
    }

    /// How many items this process has redriven or removed, as far as the store has confirmed it.
    ///
    /// A call that selects many items changes them in steps. This shows how far one has come that has
    /// failed or was dropped.
    #[must_use]
    pub fn redriven_or_removed(&self) -> u64 {
        self.engine.callers.redriven_or_removed.load(Ordering::Relaxed)
    }
}

fn parse<'a>(ids: impl IntoIterator<Item = &'a str>) -> Result<Vec<Name>, Error> {
    ids.into_iter().map(Name::parse).collect()
}

/// The result of [`WorkSet::replace`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use = "an item that runs is not replaced"]
#[non_exhaustive]
pub enum Replaced {
    /// No item had this id, so the item was added.
    Added,
    /// The item has replaced one that waited.
    Waiting,
    /// The item has replaced one that had ended in this way.
    Ended(Status),
    /// The item with this id runs, so nothing was changed. [Cancel](WorkSet::cancel) it or
    /// [wait for](WorkSet::wait_for) it, and try again.
    Running,
}

impl Replaced {
    /// Whether the new item is stored.
    #[must_use]
    pub fn is_applied(&self) -> bool {
        *self != Self::Running
    }
}

/// The result of [`WorkSet::postpone`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use = "only an item that waits is postponed"]
#[non_exhaustive]
pub enum Postponed {
    /// The item has its new time.
    Applied,
    /// The item runs or has ended, so nothing was changed.
    TooLate(Status),
    /// No item has this id.
    NoSuchItem,
}

impl Postponed {
    /// Whether the item has its new time.
    #[must_use]
    pub fn is_applied(&self) -> bool {
        *self == Self::Applied
    }
}

/// The result of [`WorkSet::cancel`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Cancelled {
    /// The item waited, and is cancelled.
    WhileWaiting,
    /// A worker held the item, and it is cancelled. A part of its work may be done.
    WhileRunning,
    /// The item had already ended in this way, so nothing was changed.
    TooLate(Status),
    /// No item has this id.
    NoSuchItem,
}

impl Cancelled {
    /// Whether this call has cancelled the item.
    #[must_use]
    pub fn is_applied(&self) -> bool {
        matches!(self, Self::WhileWaiting | Self::WhileRunning)
    }
}
