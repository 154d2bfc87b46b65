//! Replacing, postponing and cancelling an item, and waiting for its end.

use std::pin::pin;
use std::time::Duration;

use ha_core::spi::Txn;
use ha_core::work_set::{Added, Cancelled, Item, Postponed, Replaced, Settled, Status};
use ha_core::{Coordinator, ErrorKind, Grant, LossReason, Timestamp};

use super::handlers::Handlers;
use super::{add, counts, drained, ended, ids, part, result_of, seen, take, work};
use crate::cases::common::{COMMITS, CUT, YIELDS, counted_node, script_commits, slow_and_quick};
use crate::faults::{CommitFault, Fault};
use crate::fixtures::{Context, HOUR, WallClock, abandon_after, name, polls_of};
use crate::verbs::refused;

crate::case::cases! {
    "work_set_changes";
    replace_adds_replaces_or_begins_again_and_leaves_a_running_item { guarantee: "G254" }
    postpone_moves_the_time_of_a_waiting_item_both_ways { guarantee: "G254" }
    a_delayed_item_runs_though_an_earlier_one_was_cancelled { guarantee: "G192" }
    a_worker_gets_the_old_item_or_the_new_one { guarantee: "G254", needs: [YIELDS] }
    a_change_whose_answer_is_lost_is_made_once { guarantee: "G254", needs: [COMMITS] }
    cancelling_ends_an_open_item_and_changes_no_other { guarantee: "G256" }
    an_item_is_cancelled_or_completed_and_never_both { guarantee: "G256", needs: [YIELDS] }
    a_cancellation_drops_the_handler_and_other_claims_go_on { guarantee: "G257" }
    all_claims_of_a_worker_can_be_cancelled_in_a_row { guarantee: "G257" }
    a_worker_that_was_cut_off_learns_of_each_cancellation { guarantee: "G257", needs: [CUT] }
    a_removal_drops_the_handler_and_other_claims_go_on { guarantee: "G302" }
    waiting_for_an_item_returns_its_end_and_sends_no_requests { guarantee: "G258" }
    waiting_for_an_item_outlasts_an_outage_and_ends_with_a_shutdown { guarantee: "G258", needs: [CUT] }
    an_item_tells_when_it_was_added_started_and_ended { guarantee: "G428" }
}

async fn replace_adds_replaces_or_begins_again_and_leaves_a_running_item(cx: Context) {
    let (a, b) = (cx.node("a").await, cx.node("b").await);
    let (producer, worker) = (work(&a), work(&b));
    let replace = async |item| producer.replace(item).await.unwrap();
    assert_eq!(replace(Item::new("page", 1)).await, Replaced::Added);
    assert_eq!(replace(Item::new("page", 2).after(HOUR)).await, Replaced::Waiting);
    assert!(worker.claim(9).await.unwrap().is_empty(), "the old item must be gone");
    assert_eq!(replace(Item::new("page", 3)).await, Replaced::Waiting);
    assert_eq!(counts(&producer).await, [1, 0, 0, 0]);

    let claim = take(&worker).await;
    assert_eq!(replace(Item::new("page", 4)).await, Replaced::Running);
    assert_eq!(*claim.item(), 3);
    assert!(claim.fail("once").await.unwrap().is_applied());
    assert_eq!(replace(Item::new("page", 5)).await, Replaced::Waiting);
    let claim = take(&worker).await;
    assert_eq!((*claim.item(), claim.failures()), (5, 0));

    assert!(claim.bury("never").await.unwrap().is_applied());
    assert_eq!(replace(Item::new("page", 6)).await, Replaced::Ended(Status::Dead("never".into())));
    assert!(part(&cx, "dead").await.is_empty());
    assert!(take(&worker).await.complete(&6).await.unwrap().is_applied());
    assert!(matches!(replace(Item::new("page", 7)).await, Replaced::Ended(done) if result_of(&done) == 6));
    assert!(producer.cancel("page").await.unwrap().is_applied());
    assert_eq!(replace(Item::new("page", 8)).await, Replaced::Ended(Status::Cancelled));
    assert_eq!(counts(&producer).await, [1, 0, 0, 0]);
    assert_eq!(*take(&worker).await.item(), 8);
}

