//! Runs a handler for each item: [`WorkSet::run_with`].
//!
//! The runner is one future, which polls all handlers. So when it is dropped, each handler is gone
//! before its item is given back (R4). Each poll starts handlers for new claims, settles the claims
//! of those that have ended, and asks for as many items as there is room for. With prefetch it also
//! asks once half of that is used up, so that the handlers work while the request is under way.
//!
//! The runner waits for its settlements only before it returns. The machine sends all that have
//! come together in one request, and retries it for as long as the session lives. It sends no claim
//! while too many wait.

use std::future::poll_fn;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::BytesMut;
use futures_util::stream::FuturesUnordered;
use futures_util::{StreamExt, TryFutureExt};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tracing::{Instrument, Span};

use super::claim::Ticket;
use super::polls::Polls;
use super::state::{Request, Successors, Verdict};
use super::unstarted::Unstarted;
use super::{Ask, Attempt, Failure, WorkSet, encode};
use crate::contain::{Contained, Panic, contain};
use crate::defects::{Bug, planted};
use crate::error::{Error, ErrorKind};
use crate::failure::Next;
use crate::log;
use crate::runtime::{BoxFuture, Instant};
use crate::session::{AttemptMeters, LossReason, as_work, closed, guarded};
use crate::sync::lock;
use crate::visible::Visible;

/// The operation in errors.
const RUN: &str = "run work-set";
/// After this long, a runner uses its prefetch up. A refill takes no suspect, so under a backlog those
/// would starve.
const REFILLING: Duration = Duration::from_secs(1);

impl<T: DeserializeOwned> WorkSet<T> {
    /// Calls `handler` with a clone of `state` for each item that this process claims, for at most
    /// `concurrency` at once. Returns during a shutdown, once the results of its handlers are stored.
    /// The [example](Self) shows a handler.
    ///
    /// The handlers run concurrently within this future. Move work that blocks to another thread.
    ///
    /// # Guarantees
    /// * `Ok` completes the item with its result. An error or a panic fails it, and a [`Failure`]
    ///   can say "never again" or "again at this time". So does a panic while the payload is read
    ///   or the result is stored.
    /// * A handler is dropped at the [deadline](Self::deadline), which is a failure too. It is also
    ///   dropped when its claim is lost, and when its item is [cancelled](Self::cancel) or
    ///   [removed](Self::remove).
    /// * A [shutdown](crate::Coordinator::shutdown) lets the handlers finish, until shortly before
    ///   its deadline. A drain and a pause let them finish too. No further one begins. They can
    ///   still lock, add items, use the store and take a rate. An error during a shutdown may be
    ///   caused by it, so it counts as no failure, and the item is ready again at once.
    /// * The runner holds at most `concurrency` items, its [prefetch](Self::prefetch), and
    ///   [`UNSTORED_RESULTS`](Self::UNSTORED_RESULTS) more. If the store is slow, it claims less.
    ///   With [`keep`](Self::keep) it also holds that many.
    ///
    /// # Errors
    /// `InvalidInput` for a concurrency of zero, or for `keep` with a `max_abandons` of 1.
    /// `Unsupported` on an observer, and `Closed` if the coordinator is dropped. The runner waits
    /// through outages.
    ///
    /// # Cancel safety
    /// Dropping the future drops the handlers, and then gives their items back.
    pub async fn run_with<S, F, Fut, R>(
        &self,
        concurrency: usize,
        state: S,
        mut handler: F,
    ) -> Result<(), Error>
    where
        S: Clone,
        F: FnMut(S, Attempt<T>) -> Fut,
        Fut: Future<Output = Result<R, Failure>> + Send,
        R: Serialize,
    {
        self.serve(concurrency, Function(move |attempt| handler(state.clone(), attempt))).await
    }

    /// Like [`run_with`](Self::run_with), for a function with any error type, such as `anyhow::Error`. A
    /// closure has to name its error type here, so pass closures to `run_with`.
    ///
    /// # Errors
    /// As [`run_with`](Self::run_with).
    ///
    /// # Cancel safety
    /// As [`run_with`](Self::run_with).
    pub async fn run_fn<S, F, Fut, R, E>(
        &self,
        concurrency: usize,
        state: S,
        mut handler: F,
    ) -> Result<(), Error>
    where
        S: Clone,
        F: FnMut(S, Attempt<T>) -> Fut,
        Fut: Future<Output = Result<R, E>> + Send,
        R: Serialize,
        E: Into<Failure>,
    {
        self.run_with(concurrency, state, move |state, attempt| handler(state, attempt).map_err(E::into))
            .await
    }

