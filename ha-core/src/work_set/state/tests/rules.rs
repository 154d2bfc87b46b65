//! Rules of claims, one by one.

use std::time::Duration;

use bytes::Bytes;

use super::{Edit, Request, State, Verdict, Want, add, item, other, policy, settle};
use crate::engine::Input;
use crate::error::ErrorKind;
use crate::names::{Collection, Name};
use crate::spi::{Entry, Txn};
use crate::testing::model_test::Scene;
use crate::work_set::record::{Record, Stage};
use crate::work_set::state::Completion;

/// Two processes, of which the first has claimed the item.
fn claimed() -> Scene<State> {
    let mut scene = Scene::<State>::of(2);
    scene.call(1, 1, add(1));
    scene.settle();
    claim(&mut scene, 2);
    scene
}

fn claim(scene: &mut Scene<State>, caller: u64) {
    scene.call(0, caller, Request::Claim(Want { caller, limit: 1, waits: true, policy: policy() }));
    scene.settle();
}

/// The second process removes the item and adds it again.
fn begin_anew(scene: &mut Scene<State>) {
    scene.call(1, 20, Request::Edit { caller: 20, ids: vec![item()], edit: Edit::Remove });
    scene.settle_but(0);
    scene.call(1, 21, add(21));
    scene.settle_but(0);
}

fn complete(claim: u64, caller: u64) -> Request {
    settle(
        claim,
        Some(caller),
        Verdict::Complete(Completion { result: Bytes::from_static(b"1"), ..Completion::default() }),
    )
}

fn answer(scene: &Scene<State>, caller: u64) -> Option<ErrorKind> {
    scene.processes[0].answers.get(&caller).copied().flatten()
}

fn held(scene: &Scene<State>) -> Vec<u64> {
    scene.processes[0].held.iter().map(|held| held.grant).collect()
}

fn is_done(scene: &Scene<State>) -> bool {
    let is_item = |entry: &&Entry| entry.key().name() == &item();
    let entry = scene.store.entries().find(is_item).unwrap();
    matches!(Record::decode(entry.value()).unwrap().stage, Stage::Done { .. })
}

#[test]
fn claiming_an_item_that_was_added_anew_ends_the_older_claim() {
    let mut scene = claimed();
    let older = scene.grant(0);
    begin_anew(&mut scene);
    claim(&mut scene, 3);
    let newer = held(&scene).into_iter().find(|grant| *grant != older).unwrap();
    let believed: Vec<u64> = scene.processes[0].believed().map(|held| held.grant).collect();
    assert_eq!(believed, [newer], "the older one is lost");
    // Both are settled at once, as by a process that was busy: neither is in the way of the other.
    scene.call(0, 4, complete(older, 4));
    scene.call(0, 5, complete(newer, 5));
    scene.settle();
    assert!(scene.processes[0].answers.contains_key(&4) && scene.processes[0].answers.contains_key(&5));
    assert_eq!((answer(&scene, 4), answer(&scene, 5)), (None, None), "both are answered without an error");
    assert!(is_done(&scene), "the newer one is not held up");
}

#[test]
fn an_edit_fails_if_the_store_refuses_the_join() {
    let mut scene = Scene::<State>::of(1);
    scene.call(0, 1, Request::Edit { caller: 1, ids: vec![item()], edit: Edit::Remove });
    scene.refuse_as(0, 0, ErrorKind::Denied);
    assert_eq!(answer(&scene, 1), Some(ErrorKind::Denied));
}

#[test]
fn a_completion_whose_answer_is_stale_is_in_doubt_once_the_item_was_added_anew() {
    let mut scene = claimed();
    let grant = scene.grant(0);
    scene.call(0, 4, complete(grant, 4));
    scene.execute(0, 0);
    // The store fails over and keeps all commits. Only its generation changes.
    scene.forget(0);
    scene.renew(1);
    begin_anew(&mut scene);
    scene.renew(0);
    scene.answer(0, 0);
    scene.settle();
    assert_eq!(
        answer(&scene, 4),
        Some(ErrorKind::Recovering),
        "it was applied, and cannot be told from stale"
    );
}

