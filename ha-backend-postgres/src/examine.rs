//! What the guarantees depend on in one deployment, for `hactl doctor`.

use ha_core::Error;

use crate::client::{Dialer, ON_PRIMARY};
use crate::config::{Endpoint, SslMode};
use crate::error::malformed;
use crate::schema;
use crate::survey::{Standing, Survey};

const EXAMINE: &str = "examine the server";

/// Whether a standby is connected, the accepted names, whether standbys share one, and their number.
const REPLICATION: &str = "select count(*) > 0, current_setting('synchronous_standby_names'), \
                           count(*) > count(distinct lower(application_name)), count(*) \
                           from pg_stat_replication";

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
    /// Whether `synchronous_standby_names` accepts more standbys than a commit waits for, or
    /// standbys share a name. An old primary can then continue with a spare one after another was
    /// promoted.
    pub allows_spare_standby: bool,
    /// Whether commits wait for a synchronous standby that no other could replace.
    pub needs_each_standby: bool,
    /// Whether the store has the routines of an earlier release. This release can use it only after
    /// its owner has connected, or has run [`upgrade_sql`](crate::PostgresConfig::upgrade_sql).
    pub needs_upgrade: bool,
    /// How the store keeps one holder at a promotion. It is `None` until this release has installed it.
    pub standing: Option<Standing>,
}

pub(crate) async fn primary(dialer: &Dialer) -> Result<Examination, Error> {
    let config = dialer.config();
    let connection = dialer.dial(EXAMINE).await?;
    let located = schema::locate(&connection, config, EXAMINE).await?;
    let needs_upgrade =
        schema::formats(&connection, &located, EXAMINE).await?.map(|it| schema::is_outdated(&it));
    let standing = match needs_upgrade {
        Some(false) => {
            Some(Survey::ask(&connection, config, EXAMINE, &located.schema, Vec::new()).await?.standing)
        }
        _ => None,
    };
    let query = format!("{ON_PRIMARY} {REPLICATION}");
    let asking = connection.client.query_typed_one(&query, &[]);
    let row = connection.answer(EXAMINE, config.timeout, asking).await?;
    let has_network = config.endpoints.iter().any(Endpoint::is_tcp);
    let mode = config.tls.mode;
    let requires_tls = has_network && mode >= SslMode::Require;
    let unreadable = |error| malformed(EXAMINE, &error).with_source(error);
    let (names, standbys): (&str, i64) =
        (row.try_get(1).map_err(unreadable)?, row.try_get(3).map_err(unreadable)?);
    let allows_spare_standby = allows_spare(names) || row.try_get(2).map_err(unreadable)?;
    let has_spare = allows_spare_standby && usize::try_from(standbys).is_ok_and(|it| it > counts(names).0);
    Ok(Examination {
        is_verified: mode == SslMode::VerifyFull || !has_network,
        checks_revocation: requires_tls && !config.tls.revocation_lists()?.is_empty(),
        is_replicated: row.try_get(0).map_err(unreadable)?,
        allows_spare_standby,
        needs_each_standby: !names.is_empty() && !has_spare,
        needs_upgrade: needs_upgrade == Some(true),
        standing,
    })
}

fn allows_spare(setting: &str) -> bool {
    let (awaited, named) = counts(setting);
    setting.contains('*') || named > awaited
}

/// Reads `synchronous_standby_names`: a list of names, or `[FIRST | ANY] count (names)`. Returns how
/// many standbys it waits for, and how many it names.
fn counts(setting: &str) -> (usize, usize) {
    // A quoted name may contain commas and parentheses.
    let unquoted: String = setting.split('"').step_by(2).collect();
    let (method, names) = unquoted.split_once('(').unwrap_or(("1", &unquoted));
    let awaited = method.split_whitespace().last().and_then(|count| count.parse().ok()).unwrap_or(0);
    (awaited, names.split(',').count())
}

#[cfg(test)]
mod tests {
    use super::allows_spare;

    #[test]
    fn a_standby_is_spare_unless_commits_wait_for_every_name() {
        for setting in ["*", "\"*\"", "a, b", "1 (a, b)", "FIRST 1(a,b)", "any 2 (a, b, c)", "ANY 2 (*)"] {
            assert!(allows_spare(setting), "{setting}");
        }
        for setting in ["", "a", "\"a,(b)\"", "2 (a, b)", "ANY 1 (a)", "first 2 (\"a\", \"b\")"] {
            assert!(!allows_spare(setting), "{setting}");
        }
    }
}
