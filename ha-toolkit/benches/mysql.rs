//! MySQL or MariaDB beside our backend for PostgreSQL: `cargo xtask bench mysql [PART ..]`.
//!
//! The parts are `locks`, `items`, `hand_over` and `idle`. Both servers have their data on the same disk, and
//! flush each commit. `HA_TEST_MYSQL=mysql` measures MySQL instead of MariaDB.
#![expect(clippy::print_stdout, reason = "figures are printed")]

#[path = "fleet/usage.rs"]
#[expect(dead_code, reason = "this benchmark reads only the processor time")]
mod usage;

use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use ha::Coordinator;
use ha::work_set::Item;
use ha_conformance::figures::peers::{self, Contender};
use ha_conformance::figures::{Core, Failure, failed};
use ha_conformance::servers::mysql::{Flavor, Mysql};
use ha_conformance::servers::postgres::Postgres;
use tokio::runtime::Runtime;
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

const PARTS: [&str; 4] = ["locks", "items", "hand_over", "idle"];
const TARGET: &str = ">= 0.5";
/// How long a round of locks takes.
const ROUND: Duration = Duration::from_millis(500);
const HANDLERS: usize = 24;
const HAND_OVERS: u32 = 51;
const IDLE_NODES: u32 = 50;
/// Three periods of renewals at the default ttl.
const QUIET: Duration = Duration::from_secs(10);

fn main() -> Result<(), Failure> {
    let named = Vec::from_iter(std::env::args().skip(1).filter(|word| !word.starts_with('-')));
    if let Some(unknown) = named.iter().find(|name| !PARTS.contains(&name.as_str())) {
        return Err(format!("unknown part {unknown:?}; there are {}", PARTS.join(", ")).into());
    }
    let is_wanted = |part: &str| named.is_empty() || named.iter().any(|name| name == part);
    Core::Server.enter();
    let (mysql, postgres) = match (Mysql::start_on_disk(Flavor::under_test()), Postgres::start_on_disk(15)) {
        (Ok(mysql), Ok(postgres)) => (mysql, postgres),
        (Err(missing), _) | (_, Err(missing)) => {
            println!("no figures of mysql: {missing}");
            return Ok(());
        }
    };
    Core::Client.enter();
    let stores = Stores { mysql: mysql.url(), postgres: postgres.url(), runtime: Runtime::new()? };
    if is_wanted("locks") {
        stores.compare("lock_alone", 1, async |nodes, _| locks(nodes, 1).await)?;
        stores.compare("lock_64_tasks", 1, async |nodes, _| locks(nodes, 64).await)?;
        stores.compare("lock_8_nodes", 8, async |nodes, _| locks(nodes, 1).await)?;
    }
    if is_wanted("items") {
        stores.compare("items", 1, async |nodes, round| items(nodes, round, 2_000, 0).await)?;
        stores.compare("items_prefetched", 1, async |nodes, round| items(nodes, round, 5_000, 200).await)?;
        stores.compare("items_4_nodes", 4, async |nodes, round| items(nodes, round, 2_000, 0).await)?;
    }
    if is_wanted("hand_over") {
        stores.runtime.block_on(hand_over(&stores.mysql))?;
    }
    if is_wanted("idle") {
        stores.runtime.block_on(idle(&mysql))?;
    }
    Ok(())
}

/// The URLs of the two servers.
struct Stores {
    mysql: String,
    postgres: String,
    runtime: Runtime,
}

impl Stores {
    /// Lets `count` nodes on each store take turns at `round`, which returns a rate.
    fn compare(
        &self,
        work: &str,
        count: u32,
        round: impl AsyncFn(&[Coordinator], usize) -> Result<f64, Failure>,
    ) -> Result<(), Failure> {
        let on_postgres = self.runtime.block_on(connect(&self.postgres, work, count))?;
        let on_mysql = self.runtime.block_on(connect(&self.mysql, work, count))?;
        let peer = Contender::new("postgres", |number| self.runtime.block_on(round(&on_postgres, number)));
        let ours = Contender::new("mysql", |number| self.runtime.block_on(round(&on_mysql, number)));
        peers::compare(work, "per s", peer, [ours.target(TARGET)])?;
        self.runtime.block_on(shut_down(on_postgres.into_iter().chain(on_mysql)))
    }
}

/// Each node has a backend and connections of its own, as a process has.
async fn connect(url: &str, namespace: &str, count: u32) -> Result<Vec<Coordinator>, Failure> {
    let mut nodes = Vec::new();
    for number in 0..count {
        nodes.push(ha::builder().namespace(namespace).node(format!("node-{number}")).connect(url).await?);
    }
    Ok(nodes)
}

