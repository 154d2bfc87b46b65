//! The little that this backend knows about the entries of the layers above it.
//!
//! Safety depends on none of it.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::state::State;
use crate::spi::{Entry, Key};
use crate::stored::Kind;
use crate::stored::parts::{LEADER, PLAN};

/// The leaders are shown with every write, so their number is limited.
const LEADERS_MAX: usize = 100;

/// Whether `key` is a record of the toolkit itself, such as a pause or the last run of a job.
pub(super) fn is_bookkeeping(key: &Key) -> bool {
    is_of_node(key) || Kind::Job.has(key.collection())
}

/// Whether `key` is the plan of partitions, which each step of their assignor writes.
pub(super) fn is_plan(key: &Key) -> bool {
    let [_, _, part] = key.collection().segments() else { return false };
    Kind::Partitions.has(key.collection()) && part.as_str() == PLAN
}

/// Whether `key` belongs to the registration of a node, which each new process writes.
pub(super) fn is_of_node(key: &Key) -> bool {
    Kind::Node.has(key.collection())
}

/// The node that leads each election.
pub(super) fn leaders(state: &State) -> BTreeMap<String, String> {
    state.tables.entries().filter_map(leader).take(LEADERS_MAX).collect()
}

fn leader(entry: &Entry) -> Option<(String, String)> {
    #[derive(Deserialize)]
    struct Leader {
        node: String,
    }

    let [_, election, _] = entry.key().collection().segments() else { return None };
    if !Kind::Election.has(entry.key().collection()) || entry.key().name().as_str() != LEADER {
        return None;
    }
    let Leader { node } = serde_json::from_slice(entry.value()).ok()?;
    Some((election.as_str().to_owned(), node))
}
