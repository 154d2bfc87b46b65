//! The order in which the rows of `ha.add` become items: keys, and large transactions.

use ha_conformance::servers::Test;
use ha_conformance::servers::testbed::{LONG, run};
use ha_core::work_set::{Item, OnDeadLetter, Status, WorkSet};

use crate::server::{client, sql};
use crate::sessions::complete;
use crate::site::{node, soon};
use crate::transactions::{code, jobs, shop};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("transactions::outbox", run:
    rows_and_library_calls_share_the_order_of_a_key,
    a_library_call_does_not_overtake_the_rows_of_its_key,
    a_key_with_many_rows_holds_up_no_other,
    an_item_with_a_key_is_completed_in_a_transaction,
    a_row_takes_a_free_place_of_its_key,
    bad_keys_and_reserved_names_are_refused,
    a_row_whose_work_set_has_lost_its_keys_becomes_a_dead_letter,
    an_urgent_row_passes_a_bulk,
    a_busy_key_holds_up_no_other_addition_or_result,
    a_removed_item_does_not_come_back_from_a_duplicate_row,
    the_id_of_a_row_that_waits_is_known,
    rows_that_wait_are_open_work,
);

/// Adds the items `prefix1` to `prefix<count>` in one statement.
fn bulk(prefix: &str, count: u32, options: &str) -> String {
    format!(
        "select count(ha.add('faults', 'jobs', '{prefix}' || n, '0' {options})) from generate_series(1, {count}) n"
    )
}

/// Completes `count` items, of which only one may be ready at a time. Returns their ids.
async fn one_by_one(jobs: &WorkSet<u32>, count: usize) -> Vec<String> {
    let mut ids = Vec::new();
    while ids.len() < count {
        let claims = soon("an item is claimed", jobs.next(9)).await.unwrap();
        assert_eq!(claims.len(), 1, "after {ids:?}");
        assert!(claims[0].complete(&()).await.unwrap().is_applied());
        ids.push(claims[0].id().to_owned());
    }
    ids
}

async fn rows_and_library_calls_share_the_order_of_a_key() {
    let server = shop();
    let worker = node(&server.url(), "worker", LONG).await;
    let jobs = jobs(&worker);
    jobs.enable_keys(OnDeadLetter::Block).await.unwrap();
    // Both writers fill a page of the queue that the other one has begun.
    sql(&server, &bulk("a", 20, ", key => 'ü'"));
    jobs.add_all((1..=20).map(|at| Item::new(format!("b{at}"), 0).key("ü"))).await.unwrap();
    sql(&server, &bulk("c", 30, ", key => 'ü', priority => n % 3 - 1"));
    sql(&server, &bulk("a", 20, ", key => 'ü'"));
    let expected = [("a", 20), ("b", 20), ("c", 30)].into_iter();
    let expected = expected.flat_map(|(prefix, count)| (1..=count).map(move |at| format!("{prefix}{at}")));
    assert_eq!(one_by_one(&jobs, 70).await, Vec::from_iter(expected));
    soon("the work-set is drained", jobs.wait_drained()).await.unwrap();
    assert_eq!(jobs.stats().await.unwrap().done, 70);
}

async fn a_library_call_does_not_overtake_the_rows_of_its_key() {
    let server = shop();
    let worker = node(&server.url(), "worker", LONG).await;
    let jobs = jobs(&worker);
    jobs.enable_keys(OnDeadLetter::Block).await.unwrap();
    sql(&server, &bulk("urgent", 3_000, ", priority => 1, delay => '1 day'"));
    sql(&server, &bulk("a", 250, ", key => 'k'"));
    assert!(jobs.add_all([Item::new("last", 0).key("k")]).await.unwrap()[0].is_new());
    assert_eq!(one_by_one(&jobs, 251).await.pop().unwrap(), "last");
}

