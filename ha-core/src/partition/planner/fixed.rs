//! Planners with a fixed map from partitions to nodes, for services that already have such a map.

use std::collections::BTreeMap;

use super::problem::{Plan, Problem};
use super::{Planner, hash};

/// Puts each partition on the node that a map names.
///
/// # Not promised
/// No other node takes over. The partitions of a missing node have no owner until it is back.
/// [`Sticky`](super::Sticky) gives them to other members.
#[derive(Clone, Debug, Default)]
#[must_use = "a planner does nothing until a group uses it"]
pub struct StaticMap {
    by_number: BTreeMap<u32, String>,
    by_name: BTreeMap<String, String>,
}

impl StaticMap {
    /// An empty map.
    pub fn new() -> Self {
        Self::default()
    }

    /// Puts a partition on a node. A later call for the same partition replaces this one.
    pub fn put(mut self, partition: u32, node: impl Into<String>) -> Self {
        self.by_number.insert(partition, node.into());
        self
    }

    /// Like [`put`](Self::put), for a named partition.
    pub fn put_name(mut self, name: impl Into<String>, node: impl Into<String>) -> Self {
        self.by_name.insert(name.into(), node.into());
        self
    }
}

impl Planner for StaticMap {
    fn plan(&self, problem: &Problem) -> Plan {
        let node = |partition| match problem.name_of(partition as usize) {
            Some(name) => self.by_name.get(name).map(String::as_str),
            None => self.by_number.get(&partition).map(String::as_str),
        };
        by_node(problem, node, "the map names no node for it, or that node is not available")
    }
}

/// Gives each node of a list one range of the partitions, in the order of the list. Named
/// partitions are divided by the hashes of their names.
///
/// # Not promised
/// No other node takes over, as with a [`StaticMap`].
#[derive(Clone, Debug)]
#[must_use = "a planner does nothing until a group uses it"]
pub struct HashRanges(Vec<String>);

impl HashRanges {
    /// Ranges of equal size for these nodes, in this order.
    pub fn new(nodes: impl IntoIterator<Item = impl Into<String>>) -> Self {
        Self(nodes.into_iter().map(Into::into).collect())
    }
}

impl Planner for HashRanges {
    fn plan(&self, problem: &Problem) -> Plan {
        let range = |partition: usize| match problem.name_of(partition) {
            Some(name) => ((hash(name.as_bytes()) >> 48) as usize * self.0.len()) >> 16,
            None => partition * self.0.len() / problem.partitions(),
        };
        let node = |partition: u32| self.0.get(range(partition as usize)).map(String::as_str);
        by_node(problem, node, "the node of its range is not available")
    }
}

fn by_node<'a>(problem: &Problem, node: impl Fn(u32) -> Option<&'a str>, reason: &'static str) -> Plan {
    let seats: BTreeMap<&str, u32> =
        problem.seats().iter().map(|seat| seat.node.as_str()).zip(0_u32..).collect();
    let partitions = 0..u32::try_from(problem.partitions()).unwrap_or(u32::MAX);
    let owners = partitions.map(|partition| seats.get(node(partition)?).copied()).collect();
    Plan { owners, ..Plan::default() }.complete(reason)
}
