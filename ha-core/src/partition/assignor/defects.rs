//! The bodies of the defects that the simulator plants in the assignor.

use super::{Assignor, BACK_OFF, Purpose};
use crate::time::Instant;

/// Treats a slow step as if it had not happened, and reads the records again.
pub(super) fn assume_step_lost(assignor: &mut Assignor, now: Instant) {
    let Some(Purpose::Step { sent_at, .. }) = assignor.pending.iter().next() else { return };
    let lost_at = *sent_at + BACK_OFF * 4;
    if now < lost_at {
        assignor.session.back_off_until(lost_at);
    } else {
        assignor.pending.clear();
        assignor.forget();
    }
}
