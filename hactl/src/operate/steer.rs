//! Control commands: `transfer`, `let-go`, `drain`, `undrain`, `permits` and `end`.

use std::time::Duration;

use ha::Token;
use ha::inspect::{Candidate, ElectionInfo, Holding, Kind, Role};
use ha::steer::{Action, Answer, Steering};

use super::{Operator, is_of, permits};
use crate::failure::{Cause, Failure, Result};
use crate::settings::{duration, name};
use crate::{clock, output};

/// How long to watch whether a transfer sticks. A leader yields to a higher priority after half a
/// second, and its command needs a moment to exit.
const SETTLING: Duration = Duration::from_secs(3);
const FOR_GOOD: &str =
    "to move it permanently, use `hactl drain MACHINE`, or run all nodes with --no-preempt";

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Transfers a leadership, and waits until the successor leads
    Transfer {
        #[arg(value_parser = name)]
        election: String,
        /// The host or node that should lead; default: the next candidate
        #[arg(long, value_name = "NODE", value_parser = name)]
        to: Option<String>,
        /// How long to wait
        #[arg(long, visible_alias = "wait", value_name = "TIME", value_parser = duration, default_value = "30s")]
        within: Duration,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Asks one holder to release its grant, and waits until it has
    LetGo {
        #[arg(ignore_case = true)]
        kind: Holdable,
        #[arg(value_parser = name)]
        name: String,
        /// The token of the holder, as `status` shows it
        token: Token,
        /// How long to wait
        #[arg(long, value_name = "TIME", value_parser = duration, default_value = "30s")]
        wait: Duration,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Drains a host for maintenance, and waits until it has no work; the drain survives restarts
    Drain {
        #[arg(value_name = "NODE", value_parser = name)]
        machine: String,
        /// How long to wait; the host stays drained after a timeout
        #[arg(long, value_name = "TIME", value_parser = duration, default_value = "30s", num_args = 0..=1, default_missing_value = "5m")]
        wait: Duration,
        /// Drains the host even if it is not connected
        #[arg(long)]
        absent: bool,
        #[command(flatten)]
        confirmation: Confirmation,
    },
    /// Lets a drained host take work again
    Undrain {
        #[arg(value_name = "NODE", value_parser = name)]
        machine: String,
    },
    /// Shows or sets the number of permits of a semaphore for all nodes, or pauses it
    Permits(permits::Options),
    /// Removes the marker of an election on two stores from this one; stop all of its nodes first
    Unpair {
        #[arg(value_parser = name)]
        election: String,
    },
    /// Ends the sessions of a dead host, so that other nodes need not wait for its ttl
    End {
        #[arg(value_name = "NODE", value_parser = name)]
        machine: String,
        /// Confirms that the host is dead. If it is only frozen or disconnected, its commands run
        /// at the same time as their successors
        #[arg(long, required = true)]
        dead: bool,
    },
}

#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct Confirmation {
    /// Also ends a term on two stores that no standby can take; no node leads until one has both
    #[arg(long)]
    without_failover: bool,
}

