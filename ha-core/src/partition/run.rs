//! Runs a future or a pair of callbacks for each owned partition, all in the caller's task.

use std::collections::{BTreeMap, BTreeSet};
use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Wake, Waker};

use futures_core::Stream;
use futures_util::{FutureExt, TryFutureExt};

use super::Partitions;
use super::ownership::{OwnedPartition, Partition};
use crate::contain::{Contained, Panic, contain};
use crate::error::Error;
use crate::failure::Failure;
use crate::log;
use crate::runtime::{for_deadlines, within};
use crate::session::{Event, Grant, Shared, as_work, closed, guarded_as};
use crate::streak::Rule;
use crate::sync::lock;
use crate::visible::Visible;

impl Partitions {
    /// Joins, and calls `handler` with a clone of `state` for each partition that this process owns.
    /// Returns `Ok` after a shutdown, once all handlers have ended.
    ///
    /// It is like [`run`](Self::run), except for a handler that returns an error or panics. That is
    /// logged, and the handler is called again after a pause, while the other partitions keep
    /// running. The first pause is that of [`restart_work`](Self::restart_work), or else a second.
    ///
    /// ```no_run
    /// # use ha_core as ha;
    /// use ha::partition::Partition;
    /// use ha::{Failure, Grant};
    ///
    /// async fn poll(site: String, partition: Partition, grant: Grant) -> Result<(), Failure> {
    ///     while !partition.is_revoked() {
    ///         println!("polls sensor {partition} of {site} with token {}", grant.token());
    ///         tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    ///     }
    ///     Ok(())
    /// }
    ///
    /// # async fn example(node: ha::Coordinator) -> Result<(), ha::Error> {
    /// node.partitions("sensors", 64)?.run_with("plant-1".to_owned(), poll).await
    /// # }
    /// ```
    ///
    /// # Errors
    /// Those of [`join`](Self::join), except that a shutdown is no error.
    ///
    /// # Cancel safety
    /// As [`run`](Self::run).
    pub async fn run_with<S, F, Fut>(&self, state: S, mut handler: F) -> Result<(), Error>
    where
        S: Clone + Send,
        F: FnMut(S, Partition, Grant) -> Fut + Send,
        Fut: Future<Output = Result<(), Failure>> + Send,
    {
        let work = move |partition, grant| handler(state.clone(), partition, grant);
        self.shared.end_run(self.supervise(false, work).await)
    }

    /// Like [`run_with`](Self::run_with), for a function with any error type, such as `anyhow::Error`. A
    /// closure has to name its error type here, so pass closures to `run_with`.
    ///
    /// # Errors
    /// As [`run_with`](Self::run_with).
    ///
    /// # Cancel safety
    /// As [`run_with`](Self::run_with).
    pub async fn run_fn<S, F, Fut, E>(&self, state: S, mut handler: F) -> Result<(), Error>
    where
        S: Clone + Send,
        F: FnMut(S, Partition, Grant) -> Fut + Send,
        Fut: Future<Output = Result<(), E>> + Send,
        E: Into<Failure>,
    {
        self.run_with(state, move |state, partition, grant| handler(state, partition, grant).map_err(E::into))
            .await
    }

    /// Joins, and runs `work` for each partition that this process owns, all in the calling task.
    /// Returns `Ok` after a shutdown, once all work has ended.
    ///
    /// Work learns of a revocation from [`Partition::revoked`], and may then end by itself within
    /// the [wind-down time](Self::drain). Its future is dropped after that time, or as soon as the
    /// grant is lost. Only then can the partition move. Tasks that `work` spawns must watch
    /// [`Grant::cancellation`].
    ///
    /// Work that returns before a revocation, or panics, is logged and reported as
    /// [`Event::PartitionWorkEnded`]. It is called again after a pause. But without
    /// [`restart_work`](Self::restart_work), a panic gives up all partitions, and is propagated.
    ///
    /// ```no_run
    /// # use ha_core as ha;
    /// # async fn example(node: ha::Coordinator) -> Result<(), ha::Error> {
    /// node.partitions("sensors", 64)?
    ///     .restart_work(std::time::Duration::from_secs(1))
    ///     .run(|partition, grant| async move {
    ///         while !partition.is_revoked() {
    ///             println!("sensor {partition} polled with token {}", grant.token());
    ///             tokio::time::sleep(std::time::Duration::from_secs(1)).await;
    ///         }
    ///     })
    ///     .await
    /// # }
    /// ```
    ///
    /// # Errors
    /// Those of [`join`](Self::join), except that a shutdown is no error.
    ///
    /// # Cancel safety
    /// Dropping the future drops all work, then leaves in the background.
    pub async fn run<F, Fut>(&self, mut work: F) -> Result<(), Error>
    where
        F: FnMut(Partition, Grant) -> Fut + Send,
        Fut: Future<Output = ()> + Send,
    {
        let work = move |partition, grant| work(partition, grant).map(Ok);
        self.shared.end_run(self.supervise(self.restarts.is_none(), work).await)
    }

