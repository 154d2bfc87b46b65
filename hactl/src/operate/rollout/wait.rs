//! Waits until enough nodes have a version, and explains why the others lag.
//!
//! The library's barrier compares only numbers. This wait also ends on a stop or a newer version,
//! counts open turns, and distinguishes two versions with the same number.

use std::collections::BTreeSet;
use std::time::Duration;

use ha::spi::Visible;

use super::report::Report;
use crate::clock;
use crate::failure::{Cause, Failure, Result};
use crate::operate::{Operator, is_of};
use crate::rollout::{Rollout, Situation, Standing, Version};
use crate::settings::{duration, name};

/// The delay before retrying a failed read.
const RETRY: Duration = Duration::from_secs(1);

/// What a publisher waits for.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Waiting")]
pub(crate) struct Goal {
    /// Exits with 6 after this time; the roll-out continues
    #[arg(long, value_name = "TIME", value_parser = duration, default_value = "10m")]
    timeout: Duration,
    /// Succeeds once this many nodes have the version; default: all live nodes that are not drained
    #[arg(long, value_name = "COUNT", value_parser = count)]
    quorum: Option<usize>,
    /// Also requires at least this many nodes
    #[arg(long, value_name = "COUNT", value_parser = count, default_value = "1", conflicts_with = "quorum")]
    min: usize,
    /// Also requires these hosts, whether they are alive or not; may be repeated
    #[arg(long, value_name = "NODE,…", value_parser = name, value_delimiter = ',')]
    expect: Vec<String>,
    /// Also counts nodes that have a later version
    #[arg(long)]
    or_later: bool,
    /// Does not wait
    #[arg(long, conflicts_with_all = ["timeout", "quorum", "min", "expect", "or_later"])]
    no_wait: bool,
}

/// The outcome of a wait.
#[derive(Debug)]
enum End {
    Done,
    NotAwaited,
    Stopped(String),
    Replaced,
    TimedOut(String),
}

/// The state of one wait.
struct Wait<'a> {
    goal: &'a Goal,
    name: &'a str,
    version: &'a Version,
    /// The result of the last read.
    situation: Situation,
    /// All nodes that were alive at some point during the wait.
    seen: BTreeSet<String>,
    /// The messages logged for the previous situation.
    told: BTreeSet<String>,
}

impl Goal {
    /// Waits for `version`, and prints the status of each node.
    pub(super) async fn wait(
        &self,
        operator: &Operator,
        rollout: &Rollout<'_>,
        version: &Version,
    ) -> Result<()> {
        let mut wait = Wait {
            goal: self,
            name: rollout.name,
            version,
            situation: Situation::default(),
            seen: BTreeSet::new(),
            told: BTreeSet::new(),
        };
        let end = wait.run(rollout).await?;
        let mut report = Report::new(rollout.name, &wait.situation);
        report.version = version.number;
        report.nodes = wait.standings();
        let shown = report.show_outcome(operator, end.word());
        wait.result(end).and(shown)
    }
}