    pub(super) async fn serve(&self, concurrency: usize, mut handler: impl Handler<T>) -> Result<(), Error> {
        self.refuse_observer(RUN)?;
        if concurrency == 0 {
            return Err(Error::new(ErrorKind::InvalidInput, RUN)
                .on(format_args!("{:?}", self.name()))
                .because("with a concurrency of zero no item would ever run; use at least 1"));
        }
        let _counted = self.engine.shared().runners().enter();
        let meters = &self.engine.shared().meters().attempts(self.name());
        let mut runner = Runner::new(self.clone(), concurrency)?;
        super::driver::recall_failures(&self.engine);
        let mut running = FuturesUnordered::new();
        let work = poll_fn(|cx| {
            let mut ended = Vec::new();
            let was_running = running.len();
            loop {
                // A refill can arrive while every handler is busy, and it wakes this task only once.
                runner.poll_claims(cx);
                runner.poll_kept(cx);
                while running.len() < concurrency
                    && let Some((ticket, attempt)) = runner.next_attempt(&mut handler, cx)
                {
                    let span = attempt.span().clone();
                    let successors = Arc::clone(&attempt.successors);
                    let begun = contain(|| handler.call(attempt)).map(Contained::new);
                    running.push(finish(begun, ticket, successors, span.clone(), meters).instrument(span));
                }
                let before = ended.len();
                while let Poll::Ready(Some(one)) = running.poll_next_unpin(cx) {
                    ended.push(one);
                }
                // Prefetched items take the place of the handlers that have ended.
                if ended.len() == before || runner.waiting.is_empty() {
                    break;
                }
                if runner.deadline.is_some() {
                    // Their deadlines would pass while the next handlers compute.
                    Ticket::settle_all_in_background(std::mem::take(&mut ended));
                }
            }
            let has_begun = running.len() > was_running;
            if has_begun && ended.is_empty() && matches!(runner.next_ask(running.len()), Some(Ask::Room(_))) {
                // The new handlers may end on other threads before the next poll. One request then stores
                // their results and claims for all the room. Without this, a batch that has split in two
                // stays split, and takes three requests.
                cx.waker().wake_by_ref();
                return Poll::Pending;
            }
            runner.settle_and_ask_for_more(ended, running.len(), &mut handler, cx);
            runner.ask_for_polls(running.len(), &mut handler, cx);
            if !running.is_empty() {
                return Poll::Pending;
            }
            runner.end.take().map_or(Poll::Pending, Poll::Ready)
        });
        let end = as_work(work).await;
        // The process may exit next.
        let flush = |caller| Request::Flush { caller };
        drop(self.engine.call(RUN, &self.engine.callers.settles, flush).await);
        end
    }
}

/// A function, or a service of `tower`.
pub(super) trait Handler<T> {
    type Result: Serialize;
    type Future: Future<Output = Result<Self::Result, Failure>> + Send;

    /// Waits until the handler takes a call. After an error it takes no more.
    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Failure>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, attempt: Attempt<T>) -> Self::Future;
}

struct Function<F>(F);

impl<T, F, Fut, R> Handler<T> for Function<F>
where
    F: FnMut(Attempt<T>) -> Fut,
    Fut: Future<Output = Result<R, Failure>> + Send,
    R: Serialize,
{
    type Result = R;
    type Future = Fut;

    fn call(&mut self, attempt: Attempt<T>) -> Fut {
        (self.0)(attempt)
    }
}

type Claiming = BoxFuture<'static, Result<Vec<Ticket>, Error>>;

/// The claims of a runner that have no handler yet.
struct Runner<T> {
    work: WorkSet<T>,
    concurrency: usize,
    /// The handle's deadline. It begins with the handler, not while a claim is in `waiting`.
    deadline: Option<Duration>,
    claiming: Option<(Ask, Claiming)>,
    polls: Option<Polls>,
    may_refill: bool,
    /// When the first of the present series of refills arrived.
    refilling_since: Option<Instant>,
    waiting: Unstarted,
    /// Wakes the runner for a shutdown while its handler is not ready, or while claims wait.
    closing: Option<BoxFuture<'static, ()>>,
    /// The result of the runner, once it claims no more.
    end: Option<Result<(), Error>>,
}

