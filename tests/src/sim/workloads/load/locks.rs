//! The callers of the lock.

use std::sync::Arc;
use std::time::Duration;

use ha_core::steer::Answer;
use ha_core::{Coordinator, Error, ErrorKind, Grant};

use super::referee::Room;
use super::{Load, Lock, NAME, Scene, pause};
use crate::sim::world::cluster::{Cluster, Process};

/// The permits of the large semaphore. With so many holders, its processes mirror the queue.
const LARGE: u32 = 24;
/// The weight of a writer. A reader has 1.
const WRITER: u64 = 1_000;
const FOREVER: Duration = Duration::from_secs(3_600);

/// A node with its coordinator.
#[derive(Clone)]
struct Node {
    load: Arc<Load>,
    cluster: Arc<Cluster>,
    process: Process,
    coordinator: Coordinator,
}

/// One call for a share. Without a timeout it is a try.
struct Call {
    lock: Lock,
    weight: u32,
    note: String,
    timeout: Option<Duration>,
}

/// A guard of any kind.
struct Guard {
    grant: Grant,
    weight: u64,
    _held: Box<dyn Send + Sync>,
}

pub(super) async fn run(load: Arc<Load>, cluster: Arc<Cluster>, process: Process) {
    load.referee().begin(room(load.scene));
    let coordinator = cluster.connect(&process).await;
    let is_first = process.index == 0;
    let node = Node { load, cluster, process, coordinator };
    match node.load.scene {
        Scene::Backlog(lock) if is_first => node.keep_a_backlog(lock).await,
        Scene::Backlog(lock) => node.take_turns(lock, 100).await,
        Scene::Polling(lock) => node.poll(lock).await,
        Scene::Stranger if is_first => node.disagree().await,
        Scene::Stranger => node.crowd(LARGE, 400).await,
        Scene::Settings if is_first => node.change_the_number().await,
        Scene::Settings => {
            // Only a number that was set lets these nodes work together.
            pause(&node.cluster, 1_000, 1_000).await;
            node.crowd(1 + node.process.index as u32, 3_000).await;
        }
        Scene::Outage => node.time_out_alone().await,
        Scene::Hangs | Scene::Withheld { .. } => {}
    }
    // Keep the session open. The callers finish their turns, and then it must own no entry.
    std::future::pending::<()>().await;
}

fn room(scene: Scene) -> Room {
    let (lock, is_ordered) = match scene {
        Scene::Backlog(lock) => (lock, true),
        Scene::Polling(lock) => (lock, false),
        Scene::Outage => return Room::of_lock(u64::MAX, u64::MAX / 2, None),
        _ => (Lock::Semaphore(LARGE), false),
    };
    let (number, heaviest, shares) = match lock {
        Lock::Mutex => (1, 1, 1),
        Lock::ReadWrite => (WRITER, WRITER, 2),
        Lock::Semaphore(permits) => (permits.into(), 3, 3),
    };
    Room::of_lock(number, heaviest, is_ordered.then_some(2 * shares))
}

impl Node {
    fn goes_on(&self) -> bool {
        self.cluster.goes_on(self.cluster.recorder.start())
    }

    fn draw_call(&self, lock: Lock, timeout: Option<Duration>) -> Call {
        let (weight, number) = self.cluster.world.draw(|random| (random.between(1, 3), random.below(1_000)));
        Call { lock, weight: weight as u32, note: format!("request {number}"), timeout }
    }

    /// Makes a call ten times a second. Each waits for three rounds of the others.
    async fn keep_a_backlog(&self, lock: Lock) {
        while self.goes_on() {
            let node = self.clone();
            let call = self.draw_call(lock, Some(Duration::from_millis(1_500)));
            self.cluster.spawn(&self.process, async move { node.wait_and_hold(&call, 100).await });
            pause(&self.cluster, 50, 150).await;
        }
    }

    async fn take_turns(&self, lock: Lock, longest: u64) {
        while self.goes_on() {
            self.wait_and_hold(&self.draw_call(lock, Some(FOREVER)), longest).await;
        }
    }

    /// Runs eight callers of the semaphore, which pass `permits`.
    async fn crowd(&self, permits: u32, longest: u64) {
        for _ in 0..8 {
            let node = self.clone();
            let turns = async move { node.take_turns(Lock::Semaphore(permits), longest).await };
            self.cluster.spawn(&self.process, turns);
            pause(&self.cluster, 1, 50).await;
        }
    }

    async fn poll(&self, lock: Lock) {
        self.load.referee().begin_waiting(&self.process);
        while self.goes_on() {
            pause(&self.cluster, 25, 75).await;
            self.hold(&self.draw_call(lock, None), 1_000).await;
        }
    }

    /// Asks as no other node does. Each new number has a new engine, which has yet to learn caution.
    async fn disagree(&self) {
        let anchor = Call { weight: 1, ..self.draw_call(Lock::Semaphore(LARGE), Some(FOREVER)) };
        let Ok(Some(anchor)) = self.acquire(&anchor).await else { return };
        self.load.referee().granted(&self.cluster, &self.process, anchor.grant.clone(), anchor.weight);
        for number in (3..).filter(|number| *number != LARGE).take_while(|_| self.goes_on()) {
            let lock = if number % 10 == 0 { Lock::Mutex } else { Lock::Semaphore(number) };
            drop(self.acquire(&self.draw_call(lock, Some(Duration::from_millis(100)))).await);
            pause(&self.cluster, 20, 200).await;
            if !anchor.grant.is_valid() {
                return;
            }
        }
    }