#[test]
fn a_completion_whose_answer_is_stale_is_looked_for_until_it_is_known() {
    let mut scene = claimed();
    let grant = scene.grant(0);
    scene.call(0, 4, complete(grant, 4));
    scene.execute(0, 0);
    scene.forget(0);
    scene.renew(0);
    scene.answer(0, 0);
    // The checks of the worker and of its claims succeed. Then the read of the item fails.
    for _ in 0..2 {
        scene.execute(0, 0);
        scene.answer(0, 0);
    }
    scene.refuse_as(0, 0, ErrorKind::Unavailable);
    assert_eq!(scene.processes[0].answers.get(&4), None, "it may have been applied");
    scene.wait(Duration::from_secs(1));
    scene.settle();
    assert_eq!(scene.processes[0].answers.get(&4), Some(&None), "it was");
}

#[test]
fn a_completion_whose_answer_is_stale_is_found_where_the_item_is_still_there() {
    let mut scene = claimed();
    let grant = scene.grant(0);
    scene.call(0, 4, complete(grant, 4));
    scene.execute(0, 0);
    scene.forget(0);
    scene.renew(0);
    scene.answer(0, 0);
    scene.settle();
    assert_eq!(scene.processes[0].answers.get(&4), Some(&None), "it is answered without an error");
}

/// Answers the requests of the first process, until one concerns items.
fn until_items(scene: &mut Scene<State>) {
    let is_item = |key: &Collection| key.segments()[2].as_str() == "item";
    let is_about_items = |txn: &Txn| {
        let mut written = txn.operations().iter().map(|one| one.key().collection());
        written.any(is_item) || txn.reads().iter().any(|read| is_item(&read.collection))
    };
    while !is_about_items(scene.txn(0, 0)) {
        scene.execute(0, 0);
        scene.answer(0, 0);
    }
}

/// Applies the next request with a stale answer, and refuses the following request on items.
fn stale_then_refused(scene: &mut Scene<State>, kind: ErrorKind) {
    scene.execute(0, 0);
    // The store fails over and keeps all commits. Only its generation changes.
    scene.forget(0);
    scene.renew(0);
    scene.answer(0, 0);
    until_items(scene);
    scene.refuse_as(0, 0, kind);
}

/// A process with two claims in one list. The list stays when one of them is done, so the process
/// still knows that claim after a rollback.
fn two_claimed() -> Scene<State> {
    let mut scene = Scene::<State>::of(1);
    scene.call(0, 1, add_delayed(0, other(), 1));
    scene.call(0, 2, add(2));
    scene.settle();
    scene.call(0, 3, Request::Claim(Want { caller: 3, limit: 2, waits: true, policy: policy() }));
    scene.settle();
    scene
}

#[test]
fn a_completion_that_fails_after_a_stale_answer_is_not_called_undone() {
    let mut scene = two_claimed();
    let grant = scene.grant(0);
    scene.call(0, 4, complete(grant, 4));
    stale_then_refused(&mut scene, ErrorKind::Unavailable);
    assert_eq!(scene.processes[0].answers.get(&4), None, "it was applied");
    scene.wait(Duration::from_secs(1));
    scene.settle();
    assert_eq!(scene.processes[0].answers.get(&4), Some(&None), "it was found");
}

#[test]
fn a_completion_that_is_refused_for_good_after_a_stale_answer_is_answered() {
    let mut scene = two_claimed();
    let grant = scene.grant(0);
    scene.call(0, 4, complete(grant, 4));
    stale_then_refused(&mut scene, ErrorKind::Denied);
    assert_eq!(answer(&scene, 4), Some(ErrorKind::Denied));
    assert!(scene.processes[0].in_doubt.contains(&4), "it was applied");
}

