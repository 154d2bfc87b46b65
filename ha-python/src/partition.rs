//! Partitions.

use std::sync::{Arc, Mutex};
use std::task::Poll;
use std::time::Duration;

use futures_util::{StreamExt, stream};
use ha::partition::{DrainPolicy, Layout, OwnedPartition};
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
    drain: Home<Drain>,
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
    planner: Planner,
}

#[pymethods]
impl Partitions {
    #[new]
    fn new(node: &Node, name: &str, count: u32, options: Options) -> Result<Self> {
        let overdue = variant("drain policy", &options.overdue, &[DrainPolicy::Wait, DrainPolicy::Evict])?;
        let partitions = node
            .get()?
            .partitions(name, count)?
            .profile(options.profile.into())
            .drain(options.drain, overdue)
            .keep_for(options.keep_for)
            .min_members(options.min_members);
        let partitions = if options.shrinking { partitions.shrinking() } else { partitions };
        let partitions = options.planner.set_on(partitions)?;
        let drain = Drain { runtime: watchdog_of(node.get()?), time: options.drain };
        Ok(Self { partitions: Home::new(partitions), drain: Home::new(drain) })
    }

    fn group(&self) -> Result<Group> {
        Ok(Group(Home::new(self.partitions.get()?.group().clone())))
    }

    fn join(&self) -> Result<Operation> {
        let (partitions, drain) = (self.partitions.get()?.clone(), self.drain.get()?.clone());
        Ok(Operation::of(async move {
            let ownership = Arc::new(Mutex::new(Some(partitions.join().await?)));
            Ok(Ownership { ownership: Home::new(ownership), drain: Home::new(drain) })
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

    fn route(&self, key: &[u8]) -> Result<Operation> {
        let (partitions, key) = (self.partitions.get()?.clone(), key.to_vec());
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

#[pyclass(frozen, module = "hatk._native")]
pub(crate) struct Ownership {
    /// Shared with its stream. It is `None` once the node has left.
    ownership: Home<Arc<Mutex<Option<ha::partition::Ownership>>>>,
    drain: Home<Drain>,
}

#[pymethods]
impl Ownership {
    /// A guard for each partition that this node gets.
    fn assigned(&self) -> Result<Operation> {
        let (ownership, drain) = (Arc::clone(self.ownership.get()?), self.drain.get()?.clone());
        let assigned = stream::poll_fn(move |cx| {
            lock(&ownership).as_mut().map_or(Poll::Ready(None), |ownership| ownership.poll_next_unpin(cx))
        });
        Ok(Operation::of_stream(assigned.map(move |owned| Ok(drain.guard(owned)))))
    }

    fn standbys(&self) -> Result<Vec<u32>> {
        Ok(lock(self.ownership.get()?).as_ref().map(ha::partition::Ownership::standbys).unwrap_or_default())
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
struct Drain {
    runtime: Arc<dyn Runtime>,
    time: Duration,
}

impl Drain {
    fn guard(&self, owned: OwnedPartition) -> Guard {
        let (partition, Self { runtime, time }) = (owned.partition(), self.clone());
        let guard = Guard::new(owned.grant(), Held::Partition(owned)).with(json!(partition.id()));
        guard.interrupted_by(&*self.runtime, async move {
            partition.revoked().await;
            runtime.sleep_until(runtime.now() + time).await;
            Interruption::Revoked
        })
    }
}
