//! The write budget and the size of the state: what they refuse, and what they must let pass.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use ha_core::inspect::Cause;
use ha_core::job::Schedule;
use ha_core::lock::MutexGuard;
use ha_core::spi::{Naming, Session, Stamp, Txn};
use ha_core::work_set::{Claim, Item};
use ha_core::{Coordinator, ErrorKind};
use tokio::time::{sleep, timeout};

use super::{SOAK, Scene, TTL, key, until};
use crate::InTime;
use crate::fixtures::verbs::{Verbs, only_stamp};
use crate::fixtures::{Stopwatch, name};
use crate::servers::testbed::LONG;

/// How long after the ttl a dead holder may be replaced.
const SLACK: Duration = Duration::from_secs(2);

/// The size of a state whose writes take a noticeable part of the budget.
const STATE_BYTES: usize = 30_000;

pub(super) async fn a_killed_holder_is_replaced_after_its_ttl_beside_busy_writers(mut scene: Scene) {
    scene.network.settings.write_burst = 64 << 10;
    let mut writers = Vec::new();
    for number in 0..10 {
        let session = scene.session(&format!("writer-{number}"), LONG * 5).await;
        writers.push((session.put(&key(&number.to_string()), "").await, session));
    }
    let (holder, rival) = (scene.session("holder", TTL * 2).await, scene.session("rival", LONG * 5).await);
    holder.own(&key("held"), "").await;
    let write = async |(mut stamp, session): (Stamp, Arc<dyn Session>)| {
        loop {
            if let Ok(outcome) = session.commit(Txn::new().update(stamp.clone(), vec![0; 16_000])).await {
                stamp = only_stamp(outcome.committed().unwrap());
            }
        }
    };
    let kill = async {
        let sent = Stopwatch::start();
        holder.renew().await.unwrap();
        let answered = Stopwatch::start();
        drop(holder);
        until("its entry is gone", async || rival.read(&key("held")).await.is_none()).await;
        assert!(sent.elapsed() >= TTL * 2, "unsafe: gone after {:?}", sent.elapsed());
        rival.own(&key("held"), "").await;
        assert!(answered.elapsed() <= TTL * 2 + SLACK, "replaced after {:?}", answered.elapsed());
    };
    tokio::select! {
        biased;
        () = kill => {}
        _ = join_all(writers.into_iter().map(write)) => {}
    }
}

pub(super) async fn a_used_up_budget_delays_no_election(mut scene: Scene) {
    (scene.network.settings.write_burst, scene.network.settings.write_rate) = (100_000, 100);
    let (leader, rival) = (scene.node("leader", TTL * 2).await, scene.node("rival", TTL * 5).await);
    let (leading, election) = (leader.election("e").unwrap(), rival.election("e").unwrap());
    let leading = leading.campaign().await.unwrap();
    let campaign = tokio::spawn(async move { election.campaign().await.unwrap() });
    let candidates = async || rival.inspect().election("e").await.unwrap().found.unwrap().candidates;
    until("the rival is a candidate", async || candidates().await.iter().any(|it| it.node == "rival")).await;
    let large = |txn: Txn, number: u8| txn.create(key(&number.to_string()), vec![0; 40_000]);
    scene.session("writer", LONG * 5).await.apply((0..3).fold(Txn::new(), large)).await;

    // The grant arrives behind a commit that waits for the budget.
    let values = rival.store().documents("values").unwrap();
    let write = async {
        while values.modify("value", |_| 0).await.is_err() {}
        std::future::pending().await
    };
    scene.cut("leader");
    let next = tokio::select! {
        biased;
        () = write => unreachable!(),
        next = timeout(LONG, campaign) => next.in_time().unwrap(),
    };
    assert!(!leading.is_valid() && next.token() > leading.token(), "unsafe: two nodes lead");
}

pub(super) async fn a_node_that_keeps_taking_names_waits_for_the_budget(mut scene: Scene) {
    let settings = &mut scene.network.settings;
    (settings.write_burst, settings.write_rate, settings.bytes_max) = (20_000, 100, 300_000);
    let mut sessions = Vec::new();
    for number in 0..4 {
        sessions.push(scene.session(&number.to_string(), LONG * 5).await);
    }
    sessions[0].apply(Txn::new().create(key("large"), "x".repeat(STATE_BYTES))).await;
    let take_names = async |session: &Arc<dyn Session>| {
        for taken in 0..100 {
            let key = key(&format!("{}-{taken}", session.id()));
            if let Err(error) = session.commit(Txn::new().create_owned(key, "", Naming::Reusable)).await {
                assert!(error.to_string().contains("write budget"), "{error}");
                return taken;
            }
        }
        panic!("the budget has stopped no commit");
    };
    assert_eq!(take_names(&sessions[0]).await, 8);

    // All nodes together overdraw the budget by one full state, and by the last write.
    join_all(sessions[1..].iter().map(take_names)).await;
    let (settings, written) = (&scene.network.settings, scene.network.bytes_written());
    let last = scene.state().await.content.len();
    assert!(written <= settings.write_burst + (settings.bytes_max + 2 * last) as u64, "{written} bytes");
}

