//! A run ends in a recorded outcome, and a report shows the latest ones.

use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt as _;
use futures_util::future::maybe_done;
use ha_core::Failure;
use ha_core::job::{LastRun, Occurrence};
use ha_core::spi::Txn;
use tokio::sync::mpsc;

use super::{AGES, collection, info, job};
use crate::fixtures::{Context, HOUR, WallClock, name};
use crate::verbs::Verbs;

crate::case::cases! {
    "job";
    a_failure_is_recorded_and_the_job_goes_on { guarantee: "G245" }
    a_handler_gets_its_state_and_its_run_and_can_fail { guarantee: "G245" }
    a_node_whose_run_has_failed_leaves_the_next_ones_to_the_others { guarantee: "G400" }
    a_panic_is_recorded_as_a_failure_and_the_job_goes_on { guarantee: "G275" }
    work_is_dropped_at_its_deadline_and_the_job_goes_on { guarantee: "G275" }
    a_report_has_the_next_time_ten_runs_and_a_success_before_them { guarantee: "G279" }
    the_history_outlasts_a_run_of_an_old_release_and_includes_it { guarantee: "G279" }
    a_run_that_finishes_during_a_report_does_not_look_cut_short { guarantee: "G279" }
}

const OFTEN: Duration = Duration::from_millis(100);

/// Runs the job until its second run, and returns what that learns of the first.
async fn first_run<Fut>(cx: &Context, deadline: Duration, mut work: impl FnMut() -> Fut + Send) -> LastRun
where
    Fut: Future<Output = Result<(), Failure>> + Send,
{
    let node = cx.node("node").await;
    let (job, (sender, mut before)) = (job(&node, OFTEN).with_deadline(deadline), mpsc::unbounded_channel());
    let running = job.run_with((), |(), run| {
        sender.send(run.previous().cloned()).unwrap();
        work()
    });
    let second = async {
        assert_eq!(before.recv().await.unwrap(), None);
        before.recv().await.unwrap().unwrap()
    };
    let first = tokio::select! {
        ended = running => panic!("{ended:?}"),
        first = second => first,
    };
    assert!(first.finished.is_some());
    first
}

async fn a_failure_is_recorded_and_the_job_goes_on(cx: Context) {
    let first = first_run(&cx, AGES, || async { Err("the disk is full".into()) }).await;
    assert_eq!((first.failure.as_deref(), first.timed_out), (Some("the disk is full"), false));
}

async fn a_panic_is_recorded_as_a_failure_and_the_job_goes_on(cx: Context) {
    // Unlike `panic!`, this prints nothing.
    let first = first_run(&cx, AGES, || async { std::panic::resume_unwind(Box::new("no such row")) }).await;
    assert_eq!(first.failure.as_deref(), Some("panicked: no such row"));
}

async fn work_is_dropped_at_its_deadline_and_the_job_goes_on(cx: Context) {
    let (resource, mut most_users) = (Arc::new(()), 0);
    let hang = || {
        let used = Arc::clone(&resource);
        most_users = most_users.max(Arc::strong_count(&resource) - 1);
        async move {
            let _used = used;
            std::future::pending().await
        }
    };
    let first = first_run(&cx, Duration::from_millis(20), hang).await;
    assert_eq!((first.failure.as_deref(), first.timed_out), (Some("timeout after 20ms"), true));
    assert_eq!(most_users, 1);
}

async fn a_report_has_the_next_time_ten_runs_and_a_success_before_them(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let (node, midnight) = (clock.node(&cx, "node").await, clock.millis());
    let run = job(&node, HOUR).next().await.unwrap();
    let during = info(&node).await;
    assert_eq!((during.running, during.last_success), (true, None));
    run.finish().await.unwrap();
    for hour in 1..=11 {
        clock.advance(HOUR);
        job(&node, HOUR).next().await.unwrap().fail(hour).await.unwrap();
    }
    let report = info(&cx.operator().await).await;
    let failures: Vec<_> = report.history.iter().map(|run| run.failure.clone().unwrap()).collect();
    assert_eq!(failures, ["11", "10", "9", "8", "7", "6", "5", "4", "3", "2"]);
    assert_eq!((report.running, report.last_run.as_ref()), (false, report.history.first()));
    assert_eq!(report.last_success.unwrap().as_millis(), midnight);
    assert_eq!(report.next_due.unwrap().as_millis(), midnight + 12 * HOUR.as_secs() * 1_000);
    assert_eq!(report.schedule.as_deref(), Some("every 3600s"));
}

