//! Holders of a mutex that say that they released it.

use std::time::Duration;

use super::{MUTEX, Shared, acquire};
use crate::error::ErrorKind;
use crate::spi::{Operation, Txn, WatchTarget};
use crate::testing::model_test::Scene;

/// The first process holds the lock and the others wait, in their order.
fn queued(processes: usize) -> Scene<Shared<MUTEX>> {
    let mut scene = Scene::of(processes);
    for at in 0..processes {
        scene.call(at, 1, acquire(1));
        scene.settle();
    }
    assert!(scene.holds(0));
    scene
}

/// The second process holds it, and was behind another one; others wait behind it.
fn passed_on(processes: usize) -> Scene<Shared<MUTEX>> {
    let mut scene = queued(processes);
    scene.let_go(0, 2);
    scene.settle();
    assert!(scene.holds(1));
    scene
}

#[test]
fn whoever_is_next_has_the_lock_as_soon_as_it_hears_that_it_was_released() {
    // The third process says nothing, and hears nothing by that way.
    let mut scene = queued(2);
    scene.call(0, 9, acquire(9));
    scene.let_go(0, 2);
    scene.settle();
    assert!(scene.holds(1));
    scene.let_go(1, 3);
    assert!(matches!(scene.txn(1, 0).operations(), [Operation::Update { .. }]));
    scene.execute(1, 0);
    scene.hear_all(0);
    assert!(scene.holds(0) && scene.in_flight(0) == 0, "it need not look");
}

#[test]
fn whoever_hears_that_the_place_ahead_was_written_need_not_read_it() {
    let mut scene = queued(2);
    scene.call(0, 9, acquire(9));
    scene.let_go(0, 2);
    scene.settle();
    scene.call(1, 9, acquire(9));
    scene.let_go(1, 3);
    scene.settle();
    assert!(scene.holds(0));
    assert!(matches!(scene.processes[1].watched()[..], [WatchTarget::Touches(_)]));
    scene.let_go(0, 4);
    assert!(matches!(scene.txn(0, 0).operations(), [Operation::Update { .. }]));
    scene.execute(0, 0);
    scene.processes[1].overhear(&scene.store, false);
    scene.processes[1].hear();
    assert!(scene.holds(1) && scene.in_flight(1) == 0, "the touch is enough");
}

#[test]
fn whoever_takes_a_write_by_hand_for_the_word_loses_the_lock_and_tells_nobody_that_it_had_it() {
    let mut scene = queued(2);
    let entry = scene.store.entries().min_by_key(|entry| entry.created()).unwrap();
    let txn = Txn::new().update(entry.stamp().clone(), entry.value().clone());
    let (session, now) = (scene.processes[0].session.clone().unwrap(), scene.now);
    assert!(scene.holds(0) && scene.store.commit(&session, &txn, now).is_ok());
    scene.hear_all(1);
    assert!(scene.holds(1), "it cannot know better yet");
    scene.wait(Duration::from_millis(10));
    scene.execute(1, 0);
    scene.answer(1, 0);
    assert!(!scene.holds(1));
    assert!(matches!(scene.txn(1, 0).operations(), [Operation::Delete { .. }]));
}

#[test]
fn a_lock_that_nobody_else_wanted_is_released_without_a_word() {
    let mut scene = queued(1);
    scene.let_go(0, 2);
    assert!(matches!(scene.txn(0, 0).operations(), [Operation::Delete { .. }]));
    scene.settle();
    assert_eq!(scene.owned(), 0);
}

#[test]
fn the_word_goes_with_the_next_place_or_after_a_while() {
    let mut scene = passed_on(2);
    scene.let_go(1, 3);
    scene.execute(1, 0);
    scene.answer(1, 0);
    assert!(scene.processes[1].answers.contains_key(&3), "it is released");
    assert_eq!((scene.owned(), scene.in_flight(1)), (1, 0));
    scene.call(1, 4, acquire(4));
    assert_eq!(scene.txn(1, 0).operations().len(), 2);
    scene.settle();
    assert!(scene.holds(1) && scene.owned() == 1);

    let mut scene = passed_on(2);
    scene.let_go(1, 3);
    scene.execute(1, 0);
    scene.answer(1, 0);
    scene.wait(Duration::from_millis(60));
    scene.settle();
    assert_eq!(scene.owned(), 0);
}

