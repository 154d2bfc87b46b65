//! Fuzz targets for what a member of etcd sends.

use ha_core::fuzz::{self, Random};
use ha_core::spi::Naming;
use prost::Message;

use super::budget::{Shape, parts};
use super::messages::{Done, Header, KeyValue, OpAnswer, RangeResponse, ResponseOp, TxnResponse};
use crate::keys::{seal, unseal};

pub(super) fn transaction(random: &mut Random, depth: usize) -> TxnResponse {
    let header = Some(Header { cluster_id: random.number(), revision: 7, raft_term: 2 });
    let kv = |random: &mut Random| KeyValue { value: random.bytes(), ..KeyValue::default() };
    let responses = random.list(3, |random| {
        let response = match random.below(if depth == 0 { 2 } else { 3 }) {
            0 => OpAnswer::Put(Done { header }),
            1 => OpAnswer::Range(RangeResponse { header, kvs: random.list(3, kv), more: random.flag() }),
            _ => OpAnswer::Txn(transaction(random, depth - 1)),
        };
        ResponseOp { response: Some(response) }
    });
    TxnResponse { header, succeeded: random.flag(), responses }
}

fn decoded_parts(answer: &TxnResponse) -> usize {
    let count = |result: &ResponseOp| match &result.response {
        Some(OpAnswer::Range(range)) => 2 + range.kvs.len(),
        Some(OpAnswer::Txn(inner)) => 2 + decoded_parts(inner),
        _ => 1,
    };
    answer.responses.iter().map(count).sum()
}

#[test]
fn no_answer_decodes_to_more_parts_than_were_counted() {
    fuzz::run(|random| {
        let answer = transaction(random, 2);
        let wire = answer.encode_to_vec();
        assert_eq!(parts(&wire, Shape::Txn, 0), Some(decoded_parts(&answer)));
        let mutated = random.mutate(&wire);
        if let (Some(counted), Ok(answer)) = (parts(&mutated, Shape::Txn, 0), TxnResponse::decode(&*mutated))
        {
            assert!(decoded_parts(&answer) <= counted, "{answer:?}");
        }
    });
}

#[test]
fn a_value_is_read_back_and_a_mutated_one_keeps_its_end() {
    fuzz::run(|random| {
        let (naming, bytes) = (random.pick(&[Naming::Unique, Naming::Reusable]), random.bytes());
        let sealed = seal(naming, "694d8f2a01c3b5e7.1a", &bytes);
        let mutated = random.mutate(&sealed);
        assert!(mutated.ends_with(&unseal(&mutated.clone().into()).value));
        let stored = unseal(&sealed.into());
        assert_eq!((stored.naming, &*stored.value), (naming, &*bytes));
    });
}