async fn shut_down(nodes: impl IntoIterator<Item = Coordinator>) -> Result<(), Failure> {
    for node in nodes {
        node.shutdown(QUIET).await?;
    }
    Ok(())
}

/// The rate of locks with their releases. Each of the `tasks` of each node has a lock of its own.
async fn locks(nodes: &[Coordinator], tasks: usize) -> Result<f64, Failure> {
    let began = Instant::now();
    let mut running = JoinSet::new();
    for (number, node) in nodes.iter().cycle().take(nodes.len() * tasks).enumerate() {
        let mutex = node.mutex(&number.to_string())?;
        running.spawn(async move {
            let mut pairs = 0_u32;
            while began.elapsed() < ROUND {
                mutex.acquire().await?.release().await?;
                pairs += 1;
            }
            Ok::<_, ha::Error>(pairs)
        });
    }
    let pairs: u32 = running.join_all().await.into_iter().sum::<Result<_, _>>()?;
    Ok(f64::from(pairs) / began.elapsed().as_secs_f64())
}

/// The rate at which a runner on each node completes `count` items with empty handlers.
async fn items(nodes: &[Coordinator], round: usize, count: usize, prefetch: usize) -> Result<f64, Failure> {
    let name = format!("jobs-{round}");
    let jobs = nodes[0].work_set::<String>(&name)?;
    jobs.add_all((0..count).map(|number| Item::new(number.to_string(), "payload".to_owned()))).await?;
    let calls = AtomicUsize::new(0);
    let all_called = Notify::new();
    let handler = |(), _| {
        if calls.fetch_add(1, Ordering::Relaxed) + 1 == count {
            all_called.notify_one();
        }
        async { Ok(()) }
    };
    let run = async |node: &Coordinator| {
        node.work_set::<String>(&name)?.prefetch(prefetch).run_with(HANDLERS, (), &handler).await
    };
    let drained = async {
        all_called.notified().await;
        jobs.wait_drained().await
    };
    let began = Instant::now();
    tokio::select! {
        ended = futures_util::future::try_join_all(nodes.iter().map(run)) => {
            Err(format!("the runners have ended with {ended:?}").into())
        }
        stats = drained => Ok(stats?.done as f64 / began.elapsed().as_secs_f64()),
    }
}

/// The time from a release to the grant of another node, which has waited for some time.
async fn hand_over(url: &str) -> Result<(), Failure> {
    let nodes = connect(url, "hand_over", 2).await?;
    let mut times = Vec::new();
    for round in 0..HAND_OVERS {
        let held = nodes[0].mutex("m")?.acquire().await?;
        let next = nodes[1].mutex("m")?;
        let waiter = tokio::spawn(async move { next.acquire().await.map(|guard| (guard, Instant::now())) });
        // The rounds cover all phases of the waiter's polls.
        sleep(Duration::from_millis(400) + Duration::from_millis(100) * round / HAND_OVERS).await;
        let released = Instant::now();
        held.release().await?;
        let (guard, granted) = waiter.await??;
        times.push((granted - released).as_secs_f64() * 1e3);
        guard.release().await?;
    }
    times.sort_by(f64::total_cmp);
    println!("hand_over: from {:.0} to {:.0} ms", times[0], times[times.len() - 1]);
    println!("figure mysql_hand_over {:.1} ms target <= 10", times[times.len() / 2]);
    shut_down(nodes).await
}

/// What a node costs the server while it waits for a lock.
async fn idle(server: &Mysql) -> Result<(), Failure> {
    let process = server.process_id().ok_or_else(|| failed("find the server's process"))?;
    let status = |name: &str| -> Result<f64, Failure> {
        let row = server.sql(&format!("show global status like '{name}'"));
        Ok(row.rsplit('\t').next().unwrap_or_default().parse()?)
    };
    let read =
        || Ok::<_, Failure>([usage::seconds(&[process])?, status("Questions")?, status("Bytes_sent")?]);
    let nodes = connect(&server.url(), "idle", IDLE_NODES).await?;
    let mut waiters = JoinSet::new();
    for node in &nodes {
        let mutex = node.mutex("m")?;
        waiters.spawn(async move { mutex.acquire().await });
    }
    // Connections that were needed only at the start are closed by then.
    sleep(QUIET * 3).await;
    let before = read()?;
    sleep(QUIET).await;
    let after = read()?;
    let [seconds, requests, bytes] =
        [0, 1, 2].map(|at| (after[at] - before[at]) / QUIET.as_secs_f64() / f64::from(IDLE_NODES));
    println!(
        "an idle node: {:.2} % of a core of the server, {requests:.1} requests and {bytes:.0} bytes a second, \
         {:.1} connections",
        seconds * 100.0,
        status("Threads_connected")? / f64::from(IDLE_NODES),
    );
    waiters.shutdown().await;
    shut_down(nodes).await
}
