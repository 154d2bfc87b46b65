//! Reads and arranges the stored state of locks, elections and nodes.

use std::future::Future;
use std::pin::Pin;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::Poll;
use std::time::Duration;

use ha_core::election::{Election, Leadership};
use ha_core::runtime::IoThread;
use ha_core::spi::{Backend, Collection, Entry, Session, SessionId};
use ha_core::{Coordinator, CoordinatorBuilder, Grant};
use tokio::task::JoinHandle;

use crate::context::Context;
use crate::faults::Fault;
use crate::verbs::Verbs;

impl Context {
    /// Connects a coordinator of `node`. Its session does not expire during the case.
    pub async fn node(&self, node: &str) -> Coordinator {
        self.builder(node).connect().await.unwrap()
    }

    /// Connects a coordinator of `node` with the short ttl.
    pub async fn mortal_node(&self, node: &str) -> Coordinator {
        self.builder(node).ttl(self.ttl()).connect().await.unwrap()
    }

    /// Connects a coordinator of `node` with the short ttl, on a thread of its own. Stop the thread
    /// to simulate the death of the process.
    pub async fn doomed_node(&self, node: &str) -> (Coordinator, IoThread) {
        let thread = IoThread::start().unwrap();
        let builder = self.builder(node).ttl(self.ttl()).runtime(Arc::new(thread.runtime()));
        (builder.connect().await.unwrap(), thread)
    }

    /// Connects an observer, as the tool of an operator does.
    pub(crate) async fn operator(&self) -> Coordinator {
        self.builder("operator").observer().connect().await.unwrap()
    }

    /// The builder that [`node`](Self::node) uses.
    pub fn builder(&self, node: &str) -> CoordinatorBuilder {
        self.builder_on(self.connect_as(node), node)
    }

    /// The same builder on `backend`, which usually wraps a backend of the store.
    pub fn builder_on(&self, backend: Arc<dyn Backend>, node: &str) -> CoordinatorBuilder {
        let ttl = self.calm_ttl(&*backend);
        Coordinator::builder(backend).namespace(self.namespace().as_str()).node(node).ttl(ttl)
    }
}

/// The queue entries of a lock, oldest first. Release notices are left out.
pub(crate) async fn places(session: &dyn Session, lock: &str) -> Vec<Entry> {
    const RELEASED: &str = r#""share":"nothing""#;
    let mut entries = session.all(&Collection::parse(&["lock", lock]).unwrap()).await;
    entries.retain(|entry| !String::from_utf8_lossy(entry.value()).contains(RELEASED));
    entries.sort_by_key(Entry::created);
    entries
}

/// The leader's entry of an election.
pub(crate) async fn leader_entry(session: &dyn Session, election: &str) -> Option<Entry> {
    let record = Collection::parse(&["election", election, "record"]).unwrap();
    session.all(&record).await.into_iter().find(|entry| entry.key().name().as_str() == "leader")
}

/// The candidates of an election, oldest first.
pub(crate) async fn candidates(session: &dyn Session, election: &str) -> Vec<Entry> {
    let collection = Collection::parse(&["election", election, "candidates"]).unwrap();
    let mut candidates = session.all(&collection).await;
    candidates.sort_by_key(Entry::created);
    candidates
}

/// The session of the oldest queue entry, which holds the lock.
pub(crate) async fn holder_session(session: &dyn Session, lock: &str) -> SessionId {
    places(session, lock).await.first().and_then(|entry| entry.owner().cloned()).unwrap()
}

/// A resource behind an exclusive lock. It asserts that it has one holder at a time, and that
/// tokens grow.
#[derive(Debug, Default)]
pub(crate) struct Protected {
    holder: Mutex<Option<Grant>>,
    largest: AtomicU64,
    uses: AtomicU64,
}

impl Protected {
    /// Starts a use under `grant`.
    pub(crate) fn enter(&self, grant: &Grant) {
        let mut holder = self.holder.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(other) = holder.as_ref() {
            assert!(!other.is_valid(), "{grant:?} was granted while {other:?} is valid");
        }
        let token = grant.token().as_u64();
        let largest = self.largest.swap(token, Ordering::SeqCst);
        assert!(token > largest, "token {token} is not above the earlier token {largest}");
        self.uses.fetch_add(1, Ordering::SeqCst);
        *holder = Some(grant.clone());
    }

    /// Ends the use. Call it before the release.
    pub(crate) fn leave(&self, grant: &Grant) {
        let mut holder = self.holder.lock().unwrap_or_else(PoisonError::into_inner);
        holder.take_if(|other| other.token() == grant.token());
    }

    /// The number of uses so far.
    pub(crate) fn uses(&self) -> u64 {
        self.uses.load(Ordering::SeqCst)
    }
}

