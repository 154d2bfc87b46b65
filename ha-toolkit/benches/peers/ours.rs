//! Our side, as a service writes it: default options, under `#[tokio::main]`.
//!
//! The xtask builds this file as a program that depends only on the toolkit, so that no feature of the
//! tests slows it down. It builds the same file with earlier releases.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering};
use std::time::{Duration, Instant, UNIX_EPOCH};

use ha::Coordinator;
use ha::lock::{Mutex, MutexGuard};
use ha::work_set::{Attempt, Item, OnDeadLetter, WorkSet};
use tokio::sync::{Notify, mpsc};
use tokio::task::JoinSet;

type Failure = Box<dyn std::error::Error + Send + Sync>;

const RUNNER_ENDED: &str = "the runner has ended too early";
/// A worker that has had no item for this long takes the queue for empty.
const IDLE: Duration = Duration::from_millis(500);
/// The time between the start of one item and the next addition.
const PAUSE: Duration = Duration::from_millis(20);

/// Runs the commands of `library.rs` on the input.
#[tokio::main]
async fn main() -> Result<(), Failure> {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let [library, url, ttl] = &arguments[..] else {
        return Err("the arguments are `ours`, `plain` or `stream`, a URL, and a ttl in seconds".into());
    };
    let is_sql = url.starts_with("postgres:") || url.starts_with("mysql:");
    let mut service = Service {
        url,
        ttl: Duration::from_secs(ttl.parse()?),
        prefetch: if library == "ours" && is_sql { 200 } else { 0 },
        streams: library == "stream",
        nodes: Vec::new(),
        held: None,
    };
    for line in std::io::stdin().lines() {
        let answer = Box::pin(service.run(&line?)).await?;
        println!("{answer}");
    }
    Ok(())
}

struct Service<'a> {
    url: &'a str,
    ttl: Duration,
    prefetch: usize,
    /// Whether `drain` uses a stream instead of a runner.
    streams: bool,
    /// That of `connect`, and then those of `contend` or `wake`.
    nodes: Vec<Coordinator>,
    held: Option<MutexGuard>,
}

impl Service<'_> {
    async fn run(&mut self, command: &str) -> Result<String, Failure> {
        let millis = |text: &str| text.parse().map(Duration::from_millis);
        match command.split(' ').collect::<Vec<_>>()[..] {
            ["connect"] => self.connect().await?,
            ["locks", count, time] => return timed(locks(self.node()?, count.parse()?, millis(time)?)).await,
            ["contend", count, time] => {
                while self.nodes.len() <= count.parse()? {
                    self.connect().await?;
                }
                return timed(contend(&self.nodes[1..], millis(time)?)).await;
            }
            ["acquire", name] => self.held = Some(self.node()?.mutex(name)?.acquire().await?),
            ["stop"] => self.stop().await?,
            ["fill", queue, items] => {
                let items = (0..items.parse()?).map(|number| Item::new(format!("item-{number:08}"), number));
                drop(self.node()?.work_set::<u32>(queue)?.add_all(items).await?);
            }
            ["fill", queue, items, keys] => {
                let (work, keys) = (self.node()?.work_set::<u32>(queue)?, keys.parse::<u32>()?);
                let item = |number: u32| {
                    Item::new(format!("item-{number:08}"), number).key((number % keys).to_string())
                };
                work.enable_keys(OnDeadLetter::Block).await?;
                drop(work.add_all((0..items.parse()?).map(item)).await?);
            }
            ["drain", queue, items, concurrency] if self.streams => {
                return timed(stream(&self.worker(queue)?, items.parse()?, concurrency.parse()?)).await;
            }
            ["drain", queue, items, concurrency] => {
                return timed(drain(self.node()?, queue, items.parse()?, concurrency.parse()?)).await;
            }
            ["poll", queue, polls, concurrency] => {
                return timed(poll(&self.worker(queue)?.keep(1_000), polls.parse()?, concurrency.parse()?))
                    .await;
            }
            ["completed", queue] => {
                return Ok(self.node()?.work_set::<u32>(queue)?.stats().await?.done.to_string());
            }
            ["work", queue, concurrency] => return work(&self.worker(queue)?, concurrency.parse()?).await,
            ["left", queue] => {
                let stats = self.worker(queue)?.stats().await?;
                return Ok((stats.ready + stats.claimed + stats.dead).to_string());
            }
            ["wake", queue, items] => {
                if self.nodes.len() < 2 {
                    self.connect().await?;
                }
                return wake(&self.nodes[1].work_set(queue)?, &self.worker(queue)?, items.parse()?).await;
            }
            _ => return Err(format!("unknown command {command:?}").into()),
        }
        Ok("ok".to_owned())
    }

    async fn connect(&mut self) -> Result<(), Failure> {
        let name = format!("node-{}-{}", std::process::id(), self.nodes.len());
        let (builder, url) =
            ha::Config::from_env()?.with_flags([format!("--url={}", self.url)])?.0.into_builder()?;
        self.nodes.push(builder.node(name).ttl(self.ttl).connect_to(&url).await?);
        Ok(())
    }

    fn node(&self) -> Result<&Coordinator, Failure> {
        self.nodes.first().ok_or_else(|| "the first command has to be `connect`".into())
    }

    fn worker(&self, queue: &str) -> Result<WorkSet<u32>, Failure> {
        Ok(self.node()?.work_set(queue)?.prefetch(self.prefetch))
    }

    async fn stop(&mut self) -> Result<(), Failure> {
        if let Some(guard) = self.held.take() {
            guard.release().await?;
        }
        for node in self.nodes.drain(..) {
            node.shutdown(self.ttl).await?;
        }
        Ok(())
    }
}

