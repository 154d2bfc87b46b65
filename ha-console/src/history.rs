//! The timeline: ownership changes of the last hour, and the periods that the console missed.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use ha_core::election::Predecessor;
use ha_core::inspect::Kind;
use serde::Serialize;
use serde_json::json;
use serde_json::value::{RawValue, to_raw_value};

use crate::thing::{Facts, Grant, Part};

/// How long an event is kept: an hour, in milliseconds.
const KEPT_FOR: u64 = 60 * 60 * 1_000;
/// The maximum size of each log, as JSON. That is about 15,000 events.
const LOG_BYTES: usize = 2 * 1024 * 1024;
/// The maximum number of locks that an event names. The rest are only counted.
const NAMES_MAX: usize = 5;

/// What happened to a grant. Losses sort first, because they happen first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
enum Verb {
    /// The leader crashed, froze or was cut off.
    Lost,
    /// The leader resigned or handed over.
    Released,
    /// The store does not record how it ended.
    Ended,
    /// The store no longer shows the leader, which may lead through its other store.
    Unseen,
    /// The store shows that leader again, in the same term.
    Seen,
    Got,
}

/// The fields shared by all changes that are grouped into one event.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Subject {
    verb: Verb,
    node: Arc<str>,
    /// The previous holder.
    from: Option<Arc<str>>,
    /// `None` for locks, because a node can acquire thousands in one round.
    name: Option<Arc<str>>,
}

#[derive(Debug, Default)]
struct Details {
    names: Vec<Arc<str>>,
    count: usize,
    parts: Vec<u32>,
    token: u64,
    /// The node that reported the crash of the holder.
    reported_by: Option<Arc<str>>,
}

/// The changes found in one round of a reader.
#[derive(Debug)]
pub(crate) struct Changes {
    kind: Kind,
    events: BTreeMap<Subject, Details>,
}

/// The last holder of each part of an object. A part is often vacant between two holders.
pub(crate) type LastHolders = BTreeMap<Part, Arc<str>>;

impl Changes {
    pub(crate) fn new(kind: Kind) -> Self {
        Self { kind, events: BTreeMap::new() }
    }

    /// Records how the object `name` changed between two reads.
    pub(crate) fn compare(&mut self, name: &Arc<str>, old: &Facts, new: &Facts, last: &mut LastHolders) {
        // A run that drops out of its job's history ended long ago.
        if self.kind != Kind::Job {
            for grant in old.grants.difference(&new.grants) {
                let verb = match &new.last_term {
                    Some(Predecessor::Vanished { node }) if **node == *grant.node => Verb::Lost,
                    Some(Predecessor::Released { node }) if **node == *grant.node => Verb::Released,
                    _ => Verb::Ended,
                };
                let crash = new.crash.clone().filter(|(token, _)| *token == grant.token);
                self.note(verb, name, grant, None).reported_by = crash.map(|(_, node)| node);
                if grant.part != Part::Shared {
                    last.insert(grant.part, Arc::clone(&grant.node));
                }
            }
        }
        if old.is_in_doubt != new.is_in_doubt {
            let verb = if new.is_in_doubt { Verb::Unseen } else { Verb::Seen };
            for grant in old.grants.intersection(&new.grants) {
                self.note(verb, name, grant, None);
            }
        }
        for grant in new.grants.difference(&old.grants) {
            self.note(Verb::Got, name, grant, last.remove(&grant.part).filter(|from| *from != grant.node));
        }
    }

    fn note(&mut self, verb: Verb, name: &Arc<str>, grant: &Grant, from: Option<Arc<str>>) -> &mut Details {
        let own = (self.kind != Kind::Lock).then(|| Arc::clone(name));
        let subject = Subject { verb, node: Arc::clone(&grant.node), from, name: own };
        let details = self.events.entry(subject).or_default();
        if details.names.len() < NAMES_MAX && !details.names.contains(name) {
            details.names.push(Arc::clone(name));
        }
        if let Part::Numbered(number) = grant.part {
            details.parts.push(number);
        }
        details.count += 1;
        details.token = grant.token;
        details
    }
}

/// Why the console has no data on a kind for some period.
#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Gap {
    /// The store did not respond, or this process was not running.
    Away,
    /// No browser was open.
    Unwatched,
}

/// The events of the last hour. Nodes and elections have a separate log, so that busy locks do not
/// evict their events.
#[derive(Debug)]
pub(crate) struct History {
    logs: [Log; 2],
}

/// How far a browser has read each log.
pub(crate) type Cursor = [usize; 2];

