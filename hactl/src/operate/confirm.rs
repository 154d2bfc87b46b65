//! `hactl confirm-primary`: lets a promoted or restored database serve sessions.

use std::sync::Arc;

use ha::StoreUrl;
use ha::runtime::TokioRuntime;
use serde_json::json;

use crate::failure::{Failure, Result};
use crate::output;
use crate::settings::Settings;

pub(crate) async fn run(settings: &Settings) -> Result<()> {
    let (_, url) = settings.config.clone().into_builder()?;
    let is_confirmed = confirm(&url).await?;
    let text = if is_confirmed {
        "confirmed; the server grants again after the hold"
    } else {
        "the server needs no confirmation"
    };
    output::show(settings.flags.json, json!({ "confirmed": is_confirmed }), text)
}

async fn confirm(url: &StoreUrl) -> Result<bool> {
    let runtime = Arc::new(TokioRuntime::current()?);
    match url.scheme() {
        #[cfg(feature = "postgres")]
        ha::config::Scheme::Postgres => {
            let config = ha_backend_postgres::PostgresConfig::from_url(url)?;
            Ok(ha_backend_postgres::PostgresBackend::new(config).confirm_primary(runtime).await?)
        }
        #[cfg(feature = "mysql")]
        ha::config::Scheme::Mysql => {
            let config = ha_backend_mysql::MysqlConfig::from_url(url)?;
            Ok(ha_backend_mysql::MysqlBackend::new(config).confirm_primary(runtime).await?)
        }
        _ => Err(Failure::usage("only PostgreSQL and MySQL have a primary to confirm")),
    }
}
