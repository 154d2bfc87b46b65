//! Each way in which the data of a store can go back begins a generation, and holds grants back.

use std::sync::Arc;

use ha_backend_mysql::MysqlBackend;
use ha_conformance::servers::mysql::{Flavor, Mysql};
use ha_conformance::servers::testbed::run;
use ha_conformance::servers::{Test, need};
use ha_core::ErrorKind;
use ha_core::runtime::TokioRuntime;
use ha_core::spi::{Revision, Session};
use mysql_async::prelude::Queryable;

use crate::site::{
    TTL, connection, names, node, open, open_in, put, soon, start, stop_replication, take, until,
    until_a_lock_is_awaited, url_of, write,
};
use crate::support::config;

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("rollbacks":
    a_crash_holds_grants_back_also_in_a_new_namespace,
    a_new_process_notices_a_dump_that_was_restored_in_place,
    a_store_without_its_witness_grants_a_lost_lock_again,
    a_commit_that_waits_for_its_turn_never_sees_the_empty_table_of_a_restore,
    a_running_process_notices_a_database_that_came_back_empty,
    a_session_leaves_a_read_only_primary_for_a_promoted_replica_that_lags,
    a_former_primary_that_returns_writable_is_passed_over_and_reported,
    processes_that_list_the_nodes_of_galera_in_any_order_use_one,
    processes_that_know_different_nodes_of_galera_never_both_hold_a_lock,
);

/// Checks that `session` is granted nothing, and that its revisions are above `lost`.
async fn assert_held_back(session: &dyn Session, lost: Revision) {
    assert_eq!(session.commit(take("other")).await.unwrap_err().kind(), ErrorKind::Recovering);
    assert!(write(session, put("after")).await.created() > lost);
}

fn a_crash_holds_grants_back_also_in_a_new_namespace() {
    let server = start(&["innodb_flush_log_at_trx_commit=0"]);
    run(async {
        let lost = write(&*open(&server.url()).await.unwrap(), take("lock")).await.created();
        // A restart is known by its second, and must not share it with the first start.
        until(&server, "unix_timestamp() > claimed div 1000000 + 1 from app.hatk_store").await;
        let lost = lost.max(write(&*open(&server.url()).await.unwrap(), take("late")).await.created());
        server.kill();
        server.restart();
        assert_held_back(&*open(&server.url()).await.unwrap(), lost).await;
        assert_held_back(&*open_in(&server.url(), "unknown").await.unwrap(), lost).await;
    });
}

fn a_new_process_notices_a_dump_that_was_restored_in_place() {
    let server = start(&[]);
    run(async {
        let session = open(&server.url()).await.unwrap();
        let lost = lose_a_lock_by_a_restore(&server, &*session).await;
        let new = open(&server.url()).await.unwrap();
        assert_eq!(names(&*new).await, ["kept"]);
        assert_held_back(&*new, lost).await;
        assert!(session.renew().await.unwrap().lineage.generation() > 0);
    });
}

/// The broken variant, which shows that the witness is what the test above relies on.
fn a_store_without_its_witness_grants_a_lost_lock_again() {
    let server = start(&[]);
    let blind = "drop procedure hatk_installed_v2;
        create procedure hatk_installed_v2(out installed bigint) set installed = 0";
    server.sql(&(config(&server.url()).schema_sql() + blind));
    run(async {
        let session = open(&server.url()).await.unwrap();
        lose_a_lock_by_a_restore(&server, &*session).await;
        write(&*open(&server.url()).await.unwrap(), take("lock")).await;
    });
}

fn a_commit_that_waits_for_its_turn_never_sees_the_empty_table_of_a_restore() {
    let server = start(&[]);
    run(async {
        let session = open(&format!("{}?timeout=1m", server.url())).await.unwrap();
        write(&*session, take("lock")).await;
        until(&server, "unix_timestamp() > claimed div 1000000 + 1 from app.hatk_store").await;
        let mut earlier = connection(&server).await;
        let mut restorer = connection(&server).await;
        earlier.query_drop("start transaction; select * from hatk_space for update").await.unwrap();
        let restore = async {
            until_a_lock_is_awaited(&server).await;
            let replace = "create table empty_entry like hatk_entry;
                           rename table hatk_entry to old_entry, empty_entry to hatk_entry";
            let replacing = tokio::spawn(async move { restorer.query_drop(replace).await });
            let has_begun =
                "count(*) > 0 from information_schema.processlist where state like '%metadata lock%'";
            tokio::select! {
                replaced = replacing => replaced.unwrap().unwrap(),
                () = until(&server, has_begun) => {}
            }
            earlier.query_drop("commit").await.unwrap();
        };
        let (outcome, ()) = tokio::join!(session.commit(take("lock")), restore);
        assert!(!outcome.unwrap().is_committed(), "the lock has a second holder");
    });
}

