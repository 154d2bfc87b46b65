//! More than one server: which one is the primary, and what another one has forgotten.

pub(crate) mod cluster;
pub(crate) mod lineage;
pub(crate) mod managed;
pub(crate) mod one_name;
pub(crate) mod sentinel;
mod service;

use std::sync::Arc;
use std::time::Duration;

use ha_backend_redis::{RedisBackend, RedisConfig};
use ha_conformance::servers::redis::Member;
use ha_conformance::timed_out;
use ha_core::Error;
use ha_core::runtime::TokioRuntime;
use ha_core::spi::{
    Backend, Collection, Committed, Key, Lineage, Name, Naming, Page, Session, SessionRequest, Txn,
};

fn config(server: &Member) -> RedisConfig {
    RedisConfig::new(server.address().ip().to_string(), server.address().port())
}

async fn open(backend: &RedisBackend, ttl: Duration) -> Result<Arc<dyn Session>, Error> {
    let name = |text| Name::parse(text).unwrap();
    let runtime = Arc::new(TokioRuntime::current()?);
    backend.open_session(SessionRequest::observer(name("many"), name("node"), runtime).with_ttl(ttl)).await
}

fn key(name: &str) -> Key {
    Collection::parse(&["c"]).unwrap().key(Name::parse(name).unwrap())
}

async fn own(session: &Arc<dyn Session>, name: &str) -> Result<Committed, Error> {
    let txn = Txn::new().create_owned(key(name), "", Naming::Reusable);
    Ok(session.commit(txn).await?.committed().expect("no other session writes"))
}

async fn lineage(session: &Arc<dyn Session>) -> Lineage {
    session.renew().await.unwrap().lineage
}

/// Renews until that is answered in a later history than `generation`.
async fn renewed_after(session: &Arc<dyn Session>, generation: u64) {
    until("a renewal at the next primary", async || {
        session.renew().await.is_ok_and(|renewal| renewal.lineage.generation() > generation)
    })
    .await;
}

async fn names(session: &Arc<dyn Session>) -> Vec<String> {
    let listing = session.list(&Collection::parse(&["c"]).unwrap(), Page::by_name(10)).await.unwrap();
    listing.entries().iter().map(|entry| entry.key().name().to_string()).collect()
}

/// Waits until a replica has all that its primary has.
async fn same_data(primary: &Member, replica: &Member) {
    let offset = |server: &Member| {
        let told = server.ask(&["INFO", "replication"])?.pop()?;
        let line = told.lines().find_map(|line| line.strip_prefix("master_repl_offset:"))?;
        line.trim().parse::<u64>().ok()
    };
    until("the replica to have all", async || offset(replica) >= offset(primary)).await;
}

/// Waits until something is so, at most for 30 s.
async fn until(what: &str, mut is_so: impl AsyncFnMut() -> bool) {
    let waiting = async {
        while !is_so().await {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(30), waiting)
        .await
        .unwrap_or_else(|_| timed_out(format!("{what}: not in 30 s")));
}
