//! Partitions that the members of a group share.
//!
//! Most cases run their members on a [`Ledger`](crate::fixtures::Ledger), which records who runs each
//! partition. It fails the case if a partition runs twice or its token does not grow. So these
//! cases check that too, even where they only assert counts.
//!
//! | file | names begin with | subject |
//! |---|---|---|
//! | [`assignment`] | `partitions::` | shares, weights, planners and bad input |
//! | [`planners`] | `partitions_planners::` | planners that block or panic |
//! | [`moves`] | `partitions_moving::` | revoking, draining, restarts and successors |
//! | [`faults`] | `partitions_in_trouble::` | deaths, deleted entries, rollbacks, limits, layouts |
//! | [`fences`] | `partitions_fenced::` | the fences of former owners |
//! | [`recovery`] | `partitions_recovering::` | restarts of all members, standbys, outages |
//! | [`counts`] | `partitions_counts::` | members that disagree about the count |
//! | [`endings`] | `partitions_ending::` | work that returns or panics; deleting partitions |
//! | [`names`] | `partitions_named::` | the list of names, limits of members, converting a set |
//! | [`deployments`] | `partitions_deploying::` | checkpoints at a shutdown, roll-outs |
//! | [`sick`] | `partitions_sick::` | work that fails, hangs or keeps restarting; its problems |

pub(super) mod assignment;
pub(super) mod counts;
pub(super) mod deployments;
pub(super) mod endings;
pub(super) mod faults;
pub(super) mod fences;
pub(super) mod moves;
pub(super) mod names;
pub(super) mod planners;
pub(super) mod recovery;
pub(super) mod sick;

use std::sync::Arc;
use std::time::Duration;

use ha_core::Coordinator;
use ha_core::partition::Partitions;

use crate::InTime;
use crate::fixtures::{Context, Ledger, Worker};

/// The name of the partitions in these cases.
const NAME: &str = "sensors";

/// The handle of the partitions on `node`.
fn partitions(node: &Coordinator, count: u32) -> Partitions {
    node.partitions(NAME, count).unwrap()
}

/// Starts a member that runs each partition until it is revoked.
fn work(ledger: &Arc<Ledger>, node: &Coordinator, count: u32) -> Worker {
    Worker::start(ledger, node, partitions(node, count))
}

/// A node that runs each of its partitions until that is revoked.
struct Member {
    node: Coordinator,
    _worker: Worker,
}

impl Member {
    async fn start(
        cx: &Context,
        ledger: &Arc<Ledger>,
        name: &str,
        handle: impl Fn(&Coordinator) -> Partitions,
    ) -> Self {
        let node = cx.node(name).await;
        Self { _worker: Worker::start(ledger, &node, handle(&node)), node }
    }

    async fn stop(self) {
        self.node.shutdown(Duration::from_secs(30)).await.in_time();
    }
}
