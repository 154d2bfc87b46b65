//! The rules of permits, one by one, and the mistakes that break them.

use super::{Patience, Request, Share, Shared};
use crate::lock::record::{PermitsRecord, permits_key};
use crate::names::Name;
use crate::spi::{Txn, WatchTarget};
use crate::testing::model_test::Scene;

type Three = Scene<Shared<3>>;

fn want(waiter: u64, weight: u32) -> Request {
    Request::Acquire { waiter, share: Share::Permits(weight), patience: Patience::Forever }
}

fn try_for(waiter: u64, weight: u32) -> Request {
    Request::Acquire { waiter, share: Share::Permits(weight), patience: Patience::None }
}

fn held<const N: u32, const REUSES: bool>(scene: &Scene<Shared<N, REUSES>>, at: usize) -> u64 {
    scene.processes[at].believed().map(|held| held.weight).sum()
}

/// What a process watches, apart from the number of permits.
fn watched_in_queue<const N: u32>(scene: &Scene<Shared<N>>, at: usize) -> Vec<&WatchTarget> {
    let number = WatchTarget::Entry(permits_key(&Name::parse("l").unwrap()));
    scene.processes[at].watched().into_iter().filter(|target| **target != number).collect()
}

/// Stores a number of permits, where none is set.
fn set_permits(scene: &mut Three, permits: u32) {
    let value = PermitsRecord { permits: Some(permits), ..PermitsRecord::default() }.encode();
    let txn = Txn::new().create(permits_key(&Name::parse("l").unwrap()), value);
    let operator = scene.store.open(scene.now);
    let now = scene.now;
    assert!(scene.store.commit(&operator, &txn, now).unwrap().is_committed());
}

#[test]
fn permits_of_one_process_are_asked_for_at_once_up_to_their_number() {
    let mut scene = Three::of(1);
    for caller in 1..=9 {
        scene.call(0, caller, want(caller, 1));
    }
    assert_eq!(scene.in_flight(0), 3);
    scene.settle();
    assert_eq!((held(&scene, 0), scene.owned()), (3, 4), "the waiters share one more entry");
}

#[test]
fn a_waiter_watches_the_entries_that_together_leave_no_room() {
    let mut scene = Three::of(5);
    for (at, weight) in [1, 1, 1].into_iter().enumerate() {
        scene.call(at, 1, want(1, weight));
        scene.settle();
    }
    scene.call(3, 1, want(1, 2));
    scene.settle();
    assert_eq!(watched_in_queue(&scene, 3).len(), 2, "two of the three leave it no room");
    scene.call(4, 1, want(1, 1));
    scene.settle();
    assert_eq!(watched_in_queue(&scene, 4).len(), 2, "the waiter and the youngest holder");
}

#[test]
fn a_waiter_is_woken_by_any_of_its_blockers() {
    for first in 0..3 {
        let mut scene = Three::of(4);
        for at in 0..4 {
            scene.call(at, 1, want(1, 1));
            scene.settle();
        }
        assert_eq!(held(&scene, 3), 0);
        scene.let_go(first, 2);
        scene.settle();
        assert_eq!(held(&scene, 3), 1, "after {first} released");
    }
}

#[test]
fn many_blockers_are_watched_together() {
    let mut scene: Scene<Shared<9>> = Scene::of(10);
    for at in 0..10 {
        scene.call(at, 1, want(1, 1));
        scene.settle();
    }
    assert!(matches!(watched_in_queue(&scene, 9)[..], [WatchTarget::Collection(_)]));
    let asked = scene.in_flight(9);
    // The same watch covers later entries, which cause no request.
    let late = scene.store.open(scene.now);
    scene.store.end(&late);
    scene.hear_all(9);
    assert_eq!(scene.in_flight(9), asked);
    scene.let_go(4, 2);
    scene.settle();
    assert_eq!(held(&scene, 9), 1);
    assert_eq!(scene.processes[9].watched().len(), 0);
}

#[test]
fn no_caller_passes_a_large_weight() {
    let mut scene = Three::of(3);
    scene.call(0, 1, want(1, 2));
    scene.settle();
    scene.call(1, 1, want(1, 3));
    scene.settle();
    scene.call(2, 1, want(1, 1));
    scene.settle();
    assert_eq!(held(&scene, 2), 0, "one is free, but an earlier caller waits");
    scene.let_go(0, 2);
    scene.settle();
    assert_eq!((held(&scene, 1), held(&scene, 2)), (3, 0));
    scene.let_go(1, 2);
    scene.settle();
    assert_eq!(held(&scene, 2), 1);
}

#[test]
fn different_weights_of_one_process_are_not_under_way_at_once() {
    let mut scene = Three::of(1);
    scene.call(0, 1, want(1, 2));
    scene.call(0, 2, want(2, 1));
    assert_eq!(scene.in_flight(0), 1, "the second one could arrive first");
    scene.settle();
    assert_eq!(held(&scene, 0), 3);
}

#[test]
fn tries_of_one_process_take_exactly_what_is_free_in_any_order_of_answers() {
    for last in 0..3 {
        let mut scene = Three::of(2);
        scene.call(0, 1, want(1, 1));
        scene.settle();
        for caller in 1..=3 {
            scene.call(1, caller, try_for(caller, 1));
        }
        assert_eq!(scene.in_flight(1), 3);
        (0..3).for_each(|nth| scene.execute(1, nth));
        // The answer to the blocked entry may arrive first.
        scene.answer(1, last);
        scene.settle();
        assert_eq!(held(&scene, 1), 2, "two of three were free");
        assert_eq!(scene.processes[1].answers.len(), 1);
    }
}

