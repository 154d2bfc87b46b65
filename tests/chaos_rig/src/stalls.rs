//! Detects stalls of the whole machine, so that the time bounds do not blame the platform for them.
//!
//! A thread only sleeps and writes one byte to the disk. If it is late, the machine has stalled. No
//! node is involved, so a defect of the platform cannot cause a stall.

use std::fs::File;
use std::path::Path;
use std::thread;
use std::time::Duration;

use super::clock::{Clock, Moment};
use super::failure::Failure;
use super::timeline::{Event, Timeline};

/// The file in the output folder that each beat writes.
const PULSE: &str = "pulse";
/// The pause between two beats.
const REST: Duration = Duration::from_millis(50);
/// How late a beat may be on a machine that is merely busy.
const BEAT: Duration = Duration::from_millis(100);

/// Starts the thread, which records each stall in `timeline`.
pub(super) fn watch(folder: &Path, clock: Clock, timeline: Timeline) -> Result<(), Failure> {
    let path = folder.join(PULSE);
    let file = File::create(&path).map_err(|error| Failure::at("create", &path, error))?;
    let watching = move || {
        let mut last = clock.now();
        loop {
            thread::sleep(REST);
            beat(&file);
            let now = clock.now();
            if let Some(since) = stood_still(last, now) {
                timeline.record(Event::Stalled { since });
            }
            last = now;
        }
    };
    let started = thread::Builder::new().name("pulse".into()).spawn(watching);
    started.map(drop).map_err(|error| Failure::new(format!("cannot start a thread: {error}")))
}

/// Writes and syncs one byte, as a store does. Errors are ignored, because the platform's own
/// writes reveal a broken disk.
fn beat(mut file: &File) {
    use std::io::{Seek as _, Write as _};
    file.rewind().and_then(|()| file.write_all(b".")).and_then(|()| file.sync_data()).ok();
}

/// Returns when a stall began, if two beats are far enough apart to show one.
fn stood_still(last: Moment, now: Moment) -> Option<Moment> {
    let due = last + REST;
    (now.since(due) > BEAT).then_some(due)
}

#[cfg(test)]
mod tests {
    use super::{BEAT, REST, stood_still};
    use crate::clock::Moment;
    use std::time::Duration;

    #[test]
    fn a_beat_that_comes_late_tells_since_when() {
        let last = Moment::from_start(Duration::from_secs(3));
        assert_eq!(stood_still(last, last + REST + BEAT), None);
        assert_eq!(stood_still(last, last + REST * 10), Some(last + REST));
    }
}
