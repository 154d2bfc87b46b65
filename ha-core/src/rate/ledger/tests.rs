//! Ledgers of processes whose clocks have nothing in common.

use std::time::Duration;

use bytes::Bytes;

use super::{BATCHES, Ledger};
use crate::names::{Collection, Name};
use crate::rate::Rate;
use crate::spi::{Entry, Operation, Revision, Stamp};
use crate::time::Instant;

const GRACE: Duration = Duration::from_millis(20);

fn ledger() -> Ledger {
    Ledger::new(Collection::parse(&["rate"]).unwrap().key(Name::internal("uses")), GRACE)
}

fn at(millis: u64) -> Instant {
    Instant::from_start(Duration::from_millis(millis))
}

fn rate(text: &str) -> Rate {
    text.parse().unwrap()
}

/// Writes `count` uses. Returns the entry, and whether the uses may begin.
fn charge(ledger: &mut Ledger, rate: Rate, count: u32, sent: u64, answered: u64) -> (Entry, bool) {
    let revision = ledger.stamp().map_or(1, |stamp| stamp.modified().as_u64() + 1);
    let stamp = Stamp::new(ledger.key().clone(), Revision::new(1), Revision::new(revision), Bytes::new());
    let (operation, charge) = ledger.charge(Some(rate), count, at(sent));
    let (Operation::Create { value, .. } | Operation::Update { value, .. }) = operation else { panic!() };
    (Entry::new(stamp.clone(), value, None), ledger.on_charged(charge, Some(stamp), at(answered)))
}

#[test]
fn a_reader_counts_from_its_own_sight_and_each_write_passes_the_age_on() {
    let (rate, mut first, mut second, mut third) = (rate("3/10s"), ledger(), ledger(), ledger());
    let (entry, _) = charge(&mut first, rate, 2, 900_000, 900_001);
    second.observe(Some(&entry), at(5));
    assert_eq!((second.room(rate, at(10_000)), second.room(rate, at(10_100))), (1, 3));

    let (entry, _) = charge(&mut second, rate, 1, 8_000, 8_001);
    third.observe(Some(&entry), at(0));
    assert_eq!([2_000, 2_100, 10_100].map(|now| third.room(rate, at(now))), [0, 2, 3]);
    assert_eq!([1, 3].map(|uses| third.room(rate, third.room_at(rate, uses))), [2, 3]);
}

#[test]
fn uses_whose_answer_is_late_do_not_begin_and_are_not_wasted() {
    let (rate, mut ledger) = (rate("1/1h"), ledger());
    assert!(!charge(&mut ledger, rate, 1, 0, 10_000).1);
    assert_eq!(ledger.room(rate, at(10_000)), 1);
    assert!(ledger.grace() <= GRACE * 4, "one stall does not hold the next use back for long");
    assert!(charge(&mut ledger, rate, 1, 10_000, 10_050).1);
    assert_eq!((ledger.room(rate, at(10_050)), ledger.uses.batches.len()), (0, 1));
}

#[test]
fn many_single_uses_keep_the_entry_small_and_the_rate_nearly_full() {
    let (rate, mut ledger, mut begun) = (rate("1000/10s"), ledger(), Vec::new());
    for now in (0..60_000).step_by(5) {
        if ledger.room(rate, at(now)) > 0 {
            charge(&mut ledger, rate, 1, now, now);
            begun.push(now);
        }
        assert!(ledger.uses.batches.len() <= BATCHES);
    }
    assert!(begun.windows(1_001).all(|window| window[1_000] - window[0] >= 10_000));
    assert!(begun.len() > 5_700, "{}", begun.len());
}

#[test]
fn a_shorter_span_applies_at_once_and_keeps_the_uses_of_the_longer_one() {
    let (daily, brisk, mut ledger) = (rate("5/24h"), rate("5/s"), ledger());
    charge(&mut ledger, daily, 5, 0, 1);
    assert_eq!(ledger.room(brisk, at(1_100)), 5);
    charge(&mut ledger, brisk, 1, 1_100, 1_101);
    assert_eq!(ledger.room(daily, at(60_000)), 0);
}
