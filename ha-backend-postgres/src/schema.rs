//! The SQL of the store, its installation by the first process, and its upgrade.

use std::error::Error as _;
use std::time::Duration;

use ha_core::{Error, ErrorKind};
use tokio_postgres::error::SqlState;

use crate::client::{Connection, Dialer, ON_PRIMARY};
use crate::config::PostgresConfig;
use crate::error::malformed;

/// The format that this release calls.
const FORMAT: i32 = 6;

const ROUTINES: &str = concat!(
    include_str!("sql/types.sql"),
    include_str!("sql/replication.sql"),
    include_str!("sql/calls.sql"),
    include_str!("sql/sessions.sql"),
    include_str!("sql/reads.sql"),
    include_str!("sql/commits.sql"),
    include_str!("sql/watches.sql"),
    include_str!("sql/transactions.sql"),
    include_str!("sql/takes.sql"),
    include_str!("sql/items.sql"),
    include_str!("sql/outbox.sql"),
    include_str!("sql/add.sql"),
);

/// Whether the schema with the name that follows has a store.
const HAS_STORE: &str = "exists (select from pg_proc p join pg_namespace n on n.oid = pronamespace \
                         where proname = 'formats' and nspname =";

/// Processes that start together wait for each other here.
const INSTALL_WITHIN: Duration = Duration::from_secs(30);

pub(crate) const ONE_AT_A_TIME: &str = "set transaction isolation level read committed;\n\
                             select pg_advisory_xact_lock(hashtext('ha-toolkit'), -1);\n";

impl PostgresConfig {
    /// The SQL that installs the store in the schema of this URL, for an administrator to run in
    /// one transaction. The first process runs it automatically if its role has the privileges.
    #[must_use]
    pub fn schema_sql(&self) -> String {
        self.in_schema(&[include_str!("sql/tables.sql"), ROUTINES, include_str!("sql/install.sql")])
    }

    /// The SQL that upgrades the store of an earlier release, for its owner to run in one
    /// transaction. A process runs it automatically if its role has the privileges.
    #[must_use]
    pub fn upgrade_sql(&self) -> String {
        let begin = include_str!("sql/upgrade_begin.sql");
        let end = include_str!("sql/upgrade_end.sql");
        self.unless_store_is_elsewhere() + &self.in_schema(&[begin, ROUTINES, end])
    }

    /// The SQL that lets `role` use the installed store without owning it.
    #[must_use]
    pub fn grants_sql(&self, role: &str) -> String {
        let schema = &self.schema;
        let role = role.replace('"', "\"\"");
        let to = format!("schema \"{schema}\" to \"{role}\";\n");
        format!(
            "{}grant usage on {to}grant select, insert, update, delete on all tables in {to}\
             grant select, update on all sequences in {to}grant execute on all routines in {to}",
            self.unless_store_is_elsewhere()
        )
    }

    /// Keeps a script for `schema=public` away from the tables of the service: see [`locate`].
    fn unless_store_is_elsewhere(&self) -> String {
        if self.schema != "public" {
            return String::new();
        }
        format!(
            "do $$ begin if not {HAS_STORE} 'public') then \
             raise 'the store is not in the schema public; leave schema=public out of the url here'; \
             end if; end $$;\n"
        )
    }

    fn in_schema(&self, parts: &[&str]) -> String {
        in_schema(&self.schema, &parts.join("\n"))
    }
}

/// Rewrites `sql`, which names the schema `ha`, for a store in `schema`.
pub(crate) fn in_schema(schema: &str, sql: &str) -> String {
    let quoted = format!("\"{schema}\"");
    let sql = sql.replace("ha.", &format!("{quoted}."));
    sql.replace("'ha'", &format!("'{quoted}'")).replace("schema ha", &format!("schema {quoted}"))
}

/// Makes `query` count as a write, although it changes nothing. A pooler that splits reads then sends it to
/// the primary, and a standby refuses it.
pub(crate) fn on_primary(query: &str) -> String {
    format!("with on_primary as (delete from ha.pending where false) {query}")
}

