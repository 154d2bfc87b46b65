//! The content of the state object, and how it changes. Nothing here does I/O or reads a clock.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use bytes::Bytes;

use crate::memory::{Contents, Tables};
use crate::spi::{Change, Entry, Key, Lineage, Operation, Revision, SessionId, Stamp};

/// How many ended sessions are remembered. Each costs about 30 bytes in every write.
const ENDED_MAX: usize = 16;

#[derive(Clone, Debug, Default)]
pub(super) struct State {
    /// The revision at which this history began. It is `None` until a session has begun one in this
    /// incarnation of the object.
    pub(super) history: Option<u64>,
    /// Grows with every write of the object, so it orders the states of one history.
    pub(super) revision: u64,
    /// How long each session grants nothing after it has first seen this history. The first session
    /// that has waited so long sets it to zero.
    pub(super) hold: Duration,
    /// The bytes that were written beyond the write rate. See `budget`.
    pub(super) debt: u64,
    /// When this revision was written, in milliseconds on the writer's wall clock. Only the budget
    /// reads it. It is `None` if an earlier release wrote last.
    pub(super) written_ms: Option<u64>,
    pub(super) sessions: BTreeMap<SessionId, Row>,
    /// The latest sessions that ended, with their final [`Row::writes`]. A session whose last write
    /// had no answer finds its outcome here.
    pub(super) ended: VecDeque<(SessionId, u64)>,
    pub(super) tables: Tables,
}

/// A live session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Row {
    pub(super) ttl: Duration,
    /// How many of its batches were applied.
    pub(super) writes: u64,
}

impl State {
    /// The entries, as the rules of the memory backend read them.
    pub(super) fn contents(&self, lineage: Lineage) -> Contents<'_> {
        Contents { tables: &self.tables, revision: Revision::new(self.revision), lineage }
    }

    /// Whether this state is `earlier` or a successor of it. If not, the store has lost data.
    pub(super) fn continues(&self, earlier: &Self) -> bool {
        // Other nodes may have raised the revision again after a restore.
        let keeps_writes = |(id, row): (_, &Row)| match self.writes_of(id) {
            Some(writes) => writes >= row.writes,
            // A session is forgotten only after a whole list of others has ended.
            None => self.ended.len() >= ENDED_MAX && !self.ended.iter().any(|it| earlier.ended.contains(it)),
        };
        (earlier.history.is_none() || self.history == earlier.history)
            && self.revision >= earlier.revision
            && earlier.sessions.iter().all(keeps_writes)
    }

    /// How many batches of `session` were applied. It is `None` if the session ended long ago.
    pub(super) fn writes_of(&self, session: &SessionId) -> Option<u64> {
        let ended = || self.ended.iter().find(|(id, _)| id == session).map(|(_, writes)| *writes);
        self.sessions.get(session).map(|row| row.writes).or_else(ended)
    }

    pub(super) fn longest_ttl(&self) -> Duration {
        self.sessions.values().map(|row| row.ttl).max().unwrap_or_default()
    }

    /// The size of the entries that `session` owns.
    pub(super) fn bytes_of(&self, session: &SessionId) -> usize {
        let owned = self.tables.entries().filter(|entry| entry.owner() == Some(session));
        owned.map(|entry| overhead(entry.key()) + entry.value().len()).sum()
    }

    /// Applies the operations of one transaction, whose preconditions hold, at the next revision.
    pub(super) fn apply(&mut self, session: &SessionId, operations: &[&Operation]) -> Vec<Option<Stamp>> {
        self.revision += u64::from(!operations.is_empty());
        let revision = Revision::new(self.revision);
        let apply = |operation: &&Operation| match operation {
            Operation::Create { key, value, owned, naming: _ } => {
                let stamp = Stamp::new(key.clone(), revision, revision, Bytes::new());
                self.tables.insert(Entry::new(stamp.clone(), value.clone(), owned.then(|| session.clone())));
                Some(stamp)
            }
            Operation::Update { stamp, value } => {
                self.tables.update(stamp.key(), revision, value.clone());
                Some(stamp.clone().at(revision))
            }
            Operation::Delete { stamp } => {
                self.tables.remove(stamp.key());
                None
            }
        };
        operations.iter().map(apply).collect()
    }

    /// Removes a session and the entries that it owns. Returns whether it was alive.
    pub(super) fn end_session(&mut self, session: &SessionId) -> bool {
        let Some(row) = self.sessions.remove(session) else { return false };
        let owned = self.tables.entries().filter(|entry| entry.owner() == Some(session));
        let owned: Vec<Key> = owned.map(|entry| entry.key().clone()).collect();
        owned.iter().for_each(|key| drop(self.tables.remove(key)));
        self.ended.push_front((session.clone(), row.writes));
        self.ended.truncate(ENDED_MAX);
        self.revision += 1;
        true
    }

    /// Ends the history and all its sessions. The persistent entries stay.
    pub(super) fn end_history(&mut self) {
        while let Some(session) = self.sessions.keys().next().cloned() {
            self.end_session(&session);
        }
        self.ended.clear();
        self.history = None;
    }

    /// How the entries differ from those of `earlier`.
    pub(super) fn changes_since<'a>(&'a self, earlier: &'a Self) -> impl Iterator<Item = Change> + 'a {
        let is_new =
            |entry: &&Entry| earlier.tables.entry(entry.key()).map(Entry::stamp) != Some(entry.stamp());
        let is_gone = |entry: &&Entry| self.tables.entry(entry.key()).is_none();
        let written = self.tables.entries().filter(is_new).map(|entry| Change::Put(entry.clone()));
        written.chain(earlier.tables.entries().filter(is_gone).map(|it| Change::Removed(it.stamp().clone())))
    }
}

