//! An operator issues commands, while the nodes lead, lock, work and run a [`job`].
//!
//! No rule of this condition is checked if the store rolls back, or if it ends sessions early.

mod job;

use crate::sim::grants::Held;
use crate::sim::node::Node;
use crate::sim::options::Options;
use crate::sim::rules::Scope;
use crate::sim::workload::{Collections, Workload};
use async_trait::async_trait;
use futures_util::TryFutureExt;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ha_core::inspect::Kind;
use ha_core::spi::SessionId;
use ha_core::steer::{Answer, Steering};
use ha_core::work_set::{Attempt, WorkSet};
use ha_core::{Coordinator, Error, Grant, LossReason, Token};

use crate::history::{EndReason, Recipe};
use crate::sim::cancel::Cancel;
use crate::sim::counters::Counter;
use crate::sim::plan::{FaultKind, Plan};
use crate::sim::rules::rules;
use crate::sim::world::cluster::{Cluster, NAMESPACE};

rules! {
    /// A grant ends on request only if a command for its token was issued, and not refused.
    O1 ONLY_COMMANDS_END_GRANTS: Always,
    /// A release command is not reported as done while the holder works and its session is alive.
    O2 DONE_MEANS_RELEASED: Always,
    /// From a finished drain until it is undone, the node receives no grants except locks.
    O3 DRAINED_NODES_GET_NOTHING: Always,
    /// From a finished pause until it is undone, the workers of the work-set claim nothing.
    O4 PAUSED_SETS_CLAIM_NOTHING: Always,
    /// No scheduled run of the job starts twice.
    O5 RUNS_START_ONCE: Always,
    /// From a finished pause until it is undone, no run of the job is valid.
    O7 PAUSED_JOBS_DO_NOT_RUN: Always,
    /// No more runs start on request than requests were issued and not refused.
    O8 A_REQUEST_STARTS_ONE_RUN: Always,
    /// The job is not deleted during a valid run.
    O9 RUNNING_JOBS_STAY: Always,
    /// A report has a last success once a run has succeeded, and at most ten runs.
    O10 REPORTS_KEEP_SUCCESSES: Always,
    /// Work that hangs is dropped at its deadline.
    O11 HUNG_RUNS_ARE_DROPPED: Always,
}

const ELECTION: &str = "timers";
const MUTEX: &str = "deploy";
const WORK: &str = "chores";

/// The answers that the operator received, and the state of the nodes.
#[derive(Default)]
struct Ledger {
    /// For each token, how many release commands were issued and not refused.
    commands: BTreeMap<Token, u32>,
    obeyed: BTreeSet<Token>,
    working: BTreeSet<Token>,
    drained: BTreeSet<String>,
    /// The workers at the time of the pause command, and the revision at which the pause took
    /// effect.
    paused: Option<(Vec<SessionId>, u64)>,
    jobs: BTreeMap<&'static str, job::Ledger>,
}

#[derive(Default)]
struct Steered(Mutex<Ledger>);

/// A process of the run: a node, or the operator.
#[derive(Clone)]
struct Participant {
    node: Coordinator,
    steered: Arc<Steered>,
}

pub(crate) fn new(_: &Options) -> Arc<dyn Workload> {
    Arc::new(Steered::default())
}

#[async_trait]
impl Workload for Steered {
    fn shape(&self, plan: &mut Plan) {
        plan.without(&[FaultKind::Lose, FaultKind::Delete]);
    }

    fn collections(&self) -> Collections {
        &[
            &["_ha", "wishes"],
            &["lock", MUTEX],
            &["election", ELECTION, "candidates"],
            &["election", ELECTION, "record"],
        ]
    }

    /// Starts the operator, which only suffers lost and slow messages.
    fn begin(self: Arc<Self>, cluster: &Arc<Cluster>) {
        let node = Node::new(cluster, cluster.new_process(cluster.plan.nodes, 1));
        cluster.recorder.started(&node.process);
        node.clone().spawn(async move {
            let operator = node.with(Participant { node: node.connect().await, steered: self });
            operator.spawn(operator.clone().operate_jobs());
            operator.operate().await;
        });
    }

    async fn serve(self: Arc<Self>, node: Node, coordinator: Coordinator) -> Result<(), Error> {
        let node = node.with(Participant { node: coordinator, steered: self });
        for kind in [Kind::Election, Kind::Lock, Kind::Slots, Kind::WorkSet, Kind::Job] {
            node.spawn(node.clone().serve(kind));
        }
        node.serve_crontab().await;
        Ok(())
    }

    fn finish(self: Arc<Self>, cluster: &Arc<Cluster>) {
        cluster.find_leftovers(self.collections());
    }

    fn scope(&self) -> Scope {
        Scope::OneStore
    }
}

