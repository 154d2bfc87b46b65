//! The commands for jobs: run now, pause, resume and delete.
//!
//! A pause and a request are entries of the job, which `job/record.rs` lists. They are not among
//! the other commands, where an old release would take a pause for that of a work-set. The holder
//! confirms nothing: the commit that begins a run fails during a pause, and deletes the request.

use std::time::Duration;

use super::Answer::{self, Done, Refused, Unknown};
use super::Steering;
use super::call::{Call, Task, pauses};
use crate::defects::{Bug, planted};
use crate::election::{self, Predecessor};
use crate::error::{Error, ErrorKind};
use crate::job::record::{History, Keys, Stored};
use crate::job::{self, JobCommand};
use crate::names::{Key, Name};
use crate::session::Kind;
use crate::spi::{Entry, Stamp, Txn};
use crate::visible::first_few;

/// A service campaigns for its job again within a few round trips after each run. A deletion gives
/// it this long.
const STANDS_AGAIN: Duration = Duration::from_secs(1);

impl Steering {
    /// Requests an immediate run of a job, in addition to its schedule. Done once a node has
    /// started the run.
    ///
    /// The run waits for a run in progress, and the schedule does not change. Pending requests are
    /// merged into one run, together with a scheduled run that is due then.
    ///
    /// Refused during a pause. After [`Answer::Unknown`] the request stays, until a node begins it
    /// or a pause withdraws it.
    ///
    /// # Errors
    /// As [all commands](Self#errors).
    ///
    /// # Cancel safety
    /// A request that was stored stays.
    pub async fn run_job(&self, job: &str) -> Result<Answer, Error> {
        self.ask(Name::parse_user("job", job)?, Task::Job(JobTask::Run)).await
    }

    /// Stops a job from beginning runs, and withdraws a pending request. Done once a run that had
    /// begun has ended too. After [`Answer::Unknown`] the pause stays.
    ///
    /// # Errors
    /// As [all commands](Self#errors).
    pub async fn pause_job(&self, job: &str) -> Result<Answer, Error> {
        self.ask(Name::parse_user("job", job)?, Task::Job(JobTask::Pause)).await
    }

    /// Undoes the pause of a job. Done once that is stored.
    ///
    /// The times in the pause count as missed, so the latest one runs now, unless the job
    /// [skips](job::Job::skip_if_late) it.
    ///
    /// # Errors
    /// As [all commands](Self#errors).
    pub async fn resume_job(&self, job: &str) -> Result<Answer, Error> {
        self.ask(Name::parse_user("job", job)?, Task::Job(JobTask::Resume)).await
    }

    /// Deletes all stored data of a job: its runs, its pause and a pending request.
    ///
    /// Refused while a node runs the job or campaigns for it. A node that asks for the job
    /// afterwards finds a new one, which may repeat the latest scheduled run.
    ///
    /// # Errors
    /// As [all commands](Self#errors).
    ///
    /// # Cancel safety
    /// The job is deleted as a whole, or not at all.
    pub async fn delete_job(&self, job: &str) -> Result<Answer, Error> {
        self.ask(Name::parse_user("job", job)?, Task::Job(JobTask::Delete)).await
    }
}

/// What a caller asks of a job.
#[derive(Clone, Copy)]
pub(super) enum JobTask {
    Run,
    Pause,
    Resume,
    Delete,
}

/// What an operator has read of a job.
struct Seen {
    keys: Keys,
    stored: Stored,
    tenure_key: Key,
    /// Each term rewrites this entry, and a deletion removes it.
    tenure: Option<Entry>,
}

