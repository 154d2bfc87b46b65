//! Calls the planner of the service for the assignor, on a thread of its own.
//!
//! A planner that panics or hangs must cost nothing but its plan. So the assignor resigns in both
//! cases, and another member, whose planner may work, takes over.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::oneshot;

use super::planner::{Plan, Planner, Problem, feasible_plan};
use crate::contain::{Panic, contain};
use crate::defects::{Bug, planted};
use crate::runtime::{Backoff, Runtime, within};

/// The pause before a member whose planner has failed campaigns again. It doubles up to the second.
const BACK_OFF: (Duration, Duration) = (Duration::from_millis(250), Duration::from_secs(10));

/// The planner of one member. At most one call of it is under way.
pub(super) struct PlannerThread {
    runtime: Arc<dyn Runtime>,
    /// `None` only while this is dropped.
    planner: Option<Arc<dyn Planner>>,
    /// The answer to the call that is under way.
    call: Option<oneshot::Receiver<Result<Plan, Panic>>>,
    /// How long a call may take. It doubles after each one that took longer, so a planner that is
    /// slow on all members gets its time in the end.
    limit: Duration,
    backoff: Backoff,
}

impl PlannerThread {
    pub(super) fn new(runtime: &Arc<dyn Runtime>, planner: &Arc<dyn Planner>, limit: Duration) -> Self {
        let runtime = Arc::clone(runtime);
        let planner = Some(Arc::clone(planner));
        Self { runtime, planner, call: None, limit, backoff: Backoff::new(BACK_OFF.0, BACK_OFF.1) }
    }

    /// Returns the plan for `problem`, or the reason why there is none.
    pub(super) async fn plan(&mut self, problem: Problem) -> Result<Plan, String> {
        let (answer, call) = oneshot::channel();
        let planner = self.planner.clone();
        let work = move || {
            let Some(planner) = planner else { return };
            drop(answer.send(contain(move || feasible_plan(&*planner, &problem))));
        };
        if planted(Bug::PlannerOnIoThread) {
            self.runtime.spawn("planner", Box::pin(async move { work() }));
        } else {
            self.runtime.spawn_blocking("planner", Box::new(work));
        }
        let limit = self.limit;
        let Some(answer) = within(&*self.runtime, limit, self.call.insert(call)).await else {
            self.limit = limit.saturating_mul(2);
            return Err(format!("it has not returned within {limit:?}"));
        };
        self.call = None;
        match answer {
            Ok(Ok(plan)) => {
                self.backoff = Backoff::new(BACK_OFF.0, BACK_OFF.1);
                Ok(plan)
            }
            Ok(Err(_)) if planted(Bug::PlannerPanicSticks) => std::future::pending().await,
            Ok(Err(panic)) => Err(format!("it has panicked: {panic}")),
            Err(_dropped) => Err("no thread could be started for it".to_owned()),
        }
    }

    /// Waits until a call that was given up has returned, so that hung threads do not pile up.
    pub(super) async fn until_idle(&mut self) {
        if let Some(call) = self.call.take() {
            drop(call.await);
        }
    }

    /// Pauses after a failure.
    pub(super) async fn back_off(&mut self) {
        self.backoff.wait(&*self.runtime).await;
    }
}

impl Drop for PlannerThread {
    /// This may be the last reference, and the destructor of a planner is code of the service too.
    fn drop(&mut self) {
        let planner = self.planner.take();
        self.runtime.spawn_blocking("planner", Box::new(move || drop(contain(|| drop(planner)))));
    }
}
