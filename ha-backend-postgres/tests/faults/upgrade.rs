//! A store with the routines of format 1 gets the present ones.
//!
//! A process with `migrate=no` stands for one of the earlier release: it sends the same calls.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use ha_backend_postgres::PostgresBackend;
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::testbed::{LONG, run};
use ha_conformance::servers::{Test, need};
use ha_core::runtime::TokioRuntime;
use ha_core::spi::Txn;
use tokio::task::JoinSet;

use crate::failover::{grant, is_noticed};
use crate::restore::{TAKE_SNAPSHOT, USE_SNAPSHOT, archive, from_outside};
use crate::server::{client, config, sql};
use crate::sessions::{claims, complete};
use crate::site::{node, session, start, take, until, write};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("upgrade", run:
    running_processes_and_open_transactions_notice_nothing,
    an_upgraded_store_equals_a_new_one,
    a_role_with_few_rights_works_before_and_after_the_owner_upgrades,
    a_locked_store_is_used_as_it_is_and_upgraded_later,
    a_template_from_before_the_upgrade_begins_a_generation,
    a_dump_from_before_the_upgrade_replaces_the_upgraded_store,
);

fn install_format_1(server: Postgres) -> Postgres {
    sql(&server, &format!("set role app; {}", include_str!("../support/format_1.sql")));
    server
}

fn of_earlier_release(server: &Postgres) -> String {
    format!("{}?migrate=no&timeout=20s", server.url())
}

async fn needs_upgrade(url: &str) -> bool {
    let runtime = Arc::new(TokioRuntime::current().unwrap());
    PostgresBackend::new(config(url)).examine(runtime).await.unwrap().needs_upgrade
}

async fn running_processes_and_open_transactions_notice_nothing() {
    let server = install_format_1(start(&[]));
    let (earlier, is_over) = (of_earlier_release(&server), Arc::new(AtomicBool::new(false)));
    let (worker, database) = (node(&earlier, "worker", LONG).await, client(&server.url()).await);
    let claims = claims(&server, &worker, 2).await;
    database.batch_execute("begin").await.unwrap();
    assert!(complete(&database, &claims[0], "1").await);
    let mut lockers = JoinSet::new();
    for number in 0..3 {
        let (session, is_over) = (session(&earlier).await, Arc::clone(&is_over));
        lockers.spawn(async move {
            let lineage = session.renew().await.unwrap().lineage;
            while !is_over.load(Ordering::SeqCst) {
                let held = write(&*session, take(&number.to_string())).await;
                assert!(session.commit(Txn::new().delete(held)).await.unwrap().is_committed());
            }
            assert_eq!(session.renew().await.unwrap().lineage, lineage);
        });
    }
    until(&server, "count(*) > 30 from ha.receipt").await;
    assert!(needs_upgrade(&earlier).await);
    let url = format!("{}?timeout=20s", server.url());
    // On a busy machine an attempt may give way to the calls.
    while needs_upgrade(&earlier).await {
        let (first, _, _) = tokio::join!(session(&url), session(&url), session(&url));
        assert_eq!(first.renew().await.unwrap().lineage.hold_until(), None);
    }
    is_over.store(true, Ordering::SeqCst);
    lockers.join_all().await;
    database.batch_execute("commit; begin").await.unwrap();
    assert!(!complete(&database, &claims[0], "1").await);
    assert!(complete(&database, &claims[1], "1").await && !complete(&database, &claims[1], "1").await);
    database.batch_execute("commit").await.unwrap();
}

async fn an_upgraded_store_equals_a_new_one() {
    let server = install_format_1(start(&[]));
    let definitions = "select string_agg(line, ',' order by line) from ( \
        select pg_get_functiondef(oid) || proacl::text from pg_proc where pronamespace = 'ha'::regnamespace \
        union all select concat(relname, pg_get_viewdef(c.oid), attname, atttypid::regtype) \
        from pg_class c join pg_attribute on attrelid = c.oid where relnamespace = 'ha'::regnamespace) all_ (line)";
    session(&server.url()).await;
    let (upgraded, script) = (sql(&server, definitions), config(&server.url()).upgrade_sql());
    sql(&server, &script);
    assert_eq!(sql(&server, definitions), upgraded, "a second upgrade changes nothing");
    sql(&server, "drop schema ha cascade");
    session(&server.url()).await;
    assert_eq!(sql(&server, definitions), upgraded);
    sql(&server, "create or replace function ha.formats() returns int[] return array[1, 2, 3]");
    let refused = client(&server.url()).await.batch_execute(&script).await.unwrap_err();
    assert!(format!("{refused:?}").contains("later release"), "{refused:?}");
}

async fn a_role_with_few_rights_works_before_and_after_the_owner_upgrades() {
    let server = install_format_1(start(&[]));
    let url = format!("postgres://guest@{}/app", server.address());
    sql(&server, &format!("create role guest login; {}", config(&url).grants_sql("guest")));
    let before = session(&url).await;
    write(&*before, take("a")).await;
    assert!(needs_upgrade(&url).await);
    sql(&server, &format!("set role app; {}", config(&url).upgrade_sql()));
    assert!(!needs_upgrade(&url).await);
    write(&*before, take("b")).await;
    write(&*session(&url).await, take("c")).await;
}

async fn a_locked_store_is_used_as_it_is_and_upgraded_later() {
    let server = install_format_1(start(&[]));
    let (url, reader) = (server.url(), client(&server.url()).await);
    reader.batch_execute("begin; table ha.trusted").await.unwrap();
    write(&*session(&url).await, take("a")).await;
    assert!(needs_upgrade(&url).await);
    reader.batch_execute("commit").await.unwrap();
    write(&*session(&url).await, take("b")).await;
    assert!(!needs_upgrade(&url).await);
}

async fn a_template_from_before_the_upgrade_begins_a_generation() {
    let server = install_format_1(start(&[]));
    session(&of_earlier_release(&server)).await.close().await.unwrap();
    // The hold lasts for the longest ttl that the namespace has seen.
    sql(&server, "update ha.namespace set longest = '0'");
    from_outside(&server, TAKE_SNAPSHOT).await;
    let (lost, was_held) = grant(&server, "lost").await;
    assert!(!was_held, "the upgrade has held a grant back");
    from_outside(&server, USE_SNAPSHOT).await;
    is_noticed(&server, "lost", &lost).await;
}

async fn a_dump_from_before_the_upgrade_replaces_the_upgraded_store() {
    let server = install_format_1(need(Postgres::start(Postgres::OLDEST, &[])));
    archive(&server, "pg_dump", &["--format=custom", "--file"]);
    let (lost, _) = grant(&server, "lost").await;
    archive(&server, "pg_restore", &["--clean", "--single-transaction"]);
    assert!(needs_upgrade(&server.url()).await);
    is_noticed(&server, "lost", &lost).await;
    assert!(!needs_upgrade(&server.url()).await);
}
