//! Processes that hold locks and leaderships, so that a test can kill and freeze them.
//!
//! A task can be cancelled, but only a process can be killed with `kill -9`, or frozen while it
//! believes that it holds a grant. Each holder records its events in a file. A
//! [`Scene`](super::Scene) merges the files into one history and checks the invariants on it.
//!
//! A holder is the test program itself, started again. So the `main` of the test must call
//! [`holder::main`](main) first.
//!
//! ```no_run
//! use std::process::ExitCode;
//! use std::sync::Arc;
//!
//! use ha_conformance::servers::holder;
//! # use ha_core::memory::MemoryBackend;
//!
//! fn main() -> ExitCode {
//! #   let connect = |url: &str| MemoryBackend::named(url).unwrap();
//!     if let Some(ended) = holder::main(|url| Arc::new(connect(url))) {
//!         return ended; // this process was a holder
//!     }
//!     // .. the tests
//! #   ExitCode::SUCCESS
//! }
//! ```

mod ghosts;
mod program;
pub(super) mod recorder;
mod resource;
pub(super) mod scene;
mod turns;

use std::path::PathBuf;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{Folder, Process};
use crate::fixtures::Stopwatch;
use crate::history::{Event, History, Recipe};
use crate::timed_out;
use recorder::{Recorder, recorded};

pub use program::main;

/// How long a holder may take to shut down.
const ENDED_WITHIN: Duration = Duration::from_secs(20);

/// The pause between two reads of a history.
const PAUSE: Duration = Duration::from_millis(5);

/// The workload of a holder, from its start until it is asked to end.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Work {
    /// The recipe that it uses.
    pub recipe: Recipe,
    /// The name of the lock or election.
    pub name: String,
    /// The number of concurrent callers in the process.
    pub callers: usize,
    /// The longest time that a caller keeps a grant. With `None`, it keeps the grant until the end
    /// or a loss.
    pub hold: Option<Duration>,
    /// The longest pause before a caller asks again.
    pub pause: Duration,
}

impl Work {
    /// One caller that keeps its grant until the end.
    #[must_use]
    pub fn hold(recipe: Recipe, name: impl Into<String>) -> Self {
        Self { recipe, name: name.into(), callers: 1, hold: None, pause: Duration::ZERO }
    }

    /// `callers` callers take turns. Each holds for at most `hold`, and pauses for at most `pause`.
    #[must_use]
    pub fn take_turns(
        recipe: Recipe,
        name: impl Into<String>,
        callers: usize,
        hold: Duration,
        pause: Duration,
    ) -> Self {
        Self { recipe, name: name.into(), callers, hold: Some(hold), pause }
    }
}

/// The settings that a holder gets on its command line.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Settings {
    url: String,
    namespace: String,
    node: String,
    incarnation: u64,
    ttl: Duration,
    work: Work,
    history: PathBuf,
}

/// The store of the holders, and the settings of their sessions.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Site {
    /// The URL that is passed to the function given to [`main`].
    pub url: String,
    /// The namespace.
    pub namespace: String,
    /// The ttl of each holder's session.
    pub ttl: Duration,
}

impl Site {
    /// Describes the store at `url`, with sessions of this `ttl` in `namespace`.
    #[must_use]
    pub fn new(url: impl Into<String>, namespace: impl Into<String>, ttl: Duration) -> Self {
        Self { url: url.into(), namespace: namespace.into(), ttl }
    }
}

/// A process that runs a [`Work`] and records its events. Dropping it kills the process.
#[derive(Debug)]
pub struct Holder {
    process: Process,
    recorder: Recorder,
    node: String,
    incarnation: u64,
    history: PathBuf,
    is_frozen: bool,
}

impl Holder {
    /// Starts incarnation number `incarnation` of `node`, with its files in `folder`.
    ///
    /// # Panics
    /// If it cannot be started.
    #[must_use]
    pub fn start(folder: &Folder, site: &Site, node: &str, incarnation: u64, work: Work) -> Self {
        let history = folder.path().join(format!("{node}-{incarnation}.history"));
        let witness = folder.path().join(format!("{node}-{incarnation}.witness"));
        let recorder = match Recorder::new(&witness, node, incarnation) {
            Ok(recorder) => recorder,
            Err(error) => panic!("create {}: {error}", witness.display()),
        };
        // Both files exist before the process starts, so a test can read them at any time.
        recorder.record(Event::Started);
        drop(Recorder::new(&history, node, incarnation));
        let Site { url, namespace, ttl } = site.clone();
        let node = node.to_owned();
        let settings =
            Settings { url, namespace, node: node.clone(), incarnation, ttl, work, history: history.clone() };
        let settings = serde_json::to_string(&settings).unwrap();
        let program = std::env::current_exe().unwrap();
        let log = folder.path().join(format!("{node}-{incarnation}.log"));
        let process = Process::start(&node, &program, [program::ARGUMENT, &settings], log);
        Self { process, recorder, node, incarnation, history, is_frozen: false }
    }

