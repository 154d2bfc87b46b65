//! Visits every state that a small model can reach.
//!
//! The search is depth-first. It recognises a state by a 64-bit hash of its `Debug` text, so the
//! machines need no code for it but `Clone`. A model reports a violation by a panic, as the
//! invariants of the machines do.

use std::collections::BTreeSet;
use std::fmt::{self, Debug, Write as _};
use std::hash::{DefaultHasher, Hasher as _};
use std::panic::{AssertUnwindSafe, Location, catch_unwind};

/// A state of a system that has finitely many of them.
pub(crate) trait Model: Clone {
    type Event: Copy + Debug;

    /// The events that happen sooner or later, such as the answer to a request.
    fn due(&self) -> Vec<Self::Event>;

    /// The events that may happen, such as a fault.
    fn possible(&self) -> Vec<Self::Event>;

    /// Applies `event`, and panics if the new state is unsafe.
    fn apply(&mut self, event: Self::Event);

    /// Lets time pass in a state in which nothing is due, and panics if work is left then.
    fn finish(self);

    /// A hash that differs between states that can behave differently.
    fn fingerprint(&self) -> u64;
}

/// Panics with the history that leads to a violation, if `model` has one.
#[track_caller]
#[expect(clippy::print_stdout, reason = "the size of a model belongs in the log of its check")]
pub(crate) fn assert_holds(model: impl Model) {
    let place = Location::caller();
    match search(model) {
        Ok(states) => println!("{place}: {states} states"),
        Err(history) => panic!("the panic above follows from these events: {history:#?}"),
    }
}

/// Panics unless `model` has a violation with `bug` planted.
#[cfg(feature = "defects")]
#[track_caller]
pub(crate) fn assert_caught(bug: crate::defects::Bug, model: impl Model) {
    crate::defects::plant(Some(bug));
    let result = search(model);
    crate::defects::plant(None);
    assert!(result.is_err(), "{bug:?} is not caught in {} states", result.unwrap_or(0));
}

/// Returns the number of states, or the events that lead to a violation.
fn search<M: Model>(start: M) -> Result<usize, Vec<String>> {
    let (mut seen, mut history) = (BTreeSet::from([start.fingerprint()]), Vec::new());
    match catch_unwind(AssertUnwindSafe(|| visit(&start, &mut seen, &mut history))) {
        Ok(()) => Ok(seen.len()),
        Err(_) => Err(history.iter().map(|event| format!("{event:?}")).collect()),
    }
}

fn visit<M: Model>(state: &M, seen: &mut BTreeSet<u64>, history: &mut Vec<M::Event>) {
    assert!(history.len() < HISTORY_MAX, "the machines never stop sending requests");
    let due = state.due();
    if due.is_empty() {
        state.clone().finish();
    }
    for event in due.into_iter().chain(state.possible()) {
        history.push(event);
        let mut next = Box::new(state.clone());
        next.apply(event);
        if seen.insert(next.fingerprint()) {
            visit(&*next, seen, history);
        }
        history.pop();
    }
}

/// Several times the longest history of any model. Only a livelock reaches it.
const HISTORY_MAX: usize = 500;

/// Hashes the `Debug` text of `state`.
pub(crate) fn fingerprint(state: &impl Debug) -> u64 {
    struct Text(DefaultHasher);

    impl fmt::Write for Text {
        fn write_str(&mut self, text: &str) -> fmt::Result {
            self.0.write(text.as_bytes());
            Ok(())
        }
    }

    let mut text = Text(DefaultHasher::new());
    write!(text, "{state:?}").unwrap();
    text.0.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Two threads read a counter, and then write what they have read plus one.
    #[derive(Clone, Debug, Default)]
    struct Counter {
        value: u8,
        read: [Option<u8>; 2],
        is_done: [bool; 2],
        is_atomic: bool,
    }

    impl Model for Counter {
        type Event = usize;

        fn due(&self) -> Vec<usize> {
            (0..2).filter(|thread| !self.is_done[*thread]).collect()
        }

        fn possible(&self) -> Vec<usize> {
            Vec::new()
        }

        fn apply(&mut self, thread: usize) {
            match self.read[thread].take().or(self.is_atomic.then_some(self.value)) {
                Some(read) => (self.value, self.is_done[thread]) = (read + 1, true),
                None => self.read[thread] = Some(self.value),
            }
        }

        fn finish(self) {
            assert_eq!(self.value, 2);
        }

        fn fingerprint(&self) -> u64 {
            fingerprint(self)
        }
    }

    #[test]
    fn a_lost_update_is_found_with_its_history_and_equal_states_count_once() {
        assert_eq!(search(Counter::default()).unwrap_err(), ["0", "1", "0", "1"]);
        assert_eq!(search(Counter { is_atomic: true, ..Counter::default() }), Ok(4));
    }
}
