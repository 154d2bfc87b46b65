//! The part `idle`: a lock beside 50 idle processes, against the same lock on a server without them.
#![expect(clippy::print_stdout, reason = "figures are printed")]

use std::io::{BufRead as _, BufReader};
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use ha_backend_redis::{RedisBackend, RedisConfig};
use ha_conformance::figures::{Failure, failed};
use ha_conformance::servers::redis::Redis;
use ha_core::election::Observation;
use ha_core::lock::Mutex;
use ha_core::{Coordinator, StoreUrl};

/// In the environment of an idle process: the URL of its server.
pub(crate) const URL: &str = "HA_BENCH_IDLE_URL";

const PROCESSES: usize = 50;
const ROUNDS: u32 = 21;
const PAIRS: u32 = 100;
const PATIENCE: Duration = Duration::from_secs(60);

/// Measures both servers in turn.
pub(crate) async fn measure() -> Result<(), Failure> {
    let start = || Redis::builder().without_persistence().start().map_err(|missing| missing.to_string());
    let (empty, shared) = (start()?, start()?);
    let url = |redis: &Redis| format!("redis://{}?first_use=grant", redis.server(0).address());
    let idle = (0..PROCESSES).map(|_| start_idle(&url(&shared))).collect::<Result<Vec<_>, _>>()?;
    let nodes = [node(&url(&empty)).await?, node(&url(&shared)).await?];
    let (alone, beside) = (nodes[0].mutex("m")?, nodes[1].mutex("m")?);
    let (mut ratios, before) = (Vec::new(), readings(&shared)?);
    for _ in 0..ROUNDS {
        ratios.push(seconds(&alone).await? / seconds(&beside).await?);
    }
    let woken = (readings(&shared)? - before) / f64::from(2 * ROUNDS * PAIRS);
    ratios.sort_by(f64::total_cmp);
    println!("a lock beside {PROCESSES} idle processes: {woken:.3} XREAD for each commit");
    println!(
        "figure redis_mutex_beside_50_idle_to_alone {:.3} ratio target >= 0.8",
        ratios[ratios.len() / 2]
    );
    for node in nodes {
        node.shutdown(PATIENCE).await?;
    }
    for mut child in idle {
        // This closes its input.
        child.wait()?;
    }
    Ok(())
}

/// Watches an election in which nothing happens, until the input of this process is closed.
pub(crate) async fn stay(url: &str) -> Result<(), Failure> {
    let node = node(url).await?;
    let mut observer = node.election("quiet")?.observe();
    while observer.current() != Observation::Vacant {
        tokio::time::timeout(PATIENCE, observer.next()).await?;
    }
    println!("ready");
    // The coordinator works on a thread of its own.
    std::io::stdin().read_line(&mut String::new())?;
    Ok(())
}

fn start_idle(url: &str) -> Result<Child, Failure> {
    let mut command = Command::new(std::env::current_exe()?);
    let mut child = command.env(URL, url).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
    let said = child.stdout.take().and_then(|output| BufReader::new(output).lines().next());
    said.ok_or_else(|| failed("start an idle process"))??;
    Ok(child)
}

async fn node(url: &str) -> Result<Coordinator, Failure> {
    let backend = Arc::new(RedisBackend::new(RedisConfig::from_url(&StoreUrl::parse(url)?)?));
    Ok(Coordinator::builder(backend).node(format!("node-{}", std::process::id())).connect().await?)
}

#[expect(clippy::disallowed_methods, reason = "a benchmark measures real time")]
async fn seconds(mutex: &Mutex) -> Result<f64, Failure> {
    let started = Instant::now();
    for _ in 0..PAIRS {
        mutex.acquire().await?.release().await?;
    }
    Ok(started.elapsed().as_secs_f64())
}

/// How often the server has run `XREAD`.
fn readings(redis: &Redis) -> Result<f64, Failure> {
    let stats = redis.server(0).tell(&["INFO", "commandstats"]).concat();
    let calls = stats.split_once("cmdstat_xread:calls=").and_then(|(_, rest)| rest.split(',').next());
    Ok(calls.ok_or_else(|| failed("count the readings"))?.parse()?)
}