impl Wait<'_> {
    async fn run(&mut self, rollout: &Rollout<'_>) -> Result<End> {
        let deadline = clock::now() + self.goal.timeout;
        let mut alarm = rollout.watch()?;
        loop {
            let (missing, pause) = match rollout.read().await {
                Ok(snapshot) => {
                    self.situation = snapshot.situation;
                    self.seen.extend(self.situation.live_nodes().map(str::to_owned));
                    let missing = self.missing();
                    if let Some(end) = self.end(missing.is_none()) {
                        return Ok(end);
                    }
                    self.tell();
                    (missing.unwrap_or_default(), Duration::MAX)
                }
                Err(_) if self.goal.no_wait => return Ok(End::NotAwaited),
                Err(failure) if failure.cause == Cause::Unreachable => (failure.to_string(), RETRY),
                Err(failure) => return Err(failure),
            };
            if clock::now() >= deadline {
                return Ok(End::TimedOut(missing));
            }
            let pause = pause.min(deadline.saturating_since(clock::now()));
            tokio::time::timeout(pause, alarm.rings()).await.ok();
        }
    }

    fn end(&self, is_reached: bool) -> Option<End> {
        let record = &self.situation.record;
        let is_latest = record.latest().is_some_and(|latest| latest.mark == self.version.mark);
        if self.goal.no_wait {
            return Some(End::NotAwaited);
        }
        if self.is_lost() || !is_reached && !is_latest && !self.goal.or_later {
            return Some(End::Replaced);
        }
        if is_reached {
            return Some(End::Done);
        }
        // The nodes that have already started may still form a quorum.
        let has_hope = self.goal.quorum.is_some() && self.situation.has_running_turns();
        if has_hope { None } else { self.situation.stop().map(End::Stopped) }
    }

    /// Whether the store has lost the version through a deletion or a rollback.
    fn is_lost(&self) -> bool {
        let record = &self.situation.record;
        let own = self.version;
        record.number() < own.number
            || record.versions.iter().any(|it| it.number == own.number && it.mark != own.mark)
    }

    /// Why the goal is not reached.
    fn missing(&self) -> Option<String> {
        let Goal { quorum, min, expect, .. } = self.goal;
        let situation = &self.situation;
        let needed = quorum.unwrap_or(*min);
        let arrived = situation.active_nodes().filter(|node| self.has_it(node)).count();
        let is_expected = |node: &str| expect.iter().any(|machine| is_of(node, machine));
        let is_needed = |it: &Standing| {
            let is_live_or_in_turn = !["drained", "left", "absent"].contains(&it.state);
            quorum.is_none() && is_live_or_in_turn || is_expected(&it.node) && it.state != "left"
        };
        let standings = self.standings();
        let lagging: Vec<&Standing> =
            standings.iter().filter(|it| is_needed(it) && !self.has_it(&it.node)).collect();
        // Blame a waiting node only if all lagging nodes are waiting.
        if let Some(worst) = lagging.iter().min_by_key(|it| it.state == "waiting") {
            let others =
                if lagging.len() > 1 { format!(" ({} nodes lag)", lagging.len()) } else { String::new() };
            return Some(format!(
                "{}: {}{others}",
                worst.node,
                worst.reason.as_deref().unwrap_or("it has another version")
            ));
        }
        if situation.active_nodes().next().is_none() {
            return Some(self.no_node());
        }
        // The version is complete only when the last node has ended its turn.
        if quorum.is_none() && !self.goal.or_later && situation.has_open_turns() {
            return Some("a node has not ended its turn".to_owned());
        }
        (arrived < needed).then(|| format!("only {arrived} of {needed} nodes have it"))
    }

    fn has_it(&self, node: &str) -> bool {
        let wanted = self.version.number;
        self.situation.version_of(node).is_some_and(|has| has == wanted || self.goal.or_later && has > wanted)
    }

    /// The status of the current nodes, those that left during the wait, and the expected ones.
    fn standings(&self) -> Vec<Standing> {
        let mut standings = self.situation.standings();
        let missing = |node: &String, state, reason: &str| Standing {
            node: node.clone(),
            version: None,
            state,
            reason: Some(reason.to_owned()),
        };
        for machine in &self.goal.expect {
            if !standings.iter().any(|it| is_of(&it.node, machine)) {
                let reason = if self.seen.iter().any(|node| is_of(node, machine)) {
                    "it has left or died during the wait"
                } else {
                    "it has never reported; check its name, and that hactl follows this roll-out there"
                };
                standings.push(missing(machine, "absent", reason));
            }
        }
        for node in &self.seen {
            if !standings.iter().any(|it| is_of(node, &it.node)) {
                standings.push(missing(node, "left", "it has left or died; it catches up when it is back"));
            }
        }
        standings.sort_by(|one, other| one.node.cmp(&other.node));
        standings
    }

    /// Logs what has changed.
    fn tell(&mut self) {
        let line =
            |it: Standing| format!("{}: {}", it.node, it.reason.as_deref().unwrap_or("it has the version"));
        let mut lines: BTreeSet<String> = self.standings().into_iter().map(line).collect();
        if self.situation.active_nodes().next().is_none() {
            lines.insert(self.no_node());
        }
        lines.difference(&self.told).for_each(|line| tracing::info!("{}", Visible(line)));
        self.told = lines;
    }

    fn no_node(&self) -> String {
        if self.situation.live_nodes().next().is_some() {
            return "all nodes are drained; see `hactl undrain`".to_owned();
        }
        format!(
            "no live node follows {:?}; check the name, or start `hactl install` or `hactl render --rollout`",
            self.name
        )
    }

    fn result(&self, end: End) -> Result<()> {
        let subject = format!("version {} of {:?}", self.version.number, self.name);
        let (cause, message) = match end {
            End::Done | End::NotAwaited => return Ok(()),
            End::Stopped(reason) => {
                (Cause::No, format!("{subject} is stopped: {reason}; see `hactl rollout back` and `resume`"))
            }
            End::Replaced if self.is_lost() => {
                (Cause::Conflict, format!("{subject} is no longer in the store; publish it again"))
            }
            End::Replaced => {
                let (number, by) = self.situation.record.latest().map_or((0, ""), |it| (it.number, &it.by));
                (Cause::Conflict, format!("{subject} was replaced by version {number}, from {by}"))
            }
            End::TimedOut(missing) => {
                let advice = self.situation.deserter().map_or("it stays published".to_owned(), |node| {
                    format!("the others wait until {node} is back, or for `hactl rollout resume`")
                });
                (
                    Cause::Unknown,
                    format!("{subject} has not arrived in {:?}: {missing}; {advice}", self.goal.timeout),
                )
            }
        };
        Err(Failure::new(cause, Visible(message)))
    }
}

impl End {
    fn word(&self) -> &'static str {
        match self {
            Self::Done => "done",
            Self::NotAwaited => "published",
            Self::Stopped(_) => "stopped",
            Self::Replaced => "replaced",
            Self::TimedOut(_) => "timeout",
        }
    }
}

fn count(text: &str) -> std::result::Result<usize, &'static str> {
    ha::setting::trimmed(text)
        .parse()
        .ok()
        .filter(|count| *count > 0)
        .ok_or("write a number of nodes, from 1")
}
