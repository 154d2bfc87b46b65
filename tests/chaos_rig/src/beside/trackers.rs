//! The rig's side of the trackers: processes that share a list of files to hash. The rig kills one
//! of them half-way.
//!
//! The list is a work-set that is filled before any tracker starts. All trackers begin at the same
//! instant, so without a work-set they would all pick the same files. Here each file is hashed
//! once, and the other trackers take over the files of the killed one.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{BufRead as _, BufReader};
use std::process::ChildStdout;
use std::time::Duration;

use ha_core::work_set::{Item, Status, WorkSet};
use ha_core::{Error, ErrorKind};
use tokio::sync::mpsc;

use super::files;
use super::wire::{FromTracker, ToTracker, TrackerConfig};
use crate::clock::Moment;
use crate::failure::Failure;
use crate::options::TRACKER;
use crate::process::Process;
use crate::records::{
    EXECUTIONS, ExecutionRecord, FILES, Hashed, Outcome, OutputFile, RESULTS, ResultRecord, Step,
};
use crate::site::{INTAKE, Site, TRACKERS};
use crate::timeline::{Event, Fault, Timeline};

/// The name of the work-set.
pub(super) const WORK: &str = "hashes";
/// How many files there are.
const COUNT: u32 = 150;
/// How much longer than a ttl any step may take. The verification is stricter.
const PATIENCE: Duration = Duration::from_secs(10);
/// How long the rig waits before it retries a call that failed while the store lost a server.
const RETRY_DELAY: Duration = Duration::from_millis(50);

/// Creates the files, lets the trackers hash them, kills one tracker, and saves the results.
pub(super) async fn play(site: Site) -> Result<(), Failure> {
    let names = files::make(&site.folder.join(FILES), COUNT)?;
    let mut log = ExecutionLog::create(&site)?;
    let intake = site.connect(INTAKE, |builder| builder).await?;
    let work = intake.work_set::<String>(WORK)?;
    fill(&site, &work, &names).await?;

    let mut pool = Pool::start(&site)?;
    log.log_until(&site, &mut pool, Pool::is_complete).await;
    site.timeline.record(Event::TrackersStart { trackers: pool.len(), files: names.len() });
    pool.begin();
    let drained = work.wait_drained();
    log.log_during(&site, &mut pool, drained).await;
    pool.end();
    log.log_until(&site, &mut pool, Pool::is_over).await;

    log.report(&site);
    save_results(&site, &work, &names).await?;
    log.executions.check()?;
    Ok(intake.shutdown(PATIENCE).await?)
}

/// Adds an item for each file. Adding a known item changes nothing, so a retry is safe.
async fn fill(site: &Site, work: &WorkSet<String>, names: &[String]) -> Result<(), Failure> {
    retry(site, || work.add_all(names.iter().map(|name| Item::new(name, name.clone())))).await?;
    Ok(())
}

/// Saves the final state of each file in the work-set.
async fn save_results(site: &Site, work: &WorkSet<String>, names: &[String]) -> Result<(), Failure> {
    let mut results = OutputFile::create(&site.folder, RESULTS)?;
    for item in names {
        let Some(seen) = retry(site, || work.get(item)).await? else { continue };
        let hashed: Option<Hashed> = match seen.status() {
            Status::Done(result) => Some(result.decode()?),
            _ => None,
        };
        let (item, attempts, abandonments) = (item.clone(), seen.attempts(), seen.abandonments());
        results.append(&ResultRecord { item, attempts, abandonments, hashed });
    }
    results.check()
}

/// Runs `step`, and retries it for a bounded time while the store is unreachable.
async fn retry<T, F>(site: &Site, mut step: impl FnMut() -> F) -> Result<T, Error>
where
    F: Future<Output = Result<T, Error>>,
{
    let give_up = site.clock.now() + patience(site);
    loop {
        match step().await {
            Err(error) if is_transient(&error) && site.clock.now() < give_up => {
                site.clock.sleep(RETRY_DELAY).await
            }
            result => return result,
        }
    }
}

