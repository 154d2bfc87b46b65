//! Acquires and releases the grant that the options name.

use std::time::Duration;

use ha::election::{Election, Leadership, Observation, Predecessor};
use ha::job::Run;
use ha::lock::{LockAllGuard, MutexGuard, ReadGuard, SemaphoreGuard, WriteGuard};
use ha::slots::Slot;
use ha::supervisor::Supervisor;
use ha::{Coordinator, Error, Grant, LossReason};

use super::options::Options;
use super::supervision::{Supervision, Timing};
use super::term::{End, Outcome};
use crate::failure::{Cause, Failure, Result};
use crate::guard::Reason;
use crate::output;

/// The maximum length of a stored note, minus room for the user and host.
const NOTE_BYTES: usize = 700;
/// A run recorded further in the future than this indicates a wrong clock.
const CLOCKS_DIFFER: Duration = Duration::from_secs(30);

/// Dropping it releases the grant, so it must outlive the command.
#[derive(Debug)]
pub(super) struct Held {
    run: Option<Run>,
    thing: Option<Thing>,
}

#[derive(Debug)]
enum Thing {
    Leadership(Leadership),
    Mutex(MutexGuard),
    Mutexes(LockAllGuard),
    Read(ReadGuard),
    Write(WriteGuard),
    Permit(SemaphoreGuard),
    Slot(Slot),
}

/// The result of an attempt to acquire.
#[derive(Debug)]
pub(super) enum Answer {
    Granted(Box<Held>),
    Busy,
    /// Another node has started this interval's run, the job is paused, or this node is drained.
    Done,
}

impl Held {
    /// Dropping the future leaves no queue entry behind.
    pub(super) async fn acquire(
        node: &Coordinator,
        second: Option<&Coordinator>,
        options: &Options,
        supervisor: &Supervisor,
    ) -> Result<Answer> {
        let job =
            options.schedule()?.zip(options.job_name()).map(|(schedule, name)| node.job(name, schedule));
        let job = job.transpose()?;
        let mut run = None;
        // A service must not hold the lock while it waits for its next run.
        if let Some(job) = &job
            && options.is_recurring()
        {
            if let Some(next) = options.next_run() {
                tracing::info!("{next}");
            }
            run = Some(job.next().await?);
        }
        let thing = match Thing::acquire(node, second, options, supervisor).await? {
            Asked::Nothing => None,
            Asked::Busy => return Ok(Answer::Busy),
            Asked::Granted(thing) => Some(thing),
        };
        // Record a one-off run last, so that giving up on the lock does not use up the interval.
        if let Some(job) = job
            && !options.is_recurring()
        {
            run = job.begin_if_due().await?;
            if run.is_none() {
                return refuse_future_run(node, job.name()).await.map(|()| Answer::Done);
            }
        }
        Ok(Answer::Granted(Box::new(Self { run, thing })))
    }

    pub(super) fn supervision(&self, timing: Timing) -> Supervision {
        let (kind, mut grants) = self.thing.as_ref().map_or(("job", Vec::new()), Thing::grants);
        grants.extend(self.run.iter().map(Run::grant));
        let mut supervision = Supervision::new(kind, grants, timing);
        match &self.thing {
            Some(Thing::Slot(slot)) => supervision.set_env("HA_SLOT", slot.ordinal()),
            Some(Thing::Leadership(leadership)) => {
                supervision.set_env("HA_PREDECESSOR", output::predecessor(leadership.predecessor()));
            }
            _ => {}
        }
        if let Some(run) = &self.run {
            let before = match run.previous() {
                None => Predecessor::First,
                Some(last) if last.finished.is_some() => Predecessor::Released { node: last.node.clone() },
                Some(last) => Predecessor::Vanished { node: last.node.clone() },
            };
            supervision.set_env("HA_PREDECESSOR", output::predecessor(&before));
            supervision.set_env("HA_DUE", output::time(run.due().as_millis()));
        }
        supervision
    }

    /// Whether its release records nothing, unlike that of a leadership, a slot or a run.
    pub(super) fn is_only_a_lock(&self) -> bool {
        self.run.is_none() && !matches!(self.thing, None | Some(Thing::Leadership(_) | Thing::Slot(_)))
    }

