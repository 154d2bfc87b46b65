//! The cluster of `--beside`: processes that run side by side with those of another release.
//!
//! The platform of an earlier release has no daemons. It has nodes and trackers, which read
//! commands on their standard input and send their writes to the rig. The processes here speak the
//! same protocol. So old and new processes share elections, partitions, locks, groups and a
//! work-set, as in a rolling upgrade.
//!
//! `wire` is that protocol. `node`, `trackers` and `resource` run in the rig. `node_process` with
//! its `services`, and `tracker_process` with its `files`, run in the child processes.

mod files;
mod node;
mod node_process;
mod resource;
mod services;
mod tracker_process;
mod trackers;
mod wire;

use std::io::BufRead as _;
use std::sync::Arc;

use rustix::process::{Signal, set_parent_process_death_signal};
use serde::de::DeserializeOwned;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;

use super::clock::Moment;
use super::failure::Failure;
use super::options::Sabotage;
use super::records::PLATFORM;
use super::scenario::Cluster;
use super::site::{NODES, Site};
use node::Node;
use resource::Resource;

pub(super) use files::hash_all;
pub use node_process::live;
pub(super) use resource::read_counter;
pub use tracker_process::track;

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

impl Cluster for Mixed {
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
            super::scenario::Node::shut_down(node).await;
        }
        self.resource.check()
    }
}

/// Runs `life` on this thread, in a child process that exits with the rig.
fn in_a_child(life: impl Future<Output = Result<(), Failure>>) -> Result<(), Failure> {
    // If the rig died, no process would be left to resume a frozen child.
    let failed = |error| Failure::new(format!("cannot set the parent death signal: {error}"));
    set_parent_process_death_signal(Some(Signal::KILL)).map_err(failed)?;
    let failed = |error| Failure::new(format!("cannot start a tokio runtime: {error}"));
    let tokio = tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(failed)?;
    tokio.block_on(life)
}

/// Returns the commands that the rig sends, until it closes this process's input.
fn listen<T: DeserializeOwned + Send + 'static>() -> mpsc::UnboundedReceiver<T> {
    let (sender, commands) = mpsc::unbounded_channel();
    std::thread::spawn(move || {
        let lines = std::io::stdin().lock().lines().map_while(Result::ok);
        let messages = lines.map_while(|line| serde_json::from_str(&line).ok());
        for message in messages {
            if sender.send(message).is_err() {
                return;
            }
        }
    });
    commands
}
