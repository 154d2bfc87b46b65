//! One watched range: from the order to watch it to a view of it that is complete. Pure: no I/O, no clock.
//!
//! The watch is ordered from now on and the range is read at the same time. The acknowledgement names the revision behind which
//! the watch sees everything; what was read has to be at least that new, otherwise it is read again. So nothing falls between,
//! and a watch never starts at an old revision, where the server would serve it by a slow loop.

use std::collections::BTreeMap;

use ha_core::spi::{Change, Collection, Entry, Name, Revision, Stamp};

use crate::client::{Event, KeyRange, Kv};
use crate::keys::{Layout, entry};

/// How many events are kept while the range is read. With more of them it is read again.
const BUFFERED_MAX: usize = 4_096;

/// What is watched, and what is known of it.
#[derive(Debug)]
pub(super) struct Target {
    collection: Collection,
    /// What is read.
    range: KeyRange,
    /// What the server watches: the same, or more than that.
    watched: KeyRange,
    stage: Stage,
    /// The incarnations that exist, as far as told.
    live: BTreeMap<Name, Stamp>,
    /// Everything up to this revision is in the view. The server is known to send events twice, or late ones again.
    floor: u64,
    /// The latest event that the watch has told, also of what is watched beside the range.
    heard: u64,
}

#[derive(Debug)]
enum Stage {
    /// Nothing was ordered, or what was ordered is void.
    Idle,
    /// Ordered: which revision a reading needs, once acknowledged; and the events since.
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
    /// The watch was ordered.
    First,
    /// The watch is there.
    Reading,
}

/// What the consumer is to be told.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Update {
    Snapshot(BTreeMap<Name, Entry>, u64),
    Changed(Vec<(Name, Change)>, u64),
}

impl Update {
    /// The revision of the state that it tells.
    pub(super) fn revision(&self) -> u64 {
        match self {
            Self::Snapshot(_, revision) | Self::Changed(_, revision) => *revision,
        }
    }
}

/// What to do next.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Effects {
    pub(super) updates: Vec<Update>,
    /// The incarnations that events showed to be gone, and at which revision. What a reading does not show any more is not among them: the session was alive then.
    pub(super) gone: Vec<(Stamp, u64)>,
    /// What was read is too old: read the range again.
    pub(super) read: bool,
    /// The view is complete for the first time, by a watch that sees everything behind this revision.
    pub(super) since: Option<u64>,
}

impl Target {
    /// The entries in `range`, of which the server tells if it watches `watched`.
    pub(super) fn new(collection: Collection, range: KeyRange, watched: KeyRange) -> Self {
        Self { collection, range, watched, stage: Stage::Idle, live: BTreeMap::new(), floor: 0, heard: 0 }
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

    /// The watch tells nothing up to this revision again.
    pub(super) fn heard(&self) -> u64 {
        self.floor.max(self.heard)
    }

    /// Whether any of these events would be told now. What comes before the view is complete is compared with that.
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

    /// A watch that goes on serves this target from now on, and the range is being read. What it told up to `floor` nobody remembers.
    pub(super) fn adopted(&mut self, floor: u64) {
        self.stage = opening(Opening::Reading, Some(floor));
    }

    /// The watch goes on, and the range is being read anew. False if it is being read anyway.
    pub(super) fn refresh(&mut self) -> bool {
        if !self.is_live() {
            return false;
        }
        self.stage = opening(Opening::Reading, Some(self.floor));
        true
    }

    /// The watch is void. True if somebody believes in the view.
    pub(super) fn interrupted(&mut self) -> bool {
        !matches!(std::mem::replace(&mut self.stage, Stage::Idle), Stage::Idle)
    }

    /// The server acknowledged the watch: it sees everything behind `revision`.
    pub(super) fn acknowledged(&mut self, revision: u64, layout: &Layout) -> Effects {
        if let Stage::Opening { needs, .. } = &mut self.stage {
            *needs = Some((*needs).unwrap_or(0).max(revision));
        }
        self.complete(layout)
    }

    /// The range was read at `revision`.
    pub(super) fn read(&mut self, revision: u64, kvs: Vec<Kv>, layout: &Layout) -> Effects {
        match &mut self.stage {
            Stage::Idle => Effects::default(),
            Stage::Opening { read, .. } => {
                *read = Some((revision, kvs));
                self.complete(layout)
            }
            Stage::Live => self.catch_up(revision, &kvs, layout),
        }
    }

    /// What a reading shows beyond what events have told is news, and no event tells it again.
    fn catch_up(&mut self, revision: u64, kvs: &[Kv], layout: &Layout) -> Effects {
        if revision <= self.floor {
            return Effects::default();
        }
        self.floor = revision;
        let found: BTreeMap<Name, Entry> = kvs.iter().filter_map(|kv| self.entry(kv, layout)).collect();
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
    pub(super) fn events(&mut self, mut arrived: Vec<Event>, layout: &Layout) -> Effects {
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
            Stage::Live => self.apply(arrived, layout),
        }
    }

    fn complete(&mut self, layout: &Layout) -> Effects {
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
        self.floor = revision;
        let entries: BTreeMap<Name, Entry> = kvs.iter().filter_map(|kv| self.entry(kv, layout)).collect();
        self.live = entries.iter().map(|(name, entry)| (name.clone(), entry.stamp().clone())).collect();
        let changed = self.apply(events, layout);
        let updates = [Update::Snapshot(entries, revision)].into_iter().chain(changed.updates).collect();
        Effects { updates, gone: changed.gone, read: false, since }
    }

    /// Takes the events that are new, in their order; the last one of each entry is told.
    fn apply(&mut self, events: Vec<Event>, layout: &Layout) -> Effects {
        let mut gone = Vec::new();
        let mut changes: BTreeMap<Name, Change> = BTreeMap::new();
        let floor = self.floor;
        for event in events.into_iter().filter(|event| event.modified() > floor) {
            self.floor = self.floor.max(event.modified());
            match event {
                Event::Put(kv) => {
                    let Some((name, entry)) = self.entry(&kv, layout) else { continue };
                    self.live.insert(name.clone(), entry.stamp().clone());
                    changes.insert(name, Change::Put(entry));
                }
                Event::Deleted { key, modified } => {
                    let Some(name) = layout.name(&self.collection, &key) else { continue };
                    let Some(stamp) = self.live.remove(&name) else { continue };
                    gone.push((stamp.clone(), modified));
                    changes.insert(name, Change::Removed(stamp));
                }
            }
        }
        let updates =
            (!changes.is_empty()).then(|| Update::Changed(changes.into_iter().collect(), self.floor));
        Effects { updates: updates.into_iter().collect(), gone, ..Effects::default() }
    }

    fn entry(&self, kv: &Kv, layout: &Layout) -> Option<(Name, Entry)> {
        let name = layout.name(&self.collection, &kv.key)?;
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