async fn a_key_with_many_rows_holds_up_no_other() {
    for priority in [0, 1] {
        let server = shop();
        let worker = node(&server.url(), "worker", LONG).await;
        let jobs = jobs(&worker);
        jobs.enable_keys(OnDeadLetter::Block).await.unwrap();
        let long = bulk("a", 20_000, &format!(", key => 'a', priority => {priority}"));
        sql(&server, &format!("{long}; {}", bulk("b", 1, ", key => 'b'")));
        let mut claims = Vec::new();
        while claims.len() < 2 {
            claims.extend(soon("an item is claimed", jobs.next(9)).await.unwrap());
        }
        assert_eq!([claims[0].id(), claims[1].id()], ["a1", "b1"]);
        assert_eq!(sql(&server, "select count(*) > 10000 from ha.outbox where id like 'a%'"), "t");
    }
}

async fn a_busy_key_holds_up_no_other_addition_or_result() {
    let server = shop();
    let worker = node(&server.url(), "worker", LONG).await;
    let jobs = jobs(&worker);
    jobs.enable_keys(OnDeadLetter::Block).await.unwrap();
    jobs.add_all(["x", "y"].map(|id| Item::new(id, 0))).await.unwrap();
    let claims = jobs.claim(2).await.unwrap();
    sql(&server, &bulk("a", 20_000, ", key => 'a'"));
    let item = |id, key| [Item::new(id, 0).key(key)];
    let hindered =
        async { tokio::join!(jobs.add_all(item("p", "a")), claims[0].complete_and_add(&0, item("q", "a"))) };
    let others = async { tokio::try_join!(jobs.add_all(item("r", "b")), claims[1].complete(&0)) };
    tokio::select! {
        biased;
        _ = hindered => panic!("the other calls have waited for the busy key"),
        others = others => assert!(others.unwrap().1.is_applied()),
    }
    assert_eq!(sql(&server, "select count(*) > 10000 from ha.outbox"), "t");
}

async fn a_removed_item_does_not_come_back_from_a_duplicate_row() {
    let server = shop();
    let worker = node(&server.url(), "worker", LONG).await;
    let jobs = jobs(&worker);
    jobs.enable_keys(OnDeadLetter::Block).await.unwrap();
    jobs.add_all([Item::new("a20000", 0).key("a")]).await.unwrap();
    sql(&server, &bulk("a", 20_000, ", key => 'a'"));
    assert_eq!(jobs.remove(["a20000"]).await.unwrap(), [true]);
    assert!(jobs.get("a20000").await.unwrap().is_none());
}

async fn an_item_with_a_key_is_completed_in_a_transaction() {
    let server = shop();
    let (worker, database) = (node(&server.url(), "worker", LONG).await, client(&server.url()).await);
    let jobs = jobs(&worker);
    jobs.enable_keys(OnDeadLetter::Block).await.unwrap();
    sql(&server, &bulk("a", 2, ", key => 'k'"));
    let first = soon("an item is claimed", jobs.next(9)).await.unwrap().remove(0);
    assert!(complete(&database, &first, "1").await);
    assert!(first.release().await.unwrap().is_applied());
    let again = soon("an item is claimed", jobs.next(9)).await.unwrap().remove(0);
    assert!(again.id() == "a1" && !complete(&database, &again, "2").await);
    assert!(again.complete(&()).await.unwrap().is_applied());
    assert_eq!(one_by_one(&jobs, 1).await, ["a2"]);
}

async fn a_row_takes_a_free_place_of_its_key() {
    let server = shop();
    let (worker, database) = (node(&server.url(), "worker", LONG).await, client(&server.url()).await);
    let jobs = jobs(&worker);
    jobs.enable_keys(OnDeadLetter::Block).await.unwrap();
    jobs.set_key_limit("k", Some(2)).await.unwrap();
    sql(&server, &bulk("a", 1, ", key => 'k'"));
    let _first = soon("an item is claimed", jobs.next(9)).await.unwrap();
    sql(&server, &bulk("b", 2, ", key => 'k'"));
    let second = soon("another one runs beside it", jobs.next(9)).await.unwrap().remove(0);
    assert!(second.id() == "b1" && jobs.claim(9).await.unwrap().is_empty());
    assert!(complete(&database, &second, "1").await);
    assert!(second.complete(&()).await.unwrap().is_applied());
    assert_eq!(one_by_one(&jobs, 1).await, ["b2"]);
    let done = jobs.get("b2").await.unwrap().unwrap();
    assert!(done.added().is_some() && done.added() <= done.started());
}

