//! Each `sslmode` means what it means in libpq.

use std::fs;
use std::sync::Arc;

use ha_backend_postgres::PostgresBackend;
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::testbed::run;
use ha_conformance::servers::{Authority, Proxy, Test, need};
use ha_core::ErrorKind::Denied;
use ha_core::runtime::TokioRuntime;

use crate::opening::refused;
use crate::server::{config, sql};
use crate::site::{session, start, until};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("tls", run:
    each_sslmode_encrypts_and_verifies_as_in_libpq,
    a_login_binds_itself_to_the_channel_or_shows_a_certificate,
    only_the_weak_modes_accept_a_server_without_tls,
    an_examination_says_whether_the_server_is_verified_and_replicated,
);

const CLIENTS: &str = "\
    hostssl all secure 127.0.0.0/8 trust\n\
    hostnossl all plain 127.0.0.0/8 trust\n\
    host all bound 127.0.0.0/8 scram-sha-256\n\
    hostssl all certified 127.0.0.0/8 cert\n\
    host all app,postgres 127.0.0.0/8 trust\n";

/// A server whose certificate names its own address, and has the store.
async fn encrypting(authority: &Authority) -> Postgres {
    let server = start(&[]);
    for role in ["secure", "plain", "bound", "certified"] {
        sql(&server, &format!("create role {role} login password 'right' in role app"));
    }
    server.stop();
    let own = authority.certify("server", &format!("IP:{}", server.address().ip()));
    for (name, file) in
        [("server.crt", own.certificate), ("server.key", own.key), ("ca.crt", authority.certificate())]
    {
        server.write(name, &fs::read(file).unwrap());
    }
    server.write("pg_hba.conf", CLIENTS.as_bytes());
    server.configure(&["ssl = on", "ssl_ca_file = 'ca.crt'"]);
    server.launch();
    session(&server.url()).await;
    server
}

/// Opens a session, and asks the server whether its connection is encrypted.
async fn is_encrypted(server: &Postgres, url: &str) -> bool {
    let session = session(&format!("{url}&application_name=asked")).await;
    let latest = "select ssl from pg_stat_ssl join pg_stat_activity using (pid) \
                  where application_name = 'asked' order by backend_start desc limit 1";
    let answer = sql(server, latest);
    drop(session);
    answer == "t"
}

async fn each_sslmode_encrypts_and_verifies_as_in_libpq() {
    let (authority, stranger) = (need(Authority::new()), need(Authority::new()));
    let server = encrypting(&authority).await;
    let proxy = Proxy::start(server.address());
    let (named, other_name) = (server.address(), proxy.address());
    let [ours, theirs] =
        [&authority, &stranger].map(|it| format!("&sslrootcert={}", it.certificate().display()));
    let (ours, theirs) = (ours.as_str(), theirs.as_str());
    let (untrusted, no_entry) = (Err("check sslrootcert"), Err("pg_hba.conf"));
    for (role, address, mode, roots, expected) in [
        ("app", named, "disable", "", Ok(false)),
        ("secure", named, "disable", "", no_entry),
        ("app", named, "allow", "", Ok(false)),
        ("secure", named, "allow", "", Ok(true)),
        ("app", named, "prefer", "", Ok(true)),
        ("plain", named, "prefer", "", Ok(false)),
        // Here libpq would go on in plain text.
        ("app", named, "prefer", theirs, untrusted),
        ("app", other_name, "require", "", Ok(true)),
        ("plain", named, "require", "", no_entry),
        ("app", named, "require", theirs, untrusted),
        ("app", other_name, "verify-ca", ours, Ok(true)),
        ("app", named, "verify-ca", theirs, untrusted),
        ("app", named, "verify-full", ours, Ok(true)),
        ("app", other_name, "verify-full", ours, untrusted),
        ("app", named, "verify-full", theirs, untrusted),
    ] {
        let url = format!("postgres://{role}@{address}/app?sslmode={mode}{roots}");
        match expected {
            Ok(encrypts) => assert_eq!(is_encrypted(&server, &url).await, encrypts, "{url}"),
            Err(remedy) => refused(&url, Denied, remedy).await,
        }
    }
}

async fn a_login_binds_itself_to_the_channel_or_shows_a_certificate() {
    let authority = need(Authority::new());
    let server = encrypting(&authority).await;
    let url = |login: &str, options: &str| format!("postgres://{login}@{}/app?{options}", server.address());
    assert!(is_encrypted(&server, &url("bound:right", "channel_binding=require")).await);
    refused(&url("bound:right", "channel_binding=require&sslmode=disable"), Denied, "needs TLS").await;
    refused(&url("app", "channel_binding=require"), Denied, "scram-sha-256").await;
    let own = authority.certify("certified", "DNS:certified");
    let files = format!("sslcert={}&sslkey={}", own.certificate.display(), own.key.display());
    assert!(is_encrypted(&server, &url("certified", &files)).await);
    refused(&url("certified", "sslmode=require"), Denied, "pg_hba.conf").await;
}

async fn only_the_weak_modes_accept_a_server_without_tls() {
    let server = start(&[]);
    for mode in ["allow", "prefer"] {
        assert!(!is_encrypted(&server, &format!("{}?sslmode={mode}", server.url())).await);
    }
    refused(&format!("{}?sslmode=require", server.url()), Denied, "turn `ssl` on").await;
}

async fn an_examination_says_whether_the_server_is_verified_and_replicated() {
    let examine = async |url: &str| {
        let runtime = Arc::new(TokioRuntime::current().unwrap());
        PostgresBackend::new(config(url)).examine(runtime).await.unwrap()
    };
    let authority = need(Authority::new());
    let server = encrypting(&authority).await;
    for mode in ["prefer", "require", "verify-ca", "verify-full"] {
        let url =
            format!("{}?sslmode={mode}&sslrootcert={}", server.url(), authority.certificate().display());
        let found = examine(&url).await;
        assert_eq!((found.is_verified, found.is_replicated), (mode == "verify-full", false), "{mode}");
    }
    let primary = start(&[]);
    let _standby = primary.standby();
    until(&primary, "exists (select from pg_stat_replication)").await;
    let found = examine(&format!("postgres://app@/app?host={}", primary.folder().path().display())).await;
    assert!(found.is_verified && found.is_replicated && !found.needs_upgrade, "{found:?}");
}
