use std::task::{Poll, Waker};
use std::time::Duration;

use bytes::Bytes;
use ha_core::runtime::Instant;
use ha_core::spi::{Collection, Entry, Lineage, Name, Revision, Stamp, WatchEvent, WatchTarget};
use redis::Value;

use super::{OVERTAKING_MAX, Taken, WatchDispatcher, WatchId};
use crate::keys::RECORD_ID;
use crate::scripts::answer::{Kept, Record};

fn collection() -> Collection {
    Collection::parse(&["c"]).unwrap()
}

fn entry(name: &str, revision: u64) -> Entry {
    let revision = Revision::new(revision);
    let key = collection().key(Name::parse(name).unwrap());
    Entry::new(Stamp::new(key, revision, revision, Bytes::new()), Bytes::new(), None)
}

/// A record that tells of the creation of `name` at `revision`.
fn created(number: u64, name: &str, revision: u64) -> Record {
    let text = |text: String| Value::BulkString(text.into());
    let stored = format!("{revision:016}{revision:016}------------------------");
    let key = format!("\u{1}\u{1}c{name}");
    let lengths = [key.len(), stored.len()].map(|length| char::from(u8::try_from(length).unwrap()));
    let changes = format!("{revision:016}P\0{}{key}\0{}{stored}", lengths[0], lengths[1]);
    let fields = Value::Array(vec![text("x".into()), text(changes)]);
    let record = Value::Array(vec![text(format!("{RECORD_ID}{number}")), fields]);
    let answer = Value::Array(vec![Value::Array(vec![text("to".into()), Value::Array(vec![record])])]);
    Record::parse_all(answer).unwrap().remove(0)
}

fn tell(dispatcher: &WatchDispatcher, name: &str, revision: u64) {
    let position = dispatcher.position().unwrap();
    dispatcher.dispatch(position.serial, &created(position.read + 1, name, revision));
}

fn now() -> Instant {
    Instant::from_start(Duration::ZERO)
}

/// A dispatcher on mailbox 1 in generation 5, with a watch whose collection is being read.
fn followed() -> (WatchDispatcher, WatchId) {
    let dispatcher = WatchDispatcher::default();
    dispatcher.set_lineage(Lineage::new(5));
    assert!(dispatcher.begin_mailbox(5, 1, now()).is_empty());
    let (id, to_read) = dispatcher.open(WatchTarget::Collection(collection()));
    assert!(to_read);
    (dispatcher, id)
}

fn next(dispatcher: &WatchDispatcher, id: WatchId) -> Option<WatchEvent> {
    match dispatcher.poll(id, Waker::noop()).0 {
        Poll::Ready(event) => event,
        Poll::Pending => None,
    }
}

fn shown(event: Option<WatchEvent>) -> Vec<String> {
    match event {
        Some(WatchEvent::Snapshot { entries, .. }) => {
            entries.iter().map(|entry| entry.key().name().as_str().to_owned()).collect()
        }
        other => panic!("no snapshot: {other:?}"),
    }
}

#[test]
fn what_goes_by_during_a_reading_is_added_to_it() {
    let (dispatcher, id) = followed();
    tell(&dispatcher, "b", 11);
    tell(&dispatcher, "c", 12);
    assert_eq!(next(&dispatcher, id), None);
    // `b` was deleted in the same moment.
    assert_eq!(
        dispatcher.put(&dispatcher.reading(id).unwrap(), vec![entry("a", 8)], 11, Lineage::new(5)),
        Taken::Done
    );
    assert_eq!(shown(next(&dispatcher, id)), ["a", "c"]);
}

#[test]
fn a_reading_for_an_earlier_mailbox_is_repeated() {
    let (dispatcher, id) = followed();
    let earlier = dispatcher.reading(id).unwrap();
    assert!(dispatcher.begin_mailbox(5, 2, now()).is_empty(), "its task goes on");
    assert_eq!(dispatcher.put(&earlier, vec![entry("a", 8)], 10, Lineage::new(5)), Taken::Again);
    assert_eq!(
        dispatcher.put(&dispatcher.reading(id).unwrap(), vec![entry("a", 8)], 10, Lineage::new(5)),
        Taken::Done
    );
}

#[test]
fn a_reading_during_which_too_much_goes_by_is_repeated() {
    let (dispatcher, id) = followed();
    let last = 11 + u64::try_from(OVERTAKING_MAX).unwrap();
    (11..=last).for_each(|revision| tell(&dispatcher, "b", revision));
    assert_eq!(
        dispatcher.put(&dispatcher.reading(id).unwrap(), Vec::new(), last - 1, Lineage::new(5)),
        Taken::Again
    );
    assert_eq!(
        dispatcher.put(&dispatcher.reading(id).unwrap(), vec![entry("b", last)], last, Lineage::new(5)),
        Taken::Done
    );
    assert_eq!(shown(next(&dispatcher, id)), ["b"]);
}

