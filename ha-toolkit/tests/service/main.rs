//! A service with several recipes: failures of its handlers, its shutdown, and its own tests.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]

mod acquire;
mod election;
mod errors;
mod ordinary;
mod run;
mod waiting;

use std::future::pending;
use std::io;
use std::sync::Mutex;
use std::time::Duration;

use ha::election::TermEnd;
use ha::job::{Occurrence, Schedule};
use ha::spi::Txn;
use ha::testing::Cluster;
use ha::work_set::{Attempt, Item, Retry, Settled, Status};
use ha::{ErrorKind, Failure, Grant, Heartbeat};
use tokio::time::{Instant, sleep, timeout};

const SECOND: Duration = Duration::from_secs(1);
const HOUR: Duration = Duration::from_secs(3_600);

/// Polls `run` for `span`, and requires that it does not return.
async fn for_a_while<T: std::fmt::Debug>(span: Duration, run: impl Future<Output = T>) {
    timeout(span, Box::pin(run)).await.unwrap_err();
}

#[tokio::test(start_paused = true)]
async fn an_hourly_job_runs_three_times_in_three_hours_on_two_nodes() {
    for schedule in [Schedule::every(HOUR).unwrap(), Schedule::cron("@hourly", "UTC").unwrap()] {
        let (cluster, runs) = (Cluster::new(), Mutex::new(Vec::new()));
        let nodes = [cluster.connect("a").await.unwrap(), cluster.connect("b").await.unwrap()];
        let [a, b] = nodes.each_ref().map(|node| node.job("report", schedule.clone()).unwrap());
        let report = async |runs: &Mutex<Vec<_>>, run: Occurrence| {
            runs.lock().unwrap().push(run.due().to_string()[11..16].to_owned());
            Ok(())
        };
        let both =
            async { tokio::join!(Box::pin(a.run_with(&runs, report)), Box::pin(b.run_with(&runs, report))) };
        for_a_while(3 * HOUR, both).await;
        assert_eq!(*runs.lock().unwrap(), ["00:00", "01:00", "02:00"]);
        assert_eq!(&cluster.now().to_string()[..16], "2024-01-01T03:00");
    }
}

#[tokio::test(start_paused = true)]
async fn delays_and_retries_of_items_follow_the_paused_clock() {
    let node = Cluster::new().connect("a").await.unwrap();
    let mails = node.work_set("mails").unwrap().retry(Retry::default().max_failures(12));
    mails.add_all([Item::new("1", ()).after(HOUR)]).await.unwrap();
    let began = Instant::now();
    tokio::select! {
        ended = mails.run_with(1, (), async |(), _| Err::<(), _>("down".into())) => panic!("{ended:?}"),
        status = mails.wait_for("1") => assert_eq!(status.unwrap(), Some(Status::Dead("down".into()))),
    }
    assert!((HOUR + 600 * SECOND..2 * HOUR).contains(&began.elapsed()), "{:?}", began.elapsed());
}

