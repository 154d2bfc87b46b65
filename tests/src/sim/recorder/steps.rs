//! Records the steps of the assignor of partitions as the store commits them.
//!
//! In some runs this crashes the assignor right after a step. It also determines which owner loses
//! its partitions when an administrator deletes an entry, and checks deletions of all partitions.

use super::{ONLY_UNUSED_ARE_DELETED, is_in};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use ha_core::spi::{Entry, Operation, Revision, SessionId};

use crate::history::Event;
use crate::sim::counters::Counter;
use crate::sim::exceptions::Exception;
use crate::sim::world::cluster::{Cluster, Process, nanos};
use crate::sim::world::store::server::CommitObserver;

/// The group whose partitions are assigned.
pub(crate) const GROUP: &str = "sensors";
/// The collections of the group.
pub(crate) const MEMBERS: &[&str] = &["partition", GROUP, "members"];
pub(crate) const NAME_OF_ONE: &[&str] = &["partition", GROUP, "ids", "n0"];
pub(crate) const CANDIDATES: &[&str] = &["partition", GROUP, "candidates"];
pub(crate) const LEADER: &[&str] = &["partition", GROUP, "record"];
pub(crate) const PLAN: &[&str] = &["partition", GROUP, "plan"];
pub(crate) const ASSIGNED: &[&str] = &["partition", GROUP, "assigned"];
pub(crate) const ACKS: &[&str] = &["partition", GROUP, "acks"];

/// What the recorder knows about assignors and their sessions.
#[derive(Debug, Default)]
pub(crate) struct Steps {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    /// The process of each session.
    processes: BTreeMap<String, Process>,
    /// How many steps each session has committed.
    committed: BTreeMap<String, u64>,
    /// How many assignors have crashed right after a step.
    crashed: u64,
}

/// Each assignor crashes right after its step number `step`, until `times` assignors have crashed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AssignorCrash {
    pub(crate) step: u64,
    pub(crate) times: u64,
}

impl Steps {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes that `process` opened this session.
    pub(crate) fn opened(&self, process: &Process, session: &SessionId) {
        self.state().processes.insert(session.to_string(), process.clone());
    }

    /// The process that opened this session.
    pub(crate) fn process_of(&self, session: &SessionId) -> Option<Process> {
        self.state().processes.get(session.as_str()).cloned()
    }
}

/// Observes the commits of the store.
#[derive(Debug)]
struct StepObserver(Arc<Cluster>);

impl CommitObserver for StepObserver {
    fn committed(&self, session: &SessionId, operations: &[Operation], _: Revision) {
        self.0.committed(session, operations);
    }
}

impl Cluster {
    /// Records the steps of assignors from now on.
    pub(crate) fn watch_steps(self: &Arc<Self>) {
        self.server.watch_commits(StepObserver(Arc::clone(self)));
    }

    fn committed(self: &Arc<Self>, session: &SessionId, operations: &[Operation]) {
        let of_plan = operations.iter().rfind(|operation| is_in(operation.key(), PLAN));
        let is_step =
            of_plan.is_some() || operations.iter().any(|operation| is_in(operation.key(), ASSIGNED));
        if !is_step {
            return;
        }
        let leader = self.stored(LEADER).into_iter().find(|entry| entry.key().name().as_str() == "leader");
        let leader = leader.and_then(|entry| entry.owner().map(ToString::to_string));
        // A step of the assignor can delete records too, but never the plan entry.
        let only_deletes = operations.iter().all(|operation| matches!(operation, Operation::Delete { .. }));
        if only_deletes && (of_plan.is_some() || leader.as_deref() != Some(session.as_str())) {
            return self.judge_deletion(operations, leader.as_deref());
        }
        let (name, session) = (GROUP.to_owned(), session.to_string());
        let event =
            Event::Stepped { name, session: session.clone(), leader, number: of_plan.and_then(number_of) };
        self.recorder.stepped(event);
        self.maybe_crash_assignor(&session);
    }

