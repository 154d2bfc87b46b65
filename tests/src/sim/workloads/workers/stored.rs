//! Reads the state of a work-set from the store, without the code under test.

use std::collections::{BTreeMap, BTreeSet};

use ha_core::spi::{Collection, Entry};
use ha_core::work_set::{Settings, Status};

use crate::sim::recorder::items::{Numbers, claims_in};
use crate::sim::world::cluster::{Cluster, NAMESPACE, nanos};
use crate::sim::world::node::EPOCH;

/// The collections of a work-set.
const PARTS: [&str; 11] =
    ["item", "ready", "later", "claim", "worker", "idle", "done", "dead", "tally", "control", "rate"];

/// A work-set of the workload. No two sets share an id.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Set {
    pub(crate) name: &'static str,
    pub(crate) ids: &'static [&'static str],
}

/// An item as it is stored.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Stored {
    pub(crate) state: State,
    /// The payload, or the result of a done item. No two calls store the same payload.
    pub(crate) payload: u64,
    pub(crate) failures: u64,
    pub(crate) abandons: u64,
    list: String,
}

/// Times are those of the writer's wall clock, in nanoseconds since the world began.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum State {
    #[default]
    Gone,
    Waiting {
        due: u64,
    },
    Claimed {
        token: u64,
    },
    /// The item is open, but its list is gone. No worker can find it.
    Unlisted,
    Done,
    Cancelled,
    Dead {
        at: u64,
    },
}

impl Stored {
    pub(crate) fn is_open(&self) -> bool {
        matches!(self.state, State::Waiting { .. } | State::Claimed { .. } | State::Unlisted)
    }

    pub(crate) fn is_suspect(&self) -> bool {
        self.list.ends_with("-s")
    }

    /// The worker that keeps the item. The name of its list begins with a priority and a time.
    pub(crate) fn keeper(&self) -> Option<&str> {
        self.list.strip_suffix("-k")?.splitn(3, '-').last()?.rsplit_once('.').map(|(worker, _)| worker)
    }

    pub(crate) fn is_survivor(&self) -> bool {
        self.list.ends_with("-v")
    }

    /// Whether the `status` that a caller observed matches this stored state.
    pub(crate) fn is(&self, status: Option<&Status>) -> bool {
        match (self.state, status) {
            (State::Done, Some(Status::Done(result))) => result.decode::<u64>().ok() == Some(self.payload),
            (State::Gone, None)
            | (State::Waiting { .. }, Some(Status::Ready))
            | (State::Claimed { .. }, Some(Status::Claimed))
            | (State::Cancelled, Some(Status::Cancelled))
            | (State::Dead { .. }, Some(Status::Dead(_))) => true,
            _ => false,
        }
    }

    /// The fields are: format, state, priority, three counters, a time, a token, the list, the
    /// reason, and the payload.
    fn decode(value: &[u8]) -> Option<Self> {
        let mut numbers = Numbers(value);
        let (tag, failures, abandons) = (numbers.nth(1)?, numbers.nth(2)?, numbers.next()?);
        let (time, token) = ((numbers.next()? * 1_000_000).saturating_sub(nanos(EPOCH)), numbers.next()?);
        let (list, _reason) = (numbers.text()?, numbers.text()?);
        let payload = serde_json::from_slice::<Option<u64>>(numbers.0).ok()?.unwrap_or(0);
        let state = match (tag, token) {
            (0, _) => State::Waiting { due: time },
            (1, 0) => State::Cancelled,
            (1, _) => State::Done,
            _ => State::Dead { at: time },
        };
        Some(Self { state, payload, failures, abandons, list })
    }
}

impl Set {
    /// The items that exist, by id.
    pub(crate) fn items(self, cluster: &Cluster) -> BTreeMap<String, Stored> {
        let name = |entry: &Entry| entry.key().name().to_string();
        let lists: BTreeSet<String> =
            self.entries(cluster, "ready").iter().chain(&self.entries(cluster, "later")).map(name).collect();
        let mut tokens = BTreeMap::new();
        for entry in self.entries(cluster, "claim") {
            tokens.extend(claims_in(entry.value()).into_iter().map(|it| (it, entry.created().as_u64())));
        }
        let read = |entry: &Entry| {
            let (id, mut item) = (name(entry), Stored::decode(entry.value())?);
            match tokens.get(&(item.list.clone(), id.clone())) {
                _ if !item.is_open() => {}
                Some(token) => item.state = State::Claimed { token: *token },
                None if lists.contains(&item.list) => {}
                None => item.state = State::Unlisted,
            }
            Some((id, item))
        };
        self.entries(cluster, "item").iter().filter_map(read).collect()
    }

    /// Whether the claim list with this token belongs to a runner that prefetches.
    pub(crate) fn is_prefetched(self, cluster: &Cluster, token: u64) -> bool {
        let lists = self.entries(cluster, "claim");
        let list = lists.iter().find(|list| list.created().as_u64() == token);
        // The name ends with the list's number, its `max_abandons` and the prefetch mark.
        let options = list.and_then(|list| list.key().name().as_str().rsplit('.').next());
        options.is_some_and(|options| options.split('-').count() == 3)
    }

    pub(crate) fn has_worker(self, cluster: &Cluster, name: &str) -> bool {
        self.entries(cluster, "worker").iter().any(|entry| entry.key().name().as_str() == name)
    }

    pub(crate) fn settings(self, cluster: &Cluster) -> Settings {
        let control = self.entries(cluster, "control");
        let entry = control.iter().find(|entry| entry.key().name().as_str() == "settings");
        entry.and_then(|entry| serde_json::from_slice(entry.value()).ok()).unwrap_or_default()
    }

    /// The keys of all entries.
    pub(crate) fn keys(self, cluster: &Cluster) -> Vec<String> {
        PARTS.iter().flat_map(|part| self.entries(cluster, part)).map(|it| it.key().to_string()).collect()
    }

    fn entries(self, cluster: &Cluster, part: &str) -> Vec<Entry> {
        let collection = Collection::parse(&["work", self.name, part]);
        collection.map_or_else(|_| Vec::new(), |it| cluster.server.memory().entries(NAMESPACE, &it))
    }
}