impl<T: DeserializeOwned> Runner<T> {
    fn new(mut work: WorkSet<T>, concurrency: usize) -> Result<Self, Error> {
        let deadline = work.policy.deadline.take();
        work.policy.has_runner = true;
        Ok(Self {
            polls: Polls::begin(&work)?,
            work,
            concurrency,
            deadline,
            claiming: None,
            may_refill: false,
            refilling_since: None,
            waiting: Unstarted::default(),
            closing: None,
            end: None,
        })
    }

    /// The next claim that can begin now.
    fn next_attempt(
        &mut self,
        handler: &mut impl Handler<T>,
        cx: &mut Context<'_>,
    ) -> Option<(Ticket, Attempt<T>)> {
        while self.waiting.may_begin() && self.is_ready(handler, cx) {
            let ticket = self.waiting.pop()?;
            if let Some(item) = ticket.decode() {
                if let Some(span) = self.deadline {
                    ticket.start_deadline(span);
                }
                let attempt = Attempt::new(ticket.claimed(), item);
                return Some((ticket, attempt));
            }
        }
        None
    }

    fn settle_and_ask_for_more(
        &mut self,
        ended: Vec<(Ticket, Verdict)>,
        running: usize,
        handler: &mut impl Handler<T>,
        cx: &mut Context<'_>,
    ) {
        self.waiting.poll_patience(cx);
        if self.waiting.may_begin() {
            self.stop_at_shutdown(cx);
        }
        let ask = match self.next_ask(running) {
            Some(ask) if self.is_ready(handler, cx) => Some(ask),
            _ => None,
        };
        let Some(ask) = ask else {
            return Ticket::settle_all_in_background(ended);
        };
        self.claiming = Some((ask, self.work.settle_for_tickets(Ticket::end_all(ended), ask)));
        self.poll_claims(cx);
        if self.claiming.is_none() {
            // The store has answered at once. Other tasks run before the next round.
            cx.waker().wake_by_ref();
        }
    }

    fn next_ask(&self, running: usize) -> Option<Ask> {
        if self.end.is_some() || self.claiming.is_some() {
            return None;
        }
        let room = self.concurrency - running;
        let prefetch = self.work.policy.prefetch();
        match self.waiting.len() {
            0 => (room > 0).then_some(Ask::Room(room)),
            left => (self.may_refill && left <= prefetch / 2).then(|| Ask::Refill(prefetch - left)),
        }
    }

    fn poll_claims(&mut self, cx: &mut Context<'_>) {
        let Some((ask, claiming)) = &mut self.claiming else { return };
        let ask = *ask;
        let Poll::Ready(claimed) = claiming.as_mut().poll(cx) else { return };
        self.claiming = None;
        // Polls are asked for only when no claim waits.
        self.may_refill = self.polls.is_none() && claimed.as_ref().is_ok_and(|tickets| !tickets.is_empty());
        if let Ask::Refill(_) = ask {
            let now = self.work.engine.shared().runtime().now();
            self.may_refill &= now < *self.refilling_since.get_or_insert(now) + REFILLING;
            // A refill does not wait through an outage. The next claim does, or reports the error.
            return self.waiting.extend(claimed.unwrap_or_default());
        }
        self.refilling_since = None;
        match claimed {
            Ok(tickets) => self.waiting.extend(tickets),
            Err(error) => self.stop(Err(error)),
        }
    }

    fn ask_for_polls(&mut self, running: usize, handler: &mut impl Handler<T>, cx: &mut Context<'_>) {
        let room = self.concurrency - running;
        if self.polls.as_ref().is_some_and(|polls| !polls.is_asking())
            && room > 0
            && self.is_ready(handler, cx)
            && let Some(polls) = &mut self.polls
        {
            polls.ask(room);
            // The next round makes the call. Other tasks run first.
            cx.waker().wake_by_ref();
        }
    }

    fn poll_kept(&mut self, cx: &mut Context<'_>) {
        match self.polls.as_mut().map_or(Poll::Pending, |polls| polls.poll_due(cx)) {
            Poll::Ready(Ok(tickets)) => self.waiting.extend(tickets),
            Poll::Ready(Err(error)) => self.stop(Err(error)),
            Poll::Pending => {}
        }
    }

