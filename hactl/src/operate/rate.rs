//! `hactl rate`: keeps a script within a platform-wide rate limit.

use std::time::Duration;

use ha::rate::{Rate, RateLimit};
use serde_json::json;

use super::Operator;
use crate::failure::{Cause, Failure, Result};
use crate::settings::{duration, name};

/// How long to wait for the store's first response, even if the timeout is shorter.
const FIRST_ANSWER: Duration = Duration::from_secs(5);

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Waits until the rate allows one more use, and counts it
    Acquire {
        #[arg(value_parser = name)]
        name: String,
        /// The maximum number of uses in any window of this length, such as 10/s or 500/1m30s
        #[arg(value_parser = rate)]
        rate: Rate,
        /// The number of uses that this call counts as
        #[arg(long, value_name = "N", default_value_t = 1)]
        uses: u32,
        /// Exits with 1 if the limit allows no use within this time; 0s does not wait
        #[arg(long, value_name = "TIME", value_parser = duration)]
        timeout: Option<Duration>,
    },
    /// Clears all recorded uses, and removes the rate limit from the store
    Reset {
        #[arg(value_parser = name)]
        name: String,
    },
}

impl Command {
    pub(super) async fn run(self, operator: &Operator) -> Result<()> {
        match self {
            Self::Acquire { name, rate, uses, timeout } => {
                let limit = operator.node.rate_limit(&name, rate)?;
                let timeout = timeout.unwrap_or(Duration::MAX);
                let acquired = tokio::select! {
                    biased;
                    acquired = limit.acquire_many(uses) => Some(acquired),
                    () = give_up(&limit, timeout) => None,
                };
                let Some(acquired) = acquired else {
                    let why = limit.shortage().map(|shortage| format!(": {shortage}")).unwrap_or_default();
                    return Err(Failure::new(
                        Cause::No,
                        format_args!("{name:?} has no room after {timeout:?}{why}"),
                    ));
                };
                acquired?;
                // Print nothing without `--json`, because a script calls this before each request.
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

/// Returns after `timeout`, once the store has confirmed that the limit is exhausted.
async fn give_up(limit: &RateLimit, timeout: Duration) {
    tokio::time::sleep(timeout).await;
    let refusal = async {
        while limit.shortage().is_none() {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
    };
    tokio::time::timeout(FIRST_ANSWER.saturating_sub(timeout), refusal).await.ok();
}

pub(super) fn rate(text: &str) -> std::result::Result<Rate, String> {
    text.parse().map_err(|error: ha::Error| error.reason().to_owned())
}
