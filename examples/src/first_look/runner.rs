//! Slots and deadlines: five action runners share three configurations.
//!
//! A runner works while it holds a configuration. When it dies, another runner gets that
//! configuration, and its unfinished actions run again. A handler that hangs in a live process is
//! dropped at its deadline. When a task that it has spawned wakes up, the store refuses its write.
#![expect(clippy::print_stdout, reason = "a program that talks to its reader")]

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use ha::runtime::{Runtime, TokioRuntime};
use ha::spi::Txn;
use ha::work_set::{Attempt, Failure, Item, Status, WorkSet};
use ha::{Coordinator, Error, ErrorKind, Grant};
use ha_examples::stand_in::StandIn;
use serde::{Deserialize, Serialize};
use tokio::sync::{mpsc, watch};

const TTL: Duration = Duration::from_secs(2);
/// How long an action may take, unless its handler extends the deadline.
const DEADLINE: Duration = Duration::from_secs(1);
/// The timeout of each wait. Every event here occurs within little more than a ttl and a deadline.
const TIMEOUT: Duration = Duration::from_secs(20);
const RUNNERS: [&str; 5] = ["box-1", "box-2", "box-3", "box-4", "box-5"];
/// The virtual environments, one for each active runner.
const CONFIGURATIONS: [&str; 3] = ["venv-a", "venv-b", "venv-c"];
const ACTIONS: u32 = 30;

/// The kinds of action.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum Action {
    Quick,
    /// Takes longer than the deadline, and keeps extending it.
    Long,
    /// Hangs on its first attempt.
    Hangs,
}

// With a store on the network, these nodes would be processes. Only the URL would differ. Here each
// node runs on a `StandIn`, which can be killed.
#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Error> {
    let console = connect("console", Arc::new(TokioRuntime::current()?)).await?;
    let work = console.work_set::<Action>("actions")?;
    let (shared, events) = Shared::new();
    let mut runners = BTreeMap::new();
    for name in RUNNERS {
        let process = StandIn::start(Arc::new(TokioRuntime::current()?));
        let task = live(name, process.clone(), shared.clone());
        process.spawn("runner", Box::pin(async move { report_end(name, task.await) }));
        runners.insert(name, process);
    }
    let mut progress = Progress { events, holders: BTreeMap::new() };
    while progress.holders.len() < CONFIGURATIONS.len() {
        progress.next().await?;
    }
    println!("{} others wait", RUNNERS.len() - CONFIGURATIONS.len());
    let quick = |number| Item::new(format!("a-{number}"), Action::Quick);
    let added = work.add_all((1..=ACTIONS).map(quick)).await?;
    with_timeout(work.wait_drained()).await?;
    println!("{} actions were run", added.len());
    work.add("a-long", &Action::Long).await.map(drop)?;
    with_timeout(work.wait_drained()).await?;
    println!("{}", outcome(&work, "a-long").await?);

    work.add("a-hangs", &Action::Hangs).await.map(drop)?;
    let hung = progress.hanging().await?;
    println!("-- a handler of {hung} hangs");
    with_timeout(work.wait_drained()).await?;
    println!("{}", outcome(&work, "a-hangs").await?);
    shared.wake_up.send_replace(true);
    let late = progress.refused().await?;
    println!("{late} wakes up, and the write of its task is refused");

    shared.wake_up.send_replace(false);
    work.add("a-fatal", &Action::Hangs).await.map(drop)?;
    let dead = progress.hanging().await?;
    runners[dead].kill();
    println!("-- {dead} dies at its work");
    while progress.holders.values().any(|(holder, _)| *holder == dead) {
        progress.next().await?;
    }
    with_timeout(work.wait_drained()).await?;
    println!("{}", outcome(&work, "a-fatal").await?);
    console.shutdown(TTL).await
}

async fn connect(name: &str, runtime: Arc<dyn Runtime>) -> Result<Coordinator, Error> {
    ha::builder().namespace("runner").node(name).ttl(TTL).runtime(runtime).connect("memory:runner").await
}

/// The runner service: waits for a configuration, and runs actions for as long as it holds it.
async fn live(name: &'static str, process: StandIn, shared: Shared) -> Result<(), Error> {
    let node = connect(name, Arc::new(process.clone())).await?;
    let slots = node.slots("configurations", CONFIGURATIONS.len() as u32)?;
    let work = node.work_set::<Action>("actions")?.deadline(DEADLINE);
    loop {
        let slot = slots.acquire().await?;
        let token = slot.token().as_u64();
        shared.publish(Event::Configured { by: name, ordinal: slot.ordinal(), token });
        tokio::select! {
            biased;
            // The handlers are dropped with the configuration, and their actions are given back.
            _ = slot.lost() => {}
            ended = work.run_with(4, (), |(), attempt| run(name, &node, &process, &shared, attempt)) => return ended,
        }
    }
}

