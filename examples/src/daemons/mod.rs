//! The daemons of an automation platform. Each is a function that takes a
//! [`Service`](crate::service::Service).
//!
//! ```text
//! timers ──┐                                       ┌─▶ tracker ─┐
//! sensors ─┼─▶ trigger ─▶ rules ─▶ execution ─▶ runner ─────────┴─▶ notification ─▶ notifier
//! api ─────┘                          ▲
//!  └──────────────────────────────────┘        stream shows events; collector deletes old records
//! ```
//!
//! The database holds all that must not be lost. The store decides who works on what.

pub mod api;
pub mod collector;
pub mod http;
pub mod notifier;
mod queue;
mod records;
pub mod rules;
pub mod runner;
pub mod sensors;
pub mod stream;
pub mod timers;
pub mod tracker;

use std::time::Duration;

/// The names of the daemons.
pub const ROLES: [&str; 9] =
    ["timers", "sensors", "api", "stream", "rules", "runner", "tracker", "notifier", "collector"];

/// How long a daemon waits before it tries again what the database or the store could not do.
const AGAIN: Duration = Duration::from_millis(250);

/// Runs the daemon of this name.
///
/// # Errors
/// Those of the daemon, and for a name that is not among the [`ROLES`].
pub async fn run(role: &str, service: crate::service::Service) -> anyhow::Result<()> {
    match role {
        "api" => api::run(service).await,
        "collector" => collector::run(service).await,
        "notifier" => notifier::run(service).await,
        "rules" => rules::run(service).await,
        "runner" => runner::run(service).await,
        "sensors" => sensors::run(service).await,
        "stream" => stream::run(service).await,
        "timers" => timers::run(service).await,
        "tracker" => tracker::run(service).await,
        _ => anyhow::bail!("there is no daemon {role:?}; there are {}", ROLES.join(", ")),
    }
}

/// Tries `step` until it works. Logs each error that differs from the one before.
async fn persist<T, F: Future<Output = anyhow::Result<T>>>(mut step: impl FnMut() -> F) -> T {
    let mut last = String::new();
    loop {
        let error = match step().await {
            Ok(done) => return done,
            Err(error) => format!("{error:#}"),
        };
        if error != last {
            tracing::warn!("tries again: {error}");
            last = error;
        }
        tokio::time::sleep(AGAIN).await;
    }
}
