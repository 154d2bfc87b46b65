//! The loop behind `run_with` of elections and slots: acquire, work, release, and again.

use std::ops::Deref;

use crate::contain::Contained;
use crate::error::Error;
use crate::failure::Failure;
use crate::log;
use crate::runtime::within;
use crate::session::{Grant, Shared, as_work, guarded};
use crate::supervisor::Supervisor;
use crate::visible::Visible;

/// The guard of a grant that has no end of its own.
pub(crate) trait Held: Deref<Target = Grant> {
    /// Releases the grant. `ended` is the result of its work, if that has ended by itself.
    fn give_up(self, ended: Option<&Result<(), Failure>>) -> impl Future<Output = Result<(), Error>> + Send;
}

/// Calls `work` for each grant that `acquire` gets, until a shutdown.
pub(crate) async fn run<H, Acquire, Work>(
    shared: &Shared,
    supervisor: &Supervisor,
    acquire: impl Fn() -> Acquire,
    mut work: impl FnMut(&H) -> Work,
) -> Result<(), Error>
where
    H: Held,
    Acquire: Future<Output = Result<H, Error>>,
    Work: Future<Output = Result<(), Failure>>,
{
    loop {
        let held = match as_work(acquire()).await {
            Ok(held) => held,
            Err(error) => return shared.end_run(error),
        };
        let ended = as_work(guarded(&held, Contained::new(async { work(&held).await }))).await;
        let ended = ended.map(|ended| ended.unwrap_or_else(|panic| Err(Failure::panicked(panic))));
        // Work may return because of a loss or a shutdown.
        let ended = ended.filter(|ended| ended.is_err() || (held.is_valid() && !shared.is_shutting_down()));
        supervisor.on_run(held.held_for());
        if let Some(ended) = &ended {
            report(supervisor, &held, ended);
        }
        held.give_up(ended.as_ref()).await?;
        // Other nodes get their chance during the pause.
        if ended.is_some() && !shared.is_shutting_down() {
            within(&**shared.runtime(), supervisor.next_pause(), shared.until_shutting_down()).await;
        }
    }
}

fn report(supervisor: &Supervisor, grant: &Grant, ended: &Result<(), Failure>) {
    let kind = grant.kind();
    let name = Visible(grant.name());
    let Err(failure) = ended else {
        return log::warn!(
            kind, %name,
            "the work has returned, so this node releases, pauses and tries again; to keep the grant, do not return"
        );
    };
    supervisor.on_failure(failure.reason());
    let reason = Visible(failure.reason());
    log::warn!(kind, %name, %reason, "the work has failed; this node releases, pauses and tries again");
}
