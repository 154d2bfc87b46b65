//! The records in a file, for the daemons of one machine.
//!
//! A process that is frozen inside a transaction blocks all other writers until it resumes.

use std::time::Duration;

use anyhow::{Context as _, Result};
use rusqlite::types::{Value as Sql, ValueRef};
use rusqlite::{CachedStatement, Params, params_from_iter};

use super::{Connection, NEWEST_TABLE, Row, SCHEMA, Statement, Value};

pub(super) struct Sqlite(rusqlite::Connection);

impl Sqlite {
    pub(super) fn open(path: &str) -> Result<Self> {
        let open = || {
            let mut connection = rusqlite::Connection::open(path)?;
            connection.busy_handler(Some(wait_for_lock))?;
            connection.set_prepared_statement_cache_capacity(64);
            // When processes create the file together, SQLite can skip the busy handler and fail.
            let mut tries = 0;
            while let Err(error) =
                connection.execute_batch("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL")
            {
                tries += 50;
                let is_busy = error.sqlite_error_code() == Some(rusqlite::ErrorCode::DatabaseBusy);
                if !is_busy || !wait_for_lock(tries) {
                    return Err(error);
                }
            }
            if !connection.table_exists(None, NEWEST_TABLE)? {
                let schema = SCHEMA.replace("SERIAL_KEY", "INTEGER PRIMARY KEY AUTOINCREMENT");
                let triggers = ["INSERT", "UPDATE", "DELETE"].map(version_trigger).concat();
                connection.execute_batch(&format!("BEGIN IMMEDIATE; {schema} {triggers} COMMIT"))?;
            }
            Ok(Self(connection))
        };
        open().with_context(|| format!("cannot open {path}"))
    }

    fn prepare(&self, statement: &Statement) -> Result<(CachedStatement<'_>, impl Params + use<>)> {
        let convert = |value: &Value| match value {
            Value::Number(number) => Ok(Sql::Integer(i64::try_from(*number)?)),
            Value::Text(text) => Ok(Sql::Text(text.clone())),
        };
        let values = statement.values.iter().map(convert).collect::<Result<Vec<_>>>()?;
        // SQLite treats `$2` as a name and numbers it by first use, whereas `?2` is a position.
        Ok((self.0.prepare_cached(&statement.text.replace('$', "?"))?, params_from_iter(values)))
    }
}

impl Connection for Sqlite {
    fn begin(&mut self) -> Result<()> {
        Ok(self.0.execute_batch("BEGIN IMMEDIATE")?)
    }

    fn commit(&mut self) -> Result<()> {
        Ok(self.0.execute_batch("COMMIT")?)
    }

    fn execute(&mut self, statement: &Statement) -> Result<u64> {
        let (mut prepared, values) = self.prepare(statement)?;
        Ok(prepared.execute(values)? as u64)
    }

    fn query(&mut self, statement: &Statement) -> Result<Vec<Row>> {
        let (mut prepared, values) = self.prepare(statement)?;
        let columns = prepared.column_count();
        let rows = prepared.query_and_then(values, |row| {
            let value = |column| match row.get_ref(column)? {
                ValueRef::Integer(number) => Ok(Value::Number(number.try_into()?)),
                other => Ok(Value::Text(other.as_str_or_null()?.unwrap_or_default().into())),
            };
            (0..columns).map(value).collect::<Result<_>>().map(Row)
        })?;
        rows.collect()
    }
}

/// Increments the version of the rules at each `event`. The Unix epoch is Julian day 2440587.5.
fn version_trigger(event: &str) -> String {
    format!(
        "CREATE TRIGGER IF NOT EXISTS rules_version_{event} AFTER {event} ON rules BEGIN
             UPDATE rules_version
             SET version = max(version + 1, CAST((julianday() - 2440587.5) * 86400000 AS INTEGER));
         END;"
    )
}

/// The busy handler: retries every millisecond, for at least five seconds. SQLite's own handler
/// sleeps up to 100 ms, and a busier process would keep taking the lock in between.
fn wait_for_lock(tries: i32) -> bool {
    std::thread::sleep(Duration::from_millis(1));
    tries < 5_000
}