#[test]
fn a_try_is_not_blocked_by_the_entry_that_a_try_before_it_leaves() {
    for first in 0..2 {
        let mut scene = Three::of(2);
        scene.call(0, 1, want(1, 2));
        scene.settle();
        scene.call(1, 1, try_for(1, 2));
        scene.execute(1, 0);
        scene.answer(1, 0);
        assert_eq!(scene.processes[1].answers.get(&1), Some(&None), "one is left");
        scene.call(1, 2, try_for(2, 1));
        // The entry of the first try still exists when the second is created. Either answer may
        // come first.
        scene.execute(1, 1);
        scene.execute(1, 0);
        scene.answer(1, first);
        scene.settle();
        assert_eq!((held(&scene, 1), scene.owned()), (1, 2));
    }
}

#[test]
fn a_try_behind_one_that_is_blocked_is_answered_though_an_entry_before_it_leaves() {
    let mut scene = Three::of(2);
    scene.call(0, 1, want(1, 2));
    scene.settle();
    // The first try is blocked, and so are the tries that queue before its entry is gone.
    scene.call(1, 1, try_for(1, 2));
    scene.execute(1, 0);
    scene.answer(1, 0);
    for caller in 2..=3 {
        scene.call(1, caller, try_for(caller, 2));
    }
    scene.settle();
    assert_eq!(scene.processes[1].answers.len(), 3);
    assert_eq!((held(&scene, 1), scene.owned()), (0, 1));
}

#[test]
fn the_name_of_an_entry_is_used_again_once_nothing_can_show_the_entry_before() {
    let mut scene: Scene<Shared<1, true>> = Scene::of(2);
    let name = |scene: &Scene<Shared<1, true>>, nth| scene.txn(0, nth).operations()[0].key().clone();
    scene.call(0, 1, want(1, 1));
    let first = name(&scene, 0);
    scene.settle();
    scene.let_go(0, 2);
    scene.settle();
    scene.call(0, 3, want(3, 1));
    assert_eq!(name(&scene, 0), first, "nothing else is under way");
    scene.settle();
    // Its deletion is answered while a creation is under way whose listing shows it.
    scene.let_go(0, 4);
    scene.call(0, 5, want(5, 1));
    assert_ne!(name(&scene, 1), first, "it is not gone yet");
    scene.execute(0, 1);
    scene.execute(0, 0);
    scene.answer(0, 0);
    scene.call(0, 6, try_for(6, 1));
    scene.settle();
    assert_eq!((held(&scene, 0), scene.owned()), (1, 1));
}

#[test]
fn a_try_that_finds_its_own_process_full_only_reads_the_number_of_permits() {
    let mut scene = Three::of(1);
    scene.call(0, 1, want(1, 2));
    scene.settle();
    scene.call(0, 2, try_for(2, 2));
    assert_eq!(scene.page(0, 0).limit(), 1);
    scene.execute(0, 0);
    scene.answer(0, 0);
    assert_eq!(scene.processes[0].answers.get(&2), Some(&None));
    assert_eq!(scene.in_flight(0), 0);
}

#[test]
fn a_release_after_a_lower_number_admits_no_waiter_whose_watch_of_the_number_lags() {
    let mut scene = Three::of(4);
    for at in 0..4 {
        scene.call(at, 1, want(1, 1));
        scene.settle();
    }
    set_permits(&mut scene, 1);
    scene.let_go(2, 2);
    scene.settle_but(3);
    // The first watch is that of the youngest blocker.
    scene.processes[3].overhear_in(0, &scene.store);
    scene.processes[3].hear_in(0);
    assert_eq!(scene.in_flight(3), 2, "it reads the queue and the number at once");
    scene.execute(3, 0);
    scene.answer(3, 0);
    assert_eq!(held(&scene, 3), 0, "the queue alone admits nothing");
    scene.settle();
    assert_eq!(held(&scene, 3), 0);
}

#[test]
fn a_late_answer_with_an_earlier_number_keeps_no_waiter_out() {
    let mut scene = Three::of(2);
    scene.call(0, 1, want(1, 3));
    scene.settle();
    scene.call(1, 1, want(1, 3));
    scene.settle();
    // This call is too large, so its process reads the number. The answer stays on its way.
    scene.call(1, 2, want(2, 4));
    scene.execute(1, 0);
    set_permits(&mut scene, 6);
    scene.hear_all(1);
    scene.answer(1, 0);
    scene.settle();
    assert_eq!(held(&scene, 1), 3);
}

#[test]
fn waiters_whose_grants_were_not_delivered_keep_their_order() {
    let mut scene = Three::of(1);
    for caller in 1..=2 {
        scene.call(0, caller, want(caller, 1));
    }
    (0..2).for_each(|nth| scene.execute(0, nth));
    scene.processes[0].now = scene.now + std::time::Duration::from_secs(60);
    scene.answer(0, 0);
    scene.answer(0, 0);
    assert!(scene.processes[0].held.is_empty() && scene.processes[0].waiting.len() == 2);
    let (old, _) = scene.lose(0);
    scene.store.end(&old);
    scene.reopen(0);
    scene.call(0, 3, want(3, 3));
    scene.settle();
    assert_eq!(held(&scene, 0), 2, "the first two, and the third one waits for them");
}

#[test]
fn more_own_entries_than_a_page_shows_survive_a_rollback() {
    let mut scene: Scene<Shared<40>> = Scene::of(1);
    for caller in 1..=36 {
        scene.call(0, caller, want(caller, 1));
        scene.settle();
    }
    scene.forget(1);
    scene.renew(0);
    scene.settle();
    assert_eq!(held(&scene, 0), 35, "the store forgot the last one");
    assert!(scene.processes[0].is_reconciled() && scene.owned() == 35);
}
