//! Connects the two machines to the process. The owner hands partitions to the service, and the
//! assignor runs while this process wins the assignor election.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::assignor::{self, Assignor, Policy, Term};
use super::fences::{self, FencedOwner};
use super::owner::{Delivery, Request, Start};
use super::ownership::{OwnedPartition, Partition};
use super::planner::{Planner, Problem};
use super::planning::PlannerThread;
use super::record::{Keys, Scheme};
use crate::defects::Part;
use crate::election::Election;
use crate::engine::{Callers, Driver, Engine, Latest};
use crate::error::ErrorKind;
use crate::log;
use crate::names::Name;
use crate::session::failures::FailureLog;
use crate::session::stalls::Retries;
use crate::session::{Event, Grant, Kind, Lifetime, LossReason, Shared};
use crate::spi::{Capabilities, Guard, Stamp, Txn};
use crate::streak::Streak;
use crate::sync::lock;
use crate::time::Instant;
use crate::token::Ttl;
use crate::visible::{Visible, first_few};

/// The back-off after a campaign for assignor has failed.
const CAMPAIGN_BACK_OFF: Duration = Duration::from_secs(1);
/// Work that is dropped at the end of its wind-down time takes a moment to end.
const OVERDUE_MARGIN: Duration = Duration::from_secs(1);

// The owner ---------------------------------------------------------------------------------------

/// The callers of one owner, and the partitions that they hold.
#[derive(Default)]
pub(super) struct OwnerCallers {
    /// The callers of `leave` and of `announce_restart`.
    pub(super) waiting: Callers<()>,
    offers: Latest<Offers>,
    /// The valid grants, by partition. One token covers many partitions, so it is no key.
    held: Mutex<BTreeMap<u32, Held>>,
    /// The pauses of the partitions whose work keeps ending, by their names.
    pub(super) pauses: Mutex<BTreeMap<Name, Streak>>,
    /// Passes [`Delivery::Ceased`] on to the group.
    on_ceased: Mutex<Option<OnCeased>>,
}

type OnCeased = Box<dyn Fn(Stamp) + Send + Sync>;

/// What an [`Ownership`](super::Ownership) reads.
#[derive(Default)]
struct Offers {
    /// The partitions that the service has yet to take. Dropping one sends a request, so that must
    /// happen outside the lock.
    untaken: BTreeMap<u32, OwnedPartition>,
    /// The order in which they were granted. It may name some that have been withdrawn.
    order: VecDeque<u32>,
    standby: Vec<u32>,
}

struct Held {
    /// The token as the record has it, without the token base.
    token: u64,
    partition: Partition,
    grant: Grant,
}

impl OwnerCallers {
    pub(super) fn set_on_ceased(&self, on_ceased: impl Fn(Stamp) + Send + Sync + 'static) {
        *lock(&self.on_ceased) = Some(Box::new(on_ceased));
    }

    /// Waits for an untaken partition, and takes the oldest. Returns `None` after a shutdown.
    pub(super) async fn take(&self, shared: &Shared) -> Option<OwnedPartition> {
        self.offers.wait_for(shared, |offers| offers.update_quietly(Offers::take_oldest)).await
    }

    /// Drops the untaken partitions, because the service has left.
    pub(super) fn withdraw_all(&self) {
        let untaken = self.offers.update_quietly(|offers| {
            offers.order.clear();
            std::mem::take(&mut offers.untaken)
        });
        drop(untaken);
    }

    /// Drops `partition` if the service has not taken it.
    fn withdraw(&self, partition: u32) {
        drop(self.offers.update_quietly(|offers| offers.untaken.remove(&partition)));
    }

    pub(super) fn standby(&self) -> Vec<u32> {
        self.offers.read(|offers| offers.standby.clone())
    }

    fn revoke(&self, shared: &Shared, partition: u32, token: u64, wind_down: Duration) {
        if let Some(held) = lock(&self.held).get(&partition).filter(|held| held.token == token) {
            held.partition.revoke(shared.runtime().now(), wind_down);
        }
    }

    fn mark_removed(&self, partition: u32, token: u64) {
        if let Some(held) = lock(&self.held).get(&partition).filter(|held| held.token == token) {
            held.partition.mark_removed();
        }
    }

    /// Ends a grant and reports that, unless it has ended before.
    pub(super) fn end(&self, shared: &Shared, partition: u32, token: u64, reason: LossReason) {
        let ended = {
            let mut held = lock(&self.held);
            let is_held = held.get(&partition).is_some_and(|held| held.token == token);
            if is_held { held.remove(&partition) } else { None }
        };
        if let Some(Held { grant, .. }) = ended {
            grant.end(reason);
            shared.ended("partition", &grant);
        }
    }
}

