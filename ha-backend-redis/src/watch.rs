//! Dispatches changes and snapshots to the watches of one session.
//!
//! Two sources meet here. The mailbox reports changes in order, and a reading reports the state of
//! a target. A reading counts if it has listed the watch for the present mailbox. The dispatcher
//! adds newer changes that overtook it, and leaves out older ones that arrive later. So a view
//! never goes back, no change falls between the two, and the reading of a busy target comes to an
//! end.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::task::{Poll, Waker};

use ha_core::backend::{Polled, WatchBuffer, lock};
use ha_core::log;
use ha_core::runtime::Instant;
use ha_core::spi::{Change, Collection, Entry, Lineage, Name, Revision, WatchEvent, WatchTarget};
use tokio::sync::Notify;

use crate::keys;
use crate::scripts::answer::{Changed, Kept, Record};

/// How many changes that overtake a reading are kept. With more, the target is read again.
const OVERTAKING_MAX: usize = 4_096;

/// How many closed watches one request removes. Each costs the server up to four commands.
const CLOSED_MAX: usize = 256;

/// The number of a watch in its session, never used again.
pub(crate) type WatchId = u64;

/// The watches of a session.
#[derive(Debug, Default)]
pub(crate) struct WatchDispatcher {
    state: Mutex<State>,
    mailbox_lost: Notify,
    entry_watched: Notify,
}

#[derive(Debug, Default)]
struct State {
    watches: BTreeMap<WatchId, Watch>,
    opened: WatchId,
    /// The watches by place, and by name where one entry is watched.
    by_target: BTreeMap<TargetKey, Vec<WatchId>>,
    lineage: Lineage,
    /// `None` until the reader has made a mailbox, and after a gap.
    mailbox: Option<Mailbox>,
    is_over: bool,
}

#[derive(Debug)]
struct Mailbox {
    position: Position,
    /// Watches that have ended, and that the server may still list.
    closed: BTreeSet<WatchId>,
}

/// Which mailbox is read, and how far.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Position {
    pub(crate) serial: u32,
    /// The number of the last record that was read.
    pub(crate) read: u64,
    /// When the server last said that the mailbox is there.
    pub(crate) checked: Instant,
}

/// What a renewal or a check tells the server about the mailbox.
#[derive(Debug)]
pub(crate) struct Upkeep {
    pub(crate) position: Position,
    pub(crate) closed: Vec<WatchId>,
}

/// One attempt to list a watch and to read its target.
#[derive(Debug)]
pub(crate) struct Reading {
    pub(crate) id: WatchId,
    pub(crate) target: Arc<WatchTarget>,
    /// The serial number of the mailbox.
    pub(crate) serial: u32,
    /// Closed watches that the same request removes.
    pub(crate) closed: Vec<WatchId>,
}

type TargetKey = (Vec<u8>, Option<Name>);

#[derive(Debug)]
struct Watch {
    target: Arc<WatchTarget>,
    target_key: TargetKey,
    /// A task is reading the target.
    is_reading: bool,
    /// The last snapshot contains all changes up to this revision.
    complete: u64,
    /// The changes that arrived while the target was being read.
    overtaking: Vec<(u64, Change)>,
    /// The revision of the last such change that could not be kept.
    missed: u64,
    buffer: WatchBuffer,
}

/// What became of a reading.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Taken {
    /// The watch has its snapshot, or has ended.
    Done,
    /// The reading is older than a missed change, or its mailbox is gone. It has to be repeated.
    Again,
}

impl WatchDispatcher {
    /// Opens a watch. The flag says to read its target now; otherwise the next mailbox has it read.
    pub(crate) fn open(&self, target: WatchTarget) -> (WatchId, bool) {
        let mut state = lock(&self.state);
        state.opened += 1;
        let id = state.opened;
        if state.is_over {
            return (id, false);
        }
        let target_key = match &target {
            WatchTarget::Entry(key) => (keys::place(key.collection()), Some(key.name().clone())),
            WatchTarget::Collection(collection) => (keys::place(collection), None),
            _ => (Vec::new(), None),
        };
        state.by_target.entry(target_key.clone()).or_default().push(id);
        let is_reading = state.mailbox.is_some();
        let is_entry = target_key.1.is_some();
        let watch = Watch {
            target: Arc::new(target),
            target_key,
            is_reading,
            complete: 0,
            overtaking: Vec::new(),
            missed: 0,
            buffer: WatchBuffer::default(),
        };
        state.watches.insert(id, watch);
        drop(state);
        if is_entry {
            self.entry_watched.notify_waiters();
        }
        (id, is_reading)
    }

