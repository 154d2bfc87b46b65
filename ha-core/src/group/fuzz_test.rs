//! The fuzz target for the record of a member.

use super::profile::Profile;
use super::record::{MemberRecord, decode, encode};
use crate::fuzz::{self, Random, entry};
use crate::names::Name;

#[test]
fn a_member_is_read_back_also_after_a_mutation() {
    fuzz::run(|random| {
        let record = MemberRecord {
            can_run: None,
            at_most: None,
            address: random.flag().then(|| random.text()),
            zone: random.flag().then(|| random.text()),
            roles: random.list(2, Random::text).into_iter().collect(),
            labels: random.list(2, |random| (random.text(), random.text())).into_iter().collect(),
            weight: random.number() as u32,
            state: random.list(1, Random::text).concat(),
            ..MemberRecord::new(&Name::internal(random.text()), &Profile::new(), random.flag())
        };
        let mutated = decode::<MemberRecord>(&entry(random.mutate(&encode(&record))));
        for record in [record].into_iter().chain(mutated) {
            assert_eq!(decode::<MemberRecord>(&entry(encode(&record))).unwrap(), record);
        }
    });
}
