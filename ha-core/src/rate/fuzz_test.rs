//! The fuzz targets for the ledger of a rate limit, and for its times.

use std::time::Duration;

use super::Rate;
use super::ledger::{Ledger, Uses};
use super::times::Times;
use crate::codec::Writer;
use crate::fuzz;
use crate::names::Name;
use crate::spi::{ClockReading, Entry, Stamp};
use crate::time::Instant;

#[test]
fn any_stored_ledger_can_be_counted_and_written_again() {
    fuzz::run(|random| {
        let mut writer = Writer::default();
        writer.number(1);
        for _ in 0..=4 * random.below(5) {
            writer.number(random.number());
        }
        let entry = fuzz::entry(writer.finish());
        if let Some(uses) = Uses::decode(entry.value(), 0) {
            assert_eq!(Uses::decode(&uses.encode(0), 0), Some(uses));
        }
        let (now, rate) =
            (Instant::from_nanos(random.number()), Rate::new(7, Duration::from_secs(1)).unwrap());
        let mut ledger = Ledger::new(entry.key().clone(), Duration::from_millis(20));
        ledger.observe(std::slice::from_ref(&entry), now);
        assert!(ledger.room(rate, now) > 0 || ledger.room_at(rate, 1) >= now);
        ledger.charge(Some(rate), 1, now);
    });
}

#[test]
fn any_stored_times_can_date_a_ledger() {
    fuzz::run(|random| {
        let (mut uses, mut times) = (Writer::default(), Writer::default());
        uses.number(1);
        uses.number(3);
        times.number(1);
        times.bytes(b"clock");
        for id in 0..random.below(4) {
            for number in [id as u64, 1, 1_000_000, random.number()] {
                uses.number(number);
            }
            times.number(id as u64);
            times.number(random.number());
        }
        let (uses, times) = (fuzz::entry(uses.finish()), times.finish());
        let decoded = Times::decode(&times).unwrap();
        assert_eq!(Times::decode(&decoded.encode()), Some(decoded));
        let key = uses.key().collection().key(Name::internal("times"));
        let stamp = Stamp::new(key, uses.created(), uses.stamp().modified(), bytes::Bytes::new());
        let now = Instant::from_nanos(random.number());
        let mut ledger = Ledger::new(uses.key().clone(), Duration::from_millis(20));
        ledger.observe(&[uses, Entry::new(stamp, times.into(), None)], now);
        assert!(ledger.ask_clock(true, now));
        let [time, resolution] = [random.number(), random.number()].map(Duration::from_micros);
        ledger.on_clock(Some(&ClockReading::new("clock", time, resolution)), now);
        ledger.charge(Some(Rate::new(7, Duration::from_secs(1)).unwrap()), 1, now);
    });
}
