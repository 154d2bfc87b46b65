//! Reads one collection by name, in pages that fit the size of its values and the speed of the network.

use std::sync::atomic::{AtomicUsize, Ordering};

use super::link::Link;
use crate::error::Error;
use crate::names::{Collection, Name};
use crate::spi::{Entry, Order};

/// The size of a page, unless its values are much larger than those before.
pub(super) const BATCH_BYTES: usize = 2 << 20;
/// Failed reads reduce that size to no less than this.
const BATCH_BYTES_MIN: usize = 64 << 10;
/// The size of a page whose values are all as large as they can be. A client may hold three copies of it.
const WORST_BYTES: usize = 8 << 20;
/// The limit of the first page of a collection, whose values have an unknown size.
const FIRST_PAGE: usize = 32;

/// What one session knows about the pages that it can ask for.
#[derive(Debug)]
pub(super) struct PageSize {
    bytes: AtomicUsize,
    largest_value: AtomicUsize,
}

impl PageSize {
    pub(super) fn new(value_bytes_max: usize) -> Self {
        Self { bytes: AtomicUsize::new(BATCH_BYTES), largest_value: AtomicUsize::new(value_bytes_max) }
    }

    /// Allows longer pages, because a whole reading of the namespace has found no larger value.
    pub(super) fn expect_values_up_to(&self, bytes: usize) {
        self.largest_value.store(bytes, Ordering::Relaxed);
    }

    /// The longest page that fits into memory, even if each value has the largest size.
    pub(super) fn longest(&self) -> usize {
        WORST_BYTES / self.largest_value.load(Ordering::Relaxed).max(1)
    }

    /// The limit of a page that has failed so often. Each failure also makes the later pages smaller.
    pub(super) fn after_failures(&self, limit: usize, failures: usize) -> usize {
        if failures > 0 && limit > 1 {
            let halved = self.bytes.load(Ordering::Relaxed) / 2;
            self.bytes.store(halved.max(BATCH_BYTES_MIN), Ordering::Relaxed);
        }
        (0..failures.min(5)).fold(limit, |limit, _| limit / 4)
    }

    /// The limit of the page that follows these `entries`.
    fn after(&self, entries: &[Entry]) -> usize {
        let largest = entries.iter().map(|entry| entry.value().len()).max().unwrap_or(0);
        let fitting = self.bytes.load(Ordering::Relaxed) / largest.max(1);
        fitting.min(2 * entries.len()).min(self.longest())
    }
}

pub(super) struct Pages<'a> {
    link: &'a Link,
    collection: Collection,
    after: Option<Name>,
    /// `None` behind the last page.
    limit: Option<usize>,
}

impl<'a> Pages<'a> {
    pub(super) fn new(link: &'a Link, collection: &Collection) -> Self {
        Self { link, collection: collection.clone(), after: None, limit: Some(FIRST_PAGE) }
    }

    /// Returns the next entries, or `None` at the end.
    pub(super) async fn next(&mut self) -> Result<Option<Vec<Entry>>, Error> {
        let Some(limit) = self.limit else { return Ok(None) };
        let listing =
            self.link.list(&self.collection, Order::Name { after: self.after.clone() }, limit).await?;
        let Some(last) = listing.entries().last() else { return Ok(None) };
        self.after = Some(last.key().name().clone());
        self.limit = listing.has_more().then(|| self.link.page_size.after(listing.entries()));
        Ok(Some(listing.into_entries()))
    }
}
