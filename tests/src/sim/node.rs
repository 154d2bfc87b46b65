//! One process as a workload sees it, and the habits that all workloads share.

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use ha_core::{Coordinator, Error, Grant};
use tokio_util::sync::{CancellationToken, DropGuard};

use super::cancel::{Cancel, run_or_drop};
use super::counters::Counter;
use super::rules::CALLS_ARE_ACCEPTED;
use super::workload::Ailment;
use super::world::cluster::{Cluster, Process};
use crate::history::{EndReason, Recipe};

/// How long a call that is dropped has run at most, unless it waits for a grant.
pub(crate) const BRIEFLY: Duration = Duration::from_millis(50);

/// A process with the `own` state of a workload. It dereferences to its cluster.
#[derive(Clone, Debug)]
pub(crate) struct Node<S = ()> {
    pub(crate) cluster: Arc<Cluster>,
    pub(crate) process: Process,
    pub(crate) own: S,
}

impl<S> Deref for Node<S> {
    type Target = Arc<Cluster>;

    fn deref(&self) -> &Arc<Cluster> {
        &self.cluster
    }
}

impl Node {
    pub(crate) fn new(cluster: &Arc<Cluster>, process: Process) -> Self {
        Self { cluster: Arc::clone(cluster), process, own: () }
    }
}

impl<S> Node<S> {
    pub(crate) fn with<T>(&self, own: T) -> Node<T> {
        Node { cluster: Arc::clone(&self.cluster), process: self.process.clone(), own }
    }

