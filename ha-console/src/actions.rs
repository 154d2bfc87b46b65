//! The changes that a user with the token can make.
//!
//! Each action has one of the three outcomes of `steer`: done, refused (no change), or unknown.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use axum::Json;
use axum::extract::State;
use ha_core::inspect::{Holding, Role};
use ha_core::steer::{Answer, Steering};
use ha_core::work_set::{Cancelled, WorkSet};
use ha_core::{Coordinator, Effect, Error};
use serde::{Deserialize, Serialize};

use crate::items::Filter;
use crate::login::MayChange;
use crate::shared::{Shared, now, within};

/// The timeout for changing items. `steer` uses the same timeout for its commands.
const PATIENCE: Duration = Duration::from_secs(30);
/// The node name prefix of the sessions that `steer` opens. Sixteen hex digits follow.
const OPERATOR: &str = "operator-";
/// `steer` names this flag of `hactl` in each refusal that [`Steering::even_without_failover`] lifts.
const CONFIRMATION: &str = "--without-failover";
/// The maximum number of holdings that the outcome of a drain names. The rest are only counted.
const HOLDINGS_MAX: usize = 5;

#[derive(Debug, Deserialize)]
#[serde(tag = "action", rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum Action {
    Transfer {
        name: String,
        to: String,
        /// The token of the term that the user has seen.
        term: Option<String>,
        #[serde(default)]
        without_failover: bool,
    },
    Drain {
        name: String,
        #[serde(default)]
        without_failover: bool,
    },
    Undrain {
        name: String,
    },
    Pause {
        name: String,
    },
    Resume {
        name: String,
    },
    Redrive {
        name: String,
        id: String,
    },
    RedriveAll {
        name: String,
    },
    RedriveDeadLetters {
        name: String,
        filter: Filter,
        shown: Option<u64>,
    },
    DeleteDeadLetters {
        name: String,
        filter: Filter,
        shown: Option<u64>,
    },
    Cancel {
        name: String,
        id: String,
    },
    RunJob {
        name: String,
    },
    PauseJob {
        name: String,
    },
    ResumeJob {
        name: String,
    },
}

/// The outcome of an action.
#[derive(Debug, Serialize)]
#[serde(tag = "answer", content = "detail", rename_all = "kebab-case")]
pub(crate) enum Outcome {
    Done(Option<String>),
    Refused(String),
    Unknown(String),
}

/// An outcome, as the page gets it.
#[derive(Debug, Serialize)]
pub(crate) struct Reply {
    #[serde(flatten)]
    outcome: Outcome,
    /// Whether the action was refused only because it lacks `without_failover`.
    can_confirm: bool,
}