#[test]
fn a_completion_that_is_asked_for_again_comes_before_what_is_said_later_of_the_claim() {
    let mut scene = two_claimed();
    let grant = scene.grant(0);
    scene.call(0, 4, complete(grant, 4));
    // The store forgets it.
    scene.execute(0, 0);
    scene.forget(1);
    scene.renew(0);
    scene.answer(0, 0);
    until_items(&mut scene);
    scene.say(0, settle(grant, None, Verdict::Release));
    scene.refuse_as(0, 0, ErrorKind::Unavailable);
    scene.wait(Duration::from_secs(1));
    scene.settle();
    assert!(is_done(&scene), "it is not given back in place of that");
}

#[test]
fn an_addition_or_a_removal_is_in_doubt_when_it_fails_after_a_stale_answer() {
    let mut scene = Scene::<State>::of(1);
    scene.call(0, 1, add_delayed(0, other(), 1));
    scene.settle();
    scene.call(0, 2, add(2));
    stale_then_refused(&mut scene, ErrorKind::Unavailable);
    assert_eq!(answer(&scene, 2), Some(ErrorKind::Unavailable));
    assert!(scene.processes[0].in_doubt.contains(&2), "it was added");

    scene.wait(Duration::from_secs(1));
    scene.settle();
    scene.call(0, 3, Request::Edit { caller: 3, ids: vec![item()], edit: Edit::Remove });
    while scene.txn(0, 0).operations().is_empty() {
        scene.execute(0, 0);
        scene.answer(0, 0);
    }
    scene.execute(0, 0);
    scene.forget(0);
    scene.renew(0);
    scene.answer(0, 0);
    assert_eq!(answer(&scene, 3), Some(ErrorKind::Recovering));
    assert!(scene.processes[0].in_doubt.contains(&3), "it was removed");
}

#[test]
fn an_addition_that_is_under_way_at_a_shutdown_gets_its_result() {
    let mut scene = Scene::<State>::of(1);
    scene.call(0, 1, add_delayed(0, other(), 1));
    scene.settle();
    scene.call(0, 2, add(2));
    scene.call(0, 3, add_delayed(0, other(), 3));
    scene.processes[0].feed(Input::Closing);
    assert_eq!(answer(&scene, 3), Some(ErrorKind::Closed), "it was not sent yet");
    assert_eq!(scene.processes[0].answers.get(&2), None, "it was");
    scene.settle();
    assert_eq!(scene.processes[0].answers.get(&2), Some(&None), "it is added");
    scene.call(0, 4, add(4));
    assert_eq!(answer(&scene, 4), Some(ErrorKind::Closed));
    // The session ends, and no caller waits forever.
    scene.lose(0);
    let extend =
        |caller| Request::Extend { caller, claims: vec![(99, item())], span: Duration::from_secs(1) };
    scene.call(0, 5, extend(5));
    assert_eq!(scene.processes[0].answers.get(&5), Some(&None), "it is stale");
}

fn add_delayed(due: u64, id: Name, caller: u64) -> Request {
    let items = vec![(id, Record::ready(0, due, Bytes::from_static(b"1")))];
    Request::Add { caller, items, policy: policy() }
}

/// The first process waits for an item. The second one adds an item for an hour later, and then one
/// for two seconds later. The watch of the first process has not yet shown the latter.
fn delayed_unnoticed() -> Scene<State> {
    let mut scene = Scene::<State>::of(2);
    claim(&mut scene, 1);
    scene.call(1, 2, add_delayed(3_600_000, other(), 2));
    scene.settle();
    scene.call(1, 3, add_delayed(2_000, item(), 3));
    scene.settle_but(0);
    assert!(scene.processes[1].answers.contains_key(&3), "it is added");
    scene
}

#[test]
fn an_item_that_is_due_before_its_announcement_arrives_is_claimed() {
    let mut scene = delayed_unnoticed();
    scene.wait(Duration::from_secs(3));
    scene.settle();
    assert!(scene.holds(0));
}

#[test]
fn an_item_that_is_due_before_the_next_one_is_delayed_is_claimed() {
    let mut scene = delayed_unnoticed();
    scene.wait(Duration::from_secs(3));
    let third = Name::parse("k").unwrap();
    scene.call(1, 4, add_delayed(1_800_000, third, 4));
    scene.settle_but(0);
    assert!(scene.processes[1].answers.contains_key(&4), "it is added");
    scene.settle();
    assert!(scene.holds(0));
}

