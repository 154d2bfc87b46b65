//! Work-sets when workers die, connections break, replies are lost, or calls are dropped.

use std::time::Duration;

use ha_core::spi::{Collection, Name};
use ha_core::work_set::{Added, Item, Retry, Settled, Status};
use ha_core::{ErrorKind, LossReason};

use super::{NAME, add, part, take, work};
use crate::cases::common::{COMMITS, CUT, DELETE, EXPIRE, YIELDS, check_takeover_deadline, slow_and_quick};
use crate::faults::{CommitFault, Fault};
use crate::fixtures::{Context, Stopwatch, abandon_after, name, outlasting_stalls};
use crate::verbs::Verbs;

crate::case::cases! {
    "work_set_in_trouble";
    claims_of_a_dead_worker_are_there_again_in_time { guarantee: "G196" }
    thousands_of_claims_of_a_dead_worker_are_taken_back { guarantee: "G196" }
    what_workers_die_of_is_a_dead_letter { guarantee: "G196" }
    a_worker_that_comes_first_takes_back_what_was_left { guarantee: "G196" }
    numbers_of_dead_workers_are_kept { guarantee: "G201" }
    a_worker_that_lost_its_session_is_stale { guarantee: "G194", needs: [EXPIRE] }
    a_worker_that_was_cut_off_is_stale { guarantee: "G194", needs: [CUT] }
    a_worker_whose_entry_is_deleted_learns_it { guarantee: "G193", needs: [DELETE] }
    lost_requests_and_replies_complete_nothing_twice { guarantee: "G190", needs: [COMMITS] }
    an_add_whose_reply_is_lost_adds_once { guarantee: "G191", needs: [COMMITS] }
    a_claim_whose_reply_is_lost_is_found_again { guarantee: "G199", needs: [COMMITS] }
    a_claim_dropped_at_any_point_leaves_none { guarantee: "G199", needs: [YIELDS] }
    a_completion_dropped_at_any_point_is_made_or_not { guarantee: "G199", needs: [YIELDS] }
    an_add_dropped_at_any_point_adds_all_or_nothing { guarantee: "G199", needs: [YIELDS] }
    a_dead_letter_that_was_left_behind_is_in_nobodys_way { guarantee: "G195" }
    a_release_that_meets_a_broken_connection_is_made_later { guarantee: "G199", needs: [CUT] }
}

async fn claims_of_a_dead_worker_are_there_again_in_time(cx: Context) {
    let successor = cx.node("successor").await;
    let (dying, thread) = cx.dying_node("dying").await;
    add(&work(&successor), 10).await;
    let held = work(&dying).claim(10).await.unwrap();
    assert_eq!(held.len(), 10);
    let dead = Stopwatch::start();
    thread.stop();
    let mut again = Vec::new();
    while again.len() < 10 {
        again.extend(cx.within("the successor has the items", 10, work(&successor).next(10)).await.unwrap());
    }
    let took = dead.elapsed();
    let largest_old = held.iter().map(|claim| claim.token()).max();
    assert!(again.iter().all(|claim| claim.abandonments() == 1 && claim.attempt() == 2));
    assert!(again.iter().all(|claim| Some(claim.token()) > largest_old && claim.failures() == 0));
    let stats = work(&successor).stats().await.unwrap();
    assert_eq!((stats.ready, stats.claimed), (0, 10));
    std::mem::forget(held);
    check_takeover_deadline(&cx, &dying, took);
}

async fn thousands_of_claims_of_a_dead_worker_are_taken_back(cx: Context) {
    let successor = cx.node("successor").await;
    let (dying, thread) = cx.dying_node("dying").await;
    add(&work(&successor), 2_000).await;
    // On a busy machine the worker can also lose a session before it dies. By default, a second
    // abandonment makes the items suspects, and the successor would get only one a minute.
    let (claiming, mut held) = (work(&dying).retry(Retry::default().max_abandons(1_000)), 0);
    let claim = || async {
        match claiming.claim(500).await {
            Err(error) if error.kind() == ErrorKind::SessionLost => Ok(Vec::new()),
            claimed => claimed,
        }
    };
    while held < 2_000 {
        let claims = outlasting_stalls(claim).await;
        held += claims.len();
        std::mem::forget(claims);
    }
    thread.stop();
    let mut again = Vec::new();
    while again.len() < 2_000 {
        again.extend(cx.within("the successor has the items", 30, work(&successor).next(500)).await.unwrap());
    }
    let done = work(&successor).complete_all(again.iter().map(|claim| (claim, ()))).await;
    assert!(done.into_iter().all(|settled| settled.unwrap().is_applied()));
    cx.until("no claim list remains", 20, async || part(&cx, "claim").await.is_empty()).await;
}

