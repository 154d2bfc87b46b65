//! The items that a completion adds.
//!
//! They are written in the transaction of the completion, so the store applies both or neither. As
//! in an addition, the first request creates them without reading. If an id is taken, the
//! settler reads them all. Its next request skips those that exist, on condition that they still do.
//! Successors with keys are always read first, together with the tails of their queues.

use super::known::has_expired;
use super::txn::{Draft, Items, Limits, Position};
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::names::Name;
use crate::spi::{Capabilities, Stamp};
use crate::work_set::options::Retention;
use crate::work_set::record::{Counted, Record};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Successors {
    items: Vec<Successor>,
    /// Whether the items have to be read before the next write.
    must_read: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
struct Successor {
    id: Name,
    record: Record,
    found: Found,
}

/// What the store had under the id of a successor, as far as this process knows.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Found {
    Nothing,
    /// A done item whose retention is over. The successor replaces it.
    Expired(Stamp),
    /// An item that counts instead of the successor.
    Item(Stamp),
}

impl Successors {
    /// With a list for each, this many fit into a transaction on every store of the toolkit.
    pub(crate) const ITEMS_MAX: usize = 50;
    /// The most bytes of their payloads and headers.
    pub(crate) const BYTES_MAX: usize = 256 * 1024;

    /// Adds successors of the item `id`: all, or none if that fails. Of several items with one id,
    /// the first counts.
    pub(crate) fn extend(
        &mut self,
        id: &Name,
        items: impl IntoIterator<Item = Result<(Name, Record), Error>>,
        capabilities: &Capabilities,
    ) -> Result<(), Error> {
        let error = |kind| Error::new(kind, "add items after").on(format_args!("{:?}", id.as_str()));
        let most = Self::ITEMS_MAX.min(Limits::of(capabilities).successors());
        let mut all = self.clone();
        for item in items {
            let (next, record) = item?;
            if next == *id {
                return Err(error(ErrorKind::InvalidInput)
                    .because("an item cannot follow itself; use another id, or `retry_after`"));
            }
            all.must_read |= record.queue.is_some();
            if !all.contains(&next) {
                all.items.push(Successor { id: next, record, found: Found::Nothing });
            }
            if all.weight() > most || all.bytes() > Self::BYTES_MAX {
                return Err(error(ErrorKind::TooLarge).because(format_args!(
                    "a completion adds at most {most} items, of which those with a key count twice, with {} \
                     bytes together, in which headers count four times; add the others before it, or let \
                     these items add them",
                    Self::BYTES_MAX
                )));
            }
        }
        *self = all;
        Ok(())
    }

    pub(crate) fn records(&self) -> impl Iterator<Item = (&Name, &Record)> {
        self.items.iter().map(|item| (&item.id, &item.record))
    }

    pub(crate) fn len(&self) -> usize {
        self.items.len()
    }

    /// Their number, in which an item with a key counts twice. Each count takes at most two steps.
    pub(crate) fn weight(&self) -> usize {
        self.len() + self.keys().count()
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = &Name> {
        self.items.iter().filter_map(|item| item.record.key())
    }

    pub(crate) fn bytes(&self) -> usize {
        self.items.iter().map(|item| item.record.size()).sum()
    }

    pub(crate) fn ids(&self) -> impl Iterator<Item = &Name> {
        self.items.iter().map(|item| &item.id)
    }

    fn contains(&self, id: &Name) -> bool {
        self.ids().any(|own| own == id)
    }

    pub(crate) fn must_read(&self) -> bool {
        self.must_read
    }

    /// Has them read again unless `draft` knows the tails of their keys. Returns whether it does.
    pub(crate) fn check_tails(&mut self, draft: &Draft<'_>) -> bool {
        self.must_read |= !self.items.iter().all(|item| draft.can_add(&item.record));
        !self.must_read
    }

    /// Skips the ids that the transaction already has, because it ensures that they exist.
    pub(crate) fn write(&self, draft: &mut Draft<'_>, mut is_in_draft: impl FnMut(&Name) -> bool) {
        for Successor { id, record, found } in self.items.iter().filter(|item| !is_in_draft(&item.id)) {
            match found {
                Found::Nothing => draft.create_item(id, record),
                Found::Expired(stamp) => {
                    draft.update_item(stamp.clone(), Counted::Done, record, Position::Last)
                }
                Found::Item(stamp) => draft.require_held(stamp),
            }
        }
    }

    /// Some id was not as the last write expected.
    pub(crate) fn on_conflict(&mut self) {
        if planted(Bug::SuccessorsDroppedAtConflict) {
            self.items.clear();
        }
        self.must_read = true;
    }

    /// `retention` applies to a done item that stores none.
    pub(crate) fn on_read(&mut self, items: &Items, retention: Retention, now: u64) {
        self.must_read = false;
        for item in &mut self.items {
            item.found = match items.get(&item.id) {
                None => Found::Nothing,
                Some((stamp, record)) if has_expired(record, retention, now) => Found::Expired(stamp.clone()),
                Some((stamp, _)) => Found::Item(stamp.clone()),
            };
        }
    }
}
