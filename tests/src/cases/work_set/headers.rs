//! Headers travel with an item.

use std::time::Duration;

use ha_core::ErrorKind;
use ha_core::work_set::{Failure, Headers, Item, Retry, Status, WorkSet};

use super::handlers::Handlers;
use super::{NAME, counts, ended, seen, take, work};
use crate::fixtures::Context;
use crate::verbs::refused;

crate::case::cases! {
    "work_set_headers";
    each_attempt_gets_the_headers_of_its_item { guarantee: "G259" }
    the_largest_headers_fit_and_larger_ones_add_nothing { guarantee: "G259" }
}

async fn each_attempt_gets_the_headers_of_its_item(cx: Context) {
    let (leaving, node) = (cx.node("leaving").await, cx.node("node").await);
    let headers = Headers::from([("traceparent".into(), "00-ab-01".into()), ("Ü \n".into(), String::new())]);
    let producer = work(&node);
    producer.add_all([Item::new("traced", 7).headers(headers.clone())]).await.unwrap();
    assert_eq!(seen(&producer, "traced").await.headers(), headers);
    let claim = take(&work(&leaving)).await;
    assert_eq!(claim.headers(), headers);
    // The session ends while the claim is held, so the item has to be rescued.
    std::mem::forget(claim);
    refused(leaving.shutdown(Duration::from_millis(50)).await, ErrorKind::Timeout);

    let mut handlers = Handlers::new(&cx);
    handlers.spawn(producer.clone().retry(Retry::default().backoff(Duration::ZERO)), 1);
    let mut next = async || {
        let handler = handlers.next().await;
        assert_eq!((*handler.attempt.item(), &handler.attempt.headers()), (7, &headers));
        handler
    };
    let rescued = next().await;
    assert_eq!(rescued.attempt.abandonments(), 1);
    rescued.end(Err("refused".into()));
    next().await.end(Err(Failure::retry_after(Duration::ZERO, "busy")));
    next().await.end(Err(Failure::permanent("never")));
    assert_eq!(ended(&cx, &producer, "traced").await, Status::Dead("never".into()));
    assert_eq!(producer.redrive(["traced"]).await.unwrap(), [true]);
    next().await.finish();

    ended(&cx, &producer, "traced").await;
    assert!(producer.replace(Item::new("traced", 8)).await.unwrap().is_applied());
    assert!(handlers.next().await.attempt.headers().is_empty(), "a new item must have its own headers");
}

async fn the_largest_headers_fit_and_larger_ones_add_nothing(cx: Context) {
    type Texts = WorkSet<String>;
    let node = cx.node("node").await;
    let texts: Texts = node.work_set(NAME).unwrap();
    let payload = " ".repeat(Texts::PAYLOAD_BYTES - r#""""#.len());
    let value = "v".repeat(Texts::HEADER_BYTES - r#"{"h":""}"#.len());
    let largest = Item::new("item", payload.clone()).header("h", &value);
    let too_large = Item::new("other", String::new()).header("h", format!("{value}v"));
    let error = refused(texts.add_all([largest.clone(), too_large.clone()]).await, ErrorKind::TooLarge);
    assert!(error.to_string().contains("\"other\"") && error.to_string().contains("4097 bytes"), "{error}");
    refused(texts.replace(too_large).await, ErrorKind::TooLarge);
    assert_eq!(counts(&work(&node)).await, [0; 4]);

    assert!(texts.add_all([largest]).await.unwrap()[0].is_new());
    let claim = texts.claim(1).await.unwrap().pop().unwrap();
    assert!(*claim.item() == payload && claim.headers() == Headers::from([("h".into(), value)]));
    assert!(claim.bury("ü".repeat(1_000)).await.unwrap().is_applied());
}