async fn what_workers_die_of_is_a_dead_letter(cx: Context) {
    let successor = cx.node("successor").await;
    let mut retry = Retry::default();
    retry.max_abandons = 2;
    add(&work(&successor), 1).await;
    for round in 0..2 {
        let (dying, thread) = cx.dying_node(&format!("dying-{round}")).await;
        let claims = cx.within("the item is claimed", 20, work(&dying).retry(retry).next(1)).await.unwrap();
        assert_eq!(claims[0].abandonments(), round);
        std::mem::forget(claims);
        thread.stop();
    }
    let waiting = work(&successor).retry(retry);
    let mut next = std::pin::pin!(waiting.next(1));
    let observing = work(&successor);
    cx.until("the item is a dead letter", 20, async || {
        drop(abandon_after(3, next.as_mut()).await);
        observing.stats().await.unwrap().dead == 1
    })
    .await;
    let seen = observing.get("i-00000").await.unwrap().unwrap();
    assert!(seen.reason().contains("died") && seen.failures() == 0, "{seen:?}");
}

async fn a_worker_that_comes_first_takes_back_what_was_left(cx: Context) {
    let (dying, thread) = cx.dying_node("dying").await;
    add(&work(&dying), 3).await;
    std::mem::forget(work(&dying).claim(2).await.unwrap());
    thread.stop();
    // No other worker runs when this one dies.
    let judge = cx.session().await;
    cx.until("the worker's entry is gone", 10, async || part(&cx, "worker").await.is_empty()).await;
    drop(judge);
    let first = cx.node("first").await;
    let mut claims = Vec::new();
    while claims.len() < 3 {
        // Even a claim that does not wait finds the items of the dead worker.
        let more = work(&first).claim(3).await.unwrap();
        assert!(!more.is_empty(), "only {} of 3 items were found", claims.len());
        claims.extend(more);
    }
    assert_eq!(claims.iter().map(|claim| claim.abandonments()).sum::<u32>(), 2);
}

async fn numbers_of_dead_workers_are_kept(cx: Context) {
    let successor = cx.node("successor").await;
    for round in 0..5_u32 {
        let (dying, thread) = cx.dying_node(&format!("dying-{round}")).await;
        assert!(work(&dying).add(&format!("done-{round}"), &round).await.unwrap().is_new());
        let claim = take(&work(&dying)).await;
        assert!(claim.complete(&()).await.unwrap().is_applied());
        thread.stop();
    }
    let waiting = work(&successor);
    let mut next = std::pin::pin!(waiting.next(1));
    cx.until("the tallies are merged", 20, async || {
        drop(abandon_after(3, next.as_mut()).await);
        part(&cx, "tally").await.len() <= 1
    })
    .await;
    let stats = work(&successor).stats().await.unwrap();
    assert_eq!((stats.ready, stats.claimed, stats.done, stats.dead), (0, 0, 5, 0));
}

/// Expires the session of the only worker.
async fn expire_worker(cx: &Context) {
    let worker = part(cx, "worker").await.pop().unwrap();
    cx.inject(Fault::Expire(worker.owner().cloned().unwrap())).await;
}

async fn a_worker_that_lost_its_session_is_stale(cx: Context) {
    let node = cx.mortal_node("node").await;
    let work = work(&node);
    add(&work, 4).await;
    let claims = work.claim(4).await.unwrap();
    expire_worker(&cx).await;
    for claim in &claims {
        cx.assert_within("the loss is reported", 10, claim.lost()).await;
    }
    // The same process claims the items again in its next session, with larger tokens.
    let mut again = Vec::new();
    while again.len() < 4 {
        again.extend(cx.within("the items are claimed again", 20, work.next(4)).await.unwrap());
    }
    assert!(again.iter().all(|new| claims.iter().all(|old| new.token() > old.token())));
    assert_eq!(claims[0].complete(&0).await.unwrap(), Settled::Stale);
    assert_eq!(claims[1].extend(Duration::from_secs(1)).await.unwrap(), Settled::Stale);
    let mut claims = claims.into_iter().skip(2);
    assert_eq!(claims.next().unwrap().fail("late").await.unwrap(), Settled::Stale);
    assert_eq!(claims.next().unwrap().release().await.unwrap(), Settled::Stale);
    for settled in work.complete_all(again.iter().map(|claim| (claim, 1))).await {
        assert_eq!(settled.unwrap(), Settled::Applied);
    }
}