async fn postpone_moves_the_time_of_a_waiting_item_both_ways(cx: Context) {
    let (a, b) = (cx.node("a").await, cx.node("b").await);
    let (producer, worker) = (work(&a), work(&b));
    let postpone = async |id, delay| producer.postpone(id, delay).await.unwrap();
    // The three items share a list.
    add(&producer, 3).await;
    assert_eq!(postpone("i-00000", HOUR).await, Postponed::Applied);
    assert_eq!(postpone("i-00001", Duration::MAX).await, Postponed::Applied);
    assert_eq!(postpone("unknown", HOUR).await, Postponed::NoSuchItem);
    let claims = worker.claim(9).await.unwrap();
    assert_eq!(ids(&claims), ["i-00002"]);
    assert_eq!(postpone("i-00002", HOUR).await, Postponed::TooLate(Status::Claimed));
    assert!(claims[0].complete(&2).await.unwrap().is_applied());
    assert!(matches!(postpone("i-00002", HOUR).await, Postponed::TooLate(Status::Done(_))));

    for (id, delay) in [("i-00000", Duration::ZERO), ("i-00001", Duration::from_millis(20))] {
        let mut next = pin!(worker.next(9));
        cx.not_within("a claim of a postponed item", Duration::from_millis(50), &mut next).await;
        assert_eq!(postpone(id, delay).await, Postponed::Applied);
        let claims = cx.within("the worker wakes up", 20, next).await.unwrap();
        assert_eq!(ids(&claims), [id]);
        assert!(claims[0].complete(&()).await.unwrap().is_applied());
    }
    assert_eq!(counts(&producer).await, [0, 0, 3, 0]);
}

async fn a_delayed_item_runs_though_an_earlier_one_was_cancelled(cx: Context) {
    let (producer, node) = (cx.node("producer").await, cx.node("node").await);
    let delayed = |id| [Item::new(id, 0).after(Duration::from_millis(700))];
    work(&producer).add_all(delayed("first")).await.unwrap();
    assert_eq!(work(&producer).cancel("first").await.unwrap(), Cancelled::WhileWaiting);
    // The worker never sees the first item, and the producer announces no time for the second.
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node), 1);
    handlers.assert_none_begins("a handler without an item").await;
    work(&producer).add_all(delayed("second")).await.unwrap();
    assert_eq!(handlers.next().await.attempt.id(), "second");
}

async fn a_worker_gets_the_old_item_or_the_new_one(cx: Context) {
    const ROUNDS: usize = 10;
    let (slow, quick) = slow_and_quick(&cx).await;
    let (producer, worker) = (work(&slow), work(&quick));
    for round in 0..ROUNDS {
        let id = format!("e-{round}");
        assert!(worker.add(&id, &1).await.unwrap().is_new());
        // The claim comes at a later stage of the replacement in each round.
        let mut replacing = pin!(producer.replace(Item::new(&id, 2)));
        let early = abandon_after(polls_of(round, ROUNDS), &mut replacing).await;
        let claims = cx.within("the item is claimed", 20, worker.next(9)).await.unwrap();
        let replaced = if let Some(early) = early { early } else { replacing.await }.unwrap();
        let found = (&replaced, *claims[0].item(), claims.len());
        assert!(matches!(found, (Replaced::Running, 1, 1) | (Replaced::Waiting, 2, 1)), "{found:?}");
        assert!(claims[0].complete(&()).await.unwrap().is_applied());
    }
    assert_eq!(counts(&worker).await, [0, 0, ROUNDS as u64, 0]);
}

