//! Passwords that change while a node runs.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, mpsc};
use std::task::{Context, Waker};

use ha_backend_postgres::{PostgresBackend, PostgresConfig};
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::testbed::{self, LONG, NAMESPACE, run};
use ha_conformance::servers::{Folder, Test};
use ha_core::spi::{Backend, Session};
use ha_core::{Coordinator, ErrorKind, PasswordSource, StoreUrl};

use crate::server::{client, connect, sql};
use crate::site::{TTL, open, soon, start, take, until, write};

pub(crate) const TESTS: &[Test] = ha_conformance::tests!("passwords", run:
    a_node_leads_again_after_its_password_file_is_rotated,
    a_node_leads_again_after_pgpass_is_rotated,
    a_session_outlives_a_supplier_that_blocks,
    a_session_outlives_a_supplier_that_fails,
    a_session_outlives_logins_that_hang,
    a_password_that_never_worked_is_denied_with_its_origin,
    only_a_trusted_server_may_ask_for_the_password_or_its_hash,
);

/// A server on which `app` has the password `first`.
fn guarded() -> Postgres {
    let server = start(&[]);
    sql(&server, "alter role app password 'first'");
    server.stop();
    server.write(
        "pg_hba.conf",
        b"host all postgres 127.0.0.0/8 trust\nhost all app 127.0.0.0/8 scram-sha-256\n",
    );
    server.launch();
    server
}

fn backend(server: &Postgres, source: PasswordSource) -> Arc<dyn Backend> {
    let url = StoreUrl::parse(&format!("{}?timeout=30s&connect_timeout=3600", server.url())).unwrap();
    Arc::new(PostgresBackend::new(
        PostgresConfig::from_url(&url.with_password_source(source).unwrap()).unwrap(),
    ))
}

async fn a_node_leads_again_after_its_password_file_is_rotated() {
    let (server, folder) = (guarded(), Folder::new("password"));
    let path = folder.path().join("password");
    let store = |password: &str| fs::write(&path, format!("{password}\n")).unwrap();
    store("first");
    leads_again(&server, backend(&server, PasswordSource::file(&path).unwrap()), store).await;
}

async fn a_node_leads_again_after_pgpass_is_rotated() {
    let (server, folder) = (guarded(), Folder::new("password"));
    let path = folder.path().join("pgpass");
    let store = |password: &str| fs::write(&path, format!("*:*:*:app:{password}\n")).unwrap();
    store("first");
    fs::set_permissions(&path, Permissions::from_mode(0o600)).unwrap();
    leads_again(&server, connect(&format!("{}?passfile={}", server.url(), path.display())), store).await;
}

/// The server learns the new password first, and the node only after it has lost its leadership.
async fn leads_again(server: &Postgres, backend: Arc<dyn Backend>, store: impl Fn(&str)) {
    let other = backend.clone();
    let builder = Coordinator::builder(backend).namespace(NAMESPACE).node("a").ttl(TTL);
    let (node, lasting) =
        (builder.connect_timeout(LONG).connect().await.unwrap(), testbed::session(&*other, "b").await);
    let election = node.election("boss").unwrap();
    let first = soon("the first term", election.campaign()).await.unwrap();
    sql(server, "alter role app password 'second'");
    // A login that has already passed its check may be listed too late for the first round.
    let loss = async {
        while first.is_valid() {
            sql(
                server,
                "select pg_terminate_backend(pid, 60000) from pg_stat_activity where usename = 'app'",
            );
            tokio::time::sleep(TTL / 10).await;
        }
    };
    tokio::time::timeout(LONG, loss).await.expect("the loss is not reported");
    // An error that is not transient would end the calls that wait.
    let refusal = loop {
        let error = lasting.renew().await.unwrap_err();
        if error.reason().contains("refuses the user or the password") {
            break error;
        }
    };
    assert!(refusal.is_transient(), "{refusal}");
    store("second");
    let token = first.token();
    drop(first);
    assert!(soon("the second term", election.campaign()).await.unwrap().token() > token);
}

async fn a_session_outlives_a_supplier_that_blocks() {
    let (_blocks, never) = mpsc::channel::<()>();
    let never = Mutex::new(never);
    outlives(move || _ = never.lock().unwrap().recv()).await;
}

