//! The watch dispatcher, which holds the unread events of all watches of this process.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::task::Waker;

use ha_core::backend::{Polled, WatchBuffer, lock};
use ha_core::spi::{Change, Entry, Lineage, Name, Revision, WatchTarget};

use crate::keys::Place;
use crate::notify::Topic;

/// The number of a watch in this process. It is never used again.
pub(crate) type WatchId = u64;

/// Identifies a session or an observer within this process.
pub(crate) type SessionKey = u64;

/// The position of an event in the history of the store.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Position {
    pub(crate) revision: Revision,
    pub(crate) lineage: Lineage,
}

#[derive(Debug)]
struct Watch {
    session_key: SessionKey,
    target: Arc<WatchTarget>,
    place: Place,
    buffer: WatchBuffer,
}

/// The watches of the sessions of this process.
#[derive(Debug, Default)]
pub(crate) struct WatchDispatcher {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    watches: BTreeMap<WatchId, Watch>,
    opened: WatchId,
    /// By place, and by name where one entry is watched.
    by_target: BTreeMap<(Place, Option<Name>), Vec<WatchId>>,
    /// How many watches need each bell.
    topics: BTreeMap<Topic, usize>,
    has_other_topics: bool,
}

impl WatchDispatcher {
    /// Opens a watch. It waits for its first snapshot.
    pub(crate) fn open(&self, session_key: SessionKey, target: WatchTarget, place: Place) -> WatchId {
        let mut state = lock(&self.state);
        state.opened += 1;
        let id = state.opened;
        state.by_target.entry(index_key(&place, &target)).or_default().push(id);
        for topic in topics(&place, &target) {
            state.has_other_topics |= !state.topics.contains_key(&topic);
            *state.topics.entry(topic).or_default() += 1;
        }
        let target = Arc::new(target);
        let watch = Watch { session_key, target, place, buffer: WatchBuffer::default() };
        state.watches.insert(id, watch);
        id
    }

    /// Ends a watch.
    pub(crate) fn close(&self, id: WatchId) {
        let waker = lock(&self.state).remove(id);
        wake(waker);
    }

    /// Ends all watches of a session that is over.
    pub(crate) fn close_all_of(&self, session_key: SessionKey) {
        let wakers: Vec<Waker> = {
            let mut state = lock(&self.state);
            let of_session = state.watches.iter().filter(|(_, watch)| watch.session_key == session_key);
            let ids: Vec<WatchId> = of_session.map(|(id, _)| *id).collect();
            ids.into_iter().filter_map(|id| state.remove(id)).collect()
        };
        wake(wakers);
    }

    /// Takes the next event of a watch. Without one it keeps `waker`.
    pub(crate) fn poll(&self, id: WatchId, waker: &Waker) -> Polled {
        lock(&self.state).watches.get_mut(&id).map_or(Polled::Ended, |watch| watch.buffer.poll(waker))
    }

    /// The watch that was opened last.
    pub(crate) fn newest(&self) -> WatchId {
        lock(&self.state).opened
    }

    /// The topics of all watches, if they have changed since the last call.
    pub(crate) fn changed_topics(&self) -> Option<BTreeSet<Topic>> {
        let mut state = lock(&self.state);
        std::mem::take(&mut state.has_other_topics).then(|| state.topics.keys().copied().collect())
    }

    /// Whether some watch has one of these topics.
    ///
    /// The writer wakes its own reader only then. Gain: an uncontended lock takes 1.14 times the
    /// processor time if every commit wakes the reader (test profile).
    pub(crate) fn wants_any(&self, topics: &BTreeSet<Topic>) -> bool {
        let state = lock(&self.state);
        topics.iter().any(|topic| state.topics.contains_key(topic))
    }

    /// Whether anything at `place` is watched.
    pub(crate) fn watches_in(&self, place: &Place) -> bool {
        let state = lock(&self.state);
        state.by_target.range((place.clone(), None)..).next().is_some_and(|((at, _), _)| at == place)
    }

    /// The watches up to `newest` that wait for a snapshot.
    pub(crate) fn wanted(&self, newest: WatchId) -> Vec<(WatchId, Place, Arc<WatchTarget>)> {
        let state = lock(&self.state);
        let known = state.watches.range(..=newest);
        let wanted = known.filter(|(_, watch)| watch.buffer.wants_snapshot());
        wanted.map(|(id, watch)| (*id, watch.place.clone(), Arc::clone(&watch.target))).collect()
    }

    /// Gives a watch its snapshot.
    pub(crate) fn put_snapshot(&self, id: WatchId, entries: Vec<Entry>, position: Position) {
        let waker = {
            let mut state = lock(&self.state);
            let Some(watch) = state.watches.get_mut(&id) else { return };
            watch.buffer.snapshot(entries, position.revision, position.lineage);
            watch.buffer.take_waker()
        };
        wake(waker);
    }

    /// The target of some watch that covers the entry `name` at `place`.
    pub(crate) fn target_of(&self, place: &Place, name: &Name) -> Option<Arc<WatchTarget>> {
        let state = lock(&self.state);
        let id = state.concerned(place, name).next()?;
        state.watches.get(&id).map(|watch| Arc::clone(&watch.target))
    }

