//! Queueing ahead, for callers that ask again right after they release a mutex.

use std::time::Duration;

use super::{MUTEX, Patience, Request, Share, Shared, acquire};
use crate::engine::Input;
use crate::error::ErrorKind;
use crate::spi::Operation;
use crate::testing::model_test::Scene;

/// Two processes take turns, and come back at once. The second one has the lock, and has come back
/// once; the first one waits.
fn taking_turns() -> Scene<Shared<MUTEX>> {
    let mut scene = Scene::of(2);
    let mut caller = 0;
    let mut want = |scene: &mut Scene<_>, at| {
        caller += 1;
        scene.call(at, caller, acquire(caller));
        scene.settle();
    };
    want(&mut scene, 0);
    want(&mut scene, 1);
    for turn in 0..4 {
        let at = turn % 2;
        assert!(scene.holds(at), "turn {turn}");
        scene.let_go(at, 100 + turn as u64);
        assert!(scene.txn(at, 0).operations().len() < 3, "no caller is expected yet");
        scene.settle();
        want(&mut scene, at);
    }
    scene.let_go(0, 110);
    scene.settle();
    assert!(scene.holds(1));
    want(&mut scene, 0);
    scene
}

/// The second process has sent its release, which also creates its next entry.
fn released() -> Scene<Shared<MUTEX>> {
    let mut scene = taking_turns();
    scene.let_go(1, 120);
    let operations = scene.txn(1, 0).operations();
    let is_next = |operation: &Operation| matches!(operation, Operation::Create { .. });
    assert!(matches!(operations[0], Operation::Update { .. }) && operations[1..].iter().any(is_next));
    scene
}

#[test]
fn a_caller_that_comes_back_at_once_finds_its_next_entry_in_the_queue() {
    let mut scene = released();
    scene.settle();
    assert!(scene.holds(0));
    scene.call(1, 121, acquire(121));
    assert_eq!(scene.in_flight(1), 0, "no request is needed");
    scene.let_go(0, 122);
    scene.settle();
    assert!(scene.holds(1));
}

#[test]
fn an_entry_is_given_up_soon_if_no_caller_comes_back() {
    let mut scene = released();
    scene.settle();
    assert!(scene.holds(0) && scene.owned() > 1);
    scene.wait(Duration::from_millis(30));
    assert!(matches!(scene.txn(1, 0).operations(), [Operation::Delete { .. }, Operation::Delete { .. }]));
    scene.settle();
    assert!(scene.holds(0));
    scene.call(1, 121, acquire(121));
    scene.settle();
    scene.let_go(0, 122);
    scene.settle();
    assert!(scene.holds(1));
    scene.let_go(1, 123);
    assert!(matches!(scene.txn(1, 0).operations(), [Operation::Update { .. }]), "it came late the last time");
}

#[test]
fn no_caller_is_expected_while_the_coordinator_shuts_down() {
    let mut scene = released();
    scene.settle();
    scene.processes[1].feed(Input::Closing);
    scene.settle();
    assert!(scene.processes[1].is_done(), "no time has passed");
    assert!(scene.holds(0));
}

#[test]
fn a_lock_is_not_kept_for_a_caller_that_did_not_ask_for_it() {
    let mut scene = released();
    scene.settle();
    scene.let_go(0, 121);
    scene.settle();
    assert!(!scene.holds(0) && !scene.holds(1));
    scene.call(0, 122, acquire(122));
    scene.settle();
    assert!(scene.holds(0), "no time has passed");
}

#[test]
fn a_try_while_the_lock_is_released_waits_for_that_and_has_it_if_no_other_caller_wants_it() {
    for answered in [false, true] {
        let mut scene = taking_turns();
        scene.give_up(0, 7);
        scene.settle();
        scene.let_go(1, 120);
        assert!(scene.txn(1, 0).operations().len() > 1, "a caller is expected");
        if answered {
            scene.execute(1, 0);
            scene.answer(1, 0);
        }
        scene.call(1, 121, Request::Acquire { waiter: 121, share: Share::Whole, patience: Patience::None });
        scene.settle();
        assert!(scene.holds(1), "the lock was free: {answered}");
    }
}

#[test]
fn a_lock_is_released_though_no_next_entry_can_be_had() {
    let mut scene = released();
    scene.refuse_as(1, 0, ErrorKind::Denied);
    scene.wait(Duration::from_millis(60));
    scene.settle();
    assert!(scene.holds(0) && scene.processes[1].answers.contains_key(&120));
}
