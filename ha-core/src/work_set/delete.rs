//! Deletes a work-set, or its done items.
//!
//! No lock keeps other processes out meanwhile, so each step is safe beside them:
//!
//! 1. The machine removes the items, like any other removal. That keeps lists and counts right.
//! 2. The remaining entries are read, and then the items once more. If there is none, no list that
//!    was read is needed. An item that is added later has a list of its own.
//! 3. Those entries are deleted if they are unchanged. A producer whose entries are gone joins
//!    again with its next write. The settings go last.
//!
//! The queues of keys are never deleted from outside, because a turn must not outlive its queue. The
//! machine moves the turns to the ends of the queues, and the settings wait for that.
//!
//! The steps repeat until nothing is left. A deletion that is cut short leaves a sound work-set.

use std::collections::BTreeSet;
use std::time::Duration;

use super::collections::Collections;
use super::lists::{List, time_of};
use super::queues::Queues;
use super::record::{Record, Stage, Tally, Worker};
use super::state::{Edit, Request};
use super::{Stats, WorkSet};
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::names::{Collection, Name};
use crate::report::Reading;
use crate::session::commands::record::standing_key;
use crate::session::{Client, Kind};
use crate::spi::{Entry, Lineage, Naming, Page, Txn};

/// The operation in errors.
const DELETE: &str = "delete work-set";
const REMOVE: &str = "remove done items";
/// How often the steps are repeated while other processes keep writing.
const ROUNDS: usize = 6;

impl<T> WorkSet<T> {
    /// Deletes a work-set that has no work left, with its done items, its settings and its pause.
    /// Returns whether it existed.
    ///
    /// The name can be used again at once. The ids of the done items are then new. On ZooKeeper,
    /// [`names`](crate::inspect::Inspector::names) can list it for another minute.
    ///
    /// # Guarantees
    /// No waiting item, running item or dead letter is lost, even if it is added during the call.
    ///
    /// # Errors
    /// * `InUse` if the work-set has such items or workers. A process is a worker until a moment
    ///   after its [`run_with`](Self::run_with) ends. If it claims manually, it stays one until it shuts
    ///   down.
    /// * The errors of [`remove`](Self::remove). A part of the work-set may be deleted; try again.
    ///
    /// # Cancel safety
    /// A part of the work-set may be deleted. The rest keeps working.
    pub async fn delete(&self) -> Result<bool, Error> {
        self.delete_by(Edit::RemoveDone).await
    }

    /// Like [`delete`](Self::delete), and discards the items that wait and the dead letters too.
    ///
    /// # Errors
    /// `InUse` if the work-set has workers, and the errors of [`remove`](Self::remove).
    ///
    /// # Cancel safety
    /// As [`delete`](Self::delete).
    pub async fn delete_with_items(&self) -> Result<bool, Error> {
        self.delete_by(Edit::Remove).await
    }

    /// Deletes the done and cancelled items that are at least `age` old, before their
    /// [retention](Self::retention) ends. Returns their number.
    ///
    /// Their ids are new again, so adding one runs it once more. Use this to make room on a small store.
    ///
    /// # Guarantees
    /// No waiting item, running item or dead letter is deleted, even if its id was done before.
    ///
    /// # Errors
    /// As [`remove`](Self::remove). After an error, call it again for the rest.
    ///
    /// # Cancel safety
    /// Some of the items may be deleted.
    pub async fn remove_done(&self, age: Duration) -> Result<u64, Error> {
        self.refuse_observer(REMOVE)?;
        let reading = Reading::begin(self.engine.shared());
        let collections = self.read_collections().await?;
        let time = reading.began().as_millis().saturating_sub(age.as_millis().try_into().unwrap_or(u64::MAX));
        let mut page = Page::by_name(Page::MAX_LIMIT / 10);
        let mut count = 0;
        loop {
            let lineage = self.engine.shared().lineage();
            // The lists are in the order of their times, and no item is younger than its list.
            let mut lists = reading.page(&collections.done, page.clone()).await?.items;
            lists.retain(|list| time_of(list.key().name()).is_some_and(|at| at <= time));
            let Some(last) = lists.last() else { return Ok(count) };
            page = Page::after(last.key().name().clone(), page.limit());
            let ids = lists.iter().filter_map(|list| List::decode(list.value())).flat_map(|list| list.ids);
            let found = self.edit(REMOVE, ids.collect(), Edit::RemoveDoneBy(time)).await?;
            count += found.iter().flatten().count() as u64;
            self.delete_rest(Rest { lists, ..Rest::default() }, &collections, lineage).await?;
        }
    }

