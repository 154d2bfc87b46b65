//! The process of one tracker: claims files, hashes them, and completes each claim with the hash.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use ha_core::runtime::{Instant, TokioRuntime};
use ha_core::work_set::{Claim, InFlight, Settled};
use ha_core::{Coordinator, Effect, Error};
use tokio::sync::{Notify, mpsc, oneshot};
use tokio::task::JoinSet;

use super::trackers::{WORK, is_transient};
use super::wire::{FromTracker, ToTracker, TrackerConfig};
use super::{files, in_a_child, listen};
use crate::clock::Clock;
use crate::failure::Failure;
use crate::records::{Execution, ExecutionRecord, Hashed, Outcome, Step};
use crate::timeline::{Event, EventRecord, forward_events, send_to_rig};

/// How many files a tracker works on at once.
const IN_FLIGHT: usize = 8;
/// How long a tracker waits before it retries a completion that the store failed to accept.
const RETRY_DELAY: Duration = Duration::from_millis(50);
/// How long a shutdown waits for the tracker's own work to end.
const SHUTDOWN: Duration = Duration::from_secs(1);

/// Runs this process as a tracker of the rig, until the rig asks it to shut down or exits.
///
/// # Errors
/// When the tracker cannot start. Later errors are reported to the rig.
pub fn track() -> Result<(), Failure> {
    in_a_child(async {
        let mut commands = listen();
        match commands.recv().await {
            Some(ToTracker::Track(config)) => serve(*config, commands).await,
            _ => Err(Failure::new("--tracker is for processes that the platform starts itself")),
        }
    })
}

async fn serve(
    config: TrackerConfig,
    mut commands: mpsc::UnboundedReceiver<ToTracker>,
) -> Result<(), Failure> {
    let clock = Clock::started(Arc::new(TokioRuntime::current()?), Instant::from_start(config.start));
    let builder = ha::builder().namespace(config.namespace.as_str()).node(config.tracker.as_str());
    let coordinator = match builder.ttl(config.ttl).connect(&config.url).await {
        Ok(coordinator) => coordinator,
        Err(error) => {
            let event = Event::Trouble { node: Some(config.tracker), message: error.to_string() };
            send_to_rig(&FromTracker::Event(EventRecord { at: clock.now(), event }));
            return Ok(());
        }
    };
    let (log, begin, end) = (ExecutionLog::default(), Notify::new(), Notify::new());
    let tracker = Tracker(Arc::new(Inner { config, clock, coordinator, log, begin, end }));
    let (node, reporter) = (tracker.0.config.tracker.clone(), tracker.clone());
    tokio::spawn(forward_events(node, tracker.0.coordinator.events(), move |event| reporter.report(event)));
    send_to_rig(&FromTracker::Ready);
    let mut work = std::pin::pin!(tracker.work());
    loop {
        tokio::select! {
            biased;
            command = commands.recv() => match command {
                Some(ToTracker::Begin) => tracker.0.begin.notify_one(),
                Some(ToTracker::Written(number)) => tracker.0.log.written(number),
                Some(ToTracker::ShutDown) => tracker.0.end.notify_one(),
                Some(ToTracker::Track(_)) => {}
                None => break,
            },
            () = &mut work => break,
        }
    }
    if let Err(error) = tracker.0.coordinator.shutdown(SHUTDOWN).await {
        tracker.report_error(&error);
    }
    Ok(())
}

#[derive(Clone, Debug)]
struct Tracker(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    config: TrackerConfig,
    clock: Clock,
    coordinator: Coordinator,
    log: ExecutionLog,
    begin: Notify,
    end: Notify,
}

impl Tracker {
    /// Executes claims from the command `Begin` until the command `ShutDown`.
    async fn work(&self) {
        let ended = tokio::select! {
            biased;
            () = self.0.end.notified() => return,
            () = self.0.begin.notified() => self.claim_and_execute().await,
        };
        if let Err(error) = ended {
            self.report_error(&error);
        }
    }

