//! How fast the recipes are on PostgreSQL, beside plain SQL on the same server in the same run.
//!
//! Each figure is the ratio of two medians over alternating rounds. The server keeps its data in
//! memory, and each flush takes a millisecond, as on the disk of a virtual machine.
//! `HA_BENCH_FLUSH_MICROS` sets another time. With 0 the figures compare only processor time.
#![expect(clippy::unwrap_used, clippy::print_stdout, reason = "a benchmark prints, and fails by panicking")]
#![expect(clippy::disallowed_methods, reason = "a benchmark measures real time")]

#[path = "../tests/support/server.rs"]
mod server;

use std::future::poll_fn;
use std::sync::Arc;
use std::time::{Duration, Instant};

use ha_conformance::figures::Core;
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::{Proxy, testbed};
use ha_core::Coordinator;
use ha_core::work_set::{Item, WorkSet};
use tokio::sync::{Notify, mpsc};
use tokio::task::JoinSet;
use tokio_postgres::{Client, NoTls};

use server::{client, connect, sql, version};

const ROUNDS: usize = 9;
/// A round of this figure is one hand-over.
const HAND_OVERS: usize = 51;

const TABLES: &str = "create table lease (name int primary key, until timestamptz);
    create table job (id serial primary key, state int not null, payload text);
    create index on job (id) where state = 0;
    create table own (n int); create table turn as select 0 n";

fn main() {
    let named: Vec<String> = std::env::args().skip(1).filter(|word| !word.starts_with('-')).collect();
    let is_wanted = |part: &str| named.is_empty() || named.iter().any(|name| name == part);
    let micros = std::env::var("HA_BENCH_FLUSH_MICROS").unwrap_or("1000".into());
    let flush = format!("commit_delay = {micros}");
    Core::Server.enter();
    let server = match Postgres::start(version(), &[&flush, "commit_siblings = 0"]) {
        Ok(server) => server,
        Err(missing) => return println!("no figures of postgres: {missing}"),
    };
    let url = &server.url();
    Core::Client.enter();
    testbed::run(async {
        client(url).await.batch_execute(TABLES).await.unwrap();
        if is_wanted("locks") {
            locks(url, "lock_alone", 1, 1, ">= 0.6").await;
            locks(url, "lock_64_processes", 64, 64, ">= 0.3").await;
            locks(url, "lock_64_tasks", 1, 64, ">= 1.0").await;
        }
        if is_wanted("hand_over") {
            hand_over(url).await;
        }
        if is_wanted("work_set") {
            work_set(url, "claim_one", 1, 400).await;
            work_set(url, "claim_hundred", 100, 4_000).await;
        }
        if is_wanted("fence") {
            fence(url).await;
            beside_writers(&server, "release_beside_writers", false).await;
            beside_writers(&server, "expiry_beside_writers", true).await;
        }
        if is_wanted("counts") {
            counts(&flush).await;
        }
    });
}

/// Prints the ratio of what `ours` returns to what `plain` does.
async fn compare(
    name: &str,
    unit: &str,
    target: &str,
    rounds: usize,
    mut ours: impl AsyncFnMut() -> f64,
    mut plain: impl AsyncFnMut() -> f64,
) {
    let mut values = [Vec::new(), Vec::new()];
    for _ in 0..rounds {
        values[0].push(ours().await);
        values[1].push(plain().await);
    }
    let [ours, plain] = values.map(|mut values| {
        values.sort_by(f64::total_cmp);
        values[rounds / 2]
    });
    println!("postgres_{name}: {ours:.2} {unit}, plain SQL {plain:.2}");
    println!("figure postgres_{name} {:.3} ratio target {target}", ours / plain);
}

/// Runs `tasks` at once, and returns how many of `count` they do in a second.
async fn rate<F: Future<Output = ()> + Send + 'static>(count: usize, tasks: impl Iterator<Item = F>) -> f64 {
    let start = Instant::now();
    tasks.collect::<JoinSet<()>>().join_all().await;
    count as f64 / start.elapsed().as_secs_f64()
}

async fn nodes(url: &str, namespace: &str, count: usize) -> Vec<Coordinator> {
    let mut nodes = Vec::new();
    for number in 0..count {
        let builder = Coordinator::builder(connect(url)).namespace(namespace).node(format!("node-{number}"));
        nodes.push(builder.ttl(Duration::from_secs(60)).connect().await.unwrap());
    }
    nodes
}

async fn clients(url: &str, count: usize) -> Vec<Arc<Client>> {
    let mut clients = Vec::new();
    for _ in 0..count {
        clients.push(Arc::new(client(url).await));
    }
    clients
}

