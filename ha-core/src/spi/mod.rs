//! The contract between the toolkit and a backend.
//!
//! Implementors write [`Backend`] and [`Session`]; recipes use them; nothing here knows a recipe. The conformance suite
//! (crate `ha-conformance`) states the contract as cases and judges any implementation; the in-memory backend
//! is its executable specification.
//!
//! # What a backend has to notice
//!
//! The core survives a store that forgets, a session that is granted less than before, and reads from a
//! server that was replaced, as long as the answers say so. These faults it cannot see. A backend that
//! stays silent about one of them lets two holders in; the simulation shows each.
//!
//! | fault | what the backend does |
//! |---|---|
//! | The store has lost data that it acknowledged: the latest commits, one key, or one of several keys that only make sense together | It reports a new generation in its [`Lineage`], with a hold. The core then looks for each grant, and gives up those that are gone |
//! | The client reaches a server that was replaced, or one that the others have left | It answers no [`renew`](Session::renew) from there. A listing is allowed if it carries the old generation and is not older than what the session has seen |
//! | The authority grants the session a shorter ttl, for example after a reconnect | [`Session::ttl`] is shorter before the next renewal is answered. If the authority breaks what an earlier answer promised, the backend ends the session |
//! | Another store answers at the same address | It compares an identity of the store at each connect, and ends the session if that differs |

mod backend;
mod capabilities;
mod check;
mod collections;
mod entry;
mod page;
mod session;
mod take;
mod txn;
mod watch;

pub use backend::{Backend, SessionRequest};
pub use capabilities::{Capabilities, Scope};
pub use collections::{CollectionNames, CollectionPage, Cursor};
pub use entry::{Entry, Naming, Revision, SessionId, Stamp};
pub use page::{Listing, Order, Page};
pub use session::{Renewal, Session};
pub(crate) use take::Choice;
pub use take::{Reads, Take, Wanted};
pub use txn::{Committed, Conflict, Guard, Operation, Outcome, ReadBack, Txn};
pub use watch::{Change, WatchEvent, WatchStream, WatchTarget};

pub use crate::lineage::Lineage;
pub use crate::names::{Collection, Key, Name};
pub use crate::visible::Visible;
