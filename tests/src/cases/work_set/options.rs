//! The options of the worker that claimed an item stay in force, and stored payloads come back
//! unchanged.

use std::time::Duration;

use ha_core::ErrorKind;
use ha_core::spi::{Collection, Naming, Txn};
use ha_core::work_set::{Item, Retention, Retry, Status, WorkSet};
use serde_json::value::RawValue;

use super::{NAME, add, counts, part, take, work};
use crate::fixtures::{Context, DAY, HOUR, WallClock, name};
use crate::verbs::{Verbs, refused};

crate::case::cases! {
    "work_set_options";
    a_process_with_a_shorter_retention_forgets_nothing_early { guarantee: "G209" }
    a_process_that_only_adds_forgets_nothing_of_an_earlier_release { guarantee: "G209" }
    a_long_retention_keeps_no_later_item_from_being_forgotten { guarantee: "G202" }
    done_items_can_be_removed_before_their_retention_ends { guarantee: "G359" }
    a_process_with_fewer_attempts_buries_nothing_early { guarantee: "G209" }
    numbers_and_the_text_of_json_come_back_as_they_were { guarantee: "G213" }
}

async fn a_process_with_a_shorter_retention_forgets_nothing_early(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let (worker, other) = (clock.node(&cx, "worker").await, clock.node(&cx, "other").await);
    let paying = work(&worker).retention(Retention::default().time(DAY * 30));
    assert!(paying.add("paid", &1).await.unwrap().is_new());
    // The retention of the claiming handle counts, even if another handle completes the item.
    assert!(work(&worker).complete_all([(&take(&paying).await, ())]).await.remove(0).unwrap().is_applied());
    clock.advance(DAY * 2);
    let hasty = work(&other).retention(Retention::default().time(HOUR).count(0));
    for (id, adding) in [("plain", work(&other)), ("hasty", hasty)] {
        assert!(adding.add(id, &2).await.unwrap().is_new());
        tokio::time::sleep(Duration::from_millis(200)).await;
        assert!(!adding.add("paid", &1).await.unwrap().is_new(), "after an addition by {id}");
    }
    clock.advance(DAY * 29);
    let late = clock.node(&cx, "late").await;
    assert!(work(&late).add("late", &3).await.unwrap().is_new());
    cx.until("the item is deleted after 30 days", 20, async || paying.get("paid").await.unwrap().is_none())
        .await;
}

async fn a_process_that_only_adds_forgets_nothing_of_an_earlier_release(cx: Context) {
    let (admin, producer, worker) = (cx.session().await, cx.node("producer").await, cx.node("worker").await);
    // An item that was done in 1970, and its list. Neither states a retention.
    let key = |of, entry| Collection::parse(&["work", NAME, of]).unwrap().key(name(entry));
    let entries: [(_, _, &[u8]); 2] = [
        ("item", "old", b"\x01\x01\x00\x01\x00\x00\x01\x01\x00\x00null"),
        ("done", "000000000001-gone-1.00000001", b"\x01\x00\x01\x03old"),
    ];
    for (of, entry, value) in entries {
        admin.apply(Txn::new().create_persistent(key(of, entry), value.to_vec(), Naming::Reusable)).await;
    }
    let (adding, work) = (work(&producer), work(&worker));
    add(&adding, 1).await;
    tokio::time::sleep(Duration::from_millis(200)).await;
    assert!(matches!(adding.get("old").await.unwrap().unwrap().status(), Status::Done(_)));
    assert!(take(&work).await.complete(&()).await.unwrap().is_applied());
    cx.until("a worker deletes the old item", 20, async || work.get("old").await.unwrap().is_none()).await;
    assert_eq!(part(&cx, "done").await.len(), 1);
}

