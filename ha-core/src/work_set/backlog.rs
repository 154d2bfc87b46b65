//! Measures the backlog of a work-set from its tallies and lists, without reading an item.
//!
//! The tallies count ready and delayed items together, because no commit marks the moment at which
//! an item becomes due. The lists tell the two apart. It is enough to count one side, so a reading
//! takes pages of both sides alternately, and stops when the shorter side ends. Items that wait for their
//! key are in no list, so with keys a reading counts both sides.

use serde::Serialize;

use super::collections::Collections;
use super::lists::{List, behind_time, priority_of, ready_since, time_of};
use super::record::Worker;
use super::{Stats, settings};
use crate::error::Error;
use crate::names::{Collection, Name};
use crate::report::{Paged, Reading};
use crate::spi::{Order, Page};
use crate::time::Timestamp;

/// A reading counts at most `PAGES` pages of `PAGE_LISTS` lists on each side.
const PAGES: usize = 4;
const PAGE_LISTS: usize = 250;
/// The lists in one page of the search for the oldest item. It needs the first of each priority.
const FIRST_LISTS: usize = 8;

/// The unfinished items of a work-set, and how long the oldest one has waited.
///
/// `ready`, `delayed`, `queued` and `uncounted` add up to [`Stats::ready`]. The report takes several
/// requests, so an item that moves meanwhile can be counted as ready instead of delayed, or the
/// other way round.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Backlog {
    /// The items that are due, and wait for a worker.
    pub ready: u64,
    /// The items that wait for their start time or for a retry.
    pub delayed: u64,
    /// The items that wait for an earlier item of their key. More workers would not help them.
    pub queued: u64,
    /// The waiting items that the report could not classify.
    ///
    /// It is 0 unless the ready and the delayed items each fill more than a thousand batches, or with
    /// keys one of the two does. A batch has up to a hundred items that were written together, with
    /// the same priority and the same time.
    pub uncounted: u64,
    /// The items that workers hold. Those of a dead worker count until another one takes them back.
    pub claimed: u64,
    /// The dead letters.
    pub dead: u64,
    /// When the oldest ready item of any priority became due. An item that a worker has given back
    /// counts from that moment.
    pub since: Option<Timestamp>,
    /// The live processes that claim items. Those that only add are not among them.
    pub workers: u64,
    /// Whether an operator has paused the work-set.
    pub paused: bool,
    #[serde(skip)]
    pub(crate) has_keys: bool,
    #[serde(skip)]
    pub(crate) done: u64,
}

/// Reads the backlog of `name`. Returns `None` if there is no such work-set.
pub(crate) async fn read(reading: &Reading, name: &Name) -> Result<Option<Backlog>, Error> {
    let (stored, collections) = settings::read(reading, name).await?;
    let tallies = reading.all(&collections.tallies).await?;
    let paused = reading.commands().await?.iter().any(|command| command.pauses(name.as_str()));
    let processes = reading.all(&collections.workers).await?;
    if tallies.is_empty() && !paused && processes.is_empty() && stored.is_none() {
        return Ok(None);
    }
    let records = processes.iter().filter_map(|entry| Worker::decode(entry.value()));
    let workers = records.filter(|worker| worker.claims).count() as u64;
    let Stats { ready: waiting, claimed, done, dead } = Stats::of(&tallies);
    let Split { ready, delayed, queued } =
        if waiting == 0 { Split::default() } else { split(reading, &collections, waiting).await? };
    // The age does not rely on the tallies, so it stays right if one of them was deleted by hand.
    let since = oldest(reading, &collections).await?.map(Timestamp::from_millis);
    let uncounted = waiting - ready - delayed - queued;
    Ok(Some(Backlog {
        ready,
        delayed,
        queued,
        uncounted,
        claimed,
        dead,
        since,
        workers,
        paused,
        has_keys: collections.has_keys(),
        done,
    }))
}