    /// Ends a watch. The server hears of it with a later request.
    pub(crate) fn close(&self, id: WatchId) {
        let watch = lock(&self.state).remove(id);
        wake(watch.and_then(|mut watch| watch.buffer.take_waker()));
    }

    /// The session is over: all watches end.
    pub(crate) fn end(&self) {
        let watches = {
            let mut state = lock(&self.state);
            state.is_over = true;
            state.by_target.clear();
            std::mem::take(&mut state.watches)
        };
        wake(watches.into_values().filter_map(|mut watch| watch.buffer.take_waker()));
    }

    /// The next event of a watch; `None` once it has ended. The flag says to read its target.
    pub(crate) fn poll(&self, id: WatchId, waker: &Waker) -> (Poll<Option<WatchEvent>>, bool) {
        let mut state = lock(&self.state);
        let has_mailbox = state.mailbox.is_some();
        let Some(watch) = state.watches.get_mut(&id) else { return (Poll::Ready(None), false) };
        let to_read = match watch.buffer.poll(waker) {
            Polled::Event(event) => return (Poll::Ready(Some(event)), false),
            Polled::Ended => return (Poll::Ready(None), false),
            Polled::Pending => false,
            // Without a mailbox, the next one has all targets read.
            Polled::SnapshotNeeded => has_mailbox && !watch.is_reading,
        };
        if to_read {
            watch.is_reading = true;
            watch.begin_reading();
        }
        (Poll::Pending, to_read)
    }

    /// Notes the lineage of an answer. A newer generation is a discontinuity for every watch, and
    /// makes the reader begin a new mailbox.
    pub(crate) fn set_lineage(&self, lineage: Lineage) {
        let wakers: Vec<Waker> = {
            let mut state = lock(&self.state);
            let before = state.lineage.generation();
            if lineage.generation() < before {
                return;
            }
            state.lineage = lineage;
            if lineage.generation() == before || before == 0 {
                return;
            }
            state.mailbox = None;
            state.for_each(|watch| watch.buffer.discontinuity(lineage))
        };
        self.mailbox_lost.notify_one();
        wake(wakers);
    }

    /// A mailbox was made in `generation`. Returns the watches whose targets are to be read now.
    pub(crate) fn begin_mailbox(&self, generation: u64, serial: u32, now: Instant) -> Vec<WatchId> {
        let mut state = lock(&self.state);
        if state.lineage.generation() != generation {
            return Vec::new();
        }
        // The first record only creates the stream.
        let position = Position { serial, read: 1, checked: now };
        state.mailbox = Some(Mailbox { position, closed: BTreeSet::new() });
        let mut to_read = Vec::new();
        for (id, watch) in &mut state.watches {
            watch.begin_reading();
            if !watch.is_reading {
                watch.is_reading = true;
                to_read.push(*id);
            }
        }
        to_read
    }

    /// Where to read on; `None` if a new mailbox is needed.
    pub(crate) fn position(&self) -> Option<Position> {
        lock(&self.state).mailbox.as_ref().map(|mailbox| mailbox.position)
    }

    /// What to tell the server about the mailbox, if there is one.
    pub(crate) fn upkeep(&self) -> Option<Upkeep> {
        let state = lock(&self.state);
        let Mailbox { position, closed } = state.mailbox.as_ref()?;
        Some(Upkeep { position: *position, closed: closed.iter().copied().take(CLOSED_MAX).collect() })
    }

    /// Notes the server's answer to an [`Upkeep`].
    pub(crate) fn kept(&self, upkeep: &Upkeep, kept: Kept, now: Instant) {
        if kept == Kept::Gone {
            return self.lose(upkeep.position.serial);
        }
        let mut state = lock(&self.state);
        let Some(mailbox) = state.mailbox(upkeep.position.serial) else { return };
        mailbox.position.checked = now;
        if kept == Kept::Done {
            for id in &upkeep.closed {
                mailbox.closed.remove(id);
            }
        }
    }

