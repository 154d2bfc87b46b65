//! A store in use: holders that die and freeze, and a server with tight limits.

use ha_conformance::servers::testbed::run;
use ha_conformance::servers::{Direction, Proxy, Test};
use ha_core::ErrorKind;
use ha_core::spi::{CollectionPage, Page, Txn, WatchEvent, WatchTarget};
use mysql_async::prelude::Queryable;

use crate::site::{
    TESTBED, TTL, connection, key, names, node, open, put, soon, start, things, until,
    until_a_lock_is_awaited, write,
};
use crate::support::config;

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("running":
    no_two_holders_overlap_while_some_are_killed_and_frozen,
    a_holder_that_renews_blindly_is_caught,
    a_dropped_acquire_or_campaign_blocks_no_other_node,
    a_client_that_stops_reading_blocks_no_other,
    a_request_beyond_the_packet_limit_is_refused_and_the_session_goes_on,
    a_holder_outlasts_killed_connections_and_a_refusal_of_new_ones,
    a_commit_that_loses_a_deadlock_is_applied_once,
    a_connection_outlasts_the_wait_timeout_of_the_server,
    no_read_waits_for_the_locks_of_a_commit,
    an_error_behind_the_first_result_is_reported,
    an_entry_of_a_registry_returns_after_its_row_was_deleted_by_hand,
    the_log_stays_bounded_and_a_watch_that_it_has_left_behind_gets_a_snapshot,
);

fn no_two_holders_overlap_while_some_are_killed_and_frozen() {
    TESTBED.kill_and_freeze_holders(&start(&[]));
}

fn a_holder_that_renews_blindly_is_caught() {
    TESTBED.catch_blind_renewals(&start(&[]));
}

fn a_dropped_acquire_or_campaign_blocks_no_other_node() {
    let server = start(&[]);
    TESTBED.drop_acquires(&server);
    TESTBED.drop_campaigns(&server);
}

fn a_client_that_stops_reading_blocks_no_other() {
    let server = start(&[]);
    let proxy = Proxy::start(server.address());
    run(async {
        let other = open(&server.url()).await.unwrap();
        for number in 0..400 {
            write(&*other, Txn::new().create(key(&number.to_string()), vec![0; 60_000])).await;
        }
        let frozen = open(&format!("mysql://app@{}/app?timeout=10m", proxy.address())).await.unwrap();
        proxy.hold(Direction::ToClient);
        let stuck = frozen.commit(put("frozen").read_back(things(), Page::by_name(1_000)));
        let others = async {
            until(&server, "count(*) from app.hatk_entry where name = 'frozen'").await;
            write(&*other, put("other")).await;
            other.end(frozen.id()).await.unwrap();
        };
        tokio::select! {
            answer = stuck => panic!("the answer has passed the proxy: {answer:?}"),
            () = others => {}
        }
    });
}

fn a_request_beyond_the_packet_limit_is_refused_and_the_session_goes_on() {
    let server = start(&["max_allowed_packet=1M"]);
    run(async {
        let session = open(&server.url()).await.unwrap();
        let large = (0..20).fold(Txn::new(), |txn, n| txn.create(key(&n.to_string()), vec![0; 60_000]));
        let error = session.commit(large).await.unwrap_err();
        assert!(
            error.kind() == ErrorKind::TooLarge && error.to_string().contains("max_allowed_packet"),
            "{error}"
        );
        write(&*session, put("small")).await;
        assert_eq!(names(&*session).await, ["small"]);
    });
}

fn a_holder_outlasts_killed_connections_and_a_refusal_of_new_ones() {
    let server = start(&[]);
    run(async {
        let node = node(&server.url(), "node", TTL * 2).await;
        let guard = node.mutex("m").unwrap().acquire().await.unwrap();
        server.disconnect();
        let values = node.store().collection("c").unwrap();
        assert!(soon("a write", values.create("a", "")).await.unwrap().is_done());
        server.sql("alter user app@'%' with max_user_connections 1");
        tokio::time::sleep(TTL * 3).await;
        if !guard.is_valid() {
            ha_conformance::timed_out("the lock is lost");
        }
    });
}

