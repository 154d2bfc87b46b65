//! Leader elections.
//!
//! These cases check who becomes the leader, and how a term ends. The faults of an election stand
//! beside those of the mutex, in `cancellation`, `crashes` and `rollback` of [`lock`](super::lock).
//!
//! | file | names begin with | subject |
//! |---|---|---|
//! | [`terms`] | `election::` | terms, ranks, predecessors and observers |
//! | [`leadership`] | `leadership::` | work as the leader, transfers and losses |
//! | [`heartbeats`] | `heartbeats::` | leaders that hang, and nodes that withhold their candidacy |
//! | [`outages`] | `outages::` | leaders in an outage of the store, and after it |
//! | [`sick`] | `election_sick::` | leaders whose work fails or returns |
//! | [`two_stores`] | `two_stores::` | an election on this store and a second one |

pub(super) mod heartbeats;
pub(super) mod leadership;
pub(super) mod outages;
pub(super) mod sick;
pub(super) mod terms;
pub(super) mod two_stores;

use std::time::Duration;

use ha_core::Coordinator;
use ha_core::election::Leadership;
use tokio::task::JoinHandle;

use crate::fixtures::{Context, Stopwatch};

/// How long a candidate waits for each better one. A better candidate that a slow store delays for
/// longer is passed over.
const LEFT_TO_BETTER: Duration = Duration::from_millis(100);

/// The names of the elections in which a case tries again after a slow store has spoiled a try. A
/// store that is slow every time cannot be judged.
const TRIES: [&str; 6] = ["timers", "timers-1", "timers-2", "timers-3", "timers-4", "timers-5"];

/// Starts a campaign in the election `timers`.
fn campaign(node: &Coordinator, priority: i32) -> JoinHandle<Leadership> {
    campaign_in(node, "timers", priority)
}

/// Starts a campaign in a task. As a leader, it does not give way to better candidates.
fn campaign_in(node: &Coordinator, election: &str, priority: i32) -> JoinHandle<Leadership> {
    let election = node.election(election).unwrap().priority(priority).preempt(false);
    tokio::spawn(async move { election.campaign().await.unwrap() })
}

/// Waits until one of `waiting` leads, and returns its leadership if it is `expected`.
///
/// No candidate saw a vacancy before `since`. Returns `None` if the store was so slow that
/// another candidate was allowed to win.
async fn best_leads(
    cx: &Context,
    waiting: &mut [JoinHandle<Leadership>],
    expected: usize,
    since: Stopwatch,
) -> Option<Leadership> {
    cx.until("a candidate leads", 20, async || waiting.iter().any(JoinHandle::is_finished)).await;
    let took = since.elapsed();
    let leading: Vec<usize> = (0..waiting.len()).filter(|at| waiting[*at].is_finished()).collect();
    if leading != [expected] {
        assert_eq!(leading.len(), 1, "{leading:?} lead at the same time");
        assert!(took > LEFT_TO_BETTER, "{leading:?} leads after {took:?}, but {expected} is better");
        return None;
    }
    let elected = std::mem::replace(&mut waiting[expected], tokio::spawn(std::future::pending()));
    Some(elected.await.unwrap())
}
