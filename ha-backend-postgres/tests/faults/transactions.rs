//! The functions that users call in their own transactions.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use ha_conformance::InTime;
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::testbed::{LONG, run};
use ha_conformance::servers::{Proxy, Test};
use ha_core::Coordinator;
use ha_core::work_set::{Claim, Retention, Retry, WorkSet};
use tokio::task::JoinSet;
use tokio_postgres::{Client, Error};

use crate::server::{client, sql};
use crate::site::{TTL, node, soon, start, through, until};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("transactions", run:
    an_open_transaction_delays_no_process_and_fails_at_its_commit,
    no_write_of_32_fenced_writers_lands_after_a_release_or_an_expiry,
    each_committed_item_has_one_effect_although_workers_die,
    a_check_that_is_run_early_ends_a_frozen_transaction,
    the_next_claim_finds_the_mark_until_the_item_is_done_or_removed,
    an_added_item_is_read_as_it_was_written_and_an_id_counts_once,
    bad_input_is_refused_and_a_role_needs_only_the_functions,
    the_program_of_the_guide_bills_each_order_once,
);

pub(crate) const LEVELS: [&str; 3] = ["read committed", "repeatable read", "serializable"];

/// A server with a table for the rows of users.
pub(crate) fn shop() -> Postgres {
    let server = start(&[]);
    sql(&server, "set role app; create table effects (id text)");
    server
}

pub(crate) fn code<T: std::fmt::Debug>(outcome: Result<T, Error>) -> String {
    let error = outcome.unwrap_err();
    error.code().unwrap_or_else(|| panic!("{error:?}")).code().to_owned()
}

/// The statements of a fenced write, without its commit.
fn fenced(level: &str, fence: &str) -> String {
    format!(
        "begin isolation level {level}; select ha.check_fence('faults', '{fence}'); \
         insert into effects values ('x');"
    )
}

/// Returns whether the work of `claim` was still to be done.
pub(crate) async fn handle(database: &mut Client, claim: &Claim<u32>) -> Result<bool, Error> {
    let (work, fence) = (database.transaction().await?, claim.to_fence().to_string());
    let is_new = work.query_one("select ha.complete('faults', $1, '7')", &[&fence]).await?.get(0);
    if is_new {
        work.execute("insert into effects values ($1)", &[&claim.id()]).await?;
    }
    work.commit().await.map(|()| is_new)
}

pub(crate) fn jobs(node: &Coordinator) -> WorkSet<u32> {
    let (retry, retention) = (Retry::default().max_abandons(100), Retention::default().count(1_000_000));
    node.work_set("jobs").unwrap().retry(retry).retention(retention)
}

async fn an_open_transaction_delays_no_process_and_fails_at_its_commit() {
    let server = shop();
    let proxy = Proxy::start(server.address());
    let (holder, next) =
        (node(&through(proxy.address()), "holder", TTL).await, node(&server.url(), "next", LONG).await);
    let held = holder.mutex("m").unwrap().acquire().await.unwrap();
    let (fence, mut open) = (held.to_fence().to_string(), Vec::new());
    for level in LEVELS {
        let writer = client(&server.url()).await;
        writer.batch_execute(&(fenced(level, &fence) + "commit")).await.unwrap();
        writer.batch_execute(&fenced(level, &fence)).await.unwrap();
        open.push(writer);
    }
    tokio::time::sleep(TTL * 3).await;
    assert!(held.is_valid(), "the renewals were held up");
    proxy.cut();
    let _next = next.mutex("m").unwrap().acquire_timeout(LONG).await.in_time();
    for (writer, expected) in open.iter().zip(["HA001", "40001", "40001"]) {
        assert_eq!(code(writer.batch_execute("commit").await), expected);
    }
    assert_eq!(code(open[0].batch_execute(&fenced(LEVELS[0], &fence)).await), "HA001");
    assert_eq!(sql(&server, "select count(*) from effects"), "3");
}

async fn no_write_of_32_fenced_writers_lands_after_a_release_or_an_expiry() {
    let server = shop();
    // Each commit keeps its locks for a while, so that some writer always has them.
    sql(
        &server,
        "create function linger() returns trigger language plpgsql \
         as 'begin perform pg_sleep(0.1); return null; end'; \
         create constraint trigger linger after insert on effects initially deferred \
         for each row execute function linger()",
    );
    let proxy = Proxy::start(server.address());
    let (holder, next) =
        (node(&through(proxy.address()), "holder", TTL).await, node(&server.url(), "next", LONG).await);
    for expires in [false, true] {
        let (held, mut writers) = (holder.mutex("m").unwrap().acquire().await.unwrap(), JoinSet::new());
        sql(&server, "truncate effects");
        for _ in 0..32 {
            let (writer, write) =
                (client(&server.url()).await, fenced(LEVELS[0], &held.to_fence().to_string()) + "commit");
            writers.spawn(async move {
                while writer.batch_execute(&write).await.is_ok() {}
                code(writer.batch_execute(&format!("rollback; {write}")).await)
            });
        }
        until(&server, "count(*) > 64 from effects").await;
        let judge = client(&server.url()).await;
        if expires {
            proxy.cut();
        } else {
            held.release().await.unwrap();
        }
        let taken = next.mutex("m").unwrap().acquire_timeout(LONG).await.in_time();
        let at_grant: i64 = judge.query_one("select count(*) from effects", &[]).await.unwrap().get(0);
        assert_eq!(soon("the writers are refused", writers.join_all()).await, ["HA001"; 32]);
        assert_eq!(sql(&server, "select count(*) from effects"), at_grant.to_string());
        taken.release().await.unwrap();
    }
}

