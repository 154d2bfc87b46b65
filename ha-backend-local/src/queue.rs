//! The queues through which sessions hand requests to the writer thread and the reader thread.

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

/// A write that waits to be run, or has run and waits for the commit of its batch.
pub(crate) trait Job: Send {
    /// Runs the job. It can run again after a rollback.
    fn run(&mut self, transaction: &mut WriteTxn<'_>) -> Result<(), rusqlite::Error>;

    /// Whether its batch has to be flushed.
    fn is_lasting(&self) -> bool;

    /// Answers the caller. `failed` is the error of a batch that was rolled back.
    fn answer(self: Box<Self>, failed: Option<Error>);
}

/// Why the write queue takes no more jobs.
#[derive(Clone, Debug)]
pub(crate) struct Refusal {
    pub(crate) kind: ErrorKind,
    pub(crate) reason: String,
}

impl Refusal {
    /// Keeps the kind and the text of `error`, for all later requests.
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

/// The jobs that wait for the writer thread.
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

    /// Adds a job that answers with the result of `run`. `on_abandoned` gets the result if the
    /// caller has stopped waiting.
    pub(crate) fn submit<T: Send + 'static>(
        self: &Arc<Self>,
        operation: &'static str,
        run: impl FnMut(&mut WriteTxn<'_>) -> Result<T, Failure> + Send + 'static,
        on_abandoned: Option<OnAbandoned<T>>,
    ) -> Result<Reply<T>, Error> {
        self.submit_with(operation, false, run, on_abandoned)
    }

    /// Like [`submit`](Self::submit), for a job that may be [lasting](Job::is_lasting).
    pub(crate) fn submit_with<T: Send + 'static>(
        self: &Arc<Self>,
        operation: &'static str,
        is_lasting: bool,
        run: impl FnMut(&mut WriteTxn<'_>) -> Result<T, Failure> + Send + 'static,
        on_abandoned: Option<OnAbandoned<T>>,
    ) -> Result<Reply<T>, Error> {
        let (answer, receiver) = oneshot::channel();
        let job =
            TypedJob { run, is_lasting, done: None, answer, operation, on_abandoned: on_abandoned.clone() };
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

    /// Waits for a job. Returns false once the queue is empty, and is stopped or refuses all jobs.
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

    /// Whether one of the `limit` oldest jobs is lasting.
    pub(crate) fn has_lasting(&self, limit: usize) -> bool {
        lock(&self.waiting).jobs.iter().take(limit).any(|(_, job)| job.is_lasting())
    }

    /// Takes at most `limit` of the oldest jobs. For a batch that is not flushed, it stops at a lasting one.
    pub(crate) fn take(&self, limit: usize, is_flushed: bool) -> Vec<Box<dyn Job>> {
        let mut waiting = lock(&self.waiting);
        let count =
            waiting.jobs.iter().take(limit).take_while(|(_, job)| is_flushed || !job.is_lasting()).count();
        waiting.jobs.drain(..count).map(|(_, job)| job).collect()
    }

    /// Refuses all queued and all later jobs.
    pub(crate) fn refuse(&self, refusal: &Refusal) {
        let jobs = {
            let mut waiting = lock(&self.waiting);
            waiting.refusal.get_or_insert_with(|| refusal.clone());
            std::mem::take(&mut waiting.jobs)
        };
        // The writer has to end, or it would keep the old files open.
        self.arrived.notify_one();
        for (_, job) in jobs {
            job.answer(Some(refusal.error("use the local store")));
        }
    }

    /// Lets the writer end once the queue is empty.
    pub(crate) fn stop(&self) {
        lock(&self.waiting).stopped = true;
        self.arrived.notify_one();
    }

    /// Takes a job back. Returns false if the writer has begun it.
    fn withdraw(&self, id: u64) -> bool {
        let mut waiting = lock(&self.waiting);
        let Ok(at) = waiting.jobs.binary_search_by_key(&id, |(id, _)| *id) else { return false };
        waiting.jobs.remove(at).is_some()
    }
}

/// Handles a result whose caller has stopped waiting.
pub(crate) type OnAbandoned<T> = Arc<dyn Fn(T) + Send + Sync>;

struct TypedJob<T, F> {
    run: F,
    is_lasting: bool,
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

