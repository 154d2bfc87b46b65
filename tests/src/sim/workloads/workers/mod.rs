//! The workers workload: the nodes run handlers, change items and limits, delete a work-set, and
//! share a rate limit.
//!
//! [`referee`] lists the invariants and checks them during the run. [`stored`] reads the store for
//! it.

mod referee;
pub(super) mod stored;

use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Once};
use std::time::Duration;

use futures_core::Stream;
use ha_core::rate::{Rate, RateLimit};
use ha_core::work_set::{
    Attempt, Cancelled, DeadLetterFilter, Failure, Headers, InFlight, Item, Postponed, Replaced, Retention,
    Retry, Status, WorkSet,
};
use ha_core::{Coordinator, Error};

use super::cancel::{Cancel, run_or_drop};
use crate::sim::counters::Counter;
use crate::sim::recorder::events;
use crate::sim::world::cluster::{Cluster, Process, Program, nanos};
use referee::{Given, Referee};
use stored::{Set, State};

/// The work-set that always has workers. It has few ids, so that calls collide.
const MAILS: Set = Set { name: "mails", ids: &["m0", "m1", "m2", "m3", "m4", "m5", "m6", "m7"] };
/// The item of `MAILS` that callers delete if it is a dead letter.
const REMOVABLE: &str = "m0";
/// The work-set that is deleted repeatedly.
const SCRATCH: Set = Set { name: "scratch", ids: &["s0", "s1", "s2"] };

/// After this many failures an item is a dead letter.
const FAILURES: u32 = 2;
const BACK_OFF: Duration = Duration::from_millis(400);
const RETRY_AFTER: Duration = Duration::from_millis(700);
/// Two windows are shorter than any hold, and one is longer.
const RATES: [&str; 4] = ["1/300ms", "2/1s", "3/1s", "10/6s"];

/// How a handler ends, unless it is dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Outcome {
    Complete,
    Fail,
    Panic,
    Bury,
    Postpone,
}

/// The headers of the item with this payload. Every third item has none.
fn headers_of(payload: u64) -> Headers {
    (!payload.is_multiple_of(3)).then(|| ("trace".to_owned(), payload.to_string())).into_iter().collect()
}

/// The program of every node.
#[must_use]
pub(crate) fn program() -> Program {
    let (notes, first) = (Arc::default(), Once::new());
    Arc::new(move |cluster, process| {
        let referee = Referee::new(Arc::clone(&cluster), Arc::clone(&notes));
        first.call_once(|| referee.start());
        Box::pin(async move {
            let coordinator = cluster.connect(&process).await;
            events::follow(&cluster, &process, coordinator.events());
            match Node::new(Arc::clone(&cluster), process, referee, &coordinator) {
                Ok(node) => node.start(),
                Err(error) => cluster.recorder.violation(error.to_string()),
            }
        })
    })
}

/// One process of the run.
#[derive(Clone)]
struct Node {
    cluster: Arc<Cluster>,
    process: Process,
    referee: Referee,
    mails: WorkSet<u64>,
    scratch: WorkSet<u64>,
    rate_limit: RateLimit,
    /// The deadline of the handlers of [`MAILS`], in half of the runs.
    deadline: Option<Duration>,
    is_closing: Arc<AtomicBool>,
}

impl Node {
    fn new(
        cluster: Arc<Cluster>,
        process: Process,
        referee: Referee,
        coordinator: &Coordinator,
    ) -> Result<Self, Error> {
        let plan = &cluster.plan;
        let deadline = plan.drop_calls.is_multiple_of(2).then(|| plan.ttl / 2);
        let retry = Retry::default().max_failures(FAILURES).backoff(BACK_OFF);
        let retention = Retention::default().time(Duration::from_secs(2));
        let mails = coordinator.work_set(MAILS.name)?.retry(retry).retention(retention);
        let mails = mails.prefetch(if plan.callers == 2 { 2 } else { 0 });
        let rate = RATES[plan.ttl.subsec_millis() as usize % RATES.len()].parse()?;
        Ok(Self {
            mails: deadline.into_iter().fold(mails, WorkSet::deadline),
            // A dead letter would keep this work-set from being deleted.
            scratch: coordinator.work_set(SCRATCH.name)?.retry(retry.max_abandons(1_000)),
            rate_limit: coordinator.rate_limit("provider", rate)?,
            deadline,
            is_closing: Arc::default(),
            cluster,
            process,
            referee,
        })
    }

