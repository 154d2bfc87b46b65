//! The bytes that a grant of a full semaphore costs, with few permits and with many.
//!
//! Four nodes have twice as many callers as there are permits. The holders release one after the
//! other, the oldest first, and each then asks again. A relay counts the bytes in both directions.

use std::time::Duration;

use ha::lock::{Semaphore, SemaphoreGuard};
use ha_conformance::figures::{Failure, failed};
use ha_conformance::servers::{Direction, Proxy};
use tokio::sync::mpsc;

use crate::stores::Store;

const NODES: u32 = 4;
const PERMITS: [u32; 2] = [8, 1_000];
const WARM_UP: u32 = 50;
const GRANTS: u32 = 400;
/// Each release comes alone, so that no request serves two grants.
const PAUSE: Duration = Duration::from_millis(20);

pub(crate) async fn measure(backend: &str) -> Result<(), Failure> {
    let store = Store::start(backend, false)?;
    let mut costs = Vec::new();
    for permits in PERMITS {
        let bytes = bytes_per_grant(&store, permits).await?;
        println!("{backend}, a grant among {permits} permits: {bytes:.0} bytes");
        costs.push(bytes);
    }
    // PostgreSQL does not declare `watches_keep_order`.
    let target = if backend == "postgres" { "" } else { " target <= 3" };
    println!("figure {backend}/permits/bytes {:.2} times{target}", costs[1] / costs[0]);
    Ok(())
}

async fn bytes_per_grant(store: &Store, permits: u32) -> Result<f64, Failure> {
    let server = store.address().ok_or_else(|| failed("find the address of the store"))?;
    let relay = Proxy::start(server);
    let url = store.url().replace(&server.to_string(), &relay.address().to_string());
    let (granted, mut grants) = mpsc::unbounded_channel();
    let ask = |semaphore: Semaphore| {
        let granted: mpsc::UnboundedSender<(Result<SemaphoreGuard, ha::Error>, Semaphore)> = granted.clone();
        tokio::spawn(async move { granted.send((semaphore.acquire().await, semaphore)).is_ok() });
    };
    let mut nodes = Vec::new();
    for number in 0..NODES {
        let builder = ha::builder().namespace(format!("permits-{permits}")).node(format!("node-{number}"));
        let node = builder.connect(&url).await?;
        let semaphore = node.semaphore("connections", permits)?;
        (0..2 * permits / NODES).for_each(|_| ask(semaphore.clone()));
        nodes.push(node);
    }
    let bytes = || relay.passed(Direction::ToServer) + relay.passed(Direction::ToClient);
    let mut before = 0;
    for grant in 0..WARM_UP + GRANTS {
        // The channel keeps the guards, so the semaphore is full when it has as many as there are permits.
        while grants.len() < permits as usize {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        tokio::time::sleep(PAUSE).await;
        if grant == WARM_UP {
            before = bytes();
        }
        let (guard, semaphore) = grants.recv().await.ok_or_else(|| failed("receive a grant"))?;
        guard?.release().await?;
        ask(semaphore);
    }
    let cost = (bytes() - before) as f64 / f64::from(GRANTS);
    for node in &nodes {
        // The guards are still held, so the deadline passes.
        drop(node.shutdown(Duration::ZERO).await);
    }
    Ok(cost)
}
