//! Handlers and services with the error types of other libraries.

use std::error::Error as StdError;
use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::{fmt, io};

use anyhow::Context;
use ha::acquire::AcquireExt;
use ha::job::{Occurrence, Schedule};
use ha::partition::Partition;
use ha::testing::{Cluster, MockGrant};
use ha::work_set::{Attempt, Status};
use ha::{Coordinator, Error, Failure, FailureError, Grant};
use tokio::time::sleep;

use crate::{HOUR, SECOND, for_a_while};

type Boxed = Box<dyn StdError + Send + Sync>;

/// An error as thiserror derives it.
#[derive(Debug)]
enum AppError {
    Ha(Error),
    Transparent(FailureError),
    Other(anyhow::Error),
}

impl From<Error> for AppError {
    fn from(error: Error) -> Self {
        Self::Ha(error)
    }
}

impl fmt::Display for AppError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Ha(_) => f.write_str("coordination failed"),
            Self::Transparent(error) => error.fmt(f),
            Self::Other(error) => error.fmt(f),
        }
    }
}

impl StdError for AppError {
    fn source(&self) -> Option<&(dyn StdError + 'static)> {
        match self {
            Self::Ha(error) => Some(error),
            Self::Transparent(error) => error.source(),
            Self::Other(error) => error.source(),
        }
    }
}

/// An error that keeps nothing of its cause.
#[derive(Debug)]
struct Opaque;

impl From<Error> for Opaque {
    fn from(_: Error) -> Self {
        Self
    }
}

#[test]
fn a_failure_keeps_its_kind_in_each_wrapper() {
    let wrappers: [fn(Failure) -> Failure; 6] = [
        |failure| Boxed::from(failure).into(),
        |failure| anyhow::Error::from(failure).into(),
        |failure| Boxed::from(anyhow::Error::from(failure)).into(),
        |failure| anyhow::anyhow!(failure).into(),
        |failure| AppError::Other(failure.into()).into(),
        |failure| AppError::Transparent(failure.into()).into(),
    ];
    for wrap in wrappers {
        assert!(wrap(Failure::permanent("unknown")).is_permanent());
        let later = wrap(Failure::retry_after(HOUR, "busy"));
        assert_eq!((later.delay(), later.reason()), (Some(HOUR), "busy"));
    }
}

