//! The watches of this process: what each has still to be told.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::task::Waker;

use ha_core::backend::{Polled, WatchBuffer, lock};
use ha_core::spi::{Change, Entry, Lineage, Name, Revision, WatchTarget};

use crate::keys::Place;
use crate::notify::Topic;

/// The number of a watch in this process, never used again.
pub(crate) type WatchId = u64;

/// Tells the sessions and observers of this process apart.
pub(crate) type Holder = u64;

/// Where an answer stands in the history of the store.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Standing {
    pub(crate) revision: Revision,
    pub(crate) lineage: Lineage,
}

#[derive(Debug)]
struct Watch {
    holder: Holder,
    target: Arc<WatchTarget>,
    place: Place,
    buffer: WatchBuffer,
}

/// The watches of the sessions of this process.
#[derive(Debug, Default)]
pub(crate) struct Hub {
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

impl Hub {
    /// Opens a watch, for which a snapshot is to be read.
    pub(crate) fn open(&self, holder: Holder, target: WatchTarget, place: Place) -> WatchId {
        let mut state = lock(&self.state);
        state.opened += 1;
        let id = state.opened;
        state.by_target.entry(spot(&place, &target)).or_default().push(id);
        for topic in topics(&place, &target) {
            state.has_other_topics |= !state.topics.contains_key(&topic);
            *state.topics.entry(topic).or_default() += 1;
        }
        let target = Arc::new(target);
        let watch = Watch { holder, target, place, buffer: WatchBuffer::default() };
        state.watches.insert(id, watch);
        id
    }

    /// Ends a watch.
    pub(crate) fn close(&self, id: WatchId) {
        let waker = lock(&self.state).remove(id);
        wake(waker);
    }

