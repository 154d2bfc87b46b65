//! Stores portable entries in the target, and deletes them again.
//!
//! Each commit of a copy also writes the number of entries so far. So the next attempt knows where to
//! continue, and no commit is applied after a call-off or a takeover.

use bytes::Bytes;

use super::Progress;
use super::census::size_of;
use super::ledger::Copying;
use super::link::Link;
use super::read::{Added, Batch};
use super::room::Room;
use super::scan::Scan;
use super::target::Target;
use crate::error::Error;
use crate::names::Key;
use crate::spi::{Naming, Operation, Stamp, Txn};
use crate::stored::{Age, Content};
use crate::{partition, rate};

/// The keys and values of one commit. That is well below the limits of the servers.
pub(super) const COMMIT_BYTES: usize = 512 * 1024;
/// How often a copy ends a commit early to keep a [rough](Age::Rough) order exactly. Random names would
/// need that at every second entry.
const SPARE_COMMITS: u32 = 8;

pub(super) struct Writer<'a, 'b> {
    target: &'a mut Target<'b>,
    /// How many of the next entries an earlier attempt has stored.
    stored: u64,
    operations: Vec<Operation>,
    bytes: usize,
    added: Added,
    spare_commits: u32,
    room: Room,
}

impl<'a, 'b> Writer<'a, 'b> {
    /// Continues the copy of the state `copy_of`. Any other data is deleted first.
    pub(super) async fn begin(target: &'a mut Target<'b>, copy_of: String) -> Result<Self, Error> {
        if target.copying.copy_of.as_ref() != Some(&copy_of) {
            if target.copying.copy_of.take().is_some() {
                target.copying.store(target.link).await?;
            }
            clear(target, target.copying.stamp.as_ref().ok_or_else(|| target.link.changed())?).await?;
            target.copying.copy_of = Some(copy_of);
            target.copying.copied = 0;
            target.copying.store(target.link).await?;
        }
        let stored = target.copying.copied;
        let room = Room::measure(target).await?;
        let added = Added::default();
        Ok(Self {
            target,
            stored,
            operations: Vec::new(),
            bytes: 0,
            added,
            spare_commits: SPARE_COMMITS,
            room,
        })
    }

    pub(super) async fn write(&mut self, batch: Batch) -> Result<(), Error> {
        let Batch { collection, rule, mut entries } = batch;
        let skipped = entries.len().min(usize::try_from(self.stored).unwrap_or(usize::MAX));
        self.stored -= skipped as u64;
        entries.drain(..skipped);
        // The numbers of partitions need the revisions of their names. The times of a rate count only
        // if one commit has written them with their ledger.
        if matches!(rule.content, Content::Numbers | Content::Rate) {
            self.commit().await?;
        }
        for (name, value) in entries {
            let key = collection.key(name);
            let value = self.on_target(&key, value, rule.content).await?;
            if self.is_full(value.len()) || self.ends_commit_for_age(&key, rule.age) {
                self.commit().await?;
            }
            self.add(key, value, rule.naming);
        }
        Ok(())
    }

    /// Commits the entries that are left.
    pub(super) async fn commit(&mut self) -> Result<(), Error> {
        if self.operations.is_empty() {
            return Ok(());
        }
        self.room.take(self.target).await?;
        let copied = self.target.copying.copied + self.operations.len() as u64;
        let mut copying = Copying { copied, ..self.target.copying.clone() };
        let txn = copying.write(self.operations.drain(..).fold(Txn::new(), Txn::operation));
        let Some(committed) = self.target.link.try_commit(txn).await?.committed() else {
            return Err(self.target.discard_copy().await);
        };
        copying.on_committed(&committed);
        self.target.run.report(&Progress::Copying { entries: copied, total: copying.total });
        self.target.copying = copying;
        self.bytes = 0;
        Ok(())
    }

    async fn on_target(&mut self, key: &Key, value: Bytes, content: Content) -> Result<Bytes, Error> {
        Ok(match content {
            Content::Numbers => {
                self.added.load(self.target.link, key.collection()).await?;
                partition::moving::number_on_target(value, self.added.of(key.name()))
            }
            Content::Rate if rate::moving::is_of_times(key) => {
                rate::moving::times_on_target(value, self.target.link.clock().await?.as_ref())
            }
            _ => value,
        })
    }

    fn is_full(&self, value_bytes: usize) -> bool {
        self.operations.len() >= batch_size(self.target.link) || self.bytes + value_bytes > COMMIT_BYTES
    }

    /// Entries of one commit have the same age, and then sort by name.
    fn ends_commit_for_age(&mut self, key: &Key, age: Age) -> bool {
        let last = self.operations.last().map(Operation::key);
        let would_come_earlier =
            last.is_some_and(|last| last.collection() == key.collection() && key.name() <= last.name());
        match age {
            Age::Exact => would_come_earlier,
            Age::Rough if would_come_earlier && self.spare_commits > 0 => {
                self.spare_commits -= 1;
                true
            }
            Age::Rough | Age::Ignored => false,
        }
    }

    fn add(&mut self, key: Key, value: Bytes, naming: Naming) {
        let bytes = size_of(key.collection(), key.name(), &value);
        self.bytes += bytes;
        self.room.add(bytes as u64);
        self.operations.push(Operation::Create { key, value, owned: false, naming });
    }
}

/// Deletes all that a copy consists of, for as long as the entry of `guard` is unchanged.
pub(super) async fn clear(target: &Target<'_>, guard: &Stamp) -> Result<(), Error> {
    let mut scan = Scan::new(target.link);
    while let Some(entries) = scan.next().await? {
        target.run.report(&Progress::Clearing);
        for batch in entries.chunks(batch_size(target.link)) {
            let stamps = batch.iter().map(|entry| entry.stamp().clone());
            target.link.commit(stamps.fold(Txn::new().unchanged(guard.clone()), Txn::delete)).await?;
        }
    }
    Ok(())
}

/// The entries of one commit, beside its guard.
pub(super) fn batch_size(target: &Link) -> usize {
    target.capabilities.operations_max.saturating_sub(1).clamp(2, 1_000)
}
