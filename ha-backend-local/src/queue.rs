//! What waits for the write lock of the database, and those who wait for it to be done.

use std::collections::VecDeque;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::sync::{Arc, Condvar, Mutex, OnceLock, PoisonError};
use std::time::Duration;
use std::{hint, io, thread};

use ha_core::backend::lock;
use ha_core::runtime::{Runtime, within};
use ha_core::{Error, ErrorKind};
use rustix::event::{EventfdFlags, eventfd};
use tokio::sync::oneshot;

use crate::clock::MachineClock;
use crate::error::Failure;
use crate::read::ReadConnection;
use crate::txn::WriteTxn;

/// A step that waits to be done, or was done and waits for the commit of its batch.
pub(crate) trait Job: Send {
    /// Does it. Can be done again after a rollback.
    fn run(&mut self, transaction: &mut WriteTxn<'_>) -> Result<(), rusqlite::Error>;

    /// Tells whoever waits what became of it; `failed` if its batch was rolled back.
    fn answer(self: Box<Self>, failed: Option<Error>);
}

/// Why nothing is taken any more.
#[derive(Clone, Debug)]
pub(crate) struct Refusal {
    pub(crate) kind: ErrorKind,
    pub(crate) reason: String,
}

impl Refusal {
    /// What `error` says, for all who come after it.
    pub(crate) fn of(error: &Error) -> Self {
        Self { kind: error.kind(), reason: error.to_string() }
    }

    /// The error for `operation`.
    pub(crate) fn error(&self, operation: &'static str) -> Error {
        Error::new(self.kind, operation).because(&self.reason)
    }
}

#[derive(Default)]
struct Waiting {
    jobs: VecDeque<(u64, Box<dyn Job>)>,
    next: u64,
    refusal: Option<Refusal>,
    stopped: bool,
}

/// The jobs of one process for one store.
pub(crate) struct WriteQueue {
    clock: MachineClock,
    waiting: Mutex<Waiting>,
    arrived: Condvar,
}

impl std::fmt::Debug for WriteQueue {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Queue").field("jobs", &lock(&self.waiting).jobs.len()).finish_non_exhaustive()
    }
}

impl WriteQueue {
    pub(crate) fn new(clock: MachineClock) -> Self {
        Self { clock, waiting: Mutex::default(), arrived: Condvar::new() }
    }

    /// Adds a job that answers with what `run` returns. What `unwanted` gets is the result that nobody waited for to the end.
    pub(crate) fn submit<T: Send + 'static>(
        self: &Arc<Self>,
        operation: &'static str,
        run: impl FnMut(&mut WriteTxn<'_>) -> Result<T, Failure> + Send + 'static,
        on_abandoned: Option<OnAbandoned<T>>,
    ) -> Result<Reply<T>, Error> {
        let (answer, receiver) = oneshot::channel();
        let job = TypedJob { run, done: None, answer, operation, on_abandoned: on_abandoned.clone() };
        let mut waiting = lock(&self.waiting);
        if let Some(refusal) = &waiting.refusal {
            return Err(refusal.error(operation));
        }
        waiting.next += 1;
        let id = waiting.next;
        waiting.jobs.push_back((id, Box::new(job)));
        drop(waiting);
        self.arrived.notify_one();
        Ok(Reply { writes: Arc::clone(self), id, operation, receiver, on_abandoned })
    }

    /// Waits until there is something to do. False once there is nothing and never will be: nobody can ask any more, or everybody is refused.
    pub(crate) fn wait(&self) -> bool {
        let has_come = || (!lock(&self.waiting).jobs.is_empty()).then_some(());
        if spin_for(self.clock, has_come).is_some() {
            return true;
        }
        let mut waiting = lock(&self.waiting);
        while waiting.jobs.is_empty() {
            if waiting.stopped || waiting.refusal.is_some() {
                return false;
            }
            waiting = self.arrived.wait(waiting).unwrap_or_else(PoisonError::into_inner);
        }
        true
    }

    /// Takes the oldest jobs, at most so many.
    pub(crate) fn take(&self, limit: usize) -> Vec<Box<dyn Job>> {
        let mut waiting = lock(&self.waiting);
        let count = waiting.jobs.len().min(limit);
        waiting.jobs.drain(..count).map(|(_, job)| job).collect()
    }