async fn a_worker_that_was_cut_off_is_stale(cx: Context) {
    let (cut, successor) = (cx.mortal_node("cut").await, cx.node("successor").await);
    add(&work(&successor), 2).await;
    let old = work(&cut).claim(2).await.unwrap();
    cx.inject(Fault::Cut(name("cut"))).await;
    let mut again = Vec::new();
    while again.len() < 2 {
        again.extend(cx.within("the successor has the items", 20, work(&successor).next(2)).await.unwrap());
        assert!(old.iter().all(|claim| !claim.is_valid()), "the old claims must be lost first");
    }
    let (done, kept) = (&again[0], &again[1]);
    assert!(done.complete("successor").await.unwrap().is_applied());
    cx.inject(Fault::Heal(name("cut"))).await;
    // Without a session the node answers `Stale` without reading the store. So the case waits for
    // the next session.
    let set = work(&cut);
    let later = set.add_all([Item::new("later", 9)]);
    assert!(cx.within("the node has a session again", 20, later).await.unwrap().iter().all(Added::is_new));
    for claim in &old {
        let settled = cx.within("the completion returns", 20, claim.complete("cut")).await.unwrap();
        if claim.id() == done.id() {
            assert!(matches!(settled, Settled::AlreadyDone(_)), "{settled:?}");
        } else {
            assert_eq!(settled, Settled::Stale);
        }
    }
    assert!(kept.is_valid());
}

async fn a_worker_whose_entry_is_deleted_learns_it(cx: Context) {
    let (node, successor) = (cx.node("node").await, cx.node("successor").await);
    add(&work(&node), 2).await;
    let held = take(&work(&node)).await;
    let entry = part(&cx, "worker").await.pop().unwrap();
    cx.inject(Fault::Delete(cx.namespace().clone(), entry.key().clone())).await;
    assert_eq!(cx.assert_within("the loss is reported", 10, held.lost()).await, LossReason::Removed);
    let mut claims = Vec::new();
    while claims.len() < 2 {
        claims.extend(cx.within("both items are claimed", 20, work(&successor).next(2)).await.unwrap());
    }
    drop(claims);
    // The node continues under a new worker id.
    assert!(!cx.within("the node claims again", 20, work(&node).next(1)).await.unwrap().is_empty());
}

async fn lost_requests_and_replies_complete_nothing_twice(cx: Context) {
    let (node, other) = (cx.node("node").await, cx.node("other").await);
    add(&work(&other), 12).await;
    let faults =
        [CommitFault::LoseReply, CommitFault::Pass, CommitFault::LoseReply, CommitFault::LoseRequest];
    let (mut applied, mut rounds) = (0, 0);
    while applied < 12 {
        rounds += 1;
        assert!(rounds < 200, "the worker makes no progress");
        cx.inject(Fault::Commits(name("node"), faults.repeat(2))).await;
        let claims = match work(&node).claim(3).await {
            Ok(claims) => claims,
            Err(error) => {
                assert_eq!(error.kind(), ErrorKind::Unavailable);
                continue;
            }
        };
        for claim in &claims {
            assert_eq!(claim.complete(claim.id()).await.unwrap(), Settled::Applied);
            applied += 1;
        }
    }
    let stats = work(&other).stats().await.unwrap();
    assert_eq!((stats.ready, stats.claimed, stats.done), (0, 0, 12));
}

async fn an_add_whose_reply_is_lost_adds_once(cx: Context) {
    let (node, other) = (cx.node("node").await, cx.node("other").await);
    assert!(work(&node).add("first", &0).await.unwrap().is_new());
    for round in 0..6_u32 {
        cx.inject(Fault::Commits(name("node"), vec![CommitFault::LoseReply; 3])).await;
        let id = format!("e-{round}");
        assert!(work(&node).add(&id, &round).await.unwrap().is_new(), "this call must count as the adder");
        assert!(!work(&other).add(&id, &round).await.unwrap().is_new());
    }
    assert_eq!(work(&other).stats().await.unwrap().ready, 7);
}

async fn a_claim_whose_reply_is_lost_is_found_again(cx: Context) {
    let (node, other) = (cx.node("node").await, cx.node("other").await);
    add(&work(&other), 5).await;
    cx.inject(Fault::Commits(name("node"), vec![CommitFault::LoseReply; 12])).await;
    let claims = cx.within("the worker has the items", 20, work(&node).next(5)).await.unwrap();
    assert_eq!(claims.len(), 5);
    assert!(work(&other).claim(5).await.unwrap().is_empty());
    for claim in &claims {
        assert_eq!((claim.attempt(), claim.is_valid()), (1, true));
    }
}

