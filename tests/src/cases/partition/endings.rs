//! Work that returns or panics, the last member that leaves, and partitions that are deleted.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use ha_core::group::Status;
use ha_core::spi::{Collection, Session, Txn};
use ha_core::steer::Answer;
use ha_core::{Coordinator, Event, Events};

use super::{NAME, partitions, work};
use crate::cases::common::{COMMITS, panic_quietly, script_commits};
use crate::faults::CommitFault;
use crate::fixtures::{Context, Ledger, Stopwatch, Worker, name};
use crate::verbs::Verbs;

crate::case::cases! {
    "partitions_ending";
    work_that_returns_or_panics_is_restarted_after_growing_pauses { guarantee: "G288" }
    a_partition_moves_during_its_pause { guarantee: "G288" }
    work_that_returns_is_reported_and_restarted { guarantee: "G287" }
    a_panic_is_reported_and_gives_all_partitions_up { guarantee: "G287" }
    partitions_without_a_member_have_no_owner { guarantee: "G303" }
    deleted_partitions_leave_nothing_and_their_tokens_go_on { guarantee: "G289" }
    more_entries_than_fit_into_a_transaction_are_deleted { guarantee: "G289" }
    partitions_whose_tokens_would_go_back_are_kept { guarantee: "G289" }
    partitions_in_use_are_not_deleted { guarantee: "G290" }
    a_member_that_overtakes_a_deletion_loses_nothing { guarantee: "G290", needs: [COMMITS] }
}

/// Waits for a report of work that has ended. Returns its partition, and whether it panicked.
async fn next_ending(cx: &Context, events: &mut Events) -> (u32, bool) {
    loop {
        let event = cx.within("the end of the work is reported", 30, events.next()).await.unwrap();
        if let Event::PartitionWorkEnded { name, partition, panicked, .. } = event {
            assert_eq!(name, NAME);
            return (partition, panicked);
        }
    }
}

async fn work_that_returns_or_panics_is_restarted_after_growing_pauses(cx: Context) {
    let (ledger, node, watch) = (Ledger::new(), cx.node("node").await, Stopwatch::start());
    let (mut events, calls) = (node.events(), AtomicU32::new(0));
    let restarting = partitions(&node, 2).restart_work(Duration::from_millis(40));
    let _worker = Worker::busy(&ledger, &node, restarting, move |partition| {
        let call = (partition.id() == 1).then(|| calls.fetch_add(1, Ordering::Relaxed));
        if call == Some(0) {
            panic_quietly();
        }
        async move {
            match call {
                Some(1) => {}
                Some(2) => panic_quietly(),
                _ => partition.revoked().await,
            }
        }
    });
    for panicked in [true, false, true] {
        assert_eq!(next_ending(&cx, &mut events).await, (1, panicked));
    }
    // The ledger checks that each start has a larger token.
    ledger.until(&cx, ["node"], [2]).await;
    assert_eq!(ledger.starts(), 1 + 4, "the other partition goes on");
    assert!(watch.elapsed() >= Duration::from_millis(40 + 80 + 160) * 3 / 4, "the pauses must double");
}

async fn a_partition_moves_during_its_pause(cx: Context) {
    let (ledger, a, b) = (Ledger::new(), cx.node("a").await, cx.node("b").await);
    let mut events = a.events();
    let _a = Worker::busy(&ledger, &a, partitions(&a, 2).restart_work(Duration::MAX), |_| async {});
    next_ending(&cx, &mut events).await;
    next_ending(&cx, &mut events).await;
    let _b = work(&ledger, &b, 2);
    ledger.until(&cx, ["a", "b"], [0, 1]).await;
    assert_eq!(ledger.starts(), 3);
}