#[tokio::test(start_paused = true)]
async fn a_crashed_node_is_replaced_after_its_ttl() {
    let cluster = Cluster::new();
    let (a, b) = (cluster.connect("a").await.unwrap(), cluster.connect("b").await.unwrap());
    let (old, crashed) = (a.election("timers").unwrap().campaign().await.unwrap(), Instant::now());
    cluster.crash("a");
    old.lost().await;
    let token = old.token();
    drop((old, a));
    assert!(b.election("timers").unwrap().campaign().await.unwrap().token() > token);
    assert!((9 * SECOND..11 * SECOND).contains(&crashed.elapsed()), "{:?}", crashed.elapsed());
    cluster.connect("a").await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_guard_that_is_dropped_right_after_a_crash_releases_nothing() {
    let cluster = Cluster::new();
    let (a, b) = (cluster.connect("a").await.unwrap(), cluster.connect("b").await.unwrap());
    let guard = a.mutex("deploy").unwrap().acquire().await.unwrap();
    cluster.crash("a");
    drop(guard);
    for_a_while(9 * SECOND, b.mutex("deploy").unwrap().acquire()).await;
    let restarted = cluster.connect("a").await.unwrap();
    assert!(restarted.mutex("deploy").unwrap().try_acquire().await.unwrap().is_some());
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_is_cut_off_stops_first_and_returns_when_healed() {
    let cluster = Cluster::new();
    let (a, b) = (cluster.connect("a").await.unwrap(), cluster.connect("b").await.unwrap());
    let (on_a, on_b) = (a.election("timers").unwrap(), b.election("timers").unwrap());
    let (old, cut) = (on_a.campaign().await.unwrap(), Instant::now());
    cluster.cut("a");
    let new = timeout(HOUR, on_b.campaign()).await.unwrap().unwrap();
    assert!(!old.is_valid() && new.token() > old.token());
    assert_eq!(cut.elapsed().as_secs(), 10);
    drop((old, new));
    for_a_while(60 * SECOND, on_a.campaign()).await;
    cluster.heal("a");
    assert!(timeout(10 * SECOND, on_a.campaign()).await.unwrap().unwrap().is_valid());
}

#[tokio::test(start_paused = true)]
async fn a_short_cut_costs_no_grant_and_an_expiry_frees_it_at_once() {
    let cluster = Cluster::new();
    let (a, b) = (cluster.connect("a").await.unwrap(), cluster.connect("b").await.unwrap());
    let old = a.mutex("deploy").unwrap().acquire().await.unwrap();
    cluster.cut("a");
    sleep(5 * SECOND).await;
    cluster.heal("a");
    for_a_while(60 * SECOND, old.lost()).await;
    cluster.expire("a");
    assert!(b.mutex("deploy").unwrap().try_acquire().await.unwrap().is_some());
    timeout(SECOND, old.lost()).await.unwrap();
    assert!(a.mutex("other").unwrap().acquire_timeout(10 * SECOND).await.unwrap().is_valid());
}

#[tokio::test]
#[should_panic = "cannot cut off \"A\": the cluster has no such node"]
async fn a_fault_of_an_unknown_node_fails_the_test() {
    let cluster = Cluster::new();
    let _node = cluster.connect("a").await.unwrap();
    cluster.cut("A");
}

#[tokio::test(start_paused = true)]
async fn a_shutdown_after_a_failed_join_hands_everything_over() {
    let cluster = Cluster::new();
    let (a, b) = (cluster.connect("a").await.unwrap(), cluster.connect("b").await.unwrap());
    let (election, mails) = (a.election("timers").unwrap(), a.work_set("mails").unwrap());
    assert!(mails.add("1", &()).await.unwrap().is_new());
    let server = async {
        sleep(SECOND).await;
        Err(io::Error::other("port in use"))
    };
    let ended = tokio::try_join!(
        Box::pin(election.run_with((), |(), _| pending())),
        Box::pin(mails.run_with(1, (), |(), _| pending::<Result<(), Failure>>())),
        a.serve(server),
    );
    assert_eq!(ended.and(a.shutdown(5 * SECOND).await).unwrap_err().kind(), ErrorKind::ServerFailed);
    cluster.crash("a"); // The process exits.
    drop(timeout(SECOND, b.election("timers").unwrap().campaign()).await.unwrap().unwrap());
    assert_eq!(b.work_set::<()>("mails").unwrap().claim(1).await.unwrap()[0].abandonments(), 0);
}

#[tokio::test(start_paused = true)]
async fn a_leader_that_fails_hands_over_and_its_reason_is_stored() {
    let cluster = Cluster::new();
    let (a, b) = (cluster.connect("a").await.unwrap(), cluster.connect("b").await.unwrap());
    let (failing, healthy) = (a.election("timers").unwrap(), b.election("timers").unwrap());
    let fail = async |(), _| {
        sleep(SECOND).await;
        Err("no database".into())
    };
    let later = async {
        sleep(SECOND / 2).await;
        healthy.run_with((), |(), _| pending()).await
    };
    let check = async {
        sleep(HOUR).await;
        b.inspect().election("timers").await.unwrap().found.unwrap()
    };
    let info = tokio::select! {
        ended = failing.run_with((), fail) => panic!("{ended:?}"),
        ended = later => panic!("{ended:?}"),
        info = check => info,
    };
    let terms: Vec<_> =
        info.terms.iter().map(|term| (&*term.node, term.end, term.reason.as_deref())).collect();
    assert_eq!(terms, [("b", TermEnd::Ongoing, None), ("a", TermEnd::Failed, Some("no database"))]);
    assert_eq!(info.candidates.iter().filter(|candidate| candidate.node == "a").count(), 1);
}

/// A handler that fails at once, by an error and by a panic in turn.
async fn crash_loop(calls: &Mutex<Vec<(Instant, Grant)>>, grant: Grant) -> Result<(), Failure> {
    let mut calls = calls.lock().unwrap();
    assert!(calls.iter().all(|(_, earlier)| !earlier.is_valid() && earlier.token() < grant.token()));
    calls.push((Instant::now(), grant));
    let panics = calls.len().is_multiple_of(2);
    drop(calls);
    assert!(!panics, "on purpose");
    Err("on purpose".into())
}

#[tokio::test(start_paused = true)]
async fn work_that_fails_is_restarted_with_a_new_grant_after_growing_pauses() {
    let node = Cluster::new().connect("a").await.unwrap();
    let (election, slots) = (node.election("e").unwrap(), node.slots("s", 1).unwrap());
    let (partitions, calls) = (node.partitions("p", 1).unwrap(), [(); 3].map(|()| Mutex::default()));
    let service = async {
        tokio::try_join!(
            Box::pin(election.run_with(&calls[0], crash_loop)),
            Box::pin(slots.run_with(&calls[1], |calls, _, grant| crash_loop(calls, grant))),
            Box::pin(partitions.run_with(&calls[2], |calls, _, grant| crash_loop(calls, grant))),
        )
    };
    for_a_while(300 * SECOND, service).await;
    for calls in calls.map(|calls| calls.into_inner().unwrap()) {
        let pauses: Vec<_> = calls.windows(2).map(|pair| pair[1].0 - pair[0].0).collect();
        assert!((8..=12).contains(&pauses.len()), "{pauses:?}");
        assert!(pauses[0] < 2 * SECOND && (40 * SECOND..80 * SECOND).contains(&pauses[7]), "{pauses:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_slot_is_taken_again_after_a_loss_and_its_handler_is_dropped_first() {
    let (heartbeat, grants) = (Heartbeat::new(10 * SECOND).unwrap(), Mutex::new(Vec::new()));
    let node = Cluster::new().builder("a").heartbeat(heartbeat.clone()).connect().await.unwrap();
    let slots = node.slots("regions", 1).unwrap();
    let alone = tokio::sync::Mutex::new(());
    let collect = slots.run_with((), |(), _, grant| async {
        let _alone = alone.try_lock().unwrap();
        grants.lock().unwrap().push(grant);
        pending().await
    });
    let recover = async {
        sleep(30 * SECOND).await;
        for _ in 0..5 {
            heartbeat.feed();
            sleep(SECOND).await;
        }
    };
    tokio::select! {
        ended = collect => panic!("{ended:?}"),
        () = recover => assert_eq!(grants.lock().unwrap().len(), 2),
    }
}

#[tokio::test(start_paused = true)]
async fn a_shutdown_ends_the_pause_after_a_failure() {
    let node = Cluster::new().connect("a").await.unwrap();
    let (election, began) = (node.election("timers").unwrap(), Instant::now());
    let stop = async {
        sleep(HOUR).await;
        node.shutdown(HOUR).await
    };
    let failing = Box::pin(election.run_with((), async |(), _| Err("down".into())));
    tokio::try_join!(failing, node.shutdown_on_signal(HOUR), stop).unwrap();
    assert!(began.elapsed() < HOUR + SECOND);
}

#[tokio::test(start_paused = true)]
async fn a_server_that_does_not_stop_is_dropped_shortly_before_the_deadline() {
    let (node, began) = (Cluster::new().connect("a").await.unwrap(), Instant::now());
    tokio::try_join!(node.serve(pending::<io::Result<()>>()), node.shutdown(30 * SECOND)).unwrap();
    assert_eq!(began.elapsed().as_secs(), 29);
}

#[tokio::test(start_paused = true)]
async fn a_server_finishes_its_requests_also_while_the_node_has_no_session() {
    let hung = Heartbeat::new(SECOND).unwrap();
    let node = Cluster::new().builder("a").heartbeat(hung).connect().await.unwrap();
    sleep(10 * SECOND).await;
    assert_eq!(node.health().session, None);
    let (mut has_finished, began) = (false, Instant::now());
    let server = async {
        node.shutting_down().await;
        sleep(5 * SECOND).await;
        has_finished = true;
        io::Result::Ok(())
    };
    tokio::try_join!(node.serve(server), node.shutdown(30 * SECOND)).unwrap();
    assert!(has_finished && began.elapsed().as_secs() == 5);
}

#[tokio::test(start_paused = true)]
async fn the_error_of_a_server_is_reported_and_holds_up_no_shutdown() {
    let (node, began) = (Cluster::new().connect("a").await.unwrap(), Instant::now());
    let error = node.serve(async { Err(io::Error::other("port in use")) }).await.unwrap_err();
    assert_eq!(error.kind(), ErrorKind::ServerFailed);
    assert_eq!(format!("{error:?}"), "cannot serve requests: server failed, port in use");
    node.shutdown(HOUR).await.unwrap();
    assert!(began.elapsed() < SECOND);
}

#[tokio::test(start_paused = true)]
async fn a_guard_that_the_caller_of_run_holds_does_not_delay_the_shutdown() {
    let (node, began) = (Cluster::new().connect("a").await.unwrap(), Instant::now());
    let leader = async {
        let _guard = node.mutex("deploy")?.acquire().await?;
        node.election("timers")?.run(|_| pending::<()>()).await
    };
    let stop = async {
        sleep(SECOND).await;
        node.shutdown(HOUR).await
    };
    let (ran, stopped) = tokio::join!(Box::pin(leader), stop);
    assert_eq!((ran.unwrap_err().kind(), stopped.is_ok()), (ErrorKind::Closed, true));
    assert!(began.elapsed() < 2 * SECOND);
}

#[tokio::test]
async fn a_built_attempt_acts_like_a_claimed_one_and_stores_nothing() {
    let node = Cluster::new().connect("a").await.unwrap();
    let mails = node.work_set("mails").unwrap();
    let attempt = Attempt::for_test(&mails, Item::new("17", 1).header("trace", "t")).unwrap();
    let later = Attempt::for_test(&mails, Item::new("17", 1)).unwrap().with_failures(2).with_abandonments(1);
    assert_eq!((attempt.id(), attempt.number(), &*attempt.headers()["trace"]), ("17", 1, "t"));
    assert_eq!((later.number(), later.failures(), later.abandonments()), (4, 2, 1));
    assert!(later.token() > attempt.token());

    let note = node.store().documents::<u32>("notes").unwrap().entries().key("17").unwrap();
    assert!(node.store().commit(attempt.fence(Txn::new().create(note, "1"))).await.unwrap().is_committed());
    assert_eq!(attempt.extend(HOUR).await.unwrap(), Settled::Applied);
    assert!(mails.get("17").await.unwrap().is_none());

    node.shutdown(SECOND).await.unwrap();
    assert!(!attempt.is_valid());
    assert_eq!(attempt.extend(HOUR).await.unwrap(), Settled::Stale);
}
