//! The lifetime of a grant that outlasts its session by a *tolerance*, and can continue in the next one.
//!
//! The grant is valid until the last instant that its session has proven, plus the tolerance. The store keeps
//! the session at least until that instant. So the grant has ended once the session has been absent for the
//! tolerance, and other processes have to [wait](wait_for) that long.
//!
//! Only an outage is bridged. A shutdown or a missed heartbeat ends the grant with its session.

use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use super::grant::Grant;
use super::keepalive::Validity;
use super::lifetime::{Lifetime, LossReason, Standing};
use super::overrun;
use super::shared::Shared;
use crate::runtime::for_deadlines;
use crate::sync::lock;

pub(super) struct Bridge {
    tolerance: Duration,
    /// The session that carries the grant. A check that finds the time over forgets it for good (R1).
    session: Mutex<Option<Arc<Lifetime>>>,
}

impl Bridge {
    pub(super) fn remaining(&self) -> Duration {
        self.remaining_in(&mut lock(&self.session))
    }

    fn remaining_in(&self, session: &mut Option<Arc<Lifetime>>) -> Duration {
        let Some(life) = session.as_ref().filter(|life| final_reason(life).is_none()) else {
            return Duration::ZERO;
        };
        let remaining = (life.proven_until() + self.tolerance).saturating_since(life.now());
        if remaining.is_zero() {
            *session = None;
        }
        remaining
    }
}

/// Why `session` has ended, unless that was an outage.
fn final_reason(session: &Lifetime) -> Option<LossReason> {
    session.reason().filter(|reason| !matches!(reason, LossReason::Expired | LossReason::SessionLost))
}

/// How long another process has to wait for a grant with this `tolerance`, once it knows that the session is
/// absent. The margin is for clocks that drift, and for the work to stop.
pub(crate) fn wait_for(tolerance: Duration) -> Duration {
    tolerance + tolerance / 50 + Duration::from_millis(100)
}

/// Begins a lifetime that outlasts `session` by `tolerance`. Its grant has to be [watched](watch).
pub(crate) fn begin(session: &Arc<Lifetime>, tolerance: Duration) -> Arc<Lifetime> {
    Lifetime::of_bridge(session, Bridge { tolerance, session: Mutex::new(Some(Arc::clone(session))) })
}

/// Lets `session` carry `grant` from now on. The store has to name that session as the holder
/// already. Returns false if the grant is lost.
pub(crate) fn resume(grant: &Grant, session: &Arc<Lifetime>) -> bool {
    let life = grant.life();
    let Some(bridge) = life.bridge() else { return false };
    let mut carrier = lock(&bridge.session);
    if bridge.remaining_in(&mut carrier).is_zero() {
        return false;
    }
    // The lasting twin of a session carries a grant that the first phase of a shutdown does not end.
    let is_lasting = carrier.as_ref().is_some_and(|earlier| Arc::ptr_eq(earlier, earlier.lasting()));
    *carrier = Some(Arc::clone(if is_lasting { session.lasting() } else { session }));
    drop(carrier);
    grant.let_finish_in(session);
    life.set_suspect(false);
    life.announce_standing();
    true
}

/// Ends the lifetime of `grant` when its time is over. This runs on the watchdog, so a stuck I/O thread does
/// not delay it (R2).
pub(crate) fn watch(shared: &Arc<Shared>, grant: Grant) {
    let runtime = Arc::clone(for_deadlines(shared.runtime()));
    let shared = Arc::clone(shared);
    let task = async move {
        let life = grant.life();
        let reason = tokio::select! {
            biased;
            _ = grant.lost() => return,
            // A shutdown opens no further session.
            () = shared.until_closing() => LossReason::Shutdown,
            reason = until_over(life) => reason,
        };
        life.end(reason);
        if reason != LossReason::Shutdown {
            let validity = Validity::new(shared.identity().ttl, 1_000);
            overrun::watch(&shared, life, Some(validity), shared.identity().overrun);
            overrun::abort_if_stuck(life, validity, shared.identity().overrun).await;
        }
    };
    runtime.spawn("bridge", Box::pin(task));
}

/// Waits until `life` is no longer valid, and makes it suspect while its session is not healthy.
async fn until_over(life: &Lifetime) -> LossReason {
    let runtime = for_deadlines(life.runtime());
    loop {
        let mut resumed = pin!(life.standing_changed());
        resumed.as_mut().enable();
        let Some(session) = life.bridge().and_then(|bridge| lock(&bridge.session).clone()) else {
            return LossReason::Expired;
        };
        let mut changed = pin!(session.standing_changed());
        changed.as_mut().enable();
        if !life.is_valid() {
            return final_reason(&session).unwrap_or(LossReason::Expired);
        }
        life.set_suspect(session.standing() != Standing::Healthy);
        tokio::select! {
            biased;
            () = resumed => {}
            () = changed => {}
            () = runtime.sleep_until(life.valid_until()) => {}
        }
    }
}
