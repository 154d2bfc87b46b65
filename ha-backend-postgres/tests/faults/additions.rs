//! The options of `ha.add`: priority, delay and headers.

use std::time::{Duration, UNIX_EPOCH};

use ha_conformance::servers::Test;
use ha_conformance::servers::testbed::{LONG, run};
use ha_core::work_set::{Headers, Item};

use crate::server::{client, sql};
use crate::site::{node, soon, until};
use crate::transactions::{code, jobs, shop};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("transactions::additions", run:
    an_item_is_stored_as_the_library_stores_it,
    items_of_one_transaction_are_claimed_by_priority,
    waiting_workers_get_a_delayed_item_when_it_is_due,
    bad_options_are_refused,
);

async fn an_item_is_stored_as_the_library_stores_it() {
    let server = shop();
    let worker = node(&server.url(), "worker", LONG).await;
    let jobs = jobs(&worker);
    let headers = Headers::from([("trace".into(), "a \"b\" ü\n".into()), (String::new(), String::new())]);
    let item =
        Item::new("library", 7).priority(-128).not_before(UNIX_EPOCH + Duration::from_secs(4_000_000_000));
    assert!(jobs.add_all([item.headers(headers.clone())]).await.unwrap()[0].is_new());
    sql(
        &server,
        r#"select ha.add('faults', 'jobs', 'sql', '7', priority => -128, delay => '1 hour',
               not_before => to_timestamp(4000000000), headers => '{"trace": "a \"b\" ü\n", "": ""}');
           select ha.add('faults', 'jobs', 'never', '7', not_before => 'infinity', headers => 'null')"#,
    );
    let [library, added, never] = [jobs.get("library").await, jobs.get("sql").await, jobs.get("never").await]
        .map(|item| item.unwrap().unwrap());
    assert_eq!((added.priority(), added.due(), added.headers()), (-128, library.due(), headers));
    assert_eq!(added.payload().unwrap(), Some(7));
    assert!(never.due() > added.due());
    // Equal payloads keep the mark of `ha.complete` at a replacement.
    let payloads = "select count(distinct (ha.read_item(value)).payload) from ha.entry where name in ('library', 'sql') \
                    and place like '%item%'";
    assert_eq!(sql(&server, payloads), "1");
    assert!(jobs.claim(3).await.unwrap().is_empty());
    assert!(jobs.postpone("sql", Duration::ZERO).await.unwrap().is_applied());
    assert_eq!(soon("it is due", jobs.next(3)).await.unwrap()[0].id(), "sql");
}

async fn items_of_one_transaction_are_claimed_by_priority() {
    let server = shop();
    let worker = node(&server.url(), "worker", LONG).await;
    let jobs = jobs(&worker);
    sql(
        &server,
        "select ha.add('faults', 'jobs', id, '0', priority, '-1 day') \
         from (values ('c', 0), ('f', -128), ('a', 127), ('d', null), ('e', -1), ('b', 1)) items (id, priority)",
    );
    let claims = jobs.claim(9).await.unwrap();
    assert_eq!(claims.iter().map(|claim| claim.id()).collect::<String>(), "abcdef");
    assert_eq!(jobs.stats().await.unwrap().claimed, 6);
}

async fn waiting_workers_get_a_delayed_item_when_it_is_due() {
    // From five workers on, most of them sleep until a dispatcher wakes them.
    for workers in [1, 7] {
        let (server, mut waiting) = (shop(), tokio::task::JoinSet::new());
        for number in 0..workers {
            let node = node(&server.url(), &format!("worker-{number}"), LONG).await;
            waiting.spawn(async move { (jobs(&node).next(1).await.unwrap(), node) });
        }
        until(&server, "exists (select from ha.watch where place like '%ready%')").await;
        until(&server, &format!("{workers} = 1 or exists (select from ha.entry where place like '%idle%')"))
            .await;
        let due = sql(
            &server,
            "select clock_timestamp() + '2s' from ha.add('faults', 'jobs', 'a', '1', delay => '3s')",
        );
        let (claims, _node) = soon("a worker gets the item", waiting.join_next()).await.unwrap().unwrap();
        assert_eq!(claims[0].id(), "a");
        assert_eq!(sql(&server, &format!("select clock_timestamp() > '{due}'")), "t", "it was claimed early");
    }
}

async fn bad_options_are_refused() {
    let server = shop();
    node(&server.url(), "installer", LONG).await;
    let database = client(&server.url()).await;
    for (options, expected) in [
        ("priority => 128", "22023"),
        ("priority => -129", "22023"),
        ("headers => '[]'", "22023"),
        ("headers => '{\"a\": 1}'", "22023"),
        ("headers => '{\"a\": [\"b\"]}'", "22023"),
        ("headers => jsonb_build_object('a', repeat('b', 4089))", "54000"),
    ] {
        let add = format!("select ha.add('faults', 'jobs', 'a', '1', {options})");
        assert_eq!(code(database.batch_execute(&add).await), expected, "{options}");
    }
    sql(
        &server,
        "select ha.add('faults', 'jobs', 'a', '1', headers => jsonb_build_object('a', repeat('b', 4088)))",
    );
}
