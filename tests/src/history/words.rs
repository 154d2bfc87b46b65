//! The small enums that events contain: kinds, reasons and answers.

use serde::{Deserialize, Serialize};

/// The kind of a grant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Recipe {
    /// A mutex.
    Mutex,
    /// Leadership.
    Election,
    /// A share of a read-write lock or semaphore. A downgrade from writer to reader is recorded as
    /// a new call and a new grant with the same token.
    Shared,
    /// A partition of a group. A fenced partition may be moved by force, so it is recorded as one
    /// share of several.
    Partition,
    /// A claim of an item of a work-set. The call names the set, `jobs`, and the grant names an
    /// item, `jobs/7`. The grant ends when the worker asks to complete the item.
    Claim,
    /// A slot. The call names all slots, `desks`, and the grant names one, `desks/0`.
    Slot,
}

/// Why a holder stopped considering its grant valid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum EndReason {
    /// The holder released or resigned, or dropped the guard.
    Released,
    /// The holder learned that the grant is lost.
    Lost,
    /// The local deadline passed.
    Expired,
    /// The holder's process gave the grant up on purpose: it handed over, became unhealthy or shut
    /// down.
    Yielded,
}

/// Why the store ended a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum SessionEnd {
    /// Its process closed it.
    Closed,
    /// Its deadline passed.
    Expired,
    /// Another process, or an administrator, ended it.
    Ended,
}

/// The state of an election, as an observer sees it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
#[non_exhaustive]
pub enum Sight {
    /// The observer does not know the state at the moment.
    Unknown,
    /// No node leads.
    Vacant,
    /// This node leads.
    Leader {
        /// The term.
        term: u64,
        /// The node.
        node: String,
    },
}

/// The decision of a fenced resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Answer {
    /// The write was applied.
    Accepted,
    /// The write was refused: its token is stale.
    Refused,
    /// The writer received no answer.
    Unknown,
}

/// The part that a fault affects.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Target {
    /// The store, and with it every node.
    Store,
    /// One node, or its connection to the store.
    Node(String),
}

/// The phases of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Phase {
    /// Faults happen. Only the safety invariants apply.
    Safety,
    /// Enough nodes are healthy, and the others stay broken. The liveness invariants apply too.
    Liveness,
}

/// What the simulator's judge has seen of a grant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Tenure {
    /// The core is about to hand it out.
    Granted,
    /// It has stopped being valid since the judge's last look.
    Lost,
}
