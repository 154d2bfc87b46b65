//! Random histories of several processes that claim one item, and rules one by one.

mod dispatch;
mod non_blocking;
mod rules;
mod sort;

use std::time::Duration;

use bytes::Bytes;

use super::{Delivery, Edit, Ending, Process, Request, State, Verdict, Want};
use crate::names::Name;
use crate::spi::{Capabilities, Entry, Scope, Stamp, Txn};
use crate::testing::model_test::{Faults, News, Play, Random, Scene, World};
use crate::time::Instant;
use crate::work_set::Settled;
use crate::work_set::lists::Origin;
use crate::work_set::options::Policy;
use crate::work_set::record::Record;
use crate::work_set::state::Completion;

/// A number that no caller has.
const NO_CALLER: u64 = u64::MAX;

fn item() -> Name {
    Name::parse("i").unwrap()
}

/// A second item.
fn other() -> Name {
    Name::parse("j").unwrap()
}

fn add(caller: u64) -> Request {
    let items = vec![(item(), Record::ready(0, 0, Bytes::from_static(b"1")))];
    Request::Add { caller, items, policy: policy() }
}

fn is_in(entry: &Entry, part: &str) -> bool {
    entry.key().collection().segments().last().is_some_and(|last| last.as_str() == part)
}

/// Processes die at random here, so their deaths must not make the item a dead letter.
fn policy() -> Policy {
    let mut policy = Policy::default();
    policy.retry.max_abandons = u32::MAX;
    policy
}

fn settle(claim: u64, caller: Option<u64>, verdict: Verdict) -> Request {
    Request::Settle { caller, policy: policy(), endings: vec![Ending::new(claim, item(), verdict)] }
}

/// With one item that is claimed and given back, a claim is as exclusive as a lock.
impl Play for State {
    fn create(_: usize) -> Self {
        let name = Name::parse("w").unwrap();
        let process =
            Process { node: Name::internal("node"), origin: Origin::default(), dead_predecessor: None };
        Self::new(name, process, &Capabilities::new("model", Scope::Threads))
    }

    fn want(caller: u64, _: &mut Random, _: Instant) -> Request {
        Request::Claim(Want { caller, limit: 1, waits: true, policy: policy() })
    }

    fn give_up(caller: u64) -> Request {
        Request::Cancel { caller }
    }

    fn let_go(claim: u64, caller: Option<u64>) -> Request {
        settle(claim, caller, Verdict::Release)
    }

    fn stays(entry: &Entry) -> bool {
        // A rollback can restore the entry of an idle worker.
        is_in(entry, "worker") || is_in(entry, "idle")
    }

    fn meddle(caller: u64, random: &mut Random) -> Option<(Request, bool)> {
        Some(match random.below(8) {
            0 => (Request::Edit { caller, ids: vec![item()], edit: Edit::Redrive }, true),
            1 => (settle(NO_CALLER - caller, Some(caller), Verdict::Complete(Completion::default())), true),
            2 => (Request::Claim(Want { caller, limit: 1, waits: false, policy: policy() }), false),
            _ => (add(caller), true),
        })
    }

    fn soothe() -> Option<Request> {
        Some(add(NO_CALLER))
    }

    fn news(delivery: Delivery) -> News<Request> {
        match delivery {
            Delivery::Claimed { want, mut claims } => match claims.pop() {
                Some(taken) => {
                    let claims = vec![(taken.claim, taken.id.clone())];
                    let undelivered = Request::Undelivered { want, claims };
                    // The token is the revision of the claim.
                    let (key, claimed) = (taken.item.key().clone(), taken.list.created());
                    let stamp = Stamp::new(key, claimed, claimed, Bytes::new());
                    News::Granted { caller: want.caller, grant: taken.claim, weight: 1, stamp, undelivered }
                }
                None => News::Answered { caller: want.caller, error: None },
            },
            Delivery::Refused { caller, error } => News::Answered { caller, error: Some(error) },
            Delivery::Added { caller, result } => News::Answered { caller, error: result.err() },
            Delivery::Edited { caller, result } => News::Answered { caller, error: result.err() },
            Delivery::Extended { caller, result } => News::Answered { caller, error: result.err() },
            Delivery::Settled { caller, results } => {
                let is_done = |settled: &Settled| matches!(settled, Settled::AlreadyDone(_));
                assert!(!results.iter().flatten().any(is_done), "no other claim could complete the item");
                News::Answered { caller, error: results.into_iter().find_map(Result::err) }
            }
            Delivery::Deadline { .. } => News::Nothing,
            Delivery::Lost { claim, .. } => News::Ended { grant: claim },
            Delivery::Due { .. } => panic!("these tests keep no items"),
            Delivery::Resumed { .. } | Delivery::Remember(_) | Delivery::ReadClock => {
                panic!("these tests set no rate limit")
            }
        }
    }
}

fn run(seeds: u64, faults: Faults) {
    let mut grants = 0;
    for seed in 0..seeds {
        let mut world: World<State> = World::new(seed, 2 + (seed % 2) as usize, faults);
        world.run(200, 1 + (seed % 3) as usize);
        grants += world.grants;
    }
    assert!(grants > usize::try_from(seeds).unwrap() / 2, "{grants} grants show nothing");
}

const CALM: Faults = Faults { losses: false, forgetting: false };
const LOSSES: Faults = Faults { losses: true, forgetting: false };
const FORGETTING: Faults = Faults { losses: true, forgetting: true };