    /// A job run counts as interrupted unless its command has finished or timed out.
    pub(super) async fn release(self, outcome: &Outcome) {
        let Outcome { end, ended, reason } = outcome;
        let mut released = Ok(());
        if let Some(thing) = self.thing {
            released = thing.release(outcome).await;
        }
        if let Some(run) = self.run {
            released = released.and(match (end, ended.filter(|ended| ended.status.is_some())) {
                (End::Finished, Some(ended)) if ended.is_success() => run.finish().await,
                (End::Finished, Some(_)) => run.fail(reason).await,
                (End::Overdue(limit), _) => run.time_out(*limit).await,
                _ => Ok(()),
            });
        }
        if let Err(error) = released {
            tracing::warn!("{error}");
        }
    }
}

/// Fails if a run is recorded in the future. A silent skip would look like a run on another node.
async fn refuse_future_run(node: &Coordinator, job: &str) -> Result<()> {
    let Some(info) = node.inspect().job(job).await.ok().and_then(|report| report.found) else {
        return Ok(());
    };
    if info.paused {
        tracing::info!("job {job:?} is paused; see `hactl job resume`");
    }
    let latest = node.runtime().wall_clock() + CLOCKS_DIFFER;
    match info.last_scheduled_run.filter(|last| Duration::from_millis(last.due.as_millis()) > latest) {
        None => Ok(()),
        Some(last) => Err(Failure::new(
            Cause::Conflict,
            format_args!(
                "job {job:?} does not run: {:?} has recorded a run for {}; correct the clocks, then use `hactl job forget`",
                last.node, last.due
            ),
        )),
    }
}

enum Asked {
    Nothing,
    Busy,
    Granted(Thing),
}

impl Thing {
    async fn acquire(
        node: &Coordinator,
        second: Option<&Coordinator>,
        options: &Options,
        supervisor: &Supervisor,
    ) -> std::result::Result<Asked, Error> {
        let note = note(options);
        let at_once = options.tries();
        let thing = if let Some(name) = &options.lead {
            let election = election(node, second, name, options)?.priority(options.priority).note(&note)?;
            campaign(node, election, supervisor, at_once).await?.map(Self::Leadership)
        } else if let [name] = &options.lock[..] {
            let lock = node.mutex(name)?.note(&note)?;
            if at_once { lock.try_acquire().await? } else { Some(lock.acquire().await?) }.map(Self::Mutex)
        } else if !options.lock.is_empty() {
            let locks = node.lock_all(options.lock.iter().map(String::as_str))?.note(&note)?;
            if at_once { locks.try_acquire().await? } else { Some(locks.acquire().await?) }.map(Self::Mutexes)
        } else if let Some(name) = &options.read {
            let lock = node.rw_lock(name)?.note(&note)?;
            if at_once { lock.try_read().await? } else { Some(lock.read().await?) }.map(Self::Read)
        } else if let Some(name) = &options.write {
            let lock = node.rw_lock(name)?.note(&note)?;
            if at_once { lock.try_write().await? } else { Some(lock.write().await?) }.map(Self::Write)
        } else if let Some(permit) = &options.permit {
            let lock = node.semaphore(&permit.name, permit.permits)?.note(&note)?;
            let take = permit.take;
            if at_once { lock.try_acquire_many(take).await? } else { Some(lock.acquire_many(take).await?) }
                .map(Self::Permit)
        } else if let Some((name, count)) = &options.slot {
            let slots = node.slots(name, *count)?.note(&note)?;
            if at_once { slots.try_acquire().await? } else { Some(slots.acquire().await?) }.map(Self::Slot)
        } else {
            return Ok(Asked::Nothing);
        };
        Ok(thing.map_or(Asked::Busy, Asked::Granted))
    }

    fn grants(&self) -> (&'static str, Vec<Grant>) {
        match self {
            Self::Leadership(held) => ("election", vec![held.grant()]),
            Self::Mutex(held) => ("mutex", vec![held.grant()]),
            Self::Mutexes(held) => ("mutex", held.grants().cloned().collect()),
            Self::Read(held) => ("read", vec![held.grant()]),
            Self::Write(held) => ("write", vec![held.grant()]),
            Self::Permit(held) => ("semaphore", vec![held.grant()]),
            Self::Slot(held) => ("slot", vec![held.grant()]),
        }
    }