/// Returns whether a retry may succeed.
pub(super) fn is_transient(error: &Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::Unavailable | ErrorKind::Recovering | ErrorKind::Timeout | ErrorKind::SessionLost
    )
}

fn patience(site: &Site) -> Duration {
    site.ttl + site.patience + PATIENCE
}

/// Logs the steps of the executions.
struct ExecutionLog {
    executions: OutputFile,
    progress: Progress,
}

impl ExecutionLog {
    fn create(site: &Site) -> Result<Self, Failure> {
        let executions = OutputFile::create(&site.folder, EXECUTIONS)?;
        Ok(Self { executions, progress: Progress::new(COUNT / 2) })
    }

    /// Logs steps until `is_done` holds. After a timeout, the verification reports the missing
    /// steps.
    async fn log_until(&mut self, site: &Site, pool: &mut Pool, is_done: impl Fn(&Pool) -> bool) {
        let give_up = tokio::time::Instant::now() + patience(site);
        while !is_done(pool) {
            let Ok(Some((tracker, notice))) = tokio::time::timeout_at(give_up, pool.next_notice()).await
            else {
                let message = "a tracker did not start or stop in time".into();
                return site.timeline.record(Event::Trouble { node: None, message });
            };
            self.note(site, pool, tracker, notice);
        }
    }

    /// Logs steps until `work` completes.
    async fn log_during<T>(
        &mut self,
        site: &Site,
        pool: &mut Pool,
        work: impl Future<Output = Result<T, Error>>,
    ) {
        let work = tokio::time::timeout(patience(site), work);
        let mut work = std::pin::pin!(work);
        loop {
            tokio::select! {
                biased;
                Some((tracker, notice)) = pool.next_notice() => self.note(site, pool, tracker, notice),
                result = &mut work => {
                    let message = match result {
                        Ok(Ok(_)) => return,
                        Ok(Err(error)) => error.to_string(),
                        Err(_) => "the trackers did not finish in time".into(),
                    };
                    return site.timeline.record(Event::Trouble { node: None, message });
                }
            }
        }
    }

    /// Logs a tracker's step and lets it continue, so that no execution starts unlogged. Half-way
    /// through the files, it kills the tracker that is about to start one.
    fn note(&mut self, site: &Site, pool: &mut Pool, tracker: usize, notice: Notice) {
        match notice {
            Notice::Ready => pool.mark_ready(tracker),
            Notice::Ended => pool.mark_ended(tracker),
            Notice::Step { number, record } => {
                self.executions.append(&record);
                if self.progress.is_to_be_killed(&record) {
                    let at = pool.kill(site, tracker);
                    self.progress.killed(&record.tracker, at);
                } else {
                    pool.written(tracker, number);
                }
                self.progress.note(&record);
            }
        }
    }

    /// Records the outcome in the timeline.
    fn report(&self, site: &Site) {
        if let Some(event) = self.progress.rescued() {
            site.timeline.record(event);
        }
        site.timeline.record(self.progress.drained());
    }
}

/// The executions so far. The rig uses them to time the kill, and to report the outcome.
#[derive(Debug)]
struct Progress {
    /// A tracker is killed after this many results.
    middle: u32,
    /// How many results of each tracker were accepted.
    accepted: BTreeMap<String, u64>,
    /// The killed tracker, and the time of the kill.
    dead: Option<(String, Moment)>,
    /// The first step of each execution.
    begun: Vec<ExecutionRecord>,
    /// The tracker and the item of each unfinished execution.
    open: BTreeSet<(String, String)>,
}

impl Progress {
    fn new(middle: u32) -> Self {
        Self { middle, accepted: BTreeMap::new(), dead: None, begun: Vec::new(), open: BTreeSet::new() }
    }

    /// Returns whether to kill the tracker that sent this step. The tracker is waiting for the step
    /// to be logged, so it still holds its claim and dies with it.
    fn is_to_be_killed(&self, record: &ExecutionRecord) -> bool {
        let accepted: u64 = self.accepted.values().sum();
        self.dead.is_none() && record.step == Step::Begun && accepted >= u64::from(self.middle)
    }

