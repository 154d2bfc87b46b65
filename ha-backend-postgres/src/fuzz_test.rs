//! A fuzz target for the entries of an answer.

use bytes::BytesMut;
use ha_core::fuzz;
use tokio_postgres::types::IsNull;

use crate::page::{Found, Tag};
use crate::wire::{self, Decode, Encode};

#[test]
fn mutated_entries_are_read_or_refused_without_a_panic() {
    struct Row;
    impl Encode for Row {
        fn encode(&self, out: &mut BytesMut) -> IsNull {
            wire::row(out, &[&1_i64, &"name", &2_i64, &3_i64, &None::<i64>, &"value"])
        }
    }
    let (collection, mut answer) = (ha_core::spi::Collection::parse(&["c"]).unwrap(), BytesMut::new());
    [Row, Row].encode(&mut answer);
    let entries =
        |bytes: &[u8]| Found::decode(bytes).map(|mut found| found.entries(Tag::Page(1), &collection));
    assert_eq!(entries(&answer).unwrap()[1].value(), "value");
    fuzz::run(|random| drop(entries(&random.mutate(&answer))));
}

#[test]
fn a_mismatch_names_its_field() {
    struct Row;
    impl Encode for Row {
        fn encode(&self, out: &mut BytesMut) -> IsNull {
            wire::row(out, &[&1_i64, &"name", &2_i32])
        }
    }
    let mut answer = BytesMut::new();
    [Row].encode(&mut answer);
    assert_eq!(
        Found::decode(&answer).unwrap_err().to_string(),
        "tagged_entry.created: 4 bytes are no bigint"
    );
}
