//! Creates and checks the terms of the elections in a dump, and how each one has ended.
//!
//! The dumps before 7421d15f have none.

use std::time::Duration;

use ha_core::Coordinator;
use ha_core::election::{Leadership, TermEnd};
use ha_core::inspect::TermInfo;
use ha_core::steer::Answer;

use super::{LONG, Stored, until};
use crate::InTime;

/// The finished terms of `scheduler`, the newest first.
const FINISHED: [(&str, TermEnd); 5] = [
    ("box-2", TermEnd::HandedOver),
    ("box-5", TermEnd::Vanished),
    ("box-5", TermEnd::Drained),
    ("box-5", TermEnd::Resigned),
    ("box-5", TermEnd::Failed),
];

/// Ends a term of `scheduler` in each way, and leaves `vacant` after a failure. `one` leads
/// `scheduler` until the result is dropped, and the node `gone` exits.
pub(super) async fn play(one: &Coordinator, two: &Coordinator, gone: Coordinator) -> Leadership {
    lead(two, "vacant").await.fail("no licence").await.unwrap();
    lead(&gone, "scheduler").await.fail("disk is full").await.unwrap();
    lead(&gone, "scheduler").await.resign_because("upgrade").await.unwrap();

    let (drained, steering) = (lead(&gone, "scheduler").await, one.steer());
    let obey = async {
        drained.lost().await;
        drained.resign().await.unwrap();
    };
    assert_eq!(tokio::join!(Box::pin(steering.drain(gone.node())), obey).0.unwrap(), Answer::Done);
    assert_eq!(steering.undrain(gone.node()).await.unwrap(), Answer::Done);

    // The leadership is not released in time, as if the process were killed.
    let vanished = lead(&gone, "scheduler").await;
    gone.shutdown(Duration::ZERO).await.unwrap_err();
    let handed_over = lead(two, "scheduler").await;
    drop(vanished);

    let hand_over = async {
        let has_candidate =
            async || !two.inspect().election("scheduler").await.unwrap().found.unwrap().candidates.is_empty();
        until("the successor campaigns", has_candidate).await;
        handed_over.transfer_to(one.node()).await.unwrap();
    };
    tokio::join!(Box::pin(lead(one, "scheduler")), Box::pin(hand_over)).0
}

/// Whether a dump has terms, and with them all else that 7421d15f has added.
pub(super) fn are_in(stored: &[Stored]) -> bool {
    stored.iter().any(|entry| entry.collection == "election/scheduler/record")
}

/// Checks the terms through `today`. Call it while the sessions of the dump are alive.
pub(super) async fn judge_while_held(today: &Coordinator) {
    let terms = terms(today, "scheduler").await;
    assert_eq!(ends(&terms), [&[("box-1", TermEnd::Ongoing)][..], &FINISHED].concat());
    assert_eq!([4, 5].map(|at| terms[at].reason.as_deref()), [Some("upgrade"), Some("disk is full")]);
    for term in &terms[1..] {
        let has_ended = term.end != TermEnd::Vanished;
        assert!(
            term.token.is_some() && term.since.is_some() && term.ended.is_some() == has_ended,
            "{term:?}"
        );
    }
    assert!(terms[1..].is_sorted_by(|newer, older| newer.token > older.token), "{terms:?}");
}

/// Begins a new term in both elections. Call it after the sessions of the dump have ended.
pub(super) async fn judge(today: &Coordinator) {
    let _leaderships = [lead(today, "scheduler").await, lead(today, "vacant").await];
    let own = (today.node(), TermEnd::Ongoing);
    let scheduler = terms(today, "scheduler").await;
    assert_eq!(ends(&scheduler), [&[own, ("box-1", TermEnd::Vanished)][..], &FINISHED].concat());
    let vacant = terms(today, "vacant").await;
    assert_eq!(ends(&vacant), [own, ("box-2", TermEnd::Failed)]);
    assert!(vacant[1].reason.as_deref() == Some("no licence") && vacant[1].ended.is_some(), "{vacant:?}");
}

pub(super) async fn lead(node: &Coordinator, name: &str) -> Leadership {
    tokio::time::timeout(LONG, node.election(name).unwrap().campaign()).await.in_time().unwrap()
}

pub(super) async fn terms(node: &Coordinator, name: &str) -> Vec<TermInfo> {
    node.inspect().election(name).await.unwrap().found.unwrap().terms
}

fn ends(terms: &[TermInfo]) -> Vec<(&str, TermEnd)> {
    terms.iter().map(|term| (&*term.node, term.end)).collect()
}
