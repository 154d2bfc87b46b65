//! The records in PostgreSQL, for daemons on several machines.

use std::collections::HashMap;
use std::time::Duration;

use anyhow::{Context as _, Result};
use postgres::types::{ToSql, Type};
use postgres::{Client, Config, NoTls};

use super::{Connection, NEWEST_TABLE, Row, SCHEMA, Statement, Value};

/// The number of the advisory lock is arbitrary.
const BEGIN: &str = "BEGIN; SELECT pg_advisory_xact_lock(7215)";

/// The server aborts the transaction of a writer that is frozen or cut off. Other writers therefore
/// wait at most two seconds.
const SESSION: &str = "SET idle_in_transaction_session_timeout = '2s'; SET statement_timeout = '8s'";

/// Increments the version of the rules at each change.
const VERSION_TRIGGER: &str = "
    CREATE OR REPLACE FUNCTION raise_rules_version() RETURNS trigger
    LANGUAGE plpgsql SET search_path FROM CURRENT AS 'BEGIN
        UPDATE rules_version
        SET version = greatest(version + 1, (extract(epoch FROM clock_timestamp()) * 1000)::bigint);
        RETURN NULL;
    END';
    DROP TRIGGER IF EXISTS rules_version ON rules;
    CREATE TRIGGER rules_version AFTER INSERT OR UPDATE OR DELETE OR TRUNCATE ON rules
    EXECUTE FUNCTION raise_rules_version();";

/// How long a server may be silent before the connection counts as broken.
const SILENCE: Duration = Duration::from_secs(3);

pub(super) struct Postgres {
    client: Client,
    prepared: HashMap<&'static str, postgres::Statement>,
}

pub(super) fn config(url: &str) -> Result<Config> {
    let mut config: Config = url.parse().context("cannot read the URL of the database")?;
    config.connect_timeout(SILENCE).tcp_user_timeout(SILENCE);
    config.keepalives_idle(SILENCE).keepalives_interval(SILENCE / 3);
    Ok(config)
}

impl Postgres {
    pub(super) fn open(config: &Config) -> Result<Self> {
        let mut client = config.connect(NoTls)?;
        client.batch_execute(SESSION)?;
        if client.query_one("SELECT to_regclass($1) IS NULL", &[&NEWEST_TABLE])?.try_get(0)? {
            let schema = SCHEMA.replace("SERIAL_KEY", "BIGSERIAL PRIMARY KEY");
            client.batch_execute(&format!("{BEGIN}; {schema} {VERSION_TRIGGER} COMMIT"))?;
        }
        Ok(Self { client, prepared: HashMap::new() })
    }

    fn prepare(
        &mut self,
        statement: &Statement,
    ) -> Result<(postgres::Statement, Vec<Box<dyn ToSql + Sync>>)> {
        let convert = |value: &Value| -> Result<(Type, Box<dyn ToSql + Sync>)> {
            Ok(match value {
                Value::Number(number) => (Type::INT8, Box::new(i64::try_from(*number)?)),
                Value::Text(text) => (Type::TEXT, Box::new(text.clone())),
            })
        };
        let (types, values): (Vec<_>, Vec<_>) =
            statement.values.iter().map(convert).collect::<Result<_>>()?;
        if let Some(prepared) = self.prepared.get(statement.text) {
            return Ok((prepared.clone(), values));
        }
        let prepared = self.client.prepare_typed(statement.text, &types)?;
        self.prepared.insert(statement.text, prepared.clone());
        Ok((prepared, values))
    }
}

impl Connection for Postgres {
    fn begin(&mut self) -> Result<()> {
        Ok(self.client.batch_execute(BEGIN)?)
    }

    fn commit(&mut self) -> Result<()> {
        Ok(self.client.batch_execute("COMMIT")?)
    }

    fn execute(&mut self, statement: &Statement) -> Result<u64> {
        let (prepared, values) = self.prepare(statement)?;
        Ok(self.client.execute(&prepared, &values.iter().map(Box::as_ref).collect::<Vec<_>>())?)
    }

    fn query(&mut self, statement: &Statement) -> Result<Vec<Row>> {
        let (prepared, values) = self.prepare(statement)?;
        let rows = self.client.query(&prepared, &values.iter().map(Box::as_ref).collect::<Vec<_>>())?;
        let value = |row: &postgres::Row, column: usize| -> Result<Value> {
            if *row.columns()[column].type_() == Type::INT8 {
                return Ok(Value::Number(row.try_get::<_, Option<i64>>(column)?.unwrap_or(0).try_into()?));
            }
            Ok(Value::Text(row.try_get::<_, Option<String>>(column)?.unwrap_or_default()))
        };
        rows.iter()
            .map(|row| (0..row.len()).map(|column| value(row, column)).collect::<Result<_>>().map(Row))
            .collect()
    }
}
