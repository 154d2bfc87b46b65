//! The first connection: the installation, and each refusal with its remedy.

use ha_conformance::servers::Test;
use ha_conformance::servers::testbed::{LONG, run};
use ha_core::ErrorKind::{self, Denied, Incompatible, InvalidInput, Unavailable};
use ha_core::spi::{Collection, Name, Page, Txn};
use tokio::task::JoinSet;

use crate::server::{client, config, sql};
use crate::site::{open, session, start, take, until, write};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("opening", run:
    twenty_first_starts_install_once_and_are_granted_at_once,
    a_wrong_login_or_database_names_its_remedy,
    a_role_that_may_not_install_works_after_the_printed_sql,
    a_foreign_schema_and_a_newer_format_are_refused,
    a_replica_is_refused,
    too_many_connections_name_their_remedy,
    a_socket_reaches_the_same_store,
    names_and_values_never_become_sql,
);

/// Checks that no session can be opened at `url`, and what the error says.
pub(crate) async fn refused(url: &str, kind: ErrorKind, remedy: &str) {
    let error = open(url, LONG).await.expect_err(url);
    let text = format!("{error} {error:?}");
    assert_eq!(error.kind(), kind, "{url}: {text}");
    assert!(text.contains(remedy) && !text.contains("trustno1"), "{url}: {text}");
}

async fn twenty_first_starts_install_once_and_are_granted_at_once() {
    let server = start(&["default_transaction_isolation = serializable", "synchronous_commit = off"]);
    let mut starts = JoinSet::new();
    for number in 0..20 {
        let url = format!("{}?timeout=20s", server.url());
        starts.spawn(async move {
            let session = session(&url).await;
            write(&*session, take(&number.to_string())).await;
            session.renew().await.unwrap().lineage
        });
    }
    let lineages = starts.join_all().await;
    assert!(lineages.iter().all(|lineage| *lineage == lineages[0]), "{lineages:?}");
    assert_eq!(sql(&server, "select count(*) from ha.entry"), "20");
}

async fn a_wrong_login_or_database_names_its_remedy() {
    let server = start(&[]);
    sql(&server, "alter role app password 'right'");
    server.stop();
    server.write("pg_hba.conf", b"host all app 127.0.0.0/8 scram-sha-256\n");
    server.launch();
    let at = server.address();
    refused(&format!("postgres://app:trustno1@{at}/app"), Denied, "correct them in the url").await;
    refused(&format!("postgres://app@{at}/app"), Denied, "add it to the url").await;
    refused(&format!("postgres://trustno1@{at}/app"), Denied, "pg_hba.conf").await;
    refused(&format!("postgres://app:right@{at}/shop"), InvalidInput, "create the database").await;
    session(&format!("postgresql://{at}?user=app&password=right&dbname=app")).await;
    server.stop();
    refused(&format!("postgres://app:trustno1@{at}/app"), Unavailable, "does the server run").await;
}

async fn a_role_that_may_not_install_works_after_the_printed_sql() {
    let server = start(&[]);
    sql(&server, "create role \"a \"\"guest\" login");
    let url = format!("postgres://a%20%22guest:trustno1@{}/app", server.address());
    refused(&url, Denied, "hactl postgres-schema").await;
    refused(&format!("{url}?migrate=no"), Incompatible, "hactl postgres-schema").await;
    sql(&server, &config(&url).schema_sql());
    refused(&url, Denied, "hactl postgres-schema --role").await;
    sql(&server, &config(&url).grants_sql("a \"guest"));
    write(&*session(&url).await, take("a")).await;
}

async fn a_foreign_schema_and_a_newer_format_are_refused() {
    let server = start(&[]);
    sql(&server, "set role app; create schema shop; create table shop.orders ()");
    refused(&format!("{}?schema=shop", server.url()), Incompatible, "name an empty one").await;
    sql(&server, "set role app; create schema ha");
    session(&server.url()).await;
    let serve = |formats| {
        sql(&server, &format!("create or replace function ha.formats() returns int[] return array{formats}"))
    };
    serve("[1, 2, 3]");
    session(&server.url()).await;
    serve("[3]");
    refused(&server.url(), Incompatible, "upgrade this program").await;
}

async fn a_replica_is_refused() {
    let primary = start(&[]);
    refused(&primary.standby().url(), Unavailable, "name the primary").await;
}

async fn too_many_connections_name_their_remedy() {
    let server = start(&[]);
    sql(&server, "alter role app connection limit 1");
    let only = client(&server.url()).await;
    refused(&server.url(), Unavailable, "raise the limit").await;
    drop(only);
    until(&server, "not exists (select from pg_stat_activity where usename = 'app')").await;
    session(&server.url()).await;
}

async fn a_socket_reaches_the_same_store() {
    let server = start(&[]);
    let (folder, holder) = (server.folder().path().display().to_string(), session(&server.url()).await);
    write(&*holder, take("a")).await;
    let escaped = folder.replace('/', "%2F");
    for url in [
        format!("postgres://app@/app?host={folder}&sslmode=require"),
        format!("postgres://app@{escaped}/app"),
    ] {
        assert!(!session(&url).await.commit(take("a")).await.unwrap().is_committed(), "{url}");
    }
}

async fn names_and_values_never_become_sql() {
    let server = start(&[]);
    let session = session(&server.url()).await;
    for text in ["'); drop schema ha cascade; --", "\\x00\\377", "$1 %s \"a\" {b,c}", "a\0b"] {
        let collection = Collection::parse(&[text, text]).unwrap();
        let stamp =
            write(&*session, Txn::new().create(collection.key(Name::parse(text).unwrap()), text)).await;
        let listing = session.list(&collection, Page::by_name(2)).await.unwrap();
        let found: Vec<_> =
            listing.entries().iter().map(|entry| (entry.stamp(), &entry.value()[..])).collect();
        assert_eq!(found, [(&stamp, text.as_bytes())]);
    }
}