    pub(crate) fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.cluster.spawn(&self.process, task);
    }

    /// Connects to the store of the cluster, and retries until that succeeds.
    pub(crate) async fn connect(&self) -> Coordinator {
        self.cluster.connect_with(&self.process, |builder| builder).await
    }

    /// Lets the guests of the run serve on `coordinator`, until the result is dropped.
    pub(crate) fn start_guests(&self, coordinator: &Coordinator) -> DropGuard {
        let stay = CancellationToken::new();
        let node = Node::new(self, Process { stay: Some(stay.clone()), ..self.process.clone() });
        for guest in self.workloads().into_iter().skip(1) {
            let serving = guest.serve(node.clone(), coordinator.clone());
            let own = node.clone();
            node.spawn(async move { own.expect_ok(serving.await) });
        }
        stay.drop_guard()
    }

    pub(crate) fn expect_ok(&self, ended: Result<(), Error>) {
        if let Err(error) = ended {
            self.violation(format_args!("{CALLS_ARE_ACCEPTED}: {} has got: {error}", self.process.name));
        }
    }

    pub(crate) fn ailment(&self) -> Option<Ailment> {
        self.workloads().first()?.ailment(&self.with(()))
    }

    /// Draws the time that one step of work takes.
    pub(crate) fn pause(&self) -> Duration {
        self.cluster.pause() * if self.ailment() == Some(Ailment::Slow) { 30 } else { 1 }
    }

    // Calls

    /// Draws whether a call is dropped, within `longest` or at one of its first polls.
    pub(crate) fn draw_cancel(&self, longest: Duration) -> Cancel {
        self.world.draw(|random| Cancel::draw(random, self.plan.drop_calls, longest))
    }

    /// Runs `call`, or drops it in some runs. Returns `None` if it was dropped.
    pub(crate) async fn maybe_drop<T>(&self, longest: Duration, call: impl Future<Output = T>) -> Option<T> {
        run_or_drop(self, self.draw_cancel(longest), Box::pin(call)).await
    }

    /// Makes a short call. Returns `None` if it was dropped or has failed.
    pub(crate) async fn ask<T>(&self, call: impl Future<Output = Result<T, Error>>) -> Option<T> {
        self.maybe_drop(BRIEFLY, call).await?.inspect_err(|_| self.counters.add(Counter::Failed)).ok()
    }

    // Calls and grants that the history shows, for the invariants about waiting and noticing

    /// Waits for a guard. Returns it with the number of its call.
    pub(crate) async fn ask_for<G>(
        &self,
        recipe: Recipe,
        name: &str,
        cancel: Cancel,
        acquire: impl Future<Output = Result<Option<G>, Error>>,
    ) -> Option<(u64, G)> {
        let call = self.recorder.asked(&self.process, recipe, name);
        let reason = match run_or_drop(self, cancel, acquire).await {
            Some(Ok(Some(guard))) => return Some((call, guard)),
            Some(Ok(None)) => "contended".to_owned(),
            Some(Err(error)) => {
                self.counters.add(Counter::Failed);
                format!("{:?}", error.kind())
            }
            None => "dropped".to_owned(),
        };
        self.recorder.gave_up(&self.process, call, &reason);
        None
    }

    /// Records that `call` has got `grant`, and later its loss. Returns the number of the grant.
    pub(crate) fn granted(&self, call: u64, recipe: Recipe, name: &'static str, grant: &Grant) -> u64 {
        let number = self.recorder.granted(&self.process, call, recipe, name, grant);
        let node = self.with(grant.clone());
        self.spawn(async move { node.recorder.loss_noticed(&node.process, number, node.own.lost().await) });
        number
    }

    /// Returns whether `grant` is lost within `span`.
    pub(crate) async fn loses(&self, grant: &Grant, span: Duration) -> bool {
        tokio::select! {
            biased;
            _ = grant.lost() => true,
            () = self.world.sleep(span) => !grant.is_valid(),
        }
    }

    /// Does one step of work, and returns whether the holder goes on. A careless one does so after
    /// a loss.
    pub(crate) async fn work_under(&self, grant: &Grant) -> bool {
        let stops = self.loses(grant, self.pause()).await && !self.chance(300);
        self.count_if(stops, Counter::LostWhileHeld);
        !stops && self.ailment() != Some(Ailment::Fails)
    }

    /// Writes to a resource, which has to refuse a stale token.
    pub(crate) fn write(&self, resource: &'static str, grant: &Grant) {
        self.count_if(!self.recorder.wrote(resource, grant.token()), Counter::StaleWrite);
    }

    /// Drops `guard`, or releases it. A release goes on if its future is dropped.
    pub(crate) async fn give_back<G, F: Future>(&self, number: u64, guard: G, release: impl FnOnce(G) -> F) {
        self.recorder.ended(number, EndReason::Released);
        if self.chance(200) {
            return drop(guard);
        }
        let cancel = self.world.draw(|random| Cancel::draw(random, 100 + self.plan.drop_calls, BRIEFLY));
        if run_or_drop(self, cancel, release(guard)).await.is_some() {
            self.recorder.released(&self.process, number);
        }
    }
}

/// Random choices, all from the one stream of the world.
impl Cluster {
    pub(crate) fn below(&self, bound: u64) -> u64 {
        self.world.draw(|random| random.below(bound))
    }

    pub(crate) fn chance(&self, per_mille: u64) -> bool {
        self.world.draw(|random| random.chance(per_mille))
    }

    pub(crate) fn one_of<T: Clone>(&self, choices: &[T]) -> T {
        choices[self.below(choices.len() as u64) as usize].clone()
    }

    /// A time above zero, up to `longest`.
    pub(crate) fn up_to(&self, longest: Duration) -> Duration {
        Duration::from_micros(1 + self.below(longest.as_micros() as u64))
    }

    /// A time in this range of milliseconds.
    pub(crate) fn millis(&self, least: u64, most: u64) -> Duration {
        Duration::from_millis(least) + self.up_to(Duration::from_millis(most - least))
    }

    pub(crate) async fn sleep(&self, span: Duration) {
        self.world.sleep(span).await;
    }

    /// Sleeps for a time in this range of milliseconds.
    pub(crate) async fn rest(&self, least: u64, most: u64) {
        self.sleep(self.millis(least, most)).await;
    }

    /// Sleeps for up to `most` milliseconds. Returns whether the workload should make further calls.
    pub(crate) async fn goes_on_after(&self, most: u64) -> bool {
        self.rest(0, most).await;
        self.goes_on()
    }
}
