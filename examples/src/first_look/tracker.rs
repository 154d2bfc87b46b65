//! A work-set: result trackers start at the same instant on the same list, and each execution is
//! tracked once.
//!
//! Then one tracker freezes in the middle of its work, and another takes over. When the frozen
//! tracker resumes, the work-set refuses its result.
//!
//! The trackers claim manually, to work on whole batches and to see that refusal. Most workers use
//! `WorkSet::run_with` instead, as the notifier does.
#![expect(clippy::print_stdout, reason = "a program that talks to its reader")]

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use ha::runtime::{Runtime, TokioRuntime};
use ha::work_set::{Added, Item, Settled, Status, WorkSet};
use ha::{Coordinator, Error, ErrorKind};
use ha_examples::stand_in::StandIn;
use tokio::sync::{Barrier, mpsc, watch};

const TTL: Duration = Duration::from_secs(2);
/// The timeout of each wait. Every event here occurs within little more than a ttl.
const TIMEOUT: Duration = Duration::from_secs(20);
const TRACKERS: [&str; 4] = ["box-1", "box-2", "box-3", "box-4"];
const EXECUTIONS: u32 = 1_000;
/// How many executions a tracker polls at once.
const BATCH: usize = 20;
/// How long one poll takes.
const POLL_TIME: Duration = Duration::from_millis(10);
/// The id of an execution whose result takes long.
const SLOW: &str = "e-slow";

/// The URL of a job in another system, which a tracker polls for its result.
type Execution = String;

// With a store on the network, these nodes would be processes. Only the URL would differ. Here each
// node runs on a `StandIn`, which can be frozen.
#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Error> {
    let scheduler = connect("scheduler", Arc::new(TokioRuntime::current()?)).await?;
    let work = scheduler.work_set::<Execution>("executions")?;
    let id = |number| format!("e-{number}");
    let all = || (1..=EXECUTIONS).map(|number| Item::new(id(number), format!("https://mistral/{number}")));
    let (added, again) = (work.add_all(all()).await?, work.add_all(all()).await?);
    let new = |added: &[Added]| added.iter().filter(|added| added.is_new()).count();
    println!("{} executions are added; once more, which adds {}", new(&added), new(&again));

    let (system, mut events) = System::new();
    let start = Arc::new(Barrier::new(TRACKERS.len()));
    let mut trackers = BTreeMap::new();
    for name in TRACKERS {
        let process = StandIn::start(Arc::new(TokioRuntime::current()?));
        let task = track(name, process.clone(), Arc::clone(&start), system.clone());
        let report_end = move |ended: Error| println!("{name} ends: {ended}");
        process.spawn("tracker", Box::pin(async move { task.await.unwrap_or_else(report_end) }));
        trackers.insert(name, process);
    }
    with_timeout(work.wait_drained()).await?;
    system.check()?;

    work.add(SLOW, &"https://mistral/slow".to_owned()).await.map(drop)?;
    let first = asked(&mut events).await?;
    trackers[first].freeze();
    println!("-- {first} freezes while it waits for the result of {SLOW}");
    let second = asked(&mut events).await?;
    println!("{second} asks for it as well");
    system.answer.send_replace(true);
    with_timeout(work.wait_drained()).await?;
    println!("{SLOW} has the result of {}", author(&work).await?);

    println!("-- {first} goes on");
    trackers[first].resume();
    let (late, why) = refused(&mut events).await?;
    println!("{late} was refused: {why}; {SLOW} has the result of {}", author(&work).await?);
    scheduler.shutdown(TTL).await
}

async fn connect(name: &str, runtime: Arc<dyn Runtime>) -> Result<Coordinator, Error> {
    ha::builder().namespace("tracker").node(name).ttl(TTL).runtime(runtime).connect("memory:tracker").await
}

/// The tracker service: claims a batch of executions, polls them, and completes the claims.
async fn track(
    name: &'static str,
    process: StandIn,
    start: Arc<Barrier>,
    system: System,
) -> Result<(), Error> {
    let node = connect(name, Arc::new(process.clone())).await?;
    let work = node.work_set::<Execution>("executions")?;
    start.wait().await;
    loop {
        // This waits for work without polling the store.
        let claims = work.next(BATCH).await?;
        process.sleep_until(process.now() + POLL_TIME).await;
        let mut results = Vec::new();
        for claim in &claims {
            results.push((claim, system.ask(name, claim.id()).await));
        }
        for settled in work.complete_all(results).await {
            match settled {
                Ok(Settled::Applied) => {}
                Ok(Settled::AlreadyDone(result)) => system.refused(name, &format!("it is done: {result:?}")),
                Ok(_) => system.refused(name, "its claim was lost"),
                Err(error) => system.refused(name, &error.to_string()),
            }
        }
    }
}