    async fn release(self, outcome: &Outcome) -> std::result::Result<(), Error> {
        match self {
            Self::Leadership(held) => resign(held, outcome).await,
            Self::Mutex(held) => held.release().await,
            Self::Mutexes(held) => held.release().await,
            Self::Read(held) => held.release().await,
            Self::Write(held) => held.release().await,
            Self::Permit(held) => held.release().await,
            Self::Slot(held) => held.release().await,
        }
    }
}

/// Resigns, and records the outcome of the term in the election's history.
async fn resign(
    held: Leadership,
    Outcome { end, ended, reason }: &Outcome,
) -> std::result::Result<(), Error> {
    match end {
        End::Finished if ended.is_none_or(|it| it.is_success() || it.reason == Reason::Interrupt) => {
            held.resign_because("the command has finished").await
        }
        End::Finished => held.fail(&format!("the command has ended: {reason}")).await,
        End::Unfit(_) | End::Failed(_) | End::Overdue(_) | End::Lost(LossReason::Expired) => {
            held.fail(reason).await
        }
        End::Stopped | End::Revoked | End::Removed => held.resign_because(reason).await,
        // The library already knows why it ended the grant.
        End::Lost(_) => held.resign().await,
    }
}

fn election(
    node: &Coordinator,
    second: Option<&Coordinator>,
    name: &str,
    options: &Options,
) -> std::result::Result<Election, Error> {
    let election = match second {
        Some(second) => node.election_on_two_stores(name, second)?,
        None => node.election(name)?,
    };
    let election = election.preempt(!options.no_preempt);
    let election = options.address.iter().fold(election, Election::address);
    options.requires.iter().try_fold(election, |election, capability| election.requires(capability))
}

/// With `at_once`, gives up as soon as another node is seen to lead.
async fn campaign(
    node: &Coordinator,
    election: Election,
    supervisor: &Supervisor,
    at_once: bool,
) -> std::result::Result<Option<Leadership>, Error> {
    let another_leads = async {
        let mut observer = election.observe();
        while let Some(seen) = observer.next().await {
            if matches!(seen, Observation::Leader(leader) if leader.node != node.node()) {
                return;
            }
        }
    };
    tokio::select! {
        biased;
        leadership = election.campaign_under(supervisor) => leadership.map(Some),
        () = another_leads, if at_once => Ok(None),
    }
}

/// What `hactl status` shows of a holder. Arguments can be secret, so it has none.
fn note(options: &Options) -> String {
    options.note.clone().unwrap_or_else(|| {
        let mut what: String = options.vip.iter().map(|vip| format!("address {vip}, ")).collect();
        what += &options.line().map_or_else(|| "hactl".to_owned(), |line| line.name());
        while what.len() > NOTE_BYTES {
            what.pop();
        }
        let user = options.setup.user_name().unwrap_or_else(user);
        format!("{what} ({user:.32}@{})", rustix::system::uname().nodename().to_string_lossy())
    })
}

/// Containers and some crons set no `USER`.
fn user() -> String {
    let id = nix::unistd::getuid();
    let listed = || Some(nix::unistd::User::from_uid(id).ok()??.name);
    let named = std::env::var("USER").ok().filter(|name| !name.is_empty());
    named.or_else(listed).unwrap_or_else(|| format!("uid {id}"))
}

#[cfg(test)]
mod tests {
    use clap::{Args, FromArgMatches};

    use super::*;

    #[test]
    fn the_note_names_the_virtual_address() {
        let words = ["run", "--lead", "e", "--vip", "192.0.2.1@eth0", "--", "nginx"];
        let matches = Options::augment_args(clap::Command::new("run")).get_matches_from(words);
        let note = note(&Options::from_arg_matches(&matches).unwrap());
        assert!(note.starts_with("address 192.0.2.1/32@eth0, nginx ("), "{note}");
    }
}