async fn a_change_whose_answer_is_lost_is_made_once(cx: Context) {
    let node = cx.node("node").await;
    let work = work(&node);
    add(&work, 1).await;
    // A change reads the item, then its list if it has one, and then writes.
    script_commits(&cx, "node", &[CommitFault::Pass, CommitFault::LoseReply]).await;
    assert_eq!(work.replace(Item::new("new", 1)).await.unwrap(), Replaced::Added);
    script_commits(&cx, "node", &[CommitFault::Pass, CommitFault::Pass, CommitFault::LoseReply]).await;
    assert_eq!(work.cancel("i-00000").await.unwrap(), Cancelled::WhileWaiting);
    script_commits(&cx, "node", &[]).await;
    assert_eq!(counts(&work).await, [1, 0, 1, 0]);
    assert_eq!(ids(&work.claim(9).await.unwrap()), ["new"]);
}

async fn cancelling_ends_an_open_item_and_changes_no_other(cx: Context) {
    let (node, operator) = (cx.node("node").await, cx.operator().await);
    let observing = work(&operator);
    let work = work(&node);
    let cancel = async |id| work.cancel(id).await.unwrap();
    add(&work, 3).await;
    work.add_all([Item::new("delayed", 0).after(HOUR)]).await.unwrap();
    refused(observing.cancel("i-00000").await, ErrorKind::Unsupported);
    refused(work.cancel("").await, ErrorKind::InvalidInput);
    assert_eq!(cancel("i-00000").await, Cancelled::WhileWaiting);
    assert_eq!(cancel("delayed").await, Cancelled::WhileWaiting);
    assert_eq!(work.add("delayed", &0).await.unwrap(), Added::Known(Status::Cancelled));
    let mut claims = work.claim(9).await.unwrap();
    assert_eq!(ids(&claims), ["i-00001", "i-00002"]);
    assert!(claims.pop().unwrap().bury("never").await.unwrap().is_applied());
    assert!(claims[0].complete(&1).await.unwrap().is_applied());

    let before = part(&cx, "item").await;
    assert_eq!(cancel("i-00000").await, Cancelled::TooLate(Status::Cancelled));
    assert!(matches!(cancel("i-00001").await, Cancelled::TooLate(done) if result_of(&done) == 1));
    assert_eq!(cancel("i-00002").await, Cancelled::TooLate(Status::Dead("never".into())));
    assert_eq!(cancel("unknown").await, Cancelled::NoSuchItem);
    assert_eq!(part(&cx, "item").await, before);
    assert_eq!(counts(&work).await, [0, 0, 3, 1]);
}

async fn an_item_is_cancelled_or_completed_and_never_both(cx: Context) {
    const ROUNDS: usize = 10;
    let (slow, quick) = slow_and_quick(&cx).await;
    let (canceller, worker) = (work(&slow), work(&quick));
    for round in 0..ROUNDS {
        let id = format!("e-{round}");
        assert!(worker.add(&id, &1).await.unwrap().is_new());
        let claim = take(&worker).await;
        // The completion comes at a later stage of the cancellation in each round.
        let mut cancelling = pin!(canceller.cancel(&id));
        let early = abandon_after(polls_of(round, ROUNDS), &mut cancelling).await;
        let settled = claim.complete(&1).await.unwrap();
        let cancelled = if let Some(early) = early { early } else { cancelling.await }.unwrap();
        match (cancelled, settled, seen(&worker, &id).await.status()) {
            (Cancelled::WhileRunning, Settled::Stale, Status::Cancelled)
            | (Cancelled::TooLate(Status::Done(_)), Settled::Applied, Status::Done(_)) => {}
            other => panic!("in round {round}: {other:?}"),
        }
    }
    assert_eq!(counts(&worker).await, [0, 0, ROUNDS as u64, 0]);
    cx.until("no claim list remains", 20, async || part(&cx, "claim").await.is_empty()).await;
}

/// Whether `node` can write the new entry `key` under the fence of `grant`.
async fn fence_holds(node: &Coordinator, grant: &Grant, key: &str) -> bool {
    let store = node.store();
    let key = store.collection("results").unwrap().key(key).unwrap();
    store.commit(grant.fence(Txn::new().create(key, "done"))).await.unwrap().is_committed()
}

