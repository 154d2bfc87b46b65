//! A user's transaction that hangs in its commit holds up only the end of its own grant.

use std::time::Duration;

use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::testbed::{LONG, run};
use ha_conformance::servers::{Proxy, Test};
use ha_core::Coordinator;

use crate::server::{client, sql};
use crate::site::{TTL, node, soon, start, through};
use crate::transactions::jobs;

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("transactions::stalls", run:
    a_blocked_release_holds_up_no_other_recipe,
    a_blocked_expiry_holds_up_no_other_recipe,
    a_blocked_item_holds_up_no_addition_and_no_other_worker,
);

/// Whether a call waits for a fence lock, and whether such a call holds the lock of a namespace or
/// of a recipe. Those have two keys.
const WAITING: &str = "select (count(*) > 0) || ' ' || coalesce(bool_or(exists ( \
        select from pg_locks held where held.pid = waiting.pid and held.objsubid = 2)), false) \
    from pg_locks waiting where not granted and (classid, objid, objsubid) in ( \
        select classid, objid, objsubid from pg_locks where locktype = 'advisory' and pid is null)";

fn server() -> Postgres {
    start(&["max_prepared_transactions = 1"])
}

/// Leaves a transaction between the two phases of its commit, where it has the locks of `fence`.
async fn hang(server: &Postgres, fence: impl std::fmt::Display) {
    let prepare = format!("begin; select ha.check_fence('faults', '{fence}'); prepare transaction 'hung'");
    client(&server.url()).await.batch_execute(&prepare).await.unwrap();
}

/// Lets the `nodes` lock and work, until a call has been seen `times` to wait for the hung transaction.
async fn go_on_beside(server: &Postgres, nodes: &[&Coordinator], mut times: usize) {
    let mut number = 0;
    while times > 0 {
        for node in nodes {
            number += 1;
            node.mutex("other").unwrap().acquire().await.unwrap().release().await.unwrap();
            let mails = node.work_set::<u32>("mails").unwrap();
            assert!(mails.add(&number.to_string(), &number).await.unwrap().is_new());
            assert!(mails.next(1).await.unwrap()[0].complete(&()).await.unwrap().is_applied());
        }
        match &*sql(server, WAITING) {
            "true false" => times -= 1,
            waiting => assert_eq!(waiting, "false false", "a call waits with other locks"),
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
}

pub(crate) async fn release(times: usize) {
    let server = server();
    let (holder, next) = (node(&server.url(), "holder", LONG).await, node(&server.url(), "next", LONG).await);
    let (held, kept) = (holder.mutex("m").unwrap().acquire().await.unwrap(), holder.mutex("kept").unwrap());
    let kept = kept.acquire().await.unwrap();
    hang(&server, held.to_fence()).await;
    drop(held);
    let mutex = next.mutex("m").unwrap();
    let waiter = tokio::spawn(async move { mutex.acquire().await.unwrap() });
    go_on_beside(&server, &[&holder, &next], times).await;
    assert!(!waiter.is_finished(), "the lock was passed on before the transaction had ended");
    assert!(kept.is_valid());
    // A call that had timed out would have been fenced off.
    assert_eq!(sql(&server, "select max(epoch) from ha.session"), "0");
    sql(&server, "commit prepared 'hung'");
    drop(soon("the lock is passed on", waiter).await.unwrap());
}

pub(crate) async fn expiry(times: usize) {
    let server = server();
    let proxy = Proxy::start(server.address());
    let holder = node(&through(proxy.address()), "holder", TTL).await;
    let (next, other) = (node(&server.url(), "next", LONG).await, node(&server.url(), "other", LONG).await);
    let (held, mutex) = (holder.mutex("m").unwrap().acquire().await.unwrap(), next.mutex("m").unwrap());
    hang(&server, held.to_fence()).await;
    proxy.cut();
    let waiter = tokio::spawn(async move { mutex.acquire().await.unwrap() });
    go_on_beside(&server, &[&next, &other], times).await;
    assert!(!waiter.is_finished(), "the lock was passed on before the transaction had ended");
    sql(&server, "rollback prepared 'hung'");
    drop(soon("the lock is passed on", waiter).await.unwrap());
}

async fn a_blocked_release_holds_up_no_other_recipe() {
    soon("the release is seen to wait", release(10)).await;
}

async fn a_blocked_expiry_holds_up_no_other_recipe() {
    soon("the expiry is seen to wait", expiry(10)).await;
}

async fn a_blocked_item_holds_up_no_addition_and_no_other_worker() {
    let server = server();
    let (first, second) =
        (node(&server.url(), "first", LONG).await, node(&server.url(), "second", LONG).await);
    sql(&server, "select ha.add('faults', 'jobs', 'hung', '1')");
    let claim = jobs(&first).next(1).await.unwrap().remove(0);
    hang(&server, claim.to_fence()).await;
    drop(claim);
    soon("the release is seen to wait", go_on_beside(&server, &[&first], 1)).await;
    sql(&server, "select ha.add('faults', 'jobs', 'hung', '2'), ha.add('faults', 'jobs', 'free', '3')");
    let free = soon("the other item is claimed", jobs(&second).next(2)).await.unwrap();
    assert_eq!(free.iter().map(|claim| claim.id()).collect::<Vec<_>>(), ["free"]);
    sql(&server, "commit prepared 'hung'");
    assert_eq!(*soon("the item comes back", jobs(&second).next(1)).await.unwrap()[0].item(), 1);
}
