//! The SQL of the store, its installation by the first process, and its upgrade.

use std::error::Error as _;
use std::time::Duration;

use ha_core::log;
use ha_core::{Error, ErrorKind};
use tokio_postgres::error::SqlState;

use crate::client::Connection;
use crate::config::PostgresConfig;
use crate::error::malformed;

/// The format that this release calls.
const FORMAT: i32 = 1;

/// The format with the routines of this release. It has the same calls, so a process that may not
/// upgrade the store still works.
const CURRENT: i32 = 2;

const ROUTINES: &str = concat!(
    include_str!("sql/calls.sql"),
    include_str!("sql/sessions.sql"),
    include_str!("sql/entries.sql"),
    include_str!("sql/transactions.sql"),
    include_str!("sql/items.sql"),
);

/// Processes that start together wait for each other here.
const INSTALL_WITHIN: Duration = Duration::from_secs(30);

const ONE_AT_A_TIME: &str = "set transaction isolation level read committed;\n\
                             select pg_advisory_xact_lock(hashtext('ha-toolkit'), -1);\n";

impl PostgresConfig {
    /// The SQL that installs the store in the schema of this URL, for an administrator to run in
    /// one transaction. The first process runs it by itself if its role may.
    #[must_use]
    pub fn schema_sql(&self) -> String {
        self.in_schema(&[include_str!("sql/tables.sql"), ROUTINES, include_str!("sql/install.sql")])
    }

    /// The SQL that upgrades the store of an earlier release, for its owner to run in one
    /// transaction. Processes of both releases can use the store meanwhile. A process runs it by
    /// itself if its role may.
    #[must_use]
    pub fn upgrade_sql(&self) -> String {
        let (begin, end) = (include_str!("sql/upgrade_begin.sql"), include_str!("sql/upgrade_end.sql"));
        self.in_schema(&[begin, ROUTINES, end])
    }

    /// The SQL that lets `role` use the installed store without owning it.
    #[must_use]
    pub fn grants_sql(&self, role: &str) -> String {
        let (schema, role) = (&self.schema, role.replace('"', "\"\""));
        let to = format!("schema \"{schema}\" to \"{role}\";\n");
        format!(
            "grant usage on {to}grant select, insert, update, delete on all tables in {to}\
             grant select, update on all sequences in {to}grant execute on all routines in {to}"
        )
    }

    fn in_schema(&self, parts: &[&str]) -> String {
        let quoted = format!("\"{}\"", self.schema);
        let sql = parts.join("\n").replace("ha.", &format!("{quoted}."));
        sql.replace("'ha'", &format!("'{quoted}'")).replace("schema ha", &format!("schema {quoted}"))
    }
}

/// Makes sure that the database has the store, in a format that this release can use.
pub(crate) async fn ensure(
    connection: &Connection,
    config: &PostgresConfig,
    operation: &'static str,
) -> Result<(), Error> {
    let refuse = |reason: &str| {
        let reason = format!("the schema {} {reason}", config.schema);
        Err(connection.error(ErrorKind::Incompatible, operation).because(reason))
    };
    let mut found = formats(connection, config, operation).await?;
    if found.is_none() && config.migrates {
        install(connection, config).await?;
        found = formats(connection, config, operation).await?;
    }
    match found {
        Some(formats) if is_outdated(&formats) => upgrade_or_warn(connection, config).await,
        Some(formats) if formats.contains(&FORMAT) => Ok(()),
        Some(formats) => refuse(&format!(
            "serves the formats {formats:?}, and this release needs {FORMAT}; upgrade this program"
        )),
        None if config.migrates => refuse("has objects of another program; name an empty one with schema="),
        None => refuse("has no store, and the url says migrate=no; run what `hactl postgres-schema` prints"),
    }
}

/// Whether a store with these formats has the routines of an earlier release.
pub(crate) fn is_outdated(formats: &[i32]) -> bool {
    formats.contains(&FORMAT) && formats.iter().all(|format| *format < CURRENT)
}

/// The formats that the schema serves; `None` if it has no store.
pub(crate) async fn formats(
    connection: &Connection,
    config: &PostgresConfig,
    operation: &'static str,
) -> Result<Option<Vec<i32>>, Error> {
    let query = format!("select \"{}\".formats()", config.schema);
    match connection.answer(operation, config.timeout, connection.client.query_typed_one(&query, &[])).await {
        Ok(row) => row.try_get(0).map_err(|error| malformed(operation).with_source(error)),
        Err(error)
            if matches!(
                code(&error),
                Some(&SqlState::INVALID_SCHEMA_NAME | &SqlState::UNDEFINED_FUNCTION)
            ) =>
        {
            Ok(None)
        }
        Err(error) => Err(error),
    }
}

/// It is one message and one transaction, so a client that freezes holds no lock.
async fn install(connection: &Connection, config: &PostgresConfig) -> Result<(), Error> {
    let sql = format!("{ONE_AT_A_TIME}{}", config.schema_sql());
    let installing = connection.client.batch_execute(&sql);
    match connection.answer("install the store", INSTALL_WITHIN.max(config.timeout), installing).await {
        // Another process was first.
        Err(error) if code(&error) == Some(&SqlState::DUPLICATE_SCHEMA) => Ok(()),
        outcome => outcome,
    }
}

/// Upgrades the store if the process may. Otherwise it goes on with the earlier routines, and the
/// next session tries again.
async fn upgrade_or_warn(connection: &Connection, config: &PostgresConfig) -> Result<(), Error> {
    let reason = if config.migrates {
        match upgrade(connection, config).await {
            Ok(()) => return Ok(()),
            Err(error) if error.kind() == ErrorKind::Denied => "this role may not change them".to_owned(),
            Err(error) if code(&error).is_some() => error.reason().to_owned(),
            // Without an answer the connection is of no use.
            Err(error) => return Err(error),
        }
    } else {
        "the url says migrate=no".to_owned()
    };
    log::warn!(
        schema = config.schema,
        reason,
        "the store has the routines of an earlier release, which miss a database that is restored from \
         a template; as its owner, run what `hactl postgres-schema --upgrade` prints"
    );
    Ok(())
}

/// The commit waits for no standby, since all calls wait for it. A lost upgrade is done again.
async fn upgrade(connection: &Connection, config: &PostgresConfig) -> Result<(), Error> {
    // Locking a table makes the server read the catalog anew, after the wait for other processes.
    let unless_done = config.in_schema(&[&format!(
        "set local synchronous_commit = off; lock table ha.namespace in access share mode;\n\
         do $$ begin if {CURRENT} <= any (ha.formats()) then raise duplicate_schema; end if; end $$;\n"
    )]);
    let sql = format!("{ONE_AT_A_TIME}{unless_done}{}", config.upgrade_sql());
    let upgrading = connection.client.batch_execute(&sql);
    match connection.answer("upgrade the store", INSTALL_WITHIN.max(config.timeout), upgrading).await {
        // Another process was first.
        Err(error) if code(&error) == Some(&SqlState::DUPLICATE_SCHEMA) => Ok(()),
        outcome => outcome,
    }
}

fn code(error: &Error) -> Option<&SqlState> {
    error.source()?.downcast_ref::<tokio_postgres::Error>()?.code()
}