fn a_commit_that_loses_a_deadlock_is_applied_once() {
    let server = start(&[]);
    run(async {
        let session = open(&format!("{}?timeout=1m", server.url())).await.unwrap();
        let stamp = write(&*session, put("entry")).await;
        let mut other = connection(&server).await;
        // The server rolls back the transaction that has written less.
        let rows = vec!["(0)"; 100].join(",");
        let heavy = format!(
            "create table own (n int); start transaction; insert into own values {rows};
             select * from hatk_entry for update"
        );
        other.query_drop(heavy).await.unwrap();
        let deadlock = async {
            until_a_lock_is_awaited(&server).await;
            other.query_drop("select * from hatk_space for update; commit").await.unwrap();
        };
        let update = write(&*session, Txn::new().update(stamp.clone(), "new"));
        let (updated, ()) = tokio::join!(update, soon("a deadlock", deadlock));
        assert!(server.sql("show engine innodb status").contains("LATEST DETECTED DEADLOCK"));
        assert_eq!(updated.modified().as_u64(), stamp.modified().as_u64() + 1);
    });
}

fn a_connection_outlasts_the_wait_timeout_of_the_server() {
    let server = start(&["wait_timeout=1"]);
    run(async {
        let session = open(&server.url()).await.unwrap();
        until(&server, "count(*) from information_schema.processlist where user = 'app' and time >= 3").await;
        write(&*session, put("later")).await;
    });
}

fn no_read_waits_for_the_locks_of_a_commit() {
    let server = start(&[]);
    run(async {
        let session = open(&server.url()).await.unwrap();
        write(&*session, put("entry")).await;
        // After so many uses, the start of the server can no longer be read from this function.
        server.sql("do benchmark(1 << 24, uuid_short())");
        let mut commit = connection(&server).await;
        let locks =
            "start transaction; select * from hatk_space for update; select * from hatk_entry for update";
        commit.query_drop(locks).await.unwrap();
        assert_eq!(soon("a listing", names(&*session)).await, ["entry"]);
        let collections =
            soon("the collections", session.collections(CollectionPage::below(&[], 10).unwrap())).await;
        assert_eq!(collections.unwrap().names().len(), 1);
    });
}

fn an_entry_of_a_registry_returns_after_its_row_was_deleted_by_hand() {
    let server = start(&[]);
    run(async {
        let node = node(&server.url(), "node", TTL * 3).await;
        node.registry("services").unwrap().publish("api", "its-address").await.unwrap();
        let row = "from app.hatk_entry where locate('its-address', value)";
        until(&server, "count(*) > 0 from information_schema.processlist where info like 'do sleep%'").await;
        assert_eq!(server.sql(&format!("delete {row}; select row_count()")), "1");
        until(&server, &format!("count(*) {row}")).await;
    });
}

fn an_error_behind_the_first_result_is_reported() {
    let server = start(&[]);
    let url = format!("mysql://plain@{}/app", server.address());
    server.sql(&format!("create user plain@'%'; {}", config(&url).schema_sql()));
    server.sql(&config(&url).grants_sql("plain", "%"));
    run(async {
        let session = open(&url).await.unwrap();
        server.sql("revoke select on app.hatk_entry from plain@'%'");
        let error = session.list(&things(), Page::by_name(1)).await.unwrap_err();
        assert!(error.kind() == ErrorKind::Denied && error.to_string().contains("hatk_entry"), "{error}");
    });
}

fn the_log_stays_bounded_and_a_watch_that_it_has_left_behind_gets_a_snapshot() {
    let server = start(&[]);
    let proxy = Proxy::start(server.address());
    run(async {
        let watching = open(&format!("mysql://app@{}/app?timeout=10m", proxy.address())).await.unwrap();
        let mut watch = watching.watch(WatchTarget::Entry(key("early")));
        assert!(matches!(watch.next().await, Some(WatchEvent::Snapshot { .. })));
        proxy.hold(Direction::ToServer);
        let writer = open(&server.url()).await.unwrap();
        let mut stamp = write(&*writer, put("busy")).await;
        // A call that still waits in the server would report the next change.
        until(&server, "sum(command <> 'Sleep') = 0 from information_schema.processlist where user = 'app'")
            .await;
        write(&*writer, put("early")).await;
        // This stands for as many commits.
        server.sql("update app.hatk_space set revision = revision + 5000");
        for _ in 0..40 {
            stamp = write(&*writer, Txn::new().update(stamp, "")).await;
        }
        assert_eq!(server.sql("select count(*) <= 40 from app.hatk_change"), "1");
        proxy.heal();
        let event = soon("a snapshot", watch.next()).await.unwrap();
        assert!(matches!(&event, WatchEvent::Snapshot { entries, .. } if entries.len() == 1), "{event:?}");
    });
}
