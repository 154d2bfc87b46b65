//! The readers' copy of the store, and the updates that each browser has yet to receive.
//!
//! Each browser has a set of pending names instead of a message queue. A slow browser therefore
//! skips intermediate states and does not delay other browsers.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use ha_core::inspect::{Kind, Problem};
use ha_core::steer::Command;
use serde::Serialize;
use serde_json::value::RawValue;

use crate::history::{Changes, Cursor, Gap, History, is_always_watched};
use crate::problems::{ProblemList, Subject};

/// The kinds that the console shows.
pub(crate) const KINDS: [Kind; 10] = [
    Kind::Node,
    Kind::Election,
    Kind::Lock,
    Kind::Partitions,
    Kind::WorkSet,
    Kind::Job,
    Kind::Group,
    Kind::Slots,
    Kind::Registry,
    Kind::RateLimit,
];

/// The limit on object data per frame, so that a page parses a frame within milliseconds.
const FRAME_BYTES: usize = 128 * 1024;
const FRAME_EVENTS: usize = 500;
/// The maximum number of objects whose problems are in one frame.
const FRAME_PROBLEMS: usize = 500;
/// A browser has stopped reading if its pending names outnumber the objects by this many.
const BEHIND_MAX: usize = 50_000;
/// The maximum number of visible objects per page that are read in every round.
const ON_SCREEN_MAX: usize = 200;
/// How long reading continues after the last browser leaves, in milliseconds. It may be reloading.
const LINGER: u64 = 5_000;
/// A longer time between two rounds, in milliseconds, counts as a gap: the store was slow, or this
/// process was not running.
const SILENCE_MAX: u64 = 10_000;

/// A page that has not polled for this many milliseconds is considered closed.
const POLL_MAX: u64 = 10_000;
/// The maximum number of polling pages. A new one evicts the page that polled least recently.
const PAGES_MAX: usize = 256;

type Key = (Kind, Arc<str>);

#[derive(Debug)]
pub(crate) struct Mirror {
    things: BTreeMap<Key, Box<RawValue>>,
    coverage: BTreeMap<Kind, Coverage>,
    problems: ProblemList,
    /// How current `problems` is.
    check: Coverage,
    commands: Vec<Command>,
    history: History,
    browsers: BTreeMap<u64, Browser>,
    browsers_so_far: u64,
    last_browser_left: Option<u64>,
}