impl Offers {
    fn take_oldest(&mut self) -> Option<OwnedPartition> {
        while let Some(partition) = self.order.pop_front() {
            if let Some(owned) = self.untaken.remove(&partition) {
                return Some(owned);
            }
        }
        None
    }
}

impl Driver for FencedOwner {
    type Callers = OwnerCallers;

    fn deliver(engine: &Arc<Engine<Self>>, delivery: fences::Delivery, life: Option<&Arc<Lifetime>>) {
        let callers = &engine.callers;
        let shared = engine.shared();
        let delivery = match delivery {
            fences::Delivery::Start(start, mark) => return offer(engine, life, start, mark),
            fences::Delivery::Owner(delivery) => delivery,
        };
        match delivery {
            // It comes again with its mark.
            Delivery::Start(_) => {}
            Delivery::Revoke { partition, token, wind_down } => {
                callers.revoke(shared, partition, token, wind_down);
                callers.withdraw(partition);
            }
            Delivery::Removed { partition, token } => callers.mark_removed(partition, token),
            Delivery::End { partition, token, reason } => {
                callers.end(shared, partition, token, reason);
                callers.withdraw(partition);
            }
            Delivery::Standby(partitions) => callers.offers.update(|offers| offers.standby = partitions),
            Delivery::Announced { caller } | Delivery::Left { caller } => {
                callers.waiting.answer(caller, Ok(()))
            }
            Delivery::Ceased(member) => {
                if let Some(on_ceased) = &*lock(&callers.on_ceased) {
                    on_ceased(member);
                }
            }
            Delivery::Remember(memo) => {
                FailureLog::new(shared, Kind::Partitions, engine.name().as_str()).store("", memo)
            }
            Delivery::Corrupt(error) => log::error!(%error, "cannot read the partitions of this member"),
        }
    }

    fn overdue_work(callers: &OwnerCallers, now: Instant) -> Option<String> {
        let is_overdue =
            |it: &&Partition| it.wind_down_until().is_some_and(|until| until + OVERDUE_MARGIN <= now);
        let held = lock(&callers.held);
        let overdue = held.values().map(|held| &held.partition).filter(is_overdue);
        let names = Vec::from_iter(overdue.map(ToString::to_string));
        (!names.is_empty()).then(|| {
            format!(
                "the work of {} has not ended within its wind-down time, so no other node can start it; \
                 give that work a timeout, or restart this process",
                first_few(&names)
            )
        })
    }
}

/// Makes the grant of a partition, and offers the partition to the service.
fn offer(engine: &Arc<Engine<FencedOwner>>, life: Option<&Arc<Lifetime>>, start: Start, mark: Stamp) {
    let Start { partition, name: own_name, token, member, winds_down_at_shutdown } = start;
    let Some(life) = life.filter(|life| life.is_valid()) else {
        return engine.request(Request::Stopped { partition, token });
    };
    let callers = &engine.callers;
    let name = engine.name();
    let fence = (Guard::Held(member), Some(Guard::Held(mark)));
    let grant = Grant::numbered("partition", name.clone(), token, fence, Arc::clone(life));
    let grant = if winds_down_at_shutdown { grant.lasting().let_finish() } else { grant };
    let handle = Partition::new(partition, own_name);
    let grant = grant.covering(|| Part::Named(handle.name().to_owned()));
    log::debug!(partitions = %Visible(name), partition, token = %grant.token(), "assigned");
    engine.shared().granted("partition", &grant);
    lock(&callers.held).insert(partition, Held { token, partition: handle.clone(), grant: grant.clone() });
    let owned = OwnedPartition::new(Arc::clone(engine), handle, grant, token);
    let mut replaced = None;
    callers.offers.update(|offers| {
        offers.order.push_back(partition);
        replaced = offers.untaken.insert(partition, owned);
    });
    drop(replaced);
}

// The assignor ------------------------------------------------------------------------------------

impl Driver for Assignor {
    /// The latest question to the planner, until it is taken.
    type Callers = Latest<Option<(u64, Problem)>>;

    fn deliver(engine: &Arc<Engine<Self>>, delivery: assignor::Delivery, _: Option<&Arc<Lifetime>>) {
        let name = engine.name().as_str();
        match delivery {
            assignor::Delivery::Ask { number, problem } => {
                engine.callers.update(|question| *question = Some((number, problem)));
            }
            assignor::Delivery::Planned { moves, unplaced, reason } => {
                log::debug!(partitions = name, moves, unplaced, reason, "the assignor committed a step");
                engine.shared().meters().planned(name, moves);
            }
            assignor::Delivery::Forced { member, evicted } => log::warn!(
                partitions = name,
                member = %Visible(&member),
                evicted,
                "taking partitions from a member that has not stopped them in time"
            ),
            assignor::Delivery::Corrupt(error) => engine.note_failure(&error),
        }
    }
}

