//! Creates and checks the limits of a dump, and its items with headers and with changes.
//!
//! The dumps before a4be32a have none of them.

use std::time::Duration;

use ha_core::Coordinator;
use ha_core::rate::{Rate, RateLimit};
use ha_core::work_set::{Cancelled, Claim, Headers, Item, Replaced, Retention, Status, WorkSet};

use super::scene::CENTURY;
use super::{LONG, Stored};
use crate::InTime;

/// Creates all of them. The item `running` runs until the result is dropped.
pub(super) async fn play(one: &Coordinator, two: &Coordinator) -> Claim<u8> {
    geocoder(one).acquire_many(2).await.unwrap();
    geocoder(two).acquire().await.unwrap();

    let calls = work_set(two, "calls");
    calls.set_rate_limit(Some(yearly(2))).await.unwrap();
    assert!(add_and_claim(&calls, "first").await.complete(&()).await.unwrap().is_applied());
    calls.add_all(["second", "third"].map(item)).await.unwrap();

    let exports = work_set(one, "exports");
    exports.set_max_running(Some(1)).await.unwrap();
    exports.set_dead_retention(Some(CENTURY)).await.unwrap();
    assert!(add_and_claim(&exports, "dead").await.bury("too large").await.unwrap().is_applied());
    let interrupted = add_and_claim(&exports, "interrupted").await;
    assert_eq!(exports.cancel("interrupted").await.unwrap(), Cancelled::WhileRunning);
    drop(interrupted);
    let running = add_and_claim(&exports, "running").await;
    exports.add_all(["cancelled", "postponed"].map(item)).await.unwrap();
    assert_eq!(exports.cancel("cancelled").await.unwrap(), Cancelled::WhileWaiting);
    assert!(exports.postpone("postponed", CENTURY).await.unwrap().is_applied());
    assert!(exports.add("replaced", &0).await.unwrap().is_new());
    assert_eq!(exports.replace(item("replaced")).await.unwrap(), Replaced::Waiting);
    running
}

/// Whether a dump has limits.
pub(super) fn are_in(stored: &[Stored]) -> bool {
    stored.iter().any(|entry| entry.collection == "rate/geocoder")
}

/// Checks that the running item fills its limit. Call it while the sessions of the dump are alive.
pub(super) async fn judge_while_held(today: &Coordinator) {
    let claims = work_set(today, "exports").claim(1).await.unwrap();
    assert!(claims.is_empty(), "a second item runs beside that of the dump");
}

/// Checks the rest. Call it after the sessions of the dump have ended.
pub(super) async fn judge(today: &Coordinator) {
    stored_uses_count(today).await;
    let exports = work_set(today, "exports");
    let settings = exports.settings().await.unwrap();
    assert_eq!((settings.max_running, settings.dead_retention), (Some(1), Some(CENTURY)));
    for id in ["cancelled", "interrupted"] {
        assert_eq!(exports.get(id).await.unwrap().unwrap().status(), Status::Cancelled, "{id}");
    }
    let postponed = exports.get("postponed").await.unwrap().unwrap();
    assert!(postponed.due().is_some(), "the postponed item has lost its time");
    assert!(exports.postpone("postponed", Duration::ZERO).await.unwrap().is_applied());
    assert_eq!(exports.redrive(["dead"]).await.unwrap(), [true]);

    let mut ids = Vec::new();
    while ids.len() < 4 {
        let claim = only_claim(&exports).await;
        ids.push(claim.id().to_owned());
        assert!(claim.complete(&()).await.unwrap().is_applied());
    }
    ids.sort_unstable();
    assert_eq!(ids, ["dead", "postponed", "replaced", "running"]);
}

/// The uses of a dump have an age but no date, so they count however old the dump is.
async fn stored_uses_count(today: &Coordinator) {
    let geocoder = geocoder(today);
    tokio::time::timeout(LONG, geocoder.acquire_many(2)).await.in_time().unwrap();
    assert!(!matches!(geocoder.try_acquire().await, Ok(true)), "a sixth of five uses has begun");

    let calls = work_set(today, "calls");
    assert_eq!(calls.settings().await.unwrap().rate_limit, Some(yearly(2)));
    assert!(only_claim(&calls).await.complete(&()).await.unwrap().is_applied());
    assert!(calls.claim(1).await.unwrap().is_empty(), "a third of two attempts has begun");
}

/// Asks for more items than the limit allows. Checks the payload and the headers of the one claim.
async fn only_claim(work_set: &WorkSet<u8>) -> Claim<u8> {
    let mut claims = tokio::time::timeout(LONG, work_set.next(4)).await.in_time().unwrap();
    assert_eq!(claims.len(), 1, "the limit of {} is exceeded", work_set.name());
    let claim = claims.remove(0);
    assert_eq!((*claim.item(), claim.headers()), (17, headers(claim.id())), "{}", claim.id());
    claim
}

async fn add_and_claim(work_set: &WorkSet<u8>, id: &str) -> Claim<u8> {
    assert!(work_set.add_all([item(id)]).await.unwrap()[0].is_new());
    only_claim(work_set).await
}

fn item(id: &str) -> Item<u8> {
    Item::new(id, 17).headers(headers(id))
}

fn headers(id: &str) -> Headers {
    Headers::from([("trace".to_owned(), id.to_owned()), ("tenant".to_owned(), "ä \"b\"".to_owned())])
}

fn work_set(node: &Coordinator, name: &str) -> WorkSet<u8> {
    node.work_set(name).unwrap().retention(Retention::default().time(CENTURY))
}

fn geocoder(node: &Coordinator) -> RateLimit {
    node.rate_limit("geocoder", yearly(5)).unwrap()
}

fn yearly(count: u32) -> Rate {
    Rate::new(count, Duration::from_secs(365 * 86_400)).unwrap()
}
