//! The fuzz target for the records of an election.

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::record::{CandidateRecord, LeaderRecord, TenureRecord, decode, encode};
use crate::ErrorKind;
use crate::fuzz::{self, Random, entry};

fn round_trip<T: Serialize + DeserializeOwned>(random: &mut Random, stored: &Value) {
    let written = encode(&decode::<T>(&entry(encode(stored))).unwrap());
    assert_eq!(decode::<Value>(&entry(written.clone())).unwrap(), *stored);
    if let Err(error) = decode::<T>(&entry(random.mutate(&written))) {
        assert_eq!(error.kind(), ErrorKind::Corrupt);
        assert!(!format!("{error} {error:?}").contains(char::is_control), "{error:#?}");
    }
}

#[test]
fn records_are_written_as_they_were_read_and_mutated_ones_are_read_or_corrupt() {
    fuzz::run(|random| {
        let (node, address, number) = (random.text(), random.text(), random.number());
        round_trip::<CandidateRecord>(random, &json!({ "node": node, "priority": number as i32 }));
        round_trip::<LeaderRecord>(random, &json!({ "node": node }));
        round_trip::<LeaderRecord>(random, &json!({ "node": node, "address": address }));
        round_trip::<TenureRecord>(random, &json!({ "node": node, "released": false }));
        round_trip::<TenureRecord>(random, &json!({ "node": node, "released": true, "handover": number }));
    });
}