async fn the_history_outlasts_a_run_of_an_old_release_and_includes_it(cx: Context) {
    let (clock, old) = (WallClock::new(&cx).await, cx.session().await);
    let (node, midnight) = (clock.node(&cx, "node").await, clock.millis());
    let old_run = async |token: u64, finished: &str| {
        clock.advance(HOUR);
        let due = clock.millis();
        let record =
            format!(r#"{{"due":{due},"node":"old","token":{token},"began":1,"finished":{finished}}}"#);
        let last = old.read(&collection("runs").key(name("last"))).await.unwrap();
        old.apply(Txn::new().update(last.stamp().clone(), record)).await;
    };
    job(&node, HOUR).next().await.unwrap().finish().await.unwrap();
    old_run(u64::MAX, "null").await;
    let report = info(&node).await;
    assert_eq!((report.last_success.unwrap().as_millis(), report.next_due), (midnight, None));

    old_run(u64::MAX - 1, &(midnight + 7).to_string()).await;
    clock.advance(HOUR);
    job(&node, HOUR).next().await.unwrap().fail("no luck").await.unwrap();
    let report = info(&node).await;
    assert_eq!(report.history.iter().map(|run| &run.node).collect::<Vec<_>>(), ["node", "old", "node"]);
    assert_eq!(report.last_success.unwrap().as_millis(), midnight + 7);
}

/// Each report gets one poll further than the one before, and then the run finishes.
async fn a_run_that_finishes_during_a_report_does_not_look_cut_short(cx: Context) {
    let node = cx.node("node").await;
    let job = job(&node, Duration::from_millis(10));
    for polls in 1..=8 {
        let run = job.next().await.unwrap();
        let mut report = pin!(maybe_done(info(&node)));
        for _ in 0..polls {
            report.as_mut().now_or_never();
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        run.finish().await.unwrap();
        report.as_mut().await;
        let report = report.take_output().unwrap();
        assert!(report.running || report.last_run.unwrap().finished.is_some(), "after {polls} polls");
    }
}

async fn a_handler_gets_its_state_and_its_run_and_can_fail(cx: Context) {
    async fn handler(runs: mpsc::UnboundedSender<Occurrence>, run: Occurrence) -> Result<(), Failure> {
        assert!(run.is_valid() && run.requested_by().is_none());
        runs.send(run)?;
        "no number".parse::<u32>()?;
        Ok(())
    }
    let (node, (sender, mut runs)) = (cx.node("node").await, mpsc::unbounded_channel());
    let job = job(&node, OFTEN).with_deadline(AGES);
    let running = tokio::spawn(async move { job.run_with(sender, handler).await });
    let (first, second) = (runs.recv().await.unwrap(), runs.recv().await.unwrap());
    let previous = second.previous().unwrap();
    assert_eq!(
        (previous.due, previous.failure.as_deref()),
        (first.due(), Some("invalid digit found in string"))
    );
    assert!(second.due() > first.due() && second.token() > first.token());
    running.abort();
}

async fn a_node_whose_run_has_failed_leaves_the_next_ones_to_the_others(cx: Context) {
    let (sender, mut runs) = mpsc::unbounded_channel();
    let mut tasks = tokio::task::JoinSet::new();
    let nodes = [cx.node("sick").await, cx.node("healthy").await];
    for node in &nodes {
        let job = job(node, Duration::from_millis(700));
        let is_sick = node.node() == "sick";
        let sender = sender.clone();
        let run = move |(), _| {
            sender.send(is_sick).unwrap();
            std::future::ready(if is_sick { Err("connection refused".into()) } else { Ok(()) })
        };
        tasks.spawn(async move { job.run_with((), run).await });
    }
    // The nodes would otherwise take turns. A late node may still find a time that is due.
    let mut healthy_in_a_row = None;
    let rest = async {
        while healthy_in_a_row != Some(3) {
            healthy_in_a_row =
                if runs.recv().await.unwrap() { Some(0) } else { healthy_in_a_row.map(|it| it + 1) };
        }
    };
    cx.within("three runs in a row are left to the healthy node", 100, rest).await;
}
