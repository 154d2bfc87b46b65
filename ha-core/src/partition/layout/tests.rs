//! The layouts that the observer publishes when its watches are out of step.

use std::sync::atomic::AtomicU64;

use bytes::Bytes;

use super::{ASSIGNED, Grace, Layout, LayoutObserver, MEMBERS, PLAN};
use crate::engine::{Context, Input, Machine, Output};
use crate::names::{Key, Name};
use crate::partition::record::{Assigned, Granted, Keys, PlanRecord, encode_plan};
use crate::runtime::Instant;
use crate::spi::{Entry, Lineage, Revision, Stamp, WatchEvent};

/// A snapshot with one entry.
fn shown(key: Key, revision: u64, value: Bytes) -> WatchEvent {
    let stamp = Stamp::new(key, Revision::new(1), Revision::new(revision), Bytes::new());
    let entries = vec![Entry::new(stamp, value, None)];
    WatchEvent::Snapshot { entries, revision: Revision::new(revision), lineage: Lineage::default() }
}

fn feed(observer: &mut LayoutObserver, watch_id: u8, event: WatchEvent) -> Vec<Layout> {
    let (numbers, mut out) = (AtomicU64::new(1), Vec::new());
    let context = Context {
        now: Instant::from_nanos(1),
        wall: std::time::Duration::ZERO,
        numbers: &numbers,
        ttl: None,
    };
    observer.step(Input::Watched { watch_id, event }, &context, &mut out);
    let layouts = out.into_iter().filter_map(|output| match output {
        Output::Deliver(layout) => Some(layout),
        _ => None,
    });
    layouts.collect()
}

fn with_a_member(keys: &Keys) -> LayoutObserver {
    let mut observer = LayoutObserver::new(keys.clone(), super::Scheme::Numbered, Grace::default());
    feed(&mut observer, MEMBERS, shown(keys.members.key(Name::internal("s-1")), 1, Bytes::new()));
    observer
}

fn plan(seq: u64, moves: u64) -> Bytes {
    encode_plan(&PlanRecord { seq, count: 2, moves, ..PlanRecord::default() })
}

fn assigned(seq: u64, set: &[u32]) -> Bytes {
    let granted = vec![Granted { token: seq, set: set.to_vec() }];
    let profile = br#"{"node":"a","weight":1,"ready":true}"#.to_vec();
    Assigned { seq, profile, granted, ..Assigned::default() }.encode()
}

#[test]
fn no_layout_shows_owners_before_the_first_plan_entry_has_arrived() {
    let keys = Keys::new(&Name::parse("p").unwrap());
    let mut observer = with_a_member(&keys);
    let nothing =
        || WatchEvent::Snapshot { entries: vec![], revision: Revision::new(1), lineage: Lineage::default() };
    assert!(feed(&mut observer, PLAN, nothing()).is_empty());
    assert_eq!(feed(&mut observer, ASSIGNED, nothing())[0].partitions(), 0, "no member has assigned yet");
    let record = keys.assigned.key(Name::internal("s-1"));
    assert!(feed(&mut observer, ASSIGNED, shown(record, 5, assigned(5, &[0, 1]))).is_empty());
    let first = feed(&mut observer, PLAN, shown(keys.plan.clone(), 5, plan(5, 0)));
    assert_eq!((first[0].partitions(), first[0].counts()["a"]), (2, 2));
}

#[test]
fn owners_are_published_with_the_moves_of_their_step_whichever_watch_is_late() {
    let keys = Keys::new(&Name::parse("p").unwrap());
    let mut observer = with_a_member(&keys);
    let record = keys.assigned.key(Name::internal("s-1"));
    assert!(feed(&mut observer, ASSIGNED, shown(record.clone(), 5, assigned(5, &[0]))).is_empty());
    let first = feed(&mut observer, PLAN, shown(keys.plan.clone(), 5, plan(5, 0)));
    assert_eq!((first[0].moves(), first[0].counts()["a"]), (0, 1));
    // The watch shows the plan entry of the next step late.
    assert!(feed(&mut observer, ASSIGNED, shown(record, 6, assigned(6, &[0, 1]))).is_empty());
    let second = feed(&mut observer, PLAN, shown(keys.plan.clone(), 6, plan(6, 1)));
    assert_eq!((second[0].moves(), second[0].counts()["a"]), (1, 2));
}

#[test]
fn many_short_records_do_not_unpack_to_gigabytes_in_an_observer() {
    if crate::fuzz::passed_with_limits() {
        return;
    }
    let keys = Keys::new(&Name::parse("p").unwrap());
    let mut observer = with_a_member(&keys);
    let (value, revision) = (assigned(5, &Vec::from_iter(0..1 << 20)), Revision::new(5));
    let record = |member| {
        let key = keys.assigned.key(Name::internal(format!("s-{member}")));
        Entry::new(Stamp::new(key, revision, revision, Bytes::new()), value.clone(), None)
    };
    let entries = (0..1_000).map(record).collect();
    feed(&mut observer, ASSIGNED, WatchEvent::Snapshot { entries, revision, lineage: Lineage::default() });
    let layouts = feed(&mut observer, PLAN, shown(keys.plan.clone(), 5, plan(5, 0)));
    assert_eq!(layouts[0].counts()["a"], 32 << 20);
}
