//! The orders of events that only some stores produce.

use std::sync::atomic::AtomicU64;
use std::time::Duration;

use bytes::Bytes;

use super::ViewState;
use crate::engine::{Context, Input, Machine, Output};
use crate::group::Grace;
use crate::names::Name;
use crate::registry::record;
use crate::spi::{Change, Entry, Lineage, Revision, SessionId, Stamp, WatchEvent};
use crate::time::Instant;

/// The page `name` of a publication that began with `initial` pages. It has the one entry `key`.
fn page(name: &str, created: u64, initial: usize, key: &str) -> Entry {
    page_of("s", name, created, initial, key)
}

fn page_of(process: &str, name: &str, created: u64, initial: usize, key: &str) -> Entry {
    let process = SessionId::parse(process).unwrap();
    let stored = record::collection(&Name::internal("r")).key(Name::internal(name));
    let stamp = Stamp::new(stored, Revision::new(created), Revision::new(created), Bytes::new());
    Entry::new(stamp, record::encode("node", &process, initial, &[(key, &Bytes::new())]), None)
}

struct Watcher(ViewState);

impl Watcher {
    fn new() -> Self {
        Self(ViewState::new(record::collection(&Name::internal("r")), Grace::default()))
    }

    /// Returns the delivered keys, each after `+` or `-`.
    fn feed(&mut self, input: Input<()>) -> String {
        let numbers = AtomicU64::new(1);
        let context =
            Context { now: Instant::from_nanos(1), wall: Duration::ZERO, numbers: &numbers, ttl: None };
        let mut out = Vec::new();
        self.0.step(input, &context, &mut out);
        let mut keys = String::new();
        for output in out {
            let Output::Deliver(delivery) = output else { continue };
            for (id, entry) in delivery.entries {
                keys.extend([if entry.is_some() { "+" } else { "-" }, &id.key]);
            }
        }
        keys
    }

    fn snapshot(&mut self, revision: u64, pages: &[Entry]) -> String {
        let revision = Revision::new(revision);
        let event = WatchEvent::Snapshot { entries: pages.to_vec(), revision, lineage: Lineage::default() };
        self.feed(Input::Watched { watch_id: 0, event })
    }

    fn change(&mut self, revision: u64, change: Change) -> String {
        let revision = Revision::new(revision);
        let event = WatchEvent::Changed { changes: vec![change], revision, lineage: Lineage::default() };
        self.feed(Input::Watched { watch_id: 0, event })
    }
}

#[test]
fn all_entries_vanish_with_the_first_page_whichever_that_is() {
    let pages = [page("s-1.0", 1, 2, "a"), page("s-1.1", 2, 2, "b"), page("s-1.2", 3, 2, "c")];
    for first in 0..3 {
        let mut watcher = Watcher::new();
        assert_eq!(watcher.snapshot(3, &pages), "+a+b+c");
        let mut remove =
            |at: usize| watcher.change(4, Change::Removed(pages[(first + at) % 3].stamp().clone()));
        assert_eq!([remove(0), remove(1), remove(2)], ["-a-b-c", "", ""]);
    }
}

#[test]
fn a_new_publication_replaces_the_old_one_once_it_is_complete() {
    let old = page("s-1.0", 1, 1, "a");
    let mut watcher = Watcher::new();
    watcher.snapshot(1, std::slice::from_ref(&old));
    assert_eq!(watcher.change(2, Change::Put(page("s-2.1", 2, 2, "b"))), "");
    let first = page("s-2.0", 3, 2, "c");
    assert_eq!(watcher.change(3, Change::Put(first.clone())), "-a+b+c");
    assert_eq!(
        watcher.change(4, Change::Removed(first.stamp().clone())),
        "-b-c",
        "the old one must not return"
    );
    assert_eq!(watcher.change(4, Change::Removed(old.stamp().clone())), "");
}

#[test]
fn a_publication_of_an_earlier_session_returns_only_if_it_is_of_another_process() {
    for (process, at_its_end) in [("s", "-b"), ("t", "+a-b")] {
        let mut watcher = Watcher::new();
        watcher.snapshot(1, &[page("s-1.0", 1, 1, "a")]);
        let later = page_of(process, "t-1.0", 2, 1, "b");
        assert_eq!(watcher.change(2, Change::Put(later.clone())), "-a+b");
        assert_eq!(watcher.change(3, Change::Removed(later.stamp().clone())), at_its_end);
    }
}

#[test]
fn a_server_that_lags_ends_no_publication() {
    let pages = [page("s-1.0", 1, 1, "a"), page("s-1.1", 2, 1, "b")];
    let mut watcher = Watcher::new();
    watcher.snapshot(2, &pages);
    watcher.feed(Input::SessionDown);
    assert_eq!(watcher.snapshot(1, &pages[..1]), "");
    assert!(!watcher.change(2, Change::Put(pages[1].clone())).contains('-'));
    assert_eq!(watcher.0.is_current, Some(true));
}

#[test]
fn a_publication_after_a_rollback_shows_although_its_revision_is_lower() {
    let mut watcher = Watcher::new();
    assert_eq!(watcher.snapshot(90, &[page("s-1.0", 90, 1, "a")]), "+a");
    watcher.feed(Input::Rollback { hold_until: None });
    assert_eq!(watcher.snapshot(5, &[page("s-2.0", 5, 1, "b")]), "-a+b");
}

#[test]
fn a_publication_that_ended_before_a_rollback_hides_no_later_one() {
    let pages = [page("s-1.0", 90, 2, "a"), page("s-1.1", 91, 2, "b")];
    let mut watcher = Watcher::new();
    watcher.snapshot(91, &pages);
    assert_eq!(watcher.change(92, Change::Removed(pages[0].stamp().clone())), "-a-b");
    watcher.feed(Input::Rollback { hold_until: None });
    assert_eq!(watcher.snapshot(5, &[page("s-2.0", 5, 1, "c")]), "+c");
}

#[test]
fn a_publication_shows_after_a_rollback_that_the_observer_has_missed() {
    let mut watcher = Watcher::new();
    watcher.snapshot(90, &[page("s-1.0", 90, 1, "a")]);
    watcher.feed(Input::SessionDown);
    assert_eq!(watcher.snapshot(100, &[page("s-2.0", 5, 1, "b")]), "-a+b");
}
