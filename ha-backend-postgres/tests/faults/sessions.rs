//! The routines in the sessions of users: under each isolation level, and with unusual settings.

use ha_conformance::servers::Test;
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::testbed::{LONG, run};
use ha_core::Coordinator;
use ha_core::inspect::Kind;
use ha_core::work_set::Claim;
use tokio_postgres::{Client, SimpleQueryMessage};

use crate::server::{client, sql};
use crate::site::{node, soon, start};
use crate::transactions::{LEVELS, handle, jobs, shop};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("transactions::sessions", run:
    serializable_transactions_on_different_items_all_commit,
    a_transaction_sees_its_own_marks_until_it_rolls_them_back,
    an_open_transaction_holds_up_no_later_claim_of_its_item,
    no_setting_of_a_session_changes_what_the_routines_do,
);

/// Adds and claims `count` items.
pub(crate) async fn claims(server: &Postgres, worker: &Coordinator, count: usize) -> Vec<Claim<u32>> {
    let add = "select ha.add('faults', 'jobs', gen_random_uuid()::text, '1')";
    sql(server, &format!("{add} from generate_series(1, {count})"));
    let mut claims = Vec::new();
    while claims.len() < count {
        claims.extend(soon("items are claimed", jobs(worker).next(count - claims.len())).await.unwrap());
    }
    claims
}

pub(crate) async fn complete(database: &Client, claim: &Claim<u32>, result: &str) -> bool {
    // A check that runs early would end a connection that is idle for a second on a busy machine.
    let call = format!("select ha.complete('faults', '{}', '{result}')", claim.to_fence());
    let statements = format!("{call}; reset idle_in_transaction_session_timeout");
    let messages = database.simple_query(&statements).await.unwrap();
    messages.iter().any(|message| matches!(message, SimpleQueryMessage::Row(row) if row.get(0) == Some("t")))
}

async fn result(database: &Client, claim: &Claim<u32>) -> Option<String> {
    let call = format!("select ha.result('faults', '{}')::text", claim.to_fence());
    database.query_one(&call, &[]).await.unwrap().get(0)
}

async fn serializable_transactions_on_different_items_all_commit() {
    let server = shop();
    // The plans that a session asks for must not bring the conflicts back.
    sql(&server, "alter role app set enable_tidscan = off");
    let worker = node(&server.url(), "worker", LONG).await;
    let (claims, mut open) = (claims(&server, &worker, 9).await, Vec::new());
    for own in claims.chunks(3) {
        let database = client(&server.url()).await;
        assert!(complete(&database, &own[0], "0").await);
        open.push((database, own));
    }
    for (database, own) in &open {
        database.batch_execute("begin isolation level serializable").await.unwrap();
        assert!(!complete(database, &own[0], "1").await);
        assert_eq!(result(database, &own[0]).await.unwrap(), "0");
        assert_eq!(result(database, &own[1]).await, None);
        assert!(complete(database, &own[1], "1").await && complete(database, &own[2], "2").await);
        assert_eq!(result(database, &own[2]).await.unwrap(), "2");
        let others = format!(
            "select ha.check_fence('faults', '{}'), ha.add('faults', 'next', '{}', '1')",
            own[2].to_fence(),
            own[2].id()
        );
        database.batch_execute(&others).await.unwrap();
    }
    for (database, _) in &open {
        database.batch_execute("commit").await.unwrap();
    }
    let marks = "select string_agg(result::text, '' order by result) from ha.completed";
    assert_eq!(sql(&server, marks), "000111222");
}

async fn a_transaction_sees_its_own_marks_until_it_rolls_them_back() {
    let server = shop();
    let (worker, database) = (node(&server.url(), "worker", LONG).await, client(&server.url()).await);
    let run = async |statement: &str| database.batch_execute(statement).await.unwrap();
    let all = claims(&server, &worker, 12).await;
    let mut pairs = all.chunks(2);
    for level in LEVELS {
        for constraints in ["deferred", "immediate"] {
            let claims = pairs.next().unwrap();
            run(&format!("begin isolation level {level}; set constraints all {constraints}")).await;
            assert!(complete(&database, &claims[0], "null").await);
            run("savepoint before").await;
            assert!(complete(&database, &claims[1], "[1]").await);
            assert!(
                !complete(&database, &claims[0], "2").await && !complete(&database, &claims[1], "2").await,
                "{level}"
            );
            assert_eq!(result(&database, &claims[1]).await.unwrap(), "[1]");
            run("rollback to before").await;
            assert_eq!(result(&database, &claims[1]).await, None);
            assert!(complete(&database, &claims[1], "3").await);
            run(&format!("commit; begin isolation level {level} read only")).await;
            assert_eq!(result(&database, &claims[0]).await.unwrap(), "null");
            assert_eq!(result(&database, &claims[1]).await.unwrap(), "3");
            run("commit").await;
        }
    }
}

async fn an_open_transaction_holds_up_no_later_claim_of_its_item() {
    let server = shop();
    let worker = node(&server.url(), "worker", LONG).await;
    let (frozen, next) = (client(&server.url()).await, client(&server.url()).await);
    let first = claims(&server, &worker, 1).await.remove(0);
    frozen.batch_execute("begin isolation level serializable").await.unwrap();
    assert!(complete(&frozen, &first, "1").await);
    assert!(first.release().await.unwrap().is_applied());
    let second = jobs(&worker).next(1).await.unwrap().remove(0);
    assert!(soon("the next claim marks the item", complete(&next, &second, "2")).await);
    frozen.batch_execute("commit").await.unwrap_err();
    assert_eq!(result(&next, &second).await.unwrap(), "2");
}

async fn no_setting_of_a_session_changes_what_the_routines_do() {
    let server = start(&[
        "standard_conforming_strings = off",
        "backslash_quote = off",
        "array_nulls = off",
        "transform_null_equals = on",
        "bytea_output = escape",
        "quote_all_identifiers = on",
        "datestyle = 'German, DMY'",
        "intervalstyle = sql_standard",
        "timezone = '<+1245>-12:45'",
        "extra_float_digits = -15",
        "search_path = 'public, pg_catalog'",
        "plpgsql.extra_errors = all",
    ]);
    sql(&server, "set role app; create table effects (id text)");
    let (worker, mut database) = (node(&server.url(), "worker", LONG).await, client(&server.url()).await);
    let claim = claims(&server, &worker, 1).await.remove(0);
    assert!(handle(&mut database, &claim).await.unwrap());
    assert_eq!(result(&database, &claim).await.unwrap(), "7");
    assert!(claim.complete(&7).await.unwrap().is_applied());
    assert_eq!(sql(&server, "select count(*) from ha.completed"), "0");
    assert_eq!(jobs(&worker).stats().await.unwrap().done, 1);
    assert_eq!(worker.inspect().names(Kind::WorkSet).next().await.unwrap().unwrap().found, ["jobs"]);
    worker.shutdown(LONG).await.unwrap();
}