#[test]
fn a_delayed_item_of_a_worker_that_has_left_is_claimed() {
    let mut scene = delayed_unnoticed();
    let (gone, _) = scene.lose(1);
    scene.store.end(&gone);
    scene.settle();
    assert!(!scene.holds(0), "it is not due");
    scene.wait(Duration::from_secs(3));
    scene.settle();
    assert!(scene.holds(0));
}

/// An operator deletes the worker entries of a process.
fn delete_worker(scene: &mut Scene<State>, at: usize) {
    let session = scene.processes[at].session.clone().unwrap();
    let is_it = |entry: &&Entry| {
        let collection = entry.key().collection().segments().last();
        collection.is_some_and(|part| part.as_str() == "worker") && entry.owner() == Some(&session)
    };
    let entries: Vec<_> = scene.store.entries().filter(is_it).map(|entry| entry.stamp().clone()).collect();
    assert!(!entries.is_empty(), "it is a worker");
    let txn = entries.into_iter().fold(Txn::new(), Txn::delete);
    let now = scene.processes[at].now;
    assert!(scene.store.commit(&session, &txn, now).unwrap().is_committed());
}

#[test]
fn claims_of_a_worker_whose_entry_was_deleted_come_back_also_if_it_is_alone() {
    let mut scene = claimed();
    delete_worker(&mut scene, 0);
    scene.settle();
    assert_eq!(scene.processes[0].believed().count(), 0, "other workers may rescue the item now");
    claim(&mut scene, 3);
    assert_eq!(scene.processes[0].believed().count(), 1);
}

#[test]
fn a_claim_whose_worker_was_deleted_before_it_was_answered_is_lost() {
    let mut scene = Scene::<State>::of(2);
    scene.call(1, 1, add(1));
    scene.settle();
    scene.call(0, 2, Request::Claim(Want { caller: 2, limit: 1, waits: true, policy: policy() }));
    scene.hear_all(0);
    let takes = |txn: &Txn| {
        txn.operations().iter().any(|one| one.key().collection().segments()[2].as_str() == "claim")
    };
    while !takes(scene.txn(0, 0)) {
        scene.execute(0, 0);
        scene.answer(0, 0);
        scene.hear_all(0);
    }
    scene.execute(0, 0);
    delete_worker(&mut scene, 0);
    scene.hear_all(0);
    scene.answer(0, 0);
    assert_eq!(scene.processes[0].believed().count(), 0);
}

#[test]
fn a_process_that_only_adds_goes_on_when_its_entry_was_deleted() {
    let mut scene = Scene::<State>::of(1);
    scene.call(0, 1, add(1));
    scene.settle();
    delete_worker(&mut scene, 0);
    scene.call(0, 2, add_delayed(2_000, other(), 2));
    scene.settle();
    assert_eq!(scene.processes[0].answers.get(&2), Some(&None), "it is added");
}

#[test]
fn each_of_several_that_extend_what_is_over_is_answered() {
    let mut scene = Scene::<State>::of(1);
    scene.call(0, 1, add(1));
    for caller in [2, 3, 4] {
        let (claims, span) = (vec![(99, item())], Duration::from_secs(1));
        scene.call(0, caller, Request::Extend { caller, claims, span });
    }
    scene.settle();
    assert!([2, 3, 4].iter().all(|caller| scene.processes[0].answers.contains_key(caller)));
}

#[test]
fn a_non_blocking_claim_fails_without_a_session() {
    let mut scene = Scene::<State>::of(1);
    let _gone = scene.lose(0);
    let want = |caller, waits| Request::Claim(Want { caller, limit: 1, waits, policy: policy() });
    scene.call(0, 1, want(1, false));
    assert_eq!(answer(&scene, 1), Some(ErrorKind::Unavailable));
    scene.call(0, 2, want(2, true));
    assert_eq!(answer(&scene, 2), None, "it waits for the next one");
}