async fn a_cancellation_drops_the_handler_and_other_claims_go_on(cx: Context) {
    let (node, other) = (cx.node("node").await, cx.node("other").await);
    add(&work(&other), 3).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node), 3);
    let mut running = handlers.take(3).await;
    let kept = running.pop().unwrap();
    for (mut handler, canceller) in running.into_iter().zip([&other, &node]) {
        let id = handler.attempt.id().to_owned();
        assert_eq!(work(canceller).cancel(&id).await.unwrap(), Cancelled::WhileRunning);
        assert!(!fence_holds(&other, &handler.attempt, &id).await);
        handler.dropped(&cx).await;
        assert_eq!(
            cx.assert_within("the loss is reported", 40, handler.attempt.lost()).await,
            LossReason::Cancelled
        );
        assert_eq!(seen(&work(&other), &id).await.status(), Status::Cancelled);
    }
    handlers.assert_none_begins("a handler of a cancelled item").await;
    assert!(kept.attempt.is_valid() && fence_holds(&other, &kept.attempt, "kept").await);
    kept.finish();
    assert_eq!(drained(&cx, &work(&other)).await, [0, 0, 3, 0]);
    cx.until("no claim list remains", 20, async || part(&cx, "claim").await.is_empty()).await;
}

async fn all_claims_of_a_worker_can_be_cancelled_in_a_row(cx: Context) {
    let (node, other) = (cx.node("node").await, cx.node("other").await);
    let canceller = work(&other);
    add(&canceller, 8).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node), 2);
    for _ in 0..4 {
        let mut running = handlers.take(2).await;
        for handler in &running {
            assert_eq!(canceller.cancel(handler.attempt.id()).await.unwrap(), Cancelled::WhileRunning);
        }
        for handler in &mut running {
            handler.dropped(&cx).await;
            assert_eq!(
                cx.assert_within("the loss is reported", 40, handler.attempt.lost()).await,
                LossReason::Cancelled
            );
        }
    }
}

async fn a_worker_that_was_cut_off_learns_of_each_cancellation(cx: Context) {
    let (node, other) = (cx.node("node").await, cx.node("other").await);
    let canceller = work(&other);
    add(&canceller, 4).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node), 4);
    let mut running = handlers.take(4).await;
    let (kept, mut first) = (running.pop().unwrap(), running.pop().unwrap());
    assert!(canceller.cancel(first.attempt.id()).await.unwrap().is_applied());
    first.dropped(&cx).await;
    // The store names only the latest cancellation. One of the items also begins again.
    cx.inject(Fault::Cut(name("node"))).await;
    for handler in &running {
        assert_eq!(canceller.cancel(handler.attempt.id()).await.unwrap(), Cancelled::WhileRunning);
    }
    let again = Item::new(running[0].attempt.id(), 9);
    assert_eq!(canceller.replace(again).await.unwrap(), Replaced::Ended(Status::Cancelled));
    cx.inject(Fault::Heal(name("node"))).await;
    for handler in &mut running {
        handler.dropped(&cx).await;
    }
    let again = handlers.next().await;
    assert!(*again.attempt.item() == 9 && again.attempt.token() > running[0].attempt.token());
    again.finish();
    kept.finish();
    assert_eq!(drained(&cx, &canceller).await, [0, 0, 4, 0]);
}

async fn a_removal_drops_the_handler_and_other_claims_go_on(cx: Context) {
    let (node, operator) = (cx.node("node").await, cx.node("operator").await);
    add(&work(&operator), 3).await;
    let mut handlers = Handlers::new(&cx);
    handlers.spawn(work(&node), 3);
    let mut running = handlers.take(3).await;
    // The process of the worker can remove an item too.
    for remover in [&operator, &node] {
        let mut handler = running.pop().unwrap();
        assert_eq!(work(remover).remove([handler.attempt.id()]).await.unwrap(), [true]);
        handler.dropped(&cx).await;
        assert_eq!(
            cx.assert_within("the loss is reported", 40, handler.attempt.lost()).await,
            LossReason::Removed
        );
    }
    running.pop().unwrap().finish();
    assert_eq!(drained(&cx, &work(&operator)).await, [0, 0, 1, 0]);
}

