//! Partitions.

use std::sync::{Arc, Mutex};
use std::task::Poll;
use std::time::Duration;

use futures_util::{FutureExt, StreamExt, stream};
use ha::partition::{DrainPolicy, Layout, OwnedPartition, SetOutcome};
use ha::runtime::Runtime;
use pyo3::prelude::*;
use serde_json::json;

use crate::group::{Group, Profile};
use crate::guard::{Guard, Held, Interruption, watchdog_of};
use crate::home::{Home, lock};
use crate::node::Node;
use crate::operation::Operation;
use crate::planner::Planner;
use crate::value::{Data, Result, variant};

#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Partitions {
    partitions: Home<ha::partition::Partitions>,
    wind_down: Home<WindDown>,
}

#[derive(FromPyObject)]
#[pyo3(from_item_all)]
struct Options {
    profile: Profile,
    drain: Duration,
    overdue: String,
    keep_for: Duration,
    min_members: usize,
    shrinking: bool,
    replaces: Option<String>,
    rebalance_after: Duration,
    drain_at_shutdown: bool,
    planner: Planner,
}

#[pymethods]
impl Partitions {
    /// Without a count, the partitions have names.
    #[new]
    fn new(node: &Node, name: &str, count: Option<u32>, options: Options) -> Result<Self> {
        let overdue = variant("drain policy", &options.overdue, &[DrainPolicy::Wait, DrainPolicy::Evict])?;
        let partitions = match count {
            Some(count) => node.get()?.partitions(name, count)?,
            None => node.get()?.named_partitions(name)?,
        };
        let partitions = partitions
            .rebalance_after(options.rebalance_after)
            .profile(options.profile.into())
            .drain(options.drain, overdue)
            .keep_for(options.keep_for)
            .min_members(options.min_members);
        let partitions = if options.shrinking { partitions.shrinking() } else { partitions };
        let partitions = if options.drain_at_shutdown { partitions.drain_at_shutdown() } else { partitions };
        let partitions = options.replaces.iter().try_fold(partitions, |it, node| it.replaces(node))?;
        let partitions = options.planner.set_on(partitions)?;
        let wind_down = WindDown { runtime: watchdog_of(node.get()?), time: options.drain };
        Ok(Self { partitions: Home::new(partitions), wind_down: Home::new(wind_down) })
    }

    fn group(&self) -> Result<Group> {
        Ok(Group(Home::new(self.partitions.get()?.group().clone())))
    }

    fn join(&self, profile: Profile) -> Result<Operation> {
        let partitions = self.partitions.get()?.clone().profile(profile.into());
        let wind_down = self.wind_down.get()?.clone();
        Ok(Operation::of(async move {
            let ownership = Arc::new(Mutex::new(Some(partitions.join().await?)));
            Ok(Ownership { ownership: Home::new(ownership), wind_down: Home::new(wind_down) })
        }))
    }

    /// The node that owns each partition, or `None`.
    fn owners(&self) -> Result<Operation> {
        let partitions = self.partitions.get()?.clone();
        Ok(Operation::of(async move { Ok(owners(&partitions.layout().await?)) }))
    }

    /// The same, at first and after each change.
    fn layouts(&self) -> Result<Operation> {
        Ok(Operation::of_stream(self.partitions.get()?.layouts().map(|layout| Ok(owners(&layout)))))
    }

    /// Each name with its owner, or `None`.
    fn named_owners(&self) -> Result<Operation> {
        let partitions = self.partitions.get()?.clone();
        Ok(Operation::of(async move { Ok(named_owners(&partitions.layout().await?)) }))
    }

    fn named_layouts(&self) -> Result<Operation> {
        Ok(Operation::of_stream(self.partitions.get()?.layouts().map(|layout| Ok(named_owners(&layout)))))
    }

    fn owner_of(&self, name: String) -> Result<Operation> {
        let partitions = self.partitions.get()?.clone();
        Ok(Operation::of(async move { Ok(partitions.owner_of_name(&name).await?.map(|owner| owner.node)) }))
    }

    fn names_of(&self, numbers: Vec<u32>) -> Result<Operation> {
        let partitions = self.partitions.get()?.clone();
        Ok(Operation::of(async move {
            let layout = partitions.layout().await?;
            Ok(Vec::from_iter(numbers.into_iter().filter_map(|it| layout.name_of(it)).map(str::to_owned)))
        }))
    }

