//! The network between the nodes and the store. It delays and loses messages, and cuts links in one
//! direction or both.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use ha_core::memory::Snapshot;

use super::executor::World;
use crate::random::Random;
use crate::sim::counters::{Counter, Counters};

/// How badly the network behaves. Each run draws its own conditions.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Conditions {
    /// Per mille of requests that never arrive.
    pub(crate) lose_request: u64,
    /// Per mille of replies that never arrive, though the request had its effect.
    pub(crate) lose_reply: u64,
    /// Per mille of requests of which a second copy arrives later.
    pub(crate) duplicate: u64,
    /// Per mille of messages that take very long.
    pub(crate) slow: u64,
    /// The maximum delay of a slow message.
    pub(crate) slow_max: Duration,
    /// The maximum delay of an ordinary message.
    pub(crate) fast_max: Duration,
}

impl Conditions {
    /// A network that is fast and loses nothing.
    #[must_use]
    pub(crate) fn ideal() -> Self {
        Self {
            lose_request: 0,
            lose_reply: 0,
            duplicate: 0,
            slow: 0,
            slow_max: Duration::ZERO,
            fast_max: Duration::from_millis(2),
        }
    }

    /// Whether no message is lost or slow.
    #[must_use]
    pub(crate) fn delays_nothing(&self) -> bool {
        [self.lose_request, self.lose_reply, self.slow] == [0; 3]
    }
}

/// The network between all nodes and the store.
#[derive(Debug)]
pub(crate) struct Network {
    world: Arc<World>,
    conditions: Mutex<Conditions>,
    counters: Arc<Counters>,
}

impl Network {
    #[must_use]
    pub(crate) fn new(world: &Arc<World>, conditions: Conditions, counters: &Arc<Counters>) -> Arc<Self> {
        Arc::new(Self {
            world: Arc::clone(world),
            conditions: Mutex::new(conditions),
            counters: Arc::clone(counters),
        })
    }

    pub(crate) fn set_conditions(&self, conditions: Conditions) {
        *self.conditions.lock().unwrap_or_else(PoisonError::into_inner) = conditions;
    }

    pub(crate) fn conditions(&self) -> Conditions {
        *self.conditions.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn counters(&self) -> &Arc<Counters> {
        &self.counters
    }

    /// Draws the delay of the next message.
    pub(crate) fn delay(&self) -> Duration {
        let conditions = self.conditions();
        let (nanos, slow) = self.world.draw(|random: &mut Random| {
            let slow = random.chance(conditions.slow);
            let longest = if slow { conditions.slow_max } else { conditions.fast_max };
            (random.between(50_000, u64::try_from(longest.as_nanos()).unwrap_or(u64::MAX).max(50_000)), slow)
        });
        if slow {
            self.counters.add(Counter::SlowMessage);
        }
        Duration::from_nanos(nanos)
    }

    pub(crate) fn happens(&self, per_mille: u64, counter: Counter) -> bool {
        let happens = per_mille > 0 && self.world.draw(|random| random.chance(per_mille));
        if happens {
            self.counters.add(counter);
        }
        happens
    }
}

/// A connection of a node. Renewals have their own, which may work while the other one is dead.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Channel {
    /// Everything but renewals.
    Data,
    /// Renewals.
    Renewals,
}

/// The link between one node and the store.
#[derive(Debug, Default)]
pub(crate) struct Link {
    requests_cut: AtomicBool,
    replies_cut: AtomicBool,
    data_cut: AtomicBool,
    /// The data of the old primary that the node talks to. It never receives another commit.
    old_primary: Mutex<Option<Arc<Snapshot>>>,
}

impl Link {
    /// Cuts one direction or both.
    pub(crate) fn cut(&self, requests: bool, replies: bool) {
        self.requests_cut.store(requests, Ordering::Relaxed);
        self.replies_cut.store(replies, Ordering::Relaxed);
    }

    /// Cuts everything but renewals.
    pub(crate) fn cut_data(&self) {
        self.data_cut.store(true, Ordering::Relaxed);
    }

    /// Routes the node to a primary that has been replaced.
    pub(crate) fn route_to_old_primary(&self, old_primary: Snapshot) {
        *lock(&self.old_primary) = Some(Arc::new(old_primary));
    }

    /// The old primary that answers the node, if one does.
    pub(crate) fn old_primary(&self) -> Option<Arc<Snapshot>> {
        let is_cut = self.requests_cut.load(Ordering::Relaxed) || self.replies_cut.load(Ordering::Relaxed);
        lock(&self.old_primary).clone().filter(|_| !is_cut)
    }

    /// Ends all cuts, and routes the node to the current primary.
    pub(crate) fn heal(&self) {
        lock(&self.old_primary).take();
        self.cut(false, false);
        self.data_cut.store(false, Ordering::Relaxed);
    }

    pub(crate) fn is_whole(&self) -> bool {
        self.requests_pass(Channel::Data) && self.replies_pass(Channel::Data)
    }

    pub(crate) fn requests_pass(&self, channel: Channel) -> bool {
        !self.requests_cut.load(Ordering::Relaxed) && self.is_open(channel)
    }

    pub(crate) fn replies_pass(&self, channel: Channel) -> bool {
        !self.replies_cut.load(Ordering::Relaxed) && self.is_open(channel)
    }

    fn is_open(&self, channel: Channel) -> bool {
        let uses_old_primary = lock(&self.old_primary).is_some();
        !uses_old_primary && (channel == Channel::Renewals || !self.data_cut.load(Ordering::Relaxed))
    }
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