/// How many done and cancelled items `name` remembers.
pub(crate) async fn count_done(reading: &Reading, name: &Name) -> Result<u64, Error> {
    Ok(Stats::of(&reading.all(&Collections::of(name, false).tallies).await?).done)
}

#[derive(Default)]
struct Split {
    ready: u64,
    delayed: u64,
    queued: u64,
}

/// Classifies `waiting` items. The sum is at most `waiting`.
async fn split(reading: &Reading, collections: &Collections, waiting: u64) -> Result<Split, Error> {
    let now = reading.began().as_millis();
    let mut delayed = Count::between(&collections.later, Some(behind_time(now)), None);
    let mut due = Count::between(&collections.later, None, Some(behind_time(now)));
    let mut at_once = Count::between(&collections.ready, None, None);
    let listed = |ready: u64| Split { ready, delayed: waiting - ready, queued: 0 };
    for _ in 0..PAGES {
        delayed.read_page(reading).await?;
        if delayed.is_complete && !collections.has_keys() {
            return Ok(listed(waiting.saturating_sub(delayed.items)));
        }
        due.read_page(reading).await?;
        at_once.read_page(reading).await?;
        if due.is_complete && at_once.is_complete && !collections.has_keys() {
            return Ok(listed(waiting.min(due.items + at_once.items)));
        }
    }
    let is_complete = [&delayed, &due, &at_once].iter().all(|count| count.is_complete);
    let ready = waiting.min(due.items + at_once.items);
    let delayed = delayed.items.min(waiting - ready);
    Ok(Split { ready, delayed, queued: if is_complete { waiting - ready - delayed } else { 0 } })
}

/// Counts the items in a range of lists, page by page.
struct Count<'a> {
    lists: &'a Collection,
    after: Option<Name>,
    before: Option<Name>,
    items: u64,
    is_complete: bool,
}

impl<'a> Count<'a> {
    fn between(lists: &'a Collection, after: Option<Name>, before: Option<Name>) -> Self {
        Self { lists, after, before, items: 0, is_complete: false }
    }

    async fn read_page(&mut self, reading: &Reading) -> Result<(), Error> {
        if self.is_complete {
            return Ok(());
        }
        let page = Page::new(Order::Name { after: self.after.take() }, PAGE_LISTS);
        let Paged { items: lists, next } = reading.page(self.lists, page).await?;
        let is_in_range = |name: &Name| self.before.as_ref().is_none_or(|before| name < before);
        let in_range = lists.iter().filter(|list| is_in_range(list.key().name()));
        let items: usize = in_range.filter_map(|list| List::measure(list.value())).map(|(_, ids)| ids).sum();
        self.after = next.map(Name::internal).filter(is_in_range);
        self.items += items as u64;
        self.is_complete = self.after.is_none();
        Ok(())
    }
}

/// The time since which the oldest item is due.
///
/// `ready` is sorted by priority before age. So the search jumps from one priority to the next.
async fn oldest(reading: &Reading, collections: &Collections) -> Result<Option<u64>, Error> {
    let first_delayed = reading.page(&collections.later, Page::by_name(1)).await?.items.pop();
    let first_due = first_delayed.and_then(|list| time_of(list.key().name()));
    let mut oldest = first_due.filter(|due| *due <= reading.began().as_millis());
    let mut page = Page::by_name(FIRST_LISTS);
    for _ in i8::MIN..=i8::MAX {
        let Paged { items: lists, next } = reading.page(&collections.ready, page).await?;
        oldest = lists.iter().filter_map(|list| ready_since(list.key().name())).chain(oldest).min();
        let Some(behind) = next.and_then(|last| behind_priority(&Name::internal(last))) else { break };
        page = Page::after(behind, FIRST_LISTS);
    }
    Ok(oldest)
}

/// A name that sorts directly behind all lists in `ready` with the priority of `list`.
fn behind_priority(list: &Name) -> Option<Name> {
    // In those names a '-' follows the priority, and '.' is the next character.
    Some(Name::internal(format!("{:03}.", 127 - i16::from(priority_of(list, false)?))))
}
