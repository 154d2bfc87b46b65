//! Commands that run sequentially when the state of a grant changes.

use std::fmt::{self, Display};
use std::str::FromStr;

use clap::ValueEnum;
use ha::Grant;
use ha::events::Standing;
use ha::partition::Partition;
use serde_json::json;
use tokio::sync::{Mutex, watch};

use super::Unit;
use super::supervision::Supervision;
use crate::command_line::CommandLine;
use crate::daemon::until;
use crate::guard::{Reason, Start};
use crate::{log, output, systemd};

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum Event {
    Granted,
    Suspect,
    Recovered,
    Lost,
    Released,
}

impl Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&format!("{self:?}").to_lowercase())
    }
}

#[derive(Clone, Debug)]
pub(super) struct Hook {
    event: Event,
    pub(super) command: CommandLine,
}

impl FromStr for Hook {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        const FORM: &str = "write it as EVENT=COMMAND, with granted, suspect, recovered, lost or released";
        let (event, command) = text.split_once('=').ok_or(FORM)?;
        Ok(Self { event: Event::from_str(event.trim(), true).or(Err(FORM))?, command: command.parse()? })
    }
}

/// The hooks of one term.
#[derive(Debug)]
pub(super) struct Hooks<'a> {
    unit: &'a Unit<'a>,
    supervision: &'a Supervision,
    partition: Option<&'a Partition>,
    turn: Mutex<()>,
}

impl<'a> Hooks<'a> {
    pub(super) fn new(
        unit: &'a Unit<'a>,
        supervision: &'a Supervision,
        partition: Option<&'a Partition>,
    ) -> Self {
        Self { unit, supervision, partition, turn: Mutex::new(()) }
    }

    /// Reports `event` and runs its hooks. Returns false if one of them fails.
    pub(super) async fn fire(&self, event: Event, reason: impl Display) -> bool {
        let _turn = self.turn.lock().await;
        let reason = reason.to_string();
        self.report(event, &reason);
        let mut supervision = self.supervision.clone();
        supervision.set_env("HA_EVENT", event);
        supervision.set_env("HA_REASON", reason);
        if let Some(partition) = self.partition {
            supervision.set_env("HA_PARTITION_REMOVED", u8::from(partition.is_removed()));
        }
        supervision.set_env(
            "HA_REMAINING_MS",
            supervision.grants.iter().map(Grant::remaining).min().unwrap_or_default().as_millis(),
        );
        // Hooks for the other events are only notifications, so they need no grant.
        if !matches!(event, Event::Granted | Event::Released) {
            supervision.grants.clear();
        }
        let mut all_succeeded = true;
        for hook in self.unit.options.on.iter().filter(|hook| hook.event == event) {
            let run = async {
                let timeout = tokio::time::sleep(self.unit.options.hook_timeout);
                let start = Start::background(&hook.command)?.with(&self.unit.options.setup);
                supervision.run(&self.unit.daemon.guard, start, self.unit.control, timeout).await
            };
            let failure = match run.await {
                Ok(ended) if ended.reason == Reason::Asked => "it was stopped; see --hook-timeout".to_owned(),
                Ok(ended) if ended.is_success() => continue,
                Ok(ended) => ended.to_string(),
                Err(failure) => failure.to_string(),
            };
            tracing::warn!("the hook {:?} for `{event}` has failed: {failure}", hook.command.program);
            all_succeeded = false;
        }
        all_succeeded
    }

    /// Fires `suspect` and `recovered` until `is_over`. A slow hook skips to the latest state.
    pub(super) async fn follow_standing(&self, is_over: &watch::Sender<bool>) {
        let Some(grant) = self.supervision.grants.first() else { return };
        let mut was_suspect = false;
        while !*is_over.borrow() {
            match grant.standing() {
                Standing::Suspect { .. } if !was_suspect => {
                    was_suspect = true;
                    self.fire(Event::Suspect, "a renewal is late").await;
                }
                Standing::Healthy if was_suspect => {
                    was_suspect = false;
                    self.fire(Event::Recovered, "").await;
                }
                _ => drop(
                    tokio::time::timeout(self.supervision.timing.tick(), until(is_over, |over| *over)).await,
                ),
            }
        }
    }

    fn report(&self, event: Event, reason: &str) {
        let Some(grant) = self.supervision.grants.first() else { return };
        let name = grant.name();
        let token = grant.token();
        let colon = if reason.is_empty() { "" } else { ": " };
        let part = self.partition.map(|it| format!("partition {it} of ")).unwrap_or_default();
        let line = format!("{event} {part}{name:?} with token {token}{colon}{reason}");
        systemd::status(&line);
        if self.unit.options.command.is_empty() {
            let object =
                json!({ "event": event.to_string(), "name": name, "token": token, "reason": reason });
            let as_json = self.unit.daemon.settings.flags.json;
            log::event(if as_json { output::versioned(object).to_string() } else { line });
        } else if matches!(event, Event::Suspect | Event::Lost) {
            tracing::warn!("{line}");
        } else {
            tracing::info!("{line}");
        }
    }
}
