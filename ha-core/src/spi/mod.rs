//! The contract between the toolkit and a backend.
//!
//! A backend implements two traits. [`Backend`] states its [`Capabilities`] and opens sessions. A
//! [`Session`] commits guarded transactions ([`Txn`]), reads collections in pages ([`Page`]) and
//! watches them ([`WatchStream`]). Recipes use only these calls, and the contract depends on no
//! recipe.
//!
//! The crate `ha-conformance` states the contract as test cases, which run against any backend. The
//! [in-memory backend](crate::memory) is its executable specification. The [kit](crate::backend)
//! has the parts that most backends need.
//!
//! # Faults that a backend must detect
//!
//! The core survives a store that loses data, a ttl that shrinks, and reads from a replaced server.
//! But it cannot detect these faults itself: the backend must report them. A backend that hides one
//! of them admits two holders, as the simulation shows for each.
//!
//! | fault | what the backend does |
//! |---|---|
//! | The store has lost acknowledged data: the latest commits, one key, or one of several keys that belong together | It reports a new generation with a hold in its [`Lineage`]. The core then looks up each grant, and gives up those that are gone |
//! | The client reaches a server that was replaced, or that the other servers have left | It lets no [`renew`](Session::renew) succeed there. A listing is allowed if it carries the old generation and is not older than what the session has seen |
//! | The authority grants the session a shorter ttl, for example after a reconnect | It shortens [`Session::ttl`] before it answers the next renewal. If the authority breaks the promise of an earlier answer, the backend ends the session |
//! | Another store answers at the same address | It compares an identity of the store at each connect, and ends the session if that differs |

mod backend;
mod capabilities;
mod clock;
mod condition;
mod entry;
mod moving;
mod read;
mod risk;
mod session;
mod take;
mod txn;
mod watch;

pub use backend::{Backend, SessionRequest, TokenBase};
pub use capabilities::{Capabilities, Scope};
pub use clock::ClockReading;
pub use condition::StoreCondition;
pub use entry::{Entry, Naming, Revision, SessionId, Stamp};
pub use moving::{Creations, MoveHooks, OpenSession, StoreSnapshot};
pub use read::{CollectionNames, CollectionPage, Cursor, Listing, Order, Page};
pub use risk::{Risk, RiskKind};
pub use session::{Renewal, Session};
pub(crate) use take::Choice;
pub use take::{Reads, Take, Wanted};
pub use txn::{Committed, Conflict, Guard, Operation, Outcome, ReadBack, Txn};
pub use watch::{Change, WatchEvent, WatchStream, WatchTarget};

pub use crate::lineage::Lineage;
pub use crate::names::{Collection, Key, Name};
pub use crate::visible::Visible;
