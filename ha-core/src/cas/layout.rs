//! The little that this backend knows about the entries of the layers above it.
//!
//! Safety depends on none of it. The scenarios of the suite fail if a recipe changes these names.

use std::collections::BTreeMap;

use serde::Deserialize;

use super::state::State;
use crate::spi::{Entry, Key};

/// The leaders are shown with every write, so their number is limited.
const LEADERS_MAX: usize = 100;

/// Whether `key` is a record of the toolkit itself, such as a pause or the last run of a job.
pub(super) fn is_bookkeeping(key: &Key) -> bool {
    key.collection().segments().first().is_some_and(|kind| ["_ha", "job"].contains(&kind.as_str()))
}

/// Whether `key` is the plan of partitions, which each step of their assignor writes.
pub(super) fn is_plan(key: &Key) -> bool {
    let [kind, _, part] = key.collection().segments() else { return false };
    kind.as_str() == "partition" && part.as_str() == "plan"
}

/// Whether `key` belongs to the registration of a node, which each new process writes.
pub(super) fn is_of_node(key: &Key) -> bool {
    key.collection().segments().first().is_some_and(|kind| kind.as_str() == "_ha")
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

    let [kind, election, _] = entry.key().collection().segments() else { return None };
    if kind.as_str() != "election" || entry.key().name().as_str() != "leader" {
        return None;
    }
    let Leader { node } = serde_json::from_slice(entry.value()).ok()?;
    Some((election.as_str().to_owned(), node))
}
