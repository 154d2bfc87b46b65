//! Jobs that run once in the whole platform for each interval or cron time.
//!
//! The nodes elect one of them. That node waits for the next time, records the run under its fence,
//! and only then begins. Recorded times only grow, so neither a failover nor a wrong clock repeats
//! one.
//!
//! [`docs/guides/jobs.md`](crate::manual) explains schedules, missed times, and what operators can do.

// A job has no machine of its own: `Job` is a loop on top of an election, and decides which time is
// due. `run` records the end of a run. `schedule` and `cron` compute the times. `record` is the
// stored format, and `report` reads it for operators. Their commands are in `steer/job.rs`.

#[cfg(feature = "cron")]
mod cron;
pub(crate) mod record;
pub(crate) mod report;
mod run;
mod schedule;

use std::sync::Arc;
use std::time::Duration;

use futures_util::TryFutureExt;

pub use record::{JobCommand, LastRun};
pub use run::{Occurrence, Run};
pub use schedule::Schedule;

use crate::defects::{Bug, planted};
use crate::election::{Election, Leadership};
use crate::error::{Error, ErrorKind};
use crate::log;
use crate::names::{Key, Name};
use crate::report::Reading;
use crate::runtime::{Backoff, for_deadlines, within};
use crate::session::failures::is_same_node;
use crate::session::stalls::Retries;
use crate::session::{Client, Grant, Kind, Shared, admit_data, as_work, guarded};
use crate::spi::{Entry, Stamp, Txn, WatchEvent, WatchTarget};
use crate::store::Watch;
use crate::time::Timestamp;
use crate::token::Token;
use crate::view::View;
use crate::visible::Visible;
use crate::work_set;
use record::{History, InForce, Keys, Record, Stored, Upcoming};
use run::{Begun, Failure};

/// A waiting node reads the wall clock and the record this often, because both can be reset.
const CHECK_EVERY: Duration = Duration::from_secs(30);
/// A schedule counts from this long before it comes into force, to cover the start of the node.
const STARTING: Duration = Duration::from_secs(60);
/// How long `begin_if_due` stands for the job only to record an edited schedule.
const RECORDING: Duration = Duration::from_secs(2);
/// How long a node whose last run has failed waits for another one to take the job.
const GIVING_WAY: Duration = Duration::from_millis(250);

/// Runs something once in the whole platform for each time of a [`Schedule`].
///
/// Cheap to clone. Get one from [`Coordinator::job`](crate::Coordinator::job), on every node that
/// can do the work.
///
/// ```
/// # use ha_core as ha;
/// use std::time::Duration;
/// use ha::Failure;
/// use ha::job::{Occurrence, Schedule};
/// use ha::work_set::WorkSet;
///
/// async fn request_report(reports: WorkSet<()>, run: Occurrence) -> Result<(), Failure> {
///     reports.add(&format!("report-{}", run.due()), &()).await?;
///     Ok(())
/// }
///
/// # #[tokio::main(flavor = "current_thread")]
/// # async fn main() -> Result<(), ha::Error> {
/// # let node = ha::Coordinator::builder(std::sync::Arc::new(ha::memory::MemoryBackend::new())).node("a").connect().await?;
/// # let reports = node.work_set("reports")?;
/// let hourly = node.job("reports", Schedule::every(Duration::from_secs(3_600))?)?;
/// # node.shutdown(Duration::ZERO).await?;
/// hourly.run_with(reports, request_report).await?;
/// # Ok(())
/// # }
/// ```
///
/// # Guarantees
/// * Each time is begun at most once, and two valid runs never overlap.
/// * If times were missed under the schedule in force, the latest one runs as soon as a node can
///   begin it. An edited schedule and a new cron job make up for no time that is over a minute ago.
/// * A drain and a shutdown wait for a run. It can still lock, add items, use the store and take a
///   rate.
/// * The job records errors, panics and [timeouts](Self::with_deadline) of the work, and continues.
/// * Operators can [ask for a run](crate::steer::Steering::run_job), and
///   [pause](crate::steer::Steering::pause_job) the job. The service needs no code for that.
/// * A run that was cut short is not repeated. The next one learns of it through [`Run::previous`].
///
/// # Not promised
/// A rollback of the store can lose the record of a run, which then happens again. For work that
/// must be retried until it is done, let the run add an item to a work-set.
#[derive(Clone, Debug)]
#[must_use = "a job does nothing until it is run"]
pub struct Job {
    shared: Arc<Shared>,
    election: Election,
    keys: Arc<Keys>,
    schedule: Schedule,
    lateness: Duration,
    deadline: Option<Duration>,
}

