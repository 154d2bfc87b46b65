//! An operator asks for a run, pauses a job, resumes it and deletes it.

use std::pin::pin;
use std::time::Duration;

use ha_core::Coordinator;
use ha_core::inspect::Kind;
use ha_core::steer::{Answer, Steering};

use super::{AGES, collection, info, job};
use crate::cases::common::COLLECTIONS;
use crate::fixtures::{Context, HOUR, WallClock};
use crate::verbs::Verbs;

crate::case::cases! {
    "job";
    a_request_wakes_the_holder_and_uses_up_no_time { guarantee: "G276" }
    requests_wait_for_a_run_and_then_share_one { guarantee: "G276" }
    a_request_is_not_starved_by_times_that_are_always_due { guarantee: "G276" }
    a_pause_is_done_after_the_run_and_then_none_begins { guarantee: "G277" }
    a_pause_withdraws_a_request_and_refuses_another { guarantee: "G277" }
    a_resumed_job_makes_up_for_the_latest_time_unless_it_is_too_late { guarantee: "G278" }
    a_deleted_job_leaves_nothing { guarantee: "G280", needs: [COLLECTIONS] }
    a_job_in_use_is_not_deleted { guarantee: "G280" }
}

/// How long a case checks that no run begins.
const A_WHILE: Duration = Duration::from_millis(150);

/// Gives commands, and does not wait for their effect.
fn hasty(node: &Coordinator) -> Steering {
    node.steer().timeout(Duration::ZERO)
}

#[track_caller]
fn says(answer: Answer, word: &str, reason: &str) {
    let text = answer.to_string();
    assert!(text.starts_with(word) && text.contains(reason), "{text}");
}

async fn a_request_wakes_the_holder_and_uses_up_no_time(cx: Context) {
    let (clock, operator) = (WallClock::new(&cx).await, cx.operator().await);
    let (node, one_o_clock) = (clock.node(&cx, "node").await, clock.millis() + HOUR.as_secs() * 1_000);
    says(operator.steer().run_job("j").await.unwrap(), "refused", "is not there");
    let job = job(&node, HOUR);
    job.next().await.unwrap().finish().await.unwrap();
    clock.advance(HOUR / 2);
    let ask = async {
        cx.until("the node holds the job", 20, async || info(&operator).await.holder.is_some()).await;
        // The holder reads the store by itself only after thirty seconds.
        operator.steer().timeout(Duration::from_secs(25)).run_job("j").await.unwrap()
    };
    let (run, answer) = tokio::join!(job.next(), ask);
    let run = run.unwrap();
    assert_eq!((answer, run.requested_by().is_some()), (Answer::Done, true));
    assert_eq!(info(&operator).await.next_due.unwrap().as_millis(), one_o_clock);

    // The next time passes during that run.
    clock.advance(HOUR);
    run.finish().await.unwrap();
    let next = job.next().await.unwrap();
    assert_eq!((next.due().as_millis(), next.requested_by()), (one_o_clock, None));
    assert!(next.previous().unwrap().requested_by.is_some());
}