impl Node<Participant> {
    fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.own.steered.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn forbid(&self, has_happened: bool, what: std::fmt::Arguments<'_>) {
        let is_checked = !self.plan.has(FaultKind::Forget) && !self.plan.has(FaultKind::Expire);
        self.require(!(has_happened && is_checked), what);
    }

    fn sessions_of(&self, node: &str) -> Vec<SessionId> {
        self.server.memory().faults().sessions(NAMESPACE, node)
    }

    // A node

    async fn serve(self, kind: Kind) {
        while self.goes_on() {
            if self.turn(kind).await.is_err() {
                self.counters.add(Counter::Failed);
            }
            self.rest(0, 4_000).await;
        }
    }

    async fn turn(&self, kind: Kind) -> Result<(), Error> {
        let node = &self.own.node;
        match kind {
            Kind::Election => {
                self.hold(Recipe::Election, ELECTION, node.election(ELECTION)?.campaign()).await
            }
            Kind::Lock => self.hold(Recipe::Mutex, MUTEX, node.mutex(MUTEX)?.acquire()).await,
            Kind::Slots => self.work(&*node.slots("desks", 3)?.acquire().await?).await,
            Kind::Job => self.serve_job().await?,
            _ => {
                let work = node.work_set::<u8>(WORK)?;
                work.add(&self.recorder.number().to_string(), &0).await.map(drop)?;
                if self.below(3) == 0 {
                    return self.run_handlers(&work).await;
                }
                for claim in work.next(1).await? {
                    self.has_claimed(&claim);
                    self.work(&claim).await;
                    claim.complete(&()).await.map(drop)?;
                }
            }
        }
        Ok(())
    }

    /// Lets a runner make the claims for a while. A drain has to wait for its handlers.
    async fn run_handlers(&self, work: &WorkSet<u8>) -> Result<(), Error> {
        let handler = |(), attempt: Attempt<u8>| async move {
            self.has_claimed(&attempt);
            self.was_granted(&attempt);
            self.rest(0, 1_500).await;
            self.was_granted(&attempt);
            Ok(())
        };
        tokio::select! {
            biased;
            ended = Box::pin(work.run_with(2, (), handler)) => ended,
            () = self.rest(0, 6_000) => Ok(()),
        }
    }

    /// Waits for a guard and works under it. Records the call and the grant for the invariants of
    /// the recipe.
    async fn hold<G: std::ops::Deref<Target = Grant>>(
        &self,
        recipe: Recipe,
        name: &'static str,
        wait: impl Future<Output = Result<G, Error>>,
    ) {
        let Some((call, guard)) = self.ask_for(recipe, name, Cancel::Never, wait.map_ok(Some)).await else {
            return;
        };
        let number = self.granted(call, recipe, name, &guard);
        self.work(&guard).await;
        self.recorder.ended(number, EndReason::Released);
    }

    async fn work(&self, grant: &Grant) {
        self.was_granted(grant);
        let token = grant.token();
        self.ledger().working.insert(token);
        let lost = tokio::select! {
            biased;
            reason = grant.lost() => Some(reason),
            () = self.world.sleep(self.pause()) => None,
        };
        if lost == Some(LossReason::Requested) {
            self.ledger().obeyed.insert(token);
            self.check_commanded(token);
        }
        // The work takes some time to stop.
        self.rest(0, 100).await;
        self.ledger().working.remove(&token);
    }

    fn was_granted(&self, grant: &Grant) {
        let is_barred = grant.name() != MUTEX && self.ledger().drained.contains(&self.process.name);
        self.forbid(
            is_barred && grant.is_valid(),
            format_args!("{DRAINED_NODES_GET_NOTHING}: {} is drained, and got {grant:?}", self.process.name),
        );
    }

    fn has_claimed(&self, claim: &Grant) {
        let Some((workers, revision)) = self.ledger().paused.clone() else { return };
        let has_confirmed =
            self.sessions_of(&self.process.name).iter().all(|session| workers.contains(session));
        let is_new = claim.is_valid() && claim.token().as_u64() > revision;
        self.forbid(
            has_confirmed && is_new,
            format_args!("{PAUSED_SETS_CLAIM_NOTHING}: {claim:?} was made while the work-set was paused"),
        );
    }

    fn check_commanded(&self, token: Token) {
        let ledger = self.ledger();
        let is_unasked =
            ledger.obeyed.contains(&token) && ledger.commands.get(&token).is_none_or(|count| *count == 0);
        self.forbid(
            is_unasked,
            format_args!("{ONLY_COMMANDS_END_GRANTS}: the grant {token} ended on request, but no command for it is pending"),
        );
    }

    // The operator

