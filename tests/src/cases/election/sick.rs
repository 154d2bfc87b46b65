//! Leaders whose work fails or returns.

use std::future::pending;
use std::time::Duration;

use ha_core::Coordinator;
use ha_core::election::TermEnd;
use ha_core::inspect::ElectionInfo;
use tokio::sync::Notify;

use crate::InTime;
use crate::fixtures::{Context, HOUR};

crate::case::cases! {
    "election_sick";
    a_leader_whose_work_returns_resigns_and_starts_again { guarantee: "G429" }
    a_node_that_has_kept_failing_does_not_preempt_after_its_restart { guarantee: "G430" }
}

async fn info(node: &Coordinator) -> ElectionInfo {
    node.inspect().election("e").await.in_time().found.unwrap()
}

async fn a_leader_whose_work_returns_resigns_and_starts_again(cx: Context) {
    let node = cx.node("a").await;
    let election = node.election("e").unwrap();
    let (sender, mut tokens) = tokio::sync::mpsc::unbounded_channel();
    let _run = tokio::spawn(async move {
        election.run_with(sender, async |sender, grant| Ok(sender.send(grant.token())?)).await
    });
    let first = cx.within("the node leads", 30, tokens.recv()).await;
    assert!(cx.within("it leads again", 30, tokens.recv()).await > first);
    let oldest = info(&node).await.terms.pop().unwrap();
    assert_eq!((oldest.end, oldest.reason.as_deref()), (TermEnd::Resigned, Some("its work has returned")));
}

async fn a_node_that_has_kept_failing_does_not_preempt_after_its_restart(cx: Context) {
    for _ in 0..3 {
        let sick = cx.node("sick").await;
        let has_failed = Notify::new();
        let election = sick.election("e").unwrap().priority(9);
        let run = election.run_with((), |(), _| async {
            has_failed.notify_one();
            Err("connection refused".into())
        });
        let exit = async {
            has_failed.notified().await;
            sick.shutdown(HOUR).await
        };
        cx.within("the process fails and exits", 30, async { tokio::try_join!(run, exit) }).await.in_time();
    }
    let healthy = cx.node("healthy").await;
    let leadership = cx.within("it leads", 30, healthy.election("e").unwrap().campaign()).await.unwrap();

    let sick = cx.node("sick").await;
    let election = sick.election("e").unwrap().priority(9);
    let _run = tokio::spawn(async move { election.run_with((), |(), _| pending()).await });
    let is_candidate = async || info(&healthy).await.candidates.iter().any(|it| it.node == "sick");
    cx.until("the node campaigns", 30, is_candidate).await;
    tokio::time::sleep(Duration::from_secs(2)).await;
    assert!(leadership.is_valid());

    leadership.resign().await.in_time();
    let leads = async || info(&healthy).await.leader.is_some_and(|leader| leader.node == "sick");
    cx.until("it leads if no other node can", 30, leads).await;
}
