//! The watches of a session. One task polls for all of them.
//!
//! MySQL has no notifications. A poll calls `hatk_read_v2`, which returns the changes of the watched entries
//! and the snapshots of new watches, all of one instant. Between polls the task [waits](crate::wait) in the
//! server. Where it cannot, polls are frequent after a change, and slow down to the `poll` of the URL.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use ha_core::backend::{WatchBuffer, WatchNotice, WatchSender, lock, watch_channel};
use ha_core::runtime::{Backoff, Instant, within};
use ha_core::spi::{Change, Revision, Txn, WatchStream, WatchTarget};
use ha_core::{Error, log};
use tokio::sync::Notify;

use crate::call::{Data, Results};
use crate::page::{self, Pages, StoredEntry};
use crate::session::{SessionInner, State};
use crate::wait::Waits;

const WATCH: &str = "watch";
/// The pause after a poll that has found a change.
const PAUSE_MIN: Duration = Duration::from_millis(2);
/// The pause during a wait, which usually ends sooner. Only a poll notices an outage.
const PAUSE_MAX: Duration = Duration::from_millis(1_250);
/// How often a poll checks that the watched entries still exist. The log lacks a row that was
/// deleted by hand.
const AUDIT_EVERY: Duration = Duration::from_secs(10);
/// The most snapshots of one call.
const SNAPSHOTS_MAX: usize = 64;

#[derive(Debug, Default)]
pub(crate) struct Watches {
    table: Mutex<Table>,
    /// A watch needs a snapshot, a wait has ended, or this session has changed a watched entry.
    hurry: Arc<Notify>,
}

#[derive(Debug, Default)]
struct Table {
    /// The watches by target, each with its number.
    watches: BTreeMap<WatchTarget, BTreeMap<u64, Watch>>,
    last_number: u64,
    is_ended: bool,
}

#[derive(Clone, Debug)]
struct Watch {
    sender: WatchSender,
    /// The checksum by which the server selects its changes.
    checksum: u32,
    /// The generation of its latest snapshot.
    generation: Option<u64>,
    /// Whether it watches a single entry, and has last reported that it exists.
    exists: Arc<AtomicBool>,
}

impl Watches {
    pub(crate) fn start(session: &Arc<SessionInner>) -> Arc<Self> {
        let watches = Arc::<Self>::default();
        let poller = Poller {
            session: Arc::clone(session),
            watches: Arc::clone(&watches),
            waits: Waits::new(Arc::clone(&watches.hurry)),
            latest: None,
            audited: session.context.now(),
        };
        session.context.spawn("mysql-watches", poller.run());
        watches
    }

    pub(crate) fn open(self: &Arc<Self>, session: &SessionInner, target: WatchTarget) -> WatchStream {
        let target = match target {
            WatchTarget::Touches(key) => WatchTarget::Entry(key),
            other => other,
        };
        let (collection, name) = page::parts(&target);
        let mut key = session.places.place(collection.segments());
        key.extend(name.iter().flat_map(|name| name.as_str().bytes()));

        let mut table = lock(&self.table);
        table.last_number += 1;
        let number = table.last_number;
        let watches = Arc::clone(self);
        let own = target.clone();
        let (sender, stream) = watch_channel(move |notice| match notice {
            WatchNotice::SnapshotNeeded => watches.hurry.notify_one(),
            WatchNotice::Dropped => lock(&watches.table).remove(&own, number),
        });
        if table.is_ended {
            sender.update(WatchBuffer::end);
        }
        let watch =
            Watch { sender, checksum: crc32fast::hash(&key), generation: None, exists: Arc::default() };
        table.watches.entry(target).or_default().insert(number, watch);
        self.hurry.notify_one();
        stream
    }

