//! Finds dead letters by reason and age, and redrives or deletes them.
//!
//! A scan pages through `dead` by name, one request at a time. Some stores have no index by age, so
//! a page in that order would make them sort the whole collection. The entries repeat the reason and
//! the time, and the scan reads no item. It takes no lock and writes nothing.
//!
//! The scan only nominates items. The edit judges each item again, and requires it to be unchanged.
//! So an item that was redriven meanwhile is never deleted.

use std::collections::BTreeSet;
use std::time::Duration;

use serde::Serialize;
use wildmatch::WildMatch;

use super::collections::Collections;
use super::record::{Letter, Record, Stage};
use super::report::{ItemInfo, by_id, dead_items};
use super::state::Edit;
use super::{WorkSet, settings};
use crate::error::{Effect, Error, ErrorKind};
use crate::names::Name;
use crate::report::{Paged, Reading};
use crate::spi::{Entry, Page};
use crate::time::Timestamp;
use crate::visible::Visible;

/// Selects among the dead letters of a work-set. A new filter selects all, and each method narrows
/// it.
///
/// ```
/// # use ha_core as ha;
/// # use std::sync::Arc;
/// # use std::time::Duration;
/// # use ha::{Coordinator, memory::MemoryBackend};
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let node = Coordinator::builder(Arc::new(MemoryBackend::new())).node("node-1").connect().await?;
/// use ha::work_set::DeadLetterFilter;
///
/// let mails = node.work_set::<u32>("mails")?;
/// # assert!(mails.add("order-17", &17).await?.is_new());
/// # assert!(mails.next(1).await?.remove(0).bury("timeout after 5s").await?.is_applied());
/// let timeouts = DeadLetterFilter::new().reason("timeout*").newer_than(Duration::from_secs(3_600));
///
/// for item in node.inspect().dead_letters("mails", &timeouts, None, 20).await?.found.items {
///     println!("{} failed on {:?}", item.id, item.history[0].node);
/// }
/// assert_eq!(mails.redrive_dead_letters(&timeouts).await?, 1);
/// # Ok(())
/// # }
/// ```
///
/// An age compares the wall clock of the caller with that of the worker that stored the failure.
#[derive(Clone, Debug, Default, PartialEq)]
#[must_use = "a filter does nothing until it is passed to a call"]
pub struct DeadLetterFilter {
    condition: Condition,
    ids: Option<BTreeSet<String>>,
}

/// What a filter asks of the reason and the age.
#[derive(Clone, Debug, Default, PartialEq)]
struct Condition {
    pattern: Option<WildMatch>,
    /// In lowercase.
    text: Option<String>,
    older_than: Option<Duration>,
    newer_than: Option<Duration>,
}

impl DeadLetterFilter {
    /// Creates a filter that selects all dead letters.
    pub fn new() -> Self {
        Self::default()
    }

    /// Selects dead letters whose whole reason matches `pattern`. `*` matches any text and `?`
    /// matches one character. Matching is case-sensitive, and ignores the colours of a terminal.
    pub fn reason(mut self, pattern: &str) -> Self {
        self.condition.pattern = Some(WildMatch::new(pattern));
        self
    }

    /// Selects dead letters whose reason contains `text`, ignoring case.
    pub fn reason_contains(mut self, text: &str) -> Self {
        self.condition.text = Some(text.to_lowercase());
        self
    }

    /// Selects dead letters that died at least `age` before the call.
    pub fn older_than(mut self, age: Duration) -> Self {
        self.condition.older_than = Some(age);
        self
    }

    /// Selects dead letters that died less than `age` before the call.
    pub fn newer_than(mut self, age: Duration) -> Self {
        self.condition.newer_than = Some(age);
        self
    }

    /// Selects only among these ids.
    pub fn ids(mut self, ids: impl IntoIterator<Item = impl Into<String>>) -> Self {
        self.ids = Some(ids.into_iter().map(Into::into).collect());
        self
    }
}

/// A [`Condition`] at the time of a call.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Selection {
    condition: Condition,
    now: Timestamp,
}

impl Selection {
    /// Whether `record` is a dead letter that meets the condition.
    pub(super) fn has(&self, record: &Record<impl Sized>) -> bool {
        matches!(record.stage, Stage::Dead { at } if self.has_age(at) && self.has_reason(&record.reason))
    }

