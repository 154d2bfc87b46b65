//! What the guarantees depend on in one deployment, for `hactl doctor`.

use ha_core::Error;

use crate::client::Dialer;
use crate::config::{Endpoint, SslMode};
use crate::error::malformed;
use crate::schema;

const EXAMINE: &str = "examine the server";

/// What [`PostgresBackend::examine`](crate::PostgresBackend::examine) has found.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Examination {
    /// Whether each connection verifies the identity of its server: it has `sslmode=verify-full`,
    /// or is a Unix socket.
    pub is_verified: bool,
    /// Whether a standby, or another replication client, is connected to the primary.
    pub is_replicated: bool,
    /// Whether the store has the routines of an earlier release. This release can use it only after
    /// its owner has connected, or has run [`upgrade_sql`](crate::PostgresConfig::upgrade_sql).
    pub needs_upgrade: bool,
}

pub(crate) async fn primary(dialer: &Dialer) -> Result<Examination, Error> {
    let (config, connection) = (dialer.config(), dialer.dial(EXAMINE).await?);
    let formats =
        schema::formats(&connection, &schema::locate(&connection, config, EXAMINE).await?, EXAMINE).await?;
    let asking = connection.client.query_typed_one("select exists (select from pg_stat_replication)", &[]);
    let row = connection.answer(EXAMINE, config.timeout, asking).await?;
    let is_socket = |endpoint| matches!(endpoint, &Endpoint::Socket { .. });
    Ok(Examination {
        is_verified: config.tls.mode == SslMode::VerifyFull || config.endpoints.iter().all(is_socket),
        is_replicated: row.try_get(0).map_err(|error| malformed(EXAMINE).with_source(error))?,
        needs_upgrade: formats.is_some_and(|formats| schema::is_outdated(&formats)),
    })
}