pub(super) async fn twenty_writers_keep_to_the_budget_and_their_sessions(mut scene: Scene) {
    let soak = std::env::var(SOAK).ok().map(|seconds| Duration::from_secs(seconds.parse().unwrap()));
    if soak.is_none() {
        scene.network.settings.write_burst = 512 << 10;
    }
    let (begun, mut writers) = (Stopwatch::start(), Vec::new());
    for number in 0..20 {
        let node = scene.node(&format!("writer-{number}"), TTL * 5).await;
        writers.push((node.mutex(&number.to_string()).unwrap().acquire().await.unwrap(), node));
    }
    let end = begun.elapsed() + soak.unwrap_or(TTL * 2);
    let write = async |(held, node): &(MutexGuard, Coordinator)| {
        let (values, mut commits) = (node.store().documents("values").unwrap(), 0);
        while begun.elapsed() < end {
            match values.modify(node.node(), |_| format!("{commits:4000}")).await {
                Ok(_) => commits += 1,
                Err(error) => assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}"),
            }
            assert!(
                held.is_valid(),
                "{} has lost its lock after {:?}: {held:?}",
                node.node(),
                begun.elapsed()
            );
        }
        commits
    };
    let commits: Vec<u64> = join_all(writers.iter().map(write)).await;
    let (written, sent) = (scene.network.bytes_written(), scene.network.bytes_sent());
    let allowed = scene.bytes_allowed(begun.elapsed());
    eprintln!("wrote {written} and sent {sent} of {allowed} bytes; the commits of each writer: {commits:?}");
    assert!(written <= allowed + scene.state().await.content.len() as u64, "{written} of {allowed} bytes");
    assert!(sent > scene.network.settings.write_burst, "the writers did not reach the budget: {sent} bytes");
}

pub(super) async fn lost_races_count_against_the_budget(mut scene: Scene) {
    (scene.network.settings.write_burst, scene.network.settings.write_rate) = (1_200_000, 100);
    let mut victims = Vec::new();
    for number in 0..15 {
        victims.push(scene.session(&number.to_string(), LONG * 5).await);
    }
    scene.freeze_watches("operator");
    scene.freeze_watches("writer");
    let operator = scene.session("operator", LONG * 5).await;
    let writer = scene.session("writer", LONG * 5).await;
    writer.apply(Txn::new().create(key("large"), "x".repeat(STATE_BYTES))).await;
    // Neither sees the other's write, so the first swap of each end and of each commit loses.
    for victim in &victims {
        operator.end(victim.id()).await.unwrap();
        if let Err(error) = writer.commit(Txn::new().create(key(victim.id().as_str()), "")).await {
            assert!(error.to_string().contains("write budget"), "{error}");
            break;
        }
    }
    let (sent, allowed) = (scene.network.bytes_sent(), scene.network.settings.write_burst);
    assert!(sent > scene.network.bytes_written() * 3 / 2, "few races were lost");
    assert!(sent <= allowed + 5 * STATE_BYTES as u64, "{sent} of {allowed} bytes");
}

pub(super) async fn the_ends_of_many_sessions_lock_no_newcomer_out(mut scene: Scene) {
    let mut sessions = Vec::new();
    for number in 0..30 {
        sessions.push(scene.session(&number.to_string(), LONG * 5).await);
    }
    let value = |txn: Txn, number: u8| txn.create(key(&number.to_string()), vec![0; 50_000]);
    sessions[0].apply((0..4).fold(Txn::new(), value)).await;
    // The last session ends the others under a budget without a burst.
    scene.network.settings.write_burst = 0;
    let open = async |node| {
        scene.network.backend(&name(node)).open_session(scene.request(node).with_ttl(LONG)).await
    };
    let last = open("last").await.unwrap();
    for session in &sessions {
        last.end(session.id()).await.unwrap();
    }
    last.close().await.unwrap();
    // 6 MB would take 23 s.
    timeout(Duration::from_secs(15), open("newcomer")).await.in_time().unwrap();
}

