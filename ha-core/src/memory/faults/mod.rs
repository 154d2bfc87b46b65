//! Fault injection: what the network, an administrator and a failover do to a real store.
//!
//! Tests steer it through [`Faults`], in this file. `requests` delays, loses and blocks the
//! requests of a node, and `watches` does that to its watches. `rollback` keeps a journal, and
//! undoes commits with it. `stats` counts the requests.

mod requests;
mod rollback;
mod stats;
mod watches;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

pub(super) use requests::{Blocked, SessionFaults, close, commit, open, request};
pub(super) use rollback::Journal;
pub use rollback::Snapshot;
pub use stats::Stats;
pub(super) use watches::{Disturbance, watch};

use crate::memory::MemoryBackend;
use crate::memory::contents::is_held;
use crate::memory::expiry::{Row, Sessions};
use crate::memory::faults::requests::{Cut, Node, Phases};
use crate::memory::faults::stats::Counters;
use crate::memory::namespace::Namespace;
use crate::memory::store::{State, Store, Wakes};
use crate::runtime::{Instant, Runtime};
use crate::spi::{Change, Collection, Entry, Key, Listing, Page, Revision, SessionId, Stamp};

/// The fault that one commit meets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum RequestFault {
    /// No fault.
    None,
    /// The request never arrives. Nothing is applied, and the answer is `Unavailable`.
    LoseRequest,
    /// The commit takes effect, but its reply is lost. The backend finds out the outcome and
    /// answers late. It answers `SessionLost` if the session is over by then.
    LoseReply {
        /// How long the backend takes to find out the outcome.
        answer_after: Duration,
    },
    /// The commit takes effect after this delay.
    DelayRequest(Duration),
    /// The answer arrives after this delay.
    DelayReply(Duration),
    /// The future of the commit returns pending and wakes itself, before and after the effect.
    Yield {
        /// How many times before the effect.
        before: u32,
        /// How many times between the effect and the answer.
        after: u32,
    },
}

/// Injects faults into a store, or into the connection of one node. A node is identified by the
/// `node` of its session requests.
///
/// Clones act on the same store.
#[derive(Clone, Debug)]
pub struct Faults {
    store: Arc<Store>,
}

impl MemoryBackend {
    /// The handle for injecting faults into this store.
    #[must_use]
    pub fn faults(&self) -> Faults {
        Faults { store: Arc::clone(&self.store) }
    }
}

impl Faults {
    /// Applies these faults to the next commits of `node`, one for each commit.
    pub fn script(&self, node: &str, faults: impl IntoIterator<Item = RequestFault>) {
        self.node(node, |node| node.script.extend(faults));
    }

    /// Makes every commit of `node` return pending this many times before and after its effect.
    /// Zero turns that off.
    pub fn yield_always(&self, node: &str, before: u32, after: u32) {
        self.node(node, |node| node.yields = Phases { before, after });
    }

    /// Cuts `node` off. Its requests wait without effect until it is [healed](Self::heal) or its
    /// session is over. Its watches yield `Interrupted` and nothing more.
    pub fn cut(&self, node: &str) {
        self.set_cut(node, Some(Cut::Requests));
    }

    /// Lets the requests of `node` arrive, but holds their answers until it is [healed](Self::heal)
    /// or its session is over. Its watches yield `Interrupted` and nothing more.
    pub fn cut_replies(&self, node: &str) {
        self.set_cut(node, Some(Cut::Replies));
    }

    /// Ends [`cut`](Self::cut) and [`cut_replies`](Self::cut_replies). Waiting requests and answers
    /// continue, and watches send a `Snapshot`.
    pub fn heal(&self, node: &str) {
        self.set_cut(node, None);
    }

    /// Cuts `node` off or heals it in one namespace only, for tests that share a store. It has no
    /// effect on a namespace that was never used.
    #[doc(hidden)]
    pub fn set_cut_in(&self, namespace: &str, node: &str, is_cut: bool) {
        self.change_cut(node, |state, node| {
            let Some(namespace) = state.number(namespace) else { return };
            node.cut_in.retain(|other| *other != namespace);
            node.cut_in.extend(is_cut.then_some(namespace));
        });
    }

    /// Delays every request of `node` by `request`, and every answer and watch item by `reply`.
    /// Zero means no delay.
    pub fn slow(&self, node: &str, request: Duration, reply: Duration) {
        self.node(node, |node| node.delays = Phases { before: request, after: reply });
    }

    /// Sets whether renewals of `node` fail with `Unavailable`, without effect.
    pub fn fail_renewals(&self, node: &str, fail: bool) {
        self.node(node, |node| node.fail_renewals = fail);
    }

    /// Ends the sessions of `node` as if their ttl had passed.
    pub fn expire(&self, node: &str) {
        self.store.with(|state, wakes| {
            for namespace in state.namespaces_mut() {
                for session in namespace.sessions.of_node(node) {
                    namespace.end_session(&session, wakes);
                }
            }
        });
    }