async fn a_session_outlives_a_supplier_that_fails() {
    outlives(|| ()).await;
}

/// The supplier does `first` and fails, while the server refuses the last password that it has given.
async fn outlives(first: impl Fn() + Send + Sync + 'static) {
    let (server, is_broken) = (guarded(), Arc::new(AtomicBool::new(false)));
    let seen = Arc::clone(&is_broken);
    let source = PasswordSource::from_fn(move || {
        if seen.load(Ordering::SeqCst) {
            first();
            return Err("the vault is sealed".into());
        }
        Ok("first".to_owned())
    });
    let session = testbed::session(&*backend(&server, source), "a").await;
    is_broken.store(true, Ordering::SeqCst);
    slow_down(&server);
    sql(&server, "alter role app password 'second'");
    overlap_calls(&*session).await;
    until(&server, "count(*) = 1 from pg_stat_activity where usename = 'app'").await;
}

async fn a_session_outlives_logins_that_hang() {
    let server = guarded();
    let source = PasswordSource::from_fn(|| Ok("first".to_owned()));
    let session = testbed::session(&*backend(&server, source), "a").await;
    slow_down(&server);
    let admin = client(&format!("postgres://postgres@{}/app", server.address())).await;
    // A new connection waits for this lock, and an open one has what it needs in its cache.
    admin.batch_execute("begin; lock table pg_db_role_setting").await.unwrap();
    overlap_calls(&*session).await;
}

/// Lets commits and renewals last, so that the next call finds the only connection in use.
fn slow_down(server: &Postgres) {
    sql(
        server,
        "set role app; \
         create function pause() returns trigger language plpgsql as $$ begin \
             perform pg_sleep(0.4); return null; end $$; \
         create trigger pause after insert on ha.entry execute function pause(); \
         create trigger pause after update on ha.session execute function pause()",
    );
}

/// Four calls share one connection. When it is given back, a later waiter is polled first.
async fn overlap_calls(session: &dyn Session) {
    for name in ["a", "b"] {
        let mut calls = [(); 3].map(|()| session.renew());
        for call in &mut calls {
            assert!(call.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending());
        }
        let [holder, next, last] = calls;
        let calls = async { tokio::join!(biased; holder, last, next, write(session, take(name))) };
        let (holder, last, next, _) = soon("calls that overlap", calls).await;
        holder.and(last).and(next).unwrap();
    }
}

async fn a_password_that_never_worked_is_denied_with_its_origin() {
    let server = guarded();
    let url = format!("postgres://app:trustno1@{}/app", server.address());
    let of_url = open(&url, TTL).await.map(drop).unwrap_err();
    let supplied = backend(&server, PasswordSource::from_fn(|| Ok("trustno1".to_owned())));
    let of_function = Coordinator::builder(supplied).connect_timeout(LONG).connect().await.unwrap_err();
    for (error, origin) in [(of_url, "the url"), (of_function, "is from the password function")] {
        let text = format!("{error} {error:?}");
        assert_eq!(error.kind(), ErrorKind::Denied, "{text}");
        assert!(text.contains(origin) && !text.contains("trustno1"), "{text}");
    }
}

async fn only_a_trusted_server_may_ask_for_the_password_or_its_hash() {
    for method in ["password", "md5"] {
        let server = start(&[]);
        sql(&server, "set password_encryption = 'md5'; alter role app password 'trustno1'");
        server.stop();
        let rules = format!(
            "local all app {method}\nhost all postgres 127.0.0.0/8 trust\nhost all app 127.0.0.0/8 {method}\n"
        );
        server.write("pg_hba.conf", rules.as_bytes());
        server.launch();
        let url = format!("postgres://app:trustno1@{}/app", server.address());
        let error = open(&url, TTL).await.unwrap_err();
        assert!(
            error.kind() == ErrorKind::Denied && error.reason().contains(&format!("require_auth={method}")),
            "{error}"
        );
        let socket = format!("postgres://app:trustno1@/app?host={}", server.folder().path().display());
        for trusting in [format!("{url}?require_auth={method}"), format!("{url}?sslmode=disable"), socket] {
            open(&trusting, TTL).await.unwrap();
        }
    }
}
