//! The part `rollout`: ten members with 100 partitions are replaced one by one, on ZooKeeper.
//!
//! Each new member starts a pause before an old one stops. The figure is the time that a partition
//! spends without an owner in the whole roll-out, on average. `libraries/partitioner.py` does the
//! same with kazoo. Each library has all its members in one process, each with its own session.

use std::collections::{BTreeMap, VecDeque};
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ha::Coordinator;
use ha::partition::Partition;
use ha_conformance::figures::peers::Script;
use ha_conformance::figures::{Core, Failure};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::store::{Server, Store};
use crate::{TTL, folder};

const MEMBERS: usize = 10;
const PARTITIONS: u32 = 100;
/// More than kazoo's boundary of a second, as the start of a pod is.
const PAUSE: Duration = Duration::from_secs(2);

#[derive(Default)]
struct Ledger {
    running: u32,
    starts: u32,
    stopped: BTreeMap<u32, Instant>,
    ownerless: Duration,
}

pub(crate) fn compare() -> Result<(), Failure> {
    let server = Server::start(Store::ZooKeeper)?;
    let address = server.endpoint().address.to_string();
    let mut kazoo = Command::new(folder()?.join("bin/partitioner"));
    kazoo.args([address.clone(), MEMBERS.to_string(), PARTITIONS.to_string(), PAUSE.as_secs().to_string()]);
    Core::Client.enter();
    let answer = Script::start(&mut kazoo)?.receive()?;
    let (starts, seconds) = answer.split_once(' ').ok_or("kazoo has given no figures")?;
    let results: [[f64; 2]; 2] = [roll_out(&format!("zk://{address}"))?, [starts.parse()?, seconds.parse()?]];
    let [ours, theirs] = results.map(|totals| totals.map(|total| total / f64::from(PARTITIONS)));
    for (library, [starts, seconds]) in [("ours", ours), ("kazoo", theirs)] {
        println!("{library}: a partition started {starts:.2} times, and had no owner for {seconds:.4} s");
    }
    println!("figure zk_rollout_starts_per_partition {:.2} ratio target <= 1.2", ours[0]);
    println!("figure zk_rollout_ownerless_to_kazoo {:.4} ratio target <= 0.01", ours[1] / theirs[1]);
    Ok(())
}

/// Returns the starts of all partitions, and their seconds without an owner.
#[tokio::main]
async fn roll_out(url: &str) -> Result<[f64; 2], Failure> {
    let (ledger, mut members) = (Arc::new(watch::Sender::new(Ledger::default())), VecDeque::new());
    let settle = async || -> Result<(), Failure> {
        sleep(PAUSE).await;
        timeout(TTL * 6, ledger.subscribe().wait_for(|it| it.running == PARTITIONS)).await??;
        Ok(())
    };
    for number in 0..MEMBERS {
        members.push_back(start(url, number, &ledger).await?);
    }
    settle().await?;
    ledger.send_replace(Ledger { running: PARTITIONS, ..Ledger::default() });
    for number in MEMBERS..2 * MEMBERS {
        members.push_back(start(url, number, &ledger).await?);
        settle().await?;
        members.pop_front().ok_or("no member is left")?.shutdown(TTL).await?;
        settle().await?;
    }
    let ledger = ledger.borrow();
    Ok([ledger.starts.into(), ledger.ownerless.as_secs_f64()])
}

async fn start(
    url: &str,
    number: usize,
    ledger: &Arc<watch::Sender<Ledger>>,
) -> Result<Coordinator, Failure> {
    let node = ha::builder().node(format!("member-{number}")).connect(url).await?;
    let set = node.partitions("sensors", PARTITIONS)?.min_members(MEMBERS);
    let (set, ledger) = (set.drain_at_shutdown().rebalance_after(TTL), Arc::clone(ledger));
    tokio::spawn(async move { set.run(|partition, _| work(partition, &ledger)).await });
    Ok(node)
}

async fn work(partition: Partition, ledger: &watch::Sender<Ledger>) {
    ledger.send_modify(|it| {
        (it.running, it.starts) = (it.running + 1, it.starts + 1);
        it.ownerless += it.stopped.remove(&partition.id()).map(|since| since.elapsed()).unwrap_or_default();
    });
    partition.revoked().await;
    ledger.send_modify(|it| {
        it.running -= 1;
        it.stopped.insert(partition.id(), Instant::now());
    });
}
