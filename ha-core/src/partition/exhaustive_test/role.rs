//! The two machines of partitions, each with the least that a service and a driver do for it.

use std::collections::BTreeMap;
use std::convert::Infallible;

use crate::engine::{Context, Input, Machine, Output};
use crate::partition::assignor::{self, Assignor};
use crate::partition::owner::{self, OwnerState};
use crate::partition::planner::{Sticky, feasible_plan};
use crate::testing::model_test::{Hosted, Process};
use crate::time::Instant;

/// An assignor is a process of its own here. That allows all orders that one process with both
/// machines has.
#[derive(Clone, Debug)]
pub(super) enum Role {
    Owner(Box<OwnerState>, Service),
    Assignor(Box<Assignor>),
}

#[derive(Clone, Debug)]
pub(super) enum Request {
    Owner(owner::Request),
    Assignor(assignor::Request),
}

/// What the service of an owner runs.
#[derive(Clone, Debug, Default)]
pub(super) struct Service {
    pub(super) runs: BTreeMap<u32, Run>,
    /// The partitions that have started since the last check, with their tokens.
    pub(super) started: Vec<(u32, u64)>,
    /// Whether the owner has stopped acting as its last member entry.
    pub(super) has_ceased: bool,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Run {
    pub(super) token: u64,
    pub(super) must_stop: bool,
    /// Whether its grant has ended, so that the partition may move.
    pub(super) is_lost: bool,
}

impl Service {
    fn on_delivery(&mut self, delivery: owner::Delivery) {
        match delivery {
            owner::Delivery::Start(owner::Start { partition, token, .. }) => {
                let before = self.runs.insert(partition, Run { token, must_stop: false, is_lost: false });
                assert!(before.is_none(), "partition {partition} starts before it has stopped");
                self.started.push((partition, token));
            }
            owner::Delivery::Revoke { partition, .. } => {
                self.runs.get_mut(&partition).unwrap().must_stop = true
            }
            owner::Delivery::End { partition, .. } => {
                let run = self.runs.get_mut(&partition).unwrap();
                (run.must_stop, run.is_lost) = (true, true);
            }
            owner::Delivery::Ceased(_) => self.has_ceased = true,
            owner::Delivery::Remember(_) => {}
            owner::Delivery::Corrupt(error) => panic!("{error}"),
            owner::Delivery::Standby(_)
            | owner::Delivery::Removed { .. }
            | owner::Delivery::Announced { .. }
            | owner::Delivery::Left { .. } => {}
        }
    }
}

type Outputs = Vec<Output<Infallible>>;

impl Machine for Role {
    type Request = Request;
    type Delivery = Infallible;

    fn on_input(&mut self, input: Input<Request>, context: &Context<'_>, out: &mut Outputs) {
        match self {
            Self::Owner(owner, service) => {
                let input = map_request(input, |request| match request {
                    Request::Owner(request) => request,
                    Request::Assignor(request) => panic!("an owner got {request:?}"),
                });
                step(&mut **owner, input, context, out).into_iter().for_each(|it| service.on_delivery(it));
            }
            Self::Assignor(assignor) => {
                let input = map_request(input, |request| match request {
                    Request::Assignor(request) => request,
                    Request::Owner(request) => panic!("an assignor got {request:?}"),
                });
                assign(assignor, input, context, out);
            }
        }
    }

    fn next_wake(&self) -> Option<Instant> {
        match self {
            Self::Owner(owner, _) => owner.next_wake(),
            Self::Assignor(assignor) => assignor.next_wake(),
        }
    }

    fn is_idle(&self) -> bool {
        false
    }
}

impl Hosted for Role {
    fn deliver(_: &mut Process<Self>, delivery: Infallible) {
        match delivery {}
    }
}

/// Gives `input` to the assignor, and then the plan that it asks for.
fn assign(
    assignor: &mut Assignor,
    input: Input<assignor::Request>,
    context: &Context<'_>,
    out: &mut Outputs,
) {
    for delivery in step(assignor, input, context, out) {
        match delivery {
            assignor::Delivery::Ask { number, problem } => {
                let plan = feasible_plan(&Sticky::new(), &problem);
                assign(assignor, Input::Request(assignor::Request::Plan { number, plan }), context, out);
            }
            // A listing of the records is newer than the plan entry that was read before it.
            assignor::Delivery::Corrupt(_) => {}
            assignor::Delivery::Planned { .. } | assignor::Delivery::Forced { .. } => {}
        }
    }
}

/// Runs one step of `machine`. Returns its deliveries, and appends its other outputs to `out`.
fn step<M: Machine>(
    machine: &mut M,
    input: Input<M::Request>,
    context: &Context<'_>,
    out: &mut Outputs,
) -> Vec<M::Delivery> {
    let (mut outputs, mut deliveries) = (Vec::new(), Vec::new());
    machine.step(input, context, &mut outputs);
    for output in outputs {
        match output {
            Output::Deliver(delivery) => deliveries.push(delivery),
            Output::Commit { tag, txn } => out.push(Output::Commit { tag, txn }),
            Output::List { tag, collection, page } => out.push(Output::List { tag, collection, page }),
            Output::Watch { watch_id, target } => out.push(Output::Watch { watch_id, target }),
            Output::Unwatch { watch_id } => out.push(Output::Unwatch { watch_id }),
            Output::Reconciled => out.push(Output::Reconciled),
        }
    }
    deliveries
}

/// The same input with another type of request.
fn map_request<A, B>(input: Input<A>, map: impl FnOnce(A) -> B) -> Input<B> {
    match input {
        Input::Request(request) => Input::Request(map(request)),
        Input::SessionUp { session, hold_until } => Input::SessionUp { session, hold_until },
        Input::SessionDown => Input::SessionDown,
        Input::Committed { tag, outcome } => Input::Committed { tag, outcome },
        Input::Listed { tag, listing } => Input::Listed { tag, listing },
        Input::Stale { tag } => Input::Stale { tag },
        Input::Watched { watch_id, event } => Input::Watched { watch_id, event },
        Input::Rollback { hold_until } => Input::Rollback { hold_until },
        Input::Tick => Input::Tick,
        Input::Closing => Input::Closing,
    }
}
