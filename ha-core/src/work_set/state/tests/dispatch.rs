//! A large fleet of idle workers: who is woken, and what a frozen or lost one costs.

use std::time::Duration;

use bytes::Bytes;

use super::{CALM, FORGETTING, LOSSES, Request, State, claim, is_in, policy};
use crate::engine::{Input, Machine};
use crate::error::ErrorKind;
use crate::names::Name;
use crate::testing::model_test::{Scene, World};
use crate::work_set::record::{Record, Worker};

const WORKERS: usize = 12;
/// The process behind the workers.
const ADDER: usize = WORKERS;
const CLAIM_TIME: Duration = Duration::from_millis(100);

/// Twelve workers that wait for one item each.
fn idle_fleet() -> Scene<State> {
    let mut scene: Scene<State> = Scene::of(WORKERS + 1);
    (0..WORKERS).for_each(|at| scene.call(at, 1, claim(1)));
    pass(&mut scene, Duration::from_secs(1));
    scene
}

fn pass(scene: &mut Scene<State>, time: Duration) {
    for _ in 0..time.as_millis() / 5 {
        scene.settle();
        scene.wait(Duration::from_millis(5));
    }
    scene.settle();
}

fn add(scene: &mut Scene<State>, ids: std::ops::Range<u64>, due: u64) {
    let item = |id| (Name::internal(format!("i{id}")), Record::ready(0, due, Bytes::from_static(b"1")));
    let caller = ids.start + 100;
    scene.call(ADDER, caller, Request::Add { caller, items: ids.map(item).collect(), policy: policy() });
    scene.settle_behind(ADDER, 0);
}

fn those(scene: &Scene<State>, are: impl Fn(&State) -> bool) -> Vec<usize> {
    (0..WORKERS).filter(|at| are(&scene.processes[*at].machine)).collect()
}

fn dispatchers(scene: &Scene<State>) -> Vec<usize> {
    those(scene, |state| state.core.workers.me().is_some_and(|me| me.record.is_dispatcher))
}

fn is_asleep(state: &State) -> bool {
    state.parts.claiming.is_asleep(&state.core)
}

fn holders(scene: &Scene<State>) -> usize {
    (0..WORKERS).filter(|at| scene.holds(*at)).count()
}

/// Counts the idle workers that send a request during `act`, or in the half second after it.
fn woken_by(scene: &mut Scene<State>, act: impl FnOnce(&mut Scene<State>)) -> usize {
    let asleep = those(scene, is_asleep);
    let requests = |scene: &Scene<State>| -> Vec<u64> {
        asleep.iter().map(|at| scene.processes[*at].machine.core.pending.sent()).collect()
    };
    let before = requests(scene);
    act(scene);
    pass(scene, CLAIM_TIME * 5);
    requests(scene).into_iter().zip(before).filter(|(after, before)| after != before).count()
}

/// Lets everything arrive that does not come from the `frozen` workers.
fn settle_without(scene: &mut Scene<State>, frozen: &[usize]) {
    for _ in 0..5 {
        (0..WORKERS).filter(|at| !frozen.contains(at)).for_each(|at| scene.settle_behind(at, 0));
    }
}

#[test]
fn all_but_the_dispatchers_sleep_and_send_nothing() {
    let mut scene = idle_fleet();
    assert_eq!(dispatchers(&scene).len(), 3);
    assert_eq!(those(&scene, is_asleep).len(), WORKERS - 3);
    assert_eq!(woken_by(&mut scene, |scene| pass(scene, Duration::from_secs(2))), 0);
}

#[test]
fn items_wake_no_more_idle_workers_than_they_need() {
    let mut scene = idle_fleet();
    for (ids, held) in [(0..1, 1), (1..2, 2), (2..6, 6)] {
        let needed = ids.clone().count();
        let woken = woken_by(&mut scene, |scene| add(scene, ids, 0));
        assert!(woken <= needed, "{woken} idle workers for {needed} items");
        assert_eq!(holders(&scene), held);
    }
    add(&mut scene, 6..20, 0);
    pass(&mut scene, CLAIM_TIME);
    assert_eq!(holders(&scene), WORKERS, "the dispatchers take the rest");
}

#[test]
fn a_delayed_item_wakes_one_idle_worker_when_it_is_due() {
    let mut scene = idle_fleet();
    for dispatcher in dispatchers(&scene) {
        scene.give_up(dispatcher, 1);
    }
    let due = scene.now.since_start().as_millis() as u64 + 800;
    assert_eq!((woken_by(&mut scene, |scene| add(scene, 0..1, due)), holders(&scene)), (0, 0));
    assert_eq!((woken_by(&mut scene, |_| {}), holders(&scene)), (1, 1));
}