impl Call<'_> {
    /// Reads the job and commits under guards on what it has read. After a conflict it reads again.
    pub(super) async fn steer_job(&self, task: JobTask) -> Result<Answer, Error> {
        let keys = Keys::new(&self.name);
        let tenure_key = election::report::tenure_key(Kind::Job, &self.name);
        let mut backoff = pauses();
        loop {
            let reading = self.reading();
            let tenure = reading.one(&tenure_key).await?;
            let stored = Stored::read(&reading, &keys).await?;
            if tenure.is_none() && stored.is_empty() && !self.steering.allows_absent {
                return Ok(self.not_there(Kind::Job));
            }
            let seen = Seen { keys: keys.clone(), stored, tenure_key: tenure_key.clone(), tenure };
            let answer = match task {
                JobTask::Run => self.request_run(&seen).await?,
                JobTask::Pause => self.pause_job(&seen).await?,
                JobTask::Resume => self.resume_job(&seen).await?,
                JobTask::Delete => self.delete_job(&seen).await?,
            };
            if let Some(answer) = answer {
                return Ok(answer);
            }
            if !self.has_time_after(&mut backoff).await {
                return Ok(Refused(format!("job {:?} kept changing; try again", self.name)));
            }
        }
    }

    async fn request_run(&self, seen: &Seen) -> Result<Option<Answer>, Error> {
        let Seen { keys, stored, .. } = seen;
        if stored.pause.is_some() {
            return Ok(Some(Refused(format!("job {:?} is paused; resume it first", self.name))));
        }
        let txn = Txn::new().absent(keys.pause.clone());
        let Some(request) = self.store(txn, seen, &keys.request, stored.request.as_ref()).await? else {
            return Ok(None);
        };
        Ok(Some(self.await_effect(|| self.has_begun(keys, &request)).await))
    }

    async fn has_begun(&self, keys: &Keys, request: &Stamp) -> Result<Progress, Error> {
        let reading = self.reading();
        if reading.one(&keys.request).await?.is_some_and(|it| it.stamp().is_same_incarnation(request)) {
            return Ok(Progress::Awaits(self.run_under_way().await?.unwrap_or("a node to begin it".into())));
        }
        let served = History::decode(reading.one(&keys.history).await?.as_ref()).served;
        Ok(if served >= request.created().as_u64() { Progress::Done } else { Progress::Undone })
    }

    async fn pause_job(&self, seen: &Seen) -> Result<Option<Answer>, Error> {
        let Seen { keys, stored, .. } = seen;
        let txn = remove(Txn::new(), &keys.request, stored.request.as_ref());
        let Some(pause) = self.store(txn, seen, &keys.pause, stored.pause.as_ref()).await? else {
            return Ok(None);
        };
        Ok(Some(self.await_effect(|| self.has_stopped(&pause)).await))
    }

    /// A run that was recorded just before the pause may not have reached its work yet. Only its
    /// end shows that no work begins any more.
    async fn has_stopped(&self, pause: &Stamp) -> Result<Progress, Error> {
        if let Some(run) = self.run_under_way().await?
            && !planted(Bug::JobPauseSkipsRun)
        {
            return Ok(Progress::Awaits(run));
        }
        let entry = self.reading().one(pause.key()).await?;
        let stands = entry.is_some_and(|entry| entry.stamp().is_same_incarnation(pause));
        Ok(if stands { Progress::Done } else { Progress::Undone })
    }

    async fn resume_job(&self, seen: &Seen) -> Result<Option<Answer>, Error> {
        let Some(pause) = &seen.stored.pause else { return Ok(Some(Done)) };
        // A conflict means that another operator was faster.
        self.client.commit(Txn::new().delete(pause.stamp().clone()).lasting()).await.map(|_| Some(Done))
    }

    /// A read after that of the tenure shows no leader, and each election changes the tenure. So a
    /// commit under a guard on the tenure never takes the records from under a run.
    async fn delete_job(&self, seen: &Seen) -> Result<Option<Answer>, Error> {
        let reading = self.reading();
        let name = &self.name;
        let Some(info) = election::report::read(&reading, Kind::Job, name).await? else {
            return self.remove_job(seen).await;
        };
        let nodes = info.leader.iter().map(|it| &it.node).chain(info.candidates.iter().map(|it| &it.node));
        let nodes: Vec<String> = nodes.map(|node| format!("node {node:?}")).collect();
        if !nodes.is_empty() {
            let nodes = first_few(&nodes);
            return Ok(Some(Refused(format!("job {name:?} is in use by {nodes}; stop it there first"))));
        }
        // The last holder may still want the job, although it is not campaigning at this moment.
        if let Some(Predecessor::Released { node } | Predecessor::Vanished { node }) = info.last_term
            && let Ok(last) = Name::parse(&node)
            && reading.process(&last).await?.is_some()
        {
            if reading.commands().await?.iter().any(|command| command.drains(&node)) {
                return Ok(Some(Refused(format!(
                    "job {name:?} may be in use by node {node:?}, which is drained; stop or undrain it first"
                ))));
            }
            let runtime = self.client.shared().runtime();
            runtime.sleep_until(runtime.now() + STANDS_AGAIN).await;
        }
        self.remove_job(seen).await
    }

    async fn remove_job(&self, seen: &Seen) -> Result<Option<Answer>, Error> {
        let Seen { keys, stored, tenure_key, tenure } = seen;
        let entries = [
            (tenure_key, tenure),
            (&keys.last, &stored.last),
            (&keys.history, &stored.history),
            (&keys.pause, &stored.pause),
            (&keys.request, &stored.request),
        ];
        let mut txn = Txn::new();
        for (key, entry) in entries {
            txn = remove(txn, key, entry.as_ref());
            if let Some(entry) = entry.as_ref()
                && !planted(Bug::JobDeletionUnguarded)
            {
                txn = txn.unchanged(entry.stamp().clone());
            }
        }
        let is_gone = txn.operations().is_empty() || self.client.commit(txn).await?.is_committed();
        Ok(is_gone.then_some(Done))
    }

    /// Stores a command at `key` together with `txn`, unless one is `there` already. Returns its
    /// stamp, or `None` after a conflict.
    async fn store(
        &self,
        txn: Txn,
        seen: &Seen,
        key: &Key,
        there: Option<&Entry>,
    ) -> Result<Option<Stamp>, Error> {
        if let Some(there) = there {
            return Ok(Some(there.stamp().clone()));
        }
        // A late command must not bring back a job that was deleted.
        let txn = seen.tenure.iter().map(|tenure| tenure.stamp().clone()).fold(txn, Txn::held);
        let shared = &self.steering.shared;
        let command = JobCommand { by: shared.identity().node.to_string(), since: shared.timestamp() };
        self.create(txn.create(key.clone(), command.encode())).await
    }

    /// Polls until a stored command has had its effect, or the time is up.
    async fn await_effect<Fut>(&self, look: impl Fn() -> Fut) -> Answer
    where
        Fut: Future<Output = Result<Progress, Error>>,
    {
        let mut backoff = pauses();
        loop {
            let why = match look().await {
                Ok(Progress::Done) => return Done,
                Ok(Progress::Undone) => return Unknown("it was stored, and undone meanwhile".into()),
                Ok(Progress::Awaits(missing)) => format!("it is stored, and waits for {missing}"),
                Err(error) if error.is_transient() || error.kind() == ErrorKind::SessionLost => {
                    format!("it is stored; {error}")
                }
                Err(error) => return Unknown(format!("it is stored; {error}")),
            };
            if !self.has_time_after(&mut backoff).await {
                return Unknown(why);
            }
        }
    }

    /// Names the run in progress, if there is one.
    async fn run_under_way(&self) -> Result<Option<String>, Error> {
        let info = job::report::read(&self.reading(), &self.name).await?;
        let run = info.filter(|info| info.running).and_then(|info| info.last_run);
        Ok(run.map(|run| format!("the end of the run on node {:?}", run.node)))
    }
}

/// How far a stored command has come.
enum Progress {
    Done,
    Undone,
    Awaits(String),
}

/// Adds to `txn` that nothing is at `key` afterwards, given that `entry` was there.
fn remove(txn: Txn, key: &Key, entry: Option<&Entry>) -> Txn {
    match entry {
        Some(entry) => txn.delete(entry.stamp().clone()),
        None => txn.absent(key.clone()),
    }
}
