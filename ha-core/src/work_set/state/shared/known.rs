//! Finds out whether the ids of new items are taken. A done item keeps its id until its retention ends.

use super::Core;
use super::txn::{Items, found_items, millis, read_items};
use crate::engine::Context;
use crate::names::Name;
use crate::spi::{Committed, Listing, Page, Txn};
use crate::work_set::collections::Collections;
use crate::work_set::lists::{behind_time, retention_of};
use crate::work_set::options::Retention;
use crate::work_set::record::{Record, Stage};

/// How many done lists show the retention of today's workers.
const RECENT_LISTS: usize = 8;

/// The items whose ids an addition wants, and the retention of today's workers if that matters.
pub(crate) struct Known {
    pub(crate) items: Items,
    of_workers: Option<Retention>,
}

impl Known {
    /// Adds the reads for `ids` to `txn`.
    ///
    /// A page of `done` costs etcd and ZooKeeper more for each list that it has. So the recent lists
    /// are read only for items of an earlier release.
    pub(crate) fn read<'a>(
        txn: Txn,
        ids: impl IntoIterator<Item = &'a Name>,
        core: &Core,
        context: &Context<'_>,
    ) -> Txn {
        let txn = read_items(txn, &core.collections, ids);
        if core.has_undated { read_recent_lists(txn, &core.collections, context) } else { txn }
    }

    /// Returns `None` if the request has to be repeated.
    pub(crate) fn of(mut committed: Committed, core: &mut Core) -> Option<Self> {
        let recent = if core.has_undated { committed.reads.pop() } else { None };
        let items = found_items(committed);
        core.has_undated |= items.values().any(|(_, it)| matches!(it.stage, Stage::Done { until: None, .. }));
        let of_workers = recent.as_ref().and_then(longest_retention);
        (recent.is_some() == core.has_undated).then_some(Self { items, of_workers })
    }

    /// The retention of an item that stores none, for a handle with the retention `own`.
    pub(crate) fn retention(&self, own: Retention) -> Retention {
        self.of_workers.map_or(own, |it| it.or_longer(own))
    }
}

/// Adds a read of some done lists of the last day. They show the retention of today's workers.
pub(crate) fn read_recent_lists(txn: Txn, collections: &Collections, context: &Context<'_>) -> Txn {
    let day_ago = millis(context.wall).saturating_sub(Retention::default().end(0));
    txn.read_back(collections.done.clone(), Page::after(behind_time(day_ago), RECENT_LISTS))
}

/// The longest retention in the names of these lists.
pub(crate) fn longest_retention(lists: &Listing) -> Option<Retention> {
    lists.entries().iter().filter_map(|entry| retention_of(entry.key().name())).reduce(Retention::or_longer)
}

/// Whether the id of `record` may be added again. `retention` applies to an item that stores none.
pub(crate) fn has_expired(record: &Record, retention: Retention, now: u64) -> bool {
    matches!(record.stage, Stage::Done { at, until, .. } if until.unwrap_or(retention.end(at)) < now)
}