impl Confirmation {
    fn steering(self, operator: &Operator) -> Steering {
        let steering = operator.node.steer();
        if self.without_failover { steering.even_without_failover() } else { steering }
    }
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(crate) enum Holdable {
    #[value(alias = "leader")]
    Election,
    Lock,
    Slot,
    Job,
}

impl Command {
    pub(super) async fn run(self, operator: &Operator) -> Result<()> {
        let steering = operator.node.steer();
        operator.warn_if_held_back();
        let answer = match self {
            Self::Transfer { election, to, within, confirmation } => {
                transfer(operator, confirmation.steering(operator).timeout(within), &election, to).await?
            }
            Self::LetGo { kind, name, token, wait, confirmation } => {
                let kind = match kind {
                    Holdable::Election => Kind::Election,
                    Holdable::Lock => Kind::Lock,
                    Holdable::Slot => Kind::Slots,
                    Holdable::Job => Kind::Job,
                };
                confirmation.steering(operator).timeout(wait).let_go(kind, &name, token).await?
            }
            Self::Drain { machine, wait, absent, confirmation } => {
                let steering = confirmation.steering(operator);
                let steering = if absent { steering.even_if_absent() } else { steering };
                drain(operator, steering.timeout(wait), &machine).await?
            }
            Self::Undrain { machine } => undrain(operator, steering, &machine).await?,
            Self::Permits(options) => return options.run(operator).await,
            Self::Unpair { election } => unpair(operator, &election).await?,
            Self::End { machine, .. } => end(operator, &machine).await?,
        };
        report(operator, answer)
    }
}

async fn transfer(
    operator: &Operator,
    steering: Steering,
    election: &str,
    to: Option<String>,
) -> Result<Answer> {
    let before = operator.settings.read(operator.node.inspect().election(election)).await?.found;
    let to = to.map(|machine| before.as_ref().and_then(|it| node_of(it, &machine)).unwrap_or(machine));
    if let Some(refusal) = before.as_ref().and_then(|before| doomed(before, to.as_deref())) {
        return Ok(Answer::Refused(refusal));
    }
    let answer = steering.hand_over(election, to.as_deref()).await?;
    match before {
        Some(before) if answer == Answer::Done => {
            Ok(confirm(operator, election, &before, to.as_deref()).await)
        }
        _ => Ok(answer),
    }
}

/// The leader or candidate on `machine`. The library rejects any other name with its own error.
fn node_of(election: &ElectionInfo, machine: &str) -> Option<String> {
    let nodes =
        || election.leader.iter().map(|it| &it.node).chain(election.candidates.iter().map(|it| &it.node));
    nodes().find(|node| *node == machine).or_else(|| nodes().find(|node| is_of(node, machine))).cloned()
}

fn successor<'a>(election: &'a ElectionInfo, to: Option<&str>) -> Option<&'a Candidate> {
    election.candidates.iter().find(|it| to.is_none_or(|to| to == it.node))
}

/// Why the transfer would be undone and just stop the service twice, if that is known in advance.
fn doomed(election: &ElectionInfo, to: Option<&str>) -> Option<String> {
    let successor = successor(election, to)?;
    let (rival, priority) = election.outranking(successor)?;
    Some(format!(
        "{rival:?} has priority {priority} and {:?} only {}, so it would take over again at once; {FOR_GOOD}",
        successor.node, successor.priority
    ))
}

