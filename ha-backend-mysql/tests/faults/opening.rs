//! Connecting: the installation, rights, passwords, TLS, and what a server's settings lead to.

use std::sync::Arc;

use futures_util::future::join_all;
use ha_backend_mysql::{MysqlBackend, MysqlConfig};
use ha_conformance::servers::mysql::{Flavor, Mysql};
use ha_conformance::servers::rotation::Account;
use ha_conformance::servers::testbed::run;
use ha_conformance::servers::{Authority, Test, need};
use ha_core::ErrorKind;
use ha_core::runtime::TokioRuntime;

use crate::site::{TTL, names, node, open, start, take, url_of, write};
use crate::support::config;

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("opening":
    processes_that_start_together_install_one_store_and_grant_at_once,
    a_user_without_the_right_to_install_works_with_the_printed_grants,
    a_wrong_setting_is_named_with_its_remedy,
    a_stack_that_is_too_small_is_no_outage,
    a_reader_that_only_innodb_keeps_from_writing_is_passed_over,
    a_password_can_rotate,
    tls_proves_as_much_as_the_url_asks_for,
    the_examination_installs_nothing,
    a_server_that_loses_commits_in_a_crash_takes_no_items,
);

async fn assert_refused(url: &str, kind: ErrorKind, words: &str) {
    let error = open(url).await.unwrap_err();
    let text = format!("{error} {error:?}");
    assert!(error.kind() == kind && text.contains(words) && !text.contains("trustno1"), "{url}: {error:?}");
}

fn processes_that_start_together_install_one_store_and_grant_at_once() {
    let server = start(&[]);
    let url = format!("mysql+pymysql://app@{}/app?charset=utf8", server.address());
    run(async {
        let sessions = join_all((0..8).map(|_| open(&url))).await;
        for (number, session) in sessions.iter().enumerate() {
            write(&**session.as_ref().unwrap(), take(&number.to_string())).await;
        }
        let by_socket = format!("mariadb://app@localhost/app?unix_socket={}", server.socket().display());
        assert_eq!(names(&*open(&by_socket).await.unwrap()).await.len(), 8);
    });
}

fn a_user_without_the_right_to_install_works_with_the_printed_grants() {
    let server = start(&[]);
    server.sql("create user plain@'%'; create table app.own (id int primary key); grant select on app.own to plain@'%'");
    let url = format!("mysql://plain@{}/app", server.address());
    run(async {
        assert_refused(&url, ErrorKind::Denied, "hactl mysql-schema").await;
        assert_refused(
            &format!("{}?migrate=no", server.url()),
            ErrorKind::Incompatible,
            "hactl mysql-schema",
        )
        .await;
        server.sql(&config(&url).schema_sql());
        assert_refused(&url, ErrorKind::Denied, "--account").await;
        server.sql(&config(&url).grants_sql("plain", "%"));
        // Repeating the script revokes nothing.
        server.sql(&config(&url).schema_sql());
        let session = open(&format!("{url}?migrate=no")).await.unwrap();
        write(&*session, take("lock")).await;
        session.close().await.unwrap();
    });
}

fn a_wrong_setting_is_named_with_its_remedy() {
    let server = start(&["log_bin=binlog", "binlog_format=STATEMENT"]);
    let address = server.address();
    run(async {
        let wrong = format!("mysql://app:trustno1@{address}/app?ssl_mode=preferred");
        assert_refused(&wrong, ErrorKind::Denied, "its password").await;
        assert_refused(&format!("mysql://app@{address}/other"), ErrorKind::Denied, "'other'").await;
        assert_refused(&server.url(), ErrorKind::Incompatible, "binlog_format to ROW").await;
        server.sql("set global binlog_format = 'MIXED'");
        write(&*open(&server.url()).await.unwrap(), take("lock")).await;
        server.sql("update app.hatk_store set format = 2");
        assert_refused(&server.url(), ErrorKind::Incompatible, "upgrade this process").await;
    });
}

fn a_stack_that_is_too_small_is_no_outage() {
    let server = need(Mysql::start(Flavor::Mariadb, &["thread_stack=128K"]));
    run(assert_refused(&server.url(), ErrorKind::Incompatible, "raise thread_stack"));
}

/// MySQL could not create its accounts with that setting.
fn a_reader_that_only_innodb_keeps_from_writing_is_passed_over() {
    let [reader, writer] = [need(Mysql::start(Flavor::Mariadb, &["innodb_read_only=1"])), start(&[])];
    run(async {
        assert_refused(&reader.url(), ErrorKind::Unavailable, "name the primary").await;
        write(&*open(&url_of([&reader, &writer])).await.unwrap(), take("lock")).await;
    });
}

fn a_password_can_rotate() {
    let server = start(&[]);
    server.sql("alter user app@'%' identified by 'first-secret'");
    let account = Account::new(&format!("{}?ssl_mode=preferred", server.url()), "first-secret", |url| {
        Arc::new(MysqlBackend::new(MysqlConfig::from_url(url).unwrap()))
    });
    let rotate = |password: &str| {
        server.sql(&format!("alter user app@'%' identified by '{password}'"));
        server.disconnect();
    };
    run(account.follow_a_file(TTL * 3, rotate));
}

fn tls_proves_as_much_as_the_url_asks_for() {
    let authority = need(Authority::new());
    let stranger = need(Authority::new());
    let identity = authority.certify("server", "DNS:db.test");
    let files = [
        format!("ssl_cert={}", identity.certificate.display()),
        format!("ssl_key={}", identity.key.display()),
    ];
    let server = start(&[&files[0], &files[1], "require_secure_transport=1"]);
    let url = |options: &str| format!("{}?{options}", server.url());
    let [own, other] = [&authority, &stranger].map(|it| format!("ssl_ca={}", it.certificate().display()));
    run(async {
        for options in ["ssl_mode=preferred", "ssl-mode=REQUIRED", &format!("{own}&ssl_name=db.test")] {
            open(&url(options)).await.unwrap();
        }
        assert_refused(&url(&own), ErrorKind::Denied, "not valid for name").await;
        assert_refused(&url(&format!("{other}&ssl_mode=verify_ca")), ErrorKind::Denied, "certificate").await;
        assert_refused(&url("ssl_ca=/absent.pem"), ErrorKind::Denied, "/absent.pem").await;
        assert_refused(&url("ssl_ca=/dev/null"), ErrorKind::Denied, "no certificate in it").await;
        assert_eq!(open(&url("ssl_disabled=true")).await.unwrap_err().kind(), ErrorKind::Denied);
    });
}

fn the_examination_installs_nothing() {
    let server = start(&[]);
    run(async {
        let backend = MysqlBackend::new(config(&server.url()));
        let found = backend.examine(Arc::new(TokioRuntime::current().unwrap())).await.unwrap();
        assert!(found.warnings.is_empty() && !found.is_galera && !found.is_verified, "{found:?}");
        assert_eq!(server.sql("show tables in app"), "");
    });
}

fn a_server_that_loses_commits_in_a_crash_takes_no_items() {
    let server = start(&["log_bin=binlog", "sync_binlog=0", "innodb_flush_log_at_trx_commit=2"]);
    run(async {
        let plain = node(&server.url(), "plain", TTL).await;
        let items = plain.work_set::<u8>("items").unwrap();
        let error = items.add("a", &1).await.unwrap_err();
        assert!(error.reason().contains("trx_commit=2 and sync_binlog=0"), "{error}");
        server.sql("set global innodb_flush_log_at_trx_commit = 1, sync_binlog = 1");
        assert!(items.add("a", &1).await.unwrap().is_new());
    });
}