/// Pairs of a lock and its release, beside a lease row. Each plain task has its own connection.
async fn locks(url: &str, name: &str, processes: usize, tasks: usize, target: &str) {
    let (nodes, clients) = (nodes(url, name, processes).await, clients(url, tasks).await);
    let each = (200 / tasks).max(15);
    let ours = |task: usize| {
        let mutex = nodes[task % processes].mutex(&task.to_string()).unwrap();
        async move {
            for _ in 0..each {
                mutex.acquire().await.unwrap().release().await.unwrap();
            }
        }
    };
    let plain = |(task, client): (i32, Arc<Client>)| async move {
        let take = client
            .prepare("insert into lease values ($1, now() + '10s') on conflict do nothing")
            .await
            .unwrap();
        let give = client.prepare("delete from lease where name = $1").await.unwrap();
        for statement in [&take, &give].repeat(each) {
            client.execute(statement, &[&task]).await.unwrap();
        }
    };
    let ours = async || rate(tasks * each, (0..tasks).map(ours)).await;
    compare(name, "pairs/s", target, ROUNDS, ours, async || {
        rate(tasks * each, (0..).zip(clients.clone()).map(plain)).await
    })
    .await;
}

/// From a release to the grant of the waiter, beside an update whose NOTIFY another client hears.
async fn hand_over(url: &str) {
    let (nodes, writer) = (nodes(url, "hand_over", 2).await, client(url).await);
    let (listener, mut connection) = tokio_postgres::connect(url, NoTls).await.unwrap();
    let (ring, mut bells) = mpsc::unbounded_channel();
    tokio::spawn(async move {
        while poll_fn(|cx| connection.poll_message(cx)).await.is_some() && ring.send(Instant::now()).is_ok() {
        }
    });
    listener.batch_execute("listen turn").await.unwrap();
    let pause = || tokio::time::sleep(Duration::from_millis(50));
    let ours = async || {
        let (held, next) =
            (nodes[0].mutex("m").unwrap().acquire().await.unwrap(), nodes[1].mutex("m").unwrap());
        let waiter = tokio::spawn(async move { (next.acquire().await.unwrap(), Instant::now()) });
        pause().await;
        let start = Instant::now();
        held.release().await.unwrap();
        (waiter.await.unwrap().1 - start).as_secs_f64() * 1e3
    };
    let plain = async || {
        pause().await;
        let start = Instant::now();
        writer.batch_execute("update turn set n = n + 1; notify turn").await.unwrap();
        (bells.recv().await.unwrap() - start).as_secs_f64() * 1e3
    };
    compare("hand_over", "ms", "<= 2", HAND_OVERS, ours, plain).await;
}

/// Eight workers claim `at_once` items and complete them, beside `SKIP LOCKED`.
async fn work_set(url: &str, name: &str, at_once: usize, count: usize) {
    let (nodes, clients) = (nodes(url, name, 8).await, clients(url, 8).await);
    let mut round = 0;
    let ours = async || {
        round += 1;
        fill(&nodes[0], round, count).await;
        rate(count, nodes.iter().map(|node| claim_by_hand(jobs(node), at_once))).await
    };
    let plain = async || {
        let fill =
            format!("insert into job (state, payload) select 0, 'payload' from generate_series(1, {count})");
        clients[0].batch_execute(&fill).await.unwrap();
        rate(count, clients.iter().map(|client| skip_locked(Arc::clone(client), at_once))).await
    };
    compare(name, "items/s", ">= 0.4", ROUNDS, ours, plain).await;
}

fn jobs(node: &Coordinator) -> WorkSet<String> {
    node.work_set("jobs").unwrap()
}

async fn fill(node: &Coordinator, round: usize, count: usize) {
    let items = (0..count).map(|number| Item::new(format!("{round}-{number}"), "payload".to_owned()));
    jobs(node).add_all(items).await.unwrap();
}

async fn claim_by_hand(jobs: WorkSet<String>, at_once: usize) {
    while let Some(claims) = Some(jobs.claim(at_once).await.unwrap()).filter(|claims| !claims.is_empty()) {
        assert!(jobs.complete_all(claims.iter().map(|claim| (claim, ()))).await.iter().all(Result::is_ok));
    }
}

async fn skip_locked(client: Arc<Client>, at_once: usize) {
    let claim = format!(
        "update job set state = 1 where id = any (array(select id from job where state = 0 \
         order by id limit {at_once} for update skip locked)) returning id, payload"
    );
    let claim = client.prepare(&claim).await.unwrap();
    let complete = client.prepare("update job set state = 2 where id = any ($1)").await.unwrap();
    loop {
        let ids: Vec<i32> = client.query(&claim, &[]).await.unwrap().iter().map(|row| row.get(0)).collect();
        if ids.is_empty() {
            return;
        }
        client.execute(&complete, &[&ids]).await.unwrap();
    }
}

/// Eight clients insert a row in each transaction, with `ha.check_fence` and without.
async fn fence(url: &str) {
    const EACH: usize = 200;
    let (nodes, clients) = (nodes(url, "fence", 1).await, clients(url, 8).await);
    let held = nodes[0].mutex("m").unwrap().acquire().await.unwrap();
    let write = async |check: Option<String>| {
        let writers = clients.iter().map(|client| (Arc::clone(client), check.clone()));
        let writers = writers.map(|(client, check)| async move {
            let statements =
                [Some("begin"), check.as_deref(), Some("insert into own values (1)"), Some("commit")];
            for statement in statements.repeat(EACH).into_iter().flatten() {
                client.batch_execute(statement).await.unwrap();
            }
        });
        rate(8 * EACH, writers).await
    };
    let fenced = async || write(Some(format!("select ha.check_fence('fence', '{}')", held.to_fence()))).await;
    compare("fenced_insert", "rows/s", ">= 0.5", ROUNDS, fenced, async || write(None).await).await;
}

