//! `hactl rate`: keeps a script within a rate limit of the whole platform.

use std::time::Duration;

use ha::rate::Rate;
use serde_json::json;

use super::Operator;
use crate::failure::{Cause, Failure, Result};
use crate::settings::{duration, name};

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Waits until the rate allows one more use, and counts it
    Acquire {
        #[arg(value_parser = name)]
        name: String,
        /// At most so many uses in every such span of time, such as 10/s or 500/1m30s
        #[arg(value_parser = rate)]
        rate: Rate,
        /// As how many uses this call counts
        #[arg(long, value_name = "N", default_value_t = 1)]
        uses: u32,
        /// Exits with 1 after so long
        #[arg(long, value_name = "TIME", value_parser = duration)]
        timeout: Option<Duration>,
    },
    /// Forgets all uses, and leaves nothing of the rate limit in the store
    Reset {
        #[arg(value_parser = name)]
        name: String,
    },
}

impl Command {
    pub(super) async fn run(self, operator: &Operator) -> Result<()> {
        match self {
            Self::Acquire { name, rate, uses, timeout } => {
                let (limit, timeout) =
                    (operator.node.rate_limit(&name, rate)?, timeout.unwrap_or(Duration::MAX));
                let Ok(acquired) = tokio::time::timeout(timeout, limit.acquire_many(uses)).await else {
                    let why = limit.shortage().map(|shortage| format!(": {shortage}")).unwrap_or_default();
                    return Err(Failure::new(
                        Cause::No,
                        format_args!("{name:?} has no room after {timeout:?}{why}"),
                    ));
                };
                acquired?;
                // Without `--json` it is silent, because a script calls it before each request.
                if operator.settings.flags.json { operator.show(json!({ "uses": uses }), "") } else { Ok(()) }
            }
            Self::Reset { name } => {
                // The rate does not matter for a reset.
                let limit = operator.node.rate_limit(&name, Rate::new(1, Rate::MAX_SPAN)?)?;
                operator.settings.write(limit.reset()).await?;
                operator.show(json!({ "uses": 0 }), format_args!("{name:?} has no uses now"))
            }
        }
    }
}

pub(super) fn rate(text: &str) -> std::result::Result<Rate, String> {
    text.parse().map_err(|error: ha::Error| error.reason().to_owned())
}
