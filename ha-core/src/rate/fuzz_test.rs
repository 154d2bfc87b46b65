//! The fuzz target for the ledger of a rate limit.

use std::time::Duration;

use super::Rate;
use super::ledger::{Ledger, Uses};
use crate::codec::Writer;
use crate::fuzz;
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
        ledger.observe(Some(&entry), now);
        assert!(ledger.room(rate, now) > 0 || ledger.room_at(rate, 1) >= now);
        ledger.charge(Some(rate), 1, now);
    });
}