/// How current the console's data on one kind is, or its list of problems.
#[derive(Debug, Serialize)]
struct Coverage {
    state: State,
    /// When the last successful round ended, or when the console started.
    read_at: u64,
    /// Why the last round failed.
    problem: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
enum State {
    Unwatched,
    /// Some objects have not been read since startup, or since the last gap.
    Loading,
    Live,
    Away,
}

#[derive(Debug)]
struct Browser {
    lacks: BTreeSet<Key>,
    lacks_problems: BTreeSet<Subject>,
    cursor: Cursor,
    on_screen: Vec<(Kind, String)>,
    /// When it last polled. `None` for a stream, which is removed when its connection ends.
    polled_at: Option<u64>,
}

/// The result of one round of a reader.
#[derive(Debug)]
pub(crate) struct Round {
    pub(crate) kind: Kind,
    /// `None` for an object that no longer exists.
    pub(crate) things: Vec<(Arc<str>, Option<Box<RawValue>>)>,
    /// The objects whose problems differ from those of their previous read.
    pub(crate) problems: Vec<(Arc<str>, Vec<Problem>)>,
    pub(crate) changes: Changes,
    pub(crate) is_loading: bool,
}

/// One message to a browser.
#[derive(Debug, Serialize)]
pub(crate) struct Frame<'a> {
    things: Vec<(Kind, String, Option<&'a RawValue>)>,
    /// All problems of each subject whose problems have changed.
    problems: Vec<(Option<Kind>, String, &'a [Problem])>,
    events: Vec<&'a RawValue>,
    horizons: [u64; 2],
    coverage: &'a BTreeMap<Kind, Coverage>,
    check: &'a Coverage,
    commands: &'a [Command],
    /// Whether the browser is up to date after this frame.
    pub(crate) is_complete: bool,
}

// Methods used by the readers.
impl Mirror {
    pub(crate) fn new(now: u64) -> Self {
        let coverage = |kind| {
            let state = if is_always_watched(kind) { State::Loading } else { State::Unwatched };
            (kind, Coverage { state, read_at: now, problem: None })
        };
        Self {
            things: BTreeMap::new(),
            coverage: KINDS.map(coverage).into(),
            problems: ProblemList::default(),
            check: Coverage { state: State::Unwatched, read_at: now, problem: None },
            commands: Vec::new(),
            history: History::new(now),
            browsers: BTreeMap::new(),
            // Ids must not repeat after a restart, because a page can outlive the console.
            browsers_so_far: now.saturating_mul(1_000),
            last_browser_left: None,
        }
    }

    pub(crate) fn has_audience(&mut self, now: u64) -> bool {
        self.browsers.retain(|_, browser| browser.polled_at.is_none_or(|at| now.abs_diff(at) < POLL_MAX));
        !self.browsers.is_empty() || self.last_browser_left.is_some_and(|left| now.abs_diff(left) < LINGER)
    }

    /// The objects of this kind that are visible in any browser.
    pub(crate) fn on_screen(&self, kind: Kind) -> BTreeSet<String> {
        let all = self.browsers.values().flat_map(|browser| &browser.on_screen);
        all.filter(|(own, _)| *own == kind).map(|(_, name)| name.clone()).collect()
    }

    pub(crate) fn apply(&mut self, now: u64, round: Round) {
        let Round { kind, things, problems, changes, is_loading } = round;
        self.close_gap(kind, now);
        let state = if is_loading { State::Loading } else { State::Live };
        self.coverage.insert(kind, Coverage { state, read_at: now, problem: None });
        things.into_iter().for_each(|(name, json)| self.put((kind, name), json));
        if self.check.state != State::Unwatched {
            for (name, problems) in problems {
                self.problems.correct((Some(kind), Arc::clone(&name)), problems);
                self.announce_problems(&(Some(kind), name));
            }
        }
        self.history.record(now, changes);
        let most = self.things.len() + BEHIND_MAX;
        self.browsers.retain(|_, browser| browser.lacks.len().max(browser.lacks_problems.len()) <= most);
    }

    pub(crate) fn set_commands(&mut self, commands: Vec<Command>) {
        self.commands = commands;
    }

    /// Records a failed round. The objects of `kind` keep their last known state.
    pub(crate) fn fail(&mut self, kind: Kind, problem: String) {
        if let Some(coverage) = self.coverage.get_mut(&kind) {
            coverage.state = State::Away;
            coverage.problem = Some(problem);
        }
    }

    pub(crate) fn unwatch(&mut self, kind: Kind) {
        let keys: Vec<Key> = self.things.keys().filter(|(own, _)| *own == kind).cloned().collect();
        keys.into_iter().for_each(|key| self.put(key, None));
        if let Some(coverage) = self.coverage.get_mut(&kind) {
            coverage.state = State::Unwatched;
            coverage.problem = None;
        }
    }

    fn close_gap(&mut self, kind: Kind, now: u64) {
        let Some(&Coverage { state, read_at, .. }) = self.coverage.get(&kind) else { return };
        match state {
            State::Unwatched => self.history.record_gap(kind, read_at, now, Gap::Unwatched),
            State::Loading | State::Live if now.saturating_sub(read_at) <= SILENCE_MAX => {}
            _ => self.history.record_gap(kind, read_at, now, Gap::Away),
        }
    }

    fn put(&mut self, key: Key, json: Option<Box<RawValue>>) {
        if self.things.get(&key).map(|known| known.get()) == json.as_deref().map(RawValue::get) {
            return;
        }
        for browser in self.browsers.values_mut() {
            browser.lacks.insert(key.clone());
        }
        match json {
            Some(json) => self.things.insert(key, json),
            None => self.things.remove(&key),
        };
    }
}

// Methods used by the checks.
impl Mirror {
    pub(crate) fn objects(&self) -> usize {
        self.things.len()
    }

    pub(crate) fn begin_check(&mut self) {
        self.problems.begin_check();
        if self.check.state == State::Unwatched {
            self.check.state = State::Loading;
        }
    }

    pub(crate) fn finish_check(&mut self, now: u64, problems: Vec<Problem>) {
        self.check = Coverage { state: State::Live, read_at: now, problem: None };
        self.replace_problems(problems);
    }

    pub(crate) fn fail_check(&mut self, problem: String) {
        self.check.state = State::Away;
        self.check.problem = Some(problem);
    }

    /// Forgets the problems, which would be out of date for the next browser.
    pub(crate) fn stop_checks(&mut self) {
        self.check.state = State::Unwatched;
        self.check.problem = None;
        self.problems.begin_check();
        self.replace_problems(Vec::new());
    }

    fn replace_problems(&mut self, problems: Vec<Problem>) {
        for subject in self.problems.finish_check(problems) {
            self.announce_problems(&subject);
        }
    }

    fn announce_problems(&mut self, subject: &Subject) {
        for browser in self.browsers.values_mut() {
            browser.lacks_problems.insert(subject.clone());
        }
    }
}

// Methods used to serve browsers.
impl Mirror {
    /// Adds a browser with all objects pending. Returns its id.
    pub(crate) fn join(&mut self) -> u64 {
        let browser = Browser {
            lacks: self.things.keys().cloned().collect(),
            lacks_problems: self.problems.subjects().cloned().collect(),
            cursor: Cursor::default(),
            on_screen: Vec::new(),
            polled_at: None,
        };
        self.browsers_so_far += 1;
        self.browsers.insert(self.browsers_so_far, browser);
        self.browsers_so_far
    }

    /// Records a poll by the page `id`. Returns the page's id, which is new if the mirror does not
    /// know the page.
    pub(crate) fn poll(&mut self, id: Option<u64>, now: u64) -> u64 {
        let id = id.filter(|id| self.browsers.contains_key(id)).unwrap_or_else(|| self.join());
        self.browsers.entry(id).and_modify(|browser| browser.polled_at = Some(now));
        let pages = || self.browsers.iter().filter_map(|(id, browser)| Some((browser.polled_at?, *id)));
        if pages().count() > PAGES_MAX
            && let Some((_, oldest)) = pages().min()
        {
            self.browsers.remove(&oldest);
        }
        id
    }

    pub(crate) fn leave(&mut self, id: u64, now: u64) {
        self.browsers.remove(&id);
        self.last_browser_left = Some(now);
    }

    pub(crate) fn look(&mut self, id: u64, mut things: Vec<(Kind, String)>) {
        things.truncate(ON_SCREEN_MAX);
        if let Some(browser) = self.browsers.get_mut(&id) {
            browser.on_screen = things;
        }
    }

    /// Catches a store that meets each request's timeout, but makes the whole round too slow.
    pub(crate) fn fail_slow_rounds(&mut self, now: u64) {
        for coverage in self.coverage.values_mut() {
            let is_watched = matches!(coverage.state, State::Loading | State::Live);
            if is_watched && now.saturating_sub(coverage.read_at) > SILENCE_MAX {
                coverage.state = State::Away;
                coverage.problem = Some("its answers are too slow".into());
            }
        }
    }

    /// Takes the next frame for a browser. Returns `None` if the browser is too far behind.
    pub(crate) fn next_frame(&mut self, id: u64) -> Option<Frame<'_>> {
        let browser = self.browsers.get_mut(&id)?;
        let mut things = Vec::new();
        let mut bytes = 0;
        while bytes < FRAME_BYTES
            && let Some(key) = browser.lacks.pop_first()
        {
            let json = self.things.get(&key).map(|json| &**json);
            bytes += key.1.len() + json.map_or(0, |json| json.get().len());
            things.push((key.0, key.1.to_string(), json));
        }
        let mut problems = Vec::new();
        while problems.len() < FRAME_PROBLEMS
            && let Some(subject) = browser.lacks_problems.pop_first()
        {
            problems.push((subject.0, subject.1.to_string(), self.problems.of(&subject)));
        }
        let events = self.history.read(&mut browser.cursor, FRAME_EVENTS);
        let has_all = browser.lacks.is_empty() && browser.lacks_problems.is_empty();
        Some(Frame {
            things,
            problems,
            events,
            horizons: self.history.horizons(),
            coverage: &self.coverage,
            check: &self.check,
            commands: &self.commands,
            is_complete: has_all && self.history.is_read(browser.cursor),
        })
    }
}

#[cfg(test)]
mod tests {
    use serde_json::value::to_raw_value;
    use serde_json::{Value, json};