/// Restores a dump that has the entry `kept`, and lacks a lock of `session`. Returns that lock's revision.
async fn lose_a_lock_by_a_restore(server: &Mysql, session: &dyn Session) -> Revision {
    write(session, put("kept")).await;
    let dump = need(server.dump());
    let lost = write(session, take("lock")).await.created();
    // Tables are known by the second of their creation, on a clock that can lag by some milliseconds.
    until(server, "unix_timestamp() > claimed div 1000000 + 1 from app.hatk_store").await;
    server.sql(&dump);
    lost
}

fn a_running_process_notices_a_database_that_came_back_empty() {
    let server = start(&[]);
    run(async {
        let node = node(&server.url(), "node", TTL).await;
        let mutex = node.mutex("deploy").unwrap();
        let guard = mutex.acquire().await.unwrap();
        server.sql("drop database app; create database app");
        soon("the loss of the lock", guard.lost()).await;
        let token = guard.token();
        drop(guard);
        assert!(soon("a new grant", mutex.acquire()).await.unwrap().token() > token);
        assert_eq!(server.sql("select generation > 0 from app.hatk_space"), "1");
    });
}

fn a_session_leaves_a_read_only_primary_for_a_promoted_replica_that_lags() {
    let [primary, replica] = need(Mysql::with_replica(Flavor::under_test()));
    run(async {
        let alone = open(&replica.url()).await.unwrap_err();
        assert!(alone.to_string().contains("read-only"), "{alone}");
        let session = open(&url_of([&replica, &primary])).await.unwrap();
        write(&*session, put("kept")).await;
        until(&replica, "count(*) from information_schema.routines where routine_name = 'hatk_probe_v2'")
            .await;
        until(&replica, "count(*) from app.hatk_entry").await;
        stop_replication(&replica);
        let lost = write(&*session, take("lock")).await.created();

        // This account could write on a read-only server.
        primary.sql("grant all on *.* to app@'%'; set global read_only = 1");
        replica.sql("set global read_only = 0");
        assert_eq!(names(&*session).await, ["kept"]);
        assert_held_back(&*session, lost).await;
        assert_eq!(primary.sql("select count(*) from app.hatk_entry where name = 'after'"), "0");
    });
}

fn a_former_primary_that_returns_writable_is_passed_over_and_reported() {
    let [former, promoted] = need(Mysql::with_replica(Flavor::under_test()));
    let both = url_of([&former, &promoted]);
    run(async {
        write(&*open(&both).await.unwrap(), put("early")).await;
        until(&promoted, "count(*) from information_schema.routines where routine_name = 'hatk_probe_v2'")
            .await;
        until(&promoted, "count(*) from app.hatk_entry").await;
        until(&former, "unix_timestamp() > claimed div 1000000 + 1 from app.hatk_store").await;
        stop_replication(&promoted);
        former.kill();
        promoted.sql("set global read_only = 0");
        write(&*open(&format!("{both}?failover=async")).await.unwrap(), put("late")).await;

        former.restart();
        former.sql("update app.hatk_store set server = 'its earlier host name'");
        // A process that knows only this server makes it take over, later than its successor did.
        assert_eq!(names(&*open(&former.url()).await.unwrap()).await, ["early"]);
        assert_eq!(names(&*open(&both).await.unwrap()).await, ["early", "late"]);
        let runtime = Arc::new(TokioRuntime::current().unwrap());
        let found = MysqlBackend::new(config(&both)).examine(runtime).await.unwrap();
        assert!(
            found.warnings.join("\n").contains(&format!("of all but {}", promoted.address())),
            "{found:?}"
        );
    });
}

fn processes_that_list_the_nodes_of_galera_in_any_order_use_one() {
    let nodes = need(Mysql::galera());
    run(async {
        let first = node(&url_of(&nodes), "first", TTL * 3).await;
        let leadership = first.election("e").unwrap().campaign().await.unwrap();
        let second = node(&url_of(nodes.iter().rev()), "second", TTL * 3).await;
        soon("another lock", second.mutex("m").unwrap().acquire()).await.unwrap().release().await.unwrap();
        assert_eq!(nodes[2].sql("select generation from app.hatk_space"), "0");

        nodes[0].end();
        until(&nodes[1], "generation > 0 from app.hatk_space").await;
        soon("a lock after the hold", second.mutex("m").unwrap().acquire())
            .await
            .unwrap()
            .release()
            .await
            .unwrap();
        assert!(leadership.is_valid(), "the term must outlast the change of the node");
        assert_eq!(second.election("e").unwrap().leader().await.unwrap().unwrap().node, "first");
    });
}

fn processes_that_know_different_nodes_of_galera_never_both_hold_a_lock() {
    let nodes = need(Mysql::galera());
    run(async {
        let first = open(&nodes[0].url()).await.unwrap();
        let lost = write(&*first, take("lock")).await.created();
        assert_held_back(&*open(&nodes[1].url()).await.unwrap(), lost).await;
        until(&nodes[0], "generation > 0 from app.hatk_space").await;
        assert_eq!(first.commit(take("third")).await.unwrap_err().kind(), ErrorKind::Recovering);
    });
}
