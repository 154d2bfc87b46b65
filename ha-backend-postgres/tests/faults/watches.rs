//! Whom a commit wakes, and watches without notifications.

use std::time::Duration;

use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::testbed::run;
use ha_conformance::servers::{Test, need};
use ha_core::spi::{Change, Txn, WatchEvent, WatchTarget};
use tokio::task::JoinSet;

use crate::server::{client, sql};
use crate::site::{key, node, session, soon, start, things, until, write};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("watches", run:
    with_a_full_queue_of_notify_commits_succeed_and_watches_catch_up,
    a_release_among_200_waiters_reaches_one_process,
    a_commit_notifies_the_process_that_watches,
);

/// A server whose queue of `NOTIFY` is full, for as long as the client keeps it so.
pub(crate) async fn with_full_queue() -> (Postgres, tokio_postgres::Client) {
    // Older servers have a queue of 8 GB.
    let server = need(Postgres::start(Postgres::NEWEST, &["max_notify_queue_pages = 64"]));
    let (stuck, filler) = (client(&server.url()).await, client(&server.url()).await);
    stuck.batch_execute("listen stuck").await.unwrap();
    stuck.batch_execute("begin").await.unwrap();
    while filler.batch_execute("select pg_notify('stuck', repeat('x', 7000))").await.is_ok() {}
    while filler.batch_execute("notify stuck").await.is_ok() {}
    (server, stuck)
}

async fn with_a_full_queue_of_notify_commits_succeed_and_watches_catch_up() {
    let (server, _stuck) = with_full_queue().await;
    let (watcher, writer) = (session(&server.url()).await, session(&server.url()).await);
    let mut watch = watcher.watch(WatchTarget::Collection(things()));
    soon("a snapshot arrives", watch.next()).await;
    for number in 0..10 {
        let stamp = write(&*writer, Txn::new().create(key(&number.to_string()), "")).await;
        let event = soon("the change arrives", watch.next()).await.unwrap();
        let WatchEvent::Changed { changes, .. } = &event else { panic!("{event:?}") };
        assert!(matches!(&changes[..], [Change::Put(entry)] if *entry.stamp() == stamp), "{event:?}");
    }
    assert_eq!(writer.doubts(), 0);
}

async fn a_release_among_200_waiters_reaches_one_process() {
    let server = start(&["max_connections = 700"]);
    let (url, ttl) = (format!("{}?timeout=30s", server.url()), Duration::from_secs(600));
    let holder = node(&url, "holder", ttl).await;
    let (held, mut waiters) = (holder.mutex("m").unwrap().acquire().await.unwrap(), JoinSet::new());
    for number in 0..200 {
        let waiter = node(&url, &format!("waiter-{number}"), ttl).await;
        waiters.spawn(async move { (waiter.mutex("m").unwrap().acquire().await.unwrap(), waiter) });
    }
    until(&server, "count(distinct watcher) >= 200 from ha.watch where place like '%lock%'").await;
    sql(
        &server,
        "set role app; create table ha.reached (watcher bigint); \
         create function ha.note() returns trigger language plpgsql as \
         'begin insert into ha.reached values (new.watcher); return null; end'; \
         create trigger note after insert on ha.mail for each row execute function ha.note()",
    );
    held.release().await.unwrap();
    let _next = soon("a waiter gets the lock", waiters.join_next()).await.unwrap().unwrap();
    assert_eq!(sql(&server, "select count(distinct watcher) from ha.reached"), "1");
}

/// Polling would hide a notification that is never sent.
async fn a_commit_notifies_the_process_that_watches() {
    let server = start(&[]);
    let (watcher, writer) = (session(&server.url()).await, session(&server.url()).await);
    let mut watch = watcher.watch(WatchTarget::Entry(key("a")));
    soon("a snapshot arrives", watch.next()).await;
    let (listener, mut connection) =
        tokio_postgres::connect(&server.url(), tokio_postgres::NoTls).await.unwrap();
    let notification = tokio::spawn(std::future::poll_fn(move |cx| connection.poll_message(cx)));
    listener
        .batch_execute(&format!("listen ha_{}", sql(&server, "select id from ha.watcher")))
        .await
        .unwrap();
    write(&*writer, Txn::new().create(key("a"), "")).await;
    let heard = soon("it is notified", notification).await.unwrap();
    assert!(matches!(heard, Some(Ok(tokio_postgres::AsyncMessage::Notification(_)))), "{heard:?}");
}