#[test]
fn one_claim_at_a_time_and_every_caller_is_served_whatever_the_order_of_answers() {
    run(1_500, CALM);
}

#[test]
fn one_claim_at_a_time_and_nothing_stuck_through_refusals_and_lost_sessions() {
    run(3_000, LOSSES);
}

#[test]
fn one_claim_at_a_time_and_nothing_stuck_in_a_store_that_forgets() {
    run(3_000, FORGETTING);
}

fn claim(caller: u64) -> Request {
    Request::Claim(Want { caller, limit: 1, waits: true, policy: policy() })
}

#[test]
fn what_was_asked_before_the_store_went_back_does_not_end_the_search_for_own_claims() {
    let mut scene: Scene<State> = Scene::of(2);
    scene.call(1, 1, add(1));
    scene.settle();
    scene.call(0, 1, claim(1));
    scene.settle();
    let (gone, _) = scene.lose(1);
    scene.store.end(&gone);
    scene.hear_all(0);
    assert!(
        scene.txn(0, 0).operations().is_empty(),
        "it reads the claim lists, to find those of the dead worker"
    );

    // The rescuer skips the own claim list. The item is completed before the next page is
    // requested.
    let grant = scene.grant(0);
    scene.processes[0].held.clear();
    scene.call(0, 2, settle(grant, Some(2), Verdict::Complete(Completion::default())));
    for _ in 0..2 {
        scene.execute(0, 0);
        scene.answer(0, 0);
    }
    assert_eq!(scene.processes[0].answers.get(&2), Some(&None), "completed");

    // The store loses the completion while that page, which begins behind the own lists, is under
    // way.
    scene.forget(1);
    scene.renew(0);
    scene.execute(0, 0);
    scene.answer(0, 0);
    scene.settle();
    scene.wait(Duration::from_secs(12));
    scene.call(0, 3, claim(3));
    scene.settle();
    assert!(scene.holds(0), "the claim that came back was given back");
}

/// Claims both items at once, in one list. Returns the two claims.
fn claim_both(scene: &mut Scene<State>) -> (u64, u64) {
    let items = [item(), other()].map(|id| (id, Record::ready(0, 0, Bytes::from_static(b"1"))));
    scene.call(0, 11, Request::Add { caller: 11, items: items.into(), policy: policy() });
    scene.settle();
    scene.call(0, 12, Request::Claim(Want { caller: 12, limit: 2, waits: true, policy: policy() }));
    scene.settle();
    let second = scene.grant(0);
    scene.processes[0].held.clear();
    (second - 1, second)
}

fn complete(caller: u64, claim: u64, id: Name) -> Request {
    let verdict = Verdict::Complete(Completion::default());
    Request::Settle { caller: Some(caller), policy: policy(), endings: vec![Ending::new(claim, id, verdict)] }
}

fn lists_of_claims(scene: &Scene<State>) -> usize {
    scene.store.entries().filter(|entry| is_in(entry, "claim")).count()
}

#[test]
fn lists_of_claims_end_with_them_also_when_the_store_went_back() {
    let mut scene: Scene<State> = Scene::of(1);
    let (first, second) = claim_both(&mut scene);
    scene.call(0, 1, complete(1, first, item()));
    scene.execute(0, 0);
    scene.answer(0, 0);
    scene.forget(1);
    scene.renew(0);
    scene.settle();
    assert_eq!(lists_of_claims(&scene), 1, "the second one is held");
    scene.call(0, 2, complete(2, second, other()));
    scene.settle();
    assert_eq!(lists_of_claims(&scene), 0, "with the last one the list is gone");
    scene.wait(Duration::from_secs(12));
    scene.call(0, 3, claim(3));
    scene.settle();
    assert!(scene.holds(0), "the completion that was forgotten can be made again");
}

#[test]
fn lists_of_claims_that_others_ended_are_not_left_behind() {
    let mut scene: Scene<State> = Scene::of(2);
    let (first, second) = claim_both(&mut scene);
    for id in [item(), other()] {
        scene.call(1, 1, Request::Edit { caller: 1, ids: vec![id], edit: Edit::Remove });
        scene.settle();
    }
    scene.call(0, 2, complete(2, first, item()));
    scene.call(0, 3, complete(3, second, other()));
    scene.settle();
    assert_eq!(lists_of_claims(&scene), 0);
}

#[test]
fn a_claim_that_others_ended_is_found_when_the_store_forgets_that() {
    let mut scene: Scene<State> = Scene::of(2);
    let (first, second) = claim_both(&mut scene);
    scene.call(1, 1, Request::Edit { caller: 1, ids: vec![item()], edit: Edit::Remove });
    scene.settle_but(0);
    // The process learns from a conflict that the first item was removed, and completes the second.
    scene.call(0, 2, complete(2, first, item()));
    scene.call(0, 3, complete(3, second, other()));
    let completes = |txn: &Txn| txn.operations().iter().any(|operation| *operation.key().name() == other());
    let mut since = 0;
    while !completes(scene.txn(0, 0)) || since == 0 {
        scene.execute(0, 0);
        scene.answer(0, 0);
        since += 1;
    }
    // Before that request arrives, the store rolls back to before the removal.
    scene.forget(since);
    scene.execute(0, 0);
    scene.answer(0, 0);
    scene.renew(1);
    scene.settle();
    scene.wait(Duration::from_secs(12));
    scene.call(1, 4, claim(4));
    scene.settle();
    assert!(scene.holds(1), "the claim that came back was given back");
}
