//! The log, and the events of a holder without a command. A reader that hangs never blocks `hactl`.
//!
//! A separate thread writes the lines, because the runtime thread has to extend deadlines. The
//! caller waits briefly for its line, so lines normally stay in order with the output of commands.

use std::collections::VecDeque;
use std::io::{self, Write};
use std::os::fd::AsFd;
use std::sync::{Condvar, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use tokio::sync::Notify;
use tracing::Level;
use tracing_subscriber::filter::{Targets, filter_fn};
use tracing_subscriber::layer::SubscriberExt;
use tracing_subscriber::util::SubscriberInitExt;

use crate::output;
use crate::settings::{Flags, LogForm};

/// How long the caller waits for its line. It does not wait if an earlier line is pending.
const PATIENCE: Duration = Duration::from_millis(50);

/// How long exit waits for a reader. A reader that reads nothing for this long counts as hung.
const LAST_WORDS: Duration = Duration::from_secs(5);

/// The maximum number of queued lines. Beyond it, the oldest are dropped.
const BACKLOG: usize = 1_000;

static ERRORS: Queue = Queue::new(|line| output::write(io::stderr().as_fd(), line));
static EVENTS: Queue = Queue::new(|line| output::write(io::stdout().as_fd(), line));

pub(crate) fn start(flags: &Flags, is_talkative: bool) {
    let (own, library) = if flags.verbose {
        (Level::DEBUG, Level::INFO)
    } else if flags.quiet {
        (Level::ERROR, Level::ERROR)
    } else {
        (if is_talkative { Level::INFO } else { Level::WARN }, Level::WARN)
    };
    let levels = Targets::new().with_default(library).with_target("hactl", own);
    // Backends warn about an old server on every connect. Only services and `doctor` show that.
    let tells_of_versions = is_talkative || flags.verbose;
    let levels = filter_fn(move |event| {
        levels.would_enable(event.target(), event.level())
            && (tells_of_versions || event.fields().field("version").is_none())
    });
    let log =
        tracing_subscriber::fmt().with_writer(|| &ERRORS).with_max_level(own).log_internal_errors(false);
    match flags.log {
        LogForm::Text => log.with_target(false).finish().with(levels).init(),
        LogForm::Json => log.json().flatten_event(true).finish().with(levels).init(),
    }
}

/// Prints a line on standard output.
pub(crate) fn event(line: impl std::fmt::Display) {
    EVENTS.push(format!("{line}\n").into_bytes());
}

/// Prints `bytes` unchanged on standard error, after the queued log lines.
pub(crate) fn pass_on(bytes: Vec<u8>) {
    drop(ERRORS.enqueue(bytes));
}

/// Waits until all currently queued lines are written to standard error, or its reader hangs.
pub(crate) async fn caught_up() {
    ERRORS.caught_up().await;
}

/// Waits, with a timeout, until all lines are written.
pub(crate) fn finish() {
    for queue in [&EVENTS, &ERRORS] {
        queue.wait(queue.lock(), LAST_WORDS);
    }
}

struct Queue {
    write: fn(&[u8]) -> io::Result<()>,
    state: Mutex<State>,
    changed: Condvar,
    line_is_written: Notify,
    has_thread: OnceLock<bool>,
}

struct State {
    lines: VecDeque<Vec<u8>>,
    is_writing: bool,
    /// The total number of lines queued so far.
    queued: u64,
    /// Whether a task has timed out waiting for the line that is being written.
    is_hung: bool,
}

impl State {
    fn is_busy(&self) -> bool {
        self.unwritten() > 0
    }

    fn unwritten(&self) -> u64 {
        self.lines.len() as u64 + u64::from(self.is_writing)
    }
}

impl Queue {
    const fn new(write: fn(&[u8]) -> io::Result<()>) -> Self {
        let state =
            Mutex::new(State { lines: VecDeque::new(), is_writing: false, queued: 0, is_hung: false });
        Self {
            write,
            state,
            changed: Condvar::new(),
            line_is_written: Notify::const_new(),
            has_thread: OnceLock::new(),
        }
    }

    fn push(&'static self, line: Vec<u8>) {
        if let Some(state) = self.enqueue(line).filter(|state| state.unwritten() == 1) {
            self.wait(state, PATIENCE);
        }
    }

    /// Returns `None` if there is no writer thread and the line was written directly.
    fn enqueue(&'static self, line: Vec<u8>) -> Option<MutexGuard<'static, State>> {
        let start = || std::thread::Builder::new().name("log".into()).spawn(|| self.write_lines()).is_ok();
        if !self.has_thread.get_or_init(start) {
            (self.write)(&line).ok();
            return None;
        }
        let mut state = self.lock();
        if state.lines.len() == BACKLOG {
            state.lines.pop_front();
        }
        state.lines.push_back(line);
        state.queued += 1;
        self.changed.notify_all();
        Some(state)
    }

    async fn caught_up(&self) {
        let goal = self.lock().queued;
        let is_over = |state: &State| state.is_hung || state.queued - state.unwritten() >= goal;
        loop {
            let written = self.line_is_written.notified();
            if is_over(&self.lock()) {
                return;
            }
            if tokio::time::timeout(LAST_WORDS, written).await.is_err() {
                self.lock().is_hung = true;
            }
        }
    }

    fn write_lines(&self) {
        let mut state = self.lock();
        loop {
            let Some(line) = state.lines.pop_front() else {
                self.changed.notify_all();
                state = self.changed.wait(state).unwrap_or_else(PoisonError::into_inner);
                continue;
            };
            state.is_writing = true;
            drop(state);
            // A full disk or a closed pipe is no reason to give up a grant.
            (self.write)(&line).ok();
            state = self.lock();
            state.is_writing = false;
            state.is_hung = false;
            self.line_is_written.notify_waiters();
        }
    }

    fn wait(&self, state: MutexGuard<'_, State>, at_most: Duration) {
        drop(self.changed.wait_timeout_while(state, at_most, |state| state.is_busy()));
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// `tracing` writes each line with one call.
impl Write for &'static Queue {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.push(line.to_vec());
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hung_reader_gets_the_latest_lines_in_their_order() {
        static READ: Mutex<Vec<usize>> = Mutex::new(Vec::new());
        static QUEUE: Queue = Queue::new(|line| {
            READ.lock().unwrap().push(line.len());
            Ok(())
        });
        let hung = READ.lock().unwrap();
        (0..2 * BACKLOG).for_each(|length| QUEUE.push(vec![0; length]));
        drop(hung);
        QUEUE.wait(QUEUE.lock(), Duration::from_secs(60));
        let read = READ.lock().unwrap();
        assert!(read.len() <= BACKLOG + 1 && read.ends_with(&Vec::from_iter(BACKLOG..2 * BACKLOG)));
    }
}