#[tokio::test(start_paused = true)]
async fn a_function_of_anyhow_decides_what_follows_its_item() {
    async fn handle((): (), attempt: Attempt<()>) -> anyhow::Result<u32> {
        match attempt.id() {
            "invalid" => Err(Failure::permanent("no such action"))?,
            "running" => Err(Failure::retry_after(HOUR, "still running"))?,
            "broken" => Err(io::Error::other("disk full")).context("cannot write"),
            _ => Ok(7),
        }
    }

    let node = Cluster::new().connect("a").await.unwrap();
    let work = node.work_set("executions").unwrap();
    for id in ["invalid", "running", "broken", "good"] {
        work.add(id, &()).await.unwrap();
    }
    for_a_while(10 * SECOND, work.run_fn(4, (), handle)).await;
    let seen = async |id| work.get(id).await.unwrap().unwrap();
    assert_eq!(seen("invalid").await.status(), Status::Dead("no such action".into()));
    assert_eq!((seen("running").await.attempts(), seen("running").await.failures()), (1, 0));
    assert_eq!(seen("broken").await.history()[0].reason, "cannot write: disk full");
    let json = async |id| serde_json::to_string(&seen(id).await.status()).unwrap();
    assert_eq!(
        [json("good").await, json("running").await],
        [r#"{"state":"done","detail":7}"#, r#"{"state":"ready"}"#]
    );
}

#[tokio::test(start_paused = true)]
async fn each_recipe_takes_a_function_with_its_own_error() {
    async fn fail(node: Coordinator) -> Result<(), AppError> {
        Ok(node.mutex("").map(drop)?)
    }

    let node = Cluster::new().connect("a").await.unwrap();
    let election = node.election("x").unwrap();
    let slots = node.slots("x", 1).unwrap();
    let partitions = node.partitions("x", 1).unwrap();
    let job = node.job("x", Schedule::every(SECOND).unwrap()).unwrap();
    let service = async {
        tokio::try_join!(
            Box::pin(election.run_fn(node.clone(), |node, _: Grant| fail(node))),
            Box::pin(slots.run_fn(node.clone(), |node, _, _| fail(node))),
            Box::pin(partitions.run_fn(node.clone(), |node, _, _| fail(node))),
            Box::pin(job.run_fn(node.clone(), |node, _: Occurrence| fail(node))),
        )
    };
    for_a_while(10 * SECOND, service).await;
    let terms = node.inspect().election("x").await.unwrap().found.unwrap().terms;
    assert!(terms[0].reason.as_ref().unwrap().starts_with("coordination failed: cannot "), "{terms:?}");
}

#[tokio::test(start_paused = true)]
async fn a_test_calls_and_revokes_the_handler_of_a_partition() {
    async fn poll(partition: Partition, _: Grant) -> String {
        partition.revoked().await;
        partition.to_string()
    }

    let grant = MockGrant::new("sensors", 7).await.unwrap();
    let partition = Partition::for_test(0, Some("disk")).unwrap();
    for_a_while(SECOND, poll(partition.clone(), grant.grant())).await;
    partition.revoke_for_test();
    assert_eq!(poll(partition, grant.grant()).await, "disk");
}

/// A part of the service whose call a shutdown ends with `Closed`.
async fn own_part(node: Coordinator, which: u32) -> Result<(), Error> {
    match which % 8 {
        0 => node.election("taken")?.campaign().await.map(drop),
        1 => node.election("taken")?.run(|_| async {}).await,
        2 => node.election("taken")?.leading().changed_from(None).await.map(drop),
        3 => node.slots("taken", 1)?.acquire().await.map(drop),
        4 => node.work_set::<()>("empty")?.next(1).await.map(drop),
        5 => node.job("rare", Schedule::every(24 * HOUR)?)?.next().await.map(drop),
        6 => node.election("free")?.hold(|_| pending()).await,
        _ => loop {
            node.group("web")?.join(ha::group::Profile::new()).await?.leave().await?;
            sleep(SECOND / 10).await;
        },
    }
}

/// Stops a service with a running handler. `part` is its other part.
async fn stop<E: From<Error> + fmt::Debug>(
    part: impl AsyncFnOnce(Coordinator) -> Result<(), E>,
    spawns_worker: bool,
) -> Result<(), E> {
    let cluster = Cluster::new();
    let other = cluster.connect("other").await?;
    let _taken = (other.election("taken")?.campaign().await?, other.slots("taken", 1)?.acquire().await?);
    let node = cluster.connect("a").await?;
    let mails = node.work_set("mails")?;
    mails.add("1", &()).await?;
    let has_finished = Arc::new(AtomicBool::new(false));
    let state = (node.clone(), Arc::clone(&has_finished));
    let send = |(node, has_finished): (Coordinator, Arc<AtomicBool>), _| async move {
        sleep(SECOND).await;
        let stopping = node.clone();
        tokio::spawn(async move { stopping.shutdown(HOUR).await });
        sleep(SECOND).await;
        // A handler still gets its `Closed`, or the shutdown would wait for it in vain.
        node.election("taken")?.campaign().await.unwrap_err();
        has_finished.store(true, Ordering::Relaxed);
        Ok(())
    };
    let worker = Box::pin(async move { mails.run_with(1, state, send).await });
    let worker = async {
        if spawns_worker { tokio::spawn(worker).await.unwrap() } else { worker.await }.map_err(E::from)
    };
    let ended = node.run(async { tokio::try_join!(Box::pin(part(node.clone())), worker) }).await;
    assert!(ended.is_err() || has_finished.load(Ordering::Relaxed), "the handler was cut short");
    ended
}

#[tokio::test(start_paused = true)]
async fn each_clean_stop_succeeds_with_any_error_type_and_any_part() {
    for which in 0..500 {
        let with_anyhow = async |node| own_part(node, which).await.context("cannot serve");
        Box::pin(stop(with_anyhow, false)).await.unwrap();
        Box::pin(stop::<AppError>(async |node| Ok(own_part(node, which).await?), false)).await.unwrap();
    }
    for which in 0..8 {
        Box::pin(stop::<Opaque>(async |node| Ok(own_part(node, which).await?), false)).await.unwrap();
        let spawned = async |node| Ok(tokio::spawn(Box::pin(own_part(node, which))).await.unwrap()?);
        Box::pin(stop::<AppError>(spawned, true)).await.unwrap();
        let served = async |node: Coordinator| node.serve(Box::pin(own_part(node.clone(), which))).await;
        Box::pin(stop(served, false)).await.unwrap();
    }
}

#[tokio::test(start_paused = true)]
async fn another_error_during_a_stop_still_fails() {
    let flush = async |node: Coordinator| {
        node.shutting_down().await;
        Err(anyhow::anyhow!("cannot flush: the file is closed"))
    };
    assert!(Box::pin(stop(flush, false)).await.unwrap_err().to_string().contains("cannot flush"));
    Box::pin(stop(async |_| pending::<anyhow::Result<()>>().await, false)).await.unwrap();
}
