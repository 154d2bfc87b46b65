//! A database as each release left it is opened and used, and the SQL of its users still works.
//!
//! `calls.sql` has statements, each with what it returned behind `-- = `, or with its SQLSTATE
//! behind `-- ! `. `:'name'` stands for a fence.

use std::process::Command;

use ha_conformance::released::{self, Dump, Moves, Scene};
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::testbed::{LONG, run};
use ha_conformance::servers::{Program, Test, need};
use ha_core::work_set::{Claim, Item, OnDeadLetter, WorkSet};
use ha_core::{Coordinator, Timestamp};
use tokio_postgres::{Client, SimpleQueryMessage};

use crate::server::{client, config, connect, sql};
use crate::site::{soon, start};

const OF_A4BE32A: Dump = Dump::new(
    include_str!("../../../tests/released/a4be32a/postgres.sql"),
    include_str!("../../../tests/released/a4be32a/postgres.entries"),
);
const OF_7421D15F: Dump = Dump::new(
    include_str!("../../../tests/released/7421d15f/postgres.sql"),
    include_str!("../../../tests/released/7421d15f/postgres.entries"),
);
const OF_43B8AFE9: Dump = Dump::new(
    include_str!("../../../tests/released/43b8afe9/postgres.sql"),
    include_str!("../../../tests/released/43b8afe9/postgres.entries"),
);
const OF_9DB3A6D2: Dump = Dump::new(
    include_str!("../../../tests/released/9db3a6d2/postgres.sql"),
    include_str!("../../../tests/released/9db3a6d2/postgres.entries"),
);
const OF_22CDA738: Dump = Dump::new(
    include_str!("../../../tests/released/22cda738/postgres.sql"),
    include_str!("../../../tests/released/22cda738/postgres.entries"),
);
const SOURCES_OF_9DB3A6D2: &str = include_str!("../../../tests/released/9db3a6d2/sources/postgres.sql");
const TARGETS_OF_9DB3A6D2: &str = include_str!("../../../tests/released/9db3a6d2/targets/postgres.sql");
const SOURCES_OF_22CDA738: &str = include_str!("../../../tests/released/22cda738/sources/postgres.sql");
const TARGETS_OF_22CDA738: &str = include_str!("../../../tests/released/22cda738/targets/postgres.sql");
const CALLS: &str = include_str!("calls.sql");

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("released", run:
    what_processes_of_a4be32a_held_stays_held_until_they_are_gone,
    what_a4be32a_stored_is_there_after_its_processes_have_ended,
    what_transactions_added_and_completed_under_a4be32a_counts,
    what_processes_of_7421d15f_held_stays_held_until_they_are_gone,
    what_7421d15f_stored_is_there_after_its_processes_have_ended,
    what_transactions_added_under_7421d15f_keeps_its_options,
    the_grants_of_7421d15f_cover_keys_after_an_upgrade_by_a_superuser,
    what_processes_of_43b8afe9_held_stays_held_until_they_are_gone,
    what_43b8afe9_stored_is_there_after_its_processes_have_ended,
    what_transactions_added_under_43b8afe9_keeps_its_keys_and_its_order,
    what_processes_of_9db3a6d2_held_stays_held_until_they_are_gone,
    what_processes_of_22cda738_held_stays_held_until_they_are_gone,
    what_9db3a6d2_stored_is_there_after_its_processes_have_ended,
    what_22cda738_stored_is_there_after_its_processes_have_ended,
    each_move_of_9db3a6d2_continues,
    each_move_of_22cda738_continues,
    each_call_works_on_a_new_schema,
    each_call_works_on_the_schema_of_each_format,
    the_dump_of_each_release_moves_whole,
    a_namespace_with_the_newest_formats_can_be_dumped,
    a_namespace_in_each_state_of_a_move_can_be_dumped,
);

/// The namespace of a dump that has the rows of the SQL functions. A reader would empty its outbox.
const SHOP: &str = "shop";