    fn has_reason(&self, reason: &str) -> bool {
        let Condition { pattern, text, .. } = &self.condition;
        let matches = |reason: &str| {
            pattern.as_ref().is_none_or(|pattern| pattern.matches(reason))
                && text.as_ref().is_none_or(|text| reason.to_lowercase().contains(text))
        };
        matches(reason) || matches(&Visible(reason).without_colours())
    }

    fn has_age(&self, at: u64) -> bool {
        let age = self.now.saturating_since(Timestamp::from_millis(at));
        self.condition.older_than.is_none_or(|least| age >= least)
            && self.condition.newer_than.is_none_or(|most| age < most)
    }

    fn asks_for_age(&self) -> bool {
        self.condition.older_than.or(self.condition.newer_than).is_some()
    }
}

/// A page of the dead letters that a [`DeadLetterFilter`] selects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct DeadLetters {
    /// How many dead letters the filter selects, on all pages together.
    pub matching: u64,
    /// The items of this page, the newest first.
    pub items: Vec<ItemInfo>,
    /// What to pass as `after` for the next page; `None` on the last one.
    pub next: Option<String>,
}

impl<T> WorkSet<T> {
    /// [Redrives](Self::redrive) the dead letters that `filter` selects, and returns their number.
    ///
    /// # Guarantees
    /// An item is changed only if it is a selected dead letter at that instant. The call visits
    /// each id once, so it ends even if redriven items die again. Items with a key are redriven in the
    /// order in which they died.
    ///
    /// # Errors
    /// As [`redrive`](Self::redrive). After an error, call it again for the rest.
    ///
    /// # Cancel safety
    /// Some of the items may be redriven.
    pub async fn redrive_dead_letters(&self, filter: &DeadLetterFilter) -> Result<u64, Error> {
        self.edit_dead_letters("redrive items", filter, Edit::RedriveSelected).await
    }

    /// Deletes the dead letters that `filter` selects, and returns their number.
    ///
    /// # Guarantees
    /// As [`redrive_dead_letters`](Self::redrive_dead_letters). Unlike [`remove`](Self::remove), it
    /// skips an item that another operator has redriven meanwhile.
    ///
    /// # Errors
    /// As [`redrive`](Self::redrive). After an error, call it again for the rest.
    ///
    /// # Cancel safety
    /// Some of the items may be deleted.
    pub async fn remove_dead_letters(&self, filter: &DeadLetterFilter) -> Result<u64, Error> {
        self.edit_dead_letters("remove items", filter, Edit::RemoveSelected).await
    }

    async fn edit_dead_letters(
        &self,
        operation: &'static str,
        filter: &DeadLetterFilter,
        edit: fn(Selection) -> Edit,
    ) -> Result<u64, Error> {
        self.refuse_observer(operation)?;
        let reading = Reading::begin(self.engine.shared());
        let collections = self.read_collections().await?;
        let mut scan = Scan::new(&reading, &collections, filter);
        let edit = edit(scan.selection.clone());
        let mut count = 0;
        // An edit makes this process join the work-set, so none is made without ids.
        let mut apply = async |ids: Vec<Name>| {
            for step in ids.chunks(Page::MAX_LIMIT) {
                let found = self.edit(operation, step.to_vec(), edit.clone()).await;
                count += found.map_err(|error| after(count, error))?.iter().flatten().count() as u64;
            }
            Ok::<_, Error>(count)
        };
        if collections.has_keys() && matches!(edit, Edit::RedriveSelected(_)) {
            filter.ids.iter().flatten().try_for_each(|id| Name::parse(id).map(drop))?;
            let mut by_age = Vec::new();
            while !scan.is_done() {
                by_age.extend(scan.next().await?);
            }
            // A move copies many dead letters in one commit.
            by_age.sort_by_key(|it| (it.created, it.died));
            return apply(by_age.into_iter().map(|it| it.id).collect()).await;
        }
        if let Some(ids) = &filter.ids {
            return apply(ids.iter().map(|id| Name::parse(id)).collect::<Result<_, _>>()?).await;
        }
        let mut done = 0;
        while !scan.is_done() {
            let found = scan.next().await.map_err(|error| after(done, error))?;
            done = apply(found.into_iter().map(|it| it.id).collect()).await?;
        }
        Ok(done)
    }
}

/// The `error` of a call that has changed `count` items before.
fn after(count: u64, error: Error) -> Error {
    if count > 0 { error.with_effect(Effect::Unknown) } else { error }
}

