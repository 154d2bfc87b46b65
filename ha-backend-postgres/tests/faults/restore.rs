//! The ways to put old state back. The process that asks afterwards has seen nothing before.

use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use ha_conformance::InTime;
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::testbed::{LONG, run};
use ha_conformance::servers::{Program, Test, need};
use ha_core::runtime::TokioRuntime;
use ha_core::spi::{Name, SessionRequest};

use crate::failover::{grant, is_noticed};
use crate::server::{client, connect, sql};
use crate::site::{start, until};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("restore", run:
    a_database_from_a_template_begins_a_generation,
    a_database_that_gets_its_name_back_begins_a_generation,
    a_restored_dump_begins_a_generation,
    a_running_process_lets_a_restore_finish_and_replaces_a_store_that_stays_away,
    a_base_backup_begins_a_generation,
    a_recovery_to_a_point_in_time_begins_a_generation,
    a_copied_schema_begins_a_generation,
    tables_that_are_filled_from_copies_begin_a_generation,
    a_schema_that_gets_its_name_back_begins_a_generation_once_its_witness_is_deleted,
);

/// Runs each statement by itself in the database `postgres`, after ending all other connections.
pub(crate) async fn from_outside(server: &Postgres, statements: &[&str]) {
    let administrator = client(&format!("postgres://postgres@{}/postgres", server.address())).await;
    let disconnect = "select pg_terminate_backend(pid, 60000) from pg_stat_activity \
                      where backend_type = 'client backend' and pid <> pg_backend_pid()";
    for statement in [disconnect].iter().chain(statements) {
        administrator.batch_execute(statement).await.unwrap();
    }
}

/// Runs `pg_dump` or `pg_restore` on the database, with one archive in the folder of the server.
pub(crate) fn archive(server: &Postgres, program: &str, arguments: &[&str]) {
    let program = need(Program::find(&format!("{program}-{}", Postgres::OLDEST)));
    let mut command = Command::new(program.path());
    command.args(["-d", &server.url()]).args(arguments).arg(server.folder().path().join("dump"));
    let output = command.output().unwrap();
    assert!(output.status.success(), "{output:?}");
}

pub(crate) const TAKE_SNAPSHOT: &[&str] = &["create database snapshot template app owner app"];
pub(crate) const USE_SNAPSHOT: &[&str] = &["drop database app", "alter database snapshot rename to app"];

async fn a_database_from_a_template_begins_a_generation() {
    let server = start(&[]);
    grant(&server, "kept").await;
    from_outside(&server, TAKE_SNAPSHOT).await;
    let (lost, was_held) = grant(&server, "lost").await;
    assert!(!was_held, "the original has forgotten nothing");
    from_outside(&server, USE_SNAPSHOT).await;
    is_noticed(&server, "lost", &lost).await;
}

async fn a_database_that_gets_its_name_back_begins_a_generation() {
    let server = start(&[]);
    grant(&server, "kept").await;
    let set_aside =
        ["alter database app rename to snapshot", "create database app template snapshot owner app"];
    from_outside(&server, &set_aside).await;
    let (lost, _) = grant(&server, "lost").await;
    from_outside(&server, USE_SNAPSHOT).await;
    is_noticed(&server, "lost", &lost).await;
}

async fn a_restored_dump_begins_a_generation() {
    let server = need(Postgres::start(Postgres::OLDEST, &[]));
    grant(&server, "kept").await;
    archive(&server, "pg_dump", &["--format=custom", "--file"]);
    let (lost, _) = grant(&server, "lost").await;
    archive(&server, "pg_restore", &["--clean", "--single-transaction"]);
    let lost = is_noticed(&server, "lost", &lost).await;
    for table in tables(&server, "true") {
        sql(&server, &format!("delete from ha.{table}"));
    }
    archive(&server, "pg_restore", &["--data-only", "--single-transaction"]);
    is_noticed(&server, "lost", &lost).await;
}

async fn a_running_process_lets_a_restore_finish_and_replaces_a_store_that_stays_away() {
    let server = need(Postgres::start(Postgres::OLDEST, &[]));
    let backend = connect(&server.url());
    let open = async || {
        let [namespace, node] = ["restored", "node"].map(|name| Name::parse(name).unwrap());
        let request = SessionRequest::observer(namespace, node, Arc::new(TokioRuntime::current().unwrap()));
        backend.open_session(request).await
    };
    open().await.unwrap();
    archive(&server, "pg_dump", &["--format=custom", "--file"]);
    sql(&server, "drop schema ha cascade");
    drop(tokio::time::timeout(Duration::from_secs(1), open()).await);
    archive(&server, "pg_restore", &["--exit-on-error"]);
    open().await.unwrap();

    sql(&server, "drop schema ha cascade");
    let reopening = async { while open().await.is_err() {} };
    tokio::time::timeout(LONG, reopening).await.in_time();
}

