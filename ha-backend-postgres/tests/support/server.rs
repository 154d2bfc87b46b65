//! Starts a server, and talks to it as the toolkit does and as an administrator does.

use std::sync::Arc;

use ha_backend_postgres::{PostgresBackend, PostgresConfig};
use ha_conformance::servers::postgres::Postgres;
use ha_conformance::servers::testbed::run_on_one_thread;
use ha_core::spi::Backend;
use tokio_postgres::{Client, NoTls, SimpleQueryMessage};

/// The major version under test: the oldest, or with `HA_TEST_POSTGRES=newest` the newest.
pub(crate) fn version() -> u32 {
    let is_newest = std::env::var_os("HA_TEST_POSTGRES").is_some_and(|value| value == "newest");
    if is_newest { Postgres::NEWEST } else { Postgres::OLDEST }
}

pub(crate) fn config(url: &str) -> PostgresConfig {
    PostgresConfig::from_url(&url.parse().unwrap()).unwrap()
}

pub(crate) fn connect(url: &str) -> Arc<dyn Backend> {
    Arc::new(PostgresBackend::new(config(url)))
}

/// A plain connection, as a service has one for its own tables.
pub(crate) async fn client(url: &str) -> Client {
    let (client, connection) = tokio_postgres::connect(url, NoTls).await.unwrap();
    tokio::spawn(connection);
    client
}

/// Runs `statements` as the superuser. Returns the first column of the last row, or nothing.
pub(crate) fn sql(server: &Postgres, statements: &str) -> String {
    let run = async {
        let client = client(&format!("postgres://postgres@{}/app", server.address())).await;
        let messages = client.simple_query(statements).await.unwrap();
        let cell = |message: &SimpleQueryMessage| match message {
            SimpleQueryMessage::Row(row) => Some(row.get(0).unwrap_or_default().to_owned()),
            _ => None,
        };
        messages.iter().rev().find_map(cell).unwrap_or_default()
    };
    // The caller may be on a runtime.
    std::thread::scope(|scope| scope.spawn(|| run_on_one_thread(run)).join().unwrap())
}