    async fn delete_by(&self, edit: Edit) -> Result<bool, Error> {
        self.refuse_observer(DELETE)?;
        let shared = self.engine.shared();
        let name = self.engine.name();
        for round in 0..ROUNDS {
            let reading = Reading::begin(shared);
            let lineage = shared.lineage();
            let collections = self.read_collections().await?;
            let other = Collections::of(name, !collections.has_keys());
            self.refuse_workers(&reading, &reading.all(&collections.workers).await?).await?;
            if edit == Edit::RemoveDone {
                self.refuse_items(self.stats().await?)?;
            }
            self.remove_items(&reading, &collections, &edit).await?;
            self.remove_strays(&reading, &other, &edit, lineage).await?;
            let has_queues = self.end_queues(&reading, &collections).await?;
            let mut rest = Rest::read(&reading, &collections, &other, name).await?;
            if has_any(&reading, [&collections.items, &other.items]).await?
                && !planted(Bug::DeletedBesideItems)
            {
                continue;
            }
            if rest.is_empty() {
                return Ok(round > 0);
            }
            self.refuse_workers(&reading, &rest.workers).await?;
            if has_queues {
                rest.settings.clear();
            }
            self.delete_rest(rest, &collections, lineage).await?;
        }
        Err(self.error(ErrorKind::InUse, DELETE, "other processes go on writing to it; stop them first"))
    }

    async fn refuse_workers(&self, reading: &Reading, workers: &[Entry]) -> Result<(), Error> {
        let shared = self.engine.shared();
        let own = Client::of(shared).life(DELETE)?.session().id().clone();
        // The entry of this process may be from earlier claims. Its callers show the current ones.
        let mut nodes =
            BTreeSet::from_iter(self.engine.callers.is_working().then(|| shared.identity().node.to_string()));
        for entry in workers.iter().filter(|entry| Worker::decode(entry.value()).is_some_and(|it| it.claims))
        {
            let Some(session) = entry.owner().filter(|session| **session != own) else { continue };
            let process = reading.process_of(session.as_str()).await?;
            nodes
                .insert(process.map_or_else(|| format!("session {session}"), |process| process.node.clone()));
        }
        if nodes.is_empty() {
            return Ok(());
        }
        let more = if nodes.len() > 5 { " and others" } else { "" };
        let nodes = nodes.into_iter().take(5).collect::<Vec<_>>().join(", ");
        Err(self.error(
            ErrorKind::InUse,
            DELETE,
            &format!("it has workers on {nodes}{more}; stop them first"),
        ))
    }

    fn refuse_items(&self, Stats { ready, claimed, dead, .. }: Stats) -> Result<(), Error> {
        if ready == 0 && claimed == 0 && dead == 0 {
            return Ok(());
        }
        let reason = format!(
            "it has items that would be lost ({ready} waiting, {claimed} claimed, {dead} dead); let them \
             end, or delete it with its items"
        );
        Err(self.error(ErrorKind::InUse, DELETE, &reason))
    }

    async fn remove_items(
        &self,
        reading: &Reading,
        collections: &Collections,
        edit: &Edit,
    ) -> Result<(), Error> {
        let mut page = Page::by_name(Page::MAX_LIMIT / 10);
        loop {
            let items = reading.page(&collections.items, page.clone()).await?;
            let ids: Vec<Name> = items.items.iter().map(|item| item.key().name().clone()).collect();
            let Some(last) = ids.last().cloned() else { return Ok(()) };
            self.edit(DELETE, ids, edit.clone()).await?;
            page = Page::after(last, page.limit());
        }
    }

    /// Deletes the items in the `other` collections, which the work-set does not use. A process of an
    /// earlier release has added them, or has missed them when it deleted the work-set.
    async fn remove_strays(
        &self,
        reading: &Reading,
        other: &Collections,
        edit: &Edit,
        lineage: Lineage,
    ) -> Result<(), Error> {
        let mut lists = reading.all(&other.items).await?;
        lists.retain(|item| *edit == Edit::Remove || matches!(Record::view(item).stage, Stage::Done { .. }));
        self.delete_rest(Rest { lists, ..Rest::default() }, other, lineage).await
    }