    use super::*;

    fn round(things: impl IntoIterator<Item = (String, Option<u32>)>) -> Round {
        let things = things.into_iter();
        let things = things.map(|(name, value)| (name.into(), value.map(|it| to_raw_value(&it).unwrap())));
        Round {
            kind: Kind::Node,
            things: things.collect(),
            problems: Vec::new(),
            changes: Changes::new(Kind::Node),
            is_loading: false,
        }
    }

    fn frame(mirror: &mut Mirror, id: u64) -> Value {
        serde_json::from_str(&serde_json::to_string(&mirror.next_frame(id)).unwrap()).unwrap()
    }

    #[test]
    fn the_console_shows_each_kind_but_stored_values() {
        let missing: Vec<_> = Kind::ALL.iter().filter(|kind| !KINDS.contains(kind)).collect();
        assert_eq!(missing, [&Kind::Collection]);
    }

    #[test]
    fn a_browser_gets_only_the_latest_state_of_what_has_changed() {
        let mut mirror = Mirror::new(0);
        mirror.apply(1, round([("a".into(), Some(1)), ("b".into(), Some(1)), ("c".into(), Some(1))]));
        let id = mirror.join();
        assert_eq!(frame(&mut mirror, id)["things"].as_array().unwrap().len(), 3);
        mirror.apply(2, round([("a".into(), Some(1)), ("b".into(), Some(2)), ("c".into(), None)]));
        mirror.apply(3, round([("b".into(), Some(3))]));
        assert_eq!(frame(&mut mirror, id)["things"], json!([["node", "b", 3], ["node", "c", null]]));
    }