/// Lets this file compile with a release that has no `WorkSet::keep`. Only the part `polls` calls it.
#[allow(dead_code, clippy::allow_attributes, reason = "the method of a later release hides it")]
trait Keep: Sized {
    fn keep(self, _items: u32) -> Self {
        self
    }
}

impl<T> Keep for WorkSet<T> {}

async fn timed(work: impl Future<Output = Result<u32, Failure>>) -> Result<String, Failure> {
    let started = Instant::now();
    let count = work.await?;
    Ok(format!("{count} {}", started.elapsed().as_secs_f64()))
}

async fn poll(work: &WorkSet<u32>, polls: u32, concurrency: usize) -> Result<u32, Failure> {
    let (count, enough) = (AtomicU32::new(0), Notify::new());
    let runner = work.run_with(concurrency, (), |(), _| async {
        if count.fetch_add(1, Ordering::Relaxed) + 1 == polls {
            enough.notify_one();
        }
        Err::<(), _>(ha::Failure::retry_after(Duration::from_millis(50), "still running"))
    });
    tokio::select! {
        end = runner => end?,
        () = enough.notified() => {}
    }
    while work.stats().await?.claimed > 0 {
        tokio::time::sleep(PAUSE).await;
    }
    Ok(count.into_inner())
}

async fn locks(node: &Coordinator, count: usize, time: Duration) -> Result<u32, Failure> {
    let end = Instant::now() + time;
    if count == 1 {
        // A first program has its loop in `main`, and not in a task.
        return pairs(node.mutex("lock-0")?, end, || true).await;
    }
    let mut tasks = JoinSet::new();
    for lock in 0..count {
        tasks.spawn(pairs(node.mutex(&format!("lock-{lock}"))?, end, || true));
    }
    tasks.join_all().await.into_iter().sum()
}

async fn contend(nodes: &[Coordinator], time: Duration) -> Result<u32, Failure> {
    let (end, holder) = (Instant::now() + time, Arc::new(AtomicUsize::new(usize::MAX)));
    let mut tasks = JoinSet::new();
    for (index, node) in nodes.iter().enumerate() {
        let holder = Arc::clone(&holder);
        let is_new_holder = move || holder.swap(index, Ordering::Relaxed) != index;
        tasks.spawn(pairs(node.mutex("contended")?, end, is_new_holder));
    }
    tasks.join_all().await.into_iter().sum()
}

