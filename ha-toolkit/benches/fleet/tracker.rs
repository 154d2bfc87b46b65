//! The process of one tracker in the part [`trackers`](crate::trackers).
//!
//! It answers each line of its input with its number of polls, and of those that were in time. It
//! shuts down on the line `stop`.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use ha::Coordinator;
use ha::work_set::{Attempt, Item};
use ha_conformance::figures::Failure;

/// The first argument that makes the benchmark's program a tracker.
pub(crate) const ROLE: &str = "as-tracker";
pub(crate) const EVERY: Duration = Duration::from_secs(5);
/// A poll is in time if it is less late than this, in milliseconds.
const LATE: u64 = 1_000;

/// The number of an execution, when it ends in seconds since 1970, and its URL. A receipt has none.
type Execution = Option<(usize, u64, String)>;

struct Tracker {
    node: Coordinator,
    /// When this process wants to poll each execution next. The first poll after a move counts as late.
    due: Vec<AtomicU64>,
    polls: AtomicU64,
    in_time: AtomicU64,
}

/// `lasting` executions end at `end`. A tenth as many more end one by one before that.
#[tokio::main]
pub(crate) async fn serve(arguments: &[String]) -> Result<(), Failure> {
    let [url, keep, lasting, start, end] = arguments else { return Err("wrong arguments".into()) };
    let (lasting, start, end): (usize, u64, u64) = (lasting.parse()?, start.parse()?, end.parse()?);
    let node = ha::builder().node(format!("tracker-{}", std::process::id())).connect(url).await?;
    let (work, count) =
        (node.work_set::<Execution>("executions")?.keep(keep.parse()?), lasting + lasting / 10);
    let item = |number: usize| {
        let ends = end - (end - start) * 10 * number.saturating_sub(lasting) as u64 / lasting as u64;
        let url = format!("http://workflows.example/v2/executions/{number:024x}");
        Item::new(format!("{number:024x}"), Some((number, ends, url)))
    };
    for first in (0..count).step_by(1_000) {
        work.add_all((first..count.min(first + 1_000)).map(item)).await?;
    }
    let due = (0..count).map(|_| AtomicU64::new(0)).collect();
    let tracker = Arc::new(Tracker { node, due, polls: 0.into(), in_time: 0.into() });
    let state = Arc::clone(&tracker);
    let runner = tokio::spawn(async move {
        work.run_with(64, state, |it, attempt| async move { it.poll(&attempt) }).await
    });
    for _ in std::io::stdin().lines().map_while(Result::ok).take_while(|line| line != "stop") {
        println!(
            "{} {}",
            tracker.polls.swap(0, Ordering::Relaxed),
            tracker.in_time.swap(0, Ordering::Relaxed)
        );
    }
    tracker.node.shutdown(Duration::from_secs(30)).await?;
    runner.await??;
    println!("ok");
    Ok(())
}

impl Tracker {
    fn poll(&self, attempt: &Attempt<Execution>) -> Result<(), ha::Failure> {
        let (Some((number, ends, _)), now) = (attempt.item(), self.node.runtime().wall_clock()) else {
            return Ok(());
        };
        if now.as_secs() >= *ends {
            // Each completion leaves a receipt of its own, so a second one would show in the count.
            return Ok(attempt.add_on_completion([Item::new(format!("{number}-{}", attempt.token()), None)])?);
        }
        let due = self.due[*number].swap((now + EVERY).as_millis().try_into()?, Ordering::Relaxed);
        self.polls.fetch_add(1, Ordering::Relaxed);
        self.in_time.fetch_add((now.as_millis() < u128::from(due + LATE)).into(), Ordering::Relaxed);
        Err(ha::Failure::retry_after(EVERY, "still running"))
    }
}