/// How a program asks for runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Caller {
    /// The program keeps running, and waits for the times.
    Service,
    /// A crontab has started the program for this time.
    Crontab,
}

/// The result of an attempt to begin a run.
enum Attempt {
    Begun(Box<Begun>),
    NotDue,
    /// Nothing is due. The last run of this node has failed, and the run with this token has succeeded since.
    BetterElsewhere(Token),
}

impl Job {
    pub(crate) fn new(shared: &Arc<Shared>, name: Name, schedule: Schedule) -> Self {
        if schedule.next_after(shared.timestamp()).is_none() {
            log::warn!(job = %Visible(&name), %schedule, "all times of this schedule are over");
        }
        let keys = Arc::new(Keys::new(&name));
        let election = Election::of(Kind::Job, shared, name);
        Self { shared: Arc::clone(shared), election, keys, schedule, lateness: Duration::MAX, deadline: None }
    }

    /// Skips a time that cannot be begun within `lateness`. By default no time is too late.
    ///
    /// The node decides before it records the run. A slow answer of the store adds to the lateness.
    /// A node needs some milliseconds to begin, so with zero the job hardly ever runs.
    pub fn skip_if_late(self, lateness: Duration) -> Self {
        if lateness < Duration::from_millis(10) {
            let job = Visible(self.name());
            log::warn!(%job, ?lateness, "almost no run can begin within this time; allow some seconds");
        }
        Self { lateness, ..self }
    }

    /// Drops a handler that takes longer than `limit`. The run has then
    /// [timed out](LastRun::timed_out). By default there is no limit.
    ///
    /// A handler is dropped only where it awaits, so with zero every run that has to wait times out.
    /// A loop of your own keeps the time itself, and calls [`Run::time_out`].
    pub fn with_deadline(self, limit: Duration) -> Self {
        Self { deadline: Some(limit), ..self }
    }

    /// The name.
    #[must_use]
    pub fn name(&self) -> &str {
        self.election.name()
    }

    /// Calls `handler` with a clone of `state` for each run that this node gets, and drops it if the
    /// grant is lost. Returns after a shutdown, which lets the handler work until shortly before its
    /// deadline.
    ///
    /// A failure or a panic is recorded with its reason, and the job continues at its next time. The
    /// [example](Self) shows a handler.
    ///
    /// # Errors
    /// `Denied` or `Corrupt` from the backend.
    ///
    /// # Cancel safety
    /// Dropping the future drops the handler. That run counts as cut short.
    pub async fn run_with<S, F, Fut>(&self, state: S, mut handler: F) -> Result<(), Error>
    where
        S: Clone + Send,
        F: FnMut(S, Occurrence) -> Fut + Send,
        Fut: Future<Output = Result<(), work_set::Failure>> + Send,
    {
        let mut work = move |run: &Run| handler(state.clone(), run.occurrence());
        loop {
            let run = match as_work(self.next()).await {
                Ok(run) => run,
                Err(error) => return self.shared.end_run(error),
            };
            let job = Visible(self.name());
            let due = run.due();
            let working =
                Failure::catch(async { work(&run).await.err().map(|it| Failure::of(it.into_reason())) });
            let Some(failure) = as_work(guarded(&run, self.until_deadline(working))).await else {
                log::warn!(%job, %due, "a run is cut short, and is not repeated");
                continue;
            };
            if let Some(Failure { reason, .. }) = &failure {
                log::warn!(%job, %due, reason = %Visible(reason), "a run has failed");
            }
            if let Err(error) = run.end(failure).await {
                log::warn!(%error, "the end of a run is not recorded");
            }
        }
    }