    /// Records the kill.
    fn killed(&mut self, tracker: &str, at: Moment) {
        self.dead = Some((tracker.into(), at));
    }

    /// Records a step.
    fn note(&mut self, record: &ExecutionRecord) {
        let key = (record.tracker.clone(), record.execution.item.clone());
        match &record.step {
            Step::Begun => {
                self.begun.push(record.clone());
                self.open.insert(key);
            }
            Step::Ended(outcome) => {
                self.open.remove(&key);
                if *outcome == Outcome::Accepted {
                    *self.accepted.entry(record.tracker.clone()).or_default() += 1;
                }
            }
        }
    }

    /// Returns the event that reports the take-over of the dead tracker's claims.
    fn rescued(&self) -> Option<Event> {
        let (dead, at) = self.dead.as_ref()?;
        let died = |item: &str| self.open.contains(&(dead.clone(), item.to_owned()));
        let again = self.begun.iter().filter(|step| step.tracker != *dead && died(&step.execution.item));
        let after: Vec<_> = again.map(|step| step.at.since(*at)).collect();
        let last = after.iter().max().map_or(0, |after| u64::try_from(after.as_millis()).unwrap_or(u64::MAX));
        Some(Event::Rescued { from: dead.clone(), files: after.len(), after_ms: last })
    }

    /// Returns the event that reports how many files each tracker hashed.
    fn drained(&self) -> Event {
        Event::Hashed { files: self.accepted.clone() }
    }
}

/// All trackers. Their processes are killed when this is dropped.
#[derive(Debug)]
struct Pool {
    trackers: Vec<Tracker>,
    notices: mpsc::UnboundedReceiver<(usize, Notice)>,
}

#[derive(Debug)]
struct Tracker {
    process: Process,
    is_ready: bool,
    has_ended: bool,
}

/// A notice from the thread that reads a tracker's messages.
#[derive(Debug)]
enum Notice {
    /// The tracker is ready to begin.
    Ready,
    /// A step of an execution.
    Step { number: u64, record: ExecutionRecord },
    /// The tracker has exited, and all its messages were read.
    Ended,
}

impl Pool {
    /// Starts the trackers, which wait for [`begin`](Self::begin).
    fn start(site: &Site) -> Result<Self, Failure> {
        let (sender, notices) = mpsc::unbounded_channel();
        let mut trackers = Vec::new();
        for (index, name) in TRACKERS.into_iter().enumerate() {
            let (process, output) = Process::start(&site.programs, TRACKER)?;
            process.send(&ToTracker::Track(Box::new(config(site, name))));
            let (timeline, sender, child) = (site.timeline.clone(), sender.clone(), process.clone());
            std::thread::spawn(move || {
                listen(name, output, &timeline, |notice| sender.send((index, notice)).is_ok());
                child.wait();
                // The receiver may be gone.
                sender.send((index, Notice::Ended)).ok();
            });
            trackers.push(Tracker { process, is_ready: false, has_ended: false });
        }
        Ok(Self { trackers, notices })
    }

    fn len(&self) -> usize {
        self.trackers.len()
    }

    /// Waits for the next message, and returns it with the index of its tracker.
    async fn next_notice(&mut self) -> Option<(usize, Notice)> {
        self.notices.recv().await
    }

    /// Records that a tracker is ready to begin.
    fn mark_ready(&mut self, tracker: usize) {
        self.trackers[tracker].is_ready = true;
    }

    /// Records that a tracker has exited.
    fn mark_ended(&mut self, tracker: usize) {
        self.trackers[tracker].has_ended = true;
    }

    /// Returns whether every tracker is ready or has exited.
    fn is_complete(&self) -> bool {
        self.trackers.iter().all(|tracker| tracker.is_ready || tracker.has_ended)
    }

    /// Returns whether all trackers have exited.
    fn is_over(&self) -> bool {
        self.trackers.iter().all(|tracker| tracker.has_ended)
    }

