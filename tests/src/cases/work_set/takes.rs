//! Which items a claim takes. The result is the same whether the store or the worker chooses them.

use std::time::Duration;

use ha_core::spi::{Entry, Naming, Txn};
use ha_core::work_set::{Added, Item};

use super::{add, ids, part, take, work};
use crate::fixtures::{Context, Counting};
use crate::verbs::Verbs;

crate::case::cases! {
    "work_set_takes";
    what_an_older_list_names_is_not_taken_from_who_has_it { guarantee: "G206" }
    what_an_older_list_names_and_is_no_more_is_in_nobodys_way { guarantee: "G206" }
    what_has_become_due_takes_its_place_by_its_priority { guarantee: "G206" }
    a_claim_takes_of_many_lists_what_it_wants { guarantee: "G206" }
    a_claim_takes_one_request_or_two { guarantee: "G206" }
}

/// Restores lists to an earlier state, as a rollback does.
async fn bring_back(cx: &Context, lists: Vec<Entry>) {
    let admin = cx.session().await;
    for list in lists {
        let txn = match admin.read(list.key()).await {
            Some(left) => Txn::new().update(left.stamp().clone(), list.value().clone()),
            None => Txn::new().create_persistent(list.key().clone(), list.value().clone(), Naming::Reusable),
        };
        admin.apply(txn).await;
    }
}

async fn what_an_older_list_names_is_not_taken_from_who_has_it(cx: Context) {
    let (a, b) = (cx.node("a").await, cx.node("b").await);
    let (holder, other) = (work(&a), work(&b));
    let soon = Item::new("twice", 1).after(Duration::from_millis(100));
    assert!(holder.add_all([soon]).await.unwrap()[0].is_new());
    let first_life = part(&cx, "later").await;
    assert_eq!(holder.remove(["twice"]).await.unwrap(), [true]);
    assert!(holder.add("twice", &2).await.unwrap().is_new());
    let held = take(&holder).await;
    bring_back(&cx, first_life).await;
    let after_it = Item::new("other", 3).after(Duration::from_millis(200));
    assert!(holder.add_all([after_it]).await.unwrap()[0].is_new());
    let claims = cx.within("the other item is due", 20, other.next(9)).await.unwrap();
    assert_eq!(ids(&claims), ["other"]);
    assert!(held.complete(&()).await.unwrap().is_applied());
}

async fn what_an_older_list_names_and_is_no_more_is_in_nobodys_way(cx: Context) {
    let node = cx.node("node").await;
    let work = work(&node);
    add(&work, 30).await;
    let lists = part(&cx, "ready").await;
    let gone: Vec<String> = (0..29).map(|at| format!("i-{at:05}")).collect();
    assert_eq!(work.remove(gone.iter().map(String::as_str)).await.unwrap(), [true; 29]);
    bring_back(&cx, lists).await;
    let claims = work.claim(1).await.unwrap();
    assert_eq!(ids(&claims), ["i-00029"]);
    assert!(work.claim(9).await.unwrap().is_empty());
}

async fn what_has_become_due_takes_its_place_by_its_priority(cx: Context) {
    let node = cx.node("node").await;
    let work = work(&node);
    let soon = Duration::from_millis(50);
    let urgent = Item::new("urgent", 1).priority(5).after(soon);
    let idle = Item::new("idle", 2).priority(-5).after(soon);
    assert!(work.add_all([urgent, idle]).await.unwrap().iter().all(Added::is_new));
    // The worker wakes up when both items are due. A plain item is added before it claims again.
    let mut next = cx.within("an item is due", 20, work.next(1)).await.unwrap();
    assert!(work.add("plain", &3).await.unwrap().is_new());
    next.extend(work.claim(1).await.unwrap());
    next.extend(work.claim(1).await.unwrap());
    let order = ids(&next);
    assert_eq!(order, ["urgent", "plain", "idle"]);
}

async fn a_claim_takes_of_many_lists_what_it_wants(cx: Context) {
    let node = cx.node("node").await;
    let work = work(&node);
    for at in 0..25_u32 {
        assert!(work.add(&format!("i-{at:05}"), &at).await.unwrap().is_new());
    }
    let claims = work.claim(20).await.unwrap();
    assert!((5..=20).contains(&claims.len()), "the claim took {} of 25 ready items", claims.len());
    let mut rest = work.claim(100).await.unwrap();
    while claims.len() + rest.len() < 25 {
        let more = work.claim(100).await.unwrap();
        assert!(!more.is_empty(), "only {} and {} of 25 items were found", claims.len(), rest.len());
        rest.extend(more);
    }
    assert_eq!(claims.len() + rest.len(), 25);
}

async fn a_claim_takes_one_request_or_two(cx: Context) {
    let (backend, counts) = Counting::wrap(cx.connect_as("node"));
    let requests = if backend.capabilities().takes { 1 } else { 2 };
    let node = cx.builder_on(backend, "node").connect().await.unwrap();
    let work = work(&node);
    add(&work, 50).await;
    // The first claim registers the worker and scans for dead workers, so it is not counted.
    for claim in work.claim(10).await.unwrap() {
        assert!(claim.complete(&()).await.unwrap().is_applied());
    }
    cx.settled("the worker is idle", || counts.others()).await;
    let before = counts.others();
    let claims = work.claim(10).await.unwrap();
    assert_eq!((claims.len() as u64, counts.others() - before), (10, requests));
}