    /// Checks that an operator has deleted nothing that is in use.
    fn judge_deletion(&self, operations: &[Operation], assignor: Option<&str>) {
        if let Some(assignor) = assignor {
            self.recorder.violation(format!("{ONLY_UNUSED_ARE_DELETED}: {assignor:?} has assigned"));
        }
        for entry in self.stored(MEMBERS).into_iter().chain(self.stored(ACKS)) {
            let member = entry.key().name();
            if operations.iter().any(|operation| operation.key().name() == member) {
                self.recorder.violation(format!("{ONLY_UNUSED_ARE_DELETED}: {member:?} was a member"));
            }
        }
    }

    /// Crashes the assignor before it receives the answer to its step, if the plan of the run says
    /// so.
    pub(crate) fn maybe_crash_assignor(self: &Arc<Self>, session: &str) {
        let safe = self.world.now() < self.recorder.start() + nanos(self.plan.safety);
        let Some(assignor_crash) = self.plan.assignor_crash.filter(|_| safe) else { return };
        let process = {
            let mut state = self.steps.state();
            let committed = state.committed.entry(session.to_owned()).or_default();
            *committed += 1;
            let is_last = *committed == assignor_crash.step && state.crashed < assignor_crash.times;
            let process =
                state.processes.get(session).filter(|process| is_last && !self.has_crashed(process)).cloned();
            state.crashed += u64::from(process.is_some());
            process
        };
        let Some(process) = process else { return };
        self.counters.add(if assignor_crash.step == 1 { Counter::LastActFirst } else { Counter::LastAct });
        let span = self.world.draw(|random| random.between(1_000_000, 2 * nanos(self.plan.ttl)));
        self.crash(&process, Some(Duration::from_nanos(span)));
    }

    /// Excuses the member that loses its partitions because an administrator deleted this entry.
    ///
    /// Others may receive the partitions of a member once its assignment is gone, or both entries
    /// that its session owns. The member need not know yet. `upto` is the step of the plan at the
    /// deletion.
    pub(crate) fn excuse_owner_of(self: &Arc<Self>, deleted: &Entry, upto: u64) {
        let key = deleted.key();
        let member = key.name().as_str();
        let is_of_session = is_in(key, MEMBERS) || is_in(key, ACKS);
        let is_there = |part| self.stored(part).iter().any(|entry| entry.key().name().as_str() == member);
        let has_no_entries = is_of_session && !is_there(MEMBERS) && !is_there(ACKS);
        if has_no_entries || is_in(key, ASSIGNED) {
            self.excuse_owner(member, upto);
        }
    }

    /// The number of the latest step of the plan.
    pub(crate) fn step_reached(&self) -> u64 {
        self.stored(PLAN).iter().find_map(|entry| number_in(entry.value())).unwrap_or(u64::MAX)
    }

    fn excuse_owner(self: &Arc<Self>, member: &str, upto: u64) {
        let session = member.rsplit_once('-').map_or(member, |(session, _)| session);
        let Some(process) = self.steps.state().processes.get(session).cloned() else { return };
        // If an owner has not noticed long after the faults ended, it never will.
        let late = self.recorder.start()
            + nanos(self.plan.safety + self.plan.conditions.slow_max + self.plan.ttl * 4);
        self.recorder.excuse_up_to(&process, upto, late);
        self.exceptions.add_up_to(Exception::OwnerDeleted(process.node), upto);
    }
}

/// The number of the step that an operation on the plan writes.
fn number_of(operation: &Operation) -> Option<u64> {
    match operation {
        Operation::Create { value, .. } | Operation::Update { value, .. } => number_in(value),
        _ => None,
    }
}

fn number_in(plan: &[u8]) -> Option<u64> {
    serde_json::from_slice::<serde_json::Value>(plan).ok()?.get("seq")?.as_u64()
}
