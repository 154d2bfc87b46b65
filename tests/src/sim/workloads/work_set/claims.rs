//! The nodes add items, claim them by hand, and settle them early, late or too late. The history
//! has each step, and the invariants of work-sets judge it.

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures_util::TryFutureExt;
use ha_core::work_set::{Claim, InFlight, Item, Retention, Retry, Settled, WorkSet};
use ha_core::{Coordinator, Effect, Error};

use super::backlog;
use crate::history::{Addition, EndReason, Event, Recipe, Settlement, Verdict};
use crate::sim::cancel::Cancel;
use crate::sim::counters::Counter;
use crate::sim::node::{BRIEFLY, Node};
use crate::sim::options::Options;
use crate::sim::plan::{FaultKind, Plan};
use crate::sim::recorder::items::{DEAD, DONE, ITEMS, SET, TALLIES, WORKERS};
use crate::sim::rules::{Scope, rules};
use crate::sim::workload::{Collections, Workload};
use crate::sim::world::cluster::Cluster;

rules! {
    /// A claim has the payload of its item (G191).
    W7 PAYLOADS_MATCH: Always,
    /// The report of a backlog agrees with the items (G200).
    W8 BACKLOGS_ARE_TRUE: Alone,
}

/// The names of the items in the history. They are few, so that each is added repeatedly.
const NAMES: [&str; 8] = ["jobs/0", "jobs/1", "jobs/2", "jobs/3", "jobs/4", "jobs/5", "jobs/6", "jobs/7"];

/// The options of the work-set, which are the same on all nodes of a run.
#[derive(Clone, Copy, Debug)]
struct Claims {
    retention: Retention,
    has_deadline: bool,
    /// How many items are claimed at once.
    batch: usize,
    /// Whether the queue never empties. The nodes then have few callers, which give most items
    /// back.
    has_backlog: bool,
    /// Whether completions add further items.
    has_chains: bool,
}

/// The state of one process.
#[derive(Clone)]
struct Claimer {
    options: Claims,
    work: WorkSet<u64>,
}

pub(super) fn new(options: &Options) -> Arc<dyn Workload> {
    let has_backlog = options.one_in(7, "backlog");
    let mut retention =
        Retention::default().time(Duration::from_secs(options.one_of("retention", &[3, 10, 3_600])));
    retention.count = if options.one_in(5, "few retained") { 3 } else { 1_000_000 };
    Arc::new(Claims {
        retention,
        has_deadline: options.one_in(4, "deadline"),
        batch: if has_backlog { 1 } else { options.one_of("batch", &[1, 2, 3, 4]) },
        has_backlog,
        has_chains: options.one_in(3, "successors"),
    })
}

#[async_trait]
impl Workload for Claims {
    fn shape(&self, plan: &mut Plan) {
        // If the store loses the entry of a worker, others make its items ready during the hold. No
        // second claim follows, but W3 forbids it.
        plan.without(&[FaultKind::Lose]);
        if self.retention.count >= NAMES.len() as u64 {
            plan.retention = self.retention.time;
        }
    }

    fn collections(&self) -> Collections {
        &[ITEMS, WORKERS, DONE, DEAD, TALLIES]
    }

    fn begin(self: Arc<Self>, cluster: &Arc<Cluster>) {
        cluster.watch_items();
    }

    async fn serve(self: Arc<Self>, node: Node, coordinator: Coordinator) -> Result<(), Error> {
        let retry = Retry::default().max_failures(4).backoff(Duration::from_millis(300));
        let work = coordinator.work_set(SET)?.retry(retry).retention(self.retention);
        let work = if self.has_deadline { work.deadline(node.plan.ttl / 2) } else { work };
        let claimer = node.with(Claimer { options: *self, work });
        node.spawn(claimer.clone().feed());
        node.spawn(claimer.clone().follow_stream());
        for _ in 1..if self.has_backlog { 1 } else { node.plan.callers } {
            node.spawn(claimer.clone().claim_in_turn());
        }
        backlog::audit(&node, &coordinator).await;
        Ok(())
    }

    fn finish(self: Arc<Self>, cluster: &Arc<Cluster>) {
        cluster.check_numbers();
    }
}

/// The name of an item in the history.
fn history_name(id: &str) -> &'static str {
    id.parse().map_or(SET, |id: usize| NAMES[id])
}

// Producers

impl Node<Claimer> {
    /// Adds items. Sometimes it removes items, redrives dead letters or reads the statistics instead.
    async fn feed(self) {
        let work = &self.own.work;
        while self.goes_on_after(2_500).await {
            // The ids may repeat.
            let ids = Vec::from_iter((0..=self.below(4)).map(|_| self.below(NAMES.len() as u64).to_string()));
            match self.below(20) {
                // The judge knows that an item is removed only if it sees the commit.
                0 if self.scope() <= Scope::OneStore => {
                    for id in &ids {
                        self.recorder.event(&self.process, Event::Removing { item: history_name(id).into() });
                    }
                    self.ask(work.remove(ids.iter().map(String::as_str))).await;
                }
                0..=2 => drop(self.ask(work.redrive(ids.iter().map(String::as_str))).await),
                3 => drop(self.ask(work.stats()).await),
                how => self.add(&ids, how).await,
            }
        }
    }

