//! Creates and checks the history of a job in a dump, a pause of a job, and a request for a run.
//!
//! The dumps before a4be32a have none of them.

use std::time::Duration;

use ha_core::Coordinator;
use ha_core::inspect::JobInfo;
use ha_core::job::{Job, LastRun, Run};
use ha_core::steer::Answer;

use super::operations::{AGES, job};
use super::{LONG, Stored, until};
use crate::InTime;

/// Lets `cleanup` succeed, fail and time out, and pauses it. Asks for a run of `sync`, for which no
/// node stands.
pub(super) async fn play(one: &Coordinator, two: &Coordinator) {
    let cleanup = job(one, "cleanup", AGES);
    next(&cleanup).await.finish().await.unwrap();
    requested(two, &cleanup).await.fail("disk is full").await.unwrap();
    requested(two, &cleanup).await.time_out(Duration::from_secs(90)).await.unwrap();
    assert_eq!(two.steer().pause_job("cleanup").await.unwrap(), Answer::Done);

    next(&job(two, "sync", AGES)).await.finish().await.unwrap();
    let steering = one.steer();
    tokio::select! {
        biased;
        answer = steering.run_job("sync") => panic!("no node stands for the job, and yet: {answer:?}"),
        () = until("the request is stored", async || report(one, "sync").await.request.is_some()) => {}
    }
}

/// Whether a dump has the history of a job.
pub(super) fn is_in(stored: &[Stored]) -> bool {
    stored.iter().any(|entry| entry.collection == "job/cleanup/history")
}

/// Checks them through `today`. Call it after the sessions of the dump have ended.
pub(super) async fn judge(today: &Coordinator) {
    let before = report(today, "cleanup").await;
    let [timed_out, failed, finished] = &before.history[..] else {
        panic!("three runs are kept: {before:?}")
    };
    let by = |run: &LastRun| (run.node.clone(), run.requested_by.clone(), run.timed_out);
    let (one, two) = ("box-1".to_owned(), Some("box-2".to_owned()));
    assert_eq!(by(timed_out), (one.clone(), two.clone(), true));
    assert_eq!((by(failed), failed.failure.as_deref()), ((one.clone(), two, false), Some("disk is full")));
    assert_eq!((by(finished), &finished.failure), ((one, None, false), &None));
    assert!(finished.finished.is_some() && before.last_success == finished.finished, "{before:?}");
    assert_eq!(before.last_scheduled_run.as_ref(), Some(finished));

    assert_eq!(before.pause.as_ref().map(|pause| &*pause.by), Some("box-2"));
    let answer = today.steer().run_job("cleanup").await.unwrap();
    assert!(matches!(answer, Answer::Refused(_)), "a paused job takes a request: {answer}");
    assert_eq!(today.steer().resume_job("cleanup").await.unwrap(), Answer::Done);
    requested(today, &job(today, "cleanup", AGES)).await.finish().await.unwrap();
    assert_eq!(report(today, "cleanup").await.history[1..], before.history, "a new run has lost old ones");

    let run = next(&job(today, "sync", AGES)).await;
    assert_eq!(run.requested_by(), Some("box-1"));
    run.finish().await.unwrap();
}

async fn next(job: &Job) -> Run {
    tokio::time::timeout(LONG, job.next()).await.in_time().unwrap()
}

/// A run of `job` that `operator` has asked for.
async fn requested(operator: &Coordinator, job: &Job) -> Run {
    let steering = operator.steer();
    let (answer, run) = tokio::join!(Box::pin(steering.run_job(job.name())), Box::pin(next(job)));
    assert_eq!(answer.unwrap(), Answer::Done);
    run
}

async fn report(node: &Coordinator, name: &str) -> JobInfo {
    node.inspect().job(name).await.unwrap().found.unwrap()
}