/// Works until it has handled `life` items. Then it dies between its transaction and `complete`.
async fn work(server: &Postgres, name: &str, life: usize, skipped: &AtomicUsize) {
    let (proxy, mut database) = (Proxy::start(server.address()), client(&server.url()).await);
    let node = node(&through(proxy.address()), name, TTL).await;
    let (jobs, mut handled) = (jobs(&node), 0);
    loop {
        let (claims, mut done) = (jobs.next(20).await.unwrap_or_default(), Vec::new());
        for claim in &claims {
            let Ok(is_new) = handle(&mut database, claim).await else { continue };
            skipped.fetch_add(usize::from(!is_new), Ordering::Relaxed);
            handled += 1;
            if handled == life {
                proxy.refuse();
                return proxy.cut();
            }
            done.push((claim, &7));
        }
        // A worker that has lost its session continues in the next one.
        drop(jobs.complete_all(done).await);
    }
}

async fn each_committed_item_has_one_effect_although_workers_die() {
    let count: usize = if std::env::var_os("HA_TEST_ALL").is_some() { 10_000 } else { 600 };
    let (server, skipped) = (Arc::new(shop()), Arc::new(AtomicUsize::new(0)));
    let (judge, mut workers) = (node(&server.url(), "judge", LONG).await, JoinSet::new());
    for worker in 0..3 {
        let (server, skipped) = (Arc::clone(&server), Arc::clone(&skipped));
        workers.spawn(async move {
            work(&server, &format!("mortal-{worker}"), count / 10 + 7, &skipped).await;
            work(&server, &format!("lasting-{worker}"), usize::MAX, &skipped).await;
        });
    }
    let (adder, slow) = (client(&server.url()).await, client(&server.url()).await);
    let add = |from: usize| {
        format!(
            "begin; select ha.add('faults', 'jobs', n::text, to_jsonb(n)) \
             from generate_series({from}, {from} + 19) n;"
        )
    };
    // Its rows are the first in the outbox, and the last to be committed.
    slow.batch_execute(&add(0)).await.unwrap();
    for from in (20..count).step_by(20) {
        adder
            .batch_execute(&(add(from) + if from % 100 == 40 { "rollback" } else { "commit" }))
            .await
            .unwrap();
    }
    slow.batch_execute("commit").await.unwrap();
    let (jobs, committed) = (jobs(&judge), count / 5 * 4);
    while jobs.stats().await.unwrap().done < committed as u64 {
        assert!(workers.try_join_next().is_none(), "a worker has failed");
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    let stats = jobs.stats().await.unwrap();
    assert_eq!((stats.ready, stats.claimed, stats.done, stats.dead), (0, 0, committed as u64, 0));
    let effects = "select concat_ws(' ', count(*), count(distinct id), \
                   count(*) filter (where id::int % 100 / 20 = 2)) from effects";
    assert_eq!(sql(&server, effects), format!("{committed} {committed} 0"));
    assert!(skipped.load(Ordering::Relaxed) > 0, "no worker has died behind its transaction");
    let left = "select (select count(*) from ha.completed) + (select count(*) from ha.outbox) \
                + (select count(*) from ha.pending)";
    assert_eq!(sql(&server, left), "0");
}

async fn a_check_that_is_run_early_ends_a_frozen_transaction() {
    let server = shop();
    let (holder, writer) = (node(&server.url(), "holder", LONG).await, client(&server.url()).await);
    let held = holder.mutex("m").unwrap().acquire().await.unwrap();
    writer
        .batch_execute(&(fenced(LEVELS[0], &held.to_fence().to_string()) + "set constraints all immediate"))
        .await
        .unwrap();
    soon("the lock is released", held.release()).await.unwrap();
    writer.batch_execute("commit").await.unwrap_err();
    assert_eq!(sql(&server, "select count(*) from effects"), "0");
}

async fn the_next_claim_finds_the_mark_until_the_item_is_done_or_removed() {
    let server = shop();
    let (worker, mut database) = (node(&server.url(), "worker", LONG).await, client(&server.url()).await);
    let jobs = jobs(&worker);
    let result =
        |claim: &Claim<u32>| sql(&server, &format!("select ha.result('faults', '{}')", claim.to_fence()));
    for is_removed in [true, false] {
        assert!(jobs.add("a", &1).await.unwrap().is_new());
        let first = jobs.next(1).await.unwrap().remove(0);
        assert_eq!(result(&first), "");
        assert!(handle(&mut database, &first).await.unwrap());
        let stale = format!("select ha.complete('faults', '{}')", first.to_fence());
        assert!(first.release().await.unwrap().is_applied());
        let second = jobs.next(1).await.unwrap().remove(0);
        assert_eq!(code(database.batch_execute(&stale).await), "HA001");
        assert!(!handle(&mut database, &second).await.unwrap());
        assert_eq!(result(&second), "7");
        if is_removed {
            assert!(second.bury("to be removed").await.unwrap().is_applied());
            assert_eq!(jobs.remove(["a"]).await.unwrap(), [true]);
        } else {
            assert!(second.complete(&7).await.unwrap().is_applied());
        }
        assert_eq!(sql(&server, "select count(*) from ha.completed"), "0");
    }
}

async fn an_added_item_is_read_as_it_was_written_and_an_id_counts_once() {
    let server = shop();
    let (worker, database) = (node(&server.url(), "worker", LONG).await, client(&server.url()).await);
    let (texts, id) = (worker.work_set::<String>("'; --").unwrap(), "ä'); drop table effects; --");
    let waiting = tokio::spawn({
        let texts = texts.clone();
        async move { texts.next(5).await.unwrap() }
    });
    until(&server, "exists (select from ha.watch where place like '%ready%')").await;
    let add = "select ha.add('faults', '''; --', $1, $2::text::jsonb)";
    database.execute(add, &[&id, &"\"ö \\\\ \" \r\n\t"]).await.unwrap();
    let claims = soon("the waiting worker gets the item", waiting).await.unwrap();
    assert_eq!((claims[0].id(), claims[0].item().as_str()), (id, "ö \\ "));
    let stored = "select right(encode(value, 'escape'), 1) from ha.entry where place like '%item%'";
    assert_eq!(sql(&server, stored), "\"", "a stored payload ends in white space");
    database.execute(add, &[&id, &"\"again\""]).await.unwrap();
    // These are more than one list can name, by their size.
    let large = format!("\"{}\"", "x".repeat(32 * 1024 - 2));
    for number in 0..20 {
        database.execute(add, &[&number.to_string(), &large]).await.unwrap();
    }
    let mut all = claims;
    while all.len() < 21 {
        all.extend(soon("the large items are claimed", texts.next(100)).await.unwrap());
    }
    let stats = texts.stats().await.unwrap();
    assert_eq!((stats.ready, stats.claimed), (0, 21));
}

async fn bad_input_is_refused_and_a_role_needs_only_the_functions() {
    let server = shop();
    let holder = node(&server.url(), "holder", LONG).await;
    let (held, other) = (
        holder.mutex("m").unwrap().acquire().await.unwrap(),
        holder.mutex("n").unwrap().acquire().await.unwrap(),
    );
    let (fence, both) = (held.to_fence().to_string(), held.to_fence().and(other.to_fence()).to_string());
    sql(&server, "create role guest login; grant usage on schema ha to guest");
    let guest = client(&format!("postgres://guest@{}/app", server.address())).await;
    let check = async |namespace: &str, fence: Option<&str>| {
        guest.execute("select ha.check_fence($1, $2)", &[&namespace, &fence]).await
    };
    assert_eq!(code(check("faults", Some(&fence)).await), "42501");
    sql(&server, "grant execute on function ha.check_fence, ha.add, ha.complete, ha.result to guest");
    check("faults", Some(&format!(" {}\n", both.to_uppercase()))).await.unwrap();
    assert_eq!(code(check("another", Some(&fence)).await), "HA001");
    let (longer, huge) = (format!("{fence}00"), format!("fence1-{}7f", "ff".repeat(8)));
    let cut = (0..both.len()).map(|length| Some(&both[..length]));
    for text in cut.chain([None, Some("fence1-00"), Some("fence1-zz"), Some(&longer), Some(&huge)]) {
        assert_eq!(code(check("faults", text).await), "22023", "{text:?}");
    }
    for (statement, expected) in [
        ("table ha.entry", "42501"),
        (&format!("select ha.complete('faults', '{fence}')"), "22023"),
        ("select ha.add('faults', 'jobs', '', '1')", "22023"),
        ("select ha.add('faults', null, 'a', '1')", "22023"),
        ("select ha.add('faults', 'jobs', repeat('ä', 101), '1')", "22023"),
        ("select ha.add('faults', 'jobs', 'a', to_jsonb(repeat('x', 32767)))", "54000"),
    ] {
        assert_eq!(code(guest.batch_execute(statement).await), expected, "{statement}");
    }
    other.release().await.unwrap();
    assert_eq!(code(check("faults", Some(&both)).await), "HA001");
}

async fn the_program_of_the_guide_bills_each_order_once() {
    let server = start(&[]);
    for _ in 0..2 {
        crate::once::run(&server.url()).await.unwrap();
    }
    assert_eq!(sql(&server, "select string_agg(order_id::text, ' ' order by order_id) from invoices"), "1 2");
}
