//! Sorting a backlog of delayed items, when a request fails or the store rolls back.

use std::time::Duration;

use bytes::Bytes;

use super::{Request, State, claim, is_in, policy};
use crate::error::ErrorKind;
use crate::names::Name;
use crate::testing::model_test::Scene;
use crate::work_set::lists::{Bundle, List};
use crate::work_set::record::Record;

const ITEMS: u64 = 40;

/// A worker wants one of many items that are due, of which the last is urgent.
fn backlog() -> Scene<State> {
    let mut scene = Scene::<State>::of(2);
    let item = |at: u64| {
        let record = Record::ready((at == ITEMS).into(), 2_000 + at, Bytes::from_static(b"1"));
        (Name::internal(at.to_string()), record)
    };
    scene.call(1, 1, Request::Add { caller: 1, items: (1..=ITEMS).map(item).collect(), policy: policy() });
    scene.settle();
    scene.wait(Duration::from_secs(3));
    scene.call(0, 2, claim(2));
    scene.hear_all(0);
    scene
}

/// Answers this many requests. Returns false if the worker has its item by then.
fn pass(scene: &mut Scene<State>, requests: usize) -> bool {
    for _ in 0..requests {
        scene.execute(0, 0);
        scene.answer(0, 0);
        scene.hear_all(0);
    }
    !scene.holds(0)
}

fn assert_urgent_is_claimed_and_none_is_lost(mut scene: Scene<State>) {
    scene.settle();
    scene.wait(Duration::from_secs(12));
    scene.settle();
    let claims = scene.store.entries().filter(|entry| is_in(entry, "claim"));
    let claimed: Vec<_> = claims.flat_map(|entry| Bundle::decode(entry.value()).unwrap().parts).collect();
    assert_eq!(claimed.iter().flat_map(|part| &part.ids).map(Name::as_str).collect::<Vec<_>>(), ["40"]);
    let lists = scene.store.entries().filter(|entry| is_in(entry, "later") || is_in(entry, "ready"));
    let waiting: usize = lists.map(|entry| List::decode(entry.value()).unwrap().ids.len()).sum();
    assert_eq!(waiting as u64, ITEMS - 1);
}

#[test]
fn the_urgent_item_comes_first_whichever_request_fails() {
    for through in 0.. {
        let mut scene = backlog();
        if !pass(&mut scene, through) {
            return assert!(through > 5, "nothing was sorted");
        }
        scene.refuse_as(0, 0, ErrorKind::Unavailable);
        assert_urgent_is_claimed_and_none_is_lost(scene);
    }
}

#[test]
fn a_move_that_the_store_forgets_is_made_again() {
    let mut scene = backlog();
    while !scene.store.entries().any(|entry| is_in(entry, "ready")) {
        assert!(pass(&mut scene, 1));
    }
    scene.forget(1);
    scene.renew(0);
    assert_urgent_is_claimed_and_none_is_lost(scene);
}
