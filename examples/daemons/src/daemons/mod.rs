//! The daemons of an automation platform. Each is a function that takes a
//! [`Service`](crate::service::Service), in a file that begins with its settings. Start from the
//! daemon that shares its work the way your service should.
//!
//! ```text
//! timers ──┐                                       ┌─▶ tracker ─┐
//! sensors ─┼─▶ trigger ─▶ rules ─▶ execution ─▶ runner ─────────┴─▶ notification ─▶ notifier
//! api ─────┘                          ▲
//!  └──────────────────────────────────┘        stream shows events; collector deletes old records
//!
//! not shown: `workflows` requests executions stage by stage; `files` copies uploads to every host
//! ```
//!
//! The database holds everything that must not be lost. The store decides which node does which
//! work. Three files are shared: `records` has the writes that several daemons make, `queue`
//! distributes rows to workers, and [`http`] is the HTTP client.

pub mod api;
pub mod collector;
pub mod files;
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
pub mod workflows;

use std::time::Duration;

/// The names of the nine daemons that turn triggers into executions and notifications.
pub const ROLES: [&str; 9] =
    ["timers", "sensors", "api", "stream", "rules", "runner", "tracker", "notifier", "collector"];

/// The names of all daemons.
pub fn all_roles() -> impl Iterator<Item = &'static str> {
    ROLES.into_iter().chain(["workflows", "files"])
}

/// How long a daemon waits before it retries a failed call to the database or the store.
const RETRY_DELAY: Duration = Duration::from_millis(250);

/// Runs the daemon of this name.
///
/// # Errors
/// When the daemon fails, or `role` is not one of [`all_roles`].
pub async fn run(role: &str, service: crate::service::Service) -> anyhow::Result<()> {
    match role {
        "api" => api::run(service).await,
        "collector" => collector::run(service).await,
        "files" => files::run(service).await,
        "notifier" => notifier::run(service).await,
        "rules" => rules::run(service).await,
        "runner" => runner::run(service).await,
        "sensors" => sensors::run(service).await,
        "stream" => stream::run(service).await,
        "timers" => timers::run(service).await,
        "tracker" => tracker::run(service).await,
        "workflows" => workflows::run(service).await,
        _ => {
            anyhow::bail!("there is no daemon {role:?}; there are {}", Vec::from_iter(all_roles()).join(", "))
        }
    }
}

/// Retries `step` until it succeeds. Logs each error that differs from the previous one.
async fn retry_forever<T, F: Future<Output = anyhow::Result<T>>>(mut step: impl FnMut() -> F) -> T {
    let mut last = String::new();
    loop {
        let error = match step().await {
            Ok(done) => return done,
            Err(error) => format!("{error:#}"),
        };
        if error != last {
            tracing::warn!("retrying after an error: {error}");
            last = error;
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}
