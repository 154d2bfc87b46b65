//! The state that the rig shares among all nodes of a run: the store, the clock and the timeline.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use ha_core::runtime::Runtime;
use ha_core::{Coordinator, Error};

use super::clock::Clock;
use super::inputs::Inputs;
use super::options::Sabotage;
use super::process::Programs;
use super::store::Store;
use super::timeline::Timeline;
use super::world::World;

/// The names of the hosts.
pub(super) const BOXES: [&str; 3] = ["box-1", "box-2", "box-3"];

/// The node name of the rig's observer, which holds no grants.
pub(super) const CONSOLE: &str = "console";

/// The node name under which the rig writes: it sends operator commands.
pub(super) const INTAKE: &str = "intake";

/// The environment in which the nodes run.
#[derive(Clone, Debug)]
pub(super) struct Site {
    pub(super) store: Store,
    pub(super) programs: Arc<Programs>,
    /// Keeps the entries of this run apart from those of others in the same store.
    pub(super) namespace: String,
    /// Where the output files are.
    pub(super) folder: PathBuf,
    pub(super) runtime: Arc<dyn Runtime>,
    pub(super) clock: Clock,
    /// When the clock started, in milliseconds since 1970.
    pub(super) wall_start: u64,
    pub(super) timeline: Timeline,
    pub(super) world: Arc<World>,
    pub(super) inputs: Inputs,
    pub(super) ttl: Duration,
    /// The extra time that each take-over is allowed.
    pub(super) patience: Duration,
    pub(super) sabotage: Option<Sabotage>,
}

impl Site {
    /// Connects the rig to the store as `node`. `configure` adds further settings.
    pub(super) async fn connect(
        &self,
        node: &str,
        configure: impl FnOnce(ha::Builder) -> ha::Builder,
    ) -> Result<Coordinator, Error> {
        let builder = ha::builder().namespace(self.namespace.as_str()).node(node).ttl(self.ttl);
        configure(builder).connect(&self.store.url(node)).await
    }
}
