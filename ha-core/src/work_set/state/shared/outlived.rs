//! The sessions that workers have outlived.
//!
//! A rescuer cannot tell a dead worker from one that is cut off, so it counts a death. If the worker
//! returns after the item was claimed again, it must not write the item. It adds its former session
//! to the entry `control/outlived` instead, which all workers watch. The next claim or rescue of the
//! item takes that death back.
//!
//! No safety rests on this. Without the entry, an outage counts as a death.

use std::collections::VecDeque;
use std::time::Duration;

use super::control::Control;
use super::workers::Me;
use crate::defects::{Bug, planted};
use crate::names::{Key, Name};
use crate::spi::{Entry, Page, Txn};
use crate::time::Instant;
use crate::work_set::lists::List;
use crate::work_set::options::hash;
use crate::work_set::state::Reply;

/// The entry and each process remember this many sessions.
const SESSIONS: usize = 200;
/// After a conflict, a process waits for up to this many milliseconds. A whole fleet may return at once.
const SPREAD: u64 = 1_000;

#[derive(Debug)]
pub(crate) struct Outlived {
    key: Key,
    /// The sessions of this process that outages have ended, the latest first.
    own: VecDeque<Name>,
    /// Those that have to be added to the entry.
    untold: Vec<Name>,
    paused_until: Option<Instant>,
}

#[derive(Debug)]
pub(crate) enum Step {
    Read,
    Write,
}

impl Outlived {
    pub(crate) fn new(key: Key) -> Self {
        Self { key, own: VecDeque::new(), untold: Vec::new(), paused_until: None }
    }

    /// Notes that an outage has ended `session` of this process.
    pub(crate) fn add_own(&mut self, session: Name) {
        if planted(Bug::OutageCounted) {
            return;
        }
        self.own.push_front(session);
        self.own.truncate(SESSIONS);
    }

    pub(crate) fn is_own(&self, session: &Name) -> bool {
        self.own.contains(session)
    }

    /// Lets the other workers know, if an outage has ended `session`.
    pub(crate) fn tell(&mut self, session: &Name) {
        if self.is_own(session) && !self.untold.contains(session) {
            self.untold.push(session.clone());
        }
    }

    /// Whether the process of `session` is known to have outlived it.
    pub(crate) fn contains(&self, session: &str, control: &Control) -> bool {
        let is_it = |it: &Name| it.as_str() == session;
        self.own.iter().any(is_it) || sessions_in(control.get(&self.key)).iter().any(is_it)
    }

    pub(crate) fn next_wake(&self) -> Option<Instant> {
        self.paused_until
    }

    pub(crate) fn tick(&mut self, now: Instant) {
        self.paused_until.take_if(|until| *until <= now);
    }

    pub(crate) fn next_request(&self, me: Option<&Me>) -> Option<(Step, Txn)> {
        if self.untold.is_empty() || self.paused_until.is_some() || me.is_none() {
            return None;
        }
        let page = Page::only(self.key.name().clone());
        Some((Step::Read, Txn::new().read_back(self.key.collection().clone(), page)))
    }

    /// The entry may have `value_bytes`.
    pub(crate) fn on_reply(
        &mut self,
        step: Step,
        reply: Reply,
        me: Option<&Me>,
        value_bytes: usize,
        now: Instant,
    ) -> Option<(Step, Txn)> {
        match (step, reply) {
            (Step::Read, Reply::Committed(committed)) => {
                let entry = committed.reads.first()?.entries().first();
                // The deletion of the work-set deletes the worker entry, so it leaves nothing behind.
                let txn = self.write(entry, value_bytes).held(me?.stamp.clone());
                return Some((Step::Write, txn));
            }
            (Step::Write, Reply::Committed(_)) => self.untold.clear(),
            (_, Reply::Conflict(_) | Reply::Failed(_)) => {
                let pause = hash(self.untold.first()?.as_str().as_bytes(), now.nanos()) % SPREAD;
                self.paused_until = Some(now + Duration::from_millis(pause));
            }
            (_, Reply::Stale | Reply::SessionLost) => {}
        }
        None
    }

    fn write(&self, entry: Option<&Entry>, value_bytes: usize) -> Txn {
        let earlier = sessions_in(entry).into_iter().filter(|it| !self.untold.contains(it));
        let mut used = 0;
        let fits = |session: &Name| {
            used += session.as_str().len() + 2;
            used <= value_bytes / 2
        };
        let ids = self.untold.iter().rev().cloned().chain(earlier).take(SESSIONS).take_while(fits).collect();
        let value = List { bytes: 0, ids }.encode();
        match entry {
            Some(entry) => Txn::new().update(entry.stamp().clone(), value),
            None => Txn::new().create(self.key.clone(), value),
        }
    }
}

/// The entry has the format of a list, with the latest session first.
fn sessions_in(entry: Option<&Entry>) -> Vec<Name> {
    entry.and_then(|entry| List::decode(entry.value())).unwrap_or_default().ids
}