    async fn change_the_number(&self) {
        let mut number = LARGE;
        while self.goes_on() {
            self.load.referee().begin_change(number.into());
            let answer = self.coordinator.steer().set_permits(NAME, number).await;
            if !matches!(answer, Ok(Answer::Done)) {
                self.load.referee().violation(format!("J4: cannot set the permits: {answer:?}"));
            }
            self.load.referee().end_change(self.cluster.world.now());
            pause(&self.cluster, 1_000, 2_500).await;
            number = self.cluster.world.draw(|random| [2, 6, LARGE, 2 * LARGE][random.below(4) as usize]);
        }
    }

    /// Lets calls time out on a mutex that only this node uses.
    async fn time_out_alone(&self) {
        let Ok(mutex) = self.coordinator.mutex(&self.process.name) else { return };
        while self.goes_on() {
            if let Ok(guard) = mutex.acquire().await {
                self.load.referee().granted(&self.cluster, &self.process, guard.grant(), 1);
                drop(guard.release().await);
            }
            self.process.link.cut(true, true);
            let timeout = Duration::from_millis(self.cluster.world.draw(|random| random.below(3) * 1_500));
            let answer = mutex.acquire_timeout(timeout).await.map(drop).map_err(|error| error.to_string());
            // The end of the faults heals the link too.
            if !self.cluster.is_healed() && !answer.as_ref().is_err_and(|text| !text.contains("it is held")) {
                self.load.referee().violation(format!("J5: without a store, a free lock answers {answer:?}"));
            }
            self.process.link.heal();
            pause(&self.cluster, 100, 1_000).await;
        }
    }

    async fn wait_and_hold(&self, call: &Call, longest: u64) {
        self.load.referee().begin_waiting(&self.process);
        let guard = self.acquire_and_report(call).await;
        self.load.referee().end_waiting(&self.process);
        self.work(guard, longest).await;
    }

    async fn hold(&self, call: &Call, longest: u64) {
        if let Some(guard) = self.acquire_and_report(call).await {
            self.work(Some(guard), longest).await;
        }
    }

    /// Keeps `guard` for up to `longest` milliseconds. Without one, this is the pause after a failure.
    async fn work(&self, guard: Option<Guard>, longest: u64) {
        pause(&self.cluster, longest / 2, longest).await;
        drop(guard);
    }

    async fn acquire_and_report(&self, call: &Call) -> Option<Guard> {
        let answer = self.acquire(call).await;
        let mut referee = self.load.referee();
        match answer {
            Ok(guard) => {
                let guard = guard?;
                referee.granted(&self.cluster, &self.process, guard.grant.clone(), guard.weight);
                return Some(guard);
            }
            Err(error) if error.kind() == ErrorKind::Timeout => {}
            Err(error)
                if error.kind() == ErrorKind::InvalidInput
                    && referee.may_be_too_heavy(call.weight.into(), self.cluster.world.now()) => {}
            Err(error) => referee.violation(format!("J4: a call has failed with {:?}", error.kind())),
        }
        None
    }

    async fn acquire(&self, Call { lock, weight, note, timeout }: &Call) -> Result<Option<Guard>, Error> {
        let node = &self.coordinator;
        Ok(match *lock {
            Lock::Mutex => {
                let mutex = node.mutex(NAME)?.note(note)?;
                let guard = match timeout {
                    Some(timeout) => Some(mutex.acquire_timeout(*timeout).await?),
                    None => mutex.try_acquire().await?,
                };
                guard.map(|guard| Guard::of(guard, 1))
            }
            Lock::ReadWrite => {
                let lock = node.rw_lock(NAME)?.note(note)?;
                match (*weight == 1, timeout) {
                    (true, Some(timeout)) => Some(Guard::of(lock.read_timeout(*timeout).await?, 1)),
                    (true, None) => lock.try_read().await?.map(|guard| Guard::of(guard, 1)),
                    (false, Some(timeout)) => Some(Guard::of(lock.write_timeout(*timeout).await?, WRITER)),
                    (false, None) => lock.try_write().await?.map(|guard| Guard::of(guard, WRITER)),
                }
            }
            Lock::Semaphore(permits) => {
                let semaphore = node.semaphore(NAME, permits)?.note(note)?;
                let guard = match timeout {
                    Some(timeout) => Some(semaphore.acquire_many_timeout(*weight, *timeout).await?),
                    None => semaphore.try_acquire_many(*weight).await?,
                };
                guard.map(|guard| Guard::of(guard, (*weight).into()))
            }
        })
    }
}

impl Guard {
    fn of(guard: impl std::ops::Deref<Target = Grant> + Send + Sync + 'static, weight: u64) -> Self {
        Self { grant: Grant::clone(&guard), weight, _held: Box::new(guard) }
    }
}
