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
    /// Whether TLS is required, and checks the server's certificate against revocation lists.
    pub checks_revocation: bool,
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
    let (has_network, mode) = (config.endpoints.iter().any(Endpoint::is_tcp), config.tls.mode);
    let requires_tls = has_network && mode >= SslMode::Require;
    Ok(Examination {
        is_verified: mode == SslMode::VerifyFull || !has_network,
        checks_revocation: requires_tls && !config.tls.revocation_lists()?.is_empty(),
        is_replicated: row.try_get(0).map_err(|error| malformed(EXAMINE, &error).with_source(error))?,
        needs_upgrade: formats.is_some_and(|formats| schema::is_outdated(&formats)),
    })
}
