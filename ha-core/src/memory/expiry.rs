//! The store's side of sessions: what they own, when they expire, and the task that ends them.
//!
//! Every access to a namespace first ends the sessions that are due, so no request sees an expired
//! session. Each session also has a reaper task. It causes such an access at the earliest deadline,
//! so that watchers see an expiry without any request.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::future::poll_fn;
use std::sync::{Arc, Weak};
use std::task::{Poll, Waker};
use std::time::Duration;

use crate::memory::faults::Blocked;
use crate::memory::namespace::Namespace;
use crate::memory::store::{NamespaceId, Store, Wakes};
use crate::memory::watch::WatcherId;
use crate::runtime::{BoxFuture, Instant, Runtime};
use crate::spi::{Entry, Key, Name, Revision, SessionId};

/// The live sessions of a namespace.
#[derive(Default)]
pub(super) struct Sessions {
    pub(super) rows: BTreeMap<SessionId, Row>,
    deadlines: BTreeSet<(Instant, SessionId)>,
}

/// A live session.
#[derive(Debug)]
pub(super) struct Row {
    /// The node that opened the session.
    pub(super) node: Name,
    /// The ttl and the deadline; `None` for an observer.
    pub(super) lease: Option<Lease>,
    owned: BTreeSet<(Revision, Key)>,
    pub(super) watchers: BTreeSet<WatcherId>,
    reaper: Option<Waker>,
    pub(super) blocked: Blocked,
}

impl Row {
    pub(super) fn new(node: Name, lease: Option<Lease>) -> Self {
        Self {
            node,
            lease,
            owned: BTreeSet::new(),
            watchers: BTreeSet::new(),
            reaper: None,
            blocked: Blocked::default(),
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Lease {
    pub(super) ttl: Duration,
    deadline: Instant,
}

impl fmt::Debug for Sessions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self.rows.iter().map(|(id, row)| (id, &row.node))).finish()
    }
}

impl Sessions {
    /// The session `id`, unless it is over.
    pub(super) fn row_mut(&mut self, id: &SessionId) -> Option<&mut Row> {
        self.rows.get_mut(id)
    }

    /// Whether the session `id` is alive.
    pub(super) fn is_alive(&self, id: &SessionId) -> bool {
        self.rows.contains_key(id)
    }

    /// Adds `entry` to those that vanish with its owner.
    pub(super) fn add_owned(&mut self, entry: &Entry) {
        if let Some(row) = entry.owner().and_then(|owner| self.rows.get_mut(owner)) {
            row.owned.insert((entry.created(), entry.key().clone()));
        }
    }

    /// Removes `entry` from those of its owner.
    pub(super) fn remove_owned(&mut self, entry: &Entry) {
        if let Some(row) = entry.owner().and_then(|owner| self.rows.get_mut(owner)) {
            row.owned.remove(&(entry.created(), entry.key().clone()));
        }
    }

    pub(super) fn insert(&mut self, id: SessionId, row: Row) {
        if let Some(lease) = row.lease {
            self.deadlines.insert((lease.deadline, id.clone()));
        }
        self.rows.insert(id, row);
    }

    fn remove(&mut self, id: &SessionId) -> Option<Row> {
        let row = self.rows.remove(id)?;
        if let Some(lease) = row.lease {
            self.deadlines.remove(&(lease.deadline, id.clone()));
        }
        Some(row)
    }
}

impl Namespace {
    /// Adds a session. Without a ttl it is an observer, which never expires and owns nothing.
    pub(super) fn open_session(
        &mut self,
        id: SessionId,
        node: Name,
        ttl: Option<Duration>,
        now: Instant,
        wakes: &mut Wakes,
    ) {
        let lease = ttl.map(|ttl| Lease { ttl, deadline: now + ttl });
        self.journal.on_session_opened(&id, lease);
        self.sessions.insert(id.clone(), Row::new(node, lease));
        // The other reapers sleep until a later deadline. Wake them, because this session's own
        // reaper may die before it is due.
        if self.sessions.deadlines.first().is_some_and(|(_, earliest)| *earliest == id) {
            self.wake_reapers(wakes);
        }
    }