async fn requests_wait_for_a_run_and_then_share_one(cx: Context) {
    let (a, b) = (cx.node("a").await, cx.node("b").await);
    let (first, other) = (job(&a, AGES).next().await.unwrap(), job(&b, AGES));
    for _ in 0..2 {
        says(hasty(&b).run_job("j").await.unwrap(), "unknown", r#"the end of the run on node "a""#);
    }
    assert_eq!(info(&b).await.request.unwrap().by, "b");
    let mut second = pin!(other.next());
    cx.not_within("a second run", A_WHILE, &mut second).await;
    first.finish().await.unwrap();
    let second = second.await.unwrap();
    assert_eq!(second.requested_by(), Some("b"));
    // A requested run that is cut short is not repeated either.
    drop(second);
    assert!(job(&a, AGES).begin_if_due().await.unwrap().is_none());
    assert_eq!(info(&b).await.request, None);
}

async fn a_request_is_not_starved_by_times_that_are_always_due(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let node = clock.node(&cx, "node").await;
    says(hasty(&node).even_if_absent().run_job("j").await.unwrap(), "unknown", "a node to begin it");
    let midnight = clock.millis();
    clock.advance(HOUR / 2);
    let run = job(&node, HOUR).begin_if_due().await.unwrap().unwrap();
    assert_eq!((run.due().as_millis(), run.requested_by()), (midnight, Some("node")));
    run.finish().await.unwrap();
    assert!(job(&node, HOUR).begin_if_due().await.unwrap().is_none());
}

async fn a_pause_is_done_after_the_run_and_then_none_begins(cx: Context) {
    let (a, b) = (cx.node("a").await, cx.node("b").await);
    let run = job(&a, Duration::from_millis(10)).next().await.unwrap();
    says(hasty(&b).pause_job("j").await.unwrap(), "unknown", r#"the end of the run on node "a""#);
    assert!(run.is_valid());
    run.finish().await.unwrap();
    assert_eq!(b.steer().pause_job("j").await.unwrap(), Answer::Done);
    let report = info(&b).await;
    assert_eq!((report.paused, report.next_due, report.pause.unwrap().by), (true, None, "b".into()));

    let job = job(&b, Duration::from_millis(10));
    assert!(job.begin_if_due().await.unwrap().is_none());
    let mut next = pin!(job.next());
    cx.not_within("a run in the pause", A_WHILE, &mut next).await;
    assert_eq!(a.steer().resume_job("j").await.unwrap(), Answer::Done);
    next.await.unwrap().finish().await.unwrap();
}

async fn a_pause_withdraws_a_request_and_refuses_another(cx: Context) {
    let node = cx.node("node").await;
    job(&node, AGES).next().await.unwrap().finish().await.unwrap();
    let steering = node.steer();
    let pause = async {
        cx.until("the request is stored", 20, async || info(&node).await.request.is_some()).await;
        steering.pause_job("j").await.unwrap()
    };
    let (asked, paused) = tokio::join!(steering.run_job("j"), pause);
    says(asked.unwrap(), "unknown", "undone");
    assert_eq!(paused, Answer::Done);
    says(steering.run_job("j").await.unwrap(), "refused", "resume it first");
    assert_eq!(steering.resume_job("j").await.unwrap(), Answer::Done);
    assert!(job(&node, AGES).begin_if_due().await.unwrap().is_none());
}

async fn a_resumed_job_makes_up_for_the_latest_time_unless_it_is_too_late(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let (node, midnight) = (clock.node(&cx, "node").await, clock.millis());
    job(&node, HOUR).next().await.unwrap().finish().await.unwrap();
    assert_eq!(node.steer().pause_job("j").await.unwrap(), Answer::Done);
    clock.advance(HOUR * 3 + HOUR / 2);
    assert_eq!(node.steer().resume_job("j").await.unwrap(), Answer::Done);
    assert!(job(&node, HOUR).skip_if_late(HOUR / 4).begin_if_due().await.unwrap().is_none());
    let run = job(&node, HOUR).next().await.unwrap();
    assert_eq!(run.due().as_millis(), midnight + 3 * HOUR.as_secs() * 1_000);
}

async fn a_deleted_job_leaves_nothing(cx: Context) {
    let (node, operator, judge) = (cx.node("node").await, cx.node("operator").await, cx.session().await);
    job(&node, AGES).next().await.unwrap().finish().await.unwrap();
    node.shutdown(cx.ttl() * 20).await.unwrap();
    assert_eq!(operator.steer().pause_job("j").await.unwrap(), Answer::Done);
    assert_eq!(operator.steer().delete_job("j").await.unwrap(), Answer::Done);
    for segment in ["record", "candidates", "runs", "history", "control"] {
        assert!(judge.all(&collection(segment)).await.is_empty(), "{segment}");
    }
    assert_eq!(operator.inspect().job("j").await.unwrap().found, None);
    // ZooKeeper removes the empty parents of the entries by itself, within a minute.
    if operator.capabilities().backend != "zk" {
        assert!(operator.inspect().names(Kind::Job).next().await.unwrap().unwrap().found.is_empty());
    }
    says(operator.steer().delete_job("j").await.unwrap(), "refused", "is not there");
    assert_eq!(job(&operator, AGES).next().await.unwrap().previous(), None);
}

async fn a_job_in_use_is_not_deleted(cx: Context) {
    let (node, operator) = (cx.node("node").await, cx.node("operator").await);
    let job = job(&node, AGES);
    let run = job.next().await.unwrap();
    says(operator.steer().delete_job("j").await.unwrap(), "refused", r#"in use by node "node""#);
    run.finish().await.unwrap();
    // A drained service does not stand, although it waits for the job.
    operator.steer().timeout(Duration::ZERO).drain("node").await.map(drop).unwrap();
    says(operator.steer().delete_job("j").await.unwrap(), "refused", r#"node "node", which is drained"#);
    assert!(info(&operator).await.last_success.is_some());
}
