//! The list of problems: each cause shows while it lasts, and no longer.
//!
//! The scenarios of `hactl` have the causes that need a frozen process or an earlier release.

use std::time::Duration;

use futures_util::stream;
use ha_core::Coordinator;
use ha_core::group::Profile;
use ha_core::inspect::{Cause, TaskInfo, TaskState};
use ha_core::job::Schedule;
use ha_core::spi::Collection;
use ha_core::steer::Answer;
use ha_core::work_set::{DeadLetterFilter, Item, OnDeadLetter, Retry};
use tokio::sync::mpsc;

use crate::cases::common::{COLLECTIONS, COMMITS, EXPIRE, counted_node, script_commits};
use crate::faults::{CommitFault, Fault};
use crate::fixtures::{Context, HOUR, Ledger, WallClock, Worker, name, queued};
use crate::verbs::Verbs;

crate::case::cases! {
    "problems";
    of_an_election { guarantee: "G339", needs: [COLLECTIONS] }
    of_a_work_set { guarantee: "G339", needs: [COLLECTIONS] }
    a_busy_or_drained_worker_is_not_idle { guarantee: "G339", needs: [COLLECTIONS] }
    of_a_job { guarantee: "G339", needs: [COLLECTIONS] }
    of_a_lock_a_group_and_partitions { guarantee: "G339", needs: [COLLECTIONS] }
    a_corrupt_record_hides_no_other_problem { guarantee: "G339", needs: [COLLECTIONS] }
    a_report_follows_the_tasks_and_is_written_only_after_a_change {
        guarantee: "G340", needs: [COLLECTIONS, EXPIRE]
    }
    a_report_that_is_lost_or_late_ends_as_the_newest { guarantee: "G340", needs: [COMMITS] }
}

/// Waits until the problems are `expected`: the cause of each one, and words of its message.
async fn shows(cx: &Context, reader: &Coordinator, expected: &[(Cause, &str)]) {
    let is_so = async || {
        let mut found = reader.inspect().problems().await.unwrap().found.problems;
        // A new store holds back grants at first.
        found.retain(|problem| problem.cause != Cause::Recovering);
        let mut pairs = found.iter().zip(expected);
        found.len() == expected.len()
            && pairs.all(|(it, (cause, words))| it.cause == *cause && it.to_string().contains(words))
    };
    cx.until(&format!("the problems are {expected:?}"), 20, is_so).await;
}