    /// Like [`run_with`](Self::run_with), for a function with any error type, such as `anyhow::Error`. A
    /// closure has to name its error type here, so pass closures to `run_with`.
    ///
    /// # Errors
    /// As [`run_with`](Self::run_with).
    ///
    /// # Cancel safety
    /// As [`run_with`](Self::run_with).
    pub async fn run_fn<S, F, Fut, E>(&self, state: S, mut handler: F) -> Result<(), Error>
    where
        S: Clone + Send,
        F: FnMut(S, Occurrence) -> Fut + Send,
        Fut: Future<Output = Result<(), E>> + Send,
        E: Into<work_set::Failure>,
    {
        self.run_with(state, move |state, run| handler(state, run).map_err(E::into)).await
    }

    /// Waits until this node gets a run, also through outages and pauses.
    ///
    /// # Errors
    /// `Closed` after a shutdown; `Denied` or `Corrupt` from the backend; `Unsupported` on a store that would
    /// forget the run in a crash.
    ///
    /// # Cancel safety
    /// A run that is being recorded when the future is dropped counts as cut short.
    pub async fn next(&self) -> Result<Run, Error> {
        admit_data(&self.shared, "run the job", self.name()).await?;
        let mut gave_way_after = None;
        loop {
            let leadership = self.election.campaign().await?;
            let mut commands = None;
            while leadership.is_valid() {
                // Computed first, so that the node does not sleep through a time that comes during
                // the attempt.
                let next = self.schedule.next_after(self.shared.timestamp());
                match self.attempt(&leadership, Caller::Service).await? {
                    Some(Attempt::Begun(begun)) => {
                        return Ok(Run::new(&self.shared, leadership, begun));
                    }
                    // If no other node takes the job, this one keeps it.
                    Some(Attempt::BetterElsewhere(run)) if gave_way_after != Some(run) => {
                        gave_way_after = Some(run);
                        leadership.resign().await?;
                        within(&**self.shared.runtime(), GIVING_WAY, self.shared.until_shutting_down()).await;
                        break;
                    }
                    Some(Attempt::NotDue | Attempt::BetterElsewhere(_)) => {}
                    None => break,
                }
                let pause = next.map_or(CHECK_EVERY, |next| next.saturating_since(self.shared.timestamp()));
                // The first event of the watch covers a command that came after the attempt.
                let commands = commands.get_or_insert_with(|| self.watch_commands());
                let woken = async {
                    tokio::select! {
                        biased;
                        _ = leadership.lost() => {}
                        () = changed(commands) => {}
                    }
                };
                within(&**self.shared.runtime(), pause.min(CHECK_EVERY), woken).await;
            }
        }
    }

    /// Begins the run that is due now, for programs that a crontab starts on several machines.
    ///
    /// A run that an operator has requested is due too. Returns `None` if no run is due, another
    /// node begins it, the job is paused, or this node is drained. It waits while an earlier run
    /// is in progress.
    ///
    /// # Errors
    /// As [`next`](Self::next).
    ///
    /// # Cancel safety
    /// As [`next`](Self::next).
    pub async fn begin_if_due(&self) -> Result<Option<Run>, Error> {
        admit_data(&self.shared, "run the job", self.name()).await?;
        loop {
            let leadership = tokio::select! {
                biased;
                leadership = self.election.campaign() => leadership?,
                true = self.becomes_needless() => return Ok(None),
            };
            match self.attempt(&leadership, Caller::Crontab).await? {
                Some(Attempt::Begun(begun)) => {
                    return Ok(Some(Run::new(&self.shared, leadership, begun)));
                }
                Some(Attempt::NotDue | Attempt::BetterElsewhere(_)) => {
                    return leadership.resign().await.map(|()| None);
                }
                None => {}
            }
        }
    }