async fn work_that_returns_is_reported_and_restarted(cx: Context) {
    let node = cx.node("node").await;
    let (mut events, shards) = (node.events(), partitions(&node, 2));
    let (sender, mut grants_of_work) = tokio::sync::mpsc::unbounded_channel();
    let run = tokio::spawn(async move {
        let mut has_returned = false;
        let work = shards.run(|partition, grant| {
            sender.send(grant).unwrap();
            let returns = partition.id() == 1 && !has_returned;
            has_returned |= returns;
            async move {
                if !returns {
                    partition.revoked().await;
                }
            }
        });
        work.await
    });
    assert_eq!(next_ending(&cx, &mut events).await, (1, false));
    let grants = [grants_of_work.recv().await.unwrap(), grants_of_work.recv().await.unwrap()];
    let again = cx.within("the work is called again", 30, grants_of_work.recv()).await.unwrap();
    assert!(grants.iter().all(|earlier| earlier.token() < again.token()));
    partitions(&node, 2).group().set_status("node", Status::Drained).await.unwrap();
    cx.assert_until("both are released", 30, async || !grants.iter().any(ha_core::Grant::is_valid)).await;
    node.shutdown(cx.ttl() * 10).await.unwrap();
    while let Some(event) = events.next().await {
        assert!(!matches!(event, Event::PartitionWorkEnded { .. }), "revoked work may return: {event:?}");
    }
    run.await.unwrap().unwrap();
}

async fn a_panic_is_reported_and_gives_all_partitions_up(cx: Context) {
    let (ledger, a, b) = (Ledger::new(), cx.node("a").await, cx.node("b").await);
    let (mut events, shards) = (a.events(), partitions(&a, 2));
    let run = tokio::spawn(async move { shards.run(|_, _| async { panic_quietly() }).await });
    assert!(next_ending(&cx, &mut events).await.1);
    assert!(run.await.unwrap_err().is_panic());
    let _b = work(&ledger, &b, 2);
    ledger.until(&cx, ["b"], [2]).await;
}

fn collection(part: &str) -> Collection {
    Collection::parse(&["partition", NAME, part]).unwrap()
}

async fn assert_nothing_is_left(judge: &dyn Session) {
    let parts = ["plan", "assigned", "acks", "members", "status", "record", "candidates"].map(collection);
    for part in parts.iter().chain([&Collection::parse(&["partition", NAME, "ids", "old"]).unwrap()]) {
        assert_eq!(judge.all(part).await, []);
    }
}

/// Runs `count` partitions on the node `old`, and shuts that down.
async fn use_and_stop(cx: &Context, ledger: &Arc<Ledger>, count: u32) {
    let old = cx.node("old").await;
    let _old = Worker::start(ledger, &old, partitions(&old, count).keep_for(Duration::from_secs(600)));
    ledger.until(cx, ["old"], [count as usize]).await;
    old.shutdown(cx.ttl() * 10).await.unwrap();
}

async fn delete(node: &Coordinator) -> Answer {
    node.steer().delete_partitions(NAME).await.unwrap()
}

fn assert_refused(answer: &Answer, words: &str) {
    assert!(matches!(answer, Answer::Refused(why) if why.contains(words)), "{answer}");
}

async fn partitions_without_a_member_have_no_owner(cx: Context) {
    let (ledger, a, b, operator) =
        (Ledger::new(), cx.node("a").await, cx.node("b").await, cx.operator().await);
    let (watched, mut layouts) = (partitions(&operator, 4), partitions(&operator, 4).layouts());
    let owner = async || watched.owner_of(0).await.unwrap().map(|owner| owner.node);
    let member = work(&ledger, &a, 4);
    cx.until("the first member owns them", 20, async || owner().await.as_deref() == Some("a")).await;

    a.shutdown(cx.ttl() * 100).await.unwrap();
    member.ended().await;
    cx.until("no owner is named", 20, async || owner().await.is_none()).await;
    assert_eq!(layouts.next().await.unwrap().unowned(), [0, 1, 2, 3]);
    let info = operator.inspect().partitions(NAME).await.unwrap().found.unwrap();
    assert_eq!((info.owners, info.unassigned), (vec![], vec![0, 1, 2, 3]));

    let _member = work(&ledger, &b, 4);
    cx.until("the next member owns them", 20, async || owner().await.as_deref() == Some("b")).await;
}