    async fn claim_and_execute(&self) -> Result<(), Error> {
        let mut claims = self.0.coordinator.work_set::<String>(WORK)?.stream(IN_FLIGHT);
        let mut executions = JoinSet::new();
        loop {
            tokio::select! {
                biased;
                () = self.0.end.notified() => break,
                claim = claims.next() => drop(executions.spawn(self.clone().execute(claim?))),
                Some(_) = executions.join_next() => {}
            }
        }
        // Finish the executions that have started.
        drop(executions.join_all().await);
        Ok(())
    }

    async fn execute(self, claim: InFlight<String>) {
        let token = claim.token().as_u64();
        let execution = Execution { item: claim.id().into(), token, attempt: claim.attempt() };
        // Log the step before the work starts, so that the verification sees every execution.
        self.write(&execution, Step::Begun).await;
        let outcome = self.hash(&claim).await;
        self.write(&execution, Step::Ended(outcome)).await;
    }

    /// Hashes the file and completes the claim. The work-set accepts the result by the claim's
    /// token.
    async fn hash(&self, claim: &Claim<String>) -> Outcome {
        let path = self.0.config.files.join(claim.item());
        let hashing = tokio::task::spawn_blocking(move || files::hash(&path));
        let hashed = tokio::select! {
            biased;
            _ = claim.lost() => return Outcome::Lost,
            hashed = hashing => hashed.map_err(std::io::Error::other).flatten(),
        };
        match hashed {
            Ok((sha256, bytes)) => {
                let (tracker, token) = (self.0.config.tracker.clone(), claim.token().as_u64());
                self.complete(claim, &Hashed { sha256, bytes, tracker, token }).await
            }
            // Dropping the claim releases it.
            Err(error) => Outcome::Failed(error.to_string()),
        }
    }

    async fn complete(&self, claim: &Claim<String>, hashed: &Hashed) -> Outcome {
        loop {
            match claim.complete(hashed).await {
                Ok(Settled::Applied) => return Outcome::Accepted,
                Ok(Settled::AlreadyDone(_)) => return Outcome::AlreadyDone,
                Ok(_) => return Outcome::Stale,
                Err(error) if error.effect() == Effect::Unknown => return Outcome::Unknown,
                // The claim stays valid for as long as the session does.
                Err(error) if is_transient(&error) && claim.is_valid() => {
                    self.0.clock.sleep(RETRY_DELAY).await
                }
                Err(_) => return Outcome::Lost,
            }
        }
    }

    /// Sends a step to the rig, and waits until it is logged.
    async fn write(&self, execution: &Execution, step: Step) {
        let (at, tracker) = (self.0.clock.now(), self.0.config.tracker.clone());
        let record = ExecutionRecord { at, tracker, execution: execution.clone(), step };
        self.0.log.write(record).await;
    }

    fn report_error(&self, error: &Error) {
        let node = Some(self.0.config.tracker.clone());
        self.report(Event::Trouble { node, message: error.to_string() });
    }

    fn report(&self, event: Event) {
        send_to_rig(&FromTracker::Event(EventRecord { at: self.0.clock.now(), event }));
    }
}

/// The tracker's end of the rig's execution log.
#[derive(Debug, Default)]
struct ExecutionLog {
    last: AtomicU64,
    waiting: Mutex<BTreeMap<u64, oneshot::Sender<()>>>,
}

impl ExecutionLog {
    /// Returns once the rig has logged the step. Without a rig it waits until the process ends.
    async fn write(&self, record: ExecutionRecord) {
        let (sender, written) = oneshot::channel();
        let number = self.last.fetch_add(1, Ordering::Relaxed);
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner).insert(number, sender);
        send_to_rig(&FromTracker::Step { number, record });
        if written.await.is_err() {
            std::future::pending().await
        }
    }

    fn written(&self, number: u64) {
        let sender = self.waiting.lock().unwrap_or_else(PoisonError::into_inner).remove(&number);
        if let Some(sender) = sender {
            // The writer may have stopped waiting.
            sender.send(()).ok();
        }
    }
}
