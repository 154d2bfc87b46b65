//! Backs up a namespace that changes meanwhile, on a store without snapshots.
//!
//! Most entries are written as they are found. The entries of a work-set depend on each other, so this file
//! makes the readings that [`work_set::backup`] describes.

use std::collections::{BTreeMap, btree_map};
use std::io::Write;
use std::sync::Arc;

use super::export::Output;
use super::link::{Access, Link};
use super::pages::{BATCH_BYTES, Pages};
use super::read::{Batch, Reader, unknown};
use super::rules::rule_of;
use super::run::Run;
use super::scan::Scan;
use super::source::Source;
use super::spill::{Spill, Spilled};
use super::{Endpoint, Progress};
use crate::error::{Error, ErrorKind};
use crate::names::{Collection, Name};
use crate::runtime::Backoff;
use crate::spi::{Creations, Entry, Naming, Order, Page, Revision, Stamp, Txn};
use crate::time::Timestamp;
use crate::work_set;
use crate::work_set::backup::{Items, Rebuilt, ends_after};
use crate::work_set::collections::follows_items;

/// The first segment of the collections of work-sets. It sorts behind those of all other recipes.
const WORK: &str = work_set::collections::KIND;
/// How many pages of the newest items are read before the backup gives up, and ends its pause.
const PAGES_MAX: usize = 10_000;
/// How often all work-sets are read in search of a common cut.
const COMMON_ROUNDS: usize = 50;

pub(super) async fn write<'a>(
    source: &Source<'a>,
    from: &Endpoint,
    reader: &mut Reader<'a>,
    output: &mut Output<'_, impl Write>,
) -> Result<(), Error> {
    let mut reading = Reading::begin(source)?;
    let mut all_rebuilt = read_work_sets(&mut reading, reader).await?;
    if reading.has_lost_open {
        match Box::pin(pause_cleaners(source.run, from)).await {
            Ok((link, pause)) => {
                drop(all_rebuilt);
                reading = Reading::begin(source)?;
                all_rebuilt = read_work_sets(&mut reading, reader).await?;
                // This fails if the pause has ended early.
                link.commit(Txn::new().delete(pause)).await?;
            }
            Err(error) => source.run.caution(format_args!(
                "items have ended and expired during this backup, so a restore may run them again with their \
                 successors; an export that can write to the store prevents that: {error}"
            )),
        }
    }
    if !reading.is_cut_common {
        source.run.caution(
            "the work-sets are too busy to be read at one revision; an item can be done in this backup without \
             the items that its handler has added to another work-set",
        );
    }
    // These are read after the cut, so they show what the handlers of the done items have stored.
    reader.restart(
        Scan::by_age(source.link).skipping(|path| matches!(path, [first] if first.as_str() == WORK)),
    );
    output.write_all(reader).await?;
    all_rebuilt.into_iter().try_for_each(|rebuilt| write_work_set(rebuilt, &mut reading.spill, output))
}

/// Creates the pause in a session of its own. Waits while another backup has it.
async fn pause_cleaners(run: &Run<'_>, from: &Endpoint) -> Result<(Arc<Link>, Stamp), Error> {
    let link = run.retry_step(|| run.connect(from, Access::Write)).await?;
    let mut backoff = Backoff::patient();
    loop {
        let txn = Txn::new().create_owned(work_set::backup::pause(), "", Naming::Reusable);
        let committed = link.try_commit(txn).await?.committed();
        if let Some(pause) = committed.and_then(|mut committed| committed.stamps.pop().flatten()) {
            return Ok((link, pause));
        }
        run.report(&Progress::Retrying { cause: "another export is reading the work-sets".to_owned() });
        backoff.wait(&*run.runtime).await;
    }
}