    /// Polls soon if `txn` has changed a watched entry.
    pub(crate) fn note_commit(&self, txn: &Txn) {
        let table = lock(&self.table);
        let is_watched = |key: &ha_core::spi::Key| {
            table.watches.contains_key(&WatchTarget::Entry(key.clone()))
                || table.watches.contains_key(&WatchTarget::Collection(key.collection().clone()))
        };
        if txn.operations().iter().any(|operation| is_watched(operation.key())) {
            self.hurry.notify_one();
        }
    }

    /// Copies of all watches. Their buffers are changed without the table's lock, because that wakes
    /// consumers.
    fn all(&self) -> Vec<Listed> {
        let table = lock(&self.table);
        let of_target = |(target, watches): (&WatchTarget, &BTreeMap<u64, Watch>)| {
            let listed = |(number, watch): (&u64, &Watch)| Listed {
                target: target.clone(),
                number: *number,
                watch: watch.clone(),
            };
            Vec::from_iter(watches.iter().map(listed))
        };
        table.watches.iter().flat_map(of_target).collect()
    }
}

impl Watch {
    fn exists(&self) -> bool {
        self.exists.load(Ordering::Relaxed)
    }
}

impl Table {
    fn remove(&mut self, target: &WatchTarget, number: u64) {
        let Some(watches) = self.watches.get_mut(target) else { return };
        watches.remove(&number);
        if watches.is_empty() {
            self.watches.remove(target);
        }
    }
}

struct Listed {
    target: WatchTarget,
    number: u64,
    watch: Watch,
}

struct Poller {
    session: Arc<SessionInner>,
    watches: Arc<Watches>,
    waits: Arc<Waits>,
    /// The revision up to which the running watches have their changes.
    latest: Option<Revision>,
    audited: Instant,
}

impl Poller {
    async fn run(mut self) {
        let session = Arc::clone(&self.session);
        tokio::select! {
            biased;
            () = session.context.end().begun() => {}
            () = self.follow() => {}
        }
        lock(&self.watches.table).is_ended = true;
        for listed in self.watches.all() {
            listed.watch.sender.update(WatchBuffer::end);
        }
    }

    async fn follow(&mut self) {
        let runtime = Arc::clone(self.session.context.runtime());
        let mut pause = PAUSE_MIN;
        let mut is_waiting = false;
        let mut backoff = Backoff::patient();
        loop {
            within(&*runtime, if is_waiting { PAUSE_MAX } else { pause }, self.watches.hurry.notified())
                .await;
            while lock(&self.watches.table).watches.is_empty() {
                self.watches.hurry.notified().await;
            }
            is_waiting = false;
            match self.poll().await {
                Ok(has_news) => {
                    backoff = Backoff::patient();
                    pause = if has_news { PAUSE_MIN } else { pause * 2 }.min(self.session.config().poll);
                    is_waiting = !has_news && self.wait();
                }
                Err(error) => {
                    log::debug!(%error, "the watches are interrupted");
                    self.interrupt();
                    backoff.wait(&*runtime).await;
                }
            }
        }
    }

    fn interrupt(&mut self) {
        self.latest = None;
        if self.session.context.end().reason().is_none() {
            for listed in self.watches.all() {
                listed.watch.sender.update(WatchBuffer::interrupt);
            }
        }
    }

    /// Returns whether the server will tell of the next change.
    fn wait(&self) -> bool {
        let checksums: BTreeSet<_> = self.watches.all().iter().map(|it| it.watch.checksum).collect();
        !checksums.is_empty()
            && self.latest.is_some_and(|seen| self.waits.cover(&self.session, seen, checksums))
    }

