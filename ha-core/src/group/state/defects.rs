//! The bodies of the defects that tests plant in a membership.

use super::{Own, State, Versioned};
use crate::group::record::{MemberRecord, encode};

/// [`UpdateOvertaken`](crate::defects::Bug::UpdateOvertaken): counts the latest profile as stored
/// when the update of an earlier one is answered.
pub(super) fn count_latest_as_stored(state: &mut State) {
    if let Some(intent) = &state.intent
        && let Own::In(joined) = &mut state.own
    {
        let bytes = encode(&MemberRecord::new(&state.node, &intent.profile, intent.healthy));
        joined.stored = Versioned { bytes, version: intent.version };
    }
}