/// It is taken from the running server by the functions that `pg_basebackup` and other tools use.
async fn a_base_backup_begins_a_generation() {
    let server = start(&[]);
    grant(&server, "kept").await;
    let (data, backup) = (server.folder().path().join("data"), server.folder().path().join("backup"));
    let copy = |from: &str| {
        let mut command = Command::new("cp");
        command.arg("-aT").arg(data.join(from)).arg(backup.join(from)).status().unwrap()
    };
    let administrator = client(&format!("postgres://postgres@{}/app", server.address())).await;
    administrator.batch_execute("select pg_backup_start('test', true)").await.unwrap();
    // A file may vanish meanwhile. The recovery makes up for it.
    copy("");
    let stopped = administrator.query_one("select labelfile from pg_backup_stop(false)", &[]).await.unwrap();
    assert!(copy("pg_wal").success());
    let (lost, _) = grant(&server, "lost").await;
    server.stop();
    std::fs::remove_dir_all(&data).unwrap();
    std::fs::remove_file(backup.join("postmaster.pid")).unwrap();
    std::fs::rename(backup, data).unwrap();
    server.write("backup_label", stopped.get::<_, &str>(0).as_bytes());
    server.launch();
    is_noticed(&server, "lost", &lost).await;
}

async fn a_recovery_to_a_point_in_time_begins_a_generation() {
    let server = start(&[]);
    let archive = server.folder().path().display();
    server.stop();
    let restored = server.copy();
    server.configure(&["archive_mode = on", &format!("archive_command = 'cp %p {archive}/%f'")]);
    server.launch();
    grant(&server, "kept").await;
    sql(&server, "select pg_create_restore_point('before')");
    let (lost, _) = grant(&server, "lost").await;
    server.stop();
    let command = format!("restore_command = 'cp {archive}/%f %p'");
    restored.configure(&[&command, "recovery_target_name = 'before'", "recovery_target_action = promote"]);
    restored.write("recovery.signal", b"");
    restored.launch();
    until(&restored, "not pg_is_in_recovery()").await;
    assert_eq!(sql(&restored, "select string_agg(encode(name, 'escape'), ' ') from ha.entry"), "kept");
    is_noticed(&restored, "lost", &lost).await;
}

async fn a_copied_schema_begins_a_generation() {
    let server = need(Postgres::start(Postgres::OLDEST, &[]));
    grant(&server, "kept").await;
    archive(&server, "pg_dump", &["--schema=ha", "--format=custom", "--file"]);
    sql(&server, "alter schema ha rename to original");
    archive(&server, "pg_restore", &["--single-transaction"]);
    sql(&server, "alter schema ha rename to copy; alter schema original rename to ha");
    let (lost, _) = grant(&server, "lost").await;
    sql(&server, "drop schema ha cascade; alter schema copy rename to ha");
    is_noticed(&server, "lost", &lost).await;
}

/// The tables of the store whose rows in `pg_class` meet `condition`.
fn tables(server: &Postgres, condition: &str) -> Vec<String> {
    let names = format!(
        "select string_agg(relname, ' ') from pg_class \
         where relnamespace = 'ha'::regnamespace and relkind = 'r' and {condition}"
    );
    sql(server, &names).split(' ').map(str::to_owned).collect()
}

/// The unlogged tables are left as they are, and with them the witness.
async fn tables_that_are_filled_from_copies_begin_a_generation() {
    let server = start(&[]);
    grant(&server, "kept").await;
    let for_each = |statement: &str| {
        let logged = tables(&server, "relpersistence = 'p'");
        sql(&server, &logged.iter().map(|table| statement.replace('$', table)).collect::<String>());
    };
    for_each("create table public.$ as table ha.$;");
    let (lost, _) = grant(&server, "lost").await;
    for_each("truncate ha.$; insert into ha.$ overriding system value table public.$;");
    is_noticed(&server, "lost", &lost).await;
}

/// Only its row in the catalog shows the rename, and each `grant` on the schema changes that too.
async fn a_schema_that_gets_its_name_back_begins_a_generation_once_its_witness_is_deleted() {
    let server = start(&[]);
    grant(&server, "kept").await;
    sql(&server, "alter schema ha rename to original");
    let (lost, _) = grant(&server, "lost").await;
    sql(&server, "drop schema ha cascade; alter schema original rename to ha; delete from ha.witness");
    is_noticed(&server, "lost", &lost).await;
}