async fn waiting_for_an_item_returns_its_end_and_sends_no_requests(cx: Context) {
    let (node, operator) = (cx.node("node").await, cx.operator().await);
    let (waiter, requests) = counted_node(&cx, "waiter").await;
    let (working, waiting, observing) = (work(&node), work(&waiter), work(&operator));
    add(&working, 4).await;
    assert_eq!(cx.within("the wait for no item", 20, waiting.wait_for("unknown")).await.unwrap(), None);
    refused(waiting.wait_for("").await, ErrorKind::InvalidInput);
    let mut ends = pin!(async {
        tokio::try_join!(
            waiting.wait_for("i-00000"),
            waiting.wait_for("i-00001"),
            observing.wait_for("i-00002"),
            observing.wait_for("i-00003"),
        )
    });
    cx.not_within("the wait for ready items", Duration::from_millis(50), &mut ends).await;
    let before = cx.settled("the waiter is idle", || requests.others()).await;
    // An attempt that is given back ends nothing.
    assert!(take(&working).await.release().await.unwrap().is_applied());
    let mut claims = working.claim(4).await.unwrap();
    cx.not_within("the wait for claimed items", Duration::from_millis(200), &mut ends).await;
    assert_eq!(requests.others(), before, "a waiter must send no requests");

    claims.sort_by_key(|claim| *claim.item());
    assert!(claims[0].complete(&7).await.unwrap().is_applied());
    assert!(claims.remove(1).bury("never").await.unwrap().is_applied());
    assert!(working.cancel("i-00002").await.unwrap().is_applied());
    assert_eq!(working.remove(["i-00003"]).await.unwrap(), [true]);
    let (done, dead, cancelled, removed) = cx.within("all items have ended", 20, ends).await.unwrap();
    assert_eq!(done.as_ref().map(result_of), Some(7));
    assert_eq!(
        [dead, cancelled, removed],
        [Some(Status::Dead("never".into())), Some(Status::Cancelled), None]
    );
    assert_eq!(result_of(&ended(&cx, &observing, "i-00000").await), 7, "a later call must get it too");
}

async fn waiting_for_an_item_outlasts_an_outage_and_ends_with_a_shutdown(cx: Context) {
    let (node, waiter) = (cx.node("node").await, cx.node("waiter").await);
    let (working, waiting) = (work(&node), work(&waiter));
    add(&working, 2).await;
    let (mut first, mut second) = (pin!(waiting.wait_for("i-00000")), pin!(waiting.wait_for("i-00001")));
    let pause = Duration::from_millis(50);
    cx.not_within("the wait for a ready item", pause, &mut first).await;
    cx.inject(Fault::Cut(name("waiter"))).await;
    assert!(working.cancel("i-00000").await.unwrap().is_applied());
    cx.not_within("a wait that begins in an outage", pause, &mut second).await;
    cx.inject(Fault::Heal(name("waiter"))).await;
    assert_eq!(cx.within("the wait ends", 20, first).await.unwrap(), Some(Status::Cancelled));
    let (shutdown, end) =
        tokio::join!(waiter.shutdown(cx.ttl() * 20), cx.within("the wait ends", 20, second));
    shutdown.unwrap();
    refused(end, ErrorKind::Closed);
}

async fn an_item_tells_when_it_was_added_started_and_ended(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let node = clock.node(&cx, "node").await;
    let work = work(&node);
    let tick = || {
        clock.advance(Duration::from_secs(10));
        Some(Timestamp::from_millis(clock.millis()))
    };
    let times = async |id: &str| {
        let item = seen(&work, id).await;
        [item.added(), item.started(), item.ended()]
    };
    let added = tick();
    add(&work, 2).await;
    assert_eq!(times("i-00000").await, [added, None, None]);
    tick();
    assert!(take(&work).await.release().await.unwrap().is_applied());
    let started = tick();
    let mut claims = work.claim(2).await.unwrap();
    let ids = ids(&claims);
    let ended = tick();
    assert!(claims[0].complete(&7).await.unwrap().is_applied());
    assert!(claims.remove(1).bury("never").await.unwrap().is_applied());
    assert_eq!(times(&ids[0]).await, [added, started, ended]);
    assert_eq!(times(&ids[1]).await, [added, None, ended]);
}
