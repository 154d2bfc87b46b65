//! Where the tests happen.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use ha_conformance::servers::need;
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::testbed::{self, LONG, NAMESPACE, Testbed};
use ha_conformance::timed_out;
use ha_core::runtime::TokioRuntime;
use ha_core::spi::{Collection, Key, Name, Naming, Session, SessionRequest, Stamp, Txn};
use ha_core::{Coordinator, Error};

use crate::server::{connect, sql, version};

/// The ttl of a session that a test lets run out.
pub(crate) const TTL: Duration = Duration::from_secs(4);

pub(crate) const TESTBED: Testbed<Postgres> = Testbed::new(Postgres::url, connect, TTL);

pub(crate) fn start(settings: &[&str]) -> Postgres {
    need(Postgres::start(version(), settings))
}

/// The URL of the database behind a proxy or a gateway.
pub(crate) fn through(address: SocketAddr) -> String {
    format!("postgres://app@{address}/app?sslmode=disable")
}

pub(crate) async fn node(url: &str, name: &str, ttl: Duration) -> Coordinator {
    let builder = Coordinator::builder(connect(url)).namespace(NAMESPACE).node(name);
    builder.ttl(ttl).connect_timeout(LONG).connect().await.unwrap()
}

/// A session of a new process that does not run out within a test.
pub(crate) async fn session(url: &str) -> Arc<dyn Session> {
    testbed::session(&*connect(url), "node").await
}

pub(crate) async fn open(url: &str, ttl: Duration) -> Result<Arc<dyn Session>, Error> {
    let runtime = Arc::new(TokioRuntime::current().unwrap());
    let request = SessionRequest::observer(Name::parse(NAMESPACE)?, Name::parse("node")?, runtime);
    connect(url).open_session(request.with_ttl(ttl)).await
}

pub(crate) fn things() -> Collection {
    Collection::parse(&["things"]).unwrap()
}

pub(crate) fn key(name: &str) -> Key {
    things().key(Name::parse(name).unwrap())
}

/// Asks for the grant `name`.
pub(crate) fn take(name: &str) -> Txn {
    Txn::new().create_owned(key(name), "", Naming::Reusable)
}

/// Commits `txn`, and returns the stamp of its first operation.
pub(crate) async fn write(session: &dyn Session, txn: Txn) -> Stamp {
    session.commit(txn).await.unwrap().committed().unwrap().stamps.remove(0).unwrap()
}

pub(crate) async fn soon<T>(what: &str, future: impl Future<Output = T>) -> T {
    tokio::time::timeout(LONG, future)
        .await
        .unwrap_or_else(|_| timed_out(format!("not within {LONG:?}: {what}")))
}

/// Waits until the superuser finds `condition` true.
pub(crate) async fn until(server: &Postgres, condition: &str) {
    let asking = async {
        while sql(server, &format!("select {condition}")) != "t" {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    soon(condition, asking).await;
}
