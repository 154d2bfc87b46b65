//! The first connection: the installation, and each refusal with its remedy.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;

use ha_conformance::CommitFault;
use ha_conformance::servers::Test;
use ha_conformance::servers::testbed::{LONG, run};
use ha_core::ErrorKind::{self, Denied, Incompatible, InvalidInput, Unavailable};
use ha_core::spi::{Collection, Name, Page, Txn};
use tokio::task::JoinSet;

use crate::gateway::Gateway;
use crate::server::{client, config, sql};
use crate::site::{open, session, start, take, through, until, write};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("opening", run:
    twenty_first_starts_install_once_and_are_granted_at_once,
    a_wrong_login_or_database_names_its_remedy,
    a_role_that_may_not_install_works_after_the_printed_sql,
    a_foreign_schema_and_a_newer_format_are_refused,
    a_replica_is_refused,
    too_many_connections_name_their_remedy,
    a_socket_reaches_the_same_store,
    names_and_values_never_become_sql,
    the_forms_of_other_clients_and_a_password_file_work,
    the_schema_public_of_prisma_stays_that_of_the_service,
    calls_are_prepared_only_where_no_pooler_can_be,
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
    refused(&format!("postgres://app:trustno1@{at}/app"), Denied, "the password is from the url").await;
    refused(&format!("postgres://app@{at}/app"), Denied, "add it to the url").await;
    refused(&format!("postgres://trustno1@{at}/app"), Denied, "pg_hba.conf").await;
    refused(&format!("postgres://app:right@{at}/shop"), InvalidInput, "create the database").await;
    session(&format!("postgresql://{at}?user=app&password=right&dbname=app")).await;
    server.stop();
    refused(&format!("postgres://app:trustno1@{at}/app"), Unavailable, "is the server running").await;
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
    serve("[6, 7]");
    session(&server.url()).await;
    serve("[7]");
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

async fn the_forms_of_other_clients_and_a_password_file_work() {
    let server = start(&[]);
    sql(&server, "alter role app password 'a:b c'");
    server.stop();
    server.write("pg_hba.conf", b"host all app 127.0.0.0/8 scram-sha-256\n");
    server.launch();
    let (at, ip, path) = (server.address(), server.address().ip(), server.folder().path().join("pgpass"));
    std::fs::write(&path, "other:*:*:app:trustno1\r\nnamed:5432:app:app:a\\:b c\r\n").unwrap();
    let by_file = format!("host=named hostaddr={ip} user=app passfile={}", path.display());
    std::fs::set_permissions(&path, Permissions::from_mode(0o644)).unwrap();
    refused(&by_file, Denied, ".pgpass").await;
    std::fs::set_permissions(&path, Permissions::from_mode(0o600)).unwrap();
    let holder = session(&by_file).await;
    write(&*holder, take("a")).await;
    for url in [
        format!("host={ip} dbname=app user=app password='a:b c' keepalives=1"),
        format!("postgresql+psycopg://app:a%3Ab%20c@{at}/app?client_encoding=utf8"),
        format!("jdbc:postgresql://{at}/app?user=app&password=a:b+c&ApplicationName=shop&tcpKeepAlive=true"),
        format!("postgresql://app:a%3Ab%20c@{at}/app?schema=public&connection_limit=5&pgbouncer=true"),
    ] {
        assert!(!session(&url).await.commit(take("a")).await.unwrap().is_committed(), "{url}");
    }
}

async fn the_schema_public_of_prisma_stays_that_of_the_service() {
    let stores =
        "select string_agg(pronamespace::regnamespace::text, ' ') from pg_proc where proname = 'formats'";
    for (before, after, expected) in
        [("create table orders ()", "drop table orders", "ha"), ("", "create table orders ()", "public")]
    {
        let server = start(&[]);
        let url = format!("{}?schema=public", server.url());
        sql(&server, &format!("set role app; {before}"));
        let holder = session(&url).await;
        write(&*holder, take("a")).await;
        sql(&server, &format!("set role app; {after}"));
        assert!(!session(&url).await.commit(take("a")).await.unwrap().is_committed());
        assert_eq!(sql(&server, stores), expected);
        let granted = client(&server.url()).await.batch_execute(&config(&url).grants_sql("postgres")).await;
        assert_eq!(granted.is_ok(), expected == "public", "{granted:?}");
    }
}

async fn calls_are_prepared_only_where_no_pooler_can_be() {
    let server = start(&[]);
    let gateway = Gateway::start(server.address(), |_| CommitFault::Pass);
    session(&server.url()).await;
    // A renewal notes whether its connection has prepared it.
    sql(
        &server,
        "set role app; create table seen (what text); \
         create function note() returns trigger language plpgsql as $$ begin \
             insert into public.seen select count(*) > 0 from pg_prepared_statements where statement like '%renew%'; \
             return null; end $$; \
         create trigger note after update on ha.session execute function note()",
    );
    let indirect = through(gateway.address);
    for (url, expected) in [
        (server.url(), "true"),
        (format!("{}?prepare=no", server.url()), "false"),
        (indirect.clone(), "false"),
        (format!("{indirect}&prepare=yes"), "true"),
    ] {
        session(&url).await.renew().await.unwrap();
        assert_eq!(sql(&server, "delete from seen returning what"), expected, "{url}");
    }
}