pub(crate) async fn perform(
    _: MayChange,
    State(shared): State<Arc<Shared>>,
    Json(action): Json<Action>,
) -> Json<Reply> {
    // Spawn a task, so that the action completes and is logged even if the page is closed.
    let task = tokio::spawn(async move {
        tracing::info!(?action, "the console starts an action");
        let outcome = Box::pin(action.run(&shared.coordinator)).await.unwrap_or_else(Outcome::from);
        tracing::info!(?action, ?outcome, "the console has finished an action");
        outcome
    });
    Json(task.await.unwrap_or_else(|error| Outcome::Unknown(error.to_string())).into())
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
            Self::Transfer { name, to, term, without_failover } => {
                if let Some(reason) = objection(coordinator, name, to, term.as_deref()).await? {
                    return Ok(Outcome::Refused(reason));
                }
                confirmed(steer, *without_failover).hand_over(name, Some(to)).await
            }
            Self::Drain { name, without_failover } => {
                let answer = confirmed(steer, *without_failover).drain(name).await?;
                if answer == Answer::Done {
                    return Ok(Outcome::Done(left_after_drain(coordinator, name).await));
                }
                Ok(answer)
            }
            Self::Undrain { name } => steer.undrain(name).await,
            Self::Pause { name } => steer.pause(name).await,
            Self::Resume { name } => steer.resume(name).await,
            Self::RunJob { name } => steer.run_job(name).await,
            Self::PauseJob { name } => steer.pause_job(name).await,
            Self::ResumeJob { name } => steer.resume_job(name).await,
            Self::Redrive { name, id } => return edit(coordinator, name, Edit::Redrive(id)).await,
            Self::RedriveAll { name } => {
                return edit(coordinator, name, Edit::RedriveChosen(&Filter::default(), None)).await;
            }
            Self::RedriveDeadLetters { name, filter, shown } => {
                return edit(coordinator, name, Edit::RedriveChosen(filter, *shown)).await;
            }
            Self::DeleteDeadLetters { name, filter, shown } => {
                return edit(coordinator, name, Edit::DeleteChosen(filter, *shown)).await;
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

fn confirmed(steer: Steering, without_failover: bool) -> Steering {
    if without_failover { steer.even_without_failover() } else { steer }
}

/// Why the console refuses a transfer: it would end another `term` than the user has seen, or a higher
/// priority would undo it and so stop the service twice.
async fn objection(
    coordinator: &Coordinator,
    name: &str,
    to: &str,
    term: Option<&str>,
) -> Result<Option<String>, Error> {
    let Some(election) = within(PATIENCE, coordinator.inspect().election(name)).await?.found else {
        return Ok(None);
    };
    if let Some(leader) = election.leader.as_ref().filter(|leader| leader.node != to)
        && term.is_some_and(|term| term != leader.token.as_u64().to_string())
    {
        return Ok(Some(format!("{:?} leads in a new term now; look again", leader.node)));
    }
    let successor = election.candidates.iter().find(|candidate| candidate.node == to);
    Ok(successor.and_then(|successor| election.outranking(successor)).map(|(rival, _)| {
        format!("{rival:?} has a higher priority than {to:?}, and would take over at once; drain it instead")
    }))
}

/// Says what a drained node has kept, such as its locks. Returns `None` if that is nothing.
async fn left_after_drain(coordinator: &Coordinator, node: &str) -> Option<String> {
    let mut holdings = match within(PATIENCE, Box::pin(coordinator.inspect().node(node))).await {
        Ok(report) => report.found?.holdings,
        Err(error) => return Some(format!("what it still holds is unknown: {error}")),
    };
    // These roles pass to another node at a shutdown, and interrupt no work.
    holdings.retain(|holding| !matches!(holding.role, Role::Assigns | Role::Member { available: false }));
    let (awaited, held): (Vec<_>, Vec<_>) = holdings.into_iter().partition(|it| it.role == Role::Waits);
    let phrases = [phrase("holds", &held), phrase("waits for", &awaited)];
    let phrases: Vec<String> = phrases.into_iter().flatten().collect();
    (!phrases.is_empty()).then(|| format!("it still {}", phrases.join(", and ")))
}

fn phrase(verb: &str, holdings: &[Holding]) -> Option<String> {
    let objects: BTreeSet<_> = holdings.iter().map(|holding| (holding.kind, &holding.name)).collect();
    let first = objects.iter().take(HOLDINGS_MAX).map(|(kind, name)| format!("{kind} {name:?}"));
    let first = first.collect::<Vec<_>>().join(", ");
    match objects.len() {
        0 => None,
        1..=HOLDINGS_MAX => Some(format!("{verb} {first}")),
        count => Some(format!("{verb} {first} and {} more", count - HOLDINGS_MAX)),
    }
}

/// A change to items. It needs a node, whereas `steer` opens its own session.
#[derive(Clone, Copy)]
enum Edit<'a> {
    Redrive(&'a str),
    /// With the number of dead letters that the user has seen the filter select.
    RedriveChosen(&'a Filter, Option<u64>),
    DeleteChosen(&'a Filter, Option<u64>),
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
        let change = async {
            match self {
                Self::Redrive(id) => redrive(&work_set, id).await,
                Self::RedriveChosen(filter, shown) => {
                    let count = work_set.redrive_dead_letters(&filter.build(now(node))).await?;
                    Ok(counted("redriven", count, shown))
                }
                Self::DeleteChosen(filter, shown) => {
                    let count = work_set.remove_dead_letters(&filter.build(now(node))).await?;
                    Ok(counted("deleted", count, shown))
                }
                Self::Cancel(id) => cancel(&work_set, id).await,
            }
        };
        let late = || Outcome::Unknown(format!("it did not end in {PATIENCE:?}; a part may be done"));
        tokio::time::timeout(PATIENCE, Box::pin(change)).await.unwrap_or_else(|_elapsed| Ok(late()))
    }
}

/// The outcome of a change to `count` dead letters, where the user has seen `shown`.
fn counted(word: &str, count: u64, shown: Option<u64>) -> Outcome {
    match shown {
        Some(1..) if count == 0 => {
            Outcome::Refused("none of these items is a dead letter any more".to_owned())
        }
        Some(shown) if count < shown => {
            Outcome::Done(Some(format!("{word}: {count} of {shown}; the rest were no dead letters any more")))
        }
        _ => Outcome::Done(Some(format!("{word}: {count}"))),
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

impl From<Outcome> for Reply {
    /// Replaces the advice to use a flag, which the page lacks, with the offer to confirm.
    fn from(outcome: Outcome) -> Self {
        if let Outcome::Refused(reason) = &outcome
            && let Some((before_flag, _)) = reason.rsplit_once(CONFIRMATION)
            && let Some((cause, _advice)) = before_flag.rsplit_once("; ")
        {
            return Self { outcome: Outcome::Refused(cause.to_owned()), can_confirm: true };
        }
        Self { outcome, can_confirm: false }
    }
}

impl From<Error> for Outcome {
    fn from(error: Error) -> Self {
        let reason = error.to_string();
        if error.effect() == Effect::Unknown { Self::Unknown(reason) } else { Self::Refused(reason) }
    }
}