#[test]
fn a_word_that_cannot_be_said_is_a_deletion() {
    let mut scene = passed_on(2);
    scene.let_go(1, 3);
    scene.refuse_as(1, 0, ErrorKind::Unavailable);
    scene.wait(Duration::from_millis(60));
    assert!(matches!(scene.txn(1, 0).operations(), [Operation::Delete { .. }]));
    scene.settle();
    assert!(scene.owned() == 0 && scene.processes[1].answers.contains_key(&3));
}

#[test]
fn a_place_that_somebody_has_changed_is_deleted_all_the_same() {
    let mut scene = passed_on(2);
    scene.let_go(1, 3);
    let stamp = scene.store.entries().next().unwrap().stamp().clone();
    let (session, now) = (scene.processes[0].session.clone().unwrap(), scene.now);
    assert!(scene.store.commit(&session, &Txn::new().update(stamp, "by hand"), now).is_ok());
    scene.settle();
    assert!(scene.owned() == 0 && scene.processes[1].answers.contains_key(&3));
}

#[test]
fn what_was_to_go_along_and_is_gone_already_keeps_no_other_place() {
    let mut scene = passed_on(2);
    scene.call(1, 4, acquire(4));
    scene.settle();
    scene.let_go(1, 3);
    scene.execute(1, 0);
    scene.answer(1, 0);
    scene.settle();
    assert!(scene.holds(1) && scene.owned() == 2, "the first place says that it was released");
    let released = scene.store.entries().min_by_key(|entry| entry.created()).unwrap().stamp().clone();
    let (session, now) = (scene.processes[0].session.clone().unwrap(), scene.now);
    assert!(scene.store.commit(&session, &Txn::new().delete(released), now).is_ok());
    scene.let_go(1, 5);
    assert_eq!(scene.txn(1, 0).operations().len(), 2);
    scene.settle();
    assert!(scene.owned() == 0 && scene.processes[1].answers.contains_key(&5));
}

#[test]
fn whoever_gives_up_waiting_says_nothing() {
    let mut scene = queued(2);
    scene.give_up(1, 1);
    assert!(matches!(scene.txn(1, 0).operations(), [Operation::Delete { .. }]));
}

/// The second process holds the lock, and the first one waits. An administrator deletes the place of that one, and then the lock is released.
fn let_in_without_a_place() -> Scene<Shared<MUTEX>> {
    let mut scene = queued(2);
    scene.call(0, 9, acquire(9));
    scene.let_go(0, 2);
    scene.settle();
    assert!(scene.holds(1) && scene.owned() == 2);
    let entry = scene.store.entries().find(|entry| entry.owner() == scene.processes[0].session.as_ref());
    let txn = Txn::new().delete(entry.unwrap().stamp().clone());
    let (session, now) = (scene.processes[1].session.clone().unwrap(), scene.now);
    assert!(scene.store.commit(&session, &txn, now).is_ok());
    scene.let_go(1, 3);
    scene.settle();
    assert!(scene.holds(0));
    scene
}

#[test]
fn whoever_was_let_in_by_a_word_looks_a_moment_later_whether_its_place_is_there() {
    let mut scene = let_in_without_a_place();
    scene.wait(Duration::from_millis(10));
    assert_eq!(scene.in_flight(0), 1);
    assert!(!scene.page(0, 0).is_relaxed(), "an older state shows what is gone");
    scene.settle();
    assert!(!scene.holds(0), "nobody else is kept out by what is not there");
}

#[test]
fn a_look_that_fails_is_made_again() {
    let mut scene = let_in_without_a_place();
    scene.wait(Duration::from_millis(10));
    scene.refuse_as(0, 0, ErrorKind::Unavailable);
    assert!(scene.holds(0) && scene.in_flight(0) == 0);
    scene.wait(Duration::from_millis(60));
    scene.settle();
    assert!(!scene.holds(0));
}

#[test]
fn whoever_has_its_place_keeps_the_lock() {
    let mut scene = passed_on(2);
    scene.call(0, 9, acquire(9));
    scene.settle();
    scene.let_go(1, 3);
    scene.settle();
    scene.wait(Duration::from_millis(10));
    scene.settle();
    assert!(scene.holds(0));
}
