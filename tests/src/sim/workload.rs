//! What the processes of a run do.

use std::sync::Arc;

use async_trait::async_trait;
use ha_core::{Coordinator, Error};

use super::node::Node;
use super::plan::Plan;
use super::rules::Scope;
use super::world::cluster::Cluster;

/// Collections of the store, each as its segments.
pub(crate) type Collections = &'static [&'static [&'static str]];

/// The use of a recipe, or a condition under which recipes are used.
///
/// The first workload of a run is its *host*: it connects the processes and directs the run. The
/// others are *guests*, which [`serve`](Self::serve) on the coordinators of the host.
#[async_trait]
pub(crate) trait Workload: Send + Sync + 'static {
    /// Fits the plan to this workload. The host has the last word.
    fn shape(&self, _plan: &mut Plan) {}

    /// The collections whose entries an administrator may delete, and the store may lose.
    fn collections(&self) -> Collections {
        &[]
    }

    /// Starts the referees, before the first process.
    fn begin(self: Arc<Self>, _cluster: &Arc<Cluster>) {}

    /// Uses `coordinator`. The tasks that this spawns go on when it returns.
    async fn serve(self: Arc<Self>, _node: Node, _coordinator: Coordinator) -> Result<(), Error> {
        Ok(())
    }

    /// Checks what is left when the world has stopped.
    fn finish(self: Arc<Self>, _cluster: &Arc<Cluster>) {}

    // For a host

    /// The program of each process. It has to start the guests on each coordinator that it uses.
    async fn boot(self: Arc<Self>, node: Node) {
        let coordinator = node.connect().await;
        let _guests = node.start_guests(&coordinator);
        node.expect_ok(self.serve(node.clone(), coordinator.clone()).await);
        // The session stays open, so that the end shows which entries it has left.
        std::future::pending().await
    }

    /// Runs the world from start to end.
    fn direct(self: Arc<Self>, cluster: &Arc<Cluster>) {
        cluster.run();
    }

    /// A rule needs this scope to hold in a run with guests.
    fn scope(&self) -> Scope {
        Scope::Alone
    }

    /// Whether the work on `node` fails or is slow at present.
    fn ailment(&self, _node: &Node) -> Option<Ailment> {
        None
    }
}

/// What a sick node does to the work of its guests.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ailment {
    Fails,
    Slow,
}
