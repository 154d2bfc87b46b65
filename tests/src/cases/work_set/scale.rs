//! Many items with due times of their own, each of which has a list.

use std::time::Duration;

use ha_core::inspect::Cause;
use ha_core::work_set::{Added, Item, Status};

use super::{NAME, counts, ids, take, work};
use crate::cases::common::counted_node;
use crate::fixtures::{Context, HOUR};
use crate::wrap;

crate::case::cases! {
    "work_set_scale";
    a_repeated_load_reads_in_batches { guarantee: "G370" }
    a_busy_worker_finds_each_item_among_many_that_are_delayed { guarantee: "G370" }
    more_lists_than_the_store_advises_are_a_problem { guarantee: "G370" }
}

fn spread(count: u32) -> impl Iterator<Item = Item<u32>> {
    (0..count).map(|at| Item::new(format!("i-{at}"), at).after(HOUR + Duration::from_secs(at.into())))
}

async fn a_repeated_load_reads_in_batches(cx: Context) {
    let (node, requests) = counted_node(&cx, "node").await;
    let work = work(&node);
    work.add_all(spread(100)).await.unwrap();
    assert!(work.postpone("i-0", Duration::ZERO).await.unwrap().is_applied());
    let (_claim, before) = (take(&work).await, requests.others());
    let again = work.add_all(spread(100)).await.unwrap();
    assert!(requests.others() - before < 30, "{} requests", requests.others() - before);
    assert_eq!(again[0], Added::Known(Status::Claimed));
    assert_eq!(again[1..], vec![Added::Known(Status::Ready); 99]);
}

/// Some backends read such a collection through an index, or only in part.
async fn a_busy_worker_finds_each_item_among_many_that_are_delayed(cx: Context) {
    let (node, producer) = (cx.node("node").await, cx.node("producer").await);
    let (worker, edited) = (work(&node), work(&producer));
    edited.add_all(spread(230)).await.unwrap();
    for round in 0..12 {
        let id = format!("i-{}", round * 19);
        assert!(edited.postpone(&id, Duration::from_millis(1)).await.unwrap().is_applied());
        tokio::time::sleep(Duration::from_millis(5)).await;
        let claims = if round % 4 == 3 {
            worker.claim(9).await
        } else {
            cx.within("it is due", 20, worker.next(9)).await
        };
        let claims = claims.unwrap();
        assert_eq!(ids(&claims), [id]);
        assert!(claims[0].complete(&()).await.unwrap().is_applied());
    }
    assert_eq!(counts(&edited).await, [218, 0, 12, 0]);
}

async fn more_lists_than_the_store_advises_are_a_problem(cx: Context) {
    let backend = wrap::with_capabilities(cx.connect_as("node"), |able| able.entries_advised = Some(40));
    let node = cx.builder_on(backend, "node").connect().await.unwrap();
    let problems = async || {
        let found = node.inspect().backlog_with_problems(NAME).await.unwrap().problems;
        Vec::from_iter(found.into_iter().map(|problem| (problem.cause, problem.message)))
    };
    work(&node).add_all((0..50).map(|at| Item::new(format!("ready-{at}"), at))).await.unwrap();
    assert_eq!(problems().await.len(), 1, "items that share a list are no crowd");
    work(&node).add_all(spread(50)).await.unwrap();
    let [(Cause::NoWorker, open), (Cause::Crowded, crowd)] = &problems().await[..] else {
        panic!("{:?}", problems().await)
    };
    assert!(
        open.contains("100 open items") && crowd.contains("delayed items in about 50"),
        "{open}; {crowd}"
    );
}