/// Makes sure that the database has the store, in a format that this release can use. Returns the
/// name of its schema.
pub(crate) async fn ensure(
    connection: &Connection,
    dialer: &Dialer,
    operation: &'static str,
) -> Result<String, Error> {
    let asked = dialer.config();
    let mut config = locate(connection, asked, operation).await?;
    let mut found = formats(connection, &config, operation).await?;
    if dialer.awaits_restore(found.is_some()) {
        let reason = "the store is missing; it waits some seconds, in case a dump is being restored";
        return Err(connection.error(ErrorKind::Unavailable, operation).because(reason));
    }
    if found.is_none() && config.migrates {
        install(connection, asked, &config).await?;
        config = locate(connection, asked, operation).await?;
        found = formats(connection, &config, operation).await?;
    }
    let outdated = |cause: &str| {
        format!(
            "has the store of an earlier release, and {cause}; as its owner, run what \
             `hactl postgres-schema --upgrade` prints"
        )
    };
    let reason = match found {
        Some(formats) if formats.contains(&FORMAT) => return Ok(config.schema),
        Some(formats) if !is_outdated(&formats) => {
            format!("serves the formats {formats:?}, and this release needs {FORMAT}; upgrade this program")
        }
        Some(_) if !config.migrates => outdated("the url says migrate=no"),
        Some(_) => match upgrade(connection, &config).await {
            Err(error) if error.kind() == ErrorKind::Denied => outdated("this role may not change it"),
            upgraded => return upgraded.map(|()| config.schema),
        },
        None if config.migrates => {
            "has objects of another program; name an empty one with schema=".to_owned()
        }
        None => {
            "has no store, and the url says migrate=no; run what `hactl postgres-schema` prints".to_owned()
        }
    };
    let reason = format!("the schema {} {reason}", config.schema);
    Err(connection.error(ErrorKind::Incompatible, operation).because(reason))
}

/// Returns `asked` with the schema in which the store is, or belongs.
///
/// A URL of Prisma ends in `schema=public`, which there names the service's own tables. So that option
/// means `ha`, unless `public` has a store, or is empty while `ha` has none.
pub(crate) async fn locate(
    connection: &Connection,
    asked: &PostgresConfig,
    operation: &'static str,
) -> Result<PostgresConfig, Error> {
    let mut config = asked.clone();
    if asked.schema == "public" {
        let query = format!(
            "{ON_PRIMARY} select not {HAS_STORE} 'public') and ({HAS_STORE} 'ha') \
             or exists (select from pg_class where relnamespace = to_regnamespace('public')) \
             or exists (select from pg_proc where pronamespace = to_regnamespace('public')))"
        );
        let row = connection
            .answer(operation, asked.timeout, connection.client.query_typed_one(&query, &[]))
            .await?;
        if row.try_get(0).map_err(|error| malformed(operation, &error).with_source(error))? {
            "ha".clone_into(&mut config.schema);
        }
    }
    Ok(config)
}

/// Whether a store with these formats has the routines of an earlier release.
pub(crate) fn is_outdated(formats: &[i32]) -> bool {
    formats.iter().all(|format| *format < FORMAT)
}

/// The formats that the schema serves; `None` if it has no store.
pub(crate) async fn formats(
    connection: &Connection,
    config: &PostgresConfig,
    operation: &'static str,
) -> Result<Option<Vec<i32>>, Error> {
    let query = format!("{ON_PRIMARY} select \"{}\".formats()", config.schema);
    match connection.answer(operation, config.timeout, connection.client.query_typed_one(&query, &[])).await {
        Ok(row) => row.try_get(0).map_err(|error| malformed(operation, &error).with_source(error)),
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
async fn install(
    connection: &Connection,
    asked: &PostgresConfig,
    config: &PostgresConfig,
) -> Result<(), Error> {
    // Processes that have located the store differently must not install two.
    let unless_elsewhere = if asked.schema == "public" {
        format!(
            "do $$ begin if {HAS_STORE} any ('{{public,ha}}')) then raise duplicate_schema; end if; end $$;\n"
        )
    } else {
        String::new()
    };
    let sql = format!("{ONE_AT_A_TIME}{unless_elsewhere}{}", config.schema_sql());
    let installing = connection.client.batch_execute(&sql);
    match connection.answer("install the store", INSTALL_WITHIN.max(config.timeout), installing).await {
        // Another process was first.
        Err(error) if code(&error) == Some(&SqlState::DUPLICATE_SCHEMA) => Ok(()),
        outcome => outcome,
    }
}

/// The commit waits for no standby, since all calls wait for it. A lost upgrade is done again.
async fn upgrade(connection: &Connection, config: &PostgresConfig) -> Result<(), Error> {
    // Locking a table makes the server read the catalog anew, after the wait for other processes.
    let unless_done = config.in_schema(&[&format!(
        "set local synchronous_commit = off; lock table ha.namespace in access share mode;\n\
         do $$ begin if {FORMAT} <= any (ha.formats()) then raise duplicate_schema; end if; end $$;\n"
    )]);
    let sql = format!("{ONE_AT_A_TIME}{unless_done}{}", config.upgrade_sql());
    let upgrading = connection.client.batch_execute(&sql);
    match connection.answer("upgrade the store", INSTALL_WITHIN.max(config.timeout), upgrading).await {
        // Another process was first.
        Err(error) if code(&error) == Some(&SqlState::DUPLICATE_SCHEMA) => Ok(()),
        outcome => outcome,
    }
}

pub(crate) fn code(error: &Error) -> Option<&SqlState> {
    error.source()?.downcast_ref::<tokio_postgres::Error>()?.code()
}
