//! Walks through the persistent entries of a namespace in a fixed order.
//!
//! Collections come in the order of their segments. Their entries come by name, or by age where the
//! [rule](super::rules) keeps that. The memory does not grow with the number of entries.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::link::Link;
use super::pages::Pages;
use super::rules::rule_of;
use crate::defects::{Bug, planted};
use crate::error::Error;
use crate::names::{Collection, Name};
use crate::spi::{Entry, Revision};
use crate::stored::{Age, Content, Rule};

/// The memory for sorting a collection by age. A larger one is read several times.
const SORT_BYTES: usize = if cfg!(test) { 4 << 10 } else { 24 << 20 };
/// The memory of an entry besides its name and its value.
const ENTRY_BYTES: usize = 300;

/// Returns the stored entries that a copy consists of.
pub(super) struct Scan<'a> {
    pub(super) link: &'a Link,
    /// The names of the collections that are left, the next one last. Each may have longer ones below it.
    paths: Vec<Vec<Name>>,
    current: Option<Position<'a>>,
    is_by_age: bool,
    skips: fn(&[Name]) -> bool,
}

/// How far a collection is read.
enum Position<'a> {
    /// Its entries belong together.
    Whole(Collection),
    ByName(Pages<'a>),
    /// With the latest entry that was returned.
    ByAge(Collection, Option<(Revision, Name)>),
}

impl<'a> Scan<'a> {
    /// Reads each collection by name.
    pub(super) fn new(link: &'a Link) -> Self {
        Self { link, paths: vec![Vec::new()], current: None, is_by_age: false, skips: |_| false }
    }

    /// Reads in the order in which a copy writes.
    pub(super) fn by_age(link: &'a Link) -> Self {
        Self { is_by_age: !planted(Bug::MoveForgetsAges), ..Self::new(link) }
    }

    /// Reads only the collections that begin with `path`.
    pub(super) fn below(self, path: Vec<Name>) -> Self {
        Self { paths: vec![path], ..self }
    }

    /// Leaves out the collections that begin with a path that it `skips`.
    pub(super) fn skipping(self, skips: fn(&[Name]) -> bool) -> Self {
        Self { skips, ..self }
    }

    /// Returns the next entries, all of one collection.
    pub(super) async fn next(&mut self) -> Result<Option<Vec<Entry>>, Error> {
        loop {
            let Some(position) = self.current.take() else {
                let Some(path) = self.paths.pop() else { return Ok(None) };
                self.enter(path).await?;
                continue;
            };
            let mut entries = self.read(position).await?;
            let rule = entries.first().and_then(|entry| rule_of(entry.key().collection()));
            entries.retain(|entry| is_copied(entry, rule));
            if !entries.is_empty() {
                return Ok(Some(entries));
            }
        }
    }

    async fn enter(&mut self, path: Vec<Name>) -> Result<(), Error> {
        if (self.skips)(&path) {
            return Ok(());
        }
        let segments = Vec::from_iter(path.iter().map(Name::as_str));
        if path.len() < Collection::MAX_SEGMENTS {
            let below = self.link.segments(&segments).await?;
            self.paths.extend(below.into_iter().rev().map(|next| [path.as_slice(), &[next]].concat()));
        }
        let Ok(collection) = Collection::parse(&segments) else { return Ok(()) };
        self.current = Some(match rule_of(&collection) {
            Some(rule) if rule.is_whole() => Position::Whole(collection),
            Some(rule) if self.is_by_age && rule.age != Age::Ignored => Position::ByAge(collection, None),
            _ => Position::ByName(Pages::new(self.link, &collection)),
        });
        Ok(())
    }

    /// Reads the entries at `position`, and keeps the position behind them if there are more.
    async fn read(&mut self, position: Position<'a>) -> Result<Vec<Entry>, Error> {
        match position {
            Position::Whole(collection) => self.link.all(&collection).await,
            Position::ByName(mut pages) => {
                let Some(entries) = pages.next().await? else { return Ok(Vec::new()) };
                self.current = Some(Position::ByName(pages));
                Ok(entries)
            }
            Position::ByAge(collection, after) => {
                let oldest = self.oldest(&collection, after.as_ref()).await?;
                if oldest.first_left_out.is_some() {
                    self.current =
                        Some(Position::ByAge(collection, oldest.entries.keys().next_back().cloned()));
                }
                Ok(oldest.entries.into_values().collect())
            }
        }
    }

    /// Reads the whole collection, and returns the oldest entries behind `after` that fit into memory.
    async fn oldest(
        &self,
        collection: &Collection,
        after: Option<&(Revision, Name)>,
    ) -> Result<Oldest, Error> {
        let mut pages = Pages::new(self.link, collection);
        let mut oldest = Oldest::default();
        while let Some(entries) = pages.next().await? {
            for entry in entries {
                let age = (entry.created(), entry.key().name().clone());
                if Some(&age) > after {
                    oldest.offer(age, &entry);
                }
            }
        }
        Ok(oldest)
    }
}

/// Whether `entry` outlives its session, and is no state of this store itself.
fn is_copied(entry: &Entry, rule: Option<Rule>) -> bool {
    let is_local = |rule: Rule| rule.content == Content::Local && rule.knows(entry.key().name());
    entry.owner().is_none() && !rule.is_some_and(is_local)
}

/// The oldest of the entries offered so far, as many as fit into [`SORT_BYTES`].
#[derive(Default)]
struct Oldest {
    entries: BTreeMap<(Revision, Name), Entry>,
    bytes: usize,
    first_left_out: Option<(Revision, Name)>,
}

impl Oldest {
    fn offer(&mut self, age: (Revision, Name), entry: &Entry) {
        if self.first_left_out.as_ref().is_none_or(|first| age < *first) {
            self.bytes += size_of(entry);
            self.entries.insert(age, detached(entry));
        }
        while self.bytes > SORT_BYTES && self.entries.len() > 1 {
            let Some((age, youngest)) = self.entries.pop_last() else { break };
            self.bytes -= size_of(&youngest);
            self.first_left_out = Some(age);
        }
    }
}

fn size_of(entry: &Entry) -> usize {
    ENTRY_BYTES + entry.key().name().as_str().len() + entry.value().len()
}

/// Copies the value, which may be a slice of the whole answer of the store.
fn detached(entry: &Entry) -> Entry {
    Entry::new(entry.stamp().clone(), Bytes::copy_from_slice(entry.value()), entry.owner().cloned())
}
