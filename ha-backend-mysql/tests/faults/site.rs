//! Where the tests happen.

use std::sync::Arc;
use std::time::Duration;

use ha_conformance::servers::mysql::{Flavor, Mysql};
use ha_conformance::servers::need;
use ha_conformance::servers::testbed::{LONG, NAMESPACE, Testbed};
use ha_conformance::timed_out;
use ha_core::runtime::TokioRuntime;
use ha_core::spi::{Collection, Key, Name, Naming, Page, Session, SessionRequest, Stamp, Txn};
use ha_core::{Coordinator, Error};

use crate::support::connect;

/// The ttl of a session that a test lets run out.
pub(crate) const TTL: Duration = Duration::from_secs(4);

pub(crate) const TESTBED: Testbed<Mysql> = Testbed::new(Mysql::url, connect, TTL);

pub(crate) fn start(settings: &[&str]) -> Mysql {
    need(Mysql::start(Flavor::under_test(), settings))
}

pub(crate) fn url_of<'a>(servers: impl IntoIterator<Item = &'a Mysql>) -> String {
    let hosts: Vec<_> = servers.into_iter().map(|server| server.address().to_string()).collect();
    format!("mysql://app@{}/app", hosts.join(","))
}

pub(crate) async fn node(url: &str, name: &str, ttl: Duration) -> Coordinator {
    let builder = Coordinator::builder(connect(url)).namespace(NAMESPACE).node(name);
    builder.ttl(ttl).connect_timeout(LONG).connect().await.unwrap()
}

/// A session of a new process.
pub(crate) async fn open(url: &str) -> Result<Arc<dyn Session>, Error> {
    open_in(url, NAMESPACE).await
}

/// Its ttl outlasts a test, so a hold does too.
pub(crate) async fn open_in(url: &str, namespace: &str) -> Result<Arc<dyn Session>, Error> {
    let runtime = Arc::new(TokioRuntime::current().unwrap());
    let request = SessionRequest::observer(Name::parse(namespace)?, Name::parse("node")?, runtime);
    connect(url).open_session(request.with_ttl(Duration::from_secs(600))).await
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

pub(crate) fn put(name: &str) -> Txn {
    Txn::new().create(key(name), "")
}

/// Commits `txn`, and returns the stamp of its first operation.
pub(crate) async fn write(session: &dyn Session, txn: Txn) -> Stamp {
    session.commit(txn).await.unwrap().committed().unwrap().stamps.remove(0).unwrap()
}

pub(crate) async fn names(session: &dyn Session) -> Vec<String> {
    let listing = session.list(&things(), Page::by_name(100)).await.unwrap();
    listing.entries().iter().map(|entry| entry.key().name().to_string()).collect()
}

pub(crate) async fn soon<T>(what: &str, future: impl Future<Output = T>) -> T {
    let late = || timed_out(format!("not within {LONG:?}: {what}"));
    tokio::time::timeout(LONG, future).await.unwrap_or_else(|_| late())
}

/// Waits until the administrator finds `condition` true.
pub(crate) async fn until(server: &Mysql, condition: &str) {
    let asking = async {
        while server.sql(&format!("select {condition}")) != "1" {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    soon(condition, asking).await;
}

pub(crate) fn stop_replication(replica: &Mysql) {
    replica.sql(if Flavor::under_test() == Flavor::Mariadb { "stop slave" } else { "stop replica" });
}

/// A connection of another program, which can hold locks.
pub(crate) async fn connection(server: &Mysql) -> mysql_async::Conn {
    mysql_async::Conn::from_url(server.url() + "?prefer_socket=false").await.unwrap()
}

pub(crate) async fn until_a_lock_is_awaited(server: &Mysql) {
    let asking = async {
        // The server updates `innodb_trx` only for a reader that pauses longer.
        while !server.sql("show engine innodb status").contains("LOCK WAIT") {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    soon("a wait for a lock", asking).await;
}
