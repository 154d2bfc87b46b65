//! The SQL of the store, and its installation by the first process.

use std::error::Error as _;
use std::time::Duration;

use ha_core::{Error, ErrorKind};
use tokio_postgres::error::SqlState;

use crate::client::Connection;
use crate::config::PostgresConfig;
use crate::error::malformed;

/// The format that this release calls.
const FORMAT: i32 = 1;

const SQL: &str = concat!(
    include_str!("sql/tables.sql"),
    include_str!("sql/calls.sql"),
    include_str!("sql/sessions.sql"),
    include_str!("sql/entries.sql"),
    include_str!("sql/transactions.sql"),
    include_str!("sql/items.sql"),
);

/// Processes that start together wait for each other here.
const INSTALL_WITHIN: Duration = Duration::from_secs(30);

impl PostgresConfig {
    /// The SQL that installs the store in the schema of this URL, for an administrator to run in
    /// one transaction. The first process runs it by itself if its role may.
    #[must_use]
    pub fn schema_sql(&self) -> String {
        let quoted = format!("\"{}\"", self.schema);
        SQL.replace("ha.", &format!("{quoted}."))
            .replace("'ha'", &format!("'{quoted}'"))
            .replace("schema ha", &format!("schema {quoted}"))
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
        Some(formats) if formats.contains(&FORMAT) => Ok(()),
        Some(formats) => refuse(&format!(
            "serves the formats {formats:?}, and this release needs {FORMAT}; upgrade this program"
        )),
        None if config.migrates => refuse("has objects of another program; name an empty one with schema="),
        None => refuse("has no store, and the url says migrate=no; run what `hactl postgres-schema` prints"),
    }
}

/// The formats that the schema serves; `None` if it has no store.
async fn formats(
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
    let sql = format!(
        "set transaction isolation level read committed;\n\
         select pg_advisory_xact_lock(hashtext('ha-toolkit'), -1);\n{}",
        config.schema_sql()
    );
    let installing = connection.client.batch_execute(&sql);
    match connection.answer("install the store", INSTALL_WITHIN.max(config.timeout), installing).await {
        // Another process was first.
        Err(error) if code(&error) == Some(&SqlState::DUPLICATE_SCHEMA) => Ok(()),
        outcome => outcome,
    }
}

fn code(error: &Error) -> Option<&SqlState> {
    error.source()?.downcast_ref::<tokio_postgres::Error>()?.code()
}
