//! Reads the items and queues of the work-set from the store, without the code under test.

use std::collections::{BTreeMap, BTreeSet};

use ha_core::spi::{Collection, Entry, SessionId};

use super::NAME;
use crate::sim::recorder::items::{Numbers, claims_in};
use crate::sim::world::cluster::{Cluster, NAMESPACE};

/// The collections of the queues.
pub(super) const QUEUES: [&str; 5] = ["tail", "page", "turn", "blocked", "interrupted"];

/// An item that has a key. A done item has none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Keyed {
    pub(super) key: String,
    pub(super) position: u64,
    pub(super) state: State,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    Waiting,
    Claimed,
    Dead,
}

/// The items that have a key, by id.
pub(super) fn items(cluster: &Cluster) -> BTreeMap<String, Keyed> {
    let claimed: BTreeSet<_> =
        entries(cluster, "claim").iter().flat_map(|it| claims_in(it.value())).collect();
    // Fields: key, position, format, state, priority, three counters, time, token, list.
    let decode = |entry: &Entry| {
        let (id, mut numbers) = (entry.key().name().to_string(), Numbers(entry.value().strip_prefix(&[2])?));
        let (key, position, tag) = (numbers.text()?, numbers.next()?, numbers.nth(1)?);
        numbers.nth(5)?;
        let state = match tag {
            0 if claimed.contains(&(numbers.text()?, id.clone())) => State::Claimed,
            0 => State::Waiting,
            _ => State::Dead,
        };
        Some((id, Keyed { key, position, state }))
    };
    entries(cluster, "item").iter().filter_map(decode).collect()
}

/// Whether `session` still has its entry as a worker.
pub(super) fn is_worker(cluster: &Cluster, session: &SessionId) -> bool {
    all(cluster, &["work", NAME, "worker"]).iter().any(|entry| entry.owner() == Some(session))
}

pub(super) fn entries(cluster: &Cluster, part: &str) -> Vec<Entry> {
    all(cluster, &["work", NAME, "keyed", part])
}

fn all(cluster: &Cluster, segments: &[&str]) -> Vec<Entry> {
    let entries = |collection| cluster.server.memory().entries(NAMESPACE, &collection);
    Collection::parse(segments).map_or_else(|_| Vec::new(), entries)
}