    /// Forgets the last run and the history, as if the job were new. Call it after a node with a
    /// clock far ahead has recorded a run, because no earlier time is begun after that.
    ///
    /// A run in progress is forgotten too. Its end is not recorded, and a pause does not wait for
    /// it.
    ///
    /// # Errors
    /// As [`Store::commit`](crate::store::Store::commit).
    ///
    /// # Cancel safety
    /// The run may or may not be forgotten.
    pub async fn forget_last_run(&self) -> Result<(), Error> {
        loop {
            let Stored { last, history, .. } =
                Stored::read(&Reading::begin(&self.shared), &self.keys).await?;
            let txn =
                last.iter().chain(&history).map(|entry| entry.stamp().clone()).fold(Txn::new(), Txn::delete);
            if txn.operations().is_empty()
                || Client::of(&self.shared).commit(txn.lasting()).await?.is_committed()
            {
                return Ok(());
            }
        }
    }

    /// Runs `work`, and drops it at the deadline.
    async fn until_deadline(&self, work: impl Future<Output = Option<Failure>>) -> Option<Failure> {
        // Boxed, so that this future does not hold the work once for each branch.
        let work = Box::pin(work);
        let Some(limit) = self.deadline else { return work.await };
        within(&**for_deadlines(self.shared.runtime()), limit, work)
            .await
            .unwrap_or_else(|| Some(Failure::timeout(limit)))
    }

    fn watch_commands(&self) -> Watch {
        Watch::open(&self.shared, WatchTarget::Collection(self.keys.control().clone()))
    }

    /// Waits until no run is due, the job is paused, or this node is drained. Returns false if that
    /// stays unknown.
    async fn becomes_needless(&self) -> bool {
        let mut runs_watch = Watch::open(&self.shared, WatchTarget::Entry(self.keys.last.clone()));
        let mut commands_watch = self.watch_commands();
        let mut runs = View::default();
        let mut commands = View::default();
        // Only the leader records an edited schedule, and a service may lead until its next run.
        let records_edit_until = self.shared.runtime().now() + RECORDING;
        while !self.shared.commands().is_drained {
            let event = async {
                tokio::select! {
                    biased;
                    event = runs_watch.next() => event.map(|event| runs.apply(event)),
                    event = commands_watch.next() => event.map(|event| commands.apply(event)),
                }
            };
            // The loop also polls, because a drain or a time that becomes too late changes no
            // record.
            if within(&**self.shared.runtime(), Duration::from_millis(250), event).await == Some(None) {
                break;
            }
            let Ok(last) = runs.get(&self.keys.last).map(Record::decode).transpose() else { break };
            let is_edited = self.shared.runtime().now() < records_edit_until
                && last.as_ref().is_some_and(|last| self.edit(last).is_some());
            if !runs.is_known() || !commands.is_known() || is_edited {
                continue;
            }
            let is_due = commands.get(&self.keys.request).is_some()
                || self.due(last.as_ref(), None, Caller::Crontab, self.shared.timestamp()).is_some();
            if !is_due || commands.get(&self.keys.pause).is_some() {
                return true;
            }
        }
        self.shared.commands().is_drained
    }

    /// Records a run if one is due. `None` if the grant was lost first, or the node is drained.
    async fn attempt(&self, leadership: &Leadership, caller: Caller) -> Result<Option<Attempt>, Error> {
        let mut backoff = Backoff::urgent();
        let retries = Retries::new(&self.shared, Kind::Job, self.name());
        // The shelter comes first, so that no drain falls between the record and the work.
        while let Some(grant) = leadership.shelter() {
            let attempt = retries.attempt(Box::pin(self.attempt_once(&grant, caller))).await;
            if !matches!(attempt, Ok(Some(Attempt::Begun(_)))) {
                leadership.expose();
            }
            match attempt {
                Ok(Some(attempt)) => return Ok(grant.is_valid().then_some(attempt)),
                Err(error) if !error.is_transient() && error.kind() != ErrorKind::SessionLost => {
                    return Err(error);
                }
                Ok(None) | Err(_) => self.shared.pause(&mut backoff).await,
            }
        }
        Ok(None)
    }

