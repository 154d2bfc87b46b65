//! What the consumer of a watch reads from its buffer.

use std::sync::mpsc;
use std::task::Waker;

use bytes::Bytes;
use futures_util::FutureExt;
use ha_core::backend::{Polled, WatchBuffer, WatchNotice, watch_channel};
use ha_core::spi::{Change, Collection, Entry, Lineage, Name, Revision, Stamp, WatchEvent};

fn entry(name: &str, created: u64) -> Entry {
    let key = Collection::parse(&["c"]).unwrap().key(Name::parse(name).unwrap());
    Entry::new(Stamp::new(key, at(created), at(created), Bytes::new()), Bytes::new(), None)
}

fn removed(name: &str, created: u64) -> Change {
    Change::Removed(entry(name, created).stamp().clone())
}

fn at(revision: u64) -> Revision {
    Revision::new(revision)
}

fn events(buffer: &mut WatchBuffer) -> Vec<WatchEvent> {
    let next = || if let Polled::Event(event) = buffer.poll(Waker::noop()) { Some(event) } else { None };
    std::iter::from_fn(next).collect()
}

#[test]
fn changes_are_folded_into_what_is_unread_and_a_new_incarnation_shows() {
    let (mut buffer, lineage) = (WatchBuffer::default(), Lineage::default());
    buffer.changed([Change::Put(entry("early", 1))], at(1), lineage);
    assert_eq!(events(&mut buffer), [], "a snapshot comes first");
    buffer.snapshot([entry("a", 1)], at(1), lineage);
    buffer.changed([Change::Put(entry("b", 2)), removed("a", 1)], at(3), lineage);
    assert_eq!(
        events(&mut buffer),
        [WatchEvent::Snapshot { entries: vec![entry("b", 2)], revision: at(3), lineage }]
    );
    buffer.changed([removed("b", 2), Change::Put(entry("b", 5))], at(5), lineage);
    let changes = vec![Change::Put(entry("b", 5))];
    assert_eq!(events(&mut buffer), [WatchEvent::Changed { changes, revision: at(5), lineage }]);
}

#[test]
fn a_gap_and_a_new_history_are_told_before_their_snapshot() {
    let (mut buffer, lineage) = (WatchBuffer::default(), Lineage::new(7));
    buffer.snapshot([entry("old", 1)], at(1), Lineage::default());
    buffer.discontinuity(lineage);
    buffer.interrupt();
    assert_eq!(events(&mut buffer), [WatchEvent::Interrupted, WatchEvent::Discontinuity(lineage)]);
    assert!(buffer.wants_snapshot());
}

#[test]
fn the_end_tells_a_discontinuity_and_nothing_else() {
    let (mut buffer, lineage) = (WatchBuffer::default(), Lineage::new(7));
    buffer.interrupt();
    buffer.discontinuity(lineage);
    buffer.snapshot([], at(1), lineage);
    buffer.end();
    assert_eq!(events(&mut buffer), [WatchEvent::Discontinuity(lineage)]);
    assert_eq!(buffer.poll(Waker::noop()), Polled::Ended);
}

#[test]
fn a_consumer_that_fell_behind_asks_for_one_snapshot_when_it_reads_again() {
    let (notify, notices) = mpsc::channel();
    let (sender, mut stream) = watch_channel(move |notice| notify.send(notice).unwrap());
    sender.update(|buffer| buffer.snapshot([], at(1), Lineage::default()));
    assert!(stream.next().now_or_never().is_some());
    for number in 0..=WatchBuffer::CHANGES_MAX {
        assert!(!sender.update(|buffer| buffer.is_forgotten()));
        let change = Change::Put(entry(&number.to_string(), 2));
        sender.update(|buffer| buffer.changed([change], at(2), Lineage::default()));
    }
    assert!(notices.try_recv().is_err());
    assert_eq!((stream.next().now_or_never(), stream.next().now_or_never()), (None, None));
    drop(stream);
    assert_eq!(notices.iter().collect::<Vec<_>>(), [WatchNotice::SnapshotNeeded, WatchNotice::Dropped]);
}