    /// Has the machine move all turns on. Returns whether there are queues after that.
    async fn end_queues(&self, reading: &Reading, collections: &Collections) -> Result<bool, Error> {
        let Some(queues) = collections.queues() else { return Ok(false) };
        // The queue of a paused key would not move.
        for window in reading.all(&queues.windows).await? {
            self.set_key_limit(window.key().name().as_str(), None).await?;
        }
        if has_any(reading, queues.all()).await? {
            self.engine
                .call(DELETE, &self.engine.callers.settles, |caller| Request::Sweep { caller })
                .await?;
        }
        has_any(reading, queues.all()).await
    }

    /// Stops at the first conflict. A rollback could restore items whose lists were read as spare,
    /// so each request is bound to `lineage`.
    async fn delete_rest(
        &self,
        rest: Rest,
        collections: &Collections,
        lineage: Lineage,
    ) -> Result<(), Error> {
        let shared = self.engine.shared();
        let client = Client::of(self.engine.shared());
        let delete =
            |txn: Txn, entry: &Entry| txn.unchanged(entry.stamp().clone()).delete(entry.stamp().clone());
        let batch = shared.capabilities().operations_max.saturating_sub(1).clamp(2, 100);
        let entries: Vec<&Entry> = [&rest.workers, &rest.lists].into_iter().flatten().collect();
        let mut txns: Vec<Txn> =
            entries.chunks(batch).map(|it| it.iter().copied().fold(Txn::new(), delete)).collect();
        if rest.tallies.len() > batch {
            // Tallies that do not fit into one request are summed up first, so that the counts are
            // right in between. The next round deletes the sums.
            for tallies in rest.tallies.chunks(batch) {
                let key =
                    collections.tallies.key(Name::internal(format!("sum-{:x}", shared.runtime().random())));
                let sum = Txn::new().create_persistent(key, Tally::sum(tallies).encode(), Naming::Unique);
                txns.push(tallies.iter().fold(sum, delete));
            }
        } else {
            let last = [rest.tallies, rest.settings].into_iter().filter(|entries| !entries.is_empty());
            txns.extend(last.map(|entries| entries.iter().fold(Txn::new(), delete)));
        }
        for txn in txns {
            if !client.commit(txn.asked_in(lineage).lasting()).await?.is_committed() {
                break;
            }
        }
        Ok(())
    }
}

async fn has_any<const N: usize>(reading: &Reading, collections: [&Collection; N]) -> Result<bool, Error> {
    for collection in collections {
        if !reading.page(collection, Page::by_name(1)).await?.items.is_empty() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// The entries of a work-set besides its items and the queues of its keys.
#[derive(Default)]
struct Rest {
    workers: Vec<Entry>,
    /// The lists of all kinds, and the dead letters.
    lists: Vec<Entry>,
    tallies: Vec<Entry>,
    /// The settings, the records of claims, cancellations, outages and crashes, and the pause.
    settings: Vec<Entry>,
}

impl Rest {
    async fn read(
        reading: &Reading,
        collections: &Collections,
        other: &Collections,
        name: &Name,
    ) -> Result<Self, Error> {
        let mut lists = Vec::new();
        let mut sources = Vec::from_iter(other.queues().into_iter().flat_map(Queues::all));
        for it in [collections, other] {
            sources.extend([&it.ready, &it.later, &it.claims, &it.done, &it.dead]);
        }
        for collection in sources {
            lists.extend(reading.all(collection).await?);
        }
        let mut settings = Vec::new();
        let pause = standing_key(Kind::WorkSet, name);
        for key in [
            &collections.settings,
            &collections.cancellations,
            &collections.outlived,
            &collections.crashes,
            &pause,
        ] {
            settings.extend(reading.one(key).await?);
        }
        settings.extend(reading.all(collections.ledger.collection()).await?);
        let workers = reading.all(&collections.workers).await?;
        let tallies = reading.all(&collections.tallies).await?;
        Ok(Self { workers, lists, tallies, settings })
    }

    fn is_empty(&self) -> bool {
        [&self.workers, &self.lists, &self.tallies, &self.settings].iter().all(|entries| entries.is_empty())
    }
}