/// Takes part in the assignor election, until `stop` is cancelled or the coordinator shuts down.
pub(super) fn run_for_assignor(
    shared: &Arc<Shared>,
    name: &Name,
    (scheme, policy): (Scheme, Policy),
    planner: &Arc<dyn Planner>,
    stop: CancellationToken,
) {
    let limits = shared.capabilities();
    let (machine, office) = match scheme {
        Scheme::Numbered => ("partition assignor", "assignor"),
        Scheme::Named => ("partition assignor of names", "assignor of names"),
    };
    let assignor = Engine::of(shared, Kind::Partitions, machine, name, || {
        let value_max = limits.value_bytes_max.min(Capabilities::VALUE_BYTES);
        (Assignor::new(Keys::new(name), scheme, limits.operations_max, value_max), Latest::default())
    });
    let election = Election::of_assignor(shared, office, name, scheme.election(name));
    // A planner that hangs holds up the partitions about as long as an assignor that dies.
    let ttl = shared.life().and_then(|life| life.session().ttl()).unwrap_or(Ttl::DEFAULT.as_duration());
    let planner = PlannerThread::new(shared.runtime(), planner, ttl);
    let shutdown = shared.until_shutting_down();
    let task = async move {
        tokio::select! {
            biased;
            () = stop.cancelled() => {}
            () = shutdown => {}
            () = campaign_and_assign(&election, &assignor, &policy, planner) => {}
        }
    };
    shared.runtime().spawn("assignor", Box::pin(task));
}

/// Campaigns again after each term, and lets `assignor` work during the terms.
async fn campaign_and_assign(
    election: &Election,
    assignor: &Arc<Engine<Assignor>>,
    policy: &Policy,
    mut planner: PlannerThread,
) {
    let shared = assignor.shared();
    let name = assignor.name().as_str();
    let runtime = shared.runtime();
    let retries = Retries::new(shared, Kind::Partitions, name);
    loop {
        planner.until_idle().await;
        let leadership = match election.campaign().await {
            Ok(leadership) => leadership,
            Err(error) if error.kind() == ErrorKind::Closed => return,
            Err(error) => {
                retries.failed(&error);
                runtime.sleep_until(runtime.now() + CAMPAIGN_BACK_OFF).await;
                continue;
            }
        };
        let Some(leader) = leadership.fence(Txn::new()).guards().first().cloned() else { return };
        let depose = DeposeOnDrop(assignor);
        // A question of an earlier term needs no answer.
        assignor.callers.update_quietly(Option::take);
        assignor.request(assignor::Request::Lead(Term { leader, policy: policy.clone() }));
        let failure = tokio::select! {
            biased;
            _ = leadership.lost() => None,
            failure = answer_questions(assignor, &mut planner) => failure,
        };
        drop(depose);
        if let Some(cause) = &failure {
            let partitions = Visible(name);
            let reason = Visible(cause);
            log::error!(%partitions, %reason, "the planner has failed; this member resigns as assignor");
            shared.emit(Event::PlannerFailed { name: name.to_owned(), cause: cause.clone() });
        }
        // Ignore the result: a resignation that cannot reach the store continues by itself.
        drop(leadership.resign().await);
        if failure.is_some() {
            planner.back_off().await;
        }
    }
}

/// Gives the assignor the plans that it asks for. Returns why the planner has failed, or `None`
/// after a shutdown.
async fn answer_questions(assignor: &Arc<Engine<Assignor>>, planner: &mut PlannerThread) -> Option<String> {
    loop {
        let question =
            assignor.callers.wait_for(assignor.shared(), |latest| latest.update_quietly(Option::take));
        let (number, problem) = question.await?;
        // Without a member, as while the last one shuts down, no plan can place anything.
        let has_members = !problem.seats().is_empty();
        let names = problem.shared_names();
        let plan = match planner.plan(problem).await {
            Ok(plan) => plan,
            Err(cause) => return Some(cause),
        };
        if let Some(first) = plan.unplaced().first()
            && has_members
        {
            let count = plan.unplaced().len();
            let reason = first.reason;
            let name = names.get(first.partition as usize).map(Name::as_str);
            log::warn!(
                count,
                partition = first.partition,
                name,
                reason,
                "the plan leaves partitions unplaced"
            );
        }
        // No step follows a plan that only leaves a new name unplaced.
        assignor.shared().meters().unplaced(assignor.name().as_str(), plan.unplaced().len());
        assignor.request(assignor::Request::Plan { number, plan });
    }
}

/// Stops the assignor. It is declared after the leadership, so it is dropped first (R4).
struct DeposeOnDrop<'a>(&'a Arc<Engine<Assignor>>);

impl Drop for DeposeOnDrop<'_> {
    fn drop(&mut self) {
        self.0.request(assignor::Request::Deposed);
    }
}