    /// Refuses everything that waits, and all that comes.
    pub(crate) fn refuse(&self, refusal: &Refusal) {
        let jobs = {
            let mut waiting = lock(&self.waiting);
            waiting.refusal.get_or_insert_with(|| refusal.clone());
            std::mem::take(&mut waiting.jobs)
        };
        // Whoever serves it would keep files open that are not the store any more.
        self.arrived.notify_one();
        for (_, job) in jobs {
            job.answer(Some(refusal.error("use the local store")));
        }
    }

    /// Lets the thread that serves it end once everything is done.
    pub(crate) fn stop(&self) {
        lock(&self.waiting).stopped = true;
        self.arrived.notify_one();
    }

    /// Takes a job back. False if it was begun.
    fn withdraw(&self, id: u64) -> bool {
        let mut waiting = lock(&self.waiting);
        let Ok(at) = waiting.jobs.binary_search_by_key(&id, |(id, _)| *id) else { return false };
        waiting.jobs.remove(at).is_some()
    }
}

/// What is done with a result that nobody waited for.
pub(crate) type OnAbandoned<T> = Arc<dyn Fn(T) + Send + Sync>;

struct TypedJob<T, F> {
    run: F,
    done: Option<Result<T, Error>>,
    answer: oneshot::Sender<Result<T, Error>>,
    operation: &'static str,
    on_abandoned: Option<OnAbandoned<T>>,
}

impl<T, F> Job for TypedJob<T, F>
where
    T: Send,
    F: FnMut(&mut WriteTxn<'_>) -> Result<T, Failure> + Send,
{
    fn run(&mut self, transaction: &mut WriteTxn<'_>) -> Result<(), rusqlite::Error> {
        self.done = Some(match (self.run)(transaction) {
            Ok(result) => Ok(result),
            Err(Failure::Refused(error)) => Err(error),
            Err(Failure::Database(error)) => return Err(error),
        });
        Ok(())
    }

    fn answer(self: Box<Self>, failed: Option<Error>) {
        let refused = || Error::new(ErrorKind::Unavailable, self.operation).because("it was not begun");
        let result = match failed {
            Some(error) => Err(error),
            None => self.done.unwrap_or_else(|| Err(refused())),
        };
        if let (Err(Ok(result)), Some(on_abandoned)) = (self.answer.send(result), &self.on_abandoned) {
            on_abandoned(result);
        }
    }
}

/// What a job is going to answer.
#[must_use = "a job is done all the same, but nobody hears of it"]
pub(crate) struct Reply<T> {
    writes: Arc<WriteQueue>,
    id: u64,
    operation: &'static str,
    receiver: oneshot::Receiver<Result<T, Error>>,
    on_abandoned: Option<OnAbandoned<T>>,
}

impl<T> Reply<T> {
    /// Waits for the answer, and for the job to be begun at most `patience`: then it is taken back, and the error is what `explain` says.
    pub(crate) async fn within(
        mut self,
        runtime: &dyn Runtime,
        patience: Duration,
        explain: impl FnOnce() -> Error,
    ) -> Result<T, Error> {
        if let Some(answer) = spin_for(self.writes.clock, || self.receiver.try_recv().ok()) {
            return answer;
        }
        let answer = match within(runtime, patience, &mut self.receiver).await {
            Some(answer) => answer,
            None if self.writes.withdraw(self.id) => return Err(explain()),
            None => (&mut self.receiver).await,
        };
        answer.unwrap_or_else(|_gone| {
            Err(Error::new(ErrorKind::Unavailable, self.operation)
                .because("the thread of the local store has ended; open a new session"))
        })
    }

    /// Waits for the answer at most `patience`; the job is done all the same.
    pub(crate) async fn within_or_detach(
        mut self,
        runtime: &dyn Runtime,
        patience: Duration,
        explain: impl FnOnce() -> Error,
    ) -> Result<T, Error> {
        let answer = within(runtime, patience, &mut self.receiver).await;
        answer.and_then(Result::ok).unwrap_or_else(|| Err(explain()))
    }
}

impl<T> Drop for Reply<T> {
    /// A result that is here already, and that nobody takes any more.
    fn drop(&mut self) {
        self.receiver.close();
        if let (Some(on_abandoned), Ok(Ok(result))) = (&self.on_abandoned, self.receiver.try_recv()) {
            on_abandoned(result);
        }
    }
}

/// A question: runs on the thread of the reader.
pub(crate) type ReadRequest = Box<dyn FnOnce(&mut ReadConnection) + Send>;

/// What the thread of the reader finds when it wakes up.
#[derive(Default)]
pub(crate) struct ReadWork {
    pub(crate) requests: Vec<ReadRequest>,
    /// This process has committed something.
    pub(crate) committed: bool,
    /// Some watch wants a snapshot.
    pub(crate) wanted: bool,
    /// Nobody asks any more.
    pub(crate) stopped: bool,
}

/// Questions, and the descriptor that wakes whoever answers them.
pub(crate) struct ReadQueue {
    work: Mutex<ReadWork>,
    event: OwnedFd,
}

impl std::fmt::Debug for ReadQueue {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Inbox").field("questions", &lock(&self.work).requests.len()).finish_non_exhaustive()
    }
}