/// Checks whether a higher priority undoes a completed transfer. Its node may have joined since `before`.
async fn confirm(operator: &Operator, election: &str, before: &ElectionInfo, to: Option<&str>) -> Answer {
    let Some((old, successor)) = before.leader.as_ref().zip(successor(before, to)) else {
        return Answer::Done;
    };
    if successor.gives_way == Some(false) {
        return Answer::Done;
    }
    let deadline = clock::now() + SETTLING;
    let mut rival = None;
    while clock::now() < deadline {
        let look = tokio::time::timeout(SETTLING, operator.node.inspect().election(election)).await;
        let Some(now) = look.ok().and_then(|report| report.ok()?.found) else { break };
        if let Some(leader) = now.leader.filter(|leader| leader.node != successor.node) {
            let is_rival = |it: &Candidate| it.node == leader.node && it.priority > successor.priority;
            if leader.node == old.node || before.candidates.iter().chain(&rival).any(is_rival) {
                return Answer::Unknown(format!(
                    "{:?} has led, but {:?} has taken over at once, as a higher priority does; {FOR_GOOD}",
                    successor.node, leader.node
                ));
            }
            return Answer::Done;
        }
        let stands_again = now.candidates.iter().any(|it| it.node == old.node);
        let better = now.candidates.into_iter().filter(|it| it.priority > successor.priority);
        rival = better.max_by_key(|it| it.priority);
        if stands_again && rival.is_none() {
            break;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    if let Some(rival) = rival {
        tracing::warn!(
            "{:?} has priority {} and {:?} only {}, so it takes over unless the new leader has --no-preempt; {FOR_GOOD}",
            rival.node,
            rival.priority,
            successor.node,
            successor.priority
        );
    }
    Answer::Done
}

/// A drain asks no lock back, so "done" alone does not mean that the machine can be shut down.
async fn drain(operator: &Operator, steering: Steering, machine: &str) -> Result<Answer> {
    let answer = steering.drain(machine).await?;
    if answer == Answer::Done {
        match operator.settings.read(operator.node.inspect().node(machine)).await {
            Ok(report) => report.found.iter().flat_map(|node| &node.holdings).for_each(warn_if_kept),
            Err(failure) => tracing::warn!("cannot tell what {machine:?} still holds: {failure}"),
        }
    }
    Ok(answer)
}

async fn undrain(operator: &Operator, steering: Steering, machine: &str) -> Result<Answer> {
    let before = operator.settings.read(operator.node.inspect().commands()).await?.found;
    let answer = steering.undrain(machine).await?;
    if answer == Answer::Done && !before.iter().any(|it| it.action == Action::Drain && it.name == machine) {
        tracing::warn!("{machine:?} was not drained in this store");
    }
    Ok(answer)
}

fn warn_if_kept(Holding { kind, name, node, role, .. }: &Holding) {
    match role {
        Role::Holds(_) => tracing::warn!("{node:?} still holds the {kind} {name:?}"),
        Role::Publishes(_) => tracing::warn!("{node:?} still has entries in the {kind} {name:?}"),
        _ => {}
    }
}

/// The tokens of a pair can exceed those that one of its stores gives alone.
async fn unpair(operator: &Operator, election: &str) -> Result<Answer> {
    let before = operator.settings.read(operator.node.inspect().election(election)).await?.found;
    let answer = operator.node.steer().unpair(election).await?;
    if answer == Answer::Done
        && let Some(token) = before.and_then(|it| it.terms.first()?.token)
    {
        tracing::warn!(
            "the last token was {token}; before {election:?} uses this store alone, see `hactl raise-tokens`"
        );
    }
    Ok(answer)
}

async fn end(operator: &Operator, machine: &str) -> Result<Answer> {
    let found = operator.settings.read(operator.node.inspect().node(machine)).await?.found;
    let processes = found.map(|node| node.processes).unwrap_or_default();
    if processes.is_empty() {
        return Ok(Answer::Refused(format!("{machine:?} has no session; `hactl status nodes` lists them")));
    }
    let mut answers = Vec::new();
    for process in processes {
        answers.push(operator.node.steer().end_dead_node(&process.node, &process.session).await?);
    }
    let has_ended_one = answers.contains(&Answer::Done);
    Ok(match answers.into_iter().find(|answer| *answer != Answer::Done) {
        Some(Answer::Refused(reason)) if has_ended_one => {
            Answer::Unknown(format!("only some have ended: {reason}"))
        }
        other => other.unwrap_or(Answer::Done),
    })
}

/// Prints the answer to a control command, and maps it to the exit code.
pub(super) fn report(operator: &Operator, answer: Answer) -> Result<()> {
    if operator.settings.flags.json || answer == Answer::Done {
        operator.show(output::json(&answer), "done")?;
    }
    let failure =
        |cause, word, reason| Err(Failure::new(cause, format_args!("{word}: {}", ha::spi::Visible(reason))));
    match answer {
        Answer::Done => Ok(()),
        Answer::Refused(reason) => failure(Cause::No, "refused", reason),
        Answer::Unknown(reason) => failure(Cause::Unknown, "unknown", reason),
        other => failure(Cause::Unknown, "unknown", format!("{other:?}")),
    }
}
