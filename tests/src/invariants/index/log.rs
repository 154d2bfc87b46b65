//! The log of the store: sessions, commits, and the states of every entry.

use super::{Mark, Numbers};
use crate::history::{Change, Event, Key, SessionEnd};

#[derive(Debug, Default)]
pub(crate) struct Session<'a> {
    pub(crate) name: &'a str,
    pub(crate) opened: Option<Opening>,
    /// The latest send time of an acknowledged renewal, and its record.
    pub(crate) last_acknowledged: Option<(u64, Mark)>,
    /// The latest instant at which a renewal, acknowledged or not, can have counted.
    pub(crate) last_renewal: Option<Mark>,
    /// An acknowledged renewal that was sent after the session had ended.
    pub(crate) late_renewal: Option<Mark>,
    pub(crate) ended: Option<(SessionEnd, Mark)>,
}

/// Which process opened a session, when, and with which ttl.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Opening {
    pub(crate) process: usize,
    pub(crate) mark: Mark,
    pub(crate) ttl: u64,
}

#[derive(Debug)]
pub(crate) struct Commit<'a> {
    pub(crate) mark: Mark,
    pub(crate) revision: u64,
    pub(crate) session: Option<&'a str>,
    pub(crate) op: Option<u64>,
}

/// A state of an entry, from `revision` on.
#[derive(Debug)]
pub(crate) struct State {
    pub(crate) mark: Mark,
    pub(crate) revision: u64,
    /// The revisions `created` and `modified`, or `None` if the entry does not exist.
    pub(crate) present: Option<(u64, u64)>,
    /// If the entry does not exist, the incarnation that was removed.
    pub(crate) removed: u64,
}

/// All states of a key, oldest first. In the first state the entry does not exist.
#[derive(Debug)]
pub(crate) struct KeyStates<'a> {
    pub(crate) key: &'a Key,
    pub(crate) states: Vec<State>,
    /// The collection of the key. `position` is the position of the key in that collection.
    collection: usize,
    pub(crate) position: usize,
    owned: Option<usize>,
}

/// All keys of a collection, and their changes in order.
#[derive(Debug, Default)]
pub(crate) struct Collection {
    pub(crate) keys: Vec<usize>,
    pub(crate) changes: Vec<KeyChange>,
}

/// A change in a collection: at `revision`, `key` entered the state with the number `state`.
#[derive(Debug)]
pub(crate) struct KeyChange {
    pub(crate) revision: u64,
    pub(crate) key: usize,
    pub(crate) state: usize,
}

/// One incarnation of an entry that vanishes with a session.
#[derive(Debug)]
pub(crate) struct Owned<'a> {
    pub(crate) key: &'a Key,
    pub(crate) created: u64,
    pub(crate) session: usize,
    pub(crate) born: Mark,
    /// The first update by a session that does not own the entry, and that session.
    pub(crate) touched: Option<(Mark, usize)>,
    /// The removal of the entry, and the session that committed it.
    pub(crate) gone: Option<(Mark, Option<usize>)>,
}

/// An entry that was still in the store at the end of the run.
#[derive(Debug)]
pub(crate) struct Leftover<'a> {
    pub(crate) mark: Mark,
    pub(crate) key: &'a Key,
    pub(crate) owner: Option<usize>,
    pub(crate) owner_alive: bool,
}

/// The store's own records.
#[derive(Debug, Default)]
pub(crate) struct Log<'a> {
    pub(crate) sessions: Vec<Session<'a>>,
    pub(crate) commits: Vec<Commit<'a>>,
    pub(crate) keys: Vec<KeyStates<'a>>,
    pub(crate) collections: Vec<Collection>,
    pub(crate) owned: Vec<Owned<'a>>,
    pub(crate) rollbacks: Vec<Mark>,
    pub(crate) leftovers: Vec<Leftover<'a>>,
    session_numbers: Numbers<&'a str>,
    key_numbers: Numbers<(&'a str, &'a str)>,
    collection_numbers: Numbers<&'a str>,
}

