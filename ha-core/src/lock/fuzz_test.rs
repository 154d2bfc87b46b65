//! The fuzz targets for the stored records of a lock.

use super::record::{Kind, MAX_PERMITS, PermitsRecord, Record, Share, share_of};
use crate::error::Error;
use crate::fuzz::{self, entry};
use crate::names::Name;

fn assert_is_printable(error: &Error) {
    assert!(!format!("{error} {error:?}").contains(char::is_control), "{error:#?}");
}

#[test]
fn a_share_is_read_back_and_a_mutated_one_never_exceeds_the_permits() {
    fuzz::run(|random| {
        let permits = (random.number() as u32).max(1);
        let weight = 1 + random.below(permits as usize) as u32;
        let (kind, share) = random.pick(&[
            (Kind::Mutex, Share::Whole),
            (Kind::Mutex, Share::Nothing),
            (Kind::RwLock, Share::Whole),
            (Kind::RwLock, Share::Read),
            (Kind::Semaphore { permits }, Share::Permits(weight)),
        ]);
        let bytes = Record::new(kind, &Name::internal(random.text()), share).encode();
        assert_eq!(share_of(&entry(bytes.clone()), kind).unwrap(), share);
        let mutated = entry(random.mutate(&bytes));
        if let Some(share) = share_of(&mutated, kind) {
            assert!(share.weight() <= u64::from(permits), "{share:?} of {kind}");
        }
        Record::decode(&mutated).err().iter().for_each(assert_is_printable);
    });
}

#[test]
fn a_number_of_permits_is_read_back_and_a_mutated_one_is_in_range() {
    fuzz::run(|random| {
        let permits = Some(1 + random.below(MAX_PERMITS as usize) as u32);
        let record = PermitsRecord { permits, held_up_to: None, is_paused: random.below(2) == 0 };
        assert_eq!(PermitsRecord::decode(&entry(record.encode())).unwrap(), record);
        match PermitsRecord::decode(&entry(random.mutate(&record.encode()))) {
            Ok(record) => {
                assert!(record.permits.is_none_or(|it| (1..=MAX_PERMITS).contains(&it)), "{record:?}")
            }
            Err(error) => assert_is_printable(&error),
        }
    });
}