async fn read_work_sets<'a>(
    reading: &mut Reading<'_, 'a>,
    reader: &mut Reader<'a>,
) -> Result<Vec<Rebuilt<Spilled>>, Error> {
    let source = reading.source;
    let link = source.link;
    let mut work_sets = BTreeMap::new();
    reading.is_cut_common = reading.find_common_cut(&mut work_sets).await?;
    let now = Timestamp::of(source.run.runtime.wall_clock()).as_millis();
    let mut all_rebuilt = Vec::new();
    for (name, parts) in work_sets {
        let settings = link.get(&work_set::backup::settings_of(&name)).await?;
        let mut rebuilt = Rebuilt::new(&name, settings.as_ref(), now);
        for part in parts {
            reading.read_again(part, &mut rebuilt).await?;
        }
        let is_skipped =
            |path: &[Name]| path.len() > 2 && path.last().is_some_and(|it| follows_items(it.as_str()));
        reader.restart(Scan::new(link).below(vec![Name::internal(WORK), name]).skipping(is_skipped));
        while let Some(Batch { collection, entries, .. }) = reader.next().await? {
            entries.into_iter().for_each(|(name, value)| rebuilt.push(&collection, name, value));
        }
        all_rebuilt.push(rebuilt);
    }
    Ok(all_rebuilt)
}

fn write_work_set(
    rebuilt: Rebuilt<Spilled>,
    spill: &mut Spill,
    output: &mut Output<'_, impl Write>,
) -> Result<(), Error> {
    for (collection, entries) in rebuilt.finish() {
        let rule = rule_of(&collection).ok_or_else(|| unknown(&collection.key(entries[0].0.clone())))?;
        let mut batch = Batch { collection, rule, entries: Vec::new() };
        let mut bytes = 0;
        let mut entries = entries.into_iter().peekable();
        while let Some((name, value)) = entries.next() {
            let value = value.encode(|item| spill.read(item))?;
            bytes += value.len();
            batch.entries.push((name, value));
            if bytes >= BATCH_BYTES || entries.peek().is_none() {
                output.write(&batch)?;
                batch.entries.clear();
                bytes = 0;
            }
        }
    }
    Ok(())
}

/// The readings of all work-sets.
struct Reading<'a, 'b> {
    source: &'a Source<'b>,
    spill: Spill,
    /// How many entries it has read.
    count: u64,
    is_cut_common: bool,
    /// Whether an open item has vanished between its readings.
    has_lost_open: bool,
}

/// One collection of items.
struct Part<'a> {
    items: Items<Spilled>,
    newest: Newest<'a>,
    cut: Revision,
}

impl<'a, 'b> Reading<'a, 'b> {
    fn begin(source: &'a Source<'b>) -> Result<Self, Error> {
        let spill = Spill::open(source.run.mover)?;
        Ok(Self { source, spill, count: 0, is_cut_common: false, has_lost_open: false })
    }

