//! The entries that a service keeps itself, through `Coordinator::store`.
//!
//! This API is a thin layer over the contract. Unlike a recipe, it can leave the effect of a write
//! unknown, and it outlives the session. These cases check what the caller learns, and that it
//! cannot reach the records of recipes.
//!
//! | file | names begin with | subject |
//! |---|---|---|
//! | [`entries`] | `store::` | reads, writes, isolation and JSON documents |
//! | [`faults`] | `store_doubt::` | lost replies, dropped calls and rollbacks |
//! | [`fence`] | `store_fence::` | writes that a grant guards |
//! | [`watch`] | `store_watch::` | watches across gaps and sessions |

pub(super) mod entries;
pub(super) mod faults;
pub(super) mod fence;
pub(super) mod watch;

use ha_core::Coordinator;
use ha_core::spi::{Collection, Key};
use ha_core::store::Entries;

use crate::fixtures::name;

/// The handle of the collection that these cases write to.
fn entries(node: &Coordinator) -> Entries {
    node.store().collection("c").unwrap()
}

/// The key of an entry of [`entries`], for a session that reads it directly.
fn key(entry: &str) -> Key {
    Collection::parse(&["store", "c"]).unwrap().key(name(entry))
}