#[test]
fn a_view_never_goes_back_when_the_mailbox_is_behind_the_reading() {
    let (dispatcher, id) = followed();
    assert_eq!(
        dispatcher.put(&dispatcher.reading(id).unwrap(), vec![entry("a", 8)], 20, Lineage::new(5)),
        Taken::Done
    );
    assert_eq!(shown(next(&dispatcher, id)), ["a"]);
    tell(&dispatcher, "b", 15);
    assert_eq!(next(&dispatcher, id), None, "it was created and deleted before the reading");
    tell(&dispatcher, "b", 21);
    assert!(matches!(next(&dispatcher, id), Some(WatchEvent::Changed { .. })));
}

#[test]
fn nothing_of_an_older_history_is_shown_after_the_news_of_a_new_one() {
    let (dispatcher, id) = followed();
    let earlier = dispatcher.reading(id).unwrap();
    dispatcher.set_lineage(Lineage::new(30));
    assert_eq!(dispatcher.put(&earlier, vec![entry("a", 8)], 29, Lineage::new(5)), Taken::Again);
    assert!(dispatcher.reading(id).is_none());
    dispatcher.dispatch(1, &created(2, "b", 29));
    assert_eq!(next(&dispatcher, id), Some(WatchEvent::Discontinuity(Lineage::new(30))));
    assert_eq!(next(&dispatcher, id), None);
    assert_eq!(dispatcher.begin_mailbox(30, 2, now()), [id]);
    assert!(dispatcher.is_reading(id));
    assert_eq!(
        dispatcher.put(&dispatcher.reading(id).unwrap(), vec![entry("a", 8)], 29, Lineage::new(5)),
        Taken::Again
    );
    assert_eq!(
        dispatcher.put(&dispatcher.reading(id).unwrap(), Vec::new(), 30, Lineage::new(30)),
        Taken::Done
    );
    assert!(shown(next(&dispatcher, id)).is_empty());
}

#[test]
fn the_end_of_the_session_ends_its_watches_also_those_that_are_opened_later() {
    let (dispatcher, id) = followed();
    dispatcher.end();
    let (late, to_read) = dispatcher.open(WatchTarget::Collection(collection()));
    assert!(!to_read);
    for id in [id, late] {
        assert_eq!(dispatcher.poll(id, Waker::noop()).0, Poll::Ready(None));
    }
}

#[test]
fn nothing_is_told_behind_a_gap() {
    let (dispatcher, id) = followed();
    dispatcher.put(&dispatcher.reading(id).unwrap(), Vec::new(), 10, Lineage::new(5));
    assert!(shown(next(&dispatcher, id)).is_empty());
    dispatcher.dispatch(1, &created(3, "a", 12));
    dispatcher.dispatch(1, &created(4, "b", 13));
    assert_eq!(next(&dispatcher, id), None);
    assert!(dispatcher.position().is_none());
}

#[test]
fn late_news_of_an_earlier_mailbox_do_not_end_the_present_one() {
    let (dispatcher, _) = followed();
    let upkeep = dispatcher.upkeep().unwrap();
    dispatcher.begin_mailbox(5, 2, now());
    dispatcher.kept(&upkeep, Kept::Gone, now());
    assert_eq!(dispatcher.position().unwrap().serial, 2);
}

#[test]
fn a_closed_watch_is_taken_off_after_it_was_listed_and_until_the_server_has_done_it() {
    let (dispatcher, id) = followed();
    let closed = || dispatcher.upkeep().unwrap().closed;
    let reading = dispatcher.reading(id).unwrap();
    dispatcher.close(id);
    assert!(closed().is_empty(), "it could overtake the request that lists it");
    dispatcher.put(&reading, Vec::new(), 10, Lineage::new(5));
    let (other, _) = dispatcher.open(WatchTarget::Collection(collection()));
    let reading = dispatcher.reading(other).unwrap();
    assert_eq!(reading.closed, [id]);
    dispatcher.failed(reading);
    dispatcher.kept(&dispatcher.upkeep().unwrap(), Kept::Refused, now());
    assert_eq!(closed(), [id]);
    dispatcher.kept(&dispatcher.upkeep().unwrap(), Kept::Done, now());
    assert!(closed().is_empty());
}