    /// The server does not fill this mailbox any more.
    pub(crate) fn lose(&self, serial: u32) {
        lock(&self.state).mailbox.take_if(|mailbox| mailbox.position.serial == serial);
        self.mailbox_lost.notify_one();
    }

    /// Waits until this mailbox is not the present one.
    pub(crate) async fn lost(&self, serial: u32) {
        while self.position().is_some_and(|position| position.serial == serial) {
            self.mailbox_lost.notified().await;
        }
    }

    /// Waits until a single entry is watched.
    pub(crate) async fn watches_an_entry(&self) {
        let opened = self.entry_watched.notified();
        if lock(&self.state).by_target.keys().all(|(_, name)| name.is_none()) {
            opened.await;
        }
    }

    /// Interrupts all watches, since the mailbox cannot be read.
    pub(crate) fn interrupt(&self) {
        let wakers = {
            let mut state = lock(&self.state);
            state.mailbox = None;
            state.for_each(|watch| watch.buffer.interrupt())
        };
        wake(wakers);
    }

    /// The target of one watch cannot be read for now.
    pub(crate) fn interrupt_one(&self, id: WatchId) {
        let waker = lock(&self.state).watches.get_mut(&id).and_then(|watch| {
            watch.buffer.interrupt();
            watch.buffer.take_waker()
        });
        wake(waker);
    }

    /// What the task of a watch is to ask for. `None` ends the task: the watch has ended, or it is
    /// read once there is a mailbox again.
    pub(crate) fn reading(&self, id: WatchId) -> Option<Reading> {
        let state = &mut *lock(&self.state);
        let Some(watch) = state.watches.get_mut(&id) else {
            state.unlist([id]);
            return None;
        };
        let Some(mailbox) = &mut state.mailbox else {
            watch.is_reading = false;
            return None;
        };
        let closed = std::iter::from_fn(|| mailbox.closed.pop_first()).take(CLOSED_MAX).collect();
        Some(Reading { id, target: Arc::clone(&watch.target), serial: mailbox.position.serial, closed })
    }

    /// A reading failed, so another request has to remove its closed watches.
    pub(crate) fn failed(&self, reading: Reading) {
        lock(&self.state).unlist(reading.closed);
    }

    /// Delivers the state of a target at `revision`.
    pub(crate) fn put(
        &self,
        reading: &Reading,
        entries: Vec<Entry>,
        revision: u64,
        lineage: Lineage,
    ) -> Taken {
        let waker = {
            let mut state = lock(&self.state);
            let is_listed = state.mailbox(reading.serial).is_some();
            let current = state.lineage.generation();
            let Some(watch) = state.watches.get_mut(&reading.id) else {
                state.unlist([reading.id]);
                return Taken::Done;
            };
            if !is_listed || lineage.generation() != current || revision < watch.missed {
                return Taken::Again;
            }
            watch.is_reading = false;
            watch.complete = revision;
            watch.buffer.snapshot(entries, Revision::new(revision), lineage);
            for (at, change) in std::mem::take(&mut watch.overtaking) {
                if at > revision {
                    watch.buffer.changed([change], Revision::new(at), lineage);
                }
            }
            watch.buffer.take_waker()
        };
        wake(waker);
        Taken::Done
    }

    /// Passes a record on to the watches. A record that does not follow the previous one ends the
    /// mailbox.
    pub(crate) fn dispatch(&self, serial: u32, record: &Record) {
        let revision = record.revision;
        let (wakers, unreadable) = {
            let mut state = lock(&self.state);
            let Some(mailbox) = state.mailbox(serial) else { return };
            if record.number != mailbox.position.read + 1 || record.begins_history {
                state.mailbox = None;
                return;
            }
            mailbox.position.read = record.number;
            let mut told = Vec::new();
            let mut unreadable = false;
            for change in &record.changes {
                unreadable |= !state.note(change, revision, &mut told);
            }
            for place in &record.crowded {
                state.crowd(place, revision, &mut told);
            }
            (told, unreadable)
        };
        if unreadable {
            log::error!(revision, "the mailbox reports a malformed entry");
        }
        wake(wakers);
    }

