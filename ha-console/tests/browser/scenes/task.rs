//! What the nodes of a scene do.

use std::collections::BTreeMap;
use std::future::pending;
use std::time::Duration;

use ha::Coordinator;
use ha::group::Profile;
use ha::inspect::{TaskInfo, TaskState};
use ha::job::Schedule;
use ha::rate::Rate;
use ha::work_set::{Failure, Retry};
use serde::Deserialize;
use serde_json::Value;

const HOUR: Duration = Duration::from_secs(3_600);

#[derive(Debug, Deserialize)]
#[serde(tag = "is", rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum Task {
    Lead {
        priority: Option<i32>,
        note: Option<String>,
    },
    /// Fails as the leader this many times, and then leads for good if it `stays`.
    FailTerms {
        times: u8,
        stays: bool,
    },
    Lock {
        note: Option<String>,
    },
    Permit {
        of: u32,
        weight: Option<u32>,
    },
    Slot {
        of: u32,
    },
    Member {
        labels: BTreeMap<String, String>,
        ready: Option<bool>,
    },
    Own {
        of: u32,
    },
    /// Takes the only partition, and ignores its revocation.
    Cling,
    /// Adds these named partitions, and runs the first.
    Name {
        list: Vec<String>,
    },
    /// Dead-letters a `fail` item on its first attempt, and never finishes a `hang` item.
    Work {
        millis: u64,
    },
    /// Releases one item, and claims no other.
    Idle,
    /// Fails one item three times, and then delays it for long.
    Retry,
    Job {
        seconds: u64,
        failure: Option<String>,
        #[serde(default)]
        hangs: bool,
    },
    Publish {
        entries: BTreeMap<String, String>,
    },
    /// Takes this many uses of a rate limit of 100 an hour.
    Use {
        times: u32,
    },
    /// Reports that the task is failing, or has another bad `state`.
    Fail {
        reason: String,
        state: Option<TaskState>,
    },
}

impl Task {
    /// A node with a `second` store campaigns on both.
    pub(crate) async fn run(
        self,
        node: Coordinator,
        second: Option<Coordinator>,
        name: String,
    ) -> Result<(), ha::Error> {
        match self {
            Self::Lead { priority, note } => {
                let election = match &second {
                    Some(second) => node.election_on_two_stores(&name, second)?,
                    None => node.election(&name)?,
                };
                let election = election.priority(priority.unwrap_or(0)).preempt(priority.is_some());
                let election = if let Some(note) = note { election.note(&note)? } else { election };
                election.run(|_| pending::<()>()).await
            }
            Self::FailTerms { times, stays } => fail_terms(&node, &name, times, stays).await,
            Self::Lock { note } => {
                let mutex = node.mutex(&name)?;
                let mutex = if let Some(note) = note { mutex.note(&note)? } else { mutex };
                keep(mutex.acquire().await?).await
            }
            Self::Permit { of, weight } => {
                keep(node.semaphore(&name, of)?.acquire_many(weight.unwrap_or(1)).await?).await
            }
            Self::Slot { of } => hold_slot(&node, &name, of).await,
            Self::Member { labels, ready } => {
                let profile = Profile::new().ready(ready.unwrap_or(true));
                let profile = labels.into_iter().fold(profile, |it, (key, text)| it.label(key, text));
                keep(node.group(&name)?.join(profile).await?).await
            }
            Self::Own { of } => node.partitions(&name, of)?.run(|_, _| pending::<()>()).await,
            Self::Cling => {
                let mut ownership = node.partitions(&name, 1)?.join().await?;
                keep(ownership.next().await).await
            }
            Self::Name { list } => {
                let set = node.named_partitions(&name)?.profile(Profile::new().can_run(list.first()));
                set.names().add(list).await?;
                set.run(|_, _| pending::<()>()).await
            }
            Self::Work { millis } => {
                let work_set = node.work_set::<Value>(&name)?;
                work_set
                    .run_with(2, (), |(), attempt| work(attempt.item().clone(), attempt.number(), millis))
                    .await
            }
            Self::Idle => idle(&node, &name).await,
            Self::Retry => retry(&node, &name).await,
            Self::Job { seconds, failure, hangs } => {
                let job = node.job(&name, Schedule::every(Duration::from_secs(seconds))?)?;
                job.run_with((), |(), _| run_job(failure.clone(), hangs)).await
            }
            Self::Publish { entries } => publish(&node, &name, entries).await,
            Self::Use { times } => node.rate_limit(&name, Rate::new(100, HOUR)?)?.acquire_many(times).await,
            Self::Fail { reason, state } => {
                let task = TaskInfo::new(&name, state.unwrap_or(TaskState::Failing)).because(&reason);
                node.report_tasks(futures_util::stream::iter([vec![task]])).await
            }
        }
    }
}

pub(crate) async fn keep(_held: impl Send) -> Result<(), ha::Error> {
    pending().await
}

async fn fail_terms(node: &Coordinator, name: &str, times: u8, stays: bool) -> Result<(), ha::Error> {
    let election = node.election(name)?;
    for _ in 0..times {
        election.campaign().await?.fail("exit code 3").await?;
    }
    if stays { keep(election.campaign().await?).await } else { Ok(()) }
}

/// A drain waits until the slot is released.
async fn hold_slot(node: &Coordinator, name: &str, count: u32) -> Result<(), ha::Error> {
    let slot = node.slots(name, count)?.acquire().await?;
    let _reason = slot.lost().await;
    Ok(())
}

async fn work(payload: Value, attempt: u32, millis: u64) -> Result<Value, Failure> {
    tokio::time::sleep(Duration::from_millis(millis)).await;
    match payload["fail"].as_str() {
        Some(reason) if attempt == 1 => Err(Failure::permanent(reason)),
        _ if payload["hang"] == true => pending().await,
        _ => Ok(payload),
    }
}

async fn idle(node: &Coordinator, name: &str) -> Result<(), ha::Error> {
    let work_set = node.work_set::<Value>(name)?;
    drop(work_set.next(1).await?);
    keep(work_set).await
}

async fn retry(node: &Coordinator, name: &str) -> Result<(), ha::Error> {
    let work_set = node.work_set::<Value>(name)?;
    let moment = Duration::from_millis(1);
    for delay in [moment, moment, HOUR] {
        let worker = work_set.clone().retry(Retry::default().backoff(delay).backoff_max(delay));
        let _settled = worker.next(1).await?.remove(0).fail("no route to host").await?;
    }
    keep(work_set).await
}

async fn publish(node: &Coordinator, name: &str, entries: BTreeMap<String, String>) -> Result<(), ha::Error> {
    let registry = node.registry(name)?;
    for (key, value) in entries {
        registry.publish(&key, value).await?;
    }
    keep(registry).await
}

async fn run_job(failure: Option<String>, hangs: bool) -> Result<(), Failure> {
    if hangs {
        pending::<()>().await;
    }
    failure.map_or(Ok(()), |reason| Err(reason.as_str().into()))
}
