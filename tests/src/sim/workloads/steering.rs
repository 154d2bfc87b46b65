//! The steering workload: the nodes lead, lock, work and run a job, while an operator issues
//! commands.
//!
//! The usual invariants cover the election and the mutex. This file also compares the answers that
//! the operator receives with what the nodes see:
//!
//! | id | what must hold |
//! |---|---|
//! | O1 | a grant ends on request only if a command for its token was issued, and not refused |
//! | O2 | a release command is not reported as done while the holder works and its session is alive |
//! | O3 | from a finished drain until it is undone, the node receives no grants except locks |
//! | O4 | from a finished pause until it is undone, the workers of the work-set claim nothing |
//!
//! `job` has the jobs and their invariants. None of these is checked if the store rolls back, or if
//! it ends sessions early.

mod job;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, Once, PoisonError};
use std::time::Duration;

use ha_core::inspect::Kind;
use ha_core::spi::{Collection, SessionId};
use ha_core::steer::{Answer, Steering};
use ha_core::work_set::{Attempt, WorkSet};
use ha_core::{Coordinator, Error, Grant, LossReason, Token};

use super::cancel::{Cancel, run_or_drop};
use crate::history::{EndReason, Recipe};
use crate::sim::counters::Counter;
use crate::sim::plan::FaultKind;
use crate::sim::recorder::events;
use crate::sim::world::cluster::{Cluster, NAMESPACE, Process, Program};

const ELECTION: &str = "timers";
const MUTEX: &str = "deploy";
const WORK: &str = "jobs";

/// The collections in which no session may own an entry at the end.
pub(crate) const COLLECTIONS: &[&[&str]] = &[
    &["_ha", "wishes"],
    &["lock", MUTEX],
    &["election", ELECTION, "candidates"],
    &["election", ELECTION, "record"],
];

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

/// A process of the run: a node, or the operator.
#[derive(Clone)]
struct Participant {
    cluster: Arc<Cluster>,
    process: Process,
    node: Coordinator,
    ledger: Arc<Mutex<Ledger>>,
}

/// The program of every node. The first node also starts the operator, which only suffers lost and
/// slow messages.
#[must_use]
pub(crate) fn program() -> Program {
    let (ledger, first) = (Arc::<Mutex<Ledger>>::default(), Once::new());
    Arc::new(move |cluster, process| {
        first.call_once(|| {
            let process = cluster.new_process(cluster.plan.nodes, 1);
            cluster.recorder.started(&process);
            let operator = Participant::connect(Arc::clone(&cluster), process.clone(), Arc::clone(&ledger));
            cluster.spawn(&process, async move {
                let operator = operator.await;
                operator.cluster.spawn(&operator.process, operator.clone().operate_jobs());
                operator.operate().await;
            });
        });
        let participant = Participant::connect(cluster, process, Arc::clone(&ledger));
        Box::pin(async move {
            let participant = participant.await;
            for kind in [Kind::Election, Kind::Lock, Kind::Slots, Kind::WorkSet, Kind::Job] {
                participant.cluster.spawn(&participant.process, participant.clone().serve(kind));
            }
            participant.cluster.spawn(&participant.process, participant.clone().serve_crontab());
        })
    })
}

impl Participant {
    async fn connect(cluster: Arc<Cluster>, process: Process, ledger: Arc<Mutex<Ledger>>) -> Self {
        let node = cluster.connect(&process).await;
        events::follow(&cluster, &process, node.events());
        Self { cluster, process, node, ledger }
    }

    fn ledger(&self) -> MutexGuard<'_, Ledger> {
        self.ledger.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn forbid(&self, has_happened: bool, what: std::fmt::Arguments<'_>) {
        let mut faults = self.cluster.plan.faults.iter();
        if has_happened && !faults.any(|(kind, _)| [FaultKind::Forget, FaultKind::Expire].contains(kind)) {
            self.cluster.recorder.violation(format!("{what}, at {}", self.cluster.world.now()));
        }
    }

    fn below(&self, bound: u64) -> u64 {
        self.cluster.world.draw(|random| random.below(bound))
    }

    async fn sleep_up_to(&self, millis: u64) {
        self.cluster.world.sleep(Duration::from_millis(1 + self.below(millis))).await;
    }

    fn sessions_of(&self, node: &str) -> Vec<SessionId> {
        self.cluster.server.memory().faults().sessions(NAMESPACE, node)
    }

    // A node

    async fn serve(self, kind: Kind) {
        while self.cluster.goes_on(self.cluster.recorder.start()) {
            if self.turn(kind).await.is_err() {
                self.cluster.counters.add(Counter::Failed);
            }
            self.sleep_up_to(4_000).await;
        }
    }