    /// Limits the sessions of `node` to `ttl` from their next renewal on, like a server whose
    /// limits were lowered. The promises of earlier renewals stay true.
    pub fn shorten_ttl(&self, node: &str, ttl: Duration) {
        self.store.with(|state, _| {
            state.namespaces_mut().for_each(|namespace| namespace.sessions.shorten(node, ttl));
        });
    }

    /// The live sessions of `node` in a namespace.
    #[must_use]
    pub fn sessions(&self, namespace: &str, node: &str) -> Vec<SessionId> {
        self.store.with(|state, _| {
            state.named(namespace).map_or_else(Vec::new, |namespace| namespace.sessions.of_node(node))
        })
    }

    /// Ends one session as if its ttl had passed.
    pub fn expire_session(&self, session: &SessionId) {
        self.store.with(|state, wakes| {
            state.namespaces_mut().for_each(|namespace| namespace.end_session(session, wakes));
        });
    }

    /// Deletes an entry, as an administrator would. Returns whether it existed.
    pub fn delete(&self, namespace: &str, key: &Key) -> bool {
        self.store.with(|state, wakes| {
            let Some(namespace) = state.named_mut(namespace) else { return false };
            namespace.delete(key, wakes)
        })
    }

    /// Breaks the connections of the watches of `node`. They yield `Interrupted`, and then a
    /// `Snapshot`.
    pub fn interrupt_watches(&self, node: &str) {
        self.store.with(|state, wakes| {
            state.namespaces_mut().for_each(|namespace| namespace.interrupt_watches(node, wakes));
        });
    }

    /// Records every commit from now on, for [`forget`](Self::forget) and [`rewind`](Self::rewind).
    pub fn record(&self) {
        self.store.with(|state, _| state.record());
    }

    /// The changes in a namespace since the last call, each with its revision. The first call
    /// starts the log.
    pub fn changes(&self, namespace: &str) -> Vec<(Revision, Change)> {
        self.store.with(|state, _| {
            let Some(namespace) = state.named_mut(namespace) else { return Vec::new() };
            namespace.journal.take_changes()
        })
    }

    /// The revision of the latest commit in a namespace; 0 if the namespace was never used.
    #[must_use]
    pub fn revision(&self, namespace: &str) -> Revision {
        self.store.with(|state, _| state.named(namespace).map_or(Revision::new(0), Namespace::revision))
    }

    /// The generation of a namespace; 0 if it was never rolled back.
    #[must_use]
    pub fn generation(&self, namespace: &str) -> u64 {
        self.store
            .with(|state, _| state.named(namespace).map_or(0, |namespace| namespace.lineage().generation()))
    }

    /// Reads a page as it was at an earlier revision. It returns `None` if that was not
    /// [recorded](Self::record), or after a [rollback](Self::forget).
    #[must_use]
    pub fn page_at(
        &self,
        namespace: &str,
        collection: &Collection,
        page: &Page,
        revision: Revision,
    ) -> Option<Listing> {
        self.store.with(|state, _| state.named(namespace)?.list_at(collection, page, revision))
    }

    /// Rolls a namespace back by its last [recorded](Self::record) `commits`, like a failover that
    /// loses writes. It also undoes the opening and ending of sessions in that time. Returns the
    /// number of lost commits.
    ///
    /// The revision does not go back. The generation grows, and new grants are held back for
    /// `hold`.
    pub fn forget(&self, namespace: &str, commits: usize, hold: Duration) -> usize {
        self.store.with(|state, wakes| {
            let now = state.faults.now();
            state.named_mut(namespace).map_or(0, |namespace| namespace.forget(commits, now + hold, wakes))
        })
    }

    /// Loses the entries that `is_lost` selects, however old they are, and reports a rollback. This
    /// imitates a store that keeps its data under several keys and misses one. Returns the number
    /// of lost entries.
    ///
    /// As after [`forget`](Self::forget), the generation grows and new grants are held back for
    /// `hold`. A later [`forget`](Self::forget) does not bring the lost entries back.
    pub fn lose(&self, namespace: &str, hold: Duration, is_lost: impl Fn(&Entry) -> bool) -> usize {
        self.store.with(|state, wakes| {
            let now = state.faults.now();
            state.named_mut(namespace).map_or(0, |namespace| namespace.lose(now + hold, is_lost, wakes))
        })
    }

    /// A frozen copy of a namespace, like that on a server which was cut off from the others.
    #[must_use]
    pub fn copy(&self, namespace: &str) -> Snapshot {
        self.store.with(|state, _| state.named(namespace).map_or_else(Snapshot::default, Namespace::snapshot))
    }

    /// [Rolls back](Self::forget) everything since [`record`](Self::record), in every namespace.
    pub fn rewind(&self, hold: Duration) {
        self.store.with(|state, wakes| {
            let until = state.faults.now() + hold;
            for namespace in state.namespaces_mut() {
                namespace.forget(usize::MAX, until, wakes);
            }
        });
    }

