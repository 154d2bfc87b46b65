//! Nodes that run while a dump is restored, or while a table is rebuilt.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::join_all;
use ha_conformance::servers::testbed::run;
use ha_conformance::servers::{Test, need};
use ha_core::Coordinator;
use ha_core::lock::MutexGuard;
use tokio::sync::watch;
use tokio::task::spawn_blocking;

use crate::site::{TTL, node, soon, start, until};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("restores":
    a_dump_is_restored_whole_beside_running_nodes,
    a_holder_outlasts_a_rebuild_of_the_table_and_grants_follow,
);

/// Tables are known by the second of their creation, on a clock that can lag by some milliseconds.
const IS_SETTLED: &str = "unix_timestamp() > claimed div 1000000 + 1 from app.hatk_store";

/// `HA_TEST_RESTORES` sets the number of restores.
fn a_dump_is_restored_whole_beside_running_nodes() {
    let restores = std::env::var("HA_TEST_RESTORES").map_or(3, |number| number.parse().unwrap());
    let server = Arc::new(start(&[]));
    server.sql("create table app.orders (id int primary key); insert into app.orders values (1), (2), (3)");
    let url = format!("{}?failover=none", server.url());
    run(async {
        let nodes = join_all(["a", "b", "c"].map(|name| node(&url, name, TTL / 2))).await;
        let holder = Mutex::default();
        let grants = watch::Sender::new(());
        let restoring = async {
            soon("the first grant", grants.subscribe().changed()).await.unwrap();
            let dump = need(server.dump_with(&["--routines"]));
            // The pauses let the nodes meet each table and procedure while it is missing, and each
            // empty table.
            let slow = dump.replace("\nCREATE TABLE", "\ndo sleep(0.1); CREATE TABLE");
            let slow = slow.replace("\nLOCK TABLES", "\ndo sleep(0.1); LOCK TABLES");
            let slow = slow.replace("\nDELIMITER ;;", "\ndo sleep(0.03);\nDELIMITER ;;");
            let anew = format!("drop database app; do sleep(0.3); {slow}");
            for script in [&slow, &dump, &anew].into_iter().cycle().take(restores) {
                until(&server, IS_SETTLED).await;
                let (restorer, script) = (Arc::clone(&server), format!("delete from app.orders; {script}"));
                spawn_blocking(move || restorer.sql(&script)).await.unwrap();
                assert_eq!(server.sql("select count(*) from app.orders"), "3");
                soon("a grant after the restore", grants.subscribe().changed()).await.unwrap();
            }
        };
        tokio::select! {
            _ = join_all(nodes.iter().map(|node| take_turns(node, &holder, &grants))) => {}
            () = restoring => {}
        }
    });
}

/// Takes a lock again and again, and checks that the previous `holder` has lost or released it.
async fn take_turns(node: &Coordinator, holder: &Mutex<Option<MutexGuard>>, grants: &watch::Sender<()>) {
    let mutex = node.mutex("m").unwrap();
    loop {
        let guard = mutex.acquire().await.unwrap();
        let token = guard.token();
        let previous = holder.lock().unwrap().replace(guard);
        assert!(!previous.is_some_and(|previous| previous.is_valid()), "the lock has two holders");
        grants.send_replace(());
        tokio::time::sleep(Duration::from_millis(700)).await;
        holder.lock().unwrap().take_if(|guard| guard.token() == token);
    }
}

fn a_holder_outlasts_a_rebuild_of_the_table_and_grants_follow() {
    let server = start(&[]);
    run(async {
        let node = node(&format!("{}?failover=none", server.url()), "node", TTL).await;
        let guard = node.mutex("held").unwrap().acquire().await.unwrap();
        until(&server, IS_SETTLED).await;
        server.sql("optimize table app.hatk_entry");
        drop(soon("another lock", node.mutex("other").unwrap().acquire()).await.unwrap());
        if !guard.is_valid() {
            ha_conformance::timed_out("the lock is lost");
        }
    });
}