    async fn operate(self) {
        let fault = self.recorder.fault("operator", None);
        while !self.is_healed() {
            let timeout = Duration::from_millis(self.below([30, 3_000][usize::from(self.below(4) > 0)]));
            match self.maybe_drop(timeout, self.command(self.own.node.steer().timeout(timeout))).await {
                Some(Ok((Some(counter), Answer::Done))) => self.counters.add(counter),
                Some(Ok((None, Answer::Done))) => {}
                Some(Ok((_, Answer::Refused(_)))) => self.counters.add(Counter::WishRefused),
                Some(Ok(_)) => self.counters.add(Counter::WishUnknown),
                Some(Err(_)) | None => {}
            }
            self.await_own_commits().await;
        }
        self.ledger().drained.clear();
        self.ledger().paused = None;
        while !self.undo_all().await.unwrap_or(false) {
            self.rest(0, 100).await;
        }
        self.recorder.healed(fault);
    }

    /// Waits for the commits of abandoned calls, so that none is applied after the next call.
    async fn await_own_commits(&self) {
        self.rest(0, 800).await;
        while !self.own.node.unreleased().is_empty() {
            self.rest(0, 100).await;
        }
    }

    /// Issues one command. Returns its answer, and the counter to increment on success.
    async fn command(&self, steering: Steering) -> Result<(Option<Counter>, Answer), Error> {
        if self.has_guests() && self.chance(400) {
            return Ok((None, self.steer_any_holder(&steering).await?));
        }
        let node = self.any_node();
        Ok(match self.below(12) {
            0 => (Some(Counter::Transferred), steering.hand_over(ELECTION, None).await?),
            1 => (Some(Counter::Transferred), steering.hand_over(ELECTION, Some(&node)).await?),
            2..=5 => (Some(Counter::LetGo), self.let_go(&steering).await?),
            6 | 7 => {
                let answer = steering.even_if_absent().drain(&node).await?;
                self.ledger().drained.extend((answer == Answer::Done).then_some(node));
                (Some(Counter::Drained), answer)
            }
            8 | 9 => {
                self.ledger().drained.remove(&node);
                (None, steering.undrain(&node).await?)
            }
            10 => {
                let workers = self.stored(&["work", WORK, "worker"]);
                let answer = steering.pause(WORK).await?;
                let workers = workers.iter().filter_map(|entry| entry.owner().cloned()).collect();
                let revision = self.server.memory().faults().revision(NAMESPACE).as_u64();
                self.ledger().paused = (answer == Answer::Done).then_some((workers, revision));
                (Some(Counter::Paused), answer)
            }
            _ => {
                self.ledger().paused = None;
                (None, steering.resume(WORK).await?)
            }
        })
    }

    /// Issues a command about a random grant, which may be that of a guest.
    async fn steer_any_holder(&self, steering: &Steering) -> Result<Answer, Error> {
        let held = self.grants.valid(self, |object| object.name != WORK);
        if held.is_empty() {
            return Ok(Answer::Done);
        }
        let Held { object, grant, .. } = self.one_of(&held);
        let kind = match object.recipe {
            "claim" => {
                drop(steering.pause(&object.name).await?);
                return steering.resume(&object.name).await;
            }
            "election" => return steering.hand_over(&object.name, None).await,
            "lock" => Kind::Lock,
            "slot" => Kind::Slots,
            _ => return steering.drain(&self.any_node()).await,
        };
        *self.ledger().commands.entry(grant.token()).or_default() += 1;
        steering.let_go(kind, &object.name, grant.token()).await
    }

    async fn let_go(&self, steering: &Steering) -> Result<Answer, Error> {
        let lock = self.own.node.inspect().lock(MUTEX).await?.found;
        let Some(holder) = lock.and_then(|mut lock| lock.holders.pop()).map(|place| place.holder) else {
            return Ok(Answer::Refused("it is free".into()));
        };
        let token = holder.token;
        *self.ledger().commands.entry(token).or_default() += 1;
        let answer = steering.let_go(Kind::Lock, MUTEX, token).await;
        match answer {
            Ok(Answer::Refused(_)) | Err(_) => {
                *self.ledger().commands.entry(token).or_default() -= 1;
                self.check_commanded(token);
            }
            Ok(Answer::Done) => {
                let is_alive = self.sessions_of(&holder.node).iter().any(|it| it.as_str() == holder.session);
                self.forbid(
                    is_alive && self.ledger().working.contains(&token),
                    format_args!(
                        "{DONE_MEANS_RELEASED}: letting go was reported as done while the holder of {token} still works"
                    ),
                );
            }
            Ok(_) => {}
        }
        answer
    }

    /// Undoes all drains and pauses. True if there were none.
    async fn undo_all(&self) -> Result<bool, Error> {
        let mut standing = self.own.node.inspect().commands().await?.found;
        standing.retain(|command| command.of.is_none());
        for command in &standing {
            match command.kind {
                Kind::Node => self.own.node.steer().undrain(&command.name).await?,
                _ => self.own.node.steer().resume(&command.name).await?,
            };
        }
        Ok(standing.is_empty())
    }
}
