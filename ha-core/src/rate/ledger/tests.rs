//! Ledgers of processes whose clocks have nothing in common.

use std::time::Duration;

use bytes::Bytes;

use super::{BATCHES, Ledger};
use crate::names::{Collection, Name};
use crate::rate::Rate;
use crate::spi::{ClockReading, Entry, Operation, Revision, Stamp};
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
    let (mut operations, charge) = ledger.charge(Some(rate), count, at(sent));
    let (Operation::Create { value, .. } | Operation::Update { value, .. }) = operations.remove(0) else {
        panic!()
    };
    (Entry::new(stamp.clone(), value, None), ledger.on_charged(charge, &[Some(stamp)], at(answered)))
}

#[test]
fn a_reader_counts_from_its_own_sight_and_each_write_passes_the_age_on() {
    let (rate, mut first, mut second, mut third) = (rate("3/10s"), ledger(), ledger(), ledger());
    let (entry, _) = charge(&mut first, rate, 2, 900_000, 900_001);
    second.observe(&[entry], at(5));
    assert_eq!((second.room(rate, at(10_000)), second.room(rate, at(10_100))), (1, 3));

    let (entry, _) = charge(&mut second, rate, 1, 8_000, 8_001);
    third.observe(&[entry], at(0));
    assert_eq!([2_000, 2_100, 10_100].map(|now| third.room(rate, at(now))), [0, 2, 3]);
    assert_eq!([1, 3].map(|uses| third.room(rate, third.room_at(rate, uses))), [2, 3]);
}