#[derive(Debug, Default)]
struct Log {
    /// Each event with its time.
    events: VecDeque<(u64, Box<RawValue>)>,
    dropped: usize,
    bytes: usize,
    /// The log is complete after this time.
    horizon: u64,
}

impl History {
    pub(crate) fn new(now: u64) -> Self {
        Self { logs: [(); 2].map(|()| Log { horizon: now, ..Log::default() }) }
    }

    pub(crate) fn record(&mut self, now: u64, changes: Changes) {
        let Changes { kind, events } = changes;
        for (Subject { verb, node, from, .. }, details) in events {
            let Details { names, count, parts, token, reported_by } = details;
            let names: Vec<&str> = names.iter().map(AsRef::as_ref).collect();
            let event = json!({
                "at": now, "kind": kind, "verb": verb, "node": &*node, "from": from.as_deref(),
                "names": names, "count": count, "parts": parts, "token": token.to_string(),
                "reported_by": reported_by.as_deref(),
            });
            self.log_of(kind).push(now, &event);
        }
        self.logs.iter_mut().for_each(|log| log.trim(now));
    }

    pub(crate) fn record_gap(&mut self, kind: Kind, since: u64, now: u64, why: Gap) {
        self.log_of(kind).push(now, &json!({ "at": now, "kind": kind, "since": since, "why": why }));
    }

    /// Returns up to `most` events of each log after `cursor`, and advances the cursor.
    pub(crate) fn read(&self, cursor: &mut Cursor, most: usize) -> Vec<&RawValue> {
        let mut events = Vec::new();
        for (log, next) in self.logs.iter().zip(cursor) {
            let first = next.saturating_sub(log.dropped);
            let end = log.events.len().min(first + most);
            events.extend(log.events.range(first..end).map(|(_, event)| &**event));
            *next = log.dropped + end;
        }
        events
    }

    pub(crate) fn is_read(&self, cursor: Cursor) -> bool {
        self.logs.iter().zip(cursor).all(|(log, next)| next == log.dropped + log.events.len())
    }

    /// The times since which the logs are complete: for nodes and elections, and for the rest.
    pub(crate) fn horizons(&self) -> [u64; 2] {
        self.logs.each_ref().map(|log| log.horizon)
    }

    fn log_of(&mut self, kind: Kind) -> &mut Log {
        &mut self.logs[usize::from(!is_always_watched(kind))]
    }
}

impl Log {
    fn push(&mut self, now: u64, event: &serde_json::Value) {
        let event = to_raw_value(event).unwrap_or_default();
        self.bytes += event.get().len();
        self.events.push_back((now, event));
    }

    fn trim(&mut self, now: u64) {
        self.horizon = self.horizon.max(now.saturating_sub(KEPT_FOR));
        while let Some((at, event)) = self.events.front()
            && (*at < self.horizon || self.bytes > LOG_BYTES)
        {
            self.horizon = self.horizon.max(*at);
            self.bytes -= event.get().len();
            self.dropped += 1;
            self.events.pop_front();
        }
    }
}

