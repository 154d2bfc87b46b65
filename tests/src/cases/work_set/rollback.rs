//! Work-sets after a rollback of the store.

use ha_core::spi::Txn;
use ha_core::work_set::{Claim, Settled};
use ha_core::{ErrorKind, LossReason};

use super::{add, take, work};
use crate::cases::common::RECONCILIATION;
use crate::faults::Fault;
use crate::fixtures::{Context, Stopwatch};
use crate::verbs::refused;

crate::case::cases! {
    "work_set_forgetting";
    claims_that_were_forgotten_are_lost_at_once { guarantee: "G204", needs: [RECONCILIATION] }
    the_fence_of_a_claim_that_was_forgotten_does_not_hold { guarantee: "G204", needs: [RECONCILIATION] }
    claims_that_were_not_forgotten_stay { guarantee: "G204", needs: [RECONCILIATION] }
    a_completion_that_was_forgotten_is_made_again { guarantee: "G204", needs: [RECONCILIATION] }
    nothing_is_claimed_before_the_hold_is_over { guarantee: "G204", needs: [RECONCILIATION] }
    a_new_process_adds_during_the_hold { guarantee: "G419", needs: [RECONCILIATION] }
}

async fn claims_that_were_forgotten_are_lost_at_once(cx: Context) {
    // The session outlasts a stall of the store, and still renews within the hold.
    let node = cx.builder("node").ttl(cx.ttl() * 3).connect().await.unwrap();
    let work = work(&node);
    add(&work, 3).await;
    let kept = take(&work).await;
    cx.inject(Fault::Record).await;
    let forgotten = work.claim(2).await.unwrap();
    let since = Stopwatch::start();
    cx.inject(Fault::Forget(cx.ttl() * 3)).await;
    for claim in &forgotten {
        assert_eq!(cx.assert_within("the loss is reported", 5, claim.lost()).await, LossReason::Forgotten);
    }
    assert!(since.elapsed() < cx.ttl() * 3, "the loss must be reported within the hold");
    assert!(kept.is_valid(), "the claim that survived must stay valid");
    let mut again = Vec::new();
    while again.len() < 2 {
        again.extend(cx.within("the items are claimed again", 20, work.next(2)).await.unwrap());
    }
    assert!(again.iter().all(|claim| forgotten.iter().all(|old| claim.token() > old.token())));
    assert_eq!(forgotten[0].complete(&()).await.unwrap(), Settled::Stale);
    assert!(kept.complete(&()).await.unwrap().is_applied());
}

async fn the_fence_of_a_claim_that_was_forgotten_does_not_hold(cx: Context) {
    let (node, other) = (cx.mortal_node("node").await, cx.node("other").await);
    add(&work(&node), 2).await;
    let kept = take(&work(&node)).await;
    cx.inject(Fault::Record).await;
    let forgotten = take(&work(&node)).await;
    // The claim did not change the item, so the item looks the same after the rollback.
    cx.inject(Fault::Forget(cx.ttl())).await;
    let store = other.store();
    let write = |claim: &Claim<u32>| {
        let key = store.collection("results").unwrap().key(claim.id()).unwrap();
        store.commit(claim.fence(Txn::new().create(key, "done")))
    };
    assert!(!write(&forgotten).await.unwrap().is_committed(), "a lost claim must be refused");
    assert!(write(&kept).await.unwrap().is_committed());
}

async fn claims_that_were_not_forgotten_stay(cx: Context) {
    let node = cx.builder("node").ttl(cx.ttl() * 3).connect().await.unwrap();
    let other = cx.node("other").await;
    add(&work(&node), 3).await;
    let claims = work(&node).claim(3).await.unwrap();
    cx.inject(Fault::Record).await;
    assert!(work(&other).add("forgotten", &1).await.unwrap().is_new());
    cx.inject(Fault::Forget(cx.ttl())).await;
    // This outlasts the node's ttl, so the claims depend on renewals after the rollback.
    tokio::time::sleep(cx.ttl() * 4).await;
    assert!(claims.iter().all(|claim| claim.is_valid()));
    assert!(cx.within("the other node's claim returns", 20, work(&other).claim(3)).await.unwrap().is_empty());
    for settled in work(&node).complete_all(claims.iter().map(|claim| (claim, ()))).await {
        assert!(settled.unwrap().is_applied());
    }
    assert!(work(&other).add("forgotten", &1).await.unwrap().is_new(), "the lost item must be new again");
}

async fn a_completion_that_was_forgotten_is_made_again(cx: Context) {
    let (node, other) = (cx.mortal_node("node").await, cx.node("other").await);
    add(&work(&node), 2).await;
    let claims = work(&node).claim(2).await.unwrap();
    cx.inject(Fault::Record).await;
    assert!(claims[0].complete("first").await.unwrap().is_applied());
    cx.inject(Fault::Forget(cx.ttl())).await;
    // The rollback restores a claim that no worker holds. The node releases it, and the item is
    // done again.
    let again =
        cx.within("the item is claimed again", 30, work(&other).next(1)).await.unwrap().pop().unwrap();
    assert_eq!(again.id(), claims[0].id());
    assert!(again.token() > claims[0].token());
    assert!(again.complete("second").await.unwrap().is_applied());
    assert!(claims[1].complete(&()).await.unwrap().is_applied());
}

async fn a_new_process_adds_during_the_hold(cx: Context) {
    let _early = cx.node("early").await;
    cx.inject(Fault::Record).await;
    cx.inject(Fault::Forget(cx.ttl() * 60)).await;
    let producer = cx.node("producer").await;
    let work = work(&producer);
    cx.within("the items are added", 20, add(&work, 2)).await;
    assert!(cx.within("one is cancelled", 20, work.cancel("i-00001")).await.is_ok());
    refused(work.claim(1).await, ErrorKind::Recovering);
}

async fn nothing_is_claimed_before_the_hold_is_over(cx: Context) {
    let node = cx.mortal_node("node").await;
    let work = work(&node);
    add(&work, 2).await;
    drop(take(&work).await);
    cx.inject(Fault::Record).await;
    let hold = cx.ttl() * 3;
    let since = Stopwatch::start();
    cx.inject(Fault::Forget(hold)).await;
    refused(cx.within("a try returns", 5, work.claim(1)).await, ErrorKind::Recovering);
    let claims = cx.within("an item is claimed after the hold", 20, work.next(1)).await.unwrap();
    assert!(since.elapsed() >= hold, "after {:?} of {hold:?}", since.elapsed());
    assert!(claims[0].is_valid());
}