async fn deleted_partitions_leave_nothing_and_their_tokens_go_on(cx: Context) {
    let (ledger, new, operator) = (Ledger::new(), cx.node("new").await, cx.operator().await);
    assert_refused(&delete(&new).await, "is not there");
    use_and_stop(&cx, &ledger, 6).await;
    partitions(&new, 2).group().set_status("new", Status::Drained).await.unwrap();
    let mut layouts = partitions(&new, 2).layouts();
    assert_eq!(delete(&operator).await, Answer::Done);
    assert_nothing_is_left(&*cx.observer().await).await;
    assert_eq!(new.inspect().partitions(NAME).await.unwrap().found, None);
    while cx.within("the layout is empty", 30, layouts.next()).await.unwrap().partitions() > 0 {}
    assert_eq!(new.steer().even_if_absent().delete_partitions(NAME).await.unwrap(), Answer::Done);
    // The old count, the drain and the wait for `old` are gone. The ledger checks the tokens.
    let _new = work(&ledger, &new, 2);
    ledger.until(&cx, ["new"], [2]).await;
    assert_eq!(ledger.starts(), 6 + 2);
}

async fn more_entries_than_fit_into_a_transaction_are_deleted(cx: Context) {
    let (node, judge) = (cx.node("node").await, cx.session().await);
    use_and_stop(&cx, &Ledger::new(), 1).await;
    // These records are unreadable too, which must not stop a deletion.
    let record = |number| collection("assigned").key(name(&format!("departed-{number}")));
    let numbers: Vec<usize> = (0..node.capabilities().operations_max.min(2_000)).collect();
    for batch in numbers.chunks(50) {
        let txn = batch.iter().fold(Txn::new(), |txn, number| txn.create(record(*number), "?"));
        assert!(judge.commit(txn).await.unwrap().is_committed());
    }
    assert_eq!(delete(&node).await, Answer::Done);
    assert_nothing_is_left(&*cx.observer().await).await;
}

async fn partitions_whose_tokens_would_go_back_are_kept(cx: Context) {
    let (node, judge) = (cx.node("node").await, cx.session().await);
    let copied = format!(r#"{{"seq":{},"count":2}}"#, i64::MAX);
    let txn = Txn::new().create(collection("plan").key(name("plan")), copied);
    assert!(judge.commit(txn).await.unwrap().is_committed());
    assert_refused(&delete(&node).await, "would go back");
}

async fn partitions_in_use_are_not_deleted(cx: Context) {
    let (ledger, a, b) = (Ledger::new(), cx.node("a").await, cx.node("b").await);
    let _a = work(&ledger, &a, 2);
    let mut owned = partitions(&b, 2).join().await.unwrap();
    let draining = cx.within("b gets a partition", 30, owned.next()).await.unwrap();
    ledger.until(&cx, ["a"], [1]).await;
    assert_refused(&delete(&b).await, r#"in use by "a", "b""#);
    assert!(draining.is_valid() && ledger.counts(["a"]) == [1]);

    // A member that has left still counts while its partition drains.
    a.shutdown(cx.ttl() * 10).await.unwrap();
    drop(owned);
    cx.until("b has left", 30, async || partitions(&b, 2).group().read().await.unwrap().is_empty()).await;
    let hasty = b.steer().timeout(Duration::ZERO);
    assert_refused(&hasty.delete_partitions(NAME).await.unwrap(), r#"in use by "b""#);
    assert!(draining.is_valid());
    drop(draining);
    assert_eq!(delete(&b).await, Answer::Done);
}

async fn a_member_that_overtakes_a_deletion_loses_nothing(cx: Context) {
    let (ledger, operator, new) = (Ledger::new(), cx.node("operator").await, cx.node("new").await);
    use_and_stop(&cx, &ledger, 2).await;
    let delay = Duration::from_millis(400);
    script_commits(&cx, "operator", &[CommitFault::Delay(delay)]).await;
    let joining = async {
        tokio::time::sleep(delay / 4).await;
        Worker::start(&ledger, &new, partitions(&new, 2).replaces("old").unwrap())
    };
    let (answer, _new) = tokio::join!(delete(&operator), joining);
    // On a slow machine the deletion may come first after all.
    if answer != Answer::Done {
        assert_refused(&answer, r#"in use by "new""#);
    }
    ledger.until(&cx, ["new"], [2]).await;
    let shown = new.inspect().partitions(NAME).await.unwrap().found.unwrap();
    assert_eq!((shown.count, shown.unassigned.len(), ledger.starts()), (2, 0, 2 + 2));
}
