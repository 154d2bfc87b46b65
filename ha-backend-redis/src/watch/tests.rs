use std::task::{Poll, Waker};
use std::time::Duration;

use bytes::Bytes;
use ha_core::runtime::Instant;
use ha_core::spi::{Collection, Entry, Lineage, Name, Revision, Stamp, WatchEvent, WatchTarget};
use redis::Value;

use super::{Hub, MEANWHILE_MAX, Taken, WatchId};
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

fn tell(hub: &Hub, name: &str, revision: u64) {
    let position = hub.position().unwrap();
    hub.tell(position.serial, &created(position.read + 1, name, revision));
}

fn now() -> Instant {
    Instant::from_start(Duration::ZERO)
}

/// A hub that reads mailbox 1 in generation 5, with a watch of the collection that is being read.
fn followed() -> (Hub, WatchId) {
    let hub = Hub::default();
    hub.belongs_to(Lineage::new(5));
    assert!(hub.follow(5, 1, now()).is_empty());
    let (id, to_read) = hub.open(WatchTarget::Collection(collection()));
    assert!(to_read);
    (hub, id)
}

fn next(hub: &Hub, id: WatchId) -> Option<WatchEvent> {
    match hub.poll(id, Waker::noop()).0 {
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
    let (hub, id) = followed();
    tell(&hub, "b", 11);
    tell(&hub, "c", 12);
    assert_eq!(next(&hub, id), None);
    // `b` was deleted in the same moment.
    assert_eq!(hub.put(&hub.reading(id).unwrap(), vec![entry("a", 8)], 11, Lineage::new(5)), Taken::Done);
    assert_eq!(shown(next(&hub, id)), ["a", "c"]);
}

#[test]
fn a_reading_for_an_earlier_mailbox_is_repeated() {
    let (hub, id) = followed();
    let earlier = hub.reading(id).unwrap();
    assert!(hub.follow(5, 2, now()).is_empty(), "its task goes on");
    assert_eq!(hub.put(&earlier, vec![entry("a", 8)], 10, Lineage::new(5)), Taken::Again);
    assert_eq!(hub.put(&hub.reading(id).unwrap(), vec![entry("a", 8)], 10, Lineage::new(5)), Taken::Done);
}

#[test]
fn a_reading_during_which_too_much_goes_by_is_repeated() {
    let (hub, id) = followed();
    let last = 11 + u64::try_from(MEANWHILE_MAX).unwrap();
    (11..=last).for_each(|revision| tell(&hub, "b", revision));
    assert_eq!(hub.put(&hub.reading(id).unwrap(), Vec::new(), last - 1, Lineage::new(5)), Taken::Again);
    assert_eq!(
        hub.put(&hub.reading(id).unwrap(), vec![entry("b", last)], last, Lineage::new(5)),
        Taken::Done
    );
    assert_eq!(shown(next(&hub, id)), ["b"]);
}

#[test]
fn a_view_never_goes_back_when_the_mailbox_is_behind_the_reading() {
    let (hub, id) = followed();
    assert_eq!(hub.put(&hub.reading(id).unwrap(), vec![entry("a", 8)], 20, Lineage::new(5)), Taken::Done);
    assert_eq!(shown(next(&hub, id)), ["a"]);
    tell(&hub, "b", 15);
    assert_eq!(next(&hub, id), None, "it was created and deleted before the reading");
    tell(&hub, "b", 21);
    assert!(matches!(next(&hub, id), Some(WatchEvent::Changed { .. })));
}

#[test]
fn nothing_of_an_older_history_is_shown_after_the_news_of_a_new_one() {
    let (hub, id) = followed();
    let earlier = hub.reading(id).unwrap();
    hub.belongs_to(Lineage::new(30));
    assert_eq!(hub.put(&earlier, vec![entry("a", 8)], 29, Lineage::new(5)), Taken::Again);
    assert!(hub.reading(id).is_none());
    hub.tell(1, &created(2, "b", 29));
    assert_eq!(next(&hub, id), Some(WatchEvent::Discontinuity(Lineage::new(30))));
    assert_eq!(next(&hub, id), None);
    assert_eq!(hub.follow(30, 2, now()), [id]);
    assert!(hub.is_reading(id));
    assert_eq!(hub.put(&hub.reading(id).unwrap(), vec![entry("a", 8)], 29, Lineage::new(5)), Taken::Again);
    assert_eq!(hub.put(&hub.reading(id).unwrap(), Vec::new(), 30, Lineage::new(30)), Taken::Done);
    assert!(shown(next(&hub, id)).is_empty());
}

#[test]
fn the_end_of_the_session_ends_its_watches_also_those_that_are_opened_later() {
    let (hub, id) = followed();
    hub.end();
    let (late, to_read) = hub.open(WatchTarget::Collection(collection()));
    assert!(!to_read);
    for id in [id, late] {
        assert_eq!(hub.poll(id, Waker::noop()).0, Poll::Ready(None));
    }
}

#[test]
fn nothing_is_told_behind_a_gap() {
    let (hub, id) = followed();
    hub.put(&hub.reading(id).unwrap(), Vec::new(), 10, Lineage::new(5));
    assert!(shown(next(&hub, id)).is_empty());
    hub.tell(1, &created(3, "a", 12));
    hub.tell(1, &created(4, "b", 13));
    assert_eq!(next(&hub, id), None);
    assert!(hub.position().is_none());
}

#[test]
fn late_news_of_an_earlier_mailbox_do_not_end_the_present_one() {
    let (hub, _) = followed();
    let upkeep = hub.upkeep().unwrap();
    hub.follow(5, 2, now());
    hub.kept(&upkeep, Kept::Gone, now());
    assert_eq!(hub.position().unwrap().serial, 2);
}

#[test]
fn a_closed_watch_is_taken_off_after_it_was_listed_and_until_the_server_has_done_it() {
    let (hub, id) = followed();
    let closed = || hub.upkeep().unwrap().closed;
    let reading = hub.reading(id).unwrap();
    hub.close(id);
    assert!(closed().is_empty(), "it could overtake the request that lists it");
    hub.put(&reading, Vec::new(), 10, Lineage::new(5));
    let (other, _) = hub.open(WatchTarget::Collection(collection()));
    let reading = hub.reading(other).unwrap();
    assert_eq!(reading.closed, [id]);
    hub.failed(reading);
    hub.kept(&hub.upkeep().unwrap(), Kept::Refused, now());
    assert_eq!(closed(), [id]);
    hub.kept(&hub.upkeep().unwrap(), Kept::Done, now());
    assert!(closed().is_empty());
}