    /// Joins, and calls `on_assigned` for each partition that this process gets. It calls
    /// `on_revoked` when that partition is revoked or its grant is lost. The partition can move
    /// once the future of `on_revoked` has ended. This returns `Ok` after a shutdown, once all
    /// partitions are released.
    ///
    /// During a shutdown `on_revoked` can still lock, add items, use the store and acquire from a
    /// rate limit.
    ///
    /// # Errors
    /// Those of [`join`](Self::join), except that a shutdown is no error.
    ///
    /// # Cancel safety
    /// Dropping the future releases all partitions without calling `on_revoked`, and leaves in the
    /// background.
    pub async fn each<A, R, Fut>(&self, mut on_assigned: A, on_revoked: R) -> Result<(), Error>
    where
        A: FnMut(Partition, Grant) + Send,
        R: Fn(Partition) -> Fut + Send + Sync,
        Fut: Future<Output = ()> + Send,
    {
        let on_revoked = &on_revoked;
        let begin = |owned: OwnedPartition| {
            let unfinished = owned.life().unfinished();
            on_assigned(owned.partition(), owned.grant());
            async move {
                let _unfinished = unfinished;
                until_revoked_or_lost(&owned).await;
                on_revoked(owned.partition()).await;
            }
        };
        self.shared.end_run(as_work(self.drive(begin)).await)
    }

    /// Joins, and runs `work` for each partition.
    async fn supervise<Fut: Future<Output = Result<(), Failure>>>(
        &self,
        resumes_panics: bool,
        mut work: impl FnMut(Partition, Grant) -> Fut,
    ) -> Error {
        let rule = self.restarts.unwrap_or(Rule::LASTING);
        let supervisor = Supervisor { shared: &self.shared, rule, resumes_panics };
        as_work(self.drive(|owned| {
            let work = contain(|| work(owned.partition(), owned.grant())).map(Contained::new);
            supervisor.supervise(Attempt { work, owned })
        }))
        .await
    }

    /// Joins, and runs the future that `begin` makes of each partition. Returns why that has ended,
    /// which is `Closed` after a shutdown.
    async fn drive<F: Future<Output = ()>>(&self, mut begin: impl FnMut(OwnedPartition) -> F) -> Error {
        // `tasks` is declared later, so it is dropped first: the work ends before the membership.
        let mut ownership = match self.join().await {
            Ok(ownership) => ownership,
            Err(error) => return error,
        };
        let mut tasks = TaskSet::new();
        let mut is_closed = false;
        poll_fn(|cx| {
            while !is_closed {
                match Pin::new(&mut ownership).poll_next(cx) {
                    Poll::Ready(Some(owned)) => tasks.add(begin(owned)),
                    Poll::Ready(None) => is_closed = true,
                    Poll::Pending => break,
                }
            }
            tasks.poll(cx);
            if is_closed && tasks.is_empty() { Poll::Ready(()) } else { Poll::Pending }
        })
        .await;
        closed("run partitions", self.name())
    }
}

async fn until_revoked_or_lost(owned: &OwnedPartition) {
    tokio::select! {
        biased;
        _ = owned.lost() => {}
        () = owned.revoked() => {}
    }
}

/// One call of the work. If it is dropped before it runs, the work goes before the partition (R4).
struct Attempt<F> {
    /// The future of the work, or the panic of the call that was to make it.
    work: Result<Contained<F>, Panic>,
    owned: OwnedPartition,
}

/// How a call of the work has ended. Work that was dropped counts as returned.
enum End {
    Returned,
    Failed(Failure),
    Panicked(Panic),
}

/// Runs the work of each partition, and deals with work that ends by itself.
struct Supervisor<'a> {
    shared: &'a Shared,
    rule: Rule,
    /// Whether a panic ends all work.
    resumes_panics: bool,
}