    fn node(&self, name: &str, change: impl FnOnce(&mut Node)) {
        self.store.faults.has_nodes.store(true, Ordering::Release);
        self.store.with(|state, _| change(state.faults.nodes.entry(name.to_owned()).or_default()));
    }

    fn set_cut(&self, name: &str, cut: Option<Cut>) {
        self.change_cut(name, |_, node| node.cut = cut);
    }

    fn change_cut(&self, name: &str, change: impl FnOnce(&State, &mut Node)) {
        self.store.faults.has_nodes.store(true, Ordering::Release);
        self.store.with(|state, wakes| {
            let mut node = state.faults.nodes.remove(name).unwrap_or_default();
            change(state, &mut node);
            node.blocked.wake(wakes);
            for (id, namespace) in state.namespaces_mut().enumerate() {
                match node.cut(id) {
                    Some(_) => namespace.cut_watches(name, wakes),
                    None => namespace.heal_watches(name, wakes),
                }
            }
            state.faults.nodes.insert(name.to_owned(), node);
        });
    }
}

impl State {
    /// The namespace `name`, if it was ever used.
    fn named(&self, name: &str) -> Option<&Namespace> {
        self.namespaces.get(self.number(name)?)
    }

    fn named_mut(&mut self, name: &str) -> Option<&mut Namespace> {
        let number = self.number(name)?;
        self.namespaces.get_mut(number)
    }

    fn number(&self, name: &str) -> Option<usize> {
        self.by_name.iter().find(|(key, _)| key.as_str() == name).map(|(_, number)| *number)
    }

    fn namespaces_mut(&mut self) -> impl Iterator<Item = &mut Namespace> {
        self.namespaces.iter_mut()
    }

    fn record(&mut self) {
        self.faults.recording = true;
        for namespace in self.namespaces_mut() {
            namespace.journal.record();
        }
    }
}

impl Namespace {
    /// Deletes the entry at `key`, in a commit without a session.
    fn delete(&mut self, key: &Key, wakes: &mut Wakes) -> bool {
        if self.tables.entry(key).is_none() {
            return false;
        }
        self.begin_commit();
        self.remove(key, wakes)
    }

    /// Deletes those of `stamps` that still exist, in one commit without a session.
    fn delete_incarnations(&mut self, stamps: &[Stamp], wakes: &mut Wakes) {
        let is_live = |stamp: &&Stamp| is_held(self.tables.entry(stamp.key()), stamp);
        let live: Vec<&Stamp> = stamps.iter().filter(is_live).collect();
        if !live.is_empty() {
            self.begin_commit();
        }
        for stamp in live {
            self.remove(stamp.key(), wakes);
        }
    }
}

impl Sessions {
    /// The sessions of `node`.
    fn of_node(&self, node: &str) -> Vec<SessionId> {
        let rows = self.rows.iter().filter(|(_, row)| row.node.as_str() == node);
        rows.map(|(id, _)| id.clone()).collect()
    }

    /// Limits later renewals of `node` to `ttl`. The present deadlines do not change.
    fn shorten(&mut self, node: &str, ttl: Duration) {
        let of_node = |row: &&mut Row| row.node.as_str() == node;
        for lease in self.rows.values_mut().filter(of_node).filter_map(|row| row.lease.as_mut()) {
            lease.ttl = lease.ttl.min(ttl);
        }
    }

    /// The present ttl of the session `id`.
    fn ttl(&self, id: &SessionId) -> Option<Duration> {
        Some(self.rows.get(id)?.lease?.ttl)
    }
}

/// The part of the fault injection that is read without the lock of the store.
#[derive(Debug, Default)]
pub(super) struct StoreFaults {
    /// Whether any node has, or ever had, faults. Until then, requests skip the lookup.
    has_nodes: AtomicBool,
    counters: Counters,
}

/// The part of the fault injection that the lock of the store protects.
#[derive(Debug, Default)]
pub(super) struct FaultState {
    /// The faults of each node.
    nodes: BTreeMap<String, Node>,
    /// Whether new namespaces record their commits.
    recording: bool,
    clocks: Vec<Weak<dyn Runtime>>,
    seen: Option<Instant>,
}

impl FaultState {
    /// The journal for a new namespace.
    pub(super) fn new_journal(&self) -> Journal {
        let mut journal = Journal::default();
        if self.recording {
            journal.record();
        }
        journal
    }

    /// Registers the clock of a session.
    pub(super) fn add_clock(&mut self, clock: &Arc<dyn Runtime>) {
        self.clocks.retain(|clock| clock.strong_count() > 0);
        self.clocks.push(Arc::downgrade(clock));
    }

    /// Records a reading of a clock.
    pub(super) fn observe_time(&mut self, now: Instant) {
        self.seen = self.seen.max(Some(now));
    }

    /// The present instant, or the latest one seen if the runtimes of all sessions are gone.
    fn now(&self) -> Instant {
        let clocks = self.clocks.iter().filter_map(Weak::upgrade).map(|clock| clock.now());
        clocks.chain(self.seen).max().unwrap_or(Instant::from_start(Duration::ZERO))
    }
}
