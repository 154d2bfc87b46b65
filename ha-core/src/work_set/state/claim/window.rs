//! Narrows the reads of `later` on a store that walks over every name in a range, deleted ones too.
//! This exists only for speed.
//!
//! A tracker leaves a deleted list there for each poll, and has a live one for each item. But the
//! lists that are due lie between the first one that the last search found and the present. So only
//! the first searches of each second read all of `later`, and the others read that window.
//!
//! A slow commit or a late clock can write a list before the window. The next second finds it.

use std::time::Duration;

use crate::names::Name;
use crate::spi::{Listing, Order, Page};
use crate::time::Instant;
use crate::work_set::lists::{behind_time, time_of};
use crate::work_set::state::shared::txn::millis;

const PERIOD: Duration = Duration::from_secs(1);
/// How many searches of a period read everything. A worker with less to do is not affected.
const WHOLE_SEARCHES: u32 = 4;
/// The window begins this many milliseconds early.
const MARGIN: u64 = 250;

#[derive(Debug, Default)]
pub(crate) struct Window {
    /// `None` until `later` has had a list.
    start: Option<u64>,
    period_ends: Option<Instant>,
    searches: u32,
    is_narrow: bool,
}

impl Window {
    pub(crate) fn begin_search(&mut self, may_narrow: bool, now: Instant) {
        if self.period_ends.is_none_or(|end| end <= now) {
            self.period_ends = Some(now + PERIOD);
            self.searches = 0;
        }
        self.searches = self.searches.saturating_add(1);
        self.is_narrow = may_narrow && self.start.is_some() && self.searches > WHOLE_SEARCHES;
    }

    /// A page of `later` behind `after`. `now` is in milliseconds.
    pub(crate) fn page(&self, after: Option<Name>, limit: usize, now: u64) -> Page {
        let start = if self.is_narrow { self.start } else { None };
        let Some(start) = start else {
            return Page::new(Order::Name { after }, limit);
        };
        let after = after.max(Some(behind_time(start.min(now))));
        Page::new(Order::Name { after }, limit).needed_before(behind_time(now + millis(PERIOD)))
    }

    /// Takes the page of a search. If it was narrow, returns when the next search is due.
    pub(crate) fn on_read(&mut self, later: &Listing, now: u64) -> Option<Instant> {
        let first = later.entries().first().map(|list| time_of(list.key().name()).unwrap_or(0));
        if first.or(self.start).is_some() {
            self.start = Some(first.map_or(now, |first| first.min(now)).saturating_sub(MARGIN));
        }
        if self.is_narrow { self.period_ends } else { None }
    }
}
