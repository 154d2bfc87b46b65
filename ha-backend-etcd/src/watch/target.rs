//! One watched range, from the order to watch it to a complete view. It does no I/O.
//!
//! The watch starts at the current revision, and the range is read at the same time. The
//! acknowledgement names the revision after which the watch sees everything. The reading has to be
//! at least that new, or it is repeated. So no change falls between the two. A watch never starts
//! at an old revision, where the server would serve it by a slow loop.

use std::collections::BTreeMap;

use ha_core::spi::{Change, Collection, Entry, Name, Revision, Stamp};

use crate::client::{Event, KeyRange, Kv};
use crate::keys::{Keyspace, entry};

/// The most events that are kept while the range is read. With more, the range is read again.
const BUFFERED_MAX: usize = 4_096;

/// A watched range, and its view.
#[derive(Debug)]
pub(super) struct Target {
    collection: Collection,
    /// The range of the view.
    range: KeyRange,
    /// The range that the server watches, which may be wider.
    watched: KeyRange,
    stage: Stage,
    /// The incarnations in the view.
    live: BTreeMap<Name, Stamp>,
    /// The view includes all changes up to this revision. Some servers send events twice, or old
    /// ones again.
    baseline: u64,
    /// The revision of the watch's latest event, also outside `range`.
    heard: u64,
}

#[derive(Debug)]
enum Stage {
    /// No watch is ordered, or the ordered one is void.
    Idle,
    /// The watch is ordered. Its acknowledgement sets the revision that a reading `needs`. Events
    /// wait for that reading.
    Opening {
        how: Opening,
        needs: Option<u64>,
        read: Option<(u64, Vec<Kv>)>,
        events: Vec<Event>,
    },
    Live,
}

/// Why the range is being read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Opening {
    /// The watch is new.
    First,
    /// The watch existed before.
    Reading,
}

/// An update for the consumer.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Update {
    Snapshot(BTreeMap<Name, Entry>, u64),
    Changed(Vec<(Name, Change)>, u64),
}

impl Update {
    /// The revision of its state.
    pub(super) fn revision(&self) -> u64 {
        match self {
            Self::Snapshot(_, revision) | Self::Changed(_, revision) => *revision,
        }
    }
}

/// What the dispatcher has to do after a step.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Effects {
    pub(super) updates: Vec<Update>,
    /// The incarnations that events deleted, with the revisions. Those that a reading misses are
    /// not listed, because the session was alive at that reading.
    pub(super) gone: Vec<(Stamp, u64)>,
    /// The reading was too old, and has to be repeated.
    pub(super) read: bool,
    /// Set when the view of a new watch is complete. The watch sees everything after this revision.
    pub(super) since: Option<u64>,
}

impl Target {
    /// A view of the entries in `range`, fed by a watch of `watched`.
    pub(super) fn new(collection: Collection, range: KeyRange, watched: KeyRange) -> Self {
        Self { collection, range, watched, stage: Stage::Idle, live: BTreeMap::new(), baseline: 0, heard: 0 }
    }

    /// Whether it is a single entry.
    pub(super) fn is_one(&self) -> bool {
        self.range.end.is_empty()
    }

    pub(super) fn range(&self) -> &KeyRange {
        &self.range
    }

    pub(super) fn watched(&self) -> &KeyRange {
        &self.watched
    }

    /// The watch reports nothing up to this revision again.
    pub(super) fn heard(&self) -> u64 {
        self.baseline.max(self.heard)
    }

    /// Whether the consumer would get any of these events now. Events before the view is complete
    /// are compared with the reading instead.
    pub(super) fn is_news(&self, events: &[Event]) -> bool {
        self.is_live() && events.iter().any(|event| event.modified() > self.heard())
    }

    /// Whether the view is complete and follows the store.
    pub(super) fn is_live(&self) -> bool {
        matches!(self.stage, Stage::Live)
    }

    /// The watch was ordered, and the range is being read.
    pub(super) fn ordered(&mut self) {
        self.stage = opening(Opening::First, None);
    }

    /// An idle watch serves this target from now on, and the range is being read. The watch's
    /// events up to `baseline` are forgotten.
    pub(super) fn adopted(&mut self, baseline: u64) {
        self.stage = opening(Opening::Reading, Some(baseline));
    }

    /// Notes that the range is read again while the watch stays open. Returns false if it is being
    /// read anyway.
    pub(super) fn refresh(&mut self) -> bool {
        if !self.is_live() {
            return false;
        }
        self.stage = opening(Opening::Reading, Some(self.baseline));
        true
    }

    /// Voids the watch. Returns whether it was ordered.
    pub(super) fn interrupted(&mut self) -> bool {
        !matches!(std::mem::replace(&mut self.stage, Stage::Idle), Stage::Idle)
    }

    /// The server acknowledged the watch, which sees everything after `revision`.
    pub(super) fn acknowledged(&mut self, revision: u64, keyspace: &Keyspace) -> Effects {
        if let Stage::Opening { needs, .. } = &mut self.stage {
            *needs = Some((*needs).unwrap_or(0).max(revision));
        }
        self.complete(keyspace)
    }