/// How long after a release, or after the deadline of the holder, the next one has the lock while
/// 32 clients write under its fence. The target is the slack of an expiry.
async fn beside_writers(server: &Postgres, name: &str, expires: bool) {
    let (url, proxy) = (&server.url(), Proxy::start(server.address()));
    let holder = Coordinator::builder(connect(&format!("postgres://app@{}/app", proxy.address())));
    let holder = holder.namespace(name).node("holder").ttl(Duration::from_secs(4)).connect().await.unwrap();
    let (held, next) = (holder.mutex("m").unwrap().acquire().await.unwrap(), nodes(url, name, 1).await);
    let write = format!("select ha.check_fence('{name}', '{}'); insert into own values (1)", held.to_fence());
    let (judge, mut writers) = (client(url).await, JoinSet::new());
    for client in clients(url, 32).await {
        let write = write.clone();
        writers.spawn(async move { while client.batch_execute(&write).await.is_ok() {} });
    }
    let next = next[0].mutex("m").unwrap();
    let waiter = tokio::spawn(async move { (next.acquire().await.unwrap(), Instant::now()) });
    if expires {
        proxy.cut();
    }
    tokio::time::sleep(Duration::from_secs(1)).await;
    let mut start = Instant::now();
    if expires {
        let left = "select date_part('epoch', deadline - clock_timestamp()) from ha.session \
                    where space = ha.place($1) and node = 'holder'";
        start += Duration::from_secs_f64(judge.query_one(left, &[&name]).await.unwrap().get(0));
    } else {
        held.release().await.unwrap();
    }
    let late = waiter.await.unwrap().1 - start;
    println!("figure postgres_{name} {:.3} s target <= 1", late.as_secs_f64());
    writers.join_all().await;
}

/// What the server does for one lock and for one item. Counting slows it, so it is another server.
async fn counts(flush: &str) {
    const COUNT: usize = 960;
    let counting = "shared_preload_libraries = pg_stat_statements\npg_stat_statements.track = all\n\
                    log_lock_waits = on\ndeadlock_timeout = 1ms\ncommit_siblings = 0";
    let server = Postgres::start(version(), &[flush, counting]).unwrap();
    sql(&server, "create extension pg_stat_statements");
    let nodes = nodes(&server.url(), "counts", 8).await;
    let locks = async {
        for _ in 0..COUNT {
            nodes[0].mutex("m").unwrap().acquire().await.unwrap().release().await.unwrap();
        }
    };
    count(&server, "a lock and its release", COUNT, locks).await;
    for concurrency in [1, 24] {
        fill(&nodes[0], concurrency, COUNT).await;
        let (jobs, all_begun, mut begun) = (jobs(&nodes[0]), Notify::new(), 0);
        let runner = jobs.run_with(concurrency, (), |(), _| {
            begun += 1;
            (begun == COUNT).then(|| all_begun.notify_one());
            async { Ok(()) }
        });
        let run = async {
            tokio::select! {
                ended = runner => panic!("the runner has ended with {ended:?}"),
                () = all_begun.notified() => {}
            }
        };
        count(&server, &format!("an item of a runner with {concurrency} handlers"), COUNT, run).await;
    }
    fill(&nodes[0], 0, COUNT).await;
    let workers = async { _ = rate(COUNT, nodes.iter().map(|node| claim_by_hand(jobs(node), 1))).await };
    count(&server, "an item of eight workers that claim by hand", COUNT, workers).await;
}

/// Prints the counts of `work`, divided by how many `times` it does its job.
async fn count(server: &Postgres, what: &str, times: usize, work: impl Future<Output = ()>) {
    let read = || {
        let calls = "select coalesce(sum(calls), 0) from pg_stat_statements where";
        let queries = [
            // Each call reads the state of its namespace once.
            format!("{calls} query like 'select n.generation%'"),
            format!("{calls} not toplevel and query not like 'call %'"),
            // A call waits for one flush if it writes receipts. These have one round each.
            format!("{calls} query like 'insert into%receipt%'"),
        ];
        let log = std::fs::read_to_string(server.folder().path().join("log")).unwrap();
        let counts = queries.iter().map(|query| sql(server, query).parse().unwrap());
        counts.chain([log.matches("still waiting").count() as f64]).collect::<Vec<f64>>()
    };
    let before = read();
    work.await;
    let counts = read().into_iter().zip(before).map(|(after, before)| (after - before) / times as f64);
    let names = ["calls", "statements", "flushes", "waits of over 1 ms for a lock"];
    let counts: Vec<_> = counts.zip(names).map(|(count, name)| format!("{count:.2} {name}")).collect();
    println!("{what}: {}", counts.join(", "));
}
