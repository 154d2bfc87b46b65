//! Jobs that run once for each time of a schedule.

use std::time::Duration;

use ha_core::Coordinator;
use ha_core::job::{Job, Schedule};
use tokio::sync::mpsc;

use crate::context::Context;

crate::case::cases! {
    "job";
    each_time_is_run_once_by_one_of_the_nodes { guarantee: "G240" }
    of_programs_that_start_at_once_one_runs { guarantee: "G240" }
    a_run_that_dies_is_not_repeated_and_the_next_one_knows { guarantee: "G240" }
}

/// An interval that does not end during a case.
const AGES: Duration = Duration::from_secs(1 << 40);

fn job(node: &Coordinator, interval: Duration) -> Job {
    node.job("j", Schedule::every(interval).unwrap()).unwrap()
}

async fn each_time_is_run_once_by_one_of_the_nodes(cx: Context) {
    let ((sender, mut runs), mut nodes) = (mpsc::unbounded_channel(), Vec::new());
    for name in ["a", "b", "c"] {
        let node = cx.node(name).await;
        let (job, sender) = (job(&node, Duration::from_millis(100)), sender.clone());
        let running = tokio::spawn(async move {
            job.run(|run| {
                sender.send((run.due(), run.previous().cloned())).unwrap();
                async {}
            })
            .await
        });
        nodes.push((node, running));
    }
    let (mut last, _) = runs.recv().await.unwrap();
    for _ in 0..8 {
        let (due, previous) = runs.recv().await.unwrap();
        assert!(due > last && due.as_millis() % 100 == 0, "{due:?} after {last:?}");
        assert_eq!(previous.map(|run| (run.due, run.finished.is_some())), Some((last, true)));
        last = due;
    }
    for (node, running) in nodes {
        node.shutdown(cx.ttl() * 10).await.unwrap();
        running.await.unwrap().unwrap();
    }
}

async fn of_programs_that_start_at_once_one_runs(cx: Context) {
    let (a, b) = (cx.node("a").await, cx.node("b").await);
    let (one, two) = (job(&a, AGES), job(&b, AGES));
    assert!(job(&a, AGES).skip_if_late(Duration::from_secs(1)).begin_if_due().await.unwrap().is_none());
    let (first, second) = tokio::join!(one.begin_if_due(), two.begin_if_due());
    first.unwrap().xor(second.unwrap()).unwrap().finish().await.unwrap();
    assert!(one.begin_if_due().await.unwrap().is_none());
    assert!(b.inspect().job("j").await.unwrap().found.unwrap().last_run.unwrap().finished.is_some());
    one.forget_last_run().await.unwrap();
    assert!(one.begin_if_due().await.unwrap().is_some());
}

async fn a_run_that_dies_is_not_repeated_and_the_next_one_knows(cx: Context) {
    let ((a, thread), b) = (cx.doomed_node("a").await, cx.node("b").await);
    let dying = job(&a, cx.ttl() * 3).next().await.unwrap();
    thread.stop();
    let next = job(&b, cx.ttl() * 3).next().await.unwrap();
    assert!(!dying.is_valid() && next.due() > dying.due());
    let previous = next.previous().unwrap();
    assert_eq!((previous.node.as_str(), previous.due, previous.finished), ("a", dying.due(), None));
}
