//! How watches wait in the server, and what they send.

use std::time::Duration;

use ha_conformance::servers::Test;
use ha_conformance::servers::mysql::Mysql;
use ha_conformance::servers::testbed::{NAMESPACE, run};
use ha_core::spi::{Revision, WatchEvent, WatchTarget};
use mysql_async::prelude::Queryable;
use tokio::task::JoinHandle;

use crate::site::{connection, open, put, soon, start, things, until, write};
use crate::support::config;

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("waits":
    waiters_share_one_poll_and_each_ends_at_its_own_change,
    a_waiter_polls_alone_where_named_locks_are_refused,
    a_watch_reports_a_change_although_its_wait_never_answers,
    a_session_sends_nothing_that_ties_it_to_a_server_of_a_proxy,
);

/// A server on which no wait ends by its time. `change` edits the procedures further.
fn with_endless_waits(change: impl Fn(String) -> String) -> Mysql {
    let server = start(&[]);
    let script = config(&server.url()).schema_sql();
    assert!(script.contains("began + 900000"));
    server.sql(&change(script.replace("began + 900000", "began + 900000000")));
    server
}

/// Waits for a change of the entry `name`. The connection stays open and silent afterwards, as if
/// it were frozen.
async fn wait(server: &Mysql, seen: Revision, name: &str) -> JoinHandle<mysql_async::Conn> {
    let checksum = crc32fast::hash(&[NAMESPACE.as_bytes(), b"\xffthings\xff", name.as_bytes()].concat());
    let call = format!("call hatk_wait_v2('{NAMESPACE}', 0, {}, '{checksum}', 0.05)", seen.as_u64());
    let mut waiter = connection(server).await;
    tokio::spawn(async move { waiter.query_drop(call).await.map(|()| waiter).unwrap() })
}

async fn assert_each_ends_at_its_own_change(server: &Mysql, sleeping: u8) {
    let session = open(&server.url()).await.unwrap();
    let seen = write(&*session, put("first")).await.created();
    let waiters = [wait(server, seen, "a").await, wait(server, seen, "b").await];
    let states = "from information_schema.processlist";
    until(
        server,
        &format!("sum(state = 'User sleep') = {sleeping} and sum(state like 'User %') = 2 {states}"),
    )
    .await;
    let mut frozen = Vec::new();
    for (name, waiter) in ["a", "b"].into_iter().zip(waiters) {
        tokio::time::sleep(Duration::from_millis(200)).await;
        assert!(!waiter.is_finished(), "the wait for {name} has ended early");
        write(&*session, put(name)).await;
        frozen.push(soon("the end of a wait", waiter).await.unwrap());
    }
    let gate = format!("concat_ws(':', 'hatk', crc32('app'), crc32('{NAMESPACE}'), {})", seen.as_u64());
    assert_eq!(server.sql(&format!("select is_free_lock({gate})")), "1");
}

fn waiters_share_one_poll_and_each_ends_at_its_own_change() {
    let server = with_endless_waits(|script| script.replace("get_lock(gate, 1)", "get_lock(gate, 900)"));
    run(assert_each_ends_at_its_own_change(&server, 1));
}

fn a_waiter_polls_alone_where_named_locks_are_refused() {
    let refusal = "signal sqlstate '42000' set mysql_errno = 1235";
    let server =
        with_endless_waits(|script| script.replace("select get_lock(gate, 1) into has_gate", refusal));
    run(assert_each_ends_at_its_own_change(&server, 2));
}

fn a_watch_reports_a_change_although_its_wait_never_answers() {
    let server = with_endless_waits(|script| script.replace("waiting: loop", "do sleep(900); waiting: loop"));
    run(async {
        let writer = open(&server.url()).await.unwrap();
        let watcher = open(&format!("{}?timeout=600s", server.url())).await.unwrap();
        let mut watch = watcher.watch(WatchTarget::Collection(things()));
        watch.next().await.unwrap();
        until(&server, "sum(state = 'User sleep') > 0 from information_schema.processlist").await;
        write(&*writer, put("a")).await;
        let event = soon("the change", watch.next()).await.unwrap();
        assert!(matches!(event, WatchEvent::Changed { .. }), "{event:?}");
    });
}

/// ProxySQL keeps a connection on the writer after a `set` that it does not track, and then refuses
/// each query that a rule sends to the readers.
fn a_session_sends_nothing_that_ties_it_to_a_server_of_a_proxy() {
    let server = start(&["general_log=1", "log_output=TABLE"]);
    let sent = "from mysql.general_log where user_host like '%[app]%' and command_type = 'Query'";
    run(async {
        let session = open(&server.url()).await.unwrap();
        let mut watch = session.watch(WatchTarget::Collection(things()));
        watch.next().await.unwrap();
        until(&server, &format!("count(*) > 1 {sent} and argument like 'call hatk_wait%'")).await;
        let ties = "(argument like 'select%' or argument like 'set%completion_type%')";
        assert_eq!(server.sql(&format!("select argument {sent} and {ties}")), "");
    });
}