async fn bad_keys_and_reserved_names_are_refused() {
    let server = shop();
    let (worker, database) = (node(&server.url(), "worker", LONG).await, client(&server.url()).await);
    let code_of =
        async |arguments| code(database.batch_execute(&format!("select ha.add({arguments})")).await);
    assert_eq!(code_of("'faults', 'jobs', 'a', '1', key => 'k'").await, "55000");
    jobs(&worker).enable_keys(OnDeadLetter::Skip).await.unwrap();
    assert_eq!(code_of("'faults', 'jobs', 'a', '1', key => ''").await, "22023");
    assert_eq!(code_of("'faults', 'jobs', 'a', '1', key => repeat('k', 181)").await, "22023");
    assert_eq!(code_of("'faults', '_ha_jobs', 'a', '1'").await, "22023");
}

async fn a_row_whose_work_set_has_lost_its_keys_becomes_a_dead_letter() {
    let server = shop();
    let (worker, database) = (node(&server.url(), "worker", LONG).await, client(&server.url()).await);
    let jobs = jobs(&worker);
    jobs.enable_keys(OnDeadLetter::Block).await.unwrap();
    database.batch_execute(&format!("begin; {}", bulk("a", 1, ", key => 'k'"))).await.unwrap();
    assert!(jobs.delete().await.unwrap());
    database.batch_execute("commit").await.unwrap();
    let item = jobs.get("a1").await.unwrap().unwrap();
    assert!(matches!(item.status(), Status::Dead(reason) if reason.contains("has a key")), "{item:?}");
    assert_eq!(jobs.stats().await.unwrap().dead, 1);
}

async fn an_urgent_row_passes_a_bulk() {
    let server = shop();
    let worker = node(&server.url(), "worker", LONG).await;
    let jobs = jobs(&worker);
    jobs.enable_keys(OnDeadLetter::Block).await.unwrap();
    jobs.add_all((0..500).map(|at| Item::new(format!("ready{at}"), 0))).await.unwrap();
    sql(&server, &bulk("a", 30_000, ""));
    let mut claims = soon("an item is claimed", jobs.next(1)).await.unwrap();
    for (prefix, key) in [("plain", "null"), ("keyed", "'k'")] {
        sql(&server, &bulk(prefix, 1, &format!(", priority => 100, key => {key}")));
        claims.extend(soon("an item is claimed", jobs.next(1)).await.unwrap());
    }
    assert_eq!([claims[1].id(), claims[2].id()], ["plain1", "keyed1"]);
    assert_eq!(sql(&server, "select count(*) > 10000 from ha.outbox"), "t");
}

async fn the_id_of_a_row_that_waits_is_known() {
    let server = shop();
    let worker = node(&server.url(), "worker", LONG).await;
    let jobs = jobs(&worker);
    assert!(jobs.add("first", &0).await.unwrap().is_new());
    sql(&server, &bulk("a", 3_000, ""));
    assert!(!jobs.add("a3000", &7).await.unwrap().is_new());
    assert_eq!(jobs.get("a3000").await.unwrap().unwrap().payload().unwrap(), Some(0));
}

async fn rows_that_wait_are_open_work() {
    let server = shop();
    let worker = node(&server.url(), "worker", LONG).await;
    let jobs = jobs(&worker);
    assert!(jobs.add("known", &0).await.unwrap().is_new());
    assert_eq!(one_by_one(&jobs, 1).await, ["known"]);
    // No call gets through these duplicates in its quarter of a second.
    let duplicates = "select count(ha.add('faults', 'jobs', 'known', '0')) from generate_series(1, 60000)";
    sql(&server, &format!("{duplicates}; {}", bulk("new", 1, "")));
    let work = async { assert_eq!(one_by_one(&jobs, 1).await, ["new1"]) };
    let wait = async {
        jobs.wait_drained().await.unwrap();
        let stats = jobs.stats().await.unwrap();
        assert_eq!((stats.ready, stats.claimed, stats.done), (0, 0, 2));
    };
    soon("the work-set is drained", async { tokio::join!(wait, work) }).await;
}
