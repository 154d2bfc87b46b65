//! Reads the state of a work-set from the store, without the code under test.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use ha_core::spi::Entry;
use ha_core::work_set::{PastAttempt, Settings, Status};
use serde_json::{Value, json};

use crate::sim::recorder::items::{Numbers, claims_in};
use crate::sim::world::cluster::{Cluster, nanos};
use crate::sim::world::node::EPOCH;

/// The collections of a work-set.
const PARTS: [&str; 11] =
    ["item", "ready", "later", "claim", "worker", "idle", "done", "dead", "tally", "control", "rate"];
/// The collections of the queues of keys.
pub(super) const QUEUES: [&str; 6] = ["tail", "page", "turn", "window", "blocked", "interrupted"];

/// A work-set of the workload. An id is the first letter of its name and a number below `ids`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Set {
    pub(super) name: &'static str,
    pub(super) ids: u64,
}

/// The items that exist, by id.
pub(super) type Items = BTreeMap<String, Stored>;

/// An item as it is stored.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Stored {
    pub(super) state: State,
    /// The payload, or the result of a done item. No two calls store the same payload.
    pub(super) payload: u64,
    pub(super) failures: u64,
    pub(super) abandons: u64,
    /// The key, and the place in its queue. A done item has none.
    pub(super) key: Option<String>,
    pub(super) position: u64,
    list: String,
    history: String,
}

/// What the name of a claim list says about its claims.
#[derive(Clone, Copy, Debug)]
pub(super) struct Terms {
    pub(super) is_prefetched: bool,
    pub(super) tolerance: Option<Duration>,
}

/// Times are those of the writer's wall clock, in nanoseconds since the world began.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum State {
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
    pub(super) fn is_open(&self) -> bool {
        matches!(self.state, State::Waiting { .. } | State::Claimed { .. } | State::Unlisted)
    }

    /// Whether the item is open, and does not wait for its key.
    pub(super) fn has_turn(&self) -> bool {
        self.is_open() && !self.list.is_empty()
    }

    pub(super) fn is_suspect(&self) -> bool {
        self.list.ends_with("-s")
    }

    /// The worker that keeps the item. The name of its list begins with a priority and a time.
    pub(super) fn keeper(&self) -> Option<&str> {
        self.list.strip_suffix("-k")?.splitn(3, '-').last()?.rsplit_once('.').map(|(worker, _)| worker)
    }

    pub(super) fn is_survivor(&self) -> bool {
        self.list.ends_with("-v")
    }

    /// The attempt that has ended between `before` and this state, if the history names one.
    pub(super) fn attempt_since(&self, before: &Self) -> Option<PastAttempt> {
        let last =
            |item: &Self| serde_json::from_str::<Vec<PastAttempt>>(&item.history).ok()?.into_iter().next();
        let earlier = last(before).map(|attempt| (attempt.number, attempt.time));
        last(self).filter(|attempt| Some((attempt.number, attempt.time)) != earlier)
    }

    /// Whether the `status` that a caller observed matches this stored state.
    pub(super) fn is(&self, status: Option<&Status>) -> bool {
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
    /// reason, and the payload. With a key, a 2, the key and the position come before them.
    /// With a 3, the number of other turns follows the position.
    fn decode(value: &[u8]) -> Option<Self> {
        let keyed = value.strip_prefix(&[2]).or(value.strip_prefix(&[3]));
        let mut numbers = Numbers(keyed.unwrap_or(value));
        let (key, position) = if keyed.is_some() { (numbers.text(), numbers.next()?) } else { (None, 0) };
        if value[0] == 3 {
            numbers.next();
        }
        let (tag, failures, abandons) = (numbers.nth(1)?, numbers.nth(2)?, numbers.next()?);
        let (time, token) = ((numbers.next()? * 1_000_000).saturating_sub(nanos(EPOCH)), numbers.next()?);
        let (list, reason) = (numbers.text()?, numbers.text()?);
        let payload = serde_json::from_slice::<Option<u64>>(numbers.0).ok()?.unwrap_or(0);
        let state = match (tag, token) {
            (0, _) => State::Waiting { due: time },
            (1, 0) => State::Cancelled,
            (1, _) => State::Done,
            _ => State::Dead { at: time },
        };
        // An open item has its history behind the reason, and a dead one in place of the list.
        let history = if tag == 2 { &list } else { reason.rsplit_once('\u{1e}').unwrap_or_default().1 };
        // A done item has its times there.
        let history = if tag == 1 { String::new() } else { history.to_owned() };
        Some(Self { state, payload, failures, abandons, key, position, list, history })
    }
}

