//! The model of one entry of a store: read, create, and update or delete by stamp.

use super::Model;
use crate::history::{Action, Outcome, Version};

/// A request on the entry, and its outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct EntryOperation {
    /// The operation of the request.
    pub action: Action,
    /// The answer. The model treats `Unknown` as if the request took effect.
    pub outcome: Outcome,
}

impl EntryOperation {
    /// A request and its outcome.
    #[must_use]
    pub fn new(action: Action, outcome: Outcome) -> Self {
        Self { action, outcome }
    }
}

/// The known state of the entry. A revision is unknown if the only reply that carried it was lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[non_exhaustive]
pub struct EntryState {
    created: Option<u64>,
    modified: Option<u64>,
    value: u64,
}

impl EntryState {
    /// Adds the revision `created` to the state. Returns `None` if the state has another one.
    fn of_incarnation(self, created: u64) -> Option<Self> {
        match self.created {
            Some(known) if known != created => None,
            _ => Some(Self { created: Some(created), ..self }),
        }
    }

    /// Adds the revisions of a stamp to the state. Returns `None` if the state has other ones.
    fn of_stamp(self, created: u64, modified: u64) -> Option<Self> {
        let state = self.of_incarnation(created)?;
        match self.modified {
            Some(known) if known != modified => None,
            _ => Some(Self { modified: Some(modified), ..state }),
        }
    }
}

/// One entry, absent at first.
#[derive(Clone, Copy, Debug, Default)]
#[non_exhaustive]
pub struct EntryModel;

impl Model for EntryModel {
    type Operation = EntryOperation;
    type State = Option<EntryState>;

    fn initial(&self) -> Self::State {
        None
    }

    fn apply(&self, state: &Self::State, operation: &EntryOperation) -> Option<Self::State> {
        let revision = match operation.outcome {
            Outcome::Seen(seen) => return read(*state, seen),
            Outcome::Conflict => return (!is_satisfied(*state, operation.action)).then_some(*state),
            Outcome::Applied { revision } => Some(revision),
            Outcome::Unknown => None,
            // The request had no effect, and revealed nothing about the state.
            Outcome::Refused | Outcome::Failed => return Some(*state),
        };
        match operation.action {
            Action::Get => Some(*state),
            Action::Create { value } => {
                state.is_none().then_some(Some(EntryState { created: revision, modified: revision, value }))
            }
            Action::Update { created, modified, value } => {
                let before = (*state)?.of_stamp(created, modified)?;
                Some(Some(EntryState { modified: revision, value, ..before }))
            }
            Action::Delete { created } => (*state)?.of_incarnation(created).map(|_| None),
        }
    }
}

/// The state after a read that saw `seen`.
fn read(state: Option<EntryState>, seen: Option<Version>) -> Option<Option<EntryState>> {
    match (state, seen) {
        (None, None) => Some(None),
        (Some(state), Some(seen)) if state.value == seen.value => {
            state.of_stamp(seen.created, seen.modified).map(Some)
        }
        _ => None,
    }
}

/// Whether the condition of `action` certainly holds. An unknown revision could be any revision.
fn is_satisfied(state: Option<EntryState>, action: Action) -> bool {
    match (action, state) {
        (Action::Create { .. }, state) => state.is_none(),
        (Action::Update { created, modified, .. }, Some(state)) => {
            state.created == Some(created) && state.modified == Some(modified)
        }
        (Action::Delete { created }, Some(state)) => state.created == Some(created),
        (Action::Update { .. } | Action::Delete { .. }, None) | (Action::Get, _) => false,
    }
}
