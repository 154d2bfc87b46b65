//! One session with the store: opened, renewed, replaced, and closed.
//!
//! A process has one session for all that it holds (R6). The store deletes the entries of a session
//! that is not renewed, so everything a dead process held becomes free at once. This folder keeps
//! the session alive, and ends each grant locally before the store can give it to another process.
//!
//! | file | its job |
//! |---|---|
//! | `connection` | starts the supervisor, and stops it when the last handle is dropped |
//! | `supervisor` | opens a session, keeps it, and opens the next after a loss |
//! | `format`, `registration` | check the namespace, and take the name of the node |
//! | `crashes` | ends the session of a process on the same host when it exits |
//! | `keepalive` | sends renewals and sets the deadline: how a dead or frozen node is noticed |
//! | `proof` | renews a session whose opening is slow |
//! | `timing`, `outages` | say which outage a session survives, and which one it has had |
//! | `lifetime`, `grant` | what a holder sees: a token, validity, and the reason of a loss |
//! | `span` | the validity of a term that two sessions carry |
//! | `bridge` | the validity of a claim that outlasts its session |
//! | `watchdog`, `guarded` | end the grants at the deadline, and the work that they guard |
//! | `shared` | the state that the supervisor shares with the engines |
//! | `running` | counts the servers and runners that a shutdown waits for |
//! | `parts` | keeps the `Closed` of a shutdown from the parts of a service |
//! | `waiting` | lets a change wait through an outage, and says why a call waits |
//! | `failures` | remembers the failures of work for the next process of this node |
//! | `admission` | refuses grants or data to a new process on a store with an unsafe set-up |
//! | `client`, `throttle` | send single requests, and bound how many are under way |
//! | `commands` | the commands of operators, and how this node obeys them |
//! | `health`, `overrun` | notice a service that hangs, and work that outlives its grant |
//! | `stalls` | finds the recipes whose requests do not get through |
//! | `events`, `meters` | report to the service |

mod admission;
pub(crate) mod bridge;
mod client;
pub(crate) mod commands;
mod connection;
pub(crate) mod crashes;
mod events;
pub(crate) mod failures;
pub(crate) mod format;
mod grant;
mod guarded;
mod health;
mod keepalive;
mod lifetime;
mod meters;
mod outages;
mod overrun;
mod parts;
mod predecessor;
mod proof;
pub(crate) mod registration;
mod running;
mod shared;
pub(crate) mod span;
pub(crate) mod stalls;
mod supervisor;
mod throttle;
mod timing;
pub(crate) mod waiting;
mod watchdog;

pub use crate::stored::Kind;
pub use events::{Event, EventObserver, Events};
pub use grant::Grant;
pub use health::Heartbeat;
pub(crate) use health::{Heartbeats, Missed, Monitor};
pub use lifetime::{LossReason, Standing};
pub use overrun::OverrunPolicy;
pub use predecessor::Predecessor;
pub use registration::Death;
pub use stalls::Stall;
pub use timing::Timing;

pub(crate) use admission::{admit, admit_data, has_data};
pub(crate) use client::{Client, Work};
pub(crate) use connection::{Connection, Options};
pub(crate) use events::ObservedBy;
pub(crate) use guarded::{guarded, guarded_as};
pub(crate) use keepalive::Validity;
pub(crate) use lifetime::Lifetime;
pub(crate) use meters::AttemptMeters;
pub(crate) use outages::Outage;
pub(crate) use parts::{as_parts, as_work, unless_stopping};
pub(crate) use running::Counted;
#[cfg(test)]
pub(crate) use shared::Identity;
pub(crate) use shared::{Control, Listener, Shared, Signal, closed};
