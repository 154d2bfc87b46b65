//! The callers of the lock.

use super::{AGREEING_CALLS_SUCCEED, TIMEOUTS_ARE_TRUE};
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use ha_core::steer::Answer;
use ha_core::{Coordinator, Error, ErrorKind, Grant};

use super::referee::Room;
use super::{Load, Lock, NAME, Scene};
use crate::sim::exceptions::Exception;
use crate::sim::node::Node;

/// The permits of the large semaphore. With so many holders, its processes mirror the queue.
const LARGE: u32 = 24;
/// The weight of a writer. A reader has 1.
const WRITER: u64 = 1_000;
const FOREVER: Duration = Duration::from_secs(3_600);

#[derive(Clone)]
struct Caller {
    load: Arc<Load>,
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
type Guard = Box<dyn Deref<Target = Grant> + Send + Sync>;

pub(super) async fn run(load: Arc<Load>, node: &Node) {
    load.referee().begin(room(load.scene));
    let coordinator = node.connect().await;
    let _guests = node.start_guests(&coordinator);
    let is_first = node.process.index == 0;
    let node = node.with(Caller { load, coordinator });
    match node.own.load.scene {
        Scene::Backlog(lock) if is_first => node.keep_a_backlog(lock).await,
        Scene::Backlog(lock) => node.take_turns(lock, 100).await,
        Scene::Polling(lock) => node.poll(lock).await,
        Scene::Stranger if is_first => node.disagree().await,
        Scene::Stranger => node.crowd(LARGE, 400).await,
        Scene::Settings if is_first => node.change_the_number().await,
        Scene::Settings => {
            // Only a number that was set lets these nodes work together.
            node.rest(1_000, 1_000).await;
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

impl Node<Caller> {
    fn draw_call(&self, lock: Lock, timeout: Option<Duration>) -> Call {
        Call {
            lock,
            weight: self.one_of(&[1, 2, 3]),
            note: format!("request {}", self.below(1_000)),
            timeout,
        }
    }

    /// Makes a call ten times a second. Each waits for three rounds of the others.
    async fn keep_a_backlog(&self, lock: Lock) {
        while self.goes_on() {
            let node = self.clone();
            let call = self.draw_call(lock, Some(Duration::from_millis(1_500)));
            self.spawn(async move { node.wait_and_hold(&call, 100).await });
            self.rest(50, 150).await;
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
            self.spawn(turns);
            self.rest(1, 50).await;
        }
    }

    async fn poll(&self, lock: Lock) {
        self.own.load.referee().begin_waiting(&self.process);
        while self.goes_on() {
            self.rest(25, 75).await;
            self.hold(&self.draw_call(lock, None), 1_000).await;
        }
    }

    /// Asks as no other node does. Each new number has a new engine, which has yet to learn caution.
    async fn disagree(&self) {
        let anchor = Call { weight: 1, ..self.draw_call(Lock::Semaphore(LARGE), Some(FOREVER)) };
        let Ok(Some(anchor)) = self.acquire(&anchor).await else { return };
        self.own.load.referee().granted(self, &self.process);
        for number in (3..).filter(|number| *number != LARGE).take_while(|_| self.goes_on()) {
            let lock = if number % 10 == 0 { Lock::Mutex } else { Lock::Semaphore(number) };
            drop(self.acquire(&self.draw_call(lock, Some(Duration::from_millis(100)))).await);
            self.rest(20, 200).await;
            if !anchor.is_valid() {
                return;
            }
        }
    }

    async fn change_the_number(&self) {
        let steering = self.own.coordinator.steer();
        let pauses = self.plan.options.one_in(2, "semaphore pauses");
        let mut number = LARGE;
        while self.goes_on() {
            self.exceptions.add(Exception::PermitsSet(number));
            self.change_to(number, steering.set_permits(NAME, number)).await;
            if pauses {
                self.change_to(0, steering.pause_semaphore(NAME)).await;
                self.change_to(number, steering.resume_semaphore(NAME)).await;
            }
            number = self.one_of(&[2, 6, LARGE, 2 * LARGE]);
        }
    }

    /// Runs a `command` after which `number` permits are in force, and leaves it at that for a while.
    async fn change_to(&self, number: u32, command: impl Future<Output = Result<Answer, Error>>) {
        self.own.load.referee().begin_change(number.into());
        let answer = command.await;
        if !matches!(answer, Ok(Answer::Done)) {
            let violation = format!("{AGREEING_CALLS_SUCCEED}: cannot change the permits: {answer:?}");
            self.own.load.referee().violation(violation);
        }
        self.own.load.referee().end_change(self.world.now());
        self.rest(1_000, 2_500).await;
    }

    /// Lets calls time out on a mutex that only this node uses.
    async fn time_out_alone(&self) {
        let Ok(mutex) = self.own.coordinator.mutex(&self.process.name) else { return };
        while self.goes_on() {
            if let Ok(guard) = mutex.acquire().await {
                self.own.load.referee().granted(self, &self.process);
                drop(guard.release().await);
            }
            self.process.link.cut(true, true);
            let timeout = Duration::from_millis(self.one_of(&[0, 1_500, 3_000]));
            let answer = mutex.acquire_timeout(timeout).await.map(drop).map_err(|error| error.to_string());
            // The end of the faults heals the link too.
            if !self.is_healed() && !answer.as_ref().is_err_and(|text| !text.contains("it is held")) {
                self.own.load.referee().violation(format!(
                    "{TIMEOUTS_ARE_TRUE}: without a store, a free lock answers {answer:?}"
                ));
            }
            self.process.link.heal();
            self.rest(100, 1_000).await;
        }
    }

    async fn wait_and_hold(&self, call: &Call, longest: u64) {
        self.own.load.referee().begin_waiting(&self.process);
        let guard = self.acquire_and_report(call).await;
        self.own.load.referee().end_waiting(&self.process);
        self.work(guard, longest).await;
    }

    async fn hold(&self, call: &Call, longest: u64) {
        if let Some(guard) = self.acquire_and_report(call).await {
            self.work(Some(guard), longest).await;
        }
    }

    /// Keeps `guard` for up to `longest` milliseconds. Without one, this is the pause after a failure.
    async fn work(&self, guard: Option<Guard>, longest: u64) {
        self.rest(longest / 2, longest).await;
        drop(guard);
    }

    async fn acquire_and_report(&self, call: &Call) -> Option<Guard> {
        let answer = self.acquire(call).await;
        let mut referee = self.own.load.referee();
        match answer {
            Ok(guard) => {
                let guard = guard?;
                referee.granted(self, &self.process);
                return Some(guard);
            }
            Err(error) if error.kind() == ErrorKind::Timeout => {}
            Err(error)
                if error.kind() == ErrorKind::InvalidInput
                    && referee.may_be_too_heavy(call.weight.into(), self.world.now()) => {}
            Err(error) => referee
                .violation(format!("{AGREEING_CALLS_SUCCEED}: a call has failed with {:?}", error.kind())),
        }
        None
    }

    async fn acquire(&self, Call { lock, weight, note, timeout }: &Call) -> Result<Option<Guard>, Error> {
        let node = &self.own.coordinator;
        let mutex = || node.mutex(NAME)?.note(note);
        let rw_lock = || node.rw_lock(NAME)?.note(note);
        let semaphore = |permits| node.semaphore(NAME, permits)?.note(note);
        Ok(match (*lock, *timeout) {
            (Lock::Mutex, Some(timeout)) => Some(boxed(mutex()?.acquire_timeout(timeout).await?)),
            (Lock::Mutex, None) => mutex()?.try_acquire().await?.map(boxed),
            (Lock::ReadWrite, Some(timeout)) if *weight == 1 => {
                Some(boxed(rw_lock()?.read_timeout(timeout).await?))
            }
            (Lock::ReadWrite, None) if *weight == 1 => rw_lock()?.try_read().await?.map(boxed),
            (Lock::ReadWrite, Some(timeout)) => Some(boxed(rw_lock()?.write_timeout(timeout).await?)),
            (Lock::ReadWrite, None) => rw_lock()?.try_write().await?.map(boxed),
            (Lock::Semaphore(of), Some(timeout)) => {
                Some(boxed(semaphore(of)?.acquire_many_timeout(*weight, timeout).await?))
            }
            (Lock::Semaphore(of), None) => semaphore(of)?.try_acquire_many(*weight).await?.map(boxed),
        })
    }
}

fn boxed(guard: impl Deref<Target = Grant> + Send + Sync + 'static) -> Guard {
    Box::new(guard)
}