pub(super) async fn a_full_state_refuses_only_additions(scene: Scene) {
    let (holder, held) = scene.holder(TTL * 5).await;
    let (killed, work) = (scene.session("killed", TTL).await, holder.work_set::<String>("work").unwrap());
    killed.own(&key("killed"), "").await;
    let mut added = 0;
    for (count, bytes) in [(10, 4_000), (10, 100), (1, 100)] {
        let refusal = loop {
            let items = (added..added + count).map(|id| Item::new(id.to_string(), "x".repeat(bytes)));
            match work.add_all(items).await {
                Ok(_) => added += count,
                Err(error) => break error,
            }
            drop(killed.renew().await);
        };
        assert_eq!(refusal.kind(), ErrorKind::TooLarge, "{refusal}");
        assert!(refusal.to_string().contains("delete finished items"), "{refusal}");
    }
    drop(killed);
    let reader = scene.session("reader", LONG * 5).await;
    until("a dead session has expired", async || reader.read(&key("killed")).await.is_none()).await;
    held.release().await.unwrap();
    let newcomer = scene.node("newcomer", TTL * 5).await;
    timeout(LONG, newcomer.election("e").unwrap().run(|_| async {})).await.in_time().unwrap();

    // The queue can be worked off, and then takes items again.
    let claims = work.claim(50).await.unwrap();
    assert_eq!(claims.len(), 50);
    work.complete_all(claims.iter().map(|claim| (claim, ())))
        .await
        .into_iter()
        .for_each(|it| _ = it.unwrap());
    work.remove(claims.iter().map(|claim| claim.id())).await.unwrap();
    _ = work.add("again", &String::new()).await.unwrap();
}

/// Completes claims until not even a small result fits. Returns how many it has completed.
async fn fill_with_results(claims: &[Claim<u32>]) -> usize {
    let mut done = 0;
    for bytes in [30_000, 5_000, 500, 50] {
        let refusal = loop {
            match claims[done].complete(&"x".repeat(bytes)).await {
                Ok(_) => done += 1,
                Err(error) => break error,
            }
        };
        assert_eq!(refusal.kind(), ErrorKind::TooLarge, "{refusal}");
    }
    done
}

pub(super) async fn results_that_fill_the_state_lock_no_newcomer_out(scene: Scene) {
    let worker = scene.node("worker", TTL * 5).await;
    let work = worker.work_set::<u32>("work").unwrap();
    drop(work.add_all((0..100).map(|id| Item::new(id.to_string(), id))).await.unwrap());
    let claims = work.claim(100).await.unwrap();
    let done = fill_with_results(&claims).await;
    let newcomer = scene.node("newcomer", TTL * 5).await;
    timeout(LONG, newcomer.election("e").unwrap().run(|_| async {})).await.in_time().unwrap();
    let removed = newcomer.work_set::<u32>("work").unwrap().remove([claims[0].id()]).await.unwrap();
    assert_eq!(removed, [true]);
    assert!(claims[done].complete(&()).await.unwrap().is_applied());
}

pub(super) async fn the_items_of_a_dead_worker_return_once_a_full_state_has_room(mut scene: Scene) {
    const HELD: usize = 600;
    scene.network.settings.bytes_max = 240_000;
    let (dying, successor) = (scene.node("dying", TTL * 2).await, scene.node("successor", TTL * 5).await);
    let (abandoned, work) = (dying.work_set::<u32>("work").unwrap(), successor.work_set("work").unwrap());
    drop(work.add_all((0..HELD + 100).map(|id| Item::new(id.to_string(), 0))).await.unwrap());
    let (mut held, claims) = (Vec::new(), work.claim(100).await.unwrap());
    while held.len() < HELD {
        held.extend(abandoned.claim(500).await.unwrap());
    }
    fill_with_results(&claims).await;
    scene.cut("dying");

    // Each item notes the attempt of the dead worker, and there is no room for all these notes.
    let mut again = Vec::new();
    while let Ok(more) = timeout(TTL * 4, work.next(500)).await {
        again.extend(more.unwrap());
    }
    assert!(again.len() < HELD, "the state was not full");
    let removed = timeout(LONG, work.remove(claims[..5].iter().map(Claim::id))).await.in_time();
    assert_eq!(removed.unwrap(), [true; 5]);
    while again.len() < HELD {
        again.extend(timeout(LONG, work.next(500)).await.in_time().unwrap());
    }
}

/// Takes locks until the state has no room for another one.
async fn fill_with_locks(node: &Coordinator) -> Vec<MutexGuard> {
    let mut held = Vec::new();
    for note in ["x".repeat(900), String::new()] {
        loop {
            let take =
                async |number: usize| node.mutex(&number.to_string())?.note(&note)?.try_acquire().await;
            let first = held.len() * 100;
            let taken = join_all((first..first + 20).map(take)).await;
            let refusal = taken.iter().find_map(|it| it.as_ref().err().map(ha_core::Error::kind));
            held.extend(taken.into_iter().flatten().flatten());
            if let Some(kind) = refusal {
                assert_eq!(kind, ErrorKind::TooLarge);
                break;
            }
        }
    }
    held
}