impl<'a> Log<'a> {
    pub(super) fn add(&mut self, mark: Mark, process: usize, event: &'a Event) -> Result<(), &'static str> {
        match event {
            Event::SessionOpened { session, ttl } => {
                let session = self.session(session);
                if self.sessions[session].opened.is_some() {
                    return Err("the id of a session is used twice");
                }
                self.sessions[session].opened = Some(Opening { process, mark, ttl: *ttl });
            }
            Event::Renewed { session, sent, acknowledged } => {
                let session = self.session(session);
                let session = &mut self.sessions[session];
                session.last_renewal = Some(mark);
                if *acknowledged
                    && session
                        .last_acknowledged
                        .is_none_or(|(last_acknowledged, _)| *sent > last_acknowledged)
                {
                    session.last_acknowledged = Some((*sent, mark));
                }
                if *acknowledged && session.ended.is_some_and(|(_, end)| *sent > end.at) {
                    session.late_renewal.get_or_insert(mark);
                }
            }
            Event::SessionEnded { session, reason } => {
                let session = self.session(session);
                self.sessions[session].ended.get_or_insert((*reason, mark));
            }
            Event::Committed { revision, session, op, changes } => {
                return self.commit(mark, *revision, session.as_deref(), *op, changes);
            }
            Event::Discontinuity { .. } => self.rollbacks.push(mark),
            Event::Leftover { key, owner, owner_alive } => {
                let owner = owner.as_deref().map(|owner| self.session(owner));
                self.leftovers.push(Leftover { mark, key, owner, owner_alive: *owner_alive });
            }
            _ => {}
        }
        Ok(())
    }

    /// Whether the store recorded its commits at all.
    pub(crate) fn is_recorded(&self) -> bool {
        !self.commits.is_empty()
    }

    /// How many rollbacks happened up to the instant `at`.
    pub(crate) fn rollbacks_until(&self, at: u64) -> usize {
        self.rollbacks.iter().filter(|rollback| rollback.at <= at).count()
    }

    pub(crate) fn find_session(&self, name: &str) -> Option<usize> {
        self.session_numbers.find(&name)
    }

    pub(crate) fn find_key(&self, key: &Key) -> Option<usize> {
        self.key_numbers.find(&(&key.collection, &key.name))
    }

    pub(crate) fn find_collection(&self, name: &str) -> Option<&Collection> {
        self.collection_numbers.find(&name).map(|number| &self.collections[number])
    }

    fn session(&mut self, name: &'a str) -> usize {
        let (session, new) = self.session_numbers.number(name);
        if new {
            self.sessions.push(Session { name, ..Session::default() });
        }
        session
    }

    fn commit(
        &mut self,
        mark: Mark,
        revision: u64,
        session: Option<&'a str>,
        op: Option<u64>,
        changes: &'a [Change],
    ) -> Result<(), &'static str> {
        let is_larger = self.commits.last().is_none_or(|last| last.revision < revision);
        self.commits.push(Commit { mark, revision, session, op });
        let committer = session.map(|session| self.session(session));
        for change in changes {
            self.change(mark, revision, committer, change);
        }
        if is_larger {
            Ok(())
        } else {
            Err("the revision of a commit is not larger than that of the previous one")
        }
    }

    fn change(&mut self, mark: Mark, revision: u64, committer: Option<usize>, change: &'a Change) {
        let key = self.key(change.key());
        let before = self.keys[key].owned;
        let (present, removed) = match change {
            Change::Put { created, modified, .. } => (Some((*created, *modified)), 0),
            Change::Removed { created, .. } => (None, *created),
        };
        let states = &mut self.keys[key].states;
        let number = states.len();
        states.push(State { mark, revision, present, removed });
        let collection = self.keys[key].collection;
        self.collections[collection].changes.push(KeyChange { revision, key, state: number });

        let stays =
            before.filter(|owned| present.is_some() && self.owned[*owned].created == change.created());
        if let Some(owned) = stays {
            let owned = &mut self.owned[owned];
            if let Some(other) = committer.filter(|committer| *committer != owned.session) {
                owned.touched.get_or_insert((mark, other));
            }
            return;
        }
        if let Some(owned) = before {
            self.owned[owned].gone = Some((mark, committer));
        }
        self.keys[key].owned = match change {
            Change::Put { key, created, owner: Some(owner), .. } => {
                let session = self.session(owner);
                let born = mark;
                self.owned.push(Owned { key, created: *created, session, born, touched: None, gone: None });
                Some(self.owned.len() - 1)
            }
            _ => None,
        };
    }

    fn collection(&mut self, name: &'a str) -> usize {
        let (collection, new) = self.collection_numbers.number(name);
        if new {
            self.collections.push(Collection::default());
        }
        collection
    }

    fn key(&mut self, key: &'a Key) -> usize {
        let (number, new) = self.key_numbers.number((&key.collection, &key.name));
        if new {
            // A key is absent until its first change.
            let nothing = State { mark: Mark { at: 0, record: 0 }, revision: 0, present: None, removed: 0 };
            let collection = self.collection(&key.collection);
            let keys = &mut self.collections[collection].keys;
            let position = keys.len();
            keys.push(number);
            self.keys.push(KeyStates { key, states: vec![nothing], collection, position, owned: None });
        }
        number
    }
}