/// Runs an action, and returns the runner's name. Its effect is one entry in the store.
async fn run(
    name: &'static str,
    node: &Coordinator,
    process: &StandIn,
    shared: &Shared,
    attempt: Attempt<Action>,
) -> Result<&'static str, Failure> {
    match attempt.item() {
        Action::Quick => {}
        Action::Long => {
            for _ in 0..8 {
                process.sleep_until(process.now() + DEADLINE / 4).await;
                // If this is too late, the runner drops the handler.
                drop(attempt.extend(DEADLINE).await?);
            }
        }
        Action::Hangs if shared.is_first(attempt.id()) => {
            let task = write_late(name, node.clone(), attempt.grant(), shared.clone());
            process.spawn("action", Box::pin(async move { report_end(name, task.await) }));
            shared.publish(Event::Hangs(name));
            std::future::pending::<()>().await;
        }
        Action::Hangs => {}
    }
    // The entry may exist: an earlier attempt can die after writing it.
    write(node, &attempt, attempt.id()).await?;
    Ok(name)
}

/// A task that is faulty on purpose: it does not watch for the loss of its claim.
async fn write_late(
    name: &'static str,
    node: Coordinator,
    claim: Grant,
    shared: Shared,
) -> Result<(), Error> {
    drop(shared.wake_up.subscribe().wait_for(|awake| *awake).await);
    if !write(&node, &claim, "late").await? {
        shared.publish(Event::Refused(name));
    }
    Ok(())
}

/// Creates an entry if it is absent and `claim` is still valid, so that the effect happens once.
/// Returns whether it created the entry.
async fn write(node: &Coordinator, claim: &Grant, key: &str) -> Result<bool, Error> {
    let effect = Txn::new().create(node.store().collection("effects")?.key(key)?, node.node().to_owned());
    Ok(node.store().commit(claim.fence(effect)).await?.is_committed())
}

/// The state that the handlers share with `main`.
#[derive(Clone)]
struct Shared {
    /// The actions that have hung.
    hung: Arc<Mutex<BTreeSet<String>>>,
    wake_up: watch::Sender<bool>,
    events: mpsc::UnboundedSender<Event>,
}

/// The events that `main` waits for.
enum Event {
    /// A runner acquired a configuration.
    Configured { by: &'static str, ordinal: u32, token: u64 },
    /// A handler of the runner hangs.
    Hangs(&'static str),
    /// The store refused the write of a task whose handler was dropped.
    Refused(&'static str),
}

impl Shared {
    fn new() -> (Self, mpsc::UnboundedReceiver<Event>) {
        let (events, receiver) = mpsc::unbounded_channel();
        (Self { hung: Arc::default(), wake_up: watch::Sender::new(false), events }, receiver)
    }

    /// Returns whether this is the first attempt at the action.
    fn is_first(&self, id: &str) -> bool {
        self.hung.lock().unwrap_or_else(PoisonError::into_inner).insert(id.into())
    }

    fn publish(&self, event: Event) {
        // `main` may have stopped listening.
        self.events.send(event).ok();
    }
}

/// Describes which runner completed an action, and in which attempt.
async fn outcome(work: &WorkSet<Action>, id: &str) -> Result<String, Error> {
    let seen = work.get(id).await?.ok_or_else(unexpected)?;
    match seen.status() {
        Status::Done(result) => {
            let by: String = result.decode()?;
            Ok(format!("{id} was run by {by}, in attempt {}", seen.attempts()))
        }
        other => Err(unexpected().because(format_args!("{id} is {other:?}"))),
    }
}

/// Follows the runners' events for `main`.
struct Progress {
    events: mpsc::UnboundedReceiver<Event>,
    /// The holder of each configuration, with its token.
    holders: BTreeMap<u32, (&'static str, u64)>,
}

impl Progress {
    /// Waits for the next event, and checks that a reassigned configuration has a larger token.
    async fn next(&mut self) -> Result<Event, Error> {
        let event = with_timeout(async { self.events.recv().await.ok_or_else(unexpected) }).await?;
        if let Event::Configured { by, ordinal, token } = event {
            println!("{by} works with {}, token {token}", CONFIGURATIONS[ordinal as usize]);
            let before = self.holders.insert(ordinal, (by, token));
            if before.is_some_and(|(_, before)| token <= before) {
                return Err(unexpected().because("the token of a configuration has not grown"));
            }
        }
        Ok(event)
    }

    /// Waits until a handler hangs, and returns its runner.
    async fn hanging(&mut self) -> Result<&'static str, Error> {
        loop {
            if let Event::Hangs(runner) = self.next().await? {
                return Ok(runner);
            }
        }
    }

    /// Waits until a late write is refused, and returns its runner.
    async fn refused(&mut self) -> Result<&'static str, Error> {
        loop {
            if let Event::Refused(runner) = self.next().await? {
                return Ok(runner);
            }
        }
    }
}

async fn with_timeout<T>(waiting: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
    let late =
        |_| Err(Error::new(ErrorKind::Timeout, "wait for the runners").because("they made no progress"));
    tokio::time::timeout(TIMEOUT, waiting).await.unwrap_or_else(late)
}

fn unexpected() -> Error {
    Error::new(ErrorKind::Corrupt, "run actions")
}

fn report_end(name: &str, ended: Result<(), Error>) {
    if let Err(error) = ended {
        println!("{name} ends: {error}");
    }
}