/// The other system, in which the executions run. It records which tracker polled which execution.
#[derive(Clone)]
struct System {
    asked: Arc<Mutex<BTreeMap<String, Vec<&'static str>>>>,
    /// Whether the result of the slow execution is available.
    answer: watch::Sender<bool>,
    events: mpsc::UnboundedSender<Event>,
}

/// The events that `main` waits for.
enum Event {
    /// A tracker polled the slow execution.
    Asked(&'static str),
    /// The result of a tracker was refused.
    Refused(&'static str, String),
}

impl System {
    fn new() -> (Self, mpsc::UnboundedReceiver<Event>) {
        let (events, receiver) = mpsc::unbounded_channel();
        (Self { asked: Arc::default(), answer: watch::Sender::new(false), events }, receiver)
    }

    /// Returns the result of an execution, which here is the name of the tracker that asked.
    async fn ask(&self, tracker: &'static str, id: &str) -> String {
        self.asked.lock().unwrap_or_else(PoisonError::into_inner).entry(id.into()).or_default().push(tracker);
        if id == SLOW {
            self.publish(Event::Asked(tracker));
            // The wait cannot fail, because `self` holds the sender.
            drop(self.answer.subscribe().wait_for(|answers| *answers).await);
        }
        tracker.into()
    }

    fn refused(&self, tracker: &'static str, why: &str) {
        self.publish(Event::Refused(tracker, why.into()));
    }

    fn publish(&self, event: Event) {
        // `main` may have stopped listening.
        self.events.send(event).ok();
    }

    /// Checks that each execution was polled once, although all trackers began with the same list.
    fn check(&self) -> Result<(), Error> {
        let asked = self.asked.lock().unwrap_or_else(PoisonError::into_inner);
        let mut shares: BTreeMap<&str, u32> = BTreeMap::new();
        for (id, trackers) in asked.iter() {
            let [tracker] = trackers.as_slice() else {
                let error = Error::new(ErrorKind::Corrupt, "track").on(id);
                return Err(error.because(format_args!("{trackers:?} have asked about it")));
            };
            *shares.entry(tracker).or_default() += 1;
        }
        let shares: Vec<_> = shares.iter().map(|(tracker, count)| format!("{count} by {tracker}")).collect();
        println!("{} executions were tracked, each once: {}", asked.len(), shares.join(", "));
        Ok(())
    }
}

/// Returns the tracker whose result was stored for the slow execution.
async fn author(work: &WorkSet<Execution>) -> Result<String, Error> {
    match work.get(SLOW).await?.map(|seen| seen.status()) {
        Some(Status::Done(result)) => result.decode(),
        other => Err(unexpected().because(format_args!("it is {other:?}"))),
    }
}

/// Waits until a tracker polls the slow execution, and returns that tracker.
async fn asked(events: &mut mpsc::UnboundedReceiver<Event>) -> Result<&'static str, Error> {
    loop {
        if let Event::Asked(tracker) = next_event(events).await? {
            return Ok(tracker);
        }
    }
}

/// Waits until a tracker's result is refused, and returns that tracker and the reason.
async fn refused(events: &mut mpsc::UnboundedReceiver<Event>) -> Result<(&'static str, String), Error> {
    loop {
        if let Event::Refused(tracker, why) = next_event(events).await? {
            return Ok((tracker, why));
        }
    }
}

async fn next_event(events: &mut mpsc::UnboundedReceiver<Event>) -> Result<Event, Error> {
    with_timeout(async { events.recv().await.ok_or_else(unexpected) }).await
}

async fn with_timeout<T>(waiting: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
    let late =
        |_| Err(Error::new(ErrorKind::Timeout, "wait for the trackers").because("they made no progress"));
    tokio::time::timeout(TIMEOUT, waiting).await.unwrap_or_else(late)
}

fn unexpected() -> Error {
    Error::new(ErrorKind::Corrupt, "track").on(SLOW)
}
