//! The history of the terms of an election, as an observer reads it afterwards.

use ha_core::election::{Leadership, TermEnd};
use ha_core::inspect::TermInfo;
use ha_core::steer::Answer;
use ha_core::{Coordinator, Timestamp};

use crate::cases::common::{COLLECTIONS, counted_node, panic_quietly};
use crate::fixtures::{Context, HOUR, WallClock, stand};

crate::case::cases! {
    "terms";
    each_term_has_its_token_its_times_and_its_reason { guarantee: "G336" }
    a_hand_over_a_drain_a_panic_and_a_death_are_told_apart { guarantee: "G336", needs: [COLLECTIONS] }
    a_term_costs_the_same_requests_however_long_the_history_is { guarantee: "G336" }
}

async fn lead(node: &Coordinator) -> Leadership {
    node.election("e").unwrap().campaign().await.unwrap()
}

async fn terms(reader: &Coordinator) -> Vec<TermInfo> {
    reader.inspect().election("e").await.unwrap().found.unwrap().terms
}

async fn each_term_has_its_token_its_times_and_its_reason(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let (a, b, start) = (clock.node(&cx, "a").await, clock.node(&cx, "b").await, clock.millis());
    let first = lead(&a).await;
    let mut tokens = vec![first.token()];
    clock.advance(HOUR);
    first.resign_because("a new version").await.unwrap();
    clock.advance(HOUR);
    let second = lead(&b).await;
    tokens.insert(0, second.token());
    clock.advance(HOUR);
    second.fail("the disk is full").await.unwrap();
    let third = lead(&a).await;
    tokens.insert(0, third.token());

    let terms = terms(&cx.operator().await).await;
    let hour = |time: Option<Timestamp>| time.map(|time| (time.as_millis() - start) / 3_600_000);
    let found =
        terms.iter().map(|it| (&*it.node, hour(it.since), hour(it.ended), it.end, it.reason.as_deref()));
    let expected = [
        ("a", Some(3), None, TermEnd::Ongoing, None),
        ("b", Some(2), Some(3), TermEnd::Failed, Some("the disk is full")),
        ("a", Some(0), Some(1), TermEnd::Resigned, Some("a new version")),
    ];
    assert_eq!(Vec::from_iter(found), expected);
    assert_eq!(Vec::from_iter(terms.iter().filter_map(|term| term.token)), tokens);
}

async fn a_hand_over_a_drain_a_panic_and_a_death_are_told_apart(cx: Context) {
    let (a, b, operator) = (cx.node("a").await, cx.node("b").await, cx.operator().await);
    let obey = async |leadership: Leadership| leadership.lost().await;
    let (first, steering) = (lead(&a).await, operator.steer());
    let second = stand(&cx, &b, b.election("e").unwrap()).await;
    assert_eq!(tokio::join!(steering.hand_over("e", Some("b")), obey(first)).0.unwrap(), Answer::Done);
    let second = second.await.unwrap();
    assert_eq!(tokio::join!(steering.drain("b"), obey(second)).0.unwrap(), Answer::Done);
    let third = lead(&a).await;
    let work = async move {
        let _leadership = third;
        panic_quietly()
    };
    assert!(tokio::spawn(work).await.is_err());
    let (doomed, thread) = cx.dying_node("doomed").await;
    let _fourth = lead(&doomed).await;
    thread.stop();

    let ends = async || Vec::from_iter(terms(&operator).await.into_iter().map(|term| term.end));
    let expected = [TermEnd::Vanished, TermEnd::Failed, TermEnd::Drained, TermEnd::HandedOver];
    cx.until("the death shows without a successor", 20, async || ends().await == expected).await;
    let _fifth = lead(&a).await;
    assert_eq!(ends().await[1..], expected);
}

async fn a_term_costs_the_same_requests_however_long_the_history_is(cx: Context) {
    let ((node, requests), reason) = (counted_node(&cx, "node").await, "x".repeat(9_999));
    let mut costs = Vec::new();
    for _ in 0..30 {
        let before = requests.commits();
        lead(&node).await.resign_because(&reason).await.unwrap();
        costs.push(requests.commits() - before);
    }
    assert!(costs[20..].iter().min() <= costs[..10].iter().min(), "{costs:?}");
    let terms = terms(&node).await;
    assert!((20..30).contains(&terms.len()), "{} terms are kept", terms.len());
    assert!(terms.iter().all(|term| term.reason.as_deref() == Some(&reason[..200])));
}