    async fn add(&self, ids: &[String], how: u64) {
        let items = Vec::from_iter(ids.iter().map(|id| {
            let item = Item::new(id, id.parse().unwrap_or(0)).priority((how % 3) as i8);
            if how < 8 { item.after(Duration::from_millis(how * 300)) } else { item }
        }));
        let Some(added) = self.ask(self.own.work.add_all(items)).await else { return };
        for (id, added) in ids.iter().zip(added) {
            let answer = if added.is_new() { Addition::New } else { Addition::Known };
            self.recorder.event(&self.process, Event::Added { item: history_name(id).into(), answer });
        }
    }

    // Workers

    /// Works on the claims of a stream, several at a time if the batch size allows it.
    async fn follow_stream(self) {
        let mut claims = self.own.work.stream(self.own.options.batch);
        loop {
            if let Some((call, claim)) = self.wait_for_claims(claims.next()).await
                && let Some(number) = self.record(call, &claim)
            {
                let node = self.clone();
                // The stream may deliver further claims meanwhile.
                self.spawn(async move { node.work_on(claim, number).await });
            }
        }
    }

    /// Claims some items, works on them in sequence, and repeats.
    async fn claim_in_turn(self) {
        let Claimer { work, options } = &self.own;
        loop {
            let waits = !self.goes_on_after(400).await || self.chance(600);
            let claim = async {
                if waits { work.next(options.batch).await } else { work.claim(options.batch).await }
            };
            if let Some((call, claims)) = self.wait_for_claims(claim).await {
                self.work_on_all(call, claims).await;
            }
        }
    }

    /// No call is dropped once the faults have ended, so the run shows whether each waiter is served.
    async fn wait_for_claims<T>(&self, claim: impl Future<Output = Result<T, Error>>) -> Option<(u64, T)> {
        let cancel =
            if self.is_healed() { Cancel::Never } else { self.draw_cancel(Duration::from_millis(500)) };
        let claimed = self.ask_for(Recipe::Claim, SET, cancel, claim.map_ok(Some)).await;
        if claimed.is_none() {
            self.rest(0, 100).await;
        }
        claimed
    }
}

/// How many times a worker attempts a completion that fails without effect.
const TRIES: usize = 3;

/// A claim that came from a stream or from a single call.
trait Work: Deref<Target = Claim<u64>> {
    fn take(self) -> Claim<u64>;
}

/// A claim that came from a single call.
struct Listed(Claim<u64>);

impl Deref for Listed {
    type Target = Claim<u64>;

    fn deref(&self) -> &Claim<u64> {
        &self.0
    }
}

impl Work for Listed {
    fn take(self) -> Claim<u64> {
        self.0
    }
}

impl Work for InFlight<u64> {
    fn take(self) -> Claim<u64> {
        self.into_claim()
    }
}

/// A process works on its claims in time, too long or not at all. Then it settles or drops them.
impl Node<Claimer> {
    /// Records that `call` received a claim. Returns `None` if the claim was lost before it
    /// arrived.
    fn record(&self, call: u64, claim: &Claim<u64>) -> Option<u64> {
        if !claim.is_valid() {
            self.recorder.gave_up(&self.process, call, "lost on the way");
            return None;
        }
        self.require(
            claim.id() == claim.item().to_string(),
            format_args!("{PAYLOADS_MATCH}: item {} has the payload {}", claim.id(), claim.item()),
        );
        let number = self.granted(call, Recipe::Claim, history_name(claim.id()), claim);
        self.recorder.attempt(&self.process, number, claim.attempt().into());
        Some(number)
    }

    /// Works on claims one after the other, or completes them together.
    async fn work_on_all(&self, call: u64, claims: Vec<Claim<u64>>) {
        if claims.is_empty() {
            return self.recorder.gave_up(&self.process, call, "nothing");
        }
        let mut call = Some(call);
        let mut begun = Vec::new();
        for claim in claims {
            let call = call.take().unwrap_or_else(|| self.recorder.asked(&self.process, Recipe::Claim, SET));
            begun.extend(self.record(call, &claim).map(|number| (number, claim)));
        }
        if self.chance(250) {
            return self.complete_together(&begun).await;
        }
        for (number, claim) in begun {
            self.work_on(Listed(claim), number).await;
        }
    }

