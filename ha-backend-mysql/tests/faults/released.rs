//! A database as each release left it, with processes that held and waited, is opened and used.

use ha_conformance::released::{self, Dump, Moves, Scene, text};
use ha_conformance::servers::Test;
use ha_conformance::servers::mysql::Mysql;
use ha_conformance::servers::testbed::run;
use mysql_async::prelude::Queryable;
use mysql_async::{Row, Value};

use crate::site::{connection, start};
use crate::support::{config, connect};

const OF_22CDA738: Dump = Dump::new(
    include_str!("../../../tests/released/22cda738/mysql.sql"),
    include_str!("../../../tests/released/22cda738/mysql.entries"),
);
const SOURCES_OF_22CDA738: &str = include_str!("../../../tests/released/22cda738/sources/mysql.sql");
const TARGETS_OF_22CDA738: &str = include_str!("../../../tests/released/22cda738/targets/mysql.sql");

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("released", run:
    what_processes_of_22cda738_held_stays_held_until_they_are_gone,
    what_22cda738_stored_is_there_after_its_processes_have_ended,
    each_move_of_22cda738_continues,
    the_dump_of_each_release_moves_whole,
    a_namespace_with_every_recipe_can_be_dumped,
    a_namespace_in_each_state_of_a_move_can_be_dumped,
);

/// The deadlines of sessions that live for a ttl from now on, and of those that have run out.
const ALIVE: &str = "timestampdiff(microsecond, '1970-01-01', utc_timestamp(6)) + ttl";
const EXPIRED: &str = "1";

/// Makes a database look as if this server had always had it. Without that, its first process would
/// notice a restore, and grant nothing for a ttl.
const ALWAYS_HERE: &str = "call hatk_witness_v1(true, @server, @started, @installed);
    update hatk_store set server = @server, started = @started, installed = @installed;
    update hatk_space set due = 0, hold_until = 0;";

async fn what_processes_of_22cda738_held_stays_held_until_they_are_gone() {
    let server = load(OF_22CDA738.store, ALIVE);
    Box::pin(released::judge(|| connect(&server.url()), OF_22CDA738.entries)).await;
}

async fn what_22cda738_stored_is_there_after_its_processes_have_ended() {
    let server = load(OF_22CDA738.store, EXPIRED);
    Box::pin(released::judge_without_sessions(|| connect(&server.url()), OF_22CDA738.entries)).await;
}

async fn each_move_of_22cda738_continues() {
    let [sources, targets] = [SOURCES_OF_22CDA738, TARGETS_OF_22CDA738].map(|dump| load(dump, EXPIRED));
    Box::pin(Moves::new(&|| connect(&sources.url()), &|| connect(&targets.url())).judge()).await;
}

async fn the_dump_of_each_release_moves_whole() {
    let server = load(OF_22CDA738.store, ALIVE);
    Box::pin(released::judge_moved(&|| connect(&server.url()), OF_22CDA738.entries)).await;
}

/// Starts a server with the dump. Its sessions live until `deadline`.
fn load(dump: &str, deadline: &str) -> Mysql {
    let server = start(&[]);
    server.sql(&format!("{dump}{ALWAYS_HERE} update hatk_session set deadline = {deadline}"));
    server
}

async fn a_namespace_with_every_recipe_can_be_dumped() {
    let server = start(&[]);
    let scene = Box::pin(Scene::play(|| connect(&server.url()))).await;
    released::write("mysql.entries", &released::anonymous(&scene.entries().await));
    scene.leave_alone().await;
    released::write("mysql.sql", &statements(&server).await);
}

async fn a_namespace_in_each_state_of_a_move_can_be_dumped() {
    let [sources, targets] = [start(&[]), start(&[])];
    Box::pin(Moves::new(&|| connect(&sources.url()), &|| connect(&targets.url())).play()).await;
    released::write("sources/mysql.sql", &statements(&sources).await);
    released::write("targets/mysql.sql", &statements(&targets).await);
}

/// The database as SQL that MariaDB and MySQL both read. Their own dumps do not load into each other.
async fn statements(server: &Mysql) -> String {
    let mut database = connection(server).await;
    // The server's description names this machine. The change is never committed.
    database.query_drop("begin; update hatk_store set server = ''").await.unwrap();
    let mut sql = config(&server.url()).schema_sql() + "begin;\n";
    for table in database.query::<String, _>("show tables").await.unwrap() {
        // A prepared statement returns numbers as numbers.
        let rows: Vec<Row> = database.exec(format!("select * from {table}"), ()).await.unwrap();
        for rows in rows.chunks(if table == "hatk_entry" { 1 } else { 50 }) {
            let values = Vec::from_iter(rows.iter().cloned().map(|row| literals(row.unwrap())));
            sql += &format!("insert into {table} values ({});\n", values.join("), ("));
        }
    }
    sql + "commit;\n"
}

fn literals(row: Vec<Value>) -> String {
    let literal = |value| match value {
        Value::Bytes(bytes) => {
            let anonymous =
                text::lines(&released::anonymous(&text::line([bytes]))).flatten().flatten().collect();
            bytes_literal(anonymous)
        }
        other => other.as_sql(false),
    };
    Vec::from_iter(row.into_iter().map(literal)).join(", ")
}

/// Printable ASCII stays readable, and means the same in each character set.
fn bytes_literal(bytes: Vec<u8>) -> String {
    if bytes.iter().all(|byte| (b' '..=b'~').contains(byte)) {
        return Value::Bytes(bytes).as_sql(false);
    }
    format!("x'{}'", hex::encode(bytes))
}