/// Whether the console reads this kind even when no browser is open.
pub(crate) fn is_always_watched(kind: Kind) -> bool {
    matches!(kind, Kind::Node | Kind::Election)
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;
    use crate::thing::Pair;

    fn held(node: &str, part: Part, token: u64) -> Facts {
        Facts::of([Grant { node: node.into(), part, token }])
    }

    /// Records one round for each transition between consecutive states.
    fn play(history: &mut History, now: u64, kind: Kind, states: &[Facts]) {
        let mut last = LastHolders::new();
        for pair in states.windows(2) {
            let mut changes = Changes::new(kind);
            changes.compare(&"x".into(), &pair[0], &pair[1], &mut last);
            history.record(now, changes);
        }
    }

    fn events(history: &History, fields: &[&str]) -> Value {
        let events = history.read(&mut Cursor::default(), 1_000_000).into_iter();
        let events = events.map(|event| serde_json::from_str::<Value>(event.get()).unwrap());
        events.map(|event| fields.iter().map(|field| event[field].clone()).collect::<Value>()).collect()
    }

    #[test]
    fn a_successor_names_its_predecessor_also_after_a_vacancy() {
        let mut history = History::new(0);
        let vacant =
            Facts { last_term: Some(Predecessor::Vanished { node: "a".into() }), ..Facts::default() };
        play(
            &mut history,
            1,
            Kind::Election,
            &[held("a", Part::Whole, 1), vacant, held("b", Part::Whole, 2)],
        );
        let expected = json!([["a", "lost", null], ["b", "got", "a"]]);
        assert_eq!(events(&history, &["node", "verb", "from"]), expected);
    }

    #[test]
    fn a_leader_that_crashed_has_the_node_that_reported_it() {
        let mut history = History::new(0);
        let after_crash =
            |node, token| Facts { crash: Some((1, "c".into())), ..held(node, Part::Whole, token) };
        play(
            &mut history,
            1,
            Kind::Election,
            &[held("a", Part::Whole, 1), after_crash("b", 2), after_crash("a", 3)],
        );
        let expected = json!([["a", "c"], ["b", null], ["b", null], ["a", null]]);
        assert_eq!(events(&history, &["node", "reported_by"]), expected);
    }

    /// The events of an election on two stores whose leader `a` has term 5 before these reads.
    fn after_term_on_two_stores<const N: usize>(reads: [Facts; N]) -> Value {
        let mut states = vec![paired(held("a", Part::Whole, 5), 4)];
        for mut facts in reads {
            facts.keep_open_term(states.last().unwrap());
            states.push(facts);
        }
        let mut history = History::new(0);
        play(&mut history, 1, Kind::Election, &states);
        events(&history, &["node", "verb"])
    }

    fn paired(facts: Facts, ended: u64) -> Facts {
        Facts { pair: Some(Pair { possible_term: None, ended: Some(ended) }), ..facts }
    }

    #[test]
    fn a_term_on_two_stores_outlasts_a_store_that_is_emptied_or_rolled_back() {
        let (emptied, rolled_back) = (Facts::default(), paired(Facts::default(), 3));
        let events = after_term_on_two_stores([emptied, rolled_back, paired(held("a", Part::Whole, 5), 4)]);
        assert_eq!(events, json!([["a", "unseen"], ["a", "seen"]]));
    }

    #[test]
    fn a_term_in_doubt_ends_with_its_record_or_with_a_successor() {
        let doubt = || paired(Facts::default(), 4);
        let events = after_term_on_two_stores([doubt(), paired(Facts::default(), 5)]);
        assert_eq!(events, json!([["a", "unseen"], ["a", "ended"]]));
        let events = after_term_on_two_stores([doubt(), paired(held("b", Part::Whole, 6), 5)]);
        assert_eq!(events, json!([["a", "unseen"], ["a", "ended"], ["b", "got"]]));
    }

    #[test]
    fn a_shared_grant_is_not_handed_over() {
        let mut history = History::new(0);
        play(&mut history, 1, Kind::Lock, &[held("b", Part::Shared, 1), held("a", Part::Shared, 2)]);
        let expected = json!([["b", "ended", null], ["a", "got", null]]);
        assert_eq!(events(&history, &["node", "verb", "from"]), expected);
    }

    #[test]
    fn many_locks_of_one_node_are_one_event() {
        let (mut history, mut changes) = (History::new(0), Changes::new(Kind::Lock));
        for number in 0..100 {
            let (name, now) = (number.to_string().into(), held("a", Part::Whole, number));
            changes.compare(&name, &Facts::default(), &now, &mut LastHolders::new());
        }
        history.record(1, changes);
        assert_eq!(events(&history, &["count", "names"]), json!([[100, ["0", "1", "2", "3", "4"]]]));
    }

    #[test]
    fn an_event_is_kept_for_an_hour() {
        let mut history = History::new(0);
        play(&mut history, 5, Kind::Node, &[Facts::default(), held("a", Part::Shared, 1)]);
        history.record(5 + KEPT_FOR, Changes::new(Kind::Node));
        assert_eq!(events(&history, &["at"]), json!([[5]]));
        history.record(6 + KEPT_FOR, Changes::new(Kind::Node));
        assert_eq!((events(&history, &["at"]), history.horizons()), (json!([]), [6, 6]));
    }

    #[test]
    fn busy_locks_move_their_own_horizon_and_keep_the_events_of_nodes() {
        let mut history = History::new(0);
        play(&mut history, 1, Kind::Node, &[Facts::default(), held("a", Part::Shared, 1)]);
        let node = "n".repeat(LOG_BYTES / 8);
        for now in 2..20 {
            play(&mut history, now, Kind::Lock, &[Facts::default(), held(&node, Part::Whole, now)]);
        }
        assert_eq!(events(&history, &["at"]), json!([[1], [13], [14], [15], [16], [17], [18], [19]]));
        assert_eq!(history.horizons(), [0, 12]);
    }
}