impl ReadQueue {
    /// An empty one.
    pub(crate) fn new() -> io::Result<Self> {
        let event = eventfd(0, EventfdFlags::NONBLOCK | EventfdFlags::CLOEXEC)?;
        Ok(Self { work: Mutex::default(), event })
    }

    /// Asks the reader. False if there is none any more.
    pub(crate) fn ask(&self, request: ReadRequest) -> bool {
        {
            let mut work = lock(&self.work);
            if work.stopped {
                return false;
            }
            work.requests.push(request);
        }
        self.wake();
        true
    }

    /// This process has committed something.
    pub(crate) fn committed(&self) {
        lock(&self.work).committed = true;
        self.wake();
    }

    /// Some watch wants a snapshot.
    pub(crate) fn want(&self) {
        lock(&self.work).wanted = true;
        self.wake();
    }

    /// Lets the reader end.
    pub(crate) fn stop(&self) {
        lock(&self.work).stopped = true;
        self.wake();
    }

    /// What becomes readable when there is something.
    pub(crate) fn descriptor(&self) -> BorrowedFd<'_> {
        self.event.as_fd()
    }

    /// Whether nobody asks any more.
    pub(crate) fn is_stopped(&self) -> bool {
        lock(&self.work).stopped
    }

    /// Takes what is there.
    pub(crate) fn take(&self) -> ReadWork {
        self.quiet();
        let mut work = lock(&self.work);
        let stopped = work.stopped;
        ReadWork { stopped, ..std::mem::replace(&mut *work, ReadWork { stopped, ..ReadWork::default() }) }
    }

    /// Lets the descriptor be readable no more until something else comes.
    pub(crate) fn quiet(&self) {
        // Nothing to read is fine.
        rustix::io::read(&self.event, &mut [0; 8]).ok();
    }

    fn wake(&self) {
        // It is full when it was written 2^64 times without being read, and wakes then too.
        rustix::io::write(&self.event, &1_u64.to_ne_bytes()).ok();
    }
}

/// About what a commit takes. A thread of an async runtime waits so as well, so it is no more than that.
const SPIN: Duration = Duration::from_micros(60);

/// What `look` finds within a moment. Looks once where there is no other processor that could bring it meanwhile.
fn spin_for<T>(clock: MachineClock, mut check: impl FnMut() -> Option<T>) -> Option<T> {
    let until = clock.now() + SPIN;
    loop {
        let found = check();
        if found.is_some() || !has_other_processors() || clock.now() >= until {
            return found;
        }
        (0..16).for_each(|_| hint::spin_loop());
    }
}

fn has_other_processors() -> bool {
    static PROCESSORS: OnceLock<usize> = OnceLock::new();
    *PROCESSORS.get_or_init(|| thread::available_parallelism().map_or(1, usize::from)) > 1
}

#[cfg(test)]
mod tests {
    use super::{SPIN, spin_for};
    use crate::clock::MachineClock;

    #[test]
    fn what_is_there_is_found_at_once_and_what_does_not_come_is_not_waited_for() {
        let clock = MachineClock::find().unwrap();
        let mut checks = 0;
        let mut check = |enough: u32| {
            checks += 1;
            (checks >= enough).then_some(checks)
        };
        assert_eq!(spin_for(clock, || check(1)), Some(1));
        let started = clock.now();
        assert_eq!(spin_for(clock, || check(u32::MAX)), None);
        assert!(super::has_other_processors() == (started.until(clock.now()) >= SPIN));
    }
}