    /// Works on an item, and then ends the claim in a random way.
    async fn work_on(&self, claim: impl Work, number: u64) {
        for _ in 0..self.below(3) {
            if !self.work_under(&claim).await {
                break;
            }
            self.write(history_name(claim.id()), &claim);
            self.extend(&claim, number).await;
        }
        if self.chance(40) && !self.is_healed() {
            // Hang until the claim is lost, but at most for two ttls.
            self.loses(&claim, self.plan.ttl * 2).await;
        }
        self.end(claim, number).await;
    }

    /// Sometimes asks for more time: often if claims have a deadline, and rarely if not.
    async fn extend(&self, claim: &Claim<u64>, number: u64) {
        if self.chance(if self.own.options.has_deadline { 600 } else { 100 }) {
            self.settle([number], Verdict::Extend, async { [claim.extend(self.plan.ttl / 2).await] }).await;
        }
    }

    async fn end(&self, claim: impl Work, number: u64) {
        let how = self.below(20);
        let completes_below = if self.own.options.has_backlog && !self.is_healed() { 2 } else { 13 };
        match how {
            _ if how < completes_below => self.complete(&claim, number).await,
            13 | 14 => {
                self.let_go(number);
                let failing = async { [claim.take().fail("not now").await] };
                self.settle([number], Verdict::Fail, failing).await;
            }
            15 => {
                self.let_go(number);
                let burying = async { [claim.take().bury("never").await] };
                self.settle([number], Verdict::Bury, burying).await;
            }
            0..=12 | 16 | 17 => {
                self.let_go(number);
                let releasing = async { [claim.take().release().await] };
                self.settle([number], Verdict::Release, releasing).await;
            }
            _ => {
                self.let_go(number);
                drop(claim);
            }
        }
    }

    /// Completes an item, and retries if that fails without effect. The stored result is the token,
    /// which identifies the claim.
    async fn complete(&self, claim: &Claim<u64>, number: u64) {
        self.let_go(number);
        self.except_completion(claim);
        let (token, next) = (claim.token().as_u64(), self.successors(claim));
        self.items.expect_successors(claim.id(), token, &next);
        for _ in 0..TRIES {
            let next = next.iter().map(|id| Item::new(id.to_string(), *id));
            let completed = async { [claim.complete_and_add(&token, next).await] };
            let answer = self.settle([number], Verdict::Complete, completed).await;
            if answer != Some(Settlement::Failed) {
                return;
            }
            self.sleep(self.pause()).await;
        }
    }

    /// The ids that a completion adds. Chains end with the faults, so that the work-set drains.
    fn successors(&self, claim: &Claim<u64>) -> Vec<u64> {
        let has_any = self.own.options.has_chains && !self.is_healed();
        let count = if has_any { claim.token().as_u64() % 4 } else { 0 };
        (1..=count).map(|step| (claim.item() + step) % NAMES.len() as u64).collect()
    }

    async fn complete_together(&self, begun: &[(u64, Claim<u64>)]) {
        self.sleep(self.pause()).await;
        for (number, claim) in begun {
            self.let_go(*number);
            self.except_completion(claim);
        }
        let numbers: Vec<u64> = begun.iter().map(|(number, _)| *number).collect();
        let completed =
            self.own.work.complete_all(begun.iter().map(|(_, claim)| (claim, claim.token().as_u64())));
        self.settle(numbers, Verdict::Complete, completed).await;
    }

    /// Records that this process has stopped working on the claim.
    fn let_go(&self, number: u64) {
        self.recorder.ended(number, EndReason::Released);
    }

    /// Settles or extends claims, and records the answers. Returns the last answer, or `None` if
    /// the call was cancelled.
    async fn settle<N, A>(
        &self,
        numbers: N,
        verdict: Verdict,
        asked: impl Future<Output = A>,
    ) -> Option<Settlement>
    where
        N: IntoIterator<Item = u64>,
        A: IntoIterator<Item = Result<Settled, Error>>,
    {
        let questions: Vec<_> = numbers
            .into_iter()
            .map(|number| self.recorder.settling(&self.process, number, verdict))
            .collect();
        let answers = self.maybe_drop(BRIEFLY, asked).await?;
        let mut last = None;
        for (question, answer) in questions.into_iter().zip(answers) {
            let answer = to_settlement(answer);
            if matches!(answer, Settlement::Stale | Settlement::Done { .. }) {
                self.counters.add(Counter::StaleClaim);
            }
            self.recorder.settled(&self.process, question, answer);
            last = Some(answer);
        }
        last
    }
}

fn to_settlement(answer: Result<Settled, Error>) -> Settlement {
    match answer {
        Ok(Settled::Applied) => Settlement::Applied,
        Ok(Settled::AlreadyDone(result)) => Settlement::Done { token: result.decode().unwrap_or(0) },
        Ok(_) => Settlement::Stale,
        Err(error) if error.effect() == Effect::NotApplied => Settlement::Failed,
        Err(_) => Settlement::Unknown,
    }
}