    /// Ends all watches of a session that is over.
    pub(crate) fn close_all_of(&self, holder: Holder) {
        let wakers: Vec<Waker> = {
            let mut state = lock(&self.state);
            let of_holder = state.watches.iter().filter(|(_, watch)| watch.holder == holder);
            let ids: Vec<WatchId> = of_holder.map(|(id, _)| *id).collect();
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
    pub(crate) fn wants_any(&self, topics: &BTreeSet<Topic>) -> bool {
        let state = lock(&self.state);
        topics.iter().any(|topic| state.topics.contains_key(topic))
    }

    /// Whether anything at `place` is watched.
    pub(crate) fn watches_in(&self, place: &Place) -> bool {
        let state = lock(&self.state);
        state.by_target.range((place.clone(), None)..).next().is_some_and(|((at, _), _)| at == place)
    }

    /// The watches that wait for a snapshot, up to the one that was opened as `newest`.
    pub(crate) fn wanted(&self, newest: WatchId) -> Vec<(WatchId, Place, Arc<WatchTarget>)> {
        let state = lock(&self.state);
        let known = state.watches.range(..=newest);
        let wanted = known.filter(|(_, watch)| watch.buffer.wants_snapshot());
        wanted.map(|(id, watch)| (*id, watch.place.clone(), Arc::clone(&watch.target))).collect()
    }

    /// Gives a watch its snapshot.
    pub(crate) fn put_snapshot(&self, id: WatchId, entries: Vec<Entry>, standing: Standing) {
        let waker = {
            let mut state = lock(&self.state);
            let Some(watch) = state.watches.get_mut(&id) else { return };
            watch.buffer.snapshot(entries, standing.revision, standing.lineage);
            watch.buffer.take_waker()
        };
        wake(waker);
    }

    /// The target of some watch that the entry `name` at `place` belongs to.
    pub(crate) fn target_of(&self, place: &Place, name: &Name) -> Option<Arc<WatchTarget>> {
        let state = lock(&self.state);
        let id = state.concerned(place, name).next()?;
        state.watches.get(&id).map(|watch| Arc::clone(&watch.target))
    }

    /// Tells all whom it concerns of the latest changes, all at once: who sees the revision of `standing` has to see every change up to it.
    pub(crate) fn tell(&self, changes: &[(Place, Name, Change)], standing: Standing) {
        let wakers: Vec<Waker> = {
            let mut state = lock(&self.state);
            let mut told = Vec::new();
            for (place, name, change) in changes {
                state.note(place, name, change, standing, &mut told);
            }
            told
        };
        wake(wakers);
    }

    /// Has a snapshot read for every watch of something at `place`. Whether there is any.
    pub(crate) fn read_again(&self, place: &Place) -> bool {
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

    /// Has a snapshot read for every watch: changes were missed, or could not be read, in which case `say_so`.
    pub(crate) fn begin_again(&self, say_so: bool) {
        let wakers: Vec<Waker> = {
            let mut state = lock(&self.state);
            let mut told = Vec::new();
            for watch in state.watches.values_mut() {
                if say_so {
                    watch.buffer.interrupt();
                } else {
                    watch.buffer.want_snapshot();
                }
                told.extend(watch.buffer.take_waker());
            }
            told
        };
        wake(wakers);
    }
}

impl State {
    /// The watches of the entry `name` at `place`, and of its whole collection.
    fn concerned(&self, place: &Place, name: &Name) -> impl Iterator<Item = WatchId> {
        let of = |spot| self.by_target.get(&spot).into_iter().flatten().copied();
        of((place.clone(), None)).chain(of((place.clone(), Some(name.clone()))))
    }

    /// Notes one change for all whom it concerns.
    fn note(
        &mut self,
        place: &Place,
        name: &Name,
        change: &Change,
        standing: Standing,
        told: &mut Vec<Waker>,
    ) {
        let concerned: Vec<WatchId> = self.concerned(place, name).collect();
        for id in concerned {
            let Some(watch) = self.watches.get_mut(&id) else { continue };
            watch.buffer.changed([change.clone()], standing.revision, standing.lineage);
            told.extend(watch.buffer.take_waker());
        }
    }

    fn remove(&mut self, id: WatchId) -> Option<Waker> {
        let mut watch = self.watches.remove(&id)?;
        let spot = spot(&watch.place, &watch.target);
        if let Some(ids) = self.by_target.get_mut(&spot) {
            ids.retain(|other| *other != id);
            if ids.is_empty() {
                self.by_target.remove(&spot);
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

fn spot(place: &Place, target: &WatchTarget) -> (Place, Option<Name>) {
    let name = match target {
        WatchTarget::Entry(key) => Some(key.name().clone()),
        _ => None,
    };
    (place.clone(), name)
}

/// The bells that tell of changes of a target.
fn topics(place: &Place, target: &WatchTarget) -> Vec<Topic> {
    match target {
        WatchTarget::Entry(key) => {
            vec![Topic::of_entry(place, key.name().as_str().as_bytes()), Topic::of_crowd(place)]
        }
        _ => vec![Topic::of_collection(place)],
    }
}

/// Wakes outside of the lock: waking can run code that uses the hub.
fn wake(wakers: impl IntoIterator<Item = Waker>) {
    wakers.into_iter().for_each(Waker::wake);
}

#[cfg(test)]
mod tests {
    use super::{Hub, WatchId};
    use crate::keys::Place;
    use ha_core::spi::{Collection, WatchTarget};

    #[test]
    fn a_watch_that_is_opened_during_a_look_waits_for_the_next_one() {
        let hub = Hub::default();
        let open = || {
            let target = WatchTarget::Collection(Collection::parse(&["c"]).unwrap());
            hub.open(1, target, Place::from_bytes(b"c".to_vec()))
        };
        let wanted =
            |newest: WatchId| -> Vec<WatchId> { hub.wanted(newest).into_iter().map(|(id, ..)| id).collect() };
        let early = open();
        let look = hub.newest();
        let late = open();
        assert_eq!(wanted(look), [early], "what the look reads may be older than the late one");
        assert_eq!(wanted(hub.newest()), [early, late]);
    }
}
