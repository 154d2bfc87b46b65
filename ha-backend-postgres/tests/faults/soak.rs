//! The store as it is lived with, for `cargo xtask soak postgres`. `HA_SOAK_SECONDS` scales it.
#![expect(clippy::disallowed_methods, reason = "it reports rates in real time")]

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use ha_conformance::servers::need;
use ha_conformance::servers::postgres::{PgBouncer, Postgres};
use ha_conformance::servers::testbed::run;
use ha_core::Coordinator;
use ha_core::lock::Mutex;
use ha_core::runtime::BoxFuture;
use ha_core::work_set::{Attempt, Item, WorkSet};
use libtest_mimic::Trial;
use tokio::task::JoinSet;

use crate::server::{client, sql, version};
use crate::site::{node, start};
use crate::transactions::jobs;
use crate::{rounds, stalls, watches};

const ROUND: Duration = Duration::from_secs(1);
const TTL: Duration = Duration::from_secs(10);

type Soak = fn(Duration) -> BoxFuture<'static, ()>;

/// They are no `trial`, because that ends after five minutes.
pub(crate) fn trials() -> Vec<Trial> {
    let seconds = std::env::var("HA_SOAK_SECONDS").ok().map(|seconds| seconds.parse().unwrap());
    let all: [(&str, Soak); 6] = [
        ("an_old_snapshot_loses_no_session_and_leaves_locks_half_their_rate", |span| {
            Box::pin(locks(span / 2))
        }),
        ("an_hour_of_items_under_an_open_transaction_is_done_once", |span| Box::pin(items(span))),
        ("a_transaction_that_hangs_stalls_no_other_recipe", |span| Box::pin(hung_transactions(span))),
        ("a_hundred_rounds_of_faults_on_three_servers_give_one_leader", |_| {
            std::thread::scope(|scope| {
                (1..=4).for_each(|seed| _ = scope.spawn(move || run(rounds::play(seed, 25))))
            });
            Box::pin(async {})
        }),
        ("a_full_queue_of_notify_loses_no_item", |_| Box::pin(full_queue())),
        ("two_hundred_processes_work_with_and_without_a_pooler", |span| Box::pin(fleets(span))),
    ];
    let trial = |(name, soak): (&str, Soak)| {
        let test = move || {
            // One at a time, so that their rates mean something.
            static ALONE: std::sync::Mutex<()> = std::sync::Mutex::new(());
            let _alone = ALONE.lock();
            run(soak(Duration::from_secs(seconds.unwrap_or(60))));
            Ok(())
        };
        Trial::test(format!("soak::{name}"), test).with_ignored_flag(seconds.is_none())
    };
    all.map(trial).into()
}

/// How many locks and releases fit into `span`.
async fn pairs(mutex: &Mutex, span: Duration) -> u32 {
    let (over, mut pairs) = (tokio::spawn(tokio::time::sleep(span)), 0);
    while !over.is_finished() {
        mutex.acquire().await.unwrap().release().await.unwrap();
        pairs += 1;
    }
    pairs
}

async fn locks(span: Duration) {
    let [kept, fresh] = [(); 2].map(|()| Postgres::start(version(), &[]).unwrap());
    let (on_kept, on_fresh) = (node(&kept.url(), "node", TTL).await, node(&fresh.url(), "node", TTL).await);
    let throughout = on_kept.mutex("throughout").unwrap().acquire().await.unwrap();
    let snapshot = client(&kept.url()).await;
    snapshot
        .batch_execute("begin isolation level repeatable read; select count(*) from ha.entry")
        .await
        .unwrap();
    let [behind, beside] = [&on_kept, &on_fresh].map(|node| node.mutex("m").unwrap());
    let total = pairs(&behind, span).await;
    // The rounds alternate, so that other load slows both.
    let (mut with, mut without) = (0, 0);
    for _ in 0..10 {
        with += pairs(&behind, ROUND).await;
        without += pairs(&beside, ROUND).await;
    }
    eprintln!("after {total} pairs: {with} behind the snapshot, {without} without one");
    assert!(throughout.is_valid(), "the session was lost");
    assert!(2 * with >= without);
}

/// Adds `count` items in batches of 100, works them off with 24 handlers, and returns the rate of that.
async fn work_off(work: &WorkSet<u32>, next: &mut u32, count: u32) -> f64 {
    work.add_all((*next..*next + count).map(|number| Item::new(number.to_string(), number))).await.unwrap();
    *next += count;
    let (started, calls, all_called) = (Instant::now(), AtomicU32::new(0), tokio::sync::Notify::new());
    let handler = |(), attempt: Attempt<u32>| {
        assert_eq!(attempt.number(), 1);
        if calls.fetch_add(1, Ordering::Relaxed) + 1 == count {
            all_called.notify_one();
        }
        async { Ok(()) }
    };
    let drained = async {
        all_called.notified().await;
        work.wait_drained().await.unwrap()
    };
    tokio::select! {
        end = work.run_with(24, (), handler) => panic!("the runner has ended with {end:?}"),
        stats = drained => assert_eq!((stats.done, stats.dead), (u64::from(*next), 0)),
    }
    assert_eq!(calls.into_inner(), count);
    f64::from(count) / started.elapsed().as_secs_f64()
}

