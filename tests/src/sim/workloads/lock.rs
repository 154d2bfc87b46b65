//! The callers of all nodes contend for a mutex, a read-write lock and the permits of a semaphore.

use std::sync::Arc;

use async_trait::async_trait;
use ha_core::lock::{Mutex, MutexGuard, ReadGuard, RwLock, Semaphore, SemaphoreGuard, WriteGuard};
use ha_core::{Coordinator, Error, Grant};

use crate::history::{EndReason, Recipe};
use crate::sim::counters::Counter;
use crate::sim::node::{BRIEFLY, Node};
use crate::sim::options::Options;
use crate::sim::workload::{Collections, Workload};
use crate::sim::world::cluster::Cluster;

const MUTEX: &str = "deploy";
const RW_LOCK: &str = "config";
const SEMAPHORE: &str = "jobs";
const PERMITS: u32 = 3;
/// The largest number of simultaneous readers in the history.
const READERS: u64 = 1_000;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Mutex,
    RwLock,
    Semaphore,
}

/// The callers take these kinds in turn.
struct Locks(&'static [Kind]);

pub(crate) fn new(options: &Options) -> Arc<dyn Workload> {
    let all = &[Kind::Mutex, Kind::RwLock, Kind::Semaphore];
    Arc::new(Locks(options.one_of("locks", &[&all[..1], &all[1..], all])))
}

#[async_trait]
impl Workload for Locks {
    fn collections(&self) -> Collections {
        &[&["lock", MUTEX], &["lock", RW_LOCK], &["lock", SEMAPHORE]]
    }

    async fn serve(self: Arc<Self>, node: Node, coordinator: Coordinator) -> Result<(), Error> {
        let node = node.with(Handles {
            mutex: coordinator.mutex(MUTEX)?,
            rw_lock: coordinator.rw_lock(RW_LOCK)?,
            semaphore: coordinator.semaphore(SEMAPHORE, PERMITS)?,
        });
        for kind in self.0.iter().cycle().skip(node.process.index).take(node.plan.callers) {
            node.spawn(node.clone().take_turns(*kind));
        }
        Ok(())
    }

    fn finish(self: Arc<Self>, cluster: &Arc<Cluster>) {
        cluster.find_leftovers(self.collections());
    }
}

#[derive(Clone)]
struct Handles {
    mutex: Mutex,
    rw_lock: RwLock,
    semaphore: Semaphore,
}

enum Guard {
    Mutex(MutexGuard),
    Read(ReadGuard),
    Write(WriteGuard),
    Permits(SemaphoreGuard),
}

impl Kind {
    fn in_history(self) -> (Recipe, &'static str) {
        match self {
            Self::Mutex => (Recipe::Mutex, MUTEX),
            Self::RwLock => (Recipe::Shared, RW_LOCK),
            Self::Semaphore => (Recipe::Shared, SEMAPHORE),
        }
    }
}

impl Guard {
    fn grant(&self) -> &Grant {
        match self {
            Self::Mutex(guard) => guard,
            Self::Read(guard) => guard,
            Self::Write(guard) => guard,
            Self::Permits(guard) => guard,
        }
    }

    /// The weight of a share, and the total number of permits.
    fn share(&self) -> Option<(u64, u64)> {
        match self {
            Self::Mutex(_) => None,
            Self::Read(_) => Some((1, READERS)),
            Self::Write(_) => Some((READERS, READERS)),
            Self::Permits(guard) => Some((guard.weight().into(), PERMITS.into())),
        }
    }

    async fn release(self) -> Result<(), Error> {
        match self {
            Self::Mutex(guard) => guard.release().await,
            Self::Read(guard) => guard.release().await,
            Self::Write(guard) => guard.release().await,
            Self::Permits(guard) => guard.release().await,
        }
    }
}

impl Node<Handles> {
    async fn take_turns(self, kind: Kind) {
        let (recipe, name) = kind.in_history();
        while self.goes_on() {
            // Some callers lock again at once, so that their process queues for them in advance.
            if kind != Kind::Mutex || self.chance(500) {
                self.rest(0, 400).await;
            }
            let cancel = self.draw_cancel(self.millis(0, 750));
            if let Some((call, guard)) = self.ask_for(recipe, name, cancel, self.acquire(kind)).await {
                self.hold(kind, call, guard).await;
            }
        }
    }

    /// Tries, waits for a while, or waits without a limit.
    async fn acquire(&self, kind: Kind) -> Result<Option<Guard>, Error> {
        let Handles { mutex, rw_lock, semaphore } = &self.own;
        let wait = self.millis(0, 3_000);
        let weight = self.one_of(&[1, 2, PERMITS]);
        Ok(match (kind, self.below(10)) {
            (Kind::Mutex, 0 | 1) => mutex.try_acquire().await?.map(Guard::Mutex),
            (Kind::Mutex, 2..=4) => Some(Guard::Mutex(mutex.acquire_timeout(wait).await?)),
            (Kind::Mutex, _) => Some(Guard::Mutex(mutex.acquire().await?)),
            (Kind::RwLock, 0) => rw_lock.try_read().await?.map(Guard::Read),
            (Kind::RwLock, 1) => rw_lock.try_write().await?.map(Guard::Write),
            (Kind::RwLock, 2) => Some(Guard::Read(rw_lock.read_timeout(wait).await?)),
            (Kind::RwLock, 3) => Some(Guard::Write(rw_lock.write_timeout(wait).await?)),
            (Kind::RwLock, 4..=6) => Some(Guard::Write(rw_lock.write().await?)),
            (Kind::RwLock, _) => Some(Guard::Read(rw_lock.read().await?)),
            (Kind::Semaphore, 0 | 1) => semaphore.try_acquire_many(weight).await?.map(Guard::Permits),
            (Kind::Semaphore, 2..=4) => {
                Some(Guard::Permits(semaphore.acquire_many_timeout(weight, wait).await?))
            }
            (Kind::Semaphore, _) => Some(Guard::Permits(semaphore.acquire_many(weight).await?)),
        })
    }

    async fn hold(&self, kind: Kind, call: u64, guard: Guard) {
        let number = self.work(kind, call, &guard).await;
        match guard {
            Guard::Write(guard) if self.chance(300) => {
                self.recorder.ended(number, EndReason::Released);
                let downgrade = async { Ok(Some(Guard::Read(guard.downgrade().await?))) };
                let cancel = self.draw_cancel(BRIEFLY);
                if let Some((call, guard)) = self.ask_for(Recipe::Shared, RW_LOCK, cancel, downgrade).await {
                    self.counters.add(Counter::Downgraded);
                    let number = self.work(kind, call, &guard).await;
                    self.give_back(number, guard, Guard::release).await;
                }
            }
            guard => self.give_back(number, guard, Guard::release).await,
        }
    }

    /// Records the grant and works under it. Returns its number.
    async fn work(&self, kind: Kind, call: u64, guard: &Guard) -> u64 {
        let (recipe, name) = kind.in_history();
        let number = self.granted(call, recipe, name, guard.grant());
        if let Some((weight, permits)) = guard.share() {
            self.recorder.shares(&self.process, number, weight, permits);
        }
        for _ in 0..self.below(if kind == Kind::Mutex { 4 } else { 3 }) {
            if !self.work_under(guard.grant()).await {
                break;
            }
            // Tokens do not fence shared holders from each other.
            if matches!(guard, Guard::Mutex(_) | Guard::Write(_)) {
                self.write(name, guard.grant());
            }
        }
        number
    }
}
