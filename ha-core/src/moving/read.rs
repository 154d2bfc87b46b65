//! Makes the entries of a [scan](super::scan) portable: it frees them from the revisions and times of
//! their store.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::census::Census;
use super::link::Link;
use super::rules::rule_of;
use super::scan::Scan;
use crate::error::{Error, ErrorKind};
use crate::names::{Collection, Key, Name};
use crate::session::crashes::{CrashRecord, crashes};
use crate::spi::{ClockReading, Entry, Revision};
use crate::stored::{Content, Rule};
use crate::{election, job, partition, rate, work_set};

/// Portable entries of one collection. It is never empty.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Batch {
    pub(super) collection: Collection,
    pub(super) rule: Rule,
    pub(super) entries: Vec<(Name, Bytes)>,
}

impl Batch {
    /// The size of its values.
    pub(super) fn bytes(&self) -> usize {
        self.entries.iter().map(|(_, value)| value.len()).sum()
    }
}

/// Reads a namespace as batches.
pub(super) struct Reader<'a> {
    scan: Scan<'a>,
    /// `None` reads the entries as they are, to compare a copy with its original.
    source: Option<Source>,
    added: Added,
    /// The numbers of partitions so far, by set.
    numbers: BTreeMap<Collection, BTreeSet<u32>>,
    /// The largest number of a step of partitions so far. Like a revision, it was a token.
    pub(super) largest_step: u64,
}

/// What the conversions need to know about their store.
struct Source {
    token_base: u64,
    crashes: Vec<CrashRecord>,
    clock: Option<ClockReading>,
}

impl<'a> Reader<'a> {
    pub(super) async fn of_source(scan: Scan<'a>, token_base: u64) -> Result<Self, Error> {
        let link = scan.link;
        let mut crashes = Vec::from_iter(link.all(&crashes()).await?.iter().filter_map(CrashRecord::of));
        crashes.sort_by_key(|record| record.revision);
        let source = Source { token_base, crashes, clock: link.clock().await? };
        Ok(Self { scan, source: Some(source), ..Self::of_copy(link) })
    }

    pub(super) fn of_copy(link: &'a Link) -> Self {
        let scan = Scan::new(link);
        Self { scan, source: None, added: Added::default(), numbers: BTreeMap::new(), largest_step: 0 }
    }

    /// Continues with another scan of the same store.
    pub(super) fn restart(&mut self, scan: Scan<'a>) {
        self.scan = scan;
    }

    /// After an error about an [unknown] entry, it continues behind that batch.
    pub(super) async fn next(&mut self) -> Result<Option<Batch>, Error> {
        while let Some(mut stored) = self.scan.next().await? {
            let collection = stored[0].key().collection().clone();
            let rule = rule_of(&collection).ok_or_else(|| unknown(stored[0].key()))?;
            if let Some(entry) = stored.iter().find(|entry| !rule.knows(entry.key().name())) {
                return Err(unknown(entry.key()));
            }
            if rule.content == Content::Numbers && self.source.is_some() {
                self.added.load(self.scan.link, &collection).await?;
                // A number can pass to another name between two pages of a backup. That name gets a new one.
                let taken = self.numbers.entry(collection.clone()).or_default();
                stored.retain(|entry| partition::moving::number_in(entry).is_none_or(|it| taken.insert(it)));
            }
            let entries = stored.iter().map(|entry| self.convert(entry, &stored, rule));
            let entries = entries.collect::<Result<Vec<_>, _>>()?;
            if !entries.is_empty() {
                return Ok(Some(Batch { collection, rule, entries }));
            }
        }
        Ok(None)
    }

    /// Reads to the end.
    pub(super) async fn count(&mut self) -> Result<Census, Error> {
        let mut census = Census::default();
        while let Some(batch) = self.next().await? {
            census.add(&batch);
        }
        Ok(census)
    }

    fn convert(&mut self, entry: &Entry, batch: &[Entry], rule: Rule) -> Result<(Name, Bytes), Error> {
        let name = entry.key().name();
        let Some(source) = &self.source else { return Ok((name.clone(), entry.value().clone())) };
        let value = match rule.content {
            Content::Portable | Content::Local => entry.value().clone(),
            Content::Items => work_set::moving::item(entry, source.token_base),
            Content::Election => election::moving::convert(entry, batch, &source.crashes, source.token_base),
            Content::JobHistory => job::record::History::for_move(entry).into(),
            Content::Assigned => partition::moving::assigned(entry),
            Content::Tokens => Bytes::new(),
            Content::Numbers => partition::moving::number(entry, self.added.of(name)),
            Content::Rate => rate::moving::convert(entry, batch, source.clock.as_ref()),
            Content::Plan => {
                let (value, step) = partition::moving::plan(entry);
                self.largest_step = self.largest_step.max(step);
                value
            }
        };
        // No id of a session begins like this. The same prefix for all names keeps their order.
        Ok((if rule.names_sessions { Name::parse(&format!("_{name}"))? } else { name.clone() }, value))
    }
}

/// The revisions that have added the names of one set of partitions.
#[derive(Default)]
pub(super) struct Added {
    set: Option<Name>,
    revisions: BTreeMap<Name, Revision>,
}

impl Added {
    /// Reads the names of the set that has these `numbers`, unless it has them already.
    pub(super) async fn load(&mut self, link: &Link, numbers: &Collection) -> Result<(), Error> {
        let set = numbers.segments().get(1).filter(|set| self.set.as_ref() != Some(set));
        let Some(set) = set else { return Ok(()) };
        let names = link.all(&partition::moving::names(set)).await?;
        self.revisions = names.iter().map(|entry| (entry.key().name().clone(), entry.created())).collect();
        self.set = Some(set.clone());
        Ok(())
    }

    pub(super) fn of(&self, name: &Name) -> Option<Revision> {
        self.revisions.get(name).copied()
    }
}

pub(super) fn unknown(key: &Key) -> Error {
    Error::new(ErrorKind::Incompatible, "move the entry").on(key).because(
        "this release does not know what it holds; use the release of the service, or delete the entry",
    )
}