/// A full soak has 360,000 items, which is an hour at 100 a second.
async fn items(span: Duration) {
    const SAMPLE: u32 = 10_000;
    let server = start(&["max_wal_size = 512MB"]);
    let (worker, mut next) = (node(&server.url(), "worker", TTL).await, 0);
    let (work, throughout) = (jobs(&worker), worker.mutex("throughout").unwrap().acquire().await.unwrap());
    let report = |when: &str, rate: f64| {
        let sizes = "select string_agg(name || ' ' || pg_size_pretty(pg_total_relation_size('ha.' || name)), ', ') \
                     from unnest('{entry,receipt,mail}'::text[]) name";
        eprintln!("{when}: {rate:.0} items a second; {}", sql(&server, sizes));
    };
    report("before the transaction", work_off(&work, &mut next, SAMPLE).await);
    let open = client(&server.url()).await;
    open.batch_execute("begin; select pg_current_xact_id()").await.unwrap();
    let (mut rate, rounds) = (0.0, (span.as_secs() * 600).div_ceil(SAMPLE.into()));
    for _ in 0..rounds {
        rate = work_off(&work, &mut next, SAMPLE).await;
    }
    report(&format!("after {} items under it", next - SAMPLE), rate);
    open.batch_execute("commit").await.unwrap();
    sql(&server, "vacuum");
    report("after its end and a vacuum", work_off(&work, &mut next, SAMPLE).await);
    assert!(throughout.is_valid(), "the session was lost");
}

async fn hung_transactions(span: Duration) {
    // A look takes a tenth of a second or more.
    let looks = usize::try_from(span.as_secs() / 3).unwrap();
    tokio::join!(stalls::release(looks), stalls::expiry(looks));
}

/// Starts a runner on `node`, which counts its attempts.
fn start_runner(runners: &mut JoinSet<()>, node: &Coordinator, attempts: &Arc<AtomicU32>) {
    let (work, attempts) = (jobs(node), Arc::clone(attempts));
    let handler = move |(), _| std::future::ready(Ok(attempts.fetch_add(1, Ordering::Relaxed)));
    runners.spawn(async move { work.run_with(4, (), handler).await.unwrap() });
}

/// Adds `count` items, each after the one before is done.
async fn one_by_one(producer: &Coordinator, count: u32) -> Duration {
    let started = Instant::now();
    for number in 0..count {
        assert!(jobs(producer).add(&number.to_string(), &number).await.unwrap().is_new());
        jobs(producer).wait_for(&number.to_string()).await.unwrap().unwrap();
    }
    started.elapsed() / count
}

async fn full_queue() {
    let (server, _stuck) = watches::with_full_queue().await;
    let (producer, worker) =
        (node(&server.url(), "producer", TTL).await, node(&server.url(), "worker", TTL).await);
    let (mut runners, attempts) = (JoinSet::new(), Arc::default());
    start_runner(&mut runners, &worker, &attempts);
    eprintln!("with a full queue of NOTIFY an item takes {:?}", one_by_one(&producer, 200).await);
    assert_eq!(attempts.load(Ordering::Relaxed), 200);
}

/// Each node has a backend of its own, as a process would. It holds a lock, and is a worker.
async fn fleets(span: Duration) {
    for is_pooled in [false, true] {
        let server = start(&["max_connections = 700"]);
        let pooler = is_pooled.then(|| need(PgBouncer::start(&server, 20)));
        let url = pooler
            .as_ref()
            .map_or(server.url(), |it| format!("postgres://app@{}/app?pgbouncer=true", it.address()));
        let (mut runners, attempts, mut nodes) = (JoinSet::new(), Arc::default(), Vec::new());
        for number in 0..200 {
            let node = node(&url, &format!("node-{number}"), TTL).await;
            start_runner(&mut runners, &node, &attempts);
            nodes.push((node.mutex(&number.to_string()).unwrap().acquire().await.unwrap(), node));
        }
        let count = u32::try_from(span.as_secs() / 2).unwrap();
        let each = one_by_one(&nodes[0].1, count).await;
        tokio::time::sleep(TTL * 2).await;
        let connections = sql(&server, "select count(*) from pg_stat_activity where usename = 'app'");
        eprintln!("200 processes, pooled {is_pooled}: {connections} connections, an item takes {each:?}");
        assert!(connections.parse::<u32>().unwrap() <= if is_pooled { 20 } else { 600 });
        assert!(nodes.iter().all(|(held, _)| held.is_valid()), "a session was lost");
        assert_eq!(attempts.load(Ordering::Relaxed), count);
    }
}
