//! Child processes of a benchmark, and the measurement of a lock that they contend for. A child is
//! this program, started again with a role.

use std::io::Write as _;
use std::process::{ExitCode, Stdio};
use std::str::FromStr;
use std::time::Duration;

use ha_core::Coordinator;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines};
use tokio::process::{Child, ChildStdout, Command};

use super::{Failure, Raw, Subject, failed, figure, leave, median, node, now, rescue};

/// The environment variables that give a child its role and the address of the server.
const ROLE: &str = "HA_BENCH_ROLE";
const ADDRESS: &str = "HA_BENCH_ADDRESS";
const CONTENDER: &str = "contender";
/// A contender that uses only the client library.
const RAW_CONTENDER: &str = "raw-contender";
pub(super) const LEADER: &str = "leader";
pub(super) const WORKER: &str = "worker";

const PROCESSES: usize = 16;
const ROUNDS: usize = 3;
/// Rounds that do not count. A Java server compiles its code while it runs, and starts at half its
/// speed.
const COLD_ROUNDS: usize = 4;
const WARM_UP: Duration = Duration::from_secs(2);
const MEASURED: Duration = Duration::from_secs(2);
const PATIENCE: Duration = Duration::from_secs(60);
const QUEUE: &str = "raw-contended";
/// The ttl of a process that gets killed. It is short, because the benchmark waits for it to pass.
const DOOMED_TTL: Duration = Duration::from_secs(2);