    #[cfg(test)]
    fn is_reading(&self, id: WatchId) -> bool {
        lock(&self.state).watches.get(&id).is_some_and(|watch| watch.is_reading)
    }
}

impl State {
    /// The mailbox, if it still is this one.
    fn mailbox(&mut self, serial: u32) -> Option<&mut Mailbox> {
        self.mailbox.as_mut().filter(|mailbox| mailbox.position.serial == serial)
    }

    /// Has later requests remove these watches. A new mailbox begins without any.
    fn unlist(&mut self, ids: impl IntoIterator<Item = WatchId>) {
        if let Some(mailbox) = &mut self.mailbox {
            mailbox.closed.extend(ids);
        }
    }

    /// Applies `act` to every watch, and returns the wakers of their consumers.
    fn for_each(&mut self, mut act: impl FnMut(&mut Watch)) -> Vec<Waker> {
        let watches = self.watches.values_mut();
        watches
            .filter_map(|watch| {
                act(watch);
                watch.buffer.take_waker()
            })
            .collect()
    }

    /// Notes one change for each watch that it concerns. Returns `false` if it is malformed.
    fn note(&mut self, change: &Changed, revision: u64, told: &mut Vec<Waker>) -> bool {
        let mut makes_sense = true;
        for name in [None, Some(change.name.clone())] {
            let target_key = (change.place.clone(), name);
            let ids = self.by_target.get(&target_key).cloned().unwrap_or_default();
            for id in ids {
                let Some(watch) = self.watches.get_mut(&id) else { continue };
                match change.to(collection(&watch.target)) {
                    Ok(known) => watch.note(known, revision, self.lineage),
                    Err(_) => makes_sense = false,
                }
                told.extend(watch.buffer.take_waker());
            }
        }
        makes_sense
    }

    /// Makes each watch in a place read its target again.
    fn crowd(&mut self, place: &[u8], revision: u64, told: &mut Vec<Waker>) {
        let targets = self.by_target.range((place.to_vec(), None)..).take_while(|((at, _), _)| at == place);
        for id in targets.flat_map(|(_, ids)| ids) {
            let Some(watch) = self.watches.get_mut(id) else { continue };
            watch.note(None, revision, self.lineage);
            told.extend(watch.buffer.take_waker());
        }
    }

    fn remove(&mut self, id: WatchId) -> Option<Watch> {
        let watch = self.watches.remove(&id)?;
        // Otherwise its task does this: a renewal could overtake the request that lists the watch.
        if !watch.is_reading {
            self.unlist([id]);
        }
        if let Some(ids) = self.by_target.get_mut(&watch.target_key) {
            ids.retain(|other| *other != id);
            if ids.is_empty() {
                self.by_target.remove(&watch.target_key);
            }
        }
        Some(watch)
    }
}

impl Watch {
    /// Drops the unread changes, since a new snapshot replaces them.
    fn begin_reading(&mut self) {
        self.buffer.want_snapshot();
        self.overtaking.clear();
        self.missed = 0;
    }

    /// Notes a change from the mailbox; `None` stands for one that was too long to send.
    fn note(&mut self, change: Option<Change>, revision: u64, lineage: Lineage) {
        match change {
            Some(change) if self.is_reading && self.overtaking.len() < OVERTAKING_MAX => {
                self.overtaking.push((revision, change));
            }
            _ if self.is_reading => self.missed = revision,
            _ if revision <= self.complete => {}
            Some(change) => self.buffer.changed([change], Revision::new(revision), lineage),
            None => self.buffer.forget(),
        }
    }
}

/// The collection that a target is, or is in.
fn collection(target: &WatchTarget) -> Option<&Collection> {
    match target {
        WatchTarget::Entry(key) => Some(key.collection()),
        WatchTarget::Collection(collection) => Some(collection),
        _ => None,
    }
}

/// Call it without the lock: waking can run code that uses the dispatcher.
fn wake(wakers: impl IntoIterator<Item = Waker>) {
    wakers.into_iter().for_each(Waker::wake);
}

#[cfg(test)]
mod tests;
