//! The workers of a work-set, and this process among them.
//!
//! A process joins before its first write, with a session-owned entry under a name that is never
//! used again. Its lists and its tally carry that name. So once the entry is absent, other workers
//! know that those will get no further write, and can take them over.

use std::sync::atomic::Ordering;

use crate::engine::{Context, Output};
use crate::names::{Collection, Name};
use crate::spi::{
    Change, Committed, Conflict, Entry, Naming, SessionId, Stamp, Txn, WatchEvent, WatchTarget,
};
use crate::view::View;
use crate::work_set::queues::Notice;
use crate::work_set::record::{Keeping, Tally, Worker};
use crate::work_set::state::{Outputs, WORKERS_WATCH};

#[derive(Debug)]
pub(crate) struct Workers {
    /// `None` until this process has joined in its present session.
    me: Option<Me>,
    /// What the own entry should say about kept items.
    keeping: Keeping,
    /// Whether the others leave kept items to this process. No dispatcher knows that.
    lacks_items: bool,
    collection: Collection,
    view: View,
    is_watched: bool,
}

/// The two entries that only this process writes: its worker entry and its tally.
#[derive(Clone, Debug)]
pub(crate) struct Me {
    pub(crate) name: Name,
    pub(crate) stamp: Stamp,
    pub(crate) record: Worker,
    pub(crate) tally: Tally,
    /// `None` until the first change creates the tally.
    pub(crate) tally_stamp: Option<Stamp>,
    /// The settings as they were at the join, which decide whether the process uses keys.
    pub(crate) settings: Option<Stamp>,
}

/// A join that is under way.
#[derive(Debug)]
pub(crate) struct Joining {
    name: Name,
    record: Worker,
}

/// The values that a transaction writes to entries of this process, each with its operation's index.
#[derive(Debug, Default)]
pub(crate) struct OwnWrites {
    pub(crate) tally: Option<(usize, Tally)>,
    pub(crate) worker: Option<(usize, Worker)>,
    pub(crate) turns: Option<(usize, Vec<Notice>)>,
    /// The index of the operation that creates a list of kept items.
    pub(crate) kept: Option<usize>,
    /// Whether the transaction blocks or interrupts a turn.
    pub(crate) has_parked: bool,
}

impl Workers {
    pub(crate) fn new(collection: Collection) -> Self {
        Self {
            me: None,
            keeping: Keeping::default(),
            lacks_items: false,
            collection,
            view: View::default(),
            is_watched: false,
        }
    }

    pub(crate) fn on_session_down(&mut self) {
        let Self { me, view, is_watched, keeping: _, lacks_items: _, collection: _ } = self;
        *me = None;
        *is_watched = false;
        view.reset();
    }

    // This process --------------------------------------------------------------------------------

    pub(crate) fn me(&self) -> Option<&Me> {
        self.me.as_ref()
    }

    /// Whether this process has a worker entry, which each write needs.
    pub(crate) fn has_joined(&self) -> bool {
        self.me.is_some()
    }

    /// Gives the own name up. The process joins again under another one before its next write.
    pub(crate) fn rejoin(&mut self) {
        self.me = None;
    }

    /// Builds the request that creates the worker entry. `claims` says whether it claims items.
    pub(crate) fn join(&self, session: &SessionId, claims: bool, context: &Context<'_>) -> (Joining, Txn) {
        let name = unique_name(session, context);
        let record = Worker { claims, keeping: self.keeping, ..Worker::default() };
        let txn = Txn::new().create_owned(self.collection.key(name.clone()), record.encode(), Naming::Unique);
        (Joining { name, record }, txn.granting_nothing())
    }

    pub(crate) fn on_joined(&mut self, joining: Joining, committed: Committed, settings: Option<Stamp>) {
        let Joining { name, record } = joining;
        if let Some(stamp) = committed.stamps.into_iter().next().flatten() {
            self.me = Some(Me { name, stamp, record, tally: Tally::default(), tally_stamp: None, settings });
        }
    }