async fn a_long_retention_keeps_no_later_item_from_being_forgotten(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let (before, after) = (clock.node(&cx, "before").await, clock.node(&cx, "after").await);
    let do_one = async |work: &WorkSet<u32>, id: &str| {
        assert!(work.add(id, &0).await.unwrap().is_new());
        assert!(take(work).await.complete(&()).await.unwrap().is_applied());
        clock.advance(Duration::from_secs(1));
    };
    let for_ever = work(&before).retention(Retention::default().time(Duration::MAX));
    for at in 0..10 {
        do_one(&for_ever, &format!("kept-{at}")).await;
    }
    let few = work(&after).retention(Retention::default().count(3));
    for at in 0..18 {
        do_one(&few, &format!("brief-{at}")).await;
    }
    let is_there = async |id| few.get(id).await.unwrap().is_some();
    cx.until("the oldest brief items are deleted", 20, async || !is_there("brief-9").await).await;
    assert!(is_there("kept-0").await && is_there("kept-9").await && is_there("brief-15").await);
}

async fn a_process_with_fewer_attempts_buries_nothing_early(cx: Context) {
    let ((doomed, thread), other) = (cx.dying_node("doomed").await, cx.node("other").await);
    add(&work(&other), 1).await;
    let _held = take(&work(&doomed)).await;
    thread.stop();
    let strict = work(&other).retry(Retry::default().max_abandons(1));
    let claims = cx.within("the item is claimed again", 20, strict.next(1)).await.unwrap();
    assert_eq!(claims[0].abandonments(), 1);
}

async fn numbers_and_the_text_of_json_come_back_as_they_were(cx: Context) {
    type Reading = (f64, u128, Box<RawValue>);
    let text = r#"{ "z": 19.90, "a": 18446744073709551617 }"#;
    let sent: Reading = (106.392_701_014_092_41, u128::MAX, RawValue::from_string(text.into()).unwrap());
    let is_same = |got: &Reading| (got.0.to_bits(), got.1, got.2.get()) == (sent.0.to_bits(), sent.1, text);
    let node = cx.node("node").await;
    let (work, documents) = (node.work_set(NAME).unwrap(), node.store().documents("readings").unwrap());
    assert!(work.add("r", &sent).await.unwrap().is_new());
    let claim = work.claim(1).await.unwrap().remove(0);
    assert!(is_same(claim.item()), "{:?}", claim.item());
    let endless = (f64::INFINITY, 0, sent.2.clone());
    refused(work.add("endless", &endless).await, ErrorKind::InvalidInput);
    refused(claim.complete(&Some(f32::NAN)).await, ErrorKind::InvalidInput);
    refused(documents.create("endless", &endless).await, ErrorKind::InvalidInput);
    assert!(claim.complete(&sent).await.unwrap().is_applied());
    let Status::Done(result) = work.get("r").await.unwrap().unwrap().status() else {
        panic!("the item must be done")
    };
    assert!(is_same(&result.decode().unwrap()));
    drop(documents.create("r", &sent).await.unwrap());
    assert!(is_same(documents.get("r").await.unwrap().unwrap().value()));
}

async fn done_items_can_be_removed_before_their_retention_ends(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let node = clock.node(&cx, "worker").await;
    let work = work(&node);
    for id in ["old", "open again", "done again"] {
        assert!(work.add(id, &0).await.unwrap().is_new());
        assert!(take(&work).await.complete(&()).await.unwrap().is_applied());
    }
    assert!(work.add("dead", &0).await.unwrap().is_new());
    assert!(take(&work).await.bury("broken").await.unwrap().is_applied());
    assert!(
        work.add("cancelled", &0).await.unwrap().is_new()
            && work.cancel("cancelled").await.unwrap().is_applied()
    );
    clock.advance(HOUR * 2);
    assert!(work.replace(Item::new("done again", 1)).await.unwrap().is_applied());
    assert!(take(&work).await.complete(&()).await.unwrap().is_applied());
    assert!(work.replace(Item::new("open again", 1)).await.unwrap().is_applied());

    assert_eq!(work.remove_done(HOUR).await.unwrap(), 2);
    assert_eq!((counts(&work).await, part(&cx, "done").await.len()), ([1, 0, 1, 1], 1));
    assert_eq!(work.remove_done(Duration::ZERO).await.unwrap(), 1);
    assert_eq!((counts(&work).await, part(&cx, "done").await.len()), ([1, 0, 0, 1], 0));
    assert!(work.add("old", &0).await.unwrap().is_new());
}
