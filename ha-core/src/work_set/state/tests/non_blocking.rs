//! Claims that do not wait for an item.

use super::{Request, State, Want, add, policy};
use crate::error::ErrorKind;
use crate::testing::model_test::Scene;

fn want(caller: u64) -> Request {
    Request::Claim(Want { caller, limit: 1, waits: false, policy: policy() })
}

#[test]
fn a_non_blocking_claim_is_answered_whichever_request_fails() {
    for through in 0..8 {
        let mut scene = Scene::<State>::of(1);
        scene.call(0, 1, want(1));
        scene.hear_all(0);
        for _ in 0..through {
            if scene.in_flight(0) > 0 {
                scene.execute(0, 0);
                scene.answer(0, 0);
                scene.hear_all(0);
            }
        }
        if !scene.processes[0].answers.contains_key(&1) {
            scene.refuse_as(0, 0, ErrorKind::Unavailable);
        }
        assert!(scene.processes[0].answers.contains_key(&1), "it waits when request {through} fails");
    }
}

#[test]
fn a_search_that_began_before_a_call_does_not_say_that_there_is_nothing_for_it() {
    let mut scene = Scene::<State>::of(2);
    scene.call(0, 1, want(1));
    scene.settle();
    scene.call(0, 2, want(2));
    scene.execute(0, 0);
    scene.call(1, 3, add(3));
    scene.settle_but(0);
    scene.call(0, 4, want(4));
    scene.answer(0, 0);
    let answers = &scene.processes[0].answers;
    assert!(answers.contains_key(&2) && !answers.contains_key(&4));
    scene.settle();
    assert!(scene.holds(0));
}
