//! One item after the other is added to a work-set at which many workers wait.

use std::time::Duration;

use ha::Coordinator;
use ha_conformance::figures::{Failure, failed};
use tokio::sync::mpsc::{UnboundedSender, unbounded_channel};
use tokio::task::JoinSet;

use crate::stores::Store;
use crate::{QUIET, now, percentile};

const SIZES: [usize; 2] = [20, 200];
const ITEMS: u32 = 50;
/// From one item to the next, so that the worker waits again.
const GAP: Duration = Duration::from_millis(60);

pub(crate) async fn measure(backend: &str) -> Result<(), Failure> {
    let mut requests = Vec::new();
    for size in SIZES {
        let (per_item, millis) = one_by_one(&Store::start(backend, false)?, size).await?;
        println!(
            "{backend}, {size} idle workers: {per_item:.1} requests an item, claimed after {millis:.1} ms"
        );
        requests.push(per_item);
    }
    let ratio = requests[1] / requests[0];
    println!("figure {backend}_requests_per_item_200_to_20_idle_workers {ratio:.3} ratio target <= 2");
    Ok(())
}

/// The requests for each item beyond those of an idle fleet, and the median time to its claim.
async fn one_by_one(store: &Store, size: usize) -> Result<(f64, f64), Failure> {
    let url = store.url();
    let ((sender, mut claimed), mut workers) = (unbounded_channel(), JoinSet::new());
    for number in 0..size {
        let node = ha::builder().node(format!("worker-{number}")).connect(&url).await?;
        workers.spawn(work(node, sender.clone()));
    }
    let adder = ha::builder().node("adder").connect(&url).await?;
    let items = adder.work_set::<u32>("items")?;
    tokio::time::sleep(QUIET).await;
    let before = store.requests()?;
    tokio::time::sleep(QUIET).await;
    let (began, idle) = (now(), store.requests()?);

    let mut millis = Vec::new();
    for item in 0..ITEMS {
        let added = now();
        drop(items.add(&item.to_string(), &item).await?);
        tokio::time::timeout(QUIET, claimed.recv()).await?.ok_or_else(|| failed("claim an item"))?;
        millis.push(added.elapsed().as_secs_f64() * 1e3);
        tokio::time::sleep(GAP).await;
    }
    let anyway = (idle - before) * began.elapsed().div_duration_f64(QUIET);
    let requests = store.requests()? - idle - anyway;
    workers.shutdown().await;
    Ok((requests / f64::from(ITEMS), percentile(&mut millis, 50)))
}

async fn work(node: Coordinator, claimed: UnboundedSender<()>) -> Result<(), Failure> {
    let items = node.work_set::<u32>("items")?;
    loop {
        for claim in items.next(1).await? {
            claimed.send(())?;
            drop(claim.complete(&()).await?);
        }
    }
}
