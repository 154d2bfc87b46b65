//! A job runs once for each time of its schedule, on one of the nodes.

use std::time::Duration;

use ha_core::Coordinator;
use ha_core::job::{LastRun, Schedule};
use ha_core::spi::{Collection, Naming, Txn};
use ha_core::steer::Answer;
use tokio::sync::mpsc;

use super::{AGES, info, job};
use crate::cases::common::COLLECTIONS;
use crate::fixtures::{Context, DAY, HOUR, WallClock, name};
use crate::verbs::Verbs;

crate::case::cases! {
    "job";
    each_time_is_run_once_by_one_of_the_nodes { guarantee: "G240" }
    of_programs_that_start_at_once_one_runs { guarantee: "G240" }
    a_run_that_dies_is_not_repeated_and_the_next_one_knows { guarantee: "G240" }
    an_edited_schedule_makes_up_only_for_its_own_times { guarantee: "G243" }
    a_record_of_an_earlier_release_tells_its_schedule_by_its_time { guarantee: "G243" }
    a_drain_waits_for_a_run { guarantee: "G244", needs: [COLLECTIONS] }
    a_shutdown_waits_for_a_run { guarantee: "G244" }
    a_shutdown_cuts_a_run_short_before_its_deadline { guarantee: "G244" }
}

async fn each_time_is_run_once_by_one_of_the_nodes(cx: Context) {
    let ((sender, mut runs), mut nodes) = (mpsc::unbounded_channel(), Vec::new());
    for name in ["a", "b", "c"] {
        let node = cx.node(name).await;
        let (job, sender) = (job(&node, Duration::from_millis(100)), sender.clone());
        let running = tokio::spawn(async move {
            job.run_with((), |(), run| {
                sender.send((run.due(), run.previous().cloned())).unwrap();
                async { Ok(()) }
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
    let ((a, thread), b) = (cx.dying_node("a").await, cx.node("b").await);
    let dying = job(&a, cx.ttl() * 3).next().await.unwrap();
    thread.stop();
    let next = job(&b, cx.ttl() * 3).next().await.unwrap();
    assert!(!dying.is_valid() && next.due() > dying.due());
    let previous = next.previous().unwrap();
    assert_eq!((previous.node.as_str(), previous.due, previous.finished), ("a", dying.due(), None));
}

async fn last_run(node: &Coordinator) -> LastRun {
    info(node).await.last_run.unwrap()
}

/// Lets the node hold the job for half a ttl, in which it must not begin a run.
async fn waits(cx: &Context, node: &Coordinator, interval: Duration) {
    let has_waited = async {
        let holder = async || node.inspect().job("j").await.unwrap().found.and_then(|job| job.holder);
        cx.until("the node holds the job", 20, async || holder().await.is_some()).await;
        tokio::time::sleep(cx.ttl() / 2).await;
    };
    let job = job(node, interval);
    tokio::select! {
        run = job.next() => panic!("an unexpected run began for {}", run.unwrap().due()),
        () = has_waited => {}
    }
}

async fn an_edited_schedule_makes_up_only_for_its_own_times(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let (node, midnight) = (clock.node(&cx, "node").await, clock.millis());
    job(&node, DAY).next().await.unwrap().finish().await.unwrap();
    clock.advance(HOUR * 15);
    waits(&cx, &node, HOUR * 12).await;
    // Midnight passes while no node waits. By then the new schedule is in force.
    clock.advance(HOUR * 12);
    let run = cx.within("the missed run begins", 20, job(&node, HOUR * 12).next()).await.unwrap();
    assert_eq!(run.due().as_millis(), midnight + DAY.as_secs() * 1_000);
}

async fn a_record_of_an_earlier_release_tells_its_schedule_by_its_time(cx: Context) {
    let (clock, admin) = (WallClock::new(&cx).await, cx.session().await);
    let node = clock.node(&cx, "node").await;
    let one_o_clock = clock.millis() + HOUR.as_secs() * 1_000;
    for job in ["j", "hourly"] {
        let key = Collection::parse(&["job", job, "runs"]).unwrap().key(name("last"));
        let record = format!(r#"{{"due":{one_o_clock},"node":"old","token":1,"began":1,"finished":2}}"#);
        admin.apply(Txn::new().create_persistent(key, record, Naming::Reusable)).await;
    }
    clock.advance(HOUR * 15 + HOUR / 2);
    waits(&cx, &node, HOUR * 12).await;
    let hourly = node.job("hourly", Schedule::every(HOUR).unwrap()).unwrap();
    assert_eq!(
        cx.within("the missed run begins", 20, hourly.next()).await.unwrap().previous().unwrap().node,
        "old"
    );
}

async fn a_drain_waits_for_a_run(cx: Context) {
    let (node, operator) = (cx.node("node").await, cx.node("operator").await);
    let run = job(&node, AGES).next().await.unwrap();
    let answer = operator.steer().timeout(cx.ttl()).drain("node").await.unwrap();
    assert!(matches!(answer, Answer::Unknown(_)), "{answer}");
    cx.until("the node knows of the drain", 20, async || node.health().drained).await;
    assert!(run.is_valid());
    run.finish().await.unwrap();
    assert_eq!(operator.steer().drain("node").await.unwrap(), Answer::Done);
    assert!(last_run(&operator).await.finished.is_some());
}

async fn a_shutdown_waits_for_a_run(cx: Context) {
    let (node, other) = (cx.mortal_node("node").await, cx.node("other").await);
    let (job, (begun, mut has_begun)) = (job(&node, AGES), mpsc::unbounded_channel());
    let running = job.run_with((), |(), run| {
        begun.send(()).unwrap();
        let (grant, node) = (run.grant(), node.clone());
        let beyond_the_ttl = cx.ttl() * 3 / 2;
        async move {
            while !node.health().closing {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
            tokio::time::sleep(beyond_the_ttl).await;
            assert!(grant.is_valid());
            Ok(())
        }
    });
    let stopping = async {
        has_begun.recv().await;
        node.shutdown(cx.ttl() * 20).await
    };
    tokio::try_join!(running, stopping).unwrap();
    let run = last_run(&other).await;
    assert_eq!((run.finished.is_some(), run.failure), (true, None));
}

async fn a_shutdown_cuts_a_run_short_before_its_deadline(cx: Context) {
    let (node, other) = (cx.node("node").await, cx.node("other").await);
    let (job, (begun, mut has_begun)) = (job(&node, AGES), mpsc::unbounded_channel());
    let running = job.run_with((), |(), run| {
        begun.send(()).unwrap();
        // Work that stops because its grant is lost does not count as finished.
        let grant = run.grant();
        async move {
            grant.cancellation().cancelled().await;
            Ok(())
        }
    });
    let stopping = async {
        has_begun.recv().await;
        node.shutdown(Duration::from_secs(2)).await
    };
    tokio::try_join!(running, stopping).unwrap();
    assert_eq!(last_run(&other).await.finished, None);
}
