//! The part `trackers`, which `cargo xtask soak trackers` runs: three [trackers](crate::tracker) poll
//! 30,000 executions every 5 s for 15 minutes.
//!
//! In each round one of them is killed or shut down, and starts again. The time from that start to
//! the next fault is measured, so it includes the repeated load and the rebalancing. A short run
//! without `keep` gives the cost to compare with.

use std::process::Command;
use std::time::Duration;

use ha::Coordinator;
use ha_conformance::figures::Failure;
use ha_conformance::figures::peers::Script;
use tokio::time::{Instant, sleep, timeout};

use crate::stores::Store;
use crate::tracker::{EVERY, ROLE};
use crate::usage;

const EXECUTIONS: u32 = 30_000;
const ROUNDS: u32 = 5;
const WARM_UP: Duration = Duration::from_secs(45);
/// How long a tracker stays away. That is three ttls.
const ABSENCE: Duration = Duration::from_secs(30);
const CALM: Duration = Duration::from_secs(140);

/// Three trackers on a store of their own.
struct Site {
    trackers: Vec<Script>,
    command: Command,
    observer: Coordinator,
    executions: u32,
    store: Store,
}

/// What happened in a span of time. The costs are those of the server, for one poll.
struct Span {
    in_time: f64,
    bytes: f64,
    micros: f64,
}

pub(crate) async fn soak(backend: &str) -> Result<(), Failure> {
    let plain = Site::start(backend, 0, EXECUTIONS / 10).await?.measure(EVERY * 4).await?;
    println!("{backend}, without keep: {:.0} bytes and {:.1} µs for a poll", plain.bytes, plain.micros);
    let (mut site, mut rounds, mut memory) =
        (Site::start(backend, EXECUTIONS, EXECUTIONS).await?, Vec::new(), Vec::new());
    for round in 0..ROUNDS {
        // The first tracker lives through all rounds.
        let mut victim = site.trackers.remove(1);
        if round % 3 == 2 {
            victim.send("stop")?;
            victim.receive()?;
        }
        drop(victim);
        sleep(ABSENCE).await;
        let span @ Span { in_time, bytes, micros } = site.measure(CALM).await?;
        let (kib, kept) = (usage::own_kib(&[site.trackers[0].process_id()])?, site.shares().await?);
        println!(
            "{backend}: {in_time:.3} in time, {bytes:.1} bytes and {micros:.1} µs for a poll, \
             {kib} KiB, {kept:?} kept"
        );
        rounds.push(span);
        memory.push(kib);
    }
    let least = rounds.iter().map(|it| it.in_time).fold(1.0, f64::min);
    println!("figure {backend}_polls_in_time {least:.3} ratio target >= 0.95");
    println!(
        "figure {backend}_memory_to_second_round {:.2} ratio target <= 1.2",
        memory[memory.len() - 1] / memory[1]
    );
    if plain.bytes > 0.0 {
        let bytes = rounds.iter().map(|it| it.bytes).sum::<f64>() / f64::from(ROUNDS);
        println!("figure {backend}_bytes_to_plain {:.4} ratio target <= 0.02", bytes / plain.bytes);
    }
    site.check_results().await
}

impl Site {
    async fn start(backend: &str, keep: u32, executions: u32) -> Result<Self, Failure> {
        let store = Store::start(backend, false)?;
        let observer =
            ha::builder().node("observer").ttl(Duration::from_secs(10)).connect(&store.url()).await?;
        let start = observer.runtime().wall_clock();
        let end = start + WARM_UP + (ABSENCE + CALM + EVERY) * ROUNDS;
        let mut command = Command::new(std::env::current_exe()?);
        let numbers = [keep.into(), executions.into(), start.as_secs(), end.as_secs()];
        command.args([ROLE, &store.url()]).args(numbers.map(|number| number.to_string()));
        let trackers = (0..3).map(|_| Script::start(&mut command)).collect::<Result<_, _>>()?;
        sleep(WARM_UP).await;
        Ok(Self { trackers, command, observer, executions, store })
    }

    /// Starts a missing tracker, and measures the next `time`. A poll that is missing counts as late.
    async fn measure(&mut self, time: Duration) -> Result<Span, Failure> {
        self.take_polls()?;
        let (began, before) = (Instant::now(), self.costs()?);
        if self.trackers.len() < 3 {
            self.trackers.push(Script::start(&mut self.command)?);
        }
        sleep(time).await;
        let ((polls, in_time), after) = (self.take_polls()?, self.costs()?);
        let due = f64::from(self.executions) * began.elapsed().div_duration_f64(EVERY);
        let [bytes, seconds] = [0, 1].map(|at| (after[at] - before[at]) / polls);
        Ok(Span { in_time: in_time / polls.max(due), bytes, micros: seconds * 1e6 })
    }

    /// The size of etcd's history, and the seconds of the server's process. They are NaN if unknown.
    fn costs(&self) -> Result<[f64; 2], Failure> {
        let seconds = self.store.process_id().map(|server| usage::seconds(&[server])).transpose()?;
        Ok([self.store.history_bytes(), seconds].map(|it| it.unwrap_or(f64::NAN)))
    }

    /// The polls since the last call, and those of them that were in time.
    fn take_polls(&mut self) -> Result<(f64, f64), Failure> {
        let mut sums = (0.0, 0.0);
        for tracker in &mut self.trackers {
            tracker.send("report")?;
            let line = tracker.receive()?;
            let (polls, in_time) = line.split_once(' ').ok_or("a tracker has ended")?;
            sums = (sums.0 + polls.parse::<f64>()?, sums.1 + in_time.parse::<f64>()?);
        }
        Ok(sums)
    }

    async fn shares(&self) -> Result<Vec<u32>, Failure> {
        let info = self.observer.inspect().work_set("executions").await?.found;
        Ok(info.into_iter().flat_map(|info| info.workers).filter_map(|worker| worker.kept).collect())
    }

    async fn check_results(&self) -> Result<(), Failure> {
        let (work, all) =
            (self.observer.work_set::<()>("executions")?, self.executions + self.executions / 10);
        let stats = timeout(CALM * 4, work.wait_drained()).await??;
        if (stats.done, stats.dead) != (2 * u64::from(all), 0) {
            return Err(format!("{all} executions and their receipts have ended as {stats:?}").into());
        }
        println!("each of {all} results was recorded once");
        Ok(())
    }
}