impl Supervisor<'_> {
    /// Runs the work, and keeps the partition until it is revoked, lost or restarted.
    async fn supervise(&self, attempt: Attempt<impl Future<Output = Result<(), Failure>>>) {
        let Attempt { work, owned } = attempt;
        let end = match work {
            Ok(work) => self.guarded(&owned, work).await,
            Err(panic) => End::Panicked(panic),
        };
        if matches!(end, End::Returned) && (owned.partition().is_revoked() || !owned.is_valid()) {
            return;
        }
        self.report(&owned, &end);
        if self.resumes_panics
            && let End::Panicked(panic) = end
        {
            panic.resume();
        }
        let pause = owned.next_pause(self.rule);
        if within(&**self.shared.runtime(), pause, until_revoked_or_lost(&owned)).await.is_none() {
            owned.restart();
        }
    }

    /// Runs `work` until it ends, its wind-down time is over, or the grant is lost. In each case the
    /// work is dropped before this returns.
    async fn guarded(
        &self,
        owned: &OwnedPartition,
        work: Contained<impl Future<Output = Result<(), Failure>>>,
    ) -> End {
        let overdue = async {
            owned.revoked().await;
            let runtime = for_deadlines(self.shared.runtime());
            runtime.sleep_until(owned.partition().wind_down_until().unwrap_or_else(|| runtime.now())).await;
        };
        let what = format!("partition {} of \"{}\"", owned.partition(), owned.name());
        let ended = tokio::select! {
            biased;
            ended = guarded_as(what, owned, work) => ended,
            () = overdue => None,
        };
        match ended {
            None | Some(Ok(Ok(()))) => End::Returned,
            Some(Ok(Err(failure))) => End::Failed(failure),
            Some(Err(panic)) => End::Panicked(panic),
        }
    }

    fn report(&self, owned: &OwnedPartition, end: &End) {
        let name = owned.name();
        let partition = owned.id();
        let token = owned.token();
        let what = match end {
            End::Returned => "has returned before a revocation; it restarts after a pause",
            End::Failed(failure) => {
                owned.report_failure(failure.reason());
                &format!("has failed, and restarts after a pause: {}", Visible(failure.reason()))
            }
            End::Panicked(panic) if self.resumes_panics => {
                owned.report_fatal_failure(&format!("panicked: {panic}"));
                "has panicked; this process gives up all of these partitions"
            }
            End::Panicked(panic) => {
                owned.report_failure(&format!("panicked: {panic}"));
                "has panicked; it restarts after a pause"
            }
        };
        let handle = owned.partition();
        let partitions = Visible(name);
        let called = Visible(handle.name());
        log::warn!(%partitions, partition, name = %called, %token, "the work of a partition {what}");
        let panicked = matches!(end, End::Panicked(_));
        self.shared.emit(Event::PartitionWorkEnded { name: name.into(), partition, token, panicked });
    }
}

/// Futures that run in one task. Each is polled only after it was woken.
struct TaskSet<F> {
    wakeups: Arc<Wakeups>,
    next: u64,
    tasks: BTreeMap<u64, (Waker, Pin<Box<F>>)>,
}

/// The futures of a [`TaskSet`] that were woken, and the waker of the task that polls them.
#[derive(Default)]
struct Wakeups {
    woken: Mutex<BTreeSet<u64>>,
    outer: Mutex<Option<Waker>>,
}

/// The waker of one future in a [`TaskSet`].
struct TaskWaker {
    number: u64,
    wakeups: Arc<Wakeups>,
}

impl<F: Future<Output = ()>> TaskSet<F> {
    fn new() -> Self {
        Self { wakeups: Arc::default(), next: 0, tasks: BTreeMap::new() }
    }

    fn add(&mut self, future: F) {
        let number = self.next;
        self.next += 1;
        let waker = Waker::from(Arc::new(TaskWaker { number, wakeups: Arc::clone(&self.wakeups) }));
        self.tasks.insert(number, (waker, Box::pin(future)));
        lock(&self.wakeups.woken).insert(number);
    }

    /// Polls the futures that are new or were woken, and drops those that end.
    fn poll(&mut self, cx: &mut Context<'_>) {
        *lock(&self.wakeups.outer) = Some(cx.waker().clone());
        let woken = std::mem::take(&mut *lock(&self.wakeups.woken));
        for number in woken {
            let Some((waker, future)) = self.tasks.get_mut(&number) else { continue };
            if future.as_mut().poll(&mut Context::from_waker(waker)).is_ready() {
                self.tasks.remove(&number);
            }
        }
    }

    fn is_empty(&self) -> bool {
        self.tasks.is_empty()
    }
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        lock(&self.wakeups.woken).insert(self.number);
        let outer = lock(&self.wakeups.outer).take();
        if let Some(outer) = outer {
            outer.wake();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::TaskSet;
    use std::cell::Cell;
    use std::future::poll_fn;
    use std::task::{Context, Poll, Waker};

    #[test]
    fn only_those_that_were_woken_are_polled() {
        let (polls, waker) = (Cell::new([0; 2]), Cell::new(None::<Waker>));
        let member = |at: usize| {
            let (polls, waker) = (&polls, &waker);
            poll_fn(move |cx| {
                let mut counts = polls.get();
                counts[at] += 1;
                polls.set(counts);
                if at == 0 {
                    waker.set(Some(cx.waker().clone()));
                }
                if counts[at] == 2 { Poll::Ready(()) } else { Poll::Pending }
            })
        };
        let mut tasks = TaskSet::new();
        tasks.add(member(0));
        tasks.add(member(1));
        let mut cx = Context::from_waker(Waker::noop());
        tasks.poll(&mut cx);
        tasks.poll(&mut cx);
        assert_eq!(polls.get(), [1, 1], "no future was woken in between");
        waker.take().unwrap().wake();
        tasks.poll(&mut cx);
        assert_eq!(polls.get(), [2, 1]);
        assert!(!tasks.is_empty());
    }
}
