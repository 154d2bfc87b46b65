//! The changes that a user with the token can make.
//!
//! Each action has one of the three outcomes of `steer`: done, refused (no change), or unknown.

use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use ha_core::steer::Answer;
use ha_core::work_set::{Cancelled, DeadLetterFilter, WorkSet};
use ha_core::{Coordinator, Effect, Error};
use serde::{Deserialize, Serialize};

use crate::items::Filter;
use crate::login::MayChange;
use crate::shared::{Shared, within};

/// The timeout for changing items. `steer` uses the same timeout for its commands.
const PATIENCE: Duration = Duration::from_secs(30);
/// The node name prefix of the sessions that `steer` opens. Sixteen hex digits follow.
const OPERATOR: &str = "operator-";

#[derive(Debug, Deserialize)]
#[serde(tag = "action", rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum Action {
    Transfer { name: String, to: String },
    Drain { name: String },
    Undrain { name: String },
    Pause { name: String },
    Resume { name: String },
    Redrive { name: String, id: String },
    RedriveAll { name: String },
    RedriveDeadLetters { name: String, filter: Filter },
    DeleteDeadLetters { name: String, filter: Filter },
    Cancel { name: String, id: String },
    RunJob { name: String },
    PauseJob { name: String },
    ResumeJob { name: String },
}

/// The outcome of an action.
#[derive(Debug, Serialize)]
#[serde(tag = "answer", content = "detail", rename_all = "kebab-case")]
pub(crate) enum Outcome {
    Done(Option<String>),
    Refused(String),
    Unknown(String),
}

pub(crate) async fn perform(
    _: MayChange,
    State(shared): State<Arc<Shared>>,
    Json(action): Json<Action>,
) -> Json<Outcome> {
    // Spawn a task, so that the action completes and is logged even if the page is closed.
    let task = tokio::spawn(async move {
        tracing::info!(?action, "the console starts an action");
        let outcome = Box::pin(action.run(&shared.coordinator)).await.unwrap_or_else(Outcome::from);
        tracing::info!(?action, ?outcome, "the console has finished an action");
        outcome
    });
    Json(task.await.unwrap_or_else(|error| Outcome::Unknown(error.to_string())))
}

/// Whether `node` is the temporary session of one command. The page hides such nodes.
pub(crate) fn is_operator(node: &str) -> bool {
    let id = node.strip_prefix(OPERATOR).unwrap_or_default();
    id.len() == 16 && id.bytes().all(|byte| byte.is_ascii_hexdigit())
}

impl Action {
    async fn run(&self, coordinator: &Coordinator) -> Result<Outcome, Error> {
        let steer = coordinator.steer();
        let answer = match self {
            Self::Transfer { name, to } => transfer(coordinator, name, to).await,
            Self::Drain { name } => steer.drain(name).await,
            Self::Undrain { name } => steer.undrain(name).await,
            Self::Pause { name } => steer.pause(name).await,
            Self::Resume { name } => steer.resume(name).await,
            Self::RunJob { name } => steer.run_job(name).await,
            Self::PauseJob { name } => steer.pause_job(name).await,
            Self::ResumeJob { name } => steer.resume_job(name).await,
            Self::Redrive { name, id } => return edit(coordinator, name, Edit::Redrive(id)).await,
            Self::RedriveAll { name } => {
                return edit(coordinator, name, Edit::RedriveChosen(&DeadLetterFilter::new())).await;
            }
            Self::RedriveDeadLetters { name, filter } => {
                return edit(coordinator, name, Edit::RedriveChosen(&filter.build())).await;
            }
            Self::DeleteDeadLetters { name, filter } => {
                return edit(coordinator, name, Edit::DeleteChosen(&filter.build())).await;
            }
            Self::Cancel { name, id } => return edit(coordinator, name, Edit::Cancel(id)).await,
        };
        Ok(match answer? {
            Answer::Done => Outcome::Done(None),
            Answer::Refused(reason) => Outcome::Refused(reason),
            Answer::Unknown(reason) => Outcome::Unknown(reason),
            other => Outcome::Unknown(other.to_string()),
        })
    }
}