    /// The range was read at `revision`.
    pub(super) fn read(&mut self, revision: u64, kvs: Vec<Kv>, keyspace: &Keyspace) -> Effects {
        match &mut self.stage {
            Stage::Idle => Effects::default(),
            Stage::Opening { read, .. } => {
                *read = Some((revision, kvs));
                self.complete(keyspace)
            }
            Stage::Live => self.catch_up(revision, &kvs, keyspace),
        }
    }

    /// Delivers the changes that a reading shows before their events arrive. Those events are
    /// dropped.
    fn catch_up(&mut self, revision: u64, kvs: &[Kv], keyspace: &Keyspace) -> Effects {
        if revision <= self.baseline {
            return Effects::default();
        }
        self.baseline = revision;
        let found: BTreeMap<Name, Entry> = kvs.iter().filter_map(|kv| self.entry(kv, keyspace)).collect();
        let live = found.iter().map(|(name, entry)| (name.clone(), entry.stamp().clone())).collect();
        let before = std::mem::replace(&mut self.live, live);
        let gone = before.iter().filter(|(name, _)| !found.contains_key(*name));
        let mut changes: Vec<_> =
            gone.map(|(name, stamp)| (name.clone(), Change::Removed(stamp.clone()))).collect();
        let is_news = |(name, entry): &(Name, Entry)| before.get(name) != Some(entry.stamp());
        changes.extend(found.into_iter().filter(is_news).map(|(name, entry)| (name, Change::Put(entry))));
        let updates = (!changes.is_empty()).then_some(Update::Changed(changes, revision));
        Effects { updates: updates.into_iter().collect(), ..Effects::default() }
    }

    /// Events arrived.
    pub(super) fn events(&mut self, mut arrived: Vec<Event>, keyspace: &Keyspace) -> Effects {
        self.heard = arrived.iter().map(Event::modified).fold(self.heard, u64::max);
        arrived.retain(|event| !self.is_one() || event.key() == self.range.key);
        match &mut self.stage {
            Stage::Idle => Effects::default(),
            Stage::Opening { needs, events, .. } => {
                events.extend(arrived);
                if events.len() > BUFFERED_MAX {
                    let last = events.iter().map(Event::modified).max();
                    *needs = (*needs).max(last);
                    events.clear();
                }
                Effects::default()
            }
            Stage::Live => self.apply(arrived, keyspace),
        }
    }

    fn complete(&mut self, keyspace: &Keyspace) -> Effects {
        let Stage::Opening { how, needs: Some(needs), read, events } = &mut self.stage else {
            return Effects::default();
        };
        let Some((revision, kvs)) = read.take() else { return Effects::default() };
        if revision < *needs {
            return Effects { read: true, ..Effects::default() };
        }
        let since = (*how == Opening::First).then_some(*needs);
        let events = std::mem::take(events);
        self.stage = Stage::Live;
        self.baseline = revision;
        let entries: BTreeMap<Name, Entry> = kvs.iter().filter_map(|kv| self.entry(kv, keyspace)).collect();
        self.live = entries.iter().map(|(name, entry)| (name.clone(), entry.stamp().clone())).collect();
        let changed = self.apply(events, keyspace);
        let updates = [Update::Snapshot(entries, revision)].into_iter().chain(changed.updates).collect();
        Effects { updates, gone: changed.gone, read: false, since }
    }

    /// Applies the new events in order. The consumer gets the last one of each entry.
    fn apply(&mut self, events: Vec<Event>, keyspace: &Keyspace) -> Effects {
        let mut gone = Vec::new();
        let mut changes: BTreeMap<Name, Change> = BTreeMap::new();
        let baseline = self.baseline;
        for event in events.into_iter().filter(|event| event.modified() > baseline) {
            self.baseline = self.baseline.max(event.modified());
            match event {
                Event::Put(kv) => {
                    let Some((name, entry)) = self.entry(&kv, keyspace) else { continue };
                    self.live.insert(name.clone(), entry.stamp().clone());
                    changes.insert(name, Change::Put(entry));
                }
                Event::Deleted { key, modified } => {
                    let Some(name) = keyspace.name(&self.collection, &key) else { continue };
                    let Some(stamp) = self.live.remove(&name) else { continue };
                    gone.push((stamp.clone(), modified));
                    changes.insert(name, Change::Removed(stamp));
                }
            }
        }
        let updates =
            (!changes.is_empty()).then(|| Update::Changed(changes.into_iter().collect(), self.baseline));
        Effects { updates: updates.into_iter().collect(), gone, ..Effects::default() }
    }

    fn entry(&self, kv: &Kv, keyspace: &Keyspace) -> Option<(Name, Entry)> {
        let name = keyspace.name(&self.collection, &kv.key)?;
        let entry = entry(self.collection.key(name.clone()), kv);
        debug_assert!(entry.created() > Revision::new(0));
        Some((name, entry))
    }
}

fn opening(how: Opening, needs: Option<u64>) -> Stage {
    Stage::Opening { how, needs, read: None, events: Vec::new() }
}

#[cfg(test)]
mod tests;
