//! Notices guarded work that keeps running after its grant was lost.

use std::sync::Arc;

use super::events::Event;
use super::keepalive::Validity;
use super::lifetime::Lifetime;
use super::shared::Shared;
use crate::log;
use crate::runtime::for_deadlines;
use crate::visible::Visible;

/// What to do when guarded work still runs at the time when another process may get its grant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum OverrunPolicy {
    /// Report it in an event and in the log. The resource has to check the token.
    #[default]
    Report,
    /// Also abort the process: for work that must never overlap and whose resource checks no token.
    Abort,
}

/// Checks, half a margin after the loss of `life`, whether its guarded work still runs.
pub(super) fn watch(
    shared: &Arc<Shared>,
    life: &Arc<Lifetime>,
    validity: Option<Validity>,
    policy: OverrunPolicy,
) {
    let Some(validity) = validity else { return };
    if life.works().is_empty() {
        return;
    }
    let at = shared.runtime().now() + validity.margin() / 2;
    let sleep = shared.runtime().sleep_until(at);
    let owned = Arc::clone(shared);
    let life = Arc::clone(life);
    let task = async move {
        sleep.await;
        report(&owned, &life, policy);
    };
    shared.runtime().spawn("overrun", Box::pin(task));
}

/// Aborts in place of a stuck I/O thread, which would have logged the overrun and aborted before. It is for
/// the watchdog.
pub(super) async fn abort_if_stuck(life: &Lifetime, validity: Validity, policy: OverrunPolicy) {
    if policy != OverrunPolicy::Abort {
        return;
    }
    let runtime = for_deadlines(life.runtime());
    runtime.sleep_until(runtime.now() + validity.margin() * 3 / 4).await;
    if !life.works().is_empty() {
        std::process::abort();
    }
}

/// Reports the work that still runs under `life`.
pub(super) fn report(shared: &Shared, life: &Lifetime, policy: OverrunPolicy) {
    let works = life.works();
    for what in &works {
        log::error!(what = %Visible(what), "guarded work goes on after its grant was lost");
        shared.emit(Event::Overrun { what: what.clone() });
    }
    if policy == OverrunPolicy::Abort && !works.is_empty() {
        log::error!("aborting the process, as the overrun policy says");
        std::process::abort();
    }
}
