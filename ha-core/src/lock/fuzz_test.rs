//! The fuzz target for the entries of a lock's queue.

use super::record::{Kind, Record, Share, share_of};
use crate::fuzz::{self, entry};
use crate::names::Name;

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
        match share_of(&entry(random.mutate(&bytes)), kind) {
            Ok(share) => assert!(share.weight() <= u64::from(permits), "{share:?} of {kind}"),
            Err(error) => assert!(!format!("{error} {error:?}").contains(char::is_control), "{error:#?}"),
        }
    });
}
