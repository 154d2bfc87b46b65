//! Many result trackers on virtual time.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

use std::collections::BTreeMap;
use std::time::Duration;

use ha::testing::Cluster;
use ha::work_set::Item;
use ha::{Coordinator, Failure};
use tokio::time::sleep;

const EVERY: Duration = Duration::from_secs(2);
/// The guide promises a share within 20 seconds and three intervals.
const SHARED_WITHIN: Duration = Duration::from_secs(20 + 3 * EVERY.as_secs());

async fn start_tracker(cluster: &Cluster, name: &str) -> Coordinator {
    let node = cluster.connect(name).await.unwrap();
    let work = node.work_set::<u32>("executions").unwrap().keep(100);
    let poll = |(), _| async { Err::<(), _>(Failure::retry_after(EVERY, "still running")) };
    tokio::spawn(async move { work.run_with(10, (), poll).await });
    node
}

/// How many items each node keeps.
async fn shares(node: &Coordinator) -> BTreeMap<String, u32> {
    let items = node.inspect().items("executions", None, None, 1_000).await.unwrap().found.items;
    let mut shares = BTreeMap::new();
    for keeper in items.into_iter().filter(|item| item.kept).filter_map(|item| item.worker?.node) {
        *shares.entry(keeper).or_default() += 1;
    }
    shares
}

/// In such a fleet, idle workers sleep until a dispatcher wakes them.
#[tokio::test(start_paused = true)]
async fn after_a_tracker_has_joined_sixty_others_the_shares_are_even_and_stay() {
    let (cluster, mut others) = (Cluster::new(), Vec::new());
    // The pauses spread the reviews and the polls over time.
    for number in 0..60 {
        others.push(start_tracker(&cluster, &format!("old-{number}")).await);
        sleep(Duration::from_millis(37)).await;
    }
    for first in (0..960).step_by(30) {
        let items = (first..first + 30).map(|number| Item::new(number.to_string(), 0_u32));
        drop(others[0].work_set("executions").unwrap().add_all(items).await.unwrap());
        sleep(Duration::from_millis(71)).await;
    }
    sleep(SHARED_WITHIN * 2).await;

    let new = start_tracker(&cluster, "new").await;
    sleep(SHARED_WITHIN).await;
    let even = shares(&new).await;
    assert!(even.len() == 61 && even.values().all(|kept| (14..=17).contains(kept)), "{even:?}");
    sleep(SHARED_WITHIN).await;
    assert_eq!(shares(&new).await, even);
}