impl Set {
    pub(super) fn id(self, number: u64) -> String {
        format!("{}{number}", &self.name[..1])
    }

    pub(super) fn all_ids(self) -> impl Iterator<Item = String> {
        (0..self.ids).map(move |number| self.id(number))
    }

    pub(super) fn has(self, id: &str) -> bool {
        id.starts_with(&self.name[..1])
    }

    pub(super) fn items(self, cluster: &Cluster) -> Items {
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
                // Only the first item of a queue is in a list.
                None if lists.contains(&item.list) || item.key.is_some() => {}
                None => item.state = State::Unlisted,
            }
            Some((id, item))
        };
        self.entries(cluster, "item").iter().filter_map(read).collect()
    }

    /// The terms of the claim list with this token.
    pub(super) fn terms(self, cluster: &Cluster, token: u64) -> Terms {
        let lists = self.entries(cluster, "claim");
        let list = lists.iter().find(|list| list.created().as_u64() == token);
        // The name ends with the list's number, its `max_abandons`, the prefetch mark, two numbers for the
        // process, and the tolerance.
        let options = list.and_then(|list| list.key().name().as_str().rsplit(['.', ',']).next());
        let option = |at| u64::from_str_radix(options?.split('-').nth(at)?, 16).ok();
        Terms { is_prefetched: option(2) == Some(1), tolerance: option(5).map(Duration::from_millis) }
    }

    pub(super) fn has_worker(self, cluster: &Cluster, name: &str) -> bool {
        self.entries(cluster, "worker").iter().any(|entry| entry.key().name().as_str() == name)
    }

    pub(super) fn settings(self, cluster: &Cluster) -> Settings {
        serde_json::from_value(self.fields(cluster)).expect("the settings can be decoded")
    }

    /// The limit of `key`, if a limit was ever set.
    pub(super) fn key_limit(self, cluster: &Cluster, key: &str) -> Option<u64> {
        let fields = self.fields(cluster);
        Some(fields.get("key_limits")?[key].as_u64().or(fields["default_key_limit"].as_u64()).unwrap_or(1))
    }

    fn fields(self, cluster: &Cluster) -> Value {
        let control = self.entries(cluster, "control");
        let entry = control.iter().find(|entry| entry.key().name().as_str() == "settings");
        let Some(entry) = entry else { return json!({}) };
        let mut fields: Value = serde_json::from_slice(entry.value()).expect("the settings are JSON");
        // The usual fields may have a sentence that stops older workers.
        if let Some(extended) = fields.get_mut("extended") {
            return extended.take();
        }
        if fields["max_running"].is_string() {
            fields["max_running"] = fields["max_running_with_keys"].take();
        }
        fields
    }

    /// The keys of all entries.
    pub(super) fn keys(self, cluster: &Cluster) -> Vec<String> {
        PARTS.iter().flat_map(|part| self.entries(cluster, part)).map(|it| it.key().to_string()).collect()
    }

    pub(super) fn entries(self, cluster: &Cluster, part: &str) -> Vec<Entry> {
        let mut entries = cluster.stored(&["work", self.name, part]);
        entries.extend(cluster.stored(&["work", self.name, "keyed", part]));
        entries
    }
}
