use bytes::Bytes;

use super::{Buffer, WAITING_MAX};
use crate::names::{Collection, Name};
use crate::spi::{Change, Entry, Lineage, Revision, Stamp, WatchEvent};

fn entry(name: &str, created: u64) -> Entry {
    let key = Collection::parse(&["store", "c"]).unwrap().key(Name::parse(name).unwrap());
    let created = Revision::new(created);
    Entry::new(Stamp::new(key, created, created, Bytes::new()), Bytes::new(), None)
}

fn snapshot(generation: u64, revision: u64, names: &[&str]) -> WatchEvent {
    let entries = names.iter().map(|name| entry(name, revision)).collect();
    WatchEvent::Snapshot { entries, revision: Revision::new(revision), lineage: Lineage::new(generation) }
}

fn changed(revision: u64, name: &str) -> WatchEvent {
    WatchEvent::Changed {
        changes: vec![Change::Put(entry(name, revision))],
        revision: Revision::new(revision),
        lineage: Lineage::default(),
    }
}

/// Reads all events, each as a short text with its revision.
fn read_all(buffer: &mut Buffer) -> Vec<String> {
    std::iter::from_fn(|| buffer.pop())
        .map(|event| match event {
            WatchEvent::Snapshot { entries, revision, .. } => format!("all {} at {revision}", entries.len()),
            WatchEvent::Changed { revision, .. } => format!("change {revision}"),
            WatchEvent::Interrupted => "interrupted".into(),
            WatchEvent::Discontinuity(lineage) => format!("generation {}", lineage.generation()),
        })
        .collect()
}

#[test]
fn what_a_watch_delivers_is_told_in_order() {
    let mut buffer = Buffer::default();
    assert_eq!(read_all(&mut buffer), [] as [&str; 0]);
    buffer.push(snapshot(0, 3, &["a"]));
    assert_eq!(read_all(&mut buffer), ["all 1 at 3"]);
    buffer.push(changed(4, "b"));
    buffer.push(changed(5, "c"));
    buffer.interrupt();
    assert_eq!(read_all(&mut buffer), ["change 4", "change 5", "interrupted"]);
    buffer.push(snapshot(0, 7, &["a", "b"]));
    assert_eq!(read_all(&mut buffer), ["all 2 at 7"]);
}

#[test]
fn a_snapshot_takes_the_place_of_what_was_not_read() {
    let mut buffer = Buffer::default();
    buffer.push(snapshot(0, 3, &["a"]));
    buffer.push(changed(4, "b"));
    buffer.interrupt();
    buffer.interrupt();
    buffer.push(snapshot(0, 9, &["c"]));
    assert_eq!(read_all(&mut buffer), ["all 1 at 9"]);
}

#[test]
fn an_interruption_is_told_once_and_does_not_hide_what_was_seen_before() {
    let mut buffer = Buffer::default();
    buffer.push(snapshot(0, 3, &["a"]));
    buffer.interrupt();
    buffer.push(WatchEvent::Interrupted);
    assert_eq!(read_all(&mut buffer), ["all 1 at 3", "interrupted"]);
    buffer.interrupt();
    assert_eq!(read_all(&mut buffer), [] as [&str; 0]);
}

#[test]
fn a_session_that_reads_from_a_server_that_lags_takes_nobody_back() {
    let mut buffer = Buffer::default();
    buffer.push(snapshot(0, 10, &["a", "b"]));
    assert_eq!(read_all(&mut buffer), ["all 2 at 10"]);
    buffer.push(snapshot(0, 8, &["a"]));
    buffer.push(changed(9, "x"));
    assert_eq!(read_all(&mut buffer), ["interrupted"]);
    buffer.push(changed(10, "b"));
    assert_eq!(
        read_all(&mut buffer),
        ["all 3 at 10"],
        "the view has caught up, and has the changes from meanwhile"
    );
    buffer.push(changed(11, "c"));
    assert_eq!(read_all(&mut buffer), ["change 11"]);
}

#[test]
fn a_new_history_may_begin_before_what_was_seen() {
    let mut buffer = Buffer::default();
    buffer.push(snapshot(0, 10, &["a", "b"]));
    buffer.push(changed(11, "c"));
    buffer.interrupt();
    buffer.push(WatchEvent::Discontinuity(Lineage::new(1)));
    buffer.push(snapshot(1, 4, &["a"]));
    assert_eq!(
        read_all(&mut buffer),
        ["generation 1", "all 1 at 4"],
        "the events from before the rollback are dropped"
    );
    buffer.push(snapshot(2, 2, &[]));
    assert_eq!(read_all(&mut buffer), ["all 0 at 2"], "a snapshot alone may begin a new generation");
}

#[test]
fn a_reader_that_never_reads_costs_bounded_memory_and_ends_at_the_last_state() {
    let mut buffer = Buffer::default();
    buffer.push(snapshot(0, 1, &[]));
    assert_eq!(read_all(&mut buffer), ["all 0 at 1"]);
    for revision in 2..=(10 * WAITING_MAX as u64) {
        buffer.push(changed(revision, &format!("n{}", revision % 7)));
        assert!(buffer.waiting.len() <= WAITING_MAX);
    }
    let events = read_all(&mut buffer);
    assert_eq!(events, ["all 7 at 10000"]);
}

#[test]
fn a_reader_that_keeps_up_is_never_shown_the_whole_again() {
    let mut buffer = Buffer::default();
    buffer.push(snapshot(0, 1, &[]));
    buffer.pop();
    buffer.push(changed(2, "a"));
    for revision in 3..=(3 * WAITING_MAX as u64) {
        buffer.push(changed(revision, "a"));
        assert!(matches!(buffer.pop(), Some(WatchEvent::Changed { .. })), "the reader is one change behind");
    }
    assert_eq!(read_all(&mut buffer).len(), 1);
}