    async fn turn(&self, kind: Kind) -> Result<(), Error> {
        let node = &self.node;
        match kind {
            Kind::Election => {
                self.hold(Recipe::Election, ELECTION, node.election(ELECTION)?.campaign()).await
            }
            Kind::Lock => self.hold(Recipe::Mutex, MUTEX, node.mutex(MUTEX)?.acquire()).await,
            Kind::Slots => self.work(&*node.slots("desks", 3)?.acquire().await?).await,
            Kind::Job => self.serve_job().await?,
            _ => {
                let work = node.work_set::<u8>(WORK)?;
                work.add(&self.cluster.recorder.number().to_string(), &0).await.map(drop)?;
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
            self.sleep_up_to(1_500).await;
            self.was_granted(&attempt);
            Ok(())
        };
        tokio::select! {
            biased;
            ended = Box::pin(work.run_with(2, (), handler)) => ended,
            () = self.sleep_up_to(6_000) => Ok(()),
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
        let Self { cluster, process, .. } = self;
        let call = cluster.recorder.asked(process, recipe, name);
        let guard = match wait.await {
            Ok(guard) => guard,
            Err(error) => return cluster.recorder.gave_up(process, call, &format!("{:?}", error.kind())),
        };
        let number = cluster.recorder.granted(process, call, recipe, name, &guard);
        events::notice_loss(cluster, process, number, guard.clone());
        self.work(&guard).await;
        cluster.recorder.ended(number, EndReason::Released);
    }

    async fn work(&self, grant: &Grant) {
        self.was_granted(grant);
        let token = grant.token();
        self.ledger().working.insert(token);
        let lost = tokio::select! {
            biased;
            reason = grant.lost() => Some(reason),
            () = self.cluster.world.sleep(self.cluster.pause()) => None,
        };
        if lost == Some(LossReason::Requested) {
            self.ledger().obeyed.insert(token);
            self.check_commanded(token);
        }
        // The work takes some time to stop.
        self.sleep_up_to(100).await;
        self.ledger().working.remove(&token);
    }

    fn was_granted(&self, grant: &Grant) {
        let is_barred = grant.name() != MUTEX && self.ledger().drained.contains(&self.process.name);
        self.forbid(
            is_barred && grant.is_valid(),
            format_args!("O3: {} is drained, and got {grant:?}", self.process.name),
        );
    }

    fn has_claimed(&self, claim: &Grant) {
        let Some((workers, revision)) = self.ledger().paused.clone() else { return };
        let has_confirmed =
            self.sessions_of(&self.process.name).iter().all(|session| workers.contains(session));
        let is_new = claim.is_valid() && claim.token().as_u64() > revision;
        self.forbid(
            has_confirmed && is_new,
            format_args!("O4: {claim:?} was made while the work-set was paused"),
        );
    }

    fn check_commanded(&self, token: Token) {
        let ledger = self.ledger();
        let is_unasked =
            ledger.obeyed.contains(&token) && ledger.commands.get(&token).is_none_or(|count| *count == 0);
        self.forbid(
            is_unasked,
            format_args!("O1: the grant {token} ended on request, but no command for it is pending"),
        );
    }

    // The operator

    async fn operate(self) {
        let fault = self.cluster.recorder.fault("operator", None);
        while !self.cluster.is_healed() {
            let timeout = Duration::from_millis(self.below([30, 3_000][usize::from(self.below(4) > 0)]));
            let cancel =
                self.cluster.world.draw(|random| Cancel::draw(random, self.cluster.plan.drop_calls, timeout));
            match run_or_drop(
                &self.cluster,
                cancel,
                Box::pin(self.command(self.node.steer().timeout(timeout))),
            )
            .await
            {
                Some(Ok((Some(counter), Answer::Done))) => self.cluster.counters.add(counter),
                Some(Ok((None, Answer::Done))) => {}
                Some(Ok((_, Answer::Refused(_)))) => self.cluster.counters.add(Counter::WishRefused),
                Some(Ok(_)) => self.cluster.counters.add(Counter::WishUnknown),
                Some(Err(_)) | None => {}
            }
            self.await_own_commits().await;
        }
        self.ledger().drained.clear();
        self.ledger().paused = None;
        while !self.undo_all().await.unwrap_or(false) {
            self.sleep_up_to(100).await;
        }
        self.cluster.recorder.healed(fault);
    }

    /// Waits for the commits of abandoned calls, so that none is applied after the next call.
    async fn await_own_commits(&self) {
        self.sleep_up_to(800).await;
        while !self.node.unreleased().is_empty() {
            self.sleep_up_to(100).await;
        }
    }

    /// Issues one command. Returns its answer, and the counter to increment on success.
    async fn command(&self, steering: Steering) -> Result<(Option<Counter>, Answer), Error> {
        let node = format!("n{}", self.below(self.cluster.plan.nodes as u64));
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
                let store = self.cluster.server.memory();
                let workers = store.entries(NAMESPACE, &Collection::parse(&["work", WORK, "worker"])?);
                let answer = steering.pause(WORK).await?;
                let workers = workers.iter().filter_map(|entry| entry.owner().cloned()).collect();
                let revision = store.faults().revision(NAMESPACE).as_u64();
                self.ledger().paused = (answer == Answer::Done).then_some((workers, revision));
                (Some(Counter::Paused), answer)
            }
            _ => {
                self.ledger().paused = None;
                (None, steering.resume(WORK).await?)
            }
        })
    }

    async fn let_go(&self, steering: &Steering) -> Result<Answer, Error> {
        let lock = self.node.inspect().lock(MUTEX).await?.found;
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
                        "O2: letting go was reported as done while the holder of {token} still works"
                    ),
                );
            }
            Ok(_) => {}
        }
        answer
    }

    /// Undoes all drains and pauses. True if there were none.
    async fn undo_all(&self) -> Result<bool, Error> {
        let mut standing = self.node.inspect().commands().await?.found;
        standing.retain(|command| command.of.is_none());
        for command in &standing {
            match command.kind {
                Kind::Node => self.node.steer().undrain(&command.name).await?,
                _ => self.node.steer().resume(&command.name).await?,
            };
        }
        Ok(standing.is_empty())
    }
}