pub(super) async fn the_locks_of_one_node_lock_no_newcomer_out(mut scene: Scene) {
    scene.network.settings.bytes_max = 200_000;
    let filler = scene.node("filler", TTL * 5).await;
    let work = filler.work_set::<String>("work").unwrap();
    drop(work.add_all((0..4).map(|id| Item::new(id.to_string(), "x".repeat(30_000)))).await.unwrap());
    let _held = fill_with_locks(&filler).await;

    let newcomer = scene.node("newcomer", TTL * 5).await;
    let _leadership = timeout(LONG, newcomer.election("e").unwrap().campaign()).await.in_time().unwrap();
    let job = newcomer.job("j", Schedule::every(LONG).unwrap()).unwrap();
    timeout(LONG, job.begin_if_due()).await.in_time().unwrap().unwrap().finish().await.unwrap();
    let operator = scene.node("operator", TTL * 5).await;
    assert_eq!(causes(&operator).await, [Cause::NoWorker, Cause::Full]);
    assert_eq!(operator.work_set::<String>("work").unwrap().remove(["0"]).await.unwrap(), [true]);
}

pub(super) async fn dead_sessions_in_the_last_reserve_lock_no_newcomer_out(mut scene: Scene) {
    let size = scene.network.settings.bytes_max;
    scene.node("earlier", TTL).await.shutdown(LONG).await.unwrap();
    // The first leaves no room for a name, and the second not even for a session.
    for (name, per_mille) in [("first", 991), ("second", 999)] {
        scene.network.settings.bytes_max = size;
        let killed = scene.session("killed", TTL).await;
        killed.own(&key("large"), "x".repeat(60_000).leak()).await;
        drop(killed);
        scene.network.settings.bytes_max = scene.state().await.content.len() * 1_000 / per_mille;
        sleep(TTL).await;
        scene.node(name, TTL * 5).await.shutdown(LONG).await.unwrap();
    }
}

async fn causes(node: &Coordinator) -> Vec<Cause> {
    node.inspect().problems().await.unwrap().found.problems.iter().map(|problem| problem.cause).collect()
}

pub(super) async fn done_items_are_a_problem_before_they_fill_the_state(mut scene: Scene) {
    scene.network.settings.bytes_max = 200_000;
    let node = scene.node("node", TTL * 5).await;
    let work = node.work_set::<u32>("work").unwrap();
    let mut seen = Vec::new();
    for id in (0..10).map(|number| number.to_string()) {
        seen.push(causes(&node).await);
        _ = work.add(&id, &0).await.unwrap();
        _ = work.next(1).await.unwrap()[0].complete(&"x".repeat(15_000)).await.unwrap();
    }
    seen.dedup();
    assert_eq!(seen, [vec![], vec![Cause::Filling], vec![Cause::Full]]);
    assert_eq!(work.add("refused", &0).await.unwrap_err().kind(), ErrorKind::TooLarge);
    let problem = node.inspect().store_condition().await.unwrap().problems.remove(0).to_string();
    assert!(problem.contains("`hactl work-set remove \"work\" --done`"), "{problem}");
    let gauges = node.inspect().gauges().await.unwrap().found.to_string();
    assert!(gauges.contains("ha_store_bytes{") && gauges.contains("} 150000\n"), "{gauges}");

    assert_eq!(work.remove_done(Duration::ZERO).await.unwrap(), 10);
    assert!(scene.state().await.content.len() < 2_000 && causes(&node).await.is_empty());
}

pub(super) async fn idle_time_pays_the_debt_of_a_burst(mut scene: Scene) {
    (scene.network.settings.write_burst, scene.network.settings.write_rate) = (40_000, 10_000);
    let is_throttled = async || {
        let observer = scene.network.backend(&name("observer")).open_session(scene.request("observer")).await;
        observer.unwrap().condition().await.unwrap().unwrap().is_throttled
    };
    let writer = scene.session("writer", LONG * 5).await;
    writer.apply(Txn::new().create(key("large"), "x".repeat(50_000))).await;
    writer.close().await.unwrap();
    assert!(is_throttled().await);
    until("a new process finds the debt paid", async || !is_throttled().await).await;
}

pub(super) async fn a_used_up_budget_lets_a_newcomer_delete(mut scene: Scene) {
    (scene.network.settings.write_burst, scene.network.settings.write_rate) = (40_000, 100);
    let operator = scene.session("operator", LONG * 5).await;
    let large = scene.session("writer", LONG * 5).await.put(&key("large"), "x".repeat(50_000).leak()).await;
    let error = operator.commit(Txn::new().create(key("more"), "")).await.unwrap_err();
    assert!(error.to_string().contains("write budget"), "{error}");
    operator.apply(Txn::new().delete(large)).await;
}