#[test]
fn a_producer_that_leaves_wakes_no_idle_worker() {
    let mut scene = idle_fleet();
    add(&mut scene, 0..1, 0);
    pass(&mut scene, CLAIM_TIME);
    let leave = |scene: &mut Scene<State>| {
        let (session, _) = scene.lose(ADDER);
        scene.store.end(&session);
        scene.reopen(ADDER);
    };
    assert_eq!(woken_by(&mut scene, leave), 0);
}

#[test]
fn an_item_passes_frozen_dispatchers_and_idle_workers() {
    let mut scene = idle_fleet();
    let (dispatchers, idle_workers) = (dispatchers(&scene), those(&scene, is_asleep));
    scene.give_up(dispatchers[0], 1);
    let frozen = [&dispatchers[1..], &idle_workers[1..]].concat();
    add(&mut scene, 0..1, 0);
    for _ in 0..15 {
        settle_without(&mut scene, &frozen);
        scene.wait(CLAIM_TIME);
    }
    assert!(scene.holds(idle_workers[0]), "the one idle worker that is not frozen has the item");
}

#[test]
fn idle_workers_take_over_from_dispatchers_that_are_gone() {
    let mut scene = idle_fleet();
    for dispatcher in dispatchers(&scene) {
        scene.give_up(dispatcher, 1);
        let (session, _) = scene.lose(dispatcher);
        scene.store.end(&session);
        scene.reopen(dispatcher);
    }
    add(&mut scene, 0..1, 0);
    pass(&mut scene, Duration::from_secs(1));
    assert_eq!((holders(&scene), dispatchers(&scene).len()), (1, 3));
}

#[test]
fn workers_without_callers_leave_nothing_and_can_be_dropped() {
    let mut scene = idle_fleet();
    (0..WORKERS).for_each(|at| scene.give_up(at, 1));
    scene.settle();
    assert!(!scene.store.entries().any(|entry| is_in(entry, "idle")));
    scene.wait(Duration::from_secs(31));
    scene.settle();
    assert!(dispatchers(&scene).is_empty());
    assert_eq!(those(&scene, Machine::is_idle).len(), WORKERS);
}

#[test]
fn a_worker_that_may_not_sleep_watches_by_itself_and_does_not_poll() {
    let mut scene = idle_fleet();
    let worker = those(&scene, is_asleep)[0];
    scene.give_up(worker, 1);
    scene.settle();
    scene.call(worker, 2, claim(2));
    while scene.txn(worker, 0).operations().is_empty() {
        scene.execute(worker, 0);
        scene.answer(worker, 0);
    }
    scene.refuse_as(worker, 0, ErrorKind::Unavailable);
    scene.wait(Duration::from_secs(2));
    assert_eq!(scene.in_flight(worker), 0);
    assert!(scene.processes[worker].machine.parts.claiming.claimer.is_watching_ready());
}

#[test]
fn a_shutdown_waits_neither_for_an_idle_worker_nor_for_a_dispatcher() {
    let mut scene = idle_fleet();
    scene.processes.iter_mut().for_each(|process| process.feed(Input::Closing));
    assert_eq!(those(&scene, Machine::is_idle).len(), WORKERS);
}

#[test]
fn an_earlier_name_of_a_worker_does_not_stay_a_dispatcher() {
    let mut scene = idle_fleet();
    let dispatcher = dispatchers(&scene)[0];
    let earlier = scene.processes[dispatcher].machine.core.workers.me().cloned().unwrap();
    scene.processes[dispatcher].machine.core.workers.rejoin();
    scene.call(dispatcher, 2, claim(2));
    scene.settle();
    let entry = scene.store.entries().find(|entry| entry.key() == earlier.stamp.key()).unwrap();
    assert!(!Worker::decode(entry.value()).unwrap().is_dispatcher);
}

#[test]
fn an_earlier_name_does_not_stay_a_worker_after_the_runner_has_ended() {
    let mut scene: Scene<State> = Scene::of(1);
    for caller in [1, 2] {
        scene.processes[0].machine.core.workers.rejoin();
        scene.call(0, caller, claim(caller));
        pass(&mut scene, CLAIM_TIME);
        scene.say(0, Request::Cancel { caller });
    }
    let claimers = |scene: &Scene<State>| {
        let workers = scene.store.entries().filter(|entry| is_in(entry, "worker"));
        workers.filter(|entry| Worker::decode(entry.value()).unwrap().claims).count()
    };
    assert_eq!(claimers(&scene), 2);
    scene.say(0, Request::Retire);
    pass(&mut scene, CLAIM_TIME);
    assert_eq!(claimers(&scene), 0);
}

#[test]
fn every_caller_of_a_large_fleet_is_served_through_losses_and_rollbacks() {
    for (seed, faults) in (0..300).zip([CALM, LOSSES, FORGETTING].into_iter().cycle()) {
        World::<State>::new(seed, 7, faults).run(900, 1 + (seed % 2) as usize);
    }
}