/// The most bytes that an entry at `key` needs beside its value.
pub(super) fn overhead(key: &Key) -> usize {
    let names = key.collection().segments().iter().chain([key.name()]);
    names.map(|name| name.as_str().len() + 2).sum::<usize>() + 20
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::spi::{Collection, Name, Txn};

    /// Two sessions, of which `a` owns one entry and has written another, and one that has ended.
    pub(in crate::cas) fn sample() -> State {
        let mut state = State { history: Some(100), revision: 100, debt: 7, ..State::default() };
        for session in ["a", "b", "c"] {
            state.sessions.insert(id(session), Row { ttl: Duration::from_secs(2), writes: 3 });
        }
        let key = |name| Collection::parse(&["x", "y"]).unwrap().key(Name::parse(name).unwrap());
        let txn =
            Txn::new().create_owned(key("owned"), "1", crate::spi::Naming::Unique).create(key("kept"), "2");
        state.apply(&id("a"), &txn.operations().iter().collect::<Vec<_>>());
        state.end_session(&id("c"));
        state
    }

    fn id(text: &str) -> SessionId {
        SessionId::parse(text).unwrap()
    }

    #[test]
    fn an_ended_session_loses_its_entries_and_its_writes_are_remembered() {
        let before = sample();
        let mut after = sample();
        assert!(after.end_session(&id("a")) && !after.end_session(&id("a")));
        let changes: Vec<Change> = after.changes_since(&before).collect();
        assert!(matches!(&changes[..], [Change::Removed(it)] if it.key().name().as_str() == "owned"));
        assert_eq!((after.writes_of(&id("a")), after.writes_of(&id("z"))), (Some(3), None));
        assert!(after.continues(&before) && !before.continues(&after));
    }

    #[test]
    fn a_state_that_lacks_a_write_is_no_successor_despite_its_revision() {
        let mut restored = sample();
        restored.revision += 50;
        assert!(restored.continues(&sample()));
        restored.sessions.get_mut(&id("b")).unwrap().writes = 2;
        assert!(!restored.continues(&sample()));
    }

    #[test]
    fn a_session_may_be_unknown_only_if_enough_others_have_ended_since() {
        let come_and_go = |state: &mut State| {
            for _ in 0..ENDED_MAX {
                let session = id(&format!("s{}", state.revision));
                state.sessions.insert(session.clone(), Row { ttl: Duration::from_secs(2), writes: 0 });
                state.end_session(&session);
            }
        };
        let mut state = sample();
        for _list_is_full in [false, true] {
            let mut restored = state.clone();
            restored.sessions.remove(&id("b"));
            assert!(!restored.continues(&state));
            come_and_go(&mut state);
        }
        let mut later = state.clone();
        later.end_session(&id("b"));
        come_and_go(&mut later);
        assert!(later.writes_of(&id("b")).is_none() && later.continues(&state));
    }
}
