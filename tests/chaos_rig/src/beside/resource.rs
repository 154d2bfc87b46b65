//! The resource that the nodes write to. It stores ticks, readings and the maintenance counter in
//! files.
//!
//! It represents a database or a device outside the platform. It knows nothing about elections,
//! locks or failed nodes, and only compares tokens.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::clock::{Clock, Moment};
use crate::failure::Failure;
use crate::records::{
    COUNTER, MAINTENANCE, OutputFile, POLLS, PollRecord, REFUSED, RefusedRecord, SECTIONS, SectionRecord,
    TICKS, TIMERS, TickRecord, Write, read_lines,
};
use crate::schedule::Emitted;
use crate::timeline::{Event, Timeline};

pub(super) struct Resource {
    state: Mutex<State>,
    folder: PathBuf,
    clock: Clock,
    timeline: Timeline,
    fenced: bool,
}

struct State {
    gate: Gate,
    ticks: OutputFile,
    polls: OutputFile,
    sections: OutputFile,
    refused: OutputFile,
    /// When the latest poll of each sensor began.
    polled: BTreeMap<String, Moment>,
    failed: Option<Failure>,
}

impl Resource {
    /// Creates a resource with its files in `folder`. Unless it is `fenced`, it ignores tokens.
    pub(super) fn create(
        folder: &Path,
        clock: Clock,
        timeline: Timeline,
        fenced: bool,
    ) -> Result<Self, Failure> {
        let state = State {
            gate: Gate::default(),
            ticks: OutputFile::create(folder, TICKS)?,
            polls: OutputFile::create(folder, POLLS)?,
            sections: OutputFile::create(folder, SECTIONS)?,
            refused: OutputFile::create(folder, REFUSED)?,
            polled: BTreeMap::new(),
            failed: None,
        };
        write_counter(folder, 0)?;
        Ok(Self { state: Mutex::new(state), folder: folder.to_owned(), clock, timeline, fenced })
    }

    /// Returns which ticks were emitted, for a new leader with this token.
    ///
    /// Even this read needs the token. It raises the fence, so no late write of an earlier leader
    /// can make the answer wrong.
    pub(super) fn emitted(&self, token: u64) -> Result<Emitted, Stale> {
        let mut state = self.lock();
        self.admit(&mut state, TIMERS, token)?;
        let records = read_lines::<TickRecord>(&self.folder, TICKS);
        let mut emitted = Emitted::default();
        match records {
            Ok(records) => records.iter().for_each(|record| emitted.note(&record.tick)),
            Err(failure) => state.failed = state.failed.take().or(Some(failure)),
        }
        Ok(emitted)
    }

    /// Returns the counter, for a new holder of the maintenance mutex with this token.
    pub(super) fn counter(&self, token: u64) -> Result<u64, Stale> {
        let mut state = self.lock();
        self.admit(&mut state, MAINTENANCE, token)?;
        let counter = read_counter(&self.folder);
        Ok(counter.unwrap_or_else(|failure| {
            state.failed = state.failed.take().or(Some(failure));
            0
        }))
    }

    /// Applies a write that `node` sent with `token`, unless the resource has seen a larger token.
    pub(super) fn write(&self, node: &str, token: u64, write: Write) -> Result<(), Stale> {
        let mut state = self.lock();
        let at = self.clock.now();
        let thing = write.thing();
        if let Err(stale) = self.admit(&mut state, &thing, token) {
            let highest = stale.highest;
            state.refused.append(&RefusedRecord { at, node: node.into(), token, highest, write });
            drop(state);
            self.timeline.record(Event::Refused { node: node.into(), thing, token, highest });
            return Err(stale);
        }
        let node = node.to_owned();
        match write {
            Write::Ticks(ticks) => {
                for tick in ticks {
                    state.ticks.append(&TickRecord { tick, at, node: node.clone(), token });
                }
            }
            Write::Poll(poll) => {
                state.polled.insert(poll.sensor.clone(), poll.start);
                state.polls.append(&PollRecord { poll, node, token });
            }
            Write::Section(section) => {
                let written = write_counter(&self.folder, section.value);
                state.failed = state.failed.take().or(written.err());
                state.sections.append(&SectionRecord { section, end: at, node, token });
            }
        }
        Ok(())
    }

    /// Returns whether a poll of `sensor` that began after `since` was accepted.
    pub(super) fn was_polled(&self, sensor: &str, since: Moment) -> bool {
        self.lock().polled.get(sensor).is_some_and(|start| *start > since)
    }

    /// Fails if an output file could not be written or read.
    pub(super) fn check(&self) -> Result<(), Failure> {
        let mut state = self.lock();
        let State { ticks, polls, sections, refused, failed, .. } = &mut *state;
        [ticks, polls, sections, refused].into_iter().try_for_each(OutputFile::check)?;
        failed.take().map_or(Ok(()), Err)
    }

    fn admit(&self, state: &mut State, thing: &str, token: u64) -> Result<(), Stale> {
        let admitted = state.gate.admit(thing, token);
        if self.fenced { admitted } else { Ok(()) }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl fmt::Debug for Resource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Resource").field("folder", &self.folder).finish_non_exhaustive()
    }
}

/// The highest token seen for each grant.
///
/// A frozen holder, or one with a delayed request, still acts on a grant that it has lost. Its own
/// process cannot prevent that. The resource can, because a later holder has a larger token.
#[derive(Debug, Default)]
struct Gate {
    highest: BTreeMap<String, u64>,
}

/// A refused request: the gate has seen a larger token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Stale {
    pub(super) highest: u64,
}

impl Gate {
    /// Admits a request for `thing` with `token`, and refuses smaller tokens from then on.
    fn admit(&mut self, thing: &str, token: u64) -> Result<(), Stale> {
        match self.highest.get_mut(thing) {
            Some(highest) if token < *highest => Err(Stale { highest: *highest }),
            Some(highest) => {
                *highest = token;
                Ok(())
            }
            None => {
                self.highest.insert(thing.to_owned(), token);
                Ok(())
            }
        }
    }
}

impl fmt::Display for Stale {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "token {} was seen before", self.highest)
    }
}

/// Reads the number in the counter file.
pub(crate) fn read_counter(folder: &Path) -> Result<u64, Failure> {
    let path = folder.join(COUNTER);
    let text = std::fs::read_to_string(&path).map_err(|error| Failure::at("read", &path, error))?;
    text.trim().parse().map_err(|error| Failure::at("read the number in", &path, error))
}

fn write_counter(folder: &Path, value: u64) -> Result<(), Failure> {
    let path = folder.join(COUNTER);
    std::fs::write(&path, format!("{value}\n")).map_err(|error| Failure::at("write", &path, error))
}

#[cfg(test)]
mod tests {
    use super::{Gate, Stale};

    #[test]
    fn a_token_is_refused_once_a_larger_one_was_seen_for_the_same_thing() {
        let mut gate = Gate::default();
        assert_eq!(gate.admit("timers", 7), Ok(()));
        assert_eq!(gate.admit("timers", 7), Ok(()), "a holder may write again");
        assert_eq!(gate.admit("timers", 9), Ok(()));
        assert_eq!(gate.admit("timers", 8), Err(Stale { highest: 9 }));
        assert_eq!(gate.admit("timers", 9), Ok(()), "a refusal changes nothing");
        assert_eq!(gate.admit("sensor/web", 3), Ok(()), "each grant has its own tokens");
    }
}
