//! `Coordinator::run` hands everything over, however the service ends.

use std::future::pending;
use std::sync::atomic::{AtomicBool, Ordering};

use ha::testing::Cluster;
use ha::{Coordinator, Error, ErrorKind};
use tokio::time::{Instant, sleep, timeout};

use crate::{HOUR, SECOND};

async fn lead(node: &Coordinator) -> Result<(), Error> {
    Box::pin(node.election("timers")?.run_with((), |(), _| pending())).await
}

/// The process of `a` exits, and must have left nothing to expire.
async fn assert_handed_over(cluster: &Cluster) {
    cluster.crash("a");
    let b = cluster.connect("b").await.unwrap();
    drop(timeout(SECOND, b.election("timers").unwrap().campaign()).await.unwrap().unwrap());
    timeout(SECOND, cluster.connect("a")).await.unwrap().unwrap();
}

async fn stop_soon(node: &Coordinator) {
    sleep(SECOND).await;
    node.shutdown(HOUR).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_service_that_returns_its_guard_hands_over() {
    let cluster = Cluster::new();
    let a = cluster.connect("a").await.unwrap();
    a.run(a.election("timers").unwrap().campaign()).await.unwrap();
    assert_handed_over(&cluster).await;
}

#[tokio::test(start_paused = true)]
async fn a_service_that_fails_hands_over_and_keeps_its_error() {
    let cluster = Cluster::new();
    let a = cluster.connect("a").await.unwrap();
    let service = async {
        timeout(SECOND, lead(&a)).await??;
        Ok::<_, Box<dyn std::error::Error>>(())
    };
    assert!(a.run(service).await.unwrap_err().is::<tokio::time::error::Elapsed>());
    assert_handed_over(&cluster).await;
}

#[tokio::test(start_paused = true)]
async fn a_service_that_panics_hands_over_first() {
    let cluster = Cluster::new();
    let a = cluster.connect("a").await.unwrap();
    let node = a.clone();
    let task =
        tokio::spawn(async move { node.run(async { timeout(SECOND, lead(&node)).await.unwrap() }).await });
    assert!(task.await.unwrap_err().is_panic());
    assert_handed_over(&cluster).await;
}

#[tokio::test(start_paused = true)]
async fn a_shutdown_lets_handlers_finish_and_then_drops_an_endless_part() {
    let a = Cluster::new().connect("a").await.unwrap();
    let mails = a.work_set("mails").unwrap();
    mails.add("1", &()).await.unwrap();
    let is_sent = AtomicBool::new(false);
    let send = async |is_sent: &AtomicBool, _| {
        sleep(5 * SECOND).await;
        is_sent.store(true, Ordering::Relaxed);
        Ok(())
    };
    let endless = async {
        let _guard = a.mutex("deploy")?.acquire().await?;
        pending::<Result<(), Error>>().await
    };
    let service = Box::pin(async { tokio::try_join!(mails.run_with(1, &is_sent, send), endless) });
    let began = Instant::now();
    tokio::join!(a.run(service), stop_soon(&a)).0.unwrap();
    assert!(is_sent.into_inner());
    assert_eq!(began.elapsed().as_secs(), 5);
}

#[tokio::test(start_paused = true)]
async fn a_campaign_that_a_shutdown_ends_is_no_error() {
    let cluster = Cluster::new();
    let leader = cluster.connect("leader").await.unwrap();
    let _leadership = leader.election("timers").unwrap().campaign().await.unwrap();
    let a = cluster.connect("a").await.unwrap();
    // The server keeps the shutdown in its first phase, so the service sees the `Closed`.
    let server = a.serve(async {
        sleep(5 * SECOND).await;
        Ok::<_, Error>(())
    });
    let service = async { Ok::<_, Box<dyn std::error::Error>>(a.election("timers")?.campaign().await?) };
    tokio::join!(a.run(service), server, stop_soon(&a)).0.unwrap();

    // The same error of another node is one.
    let b = cluster.connect("b").await.unwrap();
    let ended = b.run(a.election("timers").unwrap().campaign()).await;
    assert_eq!(ended.unwrap_err().kind(), ErrorKind::Closed);
}

#[tokio::test(start_paused = true)]
async fn a_guard_outside_the_service_is_named_at_the_deadline() {
    let a = Cluster::new().connect("a").await.unwrap();
    let _guard = a.mutex("deploy").unwrap().acquire().await.unwrap();
    let began = Instant::now();
    let error = a.run_with_deadline(3 * SECOND, async { Ok::<_, Error>(()) }).await.unwrap_err();
    assert_eq!((error.kind(), began.elapsed().as_secs()), (ErrorKind::Timeout, 3));
    assert!(error.to_string().contains("deploy"), "{error}");
}