    fn is_ready(&mut self, handler: &mut impl Handler<T>, cx: &mut Context<'_>) -> bool {
        if self.work.engine.shared().is_shutting_down() {
            self.stop(Ok(()));
            return false;
        }
        match contain(|| handler.poll_ready(cx))
            .unwrap_or_else(|panic| Poll::Ready(Err(Failure::panicked(panic))))
        {
            Poll::Ready(Ok(())) => return true,
            Poll::Ready(Err(failure)) => self.stop(Err(Error::new(ErrorKind::Unavailable, RUN)
                .on(format_args!("{:?}", self.work.name()))
                .because(format_args!("its service takes no more calls: {}", failure.reason())))),
            Poll::Pending => self.stop_at_shutdown(cx),
        }
        false
    }

    /// Stops if a shutdown has begun. Otherwise the runner is woken when it begins.
    fn stop_at_shutdown(&mut self, cx: &mut Context<'_>) {
        let shared = self.work.engine.shared();
        let closing = self.closing.get_or_insert_with(|| Box::pin(shared.until_shutting_down()));
        if closing.as_mut().poll(cx).is_ready() {
            self.closing = None;
            self.stop(Ok(()));
        }
    }

    /// Claims no more, and gives back the items that have not begun.
    fn stop(&mut self, end: Result<(), Error>) {
        let shared = self.work.engine.shared();
        let is_shutdown = !shared.is_forked() && shared.is_shutting_down();
        let end = if is_shutdown { shared.end_run(closed(RUN, self.work.name())) } else { end };
        self.claiming = None;
        self.polls = None;
        self.end = Some(end);
        self.waiting.give_back();
    }
}

impl<T> Drop for Runner<T> {
    fn drop(&mut self) {
        self.claiming = None;
        self.polls = None;
        self.work.engine.request(Request::Retire);
    }
}

/// Runs a handler to its end, or until its claim is lost. `begun` is the result of calling it.
///
/// A future drops its parameters in their order if it was never polled, so the handler is first.
async fn finish<R: Serialize>(
    begun: Result<Contained<impl Future<Output = Result<R, Failure>> + Send>, Panic>,
    ticket: Ticket,
    successors: Arc<Mutex<Option<Successors>>>,
    span: Span,
    meters: &AttemptMeters,
) -> (Ticket, Verdict) {
    let work = async {
        let result = begun.map_err(Failure::panicked)?.await.map_err(Failure::panicked)??;
        // The closure owns the result, so its destructor is contained too.
        let id = ticket.id.as_str();
        let stored = contain(move || encode(&mut BytesMut::new(), "complete item", id, &result));
        let stored = stored.map_err(|panic| format!("storing its result has panicked: {panic}"))?;
        // A retry would do the work again, and come to the same result.
        stored.map_err(Failure::permanent)
    };
    let ended = if planted(Bug::HandlerOutlivesClaim) {
        Some(work.await)
    } else {
        guarded(&ticket.grant, work).await
    };
    let successors = lock(&successors).take().unwrap_or_default();
    let (verdict, outcome) = match ended {
        Some(Ok(result)) => (ticket.completion(result, successors), "completed"),
        Some(Err(failure))
            if matches!(failure.next(), Next::BackOff) && ticket.engine.shared().is_shutting_down() =>
        {
            let outcome = report_failure(&Failure::retry_after(Duration::ZERO, failure.reason()));
            (Verdict::Excuse(failure.into_reason()), outcome)
        }
        Some(Err(failure)) => {
            let outcome = report_failure(&failure);
            (ticket.verdict_on(failure), outcome)
        }
        None => (ticket.unfinished(), report_loss(ticket.grant.loss().unwrap_or(LossReason::Expired))),
    };
    span.record("outcome", outcome);
    meters.ended(outcome, &ticket.grant);
    (ticket, verdict)
}

/// Logs why a handler was dropped, and returns the name of that outcome.
fn report_loss(reason: LossReason) -> &'static str {
    if reason == LossReason::Cancelled {
        log::info!("a handler is dropped, because its item was cancelled");
        return "cancelled";
    }
    log::warn!(%reason, "a handler is dropped, because its claim was lost");
    if reason == LossReason::Overdue { "overdue" } else { "lost" }
}

/// Logs a failure, and returns the name of that outcome.
fn report_failure(failure: &Failure) -> &'static str {
    let reason = Visible(failure.reason());
    match failure.next() {
        Next::BackOff => {
            log::warn!(%reason, "an attempt has failed");
            "failed"
        }
        Next::Never => {
            log::warn!(%reason, "an item is put aside as a dead letter");
            "buried"
        }
        Next::After(_) | Next::At(_) => {
            log::debug!(%reason, "an item is postponed");
            "postponed"
        }
    }
}
