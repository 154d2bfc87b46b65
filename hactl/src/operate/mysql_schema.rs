//! `hactl mysql-schema`: the SQL for the administrator of a database. It connects to nothing.

use ha_backend_mysql::MysqlConfig;

use crate::failure::{Failure, Result};
use crate::output;
use crate::settings::Settings;

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Prints the GRANT statements that let this account use the installed store instead; the
    /// default host is %
    #[arg(long, value_name = "USER[@HOST]", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    account: Option<String>,
}

pub(crate) fn run(settings: &Settings, options: &Options) -> Result<()> {
    let url = settings.config.url.as_ref().ok_or_else(|| Failure::usage("give a mysql:// URL"))?;
    let config = MysqlConfig::from_url(url).map_err(Failure::usage)?;
    let sql = match &options.account {
        Some(account) => {
            let (user, host) = account.rsplit_once('@').unwrap_or((account, "%"));
            let quotes = ['\'', '`', '"'];
            config.grants_sql(user.trim_matches(quotes), host.trim_matches(quotes))
        }
        None => config.schema_sql(),
    };
    output::line(sql.trim_end())
}