    /// Updates the copy of the own entries after a commit.
    pub(crate) fn on_written(&mut self, writes: &OwnWrites, committed: &Committed) {
        let Some(me) = &mut self.me else { return };
        let stamp = |at: usize| committed.stamps.get(at).cloned().flatten();
        if let Some((at, tally)) = writes.tally {
            me.tally = tally;
            me.tally_stamp = stamp(at);
        }
        if let Some((at, worker)) = writes.worker {
            me.record = worker;
            if let Some(stamp) = stamp(at) {
                me.stamp = stamp;
            }
        }
    }

    /// Updates the copy of the worker entry after a commit that has written only that.
    pub(crate) fn on_announced(&mut self, record: Worker, stamp: Stamp) {
        if let Some(me) = &mut self.me {
            me.record = record;
            me.stamp = stamp;
        }
    }

    /// Takes the own entries as a rollback has left them. Only this process writes them, so it resumes from
    /// their stored values. Returns false if the worker entry is lost.
    pub(crate) fn resume_from(&mut self, worker: Option<&Entry>, tally: Option<&Entry>) -> bool {
        let Some(me) = &mut self.me else { return false };
        let Some(worker) = worker else { return false };
        if !worker.stamp().is_same_incarnation(&me.stamp) {
            return false;
        }
        me.stamp = worker.stamp().clone();
        me.record = Worker::decode(worker.value()).unwrap_or_default();
        let tally = tally.filter(|entry| *entry.key().name() == me.name);
        me.tally = tally.and_then(|entry| Tally::decode(entry.value())).unwrap_or_default();
        me.tally_stamp = tally.map(|entry| entry.stamp().clone());
        true
    }

    /// Whether `conflict` names the entry of this process in `collection`.
    pub(crate) fn is_own_entry_in(&self, conflict: &Conflict, collection: &Collection) -> bool {
        let Some(me) = &self.me else { return false };
        conflict.keys.iter().any(|key| key.collection() == collection && *key.name() == me.name)
    }

    /// Gives the name up if the watch shows that its entry was deleted.
    pub(crate) fn notice_own_deletion(&mut self) {
        let is_deleted = |me: &Me| self.view.revision() >= me.stamp.created() && !self.contains(&me.name);
        if self.me.as_ref().is_some_and(is_deleted) {
            self.rejoin();
        }
    }

    pub(crate) fn own_name(&self) -> Option<&Name> {
        self.me.as_ref().map(|me| &me.name)
    }

    /// Whether the entry of this process says that it claims items.
    pub(crate) fn is_claimer(&self) -> bool {
        self.me.as_ref().is_some_and(|me| me.record.claims)
    }

    pub(crate) fn keeping(&self) -> Keeping {
        self.keeping
    }

    /// Has the next write of the worker entry tell the others about the kept items of this process.
    pub(crate) fn announce_keeping(&mut self, keeping: Keeping) {
        self.keeping = keeping;
    }

    pub(crate) fn lacks_items(&self) -> bool {
        self.lacks_items
    }

    /// Notes whether this process has much less than its share of the kept items.
    pub(crate) fn note_lack(&mut self, lacks_items: bool) {
        self.lacks_items = lacks_items;
    }

    // All workers ---------------------------------------------------------------------------------

    /// Starts the watch, unless it runs. A process that only adds items does not need it.
    pub(crate) fn watch(&mut self, out: &mut Outputs) {
        if !self.is_watched {
            self.is_watched = true;
            let target = WatchTarget::Collection(self.collection.clone());
            out.push(Output::Watch { watch_id: WORKERS_WATCH, target });
        }
    }

    /// Replaces the watch. After a rollback, the old one may still have events from before it.
    pub(crate) fn watch_anew(&mut self, out: &mut Outputs) {
        if std::mem::take(&mut self.is_watched) {
            self.view.reset();
            self.watch(out);
        }
    }

    pub(crate) fn apply(&mut self, event: WatchEvent) {
        self.view.apply(event);
    }