    /// The name of its node.
    #[must_use]
    pub fn node(&self) -> &str {
        &self.node
    }

    /// The id of its process.
    #[must_use]
    pub fn id(&self) -> u32 {
        self.process.id()
    }

    /// Kills the process (`SIGKILL`).
    pub fn kill(&mut self) {
        // Some stores notice a death at once, and could grant to a successor before the crash is
        // recorded. So the process is frozen first, and cannot act after the recorded time.
        if !self.is_frozen && self.process.is_running() {
            self.process.stop();
        }
        let at = Recorder::now();
        self.process.kill();
        self.recorder.record_at(at, Event::Crashed);
    }

    /// Freezes the process (`SIGSTOP`), without its knowledge.
    ///
    /// # Panics
    /// If it has ended.
    pub fn freeze(&mut self) {
        let at = Recorder::now();
        self.process.stop();
        self.is_frozen = true;
        self.recorder.record_at(at, Event::Frozen);
    }

    /// Resumes the process (`SIGCONT`).
    pub fn thaw(&mut self) {
        self.process.resume();
        self.is_frozen = false;
        self.recorder.record(Event::Thawed);
    }

    /// Asks the process to shut down (`SIGTERM`), and waits until it has.
    ///
    /// # Panics
    /// If it fails or does not exit in time. The message ends with its log.
    pub fn end(&mut self) {
        // The signal would kill a holder that has not connected yet.
        self.wait_for("connected", 1, ENDED_WITHIN, |event| matches!(event, Event::SessionOpened { .. }));
        let Some(ended) = self.process.terminate(ENDED_WITHIN) else {
            timed_out(format!("{} did not shut down\n{}", self.node, self.process.log_tail()))
        };
        assert!(
            ended.success(),
            "{} did not shut down cleanly: {ended:?}\n{}",
            self.node,
            self.process.log_tail()
        );
        self.recorder.record(Event::Stopped);
    }

    /// Its history so far: its own records, and those of the test that kills or freezes it.
    #[must_use]
    pub fn history(&self) -> History {
        let witness = self.history.with_extension("witness");
        History::merge([witness.as_path(), self.history.as_path()].map(recorded))
    }

    /// The number of events so far that satisfy `counts`.
    pub fn count(&self, counts: impl Fn(&Event) -> bool) -> usize {
        self.history().records().iter().filter(|record| counts(&record.event)).count()
    }

    /// Waits until at least `times` events satisfy `counts`.
    ///
    /// # Panics
    /// If `bound` passes or the holder exits first. The message ends with its log.
    pub fn wait_for(&mut self, what: &str, times: usize, bound: Duration, counts: impl Fn(&Event) -> bool) {
        if let Err(late) = self.try_wait_for(what, times, bound, counts) {
            timed_out(late);
        }
    }

    /// Waits until the holder has noticed a loss.
    ///
    /// # Panics
    /// If it has not within `bound`. That is no mere timeout: it still works beside its successor.
    pub fn wait_for_loss(&mut self, bound: Duration) {
        let is_loss = |event: &Event| matches!(event, Event::LossNoticed { .. });
        self.try_wait_for("notified of its loss", 1, bound, is_loss).unwrap_or_else(|late| panic!("{late}"));
    }

    /// Waits until the holder has had `times` grants in total.
    ///
    /// # Panics
    /// As [`wait_for`](Self::wait_for).
    pub fn wait_for_grant(&mut self, times: usize, bound: Duration) {
        self.wait_for("granted", times, bound, |event| matches!(event, Event::Granted { .. }));
    }

    /// The number of this incarnation of its node.
    #[must_use]
    pub fn incarnation(&self) -> u64 {
        self.incarnation
    }

    fn try_wait_for(
        &mut self,
        what: &str,
        times: usize,
        bound: Duration,
        counts: impl Fn(&Event) -> bool,
    ) -> Result<(), String> {
        let watch = Stopwatch::start();
        while self.count(&counts) < times {
            let (is_running, waited) = (self.process.is_running(), watch.elapsed());
            let report =
                || format!("{} is not {what} after {waited:?}\n{}", self.node, self.process.log_tail());
            assert!(is_running, "{}", report());
            if waited >= bound {
                return Err(report());
            }
            std::thread::sleep(PAUSE);
        }
        Ok(())
    }
}