/// Takes and releases the `mutex` until the `end`. Returns how often `counts` was true under it.
async fn pairs(mutex: Mutex, end: Instant, counts: impl Fn() -> bool) -> Result<u32, Failure> {
    let mut count = 0;
    while Instant::now() < end {
        let guard = mutex.acquire().await?;
        count += u32::from(counts());
        guard.release().await?;
    }
    Ok(count)
}

async fn drain(node: &Coordinator, queue: &str, items: u32, concurrency: usize) -> Result<u32, Failure> {
    let work = node.work_set::<u32>(queue)?;
    let (calls, all_called) = (AtomicU32::new(0), Arc::new(Notify::new()));
    let last_call = Arc::clone(&all_called);
    let handler = move |(), _: Attempt<u32>| {
        if calls.fetch_add(1, Ordering::Relaxed) + 1 == items {
            last_call.notify_one();
        }
        async { Ok(()) }
    };
    // A watch from the start would wake this process for each batch.
    let drained = async {
        all_called.notified().await;
        work.wait_drained().await
    };
    tokio::select! {
        ended = work.run_with(concurrency, (), handler) => {
            ended?;
            Err(RUNNER_ENDED.into())
        }
        stats = drained => Ok(stats.map(|_| items)?),
    }
}

async fn stream(work: &WorkSet<u32>, items: u32, concurrency: usize) -> Result<u32, Failure> {
    let (mut claims, mut tasks) = (work.stream(concurrency), JoinSet::new());
    for _ in 0..items {
        let claim = claims.next().await?;
        tasks.spawn(async move { claim.complete(&()).await });
        while let Some(completed) = tasks.try_join_next() {
            drop(completed??);
        }
    }
    tasks.join_all().await.into_iter().try_for_each(|completed| completed.map(drop))?;
    Ok(items)
}

async fn work(worker: &WorkSet<u32>, concurrency: usize) -> Result<String, Failure> {
    let (calls, mut first, mut last) = (AtomicU32::new(0), None, Duration::ZERO);
    let handler = |(), _: Attempt<u32>| {
        calls.fetch_add(1, Ordering::Relaxed);
        last = UNIX_EPOCH.elapsed().unwrap_or_default();
        first.get_or_insert(last);
        async { Ok(()) }
    };
    let idle = async {
        let mut before = None;
        while before.replace(calls.load(Ordering::Relaxed)) != before {
            tokio::time::sleep(IDLE).await;
        }
    };
    tokio::select! {
        ended = worker.run_with(concurrency, (), handler) => ended?,
        () = idle => {}
    }
    Ok(format!("{} {} {}", calls.into_inner(), first.unwrap_or_default().as_secs_f64(), last.as_secs_f64()))
}

async fn wake(producer: &WorkSet<u32>, worker: &WorkSet<u32>, items: u32) -> Result<String, Failure> {
    let (starts, mut started) = mpsc::unbounded_channel();
    let handler = move |(), _: Attempt<u32>| std::future::ready(Ok(starts.send(Instant::now()).is_ok()));
    let adding = async {
        tokio::time::sleep(IDLE).await;
        let mut seconds = Vec::new();
        for number in 0..items {
            let added = Instant::now();
            drop(producer.add(&number.to_string(), &number).await?);
            let start = started.recv().await.ok_or(RUNNER_ENDED)?;
            seconds.push((start - added).as_secs_f64().to_string());
            tokio::time::sleep(PAUSE).await;
        }
        Ok(seconds.join(" "))
    };
    tokio::select! {
        ended = worker.run_with(24, (), handler) => Err(ended.map_or_else(Failure::from, |()| RUNNER_ENDED.into())),
        seconds = adding => seconds,
    }
}