    /// Hands changes to their watches under one lock. A consumer that sees the revision of
    /// `position` must see every change up to it.
    pub(crate) fn dispatch(&self, changes: &[(Place, Name, Change)], position: Position) {
        let wakers: Vec<Waker> = {
            let mut state = lock(&self.state);
            let mut woken = Vec::new();
            for (place, name, change) in changes {
                state.note(place, name, change, position, &mut woken);
            }
            woken
        };
        wake(wakers);
    }

    /// Asks for a new snapshot for every watch at `place`. Returns whether there is one.
    pub(crate) fn resync(&self, place: &Place) -> bool {
        let mut state = lock(&self.state);
        let State { by_target, watches, .. } = &mut *state;
        let there = by_target.range((place.clone(), None)..).take_while(|((at, _), _)| at == place);
        let mut is_any = false;
        for id in there.flat_map(|(_, ids)| ids) {
            if let Some(watch) = watches.get_mut(id) {
                watch.buffer.want_snapshot();
                is_any = true;
            }
        }
        is_any
    }

    /// Asks for a new snapshot for every watch, because changes were missed. With `is_interrupted`
    /// the consumers also learn that the store cannot be read.
    pub(crate) fn resync_all(&self, is_interrupted: bool) {
        let wakers: Vec<Waker> = {
            let mut state = lock(&self.state);
            let mut woken = Vec::new();
            for watch in state.watches.values_mut() {
                if is_interrupted {
                    watch.buffer.interrupt();
                } else {
                    watch.buffer.want_snapshot();
                }
                woken.extend(watch.buffer.take_waker());
            }
            woken
        };
        wake(wakers);
    }
}

impl State {
    /// The watches of the entry `name` at `place`, and of its whole collection.
    fn concerned(&self, place: &Place, name: &Name) -> impl Iterator<Item = WatchId> {
        let of = |index_key| self.by_target.get(&index_key).into_iter().flatten().copied();
        of((place.clone(), None)).chain(of((place.clone(), Some(name.clone()))))
    }

    /// Notes one change in each watch that covers it.
    fn note(
        &mut self,
        place: &Place,
        name: &Name,
        change: &Change,
        position: Position,
        woken: &mut Vec<Waker>,
    ) {
        let concerned: Vec<WatchId> = self.concerned(place, name).collect();
        for id in concerned {
            let Some(watch) = self.watches.get_mut(&id) else { continue };
            watch.buffer.changed([change.clone()], position.revision, position.lineage);
            woken.extend(watch.buffer.take_waker());
        }
    }

    fn remove(&mut self, id: WatchId) -> Option<Waker> {
        let mut watch = self.watches.remove(&id)?;
        let index_key = index_key(&watch.place, &watch.target);
        if let Some(ids) = self.by_target.get_mut(&index_key) {
            ids.retain(|other| *other != id);
            if ids.is_empty() {
                self.by_target.remove(&index_key);
            }
        }
        for topic in topics(&watch.place, &watch.target) {
            let count = self.topics.entry(topic).or_insert(1);
            *count -= 1;
            if *count == 0 {
                self.topics.remove(&topic);
                self.has_other_topics = true;
            }
        }
        watch.buffer.take_waker()
    }
}

fn index_key(place: &Place, target: &WatchTarget) -> (Place, Option<Name>) {
    let name = match target {
        WatchTarget::Entry(key) => Some(key.name().clone()),
        _ => None,
    };
    (place.clone(), name)
}

/// The topics that ring when a target changes.
fn topics(place: &Place, target: &WatchTarget) -> Vec<Topic> {
    match target {
        WatchTarget::Entry(key) => {
            vec![Topic::of_entry(place, key.name().as_str().as_bytes()), Topic::of_bulk(place)]
        }
        _ => vec![Topic::of_collection(place)],
    }
}

/// Wakes consumers. The caller holds no lock, since a waker can run code that uses the dispatcher.
fn wake(wakers: impl IntoIterator<Item = Waker>) {
    wakers.into_iter().for_each(Waker::wake);
}

#[cfg(test)]
mod tests {
    use super::{WatchDispatcher, WatchId};
    use crate::keys::Place;
    use ha_core::spi::{Collection, WatchTarget};

    #[test]
    fn a_watch_that_is_opened_during_a_scan_waits_for_the_next_one() {
        let dispatcher = WatchDispatcher::default();
        let open = || {
            let target = WatchTarget::Collection(Collection::parse(&["c"]).unwrap());
            dispatcher.open(1, target, Place::from_bytes(b"c".to_vec()))
        };
        let wanted = |newest: WatchId| -> Vec<WatchId> {
            dispatcher.wanted(newest).into_iter().map(|(id, ..)| id).collect()
        };
        let early = open();
        let scan = dispatcher.newest();
        let later = open();
        assert_eq!(wanted(scan), [early], "the scan may read a state from before the later watch");
        assert_eq!(wanted(dispatcher.newest()), [early, later]);
    }
}
