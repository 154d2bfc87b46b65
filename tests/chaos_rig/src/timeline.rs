//! The events of a run. Each is appended to the events file and printed when it happens.

use std::fmt;
use std::io::Write;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use ha_core::Events;
use serde::{Deserialize, Serialize};

use super::clock::{Clock, Moment};
use super::failure::Failure;
use super::narrator::Narrator;
use super::records::{EVENTS, OutputFile};

/// An event of a run. Other releases send these with `--beside`, so the JSON must not change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "event", rename_all = "snake_case")]
pub(super) enum Event {
    /// A new part of the scenario begins.
    Act { text: String },
    /// A node was started and has connected to the store.
    Started { node: String },
    /// The scenario injects a fault into a node.
    Fault { node: String, fault: Fault },
    /// A node was granted the leadership of the timers, or a sensor.
    Granted { node: String, thing: String, token: u64 },
    /// A node has noticed that its grant ended.
    Ended { node: String, thing: String, token: u64, reason: String },
    /// A node's session is suspect. Its grants stay valid for `remaining_ms`.
    Suspect { node: String, remaining_ms: u64 },
    /// A node's session is no longer suspect.
    Recovered { node: String },
    /// A node has lost its session, and with it all its grants.
    SessionLost { node: String, reason: String },
    /// A node opened another session by itself.
    Reconnected { node: String },
    /// The resource refused a write, because its token is too old.
    Refused { node: String, thing: String, token: u64, highest: u64 },
    /// A node has shut down and released its grants.
    Stopped { node: String },
    /// The rig's observer sees a node join the group, for the first time or again.
    Here { node: String },
    /// The rig's observer sees a node leave the group.
    Gone { node: String },
    /// An unexpected error occurred.
    Trouble { node: Option<String>, message: String },
    /// The whole machine stalled from `since` until now.
    Stalled { since: Moment },
    /// The final shutdown begins. Grants that end after this need no successor.
    Stopping,
}

/// An action of the scenario on a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Fault {
    /// Its process was killed with SIGKILL.
    Killed,
    /// Its process was stopped with SIGSTOP.
    Frozen,
    /// Its process was resumed with SIGCONT.
    Resumed,
    /// It cannot reach the store.
    CutOff,
    /// It can reach the store again.
    Healed,
    /// It was asked to hand over the timers.
    HandsOver,
    /// It was asked to shut down.
    ShutsDown,
    /// It was started again, under the same name.
    Restarted,
}

impl Fault {
    /// Returns whether this fault takes a node away without warning.
    pub(super) fn is_loss(self) -> bool {
        matches!(self, Self::Killed | Self::Frozen | Self::CutOff)
    }
}

/// An event and when it happened.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct EventRecord {
    pub(super) at: Moment,
    #[serde(flatten)]
    pub(super) event: Event,
}

/// How events are shown.
#[derive(Debug)]
pub(super) enum View {
    /// A line of text for a reader.
    Text(Narrator),
    /// A line of JSON for a program.
    Json,
}

/// Records events. Clones share one timeline.
#[derive(Clone)]
pub(super) struct Timeline(Arc<Mutex<Inner>>);

struct Inner {
    clock: Clock,
    file: OutputFile,
    view: View,
    output: Box<dyn Write + Send>,
}

impl Timeline {
    /// A timeline that is written to a file in `folder` and shown on `output`.
    pub(super) fn create(
        folder: &Path,
        clock: Clock,
        view: View,
        output: Box<dyn Write + Send>,
    ) -> Result<Self, Failure> {
        let file = OutputFile::create(folder, EVENTS)?;
        Ok(Self(Arc::new(Mutex::new(Inner { clock, file, view, output }))))
    }

    /// Records that `event` happens now.
    pub(super) fn record(&self, event: Event) {
        self.with(|inner| inner.note(&EventRecord { at: inner.clock.now(), event }));
    }

    /// Records an event that another process has timestamped.
    pub(super) fn note(&self, record: &EventRecord) {
        self.with(|inner| inner.note(record));
    }

    /// Prints text that is not an event.
    pub(super) fn print(&self, text: &str) {
        self.flush();
        self.with(|inner| show(&mut inner.output, text));
    }

    /// Prints the lines that the narrator has buffered.
    pub(super) fn flush(&self) {
        self.with(|inner| {
            if let View::Text(narrator) = &mut inner.view {
                narrator.flush().iter().for_each(|line| show(&mut inner.output, line));
            }
        });
    }

    /// Fails if an event could not be written to the file.
    pub(super) fn check(&self) -> Result<(), Failure> {
        self.with(|inner| inner.file.check())
    }

    fn with<T>(&self, step: impl FnOnce(&mut Inner) -> T) -> T {
        step(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl Inner {
    fn note(&mut self, record: &EventRecord) {
        self.file.append(record);
        let lines: Vec<String> = match &mut self.view {
            View::Text(narrator) => narrator.format(record),
            View::Json => serde_json::to_string(record).into_iter().collect(),
        };
        lines.iter().for_each(|line| show(&mut self.output, line));
    }
}

impl fmt::Debug for Timeline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Timeline").finish_non_exhaustive()
    }
}

/// Passes a coordinator's events about its elections and its session to `sink`.
pub(super) async fn forward_events(name: String, mut events: Events, sink: impl Fn(Event) + Send) {
    let millis = |duration: Duration| u64::try_from(duration.as_millis()).unwrap_or(u64::MAX);
    while let Some(event) = events.next().await {
        let node = name.clone();
        sink(match event {
            ha_core::Event::Granted { kind: "election", name, token } => {
                Event::Granted { node, thing: name, token: token.as_u64() }
            }
            ha_core::Event::Ended { kind: "election", name, token, reason } => {
                let token = token.as_u64();
                Event::Ended { node, thing: name, token, reason: reason.to_string() }
            }
            ha_core::Event::Suspect { remaining, .. } => {
                Event::Suspect { node, remaining_ms: millis(remaining) }
            }
            ha_core::Event::Recovered => Event::Recovered { node },
            ha_core::Event::SessionLost(reason) => Event::SessionLost { node, reason: reason.to_string() },
            ha_core::Event::SessionOpened { .. } => Event::Reconnected { node },
            ha_core::Event::Missed(events) => {
                let message = format!("{events} events of its coordinator were not read in time");
                Event::Trouble { node: Some(node), message }
            }
            ha_core::Event::Overrun { what } => {
                Event::Trouble { node: Some(node), message: format!("{what} went on after its loss") }
            }
            _ => continue,
        });
    }
}

/// Sends a line of JSON from a child process to the rig. Errors are ignored, because a child dies
/// with the rig.
pub(super) fn send_to_rig(message: &impl Serialize) {
    if let Ok(text) = serde_json::to_string(message) {
        let mut output = std::io::stdout().lock();
        drop(writeln!(output, "{text}").and_then(|()| output.flush()));
    }
}

/// Prints a line. A closed pipe, as with `| head`, does not stop the run.
pub(super) fn show(output: &mut impl Write, text: &str) {
    drop(writeln!(output, "{text}").and_then(|()| output.flush()));
}
