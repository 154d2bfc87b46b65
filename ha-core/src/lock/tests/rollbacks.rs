//! A lock after a rollback: a failover that lost writes, or a restored backup.

use std::time::Duration;

use super::{Patience, Request, Share, State, acquire, scene};
use crate::engine::Input;
use crate::error::{Error, ErrorKind};
use crate::spi::{Guard, Operation};
use crate::testing::model_test::{Process, Scene};

const HOLD: Duration = Duration::from_secs(12);

/// One process holds the lock.
fn held() -> Scene<State> {
    let mut scene = scene(2);
    scene.call(0, 1, acquire(1));
    scene.settle();
    assert!(scene.holds(0));
    scene
}

#[test]
fn a_grant_that_the_store_forgot_is_given_up_at_once_when_a_renewal_reveals_the_rollback() {
    let mut scene = held();
    scene.forget(1);
    scene.renew(0);
    scene.settle();
    assert!(!scene.holds(0));
    assert_eq!(scene.owned(), 0);
}

#[test]
fn a_grant_that_the_store_still_knows_stays() {
    let mut scene = held();
    scene.forget(0);
    scene.renew(0);
    scene.settle();
    assert!(scene.holds(0));
}

#[test]
fn nothing_is_granted_before_the_hold_is_over_even_if_the_store_accepts_entries() {
    let mut scene = held();
    scene.store.trusts_clients = true;
    scene.call(1, 1, acquire(1));
    scene.forget(1);
    scene.settle();
    assert!(!scene.holds(1) && scene.owned() == 1);
    scene.renew(0);
    scene.settle();
    scene.wait(HOLD);
    scene.settle();
    assert!(scene.holds(1) && !scene.holds(0));
}

#[test]
fn an_entry_that_the_store_brings_back_is_deleted() {
    let mut scene = held();
    scene.let_go(0, 2);
    scene.settle();
    scene.forget(1);
    assert_eq!(scene.owned(), 1);
    scene.renew(0);
    scene.settle();
    assert_eq!(scene.owned(), 0);
}

#[test]
fn an_answer_of_the_older_history_grants_nothing() {
    let mut scene = scene(1);
    scene.call(0, 1, acquire(1));
    scene.execute(0, 0);
    scene.forget(0);
    scene.renew(0);
    let creation = scene.processes[0].requests.len() - 2;
    scene.answer(0, creation);
    assert!(!scene.holds(0));
    scene.settle();
    // The store kept the entry. The machine deletes it, and grants a new one after the hold.
    assert_eq!(scene.owned(), 0);
    scene.wait(HOLD);
    scene.settle();
    assert!(scene.holds(0) && scene.owned() == 1);
}

#[test]
fn a_release_that_the_older_history_acknowledged_is_made_again() {
    let mut scene = held();
    scene.let_go(0, 2);
    scene.execute(0, 0);
    scene.forget(1);
    scene.renew(0);
    scene.settle();
    assert!(scene.owned() == 0 && scene.processes[0].answers.contains_key(&2));
}

#[test]
fn a_refusal_that_says_until_when_does_not_delay_the_scan() {
    let mut scene = held();
    scene.call(1, 1, acquire(1));
    scene.forget(1);
    scene.call(0, 2, acquire(2));
    // The store refuses both before either process knows of the rollback.
    for at in 0..2 {
        let until = scene.now + HOLD;
        scene.refuse(at, 0, Error::new(ErrorKind::Recovering, "commit").with_until(until));
        assert_eq!(scene.in_flight(at), 0);
    }
    scene.renew(0);
    assert_eq!(scene.in_flight(0), 1, "the scan is sent at once");
    scene.settle();
    assert!(!scene.holds(0));
}

#[test]
fn a_back_off_after_a_failure_does_not_delay_the_scan() {
    let mut scene = held();
    scene.call(0, 2, acquire(2));
    scene.refuse_as(0, 0, ErrorKind::Unavailable);
    scene.forget(1);
    scene.renew(0);
    assert!(scene.in_flight(0) > 0);
}

#[test]
fn a_hold_does_not_hold_up_a_release() {
    let mut scene = held();
    for caller in 2..4 {
        scene.call(0, caller, acquire(caller));
    }
    scene.settle();
    scene.let_go(0, 4);
    let until = scene.now + HOLD;
    scene.refuse(0, 0, Error::new(ErrorKind::Recovering, "commit").with_until(until));
    assert!(matches!(scene.txn(0, 0).operations(), [Operation::Delete { .. }]));
}

#[test]
fn a_refusal_until_an_instant_that_has_come_is_not_answered_with_the_same_request_at_once() {
    let mut scene = scene(1);
    scene.call(0, 1, acquire(1));
    let until = scene.now;
    scene.refuse(0, 0, Error::new(ErrorKind::Recovering, "commit").with_until(until));
    assert_eq!(scene.in_flight(0), 0);
    scene.wait(Duration::from_millis(60));
    scene.settle();
    assert!(scene.holds(0));
}

#[test]
fn a_try_is_refused_during_a_hold() {
    let mut scene = held();
    scene.forget(0);
    scene.renew(1);
    scene.settle();
    scene.call(1, 1, Request::Acquire { waiter: 1, share: Share::Whole, patience: Patience::None });
    assert_eq!(scene.processes[1].answers.get(&1), Some(&Some(ErrorKind::Recovering)));
}

#[test]
fn a_listing_without_the_own_entry_grants_nothing() {
    let mut scene = held();
    scene.call(1, 1, acquire(1));
    scene.settle();
    // An operator deletes the waiter's entry, and then the holder releases.
    let (key, stamp) = {
        let entry = scene.store.entries().find(|entry| entry.key().name().as_str().starts_with("s2-"));
        let entry = entry.unwrap();
        (entry.key().clone(), entry.stamp().clone())
    };
    let txn = crate::spi::Txn::new().guard(Guard::Present(key)).delete(stamp);
    let session = scene.processes[0].session.clone().unwrap();
    let now = scene.now;
    assert!(scene.store.commit(&session, &txn, now).is_ok());
    scene.let_go(0, 2);
    scene.execute(0, 0);
    scene.answer(0, 0);
    scene.processes[1].overhear(&scene.store, false);
    while !scene.processes[1].has_heard_all() {
        scene.processes[1].hear();
    }
    scene.execute(1, 0);
    scene.answer(1, 0);
    assert!(!scene.holds(1), "the listing is empty, so it does not show the entry as the oldest");
    scene.settle();
    assert!(scene.holds(1) && scene.owned() == 1);
}

#[test]
fn a_process_that_has_lost_its_session_reconciles_without_a_scan() {
    let mut scene = held();
    scene.lose(0);
    scene.processes[0].feed(Input::Rollback { hold_until: None });
    assert!(scene.processes[0].is_reconciled());
}

#[test]
fn reconciling_ends_with_the_session() {
    let mut scene = held();
    scene.forget(1);
    scene.renew(0);
    assert!(!scene.processes[0].is_reconciled());
    scene.lose(0);
    assert!(scene.processes[0].is_reconciled());
}

/// Otherwise a shutdown between two sessions would wait for this machine.
#[test]
fn a_rollback_without_a_session_leaves_the_machine_idle() {
    let mut process = Process::<State>::new(0);
    process.feed(Input::Rollback { hold_until: None });
    assert!(process.is_done());
}
