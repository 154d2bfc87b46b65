//! `hactl postgres-schema`: the SQL for the administrator of a database. It connects to nothing.

use ha_backend_postgres::PostgresConfig;

use crate::failure::{Failure, Result};
use crate::output;
use crate::settings::Settings;

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Prints the GRANT statements that let this role use the installed store instead
    #[arg(long, value_parser = clap::builder::NonEmptyStringValueParser::new())]
    role: Option<String>,
    /// Prints the SQL that upgrades the store of an earlier release instead
    #[arg(long, conflicts_with = "role")]
    upgrade: bool,
}

pub(crate) fn run(settings: &Settings, options: &Options) -> Result<()> {
    let url = settings.config.url.as_ref().ok_or_else(|| Failure::usage("give a postgres:// URL"))?;
    let config = PostgresConfig::from_url(url).map_err(Failure::usage)?;
    let sql = match &options.role {
        Some(role) => config.grants_sql(role),
        None if options.upgrade => config.upgrade_sql(),
        None => config.schema_sql(),
    };
    output::line(format_args!("begin;\n{sql}commit;"))
}
