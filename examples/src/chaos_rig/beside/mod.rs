//! The cluster of `--beside`: processes that run side by side with those of another release.
//!
//! The platform of an earlier release has no daemons. It has nodes and trackers, which read
//! commands on their standard input and send their writes to the rig. The processes here speak the
//! same protocol. So old and new processes share elections, partitions, locks, groups and a
//! work-set, as in a rolling upgrade.

mod gate;
mod maintenance;
mod member;
mod node;
mod outbox;
mod resource;
mod sensors;
mod timers;
mod trackers;
mod wire;

use std::sync::Arc;

use tokio::task::JoinHandle;

use super::clock::Moment;
use super::failure::Failure;
use super::options::Sabotage;
use super::records::PLATFORM;
use super::site::{NODES, Site};
use super::story::Crew;
use node::Node;
use resource::Resource;

pub use member::live;
pub(super) use resource::read_counter;
pub(super) use trackers::hash_all;
pub use trackers::track;

/// Four nodes and three trackers.
pub(super) struct Mixed {
    site: Site,
    resource: Arc<Resource>,
    trackers: Option<JoinHandle<Result<(), Failure>>>,
}

impl Mixed {
    pub(super) fn new(site: &Site) -> Result<Self, Failure> {
        let fenced = site.sabotage != Some(Sabotage::OpenGate);
        let resource = Resource::create(&site.folder, site.clock.clone(), site.timeline.clone(), fenced)?;
        Ok(Self { site: site.clone(), resource: Arc::new(resource), trackers: None })
    }
}

impl Crew for Mixed {
    type Node = Node;

    const NAMES: &'static [&'static str] = &NODES;
    const GROUP: &'static str = PLATFORM;

    fn start(&self, name: &'static str) -> Result<Node, Failure> {
        Node::start(&self.site, &self.resource, name)
    }

    fn begin_work(&mut self) {
        self.trackers = Some(tokio::spawn(trackers::play(self.site.clone())));
    }

    async fn end_work(&mut self) -> Result<(), Failure> {
        let Some(trackers) = self.trackers.take() else { return Ok(()) };
        trackers
            .await
            .map_err(|error| Failure::new(format!("the operator of the trackers is gone: {error}")))?
    }

    async fn was_polled(&self, sensor: &str, since: Moment) -> bool {
        self.resource.was_polled(sensor, since)
    }

    async fn finish(self, nodes: &mut [Node]) -> Result<(), Failure> {
        for node in nodes {
            super::story::Node::shut_down(node).await;
        }
        self.resource.check()
    }
}
