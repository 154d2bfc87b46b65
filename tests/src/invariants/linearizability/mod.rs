//! Decides whether a concurrent history could have happened one operation at a time.
//!
//! This is the search of Wing and Gong, in Lowe's form. It goes depth first through all orders that
//! real time allows. It remembers the configurations that it has tried: which operations are done,
//! and which state they led to. A [`Model`] says which outcomes are possible in a state.
//!
//! Callers split a history by key first, because a history is linearizable if that of each object
//! is. The search may put an operation with an unknown outcome anywhere after its invocation, or
//! leave it out.

mod entry;
mod mutex;
mod search;

pub use entry::{EntryModel, EntryOperation, EntryState};
pub use mutex::{FencedMutexModel, MutexModel, MutexOperation};

use std::hash::Hash;

/// The behaviour of an object whose operations happen one at a time.
pub trait Model {
    /// An operation with its outcome.
    type Operation;
    /// The state of the object.
    type State: Clone + Eq + Hash;

    /// The state before the first operation.
    fn initial(&self) -> Self::State;

    /// Returns the state after `operation`, or `None` if its outcome is impossible in `state`.
    ///
    /// Treat an operation with an unknown outcome as if it took effect. The search also tries to
    /// leave it out.
    fn apply(&self, state: &Self::State, operation: &Self::Operation) -> Option<Self::State>;
}

/// One operation of a history.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Timed<O> {
    /// When the operation was called.
    pub invoked: u64,
    /// When the outcome became known. `None` means never: the operation may take effect at any
    /// later time, or not at all.
    pub returned: Option<u64>,
    /// The operation and its outcome.
    pub operation: O,
}

impl<O> Timed<O> {
    /// An operation that took effect between these two instants.
    pub fn new(invoked: u64, returned: u64, operation: O) -> Self {
        Self { invoked, returned: Some(returned), operation }
    }

    /// An operation whose outcome is unknown.
    pub fn unknown(invoked: u64, operation: O) -> Self {
        Self { invoked, returned: None, operation }
    }
}

/// The result of the search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Verdict {
    /// There is an order that explains every outcome.
    Linearizable,
    /// No order explains every outcome.
    Impossible {
        /// The position in the history of the operation that no order got past.
        stuck_at: usize,
    },
    /// The search took more steps than allowed. This does not count as a pass.
    Undecided,
}

/// Searches for an order of `history` that `model` allows, in at most `steps` steps.
#[must_use]
pub fn check<M: Model>(model: &M, history: &[Timed<M::Operation>], steps: u64) -> Verdict {
    search::Search::new(model, history, steps).run()
}