#[test]
fn uses_whose_answer_is_late_do_not_begin_and_are_not_wasted() {
    let (rate, mut ledger) = (rate("1/1h"), ledger());
    assert!(!charge(&mut ledger, rate, 1, 0, 10_000).1);
    assert_eq!(ledger.room(rate, at(10_000)), 1);
    assert!(ledger.grace() <= GRACE * 4, "one pause does not hold the next use back for long");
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

/// The entries of one rate limit in a store.
#[derive(Default)]
struct Store {
    entries: Vec<Entry>,
    revision: u64,
}

impl Store {
    /// A new process reads the entries and then the clock. Its own clock shows 0.
    fn start(&self, reading: Option<ClockReading>) -> Ledger {
        let mut ledger = ledger();
        self.show(&mut ledger, reading, 0);
        ledger
    }

    fn show(&self, ledger: &mut Ledger, reading: Option<ClockReading>, now: u64) {
        ledger.observe(&self.entries, at(now));
        assert!(ledger.ask_clock(true, at(now)));
        ledger.on_clock(reading.as_ref(), at(now));
    }

    /// Adds one use under `rate`, or saves the ledger.
    fn write(&mut self, ledger: &mut Ledger, rate: Option<Rate>, now: u64) {
        self.revision += 1;
        let (revision, (operations, charge)) =
            (Revision::new(self.revision), ledger.charge(rate, 1, at(now)));
        let mut stamps = Vec::new();
        for operation in operations {
            let old = self.entries.iter().position(|entry| entry.key() == operation.key());
            let old = old.map(|at| self.entries.remove(at).stamp().clone());
            let (stamp, value) = match (operation, old) {
                (Operation::Create { key, value, .. }, None) => {
                    (Stamp::new(key, revision, revision, Bytes::new()), value)
                }
                (Operation::Update { stamp, value }, Some(old)) if stamp == old => (old.at(revision), value),
                conflict => panic!("{conflict:?}"),
            };
            stamps.push(Some(stamp.clone()));
            self.entries.push(Entry::new(stamp, value, None));
        }
        assert!(ledger.on_charged(charge, &stamps, at(now)));
    }

    /// Runs a program that makes one call. Returns whether it was served.
    fn try_once(&mut self, rate: Rate, reading: Option<ClockReading>) -> bool {
        let mut ledger = self.start(reading);
        let has_room = ledger.room(rate, at(0)) > 0;
        if has_room || ledger.take_save(at(0)) {
            self.write(&mut ledger, has_room.then_some(rate), 0);
        }
        has_room
    }
}

/// A reading of a clock that counts whole seconds.
#[expect(clippy::unnecessary_wraps, reason = "its callers take `None` for a process without a clock")]
fn shows(clock: &'static str, seconds: u64) -> Option<ClockReading> {
    Some(ClockReading::new(clock, Duration::from_secs(seconds), Duration::from_secs(1)))
}

#[test]
fn a_use_ends_by_the_clock_of_the_store_and_its_rounding_counts_against_the_caller() {
    let (rate, mut store) = (rate("1/10s"), Store::default());
    let served = [100, 105, 111, 112].map(|time| store.try_once(rate, shows("a", time)));
    assert_eq!(served, [true, false, false, true]);
    assert!(!store.start(shows("a", 113)).is_cautious(rate, 1));
}

#[test]
fn the_rounding_does_not_add_up_over_many_short_programs() {
    let (rate, mut store) = (rate("40/30s"), Store::default());
    assert!((0..200).all(|time| store.try_once(rate, shows("a", time))));
}

#[test]
fn a_use_long_after_the_reading_gets_its_own_time() {
    let (rate, mut store) = (rate("1/10s"), Store::default());
    let mut ledger = store.start(shows("a", 100));
    store.write(&mut ledger, Some(rate), 4_000);
    assert_eq!([115, 116].map(|time| store.try_once(rate, shows("a", time))), [false, true]);
}

#[test]
fn another_clock_or_one_that_went_back_costs_one_span_from_the_first_look() {
    for (clock, start) in [("b", 9_000), ("a", 7)] {
        let (rate, mut store) = (rate("1/10s"), Store::default());
        assert!(store.try_once(rate, shows("a", 100)));
        assert!(store.start(shows(clock, start)).is_cautious(rate, 1));
        let served = [0, 11, 12].map(|later| store.try_once(rate, shows(clock, start + later)));
        assert_eq!(served, [false, false, true], "{clock}");
    }
}

#[test]
fn a_write_without_times_keeps_the_older_ones_and_gets_none_of_them() {
    let (rate, mut store) = (rate("2/10s"), Store::default());
    assert!(store.try_once(rate, shows("a", 100)) && store.try_once(rate, None));
    assert_eq!(store.start(shows("a", 9_000)).room(rate, at(0)), 1);
}

#[test]
fn the_times_of_a_deleted_ledger_do_not_date_the_next_one() {
    let (rate, mut store) = (rate("1/10s"), Store::default());
    assert!(store.try_once(rate, shows("a", 100)));
    // An earlier release resets the rate limit, and its use gets the same id.
    store.entries.retain(|entry| entry.key() != ledger().key());
    assert!(store.try_once(rate, None));
    assert_eq!([9_000, 9_012].map(|time| store.try_once(rate, shows("a", time))), [false, true]);
}

#[test]
fn a_process_that_sees_the_clock_jump_ahead_believes_no_earlier_time() {
    let (rate, mut store) = (rate("1/1h"), Store::default());
    let mut witness = store.start(shows("a", 100));
    assert!(store.try_once(rate, shows("a", 101)));
    store.show(&mut witness, shows("a", 9_000), 10_000);
    assert!(witness.room(rate, at(10_000)) == 0 && witness.is_cautious(rate, 1));
    assert!(witness.take_save(at(10_000)));
    store.write(&mut witness, None, 10_000);
    assert!(!store.try_once(rate, shows("a", 9_001)), "the witness has corrected the time");
}

#[test]
fn a_reading_dates_no_time_that_arrived_after_it_was_asked_for() {
    let (rate, mut store) = (rate("2/1h"), Store::default());
    assert!(store.try_once(rate, shows("a", 9_000)));
    let mut slow = ledger();
    slow.observe(&store.entries, at(0));
    assert!(slow.ask_clock(false, at(0)));
    // The clock is read for `slow`, and is then set back.
    assert!(store.try_once(rate, shows("a", 5)));
    slow.observe(&store.entries, at(1));
    slow.on_clock(shows("a", 9_001).as_ref(), at(2));
    assert_eq!(slow.room(rate, at(2)), 0);
}
