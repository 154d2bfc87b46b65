//! Where the daemons of a run keep their records: in a file, or in the database that is the store.

use anyhow::Result;
use ha_core::{Scheme, StoreUrl};

use crate::chaos_rig::site::Site;
use crate::service::database::Change;
use crate::sql;

/// The options of a URL that only the store knows. The connection for the records has no TLS.
const OF_THE_STORE: [&str; 9] =
    ["schema", "failover", "hold", "timeout", "migrate", "listen", "sslrootcert", "sslcert", "sslkey"];

/// The records of one run.
pub(super) struct Place {
    location: String,
    /// The run's own schema, which is dropped with this value.
    schema: Option<String>,
}

impl Place {
    pub(super) fn prepare(site: &Site, store: Option<&str>) -> Result<Self> {
        let is_postgres = |url: &&str| StoreUrl::parse(url).is_ok_and(|url| url.scheme() == Scheme::Postgres);
        let Some(url) = store.filter(is_postgres) else {
            let file = site.store.temporary_folder().unwrap_or(&site.folder).join("records.db");
            return Ok(Self { location: file.to_string_lossy().into_owned(), schema: None });
        };
        let schema = site.namespace.replace('-', "_");
        let (database, query) = url.trim().split_once('?').unwrap_or((url.trim(), ""));
        let is_kept =
            |option: &&str| option.split_once('=').is_some_and(|(key, _)| !OF_THE_STORE.contains(&key));
        let options: String = query.split('&').filter(is_kept).flat_map(|option| [option, "&"]).collect();
        let location = format!("{database}?{options}options=-csearch_path%3D{schema}");
        administer(&location, &format!("CREATE SCHEMA {schema}"))?;
        Ok(Self { location, schema: Some(schema) })
    }

    /// Returns what the daemons are given as their database. It may contain a password.
    pub(super) fn location(&self) -> &str {
        &self.location
    }

    /// Returns the defect of `--sabotage open-gate`: the database forgets each token at once.
    pub(super) fn open_gate(&self) -> Change {
        if self.schema.is_none() {
            let trigger = "CREATE TRIGGER open_gate AFTER INSERT ON fences BEGIN DELETE FROM fences; END";
            return Change::default().then(sql!(trigger));
        }
        let function = "CREATE FUNCTION forget() RETURNS trigger LANGUAGE plpgsql \
                        AS 'BEGIN DELETE FROM fences; RETURN NULL; END'";
        let trigger = "CREATE TRIGGER open_gate AFTER INSERT ON fences EXECUTE FUNCTION forget()";
        Change::default().then(sql!(function)).then(sql!(trigger))
    }
}

impl std::fmt::Debug for Place {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Place").field("schema", &self.schema).finish_non_exhaustive()
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        if let Some(schema) = &self.schema {
            // If this fails, the schema stays. The output files have all that the verdict needs.
            drop(administer(&self.location, &format!("DROP SCHEMA {schema} CASCADE")));
        }
    }
}

/// Runs `statement` on a thread of its own, because this client starts a runtime.
#[cfg(feature = "postgres")]
fn administer(url: &str, statement: &str) -> Result<()> {
    use anyhow::Context as _;
    let run = || postgres::Client::connect(url, postgres::NoTls)?.batch_execute(statement);
    let outcome = std::thread::scope(|scope| scope.spawn(run).join());
    outcome
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
        .with_context(|| format!("cannot run {statement}"))
}

#[cfg(not(feature = "postgres"))]
fn administer(_url: &str, _statement: &str) -> Result<()> {
    anyhow::bail!("postgres:// needs a build with the feature `postgres`")
}