    /// Records the run that is due or requested, or else what this node waits for. Returns `None`
    /// after a conflict.
    async fn attempt_once(&self, grant: &Grant, caller: Caller) -> Result<Option<Attempt>, Error> {
        let stored = Stored::read(&Reading::begin(&self.shared), &self.keys).await?;
        let (last, mut history) = stored.decode()?;
        let now = self.shared.timestamp();
        let awaited = history.upcoming.take().filter(|it| it.schedule == self.schedule.to_string());
        let due = self.due(last.as_ref(), awaited.as_ref(), caller, now);
        let is_paused = stored.pause.is_some();
        // A pause keeps the time that it holds back.
        history.upcoming = match awaited {
            Some(awaited) if is_paused => Some(awaited),
            _ => Some(self.upcoming(last.as_ref(), caller, now)),
        };
        if is_paused || (due.is_none() && stored.request.is_none()) {
            let txn = self.with_edit(Txn::new(), &stored, last);
            let is_news = !txn.operations().is_empty() || history != History::decode(stored.history.as_ref());
            let txn = put(txn, &self.keys.history, stored.history.as_ref(), history.encode());
            let is_recorded = !is_news || self.commit(grant, txn).await?.is_some();
            let better =
                history.better_run_than(|node| is_same_node(self.shared.identity().node.as_str(), node));
            return Ok(is_recorded.then(|| better.map_or(Attempt::NotDue, Attempt::BetterElsewhere)));
        }
        let run = LastRun {
            due: due.unwrap_or(now),
            node: self.shared.identity().node.to_string(),
            token: grant.token(),
            began: now,
            finished: None,
            failure: None,
            timed_out: false,
            requested_by: stored.request.as_ref().map(|request| JobCommand::decode(request).by),
        };
        let in_force = due.map(|_| self.in_force(last.as_ref()));
        let previous = history.runs.first().cloned();
        history.note(&run);
        history.scheduled = due.map(|_| run.token).or(history.scheduled);
        history.served = stored.request.as_ref().map_or(history.served, |request| request.created().as_u64());

        let txn = put(Txn::new(), &self.keys.history, stored.history.as_ref(), history.encode());
        let txn = if in_force.is_some() {
            let record = Record { run: run.clone(), schedule: in_force.clone() };
            put(txn, &self.keys.last, stored.last.as_ref(), record.encode())
        } else {
            self.with_edit(txn, &stored, last.clone())
        };
        let Some(stamps) = self.commit(grant, self.obeying(txn, &stored)).await? else { return Ok(None) };
        if let Some((last, due)) = last.zip(due) {
            self.warn_of_skipped(&last, due);
        }
        let mut stamps = stamps.into_iter();
        let Some(stamp) = stamps.next() else { return Ok(None) };
        let history = (stamp, history);
        let last = stamps.next().zip(in_force);
        Ok(Some(Attempt::Begun(Box::new(Begun { run, history, last, previous, grant: grant.clone() }))))
    }

    /// Makes the beginning of a run fail during a pause, and use up the request. Both are decided
    /// by the store in that one commit, so a late read or a failover changes neither.
    fn obeying(&self, txn: Txn, stored: &Stored) -> Txn {
        let txn = txn.absent(self.keys.pause.clone());
        match &stored.request {
            Some(_) if planted(Bug::JobRequestKept) => txn,
            Some(request) => txn.delete(request.stamp().clone()),
            None => txn,
        }
    }

    /// Adds the schedule of this node to `txn`, if `last` was written under another one.
    fn with_edit(&self, txn: Txn, stored: &Stored, last: Option<Record>) -> Txn {
        match last.and_then(|last| Some(Record { schedule: Some(self.edit(&last)?), ..last })) {
            Some(edited) => put(txn, &self.keys.last, stored.last.as_ref(), edited.encode()),
            None => txn,
        }
    }

    /// Commits under the fence. Returns the stamps of what was written, or `None` after a conflict.
    async fn commit(&self, grant: &Grant, txn: Txn) -> Result<Option<Vec<Stamp>>, Error> {
        let committed = Client::of(&self.shared).commit(grant.fence(txn).lasting()).await?.committed();
        Ok(committed.map(|committed| committed.stamps.into_iter().flatten().collect()))
    }