/// Plays the role of a child if this process is one. Returns `None` otherwise.
pub(super) fn run_child<S: Subject>() -> Option<ExitCode> {
    let role = std::env::var(ROLE).ok()?;
    let address = std::env::var(ADDRESS).ok()?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
    let ended = runtime.block_on(async {
        match role.as_str() {
            CONTENDER => contend::<S>(&address).await,
            RAW_CONTENDER => contend_raw::<S::Raw>(&address).await,
            WORKER => claim_all::<S>(&address).await,
            _ => lead::<S>(&address).await,
        }
    });
    if let Err(failure) = &ended {
        println!("{failure}");
    }
    Some(if ended.is_ok() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// A running child. Dropping it kills the process.
pub(super) struct ChildProcess {
    pub(super) child: Child,
    lines: Lines<BufReader<ChildStdout>>,
}

impl ChildProcess {
    pub(super) fn start(role: &str, address: &str) -> Result<Self, Failure> {
        let mut child = Command::new(std::env::current_exe()?)
            .env(ROLE, role)
            .env(ADDRESS, address)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn()?;
        let lines = child.stdout.take().ok_or_else(|| failed("read the output of a child"))?;
        Ok(Self { child, lines: BufReader::new(lines).lines() })
    }

    /// Reads the next line that the child prints.
    pub(super) async fn line(&mut self) -> Result<String, Failure> {
        let line = tokio::time::timeout(PATIENCE, self.lines.next_line()).await;
        line.map_err(|_late| failed("read a line from a child in time"))??
            .ok_or_else(|| failed("read a line from a child that has exited"))
    }

    /// Reads the next line as a number. Any other line is the child's error message.
    pub(super) async fn number<N: FromStr>(&mut self) -> Result<N, Failure> {
        let line = self.line().await?;
        line.trim().parse().map_err(|_no_number| format!("a child failed: {line}").into())
    }
}

fn print_line(line: &str) -> Result<(), Failure> {
    println!("{line}");
    Ok(std::io::stdout().flush()?)
}

/// Acquires and releases the mutex in a loop, and prints the count of the measured period.
async fn contend<S: Subject>(address: &str) -> Result<(), Failure> {
    let node = node::<S>(address, &format!("contender-{}", std::process::id())).await?;
    let mutex = node.mutex("contended")?;
    count_pairs(async || Ok(mutex.acquire().await?.release().await?)).await?;
    leave(node).await;
    Ok(())
}

async fn contend_raw<R: Raw>(address: &str) -> Result<(), Failure> {
    let raw = R::connect(address).await?;
    raw.prepare(QUEUE).await?;
    count_pairs(async || raw.contended_pair(QUEUE).await).await
}

async fn count_pairs(pair: impl AsyncFn() -> Result<(), Failure>) -> Result<(), Failure> {
    print_line("ready")?;
    // All children start on a line from the parent. Blocking is safe, because no background work
    // runs on this thread.
    std::io::stdin().read_line(&mut String::new())?;
    let started = now();
    let mut count = 0_u32;
    while started.elapsed() < WARM_UP + MEASURED {
        pair().await?;
        count += u32::from(started.elapsed() >= WARM_UP);
    }
    print_line(&count.to_string())
}

/// Leads until the process is killed.
async fn lead<S: Subject>(address: &str) -> Result<(), Failure> {
    let builder = Coordinator::builder(S::backend(address)?).namespace("bench").node("doomed");
    let node = builder.ttl(DOOMED_TTL).connect().await?;
    let leading = node.election("crash")?.campaign().await?;
    print_line(&node.granted_ttl().unwrap_or_default().as_millis().to_string())?;
    leading.grant().lost().await;
    Ok(())
}

/// Claims all items, and keeps them until the process is killed.
async fn claim_all<S: Subject>(address: &str) -> Result<(), Failure> {
    let builder = Coordinator::builder(S::backend(address)?).namespace("bench").node("doomed");
    let node = builder.ttl(DOOMED_TTL).connect().await?;
    let work = node.work_set::<u64>(rescue::SET)?;
    let mut claims = Vec::new();
    while claims.len() < rescue::ITEMS {
        claims.extend(work.next(rescue::BATCH).await?);
    }
    print_line(&node.granted_ttl().unwrap_or_default().as_millis().to_string())?;
    std::future::pending().await
}

/// Prints how often a lock changes hands among 16 processes.
///
/// It also prints the rate of one uncontended process with the bare client library, which shows how
/// fast the machine is.
pub(super) async fn contended<S: Subject>(address: &str) -> Result<(), Failure> {
    let (mut ours, mut theirs, mut alone) = (Vec::new(), Vec::new(), Vec::new());
    for round in 0..COLD_ROUNDS + ROUNDS {
        let pairs = [
            pairs_per_second(CONTENDER, PROCESSES, address).await?,
            pairs_per_second(RAW_CONTENDER, PROCESSES, address).await?,
            pairs_per_second(RAW_CONTENDER, 1, address).await?,
        ];
        if round >= COLD_ROUNDS {
            ours.push(pairs[0]);
            theirs.push(pairs[1]);
            alone.push(pairs[2]);
        }
    }
    let (ours, theirs, alone) = (median(ours), median(theirs), median(alone));
    println!(
        "{PROCESSES} processes: client library {theirs:.0} hand-overs a second, \
         and {alone:.0} pairs without contention"
    );
    figure::<S>("mutex_hand_overs_16_processes", ours, "per_second", S::TARGETS.contended);
    Ok(())
}

/// The total rate at which `processes` children acquire and release one lock.
async fn pairs_per_second(role: &str, processes: usize, address: &str) -> Result<f64, Failure> {
    let mut children: Vec<ChildProcess> =
        (0..processes).map(|_| ChildProcess::start(role, address)).collect::<Result<_, _>>()?;
    for process in &mut children {
        process.line().await?;
    }
    for process in &mut children {
        let stdin = process.child.stdin.as_mut().ok_or_else(|| failed("write to a child"))?;
        stdin.write_all(b"go\n").await?;
        stdin.flush().await?;
    }
    let mut total = 0_u32;
    for process in &mut children {
        total += process.number::<u32>().await?;
    }
    for process in &mut children {
        process.child.wait().await?;
    }
    Ok(f64::from(total) / MEASURED.as_secs_f64())
}
