//! The trackers as the operator sees them: processes, and what they say.

use std::io::{BufRead as _, BufReader};
use std::process::ChildStdout;

use tokio::sync::mpsc;

use super::wire::{Errand, FromTracker, Heard, ToTracker};
use crate::chaos_rig::clock::Moment;
use crate::chaos_rig::failure::Failure;
use crate::chaos_rig::options::TRACKER;
use crate::chaos_rig::process::Process;
use crate::chaos_rig::records::FILES;
use crate::chaos_rig::site::{Site, TRACKERS};
use crate::chaos_rig::timeline::{Event, Fault, Timeline};

/// All trackers. Their processes are killed when this is dropped.
#[derive(Debug)]
pub(super) struct Crew {
    trackers: Vec<Tracker>,
    said: mpsc::UnboundedReceiver<(usize, Heard)>,
}

#[derive(Debug)]
struct Tracker {
    process: Process,
    is_ready: bool,
    has_ended: bool,
}

impl Crew {
    /// Starts the trackers, which wait for [`begin`](Self::begin).
    pub(super) fn start(site: &Site) -> Result<Self, Failure> {
        let (say, said) = mpsc::unbounded_channel();
        let mut trackers = Vec::new();
        for (place, name) in TRACKERS.into_iter().enumerate() {
            let (process, output) = Process::start(&site.programs, TRACKER)?;
            process.say(&ToTracker::Track(Box::new(errand(site, name))));
            let (timeline, say, child) = (site.timeline.clone(), say.clone(), process.clone());
            std::thread::spawn(move || {
                listen(name, output, &timeline, |heard| say.send((place, heard)).is_ok());
                child.wait();
                // The receiver may be gone.
                say.send((place, Heard::Ended)).ok();
            });
            trackers.push(Tracker { process, is_ready: false, has_ended: false });
        }
        Ok(Self { trackers, said })
    }

    pub(super) fn len(&self) -> usize {
        self.trackers.len()
    }

    /// Waits for the next message, and returns it with the index of its tracker.
    pub(super) async fn hear(&mut self) -> Option<(usize, Heard)> {
        self.said.recv().await
    }

    /// Records that a tracker is ready to begin.
    pub(super) fn is_ready(&mut self, tracker: usize) {
        self.trackers[tracker].is_ready = true;
    }

    /// Records that a tracker has exited.
    pub(super) fn has_ended(&mut self, tracker: usize) {
        self.trackers[tracker].has_ended = true;
    }

    /// Returns whether every tracker is ready or has exited.
    pub(super) fn is_complete(&self) -> bool {
        self.trackers.iter().all(|tracker| tracker.is_ready || tracker.has_ended)
    }

    /// Returns whether all trackers have exited.
    pub(super) fn is_over(&self) -> bool {
        self.trackers.iter().all(|tracker| tracker.has_ended)
    }

    /// Lets all trackers begin at once.
    pub(super) fn begin(&self) {
        self.trackers.iter().for_each(|tracker| tracker.process.say(&ToTracker::Begin));
    }

    /// Asks all trackers to shut down.
    pub(super) fn end(&self) {
        self.trackers.iter().for_each(|tracker| tracker.process.say(&ToTracker::ShutDown));
    }

    /// Confirms to a tracker that its step is logged.
    pub(super) fn written(&self, tracker: usize, number: u64) {
        self.trackers[tracker].process.say(&ToTracker::Written(number));
    }

    /// Kills a tracker, and returns the time of the kill.
    pub(super) fn kill(&self, site: &Site, tracker: usize) -> Moment {
        // Record the fault first: a store that detects the death of a process frees its claims at
        // once.
        let at = site.clock.now();
        site.timeline.record(Event::Fault { node: TRACKERS[tracker].into(), fault: Fault::Killed });
        self.trackers[tracker].process.kill();
        at
    }
}

impl Drop for Crew {
    fn drop(&mut self) {
        self.trackers.iter().for_each(|tracker| tracker.process.kill());
    }
}

fn errand(site: &Site, name: &str) -> Errand {
    Errand {
        tracker: name.to_owned(),
        url: site.store.url(name),
        namespace: site.namespace.clone(),
        ttl: site.ttl,
        start: site.clock.beginning().since_start(),
        files: site.folder.join(FILES),
    }
}

/// Reads a tracker's messages until it exits or `hear` returns false. A line that a kill has cut
/// short is dropped.
fn listen(name: &str, output: ChildStdout, timeline: &Timeline, hear: impl Fn(Heard) -> bool) {
    let (mut output, mut line) = (BufReader::new(output), String::new());
    while output.read_line(&mut line).is_ok() && line.ends_with('\n') {
        let goes_on = match serde_json::from_str(&line) {
            Ok(FromTracker::Event(record)) => {
                timeline.note(&record);
                true
            }
            Ok(FromTracker::Ready) => hear(Heard::Ready),
            Ok(FromTracker::Step { number, record }) => hear(Heard::Step { number, record }),
            Err(error) => {
                let message = format!("cannot parse its message: {error}");
                timeline.record(Event::Trouble { node: Some(name.into()), message });
                true
            }
        };
        if !goes_on {
            return;
        }
        line.clear();
    }
}