    pub(crate) fn view(&self) -> &View {
        &self.view
    }

    /// Whether the watch has delivered its snapshot.
    pub(crate) fn is_known(&self) -> bool {
        self.view.is_known()
    }

    pub(crate) fn get(&self, worker: &Name) -> Option<&Entry> {
        self.view.get(&self.collection.key(worker.clone()))
    }

    pub(crate) fn contains(&self, worker: &Name) -> bool {
        self.get(worker).is_some()
    }

    /// The workers that claim items, and this process.
    pub(crate) fn claimers(&self) -> impl Iterator<Item = &Name> {
        let me = self.own_name();
        self.view.entries().filter_map(move |entry| {
            let claims = Worker::decode(entry.value()).is_some_and(|worker| worker.claims);
            (claims || Some(entry.key().name()) == me).then_some(entry.key().name())
        })
    }

    /// The workers that may keep items.
    pub(crate) fn keepers(&self) -> impl Iterator<Item = (&Name, Keeping)> {
        self.all().map(|(name, worker)| (name, worker.keeping)).filter(|(_, keeping)| keeping.most > 0)
    }

    /// What each worker announces.
    pub(crate) fn all(&self) -> impl Iterator<Item = (&Name, Worker)> {
        self.view.entries().filter_map(|it| Some((it.key().name(), Worker::decode(it.value())?)))
    }

    /// The first time after `now` that a worker has announced, in milliseconds.
    ///
    /// Until then that worker announces no later item. So a waiting worker has to read `later` at
    /// that time, even if the announced item was changed or removed.
    pub(crate) fn next_announced(&self, now: u64) -> Option<u64> {
        let workers = self.view.entries().filter_map(|entry| Worker::decode(entry.value()));
        workers.map(|worker| worker.due).filter(|due| *due > now).min()
    }

    /// Whether `event`, which is not yet applied, may mean that a worker has delayed an item.
    ///
    /// Any change of a worker's due time counts, also to a time that has passed. So does a worker
    /// that has left, because the watch may have missed its last write.
    pub(crate) fn may_announce_delay(&self, event: &WatchEvent) -> bool {
        let due = |entry: &Entry| Worker::decode(entry.value()).map_or(0, |worker| worker.due);
        let has_new_time = |entry: &Entry| {
            let known = self.view.get(entry.key()).filter(|known| known.created() == entry.created());
            due(entry) != known.map_or(0, due)
        };
        match event {
            WatchEvent::Snapshot { entries, .. } => {
                let has_left = |known: &Entry| !entries.iter().any(|entry| entry.key() == known.key());
                entries.iter().any(has_new_time) || self.view.entries().any(has_left)
            }
            WatchEvent::Changed { changes, .. } => changes.iter().any(|change| match change {
                Change::Put(entry) => has_new_time(entry),
                Change::Removed(_) => true,
                Change::Touched(_) => false,
            }),
            WatchEvent::Interrupted | WatchEvent::Discontinuity(_) => false,
        }
    }
}

/// Whether an event of the watch on the workers may mean that one of them has left.
pub(crate) fn may_have_left(event: &WatchEvent) -> bool {
    match event {
        WatchEvent::Snapshot { .. } => true,
        WatchEvent::Changed { changes, .. } => changes.iter().any(|it| matches!(it, Change::Removed(_))),
        WatchEvent::Interrupted | WatchEvent::Discontinuity(_) => false,
    }
}

/// Like [`Context::unique_name`], but a work-set stores the number in hexadecimal.
pub(crate) fn unique_name(session: &SessionId, context: &Context<'_>) -> Name {
    let number = context.numbers.fetch_add(1, Ordering::Relaxed);
    Name::internal(format!("{session}-{number:x}"))
}

/// The session in the name of a worker.
pub(crate) fn session_of(worker: &Name) -> Option<&str> {
    worker.as_str().rsplit_once('-').map(|(session, _)| session)
}