/// Reads the newest `limit` dead letters that `filter` selects behind the cursor `after`.
pub(crate) async fn read(
    reading: &Reading,
    name: &Name,
    filter: &DeadLetterFilter,
    after: Option<&str>,
    limit: usize,
) -> Result<DeadLetters, Error> {
    let after = after.map(Position::parse).transpose()?;
    let limit = limit.max(1);
    let (_, collections) = settings::read(reading, name).await?;
    let mut scan = Scan::new(reading, &collections, filter);
    let mut matching = 0;
    let mut newest = BTreeSet::new();
    while !scan.is_done() {
        let found = scan.next().await?;
        matching += found.len() as u64;
        newest.extend(found.into_iter().filter(|it| after.as_ref().is_none_or(|after| it < after)));
        // One more shows whether there is a next page.
        while newest.len() > limit.saturating_add(1) {
            newest.pop_first();
        }
    }
    let next = if newest.len() > limit { newest.iter().nth(1).map(Position::cursor) } else { None };
    let ids = newest.iter().rev().take(limit).map(|it| &it.id).collect();
    let items = dead_items(reading, &collections, ids).await?;
    Ok(DeadLetters { matching, items, next })
}

/// The place of a dead letter in the order in which the store has received them.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    created: u64,
    id: Name,
    /// The time in the letter, if it has one.
    died: Option<u64>,
}

impl Position {
    fn of(letter: &Entry) -> Self {
        let died = Letter::decode(letter.value()).at;
        Self { created: letter.created().as_u64(), id: letter.key().name().clone(), died }
    }

    fn cursor(&self) -> String {
        format!("{}/{}", self.created, self.id.as_str())
    }

    fn parse(cursor: &str) -> Result<Self, Error> {
        let parse = |(created, id): (&str, &str)| {
            Some(Self { created: created.parse().ok()?, id: Name::parse(id).ok()?, died: None })
        };
        cursor.split_once('/').and_then(parse).ok_or_else(|| {
            Error::new(ErrorKind::InvalidInput, "list dead letters after")
                .on(format_args!("{cursor:?}"))
                .because("that is not a valid cursor; pass the `next` of the previous page")
        })
    }
}

/// One pass over the dead letters of a work-set.
struct Scan<'a> {
    reading: &'a Reading,
    collections: &'a Collections,
    selection: Selection,
    ids: Option<&'a BTreeSet<String>>,
    /// `None` behind the last page.
    page: Option<Page>,
}

impl<'a> Scan<'a> {
    fn new(reading: &'a Reading, collections: &'a Collections, filter: &'a DeadLetterFilter) -> Self {
        let selection = Selection { condition: filter.condition.clone(), now: reading.began() };
        Self {
            reading,
            collections,
            selection,
            ids: filter.ids.as_ref(),
            page: Some(Page::by_name(Page::MAX_LIMIT)),
        }
    }

    fn is_done(&self) -> bool {
        self.page.is_none()
    }

    /// Returns the chosen dead letters of the next page.
    async fn next(&mut self) -> Result<Vec<Position>, Error> {
        let Some(page) = self.page.take() else { return Ok(Vec::new()) };
        let Paged { items: letters, next } = self.reading.page(&self.collections.dead, page).await?;
        self.page = next.map(|last| Page::after(Name::internal(last), Page::MAX_LIMIT));
        let mut chosen = Vec::new();
        let mut undated = Vec::new();
        for entry in &letters {
            let Letter { at, reason } = Letter::decode(entry.value());
            let is_meant = self.ids.is_none_or(|ids| ids.contains(entry.key().name().as_str()));
            if !is_meant || !self.selection.has_reason(reason) {
                continue;
            }
            if at.is_none() && self.selection.asks_for_age() {
                undated.push(Position::of(entry));
            } else if at.is_none_or(|at| self.selection.has_age(at)) {
                chosen.push(Position::of(entry));
            }
        }
        // If an earlier release has buried an item, only the item itself has the time.
        let items = by_id(self.reading, self.collections, undated.iter().map(|it| &it.id).collect()).await?;
        let selected = items.iter().filter(|item| self.selection.has(&Record::view(item)));
        let selected: BTreeSet<&Name> = selected.map(|item| item.key().name()).collect();
        chosen.extend(undated.into_iter().filter(|it| selected.contains(&it.id)));
        Ok(chosen)
    }
}