    fn is_lasting(&self) -> bool {
        self.is_lasting
    }

    fn answer(self: Box<Self>, failed: Option<Error>) {
        let refused =
            || Error::new(ErrorKind::Unavailable, self.operation).because("the writer did not run it");
        let result = match failed {
            Some(error) => Err(error),
            None => self.done.unwrap_or_else(|| Err(refused())),
        };
        let sent = self.answer.send(result);
        if let Err(Ok(result)) = sent
            && let Some(on_abandoned) = &self.on_abandoned
        {
            on_abandoned(result);
        }
    }
}

/// The pending answer of a job.
#[must_use = "the job runs even if its reply is dropped"]
pub(crate) struct Reply<T> {
    writes: Arc<WriteQueue>,
    id: u64,
    operation: &'static str,
    receiver: oneshot::Receiver<Result<T, Error>>,
    on_abandoned: Option<OnAbandoned<T>>,
}

impl<T> Reply<T> {
    /// Waits for the answer. If the writer has not begun the job within `patience`, it withdraws
    /// the job and returns the error of `explain`.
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

    /// Waits for the answer for at most `patience`. The job stays queued after that.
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
    /// Hands a result that has arrived unread to `on_abandoned`.
    fn drop(&mut self) {
        self.receiver.close();
        if let Ok(Ok(result)) = self.receiver.try_recv()
            && let Some(on_abandoned) = &self.on_abandoned
        {
            on_abandoned(result);
        }
    }
}

/// A request that runs on the reader thread.
pub(crate) type ReadRequest = Box<dyn FnOnce(&mut ReadConnection) + Send>;

/// What the reader thread finds when it wakes up.
#[derive(Default)]
pub(crate) struct ReadWork {
    pub(crate) requests: Vec<ReadRequest>,
    /// This process has committed something.
    pub(crate) committed: bool,
    /// Some watch wants a snapshot.
    pub(crate) wanted: bool,
    /// The reader has to end.
    pub(crate) stopped: bool,
}

/// The requests that wait for the reader thread, and the descriptor that wakes it.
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
    pub(crate) fn new() -> io::Result<Self> {
        let event = eventfd(0, EventfdFlags::NONBLOCK | EventfdFlags::CLOEXEC)?;
        Ok(Self { work: Mutex::default(), event })
    }

    /// Queues a request. Returns false if the reader has been stopped.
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

    /// Tells the reader that this process has committed something.
    pub(crate) fn committed(&self) {
        lock(&self.work).committed = true;
        self.wake();
    }

    /// Tells the reader that some watch wants a snapshot.
    pub(crate) fn want(&self) {
        lock(&self.work).wanted = true;
        self.wake();
    }

    /// Lets the reader end.
    pub(crate) fn stop(&self) {
        lock(&self.work).stopped = true;
        self.wake();
    }

    /// The descriptor that becomes readable when there is work.
    pub(crate) fn descriptor(&self) -> BorrowedFd<'_> {
        self.event.as_fd()
    }

    /// Whether the reader has to end.
    pub(crate) fn is_stopped(&self) -> bool {
        lock(&self.work).stopped
    }

    /// Takes all queued work.
    pub(crate) fn take(&self) -> ReadWork {
        self.quiet();
        let mut work = lock(&self.work);
        let stopped = work.stopped;
        ReadWork { stopped, ..std::mem::replace(&mut *work, ReadWork { stopped, ..ReadWork::default() }) }
    }

    /// Resets the descriptor until more work arrives.
    pub(crate) fn quiet(&self) {
        // An empty counter is no error.
        rustix::io::read(&self.event, &mut [0; 8]).ok();
    }

    fn wake(&self) {
        // The write fails only if the counter is full, and a full counter wakes the reader too.
        rustix::io::write(&self.event, &1_u64.to_ne_bytes()).ok();
    }
}

/// How long a thread spins before it sleeps. Waking a thread takes longer than most commits, above
/// all on a virtual machine, whose processors sleep too. Threads of async runtimes also spin here,
/// so the limit is about the time of one commit.
///
/// Gain: 1.5 times the rate of an uncontended lock (`mutex_uncontended`, release build).
const SPIN: Duration = Duration::from_micros(60);

/// Repeats `check` for at most [`SPIN`]. On a single processor it checks once, since no other
/// thread can run meanwhile.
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
