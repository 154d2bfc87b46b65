//! Release notices, and the confirmation that follows them.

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

/// The second process holds the lock after it has waited. The later processes wait behind it.
fn passed_on(processes: usize) -> Scene<Shared<MUTEX>> {
    let mut scene = queued(processes);
    scene.let_go(0, 2);
    scene.settle();
    assert!(scene.holds(1));
    scene
}

#[test]
fn the_successor_has_the_lock_as_soon_as_its_watch_reports_the_notice() {
    // A third process would write no notices, so this uses two.
    let mut scene = queued(2);
    scene.call(0, 9, acquire(9));
    scene.let_go(0, 2);
    scene.settle();
    assert!(scene.holds(1));
    scene.let_go(1, 3);
    assert!(matches!(scene.txn(1, 0).operations(), [Operation::Update { .. }]));
    scene.execute(1, 0);
    scene.hear_all(0);
    assert!(scene.holds(0) && scene.in_flight(0) == 0, "the successor needs no listing");
}

#[test]
fn a_touch_of_the_entry_ahead_admits_the_successor_without_a_read() {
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
fn a_waiter_that_takes_a_manual_write_for_a_notice_loses_the_lock_and_writes_no_notice() {
    let mut scene = queued(2);
    let entry = scene.store.entries().min_by_key(|entry| entry.created()).unwrap();
    let txn = Txn::new().update(entry.stamp().clone(), entry.value().clone());
    let (session, now) = (scene.processes[0].session.clone().unwrap(), scene.now);
    assert!(scene.holds(0) && scene.store.commit(&session, &txn, now).is_ok());
    scene.hear_all(1);
    assert!(scene.holds(1), "the touch counts as a notice until the confirmation");
    scene.wait(Duration::from_millis(10));
    scene.execute(1, 0);
    scene.answer(1, 0);
    assert!(!scene.holds(1));
    assert!(matches!(scene.txn(1, 0).operations(), [Operation::Delete { .. }]));
}

#[test]
fn an_uncontended_lock_is_released_without_a_notice() {
    let mut scene = queued(1);
    scene.let_go(0, 2);
    assert!(matches!(scene.txn(0, 0).operations(), [Operation::Delete { .. }]));
    scene.settle();
    assert_eq!(scene.owned(), 0);
}

#[test]
fn a_notice_is_deleted_with_the_next_entry_or_after_a_while() {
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
fn a_notice_that_is_refused_becomes_a_deletion() {
    let mut scene = passed_on(2);
    scene.let_go(1, 3);
    scene.refuse_as(1, 0, ErrorKind::Unavailable);
    scene.wait(Duration::from_millis(60));
    assert!(matches!(scene.txn(1, 0).operations(), [Operation::Delete { .. }]));
    scene.settle();
    assert!(scene.owned() == 0 && scene.processes[1].answers.contains_key(&3));
}

#[test]
fn an_entry_that_an_operator_has_changed_is_deleted_all_the_same() {
    let mut scene = passed_on(2);
    scene.let_go(1, 3);
    let stamp = scene.store.entries().next().unwrap().stamp().clone();
    let (session, now) = (scene.processes[0].session.clone().unwrap(), scene.now);
    assert!(scene.store.commit(&session, &Txn::new().update(stamp, "by hand"), now).is_ok());
    scene.settle();
    assert!(scene.owned() == 0 && scene.processes[1].answers.contains_key(&3));
}

#[test]
fn a_piggybacked_deletion_that_fails_keeps_no_other_entry() {
    let mut scene = passed_on(2);
    scene.call(1, 4, acquire(4));
    scene.settle();
    scene.let_go(1, 3);
    scene.execute(1, 0);
    scene.answer(1, 0);
    scene.settle();
    assert!(scene.holds(1) && scene.owned() == 2, "the first entry holds a release notice");
    let released = scene.store.entries().min_by_key(|entry| entry.created()).unwrap().stamp().clone();
    let (session, now) = (scene.processes[0].session.clone().unwrap(), scene.now);
    assert!(scene.store.commit(&session, &Txn::new().delete(released), now).is_ok());
    scene.let_go(1, 5);
    assert_eq!(scene.txn(1, 0).operations().len(), 2);
    scene.settle();
    assert!(scene.owned() == 0 && scene.processes[1].answers.contains_key(&5));
}

#[test]
fn a_waiter_that_gives_up_writes_no_notice() {
    let mut scene = queued(2);
    scene.give_up(1, 1);
    assert!(matches!(scene.txn(1, 0).operations(), [Operation::Delete { .. }]));
}

/// The second process holds the lock, and the first one waits. An operator deletes the waiter's
/// entry, and then the holder releases.
fn admitted_without_an_entry() -> Scene<Shared<MUTEX>> {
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
fn a_holder_that_a_notice_admitted_confirms_its_entry_a_moment_later() {
    let mut scene = admitted_without_an_entry();
    scene.wait(Duration::from_millis(10));
    assert_eq!(scene.in_flight(0), 1);
    assert!(!scene.page(0, 0).is_relaxed(), "an older state could show the deleted entry");
    scene.settle();
    assert!(!scene.holds(0), "a deleted entry blocks no other process");
}

#[test]
fn a_confirmation_that_fails_is_retried() {
    let mut scene = admitted_without_an_entry();
    scene.wait(Duration::from_millis(10));
    scene.refuse_as(0, 0, ErrorKind::Unavailable);
    assert!(scene.holds(0) && scene.in_flight(0) == 0);
    scene.wait(Duration::from_millis(60));
    scene.settle();
    assert!(!scene.holds(0));
}

#[test]
fn a_holder_whose_entry_exists_keeps_the_lock() {
    let mut scene = passed_on(2);
    scene.call(0, 9, acquire(9));
    scene.settle();
    scene.let_go(1, 3);
    scene.settle();
    scene.wait(Duration::from_millis(10));
    scene.settle();
    assert!(scene.holds(0));
}

#[test]
fn the_deletion_of_a_notice_makes_no_room_for_a_third_entry() {
    for is_refused in [false, true] {
        let mut scene = passed_on(2);
        for waiter in 4..7 {
            scene.call(1, waiter, acquire(waiter));
        }
        scene.settle();
        scene.let_go(1, 3);
        scene.settle();
        assert!(scene.holds(1) && scene.owned() == 3, "a notice, the holder and the next entry");
        if is_refused {
            // The deletion of the notice rides on this release.
            scene.let_go(1, 7);
            scene.refuse_as(1, 0, ErrorKind::Unavailable);
        }
        scene.wait(Duration::from_millis(60));
        scene.execute(1, 0);
        assert_eq!(scene.owned(), 2, "refused: {is_refused}");
        scene.settle();
        assert!(scene.holds(1) && scene.owned() == 2);
    }
}