/// Refuses a transfer that a higher priority would undo: it would just stop the service twice.
async fn transfer(coordinator: &Coordinator, name: &str, to: &str) -> Result<Answer, Error> {
    if let Some(election) = within(PATIENCE, coordinator.inspect().election(name)).await?.found
        && let Some(successor) = election.candidates.iter().find(|candidate| candidate.node == to)
        && let Some((rival, _)) = election.outranking(successor)
    {
        return Ok(Answer::Refused(format!(
            "{rival:?} has a higher priority than {to:?}, and would take over at once; drain it instead"
        )));
    }
    coordinator.steer().hand_over(name, Some(to)).await
}

/// A change to items. It needs a node, whereas `steer` opens its own session.
#[derive(Clone, Copy)]
enum Edit<'a> {
    Redrive(&'a str),
    RedriveChosen(&'a DeadLetterFilter),
    DeleteChosen(&'a DeadLetterFilter),
    Cancel(&'a str),
}

async fn edit(coordinator: &Coordinator, name: &str, edit: Edit<'_>) -> Result<Outcome, Error> {
    // Editing a work-set that does not exist would create it.
    if within(PATIENCE, coordinator.inspect().backlog(name)).await?.found.is_none() {
        return Ok(Outcome::Refused(format!("work-set {name:?} is not there")));
    }
    let Some(builder) = coordinator.writer() else { return edit.apply(coordinator, name).await };
    let node = format!("{OPERATOR}{:016x}", coordinator.runtime().random());
    let writer = Box::pin(builder.node(node).connect()).await?;
    let outcome = edit.apply(&writer, name).await;
    // If the session cannot be closed, it expires after its ttl.
    drop(writer.shutdown(Duration::from_secs(1)).await);
    outcome
}

impl Edit<'_> {
    async fn apply(self, node: &Coordinator, name: &str) -> Result<Outcome, Error> {
        let work_set = node.work_set::<()>(name)?;
        let done = |word: &str, count: u64| Outcome::Done(Some(format!("{word}: {count}")));
        let change = async {
            match self {
                Self::Redrive(id) => redrive(&work_set, id).await,
                Self::RedriveChosen(filter) => {
                    Ok(done("redriven", work_set.redrive_dead_letters(filter).await?))
                }
                Self::DeleteChosen(filter) => {
                    Ok(done("deleted", work_set.remove_dead_letters(filter).await?))
                }
                Self::Cancel(id) => cancel(&work_set, id).await,
            }
        };
        let late = || Outcome::Unknown(format!("it did not end in {PATIENCE:?}; a part may be done"));
        tokio::time::timeout(PATIENCE, Box::pin(change)).await.unwrap_or_else(|_elapsed| Ok(late()))
    }
}

async fn redrive(work_set: &WorkSet<()>, id: &str) -> Result<Outcome, Error> {
    let was_dead = work_set.redrive([id]).await?.contains(&true);
    Ok(if was_dead {
        Outcome::Done(None)
    } else {
        Outcome::Refused(format!("{id:?} is not currently a dead letter"))
    })
}

async fn cancel(work_set: &WorkSet<()>, id: &str) -> Result<Outcome, Error> {
    Ok(match work_set.cancel(id).await? {
        Cancelled::WhileWaiting => Outcome::Done(Some("no worker held it".to_owned())),
        Cancelled::WhileRunning => Outcome::Done(Some("a worker held it, so a part may be done".to_owned())),
        Cancelled::NoSuchItem => Outcome::Refused(format!("item {id:?} is not there")),
        _ => Outcome::Refused(format!("item {id:?} has ended already")),
    })
}

impl From<Error> for Outcome {
    fn from(error: Error) -> Self {
        let reason = error.to_string();
        if error.effect() == Effect::Unknown { Self::Unknown(reason) } else { Self::Refused(reason) }
    }
}