/// A resource behind a shared lock. It asserts that its holders never use more than its permits. A
/// writer takes all permits.
#[derive(Debug)]
pub(crate) struct Shares {
    permits: u64,
    holders: Mutex<Vec<(Grant, u64)>>,
    /// The largest number of permits in use at once.
    busiest: AtomicU64,
    uses: AtomicU64,
}

impl Shares {
    pub(crate) fn new(permits: u64) -> Self {
        Self { permits, holders: Mutex::default(), busiest: AtomicU64::new(0), uses: AtomicU64::new(0) }
    }

    /// Starts a use of `weight` permits under `grant`.
    pub(crate) fn enter(&self, grant: &Grant, weight: u64) {
        let mut holders = self.holders.lock().unwrap_or_else(PoisonError::into_inner);
        holders.retain(|(holder, _)| holder.is_valid());
        let mut others = holders.iter();
        assert!(
            others.all(|(other, _)| other.token() != grant.token()),
            "{grant:?} has the same token as another holder"
        );
        let used = holders.iter().map(|(_, weight)| weight).sum::<u64>() + weight;
        assert!(
            used <= self.permits,
            "{used} of {} permits are used by {grant:?} and {holders:?}",
            self.permits
        );
        self.busiest.fetch_max(used, Ordering::SeqCst);
        self.uses.fetch_add(1, Ordering::SeqCst);
        holders.push((grant.clone(), weight));
    }

    /// Ends the use. Call it before the release.
    pub(crate) fn leave(&self, grant: &Grant) {
        let mut holders = self.holders.lock().unwrap_or_else(PoisonError::into_inner);
        holders.retain(|(holder, _)| holder.token() != grant.token());
    }

    /// The largest number of permits in use at once.
    pub(crate) fn busiest(&self) -> u64 {
        self.busiest.load(Ordering::SeqCst)
    }

    /// The number of uses so far.
    pub(crate) fn uses(&self) -> u64 {
        self.uses.load(Ordering::SeqCst)
    }
}

/// Waits until the queue of a lock has `count` entries.
pub(crate) async fn queued(cx: &Context, judge: &dyn Session, lock: &str, count: usize) {
    cx.until("the queue has the expected length", 20, async || places(judge, lock).await.len() == count)
        .await;
}

/// Starts a campaign, and waits until the store lists its candidate.
pub(crate) async fn stand(cx: &Context, node: &Coordinator, election: Election) -> JoinHandle<Leadership> {
    let name = election.name().to_owned();
    let campaign = tokio::spawn(async move { election.campaign().await.unwrap() });
    let stands = async || {
        let info = node.inspect().election(&name).await.unwrap().found;
        info.is_some_and(|info| info.candidates.iter().any(|candidate| candidate.node == node.node()))
    };
    cx.until("the node is a candidate", 20, stands).await;
    campaign
}

/// Runs `commits`, then rolls the store back to the state before them.
///
/// A node notices the rollback at once, and may delete restored entries before a read shows them.
/// So an extra commit serves as the witness that the rollback happened.
pub(crate) async fn roll_back(cx: &Context, judge: &dyn Session, commits: impl Future<Output = ()>) {
    let witness = cx.key("witness", "entry");
    cx.inject(Fault::Record).await;
    judge.put(&witness, "").await;
    commits.await;
    cx.inject(Fault::Forget(cx.ttl())).await;
    assert_eq!(judge.read(&witness).await, None, "the store did not roll back");
}

/// The id of the session that has registered the name `node`.
pub(crate) async fn session_of(cx: &Context, node: &str) -> String {
    let identity = cx.observer().await.all(&Collection::parse(&["_ha", "nodes", node]).unwrap()).await;
    identity[0].owner().unwrap().to_string()
}

/// How often round number `round` of `rounds` polls a future before it drops it.
///
/// Each round polls once more than the one before. The last round polls to completion, so the final
/// await is covered even on a slow store.
pub(crate) fn polls_of(round: usize, rounds: usize) -> usize {
    if round + 1 == rounds { usize::MAX } else { round }
}

/// Polls `future` at most `polls` times, and drops it if it has not completed by then.
pub(crate) async fn abandon_after<T>(polls: usize, future: impl Future<Output = T>) -> Option<T> {
    let mut future = std::pin::pin!(future);
    for _ in 0..polls {
        if let Some(value) = poll_once(future.as_mut()).await {
            return Some(value);
        }
        // Lets the other side take a step, so that each number of polls stops at another await.
        tokio::time::sleep(Duration::from_micros(50)).await;
    }
    None
}

/// Polls `future` once, and returns its result if it is ready.
pub(crate) async fn poll_once<T>(mut future: Pin<&mut impl Future<Output = T>>) -> Option<T> {
    std::future::poll_fn(|cx| match future.as_mut().poll(cx) {
        Poll::Ready(value) => Poll::Ready(Some(value)),
        Poll::Pending => Poll::Ready(None),
    })
    .await
}