    fn names(&self) -> Result<Operation> {
        let list = self.partitions.get()?.names();
        Ok(Operation::of(async move { list.list().await }))
    }

    fn add(&self, names: Vec<String>) -> Result<Operation> {
        let list = self.partitions.get()?.names();
        Ok(Operation::of(async move { list.add(names).await }))
    }

    fn remove(&self, names: Vec<String>) -> Result<Operation> {
        let list = self.partitions.get()?.names();
        Ok(Operation::of(async move { list.remove(names).await }))
    }

    /// Whether `version` is the latest.
    fn set(&self, version: u64, names: Vec<String>) -> Result<Operation> {
        let list = self.partitions.get()?.names();
        Ok(Operation::of(
            async move { Ok(matches!(list.set(version, names).await?, SetOutcome::Applied { .. })) },
        ))
    }

    fn route(&self, key: &[u8]) -> Result<Operation> {
        let partitions = self.partitions.get()?.clone();
        let key = key.to_vec();
        Ok(Operation::of(async move { Ok(Data::of(partitions.route(&key).await?)) }))
    }

    fn announce_restart(&self, within: Duration) -> Result<Operation> {
        let partitions = self.partitions.get()?.clone();
        Ok(Operation::of(async move { partitions.announce_restart(within).await }))
    }
}

fn owners(layout: &Layout) -> Vec<Option<String>> {
    (0..layout.partitions()).map(|id| layout.owner_of(id).map(|owner| owner.node)).collect()
}

fn named_owners(layout: &Layout) -> Vec<(String, Option<String>)> {
    layout.names().map(|name| (name.to_owned(), layout.owner_of_name(name).map(|it| it.node))).collect()
}

#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Ownership {
    /// Shared with its stream. It is `None` once the node has left.
    ownership: Home<Arc<Mutex<Option<ha::partition::Ownership>>>>,
    wind_down: Home<WindDown>,
}

#[pymethods]
impl Ownership {
    /// A guard for each partition that this node gets.
    fn assigned(&self) -> Result<Operation> {
        let ownership = Arc::clone(self.ownership.get()?);
        let wind_down = self.wind_down.get()?.clone();
        let assigned = stream::poll_fn(move |cx| {
            lock(&ownership).as_mut().map_or(Poll::Ready(None), |ownership| ownership.poll_next_unpin(cx))
        });
        Ok(Operation::of_stream(assigned.map(move |owned| Ok(wind_down.guard(owned)))))
    }

    fn standbys(&self) -> Result<Vec<u32>> {
        Ok(lock(self.ownership.get()?).as_ref().map(ha::partition::Ownership::standbys).unwrap_or_default())
    }

    /// The first poll checks the profile, which is then stored in the background.
    fn update(&self, profile: Profile) -> Result<()> {
        let ownership = lock(self.ownership.get()?);
        let membership = ownership.as_ref().and_then(ha::partition::Ownership::membership);
        Ok(membership.and_then(|it| it.update(|_| profile.into()).now_or_never()).unwrap_or(Ok(()))?)
    }

    fn grow(&self, count: u32) -> Result<()> {
        Ok(lock(self.ownership.get()?).iter().try_for_each(|ownership| ownership.grow(count))?)
    }

    /// It does nothing the second time, and in a fork.
    fn leave(&self) -> Operation {
        let ownership = self.ownership.get().ok().and_then(|ownership| lock(ownership).take());
        Operation::of(async move {
            match ownership {
                Some(ownership) => ownership.leave().await,
                None => Ok(()),
            }
        })
    }
}

/// Interrupts the work of a revoked partition when its time is over.
#[derive(Clone)]
struct WindDown {
    runtime: Arc<dyn Runtime>,
    time: Duration,
}

impl WindDown {
    fn guard(&self, owned: OwnedPartition) -> Guard {
        let partition = owned.partition();
        let Self { runtime, time } = self.clone();
        let guard =
            Guard::new(owned.grant(), Held::Partition(owned)).with(json!([partition.id(), partition.name()]));
        guard.interrupted_by(&*self.runtime, async move {
            partition.revoked().await;
            runtime.sleep_until(runtime.now() + time).await;
            Interruption::Revoked
        })
    }
}