async fn a_claim_dropped_at_any_point_leaves_none(cx: Context) {
    let (slow, quick) = slow_and_quick(&cx).await;
    add(&work(&quick), 3).await;
    let claiming = work(&slow);
    for polls in 0..24 {
        drop(abandon_after(polls, claiming.claim(3)).await);
        drop(abandon_after(polls, claiming.next(2)).await);
        let mut claims = Vec::new();
        while claims.len() < 3 {
            claims.extend(cx.within("all items are claimed", 10, work(&quick).next(3)).await.unwrap());
        }
        for claim in claims {
            assert!(claim.release().await.unwrap().is_applied(), "after {polls} polls");
        }
    }
    // The last dropped claim may still be in flight.
    cx.until("all items are ready", 10, async || {
        let stats = work(&quick).stats().await.unwrap();
        (stats.ready, stats.claimed) == (3, 0)
    })
    .await;
}

async fn a_completion_dropped_at_any_point_is_made_or_not(cx: Context) {
    let (slow, quick) = slow_and_quick(&cx).await;
    for polls in 0..12_u32 {
        let id = format!("e-{polls}");
        assert!(work(&quick).add(&id, &polls).await.unwrap().is_new());
        let claim = cx.within("the item is claimed", 10, work(&slow).next(1)).await.unwrap().pop().unwrap();
        drop(abandon_after(polls as usize, claim.complete(&polls)).await);
        drop(claim);
        // Either the completion or the release wins. The item does not stay claimed.
        cx.until("the claim ends", 10, async || work(&quick).stats().await.unwrap().claimed == 0).await;
        let status = work(&quick).get(&id).await.unwrap().unwrap().status();
        if status == Status::Ready {
            let again =
                cx.within("the item is claimed", 10, work(&quick).next(1)).await.unwrap().pop().unwrap();
            assert!(again.complete(&()).await.unwrap().is_applied());
        } else {
            assert!(matches!(status, Status::Done(_)), "{status:?}");
        }
    }
}

async fn an_add_dropped_at_any_point_adds_all_or_nothing(cx: Context) {
    let (slow, quick) = slow_and_quick(&cx).await;
    for polls in 0..12_u32 {
        let items = || (0..3).map(|at| Item::new(format!("{polls}-{at}"), at));
        drop(abandon_after(polls as usize, work(&slow).add_all(items())).await);
        let added = work(&quick).add_all(items()).await.unwrap();
        let new = added.iter().filter(|added| added.is_new()).count();
        assert!(new == 0 || new == 3, "{added:?} after {polls} polls");
        let again = cx.within("the addition returns", 10, work(&slow).add_all(items())).await.unwrap();
        assert!(again.iter().all(|added| !added.is_new()));
    }
    assert_eq!(work(&quick).stats().await.unwrap().ready, 36);
}

async fn a_release_that_meets_a_broken_connection_is_made_later(cx: Context) {
    let (node, other) = (cx.node("node").await, cx.node("other").await);
    add(&work(&other), 2).await;
    let mut claims = work(&node).claim(2).await.unwrap();
    cx.inject(Fault::Cut(name("node"))).await;
    let (dropped, released) = (claims.pop().unwrap(), claims.pop().unwrap());
    drop(dropped);
    let mut releasing = std::pin::pin!(released.release());
    cx.not_within("a release while the node is cut off", Duration::from_millis(50), releasing.as_mut()).await;
    cx.inject(Fault::Heal(name("node"))).await;
    assert!(cx.within("the release returns", 20, releasing).await.unwrap().is_applied());
    let mut again = Vec::new();
    while again.len() < 2 {
        again.extend(cx.within("both items are claimed", 20, work(&other).next(2)).await.unwrap());
    }
}

async fn a_dead_letter_that_was_left_behind_is_in_nobodys_way(cx: Context) {
    let (node, admin) = (cx.node("node").await, cx.session().await);
    add(&work(&node), 1).await;
    let claim = take(&work(&node)).await;
    // The store looks as if an administrator had deleted a dead item, but not its dead letter.
    let dead_letters = Collection::parse(&["work", NAME, "dead"]).unwrap();
    admin.put(&dead_letters.key(Name::parse(claim.id()).unwrap()), "of another life").await;
    let id = claim.id().to_owned();
    let buried = cx.within("the item is buried", 10, claim.bury("never")).await.unwrap();
    assert_eq!(buried, Settled::Applied);
    let dead_letters = work(&node).dead_letters(None, 9).await.unwrap();
    assert_eq!(
        dead_letters.iter().map(|letter| (letter.id(), letter.reason())).collect::<Vec<_>>(),
        [(&*id, "never")]
    );
    assert_eq!(work(&node).redrive([&*id]).await.unwrap(), [true]);
}
