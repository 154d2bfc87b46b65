//! Members join in one instant, the server is killed and started again, and all of them come back.
//!
//! One observer follows the group. Each phase is counted until some seconds after the last member
//! is done, so that late reconnections count too. Bytes and connections are those of the whole
//! machine's loopback, so nothing else should run.

use std::time::Duration;

use ha::Coordinator;
use ha::group::{Membership, Profile};
use ha_conformance::figures::{Failure, failed};
use tokio::runtime::Handle;
use tokio::task::JoinSet;

use crate::stores::Store;
use crate::{now, usage};

const SIZES: [usize; 2] = [250, 1_000];
const AFTERWARDS: Duration = Duration::from_secs(4);
const PATIENCE: Duration = Duration::from_secs(120);

/// What one phase has cost for each member.
struct Cost {
    requests: f64,
    bytes: f64,
    connections: f64,
    millis: f64,
}

/// The members run on `fleet`.
pub(crate) async fn measure(backend: &str, fleet: &Handle) -> Result<(), Failure> {
    println!("\n{backend}, for each member: requests      KiB  connections       ms");
    let mut costs = Vec::new();
    for size in SIZES {
        let phases = join_and_restart(&Store::start(backend, true)?, size, fleet).await?;
        for (phase, Cost { requests, bytes, connections, millis }) in ["join", "restart"].iter().zip(&phases)
        {
            let (name, kib, width) = (format!("{phase} of {size}"), bytes / 1024.0, backend.len() + 18);
            println!("{name:>width$} {requests:>8.1} {kib:>8.1} {connections:>12.1} {millis:>8.1}");
        }
        costs.push(phases);
    }
    for (at, phase) in ["join", "restart"].into_iter().enumerate() {
        let (few, many) = (&costs[0][at], &costs[1][at]);
        let ratios = [
            ("requests", many.requests / few.requests),
            ("bytes", many.bytes / few.bytes),
            ("time", many.millis / few.millis),
        ];
        for (what, ratio) in ratios {
            // Linear growth is 1, and quadratic growth 4.
            println!("figure {backend}_{phase}_{what}_per_member_1000_to_250 {ratio:.3} ratio target <= 2");
        }
    }
    Ok(())
}

async fn join_and_restart(store: &Store, size: usize, fleet: &Handle) -> Result<[Cost; 2], Failure> {
    let url = store.url();
    let observer = ha::builder().node("observer").observer().connect(&url).await?;
    let group = observer.group("fleet")?;
    let _changes = group.changes();

    let mut members = Vec::new();
    let joining = async {
        let mut joins = JoinSet::new();
        for number in 0..size {
            joins.spawn_on(join(url.clone(), number), fleet);
        }
        members = joins.join_all().await.into_iter().collect::<Result<_, _>>()?;
        Ok(())
    };
    let joined = cost(store, size, store.requests()?, Box::pin(joining)).await?;

    let returning = async {
        store.restart(Duration::ZERO).await;
        let returns: JoinSet<_> = members.drain(..).map(come_back).collect();
        members = returns.join_all().await.into_iter().collect::<Result<_, _>>()?;
        Ok(())
    };
    let returned = cost(store, size, 0.0, Box::pin(returning)).await?;
    if group.read().await?.len() != size {
        return Err(failed("find all members after the restart"));
    }
    let leaving = |(node, _): (Coordinator, _)| async move { node.shutdown(AFTERWARDS).await };
    members.into_iter().map(leaving).collect::<JoinSet<_>>().join_all().await;
    Ok([joined, returned])
}

async fn join(url: String, number: usize) -> Result<(Coordinator, Membership), Failure> {
    let node = ha::builder().node(format!("member-{number}")).connect_timeout(PATIENCE).connect(&url).await?;
    let membership = node.group("fleet")?.join(Profile::new()).await?;
    Ok((node, membership))
}

/// Ends when the restarted server has stored a change of this member.
async fn come_back(member: (Coordinator, Membership)) -> Result<(Coordinator, Membership), Failure> {
    member.1.set_state("back").await?;
    Ok(member)
}

async fn cost(
    store: &Store,
    size: usize,
    requests_before: f64,
    phase: impl Future<Output = Result<(), Failure>>,
) -> Result<Cost, Failure> {
    let (began, bytes_before, connections_before) = (now(), usage::loopback_bytes()?, usage::connections()?);
    let ended = tokio::time::timeout(PATIENCE, phase).await;
    ended.map_err(|late| format!("{size} members were not done within {PATIENCE:?}: {late}"))??;
    let millis = began.elapsed().as_secs_f64() * 1e3;
    tokio::time::sleep(AFTERWARDS).await;
    let size = size as f64;
    Ok(Cost {
        requests: (store.requests()? - requests_before) / size,
        bytes: (usage::loopback_bytes()? - bytes_before) / size,
        connections: (usage::connections()? - connections_before) / size,
        millis: millis / size,
    })
}