    /// Returns whether a watch has got an event.
    async fn poll(&mut self) -> Result<bool, Error> {
        let (mut new, running): (Vec<_>, Vec<_>) = self
            .watches
            .all()
            .into_iter()
            .partition(|it| it.watch.sender.update(|buffer| buffer.wants_snapshot()));
        if new.len() > SNAPSHOTS_MAX {
            new.truncate(SNAPSHOTS_MAX);
            self.watches.hurry.notify_one();
        }
        let session = &self.session;
        let mut data = Data::new(&session.places);
        let mut pages = Pages::default();
        let is_audit = session.context.now() >= self.audited + AUDIT_EVERY;
        let audited = Vec::from_iter(running.iter().filter(|it| is_audit && it.watch.exists()));
        for listed in new.iter().chain(audited.iter().copied()) {
            pages.add_whole(&mut data, &listed.target);
        }
        let since = if running.is_empty() { None } else { self.latest };
        let call = match since {
            Some(since) => {
                let checksums: BTreeSet<u32> = running.iter().map(|it| it.watch.checksum).collect();
                session.call(WATCH, "read").number(since.as_u64()).list(checksums)
            }
            None => session.call(WATCH, "read").null().null(),
        };
        let (state, mut results) = session.ask(pages.complete(call, &data)).await?;
        let has_changes = match since {
            Some(since) => self.deliver_changes(&running, since, state, &mut results)?,
            None => false,
        };
        let mut pages = pages.of_read(&mut results)?.into_iter();
        for (listed, rows) in new.iter().zip(&mut pages) {
            self.deliver_snapshot(listed, state, &rows)?;
        }
        for (Listed { watch, .. }, rows) in audited.into_iter().zip(pages) {
            if watch.exists() && rows.is_empty() {
                watch.sender.update(WatchBuffer::forget);
            }
        }
        if is_audit {
            self.audited = session.context.now();
        }
        self.latest = Some(state.revision);
        Ok(has_changes || !new.is_empty())
    }

    fn deliver_changes(
        &self,
        running: &[Listed],
        since: Revision,
        state: State,
        results: &mut Results,
    ) -> Result<bool, Error> {
        let has_gap = results.row()?.number()? > since.as_u64();
        let mut changed: BTreeMap<Vec<u8>, BTreeMap<_, StoredEntry>> = BTreeMap::new();
        for mut row in results.rows()? {
            let stored = StoredEntry::read(&mut row)?;
            changed.entry(row.bytes()?).or_default().insert(stored.name.clone(), stored);
        }
        if has_gap {
            // A new generation prunes the whole log, so this covers a rollback too.
            running.iter().for_each(|it| it.watch.sender.update(WatchBuffer::forget));
            return Ok(true);
        }
        let mut has_changes = false;
        for Listed { target, watch, .. } in running {
            let (collection, name) = page::parts(target);
            let Some(entries) = changed.get(&self.session.places.place(collection.segments())) else {
                continue;
            };
            let change = |stored: &StoredEntry| match stored.entry(collection) {
                Some(entry) => Change::Put(entry),
                None => Change::Removed(stored.stamp(collection)),
            };
            let changes: Vec<_> = match name {
                Some(name) => entries.get(name).map(change).into_iter().collect(),
                None => entries.values().map(change).collect(),
            };
            if name.is_some()
                && let Some(change) = changes.first()
            {
                watch.exists.store(matches!(change, Change::Put(_)), Ordering::Relaxed);
            }
            has_changes |= !changes.is_empty();
            watch.sender.update(|buffer| buffer.changed(changes, state.revision, state.lineage));
        }
        Ok(has_changes)
    }

    fn deliver_snapshot(&self, listed: &Listed, state: State, rows: &[StoredEntry]) -> Result<(), Error> {
        let (collection, name) = page::parts(&listed.target);
        let entries = page::entries(collection, rows)?;
        listed.watch.exists.store(name.is_some() && !entries.is_empty(), Ordering::Relaxed);
        let generation = state.lineage.generation();
        listed.watch.sender.update(|buffer| {
            if listed.watch.generation.is_some_and(|earlier| earlier < generation) {
                buffer.discontinuity(state.lineage);
            }
            buffer.snapshot(entries, state.revision, state.lineage);
        });
        let mut table = lock(&self.watches.table);
        if let Some(watch) = table.watches.get_mut(&listed.target).and_then(|it| it.get_mut(&listed.number)) {
            watch.generation = Some(generation);
        }
        Ok(())
    }
}
