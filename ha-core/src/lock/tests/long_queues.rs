//! A semaphore with many holders follows its queue in a mirror.

use super::{Patience, Request, Share, Shared};
use crate::spi::WatchTarget;
use crate::testing::model_test::{Faults, Scene, World};

const PERMITS: u32 = 12;

type Large = Scene<Shared<PERMITS>>;

fn want(waiter: u64) -> Request {
    Request::Acquire { waiter, share: Share::Permits(1), patience: Patience::Forever }
}

fn mirrors(scene: &Large, at: usize) -> bool {
    scene.processes[at].watched().iter().any(|target| matches!(target, WatchTarget::Collection(_)))
}

/// The last process holds all permits, and has no mirror. The first one waits.
fn full() -> Large {
    let mut scene = Large::of(3);
    for caller in 1..=PERMITS.into() {
        scene.call(2, caller, want(caller));
        scene.settle();
    }
    scene.call(0, 1, want(1));
    scene.settle();
    scene
}

/// Releases the oldest permit of the last process.
fn release_one(scene: &mut Large) {
    scene.processes[2].let_go(0, false);
    scene.settle_but(0);
}

#[test]
fn a_waiter_is_admitted_without_listing_the_queue() {
    let mut scene = full();
    release_one(&mut scene);
    scene.hear_all(0);
    assert_eq!((scene.in_flight(0), scene.page(0, 0).limit()), (1, 1), "it only reads the number of permits");
    scene.settle();
    assert!(scene.holds(0));
}

#[test]
fn a_free_permit_takes_one_request_that_does_not_read_the_queue() {
    let mut scene = full();
    (0..2).for_each(|_| release_one(&mut scene));
    scene.settle();
    scene.call(0, 2, want(2));
    assert!(scene.txn(0, 0).reads().iter().all(|read| read.page.limit() == 1));
    scene.execute(0, 0);
    scene.answer(0, 0);
    assert_eq!((scene.processes[0].held.len(), scene.in_flight(0)), (1, 0), "it waits for its watch");
    scene.hear_all(0);
    assert_eq!((scene.processes[0].held.len(), scene.in_flight(0)), (2, 0));
}

#[test]
fn a_mirror_that_lags_admits_no_entry_beside_one_that_it_has_not_seen() {
    let mut scene = full();
    (0..2).for_each(|_| release_one(&mut scene));
    scene.settle();
    scene.call(1, 1, want(1));
    scene.settle_but(0);
    scene.call(0, 2, want(2));
    scene.execute(0, 0);
    scene.answer(0, 0);
    scene.settle();
    assert_eq!((scene.processes[0].held.len(), scene.processes[1].held.len()), (1, 1));
}

#[test]
fn a_waiter_whose_entry_was_deleted_queues_again() {
    let mut scene = full();
    let own = scene.store.entries().max_by_key(|entry| entry.created()).unwrap().stamp().clone();
    let operator = scene.store.open(scene.now);
    let now = scene.now;
    assert!(scene.store.commit(&operator, &crate::spi::Txn::new().delete(own), now).is_ok());
    scene.settle();
    assert_eq!(scene.owned(), PERMITS as usize + 1);
}

#[test]
fn a_mirror_closes_once_it_has_cost_more_than_a_listing() {
    let mut scene = full();
    scene.give_up(0, 1);
    scene.settle();
    assert!(mirrors(&scene, 0));
    for _ in 0..PERMITS {
        release_one(&mut scene);
        scene.settle();
    }
    assert!(!mirrors(&scene, 0));
}

#[test]
fn no_more_permits_than_there_are_in_random_histories_with_long_queues() {
    let mut mirrored = 0;
    for seed in 0..300 {
        let faults = Faults { losses: seed % 3 == 1, forgetting: seed % 6 == 1 };
        let mut world: World<Shared<PERMITS>> = World::new(seed, 3, faults);
        for process in &mut world.processes {
            (0..6).for_each(|_| process.call(want));
        }
        for _ in 0..12 {
            world.steps(40, 8);
            let is_mirror = |target: &&WatchTarget| matches!(target, WatchTarget::Collection(_));
            mirrored += world.processes[0].watched().iter().filter(|it| is_mirror(it)).count();
        }
        world.run_to_end();
    }
    assert!(mirrored > 300, "only {mirrored} samples had a mirror");
}