    /// Lets all trackers begin at once.
    fn begin(&self) {
        self.trackers.iter().for_each(|tracker| tracker.process.send(&ToTracker::Begin));
    }

    /// Asks all trackers to shut down.
    fn end(&self) {
        self.trackers.iter().for_each(|tracker| tracker.process.send(&ToTracker::ShutDown));
    }

    /// Confirms to a tracker that its step is logged.
    fn written(&self, tracker: usize, number: u64) {
        self.trackers[tracker].process.send(&ToTracker::Written(number));
    }

    /// Kills a tracker, and returns the time of the kill.
    fn kill(&self, site: &Site, tracker: usize) -> Moment {
        // Record the fault first: a store that detects the death of a process frees its claims at
        // once.
        let at = site.clock.now();
        site.timeline.record(Event::Fault { node: TRACKERS[tracker].into(), fault: Fault::Killed });
        self.trackers[tracker].process.kill();
        at
    }
}

impl Drop for Pool {
    fn drop(&mut self) {
        self.trackers.iter().for_each(|tracker| tracker.process.kill());
    }
}

fn config(site: &Site, name: &str) -> TrackerConfig {
    TrackerConfig {
        tracker: name.to_owned(),
        url: site.store.url(name),
        namespace: site.namespace.clone(),
        ttl: site.ttl,
        start: site.clock.beginning().since_start(),
        files: site.folder.join(FILES),
    }
}

/// Reads a tracker's messages until it exits or `forward` returns false. A line that a kill has cut
/// short is dropped.
fn listen(name: &str, output: ChildStdout, timeline: &Timeline, forward: impl Fn(Notice) -> bool) {
    let (mut output, mut line) = (BufReader::new(output), String::new());
    while output.read_line(&mut line).is_ok() && line.ends_with('\n') {
        let goes_on = match serde_json::from_str(&line) {
            Ok(FromTracker::Event(record)) => {
                timeline.note(&record);
                true
            }
            Ok(FromTracker::Ready) => forward(Notice::Ready),
            Ok(FromTracker::Step { number, record }) => forward(Notice::Step { number, record }),
            Err(error) => {
                let message = format!("cannot parse its message: {error}");
                timeline.record(Event::Trouble { node: Some(name.into()), message });
                true
            }
        };
        if !goes_on {
            return;
        }
        line.clear();
    }
}

#[cfg(test)]
mod tests {
    use super::Progress;
    use crate::clock::Moment;
    use crate::records::{Execution, ExecutionRecord, Outcome, Step};
    use crate::timeline::Event;
    use std::time::Duration;

    fn step(tracker: &str, item: &str, millis: u64, step: Step) -> ExecutionRecord {
        let execution = Execution { item: item.into(), token: 1, attempt: 1 };
        let at = Moment::from_start(Duration::from_millis(millis));
        ExecutionRecord { at, tracker: tracker.into(), execution, step }
    }

    #[test]
    fn whoever_begins_in_the_middle_is_killed_and_only_the_first_one() {
        let (mut progress, ended) = (Progress::new(1), Step::Ended(Outcome::Accepted));
        let steps = [
            (step("a", "x", 1, Step::Begun), false),
            (step("b", "y", 2, Step::Begun), false),
            (step("b", "y", 3, Step::Ended(Outcome::Stale)), false),
            (step("a", "x", 4, ended), false),
            (step("b", "z", 5, Step::Begun), true),
        ];
        for (record, is_killed) in steps {
            assert_eq!(progress.is_to_be_killed(&record), is_killed, "{record:?}");
            progress.note(&record);
        }
        progress.killed("b", Moment::from_start(Duration::from_millis(6)));
        let again = step("a", "z", 46, Step::Begun);
        assert!(!progress.is_to_be_killed(&again));
        progress.note(&again);
        progress.note(&step("a", "z", 47, Step::Ended(Outcome::Accepted)));
        assert_eq!(progress.rescued(), Some(Event::Rescued { from: "b".into(), files: 1, after_ms: 40 }));
        assert_eq!(progress.drained(), Event::Hashed { files: [("a".into(), 2)].into() });
    }
}
