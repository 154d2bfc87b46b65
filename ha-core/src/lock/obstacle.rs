//! What has kept a caller from a lock until its timeout.

use std::fmt;
use std::time::Duration;

use crate::session::Standing;

/// The cause of a timeout. Its text continues the error, and says what to do.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Obstacle {
    NoSession,
    /// The store grants nothing for this much longer.
    Hold(Duration),
    /// A request has failed with this error, and none has succeeded since.
    Failure(String),
    /// The store has not answered, and nothing is known to block the caller.
    NoAnswer,
    /// The renewals of the session are late, so what the store said last may no longer be true.
    Outage,
    Paused,
    OwnHolder,
    Holder,
}

impl Obstacle {
    /// Corrects the finding of the machine, which does not see the renewals.
    pub(super) fn beside(self, session: Option<Standing>) -> Self {
        match (self, session) {
            (
                Self::Holder | Self::Paused | Self::NoAnswer,
                Some(Standing::Suspect { .. } | Standing::Lost(_)),
            ) => Self::Outage,
            (obstacle, _) => obstacle,
        }
    }
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoSession => {
                f.write_str("this process has no session with the store; see its log and its events for the cause")
            }
            Self::Hold(left) => write!(
                f,
                "the store grants nothing for another {:.1} s, because it is new or may have lost grants; wait \
                 longer",
                left.as_secs_f64()
            ),
            Self::Failure(error) => write!(f, "the lock may be free, but a request has failed: {error}"),
            Self::NoAnswer => f.write_str(
                "the lock may be free, but the store has not answered yet; allow more time than a round trip, \
                 or check the store and the network",
            ),
            Self::Outage => f.write_str(
                "the lock may be free, but the store does not answer; check the store and the network",
            ),
            Self::Paused => f.write_str(
                "an operator has paused it; wait longer, or resume it with `resume_semaphore` or `hactl permits`",
            ),
            Self::OwnHolder => f.write_str(
                "it is held by this process; wait longer, or release it first if the waiting task holds it",
            ),
            Self::Holder => f.write_str(
                "it is held, or other callers queued earlier; wait longer, or inspect the lock to see its holder",
            ),
        }
    }
}