    /// The first time after `now` that can be begun.
    fn upcoming(&self, last: Option<&Record>, caller: Caller, now: Timestamp) -> Upcoming {
        let after = last.map_or(now, |last| last.run.due.max(now));
        let due = self.schedule.next_after(after);
        let begin_by = match (caller, due) {
            (Caller::Crontab, Some(due)) => self.schedule.next_after(due),
            _ => None,
        };
        Upcoming { schedule: self.schedule.to_string(), due, begin_by }
    }

    /// The time for which a run is to begin `now`. `awaited` is what a holder with this schedule
    /// has waited for.
    fn due(
        &self,
        last: Option<&Record>,
        awaited: Option<&Upcoming>,
        caller: Caller,
        now: Timestamp,
    ) -> Option<Timestamp> {
        let due = self.schedule.latest(now)?;
        let late = now.saturating_since(due);
        let is_new = match last.map(|last| &last.run) {
            Some(last) if last.due.saturating_since(now) > CHECK_EVERY => {
                log::warn!(
                    job = %Visible(self.name()),
                    due = %last.due,
                    node = %Visible(&last.node),
                    "the last run is in the future, and no earlier time is begun; is a clock wrong? \
                     Once it is right, use `hactl job forget` or `Job::forget_last_run`"
                );
                false
            }
            Some(last) if planted(Bug::SlowClockRepeatsRun) => due != last.due,
            Some(last) => due > last.due,
            None if late <= STARTING || self.schedule.is_interval() => true,
            // A pause or a requested run must not cost a new job its first time.
            None => {
                caller == Caller::Service && awaited.and_then(|it| it.due).is_some_and(|first| first <= due)
            }
        };
        // For a program that a crontab starts, an interval is always in force.
        let is_asked_for = caller == Caller::Crontab && self.schedule.is_interval();
        let is_in_force = is_asked_for || self.in_force(last).since.saturating_since(due) <= STARTING;
        (is_new && is_in_force && late <= self.lateness).then_some(due)
    }

    /// The schedule of this node, and since when it counts.
    fn in_force(&self, last: Option<&Record>) -> InForce {
        let known = last.and_then(|last| self.edit(last).or_else(|| last.schedule.clone()));
        known.unwrap_or_else(|| InForce { text: self.schedule.to_string(), since: Timestamp::default() })
    }

    /// The schedule to record from now on, if `last` was written under another one.
    fn edit(&self, last: &Record) -> Option<InForce> {
        let text = self.schedule.to_string();
        let is_same = match &last.schedule {
            // A wrong clock has written this date, which would exclude all times.
            Some(recorded) if recorded.since.saturating_since(self.shared.timestamp()) > STARTING => false,
            Some(recorded) => recorded.text.eq_ignore_ascii_case(&text),
            // An old record has no schedule. Its time is unlikely to fit another one.
            None => self.schedule.latest(last.run.due) == Some(last.run.due),
        };
        (!is_same).then(|| InForce { text, since: self.shared.timestamp() })
    }

    /// Warns if times of this schedule lie between the last run and the one that begins.
    fn warn_of_skipped(&self, last: &Record, due: Timestamp) {
        let from = last.run.due.max(self.in_force(Some(last)).since);
        if let Some(first) = self.schedule.next_after(from).filter(|first| *first < due) {
            log::warn!(
                job = %Visible(self.name()),
                "the times from {first} until {due} are left out: a run took too long, \
                 the job was paused, or no node could begin one"
            );
        }
    }
}

/// Adds the write of `key` to `txn`, on condition that `old` is still what the store has there.
fn put(txn: Txn, key: &Key, old: Option<&Entry>, value: Vec<u8>) -> Txn {
    match old {
        Some(old) => txn.update(old.stamp().clone(), value),
        None => txn.create(key.clone(), value),
    }
}

/// Waits until `watch` shows a state. After a shutdown it waits for ever.
async fn changed(watch: &mut Watch) {
    while let Some(event) = watch.next().await {
        if matches!(event, WatchEvent::Snapshot { .. } | WatchEvent::Changed { .. }) {
            return;
        }
    }
    std::future::pending().await
}