    fn start(&self) {
        if self.process.index == 1 {
            self.spawn(self.clone().claim_by_hand());
        } else {
            self.spawn(self.clone().run());
        }
        self.spawn(self.clone().notice_shutdown());
        self.spawn(self.clone().change_items());
        self.spawn(self.clone().change_settings());
        self.spawn(self.clone().use_scratch());
        self.spawn(self.clone().use_rate_limit());
        self.spawn(self.clone().use_rate_limit());
    }

    fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.cluster.spawn(&self.process, task);
    }

    fn below(&self, bound: u64) -> u64 {
        self.cluster.world.draw(|random| random.below(bound))
    }

    fn one_of<T: Copy>(&self, choices: &[T]) -> T {
        choices[self.below(choices.len() as u64) as usize]
    }

    fn up_to(&self, millis: u64) -> Duration {
        Duration::from_micros(1 + self.below(millis * 1_000))
    }

    fn goes_on(&self) -> bool {
        self.cluster.goes_on(self.cluster.recorder.start())
    }

    /// Sleeps for up to `millis`. Returns whether the workload should continue.
    async fn goes_on_after(&self, millis: u64) -> bool {
        self.cluster.world.sleep(self.up_to(millis)).await;
        self.goes_on()
    }

    /// Makes a call, and sometimes drops it. Returns `None` if it was dropped or has failed.
    async fn ask<T>(&self, call: impl Future<Output = Result<T, Error>>) -> Option<T> {
        let Self { cluster, .. } = self;
        let longest = Duration::from_millis(50);
        let cancel = cluster.world.draw(|random| Cancel::draw(random, cluster.plan.drop_calls / 2, longest));
        let answer = run_or_drop(cluster, cancel, Box::pin(call)).await?;
        answer.inspect_err(|_| cluster.counters.add(Counter::Failed)).ok()
    }

    // Workers -------------------------------------------------------------------------------------

    async fn notice_shutdown(self) {
        self.process.stop.cancelled().await;
        // Another task begins the shutdown at this instant.
        self.cluster.world.sleep(Duration::from_micros(1)).await;
        self.is_closing.store(true, Ordering::Relaxed);
    }

    /// Runs handlers until the shutdown. While faults happen, the runner is dropped now and then.
    async fn run(self) {
        loop {
            let cancel =
                if self.cluster.is_healed() { Cancel::Never } else { Cancel::After(self.up_to(30_000)) };
            let runner = self
                .mails
                .run_with(self.cluster.plan.callers, (), |(), attempt| self.handle(MAILS, &attempt));
            if let Some(end) = run_or_drop(&self.cluster, cancel, runner).await {
                let is_asked = end.is_ok() && self.process.stop.is_cancelled();
                return self.referee.require(is_asked, format_args!("Q12: a runner has ended with {end:?}"));
            }
        }
    }

    /// The handler. Its result is the token, which identifies the claim.
    fn handle(&self, set: Set, attempt: &Attempt<u64>) -> impl Future<Output = Result<u64, Failure>> + use<> {
        let (id, token) = (attempt.id(), attempt.token().as_u64());
        let is_closing = self.is_closing.load(Ordering::Relaxed);
        self.referee.require(!is_closing, format_args!("Q1: item {id} begins during a shutdown"));
        let deadline = self.deadline.filter(|_| set == MAILS);
        let given = Given {
            id,
            payload: *attempt.item(),
            headers: attempt.headers(),
            grant: attempt.grant(),
            deadline,
        };
        let (handler, node) = (self.referee.begin(&self.process, given), self.clone());
        async move {
            let mut work = pin!(node.work(set));
            let outcome = poll_fn(|cx| {
                handler.is_polled();
                work.as_mut().poll(cx)
            });
            let outcome = outcome.await;
            handler.returns(outcome);
            if node.is_closing.load(Ordering::Relaxed) {
                node.cluster.counters.add(Counter::FinishedInShutdown);
            }
            match outcome {
                Outcome::Complete => Ok(token),
                Outcome::Fail => Err("not now".into()),
                // Unlike `panic!`, this prints nothing.
                Outcome::Panic => std::panic::resume_unwind(Box::new("on purpose")),
                Outcome::Bury => Err(Failure::permanent("never")),
                Outcome::Postpone => Err(Failure::retry_after(RETRY_AFTER, "later")),
            }
        }
    }

    /// Takes some time, and draws an outcome. A few handlers hang until the faults have ended.
    async fn work(&self, set: Set) -> Outcome {
        let world = &self.cluster.world;
        if set == SCRATCH || !self.goes_on() {
            world.sleep(self.up_to(100)).await;
            return Outcome::Complete;
        }
        if self.below(12) == 0 {
            world.sleep_until(world.now().max(self.referee.calm()) + nanos(Duration::from_secs(4))).await;
        }
        for _ in 0..2 {
            world.sleep(self.cluster.pause() / 2).await;
        }
        let others = [Outcome::Fail, Outcome::Fail, Outcome::Panic, Outcome::Bury, Outcome::Postpone];
        if self.below(2) == 0 { Outcome::Complete } else { self.one_of(&others) }
    }

    /// Takes claims from a [`Stream`], without the runner. The limits still apply.
    async fn claim_by_hand(self) {
        let mut claims = self.mails.stream(self.cluster.plan.callers);
        while let Some(Ok(claim)) = poll_fn(|cx| Pin::new(&mut claims).poll_next(cx)).await {
            self.spawn(self.clone().complete_by_hand(claim));
        }
    }

    async fn complete_by_hand(self, claim: InFlight<u64>) {
        let (id, payload, deadline) = (claim.id(), *claim.item(), self.deadline);
        let given = Given { id, payload, headers: claim.headers(), grant: claim.grant(), deadline };
        let handler = self.referee.begin(&self.process, given);
        tokio::select! {
            biased;
            _ = claim.lost() => return,
            _ = self.work(MAILS) => handler.returns(Outcome::Complete),
        }
        while claim.complete(&claim.token().as_u64()).await.is_err() && claim.is_valid() {
            self.cluster.world.sleep(self.up_to(200)).await;
        }
    }

    // Callers -------------------------------------------------------------------------------------

    async fn change_items(self) {
        while self.goes_on_after(1_500).await {
            let id = self.one_of(MAILS.ids);
            match self.below(16) {
                0 | 1 => {
                    let items: Vec<_> = MAILS.ids.iter().map(|id| self.item(id).1).collect();
                    self.ask(self.mails.add_all(items)).await;
                }
                2 => drop(self.ask(self.mails.redrive([id])).await),
                3 => self.spawn(self.clone().wait_for(id)),
                4 | 5 => self.postpone(id).await,
                6..=8 => self.cancel(&self.mails, id).await,
                9 => {
                    let chosen = DeadLetterFilter::new().ids([REMOVABLE]);
                    self.ask(self.mails.remove_dead_letters(&chosen)).await;
                }
                _ => self.replace(&self.mails, id).await,
            }
        }
    }

    /// A new item, and its payload.
    fn item(&self, id: &str) -> (u64, Item<u64>) {
        let payload = self.cluster.recorder.number();
        let item = Item::new(id, payload).headers(headers_of(payload));
        (payload, if self.below(5) == 0 { item.after(self.up_to(1_000)) } else { item })
    }

    async fn replace(&self, work: &WorkSet<u64>, id: &'static str) {
        let (call, (payload, item)) = (self.referee.call(&self.process, "replace", id), self.item(id));
        let found = match self.ask(work.replace(item)).await {
            Some(Replaced::Added) => None,
            Some(Replaced::Waiting) => Some(Status::Ready),
            Some(Replaced::Ended(status)) => Some(status),
            Some(_) => return call.has_found(Some(&Status::Claimed)),
            None => return,
        };
        call.has_changed(found.as_ref(), |_, after| {
            after.is(Some(&Status::Ready)) && (after.payload, after.failures) == (payload, 0)
        });
    }

    async fn postpone(&self, id: &'static str) {
        let (call, delay) = (self.referee.call(&self.process, "postpone", id), self.one_of(&[0, 500, 1_500]));
        // Stored times are rounded down to milliseconds.
        let earliest = if delay == 0 { 0 } else { self.cluster.world.now() + (delay - 1) * 1_000_000 };
        match self.ask(self.mails.postpone(id, Duration::from_millis(delay))).await {
            Some(Postponed::Applied) => call.has_changed(Some(&Status::Ready), |before, after| {
                matches!(after.state, State::Waiting { due } if due >= earliest)
                    && before.payload == after.payload
            }),
            Some(Postponed::TooLate(status)) => call.has_found(Some(&status)),
            Some(_) => call.has_found(None),
            None => {}
        }
    }

    async fn cancel(&self, work: &WorkSet<u64>, id: &'static str) {
        let call = self.referee.call(&self.process, "cancel", id);
        let found = match self.ask(work.cancel(id)).await {
            Some(Cancelled::WhileWaiting) => Status::Ready,
            Some(Cancelled::WhileRunning) => Status::Claimed,
            Some(Cancelled::TooLate(status)) => return call.has_found(Some(&status)),
            Some(_) => return call.has_found(None),
            None => return,
        };
        call.has_changed(Some(&found), |_, after| after.state == State::Cancelled);
    }

    async fn wait_for(self, id: &'static str) {
        let call = self.referee.call(&self.process, "wait_for", id);
        let Some(status) = self.ask(self.mails.wait_for(id)).await else { return };
        let has_ended = !matches!(status, Some(Status::Ready | Status::Claimed));
        self.referee.require(has_ended, format_args!("Q6: the wait for {id} has ended with {status:?}"));
        call.has_found(status.as_ref());
    }

    async fn change_settings(self) {
        let (mails, most) = (&self.mails, 1 + self.cluster.plan.ttl.subsec_millis() % 3);
        while self.goes_on_after(16_000).await {
            let _call = self.referee.call(&self.process, "the settings of", MAILS.name);
            let is_on = self.below(3) > 0;
            match self.below(5) {
                0 => self.ask(mails.set_max_running(is_on.then(|| self.one_of(&[1, 2, 4])))).await,
                1 | 2 => {
                    // Lift the limit briefly, which a worker may not notice.
                    self.ask(mails.set_max_running(None)).await;
                    self.cluster.world.sleep(self.up_to(300)).await;
                    self.ask(mails.set_max_running(Some(most))).await
                }
                3 => {
                    let rate = self.one_of(&RATES).parse::<Rate>().ok();
                    self.ask(mails.set_rate_limit(rate.filter(|_| is_on))).await
                }
                _ => self.ask(mails.set_dead_retention(is_on.then(|| self.up_to(2_000)))).await,
            };
        }
    }

    /// Deletes a work-set while other nodes add to it and work on it. The first node deletes it
    /// permanently at the end.
    async fn use_scratch(self) {
        while self.goes_on_after(4_000).await {
            let id = self.one_of(SCRATCH.ids);
            match self.below(10) {
                0 | 1 => self.replace(&self.scratch, id).await,
                2 => self.cancel(&self.scratch, id).await,
                3 => drop(self.ask(self.scratch.set_max_running(Some(1))).await),
                4 | 5 => self.run_scratch().await,
                _ => drop(self.delete_scratch().await),
            }
        }
        if self.process.index == 0 {
            self.cluster.world.sleep(Duration::from_secs(2)).await;
            while self.delete_scratch().await.is_none() {
                self.run_scratch().await;
            }
        }
    }

    async fn run_scratch(&self) {
        let runner = self.scratch.run_with(2, (), |(), attempt| self.handle(SCRATCH, &attempt));
        run_or_drop(&self.cluster, Cancel::After(self.up_to(600)), runner).await;
    }

    async fn delete_scratch(&self) -> Option<bool> {
        let _call = self.referee.call(&self.process, "delete", SCRATCH.name);
        let has_existed = self.ask(self.scratch.delete()).await?;
        if has_existed {
            self.cluster.counters.add(Counter::SetDeleted);
        }
        Some(has_existed)
    }

    async fn use_rate_limit(self) {
        let (limit, rate) = (&self.rate_limit, self.rate_limit.rate());
        // The callers stop early, because the slowest rate takes a long time to serve all waiters.
        while self.goes_on_after(4_000).await && !self.cluster.is_healed() {
            let call = self.referee.call(&self.process, "acquire", "provider");
            let uses = match self.below(6) {
                0 => self.ask(limit.try_acquire()).await.map(u32::from),
                1 if rate.count() > 1 => self.ask(limit.acquire_many(2)).await.map(|()| 2),
                _ => self.ask(limit.acquire()).await.map(|()| 1),
            };
            if let Some(uses @ 1..) = uses {
                self.referee.acquired(&call, &self.process, rate, uses);
            }
        }
    }
}
