//! The contract of a backend, judged through `ha_core::spi` alone.
//!
//! These cases open sessions on the backend, and commit, list and watch directly. No coordinator or
//! recipe takes part. If you write a backend, make these cases pass first: a failure here points at
//! one method of the backend, and every recipe depends on them.
//!
//! | file | names begin with | subject |
//! |---|---|---|
//! | [`guards`] | `guards::` | each guard, admitted and refused |
//! | [`incarnations`] | `incarnations::` | stamps of entries that were deleted and created again |
//! | [`txn`] | `txn::` | atomicity, revisions and limits of transactions |
//! | [`reads`] | `reads::` | listings and read-backs |
//! | [`names`] | `names::` | awkward names and values |
//! | [`collections`] | `collections::` | finding collections by a prefix |
//! | [`clock`] | `clock::` | the clock of the store |
//! | [`sessions`] | `sessions::` | owned entries, closing, ending, observers |
//! | [`expiry`] | `expiry::` | sessions that are not renewed |
//! | [`watch`] | `watch::` | snapshots, changes, gaps and slow consumers |
//! | [`exactly_once`] | `exactly_once::` | lost requests, lost replies and dropped commits |
//! | [`rollback`] | `discontinuity::` | generations, and the hold after a rollback |

pub(super) mod clock;
pub(super) mod collections;
pub(super) mod exactly_once;
pub(super) mod expiry;
pub(super) mod guards;
pub(super) mod incarnations;
pub(super) mod names;
pub(super) mod reads;
pub(super) mod rollback;
pub(super) mod sessions;
pub(super) mod txn;
pub(super) mod watch;

use ha_core::spi::{Session, Stamp, Txn};

use crate::verbs::{Verbs, only_stamp};

/// Deletes the entry of `stamp`.
async fn delete(session: &dyn Session, stamp: &Stamp) {
    session.apply(Txn::new().delete(stamp.clone())).await;
}

/// Updates the entry of `stamp`, and returns its new stamp.
async fn update(session: &dyn Session, stamp: &Stamp, value: &str) -> Stamp {
    only_stamp(session.apply(Txn::new().update(stamp.clone(), value.to_owned())).await)
}