    /// Starts a new ttl at `now`. Returns false if the session is over.
    pub(super) fn renew(&mut self, id: &SessionId, now: Instant) -> bool {
        let Some(mut row) = self.sessions.remove(id) else { return false };
        if let Some(lease) = &mut row.lease {
            lease.deadline = lease.deadline.max(now + lease.ttl);
        }
        self.sessions.insert(id.clone(), row);
        true
    }

    /// Ends a session: everything that it owns vanishes in one revision, and its watches end.
    pub(super) fn end_session(&mut self, id: &SessionId, wakes: &mut Wakes) {
        let Some(mut row) = self.sessions.remove(id) else { return };
        if !row.owned.is_empty() {
            self.next_revision();
        }
        for (_, key) in &row.owned {
            self.remove(key, wakes);
        }
        for watcher in row.watchers {
            self.close_watch(watcher, wakes);
        }
        wakes.wake(&mut row.reaper);
        row.blocked.wake(wakes);
        self.journal.on_session_ended(id, row.node, row.lease);
    }

    /// Ends the sessions whose deadline has passed.
    pub(super) fn reap(&mut self, now: Instant, wakes: &mut Wakes) {
        self.release_hold(now);
        while self.next_expiry().is_some_and(|due| due <= now) {
            let Some((_, id)) = self.sessions.deadlines.first().cloned() else { return };
            self.end_session(&id, wakes);
        }
    }

    /// Makes every reaper compute the next deadline again.
    pub(super) fn wake_reapers(&mut self, wakes: &mut Wakes) {
        for row in self.sessions.rows.values_mut() {
            wakes.wake(&mut row.reaper);
        }
    }

    fn next_expiry(&self) -> Option<Instant> {
        let (earliest, _) = self.sessions.deadlines.first()?;
        Some(self.hold_until().map_or(*earliest, |until| until.max(*earliest)))
    }

    /// Returns the next step for the reaper of the session `id`, and registers `waker` for changes.
    fn plan_reaper(&mut self, id: &SessionId, waker: &Waker, wakes: &mut Wakes) -> Plan {
        let next = self.next_expiry();
        let Some(row) = self.sessions.row_mut(id) else { return Plan::End };
        wakes.register(&mut row.reaper, waker);
        next.map_or(Plan::Wait, Plan::SleepUntil)
    }
}

/// The next step of a reaper.
enum Plan {
    End,
    Wait,
    SleepUntil(Instant),
}

/// Ends the due sessions of a namespace, for as long as the session `id` lives. It does not keep
/// the store alive.
///
/// The first reaper that wakes ends all due sessions. So a session expires on time even if its own
/// runtime is gone.
pub(super) async fn reap_while_alive(
    store: Weak<Store>,
    namespace: NamespaceId,
    id: SessionId,
    runtime: Arc<dyn Runtime>,
) {
    let mut alarm: Option<(Instant, BoxFuture<'static, ()>)> = None;
    poll_fn(|cx| {
        loop {
            let Some(store) = store.upgrade() else { return Poll::Ready(()) };
            let plan = store.access(namespace, runtime.now(), |namespace, wakes| {
                namespace.plan_reaper(&id, cx.waker(), wakes)
            });
            let deadline = match plan {
                Plan::End => return Poll::Ready(()),
                Plan::Wait => {
                    alarm = None;
                    return Poll::Pending;
                }
                Plan::SleepUntil(deadline) => deadline,
            };
            let (_, sleep) = match &mut alarm {
                Some(set) if set.0 == deadline => set,
                other => other.insert((deadline, runtime.sleep_until(deadline))),
            };
            if sleep.as_mut().poll(cx).is_pending() {
                return Poll::Pending;
            }
            alarm = None;
        }
    })
    .await;
}