async fn of_an_election(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let node = clock.node(&cx, "a").await;
    let lead = async || node.election("e").unwrap().campaign().await.unwrap();
    lead().await.resign().await.unwrap();
    shows(&cx, &node, &[(Cause::Vacant, "a has resigned")]).await;
    assert!(node.inspect().problems().await.unwrap().found.is_well());
    for _ in 0..3 {
        lead().await.fail("exit code 3").await.unwrap();
    }
    shows(&cx, &node, &[(Cause::NoLeader, r#"election "e" has no leader: a has failed (exit code 3)"#)])
        .await;
    let problems = node.inspect().problems().await.unwrap().found;
    assert!(!problems.is_well());
    assert!(problems.to_string().contains(r#"cause="no-leader",severity="critical"} 1"#), "{problems}");
    let _leadership = lead().await;
    shows(&cx, &node, &[(Cause::Unstable, "exit code 3")]).await;
    clock.advance(Duration::from_secs(60));
    shows(&cx, &node, &[]).await;
}

async fn of_a_work_set(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let node = clock.node(&cx, "a").await;
    let retry = Retry::default().max_failures(4).backoff(HOUR).backoff_max(HOUR);
    let work = node.work_set::<u8>("w").unwrap().retry(retry);
    let fail = async |reason| work.next(1).await.unwrap().remove(0).fail(reason).await.unwrap().is_applied();
    assert!(work.add("item", &0).await.unwrap().is_new());
    shows(&cx, &node, &[(Cause::NoWorker, "1 open item")]).await;
    assert!(fail("first").await);
    shows(&cx, &node, &[]).await;
    for _ in 0..2 {
        clock.advance(HOUR * 2);
        shows(&cx, &node, &[(Cause::Behind, "1 ready item"), (Cause::Unclaimed, "1 idle worker")]).await;
        assert!(fail("no route to host").await);
    }
    shows(&cx, &node, &[(Cause::Retrying, "failed 3 times, item: no route to host")]).await;
    clock.advance(HOUR * 2);
    assert!(fail("gave up").await);
    shows(&cx, &node, &[(Cause::DeadLetters, "such as item: gave up")]).await;
    assert_eq!(node.steer().pause("w").await.unwrap(), Answer::Done);
    assert_eq!(work.redrive_dead_letters(&DeadLetterFilter::new()).await.unwrap(), 1);
    clock.advance(HOUR);
    let paused = (Cause::Paused, "1 ready item");
    shows(&cx, &node, &[paused]).await;
    // Items that wait for their key count as open.
    let keyed = node.work_set::<u8>("keyed").unwrap();
    keyed.enable_keys(OnDeadLetter::Block).await.unwrap();
    keyed.add_all(["1", "2", "3"].map(|id| Item::new(id, 0).key("shop"))).await.unwrap();
    shows(&cx, &node, &[(Cause::NoWorker, "3 open items"), paused]).await;
}

async fn a_busy_or_drained_worker_is_not_idle(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let node = clock.node(&cx, "a").await;
    let work = node.work_set::<u8>("w").unwrap();
    work.add_all(["1", "2"].map(|id| Item::new(id, 0))).await.unwrap();
    let claim = work.next(1).await.unwrap().remove(0);
    clock.advance(Duration::from_secs(40));
    shows(&cx, &node, &[]).await;
    drop(claim);
    shows(&cx, &node, &[(Cause::Unclaimed, "see the log of a")]).await;
    assert_eq!(node.steer().drain("a").await.unwrap(), Answer::Done);
    shows(&cx, &node, &[]).await;
}

async fn of_a_job(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let node = clock.node(&cx, "a").await;
    let job = node.job("j", Schedule::every(HOUR).unwrap()).unwrap();
    job.next().await.unwrap().fail("no such table").await.unwrap();
    let failed = (Cause::Failed, "on a: no such table");
    shows(&cx, &node, &[failed]).await;
    clock.advance(HOUR + HOUR / 2);
    shows(&cx, &node, &[(Cause::Overdue, "no node has the job"), failed]).await;
    let run = job.next().await.unwrap();
    clock.advance(HOUR);
    shows(&cx, &node, &[failed, (Cause::Overrunning, "still runs on a")]).await;
    run.finish().await.unwrap();
    drop(job.next().await.unwrap());
    shows(&cx, &node, &[(Cause::CutShort, "on a")]).await;
    clock.advance(HOUR);
    job.begin_if_due().await.unwrap().unwrap().finish().await.unwrap();
    // A crontab may come at any time in the next interval.
    clock.advance(HOUR);
    shows(&cx, &node, &[]).await;
    clock.advance(HOUR);
    shows(&cx, &node, &[(Cause::Overdue, "")]).await;
}

async fn of_a_lock_a_group_and_partitions(cx: Context) {
    let clock = WallClock::new(&cx).await;
    let (a, b) = (clock.node(&cx, "a").await, clock.node(&cx, "b").await);
    let (guard, mutex) = (a.mutex("m").unwrap().acquire().await.unwrap(), b.mutex("m").unwrap());
    let waiter = tokio::spawn(async move { drop(mutex.acquire().await) });
    queued(&cx, &*cx.observer().await, "m", 2).await;
    shows(&cx, &a, &[]).await;
    clock.advance(Duration::from_secs(300));
    shows(&cx, &a, &[(Cause::LongWait, "keeps b waiting; a holds it")]).await;
    guard.release().await.unwrap();
    waiter.await.unwrap();

    let member = b.group("g").unwrap().join(Profile::new().ready(false).state("loading")).await.unwrap();
    shows(&cx, &a, &[(Cause::NotReady, "b: loading")]).await;
    let _other = a.group("g").unwrap().join(Profile::new()).await.unwrap();
    shows(&cx, &a, &[(Cause::PartlyReady, "1 of 2 members")]).await;
    member.set_ready(true).await.unwrap();

    let ledger = Ledger::new();
    let worker = Worker::start(&ledger, &b, b.partitions("p", 2).unwrap());
    ledger.until(&cx, ["b"], [2]).await;
    shows(&cx, &a, &[]).await;
    assert_eq!(a.steer().drain("b").await.unwrap(), Answer::Done);
    shows(&cx, &a, &[(Cause::NoneRunning, "none of them runs"), (Cause::Incomplete, "2 of 2")]).await;
    worker.stop().await;
    shows(&cx, &a, &[(Cause::NoMember, "none of them runs")]).await;
}

async fn a_corrupt_record_hides_no_other_problem(cx: Context) {
    let node = cx.node("a").await;
    let leader = Collection::parse(&["election", "e", "record"]).unwrap().key(name("leader"));
    cx.session().await.put(&leader, "?").await;
    assert!(node.work_set("w").unwrap().add("item", &0).await.unwrap().is_new());
    shows(&cx, &node, &[(Cause::Unreadable, "leader"), (Cause::NoWorker, "")]).await;
}

async fn a_report_follows_the_tasks_and_is_written_only_after_a_change(cx: Context) {
    let ((node, requests), operator) = (counted_node(&cx, "a").await, cx.operator().await);
    let states = [TaskState::Failing, TaskState::Restarted, TaskState::Unfit, TaskState::HeldBack];
    let ((tasks, mut changes), reporter) = (mpsc::unbounded_channel(), node.clone());
    let changes = stream::poll_fn(move |cx| changes.poll_recv(cx));
    let reporting = tokio::spawn(async move { reporter.report_tasks(changes).await });
    tasks.send(states.map(|it| TaskInfo::new("bot", it).because("exit 3")).to_vec()).unwrap();
    let causes = [Cause::Failing, Cause::Restarted, Cause::Unfit, Cause::HeldBack];
    shows(&cx, &operator, &causes.map(|cause| (cause, "bot: exit 3"))).await;

    let stalled = vec![TaskInfo::new("packs", TaskState::Stalled)];
    tasks.send(stalled.clone()).unwrap();
    shows(&cx, &operator, &[(Cause::Stalled, r#"node "a" is stalled at packs"#)]).await;
    let before = requests.others();
    tasks.send(stalled).unwrap();
    drop(tasks);
    tokio::time::sleep(Duration::from_millis(1_200)).await;
    assert_eq!(requests.others(), before, "an unchanged report is written again");

    let entries = async || cx.observer().await.all(&Collection::parse(&["_ha", "nodes", "a"]).unwrap()).await;
    let first = entries().await[1].owner().unwrap().clone();
    cx.inject(Fault::Expire(first.clone())).await;
    let is_renewed = async || entries().await.get(1).is_some_and(|report| report.owner() != Some(&first));
    cx.until("the next session reports", 100, is_renewed).await;
    node.shutdown(cx.ttl() * 10).await.unwrap();
    reporting.await.unwrap().unwrap();
    shows(&cx, &operator, &[]).await;
}

async fn a_report_that_is_lost_or_late_ends_as_the_newest(cx: Context) {
    let ((tasks, mut changes), node) = (mpsc::unbounded_channel(), cx.node("a").await);
    let changes = stream::poll_fn(move |cx| changes.poll_recv(cx));
    let reporting = tokio::spawn(async move { node.report_tasks(changes).await });
    let (observer, entries) = (cx.observer().await, Collection::parse(&["_ha", "nodes", "a"]).unwrap());
    let stores = async |reason: &str| {
        let report = observer.all(&entries).await.into_iter().nth(1);
        report.is_some_and(|report| String::from_utf8_lossy(report.value()).contains(reason))
    };
    let late = CommitFault::Delay(cx.ttl() / 2);
    for (round, fault) in [CommitFault::LoseRequest, CommitFault::LoseReply, late].into_iter().enumerate() {
        script_commits(&cx, "a", &[fault]).await;
        let newest = format!("newest {round}");
        for reason in ["older", &newest] {
            tasks.send(vec![TaskInfo::new("bot", TaskState::Failing).because(reason)]).unwrap();
            // Just over the interval of writes, so that the newest report meets the faulty write.
            tokio::time::sleep(Duration::from_millis(1_010)).await;
        }
        cx.until("the newest report is stored", 100, async || stores(&newest).await).await;
    }
    tokio::time::sleep(cx.ttl() / 2).await;
    assert!(stores("newest 2").await, "a late write has replaced the newest report");
    reporting.abort();
}