    /// Makes the first readings. Returns false if each part has a cut of its own.
    async fn find_common_cut(
        &mut self,
        work_sets: &mut BTreeMap<Name, Vec<Part<'b>>>,
    ) -> Result<bool, Error> {
        let link = self.source.link;
        for _ in 0..COMMON_ROUNDS {
            let cut = Revision::new(link.revision());
            let mut is_common = true;
            for name in link.segments(&[WORK]).await? {
                if let btree_map::Entry::Vacant(vacant) = work_sets.entry(name) {
                    let parts = self.read_first(vacant.key()).await?;
                    vacant.insert(parts);
                    is_common = false;
                }
            }
            for Part { items, newest, cut: own } in work_sets.values_mut().flatten() {
                let note = |entry: &Entry| {
                    is_common &= !ends_after(entry, cut);
                    items.note_before_cut(entry, |it| self.keep(it))
                };
                *own = newest.catch_up(note).await?;
            }
            if is_common {
                work_sets.values_mut().flatten().for_each(|part| part.cut = cut);
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn read_first(&mut self, work_set: &Name) -> Result<Vec<Part<'b>>, Error> {
        let link = self.source.link;
        let start = Revision::new(link.revision());
        let mut parts = Vec::new();
        for mut items in Items::of(work_set, start) {
            let collection = items.collection().clone();
            if let Some(blocked) = items.blocked().cloned() {
                link.all(&blocked).await?.iter().for_each(|entry| items.note_blocked(entry));
            }
            let newest = Newest::follow(link, collection.clone()).await?;
            self.each(&collection, |reading, entry| items.note_before_cut(entry, |it| reading.keep(it)))
                .await?;
            parts.push(Part { items, newest, cut: start });
        }
        Ok(parts)
    }

    /// Makes the second reading, and adds its result to `rebuilt`.
    async fn read_again(&mut self, part: Part<'_>, rebuilt: &mut Rebuilt<Spilled>) -> Result<(), Error> {
        let Part { mut items, mut newest, cut } = part;
        let collection = items.collection().clone();
        items.cut_at(cut);
        let done = items.done_lists().clone();
        let keep_list = |_: &mut Self, list: &Entry| {
            rebuilt.push(&done, list.key().name().clone(), list.value().to_vec().into());
            Ok(())
        };
        self.each(&done, keep_list).await?;
        self.each(&collection, |reading, entry| items.note_again(entry, |it| reading.keep(it))).await?;
        self.has_lost_open |= items.has_lost_open();
        if items.drop_vanished() {
            newest.catch_up(|entry| items.note_after_cut(entry, |it| self.keep(it))).await?;
        }
        for ordered in items.ordered() {
            let note = |_: &mut Self, entry: &Entry| {
                items.note_order(entry);
                Ok(())
            };
            self.each(&ordered, note).await?;
        }
        rebuilt.add(items);
        Ok(())
    }

    async fn each(
        &mut self,
        collection: &Collection,
        mut note: impl FnMut(&mut Self, &Entry) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut pages = Pages::new(self.source.link, collection);
        while let Some(entries) = pages.next().await? {
            entries.iter().try_for_each(|entry| note(self, entry))?;
            self.count += entries.len() as u64;
            self.source.run.report(&Progress::Checking { entries: self.count });
        }
        Ok(())
    }

    fn keep(&mut self, item: &Entry) -> Result<Spilled, Error> {
        self.spill.write(&work_set::moving::item(item, self.source.namespace.token_base))
    }
}

/// Finds the entries that are created in a collection while it is read by name.
struct Newest<'a> {
    link: &'a Link,
    collection: Collection,
    /// `None` if the store finds them by their age.
    creations: Option<Arc<dyn Creations>>,
    /// Each entry up to this revision was returned, or is older than the first reading.
    covered: Revision,
}

impl<'a> Newest<'a> {
    async fn follow(link: &'a Link, collection: Collection) -> Result<Self, Error> {
        let covered = Revision::new(link.revision());
        let creations = link.creations(&collection).await?;
        Ok(Self { link, collection, creations, covered })
    }

    /// Passes the new entries to `note`, until it has all that exist at one revision. Returns that revision.
    async fn catch_up(
        &mut self,
        mut note: impl FnMut(&Entry) -> Result<(), Error>,
    ) -> Result<Revision, Error> {
        let limit = self.link.page_size.longest().min(Page::MAX_LIMIT);
        let mut pages = 0;
        while pages < PAGES_MAX {
            let is_complete = match &self.creations {
                Some(creations) => {
                    pages += 1;
                    let listing = self.link.next_creations(creations, limit).await?;
                    listing.entries().iter().try_for_each(&mut note)?;
                    !listing.has_more()
                }
                None => {
                    let read = self.read_by_age(limit, &mut note).await?;
                    pages += read;
                    // Only one page shows one instant.
                    read == 1
                }
            };
            if is_complete {
                return Ok(Revision::new(self.link.revision()));
            }
        }
        Err(self.too_fast())
    }

    /// Reads all new entries, the youngest first. Returns the number of pages.
    async fn read_by_age(
        &mut self,
        limit: usize,
        note: &mut impl FnMut(&Entry) -> Result<(), Error>,
    ) -> Result<usize, Error> {
        let mut up_to = None;
        let mut youngest = self.covered;
        let mut pages = 0;
        loop {
            pages += 1;
            let listing = self.link.list(&self.collection, Order::Newest { up_to }, limit).await?;
            for entry in listing.entries().iter().filter(|entry| entry.created() > self.covered) {
                youngest = youngest.max(entry.created());
                note(entry)?;
            }
            // The next page repeats the entries of this age, some of which may have been cut off.
            let oldest = listing.entries().last().map(Entry::created);
            if !listing.has_more() || oldest <= Some(self.covered) {
                self.covered = youngest;
                return Ok(pages);
            }
            if oldest == up_to {
                return Err(self.too_fast());
            }
            up_to = oldest;
        }
    }

    fn too_fast(&self) -> Error {
        let refusal = self.link.refusal(ErrorKind::Unavailable, "export the namespace of");
        refusal.because(format_args!("{} grows faster than it can be read; try again", self.collection))
    }
}