    #[test]
    fn a_browser_that_has_stopped_reading_is_dropped() {
        let mut mirror = Mirror::new(0);
        let id = mirror.join();
        let names = || (0..=BEHIND_MAX).map(|number| number.to_string());
        mirror.apply(1, round(names().map(|name| (name, Some(1)))));
        assert!(mirror.has_audience(1));
        mirror.apply(2, round(names().map(|name| (name, None))));
        assert!(mirror.next_frame(id).is_none());
    }

    #[test]
    fn a_page_that_stops_polling_is_forgotten_and_begins_anew() {
        let mut mirror = Mirror::new(0);
        mirror.apply(1, round([("a".into(), Some(1))]));
        let id = mirror.poll(None, 1);
        assert_eq!(frame(&mut mirror, id)["things"], json!([["node", "a", 1]]));
        assert!(mirror.has_audience(POLL_MAX) && mirror.poll(Some(id), POLL_MAX) == id);
        assert_eq!(frame(&mut mirror, id)["things"], json!([]));
        assert!(!mirror.has_audience(2 * POLL_MAX));
        let again = mirror.poll(Some(id), 2 * POLL_MAX);
        assert!(again != id && frame(&mut mirror, again)["things"] == json!([["node", "a", 1]]));
        (0..PAGES_MAX).for_each(|_| _ = mirror.poll(None, 2 * POLL_MAX));
        assert!(mirror.next_frame(again).is_none());
    }

    #[test]
    fn a_kind_is_not_live_while_its_round_takes_too_long() {
        let mut mirror = Mirror::new(0);
        let id = mirror.join();
        mirror.apply(1, round([]));
        for (now, state) in [(1 + SILENCE_MAX, "live"), (2 + SILENCE_MAX, "away")] {
            mirror.fail_slow_rounds(now);
            assert_eq!(frame(&mut mirror, id)["coverage"]["node"]["state"], state);
        }
    }

    #[test]
    fn a_time_in_which_this_process_did_not_run_is_a_gap() {
        let mut mirror = Mirror::new(0);
        let id = mirror.join();
        for now in [1_000, 2_000, 60_000] {
            mirror.apply(now, round([]));
        }
        let gap = json!({ "at": 60_000, "kind": "node", "since": 2_000, "why": "away" });
        assert_eq!(frame(&mut mirror, id)["events"], json!([gap]));
    }
}
