//! Ends the grants of a session at its deadline, also while the I/O thread is stuck (R2).
//!
//! The supervisor does the same, and normally both act at once. But it shares its thread with the
//! backend and with the subscribers of `tracing` and `metrics`, and any of them can block. This task
//! runs on the [watchdog](crate::runtime::Runtime::watchdog), and calls none of them.

use std::sync::Arc;

use super::keepalive::Validity;
use super::lifetime::{Lifetime, LossReason};
use super::overrun::{self, OverrunPolicy};
use super::shared::{Control, Shared};
use crate::defects::{Bug, planted};

/// Watches `life` until it is over.
pub(super) fn watch(shared: &Arc<Shared>, life: &Arc<Lifetime>, validity: Validity, policy: OverrunPolicy) {
    let Some(watchdog) = shared.runtime().watchdog() else { return };
    if planted(Bug::DeadlineNeedsIoThread) {
        return;
    }
    let shared = Arc::clone(shared);
    let life = Arc::clone(life);
    let runtime = Arc::clone(watchdog);
    let task = async move {
        life.lasting().until_invalid(&*runtime).await;
        match life.lasting().reason() {
            Some(LossReason::Shutdown) => return,
            Some(_) => {}
            None => {
                life.end(LossReason::Expired);
                // A renewal may have counted in this very instant.
                shared.control(Control::Expired { epoch: life.epoch() });
            }
        }
        overrun::abort_if_stuck(&life, validity, policy).await;
    };
    watchdog.spawn("watchdog", Box::pin(task));
}