/// Makes a database of any format look as if this server had always had it. Without that, its
/// first process would notice a restore, and grant nothing for a ttl.
const ALWAYS_HERE: &str = "update ha.witness
    set started = pg_postmaster_start_time(), born = pg_current_xact_id(), home = case
        when ha.formats() = '{1}' then 'ha.entry'::regclass::oid
        else (pg_relation_filenode('ha.entry')::bigint # d.xmin::text::bigint)::oid end
    from pg_database d where datname = current_database()";

async fn the_dump_of_each_release_moves_whole() {
    for dump in [OF_A4BE32A, OF_7421D15F, OF_43B8AFE9, OF_9DB3A6D2, OF_22CDA738] {
        let server = load(dump, "now() + ttl");
        Box::pin(released::judge_moved(&|| connect(&server.url()), dump.entries)).await;
    }
}

async fn what_processes_of_a4be32a_held_stays_held_until_they_are_gone() {
    let server = load(OF_A4BE32A, "now() + ttl");
    Box::pin(released::judge(|| connect(&server.url()), OF_A4BE32A.entries)).await;
}

async fn what_a4be32a_stored_is_there_after_its_processes_have_ended() {
    let server = load(OF_A4BE32A, "now() - ttl");
    Box::pin(released::judge_without_sessions(|| connect(&server.url()), OF_A4BE32A.entries)).await;
}

async fn what_transactions_added_and_completed_under_a4be32a_counts() {
    let server = load(OF_A4BE32A, "now() + ttl");
    let today = node(&server, SHOP, "today").await;
    let of_holder = |call: &str| sql(&server, &format!("select ha.{call}('shop', fence) from public.fences"));
    of_holder("check_fence");
    assert_eq!(
        (of_holder("complete"), of_holder("result")),
        ("f".to_owned(), r#"{"invoice": 7}"#.to_owned())
    );

    let billing = billing(&today);
    let mut added = Vec::new();
    while added.len() < 2 {
        let claim = next(&billing).await;
        added.push((claim.id().to_owned(), *claim.item()));
        assert!(claim.complete(&()).await.unwrap().is_applied());
    }
    added.sort_unstable();
    assert_eq!(added, [("admitted".to_owned(), 2), ("in the outbox".to_owned(), 3)]);
    let stats = billing.stats().await.unwrap();
    assert_eq!((stats.ready, stats.claimed, stats.done), (0, 1, 2));
}

async fn what_processes_of_7421d15f_held_stays_held_until_they_are_gone() {
    let server = load(OF_7421D15F, "now() + ttl");
    Box::pin(released::judge(|| connect(&server.url()), OF_7421D15F.entries)).await;
}

async fn what_7421d15f_stored_is_there_after_its_processes_have_ended() {
    let server = load(OF_7421D15F, "now() - ttl");
    Box::pin(released::judge_without_sessions(|| connect(&server.url()), OF_7421D15F.entries)).await;
}

async fn what_transactions_added_under_7421d15f_keeps_its_options() {
    let server = load(OF_7421D15F, "now() + ttl");
    let today = node(&server, SHOP, "today").await;
    let billing = billing(&today);
    let later = billing.get("later").await.unwrap().unwrap();
    assert_eq!((later.priority(), later.due().map(Timestamp::as_millis)), (-5, Some(7_258_118_400_000)));
    let claim = next(&billing).await;
    assert_eq!((claim.id(), *claim.item(), &*claim.headers()["tenant"]), ("urgent", 2, "ä \"b\""));
    assert!(claim.complete(&()).await.unwrap().is_applied());
    assert_eq!(next(&billing).await.id(), "plain");
}

async fn the_grants_of_7421d15f_cover_keys_after_an_upgrade_by_a_superuser() {
    let server = load(OF_7421D15F, "now() + ttl");
    sql(
        &server,
        "create role shop login; grant usage on schema ha to shop; grant execute on function ha.add to shop; \
         create function place_order() returns void begin atomic select ha.add('shop', 'orders', 'bound', '1', 5); end; \
         revoke create on schema ha from app",
    );
    sql(&server, &config(&server.url()).upgrade_sql());
    let today = node(&server, SHOP, "today").await;
    let orders = today.work_set::<u32>("orders").unwrap();
    orders.enable_keys(OnDeadLetter::Block).await.unwrap();
    let adding = "select place_order(), ha.add('shop', 'orders', 'keyed', '2', key => 'k')";
    client(&format!("postgres://shop@{}/app", server.address())).await.batch_execute(adding).await.unwrap();
    let claims = [next(&orders).await, next(&orders).await];
    assert_eq!(claims.each_ref().map(|it| (it.id(), it.key())), [("bound", None), ("keyed", Some("k"))]);
}

async fn what_processes_of_43b8afe9_held_stays_held_until_they_are_gone() {
    let server = load(OF_43B8AFE9, "now() + ttl");
    Box::pin(released::judge(|| connect(&server.url()), OF_43B8AFE9.entries)).await;
}

async fn what_43b8afe9_stored_is_there_after_its_processes_have_ended() {
    let server = load(OF_43B8AFE9, "now() - ttl");
    Box::pin(released::judge_without_sessions(|| connect(&server.url()), OF_43B8AFE9.entries)).await;
}

async fn what_transactions_added_under_43b8afe9_keeps_its_keys_and_its_order() {
    let server = load(OF_43B8AFE9, "now() + ttl");
    let today = node(&server, SHOP, "today").await;
    let billing = billing(&today);
    billing.add_all([Item::new("third", 6).key("ä/b")]).await.unwrap();
    let key = Some("ä/b");
    let ready = [("high", None), ("plain", None), ("first", key), ("low", None)];
    for round in [&ready[..], &[("second", key)], &[("third", key)]] {
        let mut claims = Vec::new();
        for _ in round {
            claims.push(next(&billing).await);
        }
        assert_eq!(claims.iter().map(|it| (it.id(), it.key())).collect::<Vec<_>>(), round);
        for claim in claims {
            assert!(claim.complete(&()).await.unwrap().is_applied());
        }
    }
    assert_eq!(sql(&server, "select count(*) from ha.outbox"), "0");
}

async fn what_processes_of_9db3a6d2_held_stays_held_until_they_are_gone() {
    let server = load(OF_9DB3A6D2, "now() + ttl");
    Box::pin(released::judge(|| connect(&server.url()), OF_9DB3A6D2.entries)).await;
}

async fn what_processes_of_22cda738_held_stays_held_until_they_are_gone() {
    let server = load(OF_22CDA738, "now() + ttl");
    Box::pin(released::judge(|| connect(&server.url()), OF_22CDA738.entries)).await;
}

async fn what_9db3a6d2_stored_is_there_after_its_processes_have_ended() {
    let server = load(OF_9DB3A6D2, "now() - ttl");
    Box::pin(released::judge_without_sessions(|| connect(&server.url()), OF_9DB3A6D2.entries)).await;
}

async fn what_22cda738_stored_is_there_after_its_processes_have_ended() {
    let server = load(OF_22CDA738, "now() - ttl");
    Box::pin(released::judge_without_sessions(|| connect(&server.url()), OF_22CDA738.entries)).await;
}

async fn each_move_of_9db3a6d2_continues() {
    moves_continue([SOURCES_OF_9DB3A6D2, TARGETS_OF_9DB3A6D2]).await;
}

async fn each_move_of_22cda738_continues() {
    moves_continue([SOURCES_OF_22CDA738, TARGETS_OF_22CDA738]).await;
}

/// The triggers of the release refuse `ha.add` until the namespace is open.
async fn moves_continue(dumps: [&'static str; 2]) {
    let [sources, targets] = dumps.map(load_without_sessions);
    assert_eq!(open_to_producers(&sources).await, ["stayed"]);
    assert_eq!(open_to_producers(&targets).await, ["moved"]);
    Box::pin(Moves::new(&|| connect(&sources.url()), &|| connect(&targets.url())).judge()).await;
    assert_eq!(open_to_producers(&sources).await, ["moved", "stayed", "to-call-off"]);
    assert_eq!(open_to_producers(&targets).await, ["to-finish"]);
}

/// The namespaces of the moves in which `ha.add` works. It stores nothing.
async fn open_to_producers(server: &Postgres) -> Vec<&'static str> {
    let database = client(&server.url()).await;
    let mut open = Vec::new();
    for namespace in ["moved", "stayed", "to-call-off", "to-finish"] {
        let found = answer(&database, &format!("begin; select ha.add('{namespace}', 'w', 'a', '1')")).await;
        database.batch_execute("rollback").await.unwrap();
        if found == "=" {
            open.push(namespace);
        } else {
            assert!(found.starts_with("! HA004"), "{namespace}: {found}");
        }
    }
    open
}

async fn each_call_works_on_a_new_schema() {
    each_call_works(&start(&[])).await;
}

async fn each_call_works_on_the_schema_of_each_format() {
    for dump in [OF_A4BE32A, OF_7421D15F, OF_43B8AFE9, OF_22CDA738] {
        each_call_works(&load(dump, "now() + ttl")).await;
    }
}

/// Runs the calls as the owner of the store, once a process of today has opened it.
async fn each_call_works(server: &Postgres) {
    sql(server, "create role service; grant service to app");
    let today = node(server, "pins", "today").await;
    let mutex = today.mutex("m").unwrap();
    let released = soon("a grant", mutex.acquire()).await.unwrap();
    let mut calls = CALLS.replace(":'released'", &format!("'{}'", released.to_fence()));
    released.release().await.unwrap();
    let held = mutex.acquire().await.unwrap();
    calls = calls.replace(":'held'", &format!("'{}'", held.to_fence()));

    let billing = billing(&today);
    let orders = today.work_set("orders").unwrap();
    orders.enable_keys(OnDeadLetter::Block).await.unwrap();
    let mut claims = Vec::new();
    for (name, work_set) in
        [("claim0", &billing), ("claim1", &billing), ("claim2", &billing), ("keyed", &orders)]
    {
        work_set.add(name, &0).await.unwrap();
        let claim = next(work_set).await;
        calls = calls.replace(&format!(":'{name}'"), &format!("'{}'", claim.to_fence()));
        claims.push(claim);
    }

    assert!(check_answers(server, &calls).await > 70, "calls are missing");
    for work_set in [&billing, &orders] {
        let added = [next(work_set).await, next(work_set).await];
        let found = added.each_ref().map(|claim| (claim.id(), *claim.item()));
        assert_eq!(found, [("by position", 1), ("by name", 2)], "{}", work_set.name());
    }
}

/// Compares the answer to each of `calls` with the pinned one, and returns their number.
async fn check_answers(server: &Postgres, calls: &str) -> usize {
    let database = client(&server.url()).await;
    let mut statement = String::new();
    let mut count = 0;
    for line in calls.lines() {
        match line.strip_prefix("-- ").filter(|comment| comment.starts_with(['=', '!'])) {
            Some(pinned) => {
                let found = answer(&database, &statement).await;
                let fits = pinned.strip_suffix('…').map_or(found == pinned, |start| found.starts_with(start));
                assert!(fits, "{statement}released: {pinned}\ntoday:    {found}");
                statement.clear();
                count += 1;
            }
            None => statement += &format!("{line}\n"),
        }
    }
    count
}

/// The last row of `statement`, or its SQLSTATE, in the form of `calls.sql`.
async fn answer(database: &Client, statement: &str) -> String {
    let messages = match database.simple_query(statement).await {
        Ok(messages) => messages,
        Err(error) => return format!("! {} {error:?}", error.code().unwrap().code()),
    };
    let cells = |message: &SimpleQueryMessage| {
        let SimpleQueryMessage::Row(row) = message else { return None };
        Some((0..row.len()).map(|at| row.get(at).unwrap_or("null")).collect::<Vec<_>>().join(" | "))
    };
    format!("= {}", messages.iter().rev().find_map(cells).unwrap_or_default()).trim_end().to_owned()
}

/// Starts a server with the dump. Its sessions live until `deadline`.
fn load(dump: Dump, deadline: &str) -> Postgres {
    let server = start(&[]);
    sql(&server, &format!("set role app;\n{}", dump.store));
    // The dump may be read under a clock that is behind that of its making.
    let times = "update ha.namespace set due = '-infinity', hold_until = least(hold_until, now())";
    sql(&server, &format!("{ALWAYS_HERE}; {times}; update ha.session set deadline = {deadline}"));
    server
}

fn load_without_sessions(store: &'static str) -> Postgres {
    load(Dump::new(store, ""), "now() - ttl")
}

async fn a_namespace_with_the_newest_formats_can_be_dumped() {
    let server = need(Postgres::start(Postgres::OLDEST, &[]));
    let scene = Box::pin(Scene::play_newest(|| connect(&server.url()))).await;
    released::write("postgres.entries", &released::anonymous(&scene.entries().await));
    scene.leave_alone().await;
    released::write("postgres.sql", &statements(&server));
}

async fn a_namespace_in_each_state_of_a_move_can_be_dumped() {
    let sources = need(Postgres::start(Postgres::OLDEST, &[]));
    let targets = need(Postgres::start(Postgres::OLDEST, &[]));
    Box::pin(Moves::new(&|| connect(&sources.url()), &|| connect(&targets.url())).play()).await;
    released::write("sources/postgres.sql", &statements(&sources));
    released::write("targets/postgres.sql", &statements(&targets));
}

/// The database as SQL.
fn statements(server: &Postgres) -> String {
    let mut dump = Command::new(need(Program::find("pg_dump-15")).path());
    // As text, the values can be read and made anonymous.
    dump.env("PGOPTIONS", "-c bytea_output=escape -c timezone=UTC");
    let output = dump.args(["--no-owner", "--inserts", "-d", &server.url()]).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    let text = String::from_utf8(output.stdout).unwrap();
    // These are empty lines, headings, and commands of psql.
    let lines =
        text.lines().filter(|line| !line.is_empty() && !line.starts_with("--") && !line.starts_with('\\'));
    let statements: String = lines.map(|line| format!("{line}\n")).collect();
    released::anonymous(&statements)
}

async fn node(server: &Postgres, namespace: &str, name: &str) -> Coordinator {
    let builder = Coordinator::builder(connect(&server.url())).namespace(namespace).node(name);
    builder.ttl(released::TTL).connect_timeout(LONG).connect().await.unwrap()
}

fn billing(node: &Coordinator) -> WorkSet<u32> {
    node.work_set("billing").unwrap()
}

async fn next(billing: &WorkSet<u32>) -> Claim<u32> {
    soon("an item is claimed", billing.next(1)).await.unwrap().remove(0)
}
