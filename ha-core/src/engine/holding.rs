//! The loop behind `run_with` of elections and slots: acquire, work, release, and again.

use std::ops::Deref;
use std::time::Duration;

use crate::contain::Contained;
use crate::error::Error;
use crate::failure::Failure;
use crate::log;
use crate::runtime::{Backoff, within};
use crate::session::{Grant, Shared, guarded};
use crate::visible::Visible;

/// The pause after the first failure of a handler that runs for as long as its grant.
pub(crate) const FIRST_PAUSE: Duration = Duration::from_secs(1);
/// The pauses double up to this. Work that has run for this long starts again with the first.
pub(crate) const LONGEST_PAUSE: Duration = Duration::from_secs(60);

/// The guard of a grant that has no end of its own.
pub(crate) trait Held: Deref<Target = Grant> {
    /// Releases the grant. `failure` is how its work has failed, if it has.
    fn give_up(self, failure: Option<&Failure>) -> impl Future<Output = Result<(), Error>> + Send;
}

/// Calls `work` for each grant that `acquire` gets, until a shutdown.
pub(crate) async fn run<H, Acquire, Work>(
    shared: &Shared,
    acquire: impl Fn() -> Acquire,
    mut work: impl FnMut(&H) -> Work,
) -> Result<(), Error>
where
    H: Held,
    Acquire: Future<Output = Result<H, Error>>,
    Work: Future<Output = Result<(), Failure>>,
{
    let runtime = &**shared.runtime();
    let first = Backoff::new(FIRST_PAUSE, LONGEST_PAUSE);
    let mut backoff = first;
    loop {
        let held = match acquire().await {
            Ok(held) => held,
            Err(error) => return shared.end_run(error),
        };
        let failure = hold(shared, &held, async { work(&held).await }).await.err();
        if held.held_for() >= LONGEST_PAUSE {
            backoff = first;
        }
        held.give_up(failure.as_ref()).await?;
        // Other nodes get their chance during the pause.
        if failure.is_some() && !shared.is_shutting_down() {
            within(runtime, backoff.pause(runtime.random()), shared.until_shutting_down()).await;
        }
    }
}

/// Runs `work`, and waits for a loss or a shutdown. It returns earlier only if the work fails.
async fn hold(
    shared: &Shared,
    grant: &Grant,
    work: impl Future<Output = Result<(), Failure>>,
) -> Result<(), Failure> {
    let ended = guarded(grant, Contained::new(work)).await.unwrap_or(Ok(Ok(())));
    if let Err(failure) = ended.unwrap_or_else(|panic| Err(Failure::panicked(panic))) {
        let kind = grant.kind();
        let name = Visible(grant.name());
        let reason = Visible(failure.reason());
        log::warn!(kind, %name, %reason, "the work has failed; this node releases, pauses and tries again");
        return Err(failure);
    }
    tokio::select! {
        biased;
        _ = grant.lost() => {}
        () = async { shared.until_shutting_down().await } => {}
    }
    Ok(())
}
