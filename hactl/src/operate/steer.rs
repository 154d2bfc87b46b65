//! Wishes: `transfer`, `let-go`, `drain`, `undrain` and `end`.

use std::time::Duration;

use ha::Token;
use ha::inspect::Kind;
use ha::steer::Answer;

use super::{Operator, is_of};
use crate::failure::{Cause, Failure, Result};
use crate::output;
use crate::settings::{duration, name};

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Hands a leadership over, and waits until the successor leads
    Transfer {
        #[arg(value_parser = name)]
        election: String,
        /// The machine or node that is to lead; default: the next candidate
        #[arg(long, value_name = "NODE", value_parser = name)]
        to: Option<String>,
        /// How long to wait
        #[arg(long, visible_alias = "wait", value_name = "TIME", value_parser = duration, default_value = "30s")]
        within: Duration,
    },
    /// Asks one holder to let go, and waits until it has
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
    },
    /// Takes a machine out for maintenance, also across restarts, and waits until it has no work
    Drain {
        #[arg(value_name = "NODE", value_parser = name)]
        machine: String,
        /// How long to wait; the drain stays in any case
        #[arg(long, value_name = "TIME", value_parser = duration, default_value = "30s", num_args = 0..=1, default_missing_value = "5m")]
        wait: Duration,
        /// Also drains a machine that is not connected
        #[arg(long)]
        absent: bool,
    },
    /// Lets a drained machine take work again
    Undrain {
        #[arg(value_name = "NODE", value_parser = name)]
        machine: String,
    },
    /// Ends the sessions of a dead machine, so that others need not wait for its ttl
    End {
        #[arg(value_name = "NODE", value_parser = name)]
        machine: String,
        /// Asserts that it is dead. If it is only frozen or cut off, its commands run beside their successors
        #[arg(long, required = true)]
        dead: bool,
    },
}

#[derive(Clone, Copy, Debug, clap::ValueEnum)]
pub(crate) enum Holdable {
    Election,
    Lock,
    Slot,
    Job,
}

impl Command {
    pub(super) async fn run(self, operator: &Operator) -> Result<()> {
        let steering = operator.node.steer();
        let answer = match self {
            Self::Transfer { election, to, within } => {
                let to = match to {
                    Some(machine) => Some(candidate(operator, &election, machine).await?),
                    None => None,
                };
                steering.timeout(within).hand_over(&election, to.as_deref()).await?
            }
            Self::LetGo { kind, name, token, wait } => {
                let kind = match kind {
                    Holdable::Election => Kind::Election,
                    Holdable::Lock => Kind::Lock,
                    Holdable::Slot => Kind::Slots,
                    Holdable::Job => Kind::Job,
                };
                steering.timeout(wait).let_go(kind, &name, token).await?
            }
            Self::Drain { machine, wait, absent } => {
                let steering = if absent { steering.even_if_absent() } else { steering };
                steering.timeout(wait).drain(&machine).await?
            }
            Self::Undrain { machine } => steering.undrain(&machine).await?,
            Self::End { machine, .. } => end(operator, &machine).await?,
        };
        report(operator, answer)
    }
}

/// The node of `machine` that stands. The library refuses any other name with its own words.
async fn candidate(operator: &Operator, election: &str, machine: String) -> Result<String> {
    let Some(found) = operator.settings.read(operator.node.inspect().election(election)).await?.found else {
        return Ok(machine);
    };
    let nodes: Vec<String> = found
        .leader
        .map(|it| it.node)
        .into_iter()
        .chain(found.candidates.into_iter().map(|it| it.node))
        .collect();
    if nodes.contains(&machine) {
        return Ok(machine);
    }
    Ok(nodes.into_iter().find(|node| is_of(node, &machine)).unwrap_or(machine))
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

/// Prints the answer to a wish, and makes it the exit code.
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
